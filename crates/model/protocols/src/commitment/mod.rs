//! Atomic commitment protocols: either all processes commit a transaction or none does.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Context, Cost, Domain, Group, Process, Protocol, Setup, Value};
use quorate_problems::AtomicCommitment;

pub mod three_phase;
pub mod two_phase;

const ABORT: Value = AtomicCommitment::ABORT;
const COMMIT: Value = AtomicCommitment::COMMIT;

/// The configuration of a commit protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The binary domain of votes and decisions: abort (no) and commit (yes).
    pub domain: Domain,
    /// The coordinator of the commit protocol, which collects the votes.
    pub coordinator: Process,
    /// The upper bound on the delay of a message, in ticks.
    pub delay_ticks: u64,
}

impl Config {
    fn from_setup(setup: &Setup) -> Result<Self, String> {
        setup.check_known(&[])?;
        check_votes(setup.domain)?;
        Ok(Self {
            domain: setup.domain,
            coordinator: setup.special,
            delay_ticks: setup.delay_ticks,
        })
    }
}

fn check_votes(domain: Domain) -> Result<(), String> {
    match domain.size {
        2 => Ok(()),
        size => Err(format!("a vote is no or yes: 2 values, not {size}")),
    }
}

/// Returns the timeout for a reply: one round trip plus one tick.
fn reply_timeout_ticks(delay_ticks: u64) -> u64 {
    2 * delay_ticks + 1
}

fn send_to_others<P: Protocol>(message: &P::Message, cx: &mut Context<'_, P>) {
    for other in cx.group.others(cx.me) {
        cx.send(other, message.clone());
    }
}

/// Returns the cost of a run of `delays` phases, in each of which one message passes between the
/// coordinator and every other process. Returns `None` unless all vote yes.
fn cost(group: Group, inputs: &[Option<Value>], delays: u64) -> Option<Cost> {
    let others = u64::from(group.n) - 1;
    let all_yes = inputs.iter().all(|vote| *vote == Some(COMMIT));
    let rounds = if others == 0 { 0 } else { delays };
    all_yes.then_some(Cost { rounds, messages: delays * others })
}
