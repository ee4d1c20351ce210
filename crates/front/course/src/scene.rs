//! A scene of a lesson: a run up to some moment, a few sentences, and the facts that they state.

use quorate::verdict::{Judgment, Note, Status};
use quorate::{Catalogue, Error, Experiment, Method, Question, Result, Verdict};
use quorate_trace::text::TICKS_PER_MS;
use quorate_trace::{Event, EventKind, Outcome, Trace, UnsentCause};
use serde::{Deserialize, Serialize, Serializer};

use crate::all_runs::all_runs;
use crate::excuse::excuse;
use crate::graph::Graph;
use crate::input;

/// A run, with the question that gives it.
#[derive(Clone, Debug)]
pub(crate) struct Recorded {
    pub(crate) question: Question,
    pub(crate) trace: Trace,
    pub(crate) requirements: Vec<Judged>,
}

/// What the library says of a requirement.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Judged {
    pub(crate) name: &'static str,
    #[serde(serialize_with = "name_of_status")]
    #[cfg_attr(test, ts(type = "Status"))]
    pub(crate) status: Status,
    /// The library's words for that status.
    pub(crate) words: &'static str,
    /// Why a run does not keep the requirement, if it breaks an assumption or has nothing to do.
    pub(crate) reason: Option<String>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn name_of_status<S: Serializer>(status: &Status, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(status.name())
}

impl Judged {
    pub(crate) fn new(verdict: &Verdict, judgment: &Judgment) -> Self {
        let (name, status) = (judgment.required.name, judgment.status);
        Self { name, status, words: verdict.words(judgment), reason: None }
    }
}

impl Recorded {
    /// Makes one run.
    pub(crate) fn new(catalogue: &Catalogue, question: &Question) -> Result<Self> {
        let verdict = quorate::ask(catalogue, &question.clone().method(Method::Run))?;
        Self::of(&verdict)?.ok_or_else(|| Error::Defect("a run has no events".into()))
    }

    /// Returns the run of a verdict. One that was asked for keeps its script as it was given.
    pub(crate) fn of(verdict: &Verdict) -> Result<Option<Self>> {
        let Some(run) = &verdict.run else { return Ok(None) };
        let trace = run.trace.clone().ok_or_else(|| Error::question(Note::TooLong))?;
        let is_given = verdict.asked.question.method == Method::Run;
        let question = if is_given { verdict.asked.explicit() } else { run.question()? };
        let judged = |judgment| Judged {
            reason: excuse(verdict, &trace, judgment),
            ..Judged::new(verdict, judgment)
        };
        let requirements = verdict.requirements.iter().map(judged).collect();
        Ok(Some(Self { question, trace, requirements }))
    }
}

/// One scene of a chapter, or of the story of an exercise.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Scene {
    /// What it tells.
    pub text: String,
    /// Its run, unless it has a graph or a table.
    #[serde(default, deserialize_with = "input::run")]
    pub run: Option<Question>,
    /// A second run, which is shown beside the first.
    #[serde(default, deserialize_with = "input::run")]
    pub beside: Option<Question>,
    /// A caption for each of the two runs.
    #[serde(default)]
    pub captions: Vec<String>,
    /// The process for which the two runs are indistinguishable.
    same_for: Option<String>,
    /// The round, or the time in milliseconds, up to which the runs are shown. By default, all.
    at: Option<f64>,
    /// What is shown beside the fields that the protocol declares: further fields, the texts that
    /// it draws under a name in parentheses, and as `timer NAME` the last timeout of a timer.
    #[serde(default)]
    show: Vec<String>,
    /// The beginnings of the messages that the last frame keeps, or `(lies)` for all lies. By
    /// default it keeps the latest messages.
    messages: Option<Vec<String>>,
    /// The ids of the rules that the text needs. The first is the one that it is about, and is lit
    /// in the last frame. The others are folded away. By default, those that fire are shown.
    #[serde(default)]
    pub(crate) rules: Vec<String>,
    /// The requirements that the text introduces. From here on, a picture names them if they hold.
    #[serde(default)]
    teaches: Vec<String>,
    /// How it is drawn at first.
    #[serde(default)]
    view: View,
    /// Whether the runs stand for those of any algorithm, so that only their messages are shown.
    #[serde(default)]
    generic: bool,
    graph: Option<Graph>,
    /// The rows of a table, its head first.
    #[serde(default)]
    pub table: Vec<Vec<String>>,
    /// What the student is to predict.
    pub challenge: Option<Challenge>,
    /// What the text says about the run, in the forms that `is_true` reads.
    #[serde(default)]
    pub facts: Vec<String>,
}

