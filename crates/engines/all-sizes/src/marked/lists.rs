//! Lists every state of every part and every message that a run of any size can have, and turns
//! each step between them into a rule.

use quorate_threshold::voting::machine::{Datum, Effects, Event, Pattern, VariableKind, Writes};
use rustc_hash::FxHashMap;

use super::certificate::BALLOT_NAMES;
use super::division::Division;
use super::effort::{Effort, Interruption, Result};
use super::executions::{Ending, Execution, Listed, Runner, SPACING, placements};
use super::handlers::Handlers;
use super::rules::{
    Content, MAIN, NOWHERE, Numbered, Ranks, Rule, Rules, Size, State, StateId, Stimulus,
};

/// The most contents of one variable. A counter or a growing container has more.
const CONTENTS_MAX: usize = 600;

/// The most ballots in one variable or message.
const DATUM_BALLOTS_MAX: usize = 4;

/// Returns the rules of the handlers. With `is_whole`, a process has only one part.
pub(super) fn rules(
    handlers: &mut Handlers<'_>,
    effort: &Effort<'_>,
    has_restarts: bool,
    is_whole: bool,
) -> Result<Rules> {
    let mut division = Division::new(is_whole);
    division.extend(handlers.machine.variables());
    loop {
        let mut lists = Lists::new(handlers, effort, &mut division, has_restarts);
        match lists.saturate() {
            Ok(()) => return Ok(lists.into_rules()),
            Err(Interruption::NewParts) => {}
            Err(interruption) => return Err(interruption),
        }
    }
}

/// The rules for one stimulus in one state.
struct Entry {
    rules: Vec<Rule>,
    /// Each variable of another part that was read, with the number of its contents at that time.
    read: Vec<(usize, usize)>,
}

/// A state whose ballots have numbers, and whose sets of voters are in registers.
#[derive(Clone)]
struct Snapshot {
    part: usize,
    is_up: bool,
    has_input: bool,
    has_decided: bool,
    contents: Vec<(usize, Datum)>,
}

impl Snapshot {
    /// Applies those of the writes that are to this part.
    fn apply(&mut self, writes: &Writes) {
        for (variable, content) in &mut self.contents {
            if let Some((_, new)) = writes.iter().find(|(written, _)| written == variable) {
                content.clone_from(new);
            }
        }
    }

    fn ballots(&self) -> Vec<u64> {
        let mut ballots = Vec::new();
        for (_, content) in &self.contents {
            ballots.extend(&content.ballots);
        }
        ballots.sort_unstable();
        ballots.dedup();
        ballots
    }
}

struct Lists<'a, 'm> {
    handlers: &'a mut Handlers<'m>,
    effort: &'a Effort<'a>,
    division: &'a mut Division,
    has_restarts: bool,

    parts: Vec<Vec<usize>>,
    states: Numbered<State>,
    /// Each pattern that is sent, with the number of its ballots.
    messages: Numbered<(Pattern, u8)>,
    /// The contents that each variable can have when another part reads it.
    listed: Vec<Vec<Listed>>,
    entries: FxHashMap<(StateId, Stimulus), Entry>,
}

impl<'a, 'm> Lists<'a, 'm> {
    fn new(
        handlers: &'a mut Handlers<'m>,
        effort: &'a Effort<'a>,
        division: &'a mut Division,
        has_restarts: bool,
    ) -> Self {
        Self {
            parts: division.parts(),
            listed: vec![Vec::new(); division.variables.len()],
            handlers,
            effort,
            division,
            has_restarts,
            states: Numbered::default(),
            messages: Numbered::default(),
            entries: FxHashMap::default(),
        }
    }

    fn saturate(&mut self) -> Result<()> {
        for part in 0..self.parts.len() {
            let initial = |variable: &usize| (*variable, self.initial(*variable));
            let contents = self.parts[part].iter().map(initial).collect();
            let blank =
                Snapshot { part, is_up: false, has_input: false, has_decided: false, contents };
            let (state, ..) = self.add_state(&blank, &[])?;
            assert_eq!(state, part, "the first states are in the order of their parts");
        }

        // A pass that computes nothing has seen all states, messages and contents.
        let mut is_complete = false;
        while !is_complete {
            is_complete = true;
            let mut state = 0;
            while state < self.states.len() {
                for stimulus in self.stimuli(state) {
                    if !self.is_up_to_date(state, stimulus) {
                        let entry = self.entry(state, stimulus)?;
                        self.entries.insert((state, stimulus), entry);
                        is_complete = false;
                    }
                }
                state += 1;
            }
        }
        Ok(())
    }

