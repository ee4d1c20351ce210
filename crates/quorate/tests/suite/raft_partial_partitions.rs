//! Tests partial network partitions and paused leaders: Raft stays live as long as some process can
//! reach a majority.

use crate::program::{quorate, temp_folder};

/// The simulated time at which the network partitions of the scenarios heal, in ticks of 1 µs.
const HEALED_AT: u64 = 20_000_000;

/// Runs a scenario and returns its outputs as (time in ticks, process, value).
fn scenario_outputs(name: &str) -> Vec<(u64, u64, String)> {
    scenario_outputs_with(name, "")
}

/// Runs a scenario with additional command-line options and returns its outputs as (time in ticks,
/// process, value).
fn scenario_outputs_with(name: &str, options: &str) -> Vec<(u64, u64, String)> {
    let folder_name = format!("partitions-{name}{}", options.replace(' ', "-"));
    let path = format!("{}/../../scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    run_outputs(&format!("{path} {options}"), &folder_name)
}

/// Executes `quorate run` with the arguments `run` and returns the outputs as (time in ticks,
/// process, value). The trace goes to the named temporary folder.
fn run_outputs(run: &str, folder_name: &str) -> Vec<(u64, u64, String)> {
    let saved = temp_folder(folder_name).join("run.jsonl").display().to_string();
    let result = quorate(&format!("run {run} --trace {saved} -q"));
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{run}: {result:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let events = trace.lines().map(|line| serde_json::from_str(line).expect("a line is JSON"));
    let outputs = events.filter(|event: &serde_json::Value| event["event"] == "output");
    let number = |event: &serde_json::Value, key: &str| event[key].as_u64().expect("a number");
    outputs
        .map(|event| {
            let value = event["value"].as_str().expect("a text").to_string();
            (number(&event, "at"), number(&event, "process"), value)
        })
        .collect()
}

/// Returns the time, in ticks, at which `process` applies its own client's command in the named
/// scenario.
fn applied_at(name: &str, process: u64) -> u64 {
    applied_at_with(name, process, "")
}

/// Returns the time, in ticks, at which `process` applies its own client's command when the named
/// scenario runs with additional options.
fn applied_at_with(name: &str, process: u64, options: &str) -> u64 {
    let command = format!("(p{process}'s command");
    let all = scenario_outputs_with(name, options);
    let own = all.iter().find(|(_, who, what)| *who == process && what.contains(&command));
    own.unwrap_or_else(|| panic!("{name}: p{process} applies its command")).0
}

/// Returns the number of leaders elected between `from` and the healing of the partition.
fn terms_after(name: &str, from: u64) -> usize {
    let all = scenario_outputs(name);
    let led = all.iter().filter(|(at, _, what)| what.starts_with("leads") && *at < HEALED_AT);
    led.filter(|(at, ..)| *at > from).count()
}

/// Under a partial partition, the Raft process that reaches a majority commits a command within a
/// few election timeouts. A timeout lasts at least three heartbeat periods of 20 ms, and at most
/// about two more periods per process in the group. The command arrives at 200 ms.
#[test]
fn process_connected_to_a_majority_becomes_leader() {
    for name in ["raft-star", "raft-bridge", "raft-constrained-election"] {
        let done = applied_at(name, 2);
        assert!(done < 200_000 + 4 * 240_000, "{name}: {done}");
    }
    let plain = applied_at("raft-plain-constrained-election", 2);
    assert!(plain > HEALED_AT, "{plain}");
}

/// Three processes and four terms reproduce figure 8 of the Raft paper, which uses five processes.
#[test]
fn majority_replication_does_not_commit_earlier_terms() {
    assert_mutant_violates("raft-figure-8", "any-term", "log-agreement");
}

/// Asserts that a mutant violates a requirement in the named scenario.
pub(crate) fn assert_mutant_violates(name: &str, mutant: &str, requirement: &str) {
    let path = format!("{}/../../scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let result = quorate(&format!("run {path} --mutant {mutant} --expect violated --format json"));
    assert_eq!(result.code, 0, "{result:#?}");
    let requirements = result.json()["requirements"].clone();
    let all = requirements.as_array().expect("requirements are a list");
    let one = all.iter().find(|one| one["name"] == requirement).expect("it is judged");
    assert_eq!(one["verdict"], "violated", "{name} {mutant}");
}

/// Each Raft membership-change scenario makes the mutant that it was written for violate a
/// requirement.
#[test]
fn membership_change_scenarios_expose_their_mutants() {
    assert_mutant_violates("raft-single-server-2015", "change-before-term", "log-agreement");
    assert_mutant_violates("raft-single-server-unreverted", "unreverted", "log-agreement");
    assert_mutant_violates("raft-single-server-stale-state", "stale-members", "log-agreement");
    assert_mutant_violates("raft-rejoin", "any-session", "termination");
}

#[test]
fn removed_member_stops_disrupting_once_informed() {
    assert_eq!(terms_after("raft-removed", 96_000), 0);
    assert!(terms_after("raft-plain-removed", 96_000) > 10);
}

/// A Raft group has grown to four. One member was partitioned and campaigned in a later term, and
/// another is down, so pre-vote must succeed among all three remaining members.
#[test]
fn a_later_term_stops_no_pre_vote_while_members_change() {
    let done = applied_at("raft-pre-vote-behind", 2);
    assert!(done < 400_000 + 4 * 120_000, "{done}");
    let late = applied_at_with("raft-pre-vote-behind", 2, "--mutant keeps-term");
    assert!(late > HEALED_AT, "{late}");
}

/// The only Raft process that can reach a majority has an outdated configuration. It must still be
/// elected, by asking the members that others name to it.
#[test]
fn candidate_with_a_stale_configuration_asks_the_named_members() {
    for (name, client, at) in [("raft-named", 2, 500_000), ("raft-named-by-strangers", 3, 700_000)]
    {
        let done = applied_at(name, client);
        assert!(done < at + 4 * 240_000, "{name}: {done}");
        let late = applied_at_with(name, client, "--mutant without-named");
        assert!(late > HEALED_AT, "{name}: {late}");
    }
}

/// Two of five Raft processes are each connected to only one of the other three, and not to the
/// same one. They must not depose the leader, as they do in plain Raft.
#[test]
fn pairs_that_are_cut_off_depose_no_leader() {
    assert_eq!(terms_after("raft-cut-pairs", 96_000), 0);
    assert!(terms_after("raft-plain-cut-pairs", 96_000) > 10);
}

/// One Raft membership change adds two members and removes the leader and another. The leader
/// continues until the change is committed.
#[test]
fn leader_removes_itself_and_a_new_member_takes_over() {
    let all = scenario_outputs("raft-members");
    let text = |who: u64, what: &str| {
        let mut own = all.iter().filter(|(_, p, _)| *p == who);
        own.any(|(_, _, result)| result.contains(what))
    };
    for who in [2, 3, 4] {
        assert!(text(who, "members p2 p3 p4"), "p{who} has the new members");
    }
    assert!(text(2, "change 1 is done"));
    let next = all.iter().filter(|(_, _, what)| what.starts_with("leads")).nth(1);
    assert!(matches!(next, Some((_, 2..=4, _))), "{next:?}");
}

#[test]
fn partially_partitioned_follower_deposes_no_leader() {
    assert_eq!(terms_after("raft-half-cut", 96_000), 0);
    assert!(terms_after("raft-plain-half-cut", 96_000) > 0);
}

/// Returns the time and result of the last read by p0 in the named scenario, where p0 is paused
/// from 46 ms to 400 ms and gets a request at 49.5 ms.
fn last_read(name: &str) -> (u64, String) {
    let mut all = scenario_outputs(name);
    all.retain(|(_, who, what)| *who == 0 && what.contains(": read"));
    let (at, _, what) = all.pop().expect("p0 reads");
    (at, what)
}

#[test]
fn paused_leader_reads_stale_data_unless_it_confirms_leadership() {
    let (at, what) = last_read("raft-stale-read");
    assert_eq!((at, what.as_str()), (400_000, "slot 4: read 1"));
    let (at, what) = last_read("raft-stale-read-asked");
    assert_eq!((at, what.as_str()), (420_000, "slot 7: read 0"));
}

/// p0 leads from 20 ms on, and answers its own read as soon as it has confirmed its leadership, one
/// round trip later.
#[test]
fn a_new_leader_reads_for_itself_at_once() {
    let all = scenario_outputs("raft-stale-read-asked");
    let first = all.iter().find(|(_, who, what)| *who == 0 && what.contains("read"));
    assert_eq!(first.map(|(at, _, what)| (*at, what.as_str())), Some((30_000, "slot 3: read 1")));
}

/// Bounds the failover time of Multi-Paxos. A process campaigns after 3 to 8 heartbeats of 21 ms.
/// Phases 1 and 2 then take one round trip each, at most 10 ms each way.
#[test]
fn multi_paxos_replaces_a_crashed_leader_promptly() {
    let run = "multi-paxos -n 3 --crash p0@1s --request p0@0ms=1 --request p1@1001ms=1";
    for seed in 1..=20 {
        let all = run_outputs(&format!("{run} --seed {seed}"), &format!("ballots-{seed}"));
        let own = all.iter().find(|(_, who, what)| *who == 1 && what.contains("(p1's command"));
        let (at, ..) = own.unwrap_or_else(|| panic!("seed {seed}: it is applied"));
        assert!(*at <= 1_001_000 + 8 * 21_000 + 4 * 10_000, "seed {seed}: {at}");
    }
}

/// Raft claims linearizability for ReadIndex but not for lease reads: it reads no clock, so it can
/// only assume that a lease holds.
#[test]
fn linearizability_is_not_claimed_of_reads_by_lease() {
    for (reads, claimed) in [("index", true), ("lease", false)] {
        let result = quorate(&format!("run raft -n 3 -f 1 --set reads={reads} --format json"));
        assert_eq!(result.code, 0, "{result:#?}");
        let json = result.json();
        let all = json["requirements"].as_array().expect("requirements are a list");
        let judged = all.iter().find(|one| one["name"] == "linearizability");
        assert_eq!(judged.map(|one| &one["promised"]), Some(&claimed.into()), "{json:#}");
    }
    let descriptor = quorate("explain raft").out;
    let claim = descriptor.lines().skip_while(|line| !line.starts_with("  linearizability "));
    let claim: Vec<&str> = claim.take(3).map(str::trim).collect();
    assert!(claim.join(" ").contains("but not with reads=lease"), "{descriptor}");
}

/// The Raft follower p2 is down while about 50 commands are applied. With the parameter `snapshot`
/// the leader discards their entries and must send a snapshot. With `trim` it keeps them until p2
/// has them.
#[test]
fn a_leader_trims_no_entries_that_a_follower_lacks() {
    let trace = temp_folder("trims").join("run.jsonl");
    for (set, installs) in [("snapshot=20", true), ("snapshot=1000 --set trim=20", false)] {
        let result = quorate(&format!(
            "run raft --seed 1 --inputs 1,-,- --set each=60 --set window=2 --set {set} --timing \
             synchronous --links reliable --crash p2@100ms --restart p2@2s --trace {}",
            trace.display()
        ));
        assert_eq!(result.code, 0, "{result:#?}");
        let events = std::fs::read_to_string(&trace).expect("it was written");
        let fired = |process: &str, rule: &str| {
            events.lines().skip(1).any(|line| line.contains(process) && line.contains(rule))
        };
        assert!(fired("\"process\":0", "7 compact"), "{set}");
        assert_eq!(fired("\"process\":2", "7 install"), installs, "{set}");
    }
}

/// p2 pauses but loses nothing. The leader has sent it every entry and trimmed them. Its next
/// heartbeat must not fall back to p2's last acknowledgement and send a snapshot.
#[test]
fn slow_follower_is_not_sent_a_snapshot() {
    let trace = temp_folder("slow-follower").join("run.jsonl");
    let result = quorate(&format!(
        "run raft --seed 1 --inputs 1,-,- --set each=60 --set window=8 --set snapshot=1000 --set \
         trim=3 --fifo --links reliable --pause p2@100ms..300ms --trace {}",
        trace.display()
    ));
    assert_eq!(result.code, 0, "{result:#?}");
    let events = std::fs::read_to_string(&trace).expect("it was written");
    let (_, events) = events.split_once('\n').expect("it has a header");
    assert!(events.contains("7 compact") && !events.contains("InstallSnapshot"));
}
