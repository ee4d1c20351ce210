//! Checks that the guarantees claimed by round-based protocols hold within their resilience bound,
//! and that tight bounds are violated just outside it.

use quorate_conformance::{RequirementCheckOutcome, RoundsFixture, test_groups};
use quorate_kernel::{Claim, Domain, Faults, Group};
use quorate_protocols::{ProtocolDescriptor, descriptors};
use quorate_simulator::semantics::FaultModel;

use crate::{for_each_round_protocol, settings};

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

fn claimed_requirements(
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

fn holds_inside(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor) {
        if descriptor.slow_groups.contains(&(group.n, group.f)) {
            crate::log(&format!(
                "skipped: {} at {group:?} has too many runs for a test",
                descriptor.name
            ));
            continue;
        }
        for kind in claimed_fault_kinds(descriptor) {
            let names = claimed_requirements(descriptor, kind, group);
            let fixture =
                RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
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

#[test]
fn claims_hold_at_the_smallest_groups_inside_the_bound() {
    for_each_round_protocol(holds_inside);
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
    let mut fixture =
        RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
    fixture.last_round -= u16::from(early);
    let names = [claim.requirement];
    let answer = fixture.search_until_violation(claim.faults, &names);
    let what = format!("{} {} at n = {n}, f = {f}", descriptor.name, claim.requirement);
    assert_eq!(
        RoundsFixture::outcome(&answer, 0),
        RequirementCheckOutcome::Violated,
        "{what} must break"
    );
    let found = &answer.findings[0];
    let model = FaultModel::of(group, claim.faults);
    let requirement = &fixture.requirements_named(&names)[0];
    let again = fixture
        .replays_violation(&model, requirement, &found.run)
        .unwrap_or_else(|refused| panic!("{what}: the world refused: {refused}"));
    assert!(again, "{what}: the run that was found does not break it when made again");
}

fn violated_outside_bound(descriptor: &ProtocolDescriptor) {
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
        for group in claim.breaks {
            assert_violated(descriptor, claim, *group, false);
        }
        for group in claim.breaks_early {
            assert_violated(descriptor, claim, *group, true);
        }
    }
}

#[test]
fn tight_claims_have_replayable_violations_just_outside_the_bound() {
    for_each_round_protocol(violated_outside_bound);
}

fn unfired_rules(descriptor: &ProtocolDescriptor) -> Option<String> {
    let mut fired = 0;
    for group in test_groups(descriptor)
        .into_iter()
        .filter(|g| !descriptor.slow_groups.contains(&(g.n, g.f)))
    {
        for domain in [Domain::BINARY, Domain { size: 3 }] {
            for setting in settings(descriptor) {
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
    let idle = &descriptor.rules;
    let idle: Vec<&str> = idle
        .iter()
        .enumerate()
        .filter(|(at, _)| fired >> at & 1 == 0)
        .map(|(_, rule)| rule.id)
        .collect();
    (!idle.is_empty()).then(|| format!("{}: rules {idle:?} never fired", descriptor.name))
}

#[test]
fn every_rule_fires_somewhere() {
    let idle: Vec<String> = descriptors()
        .iter()
        .filter(|descriptor| descriptor.in_rounds)
        .filter_map(unfired_rules)
        .collect();
    assert!(idle.is_empty(), "{idle:#?}");
}
