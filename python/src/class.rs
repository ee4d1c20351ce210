//! Asks the library about a Python class, and checks what the verdict rests on.

use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, Once, Weak, mpsc};
use std::time::Duration;

use pyo3::prelude::*;
use quorate::ballot_certificate::{CertificateFile, Verified};
use quorate::internal::{Resources, ask_unwatched};
use quorate::kernel::Assumption;
use quorate::script::{Event, Lie, Strategy};
use quorate::trace::Trace;
use quorate::verdict::Note;
use quorate::{Catalogue, CatalogueEntry, Error, Method, Progress, Question, Verdict};
use quorate_simulator::watchdog::watch;
use quorate_terminal::command_error::exit;

use crate::codec::{MESSAGES, OrderObserved};
use crate::entry::entry;
use crate::failure::Failure;
use crate::session::Session;
use crate::statics::lock;

/// How long to wait for Python's lock. A handler that is stuck in a built-in function keeps it.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// The session of the latest question. The package asks one at a time.
static LATEST: Mutex<Weak<Session>> = Mutex::new(Weak::new());

fn on_progress(progress: Progress) -> ControlFlow<()> {
    let Some(session) = lock(&LATEST).upgrade() else { return ControlFlow::Continue(()) };
    *lock(&session.progress) = progress.to_string();
    if let Progress::Doubt(rule) = progress {
        *lock(&session.doubted) = Some(rule);
    }
    if session.is_stopped() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// The handlers of a stopped session all fail, which can make an engine panic.
fn hide_panics_of_stopped_sessions() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if !lock(&LATEST).upgrade().is_some_and(|session| session.is_stopped()) {
                hook(panic);
            }
        }));
    });
}

/// Lets the engines work. If the session is stopped meanwhile, their result is discarded.
pub(crate) fn in_session<T>(
    session: &Arc<Session>,
    work: impl FnOnce() -> quorate::Result<T>,
) -> Result<T, Failure> {
    *lock(&LATEST) = Arc::downgrade(session);
    quorate::set_progress_handler(on_progress);
    hide_panics_of_stopped_sessions();
    let result = catch_unwind(AssertUnwindSafe(work));
    match (session.take_error(), result) {
        (Some(error), _) => Err(error.into()),
        _ if session.is_stopped() => {
            Err(Error::Unfinished("the question was stopped".into()).into())
        }
        (None, Ok(result)) => Ok(result?),
        (None, Err(_)) => Err(Error::Defect("an engine has panicked".into()).into()),
    }
}

/// A class under test, for one question. Its methods are called without Python's lock.
pub(crate) struct Class {
    pub(crate) session: Arc<Session>,
    /// The `Subject` of `_subject.py`.
    pub(crate) subject: Py<PyAny>,
}

impl Class {
    pub(crate) fn entry(&self) -> PyResult<CatalogueEntry> {
        Python::attach(|py| entry(&self.session, self.subject.bind(py)))
    }

    /// Returns the verdict, and the notes that only a class has.
    pub(crate) fn ask(
        &self,
        catalogue: &Catalogue,
        question: &Question,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        let mut question = question.clone();
        if flips_bits(&question) {
            let text = "a Python object has no layout in bits: leave out flips and protect";
            return Err(Error::question(text).into());
        }
        self.session.must_be_finite.store(question.method == Method::Check, Ordering::Relaxed);
        // Handlers take turns on Python's lock, so more threads seldom help.
        question.budget.threads.get_or_insert(1);
        let mut catalogue = catalogue.clone();
        // The number of a lie may stand for any order of a dict.
        let is_numbered =
            |event: &Event| matches!(event, Event::Lie { content: Lie::Index(_), .. });
        if question.script.iter().any(is_numbered) {
            self.keep_order(&mut catalogue, vec![MESSAGES.into()])?;
        }
        self.answer(catalogue, question.model.fifo, |catalogue| {
            let (catalogue, question) = (catalogue.clone(), question.clone());
            let resources = Resources::start(&question.budget);
            let ask = move || ask_unwatched(&catalogue, &question);
            // Attaching once keeps the thread's state in Python. Otherwise each step makes one.
            let watched =
                watch(|time| resources.is_spent(time), || Python::attach(|py| py.detach(ask)));
            watched.map_err(|stuck| Error::Unfinished(stuck.to_string()))?
        })
    }

