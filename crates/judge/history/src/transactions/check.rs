//! Checks a history against one isolation level: decides it, shrinks a violation, and verifies the
//! result.

use rustc_hash::FxHashSet;

use super::anomaly::{Anomaly, explain};
use super::constraints::{self, CommitOrderFailure};
use super::lost_append::name_lost_append;
use super::verify::{self, CommitOrderSearchOutcome};
use super::versions::{DuplicateWritePolicy, InferredKeyVersions};
use super::{
    InternedMicroOp, Isolation, IsolationCertificate, IsolationLevel, NONE, Precedence,
    Transaction, Transactions, strict_serializability,
};
use crate::abbreviate::format_value;
use crate::limits::{Limits, StopReason, halve_time};
use crate::object_type::InitialValue;
use crate::quick_xplain::quick_xplain;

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

/// The rounds of the solver, for each transaction, in a brief attempt at a level.
const BRIEF_ROUNDS: u64 = 100;

/// Checks whether transactions satisfy an isolation level, given the initial value of the
/// registers.
///
/// List histories, and all levels up to causal consistency, take roughly linear time. For registers
/// the stronger levels are NP-complete, so the levels above `level` are tried briefly first: they
/// leave fewer choices. If a value that was read has been written twice, only strict
/// serializability can be decided for a long history.
#[must_use]
pub fn check(
    all: &Transactions,
    level: IsolationLevel,
    initial: &InitialValue,
    limits: Limits,
) -> Verdict {
    check_with(Effort::Full, all, level, initial, limits)
}

/// How hard the checker tries to decide a level.
#[derive(Clone, Copy)]
pub(super) enum Effort {
    /// Only the solver runs, for a number of rounds that is linear in the history.
    Brief,
    Full,
}

