//! Total order from consensus: the group decides, one process after the other, whose message is
//! next.
//!
//! Problem: multicast. Source: Chandra, Toueg 1996, 7; Mostéfaoui, Raynal 2000, on binary
//! consensus.
//! Resilience: n > 2f crashes, and whatever else the consensus below needs to decide.
//!
//! Instance k of the consensus decides for all whether the next message of process k mod n is
//! delivered now. All run the instances in the same order and take the same decisions, so all
//! deliver in one order.
//!
//! What differs: the source decides on sets of messages. Here instance k of the consensus decides
//! on one bit: whether the next message of process k mod n comes now. So any consensus will do,
//! and since only the bit is agreed on, messages travel by uniform reliable multicast: what one
//! process had when it proposed 1, all correct ones will have. Who decides tells all, and runs the
//! instance no longer.

pub(crate) mod orders;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{
    Context, Data, Description, Domain, Fields, Group, Part, Process, Protocol, Renamed, Renaming,
    Request, Rule, Setup, Stable, Value, mutants, rules,
};
use quorate_problems::{Delivery, Multicast};

use self::orders::Orders;
use crate::multicast::letter::{Config as Common, Id, Letter, send_others};
use crate::multicast::uniform::{self, Uniform};

rules! {
    TAKE_PART = "T1": "with a message whose turn may come, or word of this instance, take part";
    PROPOSE = "T2": "propose 1 if the message that it asks about is here, else 0";
    TELL = "T3": "tell all what an instance decided, and go on to the next one";
    TOLD = "T4": "pass the first word of a decision on to all, and take it as decided";
    DELIVER = "T5": "if 1 was decided, wait for the message that was asked about, and deliver it";
}

mutants! {
    IDS_ONLY = "ids-only" breaks DELIVER: "agrees on which message comes and does not wait for it: \
        whoever does not have it goes on without", "";
    BLINDLY = "proposes-blindly" breaks PROPOSE: "proposes 1 whether the message is here or not",
        "";
    IDENTIFIERS = "identifiers" breaks PROPOSE: "takes a message for here as soon as it has one \
        itself, although a crash may lose all other copies", "described by Ekwall, Schiper 2006";
    QUIET = "tells-nobody" breaks TELL: "goes on, and does not tell what was decided", "";
    NOT_ON = "takes-it-quietly" breaks TOLD: "takes a decision that it is told, and passes it on \
        to nobody", "";
}

const ZERO: Value = Value(0);
const ONE: Value = Value(1);

/// The number of rules that stand before those of the consensus.
const ABOVE: usize = RULES.len() + uniform::RULES.len();

/// All rules, those of the consensus last.
pub(super) fn rules_over(consensus: Vec<Rule>) -> Vec<Rule> {
    RULES.iter().chain(uniform::RULES).copied().chain(consensus).collect()
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// What all multicast protocols have.
    pub common: Common,
    /// The consensus, on two values.
    pub consensus: C,
}

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<M> {
    /// A message on its way to all.
    Letter(Letter),
    /// A message of an instance of the consensus.
    Inner(u32, M),
    /// What an instance decided: whether the message comes now.
    Decided(u32, bool),
}

impl<M: quorate_kernel::Message> quorate_kernel::Message for Message<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Letter(letter) => letter.label(name),
            // The values of the consensus are bits, and not what the payloads are called.
            Self::Inner(k, message) => {
                format!("[{k}] {}", message.label(&|bit| format!("{}", bit.0)))
            }
            Self::Decided(k, comes) => {
                format!("[{k}] {}", if *comes { "comes" } else { "not now" })
            }
        }
    }
}

/// A timer of an instance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timer<T> {
    instance: u32,
    timer: T,
}

impl<T: Renamed> Renamed for Timer<T> {
    fn rename(&mut self, by: &Renaming) {
        self.timer.rename(by);
    }
}

/// A record of a part.
#[derive(Clone, Data)]
pub enum Record<R> {
    /// Of the multicast below, which never stores anything.
    Nothing,
    /// Of an instance.
    Inner(u32, R),
    /// An instance is done with: what it stored is not needed any more.
    Done(u32),
}

/// What each instance has stored.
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

/// Messages of one instance, and who sent them.
type Mail<C> = Vec<(Process, <C as Protocol>::Message)>;

