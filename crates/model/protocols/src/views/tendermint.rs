//! Tendermint, for one block: locks, and a leader that proposes again what nearly was decided.
//!
//! Problem: consensus. Source: Buchman, Kwon, Milosevic 2018, algorithm 1.
//! Resilience: n > 3f traitors; never two decisions, whatever messages do; decides once delays are
//! bounded.
//!
//! There is no change of leaders to agree on: rounds follow each other, and each has its proposer.
//! Who sees a quorum of prevotes for a value locks it, and prevotes for nothing else until a later
//! quorum shows that this is safe. So what was decided stays locked at enough processes. Who sees
//! such a quorum also proposes this value when its turn comes: then all locks give way to it.
//!
//! What differs: the paper relies on gossip, by which all get what one correct process has. Here
//! the votes that matter travel with what they allow: prevotes with a precommit, precommits with a
//! decision or a new round. Signatures are not part of a message: a traitor shows only votes that
//! it has. Timeouts do not grow, since the bound that comes in the end is known.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Bound, Context, Cost, Data, Description, Domain, Faults, Group, Process, Protocol, Search,
    Setup, Timing, Turncoat, Value, Vocabulary, mutants, rules,
};
use quorate_problems::Consensus;

use super::sealed::sealed;
use super::{count, leader, quorum};
use crate::multicast::letter::send_others;
use crate::views::delays;
use alloc::vec::Vec;

rules! {
    PROPOSE = "14-19": "the proposer of a round proposes the last value that a quorum prevoted, or \
        its own if it knows of none";
    PREVOTE = "22-33": "prevote for a proposal if no other value is locked, or if a quorum \
        prevoted it since; else for nil";
    LOCK = "36-43": "a quorum prevoted the proposal: lock it, and precommit it";
    NIL = "44-46": "a quorum prevoted nil, or the time for prevotes is over: precommit nil";
    DECIDE = "49-54": "a quorum precommitted a value: decide it, and show the proof to all";
    TOLD = "told": "another process proves a decision: decide the same";
    NEXT = "65-67": "a quorum precommitted, but not one value, and time is over: enter the next \
        round, and show this to all";
    JOIN = "55-56": "others have entered a later round: follow them, and pass it on";
    WAIT = "57-60": "no proposal in time: prevote for nil";
}

mutants! {
    ANYTHING = "proposes-anything" breaks PROPOSE, LOCK: "proposes a new value unless one is \
        locked, and unlocks when a quorum prevoted another value later", "Tendermint, 2016; found \
        by Cachin, Vukolic 2017";
}

/// A value, and the round in which a quorum prevoted it.
pub type Evidence = (u32, Value);

/// How many rounds ahead of its own a process keeps messages for.
const AHEAD: u32 = 8;

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The proposer of the first round.
    pub first: Process,
    /// How long each step of a round waits.
    pub patience_ticks: u64,
}

/// What is sent, with its round.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// A value, and the round in which a quorum prevoted it, if one did.
    Proposal(u32, Value, Option<u32>),
    /// The first vote; nil if it names no value.
    Prevote(u32, Option<Value>),
    /// The second vote, with the prevotes for the value.
    Precommit(u32, Option<Value>),
    /// The sender enters this round, with the precommits of the last one.
    Next(u32),
    /// What was decided, with its proof.
    Decided(Value),
    /// Something with a broken signature.
    Garbled,
}

sealed!(
    enum Message {
        Proposal(round, value, prevoted),
        Prevote(round, value),
        Precommit(round, value),
        Next(round),
        Decided(value),
        Garbled,
    }
);

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let or_nil = |value: &Option<Value>| value.map_or_else(|| "nil".into(), name);
        match self {
            Self::Proposal(round, value, None) => format!("propose {round}: {}", name(*value)),
            Self::Proposal(round, value, Some(at)) => {
                format!("propose {round}: {}, prevoted in {at}", name(*value))
            }
            Self::Prevote(round, value) => format!("prevote {round}: {}", or_nil(value)),
            Self::Precommit(round, value) => format!("precommit {round}: {}", or_nil(value)),
            Self::Next(round) => format!("round {round}"),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Garbled => "garbled".into(),
        }
    }
}

