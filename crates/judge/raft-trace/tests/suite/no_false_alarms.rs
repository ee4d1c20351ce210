//! Tests that correct runs raise no false alarm, whether their traces are complete or partial.

use std::collections::BTreeMap;
use std::io::Cursor;

use quorate_raft_trace::{Checker, TraceFile, TraceSummary, TraceVerdict, check_traces};

use crate::simulated;
use crate::trace::EtcdRaftTrace;

/// Pairs each line of a trace with its node.
fn nodes(text: &str) -> Vec<(String, &str)> {
    let node = |line: &str| {
        let rest = line.split_once("\"nid\":\"").map_or("", |(_, rest)| rest);
        rest.split('"').next().unwrap_or_default().to_string()
    };
    text.lines().map(|line| (node(line), line)).collect()
}

/// Checks possibly partial traces of one correct run, and asserts that they conform.
fn expect_no_alarm(what: &str, trace: &EtcdRaftTrace, logs: Vec<String>) -> TraceSummary {
    let source = |(at, log): (usize, String)| TraceFile::new(Cursor::new(log), at as u16);
    let sources = logs.into_iter().enumerate().map(source).collect::<Result<Vec<_>, _>>();
    let mut checker = Checker::default();
    match check_traces(&mut checker, &mut sources.expect("they can be read")) {
        Ok(TraceVerdict::Conforms(summary)) => summary,
        Ok(TraceVerdict::Violates(found)) => {
            panic!("{what} of {}: {:?} {}", trace.name, found.event.line, found.description)
        }
        Err(error) => panic!("{what} of {}: {error}", trace.name),
    }
}

#[test]
fn a_run_may_be_in_several_files() {
    check_several_files(&simulated::traces());
}

pub(crate) fn check_several_files(traces: &[EtcdRaftTrace]) {
    for trace in traces {
        let mut logs: BTreeMap<String, String> = BTreeMap::new();
        for (node, line) in nodes(&trace.text) {
            logs.entry(node).or_default().extend([line, "\n"]);
        }
        for logs in [logs.values().cloned().collect(), logs.into_values().rev().collect()] {
            let summary = expect_no_alarm("the files", trace, logs);
            assert_eq!(summary.unsent, 0, "{}", trace.name);
        }
    }
}

#[test]
fn partial_traces_raise_no_false_alarm() {
    check_parts(&simulated::traces());
}

pub(crate) fn check_parts(traces: &[EtcdRaftTrace]) {
    for trace in traces {
        let nodes = nodes(&trace.text);
        let log = |keep: &dyn Fn(usize, &str) -> bool| -> Vec<String> {
            let lines = nodes.iter().enumerate().filter(|(at, (node, _))| keep(*at, node));
            vec![lines.fold(String::new(), |text, (_, (_, line))| text + line + "\n")]
        };
        for node in ["1", "2", "3"] {
            expect_no_alarm("a part without a node", trace, log(&|_, one| one != node));
        }
        for part in 1..20 {
            let cut = nodes.len() * part / 20;
            expect_no_alarm("the rest", trace, log(&|at, _| at >= cut));
            expect_no_alarm(
                "a node that ends early",
                trace,
                log(&|at, one| at < cut || one != "2"),
            );
            expect_no_alarm(
                "a node that begins late",
                trace,
                log(&|at, one| at >= cut || one != "1"),
            );
        }
    }
}

#[test]
fn correct_runs_raise_no_alarm() {
    check_whole(&simulated::traces());
}

pub(crate) fn check_whole(traces: &[EtcdRaftTrace]) {
    for trace in traces {
        let source = TraceFile::new(Cursor::new(trace.bytes.clone()), 0).expect("it can be read");
        let mut checker = Checker::default();
        let outcome = check_traces(&mut checker, &mut [source]).expect("it is a log");
        match outcome {
            TraceVerdict::Conforms(summary) => assert_eq!(summary.unsent, 0, "{}", trace.name),
            TraceVerdict::Violates(violation) => panic!("{}: {violation:#?}", trace.name),
        }
    }
}