/// The state of one process, over a consensus `C`.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct ConsensusOrder<C: Protocol> {
    multicast: Uniform,
    /// Messages that are here and not delivered.
    waiting: BTreeMap<Id, Value>,
    /// The number of messages of each process are delivered.
    delivered: Vec<u16>,
    /// The instance whose turn it is.
    turn: u32,
    /// That instance, if this process takes part in it.
    running: BTreeMap<u32, C>,
    /// What came for instances before they began here.
    early: BTreeMap<u32, Mail<C>>,
    /// What is decided and not yet done.
    decided: BTreeMap<u32, bool>,
}

impl<C: Protocol> Debug for ConsensusOrder<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = out.debug_struct("ConsensusOrder");
        self.fields(&mut |name, field| {
            shown.field(name, field);
        });
        shown.finish()
    }
}

type Cx<'a, C> = Context<'a, ConsensusOrder<C>>;

impl<C: Orders> ConsensusOrder<C> {
    /// Runs a handler of the multicast below; what it delivers waits for its turn here.
    fn below(
        &mut self,
        cx: &mut Cx<'_, C>,
        handler: impl FnOnce(&mut Uniform, &mut Context<'_, Uniform>),
    ) {
        let part = Part {
            config: &cx.config.common,
            stable: &|_| (),
            record: &|()| Record::Nothing,
            message: &Message::Letter,
            timer: &|never| match never {},
        };
        let delivered = cx.part(&part, RULES.len(), |cx| handler(&mut self.multicast, cx));
        for Delivery { sender, number, payload } in delivered {
            self.hold(Id { sender, number }, payload);
        }
        self.advance(cx);
    }

    /// Keeps a message until its turn, if that has not been.
    fn hold(&mut self, id: Id, payload: Value) {
        if self.delivered.get(id.sender.index()).is_some_and(|last| *last < id.number) {
            self.waiting.insert(id, payload);
        }
    }

    /// Runs a handler of the instance whose turn it is, if this process takes part in it.
    fn inside(&mut self, cx: &mut Cx<'_, C>, handler: impl FnOnce(&mut C, &mut Context<'_, C>)) {
        let turn = self.turn;
        let Some(mut instance) = self.running.remove(&turn) else { return };
        let decided = Self::part(turn, cx, |cx| handler(&mut instance, cx));
        match decided {
            None => drop(self.running.insert(turn, instance)),
            Some(comes) => {
                cx.cite(TELL);
                if !cx.is_flawed(QUIET) {
                    send_others(&Message::Decided(turn, comes), cx);
                }
                self.decided.insert(turn, comes);
            }
        }
    }

    /// What a handler of an instance decides.
    fn part(k: u32, cx: &mut Cx<'_, C>, handler: impl FnOnce(&mut Context<'_, C>)) -> Option<bool> {
        let part = Part {
            config: &cx.config.consensus,
            stable: &|all: &Durable<C::Stable>| all.instances.get(&k).cloned().unwrap_or_default(),
            record: &|record| Record::Inner(k, record),
            message: &|message| Message::Inner(k, message),
            timer: &|timer| Timer { instance: k, timer },
        };
        let outputs = cx.part(&part, ABOVE, handler);
        outputs.first().map(|bit| *bit == ONE)
    }

    /// The message that the instance asks about.
    fn asked(&self) -> Id {
        let sender = Process((self.turn as usize % self.delivered.len().max(1)) as u16);
        let delivered = self.delivered.get(sender.index()).copied().unwrap_or_default();
        Id { sender, number: delivered.saturating_add(1) }
    }

    /// Does all that can be done: deliver what is decided, and begin the instance that is due.
    fn advance(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let moved = match self.decided.get(&self.turn) {
                Some(&comes) => self.conclude(comes, cx),
                None => self.begin(cx),
            };
            if !moved {
                return;
            }
        }
    }

    /// Acts on what the instance decided; false if the message is not here yet.
    fn conclude(&mut self, comes: bool, cx: &mut Cx<'_, C>) -> bool {
        if comes {
            let id = self.asked();
            let payload = self.waiting.remove(&id);
            if payload.is_none() && !cx.is_flawed(IDS_ONLY) {
                return false;
            }
            cx.cite(DELIVER);
            self.delivered[id.sender.index()] = id.number;
            payload.into_iter().for_each(|payload| cx.output(id.delivery(payload)));
        }
        self.decided.remove(&self.turn);
        if cx.stable().instances.contains_key(&self.turn) {
            cx.persist(Record::Done(self.turn));
        }
        self.turn = self.turn.saturating_add(1);
        true
    }

    /// Takes part in the instance whose turn it is, if there is reason to.
    fn begin(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let turn = self.turn;
        if self.running.contains_key(&turn) || !self.has_reason() {
            return false;
        }
        cx.cite(TAKE_PART);
        cx.cite(PROPOSE);
        let here = self.waiting.contains_key(&self.asked()) || cx.is_flawed(BLINDLY);
        let proposal = if here { ONE } else { ZERO };
        let mut begun = None;
        // Nothing is decided yet: nothing has been proposed.
        let _ = Self::part(turn, cx, |cx| begun = Some(C::start(cx)));
        self.running.extend(begun.map(|instance| (turn, instance)));
        self.inside(cx, |instance, cx| instance.on_input(proposal, cx));
        for (from, message) in self.early.remove(&turn).unwrap_or_default() {
            self.inside(cx, |instance, cx| instance.on_message(from, message, cx));
        }
        true
    }

    /// True if a message is here whose turn may come, or others are at this instance or beyond.
    fn has_reason(&self) -> bool {
        let next = |(at, delivered): (usize, &u16)| {
            let id = Id { sender: Process(at as u16), number: delivered.saturating_add(1) };
            self.waiting.contains_key(&id)
        };
        !self.early.is_empty()
            || !self.decided.is_empty()
            || self.delivered.iter().enumerate().any(next)
    }

    fn on_decided(&mut self, k: u32, comes: bool, cx: &mut Cx<'_, C>) {
        if k < self.turn || self.decided.contains_key(&k) {
            return;
        }
        cx.cite(TOLD);
        if !cx.is_flawed(NOT_ON) {
            send_others(&Message::Decided(k, comes), cx);
        }
        self.decided.insert(k, comes);
        self.early.remove(&k);
        self.running.remove(&k);
        self.advance(cx);
    }

    fn on_inner(&mut self, from: Process, k: u32, message: C::Message, cx: &mut Cx<'_, C>) {
        if k < self.turn || self.decided.contains_key(&k) {
            return;
        }
        if self.running.contains_key(&k) {
            self.inside(cx, |instance, cx| instance.on_message(from, message, cx));
        } else {
            self.early.entry(k).or_default().push((from, message));
        }
        self.advance(cx);
    }
}

