//! Locks, and the names that live as long as the process.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex, also if a thread has panicked while it held the lock.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a text that lives as long as the process. Each distinct text is leaked once.
pub(crate) fn leak(text: &str) -> &'static str {
    static LEAKED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut all = lock(&LEAKED);
    let leaked = all.get(text).copied().unwrap_or_else(|| String::leak(text.into()));
    all.insert(leaked);
    leaked
}

/// Returns a list of texts that lives as long as the process. Each distinct list is leaked once.
pub(crate) fn leak_list(texts: &[String]) -> &'static [&'static str] {
    static LEAKED: Mutex<BTreeSet<&'static [&'static str]>> = Mutex::new(BTreeSet::new());
    let (list, mut all) = (Vec::from_iter(texts.iter().map(|text| leak(text))), lock(&LEAKED));
    let leaked = all.get(&list[..]).copied().unwrap_or_else(|| list.leak());
    all.insert(leaked);
    leaked
}
