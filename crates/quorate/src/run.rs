//! One run of a protocol, as the simulator has made it.
//!
//! A run is either in synchronous rounds or on a network. Its *trace* is the record that is saved
//! and drawn: a header with the model, the events, and a footer with the outcome of each
//! requirement. A *monitor* judges one requirement, and its *witness* says where and why the
//! requirement fails.
//!
//! Terms:
//! - An *experiment* is a question with its defaults filled in from its protocol.
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen.
//! - A requirement is *promised* if the protocol claims it in the model of the question, and
//!   *claimed* if it does so in any model.
//! - The *plan* is the simulator's input for a run on a network: its faults, delays and choices.
//! - A *traitor* is a Byzantine process. A process is *hit* if one of its bits has flipped, which
//!   does not make it faulty.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.
//! - The *ending* of a counterexample is a *prefix* if the finite run is the whole violation.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::any::AnyProblem;
use quorate_kernel::{
    Cost, Node, Problem as _, Process, ProcessSet, RunEnd, Term, Value, Violation, substitute_times,
};
use quorate_problems::ReplicatedLog;
use quorate_simulator::RunPlan;
use quorate_simulator::semantics::{SynchronousRunCost, header_rules};
pub use quorate_trace::Fault;
use quorate_trace::text::ms_text;
use quorate_trace::validator::CounterexampleKind;
use quorate_trace::{
    DistinguishedProcess, EventKind, FaultyProcess, Footer, Header, Outcome, RequirementVerdict,
    Trace,
};

use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::scope::RunFacts;
use crate::script::Moment;

/// A run, with what its processes did.
#[derive(Clone, Debug)]
pub struct Run {
    /// The protocol, the group and the model of the run.
    pub experiment: Experiment,
    /// The run's events, unless they are too many to record.
    pub trace: Option<Trace>,
    /// What each process did.
    pub processes: Vec<ProcessSummary>,
    /// The run's rounds, messages and bits.
    pub cost: SynchronousRunCost,
    /// What the protocol says that the run costs, if the run has no faults.
    pub formula: Option<Cost>,
    pub(crate) inputs: Vec<Option<Value>>,
    /// The simulator's plan of the run, if that is on a network.
    pub(crate) plan: Option<RunPlan>,
    pub(crate) requirements: Vec<(Required, Monitored)>,
    pub(crate) fired_rules: u64,
    /// Whether a timer fires before a shorter one that its process has set no later.
    pub(crate) misorders_timers: bool,
    /// Whether a timer or a message misses its duration in a timely network.
    pub(crate) is_untimely: bool,
    /// Whether liveness is violated only in that the run was still busy when its time was up.
    pub(crate) is_given_up: bool,
    pub(crate) notes: Vec<Note>,
}

/// What the monitor of a requirement says at the end of a run.
#[derive(Clone, Debug)]
pub(crate) enum Monitored {
    Holds,
    /// Nothing in the run could have violated the requirement. Only a run that was asked for is
    /// examined for that.
    Vacuous,
    /// Something is still to happen, and is not due yet.
    Pending(Witness),
    Violated(Witness),
}

/// Why a requirement does not hold in a run.
#[derive(Clone, Debug, Default)]
pub struct Witness {
    /// The processes at which the violation shows.
    pub processes: Vec<u16>,
    /// What the processes did, as a sentence without its full stop.
    pub because: String,
}

/// What one process did in a run.
#[derive(Clone, Debug)]
pub struct ProcessSummary {
    /// The process's input.
    pub input: Option<String>,
    /// The process's first output, and when that came.
    pub output: Option<(String, Moment)>,
    /// The number of the process's further outputs.
    pub further_outputs: usize,
    /// How the process failed, if it did.
    pub fault: Option<Fault>,
    /// The process's announcement that it leads, with its time, if it is the leader at the end.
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

/// Returns the words and numbers of a text.
fn words(text: &str) -> BTreeSet<&str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

impl Witness {
    /// Describes a monitor's violation with the names that the user has given to values.
    pub(crate) fn new(experiment: &Experiment, violation: &Violation) -> Self {
        let text = substitute_times(&violation.text, &ms_text);
        let because = experiment.names.text(&text);
        Self { processes: violation.witnesses.iter().map(|who| who.0).collect(), because }
    }

