//! Finds in the open world what the marked processes must do, and where they still can.

use std::collections::BTreeSet;

use quorate_threshold::voting::machine::{Party, Pattern};
use rustc_hash::{FxHashMap, FxHashSet};

use super::classes::Places;
use super::duties::{Deeds, Duty, Step};
use super::effort::Result;
use super::rules::{Counting, Ending, MAIN, MessageId, Rule, Rules, StateId};
use super::worlds::{Quorum, Runs, World, Worlds};

/// A message without its names. It is the same whoever the owner is.
pub(super) type Request = (Pattern, Places);

pub(super) fn request_of(rules: &Rules, message: MessageId) -> Request {
    (rules.messages[message].pattern, rules.messages[message].places)
}

/// A test that succeeds: its step, its index in the counting of that step, and its register.
pub(super) type Test = (Step, usize, u8);

/// The open world of some runs, in which paths can be followed backwards.
pub(super) struct OpenWorld<'a> {
    pub(super) worlds: &'a Worlds<'a>,
    pub(super) runs: Runs<'a>,
    pub(super) world: World,
    /// The steps into each state, of the owner or of another process.
    arrivals: FxHashMap<(bool, StateId), Vec<Step>>,
}

impl<'a> OpenWorld<'a> {
    pub(super) fn new(worlds: &'a Worlds<'a>, runs: Runs<'a>) -> Result<Self> {
        let world = worlds.open(runs)?;
        let mut arrivals = FxHashMap::<_, Vec<_>>::default();
        for &step in &world.steps {
            if !matches!(worlds.rules.rules[step.rule].ending, Ending::Failure(_)) {
                arrivals.entry((step.is_owner, step.target)).or_default().push(step);
            }
        }
        Ok(Self { worlds, runs, world, arrivals })
    }

    pub(super) fn rule(&self, step: Step) -> &'a Rule {
        &self.worlds.rules.rules[step.rule]
    }

    pub(super) fn doing(&self, deeds: &Deeds) -> impl Iterator<Item = Step> {
        self.world.steps.iter().copied().filter(|step| deeds.include(*step, self.rule(*step)))
    }

    fn arriving(&self, is_owner: bool, state: StateId) -> impl Iterator<Item = Step> {
        self.arrivals.get(&(is_owner, state)).into_iter().flatten().copied()
    }

    /// Returns the duty to do one of some deeds, unless several parts do them. No part could then
    /// know whether it must.
    pub(super) fn duty(&self, deeds: Deeds) -> Option<Duty> {
        let mut pending =
            Vec::from_iter(self.doing(&deeds).map(|step| (step.is_owner, step.source)));
        let part_of = |(_, state): &(bool, StateId)| self.worlds.rules.states[*state].part;
        let part = pending.first().map_or(MAIN, part_of);
        if pending.iter().any(|source| part_of(source) != part) {
            return None;
        }

        let mut possible_from = FxHashSet::default();
        while let Some((is_owner, state)) = pending.pop() {
            if possible_from.insert((is_owner, state)) {
                pending.extend(self.arriving(is_owner, state).map(|step| (is_owner, step.source)));
            }
        }
        Some(Duty { deeds, part, possible_from })
    }

    /// Returns all deeds for which the members of the set in one of some tests may have been added,
    /// or `None` if such a set may have been forgotten.
    pub(super) fn deeds_of_members(&self, tests: Vec<Test>) -> Option<Deeds> {
        let rules = self.worlds.rules;
        let (mut deliveries, mut own_counts) = (BTreeSet::new(), FxHashSet::default());
        let mut seen = FxHashSet::default();

        // Each item is a register of a step, of which the counting before this index matters.
        let mut pending = tests;
        while let Some((step, end, register)) = pending.pop() {
            let rule = self.rule(step);
            let first_new = rules.sizes(step.source).count();
            let mut next_register = first_new;
            for &counting in &rule.counting[..end] {
                match counting {
                    Counting::Forgotten if next_register == usize::from(register) => return None,
                    Counting::New | Counting::Forgotten => next_register += 1,
                    Counting::Adds(added, Party::Sender, _) if added == register => {
                        deliveries.insert((rule.message()?, step.is_owner));
                    }
                    Counting::Adds(added, Party::Itself, _) if added == register => {
                        own_counts.insert((step.is_owner, step.source, step.rule));
                    }
                    _ => {}
                }
            }

            let is_older = usize::from(register) < first_new;
            if is_older && seen.insert((step.is_owner, step.source, register)) {
                for earlier in self.arriving(step.is_owner, step.source) {
                    let rule = self.rule(earlier);
                    pending.push((earlier, rule.counting.len(), rule.kept[usize::from(register)]));
                }
            }
        }
        Some(Deeds::Membership { deliveries, own_counts })
    }

    /// Returns the last quorum that the owner finds before it does its duty. Returns `None` unless
    /// there always is one, with the same threshold.
    pub(super) fn quorum_before(&self, duty: &Duty) -> Option<Quorum> {
        let (mut tests, mut thresholds) = (Vec::new(), BTreeSet::new());
        let mut seen = FxHashSet::default();
        let mut pending = Vec::from_iter(self.doing(&duty.deeds).filter(|step| step.is_owner));
        while let Some(step) = pending.pop() {
            if let Some((index, register, threshold)) = self.rule(step).quorums().last() {
                tests.push((step, index, register));
                thresholds.insert(threshold);
            } else if step.source == duty.part {
                // That is the state before the first boot.
                return None;
            } else if seen.insert(step.source) {
                pending.extend(self.arriving(true, step.source));
            }
        }

        let [threshold] = Vec::from_iter(thresholds)[..] else { return None };
        Some(Quorum { threshold, duty: self.duty(self.deeds_of_members(tests)?) })
    }
}
