//! Histories of operations that a real system left: whether they keep what was promised.

pub(crate) mod args;
mod certificate;
mod json;
mod picture;
mod recordings;

use std::collections::HashMap;
use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use quorate_diagram::{Arrow, Transaction as Drawn, cycle_svg};
use quorate_history::transactions::{Anomaly, Edge, Outcome, Transaction};
use quorate_history::{
    Answer, BadHistory, Counts, Doubt, Format, Initial, Limits, Object, Operation, Order, Promise,
    Question, Spent, Value, Verdict as Found, Witness, brief, draw,
};
use serde_json::{Value as Json, json};

use self::args::JudgeArgs;
use self::picture::picture;
use self::recordings::{Read, Recorded, recordings};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::files::{Kind, check_output, write};
use quorate_cli::output::Format as Output;
use quorate_cli::output::{Verdict, painted};
use quorate_cli::output::{colour, print};
use quorate_cli::program::{QUORATE, name};
use quorate_cli::text::{grouped, plural, quoted};
use quorate_cli::units::{read_bytes, read_time};

/// One history, and the answer.
struct One {
    file: String,
    recorded: Recorded,
    object: Object,
    counts: Counts,
    /// The name of the consistency level.
    level: &'static str,
    answer: Answer,
    /// True if the order that explains it is to be shown.
    explains: bool,
    seconds: f64,
}

/// What came of all files.
pub(crate) struct Judged {
    files: Vec<One>,
    reproduce: String,
}

/// Judges histories and prints the result, or passes traces on to the program that has their
/// protocols. Returns the exit code.
pub(crate) fn command(args: &JudgeArgs) -> Result<u8, Failure> {
    let named: Vec<&Path> = args.files.iter().map(|file| file.as_path()).collect();
    if named.iter().any(|file| Kind::of(file) == Kind::Trace) {
        return QUORATE.pass_on();
    }
    args.svg.as_ref().map_or(Ok(()), |path| check_output(path, &named))?;
    let judged = judge(args)?;
    print(&match args.format {
        Output::Json => format!("{}\n", judged.json()),
        Output::Text => judged.text(args.quiet, colour()),
    })?;
    match args.svg.as_ref().map(|path| (path, judged.svg())) {
        Some((path, Some(picture))) => write(path, picture.as_bytes())?,
        Some((path, None)) if args.format == Output::Text => print(&format!(
            "there are no operations to draw that show a violation: {} was not written\n",
            path.display()
        ))?,
        _ => {}
    }
    Ok(judged.exit_code())
}

/// Judges every file.
fn judge(args: &JudgeArgs) -> Result<Judged, Failure> {
    if let Some(path) = &args.certificate {
        let others = args.files.iter().chain(&args.svg).map(|file| file.as_path());
        check_output(path, &others.collect::<Vec<&Path>>())?;
    }
    let files = recordings(args)?.into_iter().map(|read| judge_one(args, read));
    let files = files.collect::<Result<Vec<One>, _>>()?;
    if let Some(path) = &args.certificate {
        let failed =
            |error| Failure::file(format!("{} cannot be written: {error}", path.display()));
        certificate::write(path, &files).map_err(failed)?;
    }
    Ok(Judged { files, reproduce: reproduce(args) })
}

fn judge_one(args: &JudgeArgs, read: Read) -> Result<One, Failure> {
    let started = Instant::now();
    let Read { file, recorded, mut notes, gap, is_untimed, has_ties, is_named, bytes } = read;
    let limits = limits(args, started)?;
    let question = Question {
        initial: initial(args, &recorded)?,
        promise: if is_untimed { args.consistency.for_sessions() } else { args.consistency },
        is_named,
        limits: Limits {
            bytes: match recorded {
                // A list that grows has its old and its new room for a moment.
                Recorded::Operations(_) => limits.bytes.saturating_sub(bytes as usize) / 2,
                Recorded::Transactions(_) => limits.bytes,
            },
            shrinks: !args.quiet
                || args.format != Output::Text
                || args.svg.is_some()
                || args.certificate.is_some(),
            ..limits
        },
    };
    let (object, counts, answer) = match &recorded {
        Recorded::Operations(history) => {
            (history.object, Counts::of(history), question.ask(history))
        }
        Recorded::Transactions(all) => {
            let object = if all.has_lists() { Object::Lists } else { Object::Registers };
            (object, Counts::of_transactions(all), question.ask_of_transactions(all))
        }
    };
    let mut answer = answer.map_err(|bad| Failure::file(format!("{file}:{bad}")))?;
    if let Some(defect) = &answer.judgement.defect {
        return Err(Failure::internal(format!(
            "Quorate has a defect, and gives no verdict on {file}: {defect}. Please report \
                 this with the file and the command `{}`.",
            reproduce(args)
        )));
    }
    if has_ties && !answer.is_violated() {
        answer.unchecked.push("the order of a process's operations that touch in time".into());
    }
    if is_untimed {
        answer.notes.retain(|note| !note.contains("concurrent"));
        notes.push(
            "the history has sessions and no times, so each level keeps the order of sessions"
                .into(),
        );
    }
    if let Some(line) = gap.filter(|_| answer.is_violated()) {
        answer.doubt = Some(Doubt::Undecided(format!(
            "no order explains it, but events are left out at line {line}, and these may \
                 explain it; if none are, remove that line"
        )));
    }
    answer.notes.splice(..0, notes);
    let (level, seconds) = (question.promise.name(object), started.elapsed().as_secs_f64());
    Ok(One { file, recorded, object, counts, level, answer, explains: args.explain, seconds })
}

