//! Entry points of the network checker for a type-erased protocol instance. They build the initial
//! configurations, run the search, and turn counterexamples into simulator plans.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use quorate_kernel::any::{AnyData, AnyProtocol};
use quorate_kernel::{Faults, Group, Links, Process, ProcessSet, Protocol, Timing, Value};
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{ByzantineTwin, RunBounds, RunPlan, TypeErasedInstance};

use super::breadth_first_search::checkpoint::{Checkpoint, CheckpointFile};
use super::explore::search_breadth_first;
use super::liveness::bivalence::{BivalentRun, find_bivalent_run};
use super::model::search_cluster::DistributedSearchEndpoint;
use super::probabilities::decision_probability::{DecisionProbabilities, compute_probabilities};
use super::question::ballots::BallotCertificate;
use super::question::findings::SearchFindings;
use super::question::scope::{
    Durations, InitialConfig, NetworkQuestion, RequestQueue, SearchScope, TIMER_RATIO_GROUP_MAX,
    sets_up_to,
};
use super::question::termination::TerminationOptions;
use super::saturation::layers::verify::{Rejection, VerifiedBallots, verify};
use super::saturation::layers::{self, BallotOptions};
use super::saturation::saturate;
use crate::inputs_and_results::{SearchBudget, SearchProgress, StopReason};

/// The default bound on how often other processes' timers fire after GST while one timer is
/// pending.
const DEFAULT_TIMER_RATIO: u8 = 2;
/// The default bound on the number of timeouts in a run.
pub const DEFAULT_TIMEOUTS: u8 = 2;

/// The options for model-checking a message-passing protocol, independent of the protocol's type.
#[derive(Clone, Debug)]
pub struct NetworkSearchOptions {
    /// The fault model, bounds and reductions of the search.
    pub scope: SearchScope,
    /// The input vectors to search, each with one optional input per process.
    pub inputs: Vec<Vec<Option<Value>>>,
    /// The possible inputs of twins (copies of a process that model its Byzantine behaviour), if
    /// [`SearchScope::twin_copies`] enables them. Each assignment is a separate initial
    /// configuration.
    pub values: Vec<Value>,
    /// The fault assignments to search. Each pairs a set of traitors with a set of crash-stop
    /// processes, which may halt at any time without an explicit crash step.
    pub faulty: Vec<(ProcessSet, ProcessSet)>,
    /// The resource limits, such as time and memory, at which the search stops early.
    pub budget: SearchBudget,
    /// If true, states are identified by 128-bit fingerprints instead of 64-bit ones.
    pub wide_fingerprints: bool,
    /// The number of worker threads of the search.
    pub threads: usize,
    /// The file to which an interrupted search writes its checkpoint.
    pub checkpoint_file: Option<CheckpointFile>,
    /// The cluster, if the search is distributed over several hosts.
    pub hosts: Option<Arc<DistributedSearchEndpoint>>,
}

/// One subproblem of a check that is decomposed by sender: the input vector, and the sender whose
/// multicasts Byzantine processes may lie about. The sender is `None` if the check is not
/// decomposed or there are no such lies.
type SenderSubproblem = (Vec<Option<Value>>, Option<Process>);

impl NetworkSearchOptions {
    /// Returns the bounds within which a simulated run is among the runs that this search covers.
    pub fn bounds(&self) -> RunBounds {
        let scope = &self.scope;
        let crash_stop =
            self.faulty.iter().map(|(_, crash_stop)| crash_stop.len() as u32).max().unwrap_or(0);
        RunBounds {
            timeouts: scope.timeouts_max.map(u32::from),
            crashes: crash_stop + u32::from(scope.crashes),
            restarts: scope.restarts.into(),
            faulty: scope.faulty_max.into(),
            lies: scope.lies.map(u32::from),
            round: scope.rounds,
            losses: scope.losses.map(u64::from),
            duplicates: scope.duplicates,
        }
    }

    /// Returns these options with explicit crash steps in place of crash-stop sets, or `None` if
    /// there are no such sets.
    ///
    /// A crash-stop process completes every step that it takes, so no run has a step whose messages
    /// were sent but whose outputs were lost. The catalogue's requirements cannot observe the
    /// difference, but others can.
    fn with_crash_steps(&self) -> Option<Self> {
        let crash_stop = self.faulty.iter().map(|(_, crash_stop)| crash_stop.len() as u8).max();
        let crashes = self.scope.crashes + crash_stop.filter(|max| *max > 0)?;
        let faulty = vec![(ProcessSet::new(), ProcessSet::new())];
        Some(Self { scope: SearchScope { crashes, ..self.scope.clone() }, faulty, ..self.clone() })
    }

