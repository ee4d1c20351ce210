//! The scenarios that are built into the program: those of the project's folder `scenarios`.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use super::included::{ALL, names};
use super::question::Question;
use quorate_cli::text::wrapped;

/// All scenarios with what they say. A test reads each.
fn all() -> impl Iterator<Item = (&'static str, Question)> {
    ALL.iter().filter_map(|(name, text)| Some((*name, toml::from_str(text).ok()?)))
}

/// The scenarios for people.
pub(crate) fn list_text() -> String {
    let width = names().map(str::len).max().unwrap_or(0);
    let mut out = String::new();
    for (name, words) in all() {
        let protocol = words.protocol.unwrap_or_default();
        let _ = writeln!(out, "{name:<width$}  {protocol}");
        let _ = writeln!(out, "{}", wrapped(&words.title.unwrap_or_default(), "    "));
    }
    out + "\n`quorate run NAME` makes the run; options change it, as for a protocol.\n"
}

/// The scenarios as JSON.
pub(crate) fn list_json() -> Json {
    let entry = |(name, words): (&str, Question)| {
        json!({
            "name": name, "title": words.title, "protocol": words.protocol,
            "expect": words.expect,
        })
    };
    let entries: Vec<Json> = all().map(entry).collect();
    json!({"schema": "quorate/scenarios", "version": 1, "scenarios": entries})
}

/// The scenarios of one protocol, as lines of what to try.
pub(crate) fn explain(protocol: &str, out: &mut String) {
    let of_it = all().filter(|(_, words)| words.protocol.as_deref() == Some(protocol));
    for (at, (name, words)) in of_it.enumerate() {
        if at == 0 {
            let _ = writeln!(out, "\nscenarios");
        }
        let title = wrapped(&words.title.unwrap_or_default(), "      ");
        let _ = writeln!(out, "  quorate run {name}\n{title}");
    }
}
