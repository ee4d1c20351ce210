//! Checks a history against one isolation level: decides it, shrinks a violation, and verifies the
//! result.

use std::time::{Duration, Instant};

use super::anomaly::{Anomaly, explain};
use super::constraints::{self, CommitOrderFailure};
use super::verify::{self, CommitOrderSearchOutcome};
use super::versions::{DuplicateWritePolicy, InferredKeyVersions};
use super::{
    InternedMicroOp, Isolation, IsolationCertificate, IsolationLevel, NONE, Transactions,
    strict_serializability,
};
use crate::abbreviate::format_value;
use crate::linearizability::{halve_time, quick_xplain};
use crate::object_type::InitialValue;
use crate::search::{Limits, StopReason};

/// The verdict of checking transactions against an isolation level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The history satisfies the isolation level. The verifier has replayed this certificate.
    Holds(IsolationCertificate),
    /// The history contains this anomaly, which the isolation level forbids.
    Violated(Anomaly),
    /// The isolation check reached a time, memory or work limit without a verdict.
    Stopped(StopReason),
    /// The available algorithms cannot decide the history. Holds the explanation.
    Undecided(String),
    /// The verifier rejected the checker's result, so one of them has a bug.
    Defect(String),
}

/// The checker's working memory, excluding the solver, as a multiple of the size of the
/// transactions.
const MEMORY_OVERHEAD_FACTOR: usize = 2;

/// The limits of the brute-force search used when values are not unique: the number of
/// transactions, and the number of orders and prefixes tried.
const BRUTE_FORCE_LIMITS: (usize, u64) = (64, 3_000_000);

/// The time allowed for shrinking a violation even if the time budget is exhausted.
const MIN_SHRINK_TIME: Duration = Duration::from_secs(3);

/// Checks whether transactions satisfy an isolation level, given the initial value of the
/// registers.
///
/// List histories, and all levels up to causal consistency, take roughly linear time. For registers
/// the stronger levels are NP-complete, but roughly linear on histories of real stores. If a value
/// that was read has been written twice, only strict serializability can be decided for a long
/// history.
#[must_use]
pub fn check(
    all: &Transactions,
    level: IsolationLevel,
    initial: &InitialValue,
    limits: Limits,
) -> Verdict {
    let Some(bytes) = limits.bytes.checked_sub(MEMORY_OVERHEAD_FACTOR * all.bytes()) else {
        return Verdict::Stopped(StopReason::Memory);
    };
    let checker = IsolationChecker { level, initial, limits: Limits { bytes, ..limits } };
    match checker.decide(all) {
        UnverifiedIsolationVerdict::Holds(certificate) => {
            match verify_certificate(all, level, initial, &certificate) {
                Ok(()) => Verdict::Holds(certificate),
                Err(reason) => Verdict::Defect(format!("in the order that was found, {reason}")),
            }
        }
        UnverifiedIsolationVerdict::Violated(seeds) => {
            match checker.shrink_and_explain(all, &seeds) {
                Verdict::Violated(anomaly) if initial.known().is_none() => {
                    discard_if_initial_guessed(all, anomaly)
                }
                verdict => verdict,
            }
        }
        UnverifiedIsolationVerdict::Stopped(stop_reason) => Verdict::Stopped(stop_reason),
        UnverifiedIsolationVerdict::DuplicateWrite(key, value) => Verdict::Undecided(format!(
            "{} was written to key {} more than once, so it is ambiguous which write was read; \
             write a unique value each time",
            format_value(&all.value(value)),
            format_value(&all.key(key))
        )),
    }
}

/// Verifies that a certificate, which may come from anywhere, proves that `level` holds.
///
/// # Errors
///
/// Returns a clause that says what is wrong with the certificate.
pub fn verify_certificate(
    all: &Transactions,
    level: IsolationLevel,
    initial: &InitialValue,
    certificate: &IsolationCertificate,
) -> Result<(), String> {
    verify::verify_certificate(all, level, &all.initial(initial), certificate)
}

