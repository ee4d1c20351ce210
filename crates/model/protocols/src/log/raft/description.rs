//! The catalogue entry of Raft: description, parameters, claims and workload.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, DefaultSearch, Description, Faults, Group, Links, Parameter, Process,
    ProofBounds, Request, Setup, Timing, Value, WeakerAssumption,
};
use quorate_problems::LogRequest;

use super::data::members::ClusterConfig;
use super::data::scripted_changes;
use super::{Config, RULES, RaftVariant};
use crate::log::batch::MAX_BATCH_WEIGHT;
use crate::log::write_requests;

const UNSAFE: Parameter = Parameter {
    key: "unsafe",
    values: &["no", "yes"],
    text: "whether to allow quorums q1 and q2 that need not intersect",
};

const READS: Parameter = Parameter {
    key: "reads",
    values: &["none", "index", "lease"],
    text: "whether processes also read between commands, and how. index: the leader confirms each \
        read with a quorum. lease: it relies on recent replies, so a leader that is paused or \
        whose clock is slow may return stale data; linearizability is then claimed only if all \
        clocks run at the same rate",
};

const RECORDS: Parameter = Parameter {
    key: "records",
    values: &["paper", "store"],
    text: "what is written to the disk. store: also the commit index, a while after it rises; but \
        not the commands of clients, which a process gives up at a timeout or a restart",
};

const TRANSFER: Parameter = Parameter {
    key: "transfer",
    values: &["no", "yes"],
    text: "whether the process after the first leader requests a leadership transfer",
};

const CHANGE: Parameter = Parameter {
    key: "change",
    values: &["none", "drawn"],
    text: "the membership changes to request: none; drawn (changes=N random ones); or a list such \
        as +3@150ms,p1:+4-0,~2. +P makes P a voter, ~P makes it a learner, and -P removes it. The \
        parts of one change take effect together; pP: names the requester and @TIME the time",
};

const PARAMETERS: &[Parameter] = &[UNSAFE, READS, RECORDS, TRANSFER, CHANGE];

const NOTES: &str = "This is the Raft of the paper with its later extensions: PreVote, \
    CheckQuorum, and voters that ignore candidates while they hear a leader. In addition, a vote \
    carries the entries that the candidate lacks, so a candidate whose log is behind can be \
    elected.\n\n\
    A leader commits only entries of its own term by counting replicas: an earlier entry can still \
    be overwritten even if a majority has stored it. A reply counts only for the term, membership \
    and round of its request. Terms, votes and entries are stored before any message that depends \
    on them is sent. Truncating the log and appending to it are one atomic record.\n\n\
    A read costs a round of heartbeats and no log entry, and each attempt has a unique id. With \
    reads=lease it costs no messages, but linearizability is claimed only under synchrony, with \
    clocks of equal rate. No handler reads a clock, so a paused leader does not notice the pause \
    and may serve stale data from its old lease (as in etcd 20418). A lease lasts at most two of \
    the leader's heartbeat intervals, and a voter waits for patience intervals of its own. So \
    clock rates may differ by less than a factor of patience / 2.\n\n\
    A configuration takes effect as soon as it is in a server's log. During a change, a quorum \
    needs a majority of both the old and the new voters. A new voter first \
    receives the log, and a removed member rejoins with an empty one. Every change gets a result: \
    it is done, or refused with a reason.\n\n\
    Members and quorums: --set members=N starts with the first N processes as members. changes=N \
    sets the number of random changes for change=drawn. q1=N and q2=N set the election and commit \
    quorums; unsafe=yes allows sizes that break safety.\n\n\
    Snapshots: snapshot=ENTRIES sets the distance between snapshots. trim=COMMANDS takes one \
    earlier, after that many commands, if no follower needs the entries.\n\n\
    Batching: window=MESSAGES limits the messages with entries in flight, and chunk=COMMANDS the \
    commands in one message. The leader waits for batch=COMMANDS commands before it appends, but \
    at most linger=TICKS.\n\n\
    Timing: beat=TICKS sets the heartbeat interval of a busy leader; if the election timeout is \
    then shorter than a round trip, no leader lasts. patience=BEATS sets the \
    minimum election timeout and spread=BEATS the range of its random addition, both in heartbeat \
    intervals.\n\n\
    Clients: each=TIMES sets how often each process proposes its input. With records=store, \
    deadline=TICKS makes a client give up each write after that time.";

