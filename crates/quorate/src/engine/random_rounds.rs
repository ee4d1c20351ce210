//! Random runs in synchronous rounds. They cross-check a search, stand in for one that is too
//! large, and sample messages for Byzantine processes to send.
//!
//! A *traitor* is a Byzantine process, and a *lie* is a message that it may send. An *adversary*
//! chooses the faults of each round, and writes them into a *script* from which the run can be
//! repeated. Each run is determined by its seed.
//!
//! Terms:
//!
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.

use quorate_catalogue::run;
use quorate_checker::ScriptedRun;
use quorate_kernel::any::{AnyData, AnyMessage, AnyRounds};
use quorate_kernel::{Outgoing, Process, ProcessSet, Value};
use quorate_simulator::add_lies;
use quorate_simulator::semantics::{RandomAdversary, RoundAdversary, RoundEngine, RoundFault};

use crate::engine::splitting_adversary::SplittingAdversary;
use crate::engine::{RoundsRunner, erase_inputs};
use crate::work::Work;

/// The number of random runs from which messages are sampled for Byzantine processes to send, if
/// the protocol declares none.
const LIE_SAMPLE_RUNS: u64 = 32;

/// The most runs that are made to minimise one counterexample.
const MINIMISE_RUNS: usize = 500;

/// The most lies of the usual group for which those of larger groups are listed.
const FEW_LIES: u64 = 64;

/// A run, with the index of the first requirement that it violates.
type Violation = (ScriptedRun<AnyRounds>, usize);

