//! The parts of a history that have neither a process nor a key in common.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::{History, Operation};
use crate::judge::{Keyed, keys_of, part_of};
use crate::levels::accesses::{Access, Accesses, Source};
use crate::levels::causal::judge_causal;
use crate::levels::explore::{Known, explore};
use crate::levels::forced::Forced;
use crate::levels::objects::Objects;
use crate::levels::queue::{elements, saturate};
use crate::levels::registers::Registers;
use crate::object::Initial;
use crate::part::{Fast, Machine, Part, merged};
use crate::search::{Limits, Outcome, Spent, search};
use crate::value::Value;

/// The configurations that are looked at to see whether a history is linearizable.
const LINEARIZABLE_MAX: u64 = 100_000;

/// Operations that no process and no key connects with others.
pub(crate) struct Component<'h> {
    operations: &'h [Operation],
    /// Their places in the history, in order.
    pub(crate) all: Vec<u32>,
    parts: Vec<Box<dyn Part + 'h>>,
    pub(crate) accesses: Option<Accesses>,
    /// What was put into queues and taken out.
    elements: Option<Accesses>,
}

impl<'h> Component<'h> {
    fn new(history: &'h History, keys: &[Keyed<'h>], initial: &Initial) -> Self {
        let part = |(_, some): &Keyed<'h>| part_of(history.object, some, initial);
        let places = keys.iter().flat_map(|(_, some)| some.iter().map(|(at, _)| *at as u32));
        let mut all: Vec<u32> = places.collect();
        all.sort_unstable();
        Self {
            operations: &history.operations,
            all,
            parts: keys.iter().map(part).collect(),
            accesses: Accesses::new(history, keys, initial),
            elements: elements(history, keys).filter(|_| *initial == Initial::Usual),
        }
    }

    /// The number of keys.
    pub(crate) fn keys(&self) -> usize {
        self.parts.len()
    }

    /// A mask of some operations.
    fn mask(&self, kept: &[u32]) -> Vec<bool> {
        let mut is_kept = vec![false; self.operations.len()];
        kept.iter().for_each(|at| is_kept[*at as usize] = true);
        is_kept
    }

    /// A linearization, if one is soon found for each key.
    pub(crate) fn linearization(&self, limits: Limits, looked: &mut u64) -> Option<Vec<usize>> {
        let limits =
            Limits { configurations: LINEARIZABLE_MAX.min(limits.configurations), ..limits };
        let mut orders = Vec::new();
        for part in &self.parts {
            let order = match part.fast() {
                Fast::Holds(order) => order,
                Fast::Violated(_) | Fast::Shown(_) => return None,
                Fast::Unfit => {
                    let Machine { mut object, spans } = part.whole();
                    let Outcome::Linearizable(order) = search(&mut *object, &spans, limits, looked)
                    else {
                        return None;
                    };
                    order
                }
            };
            orders.push(order.into_iter().map(|at| part.origin(at)).collect());
        }
        Some(merged(&orders, |at: usize| self.operations[at].invoked))
    }

    /// True if an order of some operations that keeps that of each process explains their answers,
    /// where the others may have taken effect at any time.
    pub(crate) fn judge_sequential(&self, kept: &[u32], limits: Limits, looked: &mut u64) -> Known {
        let is_kept = self.mask(kept);
        let known = self.accesses.as_ref().or(self.elements.as_ref());
        let all = known.map(|known| known.among(&is_kept)).unwrap_or_default();
        if all.iter().any(|one| one.source == Source::Nobody) {
            return Known::Broken;
        }
        let forced = known.map(|known| self.forced(&all, known.keys, kept, limits));
        let forced = match forced {
            Some(Ok(None)) => return Known::Broken,
            Some(Ok(forced)) => forced,
            // The search needs less memory than the rules.
            _ => None,
        };
        if let (Some(accesses), Some(forced)) = (&self.accesses, &forced)
            && accesses.unsure.is_none()
        {
            return explore(&mut Registers::new(forced, accesses.keys), limits, looked);
        }
        let mut objects = Objects::new(&self.parts, self.operations, &is_kept);
        if let Some(forced) = &forced {
            objects.follow(forced);
        }
        explore(&mut objects, limits, looked)
    }

    /// The orders that follow for some accesses; nothing if they contradict each other.
    fn forced<'a>(
        &self,
        all: &'a [Access],
        keys: u32,
        kept: &[u32],
        limits: Limits,
    ) -> Result<Option<Forced<'a>>, Spent> {
        let mut forced = Forced::new(all, keys, limits)?;
        let fits = match &self.elements {
            Some(elements) => {
                // Who was not answered may have taken an element out.
                let is_taking = |one: &Access| !one.writes && one.returned.is_none();
                let is_whole = kept.len() == self.all.len() && !elements.all.iter().any(is_taking);
                saturate(&mut forced, is_whole, limits)?
            }
            None => forced.saturate(None, limits)?,
        };
        Ok(fits.then_some(forced))
    }

    /// The same for causal memory. Nothing if this is not about reads and writes alone.
    pub(crate) fn judge_causal(&self, kept: &[u32], limits: Limits) -> Option<Known> {
        let accesses = self.accesses.as_ref().filter(|accesses| accesses.swap.is_none())?;
        Some(judge_causal(accesses, &self.mask(kept), limits))
    }

    /// The same for the whole history, with a likely source for each read.
    pub(crate) fn judge_likely_causal(&self, limits: Limits) -> Option<Known> {
        let accesses = self.accesses.as_ref().filter(|accesses| accesses.swap.is_none())?;
        Some(judge_causal(&accesses.guessed(), &self.mask(&self.all), limits))
    }
}

/// The components of a history.
pub(crate) fn components<'h>(history: &'h History, initial: &Initial) -> Vec<Component<'h>> {
    let keys = keys_of(history);
    // Each process leads to the first key that it used, and each key to one before it, or itself.
    let mut first: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
    let mut to: Vec<usize> = (0..keys.len()).collect();
    for (key, (_, operations)) in keys.iter().enumerate() {
        for (_, one) in operations {
            let other = *first.entry(&one.process).or_insert(key);
            let (one, other) = (root(&mut to, key), root(&mut to, other));
            to[one.max(other)] = one.min(other);
        }
    }
    let mut groups: Vec<Vec<Keyed<'h>>> = keys.iter().map(|_| Vec::new()).collect();
    for (key, keyed) in keys.into_iter().enumerate() {
        groups[root(&mut to, key)].push(keyed);
    }
    groups.retain(|group| !group.is_empty());
    groups.iter().map(|group| Component::new(history, group, initial)).collect()
}

fn root(to: &mut [usize], mut at: usize) -> usize {
    while to[at] != at {
        to[at] = to[to[at]];
        at = to[at];
    }
    at
}
