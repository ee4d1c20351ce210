//! Runs one stimulus in one state in every way: for each order of the ballots, and each answer to
//! each question of the handler.

use quorate_threshold::voting::machine::{
    Answer, Datum, Effects, Event, Pattern, Question, Reply, VariableKind,
};

use super::division::Division;
use super::effort::{Effort, Interruption, Result};
use super::handlers::{Call, Handlers};
use super::rules::{Counting, MAIN, Size, ThresholdId, orders};

/// The most questions of one step. A loop over voters or choices has no such bound.
const QUESTIONS_MAX: usize = 100;

/// The most ballots that one step may see.
const STEP_BALLOTS_MAX: usize = 12;

/// The distance between the ballots of a state. It can be halved for each further ballot.
pub(super) const SPACING: u64 = 1 << 32;

/// A content that a variable has in some listed state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Listed {
    pub(super) pattern: Pattern,
    pub(super) ballot_count: u8,
    pub(super) has_voters: bool,
}

/// A step that has had some answers.
#[derive(Clone, Debug)]
pub(super) struct Execution {
    pub(super) call: Call,
    /// All ballots of the state, the event and the answers, in ascending order.
    pub(super) ballots: Vec<u64>,
    pub(super) drawn: Option<u64>,
    /// The variables of other parts that the step has read.
    pub(super) foreign: Vec<(usize, Datum)>,
    /// The size of the set in each register, and whether it has the sender, if that is known.
    pub(super) registers: Vec<(Size, Option<bool>)>,
    pub(super) counting: Vec<Counting>,
}

impl Execution {
    pub(super) fn new(event: Event, ballots: Vec<u64>, sizes: &[Size]) -> Self {
        Self {
            call: Call { event, answers: Vec::new(), draw: None },
            ballots,
            drawn: None,
            foreign: Vec::new(),
            registers: sizes.iter().map(|size| (*size, None)).collect(),
            counting: Vec::new(),
        }
    }

    pub(super) fn add_ballots(&mut self, more: &[u64]) {
        self.ballots.extend(more);
        self.ballots.sort_unstable();
        self.ballots.dedup();
    }

    fn answered(mut self, answer: Answer) -> Self {
        self.call.answers.push(answer);
        self
    }

    /// Returns the executions in which it is known whether a register has the sender.
    fn with_membership(self, register: u8) -> Vec<(Self, bool)> {
        let (size, known) = self.registers[usize::from(register)];
        if let Some(has_sender) = known {
            return vec![(self, has_sender)];
        }

        let possible: &[bool] = if size == Size::Empty { &[false] } else { &[false, true] };
        let mut results = Vec::new();
        for &has_sender in possible {
            let mut next = self.clone();
            next.registers[usize::from(register)].1 = Some(has_sender);
            next.counting.push(Counting::Finds(register, has_sender));
            results.push((next, has_sender));
        }
        results
    }

    fn add_new_sender(&mut self, register: u8) {
        let (size, has_sender) = &mut self.registers[usize::from(register)];
        *has_sender = Some(true);
        *size = match *size {
            Size::Empty => Size::One,
            Size::One | Size::Unknown => Size::Unknown,
            Size::Compared(threshold, before) => {
                let mut after = 0;
                if before & orders::LESS != 0 {
                    after |= orders::LESS | orders::EQUAL;
                }
                if before & (orders::EQUAL | orders::GREATER) != 0 {
                    after |= orders::GREATER;
                }
                Size::Compared(threshold, after)
            }
        };
        self.counting.push(Counting::Adds(register));
    }
}

/// Returns each way to place so many distinct ballots, all above `floor`, among the known ones. A
/// ballot is equal to a known one, or lies between two.
pub(super) fn placements(known: &[u64], count: u8, floor: u64) -> Vec<Vec<u64>> {
    if count == 0 {
        return vec![Vec::new()];
    }

    let mut places = Vec::new();
    let mut previous = floor;
    for &ballot in known.iter().filter(|ballot| **ballot > floor) {
        assert!(ballot - previous > 1, "a step has too few ballots to use up the spacing");
        places.extend([previous.midpoint(ballot), ballot]);
        previous = ballot;
    }
    places.push(previous + SPACING);

    let mut all = Vec::new();
    for lowest in places {
        for mut higher in placements(known, count - 1, lowest) {
            higher.insert(0, lowest);
            all.push(higher);
        }
    }
    all
}

