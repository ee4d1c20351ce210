//! Tests the Maelstrom workload simulator with real node processes written in Python.

mod buggy_nodes;

use std::path::Path;
use std::time::Duration;

use quorate_maelstrom::{
    NodeLaunchCommand, PlanGenerationOptions, RequestAndFaultPlan, RunOutcome, Verdict, Workload,
    run, shrink,
};
use quorate_seeds::size;

/// Returns the command for a script in `tests/nodes`, followed by its options.
fn node(args: &str) -> NodeLaunchCommand {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/nodes");
    let mut args = args.split(' ');
    let script = folder.join(args.next().unwrap_or_default()).display().to_string();
    let command = ["python3".into(), "-BS".into(), script]
        .into_iter()
        .chain(args.map(String::from))
        .collect();
    NodeLaunchCommand { command, log: None }
}

fn options(workload: Workload) -> PlanGenerationOptions {
    PlanGenerationOptions {
        workload,
        consistency: quorate_history::ConsistencyModel::default(),
        time: None,
        wipes: 0,
        nodes: 3,
        clients: 2,
        requests: 40,
        seed: 1,
        loss: 0.0,
        duplication: 0.0,
        partitions: 0,
        crashes: 0,
        pauses: 0,
    }
}

/// Returns the first failing run from the seed of the options up to 8.
fn failing(program: &NodeLaunchCommand, options: &PlanGenerationOptions) -> Option<RunOutcome> {
    let outcomes = (options.seed..=8).map(|seed| {
        run(program, &RequestAndFaultPlan::new(&PlanGenerationOptions { seed, ..options.clone() }))
            .expect("the nodes work")
    });
    outcomes.into_iter().find(|outcome| outcome.violation().is_some())
}

#[test]
#[ignore = "needs python3"]
fn echo_nodes_pass() {
    let program = node("echo.py");
    let outcome =
        run(&program, &RequestAndFaultPlan::new(&options(Workload::Echo))).expect("the nodes work");
    assert_eq!((outcome.verdict, outcome.answered), (Verdict::Holds, 40));
    assert!(!outcome.used_timers);
}

#[test]
#[ignore = "needs python3"]
fn same_seed_reproduces_the_messages() {
    let program = node("broadcast.py");
    let options = PlanGenerationOptions {
        loss: 0.1,
        duplication: 0.1,
        partitions: 1,
        ..options(Workload::Broadcast)
    };
    let [first, second] =
        [0, 1].map(|_| run(&program, &RequestAndFaultPlan::new(&options)).expect("the nodes work"));
    assert!(first.plan.faults() > 5, "{:?}", first.plan);
    assert_eq!(first.messages, second.messages);
    // Replaying the recorded faults, without their probabilities, gives the same messages too.
    let third = run(&program, &first.plan).expect("the nodes work");
    assert_eq!(first.messages, third.messages);
}

#[test]
#[ignore = "needs python3"]
fn broadcast_without_retries_shrinks_to_one_lost_message() {
    let program = node("broadcast.py");
    let options = PlanGenerationOptions { requests: 20, loss: 0.1, ..options(Workload::Broadcast) };
    let failed = failing(&program, &options).expect("some message is lost");
    let minimal = shrink(&program, failed, Duration::from_secs(600));
    assert_eq!((minimal.plan.faults(), minimal.plan.requests.len()), (1, 1), "{:?}", minimal.plan);
    let message = &minimal.violation().expect("it fails").message;
    assert!(message.contains("never got"), "{message}");
}

#[test]
#[ignore = "needs python3"]
fn early_replies_and_stale_reads_violate_linearizability() {
    let program = node("store.py");
    let options = options(Workload::LinKv);
    let outcome = run(&program, &RequestAndFaultPlan::new(&options)).expect("the nodes work");
    assert_eq!(outcome.verdict, Verdict::Holds);
    for bug in ["--early", "--copy"] {
        let program = node(&format!("store.py {bug}"));
        let failed = failing(&program, &options);
        assert!(failed.is_some(), "{bug} was not noticed");
    }
}

