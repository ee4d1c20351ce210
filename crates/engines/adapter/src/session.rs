//! One running adapter with its table, and its first failure.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use quorate_fuzzer::Random;
use quorate_kernel::Process;

use crate::audit::{audit, compare, compare_tables};
use crate::connection::{Source, lock};
use crate::coverage::Coverage;
use crate::facts::{Judged, Occasion};
use crate::lines::{Effects, Event, Hello, Status, TimedEvent};
use crate::table::{DOWN, Id, Naming, Table};
use crate::time::{Durations, Time};
use crate::transcript::{Exchange, exchanges};

/// A running adapter. Each of its errors completes the sentence "the adapter ...".
pub struct Session {
    pub(crate) hello: Hello,
    table: Mutex<Table>,
    failure: OnceLock<String>,
    new_steps: AtomicU64,
    /// How many of the new steps were idle.
    idle_steps: AtomicU64,
    has_ended_hold: AtomicBool,
    deadline: Option<Instant>,
    is_overdue: AtomicBool,
    /// The calls other than commands that have succeeded in any run.
    successes: Mutex<BTreeSet<Occasion>>,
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
            idle_steps: 0.into(),
            has_ended_hold: false.into(),
            deadline,
            is_overdue: false.into(),
            successes: Mutex::default(),
        }))
    }

    /// Returns a step. Once the adapter has failed, only the known ones are left.
    pub(crate) fn step(&self, from: Id, event: TimedEvent) -> Option<Transition> {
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
                let step = table.step(from, event).map_err(|why| self.failure.set(why)).ok()?;
                self.idle_steps.fetch_add(table.is_idle(from, event, step).into(), Relaxed);
                step
            }
        };
        if let Some(journal) = &mut table.journal {
            journal.push((from, event));
        }

        let effects = Arc::clone(&table.effects[step.effects as usize]);
        Some(Transition { to: step.to, status: Arc::clone(table.status(step.to)), effects })
    }

    /// Calls `simulate`, which must make one run, and returns its result with the lines by which an
    /// adapter alone repeats that run.
    ///
    /// # Errors
    /// If the adapter fails.
    pub fn transcribe<T>(
        &self,
        simulate: impl FnOnce() -> T,
    ) -> Result<(T, Vec<Exchange>), String> {
        lock(&self.table).journal = Some(Vec::new());
        let result = simulate();

        let mut table = lock(&self.table);
        let steps = table.journal.take().unwrap_or_default();
        self.check()?;
        Ok((result, exchanges(&mut table, &steps)?))
    }

    pub(crate) fn note_success(&self, occasion: Occasion) {
        lock(&self.successes).insert(occasion);
    }

    pub(crate) fn has_succeeded(&self, occasion: &Occasion) -> bool {
        lock(&self.successes).contains(occasion)
    }

    /// Returns the number of steps for which the adapter was asked since the last call.
    pub fn take_new_steps(&self) -> u64 {
        self.new_steps.swap(0, Relaxed)
    }

    /// Returns how many of the new steps since the last call were idle: a timer fired, and the node
    /// sent nothing and changed only its timers.
    pub fn take_idle_steps(&self) -> u64 {
        self.idle_steps.swap(0, Relaxed)
    }

    pub(crate) fn note_end_of_hold(&self) {
        self.has_ended_hold.store(true, Relaxed);
    }

    /// Returns true if a hold has expired or was released in any run.
    pub fn has_ended_hold(&self) -> bool {
        self.has_ended_hold.load(Relaxed)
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
                let theirs = Vec::from_iter(other.history(from).into_iter().chain([last]));
                let events =
                    theirs.iter().map(|at| table.intern(other.events[*at as usize].clone()));
                let history = Vec::from_iter(events);
                compare(&mut table, &history, 0)?;
                compare_tables((&table, &history), (&other, &theirs))?;
            }
        }
        Ok(())
    }

    /// Returns what the steps so far have shown, without those that go beyond the `last_round`.
    pub fn coverage(&self, last_round: u32) -> Coverage {
        Coverage::of(&lock(&self.table), last_round)
    }

    /// Returns what a node says about itself at its first boot, if the first group has `n` members.
    pub(crate) fn first_status(&self, me: Process, n: u16) -> Arc<Status> {
        let clock = self.hello.reads_clock.then_some(Time::default());
        let schedule = self.hello.schedules.map(|_| 0);
        let event = Event::Boot { me, n, disk: None, schedule };
        let boot = self.step(DOWN, TimedEvent { clock, event });
        boot.map(|boot| boot.status).unwrap_or_default()
    }

    /// Returns the liveness that the adapter asks for, by the first boot of p0 among `n` members or
    /// by any answer so far: progress if it names the members or has a lease, and convergence if it
    /// states a fact that may change. Panics count too.
    pub fn usual_liveness(&self, n: u16) -> Judged {
        let status = self.first_status(Process(0), n);
        let coverage = self.coverage(u32::MAX);
        // A lock without a lease stays taken once its holder has crashed, and is meant to. A key
        // that nodes take without a call is that of an election, which must go on.
        let has_lease =
            self.holds_keys() && (!self.has_calls() || !self.durations().holds.is_empty());
        Judged {
            progress: has_lease || (self.has_calls() && self.names_members(n)),
            converges: !status.now.is_empty() || coverage.changing_facts > 0,
            panics: true,
        }
    }

    /// Returns true if the first boot of p0 among `n` members, or any answer so far, has named the
    /// members.
    pub fn names_members(&self, n: u16) -> bool {
        !self.first_status(Process(0), n).members.is_empty()
            || lock(&self.table).statuses.iter().any(|status| !status.members.is_empty())
    }

    /// Returns true if any answer so far has had a line `holds`.
    pub fn holds_keys(&self) -> bool {
        lock(&self.table).statuses.iter().any(|status| !status.holds.is_empty())
    }

    /// Returns the durations of the timers and holds in all steps so far.
    pub fn durations(&self) -> Durations {
        lock(&self.table).durations()
    }

    /// Returns true if the adapter wants the reading of a node's clock with each event.
    pub fn reads_clock(&self) -> bool {
        self.hello.reads_clock
    }

    /// Returns true if each boot takes one of several schedules. Those are a sample of the orders
    /// in which a node can do its own concurrent work.
    pub fn has_schedules(&self) -> bool {
        self.hello.schedules.is_some()
    }

    /// Returns true if clients can ask the library for something.
    pub fn has_calls(&self) -> bool {
        !self.hello.calls.is_empty()
    }

    /// Returns true if each timer of the library runs for just its duration, whatever arrives.
    pub fn has_exact_durations(&self) -> bool {
        self.hello.has_exact_durations
    }
}
