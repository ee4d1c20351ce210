//! Replaces a state between two ballots by a known one that does the same in all later ballots.
//!
//! That forgets the tallies of old ballots, and the old ballots themselves where nothing will read
//! them, without looking at any field.

use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::layer::{Knowledge, Stage, Trigger};
use super::numbering::{Ballots, NOW, by_rank, old_by_rank, position, selections, union};
use super::patterns::Arrival;
use super::report::Result;
use super::shortcuts::Likeness;
use super::system::{Datum, Transition};

/// The most pairs of states that one comparison follows.
const PAIRS_MAX: usize = 64;

/// A state, the state that takes its place, and the stage of both.
pub(super) type Pair = (u32, u32, Stage);

#[derive(Default)]
pub(super) struct Representatives {
    /// For each agent, the states that stand for others, those with fewer ballots first.
    kept: FxHashMap<u16, Vec<u32>>,
    /// The representative of each state, whose ballots are numbered by their rank.
    pub(super) of: FxHashMap<u32, u32>,
    /// The pairs that behave alike, each with the number of patterns on which that was checked.
    pub(super) pairs: IndexMap<Pair, usize, FxBuildHasher>,
    /// For two states of the interner, the number of patterns on whose messages their handlers
    /// agree, and whether one of those has an effect.
    agreed: FxHashMap<(u16, u32, u32, Ballots), (usize, bool)>,
    /// For an agent and some ballots, the triggers that have told two states apart.
    telling: FxHashMap<(u16, Ballots), Vec<Trigger>>,
}

impl Representatives {
    /// Forgets which state stands for which, and keeps the candidates.
    pub(super) fn reset(&mut self) {
        self.of.clear();
        self.pairs.clear();
    }

    /// Returns the representative of a local state. It has some of that state's ballots.
    pub(super) fn find(&mut self, known: &mut Knowledge<'_>, local: u32) -> Result<u32> {
        let ballots = known.system.ballots(Datum::Local(local));
        let normal = known.system.renumber(Datum::Local(local), by_rank(&ballots));
        let found = match self.of.get(&normal) {
            Some(found) => *found,
            None => match self.matches(known, normal, 1)?.pop() {
                Some(found) => found,
                None => self.without_dead_ballot(known, normal)?.unwrap_or(normal),
            },
        };
        if self.of.insert(normal, found).is_none() && found == normal {
            let kept = self.kept.entry(known.system.local(normal).agent).or_default();
            let count = |other: &u32| known.system.local_ballots(*other).len();
            let at = kept.partition_point(|other| count(other) <= ballots.len());
            kept.splice(at..at, (!kept.contains(&normal)).then_some(normal));
        }
        Ok(known.system.renumber(Datum::Local(found), |number| ballots[position(number)]))
    }

    /// Returns the representative of a state in which one ballot is replaced by the default, if
    /// that changes nothing that the state does.
    fn without_dead_ballot(
        &mut self,
        known: &mut Knowledge<'_>,
        normal: u32,
    ) -> Result<Option<u32>> {
        for &dead in known.system.ballots(Datum::Local(normal)).iter().rev() {
            let other = known
                .system
                .renumber(Datum::Local(normal), |number| if number == dead { 0 } else { number });
            if self.can_replace(known, normal, other)? {
                let found = self.find(known, other)?;
                return Ok(
                    (found == other || self.can_replace(known, normal, found)?).then_some(found)
                );
            }
        }
        Ok(None)
    }

    /// Returns at most `most` states that can stand for one whose ballots are numbered by rank.
    pub(super) fn matches(
        &mut self,
        known: &mut Knowledge<'_>,
        normal: u32,
        most: usize,
    ) -> Result<Vec<u32>> {
        let (local, ballots) =
            (known.system.local(normal), known.system.ballots(Datum::Local(normal)));
        let choices = Vec::from_iter((0..=ballots.len()).map(|count| selections(count, &ballots)));
        let mut all = Vec::new();
        for kept in self.kept.get(&local.agent).cloned().unwrap_or_default() {
            let Some(choices) = choices.get(known.system.local_ballots(kept).len()) else { break };
            for chosen in choices
                .iter()
                .filter(|_| known.system.local(kept).inputs == local.inputs)
                .collect::<Vec<_>>()
            {
                let other =
                    known.system.renumber(Datum::Local(kept), |number| chosen[position(number)]);
                if other == normal || self.can_replace(known, normal, other)? {
                    all.push(other);
                }
                if all.len() == most {
                    return Ok(all);
                }
            }
        }
        Ok(all)
    }

