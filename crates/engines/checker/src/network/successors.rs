//! The next-state relation: generates the successors of a global state.

pub(crate) mod byzantine_eavesdropping;
mod deadlock;
mod gst;
mod late_crashes;
mod message_edits;
pub(crate) mod partial_order_reduction;
mod persistent_sets;
mod prompt_callers;
pub(crate) mod sink;
mod step_application;
mod timely;
mod unreduced_events;

use std::sync::Arc;
use std::time::Instant;

use rustc_hash::FxHashMap;

use self::message_edits::{MessageSet, Reachability};
use self::persistent_sets::PersistentSetCache;
use self::sink::SuccessorSink;
use super::global_state_encoding::call_fingerprints::CallCanonicaliser;
use super::global_state_encoding::orbit_fingerprints::OrbitCanonicaliser;
use super::global_state_encoding::{
    BoundUsage, EncodedGlobalState, HEADER_WORDS, LinkSemantics, ProcessMasks, bit, members,
    processes,
};
use super::model::fingerprint::Fingerprint;
use super::model::partial_order_moves::MacroStepCache;
use super::model::reductions::Reductions;
use super::model::step::{Step, StepKind};

use super::model::transition::{LOSABLE, RunStatus};
use super::model::worker_tables::WorkerTransitionCache;
use super::model::zone::Zone;
use super::question::bounds_hit::BoundsHit;
use super::question::scope::{Durations, SearchScope};
use super::question::symmetry::SymmetryClasses;
use crate::inputs_and_results::{SearchProgress, StopReason};

/// The facts about a state that expanding it reveals, besides its successors.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StateExpansionResult {
    /// If a run may end in this state, the id of its history of inputs and outputs, and the run
    /// status, on which to check the requirements.
    pub(crate) end: Option<(u32, RunStatus)>,
    /// The search bounds that disabled an otherwise possible step from this state.
    pub(crate) cut_off: BoundsHit,
}

/// One worker's generator of successor states, with its caches and scratch buffers.
pub(crate) struct SuccessorGenerator<'s> {
    pub(crate) tables: WorkerTransitionCache<'s>,
    pub(crate) scope: &'s SearchScope,
    pub(crate) n: usize,
    pub(crate) base: SourceStateContext,
    /// The messages of the state being expanded, if they form a set.
    in_flight: MessageSet,
    /// The number of messages on each FIFO link, indexed by sender and then receiver.
    queue_lengths: Vec<u32>,
    /// For each process, the indices of the in-flight messages to it. Only reductions need them.
    inboxes: Vec<Vec<u32>>,
    /// The indices of the in-flight messages that are obsolete already, as in an initial state.
    obsolete: Vec<u32>,
    out: Vec<u32>,
    /// The indices of the in-flight messages that the current step delivers or skips, in increasing
    /// order.
    consumed: Vec<u32>,
    /// The changes to the messages in all deltas of the state that was expanded last.
    pub(crate) edits: Vec<u32>,
    /// This worker's cache of each process's moves under partial-order reduction.
    pub(crate) moves_cache: MacroStepCache,
    /// A scratch buffer for one process's key into the partial-order reduction's cache.
    moves_key: Vec<u32>,
    /// What chooses the processes that move, if this pass of the search does that.
    persistent_sets: Option<PersistentSetCache>,
    /// True when computing probabilities. Deliveries are then deferred only if no probability
    /// changes.
    pub(crate) is_probabilistic: bool,
    /// The canonicaliser for symmetry reduction, if that is enabled.
    pub(crate) orbits: Option<OrbitCanonicaliser>,
    /// The canonicaliser for the numbers of calls, if states may differ in those.
    calls: Option<CallCanonicaliser>,
    reductions: Reductions,
    /// For a history and a set of processes that are down, whether further crashes can violate a
    /// requirement that the history does not violate.
    harmful_crashes: FxHashMap<(u32, u64), bool>,
    /// For a local state of a caller and one of its events, whether no requirement sees its steps.
    invisible: FxHashMap<(u32, u32), bool>,
    /// The mask of the fingerprint bits that are stored.
    pub(crate) mask: Fingerprint,
    /// True if messages that can no longer affect their receiver are removed from the network.
    pub(crate) drops_obsolete: bool,
    /// The stop flags and deadline to poll, even while expanding a single state.
    pub(crate) watch: Option<(&'s SearchProgress, Option<Instant>)>,
    /// The reason why an expansion was interrupted. If set, some successors were not generated.
    pub(crate) stopped: Option<StopReason>,
    moves: u32,
    /// For sets of local states of correct processes, whether their timers change nothing. It is
    /// `None` unless freedom from deadlock is required.
    idle: Option<FxHashMap<Box<[u32]>, bool>>,
    /// The events for which it is too early in the state that is being expanded. Their handlers are
    /// not called, so that they do not count as covered.
    early: Vec<u32>,
    /// The largest zones that were offered with each state, if smaller ones are to be left out.
    pub(crate) passed: Option<FxHashMap<Fingerprint, Vec<Arc<Zone>>>>,
}

