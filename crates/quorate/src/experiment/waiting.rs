//! Finds out how a process shows that it waits, if its protocol declares no final states.
//!
//! Each process makes a request in a run in which no other does. The fields that the request sets,
//! and that have their initial content again when that run is over, *mark* an unserved request. For
//! example, `state` goes from `Idle` to `Wanting` and back in a protocol for mutual exclusion.
//!
//! A request is an input, or an *action*: a step that a process may take by itself, which is kept
//! like a timer. The marks are a guess about the protocol, so a violation names the fields on which
//! it rests, and a protocol without marks is refused.
//!
//! A *term* is the content of a field as plain data. The engines call `Facts::of` after a step of a
//! process, and keep the result as the *memory* of that process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;

use quorate_catalogue::ConfiguredProtocol;
use quorate_kernel::any::{
    AnyConfig, AnyData, AnyMessage, AnyProtocol, AnyStable, Facts, FieldLookup, Truth,
};
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, Effects, Field, Fields, FirstChoice, Form, Process, Protocol, Term, TimerCommand,
};

use crate::experiment::Experiment;

/// The name of the requirement that no run ends with a request that is not served.
pub(crate) const ALL_SERVED: &str = "all-served";

/// The steps after which a run counts as endless.
const STEPS_MAX: usize = 500;

/// A run without faults, in which messages arrive in order and before any timer fires.
#[derive(Clone)]
pub(super) struct QuietRun<'e> {
    experiment: &'e Experiment,
    config: AnyConfig,
    /// The volatile state and the stable storage of each process.
    processes: Vec<(Option<AnyProtocol>, AnyStable)>,
    /// The messages in transit, each with its sender and its receiver.
    messages: VecDeque<(Process, Process, AnyMessage)>,
    /// The running timers and the enabled actions, with their durations.
    timers: BTreeMap<(Process, AnyData), u64>,
}

impl<'e> QuietRun<'e> {
    /// Boots all processes.
    pub(super) fn new(experiment: &'e Experiment, protocol: &dyn ConfiguredProtocol) -> Self {
        let config = protocol.config().with(experiment.instrumentation());
        let everyone = experiment.everyone();
        let processes = vec![(None, AnyProtocol::initial_stable(&config)); everyone.size()];
        let mut run =
            Self { experiment, config, processes, messages: [].into(), timers: [].into() };
        for who in everyone.processes() {
            run.step(who, HandlerEvent::Boot);
        }
        run
    }

    /// Calls `each` with the fields of a process: first the stored ones, and then the volatile.
    pub(super) fn each_field(&self, who: Process, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        let (state, stable) = &self.processes[who.index()];
        stable.fields(each);
        if let Some(state) = state {
            state.fields(each);
        }
    }

    /// Returns the content of each field of a process.
    fn fields(&self, who: Process) -> BTreeMap<&'static str, Term> {
        let mut contents = BTreeMap::new();
        self.each_field(who, &mut |name, content| {
            contents.insert(name, Term::exact(content));
        });
        contents
    }

    /// Lets a process handle an event, and keeps the messages and the timers that result.
    fn step(&mut self, who: Process, event: HandlerEvent<AnyProtocol>) {
        let Some((state, stable)) = self.processes.get_mut(who.index()) else { return };
        if let HandlerEvent::Timer(timer) = &event {
            self.timers.remove(&(who, timer.clone()));
        }

        let notes = Annotations::new(false).with_mutation(self.experiment.mutation());
        let place = (who, self.experiment.everyone(), &self.config);
        let mut effects = Effects::default();
        engine::step(place, state, event, stable, &mut effects, &mut FirstChoice, &notes);

        let Ok(mut released) = effects.store(|_| Ok::<(), Infallible>(()));
        self.messages.extend(released.sends().map(|(to, message)| (who, to, message)));
        for command in released.timers() {
            match command {
                TimerCommand::Set(timer, ticks) => self.timers.insert((who, timer), ticks),
                TimerCommand::Cancel(timer) => self.timers.remove(&(who, timer)),
            };
        }
    }

    /// Delivers the oldest message, or else fires the shortest timer that is none of the
    /// `requests`. Returns false if there is neither.
    fn advance(&mut self, requests: &[(Process, AnyData)]) -> bool {
        if let Some((from, to, message)) = self.messages.pop_front() {
            self.step(to, HandlerEvent::Message(from, message));
            return true;
        }

        let timers = self.timers.iter().filter(|(timer, _)| !requests.contains(timer));
        let Some(((who, timer), _)) = timers.min_by_key(|(_, ticks)| **ticks) else { return false };
        self.step(*who, HandlerEvent::Timer(timer.clone()));
        true
    }

    /// Makes one request, and returns the fields that mark it.
    fn marks(
        mut self,
        who: Process,
        request: HandlerEvent<AnyProtocol>,
        requests: &[(Process, AnyData)],
    ) -> Vec<Mark> {
        let idle = self.fields(who);
        self.step(who, request);

        let mut states = vec![self.fields(who)];
        while self.advance(requests) {
            states.push(self.fields(who));
            if states.len() > STEPS_MAX {
                // Heartbeats keep a run going long after its request is served, so it counts as
                // over if the fields have been constant for its second half. Otherwise it shows no
                // marks.
                if states[STEPS_MAX / 2..].windows(2).all(|pair| pair[0] == pair[1]) {
                    break;
                }
                return Vec::new();
            }
        }

        let mut marks = Vec::new();
        for (field, idle) in idle {
            let held: Vec<&Term> = states.iter().filter_map(|state| state.get(field)).collect();
            let is_set_by_request = held.first().is_some_and(|first| **first != idle);
            let is_cleared = held.last().is_some_and(|last| **last == idle);
            if is_set_by_request && is_cleared {
                marks.push(Mark { field, idle, held: held.into_iter().cloned().collect() });
            }
        }
        marks
    }
}

