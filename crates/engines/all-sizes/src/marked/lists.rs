//! Lists every state of every part and every message that a run of any size can have, and turns
//! each step between them into a rule.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::voting::machine::{Datum, Effects, Event, Party, VariableKind, Writes};
use rustc_hash::FxHashMap;
use smallvec::smallvec;

use super::Few;
use super::certificate::DATUM_BALLOTS_MAX;
use super::chains;
use super::classes::{C, Class, Places};
use super::division::Division;
use super::effort::{Effort, Interruption, Result};
use super::executions::{Execution, Outcome, OwnVariable, Runner, Source, Stock};
use super::handlers::Handlers;
use super::log_alarms::has_first_k;
use super::log_classes::Length;
use super::merging::merge_edges;
use super::rules::{
    Content, ContentId, Counting, Edge, Ending, Entries, Flags, MAIN, MessageId, NOWHERE, Numbered,
    Rule, RuleId, Rules, Size, State, StateId, Stimulus,
};

/// The most contents of one variable, and the most messages. A counter or a growing container has
/// more.
const CONTENTS_MAX: usize = 2_000;

/// The most logs and indices in one variable or message.
const DATUM_HANDLES_MAX: usize = 4;

/// Returns the rules of the handlers. With `is_whole`, a process has only one part.
pub(super) fn rules(
    handlers: &mut Handlers<'_>,
    effort: &Effort<'_>,
    has_restarts: bool,
    is_whole: bool,
) -> Result<Rules> {
    assert!(is_whole || !handlers.machine.has_log(), "a process with a log has one part");
    let mut division = Division::new(is_whole);
    division.extend(handlers.machine.variables());
    loop {
        let mut lists = Lists::new(handlers, effort, &mut division, has_restarts);
        match lists.saturate() {
            Ok(()) => {
                let mut rules = lists.into_rules()?;
                if rules.has_log {
                    merge_edges(&mut rules, effort)?;
                }
                return Ok(rules);
            }
            Err(Interruption::NewParts) => {}
            Err(interruption) => return Err(interruption),
        }
    }
}

/// The rules for one stimulus in all states that agree in what its steps ask for.
struct Batch {
    rules: Vec<RuleId>,
    /// The lists that the steps have taken data from, each with its length at that time.
    sources: BTreeMap<Source, usize>,
}

/// The batches whose steps have asked for the same variables of their part.
struct Memo {
    /// The indices of those variables in the part.
    read: BTreeSet<usize>,
    batches: FxHashMap<Vec<Option<ContentId>>, Rc<Batch>>,
}

/// The batch of one stimulus in one state, and its edges from that state.
type Expansion = (Rc<Batch>, Vec<Edge>);

struct Lists<'a, 'm> {
    handlers: &'a mut Handlers<'m>,
    effort: &'a Effort<'a>,
    division: &'a mut Division,
    has_restarts: bool,

    parts: Vec<Vec<usize>>,
    stock: Stock,
    /// The content of each variable before the first boot.
    initial: Vec<ContentId>,
    states: Numbered<State>,
    messages: Numbered<Class>,
    rules: Numbered<Rule>,

    memos: FxHashMap<(usize, Stimulus), Vec<Memo>>,
    /// For each state, each stimulus that has been run in it.
    expansions: Vec<BTreeMap<Stimulus, Expansion>>,
}

impl<'a, 'm> Lists<'a, 'm> {
    fn new(
        handlers: &'a mut Handlers<'m>,
        effort: &'a Effort<'a>,
        division: &'a mut Division,
        has_restarts: bool,
    ) -> Self {
        let mut stock = Stock::default();
        let mut initial = Vec::new();
        for variable in &division.variables {
            let class = Class::of(&Datum { pattern: variable.initial, ..Datum::default() }, &[]);
            initial.push(stock.contents.number(Content { class, sizes: Few::new() }));
            stock.readable.push(Numbered::default());
        }

        Self {
            parts: division.parts(),
            handlers,
            effort,
            division,
            has_restarts,
            stock,
            initial,
            states: Numbered::default(),
            messages: Numbered::default(),
            rules: Numbered::default(),
            memos: FxHashMap::default(),
            expansions: Vec::new(),
        }
    }

    fn saturate(&mut self) -> Result<()> {
        for part in 0..self.parts.len() {
            let contents =
                self.parts[part].iter().map(|variable| self.initial[*variable]).collect();
            let state = self.add_state(&State { part, flags: Flags::default(), contents })?;
            assert_eq!(state, part, "the first states are in the order of their parts");
        }

        // Stale batches wait until nothing else is new, so that one repetition covers much.
        loop {
            while self.expand_states()? {}
            if !self.forget_stale_batches() {
                return Ok(());
            }
        }
    }

