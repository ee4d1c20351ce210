//! Causal multicast with vector clocks (CBCAST).
//!
//! Problem: multicast. Source: Birman, Schiper, Stephenson 1991; Coulouris et al. 2012, 15.4.3.
//! Resilience: that of the underlying reliable multicast: any number of crashes.
//!
//! Each message carries a vector clock: the number of messages of each process that its sender had
//! delivered. A receiver holds the message back until it has delivered at least as many.
//!
//! What differs: nothing. A process delivers its own message at once and does not send itself a
//! copy, which would be counted twice.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Message,
    Process, ProofBounds, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config, EagerRelay, MulticastId, MulticastMessage, NEVER, send_others};
use super::reliable::{relay_claim, relay_claims, relay_cost};

rules! {
    SEND = "CO-multicast": "To multicast a message, count it in your vector clock, send both to \
        all, and deliver it at once.";
    RELAY = "relay": "If a message of another process arrives for the first time, then pass it on \
        to all.";
    HOLD = "hold back": "If the sender had delivered a message that you have not, then hold the \
        new message back.";
    DELIVER = "CO-deliver": "If you have delivered all that the sender of a message had, then \
        deliver the message, and count it in your vector clock.";
}

mutants! {
    STRICT = "strictly-less" breaks HOLD: "waits until it has delivered more of each process than \
        the sender had, and not as many", "";
    ON_RECEIPT = "merge-on-receipt" breaks DELIVER: "takes up the clock of a message when it \
        comes, and not when it is delivered", "";
    IGNORES_SENDER_ORDER = "own-forgotten" breaks HOLD: "does not ask whether it is the next of \
        its sender", "";
    OTHERS_FORGOTTEN = "others-forgotten" breaks HOLD: "asks only whether it is the next of its \
        sender", "";
    NO_RELAY = "passes-nothing-on" breaks RELAY: "delivers, and passes nothing on", "";
}

/// A multicast message with its sender's vector clock.
#[derive(Clone, Data)]
#[data(except(Message))]
pub struct VectorStampedMessage {
    multicast: MulticastMessage,
    clock: Vec<u16>,
}

impl Message for VectorStampedMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        format!("{} {:?}", self.multicast.label(name), self.clock)
    }
}

/// A message in the hold-back queue, with its vector clock.
#[derive(Clone, Data)]
pub struct HeldBackMessage {
    payload: Value,
    clock: Vec<u16>,
}

/// The state of one process of causal multicast.
#[derive(Clone, Data)]
pub struct CausalMulticast {
    flood: EagerRelay,
    /// The vector clock: the number of delivered messages of each process.
    clock: Vec<u16>,
    held: BTreeMap<MulticastId, HeldBackMessage>,
}

impl CausalMulticast {
    /// Returns true if the message with this clock is its sender's next one and all its causal
    /// predecessors are delivered.
    fn is_deliverable(&self, sender: Process, clock: &[u16], cx: &Context<'_, Self>) -> bool {
        (0..).map(Process).zip(self.clock.iter().zip(clock)).all(|(p, (delivered, sent))| {
            match p == sender {
                true if cx.has_mutation(IGNORES_SENDER_ORDER) => true,
                true => delivered.checked_add(1) == Some(*sent),
                false if cx.has_mutation(OTHERS_FORGOTTEN) => true,
                false if cx.has_mutation(STRICT) => sent < delivered,
                false => sent <= delivered,
            }
        })
    }

    fn next_deliverable(&self, cx: &Context<'_, Self>) -> Option<MulticastId> {
        let mut held = self.held.iter();
        held.find(|(id, held)| self.is_deliverable(id.sender, &held.clock, cx)).map(|(id, _)| *id)
    }
}

impl Protocol for CausalMulticast {
    type Problem = Multicast;
    type Config = Config;
    type Message = VectorStampedMessage;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let clock = alloc::vec![0; cx.group.size()];
        Self { flood: EagerRelay::default(), clock, held: BTreeMap::new() }
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(id) = self.flood.next_id(cx.me) else { return };
        cx.cite(SEND);
        self.flood.mark_received(id);
        self.clock[cx.me.index()] = id.number;
        send_others(
            &VectorStampedMessage {
                multicast: MulticastMessage { id, payload },
                clock: self.clock.clone(),
            },
            cx,
        );
        cx.output(id.delivery(payload));
    }

    fn on_message(
        &mut self,
        _: Process,
        message: VectorStampedMessage,
        cx: &mut Context<'_, Self>,
    ) {
        let id = message.multicast.id;
        let valid = message.multicast.is_valid(cx.group, cx.config.domain)
            && message.clock.len() == cx.group.size()
            && message.clock[id.sender.index()] == id.number;
        let first = match cx.has_mutation(NO_RELAY) {
            true => self.flood.is_new(id),
            false => valid && self.flood.relay_if_new(id, &message, RELAY, cx),
        };
        if !valid || !first {
            return;
        }
        if !self.is_deliverable(id.sender, &message.clock, cx) {
            cx.cite(HOLD);
        }
        if cx.has_mutation(ON_RECEIPT) {
            let others = cx.group.processes().filter(|p| *p != id.sender);
            for p in others {
                self.clock[p.index()] = self.clock[p.index()].max(message.clock[p.index()]);
            }
        }
        let held = HeldBackMessage { payload: message.multicast.payload, clock: message.clock };
        self.held.insert(id, held);
        while let Some((id, held)) =
            self.next_deliverable(cx).and_then(|id| self.held.remove_entry(&id))
        {
            cx.cite(DELIVER);
            self.clock[id.sender.index()] = id.number;
            cx.output(id.delivery(held.payload));
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["cbcast", "causal-multicast"],
            title: "reliable multicast that never delivers an answer before its question",
            source: "Birman, Schiper, Stephenson 1991; Coulouris et al. 2012, 15.4.3",
            notes: "Every message carries a vector clock: the number of each process's messages \
                that its sender had delivered. It is held back until as many are delivered here. \
                This costs n numbers in each message and no extra messages.\n\n\
                The clock counts deliveries, not receipts. Merging it on receipt would let a later \
                message overtake one that is held back.\n\n\
                Concurrent multicasts may be delivered in either order. For a total order, see \
                sequencer, isis and consensus-order.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            proof: ProofBounds {
                proposers: Some(2),
                settings: &[("each", "2")],
                ..ProofBounds::USUAL
            },
            default_search: Some(DefaultSearch {
                inputs: "0,1,-",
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
            ..Description::new("causal")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], Config::NUMERIC_KEYS)?;
        Config::from_setup(setup)
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.requests(inputs)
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
        relay_claim("causal"),
        Claim::new("total-order", Faults::None, NEVER)
            .timed(Timing::Asynchronous)
            .breaks(&[(2, 0)]),
    ]);
    claims
}
