//! Turns an alarm into a run with real ballots.
//!
//! A real process takes the next ballot, where the search has given it any later one. So it times
//! out again and again, until its ballot is as late as the run needs. A step that is not enabled in
//! the real run is left out, and the run counts only if the monitor still rejects it.

use std::rc::Rc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::renumbering;
use quorate_kernel::{Process, Renamed};

use super::cuts::CutSearch;
use super::layer::{Trigger, parts_of};
use super::numbering::{NOW, by_rank, old, position};
use super::report::Result;
use super::system::{Datum, System, Transition};
use crate::network::model::step::{PathFromInitialState, Step, StepKind};
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::saturation::counterexample::{local_path, shortened};

/// The most timeouts with which a process tries to reach a ballot.
const TIMEOUTS_MAX: usize = 64;

/// The steps of one ballot, and the ballots of its end that are the old ones of the next.
pub(super) struct Segment {
    steps: Vec<(Trigger, Transition)>,
    kept: Rc<[u64]>,
}

impl CutSearch<'_, '_> {
    /// Returns the steps to a state of the search, ballot by ballot.
    pub(super) fn segments_to(&mut self, mut state: u32) -> Result<Vec<Segment>> {
        let (mut segments, mut goals, mut kept) = (Vec::new(), None::<Vec<u32>>, Rc::default());
        loop {
            let (moves, cut) =
                (self.search.moves_to(state)?, self.search.states[state as usize].root);
            let (mut path, mut beginnings) = (Vec::new(), Vec::new());
            for (agent, initial) in self.initial_nodes(cut).iter().enumerate() {
                let last = self.search.states[state as usize].closures[agent];
                let ends = goals
                    .as_ref()
                    .map(|goals| self.nodes_ending_in(last, goals[agent], &kept))
                    .transpose()?;
                let is_goal = |node| ends.as_ref().is_none_or(|ends| ends.contains(&node));
                let (first, own) =
                    local_path(&mut self.search.closures, (initial, last), &moves, is_goal)?;
                beginnings.push(parts_of(first).0);
                path.extend(own);
            }
            path.sort_by_key(|(position, _)| *position);
            let steps =
                path.iter().map(|(_, edge)| self.search.closures.graph.steps[*edge as usize]);
            segments.push(Segment { steps: steps.collect(), kept });
            let Some(parent) = self.cuts.all[cut as usize].parent.clone() else { break };
            ((state, kept), goals) = (parent, Some(beginnings));
        }
        segments.reverse();
        Ok(segments)
    }

    /// Returns the nodes of a closure that become a local state of the next cut.
    fn nodes_ending_in(&mut self, closure: u32, goal: u32, kept: &[u64]) -> Result<Vec<u32>> {
        let closures = &mut self.search.closures;
        let (known, mut all) = (&mut *closures.graph.known, Vec::new());
        for &node in &closures.node_sets[closures.all[closure as usize].nodes as usize] {
            let found = self.representatives.find(known, parts_of(node).0)?;
            let is_kept =
                known.system.local_ballots(found).iter().all(|ballot| kept.contains(ballot));
            if is_kept && known.system.renumber(Datum::Local(found), by_rank(kept)) == goal {
                all.push(node);
            }
        }
        Ok(all)
    }
}

/// A run of whole processes with real ballots, in the model that was asked.
pub(super) struct RealRun<'r, 'q> {
    real: &'r mut System<'q>,
    locals: Vec<u32>,
    sent: Vec<u32>,
    steps: Vec<Step>,
    /// The real numbers of the old ballots of the current segment.
    old: Vec<u64>,
    /// The real number of its current ballot, once a process has opened that.
    current: Option<u64>,
    /// The latest ballot of the segments before.
    latest: u64,
}

impl<'r, 'q> RealRun<'r, 'q> {
    /// Boots the processes, and follows the steps of a search as far as they are enabled.
    pub(super) fn follow(
        real: &'r mut System<'q>,
        searched: &mut System<'q>,
        segments: &[Segment],
    ) -> Result<Self> {
        let locals = (0..real.agents()).map(|agent| real.start(agent)).collect();
        let (sent, steps, old) = Default::default();
        let mut run = Self { real, locals, sent, steps, old, current: None, latest: 0 };
        run.current = run.real.local_ballots(run.locals[0]).last().copied();
        for process in 0..run.locals.len() {
            let boots = run.real.transitions(run.locals[process], None)?;
            boots.iter().take(1).for_each(|boot| run.take(process, boot));
        }
        for Segment { steps, kept } in segments {
            steps.iter().try_for_each(|(trigger, transition)| {
                run.imitate(searched, *trigger, transition)
            })?;
            run.old = kept.iter().map(|ballot| run.number(*ballot)).collect();
            run.latest = run.latest.max(run.current.take().unwrap_or(0));
        }
        Ok(run)
    }

