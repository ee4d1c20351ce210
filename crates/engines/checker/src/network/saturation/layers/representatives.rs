//! Replaces a state between two ballots by a *representative*: a known state of the same agent that
//! takes the same steps in all later ballots.
//!
//! That forgets the tallies of old ballots, and the old ballots themselves where nothing will read
//! them, without looking at any field. No counterexample is lost, because each step of the replaced
//! state is matched by a step of its representative that sends and outputs the same, and that leads
//! to the same state, or to another such *pair*. A comparison may always answer that two states
//! differ: the search then keeps both, which only costs time.
//!
//! The terms of the proof for all ballots that this file uses are:
//!
//! - An *agent* is a process or an independent part of one. A `local` is one of its states.
//! - [`NOW`] is the current ballot, and smaller ones are *old*. A state is *ranked* if its old
//!   ballots are numbered by their rank. Handlers only compare ballots, so it stands for every
//!   state that has them in the same order.
//! - An agent is *outside* the current ballot until it has acted in it. Then it has *entered*.
//! - A *pattern* is a message up to the numbers of its ballots. Its *instances* are all messages
//!   that it can be for a given receiver. A *late* one has only old ballots, and a *spontaneous*
//!   one may arrive without being sent.
//!
//! Patterns are found during the search, so a pair is at first compared only on the known ones.
//! [`Representatives::audit`] makes up for the rest before a proof is accepted.

use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::layer::{Knowledge, Stage, Trigger};
use super::numbering::{Ballots, NOW, by_rank, from_rank, old_by_rank, selections, union};
use super::patterns::Arrival;
use super::report::Result;
use super::shortcuts::{Likeness, Scratch};
use super::system::{Datum, LocalId, System, Transition};
use crate::network::saturation::items::ItemId;

/// The most pairs of states that one comparison follows. Beyond that the states count as different.
const PAIRS_MAX: usize = 64;

/// Two states of one agent that are to behave alike. Their ballots are numbered together.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Pair {
    replaced: LocalId,
    substitute: LocalId,
    /// The stage of both.
    stage: Stage,
}

/// An agent, the interner's ids of the two states of a pair, and the ballots that they hold. The
/// results of their handlers depend on nothing else.
type HandlerPair = (u16, u32, u32, Ballots);

/// How far the handlers of two states are known to agree on the messages of the current ballot.
#[derive(Clone, Copy, Default)]
struct Agreement {
    /// They have equal effects on the instances of so many of the agent's first patterns.
    patterns: usize,
    /// Whether they take a step on some message with a ballot.
    has_answer: bool,
}

#[derive(Default)]
pub(super) struct Representatives {
    /// For each agent, the ranked states that may stand for others. Invariant: each list is sorted
    /// by the number of ballots.
    candidates: FxHashMap<u16, Vec<LocalId>>,
    /// The representative of each ranked state. It holds some of that state's ballots.
    pub(super) of: FxHashMap<LocalId, LocalId>,
    /// The pairs that behave alike, each with the number of patterns on which that was checked. If
    /// the steps of a pair lead to different states, those are a pair in this map too.
    pairs: IndexMap<Pair, usize, FxBuildHasher>,
    agreements: FxHashMap<HandlerPair, Agreement>,
    /// For an agent and some ballots, the triggers that have told two states apart. They are tried
    /// first, because most comparisons fail, and mostly on the same few triggers.
    telling: FxHashMap<(u16, Ballots), Vec<Trigger>>,
}

impl Representatives {
    /// Forgets which state stands for which. The candidates stay, because each is compared before
    /// it is used. So do the agreements, because patterns are only ever appended.
    pub(super) fn reset(&mut self) {
        self.of.clear();
        self.pairs.clear();
    }

    /// Returns the representative of a local state at the end of a ballot, which may be that state
    /// itself. It has some of that state's ballots, with the same numbers.
    pub(super) fn find(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        local: LocalId,
    ) -> Result<LocalId> {
        let local = knowledge.system.between_ballots(local);
        if knowledge.system.is_replayed(knowledge.system.local(local).agent) {
            return Ok(local);
        }

        // Ranking makes the current ballot an old one, as it will be for all later steps.
        let ballots = knowledge.system.ballots(Datum::Local(local));
        let ranked = knowledge.system.renumber(Datum::Local(local), by_rank(&ballots));

        let representative = match self.of.get(&ranked) {
            Some(known) => *known,
            None => self.choose(knowledge, ranked)?,
        };
        Ok(knowledge.system.renumber(Datum::Local(representative), from_rank(&ballots)))
    }

