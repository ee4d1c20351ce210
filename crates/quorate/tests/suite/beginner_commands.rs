//! Tests the commands that a new user tries first: each demonstrates its point and leaves no files
//! behind.

use std::process::{Command, Stdio};

use serde_json::Value as Json;

use crate::program::{
    ProgramOutput, assert_rejected, file_names, quorate, run_args, run_printed, split, temp_folder,
    write_file,
};

/// Returns the entry for the named requirement in a JSON verdict.
fn requirement(json: &Json, name: &str) -> Json {
    let all = json["requirements"].as_array().expect("requirements are a list");
    all.iter().find(|one| one["name"] == name).unwrap_or_else(|| panic!("{name}: {json:#}")).clone()
}

/// Runs a command line and returns the trace events of one kind.
fn events(line: &str, kind: &str) -> Vec<Json> {
    let saved = temp_folder("firsts-events").join("run.jsonl").display().to_string();
    let result = quorate(&format!("{line} --trace {saved} --format json"));
    assert!([0, 10, 11, 12].contains(&result.code), "{line}: {result:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let events = trace.lines().map(|line| serde_json::from_str::<Json>(line).expect("it is JSON"));
    events.filter(|event| event["event"] == kind).collect()
}

/// Runs the program with `at` as its working directory.
fn run_in(at: &std::path::Path, line: &str) -> ProgramOutput {
    let out = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(split(line))
        .current_dir(at)
        .stdin(Stdio::null())
        .output()
        .expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    ProgramOutput {
        code: out.status.code().expect("it ends"),
        out: text(out.stdout),
        err: text(out.stderr),
    }
}

/// In the default run of the two-generals problem, both want to attack, the last message is lost,
/// and one attacks alone.
#[test]
fn two_generals_lose_the_last_messenger() {
    let result = quorate("run two-generals");
    assert_eq!((result.code, result.err.as_str()), (10, ""), "{result:#?}");
    let headline = "violated (not promised here): agreement (two-generals, n = 2";
    assert!(
        result.out.lines().nth(1).is_some_and(|line| line.starts_with(headline)),
        "{}",
        result.out
    );
    for text in [
        "the last messenger is caught",
        "p0 decided attack and p1 decided retreat",
        "ack 2 to p1 is lost",
        "--inputs attack,attack --message 'p0>p1#1=lost'",
    ] {
        assert!(result.out.contains(text), "{text}: {}", result.out);
    }
    let again = run_printed(result.line("reproduce:").expect("it can be made again"));
    assert_eq!(again.code, 10, "{again:#?}");
    let json = quorate("run two-generals --format json").json();
    let agreement = requirement(&json, "agreement");
    assert_eq!(
        (&agreement["verdict"], &agreement["promised"]),
        (&"violated".into(), &false.into())
    );
}

/// Fault options do not change the default inputs: both generals still want to attack.
#[test]
fn two_generals_are_ready_and_lose_messages() {
    let lost = events("run two-generals --loss 30", "unsent");
    let lost = [lost, events("run two-generals --loss 30", "lost")].concat();
    assert!(!lost.is_empty(), "a messenger is caught");
    for event in events("run two-generals --loss 30", "request") {
        assert!(event["request"].as_str().is_some_and(|text| text.contains("attack")), "{event}");
    }
    let result = quorate("run two-generals --links reliable");
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.contains("cost: 3 messages (as the formula says)"), "{}", result.out);
}

/// A protocol that runs in a weaker system model than it assumes violates its requirements, and the
/// verdict's first line marks them as not promised.
#[test]
fn requirements_are_checked_outside_their_claimed_model() {
    for (line, code, violated) in [
        ("run b-multicast", 10, "agreement"),
        ("run b-multicast -f 1 --inputs 1,-,- --crash p0@0ms:p1", 10, "agreement"),
        ("sweep two-generals --loss 30 --runs 2000", 10, "agreement"),
    ] {
        let result = quorate(line);
        assert_eq!(result.code, code, "{line}: {result:#?}");
        let headline = format!("violated (not promised here): {violated} (");
        assert!(result.out.contains(&headline), "{line}: {}", result.out);
        let table = "violated      (not promised here)";
        assert!(result.out.contains(table), "{line}: {}", result.out);
    }
}

/// A sweep of random runs continues past violations of requirements that the protocol does not
/// claim. It stops at the first violation of a claimed one and shows that run.
#[test]
fn sweep_continues_after_an_unclaimed_violation() {
    let json = quorate("sweep two-generals --loss 30 --runs 2000 --format json").json();
    assert_eq!(json["work"]["runs"], 2000, "{json:#}");
    let violations = json["sweep"]["violations"].as_array().expect("they are counted");
    assert_eq!(violations.len(), 1, "{json:#}");
    assert!(violations[0]["runs"].as_u64() > Some(50), "{json:#}");
    assert_eq!(json["sweep"]["first_failure"], violations[0]["seed"], "{json:#}");
    let mutated = "sweep two-generals --loss 30 --runs 2000 --mutant without-3b --format json";
    let json = quorate(mutated).json();
    assert!(json["work"]["runs"].as_u64() < Some(2000), "{json:#}");
    let shown = json["requirements"].as_array().expect("requirements are a list").iter();
    let shown: Vec<&Json> = shown.filter(|one| !one["witness"]["because"].is_null()).collect();
    assert!(shown.iter().any(|one| one["promised"] == true), "{json:#}");
}

