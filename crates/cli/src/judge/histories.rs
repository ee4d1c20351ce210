//! Histories of operations that a real system left: whether they are linearizable.

use std::collections::HashMap;
use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use quorate_diagram::{Arrow, Transaction as Drawn, cycle_svg};
use quorate_history::transactions::{Anomaly, Edge, Level, Transaction};
use quorate_history::{
    Answer, BadHistory, Consistency, Doubt, Format, History, Initial, Limits, Object, Operation,
    Order, Promise, Question, Shows, Spent, Value, Verdict as Found, Witness, brief, draw, explain,
};
use serde_json::{Value as Json, json};

use super::args::JudgeArgs;
use super::clients::picture;
use super::recordings::{Read, recordings};
use crate::failure::{Failure, exit};
use crate::input::args::Format as Output;
use crate::input::reading::{read_bytes, read_time};
use crate::report::files::{Beginning, beginning};
use crate::report::{Verdict, painted};
use crate::text::{grouped, plural, quoted};

/// One history, and the answer.
struct One {
    file: String,
    history: History,
    /// The name of the consistency level.
    level: &'static str,
    answer: Answer,
    orders: Vec<Order>,
    seconds: f64,
}

/// What came of all files.
pub(crate) struct Judged {
    files: Vec<One>,
    reproduce: String,
}

/// True if the files are histories. Beside a trace, an object of JSON is one with a bad header.
pub(crate) fn are(args: &JudgeArgs) -> Result<bool, Failure> {
    let mut found = Vec::new();
    for file in &args.files {
        // A pipe can be read only once, and is taken for a history.
        let is_file = file.as_os_str() != "-" && (file.is_file() || !file.exists());
        found.push(if is_file { beginning(file)? } else { Beginning::Other });
    }
    let Some(trace) = found.iter().position(|one| *one == Beginning::Trace) else {
        return Ok(true);
    };
    if let Some(history) = found.iter().position(|one| *one == Beginning::Other) {
        return Err(Failure::file(format!(
            "{} is a trace and {} is none: judge traces and histories one after the other",
            args.files[trace].display(),
            args.files[history].display()
        )));
    }
    if args.model.is_some() {
        let what = "--model is for histories, and a trace says itself what it is of";
        return Err(Failure::usage(what));
    }
    Ok(false)
}

/// Judges every file.
pub(crate) fn judge(args: &JudgeArgs) -> Result<Judged, Failure> {
    let mut files = Vec::new();
    for read in recordings(args)? {
        let started = Instant::now();
        let Read { file, recording, bytes } = read;
        let bad = |bad: BadHistory| Failure::file(format!("{file}:{bad}"));
        let (notes, gap) = (recording.notes.clone(), recording.gap);
        let history = History::new(recording, args.model).map_err(bad)?;
        let limits = limits(args, started)?;
        let question = Question {
            initial: initial(args, &history)?,
            promise: args.consistency,
            is_named: args.model.is_some(),
            limits: Limits {
                // A list that grows has its old and its new room for a moment.
                bytes: limits.bytes.saturating_sub(bytes as usize) / 2,
                shrinks: !args.quiet || args.format != Output::Text || args.svg.is_some(),
                ..limits
            },
        };
        let mut answer = question.ask(&history).map_err(bad)?;
        if let Some(line) = gap.filter(|_| answer.is_violated()) {
            answer.doubt = Some(Doubt::Undecided(format!(
                "no order explains it, but events are left out at line {line}, and these may \
                 explain it; if none are, remove that line"
            )));
        }
        answer.notes.splice(..0, notes);
        let level = level(args.consistency, &history);
        let mut one = One { file, history, level, answer, orders: Vec::new(), seconds: 0.0 };
        if args.explain && one.verdict() == Verdict::Holds {
            one.orders = explain(&one.history, &question.initial, question.limits);
        }
        one.seconds = started.elapsed().as_secs_f64();
        files.push(one);
    }
    Ok(Judged { files, reproduce: reproduce(args) })
}

/// What judging a history may take.
pub(crate) fn limits(args: &JudgeArgs, started: Instant) -> Result<Limits, Failure> {
    Ok(Limits {
        deadline: started.checked_add(read_time(&args.budget)?),
        bytes: usize::try_from(read_bytes(&args.memory)?).unwrap_or(usize::MAX),
        ..Limits::NONE
    })
}

/// The value that the object has at first.
fn initial(args: &JudgeArgs, history: &History) -> Result<Initial, Failure> {
    let Some(text) = &args.initial else { return Ok(Initial::Usual) };
    if text == "unknown" {
        return Ok(Initial::Unknown);
    }
    let value: Value = text.parse().map_err(|bad: BadHistory| {
        Failure::usage(format!("--initial {text}: {}; write it as in the history", bad.what))
    })?;
    // A shell takes the quote marks of a string away.
    let is_text = |one: &Operation| matches!(one.call.written(), Some(Value::Text(_)));
    Ok(Initial::Value(match value {
        Value::Word(word) if history.operations.iter().any(is_text) => Value::Text(word),
        value => value,
    }))
}

