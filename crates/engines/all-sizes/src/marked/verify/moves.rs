//! Turns all paths of one handler in one state into moves.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use quorate_threshold::voting::machine::{
    Answer, Datum, Effects, Event, LogQuestion, Question, Reply, Writes,
};

use super::builder::{Builder, Outcome, Stock};
use super::rules::{Ending, MAIN, Move, State, Trigger};
use super::step::Path;
use super::voters::{EQUAL, GREATER, LESS, Size, Use, VoterLog};
use crate::marked::Few;
use crate::marked::log_classes::{Chain, Length};

/// The most answers and handles in one step, and the most paths of one handler in one state.
const ANSWERS_MAX: usize = 200;
const HANDLES_MAX: usize = 200;
const PATHS_MAX: usize = 5_000_000;

/// Gives the ballots of a reply, which are ranks, the numbers of its path.
struct Numbers(Vec<u64>);

impl Numbers {
    /// The default ballot stays 0.
    fn ballot(&self, rank: u64) -> Result<u64, String> {
        let Some(index) = rank.checked_sub(1) else { return Ok(0) };
        let number = usize::try_from(index).ok().and_then(|index| self.0.get(index));
        number.copied().ok_or("a step has a ballot that it was not given".into())
    }

    fn datum(&self, datum: &Datum) -> Result<Datum, String> {
        if datum.ballots.first() == Some(&0) || !datum.ballots.is_sorted_by(|low, high| low < high)
        {
            return Err("the ballots of a datum are not in order".into());
        }
        let ballots =
            datum.ballots.iter().map(|rank| self.ballot(*rank)).collect::<Result<_, _>>()?;
        Ok(Datum { ballots, ..datum.clone() })
    }
}

/// The search for the moves of one trigger in one state.
pub(super) struct Run<'r, 'a> {
    builder: &'r mut Builder<'a>,
    state: &'r State,
    trigger: Trigger,
    /// The sets of each variable of the state that has some.
    sets_of: BTreeMap<usize, Few<u8>>,
    outcome: Outcome,
}

impl<'r, 'a> Run<'r, 'a> {
    pub(super) fn outcome(
        builder: &'r mut Builder<'a>,
        state: &'r State,
        trigger: Trigger,
    ) -> Result<Outcome, String> {
        let (mut sizes, mut sets_of) = (Vec::new(), BTreeMap::<_, Few<_>>::new());
        for &(variable, shape) in &state.contents {
            for &size in &builder.rules.shapes.items[shape].sizes {
                sets_of.entry(variable).or_default().push(sizes.len() as u8);
                sizes.push(size);
            }
        }

        let first = match trigger {
            Trigger::Boot | Trigger::Crash => Path::new(Event::Boot, None, &sizes),
            Trigger::Input(value) => Path::new(Event::Input(value), None, &sizes),
            Trigger::Timer(timer) => Path::new(Event::Timer(timer), None, &sizes),
            Trigger::Message(index) => {
                Path::new(Event::Boot, Some(&builder.rules.messages[index].shape), &sizes)
            }
            Trigger::Union(_) => unreachable!("arrows are merged after the last job"),
        };

        let mut run = Self { builder, state, trigger, sets_of, outcome: Outcome::default() };
        if trigger == Trigger::Crash {
            let crash = run.blank(&first, &Numbers(Vec::new()), Ending::CutShort);
            run.add(crash);
        } else {
            run.explore(first)?;
        }
        Ok(run.outcome)
    }

    fn explore(&mut self, first: Path) -> Result<(), String> {
        let mut open = vec![first];
        for _ in 0..PATHS_MAX {
            let Some(path) = open.pop() else { return Ok(()) };
            if path.answers.len() > ANSWERS_MAX || path.handles.len() > HANDLES_MAX {
                break;
            }

            let numbers = Numbers(path.numbers());
            match &*self.builder.handlers.run(&path, &numbers.0) {
                Reply::Asks(question) => open.extend(self.answer(path, question, &numbers)?),
                Reply::Done(effects) => self.finish(&path, effects, &numbers)?,
                Reply::Fails(_) => {
                    let failure = self.blank(&path, &numbers, Ending::Failure);
                    self.add(failure);
                }
                Reply::Refuses(why) => return Err(format!("a handler is refused: {why}")),
            }
        }
        Err("a step asks too much".into())
    }

