//! Judges logs, and prints how long that took: `cargo run --release -p quorate-raft-trace --example
//! reading -- FILE...`

use std::fs::File;
use std::io::Write;
use std::time::Instant;

use quorate_raft_trace::{Checker, Outcome, Source, describe, judge};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut out = std::io::stdout().lock();
    for path in std::env::args().skip(1) {
        let mut checker = Checker::default();
        let began = Instant::now();
        let outcome = judge(&mut checker, &mut [Source::new(File::open(&path)?, 0)?]);
        let seconds = began.elapsed().as_secs_f64();
        match outcome {
            Ok(Outcome::Follows(summary)) => {
                let speed = summary.events as f64 / seconds / 1e6;
                writeln!(out, "{path}: {} events, {speed:.2} million a second", summary.events)?;
                writeln!(out, "  {summary:?}")?;
            }
            Ok(Outcome::Departs(found)) => {
                let names = checker.names();
                writeln!(out, "{path}:{}: {}", found.event.line.number, found.says)?;
                for event in found.causes.iter().chain([&found.event]) {
                    let node = names.name(event.node);
                    let line = event.line.number;
                    writeln!(out, "  {line:>6}  {node}  {}", describe(event, names))?;
                }
            }
            Err(bad) => writeln!(out, "{path}: {bad}")?,
        }
    }
    Ok(())
}
