//! Simulates one run in timed message passing and converts it into a trace and a report.

mod counterexamples;
mod faults_after_completion;
mod trace_verdicts;

use std::time::Instant;

use quorate_kernel::{
    Faults, Process, Timing, Value, Violation, substitute_names, substitute_times,
};
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent, header_rules};
use quorate_simulator::{
    CheckedRun, MessageOutcome, NEVER, Probability, RECORDED_MAX, RunOutcome, RunPlan,
    TraceRecorder,
};
use quorate_trace::{
    DistinguishedProcess, Event, FaultyProcess, Footer, Header, RequirementVerdict, SCHEMA,
    TimingAssumptions, Trace, VERSION,
};

use self::faults_after_completion::{LateFaultAction, last_leader, leaderless_note};
use self::trace_verdicts::{is_output, trace_verdict};
use super::protocol_runner::{self, PendingEvent, ProtocolRunner, RecordedRun, RequirementInfo};
use super::reproduce_command;
use super::rounds_runner::{exposure_notes, protection_name};
use crate::input::experiment::ExperimentConfig;
use crate::input::scripted_fault::TraitorBehaviour;
use crate::input::timed_options::TimedNetworkModel;
use crate::report::coverage::coverage_of;
use crate::report::{
    EventTime, ProcessOutcomeSummary, RequirementResult, Verdict, VerificationReport,
};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::{TICKS_PER_MS, grouped, ms_text};

/// Simulates or model-checks one configured protocol in timed message passing, and builds the
/// reports.
pub(crate) struct NetworkRunner<'e> {
    pub(crate) experiment: &'e ExperimentConfig,
    pub(crate) timed: &'e TimedNetworkModel,
    pub(crate) protocol: ProtocolRunner<'e>,
    pub(crate) requirements: Vec<RequirementInfo>,
}

/// Simulates the configured run up to time `at` (in ticks) and returns the deliveries and timeouts
/// that are then pending.
pub(crate) fn pending(
    experiment: &ExperimentConfig,
    at: u64,
) -> Result<Vec<PendingEvent>, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    if let LateFaultAction::AddRequest(more, _) = runner.late_fault_action()? {
        return NetworkRunner::new(&more)?.pending(at);
    }
    runner.pending(at)
}

/// Simulates one run of the configured protocol in timed message passing and returns its report.
pub(crate) fn run(experiment: &ExperimentConfig) -> Result<VerificationReport, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    runner.reject_rounds_option()?;
    match runner.late_fault_action()? {
        LateFaultAction::None => runner.run(None),
        LateFaultAction::Warn(note) => runner.run(Some(note)),
        LateFaultAction::AddRequest(more, note) => NetworkRunner::new(&more)?.run(Some(note)),
    }
}

impl<'e> NetworkRunner<'e> {
    pub(crate) fn new(experiment: &'e ExperimentConfig) -> Result<Self, CommandError> {
        let timed = experiment.timed.as_ref().ok_or_else(|| {
            CommandError::internal("a message-passing run needs a timed experiment")
        })?;
        let protocol = ProtocolRunner::new(experiment)?;
        let requirements = protocol.requirements();
        Ok(Self { experiment, timed, protocol, requirements })
    }

    fn pending(&self, at: u64) -> Result<Vec<PendingEvent>, CommandError> {
        let (mut plan, _) = self.worst_case_plan(self.plan()?);
        self.apply_scripted_lies(&mut plan)?;
        (plan.end_time, plan.events_min) = (at, 0);
        Ok(self.protocol.pending(&plan))
    }

    /// Simulates the run and returns its report, adding `note` if given.
    fn run(&self, note: Option<String>) -> Result<VerificationReport, CommandError> {
        let (mut plan, mut notes) = self.worst_case_plan(self.plan()?);
        self.apply_scripted_lies(&mut plan)?;
        notes.extend(self.unsent_message_notes(&plan));
        notes.extend(note);
        self.end_when_done(&mut plan);
        let mut report =
            self.report(&plan, "run", &reproduce_command::command("run", self.experiment));
        report.notes.splice(0..0, notes);
        Ok(report)
    }

    /// Rejects `--rounds` for a protocol that is not round-based: its runs end at a time limit.
    pub(crate) fn reject_rounds_option(&self) -> Result<(), CommandError> {
        let descriptor = &self.experiment.descriptor;
        if self.experiment.rounds.is_none() || descriptor.in_rounds {
            return Ok(());
        }
        Err(CommandError::usage(format!(
            "{} does not run for a number of rounds: leave out --rounds (--until ends a run)",
            descriptor.name
        )))
    }

