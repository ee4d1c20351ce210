//! Runs one instance of [`ThresholdHandlers`] for each multicast. Its sender is the leader.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;
use core::fmt::Debug;

use quorate_kernel::{
    ByzantineContext, Context, Cost, Data, Description, Domain, Group, LieSpace, Message, Notation,
    Problem, Process, Protocol, Reflect, Request, Setup, Term, Value,
};
use quorate_problems::Multicast;
use quorate_threshold::automaton::Automaton;
use quorate_threshold::{
    Effect, EventContext, Extract, Extraction, Instance, ThresholdHandlers, event_automaton,
};

use super::common::{Config, MulticastId};

/// What [`ThresholdHandlers`] need to run as [`PerMulticast<Self>`]. They must set no timer.
#[allow(unused_variables)]
pub trait MulticastHandlers: ThresholdHandlers<Stable = ()> {
    /// Returns the number of message delays within which every multicast is delivered.
    fn delays(group: Group) -> u64 {
        u64::from(group.n) + 6
    }

    /// The exact cost of one multicast without failures; `None` if there is no formula.
    fn cost(group: Group) -> Option<Cost> {
        None
    }
}

/// The configuration of a protocol with one instance for each multicast.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct InstancesConfig {
    /// The settings shared by all multicast protocols.
    pub common: Config,
    handlers: quorate_threshold::Config,
    /// The only sender whose multicasts a Byzantine process's unsolicited messages may refer to, or
    /// `None` for all senders. It narrows the search.
    about: Option<Process>,
}

/// A message that belongs to the instance of one multicast.
#[derive(Clone, Data)]
#[data(notation, except(Message))]
pub struct InstanceMessage<M> {
    /// The sender and sequence number of the multicast.
    pub id: MulticastId,
    /// The message of the instance.
    pub body: M,
}

impl<M: Reflect> Notation for InstanceMessage<M> {
    fn notation(&self) -> Term {
        Term::phrase("{} of {}", &[&self.body, &self.id])
    }
}

impl<M: Message> Message for InstanceMessage<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let label = self.body.label(&|payload| format!("{} = {}", self.id, name(payload)));
        if label.contains(" = ") { label } else { format!("{label} {}", self.id) }
    }
}

/// One process of the multicast protocol with the handlers `T`.
#[derive(Clone, Data)]
#[data(except(Message))]
pub struct PerMulticast<T: MulticastHandlers> {
    sent: u16,
    /// The instances that are no longer in their initial state.
    instances: BTreeMap<MulticastId, Instance<T>>,
}

impl<T: MulticastHandlers> Default for PerMulticast<T> {
    fn default() -> Self {
        Self { sent: 0, instances: BTreeMap::new() }
    }
}

