//! Tests model checking of message-passing protocols: verdicts, reported bounds, exact state counts
//! and saved counterexamples.

use crate::program::{quorate, run_args, temp_folder};

const TWO_PROPOSERS: &str = "check paxos -n 3 --inputs 0,1,- --set start=all \
    --timing asynchronous --max-timeouts 0 --max-crashes 1";

#[test]
fn paxos_with_a_crash_and_a_restart_is_proved_and_says_its_bounds() {
    for (options, states) in [
        ("", "621,623"),
        (" --requests-first", "109,852"),
        (" --requests-first --no-reduction", "652,301"),
    ] {
        let result = quorate(&format!("{TWO_PROPOSERS}{options}"));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
        assert!(result.out.starts_with(&format!("proved: all {states} states")), "{}", result.out);
        let bounds = "within: 0 timeouts; 1 crash; 1 restart; any message lost, or duplicated";
        assert!(result.out.contains(bounds), "{}", result.out);
        let json = quorate(&format!("{TWO_PROPOSERS}{options} --format json")).json();
        assert_eq!(json["verdict"], "proved");
        assert_eq!(json["work"]["states"].to_string(), states.replace(',', ""));
        assert_eq!(json["bounds"][1], "1 crash", "{json:#}");
    }
}

#[test]
fn symmetry_reduction_merges_states_and_is_reported() {
    let question = "check uniform -n 4 -f 1 --inputs 1,-,-,-";
    let result = quorate(question);
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.starts_with("proved: all 682 states"), "{}", result.out);
    let names = "Interchangeable: processes p1..p3. States that differ only in these names count";
    assert!(result.out.contains(names), "{}", result.out);
    let result = quorate(&format!("{question} --no-symmetry"));
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.starts_with("proved: all 3,865 states"), "{}", result.out);
    assert!(!result.out.contains("interchangeable"), "{}", result.out);
    let json = quorate(&format!("{question} --no-symmetry --format json")).json();
    let again = json["reproduce"].as_str().unwrap_or_default();
    assert!(again.ends_with("--no-symmetry"), "{json:#}");
}

/// Model-checks Raft while it adds and then removes a fourth member, in every delivery order over
/// FIFO links.
#[test]
fn adding_and_removing_a_member_is_proved() {
    for (protocol, states) in [("raft", "8,881"), ("raft-single-server", "5,047")] {
        let result = quorate(&format!(
            "check {protocol} -n 4 -f 0 --inputs -,-,-,- --set members=3 --set change=p0:+3,p0:-3 \
             --timing asynchronous --links reliable --fifo --max-timeouts 0 --max-crashes 0 \
             --require log-agreement,election-safety,true-refusals"
        ));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
        assert!(result.out.starts_with(&format!("proved: all {states} states")), "{}", result.out);
    }
}

const MEMBERS: &str = "-n 4 --inputs -,-,-,- --set members=3 --timing asynchronous \
                       --links reliable --fifo --require log-agreement,election-safety,\
                       log-matching,leader-completeness,monotone-commit,durability,true-refusals";

/// Model-checks Raft while it adds a member and any process may crash and restart, between steps or
/// within one.
#[test]
fn adding_a_member_is_proved_with_a_crash() {
    for (protocol, states) in [("raft", "98,704"), ("raft-single-server", "57,496")] {
        let result = quorate(&format!(
            "check {protocol} {MEMBERS} -f 1 --set change=p0:+3 --max-timeouts 0 --max-crashes 1 --max-restarts 1"
        ));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
        assert!(result.out.starts_with(&format!("proved: all {states} states")), "{}", result.out);
    }
}

/// Model-checks Raft while it replaces the leader with a new member and any process may campaign. A
/// mutant that ignores the log offered with a vote violates leader completeness.
#[test]
fn replacing_the_leader_is_proved_with_an_election() {
    let question = format!(
        "check raft {MEMBERS} -f 0 --set change=p0:+3-0 --max-timeouts 1 --rounds 2 --max-crashes 0"
    );
    let result = quorate(&question);
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.starts_with("proved: all 443,855 states"), "{}", result.out);
    let result = quorate(&format!("{question} --mutant ignores-offer"));
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.starts_with("violated: leader-completeness"), "{}", result.out);
}