/// Returns true if a content names a phase, as a text or a variant without fields does.
fn is_word(content: &Term) -> bool {
    match content {
        Term::None | Term::Bool(_) | Term::Text(_) => true,
        Term::Node(node) => node.fields.is_empty(),
        _ => false,
    }
}

/// A field that shows a request until it is served.
struct Mark {
    field: &'static str,
    /// The content of the field at boot.
    idle: Term,
    /// The contents of the field while the request waited. Any other word, such as "refused", may
    /// end a request too.
    held: BTreeSet<Term>,
}

/// The predicate that not all processes wait, or that none does.
pub(super) struct Waiting {
    /// The marks of each process that has any. A process waits if all its marks are set.
    marks: BTreeMap<Process, Vec<Mark>>,
    /// Whether some processes may wait at the end of a run, as long as not all do.
    allows_some: bool,
}

impl Waiting {
    /// Creates the predicate, or returns `None` if no process shows its requests.
    pub(super) fn new(
        experiment: &Experiment,
        protocol: &dyn ConfiguredProtocol,
        allows_some: bool,
    ) -> Option<Self> {
        let run = QuietRun::new(experiment, protocol);
        let actions = Vec::from_iter(
            run.timers.keys().filter(|(_, timer)| AnyProtocol::as_action(timer).is_some()).cloned(),
        );
        let inputs = protocol.requests(&experiment.setup(), &experiment.run_inputs());
        let inputs =
            inputs.into_iter().map(|request| (request.process, HandlerEvent::Input(request.input)));
        let action_events =
            actions.iter().map(|(who, timer)| (*who, HandlerEvent::Timer(timer.clone())));

        // Only the first request of each process is tried.
        let mut marks = BTreeMap::new();
        for (who, request) in inputs.chain(action_events) {
            marks.entry(who).or_insert_with(|| run.clone().marks(who, request, &actions));
        }
        marks.retain(|_, marks| !marks.is_empty());
        (!marks.is_empty()).then_some(Self { marks, allows_some })
    }
}

impl Facts for Waiting {
    /// Returns 1 if the process waits, and otherwise 0.
    fn of(&self, who: Process, _: u64, field: FieldLookup<'_>) -> u64 {
        // A number or a collection marks a request whenever it differs from its idle content. A
        // word does so only if it was seen while a request waited.
        let is_set = |mark: &Mark| {
            field(mark.field, Form::Exact).is_some_and(|content| {
                content != mark.idle && (!is_word(&content) || mark.held.contains(&content))
            })
        };
        let is_waiting = self.marks.get(&who).is_some_and(|marks| marks.iter().all(is_set));
        u64::from(is_waiting)
    }

    /// Judges the end of a run. `memories` has the latest result of [`Self::of`] for each process.
    fn truth(&self, memories: &[u64]) -> Truth {
        let waiting = || self.marks.iter().filter(|(who, _)| memories[who.index()] == 1);
        let names = Vec::from_iter(waiting().map(|(who, _)| who.to_string()));
        let fields =
            BTreeSet::from_iter(waiting().flat_map(|(_, marks)| marks).map(|mark| mark.field));

        // A process that is the only one to make requests waits for no other request.
        let fewest_violating = if self.allows_some { self.marks.len().max(2) } else { 1 };
        let holds = names.len() < fewest_violating;

        let fields = Vec::from_iter(fields).join(" and ");
        let names = names.join(" and ");
        Truth::of(holds, &format!("{fields} stays set at {names}; a request alone clears it"))
    }
}