    fn initial(&self, variable: usize) -> Datum {
        Datum { pattern: self.division.variables[variable].initial, ..Datum::default() }
    }

    fn is_up_to_date(&self, state: StateId, stimulus: Stimulus) -> bool {
        let Some(entry) = self.entries.get(&(state, stimulus)) else { return false };
        entry.read.iter().all(|(variable, count)| self.listed[*variable].len() == *count)
    }

    fn stimuli(&self, id: StateId) -> Vec<Stimulus> {
        let state = &self.states[id];
        if !state.is_up {
            return vec![Stimulus::Boot];
        }

        let mut stimuli = Vec::new();
        if state.part == MAIN && !state.has_input {
            stimuli.extend((0..self.handlers.machine.value_count()).map(Stimulus::Input));
        }
        for (&variable, content) in self.parts[state.part].iter().zip(&state.contents) {
            let declared = &self.division.variables[variable];
            if declared.kind == VariableKind::Timer && content.pattern != declared.initial {
                stimuli.push(Stimulus::Timer(variable));
            }
        }
        for &(pattern, _) in &self.messages.all {
            if self.division.home(pattern) == state.part {
                stimuli.push(Stimulus::Message(pattern));
            }
        }
        if self.has_restarts {
            stimuli.push(Stimulus::Crash);
        }
        stimuli
    }

    fn snapshot(&self, id: StateId) -> Snapshot {
        let state = &self.states[id];
        let ballots =
            Vec::from_iter((1..=state.ballot_count).map(|rank| u64::from(rank) * SPACING));

        let mut contents = Vec::new();
        for (&variable, content) in self.parts[state.part].iter().zip(&state.contents) {
            let Content { pattern, voters, .. } = content.clone();
            contents.push((
                variable,
                Datum { pattern, ballots: content.ballots.select(&ballots), voters },
            ));
        }
        let State { part, is_up, has_input, has_decided, .. } = *state;
        Snapshot { part, is_up, has_input, has_decided, contents }
    }

    fn crashed(&self, mut snapshot: Snapshot) -> Snapshot {
        for (variable, content) in &mut snapshot.contents {
            if self.division.variables[*variable].kind != VariableKind::Durable {
                *content = self.initial(*variable);
            }
        }
        Snapshot { is_up: false, has_decided: false, ..snapshot }
    }

    /// Lists a state. Returns it with its ballots, and with the register of each set of voters.
    fn add_state(
        &mut self,
        snapshot: &Snapshot,
        registers: &[(Size, Option<bool>)],
    ) -> Result<(StateId, Vec<u64>, Vec<u8>)> {
        let ballots = snapshot.ballots();
        if ballots.len() > BALLOT_NAMES.len() {
            return Err(Interruption::Refused(format!(
                "a process keeps over {} ballots at once; keep only the latest of each kind",
                BALLOT_NAMES.len()
            )));
        }

        let (mut contents, mut kept) = (Vec::new(), Vec::new());
        for (variable, content) in &snapshot.contents {
            self.add_content(*variable, content, snapshot.is_up)?;

            let mut voters = Vec::new();
            for register in &content.voters {
                if kept.contains(register) {
                    let name = &self.division.variables[*variable].name;
                    let why = format!("{name} shares a set of voters; give it a set of its own");
                    return Err(Interruption::Refused(why));
                }
                voters.push(kept.len() as u8);
                kept.push(*register);
            }
            let ranks = Ranks::of(&content.ballots, &ballots);
            contents.push(Content { pattern: content.pattern, ballots: ranks, voters });
        }

        let Snapshot { part, is_up, has_input, has_decided, .. } = *snapshot;
        let sizes = kept.iter().map(|register| registers[usize::from(*register)].0).collect();
        let ballot_count = ballots.len() as u8;
        let state = State { part, is_up, has_input, has_decided, contents, ballot_count, sizes };
        Ok((self.states.number(state), ballots, kept))
    }