    pub(crate) fn replay(
        &self,
        catalogue: &Catalogue,
        trace: &Trace,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        let is_fifo = trace.header.time.as_ref().is_some_and(|time| time.fifo);
        self.answer(catalogue.clone(), is_fifo, |catalogue| quorate::replay(catalogue, trace))
    }

    /// Verifies a certificate, and begins anew whenever further dicts turn out to need their order.
    pub(crate) fn verify(
        &self,
        catalogue: &Catalogue,
        file: &CertificateFile,
    ) -> Result<Verified, Failure> {
        let mut catalogue = catalogue.clone();
        loop {
            let answer = in_session(&self.session, || file.verify(&catalogue));
            let holders =
                answer.as_ref().err().filter(|failure| matches!(failure, Failure::Python(_)));
            let Some(holders) = holders.and_then(|failure| self.needing_order(failure)) else {
                return answer;
            };
            if !self.keep_order(&mut catalogue, holders)? {
                return answer;
            }
        }
    }

    /// Does `work`, and begins anew whenever further dicts turn out to need their order, or a class
    /// turns out to be impossible to check without a rule of the model.
    fn answer(
        &self,
        mut catalogue: Catalogue,
        is_fifo: bool,
        work: impl Fn(&Catalogue) -> quorate::Result<Verdict>,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        if is_fifo {
            Python::attach(|py| self.subject.setattr(py, "is_fifo", true))?;
        }
        loop {
            let answer = self.supervised(|| work(&catalogue)).and_then(|verdict| {
                *lock(&self.session.doubted) = None;
                let notes = self.conclude(&verdict)?;
                let reached = verdict.notes.iter().filter_map(|note| match note {
                    Note::Reached { trace, .. } => trace.as_deref(),
                    _ => None,
                });
                for trace in verdict.trace().into_iter().chain(reached) {
                    self.repeat(&catalogue, trace)?;
                }
                Ok((verdict, notes))
            });
            let (Err(failure), doubted) = (&answer, lock(&self.session.doubted).take()) else {
                return answer;
            };
            let is_renewed = match (self.needing_order(failure), doubted) {
                (Some(holders), _) => self.keep_order(&mut catalogue, holders)?,
                (None, Some(rule)) => is_refusal(failure) && self.assume(&mut catalogue, rule)?,
                (None, None) => false,
            };
            if !is_renewed {
                return answer;
            }
        }
    }

    /// Renews the entry, so that a rule is assumed and not doubted. Returns true.
    fn assume(&self, catalogue: &mut Catalogue, rule: Assumption) -> PyResult<bool> {
        let index = Assumption::ALL.iter().position(|other| *other == rule);
        Python::attach(|py| self.subject.call_method1(py, "assume", (index,)))?;
        self.session.resume();
        catalogue.add(self.entry()?);
        Ok(true)
    }

    /// Returns the holders of the dicts whose order may avoid a failure.
    fn needing_order(&self, failure: &Failure) -> Option<Vec<String>> {
        match failure {
            Failure::Python(error) => Python::attach(|py| {
                error.value(py).cast::<OrderObserved>().ok()?.getattr("args").ok()?.extract().ok()
            }),
            Failure::Library(Error::Unfinished(_) | Error::Defect(_)) => None,
            Failure::Library(_) if self.session.must_be_finite.load(Ordering::Relaxed) => None,
            // A script or a trace may name a message with a dict that is not sorted.
            Failure::Library(_) => Some(vec![MESSAGES.into()]),
        }
    }

