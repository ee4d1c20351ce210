//! Differential testing of the history checker against brute-force reference checkers, on generated
//! histories.
//!
//! A generator runs clients against a store that is correct, has a known fault, or has one result
//! corrupted. A reference checker tries every order, directly from the definitions in
//! docs/reference/consistency-models.md. It shares no logic with the checker or its verifiers,
//! which receive only the text of the history.

mod client_interleaving;
mod formats;
mod objects;
mod stores;
mod transactions;
mod witnesses;
mod workloads;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::path::Path;

use fastrand::Rng;
use quorate_history::transactions::{IsolationLevel, Verdict as IsolationVerdict, check};
use quorate_history::{
    Answer, Certificate, ConsistencyModel, Content, EventType, HistoryEvent, HistoryQuery,
    InconclusiveReason, InitialValue, Limits, ObjectType, Outcome, Recording, Value, parse_events,
};

use quorate_seeds::{seeds, size};
use stores::{StoreConcurrencyControl, TransactionWorkload};

use crate::formats::{Format, damage};

/// A generated history, the consistency model to check, and the reference verdict.
struct GeneratedHistoryCase {
    text: String,
    object: ObjectType,
    initial: InitialValue,
    consistency: ConsistencyModel,
    /// Whether the history satisfies the consistency model, according to the reference checker.
    holds: bool,
}

