//! The work behind a verdict.

use std::collections::BTreeMap;

use quorate_checker::network::{
    ANY, DecisionProbabilities, Durations, NetworkSearchOptions, SearchFindings,
};
use quorate_kernel::Faults;
use quorate_simulator::SweepStats;
use quorate_simulator::semantics::SynchronousRunCost;
use quorate_trace::text::ms_text;

use crate::all_sizes::AllSizes;
use crate::evidence::{Evidence, Finding, Limit, Scope};
use crate::experiment::Required;
use crate::question::{Budget, Max};
use crate::verdict::note::count;

/// For each kind of fault, how often it hit a process after each rule, by the rule's index. The
/// index is `u8::MAX` before the first rule.
pub type FaultsByRule = BTreeMap<String, BTreeMap<u8, u64>>;

/// The work behind a verdict.
#[derive(Clone, Debug, Default)]
pub struct Statistics {
    /// The time since the question was asked.
    pub seconds: f64,
    /// The number of random runs, without those that cross-check a search.
    pub runs: u64,
    /// The number of views of the coverage-guided searches.
    pub views: u64,
    /// The number of scenes of the searches by scenes.
    pub scenes: u64,
    /// The rules that fired in some run: bit k stands for rule k.
    pub fired_rules: u64,
    /// The cost of a run in rounds without faults.
    pub usual_cost: Option<SynchronousRunCost>,
    /// The exhaustive search.
    pub search: Option<SearchStatistics>,
    /// The runs of a sweep.
    pub sweep: Option<SweepStatistics>,
    /// The least and greatest probability of a decision by each round.
    pub probabilities: Option<DecisionProbabilities>,
    /// The proof for all sizes.
    pub all_sizes: Option<AllSizes>,
}

/// The work of an exhaustive search.
#[derive(Clone, Debug, Default)]
pub struct SearchStatistics {
    /// The number of runs. They are counted only in rounds.
    pub runs: Option<u128>,
    /// The number of distinct states.
    pub states: u64,
    /// The number of transitions.
    pub transitions: u64,
    /// The number of steps or rounds of the longest run.
    pub depth: u32,
    /// The time that it took.
    pub seconds: f64,
    /// The resident memory of the process at its peak, in bytes; 0 where that is unknown.
    pub memory_bytes: u64,
    /// Whether it visited every state within its bounds.
    pub is_complete: bool,
    /// Whether some run goes beyond those bounds.
    pub is_cut_off: bool,
    /// The bounds and assumptions that limit what it shows, each as a phrase.
    pub scope: Vec<String>,
    /// All of its bounds, also those that no run has reached.
    pub bounds: Vec<String>,
    /// The inputs, links and parameters that it had.
    pub premises: Vec<String>,
    /// The checker's own account, on a network.
    pub network: Option<SearchFindings>,
}

/// The runs of a sweep.
#[derive(Clone, Debug)]
pub struct SweepStatistics {
    /// Their counts and distributions.
    pub tally: SweepStats,
    /// Their seeds.
    pub seeds: std::ops::Range<u64>,
    /// The time that they took.
    pub seconds: f64,
    /// The probability, in theory, that some process is undecided after each round.
    pub expected: Vec<(u32, f64)>,
    /// Whether that is exact, or an upper bound.
    pub is_exact: bool,
    /// The seed of the run that is shown.
    pub first_failure: Option<u64>,
}

impl Statistics {
    pub(super) fn add(&mut self, other: &Self) {
        let Self {
            seconds: _,
            runs,
            views,
            scenes,
            fired_rules,
            usual_cost,
            search,
            sweep,
            probabilities,
            all_sizes,
        } = other.clone();
        self.runs += runs;
        self.views += views;
        self.scenes += scenes;
        self.fired_rules |= fired_rules;
        self.usual_cost = usual_cost.or(self.usual_cost);
        self.search = search.or(self.search.take());
        self.sweep = sweep.or(self.sweep.take());
        self.probabilities = probabilities.or(self.probabilities.take());
        self.all_sizes = all_sizes.or(self.all_sizes.take());
    }
}

impl SearchStatistics {
    pub(crate) fn of_network(
        evidence: &Evidence,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
    ) -> Self {
        let bounds = bounds(evidence, options, found);
        Self {
            states: found.explored.states,
            transitions: found.explored.transitions,
            depth: found.explored.depth,
            is_complete: found.stopped.is_none() && found.counterexamples.is_empty(),
            is_cut_off: found.cut_off.any(),
            scope: bounds.iter().filter(|(_, limits)| *limits).map(|(it, _)| it.clone()).collect(),
            bounds: bounds.into_iter().map(|(phrase, _)| phrase).collect(),
            premises: evidence.experiment.premises(false),
            network: Some(found.clone()),
            memory_bytes: Budget::peak_bytes(),
            ..Self::default()
        }
    }
}

