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
fn shop<const CHECKED: bool>() -> quorate::Subject<Raft, ReplicatedLog> {
    let judge = |ledger: &LogLedger, end: &End| {
        for p in end.group.processes() {
            if let Some(stock) = stocks(ledger.commands(p).copied(), CHECKED).find(|s| *s < 0) {
                let text = format!("{p} has {stock} items in stock");
                return Err(Breach { witnesses: vec![p], text });
            }
        }
        Ok(())
    };
    let text = "nobody has less than nothing in stock";
    protocol::<Raft>().require(Requirement::new("stock", text, Class::Safety, judge))
}

fn main() -> ExitCode {
    Program::new().with(shop::<true>()).run()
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
