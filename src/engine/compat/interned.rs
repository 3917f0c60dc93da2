//! Released types, such as `Response` and `MessageSpan`, only have room for static references. A text that is only known
//! at run time gets one here. Each distinct text is kept once, so repeated runs need no further memory.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

pub fn text(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = texts.get(text).copied().unwrap_or_else(|| String::leak(text.to_owned()));
    texts.insert(interned);
    interned
}