#[test]
fn lossy_disk_violates_paxos_agreement_in_a_replayable_run() {
    let at = temp_folder("forgets");
    let saved = at.join("run.jsonl").display().to_string();
    let result =
        quorate(&format!("{TWO_PROPOSERS} --lossy-disks --require agreement --trace {saved}"));
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.starts_with("violated: agreement"), "{}", result.out);
    let replay = run_args(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.code, 0, "{replay:#?}");
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.");
}

#[test]
fn a_traitor_cannot_split_four_and_can_block_three() {
    let result = quorate("check bracha -n 4 --inputs 1,-,-,- --set about=0 --traitor p3");
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(
        result.out.starts_with("proved") && result.out.contains("any number of lies"),
        "{result:#?}"
    );
    // Without a correct sender nothing is delivered, so every requirement is vacuous.
    let result = quorate("check bracha -n 4 --inputs -,-,-,- --set about=0 --traitor p3");
    assert_eq!(result.code, 20, "{result:#?}");
    let result = quorate("check bracha -n 3 -f 1 --inputs 1,-,- --set about=0");
    assert_eq!(result.code, 12, "{result:#?}");
    assert!(result.out.starts_with("violated: validity"), "{}", result.out);
}

const TWINS: &str = "check bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --adversary twins";

#[test]
fn two_copies_of_a_traitor_break_three_in_a_run_that_replays() {
    let at = temp_folder("twins");
    let saved = at.join("run.jsonl").display().to_string();
    let result = quorate(&format!("{TWINS} --trace {saved}"));
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.starts_with("violated: agreement"), "{}", result.out);
    for text in ["each traitor is 2 copies", "(twins)", "Another lie may still break"] {
        assert!(result.out.contains(text), "{text}: {}", result.out);
    }
    assert!(result.line("reproduce:").is_some_and(|line| line.ends_with("--adversary twins")));
    let replay = run_args(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.code, 0, "{replay:#?}");
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.");
}

/// If timed rounds run over a network without delay bounds, signatures do not compensate for late
/// messages. No order is obeyed, though, that the commander has not signed.
#[test]
fn signed_protocols_violate_ic1_without_synchrony() {
    let at = temp_folder("signed");
    let saved = at.join("run.jsonl").display().to_string();
    for (question, violated) in [
        ("sm -n 3 --timing partial", "ic1"),
        ("dolev-strong -n 3 --timing asynchronous", "ic1"),
        ("sm -n 4 -f 1 --traitor p1 --inputs 1 --links lossy --require ic1", "ic1"),
    ] {
        let timing = if question.contains("--timing") { "" } else { " --timing asynchronous" };
        let result = quorate(&format!("check {question}{timing} --trace {saved}"));
        assert_eq!(result.code, 10, "{question}: {result:#?}");
        let first = result.out.lines().next().unwrap_or_default();
        assert!(
            first.starts_with("violated") && first.contains(&format!(": {violated} (")),
            "{first}"
        );
        let replay = run_args(&["replay", &saved, "--format", "json"]);
        assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.", "{question}");
    }
}

/// Twins (two copies of one process) are a special case of Byzantine behaviour, so a search over
/// all messages that a traitor may send finds every violation that they find. The last two cases
/// run timed rounds over an asynchronous network.
#[test]
fn lie_space_finds_every_violation_that_twins_find() {
    for question in [
        "bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --set about=0 --require agreement",
        "bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --set about=0 --require totality",
        "bracha -n 3 -f 1 --inputs 1,-,- --set about=0 --require validity",
        "mmr -n 3 -f 1 --rounds 1 --inputs 0,0,0 --require termination",
        "sm -n 3 -f 1 --timing asynchronous --require ic2",
        "om -n 3 -f 1 --timing asynchronous --require ic1",
    ] {
        let result = ["twins", "messages"].map(|adversary| {
            let result =
                quorate(&format!("check {question} --faults byzantine --adversary {adversary}"));
            assert!(result.out.starts_with("violated"), "{question}, {adversary}: {result:#?}");
            result.code
        });
        assert_eq!(result[0], result[1], "{question}");
    }
}