    /// Runs each stimulus in each state in which it has not been run. Returns false if there is
    /// none.
    fn expand_states(&mut self) -> Result<bool> {
        let mut has_expanded = false;
        let mut state = 0;
        while state < self.states.len() {
            let stimuli = self.stimuli(state);
            if stimuli.len() > self.expansions[state].len() {
                has_expanded = true;
                self.expand_state(state, stimuli)?;
            }
            state += 1;
        }
        Ok(has_expanded)
    }

    fn expand_state(&mut self, state: StateId, stimuli: Vec<Stimulus>) -> Result<()> {
        for stimulus in stimuli {
            if self.expansions[state].contains_key(&stimulus) {
                continue;
            }
            match self.expand(state, stimulus) {
                Err(Interruption::NewHome) => {
                    // What the message has caused so far stays listed, but no edge leads to it.
                    let (messages, division) = (&self.messages, &self.division);
                    self.expansions[state].retain(|stimulus, _| match *stimulus {
                        Stimulus::Message(id) => division.home(messages[id].pattern) == NOWHERE,
                        _ => true,
                    });
                    return Ok(());
                }
                result => result?,
            }
        }
        Ok(())
    }

    /// Forgets the batches whose sources have grown. Returns false if there is none.
    fn forget_stale_batches(&mut self) -> bool {
        let is_fresh = |batch: &Batch| {
            batch.sources.iter().all(|(source, count)| self.stock.count(*source) == *count)
        };

        let mut has_forgotten = false;
        for memo in self.memos.values_mut().flatten() {
            memo.batches.retain(|_, batch| is_fresh(batch));
        }
        for expansions in &mut self.expansions {
            let count = expansions.len();
            expansions.retain(|_, (batch, _)| is_fresh(batch));
            has_forgotten |= expansions.len() < count;
        }
        has_forgotten
    }

    fn stimuli(&self, id: StateId) -> Vec<Stimulus> {
        let state = &self.states[id];
        if !state.flags.is_up {
            return vec![Stimulus::Boot];
        }

        let mut stimuli = Vec::new();
        if state.part == MAIN && !state.flags.has_input {
            stimuli.extend((0..self.handlers.machine.value_count()).map(Stimulus::Input));
        }
        for (&variable, &content) in self.parts[state.part].iter().zip(&state.contents) {
            let is_timer = self.division.variables[variable].kind == VariableKind::Timer;
            if is_timer && content != self.initial[variable] {
                stimuli.push(Stimulus::Timer(variable));
            }
        }
        for (message, class) in self.messages.all.iter().enumerate() {
            if self.division.home(class.pattern) == state.part {
                stimuli.push(Stimulus::Message(message));
            }
        }
        if self.has_restarts {
            stimuli.push(Stimulus::Crash);
        }
        stimuli
    }

    /// Finds the edges of one stimulus in one state, and lists their targets.
    fn expand(&mut self, source: StateId, stimulus: Stimulus) -> Result<()> {
        let mut before = self.states[source].clone();
        if let Stimulus::Timer(timer) = stimulus {
            let index = self.parts[MAIN].iter().position(|variable| *variable == timer);
            before.contents[index.expect("the main part has the timers")] = self.initial[timer];
        }

        let batch = self.batch(&before, stimulus)?;
        self.effort.spend(1 + batch.rules.len() as u64 / 4)?;
        let mut edges = Vec::with_capacity(batch.rules.len());
        let mut after = before.clone();
        for &rule in &batch.rules {
            after.flags = before.flags;
            after.contents.copy_from_slice(&before.contents);
            self.apply(&self.rules[rule], &mut after);
            let target =
                if after == self.states[source] { source } else { self.add_state(&after)? };
            edges.push(Edge { rule, target });

            // A crash may cut short the step of an input, even after its handler, because that step
            // also handles the messages to the process itself. The input is then given again.
            if self.rules[rule].ending == Ending::Crash && before.flags.has_input {
                after.flags.has_input = true;
                edges.push(Edge { rule, target: self.add_state(&after)? });
            }
        }
        self.expansions[source].insert(stimulus, (batch, edges));
        Ok(())
    }

