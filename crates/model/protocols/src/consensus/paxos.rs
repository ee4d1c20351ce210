//! Single-decree Paxos (the Synod protocol).
//!
//! Problem: consensus. Source: Lamport 1998; Lamport 2001, "Paxos made simple", 2.2 to 2.5.
//! Resilience: safe with any number of crashes and restarts, and with lost and duplicated messages,
//! provided that stable storage survives; terminates once a majority (n > 2f) is up and one
//! proposer runs uncontended.
//!
//! A value is chosen once a majority has accepted it in one ballot. A later proposer first asks a
//! majority what they have accepted. Two majorities intersect, so it learns of the chosen value. It
//! must propose the value with the highest reported ballot, which is the chosen one.
//!
//! A process is a proposer and an acceptor, which share no state. The proposer is also a learner.
//! Neither sees the name of a process or the size of the group, so one proof covers all sizes.
//! Acceptors report their votes to the monitors, because a value can be chosen although no process
//! knows it.
//!
//! What differs: accepting a ballot also raises the promise, which the paper leaves open and which
//! is needed with three or more ballots. An acceptor that rejects a ballot reports its promise, and
//! the proposer then gives up every smaller ballot. A process without a proposal asks for the
//! decision, and then runs a ballot to complete the ballots of others.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Composition, Cost, Data, DefaultSearch, Description, Epoch, Faults,
    Figure, Group, Lemma, Links, Parameter, ProofBounds, Setup, Snapshot, Stable, Timing, Value,
    WeakerAssumption, mutants, rules,
};
use quorate_problems::{ConsensusByVotes, VoteOrDecision};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{NoVoters, Voting, VotingContext, VotingHandlers, VotingPart};

use crate::quorum::majority;

rules! {
    PREPARE = "1a": "To propose, choose a ballot that was never used, store it, and send prepare \
        to all.";
    PROMISE = "1b": "If prepare arrives and no larger ballot was promised, then store a promise to \
        reject smaller ballots, and report the last accepted value with its ballot.";
    ACCEPT = "2a": "If a majority has promised, then ask all to accept the reported value with the \
        largest ballot. If none was reported, then take your own value.";
    ACCEPTED = "2b": "If accept arrives and no larger ballot was promised, then raise your promise \
        to its ballot, store the ballot and the value, and answer accepted.";
    REFUSE = "nack": "If a ballot is smaller than the promised one, then reject it, and return the \
        promised ballot.";
    CHOSEN = "learn": "If you hear that a majority has accepted a value in your current ballot, \
        then decide that value and tell all. With learn=all, any recent ballot counts.";
    LEARN_DECISION = "told": "If another process tells you which value is chosen, then decide that \
        value.";
    RETRY = "retry": "If there is no decision after a random time, then try again with a larger \
        ballot.";
    ASK = "ask": "If you time out and have nothing to propose, then ask the others which value is \
        chosen. At every second timeout, retry instead, to finish their ballots.";
    ANSWER = "answer": "If a process asks which value is chosen and you know it, then answer.";
}