/// How often each thing has happened, for each object and each format.
type Tally = BTreeMap<(String, &'static str), u64>;

/// A history, what is asked of it, and whether it holds. A workload may be undecided.
struct Case {
    events: Vec<HistoryEvent>,
    query: HistoryQuery,
    holds: Option<bool>,
}

impl Case {
    fn generate(random: &mut Rng) -> Self {
        let GeneratedHistoryCase { text, object, initial, consistency, holds } =
            match random.u32(..9) {
                0..4 => transactions::generate_case(random),
                4..8 => objects::generate_case(random),
                _ => {
                    let (object, events, holds) = workloads::case(random.u64(..));
                    return Self {
                        events,
                        holds,
                        query: HistoryQuery { object: Some(object), ..HistoryQuery::default() },
                    };
                }
            };
        // Each of the two searches for a linearization also gets a third of the histories alone.
        let depth_first_budget = [Limits::NONE.depth_first_budget, 0, u64::MAX][random.usize(..3)];
        let query = HistoryQuery {
            object: Some(object),
            initial: if initial == InitialValue::Value(Value::Nil) {
                InitialValue::Default
            } else {
                initial
            },
            consistency: Some(consistency),
            limits: Limits { depth_first_budget, ..Limits::NONE },
            ..HistoryQuery::default()
        };
        Self {
            events: parse_events(&text, None).expect("it is EDN").events,
            query,
            holds: Some(holds),
        }
    }

    /// Returns the formats that can say all that the history says.
    fn formats(&self) -> Vec<Format> {
        let mut all = vec![Format::Edn, Format::Json, Format::Records, Format::Porcupine];
        all.extend(self.events.iter().all(|it| it.key.is_none()).then_some(Format::Log));
        let has_sessions = self.query.consistency.is_some_and(|it| it == it.for_sessions());
        let is_known = self.events.iter().all(|it| it.kind != EventType::Info);
        if has_sessions && is_known && self.query.object == Some(ObjectType::Registers) {
            all.extend([Format::Dbcop, Format::Plume].repeat(4));
        }
        all
    }

    /// Returns true if a write was invoked, and no operation that is `ok` has written.
    fn has_only_failed_writes(&self) -> bool {
        let writes = |event: &HistoryEvent| {
            let steps = event.value.to_string();
            match &*event.name {
                "write" | "put" => event.value != Value::Nil,
                "cas" | "add" => event.value != Value::Bool(false),
                "txn" => [":w ", ":append ", ":send "].iter().any(|step| steps.contains(step)),
                name => ["append", "enqueue", "push", "acquire", "broadcast", "transfer", "send"]
                    .contains(&name),
            }
        };
        self.events.iter().any(|event| event.kind == EventType::Invoke && writes(event))
            && !self.events.iter().any(|event| event.kind == EventType::Ok && writes(event))
    }

    /// Judges a text through a file. Returns the refusal, or the answer if that is the right one.
    fn judge(&self, text: &str, path: &Path) -> Result<(Recording, Answer), String> {
        fs::write(path, text).expect("it can be written");
        let file = File::open(path).expect("it is there");
        fs::remove_file(path).expect("it is there");
        let recording = self.query.read(file).map_err(|why| format!("{why:?}"))?;
        let answer = self.query.check(&recording).expect("the query fits");
        let is_right = match answer.outcome {
            Outcome::Holds(_) => self.holds == Some(true),
            Outcome::Violated(_) => self.holds == Some(false),
            Outcome::Inconclusive(ref why) => !matches!(why, InconclusiveReason::Defect(_)),
        };
        assert!(is_right, "{text}{:?}\n{answer:?}", self.query);
        Ok((recording, answer))
    }

    /// Checks that a saved certificate is accepted, and is refused for the other verdict.
    fn assert_certified(&self, recording: &Recording, answer: &Answer) {
        let Some(made) = Certificate::of(recording, answer) else { return };
        let saved = serde_json::to_string(&made).and_then(|it| serde_json::from_str(&it));
        let mut saved: Certificate = saved.expect("it is read back");
        assert_eq!(saved.verify(&self.query, recording), Ok(()), "{answer:?}");
        saved.verdict = if saved.verdict == "holds" { "violated" } else { "holds" }.into();
        assert!(saved.verify(&self.query, recording).is_err(), "{saved:?}");
    }
}

/// Judges one history in a format, whole and with one field damaged. Returns what has happened.
fn compare(seed: u64, path: &Path) -> Vec<(String, &'static str)> {
    let random = &mut Rng::with_seed(seed);
    let case = Case::generate(random);
    let format = random.choice(case.formats()).expect("there are some");
    let mut lines = format.lines(&case.events, random);
    let text = format.text(&lines);
    let (recording, answer) = case.judge(&text, path).unwrap_or_else(|why| panic!("{text}{why}"));
    case.assert_certified(&recording, &answer);
    if let Outcome::Violated(_) = answer.outcome {
        let witness = case
            .query
            .witness(&recording, &answer)
            .unwrap_or_else(|| panic!("{text}no witness: {answer:?}"));
        assert_eq!(
            case.judge(&witness, path).map(|it| it.1.outcome.word()),
            Ok("violated"),
            "{witness}"
        );
    }
    damage(&mut lines, random);
    let damaged =
        case.judge(&format.text(&lines), path).map_or("damaged and refused", |(_, again)| {
            assert_eq!(again.outcome.word(), answer.outcome.word(), "{}", format.text(&lines));
            "damaged and right"
        });
    let word = match case.holds {
        None => "undecidable",
        Some(true) if answer.outcome.to_string().contains("every write failed") => {
            assert!(case.has_only_failed_writes(), "{text}");
            "without writes"
        }
        Some(_) => answer.outcome.word(),
    };
    let rows = [recording.object().name().into(), format!("{format:?}"), "all".into()];
    rows.into_iter().flat_map(|row| [(row.clone(), word), (row, damaged)]).collect()
}

fn compare_on_all_cores(seeds: &Range<u64>) -> Tally {
    let (cores, tally) = (
        std::thread::available_parallelism().map_or(1, usize::from),
        std::sync::Mutex::new(Tally::new()),
    );
    let work = |first: u64| {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR"))
            .join(format!("history-{}-{first}", std::process::id()));
        for seed in (seeds.start + first..seeds.end).step_by(cores) {
            // `plant-faults.py` looks for a line that begins with "seed".
            let seen = std::panic::catch_unwind(|| compare(seed, &path))
                .unwrap_or_else(|_| panic!("seed {seed}: see above"));
            let mut tally = tally.lock().expect("counting does not fail");
            seen.into_iter().for_each(|it| *tally.entry(it).or_default() += 1);
        }
    };
    std::thread::scope(|scope| {
        (0..cores as u64).for_each(|first| _ = scope.spawn(move || work(first)))
    });
    tally.into_inner().expect("counting does not fail")
}

#[test]
#[expect(clippy::print_stdout, reason = "--nocapture shows the figures")]
fn the_checker_agrees_with_the_reference() {
    let seeds = seeds(3_400, 100_000);
    let (cases, tally) = (seeds.end - seeds.start, compare_on_all_cores(&seeds));
    tally.iter().for_each(|((row, word), count)| println!("{row:20} {word:20} {count:7}"));
    let count = |row: &str, word| tally.get(&(row.into(), word)).copied().unwrap_or(0);
    assert!(count("all", "inconclusive") < cases / 1_000);
    let formats = ["Edn", "Json", "Records", "Porcupine", "Log", "Dbcop", "Plume"];
    for row in tally.keys().map(|(row, _)| &**row).chain(formats) {
        let (holds, violated) = (count(row, "holds"), count(row, "violated"));
        assert!(
            holds.min(violated) > (holds + violated) / 13 && holds + violated > cases / 200,
            "{row}"
        );
    }
}

/// Checks that long histories from each simulated store satisfy its isolation level but not a
/// stronger one. They are too long for the reference checker, and make the solver learn clauses
/// and backjump.
#[test]
fn long_histories_satisfy_their_stores_level_but_no_stronger_one() {
    let stores = [
        (StoreConcurrencyControl::Serial, IsolationLevel::STRICT_SERIALIZABLE, None),
        (
            StoreConcurrencyControl::StaleReads,
            IsolationLevel::SERIALIZABLE,
            Some(IsolationLevel::STRICT_SERIALIZABLE),
        ),
        (
            StoreConcurrencyControl::Snapshots,
            IsolationLevel::STRONG_SNAPSHOT_ISOLATION,
            Some(IsolationLevel::SERIALIZABLE),
        ),
        (
            StoreConcurrencyControl::LostUpdates,
            IsolationLevel::PREFIX,
            Some(IsolationLevel::SNAPSHOT_ISOLATION),
        ),
        (
            StoreConcurrencyControl::CommittedReads,
            IsolationLevel::SESSION_READ_COMMITTED,
            Some(IsolationLevel::READ_ATOMIC),
        ),
    ];
    for (seed, (store, satisfied, violated)) in seeds(10, 20).zip(stores.into_iter().cycle()) {
        let has_lists = seed % 2 == 0;
        let mut text = Vec::new();
        let workload = TransactionWorkload {
            store,
            has_lists,
            count: size(200, 1_500),
            clients: 8,
            keys: 5,
            writes_per_key: 40,
        };
        workload.write(seed, &mut text).expect("memory takes it");
        let read = HistoryQuery::default().read(&text[..]).expect("it is a history");
        let Content::Transactions(all) = read.content else { panic!("seed {seed}") };
        let verdict = |level| check(&all, level, &InitialValue::Default, Limits::NONE);
        for level in IsolationLevel::ALL.into_iter().filter(|level| satisfied.implies(*level)) {
            let found = verdict(level);
            assert!(
                matches!(found, IsolationVerdict::Holds(_)),
                "seed {seed}, {}: {found:?}",
                level.as_str()
            );
        }
        assert!(
            violated.is_none_or(|level| matches!(verdict(level), IsolationVerdict::Violated(_))),
            "seed {seed}"
        );
    }
}
