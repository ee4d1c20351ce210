//! Regression protocols from outside the catalogue, which test the correctness of verdicts.
//!
//! `cargo run --example verdicts -- check asked-late -n 2` checks one of them. `tests.rs` has the
//! expected verdict for each.

#[macro_use]
mod protocol_macro;
mod abd;
mod cases;
mod more_cases;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use quorate::prelude::*;

fn main() -> ExitCode {
    Program::new()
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
        .protocol::<more_cases::TrustsFirstProcess>()
        .protocol::<more_cases::FailsOnThirdDuplicate>()
        .protocol::<more_cases::NondeterministicHandler>()
        .protocol::<more_cases::UsesLateCoinToss>()
        .protocol::<more_cases::RevokesDecision>()
        .protocol::<more_cases::RejectionSampling>()
        .protocol::<more_cases::ZeroDelayTimerLoop>()
        .rounds::<cases::FalselySymmetricConsensus>()
        .rounds::<more_cases::MinValueConsensus>()
        .run()
}
