//! A store as bytes, part by part, while it goes on.

use std::ops::ControlFlow;

use crate::change::Revision;
use crate::changes::Changes;
use crate::index::Past;
use crate::snapshot::{BEGIN_BYTES, CHECKSUM, Form};
use crate::store::Store;
use crate::wire::{number_bytes, put_number};

/// The number of versions of garbage, and of changes, that one call of `measure` looks at.
const COLLECTED: usize = 1 << 10;
const MEASURED: usize = 1 << 15;
/// After how many bytes a part of the saved store ends.
const BYTES: usize = 256 << 10;

/// The bytes that [`Store::save`] gives, in parts: the store as it was at one moment, whatever
/// happens to it since. What both have in common is there once.
#[derive(Clone, Debug)]
pub struct Saving {
    form: Form,
    revision: i64,
    changes: Changes,
    /// The versions among which the garbage of the changes is, until that is removed.
    garbage: Option<Past>,
    /// The bytes after the changes.
    tail: Vec<u8>,
    /// The last change that is measured, and the number of changes and of bytes through it.
    measured: (Revision, u64, usize),
    /// The last change that is written, and the checksum so far; `None` before the head.
    written: Option<(Revision, u32)>,
    has_ended: bool,
}

/// The moment before all changes.
const START: Revision = Revision::first(0);

fn after(at: Revision) -> Revision {
    Revision { sub: at.sub + 1, ..at }
}

impl Store {
    /// The store as it is now, to be saved part by part. This takes about as long as a copy of its
    /// leases and users does.
    pub fn saving(&self) -> Saving {
        let (mut tail, past) = (Vec::new(), &self.index.past);
        Saving {
            form: self.put_rest(&mut tail),
            revision: self.revision,
            changes: self.changes.clone(),
            garbage: past.has_garbage(self.changes.compacted).then(|| past.clone()),
            tail,
            measured: (START, 0, 0),
            written: None,
            has_ended: false,
        }
    }
}

impl Saving {
    /// Counts some more of the bytes: how many there are in all, once that is known.
    pub fn measure(&mut self) -> Option<usize> {
        for _ in 0..COLLECTED {
            let compacted = self.changes.compacted;
            match self.garbage.as_mut().and_then(|past| past.pop_garbage(compacted)) {
                Some((_, version)) if version.is_put() => self.changes.remove(version.at),
                Some(_) => {}
                None => {
                    self.garbage = None;
                    return self.measure_changes();
                }
            }
        }
        None
    }

    fn measure_changes(&mut self) -> Option<usize> {
        let (last, count, bytes) = &mut self.measured;
        let before = *count;
        for (slot, size) in self.changes.slots(after(*last)).take(MEASURED) {
            let at = slot.at();
            *bytes += number_bytes((at.main - last.main) as u64) + number_bytes(at.sub as u64);
            (*last, *count, *bytes) = (at, *count + 1, *bytes + size);
        }
        (*count - before < MEASURED as u64).then(|| BEGIN_BYTES + self.head().1 + CHECKSUM)
    }

    /// The bytes before the changes, and the length of all from there to the checksum.
    fn head(&self) -> (Vec<u8>, usize) {
        let (mut head, (_, count, bytes)) = (Vec::new(), self.measured);
        put_number(&mut head, self.revision as u64);
        put_number(&mut head, (self.changes.compacted + 1) as u64);
        put_number(&mut head, count);
        let length = head.len() + bytes + self.tail.len();
        (head, length)
    }

    /// Appends the next part; false if there was none left. It has to be measured before.
    pub fn write(&mut self, out: &mut Vec<u8>) -> bool {
        if self.has_ended {
            return false;
        }
        let from = out.len();
        let (mut last, checksum) = self.written.unwrap_or_else(|| {
            let (head, length) = self.head();
            out.extend([&self.form.begin()[..], &(length as u64).to_le_bytes(), &head].concat());
            (START, 0)
        });
        let is_full = self.changes.scan(after(last), |change| {
            put_number(out, (change.at.main - last.main) as u64);
            put_number(out, change.at.sub as u64);
            change.write(out);
            last = change.at;
            if out.len() - from < BYTES {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        });
        self.has_ended = is_full.is_none();
        out.extend(if self.has_ended { &self.tail[..] } else { &[] });
        let checksum = crc32c::crc32c_append(checksum, &out[from..]);
        out.extend(self.has_ended.then(|| checksum.to_le_bytes()).into_iter().flatten());
        self.written = Some((last, checksum));
        true
    }

    /// The same store, of which nothing is written yet.
    #[must_use]
    pub fn rewound(&self) -> Self {
        Self { written: None, has_ended: false, ..self.clone() }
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
