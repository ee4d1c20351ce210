//! A breadth-first search on several hosts (decision 0036).
//!
//! All hosts number the chunks of a layer alike, and each has some of them. After a layer they tell
//! each other what they found, and pass chunks on until each has about as many states. All hosts
//! call each function here at the same point of the search. `None` means that one is lost.

use std::io::{self, ErrorKind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use super::checkpoint::{In, Keep, message};
use super::keeping::Halfway;
use super::layers::{Address, Log};
use super::spill::{Layer, Waiting};
use super::{Search, Yield};
use crate::network::model::taken::Taken;
use crate::network::successors::Expander;
use crate::question::Stop;

/// The shortest time between two checkpoints.
const CHECKPOINTS: Duration = Duration::from_secs(10);

/// The reasons to stop that hosts tell each other, the gravest last.
const STOPS: [Option<Stop>; 5] = [
    None,
    Some(Stop::Time),
    Some(Stop::Halt),
    Some(Stop::Memory),
    Some(Stop::Disk(ErrorKind::Other)),
];

/// The result of a layer on all hosts.
#[derive(Default)]
pub(super) struct Shared {
    pub(super) stop: Option<Stop>,
    /// True if it is time for a checkpoint.
    pub(super) is_due: bool,
    /// The yields of the chunks of other hosts, with their places in the layer.
    pub(super) others: Vec<(usize, Yield)>,
    /// For each chunk of the next layer, its host and its number of states.
    pub(super) places: Vec<(usize, u64)>,
}

impl Search<'_> {
    fn gather(&self, bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner).gather(bytes)
    }

    /// Waits until all hosts can answer for their part of the states.
    pub(super) fn join(&self) {
        if let Some(hosts) = self.hosts {
            hosts.serve(Some(Arc::clone(&self.visited)));
            self.gather(Vec::new());
        }
    }

    /// Tells the other hosts what came of this host's chunks, and learns the same from them.
    pub(super) fn share(&self, done: &[(usize, Yield, Log)], stop: Option<Stop>) -> Shared {
        let Some(hosts) = self.hosts else { return Shared { stop, ..Shared::default() } };
        let reason = STOPS.iter().position(|known| *known == stop).unwrap_or(STOPS.len() - 1);
        let is_due = Instant::now() >= self.next_checkpoint;
        let report = message(|out| {
            out.words(&[reason as u64, is_due.into(), done.len() as u64])?;
            done.iter().try_for_each(|(at, yielded, _)| {
                out.words(&[*at as u64, yielded.transitions, yielded.end_count])?;
                out.counts(yielded.cited, yielded.cut_off)?;
                out.word(yielded.chunks.len() as u64)?;
                yielded.chunks.iter().try_for_each(|chunk| out.word(chunk.len() as u64))?;
                out.word(yielded.fresh.len() as u64)?;
                for (broken, chunk, place) in &yielded.fresh {
                    out.words(&[*broken, (*chunk).into(), (*place).into()])?;
                }
                out.word(yielded.ends.len() as u64)?;
                yielded.ends.iter().try_for_each(|(broken, at)| out.words(&[*broken, (*at).into()]))
            })
        });
        let shared = self.gather(report).and_then(|all| read_reports(&all, hosts.index));
        shared.unwrap_or(Shared { stop: Some(Stop::Lost), ..Shared::default() })
    }

    /// Moves chunks from hosts with many states to the one with fewest. All make the same plan.
    pub(super) fn balance(&mut self, places: &[(usize, u64)]) -> Option<()> {
        let Some(hosts) = self.hosts else { return Some(()) };
        self.progress.states.store(self.found.explored.states, Ordering::Relaxed);
        let mut loads = vec![0; hosts.count];
        places.iter().for_each(|(host, states)| loads[*host] += states);
        let mean = loads.iter().sum::<u64>() / hosts.count as u64;
        let mut awaited = 0;
        for (at, (from, states)) in places.iter().copied().enumerate() {
            let to = (0..hosts.count).min_by_key(|host| loads[*host])?;
            if loads[from] < mean + states / 2 || loads[to] + states >= loads[from] {
                continue;
            }
            loads[from] -= states;
            loads[to] += states;
            awaited += usize::from(to == hosts.index);
            if let Some(chunk) = self.layer[at].take() {
                *self.waiting.get_mut() -= chunk.bytes();
                let chunk =
                    self.spill.copy(&chunk, Layer::This).inspect_err(|_| hosts.lose()).ok()?;
                hosts.send(to, message(|out| out.word(at as u64).and_then(|()| out.chunk(chunk))));
            }
        }
        for _ in 0..awaited {
            let bytes = hosts.take_sent()?;
            let mut read = In::of(&bytes);
            let (at, chunk) = (read.word()? as usize, read.chunk()?.pack());
            // One that the disk does not take stays in memory.
            let waiting = match self.is_short(chunk.bytes()) {
                true => self.spill.put(chunk, Layer::This).0,
                false => Waiting::Here(chunk),
            };
            *self.waiting.get_mut() += waiting.bytes();
            *self.layer.get_mut(at)? = Some(waiting);
        }
        Some(())
    }

    /// Makes a checkpoint. No host replaces its last one before all have written the new one.
    pub(super) fn keep_together(
        &mut self,
        keep: &Keep,
        state: Halfway<'_>,
        workers: &mut [Expander<'_>],
    ) -> io::Result<()> {
        let (began, pending) = (Instant::now(), keep.pending());
        // The time tells the checkpoints of different searches apart.
        let now = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_nanos() as u64);
        let times = self.gather(message(|out| out.word(now))).unwrap_or_default().concat();
        self.generation = In::of(&times).word().ok_or(ErrorKind::Other)?.max(self.generation + 1);
        let written = self.keep_for_later(&pending, state, workers);
        let all = self.gather(vec![written.is_ok().into()]);
        self.next_checkpoint = Instant::now() + CHECKPOINTS.max(10 * began.elapsed());
        written?;
        all.filter(|all| all.iter().all(|one| one == &[1])).ok_or(ErrorKind::Other)?;
        std::fs::rename(&pending.path, &keep.path)
    }

    /// Finds the way to a state as [`way`](super::layers::way) does. Each step back is told by the
    /// host that has its log.
    pub(super) fn way_across(&self, mut at: Address) -> Option<(Address, Vec<u32>)> {
        let mut way = Vec::new();
        while at.chunk != 0 {
            let log = self.logs.get(at.chunk as usize).filter(|log| !log.parts().1.is_empty());
            let step = log.map(|log| {
                let (Address { chunk, place }, successor) = log.parent(at.place);
                message(|out| out.words(&[chunk, place, successor].map(u64::from)))
            });
            let told = self.gather(step.unwrap_or_default())?.concat();
            let mut read = In::of(&told);
            at = Address { chunk: read.word()? as u32, place: read.word()? as u32 };
            way.insert(0, read.word()? as u32);
        }
        Some((at, way))
    }

    /// Adds the local steps and the memory of all hosts to the findings.
    pub(super) fn leave(&mut self, taken: &mut Taken) -> Option<()> {
        let Some(hosts) = self.hosts else { return Some(()) };
        let bytes = self.found.explored.bytes;
        let all = self.gather(message(|out| out.word(bytes).and_then(|()| out.taken(taken))))?;
        hosts.serve(None);
        self.found.explored.bytes = 0;
        self.found.kept.take_if(|_| self.found.stopped.is_none() || !self.hits.is_empty());
        for mut read in all.iter().map(|bytes| In::of(bytes)) {
            self.found.explored.bytes += read.word()?;
            taken.merge(read.taken()?);
        }
        Some(())
    }
}