#[test]
fn unsupported_twins_options_are_rejected() {
    for line in [
        "check paxos -n 3 --adversary twins",
        "check om -n 3 --adversary twins",
        "check bracha -n 3 --adversary twins --max-lies 2",
        "check bracha -n 3 --adversary twins --max-crashes 1",
        "check bracha -n 3 --adversary twins --undecided 5",
        "check bracha -n 3 --adversary cousins",
    ] {
        let result = quorate(line);
        assert_eq!((result.code, result.out.as_str()), (2, ""), "{line}: {result:#?}");
    }
}

#[test]
fn unsupported_search_options_are_rejected() {
    for line in [
        "check paxos --timing synchronous",
        "check paxos -n 3 --crash p0@1ms",
        "check ben-or -n 65",
        "check paxos -n 40 --max-timeouts 0",
        "check paxos -n 3 --loss 10",
        "run ben-or -n 3 --rounds 2",
        "check paxos -n 3 --max-timeouts many",
    ] {
        let result = quorate(line);
        assert_eq!((result.code, result.out.as_str()), (2, ""), "{line}: {result:#?}");
    }
    let result = quorate("check paxos -n 3 --max-timeouts 2 --budget 100ms");
    assert_eq!(result.code, 20, "{result:#?}");
    assert!(result.out.contains("stopped early"), "{}", result.out);
}

/// In this livelock every message arrives and every timer fires, but no process decides.
#[test]
fn duelling_proposers_give_a_replayable_lasso() {
    let at = temp_folder("duels");
    let saved = at.join("run.jsonl").display().to_string();
    let command = "check paxos -n 3 --require termination --timing asynchronous";
    let result = quorate(&format!("{command} --trace {saved}"));
    assert_eq!(result.code, 12, "{result:#?}");
    assert!(result.out.starts_with("violated (not promised here): termination"), "{}", result.out);
    for text in ["And so on, from", "and so on for ever, repeating from", "can repeat for ever"] {
        assert!(result.out.contains(text), "{text}: {}", result.out);
    }
    assert!(result.out.contains("with rounds higher by"), "{}", result.out);
    let replay = run_args(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.", "{replay:#?}");
}

#[test]
fn paxos_terminates_under_partial_synchrony() {
    let command =
        "check paxos -n 3 --require termination --max-timeouts 0 --max-crashes 1 --max-restarts 0";
    let result = quorate(command);
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.starts_with("proved: all 67,488 states"), "{}", result.out);
    assert!(
        result.out.contains("a pending timer is overtaken by at most 2 others"),
        "{}",
        result.out
    );
}

#[test]
fn ben_or_terminates_unless_coins_are_adversarial() {
    let command = "check ben-or -n 2 -f 0 --require termination --rounds 4";
    let result = quorate(command);
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.contains("in every fair run with probability 1"), "{}", result.out);
    let result = quorate(&format!("{command} --adversarial-coins"));
    assert_eq!(result.code, 12, "{result:#?}");
    assert!(result.out.contains("can repeat for ever"), "{}", result.out);
}

/// Constructs the bivalent run of Fischer, Lynch and Paterson (1985) for the catalogue's Paxos.
#[test]
fn a_run_is_kept_undecided_for_as_long_as_asked() {
    let command = "check paxos -n 3 --inputs 0,1,- --timing asynchronous --undecided 60";
    let result = quorate(command);
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.contains("kept undecided for 60 steps"), "{}", result.out);
    assert!(result.out.contains("From the end of the run: "), "{}", result.out);
    let same = quorate("check paxos -n 3 --inputs 1,1,1 --timing asynchronous --undecided 60");
    assert_eq!(same.code, 20, "one value can be decided, and no other: {same:#?}");
}

/// The partial-order reduction must not postpone a delivery that the receiver would ignore, because
/// delivering it early loses the message.
#[test]
fn a_message_that_comes_too_early_and_is_ignored_is_lost() {
    let command = "check fifo -n 2 -f 0 --set each=2 --inputs 1,- --mutant without-hold-back";
    for options in ["", " --no-reduction"] {
        let result = quorate(&format!("{command}{options}"));
        assert_eq!(result.code, 10, "{result:#?}");
        assert!(result.out.starts_with("violated: agreement"), "{}", result.out);
    }
}