impl<C: Orders> Protocol for ConsensusOrder<C> {
    type Problem = Multicast;
    type Config = Config<C::Config>;
    type Message = Message<C::Message>;
    type Timer = Timer<C::Timer>;
    type Stable = Durable<C::Stable>;

    const SIGNED: bool = C::SIGNED;

    fn domain(config: &Self::Config) -> Domain {
        config.common.domain
    }

    fn round(&self) -> u32 {
        self.turn
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        Self {
            multicast: Uniform::default(),
            waiting: BTreeMap::new(),
            delivered: alloc::vec![0; cx.group.size()],
            turn: 0,
            running: BTreeMap::new(),
            early: BTreeMap::new(),
            decided: BTreeMap::new(),
        }
    }

    fn on_input(&mut self, payload: Value, cx: &mut Cx<'_, C>) {
        self.below(cx, |multicast, cx| multicast.on_input(payload, cx));
    }

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Cx<'_, C>) {
        match message {
            Message::Letter(letter) => {
                if cx.is_flawed(IDENTIFIERS) {
                    self.hold(letter.id, letter.payload);
                }
                self.below(cx, |multicast, cx| multicast.on_message(from, letter, cx));
            }
            Message::Inner(k, message) => self.on_inner(from, k, message, cx),
            Message::Decided(k, comes) => self.on_decided(k, comes, cx),
        }
    }

    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Cx<'_, C>) {
        if timer.instance == self.turn {
            self.inside(cx, |instance, cx| instance.on_timer(timer.timer, cx));
            self.advance(cx);
        }
    }

    fn describe() -> Description {
        orders::describe::<C>()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.only_or(&[], Common::NUMBERS)?;
        let bits = Setup { domain: Domain::BINARY, settings: Vec::new(), ..setup.clone() };
        Ok(Config { common: Common::of(setup)?, consensus: C::configure(&bits)? })
    }

    fn requests(_: &Setup, config: &Self::Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.common.requests(inputs)
    }

    /// Each turn of all processes delivers one message of everybody who has one. That every
    /// instance takes as long as one may is next to impossible, so a fortieth is allowed for.
    fn calm_ticks(group: Group, config: &Self::Config) -> u64 {
        let instances = u64::from(group.n).saturating_mul(config.common.each + 3);
        let one = C::calm_ticks(group, &config.consensus);
        let all = one.saturating_add((one / 40).saturating_mul(instances));
        config.common.calm(group, 4).saturating_add(all)
    }
}
