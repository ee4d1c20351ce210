//! Total order multicast from binary consensus: a sequence of instances decides whose message is
//! next.
//!
//! Problem: multicast. Source: Chandra, Toueg 1996, 7; Mostéfaoui, Raynal 2000, on binary
//! consensus.
//! Resilience: n > 2f crashes, plus whatever the underlying consensus needs to terminate.
//!
//! Consensus instance k decides whether the next message of process k mod n is delivered now. All
//! processes run the instances in the same order and get the same decisions, so all deliver in the
//! same order.
//!
//! What differs: the source decides on sets of messages. Here each instance decides one bit, so any
//! binary consensus will do. Since only the bit is agreed on, messages are sent by uniform reliable
//! multicast: a message that one process had when it proposed 1 reaches all correct processes. A
//! process that decides announces the decision and stops the instance.

pub(crate) mod description;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{
    Context, Data, Description, Domain, Group, Process, Protocol, Reflect, Renamed, Renaming,
    Request, Rule, Setup, Stable, SubProtocol, Value, mutants, rules,
};
use quorate_problems::{ConsensusProblem, Delivery, Multicast};

use self::description::ConsensusForTotalOrder;
use crate::multicast::common::{Config as Common, MulticastId, MulticastMessage, send_others};
use crate::multicast::uniform::{self, UniformReliableMulticast};
use crate::multicast::{InstanceMessage, InstancesConfig};

rules! {
    TAKE_PART = "T1": "If you hold a message that could be delivered, or hear of the current \
        instance or a later one, then join the current instance.";
    PROPOSE = "T2": "If the message that the instance is about has arrived, then propose 1. \
        Otherwise propose 0.";
    TELL = "T3": "If an instance has decided, then tell all its decision, and go on to the next \
        instance.";
    RELAY_DECISION = "T4": "If a decision is announced for the first time, then relay it to all, \
        and adopt it.";
    DELIVER = "T5": "If an instance has decided 1, then wait for its message, and deliver that \
        message.";
}

mutants! {
    IDS_ONLY = "ids-only" breaks DELIVER: "agrees on which message is next but does not wait for \
        it: a process that lacks it skips it", "";
    BLINDLY = "proposes-blindly" breaks PROPOSE: "proposes 1 whether the message is here or not",
        "";
    IDENTIFIERS = "identifiers" breaks PROPOSE: "proposes 1 as soon as it has a copy of the \
        message, although a crash may lose all other copies", "described by Ekwall, Schiper 2006";
    TELLS_NOBODY = "tells-nobody" breaks TELL: "goes on, and does not tell what was decided", "";
    NO_DECISION_RELAY = "takes-it-quietly" breaks RELAY_DECISION: "takes a decision that it is \
        told, and passes it on to nobody", "";
}

const ZERO: Value = Value(0);
const ONE: Value = Value(1);

/// The index of the inner consensus's first rule in the combined list of protocol rules that traces
/// cite.
const CONSENSUS_RULE_OFFSET: usize = RULES.len() + uniform::RULES.len();

/// Returns the rules of this protocol and of uniform multicast, followed by those of the consensus.
pub(super) fn rules_with(consensus: Vec<Rule>) -> Vec<Rule> {
    RULES.iter().chain(uniform::RULES).copied().chain(consensus).collect()
}

/// The immutable configuration of total order multicast from consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// The configuration of the uniform multicast, with the settings of all multicast protocols.
    pub multicast: InstancesConfig,
    /// The configuration of the inner binary consensus.
    pub consensus: C,
}

/// A message of total order multicast from consensus.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<M> {
    /// A message of the underlying uniform reliable multicast.
    Broadcast(MulticastMessage),
    /// A message of the consensus instance with this number.
    Inner(u32, M),
    /// Message that announces the decision of a binary consensus instance: true if the multicast
    /// that the instance is about is delivered next.
    Decided(u32, bool),
}