/// Returns the description of the Raft variant `F`.
pub fn describe<F: RaftVariant>() -> Description {
    Description {
        variant_of: F::VARIANT_OF,
        aliases: F::ALIASES,
        title: F::TITLE,
        source: "Ongaro, Ousterhout 2014; Ongaro 2014 (thesis)",
        notes: if F::NOTES.is_empty() { NOTES } else { F::NOTES },
        timing: Timing::Partial,
        links: Links::Lossy,
        restarts: true,
        faults: Faults::Crash,
        proof: ProofBounds { proposers: Some(1), ..ProofBounds::RECOVERING },
        default_search: Some(DefaultSearch::LEADER),
        bound: Bound::HALF,
        rounds: "2 delays a command",
        messages: "2(n-1) for a batch of commands, 2(n-1) to announce the commit if no commands \
            follow; 2(n-1) for an election, and as many for a pre-vote",
        special: Some("leader"),
        parameters: PARAMETERS,
        fields: &["role", "term", "voted_for", "snapshot", "log", "commit"],
        mutants: F::MUTANTS.to_vec(),
        rules: RULES[..F::RULES].to_vec(),
        claims: claims::<F>(),
        ranges: &[
            ("each", &["2", "4", "8", "20"]),
            ("reads", &["index", "lease"]),
            ("transfer", &["yes"]),
            ("members", &["2", "3"]),
            ("change", &["drawn"]),
            ("changes", &["1", "2", "8"]),
            ("snapshot", &["1", "2", "100"]),
            ("window", &["1", "2"]),
            ("batch", &["2"]),
            ("chunk", &["1"]),
            ("patience", &["1", "2", "6"]),
            ("beat", &["40000"]),
            ("records", &["store"]),
            ("trim", &["2"]),
        ],
        ..Description::new(F::NAME)
    }
}

fn claims<F: RaftVariant>() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let agreed = safe("log-agreement").breaks_under(&[(WeakerAssumption::LossyDisks, (3, 1))]);
    let live = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::HALF)
            .timed(Timing::Partial)
            .over(Links::Lossy)
            .with_restarts()
    };
    let monotone = safe("monotone-commit").breaks_under(&[(WeakerAssumption::LossyDisks, (3, 1))]);
    let applied = live("termination").breaks(&[(2, 1), (4, 2)]);
    let read = safe("linearizability").unless(&[("reads", "lease")]);
    let leased = safe("linearizability").only("reads", "lease").timed(Timing::Synchronous);
    let timely = safe("no-late-writes").only("records", "store");
    let safe = SAFETY_REQUIREMENTS.iter().map(|requirement| safe(requirement));
    // A removed server that learns of its removal neither from a notice nor from a vote keeps
    // deposing leaders. Each leader lasts for some commands, but perhaps none lasts until a new
    // member has caught up.
    let results = match F::PULL_LOG {
        true => live("results"),
        false => live("results").unless(&[("change", "")]),
    };
    let live = ["uniform-agreement", "answers"].map(live);
    let safe = [agreed, monotone, read, leased].into_iter().chain(safe);
    safe.chain([applied]).chain(live).chain([results, timely]).collect()
}

/// The names of Raft's safety requirements that are claimed to hold for every setting, and that
/// have no listed counterexample under weaker assumptions.
const SAFETY_REQUIREMENTS: &[&str] = &[
    "exactly-once",
    "in-order",
    "election-safety",
    "log-matching",
    "leader-completeness",
    "durability",
    "integrity",
    "true-refusals",
];

const NUMERIC_KEYS: &[&str] = &[
    "q1", "q2", "snapshot", "window", "batch", "linger", "chunk", "each", "beat", "patience",
    "members", "changes", "spread", "trim", "deadline",
];

