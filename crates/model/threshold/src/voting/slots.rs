//! A log with one instance of Paxos in each slot, as Multi-Paxos has it. A proof follows its marked
//! slot, and each question about another one gets both answers.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{Ballot, Data, Notation, Process, ProcessSet, Term, Value};
use quorate_problems::LogOutput;

use super::commands::{Command, Commands, Outbox};
use super::dialogue::{self, Followed};
use super::index::Index;
use super::machine::Question;
use super::marked_slot::{Held, Place, Span};
use super::names::Name;
use super::opaque::{Content, Opaque};
use super::replica::Replica;
use super::slot_questions::meaning_if_empty;
use super::submission::Submission;
use super::symbols::Meaning;

/// What is proposed for a slot: a command, or the default, which is a no-op.
pub type Proposal = Opaque<Item>;

/// For some slots, a ballot and the proposal that was accepted in it. It is a field of the
/// [stable storage](super::WithLog), and a candidate keeps another for the highest votes so far.
pub type SlotVotes = Opaque<BTreeMap<u64, (Ballot, Item)>>;

/// Some of those votes, in a message.
pub type ReportedVotes = Opaque<Vec<(u64, (Ballot, Item))>>;

/// The proposals for some consecutive slots.
pub type Proposals = Opaque<ProposalsData>;

/// The proposals that a process has [learned](super::VotingContext::learn), from slot 1 on.
pub type Chosen = Opaque<Vec<Item>>;

/// For each slot, the processes that have accepted its proposal. It is a field of a volatile state.
pub type Acceptors = Opaque<BTreeMap<u64, ProcessSet>>;

type Item = Option<ProposedCommand>;

/// The real data of a command in a [`Proposal`].
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct ProposedCommand {
    /// The process that submitted the command.
    pub client: Process,
    /// The client's sequence number for the command, from 1.
    pub number: u16,
    /// The value that the command writes.
    pub value: Value,
}

/// The real data of [`Proposals`].
#[derive(Clone, Default, Data)]
pub struct ProposalsData {
    /// The slot before the first.
    pub after: u64,
    /// The proposals, of which `None` is a no-op.
    pub entries: Vec<Item>,
}

impl ProposedCommand {
    /// Returns the output that reports this command as applied in a slot.
    pub fn to_output(self, slot: u64) -> LogOutput {
        let Self { client, number, value } = self;
        LogOutput::Command { slot, client, number: number.into(), payload: value }
    }
}

impl Notation for ProposedCommand {
    fn notation(&self) -> Term {
        Term::shown(&self.value)
    }
}

fn item_of(Submission { client, number, value }: Submission) -> Item {
    Some(ProposedCommand { client, number, value })
}

impl Content for Item {
    const NOUN: &'static str = "a proposal";

    fn meaning(&self) -> Option<Meaning> {
        Some(Meaning::Unknown)
    }
}

impl Content for BTreeMap<u64, (Ballot, Item)> {
    const NOUN: &'static str = "votes by slot";

    fn meaning(&self) -> Option<Meaning> {
        meaning_if_empty(self.is_empty(), Self::NOUN)
    }
}

impl Content for Vec<(u64, (Ballot, Item))> {
    const NOUN: &'static str = "reported votes";

    fn meaning(&self) -> Option<Meaning> {
        meaning_if_empty(self.is_empty(), Self::NOUN)
    }
}

impl Content for ProposalsData {
    const NOUN: &'static str = "some proposals";

    fn meaning(&self) -> Option<Meaning> {
        meaning_if_empty(self.entries.is_empty(), Self::NOUN)
    }
}

impl Content for Vec<Item> {
    const NOUN: &'static str = "the chosen proposals";

    fn meaning(&self) -> Option<Meaning> {
        meaning_if_empty(self.is_empty(), Self::NOUN)
    }
}

/// The register has the acceptors of the marked slot.
impl Content for BTreeMap<u64, ProcessSet> {
    const NOUN: &'static str = "the acceptors of slots";

    fn meaning(&self) -> Option<Meaning> {
        dialogue::require(Followed::Slot, Self::NOUN);
        self.is_empty().then(|| Meaning::Register(dialogue::new_register()))
    }
}

impl Proposal {
    /// Returns the proposal of a command.
    pub fn new(command: Command) -> Self {
        if dialogue::is_in_proof() {
            dialogue::require(Followed::Slot, Item::NOUN);
            return Self::of(Meaning::Slot(Held::any_entry()));
        }
        item_of(command.real).into()
    }
}

