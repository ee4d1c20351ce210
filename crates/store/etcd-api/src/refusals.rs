//! The log of connections that are refused.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Each reason is logged once in this time, and at most `REASONS_MAX` are.
const INTERVAL: Duration = Duration::from_secs(60);
const REASONS_MAX: usize = 32;

/// The reasons that were logged lately, with their times.
#[derive(Default)]
pub(crate) struct RefusalLog(Mutex<BTreeMap<String, Instant>>);

impl RefusalLog {
    pub(crate) fn warn(&self, from: Option<SocketAddr>, reason: &str) {
        let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        logged.retain(|_, at| at.elapsed() < INTERVAL);
        if logged.len() < REASONS_MAX && !logged.contains_key(reason) {
            logged.insert(reason.into(), Instant::now());
            tracing::warn!(
                from = from.map(tracing::field::display),
                "a connection is refused: {reason}"
            );
        }
    }
}
