//! Finds a run of the real code at a size where the proof fails.

use std::cell::Cell;
use std::time::Instant;

use quorate_all_sizes::{Witness, WitnessSearch, find_run};
use quorate_cli::command_error::{CommandError, exit};
use quorate_kernel::{Group, Value};
use quorate_threshold::automaton::Body;

use super::question::AllSizesQuestion;
use crate::engine::rounds_runner::SEARCHED_MAX;
use crate::input::question::{CommaSeparatedList, Question, SearchBounds};
use crate::report::{Verdict, VerificationReport};

/// The steps of one search that counts processes, without `--budget`: a few seconds.
const WITNESS_STEPS: u64 = 60_000_000;

/// The number of sizes at which a message-passing protocol is checked, each for some seconds.
const CHECKS_MAX: u32 = 3;

/// The length of the longest command that a report prints.
const COMMAND_BYTES_MAX: usize = 1_500;

const TOO_LONG: &str = "The command of this run is too long to print. Save the run with --trace \
    FILE, for quorate replay.";

/// The time for the check of a large group of a message-passing protocol, without `--budget`.
const LARGE_CHECK_BUDGET: &str = "10s";

/// Answers a question about one size.
type Engine<'a> = &'a dyn Fn(Question) -> Result<VerificationReport, CommandError>;

/// The commands `check`, `sweep` and `run`.
#[derive(Clone, Copy)]
pub(crate) struct Engines<'a> {
    pub(crate) check: Engine<'a>,
    pub(crate) sweep: Engine<'a>,
    pub(crate) run: Engine<'a>,
}

/// The search for runs of one protocol.
pub(super) struct RunFinder<'a> {
    pub(super) question: &'a AllSizesQuestion,
    pub(super) engines: Engines<'a>,
    pub(super) until: Option<Instant>,
    /// The number of checks of a message-passing protocol so far.
    pub(super) checks: Cell<u32>,
}

impl RunFinder<'_> {
    fn at_size(&self, group: Group, requirements: &[String]) -> Question {
        let given = &self.question.experiment.question;
        let left = self
            .until
            .map(|until| until.saturating_duration_since(Instant::now()).as_millis().max(1));
        let is_own = !matches!(self.question.automaton.body, Body::Quorums(_));
        Question {
            title: None,
            n: Some(group.n.into()),
            f: Some(group.f.into()),
            require: is_own.then(|| CommaSeparatedList(requirements.to_vec())),
            expect: None,
            budget: left.map(|ms| format!("{ms}ms")),
            search: SearchBounds::default(),
            ..given.clone()
        }
    }

    /// Returns true if further sizes are not worth trying.
    pub(super) fn is_spent(&self) -> bool {
        self.until.map_or(self.checks.get() >= CHECKS_MAX, |until| Instant::now() >= until)
    }

    /// Searches by counting processes, and replays what that finds on the real code.
    pub(super) fn by_counting(
        &self,
        group: Group,
        requirements: &[String],
        steps: u64,
    ) -> Result<Option<VerificationReport>, CommandError> {
        let AllSizesQuestion { automaton, theorem, experiment, .. } = self.question;
        let must_stop =
            &|spent| spent > steps || self.until.is_some_and(|until| Instant::now() >= until);
        let (faults, Group { n, f }) = (theorem.faults, group);
        let search = |requirement: &String| {
            find_run(WitnessSearch { automaton, faults, requirement, n, f, must_stop })
        };
        let Some(witness) = requirements.iter().find_map(search) else { return Ok(None) };
        let name = |value: &u16| experiment.names.of(Value(*value));
        let inputs = Some(witness.inputs.iter().map(name).collect());
        let question = Question { inputs, budget: None, ..self.at_size(group, requirements) };
        let is_timed = experiment.timed.is_some();
        let report = (self.engines.run)(if is_timed {
            timed(question, &witness)
        } else {
            in_rounds(question, &witness)
        });
        match report {
            Ok(report) if report.verdict == Verdict::Violated => Ok(Some(as_check(report))),
            // A traitor's lies replace its honest messages, and so end if it would have halted.
            _ if is_timed => Ok(None),
            other => {
                let why = other.map_or_else(|error| error.text, |_| "it violates nothing".into());
                let what = format!(
                    "a run of the automaton at n = {n}, f = {f} is none of the code ({why})"
                );
                Err(CommandError::disagreement(what, &experiment.question.command("check")))
            }
        }
    }

    /// Returns the report of a run of this size that violates one of the requirements.
    pub(super) fn find(
        &self,
        group: Group,
        requirements: &[String],
    ) -> Result<Option<VerificationReport>, CommandError> {
        let counted = self.by_counting(
            group,
            requirements,
            if self.until.is_some() { u64::MAX } else { WITNESS_STEPS },
        )?;
        let is_timed = self.question.experiment.timed.is_some();
        let is_small = group.n <= 4 || !is_timed && group.n <= 7 && group.f <= 1;
        // The model checker finds a simpler run, and knows what the automaton leaves out.
        if !is_small && (counted.is_some() || !is_timed || group.n > SEARCHED_MAX) {
            return Ok(counted);
        }
        self.checks.set(self.checks.get() + u32::from(is_timed && group.n > 2));
        let mut question = self.at_size(group, requirements);
        if !is_small {
            let swept = (self.engines.sweep)(question.clone())?;
            if swept.verdict == Verdict::Violated {
                return Ok(Some(VerificationReport {
                    command: "check",
                    sweep_summary: None,
                    ..swept
                }));
            }
            question.budget.get_or_insert(LARGE_CHECK_BUDGET.into());
        }
        let checked = match (self.engines.check)(question) {
            // A large group has too many inputs for some searches.
            Err(error) if error.code == exit::USAGE && !is_small => return Ok(None),
            checked => checked?,
        };
        Ok((checked.verdict == Verdict::Violated).then_some(checked).or(counted))
    }
}

