//! Tests `quorate sweep` and timed runs: verdicts, sharding and merging, and saving and replaying
//! runs.

use crate::program::{assert_rejected, file_names, quorate, run_args, temp_folder};

#[test]
fn a_sweep_inside_the_bound_finds_nothing_and_says_that_it_is_no_proof() {
    let result = quorate("sweep paxos -n 3 --runs 2000");
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.starts_with("no-violation in 2,000 runs (not a proof)"), "{}", result.out);
    for text in ["rounds", "messages", "crash in a step", "restart"] {
        assert!(result.out.contains(text), "{text}: {}", result.out);
    }
    let json = quorate("sweep paxos -n 3 --runs 2000 --format json").json();
    assert_eq!(json["verdict"], "no-violation");
    assert_eq!(json["work"]["runs"], 2000);
    assert!(json["sweep"]["crashes"].as_u64() > Some(1000), "{json:#}");
    assert!(json["rules"].as_array().expect("rules").iter().all(|rule| rule["fired"] == true));
}

/// Multi-Paxos and Raft still satisfy their requirements when a log slot holds a batch of commands
/// and the leader waits to fill it.
#[test]
fn batching_preserves_the_claims() {
    for options in ["batch=3 --set each=4", "batch=8 --set each=20 --set window=1"] {
        for protocol in ["multi-paxos", "raft"] {
            let result = quorate(&format!("sweep {protocol} -n 3 --runs 1000 --set {options}"));
            assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
        }
    }
}

#[test]
fn lossy_disk_violation_is_found_minimised_and_replayed() {
    let at = temp_folder("forgetful");
    let saved = at.join("run.jsonl").display().to_string();
    let picture = at.join("run.svg").display().to_string();
    let line = format!(
        "sweep paxos -n 3 --lossy-disks --require agreement --trace {saved} --svg {picture}"
    );
    let result = quorate(&line);
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.starts_with("violated: "), "{}", result.out);
    assert_eq!(result.line("this run:"), Some(format!("quorate replay {saved}").as_str()));
    let replay = run_args(&["replay", &saved, "--format", "json"]);
    assert_eq!(replay.code, 0, "{replay:#?}");
    let json = replay.json();
    assert_eq!(json["verdict"], "violated");
    assert_eq!(json["notes"][0], "Replayed: every event is as it was.");
    let forgets = std::fs::read_to_string(&saved).expect("the trace is there");
    assert!(forgets.contains("\"forgotten\""), "the disk forgets in the run that is left");
    assert_eq!(quorate(&format!("{line} --expect violated")).code, 0);
}

#[test]
fn shards_merge_to_the_full_sweep_and_results_resume() {
    let at = temp_folder("shards");
    let path = |name: &str| at.join(name).display().to_string();
    let run = |options: &str| {
        let result = quorate(&format!("sweep ben-or -n 3 --format json {options}"));
        assert_eq!(result.code, 0, "{result:#?}");
        result.json()["sweep"].clone()
    };
    let whole = run("--runs 900");
    let (one, two, three) = (path("1"), path("2"), path("3"));
    for (k, file) in [(1, &one), (2, &two), (3, &three)] {
        run(&format!("--runs 900 --shard {k}/3 --results {file}"));
    }
    let merged = run(&format!("--merge {three} {one} {two}"));
    for key in ["rounds", "messages", "ms", "crashes", "events", "met", "undone", "violations"] {
        assert_eq!(merged[key], whole[key], "{key}");
    }
    let results_path = path("kept");
    run(&format!("--runs 400 --results {results_path}"));
    let more = run(&format!("--runs 900 --results {results_path}"));
    for key in ["rounds", "messages", "ms", "crashes", "events", "met"] {
        assert_eq!(more[key], whole[key], "{key}");
    }
    let left = file_names(&at);
    assert_eq!(left, ["1", "2", "3", "kept"], "nothing half-written is left");
}

/// Simulates a batch scheduler that runs the four shards of a sweep's seed range: one twice, and
/// one only after a first merge. The merge must name the missing shard and count the repeated one
/// once.
#[test]
fn a_lost_task_is_named_and_a_repeated_one_counts_once() {
    let at = temp_folder("tasks");
    let file = |name: &str| at.join(name).display().to_string();
    let task = |k: u8, name: &str| {
        let part = format!("--runs 400 --shard {k}/4 --results {}", file(name));
        quorate(&format!("sweep ben-or -n 3 {part}"))
    };
    let merge = |names: &[&str]| {
        let files: Vec<String> = names.iter().map(|name| file(name)).collect();
        quorate(&format!("sweep ben-or -n 3 --merge {}", files.join(" ")))
    };
    for (k, name) in [(1, "one"), (2, "two"), (2, "again"), (4, "four")] {
        assert_eq!(task(k, name).code, 0);
    }
    let incomplete = merge(&["one", "two", "again", "four"]);
    assert_eq!(incomplete.code, 20, "{incomplete:#?}");
    assert!(incomplete.out.starts_with("inconclusive"), "{}", incomplete.out);
    assert!(
        incomplete.out.contains("Seeds 201 to 300 are missing: run part 3/4"),
        "{}",
        incomplete.out
    );
    assert!(incomplete.out.contains("they count once"), "{}", incomplete.out);
    assert_eq!(task(3, "three").code, 0);
    let whole = merge(&["one", "two", "three", "four"]);
    assert_eq!(whole.code, 0, "{whole:#?}");
    assert!(whole.out.starts_with("no-violation in 400 runs"), "{}", whole.out);
}

