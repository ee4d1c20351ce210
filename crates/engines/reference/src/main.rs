//! Command-line program that compares the model checker and the simulator with the reference
//! checker on random protocols.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this is a program")]

use std::process::ExitCode;

use quorate_reference::differential::{compare, show};

const USAGE: &str = "\
usage: quorate-reference CASES [--first SEED] [--threads N]   compare this many generated cases
       quorate-reference --show SEED                          print one case and its verdicts";

/// The maximum number of test cases for which a disagreement with the reference checker is printed.
const PRINTED_MAX: usize = 1_000;

fn main() -> ExitCode {
    let (mut cases, mut first, mut threads, mut show_seed) = (None, None, None, None);
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let (option, value) = match arg.as_str() {
            "--first" => (&mut first, args.next()),
            "--threads" => (&mut threads, args.next()),
            "--show" => (&mut show_seed, args.next()),
            _ => (&mut cases, Some(arg)),
        };
        *option = value.and_then(|value| value.parse::<u32>().ok()).map(u64::from);
        if option.is_none() {
            return usage();
        }
    }
    let mut tally = match (cases, show_seed) {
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
    for (seed, description) in tally.disagreements.iter().take(PRINTED_MAX) {
        println!("seed {seed}: {description}");
    }
    ExitCode::from(u8::from(!tally.disagreements.is_empty()))
}

fn usage() -> ExitCode {
    eprintln!("{USAGE}");
    ExitCode::from(2)
}
