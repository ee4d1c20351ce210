//! Decides an isolation level for a few transactions by trying every commit order and every
//! snapshot.
//!
//! Whether a transaction may commit depends only on the commits before it (Crooks, Pu, Alvisi and
//! Clement, "Seeing is believing", PODC 2017), so an order is abandoned at its first illegal
//! commit.

use rustc_hash::FxHashSet;

use super::commit_order::verify_certificate;
use crate::limits::Limits;
use crate::transactions::{
    InternedMicroOp, Isolation, IsolationCertificate, IsolationLevel, NONE, Precedence,
    TransactionOutcome, Transactions, VisibleCommits,
};

/// The result of trying every commit order.
pub(crate) enum CommitOrderSearchOutcome {
    Found(IsolationCertificate),
    None,
    /// The brute-force search gave up, because there are more than 64 transactions or a limit was
    /// reached.
    Stopped,
}

/// A bit set of commits: bit k denotes the k-th commit in the order.
type CommitBitSet = u64;

struct BruteForceCommitOrderSearch<'a> {
    all: &'a Transactions,
    level: IsolationLevel,
    initial: &'a [u32],
    limits: Limits,
    tried: u64,
    order: Vec<u32>,
    /// For each commit, the earlier commits that are visible to it. The sets are filled in only
    /// under read atomic and causal consistency.
    visible: Vec<CommitBitSet>,
    /// The snapshot of each transaction, as the length of the prefix of the commit order that it
    /// reads from. `of_steps` holds that of each step.
    snapshots: Vec<u32>,
    of_steps: Vec<u32>,
    /// The values of the registers, followed by the remaining transactions, after each serial order
    /// that was tried.
    visited: FxHashSet<Vec<u32>>,
}

/// `Ok` to continue the search, or `Err` to end it with the given outcome.
type ContinueOrStopSearch = Result<(), CommitOrderSearchOutcome>;

/// Searches by brute force for a commit order that satisfies the isolation level, trying up to
/// `limits.configurations` orders and prefixes.
pub(crate) fn try_every_order(
    all: &Transactions,
    level: IsolationLevel,
    initial: &[u32],
    limits: Limits,
) -> CommitOrderSearchOutcome {
    if all.len() > CommitBitSet::BITS as usize {
        return CommitOrderSearchOutcome::Stopped;
    }
    let (snapshots, of_steps) = (vec![0; all.len()], vec![0; all.accesses.len()]);
    let (tried, order, visible) = Default::default();
    let mut search = BruteForceCommitOrderSearch {
        all,
        level,
        initial,
        limits,
        tried,
        order,
        visible,
        snapshots,
        of_steps,
        visited: FxHashSet::default(),
    };
    search.extend().err().unwrap_or(CommitOrderSearchOutcome::None)
}

