//! The expansion of one chunk of a layer.

use std::sync::atomic::Ordering;

use super::gather::Gather;
use super::layers::{Chunk, Log};
use super::spill::Waiting;
use super::{Search, Yield};
use crate::network::successors::Expander;
use crate::question::Stop;

/// The number of states that a worker expands between two looks at the clock.
const LOOK: usize = 256;

impl Search<'_> {
    /// Expands one chunk, wherever it waits; it is given up as soon as that is done, or two layers
    /// would be held.
    pub(super) fn expand_any(
        &self,
        expander: &mut Expander<'_>,
        mut waiting: Waiting,
        number: u32,
    ) -> (Yield, Log, Option<Stop>) {
        let held = waiting.bytes();
        let expanded = match &mut waiting {
            Waiting::Here(chunk) => {
                chunk.unpack();
                Ok(self.expand(expander, chunk, number))
            }
            Waiting::Away(away) => {
                self.spill.get(away).map(|chunk| self.expand(expander, &chunk, number))
            }
        };
        let log = waiting.into_log();
        self.waiting.fetch_sub(held, Ordering::Relaxed);
        match expanded {
            Err(error) => (Yield::default(), log, Some(Stop::Disk(error.kind()))),
            Ok((mut yielded, chunks, stop)) => {
                let (kept, failed) = self.keep(chunks, expander.bytes());
                yielded.chunks = kept;
                (yielded, log, stop.or(failed))
            }
        }
    }

    /// Expands one chunk, or as much of it as may be.
    fn expand(
        &self,
        expander: &mut Expander<'_>,
        chunk: &Chunk,
        number: u32,
    ) -> (Yield, Vec<Chunk>, Option<Stop>) {
        let mut gather = Gather::new(&self.visited, chunk, number, self.chunk_size);
        gather.hosts = self.hosts;
        let mut yielded = Yield::default();
        let mut stop = None;
        for place in 0..chunk.len() {
            if place % LOOK == 0 {
                let done = if place == 0 { 0 } else { LOOK };
                stop = self.look(&gather, chunk, done, expander.bytes());
                if stop.is_some() {
                    break;
                }
            }
            let (words, print) = chunk.get(place);
            let expanded = gather.expand(expander, place as u32, (words, print));
            if self.lapsed.load(Ordering::Relaxed) {
                break;
            }
            yielded.transitions += u64::from(gather.successors);
            yielded.cut_off.add(expanded.cut_off);
            if gather.is_full() {
                gather.settle(chunk, expander, self.wanted);
            }
            if expander.stopped.is_some() {
                stop = expander.stopped;
                break;
            }
            if let Some((ledger, case)) = expanded.end {
                yielded.end_count += 1;
                let broken = expander.tables.judge(ledger, case) & self.wanted;
                if broken != 0 {
                    yielded.ends.push((broken, place as u32));
                }
            }
        }
        gather.settle(chunk, expander, self.wanted);
        if stop.is_none() {
            self.report(&gather, chunk.len() - (chunk.len() - 1) / LOOK * LOOK);
        }
        let chunks;
        (chunks, yielded.fresh, yielded.cited) = gather.into();
        (yielded, chunks, stop)
    }

    /// Tells whoever watches what was found since the last look, and how many states were done.
    fn report(&self, gather: &Gather<'_>, done: usize) {
        let new = gather.unreported();
        self.progress.add(&self.progress.states, new);
        self.progress.add(&self.progress.frontier, new.wrapping_sub(done as u64));
    }

    fn look(
        &self,
        gather: &Gather<'_>,
        chunk: &Chunk,
        done: usize,
        tables_bytes: u64,
    ) -> Option<Stop> {
        self.report(gather, done);
        if self.keep.is_some() {
            return None;
        }
        let found = gather.bytes() + chunk.bytes();
        self.stop_for(self.bytes() + tables_bytes + 2 * found)
    }
}