    /// Chooses and records the representative of a ranked state: a candidate if one behaves alike,
    /// or else the state without a ballot that it never reads, or else the state itself.
    fn choose(&mut self, knowledge: &mut Knowledge<'_>, ranked: LocalId) -> Result<LocalId> {
        let representative = match self.substitutes(knowledge, ranked, 1)?.pop() {
            Some(substitute) => substitute,
            None => self.without_dead_ballot(knowledge, ranked)?.unwrap_or(ranked),
        };

        self.of.insert(ranked, representative);
        if representative == ranked {
            self.add_candidate(&knowledge.system, ranked);
        }
        Ok(representative)
    }

    /// Lists a ranked state as a candidate, behind those that have no more ballots than it has.
    fn add_candidate(&mut self, system: &System<'_>, ranked: LocalId) {
        let candidates = self.candidates.entry(system.local(ranked).agent).or_default();
        if candidates.contains(&ranked) {
            return;
        }

        let ballot_count = |local: LocalId| system.local_ballots(local).len();
        let index =
            candidates.partition_point(|known| ballot_count(*known) <= ballot_count(ranked));
        candidates.insert(index, ranked);
    }

    /// Looks for a ballot of a ranked state that can be replaced by "no ballot" without changing
    /// anything that the state does. If there is one, returns a representative that lacks it.
    fn without_dead_ballot(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        ranked: LocalId,
    ) -> Result<Option<LocalId>> {
        for &dead in knowledge.system.ballots(Datum::Local(ranked)).iter().rev() {
            let erase = |ballot| if ballot == dead { 0 } else { ballot };
            let reduced = knowledge.system.renumber(Datum::Local(ranked), erase);
            if !self.can_replace(knowledge, ranked, reduced)? {
                continue;
            }

            // The reduced state has fewer ballots, so this recursion ends. Its representative is
            // compared with `ranked` directly, because the verifier follows no chain of them.
            let representative = self.find(knowledge, reduced)?;
            if representative == reduced || self.can_replace(knowledge, ranked, representative)? {
                return Ok(Some(representative));
            }
            return Ok(None);
        }
        Ok(None)
    }

    /// Returns at most `count_max` states that can stand for a ranked one. Each is a candidate
    /// whose ballots have been renumbered to some of that state's.
    pub(super) fn substitutes(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        ranked: LocalId,
        count_max: usize,
    ) -> Result<Vec<LocalId>> {
        let local = knowledge.system.local(ranked);
        let ballots = knowledge.system.ballots(Datum::Local(ranked));
        let selections_by_size =
            Vec::from_iter((0..=ballots.len()).map(|size| selections(size, &ballots)));

        let mut substitutes = Vec::new();
        for candidate in self.candidates.get(&local.agent).cloned().unwrap_or_default() {
            // This candidate has more ballots than the state, and so have all after it.
            let size = knowledge.system.local_ballots(candidate).len();
            let Some(selections) = selections_by_size.get(size) else { break };

            // Monitors read the inputs, so a substitute must have got the same ones.
            if knowledge.system.local(candidate).inputs != local.inputs {
                continue;
            }

            for selected in selections {
                let substitute =
                    knowledge.system.renumber(Datum::Local(candidate), from_rank(selected));
                if substitute == ranked || self.can_replace(knowledge, ranked, substitute)? {
                    substitutes.push(substitute);
                }
                if substitutes.len() == count_max {
                    return Ok(substitutes);
                }
            }
        }
        Ok(substitutes)
    }

    /// Returns true if `substitute` behaves like `replaced` from the next ballot on, as far as the
    /// known patterns show. The pairs on which that rests are then kept for the audit.
    fn can_replace(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        replaced: LocalId,
        substitute: LocalId,
    ) -> Result<bool> {
        let first_new = self.pairs.len();
        self.pairs.insert(Pair { replaced, substitute, stage: Stage::Outside }, 0);

        // Each new pair is assumed to be alike while the others are checked. So if one differs,
        // none of them may stay.
        let are_alike = self.check_pairs(knowledge, first_new, first_new + PAIRS_MAX)?;
        if !are_alike {
            self.pairs.truncate(first_new);
        }
        Ok(are_alike)
    }

