//! Runs a check of a Python class in the library, and verifies what the verdict rests on.
//!
//! Terms:
//!
//! - The *entry* is the class as a protocol of the library's catalogue.
//! - The *session* holds the first exception that Python has raised during the check. That stops
//!   the session, and the result of a stopped session is always discarded.
//! - A *holder* is an attribute, or the messages. Its dicts are stored without their order, until
//!   some code turns out to depend on that (`_freezing/orders.py`). The check then starts again.
//! - After a proof, the library *doubts* each assumption: it checks again without it.
//!
//! Before a verdict is returned, the Python side audits its steps, and each run that is shown is
//! repeated on plain Python objects (`ShownRun` of `_execution/driver.py`).

use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, Once, Weak, mpsc};
use std::time::Duration;

use pyo3::prelude::*;
use pyo3::types::{PyDict, PyFrozenSet};
use quorate::ballot_certificate::{CertificateFile, Verified};
use quorate::internal::NEVER;
use quorate::internal::{Resources, ask_unwatched, replay_within, watched};
use quorate::kernel::{Assumption, Links, Timing};
use quorate::prelude::Max;
use quorate::question::Bounds;
use quorate::script::{Event, Lie, Strategy};
use quorate::trace::{self, Outcome, Trace};
use quorate::verdict::{JobOutcome, JobRecord, Note};
use quorate::{Catalogue, CatalogueEntry, Error, Method, Progress, Question, Stop, Verdict};
use quorate_checker::StopReason;
use quorate_terminal::command_error::exit;

use crate::codec::MESSAGES;
use crate::confinement::{confined, unconfined};
use crate::entry::entry;
use crate::failure::Failure;
use crate::session::Session;
use crate::statics::lock;
use crate::variety::Variety;

/// How long to wait for Python's lock. A handler that is stuck in a built-in function keeps it.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// The session of the latest question. The package asks one at a time.
static LATEST: Mutex<Weak<Session>> = Mutex::new(Weak::new());

/// Records the progress of the engines, and tells them to end if the session has stopped.
fn on_progress(progress: Progress) -> ControlFlow<()> {
    let Some(session) = lock(&LATEST).upgrade() else { return ControlFlow::Continue(()) };

    *lock(&session.progress) = progress.to_string();
    // What the session was doing when it stopped is kept, since that decides whether to go on.
    if session.is_stopped() {
        return ControlFlow::Break(());
    }

    match progress {
        Progress::Doubt(rule) => *lock(&session.doubted) = Some(rule),
        Progress::SmallerCases { are_over } => {
            session.is_in_smaller_case.store(!are_over, Ordering::Relaxed);
        }
        _ => {}
    }
    ControlFlow::Continue(())
}

/// Keeps a panic from being printed if the session has stopped.
///
/// The handlers of such a session all fail, which can make an engine panic. The user should see
/// only the error that has stopped it.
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

    // Since the stop, the engines have been given failing handlers. So their result, which may
    // even be a violation, says nothing about the class.
    if let Some(error) = session.take_error() {
        return Err(error.into());
    }
    if session.is_stopped() {
        return Err(Error::Unfinished("the check was stopped".into()).into());
    }

    match result {
        Ok(result) => Ok(result?),
        Err(_) => Err(Error::Defect("an engine has panicked".into()).into()),
    }
}

/// A field of `Choices` in `_retry.py`, of those that the question or the engines decide.
enum Choice {
    Conditions(Vec<String>),
    Fifo,
    StrongLinks,
    OrderedMessages,
    Assumed(Assumption),
    ItsSize,
    WholeProcesses,
}

impl Choice {
    fn as_keywords<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let keywords = PyDict::new(py);
        match self {
            Self::Conditions(texts) => {
                keywords.set_item("conditions", PyFrozenSet::new(py, texts)?)
            }
            Self::Fifo => keywords.set_item("is_fifo", true),
            Self::StrongLinks => keywords.set_item("has_strong_links", true),
            Self::OrderedMessages => {
                keywords.set_item("ordered", PyFrozenSet::new(py, [MESSAGES])?)
            }
            Self::Assumed(rule) => {
                let index = Assumption::ALL.iter().position(|known| known == rule);
                keywords.set_item("assumed", PyFrozenSet::new(py, index)?)
            }
            Self::ItsSize => keywords.set_item("needs_its_size", true),
            Self::WholeProcesses => keywords.set_item("needs_whole_processes", true),
        }?;
        Ok(keywords)
    }
}

