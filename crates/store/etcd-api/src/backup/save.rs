//! Saves a store as an etcd-compatible bbolt database.

use std::fs::File;
use std::io::{self, BufWriter};

use quorate_mvcc::{Revision, Store};

use crate::backup::auth_buckets::user_tables;
use crate::backup::bolt::BoltWriter;
use crate::backup::bucket_rows::{KEY, change_row, revision_row, tables};
use crate::options::ClientProtection;

/// Writes `store` to an empty file as a bbolt database, without the trailing hash.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn save(to: &File, store: &Store) -> io::Result<()> {
    save_protected(to, store, ClientProtection::None)
}

/// Like [`save`], and records how the clients of the store are protected. etcd ignores that.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn save_protected(to: &File, store: &Store, protection: ClientProtection) -> io::Result<()> {
    let mut file = BoltWriter::new(BufWriter::new(to))?;
    let (mut keys, mut last) = (file.bucket(), 1);
    store.for_each_change(|change| {
        last = change.at.main;
        let (key, value) = change_row(&change);
        keys.put(key, value)
    })?;
    // etcd's tools take the revision from the last row, and mark a raised one by an empty row.
    if last < store.revision() {
        keys.put(revision_row(Revision { main: store.revision(), sub: 0 }), Vec::new())?;
    }
    keys.finish(KEY)?;
    for (name, rows) in tables(store, protection).into_iter().chain(user_tables(store.users())) {
        let mut table = file.bucket();
        rows.into_iter().try_for_each(|(key, value)| table.put(key, value))?;
        table.finish(name)?;
    }
    file.finish()?;
    Ok(())
}
