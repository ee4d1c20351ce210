//! Signature-free binary Byzantine consensus with a common coin (Mostéfaoui, Moumen, Raynal).
//!
//! Problem: consensus on two values. Source: Mostéfaoui, Moumen, Raynal 2014, with the repair of
//! its termination (MacBrough 2018; Cachin, Zanolini 2020).
//! Resilience: asynchronous, n > 3f traitors, unsigned messages, a common coin.
//!
//! A value counts only if f+1 processes sent it, so a correct process proposed it. Each process
//! waits for n-f votes. Two such sets share a correct process, so all processes that see a single
//! value see the same one. Such a process decides if the coin shows that value. A process that sees
//! both values adopts the coin, so all agree once the coin matches: after two tosses on average.
//!
//! What differs: between AUX and the coin, each process confirms its set of values and waits for
//! n-f such sets. Otherwise an adversary that learns the coin early can prevent agreement for ever.
//! `--set conf=no` runs the published protocol. A process that decides announces it once and starts
//! no further round; the announcement counts as its messages in all later rounds.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::tail_probability::{at_most, exactly, power, unanimous};
use alloc::format;
use alloc::string::String;
use quorate_kernel::{
    Bound, ByzantineContext, Claim, Context, Data, DefaultSearch, Description, Domain, Faults,
    Group, LieSpace, Links, Parameter, Process, ProcessSet, ProofBounds, Protocol, Round, Setup,
    TailProbability, Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

pub(crate) mod message;

pub use self::message::{BinarySet, Message};

rules! {
    BVAL = "1": "In each round, send BVAL of your estimate to all.";
    RELAY = "2": "If f+1 processes have sent BVAL of one value, then send it too.";
    BIN = "3": "If 2f+1 processes have sent BVAL of one value, then the value is valid, because a \
        correct process holds it.";
    AUX = "4": "If a value is the first to become valid, then send AUX of it to all.";
    CONF = "5": "If n-f processes have sent AUX of valid values, then send CONF of the set of \
        these values to all.";
    SINGLE_VALUE = "6a": "If n-f processes have sent CONF of valid sets, then ask for the coin. If \
        the sets hold only one value, then adopt it as your estimate.";
    DECIDE = "6b": "If the coin shows that one value, then decide it, and send TERM to all.";
    COIN = "6c": "If the sets hold both values, then adopt the coin as your estimate.";
    LEARN_DECISION = "7": "If f+1 processes have announced the same decision, then decide it, and \
        send TERM to all.";
    HALT = "8": "If 2f+1 processes have announced the same decision, then halt, because all will \
        learn it.";
    IMPLIED_VOTES = "9": "If a process has sent TERM, then count that as its BVAL, AUX and CONF in \
        later rounds.";
}

mutants! {
    AT_F = "relay-at-f" breaks RELAY: "passes on a BVAL that f sent, who may all lie", "";
    BIN_AT_2F = "valid-at-2f" breaks BIN: "takes a value for valid that 2f sent", "";
    UNCONFIRMED = "no-conf" breaks CONF: "asks for the coin with n-f AUX, as published: not live \
        if an adversary learns the coin early", "Mostéfaoui, Moumen, Raynal 2014; broken by \
        Tholoniat, Gramoli 2019";
    ONE_VOTE_FEWER = "one-vote-fewer" breaks SINGLE_VALUE: "asks for the coin with n-f-1 votes", "";
    ANY_COIN = "ignores-coin" breaks DECIDE: "decides the only value, whatever the coin shows",
        "";
    ONE_COIN = "same-coin" breaks COIN: "uses the coin of the first round in every round", "";
    BELIEVES_ONE = "believes-one" breaks LEARN_DECISION: "decides what a single process tells", "";
    HALTS = "halts-at-once" breaks HALT: "halts once it has decided", "";
    AUX_OF_ESTIMATE = "aux-of-estimate" breaks AUX: "sends AUX of its estimate, valid or not", "";
}

/// The immutable configuration of Mostéfaoui-Moumen-Raynal (MMR) randomised binary consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed: 0 and 1.
    pub domain: Domain,
    /// True if processes exchange their sets of valid values (CONF messages) before they toss the
    /// common coin.
    pub confirm: bool,
    /// The usual delay of a message, in ticks.
    pub delay_ticks: u64,
}

