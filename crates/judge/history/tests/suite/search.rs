//! Tests the linearizability search, on a non-deterministic bag and on busy registers.

use quorate_history::{
    Limits, LinearizationOutcome, RealTimeInterval, SequentialSpecification, Verdict,
    check_linearizability, search,
};
use quorate_seeds::seeds;

use crate::history;

/// A bag of up to 32 items. `Ok` inserts an item, and `Err` removes any item and reports only
/// whether it is even, so a step can have several outcomes.
struct ParityBag(Vec<Result<u32, bool>>);

impl SequentialSpecification for ParityBag {
    fn initial_state(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        match self.0[operation as usize] {
            Ok(item) => next.push(state | 1 << item),
            Err(even) => {
                let fits = |item: &u32| state & 1 << item != 0 && item.is_multiple_of(2) == even;
                next.extend((0..32).filter(fits).map(|item| state & !(1 << item)));
            }
        }
    }

    fn is_read_only(&self, _: u32) -> bool {
        false
    }

    fn class(&self, operation: u32) -> u64 {
        match self.0[operation as usize] {
            Ok(item) => u64::from(item),
            Err(even) => 100 + u64::from(even),
        }
    }

    fn matters_until(&self, _: u32) -> u32 {
        u32::MAX
    }
}

/// Returns `count` intervals that do not overlap.
fn serial_intervals(count: u32) -> Vec<RealTimeInterval> {
    (0..count).map(|at| RealTimeInterval { invoked: 2 * at, returned: Some(2 * at + 1) }).collect()
}

fn run(operations: &[Result<u32, bool>], spans: &[RealTimeInterval]) -> LinearizationOutcome {
    search(&mut ParityBag(operations.to_vec()), spans, Limits::NONE, &mut 0)
}

#[test]
fn non_deterministic_specifications_are_searched() {
    let all = [Ok(2), Ok(4), Ok(3), Err(true), Err(false), Err(true)];
    assert_eq!(
        run(&all, &serial_intervals(6)),
        LinearizationOutcome::Linearizable((0..6).collect())
    );
    let more = [&all[..], &[Err(true)]].concat();
    let LinearizationOutcome::NotLinearizable(failure) = run(&more, &serial_intervals(7)) else {
        panic!("there is no second even item")
    };
    assert_eq!(failure.position, 13);
    // An indeterminate insertion can supply the missing item.
    let with_put = [&[Ok(6)], &more[..]].concat();
    let mut spans = serial_intervals(8);
    spans[0].returned = None;
    assert!(matches!(run(&with_put, &spans), LinearizationOutcome::Linearizable(_)));
}

/// Returns a history of a register with five values. Of 100 operations, `faults` time out, and as
/// many change the register behind the clients' backs.
fn busy_register(seed: u64, clients: usize, mut count: usize, faults: u32) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let (mut text, mut held) = (String::from("0 :invoke :write 0\n0 :ok :write 0\n"), 0);
    let (mut running, mut answers) = (vec![None; clients], vec![None::<String>; clients]);
    while count > 0 || running.iter().any(Option::is_some) {
        let client = random.usize(..clients);
        if let Some(answer) = answers[client].take() {
            text += &answer;
            running[client] = None;
        } else if let Some((process, call, expected, new)) = &running[client] {
            let fits = Option::is_none_or(*expected, |old| old == held);
            let outcome = if fits { "ok" } else { "fail" };
            let outcome = if random.u32(..100) < faults { "info" } else { outcome };
            held = Option::filter(*new, |_| fits).unwrap_or(held);
            answers[client] = Some(match new {
                Some(_) => format!("{process} :{outcome} {call}\n"),
                None => format!("{process} :ok :read {held}\n"),
            });
            held = if random.u32(..100) < faults { random.u32(..5) } else { held };
        } else if count > 0 {
            let (old, new) = (random.u32(..5), random.u32(..5));
            let (call, expected, new) = match random.u32(..3) {
                0 => (":read nil".to_string(), None, None),
                1 => (format!(":write {new}"), None, Some(new)),
                _ => (format!(":cas [{old} {new}]"), Some(old), Some(new)),
            };
            text += &format!("{count} :invoke {call}\n");
            running[client] = Some((count, call, expected, new));
            count -= 1;
        }
    }
    text
}

#[test]
fn thirty_clients_of_one_register_take_little_search() {
    for seed in 0..5 {
        let limits = Limits { configurations: 100_000, ..Limits::NONE };
        let result = check_linearizability(&history(&busy_register(seed, 30, 1_000, 0)), limits);
        assert_eq!(result.verdict, Verdict::Holds, "seed {seed}");
    }
}

/// The write of 0 is not seen by anybody. The only write that can have overwritten it before the
/// cas is the one without an answer, which writes the value that the register had anyway.
#[test]
fn an_indeterminate_write_of_the_present_value_can_hide_another_write() {
    let history = history(
        "0 :invoke :write 1\n0 :info :write 1\n1 :invoke :write 1\n1 :ok :write 1\n\
         2 :invoke :write 0\n3 :invoke :cas [1 2]\n3 :ok :cas [1 2]\n2 :ok :write 0\n\
         4 :invoke :read nil\n4 :ok :read 2\n",
    );
    for depth_first_budget in [0, u64::MAX] {
        let limits = Limits { depth_first_budget, ..Limits::NONE };
        assert_eq!(check_linearizability(&history, limits).verdict, Verdict::Holds);
    }
}

#[test]
fn both_searches_agree_on_histories_that_are_too_long_for_brute_force() {
    let mut counts = [0; 2];
    for seed in seeds(100, 3_000) {
        let history = history(&busy_register(seed, 2 + seed as usize % 6, 40, 10));
        let [one, other] = [0, u64::MAX].map(|depth_first_budget| {
            let limits = Limits { depth_first_budget, shrinks: false, ..Limits::NONE };
            check_linearizability(&history, limits).verdict == Verdict::Holds
        });
        assert_eq!(one, other, "seed {seed}");
        counts[usize::from(one)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}
