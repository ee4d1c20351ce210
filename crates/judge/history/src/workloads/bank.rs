//! Checks Jepsen's `bank` workload: transfers between accounts must conserve the total.

use super::{Finding, Kind, WorkloadChecker, undecided, violated};
use crate::object_type::{InitialValue, ObjectType};
use crate::value::Value;

/// Extracts the balances from a map by account, or from a list. Returns `None` unless all are
/// integers.
pub(super) fn balances(accounts: &Value) -> Option<Vec<i128>> {
    let integer = |balance: &Value| balance.as_int().map(i128::from);
    match accounts {
        Value::Map(pairs) => pairs.iter().map(|(_, balance)| integer(balance)).collect(),
        other => other.as_list()?.iter().map(integer).collect(),
    }
}

pub(super) fn is_transfer(value: &Value) -> bool {
    let fields = ["from", "to", "amount"].map(|name| value.field(name));
    matches!(fields, [Some(_), Some(_), Some(Value::Int(_))])
}

impl WorkloadChecker<'_> {
    /// Checks that every read of the bank accounts has the same total, and no negative balance
    /// unless overdrafts are allowed.
    pub(super) fn check_balances(self, initial: &InitialValue) -> Finding {
        let initial = match initial.known() {
            None | Some(Value::Nil) => None,
            Some(Value::Int(total)) => Some(i128::from(*total)),
            Some(accounts) => match balances(accounts) {
                Some(balances) => Some(balances.iter().sum()),
                None => return undecided("the initial total or balances must be integers"),
            },
        };
        let (mut first, mut totals) = (None, usize::from(initial.is_some()));
        for (read, accounts) in self.reads() {
            let (who, balances) = (self.describe(read), balances(accounts).unwrap_or_default());
            let total: i128 = balances.iter().sum();
            let (other, expected) = *first.get_or_insert((read, total));
            if let Some(initial) = initial.filter(|initial| *initial != total) {
                let reason =
                    format!("{who} reads a total of {total}, but the initial total is {initial}");
                return violated(Kind::WrongTotal, reason, &[read]);
            } else if total != expected {
                let name = self.describe(other);
                let reason = format!("{who} reads a total of {total}, but {name} reads {expected}");
                return violated(Kind::WrongTotal, reason, &[other, read]);
            }
            let debt = balances.iter().find(|balance| **balance < 0);
            if let Some(debt) = debt.filter(|_| self.history.object == ObjectType::Bank) {
                let advice = "if that is allowed, add --model overdraft-bank";
                let reason = format!("{who} reads a balance of {debt}; {advice}");
                return violated(Kind::NegativeBalance, reason, &[read]);
            }
            totals += usize::from(!balances.is_empty());
        }
        if totals < 2 {
            return undecided(
                "no two totals can be compared: give the initial total with --initial",
            );
        }
        Ok(())
    }
}
