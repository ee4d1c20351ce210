//! The next-state relation: generates the successors of a global state.

pub(crate) mod byzantine_eavesdropping;
mod coverage_collection;
mod fault_free_step;
mod general_step;
mod gst;
pub(crate) mod partial_order_reduction;
pub(crate) mod sink;
pub(crate) mod successor_fast_path;
mod unreduced_events;

use std::time::Instant;

use self::sink::SuccessorSink;
use self::successor_fast_path::FastPathTable;
use super::global_state_encoding::orbit_fingerprints::OrbitCanonicaliser;
use super::global_state_encoding::{
    BoundUsage, EncodedGlobalState, LinkSemantics, ProcessMasks, members,
};
use super::model::fingerprint::Fingerprint;
use super::model::partial_order_moves::MacroStepCache;
use super::model::step::{Step, StepKind};
use super::model::step_coverage::phase;
use super::model::transition::{LOSABLE, RunStatus};
use super::model::worker_tables::WorkerTransitionCache;
use super::question::bounds_hit::BoundsHit;
use super::question::scope::SearchScope;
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
    /// A BFS worker's lookup tables for generating successors on the fast path, if the search
    /// permits that.
    pub(crate) shortcuts: Option<Box<FastPathTable>>,
    out: Vec<u32>,
    /// The indices of the in-flight messages that the current step consumes, in increasing order.
    pub(crate) consumed: Vec<usize>,
    /// The deliveries that partial-order reduction deferred until the step being generated. They
    /// change only the receiver's volatile state.
    pub(crate) silent_prefix: Vec<Step>,
    /// This worker's cache of each process's moves under partial-order reduction.
    pub(crate) moves_cache: MacroStepCache,
    /// Scratch buffers for one process's key into the partial-order reduction's cache, and for the
    /// indices of its in-flight messages.
    inbox: (Vec<u32>, Vec<usize>),
    /// True when computing probabilities. Deliveries are then deferred only if no probability
    /// changes.
    pub(crate) is_probabilistic: bool,
    /// The canonicaliser for symmetry reduction, if that is enabled.
    pub(crate) orbits: Option<OrbitCanonicaliser>,
    /// The mask of the fingerprint bits that are stored.
    pub(crate) mask: Fingerprint,
    /// True if messages that can no longer affect their receiver are removed from the network.
    pub(crate) drops_obsolete: bool,
    /// The stop flags and deadline to poll, even while expanding a single state.
    pub(crate) watch: Option<(&'s SearchProgress, Option<Instant>)>,
    /// The reason why an expansion was interrupted. If set, some successors were not generated.
    pub(crate) stopped: Option<StopReason>,
    moves: u32,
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
    /// The bit set of protocol rules fired by the deferred deliveries that precede the step being
    /// generated.
    pub(crate) fired_rules: u64,
    /// True if steps from this state may use the cheaper code path for steps without crashes or
    /// common coin tosses.
    pub(crate) is_simple: bool,
    /// Whether a process may crash now, and whether that crash would be permanent.
    pub(crate) crash: (bool, bool),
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
            fired_rules: 0,
            is_simple: false,
            crash: (false, false),
        };
        let drops_obsolete = tables.system().drops_obsolete();
        Self {
            tables,
            scope,
            n,
            base,
            shortcuts: None,
            out: Vec::new(),
            consumed: Vec::new(),
            silent_prefix: Vec::new(),
            moves_cache: MacroStepCache::default(),
            inbox: Default::default(),
            is_probabilistic: false,
            orbits: None,
            mask: Fingerprint::MAX,
            drops_obsolete,
            watch: None,
            stopped: None,
            moves: 0,
        }
    }

    /// Enables symmetry reduction, and truncates fingerprints to the bits of `mask`.
    pub(crate) fn with_symmetry(
        mut self,
        mask: Fingerprint,
        symmetry: &'s SymmetryClasses,
    ) -> Self {
        self.mask = mask;
        self.orbits = (!symmetry.is_none()).then(|| OrbitCanonicaliser::new(symmetry, self.n));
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
        let usage = state.usage();
        let mut masks = ProcessMasks::of(state, &mut self.tables);
        if usage.after_gst {
            // Nothing fails after GST, so the crash-stop processes have already halted.
            masks.up &= !masks.crash_stop | masks.traitors;
        }
        let links = LinkSemantics::of(self.scope, usage.after_gst);
        let (cut_off, crash) = (BoundsHit::default(), (false, false));
        self.base = SourceStateContext {
            fingerprint,
            masks,
            links,
            usage,
            cut_off,
            fired_rules: 0,
            is_simple: false,
            crash,
        };
        self.base.is_simple = self.allows_simple_steps();
        self.base.crash = self.crashes();
        if masks.eavesdroppers != 0 && self.overhear(state, sink) {
            return StateExpansionResult { end: None, cut_off: self.base.cut_off };
        }
        if let Some(at) = members(masks.up & masks.request_first).next() {
            self.requests(state, at, sink);
            self.faults(state, at, sink);
            return StateExpansionResult { end: None, cut_off: self.base.cut_off };
        }
        let may_reduce = self.scope.reduce_order && masks.eavesdroppers == 0;
        let is_reduced = may_reduce && !links.fifo && !usage.after_gst;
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
        let all_up = masks.down.count_ones() <= u32::from(self.scope.faulty_max);
        let done = !pending.messages && !pending.requests && !pending.timers;
        let is_terminal = done && all_up && (usage.after_gst || !self.scope.has_gst);
        let end = is_terminal.then(|| (state.observations(), self.status(state, true)));
        StateExpansionResult { end, cut_off: self.base.cut_off }
    }

    /// Polls the stop flags and the deadline, and returns true if the search must stop.
    pub(crate) fn must_stop(&mut self) -> bool {
        let asked = || self.watch.and_then(|(progress, deadline)| progress.stop_reason(deadline));
        self.stopped = self.stopped.or_else(asked);
        self.stopped.is_some()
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
        self.tables.bytes() + orbits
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
        RunStatus { down: down | crash_stop, traitors, complete, lost }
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
        for at in members(masks.up) {
            let correct = masks.loss_flag(at as u16) == 0;
            pending.messages |= self.compound_moves(state, at, sink) && correct;
            let info = self.tables.state_info(state.local_states()[at]);
            pending.requests |= info.request.is_some() && correct;
            let running = !info.timers.is_empty();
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
        self.apply_transitions(state, process, kind, event, sink);
        let (crash, permanent) = self.base.crash;
        if crash && !matches!(kind, StepKind::Crash | StepKind::Flip) {
            let interrupted = self.tables.interrupted(event, permanent);
            self.apply_interrupted(state, (process, kind, interrupted), sink);
        }
    }

    /// Generates the successors of a crash-interrupted event. Not inlined, to keep the event loops
    /// small.
    #[inline(never)]
    fn apply_interrupted(
        &mut self,
        state: EncodedGlobalState<'_>,
        (process, kind, interrupted): (u16, StepKind, u32),
        sink: &mut impl SuccessorSink,
    ) {
        self.apply_transitions(state, process, kind, interrupted, sink);
    }

    #[inline(always)]
    fn apply_transitions(
        &mut self,
        state: EncodedGlobalState<'_>,
        process: u16,
        kind: StepKind,
        event: u32,
        sink: &mut impl SuccessorSink,
    ) {
        let local_state = state.local_states()[usize::from(process)];
        let (from, to) = self.tables.transition_range(local_state, event);
        for at in from..to {
            let step = Step { kind, process, event, branch: at - from };
            self.apply_transition(state, local_state, step, at as usize, sink);
        }
    }

    /// Emits the successor for a transition, after any deferred deliveries, if the search bounds
    /// allow it and it changes the state.
    #[inline(always)]
    pub(crate) fn apply_transition(
        &mut self,
        state: EncodedGlobalState<'_>,
        local_state: u32,
        step: Step,
        at: usize,
        sink: &mut impl SuccessorSink,
    ) {
        let known = &self.tables.transitions[at];
        // After GST, even a timeout without other effects updates the overtaking counters.
        let bounds_timer_ratio = self.base.usage.after_gst && self.scope.timer_ratio.is_some();
        let counted = bounds_timer_ratio
            && (step.kind == StepKind::Timer || !known.transition.details.timers_set.is_empty());
        // A coin toss changes the state, because its result is then fixed.
        if known.is_no_op
            && !counted
            && self.consumed.is_empty()
            && known.transition.tosses.is_empty()
        {
            let fired_rules = known.transition.fired_rules;
            // A lie cannot be repeated forever if the number of lies is bounded.
            if step.kind == StepKind::Lie && self.scope.lies.is_some() {
                return;
            }
            if fired_rules == 0 || step.kind != StepKind::Deliver {
                return sink.no_op(step);
            }
            if self.silent_prefix.is_empty() {
                self.tables.transitions[at].phases_taken |= self.current_phase();
                return sink.self_loop(step, fired_rules);
            }
        }
        if !(self.base.is_simple && self.apply_simple(state, (local_state, step), at, sink)) {
            self.apply_general(state, local_state, step, at, sink);
        }
    }

    /// Returns the coverage flag for a step taken now: before or after GST.
    fn current_phase(&self) -> u8 {
        if self.base.usage.after_gst { phase::AFTER_GST } else { phase::BEFORE_GST }
    }

    /// Returns the fingerprint of the symmetry orbit of the successor state in the scratch output
    /// buffer.
    fn orbit_of_buffer(&mut self, fingerprint: Fingerprint) -> Fingerprint {
        let words = std::mem::take(&mut self.out);
        let orbit = self.orbit(EncodedGlobalState { words: &words, n: self.n }, fingerprint);
        self.out = words;
        orbit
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
        match &mut self.orbits {
            None => fingerprint,
            Some(_) if ProcessMasks::of(state, &mut self.tables).request_first != 0 => fingerprint,
            Some(orbits) => {
                orbits.fingerprint(state, fingerprint, self.scope.fifo, &mut self.tables)
            }
        }
    }
}
