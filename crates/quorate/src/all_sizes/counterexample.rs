//! Finds a run of the real code at a size where the proof fails.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use quorate_all_sizes::{Witness, WitnessSearch, find_run};
use quorate_kernel::{Group, Value};
use quorate_trace::text::TICKS_PER_MS;

use crate::all_sizes::question::AllSizesQuestion;
use crate::all_sizes::{CheckOneSize, Violations};
use crate::error::{Error, Result};
use crate::evidence::Source;
use crate::question::{Method, Question, SEARCHED_MAX, Search};
use crate::script::{Event, Lie, Message, NEVER, Script, Strategy, Which};

/// The steps of one search that counts processes, without `budget`: a few seconds.
const WITNESS_STEPS: u64 = 60_000_000;

/// The number of sizes at which a message-passing protocol is checked, each for some seconds.
const CHECKS_MAX: u32 = 3;

/// The number of random runs for a large group on a network, and the time that the group gets after
/// them if there is no budget.
const LARGE_RUNS: u64 = 500;
const LARGE_TIME: Duration = Duration::from_secs(10);
/// The delay of every message in a scripted run of asynchronous rounds, in ticks.
const DELAY: u64 = 5_000;

/// The search for runs of one protocol.
pub(super) struct RunFinder<'a> {
    pub(super) question: &'a AllSizesQuestion,
    pub(super) check: CheckOneSize,
    /// The number of checks on a network so far.
    pub(super) checks: Cell<u32>,
}

impl RunFinder<'_> {
    fn at_size(&self, group: Group, requirements: &[String]) -> Question {
        let given = &self.question.experiment.question;
        let mut question =
            Question { search: Search::default(), budget: given.budget.clone(), ..given.bare() };
        question.subject.require =
            if self.question.is_of_quorums() { Vec::new() } else { requirements.into() };
        question.group(group)
    }

    /// Returns the violations that the judge accepts for a question about one size.
    fn ask(&self, mut question: Question) -> Result<Violations> {
        question.budget.memory.take_if(|_| question.method != Method::Check);
        (self.check)(&self.question.experiment.with(question)?)
    }

    /// Returns true if further sizes are not worth trying.
    pub(super) fn is_spent(&self) -> bool {
        let experiment = &self.question.experiment;
        experiment.deadline().map_or(self.checks.get() >= CHECKS_MAX, |_| experiment.is_time_up())
    }

    /// Searches by counting processes, and replays what that finds on the real code.
    pub(super) fn by_counting(
        &self,
        group: Group,
        requirements: &[String],
        steps: u64,
    ) -> Result<Violations> {
        let AllSizesQuestion { automaton, theorem, experiment, .. } = self.question;
        let must_stop = &|spent| spent > steps || experiment.is_time_up();
        let (faults, Group { n, f }) = (theorem.faults, group);
        let search = |requirement: &String| {
            find_run(WitnessSearch { automaton, faults, requirement, n, f, must_stop })
        };
        let Some(witness) = requirements.iter().find_map(search) else { return Ok(Vec::new()) };
        let inputs = witness.inputs.iter().map(|value| experiment.names.of(Value(*value)));
        let script =
            if experiment.network.is_some() { on_network(&witness) } else { in_rounds(&witness) };
        match self.ask(
            self.at_size(group, requirements)
                .bare()
                .method(Method::Run)
                .inputs(inputs)
                .script(script),
        ) {
            Ok(mut found) if !found.is_empty() => {
                for (_, one) in &mut found {
                    one.source = Source::Counting;
                    Arc::make_mut(&mut one.run).notes.clear();
                }
                Ok(found)
            }
            // A traitor's lies replace its honest messages, and so end if it would have halted.
            _ if experiment.network.is_some() => Ok(Vec::new()),
            other => {
                let why =
                    other.map_or_else(|error| error.to_string(), |_| "it violates nothing".into());
                Err(Error::Defect(format!(
                    "a run of the automaton at n = {n}, f = {f} is none of the code ({why})"
                )))
            }
        }
    }

    /// Looks for runs of this size that violate the requirements.
    pub(super) fn find(&self, group: Group, requirements: &[String]) -> Result<Violations> {
        let experiment = &self.question.experiment;
        let counted = self.by_counting(
            group,
            requirements,
            experiment.deadline().map_or(WITNESS_STEPS, |_| u64::MAX),
        )?;
        let is_timed = experiment.network.is_some();
        let is_small = group.n <= 4 || !is_timed && group.n <= 7 && group.f <= 1;
        // The model checker finds a simpler run, and knows what the automaton leaves out.
        if !is_small && (!counted.is_empty() || !is_timed || group.n > SEARCHED_MAX) {
            return Ok(counted);
        }
        self.checks.set(self.checks.get() + u32::from(is_timed && group.n > 2));
        let mut question = self.at_size(group, requirements);
        if !is_small {
            let swept = self.ask(question.clone().method(Method::Sweep).runs(LARGE_RUNS))?;
            if !swept.is_empty() {
                return Ok(swept);
            }
            question.budget.budget.get_or_insert(experiment.resources.elapsed() + LARGE_TIME);
        }
        match self.ask(question) {
            Ok(none) if none.is_empty() => Ok(counted),
            // A large group has too many inputs for some searches.
            Err(Error::Question { .. }) if !is_small => Ok(counted),
            checked => checked,
        }
    }
}

fn lie((from, to, label): &(u16, u16, String), which: Which) -> Event {
    let content = if label.is_empty() { Lie::Silence } else { Lie::Label(label.clone()) };
    Event::Lie { message: Message { from: *from, to: *to, which }, content }
}

fn in_rounds(witness: &Witness) -> Script {
    let silent = |&process| Event::Traitor { process, strategy: Strategy::Silent };
    let mut script: Script = witness.traitors.iter().map(silent).collect();
    for (round, played) in (1..).zip(&witness.rounds) {
        script.extend(played.lies.iter().map(|told| lie(told, Which::Round(round))));
        script.extend(
            played
                .crashes
                .iter()
                .map(|(who, reached)| Event::crash_in_round(*who, round, reached.clone())),
        );
    }
    script
}

/// Scripts asynchronous rounds: all messages take equally long, but those that are not heard never
/// arrive. Message k of a link is that of round k + 1, or the announcement of a decision.
fn on_network(witness: &Witness) -> Script {
    let (n, end) =
        (witness.inputs.len() as u16, DELAY * witness.rounds.len() as u64 + TICKS_PER_MS);
    let mut script =
        Script::from_iter([Event::Delay { min: DELAY, max: DELAY }, Event::Until(end)]);
    for (which, played) in (0..).map(Which::Number).zip(&witness.rounds) {
        let links = (0..n).flat_map(|from| (0..n).map(move |to| (from, to)));
        let unheard = links.filter(|link| {
            link.0 != link.1 && !witness.traitors.contains(&link.1) && !played.heard.contains(link)
        });
        script.extend(unheard.map(|(from, to)| Event::Deliver {
            message: Message { from, to, which },
            delays: vec![NEVER],
        }));
        script.extend(played.lies.iter().map(|told| lie(told, which)));
    }
    for process in 0..n {
        let coins =
            witness.rounds.iter().flat_map(|round| &round.coins).filter(|(who, _)| *who == process);
        let results: Vec<u32> = coins.map(|(_, coin)| u32::from(*coin)).collect();
        script.extend((!results.is_empty()).then_some(Event::Choices {
            process,
            first: 0,
            results,
        }));
    }
    script
}
