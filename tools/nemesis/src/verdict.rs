//! The checks at the end of a fault injection test: linearizability of the clients' history,
//! durability, and agreement between nodes.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use quorate_history::{Limits, Verdict as CheckerVerdict, check_linearizability};

use crate::client::{EtcdNodeClient, RequestFailure, TXN_OPS_MAX};
use crate::history::{RecordedOp, history, history_value};

/// The time limit for checking one history. `CHECK_BYTES_MAX` limits its memory.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
const CHECK_BYTES_MAX: usize = 2 << 30;
/// The timeout of a request after all faults are healed.
pub(crate) const FINAL_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of violations that one call of `add_violations` records.
const REPORTED_MAX: usize = 5;

/// The verdict of a fault injection test: the violations found and the checks that were
/// inconclusive.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Verdict {
    /// A description of each violation that the test's checks found.
    pub(crate) violations: Vec<String>,
    /// For each check of the test that could not be completed, the reason why.
    pub(crate) inconclusive: Vec<String>,
}

impl Verdict {
    /// Returns whether all checks completed without a violation.
    pub(crate) fn holds(&self) -> bool {
        self.violations.is_empty() && self.inconclusive.is_empty()
    }

    /// Returns the verdict as one word: `violated`, `inconclusive` or `holds`.
    pub(crate) fn word(&self) -> &'static str {
        match self {
            Self { violations, .. } if !violations.is_empty() => "violated",
            Self { inconclusive: open, .. } if !open.is_empty() => "inconclusive",
            _ => "holds",
        }
    }

    /// Adds up to `REPORTED_MAX` violations.
    pub(crate) fn add_violations(&mut self, what: impl IntoIterator<Item = String>) {
        self.violations.extend(what.into_iter().take(REPORTED_MAX));
    }

    /// Checks that the history is linearizable, that each client's revisions never decrease, and
    /// that writes have distinct revisions.
    pub(crate) fn check_history(&mut self, all: &[RecordedOp]) {
        let history = history(all);
        let limits = Limits {
            deadline: Instant::now().checked_add(CHECK_TIMEOUT),
            bytes: CHECK_BYTES_MAX,
            ..Limits::NONE
        };
        match check_linearizability(&history, limits).verdict {
            CheckerVerdict::Holds => {}
            CheckerVerdict::Inconclusive(spent) => {
                self.inconclusive.push(format!("the linearizability check was stopped: {spent:?}"));
            }
            CheckerVerdict::Violated(witness) => {
                let operations =
                    witness.operations.iter().filter_map(|at| history.operations.get(*at));
                let shown: Vec<String> = operations
                    .map(|one| format!("{} {} {:?}", one.process, one.call, one.returned))
                    .collect();
                let key = witness.key.map(|key| key.to_string()).unwrap_or_default();
                self.add_violations([format!("not linearizable at {key}: {}", shown.join("; "))]);
            }
        }
        self.add_violations(revision_regressions(all));
        self.add_violations(duplicate_revisions(all));
    }

    /// Checks that `node` has every acknowledged write at its revision.
    pub(crate) async fn check_durability(&mut self, all: &[RecordedOp], node: &EtcdNodeClient) {
        let written: Vec<&RecordedOp> = acknowledged(all).collect();
        for some in written.chunks(TXN_OPS_MAX) {
            let reads: Vec<_> = some.iter().map(|one| (one.key.clone(), one.revision)).collect();
            let state = match node.read_at_revisions(&reads).await {
                Ok(state) if state.len() == some.len() => state,
                Ok(_) => {
                    return self.add_violations(["the transaction returned too few ranges".into()]);
                }
                Err(RequestFailure::Refused(why)) => {
                    return self
                        .add_violations([format!("an acknowledged revision is not there: {why}")]);
                }
                Err(RequestFailure::Indeterminate) => {
                    return self
                        .inconclusive
                        .push("a read of past revisions got no response".into());
                }
            };
            self.add_violations(some.iter().zip(state).filter_map(|(one, state)| {
                let is = history_value(state.value.as_deref());
                let there = state.value.is_none() || state.modified == one.revision;
                (one.call.written() != Some(&is) || !there).then(|| {
                    let RecordedOp { client, key, call, revision, .. } = one;
                    format!("c{client} {call} of {key} at {revision} is lost: {is} is there")
                })
            }));
        }
    }

    /// Checks that all nodes have the same hash at the newest revision that they share. An older
    /// one may be compacted, and so have no hash.
    pub(crate) async fn check_hashes(&mut self, nodes: &[(u16, EtcdNodeClient)]) {
        let mut revision = i64::MAX;
        for (number, node) in nodes {
            match node.revision().await {
                Ok(now) => revision = revision.min(now),
                Err(why) => {
                    return self.inconclusive.push(format!("p{number} gave no revision: {why:?}"));
                }
            }
        }
        let mut hashes = Vec::new();
        for (number, node) in nodes {
            match node.hash(revision).await {
                Ok(hash) => hashes.push((*number, hash)),
                Err(why) => self.inconclusive.push(format!("p{number} gave no hash: {why:?}")),
            }
        }
        if hashes.windows(2).any(|two| two[0].1 != two[1].1) {
            self.add_violations([format!("hashes differ at revision {revision}: {hashes:?}")]);
        }
    }
}

