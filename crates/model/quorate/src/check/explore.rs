//! `check` of a protocol on a network: every run within bounds.

use std::time::{Duration, Instant};

use quorate_checker::network::{
    Broken, Fairness, Findings, LOSSES_MAX, Move, Orders, PACED_MAX, Scope, Symmetry, Told, What,
    all_inputs,
};
use quorate_checker::{Budget, Progress, Work};
use quorate_kernel::any::NO_PANIC;
use quorate_kernel::{Faults, Links, Process, ProcessSet, Timing, Value};

use super::bounds::{absent_faults, bounds, faults_searched, scope_text};
use super::given::{Given, line_of};
use super::{kept, liars};
use crate::engine::demands::left_out_note;
use crate::engine::network::NetworkRunner;
use crate::engine::rounds::{CHECK_BUDGET, SEARCHED_MAX};
use crate::engine::{place, progress};
use crate::input::experiment::Experiment;
use crate::input::question;
use crate::input::written::Behaviour;
use crate::report::coverage::Coverage;
use crate::report::stopped::why;
use crate::report::{Judgment, Report, Verdict, WorkDone, over};
use quorate_cli::failure::Failure;
use quorate_cli::text::grouped;

/// How long a search goes on after the first violation, to judge the other requirements.
const AFTER_VIOLATION: Duration = Duration::from_secs(5);
/// How long runs without end are looked for after a search, where no budget is said.
const ENDLESS: Duration = Duration::from_secs(60);
/// The number of beginnings that there are at most.
const BEGINNINGS_MAX: usize = 1 << 16;
/// The note on a question that is searched in parts.
const PER_SENDER: &str = "The multicasts of different senders do not affect each other, so each \
    sender was searched alone. --no-reduction searches them together.";

/// The note on a ledger that keeps times.
const KEEPS_TIMES: &str =
    "The ledger keeps times. A search gives it their order, and no durations.";

/// The number of states up to which a declaration of independent senders is not relied on.
const WHOLE_MAX: u64 = 500_000;

/// How long infinite runs of a user's protocol are looked for, where no bounds are said.
const ENDLESS_NARROW: Duration = Duration::from_secs(3);

