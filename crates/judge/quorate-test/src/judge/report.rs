//! The report of `judge`, as text and as a picture.

use std::collections::HashMap;
use std::fmt::Write;
use std::path::Path;

use quorate_diagram::{CycleTransaction as DrawnTransaction, DependencyArrow, cycle_svg};
use quorate_files::excerpt;
use quorate_history::transactions::{Anomaly, DependencyEdge, Transaction, TransactionOutcome};
use quorate_history::{
    Answer, Content, Limits, Operation, OperationCounts, Outcome, Proof, Recording, Value,
    Violation, ViolationWitness, WeakerLevels, WitnessOrder, abbreviate, draw_timeline,
};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::output::{Verdict, coloured};
use quorate_terminal::text::{grouped, plural};
use serde_json::{Value as Json, json};

use super::history_files::NotJudged;
use super::witness_svg::witness_svg;

/// One history with its answer.
pub(crate) struct CheckedHistory {
    pub(super) file: String,
    pub(super) recording: Recording,
    pub(super) counts: OperationCounts,
    pub(super) answer: Answer,
    /// Whether the order that explains the history is wanted.
    pub(super) show_order: bool,
    pub(super) seconds: f64,
    /// The limits of the command, which also hold while a long order is formatted.
    pub(super) limits: Limits,
}

/// The answers about all histories of one command.
#[derive(Default)]
pub(crate) struct HistoryReport {
    pub(crate) files: Vec<CheckedHistory>,
    /// The files that a limit has left without an answer, each with a sentence that says so.
    pub(crate) stopped: Vec<(String, String)>,
    pub(crate) reproduce: Option<String>,
}

/// Returns the items after a label, or nothing if there are none.
pub(super) fn list(label: &str, items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<String> =
        items.into_iter().map(|item| excerpt(&item.to_string()).into_owned()).collect();
    if items.is_empty() { String::new() } else { format!("{label}{}", items.join(", ")) }
}

impl CheckedHistory {
    fn verdict(&self) -> Verdict {
        match self.answer.outcome {
            Outcome::Holds(_) => Verdict::Holds,
            Outcome::Violated(_) => Verdict::Violated,
            Outcome::Inconclusive(_) => Verdict::Inconclusive,
        }
    }

