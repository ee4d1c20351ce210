//! Raft: a strong leader, elected for a term, replicates its log to the followers.
//!
//! Problem: replicated log. Source: Ongaro, Ousterhout 2014 (rules are named after its sections);
//! Ongaro 2014, the thesis (sections with a T). Resilience: safe with any number of crashes and
//! restarts, and with lost and duplicated messages, provided that stable storage survives; live
//! once a majority (n > 2f) is up and one leader is uncontended.
//!
//! A leader needs votes from a majority, and each process votes once per term, so a term has at
//! most one leader. A leader commits an entry of its own term, and with it all earlier entries,
//! once a majority has stored it. Every later leader is also elected by a majority. The two
//! majorities share a process that has the entry, and a leader's log is at least as up to date as
//! those of its voters. So every later leader has the entry, and it is never overwritten.
//!
//! What differs: an entry holds a batch of consecutive commands of one client. A voter also votes
//! for a candidate whose log is behind, and sends it the missing entries. The winner adopts the
//! most up-to-date log of its voters (decision 0015), so any process that reaches a majority can
//! lead. Entries are applied as soon as they are committed, so commitIndex equals lastApplied. When
//! all followers have applied the whole log, the leader announces that it is quiescing and stops
//! its heartbeats. The variants in the catalogue each omit some of this.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | RequestVote | candidate | members | an election starts; as PreVote, before it |
//! | Vote | voter | candidate | answers both, with the entries that the candidate lacks |
//! | AppendEntries | leader | followers | new entries; without entries, a heartbeat |
//! | AppendAccepted, AppendRejected | follower | leader | answer it |
//! | InstallSnapshot | leader | follower | the entries that it needs were deleted |
//! | Forward, Submit | client | leader | commands that it has stored, or keeps in memory |
//! | ReadIndex, ReadIndexReply | client | leader | a read, and the index to wait for |
//! | TransferLeadership, TimeoutNow | any, leader | leader, any | leadership is handed over |
//! | ChangeMembers, ChangeResult | any, leader | leader, any | a membership change |
//! | FindLeader, Removed | any | members | a process without a vote hears no leader |

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Context, Cost, Data, Description, Domain, Group, Process, Protocol, Reflect, Renamed, Request,
    Setup, Value, mutants, rules,
};
use quorate_problems::{LogRequest, Payload, ReplicatedLog};

mod client;
mod commit;
mod data;
mod description;
mod election;
mod follower;
mod leader;
mod membership_change;
mod monitor_outputs;
mod obsolete;
mod reads;
mod snapshots;
mod transfer;
mod variants;
mod volatile_commands;

pub use self::data::config::Config;
pub use self::data::ids::{ReplyTag, RequestId};
pub use self::data::members::{ActiveClusterConfig, ClusterConfig, MemberRole};
pub use self::data::message::{AppendEntries, Message, VoteRequest, VoterLogSuffix};
pub use self::data::pending::OutstandingMembershipChanges;
pub use self::data::persistent::{LogEntry, LogId, PersistentState, Record, Snapshot};
pub use self::data::scripted_changes::ScriptedMembershipChange;
pub(in crate::log) use self::data::scripted_changes::parse_script as changes;
pub use crate::log::batch::{AppliedCommands, CommandBatch};
pub use crate::log::heartbeat_backoff::HeartbeatMode;
pub use description::{configure, describe};
pub use election::CandidateState;
pub use leader::{FollowerProgress, LeaderState};
pub use reads::ClientReadState;
pub use variants::{PlainRaft, RaftVariant, RaftWithoutPreVote, SingleServerChangeRaft};

