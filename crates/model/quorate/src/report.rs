//! What came of a command: for people, and as JSON.

pub(crate) mod coverage;
pub(crate) mod files;
mod headline;
pub(crate) mod lines;
pub(crate) mod odds;
mod processes;
pub(crate) mod stopped;
pub(crate) mod summary;
pub(crate) mod terminal;
pub(crate) mod turning;

use std::fmt::Write;

use quorate_checker::Work;
use quorate_checker::network::Odds;
use quorate_diagram::TextOptions;
use quorate_kernel::any::NO_PANIC;
use quorate_kernel::{Class, Cost, Group, Timing};
use quorate_protocols::Card;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use self::coverage::Coverage;
use self::lines::{judgment_json, process_json, runs_json};
use self::odds::{odds_json, odds_text};
pub(crate) use self::processes::When;
use self::turning::Turning;
use crate::input::experiment::Experiment;
use crate::input::question::Expect;
use crate::input::question::Question;
use quorate_cli::failure::exit;
use quorate_cli::output::OutputArgs;
pub(crate) use quorate_cli::output::{Verdict, painted};
use quorate_cli::text::{grouped, plural};

/// The verdict that some lines come to together. What was not tested counts for nothing.
pub(crate) fn over(lines: &[Judgment]) -> Verdict {
    // That nothing panics is no answer to what was asked, unless nothing else was.
    let counts = |line: &&Judgment| {
        line.name != NO_PANIC || line.verdict == Verdict::Violated || lines.len() == 1
    };
    let any = |verdict| lines.iter().filter(counts).any(|line| line.verdict == verdict);
    let order = [
        Verdict::Violated,
        Verdict::Inconclusive,
        Verdict::NoViolation,
        Verdict::Proved,
        Verdict::Holds,
    ];
    order.into_iter().find(|verdict| any(*verdict)).unwrap_or(Verdict::Inconclusive)
}

/// The judgement on one requirement.
#[derive(Clone, Debug)]
pub(crate) struct Judgment {
    pub(crate) name: &'static str,
    pub(crate) text: &'static str,
    pub(crate) class: Class,
    /// True if the protocol promises it in the model that it was judged in.
    pub(crate) promised: bool,
    pub(crate) verdict: Verdict,
    pub(crate) witnesses: Vec<u16>,
    pub(crate) because: String,
    /// The number of runs, and how simple.
    pub(crate) remark: String,
}

impl Judgment {
    /// What is said of a requirement that holds only because nothing could have broken it.
    pub(crate) const NOT_TESTED: &'static str = "no run contained anything it applies to";
}

/// What one process did.
#[derive(Clone, Debug)]
pub(crate) struct ProcessLine {
    pub(crate) process: u16,
    pub(crate) faulty: bool,
    pub(crate) fault: Option<String>,
    pub(crate) input: Option<String>,
    pub(crate) output: Option<String>,
    pub(crate) at: Option<When>,
    /// The number of more things that it handed out.
    pub(crate) more: usize,
    /// What it leads at the end, and since when, if it does.
    pub(crate) leads: Option<String>,
}

/// How much was searched, and how long it took.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WorkDone {
    pub(crate) work: Work,
    pub(crate) seconds: f64,
    pub(crate) complete: bool,
    /// True if some runs go on beyond the bounds.
    pub(crate) cut: bool,
    /// True if states were searched, and runs not counted.
    pub(crate) by_state: bool,
}

