//! Lists every state of every [part](super::parts) that any run can have, and all steps from those.
//!
//! A *pattern* is a message whose ballots are numbered by their rank. Each pattern that is ever
//! sent is delivered in each combination of part states, with its ballots in every order among
//! theirs. So the lists have all that any delays, losses, duplicates, timeouts and restarts can
//! lead to. Each result of each step becomes a [rule](super::rules).

use std::collections::BTreeSet;

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::engine::{has_other_ballots, renumbering};
use quorate_kernel::{Footprint, Problem, Process, Protocol};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::parts::{MAIN_PART, PartStateId, Parts, Ranks, ranks_among};
use super::progress::Progress;
use super::rules::{Ranked, Rule, Situation, Stimulus};
use super::{Failure, Result};
use crate::network::model::transition::InternedKind;
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::CachedTransition;
use crate::network::protocol::{ObservableEvent, ProcessEvent};
use crate::network::question::termination::TerminationObstacle;
use crate::network::saturation::items::{Item, ItemId};
use crate::network::saturation::layers::division::{FIELDS, INPUTS, OUTPUTS};
use crate::network::saturation::layers::numbering::{
    NOW, around, by_rank, from_rank, old, placements, product, rank_of, union,
};
use crate::network::saturation::layers::parts::{Variables, each_variable, timer_variables};
use crate::network::saturation::layers::system::Datum;
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_steps::NodeId;

/// The most ballots in one message.
const MESSAGE_BALLOTS_MAX: usize = 4;

/// An event in a combination of part states, with numbers for all ballots.
struct Trial {
    node: NodeId,
    event: u32,
    /// The ballots that [`Rule::given`] lists.
    given: Vec<u64>,
    /// All ballots, sorted. They include [`NOW`] if the step is to draw that.
    ballots: Vec<u64>,
}

/// What the outputs of a step mean for termination.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outputs {
    Nothing,
    Decision,
    Panic,
}

pub(super) struct Lists<'q> {
    pub(super) parts: Parts<'q>,
    /// For a process, a part, and whether the process is up: the states that have been reached.
    reached: FxHashMap<(Process, usize, bool), IndexSet<PartStateId, FxBuildHasher>>,
    /// For each stimulus of each process, the sorted parts that its steps touch.
    stimuli: IndexMap<(Process, Stimulus), Vec<usize>, FxBuildHasher>,
    /// The rules for an index into `stimuli`, and a state of each of those parts.
    table: FxHashMap<(usize, Vec<PartStateId>), Vec<Rule>>,
    pub(super) progress: Progress,
    /// The variables of which a step reports all that it may read, and not those that it does.
    untraced: Variables,
    /// Whether some step has ended in a panic. No rule follows such a step.
    pub(super) has_panic: bool,
    /// The protocol's own rules that have fired, as bits.
    pub(super) fired_rules: u64,
}

impl<'q> Lists<'q> {
    /// Returns empty lists.
    pub(super) fn new(parts: Parts<'q>) -> Self {
        let question = parts.system.blueprint.question;
        let mut untraced = 0;
        let variables = AnyProtocol::variables(question.config, Process(0));
        for (variable, bit) in variables.iter().zip(each_variable(FIELDS)) {
            if !variable.is_traced {
                untraced |= bit;
            }
        }

        Self {
            progress: Progress::new(&parts.system),
            parts,
            reached: FxHashMap::default(),
            stimuli: IndexMap::default(),
            table: FxHashMap::default(),
            untraced,
            has_panic: false,
            fired_rules: 0,
        }
    }

    /// Completes the lists. It begins again whenever the division into parts changes.
    pub(super) fn saturate(&mut self) -> Result<()> {
        loop {
            match self.saturate_with_these_parts() {
                Err(Failure::NewParts) => {}
                result => return result,
            }
            self.reached.clear();
            self.stimuli.clear();
            self.table.clear();
            self.progress = Progress::new(&self.parts.system);
            self.has_panic = false;
        }
    }

    fn saturate_with_these_parts(&mut self) -> Result<()> {
        for process in self.parts.system.blueprint.question.group.processes() {
            self.add_blank_disks(process)?;
        }

        // A round that computes nothing has seen the rules of every combination.
        let mut is_complete = false;
        while !is_complete {
            is_complete = true;
            let mut index = 0;
            while index < self.stimuli.len() {
                match self.add_missing_rules(index) {
                    Ok(has_added) => is_complete &= !has_added,
                    Err(Failure::TouchesMore) => is_complete = false,
                    Err(failure) => return Err(failure),
                }
                index += 1;
            }
        }
        Ok(())
    }

