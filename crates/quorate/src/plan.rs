//! Which engines a question needs, in which order, and with how much work. All policy is here.
//!
//! The work is fixed, so an answer does not depend on the machine. Running out of time can only cut
//! the plan short, and the verdict then says so.

mod deepening;

use std::time::Duration;

use quorate_checker::network::SearchScope;
use quorate_kernel::any::{NO_DEADLOCK, is_no_panic};
use quorate_kernel::{DefaultSearch, Faults, Group, Links, Timing};

pub(crate) use self::deepening::{Deepening, more_retries};
use crate::engine::{NetworkRunner, RoundsRunner, check_unscripted, requirements, tight_groups};
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Finding, Scope, Source, Stop};
use crate::experiment::{Experiment, Required, Unclaimed};
use crate::judge::{is_proved, needs_asynchrony, violations};
use crate::question::{Bounds, Max, Method, Question, Search};
use crate::script::{Event, Strategy};

/// The largest group on a network that is searched if no bounds are given.
const SEARCHED_UNASKED: u16 = 6;
/// The states of a search for a shorter run, a deeper bound or an unclaimed requirement.
const FEW_STATES: u64 = 200_000;
/// The states after which a search first gives way to the other engines: a few seconds.
const FIRST_STATES: u64 = 1_000_000;
/// The states of a search that is over before a saturated one is worth its start.
const TINY_STATES: u64 = 5_000;
/// The work of a saturated search in about a second.
const SECOND: u64 = 60_000_000;
/// The highest bound on rounds beside any restarts or timeouts, unless one is given.
const USUAL_ROUNDS: u16 = 2;
/// The bounds on timeouts to which a search of a user's protocol is raised while it stays small.
const DEEPER_TIMEOUTS: [u8; 5] = [1, 2, 4, 8, 16];

/// The most combinations of a user's parameters that are searched. The others get random runs.
const SETTINGS_MAX: usize = 16;

/// The time for infinite runs, without a budget.
const LIVENESS_TIME: Duration = Duration::from_secs(60);
/// The same for a user's protocol, if neither bounds nor liveness are named.
const SHORT_LIVENESS_TIME: Duration = Duration::from_secs(3);

/// The work of one engine.
#[derive(Clone, Debug)]
pub struct Job {
    /// What the earlier jobs must have found for this one to run.
    pub when: When,
    /// The engine, with its amount of work.
    pub engine: Engine,
    /// What the engine is asked. It may be narrower than the question, or a variation of it.
    pub experiment: Experiment,
}

/// An engine, with its amount of work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Engine {
    /// The one run of the script.
    Run,
    /// The random runs of a sweep.
    Sweep,
    /// A hundred random runs, to learn early whether anything breaks.
    Probe,
    /// Thousands of random runs, beyond the bounds of a search.
    Sample,
    /// Every run in synchronous rounds.
    Rounds,
    /// Every run on a network, within the bounds of the job's question.
    Search(Effort),
    /// The same for the monotone requirements, with at most so much work (decision 0055).
    Saturate(Option<u64>),
    /// Such searches within higher and higher bounds, with so much work in all.
    Deepen(u64),
    /// Guided searches of the question and of its variations (decision 0047).
    Portfolio,
    /// An eighth of that, of the variations alone.
    Variations,
    /// Guided searches of a library, whose work is counted in new steps (decision 0057).
    Library,
    /// A further question about the same protocol.
    FollowUp(FollowUp),
    /// A run that stays bivalent for so many steps.
    Bivalence(u16),
    /// A proof for every n and f.
    AllSizes,
    /// The same if it takes less than a second, as a note.
    AllSizesNote,
}

/// Why a further question is asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FollowUp {
    /// It has no final states, and its requests may wait for each other.
    Deadlock,
    /// It claims to be right with other parameters, or with one more process.
    Variation,
    /// It says that a run violates the requirement with this name.
    Reach(&'static str),
    /// It promises nothing if a process restarts, which its author may have overlooked.
    Restart,
}

