//! Raft: a strong leader, elected in terms, has all logs become its own.
//!
//! Problem: replicated log. Source: Ongaro, Ousterhout 2014 (rules named by its sections); Ongaro
//! 2014, the thesis (sections with a T). Resilience: safe with any number of crashes and restarts,
//! lost and repeated messages, as long as disks remember; applies all once a majority, n > 2f, is
//! up and one leader is left alone.
//!
//! Leaders: a majority elects one, and everybody votes once in a term, so a term has one leader at
//! most. Logs: a leader commits an entry of its own term once a majority has stored it, and with it
//! all entries before. Each later leader is elected by a majority too. The two share a process that
//! has the entry, and a leader's log is at least as up to date as those of its voters: so it has
//! the entry, and nobody ever overwrites it.
//!
//! What differs: an entry holds a batch, commands of one process that follow each other. A vote is
//! granted to a candidate whose log is behind too, and brings it what it lacks; it leads with the
//! most up to date log of those who voted (decision 0015), so that whoever reaches a majority can
//! lead. The index of what is committed is the index of what is applied. A leader whose followers
//! all have applied all falls silent, and says so before. Each form of the protocol in the
//! catalogue leaves some of this out.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | RequestVote | candidate | members | an election starts; as PreVote, before it |
//! | Vote | voter | candidate | answers both, with the entries that the candidate lacks |
//! | AppendEntries | leader | followers | new entries; without entries, a heartbeat |
//! | AppendAccepted, AppendRejected | follower | leader | answer it |
//! | InstallSnapshot | leader | follower | the entries that it needs were deleted |
//! | Forward, Reply | client | leader | a command, and the result of one that came twice |
//! | ReadIndex, ReadIndexReply | client | leader | a read, and the index to wait for |
//! | TransferLeadership, TimeoutNow | any, leader | leader, any | leadership is handed over |
//! | ChangeMembers, ChangeResult | any, leader | leader, any | members come or go |
//! | FindLeader, Removed | any | members | a process without a vote hears no leader |

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Context, Cost, Data, Description, Domain, Group, Process, Protocol, Renamed, Request, Setup,
    Value, mutants, rules,
};
use quorate_problems::{Call, Payload, ReplicatedLog};

mod change;
mod client;
mod commit;
mod data;
mod election;
mod follower;
mod forms;
mod leader;
mod listed;
mod observed;
mod obsolete;
mod reads;
mod sessions;
mod snapshots;
mod transfer;
mod witness;

pub use self::data::config::Config;
pub use self::data::ids::{ReplyTo, RequestId};
pub use self::data::members::{ActiveConfig, Members, Part};
pub use self::data::message::{AppendEntries, Message, MissingLog, VoteRequest};
pub use self::data::pending::OpenChanges;
pub use self::data::persistent::{Entry, LogId, PersistentState, Record, Snapshot};
pub use self::data::script::Step;
pub(in crate::log) use self::data::script::read as changes;
pub use self::data::session::{Reply, Session, Sessions};
pub use crate::log::batch::{Batch, Done};
pub use crate::log::pace::Pace;
pub use election::Election;
pub use forms::{Form, NoPreVote, Plain, SingleServer};
pub use leader::{LeaderState, Progress};
pub use listed::{configure, describe};
pub use reads::Reads;

