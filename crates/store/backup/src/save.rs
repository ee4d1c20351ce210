//! Writes a store to a file.

use std::fs::File;
use std::io::{self, BufWriter};

use quorate_mvcc::Store;

use crate::bolt::Writer;
use crate::rows::{KEY, change_row, tables};
use crate::users::user_tables;

/// Writes a store to an empty file, without the hash at its end.
///
/// # Errors
/// If the file cannot be written.
pub fn save(to: &File, store: &Store) -> io::Result<()> {
    let mut file = Writer::new(BufWriter::new(to))?;
    let mut keys = file.bucket();
    store.each_kept(|kept| {
        let (key, value) = change_row(&kept);
        keys.put(key, value)
    })?;
    keys.end(KEY)?;
    for (name, rows) in tables(store).into_iter().chain(user_tables(store.users())) {
        let mut table = file.bucket();
        rows.into_iter().try_for_each(|(key, value)| table.put(key, value))?;
        table.end(name)?;
    }
    file.end()?;
    Ok(())
}
