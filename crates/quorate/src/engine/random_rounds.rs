//! Random runs in synchronous rounds, used to cross-check a violation-free search and to sample
//! messages for Byzantine processes to send.

use quorate_catalogue::run;
use quorate_checker::ScriptedRun;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Faults, Outgoing, Process, ProcessSet, Value};
use quorate_simulator::add_lies;
use quorate_simulator::semantics::{RandomAdversary, RoundAdversary, RoundEngine, RoundFault};

use crate::engine::{RoundsRunner, erase_inputs};

/// The number of random runs from which messages are sampled for Byzantine processes to send, if
/// the protocol declares none.
const LIE_SAMPLE_RUNS: u64 = 32;

/// A random adversary that collects the messages sent, for Byzantine processes to reuse. It aborts
/// the run if the protocol declares Byzantine messages of its own.
struct MessageSamplingAdversary<'l> {
    adversary: RandomAdversary<AnyMessage>,
    lies: &'l mut Vec<AnyMessage>,
    runner: &'l RoundsRunner<'l>,
}

impl RoundAdversary<AnyRounds> for MessageSamplingAdversary<'_> {
    fn state_flips(&mut self, _: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let group = world.setup().group;
        let has_lie =
            |from, to| world.with_lie_space(from, to, |lie_space| lie_space.size() != Some(0));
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
    /// Derives the adversary, the inputs and the faulty processes of a run from `seed`.
    fn sample_setup(
        &self,
        seed: u64,
    ) -> (RandomAdversary<AnyMessage>, Vec<Option<Value>>, ProcessSet) {
        let mut adversary = RandomAdversary::new(seed);
        let pick = |options: Vec<Option<Value>>| options[adversary.below(options.len())];
        let inputs = self.all_inputs().into_iter().map(pick).collect();
        let mut faulty: ProcessSet = self.experiment.traitors.iter().map(|(p, _)| *p).collect();
        if faulty.is_empty() {
            faulty = adversary.faulty(self.experiment.group.n, &self.model);
        }
        (adversary, inputs, faulty)
    }

    /// Returns messages for Byzantine processes to send, if a user-defined protocol declares none:
    /// the messages sent in a sample of runs, with every value substituted. Built-in protocols are
    /// covered by tests.
    pub(super) fn generic_lies(&self) -> Option<Vec<AnyMessage>> {
        let has_traitors = self.model.faults == Faults::Byzantine && self.model.faulty_max > 0;
        if !self.experiment.is_user_defined || !has_traitors {
            return None;
        }
        let mut lies = Vec::new();
        for seed in 0..LIE_SAMPLE_RUNS {
            let (adversary, inputs, _) = self.sample_setup(seed);
            let traitor = Process((seed % u64::from(self.experiment.group.n)) as u16);
            let faulty = [traitor].into_iter().collect();
            let mut collector =
                MessageSamplingAdversary { adversary, lies: &mut lies, runner: self };
            run(self.arena(), &self.model, &erase_inputs(&inputs), faulty, &mut collector, None)
                .ok()?;
        }
        Some(lies)
    }

    /// Executes the random run derived from `seed`. If it violates a requirement, returns the run
    /// with the index of the first violated one.
    ///
    /// # Errors
    /// If a sampled fault is not allowed by the model.
    pub(crate) fn random_violation(
        &self,
        seed: u64,
    ) -> Result<Option<(ScriptedRun<AnyRounds>, usize)>, String> {
        let (mut adversary, inputs, faulty) = self.sample_setup(seed);
        let inputs = erase_inputs(&inputs);
        let done = run(self.arena(), &self.model, &inputs, faulty.clone(), &mut adversary, None)?;
        let violated = done.check(&self.monitors).iter().position(|one| one.violation.is_some());
        Ok(violated.map(|at| (ScriptedRun { inputs, faulty, script: adversary.script }, at)))
    }
}
