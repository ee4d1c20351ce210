//! The only way in which the proof for all sizes and ballots reaches code (decision 0079).
//!
//! A step begins knowing nothing but its event. It asks for all else, one [`Question`] at a time,
//! and is run again from its beginning with one more [`Answer`]. So it cannot depend on anything
//! that the prover has not given it.
//!
//! Ballots are numbers from 1, of which only the order matters. Of the name of a process it is
//! known only whether it is that of the *owner*, a process that the prover has marked. A set of
//! voters is known by the number of a *register*, which the prover chooses for the duration of one
//! step. A dict by sender is such a set, in which each member has an *entry*. A log or an index is
//! known by a [`Handle`], which is also valid for one step.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::formula::Threshold;

/// The handlers of one anonymous process.
pub trait Machine {
    /// Returns the variables that are known so far. A step may append some, which had their initial
    /// values until then.
    fn variables(&mut self) -> Vec<Variable>;

    /// Returns the number of values that an [`Event::Input`] can have.
    fn value_count(&self) -> u8;

    /// Returns true if the handlers agree on a log, and not on one value. Only then may they have a
    /// [`Handle`].
    fn has_log(&self) -> bool {
        false
    }

    /// Returns true if those handlers follow only the marked slot of their log, and so make
    /// [`Applied`] entries in the place of commits. Only the texts of a proof depend on it.
    fn has_marked_slot(&self) -> bool {
        false
    }

    /// Returns those requirements of the protocol's own that the proof understands.
    fn own_requirements(&self) -> Vec<OwnRequirement> {
        Vec::new()
    }

    /// Runs the handler of an event. Its first questions get these answers.
    fn run(&mut self, event: &Event, answers: &[Answer]) -> Reply;

    /// Returns true if a dict may have the entry `low` although `high` is its highest in the order
    /// of a [`Question::Highest`].
    ///
    /// # Errors
    /// A clause that says why the two entries have no such order, and what to write instead.
    fn is_at_most(&mut self, _order: u32, _low: &Datum, _high: &Datum) -> Result<bool, String> {
        Ok(true)
    }

    /// Returns the text of a pattern, with these texts for its ballots in ascending order, with the
    /// [`Datum::names`], and with these texts for the [`Datum::logs`].
    fn describe(
        &mut self,
        pattern: Pattern,
        ballots: &[&str],
        names: &[bool],
        logs: &[String],
    ) -> String;
}

/// A requirement that a protocol states itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OwnRequirement {
    /// Its name in a verdict.
    pub name: String,
    /// What it follows from.
    pub claim: Claim,
}

/// What the proof can show in the place of an [`OwnRequirement`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Claim {
    /// At most one value is ever decided.
    Agreement,
    /// No two processes ever lead in the same term. Such a requirement is a *leadership*.
    OneLeader,
    /// A term and an index name at most one entry of a log, and so one chain.
    UniqueEntries,
    /// Once a process has led a term, its [logs](Effects::logs) have each entry that is committed
    /// in an earlier term.
    CompleteLeaders,
}

/// The number of a message, or of the content of a variable, up to the order of its ballots. The
/// machine gives out these numbers.
pub type Pattern = u32;

/// The number of an index that is not negative, or of a *chain*: the entries that a log has at some
/// time. The prover gives out these numbers, and keeps what it knows of each to itself.
pub type Handle = u8;

/// A list that is short in almost every step. A proof makes millions of them.
pub type Few<T> = smallvec::SmallVec<[T; 4]>;

/// A message, or the content of a variable.
#[derive(PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Datum {
    /// All of the datum but the following.
    pub pattern: Pattern,
    /// Its ballots in ascending order, without duplicates and without the default ballot.
    pub ballots: Few<u64>,
    /// For each name of a process in it, whether that is the owner.
    pub names: Few<bool>,
    /// The register of each of its sets of voters. A message has none.
    pub voters: Few<u8>,
    /// Its chains and indices. An entry of a dict by sender has none.
    pub logs: Few<Handle>,
}

