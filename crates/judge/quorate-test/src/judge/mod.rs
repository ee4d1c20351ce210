//! The command `quorate-test judge`: checks histories recorded from a real system against a
//! consistency model.

pub(crate) mod args;
mod certificate;
mod json;
mod load;
mod witness_svg;

use std::collections::HashMap;
use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use quorate_diagram::{CycleTransaction as DrawnTransaction, DependencyArrow, cycle_svg};
use quorate_history::transactions::{Anomaly, DependencyEdge, Transaction, TransactionOutcome};
use quorate_history::{
    ConsistencyModel, HistoryError, HistoryFormat, HistoryQuery, HistoryQueryResult,
    InconclusiveReason, InitialValue, Limits, ObjectType, Operation, OperationCounts, StopReason,
    Value, Verdict as CheckerVerdict, ViolationWitness, WitnessOrder, abbreviate, draw_timeline,
};
use serde_json::{Value as Json, json};

use self::args::JudgeArgs;
use self::load::{LoadedHistory, OperationsOrTransactions, load_histories};
use self::witness_svg::witness_svg;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;
use quorate_terminal::file_io::{InputFileFormat, check_output, write};
use quorate_terminal::output::OutputFormat as Output;
use quorate_terminal::output::{Verdict, coloured};
use quorate_terminal::output::{colour, print};
use quorate_terminal::text::{grouped, plural, quoted};
use quorate_terminal::units::{read_bytes, read_time};

/// One history with the result of checking it.
struct CheckedHistory {
    file: String,
    data: OperationsOrTransactions,
    object: ObjectType,
    counts: OperationCounts,
    /// The name of the consistency model or invariant that was checked.
    level: &'static str,
    result: HistoryQueryResult,
    /// Whether to print the legal order of operations that proves the history consistent
    /// (`--explain`).
    show_order: bool,
    seconds: f64,
}

/// The results of checking all the history files named on the command line.
pub(crate) struct HistoryReport {
    files: Vec<CheckedHistory>,
    reproduce: String,
}

/// Runs `quorate-test judge` and returns the exit code.
pub(crate) fn command(args: &JudgeArgs) -> Result<u8, CommandError> {
    let named: Vec<&Path> = args.files.iter().map(|file| file.as_path()).collect();
    if let Some(trace) =
        named.iter().find(|file| InputFileFormat::of(file) == InputFileFormat::Trace)
    {
        return Err(CommandError::file(format!(
            "{} is the trace of a run, not a history of clients: use quorate replay",
            trace.display()
        )));
    }
    args.svg.as_ref().map_or(Ok(()), |path| check_output(path, &named))?;
    let report = check_files(args)?;
    print(&match args.format {
        Output::Json => format!("{}\n", report.json()),
        Output::Text => report.text(args.quiet, colour()),
    })?;
    match args.svg.as_ref().map(|path| (path, report.svg())) {
        Some((path, Some(picture))) => write(path, picture.as_bytes())?,
        Some((path, None)) if args.format == Output::Text => {
            print(&format!("there is no violation to draw: {} was not written\n", path.display()))?
        }
        _ => {}
    }
    Ok(report.exit_code())
}

/// Checks every history file against the consistency model, and writes the evidence for the
/// verdicts to the `--certificate` file, if one is requested.
pub(crate) fn check_files(args: &JudgeArgs) -> Result<HistoryReport, CommandError> {
    if let Some(path) = &args.certificate {
        let others = args.files.iter().chain(&args.svg).map(|file| file.as_path());
        check_output(path, &others.collect::<Vec<&Path>>())?;
    }
    let files = load_histories(args)?.into_iter().map(|loaded| check_history(args, loaded));
    let files = files.collect::<Result<Vec<CheckedHistory>, _>>()?;
    if let Some(path) = &args.certificate {
        let failed =
            |error| CommandError::file(format!("{} cannot be written: {error}", path.display()));
        certificate::write(path, &files).map_err(failed)?;
    }
    Ok(HistoryReport { files, reproduce: reproduce(args) })
}

