//! Describes the bounds of a message-passing search as text for the report.

use quorate_checker::network::{NetworkSearchOptions, SearchFindings};
use quorate_kernel::{Faults, Links, Timing};

use super::byzantine_adversary;
use crate::input::experiment::ExperimentConfig;
use quorate_cli::text::plural;

/// Returns those of the fault kinds `crash`, `restart` and `lie` that the search bounds allow but
/// that occurred in no explored run.
pub(crate) fn absent_faults(found: &SearchFindings) -> Vec<&'static str> {
    let is_absent = |kind: &&str| match found.fault_coverage.get(*kind) {
        Some(_) if *kind == "lie" => !found.has_lies,
        met => met.is_some_and(|phases| phases.is_empty()),
    };
    ["crash", "restart", "lie"].into_iter().filter(is_absent).collect()
}

/// Returns the name of the fault model actually searched, which the bounds may make weaker than
/// `fault_model`.
pub(crate) fn faults_searched(options: &NetworkSearchOptions, fault_model: String) -> String {
    let scope = &options.scope;
    let crashing = options.faulty.iter().any(|(_, crashing)| !crashing.is_empty());
    match fault_model.as_str() {
        "crash-recovery" if scope.restarts == 0 && (scope.crashes > 0 || crashing) => {
            "crash".into()
        }
        "crash-recovery" | "crash" if scope.crashes == 0 && !crashing => "none".into(),
        _ => fault_model,
    }
}

/// Summarises the bounds of a search for the first line of a report.
///
/// `is_counted` is false if the verdict covers runs with any number of timeouts.
pub(crate) fn scope_text(
    options: &NetworkSearchOptions,
    found: &SearchFindings,
    experiment: &ExperimentConfig,
    is_counted: bool,
) -> String {
    let scope = &options.scope;
    let mut all = Vec::new();
    let counts = found.cut_off.timers
        || scope.has_gst && experiment.descriptor.timing != Timing::Synchronous;
    if let Some(timers) = scope.timeouts_max.filter(|_| counts && is_counted) {
        all.push(match (timers, scope.has_gst) {
            (0, false) => "no timeout".to_string(),
            (0, true) => "no timeout before GST".to_string(),
            (count, false) => plural(count.into(), "timeout"),
            (count, true) => format!("{} before GST", plural(count.into(), "timeout")),
        });
    }
    if scope.restarts > 0 {
        let crashes = match scope.crashes {
            1 => "1 crash".to_string(),
            count => format!("{count} crashes"),
        };
        all.push(crashes);
        all.push(plural(scope.restarts.into(), "restart"));
    }
    let may_restart = experiment.timed.as_ref().is_some_and(|timed| timed.conditions.restarts);
    if may_restart && experiment.faults == Faults::Byzantine && found.counterexamples.is_empty() {
        all.push("no restart".into());
    }
    if let Some(rounds) = scope.rounds.filter(|_| found.cut_off.rounds) {
        all.push(format!("up to round {rounds}"));
    }
    if scope.restarts == 0 && (1..experiment.group.f).contains(&(options.bounds().crashes as u16)) {
        let crashes = options.bounds().crashes;
        all.push(format!("at most {crashes} crash{}", if crashes == 1 { "" } else { "es" }));
    }
    if scope.links == Links::Lossy && !scope.duplicates && found.counterexamples.is_empty() {
        all.push("no duplicates".into());
    }
    if let Some(most) = scope.losses {
        all.push(losses_text(most.into()));
    }
    if found.cut_off.tosses {
        all.push("tosses 0 to 15 of the coin".into());
    }
    if scope.twin_copies > 0 {
        all.push("twins".into());
    }
    if let Some(lies) = scope.lies {
        all.push(format!("at most {}", plural(lies.into(), "lie")));
    }
    if experiment.flips > 0 {
        all.push(format!("at most {}", plural(experiment.flips.into(), "flipped bit")));
    }
    if !experiment.protection.is_none() {
        all.push(format!("protected by {}", experiment.protection.name()));
    }
    if let Some((traitor, _)) = experiment.traitors.first() {
        all.push(format!("traitor {traitor}"));
    }
    all.join(", ")
}

/// Lists the bounds of a search, one phrase per bound.
pub(crate) fn describe_bounds(
    options: &NetworkSearchOptions,
    experiment: &ExperimentConfig,
) -> Vec<String> {
    let scope = &options.scope;
    let mut all = Vec::new();
    let count = |count: u64, one: &str, many: &str| match count {
        1 => format!("1 {one}"),
        count => format!("{count} {many}"),
    };
    match scope.timeouts_max {
        Some(timers) => all.push(count(timers.into(), "timeout", "timeouts")),
        None => all.push("any number of timeouts".into()),
    }
    let crashing = options.faulty.iter().map(|(_, crashing)| crashing.len()).max().unwrap_or(0);
    if crashing > 0 {
        all.push(count(crashing as u64, "crash", "crashes"));
    }
    if scope.crashes > 0 {
        all.push(count(scope.crashes.into(), "crash", "crashes"));
        if scope.restarts > 0 {
            all.push(count(scope.restarts.into(), "restart", "restarts"));
        }
        if scope.lossy_disks {
            all.push("disks may lose any number of their last records".into());
        }
    }
    if experiment.flips > 0 {
        all.push(count(experiment.flips.into(), "flipped bit", "flipped bits"));
    }
    if options.faulty.iter().any(|(traitors, _)| !traitors.is_empty()) {
        all.push(byzantine_adversary::describe_bound(scope));
    }
    all.push(match (scope.links, scope.duplicates) {
        _ if scope.losses.is_some() => losses_text(scope.losses.unwrap_or(0).into()),
        (Links::Lossy, true) => "any message lost, or duplicated any number of times".into(),
        (Links::Lossy, false) => "any message lost, none duplicated".into(),
        (Links::Reliable, _) => "no message lost between correct processes".into(),
        (Links::Strong, _) => "no message lost".into(),
    });
    if let Some(rounds) = scope.rounds {
        all.push(format!("up to round {rounds}"));
    }
    if scope.has_gst {
        let pace = scope.timer_ratio.map_or(String::new(), |pace| {
            format!(
                ", a pending timer is overtaken by at most {}",
                count(pace.into(), "other", "others")
            )
        });
        all.push(format!("after GST: no faults, messages are faster than timers{pace}"));
    }
    all.push(match (&experiment.inputs, options.inputs.len()) {
        (Some(_), _) => "the inputs given".into(),
        (None, inputs) => count(inputs as u64, "input vector", "input vectors"),
    });
    all
}

/// Formats the bound on lost messages.
fn losses_text(most: u128) -> String {
    format!("at most {} and no duplicates", plural(most, "lost message"))
}
