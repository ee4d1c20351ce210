//! A protocol on a network, without its type: what every command about runs in time needs of it.

use std::sync::Arc;

use quorate_catalogue::{Configured, Inputs, Proposals, requests};
use quorate_checker::network::{self, Told};
use quorate_kernel::any::{
    Additions, AnyDatum, AnyMessage, AnyProblem, AnyProtocol, NO_SUCH_PROCESS,
};
use quorate_kernel::{
    Bits, Class, Cost, Faults, Group, Ledger, Message, Problem, Process, Protocol, Requirement,
    Rule, Setup, Tail, Timing, Value, worded,
};
use quorate_protocols::Terms;
use quorate_semantics::{Manner, Word};
use quorate_simulator::{
    Asked, Bounds, Instance, Judged, Letter, Next, Pending, Plan, Ran, Recorder, Refused, Runner,
    Said, Sizes, Swarm, Twin,
};
use quorate_trace::{Event, Time, Trace, What};

use super::demands::{Demanded, demanded};
use crate::input::experiment::Experiment;
use crate::input::letters::letter_text;
use crate::input::reading::ticks_text;
use crate::input::timed::{Timed, value_of};
use crate::input::written::Behaviour;
use quorate_cli::failure::Failure;

/// The most processes that a network is simulated for.
const PROCESSES_MAX: u16 = 2_000;

/// The number of events before which no run is given up, if the protocol names no time for that.
const EVENTS_MIN: u64 = 5_000;

/// A requirement, without the type of its problem.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    pub(crate) name: &'static str,
    pub(crate) text: &'static str,
    pub(crate) class: Class,
    /// True if the protocol promises it in this model.
    pub(crate) promised: bool,
}

/// An event that can come next, and the option that lets it come before everything else.
pub(crate) struct Coming {
    /// The time at which it comes otherwise, in ticks.
    pub(crate) due: u64,
    pub(crate) text: String,
    pub(crate) option: &'static str,
    pub(crate) value: String,
}

/// A run that was made and recorded.
pub(crate) struct Recorded {
    pub(crate) judged: Judged,
    /// What each process handed out first, for people, and when.
    pub(crate) decisions: Vec<Option<(String, u64)>>,
    pub(crate) events: Option<Vec<Event>>,
}

/// A protocol on a network, with everything that its runs need.
pub(crate) struct ProtocolRunner<'e> {
    experiment: &'e Experiment,
    protocol: Arc<dyn Configured>,
    instance: Instance<AnyProtocol, Proposals>,
    /// The names of the requirements that are not promised in this model.
    unpromised: Vec<&'static str>,
    /// See [`Demanded::left_out`].
    pub(crate) left_out: Vec<&'static str>,
    /// False if there are traitors, and the protocol declares no lies for them.
    pub(crate) declares_lies: bool,
}

/// The inputs of a single run. Where requests are asked at a time, nobody is given anything else
/// that nobody said.
pub(crate) fn inputs(experiment: &Experiment) -> Vec<Option<Value>> {
    let asked = experiment.timed.as_ref().is_some_and(|timed| !timed.asked.is_empty());
    match experiment.inputs.is_none() && asked {
        true => vec![None; experiment.group.size()],
        false => experiment.run_inputs(),
    }
}

impl<'e> ProtocolRunner<'e> {
    /// The place of an experiment.
    pub(crate) fn new(experiment: &'e Experiment) -> Result<Self, Failure> {
        let timed = experiment
            .timed
            .as_ref()
            .ok_or_else(|| Failure::internal("a run on a network needs an experiment in time"))?;
        refuse_large(experiment.group)?;
        let protocol = experiment.set_up(|| configured(experiment))?;
        let protocol: Arc<dyn Configured> = protocol.into();
        let group = experiment.group;
        let deadline_ticks = protocol.deadline_ticks(group);
        let conditions = &timed.conditions;
        // Where clocks do as somebody says, what rests on them is not promised.
        let clocks =
            timed.said.fault_events.iter().any(|(_, fault_event)| fault_event.is_of_clock());
        let timing =
            if clocks { conditions.timing.max(Timing::Partial) } else { conditions.timing };
        let terms = Terms {
            group,
            faults: experiment.faults,
            timing,
            links: conditions.links,
            restarts: conditions.restarts,
        };
        let dated = deadline_ticks.is_some();
        let known = AnyProtocol::requirements(protocol.config());
        let Demanded { requirements, unpromised, left_out } =
            demanded(experiment, known, terms, dated)?;
        let workload = workload(experiment, timed, Arc::clone(&protocol))?;
        let mut instance = Instance {
            group,
            config: protocol.config().with(experiment.additions()),
            requirements,
            deadline_ticks,
            swarm: swarm(experiment, timed, &*protocol),
            workload,
            flaw: experiment.flaw(),
        };
        let has_traitors = conditions.faults == Faults::Byzantine && conditions.faulty_max > 0;
        let lies = has_traitors.then(|| instance.cast().generic_lies()).flatten();
        let declares_lies = lies.is_none();
        // What honest processes send has their signatures, which a traitor cannot forge.
        if !experiment.card.signed {
            instance.config = instance.config.with(Additions { lies, ..experiment.additions() });
        }
        Ok(Self { experiment, protocol, instance, unpromised, left_out, declares_lies })
    }