/// The steps of a round, and what ends them if nothing else does.
#[derive(Clone, Copy, Default, Data)]
pub enum Step {
    /// Waits for the proposal.
    #[default]
    Propose,
    /// Has prevoted.
    Prevote,
    /// Has precommitted.
    Precommit,
    /// A quorum has precommitted, and not for one value.
    Over,
}

/// What came in a round, by sender.
#[derive(Clone, Default, Data)]
pub struct Votes {
    proposal: Option<(Value, Option<u32>)>,
    prevotes: BTreeMap<Process, Option<Value>>,
    precommits: BTreeMap<Process, Option<Value>>,
}

/// One process.
#[derive(Clone, Default, Data)]
pub struct Tendermint {
    round: u32,
    step: Step,
    own: Option<Value>,
    locked: Option<Evidence>,
    /// What a quorum prevoted in each round, as far as it knows. Only the last counts; a traitor
    /// may show any.
    prevoted: BTreeMap<u32, Value>,
    /// The votes of this round and of later ones.
    votes: BTreeMap<u32, Votes>,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, Tendermint>;

impl Tendermint {
    fn begin(&mut self, round: u32, cx: &mut Cx<'_>) {
        send_others(&Message::Next(round), cx);
        self.round = round;
        self.votes = self.votes.split_off(&round);
        self.enter(Step::Propose, cx);
        self.propose(cx);
        self.advance(cx);
    }

    fn enter(&mut self, step: Step, cx: &mut Cx<'_>) {
        cx.cancel_timer(self.step);
        self.step = step;
        cx.set_timer(step, cx.config.patience_ticks);
    }

    fn propose(&mut self, cx: &mut Cx<'_>) {
        let leads = leader(self.round, cx.config.first, cx.group) == cx.me;
        let votes = self.votes.entry(self.round).or_default();
        if !leads || votes.proposal.is_some() {
            return;
        }
        let last = self.prevoted.last_key_value().map(|(round, value)| (*round, *value));
        let known = if cx.is_flawed(ANYTHING) { self.locked } else { last };
        let (at, value) = (known.map(|(at, _)| at), known.map(|(_, value)| value).or(self.own));
        let Some(value) = value else { return };
        cx.cite(PROPOSE);
        votes.proposal = Some((value, at));
        send_others(&Message::Proposal(self.round, value, at), cx);
    }

    /// Takes every step for which enough has come.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        self.answer(cx);
        self.count_prevotes(cx);
        self.count_precommits(cx);
    }

    /// Prevotes, once the proposal is there.
    fn answer(&mut self, cx: &mut Cx<'_>) {
        let votes = self.votes.entry(self.round).or_default();
        let Some((value, at)) = votes.proposal.filter(|_| self.step == Step::Propose) else {
            return;
        };
        let free = self.locked.is_none_or(|(since, locked)| {
            locked == value || at.is_some_and(|at| at >= since && at < self.round)
        });
        let vote = Some(value).filter(|_| free);
        cx.cite(PREVOTE);
        self.prevote(vote, cx);
    }

    fn prevote(&mut self, vote: Option<Value>, cx: &mut Cx<'_>) {
        self.votes.entry(self.round).or_default().prevotes.insert(cx.me, vote);
        send_others(&Message::Prevote(self.round, vote), cx);
        self.enter(Step::Prevote, cx);
    }

    fn precommit(&mut self, vote: Option<Value>, cx: &mut Cx<'_>) {
        self.votes.entry(self.round).or_default().precommits.insert(cx.me, vote);
        send_others(&Message::Precommit(self.round, vote), cx);
        cx.cancel_timer(self.step);
        self.step = Step::Precommit;
    }

