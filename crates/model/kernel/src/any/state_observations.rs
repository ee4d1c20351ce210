//! The global state that properties see.
//!
//! Engines check requirements on observations. For a property of global states, these also hold
//! what it reads. A step that changes that is visible to the reductions (decision 0045).

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::Debug;
use core::marker::PhantomData;
use core::sync::atomic::AtomicBool;
use core::sync::atomic::Ordering::Relaxed;

use super::call::Call;
use super::citing::Citing;
use super::config::AnyConfig;
use super::data::Erased;
use super::instrumentation::{Instrumentation, PanicCatcher, run_guarded, run_unwinding};
use super::messages_and_storage::{AnyMessage, AnyStable};
use super::problem::{AnyObservations, AnyOutput, AnyProblem, DynObservations};
use super::process_state::AnyProtocol;
use super::rounds::AnyRounds;
use crate::engine::{Step, ballots_in};
use crate::monotone::{History, LocalEvent, Monotone};
use crate::state_properties::{Modality, Predicate, Reads, StateProperty, Truth, project};
use crate::{
    Coverage, CoveragePoint, Fields, Group, Monitor, Observation, Observations, ObservationsOf,
    Problem, Process, Protocol, Renamed, Renaming, Requirement, RequirementClass, RunEnd, Style,
    Term, Value, Violation, marked_text,
};

/// The maximum length in characters of one local state, and of the list of messages in flight, in a
/// violation report. A longer text is left out.
const STATE_CHARS_MAX: usize = 120;

/// A global state of a protocol `P`, as an invariant sees it: between two steps, or two rounds.
#[derive(Debug)]
pub struct State<'a, P> {
    observed: &'a StateObservations,
    protocol: PhantomData<P>,
}

/// A message in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Envelope<'a, M> {
    /// The process that sent the message.
    pub from: Process,
    /// The process to which the message is addressed.
    pub to: Process,
    /// The content of the message in flight.
    pub message: &'a M,
}

impl<'a, P: 'static> State<'a, P> {
    fn of(observed: &'a dyn Any) -> Self {
        let observed = observed.downcast_ref().expect("the observations have the global state");
        Self { observed, protocol: PhantomData }
    }

    /// Returns the outputs so far in their order, if the property says that it reads them. `Q` is
    /// the protocol's problem.
    #[doc(hidden)]
    pub fn outputs<Q: Problem>(&self) -> impl Iterator<Item = (Process, &'a Q::Output)> {
        self.observed.outputs.iter().map(|(who, output)| (*who, output.get()))
    }

    /// Records points of a predicate's code, as [`Context::cover`](crate::Context::cover) does.
    #[doc(hidden)]
    pub fn cover(&self, points: &[u64]) {
        self.observed.record(CoveragePoint::Code(points));
    }

    /// Returns n and f as handlers see them in [`Context::group`](crate::Context::group). Processes
    /// in roles do not count.
    pub fn group(&self) -> Group {
        let all = self.observed.group;
        Group { n: all.n - self.observed.shared.nonmembers, ..all }
    }

    /// Returns the members of the group, and then the processes in roles.
    pub fn everybody(&self) -> impl Iterator<Item = Process> + use<P> {
        self.observed.group.processes()
    }

    /// Returns the parameters that the question sets, as pairs of key and value.
    pub fn settings(&self) -> &'a [(String, String)] {
        &self.observed.shared.settings
    }

    /// The state of one process; `None` if it is down, Byzantine, or not in the group.
    pub fn process(&self, who: Process) -> Option<&'a P> {
        match self.observed.locals.get(who.index())? {
            LocalState::Network(state, _) => state.as_ref()?.0.as_any().downcast_ref(),
            LocalState::Rounds(state) => state.as_ref()?.0.as_any().downcast_ref(),
            LocalState::Unbooted => None,
        }
    }

    /// The states of the processes that are up and not Byzantine, in order, with those in roles.
    pub fn processes(&self) -> impl Iterator<Item = &'a P> {
        self.everybody().filter_map(|who| self.process(who))
    }
}

