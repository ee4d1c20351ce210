//! Total order multicast with a fixed sequencer, which numbers all messages.
//!
//! Problem: multicast.
//! Source: Kaashoek, Tanenbaum, Hummel, Bal 1989; Coulouris et al. 2012, 15.4.3.
//! Resilience: the order always holds; delivery is guaranteed only for f = 0, since the sequencer
//! and the sender must stay up until a multicast completes.
//!
//! All processes deliver in the order of one process's sequence numbers and leave no gaps, so the
//! order is the same everywhere.
//!
//! What differs: nothing. Both variants of the source are implemented. In bb, the sender broadcasts
//! the message and the sequencer broadcasts its number. In ub, the sequencer broadcasts the message
//! together with its number.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Parameter, Process,
    Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config as Common, MulticastId, MulticastMessage};

rules! {
    SEND = "TO-multicast": "To multicast a message, send it to all, or to the sequencer alone.";
    ORDER = "order": "If the sequencer gets a message, then it gives the message the next sequence \
        number, and tells all.";
    KEEP = "keep": "If a message has no sequence number yet, or it is not that number's turn, then \
        keep what you have.";
    DELIVER = "TO-deliver": "If a message has the next sequence number, then deliver it.";
}

mutants! {
    AS_THEY_COME = "as-they-come" breaks KEEP: "delivers a message on arrival, regardless of its \
        sequence number", "";
    SKIPS_GAPS = "skips-gaps" breaks DELIVER: "delivers the message with the lowest known sequence \
        number, although an earlier one is missing", "";
    SAME_NUMBER = "one-place" breaks ORDER: "gives every message the same sequence number", "";
}

/// The immutable configuration of sequencer multicast.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The settings shared by all multicast protocols.
    pub common: Common,
    /// The sequencer: the process that assigns global sequence numbers to all messages.
    pub sequencer: Process,
    /// True if a message goes through the sequencer, and not from its sender to all.
    pub via_sequencer: bool,
}

/// A message of sequencer multicast.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A sender's multicast before the sequencer has ordered it: the sender's own sequence number,
    /// and the payload.
    Message(u16, Value),
    /// The sequencer's global sequence number (from 1) for the multicast with this id.
    Order(u32, MulticastId),
    /// The sequencer's broadcast of a multicast together with its global sequence number.
    Ordered(u32, MulticastMessage),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Message(number, payload) => format!("#{number} = {}", name(*payload)),
            Self::Order(sequence, id) => format!("order {sequence}: {id}"),
            Self::Ordered(sequence, multicast) => {
                format!("order {sequence}: {}", multicast.label(name))
            }
        }
    }
}

/// The state of one process of sequencer multicast.
#[derive(Clone, Default, Data)]
pub struct SequencerMulticast {
    sent: u16,
    /// The payloads of the multicasts that this process has received but not yet delivered.
    messages: BTreeMap<MulticastId, Value>,
    /// The multicast assigned to each undelivered sequence number.
    order: BTreeMap<u32, MulticastId>,
    /// The global sequence number of the last multicast that this process delivered.
    delivered: u32,
    /// At the sequencer, the multicasts that have been numbered.
    ordered: BTreeSet<MulticastId>,
}

impl SequencerMulticast {
    fn on_multicast(&mut self, multicast: MulticastMessage, cx: &mut Context<'_, Self>) {
        if !multicast.is_valid(cx.group, cx.config.common.domain) {
            return;
        }
        if cx.has_mutation(AS_THEY_COME) {
            return cx.output(multicast.delivery());
        }
        if !cx.config.via_sequencer {
            cx.cite(KEEP);
            self.messages.insert(multicast.id, multicast.payload);
        }
        if cx.me == cx.config.sequencer && self.ordered.insert(multicast.id) {
            cx.cite(ORDER);
            let sequence = if cx.has_mutation(SAME_NUMBER) { 1 } else { self.ordered.len() as u32 };
            cx.broadcast(match cx.config.via_sequencer {
                true => Message::Ordered(sequence, multicast),
                false => Message::Order(sequence, multicast.id),
            });
        }
        self.deliver(cx);
    }

    fn on_order(&mut self, sequence: u32, id: MulticastId, cx: &mut Context<'_, Self>) {
        if id.is_valid(cx.group) && sequence > self.delivered {
            cx.cite(KEEP);
            self.order.insert(sequence, id);
            self.deliver(cx);
        }
    }

