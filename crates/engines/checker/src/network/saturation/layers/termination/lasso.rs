//! Looks for a real run in which a correct process never decides.
//!
//! A random *prefix* leaves votes and promises behind. Then some processes crash for good, the
//! network settles, and round after round each of the others fires its timers, and all messages
//! arrive before the next timer. If that ends, or comes back to an earlier state with higher
//! ballots, it is a fair run. The simulator repeats the run, so nothing here can make a verdict
//! false.

use quorate_kernel::engine::ballot_shift;
use quorate_kernel::{Links, Process};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::lists::{Outputs, outputs_of};
use super::{Result, lasting_crashes};
use crate::network::model::local_state_info::ProcessStatus;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{InitialState, ProcessFault};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::protocol::run_reconstruction::{plain_event, reconstruct_run};
use crate::network::question::findings::Counterexample;
use crate::network::question::scope::{ANY, sets_up_to};
use crate::network::saturation::layers::numbering::{rank_of, union};
use crate::network::saturation::layers::system::System;
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::Node;
use crate::network::saturation::local_steps::NodeId;

const PREFIXES: u64 = 4_000;
/// So many prefixes have each length, so the short ones come first.
const PREFIXES_OF_ONE_LENGTH: u64 = 100;
/// The most counterexamples. Some are long, and the real durations of timers rule out others.
const RUNS_MAX: usize = 5;
/// The most rounds, and the most times that a process fires its timers in one turn.
const ROUNDS_MAX: usize = 24;
/// The most deliveries between two timeouts.
const DELIVERIES_MAX: usize = 200;

/// A run of whole processes with real ballots. Its states and messages are ids of the interner.
#[derive(Clone)]
struct Run {
    steps: Vec<Step>,
    states: Vec<u32>,
    /// In the order of sending.
    in_flight: Vec<u32>,
    has_decided: Vec<bool>,
    crashes: usize,
    /// The number of ballots that its steps have asked for.
    draws: u64,
    /// Whether some step has had several results, or has panicked.
    is_irregular: bool,
}

impl Run {
    fn have_decided(&self, processes: &[Process]) -> bool {
        processes.iter().all(|process| self.has_decided[process.index()])
    }
}

/// A whole run in which some process that is up never decides.
struct Stalled {
    steps: Vec<Step>,
    /// The index of the step at which its cycle begins, and the rounds by which that raises
    /// ballots.
    cycle: Option<(usize, u32)>,
}

pub(super) struct LassoSearch<'q> {
    pub(super) real: System<'q>,
    /// Whether the model has a time from which the network is timely.
    pub(super) has_gst: bool,
}