/// With `--traitor`, the process lies in both synchronous and timed runs, unless the protocol gives
/// it no opportunity.
#[test]
fn default_traitor_actually_lies() {
    let list = quorate("list --format json").json();
    let descriptors = list["protocols"].as_array().expect("there is a list").clone();
    let lying = descriptors.iter().filter(|descriptor| descriptor["faults"] == "byzantine");
    let saved = temp_folder("firsts-lies").join("run.jsonl").display().to_string();
    let mut runs = 0;
    for name in lying.filter_map(|descriptor| descriptor["name"].as_str()) {
        let n = quorate(&format!("run {name} --format json")).json()["n"].as_u64().expect("a size");
        // Try only one traitor in a timed run, where finding the worst lie takes many runs.
        let in_time = [(n - 1, "--links reliable")];
        for (who, options) in
            [(0, "--budget 1s"), (n - 1, "--budget 1s")].into_iter().chain(in_time)
        {
            let line = format!("run {name} --traitor p{who} {options} --trace {saved}");
            let result = quorate(&line);
            let trace = std::fs::read_to_string(&saved).expect("the trace is there");
            let lies = |line: &str| {
                let event: Json = serde_json::from_str(line).expect("it is JSON");
                event["process"] == who
                    && (!event["honest"].is_null() || event["cause"] == "silence")
            };
            let mute = result.out.contains("has no opportunity to lie");
            assert!(trace.lines().any(lies) != mute, "{line}: {}", result.out);
            runs += 1;
        }
    }
    assert!(runs > 2, "the catalogue has protocols against liars");
    let result = quorate("run om -n 4 -f 1 --traitor p2");
    assert!(result.out.contains("p2 says retreat (lie: should say attack)"), "{}", result.out);
    assert_eq!(result.code, 0, "it does no harm");
}

/// If the leader crashes after all requests are served, the run adds a request so that a new leader
/// serves it.
#[test]
fn a_run_goes_on_until_a_new_leader_works() {
    for (line, wanted) in [
        ("run raft --crash p0@200ms", "leads term 2 since"),
        (
            "run multi-paxos --crash p0@200ms",
            "To show who serves requests after the last failure, p1 gets a request for 1",
        ),
        (
            "run consensus-order --crash p0@200ms",
            "To show who serves requests after the last failure, p1 gets a request for 1",
        ),
        ("run heartbeat --crash p0@200ms", "suspects p0 at 2"),
        ("run chandra-toueg --crash p0@200ms", "a failure at 200 ms changes nothing"),
    ] {
        let result = quorate(line);
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{line}: {result:#?}");
        assert!(result.out.contains(wanted), "{line}: {}", result.out);
        let json = quorate(&format!("{line} --format json")).json();
        let made = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let again = run_printed(&format!("{made} --format json"));
        assert_eq!(again.json()["processes"], json["processes"], "{line}: {made}");
    }
    let applied = events("run raft --crash p0@200ms", "output");
    let late = applied.iter().filter(|event| event["at"].as_u64() > Some(200_000));
    let served = |who: u64| {
        late.clone().any(|event| {
            event["process"] == who
                && event["value"].as_str().is_some_and(|v| v.contains("command 2"))
        })
    };
    assert!(served(1) && served(2), "what was asked after the crash is applied: {applied:#?}");
}

#[test]
fn run_without_a_final_leader_is_reported() {
    let result = quorate("run raft -n 3 -f 2 --crash p0@200ms --crash p1@200ms");
    assert_eq!(result.code, 12, "{result:#?}");
    let text = "Nobody leads at the end: p0 led term 1 and crashed at 200 ms";
    assert!(result.out.contains(text), "{}", result.out);
}

/// Scenarios are built into the program, so they can be run by name in any directory, as the
/// introductory tour suggests.
#[test]
fn scenarios_are_run_by_name_anywhere() {
    let at = temp_folder("firsts-anywhere");
    let result = run_in(&at, "run paxos-duel");
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.contains("violated (not promised here): termination"), "{}", result.out);
    let swept = run_in(&at, "sweep paxos-duel --runs 50 --format json");
    assert_eq!(swept.json()["protocol"], "paxos", "{swept:#?}");
    let missing = run_in(&at, "run scenarios/paxos-duel.toml");
    assert_rejected(&missing, 3, "a file that is not there");
    assert!(missing.err.contains("take paxos-duel alone"), "{}", missing.err);
    assert_rejected(&run_in(&at, "run paxos-dual"), 2, "a wrong name");
    assert!(run_in(&at, "run paxos-dual").err.contains("did you mean paxos-duel?"));
    assert_eq!(file_names(&at), [""; 0], "nothing is left behind");
    let own = write_file(&at, "own.toml", "protocol = \"om\"\nn = 4\n");
    assert_eq!(quorate(&format!("run {own}")).code, 0, "files are read as before");
}

