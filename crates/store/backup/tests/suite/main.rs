//! The suite of this crate. What etcd makes of these files is in the suite of `quorate-etcd-api`.

#[path = "../../../mvcc/tests/suite/draw.rs"]
#[expect(dead_code, reason = "the suite of the store uses the rest")]
mod draw;
mod files;
