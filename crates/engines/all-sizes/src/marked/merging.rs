//! Merges the edges of a state that differ only in their messages.
//!
//! With a log there are hundreds of classes of message, and most of them have the same result in a
//! state. A merged edge has a *union* of messages, of which any one is enough. That leaves each
//! world as it is. But the edge no longer says what a step answers, so only the proofs about logs
//! can use it.

use std::cmp::Ordering;

use rustc_hash::FxHashMap;

use super::Few;
use super::effort::{Effort, Result};
use super::rules::{Counting, Edge, MessageId, Numbered, Rule, RuleId, Rules, StateId, Stimulus};

pub(super) fn merge_edges(rules: &mut Rules, effort: &Effort<'_>) -> Result<()> {
    let mut merged = Numbered::<Rule>::default();
    let mut unions = Numbered::<Vec<MessageId>>::default();
    let mut results = Numbered::<Rule>::default();
    let result_ids = Vec::from_iter(rules.rules.iter().map(|rule| results.number(result_of(rule))));

    // The new rule for a result and its union.
    let mut new_ids = FxHashMap::<(usize, Option<usize>), RuleId>::default();
    for (source, edges) in rules.edges.iter_mut().enumerate() {
        effort.spend(1 + edges.len() as u64 / 8)?;
        let mut causes = Vec::<(usize, StateId, Option<MessageId>)>::new();
        for Edge { rule, target } in std::mem::take(edges) {
            let result = &results[result_ids[rule]];
            if target != source || !result.is_silent() {
                let is_merged = matches!(result.stimulus, Stimulus::AnyOf(_));
                let message = rules.rules[rule].message().filter(|_| is_merged);
                causes.push((result_ids[rule], target, message));
            }
        }
        causes.sort_unstable();
        causes.dedup();

        for alike in causes.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)) {
            let (result, target, message) = alike[0];
            let union =
                message.map(|_| unions.number(alike.iter().filter_map(|cause| cause.2).collect()));
            let rule = *new_ids.entry((result, union)).or_insert_with(|| {
                let stimulus = union.map_or(results[result].stimulus, Stimulus::AnyOf);
                merged.number(Rule { stimulus, ..results[result].clone() })
            });
            edges.push(Edge { rule, target });
        }
    }

    rules.rules = merged.all;
    rules.unions = unions.all;
    Ok(())
}

/// Returns a rule without what no world looks at. That includes its message, unless that makes its
/// sender a voter.
fn result_of(rule: &Rule) -> Rule {
    let mut result = Rule { writes: Few::new(), highest: Ordering::Less, ..rule.clone() };
    result.counting.retain(|counting| !matches!(counting, Counting::Finds(..)));

    let adds = rule.counting.iter().any(|counting| matches!(counting, Counting::Adds(..)));
    if rule.message().is_some() && !adds {
        result.stimulus = Stimulus::AnyOf(0);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::super::rules::Ending;
    use super::*;

    fn rule_on(message: MessageId, decision: u8) -> Rule {
        Rule {
            stimulus: Stimulus::Message(message),
            ending: Ending::Complete,
            writes: Few::new(),
            foreign: Vec::new(),
            is_owner: None,
            is_sender_owner: None,
            drawn: None,
            highest: Ordering::Less,
            counting: Few::new(),
            kept: Few::new(),
            keeps_voters: true,
            sends: Vec::new(),
            votes: Vec::new(),
            leads: Vec::new(),
            decisions: Few::from_slice(&[decision]),
            log_effects: Default::default(),
        }
    }

    #[test]
    fn a_merged_edge_has_each_message_with_its_result_and_its_target() {
        let edges = [(0, 0), (1, 0), (2, 0), (3, 1)].map(|(rule, target)| Edge { rule, target });
        let mut rules = Rules {
            rules: vec![rule_on(0, 0), rule_on(1, 1), rule_on(2, 0), rule_on(3, 0)],
            edges: vec![edges.into()],
            ..Rules::default()
        };
        merge_edges(&mut rules, &Effort::new(&|_| false)).expect("nothing stops it");

        let mut merged = Vec::new();
        for (rule, target) in rules.from(0) {
            let Stimulus::AnyOf(union) = rule.stimulus else { panic!("{rule:?} is not merged") };
            merged.push((&rules.unions[union][..], rule.decisions[0], target));
        }
        merged.sort_unstable();
        assert_eq!(merged, [(&[0, 2][..], 0, 0), (&[1], 1, 0), (&[3], 0, 1)]);
    }
}