    /// Returns true if the model-checking problem is decomposed into one search per broadcast
    /// sender.
    pub fn is_split(&self) -> bool {
        let splits = |inputs: &Vec<Option<Value>>| {
            self.faulty.iter().any(|(traitors, _)| self.subproblems(inputs, traitors).len() > 1)
        };
        self.inputs.iter().any(splits)
    }

    /// Splits a model-checking problem into one subproblem per sender if senders are independent;
    /// otherwise returns it whole.
    ///
    /// Byzantine processes can also lie about a process without an input, so such a process gets a
    /// subproblem too.
    fn subproblems(
        &self,
        inputs: &[Option<Value>],
        traitors: &ProcessSet,
    ) -> Vec<SenderSubproblem> {
        let lies = !traitors.is_empty() && self.scope.twin_copies == 0;
        let has_part = |sender: &usize| lies || inputs[*sender].is_some();
        let senders: Vec<usize> = (0..inputs.len()).filter(has_part).collect();
        if !(self.scope.per_sender && self.scope.reduce_order) || senders.is_empty() {
            return vec![(inputs.to_vec(), None)];
        }
        let part = |sender: usize| {
            let mut own = vec![None; inputs.len()];
            own[sender] = inputs[sender];
            (own, lies.then_some(Process(sender as u16)))
        };
        senders.into_iter().map(part).collect()
    }
}

/// The findings of model-checking a message-passing protocol, with a plan that replays each
/// counterexample in the simulator.
#[derive(Clone, Debug)]
pub struct NetworkSearchResult {
    /// The search statistics and counterexamples.
    pub findings: SearchFindings,
    /// The plan (inputs, schedule and faults) that replays each counterexample of
    /// [`SearchFindings::counterexamples`] in the simulator, in the same order.
    pub plans: Vec<RunPlan>,
}

/// A run that stays bivalent, with the plan that replays it in the simulator.
#[derive(Clone, Debug)]
pub struct ReplayableBivalentRun {
    /// The bivalent run, with continuations that show two different decisions to be reachable.
    pub bivalent: BivalentRun,
    /// The plan (inputs and schedule) that replays the bivalent run in the simulator.
    pub plan: RunPlan,
}

impl SearchScope {
    /// Returns the default bounds for a system model: as many crashes as processes may fail
    /// permanently, plus one crash and restart if restarts are allowed.
    ///
    /// `has_liveness` is true if a liveness property is checked. Under partial synchrony it must
    /// hold after GST.
    pub fn for_model(model: &SystemModel, has_liveness: bool) -> Self {
        let SystemModel {
            timing,
            links,
            fifo,
            duplicates,
            queues_self_messages: _,
            faults,
            faulty_max,
            restarts,
            lossy_disks,
            flips_max,
            protection,
            delay_ticks,
            // A model with clocks has a search of its own.
            clocks: _,
            ref roles,
        } = *model;
        let crashes = match faults {
            Faults::None | Faults::Byzantine => 0,
            _ => faulty_max,
        };
        // The exhaustive search has no crashes beside traitors.
        let restarts = u8::from(restarts && faults != Faults::Byzantine);
        // Bit flips that the code corrects need not be searched.
        let corrected = u32::from(flips_max) <= protection.corrects();
        let flips = if corrected { 0 } else { flips_max.min(200) as u8 };
        Self {
            fifo,
            duplicates: duplicates && links == Links::Lossy,
            own_messages_max: model.own_messages_max(),
            has_gst: has_liveness && timing != Timing::Asynchronous,
            timeouts_max: Some(DEFAULT_TIMEOUTS),
            timer_ratio: Some(DEFAULT_TIMER_RATIO),
            crashes: (crashes.min(200) as u8) + restarts,
            faulty_max,
            restarts,
            lossy_disks,
            flips,
            protection,
            delay_ticks,
            roles: roles.clone(),
            ..Self::of(links)
        }
    }

