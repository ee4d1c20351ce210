//! Basic multicast (B-multicast): the sender sends the message to every process.
//!
//! Problem: multicast. Source: Coulouris et al. 2012, 15.4.1.
//! Resilience: a correct sender's message reaches all correct processes. If the sender crashes
//! while sending, only some may receive it.
//!
//! Links deliver what a correct process sends, so its messages reach all correct processes.
//!
//! What differs: each message has a sequence number, which distinguishes it from its sender's other
//! messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Message, Process,
    Protocol, Request, Setup, Timing, Value, WeakerAssumption, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config, MulticastId, send_others};

rules! {
    SEND = "B-multicast": "To multicast a message, send it to every process, including yourself.";
    DELIVER = "B-deliver": "If a message arrives, then deliver it.";
}

mutants! {
    OTHERS_ONLY = "others-only" breaks SEND: "sends to all others, and forgets itself", "";
}

/// A multicast payload with its sender's sequence number.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub struct NumberedPayload {
    number: u16,
    payload: Value,
}

impl Message for NumberedPayload {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        format!("#{} = {}", self.number, name(self.payload))
    }
}

/// The state of one process of basic multicast.
#[derive(Clone, Default, Data)]
pub struct BasicMulticast {
    sent: u16,
}

impl Protocol for BasicMulticast {
    type Problem = Multicast;
    type Config = Config;
    type Message = NumberedPayload;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(number) = self.sent.checked_add(1) else { return };
        self.sent = number;
        cx.cite(SEND);
        let message = NumberedPayload { number, payload };
        match cx.has_mutation(OTHERS_ONLY) {
            true => send_others(&message, cx),
            false => cx.broadcast(message),
        }
    }

    fn on_message(&mut self, from: Process, message: NumberedPayload, cx: &mut Context<'_, Self>) {
        if message.number > 0 && cx.config.domain.contains(message.payload) {
            cx.cite(DELIVER);
            let id = MulticastId { sender: from, number: message.number };
            cx.output(id.delivery(message.payload));
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["basic-multicast"],
            title: "send it to everybody: nothing is promised if the sender crashes",
            source: "Coulouris et al. 2012, 15.4.1",
            notes: "With n = 3, p0 crashes after reaching only p1: p1 delivers and p2 never does. \
                The protocol reliable repairs this. If every receiver acknowledged, as is done \
                over lossy links, n-1 acknowledgements would arrive at once (ack implosion).",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::NO_FAULT,
            rounds: "1 delay",
            messages: "n-1 for each multicast",
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("b-multicast")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], Config::NUMERIC_KEYS)?;
        Config::from_setup(setup)
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.requests(inputs)
    }

    fn per_sender(_: &Config) -> &'static [&'static str] {
        Multicast::PER_SENDER
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        config.deadline_after(group, 2)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.sole_sender(inputs)?;
        let others = u64::from(group.n) - 1;
        Some(Cost { rounds: others.min(1), messages: others })
    }
}

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "The sender crashes half-way: p1 delivers, and p2 never hears of it"
f = 1
inputs = ["1", "-", "-"]
crash = ["p0@0ms:p1"]
"#;

fn claims() -> Vec<Claim> {
    const DUPLICATING_LINKS: &[(WeakerAssumption, (u16, u16))] =
        &[(WeakerAssumption::Links(Links::Lossy), (2, 0))];
    let claim = |requirement, within| {
        Claim::new(requirement, Faults::Crash, within).timed(Timing::Asynchronous)
    };
    [
        claim("validity", Bound::ANY),
        claim("no-duplication", Bound::ANY).breaks_under(DUPLICATING_LINKS),
        claim("integrity", Bound::ANY),
        claim("agreement", Bound::NO_FAULT).breaks(&[(3, 1)]),
        claim("uniform-agreement", Bound::NO_FAULT).breaks(&[(2, 1)]),
        claim("totality", Bound::NO_FAULT).breaks(&[(3, 1)]),
        claim("consistency", Bound::ANY),
    ]
    .into()
}