pub(super) fn check_with(
    effort: Effort,
    all: &Transactions,
    level: IsolationLevel,
    initial: &InitialValue,
    limits: Limits,
) -> Verdict {
    let Some(bytes) = limits.bytes.checked_sub(MEMORY_OVERHEAD_FACTOR * all.bytes()) else {
        return Verdict::Stopped(StopReason::Memory);
    };
    let checker = IsolationChecker { level, initial, limits: Limits { bytes, ..limits } };
    let decision = match effort {
        Effort::Brief => checker.decide_briefly(all),
        Effort::Full => checker.decide(all),
    };
    if let Some(why) = limits.reached() {
        return Verdict::Stopped(why);
    }

    match decision {
        Decision::Holds(certificate) => {
            match verify_certificate(all, level, initial, &certificate) {
                Ok(()) => Verdict::Holds(certificate),
                Err(reason) => Verdict::Defect(format!("in the order that was found, {reason}")),
            }
        }
        Decision::Violated(seeds) => {
            let is_guess = checker.guessed_reads(all);
            let mut steps = seeds.iter().flat_map(|at| all.steps(*at)).chain(0..all.accesses.len());
            match steps.find(|step| is_guess(*step)).filter(|_| !checker.is_violated(all)) {
                None => checker.shrink_and_explain(all, &seeds),
                Some(step) => match limits.reached() {
                    Some(why) => Verdict::Stopped(why),
                    None => Verdict::Undecided(format!(
                        "there is an anomaly, unless key {} initially had a value that is written \
                         later; give the initial value with --initial",
                        format_value(&all.key(all.accesses[step].key()))
                    )),
                },
            }
        }
        Decision::Stopped(stop_reason) => Verdict::Stopped(stop_reason),
        Decision::DuplicateWrite(key, value) => Verdict::Undecided(format!(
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

/// A verdict that is not yet verified.
enum Decision {
    Holds(IsolationCertificate),
    /// The isolation level is violated, and the transactions with these indices are involved.
    Violated(Vec<u32>),
    Stopped(StopReason),
    /// The isolation check is undecided, because this key was written twice with this value, so
    /// that reads are ambiguous.
    DuplicateWrite(u32, u32),
}

impl From<Result<IsolationCertificate, CommitOrderFailure>> for Decision {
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
    fn decide(self, all: &Transactions) -> Decision {
        let (level, initial) = (self.level, &all.initial(self.initial));
        let is_hard = !all.has_lists() && level.isolation >= Isolation::Prefix;
        // Causal consistency needs no search, so only levels with real time are cheaper.
        let least = if is_hard { Precedence::None } else { Precedence::RealTime };
        if all.len() > BRUTE_FORCE_LIMITS.0
            && (is_hard || level.isolation == Isolation::Causal)
            && let Some(decision) = self.try_stronger(all, least)
        {
            return decision;
        }
        let decision = solve(all, level, initial, DuplicateWritePolicy::Ignore, self.limits);
        match decision {
            Decision::DuplicateWrite(..) => self.decide_with_repeats(all, initial),
            Decision::Stopped(StopReason::Memory) if !is_hard => {
                self.try_stronger(all, Precedence::None)
            }
            _ => None,
        }
        .unwrap_or(decision)
    }

    fn decide_briefly(self, all: &Transactions) -> Decision {
        let configurations = self.limits.configurations.min(BRIEF_ROUNDS * all.len() as u64);
        let limits = Limits { configurations, ..halve_time(self.limits) };
        solve(all, self.level, &all.initial(self.initial), DuplicateWritePolicy::Ignore, limits)
    }

    /// Tries briefly, in half of the time, this level and the stronger ones, as far as they keep
    /// the precedence `least`. One that holds settles this one.
    fn try_stronger(self, all: &Transactions, least: Precedence) -> Option<Decision> {
        let mut levels = IsolationLevel::ALL.to_vec();
        levels.retain(|one| one.implies(self.level) && one.precedence >= least);
        // Real time leaves only concurrent transactions to order, and most stores keep it.
        levels.sort_by_key(|one| (one.precedence != Precedence::RealTime, *one != self.level));
        let limits = halve_time(self.limits);
        levels.into_iter().find_map(|level| {
            match (Self { level, limits, ..self }).decide_briefly(all) {
                holds @ Decision::Holds(_) => Some(holds),
                violated @ Decision::Violated(_) if level == self.level => Some(violated),
                _ => None,
            }
        })
    }

    /// Tries to decide the isolation level with the algorithms that do not require written values
    /// to be unique.
    fn decide_with_repeats(self, all: &Transactions, initial: &[u32]) -> Option<Decision> {
        let Self { level, limits, .. } = self;
        if let holds @ Decision::Holds(_) =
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
            return Some(Decision::Holds(certificate));
        }
        let configurations = limits.configurations.min(BRUTE_FORCE_LIMITS.1);
        let limits = Limits { configurations, ..limits };
        // Serial orders that keep sessions are far fewer, and one settles the weaker levels.
        let serial = IsolationLevel::SESSION_SERIALIZABLE;
        if level != serial
            && serial.implies(level)
            && let CommitOrderSearchOutcome::Found(certificate) =
                verify::try_every_order(all, serial, initial, halve_time(limits))
        {
            return Some(Decision::Holds(certificate));
        }
        match verify::try_every_order(all, level, initial, limits) {
            CommitOrderSearchOutcome::Found(certificate) => Some(Decision::Holds(certificate)),
            CommitOrderSearchOutcome::None => Some(Decision::Violated(all.indices().collect())),
            CommitOrderSearchOutcome::Stopped => None,
        }
    }

    /// Returns a test for the steps that read a register whose initial value can only be guessed.
    fn guessed_reads(self, all: &Transactions) -> impl Fn(usize) -> bool {
        let certain = self.initial.known().is_none().then(|| all.first_unwritten(false));
        move |step| match (all.accesses[step], &certain) {
            (InternedMicroOp::Read { key, .. }, Some(certain)) => certain[key as usize] == NONE,
            _ => false,
        }
    }

    /// Returns whether the level is violated, whatever the unknown initial values are.
    fn is_violated(self, all: &Transactions) -> bool {
        let is_guess = self.guessed_reads(all);
        let certain =
            self.initial.known().is_none().then(|| {
                all.restricted(&all.indices().collect::<Vec<_>>(), |step| !is_guess(step))
            });
        self.limits.reached().is_none()
            && matches!(self.decide(certain.as_ref().unwrap_or(all)), Decision::Violated(_))
    }

    /// Shrinks a violation to a minimal set of transactions and steps, explains it and verifies it.
    fn shrink_and_explain(self, all: &Transactions, seeds: &[u32]) -> Verdict {
        // Grow a neighbourhood of the seeds until it violates the level by itself.
        let mut radius = 0;
        let (near, history) = loop {
            let near = neighbourhood(all, seeds, radius);
            let history = all.restricted(&near, |_| true);
            if near.len() == all.len() || self.is_violated(&history) {
                break (near, history);
            }
            if let Some(why) = self.limits.reached() {
                return Verdict::Stopped(why);
            }
            radius = 8 * radius.max(1);
        };
        let restricted = |kept: &[u32]| {
            let mut kept = kept.to_vec();
            kept.sort_unstable();
            (history.restricted(&kept, |_| true), kept)
        };
        let mut weakest =
            |kept: &[u32]| self.limits.reached().is_none() && self.is_violated(&restricted(kept).0);
        let indices: Vec<u32> = history.indices().collect();
        let (minimal, kept) =
            restricted(&quick_xplain(&mut weakest, &mut Vec::new(), false, &indices));
        if let Some(why) = self.limits.reached() {
            return Verdict::Stopped(why);
        }
        let violates =
            |level: &IsolationLevel| Self { level: *level, ..self }.is_violated(&minimal);
        let weaker =
            IsolationLevel::ALL.into_iter().rev().filter(|weaker| self.level.implies(*weaker));
        let weakest = weaker.into_iter().find(violates).unwrap_or(self.level);
        let minimal = Self { level: weakest, ..self }.shrink_steps(&minimal);
        // After a limit every part seems to hold, so what is left need not be minimal.
        if let Some(why) = self.limits.reached() {
            return Verdict::Stopped(why);
        }
        let initial = minimal.initial(self.initial);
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
        name_lost_append(all, &mut anomaly);
        let is_cut = |(shown, at): (&Transaction, &u32)| {
            let mut steps = all.get(*at).steps.into_iter();
            !shown.steps.iter().all(|step| steps.any(|whole| whole == *step))
        };
        if anomaly.witness.iter().zip(&anomaly.transactions).any(is_cut) {
            anomaly.explanation += ". The lists are cut down to the elements that matter";
        }
        Verdict::Violated(anomaly)
    }

    /// Leaves out every step that the violation does not need.
    fn shrink_steps(self, all: &Transactions) -> Transactions {
        let transactions: Vec<u32> = all.indices().collect();
        let with = |steps: &[u32]| {
            let steps: FxHashSet<u32> = steps.iter().copied().collect();
            all.restricted(&transactions, |step| steps.contains(&(step as u32)))
        };
        let steps: Vec<u32> = (0..all.accesses.len() as u32).collect();
        let mut is_violated =
            |steps: &[u32]| self.limits.reached().is_none() && self.is_violated(&with(steps));
        let mut kept = quick_xplain(&mut is_violated, &mut Vec::new(), false, &steps);
        // A list is not cut between two appends of one element, so QuickXplain can miss that equal
        // steps may go together, and others after them.
        let access = |step: u32| all.accesses[step as usize];
        while all.has_lists() && kept.len() <= BRUTE_FORCE_LIMITS.0 {
            let but = |goes: &dyn Fn(u32) -> bool| -> Vec<u32> {
                kept.iter().copied().filter(|step| !goes(*step)).collect()
            };
            let mut smaller = kept.iter().flat_map(|one| {
                [but(&|step| access(step) == access(*one)), but(&|step| step == *one)]
            });
            let Some(smaller) = smaller.find(|steps| is_violated(steps)) else { break };
            kept = smaller;
        }
        with(&kept)
    }
}

fn solve(
    all: &Transactions,
    level: IsolationLevel,
    initial: &[u32],
    repeats: DuplicateWritePolicy,
    limits: Limits,
) -> Decision {
    if let Some(why) = limits.reached() {
        return Decision::Stopped(why);
    }
    match InferredKeyVersions::new(all, level.isolation, initial, repeats) {
        Err(local) => Decision::Violated(local.transactions),
        Ok(versions) => {
            match (constraints::find_commit_order(all, &versions, level, limits), versions.ignored)
            {
                (Ok(_), Some((key, value))) => Decision::DuplicateWrite(key, value),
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
    let mut wanted = FxHashSet::default();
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
