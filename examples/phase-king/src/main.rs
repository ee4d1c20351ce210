//! Phase King with an adjustable threshold: how many votes does a process need to keep its value?
//!
//! `cargo run -- check my-king` searches every run of the smallest group that the bound admits.

use std::process::ExitCode;

use quorate::prelude::*;

/// Returns the number of votes with which a process keeps its value and ignores the king. Berman
/// and Garay (1989) require more than n/2 + f.
fn enough(n: usize, f: usize) -> usize {
    n / 2 + f + 1
}

#[derive(Clone, Data)]
struct MyKing {
    value: Value,
    keeps: bool,
}

impl Rounds for MyKing {
    type Problem = Consensus;
    type Config = Domain;
    type Message = Value;

    /// Two rounds for each of f + 1 kings.
    fn rounds(group: Group, _: &Domain) -> u16 {
        2 * (group.f + 1)
    }

    fn start(input: Option<Value>, _: &View<'_, Domain>) -> Self {
        Self { value: input.unwrap_or(Value(0)), keeps: false }
    }

    fn send(&self, round: u16, view: &View<'_, Domain>) -> Outgoing<Value> {
        let votes = round % 2 == 1;
        if votes || view.me == king(round) { Outgoing::All(self.value) } else { Outgoing::Nothing }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, Domain>,
    ) -> Option<Value> {
        if round % 2 == 1 {
            let count = |value| inbox.iter().filter(|(_, vote)| **vote == value).count();
            let (zeros, ones) = (count(Value(0)), count(Value(1)));
            self.value = Value(u16::from(ones > zeros));
            self.keeps = zeros.max(ones) >= enough(view.group.size(), view.group.f.into());
        } else if !self.keeps {
            self.value = inbox.from(king(round)).copied().unwrap_or(Value(0));
        }
        (round == view.last).then_some(self.value)
    }

    /// A traitor may send each process any value, or nothing.
    fn lies<'a>(liar: ByzantineView<'a, Self>, _: u16, _: Process) -> LieSpace<'a, Value> {
        LieSpace::one_of(liar.config.values().collect())
    }

    fn describe() -> Description {
        Description {
            title: "Phase King with a threshold of my own",
            faults: Faults::Byzantine,
            bound: Bound::QUARTER,
            promises: &["agreement", "validity-all", "termination"],
            ..Description::new("my-king")
        }
    }
}

fn king(round: u16) -> Process {
    Process((round - 1) / 2)
}

fn main() -> ExitCode {
    Program::new().rounds::<MyKing>().run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_agree_in_spite_of_one_traitor() -> quorate::Result<()> {
        rounds::<MyKing>().check(&Question::new(5, 1))?.assert_proved();
        Ok(())
    }

    #[test]
    fn four_do_not() -> quorate::Result<()> {
        rounds::<MyKing>().check(&Question::new(4, 1))?.assert_violated("agreement");
        Ok(())
    }
}
