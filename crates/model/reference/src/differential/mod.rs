//! Differential tests: the reference checker against the search and the simulator.

mod engines;
mod expected;
mod network;
mod probes;
mod replay;
mod rounds;
#[cfg(test)]
mod stories;
mod tally;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use quorate_problems::Consensus;

use self::tally::Log;
pub use self::tally::{Count, Tally};
use crate::generator::{Case, Observed, ProblemKind, Random, Service};

/// Compares the cases of some seeds. The result does not depend on the number of threads.
pub fn compare(seeds: Range<u64>, threads: usize) -> Tally {
    let share = |first: usize| {
        let mut tally = Tally::default();
        for seed in seeds.clone().skip(first).step_by(threads) {
            tally.merge(compare_one(seed, Case::of(seed), None).tally);
        }
        tally
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|first| scope.spawn(move || share(first))).collect();
        let mut tally = Tally::default();
        for worker in workers {
            tally.merge(worker.join().expect("panics are caught case by case"));
        }
        tally
    })
}

/// Compares the case of one seed. Returns the protocol, the question and all answers in words.
pub fn show(seed: u64) -> (String, Tally) {
    let Log { text, tally, .. } = compare_one(seed, Case::of(seed), Some(String::new()));
    (text.unwrap_or_default(), tally)
}

/// Compares a case. The seed decides its probes, its searches and its random runs.
fn compare_one(seed: u64, case: Case, text: Option<String>) -> Log {
    let mut log = Log { seed, tally: Tally::default(), text };
    log.tally.add(Count::Cases, 1);
    let (Case::Network(problem, _) | Case::Rounds(problem, _)) = case;
    log.note(|| format!("seed {seed}, problem {problem:?}"));
    let compare = AssertUnwindSafe(|| match problem {
        ProblemKind::Consensus => compare_as::<Consensus>(case, &mut log),
        ProblemKind::Service => compare_as::<Service<false>>(case, &mut log),
        ProblemKind::WatchedService => compare_as::<Service<true>>(case, &mut log),
    });
    if catch_unwind(compare).is_err() {
        log.disagree("the comparison panicked".into());
    }
    log
}

fn compare_as<P: Observed>(case: Case, log: &mut Log) {
    let random = &mut Random::new(!log.seed);
    match case {
        Case::Network(_, case) => network::compare::<P>(case, random, log),
        Case::Rounds(_, case) => rounds::compare::<P>(case, random, log),
    }
}
