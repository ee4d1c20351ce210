//! Describes a search on a network: its size, and its bounds in words.

use quorate_catalogue::capabilities;
use quorate_checker::network::{ANY, Durations, NetworkSearchOptions, SearchFindings};
use quorate_kernel::Faults;
use quorate_trace::text::ms_text;

use crate::evidence::{Evidence, Finding, Limit};
use crate::phrase::count;
use crate::question::Max;
use crate::statistics::SearchStatistics;

impl SearchStatistics {
    pub(super) fn of_network(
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
            scope: bounds
                .iter()
                .filter(|(_, limits)| *limits)
                .map(|(phrase, _)| phrase.clone())
                .collect(),
            bounds: bounds.into_iter().map(|(phrase, _)| phrase).collect(),
            premises: evidence.experiment.premises(false),
            network: Some(found.clone()),
            memory_bytes: evidence.experiment.resources.peak_bytes(),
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
    let needs_durations = experiment.capabilities.durations == capabilities::Durations::Matter;
    let ratio = |others| {
        format!("after GST a pending timer is overtaken by at most {}", count(others, "other"))
    };
    let all = [
        scope
            .timeouts_max
            .map(|timeouts| (some(timeouts.into(), "timeout") + before, counts_timeouts)),
        has_any_timeouts.then(|| ("any timeouts".into(), true)),
        is_endless.then(|| ("any crashes and restarts".into(), true)),
        scope
            .retries
            .filter(|_| found.saturation.is_some_and(|stats| stats.limits_retries))
            .map(|retries| (some(retries.into(), "repeat") + " of a half-stored request", true)),
        found
            .saturation
            .is_some_and(|stats| stats.trusts_declaration)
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
        scope.rounds.map(|last| (format!("up to round {last}"), found.cut_off.rounds)),
        found.cut_off.tosses.then(|| ("tosses 0 to 15 of the coin".into(), true)),
        (scope.durations == Durations::Exact)
            .then(|| (format!("delays up to {}", ms_text(scope.delay_ticks)), true)),
        (scope.durations == Durations::Ignored && scope.has_gst && needs_durations)
            .then(|| ("messages faster than timers assumed".into(), true)),
        (scope.twin_copies > 0).then(|| ("twins".into(), true)),
        scope.lies.map(|lies| (format!("at most {}", count(lies, "lie")), true)),
        scope
            .timer_ratio
            .map(|others| (ratio(others), experiment.question.bounds.timer_ratio.is_some())),
        (!experiment.capabilities.trusts_declarations() && options.is_split())
            .then(|| ("independent senders assumed".into(), true)),
        Some((count(options.inputs.len() as u64, "input vector"), false)),
    ];
    all.into_iter().flatten().collect()
}
