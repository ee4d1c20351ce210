//! What the handlers of a replicated log can do beside the others.
//!
//! The context makes every report to the monitors itself, so a theorem is about what they judge.

use alloc::vec::Vec;

use quorate_kernel::{Ballot, Data, Epoch, Renamed};
use quorate_problems::{LogOutput, ReplicatedLog};

use super::commands::{Command, Commands};
use super::context::{LogEffect, RecordOf, VotingContext, VotingHandlers};
use super::dialogue::{self, Followed};
use super::index::Index;
use super::log::{Edit, Entries, Entry, Fit, Log, Payload};
use super::machine::{Applied, Audience, Commit, Question};
use super::marked_slot::Held;
use super::names::{Indices, Name};
use super::patterns::number_of;
use super::replica::{Replica, Sequence, WithLog};
use super::slot_questions;
use super::symbols::{Meaning, refuse_shared_parts};
use crate::formula::Threshold;

impl<H> VotingContext<'_, H>
where
    H: VotingHandlers<Problem = ReplicatedLog, Stable: WithLog>,
{
    /// Sends each other process the message that is made for its name, if there is one. A proof
    /// refuses a step in which `message` compares names, or indices of a [`Log`].
    ///
    /// That function gets the state and one further argument. It is no closure, because one could
    /// count its calls, and so learn n.
    pub fn send_to_each_other<A: Data + Renamed>(
        &mut self,
        state: &H,
        argument: &A,
        message: fn(&H, &A, Name, &Self) -> Option<H::Message>,
    ) {
        if dialogue::is_in_proof() {
            refuse_shared_parts(state);
            refuse_shared_parts(argument);
            let any = Name::of(Meaning::Unknown);
            let messages = dialogue::in_loop(|| message(state, argument, any, self));
            for message in messages.into_iter().flatten() {
                self.host.send(Audience::Others, message);
            }
            return;
        }

        for other in self.host.group().others(self.me().real) {
            if let Some(message) = message(state, argument, other.into(), self) {
                self.host.send_to(other, message);
            }
        }
    }

    /// Makes this process handle a message from itself after the current handler, and within its
    /// step. A proof takes it for a message that can arrive at once, and any number of times.
    pub fn handle_next(&mut self, message: H::Message) {
        self.host.handle_next(message);
    }

    /// Does the same with a message for each command.
    pub fn handle_each(&mut self, commands: Commands, message: fn(Command) -> H::Message) {
        if dialogue::is_in_proof() {
            for message in dialogue::in_loop(|| message(Command::of(Meaning::Unknown))) {
                self.host.handle_next(message);
            }
            return;
        }

        for command in commands.real {
            self.host.handle_next(message(command.into()));
        }
    }

    /// Replies with the message that is made for the first command, if there is one. A proof always
    /// sends it, which takes half the work of a test of [`Commands::first`].
    pub fn reply_for_first(
        &mut self,
        commands: &Commands,
        message: fn(&Self, Command) -> H::Message,
    ) {
        if dialogue::is_in_proof() {
            for message in dialogue::in_loop(|| message(self, Command::of(Meaning::Unknown))) {
                self.reply(message);
            }
        } else if let Some(command) = commands.first() {
            self.reply(message(self, command));
        }
    }

    /// Returns the log of this process.
    pub fn log(&self) -> &<H::Stable as WithLog>::Log {
        self.stable().log()
    }

    /// Notes that the step may apply what is held in the marked slot. That is decisive in `ballot`
    /// if the step has found a quorum to have that slot.
    pub(super) fn note_applied(&mut self, held: Held, ballot: Ballot) {
        let Held::Entry { is_marked } = held else { return };
        let has_quorum = dialogue::with(|dialogue| dialogue.has_found_copies);
        let counted_in = Some(number_of(ballot)).filter(|number| has_quorum && *number != 0);
        self.host.note(LogEffect::Applied(Applied { is_marked, counted_in }));
    }
}