    /// Returns true if the move has the effects of its step. A boot has them in the main part.
    fn has_effects(&self) -> bool {
        self.trigger != Trigger::Boot || self.state.part == MAIN
    }

    fn require_main(&self, what: &str) -> Result<(), String> {
        if self.state.part != MAIN && self.trigger != Trigger::Boot {
            return Err(format!("a step outside of the main part {what}"));
        }
        Ok(())
    }

    fn answer(
        &mut self,
        path: Path,
        question: &Question,
        numbers: &Numbers,
    ) -> Result<Vec<Path>, String> {
        match question {
            Question::Variable(variable) => self.contents(&path, *variable),
            Question::Choice(options) if *options as usize > PATHS_MAX => {
                Err("a step has too many choices".into())
            }
            Question::Choice(options) => Ok((0..*options)
                .map(|option| path.clone().with(Answer::Number(option.into())))
                .collect()),
            Question::IsOwner(party) => Ok(path.ownerships(*party)),
            Question::IsMarked(rank) => {
                let is_c = numbers.ballot(*rank)? == path.c;
                Ok(vec![path.with(Answer::Truth(is_c))])
            }
            Question::IsLedByOwner(rank) => {
                self.builder.rules.has_leaders = true;
                self.builder.rules.has_epochs = true;
                let is_c = numbers.ballot(*rank)? == path.c;
                Ok(vec![path.with(Answer::Truth(is_c))])
            }
            Question::Place(rank) => {
                let place = match numbers.ballot(*rank)?.cmp(&path.c) {
                    Ordering::Less => 0,
                    Ordering::Equal => 1,
                    Ordering::Greater => 2,
                };
                Ok(vec![path.with(Answer::Number(place))])
            }
            Question::BallotAbove(rank) | Question::EpochAbove(rank) => {
                self.require_main("draws a ballot")?;
                self.builder.rules.has_epochs |= matches!(question, Question::EpochAbove(_));
                path.draws(numbers.ballot(*rank)?)
            }
            Question::Log(_) | Question::Replicated(..) | Question::HasCopies(..)
                if !self.builder.rules.has_log =>
            {
                Err("a step uses a log, although the machine has none".into())
            }
            Question::Log(LogQuestion::Append(log, rank)) => {
                path.log_answers(LogQuestion::Append(*log, numbers.ballot(*rank)?))
            }
            Question::Log(question) => path.log_answers(*question),
            Question::Replicated(register, threshold) => {
                let threshold = self.builder.rules.arithmetic.index_of(threshold);
                Ok(path.copies(path.set_in(*register)?, threshold))
            }
            Question::HasCopies(register, threshold) => {
                let threshold = self.builder.rules.arithmetic.index_of(threshold);
                let mut found = path.clone().with(Answer::Truth(true));
                found.uses.push((path.set_in(*register)?, Use::Copies { threshold }));
                Ok(vec![found, path.with(Answer::Truth(false))])
            }
            _ => {
                self.require_main("uses voters")?;
                self.answer_about_voters(path, question, numbers)
            }
        }
    }

    fn answer_about_voters(
        &mut self,
        path: Path,
        question: &Question,
        numbers: &Numbers,
    ) -> Result<Vec<Path>, String> {
        Ok(match question {
            Question::NewVoters => vec![path.with_set(false)],
            Question::ForgottenVoters => vec![path.with_set(true)],
            Question::Has(register, party) => {
                let settled = path.memberships(path.set_in(*register)?, *party).into_iter();
                settled.map(|(path, is_member)| path.with(Answer::Truth(is_member))).collect()
            }
            Question::Add(register, party) => path.additions(path.set_in(*register)?, *party, None),
            Question::Insert(dict, party, entry) => {
                let shape = path.shape_of(&numbers.datum(entry)?)?;
                if !shape.logs.is_empty() {
                    return Err("an entry has a log or an index".into());
                }
                let entry = self.builder.add_entry(dict.family, shape)?;
                path.additions(path.set_in(dict.register)?, *party, Some(entry))
            }
            Question::Highest(dict, order) => {
                let set = path.set_in(dict.register)?;
                let reached = match path.sets[set].size {
                    Size::Compared(threshold, orders) if orders & LESS == 0 => Some(threshold),
                    _ => None,
                };

                let mut paths = Vec::new();
                for entry in self.take(Stock::Entries(dict.family)).into_iter().flatten() {
                    let mut picked = path.clone();
                    picked.uses.push((set, Use::Picks { entry, order: *order, reached }));
                    paths.extend(picked.given(&self.builder.rules.entries.items[entry].1, &[]));
                }
                paths
            }
            Question::HasAtLeast(register, threshold)
            | Question::HasExactly(register, threshold) => {
                let arithmetic = &mut self.builder.rules.arithmetic;
                let threshold = arithmetic.index_of(threshold);
                let is_exact = matches!(question, Question::HasExactly(..));
                let wanted = if is_exact { EQUAL } else { EQUAL | GREATER };
                path.tests(
                    path.set_in(*register)?,
                    threshold,
                    arithmetic.is_positive(threshold),
                    wanted,
                )
            }
            _ => unreachable!("the other questions are not about voters"),
        })
    }

