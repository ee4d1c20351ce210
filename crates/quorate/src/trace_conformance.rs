//! The `judge` command for traces of runs that cannot be replayed, such as those of a real cluster.
//! It checks that the trace conforms to the protocol's code and that the requirements hold in it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_kernel::RequirementClass;
use quorate_simulator::TraceRejection;
use quorate_trace::{Event, EventKind, Header, TimingAssumptions, Trace};
use serde_json::{Value as Json, json};

use crate::engine::network_runner::NetworkRunner;
use crate::engine::protocol_runner::RecordedRun;
use crate::input::experiment::ExperimentConfig;
use crate::report::trace_files::{read_node_trace, read_trace};
use crate::report::{
    EventTime, ProcessOutcomeSummary, RequirementResult, Verdict, VerificationReport,
};
use crate::run::replay::timed_experiment;
use clap::Args;
use quorate_cli::command_error::CommandError;
use quorate_cli::file_io::InputFileFormat;
use quorate_cli::output::OutputArgs;
use quorate_cli::output::{OutputFormat, colour, print};
use quorate_cli::text::{ms_text, quoted};

/// The options of the `judge` command, which checks recorded traces against the protocol's code and
/// requirements.
#[derive(Args, Debug)]
pub(crate) struct JudgeArgs {
    /// The trace of a run: one file, or one for each process
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
    /// Print only the verdict
    #[arg(short, long)]
    quiet: bool,
}

/// Checks that the given trace files conform to the protocol's code and meet its requirements,
/// prints the result and returns the exit code.
pub(crate) fn command(catalogue: &Catalogue, args: &JudgeArgs) -> Result<u8, CommandError> {
    let first =
        |kind| args.files.iter().find(|file| file.exists() && InputFileFormat::of(file) == kind);
    // Next to a trace, any other JSON object is treated as a trace with a bad header.
    if let (Some(trace), Some(other)) =
        (first(InputFileFormat::Trace), first(InputFileFormat::Other))
    {
        return Err(CommandError::file(format!(
            "{} is a trace and {} is not: judge traces and histories one after the other",
            trace.display(),
            other.display()
        )));
    }
    let result = judge(catalogue, &args.files)?;
    let output = OutputArgs { quiet: args.quiet, ..OutputArgs::default() };
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", result.json()),
        OutputFormat::Text => result.report.text(&output, colour()),
    })?;
    Ok(result.report.exit_code(None))
}

/// The result of checking a recorded trace against the protocol's code and requirements.
pub(crate) struct TraceConformanceResult {
    pub(crate) report: VerificationReport,
    /// The first step that the protocol's code does not allow, if any.
    step: Option<NonConformingTraceStep>,
    /// The trace of the whole run, merged from the files of all processes.
    pub(crate) trace: Trace,
}

/// A recorded step that the protocol's code cannot take, with its text and time.
struct NonConformingTraceStep {
    refused: TraceRejection,
    recorded: String,
    at: Option<u64>,
}

impl TraceConformanceResult {
    pub(crate) fn json(&self) -> Json {
        let mut verdict = self.report.json();
        verdict["step"] = self.step.as_ref().map_or(Json::Null, |step| {
            json!({
                "event": step.refused.event,
                "process": format!("p{}", step.refused.process),
                "ms": step.at.map(|at| at as f64 / quorate_cli::text::TICKS_PER_MS as f64),
                "recorded": step.recorded,
                "because": step.refused.because,
            })
        });
        verdict
    }
}