impl<H> VotingContext<'_, H>
where
    H: VotingHandlers<Problem = ReplicatedLog, Stable: WithLog<Log = Log>>,
    RecordOf<H>: From<Edit>,
{
    /// Stores a command at the end of the log, or a no-op if there is none.
    pub fn append(&mut self, term: Epoch, command: Option<Command>) {
        let edit = self.log().appending(term, command.map_or(Payload::Noop, Command::payload));
        self.store(edit);
    }

    /// Stores the entries of another log, and deletes only from the first entry that differs from
    /// them. Returns false, and stores nothing, if this log lacks the entry before them.
    pub fn splice(&mut self, entries: &Entries) -> bool {
        match self.log().fit(entries) {
            Fit::Gap => return false,
            Fit::Known => {}
            Fit::New(edit) => self.store(edit),
        }
        true
    }

    /// Replaces all entries after an index by any others. A proof refuses a step that calls this.
    #[track_caller]
    pub fn replace_real_entries(&mut self, after: u64, entries: Vec<Entry>) {
        dialogue::refuse_caller("writes to the log without append or splice");
        self.store((after, entries).into());
    }

    fn store(&mut self, edit: Edit) {
        if !dialogue::is_in_proof() {
            let (after, entries) = &edit.real;
            let after = self.log().position((*after).into());
            let entries = entries.iter().map(Entry::summary).collect();
            self.host.report(LogOutput::Stored { after, entries });
        }

        let meaning = edit.symbol.map(|symbol| symbol.meaning);
        self.host.persist(edit.into());
        let stored = self.log().symbol.map(|symbol| symbol.meaning);
        if let Some(Meaning::Edit(_, after)) = meaning
            && stored != Some(Meaning::Handle(after))
        {
            dialogue::refuse("the record of an edit does not apply it to the log".into());
        }
    }
}

impl<H> VotingContext<'_, H>
where
    H: VotingHandlers<Problem = ReplicatedLog, Stable: WithLog<Log: Sequence>>,
{
    /// Returns the highest index of this log that so many processes have reached. This process
    /// counts with its whole log, and each other one with its index in the table.
    pub fn reached_by(&self, table: &mut Indices, threshold: &Threshold) -> Index {
        let last_index = self.log().end();
        if dialogue::follows(Followed::Slot) {
            if !last_index.span().reaches_marked() {
                return last_index;
            }
            table.set(self.me(), last_index);
            return slot_questions::index_of_quorum(table.register(), threshold);
        }
        if dialogue::is_in_proof() {
            table.set(self.me(), last_index);
            let index = dialogue::ask(Question::Replicated(table.register(), threshold.clone()));
            return Index::of(Meaning::Counted(dialogue::number(index, 0) as u8));
        }

        let me = self.me().real;
        let others = || table.real.iter().filter(|(process, _)| **process != me);
        let needed = threshold.in_group(self.host.group());
        let is_reached =
            |index: &u64| 1 + others().filter(|(_, at)| *at >= index).count() >= needed;
        let candidates =
            others().map(|(_, index)| last_index.real.min(*index)).chain([last_index.real]);
        candidates.filter(is_reached).max().unwrap_or(0).into()
    }

    /// Reports that this process has become the leader of a term.
    pub fn lead(&mut self, term: Epoch) {
        if dialogue::is_in_proof() {
            let chain = self.log().chain().map(Log::handle);
            return self.host.note(LogEffect::Lead(number_of(term.into()), chain));
        }
        self.host.report(LogOutput::leads(term));
    }

    /// Reports that this process has learned in a term that its log is committed up to an index.
    pub fn commit(&mut self, term: Epoch, through: Index) {
        if dialogue::is_in_proof() {
            return self.note_commit(Some(term), through);
        }
        self.host.report(LogOutput::committed(term, self.log().position(through)));
    }

    /// Applies the entries of the log after one index, up to another.
    pub fn apply(&mut self, after: Index, through: Index) {
        if dialogue::is_in_proof() {
            return self.note_commit(None, through);
        }

        let last = through.min(self.log().end()).real;
        for before in after.real..last {
            let output = self.log().output(before + 1);
            self.host.report(output);
        }
    }

    fn note_commit(&mut self, term: Option<Epoch>, through: Index) {
        let Some(log) = self.log().chain() else {
            if through.span().may_reach_marked() {
                self.note_applied(self.log().held(), term.unwrap_or_default().into());
            }
            return;
        };

        let commit = Commit {
            chain: log.prefix(through),
            is_decisive: matches!(through.meaning(), Meaning::Counted(_)),
            term: term.map(|term| number_of(term.into())),
        };
        self.host.note(LogEffect::Commit(commit));
    }
}
