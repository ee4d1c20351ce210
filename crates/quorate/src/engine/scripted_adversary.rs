//! The adversary that follows a script in synchronous rounds.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits as _, Domain, Message as _, Outgoing, Process, Rounds as _};
use quorate_simulator::semantics::{RoundAdversary, RoundEngine, RoundFault, StrategyAdversary};

use crate::experiment::Experiment;
use crate::question::Method;
use crate::script::{Event, Lie, Message, Moment, Strategy, Target, set_of};

/// The most lies among which a label is looked for.
const LIES_MAX: usize = 1 << 20;

/// Injects the faults of a script, and lets traitors follow their strategies where it has none.
pub(super) struct ScriptedAdversary<'e> {
    experiment: &'e Experiment,
    strategist: StrategyAdversary<AnyMessage>,
    /// The labels of the possible lies. They are set once a scripted lie matches none of them.
    pub(super) offered: OnceCell<Vec<String>>,
}

impl<'e> ScriptedAdversary<'e> {
    pub(super) fn new(experiment: &'e Experiment) -> Self {
        let mut strategist = StrategyAdversary::new(experiment.seed());
        strategist
            .strategies
            .extend(experiment.traitors.iter().map(|&(who, how)| (who, how.into())));
        for event in experiment.question.script.iter() {
            if let Event::Flip {
                process,
                at: Moment::Round(round),
                target: Target::State,
                bit: None,
            } = *event
            {
                strategist.flips.push((Process(process), round));
            }
        }
        Self { experiment, strategist, offered: OnceCell::new() }
    }

    fn events(&self, round: u16) -> impl Iterator<Item = &'e Event> {
        self.experiment
            .question
            .script
            .iter()
            .filter(move |event| event.moment() == Some(Moment::Round(round)))
    }

    /// Returns the links on which a traitor sends nothing in a round, because it has crashed.
    fn silenced_links(&self, round: u16) -> BTreeSet<(Process, Process)> {
        let (silent, mut links) = (self.experiment.silent_traitors(), BTreeSet::new());
        for event in self.experiment.question.script.iter() {
            if let Event::Crash { process, at: Moment::Round(at), .. } = *event
                && at <= round
                && silent.contains(Process(process))
            {
                let (from, reached) = (Process(process), event.processes());
                let others = self.experiment.group.others(from);
                let unreached = others.filter(|to| at < round || !reached.contains(&to.0));
                links.extend(unreached.map(|to| (from, to)));
            }
        }
        links
    }

    /// Finds a lie among the protocol's, or else as the honest message with at most one bit
    /// flipped.
    fn lie(
        &self,
        world: &RoundEngine<'_, AnyRounds>,
        message: Message,
        content: &Lie,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<RoundFault<AnyMessage>, String> {
        let (from, to, round) = (Process(message.from), Process(message.to), world.round());
        let (honest, domain) =
            (outgoing[from.index()].to(to), AnyRounds::domain(world.setup().config));
        let (lie_index, message) = world.with_lie_space(from, to, |space| match content {
            Lie::Index(index) => match space.lie(index) {
                None => Err(format!("{from} has no lie {content} for {to} in round {round}")),
                lie => Ok((Some(index.clone()), lie)),
            },
            Lie::Label(label) => {
                let candidates = || {
                    let declared = space
                        .indices()
                        .take(LIES_MAX)
                        .filter_map(|index| space.lie(&index).map(|lie| (Some(index), lie)));
                    let flipped = honest
                        .into_iter()
                        .flat_map(|message| with_flipped_bit(message, domain).map(|(_, lie)| lie));
                    declared
                        .chain(honest.cloned().into_iter().chain(flipped).map(|lie| (None, lie)))
                };
                find_label(self.experiment, label, candidates)
                    .map(|(index, lie)| (index, Some(lie)))
                    .map_err(|others| {
                        let others = listed(self.offered.get_or_init(|| others));
                        format!(
                            "{from} cannot say {label:?} to {to} in round {round}; it can say \
                        {others}"
                        )
                    })
            }
            _ => Ok((None, None)),
        })?;
        Ok(RoundFault::Lie { from, to, message, lie_index })
    }
}