rules! {
    TERM = "5.1 term": "If a message has a later term, then store that term, become a follower, \
        and clear votedFor.";
    STALE = "5.1 stale": "If a request has an earlier term, then reject it, and return the current \
        term.";
    TIMEOUT = "5.2 timeout": "If no leader is heard within a random election timeout, then start \
        an election.";
    CAMPAIGN = "5.2 stand": "To start an election, increment the term, vote for yourself, store \
        both, reset the election timer, and send RequestVote to all members.";
    VOTE = "5.2 vote": "If you have voted for no other candidate in this term, then you may grant \
        the vote. If you grant it, then store votedFor and reset the election timer before you \
        answer.";
    LOG_UP_TO_DATE = "5.4.1 log": "If the candidate's log is less up to date than yours, then \
        refuse the vote. A log is less up to date if its last term is earlier, or if that term is \
        the same and the log is shorter. This is the paper's rule, which raft-plain follows. A \
        variant that has the rule offer follows that rule instead.";
    BECOME_LEADER = "5.2 lead": "If a quorum has voted for you, then become leader. For each \
        follower, set nextIndex to your last index + 1, and matchIndex to 0. Append an empty entry \
        of the new term, and send it to all.";
    APPEND = "5.3 append": "If the leader gets commands, then it appends them to its log, stores \
        them, and sends them to all followers.";
    STORE = "5.3 store": "If the entry before the new ones matches, then store the new entries and \
        answer. Delete entries only from the first that differs.";
    REJECT_APPEND = "5.3 refuse": "If the entry before the new ones does not match, then reject \
        them, and return the first index of the term that you have there.";
    LOWER_NEXT_INDEX = "5.3 back": "If AppendEntries is rejected, then the leader lowers nextIndex \
        to where the logs may agree, but never below matchIndex.";
    MATCH = "5.3 match": "If AppendEntries is accepted in this term and membership, then the \
        leader raises matchIndex to the last entry of that message, and nextIndex to at least \
        matchIndex + 1.";
    COMMIT = "5.4.2 commit": "If a quorum has stored an entry of the leader's own term, then the \
        leader commits that entry and all entries before it.";
    FOLLOWER_COMMIT = "5.3 heard": "If the leader has committed more than you, then commit as \
        much, but only up to the last entry of its message.";
    APPLY = "5.3 apply": "Apply committed entries in the order of the log. If a command was \
        applied before, or its predecessor was not, then skip it.";
    HEARTBEAT = "5.2 beat": "The leader sends heartbeats, which carry its commit index.";
    RETRANSMIT = "5.3 repeat": "If a follower has not answered for a while, then the leader \
        retransmits its entries.";
    COMPACT = "7 compact": "If the log has enough entries, then store a snapshot and delete the \
        entries that it covers, in one write.";
    SEND_SNAPSHOT = "7 send": "If a follower needs entries that were deleted, then the leader \
        sends InstallSnapshot.";
    INSTALL = "7 install": "If a snapshot is ahead of the commit index, then install it. Keep the \
        rest of the log only if it continues the snapshot.";
    FORWARD = "8 forward": "If you get a client's command and do not lead, then forward the \
        command to the leader.";
    RETRY = "8 retry": "If a client's request has no answer after a while, then send it again.";
    QUIESCE = "rest": "If all followers have applied everything, then the leader says so and stops \
        its heartbeats. A follower that hears this expects no heartbeats.";
    READ = "T6.4 read": "If a read arrives, then the leader waits until an entry of its term is \
        committed, notes its commit index, and starts a round of heartbeats.";
    CONFIRM = "T6.4 confirm": "If a quorum has answered a round that began after the read arrived, \
        then the leader still leads, and returns the noted index.";
    ANSWER = "T6.4 answer": "If all entries up to the returned index are applied, then answer the \
        read.";
    TRANSFER = "T3.10 call": "To transfer leadership, the leader takes no more commands, brings \
        the target's log up to date, and sends TimeoutNow. It gives up after the shortest election \
        timeout.";
    TIMEOUT_NOW = "T3.10 called": "If the leader of this term sends TimeoutNow, then start an \
        election at once, without PreVote.";
    LATEST_CONFIG = "6 force": "Use the latest configuration in the log, even if it is not \
        committed. If it is deleted, then use the configuration before it.";
    REQUEST_CHANGE = "6 wish": "If you are asked to change the members, then ask the leader until \
        it confirms or refuses the change.";
    CATCH_UP = "T4.2.1 catch up": "The leader sends a new process the log in rounds. If a round \
        after the first takes less than the shortest election timeout, then the process may vote. \
        After ten such timeouts, the change is refused.";
    JOINT = "6 joint": "If an entry of this term and the previous change are committed, then \
        append the joint configuration. From then on, a quorum needs a majority of the old members \
        and a majority of the new members.";
    NEW_CONFIG = "6 new": "If the joint configuration is committed, then append the new \
        configuration.";
    SINGLE_CHANGE = "T4.1 one": "If an entry of this term and the previous change are committed, \
        and the change adds or removes at most one voter, then append the new configuration.";
    STEP_DOWN = "6 step down": "If the leader is not a voter in the committed configuration, then \
        it becomes a follower.";
    FIND_LEADER = "6 look": "If you hear no leader and may not start an election, then ask all \
        members who leads. The leader answers.";
    REJOIN = "6 anew": "If a message is the first of a new membership, then start with an empty \
        log. Do not vote until your log has the entries that were committed at that time.";
    CHECK_QUORUM = "T6.2 quorum": "If no quorum has answered for the shortest election timeout, \
        then the leader becomes a follower.";
    LEASE = "T6.4.1 lease": "If a quorum of followers answered a recent heartbeat, then serve the \
        read at once, unless leadership is being transferred or the leader has been silent since.";
    IGNORE_VOTE_REQUEST = "T4.2.3 stick": "If a leader was heard a short while ago, then ignore \
        RequestVote and its term.";
    OFFER_LOG = "offer": "If a candidate's log is behind, then do not refuse as in 5.4.1, but vote \
        for it and send it the entries that it lacks. Refuse only if your log has an entry of the \
        candidate's term. This rule is not in the paper.";
    ADOPT = "adopt": "If you have won an election, then take over the most up-to-date log among \
        your voters before you lead.";
    ASK_NEW_MEMBERS = "named": "If a vote names members that you have not asked, or a process with \
        a more up-to-date log asks for your vote, then ask those processes for their votes too.";
    PRE_VOTE = "T9.6 ask": "Before an election, send PreVote to ask who would vote for you.";
    GRANT_PRE_VOTE = "T9.6 would": "If no leader was heard for the shortest election timeout, and \
        you would grant the vote, then answer PreVote with yes.";
    REJECT_REMOVED = "shun": "If a removed process asks for a vote, then refuse, and tell it that \
        it was removed. It starts no election until it hears from a leader.";
}

