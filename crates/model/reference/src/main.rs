//! Compares the engines with the reference checker on generated protocols.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this is a program")]

use std::process::ExitCode;

use quorate_reference::differential::{compare, show};

const USAGE: &str = "\
usage: quorate-reference CASES [--first SEED] [--threads N]   compare so many cases
       quorate-reference --show SEED                          print one case and its answers";

/// The number of cases whose disagreements are printed.
const PRINTED_MAX: usize = 1_000;

fn main() -> ExitCode {
    let (mut cases, mut first, mut threads, mut shown) = (None, None, None, None);
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let (option, value) = match word.as_str() {
            "--first" => (&mut first, words.next()),
            "--threads" => (&mut threads, words.next()),
            "--show" => (&mut shown, words.next()),
            _ => (&mut cases, Some(word)),
        };
        *option = value.and_then(|value| value.parse::<u32>().ok()).map(u64::from);
        if option.is_none() {
            return usage();
        }
    }
    let mut tally = match (cases, shown) {
        (Some(cases), None) => {
            let first = first.unwrap_or(0);
            let cores = std::thread::available_parallelism().map_or(1, usize::from);
            let tally = compare(first..first + cases, threads.map_or(cores, |n| n.max(1) as usize));
            println!("{tally}");
            tally
        }
        (None, Some(seed)) => {
            let (text, tally) = show(seed);
            print!("{text}");
            tally
        }
        _ => return usage(),
    };
    tally.disagreements.dedup_by_key(|(seed, _)| *seed);
    for (seed, what) in tally.disagreements.iter().take(PRINTED_MAX) {
        println!("seed {seed}: {what}");
    }
    ExitCode::from(u8::from(!tally.disagreements.is_empty()))
}

fn usage() -> ExitCode {
    eprintln!("{USAGE}");
    ExitCode::from(2)
}