impl<T: MulticastHandlers> PerMulticast<T> {
    /// Runs a handler of one instance, unless that drops the message which is `received`.
    fn handle(
        &mut self,
        id: MulticastId,
        received: Option<(Process, &T::Message)>,
        cx: &mut Context<'_, Self>,
        handler: impl FnOnce(&mut T, &mut EventContext<'_, T>),
    ) {
        let (instance, config) = (self.instances.entry(id).or_default(), &cx.config.handlers);
        let is_accepted = received.is_none_or(|(from, it)| instance.accept(from, id.sender, it));
        let effects = is_accepted.then(|| instance.handle(id.sender, config, cx, handler));
        if *instance == Instance::default() {
            self.instances.remove(&id);
        }
        for effect in effects.into_iter().flatten() {
            match effect {
                Effect::Send(to, body) => {
                    let sender = received.map(|(from, _)| from);
                    to.send(InstanceMessage { id, body }, id.sender, sender, cx);
                }
                Effect::Output(payload) => cx.output(id.delivery(payload)),
                Effect::Timer(Some(_)) => panic!("the instance of a multicast has no timer"),
                Effect::Timer(None) | Effect::Persist(()) => {}
            }
        }
    }

    /// Returns the instances that a Byzantine process's unsolicited messages may refer to: every
    /// known one, and the first one of each sender that has none. If `about` is set, only that
    /// sender's instances count.
    fn lie_targets(&self, about: Option<Process>, group: Group) -> Vec<MulticastId> {
        let mut ids = Vec::new();
        for sender in group.processes().filter(|sender| about.is_none_or(|one| one == *sender)) {
            let (of_sender, before) = (|number| MulticastId { sender, number }, ids.len());
            ids.extend(self.instances.range(of_sender(0)..=of_sender(u16::MAX)).map(|(id, _)| *id));
            // Instances are independent, so a further unused one would add no new behaviour.
            ids.extend((ids.len() == before).then(|| of_sender(1)));
        }
        ids
    }
}

impl<T: MulticastHandlers> Protocol for PerMulticast<T> {
    type Problem = Multicast;
    type Config = InstancesConfig;
    type Message = InstanceMessage<T::Message>;
    type Timer = Infallible;
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = T::HAS_OBSOLETE_MESSAGES;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(number) = self.sent.checked_add(1) else { return };
        self.sent = number;
        let id = MulticastId { sender: cx.me, number };
        self.handle(id, None, cx, |state, cx| state.on_input(payload, cx));
    }

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Context<'_, Self>) {
        let InstanceMessage { id, body } = message;
        if id.is_valid(cx.group) {
            self.handle(id, Some((from, &body)), cx, |state, cx| {
                state.on_message(body.clone(), cx)
            });
        }
    }

    fn is_obsolete(&self, from: Process, message: &Self::Message) -> bool {
        let instance = self.instances.get(&message.id).filter(|_| T::HAS_OBSOLETE_MESSAGES);
        instance.is_some_and(|instance| instance.ignores(from, &message.body))
    }

    /// A message that replaces an honest one belongs to the same instance.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Self::Message>,
    ) -> LieSpace<'a, Self::Message> {
        let ids = match honest {
            Some(message) => [message.id].into(),
            None => traitor.state.lie_targets(traitor.config.about, traitor.group),
        };
        let (bodies, mut messages) = (T::messages(traitor.config.common.domain), Vec::new());
        for id in ids {
            let own = bodies.iter().filter(|it| id.sender == traitor.me || !T::is_leader_only(it));
            messages.extend(own.cloned().map(|body| InstanceMessage { id, body }));
        }
        LieSpace::one_of(messages)
    }

    fn origin(&self, message: &Self::Message) -> Option<Process> {
        Some(message.id.sender)
    }

    fn describe() -> Description {
        T::describe()
    }

    fn configure(setup: &Setup) -> Result<InstancesConfig, String> {
        let (others, parameters) =
            ([Config::NUMERIC_KEYS, &["about"]].concat(), T::describe().parameters);
        let handlers = quorate_threshold::Config::new(setup, parameters, T::THRESHOLDS, &others)?;
        T::check_domain(setup.domain)?;
        let about = setup.number("about", 0, 0, setup.group.n.saturating_sub(1).into())?;
        let about = setup.text("about").map(|_| Process(about as u16));
        Ok(InstancesConfig { common: Config::from_setup(setup)?, handlers, about })
    }

    fn domain(config: &InstancesConfig) -> Domain {
        config.common.domain
    }

    fn requests(
        _: &Setup,
        config: &InstancesConfig,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Value>> {
        config.common.requests(inputs)
    }

    fn per_sender(config: &InstancesConfig) -> &'static [&'static str] {
        // With `about`, the user has already restricted the search to one sender.
        if config.about.is_some() { &[] } else { Multicast::PER_SENDER }
    }

    fn recovery_ticks(group: Group, config: &InstancesConfig) -> u64 {
        config.common.deadline_after(group, T::delays(group))
    }

    fn cost(group: Group, config: &InstancesConfig, inputs: &[Option<Value>]) -> Option<Cost> {
        config.common.sole_sender(inputs).and_then(|_| T::cost(group))
    }
}

impl<T: MulticastHandlers> Extract for PerMulticast<T> {
    const THRESHOLDS: &'static [&'static str] = T::THRESHOLDS;

    fn automaton(extraction: &Extraction<'_>) -> Result<Automaton, String> {
        let config = Self::configure(extraction.setup)?;
        event_automaton::<T>(Multicast::NAME, &config.handlers, extraction)
    }
}