/// How much a search on a network may do.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Effort {
    /// The number of states at which it stops.
    pub states: Option<u64>,
    /// The time for infinite runs.
    pub liveness: Option<Duration>,
    /// Whether the answer can do without it, if it has more states than that.
    pub is_optional: bool,
    /// Whether it drops the bound on timeouts.
    pub any_timeouts: bool,
}

/// A condition on the evidence of earlier jobs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum When {
    /// Nothing is violated.
    Clean,
    /// Everything is proved.
    Proved,
    /// Nothing is violated, and something is not proved.
    Unproved,
    /// The best violation is a probe's, so a simpler run is wanted.
    ProbeFailed,
    /// Either of the last two.
    Unanswered,
    /// Nothing is violated or spent, and no search has settled every requirement.
    Open,
    /// That, and a saturated search would have gone on.
    Unsaturated,
    /// The best violation is a saturated search's, so a shorter run may exist.
    Unshortened,
    /// That, and the last search was small, and was cut off by its bound on timeouts.
    Shallow,
    /// The same, whatever the size of the last search that was finished.
    CutOff,
    /// A search has a violation that the network's settling might prevent.
    NeedsGst,
    /// Nothing is violated, and the last search has stopped at the limit that the plan gave it.
    Limited,
}

impl When {
    /// Returns true if a job with this condition is to run.
    pub fn holds(self, asked: &Experiment, earlier: &[Evidence]) -> bool {
        let best = violations(asked, earlier).first().map(|&(_, _, it)| &it.source);
        let search =
            earlier.iter().rfind(|it| matches!(it.scope, Scope::Network(..)) && !it.is_saturated());
        let also = |other: Self| other.holds(asked, earlier);
        match self {
            Self::Clean => best.is_none(),
            Self::Proved => best.is_none() && is_proved(asked, earlier),
            Self::Unproved => best.is_none() && !is_proved(asked, earlier),
            Self::ProbeFailed => matches!(best, Some(Source::Probe)),
            Self::Unanswered => also(Self::ProbeFailed) || also(Self::Unproved),
            Self::Open => {
                let is_open = |(_, it): &(_, Finding)| matches!(it, Finding::Open(_));
                let settles = |it: &Evidence| {
                    matches!(it.scope, Scope::Network(..))
                        && !(it.is_saturated() && it.findings.iter().any(is_open))
                };
                best.is_none() && !earlier.iter().any(|it| settles(it) || it.stopped.is_some())
            }
            Self::Unsaturated => also(Self::Open) && earlier.iter().any(|it| it.needs_more_work),
            Self::Unshortened => matches!(best, Some(Source::Saturated(_))),
            Self::Shallow => {
                let last = earlier.last().and_then(|it| it.statistics.search.as_ref());
                last.is_some_and(|it| it.states < scaled(asked, FEW_STATES / 10))
                    && also(Self::CutOff)
            }
            Self::CutOff => {
                let found = search.and_then(|it| it.statistics.search.as_ref()?.network.as_ref());
                found.is_some_and(|it| it.stopped.is_none() && it.cut_off.timers)
                    && also(Self::Unanswered)
            }
            Self::NeedsGst => earlier
                .iter()
                .flat_map(Evidence::counterexamples)
                .any(|(_, it)| needs_asynchrony(asked, it)),
            Self::Limited => {
                best.is_none() && search.is_some_and(|it| it.stopped == Some(Stop::States))
            }
        }
    }
}

fn job(when: When, engine: Engine, experiment: &Experiment) -> Job {
    Job { when, engine, experiment: experiment.clone() }
}

