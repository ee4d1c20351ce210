//! The order on scopes: in which respects does the scope that an engine has covered lack runs of
//! the scope that was asked?
//!
//! If there is no gap, each run of the asked scope is one of the covered scope, so a proof for the
//! covered scope answers the question. The converse need not hold: where it is not obvious that one
//! model includes another, the two must be equal, because a needless gap only costs a proof.
//!
//! Each structure is matched without `..`, so a new field does not compile until it is compared.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A *role* is a kind of process beside the n members of the group, with faults of its own.

use quorate_checker::network::Durations;
use quorate_kernel::{Links, Process, Timing, Value};
use quorate_simulator::semantics::SystemModel;

use super::limits::Limit;
use super::{Clocks, InfiniteRuns, Model, Scope, Start};
use crate::question::Max;
use crate::script::Event;

/// A respect in which two scopes, or a scope and a run, can differ.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Dimension {
    /// The number of processes.
    N,
    /// The number of faults.
    F,
    /// The values that can be proposed.
    Values,
    /// The commander, the first king or the first leader.
    Commander,
    /// The parameter of the protocol with this key.
    Setting(String),
    /// The number of rounds of a protocol in rounds.
    Rounds,
    /// The inputs of the processes.
    Inputs,
    /// Which processes are traitors.
    Traitors,
    /// The scripted delays of messages.
    Delays,
    /// The scripted requests.
    Requests,
    /// The other scripted events.
    Events,
    /// Whether a process may never make its request.
    OptionalRequests,
    /// Whether requests come before all messages.
    RequestsFirst,
    /// Synchrony, partial synchrony or asynchrony.
    Timing,
    /// Whether links may lose messages.
    Links,
    /// Whether links keep the order of messages.
    Fifo,
    /// Whether links may duplicate messages.
    Duplicates,
    /// Whether a message of a process to itself arrives at once.
    SelfMessages,
    /// How processes fail.
    Faults,
    /// How the processes in roles fail.
    Roles,
    /// Whether a process may restart.
    Recovery,
    /// Whether a disk may lose acknowledged records.
    Disks,
    /// The bounds on drift, pauses and skew.
    Clocks,
    /// The number of flipped bits.
    Flips,
    /// The codes against flipped bits.
    Protection,
    /// What the durations of timers and messages mean.
    Durations,
    /// Whether traitors send any messages, or are twins.
    Adversary,
    /// Weak or strong fairness.
    Fairness,
    /// Whether coins are random.
    Coins,
    /// The relative speed of timers after GST.
    TimerRatio,
    /// How often something happens.
    Limit(Limit),
    /// The messages that a traitor can send, if the protocol does not declare them.
    UndeclaredLies,
    /// A kind of fault that was allowed, and happened in no run.
    AbsentFault,
    /// The states of a library whose adapter does not name them.
    UnnamedStates,
}

impl Dimension {
    /// Returns the name of the dimension in JSON. If a key of a question sets it, that is the key.
    pub fn key(&self) -> &'static str {
        match self {
            Self::N => "n",
            Self::F => "f",
            Self::Values => "values",
            Self::Commander => "commander",
            Self::Setting(_) => "set",
            Self::Rounds => "rounds",
            Self::Inputs => "inputs",
            Self::Traitors => "traitor",
            Self::Delays => "delay",
            Self::Requests => "request",
            Self::Events => "script",
            Self::OptionalRequests => "optional-requests",
            Self::RequestsFirst => "requests-first",
            Self::Timing => "timing",
            Self::Links => "links",
            Self::Fifo => "fifo",
            Self::Duplicates => "no-duplicates",
            Self::SelfMessages => "queue-self-messages",
            Self::Faults => "faults",
            Self::Roles => "roles",
            Self::Recovery => "crash-stop",
            Self::Disks => "lossy-disks",
            Self::Clocks => "clocks",
            Self::Flips => "max-flips",
            Self::Protection => "protect",
            Self::Durations => "untimed",
            Self::Adversary => "adversary",
            Self::Fairness => "fairness",
            Self::Coins => "adversarial-coins",
            Self::TimerRatio => "timer-ratio",
            Self::Limit(limit) => limit.key(),
            Self::UndeclaredLies => "undeclared-lies",
            Self::AbsentFault => "absent-fault",
            Self::UnnamedStates => "unnamed-states",
        }
    }
}

/// A respect in which a search has covered fewer runs than were asked for, with what it has
/// covered.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Gap {
    /// Only the runs in which something happens at most so often are covered.
    Limit(Limit, u16),
    /// Only these inputs are covered. A process with `None` proposes nothing.
    Inputs(Vec<Option<Value>>),
    /// Only the runs in which this process is a traitor are covered.
    Traitor(Process),
    /// Only this value of the parameter with this key is covered.
    Setting(String, String),
    /// The covered runs are narrower, or simply different, in this dimension.
    Other(Dimension),
}

