//! Making a run.

use std::collections::BTreeMap;
use std::time::Instant;

use quorate_kernel::{Breach, Protocol, Requirement};
use quorate_semantics::{outputs_to_try, tested};

use crate::arena::Arena;
use crate::outcome::{Moments, Outcome, Ran};
use crate::plan::link_model::Fate;
use crate::plan::{Letter, Plan};
use crate::record::Recorder;
use crate::simulation::{EVENTS_MAX, Simulation};
use crate::words::Offered;

/// The number of events of a run that are looked at to see what it tests.
const TESTED_EVENTS: u64 = 100_000;

/// The number of events after which [`Runner::run_to_violation`] first looks for the violation.
const FIRST_EVENTS: u64 = 1 << 14;

/// Makes one run.
pub fn run<P: Protocol>(arena: Arena<'_, P>, plan: &Plan, recorder: Option<Recorder>) -> Ran<P> {
    let mut simulation = Simulation::new(arena, plan, recorder, false);
    simulation.run();
    simulation.over()
}

/// Makes a run, and takes a fingerprint of everything that happens in it, step by step and state
/// by state, in the outcome's digest.
pub fn fingerprinted<P: Protocol>(arena: Arena<'_, P>, plan: &Plan) -> Ran<P> {
    let mut simulation = Simulation::new(arena, plan, None, true);
    simulation.run();
    simulation.over()
}

/// Makes one run, and says what became of every message.
pub fn fates<P: Protocol>(arena: Arena<'_, P>, plan: &Plan) -> BTreeMap<Letter, Fate> {
    let mut simulation = Simulation::new(arena, plan, None, false);
    simulation.plain = false;
    simulation.fates = Some(BTreeMap::new());
    simulation.run();
    simulation.fates.unwrap_or_default()
}

/// Makes one run, and says what the sender of a message can say in its place; `None` if that
/// message is never sent, or its sender is none that may lie.
pub fn offered<P: Protocol>(
    arena: Arena<'_, P>,
    plan: &Plan,
    letter: Letter,
) -> Option<Offered<P::Message>> {
    let mut simulation = Simulation::new(arena, plan, None, false);
    simulation.offered = Some((letter, None));
    simulation.run();
    simulation.offered.and_then(|(_, offered)| offered)
}

/// Makes one run, and says which of these requirements it tested: bit k for the k-th.
///
/// The others hold in it only because it contained nothing that they apply to.
pub(crate) fn tested_in<P: Protocol>(
    arena: Arena<'_, P>,
    plan: &Plan,
    requirements: &[Requirement<P::Problem>],
    asked: u64,
) -> u64 {
    let arena = Arena { events_max: TESTED_EVENTS, ..arena };
    let mut simulation = Simulation::new(arena, plan, None, false);
    simulation.moments = Some(Moments::default());
    simulation.run();
    let moments = simulation.moments.take().unwrap_or_default();
    let end = simulation.outcome.end.clone();
    let names = (simulation.arena.group, P::domain(simulation.arena.config));
    let outputs = outputs_to_try(moments.outputs.into_iter(), names);
    let last = std::iter::once(&simulation.ledger);
    last.chain(moments.ledgers.iter().rev()).fold(0, |found, ledger| {
        found | tested(requirements, asked & !found, (ledger, &end), &outputs)
    })
}

/// What came of a run, and which of some requirements it broke.
#[derive(Clone, Debug)]
pub struct Judged {
    /// What came of it.
    pub outcome: Outcome,
    /// The broken requirements by their place, in order.
    pub breaches: Vec<(usize, Breach)>,
    /// Those that would be broken if nothing more came, where a run was cut off before all that is
    /// owed had to have come: nothing can be said of them.
    pub open: Vec<(usize, Breach)>,
}

impl Judged {
    /// True if the run violates the requirement at this place.
    pub fn violates(&self, requirement: usize) -> bool {
        self.breaches.iter().any(|(place, _)| *place == requirement)
    }
}

/// Whatever makes runs of one protocol in one group and judges them by the same requirements: all
/// that sweeps and minimisers need to know of a protocol.
pub trait Runner: Sync {
    /// The plan of a seed.
    fn plan(&self, seed: u64) -> Plan;

    /// Makes a run of so many events at most: cut off, it is judged as far as it went.
    fn run(&self, plan: &Plan, events_max: u64) -> Judged;

    /// The same, which is also cut off at a time of the real clock.
    fn run_until(&self, plan: &Plan, events_max: u64, until: Option<Instant>) -> Judged {
        let _ = until;
        self.run(plan, events_max)
    }

    /// Makes a run, but not much more of it than it takes to violate the requirement at this place.
    ///
    /// A run that never ends can violate safety in its first steps, and then go on for millions.
    fn run_to_violation(&self, plan: &Plan, requirement: usize) -> Judged {
        let mut events_max = FIRST_EVENTS;
        loop {
            let judged = self.run(plan, events_max);
            if judged.violates(requirement) || !judged.outcome.cut || events_max == EVENTS_MAX {
                return judged;
            }
            events_max = EVENTS_MAX.min(8 * events_max);
        }
    }

    /// Makes a run with its fingerprint.
    fn fingerprinted(&self, plan: &Plan) -> Judged;

    /// The requirements among `asked` that a run tested, by place: bit k for the k-th. The others
    /// hold in it only because it contained nothing that they apply to.
    fn tested(&self, plan: &Plan, asked: u64) -> u64;

    /// What becomes of every message of a run.
    fn fates(&self, plan: &Plan) -> BTreeMap<Letter, Fate>;

    /// Makes a run twice and compares what happened.
    ///
    /// # Errors
    /// If the two differ: then the protocol depends on something that is not in the plan. Or if a
    /// disk gave back something else than the process had stored.
    fn audit(&self, plan: &Plan) -> Result<Judged, String> {
        let (first, second) = (self.fingerprinted(plan), self.fingerprinted(plan));
        if first.outcome.digest != second.outcome.digest {
            return Err(format!("two runs of seed {} differ", plan.seed));
        }
        if first.outcome.replays_differ {
            return Err(format!("in the run of seed {} a disk gave back another state", plan.seed));
        }
        Ok(first)
    }
}
