//! Compares the history checker with the reference, and writes long histories for benchmarks.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this is a program")]

use std::io::BufWriter;
use std::process::ExitCode;

use quorate_history_reference::stores::{StoreConcurrencyControl, TransactionWorkload};
use quorate_history_reference::{DifferentialTestReport, compare, describe_case};

const USAGE: &str = "\
usage: quorate-history-reference CASES [FIRST]   compare CASES histories, from seed FIRST on
       quorate-history-reference show SEED       print one history and both verdicts
       quorate-history-reference lists|registers COUNT [CLIENTS [KEYS [WRITES_PER_KEY [STORE]]]]
                                                 write a history; STORE is a number from 0 to 4";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let verb = arguments.first().filter(|argument| argument.parse::<u32>().is_err());
    let numbers: Result<Vec<u32>, _> =
        arguments[usize::from(verb.is_some())..].iter().map(|argument| argument.parse()).collect();
    let numbers = numbers.unwrap_or_default();
    let number = |at: usize, default: u32| numbers.get(at).copied().unwrap_or(default) as usize;
    match (verb.map(String::as_str), &numbers[..]) {
        (None, [_] | [_, _]) => compare_on_all_cores(number(1, 0) as u64, number(0, 0) as u64),
        (Some("show"), [seed]) => {
            println!("{}", describe_case((*seed).into()));
            ExitCode::SUCCESS
        }
        (Some(kind @ ("lists" | "registers")), [_, ..])
            if number(4, 0) < StoreConcurrencyControl::ALL.len() =>
        {
            let workload = TransactionWorkload {
                store: StoreConcurrencyControl::ALL[number(4, 0)],
                has_lists: kind == "lists",
                count: number(0, 0),
                clients: number(1, 10).max(1),
                keys: number(2, 10).max(1),
                writes_per_key: number(3, 32),
            };
            ExitCode::from(u8::from(
                workload.write(1, &mut BufWriter::new(std::io::stdout().lock())).is_err(),
            ))
        }
        _ => {
            eprintln!("{USAGE}");
            ExitCode::from(2)
        }
    }
}

fn compare_on_all_cores(first: u64, cases: u64) -> ExitCode {
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    let bound = |part: u64| first + cases * part / cores;
    let mut report = DifferentialTestReport::default();
    std::thread::scope(|scope| {
        let start = |part| scope.spawn(move || compare(bound(part)..bound(part + 1)));
        for worker in (0..cores).map(start).collect::<Vec<_>>() {
            report.merge(worker.join().expect("panics are caught case by case"));
        }
    });
    println!("{report}");
    println!(
        "without a verdict: seeds {:?}",
        &report.inconclusive_seeds[..report.inconclusive_seeds.len().min(10)]
    );
    for (seed, description) in report.disagreements.iter().take(30) {
        println!("seed {seed}: {description}");
    }
    ExitCode::from(u8::from(!report.disagreements.is_empty()))
}
