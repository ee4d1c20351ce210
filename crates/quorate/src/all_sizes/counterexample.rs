//! Finds a run of the real code at a size where the proof for all sizes fails.
//!
//! A *size* is a number n of processes with a number f of faults. The proof is about an
//! *automaton*, which describes a process that only counts messages. A failed proof is no
//! counterexample, so two searches look for one: a search of the automaton that counts the
//! processes in each state, and the ordinary check of one size. A run of the automaton is a
//! *witness*. It is reported only after the real code has repeated it as a script.
//!
//! A *script* lists the events of one run. A *traitor* is a Byzantine process, and a *lie* is what
//! it sends. An automaton is *of quorums* if it has only the sizes of the protocol's quorums, and
//! not its steps. The *judge* accepts a run as a violation only if it belongs to its question.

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
    /// Returns the question that checks these requirements at one size.
    fn at_size(&self, group: Group, requirements: &[String]) -> Question {
        let given = &self.question.experiment.question;
        let mut question =
            Question { search: Search::default(), budget: given.budget.clone(), ..given.bare() };

        // A run cannot violate a requirement on quorums, so the protocol's usual ones are checked.
        question.subject.require =
            if self.question.is_of_quorums() { Vec::new() } else { requirements.into() };
        question.group(group)
    }

    /// Returns the violations that the judge accepts for a question about one size.
    fn ask(&self, mut question: Question) -> Result<Violations> {
        // Only a check takes a limit on memory, and the other methods refuse one.
        if question.method != Method::Check {
            question.budget.memory = None;
        }
        Ok((self.check)(&self.question.experiment.with(question)?)?.violations)
    }

    /// Returns true if further sizes are not worth trying.
    pub(super) fn is_spent(&self) -> bool {
        let experiment = &self.question.experiment;
        if experiment.deadline().is_some() {
            experiment.is_time_up()
        } else {
            self.checks.get() >= CHECKS_MAX
        }
    }

    /// Searches the automaton for at most `steps` steps for each requirement, and replays the first
    /// witness on the real code. An empty result proves nothing.
    pub(super) fn by_counting(
        &self,
        group: Group,
        requirements: &[String],
        steps: u64,
    ) -> Result<Violations> {
        let AllSizesQuestion { automaton, theorem, experiment, .. } = self.question;
        let Group { n, f } = group;
        let faults = theorem.faults;
        let must_stop = &|spent| spent > steps || experiment.is_time_up();
        let search = |requirement: &String| {
            find_run(WitnessSearch { automaton, faults, requirement, n, f, must_stop })
        };
        let Some(witness) = requirements.iter().find_map(search) else { return Ok(Vec::new()) };

        let is_on_network = experiment.network.is_some();
        let inputs = witness.inputs.iter().map(|value| experiment.names.of(Value(*value)));
        let script = if is_on_network { on_network(&witness) } else { in_rounds(&witness) };
        let replay = self.at_size(group, requirements).bare().method(Method::Run);

        let why = match self.ask(replay.inputs(inputs).script(script)) {
            Ok(violations) if violations.is_empty() => "it violates nothing".to_owned(),
            Ok(mut violations) => {
                for (_, counterexample) in &mut violations {
                    counterexample.source = Source::Counting;
                    Arc::make_mut(&mut counterexample.run).notes.clear();
                }
                return Ok(violations);
            }
            Err(error) => error.to_string(),
        };

        // On a network, not every witness can be scripted: a traitor's lies replace its honest
        // messages, and so end if it would have halted. In rounds, a failed replay is our bug.
        if is_on_network {
            return Ok(Vec::new());
        }
        Err(Error::Defect(format!(
            "a run of the automaton at n = {n}, f = {f} is none of the code ({why})"
        )))
    }

    /// Looks for runs of this size that violate the requirements. An empty result proves nothing.
    pub(super) fn find(&self, group: Group, requirements: &[String]) -> Result<Violations> {
        let experiment = &self.question.experiment;
        let steps = if experiment.deadline().is_some() { u64::MAX } else { WITNESS_STEPS };
        let counted = self.by_counting(group, requirements, steps)?;

        // The model checker finds a simpler run, and knows what the automaton leaves out. So it
        // checks every small group, and a large group on a network if counting has found nothing.
        let is_on_network = experiment.network.is_some();
        let is_small = group.n <= 4 || (!is_on_network && group.n <= 7 && group.f <= 1);
        let is_worth_checking =
            is_small || (counted.is_empty() && is_on_network && group.n <= SEARCHED_MAX);
        if !is_worth_checking {
            return Ok(counted);
        }
        if is_on_network && group.n > 2 {
            self.checks.set(self.checks.get() + 1);
        }

        let mut question = self.at_size(group, requirements);
        if !is_small {
            let swept = self.ask(question.clone().method(Method::Sweep).runs(LARGE_RUNS))?;
            if !swept.is_empty() {
                return Ok(swept);
            }
            question.budget.budget.get_or_insert(experiment.resources.elapsed() + LARGE_TIME);
        }

        match self.ask(question) {
            Ok(violations) if violations.is_empty() => Ok(counted),
            // A large group has too many inputs for some searches.
            Err(Error::Question { .. }) if !is_small => Ok(counted),
            checked => checked,
        }
    }
}

/// Returns the event for a lie of a witness. An empty label means that the traitor sends nothing.
fn lie((from, to, label): &(u16, u16, String), which: Which) -> Event {
    let content = if label.is_empty() { Lie::Silence } else { Lie::Label(label.clone()) };
    Event::Lie { message: Message { from: *from, to: *to, which }, content }
}

/// Scripts synchronous rounds. A traitor sends nothing but the lies of the witness.
fn in_rounds(witness: &Witness) -> Script {
    let silent = |&process| Event::Traitor { process, strategy: Strategy::Silent };
    let mut script: Script = witness.traitors.iter().map(silent).collect();

    for (round, played) in (1..).zip(&witness.rounds) {
        for told in &played.lies {
            script.push(lie(told, Which::Round(round)));
        }
        for (process, reached) in &played.crashes {
            script.push(Event::crash_in_round(*process, round, reached.clone()));
        }
    }
    script
}

/// Scripts asynchronous rounds: all messages take equally long, but those that are not heard never
/// arrive. Message k of a link is that of round k + 1, or the announcement of a decision.
fn on_network(witness: &Witness) -> Script {
    let n = witness.inputs.len() as u16;
    let end = DELAY * witness.rounds.len() as u64 + TICKS_PER_MS;
    let mut script =
        Script::from_iter([Event::Delay { min: DELAY, max: DELAY }, Event::Until(end)]);

    for (number, played) in (0..).zip(&witness.rounds) {
        let which = Which::Number(number);
        for from in 0..n {
            for to in 0..n {
                // Only the messages to an honest process are held back.
                let arrives = from == to
                    || witness.traitors.contains(&to)
                    || played.heard.contains(&(from, to));
                if !arrives {
                    let message = Message { from, to, which };
                    script.push(Event::Deliver { message, delays: vec![NEVER] });
                }
            }
        }
        for told in &played.lies {
            script.push(lie(told, which));
        }
    }

    for process in 0..n {
        let coins =
            witness.rounds.iter().flat_map(|round| &round.coins).filter(|(who, _)| *who == process);
        let results: Vec<u32> = coins.map(|(_, coin)| u32::from(*coin)).collect();
        if !results.is_empty() {
            script.push(Event::Choices { process, first: 0, results });
        }
    }
    script
}