impl LassoSearch<'_> {
    /// Returns some counterexamples to the requirement with this index, the shortest first.
    pub(super) fn find(&mut self, requirement: usize, seed: u64) -> Vec<Counterexample> {
        let mut random = Pcg64Mcg::seed_from_u64(seed);
        let mut found = Vec::new();
        for number in 0..PREFIXES {
            match self.try_prefix(number / PREFIXES_OF_ONE_LENGTH, &mut random) {
                Ok(stalled) => found.extend(stalled),
                Err(_) => break,
            }
            if found.len() == RUNS_MAX {
                break;
            }
        }

        found.sort_by_key(|(_, stalled)| stalled.steps.len());
        let mut counterexamples = Vec::new();
        for (root, Stalled { steps, cycle }) in found {
            let mut run = reconstruct_run(&mut self.real.graph.interner, &root, &steps, &[]);
            run.cycle_start = cycle.map(|(start, _)| start);
            run.round_shift = cycle.map_or(0, |(_, shift)| shift);
            counterexamples.push(Counterexample { requirement, complete: cycle.is_none(), run });
        }
        counterexamples
    }

    /// Makes a random prefix, and settles it with each set of processes that may stay down.
    fn try_prefix(
        &mut self,
        length: u64,
        random: &mut Pcg64Mcg,
    ) -> Result<Option<(InitialState, Stalled)>> {
        let question = self.real.blueprint.question;
        let config = below(random, question.initial_configs.len());
        let mut roots = self.real.graph.interner.roots_of(config as u16);
        let (root, branches) = roots.swap_remove(below(random, roots.len()));
        let start = self.boot(&root, &branches)?;

        let mut prefix = start.clone();
        self.extend_at_random(&mut prefix, length, random)?;

        // Some models have no crash steps, and name the processes that may stop at any time.
        let stopping = &question.initial_configs[config].crash_stop;
        let crashes = if question.scope.crashes == 0 { 0 } else { lasting_crashes(question) };
        for crashing in sets_up_to(question.group, crashes) {
            let down = Vec::from_iter(crashing.iter().chain(stopping.iter()));
            if self.settle(prefix.clone(), &down)?.is_some() {
                return Ok(Some((root, self.shortened(&start, &prefix, &down)?)));
            }
        }
        Ok(None)
    }

    /// Returns the run with the first boots, and with the requests that must precede all else.
    fn boot(&mut self, root: &InitialState, branches: &[usize]) -> Result<Run> {
        let interner = &mut self.real.graph.interner;
        let states = root.words[..interner.question.slot_count()].to_vec();
        let mut run = Run {
            steps: Vec::new(),
            has_decided: Vec::new(),
            states,
            in_flight: Vec::new(),
            crashes: 0,
            draws: 0,
            is_irregular: false,
        };

        for (process, &branch) in (0..).map(Process).zip(branches) {
            let boot = interner.first_boot(process, root.initial_config as u16).swap_remove(branch);
            run.in_flight.extend(boot.sends);
            run.has_decided.push(outputs_of(interner.entries_of(boot.entry)) != Outputs::Nothing);
        }
        for process in 0..run.states.len() {
            while self.real.graph.interner.infos[run.states[process] as usize].request_first
                && self.request(&mut run, process)?
            {}
        }
        Ok(run)
    }

    /// Returns a step on an event, with its first result.
    fn step_on(&self, kind: StepKind, event: u32) -> Step {
        Step { kind, process: self.real.graph.interner.receiver(event), event, branch: 0 }
    }

    /// Gives a process its next request. Returns false if it has none.
    fn request(&mut self, run: &mut Run, process: usize) -> Result<bool> {
        match self.real.graph.interner.infos[run.states[process] as usize].request {
            Some(event) => self.take(run, self.step_on(StepKind::Request, event)),
            None => Ok(false),
        }
    }

    /// Lets a process crash or restart. Returns false if the model does not allow that.
    fn fail(&mut self, run: &mut Run, process: usize, fault: ProcessFault) -> Result<bool> {
        let info = self.real.graph.interner.info_of(run.states[process]);
        let kind = if fault == ProcessFault::Restart { StepKind::Restart } else { StepKind::Crash };
        match info.faults.iter().find(|(offered, _)| *offered == fault) {
            Some(&(_, event)) => self.take(run, self.step_on(kind, event)),
            None => Ok(false),
        }
    }

    /// Takes a step. Returns false, and leaves the run as it is, if the step is not enabled.
    fn take(&mut self, run: &mut Run, step: Step) -> Result<bool> {
        let graph = &mut self.real.graph;
        let interner = &mut graph.interner;
        let scope = &interner.question.scope;
        let process = usize::from(step.process);
        let info = interner.info_of(run.states[process]);

        let event = plain_event(interner, &step);
        let link_of = |event: &u32| interner.event_infos[*event as usize];
        let position = run.in_flight.iter().position(|sent| *sent == event);
        let is_enabled = match step.kind {
            StepKind::Deliver => position.is_some_and(|position| {
                let mut earlier = run.in_flight[..position].iter();
                !scope.fifo || earlier.all(|sent| link_of(sent) != link_of(&event))
            }),
            StepKind::Request => info.request == Some(event),
            StepKind::Timer => info.timers.contains(&event),
            _ => info.faults.iter().any(|(_, fault)| *fault == event),
        };
        if !is_enabled {
            return Ok(false);
        }

        let is_new = interner.table.range(run.states[process], step.event).is_none();
        graph.work.spend(if is_new {
            Work::CALL + Work::STATE * scope.step_cost
        } else {
            Work::STATE
        })?;
        let range = interner.transition_range(run.states[process], step.event);
        let transitions = interner.table.get(range);
        let Some(transition) = transitions.get(step.branch as usize) else { return Ok(false) };
        let effects = interner.table.effects_of(transition);
        if effects.crashed && scope.crashes != ANY && run.crashes >= scope.crashes.into() {
            return Ok(false);
        }

        if let (StepKind::Deliver, Some(position)) = (step.kind, position) {
            run.in_flight.remove(position);
        }
        let outputs = outputs_of(interner.entries_of(effects.entry));
        run.in_flight.extend(&effects.sends);
        run.states[process] = transition.next;
        run.has_decided[process] |= outputs == Outputs::Decision;
        run.crashes += usize::from(effects.crashed);
        run.draws += u64::from(effects.details.footprint.new_ballots);
        run.is_irregular |= transitions.len() > 1 || outputs == Outputs::Panic;
        run.steps.push(step);
        Ok(true)
    }

    /// Makes so many random attempts at a step. Each message is offered once, and a timer fires
    /// only when all have been offered, so that most ballots come far.
    fn extend_at_random(
        &mut self,
        run: &mut Run,
        length: u64,
        random: &mut Pcg64Mcg,
    ) -> Result<()> {
        let has_restarts = self.real.blueprint.question.scope.restarts > 0;
        let mut held_back = 0;
        for _ in 0..length {
            let process = below(random, run.states.len());
            let info = self.real.graph.interner.info_of(run.states[process]);

            let mut step = if held_back < run.in_flight.len() {
                let message = run.in_flight[held_back];
                if below(random, 5) < 2 {
                    held_back += 1;
                    continue;
                }
                self.step_on(StepKind::Deliver, message)
            } else if let Some(request) = info.request {
                self.step_on(StepKind::Request, request)
            } else if let Some(&timer) = info.timers.get(below(random, info.timers.len())) {
                self.step_on(StepKind::Timer, timer)
            } else {
                continue;
            };

            let process = usize::from(step.process);
            let crashes = has_restarts && below(random, 10) == 0;
            let interner = &mut self.real.graph.interner;
            if crashes && below(random, 2) == 0 {
                step.event = interner.interrupted(step.event, false);
            }
            let (first, end) = interner.transition_range(run.states[process], step.event);
            step.branch = below(random, (end - first) as usize) as u32;

            self.take(run, step)?;
            if crashes {
                self.fail(run, process, ProcessFault::Crash)?;
                self.fail(run, process, ProcessFault::Restart)?;
            }
        }
        Ok(())
    }

    /// Leaves out one step of a prefix after another, as long as the run after it still stalls.
    fn shortened(&mut self, start: &Run, prefix: &Run, down: &[Process]) -> Result<Stalled> {
        let mut steps = prefix.steps[start.steps.len()..].to_vec();
        let mut shortest = self.settle(prefix.clone(), down)?.expect("the run stalls");

        let mut index = steps.len();
        while index > 0 {
            index -= 1;
            let mut run = start.clone();
            for &step in steps[..index].iter().chain(&steps[index + 1..]) {
                self.take(&mut run, step)?;
            }

            let taken = run.steps[start.steps.len()..].to_vec();
            if let Some(stalled) = self.settle(run, down)? {
                (steps, shortest) = (taken, stalled);
                index = steps.len();
            }
        }
        Ok(shortest)
    }

    /// Ends the faults of a run with these processes down, and lets the others go on. Returns
    /// the whole run if one of those never decides.
    fn settle(&mut self, mut run: Run, down: &[Process]) -> Result<Option<Stalled>> {
        let question = self.real.blueprint.question;
        let up =
            Vec::from_iter(question.group.processes().filter(|process| !down.contains(process)));
        for process in question.group.processes() {
            let info = self.real.graph.interner.info_of(run.states[process.index()]);
            let is_ready = if info.status != ProcessStatus::Up {
                false
            } else if up.contains(&process) {
                while self.request(&mut run, process.index())? {}
                true
            } else {
                info.crash_stop
                    || self.fail(&mut run, process.index(), ProcessFault::PermanentCrash)?
            };
            if !is_ready {
                return Ok(None);
            }
        }

        if question.scope.links == Links::Lossy {
            run.in_flight.clear();
        }
        if !self.deliver_all(&mut run, &up)? {
            return Ok(None);
        }
        if self.has_gst {
            run.steps.push(Step { kind: StepKind::Gst, process: 0, event: 0, branch: 0 });
        }

        // Two processes may duel although each would decide in its turn, which is all that is
        // claimed.
        let stalled = self.go_round(run.clone(), &up)?;
        if stalled.is_some() && self.decide_in_turns(run, &up)? {
            return Ok(None);
        }
        Ok(stalled)
    }

    /// Delivers messages in the order of their sending, until none is left. Returns false if they
    /// do not end.
    fn deliver_all(&mut self, run: &mut Run, up: &[Process]) -> Result<bool> {
        for _ in 0..DELIVERIES_MAX {
            let interner = &self.real.graph.interner;
            run.in_flight.retain(|message| up.contains(&Process(interner.receiver(*message))));
            let Some(&message) = run.in_flight.first() else { return Ok(true) };
            self.take(run, self.step_on(StepKind::Deliver, message))?;
        }
        Ok(false)
    }

    /// Fires each running timer of a process once. Returns false if the messages do not end, or if
    /// the process has an action, which a fair run would have to take.
    fn fire_timers(&mut self, run: &mut Run, process: Process, up: &[Process]) -> Result<bool> {
        let info = self.real.graph.interner.info_of(run.states[process.index()]);
        for &timer in &info.timers {
            self.take(run, self.step_on(StepKind::Timer, timer))?;
            if !self.deliver_all(run, up)? {
                return Ok(false);
            }
        }
        Ok(info.actions.is_empty())
    }

    /// Lets the processes that are up fire their timers, round after round.
    fn go_round(&mut self, mut run: Run, up: &[Process]) -> Result<Option<Stalled>> {
        // A cycle that always takes the first result of a coin would have the probability 0.
        run.is_irregular = false;

        // The run before each round.
        let mut rounds = Vec::<Run>::new();
        while rounds.len() < ROUNDS_MAX && !run.is_irregular && !run.have_decided(up) {
            if rounds.last().is_some_and(|last| last.steps.len() == run.steps.len()) {
                return Ok(Some(Stalled { steps: run.steps, cycle: None }));
            }
            for earlier in rounds.iter().rev() {
                if let Some(shift) = self.shift_between(earlier, &run) {
                    let cycle = Some((earlier.steps.len(), shift));
                    return Ok(Some(Stalled { steps: run.steps, cycle }));
                }
            }

            rounds.push(run.clone());
            for &process in up {
                if !self.fire_timers(&mut run, process, up)? {
                    return Ok(None);
                }
            }
        }
        Ok(None)
    }

    /// Returns true if all decide once each has had a long turn of its own. A process without an
    /// input may need another to decide first, so each gets two.
    fn decide_in_turns(&mut self, mut run: Run, up: &[Process]) -> Result<bool> {
        for &process in up.iter().chain(up) {
            for _ in 0..ROUNDS_MAX {
                if run.has_decided[process.index()] || !self.fire_timers(&mut run, process, up)? {
                    break;
                }
            }
        }
        Ok(run.have_decided(up))
    }

    /// Returns by how many rounds the highest ballots have risen from a run to a longer one, if
    /// their states differ in nothing else.
    fn shift_between(&mut self, earlier: &Run, later: &Run) -> Option<u32> {
        let real = &mut self.real;
        let draws = later.draws - earlier.draws;
        let [earlier, later] = [&earlier.states, &later.states].map(|states| {
            let node_of = |state: &u32| real.graph.intern(Node { state: *state, summary: 0 });
            let nodes: Vec<NodeId> = states.iter().map(node_of).collect();
            let ballots = Vec::from_iter(nodes.iter().map(|node| real.ballots_of_node(*node)));
            (nodes, union(ballots.iter().map(|held| &held[..])))
        });

        let shift = ballot_shift(&earlier.1, &later.1, draws, real.blueprint.question.group)?;
        let raised = |ballot| later.1[rank_of(ballot, &earlier.1)];
        let mut pairs = earlier.0.iter().zip(&later.0);
        pairs
            .all(|(before, after)| real.renumbered_node(*before, raised) == *after)
            .then_some(shift)
    }
}

/// Returns a random number below `bound`, or 0 if the bound is 0.
fn below(random: &mut Pcg64Mcg, bound: usize) -> usize {
    ((u128::from(random.next_u64()) * bound as u128) >> 64) as usize
}
