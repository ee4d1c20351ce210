//! Questions about a third-party library, which an adapter runs (decision 0057).
//!
//! - An *adapter* passes events to the nodes of a library and answers with lines of text, such as
//!   `state`, `agree` or `done`. A *session* is one start of an adapter, with its answers so far.
//! - The *history* of a node is the sequence of its events. A search merges two histories if the
//!   adapter gives them the same `state`.
//! - An *audit* tests that merging: it repeats steps after other histories of the same state, and
//!   compares the answers.
//! - The *ledger* holds the evidence of a question's searches, from which the judge makes a
//!   verdict.
//! - A *guided* search steers random runs by coverage. It can find bugs, but proves nothing.
//! - A *twin* is a second copy of a node. The two together act as one Byzantine node.
//!
//! The adapter is not trusted. Its evidence reaches the judge only after an audit, and after each
//! counterexample has been repeated by a fresh adapter, in which no histories are merged.
//!
//! A panic of the library fails every question. It also ends the search, so a second search then
//! looks for a wrong answer that the panic may have hidden (decision 0071).
//!
//! The verdict rests on these lines of an adapter's answers, which a `Coverage` sums up:
//! - `state` names a local state. `has_states` is true if every answer had one.
//! - `agree KEY TEXT` says what no node may ever contradict, as the requirement `agreement`
//!   demands. `keys` counts such keys by their kind, such as `log`.
//! - `reach N` says that a node has applied its log up to N. `last_index` is the highest N, which
//!   `fresh-reads` needs. `reads` says whether some read has begun, and whether some has ended.
//! - `done` says that a *call*, which is a client's request, has succeeded. `progress` demands that
//!   calls succeed after the faults. `members` lists the voters, and `member_sets` counts such
//!   lists.
//! - `now KEY TEXT` states a fact that may change, and `changing_facts` counts the different ones.
//!   `converges` demands that they become equal and true after the faults. A *view* is such a fact
//!   about which nodes are up, or which leads.
//! - `holds KEY UNTIL` says that a node holds a key, which `mutual-exclusion` allows one node at a
//!   time. `holders` counts the nodes that have held one key.
//!
//! `Judged` says which of `progress`, `converges` and `no-panic` are judged. A run has *recovered*
//! if it meets the first two, as far as they are judged, after its faults have ended. A ledger is
//! *clean* if it has no violation. A session is *overdue* if its deadline has kept a step from an
//! engine. A question is *bounded* if it is about the runs within bounds.

use std::sync::Arc;
use std::time::Instant;

use quorate_adapter::{Config, Coverage, Facts, Judged, Member, Naming, Session, Source};
use quorate_catalogue::capabilities::OnPanic;
use quorate_catalogue::{Capabilities, Catalogue, CatalogueEntry};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Group, Links, Problem, Timing};
use quorate_node::Node;
use quorate_trace::text::quoted;
use quorate_trace::{Outcome, Trace};

use crate::ask::watched;
use crate::engine::{NetworkRunner, difference, repeat};
use crate::error::{Error, Result, TIME_IS_UP, refuse};
use crate::evidence::{self, Evidence, Finding, OpenReason};
use crate::experiment::{Experiment, Required};
use crate::judge::Verdict;
use crate::note::Note;
use crate::plan::{Ledger, SoFar, gather};
use crate::question::resources::Resources;
use crate::question::{Budget, LIBRARY_PREFIX, Max, Method, Question, Section};
use crate::run::Run;
use crate::scope::Dimension;
use crate::script::Event;
use crate::statistics::Statistics;
use crate::task::Task;

/// The largest number of nodes that a question about a library can have.
const NODES_MAX: u16 = 16;

/// The most and the fewest steps of an audit. Within that range, an audit has 100 steps for each
/// distinct step before a proof, and otherwise one for every ten.
const AUDIT_STEPS_MAX: u64 = 20_000;
const AUDIT_STEPS_MIN: u64 = 2_000;

/// The percentage of the overtime after which the engines get no new steps.
const STEPS_OVERTIME: u32 = 75;

/// The percentages of the overtime at which an audit ends: any audit, and that of a proof.
const AUDIT_OVERTIME: u32 = 50;
const PROOF_AUDIT_OVERTIME: u32 = 90;

/// The runs of a sweep, unless another number or a budget is given. Nearly all their steps are new.
const SWEEP_RUNS: u64 = 200;

/// The runs of a check with clocks that must outlast a hold. If the library's timers are so fast
/// that the work allows only fewer, they would miss even a plainly wrong lease.
const OUTLASTING_RUNS_MIN: u64 = 20;

/// The calls at each node in a search of every run, and in simulated runs, unless others are given.
const FEW_CALLS: &str = "3";

/// The task with which an adapter that has schedules begins to handle a message that it has kept.
const DISPATCH: &str = "dispatch";

/// The keys that are refused for a library, because they need to look into states or messages, or
/// to know the problem.
const REFUSED: [&str; 15] = [
    "names",
    "values",
    "mutant",
    "commander",
    "signed",
    "max-flips",
    "protect",
    "max-lies",
    "timer-ratio",
    "checkpoint",
    "hosts",
    "flip",
    "plot",
    "certificate",
    "smtlib",
];

