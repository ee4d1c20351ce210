//! Uniform reliable multicast: a message is delivered once a majority has passed it on.
//!
//! Problem: multicast. Source: Cachin, Guerraoui, Rodrigues 2011, algorithm 3.5.
//! Resilience: n > 2f crashes, asynchronous, over links that may lose a crashed process's messages.
//!
//! A majority includes a correct process, which relays the message to all. So if any process
//! delivers the message, even one that then crashes, all correct processes deliver it.
//!
//! What differs: as in the text, a relayed copy counts as an acknowledgement by both its sender and
//! its receiver. The original sender counts itself when its own copy arrives.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, Timing, Value, mutants, rules,
};
use quorate_threshold::automaton::Recipients;
use quorate_threshold::{EventContext, ThresholdHandlers};

use super::instances::{MulticastHandlers, PerMulticast};
use super::reliable::relay_cost;

rules! {
    SEND = "URB-multicast": "To multicast a message, send it to every process, including yourself.";
    RELAY = "relay": "If a message of another process arrives for the first time, then pass it on \
        to all.";
    ACK = "ack": "If a copy of a message arrives, then note that its sender and you have the \
        message.";
    DELIVER = "URB-deliver": "If a majority is known to have a message, then deliver it.";
}

mutants! {
    F_ACKS = "f-acks" breaks DELIVER: "delivers a message that f processes, perhaps itself, are \
        known to have passed on", "";
    NO_RELAY = "passes-nothing-on" breaks RELAY: "counts others' copies, and passes nothing on",
        "";
}

/// Uniform reliable multicast, as the engines run it.
pub type UniformReliableMulticast = PerMulticast<UniformInstance>;

/// The state of one multicast at one process.
#[derive(Clone, Default, Data)]
pub struct UniformInstance {
    pending: bool,
    delivered: bool,
}

impl ThresholdHandlers for UniformInstance {
    type Message = Value;
    type Stable = ();

    const THRESHOLDS: &'static [&'static str] = &["deliver"];

    fn messages(domain: Domain) -> Vec<Value> {
        domain.values().collect()
    }

    fn counts(&self, _: &Value) -> bool {
        !self.delivered
    }

    fn on_input(&mut self, payload: Value, cx: &mut EventContext<'_, Self>) {
        cx.cite(SEND);
        cx.send(Recipients::All, payload);
    }

    fn on_message(&mut self, payload: Value, cx: &mut EventContext<'_, Self>) {
        if !cx.domain.contains(payload) || self.delivered {
            return;
        }
        if !self.pending && !cx.is_leader() && !cx.has_mutation(NO_RELAY) {
            cx.cite(RELAY);
            cx.send(Recipients::Others, payload);
        }
        cx.cite(ACK);
        // Only the sender gets a copy from itself.
        let acks = cx.count(&payload) + u32::from(!cx.is_leader());
        let majority = if cx.has_mutation(F_ACKS) { cx.f } else { cx.n / 2 + 1 };
        self.delivered = acks >= cx.threshold("deliver", majority);
        self.pending = !self.delivered;
        if self.delivered {
            cx.cite(DELIVER);
            cx.output(payload);
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["urb", "uniform-reliable"],
            title: "deliver what a majority passed on: even the crashed agree",
            source: "Cachin, Guerraoui, Rodrigues 2011, algorithm 3.5",
            notes: "A majority has a correct member, and a correct process's relay reaches all. So \
                if any process delivers a message, all correct processes do. With fewer \
                acknowledgements, a process could deliver and crash as the only holder of the \
                message.\n\n\
                At n = 2f, a majority need not survive. The correct processes may wait for ever, \
                and one may receive a crashed process's last acknowledgement while another does \
                not. Without a failure detector, n > 2f is necessary (Aguilera, Toueg, Deianov \
                1999).\n\n\
                With three processes, a receiver delivers at once: the sender's copy and its own \
                relay make two. A message that only faulty processes relayed may or may not be \
                delivered.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::HALF,
            rounds: "2 delays",
            messages: "n(n-1) for each multicast",
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("uniform")
        }
    }
}

impl MulticastHandlers for UniformInstance {
    fn delays(group: Group) -> u64 {
        u64::from(group.f) + 3
    }

    fn cost(group: Group) -> Option<Cost> {
        Some(Cost { rounds: if group.n == 1 { 0 } else { 2 }, ..relay_cost(group) })
    }
}

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "The sender crashes half-way: the others deliver once a majority has it"
inputs = ["1", "-", "-"]
crash = ["p0@0ms:p1"]
"#;

fn claims() -> Vec<Claim> {
    // With n = 2, both have the message once one delivers, so only validity can fail there.
    const SMALLEST_FAILING: &[(u16, u16)] = &[(4, 2)];
    let claim = |requirement, within| {
        Claim::new(requirement, Faults::Crash, within).timed(Timing::Asynchronous)
    };
    [
        claim("validity", Bound::HALF).breaks(&[(2, 1), (4, 2)]),
        claim("no-duplication", Bound::ANY),
        claim("integrity", Bound::ANY),
        claim("agreement", Bound::HALF).breaks(SMALLEST_FAILING),
        claim("uniform-agreement", Bound::HALF).breaks(SMALLEST_FAILING),
        claim("totality", Bound::HALF).breaks(SMALLEST_FAILING),
        claim("consistency", Bound::ANY),
    ]
    .into()
}
