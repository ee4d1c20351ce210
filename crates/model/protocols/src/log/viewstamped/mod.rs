//! Viewstamped Replication: a log without disks.
//!
//! Problem: replicated log. Source: Liskov, Cowling 2012 (rules named by its sections), with two
//! repairs. Resilience: safe with any number of crashes and restarts, lost and repeated messages;
//! applies all if a majority, n > 2f, never crashes. A process that comes back has lost its log and
//! takes it over from the others, which needs a majority of them.
//!
//! Views have numbers, and the processes take turns as the primary. It puts commands into an order,
//! and a command is committed once a majority has it. To change the view, a majority gives up the
//! earlier ones and tells the next primary what it has. The two majorities share a process, so the
//! new view begins with all that was committed.
//!
//! What differs: views are counted from 1, and entries carry the view that they were made in. Two
//! rules are repaired. A process stores the number of its view, since one that forgets that it gave
//! up a view can take part in it again while its old messages still count against it. And a process
//! that is behind stays in its view, with its log, until it has what it lacks.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | Request | client | primary | a command, until it is in the log |
//! | Prepare, PrepareOk | primary, backup | backups, primary | a new entry |
//! | Commit | primary | backups | nothing else is to be said |
//! | StartViewChange | replica | all | the primary was not heard, or another replica says so |
//! | DoViewChange | replica | next primary | a majority gives up the earlier views |
//! | StartView | primary | backups | a majority has reported |
//! | Recovery, RecoveryResponse | replica, others | others, replica | a restart |
//! | GetState, NewState | backup, primary | primary, backup | entries or a whole view are missing |

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Links, Process, ProcessSet,
    Protocol, Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, ReplicatedLog};

use super::Config;
use super::entry::{self, Entry, applied, place};
use crate::ballot::majority;
use crate::log::{SAFE, later_writes, safe};
use crate::views::leader;
use alloc::string::String;

mod data;
mod views;

pub use data::{Durable, Message, Record, Report, Timer};

rules! {
    REQUEST = "4.1.1": "a client sends its command to the primary, and again until the log has it";
    PREPARE = "4.1.3": "the primary adds a command to its log, and sends it to the backups";
    STORE = "4.1.4": "a backup that has all earlier entries adds the new one, and says so";
    COMMIT = "4.1.5": "a majority, the primary included, has an entry: it is committed, with all \
        before it";
    BEAT = "4.1.6": "the primary repeats the last entry if it is not committed; otherwise it says \
        through which index all is";
    HEARD = "4.1.7": "a backup commits what the primary has committed";
    CHANGE = "4.2.1": "the primary was not heard for a while, or another replica changes to a \
        later view: store the number of the new view, give up the earlier ones, and tell all";
    REPORT = "4.2.2": "a majority changes to the view: send its primary the log, and the last view \
        in which the replica was normal";
    LEAD = "4.2.3": "a majority has reported: take the log of the latest normal view, the longest \
        of these, and begin the view with it";
    FOLLOW = "4.2.5": "the view begins: take over its log";
    RECOVER = "4.3.1": "after a restart: ask all for their state, and take part in nothing else";
    ANSWER = "4.3.2": "a normal replica says in which view it is; its primary sends the log too";
    RECOVERED = "4.3.3": "a majority has answered, with the primary of the latest view among them: \
        take its log; go on in that view, or change to a later one that was stored";
    BEHIND = "5.2 ask": "entries are missing, or there is a later view: ask for all after the last \
        entry that is surely the same";
    BRING = "5.2 answer": "a normal replica of that view sends what is missing";
    TAKE = "5.2 take": "what was missing is here: put it into the log, and enter the view";
}

mutants! {
    FORGETS = "forgets-view" breaks CHANGE, RECOVERED: "does not store the number of its view: \
        after a restart it goes on in a view that it had given up",
        "Liskov, Cowling 2012; found by Michael et al. 2017";
    CUTS = "cuts-first" breaks BEHIND: "cuts its log and enters the later view before it has what \
        it lacks", "Liskov, Cowling 2012, 5.2; found by Vanlightly 2022";
}

