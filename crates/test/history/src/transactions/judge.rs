//! The verdict on one level: decide it, make a violation small, and verify the result.

use std::time::{Duration, Instant};

use super::anomaly::{Anomaly, explain};
use super::constraints::{self, Unsolved};
use super::verify::{self, Exhausted};
use super::versions::{Repeats, Versions};
use super::{Access, Certificate, Isolation, Level, NONE, Transactions, serial};
use crate::brief::shown;
use crate::judge::{half, least_part};
use crate::object::Initial;
use crate::search::{Limits, Spent};

/// The verdict on a history of transactions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The level is kept. The verifier has replayed this certificate.
    Holds(Certificate),
    /// It is violated.
    Violated(Anomaly),
    /// A limit was met.
    Stopped(Spent),
    /// The methods at hand do not decide it: a sentence that says why.
    Undecided(String),
    /// The verifier has rejected what the checker found, so that one of them has a defect.
    Defect(String),
}

/// The bytes that deciding takes for each byte of the transactions, without the solver.
const BYTES_PER_BYTE: usize = 2;

/// The most transactions that are tried in every order if values are not unique, and the most
/// orders and prefixes of orders.
const EXHAUSTIVE_MAX: (usize, u64) = (64, 3_000_000);

/// The time that is spent on a smaller set of transactions even if the budget has none left.
const MINIMISE_MIN: Duration = Duration::from_secs(3);

/// Judges whether transactions keep a level, if registers have this value at first.
///
/// Lists, and all levels up to causal consistency, take about linear time. The stronger levels are
/// NP-complete for registers, and about linear on histories of real stores. If a value that was
/// read has been written twice, only strict serializability is decided for a long history.
#[must_use]
pub fn judge(all: &Transactions, level: Level, initial: &Initial, limits: Limits) -> Verdict {
    let Some(bytes) = limits.bytes.checked_sub(BYTES_PER_BYTE * all.bytes()) else {
        return Verdict::Stopped(Spent::Memory);
    };
    let question = Question { level, initial, limits: Limits { bytes, ..limits } };
    match question.decide(all) {
        Decided::Holds(certificate) => {
            match verify::certificate(all, level, &all.initial(initial), &certificate) {
                Ok(()) => Verdict::Holds(certificate),
                Err(why) => Verdict::Defect(format!("in the order that was found, {why}")),
            }
        }
        Decided::Violated(seeds) => match question.violation(all, &seeds) {
            Verdict::Violated(anomaly) if initial.known().is_none() => unless_guessed(all, anomaly),
            verdict => verdict,
        },
        Decided::Stopped(spent) => Verdict::Stopped(spent),
        Decided::Repeated(key, value) => Verdict::Undecided(format!(
            "{} was written to key {} more than once, so nobody can tell which write was read; \
             give each write of a key a value of its own",
            shown(&all.value(value)),
            shown(&all.key(key))
        )),
    }
}

/// An anomaly is no violation if it has a read of a register whose initial value was guessed.
fn unless_guessed(all: &Transactions, anomaly: Anomaly) -> Verdict {
    let certain = all.first_unwritten(false);
    let mut accesses = anomaly.transactions.iter().flat_map(|at| all.accesses_of(*at));
    let is_guessed =
        |one: &&Access| matches!(one, Access::Read { key, .. } if certain[*key as usize] == NONE);
    match accesses.find(is_guessed) {
        None => Verdict::Violated(anomaly),
        Some(read) => Verdict::Undecided(format!(
            "there is an anomaly ({}), unless key {} had one of its later values at first; give \
             the initial value with --initial",
            anomaly.name,
            shown(&all.key(read.key()))
        )),
    }
}

enum Decided {
    Holds(Certificate),
    /// These transactions have a part in the violation.
    Violated(Vec<u32>),
    Stopped(Spent),
    /// It is not decided, since a key was given a value twice.
    Repeated(u32, u32),
}

impl From<Result<Certificate, Unsolved>> for Decided {
    fn from(result: Result<Certificate, Unsolved>) -> Self {
        match result {
            Ok(certificate) => Self::Holds(certificate),
            Err(Unsolved::Violated(seeds)) => Self::Violated(seeds),
            Err(Unsolved::Stopped(spent)) => Self::Stopped(spent),
        }
    }
}

#[derive(Clone, Copy)]
struct Question<'a> {
    level: Level,
    initial: &'a Initial,
    limits: Limits,
}

