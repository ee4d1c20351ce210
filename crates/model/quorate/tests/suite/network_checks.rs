//! Every run on a network: verdicts with their bounds, pinned counts, runs that are saved.

use crate::program::{folder, quorate, words};

const TWO_PROPOSERS: &str = "check paxos -n 3 --inputs 0,1,- --set start=all \
    --timing asynchronous --max-timeouts 0 --max-crashes 1";

#[test]
fn paxos_with_a_crash_and_a_restart_is_proved_and_says_its_bounds() {
    for (options, states) in [
        ("", "621,623"),
        (" --requests-first", "109,852"),
        (" --requests-first --no-reduction", "652,301"),
    ] {
        let said = quorate(&format!("{TWO_PROPOSERS}{options}"));
        assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
        assert!(said.out.starts_with(&format!("proved: all {states} states")), "{}", said.out);
        let bounds = "within: 0 timers go off; 1 crash; 1 restart; any message lost, or repeated";
        assert!(said.out.contains(bounds), "{}", said.out);
        let json = quorate(&format!("{TWO_PROPOSERS}{options} --format json")).json();
        assert_eq!(json["verdict"], "proved");
        assert_eq!(json["work"]["states"].to_string(), states.replace(',', ""));
        assert_eq!(json["bounds"][1], "1 crash", "{json:#}");
    }
}

#[test]
fn states_that_differ_in_names_alone_count_as_one_and_the_verdict_says_so() {
    let question = "check uniform -n 4 -f 1 --inputs 1,-,-,-";
    let said = quorate(question);
    assert_eq!(said.code, 0, "{said:#?}");
    assert!(said.out.starts_with("proved: all 682 states"), "{}", said.out);
    let names = "Interchangeable: processes p1..p3. States that differ only in these names count";
    assert!(said.out.contains(names), "{}", said.out);
    let said = quorate(&format!("{question} --no-symmetry"));
    assert_eq!(said.code, 0, "{said:#?}");
    assert!(said.out.starts_with("proved: all 3,865 states"), "{}", said.out);
    assert!(!said.out.contains("interchangeable"), "{}", said.out);
    let json = quorate(&format!("{question} --no-symmetry --format json")).json();
    let again = json["reproduce"].as_str().unwrap_or_default();
    assert!(again.ends_with("--no-symmetry"), "{json:#}");
}

/// A fourth comes and goes: every order of deliveries, over links that keep theirs.
#[test]
fn members_that_come_and_go_are_searched_to_the_end() {
    for (protocol, states) in [("raft", "8,881"), ("raft-single-server", "5,047")] {
        let said = quorate(&format!(
            "check {protocol} -n 4 -f 0 --inputs -,-,-,- --set members=3 --set change=p0:+3,p0:-3 \
             --timing asynchronous --links reliable --fifo --max-timeouts 0 --max-crashes 0 \
             --require log-agreement,election-safety,true-refusals"
        ));
        assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
        assert!(said.out.starts_with(&format!("proved: all {states} states")), "{}", said.out);
    }
}

const MEMBERS: &str = "-n 4 --inputs -,-,-,- --set members=3 --timing asynchronous \
                       --links reliable --fifo --require log-agreement,election-safety,\
                       log-matching,leader-completeness,monotone-commit,durability,true-refusals";

/// One comes, while any process crashes and comes back, between any two steps or in one.
#[test]
fn a_member_that_comes_is_searched_with_a_crash() {
    for (protocol, states) in [("raft", "98,704"), ("raft-single-server", "57,496")] {
        let said = quorate(&format!(
            "check {protocol} {MEMBERS} -f 1 --set change=p0:+3 --max-timeouts 0 --max-crashes 1 --max-restarts 1"
        ));
        assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
        assert!(said.out.starts_with(&format!("proved: all {states} states")), "{}", said.out);
    }
}

/// One comes in place of the leader, and anybody stands for election: whoever does not lead with
/// the log that a vote brings it lacks what is committed.
#[test]
fn a_leader_that_goes_is_searched_with_an_election() {
    let question = format!(
        "check raft {MEMBERS} -f 0 --set change=p0:+3-0 --max-timeouts 1 --rounds 2 --max-crashes 0"
    );
    let said = quorate(&question);
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.starts_with("proved: all 443,855 states"), "{}", said.out);
    let said = quorate(&format!("{question} --mutant ignores-offer"));
    assert_eq!(said.code, 10, "{said:#?}");
    assert!(said.out.starts_with("violated: leader-completeness"), "{}", said.out);
}

