//! Random runs of a library in a model with clocks (decisions 0081 and 0086).
//!
//! A library needs concrete times, so neither the search with zones nor the fuzzer can run it. The
//! simulator's usual plans do not help either: they are scaled to the delay of a message, and a
//! lease is a hundred times as long. So the runs here are scaled to the library's own durations.
//!
//! The work on safety is shared equally between [random disturbances](disturbance) and [faults that
//! are aimed at a holder](attack). Liveness has [a search of its own](recovery).
//!
//! Every plan is within the model, and the judge validates a counterexample, so no choice in these
//! searches can make a violation of safety wrong.

mod attack;
mod dice;
mod disturbance;
mod recovery;
mod runs;
mod simplify;

use quorate_fuzzer::{Method, Random};
use quorate_simulator::RunPlan;

use self::attack::Attacker;
use self::dice::Scales;
use self::runs::{End, Runs};
use crate::engine::network::NetworkRunner;
use crate::statistics::Statistics;

/// The result of a search.
pub(super) struct Searched {
    /// Whether the adapter has failed, or has not answered before the budget was spent.
    pub(super) is_abandoned: bool,
    pub(super) statistics: Statistics,
    /// The work, in steps that are new to the adapter.
    pub(super) steps: u64,
    /// A minimised plan, and the index of the requirement that it violates.
    pub(super) violation: Option<(RunPlan, usize)>,
}

/// The work of the run that looks for a first hold, in steps that are new to the adapter.
const FIRST_HOLD_STEPS: u64 = 8_000;

impl NetworkRunner<'_> {
    /// Makes a run without faults until a node holds a key. The adapter's answers then show whether
    /// the library is a lock, and so which requirements apply to it.
    pub(crate) fn wait_for_first_hold(&self) {
        let experiment = self.experiment;
        let is_stopped = || experiment.is_time_up();
        let mut runs = Runs::new(self, experiment.share_of(FIRST_HOLD_STEPS), &is_stopped);
        let mut random = Random::new(experiment.seed());
        let mut dice = Scales::default().dice(&runs, &mut random);
        let mut calm = disturbance::calm_plan(&runs, &mut dice);

        // This run gives no verdict. The session keeps a failure of the adapter, and the search
        // that follows begins with runs of the same kind.
        let _ = attack::first_tenure(&mut runs, &mut calm, &mut dice);
    }

    /// Makes random runs until one violates a requirement, or `steps` of work are done. Only
    /// [`Method::Recovery`] judges liveness.
    pub(super) fn search_library_with_clocks(
        &self,
        method: Method,
        random: &mut Random,
        steps: u64,
        is_stopped: &dyn Fn() -> bool,
    ) -> Searched {
        let mut runs = Runs::new(self, steps, is_stopped);
        let result = match method {
            Method::Recovery { .. } => recovery::search(&mut runs, random),
            _ => search_for_safety(&mut runs, random),
        };

        let is_abandoned = matches!(result, Err(End::Abandoned));
        let violation = match result {
            Err(End::Unsafe(plan, index)) => Some((simplify::simplest(&runs, *plan, index), index)),
            Err(End::Stuck(plan, index)) => Some((*plan, index)),
            Ok(()) | Err(End::Abandoned | End::Stopped) => None,
        };
        Searched { is_abandoned, steps: runs.work(), statistics: runs.statistics, violation }
    }
}

/// Lets the two kinds of runs take turns, so that each gets half of the work.
fn search_for_safety(runs: &mut Runs<'_>, random: &mut Random) -> Result<(), End> {
    let (mut scales, mut attacker) = (Scales::default(), Attacker::default());
    let mut aimed_work = 0;

    loop {
        let mut dice = scales.dice(runs, random);
        let before = runs.work();
        // The aimed runs come first, because a library with a fast ticker can afford only a few.
        if 2 * aimed_work <= before {
            attacker.attack(runs, &mut dice)?;
            aimed_work += runs.work() - before;
        } else {
            disturbance::explore(runs, &mut dice)?;
        }

        if runs.is_spent() {
            return Ok(());
        }
    }
}