/// Returns the jobs that answer a question, in their order.
///
/// # Errors
/// If no engine can answer it as it is asked.
pub fn plan(asked: &Experiment) -> Result<Vec<Job>> {
    let only = |engine| Ok(vec![job(When::Clean, engine, asked)]);
    match asked.question.method {
        Method::Run => return only(Engine::Run),
        Method::Sweep => return only(Engine::Sweep),
        Method::Check if asked.question.search.guided.is_some() => return guided(asked),
        Method::Check if asked.is_library() && asked.is_bounded() => {
            return Ok(vec![within_bounds(asked)?]);
        }
        // The states of real code seldom recur, so no search of all runs gets past an election.
        Method::Check if asked.is_library() => return guided(asked),
        Method::Check if asked.question.is_about_all_sizes() => return only(Engine::AllSizes),
        Method::Check => {}
    }
    let mut jobs = match asked.network {
        None => in_rounds(asked)?,
        Some(_) if asked.is_bounded() => with_saturation(within_bounds(asked)?)?,
        Some(_) => without_bounds(asked)?,
    };
    jobs.extend(rest_of_problem(asked, &jobs));
    if asked.is_user_defined && !asked.question.files.is_shared() {
        add_follow_ups(asked, &mut jobs)?;
    }
    jobs.push(job(When::Clean, Engine::AllSizesNote, asked));
    Ok(jobs)
}

/// Leaves out the exhaustive search, and refuses what only that can honour.
fn guided(asked: &Experiment) -> Result<Vec<Job>> {
    let Question { bounds, search, .. } = &asked.question;
    let (engines, is_bounded) = if asked.network.is_some() {
        check_unscripted(asked)?;
        let engines: &[_] = if asked.is_library() {
            &[Engine::Library]
        } else {
            &[Engine::Sample, Engine::Portfolio]
        };
        (engines, asked.is_bounded())
    } else {
        RoundsRunner::new(asked)?.check_searchable()?;
        let has_other_faults = asked.flips > 0 || asked.fault_model().is_lossy();
        (&[Engine::Sample][..], has_other_faults || *bounds != Bounds::default())
    };
    if is_bounded || *search != (Search { guided: search.guided, ..Search::default() }) {
        refuse!("guided" => "only a search of every run can answer this question: leave out \
            --guided, or the options that bound or steer that search");
    }
    Ok(engines.iter().map(|engine| job(When::Clean, *engine, asked)).collect())
}

/// Searches the group, and its neighbours if it is open: not every error shows in the smallest.
fn in_rounds(asked: &Experiment) -> Result<Vec<Job>> {
    let (descriptor, Group { n, f }) = (&asked.descriptor, asked.group);
    let runner = RoundsRunner::new(asked)?;
    runner.check_searchable()?;
    if !asked.is_open() {
        // Against several traitors in a large group, the search may never come to an end.
        let is_large = asked.faults == Faults::Byzantine && f > 1 && n > SEARCHED_UNASKED;
        let sample = (is_large && asked.is_user_defined).then_some(Engine::Sample);
        let engines = sample.into_iter().chain([Engine::Rounds]);
        return Ok(engines.map(|engine| job(When::Clean, engine, asked)).collect());
    }
    let is_slow = |it: Group| descriptor.slow_groups.iter().any(|(n, f)| it.n >= *n && it.f >= *f);
    let fits = |it: &Group| {
        let keeps_bound = asked
            .question
            .bounds
            .max_crashes
            .and_then(Max::count)
            .is_none_or(|max| it.f <= max.into());
        *it != asked.group
            && it.f < it.n
            && keeps_bound
            && (descriptor.bound.admits)(*it)
            && !is_slow(*it)
    };
    let near = [(n, 0), (n + 1, f), (n, f + 1), (n + 1, f + 1)].map(|(n, f)| Group { n, f });
    let near: Vec<Group> = near.into_iter().filter(fits).collect();
    let mut questions: Vec<_> = near.iter().map(|it| asked.question.clone().group(*it)).collect();
    // A claim that needs a parameter is searched in the last group that it covers.
    let subject = &asked.question.subject;
    questions.extend(descriptor.claims.iter().filter_map(|claim| {
        let (key, value) = claim.only.filter(|(key, _)| !subject.set.contains_key(*key))?;
        let group = near.iter().rfind(|group| (claim.within.admits)(**group))?;
        let question = asked.question.clone().group(*group).set(key, value);
        let is_required =
            subject.require.is_empty() || subject.require.iter().any(|it| it == claim.requirement);
        is_required.then(|| question.require(claim.requirement))
    }));
    let engine =
        if descriptor.slow_groups.contains(&(n, f)) { Engine::Sample } else { Engine::Rounds };
    let others =
        questions.into_iter().map(|it| Ok(job(When::Clean, Engine::Rounds, &asked.with(it)?)));
    // If one fault more needs a larger group, that gets random runs. The catalogue has its tests.
    let may_grow =
        asked.is_user_defined && near.iter().all(|it| it.f <= f) && !runner.lists_many_lies();
    let larger = tight_groups(asked)
        .into_iter()
        .filter(|it| may_grow && it.f > f && fits(it))
        .filter_map(|it| asked.with(asked.question.clone().group(it)).ok())
        .filter(|it| RoundsRunner::new(it).is_ok())
        .map(|it| Ok(job(When::Clean, Engine::Sample, &it)));
    [Ok(job(When::Clean, engine, asked))].into_iter().chain(others).chain(larger).collect()
}

