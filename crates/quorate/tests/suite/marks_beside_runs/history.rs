//! The programs with a [`History`]: a Zab whose leader appends its latest command at each
//! heartbeat.

use quorate::prelude::*;
use quorate::problems::LogRequest;
use quorate::threshold::voting::{
    Change, History, Index, Indices, Outbox, Reports, Transaction, WithLog,
};

use super::grammar::{ABOVE, BELOW, EQUAL, Program, description, writes};

const SITES: [&str; 21] = [
    "keeps promise",
    "epoch to leave",
    "later epoch",
    "steps down",
    "current epoch",
    "promises once",
    "reported epoch",
    "reported history",
    "epoch of leader",
    "promises",
    "first history",
    "adopts in one record",
    "longer history",
    "needs history",
    "proposed slot",
    "confirmed",
    "noted",
    "copies",
    "committed",
    "announced",
    "follower commits",
];

#[derive(Clone, Data)]
pub(super) enum Server {
    Follower,
    Candidate(Reports<History>),
    Leader(Indices),
}

#[derive(Clone, Default, Data)]
pub(super) struct Disk {
    promised: Epoch,
    /// The last epoch whose history is adopted.
    adopted: Epoch,
    log: History,
    commands: Outbox,
}

#[derive(Clone, Data)]
pub(super) enum Record {
    Promise(Epoch),
    Log(Epoch, Change),
    Command(Value),
}

impl Stable for Disk {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Promise(epoch) => self.promised = *epoch,
            Record::Log(epoch, change) => {
                self.adopted = *epoch;
                self.log.apply(change);
            }
            Record::Command(value) => self.commands.push(*value),
        }
    }

    fn log_length(&self) -> usize {
        self.log.real().len()
    }
}

impl WithLog for Disk {
    type Log = History;

    fn log(&self) -> &History {
        &self.log
    }
}

#[derive(Clone, Data)]
pub(super) enum Rpc {
    NewEpoch,
    Promise(Epoch, History),
    NewLeader(History),
    Propose(Index, Transaction),
    Stored(Index),
    Commit(Index),
}

type Cx<'a> = VotingContext<'a, Server>;

fn store(change: Change, cx: &mut Cx<'_>) {
    cx.persist(Record::Log(cx.stable().promised, change.clone()));
    cx.report_stored(&change);
}

fn has_history(cx: &Cx<'_>) -> bool {
    cx.stable().adopted == cx.stable().promised
}

fn adopt(history: &History, cx: &mut Cx<'_>) {
    let (program, is_new) = (cx.config, !has_history(cx));
    if !program.keeps("adopts in one record") {
        store(cx.log().change_into(cx.log()), cx);
    }
    if is_new
        || program.compare("longer history", cx.log().last_index(), BELOW, history.last_index())
    {
        store(cx.log().change_into(history), cx);
    }
}

fn confirm(named: Index, cx: &mut Cx<'_>) {
    let index = cx.config.index("confirmed", cx.log().last_index(), || vec![named]);
    cx.reply((cx.stable().promised, Rpc::Stored(index)));
}

fn commit(through: Index, cx: &mut Cx<'_>) {
    cx.commit(cx.stable().promised, through);
    cx.apply(Index::default(), through);
}

impl Server {
    fn on_promise(&mut self, adopted: Epoch, history: History, cx: &mut Cx<'_>) {
        let (program, Self::Candidate(reports)) = (cx.config, &mut *self) else { return };
        reports.add(cx.sender(), adopted, history);

        let Disk { promised, adopted, .. } = *cx.stable();
        let of_leader =
            program.datum("epoch of leader", adopted, || vec![promised, Epoch::default()]);
        let threshold = program.threshold("promises");
        let Some(latest) = cx.latest_of_quorum(reports, Some((of_leader, cx.log())), threshold)
        else {
            return;
        };

        adopt(&program.datum("first history", latest, || vec![cx.log().clone()]), cx);
        *self = Self::Leader(Indices::default());
        cx.lead(promised);
        cx.send_to_others((promised, Rpc::NewLeader(cx.log().clone())));
    }

