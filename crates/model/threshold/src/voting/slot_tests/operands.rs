//! Random real data of each form, its class for some marks, and what a class stands for.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::engine::epoch_of;
use quorate_kernel::{Ballot, Data, Epoch, Process, ProcessSet, Value};
use rand_core::Rng as _;
use rand_pcg::Pcg64;

use crate::voting::marked_slot::{Held, Place, Span};
use crate::voting::opaque::Content;
use crate::voting::patterns::ballot_of;
use crate::voting::symbols::Meaning;
use crate::voting::*;

/// The registers of the three tables.
pub(super) const COPIES: u8 = 0;
pub(super) const ACCEPTORS: u8 = 1;
pub(super) const REPORTS: u8 = 2;

/// The marked ballot. The others are from 1 to 5, so that two may differ within one place.
pub(super) const C: u64 = 3;

type Item = Option<ProposedCommand>;

/// The slot k. The marked entries are the defaults: a no-op, and a transaction of the value 0.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot(pub(super) u64);

#[derive(Clone, Default, Data)]
pub(super) struct Operands {
    pub(super) index: Index,
    pub(super) other_index: Index,
    pub(super) ballot: Ballot,
    pub(super) command: Command,
    /// The result of each test so far.
    pub(super) truths: Vec<bool>,

    pub(super) history: History,
    pub(super) other_history: History,
    pub(super) transaction: Transaction,
    pub(super) copies: Indices,
    pub(super) reports: Reports<History>,

    pub(super) votes: SlotVotes,
    pub(super) reported: ReportedVotes,
    pub(super) proposal: Proposal,
    pub(super) proposals: Proposals,
    pub(super) chosen: Chosen,
    pub(super) acceptors: Acceptors,
}

pub(super) struct Random(pub(super) Pcg64);

impl Random {
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound
    }

    fn some<T>(&mut self, most: u64, mut make: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.below(most + 1)).map(|_| make(self)).collect()
    }

    fn ballot(&mut self) -> Ballot {
        ballot_of(1 + self.below(5))
    }

    fn process(&mut self) -> Process {
        Process(self.below(3) as u16)
    }

    fn transaction(&mut self) -> TransactionData {
        TransactionData { value: Value(self.below(2) as u16), ..TransactionData::default() }
    }

    fn history(&mut self) -> History {
        self.some(4, Self::transaction).into()
    }

    fn item(&mut self) -> Item {
        (self.below(2) == 0).then(ProposedCommand::default)
    }

    fn votes(&mut self) -> BTreeMap<u64, (Ballot, Item)> {
        let votes = self.some(8, |random| (1 + random.below(4), (random.ballot(), random.item())));
        votes.into_iter().collect()
    }

    pub(super) fn operands(&mut self) -> Operands {
        let reports = self
            .some(3, |random| (random.process(), (epoch_of(random.ballot()), random.history())));
        let acceptors = self.some(6, |random| {
            (1 + random.below(4), ProcessSet::from_iter(random.some(4, Self::process)))
        });
        let copies = self.some(4, |random| (random.process(), random.below(5)));

        Operands {
            index: self.below(6).into(),
            other_index: self.below(6).into(),
            ballot: self.ballot(),
            command: Submission { value: Value(self.below(2) as u16), ..Submission::default() }
                .into(),
            truths: Vec::new(),
            history: self.history(),
            other_history: self.history(),
            transaction: self.transaction().into(),
            copies: BTreeMap::from_iter(copies).into(),
            reports: BTreeMap::from_iter(reports).into(),
            votes: self.votes().into(),
            reported: Vec::from_iter(self.votes()).into(),
            proposal: self.item().into(),
            proposals: ProposalsData { after: self.below(4), entries: self.some(4, Self::item) }
                .into(),
            chosen: self.some(3, Self::item).into(),
            acceptors: BTreeMap::from_iter(acceptors).into(),
        }
    }
}

fn place(number: u64, mark: u64) -> Place {
    [Place::Below, Place::At, Place::Above]
        [usize::from(number >= mark) + usize::from(number > mark)]
}

fn place_of(ballot: impl Into<Ballot>) -> Place {
    place(crate::voting::patterns::number_of(ballot.into()), C)
}

fn held<T: Default + PartialEq>(entry: Option<&T>) -> Held {
    entry.map_or(Held::Nothing, |entry| Held::Entry { is_marked: *entry == T::default() })
}

fn vote(vote: Option<&(Ballot, Item)>) -> Meaning {
    vote.map_or(Meaning::Slot(Held::Nothing), |(ballot, item)| {
        Meaning::Vote(place_of(*ballot), held(Some(item)))
    })
}

impl Slot {
    pub(super) fn index(self, index: Index) -> Meaning {
        let place = place(index.real, self.0);
        Meaning::Span(Span(place, place))
    }

    fn within<T: Default + PartialEq>(self, after: u64, entries: &[T]) -> Held {
        held(self.0.checked_sub(after + 1).and_then(|offset| entries.get(offset as usize)))
    }

    pub(super) fn history(self, history: &History) -> Held {
        self.within(0, &history.real)
    }

    pub(super) fn chosen(self, chosen: &Chosen) -> Held {
        self.within(0, &chosen.real)
    }

    pub(super) fn proposal(proposal: Proposal) -> Meaning {
        Meaning::Slot(held(Some(&proposal.real)))
    }