impl Gap {
    /// Returns the dimension in which runs are missing.
    pub fn dimension(&self) -> Dimension {
        match self {
            Self::Limit(limit, _) => Dimension::Limit(*limit),
            Self::Inputs(_) => Dimension::Inputs,
            Self::Traitor(_) => Dimension::Traitors,
            Self::Setting(key, _) => Dimension::Setting(key.clone()),
            Self::Other(dimension) => dimension.clone(),
        }
    }
}

/// The gaps that were found so far.
#[derive(Default)]
struct Gaps(Vec<Gap>);

impl Gaps {
    /// Adds a gap in `dimension` unless the covered scope has all asked runs in that respect.
    fn require(&mut self, dimension: Dimension, is_covered: bool) {
        if !is_covered {
            self.0.push(Gap::Other(dimension));
        }
    }
}

impl Scope {
    /// Returns the respects in which this scope lacks runs of `asked`.
    pub(crate) fn gaps(&self, asked: &Self) -> Vec<Gap> {
        let Self { start, model, adversary, clocks: _, infinite_runs, limits: _, incomplete } =
            self;
        let mut gaps = Gaps::default();

        compare_limits(self, asked, &mut gaps);
        gaps.require(Dimension::Adversary, *adversary == asked.adversary);
        compare_starts(start, &asked.start, &mut gaps);
        compare_models(model, &asked.model, &mut gaps);
        gaps.require(Dimension::Durations, covers_clocks(self, asked));
        compare_infinite_runs(*infinite_runs, asked.infinite_runs, &mut gaps);
        for dimension in incomplete {
            gaps.0.push(Gap::Other(dimension.clone()));
        }
        gaps.0
    }

    /// Returns true if each run of `asked` is a run of this scope.
    pub(crate) fn covers(&self, asked: &Self) -> bool {
        self.gaps(asked).is_empty()
    }
}

/// Adds a gap for each limit that allows less in the covered scope than in the asked one. Of
/// crashes and restarts one may be left out, but only if the other is added.
fn compare_limits(covered: &Scope, asked: &Scope, gaps: &mut Gaps) {
    let is_short = |limit| covered.limit(limit) < asked.limit(limit);

    // Crashes and restarts bound each other, and the reader needs only the bound that is the cause.
    // If no restart is covered but all lasting crashes are, the missing crashes would each need a
    // restart, and the gap in the restarts says that. If no crash is covered, nobody can restart.
    let asked_lasting = asked.limit(Limit::Crashes).min(Max::Count(asked.lasting_crashes()));
    let restarts_explain_crashes = is_short(Limit::Restarts)
        && covered.limit(Limit::Restarts) == Max::Count(0)
        && covered.limit(Limit::Crashes) >= asked_lasting;
    let crashes_explain_restarts = !restarts_explain_crashes
        && is_short(Limit::Crashes)
        && covered.limit(Limit::Crashes) == Max::Count(0)
        && covered.limit(Limit::Restarts) == Max::Count(0);

    for limit in Limit::ALL {
        let is_explained = match limit {
            Limit::Crashes => restarts_explain_crashes,
            Limit::Restarts => crashes_explain_restarts,
            _ => false,
        };
        if let Max::Count(most) = covered.limit(limit)
            && is_short(limit)
            && !is_explained
        {
            gaps.0.push(Gap::Limit(limit, most));
        }
    }
}

/// Adds the gaps in how the runs begin. Naming a traitor, a vector of inputs or requests that come
/// first leaves out runs.
fn compare_starts(covered: &Start, asked: &Start, gaps: &mut Gaps) {
    let Start {
        group,
        sizes,
        domain,
        commander,
        settings,
        rounds,
        inputs,
        traitors,
        events,
        has_optional_requests,
        has_requests_first,
    } = covered;

    match (sizes, asked.sizes) {
        (None, None) => {
            gaps.require(Dimension::N, group.n == asked.group.n);
            gaps.require(Dimension::F, group.f == asked.group.f);
        }
        (Some(sizes), None) => {
            gaps.require(Dimension::N, sizes.contains(asked.group.n, asked.group.f));
        }
        (_, Some(_)) => gaps.require(Dimension::N, *sizes == asked.sizes),
    }
    gaps.require(Dimension::Values, *domain == asked.domain);
    gaps.require(Dimension::Commander, *commander == asked.commander);
    gaps.require(Dimension::Rounds, *rounds == asked.rounds);

    // "Every vector" has a value for each process, so it does not include a vector with a `-`.
    match inputs {
        _ if *inputs == asked.inputs => {}
        Some(vector) => gaps.0.push(Gap::Inputs(vector.clone())),
        None => gaps.0.push(Gap::Other(Dimension::Inputs)),
    }

    for traitor in traitors {
        if !asked.traitors.contains(traitor) {
            gaps.0.push(Gap::Traitor(*traitor));
        }
    }
    let has_asked_traitors = asked.traitors.iter().all(|traitor| traitors.contains(traitor));
    gaps.require(Dimension::Traitors, has_asked_traitors);

    for dimension in [Dimension::Events, Dimension::Delays, Dimension::Requests] {
        let is_of_dimension = |event: &&Event| dimension_of(event) == dimension;
        let are_equal =
            events.iter().filter(is_of_dimension).eq(asked.events.iter().filter(is_of_dimension));
        gaps.require(dimension, are_equal);
    }
    gaps.require(
        Dimension::OptionalRequests,
        *has_optional_requests || !asked.has_optional_requests,
    );
    gaps.require(Dimension::RequestsFirst, !has_requests_first || asked.has_requests_first);

    // Another value of a parameter gives another protocol, so no value covers another.
    for (key, value) in settings {
        if asked.settings.get(key) != Some(value) {
            gaps.0.push(Gap::Setting(key.clone(), value.clone()));
        }
    }
    for key in asked.settings.keys() {
        gaps.require(Dimension::Setting(key.clone()), settings.contains_key(key));
    }
}

