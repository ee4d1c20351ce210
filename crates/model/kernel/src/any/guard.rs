//! What an engine adds to a protocol without its type: a guard against panics, and generic lies.
//!
//! A guarded handler that panics has one effect: the output [`Panic`]. The process then does
//! nothing more, and the ledger keeps only the panic. So every engine finds, minimises and draws a
//! panic as it does any violation, here of the requirement [`NO_PANIC`].

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::Debug;

use super::values::AnyMessage;
use crate::{
    Bits, Coded, Domain, Fields, Garbled, Group, Message, Process, Reader, Renamed, Renaming,
    Vocabulary, Writer,
};

/// The name of the requirement that no code of a protocol panics.
pub const NO_PANIC: &str = "no-panic";

/// The end of the sentence that reports a message to a process outside the group.
pub const NO_SUCH_PROCESS: &str = "which does not exist";

/// Runs a closure. Returns the message and the place of its panic, if it panics.
pub type Catch = fn(&mut dyn FnMut()) -> Result<(), String>;

/// A predicate on the ledger that has the global state.
pub(super) type Predicate = Arc<dyn Fn(&dyn Any) -> bool + Send + Sync>;

/// An invariant, or a leads-to property.
#[derive(Clone)]
pub struct Property {
    /// The name of its requirement.
    pub name: &'static str,
    /// For leads-to, what must be followed by `holds`.
    pub(super) trigger: Option<Predicate>,
    pub(super) holds: Predicate,
}

impl Debug for Property {
    fn fmt(&self, out: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(out, "Property({})", self.name)
    }
}

/// What an engine adds to a configuration.
#[derive(Clone, Default, Debug)]
pub struct Additions {
    /// Catches the panics of handlers, ledger and judges. Without it they unwind.
    pub catch: Option<Catch>,
    /// True if a message to a process outside the group is dropped, and is no error: a lie or a
    /// flipped bit may have named that process.
    pub drops_misaddressed: bool,
    /// The messages that a traitor can send, in place of the protocol's vocabulary.
    pub lies: Option<Vec<AnyMessage>>,
    /// The properties of global states that are judged. If there are any, the ledger has the state.
    pub properties: Vec<Property>,
    /// True if a message stays in flight after it was received, as on lossy links.
    pub keeps_messages: bool,
}

impl Additions {
    /// The vocabulary that takes the place of the protocol's, if there is one.
    pub(super) fn vocabulary(&self) -> Option<Vocabulary<'_, AnyMessage>> {
        let lies = self.lies.as_ref()?;
        let digits = Vec::from([lies.len() as u32]);
        Some(Vocabulary::odometer(digits, |reading| lies[reading[0] as usize].clone()))
    }

    /// Checks that all receivers are in the group, where that is guarded.
    pub(super) fn check_receivers(
        &self,
        group: Group,
        mut receivers: impl Iterator<Item = Process>,
    ) -> Result<(), Panic> {
        if self.catch.is_none() || self.drops_misaddressed {
            return Ok(());
        }
        match receivers.find(|to| to.0 >= group.n) {
            None => Ok(()),
            Some(to) => Err(Panic(format!("sends a message to {to}, {NO_SUCH_PROCESS}"))),
        }
    }
}

/// Runs `work`, and catches its panic if there is a guard.
#[inline]
pub(super) fn attempt<T>(catch: Option<Catch>, work: impl FnOnce() -> T) -> Result<T, Panic> {
    let Some(catch) = catch else { return Ok(work()) };
    let (mut work, mut done) = (Some(work), None);
    catch(&mut || done = work.take().map(|work| work())).map_err(Panic)?;
    Ok(done.expect("the guard has run the closure to its end"))
}

/// A panic, as the predicate of a sentence: "panics at src/main.rs:7:9: no quorum".
///
/// It is the output that reports it, and the state of the process from then on. In rounds it is
/// also the message by which `send`, which cannot change the state, tells `receive`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Panic(pub(super) String);

impl Panic {
    /// The panic that a value is, if it is one.
    pub(super) fn of(value: &dyn Any) -> Option<&Self> {
        value.downcast_ref()
    }
}

impl Renamed for Panic {}

impl Bits for Panic {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

impl Fields for Panic {
    fn fields(&self, _: &mut dyn FnMut(&'static str, &dyn Debug)) {}
}

/// It is never sent to another process.
impl Coded for Panic {
    fn encode(&self, _: &mut Writer<'_>) {}

    fn decode(_: &mut Reader<'_>) -> Result<Self, Garbled> {
        Err(Garbled)
    }
}

impl Message for Panic {}

/// The ledger after the first panic. Nothing more is entered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Panicked {
    pub(super) who: Process,
    pub(super) panic: Panic,
    /// True if the ledger panicked, on something that it saw at the process.
    pub(super) in_ledger: bool,
}

impl Renamed for Panicked {
    fn rename(&mut self, by: &Renaming) {
        self.who.rename(by);
    }
}
