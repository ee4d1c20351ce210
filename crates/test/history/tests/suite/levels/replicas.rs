//! Histories of replicated registers: longer ones, whose level is known by how they are made.

use std::collections::BTreeMap;

use quorate_history::{
    Assessment, Call, Consistency, History, Initial, Judgement, Limits, Object, Operation, Spent,
    Value, Verdict, judge_at,
};

use crate::random::Draw;

/// The order in which replicas learn of writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spread {
    /// All in the same order, sooner or later, and each its own at once. This is sequentially
    /// consistent (Attiya and Welch, TOCS 1994, section 4).
    Ordered,
    /// Each write after those that its writer knew.
    Causal,
    /// In any order.
    Any,
}

struct Replica {
    values: BTreeMap<u64, i64>,
    /// The number of writes of each process that it knows.
    known: Vec<usize>,
}

struct Write {
    process: usize,
    key: u64,
    value: i64,
    /// What its writer knew.
    after: Vec<usize>,
}

/// A history of five processes, each with a replica that it reads, on some registers. Values are
/// written once, or are taken from a few.
pub(crate) fn history(count: u32, keys: u64, values: Option<i64>, spread: Spread) -> History {
    let mut draw = Draw(0x5EED);
    let mut writes: Vec<Write> = Vec::new();
    let replica = || Replica { values: BTreeMap::new(), known: vec![0; 5] };
    let mut replicas: Vec<Replica> = (0..5).map(|_| replica()).collect();
    let mut learned: Vec<Vec<usize>> = vec![Vec::new(); 5];
    let mut operations = Vec::new();
    for place in 0..count {
        let process = draw.below(5) as usize;
        let key = draw.below(keys);
        for _ in 0..draw.below(4) {
            learn(&mut draw, &mut replicas[process], &mut learned[process], &writes, spread);
        }
        let is_write = draw.below(3) == 0;
        let call = if is_write {
            let value = values.map_or(i64::from(place) + 1, |few| i64::from(place) % few + 1);
            let after = replicas[process].known.clone();
            writes.push(Write { process, key, value, after });
            let last = writes.len() - 1;
            if spread == Spread::Ordered {
                // It waits until all before are known.
                for write in learned[process].len()..last {
                    apply(&mut replicas[process], &mut learned[process], &writes, write);
                }
            }
            apply(&mut replicas[process], &mut learned[process], &writes, last);
            Call::write(Value::Int(value))
        } else {
            let value = replicas[process].values.get(&key);
            Call::read(Some(value.map_or(Value::Nil, |value| Value::Int(*value))))
        };
        operations.push(Operation {
            process: Value::Int(process as i64),
            key: Some(Value::Int(key as i64)),
            call,
            invoked: 2 * place,
            returned: Some(2 * place + 1),
            line: 2 * place + 1,
        });
    }
    History { object: Object::Register, operations, failed: Vec::new() }
}

fn apply(replica: &mut Replica, learned: &mut Vec<usize>, writes: &[Write], at: usize) {
    let Write { process, key, value, .. } = writes[at];
    replica.values.insert(key, value);
    replica.known[process] += 1;
    learned.push(at);
}

/// Lets a replica learn of a write, if one may come next.
fn learn(
    draw: &mut Draw,
    replica: &mut Replica,
    learned: &mut Vec<usize>,
    writes: &[Write],
    spread: Spread,
) {
    let recent = writes.len().saturating_sub(60)..writes.len();
    let may = |at: &usize| match spread {
        Spread::Ordered => *at == learned.len(),
        Spread::Causal => {
            let write = &writes[*at];
            let knows = write.after.iter().zip(&replica.known).all(|(after, known)| after <= known);
            knows && write.after[write.process] == replica.known[write.process]
        }
        Spread::Any => !learned.contains(at),
    };
    let all = if spread == Spread::Any { recent } else { 0..writes.len() };
    let next: Vec<usize> = all.rev().take(400).filter(may).collect();
    if !next.is_empty() {
        let at = next[draw.below(next.len() as u64) as usize];
        apply(replica, learned, writes, at);
    }
}

fn assessed(history: &History, consistency: Consistency) -> Assessment {
    judge_at(history, consistency, &Initial::Usual, Limits::NONE)
}

fn size(assessment: &Assessment) -> Option<usize> {
    match &assessment.judgement.verdict {
        Verdict::Violated(witness) => Some(witness.operations.len()),
        _ => None,
    }
}

#[test]
fn replicas_that_learn_in_one_order_are_sequential_and_it_is_soon_found() {
    for (keys, values) in [(1, None), (20, None), (1, Some(5)), (20, Some(5))] {
        let history = history(3000, keys, values, Spread::Ordered);
        assert!(size(&assessed(&history, Consistency::Linearizable)).is_some());
        for consistency in [Consistency::Sequential, Consistency::Causal] {
            let Judgement { verdict, configurations, .. } =
                assessed(&history, consistency).judgement;
            assert_eq!(verdict, Verdict::Holds, "{consistency:?}, {keys} keys, {values:?}");
            assert!(configurations < 3300, "{configurations} for {keys} keys, {values:?}");
        }
    }
}

#[test]
fn replicas_that_learn_causes_first_are_causal_and_few_operations_show_that_no_more() {
    for keys in [1, 3, 20] {
        let history = history(3000, keys, None, Spread::Causal);
        assert_eq!(assessed(&history, Consistency::Causal).judgement.verdict, Verdict::Holds);
        let again = self::history(3000, keys, Some(1000), Spread::Causal);
        assert_eq!(assessed(&again, Consistency::Causal).judgement.verdict, Verdict::Holds);
        let size = size(&assessed(&history, Consistency::Sequential));
        assert!(size.is_some_and(|size| size <= 8), "{size:?} for {keys} keys");
    }
}

#[test]
fn replicas_that_learn_in_any_order_are_not_causal_and_few_operations_show_it() {
    for keys in [1, 3, 20] {
        let history = history(3000, keys, None, Spread::Any);
        let size = size(&assessed(&history, Consistency::Causal));
        assert!(size.is_some_and(|size| size <= 6), "{size:?} for {keys} keys");
    }
}

#[test]
fn a_search_that_is_too_long_is_given_up_and_a_violation_that_it_finds_is_shown() {
    let hard = history(300, 1, Some(5), Spread::Causal);
    let few = Limits { configurations: 10_000, ..Limits::NONE };
    let assessment = judge_at(&hard, Consistency::Sequential, &Initial::Usual, few);
    let verdict = assessment.judgement.verdict;
    assert_eq!(verdict, Verdict::Inconclusive(Spent::Configurations));
    let little = Limits { bytes: 100_000, ..Limits::NONE };
    let assessment = judge_at(&hard, Consistency::Sequential, &Initial::Usual, little);
    assert_eq!(assessment.judgement.verdict, Verdict::Inconclusive(Spent::Memory));
    let broken = history(3000, 1, Some(100), Spread::Any);
    let Verdict::Violated(witness) = assessed(&broken, Consistency::Sequential).judgement.verdict
    else {
        panic!("it is sequential");
    };
    assert!(witness.operations.len() < 40 && witness.broke.is_some(), "{witness:?}");
}
