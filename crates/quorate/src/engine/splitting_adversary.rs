//! Traitors (Byzantine processes) in synchronous rounds that split the correct processes in two
//! *sides*, and tell each side a *story* of its own. A wrong threshold shows only if they act
//! together, which random lies seldom do.
//!
//! The *lie space* of a link holds the messages that a traitor can send on it. A lie is addressed
//! by an *index* of several digits, each below its *radix*. Every lie here comes from that space,
//! so the run stays in the model.

use quorate_fuzzer::Random;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{LieSpace, Outgoing, Process, ProcessSet, Value};
use quorate_simulator::semantics::{FaultScript, RoundAdversary, RoundEngine, RoundFault};

use crate::engine::RoundsRunner;

/// The most lies among which the receiver's own message is looked for.
const ECHOES_MAX: usize = 64;

/// What all traitors tell one side in a round.
#[derive(Clone, Copy)]
enum Story {
    Truth,
    Silence,
    /// The traitors tell the lie whose index has this number in each digit, modulo its radix.
    Lie(u32),
    /// The traitors send each receiver the message that the receiver itself sends in this round. If
    /// that is not among their possible lies, they act as `Lie` does with this number.
    Echo(u32),
}

/// The adversary of one run, which is determined by a seed.
pub(super) struct SplittingAdversary {
    random: Random,
    pub(super) traitors: ProcessSet,
    pub(super) inputs: Vec<Option<Value>>,
    /// The processes that hear the second story.
    side: ProcessSet,
    /// The probability, in eighths, that a round has other sides, or a side another story.
    changes: u8,
    /// The lies that the traitors have told so far.
    pub(super) script: FaultScript<AnyMessage>,
}

impl SplittingAdversary {
    /// Draws the traitors, unless they are named, and two sides with an input for each.
    pub(super) fn new(runner: &RoundsRunner<'_>, seed: u64) -> Self {
        let group = runner.experiment.group;
        let mut random = Random::new(seed);
        let mut traitors: ProcessSet =
            runner.experiment.traitors.iter().map(|traitor| traitor.0).collect();
        if traitors.is_empty() {
            // The first processes are the usual leaders.
            let f = runner.model.faulty_max;
            traitors = draw_set(random.pick(&[f + 1, group.n]), f.into(), &mut random);
        }

        // One side has the first input, and each process of the second side has any later one.
        let side = draw_side(group.n, &mut random);
        let mut inputs = Vec::new();
        for (who, options) in group.processes().zip(runner.all_inputs()) {
            let differs = side.contains(who) && options.len() > 1;
            inputs.push(if differs { random.pick(&options[1..]) } else { options[0] });
        }

        let changes = random.pick(&[0, 1, 3, 8]);
        Self { random, traitors, inputs, side, changes, script: FaultScript::default() }
    }

    /// Draws the story of side 0 or 1 for one round. An echo confirms what that side believes.
    fn story(&mut self, side: u32) -> Story {
        if !self.random.chance(self.changes) {
            return Story::Echo(side);
        }
        let lie = Story::Lie(self.random.bits() as u32);
        self.random.pick(&[Story::Truth, Story::Silence, lie, lie, lie, lie])
    }
}

/// Draws `size` of the first `n` processes.
fn draw_set(n: u16, size: usize, random: &mut Random) -> ProcessSet {
    let mut processes = Vec::from_iter((0..n).map(Process));
    random.shuffle(&mut processes);
    processes.into_iter().take(size).collect()
}

/// Draws a set of any size, and often about half of the processes.
fn draw_side(n: u16, random: &mut Random) -> ProcessSet {
    let sizes = [random.below(usize::from(n) + 1), usize::from(n / 2) + random.below(2)];
    draw_set(n, random.pick(&sizes), random)
}

impl Story {
    /// Returns the index of the lie for a process that sends `echo`, or `None` for silence.
    fn index(
        self,
        space: &LieSpace<'_, AnyMessage>,
        echo: Option<&AnyMessage>,
    ) -> Option<Vec<u32>> {
        match self {
            Self::Truth | Self::Silence => None,
            Self::Lie(digit) => {
                space.radices().iter().map(|radix| digit.checked_rem(*radix)).collect()
            }
            Self::Echo(digit) => {
                if echo.is_some() {
                    let mut indices = space.indices().take(ECHOES_MAX);
                    if let Some(index) = indices.find(|index| space.lie(index).as_ref() == echo) {
                        return Some(index);
                    }
                }
                Self::Lie(digit).index(space, echo)
            }
        }
    }
}

impl RoundAdversary<AnyRounds> for SplittingAdversary {
    fn state_flips(&mut self, _: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let group = world.setup().group;
        if self.random.chance(self.changes) {
            self.side = draw_side(group.n, &mut self.random);
        }
        let first_story = self.story(0);
        let second_story = self.story(1);

        let mut faults = Vec::new();
        for to in group.processes().filter(|to| !self.traitors.contains(*to)) {
            let story = if self.side.contains(to) { second_story } else { first_story };
            if matches!(story, Story::Truth) {
                continue;
            }
            for from in self.traitors.iter() {
                let lie = world.with_lie_space(from, to, |space| {
                    let index = story.index(space, outgoing[to.index()].to(from))?;
                    Some((space.lie(&index)?, index))
                });
                let (message, lie_index) = lie.unzip();
                faults.push(RoundFault::Lie { from, to, message, lie_index });
            }
        }

        self.script.faults.extend(faults.iter().map(|fault| (world.round(), fault.clone())));
        Ok(faults)
    }
}
