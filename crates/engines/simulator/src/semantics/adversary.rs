//! Adversaries for synchronous rounds: scripted faults and Byzantine strategies.

use quorate_kernel::{LieSpace, Message, Outgoing, Process, ProcessSet, Rounds};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::semantics::{BitFlipProtection, RoundEngine, RoundFault};

/// An adaptive, omniscient adversary that chooses the faults of a run round by round, within the
/// fault model.
pub trait RoundAdversary<R: Rounds> {
    /// Returns the state bits that flip at the beginning of the next round, as (process, bit).
    fn state_flips(&mut self, engine: &RoundEngine<'_, R>) -> Vec<(Process, u32)>;

    /// Returns the faults of the current round, given the messages that all processes are about to
    /// send.
    ///
    /// # Errors
    /// If the adversary cannot carry out its script.
    fn faults(
        &mut self,
        engine: &RoundEngine<'_, R>,
        outgoing: &[Outgoing<R::Message>],
    ) -> Result<Vec<RoundFault<R::Message>>, String>;
}

/// An adversary that replays a fixed list of faults.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultScript<M> {
    /// The faults to inject, each with the round in which it occurs.
    pub faults: Vec<(u16, RoundFault<M>)>,
}

impl<M> Default for FaultScript<M> {
    fn default() -> Self {
        Self { faults: Vec::new() }
    }
}

impl<R: Rounds> RoundAdversary<R> for FaultScript<R::Message> {
    fn state_flips(&mut self, engine: &RoundEngine<'_, R>) -> Vec<(Process, u32)> {
        let next = engine.round() + 1;
        let now = self.faults.iter().filter(|(round, _)| *round == next);
        now.filter_map(|(_, fault)| match fault {
            RoundFault::FlipState { process, bit } => Some((*process, *bit)),
            _ => None,
        })
        .collect()
    }

    fn faults(
        &mut self,
        engine: &RoundEngine<'_, R>,
        _: &[Outgoing<R::Message>],
    ) -> Result<Vec<RoundFault<R::Message>>, String> {
        let now = self.faults.iter().filter(|(round, _)| *round == engine.round());
        let kept = now.filter(|(_, fault)| !matches!(fault, RoundFault::FlipState { .. }));
        Ok(kept.map(|(_, fault)| fault.clone()).collect())
    }
}

/// A fixed strategy by which a Byzantine process chooses the messages that it sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ByzantineStrategy {
    /// The Byzantine process never sends anything.
    Silent,
    /// The Byzantine process chooses at random between a random false message, the honest message
    /// and nothing.
    Random,
    /// The Byzantine process sends the first of its possible messages to half of the other
    /// processes, and the last to the other half. In a protocol with signatures, it sends the first
    /// or the last signed item instead.
    Equivocate,
    /// The Byzantine process sends the honest message with one bit flipped, chosen separately for
    /// each receiver.
    Flip,
}

impl ByzantineStrategy {
    /// All Byzantine strategies.
    pub const ALL: [Self; 4] = [Self::Silent, Self::Random, Self::Equivocate, Self::Flip];

    /// Returns the name of the strategy on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Silent => "silent",
            Self::Random => "random",
            Self::Equivocate => "equivocate",
            Self::Flip => "flip",
        }
    }
}

/// An adversary that replays a script and lets each Byzantine process follow a strategy.
#[derive(Debug)]
pub struct StrategyAdversary<M> {
    /// The fixed list of faults that the adversary injects. A scripted Byzantine message overrides
    /// its sender's strategy.
    pub script: FaultScript<M>,
    /// The Byzantine processes, each with its strategy.
    pub strategies: Vec<(Process, ByzantineStrategy)>,
    /// Random bit flips, each a `(process, round)`. The bit is chosen uniformly among those of the
    /// process's state and of the messages that it sends.
    pub flips: Vec<(Process, u16)>,
    random: Pcg64Mcg,
    /// The message bits that flip in the current round, as (sender, receiver, bit).
    chosen: Vec<(Process, Process, u32)>,
}

impl<M> StrategyAdversary<M> {
    /// Creates an adversary without faults, whose random choices are determined by `seed`.
    pub fn new(seed: u64) -> Self {
        Self {
            script: FaultScript::default(),
            strategies: Vec::new(),
            flips: Vec::new(),
            random: Pcg64Mcg::seed_from_u64(seed),
            chosen: Vec::new(),
        }
    }

    fn below(&mut self, bound: u64) -> u64 {
        // Multiply-shift range reduction: the bias is negligible below 2^32 options.
        ((u128::from(self.random.next_u64()) * u128::from(bound)) >> 64) as u64
    }
}

impl<R: Rounds> RoundAdversary<R> for StrategyAdversary<R::Message> {
    fn state_flips(&mut self, engine: &RoundEngine<'_, R>) -> Vec<(Process, u32)> {
        let mut flips = RoundAdversary::<R>::state_flips(&mut self.script, engine);
        let next = engine.round() + 1;
        self.chosen.clear();
        for (process, round) in self.flips.clone() {
            if round != next || engine.crashed().contains(process) {
                continue;
            }
            match self.random_bit(engine, process) {
                Some((None, bit)) => flips.push((process, bit)),
                Some((Some(to), bit)) => self.chosen.push((process, to, bit)),
                None => {}
            }
        }
        flips
    }

