//! FIFO multicast: each sender's messages are delivered in the order in which it sent them.
//!
//! Problem: multicast. Source: Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.3.
//! Resilience: that of the underlying reliable multicast: any number of crashes.
//!
//! Each sender numbers its messages, and a receiver holds back a message that arrives out of order.
//!
//! What differs: the number in a message's id also serves as its FIFO sequence number.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Process,
    ProofBounds, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config, EagerRelay, MulticastId, MulticastMessage, NEVER};
use super::reliable::{relay_claim, relay_claims, relay_cost};

rules! {
    SEND = "FO-multicast": "To multicast a message, give it your next number, and send it to all, \
        including yourself.";
    RELAY = "relay": "If a message of another process arrives for the first time, then pass it on \
        to all.";
    HOLD = "hold back": "If an earlier message of the same sender is not delivered yet, then hold \
        the new message back.";
    DELIVER = "FO-deliver": "If a message has the next number of its sender, then deliver it.";
}

mutants! {
    NEVER_HOLDS = "never-holds" breaks HOLD: "delivers each message as it comes", "";
    NO_RELAY = "passes-nothing-on" breaks RELAY: "delivers, and passes nothing on", "";
}

/// The state of one process of FIFO multicast.
#[derive(Clone, Data)]
pub struct FifoMulticast {
    flood: EagerRelay,
    /// The number of delivered messages of each sender.
    delivered: Vec<u16>,
    held: BTreeMap<MulticastId, Value>,
}

impl Protocol for FifoMulticast {
    type Problem = Multicast;
    type Config = Config;
    type Message = MulticastMessage;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let delivered = alloc::vec![0; cx.group.size()];
        Self { flood: EagerRelay::default(), delivered, held: BTreeMap::new() }
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(id) = self.flood.next_id(cx.me) else { return };
        cx.cite(SEND);
        cx.broadcast(MulticastMessage { id, payload });
    }

    fn on_message(&mut self, _: Process, message: MulticastMessage, cx: &mut Context<'_, Self>) {
        let valid = message.is_valid(cx.group, cx.config.domain);
        let first = match cx.has_mutation(NO_RELAY) {
            true => self.flood.is_new(message.id),
            false => valid && self.flood.relay_if_new(message.id, &message, RELAY, cx),
        };
        if !valid || !first {
            return;
        }
        if cx.has_mutation(NEVER_HOLDS) {
            return cx.output(message.delivery());
        }
        self.held.insert(message.id, message.payload);
        let sender = message.id.sender;
        let Some(delivered) = self.delivered.get_mut(sender.index()) else { return };
        if message.id.number > delivered.saturating_add(1) {
            cx.cite(HOLD);
        }
        while let Some(number) = delivered.checked_add(1) {
            let id = MulticastId { sender, number };
            let Some(payload) = self.held.remove(&id) else { break };
            cx.cite(DELIVER);
            cx.output(id.delivery(payload));
            *delivered = number;
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["fifo-multicast"],
            title: "reliable multicast in the order of each sender",
            source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.3",
            notes: "Copies may overtake each other, so a message is held back until all earlier \
                ones of its sender are delivered. This costs no extra messages. Set each=2 or more \
                to see it at work.\n\n\
                Only the messages of one sender are ordered. p1 may deliver p0's question and \
                answer it, and p2 may deliver the answer first. The protocol causal prevents this.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            proof: ProofBounds { settings: &[("each", "2")], ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch {
                settings: &[("each", "2")],
                ..DefaultSearch::WHOLE
            }),
            bound: Bound::ANY,
            rounds: "1 delay; f+1 at worst",
            messages: "n(n-1) for each multicast",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("fifo")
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
        config.deadline_after(group, u64::from(group.f) + 2)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.sole_sender(inputs).map(|_| relay_cost(group))
    }
}

fn claims() -> Vec<Claim> {
    let mut claims = relay_claims();
    claims.extend([
        relay_claim("fifo"),
        Claim::new("causal", Faults::None, NEVER).timed(Timing::Asynchronous).breaks(&[(3, 0)]),
    ]);
    claims
}
