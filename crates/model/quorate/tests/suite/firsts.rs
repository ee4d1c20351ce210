//! The first examples that somebody tries, without an option or with one: each shows what it is
//! about, and leaves nothing behind.

use std::process::{Command, Stdio};

use serde_json::Value as Json;

use crate::program::{Said, file, folder, names, pasted, quorate, refused, split, words};

/// A requirement of a verdict.
fn requirement(json: &Json, name: &str) -> Json {
    let all = json["requirements"].as_array().expect("requirements are a list");
    all.iter().find(|one| one["name"] == name).unwrap_or_else(|| panic!("{name}: {json:#}")).clone()
}

/// The events of a run that are of one kind.
fn events(line: &str, kind: &str) -> Vec<Json> {
    let saved = folder("firsts-events").join("run.jsonl").display().to_string();
    let said = quorate(&format!("{line} --trace {saved} --format json"));
    assert!([0, 10, 11, 12].contains(&said.code), "{line}: {said:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let events = trace.lines().map(|line| serde_json::from_str::<Json>(line).expect("it is JSON"));
    events.filter(|event| event["event"] == kind).collect()
}

/// Runs the program in a folder.
fn within(at: &std::path::Path, line: &str) -> Said {
    let out = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(split(line))
        .current_dir(at)
        .stdin(Stdio::null())
        .output()
        .expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    Said { code: out.status.code().expect("it ends"), out: text(out.stdout), err: text(out.stderr) }
}

/// Both armies are ready, the last messenger is caught, and one army attacks alone.
#[test]
fn two_generals_lose_the_last_messenger() {
    let said = quorate("run two-generals");
    assert_eq!((said.code, said.err.as_str()), (10, ""), "{said:#?}");
    let headline = "violated (not promised here): agreement (two-generals, n = 2";
    assert!(said.out.lines().nth(1).is_some_and(|line| line.starts_with(headline)), "{}", said.out);
    for text in [
        "the last messenger is caught",
        "p0 decided attack and p1 decided retreat",
        "ack 2 to p1 is lost",
        "--inputs attack,attack --message 'p0>p1#1=lost'",
    ] {
        assert!(said.out.contains(text), "{text}: {}", said.out);
    }
    let again = pasted(said.line("reproduce:").expect("it can be made again"));
    assert_eq!(again.code, 10, "{again:#?}");
    let json = quorate("run two-generals --format json").json();
    let agreement = requirement(&json, "agreement");
    assert_eq!(
        (&agreement["verdict"], &agreement["promised"]),
        (&"violated".into(), &false.into())
    );
}

/// What is at stake does not depend on an option: both are ready whatever fails.
#[test]
fn two_generals_are_ready_and_lose_messages() {
    let lost = events("run two-generals --loss 30", "unsent");
    let lost = [lost, events("run two-generals --loss 30", "lost")].concat();
    assert!(!lost.is_empty(), "a messenger is caught");
    for event in events("run two-generals --loss 30", "request") {
        assert!(event["request"].as_str().is_some_and(|text| text.contains("attack")), "{event}");
    }
    let said = quorate("run two-generals --links reliable");
    assert_eq!(said.code, 0, "{said:#?}");
    assert!(said.out.contains("cost: 3 messages (as the formula says)"), "{}", said.out);
}

/// A weaker model breaks what a stronger one promises, and the headline says that nobody promised
/// it there.
#[test]
fn what_is_promised_elsewhere_is_judged_here() {
    for (line, code, broken) in [
        ("run b-multicast", 10, "agreement"),
        ("run b-multicast -f 1 --inputs 1,-,- --crash p0@0ms:p1", 10, "agreement"),
        ("sweep two-generals --loss 30 --runs 2000", 10, "agreement"),
    ] {
        let said = quorate(line);
        assert_eq!(said.code, code, "{line}: {said:#?}");
        let headline = format!("violated (not promised here): {broken} (");
        assert!(said.out.contains(&headline), "{line}: {}", said.out);
        let table = "violated      (not promised here)";
        assert!(said.out.contains(table), "{line}: {}", said.out);
    }
}

/// A sweep that meets only what nobody promised goes on, since it is to test what is promised. One
/// that meets a broken promise ends there, and shows that.
#[test]
fn a_sweep_goes_on_after_what_nobody_promised() {
    let json = quorate("sweep two-generals --loss 30 --runs 2000 --format json").json();
    assert_eq!(json["work"]["runs"], 2000, "{json:#}");
    let violations = json["sweep"]["violations"].as_array().expect("they are counted");
    assert_eq!(violations.len(), 1, "{json:#}");
    assert!(violations[0]["runs"].as_u64() > Some(50), "{json:#}");
    assert_eq!(json["sweep"]["first_failure"], violations[0]["seed"], "{json:#}");
    let flawed = "sweep two-generals --loss 30 --runs 2000 --mutant without-3b --format json";
    let json = quorate(flawed).json();
    assert!(json["work"]["runs"].as_u64() < Some(2000), "{json:#}");
    let shown = json["requirements"].as_array().expect("requirements are a list").iter();
    let shown: Vec<&Json> = shown.filter(|one| !one["witness"]["because"].is_null()).collect();
    assert!(shown.iter().any(|one| one["promised"] == true), "{json:#}");
}

/// A traitor that is to be shown lies, whoever it is, in rounds and on a network: it tells
/// different things to different processes, unless it has nothing to say but the truth.
#[test]
fn a_traitor_that_is_shown_lies() {
    let list = quorate("list --format json").json();
    let cards = list["protocols"].as_array().expect("there is a list").clone();
    let lying = cards.iter().filter(|card| card["faults"] == "byzantine");
    let saved = folder("firsts-lies").join("run.jsonl").display().to_string();
    let mut runs = 0;
    for name in lying.filter_map(|card| card["name"].as_str()) {
        let n = quorate(&format!("run {name} --format json")).json()["n"].as_u64().expect("a size");
        // On a network, one traitor of each: the worst is looked for in many runs.
        let in_time = [(n - 1, "--links reliable")];
        for (who, options) in
            [(0, "--budget 1s"), (n - 1, "--budget 1s")].into_iter().chain(in_time)
        {
            let line = format!("run {name} --traitor p{who} {options} --trace {saved}");
            let said = quorate(&line);
            let trace = std::fs::read_to_string(&saved).expect("the trace is there");
            let lies = |line: &str| {
                let event: Json = serde_json::from_str(line).expect("it is JSON");
                event["process"] == who
                    && (!event["should"].is_null() || event["cause"] == "silence")
            };
            let mute = said.out.contains("has nothing to say but the truth");
            assert!(trace.lines().any(lies) != mute, "{line}: {}", said.out);
            runs += 1;
        }
    }
    assert!(runs > 2, "the catalogue has protocols against liars");
    let said = quorate("run om -n 4 -f 1 --traitor p2");
    assert!(said.out.contains("p2 says retreat (lie: should say attack)"), "{}", said.out);
    assert_eq!(said.code, 0, "it does no harm");
}

/// The leader crashes when all is done: somebody asks for something, and another comes to lead.
#[test]
fn a_run_goes_on_until_a_new_leader_works() {
    for (line, wanted) in [
        ("run raft --crash p0@200ms", "leads term 2 since"),
        (
            "run multi-paxos --crash p0@200ms",
            "To show who serves requests after the last failure, p1 is asked for 1",
        ),
        (
            "run consensus-order --crash p0@200ms",
            "To show who serves requests after the last failure, p1 is asked for 1",
        ),
        ("run heartbeat --crash p0@200ms", "suspects p0 at 2"),
        ("run chandra-toueg --crash p0@200ms", "a failure at 200 ms changes nothing"),
    ] {
        let said = quorate(line);
        assert_eq!((said.code, said.err.as_str()), (0, ""), "{line}: {said:#?}");
        assert!(said.out.contains(wanted), "{line}: {}", said.out);
        let json = quorate(&format!("{line} --format json")).json();
        let made = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let again = pasted(&format!("{made} --format json"));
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
fn a_run_without_a_leader_says_so() {
    let said = quorate("run raft -n 3 -f 2 --crash p0@200ms --crash p1@200ms");
    assert_eq!(said.code, 12, "{said:#?}");
    let text = "Nobody leads at the end: p0 led term 1 and crashed at 200 ms";
    assert!(said.out.contains(text), "{}", said.out);
}

/// What the tour suggests works anywhere: scenarios are built in, and have names of their own.
#[test]
fn scenarios_are_run_by_name_anywhere() {
    let at = folder("firsts-anywhere");
    let said = within(&at, "run paxos-duel");
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.contains("violated: termination"), "{}", said.out);
    let swept = within(&at, "sweep paxos-duel --runs 50 --format json");
    assert_eq!(swept.json()["protocol"], "paxos", "{swept:#?}");
    let missing = within(&at, "run scenarios/paxos-duel.toml");
    refused(&missing, 3, "a file that is not there");
    assert!(missing.err.contains("take paxos-duel alone"), "{}", missing.err);
    refused(&within(&at, "run paxos-dual"), 2, "a wrong name");
    assert!(within(&at, "run paxos-dual").err.contains("did you mean paxos-duel?"));
    assert_eq!(names(&at), [""; 0], "nothing is left behind");
    let own = file(&at, "own.toml", "protocol = \"om\"\nn = 4\n");
    assert_eq!(quorate(&format!("run {own}")).code, 0, "files are read as before");
}

#[test]
fn every_scenario_is_listed_under_a_name_of_its_own() {
    let files = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../scenarios");
    let list = quorate("list --scenarios --format json").json();
    let all = list["scenarios"].as_array().expect("there is a list");
    let known: Vec<String> = all.iter().map(|one| format!("{}.toml", text(&one["name"]))).collect();
    assert_eq!(known, names(&files));
    let said = quorate("list --scenarios").out;
    let flat = said.split_whitespace().collect::<Vec<_>>().join(" ");
    for one in all {
        assert!(flat.contains(&text(&one["title"])), "{one}");
    }
    let protocols = quorate("list --format json").json();
    for card in protocols["protocols"].as_array().expect("there is a list") {
        let aliases = card["aliases"].as_array().expect("aliases are a list");
        for name in aliases.iter().chain([&card["name"]]) {
            assert!(all.iter().all(|one| one["name"] != *name), "{name} is a protocol too");
        }
    }
}

fn text(json: &Json) -> String {
    json.as_str().unwrap_or_default().into()
}

/// Nothing is written that was not asked for; what was is named.
#[test]
fn no_file_is_written_unasked() {
    let at = folder("firsts-unasked");
    for line in [
        "sweep paxos -n 3 --forgetful --require agreement",
        "sweep paxos -n 3 --forgetful --require agreement -q",
        "sweep paxos -n 3 --forgetful --require agreement --format json",
        "check om -n 3 -f 1",
        "check om -n 3 -f 1 -q",
        "run two-generals",
    ] {
        let said = within(&at, line);
        assert!([10, 11].contains(&said.code), "{line}: {said:#?}");
        assert_eq!((names(&at), said.err.as_str()), (Vec::new(), ""), "{line}");
    }
    let said = within(&at, "run two-generals --trace t.jsonl --svg t.svg");
    assert!(said.out.ends_with("wrote t.svg, t.jsonl\n"), "{}", said.out);
    let json = within(&at, "run two-generals --trace t.jsonl --format json").json();
    assert_eq!(json["wrote"], serde_json::json!(["t.jsonl"]));
    assert_eq!(names(&at), ["t.jsonl", "t.svg"]);
}

/// The run that a sweep shows can be made again by the line that it prints, and kept.
#[test]
fn the_run_of_a_sweep_is_made_again_by_its_line() {
    let at = folder("firsts-again");
    for line in [
        "sweep paxos -n 3 --forgetful --require agreement",
        "sweep paxos -n 5 -f 1 --forgetful --require agreement",
        "sweep two-generals --loss 30",
        "sweep two-generals --loss 30 --as-drawn",
    ] {
        let first = at.join("first.jsonl").display().to_string();
        let second = at.join("second.jsonl").display().to_string();
        let said = quorate(line);
        let printed = said.line("this run:").expect("it has a line").to_string();
        assert!(said.out.contains("save it with --trace FILE"), "{line}: {}", said.out);
        let json = quorate(&format!("{line} --format json")).json();
        assert_eq!(json["run"], printed.as_str(), "{line}");
        assert_eq!(quorate(&format!("{line} --trace {first}")).code, said.code, "{line}");
        assert_eq!(pasted(&format!("{printed} --trace {second}")).code, said.code, "{printed}");
        let events = |path: &str| {
            let text = std::fs::read_to_string(path).expect("the trace is there");
            text.lines().skip(1).map(str::to_string).collect::<Vec<_>>()
        };
        assert_eq!(events(&first), events(&second), "{line}: {printed}");
        assert_eq!(words(&["replay", &second, "-q"]).code, 0, "{printed}");
    }
}

/// A liar can name any place in a log, and nobody who hears it counts up to there.
#[test]
fn a_traitor_among_processes_that_trust_each_other_does_not_keep_them_busy() {
    for protocol in ["raft", "raft-single-server", "multi-paxos"] {
        for seed in 1..=3 {
            let said = quorate(&format!("run {protocol} -n 3 -f 1 --traitor p1 --seed {seed} -q"));
            assert!([0, 10, 11, 12, 20].contains(&said.code), "{protocol} {seed}: {said:#?}");
        }
    }
}
