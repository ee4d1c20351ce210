//! Gives each history to the checker that fits it.

use std::collections::BTreeMap;

use crate::abbreviate::format_value;
use crate::answer::InconclusiveReason::{Contradictory, Defect, Stopped, Undecided, Vacuous};
use crate::answer::{Answer, Outcome, Proof, Violation, WeakerLevels};
use crate::conditional_put::{CONDITIONAL_PUT, PutError};
use crate::consistency_model::{ConsistencyModel, OperationConsistency};
use crate::event::HistoryError;
use crate::history::{History, Operation, REFUSED_CAS};
use crate::limits::Limits;
use crate::linearizability::{
    Verdict, ViolationWitness, WitnessMinimality, check_with_initial_values,
};
use crate::object_type::ObjectType;
use crate::parse::is_plain_write;
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::sequential;
use crate::transactions::{
    self, Anomaly, IsolationLevel, Precedence, Ranking, TransactionOutcome, Transactions,
};
use crate::vacuity_and_coverage::{OperationCounts, unchecked_aspects, vacuity_reason};
use crate::value::Value;
use crate::workloads::{self, InvariantFailure};

impl Answer {
    /// Returns true if its violation may need a precedence that equal times do not give.
    fn rests_on_tie(&self, recording: &Recording) -> bool {
        let (Outcome::Violated(violation), source) = (&self.outcome, &recording.source) else {
            return false;
        };
        self.consistency.has_real_time()
            && match violation {
                Violation::Anomaly(Anomaly { violated_level, witness, .. }) => {
                    violated_level.precedence == Precedence::RealTime
                        && source.has_tie(
                            witness.iter().map(|it| (&it.process, it.invoked, it.returned)),
                        )
                }
                Violation::Operations(witness, _) => {
                    let is_enough = matches!(
                        witness.minimality,
                        WitnessMinimality::Minimal | WitnessMinimality::Sufficient
                    );
                    let used = recording.operations().iter().enumerate().filter(|(at, _)| {
                        !is_enough || witness.operations.binary_search(at).is_ok()
                    });
                    source.has_tie(used.map(|(_, it)| (&it.process, it.invoked, it.returned)))
                }
            }
    }

    /// Returns the weaker levels with real time that are known to hold.
    fn timed_levels(&self) -> Vec<&IsolationLevel> {
        let holding = self.weaker.iter().flat_map(|weaker| &weaker.holding);
        holding.filter(|level| level.precedence == Precedence::RealTime).collect()
    }

    fn new(consistency: ConsistencyModel, outcome: Outcome) -> Self {
        Self {
            outcome,
            consistency,
            weaker: None,
            unchecked: Vec::new(),
            notes: Vec::new(),
            configurations: 0,
        }
    }
}

impl From<transactions::Verdict> for Outcome {
    fn from(verdict: transactions::Verdict) -> Self {
        match verdict {
            transactions::Verdict::Holds(commits) => Self::Holds(Proof::Commits(commits)),
            transactions::Verdict::Violated(anomaly) => Self::Violated(Violation::Anomaly(anomaly)),
            transactions::Verdict::Stopped(why) => Self::Inconclusive(Stopped(why)),
            transactions::Verdict::Undecided(why) => Self::Inconclusive(Undecided(why)),
            transactions::Verdict::Defect(why) => Self::Inconclusive(Defect(why)),
        }
    }
}

