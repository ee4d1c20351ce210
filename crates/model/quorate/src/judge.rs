//! Traces of a run that nobody can make again, as those of a real cluster: whether the protocol's
//! own code allows them, and whether what is required holds in them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_kernel::Class;
use quorate_simulator::Refused;
use quorate_trace::{Event, Header, Time, Trace, What};
use serde_json::{Value as Json, json};

use crate::engine::network::NetworkRunner;
use crate::engine::place::Recorded;
use crate::input::experiment::Experiment;
use crate::report::files::{read_part, read_trace};
use crate::report::{Judgment, ProcessLine, Report, Verdict, When};
use crate::run::replay::in_time;
use clap::Args;
use quorate_cli::failure::Failure;
use quorate_cli::files::Kind;
use quorate_cli::output::OutputArgs;
use quorate_cli::output::{Format, colour, print};
use quorate_cli::text::{ms_text, quoted};

/// The options of `judge` for traces.
#[derive(Args, Debug)]
pub(crate) struct JudgeArgs {
    /// The trace of a run: one file, or one for each process
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Print only the verdict
    #[arg(short, long)]
    quiet: bool,
}

/// Judges traces and prints the result. Returns the exit code.
pub(crate) fn command(catalogue: &Catalogue, args: &JudgeArgs) -> Result<u8, Failure> {
    let first = |kind| args.files.iter().find(|file| file.exists() && Kind::of(file) == kind);
    // Beside a trace, another object of JSON is a trace with a bad header.
    if let (Some(trace), Some(other)) = (first(Kind::Trace), first(Kind::Other)) {
        return Err(Failure::file(format!(
            "{} is a trace and {} is none: judge traces and histories one after the other",
            trace.display(),
            other.display()
        )));
    }
    let judged = judge(catalogue, &args.files)?;
    let output = OutputArgs { quiet: args.quiet, ..OutputArgs::default() };
    print(&match args.format {
        Format::Json => format!("{}\n", judged.json()),
        Format::Text => judged.report.text(&output, colour()),
    })?;
    Ok(judged.report.exit_code(None))
}

/// The verdict on a trace.
pub(crate) struct Judged {
    pub(crate) report: Report,
    /// The first step that is not allowed.
    step: Option<Step>,
    /// The trace, put together of all parts.
    pub(crate) trace: Trace,
}

/// A step that is not allowed.
struct Step {
    refused: Refused,
    recorded: String,
    at: Option<u64>,
}

