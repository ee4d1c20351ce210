//! Makes the lab's page, with the lists and pictures that it shows before its program has started.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use quorate::question::Keyword;
use quorate::{Catalogue, Error, Question, Result};
use serde::Serialize;
use serde_json::json;

use super::Answer;
use super::bundle::bundle;
use crate::chapter::Chapter;
use crate::errata::errata;
use crate::exercise::{self, Exercise, Posed};
use crate::input;
use crate::scene::Recorded;
use crate::timeline::Timeline;

/// The variable that names the file which `cargo xtask lab` builds: the lab's program as gzipped
/// WebAssembly.
const WASM_VARIABLE: &str = "QUORATE_LAB_WASM";

/// The content of the file that this variable named during the build, or nothing.
const BUILT_IN_WASM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/quorate.wasm.gz"));

/// The port on which `quorate lab` listens if it is free. Because all labs prefer the same port, a
/// link to one of them also opens in the others.
pub const PORT: u16 = 7867;

/// The exercise to which the front page dares its reader.
const DARE: &str = "three-generals";

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];

/// What the first screen needs.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct Start {
    chapter: Option<String>,
    exercise: Option<&'static str>,
    slides: bool,
    /// The run that moves on the front page.
    opening: Timeline,
    cards: Vec<Card>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct Card {
    name: &'static str,
    title: String,
    question: String,
    names: Vec<String>,
    cover: Timeline,
}

/// What the other screens need beside the program.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct Content {
    audience: Audience,
    student: Option<String>,
    /// The file of the page's own exercise.
    text: Option<String>,
    /// That exercise, if its file would give the answer away.
    posed: Option<Posed>,
    chapters: Vec<Chapter>,
    /// The name and the problem of each protocol.
    protocols: Vec<(&'static str, &'static str)>,
    examples: Vec<Example>,
    /// The address with which the links of a served page begin. It has no secret.
    home: String,
    /// The answer to each question of the chapters, in slides that have no program.
    recorded: Option<Vec<(Question, Answer)>>,
}

/// What answers the calls of a page.
#[derive(Clone, Copy)]
enum Program<'a> {
    /// The server that the page comes from.
    Server,
    /// This gzipped WebAssembly, inside the page.
    WebAssembly(&'a [u8]),
    /// The answers that the chapters need, which are inside the page. No run can be changed.
    Recording,
}

/// A scenario or a published bug.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct Example {
    title: String,
    story: Vec<String>,
    /// The text and the words of each link.
    links: Vec<(String, Vec<String>)>,
}

/// Who a page is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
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
    /// Returns the static page: one HTML file that has its program inside, as WebAssembly. Without
    /// any WebAssembly, slides have the runs of the chapters in place of the program.
    ///
    /// # Errors
    /// If another page lacks the WebAssembly, the exercise is invalid, or the page would give its
    /// answer to a student.
    pub fn standalone(self, catalogue: &Catalogue, audience: Audience) -> Result<String> {
        match webassembly()? {
            Some(wasm) => self.html(catalogue, audience, Program::WebAssembly(&wasm)),
            None if self.slides && self.exercise.is_none() => {
                self.html(catalogue, audience, Program::Recording)
            }
            None => Err(Error::question(format!(
                "a page in a file needs the lab's WebAssembly: run `cargo xtask lab` in Quorate's \
                 repository, and set {WASM_VARIABLE} to the file quorate.wasm.gz that it writes. \
                 The slides of the chapters and a sheet that ends in .md need none"
            ))),
        }
    }

    /// Returns the page that posts each [call](super::call) to its own address.
    ///
    /// # Errors
    /// If the exercise is invalid.
    pub fn served(self, catalogue: &Catalogue) -> Result<String> {
        self.html(catalogue, self.audience(), Program::Server)
    }

    /// Returns who the page is for, unless it is the teacher's own copy. The variant of a student
    /// is made to be handed out.
    pub fn audience(self) -> Audience {
        if self.student.is_some() { Audience::Student } else { Audience::Anybody }
    }

    fn html(
        self,
        catalogue: &Catalogue,
        audience: Audience,
        program: Program<'_>,
    ) -> Result<String> {
        let opening = Exercise::open(DARE, None)?.task.run;
        let start = Start {
            chapter: self.chapter.map(String::from),
            // Links that were handed in have this name.
            exercise: self.exercise.map(|_| "/exercise.toml"),
            slides: self.slides,
            opening: Timeline::new(&Recorded::new(catalogue, &opening)?).outline(),
            cards: Chapter::all()
                .iter()
                .map(|chapter| card(catalogue, chapter))
                .collect::<Result<_>>()?,
        };
        let for_students = |chapter: &Chapter| Chapter { answer: None, ..chapter.clone() };
        let mut content = Content {
            audience,
            student: self.student.map(String::from),
            text: None,
            posed: None,
            chapters: Chapter::all().iter().map(for_students).collect(),
            protocols: catalogue
                .descriptors()
                .map(|protocol| (protocol.name, protocol.problem))
                .collect(),
            examples: examples(),
            home: format!("http://127.0.0.1:{PORT}/"),
            recorded: match program {
                Program::Recording => Some(recording(catalogue)?),
                Program::Server | Program::WebAssembly(_) => None,
            },
        };
        if let Some(name) = self.exercise {
            let (exercise, text) = (Exercise::open(name, self.student)?, exercise::text(name)?);

            if audience != Audience::Student {
                content.text = text.into();
            } else if exercise.task.seen.is_empty() {
                content.text = without_solution(name, &text)?.into();
            } else if self.student.is_some() || exercise.variants.is_empty() {
                // Even the run of this task would give the answer away.
                content.posed.insert(exercise.pose(catalogue, "")?).task.lesson.clear();
            } else {
                return Err(Error::question(
                    "a page with all variants would contain the answers: add --student NAME",
                ));
            }
        }
        let (connect, wasm) = match program {
            Program::Server => ("'self'", &[][..]),
            Program::WebAssembly(wasm) => ("'none'", wasm),
            Program::Recording => ("'none'", &[][..]),
        };
        let parts = [
            ("CONNECT", connect.into()),
            ("STYLE", include_str!(concat!(env!("LAB"), "/lab.css")).into()),
            ("START", embedded(&start)),
            ("CARDS", bundle("cards")),
            ("CONTENT", embedded(&content)),
            ("WORKER", bundle("worker")),
            ("MAIN", bundle("main")),
            ("PROGRAM", STANDARD.encode(wasm)),
        ];
        Ok(quorate_diagram::fill_template(
            include_str!(concat!(env!("LAB"), "/index.html")),
            &parts,
        ))
    }
}

