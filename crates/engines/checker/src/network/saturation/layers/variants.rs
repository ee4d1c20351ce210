//! Guesses the variables that an agent of a [loosely divided](super::division) process reads, and
//! does not know.
//!
//! An event is first run on the agent's own copy of the process. If it reads an *unknown* variable,
//! it is run again in each *variant* of that copy, in which such variables have the values of some
//! [assignments](super::assignments). The ballots of those values are placed in every order among
//! the ballots that the handler can see.
//!
//! Most variants have the same result, or none. Which of them differ depends only on the event and
//! on the agent's own variables that it reads, so that is remembered for all states that agree in
//! those.

use std::rc::Rc;

use quorate_kernel::Footprint;

use super::assignments::Overlay;
use super::caches::{Dependence, Variant};
use super::numbering::{NOW, from_rank, places_among, union};
use super::parts::{Variables, each_variable};
use super::process::{Event, ProcessSnapshot, ballots_of, renumbered, set_variables};
use super::report::{Interruption, Result};
use super::steps::{Outcomes, Phase};
use super::system::{Stimulus, System};
use crate::network::protocol::ProcessState;
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::ItemId;
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_steps::NodeId;

/// The most variants in which one event is run. Beyond that, too little is known of the process.
const VARIANTS_MAX: usize = 1_000;

/// The step that is being worked out.
#[derive(Clone, Copy)]
pub(super) struct Attempt {
    pub(super) stimulus: Stimulus,
    pub(super) agent: u16,
    /// The node of the agent's own state, before any variable was guessed.
    pub(super) node: NodeId,
    pub(super) event: Event,
}

/// What tells two outcomes of one event apart, in every state with the same variables to read.
#[derive(PartialEq, Eq)]
struct Signature {
    node: NodeId,
    items: Vec<ItemId>,
    /// The variables of the agent that the outcome has written, even if they have kept their
    /// values.
    written: Variables,
    /// What it has done with ballots.
    draws: Footprint,
}

/// Returns a footprint without the variables and the timers.
fn draws_of(footprint: Footprint) -> Footprint {
    Footprint { reads: 0, writes: 0, timers: 0, entries: Default::default(), ..footprint }
}

/// Tells each variant of an event its [`Variant::usual_items`].
fn note_usual_items(all: &mut [(Variant, Outcomes)]) {
    let mut items = Vec::new();
    for (_, outcomes) in all.iter().filter(|(variant, _)| variant.decisions.is_empty()) {
        items.extend(outcomes.kept.iter().flat_map(|outcome| &outcome.items));
    }
    items.sort_unstable();
    items.dedup();

    let items: Rc<[ItemId]> = items.into();
    for (variant, _) in all {
        variant.usual_items = Rc::clone(&items);
    }
}

