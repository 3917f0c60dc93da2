//! The Rust interface of the releases. No other module uses it.

#![expect(deprecated, reason = "old names refer to each other")]

/// Declares old names of types or of functions. Not by `pub use`, which cannot be deprecated.
#[macro_export]
macro_rules! renamed {
    ($(type $old:ident $(<$lifetime:lifetime>)? = $new:ty;)+) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub type $old $(<$lifetime>)? = $new;
    )+};
    ($(fn $old:ident($($parameter:ident: $type:ty),*) $(-> $result:ty)? = $new:path;)+) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("use `", stringify!($new), "`")]
        pub fn $old($($parameter: $type),*) $(-> $result)? {
            $new($($parameter),*)
        }
    )+};
}

/// Declares constants that stand for old variants.
#[macro_export]
macro_rules! variants {
    ($type:ty: $($old:ident = $new:ident),+ $(,)?) => {
        impl $type {$(
            #[doc(hidden)]
            #[deprecated = concat!("use `", stringify!($new), "`")]
            pub const $old: Self = Self::$new;
        )+}
    };
}

pub mod displaced;
mod members;
pub mod nemesis;
