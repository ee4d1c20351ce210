//! Tests that a search resumed from a checkpoint has the same findings as an uninterrupted one.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use quorate_checker::network::{
    CheckpointError, CheckpointFile, CheckpointWriteResult, InitialConfig, NetworkQuestion,
    SearchFindings, SearchScope, explore_with_checkpoint, read_checkpoint,
};
use quorate_checker::{SearchProgress, StopReason};
use quorate_kernel::{Domain, Group, Links, Process, ProcessSet, Protocol, Value};
use quorate_protocols::consensus::mmr;
use quorate_seeds::size;

use crate::models::unreplicated_register::SingleCopy;
use crate::models::{named, paxos, register, two_phase};
use crate::signed_value_fixture;

/// Returns a separate checkpoint file for each test.
fn checkpoint_file(name: &str) -> CheckpointFile {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    CheckpointFile { path: folder.join(format!("{name}.kept")), question: name.into() }
}

/// Formats the findings that must not depend on interruptions.
fn summary(found: &SearchFindings) -> String {
    let e = found.explored;
    let counts = (e.states, e.transitions, e.terminal_states, e.depth, e.frontier_max);
    let rest = (
        found.fired_rules,
        found.cut_off,
        &found.absent_faults,
        found.tested,
        found.liveness_requirements,
        found.unchecked_cycles,
    );
    format!(
        "{:?} {counts:?} {rest:?} {:?} {:?}",
        found.stopped, found.counterexamples, found.symmetry
    )
}

/// Runs a search that checkpoints and resumes after every `states` states. Returns the findings and
/// the number of times that the search was started.
fn search_with_interruptions<P: Protocol>(
    question: &mut NetworkQuestion<'_, P>,
    (name, threads, states): (&str, usize, u64),
) -> (SearchFindings, u32) {
    let file = checkpoint_file(name);
    let _ = std::fs::remove_file(&file.path);
    let (mut checkpoint, mut parts, mut before) = (None, 0, 0);
    loop {
        parts += 1;
        question.budget.steps_max = Some(before + states);
        let progress = SearchProgress::default();
        let found = explore_with_checkpoint(question, threads, &progress, Some(&file), checkpoint);
        match found.checkpoint_status {
            None => return (found, parts),
            status => assert_eq!(
                (status, found.stopped),
                (Some(CheckpointWriteResult::Written), Some(StopReason::Time))
            ),
        }
        before = found.explored.states;
        checkpoint = Some(read_checkpoint(&file).expect("it was written"));
    }
}

fn assert_resumption_equivalent<P: Protocol>(
    mut question: NetworkQuestion<'_, P>,
    name: &str,
    sizes: &[u64],
) {
    let whole = explore_with_checkpoint(&question, 1, &SearchProgress::default(), None, None);
    for (states, threads) in sizes.iter().flat_map(|size| [(*size, 1), (*size, 2)]) {
        let (found, parts) = search_with_interruptions(&mut question, (name, threads, states));
        assert!(parts > 2, "{name}: it has to be stopped twice");
        if threads == 1 || whole.counterexamples.is_empty() {
            assert_eq!(
                summary(&found),
                summary(&whole),
                "{name}, {states} states, {threads} threads"
            );
        }
        let length =
            |found: &SearchFindings| found.counterexamples.first().map(|one| one.run.steps.len());
        assert_eq!(length(&found), length(&whole));
    }
}

#[test]
fn resumed_search_has_the_same_findings() {
    assert_resumption_equivalent(
        two_phase::question(size(4, 5)),
        "two-phase",
        &[1, size(400, 2_000)],
    );
    assert_resumption_equivalent(paxos::question(&2), "paxos", &[size(8_000, 200)]);
}

#[test]
fn resumed_search_finds_the_same_counterexample() {
    assert_resumption_equivalent(
        register::question::<SingleCopy>(&2, 2, false),
        "register",
        &[1, 2],
    );
}

/// Tests that a checkpoint restores the signed messages that Byzantine processes have received, on
/// which the messages that they can send depend.
#[test]
fn adversary_knowledge_survives_a_checkpoint() {
    for (recipients, own) in [([1, 2], 0), ([1, 2], 1)] {
        let config = signed_value_fixture::Config {
            recipients: recipients.map(Process).to_vec(),
            own: Value(own),
        };
        assert_resumption_equivalent(signed_value_fixture::question(&config, &[1]), "signed", &[1]);
    }
}