mutants! {
    HALF_QUORUM = "half-quorum" breaks COMMIT: "commits what one process fewer than a quorum has \
        stored", "";
    ANY_TERM = "any-term" breaks COMMIT: "commits entries of earlier terms by counting \
        copies", "Ongaro, Ousterhout 2014, figure 8";
    VOTES_TWICE = "votes-twice" breaks VOTE: "votes for every candidate of a term", "";
    UNSTORED_VOTE = "unstored-vote" breaks VOTE: "votes without storing for whom", "";
    FORGETS_VOTE = "forgets-vote" breaks VOTE: "forgets its vote when it becomes a follower in the \
        same term",
        "akka-raft 56; hazelcast 16643; camunda 5356; CCF 8094";
    ANY_LOG = "votes-for-any-log" breaks LOG_UP_TO_DATE, OFFER_LOG: "votes without comparing the \
        candidate's log with its own, and so sends no entries with its vote either", "";
    STAYS_LEADER = "stays-leader" breaks TERM: "stores the later term of a message, and goes on \
        leading in it", "";
    IGNORES_OFFER = "ignores-offer" breaks ADOPT: "leads with its own log although a vote brought \
        a more up-to-date one", "";
    LOWEST_OFFER = "lowest-offer" breaks ADOPT: "adopts the least up-to-date log of its voters", "";
    ALWAYS_TRUNCATES = "cuts" breaks STORE: "deletes all entries after those of a message, also if \
        they match", "Ongaro, Ousterhout 2014, 5.3, on what a follower must not do";
    ANSWERS_END = "answers-end" breaks STORE: "answers with its last index in place of the last \
        index of the message", "CCF, in Howard and others 2025; rabbitmq/ra 637";
    UNCHECKED = "unchecked" breaks REJECT_APPEND: "appends entries without comparing the entry \
        before them", "";
    ACCEPTS_STALE = "heeds-earlier" breaks STALE: "accepts AppendEntries of an earlier term", "";
    COMMITS_ALL = "commits-all" breaks FOLLOWER_COMMIT: "commits up to the leader's commit index, \
        also beyond the entries of the message", "";
    ANY_ANSWER = "any-answer" breaks MATCH: "counts answers that were given to an earlier \
        leader", "hashicorp/raft 666; Specula 2026, on handlers without a check of the term";
    GOES_BACK = "goes-back" breaks MATCH, LOWER_NEXT_INDEX: "lowers matchIndex when an old answer \
        arrives late", "raft.tla 18; raftos 25; eliben/raft 16";
    APPLIES_AGAIN = "applies-again" breaks APPLY, APPEND: "appends and applies a command each time \
        that it is sent", "";
    KEEPS_ABANDONED = "keeps-abandoned" breaks RETRY: "goes on sending a command after its client \
        has timed out", "";
    COUNTS_NO = "counts-refusals" breaks BECOME_LEADER: "counts a refused vote",
        "openraft, pull request 1220";
    READS_AT_ONCE = "reads-at-once" breaks CONFIRM: "answers a read without asking a quorum \
        whether it still leads", "Ongaro 2014, 6.4; etcd 20418";
    OLD_ROUND = "old-round" breaks READ: "counts answers to an earlier round of \
        heartbeats", "etcd-io/raft 397";
    READS_BEFORE_TERM = "reads-before-term" breaks READ: "reads before an entry of its term is \
        committed", "etcd 7331";
    KEEPS_LEASE = "keeps-lease" breaks LEASE: "answers reads from its lease after it has sent \
        TimeoutNow", "openraft 1747; etcd-io/raft 99";
    OLD_LEASE = "old-lease" breaks LEASE: "renews its lease with answers from before a silence", "";
    NO_VOTE_LEASE = "unstuck" breaks IGNORE_VOTE_REQUEST: "votes although it heard a leader a \
        short while ago", "";
    NO_LEASE_ON_RESTART = "unstuck-back" breaks IGNORE_VOTE_REQUEST: "forgets in a crash that it \
        may have heard a leader", "";
    ANY_SESSION = "any-session" breaks MATCH: "counts answers that were given in an earlier \
        membership", "raft-rs 571; etcd-io/raft 349";
    CONFIG_WHEN_APPLIED = "members-when-applied" breaks LATEST_CONFIG: "uses a new configuration \
        only once it is applied", "";
    UNDOES_MORE = "undoes-more" breaks LATEST_CONFIG: "returns too far when a configuration is \
        deleted from its log: to the last one that it knows to be committed",
        "scylladb 30984; canonical/raft 250";
    NEW_MAJORITY_ONLY = "one-half" breaks JOINT: "needs a majority of the new members only", "";
    NEW_CONFIG_EARLY = "new-early" breaks NEW_CONFIG: "appends the new configuration before the \
        joint one is committed", "";
    NO_CATCH_UP = "no-gate" breaks CATCH_UP: "lets new processes vote before they have the log", "";
    COUNTS_FIRST = "counts-first" breaks CATCH_UP: "counts a round that began before the new \
        process had answered", "";
    VOTES_EMPTY = "votes-empty" breaks REJOIN: "votes with an empty log after a removal", "";
    HEEDS_REMOVED = "heeds-removed" breaks REJECT_REMOVED: "votes for processes that were removed",
        "";
    KEEPS_TERM = "keeps-term" breaks PRE_VOTE: "repeats its PreVote in the same term after a \
        refusal from a later one", "openraft 1796";
    NON_VOTER_CAMPAIGNS = "stands-outside" breaks TIMEOUT: "starts elections although it is not a \
        voter", "";
    NO_CHECK_QUORUM = "leads-unheard" breaks CHECK_QUORUM: "goes on as the leader although no \
        quorum answers", "Ongaro, Ousterhout 2014; found by Jensen, Howard, Mortier 2021";
}

