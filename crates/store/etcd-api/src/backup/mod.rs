//! Saves and loads a store in etcd's snapshot format, the bbolt file that `etcdctl snapshot save`
//! writes.
//!
//! [`save`] writes a snapshot without its trailing SHA-256, which [`SnapshotHasher`] computes. It
//! can save a clone while the store keeps changing. [`load`] reads a snapshot written by this crate
//! or by etcd. [`load_from`] also reads the database of a stopped etcd.
//!
//! ```
//! use quorate_etcd_api::backup::{load_from, save};
//! use quorate_mvcc::Store;
//!
//! let file = tempfile::NamedTempFile::new()?;
//! save(file.as_file(), &Store::default())?;
//! let (store, _checksum) = load_from(file.path(), false, &Store::default())?;
//! assert_eq!(store.revision(), 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod auth_buckets;
mod bolt;
mod bucket_rows;
mod error;
mod load;
mod save;
mod snapshot_hasher;

pub use error::Error;
pub use load::{ChecksumStatus, load, load_from};
pub use save::save;
pub use snapshot_hasher::{HASH_BYTES, SnapshotHasher};
