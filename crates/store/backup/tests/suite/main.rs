//! Tests of the backup format. Compatibility with a real etcd is tested in `quorate-etcd-api`.

#[path = "../../../mvcc/tests/suite/request_generator.rs"]
#[expect(dead_code, reason = "the suite of the store uses the rest")]
mod request_generator;
mod round_trip;
