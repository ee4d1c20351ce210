//! Tests the calls of the page. None may reach the files of the machine that answers it.

use std::fs;

use quorate::question::{KEYS, SCENARIOS, Section};
use quorate::{Catalogue, Method, Question};
use serde_json::{Value as Json, json};

use crate::exercise;
use crate::scene::Recorded;

fn call(request: &Json) -> Json {
    super::call(Catalogue::known(), &request.to_string())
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
        json!({"break": run}),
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

/// A generated mutant undoes each step that executes its rule. Switching off rule 4 of Phase King
/// once took rule 6 with it, so that nobody decided.
#[test]
fn no_step_has_a_rule_with_a_switch_beside_another_rule() {
    let known = Catalogue::known();
    for (protocol, entry) in super::search::ENTRIES.iter() {
        let own = &known.find(protocol).expect(protocol).descriptor;
        let random = |seed| {
            let question = Question::default().protocol(protocol).method(Method::Run).seed(seed);
            Recorded::new(known, &question).expect(protocol).trace.events
        };
        let events = Vec::from_iter((1..=10).flat_map(random));
        for switch in &entry.switches {
            let mutant = own.mutant_variants.iter().find(|one| one.id == *switch).expect(switch);
            assert!(super::search::is_offered(protocol, mutant), "{protocol} {switch}");
            for event in
                events.iter().filter(|one| one.rules.iter().any(|id| id == mutant.breaks[0]))
            {
                assert_eq!(event.rules, mutant.breaks, "{protocol} {switch}");
            }
        }
    }
}