/// Returns each bound of a search as a phrase, and whether it limits what the search shows.
fn bounds(
    evidence: &Evidence,
    options: &NetworkSearchOptions,
    found: &SearchFindings,
) -> Vec<(String, bool)> {
    let (experiment, scope, crashes) =
        (&evidence.experiment, &options.scope, options.bounds().crashes);
    let some =
        |number: u32, noun| if number == 0 { format!("no {noun}") } else { count(number, noun) };
    let is_endless = scope.crashes == ANY;
    let has_any_timeouts = experiment.question.bounds.max_timeouts == Some(Max::Any);
    let counts_timeouts = evidence.findings.iter().any(|(_, finding)| match finding {
        Finding::CutOff(limits) => limits.contains(&Limit::Timeouts),
        Finding::Exhausted => false,
        _ => found.cut_off.timers,
    });
    let before = if scope.has_gst { " before GST" } else { "" };
    let has_restarts = experiment.model().is_some_and(|model| model.restarts) && !is_endless;
    let is_few = experiment.faults == Faults::Crash && crashes < experiment.group.f.into();
    let ratio =
        |it| format!("after GST a pending timer is overtaken by at most {}", count(it, "other"));
    let all = [
        scope.timeouts_max.map(|it| (some(it.into(), "timeout") + before, counts_timeouts)),
        has_any_timeouts.then(|| ("any timeouts".into(), true)),
        is_endless.then(|| ("any crashes and restarts".into(), true)),
        scope
            .retries
            .filter(|_| found.saturation.is_some_and(|it| it.limits_retries))
            .map(|it| (some(it.into(), "repeat") + " of a half-stored request", true)),
        found
            .saturation
            .is_some_and(|it| it.trusts_declaration)
            .then(|| ("monotone as declared".into(), true)),
        (crashes > 0 && !is_endless
            || is_few
            || has_restarts && experiment.faults != Faults::Byzantine)
            .then(|| (some(crashes, "crash"), has_restarts || is_few)),
        has_restarts.then(|| {
            (
                some(
                    if crashes == 0 && scope.flips == 0 {
                        0
                    } else {
                        if scope.restarts == ANY { crashes } else { scope.restarts.into() }
                    },
                    "restart",
                ),
                true,
            )
        }),
        scope.rounds.map(|it| (format!("up to round {it}"), found.cut_off.rounds)),
        found.cut_off.tosses.then(|| ("tosses 0 to 15 of the coin".into(), true)),
        (scope.durations == Durations::Exact)
            .then(|| (format!("delays up to {}", ms_text(scope.delay_ticks)), true)),
        (scope.durations == Durations::Ignored && scope.has_gst && experiment.is_user_defined)
            .then(|| ("messages faster than timers assumed".into(), true)),
        (scope.twin_copies > 0).then(|| ("twins".into(), true)),
        scope.lies.map(|it| (format!("at most {}", count(it, "lie")), true)),
        scope.timer_ratio.map(|it| (ratio(it), experiment.question.bounds.timer_ratio.is_some())),
        (experiment.is_user_defined && options.is_split())
            .then(|| ("independent senders assumed".into(), true)),
        Some((count(options.inputs.len() as u64, "input vector"), false)),
    ];
    all.into_iter().flatten().collect()
}

impl Evidence {
    /// Says in which runs a requirement holds that the engine has searched to its end.
    pub(crate) fn extent(&self, required: &Required) -> String {
        let search = match (&self.scope, &self.statistics.search) {
            (Scope::Sizes(sizes), _) => return format!("for {sizes}"),
            (_, search) => search.clone().unwrap_or_default(),
        };
        let found = search.network.unwrap_or_default();
        match (
            search.runs,
            found.liveness.filter(|it| it.is_complete() && required.class.is_liveness()),
        ) {
            (Some(runs), _) => format!("in all {}", count(runs, "run")),
            (None, None) => format!("in all {}", count(search.states, "state")),
            (None, Some(cycles)) => {
                let surely = if found.is_randomised { " with probability 1" } else { "" };
                format!("in every fair run{surely} ({})", count(cycles.states, "state"))
            }
        }
    }
}
