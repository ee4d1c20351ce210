//! Reports the result of checking a Raft implementation's event log as text, JSON or SVG.

use std::fmt::Write;

use quorate_cli::executables;
use quorate_diagram::{LogExcerptEvent, MessagePeer, log_excerpt_svg};
use quorate_kernel::Problem;
use quorate_problems::{Multicast, ReplicatedLog};
use quorate_protocols::log::raft::RULES;
use quorate_raft_trace::{
    Checker, RaftEvent, RaftEventKind, RaftRule, TraceLocation, TraceSummary, TraceVerdict,
    Violation, describe, describe_message,
};
use serde_json::{Value as Json, json};

use quorate_cli::command_error::exit;
use quorate_cli::output::{Verdict, coloured};
use quorate_cli::text::{grouped, hanging, plural, quoted};

/// The aspects of Raft that no event log reveals, and that are therefore never checked.
const NEVER_CHECKED: &str = "the contents of entries, and the responses to clients";

/// The result of checking the logs of one Raft run, ready to be reported.
pub(crate) struct RaftTraceCheckReport<'a> {
    pub(crate) files: &'a [String],
    pub(crate) checker: &'a Checker,
    pub(crate) outcome: &'a TraceVerdict,
    pub(crate) seconds: f64,
}

/// Returns the text of a rule, taken from the rules of Quorate's Raft or from the requirements of
/// replicated logs and multicast.
pub(crate) fn rule_text(rule: RaftRule) -> &'static str {
    let name = rule.name();
    let own = RULES.iter().find(|own| own.id == name).map(|own| own.text);
    let required = || {
        let all = ReplicatedLog::<quorate_kernel::Value>::requirements();
        all.iter().find(|one| one.name == name).map(|one| one.text)
    };
    let of_links = || {
        let mut all = Multicast::requirements().iter();
        all.find(|one| one.aliases.contains(&name)).map(|one| one.text)
    };
    own.or_else(required).or_else(of_links).unwrap_or_default()
}

