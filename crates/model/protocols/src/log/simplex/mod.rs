//! Simplex: a replicated log that tolerates traitors, with a new leader in each view.
//!
//! Problem: replicated log. Source: Chan, Pass 2023. Resilience: n > 3f traitors; safe under any
//! message behaviour and any restarts, and live after GST.
//!
//! | message | from, to | says |
//! | - | - | - |
//! | batch | an origin, the voters | these commands wait |
//! | proposal | the leader, all | this block, with my vote to notarize it |
//! | vote | a voter, the voters | notarize a block, finalize a block, or skip a view |
//! | certificate | anybody, all | a quorum has cast this vote |
//! | fetch, block | anybody | I lack this final block; here it is |
//! | snapshot | a voter, one that is far behind | I have dropped what you lack; this is the state |
//!
//! It is safe because a view has at most one notarized block, and never both a certificate to
//! finalize and one to skip. So no later block can pass a final one. An early vote to skip only
//! costs time.
//!
//! What differs from the paper (decision 0050): links may lose messages, so rules 8 to 10 repeat
//! and fetch. Certificates travel alone, not in proposals. Without work there are no blocks. A
//! leader that let a view time out is skipped at once in its next turns. The last processes may be
//! gateways, which submit commands and apply blocks, but do not vote.

mod batches;
mod chain;
mod cryptography;
mod data;
mod description;
mod lies;
mod stable;
mod voting;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    ByzantineContext, Context, Data, Description, Domain, Group, LieSpace, Mutation, Process,
    Protocol, Request, Setup, Value, mutants, rules,
};
use quorate_problems::{LogRequest, Payload, ReplicatedLog};
use quorate_threshold::QuorumSize;

pub use self::cryptography::{Cryptography, Keyring, Statement};
pub use self::data::{
    BATCH_WEIGHT_MAX, BLOCK_BATCHES_MAX, BLOCK_WEIGHT_MAX, Batch, Block, BlockId, BoundedList,
    Certificate, Checkpoint, Hash, Message, SIGNERS_MAX, Signature, Timer, View, Vote, VoteKind,
};
pub use self::stable::{Durable, Record};

rules! {
    ENTER = "1": "If a quorum has voted alike in your view or a later one, then enter the view \
        after that one.";
    PROPOSE = "2": "If you lead the view and have commands, then propose a block with them. Its \
        parent is the latest notarized block that only skipped views follow.";
    VOTE = "3": "If the first proposal of your view has a notarized parent, and each view between \
        them is skipped, then vote to notarize it.";
    NOTARIZED = "4": "If a quorum has voted to notarize a block, and you have not voted to skip \
        its view, then vote to finalize the block.";
    TIME_OUT = "5": "If your view times out, or the leader or f+1 voters ask to skip it, then vote \
        to skip it, unless you have voted to finalize its block.";
    FINAL = "6": "If a quorum has voted to finalize a block, then apply that block and its \
        ancestors. Apply each client's commands once, and in their order.";
    PASS_ON = "7": "If you get a new certificate, which is a quorum of equal votes, then send it \
        to all.";
    REPEAT = "8": "At intervals, retransmit your waiting commands, the certificate of the last \
        final block, and your votes and certificates since the latest notarized block.";
    FETCH = "9": "If a block is final and you lack it, then ask the voters for the block, and \
        check its hash.";
    INSTALL = "10": "If f+1 voters offer the same snapshot in place of dropped blocks, then \
        install it.";
}

