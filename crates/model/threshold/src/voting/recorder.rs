//! Runs one anonymous handler for the prover, and records what it asks and does.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell, OnceCell};

use quorate_kernel::{Ballot, Epoch, Figure, Mutation, RuleId, Stable};

use super::context::{Host, OutputOf, RecordOf, VotingHandlers};
use super::machine::{Answer, Audience, Datum, Party, Question, Reply};
use super::patterns::{Patterns, ballot_of, number_of};
use crate::formula::Threshold;

/// The most questions that a handler may ask after one that has no answer.
const GUESSES_MAX: usize = 1_000;

/// The ballot that a handler gets as a guess. It is above all that the prover uses.
const GUESSED_BALLOT: u64 = 1 << 20;

/// The answers for one step, and the first reason why it cannot be completed.
///
/// A handler cannot be stopped at a question. So it goes on with guesses, and its result is
/// dropped.
pub(super) struct Dialogue<'a> {
    answers: &'a [Answer],
    /// The number of questions so far.
    asked: Cell<usize>,
    pub(super) interruption: OnceCell<Reply>,
}

impl<'a> Dialogue<'a> {
    pub(super) fn new(answers: &'a [Answer]) -> Self {
        Self { answers, asked: Cell::new(0), interruption: OnceCell::new() }
    }

    fn ask(&self, question: impl FnOnce() -> Question) -> Option<&'a Answer> {
        let index = self.asked.replace(self.asked.get() + 1);
        let answer = self.answers.get(index);
        if answer.is_none() {
            self.interruption.get_or_init(|| Reply::Asks(question()));
            // This ends a loop that the guesses never leave. The caller catches the panic.
            assert!(index < self.answers.len() + GUESSES_MAX, "the step has too many questions");
        }
        answer
    }

    /// Returns the content of a variable, if it has been given.
    pub(super) fn content(&self, variable: usize) -> Option<&'a Datum> {
        match self.ask(|| Question::Variable(variable)) {
            Some(Answer::Content(datum)) => Some(datum),
            _ => None,
        }
    }

    fn number(&self, question: Question, guess: u64) -> u64 {
        match self.ask(|| question) {
            Some(Answer::Number(number)) => *number,
            _ => guess,
        }
    }

    fn truth(&self, question: impl FnOnce() -> Question) -> bool {
        self.ask(question) == Some(&Answer::Truth(true))
    }

    /// Notes that the handler is not anonymous.
    pub(super) fn refuse(&self, why: String) {
        self.interruption.get_or_init(|| Reply::Refuses(why));
    }
}

/// Carries out the calls of a handler by asking the prover.
pub(super) struct Recorder<'a, 'd, H: VotingHandlers> {
    pub(super) dialogue: &'a Dialogue<'d>,
    pub(super) patterns: &'a Patterns,
    pub(super) mutation: Mutation,
    /// The register of each set of voters that is not empty.
    pub(super) registers: BTreeMap<H::Tally, u8>,
    /// The variable of the stable storage, and its content before the step once that is needed.
    pub(super) disk_variable: usize,
    pub(super) first_disk: OnceCell<H::Stable>,
    /// The stable storage after each record of the step.
    pub(super) disks: Vec<H::Stable>,
    pub(super) sends: Vec<(Audience, H::Message)>,
    /// Each timer that is set (`true`) or cancelled, in order.
    pub(super) timers: Vec<(H::Timer, bool)>,
    pub(super) outputs: Vec<OutputOf<H>>,
}

impl<H: VotingHandlers> Recorder<'_, '_, H> {
    fn new_register(&mut self) -> u8 {
        self.dialogue.number(Question::NewVoters, 0) as u8
    }
}

impl<H: VotingHandlers> Host<H> for Recorder<'_, '_, H> {
    fn stable(&self) -> &H::Stable {
        // Each further variable multiplies the orders of ballots, so a step asks only if it must.
        let ask = || match self.dialogue.content(self.disk_variable) {
            Some(disk) => self.patterns.data(disk).expect("a disk keeps its type"),
            None => H::Stable::default(),
        };
        self.disks.last().unwrap_or_else(|| self.first_disk.get_or_init(ask))
    }

    fn persist(&mut self, record: RecordOf<H>) {
        let mut disk = self.stable().clone();
        disk.apply(&record);
        self.disks.push(disk);
    }

    fn send(&mut self, audience: Audience, message: H::Message) {
        self.sends.push((audience, message));
    }

    fn set_timer(&mut self, timer: H::Timer, _: u64, _: bool) {
        self.timers.push((timer, true));
    }

    fn cancel_timer(&mut self, timer: H::Timer) {
        self.timers.push((timer, false));
    }

    fn output(&mut self, output: OutputOf<H>) {
        self.outputs.push(output);
    }

    fn ballot_above(&mut self, above: Ballot) -> Ballot {
        ballot_of(self.dialogue.number(Question::BallotAbove(number_of(above)), GUESSED_BALLOT))
    }

    fn epoch_above(&mut self, above: Epoch) -> Epoch {
        let question = Question::EpochAbove(number_of(above.into()));
        quorate_kernel::engine::epoch_of(ballot_of(self.dialogue.number(question, GUESSED_BALLOT)))
    }

    fn choose(&mut self, options: u32) -> u32 {
        self.dialogue.number(Question::Choice(options), 0) as u32
    }

    fn is_special(&mut self) -> bool {
        self.choose(2) == 1
    }

    fn add_sender(&mut self, tally: &H::Tally) -> bool {
        let register = match self.registers.get(tally) {
            Some(register) => *register,
            None => self.new_register(),
        };
        self.registers.insert(tally.clone(), register);

        let had_sender = self.dialogue.truth(|| Question::Has(register, Party::Sender));
        self.dialogue.ask(|| Question::Add(register, Party::Sender));
        !had_sender
    }

    fn has_reached(&mut self, tally: &H::Tally, threshold: &Threshold) -> bool {
        let register = match self.registers.get(tally) {
            Some(register) => *register,
            None => self.new_register(),
        };
        self.dialogue.truth(|| Question::HasAtLeast(register, threshold.clone()))
    }

    fn clear(&mut self, tally: Option<&H::Tally>) {
        match tally {
            Some(tally) => drop(self.registers.remove(tally)),
            None => self.registers.clear(),
        }
    }

    fn has_mutation(&self, mutation: Mutation) -> bool {
        mutation != Mutation::None && self.mutation == mutation
    }

    fn is_monitored(&self) -> bool {
        true
    }

    fn cite(&self, _: RuleId) {}

    fn draw(&self, _: &'static str, _: &dyn Fn() -> Figure) {}

    fn draw_voters(&self, _: &H::Tally, _: &Threshold, _: &dyn Fn() -> String) {}
}
