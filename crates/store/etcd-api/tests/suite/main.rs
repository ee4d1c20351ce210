//! Tests the etcd API over a single in-memory replica: with generated gRPC clients, with etcdctl,
//! and differentially against etcd.

mod alarms;
mod auth;
mod auth_differential;
mod authority;
mod backups;
mod differential;
mod differential_edge_cases;
mod etcd;
mod etcdctl;
mod fuzz;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/corpus.rs"]
mod fuzz_corpus;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/service.rs"]
mod fuzz_service;
mod grpc_reflection_client;
mod historical_watches;
mod http;
mod json;
mod kv_service;
mod leases;
mod listeners_and_shutdown;
mod local;
mod locks;
mod messages;
mod nesting;
mod options;
mod range_stream;
#[allow(dead_code)]
#[path = "../../../mvcc/tests/suite/request_generator.rs"]
mod request_generator;
mod snapshots;
mod tls;
mod watches;
mod web_clients;
