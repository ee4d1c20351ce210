//! The result of a run of nodes, as text and as JSON.

use std::fmt::Write;

use quorate_cli::program;
use quorate_history::brief;
use quorate_maelstrom::{Fate, Fates, OutageKind, Outcome, Plan, Workload};
use serde_json::{Value as Json, json};

use super::args::DriveArgs;
use quorate_cli::output::{Verdict, painted};
use quorate_cli::text::{hanging, plural, quoted};

/// The number of faults that are listed.
const MOST_FAULTS: usize = 12;

/// The number of characters of a fault that are shown.
const FAULT_MAX: usize = 160;

/// The run that failed first, before it was made simpler.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) requests: usize,
    pub(crate) faults: usize,
    /// True if the time for a simpler run was used up.
    pub(crate) is_cut_short: bool,
}

/// The result of running a plan a second time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repeats {
    Exactly,
    Differently,
    /// It was not tried, since nodes sent messages by themselves.
    Timers,
    NotTried,
}

/// The answer of `drive`.
pub(crate) struct Shown<'a> {
    pub(crate) command: &'a [String],
    pub(crate) outcome: &'a Outcome,
    /// The number of runs; the outcome is that of the last.
    pub(crate) runs: u32,
    pub(crate) repeats: Repeats,
    pub(crate) origin: Option<Origin>,
    /// The command that does the same again; empty if there is none.
    pub(crate) reproduce: String,
}

pub(super) fn name(workload: Workload) -> &'static str {
    Workload::ALL.iter().find(|(_, known)| *known == workload).map_or("", |(name, _)| name)
}

/// The command line that makes the run again.
pub(crate) fn reproduce(args: &DriveArgs, seed: u64) -> String {
    let mut line = format!("{} drive --workload {}", program::name(), name(args.workload));
    let mut add = |option: &str, value: u64, usual: u64| {
        if value != usual {
            let _ = write!(line, " --{option} {value}");
        }
    };
    add("nodes", args.nodes.into(), 5);
    add("clients", args.clients.into(), 2);
    add("requests", args.requests.into(), 200);
    add("loss", args.loss.into(), 0);
    add("duplicates", args.duplicates.into(), 0);
    add("partitions", args.partitions.into(), 0);
    add("crashes", args.crashes.into(), 0);
    add("wipes", args.wipes.into(), 0);
    add("pauses", args.pauses.into(), 0);
    add("seed", seed, 1);
    if let Some(time) = &args.time {
        let _ = write!(line, " --time {}", quoted(time));
    }
    if args.consistency != quorate_history::Promise::default() {
        let _ = write!(line, " --consistency {}", args.consistency.word());
    }
    let command: Vec<String> = args.command.iter().map(|word| quoted(word)).collect();
    format!("{line} -- {}", command.join(" "))
}

/// The faults of a plan, one a line.
fn faults(plan: &Plan) -> Vec<String> {
    let ms = |micros: u64| micros as f64 / 1000.0;
    let mut all: Vec<String> = plan
        .cuts
        .iter()
        .map(|cut| {
            let part: Vec<String> = cut.part.iter().map(|node| format!("n{node}")).collect();
            let (from, until) = (ms(cut.from), ms(cut.until));
            format!("cut off from {from} ms to {until} ms: {}", part.join(", "))
        })
        .collect();
    all.extend(plan.outages.iter().map(|outage| {
        let does = match outage.kind {
            OutageKind::Pause => "is paused",
            OutageKind::Crash => "crashes and is down",
            OutageKind::Wipe => "loses its files and is down",
        };
        let (from, until) = (ms(outage.from), ms(outage.until));
        format!("n{} {does} from {from} ms to {until} ms", outage.node)
    }));
    if let Fates::Given(fates) = &plan.fates {
        all.extend(fates.iter().map(|(sent, fate)| match fate {
            Fate::Lost => format!("lost, {sent}"),
            Fate::Twice => format!("twice, {sent}"),
        }));
    }
    all
}