impl<'a, P: Protocol> State<'a, P> {
    /// Returns the stable storage of a process, even while it is down; `None` if it is Byzantine or
    /// not in the group.
    pub fn stable(&self, who: Process) -> Option<&'a P::Stable> {
        let LocalState::Network(_, stable) = self.observed.locals.get(who.index())? else {
            return None;
        };
        stable.as_ref().map(Erased::get)
    }

    /// Returns the messages that honest processes have sent and that have not been received.
    ///
    /// A lost message stays in flight, since it is indistinguishable from a slow one. So does a
    /// message to a Byzantine process. On links that can duplicate, this is the set of all messages
    /// ever sent, like `msgs` in most TLA+ specifications. Lossy links can duplicate, unless the
    /// protocol or the question rules that out. Only FIFO links without duplicates list their
    /// messages in the order of sending.
    pub fn in_flight(&self) -> impl Iterator<Item = Envelope<'a, P::Message>> + use<'a, P> {
        self.observed.note_use_of_history();
        crate::instant::note_use_of_messages();
        let all = self.observed.in_flight.iter();
        all.map(|(from, to, message)| Envelope { from: *from, to: *to, message: message.get() })
    }

    /// Returns the problem's observations of the inputs and outputs so far.
    pub fn observations(&self) -> &'a ObservationsOf<P> {
        self.observed.note_use_of_history();
        self.observed.observations.get()
    }
}

impl StateProperty {
    /// Creates a property of the states of protocol `P`.
    pub fn new<P: 'static>(
        name: &'static str,
        modality: Modality,
        reads: Reads,
        truth: impl Fn(&State<'_, P>, Option<Process>) -> Truth + Send + Sync + 'static,
    ) -> Self {
        let truth = move |observed: &dyn Any, who| truth(&State::of(observed), who);
        Self::of(name, modality, Predicate::OfState(reads, Arc::new(truth)))
    }

    /// Returns the requirement that checks this property. The configuration must list the property
    /// in [`Instrumentation::properties`](super::Instrumentation::properties).
    pub fn requirement(&self) -> Requirement<AnyProblem> {
        let Self { name, text, .. } = *self;
        let monitor = Monitor::shared(move |observations: &AnyObservations, end: &RunEnd| {
            // After a panic there is no state to check, and `no-panic` reports the violation.
            let observed = observations.0.as_any().downcast_ref::<StateObservations>();
            observed.and_then(|observed| observed.violation(name, end)).map_or(Ok(()), Err)
        });
        let class = match self.modality {
            Modality::Always | Modality::Never => RequirementClass::Safety,
            Modality::LeadsTo => RequirementClass::Response,
            Modality::EventuallyAlways => RequirementClass::Persistence,
            Modality::Final => RequirementClass::Deadlock,
        };
        Requirement { name, aliases: &[], text, source: "", class, monitor }
    }

    /// Returns the requirement of an invariant over outputs in the form that the saturated search
    /// can prove, or `None` if its [witnesses](StateProperty::witnesses) are not known.
    ///
    /// Its monitor evaluates the predicate on the outputs that it is shown, whatever the states
    /// are. `config` must list this property.
    pub fn monotone_requirement(
        &self,
        config: &AnyConfig,
        group: Group,
    ) -> Option<Requirement<AnyProblem>> {
        let witnesses = self.witnesses.ok()?;
        let name = self.name;
        let monitor = Monitor::shared(move |observations: &AnyObservations, _: &RunEnd| {
            match observations.0.as_any().downcast_ref::<StateObservations>() {
                Some(observed) if !observed.holds_now(name) => {
                    Err(Violation { witnesses: Vec::new(), text: "it is false".into() })
                }
                _ => Ok(()),
            }
        });

        // A set of facts does not show how often each has happened. So if an output would violate
        // the invariant by coming twice, its process remembers it, and reports the repetition.
        let blank = StateObservations::blank(config, group);
        let must_not_repeat = move |output: &AnyOutput| {
            group.processes().any(|who| {
                let mut observed = blank.clone();
                observed.outputs = vec![(who, output.clone()); 2];
                !observed.holds_now(name)
            })
        };
        let facts_of = move |remembered: &mut History<AnyProblem>, step: &[_]| {
            facts_of_outputs(remembered, step, &must_not_repeat)
        };

        let requirement = Requirement { monitor, ..self.requirement() };
        Some(requirement.declared(Monotone { witnesses, facts_of: Arc::new(facts_of) }))
    }

