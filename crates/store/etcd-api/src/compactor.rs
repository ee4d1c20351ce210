//! Automatic compaction, as in etcd: every member samples its revision, and the leader proposes the
//! compactions.

use std::collections::VecDeque;
use std::time::Duration;

use quorate_mvcc::{Caller, Command, ROOT};
use tokio::time::{Instant, sleep};

use crate::api_server::ApiServer;
use crate::options::Retention;
use crate::replica::Replica;

/// Decides when the store's history is compacted automatically, and to which revision.
struct CompactionSchedule {
    retention: Retention,
    /// Samples of the time and the store's revision, oldest first. They are taken only if the
    /// retention is a period.
    samples: VecDeque<(Instant, i64)>,
}

impl CompactionSchedule {
    fn interval(&self) -> Duration {
        match self.retention {
            Retention::Period(period) => period.min(Duration::from_secs(3_600)),
            Retention::Revisions(_) => Duration::from_secs(300),
        }
    }

    /// Samples the current revision, and returns the revision to compact to, if any.
    fn target(&mut self, now: Instant, revision: i64) -> Option<i64> {
        let target = match self.retention {
            Retention::Revisions(retained) => revision.saturating_sub_unsigned(retained),
            Retention::Period(period) => {
                self.samples.push_back((now, revision));
                let old = self.samples.partition_point(|(at, _)| now - *at >= period);
                self.samples.drain(..old).next_back()?.1
            }
        };
        // There is no history before revision 1.
        (target > 1).then_some(target)
    }
}

impl<R: Replica> ApiServer<R> {
    /// Periodically compacts the store's history, as `retention` prescribes, whenever this member
    /// leads. It never returns.
    pub(crate) async fn compact_automatically(self, retention: Retention) {
        let mut schedule = CompactionSchedule { retention, samples: VecDeque::new() };
        // If auth is enabled, the root user exists and may compact.
        let root = Caller::User { name: ROOT.into(), password_revision: None };
        loop {
            let (revision, compacted) =
                self.replica.read(|store| (store.revision(), store.compacted()));
            let target = schedule.target(Instant::now(), revision);
            let status = self.replica.status();
            let is_due = target > compacted && status.leader == status.member;
            if let Some(revision) = target.filter(|_| is_due) {
                match self.propose(&root, &Command::Compact(revision)).await {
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

    /// Returns the compaction targets of five intervals, in each of which the revision rises by
    /// 100.
    fn targets(retention: Retention) -> [Option<i64>; 5] {
        let (mut schedule, start) =
            (CompactionSchedule { retention, samples: VecDeque::new() }, Instant::now());
        [0, 1, 2, 3, 4].map(|round| {
            schedule.target(start + schedule.interval() * round, 100 * i64::from(round + 1))
        })
    }

    #[test]
    fn compaction_target_respects_the_retention() {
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
