//! Saves and loads a store in etcd's snapshot format, the bbolt file that `etcdctl snapshot save`
//! writes.
//!
//! [`save`] writes a snapshot without its trailing SHA-256, which [`SnapshotHasher`] computes. It
//! can save a clone while the store keeps changing. [`load`] reads a snapshot written by this crate
//! or by etcd. [`load_from`] also reads the database of a stopped etcd.
//!
//! ```
//! use quorate_etcd_api::backup::{SkippedChecks, load_from, save};
//! use quorate_mvcc::Store;
//!
//! let file = tempfile::NamedTempFile::new()?;
//! save(file.as_file(), &Store::default())?;
//! let skipped = SkippedChecks { hash: true, etcd_log: false };
//! let (database, _integrity) = load_from(file.path(), skipped, &Store::default())?;
//! assert_eq!(database.store.revision(), 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod auth_buckets;
mod bolt;
mod bucket_rows;
mod error;
mod etcd_log;
mod load;
mod save;
mod snapshot_hasher;

pub use bolt::begins_database;
pub use error::Error;
pub use load::{Database, Integrity, SkippedChecks, load, load_from, load_like};
pub use save::{save, save_protected};
pub use snapshot_hasher::{HASH_BYTES, SnapshotHasher};