/// A process's state for one round of MMR randomised consensus. Messages are discarded once they
/// have had their effect, so that the model checker does not distinguish equivalent states.
#[derive(Clone, Default, Data)]
pub struct MmrRoundState {
    /// The senders of BVAL(0) and of BVAL(1). A set is cleared once its value is valid.
    bval: (ProcessSet, ProcessSet),
    /// The values for which this process has sent BVAL.
    bval_sent: BinarySet,
    /// The valid values of this round: those for which 2f+1 processes sent BVAL or implied it by a
    /// decision announcement (TERM).
    bin_values: BinarySet,
    /// The first value that became valid in this round, by BVAL from 2f+1 processes. It is cleared
    /// when this process sends it in AUX.
    first: Option<Value>,
    /// The AUX value received from each process. It is cleared when CONF is sent.
    aux: BTreeMap<Process, Value>,
    conf: BTreeMap<Process, BinarySet>,
    /// True if this process has broadcast its CONF message (its set of valid values) in this round.
    conf_sent: bool,
    /// True if this process has broadcast its AUX message (its first valid value) in this round.
    aux_sent: bool,
    /// True once this process has requested the round's common coin. After that, the round only
    /// relays BVAL messages.
    coin_requested: bool,
}

impl MmrRoundState {
    fn bval_of(&self, value: Value) -> &ProcessSet {
        if value == Value(0) { &self.bval.0 } else { &self.bval.1 }
    }

    fn bval_mut(&mut self, value: Value) -> &mut ProcessSet {
        if value == Value(0) { &mut self.bval.0 } else { &mut self.bval.1 }
    }

    /// Returns true if further BVAL messages for `value` can have no effect.
    fn is_done_with(&self, value: Value) -> bool {
        self.bin_values.contains(value) || self.coin_requested && self.bval_sent.contains(value)
    }

    /// Marks the coin as requested, and discards all state that relaying BVAL does not need.
    fn close(&mut self) {
        self.coin_requested = true;
        self.first = None;
        self.aux.clear();
        self.conf.clear();
        for value in [Value(0), Value(1)] {
            if self.is_done_with(value) {
                *self.bval_mut(value) = ProcessSet::new();
            }
        }
    }

    fn record(&mut self, from: Process, message: &Message) {
        match *message {
            Message::Bval(_, value) if !self.is_done_with(value) => {
                self.bval_mut(value).insert(from);
            }
            Message::Aux(_, value) if !self.conf_sent && !self.coin_requested => {
                self.aux.entry(from).or_insert(value);
            }
            Message::Conf(_, values) if !self.coin_requested => {
                self.conf.entry(from).or_insert(values);
            }
            _ => {}
        }
    }
}

/// The state of one process of Mostéfaoui-Moumen-Raynal (MMR) randomised binary consensus.
#[derive(Clone, Data)]
pub struct MmrConsensus {
    /// The round that this process is in, or its last round once it has finished; 0 until its
    /// proposal arrives.
    round: Round,
    estimate: Value,
    /// The state of every round with any message. Old rounds remain, because slow processes may
    /// need their BVAL relayed.
    rounds: BTreeMap<Round, MmrRoundState>,
    /// The processes that announced a decision (TERM), each with its last round and its decided
    /// value.
    terms: BTreeMap<Process, (Round, Value)>,
    decided: Option<Value>,
    /// True once the process has decided and completed its last round.
    finished_rounds: bool,
    /// True once this process has stopped, because all correct processes are sure to learn the
    /// decision without it.
    halted: bool,
}