impl HistoryQuery {
    /// Checks a history that this query has read.
    ///
    /// # Errors
    ///
    /// Fails if the initial value or the level does not fit the history.
    pub fn check(&self, recording: &Recording) -> Result<Answer, HistoryError> {
        let (mut answer, source) = (self.check_order(recording)?, &recording.source);
        self.compare_orders(recording, &mut answer)?;
        if matches!(answer.outcome, Outcome::Holds(_))
            && let Some(why) = self.all_writes_failed(recording)
        {
            // If a limit has stopped the check behind that reason, the reason is not known.
            answer.outcome =
                Outcome::Inconclusive(self.limits.reached().map_or(Vacuous(why), Stopped));
        }
        if let Outcome::Violated(Violation::Operations(witness, _)) = &answer.outcome
            && self.limits.shrinks
            && witness.minimality != WitnessMinimality::Minimal
            && recording.object().invariant().is_none()
            && let Some(why) = self.limits.reached()
        {
            answer.notes.push(format!("{} ended the search for a minimal violation", why.option()));
        }
        answer.unchecked = unchecked_aspects(recording);
        answer.notes.extend(match answer.outcome {
            Outcome::Violated(_) => self.remedies(recording),
            Outcome::Inconclusive(Vacuous(_)) => Vec::from_iter(source.commonest_error()),
            _ => OperationCounts::of(&recording.content).notes(source),
        });
        if source.lacks_polls {
            let note =
                "some polls are ok without their messages, which Maelstrom's history.txt has";
            answer.notes.push(note.into());
        }
        let is_open = matches!(answer.outcome, Outcome::Inconclusive(Stopped(_)))
            || answer.weaker.as_ref().is_some_and(|weaker| !weaker.undecided.is_empty());
        if is_open && recording.object() == ObjectType::Registers {
            answer.notes.push("appends to lists show their order, and are decided at once".into());
        }
        if !source.format.has_real_time() {
            answer.notes.push(
                "this format has no times, and each level keeps the order of its sessions".into(),
            );
        }
        Ok(answer)
    }

    /// Withdraws a verdict unless it is also that of each order which contradicts the lines.
    fn compare_orders(
        &self,
        recording: &Recording,
        answer: &mut Answer,
    ) -> Result<(), HistoryError> {
        let query = Self { limits: Limits { shrinks: false, ..self.limits }, ..self.clone() };
        for (order, reordered) in &recording.reordered {
            if matches!(answer.outcome, Outcome::Inconclusive(_))
                || !answer.consistency.has_real_time()
            {
                break;
            }
            let other = query.check_order(reordered)?;
            let why = match other.outcome {
                Outcome::Inconclusive(why) => why,
                _ if other.outcome.word() != answer.outcome.word()
                    || other.timed_levels() != answer.timed_levels() =>
                {
                    Contradictory(order.refusal())
                }
                _ => {
                    answer.notes.push(format!(
                        "the {} goes back in line {}, but its order has the same verdict as \
                        that of the lines",
                        order.field, order.line
                    ));
                    continue;
                }
            };
            *answer = Answer::new(answer.consistency, Outcome::Inconclusive(why));
        }
        Ok(())
    }

    /// Returns only the verdict on the order of the lines, unless the query does not fit.
    pub(crate) fn outcome_of(&self, recording: &Recording) -> Option<Outcome> {
        let query = Self { limits: Limits { shrinks: false, ..self.limits }, ..self.clone() };
        query.check_order(recording).ok().map(|answer| answer.outcome)
    }

    /// Checks the operations in the one order that they have in `recording`.
    fn check_order(&self, recording: &Recording) -> Result<Answer, HistoryError> {
        let (level, source) = (self.level(recording)?, &recording.source);
        let of = |outcome| Answer::new(level, outcome);
        if let Some(why) = self.limits.reached() {
            return Ok(of(Outcome::Inconclusive(Stopped(why))));
        }

        let mut answer = match (vacuity_reason(&recording.content), &recording.content) {
            (Some(why), _) => of(Outcome::Inconclusive(Vacuous(why))),
            (_, Content::Transactions(all)) => self.check_transactions(all, level),
            (_, Content::Operations(history)) if history.object.invariant().is_some() => {
                of(self.check_workload(history))
            }
            (_, Content::Operations(history)) if !level.has_real_time() => {
                of(self.check_sequential(history)?)
            }
            (_, Content::Operations(history)) => self.check_linearizable(history, recording),
        };
        if answer.rests_on_tie(recording) {
            let why = "it depends on the order of operations with equal times: record finer ones, \
                or let all that touch be concurrent with --map client=";
            answer = of(match self.check_order(&recording.without_ties())?.outcome {
                Outcome::Holds(_) => Outcome::Inconclusive(Undecided(why.into())),
                other => other,
            });
        }
        if let Some(weaker) = answer.weaker.as_mut().filter(|_| !source.ties.is_empty()) {
            self.add_tied_levels(weaker, recording)?;
        }
        Ok(answer)
    }

