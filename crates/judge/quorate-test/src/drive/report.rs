//! Reports the result of `drive`, a simulated run of Maelstrom nodes, as text and as JSON.

use std::fmt::Write;

use quorate_history::abbreviate;
use quorate_maelstrom::{
    MessageFault, MessageFaults, OutageKind, RequestAndFaultPlan, RunOutcome, Workload,
};
use quorate_terminal::command_error::exit;
use quorate_terminal::executables;
use serde_json::{Value as Json, json};

use super::args::DriveArgs;
use quorate_terminal::output::{Verdict, coloured};
use quorate_terminal::text::{hanging, plural, quoted};

/// The maximum number of faults listed in the text report.
const MAX_LISTED_FAULTS: usize = 12;

/// The maximum length of the description of a fault, in characters.
const MAX_FAULT_CHARS: usize = 160;

/// The size of the first failing run, before it was shrunk.
#[derive(Clone, Copy)]
pub(crate) struct RunSizeBeforeShrinking {
    pub(crate) requests: usize,
    pub(crate) faults: usize,
    /// Whether the shrinking of the failing run was stopped by its time limit.
    pub(crate) is_cut_short: bool,
}

/// Whether repeating a run with the same requests and faults delivered the same messages, or why it
/// was not repeated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reproducibility {
    Deterministic,
    Nondeterministic,
    /// The run was not repeated to test determinism, because a node sent a message spontaneously or
    /// busy-waited.
    UsesTimers,
    NotTried,
}

/// The data that `drive` reports: the outcome of a run, and how to reproduce it.
pub(crate) struct MaelstromRunReport {
    pub(crate) command: Vec<String>,
    pub(crate) outcome: RunOutcome,
    /// The number of runs made, each with a different seed. `outcome` belongs to the last.
    pub(crate) runs: u32,
    pub(crate) reproducibility: Reproducibility,
    pub(crate) unshrunk: Option<RunSizeBeforeShrinking>,
    /// The command line that reproduces the run, or empty if there is none.
    pub(crate) reproduce: String,
    /// The version of the file, if the run was only read from one.
    pub(crate) saved_version: Option<u32>,
    /// How a replay relates to the saved run, unless it simply repeats it.
    pub(crate) remark: Option<String>,
}

/// Returns a command as a shell would take it.
pub(super) fn command_line(command: &[String]) -> String {
    command.iter().map(|argument| quoted(argument)).collect::<Vec<_>>().join(" ")
}

pub(super) fn workload_name(workload: Workload) -> &'static str {
    Workload::ALL.iter().find(|(_, known)| *known == workload).map_or("", |(name, _)| name)
}

