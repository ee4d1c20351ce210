//! What is promised holds inside the bound; where a bound is tight, it breaks just outside.

use quorate_conformance::{Bench, Tried, groups};
use quorate_kernel::{Claim, Domain, Faults, Group};
use quorate_protocols::{Card, cards};
use quorate_semantics::Model;

use crate::{every, settings};

/// The kinds of fault under which a protocol promises anything.
fn kinds(card: &Card) -> Vec<Faults> {
    let mut kinds: Vec<Faults> =
        card.claims.iter().filter(|claim| claim.is_promise()).map(|claim| claim.faults).collect();
    kinds.sort();
    kinds.dedup();
    kinds
}

fn promised(card: &Card, kind: Faults, group: Group) -> Vec<&'static str> {
    let holds = |claim: &&Claim| claim.faults >= kind && (claim.within.admits)(group);
    let mut names: Vec<&str> = card.claims.iter().filter(holds).map(|c| c.requirement).collect();
    names.sort_unstable();
    names.dedup();
    names
}

fn holds_inside(card: &Card) {
    for group in groups(card) {
        if card.heavy.contains(&(group.n, group.f)) {
            crate::say(&format!(
                "skipped: {} at {group:?} has too many runs for a test",
                card.name
            ));
            continue;
        }
        for kind in kinds(card) {
            let names = promised(card, kind, group);
            let bench = Bench::new(card, group, Domain::BINARY, &[]).expect("a plain setup");
            let answer = bench.search(kind, &names);
            assert_eq!(answer.stopped, None, "{} at {group:?} under {kind:?}", card.name);
            let broken: Vec<&str> = answer
                .findings
                .iter()
                .map(|finding| bench.named(&names)[finding.requirement].name)
                .collect();
            assert!(
                broken.is_empty(),
                "{} at {group:?} breaks {broken:?} under {kind:?}",
                card.name
            );
        }
    }
}

#[test]
fn claims_hold_at_the_smallest_groups_inside_the_bound() {
    every(holds_inside);
}

fn must_break(card: &Card, claim: &Claim, (n, f): (u16, u16), early: bool) {
    let group = Group { n, f };
    let inside = (claim.within.admits)(group);
    assert_eq!(inside, early, "{} {claim:?}: ({n}, {f}) is on the wrong side", card.name);
    let mut bench = Bench::new(card, group, Domain::BINARY, &[]).expect("a plain setup");
    bench.last -= u16::from(early);
    let names = [claim.requirement];
    let answer = bench.search_for_a_break(claim.faults, &names);
    let what = format!("{} {} at n = {n}, f = {f}", card.name, claim.requirement);
    assert_eq!(Bench::tried(&answer, 0), Tried::Breaks, "{what} must break");
    let found = &answer.findings[0];
    let model = Model::of(group, claim.faults);
    let requirement = &bench.named(&names)[0];
    let again = bench
        .breaks_again(&model, requirement, &found.run)
        .unwrap_or_else(|refused| panic!("{what}: the world refused: {refused}"));
    assert!(again, "{what}: the run that was found does not break it when made again");
}

fn breaks_outside(card: &Card) {
    let claims = &card.claims;
    let strict = card.bound.text != "n > f" && card.faults > Faults::None;
    let tight = claims.iter().any(|claim| !claim.breaks.is_empty());
    assert!(tight || !strict, "{} shows no break outside {}", card.name, card.bound.text);
    for claim in claims {
        for group in claim.breaks {
            must_break(card, claim, *group, false);
        }
        for group in claim.breaks_early {
            must_break(card, claim, *group, true);
        }
    }
}

#[test]
fn tight_claims_break_just_outside_and_the_break_can_be_made_again() {
    every(breaks_outside);
}

fn idle_rules(card: &Card) -> Option<String> {
    let mut cited = 0;
    for group in groups(card).into_iter().filter(|g| !card.heavy.contains(&(g.n, g.f))) {
        for domain in [Domain::BINARY, Domain { size: 3 }] {
            for setting in settings(card) {
                // A protocol may refuse a domain; and three values at n = 5 add nothing.
                let small = group.n <= 3 || domain == Domain::BINARY;
                let Ok(bench) = Bench::new(card, group, domain, &setting) else { continue };
                if small {
                    cited |= bench.search(card.faults, &[]).cited;
                }
                // Some rules are a last resort: they fire if a run is cut short.
                if group.n <= 3 && bench.last > 1 {
                    let last = bench.last - 1;
                    cited |= Bench { last, ..bench }.search(card.faults, &[]).cited;
                }
            }
        }
    }
    let idle = &card.rules;
    let idle: Vec<&str> = idle
        .iter()
        .enumerate()
        .filter(|(at, _)| cited >> at & 1 == 0)
        .map(|(_, rule)| rule.id)
        .collect();
    (!idle.is_empty()).then(|| format!("{}: rules {idle:?} never fired", card.name))
}

#[test]
fn every_rule_fires_somewhere() {
    let idle: Vec<String> =
        cards().iter().filter(|card| card.in_rounds).filter_map(idle_rules).collect();
    assert!(idle.is_empty(), "{idle:#?}");
}
