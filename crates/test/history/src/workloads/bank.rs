//! Jepsen's workload `bank`: transfers between accounts neither make money nor lose it.

use super::{Check, Objection, is_read, shown, violated};
use crate::object::{Initial, Object};
use crate::value::Value;

/// The balances in a map by account, or in a list. None unless each is an integer.
fn balances(accounts: &Value) -> Option<Vec<i64>> {
    match accounts {
        Value::Map(pairs) => pairs.iter().map(|(_, balance)| balance.as_int()).collect(),
        other => other.as_list()?.iter().map(Value::as_int).collect(),
    }
}

fn sum(balances: &[i64]) -> i128 {
    balances.iter().copied().map(i128::from).sum()
}

impl Check<'_> {
    /// Checks that each read has the same total, and no balance below 0 unless that is allowed.
    pub(super) fn balances(self, initial: &Initial) -> Result<(), Objection> {
        let given = initial.known().and_then(|given| {
            given.as_int().map(i128::from).or(balances(given).map(|all| sum(&all)))
        });
        let (mut first, mut reads) = (None, 0);
        for (read, accounts) in self.answers().filter(|(one, _)| is_read(one.1)) {
            let who = self.who(read);
            let Some(balances) = balances(accounts) else {
                return violated(
                    format!("{who} reads {}, and a balance is no integer", shown(accounts)),
                    &[read],
                );
            };
            let total = sum(&balances);
            let (other, expected) = *first.get_or_insert((read, total));
            if let Some(given) = given.filter(|given| *given != total) {
                return violated(
                    format!("{who} reads a total of {total}, and there are {given}"),
                    &[read],
                );
            } else if total != expected {
                let because = format!(
                    "{who} reads a total of {total}, and {} one of {expected}",
                    self.who(other)
                );
                return violated(because, &[other, read]);
            }
            let debt = balances.iter().find(|balance| **balance < 0);
            if let Some(debt) = debt.filter(|_| self.history.object == Object::Bank) {
                let because = format!(
                    "{who} reads a balance of {debt}; if that is allowed, add --model overdraft-bank"
                );
                return violated(because, &[read]);
            }
            reads += 1;
        }
        if reads + usize::from(given.is_some()) < 2 {
            let why =
                "no two totals can be compared: give the total at the beginning with --initial";
            return Err(Objection::Undecided(why.into()));
        }
        Ok(())
    }
}