    /// Returns the indices of the events that a picture marks, at most one for each process of the
    /// witness. A sentence that `is_verbatim` quotes outputs whole.
    fn events(&self, events: &[quorate_trace::Event], is_verbatim: bool) -> Vec<u32> {
        self.processes.iter().filter_map(|who| self.event_of(*who, events, is_verbatim)).collect()
    }

    /// Returns the index of the output of a process that the sentence quotes best, or else that of
    /// its first input. Of outputs that are quoted equally well, the last is taken.
    fn event_of(
        &self,
        who: u16,
        events: &[quorate_trace::Event],
        is_verbatim: bool,
    ) -> Option<u32> {
        let quoted_words = words(&self.because);
        let mut scored_outputs = Vec::new();
        let mut first_input = None;

        for event in events.iter().filter(|event| event.process == who) {
            let score = match &event.kind {
                EventKind::Output { value } if !is_verbatim => {
                    words(value).intersection(&quoted_words).count()
                }
                EventKind::Output { value } if self.because.contains(value) => value.len(),
                EventKind::Decide { .. } => 0,
                EventKind::Request { .. } | EventKind::Input { .. } => {
                    first_input.get_or_insert(event.i);
                    continue;
                }
                _ => continue,
            };
            scored_outputs.push((score, event.i));
        }

        let best_output = scored_outputs.into_iter().max().map(|(_, index)| index);
        best_output.or(first_input)
    }
}

impl ProcessSummary {
    /// Creates a summary without further outputs and leadership, which only the events show.
    pub(crate) fn new(
        experiment: &Experiment,
        input: Option<Value>,
        output: Option<(<AnyProblem as quorate_kernel::Problem>::Output, Moment)>,
        fault: Option<Fault>,
    ) -> Self {
        let names = &experiment.names;
        let show = |output| names.text(&AnyProblem::show(&output, &Value::marked));
        let output = output.map(|(output, at)| (show(output), at));
        Self {
            input: input.map(|value| names.of(value)),
            output,
            further_outputs: 0,
            fault,
            leads: None,
        }
    }
}

impl Run {
    /// Returns what decides whether the run belongs to a scope, if it has this `ending`.
    pub(crate) fn facts(&self, ending: CounterexampleKind) -> RunFacts<'_> {
        let mut traitors = Vec::new();
        for (summary, id) in self.processes.iter().zip(0..) {
            if summary.fault == Some(Fault::Traitor) {
                traitors.push(Process(id));
            }
        }

        RunFacts {
            made_in: &self.experiment.scope,
            system: self.plan.as_ref().map(|plan| &plan.model),
            trace: self.trace.as_ref(),
            traitors,
            is_prefix: ending == CounterexampleKind::Prefix,
            has_gst: self.plan.as_ref().is_some_and(|plan| plan.gst > 0),
        }
    }

    /// Counts the timers that fire in the run. An action of a process is no timeout.
    pub(crate) fn timeouts(&self) -> usize {
        let events = self.trace.iter().flat_map(|trace| &trace.events);
        events
            .filter(|event| matches!(event.kind, EventKind::Timer { spontaneous: false, .. }))
            .count()
    }

    /// Returns true if the run violates the requirement with this name.
    pub fn violates(&self, name: &str) -> bool {
        self.requirements.iter().any(|(required, status)| {
            required.name == name && matches!(status, Monitored::Violated(_))
        })
    }

    /// Returns why the requirement with this name does not hold, unless it does.
    pub fn witness(&self, name: &str) -> Option<&Witness> {
        match &self.requirements.iter().find(|(required, _)| required.name == name)?.1 {
            Monitored::Violated(witness) | Monitored::Pending(witness) => Some(witness),
            Monitored::Holds | Monitored::Vacuous => None,
        }
    }

