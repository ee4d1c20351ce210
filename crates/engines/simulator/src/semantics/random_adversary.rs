//! A random adversary for synchronous rounds.

use quorate_kernel::{Faults, Outgoing, Process, ProcessSet, Rounds};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::semantics::{FaultModel, FaultScript, RoundAdversary, RoundEngine, RoundFault};

/// An adversary that injects random crashes, omissions and lies, as the fault model allows. It
/// flips no bits.
#[derive(Clone, Debug)]
pub struct RandomAdversary<M> {
    random: Pcg64Mcg,
    /// A message to or from a faulty process is affected with probability 1 / `rarity`.
    rarity: usize,
    /// The faults chosen so far, from which the run can be replayed.
    pub script: FaultScript<M>,
}

impl<M> RandomAdversary<M> {
    /// Creates an adversary whose random choices are determined by `seed`.
    pub fn new(seed: u64) -> Self {
        let rarity = [1, 2, 2, 4][(seed % 4) as usize];
        Self { random: Pcg64Mcg::seed_from_u64(seed), rarity, script: FaultScript::default() }
    }

    /// Returns a pseudo-random number below `bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.random.next_u64()) * bound as u128) >> 64) as usize
    }

    /// Picks the processes, among `n`, that are omission-faulty or Byzantine from the start of the
    /// run.
    pub fn faulty(&mut self, n: u16, model: &FaultModel) -> ProcessSet {
        let count = if model.faults > Faults::Crash { model.faulty_max } else { 0 };
        (0..count).map(|_| Process(self.below(n.into()) as u16)).collect()
    }

    fn crashes<R: Rounds>(&mut self, engine: &RoundEngine<'_, R>) -> Vec<RoundFault<M>> {
        let (group, crashed) = (engine.setup().group, engine.crashed());
        let mut all = Vec::new();
        let first = self.below(group.size()) as u16;
        for process in group.processes().map(|p| Process((p.0 + first) % group.n)) {
            let has_room = crashed.len() + all.len() < engine.model().faulty_max.into();
            if has_room && !crashed.contains(process) && self.below(group.size()) == 0 {
                let reached = group.others(process).filter(|_| self.below(2) == 0).collect();
                all.push(RoundFault::Crash { process, reached });
            }
        }
        all
    }

    fn lie<R: Rounds<Message = M>>(
        &mut self,
        engine: &RoundEngine<'_, R>,
        (from, to): (Process, Process),
    ) -> RoundFault<M>
    where
        M: Clone,
    {
        let digits = engine.with_lie_space(from, to, |space| space.radices().to_vec());
        let index: Vec<u32> = digits.iter().map(|d| self.below(*d as usize) as u32).collect();
        let message = engine.with_lie_space(from, to, |space| space.lie(&index));
        let message = message.filter(|_| self.below(4) > 0);
        RoundFault::Lie { from, to, lie_index: message.as_ref().map(|_| index), message }
    }
}

impl<R: Rounds> RoundAdversary<R> for RandomAdversary<R::Message> {
    fn state_flips(&mut self, _: &RoundEngine<'_, R>) -> Vec<(Process, u32)> {
        Vec::new()
    }

    fn faults(
        &mut self,
        engine: &RoundEngine<'_, R>,
        outgoing: &[Outgoing<R::Message>],
    ) -> Result<Vec<RoundFault<R::Message>>, String> {
        let (group, kind) = (engine.setup().group, engine.model().faults);
        let mut faults = if kind == Faults::Crash { self.crashes(engine) } else { Vec::new() };
        let links = group.processes().flat_map(|from| group.others(from).map(move |to| (from, to)));
        for (from, to) in links {
            let is_sent = outgoing[from.index()].to(to).is_some();
            let faulty = (engine.faulty().contains(from), engine.faulty().contains(to));
            if faulty == (false, false) || self.below(self.rarity) > 0 {
                continue;
            }
            faults.extend(match (kind, faulty) {
                (Faults::Byzantine, (true, false)) => Some(self.lie(engine, (from, to))),
                (Faults::Omission | Faults::GeneralOmission, (true, _)) if is_sent => {
                    Some(RoundFault::SendOmission { from, to })
                }
                (Faults::GeneralOmission, _) if is_sent => {
                    Some(RoundFault::ReceiveOmission { from, to })
                }
                _ => None,
            });
        }
        self.script.faults.extend(faults.iter().map(|fault| (engine.round(), fault.clone())));
        Ok(faults)
    }
}