/// A way to draw a run.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum View {
    /// The processes, with what each knows.
    #[default]
    Processes,
    /// The space-time diagram.
    SpaceTime,
    /// The tree that this process has drawn.
    Tree(u16),
}

/// The answer to a scene's [check](Scene::check), which the student is to predict. The scene's run
/// names the requirement that its text asks about.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
pub struct Challenge {
    /// The first word of its verdict.
    pub verdict: String,
    /// Why that is so.
    pub reason: String,
}

impl Scene {
    /// Returns the question about all runs of the model of the scene's run, if it has one.
    ///
    /// # Errors
    /// If the run is invalid.
    pub fn check(&self, catalogue: &Catalogue) -> Result<Option<Question>> {
        let Some(run) = &self.run else { return Ok(None) };
        Ok(Some(all_runs(&Experiment::new(catalogue, run)?)))
    }

    /// Returns the one or two runs up to the scene's moment, with these names for the processes.
    ///
    /// # Errors
    /// If a run is invalid.
    pub fn named_traces(&self, catalogue: &Catalogue, names: &[String]) -> Result<Vec<Trace>> {
        Ok(self.runs(catalogue, names)?.into_iter().map(|run| run.trace).collect())
    }

    /// Returns those runs with what the library says of them.
    pub(crate) fn runs(&self, catalogue: &Catalogue, names: &[String]) -> Result<Vec<Recorded>> {
        let record = |question: &Question| {
            let mut question = question.clone();
            question.labels.names = names.into();
            let run = Recorded::new(catalogue, &question)?;
            Ok(Recorded { trace: truncate(run.trace, self.at), ..run })
        };
        self.run.iter().chain(&self.beside).map(record).collect()
    }

    /// Returns the scene's runs as its facts speak of them, in which processes have their ids.
    ///
    /// # Errors
    /// If a run is invalid, a fact is false, or the runs differ for the process `same-for`.
    pub fn traces(&self, catalogue: &Catalogue) -> Result<Vec<Trace>> {
        let traces = self.named_traces(catalogue, &[])?;
        let wrong = |what: String| Error::File(format!("{what}, in the scene {:?}", self.text));
        let pictures = [self.run.is_some(), self.graph.is_some(), !self.table.is_empty()];
        if pictures.into_iter().filter(|is_given| *is_given).count() != 1 {
            return Err(wrong("there must be either a run, a graph or a table".into()));
        } else if self.graph.as_ref().is_some_and(|graph| !graph.is_valid()) {
            return Err(wrong("the graph lacks a node".into()));
        }
        for fact in &self.facts {
            let (trace, claim) = match fact.strip_prefix("beside: ") {
                Some(claim) => (traces.get(1), claim),
                None => (traces.first(), fact.as_str()),
            };
            match trace.and_then(|trace| is_true(claim, trace)) {
                Some(true) => {}
                Some(false) => return Err(wrong(format!("the fact {fact:?} is false"))),
                None => return Err(wrong(format!("the fact {fact:?} cannot be read"))),
            }
        }
        if let Some(process) = self.same_for.as_deref().map(input::process).transpose()?
            && !matches!(&*traces, [one, other] if view(one, process) == view(other, process))
        {
            return Err(wrong(format!("the two runs are not the same for p{process}")));
        }
        Ok(traces)
    }
}

/// Cuts a trace off after a round or a time in milliseconds. It then has no verdicts.
pub(crate) fn truncate(mut trace: Trace, until: Option<f64>) -> Trace {
    let Some(until) = until else { return trace };
    let ticks = (until * TICKS_PER_MS as f64) as u64;
    trace.events.retain(|event| match event.at {
        Some(at) => at <= ticks,
        None => f64::from(event.round) <= until,
    });
    trace.footer.requirements.clear();
    if let Some(time) = &mut trace.header.time {
        time.end_time = time.end_time.min(ticks);
    }
    trace
}

/// Returns all that a process learns in a run, each with its round and time.
fn view(trace: &Trace, process: u16) -> Vec<(u16, Option<u64>, String)> {
    let learns = |event: &Event| match &event.kind {
        EventKind::Receive { from, sent } => match &trace.events.get(*sent as usize)?.kind {
            EventKind::Send { message, .. } => Some(format!("{message} from p{from}")),
            _ => None,
        },
        EventKind::Input { value } | EventKind::Request { request: value, .. } => {
            Some(value.clone())
        }
        EventKind::Timer { timer, .. } => Some(format!("timer {timer}")),
        EventKind::Choose { chosen, .. } => Some(format!("draws {chosen}")),
        EventKind::Crash { .. } => Some("crash".into()),
        _ => None,
    };
    let own = trace.events.iter().filter(|event| event.process == process);
    own.filter_map(|event| Some((event.round, event.at, learns(event)?))).collect()
}

