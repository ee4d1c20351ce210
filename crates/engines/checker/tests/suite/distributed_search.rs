//! Tests that a distributed search has the same findings as a single host. Hosts are threads, and
//! links are channels.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;

use quorate_checker::network::{
    CheckpointFile, CheckpointWriteResult, DistributedSearchEndpoint, NetworkQuestion,
    SearchFindings, explore, explore_distributed, read_checkpoint,
};
use quorate_checker::{SearchProgress, StopReason};
use quorate_kernel::Protocol;

use crate::models::unreplicated_register::SingleCopy;
use crate::models::{paxos, register, two_phase};

const HOSTS: usize = 3;

/// Runs `search` on all hosts over a network that fails after `messages` messages. Returns each
/// host's findings and the number of messages delivered.
fn run_on_all_hosts(
    messages: usize,
    search: impl Fn(&DistributedSearchEndpoint) -> SearchFindings + Sync,
) -> (Vec<SearchFindings>, usize) {
    let (sender, network) = channel();
    let host = |index| {
        let sender = sender.clone();
        DistributedSearchEndpoint::new(index, HOSTS, move |to, bytes| {
            drop(sender.send(Some((index, to, bytes))))
        })
    };
    let (hosts, delivered) = ((0..HOSTS).map(host).collect::<Vec<_>>(), AtomicUsize::new(0));
    let found = std::thread::scope(|scope| {
        scope.spawn(|| {
            for (from, to, bytes) in network.into_iter().map_while(|one| one).take(messages) {
                delivered.fetch_add(1, Ordering::Relaxed);
                hosts[to].receive(from, bytes);
            }
            hosts.iter().for_each(DistributedSearchEndpoint::mark_lost);
        });
        let all: Vec<_> = hosts.iter().map(|host| scope.spawn(|| search(host))).collect();
        let all: Vec<_> = all.into_iter().map(|one| one.join()).collect();
        let _ = sender.send(None);
        all.into_iter().map(|one| one.expect("no host panics")).collect()
    });
    (found, delivered.into_inner())
}

fn summary(found: &SearchFindings) -> String {
    let e = found.explored;
    let lengths: Vec<_> =
        found.counterexamples.iter().map(|one| (one.requirement, one.run.steps.len())).collect();
    let counts = (e.states, e.transitions, e.terminal_states, e.depth);
    format!(
        "{:?}",
        (found.stopped, counts, lengths, found.fired_rules, found.tested, &found.symmetry)
    )
}

fn assert_matches_single_host<P: Protocol>(question: &NetworkQuestion<'_, P>) {
    let alone = explore(question, 1, &SearchProgress::default());
    for threads in [1, 2] {
        let search = |hosts: &DistributedSearchEndpoint| {
            explore_distributed(question, (hosts, threads), &SearchProgress::default(), None, None)
        };
        for found in run_on_all_hosts(usize::MAX, search).0 {
            assert_eq!(summary(&found), summary(&alone));
        }
    }
}

#[test]
fn hosts_find_the_same_states_and_violations() {
    assert_matches_single_host(&two_phase::question(5));
    assert_matches_single_host(&NetworkQuestion { wide_fingerprints: true, ..paxos::question(&2) });
    assert_matches_single_host(&register::question::<SingleCopy>(&2, 3, false));
    let mut reduced = paxos::question(&2);
    (reduced.scope.symmetry, reduced.scope.reduce_order) = (true, true);
    assert_matches_single_host(&reduced);
}

fn checkpoint_file(name: &str, host: usize) -> CheckpointFile {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.{host}"));
    CheckpointFile { path, question: name.into() }
}

/// Model checks two-phase commit with checkpointing, stopping after `states` states if that is
/// given.
fn checkpointed_search(
    name: &str,
    resumes: bool,
    states: Option<u64>,
    hosts: &DistributedSearchEndpoint,
) -> SearchFindings {
    let (file, mut question) = (checkpoint_file(name, hosts.number()), two_phase::question(5));
    question.budget.steps_max = states;
    let checkpoint = resumes.then(|| read_checkpoint(&file).expect("it was written"));
    explore_distributed(&question, (hosts, 1), &SearchProgress::default(), Some(&file), checkpoint)
}

#[test]
fn lost_host_stops_the_search_and_leaves_a_checkpoint() {
    let (whole, messages) =
        run_on_all_hosts(usize::MAX, |hosts| checkpointed_search("lost", false, None, hosts));
    for tenths in 0..6 {
        for found in run_on_all_hosts(messages * tenths / 10, |hosts| {
            checkpointed_search("lost", false, None, hosts)
        })
        .0
        {
            assert_eq!(found.stopped, Some(StopReason::HostLost));
        }
    }
    let (resumed, _) =
        run_on_all_hosts(usize::MAX, |hosts| checkpointed_search("lost", true, None, hosts));
    assert_eq!(summary(&resumed[1]), summary(&whole[0]));
}

#[test]
fn hosts_resume_only_from_matching_checkpoints() {
    let search = |resumes, states| {
        run_on_all_hosts(usize::MAX, |hosts| checkpointed_search("parts", resumes, states, hosts)).0
    };
    assert_eq!(
        search(false, Some(1_000))[0].checkpoint_status,
        Some(CheckpointWriteResult::Written)
    );
    let file = checkpoint_file("parts", 2).path;
    let older = std::fs::read(&file).expect("it was written");
    assert_eq!(search(true, Some(4_000))[2].stopped, Some(StopReason::Time));
    let newer = std::fs::read(&file).expect("it was written");

    std::fs::write(&file, older).expect("it can be written");
    assert!(search(true, None).iter().all(|found| found.checkpoint_rejected));
    // Simulate the second host exiting just before it renamed its checkpoint.
    std::fs::write(file.with_extension("2.next"), newer).expect("it can be written");
    let alone = explore(&two_phase::question(5), 1, &SearchProgress::default());
    assert_eq!(summary(&search(true, None)[0]), summary(&alone));
}