    /// Evaluates an invariant on the state and the stable storage of each process. The state of a
    /// process that is down is `None`. `config` must list this property.
    ///
    /// Returns `None` if the predicate has asked for the messages or the observations.
    pub fn holds_for(
        &self,
        config: &AnyConfig,
        group: Group,
        processes: &[(Option<AnyProtocol>, AnyStable)],
    ) -> Option<bool> {
        let mut observed = StateObservations::blank(config, group);
        for (local, (state, stable)) in observed.locals.iter_mut().zip(processes) {
            *local = LocalState::Network(state.clone(), Some(stable.clone()));
        }
        let uses_history = Arc::new(AtomicBool::new(false));
        observed.shared.uses_history = Some(Arc::clone(&uses_history));

        let holds = observed.holds_now(self.name);
        if uses_history.load(Relaxed) { None } else { Some(holds) }
    }
}

/// Returns a fact for each output of a step, and one more for each that repeats an output which
/// `must_not_repeat`. Those outputs are `remembered`.
///
/// Of those with a ballot, only the outputs of the latest ballot are remembered. That loses no
/// repetition in a proof for all ballots, which refuses an output of an earlier ballot.
fn facts_of_outputs(
    remembered: &mut History<AnyProblem>,
    step: &[LocalEvent<AnyProblem>],
    must_not_repeat: &dyn Fn(&AnyOutput) -> bool,
) -> Vec<History<AnyProblem>> {
    let ballot_of = |event: &LocalEvent<AnyProblem>| {
        let mut output = event.output().cloned();
        ballots_in(|recorder| output.rename(recorder)).last().copied().unwrap_or(0)
    };

    let mut facts = Vec::new();
    for event in step {
        // A panic is reported by a requirement of its own, and is no output that a predicate knows.
        let Some(output) = event.output().filter(|output| !AnyProblem::is_panic(output)) else {
            continue;
        };
        facts.push(vec![event.clone()]);

        if remembered.contains(event) {
            facts.push(vec![event.clone(); 2]);
        } else if must_not_repeat(output) {
            let ballot = ballot_of(event);
            remembered.retain(|earlier| ballot_of(earlier) == 0 || ballot_of(earlier) >= ballot);
            remembered.push(event.clone());
            remembered.sort_by(|left, right| left.output().cmp(&right.output()));
        }
    }
    facts
}

/// The volatile and stable state of one process, as visible to state properties.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum LocalState {
    Unbooted,
    Network(Option<AnyProtocol>, Option<AnyStable>),
    Rounds(Option<AnyRounds>),
}

impl Renamed for LocalState {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Unbooted => {}
            Self::Network(state, stable) => {
                state.rename(by);
                stable.rename(by);
            }
            Self::Rounds(state) => state.rename(by),
        }
    }
}

/// The state properties to check, and whether received messages stay in flight. These settings are
/// the same in every state of a search, and so are excluded from equality and hashing.
#[derive(Clone, Debug)]
struct PropertyCheckSettings {
    properties: Arc<[StateProperty]>,
    keeps_messages: bool,
    keeps_order: bool,
    restarts: bool,
    /// The number of processes in roles.
    nonmembers: u16,
    coverage: Option<Arc<dyn Coverage>>,
    settings: Arc<[(String, String)]>,
    /// Whether something was observed since the properties were evaluated: only within a step.
    is_stale: bool,
    /// If the state has no messages and no observations, this notes that a predicate asks for them.
    uses_history: Option<Arc<AtomicBool>>,
}

impl PartialEq for PropertyCheckSettings {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for PropertyCheckSettings {}

impl core::hash::Hash for PropertyCheckSettings {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}

/// A property by its index, and the process of which it is required, or `None` for all together.
type Obligation = (u8, Option<Process>);

/// A problem's observations, extended with the global state for checking invariants and leads-to
/// properties.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct StateObservations {
    observations: AnyObservations,
    group: Group,
    locals: Vec<LocalState>,
    /// The messages in flight as (sender, receiver, message), sorted. A FIFO link keeps its order.
    in_flight: Vec<(Process, Process, AnyMessage)>,
    outputs: Vec<(Process, AnyOutput)>,
    /// For each process and each property, its memory of facts.
    memories: Vec<Vec<u64>>,
    /// The properties that are false or wait for their response, by index and process.
    unmet: BTreeSet<Obligation>,
    /// The leads-to properties whose response has become true only because a process has crashed,
    /// each with that process. They wait again when it restarts.
    suspended: BTreeSet<(Obligation, Process)>,