    /// Returns the exact meaning of each real operand that has neither a register nor a version.
    fn meanings(self, real: &Operands) -> [Meaning; 7] {
        let reported = real.reported.real.iter().find(|(slot, _)| *slot == self.0);
        let ProposalsData { after, entries } = &real.proposals.real;
        [
            self.index(real.index),
            self.index(real.other_index),
            Meaning::Slot(held(Some(&real.transaction.real))),
            vote(real.votes.real.get(&self.0)),
            vote(reported.map(|(_, vote)| vote)),
            Self::proposal(real.proposal),
            Meaning::Slot(self.within(*after, entries)),
        ]
    }

    /// Returns the classes of the latest real reports. Any of them may be taken.
    fn latest(self, real: &Operands) -> Vec<(Place, Held)> {
        let rank = |(epoch, history): &(Epoch, History)| (*epoch, history.real.len());
        let highest = real.reports.real.values().map(rank).max();
        let latest = real.reports.real.values().filter(|report| Some(rank(report)) == highest);
        latest.map(|(epoch, history)| (place_of(*epoch), self.history(history))).collect()
    }

    /// Returns the classes of real operands. An index gets some span that has its place.
    pub(super) fn classes(self, real: &Operands, random: &mut Random) -> Operands {
        let [index, other_index, transaction, votes, reported, proposal, proposals] =
            self.meanings(real);
        let mut widened = |index| match (index, random.below(4)) {
            (_, 0) => Meaning::Unknown,
            (Meaning::Span(span), 1) if span.0 >= Place::At => Meaning::Span(Span::FROM_MARKED),
            _ => index,
        };

        let mut reports = Reports::of(Meaning::Register(REPORTS));
        if let Some(&(place, held)) = self.latest(real).last() {
            reports = Reports::of(Meaning::Reports(REPORTS, place));
            let history = History::of(Meaning::History(held, 203));
            reports.real.insert(Process(0), (Epoch::default(), history));
        }
        let is_chosen = self.chosen(&real.chosen) != Held::Nothing;

        Operands {
            index: Opaque::of(widened(index)),
            other_index: Opaque::of(widened(other_index)),
            ballot: real.ballot,
            command: Opaque::of(Meaning::Unknown),
            truths: Vec::new(),
            history: Opaque::of(Meaning::History(self.history(&real.history), 201)),
            other_history: Opaque::of(Meaning::History(self.history(&real.other_history), 202)),
            transaction: Opaque::of(transaction),
            copies: Opaque::of(Meaning::Register(COPIES)),
            reports,
            votes: Opaque::of(votes),
            reported: Opaque::of(reported),
            proposal: Opaque::of(proposal),
            proposals: Opaque::of(proposals),
            chosen: Opaque::of(Meaning::Slot(if is_chosen {
                Held::Applied
            } else {
                Held::Nothing
            })),
            acceptors: Opaque::of(Meaning::Register(ACCEPTORS)),
        }
    }

    /// Returns the members of each register.
    pub(super) fn members(self, real: &Operands) -> Vec<ProcessSet> {
        let copies = real.copies.real.iter().filter(|(_, index)| **index >= self.0);
        alloc::vec![
            copies.map(|(process, _)| *process).collect(),
            real.acceptors.real.get(&self.0).cloned().unwrap_or_default(),
            real.reports.real.keys().copied().collect(),
        ]
    }

    /// Returns true if some classes stand for some real operands.
    pub(super) fn covers(self, classes: &Operands, real: &Operands) -> bool {
        let given = [
            meaning(&classes.index),
            meaning(&classes.other_index),
            meaning(&classes.transaction),
            meaning(&classes.votes),
            meaning(&classes.reported),
            meaning(&classes.proposal),
            meaning(&classes.proposals),
        ];
        let is_covered = |(given, exact): (Meaning, Meaning)| match (given, exact) {
            // Only an entry that is chosen may pass for applied.
            (Meaning::Slot(Held::Applied), Meaning::Slot(held)) => {
                held != Held::Nothing && held == self.chosen(&real.chosen)
            }
            _ => includes(given, exact),
        };
        let has_history = |class: &History, real: &History| match meaning(class) {
            Meaning::History(held, _) => held == self.history(real),
            _ => false,
        };
        let has_latest = match meaning(&classes.reports) {
            Meaning::Reports(_, place) => {
                let latest = classes.reports.real.values().map(|(_, history)| meaning(history));
                let mut latest = latest.map(|history| match history {
                    Meaning::History(held, _) => (place, held),
                    _ => unreachable!("a report is a history"),
                });
                latest.all(|latest| self.latest(real).contains(&latest))
            }
            Meaning::Register(_) => real.reports.real.is_empty(),
            _ => true,
        };
        let is_chosen = meaning(&classes.chosen) == Meaning::Slot(Held::Applied);

        given.into_iter().zip(self.meanings(real)).all(is_covered)
            && has_history(&classes.history, &real.history)
            && has_history(&classes.other_history, &real.other_history)
            && has_latest
            && is_chosen == (self.chosen(&real.chosen) != Held::Nothing)
            && classes.truths == real.truths
    }
}

pub(super) fn meaning<T: Content>(class: &Opaque<T>) -> Meaning {
    class.symbol.expect("each result of a proof has a symbol").meaning
}

/// Returns true if a meaning stands for all that an exact one does.
pub(super) fn includes(given: Meaning, exact: Meaning) -> bool {
    match (given, exact) {
        (Meaning::Unknown, _) => true,
        (Meaning::Span(span), Meaning::Span(place)) => span.0 <= place.0 && place.1 <= span.1,
        _ => given == exact,
    }
}