/// How an execution ends: with its effects, or with the text of a failure.
pub(super) type Ending = std::result::Result<Effects, String>;

/// The surroundings of the steps of one part in one state.
pub(super) struct Runner<'a, 'm> {
    pub(super) handlers: &'a mut Handlers<'m>,
    pub(super) effort: &'a Effort<'a>,
    pub(super) division: &'a mut Division,
    pub(super) part: usize,
    /// The variables of the part, each with its content.
    pub(super) own: &'a [(usize, Datum)],
    /// The contents that each variable can have when another part reads it.
    pub(super) listed: &'a [Vec<Listed>],
    /// The variables of other parts that have been asked for.
    pub(super) asked: Vec<usize>,
}

impl Runner<'_, '_> {
    /// Returns every complete execution that extends this one.
    pub(super) fn complete(&mut self, first: Execution) -> Result<Vec<(Execution, Ending)>> {
        let mut complete = Vec::new();
        let mut pending = vec![first];
        while let Some(execution) = pending.pop() {
            if execution.call.answers.len() > QUESTIONS_MAX {
                let why = format!("a step counts or chooses over {QUESTIONS_MAX} times");
                return Err(Interruption::Refused(why));
            }
            if execution.ballots.len() > STEP_BALLOTS_MAX {
                let why = format!("a step compares over {STEP_BALLOTS_MAX} ballots");
                return Err(Interruption::Refused(why));
            }

            match self.handlers.reply(&execution.call, self.effort)? {
                Reply::Asks(question) => pending.extend(self.answers(execution, question)?),
                Reply::Done(effects) => {
                    self.check_home(&execution, &effects)?;
                    complete.push((execution, Ok(effects)));
                }
                Reply::Fails(text) => complete.push((execution, Err(text))),
                Reply::Refuses(why) => return Err(Interruption::Refused(why)),
            }
        }
        Ok(complete)
    }

    /// Fails with a new division unless the home of the step is `wanted`.
    fn require_home(&mut self, execution: &Execution, wanted: usize) -> Result<()> {
        if self.part == wanted {
            return Ok(());
        }
        let message = match &execution.call.event {
            Event::Message(message) => Some(message.pattern),
            _ => None,
        };
        self.division.widen(self.part, message, wanted);
        Err(Interruption::NewParts)
    }

    /// Fails with a new division if the machine has found a variable that it lacks.
    fn require_known(&mut self, variable: usize) -> Result<()> {
        if variable < self.division.variables.len() {
            return Ok(());
        }
        if !self.division.extend(self.handlers.machine.variables()) {
            // Only a machine that has been interrupted does that.
            return Err(Interruption::Budget);
        }
        Err(Interruption::NewParts)
    }

    /// Fails with a new division if a step changes anything outside of its home.
    fn check_home(&mut self, execution: &Execution, effects: &Effects) -> Result<()> {
        let is_boot = execution.call.event == Event::Boot;
        for (variable, content) in effects.partial_writes.iter().flatten().chain(&effects.writes) {
            self.require_known(*variable)?;
            let part = self.division.part_of(*variable);
            if !content.voters.is_empty() && part != MAIN {
                self.division.widen(part, None, MAIN);
                return Err(Interruption::NewParts);
            }

            // A boot is run for each part, and keeps only the changes of that part.
            let is_unchanged = execution
                .foreign
                .iter()
                .any(|(read, before)| read == variable && before == content);
            if !is_boot && !is_unchanged {
                self.require_home(execution, part)?;
            }
        }

        if !is_boot && !effects.decisions.is_empty() {
            self.require_home(execution, MAIN)?;
        }
        Ok(())
    }