    /// Turns a state into the one after a rule. After a crash, that has had no input.
    fn apply(&self, rule: &Rule, after: &mut State) {
        for &(index, content) in &rule.writes {
            after.contents[index] = content;
        }

        if rule.ending == Ending::Complete {
            after.flags.is_up = true;
            after.flags.has_input |= matches!(rule.stimulus, Stimulus::Input(_));
            after.flags.has_decided |= !rule.decisions.is_empty();
        }
        if rule.ending != Ending::Crash {
            return;
        }

        for (&variable, content) in self.parts[after.part].iter().zip(&mut after.contents) {
            if !self.division.variables[variable].kind.survives_crash() {
                *content = self.initial[variable];
            }
        }
        after.flags = Flags::default();
    }

    fn add_state(&mut self, state: &State) -> Result<StateId> {
        if let Some(id) = self.states.known_number(state) {
            return Ok(id);
        }
        let id = self.states.number(state.clone());
        self.expansions.push(BTreeMap::new());
        self.effort.spend(2)?;

        // The steps of other parts read no volatile variable of a process that is down.
        for (&variable, &content) in self.parts[state.part].iter().zip(&state.contents) {
            let declared = &self.division.variables[variable];
            if !state.flags.is_up && !declared.kind.survives_crash() {
                continue;
            }
            if self.stock.readable[variable].number(content) >= CONTENTS_MAX {
                return Err(Interruption::Refused(format!(
                    "{} has over {CONTENTS_MAX} values; count voters in a set, and number the \
                     attempts with ballots",
                    declared.name
                )));
            }
        }
        Ok(id)
    }

    /// Returns what a batch depends on: the variables that were `read`, and those with voters,
    /// because their sets have the first registers.
    fn key(&self, state: &State, read: &BTreeSet<usize>) -> Vec<Option<ContentId>> {
        let mut key = Vec::with_capacity(state.contents.len());
        for (index, &content) in state.contents.iter().enumerate() {
            let has_voters = !self.stock.contents[content].sizes.is_empty();
            key.push((has_voters || read.contains(&index)).then_some(content));
        }
        key
    }

    fn batch(&mut self, state: &State, stimulus: Stimulus) -> Result<Rc<Batch>> {
        for memo in self.memos.get(&(state.part, stimulus)).into_iter().flatten() {
            if let Some(batch) = memo.batches.get(&self.key(state, &memo.read)) {
                return Ok(Rc::clone(batch));
            }
        }

        let (batch, read) = self.run(state, stimulus)?;
        let batch = Rc::new(batch);
        let key = self.key(state, &read);
        let memos = self.memos.entry((state.part, stimulus)).or_default();
        let index = memos.iter().position(|memo| memo.read == read).unwrap_or(memos.len());
        if index == memos.len() {
            memos.push(Memo { read, batches: FxHashMap::default() });
        }
        memos[index].batches.insert(key, Rc::clone(&batch));
        Ok(batch)
    }

    /// Runs the handler of a stimulus. Also returns the variables of the part that it has read.
    fn run(&mut self, state: &State, stimulus: Stimulus) -> Result<(Batch, BTreeSet<usize>)> {
        let (mut own, mut sizes) = (Vec::new(), Vec::new());
        for (&variable, &content) in self.parts[state.part].iter().zip(&state.contents) {
            let first = sizes.len() as u8;
            sizes.extend(&self.stock.contents[content].sizes);
            let registers = (first..sizes.len() as u8).collect();
            own.push(OwnVariable { variable, content, registers });
        }

        let events = match stimulus {
            Stimulus::Boot | Stimulus::Crash => vec![Event::Boot],
            Stimulus::Input(value) => vec![Event::Input(value)],
            Stimulus::Timer(timer) => vec![Event::Timer(timer)],
            Stimulus::Message(id) => self.messages[id].data(&[]).map(Event::Message).collect(),
            Stimulus::AnyOf(_) => unreachable!("edges are merged once the lists are complete"),
        };
        let [event] = <[Event; 1]>::try_from(events).expect("a datum alone has one numbering");
        let logs = match stimulus {
            Stimulus::Message(id) => &self.messages[id].logs[..],
            _ => &[],
        };
        let first = Execution::new(event, logs, &sizes);

        let mut runner = Runner {
            handlers: self.handlers,
            effort: self.effort,
            division: self.division,
            stock: &mut self.stock,
            part: state.part,
            own: &own,
            read: BTreeSet::new(),
            sources: BTreeMap::new(),
        };
        // A crash has no handler, and a part without variables has nothing to boot.
        let is_empty_boot = stimulus == Stimulus::Boot && state.part == NOWHERE;
        let outcomes = if stimulus == Stimulus::Crash || is_empty_boot {
            vec![(first, Ok(Effects::default()))]
        } else {
            runner.complete(first)?
        };
        let Runner { read, sources, .. } = runner;

        let mut rules = BTreeSet::new();
        for (execution, outcome) in outcomes {
            self.effort.spend(1)?;
            rules.extend(self.rules_of(state.part, stimulus, &own, &execution, outcome)?);
        }
        Ok((Batch { rules: rules.into_iter().collect(), sources }, read))
    }

