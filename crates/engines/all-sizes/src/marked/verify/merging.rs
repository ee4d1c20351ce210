//! Replaces the arrows of a state that differ only in their messages by one arrow, which any of
//! those messages enables. A move that adds a voter keeps its message, because that is a deed.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::rules::{Arrow, Move, Rules, Table, Trigger};
use super::voters::Use;
use crate::marked::Few;

/// Merges the arrows, and drops the idle ones. The moves then have no writes.
pub(super) fn merge_arrows(rules: &mut Rules) {
    // Each move as its effects, with the message that those do not name.
    let mut effects = Table::<Move>::default();
    let mut split = Vec::new();
    for mut step in std::mem::take(&mut rules.moves).items {
        let is_counted = step.log.uses.iter().any(|(_, used)| matches!(used, Use::Adds { .. }));
        let message = step.message().filter(|_| !is_counted);
        if message.is_some() {
            step.trigger = Trigger::Union(0);
        }
        step.log.uses.retain(|(_, used)| !matches!(used, Use::Finds { .. }));
        let step = Move { writes: Few::new(), highest: Ordering::Less, ..step };
        split.push((effects.insert(step).0, message));
    }

    let mut unions = Table::<Vec<usize>>::default();
    let mut steps = FxHashMap::default();
    for arrows in &mut rules.arrows {
        let mut messages = BTreeMap::<_, Vec<usize>>::new();
        for arrow in std::mem::take(arrows).into_iter().filter(|arrow| !arrow.is_idle) {
            let (effect, message) = split[arrow.step];
            messages.entry((effect, arrow.to)).or_default().extend(message);
        }

        for ((effect, to), mut union) in messages {
            union.sort_unstable();
            union.dedup();
            let union = (!union.is_empty()).then(|| unions.insert(union).0);
            let step = *steps.entry((effect, union)).or_insert_with(|| {
                let step = effects.items[effect].clone();
                let trigger = union.map_or(step.trigger, Trigger::Union);
                rules.moves.insert(Move { trigger, ..step }).0
            });
            arrows.push(Arrow { step, to, is_idle: false });
        }
    }

    for (index, union) in unions.items.iter().enumerate() {
        for &message in union {
            rules.messages[message].unions.push(index);
        }
    }
}
