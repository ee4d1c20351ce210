//! Interns the local states and events of one protocol, and runs its handlers to compute their
//! transitions.

mod adversary_knowledge;
mod call_shapes;
mod cycle_detector;
mod equivariance;
mod fault_transitions;
mod fifo_delivery_matching;
pub(crate) mod final_report;
pub(crate) mod handler_execution;
mod idle_states;
mod initial_config_classes;
mod link_learning;
pub(crate) mod logged_interner;
mod obsolete_messages;
mod probabilistic_termination;
mod requirement_monitoring;
pub(crate) mod round_shift;
pub(crate) mod run_reconstruction;
mod search_coverage;
mod step_times;
pub(crate) mod symmetry_tables;
pub(crate) mod timer_names;
mod transition_system_impl;
mod twins;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use indexmap::IndexSet;
use quorate_kernel::engine::Step;
use quorate_kernel::{
    Action, Annotations, InputOf, ObservationsOf, OutputOf, Process, Protocol, RecordOf,
};
use quorate_simulator::NEVER;
use rustc_hash::{FxBuildHasher, FxHashMap};

use self::call_shapes::Shapes;
use self::cycle_detector::LocalCycleDetector;
use self::initial_config_classes::InitialConfigClasses;
use self::obsolete_messages::ObsoleteMessages;
use self::probabilistic_termination::add_probabilities;
use self::symmetry_tables::SymmetryTables;
use self::timer_names::TimerNames;
use super::model::learned_links::LearnedLinks;
use super::model::local_state_info::{LocalStateInfo, ProcessStatus};
use super::model::partial_order_moves::MacroStepCache;
use super::model::transition::{EventEndpoints, LocalTransition, ProcessFault};
use super::model::transition_table::TransitionTable;
use super::model::zone::Zones;
use super::question::scope::{Durations, NetworkQuestion, RequestQueue};
use crate::bit_flips::BitFlipEffectCache;

/// An interner whose ids start at 0.
pub(crate) type InternTable<T> = IndexSet<T, FxBuildHasher>;

/// The complete local state of one process, whether it is up, crashed or Byzantine.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LocalState<P: Protocol> {
    pub(crate) process: Process,
    /// The index of the first initial configuration that this process cannot distinguish from the
    /// actual one.
    pub(crate) initial_config: u16,
    pub(crate) state: ProcessState<P>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ProcessState<P: Protocol> {
    Up(RunningProcessState<P>),
    Down(DurableState<P>),
    /// The process has crashed permanently.
    Halted,
    Traitor,
    /// A Byzantine process in a protocol with signatures, with all messages that it has received.
    Eavesdropper(BTreeSet<P::Message>),
}

impl<P: Protocol> ProcessState<P> {
    /// Returns what the process has stored, unless it has halted or is Byzantine.
    pub(crate) fn durable(&self) -> Option<&DurableState<P>> {
        match self {
            Self::Up(up) => Some(&up.durable),
            Self::Down(durable) => Some(durable),
            Self::Halted | Self::Traitor | Self::Eavesdropper(_) => None,
        }
    }

    /// Returns the number of entries in the log that the process has stored.
    pub(crate) fn log_length(&self) -> usize {
        self.durable().map_or(0, |durable| quorate_kernel::Stable::log_length(&durable.stable))
    }
}

/// The state of a running process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RunningProcessState<P: Protocol> {
    pub(crate) state: P,
    /// The running timers. Most steps change none, so successive states share the set.
    pub(crate) timers: Arc<BTreeSet<P::Timer>>,
    /// Their durations in ticks in the order of setting, unless those are ignored. Of the timers of
    /// one step, the shortest is first.
    pub(crate) durations: Box<[(u64, P::Timer)]>,
    /// True if the process has never crashed, so that its initial requests precede its other
    /// events.
    pub(crate) never_crashed: bool,
    pub(crate) durable: DurableState<P>,
}

impl<P: Protocol> RunningProcessState<P> {
    /// Returns true if a shorter timer must fire before this one.
    fn is_behind(&self, timer: &P::Timer) -> bool {
        let at = self.durations.iter().position(|(_, running)| running == timer);
        at.is_some_and(|at| self.durations[..at].iter().any(|other| other.0 < self.durations[at].0))
    }
}