    fn count_prevotes(&mut self, cx: &mut Cx<'_>) {
        let votes = self.votes.entry(self.round).or_default();
        let mut values = cx.config.domain.values();
        let agreed = values.find(|value| count(&votes.prevotes, Some(*value)) >= quorum(cx.group));
        let none = count(&votes.prevotes, None) >= quorum(cx.group);
        if let Some(value) = agreed {
            self.learn(self.round, value, cx);
        }
        if self.step != Step::Prevote {
            return;
        }
        if let Some(value) = agreed {
            cx.cite(LOCK);
            self.locked = Some((self.round, value));
            self.precommit(agreed, cx);
        } else if none {
            cx.cite(NIL);
            self.precommit(None, cx);
        }
    }

    /// A quorum prevoted a value.
    fn learn(&mut self, round: u32, value: Value, cx: &mut Cx<'_>) {
        self.prevoted.insert(round, value);
        let older = |(since, locked): Evidence| since < round && locked != value;
        if cx.is_flawed(ANYTHING) && self.locked.is_some_and(older) {
            self.locked = None;
        }
    }

    fn count_precommits(&mut self, cx: &mut Cx<'_>) {
        let Some(votes) = self.votes.get(&self.round) else { return };
        let mut values = cx.config.domain.values();
        let agreed =
            values.find(|value| count(&votes.precommits, Some(*value)) >= quorum(cx.group));
        if let Some(value) = agreed {
            cx.cite(DECIDE);
            self.halt(value, cx);
        } else if self.step == Step::Precommit && votes.precommits.len() >= quorum(cx.group) {
            self.enter(Step::Over, cx);
        }
    }

    /// Hands out the decision, and forgets all that led to it.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        for step in [Step::Propose, Step::Prevote, Step::Over] {
            cx.cancel_timer(step);
        }
        send_others(&Message::Decided(value), cx);
        *self = Self { round: self.round, decided: Some(value), ..Self::default() };
    }
}