rules! {
    TERM = "5.1 term": "a message has a later term: store that term, become a follower, and clear \
        the vote";
    STALE = "5.1 stale": "a request has an earlier term: reject it, and return the current term";
    TIMEOUT = "5.2 timeout": "no message from a leader within a random election timeout: start an \
        election";
    STAND = "5.2 stand": "start an election: increment the term, vote for oneself, store both, and \
        send RequestVote to all members";
    VOTE = "5.2 vote": "vote for at most one candidate in a term, and store the vote before \
        answering";
    LOG = "5.4.1 log": "refuse the vote if the candidate's log is less up to date: its last term \
        is earlier, or the last terms are equal and it is shorter";
    LEAD = "5.2 lead": "with votes from a quorum, become leader: append an empty entry of the new \
        term, and send it to all";
    APPEND = "5.3 append": "the leader appends commands to its log, stores them, and sends them to \
        all followers";
    STORE = "5.3 store": "the entry before the new ones matches: append them, delete entries only \
        from the first that differs, store, and answer";
    REFUSE = "5.3 refuse": "the entry before the new ones does not match: reject, and return the \
        first index of the term that stands there";
    BACK = "5.3 back": "AppendEntries was rejected: the leader lowers nextIndex to where the logs \
        may agree, but never below matchIndex";
    MATCH = "5.3 match": "AppendEntries was accepted in this term and membership: the leader \
        raises matchIndex";
    COMMIT = "5.4.2 commit": "the leader commits an entry of its own term once a quorum has stored \
        it, and with it all entries before";
    HEARD = "5.3 heard": "a follower commits what the leader has committed, up to the last entry \
        of the message";
    APPLY = "5.3 apply": "apply committed entries in the order of the log; skip a command that was \
        applied before, or whose predecessor was not applied";
    BEAT = "5.2 beat": "the leader sends heartbeats, which carry its commit index";
    REPEAT = "5.3 repeat": "the leader sends again what a follower has not answered for a while";
    COMPACT = "7 compact": "after enough entries, store a snapshot and delete the log that it \
        covers, in one write";
    SEND = "7 send": "a follower needs entries that were deleted: the leader sends InstallSnapshot";
    INSTALL = "7 install": "install a snapshot that is ahead of the commit index; keep the log \
        after it only if it continues the snapshot";
    FORWARD = "8 forward": "forward client commands to the leader";
    RETRY = "8 retry": "a call of a client has no answer after a while: make it again";
    REST = "rest": "all followers have applied everything: the leader says so and stops its \
        heartbeats; a follower that hears this expects none";
    READ = "T6.4 read": "a read arrives: the leader notes its commit index once an entry of its \
        term is committed, and starts a round of heartbeats";
    CONFIRM = "T6.4 confirm": "a quorum has answered a round that began after the read arrived, so \
        the leader still leads: return the noted index";
    ANSWER = "T6.4 answer": "everything up to the returned index is applied: answer the read";
    CALL = "T3.10 call": "leadership transfer: the leader takes no more commands, brings the \
        target's log up to date, and sends TimeoutNow; it gives up after the shortest election \
        timeout";
    CALLED = "T3.10 called": "TimeoutNow comes from the leader of this term: start an election at \
        once, without PreVote";
    FORCE = "6 force": "use the latest configuration in the log, committed or not; if it is \
        deleted, use the one before it";
    WISH = "6 wish": "ask the leader to change the members, until it confirms or refuses";
    CATCH = "T4.2.1 catch up": "before a new process may vote, the leader sends it the log in \
        rounds. It may vote once a round after the first takes less than the shortest election \
        timeout; after ten times that the change is refused";
    JOINT = "6 joint": "an entry of this term and the previous change are committed: append the \
        joint configuration; from then on a majority of the old and a majority of the new members \
        are needed";
    NEW = "6 new": "the joint configuration is committed: append the new configuration";
    ONE = "T4.1 one": "an entry of this term and the previous change are committed: append the new \
        configuration, if it adds or removes one voter at most";
    STEP = "6 step down": "the leader is no voter of the committed configuration: become a \
        follower";
    LOOK = "6 look": "a process that may not start an election hears no leader: ask all members \
        who leads; the leader answers";
    ANEW = "6 anew": "the first message of a new membership: start with an empty log, and do not \
        vote until the log reaches what was committed then";
    ASKS = "T6.3 ask": "a client without a session asks for one, and names its last session";
    REGISTER = "T6.3 register": "apply a request for a session: the index of the entry names the \
        new session, unless the client has a newer one";
    UNKNOWN = "T6.3 unknown": "a command belongs to an unknown or expired session: do not execute \
        it";
    REPLY = "T6.3 reply": "duplicate command: return the result of the first execution";
    QUORUM = "T6.2 quorum": "no quorum has answered for the shortest election timeout: the leader \
        becomes a follower";
    LEASE = "T6.4.1 lease": "a quorum that follows this leader answered a recent heartbeat: serve \
        the read at once, unless leadership is being transferred or the leader was silent since";
    STICK = "T4.2.3 stick": "a leader was heard a short while ago: ignore RequestVote and its term";
    OFFER = "offer": "vote for a candidate whose log is behind, and send it the entries that it \
        lacks, but not if the own log has entries of that term. A witness has no entries to send, \
        and follows 5.4.1 log";
    BARE = "bare": "the leader sends a witness entries without commands, and of a snapshot only \
        the members";
    ADOPT = "adopt": "before leading, take over the most up-to-date log of those who voted";
    NAMED = "named": "a vote names members that were not asked, or a process with a more \
        up-to-date log asks for a vote: ask them for their votes too";
    ASK = "T9.6 ask": "PreVote: before an election, ask who would vote";
    WOULD = "T9.6 would": "answer PreVote with yes if no leader was heard for the shortest \
        election timeout and the vote would be granted";
    SHUN = "shun": "refuse votes to a process that was removed and does not know it. Tell it; it \
        starts no election until it hears from a leader";
}

