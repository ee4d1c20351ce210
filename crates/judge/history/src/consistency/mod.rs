//! Checks single-operation histories against linearizability, sequential consistency and causal
//! memory.

mod causal;
mod connected_components;
mod forced_order;
mod object_order;
mod queue_fifo_constraints;
mod reads_from;
mod register_order;
mod sequential_search;

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use rustc_hash::FxBuildHasher;

use crate::consistency::connected_components::{HistoryComponent, components};
use crate::consistency::reads_from::ReadsFromAmbiguity;
use crate::consistency::sequential_search::{ConsistencyProof, SubsetConsistencyVerdict};
use crate::history::{History, Operation};
use crate::linearizability::quick_xplain;
use crate::linearizability::{
    ConsistencyCheckResult, Verdict, ViolationWitness, WitnessMinimality, WitnessOrder, check_from,
    halve_time, verify_violation,
};
use crate::object_type::InitialValue;
use crate::search::{Limits, StopReason};
use crate::value::Value;
use crate::value_shapes::{observed_values, written_values};
use crate::verify;

/// A consistency model for single operations. Each variant implies the next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum OperationConsistency {
    /// Linearizability: some legal total order of all operations respects real-time precedence, so
    /// an operation that completed before another was invoked comes first (Herlihy and Wing, TOPLAS
    /// 1990).
    #[default]
    Linearizable,
    /// Sequential consistency: some legal total order of all operations respects the program order
    /// of each process (Lamport, IEEE Transactions on Computers 1979).
    Sequential,
    /// Causal memory (Ahamad, Neiger, Burns, Kohli and Hutto, Distributed Computing 1995): for each
    /// process, some legal order of its operations and all writes respects causality. The causal
    /// order is the transitive closure of program order and reads-from.
    ///
    /// Two other definitions are also called causal (Bouajjani, Enea, Guerraoui and Hamza, POPL
    /// 2017). Causal consistency (CC) explains each read by an order of its own. It forbids the
    /// patterns `CyclicCO`, `WriteCOInitRead`, `ThinAirRead` and `WriteCORead`. Causal convergence
    /// (CCv) wants one order of the writes for all processes, and forbids `CyclicCF` too. Causal
    /// memory forbids `WriteHBInitRead` and `CyclicHB` instead: it is stronger than the first, and
    /// neither weaker nor stronger than the second.
    Causal,
}

impl OperationConsistency {
    /// All consistency models for single operations, the strongest first.
    pub const ALL: [Self; 3] = [Self::Linearizable, Self::Sequential, Self::Causal];

    /// Returns the name of the consistency model on the command line.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::Causal => "causal",
        }
    }

    /// Returns the consistency model with the given command-line name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.as_str() == name)
    }

    /// Returns a one-sentence definition of the consistency model, without a final full stop.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Linearizable => "One total order of all operations that respects real time",
            Self::Sequential => "One total order of all operations that respects program order",
            Self::Causal => "Causal memory: for each process, an order that respects causality",
        }
    }
}

/// The result of a consistency check, with an explanation for the user.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExplainedCheckResult {
    /// The verdict of the consistency check, with its search statistics.
    pub result: ConsistencyCheckResult,
    /// Why the history violates the model, or why that cannot be decided, as a sentence without a
    /// final full stop. It is `None` if the history passes, if the verifier rejected the verdict,
    /// or if a limit is the only obstacle.
    pub reason: Option<String>,
}

