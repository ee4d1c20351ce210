//! Orders between accesses that follow from what was read.
//!
//! If `r` read what `w` wrote, and `v` is another write of the same register, then `v` is not
//! between them: if `v` comes before `r`, it comes before `w`, and if it comes after `w`, it comes
//! after `r`. These rules are applied until nothing new follows (as in Zennou, Bouajjani, Enea and
//! Erradi, "Gradual consistency checking", CAV 2019). An access that comes before itself shows that
//! there is no order.
//!
//! The accesses are put into lines, one for each process. So it is enough to know of each access
//! how many of each line come before it: a vector clock (Mattern 1989). One round takes time in
//! proportion to the accesses times the lines, and so does the memory.

use std::time::Instant;

use crate::levels::accesses::{Access, Source};
use crate::search::{Limits, Spent};

/// The writes of one register in one line, in order.
#[derive(Clone)]
struct Writes {
    line: u32,
    all: Vec<u32>,
}

/// A partial order of accesses.
#[derive(Clone)]
pub(crate) struct Forced<'a> {
    pub(crate) all: &'a [Access],
    /// The accesses of each line, in order.
    pub(crate) lines: Vec<Vec<u32>>,
    /// The accesses that come after each for a reason of its own.
    pub(crate) after: Vec<Vec<u32>>,
    line: Vec<u32>,
    /// The place of each in its line, from 1.
    place: Vec<u32>,
    /// For each access, the number of each line that come before it, with itself.
    clocks: Vec<u32>,
    /// By register.
    writes: Vec<Vec<Writes>>,
}

/// True if the rules lead to no contradiction.
pub(crate) type Fits = Result<bool, Spent>;

impl<'a> Forced<'a> {
    /// The order of each process, and every write before those who read it. An access without an
    /// answer comes after what its process did before, and before nothing that it did later.
    pub(crate) fn new(all: &'a [Access], keys: u32, limits: Limits) -> Result<Self, Spent> {
        let processes = all.iter().map(|one| one.process + 1).max().unwrap_or(0);
        let mut of_process: Vec<Option<u32>> = vec![None; processes as usize];
        let count = all.len();
        let mut forced = Self {
            all,
            lines: Vec::new(),
            after: vec![Vec::new(); count],
            line: Vec::with_capacity(count),
            place: Vec::with_capacity(count),
            clocks: Vec::new(),
            writes: vec![Vec::new(); keys as usize],
        };
        for (at, one) in (0_u32..).zip(all) {
            let own = &mut of_process[one.process as usize];
            if let Some(line) = *own
                && let Some(before) = forced.lines[line as usize].last()
            {
                forced.after[*before as usize].push(at);
            }
            let fresh = forced.lines.len() as u32;
            let line = if one.returned.is_some() { *own.get_or_insert(fresh) } else { fresh };
            if line == fresh {
                forced.lines.push(Vec::new());
            }
            forced.enter(at, line);
        }
        for (at, one) in (0_u32..).zip(all) {
            if let Source::Write(write) = one.source {
                forced.after[write as usize].push(at);
            }
        }
        let words = count.saturating_mul(forced.lines.len());
        if words.saturating_mul(4) > limits.bytes.min(WORDS_MAX * 4) {
            return Err(Spent::Memory);
        }
        forced.clocks = vec![0; words];
        Ok(forced)
    }

    fn enter(&mut self, at: u32, line: u32) {
        let of_line = &mut self.lines[line as usize];
        of_line.push(at);
        self.line.push(line);
        self.place.push(of_line.len() as u32);
        let one = &self.all[at as usize];
        if !one.writes {
            return;
        }
        let writes = &mut self.writes[one.key as usize];
        match writes.iter_mut().find(|writes| writes.line == line) {
            Some(writes) => writes.all.push(at),
            None => writes.push(Writes { line, all: vec![at] }),
        }
    }

    fn clock(&self, at: u32) -> &[u32] {
        let lines = self.lines.len();
        &self.clocks[at as usize * lines..][..lines]
    }

    /// True if one access comes before another, or is the same.
    pub(crate) fn is_before(&self, one: u32, other: u32) -> bool {
        self.clock(other)[self.line[one as usize] as usize] >= self.place[one as usize]
    }

    /// The accesses in an order that agrees with this partial one. The clocks must be up to date.
    pub(crate) fn sorted(&self) -> Vec<u32> {
        let mut all: Vec<u32> = (0..self.all.len() as u32).collect();
        all.sort_by_cached_key(|at| self.clock(*at).iter().sum::<u32>());
        all
    }

    /// Such an order in which nothing comes before an access of a line unless it must. It is made
    /// from [`Forced::sorted`], and has places in the history.
    pub(crate) fn view(&self, line: u32, sorted: &[u32]) -> Vec<usize> {
        let (line, mut view) = (&self.lines[line as usize], sorted.to_vec());
        view.sort_by_cached_key(|at| line.partition_point(|own| !self.is_before(*at, *own)));
        view.into_iter().map(|at| self.all[at as usize].origin as usize).collect()
    }

