//! One run in time, told as a trace and as a report.

mod aftermath;
mod told;
mod validated;

use std::time::Instant;

use quorate_kernel::{Breach, Faults, Process, Timing, Value, named, timed};
use quorate_semantics::{FaultEvent, Manner, header_rules};
use quorate_simulator::{Judged as Came, Outcome, Plan, RECORDED_MAX, Rate, Recorder};
use quorate_trace::{
    Closing, Event, Faulty, Header, Judged, SCHEMA, Special, Time, Trace, VERSION,
};

use self::aftermath::{Aftermath, leader, leaderless};
use self::told::{is_output, told};
use super::place::{self, Coming, Demand, ProtocolRunner, Recorded};
use super::reproduce;
use super::rounds::{exposed, protection_word};
use crate::input::experiment::Experiment;
use crate::input::timed::Timed;
use crate::input::written::Behaviour;
use crate::report::coverage::coverage_of;
use crate::report::{Judgment, ProcessLine, Report, Verdict, When};
use quorate_cli::failure::Failure;
use quorate_cli::text::{TICKS_PER_MS, grouped, ms_text};

/// An experiment in time, with its place.
pub(crate) struct NetworkRunner<'e> {
    pub(crate) experiment: &'e Experiment,
    pub(crate) timed: &'e Timed,
    pub(crate) place: ProtocolRunner<'e>,
    pub(crate) demands: Vec<Demand>,
}

/// The events that can come next at a time of a run, in ticks.
pub(crate) fn pending(experiment: &Experiment, at: u64) -> Result<Vec<Coming>, Failure> {
    let stage = NetworkRunner::new(experiment)?;
    if let Aftermath::Asked(more, _) = stage.aftermath()? {
        return NetworkRunner::new(&more)?.pending(at);
    }
    stage.pending(at)
}

/// Makes one run.
pub(crate) fn run(experiment: &Experiment) -> Result<Report, Failure> {
    let stage = NetworkRunner::new(experiment)?;
    stage.refuse_rounds()?;
    match stage.aftermath()? {
        Aftermath::None => stage.run(None),
        Aftermath::Late(note) => stage.run(Some(note)),
        Aftermath::Asked(more, note) => NetworkRunner::new(&more)?.run(Some(note)),
    }
}

