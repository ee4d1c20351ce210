//! Multi-Paxos reduced to the rules that its safety needs, with disks that can be corrupted.
//!
//! Problem: replicated log. Source: Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1 for
//! corrupted disks. Resilience: safe with any number of crashes and restarts, and with lost and
//! duplicated messages; live once a majority (n > 2f) is up and one leader is uncontended.
//!
//! Each slot of the log is an instance of Paxos, and a leader runs phase 1 once for all slots. A
//! process whose disk was corrupted has lost its promises and votes. It must no longer count
//! towards a quorum, so it becomes a learner.
//!
//! What differs: a run starts with p0 as the leader of the first ballot. Each command has its own
//! slot and message. To vote again after a corruption, a process would have to join as a new
//! member, which is not modelled.
//!
//! With disks that are kept, the handlers are anonymous, and the agreement of the logs is proved
//! for all sizes.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Data, DefaultSearch, Description, Faults, Group, Links, Parameter,
    ProofBounds, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, ReplicatedLog};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Acceptors, Chosen, Command, First, Index, Name, NoVoters, Proposal, Proposals, ProposalsData,
    ReportedVotes, SlotVotes, Votes, Voting, VotingContext, VotingHandlers,
};

use crate::log::{Repeated, delayed_writes};
use crate::quorum::half;

mod data;

pub use data::{Config, Durable, Message, Record, Timer};

rules! {
    PREPARE = "1a": "If no leader was heard for a while, then choose a ballot above all that you \
        have seen, store it, and ask all to promise it.";
    PROMISE = "1b": "If no larger ballot was promised, then store a promise to reject smaller \
        ballots, and report what you accepted in each slot, and in which ballot.";
    ADOPT = "2": "If a majority has promised, then lead. For each slot, propose the entry that was \
        accepted in the largest ballot, or a no-op if there is none.";
    ACCEPT = "2a": "If the leader gets a command, then it proposes the command for the next slot.";
    ACCEPTED = "2b": "If no larger ballot was promised, then raise your promise to this ballot, \
        accept the entry, and store it with the ballot.";
    CHOSEN = "learn": "If a majority has accepted the entry of a slot in one ballot, then that \
        entry is chosen.";
    FOLLOWER_COMMIT = "commit": "If the leader names a slot as chosen, then the entries that you \
        accepted in its ballot are chosen up to that slot.";
    HEARTBEAT = "beat": "The leader sends heartbeats, and retransmits the proposals that are not \
        chosen yet.";
    CATCH_UP = "ask": "If you lack entries that are chosen, then ask the leader for them.";
    SEND_CHOSEN = "teach": "If a process asks for chosen entries, then send them.";
    FORWARD = "forward": "If a command of yours is not chosen yet, then send it to the leader.";
    LEARNER_ONLY = "damage": "If your disk was damaged, then never promise or accept again, and \
        only learn.";
}

mutants! {
    HALF_QUORUM = "half-quorum" breaks CHOSEN: "calls a value chosen with one process fewer than a \
        majority", "";
    IGNORES_REPORT = "ignores-report" breaks ADOPT: "proposes its own commands in slots for which \
        others were reported", "";
    LOWEST_BALLOT = "lowest-ballot" breaks ADOPT: "proposes what was accepted in the smallest \
        ballot that was reported", "";
    REPORTS_NOTHING = "reports-nothing" breaks PROMISE: "promises but reports nothing that it \
        accepted, as after the loss of its disk", "Michael et al. 2017, on recovery without a disk";
    HEEDS_SMALLER = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised", "";
    ANY_BALLOT = "any-ballot" breaks FOLLOWER_COMMIT: "calls a value chosen that it accepted in \
        any earlier ballot", "";
    APPLIES_AGAIN = "applies-again" breaks ACCEPT, CHOSEN: "proposes and applies a command each \
        time that it is sent", "";
    VOTES_AGAIN = "votes-again" breaks LEARNER_ONLY: "takes part again once it has seen that a \
        slot is chosen which was proposed after its return",
        "Chandra, Griesemer, Redstone 2007, 5.1; found by Michael et al. 2017";
    VOTES_AT_ONCE = "votes-at-once" breaks LEARNER_ONLY: "takes part as if nothing had been lost",
        "";
}

