//! Finds out how a process shows that it waits, if its protocol declares no final states.
//!
//! Each process makes a request in a run in which no other does. The fields that the request sets,
//! and that have their initial content again when that run is over, mark an unserved request.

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
    processes: Vec<(Option<AnyProtocol>, AnyStable)>,
    messages: VecDeque<(Process, Process, AnyMessage)>,
    /// The running timers and the enabled actions, with their durations.
    timers: BTreeMap<(Process, AnyData), u64>,
}

impl<'e> QuietRun<'e> {
    /// Boots all processes.
    pub(super) fn new(experiment: &'e Experiment, protocol: &dyn ConfiguredProtocol) -> Self {
        let (config, all) =
            (protocol.config().with(experiment.instrumentation()), experiment.everyone());
        let processes = vec![(None, AnyProtocol::initial_stable(&config)); all.size()];
        let mut run =
            Self { experiment, config, processes, messages: [].into(), timers: [].into() };
        all.processes().for_each(|who| run.step(who, HandlerEvent::Boot));
        run
    }

    /// Calls `each` with the fields of a process: first the stored ones, and then the volatile.
    pub(super) fn each_field(&self, who: Process, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        let (state, stable) = &self.processes[who.index()];
        stable.fields(each);
        state.iter().for_each(|state| state.fields(each));
    }

    fn fields(&self, who: Process) -> BTreeMap<&'static str, Term> {
        let mut all = BTreeMap::new();
        self.each_field(who, &mut |name, content| _ = all.insert(name, Term::exact(content)));
        all
    }

    fn step(&mut self, who: Process, event: HandlerEvent<AnyProtocol>) {
        let Some((state, stable)) = self.processes.get_mut(who.index()) else { return };
        if let HandlerEvent::Timer(timer) = &event {
            self.timers.remove(&(who, timer.clone()));
        }
        let notes = Annotations::new(false).with_mutation(self.experiment.mutation());
        let (place, mut effects) =
            ((who, self.experiment.everyone(), &self.config), Effects::default());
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

    /// Takes the next step that is none of the `requests`. Returns false if there is none.
    fn advance(&mut self, requests: &[(Process, AnyData)]) -> bool {
        let timer = self.timers.iter().filter(|(timer, _)| !requests.contains(timer));
        let timer = timer.min_by_key(|(_, ticks)| **ticks).map(|(timer, _)| timer.clone());
        match (self.messages.pop_front(), timer) {
            (Some((from, to, message)), _) => self.step(to, HandlerEvent::Message(from, message)),
            (None, Some((who, timer))) => self.step(who, HandlerEvent::Timer(timer)),
            (None, None) => return false,
        }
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
                // Heartbeats keep a run going long after its request is served.
                if states[STEPS_MAX / 2..].windows(2).all(|two| two[0] == two[1]) {
                    break;
                }
                return Vec::new();
            }
        }
        let mark = |(field, idle): (&'static str, Term)| {
            let held: Vec<&Term> = states.iter().filter_map(|state| state.get(field)).collect();
            (**held.first()? != idle && **held.last()? == idle).then(|| Mark {
                field,
                idle,
                held: held.into_iter().cloned().collect(),
            })
        };
        idle.into_iter().filter_map(mark).collect()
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
    marks: BTreeMap<Process, Vec<Mark>>,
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
        let mut marks = BTreeMap::new();
        for (who, request) in inputs
            .chain(actions.iter().map(|(who, timer)| (*who, HandlerEvent::Timer(timer.clone()))))
        {
            marks.entry(who).or_insert_with(|| run.clone().marks(who, request, &actions));
        }
        marks.retain(|_, marks| !marks.is_empty());
        (!marks.is_empty()).then_some(Self { marks, allows_some })
    }
}

impl Facts for Waiting {
    fn of(&self, who: Process, _: u64, field: FieldLookup<'_>) -> u64 {
        let is_set = |mark: &Mark| {
            field(mark.field, Form::Exact).is_some_and(|content| {
                content != mark.idle && (!is_word(&content) || mark.held.contains(&content))
            })
        };
        self.marks.get(&who).is_some_and(|marks| marks.iter().all(is_set)).into()
    }

    fn truth(&self, memories: &[u64]) -> Truth {
        let waiting = || self.marks.iter().filter(|(who, _)| memories[who.index()] == 1);
        let names = Vec::from_iter(waiting().map(|(who, _)| who.to_string()));
        let fields =
            BTreeSet::from_iter(waiting().flat_map(|(_, marks)| marks).map(|mark| mark.field));
        // A process that is the only one to make requests waits for no other request.
        let holds = names.len() < if self.allows_some { self.marks.len().max(2) } else { 1 };
        let (fields, names) = (Vec::from_iter(fields).join(" and "), names.join(" and "));
        Truth::of(holds, &format!("{fields} stays set at {names}; a request alone clears it"))
    }
}
