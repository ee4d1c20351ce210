//! Proves that consensus with a rotating leader terminates, in any number of rounds (decision
//! 0080).
//!
//! Each process goes through the rounds one by one, and a message waits until its receiver is in
//! its round. A *suspicion* is a timeout at which a process neither decides nor begins the next
//! round. The theorem is that every correct process decides, if some correct process is from some
//! time on not suspected in the rounds that it leads (Chandra, Toueg 1996).
//!
//! 1. `steps.rs` checks that a step keeps to its round, and that one which decides tells all.
//! 2. `round.rs` shows that no round blocks, and that somebody decides in a round whose leader is
//!    correct and not suspected.
//! 3. `outside.rs` shows that late messages have no effect, and that a decision reaches all.

mod outside;
mod round;
mod steps;

use quorate_kernel::{Links, Process};

use self::round::{Members, RoundSearch};
use self::steps::Steps;
use crate::StopReason;
use crate::network::question::scope::sets_up_to;
use crate::network::question::termination::TerminationObstacle;
use crate::network::saturation::layers::system::System;
use crate::network::saturation::layers::termination::Result;

/// What an attempt at the proof has come to.
pub(super) struct Attempt {
    /// The number of the states of the proof, if there is one.
    pub(super) states: Result<usize>,
    pub(super) work: u64,
    /// The protocol's own rules that have fired, as bits.
    pub(super) fired_rules: u64,
}

/// Tries the proof for the runs in which at most so many processes crash.
pub(super) fn prove(system: System<'_>, first_leader: Process, crashes: u16) -> Attempt {
    let mut steps = Steps::new(system);
    let mut states = search(&mut steps, first_leader, crashes);
    if steps.system.graph.interner.is_truncated.get() {
        states = Err(StopReason::EnumerationLimit.into());
    }

    // The reader of any other protocol has no use for a theorem or a reason that speaks of leaders.
    if !steps.has_leaders {
        states = Err(TerminationObstacle::NoRotation.into());
    }
    Attempt { states, work: steps.system.graph.work.done, fired_rules: steps.fired_rules }
}

fn search(steps: &mut Steps<'_>, first_leader: Process, crashes: u16) -> Result<usize> {
    let question = steps.system.blueprint.question;
    let scope = &question.scope;
    let loses = scope.links == Links::Lossy || scope.losses.is_some_and(|losses| losses > 0);
    if loses || scope.duplicates || scope.selective_receive || scope.restarts > 0 {
        return Err(TerminationObstacle::NoRotation.into());
    }

    let mut correct_sets = Vec::new();
    for crashed in sets_up_to(question.group, crashes) {
        let correct = question.group.processes().filter(|process| !crashed.contains(*process));
        correct_sets.push(correct.fold(0, |set: Members, process| set | 1 << process.0));
    }

    // A timer of an earlier round may fire in any state. So a pass counts only if it has known all
    // timers from its beginning. The steps are kept from one pass to the next.
    loop {
        let timers = steps.timers.len();
        let mut rounds = RoundSearch::new(steps, first_leader, &correct_sets)?;
        let mut index = 0;
        while index < rounds.cuts.len() && rounds.steps.timers.len() == timers {
            rounds.search(index)?;
            index += 1;
        }

        let (listed, states) = (Vec::from_iter(rounds.listed.into_keys()), rounds.states);
        if steps.timers.len() == timers {
            outside::check(steps, &listed)?;
        }
        if steps.timers.len() == timers {
            return Ok(states);
        }
    }
}
