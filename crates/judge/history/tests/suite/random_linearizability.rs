//! Compares the linearizability checker with brute force on small random histories, and checks that
//! witnesses are minimal.

use quorate_history::{
    History, Limits, ObjectType, Operation, OperationCall, Value, Verdict, WitnessMinimality,
    check_linearizability,
};

use crate::{brute_force, witness};

/// A xorshift pseudo-random number generator (Marsaglia 2003).
pub(crate) struct Xorshift(pub(crate) u64);

impl Xorshift {
    /// Creates a generator whose output is unrelated to that of nearby seeds.
    pub(crate) fn from_seed(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1)
    }

    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) % end
    }
}

/// The object types under test: those whose state the linearizability checker represents as a list
/// of tokens.
const OBJECTS: [ObjectType; 5] =
    [ObjectType::Register, ObjectType::Cas, ObjectType::Lock, ObjectType::Kv, ObjectType::Log];

/// Two sets of strings to write: a prefix-free one, and one in which a string is a prefix of
/// another.
const PIECES: [[&str; 3]; 2] = [["a", "b", "c"], ["a", "ab", ""]];

fn value(rng: &mut Xorshift, object: ObjectType, set: usize) -> Value {
    match object {
        ObjectType::Kv => Value::Text(PIECES[set][rng.below(3) as usize].into()),
        _ => Value::Int(rng.below(3) as i64),
    }
}

fn random_read_result(rng: &mut Xorshift, object: ObjectType, set: usize) -> Value {
    let count = rng.below(3);
    match object {
        ObjectType::Log => Value::List((0..count).map(|_| value(rng, object, set)).collect()),
        ObjectType::Kv => {
            let parts: Vec<&str> = (0..count).map(|_| PIECES[set][rng.below(3) as usize]).collect();
            Value::Text(parts.concat())
        }
        _ if count == 0 => Value::Nil,
        _ => value(rng, object, set),
    }
}

fn call(rng: &mut Xorshift, object: ObjectType, set: usize) -> OperationCall {
    let kind = rng.below(4);
    match (object, kind) {
        (ObjectType::Lock, 0 | 1) => OperationCall::new("acquire", Value::Nil),
        (ObjectType::Lock, _) => OperationCall::new("release", Value::Nil),
        (ObjectType::Register, 0 | 1) | (ObjectType::Kv | ObjectType::Cas, 0) => {
            OperationCall::write(value(rng, object, set))
        }
        (ObjectType::Cas, 1) | (ObjectType::Kv, 3) => {
            OperationCall::cas(value(rng, object, set), value(rng, object, set))
        }
        (ObjectType::Log, 0 | 1) | (ObjectType::Kv, 1) => {
            OperationCall::append(value(rng, object, set))
        }
        _ => OperationCall::read(Some(random_read_result(rng, object, set))),
    }
}

/// Generates a history of up to seven operations, at most four at a time, on two keys. About one
/// operation in five is indeterminate.
fn random_history(seed: u64, object: ObjectType) -> History {
    history_of(seed, object, 7, 4)
}

fn history_of(seed: u64, object: ObjectType, max_operations: u64, processes: usize) -> History {
    let mut rng = Xorshift::from_seed(seed);
    let set = rng.below(2) as usize;
    let count = 1 + rng.below(max_operations) as usize;
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: Vec<usize> = Vec::new();
    let mut position = 0;
    while operations.len() < count || !open.is_empty() {
        if operations.len() < count && open.len() < processes && rng.below(2) == 0 {
            open.push(operations.len());
            let key = (rng.below(6) == 0).then_some(Value::Int(1));
            operations.push(Operation {
                process: Value::Int(operations.len() as i64),
                key,
                call: call(&mut rng, object, set),
                invoked: position,
                returned: None,
                line: position + 1,
            });
        } else if !open.is_empty() {
            let at = open.swap_remove(rng.below(open.len() as u64) as usize);
            operations[at].returned = (rng.below(5) > 0).then_some(position);
        }
        position += 1;
    }
    History { object, operations, failed: Vec::new() }
}

#[test]
fn linearizability_verdicts_match_brute_force() {
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=4000 {
            let history = random_history(seed, object);
            let all: Vec<usize> = (0..history.operations.len()).collect();
            let found = witness(&history);
            let holds = brute_force::is_linearizable(&history, &all);
            assert_eq!(found.is_none(), holds, "{object:?} {seed}: {history:#?}");
            violated += u32::from(!holds);
        }
        assert!((400..3600).contains(&violated), "{object:?}: {violated} of 4000 are violated");
    }
}

#[test]
fn linearizability_witnesses_are_minimal() {
    for object in [ObjectType::Register, ObjectType::Cas, ObjectType::Lock, ObjectType::Log] {
        for seed in 1..=2000 {
            let history = random_history(seed, object);
            let Some(witness) = witness(&history) else { continue };
            let indices = &witness.operations;
            assert_eq!(witness.minimality, WitnessMinimality::Minimal);
            let describe = || format!("{object:?} {seed}: {indices:?} of {history:#?}");
            assert!(!brute_force::is_linearizable(&history, indices), "{}", describe());
            for left_out in indices {
                let rest: Vec<usize> =
                    indices.iter().copied().filter(|at| at != left_out).collect();
                assert!(
                    brute_force::is_linearizable(&history, &rest),
                    "{left_out} in {}",
                    describe()
                );
            }
        }
    }
}

#[test]
fn key_value_witnesses_are_not_linearizable_alone() {
    for seed in 1..=4000 {
        let history = random_history(seed, ObjectType::Kv);
        let Some(found) = witness(&history) else { continue };
        let indices = found.operations.iter().map(|at| history.operations[*at].clone());
        let alone = History { operations: indices.collect(), ..history.clone() };
        let all: Vec<usize> = (0..alone.operations.len()).collect();
        assert!(!brute_force::is_linearizable(&alone, &all), "{seed}: {history:#?}");
        assert_eq!(found.minimality, WitnessMinimality::Minimal);
    }
}

#[test]
fn depth_first_and_just_in_time_searches_agree() {
    let depth_first = Limits { depth_first_budget: u64::MAX, ..Limits::NONE };
    let just_in_time = Limits { depth_first_budget: 0, ..Limits::NONE };
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=6000 {
            let history = history_of(seed, object, 16, 7);
            let holds = |limits| check_linearizability(&history, limits).verdict == Verdict::Holds;
            assert_eq!(holds(depth_first), holds(just_in_time), "{object:?} {seed}: {history:#?}");
            violated += u32::from(!holds(depth_first));
        }
        assert!((100..5900).contains(&violated), "{object:?}: {violated} of 6000 are violated");
    }
}