/// Searches within the bounds that are given, and the defaults of the others.
fn within_bounds(asked: &Experiment) -> Result<Job> {
    let Question { bounds, search, files, .. } = &asked.question;
    let has_counts = bounds.max_timeouts.or(bounds.max_crashes).or(bounds.max_restarts).is_some();
    let bounds = match asked.model().map(|model| SearchScope::for_model(model, false)) {
        // A search that can be continued may be wide.
        Some(widest) if files.has_checkpoint() && !has_counts => Bounds {
            max_timeouts: widest.timeouts_max.map(Max::Count),
            max_crashes: Some(widest.crashes.into()),
            max_restarts: Some(widest.restarts.into()),
            ..bounds.clone()
        },
        // Rounds that are simulated with timers end by themselves.
        _ if has_counts || asked.descriptor.in_rounds => bounds.clone(),
        _ if search.undecided.is_some() => {
            Bounds { max_timeouts: None, max_lies: bounds.max_lies, ..usual_bounds(asked) }
        }
        _ => Bounds { max_lies: bounds.max_lies, ..usual_bounds(asked) },
    };
    let mut question = Question { bounds, ..asked.question.clone() };
    let has_last_round = asked.is_library() && question.subject.set.contains_key("rounds");
    if question.bounds.has_any() && !asked.descriptor.in_rounds && !has_last_round {
        question.subject.rounds.get_or_insert(USUAL_ROUNDS.min(asked.descriptor.proof.rounds));
    }
    let engine = search.undecided.map_or(Engine::Search(full_effort(asked)), Engine::Bivalence);
    Ok(job(When::Clean, engine, &asked.with(question)?))
}

/// Lets saturated searches take turns with a breadth-first one, since either can be far smaller.
fn with_saturation(last: Job) -> Result<Vec<Job>> {
    let (asked, runner) = (&last.experiment, NetworkRunner::new(&last.experiment)?);
    let (monotone, has_any) = (runner.monotone(), asked.question.bounds.has_any());
    let others = Vec::from_iter(
        runner.required.iter().filter(|it| !monotone.contains(&it.name) && !is_no_panic(it.name)),
    );
    let (searched, safety) = split_by_restarts(asked, &others)?;
    if monotone.is_empty() {
        return Ok([job(When::Clean, last.engine, &searched)].into_iter().chain(safety).collect());
    }
    let search = |when, states| {
        job(
            when,
            Engine::Search(Effort {
                states: Some(states),
                is_optional: true,
                ..full_effort(asked)
            }),
            &searched,
        )
    };
    let is_exact =
        asked.model().is_some_and(|it| it.links == Links::Lossy && it.duplicates && !it.fifo);
    // Where the breadth-first search may be the only one that can answer, it gets half the budget.
    let budget = asked.question.budget.budget.filter(|_| !is_exact && !has_any);
    let most = budget.map_or(u64::MAX, |time| (time.as_secs_f64() / 2.0 * SECOND as f64) as u64);
    let saturate = |when, seconds: Option<u64>| {
        job(when, Engine::Saturate(seconds.map(|it| most.min(it * SECOND))), asked)
    };
    // Only the breadth-first search has no bound on the retries of a request.
    let may_retry = asked.is_user_defined && asked.question.bounds.has_any_restarts();
    let mut jobs = match (others.is_empty(), has_any) {
        (true, _) => {
            let tiny = (!is_exact || may_retry).then(|| search(When::Clean, TINY_STATES));
            let mut jobs = Vec::from_iter(tiny);
            jobs.push(saturate(When::Open, Some(if is_exact { 15 } else { 10 })));
            // On better links, the saturated search has many runs that were not asked for.
            if is_exact || has_any {
                jobs.push(search(When::Unsaturated, 2 * FIRST_STATES));
                jobs.push(saturate(When::Unsaturated, (!has_any).then_some(60)));
            }
            jobs
        }
        (false, true) => vec![saturate(When::Clean, None)],
        (false, false) => vec![saturate(When::Clean, Some(2))],
    };
    // Without a count of faults, the breadth-first search seldom has an end.
    let limited = Engine::Search(Effort {
        states: Some(scaled(asked, FIRST_STATES)),
        liveness: Some(SHORT_LIVENESS_TIME),
        is_optional: !others.is_empty(),
        any_timeouts: false,
    });
    jobs.extend([
        search(When::Unshortened, FIRST_STATES),
        job(When::Open, if has_any { limited } else { last.engine }, &searched),
    ]);
    jobs.extend(safety);
    Ok(jobs)
}

