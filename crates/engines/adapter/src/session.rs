//! One running adapter with its table, and its first failure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use quorate_fuzzer::Random;

use crate::audit::{audit, compare};
use crate::connection::{Source, lock};
use crate::facts::Fact;
use crate::lines::{Effects, Event, Hello, Status};
use crate::table::{DOWN, Id, Naming, Table};

/// A running adapter. Each of its errors completes the sentence "the adapter ...".
pub struct Session {
    pub(crate) hello: Hello,
    table: Mutex<Table>,
    failure: OnceLock<String>,
    new_steps: AtomicU64,
    deadline: Option<Instant>,
    is_overdue: AtomicBool,
}

/// What the steps of a session have shown.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// The number of distinct steps.
    pub steps: u64,
    /// Whether every answer had a `state`.
    pub has_states: bool,
    /// The highest round of any node.
    pub last_round: u32,
    /// The names of the timers.
    pub timers: BTreeSet<String>,
    /// The number of keys of `agree`, by their part before the first slash.
    pub keys: BTreeMap<String, u64>,
    /// Whether some read has ended, and some index above 0 was reached.
    pub has_reads: bool,
    /// The number of steps in which the library has panicked, and the text of the first panic.
    pub panics: Option<(u64, String)>,
}

/// A step as a process takes it.
pub(crate) struct Transition {
    pub(crate) to: Id,
    pub(crate) status: Arc<Status>,
    pub(crate) effects: Arc<Effects>,
}

impl Session {
    /// Starts an adapter for a group of `n`. After the `deadline`, the engines get no new steps.
    ///
    /// # Errors
    /// If it does not answer `hello` as it should.
    pub fn open(
        source: &Source,
        n: u16,
        naming: Naming,
        deadline: Option<Instant>,
    ) -> Result<Arc<Self>, String> {
        let table = Table::open(source, n, naming)?;
        let (hello, failure, new_steps) = (table.hello.clone(), OnceLock::new(), 0.into());
        Ok(Arc::new(Self {
            hello,
            table: table.into(),
            failure,
            new_steps,
            deadline,
            is_overdue: false.into(),
        }))
    }

    /// Returns a step. Once the adapter has failed, only the known ones are left.
    pub(crate) fn step(&self, from: Id, event: Event) -> Option<Transition> {
        let mut table = lock(&self.table);
        let event = table.intern(event);
        let step = match table.steps.get(&(from, event)) {
            Some(known) => *known,
            None if self.failure.get().is_some() => return None,
            None if self.deadline.is_some_and(|deadline| Instant::now() > deadline) => {
                self.is_overdue.store(true, Relaxed);
                return None;
            }
            None => {
                self.new_steps.fetch_add(1, Relaxed);
                table.step(from, event).map_err(|why| self.failure.set(why)).ok()?
            }
        };
        let effects = Arc::clone(&table.effects[step.effects as usize]);
        Some(Transition { to: step.to, status: Arc::clone(table.status(step.to)), effects })
    }

    /// Returns the number of steps for which the adapter was asked since the last call.
    pub fn take_new_steps(&self) -> u64 {
        self.new_steps.swap(0, Relaxed)
    }

    /// Returns true if the deadline has kept a step from an engine, whose result is then void.
    pub fn is_overdue(&self) -> bool {
        self.is_overdue.load(Relaxed)
    }

    /// Checks that the adapter has answered each event.
    ///
    /// # Errors
    /// Its first failure. Whatever an engine has found since then is void.
    pub fn check(&self) -> Result<(), String> {
        self.failure.get().cloned().map_or(Ok(()), Err)
    }

    /// Repeats about so many `steps` after other histories, unless it is stopped. Returns how many.
    ///
    /// # Errors
    /// If the adapter has failed, or an answer differs. The text has the events that show it.
    pub fn audit(
        &self,
        steps: u64,
        seed: u64,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<u64, String> {
        self.check()?;
        audit(&mut lock(&self.table), steps, &mut Random::new(seed), is_stopped)
    }

    /// Audits the histories that another session has seen.
    ///
    /// # Errors
    /// See [`Session::audit`].
    pub fn audit_histories_of(&self, other: &Self) -> Result<(), String> {
        let (mut table, other) = (lock(&self.table), lock(&other.table));
        let inner = BTreeSet::from_iter(other.steps.keys().map(|(from, _)| *from));
        for (&(from, last), step) in &other.steps {
            if step.to == DOWN || !inner.contains(&step.to) {
                let events = other.history(from).into_iter().chain([last]);
                let events = events.map(|event| table.intern(other.events[event as usize].clone()));
                let history = Vec::from_iter(events);
                compare(&mut table, &history, 0)?;
            }
        }
        Ok(())
    }

    /// Returns what the steps so far have shown, without those that go beyond the `last_round`.
    pub fn coverage(&self, last_round: u32) -> Coverage {
        let table = lock(&self.table);
        let round = |state: Id| table.status(state).round.unwrap_or(0);
        let taken = || table.steps.values().filter(|step| round(step.to) <= last_round);
        let effects = BTreeSet::from_iter(taken().map(|step| step.effects as usize));
        let facts = || effects.iter().flat_map(|at| &table.effects[*at].facts);
        let named = facts()
            .filter_map(|fact| if let Fact::Agree(key, _) = fact { Some(key) } else { None });
        let mut keys = BTreeMap::new();
        for key in BTreeSet::from_iter(named) {
            *keys.entry(key.text.split('/').next().unwrap_or_default().into()).or_default() += 1;
        }
        let timers = table.statuses.iter().flat_map(|status| &status.timers);
        let panics = table.steps.values().filter(|step| step.to == DOWN).count() as u64;
        Coverage {
            steps: table.steps.len() as u64,
            has_states: table.states[1..].iter().all(|state| state.fingerprint.is_some()),
            last_round: taken().map(|step| round(step.to)).max().unwrap_or(0),
            timers: timers.map(|(name, _)| name.to_string()).collect(),
            keys,
            has_reads: facts().any(|fact| matches!(fact, Fact::End(..)))
                && facts().any(|fact| matches!(fact, Fact::Reach(1..))),
            panics: table
                .effects
                .iter()
                .find_map(|effect| Some((panics, effect.panic.clone()?.to_string()))),
        }
    }
}
