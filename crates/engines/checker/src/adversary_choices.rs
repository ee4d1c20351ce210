//! Enumerates the outcomes that the adversary can force on one receiver in one synchronous round.

use std::rc::Rc;

use quorate_kernel::{Faults, Process, Rounds};
use quorate_simulator::semantics::{FaultModel, UNBOUNDED};
use rustc_hash::FxHashMap;

use crate::inputs_and_results::{FaultCost, LimitChecker, StopReason};
use crate::memo_tables::{ByzantineMessageSet, LocalStepResult, MemoTables};

/// The adversary's choices for a round that are common to all receivers.
#[derive(Clone, Debug)]
pub(crate) struct RoundAdversaryContext {
    pub(crate) round: u16,
    /// The bit set of the processes that crash in this round.
    pub(crate) crashing: u64,
    /// The number of bits that may still flip or, on lossy links, of messages that may still be
    /// lost. With unbounded losses, it is never decremented.
    pub(crate) flips_left: u16,
    /// The interned id of the set of messages that Byzantine processes have received, up to and
    /// including this round.
    pub(crate) knowledge: u32,
}

/// One thing that the adversary can make of a message in transit: what arrives instead, and at what
/// fault cost.
#[derive(Clone, Debug)]
pub(crate) struct DeliveryOutcome {
    /// The interned id of the message that arrives at the receiver; 0 if none does.
    pub(crate) message: u32,
    pub(crate) cost: FaultCost,
    pub(crate) flips: u16,
    /// The number of distinct adversary choices with this outcome.
    pub(crate) multiplicity: u128,
    pub(crate) action: AdversaryMessageAction,
}

/// The adversary's action on one message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum AdversaryMessageAction {
    Nothing,
    LostInCrash,
    OmitSend,
    OmitReceive,
    /// A Byzantine sender replaces the message. Holds the replacement's index among the messages
    /// that it may send; `None` for the honest message or silence.
    Lie(Option<Vec<u32>>),
    /// The adversary flips the bits at these positions of the message's codeword.
    Flip(Vec<u32>),
}

/// A sender whose message to the receiver the adversary can affect, with the possible outcomes.
#[derive(Clone, Debug)]
pub(crate) struct MessageChoicePoint {
    pub(crate) sender: usize,
    pub(crate) alternatives: Vec<DeliveryOutcome>,
}

/// A next state and decision that the adversary can force on a receiver.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReceiverOutcome {
    pub(crate) transition: LocalStepResult,
    pub(crate) cost: FaultCost,
    pub(crate) flips: u16,
    pub(crate) multiplicity: u128,
}

/// The cache key of a receiver's possible outcomes in a round: faulty set, round, receiver, its
/// state, crashing processes, remaining bit flips, messages known to Byzantine processes, and
/// inbox.
type OutcomeCacheKey = (u64, u16, u16, u32, u64, u16, u32, u32);

/// Enumerates and memoises the possible outcomes of each receiver in a round.
pub(crate) struct ReceiverOutcomeEnumerator {
    faults: Faults,
    /// The maximum number of messages that lossy links may lose in a run; see
    /// [`FaultModel::losses_max`].
    losses_max: u16,
    traitors: Vec<Process>,
    mask: u64,
    /// The maximum number of faults per run in the current pass of the search.
    limit: u32,
    found: FxHashMap<OutcomeCacheKey, Rc<[ReceiverOutcome]>>,
    lies: FxHashMap<(u64, u16, u16, u16, u32), Rc<ByzantineMessageSet>>,
}

impl ReceiverOutcomeEnumerator {
    pub(crate) fn new(model: &FaultModel, limit: u32) -> Self {
        let (found, lies) = Default::default();
        let FaultModel { faults, losses_max, .. } = *model;
        Self { faults, losses_max, traitors: Vec::new(), mask: 0, limit, found, lies }
    }