impl Shown<'_> {
    pub(super) fn verdict(&self) -> Verdict {
        match self.outcome.verdict {
            quorate_maelstrom::Verdict::Holds if self.runs > 1 => Verdict::NoViolation,
            quorate_maelstrom::Verdict::Holds => Verdict::Holds,
            quorate_maelstrom::Verdict::Violated(_) => Verdict::Violated,
            quorate_maelstrom::Verdict::Inconclusive(_) => Verdict::Inconclusive,
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let quorate_maelstrom::Verdict::Inconclusive(why) = &self.outcome.verdict {
            notes.push(why.clone());
        }
        let holds = self.outcome.verdict == quorate_maelstrom::Verdict::Holds;
        if holds && self.outcome.plan.workload == Workload::Kafka {
            notes.push("not checked: how recent committed offsets are".into());
        }
        if self.verdict() == Verdict::NoViolation {
            notes.push(format!(
                "none of {} runs failed; the counts are those of the last",
                self.runs
            ));
        }
        let plan = &self.outcome.plan;
        if self.outcome.wrong().is_some_and(|wrong| !wrong.drawn.is_empty()) {
            notes.push(format!(
                "process k is a client of node k mod {}; `drive --history FILE` writes the lines",
                plan.nodes
            ));
        }
        if let Some(Origin { requests, faults, is_cut_short }) = self.origin {
            if (requests, faults) != (plan.requests.len(), plan.faults()) {
                let [requests, faults] =
                    [plural(requests as u128, "request"), plural(faults as u128, "fault")];
                notes.push(format!("simplified from a run with {requests} and {faults}"));
            }
            if is_cut_short {
                notes.push("a longer `--budget` may find a simpler run".into());
            }
        }
        let cause = match self.repeats {
            Repeats::Timers => "the nodes use timers",
            Repeats::Differently => "the nodes are not deterministic",
            Repeats::Exactly | Repeats::NotTried => return notes,
        };
        notes.push(format!("{cause}, so the same seed may give another run"));
        notes
    }

    pub(crate) fn text(&self, quiet: bool, colour: bool) -> String {
        let Outcome { plan, answered, .. } = self.outcome;
        let verdict = self.verdict();
        let word = painted(verdict.word(), verdict, colour);
        let mut out = format!(
            "{word}: {} ({}: {}, {}, {answered} answered, {})\n",
            name(plan.workload),
            self.command.join(" "),
            plural(plan.nodes as u128, "node"),
            plural(plan.requests.len() as u128, "request"),
            plural(plan.faults() as u128, "fault"),
        );
        if quiet {
            return out;
        }
        if let Some(wrong) = self.outcome.wrong() {
            let _ = writeln!(out, "{}", hanging("  shown:  ", &wrong.says));
            if !wrong.drawn.is_empty() {
                let _ = writeln!(out, "\n{}\n", wrong.drawn.trim_end());
            }
            let faults = faults(plan);
            for fault in faults.iter().take(MOST_FAULTS) {
                let _ = writeln!(out, "{}", hanging("  fault:  ", &brief(fault, FAULT_MAX)));
            }
            if faults.len() > MOST_FAULTS {
                let _ = writeln!(out, "  and {} more", faults.len() - MOST_FAULTS);
            }
        }
        for note in self.notes() {
            let _ = writeln!(out, "{}", hanging("  note:   ", &note));
        }
        if self.outcome.verdict != quorate_maelstrom::Verdict::Holds && !self.reproduce.is_empty() {
            let _ = writeln!(out, "reproduce: {}", self.reproduce);
        }
        out
    }

    pub(crate) fn json(&self) -> Json {
        let Outcome { plan, answered, messages, .. } = self.outcome;
        let verdict = self.verdict().word();
        let witness = self.outcome.wrong().map(|wrong| {
            json!({"says": wrong.says, "faults": faults(plan), "requests": plan.requests.len()})
        });
        let is_tried = self.repeats != Repeats::NotTried;
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "drive",
            "verdict": verdict,
            "requirements": [
                {"name": name(plan.workload), "verdict": verdict, "witness": witness},
            ],
            "n": plan.nodes,
            "seed": plan.seed,
            "work": {
                "runs": self.runs, "requests": plan.requests.len(), "answered": answered,
                "messages": messages.lines().count(),
            },
            "repeatable": is_tried.then_some(self.repeats == Repeats::Exactly),
            "notes": self.notes(),
            "reproduce": self.reproduce,
        })
    }
}
