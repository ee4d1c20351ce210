//! The distributions of a sweep's runs.

use std::fmt::Write as _;

use quorate::verdict::{Note, SweepStatistics};
use quorate_diagram::TextOptions;
use quorate_diagram::plot::{EmpiricalDistribution, histogram_text};
use quorate_simulator::Histogram;
use quorate_terminal::text::{TICKS_PER_MS, grouped, plural};

/// A quantity that is measured in each run.
struct Measure<'s> {
    name: &'static str,
    title: &'static str,
    unit: &'static str,
    /// The singular of the unit, unless that is an abbreviation.
    singular: Option<&'static str>,
    histogram: &'s Histogram,
    /// The histogram's units in one of `unit`.
    scale: f64,
}

fn measures(SweepStatistics { tally, .. }: &SweepStatistics) -> impl Iterator<Item = Measure<'_>> {
    let count = |name, singular, title, histogram| Measure {
        name,
        title,
        unit: name,
        singular: Some(singular),
        histogram,
        scale: 1.0,
    };
    let rounds =
        count("rounds", "round", "duration until the last correct process finished", &tally.rounds);
    let messages =
        count("messages", "message", "traffic between different processes", &tally.messages);
    let latency = Measure {
        name: "latency (ms)",
        title: "time until the last correct process finished",
        unit: "ms",
        singular: None,
        histogram: &tally.ticks,
        scale: TICKS_PER_MS as f64,
    };

    let has_rounds = tally.rounds.max() > 0;
    let shown = if has_rounds { vec![rounds, messages, latency] } else { vec![messages, latency] };
    shown.into_iter()
}

pub(super) fn distributions(sweep: &SweepStatistics) -> Vec<EmpiricalDistribution> {
    let distribution = |Measure { name, title, unit, histogram, scale, .. }| {
        let counts = histogram.counts().map(|(number, count)| (number as f64 / scale, count));
        let unfinished = if name == "messages" { 0 } else { sweep.tally.undone };
        let distribution = EmpiricalDistribution::new(title, unit, counts, unfinished);
        if name != "rounds" || sweep.expected.is_empty() {
            return distribution;
        }
        let tail = sweep.expected.iter().map(|(round, left)| (f64::from(*round), *left));
        distribution.with_theory(
            tail.collect(),
            sweep.is_exact,
            if sweep.is_exact { "theory" } else { "bound" },
        )
    };
    measures(sweep).map(distribution).collect()
}

/// Returns the typical and the worst cost of a run in one line.
pub(super) fn in_brief(sweep: &SweepStatistics) -> String {
    let quantities = |statistic: fn(&Histogram) -> u64| {
        let quantity = |Measure { unit, singular, histogram, scale, .. }| {
            let number = (statistic(histogram) as f64 / scale).round() as u128;
            match singular {
                Some(noun) => plural(number, noun),
                None => format!("{} {unit}", grouped(number)),
            }
        };
        Vec::from_iter(measures(sweep).map(quantity)).join(", ")
    };
    let median = quantities(|histogram| histogram.percentile(50));
    format!("median {median}; at most {}", quantities(Histogram::max))
}

/// Returns the counts, the percentiles, and the first histogram or all of them.
pub(super) fn paragraphs(
    sweep: &SweepStatistics,
    options: &TextOptions,
    is_verbose: bool,
) -> Vec<String> {
    let SweepStatistics { tally, seeds, seconds, .. } = sweep;
    let rate = (tally.events as f64 / seconds.max(1e-9)) as u64;
    let [events, rate, crashes, restarts, lost, lies, undone] =
        [tally.events, rate, tally.crashes, tally.restarts, tally.lost, tally.lies, tally.undone]
            .map(|it| grouped(it.into()));
    let mut counts = format!(
        "{} (seeds {} to {}), {events} events, in {seconds:.1} s: {rate} events a second\n\
         crashes: {crashes}, restarts: {restarts}, lost messages: {lost}, lies: {lies}, \
         unfinished runs: {undone}\n",
        plural(tally.runs.into(), "run"),
        seeds.start,
        seeds.end.saturating_sub(1)
    );
    counts.extend((tally.broken > 0).then(|| Note::LateMessages(tally.broken).to_string()));
    let mut table = format!(
        "{:14}{}\n",
        "",
        ["mean", "median", "p95", "p99", "max"].map(|it| format!(" {it:>10}")).concat()
    );
    for Measure { name, histogram, scale, .. } in measures(sweep) {
        let [median, p95, p99] = [50, 95, 99].map(|percent| histogram.percentile(percent) as f64);
        let cells = [histogram.mean(), median, p95, p99, histogram.max() as f64];
        let _ = writeln!(
            table,
            "  {name:<12}{}",
            cells.map(|it| format!(" {:>10}", format_statistic(it / scale))).concat()
        );
    }
    let shown = distributions(sweep).into_iter().take(if is_verbose { usize::MAX } else { 1 });
    [counts, table].into_iter().chain(shown.map(|it| histogram_text(&it, options))).collect()
}

/// Formats a number with two decimals, or with none if it is whole or at least 1,000.
fn format_statistic(number: f64) -> String {
    if number >= 1000.0 || number.fract() == 0.0 {
        grouped(number.round() as u128)
    } else {
        format!("{number:.2}")
    }
}