impl RoundAdversary<AnyRounds> for ScriptedAdversary<'_> {
    fn state_flips(&mut self, world: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let mut flips = self.strategist.state_flips(world);
        flips.extend(self.events(world.round() + 1).filter_map(|event| match *event {
            Event::Flip { process, target: Target::State, bit, .. } => {
                Some((Process(process), bit?))
            }
            _ => None,
        }));
        flips
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let (round, last) = (world.round(), world.setup().last);
        // The search for the worst lie may spend the whole budget, and its example is still made.
        let is_searched =
            |event: &Event| matches!(event, Event::Traitor { strategy: Strategy::Worst, .. });
        let question = &self.experiment.question;
        if question.method == Method::Run
            && self.experiment.is_time_up()
            && !question.script.iter().any(is_searched)
        {
            return Err(format!(
                "the time was up in round {round} of {last} (raise it with --budget)"
            ));
        }
        let (silent, mut lied) = (self.experiment.silent_traitors(), self.silenced_links(round));
        let silence = |&(from, to)| RoundFault::Lie { from, to, message: None, lie_index: None };
        let (silenced, mut faults) = (lied.clone(), Vec::from_iter(lied.iter().map(silence)));
        for event in self.events(round) {
            let named = event.processes();
            let (from, to) = (Process(named[0]), Process(named[named.len() - 1]));
            faults.push(match event {
                Event::Crash { .. } if silent.contains(from) => continue,
                Event::Lie { .. } if silenced.contains(&(from, to)) => {
                    return Err(format!("{from} has crashed, and cannot lie in round {round}"));
                }
                // A trace also has a crash for a process that has stopped at a flipped bit.
                Event::Crash { .. } if !world.stopped().contains(from) => {
                    RoundFault::Crash { process: from, reached: set_of(&named[1..]) }
                }
                Event::Omit { .. } => RoundFault::SendOmission { from, to },
                Event::OmitReceive { .. } => RoundFault::ReceiveOmission { from, to },
                Event::Flip { target: Target::Message { .. }, bit, .. } => {
                    RoundFault::FlipMessage { from, to, bit: bit.unwrap_or(0) }
                }
                Event::Lie { message, content } => {
                    lied.insert((from, to));
                    self.lie(world, *message, content, outgoing)?
                }
                _ => continue,
            });
        }
        let is_free = |fault: &RoundFault<_>| {
            !matches!(*fault, RoundFault::Lie { from, to,
            .. } if lied.contains(&(from, to)))
        };
        faults.extend(self.strategist.faults(world, outgoing)?.into_iter().filter(is_free));
        Ok(faults)
    }
}

/// Returns a message with each of its bits flipped in turn.
pub(super) fn with_flipped_bit(
    message: &AnyMessage,
    domain: Domain,
) -> impl Iterator<Item = (u32, AnyMessage)> {
    (0..message.bits(domain)).map(move |bit| {
        let mut flipped = message.clone();
        flipped.flip(bit, domain);
        (bit, flipped)
    })
}

/// Returns the first candidate that has a label, with its values as names or else as numbers. The
/// error lists some labels that there are.
pub(super) fn find_label<K, I: Iterator<Item = (K, AnyMessage)>>(
    experiment: &Experiment,
    label: &str,
    candidates: impl Fn() -> I,
) -> Result<(K, AnyMessage), Vec<String>> {
    let by_name = |message: &AnyMessage| message.label(&|value| experiment.names.of(value));
    let by_number = || candidates().find(|(_, lie)| lie.label(&|value| value.to_string()) == label);
    candidates().find(|(_, lie)| by_name(lie) == label).or_else(by_number).ok_or_else(|| {
        let mut seen = BTreeSet::new();
        let labels = candidates().take(8).map(|(_, lie)| by_name(&lie));
        labels.filter(|label| seen.insert(label.clone())).collect()
    })
}

/// Returns labels as an error lists them.
pub(super) fn listed(labels: &[String]) -> String {
    if labels.is_empty() { "nothing".into() } else { labels.join("; ") }
}