impl Protocol for Tendermint {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = Step;
    type Stable = ();

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self { round: 1, ..Self::default() };
        new.enter(Step::Propose, cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.decided.is_none() && self.own.is_none() {
            self.own = Some(input);
            self.propose(cx);
            self.advance(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_past(from, &message) {
            return;
        }
        let known = |value: Option<Value>| value.is_none_or(|v| cx.config.domain.contains(v));
        match message {
            Message::Proposal(round, value, at) => {
                let leads = leader(round, cx.config.first, cx.group) == from;
                if leads && known(Some(value)) {
                    let votes = self.votes.entry(round).or_default();
                    votes.proposal = votes.proposal.or(Some((value, at)));
                }
            }
            Message::Prevote(round, value) if known(value) => {
                self.votes.entry(round).or_default().prevotes.insert(from, value);
            }
            Message::Precommit(round, value) if known(value) => {
                self.votes.entry(round).or_default().precommits.insert(from, value);
                if let Some(value) = value {
                    self.learn(round, value, cx);
                }
            }
            Message::Next(round) => {
                cx.cite(JOIN);
                return self.begin(round, cx);
            }
            Message::Decided(value) if known(Some(value)) => {
                cx.cite(TOLD);
                return self.halt(value, cx);
            }
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, step: Step, cx: &mut Cx<'_>) {
        if self.step != step || self.decided.is_some() {
            return;
        }
        match step {
            Step::Propose => {
                cx.cite(WAIT);
                self.prevote(None, cx);
            }
            Step::Prevote => {
                cx.cite(NIL);
                self.precommit(None, cx);
            }
            Step::Precommit => {}
            Step::Over => {
                cx.cite(NEXT);
                return self.begin(self.round.saturating_add(1), cx);
            }
        }
        self.advance(cx);
    }

    fn is_past(&self, from: Process, message: &Message) -> bool {
        let open = self.round..=self.round.saturating_add(AHEAD);
        let votes = |round: &u32| self.votes.get(round);
        self.decided.is_some()
            || match message {
                Message::Proposal(round, ..) => {
                    !open.contains(round) || votes(round).is_some_and(|all| all.proposal.is_some())
                }
                Message::Prevote(round, _) => {
                    let counted = |all: &Votes| all.prevotes.contains_key(&from);
                    !open.contains(round) || votes(round).is_some_and(counted)
                }
                Message::Precommit(round, _) => {
                    let counted = |all: &Votes| all.precommits.contains_key(&from);
                    !open.contains(round) || votes(round).is_some_and(counted)
                }
                Message::Next(round) => *round <= self.round,
                Message::Decided(_) => false,
                Message::Garbled => true,
            }
    }

    /// In place of a message, one of the same kind; out of turn, any vote that the receiver counts,
    /// and any proposal in a round of one's own.
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        let Turncoat { me, group, state, .. } = liar;
        let values = || liar.config.domain.values();
        let votes = || [None].into_iter().chain(values().map(Some));
        let words: Vec<Message> = match honest {
            Some(Message::Proposal(round, ..)) => {
                let new = values().map(|value| Message::Proposal(*round, value, None));
                let old = state.prevoted.range(..round);
                new.chain(old.map(|(at, value)| Message::Proposal(*round, *value, Some(*at))))
                    .collect()
            }
            Some(Message::Prevote(round, _)) => {
                votes().map(|value| Message::Prevote(*round, value)).collect()
            }
            Some(Message::Precommit(round, _)) => {
                let shown = |value: &Option<Value>| {
                    value.is_none_or(|value| state.shows(me, liar.pens.len(), group, value))
                };
                votes().filter(shown).map(|value| Message::Precommit(*round, value)).collect()
            }
            Some(Message::Next(_) | Message::Decided(_) | Message::Garbled) => {
                honest.into_iter().cloned().collect()
            }
            None => {
                let round = state.round;
                let leads = leader(round, liar.config.first, group) == me;
                let proposals = values().filter(|_| leads);
                let proposals = proposals.map(|value| Message::Proposal(round, value, None));
                let prevotes = votes().map(|value| Message::Prevote(round, value));
                let words = proposals.chain(prevotes).chain([Message::Precommit(round, None)]);
                words.filter(|word| !state.is_past(me, word)).collect()
            }
        };
        Vocabulary::one_of(words)
    }

    fn describe() -> Description {
        Description {
            title: "locks that give way to a value which a later quorum prevoted",
            source: "Buchman, Kwon, Milosevic 2018",
            notes: "A lock keeps what may have been decided, and it can keep a value that was not. \
                So locks must come together in the end: a proposer proposes the last value that it \
                knows a quorum to have prevoted, locked or not. As first written up in 2016 it \
                proposed anything new, and a single traitor could have one process locked in each \
                round, always another one, for ever.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            default_search: Some(Search {
                inputs: "0,1",
                last_lies: true,
                lies: Some(1),
                ..Search::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "3 delays",
            messages: "(n-1)(3n+1)",
            special: Some("leader"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: crate::views::pbft::claims(),
            ..Description::new("tendermint")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], &["patience"])?;
        let patience_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, first: setup.special, patience_ticks })
    }

    /// Of f+1 proposers in a row one is correct, and another turn may go by until all locks know of
    /// each other.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        4 * (2 * u64::from(group.n) + 2) * config.patience_ticks
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = delays(group, 3);
        leads.then_some(Cost { rounds, messages: (n - 1) * (3 * n + 1) })
    }
}

impl Tendermint {
    /// The values that a traitor can show a quorum of prevotes for in this round: all traitors sign
    /// for it.
    fn shows(&self, me: Process, traitors: usize, group: Group, value: Value) -> bool {
        let known = self.prevoted.get(&self.round) == Some(&value);
        let votes = self.votes.get(&self.round).map(|votes| &votes.prevotes);
        let own = votes.is_some_and(|votes| votes.get(&me) == Some(&Some(value)));
        let others = votes.map_or(0, |votes| count(votes, Some(value))) - usize::from(own);
        known || others + traitors >= quorum(group)
    }
}
