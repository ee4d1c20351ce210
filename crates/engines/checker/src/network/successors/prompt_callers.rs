//! A reduction that makes a call and its reply one step, as a specification in TLA+ does by hand.
//!
//! A *caller* is a process that gets no messages but the replies to its own calls. It is *ready* if
//! all replies that it awaits are in flight. No other process can then give it a new event, or take
//! one away. So its events are a persistent set (Godefroid 1996): in any run, its next step can be
//! moved to the front. If no requirement sees those steps, the caller takes them at once, and the
//! state before them is never stored.
//!
//! For example, a client has sent `get(x)`. One transition then has three steps: the store handles
//! the request, the client takes the reply, and, if that ends its handler, begins its next action.
//!
//! A run in which the caller never moves again needs more care, because the caller must move here:
//!
//! - For invariants, one more invisible step changes nothing. That step must not be a timeout,
//!   though, which would use up a bound that all processes share.
//! - Other requirements look at the end of a run. So one of the caller's events must be sure to
//!   happen, which rules that run out.
//!
//! Each stored state gets the moves of all processes, so no process is ignored for ever.

use super::sink::{SuccessorInfo, SuccessorSink};
use super::{StateExpansionResult, SuccessorGenerator};
use crate::network::global_state_encoding::{EncodedGlobalState, bit, members};
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{LOSABLE, RunStatus};

/// The most steps of one transition. A caller may have invisible steps for ever.
const STEPS_MAX: usize = 32;

/// The number of successors of one state after which no further caller moves. The choices of all
/// ready callers multiply.
const SUCCESSORS_MAX: usize = 256;

/// A successor with the steps that lead to it.
struct Path {
    words: Vec<u32>,
    fingerprint: Fingerprint,
    steps: Vec<Step>,
    fired_rules: u64,
    /// The history and status on which the requirements must be checked, if those have changed.
    to_check: Option<(u32, RunStatus)>,
}

/// A sink that keeps all successors of one state.
#[derive(Default)]
struct Paths {
    paths: Vec<Path>,
    self_loops: Vec<(Step, u64)>,
}

impl SuccessorSink for Paths {
    const NEEDS_NO_OPS: bool = false;

    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let mut words = Vec::new();
        write(&mut words);
        let SuccessorInfo { fingerprint, fired_rules, to_check, .. } = *offer;
        self.paths.push(Path { words, fingerprint, steps: offer.steps(), fired_rules, to_check });
    }

    fn self_loop(&mut self, step: Step, fired_rules: u64) {
        self.self_loops.push((step, fired_rules));
    }
}

