//! Lists the built-in scenarios, which come from the folder `course/scenarios`.

use std::fmt::Write;

use quorate::question::{Keyword, SCENARIOS};
use serde_json::{Value as Json, json};

use quorate::Question;
use quorate_trace::text::wrapped;

/// Returns the name and parsed options of each built-in scenario file. A test checks that all
/// parse.
fn all() -> impl Iterator<Item = (&'static str, Question)> {
    names().filter_map(|name| Some((name, Question::scenario(name)?)))
}

/// Returns the names of the built-in scenarios.
pub fn names() -> impl Iterator<Item = &'static str> {
    SCENARIOS.iter().map(|(name, _)| *name)
}

/// Renders the list of scenarios as text.
pub fn list_text() -> String {
    let width = names().map(str::len).max().unwrap_or(0);
    let mut out = String::new();
    for (name, question) in all() {
        let protocol = question.subject.protocol.unwrap_or_default();
        let _ = writeln!(out, "{name:<width$}  {protocol}");
        let _ = writeln!(out, "{}", wrapped(&question.labels.title.unwrap_or_default(), "    "));
    }
    out + "\n`quorate run NAME` runs a scenario; further options override or extend it.\n"
}

/// Renders the list of built-in scenarios as JSON: the name, title, protocol and expected verdict
/// of each.
pub fn list_json() -> Json {
    let entry = |(name, question): (&str, Question)| {
        json!({
            "name": name, "title": question.labels.title, "protocol": question.subject.protocol,
            "expect": question.labels.expect.map(Keyword::word),
        })
    };
    let entries: Vec<Json> = all().map(entry).collect();
    json!({"schema": "quorate/scenarios", "version": 1, "scenarios": entries})
}

/// Appends the commands that run a protocol's scenarios to the output of `explain`.
pub fn explain(protocol: &str, out: &mut String) {
    let matching =
        all().filter(|(_, question)| question.subject.protocol.as_deref() == Some(protocol));
    for (at, (name, question)) in matching.enumerate() {
        if at == 0 {
            let _ = writeln!(out, "\nscenarios");
        }
        let title = wrapped(&question.labels.title.unwrap_or_default(), "      ");
        let _ = writeln!(out, "  quorate run {name}\n{title}");
    }
}