#[test]
#[ignore = "needs python3"]
fn nodes_recover_from_crashes_and_pauses() {
    let program = node("store.py");
    let options = PlanGenerationOptions { crashes: 2, pauses: 2, ..options(Workload::LinKv) };
    let [first, second] =
        [0, 1].map(|_| run(&program, &RequestAndFaultPlan::new(&options)).expect("the nodes work"));
    assert_eq!((&first.verdict, &first.messages), (&Verdict::Holds, &second.messages));
    let inits = first.messages.matches("\"init\"").count();
    assert!(inits > 3, "each node is greeted when it starts: {inits}");
    // A crash loses the state that a node kept only in memory.
    let program = node("broadcast.py");
    let options = PlanGenerationOptions { workload: Workload::Broadcast, pauses: 0, ..options };
    let outcome = run(&program, &RequestAndFaultPlan::new(&options)).expect("the nodes work");
    assert!(outcome.violation().expect("something is lost").message.contains("never got"));
}

#[test]
fn invalid_node_programs_are_diagnosed() {
    let program = |args: &str| NodeLaunchCommand {
        command: args.split(' ').map(String::from).collect(),
        log: None,
    };
    let plan = RequestAndFaultPlan::new(&options(Workload::Echo));
    for (args, expected) in [
        ("/there/is/no/node", "cannot be started"),
        ("echo hello", "printed an invalid message: hello"),
        ("true", "n0 has ended"),
        ("ls /no/such/file", "/no/such/file"),
        ("sort", "n0 does not answer `init`"),
    ] {
        let error = run(&program(args), &plan).expect_err(args).to_string();
        assert!(error.contains(expected), "{args}: {error}");
    }
}

/// Checks that a node whose gossip timer is a SIGALRM passes the broadcast workload. If the timer
/// went undetected, the final reads would precede its first gossip.
#[test]
#[ignore = "needs python3"]
fn sigalrm_timer_is_detected() {
    let few = PlanGenerationOptions { requests: 10, ..options(Workload::Broadcast) };
    assert_eq!(verdict(&node("alarm.py"), &few), Verdict::Holds);
}

fn verdict(program: &NodeLaunchCommand, options: &PlanGenerationOptions) -> Verdict {
    // For nodes with timers the recovery really passes, so it is shorter than Maelstrom's.
    let plan = RequestAndFaultPlan {
        recovery: size(1_000_000, 10_000_000),
        ..RequestAndFaultPlan::new(options)
    };
    run(program, &plan).expect("the nodes work").verdict
}

/// Returns the options of a run of `primary.py` without faults. With two clients, `--takeover`
/// would need no fault: a request overlaps the one before.
fn one_client() -> PlanGenerationOptions {
    PlanGenerationOptions { requests: size(40, 100), clients: 1, ..options(Workload::LinKv) }
}

/// The length of a run in which nodes are down for a while.
const OUTAGE_RUN: Option<Duration> = Some(Duration::from_secs(20));

fn assert_primary_bug_needs(bug: &str, faulty: PlanGenerationOptions) {
    let wrong = node(&format!("primary.py {bug}"));
    assert_eq!(verdict(&wrong, &one_client()), Verdict::Holds, "{bug} without faults");
    let failed = failing(&wrong, &faulty).expect(bug);
    let same = PlanGenerationOptions { seed: failed.plan.seed, ..faulty };
    assert_eq!(verdict(&node("primary.py"), &same), Verdict::Holds, "without {bug}");
}

#[test]
#[ignore = "needs python3"]
fn a_late_write_needs_a_crash() {
    let faulty = PlanGenerationOptions { crashes: 4, time: OUTAGE_RUN, ..one_client() };
    assert_primary_bug_needs("--late", faulty);
}

#[test]
#[ignore = "needs python3"]
fn a_second_application_needs_a_duplicate() {
    let faulty = PlanGenerationOptions { duplication: 0.5, ..one_client() };
    assert_primary_bug_needs("--twice", faulty);
}

