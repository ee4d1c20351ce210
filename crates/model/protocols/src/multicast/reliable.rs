//! Eager reliable multicast: a process relays each message before it delivers it.
//!
//! Problem: multicast. Source: Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2, eager form.
//! Resilience: any number of crashes, asynchronous.
//!
//! A process that delivers a message has sent it to all others before. So if it is correct, all
//! correct processes get the message.
//!
//! What differs: nothing. A copy goes to all others, the sender included, as in the text.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, Links, Timing, Value,
    WeakerAssumption, mutants, rules,
};
use quorate_threshold::automaton::Recipients;
use quorate_threshold::{EventContext, ThresholdHandlers};

use super::common::NEVER;
use super::instances::{MulticastHandlers, PerMulticast};

rules! {
    SEND = "R-multicast": "To multicast a message, send it to every process, including yourself.";
    RELAY = "relay": "If a message of another process arrives for the first time, then pass it on \
        to all before you deliver it.";
    DELIVER = "R-deliver": "If a message arrives for the first time, then deliver it.";
}

mutants! {
    DELIVER_FIRST = "delivers-first" breaks RELAY: "delivers first and passes on after: a crash in \
        between, and nobody else ever hears of it", "";
    NO_RELAY = "passes-nothing-on" breaks RELAY: "delivers the first copy, and passes nothing on",
        "";
    DELIVERS_COPIES = "delivers-copies" breaks DELIVER: "delivers every copy, and not only the \
        first", "";
    OTHERS_ONLY = "others-only" breaks SEND: "sends to all others, and forgets itself", "";
}

/// Reliable multicast, as the engines run it.
pub type ReliableMulticast = PerMulticast<ReliableInstance>;

/// The state of one multicast at one process.
#[derive(Clone, Default, Data)]
pub struct ReliableInstance {
    delivered: bool,
    /// True while the mutant that delivers first has yet to relay.
    must_relay: bool,
}

impl ThresholdHandlers for ReliableInstance {
    type Message = Value;
    type Stable = ();

    fn messages(domain: Domain) -> Vec<Value> {
        domain.values().collect()
    }

    fn on_input(&mut self, payload: Value, cx: &mut EventContext<'_, Self>) {
        cx.cite(SEND);
        let to = if cx.has_mutation(OTHERS_ONLY) { Recipients::Others } else { Recipients::All };
        cx.send(to, payload);
    }

    fn on_message(&mut self, payload: Value, cx: &mut EventContext<'_, Self>) {
        if !cx.domain.contains(payload) {
            return;
        }
        let relays = !self.delivered && !cx.is_leader() && !cx.has_mutation(NO_RELAY);
        if relays && cx.has_mutation(DELIVER_FIRST) {
            // The mutant defers the relay with a message to itself, so that a crash can come in
            // between.
            self.must_relay = true;
            cx.send(Recipients::Me, payload);
        } else if relays || core::mem::take(&mut self.must_relay) {
            cx.cite(RELAY);
            cx.send(Recipients::Others, payload);
        }
        if !self.delivered || cx.has_mutation(DELIVERS_COPIES) {
            cx.cite(DELIVER);
            self.delivered = true;
            cx.output(payload);
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["r-multicast", "reliable-broadcast"],
            title: "pass it on, then deliver: all correct processes deliver the same",
            source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2",
            notes: "Relaying comes first. A process that delivers first may crash before it \
                relays, and then no other process receives the message.\n\n\
                Even so, agreement is uniform only over strong links, where a message arrives even \
                if its sender has crashed. Over links such as TCP, a crashed process's messages \
                may be lost: p0 delivers its own message and crashes, and no copy arrives. For \
                uniform agreement over such links, see uniform.\n\n\
                Without failures, delivery takes one delay. A chain of f relays, each of which \
                crashes after reaching one process, takes f+1.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "1 delay; f+1 at worst",
            messages: "n(n-1) for each multicast",
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("reliable")
        }
    }
}

impl MulticastHandlers for ReliableInstance {
    fn delays(group: Group) -> u64 {
        u64::from(group.f) + 2
    }

    fn cost(group: Group) -> Option<Cost> {
        Some(relay_cost(group))
    }
}

/// Returns the claim that `requirement` holds under asynchrony and any number of crashes.
pub(super) fn relay_claim(requirement: &'static str) -> Claim {
    Claim::new(requirement, Faults::Crash, Bound::ANY).timed(Timing::Asynchronous)
}

/// Returns the correctness claims (validity, agreement and so on) shared by every multicast
/// protocol that relays eagerly and only postpones deliveries.
pub(super) fn relay_claims() -> Vec<Claim> {
    ["validity", "no-duplication", "integrity", "agreement", "totality", "consistency"]
        .map(relay_claim)
        .into()
}

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "The sender crashes half-way: p1 has passed it on, so that p2 delivers too"
inputs = ["1", "-", "-"]
crash = ["p0@0ms:p1"]
"#;

fn claims() -> Vec<Claim> {
    const WEAKER_LINKS: &[(WeakerAssumption, (u16, u16))] = &[
        (WeakerAssumption::Links(Links::Reliable), (2, 1)),
        (WeakerAssumption::Links(Links::Reliable), (3, 1)),
    ];
    [
        relay_claim("validity"),
        relay_claim("no-duplication"),
        relay_claim("integrity"),
        relay_claim("agreement"),
        relay_claim("uniform-agreement").over(Links::Strong).breaks_under(WEAKER_LINKS),
        relay_claim("totality"),
        relay_claim("consistency"),
        Claim::new("total-order", Faults::None, NEVER)
            .timed(Timing::Asynchronous)
            .breaks(&[(2, 0)]),
    ]
    .into()
}

/// Returns the cost of one eagerly relayed multicast: every process sends to all others, and all
/// have the message after one delay.
pub(super) fn relay_cost(group: Group) -> Cost {
    let n = u64::from(group.n);
    Cost { rounds: (n - 1).min(1), messages: n * (n - 1) }
}
