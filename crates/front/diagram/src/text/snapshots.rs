//! The states of the processes at a few moments of a long run: before its faults, or before its
//! outputs if it has none, and at its end.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Range;

use quorate_trace::{Event, EventKind};

use super::TextDiagram;
use crate::canvas::TextStyle;
use crate::relevance::is_output;
use crate::text_fit;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

const MOMENTS_MAX: usize = 5;
/// The number of moments among which those are chosen.
const CANDIDATES_MAX: usize = 200;
const FIELDS_MAX: usize = 3;
/// The longest value that a lifeline has room for.
const VALUE_MAX: usize = 17;

/// The value of each field, by process.
type GlobalState<'a> = BTreeMap<&'a str, BTreeMap<u16, &'a str>>;

#[derive(Default)]
pub(super) struct Snapshots<'a> {
    /// Global states, each with the position of the event after which it holds.
    moments: Vec<(usize, GlobalState<'a>)>,
    /// The fields that are drawn: those that take the most values which fit.
    fields: Vec<&'a str>,
}

impl<'a> Snapshots<'a> {
    pub(super) fn of(scene: &TraceIndex<'a>) -> Self {
        let events = || scene.trace.events.iter().enumerate().filter(|(_, it)| scene.is_valid(it));
        let is_turn = if events().any(|(_, it)| is_fault(it)) { is_fault } else { is_output };
        let (mut state, mut changed_at, mut moments) = (GlobalState::new(), None, Vec::new());
        for (at, event) in events() {
            if let EventKind::State { fields, .. } = &event.kind {
                for (name, value) in fields {
                    state.entry(name).or_default().insert(event.process, value);
                }
                changed_at = Some(at);
            } else if is_turn(event) && moments.len() < CANDIDATES_MAX {
                moments.extend(changed_at.take().map(|at| (at, state.clone())));
            }
        }
        let mut fields: Vec<&str> = state.keys().copied().collect();
        moments.extend(changed_at.map(|at| (at, state)));
        let values = |name: &str| -> Vec<&str> {
            let all = moments.iter().filter_map(|(_, state)| state.get(name));
            all.flat_map(BTreeMap::values).copied().collect()
        };
        fields.sort_by_cached_key(|name| {
            let fitting = values(name).into_iter().filter(|it| it.chars().count() <= VALUE_MAX);
            (Reverse(BTreeSet::from_iter(fitting).len()), name.len())
        });
        let mut seen = BTreeSet::new();
        fields.retain(|name| seen.insert(values(name)));
        fields.truncate(FIELDS_MAX);
        moments
            .dedup_by(|(_, one), (_, other)| fields.iter().all(|it| one.get(it) == other.get(it)));
        let (all, kept) = (moments.len(), moments.len().min(MOMENTS_MAX));
        let spread = (1..=kept).map(|k| moments[(k * all).div_ceil(kept) - 1].clone());
        Self { moments: spread.collect(), fields }
    }

    /// Appends a row for each field of the states that are reached by these events.
    pub(super) fn draw(
        &self,
        diagram: &mut TextDiagram<'_, '_>,
        events: Range<usize>,
        clock: TimeFormat,
    ) {
        for (at, state) in self.moments.iter().filter(|(at, _)| events.contains(at)) {
            diagram.time_label = diagram.time_cell(clock, diagram.scene.when(*at));
            diagram.position = Some(*at);
            for name in &self.fields {
                let mut line = diagram.lifelines();
                for (who, value) in state.get(name).into_iter().flatten() {
                    let ink = if diagram.crashed.contains(who) {
                        TextStyle::Faint
                    } else {
                        TextStyle::Strong
                    };
                    let value = text_fit::truncate(value, diagram.lanes.gap - 1);
                    line.centre(diagram.lanes.column(*who), &value, ink);
                }
                diagram.push(line, name, TextStyle::Faint);
            }
        }
    }
}

fn is_fault(event: &Event) -> bool {
    use EventKind::{Crash, Cut, Heal, Restart};
    matches!(event.kind, Crash { .. } | Restart { .. } | Cut { .. } | Heal { .. })
}