/// No process is correct in a cycle of crashes, so liveness gets one restart in place of any.
/// Returns the question for that, and then a search of the other requirements as they were asked.
fn split_by_restarts(asked: &Experiment, all: &[&Required]) -> Result<(Experiment, Option<Job>)> {
    if !asked.question.bounds.has_any_restarts() || !all.iter().any(|it| it.class.is_liveness()) {
        return Ok((asked.clone(), None));
    }
    let once = asked.with(asked.question.clone().max_crashes(Max::Any).max_restarts(1))?;
    let mut safety = asked.question.clone();
    safety.subject.require =
        all.iter().filter(|it| !it.class.is_liveness()).map(|it| it.name.into()).collect();
    if safety.subject.require.is_empty() {
        return Ok((once, None));
    }
    let effort = Effort { states: Some(scaled(asked, FIRST_STATES)), ..brief(asked) };
    Ok((once, Some(job(When::Clean, Engine::Search(effort), &asked.with(safety)?))))
}

fn full_effort(asked: &Experiment) -> Effort {
    Effort { liveness: asked.deadline().is_none().then_some(LIVENESS_TIME), ..Effort::default() }
}

/// Combines the engines for a question whose runs are too many for any one of them.
fn without_bounds(asked: &Experiment) -> Result<Vec<Job>> {
    let runner = NetworkRunner::new(asked)?;
    let has = |is_liveness| {
        runner
            .required
            .iter()
            .any(|it| it.class.is_liveness() == is_liveness && !is_no_panic(it.name))
    };
    let mut jobs = Vec::new();
    if !asked.question.subject.require.is_empty() && has(true) {
        jobs = named_liveness(asked)?;
        if !has(false) {
            return Ok(jobs);
        }
    }
    let (probe, beyond) = (job(When::Clean, Engine::Probe, asked), beyond_first_search(asked));
    let is_searched = asked.descriptor.search.enabled || may_deepen(asked);
    if is_searched {
        runner.check_searchable()?;
    }
    if !is_searched || asked.group.n > SEARCHED_UNASKED {
        return Ok(jobs.into_iter().chain(beyond).collect());
    }
    let liveness = Some(if asked.is_user_defined { SHORT_LIVENESS_TIME } else { Duration::ZERO });
    let search = |states, is_optional| {
        Engine::Search(Effort { states, liveness, is_optional, any_timeouts: false })
    };
    // Who names the group of a problem of their own wants a proof for it.
    let has_own_problem = asked.descriptor.has_own_problem;
    let states = if has_own_problem && !asked.is_open() { 2 * FIRST_STATES } else { FIRST_STATES };
    let has_zones = |timing| asked.is_timed() && timing != Timing::Asynchronous;
    let (timing, timeouts) = (first_timing(asked), asked.descriptor.search.timers);
    let narrow = narrowed(asked, timing, timeouts)?;
    jobs.extend([
        probe,
        job(When::ProbeFailed, search(Some(FEW_STATES), true), &narrow),
        job(When::Clean, search(Some(states), has_zones(timing)), &narrow),
    ]);
    if may_deepen(asked) {
        jobs.extend(deeper(asked)?);
        // The catalogue's problems need ballots or rounds, which grow with the timeouts.
        let when = if has_own_problem { When::CutOff } else { When::Shallow };
        let states = if has_own_problem && !asked.is_open() { FIRST_STATES } else { FEW_STATES };
        let effort =
            Effort { states: Some(scaled(asked, states)), any_timeouts: true, ..brief(asked) };
        jobs.push(job(when, Engine::Search(effort), &narrow));
    }
    if timing != asked.timing() {
        let engine = search(Some(FIRST_STATES), has_zones(Timing::Partial));
        jobs.push(job(When::NeedsGst, engine, &narrowed(asked, Timing::Partial, timeouts)?));
    }
    jobs.extend(beyond);

    if asked.deadline().is_some() || !asked.is_user_defined && !asked.is_open() {
        jobs.push(job(When::Limited, search(None, false), &narrow));
    }
    Ok(jobs)
}