impl RaftTraceCheckReport<'_> {
    fn verdict(&self) -> Verdict {
        match self.outcome {
            TraceVerdict::Violates(_) => Verdict::Violated,
            TraceVerdict::Conforms(summary) if summary.decisions == 0 => Verdict::Inconclusive,
            TraceVerdict::Conforms(_) => Verdict::Holds,
        }
    }

    pub(crate) fn exit_code(&self) -> u8 {
        match self.verdict() {
            Verdict::Violated => exit::SAFETY,
            Verdict::Inconclusive => exit::INCONCLUSIVE,
            _ => exit::AS_EXPECTED,
        }
    }

    /// Formats the location of an event: its line, with the file name if there are several files.
    fn location(&self, line: TraceLocation) -> String {
        match self.files.get(usize::from(line.file)) {
            Some(file) if self.files.len() > 1 => format!("{file}:{}", line.number),
            _ => format!("line {}", line.number),
        }
    }

    pub(crate) fn text(&self, quiet: bool, colour: bool) -> String {
        let verdict = self.verdict();
        let label = coloured(verdict.word(), verdict, colour);
        let files = self.files.join(", ");
        let files = if files == "-" { "standard input".into() } else { files };
        match self.outcome {
            TraceVerdict::Violates(found) => {
                let at = self.location(found.event.line);
                let mut out = format!("{label}: {} (raft, {files}, {at})\n", found.rule.name());
                if !quiet {
                    out.push_str(&self.violation(found));
                }
                out
            }
            TraceVerdict::Conforms(summary) => {
                let mut out = format!(
                    "{label}: raft ({files}: {}, {}, {}, {} committed)\n",
                    plural(summary.events.into(), "event"),
                    plural(summary.nodes.len() as u128, "node"),
                    plural(summary.term.into(), "term"),
                    plural(summary.committed.into(), "entry").replace("entrys", "entries"),
                );
                if !quiet {
                    for note in unchecked_aspects(summary) {
                        let _ = writeln!(out, "{}", hanging("  not checked: ", &note));
                    }
                }
                out
            }
        }
    }

    fn violation(&self, found: &Violation) -> String {
        let names = self.checker.names();
        let mut out = format!("{}\n", hanging("  broken: ", rule_text(found.rule)));
        let _ = writeln!(out, "{}\n", hanging("  shown:  ", &found.description));
        let steps: Vec<&RaftEvent> = found.causes.iter().chain([&found.event]).collect();
        let locations: Vec<String> = steps.iter().map(|step| self.location(step.line)).collect();
        let width = locations.iter().map(String::len).max().unwrap_or(0);
        for (location, step) in locations.iter().zip(steps) {
            let node = names.name(step.node);
            let _ = writeln!(out, "  {location:width$}  {node} {}", describe(step, names));
        }
        let files: Vec<String> = self.files.iter().map(|file| quoted(file)).collect();
        if files != ["-"] {
            let _ = writeln!(out, "\nreproduce: {} trace {}", executables::name(), files.join(" "));
        }
        out
    }

    fn event(&self, event: &RaftEvent) -> Json {
        let names = self.checker.names();
        json!({
            "file": self.files.get(usize::from(event.line.file)),
            "line": event.line.number,
            "node": names.name(event.node),
            "does": describe(event, names),
        })
    }

    pub(crate) fn json(&self) -> Json {
        let verdict = self.verdict().word();
        let (requirements, events, log) = match self.outcome {
            TraceVerdict::Violates(found) => {
                let mut witness = self.event(&found.event);
                witness["says"] = found.description.clone().into();
                witness["causes"] = found.causes.iter().map(|cause| self.event(cause)).collect();
                let requirement = json!({
                    "name": found.rule.name(), "text": rule_text(found.rule),
                    "verdict": verdict, "witness": witness,
                });
                (vec![requirement], self.checker.events(), Json::Null)
            }
            TraceVerdict::Conforms(summary) => {
                let all = RaftRule::ALL.iter().map(|rule| {
                    json!({"name": rule.name(), "text": rule_text(*rule), "verdict": verdict,
                        "witness": null})
                });
                let log = json!({
                    "nodes": summary.nodes, "term": summary.term,
                    "committed": summary.committed, "not_checked": unchecked_aspects(summary),
                });
                (all.collect(), summary.events, log)
            }
        };
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "trace",
            "protocol": "raft",
            "verdict": verdict,
            "requirements": requirements,
            "work": {"runs": 1, "events": events, "seconds": self.seconds},
            "log": log,
            "files": self.files,
        })
    }

    /// Draws the events that led to a violation, and the messages between them, as SVG.
    pub(crate) fn svg(&self, found: &Violation) -> String {
        let names = self.checker.names();
        let moment = |event: &RaftEvent| {
            let (label, direction) = match event.kind {
                RaftEventKind::Send(message) if message.from != message.to => (
                    describe_message(&message, names),
                    Some(MessagePeer::To(names.name(message.to).into())),
                ),
                RaftEventKind::Receive(message) if message.from != message.to => (
                    describe_message(&message, names),
                    Some(MessagePeer::From(names.name(message.from).into())),
                ),
                _ => (describe(event, names), None),
            };
            LogExcerptEvent {
                process: names.name(event.node).into(),
                text: label,
                peer: direction,
                location: self.location(event.line),
                is_blamed: event.line == found.event.line,
            }
        };
        let steps = found.causes.iter().chain([&found.event]);
        log_excerpt_svg(
            &found.description,
            rule_text(found.rule),
            &steps.map(moment).collect::<Vec<_>>(),
        )
    }
}

/// Lists the aspects of the run that could not be checked because the log does not record them.
fn unchecked_aspects(summary: &TraceSummary) -> Vec<String> {
    let mut notes = vec![NEVER_CHECKED.to_string()];
    if summary.decisions == 0 {
        notes.push("anything: the log has no vote, no election and no commit".into());
    }
    if !summary.absent.is_empty() {
        notes.push(format!("the behaviour of nodes without events: {}", summary.absent.join(", ")));
    }
    if !summary.late.is_empty() {
        let late = summary.late.join(", ");
        notes.push(format!("what these nodes did before their first event: {late}"));
    }
    if summary.unsent > 0 {
        let count = grouped(summary.unsent.into());
        notes.push(format!("the sending of {count} of the messages that were received"));
    }
    if summary.hides_votes {
        notes.push(
            "whether a voter compared the logs: CCF logs a vote only where it arrives".into(),
        );
    }
    if summary.lacks_voters {
        notes.push("some majorities: the log does not name the voters".into());
    }
    notes
}