impl SuccessorGenerator<'_> {
    /// Emits each successor of a state, after the ready callers have moved in it.
    #[inline(never)]
    pub(super) fn expand_with_prompt_callers(
        &mut self,
        state: EncodedGlobalState<'_>,
        sink: &mut impl SuccessorSink,
    ) -> StateExpansionResult {
        // Only the last state of a path is stored, so the others need no orbit.
        let orbits = self.orbits.take();
        let (result, successors) = self.paths_from(state);
        self.orbits = orbits;

        for (step, fired_rules) in successors.self_loops {
            sink.self_loop(step, fired_rules);
        }
        for Path { words, fingerprint, steps, fired_rules, to_check } in successors.paths {
            let (step, deferred) = steps.split_last().expect("a path has a step");
            let orbit = self.orbit(EncodedGlobalState { words: &words, n: self.n }, fingerprint);
            let offer = SuccessorInfo {
                fingerprint,
                orbit,
                deferred,
                step: *step,
                to_check,
                fired_rules,
                delta: None,
            };
            sink.offer(&offer, &mut |out| out.clone_from(&words));
        }
        self.edits.clear();
        result
    }

    /// Returns the usual successors of the state that has been entered, each extended by the steps
    /// of ready callers.
    fn paths_from(&mut self, state: EncodedGlobalState<'_>) -> (StateExpansionResult, Paths) {
        let status = self.status(state, false);
        let known_violations = self.tables.violations(state.observations(), status);

        let mut successors = Paths::default();
        let mut result = self.expand_untimed(state, &mut successors);

        // The paths are reversed so that they keep their order.
        let mut pending = std::mem::take(&mut successors.paths);
        pending.reverse();
        while let Some(path) = pending.pop() {
            // A counterexample ends with its violation.
            let is_violation = path.to_check.is_some_and(|(observations, status)| {
                self.tables.violations(observations, status) != known_violations
            });
            let has_room = path.steps.len() < STEPS_MAX
                && successors.paths.len() + pending.len() < SUCCESSORS_MAX;

            let mut longer = Vec::new();
            if has_room && !is_violation && self.may_have_ready_caller(&path) {
                longer = self.steps_of_a_ready_caller(&path);
                result.cut_off.add(self.base.cut_off);
            }
            if longer.is_empty() {
                successors.paths.push(path);
                continue;
            }

            for next in longer.into_iter().rev() {
                pending.push(Path {
                    steps: [&path.steps[..], &next.steps].concat(),
                    fired_rules: path.fired_rules | next.fired_rules,
                    to_check: next.to_check.or(path.to_check),
                    ..next
                });
            }
        }
        (result, successors)
    }

    /// Returns false if each caller has too few messages to be ready, or nothing to do. That is so
    /// at the end of every path, and is cheap to see.
    fn may_have_ready_caller(&mut self, path: &Path) -> bool {
        let state = EncodedGlobalState { words: &path.words, n: self.n };
        for (caller, &local_state) in (0..).zip(state.local_states()) {
            let info = self.tables.state_info(local_state);
            let Some(awaited) = info.awaited_replies else { continue };
            let has_own_event =
                info.request.is_some() || !info.actions.is_empty() || !info.timers.is_empty();

            let is_for_caller = |message: &&u32| self.tables.known_event(**message).to == caller;
            let inbox = state.messages().iter().filter(is_for_caller).count();
            if inbox >= awaited && (inbox > 0 || has_own_event) {
                return true;
            }
        }
        false
    }

    /// Returns the successors of a path by all steps of the first caller that may move at once. It
    /// returns none if there is no such caller.
    fn steps_of_a_ready_caller(&mut self, path: &Path) -> Vec<Path> {
        let state = EncodedGlobalState { words: &path.words, n: self.n };
        self.enter(state, path.fingerprint);
        // The initial requests come before all other events.
        if self.base.masks.request_first != 0 {
            return Vec::new();
        }
        self.fill_inboxes(state);

        for caller in members(self.base.masks.up & !self.base.masks.crash_stop) {
            if !self.may_move_at_once(state, caller) {
                continue;
            }

            // The caller cannot crash, or its crash can wait for the end of the run.
            self.base.crash = (false, false);
            let mut successors = Paths::default();
            self.expand_unreduced(state, caller, &mut successors);

            let is_free = |path: &Path| {
                path.steps[0].kind != StepKind::Timer || self.scope.timeouts_max.is_none()
            };
            if successors.paths.iter().any(is_free) && successors.self_loops.is_empty() {
                return successors.paths;
            }
        }
        Vec::new()
    }

    /// Returns true if a process is a ready caller, and no counterexample needs it to wait.
    fn may_move_at_once(&mut self, state: EncodedGlobalState<'_>, caller: usize) -> bool {
        let local_state = state.local_states()[caller];
        let Some(awaited) = self.tables.state_info(local_state).awaited_replies else {
            return false;
        };
        if self.inboxes[caller].len() < awaited {
            return false;
        }
        let may_crash = self.may_still_crash(caller);
        if may_crash && !self.reductions.postpones_crashes {
            return false;
        }

        let mut events = Vec::new();
        let mut is_sure_to_move = false;
        let mut replies = 0;
        let mut senders = 0;
        for index in 0..self.inboxes[caller].len() {
            let message = state.message(self.inboxes[caller][index] as usize);
            let event = message & !LOSABLE;
            let sender = usize::from(self.tables.event(event).from);
            // On a FIFO link only the first message could be delivered.
            if self.scope.fifo && senders & bit(sender) != 0 {
                return false;
            }
            senders |= bit(sender);

            // A reply to a call from before a restart changes nothing, and is not awaited.
            let (from, to) = self.tables.transition_range(local_state, event);
            let transitions = &self.tables.transitions[from as usize..to as usize];
            replies += usize::from(!transitions.iter().all(|transition| transition.is_no_op));

            is_sure_to_move |= message & LOSABLE == 0 && !self.may_still_crash(sender);
            events.push(event);
        }
        if replies != awaited {
            return false;
        }

        let has_timeouts = self.timers_left();
        let info = self.tables.state_info(local_state);
        is_sure_to_move |= info.request.is_some();
        is_sure_to_move |= info.actions.iter().any(|action| action.is_fair());
        events.extend(info.request);
        events.extend(info.actions.iter().map(|action| action.id));
        if has_timeouts {
            events.extend(&info.timers);
        }
        if events.is_empty() || !(is_sure_to_move || self.reductions.has_only_invariants) {
            return false;
        }

        let has_reply = !self.inboxes[caller].is_empty();
        events.into_iter().all(|event| {
            // Without a reply to take, a step is worth taking only if it makes a call. The caller
            // then waits, and the path ends.
            (has_reply || self.always_sends(local_state, event))
                && !(may_crash && self.may_be_interrupted(local_state, StepKind::Deliver, event))
                && self.is_invisible(local_state, event)
        })
    }

    /// Returns true if the bounds allow a crash of this process, now or later.
    fn may_still_crash(&self, process: usize) -> bool {
        self.base.masks.has_faults & bit(process) != 0
            && self.base.usage.crashes < self.scope.crashes
    }

    fn always_sends(&mut self, local_state: u32, event: u32) -> bool {
        let (from, to) = self.tables.transition_range(local_state, event);
        (from as usize..to as usize).all(|at| !self.tables.effects(at).sends.is_empty())
    }

    fn is_invisible(&mut self, local_state: u32, event: u32) -> bool {
        let ask = || self.tables.system().is_invisible(local_state, event);
        *self.invisible.entry((local_state, event)).or_insert_with(ask)
    }
}