/// The number of successor moves generated between two checks of the deadline and the stop flags.
const POLL_INTERVAL: u32 = 1 << 12;

/// Data about the state being expanded that all of its successors share.
#[derive(Clone, Copy)]
pub(crate) struct SourceStateContext {
    pub(crate) fingerprint: Fingerprint,
    pub(crate) masks: ProcessMasks,
    pub(crate) links: LinkSemantics,
    pub(crate) usage: BoundUsage,
    pub(crate) cut_off: BoundsHit,
    /// The words between the local states and the messages.
    pub(crate) header: [u32; HEADER_WORDS],

    /// True if a crashed process may still restart.
    pub(crate) restarts_left: bool,
    pub(crate) reachability: Reachability,
    /// True if steps update the counts of how often timers were overtaken.
    pub(crate) counts_overtakes: bool,
    /// True if timers and messages keep to their durations now.
    pub(crate) is_timely: bool,
    /// Whether a process may crash now, and whether that crash would be permanent.
    pub(crate) crash: (bool, bool),
}

/// A step, with the deliveries that partial-order reduction has deferred until it.
pub(crate) struct Move<'m> {
    /// The deferred deliveries. They change only the receiver's volatile state.
    deferred: &'m [Step],
    /// The bit set of protocol rules that the deferred deliveries fire.
    fired_rules: u64,
    step: Step,
}

impl Move<'_> {
    fn of(step: Step) -> Self {
        Self { deferred: &[], fired_rules: 0, step }
    }
}

/// The kinds of obligatory event that are pending in a state.
#[derive(Clone, Copy, Default)]
pub(crate) struct PendingEventKinds {
    pub(crate) messages: bool,
    pub(crate) requests: bool,
    pub(crate) timers: bool,
}

impl<'s> SuccessorGenerator<'s> {
    pub(crate) fn new(tables: WorkerTransitionCache<'s>, scope: &'s SearchScope, n: usize) -> Self {
        let base = SourceStateContext {
            fingerprint: 0,
            masks: ProcessMasks::default(),
            links: LinkSemantics::of(scope, false),
            usage: BoundUsage::default(),
            cut_off: BoundsHit::default(),
            header: [0; HEADER_WORDS],

            restarts_left: false,
            reachability: Reachability::default(),
            counts_overtakes: false,
            is_timely: false,
            crash: (false, false),
        };
        let drops_obsolete = tables.system().drops_obsolete();
        let idle = tables.system().judges_deadlock().then(FxHashMap::default);
        let persistent_sets = tables.system().learned_links().map(PersistentSetCache::new);
        // The search for fair cycles shares the tables, and needs every run.
        let reductions =
            if scope.reduce_order { tables.system().reductions() } else { Reductions::default() };
        Self {
            tables,
            scope,
            n,
            base,
            in_flight: MessageSet::default(),
            queue_lengths: vec![0; n * n],
            inboxes: vec![Vec::new(); n],
            obsolete: Vec::new(),
            out: Vec::new(),
            consumed: Vec::new(),
            edits: Vec::new(),
            moves_cache: MacroStepCache::default(),
            moves_key: Vec::new(),
            persistent_sets,
            is_probabilistic: false,
            orbits: None,
            calls: None,
            reductions,
            harmful_crashes: FxHashMap::default(),
            invisible: FxHashMap::default(),
            mask: Fingerprint::MAX,
            drops_obsolete,
            watch: None,
            stopped: None,
            moves: 0,
            idle,
            early: Vec::new(),
            passed: None,
        }
    }

