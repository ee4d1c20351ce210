//! Checks Jepsen's `bank` workload: transfers between accounts must conserve the total.

use super::{InvariantFailure, Kind, WorkloadChecker, format_value, is_read, violated};
use crate::object_type::{InitialValue, ObjectType};
use crate::value::Value;

/// Extracts the balances from a map by account, or from a list. Returns `None` unless all are
/// integers.
fn balances(accounts: &Value) -> Option<Vec<i64>> {
    match accounts {
        Value::Map(pairs) => pairs.iter().map(|(_, balance)| balance.as_int()).collect(),
        other => other.as_list()?.iter().map(Value::as_int).collect(),
    }
}

fn sum(balances: &[i64]) -> i128 {
    balances.iter().copied().map(i128::from).sum()
}

impl WorkloadChecker<'_> {
    /// Checks that every read of the bank accounts has the same total, and no negative balance
    /// unless overdrafts are allowed.
    pub(super) fn check_balances(self, initial: &InitialValue) -> Result<(), InvariantFailure> {
        let initial_total = initial.known().and_then(|initial_total| {
            initial_total.as_int().map(i128::from).or(balances(initial_total).map(|all| sum(&all)))
        });
        let (mut first, mut reads) = (None, 0);
        for (read, accounts) in self.completed().filter(|(one, _)| is_read(one.1)) {
            let who = self.describe(read);
            let Some(balances) = balances(accounts) else {
                return violated(
                    Kind::WrongTotal,
                    format!(
                        "{who} reads {}, which has a non-integer balance",
                        format_value(accounts)
                    ),
                    &[read],
                );
            };
            let total = sum(&balances);
            let (other, expected) = *first.get_or_insert((read, total));
            if let Some(initial_total) =
                initial_total.filter(|initial_total| *initial_total != total)
            {
                return violated(
                    Kind::WrongTotal,
                    format!(
                        "{who} reads a total of {total}, but the initial total is {initial_total}"
                    ),
                    &[read],
                );
            } else if total != expected {
                let explanation = format!(
                    "{who} reads a total of {total}, but {} reads {expected}",
                    self.describe(other)
                );
                return violated(Kind::WrongTotal, explanation, &[other, read]);
            }
            let debt = balances.iter().find(|balance| **balance < 0);
            if let Some(debt) = debt.filter(|_| self.history.object == ObjectType::Bank) {
                let explanation = format!(
                    "{who} reads a balance of {debt}; if that is allowed, add --model overdraft-bank"
                );
                return violated(Kind::NegativeBalance, explanation, &[read]);
            }
            reads += 1;
        }
        if reads + usize::from(initial_total.is_some()) < 2 {
            let why = "no two totals can be compared: give the initial total with --initial";
            return Err(InvariantFailure::Undecided(why.into()));
        }
        Ok(())
    }
}