/// The part of a local state that survives a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct DurableState<P: Protocol> {
    pub(crate) stable: P::Stable,
    /// The individual records on the process's disk, tracked only if disks can lose records or
    /// suffer bit flips.
    pub(crate) disk: Vec<RecordOf<P>>,
    /// The number of requests that the process has handled.
    pub(crate) requests_done: u16,
    /// True if a record on the disk is corrupted in a way that the process will detect when it
    /// boots.
    pub(crate) damaged: bool,
}

/// An event at one process: a delivery, client request, timeout, crash, restart or bit flip.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ProcessEvent<P: Protocol> {
    Message {
        from: Process,
        to: Process,
        message: P::Message,
    },
    /// The process receives its next client request.
    Request {
        who: Process,
    },
    Timer {
        who: Process,
        timer: P::Timer,
    },
    Crash {
        who: Process,
        permanent: bool,
    },
    Restart {
        who: Process,
    },
    Flip {
        who: Process,
    },
    Interrupted {
        event: u32,
        permanent: bool,
    },
    Corrupted {
        event: u32,
    },
}

impl<P: Protocol> ProcessEvent<P> {
    /// Returns true if the event is a delivery or timeout, which can recur forever. Other events
    /// are bounded by counters.
    fn is_unbounded(&self) -> bool {
        matches!(self, Self::Message { .. } | Self::Timer { .. })
    }

    fn info(&self, events: &InternTable<Self>) -> EventEndpoints {
        let at = |who: &Process| EventEndpoints { from: who.0, to: who.0 };
        match self {
            Self::Message { from, to, .. } => EventEndpoints { from: from.0, to: to.0 },
            Self::Request { who }
            | Self::Timer { who, .. }
            | Self::Crash { who, .. }
            | Self::Restart { who }
            | Self::Flip { who } => at(who),
            Self::Interrupted { event, .. } | Self::Corrupted { event } => {
                events[*event as usize].info(events)
            }
        }
    }
}

/// An input, output, fault or state change that is recorded in a run's history, on which the
/// requirements are checked.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ObservableEvent<P: Protocol> {
    Input(InputOf<P>),
    Output(OutputOf<P>),
    Crashed,
    Restarted,
    /// The state change of a step, recorded only if state properties are checked.
    Step(Box<Step<P>>),
}

/// The interned local states, events and run histories of one search, shared by all workers. It
/// runs the protocol's handlers to compute transitions.
pub(crate) struct ProtocolInterner<'q, P: Protocol> {
    pub(crate) question: &'q NetworkQuestion<'q, P>,
    pub(crate) local_states: InternTable<LocalState<P>>,
    pub(crate) infos: Vec<Arc<LocalStateInfo>>,
    pub(crate) events: InternTable<ProcessEvent<P>>,
    pub(crate) event_infos: Vec<EventEndpoints>,
    /// The interned lists of observable events (inputs, outputs and faults) that one step records.
    /// Id 0 is the empty list.
    pub(crate) entries: InternTable<Vec<ObservableEvent<P>>>,
    /// The interned run histories (recorded inputs, outputs and faults), each with the logical time
    /// of the latest step that it has timestamped.
    pub(crate) observation_table: InternTable<(ObservationsOf<P>, u64)>,
    /// How many of those histories have been measured, and their size in bytes.
    counted_histories: Cell<(usize, u64)>,
    /// The transitions computed so far. Workers and the checks of reductions share them.
    pub(crate) table: TransitionTable,
    /// True if a step had more outcomes, or a Byzantine process more possible messages, than the
    /// checker enumerates.
    pub(crate) is_truncated: Cell<bool>,
    /// The time after which a step with many outcomes is truncated. A search may set it only if it
    /// reports `is_truncated`, and never needs the same tables again, as for a checkpoint.
    pub(crate) deadline: Option<Instant>,
    /// The work, in states, after which the test of one orbit gives up symmetry. A search may set
    /// it only if it never needs the same tables again.
    pub(crate) orbit_work_max: Option<u64>,
    pub(crate) annotations: Annotations,
    /// A cache of the effects of bit-flip patterns on encoded messages, states and records.
    pub(crate) flips: BitFlipEffectCache,
    /// The bits of the timers. Only if this is set does a transition have the footprint of its
    /// step.
    pub(crate) timer_names: Option<RefCell<TimerNames<P::Timer>>>,
    /// True if disks are modelled record by record.
    pub(crate) tracks_records: bool,
    /// Detects whether infinite runs are possible.
    pub(crate) cycle_detector: LocalCycleDetector,
    /// The bit set of requirements whose result was seen to depend on whether the run is complete.
    pub(crate) liveness_requirements: u64,
    /// True if some delivery or timeout has more than one transition, because of random choices or
    /// coin tosses.
    pub(crate) is_randomised: bool,
    /// The symmetry generators in use, and the images of interned values under them.
    pub(crate) symmetry_tables: SymmetryTables,
    /// The cached results and soundness checks for dropping messages that can no longer affect
    /// their receiver.
    pub(crate) obsolete: ObsoleteMessages,
    /// The classes of initial configurations that each process cannot distinguish.
    pub(crate) config_classes: InitialConfigClasses,
    /// The moves under partial-order reduction that workers have computed so far.
    pub(crate) moves_cache: MacroStepCache,
    /// The approximate size in bytes of the cached moves of the partial-order reduction.
    pub(crate) moves_cache_bytes: u64,
    /// What is known about the links, during a pass of a search with persistent sets.
    pub(crate) learned_links: Option<Arc<LearnedLinks>>,
    /// The local states and events with indices in place of the numbers of their calls.
    shapes: Shapes<P>,
    zones: Zones,
}

