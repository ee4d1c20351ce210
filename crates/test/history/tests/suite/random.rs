//! Small histories drawn at random, judged as the definition says, and their witnesses least.

use quorate_history::{Call, History, Limits, Object, Operation, Shows, Value, Verdict, judge};

use crate::{brute, witness};

/// A generator of numbers (xorshift, Marsaglia 2003).
pub(crate) struct Draw(pub(crate) u64);

impl Draw {
    /// A generator whose numbers are unrelated to those of nearby seeds.
    pub(crate) fn spread(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1)
    }

    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) % end
    }
}

/// Objects whose least witnesses are defined by what others may have written.
const OBJECTS: [Object; 5] = [Object::Register, Object::Cas, Object::Lock, Object::Kv, Object::Log];

/// Strings that do not begin with each other, or do.
const PIECES: [[&str; 3]; 2] = [["a", "b", "c"], ["a", "ab", ""]];

fn value(draw: &mut Draw, object: Object, set: usize) -> Value {
    match object {
        Object::Kv => Value::Text(PIECES[set][draw.below(3) as usize].into()),
        _ => Value::Int(draw.below(3) as i64),
    }
}

fn seen(draw: &mut Draw, object: Object, set: usize) -> Value {
    let count = draw.below(3);
    match object {
        Object::Log => Value::List((0..count).map(|_| value(draw, object, set)).collect()),
        Object::Kv => {
            let parts: Vec<&str> =
                (0..count).map(|_| PIECES[set][draw.below(3) as usize]).collect();
            Value::Text(parts.concat())
        }
        _ if count == 0 => Value::Nil,
        _ => value(draw, object, set),
    }
}

fn call(draw: &mut Draw, object: Object, set: usize) -> Call {
    let kind = draw.below(4);
    match (object, kind) {
        (Object::Lock, 0 | 1) => Call::new("acquire", Value::Nil),
        (Object::Lock, _) => Call::new("release", Value::Nil),
        (Object::Register, 0 | 1) | (Object::Kv | Object::Cas, 0) => {
            Call::write(value(draw, object, set))
        }
        (Object::Cas, 1) | (Object::Kv, 3) => {
            Call::cas(value(draw, object, set), value(draw, object, set))
        }
        (Object::Log, 0 | 1) | (Object::Kv, 1) => Call::append(value(draw, object, set)),
        _ => Call::read(Some(seen(draw, object, set))),
    }
}

/// A history of up to seven operations of four processes on two keys; one in five has no answer.
fn drawn(seed: u64, object: Object) -> History {
    history_of(seed, object, 7, 4)
}

fn history_of(seed: u64, object: Object, longest: u64, processes: usize) -> History {
    let mut draw = Draw::spread(seed);
    let set = draw.below(2) as usize;
    let count = 1 + draw.below(longest) as usize;
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: Vec<usize> = Vec::new();
    let mut place = 0;
    while operations.len() < count || !open.is_empty() {
        if operations.len() < count && open.len() < processes && draw.below(2) == 0 {
            open.push(operations.len());
            let key = (draw.below(6) == 0).then_some(Value::Int(1));
            operations.push(Operation {
                process: Value::Int(operations.len() as i64),
                key,
                call: call(&mut draw, object, set),
                invoked: place,
                returned: None,
                line: place + 1,
            });
        } else if !open.is_empty() {
            let at = open.swap_remove(draw.below(open.len() as u64) as usize);
            operations[at].returned = (draw.below(5) > 0).then_some(place);
        }
        place += 1;
    }
    History { object, operations, failed: Vec::new() }
}

#[test]
fn verdicts_are_those_of_the_definition() {
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=4000 {
            let history = drawn(seed, object);
            let all: Vec<usize> = (0..history.operations.len()).collect();
            let found = witness(&history);
            let holds = brute::linearizable(&history, &all);
            assert_eq!(found.is_none(), holds, "{object:?} {seed}: {history:#?}");
            violated += u32::from(!holds);
        }
        assert!((400..3600).contains(&violated), "{object:?}: {violated} of 4000 are violated");
    }
}

#[test]
fn witnesses_are_not_explained_and_all_but_one_of_their_operations_are() {
    for object in [Object::Register, Object::Cas, Object::Lock, Object::Log] {
        for seed in 1..=2000 {
            let history = drawn(seed, object);
            let Some(witness) = witness(&history) else { continue };
            let of = &witness.operations;
            assert_eq!(witness.shows, Shows::Least);
            let shown = || format!("{object:?} {seed}: {of:?} of {history:#?}");
            assert!(!brute::linearizable(&history, of), "{}", shown());
            for left_out in of {
                let rest: Vec<usize> = of.iter().copied().filter(|at| at != left_out).collect();
                assert!(brute::linearizable(&history, &rest), "{left_out} in {}", shown());
            }
        }
    }
}

#[test]
fn witnesses_of_stores_are_not_linearizable_alone() {
    for seed in 1..=4000 {
        let history = drawn(seed, Object::Kv);
        let Some(found) = witness(&history) else { continue };
        let of = found.operations.iter().map(|at| history.operations[*at].clone());
        let alone = History { operations: of.collect(), ..history.clone() };
        let all: Vec<usize> = (0..alone.operations.len()).collect();
        assert!(!brute::linearizable(&alone, &all), "{seed}: {history:#?}");
        assert_eq!(found.shows, Shows::Least);
    }
}

#[test]
fn both_ways_to_search_agree() {
    let in_depth = Limits { early: u64::MAX, ..Limits::NONE };
    let through_time = Limits { early: 0, ..Limits::NONE };
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=6000 {
            let history = history_of(seed, object, 16, 7);
            let holds = |limits| judge(&history, limits).verdict == Verdict::Holds;
            assert_eq!(holds(in_depth), holds(through_time), "{object:?} {seed}: {history:#?}");
            violated += u32::from(!holds(in_depth));
        }
        assert!((100..5900).contains(&violated), "{object:?}: {violated} of 6000 are violated");
    }
}
