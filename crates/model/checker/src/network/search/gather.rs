//! The successors that are new are gathered.
//!
//! Whether a state is new is seen in a table far larger than any cache. So successors wait until
//! there are many, are looked up part of the table by part of it, and only those that are new are
//! put into words.

use super::layers::Chunk;
use crate::network::model::hosts::Hosts;
use crate::network::model::print::Fingerprint;
use crate::network::model::step::Step;
use crate::network::model::transition::Case;
use crate::network::model::visited::Visited;
use crate::network::state::{State, Wires};
use crate::network::successors::offers::{Offer, PlainStep, Sink, write};
use crate::network::successors::shortcuts::{Found, Miss};
use crate::network::successors::{Expanded, Expander};

/// The number of successors that wait at most, and those of one more state.
const BATCH: usize = 1 << 14;
/// The number of successors that are remembered. Steps of different processes mostly commute, so
/// that most successors were found a moment ago, from a neighbouring state.
const RECENT: usize = 1 << 14;

/// The ledger after a plain step, who takes it, and where it lands.
#[derive(Clone, Copy)]
struct Plain {
    ledger: u32,
    process: u16,
    known: u32,
}

/// A successor that waits.
#[derive(Clone, Copy)]
struct Waiting {
    print: Fingerprint,
    parent: u32,
    successor: u32,
    /// What is known of it if the step is plain.
    plain: Option<Plain>,
    /// Where its numbers end: the places of messages that are gone if the step is plain, or else
    /// the state in words.
    end: u32,
}

/// Takes the successors that are new.
pub(crate) struct Gather<'v> {
    visited: &'v Visited,
    /// The hosts that have the other parts of the visited states.
    pub(crate) hosts: Option<&'v Hosts>,
    /// The new states that are not in `chunks` yet.
    open: Chunk,
    /// The number of states of a full chunk.
    size: usize,
    /// The latest successors, by their lowest bits. Its length is a power of two.
    recent: Vec<Fingerprint>,
    parent: u32,
    pub(crate) successors: u32,
    chunks: Vec<Chunk>,
    /// What is broken in new states: requirements, place among the chunks, place within.
    broken: Vec<(u64, u32, u32)>,
    cited: u64,
    words: Vec<u32>,
    reported: std::cell::Cell<u64>,
    waiting: Vec<Waiting>,
    /// What is looked up for each that waits.
    orbits: Vec<Fingerprint>,
    numbers: Vec<u32>,
    /// Those that wait for the judge.
    judged: Vec<(u32, u32, Case)>,
    fresh: Vec<bool>,
}

impl<'v> Gather<'v> {
    pub(crate) fn new(visited: &'v Visited, parents: &Chunk, number: u32, size: usize) -> Self {
        let mut open = Chunk::new(number, visited.bits() > 64);
        open.reserve_like(parents, size.min(2 * parents.len()));
        let mut recent = vec![0; (2 * parents.len()).next_power_of_two().clamp(2, RECENT)];
        // No place begins with a fingerprint that belongs there.
        recent[0] = 1;
        let room = BATCH.min(4 * parents.len()) + 256;
        Self {
            visited,
            hosts: None,
            open,
            size,
            recent,
            parent: 0,
            successors: 0,
            chunks: Vec::new(),
            broken: Vec::new(),
            cited: 0,
            words: Vec::new(),
            reported: std::cell::Cell::new(0),
            waiting: Vec::with_capacity(room),
            orbits: Vec::with_capacity(room),
            numbers: Vec::new(),
            judged: Vec::new(),
            fresh: Vec::new(),
        }
    }

    /// The states that were found, what is broken in them, and the rules that fired.
    pub(crate) fn into(mut self) -> (Vec<Chunk>, Vec<(u64, u32, u32)>, u64) {
        if self.open.len() > 0 {
            self.chunks.push(self.open.pack());
        }
        (self.chunks, self.broken, self.cited)
    }

    /// About how many bytes these take.
    pub(crate) fn bytes(&self) -> u64 {
        self.chunks.iter().map(Chunk::bytes).sum()
    }

    /// The number of states that were found since the last call.
    pub(crate) fn unreported(&self) -> u64 {
        let all = (self.chunks.len() * self.size + self.open.len()) as u64;
        all - self.reported.replace(all)
    }

    /// True if so many successors wait that they are to be looked up.
    pub(crate) fn is_full(&self) -> bool {
        self.waiting.len() >= BATCH
    }

    /// Takes the successors of the state at a place of the chunk: by shortcuts, if it can.
    #[inline]
    pub(crate) fn expand(
        &mut self,
        expander: &mut Expander<'_>,
        parent: u32,
        (words, print): (&[u32], Fingerprint),
    ) -> Expanded {
        let state = State { words, n: expander.n };
        (self.parent, self.successors) = (parent, 0);
        let Some(shortcuts) = &mut expander.shortcuts else {
            return expander.expand(words, print, self);
        };
        match shortcuts.expand(&expander.tables, (state, print as u64)) {
            Ok(successors) => {
                self.take_found(state, successors.found);
                self.successors = successors.count.into();
                successors.expanded
            }
            Err(miss) => {
                let expanded = expander.expand(words, print, self);
                if let (Miss::Unknown, Some(shortcuts)) = (miss, &mut expander.shortcuts) {
                    shortcuts.learn(&mut expander.tables, state);
                }
                expanded
            }
        }
    }

