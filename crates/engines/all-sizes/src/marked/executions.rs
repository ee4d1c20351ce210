//! Runs one stimulus in one state in every way: for each order of the ballots that their classes
//! allow, and each answer to each question of the handler.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::{
    Answer, Datum, Dict, Effects, Event, Handle, Party, Question, Reply,
};

use super::Few;
use super::classes::{C, Class, placements};
use super::division::Division;
use super::effort::{Effort, Interruption, Result};
use super::handlers::{Call, Handlers};
use super::log_classes::LogClass;
use super::rules::{
    Content, ContentId, Counting, Entries, LogEffects, MAIN, NOWHERE, Numbered, Selection, Size,
    ThresholdId, orders,
};

/// The most questions of one step. A loop over voters or choices has no such bound.
const QUESTIONS_MAX: usize = 100;

/// The most options of one choice. Each multiplies the executions of its step.
const OPTIONS_MAX: u32 = 1_000;

/// The most logs and indices that one step may see.
const HANDLES_MAX: usize = 100;

/// The most ballots that one step may see.
const STEP_BALLOTS_MAX: usize = 12;

/// A list from which a step takes data that its state does not have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Source {
    /// The contents of a variable of another part.
    Variable(usize),
    /// The entries of a family of dicts.
    Family(u32),
}

/// The data that have been listed so far.
#[derive(Default)]
pub(super) struct Stock {
    pub(super) contents: Numbered<Content>,
    /// The contents that each variable can have when another part reads it.
    pub(super) readable: Vec<Numbered<ContentId>>,
    pub(super) entries: BTreeMap<u32, Numbered<Class>>,
}

impl Stock {
    pub(super) fn count(&self, source: Source) -> usize {
        match source {
            Source::Variable(variable) => self.readable[variable].len(),
            Source::Family(family) => self.entries.get(&family).map_or(0, Numbered::len),
        }
    }
}

/// A set of voters during a step.
#[derive(Clone, Copy, Debug)]
pub(super) struct Register {
    pub(super) size: Size,
    /// Whether it has each [`Party`], if that is known.
    has: [Option<bool>; 2],
}

impl Register {
    fn new(size: Size) -> Self {
        Self { size, has: [None; 2] }
    }

    /// Adds a process that was no member.
    fn grow(&mut self, party: Party) {
        // The sender may be the process itself, so the other party may have become a member too.
        self.has = self.has.map(|known| known.filter(|is_member| *is_member));
        self.has[party as usize] = Some(true);

        self.size = match self.size {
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
    }
}

/// A step that has had some answers.
#[derive(Clone, Debug)]
pub(super) struct Execution {
    pub(super) call: Call,
    /// All ballots of the event and the answers, in ascending order.
    pub(super) ballots: Few<u64>,
    pub(super) drawn: Option<u64>,
    /// The variables of other parts that the step has read, each with the datum that it got.
    pub(super) foreign: Vec<(usize, ContentId, Datum)>,
    /// Whether each [`Party`] is the owner, if the step has asked.
    pub(super) is_owner: [Option<bool>; 2],
    pub(super) registers: Few<Register>,
    pub(super) counting: Few<Counting>,
    /// The class of each handle.
    pub(super) logs: Vec<LogClass>,
    pub(super) log_effects: LogEffects,
}

impl Execution {
    /// Begins a step. `logs` are the classes of the handles that its message is to get.
    pub(super) fn new(mut event: Event, logs: &[LogClass], sizes: &[Size]) -> Self {
        let mut ballots = Few::new();
        if let Event::Message(message) = &mut event {
            ballots.extend_from_slice(&message.ballots);
            message.logs = (0..logs.len() as Handle).collect();
        }

        Self {
            call: Call { event, answers: Vec::new(), draw: None },
            ballots,
            drawn: None,
            foreign: Vec::new(),
            is_owner: [None; 2],
            registers: sizes.iter().copied().map(Register::new).collect(),
            counting: Few::new(),
            logs: logs.to_vec(),
            log_effects: LogEffects::default(),
        }
    }

