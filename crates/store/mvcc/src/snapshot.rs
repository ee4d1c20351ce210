//! The whole store as bytes, with all that is kept of the past.

use crate::change::{Change, Revision};
use crate::lease::TTL_MAX;
use crate::members::Members;
use crate::request::Quota;
use crate::store::Store;
use crate::users::Users;
use crate::value::Bytes;
use crate::wire::{Damaged, Reader, Written, put_bytes, put_number};

/// The part of a store that is written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Form {
    Plain,
    Leases,
    All,
    Version,
}

impl Form {
    /// The first bytes of such a saved store.
    pub(crate) fn begin(self) -> [u8; 8] {
        match self {
            Self::Plain => BEGIN,
            Self::Leases => BEGIN_WITH_LEASES,
            Self::All => BEGIN_WITH_ALL,
            Self::Version => BEGIN_WITH_VERSION,
        }
    }
}

/// What a saved store begins with. The last byte is the version: the second has leases and the keys
/// that were removed at the last compaction, and is written only where there is any of that; the
/// third has the quota, alarms, members and users too, and the fourth the version of the group.
const BEGIN: [u8; 8] = *b"quostor\x01";
const BEGIN_WITH_LEASES: [u8; 8] = *b"quostor\x02";
const BEGIN_WITH_ALL: [u8; 8] = *b"quostor\x03";
const BEGIN_WITH_VERSION: [u8; 8] = *b"quostor\x04";

/// The bytes of the version and the length at the beginning, and of the checksum at the end.
pub(crate) const BEGIN_BYTES: usize = 8 + 8;
pub(crate) const CHECKSUM: usize = 4;

/// No store gets there: a revision a nanosecond is 146 years. So nothing that is counted overflows.
pub(crate) const REVISION_MAX: u64 = 1 << 62;

impl Store {
    /// Everything as bytes, so that what is loaded from them answers the same to everything: the
    /// version, the length of what follows, the changes from the first that is kept, and a CRC-32C
    /// of all that. Equal stores give equal bytes.
    pub fn save(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.save_to(&mut out);
        out
    }

    /// The same, after what is there.
    pub fn save_to(&self, out: &mut Vec<u8>) {
        self.saving().write_all(out);
    }

    /// The bytes after the changes, and their form.
    pub(crate) fn put_rest(&self, out: &mut Vec<u8>) -> Form {
        let form = self.form();
        if form >= Form::Leases {
            self.put_more(out);
        }
        if form >= Form::All {
            self.put_all(out);
        }
        if form >= Form::Version {
            put_number(out, u64::from(self.version));
        }
        form
    }

    /// The first form that has everything that there is.
    fn form(&self) -> Form {
        match () {
            () if self.version != 0 => Form::Version,
            () if self.has_all() => Form::All,
            () if self.has_leases() => Form::Leases,
            () => Form::Plain,
        }
    }

    /// The store that was saved. What is allocated is bounded by the length of the bytes times a
    /// constant.
    ///
    /// # Errors
    /// If these are not the bytes of a store, from the first to the last.
    pub fn load(bytes: &[u8]) -> Result<Self, Damaged> {
        Self::default().load_like(bytes)
    }

    /// The store that was saved, with the archive of this one.
    ///
    /// # Errors
    /// As [`Store::load`].
    pub fn load_like(&self, bytes: &[u8]) -> Result<Self, Damaged> {
        check_whole(bytes)?;
        let mut loading = self.loading();
        loading.push(bytes)?;
        loading.finish()
    }

    /// A store with the archive of this one, to be loaded part by part.
    pub fn loading(&self) -> Loading {
        let (head, pending, taken, checksum) = Default::default();
        Loading { store: self.emptied(), head, last: Revision::first(0), pending, taken, checksum }
    }