/// Somebody's library behind an adapter. `docs/how-to/write-an-adapter.md` shows how to write one.
///
/// ```no_run
/// use quorate::{Adapter, Question};
///
/// let adapter = Adapter::command(["python3", "adapter.py"]);
/// adapter.ask(&Question::new(3, 1))?.assert_no_violation();
/// # Ok::<(), quorate::Error>(())
/// ```
#[derive(Clone)]
pub struct Adapter {
    source: Source,
    command: Option<String>,
}

impl std::fmt::Debug for Adapter {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_tuple("Adapter").field(&self.command).finish()
    }
}

impl Adapter {
    /// Creates an adapter that runs a program with its arguments. The program is killed if it does
    /// not answer for ten seconds.
    pub fn command(words: impl IntoIterator<Item: Into<String>>) -> Self {
        let words = Vec::from_iter(words.into_iter().map(Into::into));
        let command = Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ");
        Self { source: Source::command(words), command: Some(command) }
    }

    /// Creates an adapter whose nodes run in this process, as for a `#[test]` in the library's own
    /// crate.
    pub fn of<N: Node<Message: Send, Disk: Send> + Send + 'static>() -> Self {
        // This call installs our panic hook, which would hide the kit's if it came later.
        let _ = crate::contain(|| ());
        Self { source: Source::of::<N>(), command: None }
    }

    /// Answers a question that names no protocol, or a scenario of a library.
    ///
    /// # Errors
    /// If the question is invalid, or the adapter fails or contradicts itself.
    pub fn ask(&self, question: &Question) -> Result<Verdict> {
        let mut completed =
            Question { node: self.command.clone(), ..with_defaults(question.clone()) };
        // The audit and the repetition of a counterexample come after the search, and are slow.
        let resources = completed.start().with_reserve();
        completed.started = Some(resources.clone());

        // The engines look at the clock too seldom for a slow adapter, so the session has a
        // deadline too.
        let deadline = resources.overtime(STEPS_OVERTIME);
        let answer = self.watched(&resources, move |adapter| adapter.answer(&completed, deadline));
        match &question.origin {
            Some(origin) => answer.map_err(|error| origin.locate(error)),
            None => answer,
        }
    }

    /// Answers a question that has its defaults, with up to three searches: the one that was asked
    /// for, one with further liveness requirements, and one beyond a panic.
    fn answer(&self, question: &Question, deadline: Option<Instant>) -> Result<Verdict> {
        let name = question.subject.protocol.as_deref();
        let n = question.group.n.unwrap_or(0);
        // A single run gains nothing from merged histories, so it need not rely on `state`.
        let naming = if question.method == Method::Run { Naming::History } else { Naming::State };

        let session = self.open(name, n, naming, deadline)?;
        check_keys(question)?;
        let mut asked = experiment(&session, question.clone())?;

        // A failure of the adapter voids the search, so it is reported before an error of the
        // search.
        let mut ledger = search(&asked);
        session.check().map_err(Error::Adapter)?;

        let is_clean = ledger
            .as_ref()
            .is_ok_and(|ledger| violated(ledger).next().is_none() && !ledger.is_interrupted());
        // The search may have shown that more liveness applies. Then it is repeated with that.
        if is_clean && let Some(judged) = late_liveness(&session, &asked)? {
            asked = asked.with_code(entry(&session, judged, question.model.faults))?;
            ledger = search(&asked);
            session.check().map_err(Error::Adapter)?;
        }

        if let Ok(ledger) = &mut ledger
            && may_hide_worse(ledger)
            && !session.is_overdue()
        {
            // This search has its own session, so that it cannot make the first session overdue.
            let second_session = self.open(name, n, naming, deadline)?;
            match self.search_beyond_panics(&second_session, &asked) {
                Ok(Some(worse)) => return Ok(worse),
                Ok(None) => {
                    let panic = ledger.evidence.iter_mut().find(|evidence| evidence.is_violated());
                    panic.expect("it has a panic").notes.push(Note::NothingBeyondPanic);
                }
                // The panic stands, even if the time has run out since.
                Err(Error::Unfinished(_)) => {}
                Err(error) => return Err(error),
            }
        }
        self.judge(&session, &asked, ledger)
    }

    /// Makes the run of a trace again. If the library answers otherwise, as a repaired one does, it
    /// gets those events of the trace that can still happen, and a note says so.
    ///
    /// # Errors
    /// If the trace is not one of a library, or the adapter fails or contradicts itself.
    pub fn replay(&self, trace: &Trace) -> Result<Verdict> {
        let trace = trace.clone();
        self.watched(&Resources::start(&Budget::default()), move |adapter| {
            let judged = Judged::among(
                trace.footer.requirements.iter().map(|requirement| &requirement.name),
            );
            let verdict = adapter.repeat(trace.clone(), judged)?;

            // The trace may be of a wrong answer beyond a panic. If only that answer is repaired,
            // the panic still fails the run.
            let has_panicked = verdict.notes.iter().any(|note| matches!(note, Note::Panics { .. }));
            if has_panicked && !judged.panics && verdict.outcome != Outcome::Violated {
                return adapter.repeat(trace, Judged { panics: true, ..judged });
            }
            Ok(verdict)
        })
    }

    /// Repeats the run of a trace with a fresh adapter, and judges the requirements in `judged`.
    fn repeat(&self, mut trace: Trace, judged: Judged) -> Result<Verdict> {
        let session =
            self.open(Some(&trace.header.protocol), trace.header.n, Naming::History, None)?;
        let faults = trace.header.model.faults.map(|faults| faults.process);
        let (catalogue, name) = catalogue(&session, judged, faults);
        trace.header.protocol = name.into();

        // If the adapter has failed, that is the cause of any error of the run.
        let run = repeat(&catalogue, &trace);
        session.check().map_err(Error::Adapter)?;
        let mut run = run?;

        // The verdict's question must be valid for a library: it has the adapter and no `values`.
        run.experiment.question.node.clone_from(&self.command);
        run.experiment.question.subject.values = None;

        let asked = run.experiment.clone();
        let evidence = vec![Evidence::of_run(run, &evidence::Source::Script)];
        self.judge(&session, &asked, Ok(Ledger { evidence, ..Ledger::new(&asked) }))
    }

    /// Answers the question again, but lets a panic only stop its node. Returns the verdict if that
    /// shows a wrong answer, which is worse than a panic.
    fn search_beyond_panics(
        &self,
        session: &Arc<Session>,
        asked: &Experiment,
    ) -> Result<Option<Verdict>> {
        let names = asked.requirements()?.required.into_iter().map(|required| required.name);
        let judged = Judged { panics: false, ..Judged::among(names) };
        let beyond = asked.with_code(entry(session, judged, asked.question.model.faults))?;

        let ledger = search(&beyond);
        session.check().map_err(Error::Adapter)?;
        let ledger = ledger?;
        if !violated(&ledger).any(is_wrong_answer) {
            return Ok(None);
        }
        self.judge(session, &beyond, Ok(ledger)).map(Some)
    }

    /// Does `work`, and gives it up if it overruns its resources or a node in this process hangs.
    fn watched(
        &self,
        resources: &Resources,
        work: impl FnOnce(&Self) -> Result<Verdict> + Send + 'static,
    ) -> Result<Verdict> {
        let source = self.source.clone().until(resources.overtime(PROOF_AUDIT_OVERTIME));
        let adapter = Self { source, command: self.command.clone() };
        watched(resources, move || work(&adapter))
    }

    /// Starts a session for `n` nodes. `name` is the protocol that a scenario or a trace names.
    fn open(
        &self,
        name: Option<&str>,
        n: u16,
        naming: Naming,
        deadline: Option<Instant>,
    ) -> Result<Arc<Session>> {
        if let Some(name) = name
            && !name.starts_with(LIBRARY_PREFIX)
        {
            refuse!("protocol" => "{name} is not a library, but `node` checks a library through \
                its adapter: leave out {name} or `node`");
        }
        if n > NODES_MAX {
            refuse!("n" => "a library is run with at most {NODES_MAX} nodes, not {n}");
        }
        Session::open(&self.source, n, naming, deadline).map_err(Error::Adapter)
    }

    /// Audits the adapter and repeats the counterexamples, and only then lets the judge see the
    /// evidence.
    fn judge(
        &self,
        session: &Session,
        asked: &Experiment,
        ledger: Result<Ledger>,
    ) -> Result<Verdict> {
        // If the adapter has failed, or the deadline has kept a step from an engine, whatever the
        // search has returned is void.
        session.check().map_err(Error::Adapter)?;
        if session.is_overdue() {
            return Err(too_slow());
        }
        let mut ledger = ledger?;

        let last_round =
            asked.question.subject.set.get("rounds").and_then(|last| last.parse().ok());
        let coverage = session.coverage(last_round.unwrap_or(u32::MAX));
        let is_clean = !ledger.evidence.iter().any(Evidence::is_violated);

        // The wait for a task would add to the delay of the message, and so break its bound.
        let delays_messages = session.has_schedules() && coverage.tasks.contains(DISPATCH);
        if delays_messages && asked.timing() == Timing::Synchronous {
            refuse!("timing" => "the adapter lets messages wait for its task {DISPATCH}, so they \
                may be later than synchrony allows: leave out `timing`, or let the adapter handle \
                each message at once (in Go, set NoOverlap: true)");
        }

        // A clean verdict on convergence must not rest on a view that was never compared.
        let judges_views = asked.descriptor.promises.contains(&Facts::CONVERGES);
        if is_clean
            && judges_views
            && let Some(view) = &coverage.unreadable_view
        {
            return Err(Error::Adapter(format!(
                "writes `now {view}`, which cannot be compared with the nodes that are up: list \
                only those, as in `now alive p0 p2` or `now leader p1`, and give other data \
                another key"
            )));
        }

        let is_complete_search =
            |evidence: &Evidence| evidence.network_search().is_some() && evidence.stopped.is_none();
        // Only a finished search of a network can prove something, and so rely on merged histories.
        let may_prove = is_clean && ledger.evidence.iter().any(is_complete_search);
        let audited_steps = audit(session, asked, &coverage, may_prove)?;

        let mut statistics = Statistics::default();
        for evidence in &ledger.evidence {
            statistics.add(&evidence.statistics);
        }

        let mut notes = notes(asked, &coverage, is_clean.then_some(audited_steps));
        // A step may also panic beyond the bounds, in a traitor, or while a run is being minimised.
        let reports_panic = violated(&ledger).any(|required| is_no_panic(required.name));
        if !reports_panic && let Some((steps, first)) = coverage.panics.clone() {
            notes.push(Note::Panics { steps, first });
        }
        notes.extend(notes_on_time(session, asked, &ledger, &statistics)?);

        for evidence in &mut ledger.evidence {
            for (_, counterexample) in evidence.counterexamples() {
                self.confirm(session, &counterexample.run)?;
            }
            withdraw_unsupported(session, &coverage, &statistics, evidence);
        }

        // The notes go with the first evidence of a violation, or else with the last evidence.
        let first_violation = ledger.evidence.iter().position(Evidence::is_violated);
        let shown = first_violation.unwrap_or(ledger.evidence.len().saturating_sub(1));
        if let Some(evidence) = ledger.evidence.get_mut(shown) {
            evidence.notes.extend(notes);
        }
        ledger.verdict()
    }

    /// Repeats a run with a fresh adapter, whose nodes get nothing but the events of that run. If
    /// the two runs agree, the counterexample does not come from a wrong merging of histories.
    fn confirm(&self, session: &Session, run: &Run) -> Result<()> {
        let fresh = self.open(None, run.experiment.group.n, Naming::History, None)?;
        let judged = Judged::among(run.requirements.iter().map(|(required, _)| required.name));
        let entry = entry(&fresh, judged, Some(run.experiment.faults));
        let experiment = run.experiment.with_code(entry)?;

        let plan = run.plan.as_ref().expect("a library runs on a network");
        let repeated = NetworkRunner::new(&experiment)?.record(plan);
        fresh.check().map_err(Error::Adapter)?;
        session.audit_histories_of(&fresh).map_err(Error::Adapter)?;

        let (Some(before), Some(now)) = (&run.trace, &repeated.trace) else {
            return Err(Error::Unfinished("the run that was found is too long to repeat".into()));
        };
        if let Some(what) = difference(before, now) {
            let why = format!("is not deterministic: after a new start of it, {what}");
            return Err(Error::Adapter(why));
        }
        Ok(())
    }
}