    /// Adds the disk of a process before its first boot, once for each of its queues of inputs.
    fn add_blank_disks(&mut self, process: Process) -> Result<()> {
        let start = self.parts.system.start(process.0);
        let mut blank = self.parts.system.local_state(start).clone();
        for config in 0..self.parts.system.blueprint.question.initial_configs.len() as u16 {
            let classes = &self.parts.system.graph.interner.config_classes;
            blank.initial_config = classes.representative(process, config);
            let node = self.parts.intern_node(blank.clone());
            for part in 0..self.parts.count() {
                let disk = self.parts.state_in(node, part, false)?;
                self.reach(disk)?;
            }
        }

        // A boot in Rust does not report what it reads, so a boot gets all parts.
        self.add_stimulus(process, Stimulus::Boot, Variables::MAX);
        self.add_stimulus(process, Stimulus::Input, INPUTS);
        Ok(())
    }

    /// Lists a stimulus whose steps touch at least these variables.
    fn add_stimulus(&mut self, process: Process, stimulus: Stimulus, variables: Variables) {
        let parts = self.parts.with_any_of(variables);
        self.stimuli.entry((process, stimulus)).or_insert(parts);
    }

    fn has_restarts(&self) -> bool {
        self.parts.system.blueprint.question.scope.restarts > 0
    }

    /// Lists a part state, its timers, and what a crash leaves of it.
    fn reach(&mut self, id: PartStateId) -> Result<()> {
        let state = self.parts.state(id);
        let (process, is_up) =
            (self.parts.local_state(state.node).process, self.parts.is_up(state.node));
        if !self.reached.entry((process, state.part, is_up)).or_default().insert(id) || !is_up {
            return Ok(());
        }

        let interned = self.parts.interned(state.node);
        if !self.parts.system.graph.interner.infos[interned as usize].actions.is_empty() {
            return Err(TerminationObstacle::HasActions.into());
        }
        for timer in each_variable(self.parts.running_timers(state.node).into()) {
            let timer = timer as u64;
            self.add_stimulus(process, Stimulus::Timer(timer), timer_variables(timer));
        }
        if self.has_restarts() {
            let disk = self.parts.disk_of(id)?;
            self.reach(disk)?;
        }
        Ok(())
    }

    /// Returns the states that a part can have while its process is up, or while it is down.
    pub(super) fn states_of(&self, process: Process, part: usize, is_up: bool) -> Vec<PartStateId> {
        self.reached.get(&(process, part, is_up)).into_iter().flatten().copied().collect()
    }

    /// Returns true if a part of a process can have this state while the process is up.
    pub(super) fn is_reached(&self, process: Process, id: PartStateId) -> bool {
        let states = self.reached.get(&(process, self.parts.state(id).part, true));
        states.is_some_and(|states| states.contains(&id))
    }

    /// Returns the number of all part states.
    pub(super) fn state_count(&self) -> usize {
        self.reached.values().map(IndexSet::len).sum()
    }

    /// Returns the parts that the steps on a stimulus touch. The stimulus must be listed.
    pub(super) fn parts_for(&self, process: Process, stimulus: Stimulus) -> &[usize] {
        &self.stimuli[&(process, stimulus)]
    }

    /// Returns the main part of a process, and all parts that a step on one of its timers touches.
    pub(super) fn parts_for_timers(&self, process: Process) -> BTreeSet<usize> {
        let mut parts = BTreeSet::from([MAIN_PART]);
        for ((who, stimulus), touched) in &self.stimuli {
            if *who == process && matches!(stimulus, Stimulus::Timer(_)) {
                parts.extend(touched);
            }
        }
        parts
    }

    /// Returns the rules of a situation, which has one reached state for each of those parts.
    pub(super) fn of(&self, Situation { process, stimulus, states }: Situation<'_>) -> &[Rule] {
        let index = self.stimuli.get_index_of(&(process, stimulus)).expect("it is listed");
        &self.table[&(index, states.to_vec())]
    }

    /// Returns the receiver of the messages of a pattern.
    pub(super) fn receiver(&self, pattern: ItemId) -> Process {
        let Item::Message { to, .. } = *self.parts.system.item(pattern) else {
            unreachable!("a pattern is a message")
        };
        Process(to)
    }

