//! The stock of a shop, replicated by Raft: command 1 brings an item, command 0 takes one.
//!
//! Raft promises that all processes apply the same commands. Whether these keep the stock at 0 or
//! more is a question about the commands: `cargo run -- check raft` asks both.

use std::process::ExitCode;

use quorate::prelude::*;
use quorate::problems::LogLedger;
use quorate::protocols::log::raft::Raft;

/// The stock after each command. Who takes what is not there gets nothing, if that is `checked`.
fn stocks(commands: impl Iterator<Item = Value>, checked: bool) -> impl Iterator<Item = i32> {
    commands.scan(0, move |stock, command| {
        *stock += if command == Value(1) { 1 } else { -1 };
        if checked {
            *stock = (*stock).max(0);
        }
        Some(*stock)
    })
}

/// Raft, with the requirement that no process ever has less than nothing in stock.
fn shop(checked: bool) -> quorate::Subject<ReplicatedLog> {
    let judge = move |ledger: &LogLedger, end: &End| {
        for p in end.group.processes() {
            if let Some(stock) = stocks(ledger.commands(p).copied(), checked).find(|s| *s < 0) {
                let text = format!("{p} has {stock} items in stock");
                return Err(Breach { witnesses: vec![p], text });
            }
        }
        Ok(())
    };
    protocol::<Raft>().invariant("stock", "nobody has less than nothing in stock", judge)
}

fn main() -> ExitCode {
    Program::new().with(shop(true)).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checked_stock_never_falls_below_zero() {
        let answer = shop(true).ask("sweep --require stock --runs 2000");
        assert!(answer.has_no_violation(), "{answer}");
    }

    #[test]
    fn an_unchecked_one_does() {
        let answer = shop(false).ask("sweep --require stock --runs 2000");
        assert_eq!(answer.violated(), ["stock"], "{answer}");
    }
}