    /// Returns the rule of a complete execution, and one for each crash between its records.
    fn rules_of(
        &mut self,
        part: usize,
        stimulus: Stimulus,
        own: &[OwnVariable],
        execution: &Execution,
        outcome: Outcome,
    ) -> Result<Few<RuleId>> {
        // Each boot is an instance of a rule in every part, so one part can have its effects.
        let has_effects = stimulus != Stimulus::Boot || part == MAIN;
        let mut rule = blank_rule(stimulus, execution, has_effects);
        let effects = match outcome {
            _ if stimulus == Stimulus::Crash => {
                return Ok(smallvec![self.rules.number(Rule { ending: Ending::Crash, ..rule })]);
            }
            Ok(effects) => effects,
            Err(text) if has_effects => {
                let failure = Rule { ending: Ending::Failure(text), ..rule };
                return Ok(smallvec![self.rules.number(failure)]);
            }
            Err(_) => return Ok(Few::new()),
        };

        // A step that is cut short may have had its outputs.
        if has_effects {
            rule.votes.extend(effects.votes.iter().map(|&(ballot, value)| (value, ballot.cmp(&C))));
            for &(term, leadership) in &effects.leads {
                rule.leads.push((leadership, (term != 0).then(|| term.cmp(&C))));
            }
            rule.decisions = effects.decisions.into();

            for commit in &effects.commits {
                let chain = execution.chain(commit.chain);
                if chain.length > Length::Short {
                    rule.log_effects.committed.push(chain);
                    rule.log_effects.decisive.extend(commit.is_decisive.then_some(chain));
                    rule.log_effects.commits_early |= commit.term.is_some_and(|term| term < C);
                }
            }
            for entry in &effects.applied {
                let ballot = entry.counted_in.filter(|ballot| *ballot != 0);
                let chain = chains::of_entry(entry.is_marked, ballot.map(|ballot| ballot.cmp(&C)));
                rule.log_effects.committed.push(chain);
                rule.log_effects.decisive.extend(ballot.map(|_| chain));
            }
            rule.log_effects.has_incomplete_log =
                effects.logs.iter().any(|log| !has_first_k(execution.chain(*log)));
        }

        let mut all = Few::new();
        let partial_writes = if self.has_restarts { &effects.partial_writes[..] } else { &[] };
        for stored in partial_writes {
            // Nothing is applied before all records are stored. A leader that counts its own copy
            // in this step would else seem to have counted one that it has lost.
            let mut torn = Rule { ending: Ending::Crash, ..rule.clone() };
            torn.log_effects.committed.clear();
            torn.log_effects.decisive.clear();
            torn.log_effects.commits_early = false;
            self.add_writes(&mut torn, own, execution, stored)?;
            all.push(self.rules.number(torn));
        }

        self.add_writes(&mut rule, own, execution, &effects.writes)?;
        for (audience, message) in effects.sends.iter().filter(|_| has_effects) {
            rule.sends.push((*audience, self.add_message(message, execution)?));
        }
        all.push(self.rules.number(rule));
        Ok(all)
    }

    /// Gives a rule those of the writes that are to its part, and the sets of voters after it.
    fn add_writes(
        &mut self,
        rule: &mut Rule,
        own: &[OwnVariable],
        execution: &Execution,
        writes: &Writes,
    ) -> Result<()> {
        for (index, OwnVariable { variable, content, registers }) in own.iter().enumerate() {
            // A set changes in place, so its variable changes even without a write.
            let (class, registers) = match writes.iter().find(|(written, _)| written == variable) {
                Some((_, datum)) => (Class::of(datum, &execution.logs), &datum.voters),
                None if registers.is_empty() => continue,
                None => (self.stock.contents[*content].class.clone(), registers),
            };

            let declared = &self.division.variables[*variable];
            let name = &declared.name;
            if !registers.is_empty() && declared.kind.survives_crash() {
                let why = format!("{name} keeps voters on disk; count them anew after a restart");
                return Err(Interruption::Refused(why));
            }
            if usize::from(class.places.count()) > DATUM_BALLOTS_MAX {
                let why = format!("{name} holds ever more ballots; keep only the latest");
                return Err(Interruption::Refused(why));
            }

            if class.logs.len() > DATUM_HANDLES_MAX {
                let why = format!("{name} holds ever more logs or indices; keep only the latest");
                return Err(Interruption::Refused(why));
            }

            let mut sizes = Few::new();
            for register in registers {
                if rule.kept.contains(register) {
                    let why = format!("{name} shares a set of voters; give it a set of its own");
                    return Err(Interruption::Refused(why));
                }
                rule.kept.push(*register);

                // Termination needs the sizes. With a log they would only multiply the states.
                let size = execution.registers[usize::from(*register)].size;
                sizes.push(if self.handlers.machine.has_log() { Size::Unknown } else { size });
            }
            rule.writes.push((index, self.stock.contents.number(Content { class, sizes })));
        }

        if rule.ending == Ending::Crash {
            rule.kept.clear();
        }
        let before = own.iter().flat_map(|variable| &variable.registers);
        rule.keeps_voters = rule.counting.is_empty() && rule.kept.iter().eq(before);
        Ok(())
    }