    fn level(&self) -> &'static str {
        self.answer.consistency.name(self.recording.object())
    }

    /// Returns the operations of a witness, with the writes of the values that they read.
    pub(super) fn shown(&self, witness: &ViolationWitness) -> Vec<&Operation> {
        let Content::Operations(history) = &self.recording.content else { return Vec::new() };
        witness.with_writes(history).into_iter().map(|at| &history.operations[at]).collect()
    }

    /// Returns the verdict, with all that it does not cover.
    fn headline(&self, colour: bool) -> String {
        let (OperationCounts { operations, keys, failed, .. }, verdict) =
            (self.counts, self.verdict());
        let claims_more = verdict == Verdict::Holds || self.answer.weaker.is_some();
        let details = [
            plural(operations as u128, "operation"),
            list(", ", (keys > 1).then(|| plural(keys as u128, "key"))),
            list("; ", (failed > 0).then(|| grouped(failed as u128) + " failed")),
            list("; not read: ", &self.recording.source.unread),
            list("; not checked: ", self.answer.unchecked.iter().filter(|_| claims_more)),
        ];
        let (word, object) =
            (coloured(verdict.word(), verdict, colour), self.recording.object().name());
        let mut out =
            format!("{word}: {} ({}: {object}, {})\n", self.level(), self.file, details.concat());
        if let Some(WeakerLevels { holding, undecided, .. }) = &self.answer.weaker {
            let mut names = holding.iter().map(|it| it.as_str());
            let holds = if undecided.is_empty() { "holds" } else { "is known to hold" };
            let (first, others) = (names.next().unwrap_or("none"), list("; beside it: ", names));
            let open = list("; not decided: ", undecided.iter().map(|it| it.as_str()));
            let _ = writeln!(out, "  the strongest level that {holds}: {first}{others}{open}");
        }
        out
    }

    fn text(&self, quiet: bool, colour: bool) -> String {
        let (mut out, Answer { outcome, weaker, notes, .. }) =
            (self.headline(colour), &self.answer);
        if quiet {
            return out;
        } else if let Some(next) = weaker.as_ref().and_then(|it| it.next) {
            let _ = writeln!(out, "  {} is ruled out by {outcome}", next.as_str());
        } else if self.verdict() != Verdict::Holds {
            let _ = writeln!(out, "  {outcome}");
        }
        notes.iter().for_each(|note| _ = writeln!(out, "  note: {note}"));
        let has_order = self.recording.object().invariant().is_none();
        if self.verdict() == Verdict::Violated && has_order && !outcome.is_verified() {
            out.push_str("  note: the verifier could not confirm this by trying every order\n");
        }
        match (outcome, &self.recording.content) {
            (
                Outcome::Violated(Violation::Operations(witness, _)),
                Content::Operations(history),
            ) => {
                let all = self.shown(witness);
                let shown = last_drawn(&all);
                let _ = writeln!(out, "\n{}", draw_timeline(shown));
                if shown.len() < all.len() {
                    let earlier = plural((all.len() - shown.len()) as u128, "earlier operation");
                    let _ = writeln!(out, "  {earlier} (--format json has all), and:");
                }
                shown.iter().for_each(|one| _ = writeln!(out, "  {}", describe_operation(one)));
                let is_more = all.len() > witness.operations.len();
                let writes = if is_more {
                    "; the writes of the values that were read are added"
                } else {
                    ""
                };
                out.extend(
                    has_order
                        .then(|| format!("  ({}{writes})\n", witness.minimality_note(history))),
                );
                out + "\n"
            }
            (Outcome::Violated(Violation::Anomaly(anomaly)), _) => {
                let lines = (1..)
                    .zip(&anomaly.witness)
                    .map(|(at, one)| format!("  T{at}, {}\n", describe_transaction(one)));
                format!("{out}\n{}\n", String::from_iter(lines))
            }
            (Outcome::Holds(proof), _) if self.show_order => out + &self.orders(proof),
            _ => out,
        }
    }

    /// Returns the beginning of each order that explains the history.
    fn orders(&self, proof: &Proof) -> String {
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

        match (proof, &self.recording.content) {
            (Proof::Orders(orders), Content::Operations(history)) => {
                for WitnessOrder { key, operations } in orders {
                    add(list(" of key ", key), operations.len(), &|at| {
                        describe_operation(&history.operations[operations[at]])
                    });
                }
            }
            (Proof::Commits(commits), Content::Transactions(all)) => {
                add(String::new(), commits.order.len(), &|at| {
                    abbreviate(
                        &describe_transaction(&all.get(commits.order[at])),
                        MAX_OPERATION_CHARS,
                    )
                    .into()
                });
            }
            _ => {}
        }
        out
    }

    fn svg(&self) -> Option<String> {
        let (witness, reason) = match &self.answer.outcome {
            Outcome::Violated(Violation::Anomaly(anomaly)) => {
                return Some(self.anomaly_svg(anomaly));
            }
            Outcome::Violated(Violation::Operations(witness, reason)) => (witness, reason),
            _ => return None,
        };
        let all = self.shown(witness);
        let shown = last_drawn(&all);
        let lines: HashMap<u32, String> =
            shown.iter().map(|one| (one.invoked, format!("line {}", one.line))).collect();
        let when = |event: u32| lines.get(&event).cloned().unwrap_or_default();
        let first_failure = witness.first_failure.map(|at| &self.recording.operations()[at]);
        witness_svg(&self.heading(), reason, shown, first_failure, &when)
    }

    fn heading(&self) -> String {
        let next = self.answer.weaker.as_ref().and_then(|it| it.next);
        let name = Path::new(&self.file).file_name().map(|name| name.to_string_lossy());
        format!(
            "{} violates {}",
            name.as_deref().unwrap_or(&self.file),
            next.map_or(self.level(), |it| it.name())
        )
    }

    /// Draws a transaction anomaly as SVG.
    fn anomaly_svg(&self, anomaly: &Anomaly) -> String {
        let transactions = &anomaly.witness[..];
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
    format!("line {}: {process}{}{outcome}", one.line, steps.join("; "))
}

