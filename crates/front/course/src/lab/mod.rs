//! The lab: one web page, which asks this library on a local server or as WebAssembly inside it.
//!
//! The page has one [`call`], with JSON in and JSON out. Its sources are in `course/lab`.
//!
//! The lab plans no search and words no status. "Break it" and "Check" ask the library's check of
//! what is on the screen, and show the library's words.

#[cfg(feature = "lab")]
mod bundle;
mod changes;
mod known_bugs;
#[cfg(feature = "lab")]
pub mod page;
mod short_script;
#[cfg(test)]
mod tests;
#[cfg(all(test, feature = "lab"))]
mod typescript;

use quorate::question::Keyword;
use quorate::script::{Event, Lie, Message, Script};
use quorate::verdict::{Line, Note, Topic};
use quorate::{Catalogue, Error, Experiment, Method, Question, Result, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::all_runs::{all_runs, without_script};
use crate::exercise::Exercise;
use crate::explain::museum;
use crate::scene::{Judged, Recorded};
use crate::timeline::Timeline;
use crate::vocabulary::with_values;
use crate::{exercise, input};

/// The largest group that is drawn.
const PROCESSES_MAX: u16 = 16;

/// If the script of a counterexample has more characters, its link names the search instead.
const LINK_MAX: usize = 1200;

/// The lines of a verdict that give a bound, a restriction or a condition of its proof.
const LIMITS: [Topic; 5] =
    [Topic::Bounds, Topic::Restrictions, Topic::OnlyIf, Topic::Isolation, Topic::Termination];

/// What the page wants to know. Every question in it is read by [`input`], and so names no file.
#[derive(Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
enum Call {
    /// The verdict of a question, with its run.
    Ask(#[serde(deserialize_with = "input::confined")] Question),
    /// The run of a question whose last event is new. Its model is widened if the event needs that.
    Change(#[serde(deserialize_with = "input::confined")] Question),
    /// For each such question, the one that has a run, if any. In an exercise no model is widened.
    Offers {
        #[cfg_attr(test, ts(as = "Vec<Question>"))]
        questions: Vec<Json>,
        widens: bool,
    },
    /// A check without its script, in a model that has room for the faults of that script.
    Unscripted(#[serde(deserialize_with = "input::confined")] Question),
    /// The question that a user's input stands for. Each item adds to those before it.
    Read(#[cfg_attr(test, ts(type = "Array<object | string>"))] Vec<Json>),
    /// What a traitor can say in place of a message of a run.
    Lies {
        #[serde(deserialize_with = "input::confined")]
        question: Question,
        message: Message,
    },
    /// The story and the task of an exercise.
    Pose(Assignment),
    /// What an answer to it is worth.
    Grade(Assignment, String),
    /// Its solution.
    Solve(Assignment),
}

/// An exercise in the variant of a student. A teacher's own comes with its text.
#[derive(Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
struct Assignment {
    name: String,
    text: Option<String>,
    student: Option<String>,
}

/// A verdict, in the words that the command line has for it.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Answer {
    outcome: &'static str,
    /// What follows that word in the first line.
    headline: String,
    /// The lines without which the first could mislead, such as the faults and bounds of a proof.
    lines: Vec<String>,
    /// All lines in full, and the notes.
    details: Vec<String>,
    requirements: Vec<Judged>,
    /// Whether a proof has bounds, restrictions or conditions, which the lines name.
    is_limited: bool,
    run: Option<Run>,
    /// If a check finds no counterexample to a changed rule, the question that is known to find
    /// one. It may be about another group.
    known_bug: Option<Question>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Solution {
    text: String,
    runs: Vec<Run>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Run {
    asked: Written,
    /// The question about all runs of its model, with all inputs. "Break it" asks it.
    check: Question,
    /// The search that has found the run, if its script is too long for a link.
    found_by: Option<Written>,
    timeline: Timeline,
    algorithm: Algorithm,
}

/// A question, with the texts by which the page shows it.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Written {
    question: Question,
    /// The words of its link.
    link: Vec<String>,
    /// All its options, as a student hands them in.
    answer: String,
    /// The options that have no field of their own in the form.
    options: String,
    /// Each event of its script.
    events: Vec<String>,
}

/// What a student can read and change of a protocol.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Algorithm {
    name: &'static str,
    source: &'static str,
    /// The id and the text of each rule.
    rules: Vec<(&'static str, &'static str)>,
    mutants: Vec<Mutant>,
    thresholds: Vec<&'static str>,
    /// The fields of the state that are drawn.
    fields: Vec<&'static str>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Mutant {
    id: String,
    /// The ids of the rules that it changes.
    rules: Vec<&'static str>,
    /// What it does instead, unless it leaves its rule out.
    text: Option<String>,
    /// Whether the menu of its rule has it.
    is_offered: bool,
}

/// Reads the tables that most calls need. A worker does that while it waits for its call.
pub fn prepare() {
    museum::experiments();
}

/// Answers a call of the page. If it is invalid, the answer is `{"error": TEXT}`.
///
/// A call can name no file and no command, but it can take any time and memory.
pub fn call(catalogue: &Catalogue, request: &str) -> Json {
    let call = serde_json::from_str(request).and_then(|mut call| {
        convert_seeds(&mut call, &|seed| seed.as_str()?.parse::<u64>().ok().map(Json::from));
        serde_json::from_value(call)
    });

    let answer = call.map_err(Error::question).and_then(|call| reply(catalogue, call));
    let mut answer = answer.unwrap_or_else(|error| json!({"error": error.to_string()}));
    convert_seeds(&mut answer, &|seed| seed.as_u64().map(|seed| seed.to_string().into()));
    answer
}

/// Replaces the seed of each random lie. It has 64 bits, and JavaScript would round it to 53 and so
/// get another run. The page only hands such a seed back, and therefore gets it as a text.
fn convert_seeds(json: &mut Json, convert: &dyn Fn(&Json) -> Option<Json>) {
    match json {
        Json::Array(items) => items.iter_mut().for_each(|item| convert_seeds(item, convert)),
        Json::Object(fields) => {
            if let Some(seed) = fields.get_mut("content").and_then(|lie| lie.get_mut("random"))
                && let Some(converted) = convert(seed)
            {
                *seed = converted;
            }
            fields.values_mut().for_each(|field| convert_seeds(field, convert));
        }
        _ => {}
    }
}

fn reply(catalogue: &Catalogue, call: Call) -> Result<Json> {
    Ok(match call {
        Call::Ask(question) => json!(Answer::new(catalogue, &quorate::ask(catalogue, &question)?)?),
        Call::Change(question) => {
            json!(Run::new(catalogue, &changes::run_with_room(catalogue, &question)?)?)
        }
        Call::Offers { questions, widens } => {
            let run = if widens { changes::run_with_room } else { Recorded::new };
            let possible = |given: Json| -> Result<_> {
                let question =
                    changes::without_search(input::confined(given).map_err(Error::question)?);
                Ok(run(catalogue, &question).ok().map(|run| run.question))
            };
            json!(questions.into_iter().map(possible).collect::<Result<Vec<_>>>()?)
        }
        Call::Unscripted(check) => json!(Written::new(&without_script(catalogue, check)?)),
        Call::Read(items) => {
            let base = Question::default().method(Method::Run);
            let question = items.iter().try_fold(base, |base, item| input::read(item, &base))?;
            json!(Written::new(&with_values(catalogue, question)))
        }
        Call::Lies { question, message } => {
            let mut labels = Experiment::new(catalogue, &question)?.lies(message)?;
            // A label that reads as an index cannot be written in a script.
            labels.retain(|label| {
                let script =
                    Script::from_iter([Event::Lie { message, content: Lie::Label(label.clone()) }]);
                script.to_string().parse().is_ok_and(|read: Script| read == script)
            });
            json!(labels)
        }
        Call::Pose(exercise) => json!(exercise.open()?.pose(catalogue, &exercise.name)?),
        Call::Grade(exercise, answer) => {
            json!(exercise.open()?.task.check(catalogue, &answer)?)
        }
        Call::Solve(exercise) => {
            let solution = exercise.open()?.task.solve(catalogue)?;
            let runs = solution.runs.iter().map(|run| Run::new(catalogue, run));
            json!(Solution { runs: runs.collect::<Result<_>>()?, text: solution.headline })
        }
    })
}

impl Assignment {
    fn open(&self) -> Result<Exercise> {
        let text = self.text.clone().map_or_else(|| exercise::built_in_text(&self.name), Ok)?;
        Exercise::read(&self.name, text, self.student.as_deref())
    }
}

impl Answer {
    fn new(catalogue: &Catalogue, verdict: &Verdict) -> Result<Self> {
        let mut details = details(verdict);
        let search = &verdict.asked.question;
        let drawn = |found: Recorded| {
            if search.method == Method::Run {
                return Run::new(catalogue, &found);
            }
            // The picture says what this run keeps, and not what the search has left open.
            let repeated = Recorded::new(catalogue, &found.question)?;
            let run = Run::new(catalogue, &short_script::shortened(catalogue, repeated))?;
            // The script is the better link, since it needs no search, and since the threads of a
            // check may find another counterexample of the same length.
            let found_by = (run.asked.answer.len() > LINK_MAX).then(|| Written::new(search));
            Ok(Run { found_by, ..run })
        };
        let run = Recorded::of(verdict).and_then(|found| found.map(drawn).transpose());
        // A search has its verdict even if its run cannot be drawn.
        let run = match run {
            Err(error) if verdict.asked.question.method != Method::Run => {
                details.push(error.to_string());
                None
            }
            run => run?,
        };

        let is_unbroken = search.method == Method::Check && verdict.violation().is_none();
        let judged = verdict.requirements.iter().map(|judgment| Judged::new(verdict, judgment));
        Ok(Self {
            outcome: verdict.leading_outcome().word(),
            headline: verdict.headline(),
            lines: essential_lines(verdict),
            details,
            requirements: judged.collect(),
            is_limited: verdict.lines().iter().any(|line| LIMITS.contains(&line.topic)),
            run,
            known_bug: known_bugs::counterexample(catalogue, &verdict.asked)
                .filter(|_| is_unbroken),
        })
    }
}

/// Returns a line of a verdict with its label. The page has no command line, so it gets neither
/// commands nor advice on options.
fn labelled(verdict: &Verdict, line: &Line) -> Option<String> {
    let text = match (line.topic, verdict.cut_short) {
        (Topic::Counterexample(_), _) => return None,
        (Topic::CutShort, Some(stop)) => stop.without_advice(),
        // The whole text would announce the command.
        (Topic::OnlyIf, _) => &line.brief,
        _ => &line.text,
    };
    Some(format!("{}: {text}", line.label))
}

/// Returns the lines that stay in sight below the first. A counterexample needs none, because its
/// picture shows what is broken, and by which faults.
fn essential_lines(verdict: &Verdict) -> Vec<String> {
    if verdict.violation().is_some() {
        return Vec::new();
    }

    let mut lines = Vec::new();
    for mut line in verdict.lines() {
        // The page lists the status of each requirement anyway.
        if line.is_essential && !matches!(line.topic, Topic::Requirements(_)) {
            line.text.clone_from(&line.brief);
            lines.extend(labelled(verdict, &line));
        }
    }
    lines
}

/// Returns all lines and the notes of a verdict.
fn details(verdict: &Verdict) -> Vec<String> {
    let lines = verdict.lines();
    let mut details = Vec::from_iter(lines.iter().filter_map(|line| labelled(verdict, line)));

    for note in &verdict.notes {
        // Who is caught, and who leads, is said of one run. Its picture shows that.
        let is_drawn = matches!(note, Note::Caught { .. } | Note::Leaderless { .. });
        // A student can change neither the handlers nor the budget to get a wider proof.
        let is_for_author = matches!(note, Note::NoBallotProof(..) | Note::NoWiderProof(_));
        if !note.is_detail() && !is_drawn && !is_for_author {
            details.push(note.to_string());
        }
    }
    details
}

impl Run {
    fn new(catalogue: &Catalogue, recorded: &Recorded) -> Result<Self> {
        let Recorded { question, trace, .. } = recorded;
        if trace.header.n > PROCESSES_MAX {
            return Err(Error::question(format!(
                "the lab draws at most {PROCESSES_MAX} processes: use the command line for more"
            )));
        }
        let experiment = Experiment::new(catalogue, question)?;
        let descriptor = &experiment.descriptor;
        let mutants = descriptor.mutant_variants.iter().map(|mutant| Mutant {
            id: mutant.id.clone(),
            rules: mutant.breaks.clone(),
            text: (!mutant.id.starts_with("without-")).then(|| mutant.text.clone()),
            is_offered: known_bugs::is_offered(catalogue, descriptor.name, &mutant.id),
        });
        let thresholds = experiment.code.symbolic.iter().flat_map(|code| code.thresholds);
        let algorithm = Algorithm {
            name: descriptor.name,
            source: descriptor.source,
            rules: descriptor.rules.iter().map(|rule| (rule.id, rule.text)).collect(),
            mutants: mutants.collect(),
            thresholds: thresholds.copied().collect(),
            fields: descriptor.fields.into(),
        };
        Ok(Self {
            asked: Written::new(question),
            check: all_runs(&experiment),
            found_by: None,
            timeline: Timeline::new(recorded).with_crashes(&question.script),
            algorithm,
        })
    }
}

impl Written {
    fn new(question: &Question) -> Self {
        let mut rest = question.clone();
        (rest.subject.protocol, rest.subject.inputs, rest.group, rest.labels) = Default::default();
        Self {
            question: question.clone(),
            link: [vec![question.method.word().into()], question.words()].concat(),
            answer: question.to_string(),
            options: rest.to_string(),
            events: question
                .script
                .iter()
                .map(|event| format!("{} {event}", event.kind()))
                .collect(),
        }
    }
}
