//! Connections of which it is not known yet who is at their other end.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// Those of which it is not known yet who they are, the oldest first.
#[derive(Default, Debug)]
pub(crate) struct Strangers {
    there: Mutex<VecDeque<Arc<Notify>>>,
}

impl Strangers {
    /// One more comes; where there are too many, the oldest has to go. One that is who it says is
    /// known in a moment, so it hardly ever is the oldest of many.
    pub(crate) fn enter(&self, most: usize) -> Arc<Notify> {
        let mut there = self.there();
        while there.len() >= most.max(1) {
            if let Some(oldest) = there.pop_front() {
                oldest.notify_one();
            }
        }
        let leave = Arc::new(Notify::new());
        there.push_back(leave.clone());
        leave
    }

    pub(crate) fn leave(&self, who: &Arc<Notify>) {
        self.there().retain(|other| !Arc::ptr_eq(other, who));
    }

    fn there(&self) -> MutexGuard<'_, VecDeque<Arc<Notify>>> {
        self.there.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
