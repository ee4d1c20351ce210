//! The file of `--certificate`: one JSON object for each history. docs/histories.md has its fields.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use quorate_history::transactions::{Certificate, Snapshots, Transactions};
use serde_json::{Value as Json, json};

use super::{One, Recorded};
use quorate_cli::output::Verdict;

/// Writes the certificates. An order may have millions of entries, so it is not built as a value.
pub(super) fn write(path: &Path, all: &[One]) -> io::Result<()> {
    let out = &mut BufWriter::new(File::create(path)?);
    for one in all {
        write!(out, r#"{{"schema":"quorate/certificate","version":1"#)?;
        let fields = [
            ("file", &*one.file),
            ("object", one.object.word()),
            ("level", one.level),
            ("verdict", one.verdict().word()),
        ];
        fields.iter().try_for_each(|(name, value)| write!(out, r#","{name}":{}"#, json!(value)))?;
        match (one.verdict(), &one.recorded, &one.answer.certificate) {
            (Verdict::Holds, Recorded::Transactions(all), Some(found)) => commits(out, all, found)?,
            (Verdict::Holds, ..) => write!(out, r#","orders":{}"#, orders(one))?,
            (Verdict::Violated, ..) => {
                write!(
                    out,
                    r#","verified":{},"witness":{}"#,
                    one.answer.is_verified(),
                    one.json()["witness"]
                )?;
            }
            _ => {}
        }
        writeln!(out, "}}")?;
    }
    out.flush()
}

fn orders(one: &One) -> Json {
    let all = one.answer.judgement.orders.iter().map(|order| {
        let operations = order.operations.iter().map(|at| &one.operations()[*at]);
        let places = operations.map(|one| json!({"invoked": one.invoked, "line": one.line}));
        json!({
            "key": order.key.as_ref().map(ToString::to_string),
            "process": order.process.as_ref().map(ToString::to_string),
            "order": places.collect::<Json>(),
        })
    });
    all.collect()
}

fn commits(out: &mut impl Write, all: &Transactions, certificate: &Certificate) -> io::Result<()> {
    write!(out, r#","commits":["#)?;
    for (commit, &at) in certificate.order.iter().enumerate() {
        let ((invoked, line), comma) = (all.invocation(at), if commit > 0 { "," } else { "" });
        write!(out, r#"{comma}{{"invoked":{invoked},"line":{line},"#)?;
        match &certificate.snapshots {
            Snapshots::Latest => write!(out, r#""snapshot":{commit}}}"#)?,
            Snapshots::Transactions(of) => write!(out, r#""snapshot":{}}}"#, of[at as usize])?,
            Snapshots::Steps(of) => write!(out, r#""snapshots":{:?}}}"#, &of[all.steps(at)])?,
        }
    }
    write!(out, "]")
}
