//! Tests of the lattice agreement monitors.

use quorate_kernel::{Group, Observation, Observations, Process, Value};
use quorate_problems::{LatticeAgreement, LatticeObservations};

use super::{P0, P1, P2, end, violated, violation_text};

const A: Value = Value(0);
const B: Value = Value(1);

/// Builds the observations of a run in which p0 proposes A, p1 proposes B, and then the sets
/// `decided` are decided.
fn observations(decided: &[(Process, &[Value])]) -> LatticeObservations {
    let mut observations =
        <LatticeObservations as Observations<LatticeAgreement>>::open(Group { n: 3, f: 1 });
    observations.observe(P0, 0, Observation::Input(&A));
    observations.observe(P1, 0, Observation::Input(&B));
    for (who, set) in decided {
        observations.observe(*who, 1, Observation::Output(&set.iter().copied().collect()));
    }
    observations
}

#[test]
fn decided_sets_must_be_comparable() {
    let fine = observations(&[(P0, &[A]), (P1, &[A, B]), (P0, &[A, B]), (P2, &[A])]);
    assert!(violated::<LatticeAgreement>(&fine, &end(&[], &[])).is_empty());
    let apart = observations(&[(P0, &[A]), (P1, &[B])]);
    assert_eq!(violated::<LatticeAgreement>(&apart, &end(&[], &[])), ["comparability"]);
    assert!(violated::<LatticeAgreement>(&apart, &end(&[P1], &[P1])).is_empty());
    let text = violation_text::<LatticeAgreement>("comparability", &apart, &end(&[], &[]));
    assert_eq!(text, "p0 decided {v0} and p1 decided {v1}");
}

#[test]
fn decided_sets_must_grow_and_include_own_proposals() {
    let smaller = observations(&[(P0, &[A, B]), (P0, &[A]), (P1, &[A, B])]);
    assert_eq!(violated::<LatticeAgreement>(&smaller, &end(&[], &[])), ["stability"]);
    let without = observations(&[(P0, &[A]), (P1, &[A])]);
    assert_eq!(violated::<LatticeAgreement>(&without, &end(&[], &[])), ["termination"]);
    assert!(violated::<LatticeAgreement>(&without, &end(&[P1], &[])).is_empty());
}

#[test]
fn decided_values_must_have_been_proposed() {
    let invented = observations(&[(P0, &[A, Value(2)]), (P1, &[A, B, Value(2)])]);
    assert_eq!(violated::<LatticeAgreement>(&invented, &end(&[], &[])), ["validity-proposed"]);
}
