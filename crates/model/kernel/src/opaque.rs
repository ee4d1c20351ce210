//! Keeps the numbers of ballots from the handlers (decision 0064).
//!
//! The engines hash, print and encode the states of processes, so a ballot has those traits, and
//! a handler can call them too. While a handler runs, a ballot therefore adds nothing to a hash.
//! Its text and its encoding stay true, because the messages of failed assertions need them. Such
//! a use is noted, and a proof for all ballots refuses the step.

use alloc::vec::Vec;
use core::cell::{Cell, RefCell};
use core::hash::{Hash, Hasher};

use crate::{Coded, DataType, DecodeError, Form, Reader, Reflect, Term, Writer};

/// What the current thread is running.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Running {
    Engine,
    Handler,
    /// A handler that may not even report the number of an epoch to the monitors.
    AnonymousHandler,
    /// A handler that has read the number of a ballot, or has made a ballot from a number.
    HandlerThatReadsNumbers,
    /// The function [`hashed_ballots`].
    Listing,
}

#[cfg(not(target_os = "none"))]
mod thread {
    extern crate std;

    use super::{Cell, RefCell, Running, Vec};

    std::thread_local! {
        static RUNNING: Cell<Running> = const { Cell::new(Running::Engine) };
        static LISTED: RefCell<Vec<u64>> = const { RefCell::new(Vec::new()) };
    }

    #[inline]
    pub(super) fn with_running<T>(access: impl FnOnce(&Cell<Running>) -> T) -> T {
        RUNNING.with(access)
    }

    pub(super) fn with_listed<T>(access: impl FnOnce(&RefCell<Vec<u64>>) -> T) -> T {
        LISTED.with(access)
    }
}

/// No engine runs on a machine without an operating system, so all code there counts as a handler.
#[cfg(target_os = "none")]
mod thread {
    use super::{Cell, RefCell, Running, Vec};

    pub(super) fn with_running<T>(access: impl FnOnce(&Cell<Running>) -> T) -> T {
        access(&Cell::new(Running::Handler))
    }

    pub(super) fn with_listed<T>(access: impl FnOnce(&RefCell<Vec<u64>>) -> T) -> T {
        access(&RefCell::default())
    }
}

/// Restores what was running before, also if a handler panics.
struct Restore(Running);

impl Restore {
    #[inline]
    fn after(running: Running) -> Self {
        Self(thread::with_running(|current| current.replace(running)))
    }
}

impl Drop for Restore {
    #[inline]
    fn drop(&mut self) {
        thread::with_running(|current| current.set(self.0));
    }
}

/// Runs code of a protocol. Returns true if that code has read the number of a ballot.
#[inline]
pub(crate) fn run_as_handler(handler: impl FnOnce()) -> bool {
    let _restore = Restore::after(Running::Handler);
    handler();
    thread::with_running(Cell::get) == Running::HandlerThatReadsNumbers
}

/// Does the same for a handler whose context makes its reports, so that it needs no number at all.
pub(crate) fn run_as_anonymous_handler(handler: impl FnOnce()) -> bool {
    let _restore = Restore::after(Running::AnonymousHandler);
    handler();
    thread::with_running(Cell::get) == Running::HandlerThatReadsNumbers
}

/// Notes that the number of an epoch is being taken for a report.
#[inline]
pub(crate) fn note_report_of_number() {
    if thread::with_running(Cell::get) == Running::AnonymousHandler {
        note_use_of_number();
    }
}

/// Runs code of an engine within a handler. What that reads of ballots, the protocol has not read.
#[inline]
pub(crate) fn run_as_engine(engine: impl FnOnce()) {
    let _restore = Restore::after(Running::Engine);
    engine();
}

/// Notes that the number of a ballot is being read or written.
#[inline]
pub(crate) fn note_use_of_number() {
    thread::with_running(|running| {
        if matches!(running.get(), Running::Handler | Running::AnonymousHandler) {
            running.set(Running::HandlerThatReadsNumbers);
        }
    });
}

/// Returns true if the ballot with this key may add its number to a hash.
#[inline]
pub(crate) fn may_hash(key: u64) -> bool {
    match thread::with_running(Cell::get) {
        Running::Engine => true,
        Running::Handler | Running::AnonymousHandler | Running::HandlerThatReadsNumbers => false,
        Running::Listing => {
            thread::with_listed(|listed| listed.borrow_mut().push(key));
            false
        }
    }
}

/// Returns the keys of all ballots that the `Hash` of a datum visits, with duplicates.
pub(crate) fn hashed_ballots(datum: &impl Hash) -> Vec<u64> {
    struct Discard;

    impl Hasher for Discard {
        fn write(&mut self, _: &[u8]) {}

        fn finish(&self) -> u64 {
            0
        }
    }

    let _restore = Restore::after(Running::Listing);
    datum.hash(&mut Discard);
    thread::with_listed(RefCell::take)
}

/// The number of a ballot or an epoch. Each trait that reveals the number notes its use.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Opaque<T>(pub(crate) T);

impl<T: Coded> Coded for Opaque<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        note_use_of_number();
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        note_use_of_number();
        T::decode(from).map(Self)
    }
}

impl<T: Reflect> Reflect for Opaque<T> {
    fn to_term(&self, form: Form) -> Term {
        note_use_of_number();
        self.0.to_term(form)
    }

    fn data_type() -> DataType {
        T::data_type()
    }
}