/// Reads and validates the election and commit quorum sizes for the given number of members.
fn quorums(setup: &Setup, members: u16, allow_unsafe: bool) -> Result<(u16, u16), String> {
    let majority = crate::quorum::majority(quorate_kernel::Group { n: members, f: 0 }) as u64;
    let n = u64::from(members);
    let q1 = setup.number("q1", majority, 1, n)?;
    let q2 = setup.number("q2", majority, 1, n)?;
    if q1 + q2 <= n && !allow_unsafe {
        return Err(format!(
            "quorums of {q1} and {q2} of {n} need not share a process: q1 + q2 must exceed n; set \
                unsafe=yes to run it anyway"
        ));
    }
    if 2 * q1 <= n && !allow_unsafe {
        return Err(format!(
            "two quorums of {q1} of {n} need not share a process, and each would elect its own \
             leader in one term: q1 must exceed n/2; set unsafe=yes to run it anyway"
        ));
    }
    let set = setup.text("q1").is_some() || setup.text("q2").is_some();
    if set && setup.text("change").is_some_and(|text| text != "none") {
        return Err(
            "q1 and q2 are for members that do not change: leave them out, or change=".into()
        );
    }
    Ok((q1 as u16, q2 as u16))
}

/// Returns the number of initial members, and the minimum number of voters that a change may leave.
/// That minimum is 2f+1, so that a majority survives f failures, but at most the initial number. It
/// is 1 if `allow_unsafe` is set.
fn members(setup: &Setup, allow_unsafe: bool) -> Result<(u16, u16), String> {
    let (n, f) = (u64::from(setup.group.n), u64::from(setup.group.f));
    let members = setup.number("members", n, 1, n)?;
    if u64::from(setup.special.0) >= members {
        return Err(format!(
            "{} cannot lead first: with members={members} it is no member; make it one of the \
             first {members} processes, or raise members",
            setup.special
        ));
    }
    if members < n && members <= 2 * f && !allow_unsafe {
        return Err(format!(
            "{f} failures can leave {members} members without a majority: members must exceed 2f; \
             set unsafe=yes to run it anyway"
        ));
    }
    let min_voters = if allow_unsafe { 1 } else { members.min(2 * f + 1) };
    Ok((members as u16, min_voters as u16))
}

/// Reads the minimum election timeout, in heartbeat intervals. With leases, it must be at least as
/// long as a lease.
fn election_timeout<F: RaftVariant>(setup: &Setup, lease: bool) -> Result<u32, String> {
    let intervals = setup.number("patience", 3, 1, 1 << 10)?;
    if lease && F::CHECK_QUORUM && intervals < 2 {
        return Err(
            "a lease lasts up to two beats, and with patience=1 a voter waits for one only: \
                    set patience=2 or more, or reads=index"
                .into(),
        );
    }
    Ok(intervals as u32)
}

