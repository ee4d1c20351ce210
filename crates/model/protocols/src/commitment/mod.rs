//! Protocols in which all processes commit a transaction, or none does.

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
    /// The two votes and decisions: no, to abort, and yes, to commit.
    pub domain: Domain,
    /// The process that collects the votes.
    pub coordinator: Process,
    /// The bound on the delay of a message.
    pub delay_ticks: u64,
}

impl Config {
    fn of(setup: &Setup) -> Result<Self, String> {
        setup.only(&[])?;
        if setup.domain != Domain::BINARY {
            return Err(format!("a vote is no or yes: 2 values, not {}", setup.domain.size));
        }
        Ok(Self {
            domain: setup.domain,
            coordinator: setup.special,
            delay_ticks: setup.delay_ticks,
        })
    }

    /// The time after which no answer to a question can come any more.
    fn answer_ticks(&self) -> u64 {
        2 * self.delay_ticks + 1
    }
}

fn tell_others<P: Protocol>(message: &P::Message, cx: &mut Context<'_, P>) {
    for other in cx.group.others(cx.me) {
        cx.send(other, message.clone());
    }
}

/// The cost of a run in which all vote yes, and each of `delays` steps goes from the coordinator to
/// all others or back.
fn cost(group: Group, inputs: &[Option<Value>], delays: u64) -> Option<Cost> {
    let others = u64::from(group.n) - 1;
    let agreed = inputs.iter().all(|vote| *vote == Some(COMMIT));
    let rounds = if others == 0 { 0 } else { delays };
    agreed.then_some(Cost { rounds, messages: delays * others })
}
