//! All configurations at once, followed through time: the second way to search a linearization.
//!
//! At each answer, an operation takes effect only if the one that is answered needs it:
//! just-in-time linearization (Lowe, "Testing for linearizability", CCPE 2017, section 5). The
//! configurations that are kept are as many as what goes on at once allows, however long the
//! history is. So this is the better way if there is no order, or if many operations have no
//! answer; where there is one, a search in depth mostly finds it sooner.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::specification::{Class, Limits, Outcome, Span, Specification, Spent, Stuck, classes};
use super::trails::{Move, Trails};

type Map<K, V> = HashMap<K, V, FxBuildHasher>;

/// The largest number of answered operations that may be under way at once.
const SLOTS: usize = 128;

/// A configuration: a state, the operations under way that have taken effect, by their slots, and
/// how much of each class of operations without an answer was used.
#[derive(Clone, Copy)]
struct Configuration {
    state: u32,
    used: u32,
    done: u128,
    /// The operations under way that may have taken effect already without a trace: something has
    /// overwritten them, or they change nothing in a state that was there meanwhile. So it need not
    /// be tried which of them did.
    hidden: u128,
    /// True if the last operation was not needed yet: whatever comes next must not overwrite it.
    is_seen: bool,
    /// The last of the moves that led here.
    trail: u32,
}

/// Counts of used operations by class. Each combination has a number.
#[derive(Default)]
struct Uses {
    all: Vec<Vec<u32>>,
    numbers: Map<Vec<u32>, u32>,
}

impl Uses {
    fn number(&mut self, uses: Vec<u32>) -> u32 {
        if let Some(number) = self.numbers.get(&uses) {
            return *number;
        }
        let number = self.all.len() as u32;
        self.all.push(uses.clone());
        self.numbers.insert(uses, number);
        number
    }

    fn one_more(&mut self, used: u32, class: usize) -> u32 {
        let mut uses = self.all[used as usize].clone();
        uses[class] += 1;
        self.number(uses)
    }
}

/// Configurations of which none has used as much of everything as another with the same state and
/// the same operations done.
#[derive(Default)]
struct Least {
    all: Vec<Configuration>,
    places: Map<(u32, u128, bool), Vec<u32>>,
    /// Those with the same operations done.
    done: Map<u128, Vec<u32>>,
}

struct Frontier<'s> {
    object: &'s mut dyn Specification,
    classes: Vec<Class>,
    /// The state that each class leads to from everywhere, if it overwrites.
    left: Vec<Option<u32>>,
    uses: Uses,
    /// The operations under way.
    slots: Vec<Option<u32>>,
    now: u32,
    looked: u64,
    next: Vec<u32>,
    trails: Trails,
}

/// Follows all configurations through time. Gives nothing if too many operations are under way at
/// once.
pub(crate) fn follow(
    object: &mut dyn Specification,
    spans: &[Span],
    limits: Limits,
    configurations: &mut u64,
) -> Option<Outcome> {
    let mut events: Vec<(u32, bool, u32)> = Vec::with_capacity(2 * spans.len());
    for (operation, span) in (0_u32..).zip(spans) {
        if let Some(returned) = span.returned {
            events.extend([(span.invoked, false, operation), (returned, true, operation)]);
        }
    }
    events.sort_unstable();
    let classes = classes(object, spans);
    let mut uses = Uses::default();
    let used = uses.number(vec![0; classes.len()]);
    let state = object.start();
    let (slots, next) = (Vec::new(), Vec::new());
    let left = classes.iter().map(|class| overwritten(object, state, class)).collect();
    let mut frontier = Frontier {
        object,
        classes,
        left,
        uses,
        slots,
        now: 0,
        looked: 0,
        next,
        trails: Trails::default(),
    };
    let mut all = vec![Configuration {
        state,
        used,
        done: 0,
        hidden: 0,
        is_seen: false,
        trail: Trails::EMPTY,
    }];
    let mut of = vec![0; spans.len()];
    let mut outcome = None;
    for (place, is_answer, operation) in events {
        frontier.now = place;
        if !is_answer {
            let slot = frontier.enter(operation)?;
            of[operation as usize] = slot;
            all.iter_mut().for_each(|one| frontier.pass(one, slot));
            continue;
        }
        match frontier.answer(&all, of[operation as usize], limits) {
            Ok(Ok(next)) => {
                all = next;
                frontier.trails.collect(all.iter_mut().map(|one| &mut one.trail));
            }
            Ok(Err(states)) => {
                outcome = Some(Outcome::Not(Stuck { place, states }));
                break;
            }
            Err(spent) => {
                outcome = Some(Outcome::Stopped(spent));
                break;
            }
        }
    }
    *configurations += frontier.looked;
    outcome.or_else(|| {
        Some(Outcome::Linearizable(frontier.trails.order(all[0].trail, frontier.object, spans)))
    })
}

