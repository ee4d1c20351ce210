//! Guesses a [division](super::division) of the processes from the steps of some random runs.
//!
//! Nothing here can make a proof false. The search corrects an exact division wherever a step
//! contradicts it, and every loose division is sound. A poor guess only costs time, or the proof.
//!
//! The *sample* is a system of whole processes with real ballots, which has made those runs.
//! Processes of one role run the same code, so what one of them has done counts for all.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use quorate_kernel::any::{AnyMessage, AnyProtocol};
use quorate_kernel::engine::ballot_key;
use quorate_kernel::{Footprint, Process, Protocol};

use super::division::{Cause, Division, FIELDS, ProcessDivision};
use super::invariants::{untraced_invariants, variables_read};
use super::parts::{Variables, each_variable};
use super::process::{ProcessSnapshot, ballots_of};
use super::report::Result;
use super::system::{Datum, LocalId, RealStep, System, Transition};
use crate::network::saturation::items::ItemId;

/// A table grows if it has had entries of so many ballots at once.
const ENTRIES_OF_GROWING_TABLE: usize = 2;
/// With so many, it is taken to grow for ever.
const ENTRIES_OF_ENDLESS_TABLE: usize = 6;

impl System<'_> {
    /// Returns the processes that have the same role as this one, which is among them.
    pub(super) fn peers_of(&self, process: Process) -> Vec<Process> {
        let question = self.blueprint.question;
        let roles = &question.scope.roles.0;
        match roles.iter().find(|role| role.processes.contains(&process.0)) {
            Some(role) => role.processes.clone().map(Process).collect(),
            None => question.group.processes().collect(),
        }
    }

    /// Returns the steps without a crash that the peers of a process could take in the sample.
    pub(super) fn sampled_steps(&self, process: Process) -> Vec<RealStep> {
        let peers = self.peers_of(process);
        let mut steps = Vec::new();
        for (&(from, message), transitions) in &self.transitions {
            if !peers.contains(&self.local_state(from).process) {
                continue;
            }
            for &transition in transitions.iter() {
                let is_up =
                    self.snapshot(from).is_some() && self.snapshot(transition.next).is_some();
                if is_up && !transition.has_restart() {
                    steps.push(RealStep { from, message, transition });
                }
            }
        }
        steps
    }

    /// Returns the division that the steps of this sample suggest.
    ///
    /// It is loose if there is a list of `unordered` messages, to which it adds if it
    /// `has_unordered`. `invariants` are those over states, as bits, and what they read is not
    /// forgotten.
    pub(super) fn survey(
        &mut self,
        unordered: Option<&[AnyMessage]>,
        has_unordered: bool,
        invariants: u64,
    ) -> Result<Division> {
        let question = self.blueprint.question;
        let mut division = Division::new(question, self.timer_texts());
        division.has_summaries = self.has_summary();
        division.is_loose = unordered.is_some();
        division.has_unordered = has_unordered;
        division.unordered = unordered.unwrap_or_default().to_vec();

        for process in question.group.processes() {
            let first_peer = self.peers_of(process)[0];
            if first_peer != process {
                *division.of_mut(process) = division.of(first_peer).clone();
                continue;
            }

            let steps = self.sampled_steps(process);
            if division.is_loose {
                // An invariant that may read anything must not hide that there are hints.
                let traced = invariants & !untraced_invariants(question, invariants);
                let observed = variables_read(question, traced, process);
                self.classify_variables(process, &steps, observed, division.of_mut(process))?;
                if has_unordered {
                    let announcements = self.announcements(&steps, division.of(process));
                    division.unordered.extend(announcements);
                    division.unordered.sort_unstable();
                    division.unordered.dedup();
                }
            }
            for step in &steps {
                let cause = self.sampled_cause(step, &division.unordered);
                division.learn(process, step.transition.footprint, cause);
                if let (Cause::UnorderedMessage, Some(message)) = (cause, step.message) {
                    let touched = division.touched(step.transition.footprint).touched();
                    let content = self.content_of_pattern(message);
                    division.of_mut(process).note_unsolicited(content, touched);
                }
            }
            if division.has_summaries {
                division.require_summaries(process);
            }
        }
        Ok(division)
    }

    /// Returns the messages that only raise a hint or tell a decision. No step on one of them sends
    /// a ballot, or gives one to a variable that is no hint.
    fn announcements(&mut self, steps: &[RealStep], division: &ProcessDivision) -> Vec<AnyMessage> {
        let mut announcing = BTreeSet::new();
        let mut taking_part = BTreeSet::new();
        for step in steps {
            let Some(message) = step.message else { continue };
            let content = self.content_of_pattern(message);
            let (changed, with_ballots, _) = self.changes_of(step);
            let items = self.items_added_by(&step.transition);

            let sends_ballot = items.into_iter().any(|item| self.has_ballot(item));
            let marks = if self.has_ballot(message) { division.hints } else { division.latches };
            if sends_ballot || with_ballots & !division.hints != 0 {
                taking_part.insert(content);
            } else if changed & marks != 0 {
                announcing.insert(content);
            }
        }
        announcing.difference(&taking_part).cloned().collect()
    }

    /// Returns true if some state of the sample has a summary that is not empty.
    fn has_summary(&self) -> bool {
        self.transitions.keys().any(|(local, _)| self.summary(*local) != 0)
    }

    fn sampled_cause(&mut self, step: &RealStep, unordered: &[AnyMessage]) -> Cause {
        match (step.message, step.transition.first_step()) {
            (Some(message), _) if unordered.contains(&self.content_of_pattern(message)) => {
                Cause::UnorderedMessage
            }
            (_, Some(first)) => self.cause_of(self.local(step.from).agent, first.event),
            (_, None) => Cause::Boot,
        }
    }

    /// Returns the most ballots of which the tables of one state of these steps have had entries.
    fn most_entries(&self, steps: &[RealStep]) -> usize {
        let config = self.blueprint.question.config;
        let mut most = 0;
        for step in steps {
            let Some(mut variables) = self.snapshot(step.transition.next) else { continue };
            let ballots = RefCell::new(BTreeSet::new());
            AnyProtocol::retain_entries(config, &mut variables, &|ballot| {
                ballots.borrow_mut().insert(ballot_key(ballot));
                true
            });
            most = most.max(ballots.into_inner().len());
        }
        most
    }

    /// Returns the tables that a process declares.
    fn declared_tables(&self, process: Process) -> Variables {
        let variables = AnyProtocol::variables(self.blueprint.question.config, process);
        let tables = variables.iter().enumerate().filter(|(_, variable)| variable.is_table);
        tables.map(|(index, _)| 1 << index).sum()
    }

    /// Returns true if a process seems to keep an entry for each ballot in some table.
    pub(super) fn has_endless_table(&self) -> bool {
        let mut processes = self.blueprint.question.group.processes();
        processes.any(|process| {
            self.declared_tables(process) != 0
                && self.peers_of(process)[0] == process
                && self.most_entries(&self.sampled_steps(process)) >= ENTRIES_OF_ENDLESS_TABLE
        })
    }

    /// Finds the tables, the latches and the hints of a process, and its variables with ballots.
    fn classify_variables(
        &mut self,
        process: Process,
        steps: &[RealStep],
        observed: Variables,
        division: &mut ProcessDivision,
    ) -> Result<()> {
        let tables = self.declared_tables(process);
        if tables != 0 && self.most_entries(steps) >= ENTRIES_OF_GROWING_TABLE {
            division.tables = tables;
        }

        let mut changed = 0;
        let mut no_latches = 0;
        let mut read_by_draws = 0;
        let mut raised_without_draw = 0;
        for step in steps {
            let footprint = step.transition.footprint;
            let (written, with_ballots, from_first_value) = self.changes_of(step);
            changed |= written;
            division.with_ballots |= with_ballots;

            // A variable that takes part in a ballot, or holds an input, is none that only decides.
            let has_output = footprint.writes & Footprint::OUTPUTS != 0;
            let takes_input = footprint.writes & Footprint::INPUTS != 0;
            let items = self.items_added_by(&step.transition);
            let sends_ballot = items.into_iter().any(|item| self.has_ballot(item));
            if takes_input || (sends_ballot && !has_output) {
                no_latches |= written;
            }
            no_latches |= written & !from_first_value;

            if footprint.new_ballots > 0 {
                read_by_draws |= Variables::from(footprint.reads);
            } else {
                raised_without_draw |= with_ballots;
            }
        }

        let shareable = division.named & !division.tables;
        division.latches = changed & shareable & !no_latches & !division.with_ballots;
        for candidate in each_variable(read_by_draws & raised_without_draw & shareable & !observed)
        {
            if self.only_steers_draws(process, candidate)? {
                division.hints |= candidate;
            }
        }
        Ok(())
    }

    /// Returns the variables that a step changes, those of them that then hold a ballot, and those
    /// that had their first value before.
    fn changes_of(&self, step: &RealStep) -> (Variables, Variables, Variables) {
        let process = self.local_state(step.from).process;
        let before = self.variables_of(self.local_state(step.from));
        let after = self.variables_of(self.local_state(step.transition.next));
        let template: &ProcessSnapshot = &self.templates[process.index()];

        let written = Variables::from(step.transition.footprint.writes) & FIELDS;
        let changed = self.differing(process, written, [&before, &after]);
        let has_ballot =
            |variable: &Variables| !ballots_of(&self.only(process, *variable, &after)).is_empty();
        let with_ballots = each_variable(changed).filter(has_ballot).sum();
        (changed, with_ballots, changed & !self.differing(process, changed, [&before, template]))
    }

    /// Returns true if no message of the sample would have made a peer of a process send or output
    /// anything else, had a variable still had its first value. Steps that draw are left out.
    fn only_steers_draws(&mut self, process: Process, variable: Variables) -> Result<bool> {
        let peers = self.peers_of(process);
        for (from, message) in Vec::from_iter(self.transitions.keys().copied()) {
            let peer = self.local_state(from).process;
            if !peers.contains(&peer) || self.snapshot(from).is_none() {
                continue;
            }

            let template = self.templates[peer.index()].clone();
            let without = self.local_with(from, variable, &template);
            let effects = [self.effects_of(from, message)?, self.effects_of(without, message)?];
            if let [Some(with_value), Some(without_value)] = effects
                && with_value != without_value
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns all that a local state may send or output on a message or on none, without a crash
    /// or a draw. Returns `None` if a message makes it draw.
    fn effects_of(
        &mut self,
        from: LocalId,
        message: Option<ItemId>,
    ) -> Result<Option<BTreeSet<ItemId>>> {
        let mut effects = BTreeSet::new();
        for transition in self.transitions_apart(from, message)?.iter() {
            if transition.footprint.new_ballots > 0 && message.is_some() {
                return Ok(None);
            }
            if transition.footprint.new_ballots == 0 && !transition.has_restart() {
                effects.extend(self.items_added_by(transition));
            }
        }
        Ok(Some(effects))
    }

    /// Returns transitions without adding them to the sample, since no run may have their state.
    fn transitions_apart(
        &mut self,
        from: LocalId,
        message: Option<ItemId>,
    ) -> Result<Rc<[Transition]>> {
        let count = self.transitions.len();
        let transitions = self.transitions(from, message)?;
        self.transitions.truncate(count);
        Ok(transitions)
    }

    /// Returns true if a step of the sample draws a ballot, and writes one of these variables.
    pub(super) fn draws_into(&self, process: Process, variables: Variables) -> bool {
        self.sampled_steps(process).iter().any(|step| {
            let footprint = step.transition.footprint;
            footprint.new_ballots > 0 && Variables::from(footprint.writes) & variables != 0
        })
    }

    /// Returns true if a step of the sample that touches these variables of a process sends a
    /// message with two ballots, as an acceptor does when it reports its vote.
    pub(super) fn reports_old_ballots(&mut self, process: Process, variables: Variables) -> bool {
        for step in self.sampled_steps(process) {
            let footprint = step.transition.footprint;
            if Variables::from(footprint.writes) & variables == 0 || footprint.new_ballots > 0 {
                continue;
            }
            for item in self.items_added_by(&step.transition) {
                if self.ballots(Datum::Item(item)).len() > 1 {
                    return true;
                }
            }
        }
        false
    }
}