/// The role of a process in Multi-Paxos: follower, candidate or leader.
#[derive(Clone, Data)]
pub enum Role {
    /// The process follows a leader, or waits for one.
    Follower,
    /// The process is a candidate in Paxos phase 1. Holds the processes that have promised, and the
    /// highest-ballot vote reported for each slot.
    Candidate(Votes, SlotVotes),
    /// The process is the leader. Holds the next free slot, and the acceptors of each slot that is
    /// not yet known to be chosen.
    Leader(Index, Acceptors),
}

/// Paxos for each slot of a log.
pub type MultiPaxos = Voting<Node>;

/// A process of Multi-Paxos, which is proposer, acceptor and learner.
#[derive(Clone, Data)]
pub struct Node {
    role: Role,
    /// The process's own ballot while it leads or campaigns; otherwise that of the leader or
    /// candidate that it last followed. After a start, it is the promised ballot.
    ballot: Ballot,
    /// The entries known to be chosen, from slot 1 on.
    chosen: Chosen,
    /// After a restart with a corrupted disk, the leader's next free slot, as its first reply to a
    /// catch-up request reported it; otherwise `None`. Only a mutant votes again once that slot is
    /// chosen.
    rejoin_slot: Option<Index>,
}

type Cx<'a> = VotingContext<'a, Node>;

/// How many slots a message may be ahead of all that its receiver has voted in or learned.
const GAP_MAX: u64 = 256;

/// Sets the election timer to a random timeout.
fn reset_election_timer(cx: &mut Cx<'_>) {
    cx.set_timer_with_backoff_from(Timer::Election, 3, cx.config.heartbeat_interval_ticks);
}

/// Takes over each reported vote whose slot has none, or one in a higher ballot. That is a bug.
fn keep_lowest(best: &mut SlotVotes, reported: &ReportedVotes) {
    for &(slot, vote) in reported.real() {
        let known = best.real_mut().entry(slot).or_insert(vote);
        if vote.0 < known.0 {
            *known = vote;
        }
    }
}

impl Node {
    fn commit_index(&self) -> Index {
        self.chosen.last_slot()
    }

    /// Returns true if a slot is far beyond all known ones. A new leader fills every gap, so such a
    /// slot would keep it busy for ever, and its message counts as lost.
    fn is_too_far(&self, slot: Index, cx: &Cx<'_>) -> bool {
        slot > cx.last_voted_slot().max(self.commit_index()).plus(GAP_MAX)
    }

    /// Follows the leader of a ballot, and promises that ballot if it is new. So not even a restart
    /// takes the process back to an earlier one.
    fn follow(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        if ballot > cx.stable().promised && !cx.stable().learner {
            cx.persist(Record::Promised(ballot));
        }
        if matches!(self.role, Role::Leader(..)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        self.ballot = ballot;
        reset_election_timer(cx);
    }

    /// Starts phase 1 with a new ballot, unless this process is only a learner.
    fn campaign(&mut self, cx: &mut Cx<'_>) {
        reset_election_timer(cx);
        if cx.stable().learner {
            return;
        }

        cx.cite(PREPARE);
        self.ballot = cx.ballot_above(cx.stable().promised.max(self.ballot));
        cx.persist(Record::Promised(self.ballot));
        self.role = Role::Candidate(Votes::default(), SlotVotes::default());

        let after = self.commit_index();
        cx.send_to_others(Message::Prepare(self.ballot, after));
        self.on_promise(cx.me(), &cx.log().after(after), cx);
    }

    fn on_prepare(&mut self, ballot: Ballot, after: Index, cx: &mut Cx<'_>) {
        if cx.stable().learner || ballot < cx.stable().promised {
            return;
        }

        cx.cite(PROMISE);
        if ballot > cx.stable().promised {
            self.follow(ballot, cx);
        }
        let is_silent = cx.has_mutation(REPORTS_NOTHING);
        let votes = if is_silent { ReportedVotes::default() } else { cx.log().after(after) };
        cx.reply(Message::Promise(ballot, Repeated(after), votes));
    }

    fn on_promise(&mut self, acceptor: Name, votes: &ReportedVotes, cx: &mut Cx<'_>) {
        let Role::Candidate(promised, best) = &mut self.role else { return };
        promised.add(acceptor);
        if cx.has_mutation(LOWEST_BALLOT) {
            keep_lowest(best, votes);
        } else {
            best.raise(votes);
        }

        if cx.has_reached(promised, &cx.config.majority) {
            cx.cite(ADOPT);
            let is_ignored = cx.has_mutation(IGNORES_REPORT);
            let best = if is_ignored { SlotVotes::default() } else { core::mem::take(best) };
            self.become_leader(&best, cx);
        }
    }

    /// Proposes what was reported for the open slots, and then the commands of this process.
    fn become_leader(&mut self, best: &SlotVotes, cx: &mut Cx<'_>) {
        let last = best.last_slot().max(self.commit_index());
        self.role = Role::Leader(last.next(), Acceptors::default());
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);

        cx.handle_each_slot(self, &best.filled(self.commit_index(), last), Self::accept);
        cx.handle_each(cx.stable().own_commands.unchosen(&self.chosen, cx.me()), Message::Forward);
    }

