//! Breadth first: all states within the bounds, layer by layer, on all cores.

pub(crate) mod checkpoint;
mod expansion;
mod gather;
mod keeping;
pub(crate) mod known;
mod layers;
mod retrace;
mod spill;
mod spread;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_kernel::Protocol;
use quorate_simulator::at_once;

use self::checkpoint::{Keep, Saved};
use self::layers::{Address, Chunk, Log, chunk_size, way};
use self::retrace::retrace;
use self::spill::{Spill, Waiting, folder};
use super::model::hosts::Hosts;
use super::model::print::omission;
use super::model::source::Model;
use super::model::step::Way;
use super::model::tables::Tables;
use super::model::taken::Taken;
use super::model::transition::Root;
use super::model::visited::Visited;
use super::protocol::conclude::conclude;
use super::protocol::logged::Logged;
use super::question::cut_off::CutOff;
use super::question::findings::{Findings, Kept};
use super::question::scope::{Inquiry, Scope};
use super::question::symmetry::Symmetry;
use super::state::State;
use super::successors::Expander;
use crate::question::{Progress, Stop};

/// Searches with the names exchanged that may be, as far as is known; what is found counts only if
/// none of the exchanges has failed since.
pub(crate) fn search<'q, P: Protocol>(
    inquiry: &'q Inquiry<'q, P>,
    tables: Logged<'q, P>,
    threads: usize,
    progress: &Progress,
    (keep, saved): (Option<&Keep>, Option<Saved>),
) -> (Findings, Logged<'q, P>) {
    let (symmetry, lapsed) = tables.symmetry();
    let (roots, hosts) = (tables.begun.clone(), tables.hosts);
    let shared = Mutex::new(tables);
    let mut search = Search {
        scope: &inquiry.scope,
        n: inquiry.seats(),
        symmetry: &symmetry,
        lapsed: &lapsed,
        shared: &shared,
        visited: Arc::new(Visited::new(inquiry.wide)),
        hosts,
        generation: 0,
        next_checkpoint: Instant::now(),
        wanted: (1u64 << inquiry.requirements.len()) - 1,
        passive: inquiry.passive(),
        logs: Vec::new(),
        log_bytes: 0,
        chunk_size: 0,
        layer: Vec::new(),
        done: Vec::new(),
        waiting: AtomicU64::new(0),
        hits: Vec::new(),
        found: Findings::default(),
        spill: Spill::new(folder()),
        failed: None,
        progress,
        deadline: inquiry.budget.deadline,
        memory_bytes: inquiry.budget.memory_bytes,
        states_max: inquiry.budget.steps_max,
        keep,
        begun: Vec::new(),
        taken: Taken::default(),
    };
    match saved {
        None => search.begin(&roots),
        Some(saved) => search.go_on(saved),
    }
    search.join();
    let mut workers: Vec<Expander<'_>> = (0..threads.max(1)).map(|_| search.worker()).collect();
    search.found.stopped = search.run(&mut workers, inquiry.budget.after_violation);
    let mut taken = std::mem::take(&mut search.taken);
    workers.iter_mut().for_each(|worker| taken.add(worker));
    drop(workers);
    let rest = std::mem::take(&mut search.layer);
    search.logs.extend(rest.into_iter().map(log_of));
    search.hits.sort_unstable();
    let way = |hit: &Hit| Some((hit.requirement, hit.over, search.way(hit)?));
    let ways: Vec<_> = search.hits.iter().filter_map(way).collect();
    let mut found = search.finish(&mut taken);
    let mut tables = shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    conclude(&mut tables.roles, &mut found, ways, &taken);
    (found, tables)
}

/// The log of a chunk; an empty one if the chunk is done, or on another host.
fn log_of(chunk: Option<Waiting>) -> Log {
    chunk.map(Waiting::into_log).unwrap_or_default()
}

/// A violation, and the state that shows it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Hit {
    requirement: usize,
    at: Address,
    over: bool,
}