mutants! {
    HALF_QUORUM = "half-quorum" breaks CHOSEN, ACCEPT: "takes n/2 processes, rounded down, for a \
        quorum", "";
    OWN_VALUE = "ignores-report" breaks ACCEPT: "asks all to accept its own value, whatever was \
        reported", "";
    LOWEST = "lowest-ballot" breaks ACCEPT: "takes the value of the smallest ballot reported", "";
    NO_PROMISE = "promise-not-stored" breaks PROMISE: "has forgotten its promise after a restart",
        "";
    NO_VOTE = "vote-not-stored" breaks ACCEPTED: "stores the ballot that it accepts, and not the \
        value", "";
    LATE_PROMISE = "late-promise" breaks ACCEPT: "lets a promise that comes late change the value: \
        it asks again, in the same ballot, for another one", "";
    ACCEPT_KEEPS_PROMISE = "accept-raises-nothing" breaks ACCEPTED: "accepts a ballot without \
        raising its promise to that ballot", "Lamport 2001, 2.2, read literally";
    MIXED_BALLOTS = "mixed-ballots" breaks CHOSEN: "counts acceptances of one value in different \
        ballots together", "";
    ONE_BALLOT = "one-ballot" breaks PROMISE, ACCEPTED: "stores one ballot for the promise and the \
        vote, so that a promise makes an old vote look new", "Moraru, Andersen, Kaminsky 2013 \
        (Egalitarian Paxos); found by Sutra 2019";
    HEEDS_SMALLER = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised, and lowers its promise to that ballot", "";
    SHARES_BALLOTS = "shares-ballots" breaks PREPARE: "numbers its ballots 1, 2, 3 without its own \
        id, so that two proposers can use the same one", "";
    REUSES_BALLOT = "reuses-ballot" breaks PREPARE: "forgets in a restart which ballots it has \
        used, and uses them again", "";
    HIDES_VOTE = "hides-vote" breaks PROMISE: "promises without reporting what it has accepted", "";
    NEVER_REJECTS = "never-rejects" breaks REFUSE: "ignores a ballot that is smaller than the \
        promised one, and sends no rejection", "";
    NEVER_RETRIES = "never-retries" breaks RETRY: "starts no ballot when its timer runs out", "";
}

/// An acceptor's vote: a ballot and the value accepted in it.
pub type Vote = (Ballot, Value);

/// The immutable configuration of single-decree Paxos.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The number of promises that a proposer needs.
    pub promises: Threshold,
    /// The number of votes that choose a value.
    pub votes: Threshold,
    /// The quorum of the mutant that takes half of the processes.
    half: Threshold,
    /// True if every process proposes immediately. Otherwise only the leader does, and the others
    /// first wait for their retry timeout.
    pub all_at_once: bool,
    /// True if acceptors send phase 2b messages to all processes, not only to the proposer.
    pub all_learn: bool,
    /// The time for which a proposer waits before it retries. It should exceed the five message
    /// delays that a ballot takes.
    pub retry_timeout_ticks: u64,
    /// True if acceptors tell the monitors of their votes, as `one-value-chosen` needs.
    pub reports_votes: bool,
}

/// What a proposer keeps in stable storage.
#[derive(Clone, Default, Data)]
pub struct ProposerDisk {
    /// The highest ballot that the proposer has used, or that a rejection has reported to it.
    pub highest: Ballot,
    /// The value that this process was asked to propose.
    pub proposal: Option<Value>,
    /// The value that this process knows to be chosen.
    pub chosen: Option<Value>,
}

/// A disk record of a proposer.
#[derive(Clone, Data)]
pub enum ProposerRecord {
    /// Stores the value that this process was asked to propose.
    Proposal(Value),
    /// Stores a ballot that all further ballots of the proposer will exceed.
    Highest(Ballot),
    /// Stores the value that is chosen.
    Chosen(Value),
}

impl Stable for ProposerDisk {
    type Record = ProposerRecord;

    fn apply(&mut self, record: &ProposerRecord) {
        match *record {
            ProposerRecord::Proposal(value) => self.proposal = Some(value),
            ProposerRecord::Highest(ballot) => self.highest = ballot,
            ProposerRecord::Chosen(value) => self.chosen = Some(value),
        }
    }
}

/// What an acceptor keeps in stable storage, which is all of its state.
#[derive(Clone, Default, Data)]
pub struct AcceptorDisk {
    /// The highest ballot promised. The acceptor rejects lower ballots.
    pub promised: Ballot,
    /// The acceptor's most recent vote.
    pub accepted: Option<Vote>,
}

/// A disk record of an acceptor.
#[derive(Clone, Data)]
pub enum AcceptorRecord {
    /// Stores the promise to reject lower ballots.
    Promised(Ballot),
    /// Stores the vote for a value in a ballot, which also raises the promise.
    Accepted(Ballot, Value),
}