    /// Returns all that a stock has now, and notes that the moves depend on it.
    fn take(&mut self, stock: Stock) -> Vec<Option<usize>> {
        let items = Vec::from_iter(self.builder.stocks.entry(stock).or_default().iter().copied());
        self.outcome.stocks.entry(stock).or_insert(items.len());
        items
    }

    fn given(
        &self,
        path: &Path,
        variable: usize,
        content: Option<usize>,
        sets: &[u8],
    ) -> Vec<Path> {
        let Some(shape) = content else {
            let pattern = self.builder.handlers.variables[variable].initial;
            return vec![path.clone().with(Answer::Content(Datum { pattern, ..Datum::default() }))];
        };
        path.given(&self.builder.rules.shapes.items[shape], sets)
    }

    fn contents(&mut self, path: &Path, variable: usize) -> Result<Vec<Path>, String> {
        let handlers = &mut self.builder.handlers;
        handlers.learn(variable)?;
        if handlers.part_of[variable] == self.state.part {
            self.outcome.read.insert(variable);
            let sets = self.sets_of.get(&variable).map_or(&[][..], Few::as_slice);
            return Ok(self.given(path, variable, self.state.get(variable), sets));
        }
        if self.trigger == Trigger::Boot && !handlers.variables[variable].kind.survives_crash() {
            return Ok(self.given(path, variable, None, &[]));
        }

        let mut paths = Vec::new();
        for content in self.take(Stock::Contents(variable)) {
            if content.is_some_and(|shape| !self.builder.rules.shapes.items[shape].sizes.is_empty())
            {
                return Err("a step reads the voters of another part".into());
            }
            let mut reading = path.clone();
            reading.reads.push((variable, content, path.answers.len()));
            paths.extend(self.given(&reading, variable, content, &[]));
        }
        Ok(paths)
    }

    /// Returns the move of a path, without writes and effects.
    fn blank(&self, path: &Path, numbers: &Numbers, ending: Ending) -> Move {
        let mut log = VoterLog::default();
        if self.has_effects() {
            log =
                VoterLog { set_count: path.sets.len(), uses: path.uses.clone(), kept: Few::new() };
        }
        Move {
            trigger: self.trigger,
            ending,
            reads: path.reads.iter().map(|&(variable, content, _)| (variable, content)).collect(),
            writes: Few::new(),
            needs_owner: path.needs_owner,
            draw: path.drawn(),
            highest: numbers.0.last().map_or(Ordering::Less, |highest| highest.cmp(&path.c)),
            log,
            log_use: path.log_use.clone(),
            sends: Vec::new(),
            decisions: Few::new(),
            votes: Vec::new(),
            leads: Vec::new(),
        }
    }

    fn add(&mut self, step: Move) {
        if step.ending != Ending::Failure || self.has_effects() {
            self.outcome.moves.insert(self.builder.rules.moves.insert(step).0);
        }
    }