    /// Whatever makes many runs.
    pub(crate) fn runner(&self) -> Box<dyn Runner + '_> {
        match self.declares_lies {
            true => (self.experiment.code.runner)(self.instance.cast()),
            // Generic lies are an addition to the configuration without its type.
            false => self.instance.cast().runner(),
        }
    }

    /// The run of a plan as far as it keeps within the bounds of a search, and the plan of that.
    pub(crate) fn run_within(
        &self,
        plan: Plan,
        bounds: Bounds,
        events_max: u64,
    ) -> Option<(Plan, Judged)> {
        let (plan, ran) = self.instance.cast().run_within(plan, bounds, events_max)?;
        Some((plan, self.instance.judged(&ran)))
    }

    /// See [`Plan::events_min`].
    pub(crate) fn events_min(&self) -> u64 {
        self.instance.swarm.said.events_min
    }

    /// What must hold.
    pub(crate) fn demands(&self) -> Vec<Demand> {
        let demand = |r: &Requirement<AnyProblem>| Demand {
            name: r.name,
            text: r.text,
            class: r.class,
            promised: !self.unpromised.contains(&r.name),
        };
        self.instance.requirements.iter().map(demand).collect()
    }

    /// The rules of the protocol.
    pub(crate) fn rules(&self) -> &[Rule] {
        &self.experiment.card.rules
    }

    /// The problem's name, and whether each process is to hand out one decision.
    pub(crate) fn problem(&self) -> (&'static str, bool) {
        let known = AnyProtocol::requirements(&self.instance.config);
        let has = |name: &str| known.iter().any(|one| one.name == name);
        (self.experiment.card.problem, has("termination") && !has("log-agreement"))
    }

    /// True if messages are signed.
    pub(crate) fn signed(&self) -> bool {
        self.experiment.card.signed
    }

    /// How long after the last failure all that is owed has come.
    pub(crate) fn calm_ticks(&self) -> u64 {
        self.instance.swarm.calm_ticks
    }

    /// How long a round lasts, for a synchronous protocol.
    pub(crate) fn round_ticks(&self) -> Option<u64> {
        self.protocol.round_ticks()
    }

    /// What is asked of whom if the processes, and further copies of some, are given these values,
    /// and what is asked beside.
    pub(crate) fn requests(&self, inputs: &[Option<Value>], twins: &[Twin]) -> Vec<Asked> {
        self.instance.requests(inputs, twins)
    }

    /// One run with its record.
    pub(crate) fn recorded(&self, plan: &Plan, recorder: Recorder) -> Recorded {
        self.told(self.instance.cast().recorded(plan, recorder))
    }

    /// A run, for people.
    fn told(&self, ran: Ran<AnyProtocol>) -> Recorded {
        let name = |value: Value| self.experiment.names.of(value);
        let first = |p: Process| {
            let decision = ran.ledger.decision(p);
            decision.map(|(output, at)| (AnyProblem::show(&output, &name), at))
        };
        let decisions = self.experiment.group.processes().map(first).collect();
        Recorded { judged: self.instance.judged(&ran), decisions, events: ran.events }
    }

    /// Follows a trace by its causes, as far as the protocol's code allows it.
    pub(crate) fn accepted(
        &self,
        trace: &Trace,
        time: &Time,
        recorder: Recorder,
    ) -> Result<Recorded, Refused> {
        let experiment = self.experiment;
        let mut texts: Vec<&str> = Vec::new();
        for event in &trace.events {
            if let What::Request { request, .. } = &event.what {
                texts.push(request);
            }
        }
        texts.sort_unstable();
        texts.dedup();
        let made = |inputs: &[Option<Value>]| {
            let made = requests(&*self.protocol, &experiment.setup(), inputs).into_iter();
            made.map(|(_, _, input)| input)
        };
        let mut inputs: Vec<AnyDatum> = made(&vec![None; self.instance.group.size()]).collect();
        for value in (0..experiment.domain.size).map(Value) {
            let name = experiment.names.of(value);
            // Some requests name no value, and are made only of who proposes one.
            if value.0 == 0 || texts.iter().any(|text| text.contains(&name)) {
                inputs.extend(made(&vec![Some(value); experiment.group.size()]));
            }
        }
        self.instance.cast().accept(trace, time, inputs, recorder).map(|ran| self.told(ran))
    }

    /// What the sender of a message says in its place, by the word that somebody wrote down.
    pub(crate) fn word(&self, plan: &Plan, letter: Letter, word: &str) -> Result<Word, Failure> {
        if word.is_empty() {
            return Ok(Word::Silence);
        }
        let names = &self.experiment.names;
        let domain = AnyProtocol::domain(&self.instance.config);
        let offered =
            self.instance.cast().offered(plan, letter).ok_or_else(|| never_sent(letter))?;
        let label = |said: &AnyMessage| said.label(&|value| names.of(value));
        let plain = |said: &AnyMessage| said.label(&|value| value.to_string());
        let mut words = offered.words.iter();
        let named = words.clone().find(|(_, said)| label(said) == word);
        if let Some((reading, _)) = named.or_else(|| words.find(|(_, said)| plain(said) == word)) {
            return Ok(Word::Reading(reading.clone()));
        }
        let width = offered.honest.bits(domain);
        let flipped = (0..width).find(|bit| {
            let mut garbled = offered.honest.clone();
            garbled.flip(*bit, domain);
            label(&garbled) == word || plain(&garbled) == word
        });
        if let Some(bit) = flipped {
            return Ok(Word::garbled(bit, width));
        }
        let some: Vec<String> = offered.words.iter().take(8).map(|(_, said)| label(said)).collect();
        let (who, to, place) = (letter.from, letter.to, letter_text(letter));
        let truth = label(&offered.honest);
        Err(Failure::usage(if some.is_empty() {
            format!(
                "{who} has no other word for {to} in place of {place} ({truth:?}): an empty one \
                 is silence"
            )
        } else {
            let list = some.join("; ");
            format!(
                "{who} cannot say {word:?} to {to} in place of {place} ({truth:?}); it can say \
                 {list}"
            )
        }))
    }

    /// The events that can come next at the end of a plan.
    pub(crate) fn pending(&self, plan: &Plan) -> Vec<Coming> {
        let names = &self.experiment.names;
        let at = plan.over_at + 1;
        let coming = |Pending { due, since, what }: Pending<AnyProtocol>| {
            let after = ticks_text(at - since);
            let (text, option, value) = match what {
                Next::Message(letter, message) => (
                    format!(
                        "{} gets {} from {}",
                        letter.to,
                        message.label(&|value| names.of(value)),
                        letter.from
                    ),
                    "--message",
                    format!("{}={after}", letter_text(letter)),
                ),
                Next::Timer(who, number, timer) => (
                    format!("timer {} of {who} goes off", worded(&timer, &|v| names.of(v))),
                    "--timeout",
                    format!("{who}#{number}={after}"),
                ),
            };
            Coming { due, text, option, value }
        };
        self.instance.cast().pending(plan).into_iter().map(coming).collect()
    }

    /// The sizes of the data of a run at the end of a plan.
    pub(crate) fn sizes(&self, plan: &Plan) -> Sizes {
        self.instance.cast().sizes(plan)
    }

    /// What a run without failures costs.
    pub(crate) fn cost(&self, inputs: &[Option<Value>]) -> Option<Cost> {
        self.protocol.cost(self.instance.group, inputs)
    }

    /// True if a requirement asks if messages were lost.
    pub(crate) fn counts_losses(&self) -> bool {
        self.experiment.card.counts_losses
    }

    /// The requirements that may be checked for one sender at a time.
    pub(crate) fn per_sender(&self) -> &'static [&'static str] {
        self.protocol.per_sender()
    }

    /// True if a requirement asks when somebody crashed.
    pub(crate) fn watches_crashes(&self) -> bool {
        self.experiment.card.watches_crashes
    }

    /// Searches every run, from where a search was stopped if it was kept.
    pub(crate) fn explore(
        &self,
        orders: &network::Orders,
        saved: Option<network::Saved>,
        progress: &quorate_checker::Progress,
    ) -> Told {
        network::ask(&self.instance.cast(), orders, saved, progress)
    }

    /// How likely it is that all have decided by each round, at the least and at the most.
    pub(crate) fn odds(
        &self,
        orders: &network::Orders,
        last: u32,
        progress: &quorate_checker::Progress,
    ) -> Result<network::Odds, &'static str> {
        network::odds(&self.instance.cast(), orders, last, progress)
    }

    /// Hands out runs that together reach a goal.
    pub(crate) fn export(
        &self,
        asked: (&network::Orders, network::Goal),
        progress: &quorate_checker::Progress,
        name: &dyn Fn(Value) -> String,
        take: &mut dyn FnMut(&[network::TestStep]),
    ) -> network::Cover {
        network::export(&self.instance.cast(), asked, progress, name, take)
    }

    /// Keeps a run undecided for so many steps.
    pub(crate) fn waver(
        &self,
        orders: &network::Orders,
        steps: usize,
    ) -> Option<network::Wavering> {
        network::waver(&self.instance.cast(), orders, steps)
    }

    /// The probability that somebody is undecided after so many rounds.
    pub(crate) fn tail(&self, inputs: &[Option<Value>], round: u32) -> Option<Tail> {
        self.protocol.tail(self.instance.group, inputs, round)
    }
}

