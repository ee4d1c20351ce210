//! The data that an upset can hit, with the probability of each, and the effects.

use std::collections::BTreeMap;
use std::rc::Rc;

use quorate_kernel::Process;
use quorate_semantics::{Code, Effect, Protection};

use super::execution::{Execution, Kind};

/// The rates of upsets and latch-ups.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Radiation {
    /// The number of upsets of one bit in a second.
    pub(crate) upsets: f64,
    /// The number of neighbouring bits that one upset flips.
    pub(crate) burst: u32,
    /// The number of latch-ups of one process in a second.
    pub(crate) latch_ups: f64,
    /// The time between two moments at which errors in memory are corrected, in seconds; only
    /// before each step, if not said.
    pub(crate) scrub: Option<f64>,
}

/// Something that radiation can hit.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Target {
    /// The expected number of hits in one execution.
    pub(crate) rate: f64,
    pub(crate) what: What,
}

/// The kind of data.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum What {
    /// The codeword of a datum.
    Codeword {
        datum: usize,
        code: Code,
        width: u32,
        /// The number of parts of its time, between which errors are corrected.
        scrubs: u32,
    },
    /// A process.
    Process { process: Process, moment: usize },
}

/// Everything that can be hit in an execution.
pub(crate) fn targets(
    execution: &dyn Execution,
    protection: Protection,
    radiation: &Radiation,
) -> Vec<Target> {
    let codeword = |(at, datum): (usize, &super::execution::Datum)| {
        let (code, width) = (datum.kind.code(protection), datum.width);
        let scrub = radiation.scrub.filter(|_| datum.kind == Kind::State);
        let scrubs = scrub.map_or(1, |every| (datum.seconds / every).ceil().clamp(1.0, 1e9) as u32);
        let rate = radiation.upsets * f64::from(code.length(width)) * datum.seconds;
        Target { rate, what: What::Codeword { datum: at, code, width, scrubs } }
    };
    let moments = execution.moments();
    let part = |process: u16| {
        let rate = radiation.latch_ups * execution.seconds() / moments as f64;
        (0..moments).map(move |moment| Target {
            rate,
            what: What::Process { process: Process(process), moment },
        })
    };
    let data = execution.data().iter().enumerate().map(codeword);
    data.chain((0..execution.processes()).flat_map(part)).filter(|one| one.rate > 0.0).collect()
}

/// Patterns of flipped bits with the same effect.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Share {
    pub(crate) effect: Effect,
    /// The part of all patterns that they are.
    pub(crate) part: f64,
    /// One of them.
    pub(crate) bits: Vec<u32>,
}

/// The bits that differ after some bits flip in a pattern: one that flips twice is as it was.
pub(crate) fn toggle(pattern: &mut Vec<u32>, bits: impl Iterator<Item = u32>) {
    for bit in bits {
        match pattern.binary_search(&bit) {
            Ok(at) => _ = pattern.remove(at),
            Err(at) => pattern.insert(at, bit),
        }
    }
}

/// The effect of one after another, where errors are corrected in between.
pub(crate) fn one_after_another(first: Effect, second: Effect) -> Effect {
    match (first, second) {
        (Effect::Detected, _) | (_, Effect::Detected) => Effect::Detected,
        (Effect::None, other) | (other, Effect::None) => other,
        (Effect::Unnoticed(mut wrong), Effect::Unnoticed(more)) => {
            toggle(&mut wrong, more.into_iter());
            if wrong.is_empty() { Effect::None } else { Effect::Unnoticed(wrong) }
        }
    }
}

/// The effects of one and of two upsets of a codeword, each found once.
#[derive(Debug, Default)]
pub(crate) struct Shares(BTreeMap<(Code, u32, u32, u32), Rc<[Share]>>);

impl Shares {
    /// The effects of so many upsets, one or two, at any places of a codeword.
    pub(crate) fn of(&mut self, code: Code, width: u32, burst: u32, upsets: u32) -> Rc<[Share]> {
        let known = self.0.entry((code, width, burst, upsets));
        Rc::clone(known.or_insert_with(|| shares(code, width, burst, upsets).into()))
    }
}

fn shares(code: Code, width: u32, burst: u32, upsets: u32) -> Vec<Share> {
    let length = code.length(width);
    let mut found: BTreeMap<Effect, (u64, Vec<u32>)> = BTreeMap::new();
    let mut note = |pattern: Vec<u32>, ways: u64| {
        let entry = found.entry(code.effect(width, &pattern));
        entry.or_insert_with(|| (0, pattern)).0 += ways;
    };
    for first in 0..length {
        let mut pattern = Vec::new();
        toggle(&mut pattern, code.neighbours(width, first, burst));
        if upsets == 1 {
            note(pattern, 1);
            continue;
        }
        for second in first..length {
            let mut both = pattern.clone();
            toggle(&mut both, code.neighbours(width, second, burst));
            // The two come in either order.
            note(both, if first == second { 1 } else { 2 });
        }
    }
    let all = f64::from(length).powi(upsets as i32);
    let share = |(effect, (ways, bits))| Share { effect, part: ways as f64 / all, bits };
    found.into_iter().map(share).collect()
}
