//! Runs one anonymous handler for the prover, and records what it asks and does.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::OnceCell;

use quorate_kernel::{Ballot, Context, Epoch, Figure, Group, Mutation, Process, RuleId, Stable};

use super::context::{Host, LogEffect, OutputOf, RecordOf, TimerUse, Voting, VotingHandlers};
use super::dialogue::{self, Followed, Running};
use super::first_leader::{STANDING, Standing};
use super::machine::{Audience, Party, Question};
use super::names::Name;
use super::patterns::{Patterns, ballot_of, number_of};
use super::symbols::Meaning;
use crate::formula::Threshold;

/// The ballot that a handler gets as a guess. It is above all that the prover uses.
const GUESSED_BALLOT: u64 = 1 << 20;

/// Carries out the calls of a handler by asking the prover.
pub(super) struct Recorder<'a, H: VotingHandlers> {
    pub(super) patterns: &'a Patterns,
    pub(super) mutation: Mutation,
    pub(super) has_first_leader: bool,
    /// The register of each set of voters that is not empty.
    pub(super) registers: BTreeMap<H::Tally, u8>,
    /// The variable of the stable storage, and its content before the step once that is needed.
    pub(super) disk_variable: usize,
    pub(super) first_disk: OnceCell<H::Stable>,
    /// The stable storage after each record of the step.
    pub(super) disks: Vec<H::Stable>,
    /// The records live as long as in a real step, so an `Arc` in one has the same count.
    pub(super) records: Vec<RecordOf<H>>,
    pub(super) sends: Vec<(Audience, H::Message)>,
    pub(super) timers: Vec<(H::Timer, TimerUse)>,
    pub(super) outputs: Vec<OutputOf<H>>,
    pub(super) log_effects: Vec<LogEffect>,
}

impl<H: VotingHandlers> Host<H> for Recorder<'_, H> {
    fn stable(&self) -> &H::Stable {
        // Each further variable multiplies the orders of ballots, so a step asks only if it must.
        let load = |disk| dialogue::run_as(Running::Engine, || self.patterns.data(&disk));
        let ask = || match dialogue::content(self.disk_variable) {
            Some(disk) => load(disk).expect("a disk keeps its type"),
            None => H::Stable::default(),
        };
        self.disks.last().unwrap_or_else(|| self.first_disk.get_or_init(ask))
    }

    fn persist(&mut self, record: RecordOf<H>) {
        let mut disk = self.stable().clone();
        disk.apply(&record);
        self.disks.push(disk);
        self.records.push(record);
    }

    fn send(&mut self, audience: Audience, message: H::Message) {
        self.sends.push((audience, message));
    }

    fn handle_next(&mut self, message: H::Message) {
        self.sends.push((Audience::Itself, message));
    }

    fn set_timer(&mut self, timer: H::Timer, _: u64, _: Option<u64>) {
        self.timers.push((timer, TimerUse::Set));
    }

    fn cancel_timer(&mut self, timer: H::Timer) {
        self.timers.push((timer, TimerUse::Cancel));
    }

    fn output(&mut self, output: OutputOf<H>) {
        self.outputs.push(output);
    }

    fn report(&mut self, _: OutputOf<H>) {
        unreachable!("a proof gets effects");
    }

    fn ballot_above(&mut self, above: Ballot) -> Ballot {
        let answer = dialogue::ask(Question::BallotAbove(number_of(above)));
        ballot_of(dialogue::number(answer, GUESSED_BALLOT))
    }

    fn epoch_above(&mut self, above: Epoch) -> Epoch {
        let answer = dialogue::ask(Question::EpochAbove(number_of(above.into())));
        quorate_kernel::engine::epoch_of(ballot_of(dialogue::number(answer, GUESSED_BALLOT)))
    }

    fn choose(&mut self, options: u32) -> u32 {
        dialogue::number(dialogue::ask(Question::Choice(options)), 0) as u32
    }

    fn is_special(&mut self) -> bool {
        let content = self.has_first_leader.then(|| dialogue::content(STANDING)).flatten();
        let load = |content| dialogue::run_as(Running::Engine, || self.patterns.data(&content));
        match content.and_then(load) {
            Some(Standing::Special) => true,
            Some(Standing::Ordinary) => false,
            Some(Standing::Forgotten) | None => dialogue::either(),
        }
    }

    fn name(&self, party: Party) -> Name {
        Name::of(if party == Party::Itself { Meaning::Itself } else { Meaning::Sender })
    }

    fn special(&self) -> Name {
        Name::of(Meaning::Unknown)
    }

    fn leader_of(&mut self, epoch: Epoch) -> Name {
        // A proof about a log chooses its owner in another way.
        if !dialogue::follows(Followed::Nothing) {
            dialogue::refuse("a handler with a log uses leader_of; let a majority elect".into());
        }
        let answer = dialogue::fact(Question::IsLedByOwner(number_of(epoch.into())));
        Name::of(if dialogue::truth(answer) { Meaning::Stored(true) } else { Meaning::Unknown })
    }

    /// The step has been refused, and needs only to come to its end.
    fn group(&self) -> Group {
        Group { n: 1, f: 0 }
    }

    fn send_to(&mut self, _: Process, _: H::Message) {
        unreachable!("a proof has no real receivers");
    }

    /// The step has been refused here too.
    fn with_context(&mut self, _: &mut dyn FnMut(&mut Context<'_, Voting<H>>)) {}

    fn note(&mut self, effect: LogEffect) {
        self.log_effects.push(effect);
    }

    fn note_timer(&mut self, timer: H::Timer, used: TimerUse) {
        self.timers.push((timer, used));
    }

    fn add_sender(&mut self, tally: &H::Tally) -> bool {
        let register = match self.registers.get(tally) {
            Some(register) => *register,
            None => dialogue::new_register(),
        };
        self.registers.insert(tally.clone(), register);

        let had_sender = dialogue::truth(dialogue::ask(Question::Has(register, Party::Sender)));
        dialogue::ask(Question::Add(register, Party::Sender));
        !had_sender
    }

    fn has_reached(&mut self, tally: &H::Tally, threshold: &Threshold) -> bool {
        let register = match self.registers.get(tally) {
            Some(register) => *register,
            None => dialogue::new_register(),
        };
        dialogue::truth(dialogue::ask(Question::HasAtLeast(register, threshold.clone())))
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
