//! The part of a report that speaks of all group sizes.

use std::fmt::Write;

use quorate_all_sizes::Lemma;
use quorate_cli::text::{hanging, wrapped};
use serde_json::{Value as Json, json};

/// The number of lemmas that are shown without `--verbose`.
const LEMMAS_SHOWN: usize = 12;

const LEGEND: &str = "\"All\" are the processes that follow the protocol, and t is the number of \
    faulty ones. p[m] is the number of copies of m that p has counted, and sent[m] the number of \
    processes that send m and do not lie. A lemma also holds with the values exchanged, where the \
    protocol treats them alike.";

/// What a check has found out about all group sizes.
#[derive(Clone, Debug, Default)]
pub(crate) struct AllSizesSummary {
    /// The first line after the verdict, unless the report is about a violation.
    pub(crate) headline: Option<String>,
    /// The sizes for which all requirements are proved, if there are any.
    pub(crate) proved: Option<String>,
    /// The formulas for an open threshold that are proved.
    pub(crate) thresholds: Vec<String>,
    pub(crate) lemmas: Vec<Lemma>,
    pub(crate) queries: u64,
}

impl AllSizesSummary {
    pub(crate) fn json(&self) -> Json {
        let lemma = |Lemma { statement, supposition, steps }: &Lemma| {
            json!({
                "statement": statement,
                "case": supposition,
                "steps": steps,
            })
        };
        json!({
            "proved_for": self.proved,
            "thresholds": self.thresholds,
            "lemmas": self.lemmas.iter().map(lemma).collect::<Vec<_>>(),
            "queries": self.queries,
        })
    }

    pub(crate) fn text(&self, is_verbose: bool) -> String {
        let (mut out, count) = (String::new(), self.lemmas.len());
        // The last lemma says how the others combine.
        let omitted = if is_verbose { 0..0 } else { LEMMAS_SHOWN - 1..count.saturating_sub(1) };
        for (at, lemma) in self.lemmas.iter().enumerate() {
            out.push_str(if at == 0 { "\nProof.\n" } else { "" });
            if omitted.contains(&at) {
                let more = format!("      ({} more lemmas: -v shows them)\n", omitted.len());
                out.push_str(if at == omitted.start { &more } else { "" });
                continue;
            }
            let text = format!("{} {}", lemma.statement, lemma.supposition);
            let _ = writeln!(out, "{}", hanging(&format!("  {:>2}. ", at + 1), &text).trim_end());
            for (source, inequality) in &lemma.steps {
                let _ = writeln!(out, "        {source:<9} {inequality}");
            }
        }
        if self.lemmas.iter().flat_map(|it| &it.steps).any(|(_, it)| it.contains('[')) {
            let _ = writeln!(out, "\n{}", wrapped(LEGEND, "").trim_end());
        }
        out
    }
}