/// Turns the report of one run into that of a check that shows it.
fn as_check(mut report: VerificationReport) -> VerificationReport {
    report.command = "check";
    report.coverage = Default::default();
    report.primary = report.requirements.iter().position(|line| line.verdict == Verdict::Violated);
    report.notes.clear();
    for line in report.requirements.iter_mut().filter(|line| line.verdict == Verdict::Violated) {
        line.remark = "in a run that was found by counting processes".into();
    }
    report.this_run = Some(report.reproduce.clone()).filter(|it| it.len() <= COMMAND_BYTES_MAX);
    if report.this_run.is_none() && report.trace.is_some() {
        report.notes.push(TOO_LONG.into());
    }
    report.this_run =
        report.this_run.or_else(|| report.trace.is_none().then(|| report.reproduce.clone()));
    report
}

fn in_rounds(mut question: Question, witness: &Witness) -> Question {
    question.traitor = witness.traitors.iter().map(|it| format!("p{it}=silent")).collect();
    for (round, played) in (1..).zip(&witness.rounds) {
        question.lie.extend(
            played.lies.iter().map(|(from, to, label)| format!("p{from}@{round}:p{to}={label}")),
        );
        question.crash.extend(played.crashes.iter().map(|(who, reached)| {
            let reached: Vec<String> = reached.iter().map(|it| format!("p{it}")).collect();
            format!(
                "p{who}@{round}{}{}",
                if reached.is_empty() { "" } else { ":" },
                reached.join(",")
            )
        }));
    }
    question
}

/// Scripts asynchronous rounds: all messages take equally long, but those that are not heard never
/// arrive. Message k of a link is that of round k + 1, or the announcement of a decision.
fn timed(mut question: Question, witness: &Witness) -> Question {
    let (n, steps) = (witness.inputs.len() as u16, witness.rounds.len());
    (question.delay, question.slow) = (Some("5ms".into()), Some("0".into()));
    question.until = Some(format!("{}ms", 5 * steps + 1));
    for (at, played) in witness.rounds.iter().enumerate() {
        let links = (0..n).flat_map(|from| (0..n).map(move |to| (from, to)));
        let unheard = links.filter(|it| {
            it.0 != it.1 && !witness.traitors.contains(&it.1) && !played.heard.contains(it)
        });
        question.message.extend(unheard.map(|(from, to)| format!("p{from}>p{to}#{at}=never")));
        question.lie.extend(
            played.lies.iter().map(|(from, to, label)| format!("p{from}>p{to}#{at}={label}")),
        );
    }
    for process in 0..n {
        let coins =
            witness.rounds.iter().flat_map(|it| &it.coins).filter(|(who, _)| *who == process);
        let coins: Vec<&str> = coins.map(|(_, coin)| if *coin { "1" } else { "0" }).collect();
        question
            .choices
            .extend((!coins.is_empty()).then(|| format!("p{process}={}", coins.join(","))));
    }
    question
}
