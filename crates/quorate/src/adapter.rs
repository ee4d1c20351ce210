//! Questions about somebody's library, which an adapter runs (decision 0057).
//!
//! The adapter is not trusted. Its evidence reaches the judge only after an audit, and after each
//! run has been repeated by a fresh adapter whose `state` counts for nothing.
//!
//! A panic of the library fails every question. It also ends the search, so a second one then looks
//! for a wrong answer that it may have hidden (decision 0071).

use std::sync::Arc;
use std::time::{Duration, Instant};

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
use crate::plan::{Ledger, gather};
use crate::question::{Budget, LIBRARY_PREFIX, Max, Method, Question, Section};
use crate::run::Run;
use crate::scope::Dimension;
use crate::script::Event;
use crate::statistics::Statistics;

/// The largest number of nodes that a question about a library can have.
const NODES_MAX: u16 = 16;

/// The most and the fewest steps of an audit. Within that range, an audit has 100 steps for each
/// distinct step before a proof, and otherwise one for every ten.
const AUDIT_STEPS_MAX: u64 = 20_000;
const AUDIT_STEPS_MIN: u64 = 2_000;

/// The time for which a run may still be minimised after the budget and a further tenth of it have
/// passed. The audit of a proof gets as much.
const GRACE: Duration = Duration::from_secs(5);

/// The runs of a sweep, unless another number or a budget is given. Nearly all their steps are new.
const SWEEP_RUNS: u64 = 200;

/// The calls at each node in a search of every run, and in simulated runs, unless others are given.
const FEW_CALLS: &str = "3";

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