/// Returns the random and guided searches, and the proofs within bounds.
fn beyond_first_search(asked: &Experiment) -> Vec<Job> {
    let mut jobs = vec![
        job(When::Unanswered, Engine::Sample, asked),
        job(When::Unproved, Engine::Portfolio, asked),
        job(When::Proved, Engine::Variations, asked),
    ];
    if asked.group.n <= SEARCHED_UNASKED {
        // Most errors are found sooner at random, but a budget must not end before the proof.
        let (at, seconds) =
            match asked.question.budget.budget.map(|time| time.as_secs_f64().min(1e6)) {
                Some(budget) => (1, (0.4 * budget).min(1.0 + 0.3 * budget)),
                None => (2, 4.0),
            };
        let deepen = job(When::Unproved, Engine::Deepen((seconds * SECOND as f64) as u64), asked);
        jobs.splice(at..at, deepening::other_safety(asked).into_iter().chain([deepen]));
    }
    jobs
}

/// Returns true for a user's protocol that leaves the bounds of its search to the plan.
fn may_deepen(asked: &Experiment) -> bool {
    let own = &asked.descriptor;
    asked.is_user_defined
        && (own.search == DefaultSearch::WHOLE || own.default_search.is_none() && asked.is_timed())
}

/// What holds under asynchrony holds under partial synchrony, and needs fewer states.
fn first_timing(asked: &Experiment) -> Timing {
    if asked.timing() == Timing::Partial { Timing::Asynchronous } else { asked.timing() }
}

/// Returns so many states for each twenty seconds of the budget, and at least once.
fn scaled(asked: &Experiment, states: u64) -> u64 {
    states.saturating_mul(
        asked.question.budget.budget.map_or(1, |time| time.as_secs().div_ceil(20).max(1)),
    )
}

/// Returns the effort of a small extra search of the finite runs.
fn brief(asked: &Experiment) -> Effort {
    let states =
        Some(scaled(asked, if asked.is_user_defined { FEW_STATES } else { FEW_STATES / 2 }));
    Effort { states, liveness: Some(Duration::ZERO), is_optional: true, any_timeouts: false }
}

/// Raises the bound on timeouts. The first search has had the infinite runs without that bound.
fn deeper(asked: &Experiment) -> Result<Vec<Job>> {
    let narrow = |timeouts| narrowed(asked, first_timing(asked), timeouts);
    let step = |timeouts| Ok(job(When::Shallow, Engine::Search(brief(asked)), &narrow(timeouts)?));
    DEEPER_TIMEOUTS.into_iter().map(step).collect()
}

