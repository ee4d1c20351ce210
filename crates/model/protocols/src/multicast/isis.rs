//! Total order by agreed priorities: everybody proposes a number, the largest counts.
//!
//! Problem: multicast. Source: Birman, Joseph 1987; Coulouris et al. 2012, 15.4.3.
//! Resilience: the order always holds; that anything comes needs f = 0.
//!
//! Each receiver proposes a number that is larger than all it has seen, and the largest proposal
//! becomes the place of the message. A message is delivered once its place is fixed and no other
//! waiting message can get a smaller one.
//!
//! What differs: nothing. A priority is a number and who proposed it, as the source has it: the
//! number alone may be proposed for two messages.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;
use core::fmt;

use quorate_kernel::{
    Bound, Context, Cost, Data, Description, Domain, Faults, Group, Process, ProcessSet, Protocol,
    Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::letter::{Config, Id};
use super::sequencer::unrepaired;
use crate::ballot::majority;

rules! {
    SEND = "TO-multicast": "send the message to every process, oneself included";
    PROPOSE = "propose": "hold the message, and propose to its sender a priority above all that \
        are known";
    AGREE = "agree": "with proposals from all, the sender tells all the largest: it is the \
        message's priority";
    DELIVER = "TO-deliver": "deliver the held message with the smallest priority, once that \
        priority is agreed";
}

mutants! {
    NUMBER_ALONE = "number-alone" breaks PROPOSE: "compares priorities by their numbers alone, so \
        that each process puts its own message first among equals", "";
    MAJORITY = "majority-of-proposals" breaks AGREE: "agrees on the largest proposal of a \
        majority, and does not wait for all", "";
    AT_ONCE = "not-the-least" breaks DELIVER: "delivers a message once its priority is agreed, be \
        it the least or not", "";
    SMALLEST = "smallest-proposal" breaks AGREE: "agrees on the smallest proposal", "";
}

/// A priority: a number, and who proposed it.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug))]
pub struct Priority {
    /// The number.
    pub number: u32,
    /// The process that proposed it.
    pub proposer: Process,
}

impl fmt::Debug for Priority {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}.{}", self.number, self.proposer.0)
    }
}

/// What is sent; numbers are those of the messages of one sender.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The sender's message of this number.
    Message(u16, Value),
    /// A proposal for the receiver's message of this number.
    Propose(u16, Priority),
    /// The priority of the sender's message of this number.
    Agreed(u16, Priority),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Message(number, payload) => format!("#{number} = {}", name(*payload)),
            Self::Propose(number, priority) => format!("#{number} at {priority:?}?"),
            Self::Agreed(number, priority) => format!("#{number} at {priority:?}"),
        }
    }
}

/// A message that waits for its turn.
#[derive(Clone, Data)]
pub struct Held {
    priority: Priority,
    agreed: bool,
    payload: Value,
}

/// The proposals for an own message.
#[derive(Clone, Default, Data)]
pub struct Asked {
    from: ProcessSet,
    largest: Priority,
}

/// The state of one process.
#[derive(Clone, Default, Data)]
pub struct Isis {
    sent: u16,
    asked: BTreeMap<u16, Asked>,
    /// The largest number agreed on or proposed so far.
    largest: u32,
    held: BTreeMap<Id, Held>,
}

impl Isis {
    fn on_new(&mut self, id: Id, payload: Value, cx: &mut Context<'_, Self>) {
        let real = id.is_of(cx.group) && cx.config.domain.contains(payload);
        if !real || self.held.contains_key(&id) {
            return;
        }
        cx.cite(PROPOSE);
        self.largest = self.largest.saturating_add(1);
        let priority = Priority { number: self.largest, proposer: cx.me };
        self.held.insert(id, Held { priority, agreed: false, payload });
        cx.send(id.sender, Message::Propose(id.number, priority));
    }

    fn on_propose(
        &mut self,
        from: Process,
        number: u16,
        priority: Priority,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(asked) = self.asked.get_mut(&number) else { return };
        asked.from.insert(from);
        let first = asked.from.len() == 1;
        asked.largest = match cx.is_flawed(SMALLEST) && !first {
            true => asked.largest.min(priority),
            false => asked.largest.max(priority),
        };
        let enough = match cx.is_flawed(MAJORITY) {
            true => majority(cx.group),
            false => cx.group.size(),
        };
        if asked.from.len() < enough {
            return;
        }
        cx.cite(AGREE);
        cx.broadcast(Message::Agreed(number, asked.largest));
        self.asked.remove(&number);
    }

    fn on_agreed(&mut self, id: Id, priority: Priority, cx: &mut Context<'_, Self>) {
        let Some(held) = self.held.get_mut(&id) else { return };
        held.priority = priority;
        held.agreed = true;
        self.largest = self.largest.max(priority.number);
        if cx.is_flawed(AT_ONCE) {
            let payload = held.payload;
            self.held.remove(&id);
            return cx.output(id.delivery(payload));
        }
        while let Some((id, payload)) = self.due(cx) {
            cx.cite(DELIVER);
            self.held.remove(&id);
            cx.output(id.delivery(payload));
        }
    }

    /// The held message of least priority, if that is agreed.
    fn due(&self, cx: &Context<'_, Self>) -> Option<(Id, Value)> {
        let ids = !cx.is_flawed(NUMBER_ALONE);
        let least = self.held.iter().min_by_key(|(id, held)| {
            let proposer = held.priority.proposer;
            let others = !ids && id.sender != cx.me;
            (held.priority.number, ids.then_some(proposer), others, **id)
        });
        least.filter(|(_, held)| held.agreed).map(|(id, held)| (*id, held.payload))
    }
}

impl Protocol for Isis {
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
        self.asked.insert(number, Asked::default());
        cx.cite(SEND);
        cx.broadcast(Message::Message(number, payload));
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Message(number, payload) => {
                self.on_new(Id { sender: from, number }, payload, cx);
            }
            Message::Propose(number, priority) => self.on_propose(from, number, priority, cx),
            Message::Agreed(number, priority) => {
                self.on_agreed(Id { sender: from, number }, priority, cx);
            }
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["abcast"],
            title: "everybody proposes a place, the largest counts: total order",
            source: "Birman, Joseph 1987; Coulouris et al. 2012, 15.4.3",
            notes: "A sender needs the proposals of all, so one crash is too much; and if the \
                sender crashes between its message and its word, the message stays tentative and \
                blocks everything behind it for ever. Priorities are pairs: with the number alone, \
                two messages could share one and be delivered in different orders. It gives \
                neither FIFO nor, therefore, causal order: of two messages of one sender the \
                second may get the smaller priority.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::NO_FAULT,
            rounds: "3 delays",
            messages: "3(n-1) for each multicast",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: unrepaired(),
            ..Description::new("isis")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], Config::NUMBERS)?;
        Config::of(setup)
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.requests(inputs)
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        config.calm(group, 4)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.only(inputs)?;
        let others = u64::from(group.n) - 1;
        Some(Cost { rounds: if others == 0 { 0 } else { 3 }, messages: 3 * others })
    }
}
