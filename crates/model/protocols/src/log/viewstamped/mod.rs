//! Viewstamped Replication (VR): a replicated log that is not stored on disk.
//!
//! Problem: replicated log. Source: Liskov, Cowling 2012 (rules are named after its sections), with
//! two repairs. Resilience: safe with any number of crashes and restarts, and with lost and
//! duplicated messages; live if a majority (n > 2f) never crashes. A replica that restarts has lost
//! its log, and needs a majority of the replicas to recover it.
//!
//! Views are numbered, and the primary rotates with the view. It orders the commands, and a command
//! is committed once a majority has it. In a view change, a majority abandons the earlier views and
//! sends its logs to the next primary. The two majorities intersect, so the new view starts with
//! every committed command.
//!
//! What differs: views are numbered from 1, and each entry carries the view in which it was
//! created. Two rules are repaired. A replica persists its view number; otherwise it could rejoin a
//! view that it had abandoned, while its view-change messages still count. And a replica that is
//! behind keeps its view and log until the state transfer has arrived.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | Request | client | primary | a command, until it is in the log |
//! | Prepare, PrepareOk | primary, backup | backups, primary | a new entry |
//! | Commit | primary | backups | there is no entry to prepare |
//! | StartViewChange | replica | all | the primary was not heard, or another replica says so |
//! | DoViewChange | replica | next primary | a majority gives up the earlier views |
//! | StartView | primary | backups | a majority has reported |
//! | Recovery, RecoveryResponse | replica, others | others, replica | a restart |
//! | GetState, NewState | backup, primary | primary, backup | entries or a whole view are missing |

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Links, Process,
    ProcessSet, ProofBounds, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, ReplicatedLog};

use super::Config;
use super::entry::{self, CommandEntry, applied_outputs, position_at};
use crate::log::{SAFETY_REQUIREMENTS, delayed_writes, safety_claims};
use crate::quorum::majority;
use crate::views::leader;
use alloc::string::String;

mod data;
mod view_change;

pub use data::{Durable, Message, Record, Timer, ViewChangeReport};

rules! {
    REQUEST = "4.1.1": "A client sends its command to the primary, and retransmits it until the \
        log has the command.";
    PREPARE = "4.1.3": "If the primary gets a command, then it adds the command to its log, and \
        sends it to the backups.";
    STORE = "4.1.4": "If a backup has all earlier entries, then it adds the new entry and \
        acknowledges it.";
    COMMIT = "4.1.5": "If a majority has an entry, counting the primary, then that entry and all \
        before it are committed.";
    HEARTBEAT = "4.1.6": "If the last entry is not committed, then the primary retransmits it. \
        Otherwise the primary sends its commit number.";
    BACKUP_COMMIT = "4.1.7": "If the primary has committed an entry, then a backup commits it too.";
    START_VIEW_CHANGE = "4.2.1": "If the primary was not heard for a while, or another replica \
        changes to a later view, then store the number of the new view, give up earlier views, and \
        tell all.";
    DO_VIEW_CHANGE = "4.2.2": "If a majority changes to the view, then send its primary your log, \
        and the last view in which you were normal.";
    START_VIEW = "4.2.3": "If a majority has reported, then take the longest log of the latest \
        normal view, and begin the new view with that log.";
    FOLLOW = "4.2.5": "If a new view begins, then take over its log.";
    RECOVER = "4.3.1": "If you have restarted, then ask all for their state, and take part in \
        nothing else.";
    ANSWER = "4.3.2": "If a recovering replica asks, then a normal replica answers with its view. \
        The primary of that view sends its log too.";
    RECOVERED = "4.3.3": "If a majority has answered, including the primary of the latest view, \
        then take that primary's log. Go on in that view, or change to a later view that you had \
        stored.";
    GET_STATE = "5.2 ask": "If you lack entries, or there is a later view, then ask for all \
        entries after the last one that is known to match.";
    NEW_STATE = "5.2 answer": "If a replica asks for entries, then a normal replica of that view \
        sends them.";
    INSTALL_STATE = "5.2 take": "If the missing entries arrive, then put them into the log, and \
        enter the view.";
}

mutants! {
    FORGETS_VIEW = "forgets-view" breaks START_VIEW_CHANGE, RECOVERED: "does not store the number \
        of its view: after a restart it goes on in a view that it had given up",
        "Liskov, Cowling 2012; found by Michael et al. 2017";
    TRUNCATES_FIRST = "cuts-first" breaks GET_STATE: "cuts its log and enters the later view \
        before it has what it lacks", "Liskov, Cowling 2012, 5.2; found by Vanlightly 2022";
}

