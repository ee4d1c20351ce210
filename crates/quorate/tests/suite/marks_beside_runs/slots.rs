//! The programs with [`SlotVotes`]: a Multi-Paxos whose leader proposes its latest command at each
//! heartbeat.

use quorate::prelude::*;
use quorate::problems::LogRequest;
use quorate::threshold::voting::{
    Acceptors, Chosen, Index, Outbox, Proposal, Proposals, ReportedVotes, SlotVotes, Votes, WithLog,
};

use super::grammar::{ABOVE, AT_LEAST, EQUAL, Program, description, writes};

const SITES: [&str; 24] = [
    "keeps promise",
    "ballot to leave",
    "later ballot",
    "steps down",
    "current ballot",
    "first reported",
    "slots of promise",
    "keeps reports",
    "promises",
    "last taken",
    "first filled",
    "next slot",
    "proposes once",
    "stores vote",
    "ballot of vote",
    "slot of vote",
    "confirmed",
    "noted",
    "copies",
    "chosen",
    "ballot of chosen",
    "announced",
    "follower learns",
    "first taught",
];

#[derive(Clone, Data)]
pub(super) struct Server {
    role: Role,
    chosen: Chosen,
}

#[derive(Clone, Data)]
enum Role {
    Follower,
    Candidate(Votes, SlotVotes),
    /// It has the last slot that it has proposed for.
    Leader(Ballot, Index, Acceptors),
}

#[derive(Clone, Default, Data)]
pub(super) struct Disk {
    promised: Ballot,
    votes: SlotVotes,
    commands: Outbox,
}

#[derive(Clone, Data)]
pub(super) enum Record {
    Promise(Ballot),
    Vote(Ballot, Index, Proposal),
    Command(Value),
}

impl Stable for Disk {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match *record {
            Record::Promise(ballot) => self.promised = ballot,
            Record::Vote(ballot, slot, entry) => self.votes.insert(slot, ballot, entry),
            Record::Command(value) => self.commands.push(value),
        }
    }

    fn log_length(&self) -> usize {
        *self.votes.last_slot().real() as usize
    }
}

impl WithLog for Disk {
    type Log = SlotVotes;

    fn log(&self) -> &SlotVotes {
        &self.votes
    }
}

#[derive(Clone, Data)]
pub(super) enum Rpc {
    Prepare(Index),
    Promise(Index, ReportedVotes),
    /// The leader asks itself to propose.
    Propose(Index, Proposal),
    Accept(Index, Proposal),
    Accepted(Index),
    Commit(Index),
    Teach(Proposals),
}

type Cx<'a> = VotingContext<'a, Server>;

fn on_accept(ballot: Ballot, slot: Index, entry: Proposal, cx: &mut Cx<'_>) {
    let program = cx.config;
    let others = |cx: &Cx<'_>| vec![cx.log().last_slot().next()];
    if cx.log().is_below(slot, ballot) && program.keeps("stores vote") {
        let voted_in = program.datum("ballot of vote", ballot, || vec![Ballot::default()]);
        let slot = program.index("slot of vote", slot, || others(cx));
        cx.persist(Record::Vote(voted_in, slot, entry));
    }
    cx.reply((ballot, Rpc::Accepted(program.index("confirmed", slot, || others(cx)))));
}

impl Server {
    fn on_promise(&mut self, after: Index, votes: &ReportedVotes, cx: &mut Cx<'_>) {
        let (program, learned) = (cx.config, self.chosen.last_slot());
        let Role::Candidate(promised, best) = &mut self.role else { return };
        if !program.compare("slots of promise", learned, AT_LEAST, after) {
            return;
        }

        promised.add(cx.sender());
        if !program.keeps("keeps reports") {
            *best = SlotVotes::default();
        }
        best.raise(votes);
        if !cx.has_reached(promised, program.threshold("promises")) {
            return;
        }

        let last = program.index("last taken", best.last_slot().max(learned), || vec![learned]);
        let open = best.filled(program.index("first filled", learned, || vec![last]), last);
        self.role = Role::Leader(cx.stable().promised, last, Acceptors::default());
        cx.handle_each_slot(self, &open, |server, slot, entry| {
            let Role::Leader(ballot, ..) = server.role else { unreachable!("it has just won") };
            (ballot, Rpc::Propose(slot, entry))
        });
    }