mutants! {
    HALF = "half-quorum" breaks COMMIT: "commits what one process fewer than a quorum has \
        stored", "";
    ANY_TERM = "any-term" breaks COMMIT: "commits entries of earlier terms by counting \
        copies", "Ongaro, Ousterhout 2014, figure 8";
    TWICE = "votes-twice" breaks VOTE: "votes for every candidate of a term", "";
    UNSTORED = "unstored-vote" breaks VOTE: "votes without storing for whom", "";
    FORGETS = "forgets-vote" breaks VOTE: "forgets its vote when it becomes a follower in the \
        same term",
        "akka-raft 56; hazelcast 16643; camunda 5356; CCF 8094";
    IGNORES = "ignores-offer" breaks ADOPT: "leads with its own log although a vote brought a \
        more up-to-date one", "";
    SHORTEST = "lowest-offer" breaks ADOPT: "adopts the least up-to-date log of its voters", "";
    CUTS = "cuts" breaks STORE: "deletes all entries after those of a message, also if they \
        match", "Ongaro, Ousterhout 2014, 5.3, on what a follower must not do";
    ANSWERS_END = "answers-end" breaks STORE: "answers with its last index in place of the last \
        index of the message", "CCF, in Howard and others 2025; rabbitmq/ra 637";
    UNCHECKED = "unchecked" breaks REFUSE: "appends entries without comparing the entry before \
        them", "";
    HEEDS = "heeds-earlier" breaks STALE: "accepts AppendEntries of an earlier term", "";
    ALL = "commits-all" breaks HEARD: "commits up to the leader's commit index, also beyond the \
        entries of the message", "";
    ANY_ANSWER = "any-answer" breaks MATCH: "counts answers that were given to an earlier \
        leader", "hashicorp/raft 666; Specula 2026, on handlers without a check of the term";
    GOES_BACK = "goes-back" breaks MATCH, BACK: "lowers matchIndex when an old answer arrives \
        late", "raft.tla 18; raftos 25; eliben/raft 16";
    AGAIN = "applies-again" breaks APPLY, APPEND: "appends and applies a command each time that \
        it is sent", "";
    COUNTS_NO = "counts-refusals" breaks LEAD: "counts a refused vote", "openraft, pull request \
        1220";
    AT_ONCE = "reads-at-once" breaks CONFIRM: "answers a read without asking a quorum whether it \
        still leads", "Ongaro 2014, 6.4; etcd 20418";
    OLD_ROUND = "old-round" breaks READ: "counts answers to an earlier round of \
        heartbeats", "etcd-io/raft 397";
    TOO_SOON = "reads-before-term" breaks READ: "reads before an entry of its term is \
        committed", "etcd 7331";
    UNKEPT = "unkept-sessions" breaks REGISTER, COMPACT: "stores snapshots without the \
        sessions", "";
    STRANGER = "executes-unknown" breaks UNKNOWN: "executes commands of unknown sessions, even \
        twice", "";
    ANEW_REPLY = "replies-anew" breaks REPLY: "answers a duplicate command as if it were \
        executed again", "";
    KEEPS_LEASE = "keeps-lease" breaks LEASE: "answers reads from its lease after it has sent \
        TimeoutNow", "openraft 1747; etcd-io/raft 99";
    OLD_LEASE = "old-lease" breaks LEASE: "renews its lease with answers from before a silence", "";
    UNSTUCK = "unstuck" breaks STICK: "votes although it heard a leader a short while ago", "";
    UNSTUCK_BACK = "unstuck-back" breaks STICK: "forgets in a crash that it may have heard a \
        leader", "";
    ANY_SESSION = "any-session" breaks MATCH: "counts answers that were given in an earlier \
        membership", "raft-rs 571; etcd-io/raft 349";
    APPLIED = "members-when-applied" breaks FORCE: "uses a new configuration only once it is \
        applied", "";
    UNDOES_MORE = "undoes-more" breaks FORCE: "returns too far when a configuration is deleted \
        from its log: to the last one that it knows to be committed",
        "scylladb 30984; canonical/raft 250";
    ONE_HALF = "one-half" breaks JOINT: "needs a majority of the new members only", "";
    EARLY = "new-early" breaks NEW: "appends the new configuration before the joint one is \
        committed", "";
    GATELESS = "no-gate" breaks CATCH: "lets new processes vote before they have the log", "";
    COUNTS_FIRST = "counts-first" breaks CATCH: "counts a round that began before the new \
        process had answered", "";
    EMPTY = "votes-empty" breaks ANEW: "votes with an empty log after a removal", "";
    HEEDS_OUT = "heeds-removed" breaks SHUN: "votes for processes that were removed", "";
    BLIND = "blind-witness" breaks LOG: "votes for any candidate if it is a witness", "";
    KEEPS_TERM = "keeps-term" breaks ASK: "repeats its PreVote in the same term after a refusal \
        from a later one", "openraft 1796";
    OUTSIDE = "stands-outside" breaks TIMEOUT: "starts elections although it has no vote", "";
    UNHEARD = "leads-unheard" breaks QUORUM: "goes on as the leader although no quorum answers",
        "Ongaro, Ousterhout 2014; found by Jensen, Howard, Mortier 2021";
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard.
    Election,
    /// Say that one leads.
    Heartbeat,
    /// Own calls are not answered.
    Retry,
    /// Commands wait for more.
    Gather,
    /// A leader with a lease may need another, if it led.
    Stick,
}

