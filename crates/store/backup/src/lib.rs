//! A store as a file that etcd writes and reads: what `etcdctl snapshot save` saves.
//!
//! [`save`] writes one while the store goes on changing, and [`load`] reads one of ours or etcd's.
//! [`load_from`] also reads the database of an etcd that has ended.
//! [`Hashed`] adds the SHA-256 that stands at its end.

mod bolt;
mod error;
mod hashed;
mod load;
mod rows;
mod save;
mod users;

pub use error::Error;
pub use hashed::{HASH_BYTES, Hashed};
pub use load::{Checksum, load, load_from};
pub use save::save;
