//! The adversary that follows a script in synchronous rounds.
//!
//! An *adversary* chooses the faults of each round, and a *script* is the list of events that a
//! question gives. The round engine refuses faults that are outside the model.
//!
//! A *traitor* is a Byzantine process, and a *lie* is what it sends on one link in place of the
//! honest message. A script names a lie by its index among the protocol's lies, or by its *label*,
//! the text with which a trace shows it. A *silent traitor* is a process that the script crashes in
//! a Byzantine model, where a crash is silence on every link.
//!
//! Terms:
//!
//! - A *flip* is a fault that changes one bit of a message or of a state.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits as _, Domain, Message as _, Outgoing, Process, Rounds as _};
use quorate_simulator::semantics::{RoundAdversary, RoundEngine, RoundFault, StrategyAdversary};

use crate::experiment::Experiment;
use crate::script::{Event, Lie, Message, Moment, Strategy, Target, set_of};
use crate::task::Task;

/// The most lies among which a label is looked for.
const LIES_MAX: usize = 1 << 20;

/// The most lies whose labels an error lists.
const LISTED_MAX: usize = 8;

/// Injects the faults of a script, and lets traitors follow their strategies where it has none.
pub(super) struct ScriptedAdversary<'e> {
    experiment: &'e Experiment,
    /// Chooses what the script leaves open: the lies of a strategy, and which bit of a state flips.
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

    /// Returns the events of the script that happen in a round.
    fn events(&self, round: u16) -> impl Iterator<Item = &'e Event> {
        let events = self.experiment.question.script.iter();
        events.filter(move |event| event.moment() == Some(Moment::Round(round)))
    }

    /// Fails if the task is a single run, and its time is up. The search for the worst lie may
    /// spend the whole budget, so its example is still made.
    fn check_time(&self, round: u16, last: u16) -> Result<(), String> {
        let experiment = self.experiment;
        let is_searched =
            |event: &Event| matches!(event, Event::Traitor { strategy: Strategy::Worst, .. });
        if experiment.task == Task::Run
            && experiment.is_time_up()
            && !experiment.question.script.iter().any(is_searched)
        {
            return Err(format!(
                "the time was up in round {round} of {last} (raise it with --budget)"
            ));
        }
        Ok(())
    }

    /// Returns the links on which a traitor sends nothing in a round, because it has crashed.
    fn silenced_links(&self, round: u16) -> BTreeSet<(Process, Process)> {
        let silent = self.experiment.silent_traitors();
        let mut links = BTreeSet::new();
        for event in self.experiment.question.script.iter() {
            if let Event::Crash { process, at: Moment::Round(at), .. } = *event
                && at <= round
                && silent.contains(Process(process))
            {
                // In the round of the crash, the receivers that the event lists are still reached.
                let from = Process(process);
                let reached = event.processes();
                for to in self.experiment.group.others(from) {
                    if at < round || !reached.contains(&to.0) {
                        links.insert((from, to));
                    }
                }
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
        let from = Process(message.from);
        let to = Process(message.to);
        let round = world.round();
        let honest = outgoing[from.index()].to(to);
        let domain = AnyRounds::domain(world.setup().config);

        let (lie_index, message) = world.with_lie_space(from, to, |space| match content {
            Lie::Index(index) => match space.lie(index) {
                None => Err(format!("{from} has no lie {content} for {to} in round {round}")),
                lie => Ok((Some(index.clone()), lie)),
            },
            Lie::Label(label) => {
                let candidates = || {
                    let indices = space.indices().take(LIES_MAX);
                    let declared =
                        indices.filter_map(|index| space.lie(&index).map(|lie| (Some(index), lie)));
                    let flipped = honest
                        .into_iter()
                        .flat_map(|message| with_flipped_bit(message, domain).map(|(_, lie)| lie));
                    let without_index = honest.cloned().into_iter().chain(flipped);
                    declared.chain(without_index.map(|lie| (None, lie)))
                };
                match find_label(self.experiment, label, candidates) {
                    Ok((index, lie)) => Ok((index, Some(lie))),
                    Err(labels) => {
                        let possible = listed(self.offered.get_or_init(|| labels));
                        Err(format!(
                            "{from} cannot say {label:?} to {to} in round {round}; it can say \
                             {possible}"
                        ))
                    }
                }
            }
            _ => Ok((None, None)),
        })?;
        Ok(RoundFault::Lie { from, to, message, lie_index })
    }
}

impl RoundAdversary<AnyRounds> for ScriptedAdversary<'_> {
    fn state_flips(&mut self, world: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let mut flips = self.strategist.state_flips(world);
        // The engine asks for the flips of a round before it begins that round.
        for event in self.events(world.round() + 1) {
            if let Event::Flip { process, target: Target::State, bit: Some(bit), .. } = *event {
                flips.push((Process(process), bit));
            }
        }
        flips
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let round = world.round();
        self.check_time(round, world.setup().last)?;

        let silent = self.experiment.silent_traitors();
        let silenced = self.silenced_links(round);
        let silence = |&(from, to)| RoundFault::Lie { from, to, message: None, lie_index: None };
        let mut faults = Vec::from_iter(silenced.iter().map(silence));

        let mut scripted_links = silenced.clone();
        for event in self.events(round) {
            let named = event.processes();
            let from = Process(named[0]);
            let to = Process(named[named.len() - 1]);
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
                    scripted_links.insert((from, to));
                    self.lie(world, *message, content, outgoing)?
                }
                _ => continue,
            });
        }

        // On a link for which the script has a lie, that lie overrides the traitor's strategy.
        for fault in self.strategist.faults(world, outgoing)? {
            if let RoundFault::Lie { from, to, .. } = fault
                && scripted_links.contains(&(from, to))
            {
                continue;
            }
            faults.push(fault);
        }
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
    if let Some(found) = candidates().find(|(_, lie)| by_name(lie) == label) {
        return Ok(found);
    }
    let by_number = |message: &AnyMessage| message.label(&|value| value.to_string());
    if let Some(found) = candidates().find(|(_, lie)| by_number(lie) == label) {
        return Ok(found);
    }

    let mut labels = Vec::new();
    for (_, lie) in candidates().take(LISTED_MAX) {
        let known = by_name(&lie);
        if !labels.contains(&known) {
            labels.push(known);
        }
    }
    Err(labels)
}

/// Returns labels as an error lists them.
pub(super) fn listed(labels: &[String]) -> String {
    if labels.is_empty() { "nothing".into() } else { labels.join("; ") }
}