    /// Returns the real number of a ballot of the current segment, or 0 if it has none.
    fn number(&self, ballot: u64) -> u64 {
        match ballot {
            NOW => self.current.unwrap_or(0),
            _ if ballot < old(0) => 0,
            _ => self.old.get(position(ballot)).copied().unwrap_or(0),
        }
    }

    fn take(&mut self, process: usize, transition: &Transition) {
        self.locals[process] = transition.next;
        self.sent.extend(self.real.graph.items.of(transition.label));
        self.steps.extend(
            transition
                .steps
                .into_iter()
                .flat_map(|(step, restart)| [step].into_iter().chain(restart)),
        );
    }

    /// Takes the real step that is most like a step of the search.
    fn imitate(
        &mut self,
        searched: &mut System<'q>,
        trigger: Trigger,
        wanted: &Transition,
    ) -> Result<()> {
        let Some((step, restart)) = wanted.steps else { return Ok(()) };
        let process = usize::from(step.process);
        let message = trigger.message().map(|item| {
            let item = self.real.adopt_item(searched, item);
            let pairs = Vec::from_iter(
                self.real
                    .ballots(Datum::Item(item))
                    .iter()
                    .map(|number| (*number, self.number(*number))),
            );
            self.real.renumber(Datum::Item(item), |ballot| {
                pairs.iter().find(|pair| pair.0 == ballot).map_or(0, |pair| pair.1)
            })
        });
        if message.is_some_and(|item| !self.sent.contains(&item)) {
            return Ok(());
        }
        let mut event = searched.graph.interner.events
            [plain_event(&searched.graph.interner, &step) as usize]
            .clone();
        if let ProcessEvent::Timer { timer, .. } = &mut event {
            let ballots = (0..self.old.len()).map(old).chain([NOW]);
            timer.rename(&renumbering(
                ballots.map(|ballot| (ballot, self.number(ballot))).collect(),
            ));
        }
        let queue = searched.graph.interner.local_states[wanted.state as usize].initial_config;
        let all = self.real.transitions(self.locals[process], message)?;
        let interner = &self.real.graph.interner;
        let likeness = |real: &&Transition| {
            let (own, own_restart) = real.steps?;
            let own_event: &ProcessEvent<AnyProtocol> =
                &interner.events[plain_event(interner, &own) as usize];
            let is_same_queue = interner.local_states[real.state as usize].initial_config == queue;
            let is_same = (message.is_some() || *own_event == event)
                && own_restart.is_some() == restart.is_some()
                && (is_same_queue || !matches!(event, ProcessEvent::Request { .. }));
            let branch = |restart: Option<Step>| restart.map(|restart| restart.branch);
            is_same.then_some((own.branch != step.branch, branch(own_restart) != branch(restart)))
        };
        let best = all.iter().filter(|real| likeness(real).is_some()).min_by_key(likeness).copied();
        let Some(best) = best else { return Ok(()) };
        self.take(process, &best);
        if wanted.footprint.new_ballots > 0 && wanted.highest == NOW {
            self.reach_ballot(process, best)
        } else {
            Ok(())
        }
    }

    /// Lets a process that has opened a ballot time out until that is the current one.
    fn reach_ballot(&mut self, process: usize, mut last: Transition) -> Result<()> {
        let least = self.current.unwrap_or(self.latest + 1);
        for _ in 0..TIMEOUTS_MAX {
            if last.highest >= least {
                self.current.get_or_insert(last.highest);
                break;
            }
            let all = self.real.transitions(self.locals[process], None)?;
            let is_timeout = |one: &&Transition| {
                matches!(
                    one.steps,
                    Some((Step { kind: StepKind::Timer | StepKind::Request, .. }, None))
                )
            };
            let keeps_inputs = |one: &&Transition| {
                self.real.local(one.next).inputs == self.real.local(last.next).inputs
            };
            let Some(next) =
                all.iter().filter(is_timeout).filter(keeps_inputs).max_by_key(|one| one.highest)
            else {
                break;
            };
            last = *next;
            self.take(process, &last);
        }
        Ok(())
    }

    /// Returns the steps that a violation of a requirement needs, if the run has one.
    pub(super) fn violation(&mut self, requirement: usize) -> Result<Option<PathFromInitialState>> {
        let queue = |local: &u32| {
            let has_input =
                self.real.local(*local).inputs != crate::network::saturation::items::NOTHING;
            has_input.then(|| self.real.local_state(*local).initial_config)
        };
        let (queues, interner) =
            (Vec::from_iter(self.locals.iter().map(queue)), &mut self.real.graph.interner);
        let fits = |config: &u16| {
            let own = |process| interner.config_classes.representative(Process(process), *config);
            (0..)
                .zip(&queues)
                .all(|(process, queue)| queue.is_none_or(|queue| queue == own(process)))
        };
        let Some(config) = (0..interner.question.initial_configs.len() as u16).find(fits) else {
            return Ok(None);
        };
        let Some((root, _)) = interner.roots_of(config).into_iter().next() else { return Ok(None) };
        Ok(shortened(&mut self.real.graph, &root, &self.steps, requirement)?)
    }
}
