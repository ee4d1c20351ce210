//! A question about a recorded history, where it is not known for sure what the object was, what it
//! held at first, and whether anything happened at all.

use crate::event::BadHistory;
use crate::evidence::{early, expected, finds_failed_write, no_evidence, thin};
use crate::history::History;
use crate::judge::{Judgement, Verdict, judge_with};
use crate::levels::{Consistency, judge_at};
use crate::object::{Initial, Object};
use crate::search::{Limits, Spent};
use crate::transactions::{self, Anomaly, Findings, Level, Transaction};
use crate::value::Value;

/// A question about a history.
#[derive(Clone, Debug)]
pub struct Question {
    /// The value that the object has at first.
    pub initial: Initial,
    /// The consistency that was promised.
    pub promise: Promise,
    /// True if somebody has named the object; else it was recognised.
    pub is_named: bool,
    /// The limits of the search.
    pub limits: Limits,
}

/// The consistency that was promised, for single operations or for transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Promise {
    /// For single operations. Transactions that are promised to be linearizable have to be strict
    /// serializable.
    Operations(Consistency),
    /// For transactions.
    Transactions(Level),
}

impl Default for Promise {
    fn default() -> Self {
        Self::Operations(Consistency::Linearizable)
    }
}

impl Promise {
    /// All of them, the strongest of each kind first.
    pub const ALL: [Self; 8] = [
        Self::Operations(Consistency::Linearizable),
        Self::Operations(Consistency::Sequential),
        Self::Operations(Consistency::Causal),
        Self::Transactions(Level::StrictSerializable),
        Self::Transactions(Level::Serializable),
        Self::Transactions(Level::SnapshotIsolation),
        Self::Transactions(Level::ReadCommitted),
        Self::Transactions(Level::ReadUncommitted),
    ];

    /// Its name.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.word(),
            Self::Transactions(level) => level.word(),
        }
    }

    /// Its meaning, in a few words.
    #[must_use]
    pub fn about(self) -> &'static str {
        match self {
            Self::Operations(consistency) => consistency.about(),
            Self::Transactions(Level::StrictSerializable) => {
                "Serializable, and in agreement with real time"
            }
            Self::Transactions(Level::Serializable) => "One order of all transactions",
            Self::Transactions(Level::SnapshotIsolation) => {
                "Each transaction reads from one snapshot"
            }
            Self::Transactions(Level::ReadCommitted) => "Only what was committed is read",
            Self::Transactions(Level::ReadUncommitted) => "The writes of two are not mixed",
        }
    }

    /// The level of transactions that is meant, if it is one.
    const fn level(self) -> Option<Level> {
        match self {
            Self::Operations(Consistency::Linearizable) => Some(Level::StrictSerializable),
            Self::Operations(_) => None,
            Self::Transactions(level) => Some(level),
        }
    }
}

/// An answer: a judgement, or a doubt that comes before it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The judgement. Where there is a doubt, its verdict does not count.
    pub judgement: Judgement,
    /// The reason why nothing can be said.
    pub doubt: Option<Doubt>,
    /// Sentences on how little a history shows.
    pub notes: Vec<String>,
    /// The reason for a violation of a weaker consistency.
    pub reason: Option<String>,
    /// The anomaly that breaks the level of transactions, and the transactions in it.
    pub anomaly: Option<(Anomaly, Vec<Transaction>)>,
}

/// A reason why a history shows nothing, or why it has to be said more about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Doubt {
    /// Nothing in it could have been wrong: a sentence.
    NoEvidence(String),
    /// It is explained only if the object held a value at first that nobody wrote. The value, if it
    /// is the same for all keys, and the line of a read that gave it.
    Initial(Option<Value>, u32),
    /// It is explained if a semaphore has this many permits.
    Permits(i64),
    /// It is explained if the object is another one.
    Object(Object),
    /// Transactions whose level nothing decides: a sentence.
    Undecided(String),
}

impl Answer {
    /// True if something in the history is wrong.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        let is_broken = matches!(self.judgement.verdict, Verdict::Violated(_));
        self.doubt.is_none() && (is_broken || self.anomaly.is_some())
    }
}

impl Question {
    /// Answers it.
    ///
    /// # Errors
    ///
    /// If an operation does not fit the transactions around it.
    pub fn ask(&self, history: &History) -> Result<Answer, BadHistory> {
        let judgement =
            Judgement { verdict: Verdict::Holds, keys: 1, searched: 0, configurations: 0 };
        let mut answer =
            Answer { judgement, doubt: None, notes: Vec::new(), reason: None, anomaly: None };
        if let Some(reason) = no_evidence(history) {
            answer.doubt = Some(Doubt::NoEvidence(reason));
            return Ok(answer);
        }
        let has_transactions = matches!(history.object, Object::Registers | Object::Lists);
        let level = self.promise.level();
        if let (true, Some(level)) = (has_transactions, level) {
            self.ask_of_transactions(history, level, &mut answer)?;
        } else if has_transactions || matches!(self.promise, Promise::Transactions(_)) {
            return Err(self.misfit(history, has_transactions));
        } else if let Promise::Operations(weaker) = self.promise
            && weaker != Consistency::Linearizable
        {
            self.ask_of_weaker(history, weaker, &mut answer);
        } else {
            answer.judgement = judge_with(history, |_| self.initial.clone(), self.limits);
            if self.initial == Initial::Usual && answer.is_violated() {
                answer.doubt = self.doubt(history, &mut answer.judgement);
            }
        }
        if !answer.is_violated() {
            answer.notes = thin(history);
        }
        Ok(answer)
    }

