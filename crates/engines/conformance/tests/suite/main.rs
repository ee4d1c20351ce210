//! Tests every protocol in the catalogue against its claimed guarantees, cost formula, declared
//! Byzantine messages and run counts.

mod byzantine_message_coverage;
mod impossibility;
mod model_checking;
mod resilience_claims;
mod run_counts;
mod simulation;
mod single_synchronous_runs;

use quorate_kernel::Parameter;
use quorate_protocols::{ProtocolDescriptor, descriptors};

/// Calls `check` for every round-based protocol in the catalogue.
fn for_each_round_protocol(check: impl Fn(&ProtocolDescriptor)) {
    descriptors().iter().filter(|descriptor| descriptor.in_rounds).for_each(check);
}

/// Returns the default settings, followed by each alternative value of one parameter at a time.
fn settings(descriptor: &ProtocolDescriptor) -> Vec<Vec<(String, String)>> {
    let one = |parameter: &Parameter, value: &&str| {
        vec![(parameter.key.to_string(), (*value).to_string())]
    };
    let all = descriptor
        .parameters
        .iter()
        .flat_map(|parameter| parameter.values[1..].iter().map(move |value| one(parameter, value)));
    std::iter::once(Vec::new()).chain(all).collect()
}

/// Prints a line to the test output.
#[allow(clippy::print_stdout)]
fn log(text: &str) {
    println!("{text}");
}
mod stale_messages;