    fn accept(&self, slot: Index, entry: Proposal) -> Message {
        Message::Accept(self.ballot, slot, entry)
    }

    /// Accepts `entry` in `slot` locally, and sends phase 2a to the others. A leader proposes only
    /// one entry for a slot.
    fn propose(&mut self, slot: Index, entry: Proposal, cx: &mut Cx<'_>) {
        if cx.log().is_in(slot, self.ballot) {
            return;
        }

        cx.persist(Record::Accepted(self.ballot, slot, entry));
        cx.send_to_others(self.accept(slot, entry));
        self.on_accepted(cx.me(), slot, cx);
    }

    /// Proposes `command` in the next slot, if this process is the leader and has not already
    /// proposed it. The client's command before it must be chosen: the next leader could replace an
    /// open one with a no-op.
    fn append(&mut self, command: Command, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &mut self.role else { return };
        if !self.chosen.has_predecessor(command) {
            return;
        }

        let is_open = || cx.log().contains_after(self.chosen.last_slot(), command);
        if !cx.has_mutation(APPLIES_AGAIN) && (self.chosen.contains(command) || is_open()) {
            return;
        }

        cx.cite(ACCEPT);
        let slot = core::mem::replace(next, next.next());
        self.propose(slot, Proposal::new(command), cx);
    }

    fn on_accept(&mut self, ballot: Ballot, slot: Index, entry: Proposal, cx: &mut Cx<'_>) {
        let is_stale = ballot < cx.stable().promised && !cx.has_mutation(HEEDS_SMALLER);
        if cx.stable().learner || is_stale || self.is_too_far(slot, cx) {
            return;
        }

        cx.cite(ACCEPTED);
        if cx.log().is_below(slot, ballot) {
            cx.persist(Record::Accepted(ballot, slot, entry));
        }
        self.follow(ballot, cx);
        cx.reply(Message::Accepted(ballot, slot));
    }

    fn on_accepted(&mut self, acceptor: Name, slot: Index, cx: &mut Cx<'_>) {
        let commit = self.commit_index();
        let Role::Leader(_, accepted) = &mut self.role else { return };
        if slot <= commit {
            return;
        }

        accepted.add(slot, acceptor);
        let through = if cx.has_mutation(HALF_QUORUM) {
            cx.accepted_through(accepted, commit, &half())
        } else {
            cx.accepted_through(accepted, commit, &cx.config.majority)
        };
        if through > commit {
            cx.cite(CHOSEN);
            self.learn(&cx.log().consecutive(commit, through, Some(self.ballot)), cx);
            self.send_heartbeats(cx);
        }
    }