/// What judging a history may take.
fn limits(args: &JudgeArgs, started: Instant) -> Result<Limits, Failure> {
    Ok(Limits {
        deadline: started.checked_add(read_time(&args.budget)?),
        bytes: usize::try_from(read_bytes(&args.memory)?).unwrap_or(usize::MAX),
        ..Limits::NONE
    })
}

/// The value that the object has at first.
fn initial(args: &JudgeArgs, recorded: &Recorded) -> Result<Initial, Failure> {
    let Some(text) = &args.initial else { return Ok(Initial::Usual) };
    if text == "unknown" {
        return Ok(Initial::Unknown);
    }
    let value: Value = text.parse().map_err(|bad: BadHistory| {
        Failure::usage(format!("--initial {text}: {}; write it as in the history", bad.what))
    })?;
    // A shell takes the quote marks of a string away.
    let is_text = |one: &Operation| matches!(one.call.written(), Some(Value::Text(_)));
    let has_texts = match recorded {
        Recorded::Operations(history) => history.operations.iter().any(is_text),
        Recorded::Transactions(all) => all.has_value(&Value::Text(text.clone())),
    };
    Ok(Initial::Value(match value {
        Value::Word(word) if has_texts => Value::Text(word),
        value => value,
    }))
}

fn reproduce(args: &JudgeArgs) -> String {
    let files = args.files.iter().map(|file| quoted(&file.display().to_string()));
    let mut line = format!("{} judge {}", name(), files.collect::<Vec<_>>().join(" "));
    let mut add = |option: &str, value: Option<&str>| {
        if let Some(value) = value {
            let _ = write!(line, " --{option} {}", quoted(value));
        }
    };
    add("model", args.model.map(Object::word));
    add("format-in", args.format_in.map(Format::word));
    add("operations", Some(&*args.operations.join(",")).filter(|names| !names.is_empty()));
    add("initial", args.initial.as_deref());
    let asked = Some(args.consistency).filter(|asked| *asked != Promise::default());
    add("consistency", asked.map(Promise::word));
    add("budget", Some(&*args.budget).filter(|budget| *budget != "60s"));
    add("memory", Some(&*args.memory).filter(|memory| *memory != "2G"));
    line
}

