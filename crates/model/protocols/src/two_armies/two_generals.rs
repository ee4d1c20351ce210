//! The two generals protocol: a fixed number of alternating acknowledgements.
//!
//! Problem: coordinated attack. Source: Akkoyunlu, Ekanadham, Huber 1975; Gray 1978.
//! Resilience: none, which is the point: the sender of the last message cannot know whether it
//! arrived, and no number of messages changes that.
//!
//! Message 1 proposes the attack, each later message acknowledges the previous one, and both
//! generals know the total number. A general attacks if and only if it is ready and has received
//! the last message addressed to it. So losing the last message makes them disagree, and losing any
//! other makes both retreat.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Links,
    Process, Protocol, Setup, Timing, Value, WeakerAssumption, mutants, rules,
};
use quorate_problems::CoordinatedAttack;

rules! {
    PROPOSE = "1": "If the first general is ready, then it proposes the attack.";
    ACKNOWLEDGE = "2": "If a ready general gets a message that is not the last of the agreed \
        number, then it acknowledges the message.";
    ATTACK = "3a": "If you are ready at the deadline, and the last expected message has arrived, \
        then attack.";
    RETREAT = "3b": "If rule 3a does not apply at the deadline, then retreat.";
}

mutants! {
    READY_ALONE = "ready-alone" breaks ATTACK: "attacks if it is ready, whatever came", "";
    ACKS_UNREADY = "acknowledges-unready" breaks ACKNOWLEDGE: "acknowledges what comes, ready or \
        not", "";
}

/// The immutable configuration of the two generals protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The binary domain: retreat and attack.
    pub domain: Domain,
    /// The general that proposes the attack.
    pub general: Process,
    /// The number of messages in a run without losses.
    pub messages: u32,
    /// The time at which both generals decide whether to attack, in ticks.
    pub deadline_ticks: u64,
}

/// A message of the two generals protocol.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// Message 1, which proposes the attack.
    Attack,
    /// An acknowledgement of the other general's previous message. It carries its own position in
    /// the exchange, from 2.
    Acknowledge(u32),
}

impl Message {
    fn number(self) -> u32 {
        match self {
            Self::Attack => 1,
            Self::Acknowledge(number) => number,
        }
    }
}

impl quorate_kernel::Message for Message {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Attack => "attack".into(),
            Self::Acknowledge(number) => format!("ack {}", number.saturating_sub(1)),
        }
    }
}

/// The timer at which both generals decide, after all messages must have arrived.
#[derive(Clone, Copy, Data)]
pub struct Deadline;

/// The state of one of the two generals.
#[derive(Clone, Data)]
pub struct TwoGenerals {
    /// True if the general's input is to attack.
    ready: bool,
    /// The sequence number of the last message that this general accepted; 0 before the first. A
    /// general that is not ready accepts none.
    heard: u32,
}

type Cx<'a> = Context<'a, TwoGenerals>;

impl TwoGenerals {
    fn send(number: u32, cx: &mut Cx<'_>) {
        let message = if number == 1 { Message::Attack } else { Message::Acknowledge(number) };
        for other in cx.group.others(cx.me) {
            cx.send(other, message);
        }
    }
}

/// Returns the number of the last message addressed to `me` in a run without losses. The proposing
/// general receives the even numbers.
fn last_message_to(me: Process, config: &Config) -> u32 {
    let even = me == config.general;
    config.messages - u32::from(config.messages.is_multiple_of(2) != even)
}