impl Renamed for Timer {}

/// What part the process plays.
#[derive(Clone, Data)]
#[expect(
    clippy::large_enum_variant,
    reason = "there is one, and a leader looks at it all the time"
)]
pub enum Role<C: Payload = Value> {
    /// It follows.
    Follower,
    /// It stands for election, or asks whether to.
    Candidate(Election<C>),
    /// It leads.
    Leader(LeaderState<C>),
}

/// A server, and a client, in one.
#[derive(Clone, Data)]
pub struct Raft<C: Payload = Value> {
    role: Role<C>,
    /// The term, which is on disk too.
    term: u32,
    /// The leader of this term, if it was heard.
    leader: Option<Process>,
    /// True if a leader was heard within the least time of an election.
    contact: bool,
    /// True if one was that may have a lease, in any life.
    sticks: bool,
    /// The number of times as long as usual to wait for it; 0 if nothing is expected of it.
    beats: u32,
    /// Through which index everything is committed, and applied.
    commit: u64,
    /// The number of commands that are applied, with each entry that did nothing counted as one.
    length: u64,
    /// The commands that are applied.
    done: Done,
    /// The last command that is.
    value: Option<C>,
    sessions: Sessions,
    /// The number of the last own command of which a reply says that it was executed.
    replied: u32,
    /// The members that count.
    active: ActiveConfig,
    reads: Reads,
    changes: OpenChanges,
}

type Cx<'a, C> = Context<'a, Raft<C>>;

