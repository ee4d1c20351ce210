//! Tests on long histories of simulated replicated registers, whose consistency is known by
//! construction.

use std::collections::BTreeMap;

use quorate_history::{
    ConsistencyCheckResult, ExplainedCheckResult, History, InitialValue, Limits, ObjectType,
    Operation, OperationCall, OperationConsistency, StopReason, Value, Verdict, check_consistency,
};

use crate::random_linearizability::Xorshift;

/// The order in which writes are delivered to replicas.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeliveryOrder {
    /// Total order: all replicas apply the writes in the same order, and a writer applies its own
    /// before returning. This is sequentially consistent (Attiya and Welch, TOCS 1994, section 4).
    Ordered,
    /// Causal order: a write is applied after all that its writer had applied.
    Causal,
    /// Writes are delivered to replicas in any order.
    Any,
}

struct Replica {
    values: BTreeMap<u64, i64>,
    /// The replica's vector clock: the number of writes of each process that it has applied.
    known: Vec<usize>,
}

struct ReplicatedWrite {
    process: usize,
    key: u64,
    value: i64,
    /// The writer's vector clock at the time of the write.
    dependencies: Vec<usize>,
}

/// Generates a register history of five processes, each reading from its own replica. Written
/// values are unique, unless `values` limits how many there are.
pub(crate) fn history(
    count: u32,
    keys: u64,
    values: Option<i64>,
    delivery: DeliveryOrder,
) -> History {
    let mut rng = Xorshift(0x5EED);
    let mut writes: Vec<ReplicatedWrite> = Vec::new();
    let replica = || Replica { values: BTreeMap::new(), known: vec![0; 5] };
    let mut replicas: Vec<Replica> = (0..5).map(|_| replica()).collect();
    let mut delivered: Vec<Vec<usize>> = vec![Vec::new(); 5];
    let mut operations = Vec::new();
    for index in 0..count {
        let process = rng.below(5) as usize;
        let key = rng.below(keys);
        for _ in 0..rng.below(4) {
            deliver_one(
                &mut rng,
                &mut replicas[process],
                &mut delivered[process],
                &writes,
                delivery,
            );
        }
        let is_write = rng.below(3) == 0;
        let call = if is_write {
            let value = values.map_or(i64::from(index) + 1, |few| i64::from(index) % few + 1);
            let dependencies = replicas[process].known.clone();
            writes.push(ReplicatedWrite { process, key, value, dependencies });
            let last = writes.len() - 1;
            if delivery == DeliveryOrder::Ordered {
                // The writer first applies all earlier writes in the total order.
                for write in delivered[process].len()..last {
                    apply(&mut replicas[process], &mut delivered[process], &writes, write);
                }
            }
            apply(&mut replicas[process], &mut delivered[process], &writes, last);
            OperationCall::write(Value::Int(value))
        } else {
            let value = replicas[process].values.get(&key);
            OperationCall::read(Some(value.map_or(Value::Nil, |value| Value::Int(*value))))
        };
        operations.push(Operation {
            process: Value::Int(process as i64),
            key: Some(Value::Int(key as i64)),
            call,
            invoked: 2 * index,
            returned: Some(2 * index + 1),
            line: 2 * index + 1,
        });
    }
    History { object: ObjectType::Register, operations, failed: Vec::new() }
}

fn apply(replica: &mut Replica, delivered: &mut Vec<usize>, writes: &[ReplicatedWrite], at: usize) {
    let ReplicatedWrite { process, key, value, .. } = writes[at];
    replica.values.insert(key, value);
    replica.known[process] += 1;
    delivered.push(at);
}

