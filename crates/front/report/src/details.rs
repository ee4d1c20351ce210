//! The tables of an answer. Most are printed only with `-v`.

use std::fmt::Write as _;

use quorate::verdict::{JobOutcome, JobRecord, Judgment, SearchStatistics, Statistics};
use quorate::{Method, Verdict};
use quorate_checker::network::{DecisionProbabilities, RoundDecisionProbability, SearchFindings};
use quorate_kernel::Cost;
use quorate_simulator::semantics::SynchronousRunCost;
use quorate_terminal::output::coloured;
use quorate_terminal::text::{grouped, hanging, plural, wrapped};
use quorate_threshold::theorem::Lemma;

/// The maximum length, in characters, of a probability printed as an exact fraction. Longer ones
/// are shown as decimal approximations.
const DIGITS_MAX: usize = 24;

/// The number of lemmas that are shown without `--verbose`.
const LEMMAS_SHOWN: usize = 12;

const LEGEND: &str = "\"All\" are the processes that follow the protocol, and t is the number of \
    faulty ones. p[m] is the number of copies of m that p has counted, and sent[m] the number of \
    processes that send m and do not lie. A lemma also holds with the values exchanged, where the \
    protocol treats them alike.";

pub(super) fn requirements(verdict: &Verdict, colour: bool) -> String {
    let width =
        verdict.requirements.iter().map(|judged| judged.required.name.len()).max().unwrap_or(0);
    let line = |judgment: &Judgment| {
        let Judgment { required, outcome, witness, remark, .. } = judgment;
        let words = coloured(&format!("{:<12}", verdict.words(judgment)), *outcome, colour);
        let is_single = verdict.asked.question.method == Method::Run;
        let why = witness.as_ref().filter(|_| is_single).map_or(remark, |witness| &witness.because);
        format!("  {:<width$}  {words}  {why}", required.name).trim_end().to_owned() + "\n"
    };
    verdict.requirements.iter().map(line).collect()
}

pub(super) fn cost(cost: SynchronousRunCost, formula: Option<Cost>) -> String {
    let formula = match formula {
        Some(formula) if formula.messages == cost.messages => " (as the formula says)".into(),
        Some(formula) => format!(" (the formula says {})", grouped(formula.messages.into())),
        None => String::new(),
    };
    // A run on a network has no count of rounds if its protocol has none, or if it decides nothing.
    let rounds =
        if cost.rounds == 0 { String::new() } else { plural(cost.rounds.into(), "round") + ", " };
    format!(
        "{rounds}{}{formula}, {}",
        plural(cost.messages.into(), "message"),
        plural(cost.bits.into(), "bit")
    )
}

/// Says what the engines did for a check or a sweep.
pub(super) fn work(verdict: &Verdict) -> String {
    let Statistics { runs, views, scenes, usual_cost, search, sweep, .. } = &verdict.statistics;
    let mut out = String::new();
    if verdict.asked.question.method == Method::Run {
        return out;
    }
    if let Some(SearchStatistics { runs, states, transitions, seconds, is_complete, .. }) = search {
        let all = if *is_complete { " all" } else { "" };
        let runs = runs.map(|runs| plural(runs, "run") + " in ").unwrap_or_default();
        let [states, transitions] = [*states, *transitions].map(|count| grouped(count.into()));
        let _ = writeln!(
            out,
            "searched{all} {runs}{states} distinct states, {transitions} transitions, \
                {seconds:.2} s"
        );
    }
    if *runs > 0 && sweep.is_none() {
        let _ = writeln!(
            out,
            "sampled {}, and {} of a coverage-guided search",
            plural((*runs).into(), "random run"),
            plural((*views).into(), "view")
        );
    }
    if *scenes > 0 {
        let _ = writeln!(out, "played {}", plural((*scenes).into(), "scene"));
    }

    let found = search.as_ref().and_then(|search| search.network.as_ref());

    out.extend(match usual_cost {
        Some(usual) => Some(format!("cost of a run without faults: {}\n", cost(*usual, None))),
        None => verdict
            .run
            .as_ref()
            .map(|run| format!("cost of the run shown: {}\n", cost(run.cost, None))),
    });
    out.extend(found.map(|found| states(verdict, found)));
    out
}

/// Lists the jobs of a check, each with its work and its outcome. Guided searches are many, so
/// those of one method share a line.
pub(super) fn ledger(verdict: &Verdict) -> String {
    let mut lines: Vec<(&JobRecord, usize, f64)> = Vec::new();
    for job in verdict.jobs.iter().filter(|_| verdict.asked.question.method == Method::Check) {
        let is_alike = |(first, ..): &&mut (&JobRecord, usize, f64)| {
            (first.purpose, &first.engine, first.outcome) == (job.purpose, &job.engine, job.outcome)
                && job.outcome == JobOutcome::NoViolation
        };
        match lines.iter_mut().find(is_alike) {
            Some((_, count, work)) => (*count, *work) = (*count + 1, *work + job.work.as_seconds()),
            None => lines.push((job, 1, job.work.as_seconds())),
        }
    }
    let asked = verdict.asked.question.arguments();
    let line = |&(job, count, work): &(&JobRecord, usize, f64)| {
        let engine =
            if count > 1 { format!("{count} × {}", job.engine) } else { job.engine.clone() };
        let mut line = format!("  {:<14} {engine:<30} {work:>6.2}  {}\n", job.purpose, job.outcome);
        if let (Some(question), 1) = (&job.question, count) {
            let mut added = question.arguments();
            added.retain(|argument| !asked.contains(argument));
            if !added.is_empty() {
                line += &format!("{:17}{}\n", "", added.concat().join(" "));
            }
        }
        line
    };
    let head = "Jobs, with their work in seconds of a usual core (counted, not timed):\n";
    lines.first().map(|_| head.to_owned()).into_iter().chain(lines.iter().map(line)).collect()
}