    /// Computes the rules of the stimulus with this index for each combination that has none yet.
    /// Returns true if there was one.
    fn add_missing_rules(&mut self, index: usize) -> Result<bool> {
        let (&(process, stimulus), parts) = self.stimuli.get_index(index).expect("it is listed");
        let is_up = stimulus != Stimulus::Boot;
        let choices =
            Vec::from_iter(parts.iter().map(|part| self.states_of(process, *part, is_up)));

        // The work comes first, because the list of all combinations could fill the memory.
        let count =
            choices.iter().fold(1u64, |count, states| count.saturating_mul(states.len() as u64));
        self.parts.system.graph.work.spend(count.min(1 << 40) * Work::STATE)?;

        let mut has_added = false;
        for states in product::<PartStateId>(&choices) {
            let key = (index, states);
            if !self.table.contains_key(&key) {
                let rules = self.rules_of(Situation { process, stimulus, states: &key.1 })?;
                self.table.insert(key, rules);
                has_added = true;
            }
        }
        Ok(has_added)
    }

    /// Runs the handler of a situation for every order of its ballots.
    fn rules_of(&mut self, situation: Situation<'_>) -> Result<Vec<Rule>> {
        let whose = (situation.process, situation.stimulus != Stimulus::Boot);
        let mut rules = Vec::new();
        for combination in self.parts.combinations(whose, situation.states)? {
            let node = combination.node;
            let held = Vec::from_iter(combination.ranks.iter().map(|rank| old((*rank).into())));
            for (event, received) in self.events(situation, node) {
                let given = [&held[..], &received].concat();
                let trial = Trial { node, event, ballots: union([&given[..]]), given };
                if !self.add_rules(situation, &trial, &mut rules)? {
                    continue;
                }

                // A run may give the handler any ballot above the one that it has named.
                for place in 0..=2 * trial.ballots.len() {
                    let drawing = self.with_draw_at(&trial, place as u64);
                    self.add_rules(situation, &drawing, &mut rules)?;
                }
            }
        }
        Ok(rules)
    }

    /// Returns the events that a stimulus can be in a node, each with the ballots of its message.
    fn events(&mut self, situation: Situation<'_>, node: NodeId) -> Vec<(u32, Vec<u64>)> {
        let interned = self.parts.interned(node);
        let system = &mut self.parts.system;
        let interner = &mut system.graph.interner;
        let info = interner.info_of(interned);

        let mut events = Vec::new();
        match situation.stimulus {
            Stimulus::Boot => {
                let restart = ProcessEvent::Restart { who: situation.process };
                events.push((interner.intern_event(restart), Vec::new()));
            }
            Stimulus::Input => events.extend(info.request.map(|request| (request, Vec::new()))),
            Stimulus::Timer(bit) => {
                for &event in &info.timers {
                    if let ProcessEvent::Timer { timer, .. } = &interner.events[event as usize]
                        && interner.timer_bit(timer) == bit
                    {
                        events.push((event, Vec::new()));
                    }
                }
            }
            Stimulus::Message(pattern) => {
                let count = system.ballots(Datum::Item(pattern)).len();
                for received in placements(count, &system.ballots_of_node(node)) {
                    let message = system.renumber(Datum::Item(pattern), from_rank(&received));
                    let Item::Message { event, .. } = *system.item(message) else {
                        unreachable!("a pattern is a message")
                    };
                    events.push((event, received));
                }
            }
        }
        events
    }

    /// Returns a trial with other numbers, in which [`NOW`] has a given place among its ballots.
    /// Place 2k + 1 is that of the ballot with rank k, and place 2k is just below it.
    fn with_draw_at(&mut self, trial: &Trial, place: u64) -> Trial {
        let place_of = |ballot: u64| 2 * rank_of(ballot, &trial.ballots) as u64 + 1;
        let places = Vec::from_iter(trial.ballots.iter().map(|ballot| place_of(*ballot)));
        let places = union([&places[..], &[place]]);
        let new_number = |ballot: u64| around(place, &places, place_of(ballot));

        let pairs =
            Vec::from_iter(trial.ballots.iter().map(|ballot| (*ballot, new_number(*ballot))));
        let interner = &mut self.parts.system.graph.interner;
        let event = interner.map_rounds(InternedKind::Event, trial.event, &renumbering(pairs));
        let node = self.parts.system.renumbered_node(trial.node, new_number);

        let given = Vec::from_iter(trial.given.iter().map(|ballot| new_number(*ballot)));
        Trial { node, event, ballots: union([&given[..], &[NOW]]), given }
    }