    /// Enables the reductions that merge equivalent states, and truncates fingerprints to the bits
    /// of `mask`.
    pub(crate) fn with_symmetry(
        mut self,
        mask: Fingerprint,
        symmetry: &'s SymmetryClasses,
    ) -> Self {
        self.mask = mask;
        self.orbits = (!symmetry.is_none()).then(|| OrbitCanonicaliser::new(symmetry, self.n));
        self.calls = self.reductions.ignores_call_numbers.then(CallCanonicaliser::default);
        self
    }

    /// Passes every successor of a state to `sink`.
    pub(crate) fn expand(
        &mut self,
        words: &[u32],
        fingerprint: Fingerprint,
        sink: &mut impl SuccessorSink,
    ) -> StateExpansionResult {
        let state = EncodedGlobalState { words, n: self.n };
        self.enter(state, fingerprint);
        if self.base.is_timely {
            self.expand_timely(state, sink)
        } else if self.reductions.has_prompt_callers && self.persistent_sets.is_none() {
            self.expand_with_prompt_callers(state, sink)
        } else {
            self.expand_untimed(state, sink)
        }
    }

    #[inline(always)]
    fn expand_untimed(
        &mut self,
        state: EncodedGlobalState<'_>,
        sink: &mut impl SuccessorSink,
    ) -> StateExpansionResult {
        let SourceStateContext { masks, links, usage, .. } = self.base;
        let may_reduce = self.scope.reduce_order && masks.eavesdroppers == 0;
        let is_reduced = may_reduce && !links.fifo && !usage.after_gst && !self.base.is_timely;
        if is_reduced || self.drops_obsolete || self.persistent_sets.is_some() {
            self.fill_inboxes(state);
        }
        if masks.eavesdroppers != 0 && self.overhear(state, sink) {
            return StateExpansionResult { end: None, cut_off: self.base.cut_off };
        }
        let is_first = |at: &usize| self.tables.state_info(state.local_states()[*at]).request_first;
        if let Some(at) = processes(masks.up & masks.request_first, state.n).find(is_first) {
            self.requests(state, at, sink);
            self.faults(state, at, sink);
            return StateExpansionResult { end: None, cut_off: self.base.cut_off };
        }
        // Persistent sets rely on every message to arrive, which a crashed sender's need not.
        let may_choose = self.persistent_sets.is_some() && masks.down == 0;
        if may_choose && self.expand_persistent_set(state, sink) {
            // A persistent set has no crash. Those that end a run are tried in every state.
            for at in members(masks.up & masks.has_faults) {
                self.faults(state, at, sink);
            }
            return StateExpansionResult { end: None, cut_off: self.base.cut_off };
        }
        let pending = match is_reduced {
            true => self.expand_reduced(state, sink),
            false => self.expand_each_event(state, sink),
        };
        if !usage.after_gst {
            for at in members(masks.down) {
                self.faults(state, at, sink);
            }
            self.losses(state, sink);
            self.gst_steps(state, is_reduced, sink);
        }
        let may_end = !pending.messages
            && !pending.requests
            && self.scope.tolerates(masks.down, 0)
            && (usage.after_gst || !self.scope.has_gst);
        let end = match (may_end, pending.timers) {
            (true, false) => self.end_of_run(state),
            (true, true) if self.idle.is_some() => self.end_if_idle(state, is_reduced, sink),
            _ => None,
        };
        StateExpansionResult { end, cut_off: self.base.cut_off }
    }

    /// Returns what is checked if a run ends in this state, unless a fair action is enabled.
    fn end_of_run(&mut self, state: EncodedGlobalState<'_>) -> Option<(u32, RunStatus)> {
        let mut terminal = true;
        for at in processes(self.base.masks.has_request & !self.base.masks.crash_stop, self.n) {
            let actions = &self.tables.state_info(state.local_states()[at]).actions;
            if actions.iter().any(|action| action.is_fair()) {
                return None;
            }
            terminal &= actions.is_empty();
        }
        Some((state.observations(), RunStatus { terminal, ..self.status(state, true) }))
    }