/// Merging the results of a sweep's shards (ranges of seeds) shows the same minimised
/// counterexample as the unsharded sweep.
#[test]
fn merged_shards_show_the_same_counterexample() {
    let at = temp_folder("broken");
    let line = "sweep paxos -n 3 --lossy-disks --require agreement";
    let whole = quorate(&format!("{line} --runs 5000"));
    assert_eq!(whole.code, 10, "{whole:#?}");
    let files: Vec<String> = (1..=2)
        .map(|k| {
            let file = at.join(k.to_string()).display().to_string();
            quorate(&format!("{line} --runs 5000 --shard {k}/2 --results {file}"));
            file
        })
        .collect();
    let merged = quorate(&format!("{line} --merge {}", files.join(" ")));
    assert_eq!(merged.code, 10, "{merged:#?}");
    assert_eq!(merged.line("this run:"), whole.line("this run:"));
}

#[test]
fn results_of_another_sweep_are_refused() {
    let at = temp_folder("others");
    let results_path = at.join("kept").display().to_string();
    quorate(&format!("sweep ben-or -n 3 --runs 100 --results {results_path}"));
    assert_rejected(
        &quorate(&format!("sweep ben-or -n 5 --runs 100 --results {results_path}")),
        3,
        "another n",
    );
    assert_rejected(
        &quorate(&format!("sweep paxos -n 3 --merge {results_path}")),
        3,
        "another protocol",
    );
    let half = at.join("half").display().to_string();
    quorate(&format!("sweep ben-or -n 3 --runs 100 --shard 1/2 --results {half}"));
    assert_rejected(
        &quorate(&format!("sweep ben-or -n 3 --merge {results_path} {half}")),
        3,
        "shared seeds",
    );
    std::fs::write(&results_path, "{}").expect("the file can be written");
    assert_rejected(
        &quorate(&format!("sweep ben-or -n 3 --runs 100 --results {results_path}")),
        3,
        "damaged",
    );
}

#[test]
fn threads_and_determinism_checks_change_no_result() {
    let line = "sweep mmr -n 4 --runs 300 --format json";
    let counted = |options: &str| {
        let mut sweep = quorate(&format!("{line} {options}")).json()["sweep"].clone();
        sweep["seconds"] = 0.into();
        sweep["threads"] = 0.into();
        sweep
    };
    let plain = counted("--threads 1");
    assert_eq!(plain, counted("--threads 2"));
    assert_eq!(plain, counted("--check-determinism"));
}

/// Arguments of `quorate run` for runs in simulated time that together cover every kind of fault.
const RUNS: &[&str] = &[
    "paxos -n 3",
    "paxos -n 5 --crash p1@12ms --restart p1@40ms --set start=all --seed 3",
    "paxos -n 3 --timing partial --loss 20 --duplicate 10",
    "paxos -n 3 --partition p0|p1,p2@5ms..80ms --set learn=all",
    "paxos -n 3 --pause p0@1ms..40ms --clock p1@2ms+9ms --clock p2@0ms*1.5",
    "paxos -n 3 --flip p1@6ms:p0#3 --flip p0@7ms#2",
    "multi-paxos -n 3 --crash p0@30ms --restart p0@90ms --set each=2",
    "multi-paxos -n 3 --crash p2@40ms --set each=6 --set batch=4",
    "raft -n 3 --crash p0@30ms --restart p0@90ms --set each=2 --set reads=index",
    "raft-plain -n 3 --partition p0|p1,p2@10ms..200ms --set each=6",
    "raft -n 5 -f 1 --set members=3 --set change=drawn --set snapshot=2 --seed 7",
    "raft -n 3 --set witness=p2 --crash p0@30ms --restart p0@90ms --set snapshot=2",
    "bracha -n 4 -f 1 --traitor p3=random",
    "bracha -n 4 -f 1 --traitor p0=equivocate --inputs 1,-,-,-",
    "mmr -n 4 -f 1 --traitor p1=silent",
    "ben-or -n 3 --timing asynchronous --seed 5",
    "heartbeat -n 3 --crash p2@45ms --until 300ms",
    "causal -n 3 --fifo",
    "uniform -n 3 --crash p0@0ms:p1 --links lossy",
    "consensus-order -n 3",
    "flood-set -n 3 --timing partial",
    "om -n 4 --traitor p2=flip --links reliable",
    "two-generals --message p0>p1#0=lost --links lossy",
    "paxos --omit p0>p1#0",
    "paxos --omit-receive p2>p0#0",
    "paxos --faulty p2",
    "bracha --lie p0>p1#0= --lie p0>p2#1=",
    "om --inputs attack --lie p1>p2#0=retreat",
];