#[test]
fn every_scenario_is_listed_under_a_name_of_its_own() {
    let files = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
    let list = quorate("list --scenarios --format json").json();
    let all = list["scenarios"].as_array().expect("there is a list");
    let known: Vec<String> = all.iter().map(|one| format!("{}.toml", text(&one["name"]))).collect();
    assert_eq!(known, file_names(&files));
    let result = quorate("list --scenarios").out;
    let flat = result.split_whitespace().collect::<Vec<_>>().join(" ");
    for one in all {
        assert!(flat.contains(&text(&one["title"])), "{one}");
    }
    let protocols = quorate("list --format json").json();
    for descriptor in protocols["protocols"].as_array().expect("there is a list") {
        let aliases = descriptor["aliases"].as_array().expect("aliases are a list");
        for name in aliases.iter().chain([&descriptor["name"]]) {
            assert!(all.iter().all(|one| one["name"] != *name), "{name} is a protocol too");
        }
    }
}

fn text(json: &Json) -> String {
    json.as_str().unwrap_or_default().into()
}

/// The program writes only the files that options ask for, and its output names them.
#[test]
fn only_requested_files_are_written() {
    let at = temp_folder("firsts-unasked");
    for line in [
        "sweep paxos -n 3 --lossy-disks --require agreement",
        "sweep paxos -n 3 --lossy-disks --require agreement -q",
        "sweep paxos -n 3 --lossy-disks --require agreement --format json",
        "check om -n 3 -f 1",
        "check om -n 3 -f 1 -q",
        "run two-generals",
    ] {
        let result = run_in(&at, line);
        assert!([10, 11].contains(&result.code), "{line}: {result:#?}");
        assert_eq!((file_names(&at), result.err.as_str()), (Vec::new(), ""), "{line}");
    }
    let result = run_in(&at, "run two-generals --trace t.jsonl --svg t.svg");
    assert!(result.out.ends_with("wrote t.svg, t.jsonl\n"), "{}", result.out);
    let json = run_in(&at, "run two-generals --trace t.jsonl --format json").json();
    assert_eq!(json["wrote"], serde_json::json!(["t.jsonl"]));
    assert_eq!(file_names(&at), ["t.jsonl", "t.svg"]);
}

/// The command that a sweep prints reproduces its failing run, which can be saved and replayed.
#[test]
fn printed_command_reproduces_the_run_of_a_sweep() {
    let at = temp_folder("firsts-again");
    for line in [
        "sweep paxos -n 3 --lossy-disks --require agreement",
        "sweep paxos -n 5 -f 1 --lossy-disks --require agreement",
        "sweep two-generals --loss 30",
        "sweep two-generals --loss 30 --no-minimise",
    ] {
        let first = at.join("first.jsonl").display().to_string();
        let second = at.join("second.jsonl").display().to_string();
        let result = quorate(line);
        let printed = result.line("this run:").expect("it has a line").to_string();
        assert!(result.out.contains("save it with --trace FILE"), "{line}: {}", result.out);
        let json = quorate(&format!("{line} --format json")).json();
        assert_eq!(json["run"], printed.as_str(), "{line}");
        assert_eq!(quorate(&format!("{line} --trace {first}")).code, result.code, "{line}");
        assert_eq!(
            run_printed(&format!("{printed} --trace {second}")).code,
            result.code,
            "{printed}"
        );
        let events = |path: &str| {
            let text = std::fs::read_to_string(path).expect("the trace is there");
            text.lines().skip(1).map(str::to_string).collect::<Vec<_>>()
        };
        assert_eq!(events(&first), events(&second), "{line}: {printed}");
        assert_eq!(run_args(&["replay", &second, "-q"]).code, 0, "{printed}");
    }
}

/// A Byzantine process can send any log index. Raft and Multi-Paxos receivers must not loop up to
/// that index, so the run must still end.
#[test]
fn crash_tolerant_protocols_finish_despite_a_traitor() {
    for protocol in ["raft", "raft-single-server", "multi-paxos"] {
        for seed in 1..=3 {
            let result =
                quorate(&format!("run {protocol} -n 3 -f 1 --traitor p1 --seed {seed} -q"));
            assert!([0, 10, 11, 12, 20].contains(&result.code), "{protocol} {seed}: {result:#?}");
        }
    }
}