/// The maximum number of operations that are printed as text from the legal order that proves a
/// history consistent.
const MAX_PRINTED_OPERATIONS: usize = 100;

/// Returns the operations of a violation that are drawn. A timeline grows with the square of their
/// number, and one that was not shrunk can have thousands.
fn last_drawn<'a, 'h>(operations: &'a [&'h Operation]) -> &'a [&'h Operation] {
    &operations[operations.len().saturating_sub(MAX_PRINTED_OPERATIONS)..]
}

/// The maximum length of a printed operation, in characters.
const MAX_OPERATION_CHARS: usize = 100;

fn describe_operation(one: &Operation) -> String {
    let open = if one.returned.is_none() { ", indeterminate" } else { "" };
    let call = one.call.to_string();
    let call = abbreviate(&call, MAX_OPERATION_CHARS);
    format!("line {}: process {}, {call}{open}", one.line, excerpt(&one.process.to_string()))
}

impl HistoryReport {
    /// Adds the answer about a file. A file that a limit has stopped does not hide the others.
    pub(crate) fn add(
        &mut self,
        file: &str,
        checked: Result<CheckedHistory, NotJudged>,
    ) -> Result<(), CommandError> {
        match checked {
            Ok(checked) => self.files.push(checked),
            Err(why) => self.stopped.push((file.into(), why.sentence(file)?)),
        }
        Ok(())
    }

    pub(crate) fn stopped_lines(&self) -> Vec<String> {
        self.stopped.iter().map(|(_, sentence)| format!("inconclusive: {sentence}")).collect()
    }

    /// Returns the number of files that have this verdict.
    fn count(&self, verdict: Verdict) -> usize {
        let stopped = if verdict == Verdict::Inconclusive { self.stopped.len() } else { 0 };
        stopped + self.files.iter().filter(|checked| checked.verdict() == verdict).count()
    }

    /// Returns the worst verdict over all files.
    fn verdict(&self) -> Verdict {
        let has = |verdict| self.count(verdict) > 0;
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
        out.extend(self.stopped_lines().into_iter().map(|line| line + "\n"));
        let files = self.files.len() + self.stopped.len();
        if files > 1 && !quiet {
            let of = [Verdict::Holds, Verdict::Violated, Verdict::Inconclusive];
            let of = of.map(|verdict| format!("{} {}", self.count(verdict), verdict.word()));
            let _ = writeln!(out, "{}: {}", plural(files as u128, "file"), of.join(", "));
        }
        if let Some(command) =
            self.reproduce.as_ref().filter(|_| !quiet && self.verdict() != Verdict::Holds)
        {
            let _ = writeln!(out, "reproduce: {command}");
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
        let level = self.files.first().map_or("linearizability", CheckedHistory::level);
        let name = level.replace(' ', "-");
        let states: u64 = self.files.iter().map(|one| one.answer.configurations).sum();
        let seconds: f64 = self.files.iter().map(|one| one.seconds).sum();
        let stopped = self.stopped.iter().map(|(file, because)| {
            json!({
                "file": file, "verdict": Verdict::Inconclusive.word(), "because": because,
                "notes": [], "witness": null,
            })
        });
        let histories: Vec<Json> =
            self.files.iter().map(CheckedHistory::json).chain(stopped).collect();
        let mut report = json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "judge",
            "verdict": verdict,
            "requirements": [{"name": name, "verdict": verdict, "witness": witness}],
            "work": {
                "runs": self.files.len(), "states": states, "transitions": 0, "depth": 0,
                "seconds": seconds,
            },
            "reproduce": self.reproduce,
        });
        // The macro would copy them.
        report["histories"] = Json::Array(histories);
        report
    }
}