fn check_history(args: &JudgeArgs, loaded: LoadedHistory) -> Result<CheckedHistory, CommandError> {
    let started = Instant::now();
    let LoadedHistory { file, data, mut notes, gap, is_untimed, has_ties, is_object_given, bytes } =
        loaded;
    let limits = limits(args, started)?;
    let consistency = consistency(args, &data)?;
    let query = HistoryQuery {
        initial: initial(args, &data)?,
        consistency: if is_untimed { consistency.for_sessions() } else { consistency },
        is_object_given,
        limits: Limits {
            bytes: match data {
                // Halve the limit, because a growing vector briefly holds both its old and its new
                // allocation.
                OperationsOrTransactions::Operations(_) => {
                    limits.bytes.saturating_sub(bytes as usize) / 2
                }
                OperationsOrTransactions::Transactions(_) => limits.bytes,
            },
            shrinks: !args.quiet
                || args.format != Output::Text
                || args.svg.is_some()
                || args.certificate.is_some(),
            ..limits
        },
    };
    let (object, counts, result) = match &data {
        OperationsOrTransactions::Operations(history) => {
            (history.object, OperationCounts::of(history), query.check(history))
        }
        OperationsOrTransactions::Transactions(all) => {
            let object = if all.has_lists() { ObjectType::Lists } else { ObjectType::Registers };
            (object, OperationCounts::of_transactions(all), query.check_transactions(all))
        }
    };
    let mut result = result.map_err(|error| CommandError::file(format!("{file}:{error}")))?;
    if let Some(defect) = &result.check_result.defect {
        return Err(CommandError::internal(format!(
            "an internal error prevents a verdict on {file}: {defect}. Please report \
                 this with the file and the command `{}`.",
            reproduce(args)
        )));
    }
    if has_ties && !result.is_violated() {
        result.unchecked.push("program order between operations with equal timestamps".into());
    }
    if is_untimed {
        result.notes.retain(|note| !note.contains("concurrent"));
        notes.push(
            "the history has sessions but no timestamps, so each level includes session order"
                .into(),
        );
    }
    if let Some(line) = gap.filter(|_| result.is_violated()) {
        result.inconclusive = Some(InconclusiveReason::Undecided(format!(
            "the history is inconsistent, but the events omitted at line {line} may explain \
             that; if none are omitted, remove that line"
        )));
    }
    result.notes.splice(..0, notes);
    let (level, seconds) = (query.consistency.name(object), started.elapsed().as_secs_f64());
    Ok(CheckedHistory {
        file,
        data,
        object,
        counts,
        level,
        result,
        show_order: args.explain,
        seconds,
    })
}

/// Returns the level to check. A workload has its own invariant, so no level may be asked of it.
fn consistency(
    args: &JudgeArgs,
    data: &OperationsOrTransactions,
) -> Result<ConsistencyModel, CommandError> {
    if let (Some(asked), OperationsOrTransactions::Operations(history)) = (args.consistency, data)
        && let Some(invariant) = history.object.invariant()
    {
        let (model, asked) = (history.object.name(), asked.as_str());
        return Err(CommandError::usage(format!(
            "the model {model} is checked for {invariant}, not {asked}: leave out --consistency"
        )));
    }
    Ok(args.consistency.unwrap_or_default())
}

/// Returns the time and memory limits for one history, from `--budget` and `--memory`.
fn limits(args: &JudgeArgs, started: Instant) -> Result<Limits, CommandError> {
    Ok(Limits {
        deadline: started.checked_add(read_time(&args.budget)?),
        bytes: usize::try_from(read_bytes(&args.memory)?).unwrap_or(usize::MAX),
        ..Limits::NONE
    })
}