mutants! {
    VIEWS_FALL = "views-fall" breaks ENTER: "enters the view after a certificate even if it is in \
        a later one", "ava-labs/Simplex, issue 322";
    SMALL_QUORUM = "small-quorum" breaks ENTER: "takes 2f+1 votes for a quorum, whatever n is",
        "commonwarexyz/monorepo, issue 733";
    ONE_CERTIFICATE = "one-certificate" breaks ENTER: "keeps only the first certificate of a \
        view, to notarize or to skip", "commonwarexyz/monorepo, issues 2137 and 2192";
    NO_EMPTY_BLOCK = "no-empty-block" breaks PROPOSE: "proposes nothing if all waiting batches are \
        in blocks that are notarized", "";
    VOTES_TWICE = "votes-twice" breaks VOTE: "votes for a second proposal of its view too", "";
    IGNORES_GAPS = "ignores-gaps" breaks PROPOSE, VOTE: "extends a block without certificates to \
        skip the views after it", "";
    FORGETS_VOTES = "forgets-votes" breaks VOTE: "handles messages after a restart without having \
        read its votes", "circlefin/malachite, issues 850 and 864";
    FINALIZE_AFTER_SKIP = "finalize-after-skip" breaks NOTARIZED: "votes to finalize a block \
        although it voted to skip its view", "";
    DEAF_AFTER_SKIP = "deaf-after-skip" breaks NOTARIZED: "ignores that a block is notarized once \
        it has voted to skip its view", "commonwarexyz/monorepo, issue 2695";
    SKIP_AFTER_FINALIZE = "skip-after-finalize" breaks TIME_OUT: "votes to skip a view although it \
        voted to finalize its block", "";
    NOTARIZED_IS_FINAL = "notarized-is-final" breaks FINAL: "applies a block as soon as it is \
        notarized", "";
    APPLIES_AGAIN = "applies-again" breaks FINAL: "applies a batch each time that a block has it",
        "bft-smart/library, issues 40 and 63";
    OWN_VOTE_LOST = "own-vote-lost" breaks REPEAT: "does not count its own stored votes after a \
        restart", "commonwarexyz/monorepo, issue 4275";
    NO_TIMER = "no-timer-after-restart" breaks TIME_OUT: "starts no timer after a restart in a \
        view in which it has voted", "ava-labs/Simplex, issue 328";
    WRONG_BLOCK = "wrong-block" breaks FETCH: "applies the block that it was sent in a view, \
        whichever the certificate names", "commonwarexyz/monorepo, issue 2107";
    ONE_SNAPSHOT = "one-snapshot" breaks INSTALL: "installs a snapshot that one voter offers", "";
}

/// The mutant with other quorums, and their size.
pub(crate) const MUTANT_QUORUM: (Mutation, QuorumSize) = (SMALL_QUORUM, |_, f| f * 2 + 1);

/// The immutable configuration of Simplex.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The processes that vote, from p0 on, and how many of them may lie. The others are gateways.
    pub voters: Group,
    /// The leader of view 1.
    pub first_leader: Process,
    /// The number of times that each process submits its input value as a command.
    pub writes_per_process: u64,
    /// The time after which a view with work is skipped, in ticks. It should exceed three message
    /// delays and three syncs.
    pub view_timeout_ticks: u64,
    /// How often the timeout doubles at most, while no block becomes final.
    pub doublings_max: u32,
    /// The interval of rule 8, in ticks.
    pub repeat_ticks: u64,
    /// The number of small blocks between two snapshots. Large blocks count as several.
    pub snapshot_blocks: u64,
    /// Whether commands wait for a batch while two of this origin are not applied. A command is
    /// then given up at a timeout or a restart, and the default payload must mean "do nothing".
    /// Otherwise each command is stored at once, as a batch of its own, and is never given up.
    pub lingers: bool,
    /// Whether a gateway stores the blocks that it applies at once, and a voter with rule 8 at the
    /// latest. Otherwise they wait for the next record.
    pub stores_finality: bool,
    /// The largest weight of a voter's batch. If gateways submit the work, a small limit keeps a
    /// traitor from filling the blocks.
    pub voter_batch_weight_max: usize,
    /// The hashes and signatures.
    pub cryptography: Cryptography,
}

impl Config {
    /// Returns the leader of a view.
    pub fn leader(&self, view: View) -> Process {
        let n = u64::from(self.voters.n.max(1));
        Process(((view.saturating_sub(1) % n + u64::from(self.first_leader.0)) % n) as u16)
    }

    fn is_voter(&self, process: Process) -> bool {
        process.0 < self.voters.n
    }

    /// Returns the largest weight of a batch of `origin`. It may have twice that in a block.
    fn batch_weight_max(&self, origin: Process) -> usize {
        if self.is_voter(origin) { self.voter_batch_weight_max } else { BATCH_WEIGHT_MAX }
    }
}

/// The votes of one kind in one view: for each voter the hash and the signature.
type Tally = BTreeMap<Process, (Hash, Option<Signature>)>;