#[test]
fn scripted_faults_replace_random_faults_of_their_kind() {
    let swept = |line: &str| quorate(&format!("{line} --runs 200 --format json")).json();
    let crashed = swept("sweep paxos --crash p1@10ms");
    assert_eq!(crashed["sweep"]["crashes"], 200, "{crashed:#}");
    assert_eq!(crashed["sweep"]["restarts"], 0, "{crashed:#}");
    let lossless =
        swept("sweep ben-or --links lossy --loss 0 --faults none --partition 'p0>p1@0ms..1us'");
    assert_eq!(lossless["sweep"]["lost"], 0, "{lossless:#}");
    let duel = format!("{}/../../scenarios/paxos-duel.toml", env!("CARGO_MANIFEST_DIR"));
    let duel = swept(&format!("sweep {duel} --keep-going"));
    assert_eq!(duel["sweep"]["violations"][0]["name"], "termination", "{duel:#}");
    assert_eq!(duel["reproduce"].as_str().map(|line| line.contains("--request")), Some(true));
}

#[test]
fn scripted_lie_must_be_in_the_lie_space() {
    let lie = |value: &str| run_args(&["run", "bracha", "--lie", &format!("p0>p1#0={value}")]);
    let result = lie("init p0#1 = 1");
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.contains("traitor"), "{}", result.out);
    for (value, hint) in [("init", "it can say init p0#1 = 0"), ("p0#1", "cannot say")] {
        let result = lie(value);
        assert_rejected(&result, 2, value);
        assert!(result.err.contains(hint), "{}", result.err);
    }
}

#[test]
fn truncated_run_leaves_liveness_inconclusive() {
    let result = quorate("run paxos --until 5ms --format json");
    assert_eq!(result.code, 20, "{result:#?}");
    let json = result.json();
    assert_eq!(json["verdict"], "inconclusive");
    for requirement in json["requirements"].as_array().expect("requirements are a list") {
        let open = requirement["name"] == "termination";
        assert_eq!(requirement["verdict"], if open { "inconclusive" } else { "holds" });
    }
    let text = quorate("run paxos --until 5ms").out;
    assert!(text.contains("The run stopped at 5 ms.") && text.contains("reproduce: "), "{text}");
    assert_eq!(quorate("run paxos --until 1s").code, 0);
}

#[test]
fn timed_run_replays_byte_for_byte() {
    let at = temp_folder("in-time");
    for (k, line) in RUNS.iter().enumerate() {
        let path = |name: &str| at.join(format!("{k}.{name}")).display().to_string();
        let (saved, same, again) = (path("1"), path("2"), path("3"));
        let split: Vec<&str> = line.split(' ').collect();
        let run = |file: &str| {
            run_args(&[&["run"], split.as_slice(), &["--format", "json", "--trace", file]].concat())
        };
        let (first, second) = (run(&saved), run(&same));
        assert!([0, 10, 11, 12].contains(&first.code), "{line}: {first:#?}");
        assert_eq!(first.code, second.code, "{line}");
        let bytes = |path: &str| std::fs::read(path).expect("the trace is there");
        assert_eq!(bytes(&saved), bytes(&same), "{line}");
        let replay = run_args(&["replay", &saved, "--trace", &again, "--format", "json"]);
        assert_eq!((replay.code, replay.err.as_str()), (0, ""), "{line}: {replay:#?}");
        assert_eq!(replay.json()["processes"], first.json()["processes"], "{line}");
        let events = |path: &str| {
            bytes(path).split(|b| *b == b'\n').skip(1).map(<[u8]>::to_vec).collect::<Vec<_>>()
        };
        assert_eq!(events(&saved), events(&again), "{line}");
        let made = first.json()["reproduce"].as_str().expect("a line").to_string();
        let pasted = crate::program::run_printed(&format!("{made} --format json"));
        assert_eq!(pasted.json()["processes"], first.json()["processes"], "{line}: {made}");
    }
}

