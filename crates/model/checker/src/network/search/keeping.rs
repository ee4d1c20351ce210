//! What a breadth-first search keeps: states that wait, on disk where memory is short; and itself,
//! stopped between two chunks, to be taken up again.

use std::io;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use super::checkpoint::{Keep, Saved, write};
use super::layers::{Chunk, Log};
use super::spill::{Layer, Waiting};
use super::{Search, Yield};
use crate::network::question::findings::{Explored, Kept};
use crate::network::successors::Expander;
use crate::question::Stop;

/// What is not done of a layer, and what came of the chunks that are.
pub(crate) type Halfway<'l> = (&'l [Option<Waiting>], &'l [(usize, Yield, Log)]);

impl Search<'_> {
    /// Takes up a search where it was stopped.
    pub(crate) fn go_on(&mut self, saved: Saved) {
        let here = |chunk: Chunk| Waiting::Here(chunk);
        (self.visited, self.generation) = (saved.visited.into(), saved.generation);
        (self.logs, self.begun, self.taken) = (saved.logs, saved.begun, saved.taken);
        self.layer = saved.layer.into_iter().map(|chunk| chunk.map(here)).collect();
        let done = saved.done.into_iter().map(|done| {
            let yielded = Yield {
                chunks: done.chunks.into_iter().map(here).collect(),
                transitions: done.transitions,
                end_count: done.ends,
                cited: done.cited,
                cut_off: done.cut_off,
                ..Yield::default()
            };
            (done.at, yielded, done.log)
        });
        self.done = done.collect();
        self.found.explored = saved.explored;
        (self.found.cited, self.found.cut_off) = (saved.cited, saved.cut_off);
        self.spill.add(saved.explored.spilled);
        let found = self.done.iter().flat_map(|(_, yielded, _)| &yielded.chunks);
        *self.waiting.get_mut() =
            self.layer.iter().flatten().chain(found).map(Waiting::bytes).sum();
        self.progress.states.store(self.visited.len(), Ordering::Relaxed);
    }

    /// Keeps a search that stops, if it is to be kept and nothing is broken.
    pub(crate) fn keep_if_asked(&mut self, state: Halfway<'_>, workers: &mut [Expander<'_>]) {
        let sound = self.hits.is_empty() && state.1.iter().all(|(_, done, _)| done.is_clean());
        let lapsed = self.lapsed.load(Ordering::Relaxed);
        if let Some(keep) = self.keep.filter(|_| sound && !lapsed) {
            let kept = match self.hosts {
                None => self.keep_for_later(keep, state, workers),
                Some(_) => self.keep_together(keep, state, workers),
            };
            if self.hosts.is_some_and(|hosts| hosts.is_lost()) {
                return;
            }
            let failed = |error: io::Error| Kept::Failed(error.kind());
            self.found.kept = Some(kept.map_or_else(failed, |()| Kept::Written));
        }
    }

    /// Keeps the search as it is between two chunks.
    pub(super) fn keep_for_later(
        &self,
        keep: &Keep,
        (layer, done): Halfway<'_>,
        workers: &mut [Expander<'_>],
    ) -> io::Result<()> {
        let mut taken = self.taken.clone();
        workers.iter_mut().for_each(|worker| taken.add(worker));
        let tables = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        write(keep, |file| {
            file.word(self.generation)?;
            file.asked(tables.log())?;
            file.visited(&self.visited)?;
            file.roots(&self.begun)?;
            file.word(self.logs.len() as u64)?;
            self.logs.iter().try_for_each(|log| file.log(log))?;
            file.word(layer.len() as u64)?;
            for waiting in layer {
                file.word(waiting.is_some().into())?;
                if let Some(waiting) = waiting {
                    file.chunk(self.spill.copy(waiting, Layer::This)?)?;
                }
            }
            file.word(done.len() as u64)?;
            for (at, yielded, log) in done {
                file.words(&[*at as u64, yielded.transitions, yielded.end_count])?;
                file.counts(yielded.cited, yielded.cut_off)?;
                file.word(yielded.chunks.len() as u64)?;
                for waiting in &yielded.chunks {
                    file.chunk(self.spill.copy(waiting, Layer::Next)?)?;
                }
                file.log(log)?;
            }
            let Explored { states, transitions, ends, depth, frontier_max, .. } =
                self.found.explored;
            let spilled = self.spill.written();
            file.words(&[states, transitions, ends, depth.into(), frontier_max, spilled])?;
            file.counts(self.found.cited, self.found.cut_off)?;
            file.taken(&taken)
        })
    }

    /// The reason to stop before the next chunk: a search that is to be kept stops nowhere else.
    pub(crate) fn stop_between(&self, expander: &Expander<'_>) -> Option<Stop> {
        let states = self.progress.states.load(Ordering::Relaxed);
        if self.states_max.is_some_and(|most| states >= most) {
            return Some(Stop::Time);
        }
        self.keep?;
        self.stop_for(self.bytes() + expander.bytes())
    }

    /// If memory is short, puts the layer under way on disk.
    pub(crate) fn put_away(&mut self, tables_bytes: u64) -> io::Result<()> {
        if !self.is_short(tables_bytes) {
            return Ok(());
        }
        let mut done = Ok(());
        let spill = &self.spill;
        let put = |waiting: Waiting| match waiting {
            Waiting::Here(chunk) if done.is_ok() => {
                let (waiting, put) = spill.put(chunk, Layer::This);
                done = put;
                waiting
            }
            waiting => waiting,
        };
        let mut put = put;
        let layer = std::mem::take(&mut self.layer).into_iter();
        self.layer = layer.map(|waiting| waiting.map(&mut put)).collect();
        let found = self.done.iter().flat_map(|(_, yielded, _)| &yielded.chunks);
        *self.waiting.get_mut() =
            self.layer.iter().flatten().chain(found).map(Waiting::bytes).sum();
        done
    }

    /// True if what waits should wait on disk. It counts three times: its chunks come and go, and
    /// the allocator keeps the gaps that they leave.
    pub(super) fn is_short(&self, tables_bytes: u64) -> bool {
        let waiting = self.waiting.load(Ordering::Relaxed);
        self.bytes() + 2 * waiting + tables_bytes > self.memory_bytes / 2
    }

    /// Keeps what was found for the next layer, in memory or on disk.
    pub(crate) fn keep(
        &self,
        chunks: Vec<Chunk>,
        tables_bytes: u64,
    ) -> (Vec<Waiting>, Option<Stop>) {
        let mut failed = None;
        let keep = |chunk: Chunk| {
            let short = failed.is_none() && self.is_short(tables_bytes + chunk.bytes());
            let (waiting, put) = match short {
                true => self.spill.put(chunk, Layer::Next),
                false => (Waiting::Here(chunk), Ok(())),
            };
            failed = failed.or(put.err().map(|error| Stop::Disk(error.kind())));
            self.waiting.fetch_add(waiting.bytes(), Ordering::Relaxed);
            waiting
        };
        (chunks.into_iter().map(keep).collect(), failed)
    }
}

impl Yield {
    /// True if nothing new is broken.
    pub(crate) fn is_clean(&self) -> bool {
        self.fresh.is_empty() && self.ends.is_empty()
    }
}
