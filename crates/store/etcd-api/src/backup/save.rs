//! Saves a store as an etcd-compatible bbolt database.

use std::fs::File;
use std::io::{self, BufWriter};

use quorate_mvcc::Store;

use crate::backup::auth_buckets::user_tables;
use crate::backup::bolt::BoltWriter;
use crate::backup::bucket_rows::{KEY, change_row, tables};

/// Writes `store` to an empty file as a bbolt database, without the trailing hash.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn save(to: &File, store: &Store) -> io::Result<()> {
    let mut file = BoltWriter::new(BufWriter::new(to))?;
    let mut keys = file.bucket();
    store.for_each_change(|change| {
        let (key, value) = change_row(&change);
        keys.put(key, value)
    })?;
    keys.finish(KEY)?;
    for (name, rows) in tables(store).into_iter().chain(user_tables(store.users())) {
        let mut table = file.bucket();
        rows.into_iter().try_for_each(|(key, value)| table.put(key, value))?;
        table.finish(name)?;
    }
    file.finish()?;
    Ok(())
}
