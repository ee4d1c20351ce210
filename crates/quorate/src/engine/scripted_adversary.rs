//! The adversary of a single round-based run: it injects the scripted faults and applies the
//! traitors' strategies.

use std::time::Instant;

use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits, Message, Outgoing, Process, ProcessSet, Rounds};
use quorate_simulator::semantics::{
    FaultScript, RoundAdversary, RoundEngine, RoundFault, StrategyAdversary, ValueNames,
};

use crate::input::experiment::ExperimentConfig;
use crate::input::scripted_fault::{ScriptedFault, TraitorBehaviour};

/// The maximum number of possible Byzantine messages that are scanned to find the one whose text
/// the user scripted.
const LIES_MAX: usize = 1 << 20;

/// A Byzantine message recorded in a trace: its round, sender, receiver, and index among the
/// messages that the sender may send.
pub(crate) type RecordedLie = (u16, Process, Process, Vec<u32>);

/// An adversary for synchronous rounds that injects the user's scripted faults. The text of a
/// Byzantine message is resolved in its round.
pub(crate) struct ScriptedAdversary {
    /// The faults to inject that are already resolved into concrete messages, by round.
    pub(crate) script: FaultScript<AnyMessage>,
    /// The processes that the user declares faulty, or to which a scripted fault is attributed.
    pub(crate) traitors: ProcessSet,
    /// When a trace is replayed, the recorded index of each Byzantine message among those that its
    /// sender may send. Messages that are not listed have no index.
    pub(crate) recorded_lies: Option<Vec<RecordedLie>>,
    written: Vec<(u16, ScriptedFault)>,
    names: ValueNames,
    /// The wall-clock time after which no further round is executed.
    deadline: Option<Instant>,
    timed_out: bool,
    strategist: StrategyAdversary<AnyMessage>,
}

impl ScriptedAdversary {
    pub(crate) fn new(experiment: &ExperimentConfig) -> Self {
        let mut strategist = StrategyAdversary::new(experiment.seed);
        for (process, behaviour) in &experiment.traitors {
            if let TraitorBehaviour::Strategy(strategy) = behaviour {
                strategist.strategies.push((*process, *strategy));
            }
        }
        for (round, written) in &experiment.scripted_faults {
            if let ScriptedFault::Flip { process, to: None, bit: None } = written {
                strategist.flips.push((*process, *round));
            }
        }
        let written = experiment.scripted_faults.clone();
        let culprits =
            written.iter().filter_map(|(_, one)| one.faulty_process(experiment.losses > 0));
        let traitors = experiment.designated_faulty.iter().copied().chain(culprits).collect();
        let names = experiment.names.clone();
        let (script, recorded_lies) = (FaultScript::default(), None);
        let (deadline, timed_out) = (None, false);
        Self { script, traitors, recorded_lies, written, names, deadline, timed_out, strategist }
    }

    /// Sets the wall-clock deadline after which no further round is executed.
    pub(crate) fn until(&mut self, deadline: Instant) {
        self.deadline = Some(deadline);
    }

    /// Returns true if the run was abandoned at its deadline.
    pub(crate) fn has_timed_out(&self) -> bool {
        self.timed_out
    }

    /// Returns the processes that are faulty from the start.
    pub(crate) fn faulty(&self) -> ProcessSet {
        self.strategist.traitors().iter().chain(self.traitors.iter()).collect()
    }
}

impl RoundAdversary<AnyRounds> for ScriptedAdversary {
    fn state_flips(&mut self, world: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let next = world.round() + 1;
        let mut flips = RoundAdversary::<AnyRounds>::state_flips(&mut self.strategist, world);
        flips.extend(RoundAdversary::<AnyRounds>::state_flips(&mut self.script, world));
        flips.extend(self.written.iter().filter(|(round, _)| *round == next).filter_map(
            |(_, written)| match written {
                ScriptedFault::Flip { process, to: None, bit: Some(bit) } => Some((*process, *bit)),
                _ => None,
            },
        ));
        flips
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        self.timed_out = self.deadline.is_some_and(|deadline| Instant::now() > deadline);
        if self.timed_out {
            let (round, last) = (world.round(), world.setup().last);
            return Err(format!(
                "the time was up in round {round} of {last} (raise it with --budget)"
            ));
        }
        let mut faults = RoundAdversary::<AnyRounds>::faults(&mut self.script, world, outgoing)?;
        for (_, written) in self.written.iter().filter(|(round, _)| *round == world.round()) {
            faults.extend(self.resolve_fault(world, written, outgoing)?);
        }
        let scripted_lies: Vec<(Process, Process)> = faults
            .iter()
            .filter_map(|fault| match fault {
                RoundFault::Lie { from, to, .. } => Some((*from, *to)),
                _ => None,
            })
            .collect();
        let strategic = RoundAdversary::<AnyRounds>::faults(&mut self.strategist, world, outgoing)?;
        faults.extend(strategic.into_iter().filter(|fault| match fault {
            RoundFault::Lie { from, to, .. } => !scripted_lies.contains(&(*from, *to)),
            _ => true,
        }));
        Ok(faults)
    }
}

