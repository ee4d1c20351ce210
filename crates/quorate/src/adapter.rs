//! Questions about somebody's library, which an adapter runs (decision 0057).
//!
//! The adapter is not trusted. Its evidence reaches the judge only after an audit, and after each
//! run has been repeated by a fresh adapter whose `state` counts for nothing.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_adapter::{Config, Coverage, Facts, Member, Naming, Session, Source};
use quorate_catalogue::{Capabilities, Catalogue, CatalogueEntry};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Links, Timing};
use quorate_node::Node;
use quorate_trace::Trace;
use quorate_trace::text::quoted;

use crate::ask::watched;
use crate::engine::{NetworkRunner, difference, repeat};
use crate::error::{Error, Result, TIME_IS_UP, refuse};
use crate::evidence::{self, Evidence, Finding, Limit, Scope};
use crate::experiment::Experiment;
use crate::judge::Verdict;
use crate::note::Note;
use crate::plan::{Ledger, gather};
use crate::question::{Budget, LIBRARY_PREFIX, Max, Method, Question, Section};
use crate::run::Run;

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

/// The keys that are refused for a library, because they need to look into states or messages, or
/// to know the problem.
const REFUSED: [&str; 16] = [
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
    "resume",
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
            let session = this.open(name, n, naming, deadline)?;
            let (catalogue, name) = catalogue(&session, &question.subject.require);
            check_keys(&question)?;
            let asked = Experiment::new(&catalogue, &question.protocol(name))?;
            check_model(&asked)?;
            this.judge(&session, &asked, gather(&asked))
        });
        answer.map_err(locate)
    }

    /// Makes the run of a trace again. If the library answers otherwise, as a repaired one does, it
    /// gets those events of the trace that can still happen, and a note says so.
    ///
    /// # Errors
    /// If the trace is not one of a library, or the adapter fails or contradicts itself.
    pub fn replay(&self, trace: &Trace) -> Result<Verdict> {
        let mut trace = trace.clone();
        self.watched(move |this| {
            let session =
                this.open(Some(&trace.header.protocol), trace.header.n, Naming::History, None)?;
            let required = Vec::from_iter(
                trace.footer.requirements.iter().map(|requirement| requirement.name.clone()),
            );
            let (catalogue, name) = catalogue(&session, &required);
            trace.header.protocol = name.into();
            let run = repeat(&catalogue, &trace);
            let mut run = session.check().map_err(Error::Adapter).and(run)?;
            run.experiment.question.node.clone_from(&this.command);
            run.experiment.question.subject.values = None;
            let asked = run.experiment.clone();
            let evidence = vec![Evidence::of_run(run, &evidence::Source::Script)];
            this.judge(&session, &asked, Ok(Ledger { evidence, ..Ledger::new(&asked) }))
        })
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
        let is_whole =
            |one: &Evidence| matches!(one.scope, Scope::Network(..)) && one.stopped.is_none();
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
        let notes = notes(asked, &coverage, is_clean.then_some(steps));
        for one in &mut ledger.evidence {
            one.counterexamples().try_for_each(|(_, found)| self.confirm(session, &found.run))?;
            limit_to(&coverage, one);
        }
        ledger.evidence.iter_mut().rev().take(1).for_each(|last| last.notes.extend(notes.clone()));
        ledger.verdict()
    }

    /// Repeats a run with a fresh adapter, whose nodes get nothing but the events of that run.
    fn confirm(&self, session: &Session, run: &Run) -> Result<()> {
        let fresh = self.open(None, run.experiment.group.n, Naming::History, None)?;
        let entry = entry(&fresh, &run.experiment.question.subject.require);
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

fn entry(session: &Arc<Session>, required: &[String]) -> CatalogueEntry {
    let (description, session) = (session.description(LIBRARY_PREFIX), Arc::clone(session));
    let forwards_panics = required.iter().any(|name| is_no_panic(name));
    let configure = move |setup: &_| Config::new(&session, setup, forwards_panics);
    CatalogueEntry {
        capabilities: Capabilities::LIBRARY,
        ..CatalogueEntry::of::<Member>(description, configure)
    }
}

/// Returns a catalogue with the library, and its name there.
fn catalogue(session: &Arc<Session>, required: &[String]) -> (Catalogue, &'static str) {
    let (mut catalogue, entry) = (Catalogue::known().clone(), entry(session, required));
    let name = entry.descriptor.name;
    catalogue.add(entry);
    (catalogue, name)
}

/// Fills in the defaults for a library: three nodes of which a minority may fail, and one thread,
/// since there is one adapter.
fn with_defaults(mut question: Question) -> Question {
    let Question { method, group, subject, sweep, budget, .. } = &mut question;
    let fewest = group.f.unwrap_or(1).max(1).saturating_mul(2).saturating_add(1);
    let others = group.n.get_or_insert(fewest).saturating_sub(1);
    group.f.get_or_insert((others / 2).max(others.min(1)));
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

fn check_model(asked: &Experiment) -> Result<()> {
    let is_known =
        |name: &str| [Facts::AGREEMENT, Facts::FRESH_READS].contains(&name) || is_no_panic(name);
    if let Some(name) = asked.question.subject.require.iter().find(|name| !is_known(name)) {
        refuse!("require" => "a library has no requirement {name:?}; it has agreement, \
            fresh-reads and no-panic");
    } else if asked.has_requests() {
        refuse!("request" => "a library gets its calls by `set = calls=NAME,...`, `set = each=K` \
            and `inputs = 0,-,-`");
    } else if asked.faults > Faults::Crash {
        refuse!("faults" => "the nodes of a library can only crash: take `faults = crash` or none");
    } else if asked.model().is_some_and(|model| model.lossy_disks) {
        refuse!("lossy-disks" => "the disk of a library loses nothing: let its adapter store less");
    } else if asked.timing() != Timing::Asynchronous {
        refuse!("timing" => "the timers of a library may fire at any time: leave out `timing`");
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
    if asked.question.method != Method::Run {
        let is_searched = asked.is_bounded() && audited.is_some();
        notes.push(audited.map_or(Note::Confirmed, |steps| Note::Audited { steps, has_states }));
        notes.extend((is_searched && !has_states).then_some(Note::UnnamedStates));
        // The steps that have met a bound were asked for too, and their rounds do not count.

        let last_round = if asked.is_bounded() { 0 } else { coverage.last_round };
        notes.push(Note::Coverage(Coverage { last_round, ..coverage.clone() }));
    }
    if !asked.question.subject.require.iter().any(|name| is_no_panic(name)) {
        notes.extend(coverage.panics.clone().map(|(steps, first)| Note::Panics { steps, first }));
    }
    notes
}

/// Withdraws what the adapter's lines cannot support.
fn limit_to(coverage: &Coverage, evidence: &mut Evidence) {
    for (required, finding) in &mut evidence.findings {
        let is_tested = match required.name {
            Facts::AGREEMENT => !coverage.keys.is_empty(),
            Facts::FRESH_READS => coverage.has_reads,
            _ => true,
        };
        match finding {
            Finding::Violated(_) | Finding::Open(_) => {}
            _ if !is_tested => *finding = Finding::Vacuous,
            Finding::Exhausted | Finding::CutOff(_) if !coverage.has_states => {
                *finding = Finding::CutOff(vec![Limit::UnnamedStates]);
            }
            _ => {}
        }
    }
}
