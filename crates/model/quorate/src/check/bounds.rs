//! The bounds of a search on a network, in words.

use quorate_checker::network::{Findings, Orders};
use quorate_kernel::{Links, Timing};

use super::liars;
use crate::input::experiment::Experiment;
use quorate_cli::text::plural;

/// The faults that the bounds have, and that never happened.
pub(crate) fn absent_faults(found: &Findings) -> Vec<&'static str> {
    let is_absent = |kind: &&str| match found.met.get(*kind) {
        Some(_) if *kind == "lie" => !found.has_lies,
        met => met.is_some_and(|phases| phases.is_empty()),
    };
    ["crash", "restart", "lie"].into_iter().filter(is_absent).collect()
}

/// The faults that a search had, if these are fewer than the model has.
pub(crate) fn faults_searched(orders: &Orders, word: String) -> String {
    let scope = &orders.scope;
    let doomed = orders.faulty.iter().any(|(_, doomed)| !doomed.is_empty());
    match word.as_str() {
        "crash-recovery" if scope.restarts == 0 && (scope.crashes > 0 || doomed) => "crash".into(),
        "crash-recovery" | "crash" if scope.crashes == 0 && !doomed => "none".into(),
        _ => word,
    }
}

/// The bounds of a search in a few words, for the first line of a report.
///
/// `is_counted` is false if the verdict is about runs with any number of timeouts.
pub(crate) fn scope_text(
    orders: &Orders,
    found: &Findings,
    experiment: &Experiment,
    is_counted: bool,
) -> String {
    let scope = &orders.scope;
    let mut all = Vec::new();
    let counts =
        found.cut_off.timers || scope.calm && experiment.card.timing != Timing::Synchronous;
    if let Some(timers) = scope.timers.filter(|_| counts && is_counted) {
        all.push(match (timers, scope.calm) {
            (0, false) => "no timeout".to_string(),
            (0, true) => "no timeout before stability".to_string(),
            (count, false) => plural(count.into(), "timeout"),
            (count, true) => format!("{} before stability", plural(count.into(), "timeout")),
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
    if let Some(rounds) = scope.rounds.filter(|_| found.cut_off.rounds) {
        all.push(format!("up to round {rounds}"));
    }
    if scope.restarts == 0 && (1..experiment.group.f).contains(&(orders.bounds().crashes as u16)) {
        let crashes = orders.bounds().crashes;
        all.push(format!("at most {crashes} crash{}", if crashes == 1 { "" } else { "es" }));
    }
    if scope.links == Links::Lossy && !scope.any_number && found.broken.is_empty() {
        all.push("no duplicates".into());
    }
    if let Some(most) = scope.losses {
        all.push(losses_text(most.into()));
    }
    if found.cut_off.tosses {
        all.push("tosses 0 to 15 of the coin".into());
    }
    if scope.copies > 0 {
        all.push("twins".into());
    }
    if let Some(lies) = scope.lies {
        all.push(format!("at most {}", plural(lies.into(), "lie")));
    }
    if experiment.flips > 0 {
        all.push(format!("at most {}", plural(experiment.flips.into(), "flipped bit")));
    }
    if !experiment.protection.is_none() {
        all.push(format!("protected by {}", experiment.protection.word()));
    }
    if let Some((traitor, _)) = experiment.traitors.first() {
        all.push(format!("traitor {traitor}"));
    }
    all.join(", ")
}

/// The bounds of a search, in words.
pub(crate) fn bounds(orders: &Orders, experiment: &Experiment) -> Vec<String> {
    let scope = &orders.scope;
    let mut all = Vec::new();
    let count = |count: u64, one: &str, many: &str| match count {
        1 => format!("1 {one}"),
        count => format!("{count} {many}"),
    };
    match scope.timers {
        Some(timers) => all.push(count(timers.into(), "timer goes off", "timers go off")),
        None => all.push("timers go off any number of times".into()),
    }
    let doomed = orders.faulty.iter().map(|(_, doomed)| doomed.len()).max().unwrap_or(0);
    if doomed > 0 {
        all.push(count(doomed as u64, "crash", "crashes"));
    }
    if scope.crashes > 0 {
        all.push(count(scope.crashes.into(), "crash", "crashes"));
        if scope.restarts > 0 {
            all.push(count(scope.restarts.into(), "restart", "restarts"));
        }
        if scope.forgetful {
            all.push("disks may lose any number of their last records".into());
        }
    }
    if experiment.flips > 0 {
        all.push(count(experiment.flips.into(), "flipped bit", "flipped bits"));
    }
    if orders.faulty.iter().any(|(traitors, _)| !traitors.is_empty()) {
        all.push(liars::bound(scope));
    }
    all.push(match (scope.links, scope.any_number) {
        _ if scope.losses.is_some() => losses_text(scope.losses.unwrap_or(0).into()),
        (Links::Lossy, true) => "any message lost, or repeated any number of times".into(),
        (Links::Lossy, false) => "any message lost, none repeated".into(),
        (Links::Reliable, _) => "no message lost between correct processes".into(),
        (Links::Strong, _) => "no message lost".into(),
    });
    if let Some(rounds) = scope.rounds {
        all.push(format!("up to round {rounds}"));
    }
    if scope.calm {
        let pace = scope.pace.map_or(String::new(), |pace| {
            format!(
                ", a pending timer is overtaken by at most {}",
                count(pace.into(), "other", "others")
            )
        });
        all.push(format!("then stability: no faults, messages are faster than timers{pace}"));
    }
    all.push(match (&experiment.inputs, orders.inputs.len()) {
        (Some(_), _) => "the inputs given".into(),
        (None, inputs) => count(inputs as u64, "input vector", "input vectors"),
    });
    all
}

/// A bound on losses, in words.
fn losses_text(most: u128) -> String {
    format!("at most {} and no duplicates", plural(most, "lost message"))
}
