//! Renders the probability of a decision by each round.

use std::fmt::Write;

use quorate_checker::network::{DecisionProbabilities, RoundDecisionProbability};
use serde_json::{Value as Json, json};

use super::stop_reason::stop_reason_text;
use quorate_cli::text::grouped;
/// The maximum length, in characters, of a probability printed as an exact fraction. Longer ones
/// are shown as decimal approximations.
const DIGITS_MAX: usize = 24;

/// Renders the minimum and maximum decision probability of each round as a table.
pub(crate) fn probabilities_text(probabilities: &DecisionProbabilities) -> String {
    let mut out = String::new();
    let _ = writeln!(
        out,
        "\nProbability that all correct processes have decided by a round, for every schedule \
         and all faults:\n  {:<8} {:>24}  {:>24}",
        "round", "least", "greatest"
    );
    let (below, above) =
        if probabilities.is_exact() { ("", "") } else { ("at least ", "at most ") };
    for RoundDecisionProbability { round, min: least, max: most } in &probabilities.by_round {
        let text = |bound: &str, exact: &quorate_checker::network::ExactProbability| {
            let fraction = exact.to_string();
            match fraction.len() > DIGITS_MAX - bound.len() {
                true => format!("{bound}about {:.6}", exact.to_f64()),
                false => format!("{bound}{fraction}"),
            }
        };
        let _ = writeln!(out, "  {round:<8} {:>24}  {:>24}", text(below, least), text(above, most));
    }
    let (states, moves) =
        (grouped(probabilities.states.into()), grouped(probabilities.transitions.into()));
    let _ = writeln!(out, "Computed from {states} states and {moves} transitions.");
    if let Some(stop) = probabilities.stopped {
        let _ = writeln!(
            out,
            "Not all states were visited, so these are bounds: {}.",
            stop_reason_text(stop)
        );
    } else if !probabilities.is_exact() {
        let _ = writeln!(out, "Some runs go beyond the bounds of the search, so these are bounds.");
    }
    out.push('\n');
    out
}

/// Renders the decision probabilities as JSON. Fractions are strings, since JSON numbers are
/// inexact.
pub(crate) fn probabilities_json(probabilities: &DecisionProbabilities) -> Json {
    let by = |by: &RoundDecisionProbability| {
        json!({
            "round": by.round,
            "least": by.min.to_string(),
            "greatest": by.max.to_string(),
            "about": [by.min.to_f64(), by.max.to_f64()],
        })
    };
    json!({
        "by_round": probabilities.by_round.iter().map(by).collect::<Vec<Json>>(),
        "exact": probabilities.is_exact(),
        "states": probabilities.states,
        "transitions": probabilities.transitions,
        "omission": probabilities.collision_probability,
    })
}