    /// Records some entries as chosen and applies them. A duplicate command is a no-op.
    fn learn(&mut self, entries: &Proposals, cx: &mut Cx<'_>) {
        if !cx.has_mutation(APPLIES_AGAIN) {
            return cx.learn(&mut self.chosen, entries, self.ballot);
        }

        let (ProposalsData { after, entries }, chosen) = (entries.real(), self.chosen.real_mut());
        let Some(known) = chosen.len().checked_sub(*after as usize) else { return };
        for &entry in entries.iter().skip(known) {
            chosen.push(entry);
            let slot = chosen.len() as u64;
            cx.output(entry.map_or(LogOutput::Noop { slot }, |command| command.to_output(slot)));
        }
    }

    /// Sends a heartbeat with the commit index to all other processes.
    fn send_heartbeats(&self, cx: &mut Cx<'_>) {
        cx.send_to_others(Message::Heartbeat(self.ballot, self.commit_index()));
    }

    fn on_heartbeat(&mut self, ballot: Ballot, chosen: Index, cx: &mut Cx<'_>) {
        if ballot < self.ballot || ballot < cx.stable().promised {
            return;
        }
        self.follow(ballot, cx);

        let before = self.commit_index();
        let voted_in = if cx.has_mutation(ANY_BALLOT) { None } else { Some(ballot) };
        self.learn(&cx.log().consecutive(before, chosen, voted_in), cx);
        if self.commit_index() > before {
            cx.cite(FOLLOWER_COMMIT);
        }

        let needs_rejoin_slot = cx.stable().learner && self.rejoin_slot.is_none();
        if self.commit_index() < chosen || needs_rejoin_slot {
            cx.cite(CATCH_UP);
            cx.reply(Message::CatchUp(cx.stable().boots, self.commit_index()));
        }

        let unchosen = cx.stable().own_commands.unchosen(&self.chosen, cx.me());
        cx.reply_for_first(&unchosen, |cx, command| {
            cx.cite(FORWARD);
            Message::Forward(command)
        });
    }

    fn on_catch_up(&self, boots: u32, after: Index, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        if after <= self.commit_index() {
            cx.cite(SEND_CHOSEN);
            cx.reply(Message::Chosen(self.ballot, boots, self.chosen.after(after), *next));
        }
    }

    fn on_chosen(&mut self, boots: u32, entries: &Proposals, next: Index, cx: &mut Cx<'_>) {
        self.learn(entries, cx);
        if !cx.stable().learner || boots != cx.stable().boots {
            return;
        }

        cx.cite(LEARNER_ONLY);
        let rejoin_slot = *self.rejoin_slot.get_or_insert(next);
        if cx.has_mutation(VOTES_AGAIN) && self.commit_index() >= rejoin_slot {
            cx.persist(Record::ResumeVoting);
        }
    }

    /// Sends heartbeats, retransmits all proposals that are not yet chosen, and proposes this
    /// process's next command if it had to wait.
    fn on_heartbeat_due(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        cx.cite(HEARTBEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        self.send_heartbeats(cx);

        let open = cx.log().consecutive(self.commit_index(), next.previous(), Some(self.ballot));
        cx.send_each_slot(self, &open, Self::accept);
        if let Some(command) = cx.stable().own_commands.unchosen(&self.chosen, cx.me()).first() {
            cx.handle_next(Message::Forward(command));
        }
    }
}

impl VotingHandlers for Node {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;
    type Tally = NoVoters;

    /// Returns the initial stable state, in which the first leader's ballot is already promised.
    fn first_storage(_: Name, first: First) -> Option<Durable> {
        Some(Durable { promised: first.ballot(), ..Durable::default() })
    }