    /// Returns all fault assignments for [`NetworkSearchOptions::faulty`]: sets of traitors, or
    /// sets of crash-stop processes.
    ///
    /// A permanently crashed process simply takes no more steps. If that is indistinguishable from
    /// a crash, and no requirement observes crashes, explicit crash steps are unnecessary and this
    /// scope's crash bound is set to 0.
    pub fn faulty_sets(
        &mut self,
        group: Group,
        model: &SystemModel,
        observes_crashes: bool,
    ) -> Vec<(ProcessSet, ProcessSet)> {
        let (none, group) =
            (ProcessSet::new, Group { n: group.n - self.roles.nonmembers(), ..group });
        if model.faults == Faults::Byzantine {
            let sets = sets_up_to(group, model.faulty_max).into_iter();
            return sets.map(|set| (set, none())).collect();
        }
        if !self.crash_is_silence() || observes_crashes || self.roles.have_faults() {
            return vec![(none(), none())];
        }
        let max = u16::from(std::mem::take(&mut self.crashes));
        sets_up_to(group, max).into_iter().map(|set| (none(), set)).collect()
    }
}

/// Returns every input vector that assigns one of `values` to each proposing process.
pub fn all_inputs(
    group: Group,
    values: &[Value],
    proposes: &dyn Fn(Process) -> bool,
) -> Vec<Vec<Option<Value>>> {
    let mut all = vec![Vec::new()];
    for p in group.processes() {
        let options: Vec<Option<Value>> = match proposes(p) {
            true => values.iter().copied().map(Some).collect(),
            false => vec![None],
        };
        let longer = |inputs: Vec<Option<Value>>| {
            options
                .iter()
                .map(move |value| {
                    let mut inputs = inputs.clone();
                    inputs.push(*value);
                    inputs
                })
                .collect::<Vec<_>>()
        };
        all = all.into_iter().flat_map(longer).collect();
    }
    all
}

/// Model checks a protocol instance breadth first, resuming from `checkpoint` if one is given.
pub fn search_instance(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    checkpoint: Option<Checkpoint>,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    let is_standard = instance.requirements.iter().all(|one| one.is_standard());
    let exact = if is_standard { None } else { options.with_crash_steps() };
    let (hosts, file) = (options.hosts.as_deref(), options.checkpoint_file.as_ref());
    search_with(instance, exact.as_ref().unwrap_or(options), |question| {
        search_breadth_first(question, (hosts, options.threads), progress, file, checkpoint)
    })
}

/// Decides the monotone requirements of a protocol instance by the saturated search, on one thread.
///
/// # Panics
/// If the scope has GST, exact durations or flipped bits.
pub fn saturate_instance(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    let SearchScope { has_gst, durations, flips, .. } = options.scope;
    assert!(!has_gst && durations != Durations::Exact && flips == 0, "it is not monotone");
    search_with(instance, options.with_crash_steps().as_ref().unwrap_or(options), |question| {
        saturate(question, progress)
    })
}

/// Decides the monotone requirements of a protocol instance for any number of ballots and timeouts,
/// on one thread. The bounds of the scope apply only to a counterexample.
///
/// # Panics
/// If the scope has GST, durations, flipped bits, disks that lose records, or traitors.
pub fn saturate_ballots(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    ballots: BallotOptions,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    assert_has_plain_faults(options);
    search_with(instance, options.with_crash_steps().as_ref().unwrap_or(options), |question| {
        layers::prove(question, ballots, progress)
    })
}

/// Proves that each correct process of a protocol for consensus decides once it gets a turn of its
/// own, for any number of ballots.
///
/// # Panics
/// As [`saturate_ballots`] does.
pub fn prove_termination(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    termination: TerminationOptions,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    assert_has_plain_faults(options);
    search_with(instance, options, |question| {
        layers::termination::prove(question, termination, progress)
    })
}

/// Proves that consensus with a rotating leader terminates, if some correct leader is in the end
/// not suspected, and messages wait for their round.
///
/// # Panics
/// As [`saturate_ballots`] does.
pub fn prove_rotation(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    termination: TerminationOptions,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    assert_has_plain_faults(options);
    search_with(instance, options, |question| {
        layers::termination::prove_by_rotation(question, termination, progress)
    })
}

/// Looks for runs in which a correct process never decides, although it has turns of its own. They
/// ignore the durations of timers, and the bound on timeouts.
///
/// # Panics
/// As [`saturate_ballots`] does.
pub fn find_stalls(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    termination: TerminationOptions,
    progress: &SearchProgress,
) -> NetworkSearchResult {
    assert_has_plain_faults(options);
    search_with(instance, options, |question| {
        layers::termination::find_stalls(question, termination, progress)
    })
}

