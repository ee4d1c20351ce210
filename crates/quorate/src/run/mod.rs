//! One run of a protocol, as the simulator has made it.

mod replay;

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::any::AnyProblem;
use quorate_kernel::{
    Cost, Node, Problem as _, Process, ProcessSet, RunEnd, Term, Value, Violation,
    substitute_names, substitute_times,
};
use quorate_problems::ReplicatedLog;
use quorate_simulator::semantics::{FaultEvent, SynchronousRunCost, header_rules};
use quorate_simulator::{MessageOutcome, Probability, RunPlan};
pub use quorate_trace::Fault;
use quorate_trace::text::ms_text;
use quorate_trace::{
    DistinguishedProcess, EventKind, FaultyProcess, Footer, Header, Outcome, RequirementVerdict,
    Trace,
};

pub(crate) use self::replay::{difference, repeat};
use crate::engine::{NetworkRunner, run_once};
use crate::error::{Result, refuse};
use crate::experiment::{Experiment, Required};
use crate::question::{Method, Question};
use crate::script::{Event, Moment, NEVER, Script};
use crate::verdict::Note;

/// A run, with what its processes did.
#[derive(Clone, Debug)]
pub struct Run {
    /// The protocol, the group and the model of which it is a run.
    pub experiment: Experiment,
    /// Its events, unless they are too many to record.
    pub trace: Option<Trace>,
    /// What each process did.
    pub processes: Vec<ProcessSummary>,
    /// Its rounds, messages and bits.
    pub cost: SynchronousRunCost,
    /// What the protocol says that it costs, if it has no faults.
    pub formula: Option<Cost>,
    pub(crate) inputs: Vec<Option<Value>>,
    /// The simulator's plan of it, if it is on a network.
    pub(crate) plan: Option<RunPlan>,
    pub(crate) requirements: Vec<(Required, Status)>,
    pub(crate) fired_rules: u64,
    /// Whether a timer fires before a shorter one that its process has set no later.
    pub(crate) misorders_timers: bool,
    /// Whether a timer or a message misses its duration in a timely network.
    pub(crate) is_untimely: bool,
    pub(crate) notes: Vec<Note>,
}

/// What the monitor of a requirement says at the end of a run.
#[derive(Clone, Debug)]
pub(crate) enum Status {
    Holds,
    /// Something is still to happen, and is not due yet.
    Pending(Witness),
    Violated(Witness),
}

/// Why a requirement does not hold in a run.
#[derive(Clone, Debug, Default)]
pub struct Witness {
    /// The processes at which that shows.
    pub processes: Vec<u16>,
    /// What they did, as a sentence without its full stop.
    pub because: String,
}

/// What one process did in a run.
#[derive(Clone, Debug)]
pub struct ProcessSummary {
    /// Its input.
    pub input: Option<String>,
    /// Its first output, and when it came.
    pub output: Option<(String, Moment)>,
    /// The number of its further outputs.
    pub further_outputs: usize,
    /// How it failed.
    pub fault: Option<Fault>,
    /// If it is the leader at the end: its announcement, and the time of that.
    pub leads: Option<String>,
}

/// Returns how a process has failed by the end of a run, in which the processes in `hit` had bits
/// flipped. A process that is not allowed to omit may still have stopped at a flipped bit.
pub(crate) fn fault_of(
    who: Process,
    may_omit: bool,
    end: &RunEnd,
    hit: &ProcessSet,
) -> Option<Fault> {
    if end.correct(who) {
        hit.contains(who).then_some(Fault::Flip)
    } else if end.byzantine.contains(who) {
        Some(Fault::Traitor)
    } else {
        Some(if may_omit { Fault::Omission } else { Fault::Crash })
    }
}

impl Witness {
    pub(crate) fn new(experiment: &Experiment, violation: &Violation) -> Self {
        let text = substitute_times(&violation.text, &ms_text);
        let because = substitute_names(&text, &|value| experiment.names.of(value));
        Self { processes: violation.witnesses.iter().map(|who| who.0).collect(), because }
    }