    /// Runs an event in a node, and returns its results.
    fn run(&mut self, node: NodeId, event: u32) -> Result<Vec<CachedTransition>> {
        let state = self.parts.interned(node);
        let graph = &mut self.parts.system.graph;
        let range = graph.interner.transition_range(state, event);
        let step_cost = graph.interner.question.scope.step_cost;
        graph.work.spend((Work::CALL + Work::STATE * step_cost) * u64::from(range.1 - range.0))?;
        Ok(graph.interner.table.get(range).to_vec())
    }

    /// Adds the rules of a trial: those that draw [`NOW`] if the trial has that ballot, and else
    /// those that draw none. Returns true if some result draws a ballot.
    fn add_rules(
        &mut self,
        situation: Situation<'_>,
        trial: &Trial,
        rules: &mut Vec<Rule>,
    ) -> Result<bool> {
        let is_drawing = trial.ballots.contains(&NOW);
        let mut has_draw = false;
        for transition in self.run(trial.node, trial.event)? {
            let footprint = self.parts.system.footprint_of(&transition);
            let effects = self.parts.system.graph.interner.table.effects_of(&transition);
            let (entry, has_records) = (effects.entry, effects.details.has_records);
            let has_tosses = !effects.tosses.is_empty();
            self.fired_rules |= effects.fired_rules;

            let outputs = outputs_of(self.parts.system.graph.interner.entries_of(entry));
            self.check_touched(situation, footprint, outputs)?;
            has_draw |= footprint.new_ballots > 0;
            if footprint.new_ballots > 1 {
                return Err(TerminationObstacle::OpensTwoBallots.into());
            }

            let draws_now = footprint.new_ballots > 0 && footprint.is_above_older;
            let is_of_trial = if is_drawing { draws_now } else { footprint.new_ballots == 0 };
            if !is_of_trial {
                continue;
            }
            if outputs == Outputs::Panic {
                self.has_panic = true;
                continue;
            }
            if footprint.uses_numbers {
                return Err(TerminationObstacle::UsesNumber.into());
            }
            if has_tosses {
                return Err(TerminationObstacle::TossesCommonCoin.into());
            }

            let mut rule = Rule {
                given: ranks_among(&trial.given, &trial.ballots),
                drawn: is_drawing.then(|| rank_of(NOW, &trial.ballots) as u8),
                timers: footprint.timers,
                ..Rule::default()
            };
            if !transition.is_no_op {
                rule.next = self.next_states(situation, trial, transition)?;
                rule.sends = self.sends(trial, transition)?;
            }
            let after = self.parts.node_of(transition.next);
            self.progress.note(&self.parts, situation, &rule, [trial.node, after]);
            rules.push(rule);

            if has_records && self.has_restarts() {
                self.add_interrupted(situation, trial)?;
            }
        }
        Ok(has_draw)
    }

    /// Fails if a step has touched a part that it was not given, or has written to two parts. Its
    /// result is then void, and the division or the parts of its stimulus have been changed.
    fn check_touched(
        &mut self,
        Situation { process, stimulus, .. }: Situation<'_>,
        footprint: Footprint,
        outputs: Outputs,
    ) -> Result<()> {
        if stimulus == Stimulus::Boot {
            return Ok(());
        }

        let mut reads = Variables::from(footprint.reads);
        let mut writes = Variables::from(footprint.writes) & !OUTPUTS;
        writes |= timer_variables(footprint.timers);
        if outputs == Outputs::Decision {
            writes |= OUTPUTS;
        }
        self.parts.keep_together(writes | (reads & self.untraced))?;

        // A handler in Rust that has panicked has not come to report what it reads.
        if outputs == Outputs::Panic && self.untraced != 0 {
            reads = Variables::MAX;
        }

        let known = &mut self.stimuli[&(process, stimulus)];
        let touched = self.parts.with_any_of(reads | writes);
        if touched.iter().all(|part| known.contains(part)) {
            return Ok(());
        }
        *known = Vec::from_iter(BTreeSet::from_iter(known.iter().copied().chain(touched)));
        Err(Failure::TouchesMore)
    }

    /// Returns true if the process of a situation has decided after a transition, as far as the
    /// parts of the situation tell.
    fn has_decided(&self, situation: Situation<'_>, transition: CachedTransition) -> bool {
        let interner = &self.parts.system.graph.interner;
        let entries = interner.entries_of(interner.table.effects_of(&transition).entry);
        outputs_of(entries) == Outputs::Decision
            || situation.states.iter().any(|id| self.parts.state(*id).has_decided)
    }

