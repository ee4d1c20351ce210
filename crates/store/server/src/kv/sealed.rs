//! A store as it is kept and sent.

use quorate_kernel::Process;
use quorate_mvcc::{Loading, Saving, Store};
use quorate_replication::Log;
use quorate_runtime::{Application, Sealed};

use super::Kv;

/// The version of the group from which on a state is written while the log goes on.
pub(super) const CHECKPOINTS: u16 = 2;
/// The version from which on a state is sent and stored in parts, and the size of a part in bytes.
pub(super) const PARTS: u16 = 3;
pub(crate) const PART_BYTES: usize = 256 << 10;
/// The size of the head of a store that is kept: the index through which the log was dropped, and
/// how many commands that was.
const PREFACE_BYTES: usize = 16;

/// A store as it was when it was kept, with its head.
#[derive(Debug)]
pub(crate) struct Kept {
    preface: Vec<u8>,
    begun: bool,
    store: Saving,
}

impl Kept {
    /// The state that is kept once so many commands are applied, through an index.
    pub(crate) fn new(store: &Store, index: u64, applied: u64) -> Self {
        let preface = [index, applied].map(u64::to_le_bytes).as_flattened().to_vec();
        Self { preface, begun: false, store: store.saving() }
    }
}

impl Sealed for Kept {
    fn measure(&mut self) -> Option<usize> {
        self.store.measure().map(|bytes| self.preface.len() + bytes)
    }

    fn write(&mut self, out: &mut Vec<u8>) -> bool {
        if !std::mem::replace(&mut self.begun, true) {
            out.extend(&self.preface);
        }
        self.store.write(out)
    }

    fn rewound(&self) -> Box<dyn Sealed> {
        Box::new(Self { preface: self.preface.clone(), begun: false, store: self.store.rewound() })
    }
}

/// A store that was kept, of which some parts have come.
#[derive(Debug)]
pub(super) struct Incoming {
    preface: Vec<u8>,
    store: Loading,
}

impl Incoming {
    /// One that will have the archive of this store.
    pub(super) fn new(like: &Store) -> Self {
        Self { preface: Vec::new(), store: like.loading() }
    }

    /// Takes the next part; false if it is none.
    pub(super) fn push(&mut self, part: &[u8]) -> bool {
        let (preface, rest) = part.split_at(part.len().min(PREFACE_BYTES - self.preface.len()));
        self.preface.extend(preface);
        self.store.push(rest).is_ok()
    }
}

impl<L: Log> Kv<L> {
    /// A state whose last part has come from a process: the index that it is named by, how many
    /// commands are in it, and the store.
    pub(super) fn read(&mut self, from: Process, last: &[u8]) -> Option<(u64, u64, Store)> {
        let is_taken = self.load(from, last);
        let Incoming { preface, store } = self.incoming.remove(&from).filter(|_| is_taken)?;
        let (index, applied) = pair(&preface)?;
        Some((index, applied, store.finish().ok()?))
    }

    /// One more is applied: the state may be kept.
    pub(super) fn passed(&mut self) {
        if self.keep.is_some_and(|(when, _)| when == self.applied) {
            self.seal();
        }
    }

    pub(super) fn seal(&mut self) {
        let Some((_, index)) = self.keep.take() else { return };
        self.kept = Some(Kept::new(&self.shared.store(), index, self.applied));
    }

    pub(super) fn begin_with(&mut self, applied: u64, store: Store) {
        self.revision = store.revision();
        self.shared.replace(store);
        self.applied = applied;
        self.leases.stop();
    }

    /// The process begins anew, as a new member with an empty log.
    pub(super) fn empty(&mut self) {
        self.taken_over = true;
        let empty = self.shared.store().emptied();
        self.begin_with(0, empty);
        self.passed();
    }

    /// All through a slot is in the state that has come, or was here.
    pub(super) fn installed(&mut self, through: u64) {
        if self.applied < through {
            let state = self.opened.remove(&through);
            // No message is taken without it, and no disk has one without the other.
            let state = state.expect("a state comes with its store");
            self.begin_with(through, state);
            self.taken_over = true;
            self.give_up(|_| true);
        }
        self.opened.retain(|slots, _| *slots > through);
        self.passed();
    }
}

/// Two numbers.
pub(crate) fn pair(bytes: &[u8]) -> Option<(u64, u64)> {
    let (one, rest) = bytes.split_first_chunk::<8>()?;
    let (other, _) = rest.split_first_chunk::<8>()?;
    Some((u64::from_le_bytes(*one), u64::from_le_bytes(*other)))
}
