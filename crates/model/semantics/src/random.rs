//! An adversary that draws its faults in rounds, of every kind that the model grants.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Outgoing, Process, ProcessSet, Rounds};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::{Adversary, Fault, Model, Rounded, Script};

/// Draws crashes, omissions and lies. It flips no bits.
#[derive(Clone, Debug)]
pub struct RandomAdversary<M> {
    random: Pcg64Mcg,
    /// A message is touched with a probability of 1 in so many.
    rarity: usize,
    /// The faults so far, by which the run can be made again.
    pub script: Script<M>,
}

impl<M> RandomAdversary<M> {
    /// An adversary whose draws are fixed by `seed`.
    pub fn new(seed: u64) -> Self {
        let rarity = [1, 2, 2, 4][(seed % 4) as usize];
        Self { random: Pcg64Mcg::seed_from_u64(seed), rarity, script: Script::default() }
    }

    /// A number below `bound`, or 0 if that is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.random.next_u64()) * bound as u128) >> 64) as usize
    }

    /// The processes, among `n`, that are faulty from the start of a run.
    pub fn faulty(&mut self, n: u16, model: &Model) -> ProcessSet {
        let count = if model.faults > Faults::Crash { model.faulty_max } else { 0 };
        (0..count).map(|_| Process(self.below(n.into()) as u16)).collect()
    }

    fn crashes<R: Rounds>(&mut self, world: &Rounded<'_, R>) -> Vec<Fault<M>> {
        let (group, crashed) = (world.arena().group, world.crashed());
        let mut all = Vec::new();
        let first = self.below(group.size()) as u16;
        for process in group.processes().map(|p| Process((p.0 + first) % group.n)) {
            let has_room = crashed.len() + all.len() < world.model().faulty_max.into();
            if has_room && !crashed.contains(process) && self.below(group.size()) == 0 {
                let reached = group.others(process).filter(|_| self.below(2) == 0).collect();
                all.push(Fault::Crash { process, reached });
            }
        }
        all
    }

    fn lie<R: Rounds<Message = M>>(
        &mut self,
        world: &Rounded<'_, R>,
        (from, to): (Process, Process),
    ) -> Fault<M>
    where
        M: Clone,
    {
        let digits = world.vocabulary(from, to, |words| words.digits().to_vec());
        let reading: Vec<u32> = digits.iter().map(|d| self.below(*d as usize) as u32).collect();
        let said = world.vocabulary(from, to, |words| words.word(&reading));
        let said = said.filter(|_| self.below(4) > 0);
        Fault::Lie { from, to, word: said.as_ref().map(|_| reading), said }
    }
}

impl<R: Rounds> Adversary<R> for RandomAdversary<R::Message> {
    fn before(&mut self, _: &Rounded<'_, R>) -> Vec<(Process, u32)> {
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &Rounded<'_, R>,
        outgoing: &[Outgoing<R::Message>],
    ) -> Result<Vec<Fault<R::Message>>, String> {
        let (group, kind) = (world.arena().group, world.model().faults);
        let mut faults = if kind == Faults::Crash { self.crashes(world) } else { Vec::new() };
        let links = group.processes().flat_map(|from| group.others(from).map(move |to| (from, to)));
        for (from, to) in links {
            let is_sent = outgoing[from.index()].to(to).is_some();
            let faulty = (world.faulty().contains(from), world.faulty().contains(to));
            if faulty == (false, false) || self.below(self.rarity) > 0 {
                continue;
            }
            faults.extend(match (kind, faulty) {
                (Faults::Byzantine, (true, false)) => Some(self.lie(world, (from, to))),
                (Faults::Omission | Faults::GeneralOmission, (true, _)) if is_sent => {
                    Some(Fault::Omit { from, to })
                }
                (Faults::GeneralOmission, _) if is_sent => Some(Fault::Miss { from, to }),
                _ => None,
            });
        }
        self.script.faults.extend(faults.iter().map(|fault| (world.round(), fault.clone())));
        Ok(faults)
    }
}