/// Says how the states of a search on a network were stored.
fn states(verdict: &Verdict, found: &SearchFindings) -> String {
    let (mut out, explored) = (String::new(), found.explored);
    if explored.spilled > 0 {
        let _ = writeln!(
            out,
            "Memory was short: {} bytes of frontier states were spilled to disk.",
            grouped(explored.spilled.into())
        );
    }
    let bytes = verdict.statistics.search.as_ref().map_or(0, |search| search.memory_bytes);
    // With few states, the program itself takes most of the memory.
    if explored.states >= 1_000 && bytes > 0 {
        let [all, each] =
            [bytes / 1_000_000, bytes / explored.states].map(|size| grouped(size.into()));
        let _ = writeln!(out, "The process had {all} MB: {each} bytes per state.");
    }
    let _ = match found.saturation {
        Some(_) => writeln!(out, "The search was saturated: each state has sets of local states."),
        None => writeln!(
            out,
            "Probability that a state was missed: {:.0e}.",
            found.collision_probability
        ),
    };
    let processes = found
        .symmetry
        .processes
        .iter()
        .map(|set| ("processes", Vec::from_iter(set.iter().map(ToString::to_string))));
    let values =
        found.symmetry.values.iter().map(|set| {
            ("values", set.iter().map(|value| verdict.asked.names.of(*value)).collect())
        });
    let sets: Vec<String> = processes
        .chain(values)
        .map(|(kind, names)| format!("{kind} {}", names.join(", ")))
        .collect();
    if !sets.is_empty() {
        let _ = writeln!(
            out,
            "Interchangeable: {}. States that differ only in these names count as one.",
            sets.join("; ")
        );
    }
    out
}

/// Returns the lemmas of a proof for all sizes.
pub(super) fn proof(lemmas: &[Lemma], is_verbose: bool) -> String {
    let (mut out, count) = (String::new(), lemmas.len());
    // The last lemma says how the others combine.
    let omitted = if is_verbose { 0..0 } else { LEMMAS_SHOWN - 1..count.saturating_sub(1) };
    for (at, lemma) in lemmas.iter().enumerate() {
        out.push_str(if at == 0 { "\nProof.\n" } else { "" });
        if omitted.contains(&at) {
            let more = format!("      ({} more lemmas: -v shows them)\n", omitted.len());
            out.push_str(if at == omitted.start { &more } else { "" });
            continue;
        }
        let text = format!("{} {}", lemma.statement, lemma.supposition);
        let _ = writeln!(out, "{}", hanging(&format!("  {:>2}. ", at + 1), &text).trim_end());
        for (source, inequality) in &lemma.steps {
            let _ = writeln!(out, "        {source:<9} {inequality}");
        }
    }
    if lemmas.iter().flat_map(|lemma| &lemma.steps).any(|(_, step)| step.contains('[')) {
        let _ = writeln!(out, "\n{}", wrapped(LEGEND, "").trim_end());
    }
    out
}

/// Renders the minimum and maximum decision probability of each round as a table.
pub(super) fn probabilities(probabilities: &DecisionProbabilities) -> String {
    let mut out = String::new();
    let _ = writeln!(
        out,
        "\nProbability that all correct processes have decided by a round, for every schedule \
         and all faults:\n  {:<8} {:>24}  {:>24}",
        "round", "least", "greatest"
    );
    let (below, above) =
        if probabilities.is_exact() { ("", "") } else { ("at least ", "at most ") };
    for RoundDecisionProbability { round, min: least, max: most } in &probabilities.by_round {
        let text = |bound: &str, exact: &quorate_checker::network::ExactProbability| {
            let fraction = exact.to_string();
            match fraction.len() > DIGITS_MAX - bound.len() {
                true => format!("{bound}about {:.6}", exact.to_f64()),
                false => format!("{bound}{fraction}"),
            }
        };
        let _ = writeln!(out, "  {round:<8} {:>24}  {:>24}", text(below, least), text(above, most));
    }
    let (states, moves) =
        (grouped(probabilities.states.into()), grouped(probabilities.transitions.into()));
    let _ = writeln!(out, "Computed from {states} states and {moves} transitions.");
    if let Some(stop) = probabilities.stopped {
        let _ = writeln!(
            out,
            "Not all states were visited, so these are bounds: {}.",
            quorate::Stop::Engine(stop)
        );
    } else if !probabilities.is_exact() {
        let _ = writeln!(out, "Some runs go beyond the bounds of the search, so these are bounds.");
    }
    out.push('\n');
    out
}