fn reproduce(args: &JudgeArgs) -> String {
    let files = args.files.iter().map(|file| quoted(&file.display().to_string()));
    let mut line = format!("quorate judge {}", files.collect::<Vec<_>>().join(" "));
    let mut add = |option: &str, value: Option<&str>| {
        if let Some(value) = value {
            let _ = write!(line, " --{option} {}", quoted(value));
        }
    };
    add("model", args.model.map(Object::word));
    add("format-in", args.format_in.map(Format::word));
    add("initial", args.initial.as_deref());
    let asked = Some(args.consistency).filter(|asked| *asked != Promise::default());
    add("consistency", asked.map(Promise::word));
    add("budget", Some(&*args.budget).filter(|budget| *budget != "60s"));
    add("memory", Some(&*args.memory).filter(|memory| *memory != "2G"));
    line
}

impl One {
    fn verdict(&self) -> Verdict {
        match (&self.answer.doubt, &self.answer.judgement.verdict) {
            (Some(_), _) | (None, Found::Inconclusive(_)) => Verdict::Inconclusive,
            _ if self.answer.is_violated() => Verdict::Violated,
            _ => Verdict::Holds,
        }
    }

    /// The operations that show a violation, or what speaks for a doubt.
    fn witness(&self) -> Option<(&Witness, Vec<&Operation>)> {
        let Found::Violated(witness) = &self.answer.judgement.verdict else { return None };
        let operations =
            witness.operations.iter().filter_map(|at| self.history.operations.get(*at));
        Some((witness, operations.collect()))
    }

    fn processes(&self) -> usize {
        let mut names: Vec<_> = self.history.operations.iter().map(|one| &one.process).collect();
        names.sort_unstable();
        names.dedup();
        names.len()
    }

    fn because(&self) -> String {
        if let Some(doubt) = &self.answer.doubt {
            return because(doubt);
        }
        if let Some((anomaly, _)) = &self.answer.anomaly {
            return anomaly.to_string();
        }
        match &self.answer.judgement.verdict {
            Found::Holds => String::new(),
            Found::Violated(witness) => match &self.answer.reason {
                Some(reason) => reason.clone(),
                None => witness.reason(&self.history),
            },
            Found::Inconclusive(Spent::Memory) => "stopped by --memory".into(),
            Found::Inconclusive(_) => "stopped by --budget".into(),
        }
    }

    fn text(&self, quiet: bool, colour: bool) -> String {
        let (history, judgement) = (&self.history, &self.answer.judgement);
        let verdict = self.verdict();
        let mut out = format!(
            "{}: {} ({}: {}, {}",
            painted(verdict.word(), verdict, colour),
            self.level,
            self.file,
            history.object.word(),
            plural(history.operations.len() as u128, "operation"),
        );
        if judgement.keys > 1 {
            let _ = write!(out, ", {}", plural(judgement.keys as u128, "key"));
        }
        if !history.failed.is_empty() {
            let _ = write!(out, "; {} failed and left out", grouped(history.failed.len() as u128));
        }
        out.push_str(")\n");
        if quiet {
            return out;
        }
        if verdict != Verdict::Holds {
            let _ = writeln!(out, "  {}", self.because());
        }
        for note in &self.answer.notes {
            let _ = writeln!(out, "  note: {note}");
        }
        if verdict == Verdict::Violated
            && let Some((witness, operations)) = self.witness()
        {
            let _ = writeln!(out, "\n{}", draw(&operations));
            for operation in operations {
                let _ = writeln!(out, "  {}", line_of(operation));
            }
            let _ = writeln!(out, "  ({})\n", witness.assumes(history));
        }
        if let Some((_, transactions)) = &self.answer.anomaly {
            out.push('\n');
            for (at, one) in (1..).zip(transactions) {
                let steps: Vec<String> = one.steps.iter().map(ToString::to_string).collect();
                let Transaction { process, line, .. } = one;
                let _ = writeln!(
                    out,
                    "  T{at}, line {line}: process {process}, {}",
                    brief(&steps.join("; "), OPERATION_MAX)
                );
            }
            out.push('\n');
        }
        out + &self.explained()
    }