impl<M: quorate_kernel::Message> quorate_kernel::Message for Message<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Broadcast(payload_message) => payload_message.label(name),
            // Consensus values are bits, so they are not printed with the names of payloads.
            Self::Inner(k, message) => {
                format!("[{k}] {}", message.label(&|bit| format!("{}", bit.0)))
            }
            Self::Decided(k, deliver) => {
                format!("[{k}] {}", if *deliver { "decided: deliver" } else { "decided: skip" })
            }
        }
    }
}

/// A timer of the inner consensus, tagged with its instance number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub struct Timer<T> {
    instance: u32,
    timer: T,
}

impl<T: Renamed> Renamed for Timer<T> {
    fn rename(&mut self, by: &Renaming) {
        self.timer.rename(by);
    }
}

/// An update to the stable storage of a subprotocol.
#[derive(Clone, Data)]
pub enum Record<R> {
    /// A placeholder disk record for the underlying multicast, which stores nothing.
    Nothing,
    /// A disk record of the consensus instance with this number.
    Inner(u32, R),
    /// Disk record that discards the stable state of the completed consensus instance with this
    /// number.
    Done(u32),
}

/// The stable state of each unfinished consensus instance.
#[derive(Clone, Default, Data)]
pub struct Durable<S> {
    instances: BTreeMap<u32, S>,
}

impl<S: Stable> Stable for Durable<S> {
    type Record = Record<S::Record>;

    fn apply(&mut self, record: &Self::Record) {
        match record {
            Record::Nothing => {}
            Record::Inner(k, record) => self.instances.entry(*k).or_default().apply(record),
            Record::Done(k) => drop(self.instances.remove(k)),
        }
    }
}

/// The buffered messages of one consensus instance, with their senders.
type BufferedMessages<C> = Vec<(Process, <C as Protocol>::Message)>;

/// The state of one process of total order multicast built on the consensus `C`.
#[derive(Clone, Data)]
pub struct TotalOrderFromConsensus<C: Protocol> {
    multicast: UniformReliableMulticast,
    /// The messages that uniform multicast has delivered and that are not yet ordered.
    waiting: BTreeMap<MulticastId, Value>,
    /// The number of delivered messages of each process.
    delivered: Vec<u16>,
    /// The number of the current consensus instance.
    current_instance: u32,
    /// The state of the current consensus instance, keyed by its number, if this process has joined
    /// it and does not yet know its decision.
    running: BTreeMap<u32, C>,
    /// The messages that arrived for consensus instances that this process has not yet started.
    buffered: BTreeMap<u32, BufferedMessages<C>>,
    /// The known decisions (deliver or skip) of consensus instances that are not yet carried out,
    /// by instance.
    decided: BTreeMap<u32, bool>,
}

type Cx<'a, C> = Context<'a, TotalOrderFromConsensus<C>>;