impl System<'_> {
    /// Runs an event in each variant that matters to it. The guessed ballots are placed among the
    /// given `ballots`, or else among those that the handler can see.
    ///
    /// A handler is deterministic, so if no run has read a further variable, none would in any
    /// other variant. A variable that is only written counts as read if its old value matters to
    /// the proof: a crash may keep that of a durable one, and a hint must not become smaller.
    pub(super) fn run_in_variants(
        &mut self,
        attempt: Attempt,
        ballots: Option<&[u64]>,
    ) -> Result<(Dependence, Vec<(Variant, Outcomes)>)> {
        let process = self.agent(attempt.agent).process;
        let mut dependence = Dependence::default();
        loop {
            let visible = match ballots {
                Some(ballots) => ballots.to_vec(),
                None => self.visible_ballots(attempt, dependence.owned),
            };

            let mut all = Vec::new();
            let mut needed = dependence;
            for variant in self.variants(attempt, dependence.guessed, &visible)? {
                let mut outcomes = Outcomes::default();
                self.run(attempt.agent, variant.node, attempt.event, &mut outcomes)?;
                for phase in &outcomes.phases {
                    needed.guessed |= self.unknown_reads(attempt, phase);
                    needed.owned |= self.owned_reads(attempt, phase);
                }
                all.push((variant, outcomes));
            }

            let has_same_places = ballots.is_some() || needed.owned == dependence.owned;
            if needed.guessed == 0 || (needed.guessed == dependence.guessed && has_same_places) {
                note_usual_items(&mut all);
                return Ok((needed, all));
            }

            let division = self.division().of(process);
            let unlistable = needed.guessed & (division.unshareable() | division.tables);
            if unlistable != 0 {
                return Err(self.obstacle_of(attempt, Reason::SharesVariable, unlistable));
            }
            self.require_listed(process, needed.guessed)?;
            dependence = needed;
        }
    }

    /// Returns the unknown variables on whose values a phase depends.
    pub(super) fn unknown_reads(&self, attempt: Attempt, phase: &Phase) -> Variables {
        let agent = self.agent(attempt.agent);
        let division = self.division().of(agent.process);
        let unknown = self.division().unknown_to(agent);
        let reads = Variables::from(phase.footprint.reads);
        let writes = Variables::from(phase.footprint.writes);

        if attempt.event == Event::FirstBoot {
            // Nothing has happened yet, so every variable has its first value.
            0
        } else if phase.is_boot {
            // A boot in Rust reports no reads. It reads only the storage of its own part, but some
            // of that may be free.
            unknown & division.durable & (reads | division.free() | division.hints)
        } else {
            unknown & (reads | (writes & (division.durable | division.bounded_hints())))
        }
    }

    /// Returns the same for the variables of the agent. The bounds of its hints always count.
    fn owned_reads(&self, attempt: Attempt, phase: &Phase) -> Variables {
        let division = self.division().of(self.agent(attempt.agent).process);
        let stored = if phase.is_boot { Variables::MAX } else { phase.footprint.writes.into() };
        let reads =
            Variables::from(phase.footprint.reads) | (stored & division.durable) | division.hints;
        reads & self.owned_by(attempt.agent)
    }

    /// Returns the node of an attempt with only these of its variables.
    fn reduced_node(&mut self, attempt: Attempt, variables: Variables) -> NodeId {
        if let Some(known) = self.known_variants.reduced.get(&(attempt.node, variables)) {
            return *known;
        }

        let node = self.graph.nodes[attempt.node as usize];
        let local_state = self.graph.local_state(node);
        let kept = self.only(local_state.process, variables, &self.variables_of(local_state));
        let reduced = self.changed(node, |local_state| set_variables(local_state, kept));
        self.known_variants.reduced.insert((attempt.node, variables), reduced);
        reduced
    }

    /// Returns the ballots of these variables, of the timers and of the message of an attempt, and
    /// the current one. A handler that reads no other variable of its agent can compare a guessed
    /// ballot only with those.
    fn visible_ballots(&mut self, attempt: Attempt, variables: Variables) -> Vec<u64> {
        let reduced = self.reduced_node(attempt, variables);
        let (_, message) = attempt.stimulus;
        union([&self.ballots_of_node(reduced)[..], &self.ballots_of_message(message), &[NOW]])
    }

    /// Returns the node of an attempt with all values of the `guessed` variables.
    fn variants(
        &mut self,
        attempt: Attempt,
        guessed: Variables,
        ballots: &[u64],
    ) -> Result<Vec<Variant>> {
        if guessed == 0 {
            let ballots = ballots.to_vec();
            return Ok(vec![Variant {
                node: attempt.node,
                ballots,
                decisions: Vec::new(),
                usual_items: Rc::default(),
            }]);
        }

        let process = self.agent(attempt.agent).process;
        let mut variants = Vec::new();
        for overlay in self.overlays(process, guessed)?.iter() {
            self.add_variants(attempt, overlay, ballots, &mut variants)?;
            if variants.len() > VARIANTS_MAX {
                return Err(Interruption::TooLoose);
            }
        }
        Ok(variants)
    }

    /// Adds a variant for each order of the ballots of an overlay among the given `ballots`.
    fn add_variants(
        &mut self,
        attempt: Attempt,
        overlay: &Overlay,
        ballots: &[u64],
        variants: &mut Vec<Variant>,
    ) -> Result<()> {
        let node = self.graph.nodes[attempt.node as usize];
        let stored = self.variables_of(self.graph.local_state(node));

        let mut placed = vec![(stored.clone(), ballots.to_vec())];
        for piece in overlay {
            let mut with_piece = Vec::new();
            for (variables, ballots) in &placed {
                let places = places_among(piece.ballot_count, ballots);
                for numbers in places.ok_or(Interruption::TooLoose)? {
                    self.graph.work.spend(Work::CALL)?;
                    let values = renumbered(&piece.values, from_rank(&numbers));
                    if self.is_below_bound(attempt, piece.variables, &values, &stored) {
                        continue;
                    }
                    let variables =
                        self.with_variables(variables.clone(), piece.variables, &values);
                    with_piece.push((variables, union([&ballots[..], &numbers])));
                }
            }
            placed = with_piece;
        }

        let decisions = overlay.iter().filter_map(|piece| Some((piece.variables, piece.source?)));
        let decisions = Vec::from_iter(decisions);
        for (variables, ballots) in placed {
            let node = self.changed(node, |local_state| set_variables(local_state, variables));
            variants.push(Variant {
                node,
                ballots,
                decisions: decisions.clone(),
                usual_items: Rc::default(),
            });
        }
        Ok(())
    }

    /// Returns true if one of some variables is a hint of the agent, and is smaller in `values`
    /// than the lower bound that the agent has `stored`. No run has such a value.
    fn is_below_bound(
        &self,
        attempt: Attempt,
        variables: Variables,
        values: &ProcessSnapshot,
        stored: &ProcessSnapshot,
    ) -> bool {
        let process = self.agent(attempt.agent).process;
        let hints = variables & self.division().of(process).hints & self.owned_by(attempt.agent);
        each_variable(hints).any(|hint| {
            let bound = ballots_of(&self.only(process, hint, stored)).last().copied().unwrap_or(0);
            self.highest_in(attempt, hint, values) < bound
        })
    }

    /// Returns variants that have all results of an attempt, if an earlier one has shown which.
    ///
    /// That one has also listed what the other variants write, and has checked them.
    pub(super) fn recall_variants(&mut self, attempt: Attempt) -> Option<Vec<Variant>> {
        let Attempt { agent, event, .. } = attempt;
        for dependence in self.known_variants.dependences.get(&(agent, event))?.clone() {
            let reduced = self.reduced_node(attempt, dependence.owned);
            self.graph.work.done += Work::STATE / 4;
            let Some(known) =
                self.known_variants.variants.get(&(agent, event, dependence, reduced))
            else {
                continue;
            };

            let node = self.graph.nodes[attempt.node as usize];
            let mut variants = known.to_vec();
            for variant in &mut variants {
                let earlier = self.graph.local_state(self.graph.nodes[variant.node as usize]);
                let stored = self.variables_of(self.graph.local_state(node));
                let variables =
                    self.with_variables(stored, dependence.guessed, &self.variables_of(earlier));
                variant.node =
                    self.changed(node, |local_state| set_variables(local_state, variables));
            }
            return Some(variants);
        }
        None
    }

    /// Notes which variants of an attempt have results of their own. Their outcomes must have been
    /// reduced to the agent's variables.
    pub(super) fn remember_variants(
        &mut self,
        attempt: Attempt,
        dependence: Dependence,
        all: &[(Variant, Outcomes)],
    ) {
        if dependence.guessed == 0 {
            return;
        }

        // The lower bounds of hints are among the variables that all such states agree in.
        let Attempt { agent, event, .. } = attempt;
        let owned = self.owned_by(agent) & !self.division().of(self.agent(agent).process).hints;
        let idle = |draws| Signature { node: attempt.node, items: Vec::new(), written: 0, draws };

        let mut seen = vec![idle(Footprint::default())];
        let mut needed = Vec::new();
        for (variant, outcomes) in all {
            let mut signatures =
                Vec::from_iter(outcomes.draws.iter().map(|draw| idle(draws_of(draw.footprint))));
            for outcome in &outcomes.kept {
                let has_crash = outcome.phases.len() > 1 || self.is_down(outcome.node);
                let written = if has_crash {
                    Variables::MAX
                } else {
                    self.division().touched(outcome.footprint).writes
                };
                signatures.push(Signature {
                    node: outcome.node,
                    items: outcome.items.clone(),
                    written: written & owned,
                    draws: draws_of(outcome.footprint),
                });
            }

            signatures.retain(|signature| !seen.contains(signature));
            if !signatures.is_empty() {
                seen.append(&mut signatures);
                needed.push(variant.clone());
            }
        }

        let reduced = self.reduced_node(attempt, dependence.owned);
        self.known_variants.variants.insert((agent, event, dependence, reduced), needed.into());
        let dependences = self.known_variants.dependences.entry((agent, event)).or_default();
        if !dependences.contains(&dependence) {
            dependences.push(dependence);
        }
    }

    fn is_down(&self, node: NodeId) -> bool {
        let local_state = self.graph.local_state(self.graph.nodes[node as usize]);
        !matches!(local_state.state, ProcessState::Up(_))
    }
}