    fn misfit(&self, history: &History, has_transactions: bool) -> BadHistory {
        let is_of = |one: &&Promise| matches!(one, Promise::Transactions(_)) == has_transactions;
        let fitting: Vec<&str> = Promise::ALL.iter().filter(is_of).map(|one| one.word()).collect();
        let what = format!(
            "{} is no level of {}: they can be {}",
            self.promise.word(),
            if has_transactions { "transactions" } else { "single operations" },
            fitting.join(", ")
        );
        let line = history.operations.first().map_or(1, |one| one.line);
        BadHistory { line, column: None, what }
    }

    fn ask_of_weaker(&self, history: &History, weaker: Consistency, answer: &mut Answer) {
        let judge = |initial: &Initial| judge_at(history, weaker, initial, self.limits);
        let mut found = judge(&self.initial);
        if matches!(found.judgement.verdict, Verdict::Violated(_))
            && self.initial == Initial::Usual
            && let Some(first) = First::of(history)
        {
            let other = judge(&first.initial());
            match other.judgement.verdict {
                Verdict::Holds => answer.doubt = Some(first.doubt()),
                Verdict::Violated(_) => found = other,
                Verdict::Inconclusive(_) => {}
            }
        }
        if found.judgement.verdict == Verdict::Inconclusive(Spent::Methods) {
            answer.doubt = found.reason.take().map(Doubt::Undecided);
        }
        (answer.judgement, answer.reason) = (found.judgement, found.reason);
    }

    fn ask_of_transactions(
        &self,
        history: &History,
        level: Level,
        answer: &mut Answer,
    ) -> Result<(), BadHistory> {
        let all = transactions::transactions(history)?;
        let judge = |initial: &Initial| transactions::judge(&all, initial, self.limits);
        let mut findings = judge(&self.initial)?;
        let is_violated = |findings: &Findings| {
            matches!(findings.verdict(level), transactions::Verdict::Violated(_))
        };
        if is_violated(&findings)
            && self.initial == Initial::Usual
            && let Some(first) = First::of(history)
        {
            let other = judge(&first.initial())?;
            if is_violated(&other) {
                findings = other;
                answer.notes.push(format!(
                    "the value that line {} read had not been written: it is taken for the initial \
                     value",
                    first.line
                ));
            } else {
                answer.doubt = Some(first.doubt());
                return Ok(());
            }
        }
        match findings.verdict(level) {
            transactions::Verdict::Holds => {}
            transactions::Verdict::Inconclusive(why) => {
                answer.doubt = Some(Doubt::Undecided(why.into()));
            }
            transactions::Verdict::Violated(anomaly) => {
                let named = anomaly.transactions.iter().filter_map(|at| all.get(*at)).cloned();
                answer.anomaly = Some((anomaly.clone(), named.collect()));
            }
        }
        Ok(())
    }

    fn doubt(&self, history: &History, judgement: &mut Judgement) -> Option<Doubt> {
        let mut holds = |history: &History, initial: &dyn Fn(Option<&Value>) -> Initial| {
            let other = judge_with(history, initial, self.limits);
            judgement.configurations += other.configurations;
            other.verdict == Verdict::Holds
        };
        match history.object {
            Object::Semaphore => {
                let most = history.operations.iter().filter(|one| one.call.name == "acquire");
                // One permit is too few, and one for each request is always enough.
                let (mut too_few, mut enough) = (1, most.count() as i64);
                while enough - too_few > 1 {
                    let permits = too_few + (enough - too_few) / 2;
                    let holds = holds(history, &|_| Initial::Value(Value::Int(permits)));
                    *(if holds { &mut enough } else { &mut too_few }) = permits;
                }
                Some(Doubt::Permits(enough))
            }
            Object::Lock | Object::FencedLock if !self.is_named => {
                let other = History { object: Object::ReentrantLock, ..history.clone() };
                holds(&other, &|_| Initial::Usual).then_some(Doubt::Object(Object::ReentrantLock))
            }
            Object::Versioned => {
                let may_be_older = !finds_failed_write(history);
                (may_be_older && holds(history, &|_| Initial::Unknown)).then(|| {
                    Doubt::Undecided(
                        "there is an order only if the register had been written before the \
                         history began; if it had, add --initial unknown, and if not, --initial nil"
                            .into(),
                    )
                })
            }
            _ => {
                let Some(early) = early(history) else {
                    let (value, line) = expected(history)?;
                    let holds = holds(history, &|_| Initial::Value(value.clone()));
                    return holds.then(|| {
                        Doubt::Undecided(format!(
                            "the operation of line {line} expects {value}, which nobody wrote; if \
                             that was there at first, give it with --initial, and if not, add \
                             --initial nil"
                        ))
                    });
                };
                let first = First::of(history)?;
                let initial = |key: Option<&Value>| match early.get(&key) {
                    Some((value, _)) => Initial::Value((*value).clone()),
                    None => Initial::Usual,
                };
                let other = judge_with(history, initial, self.limits);
                if other.verdict == Verdict::Holds {
                    return Some(first.doubt());
                }
                // It is violated whatever was there at first, and that says more.
                if matches!(other.verdict, Verdict::Violated(_)) {
                    *judgement = other;
                }
                None
            }
        }
    }
}

/// The values that were found before anybody had asked to write them.
struct First {
    /// The value, if it is the same for all keys.
    value: Option<Value>,
    line: u32,
}

impl First {
    fn of(history: &History) -> Option<Self> {
        let early = early(history)?;
        let (value, line) = *early.values().next()?;
        let same = early.values().all(|(other, _)| *other == value);
        Some(Self { value: same.then(|| value.clone()), line })
    }

    fn initial(&self) -> Initial {
        self.value.clone().map_or(Initial::Unknown, Initial::Value)
    }

    fn doubt(self) -> Doubt {
        Doubt::Initial(self.value, self.line)
    }
}