    /// Checks all pairs on the patterns that have been found since they were compared. Returns
    /// false if one of them differs. The search has then lost runs, and must begin again.
    pub(super) fn audit(&mut self, knowledge: &mut Knowledge<'_>) -> Result<bool> {
        // A known pattern has become one that takes its receiver into a ballot. It then has more
        // steps that count, so the earlier comparisons are incomplete.
        if knowledge.has_new_entering {
            knowledge.has_new_entering = false;
            for checked_patterns in self.pairs.values_mut() {
                *checked_patterns = 0;
            }
        }

        self.check_pairs(knowledge, 0, 2 * self.pairs.len() + PAIRS_MAX)
    }

    /// Checks the pairs from the index `first` on, and those to which they lead. Returns false if
    /// one of them differs, or if there come to be more than `pairs_max` pairs.
    fn check_pairs(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        first: usize,
        pairs_max: usize,
    ) -> Result<bool> {
        let mut index = first;
        while let Some((&pair, &checked_patterns)) = self.pairs.get_index(index) {
            if index >= pairs_max {
                return Ok(false);
            }

            // A new pair is compared even if there is no pattern, because it has internal events.
            let pattern_count = knowledge.patterns_for(pair.replaced).sent.len();
            let needs_check = checked_patterns == 0 || checked_patterns < pattern_count;
            if needs_check && !self.are_alike(knowledge, pair, checked_patterns)? {
                return Ok(false);
            }

            self.pairs[index] = pattern_count;
            index += 1;
        }
        Ok(true)
    }

    /// Compares a pair on the patterns from the index `first_pattern` on. If that is 0, the pair is
    /// new, and is also compared on its internal events, such as timers.
    fn are_alike(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        pair: Pair,
        first_pattern: usize,
    ) -> Result<bool> {
        let Pair { replaced, substitute, stage } = pair;
        if !knowledge.system.look_alike(replaced, substitute) {
            return Ok(false);
        }

        let system = &knowledge.system;
        let agent = system.local(replaced).agent;
        let held: Ballots =
            union([system.local_ballots(replaced), system.local_ballots(substitute)]).into();
        debug_assert_eq!(agent, system.local(substitute).agent);

        // A state that opens no ballot by itself, as a leader does not, has no internal step to
        // match. It may be replaced by a state that does open one, which only adds runs.
        let is_passive = stage == Stage::Outside
            && relevant_steps(knowledge, replaced, stage, Trigger::Internal)?.is_empty();
        if first_pattern == 0
            && !is_passive
            && self.compare(knowledge, pair, Trigger::Internal)?.is_none()
        {
            return Ok(false);
        }

        // This only finds a difference sooner.
        if stage == Stage::Outside {
            let telling = self.telling.get(&(agent, Rc::clone(&held))).cloned();
            for trigger in telling.unwrap_or_default() {
                if self.compare(knowledge, pair, trigger)?.is_none() {
                    return Ok(false);
                }
            }
        }

        let Some(has_answer) = self.compare_on_patterns(knowledge, pair, first_pattern, &held)?
        else {
            return Ok(false);
        };

        // Added runs can raise false alarms. So a passive state gets a substitute that does more
        // only if their answers to messages show that both hold the same.
        if is_passive && !has_answer {
            return Ok(relevant_steps(knowledge, substitute, stage, Trigger::Internal)?.is_empty());
        }
        Ok(true)
    }