    /// Takes successors that shortcuts gave. Their rules have been cited before.
    #[inline]
    fn take_found(&mut self, state: State<'_>, found: &[Found]) {
        let (lost, before) = (u32::from(!state.messages().is_empty()), state.ledger());
        let case = Case { down: 0, traitors: 0, settled: false, lost };
        let (parent, end) = (self.parent, self.numbers.len() as u32);
        let last = self.recent.len() - 1;
        for &Found { print, known, ledger, process, successor } in found {
            let print = Fingerprint::from(print);
            if std::mem::replace(&mut self.recent[print as usize & last], print) == print {
                continue;
            }
            if ledger != before {
                self.judged.push((self.waiting.len() as u32, ledger, case));
            }
            let (plain, successor) = (Some(Plain { ledger, process, known }), successor.into());
            self.orbits.push(print);
            self.waiting.push(Waiting { print, parent, successor, plain, end });
        }
    }

    #[inline]
    fn wait(&mut self, offer: &Offer<'_>, plain: Option<Plain>) {
        if let Some((ledger, case)) = offer.judged {
            self.judged.push((self.waiting.len() as u32, ledger, case));
        }
        self.orbits.push(offer.orbit);
        let (parent, successor) = (self.parent, self.successors);
        let end = self.numbers.len() as u32;
        self.waiting.push(Waiting { print: offer.print, parent, successor, plain, end });
        self.successors += 1;
        self.cited |= offer.cited;
    }

    /// Looks up those that wait, successors of the states of a chunk, takes the new ones, and
    /// judges them by the requirements that are wanted.
    pub(crate) fn settle(&mut self, chunk: &Chunk, expander: &mut Expander<'_>, wanted: u64) {
        let wires = Wires::of(expander.scope, false);
        match self.hosts {
            None => self.visited.insert_all(&self.orbits, &mut self.fresh),
            Some(hosts) => hosts.insert_all(self.visited, &self.orbits, &mut self.fresh),
        }
        let mut judged = self.judged.iter().peekable();
        let mut begin = 0;
        for (k, one) in self.waiting.iter().enumerate() {
            let numbers = &self.numbers[begin..one.end as usize];
            begin = one.end as usize;
            let case = judged.next_if(|(at, ..)| *at as usize == k);
            if !self.fresh[k] {
                continue;
            }
            let at = self.chunks.len();
            if let Some((_, ledger, case)) = case {
                let broken = expander.tables.judge(*ledger, *case) & wanted;
                if broken != 0 {
                    self.broken.push((broken, at as u32, self.open.len() as u32));
                }
            }
            let append = |out: &mut Vec<u32>| match one.plain {
                None => out.extend_from_slice(numbers),
                Some(Plain { ledger, process, known }) => {
                    let state = State { words: chunk.get(one.parent as usize).0, n: expander.n };
                    let landing = &expander.tables.known[known as usize].landing;
                    let step = PlainStep { process: process.into(), landing, ledger };
                    write(state, &step, numbers.iter().rev().map(|at| *at as usize), wires, out);
                }
            };
            self.open.push_with(append, one.print, one.parent, one.successor);
            if self.open.len() == self.size {
                self.chunks.push(self.open.pack());
            }
        }
        self.waiting.clear();
        self.orbits.clear();
        self.numbers.clear();
        self.judged.clear();
    }
}

impl Sink for Gather<'_> {
    #[inline]
    fn stay(&mut self, _: Step, cited: u64) {
        self.successors += 1;
        self.cited |= cited;
    }

    #[inline]
    fn repeat(&mut self, print: Fingerprint, cited: u64) -> bool {
        let place = print as usize & (self.recent.len() - 1);
        let is_known = std::mem::replace(&mut self.recent[place], print) == print;
        self.successors += u32::from(is_known);
        self.cited |= cited;
        is_known
    }

    fn offer(&mut self, offer: &Offer<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        write(&mut self.words);
        self.numbers.extend_from_slice(&self.words);
        self.wait(offer, None);
    }

    #[inline]
    fn offer_plain(
        &mut self,
        offer: &Offer<'_>,
        (step, known): (&PlainStep<'_>, u32),
        gone: &[usize],
        _: Wires,
        _: State<'_>,
    ) {
        self.numbers.extend(gone.iter().map(|place| *place as u32));
        let (ledger, process) = (step.ledger, step.process as u16);
        self.wait(offer, Some(Plain { ledger, process, known }));
    }
}
