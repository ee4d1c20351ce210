//! The answer to a log: as text, as JSON and as a picture.

use std::fmt::Write;

use quorate_cli::program;
use quorate_diagram::{Moment, Way, moments_svg};
use quorate_kernel::Problem;
use quorate_problems::{Multicast, ReplicatedLog};
use quorate_protocols::log::raft::RULES;
use quorate_raft_trace::{
    Checker, Event, Line, Outcome, Rule, Summary, Violation, What, describe, said,
};
use serde_json::{Value as Json, json};

use quorate_cli::failure::exit;
use quorate_cli::output::{Verdict, painted};
use quorate_cli::text::{grouped, hanging, plural, quoted};

/// The rules that no log of this kind can show.
const NEVER: &str = "what entries contain, and what clients were answered";

/// The result for a log.
pub(crate) struct Shown<'a> {
    pub(crate) files: &'a [String],
    pub(crate) checker: &'a Checker,
    pub(crate) outcome: &'a Outcome,
    pub(crate) seconds: f64,
}

/// The sentence of a rule, where the project says it: as a rule of the protocol, or as a
/// requirement of its problem.
pub(crate) fn sentence(rule: Rule) -> &'static str {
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

impl Shown<'_> {
    fn verdict(&self) -> Verdict {
        match self.outcome {
            Outcome::Departs(_) => Verdict::Violated,
            Outcome::Follows(summary) if summary.decisions == 0 => Verdict::Inconclusive,
            Outcome::Follows(_) => Verdict::Holds,
        }
    }

    pub(crate) fn exit_code(&self) -> u8 {
        match self.verdict() {
            Verdict::Violated => exit::SAFETY,
            Verdict::Inconclusive => exit::INCONCLUSIVE,
            _ => exit::AS_EXPECTED,
        }
    }

    /// The place of an event: its line, after its file if there are several.
    fn place(&self, line: Line) -> String {
        match self.files.get(usize::from(line.file)) {
            Some(file) if self.files.len() > 1 => format!("{file}:{}", line.number),
            _ => format!("line {}", line.number),
        }
    }

    pub(crate) fn text(&self, quiet: bool, colour: bool) -> String {
        let verdict = self.verdict();
        let word = painted(verdict.word(), verdict, colour);
        let files = self.files.join(", ");
        let files = if files == "-" { "standard input".into() } else { files };
        match self.outcome {
            Outcome::Departs(found) => {
                let at = self.place(found.event.line);
                let mut out = format!("{word}: {} (raft, {files}, {at})\n", found.rule.name());
                if !quiet {
                    out.push_str(&self.violation(found));
                }
                out
            }
            Outcome::Follows(summary) => {
                let mut out = format!(
                    "{word}: raft ({files}: {}, {}, {}, {} committed)\n",
                    plural(summary.events.into(), "event"),
                    plural(summary.nodes.len() as u128, "node"),
                    plural(summary.term.into(), "term"),
                    plural(summary.committed.into(), "entry").replace("entrys", "entries"),
                );
                if !quiet {
                    for note in notes(summary) {
                        let _ = writeln!(out, "{}", hanging("  not checked: ", &note));
                    }
                }
                out
            }
        }
    }

    fn violation(&self, found: &Violation) -> String {
        let names = self.checker.names();
        let mut out = format!("{}\n", hanging("  broken: ", sentence(found.rule)));
        let _ = writeln!(out, "{}\n", hanging("  shown:  ", &found.says));
        let steps: Vec<&Event> = found.causes.iter().chain([&found.event]).collect();
        let places: Vec<String> = steps.iter().map(|step| self.place(step.line)).collect();
        let wide = places.iter().map(String::len).max().unwrap_or(0);
        for (place, step) in places.iter().zip(steps) {
            let node = names.name(step.node);
            let _ = writeln!(out, "  {place:wide$}  {node} {}", describe(step, names));
        }
        let files: Vec<String> = self.files.iter().map(|file| quoted(file)).collect();
        if files != ["-"] {
            let _ = writeln!(out, "\nreproduce: {} trace {}", program::name(), files.join(" "));
        }
        out
    }

    fn event(&self, event: &Event) -> Json {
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
            Outcome::Departs(found) => {
                let mut witness = self.event(&found.event);
                witness["says"] = found.says.clone().into();
                witness["causes"] = found.causes.iter().map(|cause| self.event(cause)).collect();
                let broken = json!({
                    "name": found.rule.name(), "text": sentence(found.rule),
                    "verdict": verdict, "witness": witness,
                });
                (vec![broken], self.checker.events(), Json::Null)
            }
            Outcome::Follows(summary) => {
                let all = Rule::ALL.iter().map(|rule| {
                    json!({"name": rule.name(), "text": sentence(*rule), "verdict": verdict,
                        "witness": null})
                });
                let log = json!({
                    "nodes": summary.nodes, "term": summary.term,
                    "committed": summary.committed, "not_checked": notes(summary),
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

    /// The events that led to a violation, with the messages between them.
    pub(crate) fn svg(&self, found: &Violation) -> String {
        let names = self.checker.names();
        let moment = |event: &Event| {
            let (says, way) = match event.what {
                What::Send(message) if message.from != message.to => {
                    (said(&message, names), Some(Way::To(names.name(message.to).into())))
                }
                What::Receive(message) if message.from != message.to => {
                    (said(&message, names), Some(Way::From(names.name(message.from).into())))
                }
                _ => (describe(event, names), None),
            };
            Moment {
                process: names.name(event.node).into(),
                says,
                way,
                when: self.place(event.line),
                is_blamed: event.line == found.event.line,
            }
        };
        let steps = found.causes.iter().chain([&found.event]);
        moments_svg(&found.says, sentence(found.rule), &steps.map(moment).collect::<Vec<_>>())
    }
}

/// The list of what was not checked, since the log does not show it.
fn notes(summary: &Summary) -> Vec<String> {
    let mut notes = vec![NEVER.to_string()];
    if summary.decisions == 0 {
        notes.push("anything: the log has no vote, no election and no commit".into());
    }
    if !summary.absent.is_empty() {
        notes.push(format!(
            "what these nodes do, which have no events: {}",
            summary.absent.join(", ")
        ));
    }
    if !summary.late.is_empty() {
        let late = summary.late.join(", ");
        notes.push(format!("what these nodes did before their first event: {late}"));
    }
    if summary.unsent > 0 {
        let count = grouped(summary.unsent.into());
        notes.push(format!("who sent {count} of the messages that were received"));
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
