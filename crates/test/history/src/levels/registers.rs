//! One order of all accesses to registers, where it is known what each read saw.
//!
//! A value stays until all who saw it have read it. So what is there tells nothing more once it is
//! known how far each process is, and the configurations are no more than the product of the
//! lengths of the processes.

use std::cmp::Reverse;

use crate::levels::accesses::Source;
use crate::levels::explore::Ways;
use crate::levels::forced::Forced;

/// An access, the line that it is in, and the value that was there before it.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    access: u32,
    line: u32,
    before: u32,
}

/// An order of accesses as far as it is built. A value is known by the number of its write; behind
/// these come those that were there at first.
pub(crate) struct Registers<'f> {
    forced: &'f Forced<'f>,
    /// How many of each line are in the order.
    places: Vec<u32>,
    left: usize,
    /// For each access, the number of those that must come before it and have not.
    waits: Vec<u32>,
    /// The value of each register.
    values: Vec<u32>,
    /// For each value, the number of reads that saw it and are not in the order yet.
    unread: Vec<u32>,
    /// For each access, the time at which it had taken effect: its own answer, or that of a read.
    due: Vec<u32>,
}

impl<'f> Registers<'f> {
    pub(crate) fn new(forced: &'f Forced<'f>, keys: u32) -> Self {
        let count = forced.all.len() as u32;
        let mut registers = Self {
            forced,
            places: vec![0; forced.lines.len()],
            left: forced.all.len(),
            waits: vec![0; forced.all.len()],
            values: (count..count + keys).collect(),
            unread: vec![0; (count + keys) as usize],
            due: forced.all.iter().map(|one| one.returned.unwrap_or(u32::MAX)).collect(),
        };
        forced.after.iter().flatten().for_each(|at| registers.waits[*at as usize] += 1);
        for at in 0..count {
            if let Some(value) = registers.read(at) {
                registers.unread[value as usize] += 1;
            }
            if let Source::Write(write) = forced.all[at as usize].source {
                let due = registers.due[at as usize];
                let of_write = &mut registers.due[write as usize];
                *of_write = due.min(*of_write);
            }
        }
        registers
    }

    /// The value that an access read, if that matters.
    fn read(&self, access: u32) -> Option<u32> {
        let one = &self.forced.all[access as usize];
        match one.source {
            Source::First => Some(self.forced.all.len() as u32 + one.key),
            Source::Write(write) => Some(write),
            Source::Any | Source::Outside | Source::Nobody => None,
        }
    }
}

impl Ways for Registers<'_> {
    type Step = Step;

    fn is_done(&self) -> bool {
        self.left == 0
    }

    fn next(&mut self, steps: &mut Vec<Step>) -> bool {
        let base = steps.len();
        for (line, place) in (0_u32..).zip(&self.places) {
            let Some(&access) = self.forced.lines[line as usize].get(*place as usize) else {
                continue;
            };
            if self.waits[access as usize] > 0 {
                continue;
            }
            let one = &self.forced.all[access as usize];
            let before = self.values[one.key as usize];
            let read = self.read(access);
            let own = u32::from(read == Some(before));
            let fits = read.is_none_or(|value| value == before);
            let overwrites = one.writes && self.unread[before as usize] > own;
            if !fits || overwrites {
                continue;
            }
            let step = Step { access, line, before };
            // A read changes nothing, and a value that nobody saw is in nobody's way.
            if !one.writes || self.unread[access as usize] == 0 {
                steps.truncate(base);
                steps.push(step);
                return true;
            }
            steps.push(step);
        }
        steps[base..].sort_by_key(|step| Reverse(self.due[step.access as usize]));
        false
    }

    fn take(&mut self, Step { access, line, .. }: Step) {
        self.places[line as usize] += 1;
        self.left -= 1;
        for at in &self.forced.after[access as usize] {
            self.waits[*at as usize] -= 1;
        }
        if let Some(value) = self.read(access) {
            self.unread[value as usize] -= 1;
        }
        let one = &self.forced.all[access as usize];
        if one.writes {
            self.values[one.key as usize] = access;
        }
    }

    fn operation(&mut self, step: Step) -> usize {
        self.forced.all[step.access as usize].origin as usize
    }

    fn give_back(&mut self, Step { access, line, before }: Step) {
        self.places[line as usize] -= 1;
        self.left += 1;
        for at in &self.forced.after[access as usize] {
            self.waits[*at as usize] += 1;
        }
        if let Some(value) = self.read(access) {
            self.unread[value as usize] += 1;
        }
        self.values[self.forced.all[access as usize].key as usize] = before;
    }

    fn key(&self, key: &mut Vec<u32>) {
        key.extend(&self.places);
    }

    fn bytes(&self) -> usize {
        self.forced.all.len() * 32
    }
}
