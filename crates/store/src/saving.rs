//! A store as bytes, part by part, while it goes on.

use crate::changes::Changes;
use crate::snapshot::Form;
use crate::store::{Revision, Store};
use crate::wire::{number_bytes, put_number};

/// The number of parts whose changes are measured at once.
const MEASURED: usize = 64;
/// After how many bytes a part of the saved store ends.
const BYTES: usize = 256 << 10;

/// The bytes that [`Store::save`] gives, in parts: the store as it was at one moment, whatever
/// happens to it since. What both have in common is there once.
#[derive(Clone, Debug)]
pub struct Saving {
    form: Form,
    /// The bytes before the changes and after them.
    head: Vec<u8>,
    tail: Vec<u8>,
    changes: Changes,
    /// The number of parts that are measured, the revision of the last change there, and the bytes.
    measured: (usize, i64, usize),
    /// The number of the next part that is to be written, and the revision before it.
    next: usize,
    before: i64,
    checksum: u32,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Unbegun,
    Begun,
    Ended,
}

/// The number of bytes before the head, and after the tail.
const BEGIN: usize = 8 + 8;
const CHECKSUM: usize = 4;

impl Store {
    /// The store as it is now, to be saved part by part. This takes about as long as a copy of its
    /// leases and users does.
    pub fn saving(&self) -> Saving {
        let (mut head, mut tail) = (Vec::new(), Vec::new());
        put_number(&mut head, self.revision as u64);
        put_number(&mut head, (self.compacted + 1) as u64);
        put_number(&mut head, self.changes.len() as u64);
        let form = self.put_rest(&mut tail);
        let measured = (0, 0, head.len() + tail.len());
        Saving {
            form,
            head,
            tail,
            changes: self.changes.clone(),
            measured,
            next: 0,
            before: 0,
            checksum: 0,
            state: State::Unbegun,
        }
    }
}

impl Saving {
    /// Counts some more of the bytes: how many there are in all, once that is known.
    pub fn measure(&mut self) -> Option<usize> {
        let (parts, before, bytes) = &mut self.measured;
        for _ in 0..MEASURED {
            let Some(part) = self.changes.part(*parts) else {
                return Some(BEGIN + *bytes + CHECKSUM);
            };
            for (at, size) in part.sizes() {
                let numbers =
                    number_bytes((at.main - *before) as u64) + number_bytes(at.sub as u64);
                *bytes += numbers + size;
                *before = at.main;
            }
            *parts += 1;
        }
        None
    }

    /// Appends the next part; false if there was none left. It has to be measured before.
    pub fn write(&mut self, out: &mut Vec<u8>) -> bool {
        let from = out.len();
        match self.state {
            State::Ended => return false,
            State::Begun => {}
            State::Unbegun => {
                self.state = State::Begun;
                out.extend(self.form.begin());
                out.extend((self.measured.2 as u64).to_le_bytes());
                out.extend(&self.head);
            }
        }
        while out.len() - from < BYTES {
            let Some(part) = self.changes.part(self.next) else {
                self.state = State::Ended;
                out.extend(&self.tail);
                break;
            };
            for (Revision { main, sub }, change) in part.from(0) {
                put_number(out, (main - self.before) as u64);
                put_number(out, sub as u64);
                change.write(out);
                self.before = main;
            }
            self.next += 1;
        }
        self.checksum = crc32c::crc32c_append(self.checksum, &out[from..]);
        if self.state == State::Ended {
            out.extend(self.checksum.to_le_bytes());
        }
        true
    }

    /// The same store, of which nothing is written yet.
    #[must_use]
    pub fn rewound(&self) -> Self {
        Self { next: 0, before: 0, checksum: 0, state: State::Unbegun, ..self.clone() }
    }

    /// Appends all of it, whatever was written before.
    pub fn write_all(&self, out: &mut Vec<u8>) {
        let mut all = self.rewound();
        let bytes = loop {
            if let Some(bytes) = all.measure() {
                break bytes;
            }
        };
        out.reserve(bytes);
        while all.write(out) {}
    }
}
