//! RandomAttack: randomised coordinated attack, which agrees with high probability under any
//! message loss.
//!
//! Problem: coordinated attack. Source: Varghese, Lynch 1996; Lynch 1996, 5.2, RandomAttack.
//! Resilience: any n, synchronous, any message loss. With r rounds, the generals disagree with
//! probability at most 1/r, provided that the losses do not depend on the key.
//!
//! Each general tracks its information level: the depth to which it knows that all know that all
//! know, and so on. The levels of two generals differ by at most one, and a general attacks if its
//! level reaches a secret random key.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Links,
    Message, Process, Protocol, Setup, Timing, Value, WeakerAssumption, mutants, rules,
};
use quorate_problems::CoordinatedAttack;

rules! {
    DRAW = "1": "The first general draws the key, a random number from 1 to r.";
    SEND = "2": "In each round, send to all what you know: the levels, who is ready, and the key.";
    RAISE_LEVEL = "3": "If you know a level of every process, then set your level to the lowest of \
        the others plus one.";
    ATTACK = "4a": "If after r rounds all are ready, and your level has reached the key, then \
        attack.";
    RETREAT = "4b": "If rule 4a does not apply after r rounds, then retreat.";
}

mutants! {
    READY_ALONE = "ready-alone" breaks ATTACK: "does not ask whether the others are ready", "";
    ATTACKS_ABOVE_KEY = "shy" breaks ATTACK: "attacks only if its level has passed the key", "";
}

/// The immutable configuration of RandomAttack, a randomised protocol for coordinated attack.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The binary domain: retreat and attack.
    pub domain: Domain,
    /// The general that draws the key: the random information level from which generals attack.
    pub general: Process,
    /// The number of rounds of message exchange after which the generals decide.
    pub rounds: u32,
    /// The length of a round in ticks, which is one more than the maximum message delay.
    pub round_ticks: u64,
}

/// What a general knows in RandomAttack, which is also its message: each general's information
/// level and input, and the random attack threshold (the key).
#[derive(Clone, Data)]
#[data(except(Message))]
pub struct RandomAttackKnowledge {
    /// The highest known information level (depth of mutual knowledge) of each general, or `None`
    /// if nothing is known of it.
    levels: Vec<Option<u32>>,
    /// The input of each general, if known.
    inputs: Vec<Option<Value>>,
    /// The key, if known: the randomly drawn information level from which generals attack.
    key: Option<u32>,
}

impl Message for RandomAttackKnowledge {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        let level = |level: &Option<u32>| level.map_or("-".into(), |level| format!("{level}"));
        let levels: Vec<String> = self.levels.iter().map(level).collect();
        format!("levels {}", levels.join(" "))
    }
}

impl RandomAttackKnowledge {
    fn merge(&mut self, other: &Self, me: Process) {
        for (at, (mine, theirs)) in self.levels.iter_mut().zip(&other.levels).enumerate() {
            if at != me.index() {
                *mine = (*mine).max(*theirs);
            }
        }
        for (mine, theirs) in self.inputs.iter_mut().zip(&other.inputs) {
            *mine = mine.or(*theirs);
        }
        self.key = self.key.or(other.key);
    }
}

/// The state of one general in RandomAttack.
#[derive(Clone, Data)]
pub struct RandomCoordinatedAttack {
    /// The round under way; 0 before the first.
    round: u32,
    known: RandomAttackKnowledge,
}

type Cx<'a> = Context<'a, RandomCoordinatedAttack>;

impl RandomCoordinatedAttack {
    fn begin(&mut self, input: Value, cx: &mut Cx<'_>) {
        self.known.levels[cx.me.index()] = Some(0);
        self.known.inputs[cx.me.index()] = Some(input);
        if cx.me == cx.config.general {
            cx.cite(DRAW);
            self.known.key = Some(1 + cx.choose(cx.config.rounds));
        }
        self.round = 1;
        self.send(cx);
    }

    fn send(&self, cx: &mut Cx<'_>) {
        cx.cite(SEND);
        for other in cx.group.others(cx.me) {
            cx.send(other, self.known.clone());
        }
        cx.set_timer(self.round, cx.config.round_ticks);
    }

    fn raise_level(&mut self, cx: &Cx<'_>) {
        let lowest = cx.group.others(cx.me).map(|p| self.known.levels[p.index()]).min().flatten();
        if let Some(lowest) = lowest {
            cx.cite(RAISE_LEVEL);
            self.known.levels[cx.me.index()] = Some(lowest.saturating_add(1));
        }
    }