/// The state of one process of Simplex.
#[derive(Clone, Default, Data)]
pub struct Simplex<C: Payload = Value> {
    view: View,
    /// The last block that is known to be final, and the last certificate that made one so.
    finalized: BlockId,
    finalization: Option<Certificate>,
    applied: Checkpoint,
    /// The weight of the blocks that were applied since the last snapshot.
    weight: u64,
    /// The certificates, own votes, votes of all, and first proposals of the views after
    /// `finalized`.
    certificates: BTreeMap<(View, VoteKind), Certificate>,
    voted: BTreeSet<Vote>,
    votes: BTreeMap<(View, VoteKind), Tally>,
    proposals: BTreeMap<View, Hash>,
    /// The known blocks, except those that are stored as final.
    blocks: BTreeMap<BlockId, Block<C>>,
    /// The batches that are not applied, by origin and first number.
    pool: BTreeMap<(Process, u64), Batch<C>>,
    /// Own commands that are in no batch yet.
    queue: VecDeque<C>,
    /// The final blocks that are not applied. Those that `blocks` lacks are being fetched.
    unapplied: BTreeSet<BlockId>,
    /// The snapshot that each voter has offered last.
    offers: BTreeMap<Process, Checkpoint>,
    /// At most f leaders that are skipped at once, each up to a view.
    suspects: Vec<(Process, View)>,
    /// The view for which the timer runs.
    timed: Option<View>,
    is_forked: bool,
}

type Cx<'a, C> = Context<'a, Simplex<C>>;

impl<C: Payload> Simplex<C> {
    /// Applies what the stable state shows to be final, as a start does first. It casts no vote.
    pub fn replay(cx: &mut Context<'_, Self>) -> Self {
        let mut new = Self::default();
        new.recover_chain(cx);
        new
    }

    /// Returns the current view.
    pub fn view(&self) -> View {
        self.view
    }

    /// Returns the view of the last block that is applied.
    pub fn applied_view(&self) -> View {
        self.applied.block.view
    }

    /// Returns the number of applied commands and no-ops.
    pub fn applied_slots(&self) -> u64 {
        self.applied.slots
    }

    /// Returns true if a final block does not extend the applied ones. More than f voters have
    /// then lied, and this process applies nothing more.
    pub fn is_forked(&self) -> bool {
        self.is_forked
    }

    /// Stores a record. Finality needs no sync of its own, so it is stored with the next record.
    fn persist(&mut self, record: Record<C>, cx: &mut Cx<'_, C>) {
        self.store_finality(cx);
        cx.persist(record);
    }

    /// Applies the rules that the state enables, until there is none.
    fn settle(&mut self, cx: &mut Cx<'_, C>) {
        let is_voter = cx.config.is_voter(cx.me);
        while self.seal_batch(cx)
            || is_voter && (self.propose(cx) || self.vote(cx) || self.skip_early(cx))
        {}
        if cx.config.stores_finality && !is_voter {
            self.store_finality(cx);
        }
        self.draw(cx);
        let waits = is_voter && self.has_work() && !self.has_voted(self.view, VoteKind::Skip);
        let timed = waits.then_some(self.view);
        if core::mem::replace(&mut self.timed, timed) == timed {
            return;
        }
        let doublings = self.view.saturating_sub(self.finalized.view).saturating_sub(2);
        let factor = (1 << doublings.min(cx.config.doublings_max.into())) + self.extra_timeouts();
        match waits {
            true => cx.set_timer(Timer::View, cx.config.view_timeout_ticks.saturating_mul(factor)),
            false => cx.cancel_timer(Timer::View),
        }
    }

    /// Sends again what may have been lost.
    fn repeat(&mut self, cx: &mut Cx<'_, C>) {
        cx.set_timer(Timer::Repeat, cx.config.repeat_ticks);
        if cx.config.stores_finality {
            self.store_finality(cx);
        }
        if let Some(certificate) = &self.finalization {
            send(Audience::All, &Message::Certificate(certificate.clone()), cx);
        }
        // Once all know the latest notarized block, no proposal needs what came before it.
        let notarized = self.certificates.keys().rfind(|(_, kind)| *kind == VoteKind::Notarize);
        let first = notarized.map_or(0, |(view, _)| *view);
        for certificate in self.certificates.values().filter(|it| it.vote.view >= first) {
            send(Audience::Voters, &Message::Certificate(certificate.clone()), cx);
        }
        for vote in self.voted.iter().filter(|vote| vote.view >= first) {
            if !self.certificates.contains_key(&(vote.view, vote.kind)) {
                let message = Message::Vote(*vote, cx.config.cryptography.sign(*vote));
                send(Audience::Voters, &message, cx);
            }
        }
        // The others may have no work, and then would not join in skipping the view.
        let waits = self.has_voted(self.view, VoteKind::Skip);
        for batch in self.pool.values() {
            if batch.origin == cx.me || waits && batch.first == self.applied.next(batch.origin) {
                send(Audience::Voters, &Message::Batch(batch.clone()), cx);
            }
        }
        self.fetch_again(cx);
    }
}