    /// An order for each key that explains every answer.
    fn explained(&self) -> String {
        let mut out = String::new();
        for (key, order) in &self.orders {
            let of = key.as_ref().map(|key| format!(" of key {key}")).unwrap_or_default();
            if order.is_empty() {
                let _ = writeln!(out, "\n  no order in agreement with time was found{of}");
                continue;
            }
            let _ = writeln!(out, "\n  this order explains every answer{of}:");
            for at in order.iter().take(ORDER_MAX) {
                let Some(one) = self.history.operations.get(*at) else { continue };
                let _ = writeln!(out, "    {}", line_of(one));
            }
            if order.len() > ORDER_MAX {
                let rest = order.len() - ORDER_MAX;
                let _ =
                    writeln!(out, "    and {} more (--format json has all)", grouped(rest as u128));
            }
        }
        out
    }

    fn svg(&self) -> Option<String> {
        if self.verdict() != Verdict::Violated {
            return None;
        }
        if let Some((anomaly, transactions)) = &self.answer.anomaly {
            return Some(self.cycle(anomaly, transactions));
        }
        let (witness, operations) = self.witness()?;
        let lines: HashMap<u32, String> = (self.history.operations.iter())
            .map(|one| (one.invoked, format!("line {}", one.line)))
            .collect();
        let when = |event: u32| lines.get(&event).cloned().unwrap_or_default();
        let broke = witness.broke.and_then(|at| self.history.operations.get(at));
        picture(&self.heading(), &self.because(), &operations, broke, &when)
    }

    fn heading(&self) -> String {
        let name = Path::new(&self.file).file_name().map(|name| name.to_string_lossy());
        format!("{} breaks {}", name.as_deref().unwrap_or(&self.file), self.level)
    }

    /// An anomaly of transactions as a picture.
    fn cycle(&self, anomaly: &Anomaly, transactions: &[Transaction]) -> String {
        let shown = |(at, one): (usize, &Transaction)| Drawn {
            name: format!("T{at}"),
            about: format!("process {}, line {}", one.process, one.line),
            steps: one.steps.iter().map(ToString::to_string).collect(),
        };
        let all: Vec<Drawn> = (1..).zip(transactions).map(shown).collect();
        let arrow = |edge: &Edge| Arrow { label: edge.label(), because: edge.because.clone() };
        let arrows: Vec<Arrow> = anomaly.edges.iter().map(arrow).collect();
        let heading = format!("{}: {}", self.heading(), anomaly.name);
        cycle_svg(&heading, &anomaly.because, &all, &arrows)
    }

    fn json(&self) -> Json {
        let witness = self.witness().map(|(witness, operations)| {
            let operations: Vec<Json> = operations.into_iter().map(operation_json).collect();
            json!({
                "key": witness.key.as_ref().map(ToString::to_string),
                "operations": operations,
                "minimal": matches!(witness.shows, Shows::Least | Shows::Since(_)),
                "because": self.because(),
                "broke": witness.broke.and_then(|at| self.history.operations.get(at))
                    .map(operation_json),
                "states": witness.states,
            })
        });
        let order = |(key, order): &Order| {
            let operations = order.iter().filter_map(|at| self.history.operations.get(*at));
            json!({
                "key": key.as_ref().map(ToString::to_string),
                "order": operations.map(operation_json).collect::<Vec<Json>>(),
            })
        };
        let mut json = json!({
            "file": self.file,
            "object": self.history.object.word(),
            "verdict": self.verdict().word(),
            "operations": self.history.operations.len(),
            "failed": self.history.failed.len(),
            "keys": self.answer.judgement.keys,
            "processes": self.processes(),
            "states": self.answer.judgement.configurations,
            "seconds": self.seconds,
            "because": self.because(),
            "notes": self.answer.notes,
            "witness": witness.or_else(|| self.anomaly()),
        });
        if !self.orders.is_empty() {
            json["explained"] = self.orders.iter().map(order).collect();
        }
        json
    }
}

impl One {
    /// An anomaly of transactions, for programs.
    fn anomaly(&self) -> Option<Json> {
        let (anomaly, transactions) = self.answer.anomaly.as_ref()?;
        let transaction = |one: &Transaction| {
            json!({
                "process": one.process.to_string(),
                "line": one.line,
                "steps": one.steps.iter().map(ToString::to_string).collect::<Vec<String>>(),
            })
        };
        let edge = |edge: &Edge| json!({"from": edge.from, "to": edge.to, "is": edge.label()});
        Some(json!({
            "anomaly": anomaly.name,
            "breaks": anomaly.breaks.word(),
            "transactions": transactions.iter().map(transaction).collect::<Vec<Json>>(),
            "cycle": anomaly.edges.iter().map(edge).collect::<Vec<Json>>(),
            "because": anomaly.because,
        }))
    }
}

