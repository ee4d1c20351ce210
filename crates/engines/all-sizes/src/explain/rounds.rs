//! The lemmas of a protocol in rounds: what the processes can hold after each round.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{RoundAutomaton, RoundTiming};
use quorate_threshold::theorem::{FaultKind, Lemma};

use super::inequalities::{Leaf, Names, features, leaves};
use super::lemma::{Mirror, exchanged, joined};
use crate::certificate::{Local, Query, RoundCase, RoundFaults};
use crate::search::Proof;

/// The part of a lemma before "then".
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Premise {
    is_last: bool,
    step: u16,
    /// The number of local states, which puts the simple lemmas first.
    size: usize,
    locals: BTreeSet<Local>,
    /// Whether the king is correct or nobody crashes. It is `None` if that does not matter.
    is_good: Option<bool>,
}

/// Sets of local states, of which all processes hold one.
type Conclusion = BTreeSet<BTreeSet<Local>>;

fn largest(sets: &Conclusion) -> Conclusion {
    let is_largest =
        |set: &&BTreeSet<Local>| !sets.iter().any(|it| it.len() > set.len() && it.is_superset(set));
    sets.iter().filter(is_largest).filter(|set| !set.is_empty()).cloned().collect()
}

/// Leaves out the processes that step after the first decision of an asynchronous run.
fn early(locals: &BTreeSet<Local>) -> BTreeSet<Local> {
    locals.iter().copied().filter(|it| !it.is_late).collect()
}

struct Writer<'p> {
    proof: &'p Proof,
    body: &'p RoundAutomaton,
}

pub(super) fn lemmas(proof: &Proof, body: &RoundAutomaton) -> Vec<Lemma> {
    let writer = Writer { proof, body };
    let mut all = BTreeMap::<Premise, Conclusion>::new();
    for (case, sets) in &proof.rounds {
        all.entry(writer.premise(*case)).or_default().extend(sets.iter().map(early));
    }
    all.values_mut().for_each(|sets| *sets = largest(sets));
    all.retain(|premise, sets| !sets.is_empty() && !premise.locals.is_empty());
    // A lemma is left out if another has the same conclusion from a weaker premise. What holds in a
    // bad phase is stated for all phases, if a good one adds nothing to it.
    let holds_anyway = |it: &Premise| {
        let of = |is_good| all.get(&Premise { is_good: Some(is_good), ..it.clone() });
        of(false).is_some_and(|bad| of(true).is_some_and(|good| largest(&(bad | good)) == *bad))
    };
    let widened = |it: &Premise| Premise {
        is_good: it.is_good.filter(|is_good| *is_good || !holds_anyway(it)),
        ..it.clone()
    };
    let all: BTreeMap<Premise, &Conclusion> =
        all.iter().map(|(it, sets)| (widened(it), sets)).collect();
    let is_implied = |it: &Premise, sets: &Conclusion| {
        all.iter().any(|(other, known)| {
            let is_weaker = other.locals.is_superset(&it.locals)
                && other.is_good.is_none_or(|_| other.is_good == it.is_good);
            other != it
                && (other.is_last, other.step) == (it.is_last, it.step)
                && is_weaker
                && *known == sets
        })
    };
    let says_nothing = |it: &Premise, sets: &Conclusion| {
        let others =
            all.iter().filter(|(other, _)| (other.is_last, other.step) == (it.is_last, it.step));
        let possible: BTreeSet<Local> =
            others.flat_map(|(_, sets)| sets.iter().flatten()).copied().collect();
        possible.len() > 1 && sets.contains(&possible)
    };
    let mut mirror = Mirror { values: &proof.certificate.automaton.values, seen: BTreeSet::new() };
    let needed = all.iter().filter(|(it, sets)| {
        let key = |pair: [&str; 2]| {
            let names = |set: &BTreeSet<Local>, has_ended| {
                set.iter()
                    .map(|it| exchanged(&writer.local(it, has_ended), pair))
                    .collect::<BTreeSet<_>>()
            };
            let sets: BTreeSet<_> = sets.iter().map(|set| names(set, it.is_last)).collect();
            (it.is_last, it.step, it.is_good, names(&it.locals, false), sets)
        };
        !is_implied(it, sets) && !says_nothing(it, sets) && mirror.is_new(key)
    });
    needed.map(|(premise, sets)| writer.lemma(premise, sets)).chain(writer.conclusion()).collect()
}