impl<'q, P: Protocol> ProtocolInterner<'q, P> {
    pub(crate) fn new(question: &'q NetworkQuestion<'q, P>) -> Self {
        let mut entries = InternTable::default();
        entries.insert(Vec::new());
        Self {
            question,
            local_states: InternTable::default(),
            infos: Vec::new(),
            events: InternTable::default(),
            event_infos: Vec::new(),
            entries,
            observation_table: InternTable::default(),
            counted_histories: Cell::default(),
            table: TransitionTable::default(),
            is_truncated: Cell::new(false),
            deadline: None,
            orbit_work_max: None,
            annotations: Annotations::new(false).with_mutation(question.scope.mutation),
            flips: BitFlipEffectCache::default(),
            timer_names: None,
            tracks_records: question.scope.lossy_disks || question.scope.flips > 0,
            cycle_detector: LocalCycleDetector::default(),
            liveness_requirements: 0,
            is_randomised: false,
            symmetry_tables: SymmetryTables::default(),
            obsolete: ObsoleteMessages::default(),
            config_classes: InitialConfigClasses::of(question),
            moves_cache: MacroStepCache::default(),
            moves_cache_bytes: 0,
            learned_links: None,
            shapes: Shapes::default(),
            zones: Zones::default(),
        }
    }

    /// Returns the numbers of interned local states, events, lists of observable events, and run
    /// histories.
    pub(crate) fn sizes(&self) -> [usize; 4] {
        [
            self.local_states.len(),
            self.events.len(),
            self.entries.len(),
            self.observation_table.len(),
        ]
    }

    /// Discards everything interned since the tables had these sizes.
    pub(crate) fn truncate(
        &mut self,
        [local_states, events, entries, observation_table]: [usize; 4],
    ) {
        self.local_states.truncate(local_states);
        self.infos.truncate(local_states);
        self.events.truncate(events);
        self.event_infos.truncate(events);
        self.entries.truncate(entries);
        self.observation_table.truncate(observation_table);
    }

    pub(crate) fn info_of(&self, local_state: u32) -> Arc<LocalStateInfo> {
        Arc::clone(&self.infos[local_state as usize])
    }

    pub(crate) fn receiver(&self, event: u32) -> u16 {
        self.event_infos[event as usize].to
    }

    pub(crate) fn intern_event(&mut self, event: ProcessEvent<P>) -> u32 {
        let (number, new) = self.events.insert_full(event);
        if new {
            self.event_infos.push(self.events[number].info(&self.events));
        }
        number as u32
    }