    shared: PropertyCheckSettings,
}

impl StateObservations {
    /// Wraps the observations so that they track the global state, if there are state properties to
    /// check.
    pub(super) fn wrap(
        observations: AnyObservations,
        group: Group,
        instrumentation: &Instrumentation,
    ) -> AnyObservations {
        if instrumentation.properties.is_empty() {
            return observations;
        }
        Erased(Arc::new(Self::new(observations, group, instrumentation)))
    }

    /// Returns the state in which no process has booted, and nothing has been observed.
    fn blank(config: &AnyConfig, group: Group) -> Self {
        let observations = config.0.observations(group).0.with_catch(config.additions().catch);
        Self::new(observations, group, config.additions())
    }

    fn new(observations: AnyObservations, group: Group, instrumentation: &Instrumentation) -> Self {
        let properties = instrumentation.properties.as_slice().into();
        let shared = PropertyCheckSettings {
            properties,
            keeps_messages: instrumentation.keeps_messages,
            settings: instrumentation.settings.as_slice().into(),
            keeps_order: instrumentation.fifo && !instrumentation.keeps_messages,
            restarts: instrumentation.restarts,
            nonmembers: instrumentation.nonmembers,
            coverage: instrumentation.coverage.clone(),
            is_stale: false,
            uses_history: None,
        };
        let locals = vec![LocalState::Unbooted; group.size()];
        let memories = vec![Vec::new(); group.size()];
        let (in_flight, outputs, unmet, suspended) = Default::default();
        Self { observations, group, locals, in_flight, outputs, memories, unmet, suspended, shared }
    }

    fn note_use_of_history(&self) {
        if let Some(uses_history) = &self.shared.uses_history {
            uses_history.store(true, Relaxed);
        }
    }

    /// Returns true if the predicate of the property with this name is not false in this state,
    /// for any process of which it is required. A predicate that panics does not hold.
    fn holds_now(&self, name: &'static str) -> bool {
        let properties = &self.shared.properties;
        let index = properties.iter().position(|property| property.name == name);
        let index = index.expect("the configuration lists the property");

        self.subjects(&properties[index]).into_iter().all(|who| {
            let call = || Call::Monitor(name);
            let truth = run_guarded(self.catch(), call, || self.truth(index, who));
            truth.is_ok_and(|truth| !matches!(truth, Truth::False(_)))
        })
    }

    fn update(&mut self, who: Process, local: LocalState, facts: &[u64]) {
        let has_changed = || crate::instant::as_data(|| local != self.locals[who.index()]);
        self.shared.is_stale |= !facts.is_empty() || has_changed();
        self.locals[who.index()] = local;
        let memories = &mut self.memories[who.index()];
        memories.resize(facts.len(), 0);
        for ((memory, now), property) in
            memories.iter_mut().zip(facts).zip(&*self.shared.properties)
        {
            *memory = property.facts().map_or(0, |facts| facts.remember(*memory, *now));
        }
    }

    /// Returns the processes of which a property is required, or `None` for all together.
    fn subjects(&self, property: &StateProperty) -> Vec<Option<Process>> {
        if property.is_of_each { self.group.processes().map(Some).collect() } else { vec![None] }
    }

    fn truth(&self, index: usize, who: Option<Process>) -> Truth {
        let memories = self.memories.iter().map(|own| own.get(index).copied().unwrap_or(0));
        let truth = self.shared.properties[index].truth(self, who, memories);
        if matches!(truth, Truth::True | Truth::False(_)) {
            self.record(CoveragePoint::Property(index));
        }
        truth
    }

    fn record(&self, point: CoveragePoint<'_>) {
        self.shared.coverage.iter().for_each(|coverage| coverage.record(point));
    }

    fn is_down(&self, who: Process) -> bool {
        matches!(self.locals[who.index()], LocalState::Network(None, Some(_)))
    }