/// Returns the few small searches that a follow-up question gets.
pub(crate) fn brief_plan(asked: &Experiment) -> Result<Vec<Job>> {
    let Question { subject, bounds, .. } = &asked.question;
    let first = Engine::Search(Effort { liveness: Some(SHORT_LIVENESS_TIME / 3), ..brief(asked) });
    if asked.network.is_none() {
        return Ok(vec![job(When::Clean, Engine::Rounds, asked)]);
    } else if bounds.max_timeouts.is_some() || subject.rounds.is_some() {
        return Ok(vec![Job { engine: first, ..within_bounds(asked)? }]);
    }
    let narrow = narrowed(asked, first_timing(asked), 0)?;
    Ok([job(When::Clean, first, &narrow)].into_iter().chain(deeper(asked)?).collect())
}

/// Adds the further questions. Those that can give a shortest violation precede the random runs.
fn add_follow_ups(asked: &Experiment, jobs: &mut Vec<Job>) -> Result<()> {
    let (own, question, group) = (&asked.descriptor, &asked.question, asked.group);
    let follow_up = |purpose, question| {
        let experiment = asked.with(question).ok().filter(|it| requirements(it).is_ok())?;
        Some(job(When::Clean, Engine::FollowUp(purpose), &experiment))
    };
    let is_plain = question.subject.require.is_empty()
        && question.search.undecided.or(question.search.probabilities).is_none();
    let is_searched = jobs.iter().any(|it| matches!(it.engine, Engine::Search(_)));
    let benign = asked.model().filter(|it| is_searched && it.faults <= Faults::Crash);
    let mut early = Vec::new();
    if is_plain
        && own.has_own_problem
        && !asked.has_requirement(NO_DEADLOCK)
        && benign.is_some_and(|it| it.links != Links::Lossy)
    {
        early.extend(follow_up(FollowUp::Deadlock, question.clone().max_crashes(0)));
    }
    if asked.is_open() && (is_searched || own.in_rounds) {
        let larger = Some(Group { n: group.n + 1, ..group })
            .filter(|it| is_searched && own.has_own_problem && (own.bound.admits)(*it));
        let others =
            other_settings(asked).into_iter().chain(larger.map(|it| question.clone().group(it)));
        early.extend(others.filter_map(|it| follow_up(FollowUp::Variation, it)));
    }
    let at = jobs.iter().position(|it| it.engine == Engine::Sample).unwrap_or(jobs.len());
    jobs.splice(at..at, early);
    let reach =
        |name| follow_up(FollowUp::Reach(name), question.clone().group(group).require(name));
    jobs.extend(asked.reachability().filter(|_| is_plain).filter_map(reach));
    if is_plain && !asked.is_bounded() && benign.is_some_and(|it| !it.restarts) {
        let safety = requirements(asked)?.0.into_iter().filter(|it| !it.class.is_progress());
        let once = question.clone().max_crashes(1).max_restarts(1);
        jobs.extend(follow_up(
            FollowUp::Restart,
            safety.fold(once, |all, it| all.require(it.name)),
        ));
    }
    Ok(())
}

/// Returns the question with the other values that the protocol declares for its parameters.
fn other_settings(asked: &Experiment) -> Vec<Question> {
    let mut all = vec![asked.question.clone()];
    for (key, values) in
        asked.descriptor.ranges.iter().filter(|it| !asked.question.subject.set.contains_key(it.0))
    {
        let more = all.iter().flat_map(|it| values.iter().map(|value| it.clone().set(key, value)));
        all.extend(Vec::from_iter(more.take(SETTINGS_MAX)));
    }
    // Those that change the fewest parameters come first.
    all.sort_by_key(|it| it.subject.set.len());
    let is_claimed = |it: &Question| {
        let settings = Vec::from_iter(it.subject.set.clone());
        asked.descriptor.claims.iter().all(|it| it.applies_with(&settings) || !it.applies_with(&[]))
    };
    all.into_iter().skip(1).filter(is_claimed).take(SETTINGS_MAX).collect()
}