/// Obsolete messages are removed and verified during the search, so a checkpoint must restore that
/// state.
#[test]
fn obsolete_messages_survive_a_checkpoint() {
    let config = mmr::Config { domain: Domain::BINARY, confirm: true, delay_ticks: 10 };
    let group = Group { n: 3, f: 0 };
    let requests_for = |value: &u16| (1, vec![(0, Value(*value))]);
    for traitors in [ProcessSet::new(), [Process(2)].into_iter().collect()] {
        let question: NetworkQuestion<'_, mmr::MmrConsensus> = NetworkQuestion {
            group,
            config: &config,
            scope: SearchScope {
                reduce_order: true,
                symmetry: true,
                rounds: Some(1),
                ..SearchScope::of(Links::Reliable)
            },
            initial_configs: vec![InitialConfig {
                traitors,
                crash_stop: ProcessSet::new(),
                origin: None,
                requests: [0, 1, 1].iter().map(requests_for).collect(),
            }],
            requirements: named(&["agreement"]),
            budget: Default::default(),
            wide_fingerprints: false,
        };
        assert_resumption_equivalent(question, "mmr", &[1]);
    }
}

#[test]
fn halted_search_writes_a_checkpoint() {
    let file = checkpoint_file("told");
    let question = two_phase::question(3);
    let progress = SearchProgress::default();
    progress.halt.store(true, Ordering::Relaxed);
    let found = explore_with_checkpoint(&question, 1, &progress, Some(&file), None);
    assert_eq!(
        (found.checkpoint_status, found.stopped),
        (Some(CheckpointWriteResult::Written), Some(StopReason::Halt))
    );
    let checkpoint = read_checkpoint(&file).expect("it was written");
    let progress = SearchProgress::default();
    let found = explore_with_checkpoint(&question, 1, &progress, Some(&file), Some(checkpoint));
    assert_eq!(
        summary(&found),
        summary(&explore_with_checkpoint(&question, 1, &progress, None, None))
    );
}

#[test]
fn checkpoint_includes_spilled_states() {
    let mut question = two_phase::question(size(6, 7));
    let whole = explore_with_checkpoint(&question, 1, &SearchProgress::default(), None, None);
    question.budget.memory_bytes = whole.explored.bytes / 10 * size(25, 19);
    let (found, parts) =
        search_with_interruptions(&mut question, ("spilled", 1, size(20_000, 140_000)));
    assert!(parts > 2 && found.explored.spilled > 0, "{:?}", found.explored);
    assert_eq!(summary(&found), summary(&whole));
}

fn read_error(file: &CheckpointFile, bytes: &[u8]) -> Option<CheckpointError> {
    std::fs::write(&file.path, bytes).expect("there is room");
    read_checkpoint(file).err()
}

#[test]
fn corrupt_or_foreign_checkpoint_is_rejected() {
    let file = checkpoint_file("damaged");
    let mut question = two_phase::question(3);
    question.budget.steps_max = Some(100);
    let found =
        explore_with_checkpoint(&question, 1, &SearchProgress::default(), Some(&file), None);
    assert_eq!(found.checkpoint_status, Some(CheckpointWriteResult::Written));
    let good = std::fs::read(&file.path).expect("it was written");
    assert_eq!(read_error(&file, &good), None);
    let other = CheckpointFile { question: "another".into(), ..file.clone() };
    assert_eq!(
        read_checkpoint(&other).err(),
        Some(CheckpointError::OtherQuestion("damaged".into()))
    );
    let step = (good.len() / 400).max(1);
    for at in (0..good.len()).step_by(step).chain([good.len() - 1]) {
        let mut bad = good.clone();
        bad[at] ^= 1 << (at % 8);
        assert_eq!(read_error(&file, &bad), Some(CheckpointError::Corrupt), "byte {at}");
        assert_eq!(read_error(&file, &good[..at]), Some(CheckpointError::Corrupt), "cut at {at}");
    }
    let longer = [&good[..], &[0; 8]].concat();
    assert_eq!(read_error(&file, &longer), Some(CheckpointError::Corrupt));
    let _ = std::fs::remove_file(&file.path);
    assert!(matches!(read_checkpoint(&file), Err(CheckpointError::Unreadable(_))));
}

#[test]
fn checkpoint_with_different_interned_ids_is_rejected() {
    let file = checkpoint_file("foreign");
    let mut question = two_phase::question(3);
    question.budget.steps_max = Some(100);
    let found =
        explore_with_checkpoint(&question, 1, &SearchProgress::default(), Some(&file), None);
    assert_eq!(found.checkpoint_status, Some(CheckpointWriteResult::Written));
    let checkpoint = read_checkpoint(&file).expect("it was written");
    let other = two_phase::question(4);
    let found =
        explore_with_checkpoint(&other, 1, &SearchProgress::default(), None, Some(checkpoint));
    assert!(found.checkpoint_rejected, "four managers intern different ids than three");
}

#[test]
fn checkpoint_write_failure_is_reported() {
    let file =
        CheckpointFile { path: Path::new("/no/such/folder/file").into(), question: String::new() };
    let mut question = two_phase::question(3);
    question.budget.steps_max = Some(100);
    let found =
        explore_with_checkpoint(&question, 1, &SearchProgress::default(), Some(&file), None);
    assert_eq!(
        found.checkpoint_status,
        Some(CheckpointWriteResult::Failed(std::io::ErrorKind::NotFound))
    );
}