/// Merges the trace files, replays them against the protocol's code and evaluates the requirements.
pub(crate) fn judge(
    catalogue: &Catalogue,
    files: &[PathBuf],
) -> Result<TraceConformanceResult, CommandError> {
    let started = Instant::now();
    let paths: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let paths = paths.join(" ");
    let file_error =
        |failure: CommandError| CommandError::file(format!("{paths}: {}", failure.text));
    let MergedTrace { trace, origin } = match files {
        [one] => MergedTrace { trace: read_trace(one)?, origin: Vec::new() },
        many => merge_traces(many)?,
    };
    let Some(time) = &trace.header.time else {
        return Err(CommandError::file(format!(
            "{paths}: this run is in synchronous rounds, and `judge` follows traces of a \
             network: use quorate replay"
        )));
    };
    if trace.events.iter().any(|event| event.copy > 0) {
        return Err(CommandError::file(format!(
            "{paths}: a traitor of this run is several copies of a process, which `judge` cannot \
             follow: use quorate replay"
        )));
    }
    validate_header(&trace.header).map_err(file_error)?;
    let without =
        TimingAssumptions { plan: quorate_trace::RunPlanRecord::default(), ..time.clone() };
    let experiment = timed_experiment(catalogue, &trace, &without).map_err(file_error)?;
    let runner = NetworkRunner::new(&experiment).map_err(file_error)?;
    let accepted = runner.protocol.check_conformance(&trace, time, runner.recorder());
    let files = files.iter().map(|file| quoted(&file.display().to_string()));
    let reproduce = format!("quorate judge {}", files.collect::<Vec<_>>().join(" "));
    let mut report = runner.empty_report("judge", Verdict::Violated);
    let step = match &accepted {
        Ok(recorded) => {
            report.verdict = runner.verdict_of(&recorded.checked);
            report.processes = processes(&trace, recorded);
            None
        }
        Err(refused) => Some(NonConformingTraceStep::of(refused, &trace, &origin)),
    };
    report.requirements.push(conformance_line(step.as_ref()));
    if let Ok(recorded) = &accepted {
        report.requirements.extend(runner.judgments(&recorded.checked));
        mark_properties_untested(&mut report, &experiment);
        report.cost = Some(quorate_simulator::semantics::SynchronousRunCost {
            rounds: recorded.checked.outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: recorded.checked.outcome.messages,
            items: recorded.checked.outcome.messages,
            bits: recorded.checked.outcome.bits,
        });
    }
    report.notes = notes(&trace, report.verdict, step.is_some());
    (report.reproduce, report.seconds) = (reproduce, started.elapsed().as_secs_f64());
    Ok(TraceConformanceResult { report, step, trace })
}

/// Marks state properties as not tested: a trace records steps of single processes, not global
/// states.
fn mark_properties_untested(report: &mut VerificationReport, experiment: &ExperimentConfig) {
    let is_property = |name| experiment.properties.iter().any(|property| property.name == name);
    for line in report.requirements.iter_mut().filter(|line| is_property(line.name)) {
        line.verdict = Verdict::NotTested;
        line.remark = "a trace does not show the global state".into();
        if report.verdict == Verdict::Holds {
            report.verdict = Verdict::Inconclusive;
        }
    }
}

impl NonConformingTraceStep {
    fn of(refused: &TraceRejection, trace: &Trace, origin: &[u32]) -> Self {
        let index = refused.event as usize;
        let event = trace.events.get(index);
        let mut refused = refused.clone();
        if let Some(was) = origin.get(index) {
            refused.event = *was;
        }
        let recorded = event.map_or_else(String::new, |event| event_text(&event.kind));
        Self { refused, recorded, at: event.and_then(|event| event.at) }
    }
}

/// Formats an event as its name followed by its fields.
fn event_text(kind: &EventKind) -> String {
    let Ok(Json::Object(mut fields)) = serde_json::to_value(kind) else { return String::new() };
    let name = fields.remove("event").and_then(|name| name.as_str().map(str::to_string));
    let rest: Vec<String> = fields.iter().map(|(key, value)| format!("{key} {value}")).collect();
    format!("{} {}", name.unwrap_or_default(), rest.join(", ")).trim_end().to_string()
}

/// Builds the report line of the requirement `allowed`: that every step of the trace conforms to
/// the protocol's code.
fn conformance_line(step: Option<&NonConformingTraceStep>) -> RequirementResult {
    let because = step.map_or_else(String::new, |step| {
        let TraceRejection { event, process, because } = &step.refused;
        let at = step.at.map(|at| format!(" at {}", ms_text(at))).unwrap_or_default();
        format!("event {event} (p{process}{at}) says {}: {because}", step.recorded)
    });
    RequirementResult {
        name: "allowed",
        text: "Every step is one that the protocol's own code makes.",
        class: RequirementClass::Safety,
        promised: true,
        verdict: if step.is_some() { Verdict::Violated } else { Verdict::Holds },
        witnesses: step.map(|step| step.refused.process).into_iter().collect(),
        because,
        remark: String::new(),
    }
}

