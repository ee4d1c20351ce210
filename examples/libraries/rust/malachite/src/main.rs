//! An adapter for the driver of Malachite (Tendermint), for one height.
//!
//! A proposer waits for the call `propose`, whose id is its value. So the two copies of a traitor
//! propose different ones. The links authenticate the sender, so nothing is signed.

mod context;

use std::collections::BTreeMap;

use context::{Group, Number};
use driver::{Driver, Input, Output};
use quorate_node::{Node, Out, say};
use types::{NilOrVal, Round, SignedMessage, Timeout, Validity};

const HEIGHT: Number = Number(1);

struct Member {
    me: u64,
    group: Group,
    driver: Driver<Group>,
    /// The inputs that the driver is still to get. The last comes first.
    inputs: Vec<Input<Group>>,
    timers: BTreeMap<String, Timeout>,
    /// The value of the last call, and the round in which the driver waits for one.
    value: Option<Number>,
    wanted: Option<Round>,
}

impl Member {
    fn begin(&mut self, round: Round) {
        self.timers.clear();
        self.wanted = None;
        self.inputs.push(Input::NewRound(HEIGHT, round, *self.group.proposer(round)));
    }

    fn broadcast(&mut self, message: Input<Group>, out: &mut Out<Self>) {
        let others = self.group.0.iter().filter(|other| other.0 != self.me);
        others.for_each(|other| out.send(other.0, message.clone()));
        self.inputs.push(message);
    }

    fn next_input(&mut self) -> Option<Input<Group>> {
        self.inputs.pop().or_else(|| {
            let value = self.value?;
            Some(Input::ProposeValue(self.wanted.take()?, value))
        })
    }
}

impl Node for Member {
    type Message = Input<Group>;
    type Disk = ();

    const NAME: &str = "malachite driver 0.8.2";
    const LINKS: &str = "lossy no-duplicates";
    const RESTARTS: bool = false;
    const CALLS: &[&str] = &["propose"];

    fn boot(me: u64, n: u64, _: Option<()>) -> Self {
        let group = Group((0..n).map(Number).collect());
        let driver =
            Driver::new(group.clone(), HEIGHT, group.clone(), Number(me), Default::default());
        let (inputs, timers, value, wanted) = Default::default();
        let mut new = Self { me, group, driver, inputs, timers, value, wanted };
        new.begin(Round::new(0));
        new
    }

    fn receive(&mut self, _: u64, message: Input<Group>, _: &mut Out<Self>) {
        self.inputs.push(message);
    }

    fn timer(&mut self, name: &str, _: &mut Out<Self>) {
        self.inputs.extend(self.timers.remove(name).map(Input::TimeoutElapsed));
    }

    fn call(&mut self, _: &str, id: u64, _: &mut Out<Self>) {
        self.value = Some(Number(id));
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        while let Some(input) = self.next_input() {
            // An error says that the input was refused.
            for output in self.driver.process(input).unwrap_or_default() {
                match output {
                    Output::NewRound(_, round) => self.begin(round),
                    Output::GetValue(_, round, timeout) => {
                        self.wanted = Some(round);
                        self.timers.insert(format!("{:?}", timeout.kind), timeout);
                    }
                    Output::ScheduleTimeout(timeout) => {
                        self.timers.insert(format!("{:?}", timeout.kind), timeout);
                    }
                    Output::Propose(it) => {
                        self.broadcast(
                            Input::Proposal(SignedMessage::new(it, ()), Validity::Valid),
                            out,
                        );
                    }
                    Output::Vote(it) => {
                        self.broadcast(Input::Vote(SignedMessage::new(it, ())), out)
                    }
                    Output::Decide(_, proposal) => say!(out, "agree height/1 {}", proposal.value),
                }
            }
        }
    }

    fn describe(&self, out: &mut Out<Self>) {
        self.timers.keys().for_each(|name| say!(out, "timer {name} 100"));
        say!(out, "round {}", self.driver.round().as_i64().max(0));
    }

    fn label(message: &Input<Group>) -> String {
        match message {
            Input::Vote(it) => match it.value {
                NilOrVal::Nil => format!("{:?} round {} for nil", it.kind, it.round),
                NilOrVal::Val(value) => format!("{:?} round {} for {value}", it.kind, it.round),
            },
            Input::Proposal(it, _) => {
                format!("Proposal round {} of {} valid in {}", it.round, it.value, it.valid_round)
            }
            _ => unreachable!("only votes and proposals are sent"),
        }
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