/// The name that a report has for a level of a history.
fn level(asked: Promise, history: &History) -> &'static str {
    let has_transactions = matches!(history.object, Object::Registers | Object::Lists);
    match asked {
        Promise::Operations(Consistency::Linearizable) if has_transactions => {
            "strict serializability"
        }
        Promise::Operations(Consistency::Linearizable) => "linearizability",
        Promise::Operations(Consistency::Sequential) => "sequential consistency",
        Promise::Operations(Consistency::Causal) => "causal consistency",
        Promise::Transactions(Level::StrictSerializable) => "strict serializability",
        Promise::Transactions(Level::Serializable) => "serializability",
        Promise::Transactions(Level::SnapshotIsolation) => "snapshot isolation",
        Promise::Transactions(Level::ReadCommitted) => "read committed",
        Promise::Transactions(Level::ReadUncommitted) => "read uncommitted",
    }
}

/// The largest number of operations of an order that are printed as text.
const ORDER_MAX: usize = 100;

/// The longest operation that is printed in a line, in characters.
const OPERATION_MAX: usize = 100;

fn line_of(one: &Operation) -> String {
    let open = if one.returned.is_none() { ", not answered" } else { "" };
    let call = one.call.to_string();
    let call = brief(&call, OPERATION_MAX);
    format!("line {}: process {}, {call}{open}", one.line, one.process)
}

/// The reason of a doubt, and the option that settles it.
fn because(doubt: &Doubt) -> String {
    match doubt {
        Doubt::NoEvidence(reason) => format!("it shows nothing: {reason}"),
        Doubt::Initial(Some(value), line) => format!(
            "the operation of line {line} found {value} before anybody had asked to write it; if \
             that was there at first, add --initial {}, and if not, --initial nil",
            quoted(&value.to_string())
        ),
        Doubt::Initial(None, line) => format!(
            "the operation of line {line} found a value before anybody had asked to write it; if \
             such values were there at first, add --initial unknown, and if not, --initial nil"
        ),
        Doubt::Undecided(why) => why.clone(),
        Doubt::Permits(permits) => format!(
            "with {permits} permits or more there is an order: give their number with --initial"
        ),
        Doubt::Object(object) => format!(
            "as a {} it holds, as a lock it is violated: name one with --model ({}, lock)",
            object.word().replace('-', " "),
            object.word()
        ),
    }
}

fn operation_json(operation: &Operation) -> Json {
    json!({
        "process": operation.process.to_string(),
        "does": operation.call.to_string(),
        "invoked": operation.invoked,
        "returned": operation.returned,
        "line": operation.line,
    })
}

impl Judged {
    /// The worst of all files.
    fn verdict(&self) -> Verdict {
        let has = |verdict| self.files.iter().any(|one| one.verdict() == verdict);
        let worst = [Verdict::Violated, Verdict::Inconclusive].into_iter().find(|one| has(*one));
        worst.unwrap_or(Verdict::Holds)
    }

    /// The first violation as a picture.
    pub(crate) fn svg(&self) -> Option<String> {
        self.files.iter().find_map(One::svg)
    }

    pub(crate) fn exit_code(&self) -> u8 {
        match self.verdict() {
            Verdict::Violated => exit::SAFETY,
            Verdict::Inconclusive => exit::INCONCLUSIVE,
            _ => exit::AS_EXPECTED,
        }
    }

    pub(crate) fn text(&self, quiet: bool, colour: bool) -> String {
        let mut out: String = self.files.iter().map(|one| one.text(quiet, colour)).collect();
        if self.files.len() > 1 && !quiet {
            let count = |verdict| self.files.iter().filter(|one| one.verdict() == verdict).count();
            let of = [Verdict::Holds, Verdict::Violated, Verdict::Inconclusive];
            let of = of.map(|verdict| format!("{} {}", count(verdict), verdict.word()));
            let _ =
                writeln!(out, "{}: {}", plural(self.files.len() as u128, "file"), of.join(", "));
        }
        if !quiet && self.verdict() != Verdict::Holds {
            let _ = writeln!(out, "reproduce: {}", self.reproduce);
        }
        out
    }

    pub(crate) fn json(&self) -> Json {
        let verdict = self.verdict().word();
        let first = self.files.iter().find(|one| one.verdict() == Verdict::Violated);
        let witness = first.map(|one| {
            let mut witness = one.json()["witness"].take();
            witness["file"] = json!(one.file);
            witness
        });
        let level = self.files.first().map_or("linearizability", |one| one.level);
        let name = level.replace(' ', "-");
        let states: u64 = self.files.iter().map(|one| one.answer.judgement.configurations).sum();
        let seconds: f64 = self.files.iter().map(|one| one.seconds).sum();
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "judge",
            "verdict": verdict,
            "requirements": [{"name": name, "verdict": verdict, "witness": witness}],
            "work": {
                "runs": self.files.len(), "states": states, "transitions": 0, "depth": 0,
                "seconds": seconds,
            },
            "histories": self.files.iter().map(One::json).collect::<Vec<Json>>(),
            "reproduce": self.reproduce,
        })
    }
}
