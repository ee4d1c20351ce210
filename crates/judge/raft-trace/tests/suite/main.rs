//! Tests of the Raft trace checker on real and simulated traces, both correct and mutated.

mod ccf;
mod etcd;
mod generic_format;
mod mutations;
mod no_false_alarms;
mod recorded;
mod simulated;
mod trace;