#[test]
fn a_disk_that_forgets_breaks_paxos_in_a_run_that_replays() {
    let at = folder("forgets");
    let saved = at.join("run.jsonl").display().to_string();
    let said = quorate(&format!("{TWO_PROPOSERS} --forgetful --require agreement --trace {saved}"));
    assert_eq!(said.code, 10, "{said:#?}");
    assert!(said.out.starts_with("violated: agreement"), "{}", said.out);
    let replay = words(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.code, 0, "{replay:#?}");
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.");
}

#[test]
fn a_traitor_cannot_split_four_and_can_block_three() {
    let said = quorate("check bracha -n 4 --inputs 1,-,-,- --set about=0 --traitor p3");
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.starts_with("proved") && said.out.contains("any number of lies"), "{said:#?}");
    // Where nobody correct multicasts, nothing is delivered, and nothing was tested.
    let said = quorate("check bracha -n 4 --inputs -,-,-,- --set about=0 --traitor p3");
    assert_eq!(said.code, 20, "{said:#?}");
    let said = quorate("check bracha -n 3 -f 1 --inputs 1,-,- --set about=0");
    assert_eq!(said.code, 12, "{said:#?}");
    assert!(said.out.starts_with("violated: validity"), "{}", said.out);
}

const TWINS: &str = "check bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --liar twins";

#[test]
fn two_copies_of_a_traitor_break_three_in_a_run_that_replays() {
    let at = folder("twins");
    let saved = at.join("run.jsonl").display().to_string();
    let said = quorate(&format!("{TWINS} --trace {saved}"));
    assert_eq!(said.code, 10, "{said:#?}");
    assert!(said.out.starts_with("violated: agreement"), "{}", said.out);
    for words in ["each traitor is 2 copies", "(twins)", "Another lie may still break"] {
        assert!(said.out.contains(words), "{words}: {}", said.out);
    }
    assert!(said.line("reproduce:").is_some_and(|line| line.ends_with("--liar twins")));
    let replay = words(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.code, 0, "{replay:#?}");
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.");
    let judged = words(&["judge", &saved]);
    assert!(judged.err.contains("use quorate replay"), "{judged:#?}");
}

/// In timed rounds over a network that keeps no bounds a signature does not make up for a message
/// that comes too late; but no order is obeyed that the commander has not signed.
#[test]
fn traitors_in_signed_protocols_say_what_they_have_seen() {
    let at = folder("signed");
    let saved = at.join("run.jsonl").display().to_string();
    for (question, broken) in [
        ("sm -n 3 --timing partial", "ic1"),
        ("dolev-strong -n 3 --timing asynchronous", "ic1"),
        ("sm -n 4 -f 1 --traitor p1 --inputs 1 --links lossy --require ic1", "ic1"),
    ] {
        let timing = if question.contains("--timing") { "" } else { " --timing asynchronous" };
        let said = quorate(&format!("check {question}{timing} --trace {saved}"));
        assert_eq!(said.code, 10, "{question}: {said:#?}");
        let first = said.out.lines().next().unwrap_or_default();
        assert!(
            first.starts_with("violated") && first.contains(&format!(": {broken} (")),
            "{first}"
        );
        let replay = words(&["replay", &saved, "--format", "json"]);
        assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.", "{question}");
    }
}

/// Two copies of an honest process say nothing that some traitor does not say: who is broken by
/// twins is broken by words. The last two run timed rounds over a network that keeps no bounds.
#[test]
fn words_break_whatever_twins_break() {
    for question in [
        "bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --set about=0 --require agreement",
        "bracha -n 3 -f 1 --inputs 0,-,- --traitor p0 --set about=0 --require totality",
        "bracha -n 3 -f 1 --inputs 1,-,- --set about=0 --require validity",
        "mmr -n 3 -f 1 --rounds 1 --inputs 0,0,0 --require termination",
        "sm -n 3 -f 1 --timing asynchronous --require ic2",
        "om -n 3 -f 1 --timing asynchronous --require ic1",
    ] {
        let said = ["twins", "words"].map(|liar| {
            let said = quorate(&format!("check {question} --faults byzantine --liar {liar}"));
            assert!(said.out.starts_with("violated"), "{question}, {liar}: {said:#?}");
            said.code
        });
        assert_eq!(said[0], said[1], "{question}");
    }
}

