//! The timers of the machine of a protocol in Rust. Each id that is ever set is a variable.
//!
//! The ids that differ only in a name share one, which runs as long as one of those timers does.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Data, Reflect, Renamed, humanise};

use super::context::TimerUse;
use super::dialogue;
use super::machine::{Datum, Variable, VariableKind};
use super::step::{Step, value_name};
use super::symbols::{Keeping, Parts};

/// Notes that a timer fires. The prover has stopped it, but one for another name may still run.
pub(super) fn fire(variable: usize, step: &mut Step<'_>) {
    if step.shared.named_timers.contains(&variable) && dialogue::either() {
        step.write(variable, Datum { pattern: step.shared.timers[&variable], ..Datum::default() });
    }
}

/// Sets or cancels a timer, which becomes a variable if it is none yet.
pub(super) fn write<T: Data + Reflect + Renamed>(
    timer: T,
    used: TimerUse,
    step: &mut Step<'_>,
) -> Result<(), String> {
    let shared = &mut *step.shared;
    let Parts { datum: running, count, has_data, .. } =
        shared.patterns.parts(timer, |timer| humanise(timer, &value_name), Keeping::Plain)?;
    if !running.ballots.is_empty() {
        return Err("the id of a timer has a ballot; use one id, and set it again".into());
    }

    // Ids that are equal in a run must have one pattern, or a cancellation would miss its timer.
    let is_by_name = matches!(used, TimerUse::SetOne | TimerUse::CancelSome);
    if count > 0 && (!is_by_name || has_data || !running.names.is_empty()) {
        return Err("the id of a timer has a name, an index or a command; use one id, or \
            set_timer_for"
            .into());
    }

    let known = shared.timers.iter().find(|(_, id)| **id == running.pattern);
    let variable = known.map_or(shared.variables.len(), |(variable, _)| *variable);
    if variable == shared.variables.len() {
        let name = format!("timer {}", shared.patterns.describe(running.pattern, &[], &[], &[]));
        shared.variables.push(Variable {
            name,
            kind: VariableKind::Timer,
            initial: shared.nothing,
        });
        shared.timers.insert(variable, running.pattern);
        shared.named_timers.extend((count > 0).then_some(variable));
    }

    let stopped = Datum { pattern: shared.nothing, ..Datum::default() };
    match used {
        TimerUse::Set | TimerUse::SetOne => step.write(variable, running),
        TimerUse::CancelSome if dialogue::either() => {}
        TimerUse::Cancel | TimerUse::CancelSome => step.write(variable, stopped),
    }
    Ok(())
}