    /// Returns the approximate size of the memoised outcomes in bytes.
    pub(crate) fn cache_bytes(&self) -> u64 {
        self.found.len() as u64 * 256
    }

    pub(crate) fn clear_cache(&mut self) {
        self.found = FxHashMap::default();
    }

    pub(crate) fn set_faulty(&mut self, set: impl Iterator<Item = Process>) {
        self.traitors = set.collect();
        self.mask = self.traitors.iter().fold(0, |mask, p| mask | 1 << p.0);
    }

    pub(crate) fn is_faulty(&self, p: Process) -> bool {
        self.mask >> p.0 & 1 == 1
    }

    /// Returns the distinct next states and decisions that the adversary can force on process
    /// `who`, which is in `state` and would receive `inbox` without faults.
    pub(crate) fn choices<R: Rounds>(
        &mut self,
        tables: &mut MemoTables<'_, R>,
        limit_checker: &mut LimitChecker<'_>,
        setting: &RoundAdversaryContext,
        who: Process,
        state: u32,
        inbox: &[u32],
    ) -> Result<Rc<[ReceiverOutcome]>, StopReason> {
        let key: OutcomeCacheKey = (
            self.mask,
            setting.round,
            who.0,
            state,
            setting.crashing,
            setting.flips_left,
            setting.knowledge,
            tables.inboxes.intern_list(inbox),
        );
        if let Some(found) = self.found.get(&key) {
            return Ok(Rc::clone(found));
        }
        let points = self.points(tables, setting, who, inbox)?;
        let mut stopped = Ok(());
        let mut found: Vec<ReceiverOutcome> = Vec::new();
        let mut indices: FxHashMap<(LocalStepResult, u16), usize> = FxHashMap::default();
        let free = ReceiverOutcome {
            transition: NO_TRANSITION,
            cost: FaultCost::FREE,
            flips: 0,
            multiplicity: 1,
        };
        let mut walk = self.walk(setting, &points);
        walk.visit(0, &mut inbox.to_vec(), free, &mut Vec::new(), &mut |inbox, so_far, _| {
            stopped = limit_checker.check();
            if stopped.is_err() {
                return false;
            }
            let transition = tables.step(setting.round, who, state, inbox);
            let index = *indices.entry((transition, so_far.flips)).or_insert_with(|| {
                found.push(ReceiverOutcome { transition, multiplicity: 0, ..so_far });
                found.len() - 1
            });
            let choice = &mut found[index];
            choice.multiplicity = choice.multiplicity.saturating_add(so_far.multiplicity);
            choice.cost = choice.cost.min(so_far.cost);
            true
        });
        stopped?;
        let found: Rc<[ReceiverOutcome]> = found.into();
        self.found.insert(key, Rc::clone(&found));
        Ok(found)
    }

    /// Returns, by sender, the adversary's actions in one cheapest way to force the outcome
    /// `wanted`.
    pub(crate) fn actions<R: Rounds>(
        &mut self,
        tables: &mut MemoTables<'_, R>,
        setting: &RoundAdversaryContext,
        (who, state): (Process, u32),
        inbox: &[u32],
        wanted: &ReceiverOutcome,
    ) -> Result<Vec<(usize, DeliveryOutcome)>, StopReason> {
        let points = self.points(tables, setting, who, inbox)?;
        let mut actions = Vec::new();
        let free = ReceiverOutcome {
            transition: NO_TRANSITION,
            cost: FaultCost::FREE,
            flips: 0,
            multiplicity: 1,
        };
        let mut walk = self.walk(setting, &points);
        walk.visit(0, &mut inbox.to_vec(), free, &mut Vec::new(), &mut |inbox, so_far, taken| {
            let fits = so_far.cost == wanted.cost
                && so_far.flips == wanted.flips
                && tables.step(setting.round, who, state, inbox) == wanted.transition;
            if fits {
                let each = points.iter().zip(taken);
                actions = each.map(|(p, at)| (p.sender, p.alternatives[*at].clone())).collect();
            }
            !fits
        });
        Ok(actions)
    }