impl Stable for AcceptorDisk {
    type Record = AcceptorRecord;

    fn apply(&mut self, record: &AcceptorRecord) {
        match *record {
            AcceptorRecord::Promised(ballot) => self.promised = ballot,
            AcceptorRecord::Accepted(ballot, value) => {
                self.promised = ballot;
                self.accepted = Some((ballot, value));
            }
        }
    }
}

/// A message of single-decree Paxos.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a: requests promises for a ballot.
    Prepare(Ballot),
    /// Phase 1b: a promise for the ballot, with the acceptor's most recent vote.
    Promise(Ballot, Option<Vote>),
    /// Phase 2a: asks acceptors to accept a value in a ballot.
    Accept(Ballot, Value),
    /// Phase 2b: the sender has accepted the value in the ballot.
    Accepted(Ballot, Value),
    /// A rejection: the rejected ballot, and the higher ballot that the sender has promised.
    Nack(Ballot, Ballot),
    /// Message that tells another process which value is chosen.
    Decided(Value),
    /// Message that asks another process for the chosen value.
    Ask,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot) => format!("prepare {ballot}"),
            Self::Promise(ballot, None) => format!("promise {ballot}"),
            Self::Promise(ballot, Some((at, value))) => {
                format!("promise {ballot} (accepted {at}: {})", name(*value))
            }
            Self::Accept(ballot, value) => format!("accept {ballot}: {}", name(*value)),
            Self::Accepted(ballot, value) => format!("accepted {ballot}: {}", name(*value)),
            Self::Nack(ballot, promised) => format!("reject {ballot} (promised {promised})"),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Ask => "decision request".into(),
        }
    }
}

/// The timer that makes a proposer retry with a higher ballot.
#[derive(Clone, Copy, Data)]
pub struct Retry;

/// The phase of the proposer's current ballot.
#[derive(Clone, Data)]
pub enum Phase {
    /// The proposer has no ballot under way.
    Idle,
    /// The proposer has sent Prepare (phase 1) and waits for a majority of promises.
    Preparing {
        /// Among the votes that acceptors reported in their promises, the one with the highest
        /// ballot.
        best: Option<Vote>,
    },
    /// The proposer has sent Accept (phase 2) and waits for a majority of votes.
    Accepting,
}

/// The sets of acceptors that a proposer counts.
#[derive(Clone, Copy, Data)]
pub enum Tally {
    /// The acceptors that have promised the proposer's current ballot.
    Promises,
    /// The acceptors whose votes (phase 2b messages) for a ballot and a value have arrived.
    Votes(Ballot, Value),
}

/// A Paxos process, which is a proposer and an acceptor.
pub type Paxos = Composition<Voting<Proposer>, Voting<Acceptor>>;

/// The part of a Paxos process that runs ballots, and learns which value is chosen.
#[derive(Clone, Data)]
pub struct Proposer {
    phase: Phase,
    /// The current or most recent ballot of this proposer, or a larger one that it has heard of.
    ballot: Ballot,
    /// True if this process is to ask for the decision at its next timeout, provided that it has no
    /// proposal. Such a process alternates between asking and running a ballot, and asks first.
    tried: bool,
    decided: Option<Value>,
}

/// The part of a Paxos process that promises and votes.
#[derive(Clone, Data)]
pub struct Acceptor;

type Cx<'a> = VotingContext<'a, Proposer>;

/// Returns the sizes of the quorums for promises and for votes. Any two must intersect.
fn quorums<'a>(cx: &Cx<'a>) -> (&'a Threshold, &'a Threshold) {
    let config = cx.config;
    if cx.has_mutation(HALF_QUORUM) {
        return (&config.half, &config.half);
    }
    (&config.promises, &config.votes)
}