fn notes(trace: &Trace, verdict: Verdict, refused: bool) -> Vec<String> {
    let mut notes = Vec::new();
    let recorded_verdict = &trace.footer.verdict;
    if refused {
        notes.push(
            "The requirements were not judged: the trace is not one of this protocol.".into(),
        );
    } else if recorded_verdict != verdict.word() && recorded_verdict != Verdict::Inconclusive.word()
    {
        notes.push(format!("The trace itself says {recorded_verdict}."));
    }
    let flips = |event: &&Event| match &event.kind {
        EventKind::Send { flipped, .. } => flipped.is_some(),
        what => matches!(what, EventKind::Flip { .. } | EventKind::FlipRecord { .. }),
    };
    match trace.events.iter().filter(flips).count() {
        0 => {}
        1 => notes.push("One bit flipped, according to the trace.".into()),
        count => notes.push(format!("{count} bits flipped, according to the trace.")),
    }
    let is_assumption_breach = |event: &&Event| matches!(event.kind, EventKind::Broken { .. });
    let count = trace.events.iter().filter(is_assumption_breach).count();
    if count > 0 && !refused {
        notes.push(format!("An assumption of the model was broken {count} times."));
    }
    notes
}

/// Checks that the faulty processes of a header are consistent with its group and fault model.
fn validate_header(header: &Header) -> Result<(), CommandError> {
    for one in &header.faulty {
        if one.process >= header.n {
            return Err(CommandError::file(format!("there is no process p{}", one.process)));
        }
        if one.kind == "traitor" && !header.model.faults.contains("byzantine") {
            return Err(CommandError::file(format!(
                "p{} is called a traitor, and there are none where faults are {}",
                one.process, header.model.faults
            )));
        }
    }
    Ok(())
}

fn processes(trace: &Trace, recorded: &RecordedRun) -> Vec<ProcessOutcomeSummary> {
    let line = |p: u16| {
        let fault = trace.header.faulty.iter().find(|one| one.process == p);
        let mine = || trace.events.iter().filter(move |event| event.process == p);
        let first_request = mine().find_map(|event| match &event.kind {
            EventKind::Request { request, .. } => Some(request.clone()),
            _ => None,
        });
        let decision = recorded.decisions.get(usize::from(p)).cloned().flatten();
        let is_output = |event: &&Event| {
            matches!(event.kind, EventKind::Decide { .. } | EventKind::Output { .. })
        };
        ProcessOutcomeSummary {
            process: p,
            faulty: fault.is_some_and(|one| one.kind != "flip"),
            fault: fault.map(|one| one.kind.clone()),
            input: first_request,
            at: decision.as_ref().map(|(_, at)| EventTime::Ticks(*at)),
            output: decision.map(|(output, _)| output),
            further_outputs: mine().filter(is_output).count().saturating_sub(1),
            leads: None,
        }
    };
    (0..trace.header.n).map(line).collect()
}

/// The trace obtained by merging the files that the nodes of a cluster wrote.
struct MergedTrace {
    trace: Trace,
    /// For each event of the merged trace, the index that it has in its node's own file.
    origin: Vec<u32>,
}