fn assert_has_plain_faults(options: &NetworkSearchOptions) {
    let SearchScope { has_gst, durations, flips, lossy_disks, .. } = options.scope;
    let has_traitors = options.faulty.iter().any(|(traitors, _)| !traitors.is_empty());
    let is_plain = !has_gst && durations == Durations::Ignored && flips == 0;
    assert!(is_plain && !lossy_disks && !has_traitors, "no proof for all ballots has this scope");
}

/// Checks that a certificate of [`saturate_ballots`] proves its requirements for an instance.
///
/// # Errors
/// If it does not, or if the budget is spent first.
pub fn verify_ballots(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    certificate: &BallotCertificate,
    progress: &SearchProgress,
) -> Result<VerifiedBallots, Rejection> {
    let options = options.with_crash_steps().unwrap_or_else(|| options.clone());
    let assignments = initial_choices(instance.group, &options);
    if assignments.len() > usize::from(u16::MAX) {
        return Err(Rejection::Stopped(StopReason::TooManyInitialConfigs));
    }
    verify(&build_question(instance, &options, &assignments), certificate, progress)
}

fn search_with(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    search: impl FnOnce(&NetworkQuestion<'_, AnyProtocol>) -> SearchFindings,
) -> NetworkSearchResult {
    let assignments = initial_choices(instance.group, options);
    if assignments.len() > usize::from(u16::MAX) {
        let findings = SearchFindings {
            stopped: Some(StopReason::TooManyInitialConfigs),
            ..SearchFindings::default()
        };
        return NetworkSearchResult { findings, plans: Vec::new() };
    }
    let question = build_question(instance, options, &assignments);
    let findings = search(&question);
    let plan = |violated: &super::Counterexample| {
        let initial_config = &question.initial_configs[violated.run.initial_config];
        let choice = &assignments[violated.run.initial_config];
        let mut plan = instance.fault_free_plan(&choice.inputs);
        let list = |set: &ProcessSet| set.iter().collect::<Vec<Process>>();
        let (traitors, crash_stop) =
            (list(&initial_config.traitors), list(&initial_config.crash_stop));
        let twins = (options.scope.twin_copies > 0).then_some(&choice.twins[..]);
        violated.run.write_plan(
            (&traitors, twins, &crash_stop),
            (violated.complete, AnyProtocol::is_signed(&instance.config)),
            &mut plan,
        );
        plan
    };
    let plans = findings.counterexamples.iter().map(plan).collect();
    NetworkSearchResult { findings, plans }
}

/// Tries to find a run that starts in a bivalent configuration and stays bivalent for `steps`
/// steps.
pub fn find_bivalent_plan(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    steps: usize,
) -> Option<ReplayableBivalentRun> {
    let assignments = initial_choices(instance.group, options);
    let question = build_question(instance, options, &assignments);
    let bivalent = find_bivalent_run(&question, steps)?;
    let mut plan = instance.fault_free_plan(&assignments[bivalent.run.initial_config].inputs);
    bivalent.run.write_plan((&[], None, &[]), (false, false), &mut plan);
    Some(ReplayableBivalentRun { bivalent, plan })
}

/// The inputs and faulty processes of a run, before they are translated into protocol requests.
struct InitialAssignment<'o> {
    inputs: Vec<Option<Value>>,
    faulty: &'o (ProcessSet, ProcessSet),
    /// The sender whose multicasts Byzantine processes may lie about, if the check is decomposed by
    /// sender; see [`InitialConfig::origin`].
    origin: Option<Process>,
    /// The additional copies (twins) of Byzantine processes with their inputs, in the order of
    /// their indices in the global state.
    twins: Vec<ByzantineTwin>,
}