impl Acceptor {
    /// The name of the figure with an acceptor's vote. The lab counts equal votes, to draw the
    /// moment at which a value is chosen. No process need ever know that moment.
    const VOTE: &'static str = "(vote)";

    fn on_prepare(ballot: Ballot, cx: &mut VotingContext<'_, Self>) {
        let AcceptorDisk { promised, mut accepted } = *cx.stable();
        if ballot < promised {
            return Self::reject(ballot, cx);
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(AcceptorRecord::Promised(ballot));
        }
        if cx.has_mutation(ONE_BALLOT) {
            accepted = accepted.map(|(_, value)| (promised, value));
        }
        if cx.has_mutation(HIDES_VOTE) {
            accepted = None;
        }
        cx.reply(Message::Promise(ballot, accepted));
    }

    fn on_accept((ballot, value): Vote, cx: &mut VotingContext<'_, Self>) {
        let promised = cx.stable().promised;
        if ballot < promised && !cx.has_mutation(HEEDS_SMALLER) {
            return Self::reject(ballot, cx);
        }
        cx.cite(ACCEPTED);
        cx.draw(Self::VOTE, || Figure::Text(format!("{} in ballot {ballot}", value.marked())));
        let is_new = cx.stable().accepted != Some((ballot, value));
        if is_new && cx.config.reports_votes && cx.is_monitored() {
            cx.output(VoteOrDecision::Vote(ballot, value));
        }
        match cx.has_mutation(NO_VOTE) {
            true => cx.persist(AcceptorRecord::Promised(ballot)),
            false => cx.persist(AcceptorRecord::Accepted(ballot, value)),
        }
        if cx.has_mutation(ACCEPT_KEEPS_PROMISE) {
            cx.persist(AcceptorRecord::Promised(promised));
        }
        let message = Message::Accepted(ballot, value);
        if cx.config.all_learn { cx.broadcast(message) } else { cx.reply(message) }
    }

    fn reject(ballot: Ballot, cx: &mut VotingContext<'_, Self>) {
        if cx.has_mutation(NEVER_REJECTS) {
            return;
        }
        cx.cite(REFUSE);
        cx.reply(Message::Nack(ballot, cx.stable().promised));
    }
}

impl VotingHandlers for Acceptor {
    type Problem = ConsensusByVotes;
    type Config = Config;
    type Message = Message;
    type Timer = Retry;
    type Stable = AcceptorDisk;
    type Tally = NoVoters;

    const ROUND_INVARIANT: bool = true;

    fn start(cx: &mut VotingContext<'_, Self>) -> Self {
        if cx.has_mutation(NO_PROMISE) {
            let voted = cx.stable().accepted.map(|(ballot, _)| ballot);
            cx.persist(AcceptorRecord::Promised(voted.unwrap_or_default()));
        }
        cx.draw("role", || Figure::Role("acceptor"));
        Self
    }

    fn on_message(&mut self, message: Message, cx: &mut VotingContext<'_, Self>) {
        match message {
            Message::Prepare(ballot) => Self::on_prepare(ballot, cx),
            Message::Accept(ballot, value) => Self::on_accept((ballot, value), cx),
            _ => {}
        }
    }
}

impl VotingPart<Voting<Proposer>> for Acceptor {
    fn receives(message: &Message) -> bool {
        matches!(message, Message::Prepare(_) | Message::Accept(..))
    }

    fn joint_lemmas() -> Vec<Lemma<Paxos>> {
        let text = "once a value is chosen, the highest vote in every majority is for that value";
        [Lemma::new(text, keeps_p2c)].into()
    }
}

/// Returns true if no majority would make a proposer ask for another value than one that is
/// chosen. That maintains the invariant P2c of Lamport 2001, 2.2.
fn keeps_p2c(all: &[Snapshot<Paxos>], group: Group) -> bool {
    let votes = || all.iter().map(|(_, disks)| disks.1.accepted);
    // A vote is the highest of some majority if a majority has no higher one.
    let is_highest =
        |own: &Option<Vote>| votes().filter(|other| other <= own).count() >= majority(group);
    all.iter().filter_map(|(_, disks)| disks.0.chosen).all(|chosen| {
        votes().filter(is_highest).all(|vote| vote.is_some_and(|(_, value)| value == chosen))
    })
}