/// The options for checking Raft's safety requirements within bounds that suit a test.
const RAFT: &str = "-n 3 -f 1 --timing asynchronous --rounds 2 --require log-agreement,\
                    election-safety,log-matching,leader-completeness,monotone-commit,durability,\
                    exactly-once,in-order --requests-first";

#[test]
fn three_processes_of_raft_are_searched_through_two_terms() {
    for (question, states) in [
        ("raft-plain --inputs 1,-,- --max-timeouts 0 --max-crashes 1 --max-restarts 1", "1,116"),
        ("raft-plain --set snapshot=1 --inputs -,-,- --max-timeouts 1 --max-crashes 0", "6,645"),
        ("raft --inputs 1,-,- --max-timeouts 1 --max-crashes 0 --links reliable --fifo", "34,972"),
        (
            "raft --inputs 0,1,- --max-timeouts 0 --max-crashes 1 --max-restarts 1 --links reliable --fifo",
            "19,181",
        ),
        (
            "raft --set witness=p2 --inputs 1,-,- --max-timeouts 1 --max-crashes 0 --links reliable --fifo",
            "18,838",
        ),
    ] {
        let result = quorate(&format!("check {question} {RAFT}"));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{question}: {result:#?}");
        let proved = format!("proved: all {states} states");
        assert!(result.out.starts_with(&proved), "{question}: {}", result.out);
        let unfired = result.out.lines().find(|line| line.starts_with("No run executed rule"));
        let installs = unfired.is_some_and(|line| !line.contains("7 install"));
        assert_eq!(installs, question.contains("snapshot"), "{question}: {unfired:?}");
    }
}

/// At boot, each Paxos process draws one of 2n timeouts. Treating all 14^7 combinations as initial
/// states would exhaust memory before any limit is checked.
#[test]
fn stateless_random_choices_at_boot_give_one_initial_state() {
    let result = quorate(
        "check paxos -n 7 --inputs -,-,-,-,-,-,- --set start=all --timing asynchronous \
         --max-timeouts 0 --max-crashes 0 --no-symmetry",
    );
    let searched = result.line("searched all").unwrap_or_default();
    assert!(searched.starts_with("1 distinct states, 1 transitions"), "{result:#?}");
}

/// The first leader of Simplex lies, and the links keep the order.
const LYING_LEADER: &str = "check simplex --traitor p0 --max-timeouts 0 --timing asynchronous \
    --links reliable --fifo --requests-first --require log-agreement";

/// A correct leader follows, and every rule fires but those for repetitions and snapshots.
#[test]
fn two_views_of_simplex_are_proved_with_a_lying_leader() {
    let result = quorate(&format!("{LYING_LEADER} --rounds 3 --max-lies 2 --inputs -,1,-,-"));
    assert!(result.out.starts_with("proved: all 654,062 states"), "{result:#?}");
    assert!(result.out.contains("No run executed rules 8, 10."), "{result:#?}");
}

/// With four lies, one voter gets another block than the one that becomes final.
#[test]
fn simplex_is_proved_within_bounds_in_which_its_mutant_forks() {
    let line = format!("{LYING_LEADER} --rounds 2 --max-lies 4 --inputs -,-,-,-");
    assert!(quorate(&line).out.starts_with("proved: all 829,914 states"));
    assert_eq!(quorate(&format!("{line} --mutant wrong-block")).code, 10);
}

/// The default search names a traitor, which a question about crashes does not have.
#[test]
fn a_protocol_against_traitors_can_be_checked_with_crashes_alone() {
    let result = quorate("check simplex --faults crash --mutant without-2 --quiet");
    assert!(result.out.starts_with("violated: termination"), "{result:#?}");
}

/// The group has no quorum until p3 is back.
#[test]
fn a_restart_can_be_scripted_beside_a_traitor() {
    let faults = "--traitor p2=silent --crash p3@6ms --restart p3@100ms --quiet";
    let result = quorate(&format!("run simplex {faults}"));
    assert!(result.out.starts_with("holds"), "{result:#?}");
    assert_eq!(quorate(&format!("run pbft {faults}")).code, 2, "it stores nothing");
}
