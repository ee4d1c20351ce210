//! Differential testing of the history checker against brute-force reference checkers, on generated
//! histories.
//!
//! A generator runs clients against a store that is correct, has a known fault, or has one result
//! corrupted. A reference checker tries every order, directly from the definitions in
//! docs/histories.md. It shares no logic with the checker or its verifiers, which receive only the
//! text of the history.

mod client_interleaving;
mod objects;
mod stores;
mod transactions;
mod workloads;

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::ops::Range;

use fastrand::Rng;
use quorate_history::transactions::{
    IsolationLevel, Transactions, Verdict as IsolationVerdict, check,
};
use quorate_history::{
    ConsistencyModel, History, HistoryQuery, HistoryQueryResult, InitialValue, Limits, ObjectType,
    Verdict, parse_events,
};

use stores::{StoreConcurrencyControl, TransactionWorkload};

/// A generated history, the consistency model to check, and the reference verdict.
struct GeneratedHistoryCase {
    text: String,
    object: ObjectType,
    initial: InitialValue,
    consistency: ConsistencyModel,
    /// Whether the history satisfies the consistency model, according to the reference checker.
    holds: bool,
}

/// The numbers of the checker's verdicts on the histories of one object type.
#[derive(Clone, Copy, Default, Debug)]
struct VerdictCounts {
    /// The number of histories that the checker found to satisfy their consistency model.
    holds: u64,
    /// The number of histories that the checker found to violate their consistency model.
    violated: u64,
    /// The number of violations that the history checker reported but its independent verifier
    /// could not confirm.
    unverified: u64,
    /// The number of histories on which the checker was inconclusive.
    inconclusive: u64,
}

/// The result of comparing the history checker with the brute-force reference checker on the
/// histories generated from a range of seeds.
#[derive(Default, Debug)]
struct DifferentialTestReport {
    /// The history checker's verdict counts, by the name of the object type under test.
    rows: BTreeMap<&'static str, VerdictCounts>,
    /// The seeds of the generated histories on which the checker failed or disagreed with the
    /// brute-force reference, each with a description.
    disagreements: Vec<(u64, String)>,
    /// The seeds of the generated histories on which the checker was inconclusive.
    inconclusive_seeds: Vec<u64>,
}

impl DifferentialTestReport {
    /// Adds to this report the verdict counts, disagreements and inconclusive seeds from another
    /// range of seeds.
    fn merge(&mut self, other: Self) {
        for (model, more) in other.rows {
            self.rows.entry(model).or_default().add(more);
        }
        self.disagreements.extend(other.disagreements);
        self.inconclusive_seeds.extend(other.inconclusive_seeds);
    }

    /// Returns the verdict counts summed over all object types.
    fn total(&self) -> VerdictCounts {
        let mut total = VerdictCounts::default();
        self.rows.values().for_each(|row| total.add(*row));
        total
    }
}

impl VerdictCounts {
    fn add(&mut self, other: Self) {
        self.holds += other.holds;
        self.violated += other.violated;
        self.unverified += other.unverified;
        self.inconclusive += other.inconclusive;
    }
}

impl Display for DifferentialTestReport {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{:20}     holds  violated  not verified  inconclusive", "model")?;
        for (model, row) in self.rows.iter().chain([(&"all", &self.total())]) {
            let VerdictCounts { holds, violated, unverified, inconclusive } = row;
            writeln!(out, "{model:20} {holds:9} {violated:9} {unverified:13} {inconclusive:13}")?;
        }
        write!(out, "{} wrong verdicts", self.disagreements.len())
    }
}

impl GeneratedHistoryCase {
    fn generate(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        if random.bool() {
            transactions::generate_case(random)
        } else {
            objects::generate_case(random)
        }
    }