/// What a replica does in its view.
#[derive(Clone, Data)]
pub enum Status {
    /// It takes part. As the primary it knows through which index each other one has the log.
    Normal(BTreeMap<Process, u64>),
    /// The view has not begun: who else changes to it, and what the primary has been told.
    Changing(ProcessSet, BTreeMap<Process, Report>),
    /// It has lost its log: the number of its boots, and the answers to that recovery.
    Recovering(u32, BTreeMap<Process, Answer>),
}

/// The answer to a recovery: a view, and of its primary the log and through which index it is
/// committed.
pub type Answer = (u32, Option<(Vec<Entry>, u64)>);

/// One replica, with its client.
#[derive(Clone, Data)]
pub struct Viewstamped {
    status: Status,
    /// The view that it is in, or changes to; while it recovers, the one that was stored.
    view: u32,
    /// The last view in which it was normal.
    normal: u32,
    log: Vec<Entry>,
    /// Through which index all is committed, and applied.
    commit: u64,
}

type Cx<'a> = Context<'a, Viewstamped>;

impl Viewstamped {
    fn is_normal(&self) -> bool {
        matches!(self.status, Status::Normal(_))
    }

    fn leads(&self, cx: &Cx<'_>) -> bool {
        self.is_normal() && leader(self.view, cx.config.first, cx.group) == cx.me
    }

    fn last(&self) -> u64 {
        self.log.len() as u64
    }

    /// Waits for the primary, or for the end of what it has begun.
    fn wait(&self, cx: &mut Cx<'_>) {
        cx.set_timer(Timer::Patience, 4 * cx.config.beat_ticks);
    }

    /// Goes on to a view, and stores its number.
    fn enter(&mut self, view: u32, status: Status, cx: &mut Cx<'_>) {
        if self.leads(cx) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.view = view;
        self.status = status;
        if cx.stable().view != view {
            cx.persist(Record::View(view));
        }
        self.wait(cx);
    }

    /// Puts entries into the log after an index, in the place of all that stands there.
    fn put(&mut self, after: u64, entries: &[Entry], cx: &mut Cx<'_>) {
        let place = place(after, &self.log);
        self.log.truncate(usize::try_from(after).unwrap_or(usize::MAX));
        self.log.extend_from_slice(entries);
        cx.output(Applied::Stored {
            after: place,
            lines: entries.iter().map(Entry::line).collect(),
        });
    }