/// Returns the first ballot above `above` that has no owner, so that every proposer can get it.
fn shared_ballot_above(above: Ballot, cx: &mut Cx<'_>) -> Ballot {
    let mut epoch = cx.epoch_above(Epoch::default());
    // A handler cannot turn a ballot into an epoch, so it counts up. It gives up after a while,
    // because a lie or a flipped bit can make `above` huge.
    for _ in 0..u16::MAX {
        if Ballot::from(epoch) > above {
            break;
        }
        epoch = cx.epoch_above(epoch);
    }
    epoch.into()
}

impl Proposer {
    fn prepare(&mut self, cx: &mut Cx<'_>) {
        cx.cite(PREPARE);
        cx.draw("role", || Figure::Role("proposer"));
        self.ballot = match cx.has_mutation(SHARES_BALLOTS) {
            true => shared_ballot_above(self.ballot, cx),
            false => cx.ballot_above(self.ballot),
        };
        cx.persist(ProposerRecord::Highest(self.ballot));
        Self::forget_voters(cx);
        self.phase = Phase::Preparing { best: None };
        cx.broadcast(Message::Prepare(self.ballot));
        self.retry_later(cx);
    }

    /// Drops the promises and votes of older ballots. Phase 1 of a new ballot discovers any chosen
    /// value.
    fn forget_voters(cx: &mut Cx<'_>) {
        if cx.config.all_learn || cx.has_mutation(MIXED_BALLOTS) {
            cx.voters(Tally::Promises).clear();
        } else {
            cx.clear_all_voters();
        }
    }

    /// Drops the votes that learn=all keeps across a retry, once phase 1 has ended. Otherwise a
    /// long duel would leave a count behind for each of its ballots.
    fn forget_old_votes(cx: &mut Cx<'_>) {
        if cx.config.all_learn && !cx.has_mutation(MIXED_BALLOTS) {
            cx.clear_all_voters();
        }
    }

    /// Sets the retry timer with a random backoff, so that duelling proposers eventually separate.
    fn retry_later(&mut self, cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff(Retry, cx.config.retry_timeout_ticks);
    }

    fn on_promise(&mut self, ballot: Ballot, vote: Option<Vote>, cx: &mut Cx<'_>) {
        let Phase::Preparing { best } = &mut self.phase else { return };
        if self.ballot != ballot || !cx.voters(Tally::Promises).add_sender() {
            return;
        }
        *best = match cx.has_mutation(LOWEST) {
            true => (*best).into_iter().chain(vote).min(),
            false => (*best).max(vote),
        };

        let (quorum, _) = quorums(cx);
        let mut promised = cx.voters(Tally::Promises);
        promised.draw(quorum, || format!("promises for {ballot}"));
        if !promised.has_reached(quorum) {
            return;
        }

        let (reported, own) = (best.map(|(_, value)| value), cx.stable().proposal);
        let chosen = if cx.has_mutation(OWN_VALUE) { own.or(reported) } else { reported.or(own) };
        let Some(value) = chosen else {
            // No vote was reported and this process has no input, so there is nothing to propose.
            self.phase = Phase::Idle;
            return cx.voters(Tally::Promises).clear();
        };

        cx.cite(ACCEPT);
        if !cx.has_mutation(LATE_PROMISE) {
            self.phase = Phase::Accepting;
            cx.voters(Tally::Promises).clear();
            Self::forget_old_votes(cx);
        }
        cx.broadcast(Message::Accept(ballot, value));
    }

