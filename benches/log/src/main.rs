//! Benchmarks replicated logs with three processes on one thread, without network or disk:
//! `bench-log SYSTEM BATCH BYTES`.
//!
//! The leader gets BATCH commands at a time, and the next batch once it has applied them. Every
//! system compacts its log at the same interval.

use std::process::ExitCode;
use std::time::Duration;

use cpu_time::ProcessTime;
use quorate_protocols::log::multi_paxos::MultiPaxos;
use quorate_protocols::log::raft::Raft;

mod bytes;
mod omni;
mod ours;
mod tikv;

use bytes::Bytes;
use ours::Ours;

/// The names of the systems that can be measured.
const SYSTEMS: &str = "quorate, quorate-raft, omnipaxos, omnipaxos-blind, raft, raft-late";
/// The total number of commands.
const COMMANDS: u64 = 192_000;
/// The number of commands between log compactions.
const COMPACT_EVERY: u64 = 4_096;

/// A three-process replicated log under measurement.
trait BenchedLog<const N: usize> {
    /// Creates three processes, of which the first is about to become the leader.
    fn open(batch: u64) -> Self;
    /// Gives the leader a command.
    fn propose(&mut self, payload: Bytes<N>);
    /// Lets a process apply its committed commands and send its messages, which their receivers
    /// handle at once.
    fn turn(&mut self, process: usize);
    /// Makes the leader announce its commit index, if it does not do so by itself.
    fn broadcast_commit(&mut self) {}
    /// Returns the number of commands that a process has applied, and the last of them.
    fn applied(&self, process: usize) -> (u64, Bytes<N>);
    /// Returns the number of messages delivered.
    fn messages(&self) -> u64;
}

/// Runs the processes until the leader has applied `applied` commands or no more messages are sent.
fn run_until_applied<const N: usize>(log: &mut impl BenchedLog<N>, applied: u64) {
    loop {
        let before = log.messages();
        log.turn(0);
        if log.applied(0).0 >= applied {
            return;
        }
        // Both followers respond, although one would complete the quorum.
        log.turn(1);
        log.turn(2);
        if log.applied(0).0 >= applied || log.messages() == before {
            return;
        }
    }
}

fn measure<const N: usize, L: BenchedLog<N>>(batch: u64) -> (Duration, u64) {
    let mut log = L::open(batch);
    run_until_applied(&mut log, u64::MAX);
    let before = log.messages();
    let start = ProcessTime::now();
    for round in 0..COMMANDS / batch {
        for at in 0..batch {
            log.propose(Bytes::of(round * batch + at));
        }
        run_until_applied(&mut log, (round + 1) * batch);
    }
    run_until_applied(&mut log, u64::MAX);
    log.broadcast_commit();
    run_until_applied(&mut log, u64::MAX);
    let time = start.elapsed();
    let all = COMMANDS / batch * batch;
    for process in 0..3 {
        assert_eq!(log.applied(process), (all, Bytes::of(all - 1)), "all is applied, in order");
    }
    (time, log.messages() - before)
}

fn system<const N: usize>(name: &str, batch: u64) -> Option<(Duration, u64)> {
    match name {
        "quorate" => Some(measure::<N, Ours<N, MultiPaxos<Bytes<N>>>>(batch)),
        "quorate-raft" => Some(measure::<N, Ours<N, Raft<Bytes<N>>>>(batch)),
        "raft" => Some(measure::<N, tikv::Tikv<N, true>>(batch)),
        // The commit index is piggybacked on the next entries.
        "raft-late" => Some(measure::<N, tikv::Tikv<N, false>>(batch)),
        "omnipaxos" => Some(measure::<N, omni::Omni<N, true>>(batch)),
        // The decided entries are never read.
        "omnipaxos-blind" => Some(measure::<N, omni::Omni<N, false>>(batch)),
        _ => None,
    }
}

/// Makes the allocator keep the memory that compaction frees, as in a long-running program: after a
/// large block is freed, glibc returns no smaller ones to the system.
fn warm_up_allocator() {
    drop(std::hint::black_box(vec![0u8; 16 << 20]));
}

fn main() -> ExitCode {
    warm_up_allocator();
    let args: Vec<String> = std::env::args().skip(1).collect();
    let measured = match &args[..] {
        [name, batch, bytes] => match (batch.parse(), &bytes[..]) {
            (Ok(batch @ 1..=COMMANDS), "8") => system::<8>(name, batch),
            (Ok(batch @ 1..=COMMANDS), "64") => system::<64>(name, batch),
            (Ok(batch @ 1..=COMMANDS), "256") => system::<256>(name, batch),
            _ => None,
        },
        _ => None,
    };
    let Some((time, messages)) = measured else {
        eprintln!("bench-log SYSTEM BATCH 8|64|256; SYSTEM is one of {SYSTEMS}");
        return ExitCode::from(2);
    };
    let each = time.as_nanos() as f64 / COMMANDS as f64;
    println!("log-{}x{} {} {each:.1} {messages}", args[1], args[2], args[0]);
    ExitCode::SUCCESS
}