    /// Evaluates the properties after a step, which may have ended in a crash of a process.
    fn evaluate(&mut self, crashed: Option<Process>) {
        let properties = Arc::clone(&self.shared.properties);
        let all = properties
            .iter()
            .enumerate()
            .filter(|(_, property)| property.modality != Modality::Final);
        for (index, property) in all {
            let is_lasting = matches!(property.modality, Modality::Always | Modality::Never);
            for who in self.subjects(property) {
                let (key, call) = ((index as u8, who), || Call::Property(property.name));
                let truth = run_unwinding(self.catch(), call, || self.truth(index, who));
                let holds = matches!(truth, Truth::True | Truth::Vacuous);
                if let Truth::False(_) = truth {
                    self.unmet.insert(key);
                } else if holds && !is_lasting && self.unmet.remove(&key) {
                    let suspends = self.shared.restarts && property.modality == Modality::LeadsTo;
                    self.suspended.extend(crashed.filter(|_| suspends).map(|down| (key, down)));
                }
                // A response that ends while the process is still down was not due to its absence.
                self.suspended.retain(|(other, _)| holds || *other != key);
            }
        }
    }

    /// Returns how the run so far violates the property with this name, if it does.
    fn violation(&self, name: &'static str, end: &RunEnd) -> Option<Violation> {
        let (index, property) = self
            .shared
            .properties
            .iter()
            .enumerate()
            .find(|(_, property)| property.name == name)?;
        let is_due = match property.modality {
            Modality::Always | Modality::Never => !self.unmet.is_empty(),
            Modality::LeadsTo | Modality::EventuallyAlways => end.complete,
            Modality::Final => end.terminal,
        };
        let why = |who| match run_guarded(
            self.catch(),
            || Call::Monitor(name),
            || self.truth(index, who),
        ) {
            Ok(Truth::False(why)) => Some(String::from(&*why)),
            Ok(_) => None,
            Err(panic) => Some(format!("the predicate {}", panic.0)),
        };
        let mut subjects = is_due.then(|| self.subjects(property))?;
        subjects.retain(|who| match property.modality {
            Modality::Final => why(*who).is_some(),
            _ => self.unmet.contains(&(index as u8, *who)),
        });
        let first = *subjects.first()?;
        let witnesses: Vec<Process> = subjects.into_iter().flatten().collect();
        let named = Vec::from_iter(witnesses.iter().map(|who| format!("{who}"))).join(" and ");
        let at = if named.is_empty() { named } else { format!(" at {named}") };
        let text = match property.modality {
            Modality::LeadsTo => {
                format!("the first condition comes{at}, and the second never follows")
            }
            Modality::EventuallyAlways => format!("it never becomes true for good{at}"),
            _ => match why(first) {
                None => format!("it was false at an earlier step{at}"),
                Some(why) if property.facts().is_some() => why,
                Some(why) => format!("{why}{at}{}", self.describe_state()),
            },
        };
        Some(Violation { witnesses, text })
    }

    fn step(&mut self, who: Process, step: &Step<AnyProtocol>) {
        self.update(who, LocalState::Network(step.state.clone(), step.stable.clone()), &step.facts);
        self.shared.is_stale |= step.received.is_some() || !step.sent.is_empty();
        if let Some((from, message)) =
            step.received.as_ref().filter(|_| !self.shared.keeps_messages)
            && let Some(at) = self
                .in_flight
                .iter()
                .position(|sent| (sent.0, sent.1, &sent.2) == (*from, who, message))
        {
            self.in_flight.remove(at);
        }
        for (to, message) in &step.sent {
            let envelope = (who, *to, message.clone());
            let place = match self.shared.keeps_order {
                true => Err(self.in_flight.partition_point(|sent| (sent.0, sent.1) <= (who, *to))),
                false => self.in_flight.binary_search(&envelope),
            };
            match place {
                Ok(_) if self.shared.keeps_messages => {}
                Ok(at) | Err(at) => self.in_flight.insert(at, envelope),
            }
        }
    }