#[test]
fn a_late_message_is_shown_as_a_broken_assumption() {
    let result = quorate("run flood-set -n 3 --timing partial --slow 60 --seed 2");
    assert!(result.out.contains("came in round"), "{}", result.out);
    assert!(result.out.contains("The protocol assumes synchronous rounds"), "{}", result.out);
}

#[test]
fn distributions_are_drawn_beside_theory() {
    let at = temp_folder("plots");
    let plot = at.join("rounds.svg").display().to_string();
    let result = quorate(&format!("sweep mmr --inputs 1,1,1,1 --runs 2000 --plot {plot}"));
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.contains("theory"), "{}", result.out);
    let picture = std::fs::read_to_string(&plot).expect("the plot is there");
    assert!(picture.starts_with("<svg") || picture.starts_with("<?xml"), "{picture:.60}");
}

const LEASE: &str = "sweep raft -n 3 -f 1 --set reads=lease --inputs 0,1,1 --runs 150";

/// Leases depend on clocks, so linearizability is claimed only if clocks run at the same rate.
#[test]
fn reads_by_lease_are_linearizable_where_clocks_run_alike() {
    let linearizability = |options: &str| {
        let result = quorate(&format!("{LEASE} --set each=6 {options} --format json"));
        let json = result.json();
        let all = json["requirements"].as_array().expect("requirements are a list").clone();
        let found = all.into_iter().find(|one| one["name"] == "linearizability");
        let found = found.unwrap_or_else(|| panic!("it is judged in any case: {json:#}"));
        (result.code, found["verdict"] == "no-violation", found["promised"] == true)
    };
    let (holds, unpromised) = ((0, true, true), (0, true, false));
    assert_eq!(linearizability("--timing synchronous --links lossy"), holds);
    assert_eq!(linearizability("--timing synchronous --set transfer=yes"), holds);
    assert!(!linearizability("").2, "clocks may drift");
    assert_eq!(
        linearizability("--timing synchronous --clock 'p0@1ms*0.9'"),
        unpromised,
        "one does"
    );
    let apart = "--timing synchronous --clock 'p0@1ms*0.85' --clock 'p2@1ms*1.15' \
                 --require linearizability";
    assert_eq!(linearizability(apart), unpromised, "speeds differ by less than patience / 2");
}

#[test]
fn lease_needs_an_election_timeout_of_two_heartbeats() {
    let result = quorate(&format!("{LEASE} --set patience=1"));
    assert_eq!(result.code, 2, "{result:?}");
    assert!(result.err.contains("set patience=2 or more, or reads=index"), "{}", result.err);
    let least = format!("{LEASE} --set patience=2 --require log-agreement,termination");
    assert_eq!(quorate(&least).code, 0);
}

/// Returns the command line for random runs of a Raft variant with `n` processes, three of them
/// initial members, and with membership changes, reads, sessions, snapshots and leadership
/// transfers.
fn reconfiguration_sweep(protocol: &str, n: u16, seed: u64, runs: u32) -> String {
    let set = "change=drawn changes=3 members=3 reads=index sessions=yes snapshot=3 transfer=yes";
    let set: Vec<String> = set.split(' ').map(|value| format!("--set {value}")).collect();
    format!("sweep {protocol} -n {n} -f 1 {} --seed {seed} --runs {runs}", set.join(" "))
}

/// A leader changes the configuration in its term, and the new members must not elect a candidate
/// of that same term. Seed 126,522 is the first that exercises this.
#[test]
fn new_members_elect_no_second_leader_in_the_same_term() {
    for protocol in ["raft-no-prevote", "raft"] {
        let result = quorate(&reconfiguration_sweep(protocol, 4, 126_522, 1));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    }
}

/// A Raft learner restarts late in its catch-up round and lacks more than that round's entries. If
/// promoted too early, it can vote for no one, although its vote is needed because another member
/// is down.
#[test]
fn learner_is_promoted_only_when_caught_up() {
    let result = quorate(&reconfiguration_sweep("raft", 5, 335_794, 1));
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
}

/// A leader removes itself, and only a process that then fails permanently learns of it. The group
/// stalls unless the old leader looks for a new one.
#[test]
fn self_removed_leader_looks_for_a_successor() {
    for (n, seed) in [(4, 110_474_600), (5, 90_736_018), (5, 90_842_103)] {
        let result = quorate(&reconfiguration_sweep("raft-single-server", n, seed, 1));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    }
}

/// A Raft leader's message that tells followers to go idle is duplicated after the leader has sent
/// a new entry. A follower that has the entry must not go idle, because it may hold the only copy.
/// This seed exposed the bug only before new leaders began to serve their own reads at once; no
/// other seed in a million does.
#[test]
fn stale_quiescence_message_silences_no_follower() {
    for protocol in ["raft", "raft-single-server"] {
        let result = quorate(&reconfiguration_sweep(protocol, 4, 200_538_227, 1));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    }
}