    /// Notes a content for the steps of other parts. Those read no volatile variable of a process
    /// that is down.
    fn add_content(&mut self, variable: usize, content: &Datum, is_up: bool) -> Result<()> {
        let declared = &self.division.variables[variable];
        let listed = Listed {
            pattern: content.pattern,
            ballot_count: content.ballots.len() as u8,
            has_voters: !content.voters.is_empty(),
        };
        let is_readable = is_up || declared.kind == VariableKind::Durable;
        if !is_readable || self.listed[variable].contains(&listed) {
            return Ok(());
        }

        let name = &declared.name;
        // A set changes in place, so the disk after only some records would have no known size.
        if listed.has_voters && declared.kind == VariableKind::Durable {
            let why = format!("{name} keeps voters on disk; count them anew after a restart");
            return Err(Interruption::Refused(why));
        }
        if content.ballots.len() > DATUM_BALLOTS_MAX {
            let why = format!("{name} holds ever more ballots; keep only the latest");
            return Err(Interruption::Refused(why));
        }
        if self.listed[variable].len() >= CONTENTS_MAX {
            return Err(Interruption::Refused(format!(
                "{name} has over {CONTENTS_MAX} values; count voters in a set, and number the \
                 attempts with ballots"
            )));
        }
        self.listed[variable].push(listed);
        Ok(())
    }

    fn add_message(&mut self, message: &Datum) -> Result<()> {
        if message.ballots.len() > DATUM_BALLOTS_MAX {
            let why = format!("a message has over {DATUM_BALLOTS_MAX} ballots");
            return Err(Interruption::Refused(why));
        }
        if self.messages.number((message.pattern, message.ballots.len() as u8)) >= CONTENTS_MAX {
            let why = format!("there are over {CONTENTS_MAX} messages; send no counter");
            return Err(Interruption::Refused(why));
        }
        Ok(())
    }

    /// Computes the rules for one stimulus in one state.
    fn entry(&mut self, source: StateId, stimulus: Stimulus) -> Result<Entry> {
        let mut before = self.snapshot(source);
        let ballots = before.ballots();
        let sizes = self.states[source].sizes.clone();
        let begin = |event| Execution::new(event, ballots.clone(), &sizes);

        let mut firsts = Vec::new();
        match stimulus {
            Stimulus::Crash => {
                let empty = begin(Event::Boot);
                let blank = blank_rule(source, stimulus, &ballots, &empty);
                return Ok(Entry {
                    rules: self.crashes(&blank, before, &empty)?,
                    read: Vec::new(),
                });
            }
            Stimulus::Boot => firsts.push(begin(Event::Boot)),
            Stimulus::Input(value) => firsts.push(begin(Event::Input(value))),
            Stimulus::Timer(timer) => {
                before.apply(&vec![(timer, self.initial(timer))]);
                firsts.push(begin(Event::Timer(timer)));
            }
            Stimulus::Message(pattern) => {
                let listed = self.messages.all.iter().find(|(known, _)| *known == pattern);
                for own in placements(&ballots, listed.expect("it has been sent").1, 0) {
                    let message = Datum { pattern, ballots: own.clone(), voters: Vec::new() };
                    let mut first = begin(Event::Message(message));
                    first.add_ballots(&own);
                    firsts.push(first);
                }
            }
        }

        let mut runner = Runner {
            handlers: self.handlers,
            effort: self.effort,
            division: self.division,
            part: before.part,
            own: &before.contents,
            listed: &self.listed,
            asked: Vec::new(),
        };
        let mut endings = Vec::new();
        for first in firsts {
            // A part without variables has nothing to boot.
            if stimulus == Stimulus::Boot && before.part == NOWHERE {
                endings.push((first, Ok(Effects::default())));
            } else {
                endings.extend(runner.complete(first)?);
            }
        }
        let read = runner.asked.iter().map(|asked| (*asked, self.listed[*asked].len())).collect();

        let mut rules = Vec::new();
        for (execution, ending) in endings {
            let blank = blank_rule(source, stimulus, &ballots, &execution);
            self.add_rules(blank, &before, &execution, ending, &mut rules)?;
        }
        Ok(Entry { rules, read })
    }