    /// Returns the execution with each possible answer to its question.
    fn answers(&mut self, mut execution: Execution, question: Question) -> Result<Vec<Execution>> {
        let is_free = matches!(question, Question::Variable(_) | Question::Choice(_));
        if !is_free && execution.call.event != Event::Boot {
            self.require_home(&execution, MAIN)?;
        }

        let mut all = Vec::new();
        match question {
            Question::Variable(variable) => return self.contents(execution, variable),
            Question::BallotAbove(above) => return Self::draws(&execution, above),
            Question::Choice(options) => {
                for option in 0..options {
                    self.effort.spend(1)?;
                    all.push(execution.clone().answered(Answer::Number(option.into())));
                }
            }
            Question::NewVoters => {
                let register = execution.registers.len() as u64;
                execution.registers.push((Size::Empty, None));
                execution.counting.push(Counting::New);
                all.push(execution.answered(Answer::Number(register)));
            }
            Question::HasSender(register) => {
                for (next, has_sender) in execution.with_membership(register) {
                    all.push(next.answered(Answer::Truth(has_sender)));
                }
            }
            Question::AddSender(register) => {
                for (mut next, has_sender) in execution.with_membership(register) {
                    if !has_sender {
                        next.add_new_sender(register);
                    }
                    all.push(next.answered(Answer::Done));
                }
            }
            Question::HasAtLeast(register, threshold) => {
                let threshold = self.handlers.threshold(threshold)?;
                let results = [(orders::LESS, false), (orders::EQUAL | orders::GREATER, true)];
                all = self.tests(&execution, register, threshold, &results);
            }
            Question::HasExactly(register, threshold) => {
                let threshold = self.handlers.threshold(threshold)?;
                let results =
                    [(orders::LESS, false), (orders::EQUAL, true), (orders::GREATER, false)];
                all = self.tests(&execution, register, threshold, &results);
            }
        }
        Ok(all)
    }

    fn contents(&mut self, execution: Execution, variable: usize) -> Result<Vec<Execution>> {
        self.require_known(variable)?;
        if let Some((_, content)) = self.own.iter().find(|(own, _)| *own == variable) {
            return Ok(vec![execution.answered(Answer::Content(content.clone()))]);
        }

        let declared = &self.division.variables[variable];
        if execution.call.event == Event::Boot && declared.kind != VariableKind::Durable {
            let initial = Datum { pattern: declared.initial, ..Datum::default() };
            return Ok(vec![execution.answered(Answer::Content(initial))]);
        }

        if !self.asked.contains(&variable) {
            self.asked.push(variable);
        }
        let mut all = Vec::new();
        for listed in &self.listed[variable] {
            if listed.has_voters {
                self.require_home(&execution, MAIN)?;
            }
            for ballots in placements(&execution.ballots, listed.ballot_count, 0) {
                let mut next = execution.clone();
                next.add_ballots(&ballots);
                let content = Datum { pattern: listed.pattern, ballots, voters: Vec::new() };
                next.foreign.push((variable, content.clone()));
                all.push(next.answered(Answer::Content(content)));
            }
        }
        Ok(all)
    }

    fn draws(execution: &Execution, above: u64) -> Result<Vec<Execution>> {
        if execution.drawn.is_some() {
            let why = "a step draws two ballots; call ballot_above once, with the larger ballot";
            return Err(Interruption::Refused(why.into()));
        }

        let mut all = Vec::new();
        for ballots in placements(&execution.ballots, 1, above) {
            let mut next = execution.clone();
            next.add_ballots(&ballots);
            next.drawn = Some(ballots[0]);
            next.call.draw = Some(next.call.answers.len());
            all.push(next.answered(Answer::Number(ballots[0])));
        }
        Ok(all)
    }

    /// Returns an execution for each of the results that a test can have. A result is some orders,
    /// and the answer that the handler gets for those.
    fn tests(
        &self,
        execution: &Execution,
        register: u8,
        threshold: ThresholdId,
        results: &[(u8, bool)],
    ) -> Vec<Execution> {
        let size = execution.registers[usize::from(register)].0;
        let possible = match size {
            Size::Empty if self.handlers.is_positive[threshold] => orders::LESS,
            Size::One if self.handlers.is_positive[threshold] => orders::LESS | orders::EQUAL,
            Size::Compared(known, possible) if known == threshold => possible,
            _ => orders::ANY,
        };

        let mut all = Vec::new();
        for &(orders, answer) in results {
            if possible & orders == 0 {
                continue;
            }
            let mut next = execution.clone();
            if size != Size::Empty {
                next.registers[usize::from(register)].0 =
                    Size::Compared(threshold, possible & orders);
            }
            next.counting.push(Counting::Tests(register, threshold, orders != orders::LESS));
            all.push(next.answered(Answer::Truth(answer)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The orders of two chains with ties are counted by the Delannoy numbers.
    #[test]
    fn every_order_of_new_and_known_ballots_is_tried_once() {
        let known = [SPACING, 2 * SPACING, 3 * SPACING];
        let counts = [0, 1, 2, 3].map(|count| placements(&known, count, 0).len());
        assert_eq!(counts, [1, 7, 25, 63]);
        assert_eq!(placements(&known, 1, 2 * SPACING).len(), 3);
    }
}
