//! The steps of a *replayed* agent, which need not keep to the order of ballots (decision 0077).
//!
//! A learner counts the votes of many ballots at once, so its steps cannot be sorted by ballots.
//! Instead, each layer runs such an agent through its whole life, from its first boot. The messages
//! of the current ballot are *genuine*: they must have been sent. Those of all other ballots,
//! earlier or later, are *invented* from their patterns. Of what the agent sends and outputs, a
//! layer counts only what belongs to its ballot. The rest is counted in the layer of its own
//! ballot, which replays the same life. An effect without a ballot counts unless its message was
//! invented.
//!
//! The agent's tables keep only the entries of the current ballot. A step that reads another entry
//! is skipped. It is run in the layer of that entry, which lists its other writes as interference.
//!
//! An invented ballot has no place among the old ballots of other agents. So a state keeps only the
//! order of its invented ballots among themselves and to [`NOW`], and each step tries all places.

use quorate_kernel::Footprint;
use quorate_kernel::engine::renumbering;

use super::caches::Variant;
use super::division::{INPUTS, OUTPUTS};
use super::numbering::{
    BALLOTS_MAX, NOW, around, invented, is_invented, placements, places_among, rank_of, union,
};
use super::parts::Variables;
use super::process::Event;
use super::report::{Interruption, Result};
use super::steps::{Outcome, Outcomes};
use super::system::{Datum, LocalId, Stimulus, System};
use super::variants::Attempt;
use crate::network::model::step::StepKind;
use crate::network::model::transition::InternedKind;
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::{Item, ItemId};
use crate::network::saturation::local_steps::NodeId;

/// Which ballots of a step are known to other agents, and whether its message has been sent.
#[derive(Clone, Copy)]
struct Truth<'b> {
    /// The sorted old ballots that have a place among those of other agents.
    genuine: &'b [u64],
    is_message_invented: bool,
}

/// A numbering in which a handler is run. A ballot that it does not list keeps its number.
struct Frame {
    /// Pairs of a ballot and its number in the frame.
    pairs: Vec<(u64, u64)>,
}

impl Frame {
    fn number_of(&self, ballot: u64) -> u64 {
        self.pairs.iter().find(|(outside, _)| *outside == ballot).map_or(ballot, |(_, to)| *to)
    }

    fn ballot_with(&self, number: u64) -> Option<u64> {
        self.pairs.iter().find(|(_, inside)| *inside == number).map(|(ballot, _)| *ballot)
    }
}

