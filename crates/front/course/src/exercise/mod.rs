//! Exercises: tasks to solve by hand, one in each TOML file.

pub mod files;
mod grading;
pub mod handed_in;
mod solution;
#[cfg(test)]
mod tests;
mod traitors;
mod worksheet;

use std::collections::BTreeMap;
use std::path::Path;

use quorate::{Catalogue, Error, Question, Result};
use quorate_files::has_ending;
use quorate_trace::text::hint;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use self::files::{TOML_BYTES_MAX, parse_toml};
pub use self::grading::Grade;
pub use self::solution::Solution;
pub use self::worksheet::Posed;
#[cfg(all(test, feature = "lab"))]
pub(crate) use self::worksheet::PosedTask;
use crate::input;
use crate::scene::{Recorded, Scene};

/// The built-in exercises from the `exercises` folder, as (name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/exercises.rs"));

/// The answer that a task has no solution.
const IMPOSSIBLE: &str = "impossible";

/// An exercise for students: an introductory story and a task.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exercise {
    /// Its heading.
    pub title: String,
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
    /// What the student is to do.
    pub task: Task,
}

/// The task of an exercise. Exactly one of `require`, `undecided` and `seen` specifies its goal.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// The task in words.
    pub text: String,
    /// The run that the student changes.
    #[serde(deserialize_with = "input::run")]
    pub(crate) run: Question,
    /// The requirement that the student must violate.
    pub(crate) require: Option<String>,
    /// The number of steps for which the student must keep all processes undecided, without
    /// delaying any message for long.
    pub(crate) undecided: Option<u32>,
    /// The processes from whose received messages alone the student must identify the traitor.
    #[serde(default)]
    pub(crate) seen: Vec<String>,
    /// The kinds of events that the student may add.
    #[serde(default, rename = "with")]
    pub(crate) options: Vec<String>,
    /// The most events that the student may add.
    pub(crate) changes: Option<usize>,
    /// What solves the task, if a search cannot find it: the keys to add to its run. It is
    /// `impossible` if the author knows that nothing does.
    solution: Option<Json>,
    /// The text, shown with the solution, that says what the exercise teaches.
    #[serde(default)]
    pub(crate) lesson: String,
    /// What `quorate grade` gives for a solution.
    #[serde(default = "one_point")]
    pub points: u32,
}

fn one_point() -> u32 {
    1
}

/// The goal of an exercise.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Goal<'t> {
    /// The student must find a run that violates this requirement.
    Violate(&'t str),
    /// The student must find a run in which no process decides for this many steps.
    Undecided(u32),
    /// The student must identify the possible traitors from the messages that these processes
    /// received.
    Traitor(Vec<u16>),
}

impl Task {
    /// Returns the task's goal, or an error unless exactly one is specified.
    fn goal(&self) -> Result<Goal<'_>> {
        match (&self.require, self.undecided, &*self.seen) {
            (Some(name), None, []) => Ok(Goal::Violate(name)),
            (None, Some(steps), []) => Ok(Goal::Undecided(steps)),
            (None, None, [_, ..]) => Ok(Goal::Traitor(
                self.seen.iter().map(|name| input::process(name)).collect::<Result<_>>()?,
            )),
            _ => Err(Error::File(
                "a task needs one of these keys, and not two: require = \"NAME\", undecided = \
                 STEPS, seen = [\"p1\"]"
                    .into(),
            )),
        }
    }

    /// Makes a run, and judges it by the task's requirement.
    fn make(&self, catalogue: &Catalogue, question: &Question) -> Result<Recorded> {
        let mut question = question.clone();
        question.subject.require = self.require.iter().cloned().collect();
        Recorded::new(catalogue, &question)
    }
}

impl Exercise {
    /// Reads a built-in exercise or a file, in the variant of `student`.
    ///
    /// # Errors
    /// If there is none, or it is invalid.
    pub fn open(name: &str, student: Option<&str>) -> Result<Self> {
        Self::read(name, text(name)?, student)
    }

    pub(crate) fn read(name: &str, mut text: String, student: Option<&str>) -> Result<Self> {
        #[derive(Deserialize)]
        struct Template {
            #[serde(default)]
            variants: BTreeMap<String, Vec<String>>,
        }
        let Template { variants } = parse_toml(name, &text)?;
        let count = variants.values().next().map_or(1, Vec::len);
        for (key, choices) in &variants {
            if choices.len() != count || count == 0 {
                return Err(Error::File(format!(
                    "{name}: all variants need the same number of choices, at least one"
                )));
            }
            let placeholder = format!("{{{key}}}");
            let choice = &choices[variant_of(student) % count];

            // A choice may contain placeholders itself, so the text could grow exponentially.
            let added = text.matches(&placeholder).count().saturating_mul(choice.len());
            if text.len().saturating_add(added) as u64 > 2 * TOML_BYTES_MAX {
                return Err(Error::File(format!(
                    "{name} is too large with its variants filled in: the limit is 2 MiB"
                )));
            }
            text = text.replace(&placeholder, choice);
        }
        let exercise: Self = parse_toml(name, &text)?;
        exercise.task.goal().map_err(|error| Error::File(format!("{name}: {error}")))?;
        Ok(exercise)
    }
}

/// Returns the TOML text of a built-in exercise or of an exercise file.
pub(crate) fn text(subject: &str) -> Result<String> {
    if !has_ending(subject, ".toml") {
        return built_in_text(subject);
    }
    quorate_files::read_text(Path::new(subject), TOML_BYTES_MAX)
        .map_err(|error| Error::File(error.to_string()))
}

/// Returns the TOML text of a built-in exercise.
pub(crate) fn built_in_text(name: &str) -> Result<String> {
    let found = ALL.iter().find(|(known, _)| *known == name);
    found.map(|(_, text)| (*text).to_owned()).ok_or_else(|| {
        Error::question(format!(
            "there is no exercise {name:?}{} (`quorate exercise` lists them; a file ends in .toml)",
            hint(name, names())
        ))
    })
}

/// Returns the names of the built-in exercises.
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|(name, _)| *name)
}

/// Returns a student's name in lower case and with single spaces.
fn student_key(student: &str) -> String {
    student.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

/// Returns the number of a student's variant: FNV-1a of the name's key, or 0 without a name.
/// It must never change, since links that were handed in depend on it.
fn variant_of(student: Option<&str>) -> usize {
    let Some(student) = student else { return 0 };
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    (student_key(student).bytes().fold(0x811c_9dc5, step) >> 8) as usize
}

/// Returns true if `argument` names a built-in exercise or an exercise file.
pub fn is_exercise(argument: &str) -> bool {
    let table =
        text(argument).ok().and_then(|text| parse_toml::<toml::Table>(argument, &text).ok());
    table.is_some_and(|table| table.contains_key("task"))
}

/// Returns the built-in exercises with their names, sorted by lesson.
pub fn all() -> Vec<(&'static str, Exercise)> {
    let mut all =
        Vec::from_iter(names().filter_map(|name| Some((name, Exercise::open(name, None).ok()?))));
    all.sort_by_key(|(name, exercise)| (exercise.lesson, *name));
    all
}

/// Returns what `exercise --format json` prints.
pub fn list_json() -> Json {
    let entry = |(name, exercise): (&str, Exercise)| {
        json!({"name": name, "title": exercise.title,
        "scenes": exercise.story.len()})
    };
    let entries = Json::from_iter(all().into_iter().map(entry));
    json!({"schema": "quorate/exercises", "version": 1, "exercises": entries})
}
