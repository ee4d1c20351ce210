//! Logs of real and simulated systems: correct ones, and the same with small damage.

mod ccf;
mod correct;
mod damage;
mod etcd;
mod plain;
mod recorded;
mod simulated;
mod trace;
