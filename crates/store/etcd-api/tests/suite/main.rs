//! The interface over a replica that is alone: with clients made of the same messages, with
//! etcdctl, and beside etcd.

mod alarms;
mod beside;
mod damaged;
#[allow(dead_code)]
#[path = "../../../mvcc/tests/suite/draw.rs"]
mod draw;
mod etcd;
mod etcdctl;
mod generated;
mod http;
mod json;
mod keys;
mod leases;
mod local;
mod locks;
mod messages;
mod options;
mod pasts;
mod peculiar;
mod range_stream;
mod raw;
mod serving;
mod snapshots;
mod tls;
mod users;
mod users_beside;
mod watches;