/// Returns the error for a library whose steps have outlasted the budget.
fn too_slow() -> Error {
    Error::Unfinished(format!("the library's steps have not ended: {TIME_IS_UP}"))
}

/// Audits the adapter, and returns the number of steps that were repeated.
///
/// A proof relies on the merging of histories, so if the evidence `may_prove` something, the audit
/// is longer and must finish. Any other audit may end early when the time is up.
fn audit(
    session: &Session,
    asked: &Experiment,
    coverage: &Coverage,
    may_prove: bool,
) -> Result<u64> {
    let wanted = if may_prove { coverage.steps * 100 } else { coverage.steps / 10 };
    let wanted = wanted.clamp(AUDIT_STEPS_MIN, AUDIT_STEPS_MAX);

    let overtime = if may_prove { PROOF_AUDIT_OVERTIME } else { AUDIT_OVERTIME };
    let is_late = || asked.resources.is_past_overtime(overtime);

    let steps = session.audit(wanted, asked.seed(), &is_late).map_err(Error::Adapter)?;
    if may_prove && steps < wanted {
        return Err(too_slow());
    }
    Ok(steps)
}

/// Runs the jobs that the plan chooses for the experiment, and returns their evidence.
fn search(asked: &Experiment) -> Result<Ledger> {
    recover_afresh(asked, gather(asked, &SoFar::default())?)
}

