//! The saturated search, which proves monotone requirements on a network (decision 0055).
//!
//! A *fact* is a short history of one process, such as "decided 1". A requirement is *monotone* if
//! some facts show each violation of it, in whatever order they arose and whatever other facts
//! there are. The search *serves* the requirements that are monotone in the question at hand. A set
//! of requirements is a `u64`, in which bit k stands for requirement k.
//!
//! A message that was sent can be delivered any number of times, or never. So a state needs only
//! the set of sent messages and of facts (its *items*), the faults that are left, and a *set* of
//! local states for each process. It stands for every combination of those local states. There are
//! five rules:
//!
//! 1. A step is *silent* if it adds no item and no bound counts it. Each set of local states is
//!    closed under such steps (`closure.rs`).
//! 2. A *move* is all steps from a set that add the same items at the same cost (`closure.rs`).
//! 3. A free move that loses no local state is made at once (`moves.rs`).
//! 4. A move is dropped if another, perhaps with a second after it, does as much for no more
//!    (`moves.rs`).
//! 5. A state is dropped if another contains it (`antichain.rs`).
//!
//! A step reads only its process's state and the sent messages, and more of those disable nothing.
//! So a state simulates every state that it contains, and only such states are dropped.
//!
//! The search may have more runs than the model, for example if the real links keep the order of
//! messages. A *widened* search has yet more: a process may take back a step that has stored
//! nothing, while its messages stay. More runs cannot give a false proof, but they can give a false
//! violation. So a state whose facts violate a requirement is only an *alarm*, until it has been
//! turned into a run of the model (`counterexample.rs`).
//!
//! `bounded.rs` applies the rules to all runs within some bounds, and `layers` applies them to one
//! ballot after another.

mod antichain;
mod bounded;
mod closure;
mod counterexample;
mod items;
pub(crate) mod layers;
mod limits;
mod local_graph;
mod local_steps;
mod moves;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::monotone::Witnesses;

use self::antichain::Alarm;
use self::bounded::BoundedSearch;
use self::limits::{Cost, Work};
use self::local_graph::LocalGraph;
use super::global_state_encoding::members;
use super::model::step::PathFromInitialState;
use super::protocol::ProtocolInterner;
use super::protocol::final_report::complete_findings;
use super::question::findings::{SaturationStats, SearchFindings};
use super::question::scope::NetworkQuestion;
use crate::{SearchProgress, StopReason};

/// Runs the handlers, and gives an id to each local state and event.
type Interner<'q> = ProtocolInterner<'q, AnyProtocol>;
type Question<'q> = NetworkQuestion<'q, AnyProtocol>;
type Result<T> = std::result::Result<T, StopReason>;

/// The index of a requirement, whether its violation needs a finished run (never, in this search),
/// and a run that violates it.
type CounterexamplePath = (usize, bool, PathFromInitialState);

/// The largest group in which a monitor is asked about every set of crashed processes.
const CRASHED_GROUP_MAX: u16 = 12;

/// What a search has found so far. It stays valid if the search is stopped.
#[derive(Default)]
struct Violations {
    /// The requirements that have had an alarm.
    alarms: u64,
    /// A run for each alarm that has proved real.
    paths: Vec<CounterexamplePath>,
}

/// Searches for violations of the monotone requirements. Crashes must be steps in the scope.
pub(crate) fn saturate(question: &Question<'_>, progress: &SearchProgress) -> SearchFindings {
    let served = served_requirements(question);
    let graph = LocalGraph::new(question, served, Work::new(question, progress));
    let mut bounded = BoundedSearch::new(graph);
    let mut violations = Violations::default();

    let holding = match bounded.first_alarm(served) {
        Err(reason) => Err(reason),
        Ok(Some(alarm)) if question.scope.is_widened => {
            // The alarm may be due to widening. A real violation probably needs no other messages,
            // so an exact search of the runs with only these items is a cheap way to find it.
            bounded = bounded.restricted_to_items_of(alarm.state);
            let searched = bounded
                .first_alarm(served)
                .and_then(|first| collect_violations(&mut bounded, first, served, &mut violations));

            // That search has left out runs, so it proves nothing.
            violations.alarms = alarm.violated;
            searched.map(|_| 0)
        }
        Ok(first) => collect_violations(&mut bounded, first, served, &mut violations),
    };
    findings_of(bounded, served, holding, violations)
}

