//! Benchmarks of the history checker, from parsing to the verdict.
//!
//! ```text
//! cargo bench -p quorate-history
//! cargo bench -p quorate-history -- recorded FOLDER
//! ```
//!
//! The second command checks every file in a folder of recorded histories, 100 times over.
#![allow(clippy::print_stdout)]

use std::fmt::Write;
use std::time::Instant;

use divan::Bencher;
use divan::counter::ItemsCount;
use quorate_history::{History, Limits, Verdict, check_linearizability, parse_events};

const OPERATIONS: u32 = 100_000;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["recorded", folder, ..] => recorded(folder),
        _ => divan::main(),
    }
}

fn read(text: &str) -> History {
    let log = parse_events(text, None).expect("it is a history");
    History::new(log, None).expect("it is a history")
}

/// Generates a linearizable history with unique values: in each round, one write overlaps two reads
/// and is followed by a third.
fn unique_value_history(write: &str, cas: bool) -> String {
    let mut text = String::new();
    let mut written: Vec<u32> = Vec::new();
    for round in 0..OPERATIONS / 4 {
        let value = round + 1;
        let before = written.last().copied();
        written.push(value);
        let (first, second) = (round % 4, 4 + round % 4);
        let invocation = match before {
            Some(before) if cas => format!(":cas\t[{before} {value}]"),
            _ => format!("{write}\t{value}"),
        };
        let _ = writeln!(text, "{first}\t:invoke\t{invocation}");
        let _ = writeln!(text, "{second}\t:invoke\t:read\tnil");
        let _ = writeln!(text, "8\t:invoke\t:read\tnil");
        let _ = writeln!(text, "{second}\t:ok\t:read\t{value}");
        let _ = writeln!(text, "{first}\t:ok\t{invocation}");
        let _ = writeln!(text, "8\t:ok\t:read\t{value}");
        let _ = writeln!(text, "9\t:invoke\t:read\tnil");
        let _ = writeln!(text, "9\t:ok\t:read\t{value}");
    }
    text
}

/// Measures parsing and checking a linearizable history, in operations per second.
#[divan::bench(args = [false, true], sample_count = 10, max_time = 10)]
fn unique_values(bencher: Bencher<'_, '_>, cas: bool) {
    let text = unique_value_history(":write", cas);
    bencher.counter(ItemsCount::new(OPERATIONS)).bench_local(|| {
        let history = read(&text);
        assert_eq!(check_linearizability(&history, Limits::NONE).verdict, Verdict::Holds);
    });
}

/// Measures parsing alone, in events per second.
#[divan::bench(sample_count = 20, max_time = 10)]
fn parse_log(bencher: Bencher<'_, '_>) {
    let text = unique_value_history(":write", true);
    bencher.counter(ItemsCount::new(2 * OPERATIONS)).bench_local(|| {
        let read = parse_events(&text, None).expect("it is a history");
        assert_eq!(read.events.len(), 2 * OPERATIONS as usize);
    });
}

/// Benchmarks the linearizability check of a history that ends in a stale read, including the
/// minimisation of the counterexample.
#[divan::bench(args = [false, true], sample_count = 5, max_time = 10)]
fn stale_read(bencher: Bencher<'_, '_>, cas: bool) {
    let mut text = unique_value_history(":write", cas);
    text.push_str("9\t:invoke\t:read\tnil\n9\t:ok\t:read\t100\n");
    bencher.counter(ItemsCount::new(OPERATIONS)).bench_local(|| {
        let history = read(&text);
        assert!(matches!(
            check_linearizability(&history, Limits::NONE).verdict,
            Verdict::Violated(_)
        ));
    });
}

/// Prints the mean time to check one history of `folder`.
fn recorded(folder: &str) {
    let files = std::fs::read_dir(folder).expect("there is such a folder");
    let texts = files.map(|file| std::fs::read_to_string(file.expect("an entry").path()));
    let texts: Vec<String> = texts.map(|text| text.expect("it is text")).collect();
    let times = 100;
    let started = Instant::now();
    let (mut violated, mut operations, mut configurations) = (0, 0, 0);
    for text in std::iter::repeat_n(&texts, times).flatten() {
        let history = read(text);
        let result = check_linearizability(&history, Limits::NONE);
        operations += history.operations.len();
        configurations += result.configurations;
        violated += usize::from(result.verdict != Verdict::Holds);
    }
    let each = started.elapsed().as_secs_f64() * 1000.0 / (times * texts.len()) as f64;
    println!(
        "{} files, {} operations, {} violated, {} configurations: {each:.3} ms a file",
        texts.len(),
        operations / times,
        violated / times,
        configurations / times as u64,
    );
}
