//! Tendermint consensus, for one block: locks, and a proposer that re-proposes the latest valid
//! value.
//!
//! Problem: consensus. Source: Buchman, Kwon, Milosevic 2018, algorithm 1. Resilience: n > 3f
//! traitors; safe under any message behaviour, and terminates after GST.
//!
//! There is no view-change protocol: rounds follow each other, and each has its own proposer. A
//! process that sees a quorum of prevotes for a value locks it, and prevotes for no other value
//! until a later quorum shows that this is safe. So a decided value stays locked at enough
//! processes. A process that has seen such a quorum also proposes that value in its turn, and older
//! locks then yield to it.
//!
//! What differs: the paper relies on gossip, which gives all processes every message that one
//! correct process has. Here the relevant votes travel with the message that they justify: prevotes
//! with a precommit, and precommits with a decision or a new round. Messages carry no signatures: a
//! traitor can present only votes that it has. Timeouts do not grow, since the bound on delays
//! after GST is known.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Bound, ByzantineContext, Context, Cost, Data, DefaultSearch, Description, Domain, Faults,
    Group, LieSpace, Process, ProofBounds, Protocol, Round, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

use super::signed_message_bit_flips::sealed;
use super::{count, leader, quorum};
use crate::multicast::common::send_others;
use crate::views::decision_delays;
use alloc::vec::Vec;

rules! {
    PROPOSE = "14-19": "If you are the proposer of a round, then propose the last value that a \
        quorum prevoted, or your own value if you know of none.";
    PREVOTE = "22-33": "If no other value is locked, or a quorum has prevoted the proposal since \
        the lock, then prevote for the proposal. Otherwise prevote for nil.";
    LOCK = "36-43": "If a quorum has prevoted the proposal, then lock it, and precommit it.";
    NIL = "44-46": "If a quorum has prevoted nil, or the time for prevotes is over, then precommit \
        nil.";
    DECIDE = "49-54": "If a quorum has precommitted a value, then decide it, and show the proof to \
        all.";
    LEARN_DECISION = "told": "If another process proves a decision, then decide the same.";
    NEXT = "65-67": "If a quorum has precommitted, but not the same value, and time is over, then \
        enter the next round, and show the precommits to all.";
    JOIN = "55-56": "If others have entered a later round, then follow them, and pass their \
        evidence on.";
    PROPOSE_TIMEOUT = "57-60": "If no proposal arrives in time, then prevote for nil.";
}

mutants! {
    PROPOSES_ANYTHING = "proposes-anything" breaks PROPOSE, LOCK: "proposes a new value unless one \
        is locked, and unlocks when a quorum prevoted another value later",
        "Tendermint, 2016; found by Cachin, Vukolic 2017";
}

/// A value, and the round in which a quorum prevoted it.
pub type PrevotedValue = (Round, Value);

/// The number of rounds beyond the current one for which messages are buffered.
const MAX_ROUNDS_AHEAD: u32 = 8;

/// The immutable configuration of Tendermint.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The proposer of the first round.
    pub first_proposer: Process,
    /// The timeout of each step of a round.
    pub step_timeout_ticks: u64,
}

/// A Tendermint message.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// A proposed value, with the round in which a quorum prevoted it (validRound), if any.
    Proposal(Round, Value, Option<Round>),
    /// A prevote, the first vote of a Tendermint round: for a value, or `None` for nil.
    Prevote(Round, Option<Value>),
    /// A precommit, the second vote of a Tendermint round: for a value, or `None` for nil. A quorum
    /// of prevotes for the value is implied.
    Precommit(Round, Option<Value>),
    /// Announces that the sender enters this round. The precommits of the previous round are
    /// implied.
    Next(Round),
    /// Message that announces the decided value. The quorum of precommits that proves the decision
    /// is implied.
    Decided(Value),
    /// A message whose signature is invalid after a bit flip.
    Corrupted,
}

sealed!(
    enum Message {
        Proposal(round, value, prevoted),
        Prevote(round, value),
        Precommit(round, value),
        Next(round),
        Decided(value),
        Corrupted,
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
            Self::Corrupted => "corrupted".into(),
        }
    }
}

/// A step of a Tendermint round. It also identifies the timer that ends the step.
#[derive(Clone, Copy, Default, Data)]
pub enum RoundStep {
    /// The process waits for the round's proposal.
    #[default]
    Propose,
    /// The process has prevoted, and waits for a quorum of prevotes.
    Prevote,
    /// The process has precommitted, and waits for a quorum of precommits.
    Precommit,
    /// A quorum has precommitted, but not for one value. The next round starts on a timeout.
    PrecommitWait,
}

/// The proposal and votes received for one round.
#[derive(Clone, Default, Data)]
pub struct RoundVotes {
    proposal: Option<(Value, Option<Round>)>,
    prevotes: BTreeMap<Process, Option<Value>>,
    precommits: BTreeMap<Process, Option<Value>>,
}