    /// Adds the move of a complete path, and one for each crash between its records.
    fn finish(&mut self, path: &Path, effects: &Effects, numbers: &Numbers) -> Result<(), String> {
        let mut step = self.blank(path, numbers, Ending::Complete);
        if !effects.decisions.is_empty() || !effects.leads.is_empty() {
            self.require_main("decides or leads")?;
        }
        if self.has_effects() {
            step.decisions.extend_from_slice(&effects.decisions);
            for commit in &effects.commits {
                let chain =
                    Some(path.chain(commit.chain)?).filter(|chain| chain.length != Length::Short);
                step.log_use.outputs.extend(chain);
                step.log_use.decisive.extend(chain.filter(|_| commit.is_decisive));
                if let (Some(_), Some(rank)) = (chain, commit.term) {
                    step.log_use.has_early_output |= numbers.ballot(rank)? < path.c;
                }
            }
            // An entry in the marked slot is a chain of one entry, and L is the marked one.
            for entry in &effects.applied {
                let ballot = numbers.ballot(entry.counted_in.unwrap_or(0))?;
                let term = (ballot != 0).then(|| ballot.cmp(&path.c));
                let fork = if entry.is_marked { None } else { Some(Length::Short) };
                let chain = Chain { fork, term, ..Chain::MARKED };
                step.log_use.outputs.push(chain);
                step.log_use.decisive.extend(term.and(Some(chain)));
            }
            for &log in &effects.logs {
                let log = path.chain(log)?;
                step.log_use.lacks_entry |=
                    log.length == Length::Short || log.fork == Some(Length::Short);
            }
            for &(rank, value) in &effects.votes {
                self.builder.rules.has_vote_without_ballot |= rank == 0;
                step.votes.push((numbers.ballot(rank)?.cmp(&path.c), value));
            }
            for &(rank, leadership) in &effects.leads {
                let term = numbers.ballot(rank)?;
                step.leads.push(((term != 0).then(|| term.cmp(&path.c)), leadership));
            }
        }

        if self.builder.certificate.theorem.has_restarts {
            for stored in &effects.partial_writes {
                let mut torn = Move { ending: Ending::CutShort, ..step.clone() };
                // The outputs of a log wait for all records (condition F).
                (torn.log_use.outputs, torn.log_use.decisive) = Default::default();
                torn.log_use.has_early_output = false;
                self.write(&mut torn, path, stored, numbers)?;
                torn.log.kept.clear();
                self.add(torn);
            }
        }

        self.write(&mut step, path, &effects.writes, numbers)?;
        if self.has_effects() {
            for (audience, message) in &effects.sends {
                let shape = path.shape_of(&numbers.datum(message)?)?;
                step.sends.push((*audience, self.builder.add_message(shape)?));
            }
        }
        self.add(step);
        Ok(())
    }

    /// Gives a move its writes, and the sets of voters that the state has after them.
    fn write(
        &mut self,
        step: &mut Move,
        path: &Path,
        writes: &Writes,
        numbers: &Numbers,
    ) -> Result<(), String> {
        // A variable with voters changes with the sizes of its sets, even if it is not written.
        let mut changed = BTreeMap::new();
        for (&variable, sets) in &self.sets_of {
            let shape = self.state.get(variable).expect("the initial content has no voters");
            changed
                .insert(variable, (self.builder.rules.shapes.items[shape].clone(), sets.clone()));
        }

        for (variable, content) in writes {
            self.builder.handlers.learn(*variable)?;
            let content = numbers.datum(content)?;
            let part = self.builder.handlers.part_of[*variable];
            if !content.voters.is_empty() && part != MAIN {
                return Err("voters are kept outside of the main part".into());
            }

            let is_as_read = |&(read, _, answer): &(usize, _, usize)| {
                read == *variable
                    && matches!(&path.answers[answer], Answer::Content(old) if *old == content)
            };
            if part == self.state.part {
                changed.insert(*variable, (path.shape_of(&content)?, content.voters));
            } else if self.trigger != Trigger::Boot && !path.reads.iter().any(is_as_read) {
                return Err("a step changes a variable outside of its home".into());
            }
        }

        for (variable, (mut shape, registers)) in changed {
            let declared = &self.builder.handlers.variables[variable];
            shape.sizes.clear();
            for register in registers {
                let set = path.set_in(register)?;
                if declared.kind.survives_crash() || step.log.kept.contains(&set) {
                    return Err("a set of voters is on disk, or in two places".into());
                }
                step.log.kept.push(set);
                let is_forgotten = self.builder.rules.has_log;
                shape.sizes.push(if is_forgotten { Size::Unknown } else { path.sets[set].size });
            }

            let is_initial = shape.pattern == declared.initial;
            let content = (!is_initial).then(|| self.builder.rules.shapes.insert(shape).0);
            step.writes.push((variable, content));
        }
        Ok(())
    }
}
