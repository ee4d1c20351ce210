//! Whether an answer to an exercise is right.

use quorate_catalogue::Catalogue;

use super::changes::{Made, added, make, split};
use super::file::{Goal, Task};
use super::judged::{Outcome, judged, processes};
use super::solution;
use super::suspects::suspects;
use quorate_cli::failure::Failure;
use quorate_cli::text::plural;

/// The answer to an exercise that has none.
const IMPOSSIBLE: &str = "impossible";

/// Checks an answer.
pub(super) fn check(catalogue: &Catalogue, task: &Task, given: &str) -> Result<Outcome, Failure> {
    let goal = task.goal()?;
    if let Goal::Traitor(seen) = goal {
        return named(catalogue, task, seen, given);
    }
    if given.trim() == IMPOSSIBLE {
        let solution = solution::solve(catalogue, task)?;
        return Ok(Outcome::of(
            solution.is_proof,
            match solution.is_proof {
                true => format!("there is no such run. {}", solution.headline),
                false => "there is such a run".into(),
            },
        ));
    }
    let words = split(given)?;
    let words: Vec<String> =
        words.into_iter().skip_while(|word| word == "quorate" || word == "run").collect();
    let (base, made) = (make(catalogue, &split(&task.run)?)?, make(catalogue, &words)?);
    if let Some(text) = forbidden(task, &base, &made) {
        return Ok(Outcome::of(false, text));
    }
    Ok(judged(goal, &made.trace))
}

/// What is different in a run that the exercise does not allow to be.
fn forbidden(task: &Task, base: &Made, made: &Made) -> Option<String> {
    let options: Vec<String> = task.options.iter().map(|name| format!("--{name}")).collect();
    let options = options.join(", ");
    let Some(added) = added(base, made) else {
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

/// Whether these are the processes that can be the traitor.
fn named(
    catalogue: &Catalogue,
    task: &Task,
    seen: &[String],
    given: &str,
) -> Result<Outcome, Failure> {
    let by = processes(seen)?;
    let mut names: Vec<String> = given.split(',').map(|name| name.trim().to_string()).collect();
    names.sort();
    let found = suspects(catalogue, &task.run, &by)?;
    let right: Vec<String> = found.iter().map(|(who, _)| format!("p{who}")).collect();
    if names == right {
        let text = match &*right {
            [one] => format!("only {one} can have lied"),
            all => format!("each of {} can have lied, and nobody can tell which", all.join(", ")),
        };
        return Ok(Outcome::of(true, text));
    }
    let missing = right.iter().find(|who| !names.contains(who));
    let wrong = names.iter().find(|who| !right.contains(who));
    Ok(Outcome::of(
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