    /// Returns the header of the run's trace, without what only a network has.
    pub(crate) fn header(&self, rounds: u16) -> Header {
        let experiment = &self.experiment;
        let descriptor = &experiment.descriptor;
        let protection = experiment.question.model.protect.filter(|code| !code.is_none());

        let mut faulty = Vec::new();
        for (process, summary) in (0..).zip(&self.processes) {
            if let Some(kind) = summary.fault {
                faulty.push(FaultyProcess { process, kind });
            }
        }

        let roles = self.plan.iter().flat_map(|plan| &plan.model.roles.0);
        let roles = roles.map(|role| quorate_trace::RoleRecord {
            count: role.processes.len() as u16,
            f: role.f,
            restarts: role.restarts,
        });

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
                protection: protection.map(|code| code.name()).unwrap_or_default(),
            },
            seed: self.plan.as_ref().map_or(experiment.seed(), |plan| plan.seed),
            build: env!("CARGO_PKG_VERSION").into(),
            observed: false,
            rounds,
            values: experiment.names.values.clone(),
            names: experiment.names.processes.clone(),
            roles: roles.collect(),
            settings: experiment.question.subject.set.clone(),
            mutant: experiment.question.subject.mutant.clone(),
            special: descriptor.special.map(|part| DistinguishedProcess {
                process: experiment.distinguished.0,
                part: part.into(),
            }),
            rules: header_rules(&descriptor.rules),
            faulty,
            reproduce: String::new(),
            time: None,
        }
    }

    /// Adds the run's events if they were recorded, and what only they show.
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

        // The outputs of a library are lines of text, which a witness quotes whole.
        let is_verbatim = self.experiment.capabilities.has_opaque_states();
        let mut overall = Outcome::Holds;
        let mut requirements = Vec::new();
        for (required, status) in &self.requirements {
            let outcome = match status {
                Monitored::Holds | Monitored::Vacuous if self.is_truncated() => {
                    Outcome::Inconclusive
                }
                Monitored::Holds => Outcome::Holds,
                Monitored::Vacuous => Outcome::NotTested,
                Monitored::Pending(_) => Outcome::Inconclusive,
                Monitored::Violated(_) => Outcome::Violated,
            };

            // Any violation decides the run. Only a promised requirement makes it inconclusive.
            let is_owed = outcome == Outcome::Inconclusive && required.promised;
            if outcome == Outcome::Violated || (overall == Outcome::Holds && is_owed) {
                overall = outcome;
            }

            let witness = self.witness(required.name).cloned().unwrap_or_default();
            requirements.push(RequirementVerdict {
                name: required.name.into(),
                text: required.text.into(),
                verdict: outcome,
                events: witness.events(&events, is_verbatim),
                witnesses: witness.processes,
                because: witness.because,
                class: Some(required.class),
                asks_if_reachable: required.asks_if_reachable,
            });
        }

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
        if self.experiment.descriptor.problem != <ReplicatedLog>::NAME {
            return None;
        }
        match event.drawing.output.as_ref()? {
            Term::Node(Node { name: "Leads", fields, .. }) => match fields[..] {
                [(_, Term::Int(term))] => Some(term),
                _ => None,
            },
            _ => None,
        }
    }

    /// Counts the outputs, and finds the last leader and the traitors that are caught.
    fn summarise(&mut self, events: &[quorate_trace::Event]) {
        let mut has_output = ProcessSet::new();
        // The process that has last announced that it leads, with its term and the time.
        let mut leader = None;
        // The time of that process's first crash after its announcement.
        let mut leader_crashed_at = None;
        // For each liar and evidence against it, the processes that have exposed it.
        let mut caught = BTreeMap::<_, ProcessSet>::new();

        for event in events {
            let who = Process(event.process);
            let at = event.at.unwrap_or(0);
            match &event.kind {
                EventKind::Decide { .. } | EventKind::Output { .. } => {
                    let is_first_output = has_output.insert(who);
                    if !is_first_output {
                        self.processes[who.index()].further_outputs += 1;
                    }
                    if let Some(term) = self.announced_term(event) {
                        leader = Some((who, term, at));
                        leader_crashed_at = None;
                    }
                }
                EventKind::Crash { .. } if leader.is_some_and(|(last, _, _)| last == who) => {
                    leader_crashed_at.get_or_insert(at);
                }
                EventKind::Expose { liar, evidence } => {
                    caught.entry((*liar, evidence.clone())).or_default().insert(who);
                }
                _ => {}
            }
        }

        let names = &self.experiment.names;
        if let Some((who, term, since)) = leader {
            if let Some(at) = leader_crashed_at {
                let term = term.to_string();
                self.notes.push(Note::Leaderless { who: names.process(who), term, at });
            } else {
                self.processes[who.index()].leads =
                    Some(format!("leads term {term} since {}", ms_text(since)));
            }
        }

        for ((liar, evidence), by) in caught {
            let liar = names.process(Process(liar));
            self.notes.push(Note::Caught { liar, by: names.list(by.iter()), evidence });
        }
    }
}