/// Somebody's library behind an adapter. `docs/implementers.md` shows how to write one.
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
        let locate =
            |error| question.origin.iter().fold(error, |error, origin| origin.locate(error));
        let question = Question { node: self.command.clone(), ..with_defaults(question.clone()) };
        let answer = self.watched(move |this| {
            let (name, n) = (question.subject.protocol.as_deref(), question.group.n.unwrap_or(0));
            // The engines look at the clock too seldom for a slow adapter.
            let deadline = question.budget.budget.and_then(|time| {
                Instant::now().checked_add(time.saturating_add(time / 10 + GRACE))
            });
            let naming =
                if question.method == Method::Run { Naming::History } else { Naming::State };
            let open = || this.open(name, n, naming, deadline);
            let session = open()?;
            check_keys(&question)?;
            let mut asked = experiment(&session, question.clone())?;

            let mut ledger = search(&asked);
            session.check().map_err(Error::Adapter)?;
            let is_clean = ledger
                .as_ref()
                .is_ok_and(|ledger| violated(ledger).next().is_none() && !ledger.is_interrupted());
            if is_clean && let Some(judged) = late_liveness(&session, &asked)? {
                asked = asked.with_code(entry(&session, judged, question.model.faults))?;
                ledger = search(&asked);
                session.check().map_err(Error::Adapter)?;
            }
            if let Some(ledger) = ledger.as_mut().ok().filter(|ledger| may_hide_worse(ledger))
                && !session.is_overdue()
            {
                // This search has its own session, so that it cannot make the first one overdue.
                match this.search_beyond_panics(&open()?, &asked) {
                    Ok(Some(worse)) => return Ok(worse),
                    Ok(None) => {
                        let panic =
                            ledger.evidence.iter_mut().find(|evidence| evidence.is_violated());
                        panic.expect("it has a panic").notes.push(Note::NothingBeyondPanic);
                    }
                    // The panic stands, even if the time has run out since.
                    Err(Error::Unfinished(_)) => {}
                    Err(other) => return Err(other),
                }
            }
            this.judge(&session, &asked, ledger)
        });
        answer.map_err(locate)
    }

    /// Makes the run of a trace again. If the library answers otherwise, as a repaired one does, it
    /// gets those events of the trace that can still happen, and a note says so.
    ///
    /// # Errors
    /// If the trace is not one of a library, or the adapter fails or contradicts itself.
    pub fn replay(&self, trace: &Trace) -> Result<Verdict> {
        let trace = trace.clone();
        self.watched(move |this| {
            let judged = Judged::among(trace.footer.requirements.iter().map(|one| &one.name));
            let verdict = this.repeat(trace.clone(), judged)?;

            // The trace may be of a wrong answer beyond a panic. If only that answer is repaired,
            // the panic still fails the run.
            let has_panicked = verdict.notes.iter().any(|note| matches!(note, Note::Panics { .. }));
            if has_panicked && !judged.panics && verdict.outcome != Outcome::Violated {
                return this.repeat(trace, Judged { panics: true, ..judged });
            }
            Ok(verdict)
        })
    }

    fn repeat(&self, mut trace: Trace, judged: Judged) -> Result<Verdict> {
        let session =
            self.open(Some(&trace.header.protocol), trace.header.n, Naming::History, None)?;
        let faults = trace.header.model.faults.map(|faults| faults.process);
        let (catalogue, name) = catalogue(&session, judged, faults);
        trace.header.protocol = name.into();

        let run = repeat(&catalogue, &trace);
        let mut run = session.check().map_err(Error::Adapter).and(run)?;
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

    /// Does `work`, and gives it up if a node in this process hangs. An adapter in a process of its
    /// own needs no such watch, since it is killed if it hangs.
    fn watched(
        &self,
        work: impl FnOnce(&Self) -> Result<Verdict> + Send + 'static,
    ) -> Result<Verdict> {
        let this = self.clone();
        match self.command {
            Some(_) => work(self),
            None => watched(&Budget::default(), move || work(&this)),
        }
    }

    fn open(
        &self,
        name: Option<&str>,
        n: u16,
        naming: Naming,
        deadline: Option<Instant>,
    ) -> Result<Arc<Session>> {
        if let Some(name) = name.filter(|name| !name.starts_with(LIBRARY_PREFIX)) {
            refuse!("protocol" => "{name} is no library: leave out that or `node`");
        } else if n > NODES_MAX {
            refuse!("n" => "a library is run with at most {NODES_MAX} nodes, not {n}");
        }
        Session::open(&self.source, n, naming, deadline).map_err(Error::Adapter)
    }

    /// Audits the adapter and repeats the runs, and only then lets the judge see the evidence.
    fn judge(
        &self,
        session: &Session,
        asked: &Experiment,
        ledger: Result<Ledger>,
    ) -> Result<Verdict> {
        session.check().map_err(Error::Adapter)?;
        let too_slow =
            || Error::Unfinished(format!("the library's steps have not ended: {TIME_IS_UP}"));
        if session.is_overdue() {
            return Err(too_slow());
        }
        let last_round =
            asked.question.subject.set.get("rounds").and_then(|last| last.parse().ok());
        let (mut ledger, coverage) = (ledger?, session.coverage(last_round.unwrap_or(u32::MAX)));
        let is_clean = !ledger.evidence.iter().any(Evidence::is_violated);
        let judges_views = asked.descriptor.promises.contains(&Facts::CONVERGES);
        if let Some(view) = coverage.unreadable_view.as_ref().filter(|_| is_clean && judges_views) {
            return Err(Error::Adapter(format!(
                "writes `now {view}`, which cannot be compared with the nodes that are up: list \
                only those, as in `now alive p0 p2` or `now leader p1`, and give other data \
                another key"
            )));
        }
        let is_whole =
            |evidence: &Evidence| evidence.network_search().is_some() && evidence.stopped.is_none();
        let may_prove = is_clean && ledger.evidence.iter().any(is_whole);
        let (wanted, grace) = if may_prove {
            (coverage.steps * 100, GRACE)
        } else {
            (coverage.steps / 10, GRACE / 5)
        };
        let wanted = wanted.clamp(AUDIT_STEPS_MIN, AUDIT_STEPS_MAX);
        let end = asked.deadline().map(|deadline| deadline.max(Instant::now()) + grace);
        let is_late = || end.is_some_and(|end| Instant::now() > end);
        let steps = session.audit(wanted, asked.seed(), &is_late).map_err(Error::Adapter)?;
        if may_prove && steps < wanted {
            return Err(too_slow());
        }
        let mut statistics = Statistics::default();
        ledger.evidence.iter().for_each(|one| statistics.add(&one.statistics));
        let mut notes = notes(asked, &coverage, is_clean.then_some(steps));
        // A step may also panic beyond the bounds, in a traitor, or while a run is being minimised.
        if !violated(&ledger).any(|required| is_no_panic(required.name)) {
            let panics = coverage.panics.clone();
            notes.extend(panics.map(|(steps, first)| Note::Panics { steps, first }));
        }
        notes.extend(notes_on_time(session, asked, &ledger, &statistics)?);
        for one in &mut ledger.evidence {
            one.counterexamples().try_for_each(|(_, found)| self.confirm(session, &found.run))?;
            limit_to(&coverage, &statistics, one);
        }
        let shown = ledger.evidence.iter().position(Evidence::is_violated);
        let shown = shown.unwrap_or(ledger.evidence.len().saturating_sub(1));
        ledger.evidence.get_mut(shown).into_iter().for_each(|one| one.notes.extend(notes.clone()));
        ledger.verdict()
    }

    /// Repeats a run with a fresh adapter, whose nodes get nothing but the events of that run.
    fn confirm(&self, session: &Session, run: &Run) -> Result<()> {
        let fresh = self.open(None, run.experiment.group.n, Naming::History, None)?;
        let judged = Judged::among(run.requirements.iter().map(|(required, _)| required.name));
        let entry = entry(&fresh, judged, Some(run.experiment.faults));
        let experiment = run.experiment.with_code(entry)?;
        let plan = run.plan.as_ref().expect("a library runs on a network");
        let again = NetworkRunner::new(&experiment)?.record(plan);
        fresh.check().and_then(|()| session.audit_histories_of(&fresh)).map_err(Error::Adapter)?;
        let (Some(before), Some(now)) = (&run.trace, &again.trace) else {
            return Err(Error::Unfinished("the run that was found is too long to repeat".into()));
        };
        difference(before, now).map_or(Ok(()), |what| {
            Err(Error::Adapter(format!("is not deterministic: after a new start of it, {what}")))
        })
    }
}

