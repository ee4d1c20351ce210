//! Searches every order of the steps of one round, in the runs in which nobody has decided yet.
//!
//! A *cut* has the states in which some processes begin a round, and the messages that they have
//! sent on the way in. The other processes are *absent*: they never get there, because they have
//! crashed, have decided, or are slow. A *suspicion* is a timeout at which a process neither
//! decides nor begins the next round.

use std::rc::Rc;

use indexmap::IndexMap;
use quorate_kernel::Process;
use rustc_hash::FxBuildHasher;
use smallvec::SmallVec;

use super::steps::{Event, NEXT, Place, Step, Steps};
use crate::network::protocol::InternTable;
use crate::network::question::termination::{RoundFaultKind, TerminationObstacle};
use crate::network::saturation::items::ItemId;
use crate::network::saturation::layers::numbering::{BALLOTS_MAX, NOW, by_rank, union};
use crate::network::saturation::layers::system::{Datum, LocalId};
use crate::network::saturation::layers::termination::Result;
use crate::network::saturation::limits::Work;

/// A set of processes, in which bit k stands for process k.
pub(super) type Members = u32;

/// The processes that are not absent, and the messages among them.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Configuration {
    /// In the order of the processes.
    locals: SmallVec<[LocalId; 4]>,
    /// Sorted. A message that is in flight twice is listed twice.
    in_flight: SmallVec<[ItemId; 12]>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Cut {
    place: Place,
    start: Configuration,
}

/// A step that a process can take.
#[derive(Clone)]
pub(super) struct Move {
    event: Event,
    step: Step,
    is_suspicion: bool,
    /// If all these processes are correct, the event cannot be put off for ever, unless it suspects
    /// a correct leader. It is `None` for a timer that may not run.
    needs: Option<Members>,
}

/// Whether processes may suspect the leader of a round.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Suspicions {
    Any,
    None,
}

pub(super) struct RoundSearch<'s, 'q> {
    pub(super) steps: &'s mut Steps<'q>,
    /// The leader of round 1.
    first_leader: Process,
    /// Each set of processes that may be the correct ones.
    correct_sets: &'s [Members],
    pub(super) cuts: InternTable<Cut>,
    /// Each state that a process has had in its round, with its moves that need no message.
    pub(super) listed: IndexMap<(LocalId, Place), Rc<[Move]>, FxBuildHasher>,
    /// The number of the configurations of all rounds so far.
    pub(super) states: usize,
}

fn only(process: Process) -> Members {
    1 << process.0
}

impl<'s, 'q> RoundSearch<'s, 'q> {
    /// Begins with the boots of each initial configuration, which precede round 1.
    pub(super) fn new(
        steps: &'s mut Steps<'q>,
        first_leader: Process,
        correct_sets: &'s [Members],
    ) -> Result<Self> {
        let question = steps.system.blueprint.question;
        let mut cuts = InternTable::default();
        for config in 0..question.initial_configs.len() as u16 {
            let mut start = Configuration::default();
            for process in question.group.processes() {
                let blank = steps.blank(process, config)?;
                if let Step::Moves { next, sends } = steps.step(blank, Event::Boot, None)? {
                    start.locals.push(next);
                    start.in_flight.extend_from_slice(&sends);
                }
            }
            start.in_flight.sort_unstable();
            cuts.insert(Cut { place: None, start });
        }
        Ok(Self { steps, first_leader, correct_sets, cuts, listed: IndexMap::default(), states: 0 })
    }

    /// Searches the round of the cut with this index, and adds the cuts that can follow it.
    pub(super) fn search(&mut self, index: usize) -> Result<()> {
        let cut = self.cuts[index].clone();
        let place = Some(self.steps.place_after(cut.place));
        for end in self.ends(&cut, Suspicions::Any)? {
            let start = self.one_round_later(&end)?;
            self.cuts.insert(Cut { place, start });
        }

        // In the end only the correct processes begin a round, and one of them is not suspected.
        let present = self.members(&cut.start.locals);
        if !self.correct_sets.contains(&present) || present & self.leader(cut.place) == 0 {
            return Ok(());
        }
        for end in self.ends(&cut, Suspicions::None)? {
            if end.locals.len() == cut.start.locals.len() {
                let is_leader =
                    |local: &&LocalId| self.members(&[**local]) == self.leader(cut.place);
                let leader = *cut.start.locals.iter().find(is_leader).expect("it is present");
                return Err(self.steps.fault(RoundFaultKind::LeadsInVain, leader, None));
            }
        }
        Ok(())
    }