    /// Returns for each process the event that a picture marks: the output that the sentence quotes
    /// best, or else its input. A sentence that `is_verbatim` quotes outputs whole.
    fn events(&self, events: &[quorate_trace::Event], is_verbatim: bool) -> Vec<u32> {
        let words = |text| {
            str::split(text, |it: char| !it.is_alphanumeric())
                .filter(|it| !it.is_empty())
                .collect::<BTreeSet<_>>()
        };
        let quoted = words(&self.because);
        let marked = |who: &u16| {
            let mut own = events.iter().filter(|event| event.process == *who);
            let outputs = own.clone().filter_map(|event| match &event.kind {
                EventKind::Output { value } if is_verbatim => {
                    self.because.contains(value).then_some((value.len(), event.i))
                }
                EventKind::Output { value } => {
                    Some((words(value).intersection(&quoted).count(), event.i))
                }
                EventKind::Decide { .. } => Some((0, event.i)),
                _ => None,
            });
            let input = own
                .find(|it| matches!(it.kind, EventKind::Request { .. } | EventKind::Input { .. }));
            outputs.max().map(|(_, index)| index).or(input.map(|event| event.i))
        };
        self.processes.iter().filter_map(marked).collect()
    }
}

impl ProcessSummary {
    pub(crate) fn new(
        experiment: &Experiment,
        input: Option<Value>,
        output: Option<(<AnyProblem as quorate_kernel::Problem>::Output, Moment)>,
        fault: Option<Fault>,
    ) -> Self {
        let name = |value| experiment.names.of(value);
        let output = output.map(|(output, at)| (AnyProblem::show(&output, &name), at));
        Self { input: input.map(name), output, further_outputs: 0, fault, leads: None }
    }
}

impl Run {
    /// Returns true if it violates the requirement with this name.
    pub fn violates(&self, name: &str) -> bool {
        self.requirements
            .iter()
            .any(|(it, status)| it.name == name && matches!(status, Status::Violated(_)))
    }

    /// Returns why the requirement with this name does not hold, unless it does.
    pub fn witness(&self, name: &str) -> Option<&Witness> {
        match &self.requirements.iter().find(|(it, _)| it.name == name)?.1 {
            Status::Violated(witness) | Status::Pending(witness) => Some(witness),
            Status::Holds => None,
        }
    }

    /// Returns the header of its trace, without what only a network has.
    pub(crate) fn header(&self, rounds: u16) -> Header {
        let (experiment, descriptor) = (&self.experiment, &self.experiment.descriptor);
        let protection = experiment.question.model.protect.filter(|it| !it.is_none());
        let faulty = (0..)
            .zip(&self.processes)
            .filter_map(|(process, it)| Some(FaultyProcess { process, kind: it.fault? }));
        Header {
            schema: quorate_trace::SCHEMA.into(),
            version: quorate_trace::VERSION,
            protocol: descriptor.name.into(),
            problem: descriptor.problem.into(),
            n: experiment.everyone().n,
            f: experiment.group.f,
            model: quorate_trace::TraceModel {
                timing: experiment.timing(),
                faults: Some(match &self.plan {
                    Some(plan) => plan.model.fault_kinds(),
                    None => experiment.fault_model().fault_kinds(),
                }),
                signed: descriptor.signed,
                protection: protection.map(|it| it.name()).unwrap_or_default(),
            },
            seed: self.plan.as_ref().map_or(experiment.seed(), |plan| plan.seed),
            build: env!("CARGO_PKG_VERSION").into(),
            rounds,
            values: experiment.names.0.clone(),
            settings: experiment.question.subject.set.clone(),
            mutant: experiment.question.subject.mutant.clone(),
            special: descriptor.special.map(|part| DistinguishedProcess {
                process: experiment.distinguished.0,
                part: part.into(),
            }),
            rules: header_rules(&descriptor.rules),
            faulty: faulty.collect(),
            reproduce: String::new(),
            time: None,
        }
    }