/// Returns the acknowledged writes.
pub(crate) fn acknowledged(all: &[RecordedOp]) -> impl Iterator<Item = &RecordedOp> {
    all.iter().filter(|one| one.wrote && one.returned.is_some())
}

/// Reports every response whose revision is below the same client's previous one.
fn revision_regressions(all: &[RecordedOp]) -> Vec<String> {
    let mut last: HashMap<u32, i64> = HashMap::new();
    let mut violations = Vec::new();
    for one in all.iter().filter(|one| one.returned.is_some()) {
        let before = last.insert(one.client, one.revision).unwrap_or(0);
        if one.revision < before {
            let RecordedOp { client, call, revision, .. } = one;
            violations.push(format!("c{client} {call} at revision {revision} came after {before}"));
        }
    }
    violations
}

/// Reports writes that were acknowledged with the same revision.
fn duplicate_revisions(all: &[RecordedOp]) -> Vec<String> {
    let mut writers: HashMap<i64, &RecordedOp> = HashMap::new();
    let mut violations = Vec::new();
    for one in acknowledged(all) {
        if let Some(other) = writers.insert(one.revision, one) {
            let (a, b) = (&one.call, &other.call);
            violations.push(format!("{a} and {b} both got revision {}", one.revision));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use quorate_history::OperationCall;

    use super::Verdict;
    use crate::history::{RecordedOp, history_value};

    fn done(client: u32, value: &str, time: u32, revision: i64) -> RecordedOp {
        RecordedOp {
            client,
            key: "k".into(),
            call: OperationCall::write(history_value(Some(value))),
            invoked: time,
            returned: Some(time + 1),
            revision,
            wrote: true,
            ended: Instant::now(),
        }
    }

    fn read(client: u32, value: &str, time: u32, revision: i64) -> RecordedOp {
        let call = OperationCall::read(Some(history_value(Some(value))));
        RecordedOp { call, wrote: false, ..done(client, value, time, revision) }
    }

    fn checked(all: &[RecordedOp]) -> Verdict {
        let mut verdict = Verdict::default();
        verdict.check_history(all);
        verdict
    }

    #[test]
    fn valid_history_passes() {
        let all = [done(0, "a", 0, 2), read(1, "a", 2, 2), done(0, "b", 4, 3), read(1, "b", 6, 3)];
        assert!(checked(&all).holds());
    }

    #[test]
    fn a_stale_read_is_found() {
        let all = [done(0, "a", 0, 2), done(0, "b", 2, 3), read(1, "a", 4, 3)];
        let verdict = checked(&all);
        assert_eq!(verdict.word(), "violated");
        assert!(verdict.violations[0].starts_with("not linearizable"), "{verdict:?}");
    }

    #[test]
    fn an_unknown_write_may_have_been_done_or_not() {
        let open = RecordedOp { returned: None, wrote: false, ..done(0, "b", 2, 0) };
        let before = [done(0, "a", 0, 2), open.clone(), read(1, "a", 4, 2)];
        let after = [done(0, "a", 0, 2), open, read(1, "b", 4, 3)];
        assert!(checked(&before).holds() && checked(&after).holds());
    }

    #[test]
    fn revision_regression_and_duplicate_revision_are_found() {
        let back = [done(0, "a", 0, 3), read(0, "a", 2, 2)];
        assert!(checked(&back).violations[0].contains("came after 3"));
        let twice = [done(0, "a", 0, 2), done(1, "b", 2, 2)];
        assert!(checked(&twice).violations[0].contains("both got revision 2"));
    }
}