    fn add_ballots(&mut self, more: &[u64]) {
        self.ballots.extend_from_slice(more);
        self.ballots.sort_unstable();
        self.ballots.dedup();
    }

    pub(super) fn new_handle(&mut self, class: LogClass) -> Handle {
        self.logs.push(class);
        Handle::try_from(self.logs.len() - 1).expect("a step and a datum each have few handles")
    }

    pub(super) fn answered(mut self, answer: Answer) -> Self {
        self.call.answers.push(answer);
        self
    }

    /// Answers with a datum, which gets a new handle for each of these classes.
    pub(super) fn given(mut self, mut datum: Datum, logs: &[LogClass]) -> Self {
        datum.logs = logs.iter().map(|class| self.new_handle(*class)).collect();
        self.add_ballots(&datum.ballots);
        self.answered(Answer::Content(datum))
    }

    fn with_register(mut self, size: Size, counting: Counting) -> Self {
        let register = self.registers.len() as u64;
        self.registers.push(Register::new(size));
        self.counting.push(counting);
        self.answered(Answer::Number(register))
    }

    /// Returns the executions in which it is known whether a register has a process.
    pub(super) fn with_membership(self, register: u8, party: Party) -> Vec<(Self, bool)> {
        let Register { size, has } = self.registers[usize::from(register)];
        if let Some(is_member) = has[party as usize] {
            return vec![(self, is_member)];
        }

        let possible: &[bool] = if size == Size::Empty { &[false] } else { &[false, true] };
        let mut results = Vec::new();
        for &is_member in possible {
            let mut next = self.clone();
            next.registers[usize::from(register)].has[party as usize] = Some(is_member);
            next.counting.push(Counting::Finds(register, party, is_member));
            results.push((next, is_member));
        }
        results
    }

    /// Returns the executions after a process is added, with an entry if the register has a dict.
    pub(super) fn with_member(self, register: u8, party: Party, entry: Option<u8>) -> Vec<Self> {
        let mut all = Vec::new();
        for (mut next, is_member) in self.with_membership(register, party) {
            if !is_member {
                next.registers[usize::from(register)].grow(party);
            }
            if !is_member || entry.is_some() {
                next.counting.push(Counting::Adds(register, party, entry.unwrap_or(0)));
            }
            all.push(next.answered(Answer::Done));
        }
        all
    }
}

/// How an execution ends: with its effects, or with the text of a failure.
pub(super) type Outcome = std::result::Result<Effects, String>;

/// A variable of the part whose step is run.
pub(super) struct OwnVariable {
    pub(super) variable: usize,
    pub(super) content: ContentId,
    pub(super) registers: Few<u8>,
}

/// The surroundings of the steps of one part in one state.
pub(super) struct Runner<'a, 'm> {
    pub(super) handlers: &'a mut Handlers<'m>,
    pub(super) effort: &'a Effort<'a>,
    pub(super) division: &'a mut Division,
    pub(super) stock: &'a mut Stock,
    pub(super) part: usize,
    pub(super) own: &'a [OwnVariable],