/// What some random runs have exercised. In each set, bit k stands for rule or requirement k.
#[derive(Default)]
pub(super) struct Seen {
    pub(super) rules: u64,
    /// The requirements that are watched, and that no run so far could have violated.
    pub(super) unexercised: u64,
}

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
        let mut faulty: ProcessSet = self.experiment.traitors.iter().map(|(who, _)| *who).collect();
        if faulty.is_empty() {
            faulty = adversary.faulty(self.experiment.group.n, &self.model);
        }
        (adversary, inputs, faulty)
    }

    /// Returns messages for Byzantine processes to send, if the protocol may have forgotten to
    /// declare any: the messages sent in a sample of runs, with every value substituted.
    pub(super) fn generic_lies(&self) -> Option<Vec<AnyMessage>> {
        if self.experiment.capabilities.trusts_declarations() || !self.has_traitors() {
            return None;
        }

        let mut lies = Vec::new();
        for seed in 0..LIE_SAMPLE_RUNS {
            let (adversary, inputs, _) = self.sample_setup(seed);
            let traitor = Process((seed % u64::from(self.experiment.group.n)) as u16);
            let faulty = [traitor].into_iter().collect();
            let mut collector =
                MessageSamplingAdversary { adversary, lies: &mut lies, runner: self };
            // The collector aborts the run if the protocol has lies, and then none are needed.
            run(self.arena(), &self.model, &erase_inputs(&inputs), faulty, &mut collector, None)
                .ok()?;
        }
        Some(lies)
    }

    /// Returns true if every lie is listed, as an interpreter does and as signatures need, and a
    /// larger group may have too many.
    pub(crate) fn lists_many_lies(&self) -> bool {
        if !self.has_traitors() {
            return false;
        }
        if self.experiment.descriptor.signed {
            return true;
        }
        let is_interpreted = self.experiment.capabilities.handler_cost > 1;
        is_interpreted && self.lies_in_first_round().is_none_or(|count| count > FEW_LIES)
    }

    /// Returns the number of lies on one link of a traitor in the first round, if it is known.
    fn lies_in_first_round(&self) -> Option<u64> {
        let SplittingAdversary { inputs, traitors, .. } = SplittingAdversary::new(self, 0);
        let from = traitors.iter().next()?;
        let to = self.experiment.group.others(from).next()?;

        let inputs = erase_inputs(&inputs);
        let mut world =
            RoundEngine::start(self.arena(), self.model.clone(), &inputs, traitors, None).ok()?;
        world.send_phase(&[]).ok()?;
        world.with_lie_space(from, to, |space| space.size())
    }

    /// Returns the work of a random run, as one such run predicts. It grows with the size of the
    /// messages too, which is exponential in some protocols.
    pub(super) fn work_of_a_run(&self) -> Work {
        let (mut adversary, inputs, faulty) = self.sample_setup(0);
        let done =
            run(self.arena(), &self.model, &erase_inputs(&inputs), faulty, &mut adversary, None);
        let messages = u64::from(self.experiment.group.n).pow(2) * u64::from(self.last_round);
        Work::EVENT.times(1 + messages + done.map_or(0, |done| done.cost.bits))
    }

    /// Returns the first requirement that a run violates, or an error if it leaves the model. Adds
    /// what it exercises to `seen`.
    fn violated(
        &self,
        inputs: &[Option<AnyData>],
        faulty: &ProcessSet,
        adversary: &mut dyn RoundAdversary<AnyRounds>,
        seen: &mut Seen,
    ) -> Result<Option<usize>, String> {
        let done = run(self.arena(), &self.model, inputs, faulty.clone(), adversary, None)?;
        seen.rules |= done.cited;
        if seen.unexercised != 0 {
            seen.unexercised &= !self.exercised_among(seen.unexercised, &done, inputs);
        }
        Ok(done.check(&self.monitors).iter().position(|checked| checked.violation.is_some()))
    }

    /// Makes the run with independent random faults that `seed` selects.
    pub(super) fn random_violation(
        &self,
        seed: u64,
        seen: &mut Seen,
    ) -> Result<Option<Violation>, String> {
        let (mut adversary, inputs, faulty) = self.sample_setup(seed);
        let inputs = erase_inputs(&inputs);
        let violated = self.violated(&inputs, &faulty, &mut adversary, seen)?;
        Ok(violated.map(|index| (ScriptedRun { inputs, faulty, script: adversary.script }, index)))
    }

    /// Makes such a run in which all processes that can have this input do.
    pub(super) fn unanimous_violation(
        &self,
        seed: u64,
        input: Value,
        seen: &mut Seen,
    ) -> Result<Option<Violation>, String> {
        let (mut adversary, mut inputs, faulty) = self.sample_setup(seed);
        for (drawn, options) in inputs.iter_mut().zip(self.all_inputs()) {
            if options.contains(&Some(input)) {
                *drawn = Some(input);
            }
        }

        let inputs = erase_inputs(&inputs);
        let violated = self.violated(&inputs, &faulty, &mut adversary, seen)?;
        Ok(violated.map(|index| (ScriptedRun { inputs, faulty, script: adversary.script }, index)))
    }

    /// Makes the run with splitting traitors that `seed` selects.
    pub(super) fn split_violation(
        &self,
        seed: u64,
        seen: &mut Seen,
    ) -> Result<Option<Violation>, String> {
        let mut adversary = SplittingAdversary::new(self, seed);
        let inputs = erase_inputs(&adversary.inputs);
        let faulty = adversary.traitors.clone();
        let violated = self.violated(&inputs, &faulty, &mut adversary, seen)?;
        Ok(violated.map(|index| (ScriptedRun { inputs, faulty, script: adversary.script }, index)))
    }

    /// Removes the faults that the violation does not need, one at a time.
    pub(super) fn minimised(
        &self,
        mut found: ScriptedRun<AnyRounds>,
        requirement: usize,
    ) -> ScriptedRun<AnyRounds> {
        // Without an earlier lie, the traitors may lack a signature for a later one.
        if self.experiment.descriptor.signed {
            return found;
        }

        // Going backwards keeps the positions of the faults that are still to be tried. A removal
        // is kept only if the run stays in the model and violates the same requirement.
        for position in (0..found.script.faults.len()).rev().take(MINIMISE_RUNS) {
            if self.experiment.is_overdue() {
                break;
            }
            let mut script = found.script.clone();
            script.faults.remove(position);
            let violated =
                self.violated(&found.inputs, &found.faulty, &mut script, &mut Seen::default());
            if violated == Ok(Some(requirement)) {
                found.script = script;
            }
        }
        found
    }
}
