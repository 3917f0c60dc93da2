//! The tests of the checker, as one program. Only `corpus.rs` and `memory.rs` need their own.

mod common;
#[path = "common/oracle.rs"]
mod every_order;
#[path = "common/forged.rs"]
mod forged;
#[path = "common/kv.rs"]
mod lab;
#[path = "common/queues.rs"]
mod queues;
#[path = "common/verdicts.rs"]
mod verdicts;

mod binary;
mod hierarchy;
mod hostile;
mod large;
mod metamorphic;
mod models;
mod oracle;
mod own_history;
mod readers;
mod staleness;
mod stream;
mod styles;
mod transactions;
mod traps;
