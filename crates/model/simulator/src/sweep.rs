//! Many runs, one for each seed, on all cores.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Instant;

use quorate_kernel::Breach;
use serde::{Deserialize, Serialize};

use crate::outcome::Outcome;
use crate::run::Runner;
use crate::simulation::EVENTS_MAX;
use crate::spread::Spread;
use crate::workers::at_once;

/// The number of seeds that are worked through between two looks around.
const CHUNK: u64 = 256;

/// What many runs came to. Parts of a sweep merge to the whole, in any order.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// The number of runs that were made.
    pub runs: u64,
    /// The number of them that broke each requirement, and the first seed that did.
    pub violations: BTreeMap<String, (u64, u64)>,
    /// In how many runs somebody who counts never handed anything out.
    pub undone: u64,
    /// In how many runs not all that is owed had to have come: liveness was not judged in them.
    pub unsettled: u64,
    /// The round in which the last process that counts was done.
    pub rounds: Spread,
    /// Messages between different processes.
    pub messages: Spread,
    /// The time at which the last process that counts was done, in ticks.
    pub ticks: Spread,
    /// The number of events that there were in all.
    pub events: u64,
    /// The number of messages that were lost in all.
    pub lost: u64,
    /// The number of crashes.
    pub crashes: u64,
    /// The number of restarts.
    pub restarts: u64,
    /// The number of words of traitors were not the truth.
    pub lies: u64,
    /// How often an assumption of the model was found broken.
    pub broken: u64,
    /// The rules that fired: bit k stands for rule k.
    pub cited: u64,
    /// How often each kind of upset met a process after which of its rules (255 before the first).
    pub met: BTreeMap<String, BTreeMap<u8, u64>>,
}

impl Tally {
    /// Enters a run.
    fn enter(&mut self, outcome: &Outcome) {
        self.runs += 1;
        match (outcome.rounds, outcome.done_at) {
            (Some(rounds), Some(at)) => {
                self.rounds.add(rounds.into());
                self.ticks.add(at);
            }
            _ => self.undone += 1,
        }
        self.unsettled += u64::from(!outcome.end.settled);
        self.messages.add(outcome.messages);
        self.events += outcome.events;
        self.lost += outcome.lost;
        self.crashes += u64::from(outcome.crashes);
        self.restarts += u64::from(outcome.restarts);
        self.lies += u64::from(outcome.lies);
        self.broken += u64::from(outcome.broken);
        self.cited |= outcome.cited;
        for (fault_event, phase) in &outcome.met {
            match self.met.get_mut(*fault_event) {
                Some(phases) => *phases.entry(*phase).or_default() += 1,
                None => {
                    self.met.insert((*fault_event).into(), [(*phase, 1)].into());
                }
            }
        }
    }

    /// Enters what another came to.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        for (name, (count, first)) in &other.violations {
            let mine = self.violations.entry(name.clone()).or_insert((0, *first));
            *mine = (mine.0 + count, mine.1.min(*first));
        }
        self.undone += other.undone;
        self.unsettled += other.unsettled;
        self.rounds.merge(&other.rounds);
        self.messages.merge(&other.messages);
        self.ticks.merge(&other.ticks);
        self.events += other.events;
        self.lost += other.lost;
        self.crashes += other.crashes;
        self.restarts += other.restarts;
        self.lies += other.lies;
        self.broken += other.broken;
        self.cited |= other.cited;
        for (fault_event, phases) in &other.met {
            let mine = self.met.entry(fault_event.clone()).or_default();
            for (phase, count) in phases {
                *mine.entry(*phase).or_default() += count;
            }
        }
    }
}

/// A run that broke a requirement.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// Its seed.
    pub seed: u64,
    /// The place of the first requirement that it broke.
    pub requirement: usize,
    /// How.
    pub breach: Breach,
}

/// What to sweep, and how.
pub struct Sweep<'a> {
    /// Makes the runs.
    pub runner: &'a dyn Runner,
    /// The names of what must hold.
    pub requirements: &'a [&'static str],
    /// The names of those that nobody promised: what breaks them is counted, and ends no sweep.
    pub unpromised: &'a [&'static str],
    /// The first seed, and the one after the last.
    pub seeds: (u64, u64),
    /// The number of threads to use.
    pub threads: usize,
    /// True to go on after the first violation, and count them all.
    pub keep_going: bool,
    /// True to make each run twice and compare.
    pub audited: bool,
    /// The number of events that every run may have. A longer one can use what the others of its
    /// 256 seeds have left over. Liveness is not judged in a run that is cut off.
    pub events_max: u64,
    /// The time at which to stop, after the run under way.
    pub until: Option<Instant>,
    /// Counts the runs that were made; set `stop` to end early.
    pub progress: &'a Progress,
}

/// How far a sweep is, for whoever watches it.
#[derive(Debug, Default)]
pub struct Progress {
    /// The number of runs that were made.
    pub runs: AtomicU64,
    /// Set to stop at the next chunk.
    pub stop: AtomicBool,
    /// What the sweep calls after each part, where no other thread can watch it.
    pub watcher: OnceLock<fn(&Self)>,
}