/// Checks whether a history satisfies a consistency model, given the initial value of its object.
///
/// An indeterminate operation may take effect at any time after the earlier operations of its
/// process, or never. It does not precede the later operations of its process.
///
/// Checking sequential consistency is NP-complete, even for registers with unique values (Gibbons
/// and Korach, SIAM Journal on Computing 1997). It is fast if the history is linearizable, or if
/// the reads force an order or a contradiction. Otherwise the number of configurations can reach
/// the product of the lengths of all processes for registers with unique values, and that times the
/// number of states for other objects. A violation that involves repeated values or several queues
/// may therefore take too long with a few hundred operations.
///
/// Causal memory is decided in polynomial time for reads and writes if the reads-from relation is
/// known. If values are written twice, a contradiction among the other reads is a violation, and
/// one guess at the relation is tried. A sequentially consistent history is always causal. In all
/// other cases the verdict is inconclusive.
///
/// The completions up to that of [`ViolationWitness::first_failure`] already form a violation,
/// whatever follows.
#[must_use]
pub fn check_consistency(
    history: &History,
    consistency: OperationConsistency,
    initial: &InitialValue,
    limits: Limits,
) -> ExplainedCheckResult {
    if consistency == OperationConsistency::Linearizable {
        let result = check_from(history, initial, limits);
        let reason = match &result.verdict {
            Verdict::Violated(witness) => Some(witness.reason(history)),
            _ => None,
        };
        return ExplainedCheckResult { result, reason };
    }
    let overlap = overlap_in_process(history);
    let mut all = ExplainedCheckResult { result: ConsistencyCheckResult::new(0), reason: None };
    let components = components(history, initial);
    all.result.keys = components.iter().map(HistoryComponent::keys).sum();
    let last = components.len().saturating_sub(1);
    for (number, component) in components.iter().enumerate() {
        let share = if number == last { limits } else { halve_time(limits) };
        let mut checker =
            ComponentConsistencyChecker { history, consistency, limits: share, explored: 0 };
        let outcome = checker.check(component, overlap.as_deref());
        all.result.configurations += checker.explored;
        all.result.searched_keys += if checker.explored > 0 { component.keys() } else { 0 };
        match outcome.map(|proof| verify_proof(history, initial, component, proof)) {
            Ok(Ok(orders)) => all.result.orders.extend(orders),
            Ok(Err(why)) => {
                return ExplainedCheckResult { result: all.result.reject(why), reason: None };
            }
            Err(other) => (all.result.verdict, all.reason) = *other,
        }
        // The verifier can only replay views for causal memory, so it confirms violations of
        // sequential consistency only.
        if let (Verdict::Violated(witness), OperationConsistency::Sequential) =
            (&mut all.result.verdict, consistency)
        {
            let indices: Vec<usize> = component.all.iter().map(|at| *at as usize).collect();
            match verify_violation(history, initial, (&indices, witness), true) {
                Ok(is_verified) => witness.is_verified = is_verified,
                Err(why) => {
                    return ExplainedCheckResult { result: all.result.reject(why), reason: None };
                }
            }
        }
        if matches!(all.result.verdict, Verdict::Violated(_)) {
            break;
        }
    }
    all
}

/// Replays the orders that prove a connected component of a history consistent, and returns them as
/// witness orders. Fails if the verifier rejects one.
fn verify_proof(
    history: &History,
    initial: &InitialValue,
    component: &HistoryComponent<'_>,
    proof: ConsistencyProof,
) -> Result<Vec<WitnessOrder>, String> {
    let indices: Vec<usize> = component.all.iter().map(|at| *at as usize).collect();
    let (views, sources) = match proof {
        ConsistencyProof::Views(views, sources) => (views, sources),
        ConsistencyProof::Sequence(operations) => {
            verify::verify_sequential_order(history, initial, &indices, &operations)?;
            return Ok(vec![WitnessOrder { key: None, process: None, operations }]);
        }
    };
    let reads = indices
        .iter()
        .map(|at| &history.operations[*at])
        .filter(|one| one.call.is_read() && one.returned.is_some());
    let mut readers: HashSet<&Value, FxBuildHasher> = reads.map(|one| &one.process).collect();
    let mut orders = Vec::new();
    for (read, operations) in views {
        let process = &history.operations[read].process;
        verify::verify_causal_view(history, initial, &indices, (process, &operations), &sources)?;
        readers.remove(process);
        orders.push(WitnessOrder { key: None, process: Some(process.clone()), operations });
    }
    if readers.is_empty() { Ok(orders) } else { Err("a process has no view".into()) }
}

/// Returns a message if a process has two overlapping operations, which leaves its program order
/// undefined.
fn overlap_in_process(history: &History) -> Option<String> {
    let mut last: HashMap<&Value, &Operation, FxBuildHasher> = HashMap::default();
    for one in &history.operations {
        if let Some(before) = last.get(&one.process)
            && before.returned.is_some_and(|returned| returned > one.invoked)
        {
            return Some(format!(
                "process {} has no program order: lines {} and {} run at once",
                one.process, before.line, one.line
            ));
        }
        if one.returned.is_some() {
            last.insert(&one.process, one);
        }
    }
    None
}