    /// Builds the simulator's plan (inputs, fault schedule, GST and end time) for a single run from
    /// the scripted inputs and faults.
    pub(crate) fn plan(&self) -> Result<RunPlan, CommandError> {
        let (experiment, timed) = (self.experiment, self.timed);
        let mut plan = RunPlan::fault_free(experiment.seed, timed.conditions.clone(), 0);
        plan.link_model = timed.link_model.clone();
        plan.inputs = protocol_runner::inputs(experiment);
        plan.requests = self.protocol.requests(&plan.inputs, &[]);
        let scripted = timed.script_with_round_crashes(self.protocol.round_ticks());
        plan.fault_events = scripted.fault_events;
        plan.sort();
        (plan.faulty, plan.message_outcomes) = (scripted.faulty, scripted.message_outcomes);
        (plan.choices, plan.default_choices) = (scripted.choices, scripted.default_choices);
        (plan.timers, plan.events_min) = (scripted.timers, self.protocol.events_min());
        for (process, behaviour) in &experiment.traitors {
            let strategy = match behaviour {
                TraitorBehaviour::Strategy(strategy) => *strategy,
                TraitorBehaviour::Worst => ByzantineStrategy::Random,
            };
            plan.traitors.push((*process, strategy));
        }
        let last = plan.last_fault_end();
        let last_request = plan.requests.last().map_or(0, |one| one.at);
        let loses = plan.link_model.loss != Probability::NEVER
            || plan.link_model.duplication != Probability::NEVER;
        let stretch = match timed.conditions.timing {
            Timing::Asynchronous => u64::from(plan.link_model.slow_factor),
            _ => 1,
        };
        let recovery_ticks = self.protocol.recovery_ticks().saturating_mul(stretch);
        let default_gst = if loses { 20 * timed.conditions.delay_ticks } else { 0 };
        plan.gst = timed.gst.unwrap_or(default_gst.max(last));
        // Liveness is not due while a message that the user has delayed may be on its way. One
        // such message may cause the next, so their delays add up.
        let delays = plan.message_outcomes.values().map(|outcome| match *outcome {
            MessageOutcome::Arrives(delay) | MessageOutcome::Duplicated(delay, _) => delay,
            _ => 0,
        });
        let delays = delays.filter(|delay| *delay < NEVER);
        let due =
            delays.chain([recovery_ticks]).fold(plan.gst.max(last_request), u64::saturating_add);
        plan.end_time = timed.scripted.end_time.unwrap_or(due);
        self.reject_too_many_faults(&plan)?;
        Ok(plan)
    }

    /// Adds the scripted Byzantine messages to the simulator's plan of a run. They are resolved in
    /// order, since each may change the messages that follow.
    fn apply_scripted_lies(&self, plan: &mut RunPlan) -> Result<(), CommandError> {
        for (message_id, lie) in &self.timed.lies {
            let lie = self.protocol.resolve_lie(plan, *message_id, lie)?;
            plan.lies.insert(*message_id, lie);
        }
        Ok(())
    }

    /// Returns a note for each message whose delay or loss the user scripted, but which is never
    /// sent.
    fn unsent_message_notes(&self, plan: &RunPlan) -> Vec<String> {
        let scripted = &self.timed.scripted.message_outcomes;
        if scripted.is_empty() {
            return Vec::new();
        }
        let sent = self.protocol.runner().message_outcomes(plan);
        let never = scripted.keys().filter(|message_id| !sent.contains_key(message_id));
        never.map(|message_id| protocol_runner::never_sent(*message_id).text).collect()
    }

    /// Returns an error if more processes fail permanently than the model allows.
    fn reject_too_many_faults(&self, plan: &RunPlan) -> Result<(), CommandError> {
        let conditions = &self.timed.conditions;
        let restarts_later = |who: Process, from: usize| {
            conditions.restarts
                && plan.fault_events[from..]
                    .iter()
                    .any(|(_, fault_event)| *fault_event == FaultEvent::Restart { process: who })
        };
        let dead = plan.fault_events.iter().enumerate().filter_map(|(index, (_, fault_event))| {
            match fault_event {
                FaultEvent::Crash { process, .. } if !restarts_later(*process, index) => {
                    Some(*process)
                }
                _ => None,
            }
        });
        let traitors = plan.traitors.iter().map(|one| one.0);
        let mut failed: Vec<Process> =
            dead.chain(traitors).chain(plan.faulty.iter().copied()).collect();
        failed.sort();
        failed.dedup();
        if failed.len() <= usize::from(conditions.faulty_max) {
            return Ok(());
        }
        Err(CommandError::usage(format!(
            "{} processes fail permanently, but f is {}: take -f {}",
            failed.len(),
            conditions.faulty_max,
            failed.len()
        )))
    }

