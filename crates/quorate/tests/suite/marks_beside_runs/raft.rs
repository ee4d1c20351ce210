//! The programs with a [`Log`]: a Raft whose leader appends its latest command at each heartbeat.

use quorate::prelude::*;
use quorate::problems::LogRequest;
use quorate::threshold::voting::{Edit, Entries, Index, Indices, Log, Outbox, Votes, WithLog};

use super::grammar::{ABOVE, AT_LEAST, EQUAL, Program, description, writes};

const SITES: [&str; 24] = [
    "keeps vote",
    "term to leave",
    "requested index",
    "term of entry",
    "start of slice",
    "later term",
    "steps down",
    "current term",
    "votes once",
    "log of candidate",
    "stores vote",
    "log of vote",
    "electors",
    "copies of leader",
    "follows",
    "needs match",
    "confirmed",
    "follower commits",
    "noted",
    "copies",
    "committed",
    "term of commit",
    "reported term",
    "announced",
];

#[derive(Clone, Data)]
pub(super) enum Server {
    Follower,
    Candidate(Votes),
    Leader(Indices),
}

#[derive(Clone, Default, Data)]
pub(super) struct Disk {
    term: Epoch,
    has_voted: bool,
    log: Log,
    commands: Outbox,
}

#[derive(Clone, Data)]
pub(super) enum Record {
    Term(Epoch, bool),
    Log(Edit),
    Command(Value),
}

impl Stable for Disk {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Term(term, has_voted) => (self.term, self.has_voted) = (*term, *has_voted),
            Record::Log(edit) => self.log.apply(edit),
            Record::Command(value) => self.commands.push(*value),
        }
    }

    fn log_length(&self) -> usize {
        self.log.real().len()
    }
}

impl WithLog for Disk {
    type Log = Log;

    fn log(&self) -> &Log {
        &self.log
    }
}

impl From<Edit> for Record {
    fn from(edit: Edit) -> Self {
        Self::Log(edit)
    }
}

#[derive(Clone, Data)]
pub(super) enum Rpc {
    Request(Epoch, Index),
    Vote(Epoch, Index),
    /// Some entries, and how far the log is committed.
    Append(Entries, Index),
    Stored(Index),
}

type Cx<'a> = VotingContext<'a, Server>;

fn last(cx: &Cx<'_>) -> (Epoch, Index) {
    (cx.log().last_term(), cx.log().last_index())
}

fn commit(through: Index, cx: &mut Cx<'_>) {
    let term = cx
        .config
        .datum("reported term", cx.stable().term, || vec![Epoch::default(), cx.log().last_term()]);
    cx.commit(term, through);
    cx.apply(Index::default(), through);
}

fn on_request(of_candidate: (Epoch, Index), cx: &mut Cx<'_>) {
    let (program, term) = (cx.config, cx.stable().term);
    if cx.stable().has_voted && program.keeps("votes once") {
        return;
    }

    if program.compare("log of candidate", of_candidate, AT_LEAST, last(cx)) {
        if program.keeps("stores vote") {
            cx.persist(Record::Term(term, true));
        }
        cx.reply((term, Rpc::Vote(of_candidate.0, of_candidate.1)));
    }
}

fn on_append(entries: &Entries, committed: Index, cx: &mut Cx<'_>) {
    let program = cx.config;
    if !cx.splice(entries) && program.keeps("needs match") {
        return;
    }

    let end = entries.last_index();
    let others = |cx: &Cx<'_>| vec![cx.log().last_index(), committed, entries.previous_index()];
    cx.reply((cx.stable().term, Rpc::Stored(program.index("confirmed", end, || others(cx)))));
    commit(program.index("follower commits", committed.min(end), || others(cx)), cx);
}

impl Server {
    fn on_vote(&mut self, voted_for: (Epoch, Index), cx: &mut Cx<'_>) {
        let (program, Self::Candidate(votes)) = (cx.config, &mut *self) else { return };
        if !program.compare("log of vote", voted_for, EQUAL, last(cx)) {
            return;
        }

        votes.add(cx.sender());
        if cx.has_reached(votes, program.threshold("electors")) {
            let mut copies = Indices::default();
            if !program.keeps("copies of leader") {
                copies.set(cx.sender(), cx.log().last_index());
            }
            *self = Self::Leader(copies);
            let (term, none) = (cx.stable().term, Index::default());
            cx.lead(term);
            cx.send_to_others((term, Rpc::Append(cx.log().after(none), none)));
        }
    }

    fn on_stored(&mut self, index: Index, cx: &mut Cx<'_>) {
        let (program, Self::Leader(copies)) = (cx.config, self) else { return };
        let others = |cx: &Cx<'_>| vec![cx.log().last_index(), index];
        copies.set(cx.sender(), program.index("noted", index, || others(cx)));

        let (term, reached) =
            (cx.stable().term, cx.reached_by(copies, program.threshold("copies")));
        if program.compare("term of commit", cx.log().term_at(reached), EQUAL, Some(term)) {
            commit(program.index("committed", reached, || others(cx)), cx);
            let announced = program.index("announced", reached, || others(cx));
            cx.send_to_others((term, Rpc::Append(cx.log().after(reached), announced)));
        }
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
        description("generated-raft", true)
    }

    fn configure(setup: &Setup) -> Result<Program, String> {
        Program::of(setup, &SITES)
    }

    fn requests(_: &Setup, _: &Program, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
        writes(inputs)
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if !cx.config.keeps("keeps vote") {
            cx.persist(Record::Term(cx.stable().term, false));
        }
        cx.set_timer_with_backoff((), 50_000);
        Self::Follower
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::Command(value));
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff((), 50_000);
        let (program, term) = (cx.config, cx.stable().term);
        if let Self::Leader(_) = self {
            let (last_term, before) = last(cx);
            let of_entry = program.datum("term of entry", term, || vec![last_term]);
            cx.append(of_entry, cx.stable().commands.last(cx.me()));

            let start = program.index("start of slice", Index::default(), || vec![before]);
            return cx.send_to_others((term, Rpc::Append(cx.log().after(start), Index::default())));
        }

        let (last_term, last_index) = last(cx);
        let term = cx.epoch_above(program.datum("term to leave", term, || vec![last_term]));
        cx.persist(Record::Term(term, false));
        *self = Self::Candidate(Votes::default());
        let index = program.index("requested index", last_index, Vec::new);
        cx.broadcast((term, Rpc::Request(last_term, index)));
    }

    fn on_message(&mut self, (term, message): (Epoch, Rpc), cx: &mut Cx<'_>) {
        let program = cx.config;
        if program.compare("later term", term, ABOVE, cx.stable().term) {
            cx.persist(Record::Term(term, false));
            if program.keeps("steps down") {
                *self = Self::Follower;
            }
        }
        if !program.compare("current term", term, EQUAL, cx.stable().term) {
            return;
        }

        match message {
            Rpc::Request(last_term, last_index) => on_request((last_term, last_index), cx),
            Rpc::Vote(last_term, last_index) => self.on_vote((last_term, last_index), cx),
            Rpc::Append(entries, committed) => {
                if program.keeps("follows") {
                    *self = Self::Follower;
                }
                on_append(&entries, committed, cx);
            }
            Rpc::Stored(index) => self.on_stored(index, cx),
        }
    }
}