/// Downgrades an anomaly to undecided if it involves a read of a register whose initial value was
/// guessed.
fn discard_if_initial_guessed(all: &Transactions, anomaly: Anomaly) -> Verdict {
    let certain = all.first_unwritten(false);
    let mut accesses = anomaly.transactions.iter().flat_map(|at| all.accesses_of(*at));
    let is_guessed = |one: &&InternedMicroOp| match one {
        InternedMicroOp::Read { key, .. } => certain[*key as usize] == NONE,
        _ => false,
    };
    match accesses.find(is_guessed) {
        None => Verdict::Violated(anomaly),
        Some(read) => Verdict::Undecided(format!(
            "there is an anomaly ({}), unless key {} initially had a value that is written later; \
             give the initial value with --initial",
            anomaly.name,
            format_value(&all.key(read.key()))
        )),
    }
}

enum UnverifiedIsolationVerdict {
    Holds(IsolationCertificate),
    /// The isolation level is violated, and the transactions with these indices are involved.
    Violated(Vec<u32>),
    Stopped(StopReason),
    /// The isolation check is undecided, because this key was written twice with this value, so
    /// that reads are ambiguous.
    DuplicateWrite(u32, u32),
}

impl From<Result<IsolationCertificate, CommitOrderFailure>> for UnverifiedIsolationVerdict {
    fn from(result: Result<IsolationCertificate, CommitOrderFailure>) -> Self {
        match result {
            Ok(certificate) => Self::Holds(certificate),
            Err(CommitOrderFailure::Violated(seeds)) => Self::Violated(seeds),
            Err(CommitOrderFailure::Stopped(stop_reason)) => Self::Stopped(stop_reason),
        }
    }
}

#[derive(Clone, Copy)]
struct IsolationChecker<'a> {
    level: IsolationLevel,
    initial: &'a InitialValue,
    limits: Limits,
}

impl IsolationChecker<'_> {
    fn decide(self, all: &Transactions) -> UnverifiedIsolationVerdict {
        let (level, initial) = (self.level, &all.initial(self.initial));
        // Try the stronger real-time levels first: they leave only concurrent transactions to
        // order, and most stores satisfy them.
        let is_hard = !all.has_lists() && level.isolation >= Isolation::Prefix;
        if all.len() > BRUTE_FORCE_LIMITS.0 && (is_hard || level.isolation == Isolation::Causal) {
            let stronger =
                [IsolationLevel::STRICT_SERIALIZABLE, IsolationLevel::STRONG_SNAPSHOT_ISOLATION];
            for level in stronger.into_iter().filter(|one| *one != level && one.implies(level)) {
                let configurations = self.limits.configurations.min(100 * all.len() as u64);
                let limits = Limits { configurations, ..halve_time(self.limits) };
                if let holds @ UnverifiedIsolationVerdict::Holds(_) =
                    solve(all, level, initial, DuplicateWritePolicy::Ignore, limits)
                {
                    return holds;
                }
            }
        }
        let decision = solve(all, level, initial, DuplicateWritePolicy::Ignore, self.limits);
        if matches!(decision, UnverifiedIsolationVerdict::DuplicateWrite(..)) {
            return self.decide_with_repeats(all, initial).unwrap_or(decision);
        }
        decision
    }

    /// Tries to decide the isolation level with the algorithms that do not require written values
    /// to be unique.
    fn decide_with_repeats(
        self,
        all: &Transactions,
        initial: &[u32],
    ) -> Option<UnverifiedIsolationVerdict> {
        let Self { level, limits, .. } = self;
        if let holds @ UnverifiedIsolationVerdict::Holds(_) =
            solve(all, level, initial, DuplicateWritePolicy::Guess, halve_time(limits))
        {
            return Some(holds);
        }
        if level == IsolationLevel::STRICT_SERIALIZABLE {
            return Some(strict_serializability::find_serial_order(all, initial, limits).into());
        }
        if let Ok(certificate) =
            strict_serializability::find_serial_order(all, initial, halve_time(limits))
        {
            return Some(UnverifiedIsolationVerdict::Holds(certificate));
        }
        let configurations = limits.configurations.min(BRUTE_FORCE_LIMITS.1);
        match verify::try_every_order(all, level, initial, Limits { configurations, ..limits }) {
            CommitOrderSearchOutcome::Found(certificate) => {
                Some(UnverifiedIsolationVerdict::Holds(certificate))
            }
            CommitOrderSearchOutcome::None => {
                Some(UnverifiedIsolationVerdict::Violated(all.indices().collect()))
            }
            CommitOrderSearchOutcome::Stopped => None,
        }
    }

    fn is_violated(self, all: &Transactions) -> bool {
        !self.limits.is_past_deadline()
            && matches!(self.decide(all), UnverifiedIsolationVerdict::Violated(_))
    }

    /// Shrinks a violation to a minimal set of transactions, explains it and verifies it.
    fn shrink_and_explain(self, all: &Transactions, seeds: &[u32]) -> Verdict {
        let deadline = self.limits.deadline.map(|end| end.max(Instant::now() + MIN_SHRINK_TIME));
        let checker = Self { limits: Limits { deadline, ..self.limits }, ..self };
        // Grow a neighbourhood of the seeds until it violates the level by itself.
        let mut radius = 0;
        let (near, history) = loop {
            let near = neighbourhood(all, seeds, radius);
            let history = all.restricted(&near);
            if near.len() == all.len() || checker.is_violated(&history) {
                break (near, history);
            }
            if checker.limits.is_past_deadline() {
                return Verdict::Stopped(StopReason::Time);
            }
            radius = 8 * radius.max(1);
        };
        let restricted = |kept: &[u32]| {
            let mut kept = kept.to_vec();
            kept.sort_unstable();
            (history.restricted(&kept), kept)
        };
        let mut weakest = |kept: &[u32]| checker.is_violated(&restricted(kept).0);
        let indices: Vec<u32> = history.indices().collect();
        let (minimal, kept) =
            restricted(&quick_xplain(&mut weakest, &mut Vec::new(), false, &indices));
        if checker.limits.is_past_deadline() {
            return Verdict::Stopped(StopReason::Time);
        }
        let initial = minimal.initial(self.initial);
        let violates =
            |level: &IsolationLevel| Self { level: *level, ..checker }.is_violated(&minimal);
        let weaker =
            IsolationLevel::ALL.into_iter().rev().filter(|weaker| self.level.implies(*weaker));
        let weakest = weaker.into_iter().find(violates).unwrap_or(self.level);
        let mut anomaly = explain(&minimal, weakest, &initial);
        match verify::verify_anomaly(&minimal, &anomaly, &initial) {
            Ok(is_verified) => anomaly.is_verified = is_verified,
            Err(reason) => {
                return Verdict::Defect(format!(
                    "of the {} that was found, {reason}",
                    anomaly.name
                ));
            }
        }
        anomaly.transactions.iter_mut().for_each(|at| *at = near[kept[*at as usize] as usize]);
        Verdict::Violated(anomaly)
    }
}