    fn deliver(&mut self, cx: &mut Context<'_, Self>) {
        while let Some(sequence) = self.delivered.checked_add(1) {
            let sequence = match cx.has_mutation(SKIPS_GAPS) {
                true => self.order.keys().next().copied().unwrap_or(sequence),
                false => sequence,
            };
            let Some(&id) = self.order.get(&sequence) else { return };
            let Some(payload) = self.messages.remove(&id) else { return };
            cx.cite(DELIVER);
            self.order.remove(&sequence);
            self.delivered = sequence;
            cx.output(id.delivery(payload));
        }
    }
}

impl Protocol for SequencerMulticast {
    type Problem = Multicast;
    type Config = Config;
    type Message = Message;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.common.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(number) = self.sent.checked_add(1) else { return };
        self.sent = number;
        cx.cite(SEND);
        let message = Message::Message(number, payload);
        match cx.config.via_sequencer {
            true => cx.send(cx.config.sequencer, message),
            false => cx.broadcast(message),
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        let from_sequencer = from == cx.config.sequencer;
        match message {
            Message::Message(number, payload) => {
                self.on_multicast(
                    MulticastMessage { id: MulticastId { sender: from, number }, payload },
                    cx,
                );
            }
            Message::Order(sequence, id) if from_sequencer => self.on_order(sequence, id, cx),
            Message::Ordered(sequence, multicast)
                if from_sequencer && sequence > self.delivered =>
            {
                if multicast.is_valid(cx.group, cx.config.common.domain) {
                    self.messages.insert(multicast.id, multicast.payload);
                    self.on_order(sequence, multicast.id, cx);
                }
            }
            Message::Order(..) | Message::Ordered(..) => {}
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            title: "one process numbers all messages: total order, until it crashes",
            source: "Kaashoek, Tanenbaum, Hummel, Bal 1989; Coulouris et al. 2012, 15.4.3",
            notes: "It tolerates no crash. Without the sequencer nothing is delivered again, and \
                one process may know a sequence number that another never learns. The order itself \
                is never violated.\n\n\
                It is FIFO only if the links are, since the sequencer numbers messages as they \
                arrive. Form ub sends n messages where bb sends 2(n-1), but every payload passes \
                the sequencer twice as often.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::NO_FAULT,
            rounds: "2 delays",
            messages: "2(n-1) for each multicast; with form=ub n, or n-1 from the sequencer",
            special: Some("sequencer"),
            parameters: &[FORM],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: fault_intolerant_claims(),
            ranges: &[("each", &["2", "3"]), ("form", &["ub"])],
            ..Description::new("sequencer")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[FORM], Common::NUMERIC_KEYS)?;
        Ok(Config {
            common: Common::from_setup(setup)?,
            sequencer: setup.special,
            via_sequencer: setup.choice(&FORM)? == "ub",
        })
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.common.requests(inputs)
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        config.common.deadline_after(group, 3)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let sequencer_sends = config.common.sole_sender(inputs)? == config.sequencer;
        let others = u64::from(group.n) - 1;
        let messages = match (config.via_sequencer, sequencer_sends) {
            (false, _) => 2 * others,
            (true, true) => others,
            (true, false) => 1 + others,
        };
        let rounds = if sequencer_sends { 1 } else { 2 };
        Some(Cost { rounds: if group.n == 1 { 0 } else { rounds }, messages })
    }
}

const FORM: Parameter = Parameter {
    key: "form",
    values: &["bb", "ub"],
    text: "the sender sends to all and the sequencer the order; or all goes through the sequencer",
};

/// Returns the claims of a total order protocol without crash recovery: ordering under any crashes,
/// and delivery only if there are none.
pub(super) fn fault_intolerant_claims() -> Vec<Claim> {
    let claim = |requirement, within| {
        Claim::new(requirement, Faults::Crash, within).timed(Timing::Asynchronous)
    };
    [
        claim("validity", Bound::NO_FAULT).breaks(&[(2, 1), (3, 1)]),
        claim("no-duplication", Bound::ANY),
        claim("integrity", Bound::ANY),
        claim("agreement", Bound::NO_FAULT).breaks(&[(3, 1)]),
        claim("uniform-agreement", Bound::NO_FAULT).breaks(&[(2, 1)]),
        claim("totality", Bound::NO_FAULT).breaks(&[(3, 1)]),
        claim("consistency", Bound::ANY),
        claim("total-order", Bound::ANY),
        claim("uniform-total-order", Bound::ANY),
    ]
    .into()
}