/// Records the `first` alarm and those that follow it, each with a counterexample if it is real.
/// Returns the requirements that hold, which are none unless the search has seen every state.
fn collect_violations(
    bounded: &mut BoundedSearch<'_>,
    first: Option<Alarm>,
    served: u64,
    violations: &mut Violations,
) -> Result<u64> {
    let no_panic = bounded.graph().interner.question.implicit_requirements();
    let mut undecided = served;
    let mut next_alarm = first;

    while let Some(Alarm { state, violated }) = next_alarm {
        undecided &= !violated;
        violations.alarms |= violated;

        let (root, steps) = bounded.steps_to(state)?;
        for requirement in members(violated) {
            let path = counterexample::shortened(bounded.graph(), &root, &steps, requirement)?;
            if let Some(path) = path {
                violations.paths.push((requirement, false, path));
            }
        }

        // No monitor sees beyond a panic, so after one nothing can be proved. If only the absence
        // of panics is undecided, nothing that the user has asked about is left.
        if undecided == no_panic || violated & no_panic != 0 {
            return Ok(0);
        }

        // The user is waiting for this violation, so the other requirements get little more work.
        bounded.graph().work.end_soon();
        next_alarm = bounded.next_alarm(undecided)?;
    }
    Ok(undecided)
}

/// Describes a search that has ended. `holding` has the requirements that it has proved, or the
/// reason for which it has stopped early.
fn findings_of(
    bounded: BoundedSearch<'_>,
    served: u64,
    holding: Result<u64>,
    violations: Violations,
) -> SearchFindings {
    let Violations { alarms, mut paths } = violations;
    let explored = bounded.search.explored;
    let exceeded = bounded.search.closures.exceeded;
    let mut graph = bounded.search.closures.graph;
    let question = graph.interner.question;

    let mut findings = SearchFindings { stopped: holding.err(), explored, ..Default::default() };
    findings.cut_off.timers = exceeded.contains(Cost::TIMEOUT);
    findings.cut_off.rounds = graph.exceeds_rounds;
    findings.saturation = Some(SaturationStats {
        holding: holding.unwrap_or(0) & provable_requirements(question, served),
        alarms,
        limits_retries: exceeded.contains(Cost::RETRY),
        trusts_declaration: trusts_declaration(question, served),
        work: graph.work.done,
    });
    findings.fired_rules = graph.record_coverage();

    let checked = graph.checked_histories();
    paths.sort_by_key(|(requirement, ..)| *requirement);
    complete_findings(&mut graph.interner, &mut findings, paths, &checked);

    // The served requirements are decided by their facts, and need no search for fair cycles.
    findings.liveness_requirements &= !served;

    // Lies about rounds beyond the bound are not even listed, so no step was seen to exceed it.
    let has_rounds = graph.interner.infos.iter().any(|info| info.round > 0);
    if findings.has_lies && question.scope.rounds.is_some() && has_rounds {
        findings.cut_off.rounds = true;
    }
    findings
}

/// Returns the requirements that are declared monotone, and that are so in this question.
fn served_requirements(question: &Question<'_>) -> u64 {
    let NetworkQuestion { scope, group, requirements, initial_configs, .. } = question;

    // After a restart a process may get an input again. That shifts the later ones of its queue
    // for a monitor that counts inputs, and the items of a state do not show how often it happened.
    let has_restarts = scope.restarts.min(scope.crashes) > 0;
    let mut queues = initial_configs.iter().flat_map(|config| &config.requests);
    let shifts_inputs = has_restarts && queues.any(|(_, requests)| requests.len() > 1);

    // A monitor that reads inputs is also run for each set of crashed processes.
    let has_many_crashed_sets = scope.crashes > 0 && group.n > CRASHED_GROUP_MAX;

    let mut served = 0;
    for (index, requirement) in requirements.iter().enumerate() {
        let Some(declaration) = requirement.declaration() else { continue };
        if declaration.witnesses == Witnesses::OneWithCountedInputs && shifts_inputs {
            continue;
        }
        if declaration.witnesses.has_inputs() && has_many_crashed_sets {
            continue;
        }
        served |= 1 << index;
    }
    served
}

/// Returns the `served` requirements that a complete search without an alarm proves.
///
/// The implicit requirement that nothing panics also covers the monitors. So it is proved only if
/// every monitor was run.
fn provable_requirements(question: &Question<'_>, served: u64) -> u64 {
    let serves_all = served.count_ones() as usize == question.requirements.len();
    if serves_all { served } else { served & !question.implicit_requirements() }
}

/// Returns true if a `served` requirement is monotone only by the word of the user who wrote it.
fn trusts_declaration(question: &Question<'_>, served: u64) -> bool {
    members(served).any(|index| !question.requirements[index].is_standard())
}