impl BruteForceCommitOrderSearch<'_> {
    fn extend(&mut self) -> ContinueOrStopSearch {
        let all = self.all;
        let remaining: Vec<u32> = all.indices().filter(|at| !self.order.contains(at)).collect();
        if !remaining.iter().any(|at| all.is_committed(*at)) {
            let snapshots = match self.level.isolation >= Isolation::Prefix {
                true => VisibleCommits::Transactions(self.snapshots.clone()),
                false => VisibleCommits::Steps(self.of_steps.clone()),
            };
            let found = IsolationCertificate { order: self.order.clone(), snapshots };
            // Under read uncommitted, reads can be checked only once the whole order is known.
            if self.level.isolation > Isolation::ReadUncommitted
                || verify_certificate(all, self.level, self.initial, &found).is_ok()
            {
                return Err(CommitOrderSearchOutcome::Found(found));
            }
        }
        if self.level.isolation == Isolation::Serializable && !all.has_lists() {
            // What can follow a serial order depends only on the values that it leaves.
            let mut state = [self.initial, &remaining].concat();
            for access in self.order.iter().flat_map(|at| all.accesses_of(*at)) {
                if let InternedMicroOp::Write { key, value } = *access {
                    state[key as usize] = value;
                }
            }
            if self.visited.len() * (4 * state.len() + 64) > self.limits.bytes {
                self.visited.clear();
            }
            if !self.visited.insert(state) {
                return Ok(());
            }
        }
        for &at in remaining.iter().filter(|at| all.outcome(**at) != TransactionOutcome::Aborted) {
            if !remaining.iter().any(|other| self.precedes(*other, at)) {
                self.try_commit(at)?;
            }
        }
        Ok(())
    }

    fn count(&mut self) -> ContinueOrStopSearch {
        self.tried += 1;
        let is_late = self.tried.is_multiple_of(1024) && self.limits.reached().is_some();
        if is_late || self.tried > self.limits.configurations {
            Err(CommitOrderSearchOutcome::Stopped)
        } else {
            Ok(())
        }
    }

    fn precedes(&self, one: u32, other: u32) -> bool {
        let (one, other) = (&self.all.records[one as usize], &self.all.records[other as usize]);
        one.returned < other.invoked
            && match self.level.precedence {
                Precedence::None => false,
                Precedence::Session => one.process == other.process && one.process != NONE,
                Precedence::RealTime => true,
            }
    }

    fn commits(&self, is_one: impl Fn(u32) -> bool) -> CommitBitSet {
        (0..)
            .zip(&self.order)
            .fold(0, |set, (commit, at)| set | CommitBitSet::from(is_one(*at)) << commit)
    }

    fn writers(&self, key: u32) -> CommitBitSet {
        self.commits(|at| {
            self.all.accesses_of(at).iter().any(|one| one.is_write() && one.key() == key)
        })
    }

    /// Returns whether the read `step` of transaction `at` returns its recorded result from
    /// `snapshot`.
    fn is_legal_read(&self, at: u32, step: usize, snapshot: u32) -> bool {
        let (all, access) = (self.all, &self.all.accesses[step]);
        let written = |one: &InternedMicroOp| match *one {
            InternedMicroOp::Write { key, value } if key == access.key() => Some(value),
            _ => None,
        };
        let earlier = self.order[..snapshot as usize].iter().flat_map(|at| all.accesses_of(*at));
        let own = &all.accesses[all.steps(at).start..step];
        let mut values = earlier.chain(own).filter_map(written);
        match *access {
            InternedMicroOp::Read { key, value } => {
                values.next_back().unwrap_or(self.initial[key as usize]) == value
            }
            InternedMicroOp::ListRead { key, .. } => {
                let has_appended = own.iter().any(|one| written(one).is_some());
                values.eq(all.read_result(access).iter().copied())
                    && !(has_appended && self.writers(key) >> snapshot != 0)
            }
            _ => true,
        }
    }

    fn commit(&mut self, at: u32, visible: CommitBitSet) -> ContinueOrStopSearch {
        self.order.push(at);
        self.visible.push(visible);
        self.extend()?;
        self.order.pop();
        self.visible.pop();
        Ok(())
    }

    fn try_commit(&mut self, at: u32) -> ContinueOrStopSearch {
        self.count()?;
        let (all, commit) = (self.all, self.order.len() as u32);
        let mut needed = self.commits(|other| self.precedes(other, at));
        match self.level.isolation {
            Isolation::ReadUncommitted => self.commit(at, 0),
            Isolation::ReadCommitted => {
                for step in all.steps(at) {
                    let Some(snapshot) =
                        (0..=commit).find(|one| self.is_legal_read(at, step, *one))
                    else {
                        return Ok(());
                    };
                    self.of_steps[step] = snapshot;
                }
                self.commit(at, 0)
            }
            Isolation::ReadAtomic | Isolation::Causal => {
                self.choose_sources(at, all.steps(at).start, needed)
            }
            isolation => {
                for access in all.accesses_of(at).iter().filter(|one| one.is_write()) {
                    needed |= if isolation == Isolation::Snapshot {
                        self.writers(access.key())
                    } else {
                        0
                    };
                }
                let least = if isolation == Isolation::Serializable {
                    commit
                } else {
                    CommitBitSet::BITS - needed.leading_zeros()
                };
                let is_legal_read = |snapshot: &u32| {
                    all.steps(at).all(|step| self.is_legal_read(at, step, *snapshot))
                };
                let Some(snapshot) = (least..=commit).find(is_legal_read) else { return Ok(()) };
                self.snapshots[at as usize] = snapshot;
                self.commit(at, 0)
            }
        }
    }

    /// Returns whether `step` is an external read: any read except that of a register the
    /// transaction has already written.
    fn is_external(&self, at: u32, step: usize) -> bool {
        let is_own = |key| {
            self.all.accesses[self.all.steps(at).start..step]
                .iter()
                .any(|one| one.is_write() && one.key() == key)
        };
        match self.all.accesses[step] {
            InternedMicroOp::Read { key, .. } => !is_own(key),
            access => matches!(access, InternedMicroOp::ListRead { .. }),
        }
    }

    /// Tries every version that each read from `step` on may have observed, and makes its writer
    /// visible.
    fn choose_sources(
        &mut self,
        at: u32,
        step: usize,
        mut visible: CommitBitSet,
    ) -> ContinueOrStopSearch {
        let all = self.all;
        if step == all.steps(at).end {
            for commit in
                (0..self.order.len()).rev().filter(|_| self.level.isolation == Isolation::Causal)
            {
                visible |= if visible >> commit & 1 == 1 { self.visible[commit] } else { 0 };
            }
            let misses = |step: usize| {
                let writers = self.writers(all.accesses[step].key());
                self.is_external(at, step) && (writers & visible) >> self.of_steps[step] != 0
            };
            return if all.steps(at).any(misses) { Ok(()) } else { self.commit(at, visible) };
        }
        let writers =
            if self.is_external(at, step) { self.writers(all.accesses[step].key()) } else { 0 };
        for snapshot in 0..=self.order.len() as u32 {
            let source = (1 << snapshot) >> 1;
            if (snapshot == 0 || writers & source != 0) && self.is_legal_read(at, step, snapshot) {
                self.count()?;
                self.of_steps[step] = snapshot;
                let observed =
                    if all.has_lists() { writers & ((1 << snapshot) - 1) } else { source };
                self.choose_sources(at, step + 1, visible | observed)?;
            }
        }
        Ok(())
    }
}