    fn walk<'p>(
        &self,
        setting: &RoundAdversaryContext,
        points: &'p [MessageChoicePoint],
    ) -> InboxEnumerator<'p> {
        // Where losses have no bound, it matters only whether there was one.
        let counted_max = if self.losses_max == UNBOUNDED { 1 } else { u16::MAX };
        InboxEnumerator { limit: self.limit, flips_left: setting.flips_left, counted_max, points }
    }

    fn points<R: Rounds>(
        &mut self,
        tables: &mut MemoTables<'_, R>,
        setting: &RoundAdversaryContext,
        who: Process,
        inbox: &[u32],
    ) -> Result<Vec<MessageChoicePoint>, StopReason> {
        let mut points = Vec::new();
        for (sender, &honest) in inbox.iter().enumerate() {
            if sender == who.index() {
                continue;
            }
            let from = Process(sender as u16);
            if !self.may_interfere(setting, from, who, honest) {
                continue;
            }
            let mut alternatives = vec![DeliveryOutcome {
                message: honest,
                cost: FaultCost::FREE,
                flips: 0,
                multiplicity: 1,
                action: AdversaryMessageAction::Nothing,
            }];
            if setting.crashing >> sender & 1 == 1 {
                add_crash_loss(&mut alternatives, honest);
            } else if self.is_faulty(from) && self.faults == Faults::Byzantine {
                if self.is_faulty(who) {
                    continue;
                }
                self.add_lies(tables, setting, (from, who), &mut alternatives)?;
            } else {
                self.add_omissions(from, who, honest, &mut alternatives);
            }
            let is_exposed = setting.flips_left > 0 && honest != 0;
            if is_exposed && self.losses_max > 0 {
                let (cost, action) = (FaultCost::FAULT, AdversaryMessageAction::OmitReceive);
                alternatives.push(DeliveryOutcome {
                    message: 0,
                    cost,
                    flips: 1,
                    multiplicity: 1,
                    action,
                });
            } else if is_exposed {
                for effect in tables.flipped_messages(honest, setting.flips_left)? {
                    let (flips, multiplicity, message) =
                        (effect.flips(), effect.multiplicity, effect.result);
                    let cost = FaultCost { faults: flips.into(), lost: 0 };
                    let action = AdversaryMessageAction::Flip(effect.bits);
                    alternatives.push(DeliveryOutcome {
                        message,
                        cost,
                        flips,
                        multiplicity,
                        action,
                    });
                }
            }
            if alternatives.len() > 1 || alternatives[0].multiplicity > 1 {
                points.push(MessageChoicePoint { sender, alternatives });
            }
        }
        Ok(points)
    }

    /// Returns true if the adversary may drop, corrupt or replace the message from `from` to `to`.
    fn may_interfere(
        &self,
        setting: &RoundAdversaryContext,
        from: Process,
        to: Process,
        honest: u32,
    ) -> bool {
        let crashes = setting.crashing >> from.0 & 1 == 1;
        let flips = setting.flips_left > 0 && honest != 0;
        crashes || flips || self.is_faulty(from) || self.is_faulty(to)
    }

    fn add_omissions(
        &self,
        from: Process,
        to: Process,
        honest: u32,
        out: &mut Vec<DeliveryOutcome>,
    ) {
        let action = match self.faults {
            Faults::Omission | Faults::GeneralOmission if self.is_faulty(from) => {
                AdversaryMessageAction::OmitSend
            }
            Faults::GeneralOmission if self.is_faulty(to) => AdversaryMessageAction::OmitReceive,
            _ => return,
        };
        if honest != 0 {
            out.push(DeliveryOutcome {
                message: 0,
                cost: FaultCost::FAULT,
                flips: 0,
                multiplicity: 1,
                action,
            });
        }
    }

    /// Adds one delivery outcome for each distinct message that a Byzantine sender can send instead
    /// of the honest one.
    fn add_lies<R: Rounds>(
        &mut self,
        tables: &mut MemoTables<'_, R>,
        setting: &RoundAdversaryContext,
        (from, to): (Process, Process),
        out: &mut Vec<DeliveryOutcome>,
    ) -> Result<(), StopReason> {
        let honest = out[0].message;
        let key = (self.mask, setting.round, from.0, to.0, setting.knowledge);
        let lies = match self.lies.get(&key) {
            Some(lies) => Rc::clone(lies),
            None => {
                let lies = tables
                    .lies(setting.round, from, to, &self.traitors, setting.knowledge)
                    .map(Rc::new)
                    .ok_or(StopReason::EnumerationLimit)?;
                self.lies.insert(key, Rc::clone(&lies));
                lies
            }
        };
        let lie = |message, lie_index| DeliveryOutcome {
            message,
            cost: FaultCost::FAULT,
            flips: 0,
            multiplicity: 1,
            action: AdversaryMessageAction::Lie(lie_index),
        };
        // If the receiver treats silence as one of the lies, do not count silence separately.
        let silence_is_covered = lies.silence_is_a_lie && !lies.lies.is_empty();
        if honest != 0 && !silence_is_covered {
            out.push(lie(0, None));
        } else if honest == 0 && silence_is_covered {
            out[0].multiplicity = 0;
        }
        for (message, lie_index) in lies.lies.iter().filter(|(message, _)| *message != honest) {
            out.push(lie(*message, Some(lie_index.clone())));
        }
        Ok(())
    }
}