/// Parses `--initial` into the initial value of the object.
fn initial(
    args: &JudgeArgs,
    data: &OperationsOrTransactions,
) -> Result<InitialValue, CommandError> {
    let Some(text) = &args.initial else { return Ok(InitialValue::Default) };
    if text == "unknown" {
        return Ok(InitialValue::Unknown);
    }
    let value: Value = text.parse().map_err(|error: HistoryError| {
        CommandError::usage(format!(
            "--initial {text}: {}; write it as in the history",
            error.message
        ))
    })?;
    // The shell strips the quotes of a string, so treat a bare word as a string if the history has
    // strings.
    let is_text = |one: &Operation| matches!(one.call.written(), Some(Value::Text(_)));
    let has_texts = match data {
        OperationsOrTransactions::Operations(history) => history.operations.iter().any(is_text),
        OperationsOrTransactions::Transactions(all) => all.has_value(&Value::Text(text.clone())),
    };
    Ok(InitialValue::Value(match value {
        Value::Symbol(word) if has_texts => Value::Text(word),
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
    add("model", args.model.map(ObjectType::name));
    add("format-in", args.format_in.map(HistoryFormat::as_str));
    add("operations", Some(&*args.operations.join(",")).filter(|names| !names.is_empty()));
    add("initial", args.initial.as_deref());
    let model = args.consistency.filter(|model| *model != ConsistencyModel::default());
    add("consistency", model.map(ConsistencyModel::as_str));
    add("budget", Some(&*args.budget).filter(|budget| *budget != "60s"));
    add("memory", Some(&*args.memory).filter(|memory| *memory != "2G"));
    line
}

impl CheckedHistory {
    /// Returns the single operations of the history, or an empty slice if it consists of
    /// transactions.
    fn operations(&self) -> &[Operation] {
        match &self.data {
            OperationsOrTransactions::Operations(history) => &history.operations,
            OperationsOrTransactions::Transactions(_) => &[],
        }
    }

    fn verdict(&self) -> Verdict {
        match (&self.result.inconclusive, &self.result.check_result.verdict) {
            (Some(_), _) | (None, CheckerVerdict::Inconclusive(_)) => Verdict::Inconclusive,
            _ if self.result.is_violated() => Verdict::Violated,
            _ => Verdict::Holds,
        }
    }

    /// Returns the counterexample that the history check found, with its operations, even if the
    /// verdict was downgraded to inconclusive.
    fn witness(&self) -> Option<(&ViolationWitness, Vec<&Operation>)> {
        let CheckerVerdict::Violated(witness) = &self.result.check_result.verdict else {
            return None;
        };
        let operations = witness.operations.iter().filter_map(|at| self.operations().get(*at));
        Some((witness, operations.collect()))
    }

    fn processes(&self) -> usize {
        if let OperationsOrTransactions::Transactions(all) = &self.data {
            return all.processes();
        }
        let mut names: Vec<_> = self.operations().iter().map(|one| &one.process).collect();
        names.sort_unstable();
        names.dedup();
        names.len()
    }

    fn explanation(&self) -> String {
        if let Some(inconclusive) = &self.result.inconclusive {
            return describe_inconclusive(inconclusive);
        }
        if let Some((anomaly, _)) = &self.result.anomaly {
            return anomaly.to_string();
        }
        match &self.result.check_result.verdict {
            CheckerVerdict::Holds => String::new(),
            CheckerVerdict::Violated(witness) => match (&self.result.reason, &self.data) {
                (None, OperationsOrTransactions::Operations(history)) => witness.reason(history),
                (reason, _) => reason.clone().unwrap_or_default(),
            },
            CheckerVerdict::Inconclusive(StopReason::Memory) => "stopped by --memory".into(),
            CheckerVerdict::Inconclusive(_) => "stopped by --budget".into(),
        }
    }

    fn text(&self, quiet: bool, colour: bool) -> String {
        let (counts, check_result) = (self.counts, &self.result.check_result);
        let verdict = self.verdict();
        let mut out = format!(
            "{}: {} ({}: {}, {}",
            coloured(verdict.word(), verdict, colour),
            self.level,
            self.file,
            self.object.name(),
            plural(counts.operations as u128, "operation"),
        );
        if check_result.keys > 1 {
            let _ = write!(out, ", {}", plural(check_result.keys as u128, "key"));
        }
        if counts.failed > 0 {
            let _ = write!(out, "; {} failed and left out", grouped(counts.failed as u128));
        }
        if verdict == Verdict::Holds && !self.result.unchecked.is_empty() {
            let _ = write!(out, "; not checked: {}", self.result.unchecked.join(", "));
        }
        out.push_str(")\n");
        if quiet {
            return out;
        }
        if verdict != Verdict::Holds {
            let _ = writeln!(out, "  {}", self.explanation());
        }
        for note in &self.result.notes {
            let _ = writeln!(out, "  note: {note}");
        }
        if verdict == Verdict::Violated && !self.result.is_verified() {
            out.push_str("  note: the verifier could not confirm this by trying every order\n");
        }
        if verdict == Verdict::Violated
            && let Some((witness, operations)) = self.witness()
        {
            let _ = writeln!(out, "\n{}", draw_timeline(&operations));
            for operation in operations {
                let _ = writeln!(out, "  {}", describe_operation(operation));
            }
            match &self.data {
                OperationsOrTransactions::Operations(history)
                    if self.object.invariant().is_none() =>
                {
                    let _ = writeln!(out, "  ({})\n", witness.minimality_note(history));
                }
                _ => out.push('\n'),
            }
        }
        if let Some((_, transactions)) = &self.result.anomaly {
            out.push('\n');
            for (at, one) in (1..).zip(transactions) {
                let _ = writeln!(out, "  T{at}, {}", describe_transaction(one));
            }
            out.push('\n');
        }
        out + &self.witness_order_text()
    }

    /// Formats the legal orders of operations that prove the history consistent, if `--explain` was
    /// given.
    fn witness_order_text(&self) -> String {
        let mut out = String::new();
        let mut add = |of: String, count: usize, line: &dyn Fn(usize) -> String| {
            let _ = writeln!(out, "\n  this order explains every result{of}:");
            (0..count.min(MAX_PRINTED_OPERATIONS))
                .for_each(|at| _ = writeln!(out, "    {}", line(at)));
            if count > MAX_PRINTED_OPERATIONS {
                let rest = grouped((count - MAX_PRINTED_OPERATIONS) as u128);
                let _ = writeln!(out, "    and {rest} more (--certificate FILE has all)");
            }
        };
        if !self.show_order || self.verdict() != Verdict::Holds {
            return String::new();
        }
        for WitnessOrder { key, operations } in &self.result.check_result.orders {
            let of_key = key.iter().map(|key| format!(" of key {key}"));
            add(of_key.collect(), operations.len(), &|at| {
                describe_operation(&self.operations()[operations[at]])
            });
        }
        if let (OperationsOrTransactions::Transactions(all), Some(found)) =
            (&self.data, &self.result.certificate)
        {
            add(String::new(), found.order.len(), &|at| {
                describe_transaction(&all.get(found.order[at]))
            });
        }
        out
    }

    fn svg(&self) -> Option<String> {
        if self.verdict() != Verdict::Violated {
            return None;
        }
        if let Some((anomaly, transactions)) = &self.result.anomaly {
            return Some(self.anomaly_svg(anomaly, transactions));
        }
        let (witness, operations) = self.witness()?;
        let lines: HashMap<u32, String> = (self.operations().iter())
            .map(|one| (one.invoked, format!("line {}", one.line)))
            .collect();
        let when = |event: u32| lines.get(&event).cloned().unwrap_or_default();
        let first_failure = witness.first_failure.and_then(|at| self.operations().get(at));
        witness_svg(&self.heading(), &self.explanation(), &operations, first_failure, &when)
    }

    fn heading(&self) -> String {
        let name = Path::new(&self.file).file_name().map(|name| name.to_string_lossy());
        format!("{} violates {}", name.as_deref().unwrap_or(&self.file), self.level)
    }

    /// Draws a transaction anomaly as SVG.
    fn anomaly_svg(&self, anomaly: &Anomaly, transactions: &[Transaction]) -> String {
        let to_box = |(at, one): (usize, &Transaction)| DrawnTransaction {
            name: format!("T{at}"),
            origin: format!("process {}, line {}", one.process, one.line),
            steps: one.steps.iter().map(ToString::to_string).collect(),
        };
        // Transactions that only provide evidence for an edge are not drawn.
        let drawn = if anomaly.edges.is_empty() {
            transactions
        } else {
            &transactions[..anomaly.edges.len()]
        };
        let all: Vec<DrawnTransaction> = (1..).zip(drawn).map(to_box).collect();
        let arrow = |edge: &DependencyEdge| DependencyArrow {
            label: edge.label(),
            explanation: edge.explanation.clone(),
        };
        let arrows: Vec<DependencyArrow> = anomaly.edges.iter().map(arrow).collect();
        let heading = format!("{}: {}", self.heading(), anomaly.name);
        cycle_svg(&heading, &anomaly.explanation, &all, &arrows)
    }
}

fn describe_transaction(one: &Transaction) -> String {
    let steps: Vec<String> = one.steps.iter().map(ToString::to_string).collect();
    let process = if one.process == Value::Nil {
        String::new()
    } else {
        format!("process {}, ", one.process)
    };
    let outcome = match one.outcome {
        TransactionOutcome::Committed => "",
        TransactionOutcome::Indeterminate => ", indeterminate",
        TransactionOutcome::Aborted => ", failed",
    };
    format!(
        "line {}: {process}{}{outcome}",
        one.line,
        abbreviate(&steps.join("; "), MAX_OPERATION_CHARS)
    )
}

/// The maximum number of operations that are printed as text from the legal order that proves a
/// history consistent.
const MAX_PRINTED_OPERATIONS: usize = 100;

/// The maximum length of a printed operation, in characters.
const MAX_OPERATION_CHARS: usize = 100;

fn describe_operation(one: &Operation) -> String {
    let open = if one.returned.is_none() { ", indeterminate" } else { "" };
    let call = one.call.to_string();
    let call = abbreviate(&call, MAX_OPERATION_CHARS);
    format!("line {}: process {}, {call}{open}", one.line, one.process)
}

/// Explains why a history got no verdict, and names the option that would settle it, if there is
/// one.
fn describe_inconclusive(inconclusive: &InconclusiveReason) -> String {
    match inconclusive {
        InconclusiveReason::Vacuous(reason) => format!("the history is vacuous: {reason}"),
        InconclusiveReason::UnwrittenInitial(Some(value), line) => format!(
            "the operation of line {line} read {value} before any write of it was invoked; if \
             that is the initial value, add --initial {}, and if not, --initial nil",
            quoted(&value.to_string())
        ),
        InconclusiveReason::UnwrittenInitial(None, line) => format!(
            "the operation of line {line} read a value before any write of it was invoked; if \
             such values are initial values, add --initial unknown, and if not, --initial nil"
        ),
        InconclusiveReason::Undecided(why) => why.clone(),
        InconclusiveReason::Permits(permits) => format!(
            "the history holds with {permits} or more permits: give their number with --initial"
        ),
        InconclusiveReason::Object(object) => {
            let guessed = if *object == ObjectType::FetchAndAdd { "counter" } else { "lock" };
            format!(
                "as a {} it holds, as a {guessed} it is violated: name one with --model ({}, \
                 {guessed})",
                object.name().replace("-lock", " lock"),
                object.name()
            )
        }
    }
}

impl HistoryReport {
    /// Returns the worst verdict over all files.
    fn verdict(&self) -> Verdict {
        let has = |verdict| self.files.iter().any(|one| one.verdict() == verdict);
        let worst = [Verdict::Violated, Verdict::Inconclusive].into_iter().find(|one| has(*one));
        worst.unwrap_or(Verdict::Holds)
    }

    /// Draws the first violation as SVG.
    pub(crate) fn svg(&self) -> Option<String> {
        self.files.iter().find_map(CheckedHistory::svg)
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
        let states: u64 = self.files.iter().map(|one| one.result.check_result.configurations).sum();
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
            "histories": self.files.iter().map(CheckedHistory::json).collect::<Vec<Json>>(),
            "reproduce": self.reproduce,
        })
    }
}