impl<C: ConsensusForTotalOrder> TotalOrderFromConsensus<C> {
    /// Runs a handler of the underlying multicast, and queues its deliveries for ordering.
    fn with_multicast(
        &mut self,
        cx: &mut Cx<'_, C>,
        run: impl FnOnce(&mut UniformReliableMulticast, &mut Context<'_, UniformReliableMulticast>),
    ) {
        let part = SubProtocol {
            config: &cx.config.multicast,
            stable: &|_| (),
            record: &|()| Record::Nothing,
            message: &|InstanceMessage { id, body }| {
                Message::Broadcast(MulticastMessage { id, payload: body })
            },
            timer: &|never| match never {},
        };
        let delivered = cx.part(&part, RULES.len(), |cx| run(&mut self.multicast, cx));
        for Delivery { sender, number, payload } in delivered {
            self.hold(MulticastId { sender, number }, payload);
        }
        self.advance(cx);
    }

    /// Queues a message for ordering, unless it has already been delivered.
    fn hold(&mut self, id: MulticastId, payload: Value) {
        if self.delivered.get(id.sender.index()).is_some_and(|last| *last < id.number) {
            self.waiting.insert(id, payload);
        }
    }

    /// Runs a handler of the current consensus instance, if this process has joined it, and
    /// announces a resulting decision.
    fn with_instance(
        &mut self,
        cx: &mut Cx<'_, C>,
        handler: impl FnOnce(&mut C, &mut Context<'_, C>),
    ) {
        let current_instance = self.current_instance;
        let Some(mut instance) = self.running.remove(&current_instance) else { return };
        let decided = Self::run_instance(current_instance, cx, |cx| handler(&mut instance, cx));
        match decided {
            None => drop(self.running.insert(current_instance, instance)),
            Some(deliver) => {
                cx.cite(TELL);
                if !cx.has_mutation(TELLS_NOBODY) {
                    send_others(&Message::Decided(current_instance, deliver), cx);
                }
                self.decided.insert(current_instance, deliver);
            }
        }
    }

    /// Runs `handler` in the context of consensus instance `k`, and returns its decision, if any.
    fn run_instance(
        k: u32,
        cx: &mut Cx<'_, C>,
        handler: impl FnOnce(&mut Context<'_, C>),
    ) -> Option<bool> {
        let part = SubProtocol {
            config: &cx.config.consensus,
            stable: &|all: &Durable<C::Stable>| all.instances.get(&k).cloned().unwrap_or_default(),
            record: &|record| Record::Inner(k, record),
            message: &|message| Message::Inner(k, message),
            timer: &|timer| Timer { instance: k, timer },
        };
        let outputs = cx.part(&part, CONSENSUS_RULE_OFFSET, handler);
        outputs.iter().find_map(<C::Problem as ConsensusProblem>::decision).map(|bit| bit == ONE)
    }

    /// Returns the id of the multicast whose delivery the current consensus instance decides on.
    fn candidate(&self) -> MulticastId {
        let sender = Process((self.current_instance as usize % self.delivered.len().max(1)) as u16);
        let delivered = self.delivered.get(sender.index()).copied().unwrap_or_default();
        MulticastId { sender, number: delivered.saturating_add(1) }
    }

    /// Carries out known consensus decisions and starts consensus instances until no more progress
    /// is possible.
    fn advance(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let moved = match self.decided.get(&self.current_instance) {
                Some(&deliver) => self.conclude(deliver, cx),
                None => self.start_instance(cx),
            };
            if !moved {
                return;
            }
        }
    }

    /// Carries out the current instance's decision and moves to the next instance. Returns false if
    /// the message to deliver has not arrived.
    fn conclude(&mut self, deliver: bool, cx: &mut Cx<'_, C>) -> bool {
        if deliver {
            let id = self.candidate();
            let payload = self.waiting.remove(&id);
            if payload.is_none() && !cx.has_mutation(IDS_ONLY) {
                return false;
            }
            cx.cite(DELIVER);
            self.delivered[id.sender.index()] = id.number;
            payload.into_iter().for_each(|payload| cx.output(id.delivery(payload)));
        }
        self.decided.remove(&self.current_instance);
        if cx.stable().instances.contains_key(&self.current_instance) {
            cx.persist(Record::Done(self.current_instance));
        }
        self.current_instance = self.current_instance.saturating_add(1);
        true
    }

    /// Joins the current consensus instance if some sender's next message waits to be ordered or
    /// others have reached the instance. Returns true if it did.
    fn start_instance(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let current_instance = self.current_instance;
        if self.running.contains_key(&current_instance) || !self.has_work() {
            return false;
        }
        cx.cite(TAKE_PART);
        cx.cite(PROPOSE);
        let here = self.waiting.contains_key(&self.candidate()) || cx.has_mutation(BLINDLY);
        let proposal = if here { ONE } else { ZERO };
        let mut begun = None;
        // Starting cannot decide, since nothing has been proposed yet.
        let _ = Self::run_instance(current_instance, cx, |cx| begun = Some(C::start(cx)));
        self.running.extend(begun.map(|instance| (current_instance, instance)));
        self.with_instance(cx, |instance, cx| instance.on_input(proposal, cx));
        for (from, message) in self.buffered.remove(&current_instance).unwrap_or_default() {
            self.with_instance(cx, |instance, cx| instance.on_message(from, message, cx));
        }
        true
    }

    /// Returns true if some sender's next message is waiting, or if other processes have reached
    /// this instance or a later one.
    fn has_work(&self) -> bool {
        let next = |(at, delivered): (usize, &u16)| {
            let id =
                MulticastId { sender: Process(at as u16), number: delivered.saturating_add(1) };
            self.waiting.contains_key(&id)
        };
        !self.buffered.is_empty()
            || !self.decided.is_empty()
            || self.delivered.iter().enumerate().any(next)
    }

    fn on_decided(&mut self, k: u32, deliver: bool, cx: &mut Cx<'_, C>) {
        if k < self.current_instance || self.decided.contains_key(&k) {
            return;
        }
        cx.cite(RELAY_DECISION);
        if !cx.has_mutation(NO_DECISION_RELAY) {
            send_others(&Message::Decided(k, deliver), cx);
        }
        self.decided.insert(k, deliver);
        self.buffered.remove(&k);
        self.running.remove(&k);
        self.advance(cx);
    }

    fn on_inner(&mut self, from: Process, k: u32, message: C::Message, cx: &mut Cx<'_, C>) {
        if k < self.current_instance || self.decided.contains_key(&k) {
            return;
        }
        if self.running.contains_key(&k) {
            self.with_instance(cx, |instance, cx| instance.on_message(from, message, cx));
        } else {
            let (buffered, new) = (self.buffered.entry(k).or_default(), (from, message));
            if !buffered.contains(&new) {
                buffered.push(new);
            }
        }
        self.advance(cx);
    }
}

impl<C: ConsensusForTotalOrder> Protocol for TotalOrderFromConsensus<C> {
    type Problem = Multicast;
    type Config = Config<C::Config>;
    type Message = Message<C::Message>;
    type Timer = Timer<C::Timer>;
    type Stable = Durable<C::Stable>;

    const SIGNED: bool = C::SIGNED;

    fn domain(config: &Self::Config) -> Domain {
        config.multicast.common.domain
    }

    fn round(&self) -> u32 {
        self.current_instance
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        Self {
            multicast: UniformReliableMulticast::default(),
            waiting: BTreeMap::new(),
            delivered: alloc::vec![0; cx.group.size()],
            current_instance: 0,
            running: BTreeMap::new(),
            buffered: BTreeMap::new(),
            decided: BTreeMap::new(),
        }
    }

    fn on_input(&mut self, payload: Value, cx: &mut Cx<'_, C>) {
        self.with_multicast(cx, |multicast, cx| multicast.on_input(payload, cx));
    }

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Cx<'_, C>) {
        match message {
            Message::Broadcast(MulticastMessage { id, payload }) => {
                if cx.has_mutation(IDENTIFIERS) {
                    self.hold(id, payload);
                }
                let message = InstanceMessage { id, body: payload };
                self.with_multicast(cx, |multicast, cx| multicast.on_message(from, message, cx));
            }
            Message::Inner(k, message) => self.on_inner(from, k, message, cx),
            Message::Decided(k, deliver) => self.on_decided(k, deliver, cx),
        }
    }

    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Cx<'_, C>) {
        if timer.instance == self.current_instance {
            self.with_instance(cx, |instance, cx| instance.on_timer(timer.timer, cx));
            self.advance(cx);
        }
    }

    fn describe() -> Description {
        description::describe::<C>()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.check_known_with(&[], Common::NUMERIC_KEYS)?;
        let bits = Setup {
            domain: Domain::BINARY,
            settings: Vec::new(),
            auxiliary_outputs: false,
            ..setup.clone()
        };
        let multicast = UniformReliableMulticast::configure(setup)?;
        Ok(Config { multicast, consensus: C::configure(&bits)? })
    }

    fn requests(_: &Setup, config: &Self::Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.multicast.common.requests(inputs)
    }

    /// Returns the time allowed for termination: one pass of n consensus instances per message of a
    /// sender, and three more passes. All instances taking their worst-case time is extremely
    /// unlikely, so each gets a fortieth of it, plus one full worst case in total.
    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        let instances =
            u64::from(group.n).saturating_mul(config.multicast.common.multicasts_per_process + 3);
        let one = C::recovery_ticks(group, &config.consensus);
        let all = one.saturating_add((one / 40).saturating_mul(instances));
        config.multicast.common.deadline_after(group, 4).saturating_add(all)
    }
}
