//! Regression protocols from outside the catalogue, which test the correctness of verdicts.
//!
//! The transcripts `regressions-*.md` have the expected verdict for each.

#[macro_use]
mod protocol_macro;
mod abd;
mod cases;
mod more_cases;

use std::process::ExitCode;

use quorate::prelude::*;
use quorate::problems::OneShotObservations;

use more_cases::{MinValueConsensus, TrustsFirstProcess};

/// The built-in protocols that have their generated mutants in this program.
const WITH_OMISSIONS: [&str; 8] = [
    "chandra-toueg",
    "consensus-order",
    "fifo",
    "heartbeat",
    "paxos",
    "raft",
    "simplex",
    "two-generals",
];

type Decisions = OneShotObservations<Value, Value>;

fn all_decide_at_once(seen: &Decisions, _: &RunEnd) -> Result<(), Violation> {
    let decided = seen.decisions.iter().flatten().count();
    match decided == 0 || decided == seen.decisions.len() {
        true => Ok(()),
        false => Err(Violation { witnesses: Vec::new(), text: "some have decided".into() }),
    }
}

fn losses_are_not_counted(_: &Decisions, end: &RunEnd) -> Result<(), Violation> {
    match end.lost {
        None => Ok(()),
        Some(lost) => Err(Violation { witnesses: Vec::new(), text: format!("lost is {lost}") }),
    }
}

/// Runs a program as a user makes it: with two protocols, and none of the built-in ones.
pub(crate) fn main_without_built_in() -> ExitCode {
    // The second protocol has the name and the mutants of a built-in one, but other code.
    let built_in = &quorate_built_in::catalogue().find("om").expect("it is built in").descriptor;
    let namesake = Description {
        name: built_in.name,
        rules: built_in.rules.clone(),
        mutants: built_in.mutants.clone(),
        ..cases::GivesUpAfterRetries::describe()
    };
    quorate_commands::Program::new()
        .protocol::<cases::GivesUpAfterRetries>()
        .with(quorate::protocol_as::<cases::GivesUpAfterRetries>(namesake))
        .run()
}

/// Runs `quorate` with these protocols added.
pub(crate) fn main() -> ExitCode {
    type Check = fn(&Decisions, &RunEnd) -> Result<(), Violation>;
    let safety = |name, check: Check| Requirement::new(name, name, RequirementClass::Safety, check);
    let at_once = || safety("at-once", all_decide_at_once);
    let trusts = |name| {
        let description = Description { name, ..TrustsFirstProcess::describe() };
        quorate::protocol_as::<TrustsFirstProcess>(description)
    };
    let minimum = Description { name: "minimum-at-once", ..MinValueConsensus::describe() };

    // Some faults of the engines have only been seen with a generated mutant.
    let mut program = quorate_cli::program();
    for name in WITH_OMISSIONS {
        let entry = quorate_built_in::with_omissions().find(name).expect(name);
        program = program.with_entry(entry.clone());
    }

    program
        .protocol::<cases::MessageBeforeInputBug>()
        .protocol::<cases::RequirementAliasProtocol>()
        .protocol::<cases::MisspeltClaimProtocol>()
        .protocol::<cases::DecidesAtTwentiethTimeout>()
        .protocol::<cases::GivesUpAfterRetries>()
        .protocol::<cases::ExponentialBackoff>()
        .protocol::<cases::DisagreesOnThreeValues>()
        .protocol::<cases::DeliversOnlyOnce>()
        .protocol::<cases::SendsToMissingProcess>()
        .protocol::<cases::PanicsOnMessageOrder>()
        .protocol::<cases::UnstableLeaderElection>()
        .protocol::<cases::EndlessBroadcaster>()
        .protocol::<cases::ServedImmediately>()
        .protocol::<cases::TokenRing>()
        .protocol::<abd::Abd>()
        .protocol::<abd::AbdWithTimedHistory>()
        .protocol::<more_cases::EndlessPolling>()
        .protocol::<more_cases::RetriesLateReplies>()
        .protocol::<more_cases::StarvingTokenRing>()
        .protocol::<more_cases::DecidesAfterOneMinute>()
        .protocol::<TrustsFirstProcess>()
        .protocol::<more_cases::FailsOnThirdDuplicate>()
        .protocol::<more_cases::NondeterministicHandler>()
        .protocol::<more_cases::UsesLateCoinToss>()
        .protocol::<more_cases::RevokesDecision>()
        .protocol::<more_cases::RejectionSampling>()
        .protocol::<more_cases::ZeroDelayTimerLoop>()
        .rounds::<cases::FalselySymmetricConsensus>()
        .rounds::<MinValueConsensus>()
        .with(quorate::rounds_as::<MinValueConsensus>(minimum).require(at_once()))
        .with(trusts("trusts-at-once").require(at_once()))
        .with(trusts("trusts-always").require(safety("always", |_, _| Ok(()))))
        .with(trusts("trusts-uncounted").require(safety("uncounted", losses_are_not_counted)))
        .run()
}