/// A message that somebody spoke of, and that never comes.
pub(crate) fn never_sent(letter: Letter) -> Failure {
    let (from, to, place) = (letter.from, letter.to, letter_text(letter));
    Failure::usage(format!(
        "there is no message {place} in this run: {from} sends fewer to {to}, counted from 0"
    ))
}

/// Configures the protocol, and checks that its requests go to processes of the group.
fn configured(experiment: &Experiment) -> Result<Box<dyn Configured>, String> {
    let setup = experiment.setup();
    let protocol = (experiment.code.configure)(&setup)?;
    let made = requests(&*protocol, &setup, &experiment.run_inputs());
    match made.iter().find(|(_, who, _)| who.0 >= setup.group.n) {
        None => Ok(protocol),
        Some((_, who, _)) => Err(format!("a request is for {who}, {NO_SUCH_PROCESS}")),
    }
}

/// The inputs and the requests of runs.
fn workload(
    experiment: &Experiment,
    timed: &Timed,
    protocol: Arc<dyn Configured>,
) -> Result<Proposals, Failure> {
    let (setup, group) = (experiment.setup(), experiment.group);
    // What is asked for whatever the values are is asked once.
    let anyway = requests(&*protocol, &setup, &vec![None; group.size()]);
    let mut beside = Vec::new();
    for (at, process, value) in asked(experiment, timed)? {
        let alone: Vec<Option<Value>> =
            group.processes().map(|p| (p == process).then_some(value)).collect();
        let made = requests(&*protocol, &setup, &alone);
        let made = made.into_iter().filter(|one| !anyway.contains(one));
        beside.extend(made.map(|(after, who, input)| (at + after, who, input)));
    }
    let only = experiment.card.one_input.then_some(experiment.special);
    let inputs = match experiment.inputs {
        None if beside.is_empty() => Inputs::Drawn { only },
        _ => Inputs::Fixed(inputs(experiment)),
    };
    Ok(Proposals { protocol, setup, inputs, beside })
}

