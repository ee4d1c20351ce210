//! Tests the calls of the page. None may reach the files of the machine that answers it.

mod screens;

use std::fs;

use quorate::question::{KEYS, SCENARIOS, Section};
use quorate::{Method, Question};
use serde_json::{Value as Json, json};

use crate::exercise;

fn call(request: &Json) -> Json {
    super::call(quorate_built_in::catalogue(), &request.to_string())
}

/// Returns a call for each place at which a page can give a key of a question.
fn calls_with(key: &str, value: &str) -> Vec<Json> {
    let option = format!("--{key} '{value}'");
    let message = json!({"from": 0, "to": 1, "which": {"round": 1}});
    let own_exercise = |run: &str, solution: &str| {
        let task = format!("text = ''\nrequire = 'ic1'\nrun = {run:?}\nsolution = {solution:?}");
        json!({"name": "own", "text": format!("title = ''\n[task]\n{task}")})
    };
    let with_key = |mut question: Json| {
        question[key] = value.into();
        question
    };
    let run = with_key(json!({"method": "run", "protocol": "om"}));
    vec![
        json!({"ask": run}),
        json!({"ask": with_key(json!({"method": "sweep", "protocol": "om", "runs": 1}))}),
        json!({"ask": with_key(json!({"method": "check", "protocol": "b-multicast", "n": 2}))}),
        json!({"ask": {"protocol": "om", "search": {key: value}}}),
        json!({"change": run}),
        json!({"offers": {"questions": [run], "widens": true}}),
        json!({"unscripted": run}),
        json!({"read": [run]}),
        json!({"read": [option]}),
        json!({"lies": {"question": run, "message": message}}),
        json!({"grade": [own_exercise("om -n 2 -f 0", ""), option]}),
        json!({"pose": own_exercise(&option, "")}),
        json!({"solve": own_exercise("om -n 2 -f 0", &option)}),
    ]
}

#[test]
fn a_call_with_a_key_for_a_file_is_refused() {
    let for_files = |key: &&quorate::question::Key| {
        key.section == Section::Files || matches!(key.placeholder, "FILE" | "FOLDER" | "COMMAND")
    };
    for key in KEYS.iter().filter(for_files) {
        for request in calls_with(key.name, "no-such-folder/file") {
            let error = call(&request)["error"].to_string();
            assert!(error.contains("only the command line can name files"), "{request}: {error}");
        }
    }
}

/// A call that read its file would answer differently once the file exists.
#[test]
fn no_key_reads_or_writes_the_file_that_it_names() {
    let folder = std::env::temp_dir().join(format!("quorate-lab-{}", std::process::id()));
    fs::create_dir_all(&folder).expect("a folder can be made");
    let files = [
        ("scenario.toml", SCENARIOS[0].1.to_owned()),
        ("exercise.toml", exercise::built_in_text("three-generals").expect("it is built in")),
        ("protocol.py", "class Protocol: pass\n".to_owned()),
    ];
    // The command line has these options beside the keys.
    let options = ["node", "trace", "svg", "html", "script", "search", "include"];
    let mut requests = Vec::new();
    for (name, _) in &files {
        let path = folder.join(name).display().to_string();
        let keys = KEYS.iter().map(|key| key.name).chain(options);
        // Only a protocol is read in different ways by the ending of its name.
        let keys = keys.filter(|key| *key == "protocol" || *name == files[0].0);
        requests.extend(keys.flat_map(|key| calls_with(key, &path)));
        requests.extend([json!({"pose": {"name": path}}), json!({"solve": {"name": path}})]);
        requests.extend([json!({"grade": [{"name": path}, "p0"]}), json!({"read": [[path]]})]);
    }
    let replies = Vec::from_iter(requests.iter().map(call));
    assert!(replies.iter().any(|reply| reply["outcome"] == "proved"), "no call is valid");
    assert_eq!(fs::read_dir(&folder).expect("the folder exists").count(), 0);
    for (name, text) in &files {
        fs::write(folder.join(name), text).expect("the folder can be written");
    }
    for (request, reply) in requests.iter().zip(replies) {
        assert_eq!(call(request), reply, "{request}");
    }
    fs::remove_dir_all(folder).expect("the folder can be removed");
}

/// Returns the reply to a call about a run of a protocol, with a mutant or without.
fn about_run(call_name: &str, protocol: &str, mutant: Option<&str>) -> Json {
    let mut question = Question::default().protocol(protocol).method(Method::Run);
    question.subject.mutant = mutant.map(String::from);
    call(&json!({call_name: question}))
}

/// No entry of a menu dropped the comparison of logs or the coin, which the proofs are about.
#[test]
fn the_menus_can_break_the_central_rules() {
    for (protocol, rule, mutant) in [
        ("paxos", "1a", "shares-ballots"),
        ("paxos", "1b", "hides-vote"),
        ("raft-core", "5.2 vote", "votes-for-any-log"),
        ("raft-core", "5.3 refuse", "unchecked"),
        ("ben-or", "3c", "never-tosses"),
    ] {
        let run = about_run("change", protocol, None);
        let mutants = run["algorithm"]["mutants"].as_array().expect(protocol);
        let entry = mutants.iter().find(|entry| entry["id"] == mutant).expect(mutant);
        assert_eq!(entry["is_offered"], true, "{entry}");
        assert!(entry["rules"].as_array().expect(mutant).contains(&json!(rule)), "{entry}");

        let shown = about_run("change", protocol, Some(mutant));
        let answer = call(&json!({"ask": shown["check"]}));
        assert_eq!(answer["outcome"], "violated", "{protocol} {mutant}");
    }
}

/// A rule was once a statement and a colon, as in "a message has a later term: store that term".
#[test]
fn each_rule_is_written_in_sentences_and_each_condition_has_its_consequence() {
    for protocol in quorate_built_in::catalogue().descriptors() {
        for rule in protocol.rules.iter().map(|rule| rule.text) {
            assert!(rule.starts_with(char::is_uppercase) && rule.ends_with('.'), "{rule}");
            for sentence in rule.split(". ").filter(|sentence| sentence.starts_with("If ")) {
                assert!(sentence.contains(", then "), "{sentence}");
            }
        }
    }
}

/// Switching off the rule `ask` once stopped the timer too, and so the retries of every proposer.
#[test]
fn a_link_with_a_generated_mutant_is_refused() {
    let error = about_run("ask", "paxos", Some("without-ask"))["error"].to_string();
    assert!(error.contains("paxos has no mutant"), "{error}");
}

/// Nobody learns the first value, so the run keeps agreement. The page once showed it as correct.
#[test]
fn a_run_that_chooses_two_values_is_shown_as_violated() {
    let question = Question::scenario("paxos-two-values-chosen").expect("it is built in");
    let answer = call(&json!({"ask": question.method(Method::Run)}));
    let requirements = answer["run"]["timeline"]["requirements"].as_array().expect("it is drawn");
    let violated = requirements.iter().filter(|required| required["status"] == "violated");
    let violated =
        Vec::from_iter(violated.map(|required| (&required["name"], &required["reason"])));
    assert_eq!(violated, [(&json!("one-value-chosen"), &Json::Null)]);
}