/// A class under test, for one question. Its methods are called without Python's lock.
pub(crate) struct Class {
    pub(crate) session: Arc<Session>,
    /// The `Subject` of `_check/subject.py`.
    pub(crate) subject: Py<PyAny>,
}

impl Class {
    /// Makes a new entry, with no cached steps, from what the subject now declares.
    pub(crate) fn entry(&self) -> PyResult<CatalogueEntry> {
        Python::attach(|py| entry(&self.session, self.subject.bind(py)))
    }

    /// Returns the verdict, and the notes that only a class has.
    pub(crate) fn ask(
        &self,
        catalogue: &Catalogue,
        question: &Question,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        let work = || self.finished(self.ask_here(catalogue, question));
        // The threads of a search on several hosts must talk to each other.
        if question.files.hosts.is_some() { unconfined(work) } else { confined(work)? }
    }

    /// Lets the subject end its processes. If any code has tried to reach the outside, that
    /// refusal takes the place of the answer.
    fn finished<T>(&self, answer: Result<T, Failure>) -> Result<T, Failure> {
        // A handler that does not return may keep Python's lock for ever.
        if !matches!(answer, Err(Failure::Library(Error::Unfinished(_)))) {
            Python::attach(|py| self.subject.call_method0(py, "finish").map(drop))?;
        }
        answer
    }

    /// Does the work of [`Self::ask`] on the calling thread.
    fn ask_here(
        &self,
        catalogue: &Catalogue,
        question: &Question,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        // The check may begin anew, and its budget does not.
        let mut question = question.clone();
        let resources = question.start();
        if flips_bits(&question) {
            let text = "a Python object has no layout in bits: leave out flips and protect";
            return Err(Error::question(text).into());
        }

        let mut catalogue = catalogue.clone();
        let required = question.subject.require.iter().filter(|name| name.starts_with(NEVER));
        self.choose(&mut catalogue, Choice::Conditions(required.cloned().collect()))?;

        self.session.must_be_finite.store(question.method == Method::Check, Ordering::Relaxed);
        // Handlers take turns on Python's lock, so more threads seldom help.
        question.budget.threads.get_or_insert(1);

        if question.files.checkpoint.is_some() {
            let hash =
                Python::attach(|py| self.subject.call_method0(py, "source_hash")?.extract(py));
            question.source_hash = Some(hash?);
        }

        if question.model.links == Some(Links::Strong) {
            self.choose(&mut catalogue, Choice::StrongLinks)?;
        }

        // A script may name a lie by a number that exists only if dicts have their order.
        let is_numbered =
            |event: &Event| matches!(event, Event::Lie { content: Lie::Index(_), .. });
        if question.script.iter().any(is_numbered) {
            self.choose(&mut catalogue, Choice::OrderedMessages)?;
        }

        // The watchdog of the engines counts real time. A grade must not depend on the load, so
        // the grader brings one that counts CPU time.
        let has_watchdog =
            Python::attach(|py| self.subject.getattr(py, "watchdog")?.is_truthy(py))?;

        self.answer(catalogue, question.model.fifo, &resources, |catalogue| {
            // The watchdog may abandon the thread, so that gets copies of all that it uses.
            let catalogue = catalogue.clone();
            let question = self.fitted_to_replay(&question)?;
            let ask = move || ask_unwatched(&catalogue, &question);
            // Attaching once keeps the thread's state in Python. Otherwise each step makes one.
            let attach_and_ask = || Python::attach(|py| py.detach(ask));
            if has_watchdog {
                return attach_and_ask();
            }
            watched(&resources, attach_and_ask)
        })
    }

