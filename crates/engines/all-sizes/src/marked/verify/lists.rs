//! Builds the rules, and checks that the certificate lists each state and message that they reach.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::ThresholdFact;
use quorate_threshold::voting::machine::{Audience, Datum, Effects, Machine, Reply, VariableKind};
use rustc_hash::FxHashMap;

use super::builder::{Builder, Job, Shared, Start};
use super::handlers::Handlers;
use super::rules::{
    Arithmetic, Ending, Located, MAIN, MessageKind, Move, Rules, State, Trigger, initial_content,
};
use super::step::{Path, Set, Step, ballots_of, contents_of, places, rank};
use super::voters::VoterLog;
use crate::marked::certificate::Certificate;

/// The most states, and the most messages. The lists alone would not end the search, because any
/// number of patterns can have the same text.
const STATES_MAX: usize = 500_000;
const MESSAGES_MAX: usize = 10_000;

/// The result of a step, with the ballots and the sets of its path.
struct Outcome<'a> {
    ending: Ending,
    /// The part and the flags after the step.
    flags: State,
    contents: BTreeMap<usize, Datum>,
    sends: &'a [(Audience, Datum)],
    decisions: &'a [u8],
    votes: &'a [(u64, u8)],
}

impl Outcome<'_> {
    /// Returns an outcome that nobody else can observe.
    fn silent(ending: Ending, flags: State, contents: BTreeMap<usize, Datum>) -> Self {
        Self { ending, flags, contents, sends: &[], decisions: &[], votes: &[] }
    }
}

/// Returns the rules of a machine, under the certificate's division into parts.
pub(super) fn build(
    certificate: &Certificate,
    machine: &mut dyn Machine,
    facts: Vec<ThresholdFact>,
) -> Result<Rules, String> {
    let homeless = certificate.parts.len();
    if homeless == 0 {
        return Err("the certificate has no main part".into());
    }
    if certificate.messages.values().flatten().any(|home| *home >= homeless) {
        return Err("the home of a message is not a part".into());
    }

    let rules = Rules {
        states: Vec::new(),
        part_count: homeless + 1,
        messages: BTreeMap::new(),
        moves: FxHashMap::default(),
        logs: Vec::new(),
        variables: Vec::new(),
        shared: Vec::new(),
        arithmetic: Arithmetic { thresholds: Vec::new(), facts },
        value_count: machine.value_count(),
        has_vote_without_ballot: false,
        count: 0,
    };
    let mut builder = Builder {
        certificate,
        handlers: Handlers::new(machine, &certificate.parts),
        rules,
        state_ids: FxHashMap::default(),
        log_ids: FxHashMap::default(),
        shared: BTreeMap::new(),
        new_jobs: Vec::new(),
        stale_jobs: BTreeSet::new(),
        rule_counts: BTreeMap::new(),
    };
    for part in 0..=homeless {
        builder.add_state(State { part, is_up: part == homeless, ..State::default() })?;
    }

    // Stale jobs come last, so that one repetition covers many new contents.
    let mut crashed = 0;
    loop {
        if let Some(job) = builder.new_jobs.pop() {
            builder.run(job)?;
        } else if crashed < builder.rules.states.len() {
            builder.crash(crashed)?;
            crashed += 1;
        } else if let Some(job) = builder.stale_jobs.pop_first() {
            builder.run(job)?;
        } else {
            break;
        }
    }

    let Builder { mut rules, handlers, shared, rule_counts, .. } = builder;
    rules.count += rule_counts.values().sum::<usize>();
    rules.shared = shared.keys().map(|&variable| (variable, handlers.part_of[variable])).collect();
    rules.variables = handlers.variables;
    Ok(rules)
}

/// Returns a state that has only the part and the flags of another.
fn flags_of(state: &State) -> State {
    let State { part, is_up, has_input, has_decided, .. } = *state;
    State { part, is_up, has_input, has_decided, ..State::default() }
}

