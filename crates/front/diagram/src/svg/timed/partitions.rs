//! Computes the intervals of a timed run during which the network is partitioned.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::trace_index::TraceIndex;
use quorate_trace::EventKind;

use crate::atomic_steps::AtomicStep;
use crate::describe;

/// The maximum number of links in one `Cut` (network partition) event that the diagram tracks.
/// Larger cuts are ignored.
const PAIRS_MAX: usize = 4096;

/// An interval during which the same set of links is cut.
#[derive(Clone, Debug)]
pub(super) struct PartitionInterval {
    pub(super) from: u64,
    /// The time at which the set of cut links next changes, or `None` if it stays until the end of
    /// the run.
    pub(super) until: Option<u64>,
    pub(super) caption: String,
    /// The position in the trace of the event, a cut or a heal, that starts the partition interval.
    pub(super) at: usize,
}

/// Returns the intervals during which links are cut, in order.
pub(super) fn partitions(
    scene: &TraceIndex<'_>,
    steps: &[AtomicStep<'_>],
) -> Vec<PartitionInterval> {
    let mut partitions: Vec<PartitionInterval> = Vec::new();
    let mut down: BTreeMap<u16, BTreeSet<u16>> = BTreeMap::new();
    for step in steps {
        let mut changed = false;
        for (_, event) in &step.events {
            match &event.kind {
                EventKind::Cut { from, to } if from.len().saturating_mul(to.len()) <= PAIRS_MAX => {
                    for &process in from {
                        down.entry(process).or_default().extend(to);
                    }
                    changed = true;
                }
                EventKind::Heal { from, to } => {
                    for process in from {
                        if let Some(others) = down.get_mut(process) {
                            others.retain(|other| !to.contains(other));
                        }
                    }
                    changed = true;
                }
                _ => {}
            }
        }
        if !changed {
            continue;
        }
        down.retain(|_, others| !others.is_empty());
        if let Some(last) = partitions.last_mut().filter(|last| last.until.is_none()) {
            last.until = Some(step.time);
        }
        if !down.is_empty() {
            let caption = format!("cut {}", describe::partition_sides(scene, &down));
            partitions.push(PartitionInterval {
                from: step.time,
                until: None,
                caption,
                at: step.events[0].0,
            });
        }
    }
    partitions
}