    /// The indices in `own` of the variables that some execution has asked for.
    pub(super) read: BTreeSet<usize>,
    /// The lists that some execution has taken data from, each with its length at the first time.
    pub(super) sources: BTreeMap<Source, usize>,
}

impl Runner<'_, '_> {
    /// Returns every complete execution that extends this one.
    pub(super) fn complete(&mut self, first: Execution) -> Result<Vec<(Execution, Outcome)>> {
        let mut complete = Vec::new();
        let mut pending = vec![first];
        while let Some(execution) = pending.pop() {
            if execution.call.answers.len() > QUESTIONS_MAX {
                let why = format!("a step counts or chooses over {QUESTIONS_MAX} times");
                return Err(Interruption::Refused(why));
            }
            if execution.logs.len() > HANDLES_MAX {
                let why = format!("a step uses over {HANDLES_MAX} logs and indices");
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
        Err(if self.part == NOWHERE { Interruption::NewHome } else { Interruption::NewParts })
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
                .any(|(read, _, before)| read == variable && before == content);
            if !is_boot && !is_unchanged {
                self.require_home(execution, part)?;
            }
        }

        let has_output = !effects.decisions.is_empty() || !effects.leads.is_empty();
        if !is_boot && has_output {
            self.require_home(execution, MAIN)?;
        }
        Ok(())
    }

    /// Returns the execution with each possible answer to its question.
    fn answers(&mut self, execution: Execution, question: Question) -> Result<Vec<Execution>> {
        let is_free = matches!(
            question,
            Question::Variable(_)
                | Question::Choice(_)
                | Question::IsOwner(_)
                | Question::IsMarked(_)
                | Question::Place(_)
                | Question::IsLedByOwner(_)
        );
        if !is_free && execution.call.event != Event::Boot {
            self.require_home(&execution, MAIN)?;
        }

        Ok(match question {
            Question::Variable(variable) => self.contents(execution, variable)?,
            Question::BallotAbove(above) => Self::draws(&execution, above)?,
            Question::EpochAbove(above) => {
                self.handlers.has_epochs = true;
                Self::draws(&execution, above)?
            }
            Question::IsMarked(ballot) => vec![execution.answered(Answer::Truth(ballot == C))],
            Question::IsLedByOwner(epoch) => {
                (self.handlers.has_leaders, self.handlers.has_epochs) = (true, true);
                vec![execution.answered(Answer::Truth(epoch == C))]
            }
            Question::Place(ballot) => {
                let place = u64::from(ballot >= C) + u64::from(ballot > C);
                vec![execution.answered(Answer::Number(place))]
            }
            Question::IsOwner(party) => Self::ownerships(&execution, party),
            Question::Choice(options) if options > OPTIONS_MAX => {
                return Err(Interruption::Refused(format!(
                    "a step chooses among over {OPTIONS_MAX} options; for a random timeout, let \
                     the timer choose, as in set_timer_with_backoff or set_timer_between"
                )));
            }
            Question::Choice(options) => {
                self.effort.spend(options.into())?;
                let choose =
                    |option: u32| execution.clone().answered(Answer::Number(option.into()));
                (0..options).map(choose).collect()
            }

            Question::NewVoters => vec![execution.with_register(Size::Empty, Counting::New)],
            Question::ForgottenVoters => {
                vec![execution.with_register(Size::Unknown, Counting::Forgotten)]
            }
            Question::Has(register, party) => {
                let known = execution.with_membership(register, party).into_iter();
                known.map(|(next, is_member)| next.answered(Answer::Truth(is_member))).collect()
            }
            Question::Add(register, party) => execution.with_member(register, party, None),
            Question::Insert(dict, party, entry) => {
                let index = self.add_entry(dict.family, &entry)?;
                execution.with_member(dict.register, party, Some(index))
            }
            Question::Highest(dict, order) => self.selections(&execution, dict, order),
            Question::HasAtLeast(register, threshold) => {
                let threshold = self.handlers.threshold(threshold)?;
                let results = [(orders::LESS, false), (orders::EQUAL | orders::GREATER, true)];
                self.tests(&execution, register, threshold, &results)
            }
            Question::HasExactly(register, threshold) => {
                let threshold = self.handlers.threshold(threshold)?;
                let results =
                    [(orders::LESS, false), (orders::EQUAL, true), (orders::GREATER, false)];
                self.tests(&execution, register, threshold, &results)
            }

            Question::Log(question) => execution.answers_about_logs(question),
            Question::Replicated(register, threshold) => {
                execution.replicated(register, self.handlers.threshold(threshold)?)
            }
            Question::HasCopies(register, threshold) => {
                execution.copies(register, self.handlers.threshold(threshold)?)
            }
        })
    }

    fn note_source(&mut self, source: Source) {
        self.sources.entry(source).or_insert(self.stock.count(source));
    }

    fn contents(&mut self, execution: Execution, variable: usize) -> Result<Vec<Execution>> {
        self.require_known(variable)?;
        if let Some(index) = self.own.iter().position(|own| own.variable == variable) {
            self.read.insert(index);
            let OwnVariable { content, registers, .. } = &self.own[index];
            let class = &self.stock.contents[*content].class;
            let data = class.data(&execution.ballots);
            let with_voters = data.map(|datum| Datum { voters: registers.clone(), ..datum });
            return Ok(with_voters
                .map(|datum| execution.clone().given(datum, &class.logs))
                .collect());
        }

        let declared = &self.division.variables[variable];
        if execution.call.event == Event::Boot && !declared.kind.survives_crash() {
            let initial = Datum { pattern: declared.initial, ..Datum::default() };
            return Ok(vec![execution.given(initial, &[])]);
        }

        self.note_source(Source::Variable(variable));
        let mut all = Vec::new();
        for id in self.stock.readable[variable].all.clone() {
            if !self.stock.contents[id].sizes.is_empty() {
                self.require_home(&execution, MAIN)?;
            }
            let class = &self.stock.contents[id].class;
            for datum in class.data(&execution.ballots) {
                let mut next = execution.clone();
                next.foreign.push((variable, id, datum.clone()));
                all.push(next.given(datum, &class.logs));
            }
        }
        Ok(all)
    }

    fn draws(execution: &Execution, above: u64) -> Result<Vec<Execution>> {
        if execution.drawn.is_some() {
            let why = "a step draws two ballots; call ballot_above once, with the larger ballot";
            return Err(Interruption::Refused(why.into()));
        }

        let mut with_c = execution.clone();
        with_c.add_ballots(&[C]);
        let mut all = Vec::new();
        for ballots in placements(&with_c.ballots, 1, above, u64::MAX) {
            let mut next = execution.clone();
            next.add_ballots(&ballots);
            next.drawn = Some(ballots[0]);
            next.call.draw = Some(next.call.answers.len());
            all.push(next.answered(Answer::Number(ballots[0])));
        }
        Ok(all)
    }

    fn ownerships(execution: &Execution, party: Party) -> Vec<Execution> {
        let mut all = Vec::new();
        for is_owner in [false, true] {
            if execution.is_owner[party as usize].is_none_or(|known| known == is_owner) {
                let mut next = execution.clone();
                next.is_owner[party as usize] = Some(is_owner);
                all.push(next.answered(Answer::Truth(is_owner)));
            }
        }
        all
    }

    /// Lists an entry, and returns its index in its family.
    fn add_entry(&mut self, family: u32, entry: &Datum) -> Result<u8> {
        if !entry.logs.is_empty() {
            let why = "a dict by sender has a log or an index; keep indices in q.Indices()";
            return Err(Interruption::Refused(why.into()));
        }

        let index = self.stock.entries.entry(family).or_default().number(Class::of(entry, &[]));
        if index >= Entries::BITS as usize {
            return Err(Interruption::Refused(format!(
                "a dict by sender has over {} kinds of entry; keep only the vote in it",
                Entries::BITS
            )));
        }
        Ok(index as u8)
    }

    /// Returns an execution for each entry of a family. The worlds know which of them a dict has.
    fn selections(&mut self, execution: &Execution, dict: Dict, order: u32) -> Vec<Execution> {
        let Dict { register, family } = dict;
        let reached = match execution.registers[usize::from(register)].size {
            Size::Compared(threshold, known) if known & orders::LESS == 0 => Some(threshold),
            _ => None,
        };

        self.note_source(Source::Family(family));
        let entries = self.stock.entries.get(&family).map_or(&[][..], |entries| &entries.all);
        let mut all = Vec::new();
        for (entry, class) in (0..).zip(entries) {
            for datum in class.data(&execution.ballots) {
                let mut next = execution.clone();
                let selection = Selection { register, family, order, entry, reached };
                next.counting.push(Counting::Selects(selection));
                all.push(next.given(datum, &[]));
            }
        }
        all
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
        let size = execution.registers[usize::from(register)].size;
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
                next.registers[usize::from(register)].size =
                    Size::Compared(threshold, possible & orders);
            }
            next.counting.push(Counting::Tests(register, threshold, orders != orders::LESS));
            all.push(next.answered(Answer::Truth(answer)));
        }
        all
    }
}
