//! Runs one event on one state, with every answer to each question of the handler.
//!
//! Within a step the ballots are numbers with wide gaps, so that a further ballot fits anywhere.
//! The machine sees only their ranks among the ballots that it has been given.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::{
    Answer, Datum, Event, Question, Reply, VariableKind, Writes,
};

use super::builder::{Builder, Job, Start};
use super::rules::{MAIN, State, initial_content};
use super::voters::{EQUAL, GREATER, LESS, Orders, Size, Use};

/// The distance between the ballots of the state before a step.
const GAP: u64 = 1 << 48;

/// The most ballots in a step. Each can halve a gap, so this is below the logarithm of [`GAP`].
const BALLOTS_MAX: usize = 32;

/// The most questions in a step. So the number of a register fits into a byte.
const QUESTIONS_MAX: usize = 250;

/// The most calls of the machine for one event on one state.
const CALLS_MAX: usize = 1_000_000;

/// A set of voters during a step.
#[derive(Clone, Copy)]
pub(super) struct Set {
    pub(super) size: Size,
    /// Whether the sender is in the set, once that is settled.
    has_sender: Option<bool>,
}

/// A step as far as its questions have been answered.
#[derive(Clone, Default)]
pub(super) struct Path {
    /// All ballots of the step, in ascending order.
    pub(super) ballots: Vec<u64>,
    /// Those of them that the machine has been given.
    given: Vec<u64>,
    pub(super) message: Option<Datum>,
    answers: Vec<Answer>,
    /// The index of the answer that is a new ballot, and that ballot.
    pub(super) drawn: Option<(usize, u64)>,
    /// The variables of other parts that were read.
    pub(super) reads: Vec<(usize, Datum)>,
    pub(super) sets: Vec<Set>,
    /// The index among `sets` of each register.
    registers: Vec<usize>,
    pub(super) uses: Vec<(usize, Use)>,
}

/// Returns the ballots of a state at the beginning of a step.
pub(super) fn ballots_of(state: &State) -> Vec<u64> {
    (1..=u64::from(state.ballot_count)).map(|rank| rank * GAP).collect()
}

/// Returns the variables of a state, with the ballots that they have at the beginning of a step.
pub(super) fn contents_of(state: &State) -> BTreeMap<usize, Datum> {
    let mut contents = state.contents.clone();
    for ballot in contents.values_mut().flat_map(|content| &mut content.ballots) {
        *ballot *= GAP;
    }
    contents
}

/// Returns one number for each place above `floor`: each ballot, and one in each gap.
pub(super) fn places(ballots: &[u64], floor: u64) -> Vec<u64> {
    let mut places = Vec::new();
    let mut lower = floor;
    for &ballot in ballots {
        if ballot > floor {
            places.extend([lower + (ballot - lower) / 2, ballot]);
            lower = ballot;
        }
    }
    places.push(lower + GAP);
    places
}

/// Returns each way to put `count` ascending ballots among the given ones.
fn placements(ballots: &[u64], count: usize) -> Result<Vec<Vec<u64>>, String> {
    if ballots.len() + count > BALLOTS_MAX {
        return Err("a step has too many ballots".into());
    }

    let mut sequences = vec![Vec::new()];
    for _ in 0..count {
        let mut longer = Vec::new();
        for sequence in &sequences {
            for place in places(ballots, sequence.last().copied().unwrap_or(0)) {
                longer.push([sequence.as_slice(), &[place]].concat());
            }
        }
        sequences = longer;
    }
    Ok(sequences)
}

/// Returns the rank of a ballot among ascending ballots that include it, counted from 1.
pub(super) fn rank(ballots: &[u64], ballot: u64) -> u64 {
    ballots.partition_point(|other| *other <= ballot) as u64
}

impl Path {
    /// Returns the path of a step on this state that has been given nothing yet.
    pub(super) fn before(state: &State) -> Self {
        let sets = state.sizes.iter().map(|&size| Set { size, has_sender: None }).collect();
        Self { ballots: ballots_of(state), sets, ..Self::default() }
    }