/// Delivers one random write to a replica, if the delivery order allows any.
fn deliver_one(
    rng: &mut Xorshift,
    replica: &mut Replica,
    delivered: &mut Vec<usize>,
    writes: &[ReplicatedWrite],
    delivery: DeliveryOrder,
) {
    let recent = writes.len().saturating_sub(60)..writes.len();
    let may = |at: &usize| match delivery {
        DeliveryOrder::Ordered => *at == delivered.len(),
        DeliveryOrder::Causal => {
            let write = &writes[*at];
            let knows = write
                .dependencies
                .iter()
                .zip(&replica.known)
                .all(|(dependencies, known)| dependencies <= known);
            knows && write.dependencies[write.process] == replica.known[write.process]
        }
        DeliveryOrder::Any => !delivered.contains(at),
    };
    let all = if delivery == DeliveryOrder::Any { recent } else { 0..writes.len() };
    let next: Vec<usize> = all.rev().take(400).filter(may).collect();
    if !next.is_empty() {
        let at = next[rng.below(next.len() as u64) as usize];
        apply(replica, delivered, writes, at);
    }
}

fn check_history(history: &History, consistency: OperationConsistency) -> ExplainedCheckResult {
    check_consistency(history, consistency, &InitialValue::Default, Limits::NONE)
}

fn witness_size(result: &ExplainedCheckResult) -> Option<usize> {
    match &result.result.verdict {
        Verdict::Violated(witness) => Some(witness.operations.len()),
        _ => None,
    }
}

#[test]
fn totally_ordered_delivery_is_quickly_proved_sequential() {
    for (keys, values) in [(1, None), (20, None), (1, Some(5)), (20, Some(5))] {
        let history = history(3000, keys, values, DeliveryOrder::Ordered);
        assert!(
            witness_size(&check_history(&history, OperationConsistency::Linearizable)).is_some()
        );
        for consistency in [OperationConsistency::Sequential, OperationConsistency::Causal] {
            let ConsistencyCheckResult { verdict, configurations, .. } =
                check_history(&history, consistency).result;
            assert_eq!(verdict, Verdict::Holds, "{consistency:?}, {keys} keys, {values:?}");
            assert!(configurations < 3300, "{configurations} for {keys} keys, {values:?}");
        }
    }
}

#[test]
fn causal_delivery_is_causal_but_not_sequential() {
    for keys in [1, 3, 20] {
        let history = history(3000, keys, None, DeliveryOrder::Causal);
        assert_eq!(
            check_history(&history, OperationConsistency::Causal).result.verdict,
            Verdict::Holds
        );
        let again = self::history(3000, keys, Some(1000), DeliveryOrder::Causal);
        assert_eq!(
            check_history(&again, OperationConsistency::Causal).result.verdict,
            Verdict::Holds
        );
        let witness_size = witness_size(&check_history(&history, OperationConsistency::Sequential));
        assert!(
            witness_size.is_some_and(|witness_size| witness_size <= 8),
            "{witness_size:?} for {keys} keys"
        );
    }
}

#[test]
fn unordered_delivery_violates_causality_with_a_small_witness() {
    for keys in [1, 3, 20] {
        let history = history(3000, keys, None, DeliveryOrder::Any);
        let witness_size = witness_size(&check_history(&history, OperationConsistency::Causal));
        assert!(
            witness_size.is_some_and(|witness_size| witness_size <= 6),
            "{witness_size:?} for {keys} keys"
        );
    }
}

#[test]
fn sequential_search_respects_limits_and_reports_witnesses() {
    let hard = history(300, 1, Some(5), DeliveryOrder::Causal);
    let few = Limits { configurations: 10_000, ..Limits::NONE };
    let result =
        check_consistency(&hard, OperationConsistency::Sequential, &InitialValue::Default, few);
    let verdict = result.result.verdict;
    assert_eq!(verdict, Verdict::Inconclusive(StopReason::Configurations));
    let little = Limits { bytes: 100_000, ..Limits::NONE };
    let result =
        check_consistency(&hard, OperationConsistency::Sequential, &InitialValue::Default, little);
    assert_eq!(result.result.verdict, Verdict::Inconclusive(StopReason::Memory));
    let broken = history(3000, 1, Some(100), DeliveryOrder::Any);
    let Verdict::Violated(witness) =
        check_history(&broken, OperationConsistency::Sequential).result.verdict
    else {
        panic!("it is sequential");
    };
    assert!(witness.operations.len() < 40 && witness.first_failure.is_some(), "{witness:?}");
}
