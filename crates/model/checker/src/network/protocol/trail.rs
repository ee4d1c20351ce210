//! A run that the search found, in words that any engine understands.

use std::collections::{BTreeMap, HashMap, VecDeque};

use quorate_kernel::{Links, Process, Protocol};
use quorate_simulator::Letter;

use super::fifo::{Sent, renumber};
use super::{Body, Event, Interner};
use crate::network::model::source::Model;
use crate::network::model::step::{Kind, Step};
use crate::network::model::transition::{Root, Transition};
use crate::network::question::run::{Done, Move, Shown, What};

/// What has to be counted to name messages and timers.
#[derive(Default)]
struct Counts {
    /// The beginning of the run.
    beginning: usize,
    /// The number of messages that each link carried.
    carried: HashMap<(u16, u16), u32>,
    /// The messages on their way, by their event, the oldest first.
    under_way: HashMap<u32, VecDeque<u32>>,
    /// The number of timers that each process has set, and which setting each running timer is of.
    settings: HashMap<u16, u32>,
    running: HashMap<u32, u32>,
    /// For each link, the number of the message that arrived last.
    arrived: HashMap<(u16, u16), u32>,
    /// True once a process has crashed.
    has_crashed: bool,
    /// The messages of each link, in the order of sending.
    links: BTreeMap<(Process, Process), Vec<Sent>>,
    /// What traitors have heard, in order, as events.
    heard: Vec<u32>,
}

/// Puts the steps from a root into words, and what still arrives after them.
pub(crate) fn follow<P: Protocol>(
    roles: &mut Interner<'_, P>,
    root: &Root,
    steps: &[Step],
    last: &[Step],
) -> Shown {
    let mut seats = root.words[..roles.inquiry.seats()].to_vec();
    let mut counts = Counts { beginning: root.beginning, ..Counts::default() };
    let mut roots = roles.roots_of(root.beginning as u16).into_iter();
    let outcomes = roots.find(|(other, _)| other == root).map(|(_, outcomes)| outcomes);
    let mut boots = Vec::new();
    for process in (0..seats.len() as u16).map(Process) {
        let landings = roles.first(process, root.beginning as u16);
        let booted = outcomes.as_ref().and_then(|all| landings.get(all[process.index()]));
        boots.push(booted.map_or_else(Done::default, |landing| {
            counts.take(roles, process.0, landing);
            counts.note_links(roles, (process, landing), &seats, 0);
            done(roles, landing)
        }));
    }
    let (mut moves, mut ignored) = (Vec::new(), BTreeMap::new());
    for step in steps.iter().chain(last) {
        let at = usize::from(step.process);
        let landing = match step.kind {
            Kind::Calm | Kind::Lose => Transition { seat: seats[at], ..Transition::default() },
            _ => roles.land(seats[at], step.event).swap_remove(step.landing as usize),
        };
        let what = match step.kind {
            Kind::Calm => What::Calm,
            Kind::Lose => What::Lose,
            _ => counts.name(roles, step, seats[at]),
        };
        moves.push(moved(roles, step, what, &landing));
        counts.take(roles, step.process, &landing);
        seats[at] = landing.seat;
        counts.note_links(roles, (Process(step.process), &landing), &seats, moves.len());
        for letter in counts.past(roles, &seats) {
            ignored.entry(letter).or_insert(moves.len());
        }
    }
    let scope = &roles.inquiry.scope;
    if scope.fifo && scope.restarts > 0 && scope.links != Links::Lossy && scope.losses.is_none() {
        counts.links.iter().for_each(|(link, sent)| renumber(&mut moves, *link, sent));
    }
    let last = moves.split_off(steps.len());
    Shown { beginning: root.beginning, boots, moves, last, ignored, circle: None, raised: 0 }
}

fn done<P: Protocol>(roles: &Interner<'_, P>, landing: &Transition) -> Done {
    let receiver = |event: &u32| match &roles.events[*event as usize] {
        Event::Message { to, .. } => Some(*to),
        _ => None,
    };
    Done {
        lots: landing.how.lots.clone(),
        tosses: landing.tosses.to_vec(),
        sets: landing.how.sets.len() as u32,
        sends: landing.sends.iter().filter_map(receiver).collect(),
    }
}

fn moved<P: Protocol>(
    roles: &Interner<'_, P>,
    step: &Step,
    what: What,
    landing: &Transition,
) -> Move {
    let members = |set: u64| (0..64).filter(|at| set >> at & 1 == 1).map(Process).collect();
    let how = &landing.how;
    Move {
        process: Process(step.process),
        what,
        done: done(roles, landing),
        cut: how.cut.map(|cut| (cut.passed, cut.stored, members(cut.reached))),
        forgotten: how.forgotten,
        bits: how.bits.clone(),
    }
}