/// Returns the requirement of each counterexample in the ledger.
fn violated(ledger: &Ledger) -> impl Iterator<Item = &Required> {
    ledger.evidence.iter().flat_map(Evidence::counterexamples).map(|(required, _)| required)
}

/// Returns true for a requirement that only a wrong answer of the library violates.
fn is_wrong_answer(required: &Required) -> bool {
    !required.class.is_liveness() && !is_no_panic(required.name)
}

/// Returns true if a panic has ended a search that also looks for wrong answers.
fn may_hide_worse(ledger: &Ledger) -> bool {
    let asked = &ledger.asked;
    let has_panic = violated(ledger).any(|required| is_no_panic(required.name));
    let asks_for_answers =
        asked.requirements().is_ok_and(|selection| selection.required.iter().any(is_wrong_answer));

    // The saved results of a sweep belong to one search, so they rule out a second search.
    let files = &asked.question.files;
    let has_results = files.results.is_some() || !files.merge.is_empty();
    let is_stopped = ledger.is_interrupted() || asked.is_time_up();

    has_panic && asks_for_answers && !has_results && !is_stopped
}

/// Presents the library of a session to the engines as a protocol. `judged` says which of the
/// optional requirements it has, and `faults` is the kind of faults that the question names.
fn entry(session: &Arc<Session>, judged: Judged, faults: Option<Faults>) -> CatalogueEntry {
    let mut description = session.description(LIBRARY_PREFIX, judged);
    // An adapter does not say whether its library is made for traitors, so the question is
    // believed.
    if faults == Some(Faults::Byzantine) {
        description.faults = Faults::Byzantine;
    }

    let session = Arc::clone(session);
    let configure = move |setup: &_| Config::new(&session, setup, judged);
    let on_panic = if judged.panics { OnPanic::Violation } else { OnPanic::StopsNode };
    CatalogueEntry {
        capabilities: Capabilities { on_panic, ..Capabilities::LIBRARY },
        ..CatalogueEntry::of::<Member>(description, configure)
    }
}

