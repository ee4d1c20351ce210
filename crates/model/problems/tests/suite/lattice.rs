//! Lattice agreement: sets that do not fit, and values that are left out.

use quorate_kernel::{Group, Ledger, Process, Seen, Value};
use quorate_problems::{LatticeAgreement, Sets};

use super::{P0, P1, P2, broken, end, objection};

const A: Value = Value(0);
const B: Value = Value(1);

/// p0 proposes a and p1 proposes b; then these sets are decided.
fn ledger(decided: &[(Process, &[Value])]) -> Sets {
    let mut ledger = <Sets as Ledger<LatticeAgreement>>::open(Group { n: 3, f: 1 });
    ledger.observe(P0, 0, Seen::Input(&A));
    ledger.observe(P1, 0, Seen::Input(&B));
    for (who, set) in decided {
        ledger.observe(*who, 1, Seen::Output(&set.iter().copied().collect()));
    }
    ledger
}

#[test]
fn of_two_sets_one_contains_the_other() {
    let fine = ledger(&[(P0, &[A]), (P1, &[A, B]), (P0, &[A, B]), (P2, &[A])]);
    assert!(broken::<LatticeAgreement>(&fine, &end(&[], &[])).is_empty());
    let apart = ledger(&[(P0, &[A]), (P1, &[B])]);
    assert_eq!(broken::<LatticeAgreement>(&apart, &end(&[], &[])), ["comparability"]);
    assert!(broken::<LatticeAgreement>(&apart, &end(&[P1], &[P1])).is_empty());
    let text = objection::<LatticeAgreement>("comparability", &apart, &end(&[], &[]));
    assert_eq!(text, "p0 decided {v0} and p1 decided {v1}");
}

#[test]
fn a_process_loses_no_value_and_decides_its_own() {
    let smaller = ledger(&[(P0, &[A, B]), (P0, &[A]), (P1, &[A, B])]);
    assert_eq!(broken::<LatticeAgreement>(&smaller, &end(&[], &[])), ["stability"]);
    let without = ledger(&[(P0, &[A]), (P1, &[A])]);
    assert_eq!(broken::<LatticeAgreement>(&without, &end(&[], &[])), ["termination"]);
    assert!(broken::<LatticeAgreement>(&without, &end(&[P1], &[])).is_empty());
}

#[test]
fn nobody_decides_what_was_not_proposed() {
    let invented = ledger(&[(P0, &[A, Value(2)]), (P1, &[A, B, Value(2)])]);
    assert_eq!(broken::<LatticeAgreement>(&invented, &end(&[], &[])), ["validity-proposed"]);
}