/// A timer of Raft.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when no leader has been heard for the election timeout.
    Election,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
    /// Fires when this process's unanswered client requests are to be sent again.
    Retry,
    /// Fires when commands have waited long enough to fill a batch.
    Linger,
    /// Fires when a leader's read lease must have expired, so that this process may vote for
    /// another candidate.
    VoteLease,
    /// Fires when the commit index is to be stored.
    StoreCommit,
}

impl Renamed for Timer {}

/// The role of a Raft server, with the state that only this role needs.
#[derive(Clone, Data)]
#[expect(
    clippy::large_enum_variant,
    reason = "there is only one value per server, and a leader accesses it constantly"
)]
pub enum Role<C: Payload = Value> {
    /// The server follows a leader, or waits for one.
    Follower,
    /// The server is a candidate that collects votes or pre-votes.
    Candidate(CandidateState<C>),
    /// The server is the leader of the current term.
    Leader(LeaderState<C>),
}

/// The volatile state of a Raft server, which also acts as a client of the log.
#[derive(Clone, Data)]
pub struct Raft<C: Payload = Value> {
    role: Role<C>,
    /// The current term, cached from stable storage.
    term: u32,
    /// The leader of the current term, if known.
    leader: Option<Process>,
    /// True if CheckQuorum is on and a leader was heard within the minimum election timeout. It is
    /// cleared when the leader quiesces.
    leader_recently_heard: bool,
    /// True while a leader may hold a read lease that relies on this process not voting. That
    /// includes a leader that was last heard before this process restarted.
    in_vote_lease: bool,
    /// The factor by which the election timeout is stretched, or 0 while no heartbeats are
    /// expected.
    timeout_multiplier: u32,
    /// The commit index, which is also the last applied index.
    commit: u64,
    /// The number of applied commands. An entry that executes no command counts as one.
    applied_count: u64,
    /// The deduplication table of applied commands.
    applied_commands: AppliedCommands,
    /// The last applied command, which is the value that a read returns.
    last_command: Option<C>,
    /// The cluster configuration in effect: the latest one in the log.
    active_config: ActiveClusterConfig,
    forwarding: client::Forwarding,
    commands: volatile_commands::VolatileCommands<C>,
    reads: ClientReadState,
    changes: OutstandingMembershipChanges,
}