/// What came of a command.
#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub(crate) command: &'static str,
    pub(crate) title: Option<String>,
    pub(crate) card: Card,
    pub(crate) group: Group,
    pub(crate) rounds: u16,
    pub(crate) timing: Timing,
    /// True if it is about runs in time, and not in rounds.
    pub(crate) in_time: bool,
    pub(crate) faults: String,
    pub(crate) verdict: Verdict,
    pub(crate) requirements: Vec<Judgment>,
    /// The requirement whose violation is shown.
    pub(crate) primary: Option<usize>,
    /// By number of failures: the latest decision in any run, and the promised round.
    pub(crate) slowest: Vec<(u16, u16, u16)>,
    /// What the run is that is shown, if it is not a violation.
    pub(crate) showing: Option<String>,
    pub(crate) work: Option<WorkDone>,
    /// What many runs came to.
    pub(crate) swept: Option<self::summary::Summary>,
    pub(crate) cost: Option<quorate_semantics::Cost>,
    /// What the formula says that a run without failures costs.
    pub(crate) expected_cost: Option<Cost>,
    pub(crate) processes: Vec<ProcessLine>,
    pub(crate) seed: u64,
    pub(crate) reproduce: String,
    /// The command that makes the run that is shown.
    pub(crate) this_run: Option<String>,
    /// What bounds a search of states.
    pub(crate) bounds: Vec<String>,
    /// The same in a few words, for the first line.
    pub(crate) scope: String,
    /// What else limits a verdict on many runs that has no violation, for the first line.
    pub(crate) premises: Vec<String>,
    /// Those of the premises that are named with a violation too.
    pub(crate) circumstances: Vec<String>,
    /// The number of seeded runs that were made beside a search.
    pub(crate) sampled: u64,
    pub(crate) notes: Vec<String>,
    /// The last moment from which the run could still end well, if that was asked for.
    pub(crate) turning: Option<Turning>,
    pub(crate) trace: Option<Trace>,
    /// How likely decisions are, round by round.
    pub(crate) odds: Option<Odds>,
    /// The run that is shown as a scenario, if it is one on a network and its words can say it.
    pub(crate) scenario: Option<Question>,
    /// Which rules fired, and what else was met.
    pub(crate) coverage: Coverage,
    /// How long the run took.
    pub(crate) seconds: f64,
}

impl Judgment {
    /// True if it says that the requirement of this name is violated.
    pub(crate) fn is_violated(&self, name: &str) -> bool {
        self.name == name && self.verdict == Verdict::Violated
    }
}

impl Report {
    /// A report on an experiment that says nothing but its verdict.
    pub(crate) fn new(experiment: &Experiment, command: &'static str, verdict: Verdict) -> Self {
        Self {
            command,
            title: experiment.title.clone(),
            card: experiment.card.clone(),
            group: experiment.group,
            rounds: 0,
            timing: Timing::Synchronous,
            in_time: false,
            faults: String::new(),
            verdict,
            requirements: Vec::new(),
            primary: None,
            slowest: Vec::new(),
            showing: None,
            work: None,
            swept: None,
            cost: None,
            expected_cost: None,
            processes: Vec::new(),
            seed: experiment.seed,
            reproduce: String::new(),
            this_run: None,
            bounds: Vec::new(),
            scope: String::new(),
            premises: if command == "run" { Vec::new() } else { experiment.premises() },
            circumstances: experiment.circumstances(),
            sampled: 0,
            notes: Vec::new(),
            turning: None,
            trace: None,
            odds: None,
            scenario: None,
            coverage: Coverage::default(),
            seconds: 0.0,
        }
    }

