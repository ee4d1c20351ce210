//! Tests of exercises.

use super::{Exercise, Goal, Task};
use crate::input;

#[test]
fn every_exercise_has_a_valid_solution() {
    let catalogue = quorate_built_in::catalogue();
    for name in super::names() {
        let task = &Exercise::open(name, None).expect(name).task;
        let goal = task.goal().expect("there is one goal");
        let solution = task.solve(catalogue).expect(name);
        if let Goal::Traitor(_) = goal {
            assert!(!solution.runs.is_empty(), "{name} has no traitor");
            continue;
        }
        let given = task.make(catalogue, &task.run).expect(name);
        assert!(!goal.grade(&given.trace).solved, "{name} is solved before it begins");
        for run in &solution.runs {
            let outcome = goal.grade(&run.trace);
            assert!(outcome.solved, "{name}: {}", outcome.text);
        }
        assert_ne!(solution.is_impossible, !solution.runs.is_empty(), "{name}");
        let impossible = task.check(catalogue, "impossible").expect(name);
        assert_eq!(impossible.solved, solution.is_impossible, "{name}: {}", impossible.text);
    }
}

/// The official solution must be an answer that is accepted, under the rules of its task.
#[test]
fn a_written_solution_is_accepted_in_every_variant() {
    for name in super::names() {
        for student in ["ann", "bob", "carol", "dan", "eve", "fay"] {
            let task = Exercise::open(name, Some(student)).expect(name).task;
            let Some(solution) = &task.solution else { continue };
            let grade = input::read(solution, &task.run)
                .and_then(|run| task.check_run(quorate_built_in::catalogue(), &run))
                .expect(name);
            assert!(grade.solved, "{name} for {student}: {}", grade.text);
        }
    }
}

/// The search knows other faults than a task allows. It once called a task with flipped bits
/// impossible, and refuted `impossible` with a run of more crashes than were allowed.
#[test]
fn impossible_is_judged_by_the_rules_of_the_task() {
    let judge = |run: &str, more: &str| {
        let task: Task = toml::from_str(&format!("text = ''\nrun = '{run}'\n{more}")).expect(more);
        task.check(quorate_built_in::catalogue(), "impossible").map(|result| result.solved).ok()
    };
    let (om, flood) = ("om -n 4 -f 1 --inputs attack", "flood-set -n 4 -f 2 --inputs 0,1,1,1");
    assert_eq!(judge(om, "require = 'ic1'\nwith = ['lie']"), Some(true));
    assert_eq!(judge(om, "require = 'ic1'\nwith = ['flip']"), None);
    assert_eq!(judge(om, "require = 'ic9'\nwith = ['lie']"), None);
    assert_eq!(judge(flood, "require = 'agreement'\nwith = ['crash']"), Some(true));
    assert_ne!(judge(flood, "require = 'agreement'\nwith = ['lie']"), Some(true));
    let (short, task) = (format!("{flood} --rounds 2"), "require = 'agreement'\nwith = ['crash']");
    assert_eq!(judge(&short, task), Some(false));
    assert_eq!(judge(&short, &format!("{task}\nchanges = 1")), None);
    assert_eq!(judge(&short, &format!("{task}\nchanges = 1\nsolution = 'impossible'")), Some(true));
}

#[test]
fn answers_may_use_the_names_of_the_generals() {
    let is_solved = |name: &str, answer: &str| {
        let task = Exercise::open(name, None).expect(name).task;
        task.check(quorate_built_in::catalogue(), answer).expect(answer).solved
    };
    assert!(is_solved("three-generals-who-lies", "L2, C"));
    assert!(!is_solved("three-generals-who-lies", "C,p9"));
    assert!(is_solved("three-generals", "om -n 3 -f 1 --inputs attack --lie L2@2:L1=retreat"));
}

/// The run once ended before these messages arrived, and was then said to violate agreement.
#[test]
fn a_long_delay_does_not_break_liveness() {
    let task = Exercise::open("reliable-multicast", None).expect("it is built in").task;
    let answer = format!("{} --message 'p0>p1#0=60s' --message 'p0>p2#0=60s'", task.run);
    assert!(!task.check(quorate_built_in::catalogue(), &answer).expect("it is a run").solved);
}

#[test]
fn answer_may_add_only_permitted_options() {
    let catalogue = quorate_built_in::catalogue();
    let exercise = Exercise::open("three-generals", None).expect("it is built in");
    let submit = |answer: &str| exercise.task.check(catalogue, answer).expect(answer);
    let given = "quorate run om -n 3 -f 1 --inputs attack";
    assert!(submit(&format!("{given} --lie p2@2:p1=retreat")).solved);
    for (more, why) in [
        ("", "ic2 holds"),
        ("--lie p2@2:p1=retreat --lie p2@1:p1=", "2 changes"),
        ("--crash p0@2", "may not be used here"),
        ("--commander p1 --lie p2@2:p0=retreat", "only events of the kind lie may be added"),
    ] {
        let outcome = submit(&format!("{given} {more}"));
        assert!(!outcome.solved && outcome.text.contains(why), "{more}: {}", outcome.text);
    }
}