    /// Compares a pair, which holds the ballots `held`, on all instances of the patterns from the
    /// index `first_pattern` on. Returns `None` if the two states differ, and otherwise whether
    /// they take a step on some message with a ballot.
    fn compare_on_patterns(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        pair: Pair,
        first_pattern: usize,
        held: &Ballots,
    ) -> Result<Option<bool>> {
        let Pair { replaced, substitute, stage } = pair;
        let system = &knowledge.system;
        let agent = system.local(replaced).agent;
        let pattern_count = knowledge.patterns_for(replaced).sent.len();

        // Equal effects of the handlers are equal steps only if the monitors keep the same summary
        // of both states, because the facts of a step depend on that too. Which summary it is does
        // not matter, so pairs with the same handlers' states share their agreement.
        let mut scratch = None;
        let mut handlers = None;
        if system.summary(replaced) == system.summary(substitute) {
            scratch = system.scratch(replaced);
            if stage == Stage::Outside {
                let held = Rc::clone(held);
                handlers =
                    Some((agent, system.interned(replaced), system.interned(substitute), held));
            }
        }
        let known = handlers.as_ref().and_then(|key| self.agreements.get(key));
        let agreed = known.copied().unwrap_or_default();

        // A pair that has passed an earlier comparison needs no further answer.
        let mut has_answer = agreed.has_answer || first_pattern > 0;
        let mut do_handlers_agree = agreed.patterns >= first_pattern;
        for index in first_pattern..pattern_count {
            for trigger in triggers_of(knowledge, agent, index, stage, held) {
                // Most messages of the current ballot are settled by the handlers' effects alone.
                if let Trigger::Current(message) = trigger
                    && knowledge.system.highest(Datum::Item(message)) == NOW
                {
                    if index < agreed.patterns {
                        continue;
                    }
                    match likeness(&mut knowledge.system, scratch.as_mut(), substitute, message)? {
                        Likeness::BothIgnore => continue,
                        Likeness::SameEffect => {
                            has_answer = true;
                            continue;
                        }
                        Likeness::Unknown => do_handlers_agree = false,
                    }
                }

                let Some(step_count) = self.compare(knowledge, pair, trigger)? else {
                    if stage == Stage::Outside {
                        self.telling.entry((agent, Rc::clone(held))).or_default().push(trigger);
                    }
                    return Ok(None);
                };
                if step_count > 0
                    && let Some(message) = trigger.message()
                    && knowledge.system.has_ballot(message)
                {
                    has_answer = true;
                }
            }
        }

        if do_handlers_agree && let Some(key) = handlers {
            self.agreements.insert(key, Agreement { patterns: pattern_count, has_answer });
        }
        Ok(Some(has_answer))
    }

    /// Returns the number of steps that both states of a pair take on a trigger, or `None` if they
    /// differ. Steps that differ only in their next states make new pairs, which the caller must
    /// check too.
    fn compare(
        &mut self,
        knowledge: &mut Knowledge<'_>,
        pair: Pair,
        trigger: Trigger,
    ) -> Result<Option<usize>> {
        let Pair { replaced, substitute, stage } = pair;
        let steps = relevant_steps(knowledge, replaced, stage, trigger)?;
        let counterparts = relevant_steps(knowledge, substitute, stage, trigger)?;

        // Only the representative is searched further. So if the state breaks a condition by a
        // draw, which may have no transition, its representative must do so too.
        let breaks_condition = |local: LocalId| {
            let mut draws = knowledge.system.draws(local, trigger.message()).iter();
            draws.any(|draw| draw.broken_condition(trigger.is_in_ballot(stage)).is_some())
        };
        if breaks_condition(replaced) != breaks_condition(substitute) {
            return Ok(None);
        }

        let are_alike = if is_subset(&steps, &counterparts) && is_subset(&counterparts, &steps) {
            true
        } else if steps.len() != counterparts.len() {
            false
        } else if matches!(trigger, Trigger::Late(_)) {
            // Each state may give the same answer to a late message, if it stays as it is. Outside
            // a ballot, such a step would take the pair into one, where it has not been compared.
            let is_same_answer = |(step, counterpart): (&Transition, &Transition)| {
                have_same_effect(step, counterpart)
                    && step.next == replaced
                    && counterpart.next == substitute
            };
            stage == Stage::Entered && steps.iter().zip(&counterparts).all(is_same_answer)
        } else {
            // The usual steps into a ballot overwrite all that is dead. If they lead to different
            // states, those are hardly ever alike, and it would take long to find that out.
            let follows_into_ballot =
                stage == Stage::Entered || matches!(trigger, Trigger::Spontaneous(_));
            self.pair_up(&mut knowledge.system, &steps, &counterparts, follows_into_ballot)
        };
        if are_alike { Ok(Some(steps.len())) } else { Ok(None) }
    }

