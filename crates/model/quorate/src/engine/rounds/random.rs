//! Random runs in rounds: to confirm a proof, and to collect generic lies.

use quorate_catalogue::run;
use quorate_checker::Shown;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Faults, Outgoing, Process, ProcessSet, Value};
use quorate_semantics::{Adversary, Fault, RandomAdversary, Rounded};
use quorate_simulator::add_lies;

use super::{RoundsRunner, given};

/// The number of runs from which generic lies are collected.
const SAMPLE: u64 = 32;

/// A random adversary that notes what is sent, and ends the run at the first declared lie.
struct Collector<'l> {
    adversary: RandomAdversary<AnyMessage>,
    lies: &'l mut Vec<AnyMessage>,
    runner: &'l RoundsRunner<'l>,
}

impl Adversary<AnyRounds> for Collector<'_> {
    fn before(&mut self, _: &Rounded<'_, AnyRounds>) -> Vec<(Process, u32)> {
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &Rounded<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<Fault<AnyMessage>>, String> {
        let group = world.arena().group;
        let has_lie = |from, to| world.vocabulary(from, to, |words| words.size() != Some(0));
        if world.faulty().iter().any(|from| group.others(from).any(|to| has_lie(from, to))) {
            return Err("the protocol declares lies".into());
        }
        for (from, sent) in group.processes().zip(outgoing) {
            let sent = group.others(from).filter_map(|to| sent.to(to).cloned());
            add_lies(self.lies, sent, self.runner.experiment.domain);
        }
        self.adversary.faults(world, outgoing)
    }
}

impl RoundsRunner<'_> {
    /// The adversary of a seed, and the inputs and the faulty processes of its run.
    fn drawn(&self, seed: u64) -> (RandomAdversary<AnyMessage>, Vec<Option<Value>>, ProcessSet) {
        let mut adversary = RandomAdversary::new(seed);
        let pick = |options: Vec<Option<Value>>| options[adversary.below(options.len())];
        let inputs = self.all_inputs().into_iter().map(pick).collect();
        let mut faulty: ProcessSet = self.experiment.traitors.iter().map(|(p, _)| *p).collect();
        if faulty.is_empty() {
            faulty = adversary.faulty(self.experiment.group.n, &self.model);
        }
        (adversary, inputs, faulty)
    }

    /// The lies of the generic adversary, if there are traitors and the protocol declares no lies:
    /// what is sent in a sample of runs, with any value. The catalogue's tests check its own.
    pub(super) fn generic_lies(&self) -> Option<Vec<AnyMessage>> {
        let has_traitors = self.model.faults == Faults::Byzantine && self.model.faulty_max > 0;
        if !self.experiment.is_own || !has_traitors {
            return None;
        }
        let mut lies = Vec::new();
        for seed in 0..SAMPLE {
            let (adversary, inputs, _) = self.drawn(seed);
            let traitor = Process((seed % u64::from(self.experiment.group.n)) as u16);
            let faulty = [traitor].into_iter().collect();
            let mut collector = Collector { adversary, lies: &mut lies, runner: self };
            run(self.arena(), &self.model, &given(&inputs), faulty, &mut collector, None).ok()?;
        }
        Some(lies)
    }

    /// The run of a seed and the place of the first requirement that it violates, if there is one.
    ///
    /// # Errors
    /// If the model does not grant a fault that was drawn.
    pub(crate) fn random_violation(
        &self,
        seed: u64,
    ) -> Result<Option<(Shown<AnyRounds>, usize)>, String> {
        let (mut adversary, inputs, faulty) = self.drawn(seed);
        let inputs = given(&inputs);
        let done = run(self.arena(), &self.model, &inputs, faulty.clone(), &mut adversary, None)?;
        let violated = done.judge(&self.requirements).iter().position(|one| one.breach.is_some());
        Ok(violated.map(|at| (Shown { inputs, faulty, script: adversary.script }, at)))
    }
}