/// Returns whether the marked slot lies after one index and up to another.
fn has_marked_slot(after: Index, through: Index) -> bool {
    !after.span().reaches_marked() && through.span().reaches_marked()
}

impl<T: Content> Opaque<T> {
    /// Returns the vote in the marked slot.
    fn marked_vote(&self) -> Option<(Place, Held)> {
        if let Meaning::Vote(place, held) = self.meaning() { Some((place, held)) } else { None }
    }
}

impl SlotVotes {
    /// Returns true if a slot has no vote, or one in a lower ballot.
    pub fn is_below(&self, slot: Index, ballot: Ballot) -> bool {
        if !dialogue::is_in_proof() {
            return self.real.get(&slot.real).is_none_or(|(voted_in, _)| *voted_in < ballot);
        }
        if slot.span().choose() != Place::At {
            return dialogue::either();
        }
        self.marked_vote().is_none_or(|(place, _)| place.is_below(Place::of(ballot)))
    }

    /// Returns true if a slot has a vote in this ballot.
    pub fn is_in(&self, slot: Index, ballot: Ballot) -> bool {
        if !dialogue::is_in_proof() {
            return self.real.get(&slot.real).is_some_and(|(voted_in, _)| *voted_in == ballot);
        }
        if slot.span().choose() != Place::At {
            return dialogue::either();
        }
        self.marked_vote().is_some_and(|(place, _)| place.is_equal(Place::of(ballot)))
    }

    /// Replaces the vote in a slot.
    pub fn insert(&mut self, slot: Index, ballot: Ballot, proposal: Proposal) {
        if !dialogue::is_in_proof() {
            self.real.insert(slot.real, (ballot, proposal.real));
        } else if slot.span().choose() == Place::At {
            *self = Self::of(Meaning::Vote(Place::of(ballot), proposal.in_marked_slot()));
        }
    }

    /// Returns the last slot that has a vote, or 0.
    pub fn last_slot(&self) -> Index {
        if dialogue::is_in_proof() {
            return last_slot_with(self.in_marked_slot());
        }
        self.real.last_key_value().map_or(0, |(slot, _)| *slot).into()
    }

    /// Returns true if a vote after a slot is for a command.
    pub fn contains_after(&self, slot: Index, command: Command) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }
        let mut votes = self.real.range(slot.real.saturating_add(1)..);
        votes.any(|(_, (_, item))| *item == item_of(command.real))
    }

    /// Returns the votes in all slots after one.
    pub fn after(&self, slot: Index) -> ReportedVotes {
        if !dialogue::is_in_proof() {
            let votes = self.real.range(slot.real.saturating_add(1)..);
            return Vec::from_iter(votes.map(|(slot, vote)| (*slot, *vote))).into();
        }

        match self.marked_vote() {
            Some((place, held)) if !slot.span().reaches_marked() => {
                ReportedVotes::of(Meaning::Vote(place, held))
            }
            _ => ReportedVotes::of(Meaning::Slot(Held::Nothing)),
        }
    }

    /// Takes over each reported vote whose slot has none, or one in a lower ballot.
    pub fn raise(&mut self, reported: &ReportedVotes) {
        if !dialogue::is_in_proof() {
            for &(slot, (ballot, item)) in &reported.real {
                if self.is_below(slot.into(), ballot) {
                    self.real.insert(slot, (ballot, item));
                }
            }
            return;
        }

        let Some(new @ (place, held)) = reported.marked_vote() else { return };
        if self.marked_vote().is_none_or(|known| known != new && known.0.is_below(place)) {
            *self = Self::of(Meaning::Vote(place, held));
        }
    }

    /// Returns the proposals of the votes after one slot and up to another, with a no-op for each
    /// slot that has no vote.
    pub fn filled(&self, after: Index, through: Index) -> Proposals {
        if !dialogue::is_in_proof() {
            let item = |slot: u64| self.real.get(&(slot + 1)).and_then(|(_, item)| *item);
            let entries = (after.real..through.real).map(item).collect();
            return ProposalsData { after: after.real, entries }.into();
        }

        let mut held = Held::Nothing;
        if has_marked_slot(after, through) {
            held = self.marked_vote().map_or_else(Held::any_entry, |(_, held)| held);
        }
        Proposals::of(Meaning::Slot(held))
    }

    /// Returns the proposals of the votes after one slot and up to another, as far as there is no
    /// gap. With a ballot, a vote in any other is a gap too.
    pub fn consecutive(&self, after: Index, through: Index, ballot: Option<Ballot>) -> Proposals {
        if !dialogue::is_in_proof() {
            let is_taken = |voted_in: Ballot| ballot.is_none_or(|ballot| ballot == voted_in);
            let votes = (after.real..through.real).map_while(|slot| self.real.get(&(slot + 1)));
            let taken = votes.take_while(|(voted_in, _)| is_taken(*voted_in));
            let entries = taken.map(|(_, item)| *item).collect();
            return ProposalsData { after: after.real, entries }.into();
        }

        // There may be a gap before the marked slot, and two ballots in one place may differ.
        let is_taken = |(place, _): &(Place, Held)| {
            has_marked_slot(after, through)
                && ballot.is_none_or(|ballot| Place::of(ballot) == *place)
                && dialogue::either()
        };
        let vote = self.marked_vote().filter(is_taken);
        Proposals::of(Meaning::Slot(vote.map_or(Held::Nothing, |(_, held)| held)))
    }
}

