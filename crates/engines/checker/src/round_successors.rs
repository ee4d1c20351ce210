//! Generates the successors of a global state in one synchronous round: each set of crashes and bit
//! flips, combined with the product of the receivers' outcomes.

use std::ops::ControlFlow;
use std::rc::Rc;

use quorate_kernel::{Faults, Process, Rounds};

use crate::adversary_choices::{ReceiverOutcome, RoundAdversaryContext};
use crate::bit_flips::BitFlipEffect;
use crate::initial_case_search::{
    GlobalRoundTransition, GlobalState, InitialCaseSearcher, RoundFaults,
};
use crate::inputs_and_results::{FaultCost, StopReason};
use crate::memo_tables::RoundInboxes;

/// The maximum number of crash sets, or of bit-flip sets, enumerated for one round.
const FAULT_SETS_MAX: usize = 1 << 21;

/// The processes whose states are corrupted, each with the effect of its bit flips.
type StateBitFlips = Vec<(Process, BitFlipEffect)>;

fn count_flips(flips: &[(Process, BitFlipEffect)]) -> u16 {
    flips.iter().map(|(_, effect)| effect.flips()).sum()
}

impl<R: Rounds> InitialCaseSearcher<'_, '_, R> {
    /// Calls `each` for every transition from a state that stays within the fault limit.
    pub(crate) fn expand(
        &mut self,
        node: &GlobalState,
        cost: FaultCost,
        round: u16,
        each: &mut dyn FnMut(&mut Self, &GlobalRoundTransition<'_>) -> ControlFlow<()>,
    ) -> Result<(), StopReason> {
        let live: Vec<usize> =
            (0..node.states.len()).filter(|at| node.crashed >> at & 1 == 0).collect();
        for flips in self.state_flips(node, &live)? {
            let mut states = node.states.clone();
            for (process, effect) in &flips {
                states[process.index()] = effect.result;
            }
            // A process that detects corruption of its state stops.
            let live: Vec<usize> = live.iter().copied().filter(|at| states[*at] != 0).collect();
            let inboxes = self.inboxes(&states, round);
            let knowledge = self.adversary_knowledge(node, &inboxes);
            for crashing in self.crash_sets(node, &live)? {
                let flips_left = node.flips_left - count_flips(&flips);
                let setting = RoundAdversaryContext { round, crashing, flips_left, knowledge };
                let faults = u32::from(count_flips(&flips)) + crashing.count_ones();
                let cost = cost.plus(FaultCost { faults, lost: 0 });
                let round_faults = RoundFaults { setting, flips: flips.clone() };
                if cost.faults > self.fault_limit {
                    continue;
                }
                if self.combine(&states, &inboxes, &round_faults, cost, each)?.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Returns the sets of live processes that may crash in one round, smallest first.
    fn crash_sets(&self, node: &GlobalState, live: &[usize]) -> Result<Vec<u64>, StopReason> {
        let mut sets = vec![0u64];
        if self.question.model.faults != Faults::Crash {
            return Ok(sets);
        }
        let failed = node.crashed.count_ones() - u32::from(node.stopped);
        let crashes_left = u32::from(self.question.model.faulty_max) - failed;
        for at in live {
            for known in 0..sets.len() {
                if sets[known].count_ones() < crashes_left {
                    sets.push(sets[known] | 1 << at);
                }
            }
            if sets.len() > FAULT_SETS_MAX {
                return Err(StopReason::TooManyCrashSets);
            }
        }
        sets.sort_unstable_by_key(|set| (set.count_ones(), *set));
        Ok(sets)
    }

    /// Returns the combinations of state bit flips that may occur at the start of a round.
    fn state_flips(
        &mut self,
        node: &GlobalState,
        live: &[usize],
    ) -> Result<Vec<StateBitFlips>, StopReason> {
        let mut sets: Vec<StateBitFlips> = vec![Vec::new()];
        if node.flips_left == 0 || self.question.model.is_lossy() {
            return Ok(sets);
        }
        for &at in live {
            let effects = self.tables.flipped_states(node.states[at], node.flips_left)?;
            for known in 0..sets.len() {
                let left = node.flips_left - count_flips(&sets[known]);
                for effect in effects.iter().filter(|effect| effect.flips() <= left) {
                    let mut set = sets[known].clone();
                    set.push((Process(at as u16), effect.clone()));
                    sets.push(set);
                }
            }
            if sets.len() > FAULT_SETS_MAX {
                return Err(StopReason::TooManyFlipPatterns);
            }
        }
        sets.sort_by_key(|set| count_flips(set));
        Ok(sets)
    }

    /// Returns the inbox of each process in the absence of faults.
    fn inboxes(&mut self, states: &[u32], round: u16) -> RoundInboxes {
        let size = states.len();
        let mut numbers = vec![0; size * size];
        for from in (0..size).filter(|at| states[*at] != 0) {
            let row: Rc<[u32]> =
                self.tables.sent_messages(round, Process(from as u16), states[from]);
            for to in 0..size {
                numbers[to * size + from] = row[to];
            }
        }
        RoundInboxes { size, ids: numbers }
    }

    /// Returns the interned set of messages that traitors know after receiving this round's
    /// messages.
    fn adversary_knowledge(&mut self, node: &GlobalState, inboxes: &RoundInboxes) -> u32 {
        if !R::is_signed(self.question.arena.config)
            || self.question.model.faults != Faults::Byzantine
        {
            return 0;
        }
        let mut known = self.tables.knowledge.get(node.knowledge).cloned().unwrap_or_default();
        for to in self.question.arena.group.processes() {
            if self.chooser.is_faulty(to) {
                known.extend(inboxes.of(to.index()).iter().filter(|m| **m != 0));
            }
        }
        known.sort_unstable();
        known.dedup();
        self.tables.knowledge.intern(known)
    }

    fn combine(
        &mut self,
        states: &[u32],
        inboxes: &RoundInboxes,
        round_faults: &RoundFaults,
        cost: FaultCost,
        each: &mut dyn FnMut(&mut Self, &GlobalRoundTransition<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, StopReason> {
        let mut choices: Vec<Option<Rc<[ReceiverOutcome]>>> = Vec::with_capacity(states.len());
        for (at, state) in states.iter().enumerate() {
            self.limit_checker.check()?;
            let gone = *state == 0 || round_faults.setting.crashing >> at & 1 == 1;
            choices.push(if gone {
                None
            } else {
                let who = Process(at as u16);
                let (setting, inbox) = (&round_faults.setting, inboxes.of(at));
                let (tables, limit_checker) = (&mut self.tables, &mut self.limit_checker);
                Some(self.chooser.choices(tables, limit_checker, setting, who, *state, inbox)?)
            });
        }
        let mut chosen: Vec<Option<ReceiverOutcome>> = vec![None; states.len()];
        let multiplicity = round_faults.flips.iter().map(|(_, effect)| effect.multiplicity);
        let sum =
            PartialRoundTotals { cost, flips: 0, runs: multiplicity.fold(1, u128::saturating_mul) };
        self.product(
            &choices,
            0,
            sum,
            &mut chosen,
            &mut |worker, sum, chosen| {
                worker.limit_checker.check()?;
                let (cost, runs) = (sum.cost, sum.runs);
                Ok(each(
                    worker,
                    &GlobalRoundTransition { round_faults, states, inboxes, chosen, cost, runs },
                ))
            },
            round_faults.setting.flips_left,
        )
    }

    #[allow(clippy::type_complexity)]
    fn product(
        &mut self,
        choices: &[Option<Rc<[ReceiverOutcome]>>],
        at: usize,
        sum: PartialRoundTotals,
        chosen: &mut Vec<Option<ReceiverOutcome>>,
        leaf: &mut dyn FnMut(
            &mut Self,
            PartialRoundTotals,
            &[Option<ReceiverOutcome>],
        ) -> Result<ControlFlow<()>, StopReason>,
        flips_left: u16,
    ) -> Result<ControlFlow<()>, StopReason> {
        if at == choices.len() {
            return leaf(self, sum, chosen);
        }
        let Some(options) = &choices[at] else {
            chosen[at] = None;
            return self.product(choices, at + 1, sum, chosen, leaf, flips_left);
        };
        for option in options.iter() {
            let next = PartialRoundTotals {
                cost: sum.cost.plus(option.cost),
                flips: sum.flips + option.flips,
                runs: sum.runs.saturating_mul(option.multiplicity),
            };
            if next.cost.faults > self.fault_limit || next.flips > flips_left {
                continue;
            }
            chosen[at] = Some(*option);
            if self.product(choices, at + 1, next, chosen, leaf, flips_left)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

#[derive(Clone, Copy)]
struct PartialRoundTotals {
    cost: FaultCost,
    flips: u16,
    runs: u128,
}