impl ScriptedAdversary {
    fn resolve_fault(
        &self,
        world: &RoundEngine<'_, AnyRounds>,
        written: &ScriptedFault,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Option<RoundFault<AnyMessage>>, String> {
        Ok(Some(match written {
            // A trace also records a crash for a process that stopped itself on detecting a bit
            // flip.
            ScriptedFault::Crash { process, .. } if world.stopped().contains(*process) => {
                return Ok(None);
            }
            ScriptedFault::Crash { process, reached } => {
                RoundFault::Crash { process: *process, reached: reached.iter().copied().collect() }
            }
            ScriptedFault::OmitSend { from, to } => {
                RoundFault::SendOmission { from: *from, to: *to }
            }
            ScriptedFault::OmitReceive { to, from } => {
                RoundFault::ReceiveOmission { from: *from, to: *to }
            }
            ScriptedFault::Flip { process, to: Some(to), bit } => {
                RoundFault::FlipMessage { from: *process, to: *to, bit: bit.unwrap_or(0) }
            }
            ScriptedFault::Flip { .. } => return Ok(None),
            ScriptedFault::Lie { from, to, message: lie } => {
                let honest = outgoing[from.index()].to(*to);
                let (message, lie) = self.resolve_lie(world, (*from, *to), lie, honest)?;
                RoundFault::Lie { from: *from, to: *to, message, lie_index: lie }
            }
        }))
    }

    /// Resolves the text of a scripted Byzantine message into silence, one of the messages that the
    /// protocol declares for a Byzantine sender (with its index), or the honest message with at
    /// most one bit flipped.
    #[allow(clippy::type_complexity)]
    fn resolve_lie(
        &self,
        world: &RoundEngine<'_, AnyRounds>,
        (from, to): (Process, Process),
        lie: &str,
        honest: Option<&AnyMessage>,
    ) -> Result<(Option<AnyMessage>, Option<Vec<u32>>), String> {
        let round = world.round();
        if let Some((_, _, _, lie_index)) = self
            .recorded_lies
            .iter()
            .flatten()
            .find(|(at, f, t, _)| (*at, *f, *t) == (round, from, to))
        {
            let message = world.with_lie_space(from, to, |lie_space| lie_space.lie(lie_index));
            return match message {
                Some(message) => Ok((Some(message), Some(lie_index.clone()))),
                None => Err(format!("{from} has no lie {lie_index:?} for {to} in round {round}")),
            };
        }
        if lie.is_empty() {
            return Ok((None, None));
        }
        let name = |value| self.names.of(value);
        let named = |message: &AnyMessage| message.label(&name) == lie;
        // If no lie matches by value names, match by value numbers.
        let is = |message: &AnyMessage| {
            named(message) || message.label(&|value| value.to_string()) == lie
        };
        let find = |is: &dyn Fn(&AnyMessage) -> bool| {
            world.with_lie_space(from, to, |lie_space| {
                let indices = lie_space.indices().take(LIES_MAX);
                let mut lies =
                    indices.filter_map(|r| lie_space.lie(&r).map(|message| (message, r)));
                lies.find(|(message, _)| is(message))
            })
        };
        if let Some((message, lie_index)) = find(&named).or_else(|| find(&is)) {
            return Ok((Some(message), self.recorded_lies.is_none().then_some(lie_index)));
        }
        let domain = AnyRounds::domain(world.setup().config);
        let truth = honest.into_iter().flat_map(|candidate| {
            let flipped = (0..candidate.bits(domain)).map(move |bit| {
                let mut corrupted = candidate.clone();
                corrupted.flip(bit, domain);
                corrupted
            });
            std::iter::once(candidate.clone()).chain(flipped)
        });
        if let Some(message) = truth.into_iter().find(|candidate| is(candidate)) {
            return Ok((Some(message), None));
        }
        let some: Vec<String> = world.with_lie_space(from, to, |lie_space| {
            lie_space.lies().take(8).map(|message| message.label(&name)).collect()
        });
        Err(if some.is_empty() {
            format!("{from} has no message for {to} in round {round}")
        } else {
            let list = some.join("; ");
            format!("{from} cannot say {lie:?} to {to} in round {round}; it can say {list}")
        })
    }
}