/// Returns the command line that reproduces the run with `seed`.
pub(crate) fn reproduce(args: &DriveArgs, seed: u64) -> String {
    let mut line =
        format!("{} drive --workload {}", executables::name(), workload_name(args.workload));
    let mut add = |option: &str, value: u64, default: u64| {
        if value != default {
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
    for (option, value) in
        [("time", &args.time), ("recovery", &args.recovery), ("memory", &args.memory)]
    {
        if let Some(value) = value {
            let _ = write!(line, " --{option} {}", quoted(value));
        }
    }
    if let Some(model) = args.consistency {
        let _ = write!(line, " --consistency {}", model.as_str());
    }
    format!("{line} -- {}", command_line(&args.command))
}

/// Describes the partitions, node outages and message faults of a run, one per line.
fn faults(plan: &RequestAndFaultPlan) -> Vec<String> {
    let ms = |micros: u64| micros as f64 / 1000.0;
    let mut all: Vec<String> = plan
        .cuts
        .iter()
        .map(|partition| {
            let part: Vec<String> = partition.part.iter().map(|node| format!("n{node}")).collect();
            let (from, until) = (ms(partition.from), ms(partition.until));
            format!("partitioned from {from} ms to {until} ms: {}", part.join(", "))
        })
        .collect();
    all.extend(plan.outages.iter().map(|outage| {
        let action = match outage.kind {
            OutageKind::Pause => "is paused",
            OutageKind::Crash => "crashes and is down",
            OutageKind::Wipe => "loses its files and is down",
        };
        let (from, until) = (ms(outage.from), ms(outage.until));
        format!("n{} {action} from {from} ms to {until} ms", outage.node)
    }));
    if let MessageFaults::Given(outcomes) = &plan.fates {
        all.extend(outcomes.iter().map(|(sent, outcome)| match outcome {
            MessageFault::Lost => format!("lost, {sent}"),
            MessageFault::Twice => format!("duplicated, {sent}"),
        }));
    }
    all
}

impl MaelstromRunReport {
    /// Returns the report of a single run.
    pub(super) fn new(command: Vec<String>, outcome: RunOutcome) -> Self {
        let (unshrunk, reproduce, saved_version, remark) = Default::default();
        let reproducibility = Reproducibility::NotTried;
        Self {
            command,
            outcome,
            runs: 1,
            reproducibility,
            unshrunk,
            reproduce,
            saved_version,
            remark,
        }
    }

    /// Returns false if only the plan of the run is known, as for a file of version 1.
    pub(super) fn has_record(&self) -> bool {
        self.saved_version != Some(1)
    }

    pub(super) fn exit_code(&self) -> u8 {
        match self.verdict() {
            Verdict::Violated => exit::SAFETY,
            Verdict::Inconclusive => exit::INCONCLUSIVE,
            _ => exit::AS_EXPECTED,
        }
    }

    /// Returns the notes that could change what the verdict means. Even `-q` prints them.
    fn warnings(&self) -> impl Iterator<Item = String> {
        let saved = self.saved_version.map(|_| "this is the run as it was saved".into());
        saved.into_iter().chain(self.remark.clone()).chain(self.outcome.file_notes.clone())
    }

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
            if self.outcome.is_stopped && self.runs > 1 {
                notes.push(format!(
                    "before it, {} had no violation",
                    plural((self.runs - 1).into(), "run")
                ));
            }
        }
        notes.extend(self.warnings());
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
        if self.outcome.violation().is_some_and(|violation| !violation.diagram.is_empty()) {
            notes.push(format!(
                "process k is a client of node k mod {}; line numbers refer to `--history FILE`",
                plan.nodes
            ));
        }
        if let Some(RunSizeBeforeShrinking { requests, faults, is_cut_short }) = self.unshrunk {
            if (requests, faults) != (plan.requests.len(), plan.faults()) {
                let [requests, faults] =
                    [plural(requests as u128, "request"), plural(faults as u128, "fault")];
                notes.push(format!("simplified from a run with {requests} and {faults}"));
            }
            if is_cut_short {
                notes.push("a longer `--budget` may find a simpler run".into());
            }
        }
        let cause = match self.reproducibility {
            Reproducibility::UsesTimers => "the nodes use timers",
            Reproducibility::Nondeterministic => "the nodes are not deterministic",
            Reproducibility::Deterministic | Reproducibility::NotTried => return notes,
        };
        notes.push(format!("{cause}, so the same seed may give another run"));
        notes
    }

    pub(crate) fn text(&self, quiet: bool, colour: bool) -> String {
        let RunOutcome { plan, answered, .. } = &self.outcome;
        let verdict = self.verdict();
        let label = coloured(verdict.word(), verdict, colour);
        let answered =
            if self.has_record() { format!("{answered} answered, ") } else { String::new() };
        let mut out = format!(
            "{label}: {} ({}: {}, {}, {answered}{})\n",
            workload_name(plan.workload),
            command_line(&self.command),
            plural(plan.nodes as u128, "node"),
            plural(plan.requests.len() as u128, "request"),
            plural(plan.faults() as u128, "fault"),
        );
        if quiet {
            for warning in self.warnings() {
                let _ = writeln!(out, "{}", hanging("  note:   ", &warning));
            }
            return out;
        }
        if let Some(violation) = self.outcome.violation() {
            let _ = writeln!(out, "{}", hanging("  shown:  ", &violation.message));
            if !violation.diagram.is_empty() {
                let _ = writeln!(out, "\n{}\n", violation.diagram.trim_end());
            }
            let faults = faults(plan);
            for fault in faults.iter().take(MAX_LISTED_FAULTS) {
                let _ =
                    writeln!(out, "{}", hanging("  fault:  ", &abbreviate(fault, MAX_FAULT_CHARS)));
            }
            if faults.len() > MAX_LISTED_FAULTS {
                let _ = writeln!(out, "  and {} more", faults.len() - MAX_LISTED_FAULTS);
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
        let RunOutcome { plan, answered, messages, .. } = &self.outcome;
        let verdict = self.verdict().word();
        let witness = self.outcome.violation().map(|violation| {
            let requests = plan.requests.len();
            json!({"says": violation.message, "faults": faults(plan), "requests": requests})
        });
        let is_tried = self.reproducibility != Reproducibility::NotTried;
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "drive",
            "verdict": verdict,
            "requirements": [
                {"name": workload_name(plan.workload), "verdict": verdict, "witness": witness},
            ],
            "n": plan.nodes,
            "seed": plan.seed,
            "work": {
                "runs": self.runs, "requests": plan.requests.len(), "answered": answered,
                "messages": messages.lines().count(),
            },
            "repeatable": is_tried
                .then_some(self.reproducibility == Reproducibility::Deterministic),
            "notes": self.notes(),
            "reproduce": self.reproduce,
        })
    }
}
