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

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, Parameter, Timing, Value,
    mutants, rules,
};
use quorate_threshold::automaton::Recipients;
use quorate_threshold::{Count, EventContext, ThresholdHandlers};

use super::instances::{MulticastHandlers, PerMulticast};

rules! {
    INIT = "1": "The sender sends its message to all.";
    ECHO = "2": "If a message is the sender's first with its number, then send ECHO for it to all.";
    READY = "3": "If more than (n+f)/2 processes have sent ECHO for one message, then send READY \
        for it to all.";
    AMPLIFY = "4": "If f+1 processes have sent READY for one message, then send READY for it to \
        all.";
    DELIVER = "5": "If 2f+1 processes have sent READY for one message, then deliver it.";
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

/// A message of one instance of Bracha's broadcast, with its payload.
#[derive(Clone, Copy, Data)]
pub enum Message {
    /// INIT: the broadcaster's original message to all processes.
    Init(Value),
    /// ECHO: a process's report to all of the payload that it received from the broadcaster.
    Echo(Value),
    /// READY: a process's vote to deliver the broadcast payload.
    Ready(Value),
}

/// Bracha's broadcast, as the engines run it.
pub type BrachaBroadcast = PerMulticast<BrachaInstance>;

/// The state of one broadcast instance, which is identified by sender and sequence number.
#[derive(Clone, Default, Data)]
pub struct BrachaInstance {
    echoed: bool,
    ready: bool,
    delivered: bool,
}

type Cx<'a> = EventContext<'a, BrachaInstance>;

/// Returns the threshold `name`. With `thresholds=capped` it is at most n-f, the number of messages
/// that are sure to arrive.
fn threshold<'a>(name: &str, usual: Count<'a>, cx: &Cx<'a>) -> Count<'a> {
    let threshold = cx.threshold(name, usual);
    let is_capped = cx.config.parameter(THRESHOLDS.key) == "capped";
    if is_capped { threshold.min(cx.n - cx.f) } else { threshold }
}

impl BrachaInstance {
    fn on_init(&mut self, payload: Value, cx: &mut Cx<'_>) {
        if !self.echoed || cx.has_mutation(ECHOES_ALL) {
            cx.cite(ECHO);
            self.echoed = true;
            cx.send(Recipients::All, Message::Echo(payload));
        }
    }

    fn on_echo(&mut self, payload: Value, cx: &mut Cx<'_>) {
        let echoes = cx.count(&Message::Echo(payload)) + u32::from(cx.has_mutation(FEW_ECHOES));
        // Two such quorums share a correct process.
        if !self.ready && echoes >= threshold("ready", (cx.n + cx.f) / 2 + 1, cx) {
            cx.cite(READY);
            self.send_ready(payload, cx);
        }
    }

    fn on_ready(&mut self, payload: Value, cx: &mut Cx<'_>) {
        let readies = cx.count(&Message::Ready(payload));
        let support = readies + u32::from(cx.has_mutation(AMPLIFY_AT_F));
        let amplifies = !self.ready && !cx.has_mutation(NO_AMPLIFY);
        if amplifies && support >= cx.threshold("amplify", cx.f + 1) {
            cx.cite(AMPLIFY);
            self.send_ready(payload, cx);
        }
        let readies = readies + u32::from(cx.has_mutation(FEW_READIES));
        // f+1 of them come from correct processes, which makes all others send READY.
        if !self.delivered && readies >= threshold("deliver", 2 * cx.f + 1, cx) {
            cx.cite(DELIVER);
            self.delivered = true;
            cx.output(payload);
        }
    }

    fn send_ready(&mut self, payload: Value, cx: &mut Cx<'_>) {
        self.ready = true;
        cx.send(Recipients::All, Message::Ready(payload));
    }
}

impl ThresholdHandlers for BrachaInstance {
    type Message = Message;
    type Stable = ();

    const THRESHOLDS: &'static [&'static str] = &["ready", "amplify", "deliver"];
    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn messages(domain: Domain) -> Vec<Message> {
        let kinds = [Message::Init, Message::Echo, Message::Ready];
        kinds.into_iter().flat_map(|kind| domain.values().map(kind)).collect()
    }

    fn is_leader_only(message: &Message) -> bool {
        matches!(message, Message::Init(_))
    }

    fn counts(&self, message: &Message) -> bool {
        !Self::is_leader_only(message) && !self.ignores(message)
    }

    fn ignores(&self, message: &Message) -> bool {
        match message {
            Message::Init(_) => self.echoed,
            Message::Echo(_) => self.ready,
            Message::Ready(_) => self.ready && self.delivered,
        }
    }

    fn on_input(&mut self, payload: Value, cx: &mut Cx<'_>) {
        cx.cite(INIT);
        cx.send(Recipients::All, Message::Init(payload));
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Init(it) | Message::Echo(it) | Message::Ready(it)
                if !cx.domain.contains(it) => {}
            Message::Init(payload) => self.on_init(payload, cx),
            Message::Echo(payload) => self.on_echo(payload, cx),
            Message::Ready(payload) => self.on_ready(payload, cx),
        }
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
}

impl MulticastHandlers for BrachaInstance {
    fn delays(_: Group) -> u64 {
        6
    }

    fn cost(group: Group) -> Option<Cost> {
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