    /// Adds its events if they were recorded, and what only they show.
    pub(crate) fn with_trace(
        mut self,
        header: Header,
        events: Option<Vec<quorate_trace::Event>>,
        done_at: Option<u64>,
    ) -> Self {
        let Some(events) = events else {
            self.notes.push(Note::TooLong);
            return self;
        };
        self.summarise(&events);
        let mut overall = Outcome::Holds;
        let requirements = self
            .requirements
            .iter()
            .map(|(required, status)| {
                let outcome = match status {
                    Status::Holds if self.is_truncated() => Outcome::Inconclusive,
                    Status::Holds => Outcome::Holds,
                    Status::Pending(_) => Outcome::Inconclusive,
                    Status::Violated(_) => Outcome::Violated,
                };
                if outcome == Outcome::Violated || overall == Outcome::Holds && required.promised {
                    overall = outcome;
                }
                let witness = self.witness(required.name).cloned().unwrap_or_default();
                RequirementVerdict {
                    name: required.name.into(),
                    text: required.text.into(),
                    verdict: outcome,
                    events: witness.events(&events, self.experiment.is_library()),
                    witnesses: witness.processes,
                    because: witness.because,
                    class: Some(required.class),
                    asks_if_reachable: required.asks_if_reachable,
                }
            })
            .collect();
        let SynchronousRunCost { rounds, messages, bits, .. } = self.cost;
        let footer = Footer { verdict: overall, requirements, rounds, messages, bits, done_at };
        Self { trace: Some(Trace { header, events, footer }), ..self }
    }

    /// Returns true if the run was cut off. Its rest could violate any requirement, and the rest
    /// of its script has not happened.
    pub(crate) fn is_truncated(&self) -> bool {
        self.notes.iter().any(|note| matches!(note, Note::Truncated(_)))
    }

    /// Returns the term of which an event's process becomes the leader, in a replicated log.
    fn announced_term(&self, event: &quorate_trace::Event) -> Option<i128> {
        let is_log = self.experiment.descriptor.problem == <ReplicatedLog>::NAME;
        match event.drawing.output.as_ref().filter(|_| is_log)? {
            Term::Node(Node { name: "Leads", fields, .. }) => match fields[..] {
                [(_, Term::Int(term))] => Some(term),
                _ => None,
            },
            _ => None,
        }
    }

    /// Counts the outputs, and finds the last leader and the traitors that are caught.
    fn summarise(&mut self, events: &[quorate_trace::Event]) {
        let (mut leader, mut crashed, mut has_output) = (None, None, ProcessSet::new());
        let mut caught = BTreeMap::<_, ProcessSet>::new();
        for event in events {
            let (who, at) = (Process(event.process), event.at.unwrap_or(0));
            match &event.kind {
                EventKind::Decide { .. } | EventKind::Output { .. } => {
                    self.processes[who.index()].further_outputs +=
                        usize::from(!has_output.insert(who));
                    if let Some(term) = self.announced_term(event) {
                        (leader, crashed) = (Some((who, term, at)), None);
                    }
                }
                EventKind::Crash { .. } if leader.is_some_and(|it| it.0 == who) => {
                    crashed = crashed.or(Some(at))
                }
                EventKind::Expose { liar, evidence } => {
                    _ = caught.entry((*liar, evidence.clone())).or_default().insert(who)
                }
                _ => {}
            }
        }
        match (leader, crashed) {
            (Some((who, term, _)), Some(at)) => {
                self.notes.push(Note::Leaderless { who, term: term.to_string(), at })
            }
            (Some((who, term, at)), None) => {
                self.processes[who.index()].leads =
                    Some(format!("leads term {term} since {}", ms_text(at)))
            }
            _ => {}
        }
        self.notes.extend(caught.into_iter().map(|((liar, evidence), by)| Note::Caught {
            liar,
            by: by.iter().collect(),
            evidence,
        }));
    }