    /// Takes all through an index for committed, and applies it.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        let index = index.min(self.last());
        if index <= self.commit {
            return;
        }
        cx.output(Applied::Committed { term: self.view, through: place(index, &self.log) });
        let from = core::mem::replace(&mut self.commit, index);
        applied(&self.log, from, index).into_iter().for_each(|one| cx.output(one));
    }

    /// True if a command is in the log.
    fn has(&self, client: Process, number: u16) -> bool {
        self.log.iter().any(|entry| (entry.client, entry.number) == (client, number))
    }

    /// The commands of the own client that are not in the log, with their numbers.
    fn missing(&self, cx: &Cx<'_>) -> Vec<(u16, Value)> {
        entry::missing(&cx.stable().own, cx.me, &self.log)
    }

    /// Adds a command to the log if it leads and the log does not have it.
    fn append(&mut self, client: Process, number: u16, value: Value, cx: &mut Cx<'_>) {
        if !self.leads(cx) || self.has(client, number) {
            return;
        }
        cx.cite(PREPARE);
        let entry = Entry { term: self.view, client, number, value };
        self.put(self.last(), core::slice::from_ref(&entry), cx);
        for other in cx.group.others(cx.me) {
            let prepare = Message::Prepare(self.view, self.last(), entry.clone(), self.commit);
            cx.send(other, prepare);
        }
        self.advance(cx);
    }

    /// Commits what a majority has.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let Status::Normal(confirmed) = &self.status else { return };
        let has = |index: &u64| {
            1 + confirmed.values().filter(|through| *through >= index).count() >= majority(cx.group)
        };
        if let Some(through) = (self.commit + 1..=self.last()).rev().find(has) {
            cx.cite(COMMIT);
            self.commit_through(through, cx);
        }
    }

    fn on_prepare_ok(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let Status::Normal(confirmed) = &mut self.status else { return };
        let known = confirmed.entry(from).or_default();
        *known = through.max(*known);
        self.advance(cx);
    }

    /// The heartbeat.
    fn beat(&mut self, cx: &mut Cx<'_>) {
        cx.cite(BEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        let open = self.log.last().filter(|_| self.commit < self.last());
        let message = match open {
            Some(entry) => Message::Prepare(self.view, self.last(), entry.clone(), self.commit),
            None => Message::Commit(self.view, self.commit),
        };
        cx.group.others(cx.me).for_each(|other| cx.send(other, message.clone()));
    }

    /// True if it is in the view of a primary that it hears, and its log reaches an index. If not,
    /// it asks for what it lacks.
    fn keeps_up(&mut self, primary: Process, view: u32, through: u64, cx: &mut Cx<'_>) -> bool {
        if view < self.view || matches!(self.status, Status::Recovering(..)) {
            return false;
        }
        self.wait(cx);
        let same = |process: &Self| view == process.view && process.is_normal();
        if same(self) && through <= self.last() {
            return true;
        }
        cx.cite(BEHIND);
        if !same(self) && cx.is_flawed(CUTS) {
            self.put(self.commit, &[], cx);
            self.enter(view, Status::Normal(BTreeMap::new()), cx);
            self.normal = view;
        }
        let after = if same(self) { self.last() } else { self.commit };
        cx.send(primary, Message::GetState(view, after));
        false
    }

    fn on_prepare(
        &mut self,
        from: Process,
        (view, index): (u32, u64),
        entry: Entry,
        cx: &mut Cx<'_>,
    ) {
        if self.keeps_up(from, view, index.saturating_sub(1), cx) {
            cx.cite(STORE);
            if self.last() < index {
                self.put(self.last(), &[entry], cx);
            }
            cx.send(from, Message::PrepareOk(view, self.last()));
        }
    }

    fn on_commit(&mut self, from: Process, (view, commit): (u32, u64), cx: &mut Cx<'_>) {
        if !self.keeps_up(from, view, commit, cx) {
            return;
        }
        if commit > self.commit {
            cx.cite(HEARD);
            self.commit_through(commit, cx);
        }
        if let Some((number, value)) = self.missing(cx).first() {
            cx.cite(REQUEST);
            cx.send(from, Message::Request(*number, *value));
        }
    }

    fn on_get_state(&self, from: Process, (view, after): (u32, u64), cx: &mut Cx<'_>) {
        let from_there = usize::try_from(after).ok().and_then(|after| self.log.get(after..));
        if let Some(entries) = from_there.filter(|_| view == self.view && self.is_normal()) {
            cx.cite(BRING);
            cx.send(from, Message::NewState(view, after, entries.to_vec(), self.commit));
        }
    }

    fn on_new_state(
        &mut self,
        from: Process,
        (view, after): (u32, u64),
        (entries, commit): (Vec<Entry>, u64),
        cx: &mut Cx<'_>,
    ) {
        let through = after.saturating_add(entries.len() as u64);
        let recovers = matches!(self.status, Status::Recovering(..));
        let wanted = match view == self.view && self.is_normal() {
            true => after <= self.last() && through > self.last(),
            false => view >= self.view && after <= self.commit && !recovers,
        };
        if wanted {
            cx.cite(TAKE);
            self.put(after, &entries, cx);
            self.follow(from, (view, commit), cx);
        }
    }

    /// Takes part in a view whose log it has.
    fn follow(&mut self, primary: Process, (view, commit): (u32, u64), cx: &mut Cx<'_>) {
        self.enter(view, Status::Normal(BTreeMap::new()), cx);
        self.normal = view;
        self.commit_through(commit, cx);
        if self.commit < self.last() {
            cx.send(primary, Message::PrepareOk(view, self.last()));
        }
    }
}