    fn propose(&self, slot: Index, entry: Proposal, cx: &mut Cx<'_>) {
        let (ballot, Role::Leader(..)) = (cx.stable().promised, &self.role) else { return };
        if cx.log().is_in(slot, ballot) && cx.config.keeps("proposes once") {
            return;
        }
        cx.persist(Record::Vote(ballot, slot, entry));
        cx.broadcast((ballot, Rpc::Accept(slot, entry)));
    }

    fn on_accepted(&mut self, slot: Index, cx: &mut Cx<'_>) {
        let (program, ballot, before) = (cx.config, cx.stable().promised, self.chosen.last_slot());
        let Role::Leader(_, last, acceptors) = &mut self.role else { return };
        let others = || vec![*last, before.next()];
        acceptors.add(program.index("noted", slot, others), cx.sender());

        let through = cx.accepted_through(acceptors, before, program.threshold("copies"));
        let through = program.index("chosen", through, others);
        cx.learn(&mut self.chosen, &cx.log().consecutive(before, through, Some(ballot)), ballot);

        let announced = program.index("announced", self.chosen.last_slot(), others);
        cx.send_to_others((ballot, Rpc::Commit(announced)));
    }

    fn on_commit(&mut self, through: Index, cx: &mut Cx<'_>) {
        let (program, ballot, before) = (cx.config, cx.stable().promised, self.chosen.last_slot());
        let through = program.index("follower learns", through, || vec![cx.log().last_slot()]);
        let voted_in = program.datum("ballot of chosen", Some(ballot), || vec![None]);
        cx.learn(&mut self.chosen, &cx.log().consecutive(before, through, voted_in), ballot);
    }
}

impl VotingHandlers for Server {
    type Problem = ReplicatedLog;
    type Message = (Ballot, Rpc);
    type Config = Program;
    type Timer = ();
    type Stable = Disk;
    type Tally = NoVoters;

    fn describe() -> Description {
        description("generated-multi-paxos", true)
    }

    fn configure(setup: &Setup) -> Result<Program, String> {
        Program::of(setup, &SITES)
    }

    fn requests(_: &Setup, _: &Program, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
        writes(inputs)
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if !cx.config.keeps("keeps promise") {
            cx.persist(Record::Promise(Ballot::default()));
        }
        cx.set_timer_with_backoff((), 50_000);
        Self { role: Role::Follower, chosen: Chosen::default() }
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::Command(value));
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff((), 50_000);
        let (program, promised) = (cx.config, cx.stable().promised);
        let learned = self.chosen.last_slot();
        if let Role::Leader(_, last, _) = &mut self.role {
            let slot = program.index("next slot", last.next(), || vec![learned.next(), *last]);
            *last = slot;
            let command = cx.stable().commands.last(cx.me()).unwrap_or_default();
            self.propose(slot, Proposal::new(command), cx);

            let skipped = program.index("first taught", Index::default(), || vec![learned]);
            return cx.send_to_others((promised, Rpc::Teach(self.chosen.after(skipped))));
        }

        let left = program.datum("ballot to leave", promised, || vec![Ballot::default()]);
        let ballot = cx.ballot_above(left);
        cx.persist(Record::Promise(ballot));
        self.role = Role::Candidate(Votes::default(), SlotVotes::default());
        cx.broadcast((ballot, Rpc::Prepare(learned)));
    }

    fn on_message(&mut self, (ballot, message): (Ballot, Rpc), cx: &mut Cx<'_>) {
        let program = cx.config;
        if program.compare("later ballot", ballot, ABOVE, cx.stable().promised) {
            cx.persist(Record::Promise(ballot));
            if program.keeps("steps down") {
                self.role = Role::Follower;
            }
        }
        if !program.compare("current ballot", ballot, EQUAL, cx.stable().promised) {
            return;
        }

        match message {
            Rpc::Prepare(after) => {
                let skipped = program.index("first reported", after, || vec![cx.log().last_slot()]);
                cx.reply((ballot, Rpc::Promise(after, cx.log().after(skipped))));
            }
            Rpc::Promise(after, votes) => self.on_promise(after, &votes, cx),
            Rpc::Propose(slot, entry) => self.propose(slot, entry, cx),
            Rpc::Accept(slot, entry) => on_accept(ballot, slot, entry, cx),
            Rpc::Accepted(slot) => self.on_accepted(slot, cx),
            Rpc::Commit(through) => self.on_commit(through, cx),
            Rpc::Teach(proposals) => cx.learn(&mut self.chosen, &proposals, ballot),
        }
    }
}
