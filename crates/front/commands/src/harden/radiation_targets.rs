//! Enumerates what radiation can hit, with the rate of each target and the distribution of effects.

use std::collections::BTreeMap;
use std::rc::Rc;

use quorate_kernel::Process;
use quorate_simulator::semantics::{BitFlipProtection, CorruptionOutcome, ErrorControlCode};

use super::radiation_exposure::{DatumKind, Execution};

/// The rates of upsets and latch-ups.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Rates {
    /// The rate of upsets per bit per second.
    pub(crate) upsets: f64,
    /// The number of neighbouring bits that one upset flips.
    pub(crate) burst: u32,
    /// The rate of latch-ups per process per second.
    pub(crate) latch_ups: f64,
    /// The interval of memory scrubbing. If `None`, errors are corrected only before each step.
    pub(crate) scrub_seconds: Option<f64>,
}

/// A codeword or a process that radiation can hit, with its hit rate.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Target {
    /// The expected number of radiation hits on this codeword or process in one execution.
    pub(crate) rate: f64,
    pub(crate) kind: TargetKind,
}

/// Whether a target is a codeword (bit flips) or a process (latch-ups).
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum TargetKind {
    /// The codeword of a state, message or stable record, in which radiation can flip bits.
    Codeword {
        datum: usize,
        code: ErrorControlCode,
        width: u32,
        /// The number of memory-scrubbing intervals in the lifetime of the codeword.
        scrubs: u32,
    },
    /// A process that a latch-up can stop, at one point in time.
    Process { process: Process, moment: usize },
}

/// Returns all codewords and (process, time) pairs of an execution that radiation hits at a
/// positive rate.
pub(crate) fn targets(
    execution: &dyn Execution,
    protection: BitFlipProtection,
    radiation: &Rates,
) -> Vec<Target> {
    let codeword = |(at, datum): (usize, &super::radiation_exposure::Datum)| {
        let (code, width) = (datum.kind.code(protection), datum.width);
        let scrub_seconds = radiation.scrub_seconds.filter(|_| datum.kind == DatumKind::State);
        let scrubs =
            scrub_seconds.map_or(1, |every| (datum.seconds / every).ceil().clamp(1.0, 1e9) as u32);
        let rate = radiation.upsets * f64::from(code.length(width)) * datum.seconds;
        Target { rate, kind: TargetKind::Codeword { datum: at, code, width, scrubs } }
    };
    let moments = execution.moments();
    let latch_ups = |process: u16| {
        let rate = radiation.latch_ups * execution.seconds() / moments as f64;
        (0..moments).map(move |moment| Target {
            rate,
            kind: TargetKind::Process { process: Process(process), moment },
        })
    };
    let data = execution.data().iter().enumerate().map(codeword);
    data.chain((0..execution.processes()).flat_map(latch_ups))
        .filter(|one| one.rate > 0.0)
        .collect()
}

/// The class of bit-flip patterns that have the same effect after decoding.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Share {
    pub(crate) effect: CorruptionOutcome,
    /// The fraction of all bit-flip patterns that have this effect after decoding.
    pub(crate) fraction: f64,
    /// The positions of the flipped bits in one pattern that has this effect.
    pub(crate) bits: Vec<u32>,
}

/// Toggles `bits` in a sorted set of flipped bits, so that a bit flipped twice is restored.
pub(crate) fn toggle(pattern: &mut Vec<u32>, bits: impl Iterator<Item = u32>) {
    for bit in bits {
        match pattern.binary_search(&bit) {
            Ok(at) => _ = pattern.remove(at),
            Err(at) => pattern.insert(at, bit),
        }
    }
}

/// Combines the effects of two bit upsets in one codeword that are separated by a memory scrub.
pub(crate) fn compose_effects(
    first: CorruptionOutcome,
    second: CorruptionOutcome,
) -> CorruptionOutcome {
    match (first, second) {
        (CorruptionOutcome::Detected, _) | (_, CorruptionOutcome::Detected) => {
            CorruptionOutcome::Detected
        }
        (CorruptionOutcome::None, other) | (other, CorruptionOutcome::None) => other,
        (CorruptionOutcome::Unnoticed(mut wrong), CorruptionOutcome::Unnoticed(more)) => {
            toggle(&mut wrong, more.into_iter());
            if wrong.is_empty() {
                CorruptionOutcome::None
            } else {
                CorruptionOutcome::Unnoticed(wrong)
            }
        }
    }
}

/// A cache of the effect distributions of one or two upsets, keyed by code, width, burst and count.
#[derive(Debug, Default)]
pub(crate) struct ShareCache(BTreeMap<(ErrorControlCode, u32, u32, u32), Rc<[Share]>>);

impl ShareCache {
    /// Returns the effect distribution of one or two upsets at uniformly random positions of a
    /// codeword.
    pub(crate) fn of(
        &mut self,
        code: ErrorControlCode,
        width: u32,
        burst: u32,
        upsets: u32,
    ) -> Rc<[Share]> {
        let known = self.0.entry((code, width, burst, upsets));
        Rc::clone(known.or_insert_with(|| shares(code, width, burst, upsets).into()))
    }
}

fn shares(code: ErrorControlCode, width: u32, burst: u32, upsets: u32) -> Vec<Share> {
    let length = code.length(width);
    let mut found: BTreeMap<CorruptionOutcome, (u64, Vec<u32>)> = BTreeMap::new();
    let mut record = |pattern: Vec<u32>, count: u64| {
        let entry = found.entry(code.effect(width, &pattern));
        entry.or_insert_with(|| (0, pattern)).0 += count;
    };
    for first in 0..length {
        let mut pattern = Vec::new();
        toggle(&mut pattern, code.neighbours(width, first, burst));
        if upsets == 1 {
            record(pattern, 1);
            continue;
        }
        for second in first..length {
            let mut both = pattern.clone();
            toggle(&mut both, code.neighbours(width, second, burst));
            // Two distinct positions can be hit in either order.
            record(both, if first == second { 1 } else { 2 });
        }
    }
    let all = f64::from(length).powi(upsets as i32);
    let share = |(effect, (count, bits))| Share { effect, fraction: count as f64 / all, bits };
    found.into_iter().map(share).collect()
}