    /// Returns the question as it can be asked of a class that may be replayed. Only an earlier
    /// attempt may have shown that it is.
    fn fitted_to_replay(&self, question: &Question) -> quorate::Result<Question> {
        let facts =
            Python::attach(|py| self.subject.call_method0(py, "limits_of_executors")?.extract(py));
        let (why_replayed, why_sampled): (Option<String>, Option<String>) =
            facts.map_err(|error: PyErr| Error::Defect(error.to_string()))?;

        if let Some(why) = why_replayed
            && (question.files.checkpoint.is_some() || question.files.hosts.is_some())
        {
            let text =
                "its states cannot be saved or shared: leave out the checkpoint and the hosts";
            return Err(Error::question(format!("{why}, so {text}")));
        }

        let mut fitted = question.clone();
        if let Some(why) = why_sampled
            && question.method == Method::Check
        {
            if question.bounds != Bounds::default() {
                let text = "only random runs can check it, and those keep to no bounds";
                return Err(Error::question(format!("{why}, so {text}: leave the bounds out")));
            }
            fitted.search.guided.get_or_insert(100);
        }
        Ok(fitted)
    }

    /// Repeats a saved run, and returns what [`Self::ask`] does.
    pub(crate) fn replay(
        &self,
        catalogue: &Catalogue,
        trace: &Trace,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        let is_fifo = trace.header.time.as_ref().is_some_and(|time| time.fifo);
        let resources = Question::default().start();
        let replay = |catalogue: &Catalogue| replay_within(catalogue, trace, &resources);
        let answer = || {
            let mut catalogue = catalogue.clone();
            if trace.header.time.as_ref().is_some_and(|time| time.links == trace::Links::Strong) {
                self.choose(&mut catalogue, Choice::StrongLinks)?;
            }
            self.answer(catalogue, is_fifo, &resources, replay)
        };
        confined(|| self.finished(answer()))?
    }

    /// Verifies a certificate.
    pub(crate) fn verify(
        &self,
        catalogue: &Catalogue,
        file: &CertificateFile,
    ) -> Result<Verified, Failure> {
        confined(|| self.finished(self.verify_here(catalogue, file)))?
    }

    /// Verifies a certificate, and begins anew whenever the subject asks for that.
    fn verify_here(
        &self,
        catalogue: &Catalogue,
        file: &CertificateFile,
    ) -> Result<Verified, Failure> {
        let mut catalogue = catalogue.clone();
        loop {
            let answer = in_session(&self.session, || file.verify(&catalogue));
            let Err(failure @ Failure::Python(_)) = &answer else { return answer };
            if !self.retry_after(&mut catalogue, failure)? {
                return answer;
            }
        }
    }

    /// Does `work`, and begins anew whenever it fails in a way that a further choice may avoid.
    fn answer(
        &self,
        mut catalogue: Catalogue,
        is_fifo: bool,
        resources: &Resources,
        work: impl Fn(&Catalogue) -> quorate::Result<Verdict>,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        // On FIFO links, the order in which a handler sends its messages must not be ignored.
        if is_fifo {
            self.choose(&mut catalogue, Choice::Fifo)?;
        }

        let mut abandoned = Vec::new();
        loop {
            let mut jobs = Vec::new();
            let answer = self.attempt(&catalogue, resources, |catalogue| {
                work(catalogue).inspect(|verdict| jobs.clone_from(&verdict.jobs))
            });
            let doubted = lock(&self.session.doubted).take();
            let was_smaller = self.session.is_in_smaller_case.swap(false, Ordering::Relaxed);
            let was_combined = self.session.has_combined_states.swap(false, Ordering::Relaxed);
            let Err(failure) = &answer else {
                return answer.map(|(verdict, notes)| (verdict.after_attempts(abandoned), notes));
            };
            abandoned.extend(jobs);

            if self.retry_after(&mut catalogue, failure)? {
                continue;
            }

            let must_be_finite = self.session.must_be_finite.load(Ordering::Relaxed);
            let choice = match (failure, doubted) {
                (Failure::Library(Error::Unfinished(_) | Error::Defect(_)), _) => return answer,
                // A script or a trace may name a message with a dict that is not sorted.
                (Failure::Library(_), _) if !must_be_finite => Choice::OrderedMessages,
                _ if !is_refusal(failure) => return answer,
                // The class was refused only in a model that it has not asked for.
                (_, Some(rule)) => Choice::Assumed(rule),
                // A class that names its size need not work with fewer processes.
                _ if was_smaller => Choice::ItsSize,
                // If a real run is to blame, the refusal comes again.
                _ if was_combined => Choice::WholeProcesses,
                _ => return answer,
            };
            if !self.choose(&mut catalogue, choice)? {
                return answer;
            }
        }
    }

