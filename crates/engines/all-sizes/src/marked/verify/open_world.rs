//! The closure without marked quorums, and the duties that lemmas 2, 3 and 8 find in it.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::Party;
use rustc_hash::{FxHashMap, FxHashSet};

use super::closure::{Action, Assumptions, Duty, Marked, explore};
use super::rules::{Ending, MAIN, Move, Rules};
use super::voters::Use;

/// An action, with the index of a use in which a set reaches a threshold.
pub(super) type Reaching = (Action, usize);

/// Returns the assumptions of an open world. With `is_owned`, only the owner draws c.
pub(super) fn unmarked<'a>(
    is_owned: bool,
    excludes: &'a dyn Fn(&Move, bool) -> bool,
) -> Assumptions<'a> {
    Assumptions { has_owner: true, is_owned, excludes, quorums: [None; 2], duty_of_owner: None }
}

/// Returns the moves that can happen under some assumptions.
pub(super) fn moves<'r>(rules: &'r Rules, assumed: Assumptions<'_>) -> Vec<&'r Move> {
    let mut can_happen = vec![false; rules.moves.items.len()];
    explore(rules, assumed, |action, _| can_happen[action.arrow.step] = true);
    rules.moves.items.iter().zip(can_happen).filter_map(|(step, can)| can.then_some(step)).collect()
}

/// All runs, in which any process may draw c. Several requirements need their open world.
pub(super) struct AllRuns<'a> {
    pub(super) rules: &'a Rules,
    open_world: OnceCell<OpenWorld<'a>>,
}

impl<'a> AllRuns<'a> {
    pub(super) fn new(rules: &'a Rules) -> Self {
        Self { rules, open_world: OnceCell::new() }
    }

    pub(super) fn open_world(&self) -> &OpenWorld<'a> {
        self.open_world.get_or_init(|| OpenWorld::new(self.rules, unmarked(false, &|_, _| false)))
    }
}

/// The closure without marked quorums.
pub(super) struct OpenWorld<'a> {
    pub(super) rules: &'a Rules,
    pub(super) assumed: Assumptions<'a>,
    pub(super) actions: FxHashSet<Action>,
    /// The actions that lead to each state, of the owner or of another process.
    before: FxHashMap<(bool, usize), Vec<Action>>,
}

impl<'a> OpenWorld<'a> {
    pub(super) fn new(rules: &'a Rules, assumed: Assumptions<'a>) -> Self {
        let mut actions = FxHashSet::default();
        explore(rules, assumed, |action, _| actions.extend([action]));

        let mut before = FxHashMap::<_, Vec<_>>::default();
        for &action in &actions {
            if rules.step(action.arrow).ending != Ending::Failure {
                before.entry((action.is_owner, action.arrow.to)).or_default().push(action);
            }
        }
        Self { rules, assumed, actions, before }
    }

    pub(super) fn step(&self, action: Action) -> &'a Move {
        self.rules.step(action.arrow)
    }

    /// Returns the actions that can directly precede one in the same part.
    fn preceding(&self, action: Action) -> &[Action] {
        self.before.get(&(action.is_owner, action.from)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn doing(&self, does: impl Fn(&Move) -> bool) -> FxHashSet<Action> {
        self.actions.iter().copied().filter(|action| does(self.step(*action))).collect()
    }

    pub(super) fn threshold_of(&self, (action, index): Reaching) -> usize {
        match self.step(action).log.uses[index] {
            (_, Use::Reaches { threshold } | Use::Copies { threshold }) => threshold,
            _ => unreachable!("the use is a test that succeeds"),
        }
    }

    /// Lemma 8. Returns the actions that are deeds of the members of some sets, and those of them
    /// that send. Returns `None` if a set may have been forgotten.
    pub(super) fn deeds(
        &self,
        tests: Vec<Reaching>,
    ) -> Option<(FxHashSet<Action>, FxHashSet<Action>)> {
        let (mut deeds, mut counted) = (FxHashSet::default(), FxHashSet::default());
        let mut seen = FxHashSet::default();
        let with_set =
            |(action, index): Reaching| (action, index, self.step(action).log.uses[index].0);
        let mut open = Vec::from_iter(tests.into_iter().map(with_set));
        while let Some((action, end, set)) = open.pop() {
            let step = self.step(action);
            for (_, used) in step.log.uses[..end].iter().filter(|(used, _)| *used == set) {
                match used {
                    Use::Recalls => return None,
                    Use::Adds { party: Party::Itself, .. } => drop(deeds.insert(action)),
                    Use::Adds { .. } => drop(counted.insert((step.message()?, action.is_owner))),
                    _ => {}
                }
            }

            if set < self.rules.sizes(action.from).len()
                && seen.insert((action.is_owner, action.from, set))
            {
                for &earlier in self.preceding(action) {
                    let log = &self.step(earlier).log;
                    open.push((earlier, log.uses.len(), log.kept[set]));
                }
            }
        }

        let is_counted = |action: &Action| {
            self.step(*action).sends.iter().any(|&(audience, message)| {
                [false, true]
                    .iter()
                    .any(|to| action.reaches(audience, *to) && counted.contains(&(message, *to)))
            })
        };
        let answers = FxHashSet::from_iter(self.actions.iter().copied().filter(is_counted));
        deeds.extend(&answers);
        Some((deeds, answers))
    }

    /// Lemma 3. Returns the duty to take one of some actions, if all lie in one part.
    pub(super) fn duty(&self, actions: FxHashSet<Action>) -> Option<Duty> {
        let parts =
            BTreeSet::from_iter(actions.iter().map(|action| self.rules.state(action.from).part));
        if parts.len() > 1 {
            return None;
        }

        let mut hopeful = FxHashSet::default();
        let mut open = Vec::from_iter(actions.iter().copied());
        while let Some(action) = open.pop() {
            if hopeful.insert((action.is_owner, action.from)) {
                open.extend(self.preceding(action));
            }
        }
        Some(Duty { part: parts.first().copied().unwrap_or(MAIN), actions, hopeful })
    }

    pub(super) fn marked(&self, threshold: &Threshold, deeds: Option<FxHashSet<Action>>) -> Marked {
        let duty = deeds.and_then(|deeds| self.duty(deeds));
        Marked { meets: self.rules.arithmetic.intersecting(threshold), duty }
    }

    /// Lemma 2. Returns the last quorum that the owner finds before its duty, if it always has one.
    pub(super) fn last_quorum(&self, duty: &Duty) -> Option<Marked> {
        let mut tests = Vec::new();
        let mut seen = FxHashSet::default();
        let mut open =
            Vec::from_iter(duty.actions.iter().copied().filter(|action| action.is_owner));
        while let Some(action) = open.pop() {
            let uses = &self.step(action).log.uses;
            match uses.iter().rposition(|(_, used)| matches!(used, Use::Reaches { .. })) {
                Some(index) => tests.push((action, index)),
                None if action.from < self.rules.part_count => return None,
                None if seen.insert(action.from) => open.extend(self.preceding(action)),
                None => {}
            }
        }

        let threshold = self.threshold_of(*tests.first()?);
        if tests.iter().any(|test| self.threshold_of(*test) != threshold) {
            return None;
        }
        let (deeds, _) = self.deeds(tests)?;
        Some(self.marked(&self.rules.arithmetic.thresholds[threshold], Some(deeds)))
    }
}