    fn ballot(&self) -> Ballot {
        self.ballot
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let restarted = cx.stable().boots > 0;
        // Only a process whose disk is damaged needs to tell its incarnations apart.
        if !restarted || cx.config.damaged {
            cx.persist(Record::Boot(restarted));
        }
        if cx.stable().learner && cx.has_mutation(VOTES_AT_ONCE) {
            cx.persist(Record::ResumeVoting);
        }

        let (ballot, chosen) = (cx.stable().promised, Chosen::default());
        let mut new = Self { role: Role::Follower, ballot, chosen, rejoin_slot: None };
        if !restarted && cx.is_special() {
            new.role = Role::Leader(Index::default().next(), Acceptors::default());
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        } else {
            reset_election_timer(cx);
        }
        new
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::OwnCommand(value));
        if let Some(command) = cx.stable().own_commands.last(cx.me()) {
            cx.handle_next(Message::Forward(command));
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        let is_leader = matches!(self.role, Role::Leader(..));
        match message {
            Message::Prepare(ballot, after) => self.on_prepare(ballot, after, cx),
            Message::Promise(ballot, Repeated(after), votes) if ballot == self.ballot => {
                let is_candidate = matches!(self.role, Role::Candidate(..));
                let has_open_slots = is_candidate && after <= self.commit_index();
                if has_open_slots && !self.is_too_far(votes.last_slot(), cx) {
                    self.on_promise(cx.sender(), &votes, cx);
                }
            }
            // Only a leader itself proposes in its ballot.
            Message::Accept(ballot, slot, entry) if is_leader && ballot == self.ballot => {
                self.propose(slot, entry, cx);
            }
            Message::Accept(ballot, slot, entry) => self.on_accept(ballot, slot, entry, cx),
            Message::Accepted(ballot, slot) if ballot == self.ballot => {
                self.on_accepted(cx.sender(), slot, cx);
            }
            Message::Promise(..) | Message::Accepted(..) => {}
            Message::Heartbeat(ballot, chosen) => self.on_heartbeat(ballot, chosen, cx),
            Message::CatchUp(boots, after) => self.on_catch_up(boots, after, cx),
            Message::Chosen(ballot, ..) if ballot < self.ballot => {}
            Message::Chosen(ballot, boots, entries, next) => {
                self.follow(ballot, cx);
                self.on_chosen(boots, &entries, next, cx);
            }
            Message::Forward(command) => self.append(command, cx),
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Election => self.campaign(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["multipaxos", "multi-paxos-core", "paxos-made-live"],
            title: "Paxos for each slot of a log, under a leader that runs phase 1 once",
            source: "Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1",
            notes: "A run begins with p0 as the leader of the first ballot. With --set \
                disks=damaged a restart loses all promises and votes, and the process only learns \
                from then on. --set each=TIMES says how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds {
                rounds: 3,
                timeouts: Some(2),
                proposers: Some(1),
                ..ProofBounds::RECOVERING
            },
            default_search: Some(DefaultSearch::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "3(n-1) a command",
            special: Some("leader"),
            parameters: &[DISKS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2"]), ("disks", &["damaged"])],
            ..Description::new("multi-paxos")
        }
    }

    /// A process with a damaged disk counts its boots without a bound.
    fn is_anonymous(setup: &Setup) -> bool {
        setup.choice(&DISKS) == Ok("kept")
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[DISKS], &["each"])?;
        Ok(Config {
            majority: Threshold::majority(),
            damaged: setup.choice(&DISKS)? == "damaged",
            writes_per_process: setup.number("each", 1, 0, 1 << 10)?,
            heartbeat_interval_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest>> {
        delayed_writes(config.writes_per_process, setup, inputs)
    }

    /// Returns the time allowed for termination: sixteen elections, each of which is uncontended
    /// with probability above 1/2.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.heartbeat_interval_ticks
    }
}

const DISKS: Parameter = Parameter {
    key: "disks",
    values: &["kept", "damaged"],
    text: "damaged: a process that restarts has lost its promises and votes, and knows it",
};

/// The safety requirements, which hold under any number of crashes and restarts.
const SAFETY_REQUIREMENTS: &[&str] =
    &["log-agreement", "exactly-once", "in-order", "durability", "linearizability", "integrity"];

fn claims() -> Vec<Claim> {
    let safe = |requirement: &&'static str| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .unless(&[("disks", "damaged")])
        .breaks(&[(2, 1), (4, 2)]);
    SAFETY_REQUIREMENTS.iter().map(safe).chain([applied]).collect()
}