    /// Matches two lists of steps by their positions. Where two steps lead to different states,
    /// those become new pairs. Returns false if two steps differ in more than that, or if such
    /// states hold a later ballot, or the current one without `follows_into_ballot`.
    fn pair_up(
        &mut self,
        system: &mut System<'_>,
        steps: &[Transition],
        counterparts: &[Transition],
        follows_into_ballot: bool,
    ) -> bool {
        debug_assert_eq!(steps.len(), counterparts.len(), "every step needs a counterpart");
        for (step, counterpart) in steps.iter().zip(counterparts) {
            if !have_same_effect(step, counterpart) {
                return false;
            }
            if step.next == counterpart.next {
                continue;
            }

            let held =
                union([system.local_ballots(step.next), system.local_ballots(counterpart.next)]);
            let highest = held.last().copied().unwrap_or(0);
            if highest > NOW || (highest == NOW && !follows_into_ballot) {
                return false;
            }

            // The two states must be alike for the rest of this ballot.
            let replaced = system.renumber(Datum::Local(step.next), old_by_rank(&held));
            let substitute = system.renumber(Datum::Local(counterpart.next), old_by_rank(&held));
            self.pairs.entry(Pair { replaced, substitute, stage: Stage::Entered }).or_insert(0);

            // They must also be alike once this ballot is an old one. If they do not hold it, the
            // pair above covers that: an entered state gets every event that it would get outside.
            if highest == NOW {
                let replaced = system.renumber(Datum::Local(step.next), by_rank(&held));
                let substitute = system.renumber(Datum::Local(counterpart.next), by_rank(&held));
                self.pairs.entry(Pair { replaced, substitute, stage: Stage::Outside }).or_insert(0);
            }
        }
        true
    }
}

/// Returns true if nobody else can tell two steps apart: they add the same messages and facts, and
/// need the same owner of the current ballot.
fn have_same_effect(step: &Transition, counterpart: &Transition) -> bool {
    step.label == counterpart.label && step.footprint.owner == counterpart.footprint.owner
}

/// Returns true if each of the `steps` has a counterpart with the same effect and the same next
/// state.
fn is_subset(steps: &[Transition], counterparts: &[Transition]) -> bool {
    steps.iter().all(|step| {
        counterparts
            .iter()
            .any(|counterpart| have_same_effect(step, counterpart) && step.next == counterpart.next)
    })
}

/// Compares the handlers of two states on a message. Without a scratch copy of the first state,
/// only their transitions can tell.
fn likeness(
    system: &mut System<'_>,
    scratch: Option<&mut Scratch>,
    substitute: LocalId,
    message: ItemId,
) -> Result<Likeness> {
    match scratch {
        Some(scratch) => system.likeness(scratch, substitute, message),
        None => Ok(Likeness::Unknown),
    }
}

/// Returns all triggers that an agent's pattern with this index makes for a pair of states that is
/// in this stage, and holds the ballots `held`.
fn triggers_of(
    knowledge: &mut Knowledge<'_>,
    agent: u16,
    index: usize,
    stage: Stage,
    held: &Ballots,
) -> Vec<Trigger> {
    let patterns = &knowledge.patterns[usize::from(agent)];
    let pattern = patterns.sent[index];
    let is_entering = patterns.entering.contains(&pattern);
    let is_spontaneous = patterns.spontaneous.contains(&pattern);
    let is_listed_as_late = patterns.late.contains(&pattern);

    // A message without a ballot is its only instance. As a current trigger it has all steps that
    // it has as an untimed one, so the former is enough.
    if !knowledge.system.has_ballot(pattern) {
        let trigger = if is_entering { Trigger::Current } else { Trigger::Untimed };
        return vec![trigger(pattern)];
    }

    let trigger = if is_spontaneous { Trigger::Spontaneous } else { Trigger::Current };
    let current = knowledge.instances(pattern, Arrival::Current, held);
    let mut triggers = Vec::from_iter(current.iter().copied().map(trigger));

    // Outside the ballot, a late message matters only if it can open one, and then it is listed.
    if is_listed_as_late || stage == Stage::Entered {
        let late = knowledge.instances(pattern, Arrival::Late, held);
        triggers.extend(late.iter().copied().map(Trigger::Late));
    }
    triggers
}

/// Returns the transitions on a trigger that belong to the current ballot or to a later one.
///
/// The others belong to the last ballot that the agent has entered. They were explored in that
/// ballot, before the state was replaced, so its representative need not have them.
fn relevant_steps(
    knowledge: &mut Knowledge<'_>,
    local: LocalId,
    stage: Stage,
    trigger: Trigger,
) -> Result<Vec<Transition>> {
    knowledge.system.graph.work.spend(4)?;
    let transitions = knowledge.system.transitions(local, trigger.message())?;

    if trigger.is_in_ballot(stage) {
        return Ok(transitions.to_vec());
    }
    Ok(transitions.iter().filter(|step| step.highest >= NOW).copied().collect())
}