/// The status of a Viewstamped Replication replica: normal, view-change or recovering.
#[derive(Clone, Data)]
pub enum ReplicaStatus {
    /// Normal operation. At the primary, holds the highest index that each backup has acknowledged.
    Normal(BTreeMap<Process, u64>),
    /// A view change. Holds the other senders of `StartViewChange` and, at the new primary, the
    /// `DoViewChange` reports.
    ViewChange(ProcessSet, BTreeMap<Process, ViewChangeReport>),
    /// Recovery after a restart. Holds the boot count, which is the recovery nonce, and the replies
    /// so far.
    Recovering(u32, BTreeMap<Process, RecoveryReply>),
}

/// The content of a `RecoveryResponse`: the sender's view and, from the primary, its log and commit
/// number.
pub type RecoveryReply = (u32, Option<(Vec<CommandEntry>, u64)>);

/// The state of a Viewstamped Replication replica, which also acts as a client.
#[derive(Clone, Data)]
pub struct ViewstampedReplica {
    status: ReplicaStatus,
    /// The current view, or the one being changed to. During recovery, the view from stable
    /// storage.
    view: u32,
    /// The last view in which the replica's status was normal.
    last_normal_view: u32,
    log: Vec<CommandEntry>,
    /// The commit number: the index up to which the log is committed and applied.
    commit: u64,
}

type Cx<'a> = Context<'a, ViewstampedReplica>;

impl ViewstampedReplica {
    fn is_normal(&self) -> bool {
        matches!(self.status, ReplicaStatus::Normal(_))
    }

    fn is_primary(&self, cx: &Cx<'_>) -> bool {
        self.is_normal() && leader(self.view, cx.config.first_leader, cx.group) == cx.me
    }

    fn op_number(&self) -> u64 {
        self.log.len() as u64
    }

    /// Restarts the timeout for hearing from the primary, or for completing a view change or
    /// recovery.
    fn reset_view_timer(&self, cx: &mut Cx<'_>) {
        cx.set_timer(Timer::ViewTimeout, 4 * cx.config.heartbeat_interval_ticks);
    }

    /// Moves to `view` with the given status, and persists the view number.
    fn enter_view(&mut self, view: u32, status: ReplicaStatus, cx: &mut Cx<'_>) {
        if self.is_primary(cx) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.view = view;
        self.status = status;
        if cx.stable().view != view {
            cx.persist(Record::View(view));
        }
        self.reset_view_timer(cx);
    }

    /// Replaces all log entries after index `after` with `entries`.
    fn replace_entries(&mut self, after: u64, entries: &[CommandEntry], cx: &mut Cx<'_>) {
        let position = position_at(after, &self.log);
        self.log.truncate(usize::try_from(after).unwrap_or(usize::MAX));
        self.log.extend_from_slice(entries);
        cx.output(LogOutput::Stored {
            after: position,
            entries: entries.iter().map(CommandEntry::summary).collect(),
        });
    }