impl<'e> NetworkRunner<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Result<Self, Failure> {
        let timed = experiment
            .timed
            .as_ref()
            .ok_or_else(|| Failure::internal("a run on a network needs an experiment in time"))?;
        let place = ProtocolRunner::new(experiment)?;
        let demands = place.demands();
        Ok(Self { experiment, timed, place, demands })
    }

    fn pending(&self, at: u64) -> Result<Vec<Coming>, Failure> {
        let (mut plan, _) = self.worst(self.plan()?);
        self.lie(&mut plan)?;
        (plan.over_at, plan.events_min) = (at, 0);
        Ok(self.place.pending(&plan))
    }

    /// Makes the run.
    fn run(&self, note: Option<String>) -> Result<Report, Failure> {
        let (mut plan, mut notes) = self.worst(self.plan()?);
        self.lie(&mut plan)?;
        notes.extend(self.unmet(&plan));
        notes.extend(note);
        self.end_when_done(&mut plan);
        let mut report = self.report(&plan, "run", &reproduce::command("run", self.experiment));
        report.notes.splice(0..0, notes);
        Ok(report)
    }

    /// A run of a protocol that has no last round ends by time.
    pub(crate) fn refuse_rounds(&self) -> Result<(), Failure> {
        let card = &self.experiment.card;
        if self.experiment.rounds.is_none() || card.in_rounds {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "{} does not run for a number of rounds: leave out --rounds (--until ends a run)",
            card.name
        )))
    }

    /// The plan of a single run.
    pub(crate) fn plan(&self) -> Result<Plan, Failure> {
        let (experiment, timed) = (self.experiment, self.timed);
        let mut plan = Plan::calm(experiment.seed, timed.conditions.clone(), 0);
        plan.link_model = timed.link_model.clone();
        plan.inputs = place::inputs(experiment);
        plan.requests = self.place.requests(&plan.inputs, &[]);
        let said = timed.said(self.place.round_ticks());
        plan.fault_events = said.fault_events;
        plan.sort();
        (plan.faulty, plan.fates) = (said.faulty, said.fates);
        (plan.choices, plan.plain_lots) = (said.choices, said.plain_lots);
        (plan.timers, plan.events_min) = (said.timers, self.place.events_min());
        for (process, behaviour) in &experiment.traitors {
            let manner = match behaviour {
                Behaviour::Manner(manner) => *manner,
                Behaviour::Worst => Manner::Random,
            };
            plan.traitors.push((*process, manner));
        }
        let last = plan.troubled_until();
        let last_asked = plan.requests.last().map_or(0, |one| one.at);
        let loses = plan.link_model.loss != Rate::NEVER || plan.link_model.again != Rate::NEVER;
        let stretch = match timed.conditions.timing {
            Timing::Asynchronous => u64::from(plan.link_model.slow_factor),
            _ => 1,
        };
        let calm_ticks = self.place.calm_ticks().saturating_mul(stretch);
        let unsaid = if loses { 20 * timed.conditions.delay_ticks } else { 0 };
        plan.calm_from = timed.calm_from.unwrap_or(unsaid.max(last));
        plan.over_at =
            timed.said.over_at.unwrap_or(plan.calm_from.max(last_asked).saturating_add(calm_ticks));
        self.refuse_too_many(&plan)?;
        Ok(plan)
    }

    /// Puts single lies into a plan: the words are looked up one after the other, since each may
    /// change what is said after it.
    fn lie(&self, plan: &mut Plan) -> Result<(), Failure> {
        for (letter, word) in &self.timed.lies {
            let word = self.place.word(plan, *letter, word)?;
            plan.lies.insert(*letter, word);
        }
        Ok(())
    }

    /// What was said of messages that are never sent.
    fn unmet(&self, plan: &Plan) -> Vec<String> {
        let said = &self.timed.said.fates;
        if said.is_empty() {
            return Vec::new();
        }
        let sent = self.place.runner().fates(plan);
        let never = said.keys().filter(|letter| !sent.contains_key(letter));
        never.map(|letter| place::never_sent(*letter).text).collect()
    }

    /// The model grants so many failures, and no more.
    fn refuse_too_many(&self, plan: &Plan) -> Result<(), Failure> {
        let conditions = &self.timed.conditions;
        let back = |who: Process, from: usize| {
            conditions.restarts
                && plan.fault_events[from..]
                    .iter()
                    .any(|(_, fault_event)| *fault_event == FaultEvent::Restart { process: who })
        };
        let dead = plan.fault_events.iter().enumerate().filter_map(|(place, (_, fault_event))| {
            match fault_event {
                FaultEvent::Crash { process, .. } if !back(*process, place) => Some(*process),
                _ => None,
            }
        });
        let liars = plan.traitors.iter().map(|one| one.0);
        let mut failed: Vec<Process> =
            dead.chain(liars).chain(plan.faulty.iter().copied()).collect();
        failed.sort();
        failed.dedup();
        if failed.len() <= usize::from(conditions.faulty_max) {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "{} processes fail for good, and f is {}: take -f {}",
            failed.len(),
            conditions.faulty_max,
            failed.len()
        )))
    }

    pub(crate) fn recorder(&self) -> Recorder {
        let names = self.experiment.names.clone();
        let (_, decisions) = self.place.problem();
        Recorder::new(self.experiment.group.n, names, self.place.rules(), decisions)
    }

    /// One run with its record.
    pub(crate) fn recorded(&self, plan: &Plan) -> Recorded {
        self.place.recorded(plan, self.recorder())
    }

    /// A run as a report, with the command that makes it again.
    pub(crate) fn report(&self, plan: &Plan, command: &'static str, reproduce: &str) -> Report {
        let (experiment, started) = (self.experiment, Instant::now());
        let mut recorded = self.recorded(plan);
        let events = recorded.events.take();
        let outcome = &recorded.judged.outcome;
        let mut report = self.blank(command, self.verdict_of(&recorded.judged));
        report.requirements = self.judgments(&recorded.judged);
        report.cost = Some(quorate_semantics::Cost {
            rounds: outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: outcome.messages,
            items: outcome.messages,
            bits: outcome.bits,
        });
        let undisturbed = plan.fault_events.is_empty()
            && plan.traitors.is_empty()
            && plan.faulty.is_empty()
            && plan.twins.is_empty()
            && outcome.lost == 0
            && outcome.end.settled
            && experiment.rounds.is_none();
        if undisturbed && self.timed.asked.is_empty() {
            report.expected_cost = self.place.cost(&plan.inputs);
        }
        report.processes = self.processes(plan, &recorded, events.as_deref());
        report.coverage = coverage_of(self.place.rules(), outcome.cited);
        report.notes = self.notes(plan, &recorded.judged);
        report.notes.extend(events.as_deref().and_then(leaderless));
        report.trace = events.map(|events| self.trace(plan, &recorded, events, reproduce));
        report.notes.extend(exposed(report.trace.as_ref()));
        report.notes.extend(report.trace.is_none().then(too_long));
        report.reproduce = reproduce.into();
        report.seconds = started.elapsed().as_secs_f64();
        report
    }

    /// What is worth saying of a run beside its verdict.
    fn notes(&self, plan: &Plan, judged: &Came) -> Vec<String> {
        let outcome = &judged.outcome;
        let mut notes = Vec::new();
        if outcome.broken > 0 {
            notes.push(format!(
                "The protocol assumes synchronous rounds, but {} messages arrived outside their \
                 round.",
                outcome.broken
            ));
        }
        if outcome.cut {
            let events = grouped(outcome.events.into());
            notes.push(format!("The run was cut off after {events} events: it may never end."));
        }
        notes.extend(self.given_up(plan, judged));
        if !outcome.end.settled && !judged.open.is_empty() {
            notes.push(format!(
                "The run stopped at {}. Promises that were still open then were not judged.",
                ms_text(outcome.end.over_at)
            ));
        }
        notes
    }

    /// The note on a user's protocol that violates liveness only if it never does what it had not
    /// done when its run was given up.
    pub(crate) fn given_up(&self, plan: &Plan, judged: &Came) -> Option<String> {
        let is_live = |(place, _): &(usize, Breach)| self.demands[*place].class.is_liveness();
        let is_guess = !judged.outcome.quiet && plan.circle.is_none() && self.experiment.is_own;
        (is_guess && judged.breaches.iter().any(is_live)).then(|| {
            format!(
                "The run had not ended by {}, and is judged as if it never would. If the protocol \
                 needs longer, raise Protocol::calm_ticks.",
                ms_text(judged.outcome.end.over_at)
            )
        })
    }

    /// The faults of the model in a word; none if nobody may fail.
    pub(crate) fn faults(&self) -> String {
        let conditions = &self.timed.conditions;
        match conditions.faulty_max == 0 && !conditions.restarts {
            true => "none".into(),
            false => conditions.word(),
        }
    }

    pub(crate) fn blank(&self, command: &'static str, verdict: Verdict) -> Report {
        Report {
            timing: self.timed.conditions.timing,
            in_time: true,
            faults: self.faults(),
            ..Report::new(self.experiment, command, verdict)
        }
    }

    /// The verdict on a run. What nobody promised may break it, and need not have come by its end.
    pub(crate) fn verdict_of(&self, came: &Came) -> Verdict {
        let is_owed = |(place, _): &(usize, Breach)| {
            self.demands.get(*place).is_none_or(|demand| demand.promised)
        };
        match (came.breaches.is_empty(), came.open.iter().any(is_owed)) {
            (false, _) => Verdict::Violated,
            (true, true) => Verdict::Inconclusive,
            (true, false) => Verdict::Holds,
        }
    }

    /// What is said of every requirement after a run.
    pub(crate) fn judgments(&self, came: &Came) -> Vec<Judgment> {
        self.lines(&came.breaches, &came.open)
    }

    /// The lines of requirements, some of which broke and of some of which nothing can be said.
    pub(crate) fn lines(
        &self,
        breaches: &[(usize, Breach)],
        open: &[(usize, Breach)],
    ) -> Vec<Judgment> {
        let line = |(at, demand): (usize, &Demand)| {
            let of = |all: &[(usize, Breach)]| {
                all.iter().find(|(place, _)| *place == at).map(|(_, breach)| breach.clone())
            };
            let (broken, open) = (of(breaches), of(open));
            let verdict = match (&broken, &open) {
                (Some(_), _) => Verdict::Violated,
                (None, Some(_)) => Verdict::Inconclusive,
                (None, None) => Verdict::Holds,
            };
            let breach = broken.as_ref().or(open.as_ref());
            Judgment {
                name: demand.name,
                text: demand.text,
                class: demand.class,
                promised: demand.promised,
                verdict,
                witnesses: breach.map(witnesses).unwrap_or_default(),
                because: breach.map(|breach| self.said(breach)).unwrap_or_default(),
                remark: String::new(),
            }
        };
        self.demands.iter().enumerate().map(line).collect()
    }

    /// What a breach shows, values by name.
    pub(crate) fn said(&self, breach: &Breach) -> String {
        let text = timed(&breach.text, &ms_text);
        named(&text, &|value| self.experiment.names.of(value))
    }

    fn faulty_list(&self, outcome: &Outcome) -> Vec<Faulty> {
        let kind = |p: Process| match self.timed.conditions.faults {
            _ if outcome.end.liars.contains(p) => "traitor",
            Faults::Omission | Faults::GeneralOmission => "omission",
            _ => "crash",
        };
        let failed = outcome.end.faulty.iter().map(|p| (p, kind(p)));
        let hit = outcome.hit.iter().filter(|p| outcome.end.correct(*p)).map(|p| (p, "flip"));
        failed.chain(hit).map(|(p, kind)| Faulty { process: p.0, kind: kind.into() }).collect()
    }

    fn processes(
        &self,
        plan: &Plan,
        recorded: &Recorded,
        events: Option<&[Event]>,
    ) -> Vec<ProcessLine> {
        let asked = |p: Process| plan.requests.iter().any(|one| one.process == p);

        let faulty = self.faulty_list(&recorded.judged.outcome);
        let name = |value: Value| self.experiment.names.of(value);
        let leader = leader(events.unwrap_or_default());
        let leads = |who: Process| {
            let leads = leader.filter(|one| one.process == who.0 && one.crashed.is_none())?;
            Some(format!("leads term {} since {}", leads.term, ms_text(leads.since)))
        };
        let line = |p: Process| {
            let kind = faulty.iter().find(|faulty| faulty.process == p.0);
            let decision = recorded.decisions.get(p.index()).cloned().flatten();
            let outputs = events.unwrap_or_default().iter().filter(|event| is_output(event, p.0));
            ProcessLine {
                process: p.0,
                faulty: kind.is_some_and(|faulty| faulty.kind != "flip"),
                fault: kind.map(|faulty| faulty.kind.clone()),
                input: plan.inputs.get(p.index()).copied().flatten().filter(|_| asked(p)).map(name),
                at: decision.as_ref().map(|(_, at)| When::Ticks(*at)),
                output: decision.map(|(output, _)| output),
                more: outputs.count().saturating_sub(1),
                leads: leads(p),
            }
        };
        self.experiment.group.processes().map(line).collect()
    }

    /// What stands at the head of the trace of a real process, and which requirements it is to be
    /// judged by: as of a run without failures, but for traitors.
    pub(crate) fn part(&self) -> Result<(Header, Closing), Failure> {
        let plan = self.plan()?;
        let recorded = self.recorded(&plan);
        let trace = self.trace(&plan, &recorded, Vec::new(), "");
        Ok((trace.header, self::unjudged(trace.closing)))
    }

    /// A run as a trace.
    pub(crate) fn trace(
        &self,
        plan: &Plan,
        recorded: &Recorded,
        events: Vec<Event>,
        reproduce: &str,
    ) -> Trace {
        let outcome = &recorded.judged.outcome;
        let header = self.header(plan, outcome, reproduce);
        let lines = self.judgments(&recorded.judged);
        let closing = Closing {
            verdict: self.verdict_of(&recorded.judged).word().into(),
            requirements: lines.iter().map(|line| told(line, &events)).collect(),
            rounds: outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: outcome.messages,
            bits: outcome.bits,
            done_at: outcome.done_at,
        };
        Trace { header, events, closing }
    }

    fn header(&self, plan: &Plan, outcome: &Outcome, reproduce: &str) -> Header {
        let experiment = self.experiment;
        let conditions = &plan.conditions;
        let inputs = plan.inputs.iter().map(|input| input.map(|v| experiment.names.of(v)));
        let asks = self.timed.asked.iter();
        let asks = asks.map(|(at, who, value)| format!("{who}@{at}us={value}")).collect();
        let time = Time {
            ticks_per_ms: TICKS_PER_MS,
            delay_ticks: conditions.delay_ticks,
            calm_from: plan.calm_from,
            over_at: outcome.end.over_at,
            round_ticks: self.place.round_ticks(),
            links: conditions.links.word().into(),
            fifo: conditions.fifo,
            once: experiment.is_once,
            restarts: conditions.restarts,
            forgetful: conditions.forgetful,
            settled: outcome.end.settled,
            plan: plan.written(inputs.collect(), asks),
        };
        let special = experiment.card.special;
        Header {
            schema: SCHEMA.into(),
            version: VERSION,
            protocol: experiment.card.name.into(),
            problem: self.place.problem().0.into(),
            n: experiment.group.n,
            f: experiment.group.f,
            model: quorate_trace::Model {
                timing: conditions.timing.word().into(),
                faults: conditions.word(),
                signed: self.place.signed(),
                protection: protection_word(experiment.protection),
            },
            seed: plan.seed,
            build: env!("CARGO_PKG_VERSION").into(),
            rounds: experiment.rounds.filter(|_| experiment.card.in_rounds).unwrap_or(0),
            values: experiment.names.0.clone(),
            settings: experiment.settings.iter().cloned().collect(),
            mutant: experiment.mutant.as_ref().map(|piece| piece.id.clone()),
            special: special
                .map(|part| Special { process: experiment.special.0, part: part.into() }),
            rules: header_rules(self.place.rules()),
            faulty: self.faulty_list(outcome),
            reproduce: reproduce.into(),
            time: Some(time),
        }
    }
}

/// That there is no record of a run.
pub(crate) fn too_long() -> String {
    format!("The run has more than {RECORDED_MAX} events, so it cannot be drawn or saved.")
}

fn witnesses(breach: &Breach) -> Vec<u16> {
    breach.witnesses.iter().map(|p| p.0).collect()
}

/// A closing that says which requirements are to be judged, and judges none.
pub(crate) fn unjudged(closing: Closing) -> Closing {
    let open = |one: Judged| Judged { verdict: "inconclusive".into(), ..one };
    Closing {
        verdict: "inconclusive".into(),
        requirements: closing.requirements.into_iter().map(open).collect(),
        rounds: 0,
        messages: 0,
        bits: 0,
        done_at: None,
    }
}
