//! The benchmark baseline: the same message exchanges, written as bare loops over flat arrays.
//!
//! Each loop delivers the same messages in the same rounds as the failure-free protocol of the same
//! name, counts messages and bits in the same way, and reaches the same decisions. It has no
//! traits, faults, rules or monitors.

pub(crate) mod engine;

use std::hint::black_box;

/// The message and bit counts and the decisions of a baseline loop.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct BaselineResult {
    /// The number of messages that the baseline loop sent between different processes.
    pub(crate) messages: u64,
    /// The total size in bits of the messages that the baseline loop sent.
    pub(crate) bits: u64,
    /// The decision of each process.
    pub(crate) decided: Vec<u16>,
}

impl BaselineResult {
    /// Counts a broadcast from one process to all others.
    fn broadcast(&mut self, n: usize, from: usize, messages: u64, bits: u64) {
        for to in 0..n {
            if to != from {
                self.messages += messages;
                self.bits += bits;
            }
        }
    }
}

/// Runs the phase king protocol for two values without faults, as a baseline loop in which every
/// process counts every vote.
pub(crate) fn phase_king(n: usize, f: usize, inputs: &[u16]) -> BaselineResult {
    let mut result = BaselineResult::default();
    let mut x = inputs.to_vec();
    let mut sure = vec![false; n];
    for phase in 0..=f {
        let votes = x.clone();
        for from in 0..n {
            result.broadcast(n, from, 1, 1);
        }
        for to in 0..n {
            let mut counts = [0u32; 2];
            for vote in black_box(&votes) {
                counts[usize::from(*vote & 1)] += 1;
            }
            let maj = usize::from(counts[1] > counts[0]);
            x[to] = maj as u16;
            sure[to] = 2 * counts[maj] as usize > n + 2 * f;
        }
        let king = phase % n;
        result.broadcast(n, king, 1, 1);
        let value = x[king];
        for to in 0..n {
            if !sure[to] && to != king {
                x[to] = value;
            }
        }
    }
    result.decided = x;
    result
}

/// Runs FloodSet for two values without faults, as a baseline loop in which a set of values is two
/// bits of a word.
pub(crate) fn flood_set(n: usize, f: usize, inputs: &[u16]) -> BaselineResult {
    let mut result = BaselineResult::default();
    let mut seen: Vec<u64> = inputs.iter().map(|input| 1 << input).collect();
    let mut sent = vec![0u64; n];
    for _ in 0..=f {
        let new: Vec<u64> = seen.iter().zip(&sent).map(|(seen, sent)| seen & !sent).collect();
        for (from, set) in new.iter().enumerate().filter(|(_, set)| **set != 0) {
            result.broadcast(n, from, 1, u64::from(set.count_ones()));
        }
        sent.clone_from(&seen);
        for seen in &mut seen {
            for set in black_box(&new) {
                *seen |= set;
            }
        }
    }
    result.decided = seen.iter().map(|seen| seen.trailing_zeros() as u16).collect();
    result
}

/// One level of the OM(m) message tree: all paths of one length, with each general's value for each
/// path.
struct OmTreeLevel {
    /// For each relay path of this level of the OM(m) tree, the bit set of the generals on it.
    masks: Vec<u32>,
    /// The value that each general received along each relay path, indexed by path and then by
    /// general.
    values: Vec<u16>,
}

/// Runs the oral messages algorithm OM(m) without faults and with p0 as the commander, as a
/// baseline loop: relays the order along every path, then takes majorities.
pub(crate) fn om(n: usize, m: usize, order: u16) -> BaselineResult {
    let mut result = BaselineResult::default();
    let mut levels = vec![OmTreeLevel { masks: vec![1], values: vec![order; n] }];
    result.broadcast(n, 0, 1, 1);
    for _ in 0..m {
        let last = &levels[levels.len() - 1];
        let mut next = OmTreeLevel { masks: Vec::new(), values: Vec::new() };
        for (path, mask) in last.masks.iter().enumerate() {
            for from in (0..n).filter(|from| mask >> from & 1 == 0) {
                let value = last.values[path * n + from];
                let child = mask | 1 << from;
                next.masks.push(child);
                for to in 0..n {
                    let sent = child >> to & 1 == 0;
                    next.values.push(if sent { value } else { 0 });
                    result.messages += u64::from(sent);
                    result.bits += u64::from(sent);
                }
            }
        }
        levels.push(next);
    }
    let mut below = levels.pop().map(|level| level.values).unwrap_or_default();
    for level in levels.iter().rev() {
        below = majorities(n, level, &below);
    }
    result.decided = below;
    result.decided[0] = order;
    result
}

/// Returns each general's result for each path: the majority of its own value and the results of
/// the child paths.
fn majorities(n: usize, level: &OmTreeLevel, below: &[u16]) -> Vec<u16> {
    let mut out = Vec::with_capacity(level.values.len());
    let mut first = 0;
    for (path, mask) in level.masks.iter().enumerate() {
        for me in 0..n {
            let mut counts = [0u32; 2];
            counts[usize::from(level.values[path * n + me] & 1)] += 1;
            let others = (0..n).filter(|from| mask >> from & 1 == 0);
            for (child, from) in (first..).zip(others) {
                if from != me {
                    counts[usize::from(below[child * n + me] & 1)] += 1;
                }
            }
            out.push(u16::from(counts[1] > counts[0]));
        }
        first += n - mask.count_ones() as usize;
    }
    out
}