    /// True if a search came to its end.
    pub(crate) fn is_complete(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.complete)
    }

    /// True if a search came to its end, and no run goes on beyond its bounds.
    pub(crate) fn is_exhaustive(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.complete && !work.cut)
    }

    /// The number of seeded runs that a sweep made.
    pub(crate) fn runs_made(&self) -> u64 {
        self.swept.as_ref().map_or(0, |swept| swept.tally.runs)
    }

    /// The requirement that decides the exit code: the one that is shown, or the first violated;
    /// one that is promised before one that is not.
    pub(crate) fn decisive(&self) -> Option<&Judgment> {
        let violated = |line: &&Judgment| line.verdict == Verdict::Violated;
        let shown = self.primary.and_then(|at| self.requirements.get(at)).filter(violated);
        let first = |promised: bool| {
            self.requirements.iter().filter(violated).find(|line| line.promised == promised)
        };
        shown.or_else(|| first(true)).or_else(|| first(false))
    }

    /// The exit code, given what was expected.
    pub(crate) fn exit_code(&self, expect: Option<Expect>) -> u8 {
        let violated = self.decisive().map(|line| code(line.class));
        match (expect, self.verdict) {
            (_, Verdict::Inconclusive) => exit::INCONCLUSIVE,
            (Some(Expect::Violated), _) if violated.is_some() => exit::AS_EXPECTED,
            (Some(Expect::Holds), _) if violated.is_none() => exit::AS_EXPECTED,
            (Some(_), _) => exit::NOT_AS_EXPECTED,
            (None, _) => violated.unwrap_or(exit::AS_EXPECTED),
        }
    }

    /// The verdict as one JSON object.
    pub(crate) fn json(&self) -> Json {
        let requirements: Vec<Json> = self.requirements.iter().map(judgment_json).collect();
        let processes: Vec<Json> = self.processes.iter().map(process_json).collect();
        let (runs, states, transitions, depth, seconds) = match &self.work {
            Some(WorkDone { work, seconds, .. }) => {
                let runs = work.runs.max(self.sampled.into());
                (runs_json(runs), work.states, work.transitions, work.depth, *seconds)
            }
            None if self.swept.is_some() => {
                let swept = self.swept.as_ref();
                let runs = swept.map_or(0, |swept| swept.tally.runs);
                let events = swept.map_or(0, |swept| swept.tally.events);
                (json!(runs), 0, events, 0, swept.map_or(0.0, |swept| swept.seconds))
            }
            None if self.sampled > 0 => (json!(self.sampled), 0, 0, self.rounds, self.seconds),
            None => (json!(1), 0, 0, self.rounds, self.seconds),
        };
        let cost = self.cost.unwrap_or_default();
        let mut verdict = json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": self.command,
            "protocol": self.card.name,
            "n": self.group.n,
            "f": self.group.f,
            "model": {
                "timing": self.timing.word(), "faults": self.faults, "signed": self.card.signed,
            },
            "verdict": self.verdict.word(),
            "requirements": requirements,
            "work": {
                "runs": runs, "states": states, "transitions": transitions, "depth": depth,
                "seconds": seconds,
            },
            "cost": {
                "rounds": cost.rounds, "messages": cost.messages, "items": cost.items,
                "bits": cost.bits,
            },
            "processes": processes,
            "rules": self.coverage.rules_json(),
            "slowest": self.slowest.iter()
                .map(|(failures, round, promised)| {
                    json!({"failures": failures, "round": round, "promised": promised})
                })
                .collect::<Vec<Json>>(),
            "bounds": self.bounds.iter().chain(&self.premises).collect::<Vec<_>>(),
            "notes": self.notes,
            "seed": self.seed,
            "reproduce": self.reproduce,
            "run": self.this_run,
        });
        if let Some(swept) = &self.swept {
            verdict["sweep"] = swept.json();
        }
        if let Some(coverage) = self.coverage.searched_json() {
            verdict["coverage"] = coverage;
        }
        if let Some(Turning { event, text }) = &self.turning {
            verdict["point_of_no_return"] = json!({"event": event, "text": text});
        }
        if let Some(odds) = &self.odds {
            verdict["odds"] = odds_json(odds);
        }
        verdict
    }

    /// The verdict for people.
    pub(crate) fn text(&self, output: &OutputArgs, colour: bool) -> String {
        let mut out = String::new();
        self.headline(&mut out, colour);
        if output.quiet {
            return out;
        }
        self.run_shown(&mut out, colour);
        if let Some(trace) = self.trace.as_ref().filter(|_| output.verbose) {
            let table = quorate_diagram::table(trace, &drawn(colour));
            let _ = writeln!(out, "\n{}", table.trim_end());
        }
        self.lines_of_processes(&mut out);
        self.lines_of_requirements(&mut out, colour);
        if let Some(swept) = &self.swept {
            let _ = write!(out, "\n{}", swept.text());
            if self.verdict != Verdict::Violated || output.verbose {
                let _ = write!(out, "\n{}", swept.bars(&drawn(colour)));
            }
        }
        self.lines_of_work(&mut out);
        for (failures, round, promised) in &self.slowest {
            let failing = plural(u128::from(*failures), "failure");
            let _ = writeln!(
                out,
                "With {failing}, the last decision comes in round {round} at the latest \
                 (promised: {promised})."
            );
        }
        if let Some(odds) = &self.odds {
            out.push_str(&odds_text(odds));
        }
        for note in self.notes.iter().chain(self.turning.iter().map(|turning| &turning.text)) {
            let _ = writeln!(out, "{note}");
        }
        let clean = matches!(self.verdict, Verdict::Holds | Verdict::Proved | Verdict::NoViolation);
        if !clean {
            let _ = writeln!(out, "\nreproduce: {}", self.reproduce);
            if let Some(run) = self.this_run.as_ref().filter(|run| **run != self.reproduce) {
                let _ = writeln!(out, "this run:  {run}");
            }
            if self.scenario.is_some() {
                let _ = writeln!(
                    out,
                    "change it: add --trace run.toml, edit that file, then quorate run run.toml"
                );
            }
        }
        out
    }

    /// The verdict and the run that is shown, without anything else.
    pub(crate) fn brief(&self, colour: bool) -> String {
        let mut out = String::new();
        self.headline(&mut out, colour);
        self.run_shown(&mut out, colour);
        out
    }

    /// The picture of the run, and what led to its violation.
    fn run_shown(&self, out: &mut String, colour: bool) {
        if let Some(trace) = self.trace.as_ref().filter(|_| self.picture_fits()) {
            if let Some(what) = &self.showing {
                let _ = writeln!(out, "\n{what}");
            }
            let why = quorate_diagram::why(trace);
            if !why.is_empty() {
                let _ = writeln!(out, "\n  {}", why.join("\n  "));
            }
            let picture = quorate_diagram::text(trace, &drawn(colour));
            let _ = writeln!(out, "\n{}", picture.trim_end());
        }
    }

    fn picture_fits(&self) -> bool {
        let shown =
            self.command != "check" || self.verdict == Verdict::Violated || self.showing.is_some();
        shown && self.group.n <= 8 && self.rounds <= 12
    }

    fn lines_of_requirements(&self, out: &mut String, colour: bool) {
        let width = self.requirements.iter().map(|line| line.name.len()).max().unwrap_or(0);
        let _ = writeln!(out);
        for line in &self.requirements {
            let word = painted(&format!("{:<12}", line.verdict.word()), line.verdict, colour);
            let why = if line.remark.is_empty() { &line.because } else { &line.remark };
            let here = if line.promised { "" } else { "(not promised here) " };
            let text = format!("  {:<width$}  {word}  {here}{why}", line.name);
            let _ = writeln!(out, "{}", text.trim_end());
        }
    }

    fn lines_of_work(&self, out: &mut String) {
        let _ = writeln!(out);
        if let Some(WorkDone { work, seconds, complete, by_state, .. }) = &self.work {
            let all = if *complete { "searched all" } else { "searched" };
            let runs = match by_state {
                true => String::new(),
                false => format!("{} runs in ", grouped(work.runs)),
            };
            let (states, steps) = (grouped(work.states.into()), grouped(work.transitions.into()));
            let _ = writeln!(
                out,
                "{all} {runs}{states} distinct states, {steps} transitions, {seconds:.2} s"
            );
        }
        if !self.bounds.is_empty() {
            let _ = writeln!(out, "within: {}", self.bounds.join("; "));
        }
        self.lines_of_cost(out);
    }

    fn lines_of_cost(&self, out: &mut String) {
        if self.command != "run" {
            out.push_str(&self.coverage.text());
        }
        if let Some(cost) = self.cost {
            let which = if self.work.is_none() {
                ""
            } else if self.verdict == Verdict::Violated {
                " of the run shown"
            } else {
                " of a run without faults"
            };
            let formula = match self.expected_cost {
                Some(e) if e.messages == cost.messages => " (as the formula says)".to_string(),
                Some(e) => format!(" (the formula says {})", grouped(e.messages.into())),
                None => String::new(),
            };
            // What has no rounds, or was not done in any, took none that could be counted.
            let rounds = match self.in_time && cost.rounds == 0 {
                true => String::new(),
                false => plural(cost.rounds.into(), "round") + ", ",
            };
            let _ = writeln!(
                out,
                "cost{which}: {rounds}{}{formula}, {}",
                plural(cost.messages.into(), "message"),
                plural(cost.bits.into(), "bit"),
            );
        }
    }
}

/// The picture only: what was run and what it means is said around it.
fn drawn(colour: bool) -> TextOptions {
    TextOptions { colour, framed: false, ..TextOptions::default() }
}

/// The exit code of a class of requirement.
pub(crate) fn code(class: Class) -> u8 {
    match class {
        Class::Safety => exit::SAFETY,
        Class::Validity => exit::VALIDITY,
        Class::Liveness | Class::Persistence => exit::TERMINATION,
    }
}
