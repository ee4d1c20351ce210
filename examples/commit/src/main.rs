//! Atomic commitment, checked from tests: two-phase commit blocks, and three-phase commit does not
//! tolerate a partition.
//!
//! `cargo test` runs the checks; `cargo run` shows the two runs.

use quorate::Result;
use quorate::prelude::*;
use quorate::script::Event;
use quorate_built_in::catalogue;

/// Three processes vote yes, and each message takes 10 ms.
fn voting(protocol: &str, fault: Script) -> Question {
    let mut question = Question::new(3, 1).protocol(protocol).script(fault);
    question.script.extend([Event::FirstChoices(true), Event::Delay { min: 10_000, max: 10_000 }]);
    question
}

/// The coordinator crashes before it has announced its decision.
fn blocked() -> Result<Verdict> {
    quorate::run(catalogue(), &voting("two-phase-commit", "crash p0@15ms".parse()?))
}

/// The coordinator is partitioned away before the others learn that all voted yes.
fn partitioned() -> Result<Verdict> {
    let partition = "partition p0|p1,p2@25ms..500ms".parse()?;
    quorate::run(catalogue(), &voting("three-phase-commit", partition).timing(Timing::Partial))
}

fn main() -> Result<()> {
    println!("{}\n{}", blocked()?, partitioned()?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_phase_commit_blocks_without_its_coordinator() -> Result<()> {
        assert_eq!(blocked()?.violated(), ["termination"]);
        Ok(())
    }

    #[test]
    #[ignore = "slow: a check without bounds"]
    fn two_phase_commit_never_disagrees() -> Result<()> {
        let question = Question::new(3, 1).protocol("two-phase-commit");
        let question = question.inputs(["commit", "commit", "abort"]).require("uniform-agreement");
        quorate::check(catalogue(), &question)?.assert_no_violation();
        Ok(())
    }

    #[test]
    fn three_phase_commit_goes_on_without_its_coordinator() -> Result<()> {
        let question = Question::new(3, 2).protocol("three-phase-commit");
        quorate::sweep(catalogue(), &question, 1000)?.assert_no_violation();
        Ok(())
    }

    #[test]
    fn three_phase_commit_disagrees_in_a_partition() -> Result<()> {
        partitioned()?.assert_violated("uniform-agreement");
        Ok(())
    }
}