    /// Renews the entry, so that these holders keep their order. Returns false if they did before.
    fn keep_order(&self, catalogue: &mut Catalogue, holders: Vec<String>) -> PyResult<bool> {
        let is_new = Python::attach(|py| {
            self.subject.call_method1(py, "keep_order", (holders,))?.is_truthy(py)
        })?;
        if is_new {
            self.session.resume();
            catalogue.add(self.entry()?);
        }
        Ok(is_new)
    }

    fn supervised(
        &self,
        work: impl FnOnce() -> quorate::Result<Verdict>,
    ) -> Result<Verdict, Failure> {
        match in_session(&self.session, work) {
            Err(Failure::Library(Error::Unfinished(why))) => Err(self.give_up(why)),
            result => result,
        }
    }

    /// Repeats a run on plain Python objects. It fails if they take any other step.
    fn repeat(&self, catalogue: &Catalogue, trace: &Trace) -> Result<(), Failure> {
        let run = Python::attach(|py| {
            py.import("quorate._plain")?.call_method0("PlainRun").map(Bound::unbind)
        })?;
        *lock(&self.session.plain_run) = Some(Arc::new(run));
        let repeated = self.supervised(|| quorate::replay(catalogue, trace));
        let run = lock(&self.session.plain_run).take();
        // A handler that does not return may keep Python's lock for ever.
        if let Some(run) = run.filter(|_| !matches!(repeated, Err(Failure::Library(_)))) {
            Python::attach(|py| run.call_method0(py, "close"))?;
        }
        repeated.map(drop)
    }

    /// Checks what a verdict rests on, and returns the notes that only a class has.
    fn conclude(&self, verdict: &Verdict) -> PyResult<Vec<String>> {
        let raised =
            verdict.requirements.iter().find(|judged| judged.required.name == "no-exception");
        let because = raised.and_then(|judged| Some(&judged.witness.as_ref()?.because));
        let facts = (verdict.outcome.word(), self.session.largest_counter(), because);
        let own: Vec<String> =
            Python::attach(|py| self.subject.call_method1(py, "conclude", facts)?.extract(py))?;
        let translated = verdict.notes.iter().filter_map(|note| match note {
            Note::GivenUp(_) => Some("Protocol::recovery_ticks is the class attribute recovery_ms"),
            Note::RoundsUnreached => Some("Protocol::round is self.round"),
            _ => None,
        });
        Ok(translated.map(|text| format!("In Python, {text}.")).chain(own).collect())
    }

    /// Cancels the handlers that still run. Python's error has the line at which one was.
    fn give_up(&self, why: String) -> Failure {
        self.session.stop();
        let ((sender, raised), text) = (mpsc::channel(), why.clone());
        let cancel = |py: Python<'_>| {
            py.import("quorate._engine")?.call_method1("refuse_endless", (text,)).map(drop)
        };
        std::thread::spawn(move || sender.send(Python::attach(cancel)));
        match raised.recv_timeout(LOCK_TIMEOUT) {
            Ok(Err(error)) => error.into(),
            _ => Error::Unfinished(why).into(),
        }
    }
}

/// Returns true if the package has refused the class, as it does one whose state grows for ever.
fn is_refusal(failure: &Failure) -> bool {
    let Failure::Python(error) = failure else { return false };
    let code = Python::attach(|py| error.value(py).getattr("exit_code")?.extract::<u8>());
    code.is_ok_and(|code| code == exit::FILE)
}

fn flips_bits(Question { model, script, .. }: &Question) -> bool {
    let is_flip = |event: &Event| match event {
        Event::Traitor { strategy, .. } => *strategy == Strategy::Flip,
        _ => matches!(event, Event::Flip { .. } | Event::Lie { content: Lie::Flip(_), .. }),
    };
    model.max_flips.is_some() || model.protect.is_some() || script.iter().any(is_flip)
}