/// Returns a catalogue with the library, and its name there.
fn catalogue(
    session: &Arc<Session>,
    judged: Judged,
    faults: Option<Faults>,
) -> (Catalogue, &'static str) {
    let entry = entry(session, judged, faults);
    let name = entry.descriptor.name;
    (Catalogue::from_iter([entry]), name)
}

/// Validates a question about a library, and returns its experiment. Only a check that can end the
/// faults of its runs has calls without a limit, and judges liveness that is not named.
fn experiment(session: &Arc<Session>, mut question: Question) -> Result<Experiment> {
    // For a library, partial synchrony means that clocks keep step while messages may be late.
    if question.model.timing == Some(Timing::Partial) {
        question.model.clocks.get_or_insert_default();
    }

    let resolve = |question: &Question, judged| {
        let (catalogue, name) = catalogue(session, judged, question.model.faults);
        Experiment::new(&catalogue, &question.clone().protocol(name))
    };

    // The question is resolved twice, because its defaults depend on the kind of search.
    let named = Judged { panics: true, ..Judged::among(&question.subject.require) };
    let asked = resolve(&question, named)?;
    check_model(&asked, session)?;

    if can_judge_liveness(&asked) && question.subject.require.is_empty() {
        // No boot shows that a library is a lock. If only the search showed it, the whole search
        // would have to be repeated with progress.
        if session.reads_clock() && !usual_liveness(session, &asked).progress {
            NetworkRunner::new(&asked)?.wait_for_first_hold();
        }
        return resolve(&question, usual_liveness(session, &asked));
    }

    let scripts_calls = question.script.iter().any(|event| matches!(event, Event::Input { .. }));
    if session.has_calls() && !can_judge_liveness(&asked) && !scripts_calls {
        // `each` is the number of calls at each node.
        question.subject.set.entry("each".into()).or_insert_with(|| FEW_CALLS.into());
    }
    resolve(&question, named)
}

/// Returns true if the library gets a guided search, as it does in a check of an asynchronous
/// network without bounds and without clocks.
fn is_guided(asked: &Experiment) -> bool {
    asked.task.is_check()
        && !asked.is_bounded()
        && asked.timing() == Timing::Asynchronous
        && asked.clocks().is_none()
}

/// Returns true if the library gets a search that draws its own calls, and can end the faults of a
/// run: the guided search, or that with clocks.
fn can_judge_liveness(asked: &Experiment) -> bool {
    is_guided(asked) || (asked.task.is_check() && asked.clocks().is_some())
}

/// Returns what a check must judge, if its search has shown that this is more than the first boot
/// suggested. For example, a failure detector may state its view only from its first timeout on.
fn late_liveness(session: &Session, asked: &Experiment) -> Result<Option<Judged>> {
    if !can_judge_liveness(asked) || !asked.question.subject.require.is_empty() {
        return Ok(None);
    }

    let judged = Judged::among(asked.requirements()?.required.iter().map(|required| required.name));
    let wanted = usual_liveness(session, asked);
    let is_more = (wanted.progress && !judged.progress) || (wanted.converges && !judged.converges);
    Ok(is_more.then_some(wanted))
}