/// What came of one chunk.
#[derive(Default)]
pub(crate) struct Yield {
    pub(crate) chunks: Vec<Waiting>,
    /// In their place, if another host has them: the number of states of each.
    pub(crate) elsewhere: Vec<u64>,
    /// What is broken in new states: requirements, place among the chunks, place within.
    pub(crate) fresh: Vec<(u64, u32, u32)>,
    /// What is broken in the end that a state of the chunk is.
    pub(crate) ends: Vec<(u64, u32)>,
    pub(crate) transitions: u64,
    pub(crate) end_count: u64,
    pub(crate) cited: u64,
    pub(crate) cut_off: CutOff,
}

pub(crate) struct Search<'s> {
    pub(crate) scope: &'s Scope,
    pub(crate) n: usize,
    pub(crate) symmetry: &'s Symmetry,
    /// True if an exchange of names has failed.
    pub(crate) lapsed: &'s AtomicBool,
    pub(crate) shared: &'s Mutex<dyn Model + 's>,
    /// The visited states, or this host's part of them.
    pub(crate) visited: Arc<Visited>,
    hosts: Option<&'s Hosts>,
    /// The number of the last checkpoint of all hosts, and the time of the next one.
    generation: u64,
    next_checkpoint: Instant,
    /// The requirements that no run has broken yet.
    pub(crate) wanted: u64,
    /// Those for which alone the search does not go on after a violation.
    passive: u64,
    pub(crate) logs: Vec<Log>,
    /// The bytes that the logs took when the layer began.
    log_bytes: u64,
    /// The number of states in a full chunk of the next layer.
    chunk_size: usize,
    /// The chunks of the layer that is next; their numbers follow those of the logs. Nothing is in
    /// place of those that were done before the search was kept, or are on other hosts.
    pub(crate) layer: Vec<Option<Waiting>>,
    /// What came of these.
    pub(crate) done: Vec<(usize, Yield, Log)>,
    pub(crate) spill: Spill,
    /// An error of the disk between two layers: the next one stops before its first chunk.
    failed: Option<std::io::ErrorKind>,
    /// About how many bytes of memory those take that wait or were found in the layer under way.
    pub(crate) waiting: AtomicU64,
    pub(crate) hits: Vec<Hit>,
    pub(crate) found: Findings,
    pub(crate) progress: &'s Progress,
    pub(crate) deadline: Option<Instant>,
    pub(crate) memory_bytes: u64,
    /// At how many states it stops, where it is to be kept.
    pub(crate) states_max: Option<u64>,
    /// The file that keeps it if it is stopped.
    pub(crate) keep: Option<&'s Keep>,
    /// The roots in the first layer.
    pub(crate) begun: Vec<Root>,
    /// What was taken before the search was kept.
    pub(crate) taken: Taken,
}