#[test]
#[ignore = "needs python3"]
fn a_takeover_needs_a_pause() {
    let faulty = PlanGenerationOptions { pauses: 4, time: OUTAGE_RUN, ..one_client() };
    assert_primary_bug_needs("--takeover", faulty);
}

#[test]
#[ignore = "needs python3"]
fn a_wipe_loses_the_files_of_a_node() {
    let faulty = PlanGenerationOptions { wipes: 4, time: OUTAGE_RUN, ..one_client() };
    assert!(failing(&node("primary.py"), &faulty).is_some(), "the file is gone");
    assert!(!Path::new("state").exists(), "nodes write into folders of their own");
}

#[test]
#[ignore = "needs python3"]
fn nodes_with_timers_get_time_to_retransmit() {
    let program = node("broadcast.py --again");
    let options = PlanGenerationOptions { loss: 0.5, pauses: 2, ..options(Workload::Broadcast) };
    assert_eq!(verdict(&program, &options), Verdict::Holds);
}

#[test]
#[ignore = "needs python3"]
fn each_kafka_anomaly_is_reported() {
    let program = node("logs.py");
    let options = |nodes| PlanGenerationOptions { nodes, ..options(Workload::Kafka) };
    assert_eq!(verdict(&program, &options(1)), Verdict::Holds);
    for (nodes, bug, named) in [
        (2, "", "has messages"),
        (1, "--twice", "at offsets"),
        (1, "--skips", "skips message"),
        (1, "--all", "goes back"),
        (1, "--strings", "a valid `offsets`"),
        (1, "--commits", "nobody committed"),
    ] {
        let program = node(&format!("logs.py {bug}"));
        let failed = failing(&program, &options(nodes)).expect(named);
        assert!(failed.violation().is_some_and(|wrong| wrong.message.contains(named)), "{named}");
    }
}

#[test]
#[ignore = "needs python3"]
fn no_workload_holds_for_a_node_that_does_no_work() {
    let refuses = node(r#"fixed.py {"type":"error","code":11}"#);
    let empty = node(r#"fixed.py {"type":"read_ok"}"#);
    for (name, workload) in Workload::ALL {
        let options = PlanGenerationOptions { nodes: 1, ..options(workload) };
        assert!(matches!(verdict(&refuses, &options), Verdict::Inconclusive(_)), "{name}");
        assert!(matches!(verdict(&empty, &options), Verdict::Violated(_)), "{name}");
    }
}

#[test]
#[ignore = "needs python3"]
fn lost_messages_wrong_refusals_and_races_inside_a_node_are_found() {
    for (workload, requests, args, message) in [
        (Workload::Kafka, 40, "wrong.py polls-nothing", "no poll ever returns it"),
        (Workload::Kafka, 40, "wrong.py polls-three", "no poll ever returns it"),
        (Workload::LinKv, 40, "wrong.py refuses-cas", "= false"),
        (
            Workload::TxnListAppend,
            size(100, 2_000),
            "wrong.py swaps-appends",
            "before an earlier append",
        ),
        (Workload::Kafka, size(40, 200), "racy.py", "key"),
    ] {
        let options = PlanGenerationOptions { nodes: 1, requests, ..options(workload) };
        assert_eq!(verdict(&node("wrong.py none"), &options), Verdict::Holds, "{workload:?}");
        let failed = failing(&node(args), &options).expect(args);
        assert!(
            failed.violation().is_some_and(|wrong| wrong.message.contains(message)),
            "{:?}",
            failed.verdict
        );
    }
    let alone = PlanGenerationOptions { nodes: 1, clients: 1, ..options(Workload::Kafka) };
    assert_eq!(verdict(&node("racy.py"), &alone), Verdict::Holds);
}

#[test]
fn a_damaged_plan_is_refused() {
    let mut plan =
        RequestAndFaultPlan::new(&PlanGenerationOptions { crashes: 1, ..options(Workload::Echo) });
    plan.outages[0].node = 3;
    let error = run(&NodeLaunchCommand { command: vec!["true".into()], log: None }, &plan);
    assert!(error.is_err_and(|expected| expected.to_string().contains("impossible node")));
}
