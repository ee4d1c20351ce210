//! Nodes as real processes. They are written in Python.

mod mistakes;

use std::path::Path;
use std::time::Duration;

use quorate_maelstrom::{Options, Outcome, Plan, Program, Verdict, Workload, run, shrink};

/// A node of the folder `tests/nodes`, with its options.
fn node(words: &str) -> Program {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/nodes");
    let mut words = words.split(' ');
    let script = folder.join(words.next().unwrap_or_default()).display().to_string();
    let command = ["python3".into(), "-BS".into(), script]
        .into_iter()
        .chain(words.map(String::from))
        .collect();
    Program { command, log: None }
}

fn options(workload: Workload) -> Options {
    Options {
        workload,
        consistency: quorate_history::Promise::default(),
        time: None,
        wipes: 0,
        nodes: 3,
        clients: 2,
        requests: 40,
        seed: 1,
        loss: 0.0,
        twice: 0.0,
        cuts: 0,
        crashes: 0,
        pauses: 0,
    }
}

/// The first run that fails, of several seeds.
fn failing(program: &Program, options: &Options) -> Option<Outcome> {
    let outcomes = (1..=8).map(|seed| {
        run(program, &Plan::new(&Options { seed, ..options.clone() })).expect("the nodes work")
    });
    outcomes.into_iter().find(|outcome| outcome.wrong().is_some())
}

#[test]
#[ignore = "needs python3"]
fn nodes_that_echo_do_what_they_should() {
    let program = node("echo.py");
    let outcome = run(&program, &Plan::new(&options(Workload::Echo))).expect("the nodes work");
    assert_eq!((outcome.verdict, outcome.answered), (Verdict::Holds, 40));
    assert!(!outcome.used_timers);
}

#[test]
#[ignore = "needs python3"]
fn a_seed_gives_the_same_messages_again() {
    let program = node("broadcast.py");
    let options = Options { loss: 0.1, twice: 0.1, cuts: 1, ..options(Workload::Broadcast) };
    let [first, second] =
        [0, 1].map(|_| run(&program, &Plan::new(&options)).expect("the nodes work"));
    assert!(first.plan.faults() > 5, "{:?}", first.plan);
    assert_eq!(first.messages, second.messages);
    // So do the faults that there were, without the chances that led to them.
    let third = run(&program, &first.plan).expect("the nodes work");
    assert_eq!(first.messages, third.messages);
}

#[test]
#[ignore = "needs python3"]
fn one_lost_message_is_enough_for_a_broadcast_that_does_not_repeat() {
    let program = node("broadcast.py");
    let options = Options { requests: 20, loss: 0.1, ..options(Workload::Broadcast) };
    let failed = failing(&program, &options).expect("some message is lost");
    let least = shrink(&program, failed, Duration::from_secs(600));
    assert_eq!((least.plan.faults(), least.plan.requests.len()), (1, 1), "{:?}", least.plan);
    let says = &least.wrong().expect("it fails").says;
    assert!(says.contains("never got"), "{says}");
}

#[test]
#[ignore = "needs python3"]
fn a_store_is_linearizable_unless_it_answers_too_early_or_from_a_copy() {
    let program = node("store.py");
    let options = options(Workload::LinKv);
    let outcome = run(&program, &Plan::new(&options)).expect("the nodes work");
    assert_eq!(outcome.verdict, Verdict::Holds);
    for mistake in ["--early", "--copy"] {
        let program = node(&format!("store.py {mistake}"));
        let failed = failing(&program, &options);
        assert!(failed.is_some(), "{mistake} was not noticed");
    }
}

#[test]
#[ignore = "needs python3"]
fn nodes_come_back_after_a_crash_and_after_a_pause() {
    let program = node("store.py");
    let options = Options { crashes: 2, pauses: 2, ..options(Workload::LinKv) };
    let [first, second] =
        [0, 1].map(|_| run(&program, &Plan::new(&options)).expect("the nodes work"));
    assert_eq!((&first.verdict, &first.messages), (&Verdict::Holds, &second.messages));
    let greetings = first.messages.matches("\"init\"").count();
    assert!(greetings > 3, "each node is greeted when it starts: {greetings}");
    // What a node had only in its memory is gone.
    let program = node("broadcast.py");
    let options = Options { workload: Workload::Broadcast, pauses: 0, ..options };
    let outcome = run(&program, &Plan::new(&options)).expect("the nodes work");
    assert!(outcome.wrong().expect("something is lost").says.contains("never got"));
}

#[test]
fn what_is_no_node_is_named() {
    let program =
        |words: &str| Program { command: words.split(' ').map(String::from).collect(), log: None };
    let plan = Plan::new(&options(Workload::Echo));
    for (words, why) in [
        ("/there/is/no/node", "cannot be started"),
        ("echo hello", "prints what is no message: hello"),
        ("true", "n0 has ended"),
        ("ls /no/such/file", "/no/such/file"),
        ("sort", "n0 does not answer `init`"),
    ] {
        let said = run(&program(words), &plan).expect_err(words).to_string();
        assert!(said.contains(why), "{words}: {said}");
    }
}