/// Adds the delivery outcome in which a message is lost because its sender crashes in this round.
fn add_crash_loss(alternatives: &mut Vec<DeliveryOutcome>, honest: u32) {
    if honest == 0 {
        alternatives[0].multiplicity = 2;
        return;
    }
    let action = AdversaryMessageAction::LostInCrash;
    alternatives.push(DeliveryOutcome {
        message: 0,
        cost: FaultCost::LOST,
        flips: 0,
        multiplicity: 1,
        action,
    });
}

const NO_TRANSITION: LocalStepResult = LocalStepResult { state: 0, output: 0 };

/// A callback for each inbox that the adversary can produce. It gets the inbox, the accumulated
/// fault cost and the index of each message's outcome. Returning `false` stops the enumeration.
type InboxVisitor<'l> = dyn FnMut(&[u32], ReceiverOutcome, &[usize]) -> bool + 'l;

/// A depth-first enumeration of the inboxes that the adversary can produce for one receiver, by
/// combining the possible outcomes of each incoming message.
struct InboxEnumerator<'p> {
    limit: u32,
    flips_left: u16,
    counted_max: u16,
    points: &'p [MessageChoicePoint],
}

impl InboxEnumerator<'_> {
    /// Calls `leaf` for each combination of message outcomes within the fault budget, until it
    /// returns false.
    fn visit(
        &mut self,
        at: usize,
        inbox: &mut Vec<u32>,
        so_far: ReceiverOutcome,
        taken: &mut Vec<usize>,
        leaf: &mut InboxVisitor<'_>,
    ) -> bool {
        let Some(point) = self.points.get(at) else { return leaf(inbox, so_far, taken) };
        let honest = inbox[point.sender];
        for (index, alternative) in point.alternatives.iter().enumerate() {
            let next = ReceiverOutcome {
                transition: NO_TRANSITION,
                cost: so_far.cost.plus(alternative.cost),
                flips: (so_far.flips + alternative.flips).min(self.counted_max),
                multiplicity: so_far.multiplicity.saturating_mul(alternative.multiplicity),
            };
            if next.flips > self.flips_left || next.cost.faults > self.limit {
                continue;
            }
            inbox[point.sender] = alternative.message;
            taken.push(index);
            let proceed = self.visit(at + 1, inbox, next, taken, leaf);
            taken.pop();
            inbox[point.sender] = honest;
            if !proceed {
                return false;
            }
        }
        true
    }
}
