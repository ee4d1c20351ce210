//! Tests on serial executions recorded with skewed clocks, which are sequentially consistent but
//! rarely linearizable.

use quorate_history::{
    ConsistencyCheckResult, History, InitialValue, Limits, ObjectType, Operation, OperationCall,
    OperationConsistency, Value, Verdict, check_consistency,
};

use crate::random_linearizability::Xorshift;

/// Applies a random operation to `state` and returns the call with its correct result.
fn random_call(
    rng: &mut Xorshift,
    object: ObjectType,
    state: &mut Vec<i64>,
    fresh: i64,
) -> OperationCall {
    let number = |value: Option<i64>| Some(value.map_or(Value::Nil, Value::Int));
    let is_first = rng.below(2) == 0;
    match object {
        ObjectType::Queue if is_first => {
            state.push(fresh);
            OperationCall::new("enqueue", Value::Int(fresh))
        }
        ObjectType::Queue => {
            let taken = if state.is_empty() { None } else { Some(state.remove(0)) };
            OperationCall { output: number(taken), ..OperationCall::new("dequeue", Value::Nil) }
        }
        ObjectType::Counter if is_first => {
            state.resize(1, 0);
            state[0] += fresh % 3;
            OperationCall::new("add", Value::Int(fresh % 3))
        }
        ObjectType::Counter => {
            OperationCall::read(Some(Value::Int(state.first().copied().unwrap_or(0))))
        }
        ObjectType::Lock if state.is_empty() => {
            state.push(0);
            OperationCall::new("acquire", Value::Nil)
        }
        ObjectType::Lock => {
            state.clear();
            OperationCall::new("release", Value::Nil)
        }
        ObjectType::Log if is_first => {
            state.push(fresh);
            OperationCall::append(Value::Int(fresh))
        }
        ObjectType::Log => OperationCall::read(Some(Value::List(
            state.iter().map(|one| Value::Int(*one)).collect(),
        ))),
        _ if is_first => {
            let old = state.pop();
            state.push(fresh % 5);
            old.map_or(OperationCall::write(Value::Int(fresh % 5)), |old| {
                OperationCall::cas(Value::Int(old), Value::Int(fresh % 5))
            })
        }
        _ => OperationCall::read(number(state.first().copied())),
    }
}

/// Generates a history of five processes, each with a clock offset of up to `skew` operations.
fn skewed_history(object: ObjectType, count: u32, keys: u64, skew: u64) -> History {
    let mut rng = Xorshift(0x5EED);
    let late: Vec<u64> = (0..5).map(|_| rng.below(skew + 1)).collect();
    let mut state: Vec<Vec<i64>> = vec![Vec::new(); keys as usize];
    let mut recorded: Vec<(u64, Operation)> = Vec::new();
    for at in 0..count {
        let (process, key) = (rng.below(5), rng.below(keys));
        let call = random_call(&mut rng, object, &mut state[key as usize], i64::from(at) + 1);
        let operation = Operation {
            process: Value::Int(process as i64),
            key: Some(Value::Int(key as i64)),
            call,
            invoked: 0,
            returned: None,
            line: 0,
        };
        recorded.push((u64::from(at) + late[process as usize], operation));
    }
    recorded.sort_by_key(|(time, _)| *time);
    let placed = (0..).zip(recorded).map(|(at, (_, one))| Operation {
        invoked: 2 * at,
        returned: Some(2 * at + 1),
        line: 2 * at + 1,
        ..one
    });
    History { object, operations: placed.collect(), failed: Vec::new() }
}

#[test]
fn skewed_clocks_break_linearizability_but_not_sequential_consistency() {
    let objects = [
        (ObjectType::Queue, 1),
        (ObjectType::Counter, 1),
        (ObjectType::Lock, 10),
        (ObjectType::Log, 1),
        (ObjectType::Cas, 10),
    ];
    for (object, keys) in objects {
        let history = skewed_history(object, 300, keys, 5);
        let check_model = |consistency| {
            check_consistency(&history, consistency, &InitialValue::Default, Limits::NONE).result
        };
        assert!(matches!(
            check_model(OperationConsistency::Linearizable).verdict,
            Verdict::Violated(_)
        ));
        let ConsistencyCheckResult { verdict, configurations, .. } =
            check_model(OperationConsistency::Sequential);
        assert_eq!(verdict, Verdict::Holds, "{object:?}");
        assert!(configurations < 7000, "{configurations} for {object:?}");
    }
}