impl Counts {
    /// Counts the messages that are sent, and the timers that are set.
    fn take<P: Protocol>(&mut self, roles: &Interner<'_, P>, who: u16, landing: &Transition) {
        self.has_crashed |= landing.crashed;
        for event in &landing.sends {
            if let Event::Message { from, to, .. } = &roles.events[*event as usize] {
                let number = self.carried.entry((from.0, to.0)).or_default();
                self.under_way.entry(*event).or_default().push_back(*number);
                *number += 1;
            }
        }
        for timer in &landing.how.sets {
            let number = self.settings.entry(who).or_default();
            self.running.insert(*timer, *number);
            *number += 1;
        }
    }

    /// Notes what a process has sent in the last of so many moves, and what may now be lost.
    fn note_links<P: Protocol>(
        &mut self,
        roles: &Interner<'_, P>,
        (who, landing): (Process, &Transition),
        seats: &[u32],
        after: usize,
    ) {
        for &event in &landing.sends {
            if let Event::Message { from, to, .. } = roles.events[event as usize] {
                let is_up = matches!(roles.seats[seats[to.index()] as usize].body, Body::Up(_));
                let weak_after = (!is_up).then_some(after);
                self.links.entry((from, to)).or_default().push(Sent { event, after, weak_after });
            }
        }
        let is_strong = roles.inquiry.scope.links == Links::Strong;
        for ((from, to), sent) in self.links.iter_mut().filter(|_| landing.crashed) {
            for message in sent.iter_mut().filter(|_| *to == who || *from == who && !is_strong) {
                message.weak_after.get_or_insert(after);
            }
        }
    }

    /// The messages on their way that the search drops, since their receivers ignore them.
    fn past<P: Protocol>(&self, roles: &Interner<'_, P>, seats: &[u32]) -> Vec<Letter> {
        let mut all = Vec::new();
        for (event, numbers) in self.under_way.iter().filter(|_| roles.drops()) {
            if let Event::Message { from, to, .. } = roles.events[*event as usize]
                && roles.told_past(seats[to.index()], *event)
            {
                all.extend(numbers.iter().map(|&number| Letter { from, to, number }));
            }
        }
        all
    }

    fn name<P: Protocol>(&mut self, roles: &Interner<'_, P>, step: &Step, seat: u32) -> What {
        let mut event = step.event;
        while let Event::Cut { event: inner, .. } | Event::Garbled { event: inner } =
            &roles.events[event as usize]
        {
            event = *inner;
        }
        match &roles.events[event as usize] {
            Event::Message { from, message, .. } if step.kind == Kind::Word => {
                let heard =
                    self.heard.iter().filter_map(|event| match &roles.events[*event as usize] {
                        Event::Message { message, .. } => Some(message.clone()),
                        _ => None,
                    });
                let seen: Vec<P::Message> = heard.collect();
                What::Word { from: *from, reading: roles.reading(seat, *from, (message, &seen)) }
            }
            Event::Message { from, to, .. } => {
                if roles.info_of(seat).spy {
                    self.heard.push(event);
                }
                let waiting = self.under_way.entry(event).or_default();
                let (scope, link) = (&roles.inquiry.scope, (from.0, to.0));
                let last = self.arrived.get(&link).copied().filter(|_| scope.fifo);
                waiting.retain(|number| last.is_none_or(|last| *number >= last));
                // Equal messages are not told apart. The oldest is taken, which leaves most choice
                // on a FIFO link. After a crash the newest is: it is the one that must arrive.
                let number = match scope.any_number && (scope.fifo || waiting.len() == 1) {
                    true => waiting.front().copied(),
                    false if self.has_crashed && !scope.fifo => waiting.pop_back(),
                    false => waiting.pop_front(),
                };
                let number = number.unwrap_or_default();
                self.arrived.insert(link, number);
                What::Deliver { from: *from, number }
            }
            Event::Request { .. } => What::Request {
                number: roles.next_request(seat, self.beginning).unwrap_or_default(),
            },
            Event::Timer { .. } => {
                What::Timer { setting: self.running.get(&event).copied().unwrap_or_default() }
            }
            Event::Crash { .. } => What::Crash,
            Event::Restart { .. } => What::Restart,
            Event::Flip { .. } | Event::Cut { .. } | Event::Garbled { .. } => What::Flip,
        }
    }
}
