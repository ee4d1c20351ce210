//! The TOML format of exercises: one exercise per file, with an optional introductory story.

use serde::{Deserialize, Serialize};

use quorate_cli::command_error::{CommandError, hint};

/// The built-in exercises from the `exercises` folder, as (name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/exercises.rs"));

/// An exercise for students: an introductory story and a task.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StudentExercise {
    pub(crate) title: String,
    /// The lesson number, by which exercises are sorted.
    #[serde(default)]
    pub(crate) lesson: u16,
    /// The exercise's introduction, as scenes that each show a run.
    #[serde(default)]
    pub(crate) story: Vec<ExerciseStoryScene>,
    pub(crate) task: ExerciseTask,
}

/// One scene of an exercise's introductory story: a prefix of a run, with a few sentences of text.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExerciseStoryScene {
    /// The arguments of `quorate run` for the scene's run.
    pub(crate) run: String,
    /// The round, or the time in milliseconds, up to which the run is shown. By default, all of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) at: Option<f64>,
    pub(crate) text: String,
}

/// The task of an exercise. Exactly one of `require`, `undecided` and `seen` specifies its goal.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExerciseTask {
    pub(crate) text: String,
    /// The arguments of `quorate run` for the base run that the student modifies.
    pub(crate) run: String,
    /// The requirement that the student must violate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) require: Option<String>,
    /// The number of steps for which the student must keep all processes undecided, without
    /// delaying any message for long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) undecided: Option<u32>,
    /// The processes from whose received messages alone the student must identify the traitor.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) seen: Vec<String>,
    /// The names of the command-line options that the student may add to the base run.
    #[serde(default, rename = "with")]
    pub(crate) options: Vec<String>,
    /// The maximum number of command-line options that the student may add to the base run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) changes: Option<usize>,
    /// The arguments of a run that solves the exercise, for exercises whose solution the model
    /// checker cannot find.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) solution: Option<String>,
    /// The text, shown with the solution, that says what the exercise teaches.
    pub(crate) lesson: String,
}

/// The goal of an exercise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ExerciseGoal<'t> {
    /// The student must find a run that violates this requirement.
    Violate(&'t str),
    /// The student must find a run in which no process decides for this many steps.
    Undecided(u32),
    /// The student must identify the possible traitors from the messages that these processes
    /// received.
    Traitor(&'t [String]),
}

impl ExerciseTask {
    /// Returns the task's goal, or an error unless exactly one is specified.
    pub(crate) fn goal(&self) -> Result<ExerciseGoal<'_>, CommandError> {
        match (&self.require, self.undecided, &*self.seen) {
            (Some(name), None, []) => Ok(ExerciseGoal::Violate(name)),
            (None, Some(steps), []) => Ok(ExerciseGoal::Undecided(steps)),
            (None, None, [_, ..]) => Ok(ExerciseGoal::Traitor(&self.seen)),
            _ => Err(CommandError::file(
                "a task needs one of these keys, and not two: require = \"NAME\", undecided = \
                 STEPS, seen = [\"p1\"]",
            )),
        }
    }
}

/// Returns the TOML text of a built-in exercise or of an exercise file.
pub(crate) fn text(subject: &str) -> Result<String, CommandError> {
    let built_in = ALL.iter().find(|(name, _)| *name == subject);
    match built_in {
        Some((_, text)) => Ok((*text).to_owned()),
        None if subject.ends_with(".toml") => std::fs::read_to_string(subject)
            .map_err(|error| CommandError::file(format!("{subject} cannot be read: {error}"))),
        None => {
            let near = hint(subject, ALL.iter().map(|(name, _)| *name));
            Err(CommandError::usage(format!(
                "there is no exercise {subject:?}{near} (`quorate exercise` lists them; a file \
                 ends in .toml)"
            )))
        }
    }
}

/// Parses and validates a built-in exercise or an exercise file.
pub(crate) fn read(subject: &str) -> Result<StudentExercise, CommandError> {
    let text = text(subject)?;
    let in_file = |what: String| CommandError::file(format!("{subject}: {what}"));
    let exercise: StudentExercise =
        toml::from_str(&text).map_err(|error| in_file(error.to_string().trim_end().into()))?;
    exercise.task.goal().map_err(|failure| in_file(failure.text))?;
    Ok(exercise)
}

/// Returns all built-in exercises, sorted by lesson.
pub(crate) fn all() -> Result<Vec<(&'static str, StudentExercise)>, CommandError> {
    let mut all = Vec::new();
    for (name, _) in ALL {
        all.push((*name, read(name)?));
    }
    all.sort_by_key(|(name, exercise)| (exercise.lesson, *name));
    Ok(all)
}
