//! Reads histories in the formats that testers bring.

mod chunks;
mod edn;
mod etcd;
mod fields;
mod json;
mod lines;
mod maps;
mod names;
mod order;
mod places;
mod recording;
mod sessions;
mod time;

pub use self::chunks::Unstreamed;
pub(crate) use self::chunks::stream;
pub use self::etcd::etcd_operations;
pub use self::recording::{Format, memory_for, recording};