    fn decide(&self, cx: &mut Cx<'_>) {
        let level = self.known.levels[cx.me.index()];
        let reached = self.known.key.is_some_and(|key| level >= Some(key));
        let ready = |input: &Option<Value>| *input == Some(Value(1));
        let own = ready(&self.known.inputs[cx.me.index()]);
        let all = self.known.inputs.iter().all(ready) || own && cx.has_mutation(READY_ALONE);
        let passed = self.known.key.is_some_and(|key| level > Some(key));
        let attacks = all && if cx.has_mutation(ATTACKS_ABOVE_KEY) { passed } else { reached };
        cx.cite(if attacks { ATTACK } else { RETREAT });
        cx.output(Value(u16::from(attacks)));
    }
}

impl Protocol for RandomCoordinatedAttack {
    type Problem = CoordinatedAttack;
    type Config = Config;
    type Message = RandomAttackKnowledge;
    type Timer = u32;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        // Timer 0 fires after an input at time 0, and starts the general with the default if there
        // was none.
        cx.set_timer(0, 0);
        let n = cx.group.size();
        let known =
            RandomAttackKnowledge { levels: vec![None; n], inputs: vec![None; n], key: None };
        Self { round: 0, known }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.round == 0 {
            cx.cancel_timer(0);
            self.begin(input, cx);
        }
    }

    fn on_message(&mut self, _: Process, message: RandomAttackKnowledge, cx: &mut Cx<'_>) {
        self.known.merge(&message, cx.me);
    }

    fn on_timer(&mut self, timer: u32, cx: &mut Cx<'_>) {
        if timer != self.round {
            return;
        }
        if timer == 0 {
            return self.begin(Value::DEFAULT, cx);
        }
        self.raise_level(cx);
        if timer == cx.config.rounds {
            return self.decide(cx);
        }
        self.round += 1;
        self.send(cx);
    }

    fn describe() -> Description {
        Description {
            aliases: &["random-attack"],
            title: "attack from a secret level on: disagreement has probability 1/r",
            source: "Varghese, Lynch 1996; Lynch 1996, 5.2",
            timing: Timing::Synchronous,
            notes: "Whatever is lost, the levels of two generals differ by at most one. So they \
                disagree only if the key equals the higher of two different levels. With r rounds \
                and a key drawn from r numbers, that has probability at most 1/r, and exactly 1/r \
                for the worst losses. No protocol of r rounds does better than 1/(r+1).\n\n\
                Doubling the rounds halves the risk but never removes it, so agreement is claimed \
                only over links that lose nothing. If nothing is lost and all are ready, all \
                attack with certainty.\n\n\
                --set rounds=R sets the number of rounds.",
            faults: Faults::None,
            default_search: Some(DefaultSearch::NONE),
            bound: NO_FAULT,
            rounds: "r, 8 unless set",
            messages: "r n(n-1)",
            special: Some("general"),
            default_input: Some(Value(1)),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("two-generals-random")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["rounds"])?;
        if setup.group.n < 2 {
            return Err("one general agrees with itself; give at least n = 2".into());
        }
        super::require_binary(setup.domain)?;
        Ok(Config {
            domain: setup.domain,
            general: setup.special,
            rounds: setup.number("rounds", 8, 1, 1 << 16)? as u32,
            round_ticks: setup.delay_ticks.saturating_add(1),
        })
    }

    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        (u64::from(config.rounds) + 1) * config.round_ticks
    }

    fn cost(group: Group, config: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let (n, rounds) = (u64::from(group.n), u64::from(config.rounds));
        Some(Cost { rounds, messages: rounds * n * (n - 1) })
    }

    fn round_ticks(config: &Config) -> Option<u64> {
        Some(config.round_ticks)
    }
}

const NO_FAULT: Bound =
    Bound { text: "n >= 2, f = 0", admits: &|group| group.n >= 2 && group.f == 0 };

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "A messenger is caught, and both attack all the same: the secret level was not his"
n = 2
set = { rounds = 3 }
message = ["p0>p1#1=lost"]
"#;

fn claims() -> Vec<Claim> {
    let agree = Claim::new("agreement", Faults::None, NO_FAULT)
        .breaks_under(&[(WeakerAssumption::Links(Links::Lossy), (2, 0))]);
    let lossy = |requirement| Claim::new(requirement, Faults::None, NO_FAULT).over(Links::Lossy);
    [
        agree,
        lossy("irrevocability"),
        lossy("validity-retreat"),
        lossy("validity-attack"),
        lossy("termination"),
    ]
    .into()
}