/// Returns every distinct combination of inputs, fault assignment and twin inputs.
fn initial_choices(group: Group, options: &NetworkSearchOptions) -> Vec<InitialAssignment<'_>> {
    let further = usize::from(options.scope.twin_copies.saturating_sub(1));
    let mut all = Vec::new();
    let mut known = BTreeSet::new();
    let pairs = options
        .inputs
        .iter()
        .flat_map(|inputs| (0..options.faulty.len()).map(move |at| (inputs, at)));
    for (inputs, at) in pairs {
        let faulty = &options.faulty[at];
        for (inputs, origin) in options.subproblems(inputs, &faulty.0) {
            if !known.insert((inputs.clone(), origin, at)) {
                continue;
            }
            let copies = faulty.0.iter().filter(|who| who.index() < group.size());
            let names: Vec<Process> =
                copies.flat_map(|who| std::iter::repeat_n(who, further)).collect();
            let choices =
                names.iter().fold(vec![Vec::new()], |choices: Vec<Vec<ByzantineTwin>>, who| {
                    let given = inputs.get(who.index()).copied().flatten();
                    let candidates: Vec<Option<Value>> = match given {
                        Some(_) => options.values.iter().copied().map(Some).collect(),
                        None => vec![None],
                    };
                    let with = |twins: Vec<ByzantineTwin>| {
                        let twin =
                            |input: &Option<Value>| ByzantineTwin { of: *who, input: *input };
                        let longer = |one| {
                            twins.iter().copied().chain([one]).collect::<Vec<ByzantineTwin>>()
                        };
                        candidates.iter().map(twin).map(longer).collect::<Vec<_>>()
                    };
                    choices.into_iter().flat_map(with).collect()
                });
            let choice =
                |twins| InitialAssignment { inputs: inputs.clone(), faulty, origin, twins };
            all.extend(choices.into_iter().map(choice));
        }
    }
    all
}

/// Computes the minimum and maximum probability that all correct processes have decided by each
/// round up to `last`. Returns an explanation if the model does not permit that.
pub fn decision_probabilities(
    instance: &TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    last: u32,
    progress: &SearchProgress,
) -> Result<DecisionProbabilities, &'static str> {
    // An undecided process is not followed beyond the last round.
    let scope = SearchScope { rounds: Some(last + 1), ..options.scope.clone() };
    let options = NetworkSearchOptions { scope, ..options.clone() };
    let assignments = initial_choices(instance.group, &options);
    let question = build_question(instance, &options, &assignments);
    compute_probabilities(&question, last, progress)
}

fn build_question<'t>(
    instance: &'t TypeErasedInstance<'_>,
    options: &NetworkSearchOptions,
    assignments: &[InitialAssignment<'_>],
) -> NetworkQuestion<'t, AnyProtocol> {
    let begin = |choice: &InitialAssignment<'_>| InitialConfig {
        traitors: choice.faulty.0.clone(),
        crash_stop: choice.faulty.1.clone(),
        origin: choice.origin,
        requests: requests(instance, choice),
    };
    let initial_configs = assignments.iter().map(begin).collect();
    let slots =
        instance.group.size() + assignments.iter().map(|one| one.twins.len()).max().unwrap_or(0);
    NetworkQuestion {
        group: instance.group,
        config: &instance.config,
        scope: SearchScope {
            mutation: instance.mutation,
            timer_ratio: options
                .scope
                .timer_ratio
                .filter(|_| slots <= usize::from(TIMER_RATIO_GROUP_MAX)),
            ..options.scope.clone()
        },
        initial_configs,
        requirements: instance.requirements.clone(),
        budget: options.budget,
        wide_fingerprints: options.wide_fingerprints,
    }
}

/// Returns the request queue of each process, followed by those of the traitors' twins.
fn requests(
    instance: &TypeErasedInstance<'_>,
    choice: &InitialAssignment<'_>,
) -> Vec<RequestQueue<AnyData>> {
    let made = instance.request_inputs(&choice.inputs, &choice.twins);
    let mut by_process: BTreeMap<Process, Vec<(u64, u32, AnyData)>> = BTreeMap::new();
    for ((at, process, input), number) in made.into_iter().zip(0..) {
        by_process.entry(process).or_default().push((at, number, input));
    }
    let of = |p: Process| {
        let mut own_requests = by_process.get(&p).cloned().unwrap_or_default();
        own_requests.sort_by_key(|(at, number, _)| (*at, *number));
        let is_first = |at: u64| at == 0 && !instance.plan_generator.late_requests;
        let first = own_requests.iter().filter(|(at, ..)| is_first(*at)).count() as u16;
        (first, own_requests.into_iter().map(|(_, number, input)| (number, input)).collect())
    };
    let slots = instance.group.size() + choice.twins.len();
    (0..slots as u16).map(Process).map(of).collect()
}