type Cx<'a> = Context<'a, MmrConsensus>;

/// The number of rounds beyond the current one for which messages are buffered. A Byzantine process
/// may name any round, but a correct one falls this far behind without a decision only with
/// probability (3/4)^1024.
const MAX_ROUNDS_AHEAD: u32 = 1_024;

impl MmrConsensus {
    fn start_round(&mut self, cx: &mut Cx<'_>) {
        self.round += 1;
        let (round, estimate) = (self.round, self.estimate);
        let current = self.rounds.entry(round).or_default();
        if !current.bval_sent.contains(estimate) {
            cx.cite(BVAL);
            current.bval_sent = current.bval_sent.union(BinarySet::singleton(estimate));
            cx.broadcast(Message::Bval(round, estimate));
        }
    }

    /// Returns the votes implied by the TERM messages of processes that decided before `round`.
    fn implied_votes(&self, round: Round) -> impl Iterator<Item = (Process, Value)> + '_ {
        let earlier = self.terms.iter().filter(move |(_, (last, _))| *last < round);
        earlier.map(|(sender, (_, value))| (*sender, *value))
    }

    /// Counts the BVAL messages of one round: relays a value that f+1 processes sent, and marks as
    /// valid a value that 2f+1 sent.
    fn count_bval(&mut self, round: Round, cx: &mut Cx<'_>) {
        let f = usize::from(cx.group.f);
        for value in [Value(0), Value(1)] {
            let Some(current) = self.rounds.get(&round) else { return };
            if current.bin_values.contains(value) {
                continue;
            }
            let senders = current.bval_of(value);
            let implied_votes = self
                .implied_votes(round)
                .filter(|(sender, v)| *v == value && !senders.contains(*sender))
                .count();
            let count = senders.len() + implied_votes;
            let Some(current) = self.rounds.get_mut(&round) else { return };
            let relays = count > f || count == f && cx.has_mutation(AT_F);
            let relays = relays && !current.bval_sent.contains(value);
            let valid = count > 2 * f || count == 2 * f && cx.has_mutation(BIN_AT_2F);
            if implied_votes > 0 && (relays || valid) {
                cx.cite(IMPLIED_VOTES);
            }
            if relays {
                cx.cite(RELAY);
                current.bval_sent = current.bval_sent.union(BinarySet::singleton(value));
                cx.broadcast(Message::Bval(round, value));
            }
            if valid {
                cx.cite(BIN);
                current.bin_values = current.bin_values.union(BinarySet::singleton(value));
                current.first = current.first.or(Some(value)).filter(|_| !current.aux_sent);
                *current.bval_mut(value) = ProcessSet::new();
            }
        }
    }

    /// Counts the current round's votes (received, or implied by a decision announcement) that
    /// contain only values in `valid`. Returns their number and the union of their values.
    fn votes(&self, own: &BTreeMap<Process, BinarySet>, valid: BinarySet) -> (usize, BinarySet) {
        let implied_votes =
            self.implied_votes(self.round).filter(|(sender, _)| !own.contains_key(sender));
        let all = own
            .values()
            .copied()
            .chain(implied_votes.map(|(_, value)| BinarySet::singleton(value)));
        all.filter(|vote| vote.is_subset(valid))
            .fold((0, BinarySet::default()), |(count, union), vote| (count + 1, union.union(vote)))
    }

    /// Takes every step of the round whose quorum of messages has arrived.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        while !self.halted && !self.finished_rounds && self.round.0 > 0 && self.step(cx) {}
    }

    fn step(&mut self, cx: &mut Cx<'_>) -> bool {
        let (n, f, round) = (cx.group.size(), usize::from(cx.group.f), self.round);
        let Some(current) = self.rounds.get_mut(&round) else { return false };
        let valid = current.bin_values;
        if let Some(first) = current.first.take() {
            cx.cite(AUX);
            current.aux_sent = true;
            let aux_value = if cx.has_mutation(AUX_OF_ESTIMATE) { self.estimate } else { first };
            cx.broadcast(Message::Aux(round, aux_value));
            return true;
        }
        let Some(current) = self.rounds.get(&round).filter(|current| current.aux_sent) else {
            return false;
        };
        let confirms = cx.config.confirm && !cx.has_mutation(UNCONFIRMED);
        let aux: BTreeMap<Process, BinarySet>;
        let votes = if current.conf_sent {
            &current.conf
        } else {
            aux = current
                .aux
                .iter()
                .map(|(sender, value)| (*sender, BinarySet::singleton(*value)))
                .collect();
            &aux
        };
        let (count, union) = self.votes(votes, valid);
        let few = usize::from(cx.has_mutation(ONE_VOTE_FEWER));
        if count + f + few < n || union.is_empty() {
            return false;
        }
        if confirms && !current.conf_sent {
            cx.cite(CONF);
            let current = self.rounds.entry(round).or_default();
            current.conf_sent = true;
            current.aux.clear();
            cx.broadcast(Message::Conf(round, union));
            return true;
        }
        self.toss(union, cx);
        true
    }

    fn toss(&mut self, values: BinarySet, cx: &mut Cx<'_>) {
        self.rounds.entry(self.round).or_default().close();
        let toss = if cx.has_mutation(ONE_COIN) { 1 } else { self.round.0 };
        let coin = Value(u16::from(cx.common_coin(toss.into())));
        self.estimate = if values == BinarySet::BOTH {
            cx.cite(COIN);
            coin
        } else {
            cx.cite(SINGLE_VALUE);
            Value(u16::from(values.one))
        };
        let coin_matches = values == BinarySet::singleton(coin)
            || values != BinarySet::BOTH && cx.has_mutation(ANY_COIN);
        if coin_matches && self.decided.is_none() {
            cx.cite(DECIDE);
            self.decide(self.estimate, cx);
        }
        match self.decided {
            Some(_) => self.finished_rounds = true,
            None => {
                self.start_round(cx);
                self.count_bval(self.round, cx);
            }
        }
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.decided = Some(value);
        cx.output(value);
        cx.broadcast(Message::Term(self.round, value));
        self.halted |= cx.has_mutation(HALTS);
    }

    fn on_term(&mut self, from: Process, last: Round, value: Value, cx: &mut Cx<'_>) {
        self.terms.entry(from).or_insert((last, value));
        let f = usize::from(cx.group.f);
        let announced = self.terms.values().filter(|(_, announced)| *announced == value).count();
        let believed = announced > f || cx.has_mutation(BELIEVES_ONE);
        if believed && self.decided.is_none() {
            cx.cite(LEARN_DECISION);
            self.decide(value, cx);
        }
        if announced > 2 * f && self.decided.is_some() {
            cx.cite(HALT);
            self.halted = true;
            self.rounds.clear();
            self.terms.clear();
            return;
        }
        let later_rounds: Vec<Round> =
            self.rounds.keys().copied().filter(|round| *round > last).collect();
        for round in later_rounds {
            self.count_bval(round, cx);
        }
    }

    /// Returns the state of `round`, creating it if necessary. Returns `None` for round 0 and for a
    /// round more than `MAX_ROUNDS_AHEAD` beyond the current one.
    fn round_state(&mut self, round: Round) -> Option<&mut MmrRoundState> {
        let within = Round::FIRST..=self.round + MAX_ROUNDS_AHEAD;
        within.contains(&round).then(|| self.rounds.entry(round).or_default())
    }
}

