//! The boundary to the operating system: child processes, temporary directories, memory, and what only Linux has.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

pub mod leftovers;
pub mod mask;
pub mod memory;
pub mod os;
pub mod process;