/// What came of a sweep.
#[derive(Clone, Debug)]
pub struct Swept {
    /// Everything counted. Without `keep_going`, up to the first seed that breaks what is promised,
    /// and no further.
    pub tally: Tally,
    /// The violation with the lowest seed; one of what is promised, if there is any.
    pub failure: Option<Failure>,
    /// The seed up to which every run was made: all below it, none from it on.
    pub done_to: u64,
    /// What an audit objected to.
    pub objection: Option<String>,
}

/// One chunk of seeds, worked through.
struct Chunk {
    from: u64,
    to: u64,
    tally: Tally,
    failure: Option<Failure>,
}

impl Sweep<'_> {
    /// True if a violation is one of what is promised.
    fn is_of_promise(&self, failure: &Failure) -> bool {
        let name = self.requirements.get(failure.requirement);
        name.is_none_or(|name| !self.unpromised.contains(name))
    }

    /// Of two violations the first, or the second if that alone is one of what is promised.
    pub fn graver(&self, first: Option<Failure>, second: Option<Failure>) -> Option<Failure> {
        let counts =
            |one: &Option<Failure>| one.as_ref().is_some_and(|one| self.is_of_promise(one));
        if counts(&second) && !counts(&first) { second } else { first.or(second) }
    }

    /// True if the sweep ends with the gravest violation so far.
    pub fn ends_with(&self, failure: Option<&Failure>) -> bool {
        !self.keep_going && failure.is_some_and(|failure| self.is_of_promise(failure))
    }

    /// Makes the runs.
    pub fn make(&self) -> Swept {
        let (next, ceiling) = (AtomicU64::new(self.seeds.0), AtomicU64::new(u64::MAX));
        let chunks = Mutex::new(Vec::new());
        let objection = Mutex::new(None);
        at_once(0..self.threads.max(1), |_| self.work(&next, &ceiling, &chunks, &objection));
        let mut chunks: Vec<Chunk> = chunks.into_inner().unwrap_or_else(PoisonError::into_inner);
        chunks.sort_by_key(|chunk| chunk.from);
        let objection = objection.into_inner().unwrap_or_else(PoisonError::into_inner);
        let mut swept =
            Swept { tally: Tally::default(), failure: None, done_to: self.seeds.0, objection };
        for chunk in chunks {
            if chunk.from != swept.done_to {
                break;
            }
            swept.tally.merge(&chunk.tally);
            swept.done_to = chunk.to;
            swept.failure = self.graver(swept.failure, chunk.failure);
            if self.ends_with(swept.failure.as_ref()) {
                break;
            }
        }
        swept
    }

    fn work(
        &self,
        next: &AtomicU64,
        ceiling: &AtomicU64,
        chunks: &Mutex<Vec<Chunk>>,
        objection: &Mutex<Option<String>>,
    ) {
        loop {
            let from = next.fetch_add(CHUNK, Ordering::Relaxed);
            let past = from >= self.seeds.1 || from > ceiling.load(Ordering::Relaxed);
            if past || self.progress.stop.load(Ordering::Relaxed) {
                return;
            }
            match self.chunk(from, self.seeds.1.min(from + CHUNK)) {
                Ok(chunk) => {
                    if let Some(failure) =
                        chunk.failure.as_ref().filter(|one| self.ends_with(Some(one)))
                    {
                        ceiling.fetch_min(failure.seed, Ordering::Relaxed);
                    }
                    self.progress.runs.fetch_add(chunk.to - from, Ordering::Relaxed);
                    if let Some(watcher) = self.progress.watcher.get() {
                        watcher(self.progress);
                    }
                    chunks.lock().unwrap_or_else(PoisonError::into_inner).push(chunk);
                }
                Err(text) => {
                    *objection.lock().unwrap_or_else(PoisonError::into_inner) = Some(text);
                    return self.progress.stop.store(true, Ordering::Relaxed);
                }
            }
        }
    }

    fn chunk(&self, from: u64, to: u64) -> Result<Chunk, String> {
        let mut chunk = Chunk { from, to, tally: Tally::default(), failure: None };
        let spare = self.events_max.saturating_mul(CHUNK);
        for seed in from..to {
            let events_max = spare.saturating_sub(chunk.tally.events).min(EVENTS_MAX);
            if self.until.is_some_and(|until| Instant::now() >= until) {
                chunk.to = seed;
                break;
            }
            let plan = self.runner.plan(seed);
            let judged = match self.audited {
                true => self.runner.audit(&plan)?,
                false => self.runner.run_until(&plan, events_max.max(self.events_max), self.until),
            };
            chunk.tally.enter(&judged.outcome);
            for (place, breach) in judged.breaches {
                let name = self.requirements.get(place).copied().unwrap_or_default();
                chunk.tally.violations.entry(name.into()).or_insert((0, seed)).0 += 1;
                let failure = Failure { seed, requirement: place, breach };
                chunk.failure = self.graver(chunk.failure, Some(failure));
            }
            if self.ends_with(chunk.failure.as_ref()) {
                chunk.to = seed + 1;
                break;
            }
        }
        Ok(chunk)
    }
}