    /// Does `work` once, and verifies its verdict. Returns that with the notes of the class.
    fn attempt(
        &self,
        catalogue: &Catalogue,
        resources: &Resources,
        work: impl FnOnce(&Catalogue) -> quorate::Result<Verdict>,
    ) -> Result<(Verdict, Vec<String>), Failure> {
        let verdict = self.supervised(|| work(catalogue))?;
        // A failure from here on is not due to an assumption that was dropped.
        *lock(&self.session.doubted) = None;
        let mut notes = self.conclude(&verdict)?;

        let mut traceback = None;
        if let Some(trace) = verdict.trace() {
            traceback = self.repeat(catalogue, trace, resources)?;
        }
        Python::attach(|py| self.subject.setattr(py, "traceback", &traceback))?;
        notes.extend(traceback);
        notes.extend(self.explain_size(&verdict)?);

        for note in &verdict.notes {
            if let Note::Reached { trace: Some(trace), .. } = note {
                self.repeat(catalogue, trace, resources)?;
            }
        }
        Ok((verdict, notes))
    }

    /// Begins an attempt with one more choice. Returns false if it has been made before.
    fn choose(&self, catalogue: &mut Catalogue, choice: Choice) -> PyResult<bool> {
        let is_new = Python::attach(|py| {
            self.subject
                .call_method(py, "choose", (), Some(&choice.as_keywords(py)?))?
                .is_truthy(py)
        })?;
        self.renew(catalogue, is_new)
    }

    /// Begins the attempt that a `Retry` of the package asks for. Returns false for other failures.
    fn retry_after(&self, catalogue: &mut Catalogue, failure: &Failure) -> PyResult<bool> {
        let Failure::Python(error) = failure else { return Ok(false) };
        let is_new = Python::attach(|py| {
            self.subject.call_method1(py, "retry_after", (error.value(py),))?.is_truthy(py)
        })?;
        self.renew(catalogue, is_new)
    }

    /// Replaces the entry, with all its cached steps, if the subject's attempt `is_new`.
    fn renew(&self, catalogue: &mut Catalogue, is_new: bool) -> PyResult<bool> {
        if is_new {
            self.session.resume();
            catalogue.add(self.entry()?);
        }
        Ok(is_new)
    }

    /// Does `work` in the session. If it is given up, the handlers that still run are cancelled.
    fn supervised(
        &self,
        work: impl FnOnce() -> quorate::Result<Verdict>,
    ) -> Result<Verdict, Failure> {
        let result = in_session(&self.session, work);
        let is_out_of_time = match &result {
            Ok(verdict) => matches!(verdict.cut_short, Some(Stop::Engine(StopReason::Time))),
            Err(failure) => matches!(failure, Failure::Library(Error::Unfinished(_))),
        };
        self.session.has_run_out_of_time.fetch_or(is_out_of_time, Ordering::Relaxed);

        match result {
            Err(Failure::Library(Error::Unfinished(why))) => Err(self.give_up(why)),
            result => result,
        }
    }

    /// Repeats a run on plain Python objects. It fails if they take any other step. Returns the
    /// traceback of the run's exception, if it has one.
    fn repeat(
        &self,
        catalogue: &Catalogue,
        trace: &Trace,
        resources: &Resources,
    ) -> Result<Option<String>, Failure> {
        let run = Python::attach(|py| {
            py.import("quorate._execution.driver")?.call_method0("ShownRun").map(Bound::unbind)
        })?;

        // While it is set, the table of steps hands it each step that the replay takes.
        *lock(&self.session.plain_run) = Some(Arc::new(run));
        let repeated = self.supervised(|| {
            // No step is reused here, so this can take far longer than the search did.
            replay_within(catalogue, trace, resources).map_err(|error| match error {
                Error::Unfinished(why) => Error::Unfinished(format!(
                    "the run that the verdict shows must be repeated on plain objects, and {why}"
                )),
                error => error,
            })
        });
        let run = lock(&self.session.plain_run).take();

        // A handler that does not return may keep Python's lock for ever.
        let may_be_stuck = matches!(repeated, Err(Failure::Library(_)));
        let mut traceback = None;
        if let Some(run) = run
            && !may_be_stuck
        {
            traceback = Python::attach(|py| {
                run.call_method0(py, "close")?;
                run.getattr(py, "traceback")?.extract(py)
            })?;
        }
        repeated.map(|_| traceback)
    }

