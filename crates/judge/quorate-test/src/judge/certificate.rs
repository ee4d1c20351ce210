//! Writes the evidence for each history's verdict (a legal order or a counterexample) to the
//! `--certificate` file: one JSON object per history, with the fields described in
//! docs/histories.md.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use quorate_history::transactions::{IsolationCertificate, Transactions, VisibleCommits};
use serde_json::{Value as Json, json};

use super::{CheckedHistory, OperationsOrTransactions};
use quorate_terminal::output::Verdict;

/// Writes the evidence for each history's verdict, a legal order or a counterexample, to `path` as
/// JSON. A commit order may have millions of entries, so it is streamed instead of built as a JSON
/// value.
pub(super) fn write(path: &Path, all: &[CheckedHistory]) -> io::Result<()> {
    let out = &mut BufWriter::new(File::create(path)?);
    for one in all {
        write!(out, r#"{{"schema":"quorate/certificate","version":1"#)?;
        let fields = [
            ("file", &*one.file),
            ("object", one.object.name()),
            ("level", one.level),
            ("verdict", one.verdict().word()),
        ];
        fields.iter().try_for_each(|(name, value)| write!(out, r#","{name}":{}"#, json!(value)))?;
        match (one.verdict(), &one.data, &one.result.certificate) {
            (Verdict::Holds, OperationsOrTransactions::Transactions(all), Some(found)) => {
                commits(out, all, found)?
            }
            (Verdict::Holds, ..) => write!(out, r#","orders":{}"#, orders(one))?,
            (Verdict::Violated, ..) => {
                write!(
                    out,
                    r#","verified":{},"witness":{}"#,
                    one.result.is_verified(),
                    one.json()["witness"]
                )?;
            }
            _ => {}
        }
        writeln!(out, "}}")?;
    }
    out.flush()
}

fn orders(one: &CheckedHistory) -> Json {
    let all = one.result.check_result.orders.iter().map(|order| {
        let operations = order.operations.iter().map(|at| &one.operations()[*at]);
        let entries = operations.map(|one| json!({"invoked": one.invoked, "line": one.line}));
        json!({
            "key": order.key.as_ref().map(ToString::to_string),
            "order": entries.collect::<Json>(),
        })
    });
    all.collect()
}

fn commits(
    out: &mut impl Write,
    all: &Transactions,
    certificate: &IsolationCertificate,
) -> io::Result<()> {
    write!(out, r#","commits":["#)?;
    for (commit, &at) in certificate.order.iter().enumerate() {
        let ((invoked, line), comma) = (all.invocation(at), if commit > 0 { "," } else { "" });
        write!(out, r#"{comma}{{"invoked":{invoked},"line":{line},"#)?;
        match &certificate.snapshots {
            VisibleCommits::Latest => write!(out, r#""snapshot":{commit}}}"#)?,
            VisibleCommits::Transactions(of) => write!(out, r#""snapshot":{}}}"#, of[at as usize])?,
            VisibleCommits::Steps(of) => write!(out, r#""snapshots":{:?}}}"#, &of[all.steps(at)])?,
        }
    }
    write!(out, "]")
}