type Cx<'a, C> = Context<'a, Raft<C>>;

impl<C: Payload> Protocol for Raft<C> {
    type Problem = ReplicatedLog<C>;
    type Config = Config;
    type Message = Message<C>;
    type Timer = Timer;
    type Stable = PersistentState<C>;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.term
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        let mut new = Self::replay(cx);
        new.abandon_earlier_commands(cx);
        if new.term > 0 && !cx.has_mutation(NO_LEASE_ON_RESTART) {
            new.start_vote_lease(cx);
        }
        new.reset_election_timer(cx);
        if new.has_pending(cx) {
            cx.set_timer(Timer::Retry, Self::retry_ticks(cx));
        }
        if new.term == 0 && cx.config.leader == cx.me {
            new.campaign(cx);
        }
        new
    }

    fn on_input(&mut self, input: LogRequest<C>, cx: &mut Cx<'_, C>) {
        match input {
            LogRequest::Write(payload) if payload.is_in(cx.config.domain) => {
                self.propose(payload, cx)
            }
            LogRequest::Write(_) => {}
            LogRequest::Abandon(payload) => self.abandon(&payload, cx),
            LogRequest::Read => self.read(cx),
            LogRequest::Lead => self.request_leadership(cx),
            LogRequest::Change(change) => self.propose_change(change, cx),
            LogRequest::Vary => self.propose_any_change(cx),
        }
    }

    fn on_message(&mut self, from: Process, message: Message<C>, cx: &mut Cx<'_, C>) {
        if from.0 >= cx.group.n || from == cx.me {
            return;
        }
        match message {
            Message::AppendEntries(ref append) => self.on_append_entries(from, append, cx),
            Message::RequestVote(request) if request.pre => {
                self.on_request_pre_vote(from, request, cx)
            }
            Message::RequestVote(request) => self.on_request_vote(from, request, cx),
            Message::Vote { term, pre, granted, missing } => {
                self.on_vote(from, (term, pre), granted, missing, cx);
            }
            Message::AppendAccepted { term, reply_to, through, applied } => {
                if self.is_for_leader(term, cx) {
                    self.on_append_accepted(from, reply_to, (through, applied), cx);
                }
            }
            Message::AppendRejected { term, reply_to, at, conflict } => {
                if self.is_for_leader(term, cx) {
                    self.on_append_rejected(from, reply_to, at, conflict, cx);
                }
            }
            Message::InstallSnapshot { term, reply_to, snapshot } => {
                self.on_install_snapshot(from, (term, reply_to), &snapshot, cx);
            }
            Message::Forward { first, payloads } => {
                self.on_forward(from, first, payloads, cx);
            }
            Message::Submit { term, after, first, payloads } => {
                self.on_submit((term, after), CommandBatch { client: from, first, payloads }, cx);
            }
            Message::ReadIndex(request_id) => self.on_read_index(from, request_id, cx),
            Message::ReadIndexReply(request_id, index) => {
                self.on_read_index_reply(request_id, index, cx)
            }
            Message::TransferLeadership(term) => self.on_transfer_leadership(from, term, cx),
            Message::TimeoutNow(term) => self.on_timeout_now(from, term, cx),
            Message::ChangeMembers(term, request_id, change) => {
                self.on_change_members(from, (term, request_id), change, cx)
            }
            Message::ChangeResult(term, request_id, refused) => {
                self.on_change_result((term, request_id), refused, cx);
            }
            Message::Removed(last) => self.on_removed(last, cx),
            Message::FindLeader(last) => self.on_find_leader(from, last, cx),
        }
    }

    fn is_obsolete(&self, from: Process, message: &Message<C>) -> bool {
        self.is_obsolete_message(from, message)
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, C>) {
        match timer {
            Timer::Election => self.on_election_timeout(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::Retry => self.retry(cx),
            Timer::Linger if self.forwarding.waiting > 0 => self.forward_new(cx),
            Timer::Linger => self.flush(cx),
            Timer::StoreCommit => self.store_commit(cx),
            Timer::VoteLease => self.in_vote_lease = false,
        }
    }

    fn describe() -> Description {
        describe::<Raft>()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        configure::<Raft>(setup)
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest<C>>> {
        Request::cast(description::requests(setup, config, inputs))
    }

    /// Returns the time allowed for termination: thirty elections, each of which is uncontended
    /// with probability above 1/2. Eight more timeouts cover the first election, whose timeout may
    /// be stretched while the group is idle.
    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        let timeout_multiplier = 38 * u64::from(config.election_timeout + config.election_jitter);
        timeout_multiplier * config.heartbeat_interval_ticks
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        description::cost(group, config, inputs)
    }
}

