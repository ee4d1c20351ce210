//! What the Python functions `check`, `sweep`, `run` and `replay` call: keywords in, a verdict out.
//!
//! A keyword such as `max_crashes=1` is the option `--max-crashes 1` of the command, and is read by
//! the same code. The engines work without Python's lock, and take it only to call a handler.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use pyo3::prelude::*;
use quorate::internal::Resources;
use quorate::question::{KEYS, Key, Keyword};
use quorate::trace::Trace;
use quorate::trace::text::hint;
use quorate::{Catalogue, Error, Method, Question, Verdict};
use quorate_commands::report::{Answer, saved_run};
use quorate_commands::trace_files::{check_files, read_trace, write_outputs};
use quorate_diagram::TextOptions;
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::OutputArgs;
use serde_json::{Map, Value as Json, json};

use crate::class::{Class, in_session};
use crate::failure::{Failure, exception};
use crate::session::Session;
use crate::statics::lock;

/// How an answer is shown: `Output` of `_check/supervision.py`.
#[derive(FromPyObject)]
struct Output {
    svg: Option<PathBuf>,
    html: Option<PathBuf>,
    trace: Option<PathBuf>,
    quiet: bool,
    verbose: bool,
    as_commands: bool,
}

impl Output {
    fn args(&self) -> OutputArgs {
        OutputArgs {
            svg: self.svg.clone(),
            html: self.html.clone(),
            trace: self.trace.clone(),
            quiet: self.quiet,
            verbose: self.verbose,
            ..OutputArgs::default()
        }
    }
}

/// A verdict in each of its forms: the arguments of `Verdict` in `_check/verdict.py`.
#[derive(IntoPyObject)]
struct Forms {
    text: String,
    data: String,
    run: Option<Run>,
    /// The code and the changes of each step of a counterexample.
    listing: Option<String>,
}

/// The run that a verdict shows. To draw a long run takes longer than to make it, so each of its
/// forms is made only on request.
#[pyclass(frozen, module = "quorate._core")]
pub(crate) struct Run(Trace);

#[pymethods]
impl Run {
    fn svg(&self, py: Python<'_>) -> String {
        py.detach(|| quorate_diagram::svg(&self.0))
    }

    fn page(&self, py: Python<'_>) -> String {
        py.detach(|| quorate_diagram::html(&self.0))
    }

    fn trace(&self, py: Python<'_>) -> String {
        py.detach(|| quorate_diagram::json_lines(&self.0))
    }
}

/// The engines for one question, which one thread answers while another watches.
#[pyclass(frozen, module = "quorate._core")]
pub(crate) struct Engine {
    session: Arc<Session>,
    class: Option<Class>,
    catalogue: Catalogue,
}

#[pymethods]
impl Engine {
    /// Makes an engine for the built-in protocols, and for the class of `subject` if there is one.
    #[new]
    fn new(subject: Option<Py<PyAny>>) -> PyResult<Self> {
        let session = Arc::default();
        let mut catalogue = quorate_built_in::catalogue().clone();
        let class = subject.map(|subject| Class { session: Arc::clone(&session), subject });
        if let Some(class) = &class {
            catalogue.add(class.entry()?);
        }
        Ok(Self { session, class, catalogue })
    }

    /// Answers a question about a protocol or a scenario. `keywords` is a JSON object.
    fn ask(
        &self,
        py: Python<'_>,
        method: &str,
        name: &str,
        keywords: &str,
        output: Output,
    ) -> PyResult<Forms> {
        let mut question = read(&self.catalogue, method, name, keywords).map_err(exception)?;
        let resources = question.start();
        check_files(&question, &output.args(), &[]).map_err(exception)?;
        py.detach(|| {
            let (verdict, notes) = match &self.class {
                Some(class) => class.ask(&self.catalogue, &question)?,
                None => (
                    in_session(&self.session, || quorate::ask(&self.catalogue, &question))?,
                    Vec::new(),
                ),
            };
            self.show(&verdict, notes, &output, &resources).map_err(exception)
        })
    }

    /// Repeats the run of a trace.
    fn replay(&self, py: Python<'_>, path: PathBuf, output: Output) -> PyResult<Forms> {
        check_outputs(&output.args(), &[&path]).map_err(exception)?;
        let resources = Question::default().start();
        let trace = read_trace(&path).map_err(exception)?;
        py.detach(|| {
            let result = match &self.class {
                Some(class) => class.replay(&self.catalogue, &trace),
                None => in_session(&self.session, || {
                    Ok((quorate::replay(&self.catalogue, &trace)?, Vec::new()))
                }),
            };
            match result {
                Ok((verdict, notes)) => {
                    self.show(&verdict, notes, &output, &resources).map_err(exception)
                }
                Err(Failure::Library(error)) => {
                    let why = error.into();
                    let mut failure =
                        saved_run::write(&self.catalogue, &path, &trace, &output.args(), why);
                    if !output.quiet {
                        let picture = saved_run::text(&trace, false, output.verbose);
                        failure.0.text += &format!("\n\n{}", picture.trim_end());
                    }
                    Err(exception(failure))
                }
                Err(Failure::Python(error)) => Err(error),
            }
        })
    }

