//! The TOML format of a chapter, and the chapters of the folder `course`.

use std::sync::LazyLock;

use quorate::Question;
use quorate::question::Keyword;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::input;
use crate::scene::Scene;

/// The built-in chapters in their order, as (number and name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/course.rs"));

/// A chapter of the course.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chapter {
    /// The name of the file, without its number.
    #[serde(skip)]
    pub name: &'static str,
    /// The position in the course, from 1.
    #[serde(skip)]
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
    /// Its story.
    #[serde(rename = "scene")]
    pub scenes: Vec<Scene>,
    /// Why its claim is true.
    pub proof: ProofIdea,
}

/// The idea of a chapter's proof.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofIdea {
    /// Its steps.
    pub steps: Vec<String>,
    /// What checks it.
    #[serde(default)]
    pub evidence: Vec<Evidence>,
}

/// A command that checks a claim of a chapter.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Evidence {
    question: Option<Question>,
    /// What to type after `quorate prove`, for a claim about all algorithms.
    prove: Option<String>,
    /// The beginning of its verdict.
    pub verdict: String,
}

impl Chapter {
    /// Returns all chapters in order.
    pub fn all() -> &'static [Self] {
        static CHAPTERS: LazyLock<Vec<Chapter>> = LazyLock::new(|| {
            let read = |(number, (file, text)): (usize, &(&'static str, &str))| {
                let name = file.split_once('-').map_or(*file, |(_, name)| name);
                Chapter { name, number, ..toml::from_str(text).expect("the tests read it") }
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

    /// Returns the chapter as the lab reads it.
    pub fn json(&self) -> Json {
        let story = Json::from_iter(self.scenes.iter().map(Scene::json));
        let checked = |it: &Evidence| json!({"command": it.command(), "verdict": it.verdict});
        let evidence = Json::from_iter(self.proof.evidence.iter().map(checked));
        json!({
            "name": self.name, "number": self.number, "title": self.title,
            "question": self.question, "names": self.names, "story": story, "cover": self.cover,
            "proof": {"steps": self.proof.steps, "evidence": evidence},
            "exercises": self.exercises, "homework": self.homework,
        })
    }
}

impl Evidence {
    /// Returns what a reader types after `quorate`.
    pub fn command(&self) -> String {
        match &self.question {
            Some(question) => format!("{} {}", question.method.word(), input::brief(question)),
            None => format!("prove {}", self.prove.as_deref().unwrap_or_default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorate::Catalogue;

    use super::Chapter;
    use crate::exercise;

    #[test]
    fn every_scene_states_facts_and_they_are_true() {
        let mut wrong = Vec::new();
        for chapter in Chapter::all() {
            assert!(chapter.cover < chapter.scenes.len(), "{}", chapter.name);
            for scene in &chapter.scenes {
                assert!(!scene.facts.is_empty(), "{}", scene.text);
                assert_eq!(scene.captions.len(), 2 * usize::from(scene.beside.is_some()));
                wrong.extend(scene.traces(Catalogue::known()).err().map(|error| error.to_string()));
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
