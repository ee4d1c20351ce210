//! Exercises as files: TOML, one file one exercise, with a story before it if one is needed.

use serde::{Deserialize, Serialize};

use quorate_cli::failure::{Failure, hint};

/// The exercises of the folder `exercises`: the name of each, and its file as text.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/exercises.rs"));

/// An exercise: what is told, and what is to be done.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Exercise {
    pub(crate) title: String,
    /// What it is about, in the words of a course: exercises are listed in this order.
    #[serde(default)]
    pub(crate) lesson: u16,
    /// What is told before, with a run for each scene.
    #[serde(default)]
    pub(crate) story: Vec<Scene>,
    pub(crate) task: Task,
}

/// A moment of a run, with a few sentences.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scene {
    /// The run, in the words of `quorate run`.
    pub(crate) run: String,
    /// The round, or the milliseconds, up to which it is shown; all of it if not said.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) at: Option<f64>,
    pub(crate) text: String,
}

/// What is to be done. One of `require`, `undecided` and `seen` says what it is.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Task {
    pub(crate) text: String,
    /// The run that is to be changed, in the words of `quorate run`.
    pub(crate) run: String,
    /// The requirement that is to be broken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) require: Option<String>,
    /// The number of steps in which nobody may decide, although no message waits for long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) undecided: Option<u32>,
    /// Who saw something of the run: from that alone the traitor is to be found.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) seen: Vec<String>,
    /// The options that may be added to the run.
    #[serde(default, rename = "with")]
    pub(crate) options: Vec<String>,
    /// The most options that may be added.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) changes: Option<usize>,
    /// A run that solves it, where the program cannot search for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) solution: Option<String>,
    /// What is to be learnt from the solution.
    pub(crate) lesson: String,
}

/// What an exercise asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Goal<'t> {
    /// A run that breaks this requirement.
    Break(&'t str),
    /// A run in which nobody decides for so many steps.
    Undecided(u32),
    /// The processes that can be the traitor.
    Traitor(&'t [String]),
}

impl Task {
    /// What it asks for.
    pub(crate) fn goal(&self) -> Result<Goal<'_>, Failure> {
        match (&self.require, self.undecided, &*self.seen) {
            (Some(name), None, []) => Ok(Goal::Break(name)),
            (None, Some(steps), []) => Ok(Goal::Undecided(steps)),
            (None, None, [_, ..]) => Ok(Goal::Traitor(&self.seen)),
            _ => Err(Failure::file(
                "a task needs one of these keys, and not two: require = \"NAME\", undecided = \
                 STEPS, seen = [\"p1\"]",
            )),
        }
    }
}

/// The text of the exercise of this name, or in this file.
pub(crate) fn text(subject: &str) -> Result<String, Failure> {
    let built_in = ALL.iter().find(|(name, _)| *name == subject);
    match built_in {
        Some((_, text)) => Ok((*text).to_owned()),
        None if subject.ends_with(".toml") => std::fs::read_to_string(subject)
            .map_err(|error| Failure::file(format!("{subject} cannot be read: {error}"))),
        None => {
            let near = hint(subject, ALL.iter().map(|(name, _)| *name));
            Err(Failure::usage(format!(
                "there is no exercise {subject:?}{near} (`quorate exercise` lists them; a file \
                 ends in .toml)"
            )))
        }
    }
}

/// The exercise of this name, or in this file.
pub(crate) fn read(subject: &str) -> Result<Exercise, Failure> {
    let text = text(subject)?;
    let blamed = |what: String| Failure::file(format!("{subject}: {what}"));
    let exercise: Exercise =
        toml::from_str(&text).map_err(|error| blamed(error.to_string().trim_end().into()))?;
    exercise.task.goal().map_err(|failure| blamed(failure.text))?;
    Ok(exercise)
}

/// All built-in exercises, in the order of a course.
pub(crate) fn all() -> Result<Vec<(&'static str, Exercise)>, Failure> {
    let mut all = Vec::new();
    for (name, _) in ALL {
        all.push((*name, read(name)?));
    }
    all.sort_by_key(|(name, exercise)| (exercise.lesson, *name));
    Ok(all)
}