impl Builder<'_> {
    /// Returns the index of a state. If it is new, checks that it is listed and plans its steps.
    fn add_state(&mut self, state: State) -> Result<usize, String> {
        if let Some(id) = self.state_ids.get(&state) {
            return Ok(*id);
        }
        let id = self.rules.states.len();
        if id >= STATES_MAX {
            return Err("there are too many states".into());
        }

        let mut texts = BTreeMap::new();
        for (index, content) in &state.contents {
            let text = self.handlers.text(content.pattern, &content.ballots)?;
            texts.insert(self.handlers.variables[*index].name.clone(), text);
        }
        let part = self.certificate.parts.get(state.part);
        if part.is_some_and(|part| !part.states.contains(&texts)) {
            return Err(format!("part {} reaches {texts:?}, which is not listed", state.part));
        }

        let mut starts = Vec::new();
        if state.is_up {
            for (pattern, message) in &self.rules.messages {
                if message.home == state.part {
                    starts.push(Start::Message(*pattern));
                }
            }
            for index in state.contents.keys() {
                if self.handlers.variables[*index].kind == VariableKind::Timer {
                    starts.push(Start::Timer(*index));
                }
            }
            if state.part == MAIN && !state.has_input {
                starts.extend((0..self.rules.value_count).map(Start::Input));
            }
        } else {
            starts.push(Start::Boot);
        }
        self.new_jobs.extend(starts.into_iter().map(|start| Job { state: id, start }));

        for (index, shared) in &mut self.shared {
            if self.handlers.part_of[*index] != state.part {
                continue;
            }
            let Some(content) = state.offer(*index, &self.handlers.variables[*index]) else {
                continue;
            };
            if shared.contents.insert(content.pattern, content).is_none() {
                self.stale_jobs.extend(&shared.readers);
            }
        }

        self.state_ids.insert(state.clone(), id);
        self.rules.states.push(state);
        Ok(id)
    }

    /// If a message is new, checks that it is listed and plans its steps.
    fn add_message(&mut self, message: &Datum) -> Result<(), String> {
        if !message.voters.is_empty() {
            return Err("a message has voters".into());
        }
        let (pattern, ballot_count) = (message.pattern, message.ballots.len());
        if self.rules.messages.contains_key(&pattern) {
            return Ok(());
        }
        if self.rules.messages.len() >= MESSAGES_MAX {
            return Err("there are too many messages".into());
        }

        let ranks: Vec<u64> = (1..=ballot_count as u64).collect();
        let text = self.handlers.text(pattern, &ranks)?;
        let Some(home) = self.certificate.messages.get(&text) else {
            return Err(format!("the message {text} can be sent, but is not listed"));
        };
        let home = home.unwrap_or(self.certificate.parts.len());
        self.rules.messages.insert(pattern, MessageKind { text, ballot_count, home });

        for (id, state) in self.rules.states.iter().enumerate() {
            if state.is_up && state.part == home {
                self.new_jobs.push(Job { state: id, start: Start::Message(pattern) });
            }
        }
        Ok(())
    }

    /// Returns the contents that a variable of another part has so far. If it gets a further one,
    /// the job is run again.
    pub(super) fn foreign_contents(&mut self, index: usize, reader: Job) -> Vec<Datum> {
        let shared = self.shared.entry(index).or_insert_with(|| {
            let (variable, part) = (&self.handlers.variables[index], self.handlers.part_of[index]);
            let states = self.rules.states.iter().filter(|state| state.part == part);
            let offers = states.filter_map(|state| state.offer(index, variable));
            let contents = offers.map(|content| (content.pattern, content)).collect();
            Shared { contents, readers: BTreeSet::new() }
        });
        shared.readers.insert(reader);
        shared.contents.values().cloned().collect()
    }

    /// Returns what a crash leaves of a part with these flags and contents.
    fn crashed(&self, flags: &State, mut contents: BTreeMap<usize, Datum>) -> Outcome<'static> {
        contents.retain(|index, _| self.handlers.variables[*index].kind == VariableKind::Durable);
        let flags = State { part: flags.part, has_input: flags.has_input, ..State::default() };
        Outcome::silent(Ending::CutShort, flags, contents)
    }

    /// Adds the rules of a crash between two steps.
    fn crash(&mut self, id: usize) -> Result<(), String> {
        let state = self.rules.states[id].clone();
        let is_homeless = state.part == self.certificate.parts.len();
        if !self.certificate.theorem.has_restarts || !state.is_up || is_homeless {
            return Ok(());
        }

        let path = Path::before(&state);
        for has_input in BTreeSet::from([false, state.has_input]) {
            let flags = State { has_input, ..flags_of(&state) };
            let outcome = self.crashed(&flags, contents_of(&state));
            self.add_rule(id, None, &path, outcome)?;
            self.rules.count += 1;
        }
        Ok(())
    }

    /// Adds the rules of one event on one state.
    fn run(&mut self, job: Job) -> Result<(), String> {
        let state = self.rules.states[job.state].clone();
        let mut contents = contents_of(&state);
        if let Start::Timer(timer) = job.start {
            contents.remove(&timer);
        }
        let step = Step { job, state, contents };

        let mut count = 0;
        for (path, reply) in self.paths(&step)? {
            if let Reply::Done(effects) = &*reply {
                count += self.add_effects(&step, &path, effects)?;
            } else if !step.is_boot() || step.state.part == MAIN {
                let (flags, contents) = (flags_of(&step.state), contents_of(&step.state));
                let outcome = Outcome::silent(Ending::Failure, flags, contents);
                self.add_rule(job.state, Some(job.start), &path, outcome)?;
                count += 1;
            }
        }
        self.rule_counts.insert(job, count);
        Ok(())
    }

    /// Adds the rule of a complete step, and those of the crashes within it. Returns their number.
    fn add_effects(
        &mut self,
        step: &Step,
        path: &Path,
        effects: &Effects,
    ) -> Result<usize, String> {
        let (mut sends, mut votes, mut decisions) = (Vec::new(), Vec::new(), Vec::new());
        if !step.is_boot() || step.state.part == MAIN {
            for (audience, message) in &effects.sends {
                if *audience == Audience::Sender && path.message.is_none() {
                    return Err("a step without a message replies".into());
                }
                let message = path.datum(message)?;
                self.add_message(&message)?;
                sends.push((*audience, message));
            }
            for &(ballot, value) in &effects.votes {
                votes.push((path.ballot(ballot)?, value));
            }
            decisions.clone_from(&effects.decisions);
        }

        if !decisions.is_empty() {
            step.require_main("decides")?;
        }
        if decisions.iter().any(|value| *value >= self.rules.value_count) {
            return Err("a step decides a value that cannot be proposed".into());
        }
        if votes.iter().any(|(ballot, _)| *ballot == 0) {
            self.rules.has_vote_without_ballot = true;
        }

        let Job { state: id, start } = step.job;
        let mut flags = flags_of(&step.state);
        flags.is_up = true;
        flags.has_input |= matches!(start, Start::Input(_));
        flags.has_decided |= !decisions.is_empty();
        let contents = self.written(step, path, &effects.writes)?;
        let silent = Outcome::silent(Ending::Complete, flags, contents);
        let outcome = Outcome { sends: &sends, decisions: &decisions, votes: &votes, ..silent };
        self.add_rule(id, Some(start), path, outcome)?;

        // Without restarts, nobody can tell such a crash from one after a step whose messages are
        // lost.
        if !self.certificate.theorem.has_restarts {
            return Ok(1);
        }
        for writes in &effects.partial_writes {
            let contents = self.written(step, path, writes)?;
            for has_input in BTreeSet::from([false, step.state.has_input]) {
                let flags = State { has_input, ..flags_of(&step.state) };
                let outcome = Outcome { votes: &votes, ..self.crashed(&flags, contents.clone()) };
                self.add_rule(id, Some(start), path, outcome)?;
            }
        }
        Ok(1 + effects.partial_writes.len())
    }

    /// Adds the state after a step, and one move for each place of c. A crash has no `start`.
    fn add_rule(
        &mut self,
        from: usize,
        start: Option<Start>,
        path: &Path,
        outcome: Outcome<'_>,
    ) -> Result<(), String> {
        let Outcome { ending, flags, contents, sends, decisions, votes } = outcome;
        let (state, ballots_after, kept) = self.normalised(flags, contents, &path.sets);

        // A handler that fails may have changed the size of a set, but nothing follows it.
        let to = if ending == Ending::Failure { from } else { self.add_state(state)? };

        let log = VoterLog { set_count: path.sets.len(), uses: path.uses.clone(), kept };
        let has_no_effect = ending == Ending::Complete
            && log.is_idle()
            && path.drawn.is_none()
            && sends.is_empty()
            && decisions.is_empty()
            && votes.is_empty();
        let log = *self.log_ids.entry(log).or_insert_with_key(|log| {
            self.rules.logs.push(log.clone());
            self.rules.logs.len() - 1
        });

        let ballots_before = ballots_of(&self.rules.states[from]);
        for c in places(&path.ballots, 0) {
            let locate = |datum: &Datum| Located::new(datum.pattern, &datum.ballots, c);
            let from = Located::new(from as u32, &ballots_before, c);
            let to = Located::new(to as u32, &ballots_after, c);
            let trigger = match (start, &path.message) {
                (_, Some(message)) => Trigger::Message(locate(message)),
                (Some(Start::Boot), _) => Trigger::Boot,
                (Some(Start::Input(value)), _) => Trigger::Input(value),
                (Some(Start::Timer(_)), _) => Trigger::Timer,
                _ => Trigger::Crash,
            };
            self.rules.moves.entry(from).or_default().insert(Move {
                trigger,
                ending,
                to,
                reads: path
                    .reads
                    .iter()
                    .map(|(index, content)| (*index, locate(content)))
                    .collect(),
                sends: sends.iter().map(|(audience, sent)| (*audience, locate(sent))).collect(),
                draw: path.drawn.map(|(_, ballot)| ballot.cmp(&c)),
                decisions: decisions.to_vec(),
                votes: votes.iter().map(|(ballot, value)| (ballot.cmp(&c), *value)).collect(),
                log,
                is_idle: has_no_effect && from == to,
            });
        }
        Ok(())
    }

    /// Numbers the ballots and the sets of a state afresh. Also returns what they were in the step.
    fn normalised(
        &self,
        mut state: State,
        mut contents: BTreeMap<usize, Datum>,
        sets: &[Set],
    ) -> (State, Vec<u64>, Vec<usize>) {
        let variables = &self.handlers.variables;
        contents.retain(|index, content| *content != initial_content(&variables[*index]));

        let mut ballots: Vec<u64> =
            contents.values().flat_map(|content| &content.ballots).copied().collect();
        ballots.sort_unstable();
        ballots.dedup();

        let mut kept = Vec::new();
        for content in contents.values_mut() {
            for ballot in &mut content.ballots {
                *ballot = rank(&ballots, *ballot);
            }
            for set in &mut content.voters {
                state.sizes.push(sets[usize::from(*set)].size);
                kept.push(usize::from(*set));
                *set = (kept.len() - 1) as u8;
            }
        }

        state.ballot_count = ballots.len() as u8;
        state.contents = contents;
        (state, ballots, kept)
    }
}
