//! A question about a recorded history, where it is not known for sure what the object was, what it
//! held at first, and whether anything happened at all.

use crate::event::BadHistory;
use crate::evidence::{
    Counts, NO_READS, early, expected, finds_failed_write, no_evidence, unchecked,
};
use crate::history::{History, Operation};
use crate::judge::{Judgement, Shows, Verdict, Witness, judge_with};
use crate::levels::{Consistency, judge_at};
use crate::models::Etcd;
use crate::object::{Initial, Object};
use crate::promise::Promise;
use crate::search::{Limits, Spent};
use crate::transactions::{self, Anomaly, Certificate, Transaction, Transactions};
use crate::value::Value;
use crate::workloads::{self, Objection};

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
    /// The certificate that transactions keep their level.
    pub certificate: Option<Certificate>,
    /// What the history says and its model does not check, in a few words each.
    pub unchecked: Vec<String>,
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
    /// The methods at hand do not decide it: a sentence.
    Undecided(String),
}

impl Answer {
    fn new() -> Self {
        let (doubt, notes, reason, anomaly, certificate, unchecked) = Default::default();
        Self { judgement: Judgement::new(1), doubt, notes, reason, anomaly, certificate, unchecked }
    }

    /// True if the verifier has confirmed the violation: each edge of a cycle, or every order of a
    /// set. It cannot if the set is too large. A history never holds without being verified.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        match (&self.judgement.verdict, &self.anomaly) {
            (_, Some((anomaly, _))) => anomaly.is_verified,
            (Verdict::Violated(witness), _) => witness.is_verified,
            (verdict, _) => *verdict == Verdict::Holds,
        }
    }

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
        if history.object.has_transactions() {
            return self.ask_of_transactions(&Transactions::of(history)?);
        }
        let mut answer = Answer::new();
        if let Some(reason) = no_evidence(history) {
            answer.doubt = Some(Doubt::NoEvidence(reason));
            return Ok(answer);
        }
        match self.consistency(history)? {
            _ if history.object.invariant().is_some() => self.ask_of_workload(history, &mut answer),
            Consistency::Linearizable => {
                answer.judgement = judge_with(history, |_| self.initial.clone(), self.limits)
            }
            weaker => self.ask_of_weaker(history, weaker, &mut answer),
        }
        if answer.is_violated() && !self.is_named {
            answer.doubt = self.other_object(history);
        }
        if answer.is_violated()
            && self.initial == Initial::Usual
            && self.promise == Promise::default()
            && history.object.invariant().is_none()
        {
            answer.doubt = self.doubt(history, &mut answer.judgement);
        }
        if !answer.is_violated() {
            (answer.notes, answer.unchecked) = (Counts::of(history).notes(), unchecked(history));
        }
        Ok(answer)
    }

    /// The level of single operations that is meant, if the question fits the object.
    fn consistency(&self, history: &History) -> Result<Consistency, BadHistory> {
        use Object::{
            Bag, FencedLock, OwnedLock, PnCounter, Queue, ReentrantLock, Semaphore, Set, Stack,
        };
        let (object, word) = (history.object, self.promise.word());
        let fits = match (object, &self.initial) {
            (_, Initial::Usual) => true,
            (Queue | Bag | Stack | Set, Initial::Value(Value::Nil | Value::List(_))) => true,
            (
                Semaphore | PnCounter | Object::Counter | Object::FetchAndAdd,
                Initial::Value(value),
            ) => matches!(value, Value::Nil | Value::Int(_)),
            (OwnedLock | ReentrantLock | FencedLock, initial) => {
                *initial == Initial::Value(Value::Nil)
            }
            (Queue | Bag | Stack | Set | Semaphore | PnCounter, _) => false,
            (Object::Bank | Object::OverdraftBank, _) => true,
            (_, initial) if object.invariant().is_some() => *initial == Initial::Value(Value::Nil),
            _ => true,
        };
        let what = match (self.promise, object.invariant()) {
            _ if !fits => format!(
                "the model {} cannot begin so: --initial is a list for a container, and a number \
                 for a semaphore or a counter",
                object.word()
            ),
            (promise, Some(invariant)) if promise != Promise::default() => {
                format!("the model {} promises {invariant}, and has no level {word}", object.word())
            }
            (Promise::Operations(consistency), _) => return Ok(consistency),
            _ => format!(
                "{word} is no level of single operations: they can be {}",
                Consistency::ALL.map(Consistency::word).join(", ")
            ),
        };
        Err(BadHistory {
            line: history.operations.first().map_or(1, |one| one.line),
            column: None,
            what,
        })
    }

    fn ask_of_workload(&self, history: &History, answer: &mut Answer) {
        let name = |one: &Operation| format!("process {} (line {})", one.process, one.line);
        match workloads::check(history, &self.initial, &name) {
            Ok(()) => {}
            Err(Objection::Undecided(why)) => answer.doubt = Some(Doubt::Undecided(why)),
            Err(Objection::Violated(because, operations)) => {
                let (broke, shows, states) =
                    (operations.last().copied(), Shows::Latest, Vec::new());
                let witness =
                    Witness { key: None, operations, shows, broke, states, is_verified: true };
                (answer.judgement.verdict, answer.reason) =
                    (Verdict::Violated(witness), Some(because));
            }
        }
    }

    /// The doubt that a history whose object was guessed, and which is violated, is of another
    /// kind.
    fn other_object(&self, history: &History) -> Option<Doubt> {
        let holds = |other: &History| {
            let question = Self {
                is_named: true,
                limits: Limits { shrinks: false, ..self.limits },
                ..self.clone()
            };
            question.ask(other).is_ok_and(|answer| answer.judgement.verdict == Verdict::Holds)
        };
        let calls = || history.operations.iter().map(|one| &one.call);
        let undecided = |why: &str| Some(Doubt::Undecided(why.into()));
        let is_collection = |value: &Value| matches!(value, Value::List(_) | Value::Map(_));
        let other = match history.object {
            Object::Lock | Object::FencedLock => Object::ReentrantLock,
            Object::Counter
                if calls()
                    .any(|call| !call.is_read() && matches!(call.output, Some(Value::Int(_)))) =>
            {
                Object::FetchAndAdd
            }
            Object::Etcd
                if Etcd::new(&history.operations.iter().enumerate().collect::<Vec<_>>())
                    .lacks_writers() =>
            {
                return undecided(
                    "the answers have more revisions than these requests can have made, so other \
                     clients wrote too: give the folder with the files of all clients, or add \
                     --model etcd if these are all",
                );
            }
            Object::Queue | Object::Stack
                if calls().any(|call| call.output.as_ref().is_some_and(is_collection))
                    && !calls().any(|call| is_collection(&call.input)) =>
            {
                return undecided(
                    "an answer has several values, and those that were put in are single: if this \
                     is a log with offsets, write it as the model kafka has it, and if not, name \
                     the model with --model",
                );
            }
            Object::Set
                if calls()
                    .all(|call| call.name != "add" || call.output != Some(Value::Bool(false))) =>
            {
                let mut plain = history.clone();
                let answers = plain
                    .operations
                    .iter_mut()
                    .filter(|one| one.call.name == "add")
                    .filter_map(|one| one.call.output.as_mut());
                let count = answers
                    .filter(|answer| **answer == Value::Bool(true))
                    .map(|answer| *answer = Value::Nil)
                    .count();
                let why = "every add is answered with true: it holds if that only means done, and \
                           is violated if it means that the element was new; if so, add \
                           --model set";
                return undecided(why).filter(|_| count > 0 && holds(&plain));
            }
            _ => return None,
        };
        holds(&History { object: other, ..history.clone() }).then_some(Doubt::Object(other))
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

    /// Answers it for transactions.
    ///
    /// # Errors
    ///
    /// If lists are not empty at first.
    pub fn ask_of_transactions(&self, all: &Transactions) -> Result<Answer, BadHistory> {
        if all.has_lists()
            && self
                .initial
                .known()
                .is_none_or(|value| *value != Value::Nil && value.as_list() != Some(&[]))
        {
            let what = "lists are empty at first: leave out --initial".into();
            return Err(BadHistory { line: 1, column: None, what });
        }
        let mut answer = Answer::new();
        let counts = Counts::of_transactions(all);
        let (has_reads, lacks_values) = all.answered_reads();
        let no_reads = || (!has_reads).then(|| NO_READS.into());
        answer.doubt = counts.no_answers().or_else(no_reads).map(Doubt::NoEvidence);
        answer.unchecked.extend(lacks_values.then(|| "reads whose answers have no value".into()));
        if answer.doubt.is_some() {
            return Ok(answer);
        }
        let judge = |initial: &Initial| {
            transactions::judge(all, self.promise.level(), initial, self.limits)
        };
        let mut verdict = judge(&self.initial);
        if matches!(verdict, transactions::Verdict::Violated(_))
            && self.initial == Initial::Usual
            && let Some(first) =
                First::among(all.early_values().iter().map(|(value, line)| (value, *line)))
        {
            verdict = judge(&first.initial());
            if matches!(verdict, transactions::Verdict::Holds(_)) {
                answer.doubt = Some(first.doubt());
                return Ok(answer);
            }
            answer.notes.push(format!(
                "the value that line {} read had not been written: it is taken for the initial value",
                first.line
            ));
        }
        match verdict {
            transactions::Verdict::Holds(certificate) => {
                (answer.certificate, answer.notes) = (Some(certificate), counts.notes())
            }
            transactions::Verdict::Violated(anomaly) => {
                let named = anomaly.transactions.iter().map(|at| all.get(*at)).collect();
                answer.anomaly = Some((anomaly, named));
            }
            transactions::Verdict::Stopped(spent) => {
                answer.judgement.verdict = Verdict::Inconclusive(spent)
            }
            transactions::Verdict::Undecided(why) => answer.doubt = Some(Doubt::Undecided(why)),
            transactions::Verdict::Defect(why) => answer.judgement = answer.judgement.rejected(why),
        }
        Ok(answer)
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
                let most = most.map(|one| crate::keys::permits(&one.call.input));
                let (mut too_few, mut enough) = (1, most.fold(0, i64::saturating_add));
                while enough - too_few > 1 {
                    let permits = too_few + (enough - too_few) / 2;
                    let holds = holds(history, &|_| Initial::Value(Value::Int(permits)));
                    *(if holds { &mut enough } else { &mut too_few }) = permits;
                }
                Some(Doubt::Permits(enough))
            }
            Object::Lock | Object::Queue | Object::Bag | Object::Stack => None,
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
        let is_register = matches!(history.object, Object::Register | Object::Cas | Object::Kv);
        Self::among(early(history).filter(|_| is_register)?.into_values())
    }

    fn among<'v>(mut early: impl Iterator<Item = (&'v Value, u32)>) -> Option<Self> {
        let (value, line) = early.next()?;
        let same = early.all(|(other, _)| other == value);
        Some(Self { value: same.then(|| value.clone()), line })
    }

    fn initial(&self) -> Initial {
        self.value.clone().map_or(Initial::Unknown, Initial::Value)
    }

    fn doubt(self) -> Doubt {
        Doubt::Initial(self.value, self.line)
    }
}
