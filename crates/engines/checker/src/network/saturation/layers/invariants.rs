//! Judges the user's own invariants in a proof for all ballots (decision 0077).
//!
//! Any state of a run is the last state of some run, and sorting a run by ballots leaves its last
//! state as it is. So an invariant over the states of the processes holds if it holds in all states
//! of all layers, provided that nothing which it reads is ever forgotten. What it reads of an
//! *agent* (a process or a part of one) is that agent's *view*. A state may be replaced by a
//! representative only if both have the same view.
//!
//! An invariant over outputs is judged by facts, like a standard requirement.

use std::collections::BTreeSet;

use quorate_kernel::any::{AnyProtocol, Modality, Reads, StateProperty};
use quorate_kernel::{Fields, Footprint, Process, Protocol};

use super::caches::{ViewId, Views};
use super::division::FIELDS;
use super::numbering::{NOW, old};
use super::parts::Variables;
use super::process::ProcessSnapshot;
use super::report::{Interruption, Result};
use super::system::{Datum, LocalId, System};
use crate::network::global_state_encoding::members;
use crate::network::protocol::ProcessState;
use crate::network::question::ballots::Unserved;
use crate::network::question::scope::ANY;
use crate::network::saturation::Question;
use crate::network::saturation::items::{Item, ItemId, ItemSet};
use crate::network::saturation::limits::Work;

/// The most variables with a bit of their own. The last bit stands for all further ones.
const NAMED_MAX: usize = Footprint::VARIABLES as usize - 1;

/// A state in which some invariants are false.
pub(super) struct FalseInvariants {
    /// Bit k stands for requirement k.
    pub(super) violated: u64,
    /// The local states that make them false. The state of any other agent does not matter.
    pub(super) locals: Vec<LocalId>,
}

/// One view of a whole process, with local states of its agents that give it.
#[derive(Clone)]
struct Candidate {
    is_up: bool,
    variables: ProcessSnapshot,
    locals: Vec<LocalId>,
}

/// Returns the property behind the requirement with this index, if that is an invariant of the
/// user.
pub(super) fn invariant_of<'q>(question: &Question<'q>, index: usize) -> Option<&'q StateProperty> {
    let name = question.requirements[index].name;
    let property =
        AnyProtocol::properties(question.config).iter().find(|known| known.name == name)?;
    let is_invariant = matches!(property.modality, Modality::Always | Modality::Never);
    (is_invariant && property.reads().is_some()).then_some(property)
}

/// Returns the invariants of a question that read no outputs, as bits.
pub(super) fn state_invariants(question: &Question<'_>) -> u64 {
    let mut invariants = 0;
    for index in 0..question.requirements.len() {
        if invariant_of(question, index).is_some_and(|property| !property.reads_outputs()) {
            invariants |= 1 << index;
        }
    }
    invariants
}

/// Returns the names of the variables that some invariants read, or `None` if they may read any.
fn names_read(question: &Question<'_>, invariants: u64) -> Option<Vec<String>> {
    let mut names = Vec::new();
    for index in members(invariants) {
        names.extend(invariant_of(question, index)?.reads()?.fields.clone()?);
    }
    Some(names)
}

/// Returns those of some invariants whose [`Reads`] has a property.
fn invariants_with(question: &Question<'_>, invariants: u64, has: impl Fn(&Reads) -> bool) -> u64 {
    let mut found = 0;
    for index in members(invariants) {
        if invariant_of(question, index).and_then(StateProperty::reads).is_some_and(&has) {
            found |= 1 << index;
        }
    }
    found
}

/// Returns those of some invariants that get whole processes, and may read any variable.
pub(super) fn untraced_invariants(question: &Question<'_>, invariants: u64) -> u64 {
    invariants_with(question, invariants, |reads| reads.volatile_state && reads.fields.is_none())
}

/// Returns the variables of a process that some invariants read. A bit without a name of its own
/// may stand for any of them.
pub(super) fn variables_read(question: &Question<'_>, invariants: u64, who: Process) -> Variables {
    let variables = AnyProtocol::variables(question.config, who);
    let mut read = 0;
    for reads in members(invariants).filter_map(|index| invariant_of(question, index)?.reads()) {
        let mut unread = 0;
        for (index, variable) in variables.iter().enumerate().take(NAMED_MAX) {
            let is_named = |names: &Vec<String>| names.iter().any(|name| name == variable.name);
            let is_visible = variable.is_durable || reads.volatile_state;
            if !is_visible || !reads.fields.as_ref().is_none_or(is_named) {
                unread |= 1 << index;
            }
        }
        read |= FIELDS & !unread;
    }
    read
}