/// Returns the number of nodes that are not members of the group at first.
fn joiners(question: &Question) -> u16 {
    question.subject.set.get("joiners").and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Returns the liveness requirements that the adapter's answers so far call for.
fn usual_liveness(session: &Session, asked: &Experiment) -> Judged {
    session.usual_liveness(asked.group.n.saturating_sub(joiners(&asked.question)))
}

/// Gives the group of a scripted run that is stuck its whole time to recover from the same faults,
/// and takes that run in place of the scripted run if the group recovers.
///
/// A saved run of a stuck group also fixes the times after its faults, which suit no repaired
/// library. Without this step, such a run would go on failing after the repair.
fn recover_afresh(asked: &Experiment, mut ledger: Ledger) -> Result<Ledger> {
    // A run with clocks already lasts as long as the bound, and its timers follow the library.
    if asked.task != Task::Run || asked.faults == Faults::Byzantine || asked.clocks().is_some() {
        return Ok(ledger);
    }

    for evidence in &mut ledger.evidence {
        if let Some(run) = &evidence.example
            && violates_liveness(run)
            && let Some(trace) = &run.trace
        {
            let runner = NetworkRunner::new(asked)?;
            let unhurried = runner.record(&runner.follow(trace, false).0.plan);
            if !violates_liveness(&unhurried) {
                *evidence = Evidence::of_run(unhurried, &evidence::Source::Script);
            }
        }
    }
    Ok(ledger)
}

fn violates_liveness(run: &Run) -> bool {
    let mut requirements = run.requirements.iter();
    requirements.any(|(required, _)| required.class.is_liveness() && run.violates(required.name))
}

/// Fills in the defaults for a library: the smallest group with one fault, the most faults for the
/// group, and one thread, since there is one adapter.
fn with_defaults(mut question: Question) -> Question {
    let joiners = joiners(&question);
    let Question { method, group, subject, model, sweep, budget, .. } = &mut question;

    // A group needs 2f + 1 members for f crashes, and 3f + 1 for f traitors. Any group of two or
    // more nodes gets at least one fault.
    let per_fault = if model.faults == Some(Faults::Byzantine) { 3 } else { 2 };
    let fewest_members = group.f.unwrap_or(1).max(1).saturating_mul(per_fault).saturating_add(1);
    let n = *group.n.get_or_insert(fewest_members.saturating_add(joiners));
    let peers = n.saturating_sub(1);
    group.f.get_or_insert((peers / per_fault).max(peers.min(1)));

    budget.threads = Some(1);

    // As a parameter, the last round binds every engine, and asks for no search of all runs.
    let last_round = subject.rounds.take_if(|last| *last != Max::Any).and_then(Max::count);
    if let Some(last_round) = last_round {
        subject.set.insert("rounds".into(), last_round.to_string());
    }

    if *method == Method::Sweep && budget.budget.is_none() {
        sweep.runs.get_or_insert(SWEEP_RUNS);
    }
    question
}

/// Refuses the first option or scripted event that does not apply to a library.
fn check_keys(question: &Question) -> Result<()> {
    let options = question.entries().map(|(key, _)| (key.name, key.section));
    let events = question.script.iter().map(|event| (event.kind(), Section::Script));

    for (name, section) in options.chain(events) {
        let is_refused_search_option = section == Section::Search
            && !matches!(name, "guided" | "wide-fingerprints" | "no-reduction");
        if REFUSED.contains(&name) || is_refused_search_option {
            refuse!(name => "`{name}` does not apply to a library: leave it out");
        }
    }
    Ok(())
}

/// Refuses the requirements, faults and timing that cannot be checked for this library.
fn check_model(asked: &Experiment, session: &Session) -> Result<()> {
    let Question { subject, script, model, .. } = &asked.question;
    // The script of a run that a search has found always has its end.
    let is_saved_run =
        asked.task == Task::Run && script.iter().any(|event| matches!(event, Event::Until(_)));

    // Requirements and calls.
    let is_known = |name: &str| {
        Facts::requirements().iter().any(|known| known.name == name) || is_no_panic(name)
    };
    if let Some(name) = subject.require.iter().find(|name| !is_known(name)) {
        refuse!("require" => "a library has no requirement {name:?}; it has agreement, \
            fresh-reads, mutual-exclusion, progress, converges and no-panic");
    }
    if !session.reads_clock() && subject.require.iter().any(|name| name == Facts::MUTUAL_EXCLUSION)
    {
        refuse!("require" => "mutual-exclusion is about the lines `holds`, which need a clock: add \
            the line `clock yes` to the adapter's first reply");
    }
    let named = Judged::among(&subject.require);
    if named.has_liveness() && !can_judge_liveness(asked) && !is_saved_run {
        refuse!("require" =>
            "only a plain check judges the liveness of a library: use `method = check`, and \
            leave out `timing` and all bounds, such as `max-timeouts`");
    }
    if named.progress && !session.has_calls() && !session.reads_clock() {
        refuse!("require" => "progress means that client commands complete, but the adapter \
            declares none: list its calls in its first reply");
    }
    if asked.has_requests() {
        refuse!("request" => "a library gets its calls by `set = calls=NAME,...`, `set = each=K` \
            and `inputs = 0,-,-`");
    }

    // Faults. The only ones beyond crashes are twins, and the question must ask for those itself.
    let has_twins = asked.faults == Faults::Byzantine;
    let asks_for_twins = has_twins && model.faults.is_some();
    let scripts_traitor =
        script.iter().any(|event| matches!(event, Event::Traitor { .. } | Event::Lie { .. }));
    if (asked.faults > Faults::Crash && !asks_for_twins) || scripts_traitor {
        refuse!("faults" =>
            "when a library is checked, its nodes can only crash or be Byzantine, and the search \
            itself chooses the Byzantine nodes and their lies: take `faults = crash`, none or \
            byzantine, and name no traitor");
    }
    if has_twins && !is_guided(asked) && !is_saved_run {
        refuse!("faults" =>
            "a library is tested with Byzantine nodes only by a plain check: use `method = \
            check`, and leave out `timing` and all bounds, such as `max-timeouts`");
    }
    if has_twins && asked.group.n + asked.group.f > NODES_MAX {
        refuse!("n" => "a library is run with at most {NODES_MAX} nodes, and each Byzantine node \
            counts twice, because it runs as two copies: lower `n` or `f`");
    }
    if asked.model().is_some_and(|model| model.lossy_disks) {
        refuse!("lossy-disks" => "the adapter says what a disk can lose, with its lines \
            `unsynced`: leave out `lossy-disks`");
    }

    // Timing.
    let is_timed = asked.timing() != Timing::Asynchronous;
    if is_timed && !session.has_exact_durations() {
        refuse!("timing" => "`timing` needs the real durations of timers, but the adapter does not \
            declare them exact, so a timer may fire at any time: leave out `timing`, or add the \
            line `durations exact` to the adapter's first reply");
    }
    if asked.clocks().is_some() && !session.has_exact_durations() {
        refuse!("clocks" => "`clocks` needs the real durations of timers: leave it out, or add the \
            line `durations exact` or `clock yes` to the adapter's first reply");
    }
    if asked.clocks().is_some() && asked.is_bounded() {
        refuse!(
            "a library with clocks is checked by random runs, which keep to no bounds: leave \
            out all bounds, such as `max-timeouts`. For runs without crashes, take `faults = none`"
        );
    }
    if is_timed && asked.is_bounded() {
        refuse!("timing" => "for a library, limits on message delays apply only in synchronous \
            random runs: take `timing = synchronous` without bounds, or leave out `timing`");
    }
    check_schedules(asked, session)
}

/// Refuses what cannot be checked if a node has threads and a clock of its own, as in the kit for
/// goroutines. Such an adapter declares `schedules`.
fn check_schedules(asked: &Experiment, session: &Session) -> Result<()> {
    if !session.has_schedules() {
        return Ok(());
    }

    // A search of all runs would cover only the few schedules, and call that a proof.
    if asked.task.is_check() && asked.is_bounded() {
        refuse!(
            "this adapter only samples the orders of its threads and its random numbers, so a \
            search within bounds would prove nothing: leave out all bounds, such as \
            `max-timeouts`. For runs without crashes, take `faults = none`"
        );
    }

    // Such a node does not know how long it was down. If it guesses too much, a lease on its disk
    // ends early, which no real clock would allow.
    let is_timed = asked.timing() != Timing::Asynchronous || asked.clocks().is_some();
    if is_timed && !session.reads_clock() && asked.model().is_some_and(|model| model.restarts) {
        refuse!("timing" => "with `timing` or `clocks`, a node that restarts must be told the \
            time: add the line `clock yes` to the adapter's first reply (in Go, set Clock: true), \
            or take `crash-stop`");
    }
    Ok(())
}

/// Returns the notes that say what a verdict rests on. A verdict without a violation rests on an
/// audit, whose number of steps is `audited`. For a violation, `audited` is `None`.
fn notes(asked: &Experiment, coverage: &Coverage, audited: Option<u64>) -> Vec<Note> {
    let mut notes = Vec::new();
    if audited.is_none() && has_worse_links(asked) {
        notes.push(Note::WorseLinks);
    }
    let Group { n, f } = asked.group;
    if asked.faults == Faults::Byzantine && f > 0 {
        notes.push(Note::LibraryTwins { are_too_many: 3 * f >= n });
    }
    if asked.task == Task::Run {
        return notes;
    }

    if let Some(steps) = audited {
        notes.push(Note::Audited { steps, has_states: coverage.has_states });
        if coverage.saves_and_sends && asked.model().is_some_and(|model| model.restarts) {
            notes.push(Note::SavesBeforeSending);
        }
        if asked.is_bounded() && !coverage.has_states {
            notes.push(Note::UnnamedStates);
        }

        let promises = &asked.descriptor.promises;
        notes.extend(unexercised(coverage, promises.contains(&Facts::PROGRESS)));
        let judges_views = promises.contains(&Facts::CONVERGES);
        if judges_views && coverage.changing_facts > 0 && !coverage.has_views {
            notes.push(Note::NoViews);
        }
    } else {
        notes.push(Note::Confirmed);
    }

    // The steps that have met a bound were asked for too, and their rounds do not count.
    let last_round = if asked.is_bounded() { 0 } else { coverage.last_round };
    notes.push(Note::Coverage(Coverage { last_round, ..coverage.clone() }));
    notes
}

/// Returns true if the question's links may lose, reorder or duplicate messages in a way that the
/// library is not made for. A violation may then be no bug of the library.
fn has_worse_links(asked: &Experiment) -> bool {
    let Some(model) = asked.model() else { return false };
    let library = &asked.descriptor;

    let has_duplicates = model.links == Links::Lossy && model.duplicates;
    // Links are ordered from the best to the worst.
    model.links > library.links
        || (library.fifo && !model.fifo)
        || (has_duplicates && !library.duplicates)
}

/// Returns the note that names what a reader might take for tested, and what never happened.
fn unexercised(coverage: &Coverage, judges_progress: bool) -> Option<Note> {
    let mut missing = Vec::new();
    for (name, has_effect) in &coverage.calls {
        if !has_effect {
            missing.push(format!("any effect of the call {name}"));
        }
    }

    let has_log = coverage.last_index > 0 || coverage.keys.contains_key("log");
    if judges_progress && !coverage.shows_progress() {
        missing.push("a line `done`, by which progress shows".into());
    }
    if judges_progress && has_log && coverage.last_index == 0 {
        missing.push("a line `reach`, by which old commands are followed".into());
    }

    // With no set at all, the adapter does not speak of members.
    if coverage.member_sets == 1 {
        missing.push("a change of members".into());
    }
    let (has_read_begun, has_read_ended) = coverage.reads;
    if has_read_begun && !has_read_ended {
        missing.push("the answer to a read".into());
    }
    let has_snapshots = coverage.messages.iter().any(|kind| kind.to_lowercase().contains("snap"));
    if has_log && !has_snapshots {
        missing.push("a message that is named like a snapshot".into());
    }

    if missing.is_empty() { None } else { Some(Note::Unexercised(missing)) }
}

/// Returns the notes that say how liveness was tested or why it was not, and how long runs were.
fn notes_on_time(
    session: &Session,
    asked: &Experiment,
    ledger: &Ledger,
    statistics: &Statistics,
) -> Result<Vec<Note>> {
    let runner = NetworkRunner::new(asked)?;
    let config = runner.instance.config.get::<Config>();
    let mut notes = Vec::new();

    if violated(ledger).next().is_some() {
        let is_only_stuck = violated(ledger).all(|required| required.class.is_liveness());
        if is_only_stuck && !session.has_exact_durations() {
            notes.push(Note::RestartedTimers);
        }
        if is_only_stuck && asked.task.is_check() {
            notes.push(Note::RecoveryBound(config.recovery_seconds()));
        }
        // A library that counts on its durations may be right if only the messages are late.
        let ignores_time = is_guided(asked) && asked.faults != Faults::Byzantine;
        if ignores_time && session.has_exact_durations() && violated(ledger).any(is_wrong_answer) {
            notes.push(Note::ClocksRunApart);
        }
        return Ok(notes);
    }

    let judges_liveness = config.judged.has_liveness();
    if judges_liveness && asked.task.is_check() {
        notes.push(Note::Recovered {
            runs: statistics.recoveries,
            unfinished: statistics.unfinished_recoveries,
            knows_members: config.knows_majorities(asked.group.n) || session.holds_keys(),
            seconds: config.recovery_seconds(),
        });
    }

    // A user who names no requirement may expect that all are judged.
    let expects_all = asked.question.subject.require.is_empty() && asked.task != Task::Run;
    let is_lock = session.holds_keys();
    let has_liveness = is_lock || usual_liveness(session, asked).has_liveness();
    if expects_all && has_liveness && !can_judge_liveness(asked) {
        notes.push(Note::LivenessLeftOut);
    } else if expects_all && is_lock && !config.judged.progress {
        notes.push(Note::LockMayWedge);
    }
    if statistics.given_up_recoveries > 0 {
        notes.push(Note::SilentHolders(statistics.given_up_recoveries));
    }

    if asked.timing() == Timing::Synchronous && asked.task.is_check() && asked.clocks().is_none() {
        notes.push(Note::RunLength(runner.instance.plan_generator.recovery_ticks));
    }
    Ok(notes)
}

/// Weakens each finding that the adapter's lines cannot support. The engines see only that no
/// requirement has failed, which is also so if the adapter has never stated anything to compare.
fn withdraw_unsupported(
    session: &Session,
    coverage: &Coverage,
    statistics: &Statistics,
    evidence: &mut Evidence,
) {
    let is_single_run = evidence.experiment.task == Task::Run;
    let [recoveries_all_up, recoveries_some_down] = statistics.recoveries;
    let recoveries = recoveries_all_up + recoveries_some_down;
    let lacks_recoveries = !is_single_run && recoveries == 0;

    // A panic excuses a run from recovering.
    let has_recovered = if is_single_run { coverage.panics.is_none() } else { recoveries > 0 };
    let is_liveness_open = statistics.unfinished_recoveries > recoveries
        || (lacks_recoveries && evidence.stopped.is_some());

    // A detector that never notices a death is right as long as all nodes stay up.
    let may_crash = evidence.experiment.faults == Faults::Crash && evidence.experiment.group.f > 0;
    let lacks_crashes =
        coverage.has_views && may_crash && !is_single_run && recoveries_some_down == 0;

    // If all nodes only ever state one fact, they cannot differ.
    let has_facts_to_compare = coverage.changing_facts > 1;
    let (_, has_read_ended) = coverage.reads;

    // A wrong lease shows only when it ends. A sweep does not count the runs that last so long.
    let has_outlasted_holds = match evidence.experiment.task {
        Task::Run => true,
        Task::Sweep => session.has_ended_hold(),
        _ => statistics.outlasting_runs >= evidence.experiment.share_of(OUTLASTING_RUNS_MIN).max(1),
    };

    for (required, finding) in &mut evidence.findings {
        // These findings do not claim that the requirement holds.
        if matches!(finding, Finding::Violated(_) | Finding::Open(_)) {
            continue;
        }

        let is_convergence = required.name == Facts::CONVERGES;
        let is_tested = match required.name {
            Facts::AGREEMENT => !coverage.keys.is_empty(),
            Facts::FRESH_READS => has_read_ended && coverage.last_index > 0,
            Facts::MUTUAL_EXCLUSION => coverage.holders > 1,
            Facts::PROGRESS => has_recovered,
            Facts::CONVERGES => has_recovered && has_facts_to_compare,
            _ => true,
        };

        let is_of_holds = required.name == Facts::MUTUAL_EXCLUSION && coverage.holders > 0;
        if is_of_holds && !has_outlasted_holds {
            *finding = Finding::Open(OpenReason::HoldsNotOutlasted);
        } else if is_of_holds && !is_tested && !is_single_run {
            *finding = Finding::Open(OpenReason::SingleHolder);
        } else if statistics.cut_off_recoveries > 0 && required.class.is_liveness() {
            *finding = Finding::Open(OpenReason::StuckWhenCutOff);
        } else if is_liveness_open && required.class.is_liveness() {
            *finding = Finding::Open(OpenReason::Unrecovered);
        } else if is_convergence && lacks_recoveries && has_facts_to_compare {
            // The nodes have stated facts, and no run has shown whether those converge.
            *finding = Finding::Open(OpenReason::NothingCompared);
        } else if !is_tested {
            *finding = Finding::Vacuous;
        } else if is_convergence && lacks_crashes {
            *finding = Finding::Open(OpenReason::NoLastingCrash);
        } else if !coverage.has_states
            && let Finding::Holds(covered) = finding
        {
            // Without `state`, the search is no proof. The judge accepts none with this mark.
            Arc::make_mut(covered).incomplete.push(Dimension::UnnamedStates);
        }
    }
}