    /// Returns the question whose script gives this run, with nothing left to a search.
    ///
    /// # Errors
    /// If a run in rounds was found that is too long to record.
    pub fn question(&self) -> Result<Question> {
        let (experiment, own) = (&self.experiment, &self.experiment.descriptor);
        let mut question = experiment
            .explicit()
            .method(Method::Run)
            .group(experiment.group)
            .inputs(experiment.input_names(&self.inputs));
        // A single run judges what a protocol never claims only if that is named.
        let violated =
            self.requirements.iter().map(|(it, _)| it).filter(|it| self.violates(it.name));
        if question.subject.require.is_empty()
            && violated.clone().all(|it| !it.is_claimed && !it.promised)
        {
            question.subject.require = violated.map(|it| it.name.into()).collect();
        }
        question.model.max_flips = None;
        question.model.requests_first = false;
        question.model.faults = question
            .model
            .faults
            .or((experiment.faults != own.faults).then_some(experiment.faults));
        match (&self.plan, &self.trace) {
            (Some(plan), _) => self.on_network(question, plan),
            (None, Some(trace)) => {
                question.subject.seed = None;
                let by_label = question.clone().script(Script::of_rounds(trace, false));
                let again = experiment.with(by_label.clone()).and_then(|it| run_once(&it));
                let is_same = again
                    .is_ok_and(|it| it.trace.is_some_and(|it| difference(trace, &it).is_none()));
                Ok(if is_same { by_label } else { question.script(Script::of_rounds(trace, true)) })
            }
            _ if experiment.question.method == Method::Run => Ok(question),
            _ => refuse!("{}", Note::TooLong),
        }
    }

    fn on_network(&self, question: Question, plan: &RunPlan) -> Result<Question> {
        let (experiment, model, mut plan) = (&self.experiment, &plan.model, plan.clone());
        let mut question =
            question.timing(model.timing).links(model.links).faults(model.faults).seed(plan.seed);
        question.model.no_duplicates = !model.duplicates;
        question.model.fifo |= model.fifo && experiment.is_library();
        question.subject.rounds =
            question.subject.rounds.filter(|_| experiment.descriptor.in_rounds);
        let mut sent = NetworkRunner::new(experiment)?.simulator().message_outcomes(&plan);
        // A scripted loss comes at once, and one by a crash later. So those are left to the seed.
        let is_drawn = |id: &_, outcome: &_| {
            *outcome == MessageOutcome::Lost && !plan.message_outcomes.contains_key(id)
        };
        if plan.link_model.orphaned > Probability::NEVER
            && sent.iter().any(|(id, it)| is_drawn(id, it))
        {
            sent.retain(|id, it| !is_drawn(id, it));
        } else {
            plan.link_model.orphaned = Probability::NEVER;
        }
        let given = |(id, drawn)| (id, *plan.message_outcomes.get(&id).unwrap_or(&drawn));
        plan.message_outcomes = sent.into_iter().map(given).collect();
        let ended = self.trace.as_ref().and_then(|trace| trace.header.time.as_ref());
        plan.end_time = plan.end_time.max(ended.map_or(0, |time| time.end_time));
        // More than f may be down when a run ends early. They are not faulty if they come back.
        // And a FIFO link skips a message only where processes restart, which a script must show.
        let may_skip = model.fifo
            && model.restarts
            && !experiment.descriptor.restarts
            && plan.end_time < NEVER
            && plan.cycle_start.is_none();
        if may_skip || plan.failing().len() > model.faulty_max.into() {
            let (down, at) = (plan.failing(), ended.map_or(plan.end_time, |time| time.end_time));
            plan.end_time = at;
            plan.fault_events
                .extend(down.iter().map(|process| (at + 1, FaultEvent::Restart { process })));
        }
        // Requests and lies are kept as they were given, since a label depends on earlier lies.
        question.script.events.retain(|event| match event {
            Event::Lie { message, .. } => message.id().map(|id| plan.lies.remove(&id)).is_some(),
            _ => matches!(event, Event::Request { .. }),
        });
        question.script.extend(Script::of_plan(&plan, &experiment.names).events);
        Ok(question)
    }
}
