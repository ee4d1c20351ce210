//! The TOML format of exercises: one exercise per file, with an optional introductory story.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::scene::Scene;

use quorate_cli::command_error::{CommandError, hint};

/// The built-in exercises from the `exercises` folder, as (name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/exercises.rs"));

/// The answer that a task has no solution.
pub(super) const IMPOSSIBLE: &str = "impossible";

/// An exercise for students: an introductory story and a task.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StudentExercise {
    pub(crate) title: String,
    /// The lesson number, by which exercises are sorted.
    #[serde(default)]
    pub(crate) lesson: u16,
    /// The exercise's introduction, as scenes that each show a run.
    #[serde(default)]
    pub(crate) story: Vec<Scene>,
    /// The choices for each `{KEY}` in the file. The student's name selects one position, and the
    /// choices at that position are used for all keys.
    #[serde(default)]
    pub(crate) variants: BTreeMap<String, Vec<String>>,
    pub(crate) task: ExerciseTask,
}

/// The task of an exercise. Exactly one of `require`, `undecided` and `seen` specifies its goal.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExerciseTask {
    pub(crate) text: String,
    /// The arguments of `quorate run` for the base run that the student modifies.
    pub(crate) run: String,
    /// The requirement that the student must violate.
    pub(crate) require: Option<String>,
    /// The number of steps for which the student must keep all processes undecided, without
    /// delaying any message for long.
    pub(crate) undecided: Option<u32>,
    /// The processes from whose received messages alone the student must identify the traitor.
    #[serde(default)]
    pub(crate) seen: Vec<String>,
    /// The names of the command-line options that the student may add to the base run.
    #[serde(default, rename = "with")]
    pub(crate) options: Vec<String>,
    /// The maximum number of command-line options that the student may add to the base run.
    pub(crate) changes: Option<usize>,
    /// The arguments of a run that solves the exercise, for exercises whose solution the model
    /// checker cannot find. It is `impossible` if the author knows that there is none.
    pub(crate) solution: Option<String>,
    /// The text, shown with the solution, that says what the exercise teaches.
    #[serde(default)]
    pub(crate) lesson: String,
    /// What `quorate grade` gives for a solution.
    #[serde(default = "one_point")]
    pub(crate) points: u32,
}

fn one_point() -> u32 {
    1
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

/// Returns the names of the built-in exercises.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|(name, _)| *name)
}

/// Returns a student's name in lower case and with single spaces.
pub(super) fn student_key(student: &str) -> String {
    student.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

/// Returns the number of a student's variant: FNV-1a of the name's key, or 0 without a name.
/// It must never change, since links that were handed in depend on it.
fn variant_of(student: Option<&str>) -> usize {
    let Some(student) = student else { return 0 };
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    (student_key(student).bytes().fold(0x811c_9dc5, step) >> 8) as usize
}

/// Parses and validates a built-in exercise or an exercise file, in the variant of `student`.
pub(crate) fn read(subject: &str, student: Option<&str>) -> Result<StudentExercise, CommandError> {
    let in_file = |what: String| CommandError::file(format!("{subject}: {what}"));
    let parse = |text: &str| {
        let exercise = toml::from_str::<StudentExercise>(text);
        exercise.map_err(|error| in_file(error.to_string().trim_end().into()))
    };
    let mut text = text(subject)?;
    let variants = parse(&text)?.variants;
    let count = variants.values().next().map_or(1, Vec::len);
    for (key, choices) in &variants {
        if choices.len() != count || count == 0 {
            return Err(in_file(
                "all variants need the same number of choices, at least one".into(),
            ));
        }
        text = text.replace(&format!("{{{key}}}"), &choices[variant_of(student) % count]);
    }
    let exercise = parse(&text)?;
    exercise.task.goal().map_err(|failure| in_file(failure.text))?;
    Ok(exercise)
}

/// Returns all built-in exercises, sorted by lesson.
pub(crate) fn all() -> Result<Vec<(&'static str, StudentExercise)>, CommandError> {
    let mut all = Vec::new();
    for (name, _) in ALL {
        all.push((*name, read(name, None)?));
    }
    all.sort_by_key(|(name, exercise)| (exercise.lesson, *name));
    Ok(all)
}