fn dimension_of(event: &Event) -> Dimension {
    match event {
        Event::Delay { .. } => Dimension::Delays,
        Event::Request { .. } => Dimension::Requests,
        _ => Dimension::Events,
    }
}

fn compare_models(covered: &Model, asked: &Model, gaps: &mut Gaps) {
    match (covered, asked) {
        (Model::Rounds(covered), Model::Rounds(asked)) => {
            gaps.require(Dimension::Faults, covered == asked);
        }
        (
            Model::Network { system: covered, lossy_covers_all_links },
            Model::Network { system: asked, lossy_covers_all_links: _ },
        ) => compare_networks(covered, *lossy_covers_all_links, asked, gaps),
        _ => gaps.0.push(Gap::Other(Dimension::Timing)),
    }
}

/// Adds a gap for each respect in which the covered network is neither the asked one nor known to
/// have all of its runs. `lossy_covers_all_links` says that the requirements cannot tell a run on
/// better links from one on lossy links.
fn compare_networks(
    covered: &SystemModel,
    lossy_covers_all_links: bool,
    asked: &SystemModel,
    gaps: &mut Gaps,
) {
    let SystemModel {
        timing,
        links,
        fifo,
        duplicates,
        queues_self_messages,
        // The bound on delays matters only with exact durations, and is compared with those.
        delay_ticks: _,
        clocks,
        ref roles,
        faults,
        faulty_max,
        restarts,
        lossy_disks,
        flips_max,
        protection,
    } = *covered;

    // Each run under partial synchrony is an asynchronous run in which delays happen to settle.
    let is_more_asynchronous = timing == Timing::Asynchronous && asked.timing == Timing::Partial;
    gaps.require(Dimension::Timing, timing == asked.timing || is_more_asynchronous);

    let has_asked_clocks = match (clocks, asked.clocks) {
        (Some(covered), Some(asked)) => covered.includes(asked),
        (covered, asked) => covered == asked,
    };
    gaps.require(Dimension::Clocks, has_asked_clocks);

    let has_worse_links = links == Links::Lossy && lossy_covers_all_links;
    gaps.require(Dimension::Links, links == asked.links || has_worse_links);
    gaps.require(Dimension::Fifo, !fifo || asked.fifo);
    // Only lossy links duplicate, whatever the flag says.
    let needs_duplicates = asked.links == Links::Lossy && asked.duplicates;
    gaps.require(Dimension::Duplicates, duplicates || !needs_duplicates);
    gaps.require(Dimension::SelfMessages, queues_self_messages == asked.queues_self_messages);

    gaps.require(Dimension::Faults, faults == asked.faults && faulty_max == asked.faulty_max);
    gaps.require(Dimension::Roles, *roles == asked.roles);
    gaps.require(Dimension::Recovery, restarts == asked.restarts);
    gaps.require(Dimension::Disks, lossy_disks || !asked.lossy_disks);
    gaps.require(Dimension::Flips, flips_max >= asked.flips_max);
    gaps.require(Dimension::Protection, protection == asked.protection);
}

/// Returns true if the covered scope has each timing of steps that the asked one has. The less a
/// search knows of durations, the more runs it has.
fn covers_clocks(covered: &Scope, asked: &Scope) -> bool {
    let Clocks { durations, least_delay_ticks } = covered.clocks;
    if least_delay_ticks > asked.clocks.least_delay_ticks {
        return false;
    }

    let delay_ticks = |scope: &Scope| scope.system().map(|system| system.delay_ticks);
    match durations {
        Durations::Ignored => true,
        Durations::Ordered => asked.keeps_timer_order(),
        Durations::Exact => {
            asked.has_exact_durations()
                && covered.timing() == asked.timing()
                && delay_ticks(covered) == delay_ticks(asked)
        }
    }
}

/// Adds the gaps in which infinite runs count. A higher ratio lets a timer be slower, and so has
/// more runs.
fn compare_infinite_runs(covered: InfiniteRuns, asked: InfiniteRuns, gaps: &mut Gaps) {
    let InfiniteRuns { fairness, has_adversarial_coins, timer_ratio } = covered;
    gaps.require(Dimension::Fairness, fairness == asked.fairness);
    gaps.require(Dimension::Coins, has_adversarial_coins == asked.has_adversarial_coins);
    gaps.require(Dimension::TimerRatio, timer_ratio >= asked.timer_ratio);
}
