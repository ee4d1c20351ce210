//! Instrumentation that an engine attaches to a type-erased protocol: panic catching, generic
//! Byzantine lies and state properties.
//!
//! A guarded handler that panics has a single effect: the output [`Panic`]. The process then halts,
//! and the observations keep only the panic. Every engine therefore finds, minimises and draws a
//! panic like any other violation, of the requirement [`NO_PANIC`].

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::Debug;

use super::call::Call;
use super::messages_and_storage::AnyMessage;
use crate::state_properties::StateProperty;
use crate::{
    Annotations, Bits, Coded, Coverage, DecodeError, Domain, Field, Fields, Group, LieSpace,
    Message, Process, Reader, Reflect, Renamed, Renaming, Writer,
};

/// The name of the requirement that no code of a protocol panics.
pub const NO_PANIC: &str = "no-panic";

/// The name of [`NO_PANIC`] for a protocol in a language that has exceptions.
pub const NO_EXCEPTION: &str = "no-exception";

/// Returns true if `name` is [`NO_PANIC`] or [`NO_EXCEPTION`].
pub fn is_no_panic(name: &str) -> bool {
    name == NO_PANIC || name == NO_EXCEPTION
}

/// The suffix of the error text for a message addressed to a process outside the group.
pub const NO_SUCH_PROCESS: &str = "which does not exist";

/// A function that runs the closure of a call and, if it panics, returns the panic's message and
/// source location, unless the call [unwinds](Call::unwinds).
pub type PanicCatcher = fn(Call, &mut dyn FnMut()) -> Result<(), String>;

/// What the model checker or simulator attaches to a type-erased protocol configuration: panic
/// catching, the messages that Byzantine processes may send, and properties of global states.
#[derive(Clone, Default, Debug)]
pub struct Instrumentation {
    /// The function that catches panics in a protocol's handlers and in the code that checks its
    /// requirements. If `None`, panics unwind.
    pub catch: Option<PanicCatcher>,
    /// Whether a message to a process outside the group is dropped instead of reported as an error.
    /// A lie or a bit flip may have produced such an address.
    pub drops_misaddressed: bool,
    /// The messages that a Byzantine process can send. If set, they replace those that the protocol
    /// itself declares.
    pub lies: Option<Vec<AnyMessage>>,
    /// The invariants and leads-to properties to check. If there are any, each run tracks its
    /// global state as well as its inputs and outputs.
    pub properties: Vec<StateProperty>,
    /// True if a message stays in flight after it was received, as on links that can duplicate.
    pub keeps_messages: bool,
    /// True if links keep the order of their messages.
    pub fifo: bool,
    /// True if processes can restart.
    pub restarts: bool,
    /// The collector of what the runs exercise.
    pub coverage: Option<Arc<dyn Coverage>>,
    /// The number of processes in roles. They are the last ones of the engines' group.
    pub nonmembers: u16,
    /// The parameters that the question sets, for the properties.
    pub settings: Vec<(String, String)>,
}

impl Instrumentation {
    /// Returns the collector of coverage, unless the step with these annotations does not count.
    #[inline]
    pub(super) fn coverage_of(&self, annotations: &Annotations) -> Option<&dyn Coverage> {
        self.coverage.as_deref().filter(|_| !annotations.is_hypothetical())
    }

    /// Returns the group that the protocol sees.
    pub(super) fn members(&self, all: Group) -> Group {
        Group { n: all.n - self.nonmembers, ..all }
    }

    /// Returns the messages that the traitor `from` may send to `to`: those that the engine has
    /// supplied, or else those that the protocol has `declared`.
    pub(super) fn lie_space<'a>(
        &'a self,
        from: Process,
        to: Process,
        declared: impl FnOnce() -> LieSpace<'a, AnyMessage>,
    ) -> LieSpace<'a, AnyMessage> {
        if let Some(lies) = &self.lies {
            let digits = Vec::from([lies.len() as u32]);
            return LieSpace::mixed_radix(digits, |index| lies[index[0] as usize].clone());
        }
        if self.catch.is_none() {
            return declared();
        }
        let call = move || Call::Lies { from, to };
        run_unwinding(self.catch, call, declared)
            .around(move |build| run_unwinding(self.catch, call, build))
    }

    /// Checks that all receivers are in the group, unless panics are not caught or misaddressed
    /// messages are dropped.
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

/// Runs `work`. If a panic catcher `catch` is given, a panic in `work` is returned as an error.
#[inline]
pub(super) fn run_guarded<T>(
    catch: Option<PanicCatcher>,
    call: impl FnOnce() -> Call,
    work: impl FnOnce() -> T,
) -> Result<T, Panic> {
    let Some(catch) = catch else { return Ok(work()) };
    let (mut work, mut done) = (Some(work), None);
    catch(call(), &mut || done = work.take().map(|work| work())).map_err(Panic)?;
    Ok(done.expect("the guard has run the closure to its end"))
}

/// Runs `work`, a call into the protocol whose panic is not caught here, but
/// [unwinds](Call::unwinds) to the caller.
#[inline]
pub(super) fn run_unwinding<T>(
    catch: Option<PanicCatcher>,
    call: impl FnOnce() -> Call,
    work: impl FnOnce() -> T,
) -> T {
    run_guarded(catch, call, work).expect("the panics of this call are not caught")
}

/// A caught panic, as a verb phrase: "panics at src/main.rs:7:9: no quorum".
///
/// It serves as the output that reports the panic and as the state of the halted process. In
/// synchronous rounds it is also the message by which `send`, which cannot change the state, passes
/// the panic to `receive`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(super) struct Panic(pub(super) String);

impl Panic {
    /// Downcasts `value` to a `Panic`, if it is one.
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
    fn fields(&self, _: &mut dyn FnMut(&'static str, &dyn Field)) {}
}

/// A stub encoding: a `Panic` is never sent to another process.
impl Coded for Panic {
    fn encode(&self, _: &mut Writer<'_>) {}

    fn decode(_: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Err(DecodeError)
    }
}

impl Message for Panic {}

/// The record of a run after its first panic: only the panic is kept, and later inputs and outputs
/// are ignored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct PanickedObservations {
    pub(super) who: Process,
    pub(super) panic: Panic,
    /// Whether the panic occurred while an event of process `who` was being recorded for the
    /// requirement checks, instead of in a protocol handler.
    pub(super) in_observations: bool,
}

impl Renamed for PanickedObservations {
    fn rename(&mut self, by: &Renaming) {
        self.who.rename(by);
    }
}