/// The maximum number of search configurations for one attempt at shrinking a violation witness,
/// unless twice the number explored by the check itself is higher. The next constant limits all
/// attempts together.
const MAX_CONFIGURATIONS_PER_TRY: u64 = 20_000;
const MAX_TOTAL_CONFIGURATIONS: u64 = 3_000_000;

/// The size of the largest witness that is reported without proof of minimality. A larger one is
/// replaced by the `FALLBACK_OPERATIONS` most recent operations.
const MAX_UNMINIMISED_WITNESS: usize = 40;
const FALLBACK_OPERATIONS: usize = 8;

/// The state of the consistency check of one connected component of a history.
struct ComponentConsistencyChecker<'h> {
    history: &'h History,
    consistency: OperationConsistency,
    limits: Limits,
    explored: u64,
}

impl ComponentConsistencyChecker<'_> {
    /// Checks a connected component of the history. Returns the legal orders that show it to be
    /// consistent, or else the verdict and its explanation.
    fn check(
        &mut self,
        one: &HistoryComponent<'_>,
        overlap: Option<&str>,
    ) -> Result<ConsistencyProof, Box<(Verdict, Option<String>)>> {
        if let Some(order) = one.linearization(halve_time(self.limits), &mut self.explored) {
            return Ok(ConsistencyProof::Sequence(order));
        }
        if let Some(overlap) = overlap {
            return Err(Box::new((
                Verdict::Inconclusive(StopReason::NoAlgorithm),
                Some(overlap.into()),
            )));
        }
        let undecidable = self.undecidable_reason(one);
        match self.check_subset(one, &one.all, self.limits) {
            Some(SubsetConsistencyVerdict::Violated) => {
                let witness = self.witness(one);
                let reason = self.reason(&witness);
                return Err(Box::new((Verdict::Violated(witness), Some(reason))));
            }
            Some(SubsetConsistencyVerdict::Holds(proof)) if undecidable.is_none() => {
                return Ok(proof);
            }
            Some(SubsetConsistencyVerdict::Stopped(stop_reason)) if undecidable.is_none() => {
                return Err(Box::new((Verdict::Inconclusive(stop_reason), None)));
            }
            Some(SubsetConsistencyVerdict::Holds(_)) => {
                if let Some(SubsetConsistencyVerdict::Holds(proof)) =
                    one.check_causal_with_guesses(self.limits)
                {
                    return Ok(proof);
                }
            }
            _ => {}
        }
        match one.check_sequential(&one.all, self.limits, &mut self.explored) {
            SubsetConsistencyVerdict::Holds(proof) => Ok(proof),
            SubsetConsistencyVerdict::Violated => {
                Err(Box::new((Verdict::Inconclusive(StopReason::NoAlgorithm), undecidable)))
            }
            SubsetConsistencyVerdict::Stopped(stop_reason) => {
                Err(Box::new((Verdict::Inconclusive(stop_reason), undecidable)))
            }
        }
    }

    /// Checks the subset `kept` of a history component's operations for causal or sequential
    /// consistency. Returns `None` if no algorithm applies.
    fn check_subset(
        &mut self,
        one: &HistoryComponent<'_>,
        kept: &[u32],
        limits: Limits,
    ) -> Option<SubsetConsistencyVerdict> {
        match self.consistency {
            OperationConsistency::Causal => one.check_causal(kept, limits),
            _ => Some(one.check_sequential(kept, limits, &mut self.explored)),
        }
    }

    /// Returns the reason why causal memory may be undecidable for this component even without
    /// limits.
    fn undecidable_reason(&self, one: &HistoryComponent<'_>) -> Option<String> {
        if self.consistency != OperationConsistency::Causal {
            return None;
        }
        let line = |at: u32| self.history.operations[at as usize].line;
        let Some(accesses) = &one.accesses else {
            return Some("causal consistency is decided for single reads and writes only".into());
        };
        if let Some(swap) = accesses.cas {
            return Some(format!(
                "causal consistency is decided for reads and writes only, and line {} has a \
                 compare-and-set",
                line(swap)
            ));
        }
        let why = match accesses.ambiguity? {
            ReadsFromAmbiguity::DuplicateWrite(one, other) => {
                format!("lines {} and {} write the same value", line(one), line(other))
            }
            ReadsFromAmbiguity::RewritesInitial(one) => {
                format!("line {} writes the initial value again", line(one))
            }
            ReadsFromAmbiguity::UnknownInitial => "the initial value is unknown".into(),
        };
        Some(format!("{why}, so it is ambiguous which write a read observed"))
    }

    /// Builds a small witness of a consistency violation: bisects for the shortest violating prefix
    /// in completion order, then minimises it.
    fn witness(&mut self, one: &HistoryComponent<'_>) -> ViolationWitness {
        let returned = |at: &u32| self.history.operations[*at as usize].returned;
        let mut all = one.all.clone();
        all.sort_by_key(|at| returned(at).unwrap_or(u32::MAX));
        let (most, end) = (
            MAX_CONFIGURATIONS_PER_TRY.max(2 * self.explored),
            self.explored + MAX_TOTAL_CONFIGURATIONS,
        );
        let mut is_conclusive = true;
        let mut is_violation = |kept: &[u32]| {
            let configurations = most.min(end.saturating_sub(self.explored));
            let is_late = self.limits.deadline.is_some_and(|deadline| Instant::now() >= deadline);
            let known = if is_late || configurations == 0 {
                Some(SubsetConsistencyVerdict::Stopped(StopReason::Configurations))
            } else {
                self.check_subset(one, kept, Limits { configurations, ..self.limits })
            };
            is_conclusive &= !matches!(known, Some(SubsetConsistencyVerdict::Stopped(_)));
            known == Some(SubsetConsistencyVerdict::Violated)
        };
        let (mut holds, mut violated) = (0, all.len());
        while holds + 1 < violated {
            let middle = holds.midpoint(violated);
            *(if is_violation(&all[..middle]) { &mut violated } else { &mut holds }) = middle;
        }
        let (first_failure, before) = (all[violated - 1], &all[..violated - 1]);
        let mut few = quick_xplain(&mut is_violation, &mut vec![first_failure], true, before);
        few.push(first_failure);
        let minimality = match is_conclusive {
            true => WitnessMinimality::Minimal,
            false if few.len() <= MAX_UNMINIMISED_WITNESS => WitnessMinimality::Sufficient,
            false => {
                few = before[before.len().saturating_sub(FALLBACK_OPERATIONS)..].to_vec();
                few.push(first_failure);
                WitnessMinimality::RecentOnly
            }
        };
        // Keep the reads that revealed an unknown initial value. Without them, any initial value
        // would be possible.
        let key = |at: u32| &self.history.operations[at as usize].key;
        let first_reads =
            one.accesses.iter().flat_map(|all| &all.initial_reads).map(|at| *at as u32);
        let is_needed = |at: &u32| !few.contains(at) && few.iter().any(|one| key(*one) == key(*at));
        let needed: Vec<u32> = first_reads.filter(is_needed).collect();
        let minimality = if minimality == WitnessMinimality::Minimal && !needed.is_empty() {
            WitnessMinimality::Sufficient
        } else {
            minimality
        };
        few.extend(needed);
        few.sort_unstable();
        let operations: Vec<usize> = few.into_iter().map(|at| at as usize).collect();
        let mut keys = operations.iter().map(|at| &self.history.operations[*at].key);
        let key = keys.next().filter(|key| keys.all(|other| other == *key)).cloned().flatten();
        ViolationWitness {
            key,
            operations,
            minimality,
            first_failure: Some(first_failure as usize),
            states: Vec::new(),
            is_verified: false,
        }
    }

    fn reason(&self, witness: &ViolationWitness) -> String {
        let all = &self.history.operations;
        if let [one] = witness.operations[..] {
            let written = |value| all.iter().any(|one| written_values(one).contains(value));
            let seen = observed_values(self.history.object, &all[one]);
            if let Some((_, value)) = seen.iter().find(|value| !written(value)) {
                let Operation { line, process, call, .. } = &all[one];
                return format!(
                    "line {line} (process {process}, {call}): no operation wrote {value}"
                );
            }
        }
        match self.consistency {
            OperationConsistency::Causal => {
                "no order of the writes that respects causality explains the reads of one process"
            }
            _ => "no total order that respects program order explains all results",
        }
        .into()
    }
}