/// Searches the infinite runs in which no timer fires before GST.
fn named_liveness(asked: &Experiment) -> Result<Vec<Job>> {
    let bounds = Bounds { max_timeouts: Some(Max::Count(0)), ..usual_bounds(asked) };
    let narrow = asked.with(Question { bounds, ..asked.question.clone() })?;
    // The first attempt leaves time for the portfolio.
    let liveness = Some(asked.question.budget.budget.map_or(LIVENESS_TIME, |time| time / 2));
    let first = Effort { states: Some(FIRST_STATES), liveness, ..Effort::default() };
    Ok(vec![
        job(When::Clean, Engine::Search(first), &narrow),
        job(When::Unproved, Engine::Portfolio, asked),
        job(When::Limited, Engine::Search(full_effort(asked)), &narrow),
    ])
}

/// Returns the bounds within which the protocol says that a search ends in seconds.
fn usual_bounds(asked: &Experiment) -> Bounds {
    let (search, has_traitors) = (&asked.descriptor.search, asked.faults == Faults::Byzantine);
    let has_restarts = asked.model().is_some_and(|model| model.restarts) && !has_traitors;
    Bounds {
        max_timeouts: Some(search.timers.into()),
        max_lies: search.lies.filter(|_| has_traitors).map(Max::Count),
        max_crashes: asked
            .question
            .bounds
            .max_crashes
            .or(has_restarts.then_some(Max::Count(asked.group.f.clamp(1, 100) as u8))),
        ..asked.question.bounds.clone()
    }
}

/// Returns the question with what it leaves open taken from the protocol's default search.
fn narrowed(asked: &Experiment, timing: Timing, timeouts: u8) -> Result<Experiment> {
    let (search, Group { n, f }) = (&asked.descriptor.search, asked.group);
    let mut narrow = asked.question.clone().timing(timing);
    narrow.bounds = Bounds { max_timeouts: Some(timeouts.into()), ..usual_bounds(asked) };
    narrow.subject.rounds = search.rounds;
    narrow.model.links = narrow.model.links.or(search.links);
    if asked.inputs.is_none() {
        for (key, value) in search.settings {
            narrow.subject.set.entry((*key).into()).or_insert((*value).into());
        }
        if let Some(inputs) = declared_inputs(asked) {
            narrow = narrow.inputs(inputs);
            // One vector of inputs proves nothing, so late requests are left to the random runs.
            narrow.model.requests_first = true;
        }
    }
    let has_one_traitor = asked.faults == Faults::Byzantine && f == 1;
    if search.only_last_is_byzantine && has_one_traitor && asked.traitors.is_empty() {
        narrow.script.push(Event::Traitor { process: n - 1, strategy: Strategy::Worst });
    }
    let mut narrow = asked.with(narrow)?;
    if search.links.is_none() {
        narrow.unclaimed = asked.unclaimed;
    }
    Ok(narrow)
}

/// Returns the input of each process in the protocol's default search, if that names any.
fn declared_inputs(asked: &Experiment) -> Option<Vec<&'static str>> {
    let inputs = asked.descriptor.search.inputs.split_terminator(',');
    let last = inputs.clone().next_back()?;
    Some(inputs.chain(std::iter::repeat(last)).take(asked.everyone().size()).collect())
}

/// Outside its bound, a protocol often breaks a requirement that it never claims. On a network
/// those need far more states, so they come last, and get few.
fn rest_of_problem(asked: &Experiment, jobs: &[Job]) -> Vec<Job> {
    let Question { subject, bounds, files, .. } = &asked.question;
    if asked.network.is_none()
        || asked.faults == Faults::Crash && bounds.max_crashes == Some(Max::Count(0))
        || !asked.is_outside_bound()
        || !subject.require.is_empty()
        || files.is_shared()
    {
        return Vec::new();
    }
    let again = |first: &Job| {
        let engine = match (first.when, first.engine) {
            (When::Clean | When::Open, Engine::Search(effort))
                if effort.states != Some(TINY_STATES) =>
            {
                Engine::Search(Effort { states: Some(FEW_STATES), is_optional: true, ..effort })
            }
            (_, Engine::Sample) => Engine::Sample,
            _ => return None,
        };
        let mut job = job(When::Clean, engine, &first.experiment);
        job.experiment.unclaimed = Unclaimed::All;
        Some(job)
    };
    jobs.iter().filter_map(again).collect()
}