    /// Notes that the machine gets these ballots.
    fn give(&mut self, ballots: &[u64]) {
        for ballot in ballots {
            for list in [&mut self.ballots, &mut self.given] {
                if let Err(index) = list.binary_search(ballot) {
                    list.insert(index, *ballot);
                }
            }
        }
    }

    fn with(mut self, answer: Answer) -> Self {
        self.answers.push(answer);
        self
    }

    /// Returns the event and the answers as the machine gets them.
    fn call(&self, start: Start) -> (Event, Vec<Answer>) {
        let ranked = |datum: &Datum| Datum {
            pattern: datum.pattern,
            ballots: datum.ballots.iter().map(|ballot| rank(&self.given, *ballot)).collect(),
            voters: datum.voters.clone(),
        };
        let event = match start {
            Start::Boot => Event::Boot,
            Start::Input(value) => Event::Input(value),
            Start::Timer(variable) => Event::Timer(variable),
            Start::Message(_) => {
                Event::Message(self.message.as_ref().map(ranked).unwrap_or_default())
            }
        };

        let mut answers = Vec::with_capacity(self.answers.len());
        for answer in &self.answers {
            answers.push(match answer {
                Answer::Content(content) => Answer::Content(ranked(content)),
                other => other.clone(),
            });
        }
        if let Some((index, ballot)) = self.drawn {
            answers[index] = Answer::Number(rank(&self.given, ballot));
        }
        (event, answers)
    }

    /// Returns the ballot that the machine means by a rank. The default ballot is 0.
    pub(super) fn ballot(&self, rank: u64) -> Result<u64, String> {
        let Some(index) = rank.checked_sub(1) else { return Ok(0) };
        let ballot = usize::try_from(index).ok().and_then(|index| self.given.get(index));
        ballot.copied().ok_or_else(|| "a step uses a ballot that it was not given".into())
    }

    /// Returns the index of the set in a register.
    fn set(&self, register: u8) -> Result<usize, String> {
        let set = self.registers.get(usize::from(register));
        set.copied().ok_or_else(|| "a step uses voters that it was not given".into())
    }

    /// Translates a datum of the machine into the ballots and the sets of this step.
    pub(super) fn datum(&self, datum: &Datum) -> Result<Datum, String> {
        let mut result = Datum { pattern: datum.pattern, ..Datum::default() };
        for rank in &datum.ballots {
            let ballot = self.ballot(*rank)?;
            if ballot <= result.ballots.last().copied().unwrap_or(0) {
                return Err("the ballots of a datum do not ascend".into());
            }
            result.ballots.push(ballot);
        }
        for register in &datum.voters {
            let set = u8::try_from(self.set(*register)?);
            result.voters.push(set.map_err(|_| "a step has too many sets of voters")?);
        }
        Ok(result)
    }

    /// Returns each way to settle whether the sender is in a set.
    fn memberships(self, set: usize) -> Result<Vec<(Self, bool)>, String> {
        if self.message.is_none() {
            return Err("a step without a message uses its sender".into());
        }
        if let Some(is_member) = self.sets[set].has_sender {
            return Ok(vec![(self, is_member)]);
        }

        let mut paths = Vec::new();
        for is_member in [false, true] {
            if is_member && self.sets[set].size == Size::Empty {
                continue;
            }
            let mut path = self.clone();
            path.sets[set].has_sender = Some(is_member);
            path.uses.push((set, Use::Finds { is_member }));
            paths.push((path, is_member));
        }
        Ok(paths)
    }
}

/// One event on one state.
pub(super) struct Step {
    pub(super) job: Job,
    pub(super) state: State,
    /// The variables of the part as the handler finds them.
    pub(super) contents: BTreeMap<usize, Datum>,
}

impl Step {
    /// Returns true for a boot, which runs once in each part.
    pub(super) fn is_boot(&self) -> bool {
        self.job.start == Start::Boot
    }

