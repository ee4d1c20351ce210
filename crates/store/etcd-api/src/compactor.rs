//! Automatic compaction, as in etcd: every member notes its revisions, and the leader proposes.

use std::collections::VecDeque;
use std::time::Duration;

use quorate_mvcc::{Caller, Command, ROOT};
use tokio::time::{Instant, sleep};

use crate::gate::Gate;
use crate::options::Retention;
use crate::replica::Replica;

/// Decides when to compact, and to which revision.
struct Schedule {
    retention: Retention,
    /// Times with the revision of the store then, the oldest first.
    samples: VecDeque<(Instant, i64)>,
}

impl Schedule {
    fn interval(&self) -> Duration {
        match self.retention {
            Retention::Period(period) => period.min(Duration::from_secs(3_600)),
            Retention::Revisions(_) => Duration::from_secs(300),
        }
    }

    /// Notes the present revision, and returns the one to compact to.
    fn target(&mut self, now: Instant, revision: i64) -> Option<i64> {
        let target = match self.retention {
            Retention::Revisions(kept) => revision.saturating_sub_unsigned(kept),
            Retention::Period(period) => {
                self.samples.push_back((now, revision));
                let old = self.samples.partition_point(|(at, _)| now - *at >= period);
                self.samples.drain(..old).next_back()?.1
            }
        };
        // Nothing is before the first revision.
        (target > 1).then_some(target)
    }
}

impl<R: Replica> Gate<R> {
    /// Compacts periodically whenever this member leads. It never returns.
    pub(crate) async fn compact_automatically(self, retention: Retention) {
        let mut schedule = Schedule { retention, samples: VecDeque::new() };
        // While users are enabled, root exists and may compact.
        let root = Caller::User { name: ROOT.into(), since: None };
        loop {
            let (revision, compacted) =
                self.replica.read(|store| (store.revision(), store.compacted()));
            let target = schedule.target(Instant::now(), revision);
            let status = self.replica.status();
            let is_due = target > compacted && status.leader == status.member;
            if let Some(revision) = target.filter(|_| is_due) {
                match self.done(&root, &Command::Compact(revision)).await {
                    Ok(_) => tracing::info!(revision, "compacted automatically"),
                    Err(why) => tracing::warn!(revision, "cannot compact: {}", why.message()),
                }
            }
            sleep(schedule.interval()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The targets of five rounds, between which the revision rises by 100.
    fn targets(retention: Retention) -> [Option<i64>; 5] {
        let (mut schedule, start) =
            (Schedule { retention, samples: VecDeque::new() }, Instant::now());
        [0, 1, 2, 3, 4].map(|round| {
            schedule.target(start + schedule.interval() * round, 100 * i64::from(round + 1))
        })
    }

    #[test]
    fn the_retention_is_always_kept() {
        let minutes = |many: u64| Retention::Period(Duration::from_secs(60 * many));
        assert_eq!(targets(minutes(5)), [None, Some(100), Some(200), Some(300), Some(400)]);
        assert_eq!(targets(minutes(150)), [None, None, None, Some(100), Some(200)]);
        assert_eq!(
            targets(Retention::Revisions(250)),
            [None, None, Some(50), Some(150), Some(250)]
        );
        assert_eq!(targets(Retention::Revisions(u64::MAX)), [None; 5]);
    }
}