    fn can_replace(&mut self, known: &mut Knowledge<'_>, local: u32, other: u32) -> Result<bool> {
        let first = self.pairs.len();
        self.pairs.insert((local, other, Stage::Outside), 0);
        let are_alike = self.check_pairs(known, first, first + PAIRS_MAX)?;
        if !are_alike {
            self.pairs.truncate(first);
        }
        Ok(are_alike)
    }

    /// Checks all pairs on the patterns that have been found since they were compared. Returns
    /// false if one of them differs.
    pub(super) fn audit(&mut self, known: &mut Knowledge<'_>) -> Result<bool> {
        if std::mem::take(&mut known.has_new_entering) {
            self.pairs.values_mut().for_each(|checked| *checked = 0);
        }
        self.check_pairs(known, 0, 2 * self.pairs.len() + PAIRS_MAX)
    }

    /// Checks the pairs from the index `first` on, and those to which they lead.
    fn check_pairs(
        &mut self,
        known: &mut Knowledge<'_>,
        first: usize,
        most: usize,
    ) -> Result<bool> {
        let mut at = first;
        while let Some((&pair, &checked)) = self.pairs.get_index(at) {
            let agent = known.system.local(pair.0).agent;
            let count = known.patterns[usize::from(agent)].all.len();
            if at >= most
                || (checked == 0 || checked < count) && !self.are_alike(known, pair, checked)?
            {
                return Ok(false);
            }
            self.pairs[at] = count;
            at += 1;
        }
        Ok(true)
    }

    /// Compares a pair on the patterns from the index `first` on, and with 0 on its own steps too.
    fn are_alike(&mut self, known: &mut Knowledge<'_>, pair: Pair, first: usize) -> Result<bool> {
        let (local, other, stage) = pair;
        let lists = [local, other].map(|one| known.system.local_ballots(one));
        let held: Ballots = union(lists).into();
        let agent = known.system.local(local).agent;
        // A state that opens no ballot, as a leader does not, may be replaced by one that does. To
        // add few runs, that is done only if the answers to messages show that both hold the same.
        let may_do_more =
            stage == Stage::Outside && steps(known, local, stage, Trigger::Own)?.is_empty();
        if first == 0 && !may_do_more && self.compare(known, pair, Trigger::Own)?.is_none() {
            return Ok(false);
        }
        let key = (agent, Rc::clone(&held));
        for trigger in
            self.telling.get(&key).filter(|_| stage == Stage::Outside).cloned().unwrap_or_default()
        {
            if self.compare(known, pair, trigger)?.is_none() {
                return Ok(false);
            }
        }
        // The results of handlers do not depend on what the monitors keep of a state.
        let system = &known.system;
        let [summary, its_summary] = [local, other].map(|one| system.summary(one));
        let handlers = (stage == Stage::Outside && summary == its_summary)
            .then(|| (agent, system.interned(local), system.interned(other), Rc::clone(&held)));
        let (agreed, mut has_answer) =
            handlers.as_ref().and_then(|key| self.agreed.get(key).copied()).unwrap_or((0, false));
        let (count, mut do_all_agree) =
            (known.patterns[usize::from(agent)].all.len(), agreed >= first);
        has_answer |= first > 0;
        let mut scratch = known.system.scratch(local).filter(|_| summary == its_summary);
        for at in first..count {
            for trigger in triggers(known, (agent, at), stage, &held) {
                if let Trigger::Current(message) = trigger
                    && known.system.highest(Datum::Item(message)) == NOW
                {
                    if at < agreed {
                        continue;
                    }
                    let likeness = match &mut scratch {
                        Some(scratch) => known.system.likeness(scratch, other, message)?,
                        None => Likeness::Unknown,
                    };
                    if likeness != Likeness::Unknown {
                        has_answer |= likeness == Likeness::SameEffect;
                        continue;
                    }
                    do_all_agree = false;
                }
                let Some(count) = self.compare(known, pair, trigger)? else {
                    self.telling
                        .entry(key)
                        .or_default()
                        .extend((stage == Stage::Outside).then_some(trigger));
                    return Ok(false);
                };
                has_answer |= count > 0
                    && trigger
                        .message()
                        .is_some_and(|item| known.system.highest(Datum::Item(item)) > 0);
            }
        }
        self.agreed.extend(handlers.filter(|_| do_all_agree).map(|key| (key, (count, has_answer))));
        Ok(!may_do_more || has_answer || steps(known, other, stage, Trigger::Own)?.is_empty())
    }