    fn add_message(&mut self, message: &Datum, execution: &Execution) -> Result<MessageId> {
        if message.ballots.len() > DATUM_BALLOTS_MAX {
            let why = format!("a message has over {DATUM_BALLOTS_MAX} ballots");
            return Err(Interruption::Refused(why));
        }
        if message.logs.len() > DATUM_HANDLES_MAX {
            let why = format!("a message has over {DATUM_HANDLES_MAX} logs and indices");
            return Err(Interruption::Refused(why));
        }

        let id = self.messages.number(Class::of(message, &execution.logs));
        if id >= CONTENTS_MAX {
            let why = format!("there are over {CONTENTS_MAX} messages; send no counter");
            return Err(Interruption::Refused(why));
        }
        Ok(id)
    }

    /// Returns for each entry of a family those that may be at most as high in an order.
    fn at_most(&mut self, family: u32, order: u32) -> Result<Vec<Entries>> {
        let classes = &self.stock.entries[&family].all;
        let mut table = vec![0; classes.len()];
        for (highest, lower) in classes.iter().zip(&mut table) {
            let high = highest.data(&[]).next().expect("a datum has a numbering");
            for (index, class) in classes.iter().enumerate() {
                for low in class.data(&high.ballots) {
                    if self.handlers.is_at_most(order, &low, &high, self.effort)? {
                        *lower |= 1 << index;
                    }
                }
            }
        }
        Ok(table)
    }

    fn into_rules(mut self) -> Result<Rules> {
        let mut orders = BTreeSet::new();
        for counting in self.rules.all.iter().flat_map(|rule| &rule.counting) {
            if let Counting::Selects(selection) = counting {
                orders.insert((selection.family, selection.order));
            }
        }
        let mut at_most = FxHashMap::default();
        for (family, order) in orders {
            at_most.insert((family, order), self.at_most(family, order)?);
        }

        let mut edges = Vec::new();
        for expansions in self.expansions {
            edges.push(expansions.into_values().flat_map(|(_, edges)| edges).collect());
        }

        Ok(Rules {
            variables: self.division.variables.clone(),
            parts: self.parts,
            contents: self.stock.contents.all,
            states: self.states.all,
            homes: self
                .messages
                .all
                .iter()
                .map(|class| self.division.home(class.pattern))
                .collect(),
            messages: self.messages.all,
            unions: Vec::new(),
            thresholds: self.handlers.thresholds.all.clone(),
            rules: self.rules.all,
            edges,
            at_most,
            has_epochs: self.handlers.has_epochs,
            has_leaders: self.handlers.has_leaders,
            has_log: self.handlers.machine.has_log(),
            has_marked_slot: self.handlers.machine.has_marked_slot(),
            value_count: self.handlers.machine.value_count(),
        })
    }
}

/// Returns the rule of an execution, as if it changed nothing. The voters of a boot belong to the
/// part that has its effects.
fn blank_rule(stimulus: Stimulus, execution: &Execution, has_effects: bool) -> Rule {
    let highest: Ordering = Places::of(&execution.ballots).highest();
    Rule {
        stimulus,
        ending: Ending::Complete,
        writes: Few::new(),
        foreign: execution.foreign.iter().map(|(variable, id, _)| (*variable, *id)).collect(),
        is_owner: execution.is_owner[Party::Itself as usize],
        is_sender_owner: execution.is_owner[Party::Sender as usize],
        drawn: execution.drawn.map(|ballot| ballot.cmp(&C)),
        highest,
        counting: if has_effects { execution.counting.clone() } else { Few::new() },
        kept: Few::new(),
        keeps_voters: false,
        sends: Vec::new(),
        votes: Vec::new(),
        leads: Vec::new(),
        decisions: Few::new(),
        log_effects: execution.log_effects.clone(),
    }
}