impl Judged {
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

/// Judges traces.
pub(crate) fn judge(catalogue: &Catalogue, files: &[PathBuf]) -> Result<Judged, Failure> {
    let started = Instant::now();
    let shown: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let shown = shown.join(" ");
    let misfit = |failure: Failure| Failure::file(format!("{shown}: {}", failure.text));
    let Merged { trace, origin } = match files {
        [one] => Merged { trace: read_trace(one)?, origin: Vec::new() },
        many => merged(many)?,
    };
    let Some(time) = &trace.header.time else {
        return Err(Failure::file(format!(
            "{shown}: this run is in synchronous rounds, and `judge` follows traces of a \
             network: use quorate replay"
        )));
    };
    if trace.events.iter().any(|event| event.copy > 0) {
        return Err(Failure::file(format!(
            "{shown}: a traitor of this run is several copies of a process, which `judge` cannot \
             follow: use quorate replay"
        )));
    }
    fits(&trace.header).map_err(misfit)?;
    let without = Time { plan: quorate_trace::Plan::default(), ..time.clone() };
    let experiment = in_time(catalogue, &trace, &without).map_err(misfit)?;
    let stage = NetworkRunner::new(&experiment).map_err(misfit)?;
    let accepted = stage.place.accepted(&trace, time, stage.recorder());
    let files = files.iter().map(|file| quoted(&file.display().to_string()));
    let reproduce = format!("quorate judge {}", files.collect::<Vec<_>>().join(" "));
    let mut report = stage.blank("judge", Verdict::Violated);
    let step = match &accepted {
        Ok(recorded) => {
            report.verdict = stage.verdict_of(&recorded.judged);
            report.processes = processes(&trace, recorded);
            None
        }
        Err(refused) => Some(Step::of(refused, &trace, &origin)),
    };
    report.requirements.push(allowed(step.as_ref()));
    if let Ok(recorded) = &accepted {
        report.requirements.extend(stage.judgments(&recorded.judged));
        leave_properties_open(&mut report, &experiment);
        report.cost = Some(quorate_semantics::Cost {
            rounds: recorded.judged.outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16,
            messages: recorded.judged.outcome.messages,
            items: recorded.judged.outcome.messages,
            bits: recorded.judged.outcome.bits,
        });
    }
    report.notes = notes(&trace, report.verdict, step.is_some());
    (report.reproduce, report.seconds) = (reproduce, started.elapsed().as_secs_f64());
    Ok(Judged { report, step, trace })
}

/// A trace holds the steps of single processes, so no property of the global state is evaluated.
fn leave_properties_open(report: &mut Report, experiment: &Experiment) {
    let is_property = |name| experiment.properties.iter().any(|property| property.name == name);
    for line in report.requirements.iter_mut().filter(|line| is_property(line.name)) {
        line.verdict = Verdict::NotTested;
        line.remark = "a trace does not show the global state".into();
        if report.verdict == Verdict::Holds {
            report.verdict = Verdict::Inconclusive;
        }
    }
}

impl Step {
    fn of(refused: &Refused, trace: &Trace, origin: &[u32]) -> Self {
        let place = refused.event as usize;
        let event = trace.events.get(place);
        let mut refused = refused.clone();
        if let Some(was) = origin.get(place) {
            refused.event = *was;
        }
        let recorded = event.map_or_else(String::new, |event| told(&event.what));
        Self { refused, recorded, at: event.and_then(|event| event.at) }
    }
}

/// An event, for people: its name, and what else it says.
fn told(what: &What) -> String {
    let Ok(Json::Object(mut fields)) = serde_json::to_value(what) else { return String::new() };
    let name = fields.remove("event").and_then(|name| name.as_str().map(str::to_string));
    let rest: Vec<String> = fields.iter().map(|(key, value)| format!("{key} {value}")).collect();
    format!("{} {}", name.unwrap_or_default(), rest.join(", ")).trim_end().to_string()
}

/// The line that says whether the code allows the trace.
fn allowed(step: Option<&Step>) -> Judgment {
    let because = step.map_or_else(String::new, |step| {
        let Refused { event, process, because } = &step.refused;
        let at = step.at.map(|at| format!(" at {}", ms_text(at))).unwrap_or_default();
        format!("event {event} (p{process}{at}) says {}: {because}", step.recorded)
    });
    Judgment {
        name: "allowed",
        text: "Every step is one that the protocol's own code makes.",
        class: Class::Safety,
        promised: true,
        verdict: if step.is_some() { Verdict::Violated } else { Verdict::Holds },
        witnesses: step.map(|step| step.refused.process).into_iter().collect(),
        because,
        remark: String::new(),
    }
}

fn notes(trace: &Trace, verdict: Verdict, refused: bool) -> Vec<String> {
    let mut notes = Vec::new();
    let said = &trace.closing.verdict;
    if refused {
        notes.push(
            "The requirements were not judged: the trace is not one of this protocol.".into(),
        );
    } else if said != verdict.word() && said != Verdict::Inconclusive.word() {
        notes.push(format!("The trace itself says {said}."));
    }
    let flips = |event: &&Event| match &event.what {
        What::Send { flipped, .. } => flipped.is_some(),
        what => matches!(what, What::Flip { .. } | What::FlipRecord { .. }),
    };
    match trace.events.iter().filter(flips).count() {
        0 => {}
        1 => notes.push("One bit flipped, according to the trace.".into()),
        count => notes.push(format!("{count} bits flipped, according to the trace.")),
    }
    let broken = |event: &&Event| matches!(event.what, What::Broken { .. });
    let count = trace.events.iter().filter(broken).count();
    if count > 0 && !refused {
        notes.push(format!("An assumption of the model was broken {count} times."));
    }
    notes
}

/// What a header says must fit together.
fn fits(header: &Header) -> Result<(), Failure> {
    for one in &header.faulty {
        if one.process >= header.n {
            return Err(Failure::file(format!("there is no process p{}", one.process)));
        }
        if one.kind == "traitor" && !header.model.faults.contains("byzantine") {
            return Err(Failure::file(format!(
                "p{} is called a traitor, and there are none where faults are {}",
                one.process, header.model.faults
            )));
        }
    }
    Ok(())
}

fn processes(trace: &Trace, recorded: &Recorded) -> Vec<ProcessLine> {
    let line = |p: u16| {
        let fault = trace.header.faulty.iter().find(|one| one.process == p);
        let mine = || trace.events.iter().filter(move |event| event.process == p);
        let asked = mine().find_map(|event| match &event.what {
            What::Request { request, .. } => Some(request.clone()),
            _ => None,
        });
        let decision = recorded.decisions.get(usize::from(p)).cloned().flatten();
        let is_output =
            |event: &&Event| matches!(event.what, What::Decide { .. } | What::Output { .. });
        ProcessLine {
            process: p,
            faulty: fault.is_some_and(|one| one.kind != "flip"),
            fault: fault.map(|one| one.kind.clone()),
            input: asked,
            at: decision.as_ref().map(|(_, at)| When::Ticks(*at)),
            output: decision.map(|(output, _)| output),
            more: mine().filter(is_output).count().saturating_sub(1),
            leads: None,
        }
    };
    (0..trace.header.n).map(line).collect()
}

/// One trace of the files that the nodes of a cluster wrote.
struct Merged {
    trace: Trace,
    /// The index that each event has in its file.
    origin: Vec<u32>,
}

/// Puts the files together. An event comes after whatever sent what it is about, else in the order
/// of time.
fn merged<F: AsRef<Path>>(files: &[F]) -> Result<Merged, Failure> {
    let mut parts = Vec::new();
    let mut known: BTreeMap<u32, usize> = BTreeMap::new();
    for (number, file) in files.iter().enumerate() {
        let part = read_part(file.as_ref())?;
        for event in &part.events {
            if let Some(other) = known.insert(event.i, number) {
                let (a, b) = (files[other].as_ref().display(), file.as_ref().display());
                return Err(Failure::file(format!(
                    "event {} stands in {a} and in {b}: give each node's file once, with indices \
                     that no other node uses",
                    event.i
                )));
            }
        }
        parts.push(part);
    }
    let mut header = parts[0].header.clone();
    for (part, file) in parts.iter().zip(files).skip(1) {
        joined(&mut header, &part.header).map_err(|what| {
            let (a, b) = (files[0].as_ref().display(), file.as_ref().display());
            Failure::file(format!("{a} and {b} are not of one run: they differ in {what}"))
        })?;
    }
    let closing = parts[0].closing.clone();
    let lines: Vec<Vec<Event>> = parts.into_iter().map(|part| part.events).collect();
    let (events, origin) = in_order(&lines, &known);
    Ok(Merged { trace: Trace { header, events, closing }, origin })
}

/// Joins what two nodes say of their run.
fn joined(header: &mut Header, other: &Header) -> Result<(), &'static str> {
    if let Some(what) = differ(header, other) {
        return Err(what);
    }
    for one in &other.faulty {
        if !header.faulty.contains(one) {
            header.faulty.push(one.clone());
        }
    }
    if let (Some(mine), Some(other)) = (&mut header.time, &other.time) {
        mine.settled &= other.settled;
        mine.calm_from = mine.calm_from.max(other.calm_from);
        mine.over_at = mine.over_at.max(other.over_at);
    }
    Ok(())
}