impl One {
    /// Its single operations; none if it has transactions.
    fn operations(&self) -> &[Operation] {
        match &self.recorded {
            Recorded::Operations(history) => &history.operations,
            Recorded::Transactions(_) => &[],
        }
    }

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
        let operations = witness.operations.iter().filter_map(|at| self.operations().get(*at));
        Some((witness, operations.collect()))
    }

    fn processes(&self) -> usize {
        if let Recorded::Transactions(all) = &self.recorded {
            return all.processes();
        }
        let mut names: Vec<_> = self.operations().iter().map(|one| &one.process).collect();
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
            Found::Violated(witness) => match (&self.answer.reason, &self.recorded) {
                (None, Recorded::Operations(history)) => witness.reason(history),
                (reason, _) => reason.clone().unwrap_or_default(),
            },
            Found::Inconclusive(Spent::Memory) => "stopped by --memory".into(),
            Found::Inconclusive(_) => "stopped by --budget".into(),
        }
    }

    fn text(&self, quiet: bool, colour: bool) -> String {
        let (counts, judgement) = (self.counts, &self.answer.judgement);
        let verdict = self.verdict();
        let mut out = format!(
            "{}: {} ({}: {}, {}",
            painted(verdict.word(), verdict, colour),
            self.level,
            self.file,
            self.object.word(),
            plural(counts.operations as u128, "operation"),
        );
        if judgement.keys > 1 {
            let _ = write!(out, ", {}", plural(judgement.keys as u128, "key"));
        }
        if counts.failed > 0 {
            let _ = write!(out, "; {} failed and left out", grouped(counts.failed as u128));
        }
        if verdict == Verdict::Holds && !self.answer.unchecked.is_empty() {
            let _ = write!(out, "; not checked: {}", self.answer.unchecked.join(", "));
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
        if verdict == Verdict::Violated && !self.answer.is_verified() {
            out.push_str("  note: the verifier could not confirm this by trying every order\n");
        }
        if verdict == Verdict::Violated
            && let Some((witness, operations)) = self.witness()
        {
            let _ = writeln!(out, "\n{}", draw(&operations));
            for operation in operations {
                let _ = writeln!(out, "  {}", line_of(operation));
            }
            match &self.recorded {
                Recorded::Operations(history) if self.object.invariant().is_none() => {
                    let _ = writeln!(out, "  ({})\n", witness.assumes(history));
                }
                _ => out.push('\n'),
            }
        }
        if let Some((_, transactions)) = &self.answer.anomaly {
            out.push('\n');
            for (at, one) in (1..).zip(transactions) {
                let _ = writeln!(out, "  T{at}, {}", line_of_transaction(one));
            }
            out.push('\n');
        }
        out + &self.explained()
    }

    /// The orders that explain every answer, if they are asked for.
    fn explained(&self) -> String {
        let mut out = String::new();
        let mut add = |of: String, count: usize, line: &dyn Fn(usize) -> String| {
            let _ = writeln!(out, "\n  this order explains every answer{of}:");
            (0..count.min(ORDER_MAX)).for_each(|at| _ = writeln!(out, "    {}", line(at)));
            if count > ORDER_MAX {
                let rest = grouped((count - ORDER_MAX) as u128);
                let _ = writeln!(out, "    and {rest} more (--certificate FILE has all)");
            }
        };
        if !self.explains || self.verdict() != Verdict::Holds {
            return String::new();
        }
        for Order { key, process, operations } in &self.answer.judgement.orders {
            let of_key = key.iter().map(|key| format!(" of key {key}"));
            let of = of_key.chain(process.iter().map(|process| format!(" of process {process}")));
            add(of.collect(), operations.len(), &|at| line_of(&self.operations()[operations[at]]));
        }
        if let (Recorded::Transactions(all), Some(found)) =
            (&self.recorded, &self.answer.certificate)
        {
            add(String::new(), found.order.len(), &|at| {
                line_of_transaction(&all.get(found.order[at]))
            });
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
        let lines: HashMap<u32, String> = (self.operations().iter())
            .map(|one| (one.invoked, format!("line {}", one.line)))
            .collect();
        let when = |event: u32| lines.get(&event).cloned().unwrap_or_default();
        let broke = witness.broke.and_then(|at| self.operations().get(at));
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
        // Those that only bear witness to a cycle are not drawn.
        let drawn = if anomaly.edges.is_empty() {
            transactions
        } else {
            &transactions[..anomaly.edges.len()]
        };
        let all: Vec<Drawn> = (1..).zip(drawn).map(shown).collect();
        let arrow = |edge: &Edge| Arrow { label: edge.label(), because: edge.because.clone() };
        let arrows: Vec<Arrow> = anomaly.edges.iter().map(arrow).collect();
        let heading = format!("{}: {}", self.heading(), anomaly.name);
        cycle_svg(&heading, &anomaly.because, &all, &arrows)
    }
}

fn line_of_transaction(one: &Transaction) -> String {
    let steps: Vec<String> = one.steps.iter().map(ToString::to_string).collect();
    let process = if one.process == Value::Nil {
        String::new()
    } else {
        format!("process {}, ", one.process)
    };
    let outcome = match one.outcome {
        Outcome::Committed => "",
        Outcome::Unknown => ", not answered",
        Outcome::Aborted => ", failed",
    };
    format!("line {}: {process}{}{outcome}", one.line, brief(&steps.join("; "), OPERATION_MAX))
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
        Doubt::Object(object) => {
            let guessed = if *object == Object::FetchAndAdd { "counter" } else { "lock" };
            format!(
                "as a {} it holds, as a {guessed} it is violated: name one with --model ({}, \
                 {guessed})",
                object.word().replace("-lock", " lock"),
                object.word()
            )
        }
    }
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