    pub(crate) fn recorder(&self) -> TraceRecorder {
        let names = self.experiment.names.clone();
        let (_, decisions) = self.protocol.problem();
        TraceRecorder::new(self.experiment.group.n, names, self.protocol.rules(), decisions)
    }

    /// Simulates the run that `plan` describes and records its events.
    pub(crate) fn recorded(&self, plan: &RunPlan) -> RecordedRun {
        self.protocol.recorded(plan, self.recorder())
    }

    /// Simulates the run that `plan` describes and builds its report. `reproduce` is the command
    /// that repeats the run.
    pub(crate) fn report(
        &self,
        plan: &RunPlan,
        command: &'static str,
        reproduce: &str,
    ) -> VerificationReport {
        let (experiment, started) = (self.experiment, Instant::now());
        let mut recorded = self.recorded(plan);
        let events = recorded.events.take();
        let outcome = &recorded.checked.outcome;
        let mut report = self.empty_report(command, self.verdict_of(&recorded.checked));
        report.requirements = self.judgments(&recorded.checked);
        report.cost = Some(quorate_simulator::semantics::SynchronousRunCost {
            rounds: outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: outcome.messages,
            items: outcome.messages,
            bits: outcome.bits,
        });
        let is_fault_free = plan.fault_events.is_empty()
            && plan.traitors.is_empty()
            && plan.faulty.is_empty()
            && plan.twins.is_empty()
            && outcome.lost == 0
            && outcome.end.complete
            && experiment.rounds.is_none();
        if is_fault_free && self.timed.requests.is_empty() {
            report.expected_cost = self.protocol.cost(&plan.inputs);
        }
        report.processes = self.processes(plan, &recorded, events.as_deref());
        report.coverage = coverage_of(self.protocol.rules(), outcome.cited);
        report.notes = self.notes(plan, &recorded.checked);
        report.notes.extend(events.as_deref().and_then(leaderless_note));
        report.trace = events.map(|events| self.trace(plan, &recorded, events, reproduce));
        report.notes.extend(exposure_notes(report.trace.as_ref()));
        report.notes.extend(report.trace.is_none().then(too_long_note));
        report.reproduce = reproduce.into();
        report.seconds = started.elapsed().as_secs_f64();
        report
    }

    /// Returns notes on violated timing assumptions, truncation and undecided liveness
    /// requirements.
    fn notes(&self, plan: &RunPlan, checked: &CheckedRun) -> Vec<String> {
        let outcome = &checked.outcome;
        let mut notes = Vec::new();
        if outcome.broken_assumptions > 0 {
            notes.push(format!(
                "The protocol assumes synchronous rounds, but {} messages arrived outside their \
                 round.",
                outcome.broken_assumptions
            ));
        }
        if outcome.truncated {
            let events = grouped(outcome.events.into());
            notes.push(format!("The run was cut off after {events} events: it may never end."));
        }
        notes.extend(self.liveness_timeout_note(plan, checked));
        if !outcome.end.complete && !checked.undecided.is_empty() {
            notes.push(format!(
                "The run stopped at {}. Pending liveness requirements were not judged.",
                ms_text(outcome.end.end_time)
            ));
        }
        notes
    }

    /// Returns a warning if a liveness violation of a user's protocol rests only on the run's time
    /// limit.
    pub(crate) fn liveness_timeout_note(
        &self,
        plan: &RunPlan,
        checked: &CheckedRun,
    ) -> Option<String> {
        let is_live =
            |(index, _): &(usize, Violation)| self.requirements[*index].class.is_liveness();
        let is_guess = !checked.outcome.quiescent
            && plan.cycle_start.is_none()
            && self.experiment.is_user_defined;
        (is_guess && checked.violations.iter().any(is_live)).then(|| {
            format!(
                "The run had not ended by {}, and is judged as if it never would. If the protocol \
                 needs longer, raise Protocol::recovery_ticks.",
                ms_text(checked.outcome.end.end_time)
            )
        })
    }

    /// Returns the name of the fault model, or `none` if no process may fail or restart.
    pub(crate) fn faults(&self) -> String {
        let conditions = &self.timed.conditions;
        match conditions.faulty_max == 0 && !conditions.restarts {
            true => "none".into(),
            false => conditions.name(),
        }
    }