    fn on_stored(&mut self, index: Index, cx: &mut Cx<'_>) {
        let (program, Self::Leader(copies)) = (cx.config, self) else { return };
        let others = |cx: &Cx<'_>| vec![cx.log().last_index(), index];
        copies.raise(cx.sender(), program.index("noted", index, || others(cx)));

        let reached = cx.reached_by(copies, program.threshold("copies"));
        commit(program.index("committed", reached, || others(cx)), cx);
        let announced = program.index("announced", reached, || others(cx));
        cx.send_to_others((cx.stable().promised, Rpc::Commit(announced)));
    }
}

impl VotingHandlers for Server {
    type Problem = ReplicatedLog;
    type Message = (Epoch, Rpc);
    type Config = Program;
    type Timer = ();
    type Stable = Disk;
    type Tally = NoVoters;

    fn describe() -> Description {
        description("generated-zab", true)
    }

    fn configure(setup: &Setup) -> Result<Program, String> {
        Program::of(setup, &SITES)
    }

    fn requests(_: &Setup, _: &Program, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
        writes(inputs)
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if !cx.config.keeps("keeps promise") {
            cx.persist(Record::Promise(cx.stable().adopted));
        }
        cx.set_timer_with_backoff((), 50_000);
        Self::Follower
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::Command(value));
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff((), 50_000);
        let (program, Disk { promised, adopted, .. }) = (cx.config, cx.stable());
        let (promised, adopted) = (*promised, *adopted);
        if let Self::Leader(_) = self {
            cx.send_to_others((promised, Rpc::NewLeader(cx.log().clone())));
            let Some(command) = cx.stable().commands.last(cx.me()) else { return };
            let (slot, entry) = (cx.log().last_index().next(), Transaction::new(promised, command));
            let Some(change) = cx.log().appending(slot, entry) else { return };

            store(change, cx);
            let slot = program.index("proposed slot", slot, || vec![slot.previous()]);
            return cx.send_to_others((promised, Rpc::Propose(slot, entry)));
        }

        let epoch = cx.epoch_above(program.datum("epoch to leave", promised, || vec![adopted]));
        cx.persist(Record::Promise(epoch));
        *self = Self::Candidate(Reports::default());
        cx.send_to_others((epoch, Rpc::NewEpoch));
    }

    fn on_message(&mut self, (epoch, message): (Epoch, Rpc), cx: &mut Cx<'_>) {
        let program = cx.config;
        let is_later = program.compare("later epoch", epoch, ABOVE, cx.stable().promised);
        if is_later {
            cx.persist(Record::Promise(epoch));
            if program.keeps("steps down") {
                *self = Self::Follower;
            }
        }
        if !program.compare("current epoch", epoch, EQUAL, cx.stable().promised) {
            return;
        }

        let is_synchronised = has_history(cx) || !program.keeps("needs history");
        match message {
            Rpc::NewEpoch if is_later || !program.keeps("promises once") => {
                let adopted = cx.stable().adopted;
                let adopted =
                    program.datum("reported epoch", adopted, || vec![Epoch::default(), epoch]);
                let log = program
                    .datum("reported history", cx.log().clone(), || vec![History::default()]);
                cx.reply((epoch, Rpc::Promise(adopted, log)));
            }
            Rpc::Promise(adopted, history) => self.on_promise(adopted, history, cx),
            Rpc::NewLeader(history) => {
                *self = Self::Follower;
                adopt(&history, cx);
                confirm(history.last_index(), cx);
            }
            Rpc::Propose(slot, entry) if is_synchronised => {
                if let Some(change) = cx.log().appending(slot, entry) {
                    store(change, cx);
                }
                confirm(slot, cx);
            }
            Rpc::Stored(index) => self.on_stored(index, cx),
            Rpc::Commit(index) if is_synchronised => {
                let last = cx.log().last_index();
                commit(
                    program.index("follower commits", index.min(last), || vec![last, index]),
                    cx,
                );
            }
            Rpc::NewEpoch | Rpc::Propose(..) | Rpc::Commit(_) => {}
        }
    }
}
