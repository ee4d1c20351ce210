//! Compares the history checker with the reference, and writes long histories for benchmarks.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this is a program")]

use std::io::BufWriter;
use std::process::ExitCode;

use quorate_history_reference::stores::{Load, Store};
use quorate_history_reference::{Tally, compare, show};

const USAGE: &str = "\
usage: quorate-history-reference CASES [FIRST]   compare so many histories, from a seed on
       quorate-history-reference show SEED       print one history and its answers
       quorate-history-reference lists|registers COUNT [CLIENTS [KEYS [WRITES_PER_KEY [STORE]]]]
                                                 write a history; STORE is a number from 0 to 4";

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let verb = words.first().filter(|word| word.parse::<u32>().is_err());
    let numbers: Result<Vec<u32>, _> =
        words[usize::from(verb.is_some())..].iter().map(|word| word.parse()).collect();
    let numbers = numbers.unwrap_or_default();
    let number = |at: usize, usual: u32| numbers.get(at).copied().unwrap_or(usual) as usize;
    match (verb.map(String::as_str), &numbers[..]) {
        (None, [_] | [_, _]) => compare_on_all_cores(number(1, 0) as u64, number(0, 0) as u64),
        (Some("show"), [seed]) => {
            println!("{}", show((*seed).into()));
            ExitCode::SUCCESS
        }
        (Some(kind @ ("lists" | "registers")), [_, ..]) if number(4, 0) < Store::ALL.len() => {
            let load = Load {
                store: Store::ALL[number(4, 0)],
                has_lists: kind == "lists",
                count: number(0, 0),
                clients: number(1, 10).max(1),
                keys: number(2, 10).max(1),
                writes_per_key: number(3, 32),
            };
            ExitCode::from(u8::from(
                load.write(1, &mut BufWriter::new(std::io::stdout().lock())).is_err(),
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
    let mut tally = Tally::default();
    std::thread::scope(|scope| {
        let start = |part| scope.spawn(move || compare(bound(part)..bound(part + 1)));
        for worker in (0..cores).map(start).collect::<Vec<_>>() {
            tally.merge(worker.join().expect("panics are caught case by case"));
        }
    });
    println!("{tally}");
    println!("without a verdict: seeds {:?}", &tally.open[..tally.open.len().min(10)]);
    for (seed, what) in tally.disagreements.iter().take(30) {
        println!("seed {seed}: {what}");
    }
    ExitCode::from(u8::from(!tally.disagreements.is_empty()))
}
