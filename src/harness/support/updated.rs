//! Struct update syntax for the `#[non_exhaustive]` types of another crate.

/// `updated!(Peer { port, ..other })` is what `Peer { port, ..other }` is within the crate of `Peer`. It evaluates `other` first.
#[macro_export]
macro_rules! updated {
    ($type:ident { $($field:ident $(: $value:expr)?,)+ ..$base:expr }) => {{
        let mut updated: $type = $base;
        $(updated.$field = $crate::updated!(@value $field $(: $value)?);)+
        updated
    }};
    (@value $field:ident) => { $field };
    (@value $field:ident: $value:expr) => { $value };
}
