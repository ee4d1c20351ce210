//! Phase King with an adjustable threshold: how many votes does a process need to keep its value?
//!
//! `cargo run -- check my-king --all-sizes` proves it for every n > 4f, or finds the smallest group
//! in which it breaks.

use std::process::ExitCode;

use quorate::prelude::*;

/// Returns true if a process with this many votes keeps its value and ignores the king. Berman and
/// Garay (1989) require more than n/2 + f. Try `10 * votes > 7 * n`.
fn is_enough<'a>(votes: Count<'a>, n: Count<'a>, f: Count<'a>) -> bool {
    2 * votes > n + 2 * f
}

#[derive(Clone, Data)]
struct MyKing {
    value: Value,
    keeps: bool,
}

impl ThresholdRounds for MyKing {
    type Message = Value;

    /// In each of f + 1 phases all vote, and then a king speaks.
    const SCHEDULE: Schedule = Schedule::phases_of(2).with_king();

    /// A traitor may send each process any value, or nothing.
    fn messages(_: u16, domain: Domain) -> LieSpace<'static, Value> {
        LieSpace::one_of(domain.values().collect())
    }

    fn start(input: Option<Value>) -> Self {
        Self { value: input.unwrap_or(Value(0)), keeps: false }
    }

    fn send(&self, _: u16, _: &Scope<'_>) -> Option<Value> {
        Some(self.value)
    }

    fn receive(&mut self, step: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        let votes = view.tally(|vote| Some(*vote));
        let (value, count) = votes.most_frequent().unwrap_or((Value(0), 0.into()));
        if step == 0 || !self.keeps {
            self.value = value;
        }
        self.keeps = step == 0 && is_enough(count, view.n, view.f);
        (view.round >= view.last).then_some(self.value)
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

fn main() -> ExitCode {
    quorate_commands::Program::new().with(rounds::<Synchronous<MyKing>>().with_automaton()).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_agree_if_less_than_a_quarter_lie() -> quorate::Result<()> {
        let king = rounds::<Synchronous<MyKing>>().with_automaton();
        king.check(&Question::default().all_sizes())?.assert_proved();
        Ok(())
    }

    #[test]
    fn four_do_not_tolerate_a_traitor() -> quorate::Result<()> {
        rounds::<Synchronous<MyKing>>().check(&Question::new(4, 1))?.assert_violated("agreement");
        Ok(())
    }
}