impl<C: Payload> Protocol for Raft<C> {
    type Problem = ReplicatedLog<C>;
    type Config = Config;
    type Message = Message<C>;
    type Timer = Timer;
    type Stable = PersistentState<C>;

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.term
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        let mut new = Self {
            role: Role::Follower,
            term: cx.stable().term,
            leader: None,
            contact: false,
            sticks: false,
            beats: 1,
            commit: 0,
            length: 0,
            done: Done::default(),
            value: None,
            sessions: Sessions::default(),
            replied: 0,
            active: ActiveConfig { index: 0, members: cx.config.members.clone() },
            reads: Reads::default(),
            changes: OpenChanges::default(),
        };
        new.tell_members(cx);
        new.resume(cx);
        if new.term > 0 && !cx.is_flawed(UNSTUCK_BACK) {
            new.stick(cx);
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

    fn on_input(&mut self, input: Call<C>, cx: &mut Cx<'_, C>) {
        match input {
            _ if cx.config.is_witness(cx.me) => {}
            Call::Write(payload) if payload.is_in(cx.config.domain) => self.propose(payload, cx),
            Call::Write(_) => {}
            Call::Read => self.read(cx),
            Call::Lead => self.ask_to_lead(cx),
            Call::Change(change) => self.propose_change(change, cx),
            Call::Vary => self.propose_any_change(cx),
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
            Message::Forward { first, session, payloads } => {
                self.on_forward(from, (first, session), payloads, cx);
            }
            Message::Reply(reply) => self.on_client_reply(reply, cx),
            Message::ReadIndex(attempt) => self.on_read_index(from, attempt, cx),
            Message::ReadIndexReply(attempt, index) => self.on_read_index_reply(attempt, index, cx),
            Message::TransferLeadership(term) => self.on_transfer_leadership(from, term, cx),
            Message::TimeoutNow(term) => self.on_timeout_now(from, term, cx),
            Message::ChangeMembers(term, attempt, change) => {
                self.on_change_members(from, (term, attempt), change, cx)
            }
            Message::ChangeResult(term, attempt, refused) => {
                self.on_change_result((term, attempt), refused, cx);
            }
            Message::Removed(last) => self.on_removed(last, cx),
            Message::FindLeader(last) => self.on_find_leader(from, last, cx),
        }
    }

    fn is_past(&self, from: Process, message: &Message<C>) -> bool {
        self.has_passed(from, message)
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, C>) {
        match timer {
            Timer::Election => self.on_election_due(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::Retry => self.retry(cx),
            Timer::Gather => self.flush(cx),
            Timer::Stick => self.sticks = false,
        }
    }

    fn describe() -> Description {
        describe::<Raft>()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        configure::<Raft>(setup)
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call<C>>> {
        Request::cast(listed::requests(setup, config, inputs))
    }

    /// Each try is left alone with a chance of more than a half: after thirty, somebody was. Where
    /// all is quiet the first comes eight times as late.
    fn calm_ticks(_: Group, config: &Config) -> u64 {
        let beats = 38 * u64::from(config.patience + config.spread);
        beats * config.beat_ticks
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        listed::cost(group, config, inputs)
    }
}

impl<C: Payload> Raft<C> {
    /// True if one leads in the term of an answer; one of a later term ends the own one.
    fn is_for_leader(&mut self, term: u32, cx: &mut Cx<'_, C>) -> bool {
        if term > self.term {
            self.enter_term(term, None, cx);
        }
        let stale = term < self.term && !cx.is_flawed(ANY_ANSWER);
        !stale && matches!(self.role, Role::Leader(_))
    }

    /// Enters a later term, or votes in this one.
    fn enter_term(&mut self, term: u32, voted_for: Option<Process>, cx: &mut Cx<'_, C>) {
        if term > self.term {
            cx.cite(TERM);
            self.step_down(cx);
        }
        self.term = term;
        cx.persist(Record::Term(term, voted_for));
    }

    /// What is wrong with who forgets its vote.
    fn forget_vote(&self, cx: &mut Cx<'_, C>) {
        if cx.is_flawed(FORGETS) {
            cx.persist(Record::Term(self.term, None));
        }
    }

    /// Follows, nobody as yet.
    fn step_down(&mut self, cx: &mut Cx<'_, C>) {
        let led = matches!(self.role, Role::Leader(_));
        if led {
            cx.cancel_timer(Timer::Heartbeat);
            cx.cancel_timer(Timer::Gather);
        }
        self.role = Role::Follower;
        self.leader = None;
        self.forget_vote(cx);
        if led || self.beats == 0 {
            self.reset_election_timer(cx);
        }
    }
}