/// Builds the configuration of the Raft variant `F` from the parameters in `setup`.
///
/// # Errors
/// Returns a message that names an unknown or invalid parameter and the valid choices.
pub fn configure<F: RaftVariant>(setup: &Setup) -> Result<Config, String> {
    setup.check_known_with(PARAMETERS, NUMERIC_KEYS)?;
    let delay = setup.delay_ticks;
    let allow_unsafe = setup.choice(&UNSAFE)? == "yes";
    let (members, min_voters) = members(setup, allow_unsafe)?;
    let (q1, q2) = quorums(setup, members, allow_unsafe)?;
    let each = setup.number("each", 1, 0, 1 << 16)? as u32;
    let first_ticks = (u64::from(each) + 3) * delay;
    let lease = setup.choice(&READS)? == "lease";
    let is_store = setup.choice(&RECORDS)? == "store";
    let deadline = setup.text("deadline").map(|_| setup.number("deadline", 1, 1, 1 << 40));
    if deadline.is_some() && !is_store {
        return Err(
            "a command that is stored is never given up: set records=store, or leave out deadline"
                .into(),
        );
    }
    Ok(Config {
        domain: setup.domain,
        leader: setup.special,
        q1,
        q2,
        pre_vote: F::PRE_VOTE,
        check_quorum: F::CHECK_QUORUM,
        pull_log: F::PULL_LOG,
        joint: F::JOINT,
        refuses_removed: F::REJECTS_REMOVED,
        snapshot_interval: setup.number("snapshot", 4, 1, 1 << 32)?,
        trim: setup.number("trim", 0, 0, 1 << 32)?,
        window: setup.number("window", 8, 1, 1 << 10)? as u16,
        batch: setup.number("batch", 1, 1, 1 << 10)? as u32,
        linger_ticks: setup.number("linger", delay / 4 + 1, 1, 1 << 40)?,
        writes_per_process: each,
        max_commands_per_message: setup.number(
            "chunk",
            MAX_BATCH_WEIGHT as u64,
            1,
            MAX_BATCH_WEIGHT as u64,
        )? as usize,
        reads_per_process: if setup.choice(&READS)? == "none" { 0 } else { each },
        lease,
        stores_commit: is_store,
        stores_commands: !is_store,
        deadline_ticks: deadline.transpose()?,
        age: 0,
        transfers: u32::from(setup.choice(&TRANSFER)? == "yes"),
        members: Arc::new(ClusterConfig::first_n(members)),
        min_voters,
        scripted_changes: scripted_changes::parse_script(setup, members, first_ticks)?,
        // The default exceeds a round trip, so a prompt reply arrives before the second heartbeat
        // after the request.
        heartbeat_interval_ticks: setup.number("beat", 2 * delay + 1, 1, 1 << 40)?,
        election_timeout: election_timeout::<F>(setup, lease)?,
        election_jitter: setup.number("spread", 2 * u64::from(setup.group.n), 1, 1 << 10)? as u32,
    })
}

/// Returns the workload of a run: writes one message delay apart, reads between them, and then
/// leadership transfers and membership changes.
pub(crate) fn requests(
    setup: &Setup,
    config: &Config,
    inputs: &[Option<Value>],
) -> Vec<Request<LogRequest>> {
    let mut all = write_requests(config.writes_per_process, setup, inputs);
    let timeout = |write: &Request<LogRequest>| {
        let LogRequest::Write(payload) = write.input else { return None };
        let at_ticks = write.at_ticks + config.deadline_ticks?;
        Some(Request { at_ticks, process: write.process, input: LogRequest::Abandon(payload) })
    };
    all.extend(Vec::from_iter(all.iter().filter_map(timeout)));
    let half = setup.delay_ticks / 2;
    for time in 0..u64::from(config.reads_per_process) {
        let at_ticks = time * setup.delay_ticks + half;
        let reads = Request::at_start(inputs.iter().map(|input| input.map(|_| LogRequest::Read)));
        all.extend(reads.into_iter().map(|request| Request { at_ticks, ..request }));
    }
    for time in 0..u64::from(config.transfers) {
        let transfer = (u64::from(config.leader.0) + 1 + time) % u64::from(setup.group.n);
        let at_ticks = (u64::from(config.writes_per_process) + 3 + time) * setup.delay_ticks;
        all.push(Request { at_ticks, process: Process(transfer as u16), input: LogRequest::Lead });
    }
    all.extend(
        config.scripted_changes.iter().map(scripted_changes::ScriptedMembershipChange::request),
    );
    all
}

/// Returns the number of message delays and messages of a run in which only the first leader
/// proposes, once: an election, the replication of the command, and the announcement of its commit.
pub(crate) fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
    let proposes = |at: usize| inputs.get(at).is_some_and(Option::is_some);
    let alone = (0..group.size()).all(|at| proposes(at) == (at == config.leader.index()));
    let plain = config.writes_per_process == 1
        && config.reads_per_process + config.transfers == 0
        && config.batch == 1;
    let plain = plain && config.scripted_changes.is_empty() && config.deadline_ticks.is_none();
    if !alone || !plain {
        return None;
    }
    let round = 2 * (u64::from(group.n) - 1);
    let rounds = 3 + u64::from(config.pre_vote);
    // One round trip each for PreVote, the vote, the entry and the commit, and one message for
    // quiescence.
    Some(Cost { rounds: 2 * rounds - 1, messages: rounds * round + round / 2 })
}
