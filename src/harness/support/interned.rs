//! Makes what a workload declares static, such as the settings and faults of a `[server]`, so that it fits the same tables as
//! what is built in. Each distinct value is kept once, so repeated runs need no further memory.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

pub fn text(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = texts.get(text).copied().unwrap_or_else(|| String::leak(text.to_owned()));
    texts.insert(interned);
    interned
}

/// The same for a value that a name stands for. Of each type, only the first value with that name is kept.
pub fn value<T: Any + Send + Sync>(name: &str, value: T) -> &'static T {
    made(name, || value)
}

/// Like [`value`], for one that is only made if it is not kept yet. Making it may intern others.
pub fn made<T: Any + Send + Sync>(name: &str, make: impl FnOnce() -> T) -> &'static T {
    type Kept = &'static (dyn Any + Send + Sync);
    static VALUES: Mutex<BTreeMap<String, Vec<Kept>>> = Mutex::new(BTreeMap::new());
    let lock = || VALUES.lock().unwrap_or_else(PoisonError::into_inner);
    let among = |named: &Vec<Kept>| named.iter().find_map(|&kept| kept.downcast_ref());
    let known = lock().get(name).and_then(among);
    known.unwrap_or_else(|| {
        let (value, mut values) = (make(), lock());
        let named = values.entry(name.to_owned()).or_default();
        // Another thread may have been quicker.
        among(named).unwrap_or_else(|| {
            let kept: &'static T = Box::leak(Box::new(value));
            named.push(kept);
            kept
        })
    })
}