    /// Computes the data that all successors of a state share.
    fn enter(&mut self, state: EncodedGlobalState<'_>, fingerprint: Fingerprint) {
        let usage = state.usage();
        let mut masks = ProcessMasks::of(state, &mut self.tables);
        if usage.after_gst {
            // Nothing fails after GST, so the crash-stop processes have already halted.
            masks.up &= !masks.crash_stop | masks.traitors;
        }
        let links = LinkSemantics::of(self.scope, usage.after_gst);
        let restarts_left = self.scope.restarts > usage.restarts && !usage.after_gst;
        // Messages to a process that is down wait for its restart, and need not arrive.
        let reachability = Reachability {
            kept: if restarts_left { masks.up | !masks.traitors } else { masks.up },
            losable: if links.lossy { u64::MAX } else { !masks.up | masks.crash_stop },
        };
        self.base = SourceStateContext {
            fingerprint,
            masks,
            links,
            usage,
            cut_off: BoundsHit::default(),
            header: state.header(),

            restarts_left,
            reachability,
            counts_overtakes: usage.after_gst && self.scope.timer_ratio.is_some(),
            is_timely: self.scope.durations == Durations::Exact
                && usage.after_gst == self.scope.has_gst,
            crash: (false, false),
        };
        self.base.crash = self.crashes();
        self.edits.clear();
        self.tables.learn_events(state.messages());
        if links.fifo {
            self.queue_lengths.fill(0);
            for on in state.messages().iter().map(|message| self.tables.known_event(*message)) {
                self.queue_lengths[usize::from(on.from) * self.n + usize::from(on.to)] += 1;
            }
        } else if links.duplicates {
            self.in_flight.fill(state.messages());
        }
    }

    /// Groups the in-flight messages by receiver, and finds the obsolete ones.
    fn fill_inboxes(&mut self, state: EncodedGlobalState<'_>) {
        self.inboxes.iter_mut().for_each(Vec::clear);
        self.obsolete.clear();
        for (index, message) in state.messages().iter().enumerate() {
            let to = usize::from(self.tables.known_event(*message).to);
            self.inboxes[to].push(index as u32);
            if self.drops_obsolete && self.tables.is_obsolete(state.local_states()[to], *message) {
                self.obsolete.push(index as u32);
            }
        }
    }

    /// Polls the stop flags and the deadline, and returns true if the search must stop.
    pub(crate) fn must_stop(&mut self) -> bool {
        let asked = || self.watch.and_then(|(progress, deadline)| progress.stop_reason(deadline));
        self.stopped = self.stopped.or_else(asked);
        self.stopped.is_some()
    }

    /// Polls after the outcomes of a random step were computed, which are then the last in the
    /// table. A step that tosses coins in a loop takes a second.
    #[inline]
    fn stops_after(&mut self, outcomes: std::ops::Range<u32>) -> bool {
        outcomes.len() > 1
            && outcomes.end as usize == self.tables.transitions.len()
            && self.must_stop()
    }

    /// Returns true if the search must stop, polling only once every `POLL_INTERVAL` calls.
    #[inline]
    pub(crate) fn is_stopped(&mut self) -> bool {
        self.moves = self.moves.wrapping_add(1);
        if self.moves.is_multiple_of(POLL_INTERVAL) {
            self.must_stop()
        } else {
            self.stopped.is_some()
        }
    }