impl NetworkRunner<'_> {
    /// Searches every run.
    pub(crate) fn explore(&self, given: &Given<'_>) -> Result<Report, Failure> {
        self.refuse(given)?;
        if let Some(steps) = given.bounds.undecided {
            return self.waver(given, steps);
        }
        let line = line_of(self.experiment, given.bounds);
        let (orders, told, seconds) = self.search(given, &line)?;
        let found = &told.findings;
        let mut report = self.counterexample(&told, &line)?;
        self.judge(&mut report, found, (&orders, given));
        report.seed = self.experiment.seed;
        let names = self.demands.iter().map(|demand| demand.name);
        report.coverage = Coverage::searched(self.place.rules(), found, names);
        report.work = Some(WorkDone {
            work: Work {
                states: found.explored.states,
                transitions: found.explored.transitions,
                depth: found.explored.depth.min(u16::MAX.into()) as u16,
                ..Work::default()
            },
            seconds,
            complete: found.stopped.is_none() && found.broken.is_empty(),
            cut: found.cut_off.any(),
            by_state: true,
        });
        report.bounds = bounds(&orders, self.experiment);
        report.scope =
            scope_text(&orders, found, self.experiment, counts_timeouts(&report, &orders, found));
        report.faults = faults_searched(&orders, report.faults);
        report.notes.extend(notes(found, given.is_narrow));
        report.notes.extend(liars::note(&orders.scope));
        report.notes.extend(interchangeable(&found.symmetry, self.experiment));
        report.notes.extend(orders.is_split().then(|| PER_SENDER.into()));
        report.notes.extend(found.keeps_times.then(|| KEEPS_TIMES.into()));
        report.notes.extend(left_out_note(&self.place.left_out).filter(|_| !given.is_narrow));
        let is_assumed = self.experiment.is_own && orders.is_split();
        report.premises.extend(is_assumed.then(|| "independent senders assumed".into()));
        if found.kept.is_none() {
            self.confirm(&mut report, &orders, found, &line)?;
        }
        report.notes.extend(kept::notes(given, &line, found));
        report.notes.extend(self.export(given)?);
        report.reproduce = line;
        if let Some(last) = given.bounds.odds {
            report.odds = Some(self.weigh(given, last)?);
        }
        Ok(report)
    }

    /// Runs the search. Returns what was asked, what was found, and the seconds that it took.
    fn search(&self, given: &Given<'_>, line: &str) -> Result<(Orders, Told, f64), Failure> {
        #[cfg(feature = "hosts")]
        let link = given
            .kept
            .hosts
            .as_deref()
            .map(|file| super::hosts::connect(file, line))
            .transpose()?;
        #[cfg(not(feature = "hosts"))]
        if given.kept.hosts.is_some() {
            return Err(crate::siblings::missing_feature("--hosts", "hosts"));
        }
        let started = Instant::now();
        let mut orders = self.orders(given)?;
        #[cfg(feature = "hosts")]
        {
            orders.hosts = link.as_ref().map(|link| link.hosts.clone());
        }
        let is_alone = orders.hosts.is_none() && !given.kept.is_asked();
        if self.experiment.is_own && orders.is_split() && is_alone {
            let mut whole = orders.clone();
            (whole.scope.per_sender, whole.budget.steps_max) = (false, Some(WHOLE_MAX));
            let told = self.place.explore(&whole, None, &Progress::default());
            if told.findings.stopped.is_none() || !told.plans.is_empty() {
                return Ok((whole, told, started.elapsed().as_secs_f64()));
            }
        }
        let saved = kept::prepare(given.kept, line, &mut orders)?;
        let shown = progress::Shown::new("searching");
        if orders.keep.is_some() {
            kept::stop_on_signal(&shown.progress)?;
        }
        let guard = progress::MemoryGuard::new(&shown.progress, given.memory_bytes);
        let told = self.place.explore(&orders, saved, &shown.progress);
        drop(guard);
        drop(shown);
        kept::refuse_foreign(given.kept, &told.findings)?;
        let seconds = started.elapsed().as_secs_f64();
        Ok((orders, told, seconds))
    }

    /// Says what is wrong with a question, if anything is.
    pub(crate) fn refuse(&self, given: &Given<'_>) -> Result<(), Failure> {
        self.refuse_unsearched()?;
        self.refuse_export(given)?;
        kept::refuse_unkept(given.kept, given.bounds)?;
        self.orders(given).map(drop)
    }

    /// What is said of every requirement, and of all of them.
    fn judge(&self, report: &mut Report, found: &Findings, (orders, given): (&Orders, &Given<'_>)) {
        let against = liars::against(&orders.scope);
        if report.requirements.is_empty() {
            report.requirements = self.lines(&[], &[]);
        }
        let covered = found.stopped.is_none();
        for (at, line) in report.requirements.iter_mut().enumerate() {
            let broken = found.broken.iter().find(|broken| broken.requirement == at);
            if broken.is_none() {
                line.because.clear();
                line.witnesses.clear();
            }
            (line.verdict, line.remark) = match broken {
                Some(broken) => (Verdict::Violated, suffice(broken)),
                None if !covered => (Verdict::Inconclusive, String::new()),
                None if found.cut_off.tosses => {
                    let remark = "the search follows only tosses 0 to 15 of the common coin";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.blocks_timers => {
                    let remark = "after GST, endless messages keep a timer from firing";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.unclear >> at & 1 == 1 => {
                    let remark = "somebody always waits, and the judge may hide a starving \
                                  process: let it name all who wait";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.owed >> at & 1 == 1 && ends_well(found) => {
                    (Verdict::Proved, in_the_end(found) + against)
                }
                None if found.owed >> at & 1 == 1 && found.cut_off.any() => {
                    (Verdict::Inconclusive, "some runs go beyond the bounds".into())
                }
                None if found.owed >> at & 1 == 1 && found.endless => {
                    let remark = "it holds in runs that end, and some may never end";
                    (Verdict::Inconclusive, remark.into())
                }
                None if found.tested >> at & 1 == 0 => {
                    (Verdict::NotTested, Judgment::NOT_TESTED.into())
                }
                None => {
                    let states = grouped(found.explored.states.into());
                    (Verdict::Proved, format!("in all {states} states{against}"))
                }
            };
        }
        report.verdict = over(&report.requirements);
        let absent = absent_faults(found);
        if report.verdict == Verdict::Proved && !absent.is_empty() {
            report.unprove();
            let faults = absent.join(" and no ");
            report.notes.push(format!("No {faults} happened in any run, so nothing is proved."));
        }
        if !self.place.declares_lies && !liars::are_twins(given.bounds) {
            report.unprove();
            report.notes.push(liars::undeclared_note("Protocol::lies", self.place.signed()));
        }
    }

    pub(crate) fn orders(&self, given: &Given<'_>) -> Result<Orders, Failure> {
        let experiment = self.experiment;
        let owed = self.demands.iter().any(|demand| demand.class.is_liveness());
        let mut conditions = self.timed.conditions.clone();
        conditions.flips_max = experiment.flips;
        if !experiment.protection.is_none() && !conditions.restarts {
            return Err(Failure::usage(
                "a search on a network follows detected errors only where processes boot again: \
                 take a protocol that stores records, as paxos, or `quorate sweep`",
            ));
        }
        let mut scope = Scope::under(&conditions, owed);
        let bounds = given.bounds;
        // Timed rounds come to an end of themselves.
        let timers = scope.timers.filter(|_| !experiment.card.in_rounds);
        scope.timers = bounds.max_timeouts.or(timers);
        if conditions.timing == Timing::Synchronous {
            (scope.calm, scope.timers) = (true, Some(0));
        }
        scope.crashes = bounds.max_crashes.unwrap_or(scope.crashes);
        scope.restarts = bounds.max_restarts.unwrap_or(scope.restarts);
        if conditions.faults == Faults::Byzantine && (scope.crashes > 0 || scope.restarts > 0) {
            return Err(Failure::usage(
                "a traitor can fall silent by itself, and a crash beside it would be more than f \
                 faults: leave out --max-crashes and --max-restarts, or take --faults crash",
            ));
        }
        scope.lies = bounds.max_lies;
        let must_twin = !self.place.declares_lies && self.place.signed();
        let values = liars::set(&mut scope, bounds, experiment, must_twin)?;
        scope.any_number &= !bounds.once && !self.place.counts_losses();
        if let Some(most) = bounds.max_losses {
            if most > LOSSES_MAX {
                let text =
                    format!("a search counts at most {LOSSES_MAX} losses: take --links lossy");
                return Err(Failure::usage(text));
            }
            (scope.links, scope.any_number, scope.losses) = (Links::Reliable, false, Some(most));
        }
        scope.rounds = experiment.rounds.filter(|_| !experiment.card.in_rounds).map(u32::from);
        let group = experiment.group;
        let inputs = self.input_vectors()?;
        let faulty = if experiment.traitors.is_empty() {
            scope.failing(group, &conditions, self.place.watches_crashes())
        } else {
            let traitors = experiment.traitors.iter().map(|(who, _)| *who).collect();
            vec![(traitors, ProcessSet::new())]
        };
        scope.collapse = !bounds.no_reduction;
        scope.per_sender = self.is_per_sender(given);
        scope.pace = bounds.pace.or(scope.pace).filter(|_| scope.calm && group.n <= PACED_MAX);
        let strong = bounds.fairness == Some(question::Fairness::Strong);
        scope.fairness = Some(Fairness { strong, chance: !bounds.any_lots });
        scope.symmetry = !bounds.no_symmetry;
        let budget = budget(experiment, given);
        let (wide, threads) = (bounds.wide, given.threads);
        Ok(Orders { scope, inputs, values, faulty, budget, wide, threads, keep: None, hosts: None })
    }

    /// The vectors of inputs that are searched.
    fn input_vectors(&self) -> Result<Vec<Vec<Option<Value>>>, Failure> {
        let (experiment, group) = (self.experiment, self.experiment.group);
        let domain: Vec<Value> = experiment.domain.values().collect();
        let proposes = |p: Process| !experiment.card.one_input || p == experiment.special;
        let many = domain
            .len()
            .checked_pow(u32::from(group.n))
            .is_none_or(|all| all > BEGINNINGS_MAX && !experiment.card.one_input);
        Ok(match &experiment.inputs {
            Some(given) => vec![given.clone()],
            None if !self.timed.asked.is_empty() => vec![place::inputs(experiment)],
            None if many => {
                return Err(Failure::usage(
                    "there are too many inputs to search them all: give one with --inputs",
                ));
            }
            None => all_inputs(group, &domain, &proposes),
        })
    }

    /// True if the question can be asked for one sender at a time (decision 0040).
    fn is_per_sender(&self, given: &Given<'_>) -> bool {
        let names = self.place.per_sender();
        // A flipped bit can move a message to another sender.
        self.experiment.flips == 0
            && self.experiment.invariants.is_empty()
            && self.timed.asked.is_empty()
            && given.bounds.undecided.or(given.bounds.odds).is_none()
            && !names.is_empty()
            && self.demands.iter().all(|demand| names.contains(&demand.name))
    }

    /// True if all timers go off when the time of all messages is over: then a search can tell what
    /// happens if every message keeps its bound or is lost, although it knows no times.
    fn is_one_phase(&self) -> bool {
        let card = &self.experiment.card;
        card.timing == Timing::Synchronous && !card.in_rounds && card.search.ends
    }

    /// A search tries everything: what fixes one thing belongs to a run.
    fn refuse_unsearched(&self) -> Result<(), Failure> {
        let (experiment, timed) = (self.experiment, self.timed);
        if experiment.group.n > SEARCHED_MAX {
            let n = experiment.group.n;
            return Err(Failure::usage(format!(
                "a search of every run takes at most {SEARCHED_MAX} processes, not {n}: make \
                 many runs with `quorate sweep`"
            )));
        }
        if timed.conditions.timing == Timing::Synchronous && !self.is_one_phase() {
            return Err(Failure::usage(format!(
                "`check` does not model time on a network: take --timing partial or asynchronous, \
                 or sample runs with `quorate sweep {}`, which keeps every bound on time",
                experiment.card.name
            )));
        }
        if matches!(experiment.faults, Faults::Omission | Faults::GeneralOmission) {
            return Err(Failure::usage(
                "on a network a process that omits is one whose links lose messages: take --links \
                 lossy with --faults crash, or make many runs with `quorate sweep`",
            ));
        }
        let said = &timed.said;
        let fixed = !said.fault_events.is_empty()
            || !said.faulty.is_empty()
            || !said.fates.is_empty()
            || !said.choices.is_empty()
            || !said.timers.is_empty()
            || said.loss.is_some()
            || said.slow.is_some()
            || said.again.is_some()
            || !timed.in_rounds.is_empty()
            || experiment.traitors.iter().any(|(_, how)| *how != Behaviour::Worst);
        if fixed {
            return Err(Failure::usage(
                "check tries every crash, restart, loss, lie and lot within the bounds: name \
                 single ones with `quorate run`, and say how many there may be with \
                 --max-crashes, --max-restarts, --max-timeouts, --max-losses, --max-lies and \
                 --max-flips",
            ));
        }
        Ok(())
    }
}

/// The limits of a search that starts now.
fn budget(experiment: &Experiment, given: &Given<'_>) -> Budget {
    // All searches for one question share the time that the user gave.
    let end = experiment.budget.map_or(Instant::now() + CHECK_BUDGET, |all| given.started + all);
    let endless = match experiment.budget {
        _ if given.is_narrow && experiment.is_own => Some(ENDLESS_NARROW),
        _ if given.is_narrow => Some(Duration::ZERO),
        None => Some(ENDLESS),
        Some(_) => None,
    };
    Budget {
        deadline: Some(end),
        steps_max: given.states_max,
        after_violation: Some(AFTER_VIOLATION),
        endless,
        memory_bytes: given.memory_bytes,
    }
}

/// True if the bound on timeouts limits a verdict. It does not limit the search of infinite runs.
fn counts_timeouts(report: &Report, orders: &Orders, found: &Findings) -> bool {
    let mut asked =
        report.requirements.iter().enumerate().filter(|(_, line)| line.name != NO_PANIC);
    let exceeds = |broken: &Broken| {
        let is_timeout = |one: &&Move| matches!(one.what, What::Timer { .. });
        let timeouts = broken.run.moves.iter().filter(is_timeout).count();
        orders.scope.timers.is_some_and(|most| timeouts > most.into())
    };
    let is_beyond = match found.broken.iter().find(|one| Some(one.requirement) == report.primary) {
        Some(shown) => exceeds(shown),
        None => ends_well(found) && asked.all(|(at, _)| found.owed >> at & 1 == 1),
    };
    orders.scope.calm || !is_beyond
}

/// How long a run is that breaks something.
fn suffice(broken: &Broken) -> String {
    let moves = broken.run.moves.len();
    match broken.run.circle {
        None => format!("in {}", quorate_cli::text::plural(moves as u128, "step")),
        Some(circle) => format!("a cycle of {} steps never ends", moves - circle),
    }
}

/// True if every run without end has been seen to, and those that end within the same bounds.
fn ends_well(found: &Findings) -> bool {
    found.forever.is_some_and(|forever| forever.is_complete())
}

/// What is proved of runs without end.
fn in_the_end(found: &Findings) -> String {
    let states = grouped(found.forever.map_or(0, |forever| forever.states).into());
    match found.lots {
        true => format!("in every fair run with probability 1 ({states} states)"),
        false => format!("in every fair run ({states} states)"),
    }
}

fn notes(found: &Findings, is_narrow: bool) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(stop) = found.stopped {
        let why = why(stop);
        let states = grouped(found.explored.states.into());
        notes.push(match found.broken.is_empty() {
            true => format!("The search stopped early: {why}. It had visited {states} states."),
            false => "The search continued for a while to judge the other requirements, and was \
                 then stopped."
                .into(),
        });
    }
    let looked =
        found.forever.filter(|one| one.states > 0 && found.broken.is_empty() && !is_narrow);
    if let Some(stop) = looked.and_then(|forever| forever.stopped) {
        let why = why(stop);
        notes.push(format!("The search for runs without end stopped early: {why}."));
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
        notes.push(format!("Memory was short: {bytes} bytes of waiting states were kept on disk."));
    }
    // Few states share what is needed for any number of them.
    let memory = match explored.states {
        0..10_000 => String::new(),
        states => format!("{:.1} bytes per state. ", explored.bytes as f64 / states as f64),
    };
    notes.push(format!("{memory}Probability that a state was missed: {:.0e}.", found.omission));
    notes
}

/// Which names may be exchanged, in words.
fn interchangeable(symmetry: &Symmetry, experiment: &Experiment) -> Option<String> {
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
