//! The crash-recovery semantics of one process and its disk, for message-passing runs.
//!
//! All engines share this definition: a step runs the handler, then stores its records one by one,
//! then sends its messages. A crash occurs between steps or interrupts one, and loses whatever was
//! not stored. The engine manages the messages in flight.

use quorate_kernel::engine::HandlerEvent;
use quorate_kernel::{
    Annotations, Bits, Domain, Effects, Group, Process, ProcessSet, Protocol, Randomness, RecordOf,
    ReleasedEffects, Stable, engine,
};

/// A crash in the middle of a step.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MidStepCrash {
    /// The number of steps that store or send something and complete before the crash.
    pub steps_before: u32,
    /// The maximum number of the interrupted step's records that reach the disk before the crash,
    /// counted from the first. `u32::MAX` means all of them.
    pub stored: u32,
    /// The processes that still get the interrupted step's messages, if all of its records were
    /// stored.
    pub reached: ProcessSet,
}

impl MidStepCrash {
    /// Creates a crash that strikes after a step has stored all its records, and lets its messages
    /// reach only the processes in `reached`.
    pub fn reaching(reached: ProcessSet) -> Self {
        Self { steps_before: 0, stored: u32::MAX, reached }
    }
}

/// What an engine supplies to a protocol's handler for one step: the process's id, the group size,
/// the configuration and a collector of trace annotations.
#[derive(Debug)]
pub struct StepEnvironment<'a, P: Protocol> {
    /// The id of the process that takes the step.
    pub me: Process,
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    /// The collector in which the handler notes, for traces and coverage, which protocol rules
    /// fired.
    pub annotations: &'a Annotations,
}

/// One process, which is up or down, together with its disk.
#[derive(Clone, Debug)]
pub struct ProcessHost<P: Protocol> {
    state: Option<P>,
    stable: P::Stable,
    /// All records on the process's simulated disk; `None` if only their combined effect is kept.
    disk: Option<Vec<RecordOf<P>>>,
    /// The number of records on the process's simulated disk.
    records: u32,
    /// True if a record has an error that will be detected when the process boots.
    damaged: bool,
}

impl<P: Protocol> ProcessHost<P> {
    /// Creates a host whose process has not booted. Set `keep_records` if the disk may lose records
    /// or suffer bit flips, which needs the individual records.
    pub fn new(config: &P::Config, keep_records: bool) -> Self {
        let disk = keep_records.then(Vec::new);
        Self { state: None, stable: P::initial_stable(config), disk, records: 0, damaged: false }
    }

    /// Returns the process's volatile state, or `None` if it is down.
    pub fn state(&self) -> Option<&P> {
        self.state.as_ref()
    }

    /// Returns true if the process has booted and has not crashed since.
    pub fn is_up(&self) -> bool {
        self.state.is_some()
    }

    /// Returns the stable storage as the process sees it.
    pub fn stable(&self) -> &P::Stable {
        &self.stable
    }

    /// Returns the number of records on the process's simulated disk.
    pub fn records(&self) -> u32 {
        self.records
    }

    /// Returns the records on the process's simulated disk, or an empty slice if they are not kept
    /// individually.
    pub fn disk(&self) -> &[RecordOf<P>] {
        self.disk.as_deref().unwrap_or_default()
    }