    fn run_checker(&self) -> Result<HistoryQueryResult, String> {
        let (initial, consistency) = (self.initial.clone(), self.consistency);
        // Each of the two searches for a linearization also gets a third of the histories alone.
        let depth_first_budget =
            [Limits::NONE.depth_first_budget, 0, u64::MAX][self.text.len() % 3];
        let limits = Limits { depth_first_budget, ..Limits::NONE };
        let query = HistoryQuery { initial, consistency, is_object_given: true, limits };
        let has_lists = self.object == ObjectType::Lists;
        let streamed = self
            .object
            .has_transactions()
            .then(|| Transactions::stream(self.text.as_bytes(), None, has_lists, usize::MAX));
        // Parse about half of the transaction histories as a stream, to cover both parsers.
        let result = match streamed.filter(|_| self.text.len().is_multiple_of(2)) {
            Some(streamed) => {
                query.check_transactions(&streamed.map_err(|why| format!("{why:?}"))?.0)
            }
            None => parse_events(&self.text, None)
                .and_then(|all| query.check(&History::new(all, Some(self.object))?)),
        };
        result.map_err(|error| error.to_string())
    }
}

/// Generates one history per seed and compares the history checker's verdict with that of the
/// brute-force reference checker.
fn compare(seeds: Range<u64>) -> DifferentialTestReport {
    let mut report = DifferentialTestReport::default();
    for seed in seeds {
        let case = GeneratedHistoryCase::generate(seed);
        let row = report.rows.entry(case.object.name()).or_default();
        let result =
            std::panic::catch_unwind(|| case.run_checker()).unwrap_or(Err("a panic".into()));
        let verdict = result.and_then(|result| {
            match (&result.check_result.defect, &result.check_result.verdict) {
                (Some(defect), _) => Err(defect.clone()),
                _ if result.is_violated() => {
                    row.violated += 1;
                    row.unverified += u64::from(!result.is_verified());
                    Ok(Some(false))
                }
                (_, Verdict::Holds) if result.inconclusive.is_none() => {
                    row.holds += 1;
                    Ok(Some(true))
                }
                _ => {
                    row.inconclusive += 1;
                    Ok(None)
                }
            }
        });
        let about = || format!("{}, {}", case.object.name(), case.consistency.as_str());
        match verdict {
            Ok(None) => report.inconclusive_seeds.push(seed),
            Ok(Some(holds)) if holds == case.holds => {}
            Ok(Some(holds)) => report
                .disagreements
                .push((seed, format!("{}: the checker has holds = {holds}", about()))),
            Err(why) => report.disagreements.push((seed, format!("{}: {why}", about()))),
        }
    }
    report
}

/// Returns a text with the history generated from `seed`, its consistency model, and the verdicts
/// of the history checker and the brute-force reference.
fn describe_case(seed: u64) -> String {
    let case = GeneratedHistoryCase::generate(seed);
    let GeneratedHistoryCase { text, object, initial, consistency, holds } = &case;
    let (model, level, result) = (object.name(), consistency.as_str(), case.run_checker());
    format!("{text}{model}, {level}, initial {initial:?}\nreference: holds = {holds}\n{result:?}")
}

fn compare_on_all_cores(cases: u64) -> DifferentialTestReport {
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    let bound = |part: u64| cases * part / cores;
    let mut report = DifferentialTestReport::default();
    std::thread::scope(|scope| {
        let start = |part| scope.spawn(move || compare(bound(part)..bound(part + 1)));
        for worker in (0..cores).map(start).collect::<Vec<_>>() {
            report.merge(worker.join().expect("panics are caught case by case"));
        }
    });
    report
}

/// Returns the size of a test in the fast tier, or the full one if `QUORATE_LONG` is set.
fn size<T>(short: T, full: T) -> T {
    if std::env::var_os("QUORATE_LONG").is_some() { full } else { short }
}

#[test]
fn the_checker_agrees_with_the_reference() {
    let cases = size(3_000, 1_000_000);
    let report = compare_on_all_cores(cases);
    if let Some((seed, why)) = report.disagreements.first() {
        // `plant-faults.py` looks for a line that begins with "seed".
        panic!("{report}\nseed {seed}: {why}\n{}", describe_case(*seed));
    }
    assert!(
        report.total().inconclusive < cases / 1_000,
        "{report}\nwithout a verdict: seeds {:?}",
        report.inconclusive_seeds
    );
    assert!(
        report.rows.values().all(|row| row.holds > cases / 400 && row.violated > cases / 400),
        "{report}"
    );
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
    for (seed, (store, satisfied, violated)) in (0..size(10, 20)).zip(stores.into_iter().cycle()) {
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
        let (all, _) =
            Transactions::stream(&text[..], None, has_lists, usize::MAX).expect("it is in order");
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
