//! Model-checks a message-passing protocol within bounds and turns the findings into a report.

use std::time::{Duration, Instant};

use quorate_checker::network::{
    Counterexample, Fairness, LOSSES_MAX, NetworkSearchOptions, NetworkSearchResult, RunEvent,
    RunStep, SearchFindings, SearchScope, SymmetryClasses, TIMER_RATIO_GROUP_MAX, all_inputs,
};
use quorate_checker::{RoundsSearchStats, SearchBudget, SearchProgress};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Links, Process, ProcessSet, Timing, Value};

use super::describe_search_bounds::{absent_faults, describe_bounds, faults_searched, scope_text};
use super::search_args::{SearchArgs, reproduce_command};
use super::{byzantine_adversary, checkpoint};
use crate::engine::network_runner::NetworkRunner;
use crate::engine::requirement_selection::left_out_note;
use crate::engine::rounds_runner::{CHECK_BUDGET, SEARCHED_MAX};
use crate::engine::{progress_display, protocol_runner};
use crate::input::experiment::ExperimentConfig;
use crate::input::question;
use crate::input::scripted_fault::TraitorBehaviour;
use crate::report::coverage::RuleAndFaultCoverage;
use crate::report::stop_reason::stop_reason_text;
use crate::report::{
    RequirementResult, SearchSummary, Verdict, VerificationReport, overall_verdict,
};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::{grouped, plural};

/// How long a search continues after the first violation, to decide the other requirements.
const AFTER_VIOLATION: Duration = Duration::from_secs(5);
/// The default time limit of the liveness (fair cycle) search that follows the safety search.
const LIVENESS_BUDGET: Duration = Duration::from_secs(60);
/// The maximum number of input vectors that a search enumerates.
const INPUT_VECTORS_MAX: usize = 1 << 16;
/// The report's note for a search of a multicast protocol that explores each sender's multicasts
/// separately.
const PER_SENDER_NOTE: &str = "The multicasts of different senders do not affect each other, so \
    each sender was searched alone. --no-reduction searches them together.";

/// The note shown when no run reached the bound on rounds.
const ROUND_BOUND_UNREACHED: &str =
    "No run reached the bound of --rounds. It applies to the result of Protocol::round.";

/// The report's note for a protocol whose recorded inputs and outputs contain timestamps, whose
/// durations a search does not model.
const TIMESTAMPS_NOTE: &str =
    "The observations contain timestamps. A search models their order, but not durations.";

/// Up to this many states, a user's protocol is searched with all senders together, without
/// trusting its declaration that senders are independent.
const UNSPLIT_STATES_MAX: u64 = 500_000;

/// The time limit of the liveness search of a user's protocol when no bounds are specified.
const DEFAULT_BOUNDS_LIVENESS_BUDGET: Duration = Duration::from_secs(3);