    /// Lists the state of each part of a situation after a transition, and returns those.
    fn next_states(
        &mut self,
        situation: Situation<'_>,
        trial: &Trial,
        transition: CachedTransition,
    ) -> Result<Vec<Ranked>> {
        let node = self.parts.node_of(transition.next);
        let has_decided = self.has_decided(situation, transition);

        let mut next = Vec::new();
        let mut sources = Vec::new();
        for &before in situation.states {
            let part = self.parts.state(before).part;
            let id = self.parts.state_in(node, part, has_decided)?;
            self.reach(id)?;

            let projected = self.parts.projected(node, part);
            let ballots = self.parts.system.ballots_of_node(projected);
            next.push(Ranked { id, ranks: ranks_in(trial, &ballots)? });
            sources.push((part, projected));
        }

        // Otherwise the step has changed something that it has not reported.
        if self.parts.assembled((situation.process, true), &sources) != node {
            return Err(TerminationObstacle::HidesVariable.into());
        }
        Ok(next)
    }

    /// Lists the patterns of the messages of a transition, and returns those.
    fn sends(&mut self, trial: &Trial, transition: CachedTransition) -> Result<Vec<Ranked>> {
        let from = self.parts.local_state(trial.node).process.0;
        let events = self.parts.system.graph.interner.table.effects_of(&transition).sends.clone();

        let mut sends = Vec::new();
        for event in events {
            let system = &mut self.parts.system;
            let to = system.graph.interner.receiver(event);
            let message = system.graph.items.intern(Item::Message { from, to, event });
            let ballots = system.ballots(Datum::Item(message));
            if ballots.len() > MESSAGE_BALLOTS_MAX {
                return Err(TerminationObstacle::KeepsManyBallots.into());
            }
            if has_other_ballots(&system.message(message), &ballots) {
                return Err(TerminationObstacle::HidesBallot.into());
            }

            // If steps report nothing, there is one part, and each of them touches it.
            let pattern = system.renumber(Datum::Item(message), by_rank(&ballots));
            let touched = if self.parts.count() == 1 { Variables::MAX } else { 0 };
            self.add_stimulus(Process(to), Stimulus::Message(pattern), touched);
            sends.push(Ranked { id: pattern, ranks: ranks_in(trial, &ballots)? });
        }
        Ok(sends)
    }

    /// Lists the disks that a crash within the step of a trial can leave. Such a step sends only
    /// messages that the whole step sends too.
    fn add_interrupted(&mut self, situation: Situation<'_>, trial: &Trial) -> Result<()> {
        let event = self.parts.system.graph.interner.interrupted(trial.event, false);
        for transition in self.run(trial.node, event)? {
            let node = self.parts.node_of(transition.next);
            let has_decided = self.has_decided(situation, transition);
            for &before in situation.states {
                let disk = self.parts.state_in(node, self.parts.state(before).part, has_decided)?;
                self.reach(disk)?;
            }
        }
        Ok(())
    }

    /// Returns true if the process of a state of the main part has been given all its inputs.
    pub(super) fn has_got_inputs(&self, id: PartStateId) -> bool {
        let state = self.parts.state(id);
        debug_assert_eq!(state.part, MAIN_PART);
        let interned = self.parts.interned(state.node);
        self.parts.system.graph.interner.infos[interned as usize].request.is_none()
    }
}

/// Returns the ranks that some ballots have in a trial. Fails if the step has made one of them up.
fn ranks_in(trial: &Trial, ballots: &[u64]) -> Result<Ranks> {
    if !ballots.iter().all(|ballot| trial.ballots.contains(ballot)) {
        return Err(TerminationObstacle::UsesNumber.into());
    }
    Ok(ranks_among(ballots, &trial.ballots))
}

/// Returns what the outputs among the events of a step amount to. In consensus, each output that is
/// not auxiliary is a decision.
pub(super) fn outputs_of(entries: &[ObservableEvent<AnyProtocol>]) -> Outputs {
    let mut outputs = Outputs::Nothing;
    for entry in entries {
        match entry {
            ObservableEvent::Output(output) if AnyProblem::is_panic(output) => {
                return Outputs::Panic;
            }
            ObservableEvent::Output(output) if !AnyProblem::is_auxiliary(output) => {
                outputs = Outputs::Decision;
            }
            _ => {}
        }
    }
    outputs
}
