//! Locks, and the names that live as long as the process.
//!
//! The library expects `&'static str` for names, because those of its built-in protocols are
//! literals. A Python class has its names only at run time, so they are leaked. Each is leaked only
//! once, so that a notebook which checks a class again and again does not keep growing.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex, also if a thread has panicked while it held the lock.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a text that lives as long as the process. Each distinct text is leaked once.
pub(crate) fn leak(text: &str) -> &'static str {
    static LEAKED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

    let mut texts = lock(&LEAKED);
    if let Some(known) = texts.get(text) {
        return known;
    }
    let leaked: &'static str = String::leak(text.into());
    texts.insert(leaked);
    leaked
}

/// Returns a list of texts that lives as long as the process. Each distinct list is leaked once.
pub(crate) fn leak_list(texts: &[String]) -> &'static [&'static str] {
    static LEAKED: Mutex<BTreeSet<&'static [&'static str]>> = Mutex::new(BTreeSet::new());

    let list = Vec::from_iter(texts.iter().map(|text| leak(text)));
    let mut lists = lock(&LEAKED);
    if let Some(known) = lists.get(&list[..]) {
        return known;
    }
    let leaked: &'static [&'static str] = list.leak();
    lists.insert(leaked);
    leaked
}
