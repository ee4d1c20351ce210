//! Properties of global states: invariants and leads-to (Lamport, Specifying Systems, 8.2).
//!
//! Engines check requirements on observations. For such a property the observations are extended
//! with the state of each process and the messages in flight. Every step that changes either is
//! then visible, so no reduction may reorder or hide it (decision 0045).

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::Debug;
use core::marker::PhantomData;

use super::call::Call;
use super::data::Erased;
use super::instrumentation::{
    Instrumentation, PanicCatcher, StatePredicate, StateProperty, run_unwinding,
};
use super::messages_and_storage::{AnyMessage, AnyStable};
use super::problem::{AnyObservations, AnyOutput, AnyProblem, DynObservations};
use super::process_state::AnyProtocol;
use super::rounds::AnyRounds;
use crate::engine::Step;
use crate::{
    Group, Monitor, Observation, Observations, ObservationsOf, Process, Protocol, Renamed,
    Renaming, Requirement, RequirementClass, RunEnd, Violation, debug_with_markers, simplify_debug,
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
    /// Returns the number of processes and the number of tolerated faults.
    pub fn group(&self) -> Group {
        self.observed.group
    }

    /// The state of one process; `None` if it is down, Byzantine, or not in the group.
    pub fn process(&self, who: Process) -> Option<&'a P> {
        match self.observed.locals.get(who.index())? {
            LocalState::Network(state, _) => state.as_ref()?.0.as_any().downcast_ref(),
            LocalState::Rounds(state) => state.as_ref()?.0.as_any().downcast_ref(),
            LocalState::Unbooted => None,
        }
    }

    /// The states of the processes that are up and not Byzantine, in order.
    pub fn processes(&self) -> impl Iterator<Item = &'a P> {
        self.group().processes().filter_map(|who| self.process(who))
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
    /// protocol or the question rules that out.
    pub fn in_flight(&self) -> impl Iterator<Item = Envelope<'a, P::Message>> + use<'a, P> {
        let all = self.observed.in_flight.iter();
        all.map(|(from, to, message)| Envelope { from: *from, to: *to, message: message.get() })
    }

    /// Returns the problem's observations of the inputs and outputs so far.
    pub fn observations(&self) -> &'a ObservationsOf<P> {
        self.observed.observations.get()
    }
}

fn erase_predicate<P>(
    holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
) -> StatePredicate {
    Arc::new(move |observations| {
        let observed =
            observations.downcast_ref().expect("the observations include the global state");
        holds(&State { observed, protocol: PhantomData })
    })
}

impl StateProperty {
    /// Creates an invariant: `holds` must be true in every state once all processes have booted.
    pub fn invariant<P>(
        name: &'static str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, trigger: None, holds: erase_predicate(holds) }
    }

    /// Creates a leads-to property: whenever `trigger` is true, `response` must be true in that
    /// state or a later one.
    pub fn leads_to<P>(
        name: &'static str,
        trigger: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
        response: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, trigger: Some(erase_predicate(trigger)), holds: erase_predicate(response) }
    }

    /// Returns the requirement that checks this property. The configuration must list the property
    /// in [`Instrumentation::properties`].
    pub fn requirement(&self) -> Requirement<AnyProblem> {
        let (name, is_invariant) = (self.name, self.trigger.is_none());
        let monitor = move |observations: &AnyObservations, end: &RunEnd| {
            // After a panic there is no state to check, and `no-panic` reports the violation.
            let Some(observed) = observations.0.as_any().downcast_ref::<StateObservations>() else {
                return Ok(());
            };
            if !observed.unmet.contains(name) || !(is_invariant || end.complete) {
                return Ok(());
            }
            let what = match is_invariant {
                true => "it is false at some step, and the run ends in",
                false => "the second condition has not come in",
            };
            Err(Violation {
                witnesses: Vec::new(),
                text: format!("{what} {}", observed.describe_state()),
            })
        };
        let (class, text) = match is_invariant {
            true => {
                (RequirementClass::Safety, "the predicate of this invariant is true in every state")
            }
            false => (
                RequirementClass::Liveness,
                "whenever one condition holds, the other holds then or later",
            ),
        };
        Requirement {
            name,
            aliases: &[],
            text,
            source: "",
            class,
            monitor: Monitor::shared(monitor),
        }
    }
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