/// The derived form copies each list item by item, which takes a tenth of the time of a proof.
impl Clone for Datum {
    #[inline]
    fn clone(&self) -> Self {
        Self {
            pattern: self.pattern,
            ballots: Few::from_slice(&self.ballots),
            names: Few::from_slice(&self.names),
            voters: Few::from_slice(&self.voters),
            logs: Few::from_slice(&self.logs),
        }
    }
}

/// A variable of a process.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Variable {
    /// Its name in the code.
    pub name: String,
    /// What happens to it outside of the handlers.
    pub kind: VariableKind,
    /// Its content before the first boot, which has no ballots and no voters.
    pub initial: Pattern,
}

/// What happens to a variable outside of the handlers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum VariableKind {
    /// It gets its initial content in a crash.
    Volatile,
    /// It survives a crash.
    Durable,
    /// It survives a crash, and says which role the process has.
    Role,
    /// It is volatile, and is a timer that runs unless it has its initial content. It gets that
    /// content just before it fires.
    Timer,
}

impl VariableKind {
    /// Returns true if a crash leaves the variable as it is.
    pub fn survives_crash(self) -> bool {
        matches!(self, Self::Durable | Self::Role)
    }
}

/// What a step handles.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Event {
    /// The process boots, for the first time or after a crash.
    Boot,
    /// The process is asked to propose the value with this index.
    Input(u8),
    /// The timer with this index among the variables fires.
    Timer(usize),
    /// A message arrives, from any process or from this one.
    Message(Datum),
}

/// What a step needs to go on. Each variant names the [`Answer`] that it takes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Question {
    /// Asks for the `Content` that the variable with this index had before the step. A step asks
    /// for each variable at most once.
    Variable(usize),
    /// Asks for the `Number` of a new ballot above this one, which is 0 for the default ballot.
    BallotAbove(u64),
    /// Asks for the same, but of a ballot that other processes can get too.
    EpochAbove(u64),
    /// Asks for the `Truth` of whether this ballot is the marked one.
    IsMarked(u64),
    /// Asks for the `Truth` of whether a process is the owner.
    IsOwner(Party),
    /// Asks for the `Number` 0, 1 or 2 if this ballot is below, equal to or above the marked one.
    Place(u64),
    /// Asks what [`Question::IsMarked`] does, of an epoch that has one leader by an order that no
    /// handler can choose. The owner is then the leader of the marked ballot.
    IsLedByOwner(u64),
    /// Asks for any `Number` below this one.
    Choice(u32),
    /// Asks for the `Number` of an unused register, which has no voters.
    NewVoters,
    /// Asks for the `Number` of an unused register, which has some voters of whom nothing is known.
    ForgottenVoters,
    /// Asks for the `Truth` of whether a process is among the voters in this register.
    Has(u8, Party),
    /// Adds a process to the voters in this register. The answer is `Done`.
    Add(u8, Party),
    /// Does the same for a dict, and gives the process this entry.
    Insert(Dict, Party, Datum),
    /// Asks for the `Content` of the entry that is the highest of a dict, which is not empty, in
    /// the order with this number.
    Highest(Dict, u32),
    /// Asks for the `Truth` of whether a register has at least so many voters.
    HasAtLeast(u8, Threshold),
    /// Asks for the `Truth` of whether a register has exactly so many voters.
    HasExactly(u8, Threshold),
    /// Asks something about chains and indices.
    Log(LogQuestion),
    /// Asks for the `Number` of the handle of an index, which at least so many processes have
    /// reached in the [table](LogQuestion::SetIndex) of a register, unless it is 0.
    Replicated(u8, Threshold),
    /// Asks for the `Truth` of whether a step finds so many voters in a register, each of which has
    /// the marked slot. Both answers are always possible.
    HasCopies(u8, Threshold),
}

