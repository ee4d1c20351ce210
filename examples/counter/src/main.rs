//! The stock of a shop, replicated by Raft: command 1 adds an item, command 0 removes one.
//!
//! Raft guarantees that all processes apply the same commands. Whether the stock stays non-negative
//! depends on the commands. `cargo run -- check raft` checks both.

use std::process::ExitCode;

use quorate::prelude::*;
use quorate::problems::LogObservations;
use quorate_protocols::log::raft::Raft;

/// Returns the stock after each command. If `checked`, removing from an empty stock has no effect.
fn stocks(commands: impl Iterator<Item = Value>, checked: bool) -> impl Iterator<Item = i32> {
    commands.scan(0, move |stock, command| {
        *stock += if command == Value(1) { 1 } else { -1 };
        if checked {
            *stock = (*stock).max(0);
        }
        Some(*stock)
    })
}

/// Returns Raft with the additional requirement that the stock is never negative.
fn shop<const CHECKED: bool>() -> quorate::Subject<Raft, ReplicatedLog> {
    let monitor = |observations: &LogObservations, end: &RunEnd| {
        for p in end.group.processes() {
            if let Some(stock) = stocks(observations.commands(p).copied(), CHECKED).find(|s| *s < 0)
            {
                let text = format!("{p} has {stock} items in stock");
                return Err(Violation { witnesses: vec![p], text });
            }
        }
        Ok(())
    };
    let text = "nobody has less than nothing in stock";
    protocol::<Raft>().require(Requirement::new("stock", text, RequirementClass::Safety, monitor))
}

fn main() -> ExitCode {
    quorate_commands::Program::new().with(shop::<true>()).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checked_stock_never_falls_below_zero() -> quorate::Result<()> {
        shop::<true>().sweep(&Question::default().require("stock"), 2000)?.assert_no_violation();
        Ok(())
    }

    #[test]
    fn an_unchecked_one_does() -> quorate::Result<()> {
        shop::<false>()
            .sweep(&Question::default().require("stock"), 2000)?
            .assert_violated("stock");
        Ok(())
    }
}