    /// Returns the number of steps that both states of a pair take on a trigger, or `None` if they
    /// differ. Steps that only lead to different states make new pairs. That is not tried for the
    /// usual steps of a ballot, which overwrite all that is dead, since it takes long to fail.
    fn compare(
        &mut self,
        known: &mut Knowledge<'_>,
        (local, other, stage): Pair,
        trigger: Trigger,
    ) -> Result<Option<usize>> {
        let (ours, theirs) =
            (steps(known, local, stage, trigger)?, steps(known, other, stage, trigger)?);

        // Only the representative is searched further. So if the state breaks a condition by a
        // draw, which may have no transition, its representative must do so too.
        let breaks_condition = |state: u32| {
            let mut draws = known.system.draws(state, trigger.message()).iter();
            draws.any(|draw| draw.broken_condition(trigger.is_in_ballot(stage)).is_some())
        };
        if breaks_condition(local) != breaks_condition(other) {
            return Ok(None);
        }

        let effect = |step: &Transition| (step.label, step.footprint.owner);
        let outcome = |step: &Transition| (effect(step), step.next);
        let has = |all: &[Transition], one: &Transition| {
            all.iter().any(|step| outcome(step) == outcome(one))
        };
        if ours.iter().all(|one| has(&theirs, one)) && theirs.iter().all(|one| has(&ours, one)) {
            return Ok(Some(ours.len()));
        } else if ours.len() != theirs.len() {
            return Ok(None);
        } else if matches!(trigger, Trigger::Late(_)) {
            // Each state may give the same answer to a late message, if it stays as it is. Outside
            // a ballot, such a step would take the pair into one, where it has not been compared.
            if stage != Stage::Entered {
                return Ok(None);
            }
            let is_answer = |(one, its): (&Transition, &Transition)| {
                effect(one) == effect(its) && (one.next, its.next) == (local, other)
            };
            return Ok(ours.iter().zip(&theirs).all(is_answer).then_some(ours.len()));
        }
        let is_unusual = stage == Stage::Entered || matches!(trigger, Trigger::Spontaneous(_));
        for (one, its) in ours.iter().zip(&theirs).filter(|(one, its)| outcome(one) != outcome(its))
        {
            let held = union([one, its].map(|step| known.system.local_ballots(step.next)));
            let highest = held.last().copied().unwrap_or(0);
            if effect(one) != effect(its) || highest > NOW || highest == NOW && !is_unusual {
                return Ok(None);
            }
            let [own, other] = [one, its]
                .map(|step| known.system.renumber(Datum::Local(step.next), old_by_rank(&held)));
            self.pairs.entry((own, other, Stage::Entered)).or_insert(0);
            if highest == NOW {
                let [own, other] = [one, its]
                    .map(|step| known.system.renumber(Datum::Local(step.next), by_rank(&held)));
                self.pairs.entry((own, other, Stage::Outside)).or_insert(0);
            }
        }
        Ok(Some(ours.len()))
    }
}

/// Returns the triggers that the pattern with an index makes for an agent that holds some ballots.
fn triggers(
    known: &mut Knowledge<'_>,
    (agent, at): (u16, usize),
    stage: Stage,
    held: &Ballots,
) -> Vec<Trigger> {
    let patterns = &known.patterns[usize::from(agent)];
    let pattern = patterns.all[at];
    let (enters, is_late) =
        (patterns.entering.contains(&pattern), patterns.late.contains(&pattern));
    let current = if patterns.spontaneous.contains(&pattern) {
        Trigger::Spontaneous
    } else {
        Trigger::Current
    };
    if known.system.highest(Datum::Item(pattern)) == 0 {
        return vec![if enters { Trigger::Current(pattern) } else { Trigger::Untimed(pattern) }];
    }
    let mut all = Vec::from_iter(
        known.instances(pattern, Arrival::Current, held).iter().copied().map(current),
    );
    if is_late || stage == Stage::Entered {
        all.extend(
            known.instances(pattern, Arrival::Late, held).iter().copied().map(Trigger::Late),
        );
    }
    all
}

/// Returns the transitions on a trigger that do not belong to an earlier ballot.
fn steps(
    known: &mut Knowledge<'_>,
    local: u32,
    stage: Stage,
    trigger: Trigger,
) -> Result<Vec<Transition>> {
    let is_within = trigger.is_in_ballot(stage);
    known.system.graph.work.spend(4)?;
    let all = known.system.transitions(local, trigger.message())?;
    Ok(all.iter().filter(|step| is_within || step.highest >= NOW).copied().collect())
}
