//! The whole store as bytes, with all that is kept of the past.

use std::collections::BTreeSet;

use crate::lease::TTL_MAX;
use crate::members::Members;
use crate::request::{Lease, Quota};
use crate::store::{Change, Revision, Store};
use crate::users::Users;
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

/// The bytes of the checksum at the end.
const CHECKSUM: usize = 4;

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
        let (form, inner) = whole(bytes)?;
        let mut from = Reader::new(inner);
        let revision = from.at_most(REVISION_MAX)?;
        let compacted = from.at_most(revision as u64 + 1)? - 1;
        let mut store = Self { revision, compacted, ..self.emptied() };
        let mut before = Revision { main: 0, sub: 0 };
        for _ in 0..from.many()? {
            let main = before.main + from.at_most((revision - before.main) as u64)?;
            let at = Revision { main, sub: from.at_most(REVISION_MAX)? };
            // The first may be numbered 0, but no request has the revision 0.
            if at <= before || main == 0 {
                return from.wrong();
            }
            store.keep(at, Change::read(&mut from, main)?);
            before = at;
        }
        if form >= Form::Leases {
            store.read_more(&mut from)?;
        }
        if form >= Form::All {
            store.read_all(&mut from)?;
        }
        if form >= Form::Version {
            store.version = from.at_most(u16::MAX.into())? as u16;
        }
        // Whoever has less is written in an earlier form.
        if form != store.form() {
            return from.wrong();
        }
        from.end()?;
        Ok(store)
    }

    /// True if there is anything that the second version has.
    fn has_leases(&self) -> bool {
        self.lessor != 0 || !self.leases.is_empty() || !self.removed.is_empty()
    }

    /// True if there is anything that only the third version has.
    fn has_all(&self) -> bool {
        let has_quota = self.quota != Quota::default() || !self.alarms.is_empty();
        has_quota || !self.members.is_empty() || self.users != Users::default()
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
        self.users = Users::read(from, 0)?;
        Ok(())
    }

    /// Leases, and what was removed at the last compaction.
    fn put_more(&self, out: &mut Vec<u8>) {
        put_number(out, self.lessor);
        put_number(out, self.leases.len() as u64);
        for (id, lease) in &self.leases {
            put_number(out, *id as u64);
            put_number(out, lease.ttl as u64);
        }
        put_number(out, self.removed.len() as u64);
        for (sub, key) in &self.removed {
            put_number(out, *sub as u64);
            put_bytes(out, key);
        }
    }

    fn read_more(&mut self, from: &mut Reader<'_>) -> Result<(), Damaged> {
        self.lessor = from.number()?;
        for _ in 0..from.many()? {
            let last = self.leases.last_key_value().map_or(0, |(id, _)| *id);
            let (id, ttl) = (from.at_most(i64::MAX as u64)?, from.at_most(TTL_MAX as u64)?);
            if id <= last {
                return from.wrong();
            }
            self.leases.insert(id, Lease { ttl, keys: BTreeSet::new() });
        }
        for _ in 0..from.many()? {
            let (sub, key) = (from.at_most(REVISION_MAX)?, from.bytes()?);
            if key.is_empty() || self.removed.last().is_some_and(|(last, _)| *last >= sub) {
                return from.wrong();
            }
            self.removed.push((sub, key.into()));
        }
        self.attach_all();
        Ok(())
    }
}

/// What bytes begin with, and what is between the length and the checksum, if both are right.
fn whole(bytes: &[u8]) -> Result<(Form, &[u8]), Damaged> {
    let (begin, rest) = bytes.split_first_chunk().ok_or(Damaged::Short)?;
    let forms = [Form::Plain, Form::Leases, Form::All, Form::Version];
    let form = forms.into_iter().find(|form| form.begin() == *begin).ok_or(Damaged::Version)?;
    let (length, rest) = rest.split_first_chunk().ok_or(Damaged::Short)?;
    let (inner, checksum) = rest.split_last_chunk::<CHECKSUM>().ok_or(Damaged::Short)?;
    let length = u64::from_le_bytes(*length);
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
    Ok((form, inner))
}