/// A problem's observations, extended with the global state for checking invariants and leads-to
/// properties.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct StateObservations {
    observations: AnyObservations,
    group: Group,
    locals: Vec<LocalState>,
    /// The messages in flight as (sender, receiver, message), sorted.
    in_flight: Vec<(Process, Process, AnyMessage)>,
    /// The invariants that have been violated, and the leads-to properties that are triggered but
    /// not yet fulfilled.
    unmet: BTreeSet<&'static str>,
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
        let properties = instrumentation.properties.as_slice().into();
        let shared =
            PropertyCheckSettings { properties, keeps_messages: instrumentation.keeps_messages };
        let (locals, (in_flight, unmet)) =
            (vec![LocalState::Unbooted; group.size()], Default::default());
        Erased(Arc::new(Self { observations, group, locals, in_flight, unmet, shared }))
    }

    fn step(&mut self, who: Process, step: &Step<AnyProtocol>) {
        self.locals[who.index()] = LocalState::Network(step.state.clone(), step.stable.clone());
        if let Some((from, message)) =
            step.received.as_ref().filter(|_| !self.shared.keeps_messages)
            && let Ok(at) = self.in_flight.binary_search(&(*from, who, message.clone()))
        {
            self.in_flight.remove(at);
        }
        for (to, message) in &step.sent {
            let envelope = (who, *to, message.clone());
            match self.in_flight.binary_search(&envelope) {
                Ok(_) if self.shared.keeps_messages => {}
                Ok(at) | Err(at) => self.in_flight.insert(at, envelope),
            }
        }
    }

    /// Formats the local states and the messages in flight for a violation report.
    fn describe_state(&self) -> String {
        let one = |(who, local): (Process, &LocalState)| {
            let state = match local {
                LocalState::Network(Some(state), _) => simplify_debug(&debug_with_markers(state)),
                LocalState::Rounds(Some(state)) => simplify_debug(&debug_with_markers(state)),
                LocalState::Network(None, Some(_)) => "down".into(),
                _ => "faulty".into(),
            };
            // A long state is omitted, because truncating it could split the markers around a
            // value.
            let is_long = state.chars().count() > STATE_CHARS_MAX;
            format!("{who}: {}", if is_long { "(see -v)" } else { &state })
        };
        let mut all: Vec<String> = self.group.processes().zip(&self.locals).map(one).collect();
        let sent = |(from, to, message): &(Process, Process, AnyMessage)| {
            format!("{} from {from} to {to}", simplify_debug(&debug_with_markers(message)))
        };
        let in_flight = self.in_flight.iter().map(sent).collect::<Vec<_>>().join(", ");
        if (1..=STATE_CHARS_MAX).contains(&in_flight.chars().count()) {
            all.push(format!("in flight: {in_flight}"));
        }
        all.join("; ")
    }
}

impl Renamed for StateObservations {
    fn rename(&mut self, by: &Renaming) {
        self.observations.rename(by);
        by.by_process(&mut self.locals);
        self.in_flight.rename(by);
        self.in_flight.sort();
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
        self.observations.change().observe(who, at, observation);
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.observations.change().crashed(who, at);
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.observations.change().restarted(who, at);
    }

    fn stepped(&mut self, who: Process, step: &dyn Any) {
        if let Some(states) = step.downcast_ref::<Vec<Option<AnyRounds>>>() {
            self.locals = states.iter().cloned().map(LocalState::Rounds).collect();
        } else {
            self.step(who, step.downcast_ref().expect("engines run type-erased protocols"));
        }
        if self.locals.contains(&LocalState::Unbooted) {
            return;
        }
        for StateProperty { name, trigger, holds } in &*Arc::clone(&self.shared.properties) {
            let is_true = |predicate: &StatePredicate| {
                run_unwinding(self.catch(), || Call::Property(name), || predicate(self))
            };
            if !is_true(holds) {
                self.unmet.extend(trigger.as_ref().is_none_or(is_true).then_some(name));
            } else if trigger.is_some() {
                self.unmet.remove(name);
            }
        }
    }

    fn complete(&self, _: &dyn Fn(Process) -> bool) -> bool {
        false
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.observations.decision(who)
    }
}
