//! Bracha's Byzantine reliable broadcast: INIT, ECHO and READY.
//!
//! Problem: multicast. Source: Bracha 1987, "Asynchronous Byzantine agreement protocols".
//! Resilience: n > 3f traitors, no signatures, asynchronous.
//!
//! A process sends READY for a payload once more than (n+f)/2 processes have echoed it. Two such
//! quorums share a correct process, which echoes only one payload, so all correct processes send
//! READY for the same one. Delivery needs 2f+1 READY messages. f+1 of them come from correct
//! processes, which makes all others send READY too. So if one correct process delivers, all do.
//!
//! What differs: one instance runs for each sender and sequence number. Only the first ECHO and the
//! first READY of a process count in an instance.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, ByzantineContext, Claim, Context, Cost, Data, Description, Domain, Faults, Group,
    LieSpace, Parameter, Process, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Multicast;

use super::common::{Config as Common, MulticastId, MulticastMessage};

rules! {
    INIT = "1": "the sender sends its message to all";
    ECHO = "2": "send ECHO to all for the first message that the sender sent under a number";
    READY = "3": "more than half of n+f processes sent ECHO for one message: send READY for it to \
        all";
    AMPLIFY = "4": "f+1 processes sent READY for one message: send READY for it to all";
    DELIVER = "5": "2f+1 processes sent READY for a message: deliver it";
}

mutants! {
    FEW_ECHOES = "one-echo-fewer" breaks READY: "is ready with one echo fewer: two such sets share \
        no correct process", "";
    FEW_READIES = "deliver-at-2f" breaks DELIVER: "delivers the message for which 2f are ready",
        "";
    AMPLIFY_AT_F = "amplify-at-f" breaks AMPLIFY: "is ready with f others ready, who may all lie",
        "";
    NO_AMPLIFY = "never-amplifies" breaks AMPLIFY: "sends READY only on a quorum of echoes, never \
        on f+1 READY messages", "";
    ECHOES_ALL = "echoes-all" breaks ECHO: "echoes every message that the sender sends under a \
        number", "";
}

/// The immutable configuration of Bracha's broadcast.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The settings shared by all multicast protocols.
    pub common: Common,
    /// True if the ECHO and READY thresholds are capped at n-f, the number of messages that are
    /// sure to arrive.
    pub capped: bool,
    /// The only sender whose multicasts a Byzantine process's unsolicited messages may refer to, or
    /// `None` for all senders. It narrows the search.
    pub about: Option<Process>,
}

impl Config {
    fn cap(&self, group: Group, threshold: usize) -> usize {
        let guaranteed = group.size().saturating_sub(usize::from(group.f)).max(1);
        if self.capped { threshold.min(guaranteed) } else { threshold }
    }

    /// Returns the number of ECHO messages needed for READY. Two such quorums share a correct
    /// process.
    fn echo_threshold(&self, group: Group) -> usize {
        self.cap(group, (group.size() + usize::from(group.f)) / 2 + 1)
    }

    /// Returns the number of READY messages needed to deliver. f+1 of them come from correct
    /// processes, which makes all others send READY.
    fn ready_threshold(&self, group: Group) -> usize {
        self.cap(group, 2 * usize::from(group.f) + 1)
    }
}

/// The kind of a message of Bracha's broadcast: INIT, ECHO or READY.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum BrachaMessageKind {
    /// INIT: the broadcaster's original message to all processes.
    Init,
    /// ECHO: a process's report to all of the payload that it received from the broadcaster.
    Echo,
    /// READY: a process's vote to deliver the broadcast payload.
    Ready,
}

/// A message of Bracha's broadcast.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// INIT: the broadcaster's original message to all processes.
    Init(MulticastMessage),
    /// ECHO: a process's report to all of the payload that it received from the broadcaster.
    Echo(MulticastMessage),
    /// READY: a process's vote to deliver the broadcast payload.
    Ready(MulticastMessage),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Init(multicast) => format!("init {}", multicast.label(name)),
            Self::Echo(multicast) => format!("echo {}", multicast.label(name)),
            Self::Ready(multicast) => format!("ready {}", multicast.label(name)),
        }
    }
}

impl Message {
    fn new(kind: BrachaMessageKind, multicast: MulticastMessage) -> Self {
        match kind {
            BrachaMessageKind::Init => Self::Init(multicast),
            BrachaMessageKind::Echo => Self::Echo(multicast),
            BrachaMessageKind::Ready => Self::Ready(multicast),
        }
    }

    fn multicast(&self) -> &MulticastMessage {
        match self {
            Self::Init(multicast) | Self::Echo(multicast) | Self::Ready(multicast) => multicast,
        }
    }
}

