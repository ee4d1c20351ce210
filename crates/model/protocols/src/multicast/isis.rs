//! ISIS total order multicast (ABCAST): every receiver proposes a priority, and the largest is
//! agreed.
//!
//! Problem: multicast. Source: Birman, Joseph 1987; Coulouris et al. 2012, 15.4.3.
//! Resilience: the order always holds; delivery is guaranteed only for f = 0.
//!
//! Each receiver proposes a number larger than all that it has seen, and the largest proposal
//! becomes the message's priority. A message is delivered once its priority is agreed and no other
//! waiting message can get a smaller one.
//!
//! What differs: nothing. As in the source, a priority is a number paired with its proposer, since
//! the same number may be proposed for two messages.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Context, Cost, Data, Description, Domain, Faults, Group, Notation, Process, ProcessSet,
    Protocol, Request, Setup, Term, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config, MulticastId};
use super::sequencer::fault_intolerant_claims;
use crate::quorum::majority;

rules! {
    SEND = "TO-multicast": "To multicast a message, send it to every process, including yourself.";
    PROPOSE = "propose": "If a message arrives, then hold it, and propose to its sender a priority \
        above all that you know.";
    AGREE = "agree": "If the sender has proposals from all, then it announces the largest as the \
        message's priority.";
    DELIVER = "TO-deliver": "If the smallest priority among the held messages is agreed, then \
        deliver that message.";
}

mutants! {
    NUMBER_ALONE = "number-alone" breaks PROPOSE: "compares priorities by their numbers alone, so \
        that each process puts its own message first among equals", "";
    MAJORITY = "majority-of-proposals" breaks AGREE: "agrees on the largest proposal of a \
        majority, and does not wait for all", "";
    NOT_THE_LEAST = "not-the-least" breaks DELIVER: "delivers a message once its priority is \
        agreed, be it the least or not", "";
    SMALLEST = "smallest-proposal" breaks AGREE: "agrees on the smallest proposal", "";
}

/// A message's position in the total order: a number, with its proposer as tie-breaker.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct DeliveryPriority {
    /// The sequence number that a receiver proposed for a message's place in the total order.
    pub number: u32,
    /// The process that proposed this priority. It breaks ties between equal sequence numbers.
    pub proposer: Process,
}

impl Notation for DeliveryPriority {
    fn notation(&self) -> Term {
        Term::phrase("{}.{}", &[&self.number, &self.proposer.0])
    }
}

/// A message of ISIS multicast. The first field is the multicast's sequence number at its original
/// sender.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The sender's original message to all processes: its sequence number for the multicast, and
    /// the payload.
    Message(u16, Value),
    /// A receiver's proposed priority, returned to the original sender.
    Propose(u16, DeliveryPriority),
    /// The agreed priority, announced by the original sender.
    Agreed(u16, DeliveryPriority),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Message(number, payload) => format!("#{number} = {}", name(*payload)),
            Self::Propose(number, priority) => format!("propose {priority:?} for #{number}"),
            Self::Agreed(number, priority) => format!("agreed {priority:?} for #{number}"),
        }
    }
}

/// A message in the hold-back queue, with its proposed or agreed priority.
#[derive(Clone, Data)]
pub struct HeldBackMessage {
    priority: DeliveryPriority,
    agreed: bool,
    payload: Value,
}

/// The priority proposals received for one of this process's multicasts.
#[derive(Clone, Default, Data)]
pub struct PriorityProposals {
    from: ProcessSet,
    largest: DeliveryPriority,
}

/// The state of one process of ISIS total order multicast.
#[derive(Clone, Default, Data)]
pub struct IsisMulticast {
    sent: u16,
    proposals: BTreeMap<u16, PriorityProposals>,
    /// The largest priority number that this process has proposed or seen agreed.
    largest: u32,
    held: BTreeMap<MulticastId, HeldBackMessage>,
}