impl System<'_> {
    /// Adds the outcomes of an internal event or of a genuine message.
    pub(super) fn add_replayed_outcomes(
        &mut self,
        attempt: Attempt,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let (local, message) = attempt.stimulus;
        let received = self.ballots_of_message(message);
        let genuine = self.genuine_ballots(local, &received);
        let truth = Truth { genuine: &genuine, is_message_invented: false };

        for (places, ballots) in self.placements_of(attempt.node, &genuine) {
            let attempt = self.in_frame(attempt, &places);
            self.add_outcomes_in_all_frames(attempt, &ballots, truth, outcomes)?;
        }
        Ok(())
    }

    /// Adds the outcomes of each message of a pattern that does not belong to the current ballot.
    /// If the pattern `is_spontaneous`, those that do may arrive without being sent too.
    pub(super) fn add_invented_outcomes(
        &mut self,
        stimulus: Stimulus,
        pattern: ItemId,
        is_spontaneous: bool,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let (id, _) = stimulus;
        let local = self.local(id);
        if self.snapshot(id).is_none()
            || self.ignores_other_ballots(stimulus, pattern)? && !is_spontaneous
        {
            return Ok(());
        }

        let genuine = self.genuine_ballots(id, &[]);
        for (places, ballots) in self.placements_of(local.node, &genuine) {
            let node = self.renumbered_node(local.node, |ballot| places.number_of(ballot));
            for (_, event, numbers) in self.deliveries_of(pattern, &ballots)? {
                let is_current = numbers.last() == Some(&NOW);
                if is_current && !is_spontaneous {
                    continue;
                }

                let attempt = Attempt { stimulus, agent: local.agent, node, event };
                let truth = Truth { genuine: &genuine, is_message_invented: !is_current };
                let ballots = union([&ballots[..], &numbers]);
                self.add_outcomes_in_all_frames(attempt, &ballots, truth, outcomes)?;
            }
        }
        Ok(())
    }

    /// Returns the message of a pattern with its ballots in each order among these. Each comes with
    /// its delivery, and with the numbers of its ballots.
    pub(super) fn deliveries_of(
        &mut self,
        pattern: ItemId,
        among: &[u64],
    ) -> Result<Vec<(ItemId, Event, Vec<u64>)>> {
        let ballots = self.ballots(Datum::Item(pattern));
        let mut deliveries = Vec::new();
        for numbers in places_among(ballots.len(), among).ok_or(Interruption::TooLoose)? {
            let new_number = |ballot| numbers[rank_of(ballot, &ballots)];
            let message = self.renumber(Datum::Item(pattern), new_number);
            let Item::Message { event, .. } = *self.item(message) else {
                unreachable!("a pattern is a message")
            };
            deliveries.push((message, Event::Step(StepKind::Deliver, event), numbers));
        }
        Ok(deliveries)
    }

    /// Returns true if the invented messages of a pattern certainly give a state no transition.
    ///
    /// They are tried on the state without its entries, which many states share. That is enough if
    /// each of those steps is skipped for reading an entry of another ballot, or changes nothing
    /// and touches no entry, because neither kind depends on the entries of the current ballot.
    fn ignores_other_ballots(&mut self, stimulus: Stimulus, pattern: ItemId) -> Result<bool> {
        let (id, _) = stimulus;
        let agent = self.local(id).agent;
        if self.owned_by(agent) == 0 {
            // Without variables, there is nothing that such a message could change.
            return Ok(!self.sends_other_ballots(stimulus, pattern)?);
        }
        if self.division().of(self.agent(agent).process).tables == 0 {
            return Ok(false);
        }

        let bare = self.projected(agent, self.local_state(id), |_| false);
        let node = self.graph.nodes[self.local(id).node as usize];
        let node = self.changed(node, |local_state| *local_state = bare);
        if let Some(known) = self.ignored_patterns.get(&(agent, node, pattern)) {
            return Ok(*known);
        }

        let mut is_ignored = true;
        let held = self.ballots_of_node(node);
        let genuine = Vec::from_iter(
            held.iter().copied().filter(|ballot| *ballot != NOW && !is_invented(*ballot)),
        );
        for (places, ballots) in self.placements_of(node, &genuine) {
            let placed = self.renumbered_node(node, |ballot| places.number_of(ballot));
            for (_, event, numbers) in self.deliveries_of(pattern, &ballots)? {
                if numbers.last() == Some(&NOW) {
                    continue;
                }
                let attempt = Attempt { stimulus, agent, node: placed, event };
                for (variant, results) in
                    self.run_in_variants(attempt, Some(&union([&ballots[..], &numbers])))?.1
                {
                    is_ignored &= results.draws.is_empty();
                    is_ignored &= results.kept.iter().all(|outcome| is_void(outcome, &variant));
                }
            }
        }

        self.ignored_patterns.insert((agent, node, pattern), is_ignored);
        Ok(is_ignored)
    }

    /// Returns true if an agent without variables may send or output something of the current
    /// ballot on a message of another one. That takes a second ballot, or a guessed or drawn one.
    fn sends_other_ballots(&mut self, stimulus: Stimulus, pattern: ItemId) -> Result<bool> {
        let (id, _) = stimulus;
        let local = self.local(id);
        for (_, event, numbers) in self.deliveries_of(pattern, &[NOW])? {
            let attempt = Attempt { stimulus, agent: local.agent, node: local.node, event };
            for (_, results) in
                self.run_in_variants(attempt, Some(&union([&[NOW][..], &numbers])))?.1
            {
                let items = results.kept.iter().flat_map(|outcome| outcome.items.clone());
                let items = Vec::from_iter(items);
                if !results.draws.is_empty() || items.iter().any(|item| self.has_ballot(*item)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns the old ballots of a state and of its message that are not invented.
    fn genuine_ballots(&self, local: LocalId, received: &[u64]) -> Vec<u64> {
        let mut ballots = union([self.local_ballots(local), received]);
        ballots.retain(|ballot| *ballot != NOW && !is_invented(*ballot));
        ballots
    }

    /// Returns a numbering for each order of the invented old ballots of a node among the `genuine`
    /// ones. Each comes with the numbers of all these ballots, of the later ones, and of the
    /// current.
    fn placements_of(&mut self, node: NodeId, genuine: &[u64]) -> Vec<(Frame, Vec<u64>)> {
        let held = self.ballots_of_node(node);
        let (old, known): (Vec<u64>, Vec<u64>) =
            held.iter().partition(|ballot| **ballot < NOW && is_invented(**ballot));

        let mut frames = Vec::new();
        for numbers in placements(old.len(), genuine) {
            let ballots = union([&numbers[..], &known, genuine, &[NOW]]);
            frames.push((Frame { pairs: old.iter().copied().zip(numbers).collect() }, ballots));
        }
        frames
    }

    /// Returns an attempt whose node and event have the numbers of a frame.
    fn in_frame(&mut self, attempt: Attempt, frame: &Frame) -> Attempt {
        if frame.pairs.iter().all(|(ballot, number)| ballot == number) {
            return attempt;
        }

        let node = self.renumbered_node(attempt.node, |ballot| frame.number_of(ballot));
        let Event::Step(kind, event) = attempt.event else { return Attempt { node, ..attempt } };
        let renaming = renumbering(frame.pairs.clone());
        let event = self.graph.interner.map_rounds(InternedKind::Event, event, &renaming);
        Attempt { node, event: Event::Step(kind, event), ..attempt }
    }

    /// Adds the outcomes of an attempt whose node and event have these `ballots`.
    ///
    /// A handler that draws a ballot gets the one that has the number [`NOW`]. In a run it may get
    /// any ballot above the one that it has named. So it is run once more for each other place of
    /// that ballot, in a frame in which that place has this number.
    fn add_outcomes_in_all_frames(
        &mut self,
        attempt: Attempt,
        ballots: &[u64],
        truth: Truth<'_>,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let same = Frame { pairs: ballots.iter().map(|ballot| (*ballot, *ballot)).collect() };
        let (has_draw, _) = self.add_outcomes_in_frame(attempt, &same, truth, outcomes)?;
        if !has_draw {
            return Ok(());
        }

        let mut places = places_among(1, ballots).ok_or(Interruption::TooLoose)?.concat();
        places.sort_unstable();
        for drawn in places.into_iter().rev().filter(|place| *place != NOW) {
            let all = union([ballots, &[drawn]]);
            let pairs = all.iter().map(|ballot| (*ballot, around(drawn, &all, *ballot))).collect();
            let (_, can_draw) =
                self.add_outcomes_in_frame(attempt, &Frame { pairs }, truth, outcomes)?;

            // The handler names the same ballot in every frame, so no lower place is above it.
            if !can_draw {
                break;
            }
        }
        Ok(())
    }

    /// Runs an attempt in a frame. Returns whether some outcome draws a ballot, and whether one
    /// gets the [`NOW`] of this frame.
    fn add_outcomes_in_frame(
        &mut self,
        attempt: Attempt,
        frame: &Frame,
        truth: Truth<'_>,
        outcomes: &mut Outcomes,
    ) -> Result<(bool, bool)> {
        let now = frame.number_of(NOW);
        let attempt = self.in_frame(attempt, frame);
        let numbers = Vec::from_iter(frame.pairs.iter().map(|(_, number)| *number));

        let mut has_draw = false;
        let mut can_draw = false;
        for (variant, results) in self.run_in_variants(attempt, Some(&numbers))?.1 {
            for draw in results.draws {
                has_draw |= draw.footprint.new_ballots > 0;
                can_draw |= draw.footprint.is_above_older;
                outcomes.note_draw(draw.step, draw.footprint);
            }

            for outcome in results.kept {
                // Each outcome is taken from one frame: that of its drawn ballot, or else the
                // first.
                let Footprint { new_ballots, is_above_older, .. } = outcome.footprint;
                let is_of_frame = if new_ballots > 0 { is_above_older } else { now == NOW };
                if is_of_frame {
                    let replayed = self.replayed(attempt, (frame, &variant), truth, outcome)?;
                    outcomes.kept.extend(replayed);
                }
            }
        }
        Ok((has_draw, can_draw))
    }

    /// Returns an outcome of a variant in a frame as the current layer has it, or `None` if it is
    /// left to another layer.
    fn replayed(
        &mut self,
        attempt: Attempt,
        (frame, variant): (&Frame, &Variant),
        truth: Truth<'_>,
        mut outcome: Outcome,
    ) -> Result<Option<Outcome>> {
        let now = frame.number_of(NOW);
        let tables = self.division().of(self.agent(attempt.agent).process).tables;
        let used = tables & Variables::from(outcome.footprint.reads);
        let entries = outcome.footprint.entries;
        let reads_entry = tables != 0 && entries.first_read != 0;

        if tables != 0 && entries.reads_whole_table {
            return Err(self.obstacle_of(attempt, Reason::ReadsWholeTable, used));
        }
        if reads_entry && entries.first_read != now {
            return Ok(None);
        }
        let boot_reads_entry = outcome
            .phases
            .iter()
            .any(|phase| phase.is_boot && phase.footprint.entries.first_read != 0);
        if reads_entry && (entries.has_several_ballots || boot_reads_entry) {
            return Err(self.obstacle_of(attempt, Reason::MixesBallots, used));
        }

        // The summary would have to follow the outputs of all ballots, and those are not counted.
        let steps = outcome.phases.iter().filter(|phase| !phase.is_boot);
        let touched = steps
            .fold(0, |touched, phase| touched | self.division().touched(phase.footprint).writes);
        let has_summary = self.division().has_summary(self.agent(attempt.agent));
        if has_summary || (touched & OUTPUTS != 0 || touched & INPUTS != 0 && reads_entry) {
            return Err(Interruption::TooLoose);
        }

        // Such a step is run in no other layer, so it counts here even if its message is invented.
        let counts = !truth.is_message_invented || reads_entry;
        if self.has_panic(&outcome.items) {
            // The ballots in the report of a panic mean nothing, and the state has none.
            let is_panic = |item: &ItemId| self.has_panic(&[*item]);
            outcome.items = outcome.items.iter().copied().filter(is_panic).collect();
            outcome.node = self.local(attempt.stimulus.0).node;
            return Ok(counts.then_some(outcome));
        }

        if counts {
            self.report_writes(attempt, variant, &mut outcome, reads_entry)?;
        } else {
            self.learn_summary(self.graph.nodes[outcome.node as usize].summary)?;
        }
        self.keep_lower_bounds(attempt, &mut outcome, |_| true);
        self.project_outcome(attempt.agent, &mut outcome, |ballot| ballot == now)?;

        let mut items = Vec::new();
        for item in std::mem::take(&mut outcome.items) {
            let ballots = self.ballots(Datum::Item(item));
            match ballots.last() {
                None if counts || self.graph.items.inputs.has(item) => items.push(item),
                Some(highest) if *highest == now => {
                    items.push(self.effect_of_layer(frame, truth, item)?);
                }
                Some(_) if reads_entry => {
                    return Err(self.obstacle_of(attempt, Reason::MixesBallots, used));
                }
                _ => {}
            }
        }

        // The owner is that of the drawn ballot, which in another frame is not the current one.
        outcome.items = items;
        if now != NOW {
            outcome.footprint.owner = None;
        }
        outcome.node = self.outside_of_frame(attempt, (frame, variant), truth, outcome.node)?;
        Ok(Some(outcome))
    }

    /// Returns an item of the current ballot with the numbers that it has outside a frame. Fails if
    /// it has an invented ballot, because its receiver could not tell the place of that.
    fn effect_of_layer(&mut self, frame: &Frame, truth: Truth<'_>, item: ItemId) -> Result<ItemId> {
        for &number in self.ballots(Datum::Item(item)).iter() {
            let ballot = frame.ballot_with(number);
            if !ballot.is_some_and(|ballot| ballot == NOW || truth.genuine.contains(&ballot)) {
                return Err(Interruption::TooLoose);
            }
        }

        Ok(self.renumber(Datum::Item(item), |number| frame.ballot_with(number).unwrap_or(number)))
    }

    /// Returns a node of a frame with the numbers that it has between two steps: the current ballot
    /// and the genuine ones get theirs back, and all others are invented.
    fn outside_of_frame(
        &mut self,
        attempt: Attempt,
        (frame, variant): (&Frame, &Variant),
        truth: Truth<'_>,
        node: NodeId,
    ) -> Result<NodeId> {
        let now = frame.number_of(NOW);
        let held = self.ballots_of_node(node);
        if held.len() > BALLOTS_MAX {
            return Err(Interruption::TooLoose);
        }
        if !held.iter().all(|number| variant.ballots.contains(number)) {
            return Err(self.obstacle_of(attempt, Reason::UsesNumber, 0));
        }

        let known = |number: u64| {
            frame
                .ballot_with(number)
                .filter(|ballot| *ballot == NOW || truth.genuine.contains(ballot))
        };
        let others = Vec::from_iter(held.iter().copied().filter(|number| known(*number).is_none()));
        let new_number = |number| known(number).unwrap_or_else(|| invented(now, &others, number));
        Ok(self.renumbered_node(node, new_number))
    }

    /// Returns a node of a replayed agent in which the invented ballots have the first numbers.
    pub(super) fn with_least_numbers(&mut self, node: NodeId) -> NodeId {
        let mut others = self.ballots_of_node(node).to_vec();
        others.retain(|ballot| is_invented(*ballot));
        self.renumbered_node(node, |ballot| {
            if is_invented(ballot) { invented(NOW, &others, ballot) } else { ballot }
        })
    }
}

/// Returns true if an outcome of an invented message is skipped, or else has no effect, whatever
/// the entries of the current ballot are.
fn is_void(outcome: &Outcome, variant: &Variant) -> bool {
    let entries = outcome.footprint.entries;
    if entries.reads_whole_table {
        return false;
    }
    if entries.first_read != 0 {
        return entries.first_read != NOW;
    }
    outcome.node == variant.node && outcome.items.is_empty() && entries == Default::default()
}