/// Returns the last slot of votes that hold this, and may have gaps.
fn last_slot_with(held: Held) -> Index {
    Index::of(if held == Held::Nothing {
        Meaning::Unknown
    } else {
        Meaning::Span(Span::FROM_MARKED)
    })
}

impl ReportedVotes {
    /// Returns the last slot that has a vote, or 0.
    pub fn last_slot(&self) -> Index {
        if dialogue::is_in_proof() {
            return last_slot_with(self.in_marked_slot());
        }
        self.real.iter().map(|(slot, _)| *slot).max().unwrap_or(0).into()
    }
}

impl Replica for SlotVotes {
    const FOLLOWED: Followed = Followed::Slot;
    const REQUIREMENT_COUNT: usize = 0;

    fn has(&self, command: Submission, through: u64) -> bool {
        self.real.range(..=through).any(|(_, (_, item))| *item == item_of(command))
    }
}

impl Chosen {
    /// Returns the last slot, which is the number of proposals.
    pub fn last_slot(&self) -> Index {
        if dialogue::is_in_proof() {
            return Index::of(Meaning::Span(self.in_marked_slot().length()));
        }
        (self.real.len() as u64).into()
    }

    /// Returns true if a command is chosen.
    pub fn contains(&self, command: Command) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }
        self.real.contains(&item_of(command.real))
    }

    /// Returns true if a command is the first of its client, or the one before it is chosen.
    pub fn has_predecessor(&self, command: Command) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }

        let Submission { client, number, .. } = command.real;
        let precedes =
            |chosen: &ProposedCommand| (chosen.client, chosen.number) == (client, number - 1);
        number <= 1 || self.real.iter().flatten().any(precedes)
    }

    /// Returns the proposals after a slot.
    pub fn after(&self, slot: Index) -> Proposals {
        if dialogue::is_in_proof() {
            let held = self.in_marked_slot();
            let is_left_out = held == Held::Nothing || slot.span().reaches_marked();
            return Proposals::of(Meaning::Slot(if is_left_out { Held::Nothing } else { held }));
        }

        let skipped = usize::try_from(slot.real).unwrap_or(usize::MAX);
        let entries = self.real.iter().skip(skipped).copied().collect();
        ProposalsData { after: slot.real, entries }.into()
    }
}

impl Outbox {
    /// Returns the commands of the process `me` that are not chosen.
    pub fn unchosen(&self, chosen: &Chosen, me: Name) -> Commands {
        if dialogue::is_in_proof() {
            return Commands::of(Meaning::Unknown);
        }
        let is_open = |command: &Submission| !chosen.real.contains(&item_of(*command));
        Vec::from_iter(self.submissions(me).filter(is_open)).into()
    }
}

impl Acceptors {
    /// Adds this process or the sender of the message to the acceptors of a slot.
    #[track_caller]
    pub fn add(&mut self, slot: Index, acceptor: Name) {
        if !dialogue::is_in_proof() {
            self.real.entry(slot.real).or_default().insert(acceptor.real);
            return;
        }

        let party = acceptor.counted();
        if slot.span().choose() == Place::At {
            dialogue::ask(Question::Add(self.register(), party));
        }
    }
}