    /// Counts a level as undecided if only the order of equal times has ruled it out.
    fn add_tied_levels(
        &self,
        weaker: &mut WeakerLevels,
        recording: &Recording,
    ) -> Result<(), HistoryError> {
        for level in IsolationLevel::ALL {
            let model = ConsistencyModel::Transactions(level);
            let is_known = weaker.holding.iter().any(|it| it.implies(level))
                || weaker.undecided.contains(&level)
                || weaker.next.is_some_and(|next| level.implies(next));
            if model.has_real_time() && !is_known {
                let alone =
                    Self { consistency: Some(model), ..self.clone() }.check_order(recording)?;
                weaker
                    .undecided
                    .extend(matches!(alone.outcome, Outcome::Inconclusive(_)).then_some(level));
            }
        }
        Ok(())
    }

    /// Returns the level to check, or why the query does not fit the history.
    pub(crate) fn level(&self, recording: &Recording) -> Result<ConsistencyModel, HistoryError> {
        let (object, level) = (recording.object(), self.consistency.unwrap_or_default());
        let (model, name, is_timed) =
            (object.name(), level.as_str(), recording.source.format.has_real_time());
        let is_text = |start: &Value| matches!(start, Value::Nil | Value::Text(_));
        let lacks_text = object == ObjectType::Kv
            && !self.initial.known().is_none_or(is_text)
            && recording.operations().iter().any(|one| one.call.name == "append");
        let misfit = self.initial.misfit(object).or(lacks_text.then_some("a string to append to"));
        let message = match (misfit, self.consistency, object.invariant()) {
            (Some(wanted), ..) => format!("for the model {model}, --initial must be {wanted}"),
            (_, Some(_), Some(invariant)) => format!(
                "the model {model} is checked for {invariant}, not {name}: leave out --consistency"
            ),
            (_, Some(ConsistencyModel::Transactions(_)), _) if !object.has_transactions() => {
                let all = OperationConsistency::ALL.map(OperationConsistency::as_str).join(", ");
                format!(
                    "{name} applies to transactions only; for single operations use one of {all}"
                )
            }
            (_, Some(_), _) if !is_timed && level.has_real_time() => format!(
                "{name} needs real time, and this format has only sessions: take serializable or \
                    a weaker level"
            ),
            _ => return Ok(if is_timed { level } else { level.for_sessions() }),
        };
        Err(HistoryError::new(1, message))
    }

    fn check_transactions(&self, all: &Transactions, top: ConsistencyModel) -> Answer {
        if self.consistency.is_some() {
            return Answer::new(
                top,
                transactions::check(all, top.level(), &self.initial, self.limits).into(),
            );
        }
        let Ranking { verdict, holding, next, undecided } =
            transactions::strongest(all, top.level(), &self.initial, self.limits);
        let (next, anomaly) = next.unzip();
        match Outcome::from(verdict) {
            outcome @ (Outcome::Holds(_) | Outcome::Inconclusive(Defect(_))) => {
                Answer::new(top, outcome)
            }
            outcome => {
                // What rules out a weaker level rules out the strongest too.
                let outcome =
                    anomaly.map_or(outcome, |it| Outcome::Violated(Violation::Anomaly(it)));
                Answer {
                    weaker: Some(WeakerLevels { holding, next, undecided }),
                    ..Answer::new(top, outcome)
                }
            }
        }
    }

