//! The steps of an agent of a [loosely divided](super::division) process.
//!
//! The agent's copy of the process has only its own variables up to date. So an event is run in
//! each [*variant*](super::variants) of that copy, in which the *unknown* variables that it reads
//! have *guessed* values. Each outcome then reports what it has [written](super::assignments), and
//! is reduced to the agent's variables.
//!
//! A guessed ballot has no place among the ballots of other agents, so it may be compared and
//! skipped, but neither kept nor sent.

use std::sync::Arc;

use quorate_kernel::Footprint;

use super::assignments::Interference;
use super::caches::Variant;
use super::division::{FIELDS, INPUTS};
use super::numbering::{NOW, union};
use super::parts::{Access, Variables, each_variable, timer_variables};
use super::process::{Event, ProcessSnapshot, ballots_of, set_variables};
use super::report::{Interruption, Result};
use super::steps::{Outcome, Outcomes, Phase};
use super::system::{Datum, LocalId, Stimulus, System};
use super::variants::Attempt;
use crate::network::protocol::{ObservableEvent, ProcessState};
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::{Item, ItemId};
use crate::network::saturation::local_graph::Node;
use crate::network::saturation::local_steps::NodeId;

impl System<'_> {
    /// Adds the outcomes and the draws of an event in a node, for all values of the variables that
    /// its agent does not know.
    pub(super) fn add_loose_outcomes(
        &mut self,
        stimulus: Stimulus,
        node: NodeId,
        event: Event,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let (local, message) = stimulus;
        let attempt = Attempt { stimulus, agent: self.local(local).agent, node, event };
        if self.is_replayed(attempt.agent) {
            return self.add_replayed_outcomes(attempt, outcomes);
        }

        let received = self.ballots_of_message(message);
        let known = union([self.local_ballots(local), &received]);
        self.add_outcomes_with_guesses(attempt, &known, outcomes)
    }

    /// Does that for an agent that is not replayed. It may keep and send only the `known` ballots,
    /// and one that it draws.
    pub(super) fn add_outcomes_with_guesses(
        &mut self,
        attempt: Attempt,
        known: &[u64],
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        if let Some(variants) = self.recall_variants(attempt) {
            for variant in variants {
                let mut results = Outcomes::default();
                self.run(attempt.agent, variant.node, attempt.event, &mut results)?;
                self.reduce(attempt, (&variant, known), &mut results)?;
                outcomes.append(results);
            }
            return Ok(());
        }

        let (dependence, mut all) = self.run_in_variants(attempt, None)?;
        for (variant, results) in &mut all {
            self.reduce(attempt, (variant, known), results)?;
        }
        self.remember_variants(attempt, dependence, &all);
        for (_, results) in all {
            outcomes.append(results);
        }
        Ok(())
    }

    /// Checks the outcomes of a variant, lists what they write, and reduces them to what their
    /// agent has of them. `known` are the ballots of the agent and of its message.
    fn reduce(
        &mut self,
        attempt: Attempt,
        (variant, known): (&Variant, &[u64]),
        results: &mut Outcomes,
    ) -> Result<()> {
        for mut outcome in std::mem::take(&mut results.kept) {
            if !self.has_panic(&outcome.items) {
                self.check_entries(attempt, outcome.footprint)?;
                self.report_writes(attempt, variant, &mut outcome, false)?;
                self.keep_lower_bounds(attempt, &mut outcome, |ballot| known.contains(&ballot));
                self.project_outcome(attempt.agent, &mut outcome, |ballot| ballot >= NOW)?;
                self.check_guesses(attempt, (variant, known), &outcome, results)?;
            }
            results.kept.push(outcome);
        }
        Ok(())
    }

    /// Describes an attempt that breaks a condition because of these variables.
    pub(super) fn obstacle_of(
        &mut self,
        attempt: Attempt,
        reason: Reason,
        variables: Variables,
    ) -> Interruption {
        let (local, message) = attempt.stimulus;
        let step = self.plain_step(attempt.agent, attempt.event);
        let mut blocked = self.obstacle(reason, local, message, Some(step));
        blocked.variables = variables;
        blocked.into()
    }

    /// Returns the largest ballot in some variables of the process of an attempt, or 0.
    pub(super) fn highest_in(
        &self,
        attempt: Attempt,
        variables: Variables,
        source: &ProcessSnapshot,
    ) -> u64 {
        let process = self.agent(attempt.agent).process;
        ballots_of(&self.only(process, variables, source)).last().copied().unwrap_or(0)
    }

    /// Fails if a step of an agent that is not replayed may have read an entry that was dropped.
    fn check_entries(&mut self, attempt: Attempt, footprint: Footprint) -> Result<()> {
        let tables = self.division().of(self.agent(attempt.agent).process).tables;
        let used = tables & Variables::from(footprint.reads);
        let entries = footprint.entries;
        if tables == 0 {
            return Ok(());
        }

        if entries.reads_whole_table {
            return Err(self.obstacle_of(attempt, Reason::ReadsWholeTable, used));
        }
        if entries.first_read != 0 && (entries.first_read < NOW || entries.has_several_ballots) {
            return Err(self.obstacle_of(attempt, Reason::ReadsOldEntry, used));
        }
        Ok(())
    }

    /// Lists what the phases of an outcome have written, and moves the items that are deferred.
    ///
    /// If the step `is_skipped_elsewhere`, the other layers do not run it, so its writes to the
    /// agent's own variables are interference too.
    pub(super) fn report_writes(
        &mut self,
        attempt: Attempt,
        variant: &Variant,
        outcome: &mut Outcome,
        is_skipped_elsewhere: bool,
    ) -> Result<()> {
        let process = self.agent(attempt.agent).process;
        let mut node = self.graph.nodes[variant.node as usize];
        let mut all_items = Vec::new();

        for phase in outcome.phases.clone() {
            let (after, mut items) = self.graph.outcome(node, phase.transition);
            if phase.is_boot {
                self.report_boot(attempt, &phase, &mut items);
            } else {
                self.report_step(attempt, &phase, is_skipped_elsewhere, &mut items)?;
            }

            // The decision was made before this step, so the items may as well be added then. That
            // would only add runs for an item that the step also has without any decision.
            let reads = self.unknown_reads(attempt, &phase);
            let decision = variant.decisions.iter().find(|(variables, _)| variables & reads != 0);
            for item in items {
                match decision {
                    Some(&(_, index))
                        if self.can_defer(item) && !variant.usual_items.contains(&item) =>
                    {
                        self.defer(process, index, item);
                    }
                    _ => all_items.push(item),
                }
            }
            node = after;
        }

        outcome.items = all_items;
        Ok(())
    }

    /// Returns true for an item without a ballot that means the same whichever step adds it.
    pub(super) fn can_defer(&mut self, item: ItemId) -> bool {
        let is_plain = match self.item(item) {
            Item::Message { .. } | Item::Assigned { .. } => true,
            Item::Fact { .. } => !self.division().has_summaries,
            _ => false,
        };
        is_plain && !self.has_ballot(item)
    }

    /// Lists the values that a boot has given, and changes its `items` accordingly. A boot is no
    /// interference, because every agent has a crash and a boot of its own.
    fn report_boot(&mut self, attempt: Attempt, phase: &Phase, items: &mut Vec<ItemId>) {
        let process = self.agent(attempt.agent).process;
        let division = self.division().of(process);
        let (durable, listed) = (division.durable, division.assignments.listed());
        let is_first = attempt.event == Event::FirstBoot;

        // If the boot has read the disk of another part, then that part knows better what it does.
        let reads = Variables::from(phase.footprint.reads) & durable & division.parts.owned();
        let has_summary = self.division().has_summary(self.agent(attempt.agent));
        if reads != 0 && reads & self.owned_by(attempt.agent) == 0 {
            items.retain(|item| has_summary && matches!(self.item(*item), Item::Fact { .. }));
        }

        let states = &self.graph.interner.local_states;
        let before = self.variables_of(&states[phase.before as usize]);
        let after = self.variables_of(&states[phase.transition.next as usize]);
        let stored = if is_first {
            durable
        } else {
            // A boot in Rust reports no writes, so they are found by comparison.
            let reported = Variables::from(phase.footprint.writes) & durable;
            reported | self.differing(process, durable & listed, [&before, &after])
        };

        for written in [FIELDS & !durable, stored] {
            items.extend(self.note_assignment(process, written, &after, is_first));
        }
    }

    /// Lists the writes of a step, which a crash may have cut short, and adds to its `items`.
    fn report_step(
        &mut self,
        attempt: Attempt,
        phase: &Phase,
        is_skipped_elsewhere: bool,
        items: &mut Vec<ItemId>,
    ) -> Result<()> {
        let process = self.agent(attempt.agent).process;
        let division = self.division().of(process);
        let states = &self.graph.interner.local_states;
        let local_state = states[phase.transition.next as usize].clone();
        let before = self.variables_of(&states[phase.before as usize]);
        let after = self.variables_of(&local_state);

        // A draw renews the agent's lower bounds, but only in the layers that run it.
        let mut bounded = division.bounded_hints();
        if phase.footprint.new_ballots > 0 && !is_skipped_elsewhere {
            bounded &= !self.owned_by(attempt.agent);
        }

        // Of a step with a crash, only the changes on the disk last.
        let mut written = self.division().touched(phase.footprint).writes;
        let ProcessState::Up(up) = &local_state.state else {
            written = self.differing(process, written & division.durable, [&before, &after]);
            self.check_hints(attempt, written & bounded, [&before, &after])?;
            items.extend(self.note_assignment(process, written, &after, false));
            let running = Default::default();
            let interference = Interference { variables: written, values: after, running };
            return self.report_interference(attempt, phase, interference, is_skipped_elsewhere);
        };

        self.check_hints(attempt, written & bounded, [&before, &after])?;
        items.extend(self.note_assignment(process, written, &after, false));
        let running = (*up.timers).clone();
        let interference = Interference { variables: written, values: after, running };
        self.report_interference(attempt, phase, interference, is_skipped_elsewhere)
    }

    /// Fails if a step makes one of these hints smaller, behind the back of the part that keeps a
    /// lower bound of it.
    fn check_hints(
        &mut self,
        attempt: Attempt,
        hints: Variables,
        [before, after]: [&ProcessSnapshot; 2],
    ) -> Result<()> {
        for hint in each_variable(hints) {
            if self.highest_in(attempt, hint, after) < self.highest_in(attempt, hint, before) {
                return Err(self.obstacle_of(attempt, Reason::LowersBallot, hint));
            }
        }
        Ok(())
    }

    /// Reduces all the writes of a step to those that some agent does not see, and lists them.
    fn report_interference(
        &mut self,
        attempt: Attempt,
        phase: &Phase,
        mut interference: Interference,
        is_skipped_elsewhere: bool,
    ) -> Result<()> {
        let process = self.agent(attempt.agent).process;
        let division = self.division().of(process);

        // An entry matters only to its own ballot, and a hint that grows stays above its bound.
        let entries = division.tables & !Variables::from(phase.footprint.entries.replaced);
        let mut variables =
            interference.variables & division.parts.owned() & !entries & !division.hints;
        let unshareable = division.unshareable();
        if is_skipped_elsewhere {
            self.check_other_keys(attempt, phase, interference.variables & entries)?;
        } else {
            variables &= !self.owned_by(attempt.agent);
        }
        if variables == 0 {
            return Ok(());
        }

        let mut unshareable = variables & unshareable;
        for variable in each_variable(variables & FIELDS) {
            if self.highest_in(attempt, variable, &interference.values) != 0 {
                unshareable |= variable;
            }
        }
        if unshareable != 0 {
            return Err(self.cannot_interfere(attempt, unshareable, is_skipped_elsewhere));
        }

        let interner = &self.graph.interner;
        interference
            .running
            .retain(|timer| variables & timer_variables(interner.timer_bit(timer)) != 0);
        let values = self.only(process, variables, &interference.values);
        self.note_interference(process, Interference { variables, values, ..interference });
        Ok(())
    }

    /// Fails if a step has changed more of some tables than their entries with a ballot. Every
    /// layer keeps the rest, and would miss the change.
    fn check_other_keys(
        &mut self,
        attempt: Attempt,
        phase: &Phase,
        tables: Variables,
    ) -> Result<()> {
        let process = self.agent(attempt.agent).process;
        let [before, after] = [phase.before, phase.transition.next].map(|state| {
            let mut variables =
                self.variables_of(&self.graph.interner.local_states[state as usize]);
            self.retain_entries(process, &mut variables, |_| false);
            variables
        });

        match self.differing(process, tables, [&before, &after]) {
            0 => Ok(()),
            changed => Err(self.obstacle_of(attempt, Reason::MixesBallots, changed)),
        }
    }

    /// Reacts to a write that cannot happen at any time, mostly because it has a ballot. If the
    /// step has a part, and is run in every layer, then those variables join that part.
    fn cannot_interfere(
        &mut self,
        attempt: Attempt,
        variables: Variables,
        is_skipped_elsewhere: bool,
    ) -> Interruption {
        let owned = self.owned_by(attempt.agent);
        if is_skipped_elsewhere && variables & owned != 0 {
            return self.obstacle_of(attempt, Reason::MixesBallots, variables & owned);
        }
        if owned == 0 {
            return self.obstacle_of(attempt, Reason::SharesVariable, variables);
        }

        let process = self.agent(attempt.agent).process;
        self.division_mut().join(process, Access::writing(owned | variables));
        Interruption::NewParts
    }

    /// Replaces each hint that the agent owns by a lower bound of it, in the result of an outcome.
    ///
    /// The new value is taken only from a boot or a draw, and only if its ballots are the drawn one
    /// or are known. So a rejection does not take the agent into the ballot that it names.
    pub(super) fn keep_lower_bounds(
        &mut self,
        attempt: Attempt,
        outcome: &mut Outcome,
        is_known: impl Fn(u64) -> bool,
    ) {
        let process = self.agent(attempt.agent).process;
        let division = self.division().of(process);
        let hints = division.hints & self.owned_by(attempt.agent);
        if hints == 0 {
            return;
        }

        let mut renewed = 0;
        for phase in &outcome.phases {
            if phase.is_boot {
                renewed |= !division.durable | Variables::from(phase.footprint.writes);
            } else if phase.footprint.new_ballots > 0 {
                renewed |= Variables::from(phase.footprint.writes);
            }
        }

        let node = self.graph.nodes[outcome.node as usize];
        let before =
            self.variables_of(self.graph.local_state(self.graph.nodes[attempt.node as usize]));
        let mut after = self.variables_of(self.graph.local_state(node));
        for hint in each_variable(hints) {
            let ballots = ballots_of(&self.only(process, hint, &after));
            let is_drawn = |ballot: u64| outcome.footprint.is_above_older && ballot == NOW;
            let can_keep = ballots.iter().all(|ballot| is_known(*ballot) || is_drawn(*ballot));
            if renewed & hint != 0 && can_keep {
                continue;
            }

            // The template has no ballot, so it is a lower bound of every value.
            let is_still_bound =
                self.highest_in(attempt, hint, &before) <= ballots.last().copied().unwrap_or(0);
            let bound = if is_still_bound { &before } else { &self.templates[process.index()] };
            after = self.with_variables(after, hint, bound);
        }
        outcome.node = self.changed(node, |local_state| set_variables(local_state, after));
    }

    /// Fails if the result of an outcome has a ballot that was guessed in a variant. `known` are
    /// the ballots of the agent and of its message.
    fn check_guesses(
        &mut self,
        attempt: Attempt,
        (variant, known): (&Variant, &[u64]),
        outcome: &Outcome,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let footprint = outcome.footprint;
        let mut ballots = self.ballots_of_node(outcome.node).to_vec();
        for &item in &outcome.items {
            ballots.extend(self.ballots(Datum::Item(item)).iter());
        }

        let draws_now = footprint.new_ballots > 0 && footprint.is_above_older;
        let is_guessed = |ballot: &u64| {
            variant.ballots.contains(ballot)
                && !known.contains(ballot)
                && !(draws_now && *ballot == NOW)
        };
        if ballots.iter().any(is_guessed) {
            // An unsolicited message is only a way to get round another obstacle.
            let (_, message) = attempt.stimulus;
            if message.is_some_and(|message| self.unsolicited_receiver(message).is_some()) {
                return Err(Interruption::TooLoose);
            }

            let unknown = self.division().unknown_to(self.agent(attempt.agent));
            let with_ballots = self.division().of(self.agent(attempt.agent).process).with_ballots;
            let variables = unknown & with_ballots & Variables::from(footprint.reads);
            return Err(self.obstacle_of(attempt, Reason::SharesVariable, variables));
        }

        // A later ballot that is drawn and discarded has been given the least number that it can
        // have. In a run it may be larger than a guessed one with which it is compared. Such a draw
        // is as little determined as one above an old ballot, and is judged like that.
        let has_later_guess = variant.ballots.last().is_some_and(|highest| *highest > NOW);
        let keeps_later = ballots.iter().any(|ballot| *ballot > NOW);
        let is_discarded = footprint.new_ballots > 0 && !draws_now && !keeps_later;
        if is_discarded && has_later_guess && !self.is_undone_by_crash(outcome) {
            let step = self.plain_step(attempt.agent, attempt.event);
            outcomes.note_draw(step, Footprint { is_above_older: true, ..footprint });
        }
        Ok(())
    }

    /// Returns true if a crash has left nothing of the step of an outcome, and the boot after it
    /// draws no ballot. It then does not matter which ballot the step has drawn.
    fn is_undone_by_crash(&self, outcome: &Outcome) -> bool {
        let Some((step, boots)) = outcome.phases.split_first() else { return false };
        let interner = &self.graph.interner;
        let disk_of = |state: u32| interner.local_states[state as usize].state.durable();

        let effects = interner.table.effects_of(&step.transition);
        let is_output = |entry: &ObservableEvent<_>| matches!(entry, ObservableEvent::Output(_));
        effects.crashed
            && effects.sends.is_empty()
            && !interner.entries_of(effects.entry).iter().any(is_output)
            && disk_of(step.before) == disk_of(step.transition.next)
            && boots.iter().all(|boot| boot.footprint.new_ballots == 0)
    }

    /// Adds an outcome for each write that the other parts may make to an agent's variables.
    pub(super) fn add_interference(&mut self, id: LocalId, outcomes: &mut Outcomes) {
        let local = self.local(id);
        let node: Node = self.graph.nodes[local.node as usize];
        let process = self.agent(local.agent).process;
        if self.snapshot(id).is_none() {
            return;
        }

        for interference in self.division().of(process).assignments.interference.clone() {
            let variables = interference.variables & self.owned_by(local.agent);
            debug_assert_eq!(variables & INPUTS, 0, "the inputs are never shared");
            if variables == 0 {
                continue;
            }

            let mut local_state = self.local_state(id).clone();
            let before = self.variables_of(&local_state);
            set_variables(
                &mut local_state,
                self.with_variables(before, variables, &interference.values),
            );
            if let ProcessState::Up(up) = &mut local_state.state {
                let interner = &self.graph.interner;
                let is_written =
                    |timer: &_| variables & timer_variables(interner.timer_bit(timer)) != 0;
                let timers = Arc::make_mut(&mut up.timers);
                timers.retain(|timer| !is_written(timer));
                timers.extend(interference.running.into_iter().filter(is_written));
            }

            let state = self.graph.interner.intern_state(local_state);
            let mut outcome = Outcome {
                node: self.graph.intern(Node { state, ..node }),
                items: Vec::new(),
                footprint: Footprint::default(),
                steps: None,
                state: node.state,
                phases: Default::default(),
            };
            if self.is_replayed(local.agent) {
                outcome.node = self.with_least_numbers(outcome.node);
            }
            outcomes.kept.push(outcome);
        }
    }
}