#[test]
fn what_cannot_be_asked_of_twins_is_said() {
    for line in [
        "check paxos -n 3 --liar twins",
        "check om -n 3 --liar twins",
        "check bracha -n 3 --liar twins --max-lies 2",
        "check bracha -n 3 --liar twins --max-crashes 1",
        "check bracha -n 3 --liar twins --undecided 5",
        "check bracha -n 3 --liar cousins",
    ] {
        let said = quorate(line);
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{line}: {said:#?}");
    }
}

#[test]
fn what_a_search_cannot_ask_is_said() {
    for line in [
        "check paxos --timing synchronous",
        "check paxos -n 3 --crash p0@1ms",
        "check ben-or -n 65",
        "check paxos -n 40",
        "check paxos -n 3 --loss 10",
        "run ben-or -n 3 --rounds 2",
        "check paxos -n 3 --max-timeouts many",
    ] {
        let said = quorate(line);
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{line}: {said:#?}");
    }
    let said = quorate("check paxos -n 3 --max-timeouts 2 --budget 100ms");
    assert_eq!(said.code, 20, "{said:#?}");
    assert!(said.out.contains("stopped early"), "{}", said.out);
}

/// Every message arrives, every timer goes off, and nobody ever decides.
#[test]
fn proposers_that_duel_for_ever_are_a_loop_that_replays() {
    let at = folder("duels");
    let saved = at.join("run.jsonl").display().to_string();
    let asked = "check paxos -n 3 --require termination --timing asynchronous";
    let said = quorate(&format!("{asked} --trace {saved}"));
    assert_eq!(said.code, 12, "{said:#?}");
    assert!(said.out.starts_with("violated (not promised here): termination"), "{}", said.out);
    for words in ["from here on, again and again", "and so on for ever", "can repeat for ever"] {
        assert!(said.out.contains(words), "{words}: {}", said.out);
    }
    assert!(said.out.contains("with rounds higher by"), "{}", said.out);
    let replay = words(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.json()["notes"][0], "Replayed: every event is as it was.", "{replay:#?}");
}

#[test]
fn with_a_bound_on_time_they_decide() {
    let asked =
        "check paxos -n 3 --require termination --max-timeouts 0 --max-crashes 1 --max-restarts 0";
    let said = quorate(asked);
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.starts_with("proved: all 67,488 states"), "{}", said.out);
    assert!(said.out.contains("a pending timer is overtaken by at most 2 others"), "{}", said.out);
}

#[test]
fn local_coins_end_every_fair_run_unless_an_adversary_draws_them() {
    let asked = "check ben-or -n 2 -f 0 --require termination --rounds 4";
    let said = quorate(asked);
    assert_eq!(said.code, 0, "{said:#?}");
    assert!(said.out.contains("in every fair run with probability 1"), "{}", said.out);
    let said = quorate(&format!("{asked} --any-lots"));
    assert_eq!(said.code, 12, "{said:#?}");
    assert!(said.out.contains("can repeat for ever"), "{}", said.out);
}

/// Fischer, Lynch, Paterson 1985, as a run of the catalogue's own code.
#[test]
fn a_run_is_kept_undecided_for_as_long_as_asked() {
    let asked = "check paxos -n 3 --inputs 0,1,- --timing asynchronous --undecided 60";
    let said = quorate(asked);
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.contains("kept undecided for 60 steps"), "{}", said.out);
    assert!(said.out.contains("From the end of the run: "), "{}", said.out);
    let same = quorate("check paxos -n 3 --inputs 1,1,1 --timing asynchronous --undecided 60");
    assert_eq!(same.code, 20, "one value can be decided, and no other: {same:#?}");
}

/// Deliveries were once put off even where the message would have been ignored, and so lost.
#[test]
fn a_message_that_comes_too_early_and_is_ignored_is_lost() {
    let asked = "check fifo -n 2 -f 0 --set each=2 --inputs 1,- --mutant without-hold-back";
    for options in ["", " --no-reduction"] {
        let said = quorate(&format!("{asked}{options}"));
        assert_eq!(said.code, 10, "{said:#?}");
        assert!(said.out.starts_with("violated: agreement"), "{}", said.out);
    }
}

/// What raft must keep in any case, as far as a search of every run gets in a test.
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
        let said = quorate(&format!("check {question} {RAFT}"));
        assert_eq!((said.code, said.err.as_str()), (0, ""), "{question}: {said:#?}");
        let proved = format!("proved: all {states} states");
        assert!(said.out.starts_with(&proved), "{question}: {}", said.out);
        let silent = said.out.lines().find(|line| line.starts_with("No run executed rule"));
        let installs = silent.is_some_and(|line| !line.contains("7 install"));
        assert_eq!(installs, question.contains("snapshot"), "{question}: {silent:?}");
    }
}

/// Each process of Paxos draws one of 2n lengths for its timer when it boots. A search once began
/// with all 14^7 ways to draw them, and filled the machine before it looked at time or memory.
#[test]
fn lots_at_boot_that_change_no_state_are_one_beginning() {
    let said = quorate(
        "check paxos -n 7 --inputs -,-,-,-,-,-,- --set start=all --timing asynchronous \
         --max-timeouts 0 --max-crashes 0 --no-symmetry",
    );
    let searched = said.line("searched all").unwrap_or_default();
    assert!(searched.starts_with("1 distinct states, 1 transitions"), "{said:#?}");
}
