//! Differential tests of the history checker: generated histories against reference checkers.
//!
//! A generator runs clients against a store that is right, has a known fault, or has one answer
//! changed. A reference checker tries every order, straight from the definitions in
//! docs/histories.md. It shares nothing with the checker or its verifiers, which get only the text.

mod objects;
mod schedule;
pub mod stores;
mod transactions;

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::ops::Range;

use fastrand::Rng;
use quorate_history::transactions::Transactions;
use quorate_history::{
    Answer, History, Initial, Limits, Object, Promise, Question, Verdict, recording,
};

/// A history with a question, and the right answer.
struct Case {
    text: String,
    object: Object,
    initial: Initial,
    promise: Promise,
    /// True if the history keeps the promise.
    holds: bool,
}

/// The verdicts on the histories of one model.
#[derive(Clone, Copy, Default, Debug)]
pub struct Row {
    /// The number that hold.
    pub holds: u64,
    /// The number that are violated.
    pub violated: u64,
    /// The number of violations that the verifier has not confirmed.
    pub unverified: u64,
    /// The number without a verdict.
    pub inconclusive: u64,
}

/// The result of comparing some cases.
#[derive(Default, Debug)]
pub struct Tally {
    /// The verdicts, by model.
    pub rows: BTreeMap<&'static str, Row>,
    /// The seeds with a wrong verdict, each with a sentence.
    pub disagreements: Vec<(u64, String)>,
    /// The seeds without a verdict.
    pub open: Vec<u64>,
}

impl Tally {
    /// Adds the results of other seeds.
    pub fn merge(&mut self, other: Self) {
        for (model, more) in other.rows {
            self.rows.entry(model).or_default().add(more);
        }
        self.disagreements.extend(other.disagreements);
        self.open.extend(other.open);
    }

    /// The verdicts on all models together.
    pub fn total(&self) -> Row {
        let mut total = Row::default();
        self.rows.values().for_each(|row| total.add(*row));
        total
    }
}

impl Row {
    fn add(&mut self, other: Self) {
        self.holds += other.holds;
        self.violated += other.violated;
        self.unverified += other.unverified;
        self.inconclusive += other.inconclusive;
    }
}

impl Display for Tally {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{:20}     holds  violated  not verified  inconclusive", "model")?;
        for (model, row) in self.rows.iter().chain([(&"all", &self.total())]) {
            let Row { holds, violated, unverified, inconclusive } = row;
            writeln!(out, "{model:20} {holds:9} {violated:9} {unverified:13} {inconclusive:13}")?;
        }
        write!(out, "{} wrong verdicts", self.disagreements.len())
    }
}

impl Case {
    fn of(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        if random.bool() { transactions::draw(random) } else { objects::draw(random) }
    }

    fn ask(&self) -> Result<Answer, String> {
        let (initial, promise) = (self.initial.clone(), self.promise);
        let question = Question { initial, promise, is_named: true, limits: Limits::NONE };
        let has_lists = self.object == Object::Lists;
        let streamed = self
            .object
            .has_transactions()
            .then(|| Transactions::stream(self.text.as_bytes(), None, has_lists, usize::MAX));
        // Half of the transactions take each of the two ways in which they can be read.
        let answer = match streamed.filter(|_| self.text.len().is_multiple_of(2)) {
            Some(streamed) => {
                question.ask_of_transactions(&streamed.map_err(|why| format!("{why:?}"))?.0)
            }
            None => recording(&self.text, None)
                .and_then(|all| question.ask(&History::new(all, Some(self.object))?)),
        };
        answer.map_err(|bad| bad.to_string())
    }
}

/// Compares the checker with the reference on the cases of some seeds.
pub fn compare(seeds: Range<u64>) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds {
        let case = Case::of(seed);
        let row = tally.rows.entry(case.object.word()).or_default();
        let answer = std::panic::catch_unwind(|| case.ask()).unwrap_or(Err("a panic".into()));
        let said =
            answer.and_then(|answer| match (&answer.judgement.defect, &answer.judgement.verdict) {
                (Some(defect), _) => Err(defect.clone()),
                _ if answer.is_violated() => {
                    row.violated += 1;
                    row.unverified += u64::from(!answer.is_verified());
                    Ok(Some(false))
                }
                (_, Verdict::Holds) if answer.doubt.is_none() => {
                    row.holds += 1;
                    Ok(Some(true))
                }
                _ => {
                    row.inconclusive += 1;
                    Ok(None)
                }
            });
        let about = || format!("{}, {}", case.object.word(), case.promise.word());
        match said {
            Ok(None) => tally.open.push(seed),
            Ok(Some(holds)) if holds == case.holds => {}
            Ok(Some(holds)) => {
                tally.disagreements.push((seed, format!("{}: holds is {holds}", about())))
            }
            Err(why) => tally.disagreements.push((seed, format!("{}: {why}", about()))),
        }
    }
    tally
}

/// The history of a seed, its question, and both answers.
pub fn show(seed: u64) -> String {
    let case = Case::of(seed);
    let Case { text, object, initial, promise, holds } = &case;
    let (model, level, answer) = (object.word(), promise.word(), case.ask());
    format!("{text}{model}, {level}, initial {initial:?}\nreference: holds is {holds}\n{answer:?}")
}

#[cfg(test)]
mod tests {
    use quorate_history::transactions::{Level, Verdict, judge};

    use super::stores::{Load, Store};
    use super::*;

    #[test]
    fn the_checker_agrees_with_the_reference() {
        let tally = compare(0..40_000);
        assert_eq!(tally.disagreements, []);
        assert!(tally.total().inconclusive < 40, "{tally}");
        assert!(tally.rows.values().all(|row| row.holds > 100 && row.violated > 100), "{tally}");
    }

    /// These are too long for the reference. The solver has to learn and to jump back in them.
    #[test]
    fn long_histories_keep_the_level_of_their_store_and_no_stronger_one() {
        let stores = [
            (Store::Serial, Level::STRICT_SERIALIZABLE, None),
            (Store::StaleReads, Level::SERIALIZABLE, Some(Level::STRICT_SERIALIZABLE)),
            (Store::Snapshots, Level::STRONG_SNAPSHOT_ISOLATION, Some(Level::SERIALIZABLE)),
            (Store::LostUpdates, Level::PREFIX, Some(Level::SNAPSHOT_ISOLATION)),
            (Store::CommittedReads, Level::SESSION_READ_COMMITTED, Some(Level::READ_ATOMIC)),
        ];
        for (seed, (store, kept, broken)) in (0..20).zip(stores.into_iter().cycle()) {
            let has_lists = seed % 2 == 0;
            let mut text = Vec::new();
            let load =
                Load { store, has_lists, count: 1_500, clients: 8, keys: 5, writes_per_key: 40 };
            load.write(seed, &mut text).expect("memory takes it");
            let (all, _) = Transactions::stream(&text[..], None, has_lists, usize::MAX)
                .expect("it is in order");
            let verdict = |level| judge(&all, level, &Initial::Usual, Limits::NONE);
            for level in Level::ALL.into_iter().filter(|level| kept.implies(*level)) {
                let found = verdict(level);
                assert!(
                    matches!(found, Verdict::Holds(_)),
                    "seed {seed}, {}: {found:?}",
                    level.word()
                );
            }
            assert!(
                broken.is_none_or(|level| matches!(verdict(level), Verdict::Violated(_))),
                "seed {seed}"
            );
        }
    }
}
