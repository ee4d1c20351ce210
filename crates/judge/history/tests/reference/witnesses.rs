//! Tests the witnesses and the rankings of generated histories of transactions.

use fastrand::Rng;
use quorate_history::transactions::TransactionStep::{Append, Read, Write};
use quorate_history::transactions::{
    Anomaly, IsolationLevel, Transaction, TransactionStep, Transactions, Verdict, check, strongest,
};
use quorate_history::{History, InitialValue, Limits, ObjectType, Value, parse_events};
use quorate_seeds::{seeds, size};

use crate::stores::{StoreConcurrencyControl, TransactionWorkload};

/// Generates a history. One in eleven is long.
fn generate(seed: u64) -> Transactions {
    let mut random = Rng::with_seed(seed);
    let case = crate::transactions::generate_case(&mut random);
    let mut text = case.text;
    if seed.is_multiple_of(11) {
        let store = StoreConcurrencyControl::ALL[random.usize(1..5)];
        let (has_lists, count) = (case.object == ObjectType::Lists, size(80, 300));
        let workload = TransactionWorkload {
            store,
            has_lists,
            count,
            clients: 5,
            keys: 4,
            writes_per_key: 20,
        };
        let mut bytes = Vec::new();
        workload.write(seed, &mut bytes).expect("memory takes it");
        text = String::from_utf8(bytes).expect("it is text");
    }
    let history = parse_events(&text, None).and_then(|all| History::new(all, Some(case.object)));
    history.and_then(|history| Transactions::of(&history)).expect("it is a history")
}

fn written(step: &TransactionStep) -> Option<(&Value, &Value)> {
    match step {
        Write { key, value } | Append { key, value } => Some((key, value)),
        Read { .. } => None,
    }
}

/// Removes a step, and what the reads have seen of it. A read goes if it may have seen another
/// write of the same value.
fn without(witness: &[Transaction], at: usize, step: usize) -> Vec<Transaction> {
    let mut rest = witness.to_vec();
    let gone = rest[at].steps.remove(step);
    let is_repeated = rest.iter().any(|one| one.steps.contains(&gone));
    let Some((on, gone)) = written(&gone) else { return rest };
    for one in &mut rest {
        one.steps.retain_mut(|step| match step {
            Read { key, value: Some(Value::List(list)) } if key == on && list.contains(gone) => {
                list.retain(|element| element != gone);
                !is_repeated
            }
            Read { key, value: Some(value) } => key != on || value != gone,
            _ => true,
        });
    }
    rest
}

fn assert_witness(all: &Transactions, level: IsolationLevel, anomaly: &Anomaly) {
    let verdict = |some: &[Transaction], level| {
        let some = Transactions::new(some, all.has_lists()).expect("it is a history");
        check(&some, level, &InitialValue::Default, Limits::NONE)
    };
    let witness = &anomaly.witness;
    let Verdict::Violated(alone) = verdict(witness, level) else { panic!("{anomaly:#?}") };
    assert!(
        alone.name == anomaly.name || anomaly.name == "lost-append" || alone.name == "lost-append",
        "{alone}\n{anomaly:#?}"
    );
    // No cut has made the anomaly graver than the history is.
    let whole = check(all, alone.violated_level, &InitialValue::Default, Limits::NONE);
    assert!(matches!(whole, Verdict::Violated(_)), "{anomaly:#?}");
    // Where elements repeat, a witness is minimal only for the level that the anomaly names.
    let has_repeats = all.has_lists() && anomaly.name == "no-order";
    let level = if has_repeats { anomaly.violated_level } else { level };
    for (at, one) in witness.iter().enumerate() {
        assert!(anomaly.explanation.contains(&format!("T{}", at + 1)), "{anomaly:#?}");
        let emptied =
            one.steps.iter().fold(witness.clone(), |rest, _| match rest[at].steps.len() {
                0 => rest,
                _ => without(&rest, at, 0),
            });
        assert!(matches!(verdict(&emptied, level), Verdict::Holds(_)), "{at}: {anomaly:#?}");
        for step in 0..one.steps.len() {
            let less = verdict(&without(witness, at, step), anomaly.violated_level);
            assert!(matches!(less, Verdict::Holds(_)), "{at}, {step}: {anomaly:#?}");
        }
    }
}

#[test]
fn every_witness_is_violated_alone_and_minimal_and_rankings_agree_with_each_level() {
    let mut violations = 0;
    for seed in seeds(100, 2_000) {
        let all = generate(seed);
        let ranking = strongest(&all, IsolationLevel::ALL[0], &InitialValue::Default, Limits::NONE);
        for level in IsolationLevel::ALL {
            let holds = ranking.holding.iter().any(|one| one.implies(level));
            match check(&all, level, &InitialValue::Default, Limits::NONE) {
                Verdict::Holds(_) if holds => {}
                Verdict::Violated(anomaly) if !holds => {
                    assert_witness(&all, level, &anomaly);
                    violations += 1;
                }
                other => panic!("seed {seed}, {}: {other:?}, {ranking:?}", level.as_str()),
            }
        }
        ranking.next.inspect(|(level, anomaly)| assert!(level.implies(anomaly.violated_level)));
    }
    assert!(violations >= 200, "{violations}");
}