    /// Returns the rules of a crash. A crash may cut short the step of an input, even after its
    /// handler, because that step also handles the messages to the process itself. The input is
    /// then given again.
    fn crashes(&mut self, rule: &Rule, at: Snapshot, execution: &Execution) -> Result<Vec<Rule>> {
        let down = self.crashed(at);
        let mut rules = vec![self.with_target(rule.clone(), &down, execution)?];
        if down.has_input {
            let without_input = Snapshot { has_input: false, ..down };
            rules.push(self.with_target(rule.clone(), &without_input, execution)?);
        }
        Ok(rules)
    }

    fn with_target(&mut self, rule: Rule, after: &Snapshot, execution: &Execution) -> Result<Rule> {
        self.effort.spend(2)?;
        let (target, ballots, kept) = self.add_state(after, &execution.registers)?;
        Ok(Rule { target, of_target: Ranks::of(&ballots, &execution.ballots), kept, ..rule })
    }

    /// Adds the rule of a complete execution, and one for each crash between its records.
    fn add_rules(
        &mut self,
        mut rule: Rule,
        before: &Snapshot,
        execution: &Execution,
        ending: Ending,
        rules: &mut Vec<Rule>,
    ) -> Result<()> {
        // Each boot is an instance of a rule in every part, so one part can have its effects.
        let has_effects = rule.stimulus != Stimulus::Boot || before.part == MAIN;
        let effects = match ending {
            Ok(effects) => effects,
            Err(text) => {
                rules.extend(has_effects.then_some(Rule { failure: Some(text), ..rule }));
                return Ok(());
            }
        };
        let ranks = |ballots: &[u64]| Ranks::of(ballots, &execution.ballots);

        // A vote counts once it is stored, so a step that is cut short may have cast its votes.
        if has_effects {
            rule.votes
                .extend(effects.votes.iter().map(|&(ballot, value)| (value, ranks(&[ballot]))));
        }
        if self.has_restarts {
            for writes in &effects.partial_writes {
                let mut cut_short = before.clone();
                cut_short.apply(writes);
                rules.extend(self.crashes(&rule, cut_short, execution)?);
            }
        }

        if has_effects {
            for (audience, message) in &effects.sends {
                self.add_message(message)?;
                rule.sends.push((*audience, message.pattern, ranks(&message.ballots)));
            }
            rule.decisions = effects.decisions;
        }

        let mut after = Snapshot { is_up: true, ..before.clone() };
        after.apply(&effects.writes);
        after.has_input |= matches!(rule.stimulus, Stimulus::Input(_));
        after.has_decided |= !rule.decisions.is_empty();
        rules.push(self.with_target(rule, &after, execution)?);
        Ok(())
    }

    fn into_rules(mut self) -> Rules {
        let mut of_state = Vec::new();
        for state in 0..self.states.len() {
            let mut by_stimulus = Vec::new();
            for stimulus in self.stimuli(state) {
                let entry = self.entries.remove(&(state, stimulus));
                by_stimulus.push((stimulus, entry.expect("the lists are complete").rules));
            }
            of_state.push(by_stimulus);
        }

        let with_home =
            |&(pattern, count): &(Pattern, u8)| (pattern, count, self.division.home(pattern));
        Rules {
            variables: self.division.variables.clone(),
            messages: self.messages.all.iter().map(with_home).collect(),
            parts: self.parts,
            states: self.states.all,
            thresholds: self.handlers.thresholds.all.clone(),
            of_state,
            value_count: self.handlers.machine.value_count(),
        }
    }
}

/// Returns the rule of an execution, as if it had no effects. `held` are the source's ballots.
fn blank_rule(source: StateId, stimulus: Stimulus, held: &[u64], execution: &Execution) -> Rule {
    let ranks = |ballots: &[u64]| Ranks::of(ballots, &execution.ballots);
    let of_message = match &execution.call.event {
        Event::Message(message) => ranks(&message.ballots),
        _ => Ranks::default(),
    };

    let mut foreign = Vec::new();
    for (variable, content) in &execution.foreign {
        foreign.push((*variable, content.pattern, ranks(&content.ballots)));
    }

    Rule {
        stimulus,
        source,
        target: source,
        failure: None,
        ballot_count: execution.ballots.len() as u8,
        of_source: ranks(held),
        of_target: ranks(held),
        of_message,
        drawn: ranks(execution.drawn.as_slice()),
        foreign,
        counting: execution.counting.clone(),
        kept: Vec::new(),
        sends: Vec::new(),
        votes: Vec::new(),
        decisions: Vec::new(),
    }
}