    /// Raises the commit number to `index`, at most to the end of the log, and applies the entries.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        let index = index.min(self.op_number());
        if index <= self.commit {
            return;
        }
        cx.output(LogOutput::Committed { term: self.view, through: position_at(index, &self.log) });
        let from = core::mem::replace(&mut self.commit, index);
        applied_outputs(&self.log, from, index).into_iter().for_each(|one| cx.output(one));
    }

    /// Returns the number of the client's first command that is not in the log.
    fn next_number(&self, client: Process) -> u16 {
        1 + self.log.iter().filter(|entry| entry.client == client).count() as u16
    }

    /// Returns this process's commands that are not in the log, with their sequence numbers.
    fn unlogged_commands(&self, cx: &Cx<'_>) -> Vec<(u16, Value)> {
        entry::unlogged_commands(&cx.stable().own_commands, cx.me, &self.log)
    }

    /// Appends and replicates a command, if this replica is the primary and the command is the
    /// client's next one. One that arrives early is sent again later.
    fn append(&mut self, client: Process, number: u16, value: Value, cx: &mut Cx<'_>) {
        if !self.is_primary(cx) || number != self.next_number(client) {
            return;
        }
        cx.cite(PREPARE);
        let entry = CommandEntry { term: self.view, client, number, value };
        self.replace_entries(self.op_number(), core::slice::from_ref(&entry), cx);
        for other in cx.group.others(cx.me) {
            let prepare = Message::Prepare(self.view, self.op_number(), entry.clone(), self.commit);
            cx.send(other, prepare);
        }
        self.advance_commit(cx);
    }

    /// Commits all entries that a majority has.
    fn advance_commit(&mut self, cx: &mut Cx<'_>) {
        let ReplicaStatus::Normal(confirmed) = &self.status else { return };
        let has = |index: &u64| {
            1 + confirmed.values().filter(|through| *through >= index).count() >= majority(cx.group)
        };
        if let Some(through) = (self.commit + 1..=self.op_number()).rev().find(has) {
            cx.cite(COMMIT);
            self.commit_through(through, cx);
        }
    }

    fn on_prepare_ok(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let ReplicaStatus::Normal(confirmed) = &mut self.status else { return };
        let known = confirmed.entry(from).or_default();
        *known = through.max(*known);
        self.advance_commit(cx);
    }

    /// Resends the last entry if it is uncommitted. Otherwise sends the commit number.
    fn on_heartbeat_due(&mut self, cx: &mut Cx<'_>) {
        cx.cite(HEARTBEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        let open = self.log.last().filter(|_| self.commit < self.op_number());
        let message = match open {
            Some(entry) => {
                Message::Prepare(self.view, self.op_number(), entry.clone(), self.commit)
            }
            None => Message::Commit(self.view, self.commit),
        };
        cx.group.others(cx.me).for_each(|other| cx.send(other, message.clone()));
    }

    /// Returns true if this replica is normal in `view` and its log reaches index `through`.
    /// Otherwise it requests a state transfer, unless `view` is stale or the replica is recovering.
    fn ensure_up_to_date(
        &mut self,
        primary: Process,
        view: u32,
        through: u64,
        cx: &mut Cx<'_>,
    ) -> bool {
        if view < self.view || matches!(self.status, ReplicaStatus::Recovering(..)) {
            return false;
        }
        self.reset_view_timer(cx);
        let same = |process: &Self| view == process.view && process.is_normal();
        if same(self) && through <= self.op_number() {
            return true;
        }
        cx.cite(GET_STATE);
        if !same(self) && cx.has_mutation(TRUNCATES_FIRST) {
            self.replace_entries(self.commit, &[], cx);
            self.enter_view(view, ReplicaStatus::Normal(BTreeMap::new()), cx);
            self.last_normal_view = view;
        }
        let after = if same(self) { self.op_number() } else { self.commit };
        cx.send(primary, Message::GetState(view, after));
        false
    }

    fn on_prepare(
        &mut self,
        from: Process,
        (view, index): (u32, u64),
        entry: CommandEntry,
        cx: &mut Cx<'_>,
    ) {
        if self.ensure_up_to_date(from, view, index.saturating_sub(1), cx) {
            cx.cite(STORE);
            if self.op_number() < index {
                self.replace_entries(self.op_number(), &[entry], cx);
            }
            cx.send(from, Message::PrepareOk(view, self.op_number()));
        }
    }

    fn on_commit(&mut self, from: Process, (view, commit): (u32, u64), cx: &mut Cx<'_>) {
        if !self.ensure_up_to_date(from, view, commit, cx) {
            return;
        }
        if commit > self.commit {
            cx.cite(BACKUP_COMMIT);
            self.commit_through(commit, cx);
        }
        if let Some((number, value)) = self.unlogged_commands(cx).first() {
            cx.cite(REQUEST);
            cx.send(from, Message::Request(*number, *value));
        }
    }

    fn on_get_state(&self, from: Process, (view, after): (u32, u64), cx: &mut Cx<'_>) {
        let suffix = usize::try_from(after).ok().and_then(|after| self.log.get(after..));
        if let Some(entries) = suffix.filter(|_| view == self.view && self.is_normal()) {
            cx.cite(NEW_STATE);
            cx.send(from, Message::NewState(view, after, entries.to_vec(), self.commit));
        }
    }

    fn on_new_state(
        &mut self,
        from: Process,
        (view, after): (u32, u64),
        (entries, commit): (Vec<CommandEntry>, u64),
        cx: &mut Cx<'_>,
    ) {
        let through = after.saturating_add(entries.len() as u64);
        let recovers = matches!(self.status, ReplicaStatus::Recovering(..));
        let wanted = match view == self.view && self.is_normal() {
            true => after <= self.op_number() && through > self.op_number(),
            false => view >= self.view && after <= self.commit && !recovers,
        };
        if wanted {
            cx.cite(INSTALL_STATE);
            self.replace_entries(after, &entries, cx);
            self.follow(from, (view, commit), cx);
        }
    }

    /// Becomes a normal backup in a view whose log it has installed.
    fn follow(&mut self, primary: Process, (view, commit): (u32, u64), cx: &mut Cx<'_>) {
        self.enter_view(view, ReplicaStatus::Normal(BTreeMap::new()), cx);
        self.last_normal_view = view;
        self.commit_through(commit, cx);
        if self.commit < self.op_number() {
            cx.send(primary, Message::PrepareOk(view, self.op_number()));
        }
    }
}