impl IsisMulticast {
    fn on_new(&mut self, id: MulticastId, payload: Value, cx: &mut Context<'_, Self>) {
        let valid = id.is_valid(cx.group) && cx.config.domain.contains(payload);
        if !valid || self.held.contains_key(&id) {
            return;
        }
        cx.cite(PROPOSE);
        self.largest = self.largest.saturating_add(1);
        let priority = DeliveryPriority { number: self.largest, proposer: cx.me };
        self.held.insert(id, HeldBackMessage { priority, agreed: false, payload });
        cx.send(id.sender, Message::Propose(id.number, priority));
    }

    fn on_propose(
        &mut self,
        from: Process,
        number: u16,
        priority: DeliveryPriority,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(proposals) = self.proposals.get_mut(&number) else { return };
        proposals.from.insert(from);
        let first = proposals.from.len() == 1;
        proposals.largest = match cx.has_mutation(SMALLEST) && !first {
            true => proposals.largest.min(priority),
            false => proposals.largest.max(priority),
        };
        let enough = match cx.has_mutation(MAJORITY) {
            true => majority(cx.group),
            false => cx.group.size(),
        };
        if proposals.from.len() < enough {
            return;
        }
        cx.cite(AGREE);
        cx.broadcast(Message::Agreed(number, proposals.largest));
        self.proposals.remove(&number);
    }

    fn on_agreed(
        &mut self,
        id: MulticastId,
        priority: DeliveryPriority,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(held) = self.held.get_mut(&id) else { return };
        held.priority = priority;
        held.agreed = true;
        self.largest = self.largest.max(priority.number);
        if cx.has_mutation(NOT_THE_LEAST) {
            let payload = held.payload;
            self.held.remove(&id);
            return cx.output(id.delivery(payload));
        }
        while let Some((id, payload)) = self.next_deliverable(cx) {
            cx.cite(DELIVER);
            self.held.remove(&id);
            cx.output(id.delivery(payload));
        }
    }

    /// Returns the held message with the smallest priority, if that priority is agreed.
    fn next_deliverable(&self, cx: &Context<'_, Self>) -> Option<(MulticastId, Value)> {
        let break_ties = !cx.has_mutation(NUMBER_ALONE);
        let least = self.held.iter().min_by_key(|(id, held)| {
            let proposer = held.priority.proposer;
            let others = !break_ties && id.sender != cx.me;
            (held.priority.number, break_ties.then_some(proposer), others, **id)
        });
        least.filter(|(_, held)| held.agreed).map(|(id, held)| (*id, held.payload))
    }
}

impl Protocol for IsisMulticast {
    type Problem = Multicast;
    type Config = Config;
    type Message = Message;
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
        self.proposals.insert(number, PriorityProposals::default());
        cx.cite(SEND);
        cx.broadcast(Message::Message(number, payload));
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Message(number, payload) => {
                self.on_new(MulticastId { sender: from, number }, payload, cx);
            }
            Message::Propose(number, priority) => self.on_propose(from, number, priority, cx),
            Message::Agreed(number, priority) => {
                self.on_agreed(MulticastId { sender: from, number }, priority, cx);
            }
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["abcast"],
            title: "all propose a priority, and the largest wins: total order",
            source: "Birman, Joseph 1987; Coulouris et al. 2012, 15.4.3",
            notes: "A sender needs proposals from all processes, so it tolerates no crash. If the \
                sender crashes between its message and the agreed priority, the message stays \
                tentative and blocks all later ones for ever.\n\n\
                Priorities are pairs of number and proposer. With the number alone, two messages \
                could tie and be delivered in different orders.\n\n\
                The order is not FIFO, and therefore not causal: a sender's second message may get \
                the smaller priority.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::NO_FAULT,
            rounds: "3 delays",
            messages: "3(n-1) for each multicast",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: fault_intolerant_claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("isis")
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
        config.deadline_after(group, 4)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.sole_sender(inputs)?;
        let others = u64::from(group.n) - 1;
        Some(Cost { rounds: if others == 0 { 0 } else { 3 }, messages: 3 * others })
    }
}