/// The state of one broadcast instance, which is identified by sender and sequence number.
#[derive(Clone, Default, Data)]
pub struct BroadcastInstance {
    echoed: bool,
    ready: bool,
    delivered: bool,
    /// The payload of the first ECHO received from each process in this broadcast instance.
    echoes: BTreeMap<Process, Value>,
    /// The payload of the first READY received from each process in this broadcast instance.
    readies: BTreeMap<Process, Value>,
}

fn count(votes: &BTreeMap<Process, Value>, payload: Value) -> usize {
    votes.values().filter(|value| **value == payload).count()
}

impl BroadcastInstance {
    fn on_init(&mut self, multicast: MulticastMessage, cx: &mut Context<'_, BrachaBroadcast>) {
        if !self.echoed || cx.has_mutation(ECHOES_ALL) {
            cx.cite(ECHO);
            self.echoed = true;
            cx.broadcast(Message::Echo(multicast));
        }
    }

    fn on_echo(
        &mut self,
        from: Process,
        multicast: MulticastMessage,
        cx: &mut Context<'_, BrachaBroadcast>,
    ) {
        if self.ready {
            return;
        }
        self.echoes.entry(from).or_insert(multicast.payload);
        let fewer = usize::from(cx.has_mutation(FEW_ECHOES));
        let enough =
            count(&self.echoes, multicast.payload) + fewer >= cx.config.echo_threshold(cx.group);
        if enough {
            cx.cite(READY);
            self.send_ready(multicast, cx);
        }
    }

    fn on_ready(
        &mut self,
        from: Process,
        multicast: MulticastMessage,
        cx: &mut Context<'_, BrachaBroadcast>,
    ) {
        if self.is_finished() {
            return;
        }
        self.readies.entry(from).or_insert(multicast.payload);
        let ready = count(&self.readies, multicast.payload);
        let support = ready + usize::from(cx.has_mutation(AMPLIFY_AT_F));
        let amplifies = support > usize::from(cx.group.f) && !cx.has_mutation(NO_AMPLIFY);
        if amplifies && !self.ready {
            cx.cite(AMPLIFY);
            self.send_ready(multicast, cx);
        }
        let fewer = usize::from(cx.has_mutation(FEW_READIES));
        if ready + fewer >= cx.config.ready_threshold(cx.group) && !self.delivered {
            cx.cite(DELIVER);
            self.delivered = true;
            cx.output(multicast.delivery());
        }
        self.prune();
    }

    fn send_ready(&mut self, multicast: MulticastMessage, cx: &mut Context<'_, BrachaBroadcast>) {
        self.ready = true;
        cx.broadcast(Message::Ready(multicast));
        self.prune();
    }

    fn is_finished(&self) -> bool {
        self.ready && self.delivered
    }

    /// Discards votes that can have no further effect, so that the model checker does not
    /// distinguish equivalent states.
    fn prune(&mut self) {
        if self.ready {
            self.echoes.clear();
        }
        if self.is_finished() {
            self.readies.clear();
        }
    }
}

/// The state of one process of Bracha's broadcast.
#[derive(Clone, Default, Data)]
pub struct BrachaBroadcast {
    sent: u16,
    instances: BTreeMap<MulticastId, BroadcastInstance>,
}

impl Protocol for BrachaBroadcast {
    type Problem = Multicast;
    type Config = Config;
    type Message = Message;
    type Timer = Infallible;
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.common.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(number) = self.sent.checked_add(1) else { return };
        self.sent = number;
        cx.cite(INIT);
        cx.broadcast(Message::Init(MulticastMessage {
            id: MulticastId { sender: cx.me, number },
            payload,
        }));
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        let multicast = *message.multicast();
        let forged = matches!(message, Message::Init(_)) && from != multicast.id.sender;
        if forged || !multicast.is_valid(cx.group, cx.config.common.domain) {
            return;
        }
        let instance = self.instances.entry(multicast.id).or_default();
        match message {
            Message::Init(multicast) => instance.on_init(multicast, cx),
            Message::Echo(multicast) => instance.on_echo(from, multicast, cx),
            Message::Ready(multicast) => instance.on_ready(from, multicast, cx),
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        self.instances.get(&message.multicast().id).is_some_and(|instance| match message {
            Message::Init(_) => instance.echoed,
            Message::Echo(_) => instance.ready || instance.echoes.contains_key(&from),
            Message::Ready(_) => instance.is_finished() || instance.readies.contains_key(&from),
        })
    }

