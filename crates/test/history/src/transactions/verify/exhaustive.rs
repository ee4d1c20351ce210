//! Tries every commit order of a few transactions, and every snapshot of each.
//!
//! Whether a transaction may commit depends only on the commits before it (Crooks, Pu, Alvisi and
//! Clement, "Seeing is believing", PODC 2017). So an order is given up at its first wrong commit.

use super::commits::certificate;
use crate::search::Limits;
use crate::transactions::{
    Access, Certificate, Isolation, Level, NONE, Outcome, Precedence, Snapshots, Transactions,
};

/// The result of trying every order.
pub(crate) enum Exhausted {
    Found(Certificate),
    None,
    /// There are more than 64 transactions, or a limit was met.
    Stopped,
}

/// A set of commits: bit k stands for the k-th of the order.
type Commits = u64;

struct Search<'a> {
    all: &'a Transactions,
    level: Level,
    initial: &'a [u32],
    limits: Limits,
    tried: u64,
    order: Vec<u32>,
    /// For each commit, those that are visible to it.
    visible: Vec<Commits>,
    /// The snapshot of each transaction, and of each step.
    snapshots: Vec<u32>,
    of_steps: Vec<u32>,
}

/// The search ends, with a certificate or without.
type Ended = Result<(), Exhausted>;

/// Tries every order, but no more orders and prefixes than `limits.configurations`.
pub(crate) fn every_order(
    all: &Transactions,
    level: Level,
    initial: &[u32],
    limits: Limits,
) -> Exhausted {
    if all.len() > Commits::BITS as usize {
        return Exhausted::Stopped;
    }
    let (snapshots, of_steps) = (vec![0; all.len()], vec![0; all.accesses.len()]);
    let (tried, order, visible) = Default::default();
    let mut search =
        Search { all, level, initial, limits, tried, order, visible, snapshots, of_steps };
    search.extend().err().unwrap_or(Exhausted::None)
}

impl Search<'_> {
    fn extend(&mut self) -> Ended {
        let all = self.all;
        let left: Vec<u32> = all.places().filter(|at| !self.order.contains(at)).collect();
        if !left.iter().any(|at| all.is_committed(*at)) {
            let snapshots = match self.level.isolation >= Isolation::Prefix {
                true => Snapshots::Transactions(self.snapshots.clone()),
                false => Snapshots::Steps(self.of_steps.clone()),
            };
            let found = Certificate { order: self.order.clone(), snapshots };
            // Dirty reads can be judged only once the whole order is known.
            if self.level.isolation > Isolation::ReadUncommitted
                || certificate(all, self.level, self.initial, &found).is_ok()
            {
                return Err(Exhausted::Found(found));
            }
        }
        for &at in left.iter().filter(|at| all.outcome(**at) != Outcome::Aborted) {
            if !left.iter().any(|other| self.precedes(*other, at)) {
                self.try_commit(at)?;
            }
        }
        Ok(())
    }

    fn count(&mut self) -> Ended {
        self.tried += 1;
        let is_late = self.tried.is_multiple_of(1024) && self.limits.is_late();
        if is_late || self.tried > self.limits.configurations {
            Err(Exhausted::Stopped)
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

    fn commits(&self, is_one: impl Fn(u32) -> bool) -> Commits {
        (0..)
            .zip(&self.order)
            .fold(0, |set, (commit, at)| set | Commits::from(is_one(*at)) << commit)
    }

    fn writers(&self, key: u32) -> Commits {
        self.commits(|at| {
            self.all.accesses_of(at).iter().any(|one| one.is_write() && one.key() == key)
        })
    }

    /// True if a read returns the right answer from a snapshot.
    fn fits(&self, at: u32, step: usize, snapshot: u32) -> bool {
        let (all, access) = (self.all, &self.all.accesses[step]);
        let written = |one: &Access| match *one {
            Access::Write { key, value } if key == access.key() => Some(value),
            _ => None,
        };
        let earlier = self.order[..snapshot as usize].iter().flat_map(|at| all.accesses_of(*at));
        let own = &all.accesses[all.steps(at).start..step];
        let mut values = earlier.chain(own).filter_map(written);
        match *access {
            Access::Read { key, value } => {
                values.next_back().unwrap_or(self.initial[key as usize]) == value
            }
            Access::List { key, .. } => {
                let has_appended = own.iter().any(|one| written(one).is_some());
                values.eq(all.found(access).iter().copied())
                    && !(has_appended && self.writers(key) >> snapshot != 0)
            }
            _ => true,
        }
    }

    fn commit(&mut self, at: u32, visible: Commits) -> Ended {
        self.order.push(at);
        self.visible.push(visible);
        self.extend()?;
        self.order.pop();
        self.visible.pop();
        Ok(())
    }

    fn try_commit(&mut self, at: u32) -> Ended {
        self.count()?;
        let (all, commit) = (self.all, self.order.len() as u32);
        let mut needed = self.commits(|other| self.precedes(other, at));
        match self.level.isolation {
            Isolation::ReadUncommitted => self.commit(at, 0),
            Isolation::ReadCommitted => {
                for step in all.steps(at) {
                    let Some(snapshot) = (0..=commit).find(|one| self.fits(at, step, *one)) else {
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
                    Commits::BITS - needed.leading_zeros()
                };
                let fits =
                    |snapshot: &u32| all.steps(at).all(|step| self.fits(at, step, *snapshot));
                let Some(snapshot) = (least..=commit).find(fits) else { return Ok(()) };
                self.snapshots[at as usize] = snapshot;
                self.commit(at, 0)
            }
        }
    }

    /// True if a step reads from other transactions: all reads but those of an own register write.
    fn is_external(&self, at: u32, step: usize) -> bool {
        let is_own = |key| {
            self.all.accesses[self.all.steps(at).start..step]
                .iter()
                .any(|one| one.is_write() && one.key() == key)
        };
        match self.all.accesses[step] {
            Access::Read { key, .. } => !is_own(key),
            access => matches!(access, Access::List { .. }),
        }
    }

    /// Chooses the version that each read from `step` on has seen. Its writer becomes visible.
    fn choose_sources(&mut self, at: u32, step: usize, mut visible: Commits) -> Ended {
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
            if (snapshot == 0 || writers & source != 0) && self.fits(at, step, snapshot) {
                self.count()?;
                self.of_steps[step] = snapshot;
                let shown = if all.has_lists() { writers & ((1 << snapshot) - 1) } else { source };
                self.choose_sources(at, step + 1, visible | shown)?;
            }
        }
        Ok(())
    }
}