impl Question<'_> {
    fn decide(self, all: &Transactions) -> Decided {
        let (level, initial) = (self.level, &all.initial(self.initial));
        // Real time narrows the choices to what was concurrent, and most stores keep it.
        let is_hard = !all.has_lists() && level.isolation >= Isolation::Prefix;
        if all.len() > EXHAUSTIVE_MAX.0 && (is_hard || level.isolation == Isolation::Causal) {
            let stronger = [Level::STRICT_SERIALIZABLE, Level::STRONG_SNAPSHOT_ISOLATION];
            for level in stronger.into_iter().filter(|one| *one != level && one.implies(level)) {
                let configurations = self.limits.configurations.min(100 * all.len() as u64);
                let limits = Limits { configurations, ..half(self.limits) };
                if let holds @ Decided::Holds(_) =
                    solve(all, level, initial, Repeats::Ignore, limits)
                {
                    return holds;
                }
            }
        }
        let decided = solve(all, level, initial, Repeats::Ignore, self.limits);
        if matches!(decided, Decided::Repeated(..)) {
            return self.decide_with_repeats(all, initial).unwrap_or(decided);
        }
        decided
    }

    /// Tries the methods that need no unique values.
    fn decide_with_repeats(self, all: &Transactions, initial: &[u32]) -> Option<Decided> {
        let Self { level, limits, .. } = self;
        if let holds @ Decided::Holds(_) = solve(all, level, initial, Repeats::Guess, half(limits))
        {
            return Some(holds);
        }
        if level == Level::STRICT_SERIALIZABLE {
            return Some(serial::order(all, initial, limits).into());
        }
        if let Ok(certificate) = serial::order(all, initial, half(limits)) {
            return Some(Decided::Holds(certificate));
        }
        let configurations = limits.configurations.min(EXHAUSTIVE_MAX.1);
        match verify::every_order(all, level, initial, Limits { configurations, ..limits }) {
            Exhausted::Found(certificate) => Some(Decided::Holds(certificate)),
            Exhausted::None => Some(Decided::Violated(all.places().collect())),
            Exhausted::Stopped => None,
        }
    }

    fn is_violated(self, all: &Transactions) -> bool {
        !self.limits.is_late() && matches!(self.decide(all), Decided::Violated(_))
    }

    /// Finds a minimal set of transactions that violates the level, explains it and verifies it.
    fn violation(self, all: &Transactions, seeds: &[u32]) -> Verdict {
        let deadline = self.limits.deadline.map(|end| end.max(Instant::now() + MINIMISE_MIN));
        let question = Self { limits: Limits { deadline, ..self.limits }, ..self };
        // The checker has read the whole history. Now its surroundings of the seeds must do.
        let mut radius = 0;
        let (near, history) = loop {
            let near = surroundings(all, seeds, radius);
            let history = all.restricted(&near);
            if near.len() == all.len() || question.is_violated(&history) {
                break (near, history);
            }
            if question.limits.is_late() {
                return Verdict::Stopped(Spent::Time);
            }
            radius = 8 * radius.max(1);
        };
        let restricted = |kept: &[u32]| {
            let mut kept = kept.to_vec();
            kept.sort_unstable();
            (history.restricted(&kept), kept)
        };
        let mut breaks = |kept: &[u32]| question.is_violated(&restricted(kept).0);
        let places: Vec<u32> = history.places().collect();
        let (few, kept) = restricted(&least_part(&mut breaks, &mut Vec::new(), false, &places));
        if question.limits.is_late() {
            return Verdict::Stopped(Spent::Time);
        }
        let initial = few.initial(self.initial);
        let is_broken = |level: &Level| Self { level: *level, ..question }.is_violated(&few);
        let weaker = Level::ALL.into_iter().rev().filter(|weaker| self.level.implies(*weaker));
        let breaks = weaker.into_iter().find(is_broken).unwrap_or(self.level);
        let mut anomaly = explain(&few, breaks, &initial);
        match verify::anomaly(&few, &anomaly, &initial) {
            Ok(is_verified) => anomaly.is_verified = is_verified,
            Err(why) => {
                return Verdict::Defect(format!("of the {} that was found, {why}", anomaly.name));
            }
        }
        anomaly.transactions.iter_mut().for_each(|at| *at = near[kept[*at as usize] as usize]);
        Verdict::Violated(anomaly)
    }
}

fn solve(
    all: &Transactions,
    level: Level,
    initial: &[u32],
    repeats: Repeats,
    limits: Limits,
) -> Decided {
    match Versions::new(all, level.isolation, initial, repeats) {
        Err(local) => Decided::Violated(local.transactions),
        Ok(versions) => match (constraints::order(all, &versions, level, limits), versions.ignored)
        {
            (Ok(_), Some((key, value))) => Decided::Repeated(key, value),
            (result, _) => result.into(),
        },
    }
}

/// The seeds, the transactions within so many places of one, and those that explain the seeds: the
/// writers of what they read last, and the longest read of each list that they use.
fn surroundings(all: &Transactions, seeds: &[u32], radius: usize) -> Vec<u32> {
    let mut is_near = vec![seeds.is_empty(); all.len()];
    let mut wanted = rustc_hash::FxHashSet::default();
    let mut longest = vec![None; all.keys.len()];
    for seed in seeds.iter().map(|seed| *seed as usize) {
        is_near[seed.saturating_sub(radius)..all.len().min(seed + radius + 1)].fill(true);
        for access in all.accesses_of(seed as u32) {
            wanted.extend(all.found(access).last().map(|value| (access.key(), *value)));
            longest[access.key() as usize] = Some((0, seed as u32));
        }
    }
    for at in all.places() {
        for access in all.accesses_of(at) {
            match (*access, &mut longest[access.key() as usize]) {
                (Access::Write { key, value }, Some(_)) => {
                    is_near[at as usize] |= wanted.remove(&(key, value))
                }
                (Access::List { len, .. }, Some(known)) if len > known.0 => *known = (len, at),
                _ => {}
            }
        }
    }
    longest.into_iter().flatten().for_each(|(_, at)| is_near[at as usize] = true);
    all.places().filter(|at| is_near[*at as usize]).collect()
}