    fn on_accepted(&mut self, (ballot, value): Vote, cx: &mut Cx<'_>) {
        let is_mixed = cx.has_mutation(MIXED_BALLOTS);
        let is_awaited = ballot == self.ballot || cx.config.all_learn || is_mixed;
        if self.decided.is_some() || !is_awaited {
            return;
        }
        let counted = if is_mixed { Ballot::default() } else { ballot };
        let (_, quorum) = quorums(cx);
        let mut voted = cx.voters(Tally::Votes(counted, value));
        voted.add_sender();
        voted.draw(quorum, || match is_mixed {
            true => "accepted, in any ballot, by".into(),
            false => format!("{ballot} accepted by"),
        });
        if !voted.has_reached(quorum) {
            return;
        }

        cx.cite(CHOSEN);
        if !cx.config.all_learn {
            cx.send_to_others(Message::Decided(value));
        }
        self.decide(value, cx);
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.phase = Phase::Idle;
        cx.clear_all_voters();
        self.decided = Some(value);
        cx.persist(ProposerRecord::Chosen(value));
        cx.cancel_timer(Retry);
        cx.output(VoteOrDecision::Decision(value));
    }

    fn on_nack(&mut self, promised: Ballot, cx: &mut Cx<'_>) {
        if promised <= self.ballot || self.decided.is_some() {
            return;
        }
        self.ballot = promised;
        cx.persist(ProposerRecord::Highest(promised));
        Self::forget_voters(cx);
        Self::forget_old_votes(cx);
        if core::mem::replace(&mut self.phase, Phase::Idle) != Phase::Idle {
            self.retry_later(cx);
        }
    }
}

impl VotingHandlers for Proposer {
    type Problem = ConsensusByVotes;
    type Config = Config;
    type Message = Message;
    type Timer = Retry;
    type Stable = ProposerDisk;
    type Tally = Tally;

    const ROUND_INVARIANT: bool = true;

    fn ballot(&self) -> Ballot {
        self.ballot
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let ProposerDisk { highest, chosen: decided, .. } = *cx.stable();
        let ballot = if cx.has_mutation(REUSES_BALLOT) { Ballot::default() } else { highest };
        let mut new = Self { phase: Phase::Idle, ballot, tried: true, decided };
        match decided {
            // The crash may have come between the record and the output.
            Some(value) => cx.output(VoteOrDecision::Decision(value)),
            None => new.retry_later(cx),
        }
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if cx.stable().proposal.is_some() {
            return;
        }
        cx.persist(ProposerRecord::Proposal(input));
        let first = cx.config.all_at_once || cx.is_special();
        if first && self.decided.is_none() {
            self.prepare(cx);
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare(_) | Message::Accept(..) => {}
            Message::Promise(ballot, vote) => self.on_promise(ballot, vote, cx),
            Message::Accepted(ballot, value) => self.on_accepted((ballot, value), cx),
            Message::Nack(_, promised) => self.on_nack(promised, cx),
            Message::Decided(value) => {
                if self.decided.is_none() {
                    cx.cite(LEARN_DECISION);
                    self.decide(value, cx);
                }
            }
            Message::Ask => {
                if let Some(value) = self.decided {
                    cx.cite(ANSWER);
                    cx.reply(Message::Decided(value));
                }
            }
        }
    }