/// The receivers of a message, which never include its sender.
#[derive(Clone, Copy)]
enum Audience {
    Voters,
    Gateways,
    All,
}

fn send<C: Payload>(audience: Audience, message: &Message<C>, cx: &mut Cx<'_, C>) {
    let receivers = match audience {
        Audience::Voters => 0..cx.config.voters.n,
        Audience::Gateways => cx.config.voters.n..cx.group.n,
        Audience::All => 0..cx.group.n,
    };
    for to in receivers.map(Process) {
        if to != cx.me {
            cx.send(to, message.clone());
        }
    }
}

impl<C: Payload> Protocol for Simplex<C> {
    type Problem = ReplicatedLog<C>;
    type Config = Config;
    type Message = Message<C>;
    type Timer = Timer;
    type Stable = Durable<C>;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        u32::try_from(self.view).unwrap_or(u32::MAX)
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        let mut new = Self::replay(cx);
        if cx.config.lingers {
            new.empty_own_commands(|_| true, cx);
        }
        new.recover_votes(cx);
        new.repeat(cx);
        new.settle(cx);
        new
    }

    fn on_input(&mut self, input: LogRequest<C>, cx: &mut Cx<'_, C>) {
        let command = match input {
            LogRequest::Write(command) => command,
            LogRequest::Abandon(command) if cx.config.lingers => return self.abandon(&command, cx),
            _ => return,
        };
        if command.weight() <= cx.config.batch_weight_max(cx.me) {
            self.queue.push_back(command);
        }
        match cx.config.lingers {
            true => cx.set_timer(Timer::Linger, 0),
            false => self.settle(cx),
        }
    }

    fn on_message(&mut self, from: Process, message: Message<C>, cx: &mut Cx<'_, C>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        let is_voter = cx.config.is_voter(cx.me);
        match message {
            Message::Batch(batch) if is_voter => self.on_batch(batch, cx),
            Message::Proposal(block, hash, signature) => {
                self.on_proposal(from, block, (hash, signature), cx);
            }
            Message::Vote(vote, signature) if is_voter => self.on_vote(from, vote, signature, cx),
            Message::Certificate(it) if is_voter || it.vote.kind == VoteKind::Finalize => {
                self.on_certificate(it, cx);
            }
            Message::Fetch(block, applied) => self.on_fetch(from, block, applied, cx),
            Message::Block(block) => self.on_block(block, cx),
            Message::Snapshot(checkpoint) => self.on_snapshot(from, checkpoint, cx),
            _ => {}
        }
        self.settle(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, C>) {
        match timer {
            Timer::View => self.time_out(cx),
            Timer::Repeat => {
                cx.cite(REPEAT);
                self.repeat(cx);
            }
            Timer::Linger => {}
        }
        self.settle(cx);
    }

    fn is_obsolete(&self, from: Process, message: &Message<C>) -> bool {
        let is_decided = |vote: &Vote| {
            vote.view <= self.finalized.view
                || self.certificates.contains_key(&(vote.view, vote.kind))
        };
        match message {
            Message::Batch(batch) => batch.first < self.applied.next(batch.origin),
            Message::Proposal(Block { view, .. }, hash, _) => {
                *view <= self.applied_view()
                    || self.blocks.contains_key(&BlockId { view: *view, hash: *hash })
            }
            Message::Vote(vote, _) => {
                let tally = self.votes.get(&(vote.view, vote.kind));
                is_decided(vote) || tally.is_some_and(|tally| tally.contains_key(&from))
            }
            Message::Certificate(certificate) => is_decided(&certificate.vote),
            Message::Fetch(..) => false,
            Message::Block(block) => block.view <= self.applied_view(),
            Message::Snapshot(checkpoint) => checkpoint.block.view <= self.applied_view(),
            Message::Corrupted => true,
        }
    }

    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message<C>>,
    ) -> LieSpace<'a, Message<C>> {
        LieSpace::one_of(lies::lies(traitor, honest))
    }

    fn describe() -> Description {
        description::describe()
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        description::configure(setup)
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest<C>>> {
        let times = u32::try_from(config.writes_per_process).unwrap_or(u32::MAX);
        Request::cast(super::write_requests(times, setup, inputs))
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        description::recovery_ticks(group, config)
    }
}