impl Protocol for MmrConsensus {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Stable = ();

    const ROUND_INVARIANT: bool = true;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn start(_: &mut Cx<'_>) -> Self {
        Self {
            round: Round(0),
            estimate: Value::DEFAULT,
            rounds: BTreeMap::new(),
            terms: BTreeMap::new(),
            decided: None,
            finished_rounds: false,
            halted: false,
        }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.round.0 > 0 || self.decided.is_some() || !cx.config.domain.contains(input) {
            return;
        }
        self.estimate = input;
        self.start_round(cx);
        self.count_bval(Round::FIRST, cx);
        self.advance(cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.halted || from.0 >= cx.group.n {
            return;
        }
        let domain = cx.config.domain;
        match message {
            Message::Bval(_, value) | Message::Aux(_, value) | Message::Term(_, value)
                if !domain.contains(value) => {}
            Message::Conf(_, values) if values.is_empty() => {}
            Message::Term(last, value) => self.on_term(from, last, value, cx),
            // A process that has decided counts no votes of later rounds.
            Message::Aux(..) | Message::Conf(..) if self.finished_rounds => {}
            Message::Bval(round, _) | Message::Aux(round, _) | Message::Conf(round, _) => {
                let Some(current) = self.round_state(round) else { return };
                current.record(from, &message);
                if let Message::Bval(..) = message {
                    self.count_bval(round, cx);
                }
            }
        }
        self.advance(cx);
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        let known = |round: &Round| self.rounds.get(round);
        self.halted
            || match message {
                Message::Bval(round, value) => known(round).is_some_and(|current| {
                    current.is_done_with(*value) || current.bval_of(*value).contains(from)
                }),
                Message::Aux(round, _) => {
                    let counted = |current: &MmrRoundState| {
                        current.conf_sent
                            || current.coin_requested
                            || current.aux.contains_key(&from)
                    };
                    self.finished_rounds || known(round).is_some_and(counted)
                }
                Message::Conf(round, _) => {
                    let counted = |current: &MmrRoundState| {
                        current.coin_requested || current.conf.contains_key(&from)
                    };
                    self.finished_rounds || known(round).is_some_and(counted)
                }
                Message::Term(..) => self.terms.contains_key(&from),
            }
    }

    /// Returns the messages that a Byzantine process may send. An honest message may be replaced by
    /// any message of the same round, and TERM by any message of the current or the next round.
    /// Unsolicited messages are limited to those that the receiver would count.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let (round, ahead) = match honest {
            Some(Message::Bval(round, _) | Message::Aux(round, _) | Message::Conf(round, _)) => {
                (*round, 1)
            }
            // TERM is the last honest message, and thus the last opportunity to lie about later
            // rounds.
            Some(Message::Term(..)) => (traitor.state.round.max(Round::FIRST), 2),
            None => return LieSpace::one_of(traitor.state.relevant_messages(traitor.last)),
        };
        let lie_at = move |digits: &[u32]| {
            let round = round + digits[0];
            match digits[1] {
                value @ 0..2 => Message::Bval(round, Value(value as u16)),
                value @ 2..4 => Message::Aux(round, Value(value as u16 - 2)),
                value @ 4..6 => Message::Conf(round, BinarySet::singleton(Value(value as u16 - 4))),
                6 => Message::Conf(round, BinarySet::BOTH),
                // A TERM implies votes from the round after the one that it names.
                value => Message::Term(round - 1, Value(u16::from(value == 8))),
            }
        };
        LieSpace::mixed_radix([ahead, 9].into(), lie_at)
    }

    fn describe() -> Description {
        Description {
            aliases: &["mostefaoui-moumen-raynal"],
            title: "a common coin decides in four rounds expected, unsigned, n > 3f",
            source: "Mostéfaoui, Moumen, Raynal 2014; repaired: MacBrough 2018, Cachin, Zanolini \
                2020",
            notes: "As published, the coin may be tossed while a slow process can still be led to \
                either value. An adversary that learns the coin early gives that process the \
                opposite value, so every round stays split (Tholoniat, Gramoli 2019).\n\n\
                CONF fixes the only value that any process can hold alone before the first correct \
                process tosses. CONF carries the values of the AUX messages that were counted, not \
                all valid values. A value held alone is kept even if the coin shows the other one. \
                Every round has its own coin.\n\n\
                The coin is an oracle here: shares of a threshold signature would cost n(n-1) more \
                messages a round. With n = 3f, silent traitors leave 2f processes to send BVAL, \
                and no value becomes valid.",
            timing: Timing::Asynchronous,
            faults: Faults::Byzantine,
            proof: ProofBounds { rounds: 1, ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch {
                inputs: "0,1,0,1",
                only_last_is_byzantine: true,
                lies: Some(1),
                ..DefaultSearch::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "2 expected if all agree, else 4 at most",
            messages: "3n(n-1) to 4n(n-1) a round without the coin, and n(n-1) to halt",
            parameters: &[CONFIRM],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("mmr")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[CONFIRM])?;
        if setup.domain != Domain::BINARY {
            let size = setup.domain.size;
            return Err(format!("a coin has two sides: mmr decides among 2 values, not {size}"));
        }
        let confirm = setup.choice(&CONFIRM)? == "yes";
        Ok(Config { domain: setup.domain, confirm, delay_ticks: setup.delay_ticks })
    }

    /// Returns the time allowed for termination: 64 rounds of six message delays each. All 64 fail
    /// to decide with probability about 2^-58 at most.
    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        64 * 6 * config.delay_ticks
    }

    /// Bounds the probability that a run is still undecided after `round` rounds.
    ///
    /// With unanimous inputs, the first round whose coin shows the input decides. Otherwise at most
    /// one value can be held alone in a round, and it is fixed before the toss. One matching coin
    /// makes all agree and a second one decides, so an undecided run has had at most one match.
    fn tail(
        group: Group,
        _: &Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<TailProbability> {
        let half = power(0.5, round);
        let tail = match unanimous(inputs) {
            Some(_) => exactly(half),
            None => at_most((f64::from(round) + 1.0) * half),
        };
        Some(tail).filter(|_| (Bound::THIRD.admits)(group))
    }
}

impl MmrConsensus {
    /// Returns the unsolicited messages, for rounds up to `last`, worth sending by a Byzantine
    /// process to a process in this state. Early votes are omitted: they are only buffered, so
    /// sending them when they are counted has the same effect.
    fn relevant_messages(&self, last: u32) -> Vec<Message> {
        let values = [Value(0), Value(1)];
        let current = self
            .rounds
            .get(&self.round)
            .filter(|current| current.aux_sent && !self.finished_rounds);
        let mut messages = match current {
            Some(current) if current.conf_sent => {
                let pairs = [
                    BinarySet::singleton(Value(0)),
                    BinarySet::singleton(Value(1)),
                    BinarySet::BOTH,
                ];
                pairs.map(|pair| Message::Conf(self.round, pair)).to_vec()
            }
            Some(_) => values.map(|value| Message::Aux(self.round, value)).to_vec(),
            None => Vec::new(),
        };
        // A process that decides before it starts names round 0 in its TERM.
        messages.extend(values.map(|value| Message::Term(Round(0), value)));
        for round in (1..=self.round.0.max(1).saturating_add(1).min(last)).map(Round) {
            messages.extend(values.map(|value| Message::Bval(round, value)));
            messages.extend(values.map(|value| Message::Term(round, value)));
        }
        messages
    }
}

const CONFIRM: Parameter = Parameter {
    key: "conf",
    values: &["yes", "no"],
    text: "whether sets are confirmed before the coin; no: as published, not live if the coin \
        leaks",
};

fn claims() -> Vec<Claim> {
    let claim = |requirement| {
        Claim::new(requirement, Faults::Byzantine, Bound::THIRD).timed(Timing::Asynchronous)
    };
    let safe = |requirement| claim(requirement).over(Links::Lossy);
    [
        safe("agreement").breaks(&[(3, 1)]),
        safe("uniform-agreement"),
        safe("irrevocability"),
        safe("integrity"),
        safe("weak-integrity"),
        claim("termination").breaks(&[(3, 1)]),
    ]
    .into()
}