/// The state of one process of Tendermint.
#[derive(Clone, Default, Data)]
pub struct Tendermint {
    round: Round,
    step: RoundStep,
    input: Option<Value>,
    locked: Option<PrevotedValue>,
    /// The value that a quorum is known to have prevoted in each round. A correct process uses only
    /// the last, but a traitor may present any.
    prevoted: BTreeMap<Round, Value>,
    /// The proposals, prevotes and precommits received for the current round and later ones, by
    /// round.
    votes: BTreeMap<Round, RoundVotes>,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, Tendermint>;

impl Tendermint {
    fn start_round(&mut self, round: Round, cx: &mut Cx<'_>) {
        send_others(&Message::Next(round), cx);
        self.round = round;
        self.votes = self.votes.split_off(&round);
        self.forget_superseded_polkas();
        self.enter_step(RoundStep::Propose, cx);
        self.propose(cx);
        self.advance(cx);
    }

    /// Keeps, of the past rounds in which a quorum prevoted one value, only the last. A lock that
    /// yields to an earlier one yields to that too, so not even a traitor needs the others.
    fn forget_superseded_polkas(&mut self) {
        let past = self.prevoted.range(..self.round);
        let last: BTreeMap<Value, Round> = past.map(|(round, value)| (*value, *round)).collect();
        self.prevoted.retain(|round, value| last.get(value).is_none_or(|last| *round >= *last));
    }

    fn enter_step(&mut self, step: RoundStep, cx: &mut Cx<'_>) {
        cx.cancel_timer(self.step);
        self.step = step;
        cx.set_timer(step, cx.config.step_timeout_ticks);
    }

    fn propose(&mut self, cx: &mut Cx<'_>) {
        let is_proposer = leader(self.round.0, cx.config.first_proposer, cx.group) == cx.me;
        let votes = self.votes.entry(self.round).or_default();
        if !is_proposer || votes.proposal.is_some() {
            return;
        }
        let last = self.prevoted.last_key_value().map(|(round, value)| (*round, *value));
        let known = if cx.has_mutation(PROPOSES_ANYTHING) { self.locked } else { last };
        let (at, value) = (known.map(|(at, _)| at), known.map(|(_, value)| value).or(self.input));
        let Some(value) = value else { return };
        cx.cite(PROPOSE);
        votes.proposal = Some((value, at));
        send_others(&Message::Proposal(self.round, value, at), cx);
    }

    /// Takes every step whose proposal or quorum has arrived.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        self.prevote_proposal(cx);
        self.count_prevotes(cx);
        self.count_precommits(cx);
    }