/// What the parts of one run have in common, and these do not.
fn differ(header: &Header, other: &Header) -> Option<&'static str> {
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

fn in_order(lines: &[Vec<Event>], known: &BTreeMap<u32, usize>) -> (Vec<Event>, Vec<u32>) {
    let mut next = vec![0; lines.len()];
    let mut done: BTreeSet<u32> = BTreeSet::new();
    let (mut events, mut origin): (Vec<Event>, Vec<u32>) = (Vec::new(), Vec::new());
    let mut places: BTreeMap<u32, u32> = BTreeMap::new();
    loop {
        let heads = lines.iter().zip(&next).enumerate();
        let heads = heads.filter_map(|(k, (line, at))| Some((k, line.get(*at)?)));
        let waits = |event: &Event| {
            let sent = sent(&event.what);
            sent.is_some_and(|sent| known.contains_key(&sent) && !done.contains(&sent))
        };
        let first = heads.min_by_key(|(_, event)| (waits(event), event.at, event.i));
        let Some((k, event)) = first else { break };
        next[k] += 1;
        done.insert(event.i);
        let place = events.len() as u32;
        places.insert(event.i, place);
        origin.push(event.i);
        let mut event = Event { i: place, ..event.clone() };
        if let What::Receive { sent, .. }
        | What::Again { sent, .. }
        | What::Lost { sent, .. }
        | What::Missed { sent, .. } = &mut event.what
        {
            *sent = places.get(sent).copied().unwrap_or(u32::MAX);
        }
        events.push(event);
    }
    (events, origin)
}

/// The event that sent the message which an event is about.
fn sent(what: &What) -> Option<u32> {
    match what {
        What::Receive { sent, .. }
        | What::Again { sent, .. }
        | What::Lost { sent, .. }
        | What::Missed { sent, .. } => Some(*sent),
        _ => None,
    }
}
