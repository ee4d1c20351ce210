//! Every run of the protocols on a network, in small groups: what is promised holds in all of them,
//! the reductions change no verdict, and what breaks breaks in the simulator too.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use quorate_conformance::{Depth, Instance, edge, explored, inputs, instance};
use quorate_kernel::{Faults, Group};
use quorate_protocols::Card;
use quorate_semantics::Conditions;
use quorate_simulator::{EVENTS_MAX, Runner};

use crate::hosted::{every, outside};

/// The limits of a search. The long tier gives it more memory, so that it sees more states.
static DEPTH: LazyLock<Depth> = LazyLock::new(|| Depth {
    collapse: true,
    symmetry: true,
    rounds: Some(2),
    timers: 1,
    copies: 0,
    memory_bytes: if std::env::var_os("QUORATE_LONG").is_some() { 16 << 20 } else { 4 << 20 },
});

/// The names of the claims on the same terms, by the conditions at their edge.
fn terms(card: &Card, group: Group) -> Vec<(Conditions, Vec<&'static str>)> {
    let mut all: Vec<(Conditions, Vec<&'static str>)> = Vec::new();
    for claim in card.claims.iter().filter(|claim| (claim.within.admits)(group)) {
        let conditions = edge(claim, group);
        match all.iter_mut().find(|(known, _)| *known == conditions) {
            Some((_, names)) => names.push(claim.requirement),
            None => all.push((conditions, vec![claim.requirement])),
        }
    }
    all
}

/// What a search came to.
struct Came {
    /// The requirements that it found broken.
    broken: BTreeSet<&'static str>,
    /// True if it went through everything within its bounds.
    ended: bool,
    /// And no run went on beyond them.
    whole: bool,
}

/// Searches, and lets the simulator make every broken run again.
fn came(instance: &Instance, depth: Depth, place: &str) -> Option<Came> {
    let told = explored(instance, inputs(instance), depth)?;
    let mut broken = BTreeSet::new();
    for (found, plan) in told.findings.broken.iter().zip(&told.plans) {
        let name = instance.requirements[found.requirement].name;
        let judged = instance.run(plan, EVENTS_MAX);
        let again = judged.breaches.iter().any(|(at, _)| *at == found.requirement);
        assert!(again, "{place}: the simulator does not break {name} in {:#?}", found.run);
        broken.insert(name);
    }
    let findings = &told.findings;
    let share = if findings.stopped.is_none() { "all" } else { "the first" };
    let states = findings.explored.states;
    crate::say(&format!("{place}: {share} {states} states, broken: {broken:?}"));
    let ended = findings.stopped.is_none();
    let whole = ended && !findings.cut_off.any() && !findings.endless;
    Some(Came { broken, ended, whole })
}

/// What is promised in a group, as troupes under the conditions at the edge of the claims.
fn promised(card: &Card, group: Group) -> Vec<(Instance, String)> {
    let made = terms(card, group).into_iter().filter_map(|(conditions, names)| {
        let (timing, links) = (conditions.timing.word(), conditions.links.word());
        let place = format!("{} {group:?} {timing} {links} {}", card.name, conditions.word());
        Some((instance(card, group, conditions, &[], &names).ok()?, place))
    });
    made.collect()
}

fn holds_inside(card: &Card) {
    for (n, f) in [(2, 0), (2, 1), (3, 1), (4, 1)] {
        for (instance, place) in promised(card, Group { n, f }) {
            let broken = came(&instance, *DEPTH, &place).map(|came| came.broken);
            assert!(broken.is_none_or(|broken| broken.is_empty()), "{place} breaks");
        }
    }
}

#[test]
fn what_is_promised_holds_in_every_run_of_small_groups() {
    every(holds_inside);
}

fn is_never_proved(card: &Card) {
    for (instance, place) in outside(card) {
        let came = came(&instance, *DEPTH, &place);
        let found = came.is_none_or(|came| !came.broken.is_empty() || !came.whole);
        assert!(found, "{place} should break, and is proved");
    }
}

#[test]
fn what_is_not_promised_is_never_proved() {
    every(is_never_proved);
}

fn is_the_same_reduced(card: &Card) {
    let (mut compared, mut all) = (0, outside(card));
    all.extend(promised(card, Group { n: 2, f: 0 }));
    all.extend(promised(card, Group { n: 2, f: 1 }));
    all.extend(promised(card, Group { n: 3, f: 1 }));
    for (instance, place) in all {
        let both = Depth { memory_bytes: DEPTH.memory_bytes / 2, ..*DEPTH };
        let put_off = Depth { symmetry: false, ..both };
        let orbits = Depth { collapse: false, ..both };
        let plain = Depth { symmetry: false, ..orbits };
        let Some(plain) = came(&instance, plain, &place) else { continue };
        for (depth, which) in [(both, "both"), (put_off, "put off"), (orbits, "orbits")] {
            // A search that stopped early may have missed what the other found.
            let reduced = came(&instance, depth, &format!("{place}, {which}"));
            if let Some(reduced) = reduced.filter(|reduced| reduced.ended && plain.ended) {
                assert_eq!(reduced.broken, plain.broken, "{place}, {which}");
                assert_eq!(reduced.whole, plain.whole, "{place}, {which}");
                compared += 1;
            }
        }
    }
    crate::say(&format!("{}: {compared} verdicts with and without reduction", card.name));
}

#[test]
fn no_reduction_changes_a_verdict() {
    every(is_the_same_reduced);
}

fn twins_break_no_more(card: &Card) {
    let lie =
        |(instance, _): &(Instance, String)| instance.swarm.conditions.faults == Faults::Byzantine;
    let small = Depth { memory_bytes: DEPTH.memory_bytes / 4, ..*DEPTH };
    let depth = Depth { copies: 2, ..small };
    for (instance, place) in promised(card, Group { n: 4, f: 1 }).into_iter().filter(lie) {
        let twins = came(&instance, depth, &format!("{place}, twins"));
        assert!(twins.is_none_or(|came| came.broken.is_empty()), "{place} breaks by twins");
    }
    for (instance, place) in outside(card).into_iter().filter(lie) {
        let twins = came(&instance, depth, &format!("{place}, twins"));
        // A search by words that stopped early may have missed what twins found.
        let words = came(&instance, small, &place).filter(|words| words.ended);
        if let (Some(twins), Some(words)) = (twins, words) {
            let more: Vec<_> = twins.broken.difference(&words.broken).collect();
            assert!(more.is_empty(), "{place}: twins break {more:?}, and no words do");
        }
    }
}

/// Whoever says what two honest processes would say is one of those who say anything.
#[test]
fn whatever_twins_break_words_break_too() {
    every(twins_break_no_more);
}