    /// Brings all clocks up to date. False if an access comes before itself.
    pub(crate) fn close(&mut self) -> bool {
        let lines = self.lines.len();
        let mut waits = vec![0_u32; self.all.len()];
        self.after.iter().flatten().for_each(|at| waits[*at as usize] += 1);
        let mut next: Vec<u32> = (0..self.all.len() as u32).collect();
        next.retain(|at| waits[*at as usize] == 0);
        self.clocks.fill(0);
        let mut done = 0;
        let mut clock = vec![0; lines];
        while let Some(at) = next.pop() {
            done += 1;
            let from = at as usize * lines;
            self.clocks[from + self.line[at as usize] as usize] = self.place[at as usize];
            clock.copy_from_slice(&self.clocks[from..from + lines]);
            for to in &self.after[at as usize] {
                let later = &mut self.clocks[*to as usize * lines..][..lines];
                later.iter_mut().zip(&clock).for_each(|(later, one)| *later = (*one).max(*later));
                waits[*to as usize] -= 1;
                if waits[*to as usize] == 0 {
                    next.push(*to);
                }
            }
        }
        done == self.all.len()
    }

    /// Applies the rules until nothing new follows: both to all reads, or the first to those of
    /// some lines. For one line that is enough, since the order of its reads is known.
    pub(crate) fn saturate(&mut self, of: Option<&[u32]>, limits: Limits) -> Fits {
        let readers = self.readers(of);
        loop {
            if limits.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Err(Spent::Time);
            }
            if !self.close() {
                return Ok(false);
            }
            let mut found = Vec::new();
            if !readers.iter().all(|reader| self.follow(*reader, of.is_none(), &mut found)) {
                return Ok(false);
            }
            if found.is_empty() {
                return Ok(true);
            }
            found.into_iter().for_each(|(from, to)| self.after[from as usize].push(to));
        }
    }

    /// True if the first rule says nothing new of the reads of a line. The clocks must be up to
    /// date.
    pub(crate) fn is_saturated(&self, of: u32) -> bool {
        let mut found = Vec::new();
        let fits = |reader: &u32| self.follow(*reader, false, &mut found) && found.is_empty();
        self.readers(Some(&[of])).iter().all(fits)
    }

    /// The reads that the rules are about, of some lines or of all. Of those that saw the same in
    /// one line, the last is enough.
    fn readers(&self, of: Option<&[u32]>) -> Vec<u32> {
        let mut last = vec![(u32::MAX, u32::MAX); self.all.len()];
        let mut readers = Vec::new();
        let all: Vec<u32> = (0..self.lines.len() as u32).collect();
        for number in of.unwrap_or(&all).iter().copied() {
            for at in self.lines[number as usize].iter().rev() {
                match self.all[*at as usize].source {
                    Source::First => readers.push(*at),
                    Source::Write(write) if last[write as usize].0 != number => {
                        last[write as usize] = (number, *at);
                        readers.push(*at);
                    }
                    _ => {}
                }
            }
        }
        readers
    }

    /// Adds what follows from one read, by the first rule or by both. False if the value was
    /// overwritten before.
    fn follow(&self, reader: u32, both: bool, found: &mut Vec<(u32, u32)>) -> bool {
        let one = &self.all[reader as usize];
        let source = match one.source {
            Source::Write(write) => Some(write),
            _ => None,
        };
        for writes in &self.writes[one.key as usize] {
            // To other processes, a write that is left out may have come before all.
            let counts = both || source.is_none() || writes.line == self.line[reader as usize];
            let other = |at: &&u32| {
                let is_outside = self.all[**at as usize].source == Source::Outside;
                **at != reader && Some(**at) != source && (counts || !is_outside)
            };
            // The last write that comes before the read comes before what was read.
            let before = writes.all.partition_point(|at| self.is_before(*at, reader));
            if let Some(write) = writes.all[..before].iter().rev().find(other) {
                let Some(source) = source else { return false };
                if self.is_before(source, *write) {
                    return false;
                }
                if !self.is_before(*write, source) {
                    found.push((*write, source));
                }
            }
            if !both {
                continue;
            }
            // The first write that comes after what was read comes after the read.
            let comes_after = |at: &u32| source.is_none_or(|source| self.is_before(source, *at));
            let after = writes.all.partition_point(|at| !comes_after(at));
            if let Some(write) = writes.all[after..].iter().find(other)
                && !self.is_before(reader, *write)
            {
                found.push((reader, *write));
            }
        }
        true
    }
}

/// The largest number of words for all clocks: 1 GiB.
const WORDS_MAX: usize = 1 << 28;
