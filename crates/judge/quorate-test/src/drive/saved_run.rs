//! The file that `drive --trace` writes. It is data, and can be shown without starting any node.

use std::path::Path;

use quorate_files::excerpt;
use quorate_maelstrom::{
    NodeTraceEvent, NodeTraceEventKind, RequestAndFaultPlan, RunOutcome, Verdict,
    WorkloadViolation, planned_events,
};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::file_io::{self, DRIVE_SCHEMA, InputFileFormat};
use serde::{Deserialize, Serialize};

use super::report::MaelstromRunReport;

/// The version of the file, and of the rules by which a plan is run. Version 1 had no `record`, and
/// other final reads, timeouts, services and checks of replies.
pub(super) const VERSION: u32 = 2;

/// Returns the version of a file that names none.
fn first_version() -> u32 {
    1
}

/// A simulated run of Maelstrom nodes, which `replay` can show and repeat.
#[derive(Serialize, Deserialize)]
pub(super) struct SavedMaelstromRun {
    schema: String,
    #[serde(default = "first_version")]
    pub(super) version: u32,
    pub(super) command: Vec<String>,
    /// The hash of the node command and this machine's boot id, from [`seal`]. It shows that the
    /// file was written on this machine since its last boot. It is `None` if the boot id could not
    /// be read.
    seal: Option<String>,
    pub(super) plan: RequestAndFaultPlan,
    /// Whether the run violated its workload's guarantees.
    pub(super) failed: bool,
    record: Option<Record>,
}

/// What happened in a run.
#[derive(Serialize, Deserialize)]
struct Record {
    verdict: Verdict,
    answered: usize,
    bytes: u64,
    used_timers: bool,
    events: Vec<NodeTraceEvent>,
}

/// Returns the text of the file for a run. One that was not repeated is saved as it was read, so
/// that it gets neither a seal nor a version that it has not earned.
pub(super) fn to_json(report: &MaelstromRunReport) -> String {
    let RunOutcome { verdict, plan, answered, bytes, used_timers, events, .. } = &report.outcome;
    let (version, seal) = match report.saved_version {
        Some(version) => (version, None),
        None => (VERSION, seal(&report.command)),
    };
    let record = report.has_record().then(|| Record {
        verdict: verdict.clone(),
        answered: *answered,
        bytes: *bytes,
        used_timers: *used_timers,
        events: events.clone(),
    });
    let saved = SavedMaelstromRun {
        schema: DRIVE_SCHEMA.into(),
        version,
        command: report.command.clone(),
        seal,
        plan: plan.clone(),
        failed: report.outcome.violation().is_some(),
        record,
    };
    serde_json::to_string(&saved).expect("every map of a run has strings as keys") + "\n"
}

/// Hashes a command with this machine's random boot id. A file from elsewhere cannot contain the
/// right hash, so it cannot make `replay` execute a program.
fn seal(command: &[String]) -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(blake3::hash(format!("{boot}{command:?}").as_bytes()).to_string())
}

impl SavedMaelstromRun {
    pub(super) fn load(path: &Path) -> Result<Self, CommandError> {
        #[derive(Deserialize)]
        struct Versioned {
            #[serde(default = "first_version")]
            version: u32,
        }

        let text = file_io::read_text(path)?;
        let refuse = |why: &str| CommandError::file(format!("{} {why}", path.display()));
        let damaged = |why: &str| refuse(&format!("is damaged: {}", excerpt(why)));
        if InputFileFormat::of(path) != InputFileFormat::Drive {
            return Err(refuse(
                "was not saved by `drive`; use `quorate replay` for protocol traces",
            ));
        }
        let Versioned { version } =
            serde_json::from_str(&text).map_err(|why| damaged(&why.to_string()))?;
        if version > VERSION {
            return Err(refuse(&format!(
                "has version {version}, and this program knows those up to {VERSION}: install a later Quorate"
            )));
        }

        let saved: Self = serde_json::from_str(&text).map_err(|why| damaged(&why.to_string()))?;
        saved.plan.validate().map_err(|why| damaged(&why))?;
        if saved.record.as_ref().is_some_and(|record| !record.is_possible(saved.plan.nodes)) {
            return Err(damaged("an event has an impossible node, time or message"));
        }
        Ok(saved)
    }

    /// Returns true if this machine has saved the command, so that it may be started unasked.
    pub(super) fn is_sealed(&self) -> bool {
        self.seal.is_some() && self.seal == seal(&self.command)
    }

    /// Returns the report of the run as it was saved.
    pub(super) fn into_report(self) -> MaelstromRunReport {
        let Self { version, command, plan, failed, record, .. } = self;
        let Record { verdict, answered, bytes, used_timers, events } =
            record.unwrap_or_else(|| Record::of_plan(&plan, failed));
        let (history, messages, file_notes) = Default::default();
        let outcome = RunOutcome {
            verdict,
            plan,
            history,
            messages,
            bytes,
            events,
            answered,
            used_timers,
            is_stopped: false,
            file_notes,
        };
        MaelstromRunReport {
            saved_version: Some(version),
            ..MaelstromRunReport::new(command, outcome)
        }
    }
}

impl Record {
    /// Returns what a file without a record tells: the requests, the outages, and if it failed.
    fn of_plan(plan: &RequestAndFaultPlan, failed: bool) -> Self {
        let verdict = if failed {
            let message = "the run had a violation. Its file has the requests and the faults, but \
                not the replies"
                .into();
            Verdict::Violated(WorkloadViolation {
                message,
                diagram: String::new(),
                suspects: Vec::new(),
            })
        } else {
            Verdict::Inconclusive(
                "the run had no violation, but its file does not say whether it held".into(),
            )
        };
        Self { verdict, answered: 0, bytes: 0, used_timers: false, events: planned_events(plan) }
    }

    /// Returns true if the events are in order of time, and name only nodes and sends that exist.
    fn is_possible(&self, nodes: usize) -> bool {
        // No real time or size is near this, and below it no sum overflows.
        const NUMBER_MAX: u64 = 1 << 48;
        let is_send = |sent: &usize, before: usize| {
            matches!(
                self.events[..before].get(*sent),
                Some(NodeTraceEvent { kind: NodeTraceEventKind::Sent(..), .. })
            )
        };
        let fits = |(index, event): (usize, &NodeTraceEvent)| {
            event.node < nodes
                && event.at < NUMBER_MAX
                && match &event.kind {
                    NodeTraceEventKind::Sent(to, _) => *to < nodes,
                    NodeTraceEventKind::Received(sent) | NodeTraceEventKind::Lost(sent) => {
                        is_send(sent, index)
                    }
                    NodeTraceEventKind::Paused(time) => *time < NUMBER_MAX,
                    _ => true,
                }
        };
        self.bytes < NUMBER_MAX
            && self.events.is_sorted_by_key(|event| event.at)
            && self.events.iter().enumerate().all(fits)
    }
}