fn overwritten(object: &mut dyn Specification, state: u32, class: &Class) -> Option<u32> {
    let operation = class.at(0, u32::MAX).filter(|operation| object.overwrites(*operation))?;
    let mut next = Vec::new();
    object.step(state, operation, &mut next);
    next.first().copied()
}

impl Frontier<'_> {
    /// Gives an operation a slot, if there is one left.
    fn enter(&mut self, operation: u32) -> Option<usize> {
        let free = self.slots.iter().position(Option::is_none);
        let slot = free.unwrap_or(self.slots.len());
        if slot == self.slots.len() {
            if slot == SLOTS {
                return None;
            }
            self.slots.push(None);
        }
        self.slots[slot] = Some(operation);
        Some(slot)
    }

    /// Lets an operation take effect, if it changes nothing here. If it is a read, that is as good
    /// as later; others may change something then.
    fn pass(&mut self, one: &mut Configuration, slot: usize) {
        let bit = 1 << slot;
        let Some(operation) = self.slots[slot] else { return };
        if (one.done | one.hidden) & bit != 0 {
            return;
        }
        self.next.clear();
        self.object.step(one.state, operation, &mut self.next);
        if self.next != [one.state] {
            return;
        }
        if self.object.observes(operation) {
            one.done |= bit;
            one.is_seen = false;
            one.trail = self.moved(one.trail, operation, one.state);
        } else {
            one.hidden |= bit;
        }
    }

    /// Notes that an operation takes effect now and leads to a state.
    fn moved(&mut self, trail: u32, operation: u32, state: u32) -> u32 {
        self.trails.add(trail, Move { operation, state, place: self.now })
    }

    /// The configurations in which the operation of a slot has taken effect, without that slot; or
    /// the states in which it cannot.
    fn answer(
        &mut self,
        all: &[Configuration],
        slot: usize,
        limits: Limits,
    ) -> Result<Result<Vec<Configuration>, Vec<u32>>, Spent> {
        let bit = 1 << slot;
        let mut after = Least::default();
        let mut before = Least::default();
        let without = |one: &Configuration| Configuration {
            done: one.done & !bit,
            hidden: one.hidden & !bit,
            is_seen: false,
            ..*one
        };
        for one in all {
            if one.done & bit == 0 {
                before.insert(*one, self);
            }
            if (one.done | one.hidden) & bit != 0 {
                after.insert(without(one), self);
            }
        }
        let mut at = 0;
        while let Some(one) = before.all.get(at).copied() {
            at += 1;
            self.looked += 1;
            if self.looked.is_multiple_of(64) {
                self.spent(limits, before.all.len() + after.all.len())?;
            }
            self.expand(one, |next, frontier| {
                // What overwrites the operation can as well follow later.
                if next.done & bit == 0 {
                    before.insert(next, frontier);
                } else {
                    after.insert(without(&next), frontier);
                }
            });
        }
        self.slots[slot] = None;
        if !after.all.is_empty() {
            return Ok(Ok(self.sifted(after.all)));
        }
        let mut states: Vec<u32> = Vec::new();
        for one in before.all {
            if !states.contains(&one.state) && states.len() < Stuck::STATES_MAX {
                states.push(one.state);
            }
        }
        Ok(Err(states))
    }

    /// The same configurations without those that another one, found later, makes needless.
    fn sifted(&self, mut all: Vec<Configuration>) -> Vec<Configuration> {
        if self.classes.is_empty() {
            return all;
        }
        let uses = |one: &Configuration| self.uses.all[one.used as usize].iter().sum::<u32>();
        all.sort_by_cached_key(uses);
        let mut least = Least::default();
        all.into_iter().for_each(|one| least.insert(one, self));
        least.all
    }

    fn spent(&self, limits: Limits, held: usize) -> Result<(), Spent> {
        let bytes = held * 2 * size_of::<Configuration>()
            + self.uses.all.len() * (2 * self.classes.len() + 64)
            + self.object.bytes();
        limits.spent(self.looked, bytes + self.trails.bytes()).map_or(Ok(()), Err)
    }

    /// Every configuration after one more operation.
    fn expand(&mut self, one: Configuration, mut found: impl FnMut(Configuration, &mut Self)) {
        for slot in 0..self.slots.len() {
            let Some(operation) = self.slots[slot] else { continue };
            let overwrites = self.object.overwrites(operation);
            if one.done & 1 << slot != 0 || one.is_seen && overwrites {
                continue;
            }
            let done = one.done | 1 << slot;
            let hidden = one.hidden | if overwrites { self.always(one.done) } else { 0 };
            let is_seen = self.object.fits_always(operation);
            for state in self.steps(one.state, operation) {
                let trail = self.moved(one.trail, operation, state);
                let next =
                    Configuration { state, done, hidden: hidden & !done, is_seen, trail, ..one };
                self.found(next, &mut found);
            }
        }
        for class in 0..self.classes.len() {
            let uses = self.uses.all[one.used as usize][class];
            let Some(operation) = self.classes[class].at(uses, self.now) else { continue };
            let overwrites = self.object.overwrites(operation);
            if one.is_seen && overwrites {
                continue;
            }
            let hidden = one.hidden | if overwrites { self.always(one.done) } else { 0 };
            for state in self.steps(one.state, operation) {
                if state != one.state {
                    let used = self.uses.one_more(one.used, class);
                    let trail = self.moved(one.trail, operation, state);
                    let next = Configuration { state, used, hidden, is_seen: true, trail, ..one };
                    self.found(next, &mut found);
                }
            }
        }
    }

    /// The operations under way that fit every state and have not taken effect.
    fn always(&self, done: u128) -> u128 {
        let fits = |slot: &usize| {
            self.slots[*slot].is_some_and(|operation| self.object.fits_always(operation))
        };
        (0..self.slots.len()).filter(fits).fold(0, |all, slot| all | 1 << slot) & !done
    }

    fn steps(&mut self, state: u32, operation: u32) -> Vec<u32> {
        self.next.clear();
        self.object.step(state, operation, &mut self.next);
        self.next.clone()
    }

    fn found(&mut self, mut next: Configuration, found: &mut impl FnMut(Configuration, &mut Self)) {
        for slot in 0..self.slots.len() {
            self.pass(&mut next, slot);
        }
        found(next, self);
    }

    /// True if one combination has used no less of any class that still matters, and more of one.
    fn no_less(&self, one: u32, other: u32, more: Option<usize>) -> bool {
        let (one, other) = (&self.uses.all[one as usize], &self.uses.all[other as usize]);
        let fits = |class: usize| {
            let least = other[class] + u32::from(more == Some(class));
            one[class] >= least || self.classes[class].matters_until < self.now
        };
        (0..self.classes.len()).all(fits)
    }
}

impl Least {
    /// Enters a configuration, if none with the same state has used as little, and none of another
    /// state can still come to this one by what it has used less.
    fn insert(&mut self, one: Configuration, frontier: &Frontier<'_>) {
        let same = self.places.entry((one.state, one.done, one.is_seen)).or_default();
        let known = |at: &u32| {
            let other = &self.all[*at as usize];
            one.hidden & !other.hidden == 0 && frontier.no_less(one.used, other.used, None)
        };
        if same.iter().any(known) {
            return;
        }
        if !frontier.classes.is_empty() && !one.is_seen {
            let others = self.done.entry(one.done).or_default();
            let comes = (0..frontier.classes.len())
                .filter(|class| frontier.left[*class] == Some(one.state))
                .any(|class| {
                    others.iter().map(|at| &self.all[*at as usize]).any(|other| {
                        one.hidden & !other.hidden == 0
                            && frontier.no_less(one.used, other.used, Some(class))
                    })
                });
            if comes {
                return;
            }
            others.push(self.all.len() as u32);
        }
        same.push(self.all.len() as u32);
        self.all.push(one);
    }
}
