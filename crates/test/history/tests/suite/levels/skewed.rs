//! Runs of one order, recorded by processes whose clocks are wrong: sequentially consistent, and
//! hardly ever linearizable.

use quorate_history::{
    Call, Consistency, History, Initial, Judgement, Limits, Object, Operation, Value, Verdict,
    judge_at,
};

use crate::random::Draw;

/// An object that runs, as a list of numbers; its call gives the answer.
fn run(draw: &mut Draw, object: Object, held: &mut Vec<i64>, fresh: i64) -> Call {
    let number = |value: Option<i64>| Some(value.map_or(Value::Nil, Value::Int));
    let is_first = draw.below(2) == 0;
    match object {
        Object::Queue if is_first => {
            held.push(fresh);
            Call::new("enqueue", Value::Int(fresh))
        }
        Object::Queue => {
            let taken = if held.is_empty() { None } else { Some(held.remove(0)) };
            Call { output: number(taken), ..Call::new("dequeue", Value::Nil) }
        }
        Object::Counter if is_first => {
            held.resize(1, 0);
            held[0] += fresh % 3;
            Call::new("add", Value::Int(fresh % 3))
        }
        Object::Counter => Call::read(Some(Value::Int(held.first().copied().unwrap_or(0)))),
        Object::Lock if held.is_empty() => {
            held.push(0);
            Call::new("acquire", Value::Nil)
        }
        Object::Lock => {
            held.clear();
            Call::new("release", Value::Nil)
        }
        Object::Log if is_first => {
            held.push(fresh);
            Call::append(Value::Int(fresh))
        }
        Object::Log => {
            Call::read(Some(Value::List(held.iter().map(|one| Value::Int(*one)).collect())))
        }
        _ if is_first => {
            let old = held.pop();
            held.push(fresh % 5);
            old.map_or(Call::write(Value::Int(fresh % 5)), |old| {
                Call::cas(Value::Int(old), Value::Int(fresh % 5))
            })
        }
        _ => Call::read(number(held.first().copied())),
    }
}

/// A run of five processes; the clock of each is late by up to `skew` operations.
fn skewed(object: Object, count: u32, keys: u64, skew: u64) -> History {
    let mut draw = Draw(0x5EED);
    let late: Vec<u64> = (0..5).map(|_| draw.below(skew + 1)).collect();
    let mut held: Vec<Vec<i64>> = vec![Vec::new(); keys as usize];
    let mut recorded: Vec<(u64, Operation)> = Vec::new();
    for at in 0..count {
        let (process, key) = (draw.below(5), draw.below(keys));
        let call = run(&mut draw, object, &mut held[key as usize], i64::from(at) + 1);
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
fn a_run_with_wrong_clocks_is_sequential_and_its_order_is_soon_found() {
    let objects = [
        (Object::Queue, 1),
        (Object::Counter, 1),
        (Object::Lock, 10),
        (Object::Log, 1),
        (Object::Cas, 10),
    ];
    for (object, keys) in objects {
        let history = skewed(object, 300, keys, 5);
        let judged =
            |consistency| judge_at(&history, consistency, &Initial::Usual, Limits::NONE).judgement;
        assert!(matches!(judged(Consistency::Linearizable).verdict, Verdict::Violated(_)));
        let Judgement { verdict, configurations, .. } = judged(Consistency::Sequential);
        assert_eq!(verdict, Verdict::Holds, "{object:?}");
        assert!(configurations < 7000, "{configurations} for {object:?}");
    }
}