impl Writer<'_> {
    fn is_asynchronous(&self) -> bool {
        matches!(self.body.timing, RoundTiming::Asynchronous { .. })
    }

    fn premise(&self, case: RoundCase) -> Premise {
        let node = &self.proof.certificate.nodes[case.node];
        let is_good = match case.faults {
            RoundFaults::Any => None,
            RoundFaults::NoCrash | RoundFaults::CorrectKing(_) => Some(true),
            _ => Some(false),
        };
        let locals = early(&node.locals);
        Premise { is_last: case.is_last, step: node.step, size: locals.len(), locals, is_good }
    }

    fn local(&self, local: &Local, has_ended: bool) -> String {
        let values = &self.proof.certificate.automaton.values;
        let decided = local.decision.map(|it| {
            format!("decided {}", values.get(usize::from(it)).map_or("⊥", String::as_str))
        });
        match decided {
            Some(decided) if has_ended || self.is_asynchronous() => decided,
            Some(decided) => {
                format!("({}, decided{})", self.body.states[local.state], &decided[7..])
            }
            None if has_ended => "not decided".into(),
            None => format!("({})", self.body.states[local.state]),
        }
    }

    fn sets(&self, sets: &Conclusion, has_ended: bool) -> String {
        let set =
            |set: &BTreeSet<Local>| joined(set.iter().map(|it| self.local(it, has_ended)), " or ");
        joined(sets.iter().map(|it| format!("all have {}", set(it))), ", or ")
    }

    /// States overlapping sets as "if one has a, all have a or b", if that says the same.
    fn implications(&self, sets: &Conclusion, has_ended: bool) -> Option<String> {
        let is_shared = |local: &&Local| sets.iter().filter(|set| set.contains(local)).count() > 1;
        let shared: BTreeSet<Local> = sets.iter().flatten().filter(is_shared).copied().collect();
        sets.iter().find(|set| !shared.is_empty() && set.is_superset(&shared))?;
        let special = sets.iter().filter(|set| **set != shared).map(|set| {
            let own = joined((set - &shared).iter().map(|it| self.local(it, has_ended)), " or ");
            (!own.is_empty()).then(|| {
                format!("if one has {own}, {}", self.sets(&[set.clone()].into(), has_ended))
            })
        });
        special.collect::<Option<Vec<_>>>().map(|all| joined(all, "; "))
    }

    fn lemma(&self, premise: &Premise, sets: &Conclusion) -> Lemma {
        let schedule = self.body.schedule;
        let round = match premise.step.checked_sub(schedule.prologue) {
            _ if premise.is_last => "the last round".into(),
            None => format!("round {}", premise.step + 1),
            Some(_) if schedule.phase == 1 => "a round".into(),
            Some(step) => format!("round {} of a phase", step + 1),
        };
        let faults = match (schedule.king == Some(premise.step), premise.is_good) {
            (true, None) => ", whatever the king does",
            (true, Some(true)) => " with a correct king",
            (true, Some(false)) => " with a faulty king",
            (false, Some(true)) => " without a crash",
            (false, Some(false)) => " with a crash",
            (false, None) => "",
        };
        let (before, after) = (
            self.sets(&[premise.locals.clone()].into(), false),
            self.implications(sets, premise.is_last),
        );
        let statement = match after {
            Some(after) => format!("Let {before}. After {round}{faults}: {after}."),
            None => {
                let comma = if faults.starts_with(',') { "," } else { "" };
                format!(
                    "If {before}, then after {round}{faults}{comma} {}.",
                    self.sets(sets, premise.is_last)
                )
            }
        };
        Lemma { statement, ..self.reason(premise, sets).unwrap_or_default() }
    }

    /// Returns the most telling refutation of something that a lemma excludes.
    fn reason(&self, premise: &Premise, sets: &Conclusion) -> Option<Lemma> {
        let mut reasons = Vec::new();
        for (query, refutation) in &self.proof.refutations {
            let Query::Round(case, outcomes) = query else { continue };
            let is_excluded = !sets.iter().any(|set| outcomes.iter().all(|it| set.contains(it)));
            if is_excluded
                && outcomes.iter().all(|it| !it.is_late)
                && self.premise(*case) == *premise
            {
                reasons.extend(leaves(refutation).into_iter().map(|leaf| (outcomes, leaf)));
            }
        }
        let weight = |leaf: Leaf<'_>| {
            let it = features(leaf);
            (
                it.testers > 0,
                it.thresholds,
                !it.has_silence,
                it.uses_bound,
                it.testers,
                std::cmp::Reverse(leaf.len()),
            )
        };
        let (outcomes, leaf) = reasons.into_iter().rev().max_by_key(|(_, leaf)| weight(leaf))?;
        if features(leaf).testers == 0 || self.body.schedule.king == Some(premise.step) {
            return None;
        }
        let gets = outcomes
            .iter()
            .zip(["p", "q"])
            .map(|(it, who)| format!("{who} has {}", self.local(it, premise.is_last)));
        let labels = self.body.steps[usize::from(premise.step)].messages.iter().map(String::as_str);
        Some(Lemma {
            statement: String::new(),
            supposition: format!("Suppose that {}.", joined(gets, " and ")),
            steps: Names::new(&self.proof.certificate.automaton, labels.collect(), &[1, 2])
                .steps(leaf),
        })
    }

    /// Returns how the lemmas combine.
    fn conclusion(&self) -> Option<Lemma> {
        let certificate = &self.proof.certificate;
        let RoundTiming::Synchronous { phases, rotates_king } = &self.body.timing else {
            return Some(Lemma::plain(
                "The above holds until the first decision. From then on its announcements count as \
                 further votes for it, and no other value is decided: the certificate has those \
                 cases."
                    .into(),
            ));
        };
        let good = match self.body.schedule.king {
            _ if certificate.theorem.faults == FaultKind::None => return None,
            Some(_) => rotates_king.then_some("has a correct king")?,
            None => (certificate.theorem.faults == FaultKind::Crash).then_some("has no crash")?,
        };
        let is_impossible = |(query, _): &&(Query, _)| {
            let Query::Round(case, outcomes) = query else { return false };
            outcomes.is_empty() && case.is_last && self.premise(*case).is_good == Some(false)
        };
        self.proof.refutations.iter().find(is_impossible)?;
        let names = Names::new(&certificate.automaton, Vec::new(), &[]);
        let phases = names.sum(&crate::search::formula::instantiate(phases, 0))?;
        let unit = if self.body.schedule.phase == 1 { "round" } else { "phase" };
        let settled = certificate
            .nodes
            .iter()
            .filter(|it| it.is_settled && it.step == self.body.schedule.prologue);
        let sets = largest(&settled.map(|it| it.locals.clone()).collect());
        let after = if sets.is_empty() {
            String::new()
        } else {
            format!(" After it and after each later one {}.", self.sets(&sets, false))
        };
        Some(Lemma::plain(format!(
            "At most f processes fail, so one of the {phases} {unit}s {good}.{after}"
        )))
    }
}