fn refuse_large(group: Group) -> Result<(), Failure> {
    if group.n <= PROCESSES_MAX {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "a network of {} processes is too large: take at most {PROCESSES_MAX}",
        group.n
    )))
}

/// The requests at a time, with their values read.
fn asked(experiment: &Experiment, timed: &Timed) -> Result<Vec<(u64, Process, Value)>, Failure> {
    let names = &experiment.names;
    let read = |(at, process, text): &(u64, Process, String)| {
        let value = value_of(text, names).filter(|v| experiment.domain.contains(*v));
        let value = value.ok_or_else(|| {
            let known = names.0.join(", ");
            Failure::usage(format!("{text:?} is not a value; the values are {known}"))
        })?;
        Ok((*at, *process, value))
    };
    timed.asked.iter().map(read).collect()
}

fn swarm(experiment: &Experiment, timed: &Timed, protocol: &dyn Configured) -> Swarm {
    let fixed = |behaviour: &Behaviour| match behaviour {
        Behaviour::Manner(manner) => *manner,
        Behaviour::Worst => Manner::Random,
    };
    let traitors: Vec<(Process, Manner)> =
        experiment.traitors.iter().map(|(who, how)| (*who, fixed(how))).collect();
    let mut conditions = timed.conditions.clone();
    conditions.flips_max = experiment.flips;
    let calm_ticks = protocol.calm_ticks(experiment.group);
    let said = timed.said(protocol.round_ticks());
    let is_together = protocol.begins_together() || experiment.is_asked_at_start;
    let is_open = experiment.is_own && calm_ticks == Setup::CALM_TICKS && said.over_at.is_none();
    Swarm {
        group: experiment.group,
        conditions,
        traitors: (!traitors.is_empty()).then_some(traitors),
        late_requests: !is_together && timed.asked.is_empty(),
        calm_ticks,
        said: Said { events_min: if is_open { EVENTS_MIN } else { 0 }, ..said },
    }
}