/// Reads what [`Search::share`] has gathered.
fn read_reports(all: &[Vec<u8>], own: usize) -> Option<Shared> {
    let (mut shared, mut reason, mut places) = (Shared::default(), 0, Vec::new());
    for (host, mut read) in all.iter().map(|bytes| In::of(bytes)).enumerate() {
        reason = read.word()?.max(reason);
        shared.is_due |= read.word()? == 1;
        for _ in 0..read.word()? {
            let (at, transitions, end_count) = (read.word()? as usize, read.word()?, read.word()?);
            let (cited, cut_off) = read.counts()?;
            let elsewhere = read.many(In::word)?;
            let fresh = read.many(|it| Some((it.word()?, it.word()? as u32, it.word()? as u32)))?;
            let ends = read.many(|it| Some((it.word()?, it.word()? as u32)))?;
            places.extend(elsewhere.iter().map(|states| (at, (host, *states))));
            let chunks = Vec::new();
            let yielded =
                Yield { chunks, elsewhere, fresh, ends, transitions, end_count, cited, cut_off };
            shared.others.extend((host != own).then_some((at, yielded)));
        }
    }
    places.sort_by_key(|(at, _)| *at);
    shared.places = places.into_iter().map(|(_, place)| place).collect();
    shared.stop = *STOPS.get(reason as usize)?;
    Some(shared)
}