/// Answers each question that the chapters ask: their runs, and what students are to predict.
fn recording(catalogue: &Catalogue) -> Result<Vec<(Question, Answer)>> {
    let mut recorded: Vec<(Question, Answer)> = Vec::new();
    for chapter in Chapter::all() {
        for scene in chapter.scenes.iter().chain(&chapter.proof.steps).chain(&chapter.experiments) {
            let check = scene.check(catalogue)?.filter(|_| scene.challenge.is_some());
            for question in scene.run.iter().chain(&scene.beside).chain(&check) {
                // Several scenes show one run, each up to another moment.
                if recorded.iter().all(|(known, _)| known != question) {
                    let answer = Answer::new(catalogue, &quorate::ask(catalogue, question)?)?;
                    recorded.push((question.clone(), answer));
                }
            }
        }
    }
    Ok(recorded)
}

/// Returns the WebAssembly that the environment names, or else that of this build if it has any.
fn webassembly() -> Result<Option<Vec<u8>>> {
    match std::env::var_os(WASM_VARIABLE).filter(|file| !file.is_empty()) {
        Some(file) => {
            let wrong = |why| Error::File(format!("{WASM_VARIABLE}: {} {why}", file.display()));
            let bytes =
                std::fs::read(&file).map_err(|why| wrong(format!("cannot be read: {why}")))?;
            match bytes.starts_with(GZIP_MAGIC) {
                true => Ok(Some(bytes)),
                false => Err(wrong("is not the quorate.wasm.gz of `cargo xtask lab`".into())),
            }
        }
        None => Ok(BUILT_IN_WASM.starts_with(GZIP_MAGIC).then(|| BUILT_IN_WASM.into())),
    }
}

/// Writes JSON in which no string can close the element that holds it.
fn embedded(data: &impl Serialize) -> String {
    json!(data).to_string().replace('<', "\\u003c")
}

fn card(catalogue: &Catalogue, chapter: &Chapter) -> Result<Card> {
    let Chapter { name, title, question, names, scenes, cover, .. } = chapter.clone();
    let run = scenes[cover].runs(catalogue, &[])?.pop().expect("a cover has a run");
    Ok(Card { name, title, question, names, cover: Timeline::new(&run).outline() })
}

fn examples() -> Vec<Example> {
    let words = |question: &Question| {
        [vec![question.method.word().into()], input::brief(question).words()].concat()
    };
    let errors = errata().map(|erratum| {
        let links = erratum.cases.iter().flat_map(|case| {
            let [published, repaired] = case.trials().map(|trial| words(&trial));
            [(format!("{} as published", case.name), published), ("as repaired".into(), repaired)]
        });
        Example {
            title: format!("{} ({})", erratum.title, erratum.year),
            story: [&erratum.published, &erratum.flaw, &erratum.repair].map(String::clone).into(),
            links: links.collect(),
        }
    });
    let scenarios = quorate::question::SCENARIOS.iter().filter_map(|(name, _)| {
        let title = Question::scenario(name)?.labels.title?;
        let links = vec![((*name).into(), vec!["run".into(), (*name).into()])];
        Some(Example { title, story: Vec::new(), links })
    });
    errors.chain(scenarios).collect()
}

fn without_solution(name: &str, text: &str) -> Result<String> {
    let mut table: toml::Table = exercise::files::parse_toml(name, text)?;
    if let Some(toml::Value::Table(task)) = table.get_mut("task") {
        task.retain(|key, _| key != "solution" && key != "lesson");
    }
    // A variant may hold a part of the solution, which nothing uses any more.
    let rest = table.to_string();
    if let Some(toml::Value::Table(variants)) = table.get_mut("variants") {
        variants.retain(|key, _| rest.contains(&format!("{{{key}}}")));
    }
    Ok(table.to_string())
}
