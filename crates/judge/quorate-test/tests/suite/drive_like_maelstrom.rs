//! Nodes that Maelstrom fails do not pass `drive`, and the other way round.

use crate::program::temp_folder;
use crate::support::{assert_says, read, run_alone, run_in};

#[test]
#[ignore = "needs python3"]
fn a_counter_that_stays_stale_is_violated() {
    let output = run_alone(
        "drive -w g-counter -n 3 --requests 30 --runs 5 --budget 0s -- NODE stale-counter",
    );
    assert_says(&output, 10, "in the end, but the sum is");
}

#[test]
#[ignore = "needs python3"]
fn a_final_read_is_made_once() {
    let folder = temp_folder("once");
    let line = "drive -w g-set -n 1 --requests 9 --budget 0s --history history -- NODE second-try";
    let output = run_in(&folder, line);
    let history = read(folder.join("history"));
    assert_eq!(history.matches("final?").count(), 2, "an invocation and a reply: {history}");
    assert_says(&output, 10, "never got");
}

#[test]
#[ignore = "needs python3"]
fn only_a_write_that_changes_seq_kv_is_a_barrier() {
    let drive = |value| {
        run_alone(&format!(
            "drive -w lin-kv -n 3 --requests 40 --budget 0s -- NODE barrier {value}"
        ))
    };
    assert_says(&drive("same"), 10, "violated");
    assert_says(&drive("new"), 0, "holds");
}

#[test]
#[ignore = "needs python3"]
fn the_other_services_behave_as_in_maelstrom() {
    assert_says(&run_alone("drive -w echo -n 1 --requests 1 -- NODE services"), 0, "holds");
}

#[test]
#[ignore = "needs python3"]
fn a_reply_has_only_the_fields_of_its_schema() {
    let drive =
        |fields| run_alone(&format!("drive -w echo -n 1 --requests 1 -- NODE echo '{fields}'"));
    assert_says(&drive(r#"{"served":true}"#), 10, "`echo_ok` has no field `served`");
    assert_says(&drive(r#"{"msg_id":null}"#), 10, "`msg_id` must be an integer");
    assert_says(&drive(r#"{"msg_id":7}"#), 0, "holds");
    assert_says(&drive(r#"{"type":"error","code":11,"more":1}"#), 20, "no request succeeded");
}

#[test]
#[ignore = "needs python3"]
fn an_echo_must_be_answered() {
    let output = run_alone("drive -w echo -n 1 --requests 3 --budget 0s -- NODE refuses-one-echo");
    assert_says(&output, 10, "answers \"Please echo 1\" with an error");
}

#[test]
#[ignore = "needs python3"]
fn a_client_waits_longer_than_a_second() {
    assert_says(&run_alone("drive -w echo -n 1 --requests 1 -- NODE slow-echo 1.1"), 0, "holds");
}

#[test]
fn a_message_names_its_sender_and_has_no_other_fields() {
    for (message, rule) in [
        (r#"{"dest":"c0","body":{}}"#, "a message has `src`"),
        (r#"{"src":"","dest":"c0","body":{}}"#, "is not the `node_id`"),
        (r#"{"src":"n0","dest":"c0","body":{},"sent":1}"#, "only an integer `id`"),
    ] {
        assert_says(&run_alone(&format!("drive -w echo -n 1 -- echo '{message}'")), 3, rule);
    }
}

#[test]
fn repeatable_read_is_refused_with_both_meanings() {
    let output = run_alone("drive -w txn-list-append --consistency repeatable-read -- true");
    assert_says(&output, 2, "--consistency serializable");
    assert_says(&output, 2, "--consistency snapshot-isolation");
}

#[test]
#[ignore = "needs python3"]
fn a_register_begins_with_null_or_0() {
    // With this seed, the keys 0, 1 and 2 are read before they are written.
    let options = "-w txn-rw-register -n 1 --requests 20 --budget 0s --seed 26";
    let drive = |first| run_alone(&format!("drive {options} -- NODE registers {first}"));
    assert_says(&drive("null"), 0, "holds");
    assert_says(&drive("0"), 0, "holds");
    assert_says(&drive("0 null"), 0, "holds");
    for first in ["-777", "0 null -777"] {
        assert_says(&drive(first), 10, "-777");
    }
    assert_says(&drive("0.0"), 10, "only integers");
}

#[test]
#[ignore = "needs python3"]
fn an_integer_keeps_all_its_digits() {
    let output = run_alone("drive -w unique-ids -n 2 --requests 10 --budget 0s -- NODE big-ids");
    assert_says(&output, 0, "holds");
}