    /// Makes a running `ask` or `replay` fail soon. Another thread calls it.
    fn stop(&self) {
        self.session.stop();
    }

    /// Returns the latest line of progress. Another thread calls it.
    fn progress(&self) -> String {
        lock(&self.session.progress).clone()
    }

    /// Returns the number of the call of Python that is running, if any. Another thread calls it.
    fn running_call(&self) -> Option<u64> {
        self.session.running_call()
    }

    /// Returns true if a limit on real time has ended some work on the class.
    fn has_run_out_of_time(&self) -> bool {
        self.session.has_run_out_of_time.load(Ordering::Relaxed)
    }
}

impl Engine {
    /// Writes the files that are asked for, and makes those forms now that may run the protocol.
    fn show(
        &self,
        verdict: &Verdict,
        notes: Vec<String>,
        output: &Output,
        resources: &Resources,
    ) -> Result<Forms, quorate_commands::Failure> {
        let mut answer = Answer::new(verdict);
        answer.notes = notes;
        write_outputs(verdict, &output.args(), resources)?;

        // The JSON always has command lines. The text has calls of the package, in which a class
        // is a variable and a built-in protocol is a string.
        let data = answer.json().to_string();
        if !output.as_commands {
            if self.class.is_some() {
                answer.spell_with(|question| call(question, str::to_string));
            } else {
                answer.spell_with(|question| call(question, |name| json!(name).to_string()));
            }
        }

        Ok(Forms {
            text: answer.text(&output.args(), false),
            data,
            run: verdict.trace().cloned().map(Run),
            listing: quorate_commands::report::steps(verdict, TextOptions::default().width),
        })
    }
}

/// Returns the name of an option in Python, such as `max_crashes`.
fn keyword(key: &Key) -> String {
    key.name.replace('-', "_")
}

/// Lists the keywords that "check", "sweep" or "run" takes from the command's options.
///
/// Each comes with its arity, such as "Flag", and with its words if it takes no other text. A test
/// compares this list with the types in `_check/options.py`.
#[pyfunction]
pub(crate) fn keywords(method: &str) -> PyResult<Vec<(String, String, Vec<&'static str>)>> {
    let method = Method::from_word(method).map_err(|why| exception(Error::question(why)))?;
    let keys = KEYS.iter().filter(|key| key.name != "protocol" && key.applies_to(method));
    Ok(keys.map(|key| (keyword(key), format!("{:?}", key.arity), (key.choices)())).collect())
}

/// Reads a check of the protocol or scenario `name`, with the keywords of a JSON object.
fn read(
    catalogue: &Catalogue,
    method: &str,
    name: &str,
    keywords: &str,
) -> Result<Question, Error> {
    let keywords: Map<String, Json> = serde_json::from_str(keywords).map_err(Error::question)?;
    let mut entries = Vec::new();
    for (given, value) in keywords {
        let key = given.replace('_', "-");
        // The protocol is a positional argument, and a script is no option of the command.
        let is_keyword = key == "script" || (key != "protocol" && Key::find(&key).is_ok());
        if !is_keyword {
            let known: Vec<String> =
                KEYS.iter().map(keyword).filter(|name| *name != given).collect();
            let near = hint(&given, known.iter().map(String::as_str));
            return Err(Error::question(format!("{method} has no keyword {given:?}{near}")));
        }
        entries.push((key, value));
    }
    let method = Method::from_word(method).map_err(Error::question)?;
    Question::open(catalogue, name)?.method(method).read(entries)
}

/// Writes a question as a call of the package, whose first argument is made by `protocol`.
fn call(question: &Question, protocol: fn(&str) -> String) -> String {
    let mut arguments = Vec::from_iter(question.subject.protocol.as_deref().map(protocol));
    for (key, value) in question.entries().filter(|(key, _)| key.name != "protocol") {
        let value = if value == true { "True".into() } else { value.to_string() };
        arguments.push(format!("{}={value}", keyword(key)));
    }
    if !question.script.events.is_empty() {
        arguments.push(format!("script={}", json!(question.script.to_string().trim_end())));
    }
    format!("q.{}({})", question.method.word(), arguments.join(", "))
}