    pub(crate) fn check_workload(&self, history: &History) -> Outcome {
        let name = |one: &Operation| format!("process {} (line {})", one.process, one.line);
        match workloads::check(history, &self.initial, &name) {
            Ok(()) => Outcome::Holds(Proof::Invariant),
            Err(InvariantFailure::Undecided(why)) => Outcome::Inconclusive(Undecided(why)),
            Err(InvariantFailure::Violated { reason, operations, .. }) => {
                let witness = ViolationWitness {
                    key: None,
                    first_failure: operations.last().copied(),
                    operations,
                    minimality: WitnessMinimality::RecentOnly,
                    states: Vec::new(),
                    is_verified: false,
                };
                Outcome::Violated(Violation::Operations(witness, reason))
            }
        }
    }

    fn check_sequential(&self, history: &History) -> Result<Outcome, HistoryError> {
        let (all, initial) = sequential::transactions(history, &self.initial)?;
        Ok(
            match transactions::check(
                &all,
                IsolationLevel::SESSION_SERIALIZABLE,
                &initial,
                self.limits,
            ) {
                transactions::Verdict::Holds(commits) => {
                    match sequential::witness_order(history, &self.initial, &all, &commits.order) {
                        Ok(order) => Outcome::Holds(Proof::Orders(vec![order])),
                        Err(why) => Outcome::Inconclusive(Defect(why)),
                    }
                }
                other => other.into(),
            },
        )
    }

    fn check_linearizable(&self, history: &History, recording: &Recording) -> Answer {
        // A growing vector briefly has both its old and its new memory.
        let limits = Limits {
            bytes: self.limits.bytes.saturating_sub(recording.bytes) / 2,
            shrinks: self.limits.shrinks || !recording.source.ties.is_empty(),
            ..self.limits
        };
        let result = check_with_initial_values(history, |_| self.initial.clone(), limits);
        let outcome = match (result.defect, result.verdict) {
            (Some(why), _) => Outcome::Inconclusive(Defect(why)),
            (_, Verdict::Holds) => Outcome::Holds(Proof::Orders(result.orders)),
            (_, Verdict::Inconclusive(why)) => Outcome::Inconclusive(Stopped(why)),
            (_, Verdict::Violated(witness)) => match self.other_reading(history, limits) {
                Some(why) => Outcome::Inconclusive(Undecided(why.into())),
                None => {
                    let mut reason = witness.reason(history, &self.initial);
                    if let Some(key) = &witness.key {
                        reason = format!("on key {}, {reason}", format_value(key));
                    }
                    Outcome::Violated(Violation::Operations(witness, reason))
                }
            },
        };
        Answer {
            configurations: result.configurations,
            ..Answer::new(ConsistencyModel::default(), outcome)
        }
    }