impl Views {
    pub(super) fn new(question: &Question<'_>, invariants: u64) -> Self {
        let processes = question.group.processes();
        Self {
            observed: processes.map(|who| variables_read(question, invariants, who)).collect(),
            names: names_read(question, invariants),
            has_volatile_state: invariants_with(question, invariants, |reads| reads.volatile_state)
                != 0,
            ..Self::default()
        }
    }
}

impl System<'_> {
    /// Returns the variables of a process that some invariant reads.
    pub(super) fn observed_variables(&self, process: Process) -> Variables {
        self.views.observed[process.index()]
    }

    /// Returns true if an invariant reads a variable of an agent.
    fn is_observed(&self, agent: u16) -> bool {
        self.observed_variables(self.agent(agent).process) & self.owned_by(agent) != 0
    }

    /// Returns true if an agent needs states in which it is down, because an invariant may read
    /// what a crash has left on its disk.
    pub(super) fn has_lasting_crashes(&self, agent: u16) -> bool {
        let process = self.agent(agent).process;
        if !self.is_observed(agent) || !self.may_be_down(process) {
            return false;
        }

        let Some(division) = &self.blueprint.division else { return true };
        let on_disk = division.of(process).durable | division.of(process).unshareable();
        self.observed_variables(process) & self.owned_by(agent) & on_disk != 0
    }

    fn may_be_down(&self, process: Process) -> bool {
        let scope = &self.blueprint.question.scope;
        scope.crashes > 0 && scope.roles.may_crash(process)
    }

    /// Fails if an invariant reads a variable of which the division forgets something.
    pub(super) fn check_observed(&mut self) -> Result<()> {
        if !self.is_loose() {
            return Ok(());
        }

        let question = self.blueprint.question;
        for process in question.group.processes() {
            let division = self.division().of(process);
            let mut forgotten = division.tables | division.hints;
            forgotten |= division.free() & (division.with_ballots | division.unshareable());
            for agent in self.agents_of(process) {
                if self.is_replayed(agent) {
                    forgotten |= self.owned_by(agent);
                }
            }

            for index in members(self.blueprint.invariants) {
                let read = variables_read(question, 1 << index, process) & forgotten;
                if read != 0 {
                    let names = self.division().names(question, process, read);
                    let why = match untraced_invariants(question, 1 << index) {
                        0 => Unserved::ReadsForgotten(names),
                        _ => Unserved::MayReadForgotten(names),
                    };
                    return Err(Interruption::Unserved(index, why));
                }
            }
            let free = self.observed_variables(process) & self.division().of(process).free();
            self.require_listed(process, free)?;
        }
        Ok(())
    }

    /// Fails if an invariant has read the number of a ballot in the states that it has judged.
    pub(super) fn check_numbers_unread(&self) -> Result<()> {
        for index in members(self.blueprint.served | self.blueprint.invariants) {
            let invariant = invariant_of(self.blueprint.question, index);
            if invariant.is_some_and(StateProperty::has_read_numbers) {
                return Err(Interruption::Unserved(index, Unserved::ReadsNumbers));
            }
        }
        Ok(())
    }

    /// Returns true if no invariant can tell two local states of one agent apart.
    pub(super) fn look_alike(&mut self, first: LocalId, second: LocalId) -> bool {
        !self.is_observed(self.local(first).agent) || self.view_of(first) == self.view_of(second)
    }

    fn view_of(&mut self, id: LocalId) -> ViewId {
        if let Some(known) = self.views.of_locals.get(&id) {
            return *known;
        }

        let local_state = self.local_state(id);
        let is_up = matches!(local_state.state, ProcessState::Up(_));
        let view = self.intern_view(local_state.process, is_up, self.variables_of(local_state));
        self.views.of_locals.insert(id, view);
        view
    }

    fn intern_view(&mut self, process: Process, is_up: bool, variables: ProcessSnapshot) -> ViewId {
        let (mut volatile, mut stable) = variables;
        if !self.views.has_volatile_state {
            volatile = self.templates[process.index()].0.clone();
        }
        if let Some(names) = &self.views.names {
            let is_read = |name: &str| names.iter().any(|read| read == name);
            volatile.retain(&is_read);
            stable.retain(&is_read);
        }
        self.views.table.insert_full((is_up.then_some(volatile), stable)).0 as ViewId
    }

    /// Judges the invariants on every combination of local states. `sets` has a set for each agent,
    /// and `items` are those of their state.
    pub(super) fn false_invariants(
        &mut self,
        sets: &[Vec<LocalId>],
        items: impl Iterator<Item = ItemId>,
    ) -> Result<Option<FalseInvariants>> {
        // Of the states with one view, the first stands for all. Nothing is required of a state in
        // which a process has yet to boot.
        let mut distinct = Vec::new();
        let mut views = Vec::new();
        for (agent, set) in (0..).zip(sets) {
            let mut by_view = Vec::new();
            if self.is_observed(agent) {
                let booted = Vec::from_iter(set.iter().filter(|id| !self.local(**id).is_new));
                by_view.extend(booted.into_iter().map(|id| (self.view_of(*id), *id)));
                by_view.sort_unstable();
                by_view.dedup_by_key(|(view, _)| *view);
            }
            views.push(by_view.iter().map(|(view, _)| *view).collect());
            distinct.push(Vec::from_iter(by_view.into_iter().map(|(_, id)| id)));
        }

        // A violation would have ended the search when this combination was first judged.
        let is_assignment = |item: &ItemId| matches!(self.item(*item), Item::Assigned { .. });
        let assigned = Vec::from_iter(items.filter(is_assignment));
        self.graph.work.spend(Work::STATE * sets.len() as u64)?;
        if !self.views.judged_sets.insert((views, assigned.clone())) {
            return Ok(None);
        }

        let mut choices = Vec::new();
        for process in self.blueprint.question.group.processes() {
            let mut seen = BTreeSet::new();
            let mut of_process = Vec::new();
            for candidate in self.candidates(process, &distinct, &assigned)? {
                let view = self.intern_view(process, candidate.is_up, candidate.variables);
                if seen.insert(view) {
                    of_process.push((view, candidate.locals));
                }
            }
            choices.push(of_process);
        }
        self.judge_combinations(&choices)
    }

    /// Returns all that a whole process can look like, given the local states of each agent and the
    /// assignments to free variables that have happened.
    fn candidates(
        &mut self,
        process: Process,
        sets: &[Vec<LocalId>],
        assigned: &[ItemId],
    ) -> Result<Vec<Candidate>> {
        let variables = self.templates[process.index()].clone();
        let mut candidates = vec![Candidate { is_up: true, variables, locals: Vec::new() }];
        if self.may_be_down(process) {
            candidates.push(Candidate { is_up: false, ..candidates[0].clone() });
        }

        for agent in self.agents_of(process) {
            if self.is_observed(agent) {
                candidates = self.with_agent(candidates, agent, &sets[usize::from(agent)]);
            }
        }

        if !self.is_loose() {
            return Ok(candidates);
        }
        let free = self.observed_variables(process) & self.division().of(process).free();
        let has_happened = |index: usize| {
            let is_its_item =
                |item: &ItemId| *self.item(*item) == Item::Assigned { who: process.0, index };
            self.division().of(process).assignments.is_initial(index)
                || assigned.iter().any(is_its_item)
        };

        let mut complete = Vec::new();
        for overlay in self.overlays_of(process, free, &has_happened)? {
            // The survey has seen no ballot in these variables, but the search may have.
            if overlay.iter().any(|piece| piece.ballot_count > 0) {
                return Err(Interruption::TooLoose);
            }
            for mut candidate in candidates.iter().cloned() {
                for piece in &overlay {
                    candidate.variables =
                        self.with_variables(candidate.variables, piece.variables, &piece.values);
                }
                complete.push(candidate);
            }
        }
        Ok(complete)
    }

    /// Combines each candidate with each local state of one more agent of its process.
    fn with_agent(
        &self,
        candidates: Vec<Candidate>,
        agent: u16,
        set: &[LocalId],
    ) -> Vec<Candidate> {
        let mut combined = Vec::new();
        for candidate in candidates {
            // What the invariants read of this agent is lost in a crash.
            if !candidate.is_up && !self.has_lasting_crashes(agent) {
                combined.push(candidate);
                continue;
            }

            for &id in set {
                let local_state = self.local_state(id);
                if matches!(local_state.state, ProcessState::Up(_)) != candidate.is_up {
                    continue;
                }

                let mut variables = self.variables_of(local_state);
                if self.blueprint.division.is_some() {
                    let of_others = candidate.variables.clone();
                    variables = self.with_variables(of_others, self.owned_by(agent), &variables);
                }
                let locals = [&candidate.locals[..], &[id]].concat();
                combined.push(Candidate { variables, locals, ..candidate });
            }
        }
        combined
    }

    /// Evaluates the invariants for each choice of one view for every process.
    fn judge_combinations(
        &mut self,
        choices: &[Vec<(ViewId, Vec<LocalId>)>],
    ) -> Result<Option<FalseInvariants>> {
        if choices.iter().any(Vec::is_empty) {
            return Ok(None);
        }

        // The indices count through all combinations, like the digits of a number.
        let mut indices = vec![0; choices.len()];
        loop {
            let chosen = || choices.iter().zip(&indices).map(|(views, index)| &views[*index]);
            let violated = self.judge_views(chosen().map(|(view, _)| *view).collect())?;
            if violated != 0 {
                let locals = chosen().flat_map(|(_, locals)| locals.iter().copied()).collect();
                return Ok(Some(FalseInvariants { violated, locals }));
            }

            let can_grow = |digit: &usize| indices[*digit] + 1 < choices[*digit].len();
            let Some(digit) = (0..choices.len()).find(can_grow) else { return Ok(None) };
            indices[digit] += 1;
            indices[..digit].fill(0);
        }
    }

    /// Returns the invariants that are false if the processes have these views, as bits.
    fn judge_views(&mut self, views: Vec<ViewId>) -> Result<u64> {
        let question = self.blueprint.question;
        self.graph.work.spend(Work::STATE / 4)?;

        let down =
            views.iter().filter(|view| self.views.table[**view as usize].0.is_none()).count();
        let has_too_many_crashes =
            question.scope.crashes != ANY && down > question.scope.crashes.into();
        if has_too_many_crashes || !self.views.judged.insert(views.clone()) {
            return Ok(0);
        }

        let processes =
            Vec::from_iter(views.iter().map(|view| self.views.table[*view as usize].clone()));
        let mut violated = 0;
        for index in members(self.blueprint.invariants) {
            self.graph.work.spend(Work::CALL + Work::STATE * question.scope.step_cost)?;
            let property = invariant_of(question, index).expect("it is an invariant");
            match property.holds_for(question.config, question.group, &processes) {
                Some(true) => {}
                Some(false) => violated |= 1 << index,
                None => return Err(Interruption::Unserved(index, Unserved::ReadsHistory)),
            }
        }
        Ok(violated)
    }

    /// Adds a copy without its ballot to each fact of the current ballot that must outlast it.
    ///
    /// Such a copy is kept for ever, and meets the facts of later ballots. More facts only add
    /// violations, and [`System::conflicts_across_ballots`] checks that the copy is good enough.
    pub(super) fn add_lasting_facts(&mut self, items: &mut Vec<ItemId>) {
        if self.blueprint.lasting == 0 {
            return;
        }

        for item in items.clone() {
            let Item::Fact { requirement, .. } = *self.item(item) else { continue };
            if self.blueprint.lasting >> requirement & 1 == 1
                && *self.ballots(Datum::Item(item)) == [NOW]
            {
                items.push(self.renumber(Datum::Item(item), |_| 0));
            }
        }
    }

    /// Returns true if a fact of the current ballot, once that is an old one, violates its
    /// requirement together with a `later` fact, and no state of the proof would show that.
    pub(super) fn conflicts_across_ballots(&mut self, fact: ItemId, later: ItemId) -> Result<bool> {
        let Item::Fact { requirement, .. } = *self.item(fact) else {
            unreachable!("only facts are judged in pairs")
        };

        let mut violates_with_number = |number: u64| {
            let mut pair = ItemSet::default();
            pair.insert(self.renumber(Datum::Item(fact), |_| number));
            pair.insert(later);
            Ok::<_, Interruption>(self.violated(&pair, 1 << requirement)? != 0)
        };
        if !violates_with_number(old(0))? {
            return Ok(false);
        }
        let is_shown_by_copy =
            violates_with_number(0)? && self.blueprint.lasting >> requirement & 1 == 1;
        Ok(!is_shown_by_copy)
    }
}