    /// Lets the subject audit what a verdict rests on. Returns the notes that only a class has.
    fn conclude(&self, verdict: &Verdict) -> PyResult<Vec<String>> {
        self.refuse_ignored_delay(verdict)?;
        let proves_condition =
            verdict.names(Outcome::Proved).iter().any(|name| name.starts_with("never "));
        let facts = (verdict.outcome.word(), self.session.largest_counter(), proves_condition);
        let notes_of_subject: Vec<String> =
            Python::attach(|py| self.subject.call_method1(py, "conclude", facts)?.extract(py))?;

        // This note of the library names an item of its Rust trait.
        let mut notes = Vec::new();
        if verdict.notes.iter().any(|note| matches!(note, Note::GivenUp(_))) {
            let text = "In Python, Protocol::recovery_ticks is the class attribute recovery_ms.";
            notes.push(text.into());
        }
        notes.extend(notes_of_subject);
        Ok(notes)
    }

    /// Refuses a clean verdict for bounded delays that has ignored the attribute `delay`.
    fn refuse_ignored_delay(&self, verdict: &Verdict) -> PyResult<()> {
        let timely = verdict.asked.model().filter(|model| model.timing != Timing::Asynchronous);
        let Some(model) = timely.filter(|_| verdict.outcome != Outcome::Violated) else {
            return Ok(());
        };
        Python::attach(|py| {
            self.subject.call_method1(py, "refuse_ignored_delay", (model.delay_ticks,)).map(drop)
        })
    }

    /// Says what multiplies the states, if they are too many for a proof.
    fn explain_size(&self, verdict: &Verdict) -> PyResult<Option<String>> {
        let has_answer = matches!(verdict.leading_outcome(), Outcome::Proved | Outcome::Violated);
        let is_unfinished =
            |job: &JobRecord| matches!(job.outcome, JobOutcome::Unfinished | JobOutcome::Stopped);
        // A proof for all ballots or sizes gives its own reason, which is seldom the size.
        let question = &verdict.asked.question;
        let is_search = question.method == Method::Check
            && question.subject.rounds != Some(Max::Any)
            && !question.search.all_sizes;
        if has_answer || !is_search || !verdict.jobs.iter().any(is_unfinished) {
            return Ok(None);
        }

        let n = verdict.asked.group.n;
        let is_timed = verdict.asked.timing() == Timing::Synchronous;
        let Some(counts) = lock(&self.session.varieties).get(&n).map(Variety::counts) else {
            return Ok(None);
        };
        Python::attach(|py| {
            self.subject.call_method1(py, "explain_size", (n, is_timed, counts))?.extract(py)
        })
    }

    /// Cancels the handlers that still run. Python's error has the line at which one was.
    fn give_up(&self, why: String) -> Failure {
        self.session.stop();

        // Python's lock may never be free again, so another thread waits for it.
        let (sender, raised) = mpsc::channel();
        let text = why.clone();
        let cancel = |py: Python<'_>| {
            py.import("quorate._check.supervision")?
                .call_method1("refuse_endless", (text,))
                .map(drop)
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

/// Returns true if a check would flip bits of a state or of a message.
fn flips_bits(Question { model, script, .. }: &Question) -> bool {
    let is_flip = |event: &Event| match event {
        Event::Traitor { strategy, .. } => *strategy == Strategy::Flip,
        _ => matches!(event, Event::Flip { .. } | Event::Lie { content: Lie::Flip(_), .. }),
    };
    model.max_flips.is_some() || model.protect.is_some() || script.iter().any(is_flip)
}