fn search(asked: &Experiment) -> Result<Ledger> {
    gather(asked).and_then(|ledger| recover_afresh(asked, ledger))
}

fn violated(ledger: &Ledger) -> impl Iterator<Item = &Required> {
    ledger.evidence.iter().flat_map(Evidence::counterexamples).map(|(required, _)| required)
}

/// Returns true for a requirement that only a wrong answer of the library violates.
fn is_wrong_answer(required: &Required) -> bool {
    !required.class.is_liveness() && !is_no_panic(required.name)
}

/// Returns true if a panic has ended a search that also looks for wrong answers.
fn may_hide_worse(ledger: &Ledger) -> bool {
    let (asked, files) = (&ledger.asked, &ledger.asked.question.files);
    let asks_for_answers =
        asked.requirements().is_ok_and(|selection| selection.required.iter().any(is_wrong_answer));
    // The saved results of a sweep belong to one search.
    let has_results = files.results.is_some() || !files.merge.is_empty();
    let is_stopped = ledger.is_interrupted() || asked.is_time_up();
    violated(ledger).any(|required| is_no_panic(required.name))
        && asks_for_answers
        && !(has_results || is_stopped)
}

/// An adapter does not say whether its library is made for traitors, so the question is believed.
fn entry(session: &Arc<Session>, judged: Judged, faults: Option<Faults>) -> CatalogueEntry {
    let (mut description, session) =
        (session.description(LIBRARY_PREFIX, judged), Arc::clone(session));
    description.faults = faults.filter(|it| *it == Faults::Byzantine).unwrap_or(description.faults);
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

/// Checks a question about a library. Only a guided search of an asynchronous network has calls
/// without a limit, and judges liveness that is not named.
fn experiment(session: &Arc<Session>, mut question: Question) -> Result<Experiment> {
    let new = |question: &Question, judged| {
        let (catalogue, name) = catalogue(session, judged, question.model.faults);
        Experiment::new(&catalogue, &question.clone().protocol(name))
    };
    let named = Judged { panics: true, ..Judged::among(&question.subject.require) };
    let asked = new(&question, named)?;
    let is_guided = is_guided(&asked);
    check_model(&asked, session, is_guided)?;
    if is_guided && question.subject.require.is_empty() {
        return new(&question, usual_liveness(session, &asked));
    }
    let has_own_calls = question.script.iter().any(|event| matches!(event, Event::Input { .. }));
    if session.has_calls() && !is_guided && !has_own_calls {
        question.subject.set.entry("each".into()).or_insert_with(|| FEW_CALLS.into());
    }
    new(&question, named)
}

fn is_guided(asked: &Experiment) -> bool {
    asked.question.method == Method::Check
        && !asked.is_bounded()
        && asked.timing() == Timing::Asynchronous
}

/// Returns what a check must judge, if its search has shown that this is more than the first boot
/// suggested. For example, a failure detector may state its view only from its first timeout on.
fn late_liveness(session: &Session, asked: &Experiment) -> Result<Option<Judged>> {
    if !is_guided(asked) || !asked.question.subject.require.is_empty() {
        return Ok(None);
    }
    let judged = Judged::among(asked.requirements()?.required.iter().map(|required| required.name));
    let wanted = usual_liveness(session, asked);
    let is_more = wanted.progress && !judged.progress || wanted.converges && !judged.converges;
    Ok(is_more.then_some(wanted))
}

fn joiners(question: &Question) -> u16 {
    question.subject.set.get("joiners").and_then(|text| text.parse().ok()).unwrap_or(0)
}

fn usual_liveness(session: &Session, asked: &Experiment) -> Judged {
    session.usual_liveness(asked.group.n.saturating_sub(joiners(&asked.question)))
}

/// A saved run of a stuck group also fixes the times after its faults, which suit no repaired
/// library. So if the group is stuck, it gets its whole time to recover from the same faults.
fn recover_afresh(asked: &Experiment, mut ledger: Ledger) -> Result<Ledger> {
    let is_stuck = |run: &Run| {
        let mut all = run.requirements.iter().map(|(required, _)| required);
        all.any(|required| required.class.is_liveness() && run.violates(required.name))
    };
    let is_saved = asked.question.method == Method::Run && asked.faults != Faults::Byzantine;
    for one in ledger.evidence.iter_mut().filter(|_| is_saved) {
        let stuck = one.example.as_ref().filter(|run| is_stuck(run));
        let Some(trace) = stuck.and_then(|run| run.trace.as_ref()) else { continue };
        let runner = NetworkRunner::new(asked)?;
        let again = runner.record(&runner.follow(trace, false).0.plan);
        if !is_stuck(&again) {
            *one = Evidence::of_run(again, &evidence::Source::Script);
        }
    }
    Ok(ledger)
}

/// Fills in the defaults for a library: the smallest group with one fault, the most faults for the
/// group, and one thread, since there is one adapter.
fn with_defaults(mut question: Question) -> Question {
    let joiners = joiners(&question);
    let Question { method, group, subject, model, sweep, budget, .. } = &mut question;
    let per_fault = if model.faults == Some(Faults::Byzantine) { 3 } else { 2 };
    let fewest = group.f.unwrap_or(1).max(1).saturating_mul(per_fault).saturating_add(1);
    let others = group.n.get_or_insert(fewest.saturating_add(joiners)).saturating_sub(1);
    group.f.get_or_insert((others / per_fault).max(others.min(1)));
    budget.threads = Some(1);
    // As a parameter, the last round binds every engine, and asks for no search of all runs.
    let last = subject.rounds.take_if(|last| *last != Max::Any).and_then(Max::count);
    subject.set.extend(last.map(|last| ("rounds".into(), last.to_string())));
    if *method == Method::Sweep && budget.budget.is_none() {
        sweep.runs.get_or_insert(SWEEP_RUNS);
    }
    question
}

fn check_keys(question: &Question) -> Result<()> {
    let keys = question.entries().map(|(key, _)| (key.name, key.section));
    for (name, section) in
        keys.chain(question.script.iter().map(|event| (event.kind(), Section::Script)))
    {
        let steers = !matches!(name, "guided" | "wide-fingerprints" | "no-reduction");
        if REFUSED.contains(&name) || section == Section::Search && steers {
            refuse!(name => "`{name}` does not apply to a library: leave it out");
        }
    }
    Ok(())
}

fn check_model(asked: &Experiment, session: &Session, is_guided: bool) -> Result<()> {
    let Question { subject, script, model, method, .. } = &asked.question;
    let is_known =
        |name: &str| Facts::requirements().iter().any(|one| one.name == name) || is_no_panic(name);
    let is_saved = *method == Method::Run && script.iter().any(|it| matches!(it, Event::Until(_)));
    let is_async = asked.timing() == Timing::Asynchronous;
    let (named, has_twins) = (Judged::among(&subject.require), asked.faults == Faults::Byzantine);
    if let Some(name) = subject.require.iter().find(|name| !is_known(name)) {
        refuse!("require" => "a library has no requirement {name:?}; it has agreement, \
            fresh-reads, progress, converges and no-panic");
    } else if named.has_liveness() && !is_guided && !is_saved {
        refuse!("require" => "only a guided search judges the liveness of a library: use \
            `method = check` without bounds and without `timing`");
    } else if named.progress && !session.has_calls() {
        refuse!("require" => "progress is about commands: let the adapter name a call");
    } else if asked.has_requests() {
        refuse!("request" => "a library gets its calls by `set = calls=NAME,...`, `set = each=K` \
            and `inputs = 0,-,-`");
    } else if asked.faults > Faults::Crash && (!has_twins || model.faults.is_none())
        || script.iter().any(|event| matches!(event, Event::Traitor { .. } | Event::Lie { .. }))
    {
        refuse!("faults" => "the nodes of a library can only crash, or be twins: take `faults = \
            crash`, none or byzantine, and name no traitor");
    } else if has_twins && !is_guided && !is_saved {
        refuse!("faults" => "only a guided search runs the twins of a library: use `method = \
            check` without bounds and without `timing`");
    } else if has_twins && asked.group.n + asked.group.f > NODES_MAX {
        refuse!("n" => "a library is run with at most {NODES_MAX} nodes, and each twin is one");
    } else if asked.model().is_some_and(|model| model.lossy_disks) {
        refuse!("lossy-disks" => "the adapter says what a disk can lose, with its lines \
            `unsynced`");
    } else if asked.timing() != Timing::Asynchronous && !session.has_exact_durations() {
        refuse!("timing" => "the timers of this library may fire at any time: leave out `timing`, \
            or let its adapter answer hello with `durations exact`");
    } else if asked.timing() == Timing::Partial || asked.is_bounded() && !is_async {
        refuse!("timing" => "durations bind the messages of a library only in random runs: take \
            `timing = synchronous` without bounds, or leave out `timing`");
    }
    Ok(())
}

/// Returns the notes that say what a verdict rests on. A verdict without a violation rests on an
/// audit, whose number of steps is `audited`.
fn notes(asked: &Experiment, coverage: &Coverage, audited: Option<u64>) -> Vec<Note> {
    let (own, has_states) = (&asked.descriptor, coverage.has_states);
    let has_worse_links = asked.model().is_some_and(|model| {
        let has_duplicates = model.links == Links::Lossy && model.duplicates;
        model.links > own.links || own.fifo && !model.fifo || has_duplicates && !own.duplicates
    });
    let mut notes =
        Vec::from_iter((has_worse_links && audited.is_none()).then_some(Note::WorseLinks));
    let (Group { n, f }, has_twins) = (asked.group, asked.faults == Faults::Byzantine);
    notes.extend((has_twins && f > 0).then_some(Note::LibraryTwins { are_too_many: 3 * f >= n }));
    if asked.question.method != Method::Run {
        let is_searched = asked.is_bounded() && audited.is_some();
        notes.push(audited.map_or(Note::Confirmed, |steps| Note::Audited { steps, has_states }));
        notes.extend((is_searched && !has_states).then_some(Note::UnnamedStates));
        let judges_progress = asked.descriptor.promises.contains(&Facts::PROGRESS);
        notes.extend(unexercised(coverage, judges_progress).filter(|_| audited.is_some()));
        let judges_views = asked.descriptor.promises.contains(&Facts::CONVERGES);
        let lacks_views = judges_views && coverage.changing_facts > 0 && !coverage.has_views;
        notes.extend((lacks_views && audited.is_some()).then_some(Note::NoViews));
        // The steps that have met a bound were asked for too, and their rounds do not count.
        let last_round = if asked.is_bounded() { 0 } else { coverage.last_round };
        notes.push(Note::Coverage(Coverage { last_round, ..coverage.clone() }));
    }
    notes
}

/// Returns the note that names what a reader might take for tested, and what never happened.
fn unexercised(coverage: &Coverage, judges_progress: bool) -> Option<Note> {
    let Coverage { calls, keys, last_index, reads, member_sets, messages, .. } = coverage;
    let idle = calls.iter().filter(|(_, has_effect)| !**has_effect);
    let mut all = Vec::from_iter(idle.map(|(name, _)| format!("any effect of the call {name}")));
    let has_log = *last_index > 0 || keys.contains_key("log");
    let has_snapshots = messages.iter().any(|kind| kind.to_lowercase().contains("snap"));
    let others = [
        (judges_progress && !coverage.shows_progress(), "a line `done`, by which progress shows"),
        (
            judges_progress && has_log && *last_index == 0,
            "a line `reach`, by which old commands are followed",
        ),
        (*member_sets == 1, "a change of members"),
        (*reads == (true, false), "the answer to a read"),
        (has_log && !has_snapshots, "a message that is named like a snapshot"),
    ];
    all.extend(others.into_iter().filter(|it| it.0).map(|(_, text)| text.into()));
    (!all.is_empty()).then_some(Note::Unexercised(all))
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
    let Question { method, subject, .. } = &asked.question;
    if violated(ledger).next().is_some() {
        let is_stuck = violated(ledger).all(|required| required.class.is_liveness());
        let is_assumed = is_stuck && !session.has_exact_durations();
        return Ok(Vec::from_iter(is_assumed.then_some(Note::RestartedTimers)));
    }
    let is_judged = config.judged.has_liveness();
    let is_left_out = !is_judged && subject.require.is_empty() && *method != Method::Run;
    let notes = [
        (is_judged && *method == Method::Check).then(|| Note::Recovered {
            runs: statistics.recoveries,
            unfinished: statistics.unfinished_recoveries,
            knows_members: config.knows_majorities(asked.group.n),
        }),
        (is_left_out && usual_liveness(session, asked).has_liveness())
            .then_some(Note::LivenessLeftOut),
        (asked.timing() == Timing::Synchronous && *method == Method::Check)
            .then_some(Note::RunLength(runner.instance.plan_generator.recovery_ticks)),
    ];
    Ok(notes.into_iter().flatten().collect())
}

/// Withdraws what the adapter's lines cannot support.
fn limit_to(coverage: &Coverage, statistics: &Statistics, evidence: &mut Evidence) {
    let is_one_run = evidence.experiment.question.method == Method::Run;
    let recoveries = statistics.recoveries.iter().sum::<u64>();
    // A panic excuses a run from recovering.
    let has_recovered = if is_one_run { coverage.panics.is_none() } else { recoveries > 0 };
    let is_open = statistics.unfinished_recoveries > recoveries
        || !is_one_run && recoveries == 0 && evidence.stopped.is_some();
    // A detector that never notices a death is right as long as all nodes stay up.
    let may_crash = evidence.experiment.faults == Faults::Crash && evidence.experiment.group.f > 0;
    let lacks_crashes =
        coverage.has_views && may_crash && !is_one_run && statistics.recoveries[1] == 0;
    for (required, finding) in &mut evidence.findings {
        let is_tested = match required.name {
            Facts::AGREEMENT => !coverage.keys.is_empty(),
            Facts::FRESH_READS => coverage.reads.1 && coverage.last_index > 0,
            Facts::PROGRESS => has_recovered,
            Facts::CONVERGES => has_recovered && coverage.changing_facts > 1,
            _ => true,
        };
        match finding {
            Finding::Violated(_) | Finding::Open(_) => {}
            _ if is_open && required.class.is_liveness() => {
                *finding = Finding::Open(OpenReason::Unrecovered);
            }
            // The nodes have stated facts, and no run has shown whether those converge.
            _ if required.name == Facts::CONVERGES && !is_one_run && recoveries == 0 => {
                let has_facts = coverage.changing_facts > 1;
                *finding = if has_facts {
                    Finding::Open(OpenReason::NothingCompared)
                } else {
                    Finding::Vacuous
                };
            }
            _ if !is_tested => *finding = Finding::Vacuous,
            _ if lacks_crashes && required.name == Facts::CONVERGES => {
                *finding = Finding::Open(OpenReason::NoLastingCrash);
            }
            Finding::Holds(covered) if !coverage.has_states => {
                Arc::make_mut(covered).incomplete.push(Dimension::UnnamedStates);
            }
            _ => {}
        }
    }
}