impl Protocol for ViewstampedReplica {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.view
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        cx.persist(Record::Boot);
        let Durable { boots, view, .. } = *cx.stable();
        let status = ReplicaStatus::Normal(BTreeMap::new());
        let mut new = Self { status, view: 1, last_normal_view: 1, log: Vec::new(), commit: 0 };
        if boots > 1 {
            cx.output(LogOutput::Reset { time: u64::from(boots) - 1 });
            new.status = ReplicaStatus::Recovering(boots, BTreeMap::new());
            new.view = if cx.has_mutation(FORGETS_VIEW) { 0 } else { view };
            new.recover(cx);
        } else if new.is_primary(cx) {
            cx.output(LogOutput::Leads { term: 1 });
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        } else {
            new.reset_view_timer(cx);
        }
        new
    }

    fn on_input(&mut self, input: LogRequest, cx: &mut Cx<'_>) {
        let LogRequest::Write(value) = input else { return };
        cx.persist(Record::OwnCommand(value));
        let number = cx.stable().own_commands.len() as u16;
        if self.is_primary(cx) {
            self.append(cx.me, number, value, cx);
        } else if self.is_normal() {
            cx.cite(REQUEST);
            let primary = leader(self.view, cx.config.first_leader, cx.group);
            cx.send(primary, Message::Request(number, value));
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Request(number, value) => self.append(from, number, value, cx),
            Message::Prepare(view, index, entry, commit) => {
                self.on_prepare(from, (view, index), entry, cx);
                if self.is_normal() && view == self.view && commit > self.commit {
                    cx.cite(BACKUP_COMMIT);
                    self.commit_through(commit, cx);
                }
            }
            Message::PrepareOk(view, through) => {
                if view == self.view && self.is_primary(cx) {
                    self.on_prepare_ok(from, through, cx);
                }
            }
            Message::Commit(view, commit) => self.on_commit(from, (view, commit), cx),
            Message::StartViewChange(view) => _ = self.on_start_view_change(from, view, cx),
            Message::DoViewChange(view, report) => self.on_do_view_change(from, view, report, cx),
            Message::StartView(view, log, commit) => {
                self.on_start_view(from, (view, commit), &log, cx);
            }
            Message::Recovery(boots) => self.on_recovery(from, boots, cx),
            Message::RecoveryResponse(boots, view, state) => {
                self.on_recovery_response(from, boots, (view, state), cx);
            }
            Message::GetState(view, after) => self.on_get_state(from, (view, after), cx),
            Message::NewState(view, after, entries, commit) => {
                self.on_new_state(from, (view, after), (entries, commit), cx);
            }
        }
    }

    /// Returns true for messages of an earlier view, view-change messages of a view that has
    /// started, and replies to an earlier recovery.
    fn is_obsolete(&self, _: Process, message: &Message) -> bool {
        match message {
            Message::Request(..) | Message::Recovery(_) => false,
            Message::RecoveryResponse(boots, ..) => {
                !matches!(&self.status, ReplicaStatus::Recovering(now, _) if now == boots)
            }
            Message::StartViewChange(view)
            | Message::DoViewChange(view, _)
            | Message::StartView(view, ..) => {
                *view < self.view || (*view == self.view && self.is_normal())
            }
            Message::Prepare(view, ..)
            | Message::PrepareOk(view, _)
            | Message::Commit(view, _)
            | Message::GetState(view, _)
            | Message::NewState(view, ..) => *view < self.view,
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::ViewTimeout if matches!(self.status, ReplicaStatus::Recovering(..)) => {
                self.recover(cx)
            }
            Timer::ViewTimeout => self.start_view_change(self.view.saturating_add(1), cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["view-stamped-replication", "viewstamped", "vr"],
            title: "the primary of a view orders commands, and a replica that crashed asks the \
                others",
            source: "Liskov, Cowling 2012; repaired: Michael et al. 2017, Vanlightly 2022",
            notes: "VR is older than Paxos (Oki, Liskov 1988) and has the same idea: the next \
                leader queries a majority. The next primary is known in advance, so there is no \
                election. A view change transfers whole logs instead of single slots.\n\n\
                Entries are not on disk. A replica that crashed restarts with an empty log and \
                needs replies from a majority. If too many crash at once, the system stops for \
                ever, but stays safe. The view number is stored on disk here; the paper does not \
                store it, and can lose commands.\n\n\
                --set each=TIMES sets how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds { timeouts: Some(2), proposers: Some(1), ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "2(n-1) a command, n-1 a heartbeat, n(n-1) and more a new view",
            special: Some("primary"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("viewstamped-replication")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::new(setup)
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest>> {
        delayed_writes(config.writes_per_process, setup, inputs)
    }

    /// Returns the time allowed for termination: f+2 successive primaries, one of which is up for a
    /// whole view, and then one heartbeat for each command of a process.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        (4 * (u64::from(group.f) + 5) + 2 * config.writes_per_process)
            * 2
            * config.heartbeat_interval_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .breaks(&[(2, 1), (4, 2)]);
    safety_claims(SAFETY_REQUIREMENTS).into_iter().chain([applied]).collect()
}