impl Protocol for Viewstamped {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.view
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        cx.persist(Record::Boot);
        let Durable { boots, view, .. } = *cx.stable();
        let status = Status::Normal(BTreeMap::new());
        let mut new = Self { status, view: 1, normal: 1, log: Vec::new(), commit: 0 };
        if boots > 1 {
            cx.output(Applied::Anew { time: u64::from(boots) - 1 });
            new.status = Status::Recovering(boots, BTreeMap::new());
            new.view = if cx.is_flawed(FORGETS) { 0 } else { view };
            new.recover(cx);
        } else if new.leads(cx) {
            cx.output(Applied::Leads { term: 1 });
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        } else {
            new.wait(cx);
        }
        new
    }

    fn on_input(&mut self, input: Call, cx: &mut Cx<'_>) {
        let Call::Write(value) = input else { return };
        cx.persist(Record::Own(value));
        let number = cx.stable().own.len() as u16;
        if self.leads(cx) {
            self.append(cx.me, number, value, cx);
        } else if self.is_normal() {
            cx.cite(REQUEST);
            let primary = leader(self.view, cx.config.first, cx.group);
            cx.send(primary, Message::Request(number, value));
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Request(number, value) => self.append(from, number, value, cx),
            Message::Prepare(view, index, entry, commit) => {
                self.on_prepare(from, (view, index), entry, cx);
                if self.is_normal() && view == self.view && commit > self.commit {
                    cx.cite(HEARD);
                    self.commit_through(commit, cx);
                }
            }
            Message::PrepareOk(view, through) => {
                if view == self.view && self.leads(cx) {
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

    /// What is of an earlier view, what a view needs only before it begins, and answers to an
    /// earlier recovery.
    fn is_past(&self, _: Process, message: &Message) -> bool {
        match message {
            Message::Request(..) | Message::Recovery(_) => false,
            Message::RecoveryResponse(boots, ..) => {
                !matches!(&self.status, Status::Recovering(now, _) if now == boots)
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
            Timer::Heartbeat => self.beat(cx),
            Timer::Patience if matches!(self.status, Status::Recovering(..)) => self.recover(cx),
            Timer::Patience => self.change(self.view.saturating_add(1), cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["view-stamped-replication", "viewstamped", "vr"],
            title: "the primary of a view orders commands, and a replica that crashed asks the \
                others",
            source: "Liskov, Cowling 2012; repaired: Michael et al. 2017, Vanlightly 2022",
            notes: "It is older than Paxos (Oki, Liskov 1988), and has the same idea: who leads \
                next asks a majority. The next primary is known beforehand, so that nobody stands \
                for election, and the whole log is told and not single slots. Entries are not on \
                disks: a process that crashed comes back with an empty log and needs answers of a \
                majority of the others. If too many crash at once, all stops for ever, but nothing \
                is wrong. The number of the view is stored here; the paper does without, and loses \
                commands. --set each=TIMES says how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "2(n-1) a command, n-1 a heartbeat, n(n-1) and more a new view",
            special: Some("primary"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("viewstamped-replication")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::new(setup)
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        later_writes(config.times, setup, inputs)
    }

    /// Of f+2 primaries in a row one is up and has all its time; then each heartbeat brings a
    /// command of each process.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (4 * (u64::from(group.f) + 5) + 2 * config.times) * 2 * config.beat_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .breaks(&[(2, 1), (4, 2)]);
    safe(SAFE).into_iter().chain([applied]).collect()
}