impl<C: Payload> Raft<C> {
    /// Applies what the stable state shows to be committed, as a start does first. The only records
    /// of this are snapshots.
    pub fn replay(cx: &mut Context<'_, Self>) -> Self {
        let mut new = Self {
            role: Role::Follower,
            term: cx.stable().term,
            leader: None,
            leader_recently_heard: false,
            in_vote_lease: false,
            timeout_multiplier: 1,
            commit: 0,
            applied_count: 0,
            applied_commands: AppliedCommands::default(),
            last_command: None,
            active_config: ActiveClusterConfig { index: 0, members: cx.config.members.clone() },
            forwarding: client::Forwarding::default(),
            commands: volatile_commands::VolatileCommands::default(),
            reads: ClientReadState::after(cx.config.age),
            changes: OutstandingMembershipChanges::default(),
        };
        new.output_initial_members(cx);
        new.recover(cx);
        new
    }

    /// Returns true if this server is the leader of `term`, the term of a received reply. A later
    /// term makes it step down.
    fn is_for_leader(&mut self, term: u32, cx: &mut Cx<'_, C>) -> bool {
        if term > self.term {
            self.enter_term(term, None, cx);
        }
        let stale = term < self.term && !cx.has_mutation(ANY_ANSWER);
        !stale && matches!(self.role, Role::Leader(_))
    }

    /// Persists `term` and `voted_for`, and steps down if the term is new.
    fn enter_term(&mut self, term: u32, voted_for: Option<Process>, cx: &mut Cx<'_, C>) {
        if term > self.term {
            cx.cite(TERM);
            if cx.has_mutation(STAYS_LEADER) && matches!(self.role, Role::Leader(_)) {
                cx.output(quorate_problems::LogOutput::Leads { term });
            } else {
                self.step_down(cx);
            }
        }
        self.term = term;
        cx.persist(Record::Term(term, voted_for));
    }

    /// Erases the stored vote of the current term if the injected bug `forgets-vote` is active.
    /// Otherwise does nothing.
    fn forget_vote(&self, cx: &mut Cx<'_, C>) {
        if cx.has_mutation(FORGETS_VOTE) {
            cx.persist(Record::Term(self.term, None));
        }
    }

    /// Becomes a follower with no known leader.
    fn step_down(&mut self, cx: &mut Cx<'_, C>) {
        let was_leader = matches!(self.role, Role::Leader(_));
        if was_leader {
            cx.cancel_timer(Timer::Heartbeat);
            cx.cancel_timer(Timer::Linger);
        }
        self.role = Role::Follower;
        self.leader = None;
        self.forget_vote(cx);
        if was_leader || self.timeout_multiplier == 0 {
            self.reset_election_timer(cx);
        }
    }
}
