//! Checks Raft traces and prints the throughput: `cargo run --release -p quorate-raft-trace
//! --example trace_check_throughput -- FILE...`

use std::fs::File;
use std::io::Write;
use std::time::Instant;

use quorate_raft_trace::{Checker, TraceFile, TraceVerdict, check_traces, describe};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut out = std::io::stdout().lock();
    for path in std::env::args().skip(1) {
        let mut checker = Checker::default();
        let began = Instant::now();
        let outcome = check_traces(&mut checker, &mut [TraceFile::new(File::open(&path)?, 0)?]);
        let seconds = began.elapsed().as_secs_f64();
        match outcome {
            Ok(TraceVerdict::Conforms(summary)) => {
                let speed = summary.events as f64 / seconds / 1e6;
                writeln!(out, "{path}: {} events, {speed:.2} million a second", summary.events)?;
                writeln!(out, "  {summary:?}")?;
            }
            Ok(TraceVerdict::Violates(found)) => {
                let names = checker.names();
                writeln!(out, "{path}:{}: {}", found.event.line.number, found.description)?;
                for event in found.causes.iter().chain([&found.event]) {
                    let node = names.name(event.node);
                    let line = event.line.number;
                    writeln!(out, "  {line:>6}  {node}  {}", describe(event, names))?;
                }
            }
            Err(error) => writeln!(out, "{path}: {error}")?,
        }
    }
    Ok(())
}