impl<'s> Search<'s> {
    fn expander(&self) -> Expander<'s> {
        let mut expander = Expander::new(Tables::new(self.shared), self.scope, self.n);
        expander.mask = self.visited.mask();
        expander
    }

    /// An expander that knows which names may be exchanged.
    fn worker(&self) -> Expander<'s> {
        let mut worker = self.expander().by_orbit(self.visited.mask(), self.symmetry);
        worker.shortcuts = worker.new_shortcuts();
        worker
    }

    /// Makes the first layer, and judges it.
    fn begin(&mut self, roots: &[Root]) {
        let mut expander = self.worker();
        let mut chunk = Chunk::new(0, self.visited.bits() > 64);
        let met = Visited::new(self.visited.bits() > 64);
        for root in roots {
            let state = State { words: &root.words, n: self.n };
            let print = state.print(self.scope.fifo, &mut expander.tables) & expander.mask;
            self.found.explored.transitions += 1;
            let orbit = expander.orbit(state, print);
            if met.insert(orbit) {
                if self.hosts.is_none_or(|hosts| hosts.owner(orbit) == hosts.index) {
                    self.visited.insert(orbit);
                }
                let place = chunk.len() as u32;
                let case = expander.case_of(state, false);
                let broken = expander.tables.judge(state.ledger(), case) & self.wanted;
                self.note(broken, Address { chunk: 0, place }, false);
                chunk.push(&root.words, print, 0, place);
                self.begun.push(root.clone());
            }
        }
        self.found.explored.states = chunk.len() as u64;
        self.found.explored.depth = 1;
        self.progress.states.store(chunk.len() as u64, Ordering::Relaxed);
        *self.waiting.get_mut() = chunk.bytes();
        let is_here = chunk.len() > 0 && self.hosts.is_none_or(|hosts| hosts.index == 0);
        self.layer = vec![is_here.then_some(Waiting::Here(chunk))];
    }

    fn note(&mut self, broken: u64, at: Address, over: bool) {
        let new = broken & self.wanted;
        for requirement in (0..64).filter(|k| new >> k & 1 == 1) {
            self.hits.push(Hit { requirement, at, over });
        }
        self.wanted &= !new;
        if !self.hits.is_empty() && self.wanted & !self.passive == 0 {
            self.wanted = 0;
        }
    }

    fn run(
        &mut self,
        workers: &mut [Expander<'s>],
        after_violation: Option<Duration>,
    ) -> Option<Stop> {
        let mut grace = false;
        loop {
            if !self.hits.is_empty() && !grace {
                grace = true;
                let end = after_violation.map(|more| Instant::now() + more);
                self.deadline = [self.deadline, end].into_iter().flatten().min();
            }
            let waiting: u64 = self.layer.iter().flatten().map(|chunk| chunk.len() as u64).sum();
            if self.layer.is_empty() || self.wanted == 0 {
                return None;
            }
            self.chunk_size = chunk_size(waiting, self.memory_bytes);
            self.log_bytes = self.logs.iter().map(Log::bytes).sum();
            let explored = &mut self.found.explored;
            explored.frontier_max = explored.frontier_max.max(waiting);
            self.progress.depth.store(explored.depth.into(), Ordering::Relaxed);
            self.progress.frontier.store(waiting, Ordering::Relaxed);
            // A search that is to be kept stops between two states only.
            let watch = self.keep.is_none().then_some((self.progress, self.deadline));
            workers.iter_mut().for_each(|worker| worker.watch = watch);
            // Where nothing is left to find, it does not matter that time is up too.
            let stop = self.step(workers).filter(|_| self.wanted != 0);
            if stop.is_some() || self.lapsed.load(Ordering::Relaxed) {
                return stop;
            }
        }
    }

    /// Expands the layer under way, and makes the next.
    fn step(&mut self, workers: &mut [Expander<'s>]) -> Option<Stop> {
        let failed = self.put_away(workers.first().map_or(0, Expander::bytes)).err();
        let failed = self.failed.take().or(failed.map(|error| error.kind()));
        let next = AtomicUsize::new(0);
        let done: Mutex<Vec<(usize, Yield, Log)>> = Mutex::new(std::mem::take(&mut self.done));
        let layer: Vec<Mutex<Option<Waiting>>> =
            std::mem::take(&mut self.layer).into_iter().map(Mutex::new).collect();
        let stop: Mutex<Option<Stop>> = Mutex::new(failed.map(Stop::Disk));
        let base = self.logs.len();
        let this = &*self;
        let work = |expander: &mut Expander<'s>| {
            loop {
                let at = next.fetch_add(1, Ordering::Relaxed);
                if let (Some(early), Ok(mut stop)) = (this.stop_between(expander), stop.lock()) {
                    stop.get_or_insert(early);
                }
                let halted = stop.lock().is_ok_and(|stop| stop.is_some());
                let Some(slot) = layer.get(at).filter(|_| !halted) else { break };
                let Some(waiting) = slot.lock().ok().and_then(|mut slot| slot.take()) else {
                    continue;
                };
                let (yielded, log, stopped) =
                    this.expand_any(expander, waiting, (base + at) as u32);
                if let Ok(mut all) = done.lock() {
                    all.push((at, yielded, log));
                }
                if let (Some(stopped), Ok(mut slot)) = (stopped, stop.lock()) {
                    slot.get_or_insert(stopped);
                }
            }
        };
        let needed = workers.len().min(layer.len());
        at_once(&mut workers[..needed], work);
        let done = done.into_inner().unwrap_or_default();
        let stop = stop.into_inner().unwrap_or_default();
        let left = layer.into_iter().map(|slot| slot.into_inner().unwrap_or_default());
        self.close_layer(left.collect(), done, stop, workers)
    }

    /// Ends a layer, of which some chunks may be left, and makes the next of what was found.
    fn close_layer(
        &mut self,
        left: Vec<Option<Waiting>>,
        done: Vec<(usize, Yield, Log)>,
        stop: Option<Stop>,
        workers: &mut [Expander<'s>],
    ) -> Option<Stop> {
        let mut shared = self.share(&done, stop);
        let is_clean = shared.others.iter().all(|(_, yielded)| yielded.is_clean());
        match shared.stop {
            // States that could not be read again are missing.
            Some(Stop::Disk(kind)) => self.found.kept = self.keep.map(|_| Kept::Failed(kind)),
            Some(Stop::Lost) => {}
            stop if is_clean && (stop.is_some() || shared.is_due) => {
                self.keep_if_asked((&left, &done), workers);
            }
            _ => {}
        }
        let base = self.logs.len();
        self.logs.extend(left.into_iter().map(log_of));
        for (at, yielded, log) in done {
            self.logs[base + at] = log;
            shared.others.push((at, yielded));
        }
        shared.others.sort_unstable_by_key(|(at, _)| *at);
        self.take(base, shared.others);
        self.failed = self.spill.turn().err().map(|error| error.kind());
        shared.stop.or_else(|| self.balance(&shared.places).is_none().then_some(Stop::Lost))
    }

    /// Takes what came of the chunks of a layer, in their order.
    fn take(&mut self, base: usize, done: Vec<(usize, Yield)>) {
        let next = self.logs.len();
        for (at, yielded) in done {
            for (broken, place) in &yielded.ends {
                self.note(*broken, Address { chunk: (base + at) as u32, place: *place }, true);
            }
            let first = (next + self.layer.len()) as u32;
            for (broken, chunk, place) in &yielded.fresh {
                self.note(*broken, Address { chunk: first + chunk, place: *place }, false);
            }
            let explored = &mut self.found.explored;
            explored.states += yielded.chunks.iter().map(|chunk| chunk.len() as u64).sum::<u64>();
            explored.transitions += yielded.transitions;
            explored.ends += yielded.end_count;
            self.found.cited |= yielded.cited;
            self.found.cut_off.add(yielded.cut_off);
            self.found.explored.states += yielded.elsewhere.iter().sum::<u64>();
            self.layer.extend(yielded.elsewhere.iter().map(|_| None));
            self.layer.extend(yielded.chunks.into_iter().map(Some));
        }
        if !self.layer.is_empty() {
            self.found.explored.depth += 1;
        }
    }

    pub(crate) fn stop_for(&self, bytes: u64) -> Option<Stop> {
        let full = (bytes > self.memory_bytes).then_some(Stop::Memory);
        let lost = self.hosts.is_some_and(Hosts::is_lost).then_some(Stop::Lost);
        lost.or(self.progress.stop(self.deadline)).or(full)
    }

    /// About how many bytes the search takes, without what is being made of the chunks under way.
    pub(crate) fn bytes(&self) -> u64 {
        self.visited.bytes() + self.log_bytes + self.waiting.load(Ordering::Relaxed)
    }

    /// The root of a hit, and the steps that lead from it to the state that shows it.
    fn way(&self, hit: &Hit) -> Option<Way> {
        let (root, successors) = match self.hosts {
            None => way(&self.logs, hit.at),
            Some(_) => self.way_across(hit.at)?,
        };
        let root = self.begun[root.place as usize].clone();
        Some(retrace(&mut self.expander(), &root, &successors))
    }

    fn finish(mut self, taken: &mut Taken) -> Findings {
        let found = &mut self.found;
        found.explored.bytes = self.visited.bytes() + self.logs.iter().map(Log::bytes).sum::<u64>();
        found.explored.spilled = self.spill.written();
        found.omission = omission(found.explored.states, self.visited.bits());
        if self.leave(taken).is_none() {
            self.found.stopped = Some(Stop::Lost);
        }
        self.found
    }
}