    /// Refuses what only the main part may do. A boot does it there too.
    pub(super) fn require_main(&self, action: &str) -> Result<(), String> {
        if self.state.part != MAIN && !self.is_boot() {
            return Err(format!("a step that {action} does not have the main part as its home"));
        }
        Ok(())
    }
}

impl Builder<'_> {
    /// Returns every complete path of a step, with the machine's last reply.
    pub(super) fn paths(&mut self, step: &Step) -> Result<Vec<(Path, Rc<Reply>)>, String> {
        let first = Path::before(&step.state);

        let mut open = Vec::new();
        if let Start::Message(pattern) = step.job.start {
            for ballots in placements(&first.ballots, self.rules.messages[&pattern].ballot_count)? {
                let mut path = first.clone();
                path.give(&ballots);
                path.message = Some(Datum { pattern, ballots, voters: Vec::new() });
                open.push(path);
            }
        } else {
            open.push(first);
        }

        let mut complete = Vec::new();
        let mut calls = 0;
        while let Some(path) = open.pop() {
            calls += 1;
            if path.answers.len() > QUESTIONS_MAX || calls > CALLS_MAX {
                return Err("a step asks too many questions".into());
            }

            let (event, answers) = path.call(step.job.start);
            let reply = self.handlers.run(event, answers);
            match &*reply {
                Reply::Asks(question) => open.extend(self.answer(step, path, question)?),
                Reply::Done(_) | Reply::Fails(_) => complete.push((path, reply)),
                Reply::Refuses(why) => return Err(why.clone()),
            }
        }
        Ok(complete)
    }

    /// Returns the path with each answer that a question can have.
    fn answer(
        &mut self,
        step: &Step,
        mut path: Path,
        question: &Question,
    ) -> Result<Vec<Path>, String> {
        let mut paths = Vec::new();
        match question {
            Question::Variable(variable) => return self.supply(step, path, *variable),
            Question::Choice(options) => {
                if *options as usize > CALLS_MAX {
                    return Err("a choice has too many options".into());
                }
                for option in 0..*options {
                    paths.push(path.clone().with(Answer::Number(option.into())));
                }
            }
            Question::BallotAbove(named) => {
                step.require_main("draws a ballot")?;
                if path.drawn.is_some() {
                    return Err("a step draws two ballots".into());
                }
                for ballot in places(&path.ballots, path.ballot(*named)?) {
                    let mut path = path.clone();
                    path.give(&[ballot]);
                    path.drawn = Some((path.answers.len(), ballot));
                    paths.push(path.with(Answer::Number(ballot)));
                }
            }
            Question::NewVoters => {
                step.require_main("uses voters")?;
                let register = path.registers.len() as u64;
                path.registers.push(path.sets.len());
                path.sets.push(Set { size: Size::Empty, has_sender: None });
                paths.push(path.with(Answer::Number(register)));
            }
            Question::HasSender(register) => {
                step.require_main("uses voters")?;
                let set = path.set(*register)?;
                for (path, is_member) in path.memberships(set)? {
                    paths.push(path.with(Answer::Truth(is_member)));
                }
            }
            Question::AddSender(register) => {
                step.require_main("uses voters")?;
                let set = path.set(*register)?;
                for (mut path, is_member) in path.memberships(set)? {
                    if !is_member {
                        let size = path.sets[set].size.grown();
                        path.sets[set] = Set { size, has_sender: Some(true) };
                        path.uses.push((set, Use::Adds));
                    }
                    paths.push(path.with(Answer::Done));
                }
            }
            Question::HasAtLeast(register, threshold) => {
                let results = [(LESS, false), (EQUAL | GREATER, true)];
                return self.test(step, &path, *register, threshold, &results);
            }
            Question::HasExactly(register, threshold) => {
                let results = [(LESS, false), (EQUAL, true), (GREATER, false)];
                return self.test(step, &path, *register, threshold, &results);
            }
        }
        Ok(paths)
    }

    /// Returns the path with each of the results of a test that the size of the set allows.
    fn test(
        &mut self,
        step: &Step,
        path: &Path,
        register: u8,
        threshold: &Threshold,
        results: &[(Orders, bool)],
    ) -> Result<Vec<Path>, String> {
        step.require_main("uses voters")?;
        let set = path.set(register)?;

        // A step without a ballot could not be placed relative to c, so it is never decisive.
        let is_decisive = path.message.as_ref().is_some_and(|message| {
            let text = &self.rules.messages[&message.pattern].text;
            let mut chosen = self.certificate.decisive.iter();
            !message.ballots.is_empty()
                && chosen.any(|pair| (&pair.0, &pair.1) == (text, threshold))
        });

        let threshold = self.rules.arithmetic.index_of(threshold);
        let size = path.sets[set].size;
        let possible = size.orders(threshold, self.rules.arithmetic.is_positive(threshold));

        let mut paths = Vec::new();
        for &(orders, truth) in results {
            if orders & possible == 0 {
                continue;
            }
            let mut path = path.clone();
            if size != Size::Empty {
                path.sets[set].size = Size::Compared(threshold, orders & possible);
            }
            let used = match orders {
                LESS => Use::FallsShort { threshold },
                _ => Use::Reaches { threshold, is_decisive },
            };
            path.uses.push((set, used));
            paths.push(path.with(Answer::Truth(truth)));
        }
        Ok(paths)
    }

    /// Returns the path with each content that a variable can have.
    fn supply(&mut self, step: &Step, mut path: Path, index: usize) -> Result<Vec<Path>, String> {
        self.handlers.learn(index)?;
        let variable = &self.handlers.variables[index];

        // Before a boot, the volatile variables of every part have their initial contents.
        let is_reset = step.is_boot() && variable.kind != VariableKind::Durable;
        if is_reset || self.handlers.part_of[index] == step.state.part {
            let mut content =
                step.contents.get(&index).cloned().unwrap_or_else(|| initial_content(variable));
            for set in &mut content.voters {
                let register = u8::try_from(path.registers.len());
                path.registers.push(usize::from(*set));
                *set = register.map_err(|_| "a step has too many sets of voters")?;
            }
            path.give(&content.ballots);
            return Ok(vec![path.with(Answer::Content(content))]);
        }

        let mut paths = Vec::new();
        for mut content in self.foreign_contents(index, step.job) {
            if !content.voters.is_empty() {
                let name = &self.handlers.variables[index].name;
                return Err(format!("a step of another part reads the voters in {name}"));
            }
            for ballots in placements(&path.ballots, content.ballots.len())? {
                let mut path = path.clone();
                path.give(&ballots);
                content.ballots = ballots;
                path.reads.push((index, content.clone()));
                paths.push(path.with(Answer::Content(content.clone())));
            }
        }
        Ok(paths)
    }

    /// Returns the variables of the step's part after some writes.
    pub(super) fn written(
        &mut self,
        step: &Step,
        path: &Path,
        writes: &Writes,
    ) -> Result<BTreeMap<usize, Datum>, String> {
        let mut contents = step.contents.clone();
        for (index, content) in writes {
            self.handlers.learn(*index)?;
            let content = path.datum(content)?;

            if self.handlers.part_of[*index] == step.state.part {
                contents.insert(*index, content);
            } else if !step.is_boot() && !path.reads.contains(&(*index, content)) {
                let name = &self.handlers.variables[*index].name;
                return Err(format!("a step changes {name}, which is not in its home"));
            }
        }

        // The sizes and the marks of two copies of a set would have to change together. And a crash
        // between two records would leave a durable set with members that no rule can tell.
        let mut sets = BTreeSet::new();
        for (index, content) in &contents {
            let variable = &self.handlers.variables[*index];
            for set in &content.voters {
                if !sets.insert(*set) || variable.kind == VariableKind::Durable {
                    return Err(format!("the voters in {} are shared or durable", variable.name));
                }
            }
        }
        Ok(contents)
    }
}