/// A question about chains and indices. The answer is the `Number` of a new [`Handle`], unless the
/// variant names another.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LogQuestion {
    /// Asks for the chain without entries.
    Empty,
    /// Asks for an index of which nothing is known.
    AnyIndex,
    /// Asks for the index that is the length of a chain.
    Length(Handle),
    /// Asks for the `Content` whose only ballot is the term of the last entry of a chain. It has no
    /// ballot if the chain is empty.
    LastTerm(Handle),
    /// Asks for the `Truth` of whether the first index is below the second.
    IsBelow(Handle, Handle),
    /// Asks for the entries of a chain up to an index, which may lie beyond its end.
    Prefix(Handle, Handle),
    /// Asks for the `Truth` of whether the first chain is a prefix of the second.
    IsPrefix(Handle, Handle),
    /// Asks for a chain with a new entry of this term. If the answer is a `Truth`, the term is the
    /// default or below that of the last entry, and the step must fail.
    Append(Handle, u64),
    /// Gives a process an index in a *table*, in which each process has 0 at first. A table has a
    /// register of voters, that no other question may change. The answer is `Done`.
    SetIndex(u8, Party, Handle),
    /// Asks for an index that a process has had in a table.
    IndexOf(u8, Party),
}

/// One of the two processes that a step knows.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Party {
    /// The process that takes the step.
    Itself,
    /// The sender of the message that the step handles.
    Sender,
}

/// A dict by sender.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dict {
    /// The register of its keys.
    pub register: u8,
    /// A number that the dict keeps all its life. Dicts of one family share a list of entries.
    pub family: u32,
}

/// The answer to a [`Question`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The content of a variable, or an entry.
    Content(Datum),
    /// A ballot, a choice or a register.
    Number(u64),
    /// Yes or no.
    Truth(bool),
    /// The request is carried out.
    Done,
}

/// How far a step gets with the answers that it has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The step needs one more answer.
    Asks(Question),
    /// The step is complete.
    Done(Effects),
    /// The handler panics or raises an exception, with this text.
    Fails(String),
    /// The handler is not anonymous. The text says where, and what to write instead.
    Refuses(String),
}

/// New contents for some variables, each with the index of its variable.
pub type Writes = Vec<(usize, Datum)>;

/// What a complete step has done. It has only ballots and registers that the step was given, and no
/// register is in two places.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Effects {
    /// The variables that the step may have changed. All others are as they were.
    pub writes: Writes,
    /// What a crash may leave on the disk, if it stores some of the step's records but not all.
    pub partial_writes: Vec<Writes>,
    /// The messages that the step sends.
    pub sends: Vec<(Audience, Datum)>,
    /// The indices of the values that it decides.
    pub decisions: Vec<u8>,
    /// The votes that it reports to the monitors, each as a ballot and the index of a value.
    pub votes: Vec<(u64, u8)>,
    /// Each term that the process may have come to lead, with the index of its leadership among
    /// the [own requirements](Machine::own_requirements).
    pub leads: Vec<(u64, u8)>,
    /// The chains that it takes for committed. Those include each of which it applies some entries.
    pub commits: Vec<Commit>,
    /// For [`Claim::CompleteLeaders`], the log with which it leads, and its log after each record.
    #[serde(default)]
    pub logs: Vec<Handle>,
    /// The entries that it may apply in the marked slot.
    #[serde(default)]
    pub applied: Vec<Applied>,
}

/// An entry that a step takes for chosen in the marked slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Applied {
    /// Whether it is the marked entry.
    pub is_marked: bool,
    /// A ballot other than the default, if the step has found a quorum by [`Question::HasCopies`].
    /// A wrong one only costs the proof, but it must depend on no mark other than the slot.
    pub counted_in: Option<u64>,
}

/// A chain that a step takes for committed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Commit {
    /// Its handle.
    pub chain: Handle,
    /// Whether it ends at an index that the step has got from [`Question::Replicated`]. A wrong
    /// value only costs the proof, but it must not depend on the marks.
    pub is_decisive: bool,
    /// For [`Claim::CompleteLeaders`], the term in which it is reported as committed.
    #[serde(default)]
    pub term: Option<u64>,
}

/// The receivers of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Audience {
    /// The sender of the message that the step handles.
    Sender,
    /// This process.
    Itself,
    /// Every process but this one.
    Others,
    /// Every process.
    All,
    /// The owner, whose name was stored or sent.
    Owner,
    /// Another process whose name was stored or sent.
    NotOwner,
}