    /// Formats the local states and the messages in flight for a violation report.
    fn describe_state(&self) -> String {
        let one = |(who, local): (Process, &LocalState)| {
            let state = match local {
                LocalState::Network(Some(state), Some(stable)) => describe(&[state, stable]),
                LocalState::Rounds(Some(state)) => describe(&[state]),
                LocalState::Network(None, Some(_)) => "down".into(),
                _ => "faulty".into(),
            };
            // A long state is omitted, because truncating it could split the markers around a
            // value.
            let is_long = state.chars().count() > STATE_CHARS_MAX;
            format!("{who}: {}", if is_long { "(see -v)" } else { &state })
        };
        let mut all: Vec<String> = self.group.processes().zip(&self.locals).map(one).collect();
        all.retain(|line| !line.ends_with(": "));
        let sent = |(from, to, message): &(Process, Process, AnyMessage)| {
            format!(
                "{} from {from} to {to}",
                Term::shown(message).text(Style::Short, &Value::marked)
            )
        };
        let in_flight = self.in_flight.iter().map(sent).collect::<Vec<_>>().join(", ");
        if (1..=STATE_CHARS_MAX).contains(&in_flight.chars().count()) {
            all.push(format!("in flight: {in_flight}"));
        }
        if all.is_empty() { String::new() } else { format!(", in {}", all.join("; ")) }
    }
}

/// Lists the fields of a process.
fn describe(parts: &[&dyn Fields]) -> String {
    let mut all = Vec::new();
    for part in parts {
        part.fields(&mut |name, value| all.push(format!("{name} = {}", marked_text(value))));
    }
    all.join(", ")
}

impl Renamed for StateObservations {
    fn rename(&mut self, by: &Renaming) {
        self.observations.rename(by);
        by.by_process(&mut self.locals);
        self.in_flight.rename(by);
        match self.shared.keeps_order {
            true => self.in_flight.sort_by_key(|sent| (sent.0, sent.1)),
            false => self.in_flight.sort(),
        }
        self.outputs.rename(by);
        by.by_process(&mut self.memories);
        self.unmet.rename(by);
        self.suspended.rename(by);
    }
}

impl DynObservations for StateObservations {
    fn copy(&self) -> Arc<dyn DynObservations> {
        Arc::new(self.clone())
    }

    /// Compares by `Debug` text, since states are not `Ord`. No engine sorts observations on a hot
    /// path.
    fn order(&self, other: &dyn Any) -> Ordering {
        let text = |one: &Self| (one.observations.clone(), format!("{one:?}"));
        other.downcast_ref().map_or(Ordering::Greater, |other| text(self).cmp(&text(other)))
    }

    fn wrapped(&self) -> Option<&AnyObservations> {
        Some(&self.observations)
    }

    fn catch(&self) -> Option<PanicCatcher> {
        self.observations.0.catch()
    }

    fn with_catch(&self, catch: Option<PanicCatcher>) -> AnyObservations {
        Erased(Arc::new(Self {
            observations: self.observations.0.with_catch(catch),
            ..self.clone()
        }))
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, AnyProblem>) {
        if let Observation::Output(output) = observation
            && self.shared.properties.iter().any(StateProperty::reads_outputs)
        {
            self.outputs.push((who, output.clone()));
        }
        self.shared.is_stale = true;
        self.observations.change().observe(who, at, observation);
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.observations.change().crashed(who, at);
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.observations.change().restarted(who, at);
    }

    fn stepped(&mut self, who: Process, step: &dyn Any) {
        let was_down = self.is_down(who);
        if let Some(states) = step.downcast_ref::<Vec<Option<AnyRounds>>>() {
            for (who, state) in self.group.processes().zip(states) {
                let (mut state, rules) = state.as_ref().map(Citing::split).unzip();
                let step = (who, rules.unwrap_or(0));
                let facts = project(&self.shared.properties, step, &mut state, &mut None::<()>);
                self.update(who, LocalState::Rounds(state), &facts);
            }
        } else {
            self.step(who, step.downcast_ref().expect("engines run type-erased protocols"));
        }
        if was_down && !self.is_down(who) {
            let resumed = self.suspended.iter().filter(|(_, down)| *down == who);
            self.unmet.extend(resumed.map(|(obligation, _)| *obligation));
            self.suspended.retain(|(_, down)| *down != who);
        }
        if core::mem::take(&mut self.shared.is_stale)
            && !self.locals.contains(&LocalState::Unbooted)
        {
            self.evaluate((self.is_down(who) && !was_down).then_some(who));
        }
    }

    fn complete(&self, _: &dyn Fn(Process) -> bool) -> bool {
        false
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.observations.decision(who)
    }
}