    fn members(&self, locals: &[LocalId]) -> Members {
        locals.iter().fold(0, |members, local| members | only(self.steps.process(*local)))
    }

    /// Returns the set of the leader of a round. It is empty before round 1.
    fn leader(&self, place: Place) -> Members {
        let n = self.steps.system.blueprint.question.group.n;
        place.map_or(0, |place| only(Process((self.first_leader.0 + place) % n)))
    }

    /// Returns what each configuration of a round hands on to the next round. Fails if the round
    /// can block, or can go on for ever.
    fn ends(&mut self, cut: &Cut, suspicions: Suspicions) -> Result<InternTable<Configuration>> {
        let mut ends = InternTable::default();
        let mut seen = InternTable::default();
        let mut is_on_path = Vec::new();

        // The search is depth first. An entry `Err` takes the state with that index off the path.
        let mut stack = vec![Ok(cut.start.clone())];
        while let Some(entry) = stack.pop() {
            let (index, is_new) = match entry {
                Ok(configuration) => seen.insert_full(configuration),
                Err(finished) => {
                    is_on_path[finished] = false;
                    continue;
                }
            };
            self.steps.system.graph.work.spend(Work::STATE)?;
            let configuration: &Configuration = &seen[index];
            if !is_new && is_on_path[index] {
                let mut locals = configuration.locals.iter();
                let local = *locals.find(|local| !self.steps.has_left(**local)).expect("it moves");
                return Err(self.steps.fault(RoundFaultKind::NeverEnds, local, None));
            }
            if !is_new {
                continue;
            }
            is_on_path.push(true);
            stack.push(Err(index));

            let moves = self.moves(configuration, cut.place)?;
            self.check_progress(configuration, cut.place, &moves)?;
            for (mover, Move { event, step, is_suspicion, .. }) in moves {
                // A process that decides is silent but for announcements, so for the others it is
                // one that takes no further step.
                if let Step::Moves { next, sends } = step
                    && (suspicions == Suspicions::Any || !is_suspicion)
                {
                    stack.push(Ok(self.after(configuration, (mover, event), next, &sends)));
                }
            }

            let end = self.handed_on(configuration);
            if !end.locals.is_empty() {
                ends.insert(end);
            }
        }

        self.states += seen.len();
        Ok(ends)
    }

    /// Returns the moves of a configuration, each with the index of its process in that.
    fn moves(&mut self, configuration: &Configuration, place: Place) -> Result<Vec<(usize, Move)>> {
        let mut moves = Vec::new();
        for (mover, &local) in configuration.locals.iter().enumerate() {
            if self.steps.has_left(local) {
                continue;
            }
            moves.extend(self.internal_moves(local, place)?.iter().map(|own| (mover, own.clone())));

            let process = self.steps.process(local);
            for &message in &configuration.in_flight {
                let (from, to) = self.steps.ends(message);
                if to == process && self.steps.system.highest(Datum::Item(message)) == NOW {
                    let event = Event::Message(message);
                    let step = self.steps.step(local, event, place)?;
                    let needs = Some(only(from) | only(to));
                    moves.push((mover, Move { event, step, is_suspicion: false, needs }));
                }
            }
        }
        Ok(moves)
    }

    /// Returns the moves of a local state that need no message, and lists the state.
    fn internal_moves(&mut self, local: LocalId, place: Place) -> Result<Rc<[Move]>> {
        if let Some(known) = self.listed.get(&(local, place)) {
            return Ok(Rc::clone(known));
        }

        let mut moves = Vec::new();
        for event in self.steps.internal_events(local) {
            let step = self.steps.step(local, event, place)?;
            let (stays, is_idle) = match &step {
                Step::Decides => (false, false),
                Step::Moves { next, sends } => {
                    (!self.steps.has_left(*next), *next == local && sends.is_empty())
                }
            };
            let (is_suspicion, is_due) = match event {
                Event::Timer(timer) => (stays, self.steps.is_running(local, timer)),
                _ => (false, true),
            };

            // Such a timer is from an earlier round, and has not been set again. It fires once.
            if is_idle && !is_due {
                continue;
            }
            let needs = is_due.then(|| only(self.steps.process(local)));
            moves.push(Move { event, step, is_suspicion, needs });
        }

        let moves = Rc::<[Move]>::from(moves);
        self.listed.insert((local, place), Rc::clone(&moves));
        Ok(moves)
    }

