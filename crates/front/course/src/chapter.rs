//! The TOML format of a chapter, and the chapters of the folder `course/chapters`.

use std::sync::LazyLock;

use quorate::Question;
use quorate::question::Keyword;
use serde::{Deserialize, Serialize};

use crate::input;
use crate::scene::Scene;

/// The built-in chapters in their order, as (number and name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/chapters.rs"));

/// A chapter of the course.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
pub struct Chapter {
    /// The name of the file, without its number.
    #[serde(skip_deserializing)]
    pub name: &'static str,
    /// The position in the course, from 1.
    #[serde(skip_deserializing)]
    pub number: usize,
    /// Its heading.
    pub title: String,
    /// What it asks.
    pub question: String,
    /// The words that stand for its questions `run` and `check`.
    #[serde(default)]
    pub about: Vec<String>,
    /// Other words that lead to this chapter. They never give a verdict.
    pub also: Vec<String>,
    /// The display names of p0, p1, and so on.
    #[serde(default)]
    pub names: Vec<String>,
    /// Its main run.
    #[serde(deserialize_with = "input::run")]
    pub run: Question,
    /// Its main search.
    pub check: Question,
    /// What to type after `quorate prove`, if the chapter is about all algorithms.
    pub prove: Option<String>,
    /// The names of its exercises.
    #[serde(default)]
    pub exercises: Vec<String>,
    /// The index of the scene on the chapter's card.
    pub cover: usize,
    /// A question to answer on paper.
    pub homework: Option<String>,
    /// Its answer, for teachers.
    pub answer: Option<String>,
    /// Its story.
    #[serde(alias = "scene")]
    pub scenes: Vec<Scene>,
    /// Why its claim is true.
    pub proof: Proof,
    /// Scenes in which a rule is changed, or something is asked of all runs.
    #[serde(default, alias = "experiment")]
    pub experiments: Vec<Scene>,
}

/// The idea of a chapter's proof.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
pub struct Proof {
    /// Its steps.
    #[serde(alias = "step")]
    pub steps: Vec<Scene>,
    /// What checks it.
    #[serde(default)]
    pub evidence: Vec<Evidence>,
}

/// A command that checks a claim of a chapter.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
pub struct Evidence {
    question: Option<Question>,
    /// What to type after `quorate prove`, for a claim about all algorithms.
    prove: Option<String>,
    /// The beginning of its verdict.
    pub verdict: String,
    /// What that covers, if the command does not say so.
    pub scope: Option<String>,
    /// What a reader types after `quorate`.
    #[serde(skip_deserializing)]
    pub command: String,
}

impl Chapter {
    /// Returns all chapters in order.
    pub fn all() -> &'static [Self] {
        static CHAPTERS: LazyLock<Vec<Chapter>> = LazyLock::new(|| {
            let read = |(number, (file, text)): (usize, &(&'static str, &str))| {
                let name = file.split_once('-').map_or(*file, |(_, name)| name);
                let mut table: toml::Table = text.parse().expect(file);
                let runs = table.remove("runs").unwrap_or(toml::Table::new().into());
                let mut all = toml::Value::Table(table);
                substitute(&mut all, &runs);
                let mut chapter = Chapter { name, number, ..all.try_into().expect(file) };
                chapter.proof.evidence.iter_mut().for_each(|it| it.command = it.command());
                chapter
            };
            (1..).zip(ALL).map(read).collect()
        });
        &CHAPTERS
    }

    /// Returns the words that lead to the chapter, its own name first.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        let others =
            self.about.iter().chain(&self.also).chain(&self.exercises).chain([&self.title]);
        [self.name].into_iter().chain(others.map(String::as_str))
    }
}

/// Gives each table with `like = NAME` the keys that it lacks of that entry of `runs`.
fn substitute(value: &mut toml::Value, runs: &toml::Value) {
    value.as_array_mut().into_iter().flatten().for_each(|it| substitute(it, runs));
    let Some(table) = value.as_table_mut() else { return };
    while let Some(name) = table.remove("like") {
        let run = name.as_str().and_then(|it| runs.get(it)?.as_table()).expect("the run is named");
        let own = std::mem::replace(table, run.clone());
        table.extend(own);
    }
    table.iter_mut().for_each(|(_, it)| substitute(it, runs));
}

impl Evidence {
    fn command(&self) -> String {
        match &self.question {
            Some(question) => format!("{} {}", question.method.word(), input::brief(question)),
            None => format!("prove {}", self.prove.as_deref().unwrap_or_default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::Chapter;
    use crate::exercise;

    #[test]
    fn every_scene_states_facts_and_they_are_true() {
        let mut wrong = Vec::new();
        for chapter in Chapter::all() {
            assert!(chapter.cover < chapter.scenes.len(), "{}", chapter.name);
            assert_eq!(chapter.homework.is_some(), chapter.answer.is_some(), "{}", chapter.name);
            for scene in
                chapter.scenes.iter().chain(&chapter.proof.steps).chain(&chapter.experiments)
            {
                let needs_facts = scene.run.is_some() && scene.challenge.is_none();
                assert!(!needs_facts || !scene.facts.is_empty(), "{}", scene.text);
                assert_eq!(scene.captions.len(), 2 * usize::from(scene.beside.is_some()));
                wrong.extend(
                    scene
                        .traces(quorate_built_in::catalogue())
                        .err()
                        .map(|error| error.to_string()),
                );
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn every_exercise_is_in_one_chapter() {
        let chapters = Chapter::all();
        let mut used: Vec<&str> =
            chapters.iter().flat_map(|it| &it.exercises).map(|it| &**it).collect();
        used.sort_unstable();
        assert_eq!(used, Vec::from_iter(exercise::names().collect::<BTreeSet<_>>()));
    }
}
