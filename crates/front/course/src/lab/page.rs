//! Makes the lab's page, with the lists and pictures that it shows before its program has started.

use quorate::question::{KEYS, Key, Section};
use quorate::{Catalogue, Error, Result};
use serde_json::{Value as Json, json};

use super::html_bundle;
use crate::chapter::Chapter;
use crate::errata::{Erratum, errata};
use crate::exercise;
use crate::exercise::Exercise;
use crate::explain::catalogue::list_json;
use crate::explain::{museum, scenarios};
use quorate_trace::text::wrapped;

/// The lab's program as gzipped WebAssembly, built by `cargo xtask lab`.
const PROGRAM: &[u8] = include_bytes!("quorate.wasm.gz");

/// Who a page is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Audience {
    /// A solution is shown on request.
    Anybody,
    /// The page has one exercise, without its solution.
    Student,
    /// The page has one exercise, and opens with its solution.
    Teacher,
}

/// What a page opens with.
#[derive(Clone, Copy, Debug)]
pub struct Page<'a> {
    /// The name of a chapter.
    pub chapter: Option<&'a str>,
    /// The name or the file of an exercise.
    pub exercise: Option<&'a str>,
    /// The student whose variant it has.
    pub student: Option<&'a str>,
    /// Whether it shows the chapters as slides.
    pub slides: bool,
}

impl Page<'_> {
    /// Returns the page as one HTML file.
    ///
    /// # Errors
    /// If the exercise is invalid, or the page would give its answer to a student.
    pub fn html(self, catalogue: &Catalogue, audience: Audience) -> Result<String> {
        if PROGRAM.is_empty() {
            return Err(Error::question(
                "this build lacks the page's program: run `cargo xtask lab`, and build again",
            ));
        }
        let with_cover = |chapter: &Chapter| {
            let mut json = chapter.json();
            json["picture"] = json!(chapter.scenes[chapter.cover].traces(catalogue)?.last());
            Ok(json)
        };
        let options =
            KEYS.iter().filter(|it| it.section < Section::Budget && it.name != "protocol");
        let help = |it: &Key| {
            format!("{} {}\n{}\n", it.option(), it.placeholder, wrapped(it.help, "    "))
        };
        let mut data = json!({
            "chapter": self.chapter, "student": self.student, "slides": self.slides,
            "solved": audience == Audience::Teacher, "sheet": audience == Audience::Student,
            "course": Chapter::all().iter().map(with_cover).collect::<Result<Json>>()?,
            "protocols": list_json(catalogue)["protocols"],
            "pieces": museum::list_json(catalogue)["pieces"],
            "scenarios": scenarios::list_json()["scenarios"],
            "exercises": exercise::list_json()["exercises"],
            "errata": Json::from_iter(errata().map(Erratum::json)),
            "options": String::from_iter(options.map(help)),
        });
        if let Some(name) = self.exercise {
            let (exercise, text) = (Exercise::open(name, self.student)?, exercise::text(name)?);
            // Links that were handed in have this name.
            data["exercise"] = "/exercise.toml".into();
            if audience != Audience::Student {
                data["text"] = text.into();
            } else if exercise.task.seen.is_empty() {
                data["text"] = without_solution(&text).into();
            } else if self.student.is_some() || exercise.variants.is_empty() {
                // Even the run of this task would give the answer away.
                data["posed"] = exercise.json(catalogue, "")?;
                data["posed"]["task"]["lesson"] = "".into();
            } else {
                return Err(Error::question(
                    "a page with all variants would contain the answers: add --student NAME",
                ));
            }
        }
        Ok(html_bundle::page(PROGRAM, &data))
    }
}

fn without_solution(text: &str) -> String {
    let mut table: toml::Table = text.parse().unwrap_or_default();
    if let Some(toml::Value::Table(task)) = table.get_mut("task") {
        task.retain(|key, _| key != "solution" && key != "lesson");
    }
    // A variant may hold a part of the solution, which nothing uses any more.
    let rest = table.to_string();
    if let Some(toml::Value::Table(variants)) = table.get_mut("variants") {
        variants.retain(|key, _| rest.contains(&format!("{{{key}}}")));
    }
    table.to_string()
}
