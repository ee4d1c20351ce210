//! Stalls of the thread that runs consensus, and slow syncs: they are logged, counted, and shown in
//! the status of the member.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The duration from which a sync counts as slow. `STALL` is the time without a tick that counts as
/// a stall; ticks come four times a second.
const SLOW_SYNC: Duration = Duration::from_millis(500);
const STALL: Duration = Duration::from_secs(1);
/// How long a slow sync shows in the status. No further slow sync is logged during this time.
const SLOW_SYNC_WARNING_PERIOD: Duration = Duration::from_secs(10);

/// Detects stalls of the event loop and slow syncs.
#[derive(Debug, Default)]
pub(crate) struct StallDetector(Mutex<StallDetectorState>);

#[derive(Debug, Default)]
struct StallDetectorState {
    /// The time at which the event loop last handled a periodic tick; `None` before it has started.
    ticked: Option<Instant>,
    is_syncing: bool,
    /// The end and the duration of the last slow sync that was logged.
    slow_sync: Option<(Instant, Duration)>,
    counts: StallCounts,
}

/// Metrics of the consensus thread's stalls and of slow disk syncs: whether it is stalled now, and
/// the number of each.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct StallCounts {
    pub(crate) is_stalled: bool,
    pub(crate) stalls: u64,
    pub(crate) slow_syncs: u64,
}

impl StallDetectorState {
    fn stall(&self, now: Instant) -> Option<String> {
        let lasted = Some(now.saturating_duration_since(self.ticked?)).filter(|it| *it >= STALL)?;
        let cause = match self.is_syncing {
            true => "waits for the disk",
            false => "is busy, lacks a processor, or waits for room on the disk",
        };
        Some(format!("consensus has stalled for {lasted:.1?}: its thread {cause}"))
    }

    fn slow_disk(&self, now: Instant) -> Option<String> {
        let (_, took) =
            self.slow_sync.filter(|(ended, _)| now < *ended + SLOW_SYNC_WARNING_PERIOD)?;
        Some(format!("the disk is slow: a sync of the log took {took:.1?}"))
    }
}

impl StallDetector {
    fn state(&self) -> MutexGuard<'_, StallDetectorState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn record_tick(&self) {
        let (state, now) = (&mut *self.state(), Instant::now());
        let before = state.ticked.replace(now).filter(|_| state.counts.is_stalled);
        state.counts.is_stalled = false;
        if let Some(before) = before {
            tracing::info!("consensus goes on after {:.1?}", now - before);
        }
    }

    pub(crate) fn sync_started(&self) {
        self.state().is_syncing = true;
    }

    pub(crate) fn sync_finished(&self, took: Duration, now: Instant) {
        let state = &mut *self.state();
        state.is_syncing = false;
        state.counts.slow_syncs += u64::from(took >= SLOW_SYNC);
        if took >= SLOW_SYNC && state.slow_disk(now).is_none() {
            state.slow_sync = Some((now, took));
            state.slow_disk(now).inspect(|warning| tracing::warn!("{warning}"));
        }
    }

    /// Logs and counts a new stall. Called periodically from outside the event loop.
    pub(crate) fn watch(&self, now: Instant) {
        let state = &mut *self.state();
        if let Some(warning) = state.stall(now).filter(|_| !state.counts.is_stalled) {
            tracing::warn!("{warning}");
            (state.counts.is_stalled, state.counts.stalls) = (true, state.counts.stalls + 1);
        }
    }

    /// Returns a warning for a current stall and for a recent slow sync.
    pub(crate) fn warnings(&self, now: Instant) -> Vec<String> {
        let state = self.state();
        state.stall(now).into_iter().chain(state.slow_disk(now)).collect()
    }

    pub(crate) fn counts(&self) -> StallCounts {
        self.state().counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_is_counted_once_and_shown_with_its_cause_while_it_lasts() {
        let stalls = StallDetector::default();
        let later = |seconds| Instant::now() + Duration::from_secs(seconds);
        stalls.watch(later(5));
        assert_eq!(stalls.counts().stalls, 0, "an owner that has not begun is not stalled");
        stalls.record_tick();
        stalls.sync_started();
        [2, 3].into_iter().for_each(|seconds| stalls.watch(later(seconds)));
        assert_eq!(stalls.counts(), StallCounts { is_stalled: true, stalls: 1, slow_syncs: 0 });
        assert!(stalls.warnings(later(3))[0].ends_with("waits for the disk"));
        let ended = Instant::now();
        stalls.sync_finished(Duration::from_secs(3), ended);
        stalls.record_tick();
        assert_eq!(stalls.counts(), StallCounts { is_stalled: false, stalls: 1, slow_syncs: 1 });
        assert_eq!(stalls.warnings(ended), ["the disk is slow: a sync of the log took 3.0s"]);
        assert!(
            stalls
                .warnings(ended + SLOW_SYNC_WARNING_PERIOD)
                .iter()
                .all(|one| !one.contains("slow"))
        );
    }
}
