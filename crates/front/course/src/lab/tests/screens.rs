//! Tests that "Break it" is the library's check of what is on the screen, and that no click makes
//! that check narrower.

use quorate::question::Keyword;
use quorate::script::Script;
use quorate::{Experiment, Method, Question};
use quorate_built_in::catalogue;
use quorate_kernel::Faults;
use quorate_seeds::{seeds, size};
use serde_json::{Value as Json, json};

use super::call;
use crate::chapter::Chapter;
use crate::scene::Scene;

fn scenes() -> impl Iterator<Item = &'static Scene> {
    let of = |chapter: &'static Chapter| {
        chapter.scenes.iter().chain(&chapter.proof.steps).chain(&chapter.experiments)
    };
    Chapter::all().iter().flat_map(of)
}

fn experiment(question: &Question) -> Experiment {
    Experiment::new(catalogue(), question).expect("the question is valid")
}

/// Returns what a user would type to check the protocol of a run: its options, without those that
/// describe that one run.
fn plain_check(run: &Question) -> Question {
    let mut check = experiment(run).explicit().method(Method::Check).script(Script::default());
    (check.subject.inputs, check.subject.seed) = (Vec::new(), None);
    check
}

/// Returns the run that the page gets for a line of options. Its last event is a click.
fn clicked(line: &str) -> Json {
    let run = call(&json!({"change": call(&json!({"read": [line]}))["question"]}));
    assert!(run["error"].is_null(), "{line}: {run}");
    run
}

fn check_of(run: &Json) -> Question {
    serde_json::from_value(run["check"].clone()).expect("a run has its check")
}

fn status_in<'j>(requirements: &'j Json, name: &str) -> &'j Json {
    let all = requirements.as_array().expect("they are a list");
    &all.iter().find(|judged| judged["name"] == name).expect(name)["status"]
}

#[test]
fn the_check_of_a_screen_differs_from_the_plain_one_only_by_a_wider_model() {
    for run in scenes().filter_map(|scene| scene.run.as_ref()) {
        let check = check_of(&call(&json!({"ask": run}))["run"]);
        let plain = plain_check(run);
        let in_plain_model = Question { model: plain.model.clone(), ..check.clone() };
        assert_eq!(in_plain_model.to_string(), plain.to_string());

        let wide = experiment(&check);
        let links = |of: &Experiment| of.model().map(|model| model.links);
        for covered in [experiment(&plain), experiment(run)] {
            assert!(wide.faults >= covered.faults && wide.flips >= covered.flips, "{check}");
            assert!(wide.timing() >= covered.timing(), "{check}");
            assert!(wide.network.is_none() || links(&wide) >= links(&covered), "{check}");
        }
    }
}

/// Returns the runs of the chapters with their own rules, and with each change that a menu offers.
/// Of runs with the same check, one is taken. A script that widens the model is left out.
fn screens() -> Vec<Question> {
    let (mut screens, mut checks) = (Vec::new(), Vec::new());
    for run in scenes().filter_map(|scene| scene.run.as_ref()) {
        let plain = plain_check(run);
        if checks.contains(&plain) {
            continue;
        }
        let shown = &call(&json!({"ask": run}))["run"];
        if check_of(shown).model != plain.model {
            continue;
        }
        checks.push(plain);

        // The script of a scene may not fit other rules.
        let unscripted = experiment(run).explicit().script(Script::default());
        screens.push(run.clone());
        for mutant in shown["algorithm"]["mutants"].as_array().expect("they are a list") {
            if mutant["is_offered"] == true {
                screens.push(unscripted.clone().mutant(mutant["id"].as_str().expect("it is text")));
            }
        }
    }
    screens
}

#[test]
fn break_it_gives_the_verdict_of_the_plain_check() {
    // Only a small group in rounds is sure to be checked within milliseconds.
    let is_quick = |run: &Question| {
        let run = experiment(run);
        run.network.is_none() && run.group.n <= 4 && run.group.f <= 1
    };
    let mut screens = screens();
    screens.retain(|run| size(is_quick(run), experiment(run).group.n <= 5));

    for seed in seeds(12, 12) {
        // The factor is a prime, so that seeds in a row draw screens that are far apart.
        let run = &screens[(seed * 7919 % screens.len() as u64) as usize];
        let answer = call(&json!({"ask": call(&json!({"ask": run}))["run"]["check"]}));
        let verdict = quorate::check(catalogue(), &plain_check(run)).expect("it is valid");

        assert_eq!(answer["outcome"], verdict.leading_outcome().word(), "{run}");
        assert_eq!(answer["headline"], verdict.headline(), "{run}");
        assert_eq!(
            answer["requirements"].as_array().map(Vec::len),
            Some(verdict.requirements.len())
        );
        for judgment in &verdict.requirements {
            let status = status_in(&answer["requirements"], judgment.required.name);
            assert_eq!(status, judgment.status.name(), "{run}");
        }
        let model = json!(format!("model: {}", verdict.model().join(", ")));
        assert!(answer["details"].as_array().expect("it is a list").contains(&model), "{run}");
        if verdict.violation().is_some() {
            assert_eq!(check_of(&answer["run"]).group, plain_check(run).group, "{run}");
        }
    }
}

