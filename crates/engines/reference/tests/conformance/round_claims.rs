//! Checks that the guarantees claimed by round-based protocols hold within their resilience bound,
//! and that tight bounds are violated just outside it.

use quorate_kernel::{Claim, Domain, Faults, Group, ProtocolDescriptor};
use quorate_seeds::size;
use quorate_simulator::semantics::FaultModel;

use crate::rounds_fixture::{RoundsFixture, searched_groups};
use crate::{idle_rules, settings};

/// Returns the kinds of fault under which a protocol guarantees anything.
fn claimed_fault_kinds(descriptor: &ProtocolDescriptor) -> Vec<Faults> {
    let mut claimed_fault_kinds: Vec<Faults> = descriptor
        .claims
        .iter()
        .filter(|claim| claim.is_promise())
        .map(|claim| claim.faults)
        .collect();
    claimed_fault_kinds.sort();
    claimed_fault_kinds.dedup();
    claimed_fault_kinds
}

pub(crate) fn claimed_requirements(
    descriptor: &ProtocolDescriptor,
    kind: Faults,
    group: Group,
) -> Vec<&'static str> {
    let holds = |claim: &&Claim| claim.faults >= kind && (claim.within.admits)(group);
    let mut names: Vec<&str> =
        descriptor.claims.iter().filter(holds).map(|c| c.requirement).collect();
    names.sort_unstable();
    names.dedup();
    names
}

pub(crate) fn claims_hold_at_the_smallest_groups_inside_the_bound(descriptor: &ProtocolDescriptor) {
    for group in searched_groups(descriptor) {
        for kind in claimed_fault_kinds(descriptor) {
            let names = claimed_requirements(descriptor, kind, group);
            let fixture = RoundsFixture::binary(descriptor, group);
            let answer = fixture.search(kind, &names);
            assert_eq!(answer.stopped, None, "{} at {group:?} under {kind:?}", descriptor.name);
            let violated: Vec<&str> = answer
                .findings
                .iter()
                .map(|finding| fixture.requirements_named(&names)[finding.requirement].name)
                .collect();
            assert!(
                violated.is_empty(),
                "{} at {group:?} breaks {violated:?} under {kind:?}",
                descriptor.name
            );
        }
    }
}

fn assert_violated(
    descriptor: &ProtocolDescriptor,
    claim: &Claim,
    (n, f): (u16, u16),
    early: bool,
) {
    let group = Group { n, f };
    let inside = (claim.within.admits)(group);
    assert_eq!(inside, early, "{} {claim:?}: ({n}, {f}) is on the wrong side", descriptor.name);
    let mut fixture = RoundsFixture::binary(descriptor, group);
    fixture.last_round -= u16::from(early);
    let names = [claim.requirement];
    let answer = fixture.search_until_violation(claim.faults, &names);
    let what = format!("{} {} at n = {n}, f = {f}", descriptor.name, claim.requirement);
    let found = answer.findings.first().unwrap_or_else(|| panic!("{what} must break"));
    let model = FaultModel::of(group, claim.faults);
    let requirement = &fixture.requirements_named(&names)[0];
    let again = fixture
        .replays_violation(&model, requirement, &found.run)
        .unwrap_or_else(|refused| panic!("{what}: the world refused: {refused}"));
    assert!(again, "{what}: the run that was found does not break it when made again");
}

pub(crate) fn tight_claims_have_replayable_violations_just_outside_the_bound(
    descriptor: &ProtocolDescriptor,
) {
    let claims = &descriptor.claims;
    let strict = descriptor.bound.text != "n > f" && descriptor.faults > Faults::None;
    let tight = claims.iter().any(|claim| !claim.breaks.is_empty());
    assert!(
        tight || !strict,
        "{} shows no break outside {}",
        descriptor.name,
        descriptor.bound.text
    );
    for claim in claims {
        for group in claim.breaks.iter().take(size(1, usize::MAX)) {
            assert_violated(descriptor, claim, *group, false);
        }
        for group in claim.breaks_early.iter().take(size(1, usize::MAX)) {
            assert_violated(descriptor, claim, *group, true);
        }
    }
}

pub(crate) fn every_rule_fires(descriptor: &ProtocolDescriptor) {
    let mut fired = 0;
    for group in searched_groups(descriptor) {
        for domain in [Domain::BINARY, Domain { size: 3 }] {
            for setting in settings(descriptor) {
                if idle_rules(descriptor, fired).is_empty() {
                    return;
                }
                // A protocol may reject a domain. Three values are searched only for n <= 3.
                let small = group.n <= 3 || domain == Domain::BINARY;
                let Ok(fixture) = RoundsFixture::new(descriptor, group, domain, &setting) else {
                    continue;
                };
                if small {
                    fired |= fixture.search(descriptor.faults, &[]).fired_rules;
                }
                // Some fallback rules fire only if the run is one round too short.
                if group.n <= 3 && fixture.last_round > 1 {
                    let last = fixture.last_round - 1;
                    fired |= RoundsFixture { last_round: last, ..fixture }
                        .search(descriptor.faults, &[])
                        .fired_rules;
                }
            }
        }
    }
    assert_eq!(idle_rules(descriptor, fired), [""; 0], "these rules never fired");
}
