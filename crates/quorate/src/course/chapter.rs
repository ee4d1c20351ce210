//! The TOML format of a chapter, and the chapters of the folder `course`.

use quorate_cli::command_error::CommandError;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::exercise::Scene;

/// The built-in chapters in their order, as (number and name, TOML text) pairs.
const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/course.rs"));

/// A chapter of the course.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Chapter {
    /// The name of the file, without its number.
    #[serde(skip)]
    pub(crate) name: &'static str,
    /// The position in the course, from 1.
    #[serde(skip)]
    pub(crate) number: usize,
    pub(crate) title: String,
    pub(crate) question: String,
    /// Other words that lead to this chapter.
    pub(crate) also: Vec<String>,
    /// The display names of p0, p1, and so on.
    #[serde(default)]
    pub(crate) names: Vec<String>,
    /// The arguments that the chapter's name stands for after `quorate run`.
    pub(crate) run: String,
    /// The same after `quorate check` and `quorate sweep`.
    pub(crate) check: String,
    /// The same after `quorate prove`, if the chapter is about all algorithms.
    pub(crate) prove: Option<String>,
    #[serde(default)]
    pub(crate) exercises: Vec<String>,
    /// The index of the scene on the chapter's card.
    pub(crate) cover: usize,
    pub(crate) homework: Option<String>,
    #[serde(rename = "scene")]
    pub(crate) scenes: Vec<Scene>,
    pub(crate) proof: ProofIdea,
}

/// The idea of a chapter's proof.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProofIdea {
    pub(crate) steps: Vec<String>,
    #[serde(default)]
    pub(crate) evidence: Vec<Evidence>,
}

/// A command that checks a claim of a chapter.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Evidence {
    /// The arguments of `quorate`.
    pub(crate) command: String,
    /// The beginning of its verdict.
    pub(crate) verdict: String,
}

impl Chapter {
    /// Returns all chapters in order.
    pub(crate) fn all() -> Result<Vec<Self>, CommandError> {
        let read = |(index, (file, text)): (usize, &(&'static str, &str))| {
            let name = file.split_once('-').map_or(*file, |(_, name)| name);
            let chapter = toml::from_str(text);
            let chapter = chapter.map_err(|it| CommandError::internal(format!("{file}: {it}")))?;
            Ok(Self { name, number: index + 1, ..chapter })
        };
        ALL.iter().enumerate().map(read).collect()
    }

    /// Returns the words that lead to the chapter, its own name first.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        let others = self.also.iter().chain(&self.exercises).chain([&self.title]);
        [self.name].into_iter().chain(others.map(String::as_str))
    }

    /// Returns the chapter as the lab reads it.
    pub(crate) fn json(&self) -> Result<Json, CommandError> {
        let story = self.scenes.iter().map(Scene::json).collect::<Result<Vec<_>, _>>()?;
        Ok(json!({
            "name": self.name, "number": self.number, "title": self.title,
            "question": self.question, "names": self.names, "story": story, "cover": self.cover,
            "proof": self.proof, "exercises": self.exercises, "homework": self.homework,
        }))
    }
}