    fn on_timer(&mut self, Retry: Retry, cx: &mut Cx<'_>) {
        if self.decided.is_some() {
            return;
        }
        let asks = cx.stable().proposal.is_none() && self.tried;
        self.tried = !asks;
        if asks {
            cx.cite(ASK);
            cx.send_to_others(Message::Ask);
            self.retry_later(cx);
        } else if cx.has_mutation(NEVER_RETRIES) {
            self.retry_later(cx);
        } else {
            cx.cite(RETRY);
            self.prepare(cx);
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["synod", "single-decree-paxos"],
            title: "a majority promises, a majority accepts: one value is chosen",
            source: "Lamport 1998; Lamport 2001, 2.2 to 2.5",
            notes: "Two duelling proposers can pre-empt each other for ever, so that nothing is \
                decided (set start=all and choose the schedule). A chosen value stays chosen \
                whatever happens, provided that stable storage survives.\n\n\
                Where lecture notes say \"up to n/2 failures\", read: fewer than n/2. \"No \
                coordinator\" means no fixed one: a leader is needed only for termination.\n\n\
                Accepting a ballot raises the promise. In the literal reading of the 2001 paper it \
                does not, and agreement fails with three ballots.\n\n\
                --set patience=TICKS sets how long a proposer waits before it retries. \
                --set quorum=FORMULA replaces the majority n/2+1. --set promises=FORMULA and --set \
                votes=FORMULA replace it in one phase: only a quorum of promises and one of votes \
                must intersect (Howard, Malkhi, Spiegelman 2016, Flexible Paxos).",
            fields: &["promised", "accepted"],
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds {
                rounds: 1,
                proposers: Some(3),
                timeouts: Some(2),
                retries: None,
                ..ProofBounds::RECOVERING
            },
            default_search: Some(DefaultSearch {
                inputs: "0,1,-",
                settings: &[("start", "all")],
                ..DefaultSearch::WHOLE
            }),
            bound: Bound::HALF,
            rounds: "5 delays",
            messages: "5(n-1); (n-1)(n+3) if all learn",
            special: Some("leader"),
            parameters: &[START, LEARN],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("start", &["all"]), ("learn", &["all"])],
            ..Description::new("paxos")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[START, LEARN], &["patience", "quorum", "promises", "votes"])?;
        let default_timeout = 6 * setup.delay_ticks;
        let threshold = |key| match setup.text(key).or(setup.text("quorum")) {
            Some(formula) => formula.parse(),
            None => Ok(Threshold::majority()),
        };
        Ok(Config {
            promises: threshold("promises")?,
            votes: threshold("votes")?,
            half: "n/2".parse()?,
            all_at_once: setup.choice(&START)? == "all",
            all_learn: setup.choice(&LEARN)? == "all",
            retry_timeout_ticks: setup.number("patience", default_timeout, 1, 1 << 40)?,
            reports_votes: setup.auxiliary_outputs,
        })
    }

    /// Returns the time allowed for termination: sixty ballots, each of which is uncontended with
    /// probability above 1/2.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        60 * config.retry_timeout_ticks * (1 + 2 * u64::from(group.n))
    }

    fn cost(group: Group, config: &Config, input_of_leader: Option<Value>) -> Option<Cost> {
        let has_majorities = [&config.promises, &config.votes] == [&Threshold::majority(); 2];
        if config.all_at_once || input_of_leader.is_none() || !has_majorities {
            return None;
        }
        let n = u64::from(group.n);
        Some(match config.all_learn {
            _ if n == 1 => Cost { rounds: 0, messages: 0 },
            true => Cost { rounds: 4, messages: (n - 1) * (n + 3) },
            false => Cost { rounds: 5, messages: 5 * (n - 1) },
        })
    }
}

const START: Parameter = Parameter {
    key: "start",
    values: &["leader", "all"],
    text: "who proposes at once: the leader (the others after a timeout), or all (they duel)",
};

const LEARN: Parameter = Parameter {
    key: "learn",
    values: &["proposer", "all"],
    text: "who receives the acceptors' votes: the proposer, which then tells all; or all",
};

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let uniform = safe("uniform-agreement").breaks_under(&[(WeakerAssumption::LossyDisks, (3, 1))]);
    // Proposers that retry before a round trip is over interrupt each other for ever.
    let decided = Claim::new("termination", Faults::Crash, Bound::HALF)
        .unless(&[("patience", "")])
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(2, 1), (4, 2)]);
    [
        safe("agreement"),
        uniform,
        safe("irrevocability"),
        safe("validity-proposed"),
        safe("one-value-chosen"),
        decided,
    ]
    .into()
}