impl Protocol for TwoGenerals {
    type Problem = CoordinatedAttack;
    type Config = Config;
    type Message = Message;
    type Timer = Deadline;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        cx.set_timer(Deadline, cx.config.deadline_ticks);
        Self { ready: false, heard: 0 }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.ready || input != Value(1) {
            return;
        }
        self.ready = true;
        if cx.me == cx.config.general {
            cx.cite(PROPOSE);
            Self::send(1, cx);
        }
    }

    fn on_message(&mut self, _: Process, message: Message, cx: &mut Cx<'_>) {
        let number = message.number();
        let due = number > self.heard && number <= last_message_to(cx.me, cx.config);
        let ready = self.ready || cx.has_mutation(ACKS_UNREADY);
        if !ready || !due || number % 2 != last_message_to(cx.me, cx.config) % 2 {
            return;
        }
        self.heard = number;
        if number < cx.config.messages {
            cx.cite(ACKNOWLEDGE);
            Self::send(number + 1, cx);
        }
    }

    fn on_timer(&mut self, Deadline: Deadline, cx: &mut Cx<'_>) {
        let agreed = self.ready && self.heard == last_message_to(cx.me, cx.config);
        let alone = self.ready && cx.has_mutation(READY_ALONE);
        let attacks = agreed || alone;
        cx.cite(if attacks { ATTACK } else { RETREAT });
        cx.output(Value(u16::from(attacks)));
    }

    fn describe() -> Description {
        Description {
            aliases: &["two-armies"],
            title: "acknowledge the acknowledgement: the last message can still be lost",
            source: "Akkoyunlu, Ekanadham, Huber 1975; Gray 1978; Lynch 1996, 5.1",
            timing: Timing::Synchronous,
            notes: "The sender of the last message attacks without knowing that it arrived. If it \
                did not, that general attacks alone. One more message only changes who that is.\n\n\
                Take a run in which both attack, and drop the last message. Its sender cannot \
                tell, so both must still attack. Repeat this until no message is left: they attack \
                without communicating. So no protocol works if messages may be lost, however many \
                it sends. Real systems give up simultaneous knowledge: they retry, and make \
                repeated requests idempotent.\n\n\
                Over links that lose nothing, two messages are enough. With one, the first general \
                would never learn whether the other is ready. --set messages=K sets the number of \
                messages, at least 2.",
            faults: Faults::None,
            default_search: Some(DefaultSearch {
                inputs: "1,1",
                links: Some(Links::Lossy),
                ..DefaultSearch::WHOLE
            }),
            bound: TWO_PROCESSES,
            rounds: "3, or as many as messages are set",
            messages: "3 unless set",
            special: Some("general"),
            default_input: Some(Value(1)),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("two-generals")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["messages"])?;
        if setup.group.n != 2 {
            let n = setup.group.n;
            return Err(format!("these generals are two, not {n}; two-generals-random takes more"));
        }
        super::require_binary(setup.domain)?;
        let messages = setup.number("messages", 3, 2, 1 << 20)?;
        Ok(Config {
            domain: setup.domain,
            general: setup.special,
            messages: messages as u32,
            deadline_ticks: (messages * setup.delay_ticks).saturating_add(1),
        })
    }

    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        config.deadline_ticks
    }

    fn cost(_: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let messages = u64::from(config.messages);
        let ready = inputs.iter().all(|input| *input == Some(Value(1)));
        ready.then_some(Cost { rounds: messages, messages })
    }

    /// Returns the time allowed for each message, which counts as one round.
    fn round_ticks(config: &Config) -> Option<u64> {
        Some(config.deadline_ticks / u64::from(config.messages))
    }
}

pub(super) const TWO_PROCESSES: Bound =
    Bound { text: "n = 2", admits: &|group| group.n == 2 && group.f == 0 };

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "Both armies are ready, and the last messenger is caught: one attacks alone"
inputs = ["attack", "attack"]
message = ["p0>p1#1=lost"]
"#;

fn claims() -> Vec<Claim> {
    let agree = Claim::new("agreement", Faults::None, TWO_PROCESSES)
        .breaks_under(&[(WeakerAssumption::Links(Links::Lossy), (2, 0))]);
    let lossy =
        |requirement| Claim::new(requirement, Faults::None, TWO_PROCESSES).over(Links::Lossy);
    [
        agree,
        lossy("irrevocability"),
        lossy("validity-retreat"),
        lossy("validity-attack"),
        lossy("termination"),
    ]
    .into()
}
