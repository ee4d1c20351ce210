//! Checks a student's answer to an exercise.

use quorate_catalogue::Catalogue;

use super::base_run::base_run;
use super::grading::{ExerciseGrade, grade};
use super::possible_traitors::suspects;
use super::run_diff::{
    TraceWithArguments, added_options, execute, is_same_size, parse_processes, split,
};
use super::solution;
use super::toml_format::{ExerciseGoal, ExerciseTask, IMPOSSIBLE};
use crate::input::named_processes::name_processes;
use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;

/// Checks a student's answer to an exercise: the arguments of a run, a list of possible traitors,
/// or `impossible`.
pub(super) fn check(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    answer: &str,
) -> Result<ExerciseGrade, CommandError> {
    let goal = task.goal()?;
    if let ExerciseGoal::Traitor(observers) = goal {
        return check_suspects(catalogue, task, observers, answer);
    }
    let base = base_run(catalogue, task)?;
    if answer.trim() == IMPOSSIBLE {
        return check_impossible(catalogue, task, &base);
    }
    check_run(catalogue, task, &base, split(answer)?)
}

/// Checks the claim that the task has no solution. The search may know faults that the task
/// forbids, so its run refutes the claim only if it is itself an answer.
fn check_impossible(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    base: &TraceWithArguments,
) -> Result<ExerciseGrade, CommandError> {
    let solution = solution::solve(catalogue, task)?;
    if solution.is_impossible {
        return Ok(ExerciseGrade::new(
            true,
            format!("there is no such run. {}", solution.headline),
        ));
    }
    let is_answer = |run: &solution::ExerciseSolutionRun| {
        task.undecided.is_some()
            || check_run(catalogue, task, base, run.arguments.clone()).is_ok_and(|it| it.solved)
    };
    if solution.runs.iter().any(is_answer) {
        return Ok(ExerciseGrade::new(false, "there is such a run"));
    }
    Err(CommandError::file(format!(
        "not graded: the search cannot tell whether this task has a solution. Give the exercise \
         solution = \"ARGUMENTS\" or solution = \"{IMPOSSIBLE}\""
    )))
}

fn check_run(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    base: &TraceWithArguments,
    arguments: Vec<String>,
) -> Result<ExerciseGrade, CommandError> {
    let is_command = |argument: &String| argument == "quorate" || argument == "run";
    let mut arguments: Vec<String> = arguments.into_iter().skip_while(is_command).collect();
    name_processes(&mut arguments);
    // A handed-in answer must not start a run of any size.
    if !is_same_size(base, &arguments)? {
        return Ok(ExerciseGrade::new(false, format!("begin with: quorate run {}", task.run)));
    }
    let changed = execute(catalogue, &arguments)?;
    if let Some(text) = forbidden_change(task, base, &changed) {
        return Ok(ExerciseGrade::new(false, text));
    }
    Ok(grade(task.goal()?, &changed.trace))
}

/// Returns an explanation if the submitted run differs from the base run in a way that the task
/// forbids.
fn forbidden_change(
    task: &ExerciseTask,
    base: &TraceWithArguments,
    changed: &TraceWithArguments,
) -> Option<String> {
    let options: Vec<String> = task.options.iter().map(|name| format!("--{name}")).collect();
    let options = options.join(", ");
    let Some(added) = added_options(base, changed) else {
        return Some(format!("only {options} may be added to: quorate run {}", task.run));
    };
    if let Some((name, _)) = added.iter().find(|(name, _)| !task.options.iter().any(|o| o == name))
    {
        return Some(format!("--{name} may not be used here, only {options}"));
    }
    let most = task.changes.unwrap_or(usize::MAX);
    let count = |number: usize| plural(number as u128, "change");
    (added.len() > most)
        .then(|| format!("this takes {}, and {most} may be made", count(added.len())))
}

/// Checks that the answer lists exactly the processes that could be the traitor.
fn check_suspects(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    observers: &[String],
    answer: &str,
) -> Result<ExerciseGrade, CommandError> {
    let by = parse_processes(observers)?;
    let mut line = vec!["--faulty".to_owned(), answer.to_owned()];
    name_processes(&mut line);
    let mut names: Vec<String> = line[1].split(',').map(|name| name.trim().to_string()).collect();
    let n = base_run(catalogue, task)?.trace.header.n;
    if let Some(other) = names.iter().find(|name| (0..n).all(|id| **name != format!("p{id}"))) {
        return Ok(ExerciseGrade::new(false, format!("{other:?} is none of p0 to p{}", n - 1)));
    }
    names.sort_by_key(|name| (name.len(), name.clone()));
    let found = suspects(catalogue, &task.run, &by)?;
    let right: Vec<String> = found.iter().map(|(who, _)| format!("p{who}")).collect();
    if names == right {
        let text = match &*right {
            [one] => format!("only {one} can have lied"),
            all => format!("each of {} can have lied, and nobody can tell which", all.join(", ")),
        };
        return Ok(ExerciseGrade::new(true, text));
    }
    let missing = right.iter().find(|who| !names.contains(who));
    let wrong = names.iter().find(|who| !right.contains(who));
    Ok(ExerciseGrade::new(
        false,
        match (wrong, missing) {
            (Some(who), _) => {
                format!("{who} cannot have lied alone: the others would have seen other messages")
            }
            (None, Some(_)) => "somebody else can have lied too".into(),
            (None, None) => "name each process once".into(),
        },
    ))
}