    /// Fails if a run may rest in a configuration, while a correct process has not left the round.
    fn check_progress(
        &mut self,
        configuration: &Configuration,
        place: Place,
        moves: &[(usize, Move)],
    ) -> Result<()> {
        let present = self.members(&configuration.locals);
        for &correct in self.correct_sets.iter().filter(|correct| **correct & !present == 0) {
            // Nobody has to suspect a correct leader, not even once.
            let has_correct_leader = correct & self.leader(place) != 0;
            let must_happen = |(_, possible): &(usize, Move)| {
                possible.needs.is_some_and(|needs| needs & !correct == 0)
                    && !(possible.is_suspicion && has_correct_leader)
            };
            if moves.iter().any(must_happen) {
                continue;
            }

            for &local in &configuration.locals {
                if self.members(&[local]) & correct != 0 && !self.steps.has_left(local) {
                    let processes = self.steps.system.blueprint.question.group.processes();
                    let up = processes.filter(|process| only(*process) & correct != 0).collect();
                    return Err(self.steps.fault(RoundFaultKind::Blocks(up), local, None));
                }
            }
        }
        Ok(())
    }

    /// Returns a configuration after the process with the index `mover` has taken a step.
    fn after(
        &mut self,
        configuration: &Configuration,
        (mover, event): (usize, Event),
        next: LocalId,
        sends: &[ItemId],
    ) -> Configuration {
        let Configuration { mut locals, mut in_flight } = configuration.clone();
        locals[mover] = next;
        if let Event::Message(message) = event {
            let position = in_flight.binary_search(&message).expect("it is in flight");
            in_flight.remove(position);
        }
        in_flight.extend_from_slice(sends);
        in_flight.sort_unstable();

        // A message to an absent process waits for ever. One that comes too late has no effect,
        // which `outside.rs` checks.
        let steps = &mut *self.steps;
        in_flight.retain(|message| {
            let (_, to) = steps.ends(*message);
            let Some(&receiver) = locals.iter().find(|local| steps.process(**local) == to) else {
                return false;
            };
            !steps.has_left(receiver) || steps.system.highest(Datum::Item(*message)) == NEXT
        });
        Configuration { locals, in_flight }
    }

    /// Returns the processes that have left the round, with the messages that wait for them.
    fn handed_on(&self, configuration: &Configuration) -> Configuration {
        let mut end = configuration.clone();
        end.locals.retain(|local| self.steps.has_left(*local));
        let gone = self.members(&end.locals);
        end.in_flight.retain(|message| only(self.steps.ends(*message).1) & gone != 0);
        end
    }

    /// Renumbers the end of a round, so that the next round is the current one.
    fn one_round_later(&mut self, end: &Configuration) -> Result<Configuration> {
        let system = &mut self.steps.system;
        let locals = end.locals.iter().map(|local| Datum::Local(*local));
        let data = locals.chain(end.in_flight.iter().map(|message| Datum::Item(*message)));
        let held = Vec::from_iter(data.map(|datum| system.ballots(datum)));
        debug_assert!(held.iter().all(|ballots| ballots.last() == Some(&NEXT)));

        let ballots = union(held.iter().map(|ballots| &ballots[..]));
        if ballots.len() > BALLOTS_MAX {
            return Err(TerminationObstacle::KeepsManyBallots.into());
        }
        let new_number = |ballot| if ballot == NEXT { NOW } else { by_rank(&ballots)(ballot) };

        let mut start = end.clone();
        for local in &mut start.locals {
            *local = system.renumber(Datum::Local(*local), new_number);
        }
        for message in &mut start.in_flight {
            *message = system.renumber(Datum::Item(*message), new_number);
        }
        start.in_flight.sort_unstable();
        Ok(start)
    }
}
