//! The names of processes, and what a process keeps for each of them.

use alloc::collections::BTreeMap;

use quorate_kernel::{Process, ProcessSet};

use super::dialogue::{self, Followed};
use super::index::Index;
use super::machine::{LogQuestion, Party, Question};
use super::opaque::{Content, Opaque};
use super::symbols::Meaning;

/// The name of a process. A handler can copy it, and test two names for equality.
pub type Name = Opaque<Process>;

/// A set of processes that is a field of a volatile state. A handler can add itself and the sender,
/// and ask its context whether the set [has reached](super::VotingContext::has_reached) a size.
pub type Votes = Opaque<ProcessSet>;

/// An index for each other process, such as Raft's matchIndex. It is a field of a volatile state,
/// and each index is 0 at first.
pub type Indices = Opaque<BTreeMap<Process, u64>>;

/// The first answer of each process, yes or no. It is a field of a volatile state. A handler can
/// ask its context whether a quorum [has agreed](super::VotingContext::have_agreed).
pub type Answers = Opaque<BTreeMap<Process, bool>>;

impl Content for Process {
    const NOUN: &'static str = "the name of a process";
    const IS_NAME: bool = true;

    fn meaning(&self) -> Option<Meaning> {
        None
    }

    /// The leader of c is known, and that of any other epoch is not. With two forms of one message,
    /// no step in c would seem to be decisive.
    fn in_form(meaning: Meaning) -> Meaning {
        if meaning == Meaning::Unknown { Meaning::Stored(dialogue::either()) } else { meaning }
    }

    fn are_equal(left: &Name, right: &Name) -> bool {
        if left.party().is_some() && left.party() == right.party() {
            return true;
        }

        // There is only one owner.
        match (left.is_owner(), right.is_owner()) {
            (Some(left), Some(right)) if left || right => left == right,
            _ => dialogue::either(),
        }
    }
}

impl Content for ProcessSet {
    const NOUN: &'static str = "a set of votes";

    fn meaning(&self) -> Option<Meaning> {
        self.is_empty().then(|| Meaning::Register(dialogue::new_register()))
    }
}

impl Content for BTreeMap<Process, u64> {
    const NOUN: &'static str = "a table of indices";

    fn meaning(&self) -> Option<Meaning> {
        self.is_empty().then(|| Meaning::Register(dialogue::new_register()))
    }
}

/// The register has those who have said yes.
impl Content for BTreeMap<Process, bool> {
    const NOUN: &'static str = "a table of answers";

    fn meaning(&self) -> Option<Meaning> {
        self.is_empty().then(|| Meaning::Register(dialogue::new_register()))
    }
}

impl Name {
    pub(super) fn party(&self) -> Option<Party> {
        match self.meaning() {
            Meaning::Itself => Some(Party::Itself),
            Meaning::Sender => Some(Party::Sender),
            _ => None,
        }
    }

    pub(super) fn is_owner(&self) -> Option<bool> {
        match self.meaning() {
            Meaning::Stored(is_owner) => Some(is_owner),
            _ => self.party().map(dialogue::is_owner),
        }
    }

    /// Returns which process of the step is counted.
    #[track_caller]
    pub(super) fn counted(&self) -> Party {
        let Some(party) = self.party() else {
            dialogue::refuse_caller("counts a stored name; count only cx.me() and cx.sender()");
            return Party::Itself;
        };
        party
    }
}

impl<T: Content> Opaque<T> {
    /// Returns the register of a set or a table. An empty one gets it here.
    pub(super) fn register(&mut self) -> u8 {
        let meaning = self.meaning();
        self.symbol = Self::of(meaning).symbol;
        match meaning {
            Meaning::Register(register) | Meaning::Reports(register, _) => register,
            _ => 0,
        }
    }
}

impl Votes {
    /// Adds this process or the sender of the message.
    #[track_caller]
    pub fn add(&mut self, voter: Name) {
        if dialogue::is_in_proof() {
            dialogue::ask(Question::Add(self.register(), voter.counted()));
        } else {
            self.real.insert(voter.real);
        }
    }
}

impl Answers {
    /// Adds the answer of this process or of the sender, unless it has answered before.
    #[track_caller]
    pub fn add(&mut self, process: Name, agrees: bool) {
        if !dialogue::is_in_proof() {
            self.real.entry(process.real).or_insert(agrees);
            return;
        }

        // A proof does not know who has said no.
        let party = process.counted();
        if agrees && dialogue::either() {
            dialogue::ask(Question::Add(self.register(), party));
        }
    }
}

impl Indices {
    /// Returns true if the index of a process has been set. A proof covers both answers.
    pub fn has(&self, process: Name) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }
        self.real.contains_key(&process.real)
    }

    /// Sets the index of the sender of the message, unless it has a higher one.
    #[track_caller]
    pub fn raise(&mut self, process: Name, index: Index) {
        // A proof keeps who has ever had an index, and so needs no comparison.
        let index = if dialogue::is_in_proof() { index } else { index.max(self.get(process)) };
        self.set(process, index);
    }

    /// Returns the index of a process. A proof knows nothing of it.
    pub fn get(&self, process: Name) -> Index {
        if dialogue::is_in_proof() {
            return Index::of(Meaning::Unknown);
        }
        self.real.get(&process.real).copied().unwrap_or(0).into()
    }

    /// Sets the index of the sender of the message.
    #[track_caller]
    pub fn set(&mut self, process: Name, index: Index) {
        if !dialogue::is_in_proof() {
            self.real.insert(process.real, index.real);
            return;
        }

        let (register, party) = (self.register(), process.counted());
        if !dialogue::follows(Followed::Slot) {
            dialogue::ask(Question::Log(LogQuestion::SetIndex(register, party, index.handle())));
        } else if index.span().reaches_marked() {
            dialogue::ask(Question::Add(register, party));
        }
    }
}