    /// Prevotes once the proposal has arrived: for its value if the lock allows that, and otherwise
    /// for nil.
    fn prevote_proposal(&mut self, cx: &mut Cx<'_>) {
        let votes = self.votes.entry(self.round).or_default();
        let Some((value, at)) = votes.proposal.filter(|_| self.step == RoundStep::Propose) else {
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
        self.enter_step(RoundStep::Prevote, cx);
    }

    fn precommit(&mut self, vote: Option<Value>, cx: &mut Cx<'_>) {
        self.votes.entry(self.round).or_default().precommits.insert(cx.me, vote);
        send_others(&Message::Precommit(self.round, vote), cx);
        cx.cancel_timer(self.step);
        self.step = RoundStep::Precommit;
    }

    fn count_prevotes(&mut self, cx: &mut Cx<'_>) {
        let votes = self.votes.entry(self.round).or_default();
        let mut values = cx.config.domain.values();
        let agreed = values.find(|value| count(&votes.prevotes, Some(*value)) >= quorum(cx.group));
        let none = count(&votes.prevotes, None) >= quorum(cx.group);
        if let Some(value) = agreed {
            self.record_polka(self.round, value, cx);
        }
        if self.step != RoundStep::Prevote {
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

    /// Records that a quorum prevoted `value` in `round` (a "polka").
    fn record_polka(&mut self, round: Round, value: Value, cx: &mut Cx<'_>) {
        self.prevoted.insert(round, value);
        let older = |(since, locked): PrevotedValue| since < round && locked != value;
        if cx.has_mutation(PROPOSES_ANYTHING) && self.locked.is_some_and(older) {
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
        } else if self.step == RoundStep::Precommit && votes.precommits.len() >= quorum(cx.group) {
            self.enter_step(RoundStep::PrecommitWait, cx);
        }
    }

    /// Outputs and announces the decision, and discards all other state except the round number.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        for step in [RoundStep::Propose, RoundStep::Prevote, RoundStep::PrecommitWait] {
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
    type Timer = RoundStep;
    type Stable = ();

    const ROUND_INVARIANT: bool = true;
    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self { round: Round::FIRST, ..Self::default() };
        new.enter_step(RoundStep::Propose, cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.decided.is_none() && self.input.is_none() {
            self.input = Some(input);
            self.propose(cx);
            self.advance(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        let known = |value: Option<Value>| value.is_none_or(|v| cx.config.domain.contains(v));
        match message {
            Message::Proposal(round, value, at) => {
                let is_proposer = leader(round.0, cx.config.first_proposer, cx.group) == from;
                if is_proposer && known(Some(value)) {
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
                    self.record_polka(round, value, cx);
                }
            }
            Message::Next(round) => {
                cx.cite(JOIN);
                return self.start_round(round, cx);
            }
            Message::Decided(value) if known(Some(value)) => {
                cx.cite(LEARN_DECISION);
                return self.halt(value, cx);
            }
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, step: RoundStep, cx: &mut Cx<'_>) {
        if self.step != step || self.decided.is_some() {
            return;
        }
        match step {
            RoundStep::Propose => {
                cx.cite(PROPOSE_TIMEOUT);
                self.prevote(None, cx);
            }
            RoundStep::Prevote => {
                cx.cite(NIL);
                self.precommit(None, cx);
            }
            RoundStep::Precommit => {}
            RoundStep::PrecommitWait => {
                cx.cite(NEXT);
                return self.start_round(self.round + 1, cx);
            }
        }
        self.advance(cx);
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        let open = self.round..=self.round + MAX_ROUNDS_AHEAD;
        let votes = |round: &Round| self.votes.get(round);
        self.decided.is_some()
            || match message {
                Message::Proposal(round, ..) => {
                    !open.contains(round) || votes(round).is_some_and(|all| all.proposal.is_some())
                }
                Message::Prevote(round, _) => {
                    let counted = |all: &RoundVotes| all.prevotes.contains_key(&from);
                    !open.contains(round) || votes(round).is_some_and(counted)
                }
                Message::Precommit(round, _) => {
                    let counted = |all: &RoundVotes| all.precommits.contains_key(&from);
                    !open.contains(round) || votes(round).is_some_and(counted)
                }
                Message::Next(round) => *round <= self.round,
                Message::Decided(_) => false,
                Message::Corrupted => true,
            }
    }

    /// Returns the messages that a Byzantine process may send: one of the same kind in place of an
    /// honest one or, unsolicited, any prevote, a precommit for nil, and any new proposal in a
    /// round that the traitor leads. Unsolicited messages are limited to those that the receiver
    /// would count.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let ByzantineContext { me, group, state, .. } = traitor;
        let values = || traitor.config.domain.values();
        let votes = || [None].into_iter().chain(values().map(Some));
        let messages: Vec<Message> = match honest {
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
                let provable = |value: &Option<Value>| {
                    value.is_none_or(|value| {
                        state.can_prove_prevotes(me, traitor.keys.len(), group, value)
                    })
                };
                votes().filter(provable).map(|value| Message::Precommit(*round, value)).collect()
            }
            Some(Message::Next(_) | Message::Decided(_) | Message::Corrupted) => {
                honest.into_iter().cloned().collect()
            }
            None => {
                let round = state.round;
                let is_proposer = leader(round.0, traitor.config.first_proposer, group) == me;
                let proposals = values().filter(|_| is_proposer);
                let proposals = proposals.map(|value| Message::Proposal(round, value, None));
                let prevotes = votes().map(|value| Message::Prevote(round, value));
                let messages = proposals.chain(prevotes).chain([Message::Precommit(round, None)]);
                messages.filter(|message| !state.is_obsolete(me, message)).collect()
            }
        };
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        Description {
            title: "locks that give way to a value which a later quorum prevoted",
            source: "Buchman, Kwon, Milosevic 2018",
            notes: "A lock protects a value that may have been decided, but it can also hold one \
                that was not. So locks must eventually converge: a proposer proposes the last \
                value that it knows a quorum to have prevoted, whether or not it has locked it.\n\n\
                In the first description, of 2016, a proposer without a lock proposed a new value. \
                A single traitor could then get a different process locked in each round, for \
                ever.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            proof: ProofBounds { timeouts: Some(3), ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch {
                inputs: "0,1",
                only_last_is_byzantine: true,
                lies: Some(1),
                ..DefaultSearch::ROUND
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
        setup.check_known_with(&[], &["patience"])?;
        let step_timeout_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, first_proposer: setup.special, step_timeout_ticks })
    }

    /// Returns the time allowed for termination: a rotation of proposers to reach a correct one,
    /// and a second rotation for the locks to converge.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        4 * (2 * u64::from(group.n) + 2) * config.step_timeout_ticks
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let is_proposer = inputs.get(config.first_proposer.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = decision_delays(group, 3);
        is_proposer.then_some(Cost { rounds, messages: (n - 1) * (3 * n + 1) })
    }
}

impl Tendermint {
    /// Returns true if a traitor can present a quorum of prevotes for `value` in the current round,
    /// counting the signatures of all traitors.
    fn can_prove_prevotes(&self, me: Process, traitors: usize, group: Group, value: Value) -> bool {
        let known = self.prevoted.get(&self.round) == Some(&value);
        let votes = self.votes.get(&self.round).map(|votes| &votes.prevotes);
        let input = votes.is_some_and(|votes| votes.get(&me) == Some(&Some(value)));
        let others = votes.map_or(0, |votes| count(votes, Some(value))) - usize::from(input);
        known || others + traitors >= quorum(group)
    }
}