    fn faults(
        &mut self,
        engine: &RoundEngine<'_, R>,
        outgoing: &[Outgoing<R::Message>],
    ) -> Result<Vec<RoundFault<R::Message>>, String> {
        let mut faults = RoundAdversary::<R>::faults(&mut self.script, engine, outgoing)?;
        let scripted: Vec<(Process, Process)> = faults
            .iter()
            .filter_map(|fault| match fault {
                RoundFault::Lie { from, to, .. } => Some((*from, *to)),
                _ => None,
            })
            .collect();
        for (from, strategy) in self.strategies.clone() {
            for to in engine.setup().group.others(from) {
                if !scripted.contains(&(from, to)) {
                    let honest = outgoing[from.index()].to(to);
                    faults.extend(self.lie(engine, (from, to), strategy, honest));
                }
            }
        }
        let flip = |(from, to, bit)| RoundFault::FlipMessage { from, to, bit };
        faults.extend(self.chosen.drain(..).map(flip));
        Ok(faults)
    }
}

impl<M: Message> StrategyAdversary<M> {
    fn lie<R: Rounds<Message = M>>(
        &mut self,
        engine: &RoundEngine<'_, R>,
        (from, to): (Process, Process),
        strategy: ByzantineStrategy,
        honest: Option<&M>,
    ) -> Option<RoundFault<M>> {
        let (message, lie_index) = match strategy {
            ByzantineStrategy::Silent => (None, None),
            ByzantineStrategy::Flip => (self.flip_random_bit::<R>(engine, honest), None),
            ByzantineStrategy::Random => {
                let digits = engine.with_lie_space(from, to, |v| v.radices().to_vec());
                match self.below(4) {
                    0 => (honest.cloned(), None),
                    1 => (None, None),
                    _ => {
                        let draw = digits.iter().map(|d| self.below(u64::from(*d)) as u32);
                        let index: Vec<u32> = draw.collect();
                        engine.with_lie_space(from, to, |v| lie_at(v, index))
                    }
                }
            }
            ByzantineStrategy::Equivocate => {
                let first = gets_first_lie(from, to);
                engine.with_lie_space(from, to, |v| {
                    let last = v.radices().len().saturating_sub(1);
                    // A signed message is a list of signed items: send one item to each half.
                    let chosen = |at: usize| match R::is_signed(engine.setup().config) {
                        true => at == if first { 0 } else { last },
                        false => !first,
                    };
                    let index = v.radices().iter().enumerate();
                    let index = index.map(|(at, d)| if chosen(at) { d - 1 } else { 0 });
                    lie_at(v, index.collect())
                })
            }
        };
        (message.as_ref() != honest).then_some(RoundFault::Lie { from, to, message, lie_index })
    }

    fn flip_random_bit<R: Rounds<Message = M>>(
        &mut self,
        engine: &RoundEngine<'_, R>,
        honest: Option<&M>,
    ) -> Option<M> {
        let domain = R::domain(engine.setup().config);
        let mut message = honest?.clone();
        let width = message.bits(domain);
        if width > 0 {
            message.flip(self.below(u64::from(width)) as u32, domain);
        }
        Some(message)
    }

    /// Picks a bit uniformly from the state of `process` (receiver `None`) and the messages that it
    /// is about to send. Returns `None` if they have no bits.
    fn random_bit<R: Rounds<Message = M>>(
        &mut self,
        engine: &RoundEngine<'_, R>,
        process: Process,
    ) -> Option<(Option<Process>, u32)> {
        let setup = engine.setup();
        let domain = R::domain(setup.config);
        let outgoing = engine.about_to_send(process);
        let sent = setup.group.others(process).filter_map(|to| Some((to, outgoing.to(to)?)));
        let BitFlipProtection { states, messages, .. } = engine.model().protection;
        let own = states.length(engine.states()[process.index()].bits(domain));
        let mut targets = Vec::from([(None, own)]);
        targets.extend(sent.map(|(to, sent)| (Some(to), messages.length(sent.bits(domain)))));
        let all: u64 = targets.iter().map(|(_, width)| u64::from(*width)).sum();
        let mut drawn = self.below(all);
        for (to, width) in targets {
            if drawn < u64::from(width) {
                return Some((to, drawn as u32));
            }
            drawn -= u64::from(width);
        }
        None
    }
}

/// Returns true if `to` is in the half of the group to which the equivocating traitor `from` sends
/// its first lie. The halves alternate, so adjacent receivers get different lies.
pub fn gets_first_lie(from: Process, to: Process) -> bool {
    // The position of `to` among the processes other than `from`.
    let position = to.0 - u16::from(to > from);
    position % 2 == 1
}

/// Returns the possible Byzantine message at `index` together with that index, or two `None`s if
/// there is no such message.
fn lie_at<M: Clone>(space: &LieSpace<'_, M>, index: Vec<u32>) -> (Option<M>, Option<Vec<u32>>) {
    let message = space.lie(&index);
    let index = message.is_some().then_some(index);
    (message, index)
}

impl<M> StrategyAdversary<M> {
    /// Returns the processes that have a Byzantine strategy.
    pub fn traitors(&self) -> ProcessSet {
        self.strategies.iter().map(|(p, _)| *p).collect()
    }
}