    /// Returns the request queue of the process in a local state.
    pub(crate) fn requests(&self, local_state: &LocalState<P>) -> &'q RequestQueue<InputOf<P>> {
        &self.question.initial_configs[usize::from(local_state.initial_config)].requests
            [local_state.process.index()]
    }

    /// Returns the run-wide number of a process's next request in the given initial configuration.
    pub(crate) fn next_request(&self, local_state: u32, initial_config: usize) -> Option<u32> {
        let local_state = &self.local_states[local_state as usize];
        let ProcessState::Up(up) = &local_state.state else { return None };
        let (_, all) =
            &self.question.initial_configs[initial_config].requests[local_state.process.index()];
        all.get(usize::from(up.durable.requests_done)).map(|(number, _)| *number)
    }

    pub(crate) fn intern_state(&mut self, local_state: LocalState<P>) -> u32 {
        if let Some(number) = self.local_states.get_index_of(&local_state) {
            return number as u32;
        }
        let info = self.summarise(&local_state);
        self.infos.push(Arc::new(info));
        self.local_states.insert_full(local_state).0 as u32
    }

    fn summarise(&mut self, local_state: &LocalState<P>) -> LocalStateInfo {
        let mut info = LocalStateInfo {
            status: ProcessStatus::Down,
            timers: Box::default(),
            durations: Box::default(),
            actions: Box::default(),
            request: None,
            request_first: false,
            crash_stop: false,
            is_twin: false,
            is_eavesdropper: false,
            lies: Box::default(),
            faults: Box::default(),
            round: 0,
            awaited_replies: None,
        };
        let who = local_state.process;
        match &local_state.state {
            ProcessState::Up(up) => {
                let (initial_count, all) = self.requests(local_state);
                let more = usize::from(up.durable.requests_done) < all.len();
                info.status = ProcessStatus::Up;
                let initial_config =
                    &self.question.initial_configs[usize::from(local_state.initial_config)];
                info.is_twin = self.is_twin(local_state);
                info.crash_stop = info.is_twin || initial_config.crash_stop.contains(who);
                info.request_first = up.never_crashed
                    && up.durable.requests_done < *initial_count
                    && !info.crash_stop;
                info.round = quorate_kernel::engine::round_of(&up.state);
                info.awaited_replies = up.state.awaited_replies(who, self.question.config);
                info.request = more.then(|| self.intern_event(ProcessEvent::Request { who }));
                self.summarise_timers(who, up, &mut info);
                if self.may_fail(local_state) {
                    info.faults = self.fault_events(who);
                }
                if self.question.scope.twin_copies == 0 && !P::is_signed(self.question.config) {
                    info.lies = self.lies_to(who, &up.state, local_state.initial_config);
                }
            }
            ProcessState::Down(_) if self.question.scope.roles.may_restart(who) => {
                let restart = self.intern_event(ProcessEvent::Restart { who });
                info.faults = [(ProcessFault::Restart, restart)].into();
            }
            ProcessState::Down(_) | ProcessState::Halted => {}
            ProcessState::Traitor => info.status = ProcessStatus::Traitor,
            ProcessState::Eavesdropper(_) => {
                info.status = ProcessStatus::Up;
                (info.is_eavesdropper, info.crash_stop) = (true, true);
            }
        }
        info
    }

    fn summarise_timers(
        &mut self,
        who: Process,
        up: &RunningProcessState<P>,
        info: &mut LocalStateInfo,
    ) {
        let mut event =
            |timer: &P::Timer| self.intern_event(ProcessEvent::Timer { who, timer: timer.clone() });
        info.timers = up
            .timers
            .iter()
            .filter(|timer| P::as_action(timer).is_none())
            .map(&mut event)
            .collect();
        let action =
            |timer| Some(Action { fairness: P::as_action(timer)?.fairness, id: event(timer) });
        info.actions = up.timers.iter().filter_map(action).collect();
        info.durations = up
            .durations
            .iter()
            .map(|(ticks, timer)| (event(timer), NEVER.min(*ticks) as i64))
            .collect();
    }

    fn has_durations(&self) -> bool {
        self.question.scope.durations != Durations::Ignored
    }

    /// Returns false for a twin, and for a process in a role that never fails.
    fn may_fail(&self, local_state: &LocalState<P>) -> bool {
        local_state.process.0 < self.question.group.n
            && self.question.scope.roles.may_crash(local_state.process)
            && !self.is_twin(local_state)
    }

    fn fault_events(&mut self, who: Process) -> Box<[(ProcessFault, u32)]> {
        let scope = &self.question.scope;
        let mut all = Vec::new();
        if scope.crashes > 0 {
            all.push((
                ProcessFault::Crash,
                self.intern_event(ProcessEvent::Crash { who, permanent: false }),
            ));
            all.push((
                ProcessFault::PermanentCrash,
                self.intern_event(ProcessEvent::Crash { who, permanent: true }),
            ));
        }
        if scope.flips > 0 {
            all.push((ProcessFault::Flip, self.intern_event(ProcessEvent::Flip { who })));
        }
        all.into()
    }

    pub(crate) fn entries_of(&self, entry: u32) -> &[ObservableEvent<P>] {
        &self.entries[entry as usize]
    }

    pub(crate) fn intern_entries(&mut self, entries: Vec<ObservableEvent<P>>) -> u32 {
        if entries.is_empty() { 0 } else { self.entries.insert_full(entries).0 as u32 }
    }

    /// Returns the possible transitions of a process's first boot in an initial configuration.
    pub(crate) fn first_boot(&mut self, who: Process, initial_config: u16) -> Vec<LocalTransition> {
        let boots = self.boots(who, initial_config);
        self.add_state_changes(None, boots)
    }

    fn boots(&mut self, who: Process, initial_config: u16) -> Vec<LocalTransition> {
        let initial_config = self.config_classes.representative(who, initial_config);
        let silent = match self.question.identity(initial_config, who) {
            Some(name) => {
                let traitors = &self.question.initial_configs[usize::from(initial_config)].traitors;
                traitors.contains(name) && self.question.scope.twin_copies == 0
            }
            None => true,
        };
        if silent {
            let state = if who.index() < self.question.group.size() {
                self.initial_traitor_state()
            } else {
                ProcessState::Traitor
            };
            let local_state = self.intern_state(LocalState { process: who, initial_config, state });
            return vec![LocalTransition { local_state, ..LocalTransition::default() }];
        }
        let durable = DurableState {
            stable: P::initial_stable(self.question.config),
            disk: Vec::new(),
            requests_done: 0,
            damaged: false,
        };
        self.booted(who, initial_config, durable, Vec::new())
    }

    /// Returns the range in `table` of the transitions of an event in a local state. The handlers
    /// are executed only the first time.
    pub(crate) fn transition_range(&mut self, local_state: u32, event: u32) -> (u32, u32) {
        self.table.range(local_state, event).unwrap_or_else(|| {
            let transitions = self.distinct_transitions(local_state, event);
            self.table.insert(local_state, event, transitions)
        })
    }

    /// Returns the distinct transitions of an event in a local state, summing the probabilities of
    /// duplicates.
    pub(crate) fn distinct_transitions(&mut self, from: u32, number: u32) -> Vec<LocalTransition> {
        let (local_state, event) =
            (self.local_states[from as usize].clone(), self.events[number as usize].clone());
        let mut transitions: Vec<LocalTransition> = Vec::new();
        let all = self.raw_transitions(from, &local_state, &event);
        let all = self.add_state_changes(Some((&local_state, &event)), all);
        if all.len() < 2 {
            return all;
        }
        let mut indices = FxHashMap::default();
        for transition in all {
            let LocalTransition { local_state, sends, entry, tosses, fired_rules, details, .. } =
                &transition;
            let key = (
                *local_state,
                sends.clone(),
                *entry,
                tosses.clone(),
                *fired_rules,
                details.draws.clone(),
                details.idleness,
                // In a proof for all ballots, outcomes with the same result may still need
                // different owners of the current ballot, or write different variables of another
                // part.
                details.footprint,
            );
            let index = *indices.entry(key).or_insert(transitions.len());
            match transitions.get_mut(index) {
                None => transitions.push(transition),
                Some(known) => {
                    known.details.has_records |= transition.details.has_records;
                    known.details.probability =
                        add_probabilities(known.details.probability, transition.details.probability)
                }
            }
        }
        transitions
    }

    /// Passes the transitions of a delivery or timeout to the detector that tests whether infinite
    /// runs can exist.
    pub(crate) fn record_cycle_edges(&mut self, local_state: u32, event: u32, range: (u32, u32)) {
        let kind = &self.events[event as usize];
        if !kind.is_unbounded() {
            return;
        }
        let timer = matches!(kind, ProcessEvent::Timer { .. });
        let transitions = self.table.get(range);
        let is_random = |transition| {
            let draws = &self.table.effects_of(transition).details.draws;
            draws.is_empty() || draws.iter().any(|(_, is_random)| *is_random)
        };
        self.is_randomised |= transitions.len() > 1 && transitions.iter().any(is_random);
        for transition in transitions {
            let (edge, effects) =
                ((local_state, transition.next), self.table.effects_of(transition));
            self.cycle_detector.add_transition(edge, (event, timer), &effects.sends);
        }
    }
}