    /// Reads the bytes after the changes.
    fn read_rest(&mut self, form: Form, from: &mut Reader<'_>) -> Result<(), Damaged> {
        if form >= Form::Leases {
            self.read_more(from)?;
        }
        if form >= Form::All {
            self.read_all(from)?;
        }
        if form >= Form::Version {
            self.version = from.at_most(u16::MAX.into())? as u16;
        }
        // Whoever has less is written in an earlier form.
        if form != self.form() {
            return from.wrong();
        }
        from.end()
    }

    /// True if there is anything that the second version has.
    fn has_leases(&self) -> bool {
        self.lessor != 0 || self.leases.last().is_some() || !self.removed.is_empty()
    }

    /// True if there is anything that only the third version has.
    fn has_all(&self) -> bool {
        let has_quota = self.quota != Quota::default() || !self.alarms.is_empty();
        has_quota || !self.members.is_empty() || *self.users != Users::default()
    }

    fn put_all(&self, out: &mut Vec<u8>) {
        put_number(out, self.quota.bytes);
        put_number(out, self.quota.member);
        put_number(out, self.alarms.len() as u64);
        self.alarms.iter().for_each(|member| put_number(out, *member));
        self.members.write(out);
        self.users.write(out);
    }

    fn read_all(&mut self, from: &mut Reader<'_>) -> Result<(), Damaged> {
        self.quota = Quota { bytes: from.number()?, member: from.number()? };
        for _ in 0..from.many()? {
            let member = from.number()?;
            if self.alarms.last().is_some_and(|last| *last >= member) {
                return from.wrong();
            }
            self.alarms.insert(member);
        }
        self.members = Members::read(from)?;
        self.users = Users::read(from, 0)?.into();
        Ok(())
    }

    /// Leases, and what was removed at the last compaction.
    fn put_more(&self, out: &mut Vec<u8>) {
        put_number(out, self.lessor);
        put_number(out, self.leases.summary().count);
        for (id, lease) in self.leases.iter() {
            put_number(out, *id as u64);
            put_number(out, lease.ttl as u64);
        }
        put_number(out, self.removed.len() as u64);
        for (sub, key) in self.removed.iter() {
            put_number(out, *sub as u64);
            put_bytes(out, key);
        }
    }

    fn read_more(&mut self, from: &mut Reader<'_>) -> Result<(), Damaged> {
        self.lessor = from.number()?;
        for _ in 0..from.many()? {
            let last = self.leases.last().map_or(0, |(id, _)| *id);
            let (id, ttl) = (from.at_most(i64::MAX as u64)?, from.at_most(TTL_MAX as u64)?);
            if id <= last || self.grant(id, ttl).is_err() {
                return from.wrong();
            }
        }
        let mut removed: Vec<(i64, Bytes)> = Vec::new();
        for _ in 0..from.many()? {
            let (sub, key) = (from.at_most(REVISION_MAX)?, from.bytes()?);
            if key.is_empty() || removed.last().is_some_and(|(last, _)| *last >= sub) {
                return from.wrong();
            }
            removed.push((sub, key.into()));
        }
        self.removed = removed.into();
        self.attach_all();
        Ok(())
    }
}

/// A saved store that is read in parts of any size. Its values go to the archive as they come.
#[derive(Debug)]
pub struct Loading {
    store: Store,
    head: Option<Head>,
    /// The last change that was read.
    last: Revision,
    /// The bytes that are not read yet, and the number and the checksum of those before.
    pending: Vec<u8>,
    taken: u64,
    checksum: u32,
}

/// What a saved store says before its changes.
#[derive(Clone, Copy, Debug)]
struct Head {
    form: Form,
    length: u64,
    compacted: i64,
    /// The number of changes that are still to come.
    changes: u64,
}