/// A crash once narrowed the faults to crashes, and Phase King was proved for n = 3f.
#[test]
fn a_click_does_not_narrow_the_faults_of_the_check() {
    for click in ["--crash p2@1", "--omit p2@1:p0", "--flip p2@1"] {
        let check = check_of(&clicked(&format!("phase-king-3f -n 3 -f 1 {click}")));
        assert_eq!(experiment(&check).faults, Faults::Byzantine, "{click}");
        assert_eq!(call(&json!({"ask": check}))["outcome"], "violated", "{click}");
    }

    // Without the name of a kind of faults, a check with flipped bits lets no process fail.
    let flipped = clicked("om -n 4 -f 1 --flip p2@1");
    assert_eq!(check_of(&flipped).model.faults, Some(Faults::Byzantine));

    // Making room for a second crash must not drop the faults that were typed.
    let second = clicked("flood-set -n 4 -f 1 --faults byzantine --crash p0@1 --crash p1@1");
    assert_eq!(check_of(&second).model.faults, Some(Faults::Byzantine));
}

#[test]
fn the_check_of_a_form_keeps_its_options_and_the_kinds_of_faults_of_its_script() {
    for (typed, checked) in [
        ("phase-king-3f -n 3 --crash p2@1", "phase-king-3f -n 3"),
        ("om -n 3 --inputs attack --lie p3@2:p1=retreat", "om -n 3 --inputs attack"),
        ("om -n 4 --faults crash --crash p2@1", "om -n 4 --faults crash"),
        ("flood-set -n 3 -f 1 --lie p0@1:p1=0", "flood-set -n 3 -f 1 --faults byzantine"),
        ("paxos --max-crashes 1 --crash p0@1ms", "paxos --max-crashes 1"),
    ] {
        let form = call(&json!({"read": [format!("check {typed}")]}));
        let written = call(&json!({"unscripted": form["question"]}));
        assert_eq!(written["answer"], checked, "{written}");
        assert_eq!(written["link"][0], Method::Check.word());
    }
}

#[test]
fn a_proof_names_its_faults_in_sight() {
    for faults in ["crash", "byzantine"] {
        let answer = call(&json!({"ask": {"protocol": "om", "n": 4, "f": 1, "faults": faults}}));
        assert_eq!(answer["outcome"], "proved");
        assert!(answer["lines"].to_string().contains(&format!("{faults} faults")), "{answer}");
    }
}

#[test]
fn a_counterexample_of_another_size_is_only_offered() {
    let question = json!({"protocol": "phase-king", "n": 5, "f": 1, "mutant": "at-least"});
    let answer = call(&json!({"ask": question}));
    assert_eq!(status_in(&answer["requirements"], "agreement"), "proved");
    assert_eq!(answer["known_bug"]["n"], 6);

    let known = call(&json!({"ask": answer["known_bug"]}));
    assert_eq!(status_in(&known["requirements"], "agreement"), "violated");
    assert!(known["known_bug"].is_null());
}

/// The page's traitor once stayed, f became 2, and three generals got a tick.
#[test]
fn a_traitor_replaces_as_few_others_as_it_must() {
    let run = clicked("om -n 3 -f 1 --inputs attack --lie p2@2:p1=retreat --lie p0@1:p2=retreat");
    assert_eq!((&run["check"]["f"], &run["timeline"]["traitors"]), (&json!(1), &json!([0])));

    let run = clicked("om -n 7 -f 2 --traitor p0=silent --traitor p6=silent --traitor p1=silent");
    assert_eq!((&run["check"]["f"], &run["timeline"]["traitors"]), (&json!(2), &json!([1, 6])));
}

/// A lie once raised f, and with it the rounds, so that OM(0) turned into OM(1).
#[test]
fn a_larger_f_adds_no_round() {
    let run = clicked("om -n 4 -f 0 --inputs attack --lie p0@1:p1=retreat");
    assert_eq!((&run["check"]["f"], &run["check"]["rounds"]), (&json!(1), &json!(1)));
    assert_eq!(call(&json!({"ask": run["check"]}))["outcome"], "violated");
}

/// Raft once kept termination with two of three processes dead, because nothing was requested.
#[test]
fn a_run_with_nothing_to_do_neither_keeps_nor_violates_termination() {
    for line in [
        "raft-core -n 3 -f 1 --inputs=-,-,- --crash p0@1ms --crash p1@47ms --until 100ms",
        "paxos -n 3 --inputs 0,-,- --delay 5ms --crash p0@1ms",
    ] {
        let requirements = &clicked(line)["timeline"]["requirements"];
        assert_eq!(status_in(requirements, "termination"), "not-exercised", "{line}");
    }
}

/// The searches of the other pages take up to seconds. `scenes.test.js` asks all in a browser.
#[test]
fn the_check_of_a_page_has_the_verdict_that_the_page_explains() {
    for scene in scenes() {
        let Some(challenge) = &scene.challenge else { continue };
        let check = scene.check(catalogue()).expect("it is valid").expect("the page has a run");
        assert!(!check.subject.require.is_empty(), "{check} must name what its text asks about");

        if size(experiment(&check).network.is_none(), true) {
            assert_eq!(call(&json!({"ask": check}))["outcome"], challenge.verdict, "{check}");
        }
    }
}