    /// Returns the approximate size of the shared interner and this worker's symmetry tables in
    /// bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let orbits = self.orbits.as_ref().map_or(0, OrbitCanonicaliser::bytes);
        let idle = self.idle.as_ref().map_or(0, |all| all.len() * (48 + 4 * self.n)) as u64;
        self.tables.bytes() + orbits + idle
    }

    /// Returns which processes are down or Byzantine in any given state, and whether a message was
    /// lost. Overwrites the process masks of the current expansion.
    pub(crate) fn status_of(&mut self, state: EncodedGlobalState<'_>, complete: bool) -> RunStatus {
        self.base.masks = ProcessMasks::of(state, &mut self.tables);
        self.status(state, complete)
    }

    /// True if neither the sender of a message nor its receiver is faulty.
    fn is_between_correct(&mut self, message: u32) -> bool {
        let (masks, info) = (self.base.masks, self.tables.event(message & !LOSABLE));
        [info.from, info.to].into_iter().all(|who| masks.is_up(who) && masks.loss_flag(who) == 0)
    }

    fn status(&mut self, state: EncodedGlobalState<'_>, complete: bool) -> RunStatus {
        let ProcessMasks { down, traitors, crash_stop, .. } = self.base.masks;
        // A losable message in flight counts as lost only once the run is complete without it.
        let is_lost = |event: &u32| event & LOSABLE != 0 && self.is_between_correct(*event);
        let lost =
            u32::from(state.usage().lost || complete && state.messages().iter().any(is_lost));
        RunStatus { down: down | crash_stop, traitors, complete, terminal: false, lost }
    }

    /// Generates the successors of all running processes under partial-order reduction, and returns
    /// which kinds of obligatory event are pending.
    fn expand_reduced(
        &mut self,
        state: EncodedGlobalState<'_>,
        sink: &mut impl SuccessorSink,
    ) -> PendingEventKinds {
        let masks = self.base.masks;
        let mut pending = PendingEventKinds::default();
        for at in processes(masks.up, self.n) {
            let correct = masks.loss_flag(at as u16) == 0;
            pending.messages |= self.compound_moves(state, at, sink) && correct;
            pending.requests |= masks.has_request & bit(at) != 0
                && correct
                && self.tables.state_info(state.local_states()[at]).request.is_some();
            let running = masks.has_timers & bit(at) != 0;
            pending.timers |= running && correct;
            // If GST follows, every run continues after it, so the timeout bound truncates nothing.
            self.base.cut_off.timers |= running && !self.timers_left() && !self.scope.has_gst;
        }
        pending
    }

    /// Generates the successors of an event at a process, both completed and interrupted by a
    /// crash.
    #[inline(always)]
    pub(crate) fn apply_event(
        &mut self,
        state: EncodedGlobalState<'_>,
        process: u16,
        kind: StepKind,
        event: u32,
        sink: &mut impl SuccessorSink,
    ) {
        if self.early.contains(&event) {
            return;
        }
        self.apply_transitions(&state, process, kind, event, sink);
        let (crash, permanent) = self.base.crash;
        let local_state = state.local_states()[usize::from(process)];
        if crash && self.may_be_interrupted(local_state, kind, event) {
            let interrupted = self.tables.interrupted(event, permanent);
            self.apply_transitions(&state, process, kind, interrupted, sink);
        }
    }

    #[inline(always)]
    fn apply_transitions(
        &mut self,
        state: &EncodedGlobalState<'_>,
        process: u16,
        kind: StepKind,
        event: u32,
        sink: &mut impl SuccessorSink,
    ) {
        if self.stopped.is_some() {
            return;
        }
        let local_state = state.local_states()[usize::from(process)];
        let (from, to) = self.tables.transition_range(local_state, event);
        if self.stops_after(from..to) {
            return;
        }
        for at in from..to {
            let step = Step { kind, process, event, branch: at - from };
            self.apply_step(state, &Move::of(step), at as usize, sink);
        }
    }

    /// Returns the fingerprint under which a state is stored in the visited set.
    ///
    /// Initial requests are issued in process order, so symmetry reduction applies only after all
    /// of them.
    pub(crate) fn orbit(
        &mut self,
        state: EncodedGlobalState<'_>,
        fingerprint: Fingerprint,
    ) -> Fingerprint {
        if let Some(calls) = &mut self.calls {
            return calls.fingerprint(state, &mut self.tables);
        }
        match &mut self.orbits {
            None => fingerprint,
            Some(_) if ProcessMasks::of(state, &mut self.tables).request_first != 0 => fingerprint,
            Some(orbits) => {
                orbits.fingerprint(state, fingerprint, self.scope.fifo, &mut self.tables)
            }
        }
    }
}
