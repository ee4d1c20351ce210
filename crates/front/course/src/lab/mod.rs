//! The lab: one web page that opens from disk, with this library inside as WebAssembly.
//!
//! The page has one [`call`], with JSON in and JSON out.

#[cfg(feature = "lab")]
mod html_bundle;
#[cfg(feature = "lab")]
pub mod page;

use quorate::question::Keyword;
use quorate::script::{Event, Message};
use quorate::{Catalogue, Error, Experiment, Method, Question, Result, Verdict};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::exercise::Exercise;
use crate::explain::catalogue::explain;
use crate::scene::Recorded;
use crate::vocabulary::with_values;
use crate::{exercise, input};

/// What the page wants to know.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
enum Call {
    /// The verdict of a question, with its run and further parts.
    Ask {
        question: Question,
        #[serde(default)]
        with: Vec<Part>,
    },
    /// The question that a user's input stands for. Each item adds to those before it.
    Read(Vec<Json>),
    /// The events of a run that are pending at a time, in ticks.
    Pending { question: Question, at: u64 },
    /// What a traitor can say in place of a message of a run.
    Lies { question: Question, message: Message },
    /// The explanation of a word.
    Explain(String),
    /// An exercise, its grade of an answer, or its solution. A teacher's own comes with its text.
    Exercise {
        name: String,
        text: Option<String>,
        student: Option<String>,
        answer: Option<String>,
        #[serde(default)]
        solve: bool,
    },
}

/// A part of a verdict that is made only on request.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Part {
    PointOfNoReturn,
    Files,
}

/// Answers a call of the page. If it is invalid, the answer is `{"error": TEXT}`.
pub fn call(catalogue: &Catalogue, request: &str) -> Json {
    let call =
        serde_json::from_str(request).and_then(serde_json::from_value).map_err(Error::question);
    call.and_then(|it| answer(catalogue, it)).unwrap_or_else(|it| json!({"error": it.to_string()}))
}

fn answer(catalogue: &Catalogue, call: Call) -> Result<Json> {
    Ok(match call {
        Call::Ask { question, with } => verdict(&quorate::ask(catalogue, &question)?, &with)?,
        Call::Read(items) => {
            let base = Question::default().method(Method::Run);
            let question = items.iter().try_fold(base, |base, item| input::read(item, &base))?;
            described(&with_values(catalogue, question))
        }
        Call::Pending { question, at } => {
            let all = Experiment::new(catalogue, &question)?.pending(at)?.into_iter();
            all.map(|it| json!({"text": it.text, "due": it.due, "event": it.event})).collect()
        }
        Call::Lies { question, message } => {
            json!(Experiment::new(catalogue, &question)?.lies(message)?)
        }
        Call::Explain(word) => explain(catalogue, &word)?.into(),
        Call::Exercise { name, text, student, answer, solve } => {
            let text = text.map_or_else(|| exercise::text(&name), Ok)?;
            let exercise = Exercise::read(&name, text, student.as_deref())?;
            match answer {
                Some(answer) => json!(exercise.task.check(catalogue, &answer)?),
                None if solve => {
                    let solution = exercise.task.solve(catalogue)?;
                    let mut json = solution.json();
                    json["runs"] = solution.runs.iter().map(shown).collect();
                    json
                }
                None => exercise.json(catalogue, &name)?,
            }
        }
    })
}

fn verdict(verdict: &Verdict, parts: &[Part]) -> Result<Json> {
    let mut json = verdict.json();
    let (Some(run), Some(recorded)) = (&verdict.run, Recorded::of(verdict)?) else {
        return Ok(json);
    };
    json["shown"] = shown(&recorded);
    for part in parts {
        match part {
            Part::PointOfNoReturn => {
                let point = verdict.violation().map(|it| run.point_of_no_return(it.required.name));
                json["point_of_no_return"] = json!(point.transpose()?);
            }
            Part::Files => {
                let trace = &recorded.trace;
                json["svg"] = quorate_diagram::svg(trace).into();
                json["mmd"] = quorate_diagram::mermaid(trace).into();
                json["jsonl"] = quorate_diagram::json_lines(trace).into();
            }
        }
    }
    Ok(json)
}

/// Returns a run with its question, its picture, and a sentence for each event.
fn shown(Recorded { question, trace }: &Recorded) -> Json {
    let quorate_diagram::PageParts { picture, style, sentences } =
        quorate_diagram::page_parts(trace);
    json!({
        "asked": described(question), "trace": trace,
        "picture": picture, "style": style, "sentences": sentences,
    })
}

/// Returns a question with the texts by which the page shows it: in a link, in a student's answer,
/// in the fields of the form, and in the list of changes.
fn described(question: &Question) -> Json {
    // A change belongs to one run, and the form holds what all runs share.
    let is_change = |it: &Event| {
        question.method == Method::Run && !it.processes().is_empty() && it.kind() != "request"
    };
    let change = |it: &Event| is_change(it).then(|| format!("--{} {it}", it.kind()));
    let mut rest = question.bare();
    rest.script.events.retain(|it| !is_change(it));
    let fields = json!({
        "protocol": rest.subject.protocol.take(), "mutant": rest.subject.mutant.take(),
        "n": rest.group.n.take(), "f": rest.group.f.take(),
        "inputs": std::mem::take(&mut rest.subject.inputs).join(","),
        "runs": rest.sweep.runs.take(), "options": rest.to_string(),
    });
    let link = [vec![question.method.word().into()], input::brief(question).words()].concat();
    json!({
        "question": question, "link": link, "answer": question.to_string(), "fields": fields,
        "changes": Vec::from_iter(question.script.iter().map(change)),
    })
}