/// Decides a fact about a run. Returns `None` unless it has one of these forms, perhaps after
/// `not`: `R holds`, `R is violated`, `K messages`, `nobody decides`, and for a process P:
/// `P decides V`, `P is undecided`, `P sends M to Q`, `P outputs V`, `P has FIELD = V`,
/// `P draws K`, `P exposes Q`, `P crashes`, `P lies`.
fn is_true(fact: &str, trace: &Trace) -> Option<bool> {
    let decides = |kind: &EventKind| matches!(kind, EventKind::Decide { .. });
    let (subject, rest) = fact.split_once(' ')?;
    let verdict = || trace.footer.requirements.iter().find(|required| required.name == subject);
    match (subject, rest) {
        ("not", _) => return is_true(rest, trace).map(|holds| !holds),
        ("nobody", "decides") => {
            return Some(!trace.events.iter().any(|event| decides(&event.kind)));
        }
        (_, "messages") => return Some(subject.parse() == Ok(trace.footer.messages)),
        (_, "holds") => return Some(verdict()?.verdict == Outcome::Holds),
        (_, "is violated") => return Some(verdict()?.verdict == Outcome::Violated),
        _ => {}
    }
    let process = subject
        .strip_prefix('p')?
        .parse::<u16>()
        .ok()
        .filter(|process| *process < trace.header.n)?;
    let mut kinds =
        trace.events.iter().filter(|event| event.process == process).map(|event| &event.kind);
    let (verb, object) = rest.split_once(' ').unwrap_or((rest, ""));
    match (verb, object) {
        ("is", "undecided") => Some(!kinds.any(decides)),
        ("has", _) => {
            let (name, wanted) = object.split_once(" = ")?;
            let fields = kinds.flat_map(|kind| match kind {
                EventKind::State { fields, computed } => fields.iter().chain(computed).collect(),
                _ => Vec::new(),
            });
            Some(fields.rev().find(|(field, _)| field == name)?.1 == wanted)
        }
        ("decides" | "sends" | "outputs" | "draws" | "exposes", _) | ("crashes" | "lies", "") => {
            Some(kinds.any(|kind| phrases(kind).iter().any(|phrase| phrase == rest)))
        }
        _ => None,
    }
}

/// Returns the facts that an event makes true, without the name of its process.
fn phrases(kind: &EventKind) -> Vec<String> {
    match kind {
        EventKind::Decide { value } => vec![format!("decides {value}")],
        EventKind::Output { value } => vec![format!("outputs {value}")],
        EventKind::Choose { chosen, .. } => vec![format!("draws {chosen}")],
        EventKind::Expose { liar, .. } => vec![format!("exposes p{liar}")],
        EventKind::Crash { .. } => vec!["crashes".into()],
        EventKind::Unsent { cause: UnsentCause::Silence, .. } => vec!["lies".into()],
        EventKind::Send { to, message, honest, .. } => {
            let lie = honest.iter().map(|_| "lies".to_owned());
            lie.chain([format!("sends {message} to p{to}")]).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::Scene;

    /// Returns the error of a scene in which the traitor p2 tells p1 to retreat.
    fn error(more: &str) -> Option<String> {
        let run = "om -n 3 -f 1 --inputs attack --lie p2@2:p1=retreat";
        let scene: Scene =
            toml::from_str(&format!("text = ''\nrun = '{run}'\n{more}")).expect(more);
        scene.traces(quorate_built_in::catalogue()).err().map(|error| error.to_string())
    }

    #[test]
    fn a_scene_with_a_false_fact_is_refused() {
        assert_eq!(error("facts = ['p1 decides retreat', 'p2 lies', 'not p0 lies']"), None);
        let wrong = ["p1 decides attack", "p0 lies", "ic2 holds", "nobody decides", "3 messages"];
        for fact in wrong.into_iter().chain(["p2 sends attack to p1", "p1 is undecided"]) {
            assert!(
                error(&format!("facts = ['{fact}']")).is_some_and(|text| text.contains("false"))
            );
        }
        for fact in ["not p1 decided attack", "not p7 lies", "not ic3 holds", "beside: p2 lies"] {
            assert!(
                error(&format!("facts = ['{fact}']")).is_some_and(|text| text.contains("read"))
            );
        }
    }

    #[test]
    fn runs_that_differ_for_the_named_process_are_refused() {
        let beside = "beside = 'om -n 3 -f 1 --inputs attack --lie p0@1:p2=retreat'";
        assert_eq!(error(&format!("{beside}\nsame-for = 'p1'")), None);
        assert!(error(&format!("{beside}\nsame-for = 'p2'")).is_some());
    }
}
