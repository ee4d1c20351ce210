//! Atomic commitment, asked from tests: two-phase commit blocks, three-phase commit cannot stand a
//! network that is cut.
//!
//! `cargo test` asks; `cargo run` shows the two runs.

use quorate::prelude::*;
use quorate::protocols::commitment::three_phase::ThreePhaseCommit;
use quorate::protocols::commitment::two_phase::TwoPhaseCommit;

/// All vote yes, and the coordinator crashes before it has told anybody what it decided.
fn blocked() -> Answer {
    protocol::<TwoPhaseCommit>().ask("run -n 3 -f 1 --lots plain --delay 10ms --crash p0@15ms")
}

/// All vote yes, and the coordinator is cut off before anybody has heard that all did.
fn parted() -> Answer {
    protocol::<ThreePhaseCommit>().ask(
        "run -n 3 -f 1 --lots plain --delay 10ms --timing partial --partition p0|p1,p2@25ms..500ms",
    )
}

fn main() {
    println!("{}\n{}", blocked(), parted());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_phase_commit_blocks_without_its_coordinator() {
        assert_eq!(blocked().violated(), ["termination"], "{}", blocked());
    }

    #[test]
    fn two_phase_commit_never_parts() {
        let question = "check -n 3 -f 1 --inputs commit,commit,abort --require uniform-agreement";
        let answer = protocol::<TwoPhaseCommit>().ask(question);
        assert!(answer.has_no_violation(), "{answer}");
    }

    #[test]
    fn three_phase_commit_goes_on_without_its_coordinator() {
        let answer = protocol::<ThreePhaseCommit>().ask("sweep -n 3 -f 2 --runs 1000");
        assert!(answer.has_no_violation(), "{answer}");
    }

    #[test]
    fn three_phase_commit_parts_when_the_network_is_cut() {
        assert!(parted().violated().contains(&"uniform-agreement"), "{}", parted());
    }
}
