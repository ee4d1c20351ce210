//! The programs with a rotating coordinator, which decide one value as Chandra and Toueg do.

use quorate::prelude::*;
use quorate::threshold::voting::{Answers, Name, Reports};

use super::grammar::{EQUAL, Program, description};

const SITES: [&str; 14] = [
    "round to leave",
    "reported round",
    "reported value",
    "receiver of estimate",
    "coordinator",
    "current round",
    "estimates",
    "proposed",
    "adopts",
    "round of adoption",
    "answers once",
    "refusal",
    "answers",
    "decided",
];

#[derive(Clone, Data)]
pub(super) struct Server {
    round: Epoch,
    /// The estimate, with the round in which it was adopted.
    estimate: Option<(Epoch, Value)>,
    has_answered: bool,
    duty: Duty,
}

#[derive(Clone, Data)]
enum Duty {
    None,
    Collecting(Reports<Value>),
    Counting(Value, Answers),
}

#[derive(Clone, Data)]
pub(super) enum Call {
    Estimate(Epoch, Value),
    Propose(Value),
    Answer(bool),
}

type Cx<'a> = VotingContext<'a, Server>;

impl Server {
    fn begin_round(&mut self, cx: &mut Cx<'_>) {
        let (program, Some((adopted, value))) = (cx.config, self.estimate) else { return };
        self.round = cx.epoch_above(program.datum("round to leave", self.round, || vec![adopted]));
        self.has_answered = false;
        cx.set_timer((), 50_000);

        let leader = cx.leader_of(self.round);
        let leads = leader == cx.me() || !program.keeps("coordinator");
        self.duty = if leads { Duty::Collecting(Reports::default()) } else { Duty::None };

        let adopted =
            program.datum("reported round", adopted, || vec![Epoch::default(), self.round]);
        let value = program.datum("reported value", value, || vec![Value(0)]);
        let message = (self.round, Call::Estimate(adopted, value));
        if program.keeps("receiver of estimate") {
            cx.send(leader, message);
        } else {
            cx.broadcast(message);
        }
    }

    fn answer(&mut self, receiver: Name, agrees: bool, cx: &mut Cx<'_>) {
        self.has_answered = cx.config.keeps("answers once");
        cx.send(receiver, (self.round, Call::Answer(agrees)));
    }
}

impl VotingHandlers for Server {
    type Problem = Consensus;
    type Message = (Epoch, Call);
    type Config = Program;
    type Timer = ();
    type Stable = ();
    type Tally = NoVoters;

    fn describe() -> Description {
        description("generated-coordinator", false)
    }

    fn configure(setup: &Setup) -> Result<Program, String> {
        Program::of(setup, &SITES)
    }

    fn ballot(&self) -> Ballot {
        self.round.into()
    }

    fn start(_: &mut Cx<'_>) -> Self {
        Self { round: Epoch::default(), estimate: None, has_answered: true, duty: Duty::None }
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.estimate = Some((Epoch::default(), value));
        self.begin_round(cx);
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        if !self.has_answered {
            let leader = cx.leader_of(self.round);
            self.answer(leader, !cx.config.keeps("refusal"), cx);
        }
        self.begin_round(cx);
    }

    fn on_message(&mut self, (round, call): (Epoch, Call), cx: &mut Cx<'_>) {
        let (program, Some((adopted, estimate))) = (cx.config, self.estimate) else { return };
        if !program.compare("current round", round, EQUAL, self.round) {
            return;
        }

        match (call, &mut self.duty) {
            (Call::Estimate(adopted, value), Duty::Collecting(reports)) => {
                reports.add(cx.sender(), adopted, value);
                let threshold = program.threshold("estimates");
                let Some(latest) = cx.latest_of_quorum(reports, None, threshold) else { return };

                let proposal = program.datum("proposed", latest, || vec![estimate, value]);
                self.duty = Duty::Counting(proposal, Answers::default());
                cx.broadcast((round, Call::Propose(proposal)));
            }
            (Call::Propose(value), _) if !self.has_answered => {
                let adopted = program.datum("round of adoption", round, || vec![adopted]);
                self.estimate = Some((adopted, program.datum("adopts", value, || vec![estimate])));
                self.answer(cx.sender(), true, cx);
            }
            (Call::Answer(agrees), Duty::Counting(proposal, answers)) => {
                answers.add(cx.sender(), agrees);
                if cx.have_agreed(answers, program.threshold("answers")) {
                    cx.output(program.datum("decided", *proposal, || vec![estimate]));
                    self.duty = Duty::None;
                }
            }
            _ => {}
        }
    }
}