fn solve(
    all: &Transactions,
    level: IsolationLevel,
    initial: &[u32],
    repeats: DuplicateWritePolicy,
    limits: Limits,
) -> UnverifiedIsolationVerdict {
    match InferredKeyVersions::new(all, level.isolation, initial, repeats) {
        Err(local) => UnverifiedIsolationVerdict::Violated(local.transactions),
        Ok(versions) => {
            match (constraints::find_commit_order(all, &versions, level, limits), versions.ignored)
            {
                (Ok(_), Some((key, value))) => {
                    UnverifiedIsolationVerdict::DuplicateWrite(key, value)
                }
                (result, _) => result.into(),
            }
        }
    }
}

/// Returns the transactions near a suspected violation: the `seeds`, those within `radius` indices
/// of one, the writers of the last values that the seeds read, and the longest reader of each list
/// that they access.
fn neighbourhood(all: &Transactions, seeds: &[u32], radius: usize) -> Vec<u32> {
    let mut is_near = vec![seeds.is_empty(); all.len()];
    let mut wanted = rustc_hash::FxHashSet::default();
    let mut longest = vec![None; all.keys.len()];
    for seed in seeds.iter().map(|seed| *seed as usize) {
        is_near[seed.saturating_sub(radius)..all.len().min(seed + radius + 1)].fill(true);
        for access in all.accesses_of(seed as u32) {
            wanted.extend(all.read_result(access).last().map(|value| (access.key(), *value)));
            longest[access.key() as usize] = Some((0, seed as u32));
        }
    }
    for at in all.indices() {
        for access in all.accesses_of(at) {
            match (*access, &mut longest[access.key() as usize]) {
                (InternedMicroOp::Write { key, value }, Some(_)) => {
                    is_near[at as usize] |= wanted.remove(&(key, value))
                }
                (InternedMicroOp::ListRead { len, .. }, Some(known)) if len > known.0 => {
                    *known = (len, at)
                }
                _ => {}
            }
        }
    }
    longest.into_iter().flatten().for_each(|(_, at)| is_near[at as usize] = true);
    all.indices().filter(|at| is_near[*at as usize]).collect()
}