    /// Says why a violation does not count, if it rests on what nobody has said.
    fn other_reading(&self, history: &History, limits: Limits) -> Option<&'static str> {
        let adds = |is: fn(&Value) -> bool| {
            history
                .all()
                .any(|one| one.call.name == "add" && one.call.output.as_ref().is_some_and(is))
        };
        let (object, why) = match history.object {
            _ if self.object.is_some() => return None,
            ObjectType::Lock | ObjectType::FencedLock => (
                ObjectType::ReentrantLock,
                "it is violated unless an owner may acquire its lock again: take --model lock, \
                    fenced-lock or reentrant-lock",
            ),
            ObjectType::Counter if adds(|it| it.as_int().is_some()) => (
                ObjectType::FetchAndAdd,
                "it is violated unless additions return the previous value: take --model counter \
                    or fetch-and-add",
            ),
            ObjectType::Set
                if adds(|it| *it == Value::Bool(true)) && !adds(|it| *it == Value::Bool(false)) =>
            {
                (
                    ObjectType::Set,
                    "it is violated if true means that an added element was new: if so, take \
                        --model set",
                )
            }
            _ => return None,
        };
        if limits.bytes_left() < history.bytes() {
            return Some(why);
        }
        let mut other = History { object, ..history.clone() };
        let added = other
            .operations
            .iter_mut()
            .filter(|one| object == ObjectType::Set && one.call.name == "add");
        added.filter_map(|one| one.call.output.as_mut()).for_each(|result| *result = Value::Nil);
        let result = check_with_initial_values(
            &other,
            |_| self.initial.clone(),
            Limits { shrinks: false, ..limits },
        );
        (!matches!(result.verdict, Verdict::Violated(_))).then_some(why)
    }

    /// Says so if no write was acknowledged, and the history would hold too if all had failed.
    /// Such a history holds on a store that does nothing.
    fn all_writes_failed(&self, recording: &Recording) -> Option<String> {
        use TransactionOutcome::{Aborted, Committed, Indeterminate};
        let (failed, open, outcome) = match &recording.content {
            Content::Transactions(all) => {
                let writes = |at: &u32| all.accesses_of(*at).iter().any(|step| step.is_write());
                let count = |outcome| {
                    all.indices().filter(|at| all.outcome(*at) == outcome && writes(at)).count()
                };
                (count(Committed) == 0).then_some(())?;
                let mut idle = all.clone();
                let open = idle.records.iter_mut().filter(|one| one.outcome == Indeterminate);
                open.for_each(|one| one.outcome = Aborted);
                // This is the weakest level that forbids reading a write that has failed.
                let level = IsolationLevel::READ_COMMITTED;
                let verdict = transactions::check(&idle, level, &self.initial, self.limits);
                (count(Aborted), count(Indeterminate), verdict.into())
            }
            Content::Operations(history) => {
                let is_open = |one: &Operation| is_write(one) && one.returned.is_none();
                let is_refused = |operation: &Operation| {
                    operation.call.output == Some(Value::Bool(false))
                        || operation
                            .call
                            .conditional_put()
                            .is_some_and(|put| put.error != PutError::Maybe)
                };
                let mut writes = history.operations.iter().filter(|one| is_write(one));
                writes.all(|one| is_open(one) || is_refused(one)).then_some(())?;
                (!has_moved_money(history)).then_some(())?;
                let mut idle = history.clone();
                idle.failed.extend(idle.operations.extract_if(.., |one| is_open(one)));
                let open = idle.failed.len() - history.failed.len();
                let failed = history.all().filter(|one| is_write(one)).count() - open;
                (failed, open, self.outcome_of(&recording.with_history(idle))?)
            }
        };
        match (failed, open, outcome) {
            (0, 0, _) | (_, 1.., Outcome::Violated(_)) => None,
            (_, 0, _) => Some(format!(
                "every write failed ({failed} in all), so no read had anything to see"
            )),
            _ => Some(format!(
                "every write failed ({failed}) or had no answer and was never read ({open})"
            )),
        }
    }
}

/// Returns true if two reads of a bank differ. Its model does not ask which transfer they saw.
fn has_moved_money(history: &History) -> bool {
    let mut first = BTreeMap::new();
    let reads = history.operations.iter().filter(|one| one.call.name.ends_with("read"));
    matches!(history.object, ObjectType::Bank | ObjectType::OverdraftBank)
        && reads
            .filter_map(|one| Some((&one.key, one.call.output.as_ref()?)))
            .any(|(key, balances)| *first.entry(key).or_insert(balances) != balances)
}

/// Returns true for an operation that puts something into its object. A delete does not.
fn is_write(one: &Operation) -> bool {
    let (name, steps) = (&*one.call.name, one.call.input.as_list().unwrap_or_default());
    let is_send = |step: &Value| matches!(step.as_list(), Some([_, _, _]));
    is_plain_write(name) && one.call.input != Value::Nil
        || matches!(name, "cas" | REFUSED_CAS | CONDITIONAL_PUT | "add" | "acquire" | "send")
        || name == "txn" && steps.iter().any(is_send)
}