/// Merges per-node trace files. A receive is ordered after its send, and otherwise events are
/// ordered by time.
fn merge_traces<F: AsRef<Path>>(files: &[F]) -> Result<MergedTrace, CommandError> {
    let mut parts = Vec::new();
    let mut known: BTreeMap<u32, usize> = BTreeMap::new();
    for (number, file) in files.iter().enumerate() {
        let part = read_node_trace(file.as_ref())?;
        for event in &part.events {
            if let Some(other) = known.insert(event.i, number) {
                let (a, b) = (files[other].as_ref().display(), file.as_ref().display());
                return Err(CommandError::file(format!(
                    "event {} occurs in {a} and in {b}: give each node's file once, with indices \
                     that no other node uses",
                    event.i
                )));
            }
        }
        parts.push(part);
    }
    let mut header = parts[0].header.clone();
    for (part, file) in parts.iter().zip(files).skip(1) {
        merge_headers(&mut header, &part.header).map_err(|what| {
            let (a, b) = (files[0].as_ref().display(), file.as_ref().display());
            CommandError::file(format!("{a} and {b} are not of one run: they differ in {what}"))
        })?;
    }
    let footer = parts[0].footer.clone();
    let lines: Vec<Vec<Event>> = parts.into_iter().map(|part| part.events).collect();
    let (events, origin) = causal_merge(&lines, &known);
    Ok(MergedTrace { trace: Trace { header, events, footer }, origin })
}

/// Merges another node's header into `header`. The error names a field in which they disagree.
fn merge_headers(header: &mut Header, other: &Header) -> Result<(), &'static str> {
    if let Some(what) = first_difference(header, other) {
        return Err(what);
    }
    for one in &other.faulty {
        if !header.faulty.contains(one) {
            header.faulty.push(one.clone());
        }
    }
    if let (Some(mine), Some(other)) = (&mut header.time, &other.time) {
        mine.complete &= other.complete;
        mine.gst = mine.gst.max(other.gst);
        mine.end_time = mine.end_time.max(other.end_time);
    }
    Ok(())
}

/// Returns the first field that must be equal in all headers of a run but differs.
fn first_difference(header: &Header, other: &Header) -> Option<&'static str> {
    let all = [
        ("the protocol", header.protocol == other.protocol),
        ("n or f", (header.n, header.f) == (other.n, other.f)),
        ("the model", header.model == other.model),
        ("the values", header.values == other.values),
        ("the settings", header.settings == other.settings),
        ("the mutant", header.mutant == other.mutant),
        ("who plays the special part", header.special == other.special),
        ("the rounds", header.rounds == other.rounds),
        ("whether there is time", header.time.is_some() == other.time.is_some()),
    ];
    all.into_iter().find(|(_, same)| !same).map(|(what, _)| what)
}

fn causal_merge(lines: &[Vec<Event>], known: &BTreeMap<u32, usize>) -> (Vec<Event>, Vec<u32>) {
    let mut next = vec![0; lines.len()];
    let mut done: BTreeSet<u32> = BTreeSet::new();
    let (mut events, mut origin): (Vec<Event>, Vec<u32>) = (Vec::new(), Vec::new());
    let mut new_indices: BTreeMap<u32, u32> = BTreeMap::new();
    loop {
        let heads = lines.iter().zip(&next).enumerate();
        let heads = heads.filter_map(|(k, (line, at))| Some((k, line.get(*at)?)));
        let waits = |event: &Event| {
            let sent = send_index(&event.kind);
            sent.is_some_and(|sent| known.contains_key(&sent) && !done.contains(&sent))
        };
        let first = heads.min_by_key(|(_, event)| (waits(event), event.at, event.i));
        let Some((k, event)) = first else { break };
        next[k] += 1;
        done.insert(event.i);
        let index = events.len() as u32;
        new_indices.insert(event.i, index);
        origin.push(event.i);
        let mut event = Event { i: index, ..event.clone() };
        if let EventKind::Receive { sent, .. }
        | EventKind::Duplicate { sent, .. }
        | EventKind::Lost { sent, .. }
        | EventKind::Missed { sent, .. } = &mut event.kind
        {
            *sent = new_indices.get(sent).copied().unwrap_or(u32::MAX);
        }
        events.push(event);
    }
    (events, origin)
}

/// Returns the index of the send event to which a delivery or loss refers.
fn send_index(what: &EventKind) -> Option<u32> {
    match what {
        EventKind::Receive { sent, .. }
        | EventKind::Duplicate { sent, .. }
        | EventKind::Lost { sent, .. }
        | EventKind::Missed { sent, .. } => Some(*sent),
        _ => None,
    }
}