    /// Returns the messages that a Byzantine process may send: INIT, ECHO or READY with any
    /// payload. A message that replaces an honest one belongs to the same instance. An unsolicited
    /// one belongs to an instance from `lie_targets`. The INIT of another sender cannot be forged.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let ids = match honest {
            Some(message) => [message.multicast().id].into(),
            None => lie_targets(traitor.state, traitor.config.about, traitor.group),
        };
        let kinds = |id: MulticastId| {
            let own = (id.sender == traitor.me).then_some(BrachaMessageKind::Init);
            own.into_iter()
                .chain([BrachaMessageKind::Echo, BrachaMessageKind::Ready])
                .map(move |kind| (kind, id))
        };
        let subjects: Vec<(BrachaMessageKind, MulticastId)> =
            ids.into_iter().flat_map(kinds).collect();
        let digits = [subjects.len() as u32, u32::from(traitor.config.common.domain.size)].into();
        LieSpace::mixed_radix(digits, move |lie_index| {
            let (kind, id) = subjects[lie_index[0] as usize];
            Message::new(kind, MulticastMessage { id, payload: Value(lie_index[1] as u16) })
        })
    }

    fn origin(&self, message: &Message) -> Option<Process> {
        Some(message.multicast().id.sender)
    }

    fn describe() -> Description {
        Description {
            aliases: &["bracha-broadcast", "byzantine-reliable"],
            title: "echo, ready, deliver: reliable multicast in spite of traitors",
            source: "Bracha 1987; Bracha, Toueg 1985",
            notes: "A traitor may send different messages to different processes. Two quorums of \
                echoes share a correct process, which echoes only once, so correct processes send \
                READY for at most one message. f+1 READY messages make every process send READY, \
                so if one correct process delivers, all do. A traitor's multicast may be delivered \
                by no process.\n\n\
                At n = 3f the thresholds exceed the messages that are sure to arrive, and totality \
                is lost: the traitor sends READY to one process and not to the other. Set \
                thresholds=capped to wait for at most n-f messages. Then a traitor that sends and \
                echoes two messages breaks agreement at n = 3f. For n > 3f the cap changes \
                nothing.\n\n\
                With --set about=0, traitors send unsolicited messages only about the multicasts \
                of p0.",
            timing: Timing::Asynchronous,
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "3 delays",
            messages: "(n-1)(2n+1) for each multicast",
            parameters: &[THRESHOLDS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("bracha")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        let numbers: Vec<&str> = Common::NUMERIC_KEYS.iter().copied().chain(["about"]).collect();
        setup.check_known_with(&[THRESHOLDS], &numbers)?;
        let last = u64::from(setup.group.n.saturating_sub(1));
        let any_sender = u64::MAX;
        let about = setup.number("about", any_sender, 0, last)?;
        let about = (about != any_sender).then_some(Process(about as u16));
        let capped = setup.choice(&THRESHOLDS)? == "capped";
        Ok(Config { common: Common::from_setup(setup)?, capped, about })
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.common.requests(inputs)
    }

    fn per_sender(config: &Config) -> &'static [&'static str] {
        // With `about`, the user has already restricted the search to one sender.
        if config.about.is_some() { &[] } else { Multicast::PER_SENDER }
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        config.common.deadline_after(group, 6)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.common.sole_sender(inputs)?;
        if !(Bound::THIRD.admits)(group) {
            return None;
        }
        let n = u64::from(group.n);
        let rounds = match (group.n, group.f) {
            (1, _) => 0,
            // With f = 0, a process's own READY is enough to deliver.
            (_, 0) => 2,
            _ => 3,
        };
        Some(Cost { rounds, messages: (n - 1) * (2 * n + 1) })
    }
}

/// Returns the broadcast instances that a Byzantine process's unsolicited messages may refer to:
/// every known one, and the first one of each sender that has none. If `about` is set, only that
/// sender's instances count.
fn lie_targets(state: &BrachaBroadcast, about: Option<Process>, group: Group) -> Vec<MulticastId> {
    let mut ids = Vec::new();
    let about = |sender: &Process| about.is_none_or(|one| one == *sender);
    for sender in group.processes().filter(about) {
        let of_sender = |number| MulticastId { sender, number };
        let heard = state.instances.range(of_sender(0)..=of_sender(u16::MAX));
        let mut last = 0;
        for (id, _) in heard {
            ids.push(*id);
            last = id.number;
        }
        // Instances are independent, so a further unused instance of a sender would add no new
        // behaviour.
        ids.extend((last == 0).then(|| of_sender(1)));
    }
    ids
}

const THRESHOLDS: Parameter = Parameter {
    key: "thresholds",
    values: &["safe", "capped"],
    text: "what to wait for when n <= 3f: the full thresholds, or never more than n-f messages",
};

fn claims() -> Vec<Claim> {
    let claim = |requirement, within| {
        Claim::new(requirement, Faults::Byzantine, within).timed(Timing::Asynchronous)
    };
    [
        claim("validity", Bound::THIRD).breaks(&[(2, 1), (3, 1)]),
        claim("no-duplication", Bound::ANY),
        claim("integrity", Bound::ANY),
        claim("agreement", Bound::THIRD).breaks(&[(3, 1)]),
        claim("totality", Bound::THIRD).breaks(&[(3, 1)]),
        claim("consistency", Bound::ANY),
    ]
    .into()
}