    pub(crate) fn empty_report(
        &self,
        command: &'static str,
        verdict: Verdict,
    ) -> VerificationReport {
        VerificationReport {
            timing: self.timed.conditions.timing,
            is_timed: true,
            faults: self.faults(),
            ..VerificationReport::new(self.experiment, command, verdict)
        }
    }

    /// Returns the overall verdict of a run. Any violation counts, but a pending liveness
    /// obligation makes it inconclusive only if the protocol claims that requirement.
    pub(crate) fn verdict_of(&self, checked_run: &CheckedRun) -> Verdict {
        let is_claimed = |(index, _): &(usize, Violation)| {
            self.requirements.get(*index).is_none_or(|requirement| requirement.promised)
        };
        match (checked_run.violations.is_empty(), checked_run.undecided.iter().any(is_claimed)) {
            (false, _) => Verdict::Violated,
            (true, true) => Verdict::Inconclusive,
            (true, false) => Verdict::Holds,
        }
    }

    /// Returns the verdict on each requirement after a run.
    pub(crate) fn judgments(&self, checked_run: &CheckedRun) -> Vec<RequirementResult> {
        self.requirement_lines(&checked_run.violations, &checked_run.undecided)
    }

    /// Builds one report line per requirement: violated if in `violations`, inconclusive if in
    /// `open`, and holding otherwise.
    pub(crate) fn requirement_lines(
        &self,
        violations: &[(usize, Violation)],
        open: &[(usize, Violation)],
    ) -> Vec<RequirementResult> {
        let line = |(at, requirement): (usize, &RequirementInfo)| {
            let of = |all: &[(usize, Violation)]| {
                all.iter().find(|(index, _)| *index == at).map(|(_, violation)| violation.clone())
            };
            let (violated, open) = (of(violations), of(open));
            let verdict = match (&violated, &open) {
                (Some(_), _) => Verdict::Violated,
                (None, Some(_)) => Verdict::Inconclusive,
                (None, None) => Verdict::Holds,
            };
            let violation = violated.as_ref().or(open.as_ref());
            RequirementResult {
                name: requirement.name,
                text: requirement.text,
                class: requirement.class,
                promised: requirement.promised,
                verdict,
                witnesses: violation.map(witnesses).unwrap_or_default(),
                because: violation
                    .map(|violation| self.violation_text(violation))
                    .unwrap_or_default(),
                remark: String::new(),
            }
        };
        self.requirements.iter().enumerate().map(line).collect()
    }

    /// Formats a violation, substituting value names and times.
    pub(crate) fn violation_text(&self, violation: &Violation) -> String {
        let text = substitute_times(&violation.text, &ms_text);
        substitute_names(&text, &|value| self.experiment.names.of(value))
    }

    fn faulty_list(&self, outcome: &RunOutcome) -> Vec<FaultyProcess> {
        let kind = |p: Process| match self.timed.conditions.faults {
            _ if outcome.end.byzantine.contains(p) => "traitor",
            Faults::Omission | Faults::GeneralOmission => "omission",
            _ => "crash",
        };
        let failed = outcome.end.faulty.iter().map(|p| (p, kind(p)));
        let hit = outcome.hit.iter().filter(|p| outcome.end.correct(*p)).map(|p| (p, "flip"));
        failed
            .chain(hit)
            .map(|(p, kind)| FaultyProcess { process: p.0, kind: kind.into() })
            .collect()
    }

    fn processes(
        &self,
        plan: &RunPlan,
        recorded: &RecordedRun,
        events: Option<&[Event]>,
    ) -> Vec<ProcessOutcomeSummary> {
        let has_request = |p: Process| plan.requests.iter().any(|one| one.process == p);

        let faulty = self.faulty_list(&recorded.checked.outcome);
        let name = |value: Value| self.experiment.names.of(value);
        let leader = last_leader(events.unwrap_or_default());
        let leads = |who: Process| {
            let leads = leader.filter(|one| one.process == who.0 && one.crashed.is_none())?;
            Some(format!("leads term {} since {}", leads.term, ms_text(leads.since)))
        };
        let line = |p: Process| {
            let kind = faulty.iter().find(|faulty| faulty.process == p.0);
            let decision = recorded.decisions.get(p.index()).cloned().flatten();
            let outputs = events.unwrap_or_default().iter().filter(|event| is_output(event, p.0));
            ProcessOutcomeSummary {
                process: p.0,
                faulty: kind.is_some_and(|faulty| faulty.kind != "flip"),
                fault: kind.map(|faulty| faulty.kind.clone()),
                input: plan
                    .inputs
                    .get(p.index())
                    .copied()
                    .flatten()
                    .filter(|_| has_request(p))
                    .map(name),
                at: decision.as_ref().map(|(_, at)| EventTime::Ticks(*at)),
                output: decision.map(|(output, _)| output),
                further_outputs: outputs.count().saturating_sub(1),
                leads: leads(p),
            }
        };
        self.experiment.group.processes().map(line).collect()
    }

