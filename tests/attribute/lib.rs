//! Rust's own harness cannot skip a test that has started, and counts an early return as a pass. Suites whose tests need root
//! or other programs therefore run under `tests/common/skip.rs`. This attribute replaces the built-in one there.

use proc_macro::TokenStream;

/// Registers a function as a test. `#[test(ignore = "why")]` leaves it out unless it is asked for.
///
/// # Panics
/// If the item is no function.
#[proc_macro_attribute]
pub fn test(options: TokenStream, function: TokenStream) -> TokenStream {
    let words = function.clone().into_iter().map(|token| token.to_string());
    let name = words.skip_while(|word| word != "fn").nth(1).expect("a test is a function");
    let is_ignored = options.to_string().starts_with("ignore");
    // Clippy recognises the code of a test by `cfg(test)`.
    let registration = format!(
        "::inventory::submit! {{
            crate::skip::Test {{ module: module_path!(), name: {name:?}, is_ignored: {is_ignored}, run: {name} }}
        }}
        #[cfg(test)]"
    );
    let mut tokens: TokenStream = registration.parse().expect("it is Rust");
    tokens.extend(function);
    tokens
}