impl NetworkRunner<'_> {
    /// Explores all runs within the bounds and builds the report.
    pub(crate) fn explore(
        &self,
        args: &SearchArgs<'_>,
    ) -> Result<VerificationReport, CommandError> {
        self.validate_options(args)?;
        if let Some(steps) = args.bounds.undecided {
            return self.bivalent_run(args, steps);
        }
        let line = reproduce_command(self.experiment, args.bounds);
        let (search_options, result, seconds) = self.search(args, &line)?;
        let found = &result.findings;
        let mut report = self.counterexample(&result, &line)?;
        self.assign_verdicts(&mut report, found, (&search_options, args));
        report.seed = self.experiment.seed;
        let names = self.requirements.iter().map(|requirement| requirement.name);
        report.coverage = RuleAndFaultCoverage::searched(self.protocol.rules(), found, names);
        report.work = Some(SearchSummary {
            work: RoundsSearchStats {
                states: found.explored.states,
                transitions: found.explored.transitions,
                depth: found.explored.depth.min(u16::MAX.into()) as u16,
                ..RoundsSearchStats::default()
            },
            seconds,
            complete: found.stopped.is_none() && found.counterexamples.is_empty(),
            is_truncated: found.cut_off.any(),
            by_state: true,
        });
        report.bounds = describe_bounds(&search_options, self.experiment);
        report.scope = scope_text(
            &search_options,
            found,
            self.experiment,
            counts_timeouts(&report, &search_options, found),
        );
        report.faults = faults_searched(&search_options, report.faults);
        report.notes.extend(notes(found, args.has_default_bounds));
        let is_unmet = search_options.scope.rounds.is_some() && !found.cut_off.rounds;
        report.notes.extend(
            (self.experiment.is_user_defined && is_unmet).then(|| ROUND_BOUND_UNREACHED.into()),
        );
        report.notes.extend(byzantine_adversary::twins_note(&search_options.scope));
        report.notes.extend(symmetry_note(&found.symmetry, self.experiment));
        report.notes.extend(search_options.is_split().then(|| PER_SENDER_NOTE.into()));
        report.notes.extend(found.uses_timestamps.then(|| TIMESTAMPS_NOTE.into()));
        report
            .notes
            .extend(left_out_note(&self.protocol.left_out).filter(|_| !args.has_default_bounds));
        let is_assumed = self.experiment.is_user_defined && search_options.is_split();
        report.premises.extend(is_assumed.then(|| "independent senders assumed".into()));
        if found.checkpoint_status.is_none() {
            self.cross_check(&mut report, &search_options, found, &line)?;
        }
        report.notes.extend(checkpoint::notes(args, &line, found));
        report.reproduce = line;
        if let Some(last) = args.bounds.probabilities {
            report.probabilities = Some(self.decision_probabilities(args, last)?);
        }
        Ok(report)
    }

    /// Runs the model checker on the message-passing protocol. Returns the options used, the result
    /// and the elapsed seconds.
    fn search(
        &self,
        args: &SearchArgs<'_>,
        line: &str,
    ) -> Result<(NetworkSearchOptions, NetworkSearchResult, f64), CommandError> {
        #[cfg(feature = "hosts")]
        let link = args
            .files
            .hosts
            .as_deref()
            .map(|file| super::distributed_search_hosts::connect(file, line))
            .transpose()?;
        #[cfg(not(feature = "hosts"))]
        if args.files.hosts.is_some() {
            return Err(crate::subcommand_dispatch::missing_feature("--hosts", "hosts"));
        }
        let started = Instant::now();
        let mut search_options = self.search_options(args)?;
        #[cfg(feature = "hosts")]
        {
            search_options.hosts = link.as_ref().map(|link| link.hosts.clone());
        }
        let is_alone = search_options.hosts.is_none() && !args.files.is_requested();
        if self.experiment.is_user_defined && search_options.is_split() && is_alone {
            let mut whole = search_options.clone();
            (whole.scope.per_sender, whole.budget.steps_max) = (false, Some(UNSPLIT_STATES_MAX));
            let result = self.protocol.explore(&whole, None, &SearchProgress::default());
            if result.findings.stopped.is_none() || !result.plans.is_empty() {
                return Ok((whole, result, started.elapsed().as_secs_f64()));
            }
        }
        let saved = checkpoint::prepare(args.files, line, &mut search_options)?;
        let display = progress_display::SearchProgressDisplay::new("searching");
        if search_options.checkpoint_file.is_some() {
            checkpoint::stop_on_signal(&display.progress)?;
        }
        let guard =
            progress_display::MemoryLimitWatchdog::new(&display.progress, args.memory_bytes);
        let result = self.protocol.explore(&search_options, saved, &display.progress);
        drop(guard);
        drop(display);
        checkpoint::reject_mismatched_checkpoint(args.files, &result.findings)?;
        let seconds = started.elapsed().as_secs_f64();
        Ok((search_options, result, seconds))
    }

    /// Returns an error if the options are invalid for a search.
    pub(crate) fn validate_options(&self, args: &SearchArgs<'_>) -> Result<(), CommandError> {
        self.reject_unsupported()?;
        checkpoint::reject_incompatible_options(args.files, args.bounds)?;
        self.search_options(args).map(drop)
    }

    /// Sets the verdict of each requirement, and the overall verdict, from the findings.
    fn assign_verdicts(
        &self,
        report: &mut VerificationReport,
        found: &SearchFindings,
        (search_options, args): (&NetworkSearchOptions, &SearchArgs<'_>),
    ) {
        let against = byzantine_adversary::verdict_suffix(&search_options.scope);
        if report.requirements.is_empty() {
            report.requirements = self.requirement_lines(&[], &[]);
        }
        let covered = found.stopped.is_none();
        for (at, line) in report.requirements.iter_mut().enumerate() {
            let counterexample = found
                .counterexamples
                .iter()
                .find(|counterexample| counterexample.requirement == at);
            if counterexample.is_none() {
                line.because.clear();
                line.witnesses.clear();
            }
            (line.verdict, line.remark) = match counterexample {
                Some(counterexample) => (Verdict::Violated, counterexample_length(counterexample)),
                None if !covered => (Verdict::Inconclusive, String::new()),
                None if found.cut_off.tosses => {
                    let remark = "the search follows only tosses 0 to 15 of the common coin";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.blocks_timers => {
                    let remark = "after GST, endless messages keep a timer from firing";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.inconclusive >> at & 1 == 1 => {
                    let remark = "some process is always waiting, so the monitor may hide \
                                  starvation: make it name every waiting process";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.liveness_requirements >> at & 1 == 1
                    && is_liveness_search_complete(found) =>
                {
                    (Verdict::Proved, liveness_remark(found) + against)
                }
                None if found.liveness_requirements >> at & 1 == 1 && found.cut_off.any() => {
                    (Verdict::Inconclusive, "some runs go beyond the bounds".into())
                }
                None if found.liveness_requirements >> at & 1 == 1 && found.unchecked_cycles => {
                    let remark = "it holds in runs that end, and some may never end";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.tested >> at & 1 == 0 => {
                    (Verdict::NotTested, RequirementResult::NOT_TESTED.into())
                }
                None => {
                    let states = grouped(found.explored.states.into());
                    (Verdict::Proved, format!("in all {states} states{against}"))
                }
            };
        }
        report.verdict = overall_verdict(&report.requirements);
        let absent = absent_faults(found);
        if report.verdict == Verdict::Proved && !absent.is_empty() {
            report.downgrade_proof();
            let faults = absent.join(" and no ");
            report.notes.push(format!("No {faults} happened in any run, so nothing is proved."));
        }
        if !self.protocol.declares_lies && !byzantine_adversary::are_twins(args.bounds) {
            report.downgrade_proof();
            report.notes.push(byzantine_adversary::undeclared_note(
                "Protocol::lies",
                self.protocol.signed(),
            ));
        }
    }

    pub(crate) fn search_options(
        &self,
        args: &SearchArgs<'_>,
    ) -> Result<NetworkSearchOptions, CommandError> {
        let experiment = self.experiment;
        let has_liveness = self.requirements.iter().any(|one| one.class.is_liveness());
        let mut conditions = self.timed.conditions.clone();
        conditions.flips_max = experiment.flips;
        if !experiment.protection.is_none() && !conditions.restarts {
            return Err(CommandError::usage(
                "a search on a network follows detected errors only if processes restart: \
                 take a protocol that stores records, as paxos, or `quorate sweep`",
            ));
        }
        let mut scope = SearchScope::for_model(&conditions, has_liveness);
        let bounds = args.bounds;
        // Synchronous rounds simulated with timers terminate by themselves, so their timeouts need
        // no bound.
        let timers = scope.timeouts_max.filter(|_| !experiment.descriptor.in_rounds);
        scope.timeouts_max = bounds.max_timeouts.or(timers);
        if conditions.timing == Timing::Synchronous {
            (scope.has_gst, scope.timeouts_max) = (true, Some(0));
        }
        scope.crashes = bounds.max_crashes.unwrap_or(scope.crashes);
        scope.restarts = bounds.max_restarts.unwrap_or(scope.restarts);
        if conditions.faults == Faults::Byzantine && (scope.crashes > 0 || scope.restarts > 0) {
            return Err(CommandError::usage(
                "a traitor can fall silent by itself, and a crash beside it would be more than f \
                 faults: leave out --max-crashes and --max-restarts, or take --faults crash",
            ));
        }
        scope.lossy_disks &= scope.crashes > 0;
        scope.lies = bounds.max_lies;
        let must_twin = !self.protocol.declares_lies && self.protocol.signed();
        let values =
            byzantine_adversary::configure_twins(&mut scope, bounds, experiment, must_twin)?;
        scope.duplicates &= !bounds.no_duplicates && !self.protocol.counts_losses();
        if let Some(most) = bounds.max_losses {
            if most > LOSSES_MAX {
                let text =
                    format!("a search counts at most {LOSSES_MAX} losses: take --links lossy");
                return Err(CommandError::usage(text));
            }
            (scope.links, scope.duplicates, scope.losses) = (Links::Reliable, false, Some(most));
        }
        scope.rounds =
            experiment.rounds.filter(|_| !experiment.descriptor.in_rounds).map(u32::from);
        let group = experiment.group;
        let faulty = if experiment.traitors.is_empty() {
            scope.faulty_sets(group, &conditions, self.protocol.watches_crashes())
        } else {
            let traitors = experiment.traitors.iter().map(|(who, _)| *who).collect();
            vec![(traitors, ProcessSet::new())]
        };
        scope.reduce_order = !bounds.no_reduction;
        scope.per_sender = self.is_per_sender(args);
        scope.timer_ratio = bounds
            .timer_ratio
            .or(scope.timer_ratio)
            .filter(|_| scope.has_gst && group.n <= TIMER_RATIO_GROUP_MAX);
        let strong = bounds.fairness == Some(question::Fairness::Strong);
        scope.fairness = Some(Fairness { strong, probabilistic: !bounds.adversarial_coins });
        scope.symmetry = !bounds.no_symmetry;
        Ok(NetworkSearchOptions {
            scope,
            inputs: self.input_vectors()?,
            values,
            faulty,
            budget: budget(experiment, args),
            wide_fingerprints: bounds.wide_fingerprints,
            threads: args.threads,
            checkpoint_file: None,
            hosts: None,
        })
    }

    /// Returns the input vectors (one optional value per process) from which the model checker
    /// starts.
    fn input_vectors(&self) -> Result<Vec<Vec<Option<Value>>>, CommandError> {
        let (experiment, group) = (self.experiment, self.experiment.group);
        let domain: Vec<Value> = experiment.domain.values().collect();
        let proposes =
            |p: Process| !experiment.descriptor.one_input || p == experiment.distinguished;
        let too_many = domain
            .len()
            .checked_pow(u32::from(group.n))
            .is_none_or(|all| all > INPUT_VECTORS_MAX && !experiment.descriptor.one_input);
        Ok(match &experiment.inputs {
            Some(args) => vec![args.clone()],
            None if !self.timed.requests.is_empty() => vec![protocol_runner::inputs(experiment)],
            None if too_many => {
                return Err(CommandError::usage(
                    "there are too many inputs to search them all: give one with --inputs",
                ));
            }
            None => all_inputs(group, &domain, &proposes),
        })
    }

    /// Returns true if the multicasts of each sender can be model-checked separately (design
    /// decision 0040).
    fn is_per_sender(&self, args: &SearchArgs<'_>) -> bool {
        let names = self.protocol.per_sender();
        // A flipped bit can move a message to another sender.
        self.experiment.flips == 0
            && self.experiment.invariants.is_empty()
            && self.timed.requests.is_empty()
            && args.bounds.undecided.or(args.bounds.probabilities).is_none()
            && !names.is_empty()
            && self.requirements.iter().all(|requirement| names.contains(&requirement.name))
    }

    /// Returns true if all timers fire only after every message's delay bound has expired. An
    /// untimed search can then model synchrony, in which each message is timely or lost.
    fn is_one_phase(&self) -> bool {
        let descriptor = &self.experiment.descriptor;
        descriptor.timing == Timing::Synchronous
            && !descriptor.in_rounds
            && descriptor.search.enabled
    }

    /// Rejects models that the checker does not support, and options that script individual faults.
    pub(super) fn reject_unsupported(&self) -> Result<(), CommandError> {
        let (experiment, timed) = (self.experiment, self.timed);
        if experiment.group.n > SEARCHED_MAX {
            let n = experiment.group.n;
            return Err(CommandError::usage(format!(
                "a search of every run takes at most {SEARCHED_MAX} processes, not {n}: make \
                 many runs with `quorate sweep`"
            )));
        }
        if timed.conditions.timing == Timing::Synchronous && !self.is_one_phase() {
            return Err(CommandError::usage(format!(
                "`check` does not model time on a network: take --timing partial or asynchronous, \
                 or sample runs with `quorate sweep {}`, which keeps every bound on time",
                experiment.descriptor.name
            )));
        }
        if matches!(experiment.faults, Faults::Omission | Faults::GeneralOmission) {
            return Err(CommandError::usage(
                "on a network a process that omits is one whose links lose messages: take --links \
                 lossy with --faults crash, or make many runs with `quorate sweep`",
            ));
        }
        let scripted = &timed.scripted;
        let fixed = !scripted.fault_events.is_empty()
            || !scripted.faulty.is_empty()
            || !scripted.message_outcomes.is_empty()
            || !scripted.choices.is_empty()
            || !scripted.timers.is_empty()
            || scripted.loss.is_some()
            || scripted.slow.is_some()
            || scripted.duplication.is_some()
            || !timed.round_crashes.is_empty()
            || experiment.traitors.iter().any(|(_, how)| *how != TraitorBehaviour::Worst);
        if fixed {
            return Err(CommandError::usage(
                "check tries every crash, restart, loss, lie and random choice within the bounds: \
                 script individual ones with `quorate run`, or limit their number with \
                 --max-crashes, --max-restarts, --max-timeouts, --max-losses, --max-lies and \
                 --max-flips",
            ));
        }
        Ok(())
    }
}

/// Returns the time, state and memory limits for a search that starts now.
fn budget(experiment: &ExperimentConfig, args: &SearchArgs<'_>) -> SearchBudget {
    // All searches for one question share the time that the user gave.
    let end = experiment.budget.map_or(Instant::now() + CHECK_BUDGET, |all| args.started + all);
    let liveness_budget = match experiment.budget {
        _ if args.has_default_bounds && experiment.is_user_defined => {
            Some(DEFAULT_BOUNDS_LIVENESS_BUDGET)
        }
        _ if args.has_default_bounds => Some(Duration::ZERO),
        None => Some(LIVENESS_BUDGET),
        // A first attempt leaves time for the other searches.
        Some(all) => args.states_max.map(|_| all / 2),
    };
    SearchBudget {
        deadline: Some(end),
        steps_max: args.states_max,
        after_violation: Some(AFTER_VIOLATION),
        liveness_time: liveness_budget,
        memory_bytes: args.memory_bytes,
    }
}

/// Returns true if the verdict holds only up to the bound on the number of timeouts. That bound
/// does not apply to the liveness search.
fn counts_timeouts(
    report: &VerificationReport,
    search_options: &NetworkSearchOptions,
    found: &SearchFindings,
) -> bool {
    let mut requirements =
        report.requirements.iter().enumerate().filter(|(_, line)| !is_no_panic(line.name));
    let exceeds = |counterexample: &Counterexample| {
        let is_timeout = |one: &&RunStep| matches!(one.event, RunEvent::Timer { .. });
        let timeouts = counterexample.run.steps.iter().filter(is_timeout).count();
        search_options.scope.timeouts_max.is_some_and(|most| timeouts > most.into())
    };
    let is_beyond =
        match found.counterexamples.iter().find(|one| Some(one.requirement) == report.primary) {
            Some(primary) => exceeds(primary),
            None => {
                is_liveness_search_complete(found)
                    && requirements.all(|(at, _)| found.liveness_requirements >> at & 1 == 1)
            }
        };
    search_options.scope.has_gst || !is_beyond
}

/// Describes the length of a counterexample, or of its cycle if it is a lasso.
fn counterexample_length(counterexample: &Counterexample) -> String {
    let moves = counterexample.run.steps.len();
    match counterexample.run.cycle_start {
        None => format!("in {}", plural(moves as u128, "step")),
        Some(prefix) => {
            format!("a cycle of {} never ends", plural((moves - prefix) as u128, "step"))
        }
    }
}

/// Returns true if the liveness search covered all infinite and finite runs within the bounds.
fn is_liveness_search_complete(found: &SearchFindings) -> bool {
    found.liveness.is_some_and(|forever| forever.is_complete())
}

/// Returns the remark for a liveness requirement that is proved.
fn liveness_remark(found: &SearchFindings) -> String {
    let states = grouped(found.liveness.map_or(0, |forever| forever.states).into());
    match found.is_randomised {
        true => format!("in every fair run with probability 1 ({states} states)"),
        false => format!("in every fair run ({states} states)"),
    }
}

fn notes(found: &SearchFindings, is_narrow: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(stop) = found.stopped {
        let why = stop_reason_text(stop);
        let states = grouped(found.explored.states.into());
        notes.push(match found.counterexamples.is_empty() {
            true => format!("The search stopped early: {why}. It had visited {states} states."),
            false => "The search continued for a while to judge the other requirements, and was \
                 then stopped."
                .into(),
        });
    }
    let liveness = found
        .liveness
        .filter(|one| one.states > 0 && found.counterexamples.is_empty() && !is_narrow);
    if let Some(stop) = liveness.and_then(|forever| forever.stopped) {
        let why = stop_reason_text(stop);
        notes.push(format!("The search for infinite runs stopped early: {why}."));
    }
    if found.blocks_timers {
        notes.push(
            "After GST a search fires a timer only when no message is in flight. Let the protocol \
             pause before it asks again, or take --timing asynchronous or `quorate sweep`."
                .into(),
        );
    }
    let cut = found.cut_off;
    let bounds = [(cut.timers, "timers"), (cut.rounds, "rounds"), (cut.tosses, "tosses")];
    let met: Vec<&str> = bounds.into_iter().filter_map(|(met, name)| met.then_some(name)).collect();
    if !met.is_empty() {
        notes.push(format!("Some runs go beyond the bound on {}.", met.join(" and on ")));
    }
    let explored = found.explored;
    if explored.spilled > 0 {
        let bytes = grouped(explored.spilled.into());
        notes.push(format!(
            "Memory was short: {bytes} bytes of frontier states were spilled to disk."
        ));
    }
    // With few states, fixed overhead dominates the bytes per state.
    let memory = match explored.states {
        0..10_000 => String::new(),
        states => format!("{:.1} bytes per state. ", explored.bytes as f64 / states as f64),
    };
    notes.push(format!(
        "{memory}Probability that a state was missed: {:.0e}.",
        found.collision_probability
    ));
    notes
}

/// Returns a note naming the processes and values that symmetry reduction treats as
/// interchangeable.
fn symmetry_note(symmetry: &SymmetryClasses, experiment: &ExperimentConfig) -> Option<String> {
    let processes = symmetry.processes.iter().map(|set| {
        let (first, last) = (set[0], set[set.len() - 1]);
        match usize::from(last.0 - first.0) + 1 == set.len() && set.len() > 2 {
            true => format!("processes {first}..{last}"),
            false => {
                let names: Vec<String> = set.iter().map(|p| format!("{p}")).collect();
                format!("processes {}", names.join(", "))
            }
        }
    });
    let values = symmetry.values.iter().map(|set| {
        let names: Vec<String> = set.iter().map(|value| experiment.names.of(*value)).collect();
        format!("values {}", names.join(", "))
    });
    let sets: Vec<String> = processes.chain(values).collect();
    (!sets.is_empty()).then(|| {
        let sets = sets.join("; ");
        format!("Interchangeable: {sets}. States that differ only in these names count as one.")
    })
}