    /// Returns the header and the verdict-free footer for the trace of a real process. They are
    /// those of a run without faults other than the specified traitors.
    pub(crate) fn node_trace_template(&self) -> Result<(Header, Footer), CommandError> {
        let plan = self.plan()?;
        let recorded = self.recorded(&plan);
        let trace = self.trace(&plan, &recorded, Vec::new(), "");
        Ok((trace.header, self::without_verdicts(trace.footer)))
    }

    /// Assembles the trace of a recorded run.
    pub(crate) fn trace(
        &self,
        plan: &RunPlan,
        recorded: &RecordedRun,
        events: Vec<Event>,
        reproduce: &str,
    ) -> Trace {
        let outcome = &recorded.checked.outcome;
        let header = self.header(plan, outcome, reproduce);
        let requirement_lines = self.judgments(&recorded.checked);
        let footer = Footer {
            verdict: self.verdict_of(&recorded.checked).word().into(),
            requirements: requirement_lines
                .iter()
                .map(|line| trace_verdict(line, &events))
                .collect(),
            rounds: outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: outcome.messages,
            bits: outcome.bits,
            done_at: outcome.done_at,
        };
        Trace { header, events, footer }
    }

    fn header(&self, plan: &RunPlan, outcome: &RunOutcome, reproduce: &str) -> Header {
        let experiment = self.experiment;
        let conditions = &plan.model;
        let inputs = plan.inputs.iter().map(|input| input.map(|v| experiment.names.of(v)));
        let requests = self.timed.requests.iter();
        let requests = requests.map(|(at, who, value)| format!("{who}@{at}us={value}")).collect();
        let time = TimingAssumptions {
            ticks_per_ms: TICKS_PER_MS,
            delay_ticks: conditions.delay_ticks,
            gst: plan.gst,
            end_time: outcome.end.end_time,
            round_ticks: self.protocol.round_ticks(),
            links: conditions.links.name().into(),
            fifo: conditions.fifo,
            no_duplicates: experiment.no_duplicates || !conditions.duplicates,
            restarts: conditions.restarts,
            lossy_disks: conditions.lossy_disks,
            complete: outcome.end.complete,
            plan: plan.to_record(inputs.collect(), requests),
        };
        let special = experiment.descriptor.special;
        Header {
            schema: SCHEMA.into(),
            version: VERSION,
            protocol: experiment.descriptor.name.into(),
            problem: self.protocol.problem().0.into(),
            n: experiment.group.n,
            f: experiment.group.f,
            model: quorate_trace::TraceModel {
                timing: conditions.timing.name().into(),
                faults: conditions.name(),
                signed: self.protocol.signed(),
                protection: protection_name(experiment.protection),
            },
            seed: plan.seed,
            build: env!("CARGO_PKG_VERSION").into(),
            rounds: experiment.rounds.filter(|_| experiment.descriptor.in_rounds).unwrap_or(0),
            values: experiment.names.0.clone(),
            settings: experiment.settings.iter().cloned().collect(),
            mutant: experiment.mutant.as_ref().map(|mutant| mutant.id.clone()),
            special: special.map(|node_trace_template| DistinguishedProcess {
                process: experiment.distinguished.0,
                part: node_trace_template.into(),
            }),
            rules: header_rules(self.protocol.rules()),
            faulty: self.faulty_list(outcome),
            reproduce: reproduce.into(),
            time: Some(time),
        }
    }
}

/// Returns the note for a run with too many events to record.
pub(crate) fn too_long_note() -> String {
    format!("The run has more than {RECORDED_MAX} events, so it cannot be drawn or saved.")
}

fn witnesses(violation: &Violation) -> Vec<u16> {
    violation.witnesses.iter().map(|p| p.0).collect()
}

/// Returns a footer that lists the same requirements, with all verdicts inconclusive and costs
/// zero.
pub(crate) fn without_verdicts(footer: Footer) -> Footer {
    let open =
        |one: RequirementVerdict| RequirementVerdict { verdict: "inconclusive".into(), ..one };
    Footer {
        verdict: "inconclusive".into(),
        requirements: footer.requirements.into_iter().map(open).collect(),
        rounds: 0,
        messages: 0,
        bits: 0,
        done_at: None,
    }
}