    /// Executes one step of the process: runs the handler for `event` and stores its records.
    /// `crash` may interrupt the step.
    ///
    /// Returns the messages, timers and outputs that may now take effect, or `None` if the crash
    /// came before all records were stored. After an interrupted step the process is down, and the
    /// caller may send only the messages to the processes in `crash.reached`.
    #[inline(always)]
    pub fn step<'e>(
        &mut self,
        env: &StepEnvironment<'_, P>,
        event: HandlerEvent<P>,
        effects: &'e mut Effects<P>,
        randomness: &mut dyn Randomness,
        crash: Option<&MidStepCrash>,
    ) -> Option<ReleasedEffects<'e, P>> {
        if let Some(crash) = crash {
            return self.step_until_crash(env, event, effects, randomness, crash);
        }
        self.handle(env, event, effects, randomness);
        self.store_all(effects)
    }

    /// Executes a step up to the point of a mid-step crash.
    #[cold]
    fn step_until_crash<'e>(
        &mut self,
        env: &StepEnvironment<'_, P>,
        event: HandlerEvent<P>,
        effects: &'e mut Effects<P>,
        randomness: &mut dyn Randomness,
        crash: &MidStepCrash,
    ) -> Option<ReleasedEffects<'e, P>> {
        let before = self.stable.clone();
        self.handle(env, event, effects, randomness);
        let mut torn = false;
        let (disk, records) = (&mut self.disk, &mut self.records);
        let mut kept = 0;
        let written = effects.store(|wanted| {
            kept = wanted.len().min(crash.stored as usize);
            torn = kept < wanted.len();
            if torn {
                self.stable = before;
                for record in &wanted[..kept] {
                    self.stable.apply(record);
                }
            }
            if let Some(disk) = disk {
                disk.extend_from_slice(&wanted[..kept]);
            }
            *records = records.saturating_add(kept as u32);
            if torn { Err(()) } else { Ok(()) }
        });
        self.state = None;
        written.ok()
    }

    #[inline(always)]
    fn handle(
        &mut self,
        env: &StepEnvironment<'_, P>,
        event: HandlerEvent<P>,
        effects: &mut Effects<P>,
        randomness: &mut dyn Randomness,
    ) {
        let who = (env.me, env.group, env.config);
        let (state, stable) = (&mut self.state, &mut self.stable);
        engine::step(who, state, event, stable, effects, randomness, env.annotations);
    }

    /// Stores all records of an uninterrupted step on the disk, and returns the messages, timers
    /// and outputs that may then take effect.
    #[inline]
    fn store_all<'e>(&mut self, effects: &'e mut Effects<P>) -> Option<ReleasedEffects<'e, P>> {
        let written = effects.store(|wanted| {
            if let Some(disk) = &mut self.disk {
                disk.extend_from_slice(wanted);
            }
            self.records = self.records.saturating_add(wanted.len() as u32);
            Ok::<(), ()>(())
        });
        written.ok()
    }

    /// Crashes the process between steps. A lossy disk also loses its last `lost_records` records.
    pub fn crash(&mut self, config: &P::Config, lost_records: u32) {
        self.state = None;
        if lost_records > 0 {
            self.records = self.records.saturating_sub(lost_records);
            let left = self.records as usize;
            if let Some(disk) = &mut self.disk {
                disk.truncate(left);
            }
            self.reload(config);
        }
    }

    /// Flips a bit of the process's volatile state. Returns false if the process is down or the
    /// state has no such bit.
    pub fn flip_state(&mut self, bit: u32, domain: Domain) -> bool {
        let state = self.state.as_mut().filter(|state| bit < state.bits(domain));
        state.map(|state| state.flip(bit, domain)).is_some()
    }

    /// Flips a bit of a record on the disk, which takes effect at the next restart. Returns false
    /// if there is no such record or bit, or if records are not kept individually.
    pub fn flip_record(&mut self, record: u32, bit: u32, domain: Domain) -> bool {
        let slot = self.disk.as_mut().and_then(|disk| disk.get_mut(record as usize));
        let flipped = slot.filter(|record| bit < record.bits(domain));
        flipped.map(|record| record.flip(bit, domain)).is_some()
    }

    /// Marks the disk as having a detectable error, which prevents the process from restarting.
    pub fn damage(&mut self) {
        self.damaged = true;
    }

    /// True if the process cannot boot because of a damaged record.
    pub fn is_damaged(&self) -> bool {
        self.damaged
    }

    /// Rebuilds stable storage by replaying the disk's records, as a restart does. Returns true if
    /// the result equals the running process's copy, or if records are not kept.
    pub fn reload(&mut self, config: &P::Config) -> bool {
        let Some(disk) = &self.disk else { return true };
        let mut stable = P::initial_stable(config);
        for record in disk {
            stable.apply(record);
        }
        let same = stable == self.stable;
        self.stable = stable;
        same
    }
}