/// Its timer was once not seen, so that the final reads came before its first gossip.
#[test]
#[ignore = "needs python3"]
fn a_node_that_gossips_by_an_alarm_is_waited_for() {
    let few = Options { requests: 10, ..options(Workload::Broadcast) };
    assert_eq!(verdict(&node("alarm.py"), &few), Verdict::Holds);
}

fn verdict(program: &Program, options: &Options) -> Verdict {
    run(program, &Plan::new(options)).expect("the nodes work").verdict
}

#[test]
#[ignore = "needs python3"]
fn each_mistake_of_a_primary_needs_its_fault() {
    let right = node("primary.py");
    // With two clients, `--takeover` needs no fault: a request overlaps the one before.
    let calm = Options { requests: 100, clients: 1, ..options(Workload::LinKv) };
    let time = Some(Duration::from_secs(20));
    for (mistake, faulty) in [
        ("--late", Options { crashes: 4, time, ..calm.clone() }),
        ("--twice", Options { twice: 0.5, ..calm.clone() }),
        ("--takeover", Options { pauses: 4, time, ..calm.clone() }),
    ] {
        let wrong = node(&format!("primary.py {mistake}"));
        assert_eq!(verdict(&wrong, &calm), Verdict::Holds, "{mistake} without faults");
        let failed = failing(&wrong, &faulty).expect(mistake);
        let same = Options { seed: failed.plan.seed, ..faulty };
        assert_eq!(verdict(&right, &same), Verdict::Holds, "without {mistake}");
    }
    assert!(failing(&right, &Options { wipes: 4, time, ..calm }).is_some(), "the file is gone");
    assert!(!Path::new("state").exists(), "nodes write into folders of their own");
}

#[test]
#[ignore = "needs python3"]
fn nodes_with_timers_get_the_time_to_repeat_what_was_lost() {
    let program = node("broadcast.py --again");
    let options = Options { loss: 0.5, pauses: 2, ..options(Workload::Broadcast) };
    assert_eq!(verdict(&program, &options), Verdict::Holds);
}

#[test]
#[ignore = "needs python3"]
fn each_anomaly_of_logs_is_named() {
    let program = node("logs.py");
    let options = |nodes| Options { nodes, ..options(Workload::Kafka) };
    assert_eq!(verdict(&program, &options(1)), Verdict::Holds);
    for (nodes, mistake, named) in [
        (2, "", "has messages"),
        (1, "--twice", "at offsets"),
        (1, "--skips", "skips message"),
        (1, "--all", "goes back"),
        (1, "--commits", "nobody committed"),
    ] {
        let program = node(&format!("logs.py {mistake}"));
        let failed = failing(&program, &options(nodes)).expect(named);
        assert!(failed.wrong().is_some_and(|wrong| wrong.says.contains(named)), "{named}");
    }
}

#[test]
#[ignore = "needs python3"]
fn no_workload_holds_for_a_node_that_does_no_work() {
    let refuses = node(r#"fixed.py {"type":"error","code":11}"#);
    let empty = node(r#"fixed.py {"type":"read_ok"}"#);
    for (name, workload) in Workload::ALL {
        let options = Options { nodes: 1, ..options(workload) };
        assert!(matches!(verdict(&refuses, &options), Verdict::Inconclusive(_)), "{name}");
        assert!(matches!(verdict(&empty, &options), Verdict::Violated(_)), "{name}");
    }
}

#[test]
#[ignore = "needs python3"]
fn lost_messages_wrong_refusals_and_races_inside_a_node_are_found() {
    for (workload, requests, words, says) in [
        (Workload::Kafka, 40, "wrong.py polls-nothing", "no poll ever returns it"),
        (Workload::Kafka, 40, "wrong.py polls-three", "no poll ever returns it"),
        (Workload::LinKv, 40, "wrong.py refuses-cas", "= false"),
        (Workload::TxnListAppend, 2_000, "wrong.py swaps-appends", "before an earlier append"),
        (Workload::Kafka, 200, "racy.py", "key"),
    ] {
        let options = Options { nodes: 1, requests, ..options(workload) };
        assert_eq!(verdict(&node("wrong.py none"), &options), Verdict::Holds, "{workload:?}");
        let failed = failing(&node(words), &options).expect(words);
        assert!(
            failed.wrong().is_some_and(|wrong| wrong.says.contains(says)),
            "{:?}",
            failed.verdict
        );
    }
    let alone = Options { nodes: 1, clients: 1, ..options(Workload::Kafka) };
    assert_eq!(verdict(&node("racy.py"), &alone), Verdict::Holds);
}

#[test]
fn a_damaged_plan_is_refused() {
    let mut plan = Plan::new(&Options { crashes: 1, ..options(Workload::Echo) });
    plan.outages[0].node = 3;
    let said = run(&Program { command: vec!["true".into()], log: None }, &plan);
    assert!(said.is_err_and(|why| why.to_string().contains("impossible node")));
}