impl Loading {
    /// Reads the next bytes.
    ///
    /// # Errors
    /// If no saved store goes on like that. Then this is of no use any more.
    pub fn push(&mut self, part: &[u8]) -> Result<(), Damaged> {
        let mut pending = std::mem::take(&mut self.pending);
        if !pending.is_empty() {
            pending.extend(part);
        }
        let bytes = if pending.is_empty() { part } else { &pending };
        let mut taken = 0;
        while self.head.is_none_or(|head| head.changes > 0) {
            match self.read_next(&bytes[taken..]) {
                Ok(more) => taken += more,
                Err(Damaged::Short) => break,
                Err(error) => return Err(error.after(self.taken as usize + taken)),
            }
        }
        self.checksum = crc32c::crc32c_append(self.checksum, &bytes[..taken]);
        self.taken += taken as u64;
        self.pending =
            if taken == 0 && !pending.is_empty() { pending } else { bytes[taken..].into() };
        Ok(())
    }

    /// Reads the head or the next change, and returns the number of its bytes.
    fn read_next(&mut self, bytes: &[u8]) -> Result<usize, Damaged> {
        let Some(head) = &mut self.head else {
            let (form, length, rest) = begin(bytes)?;
            let mut from = Reader::new(rest);
            self.store.revision = from.at_most(REVISION_MAX)?;
            let compacted = from.at_most(self.store.revision as u64 + 1)? - 1;
            self.head = Some(Head { form, length, compacted, changes: from.number()? });
            return Ok(BEGIN_BYTES + from.position());
        };
        let mut from = Reader::new(bytes);
        let main = self.last.main + from.at_most((self.store.revision - self.last.main) as u64)?;
        let at = Revision { main, sub: from.at_most(REVISION_MAX)? };
        // The first may be numbered 0, but no request has the revision 0.
        if at <= self.last || main == 0 {
            return from.wrong();
        }
        let change = Change::read(&mut from, at)?;
        self.store.record(change.key, |_| change);
        (self.last, head.changes) = (at, head.changes - 1);
        Ok(from.position())
    }

    /// The store, once all its bytes have come.
    ///
    /// # Errors
    /// If they were not those of a store, from the first to the last.
    pub fn finish(self) -> Result<Store, Damaged> {
        let Self { mut store, head, pending, taken, checksum, .. } = self;
        let head = head.filter(|head| head.changes == 0).ok_or(Damaged::Short)?;
        let (rest, saved) = pending.split_last_chunk::<CHECKSUM>().ok_or(Damaged::Short)?;
        if taken + rest.len() as u64 - BEGIN_BYTES as u64 != head.length {
            return Err(Damaged::Short);
        }
        if crc32c::crc32c_append(checksum, rest) != u32::from_le_bytes(*saved) {
            return Err(Damaged::Checksum);
        }
        store.changes.compact(head.compacted);
        let read = store.read_rest(head.form, &mut Reader::new(rest));
        read.map(|()| store).map_err(|error| error.after(taken as usize))
    }
}

/// The form and the length that a saved store begins with, and the bytes after them.
fn begin(bytes: &[u8]) -> Result<(Form, u64, &[u8]), Damaged> {
    let (begin, rest) = bytes.split_first_chunk().ok_or(Damaged::Short)?;
    let forms = [Form::Plain, Form::Leases, Form::All, Form::Version];
    let form = forms.into_iter().find(|form| form.begin() == *begin).ok_or(Damaged::Version)?;
    let (length, rest) = rest.split_first_chunk().ok_or(Damaged::Short)?;
    Ok((form, u64::from_le_bytes(*length), rest))
}

/// Checks the length and the checksum of a whole saved store.
fn check_whole(bytes: &[u8]) -> Result<(), Damaged> {
    let (_, length, rest) = begin(bytes)?;
    let (inner, checksum) = rest.split_last_chunk::<CHECKSUM>().ok_or(Damaged::Short)?;
    if length > inner.len() as u64 {
        return Err(Damaged::Short);
    }
    if length < inner.len() as u64 {
        return Err(Damaged::Byte(bytes.len() - 1));
    }
    let checked = &bytes[..bytes.len() - CHECKSUM];
    if crc32c::crc32c(checked) != u32::from_le_bytes(*checksum) {
        return Err(Damaged::Checksum);
    }
    Ok(())
}
