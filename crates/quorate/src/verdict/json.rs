//! A verdict as JSON.
//!
//! Other programs read this format, so its keys must keep their names and meanings. The *extent* of
//! a verdict says how far it goes: its assumptions, and its *gaps*, which are the ways in which the
//! runs that were covered fall short of all runs.
//!
//! Terms:
//! - The *subject* is the experiment of the violation that is shown, or else the one that was
//!   asked.
//! - Of the outcomes, `Proved` is about every run of a scope, `NoViolation` only about the runs
//!   that were tried, and `Holds` about a single run. `NotTested` means that no run could have
//!   violated the requirement.
//! - A requirement is *promised* if the protocol claims it in the model of the question, and
//!   *claimed* if it does so in any model.
//! - A gap is *chosen* if Quorate has set it, and not the question.
//! - A *sweep* is a batch of random runs with consecutive seeds.
//! - The *rules* of a protocol are the numbered steps of its description. Bit k of `fired_rules`
//!   stands for rule k.

use quorate_checker::network::{DecisionProbabilities, RoundDecisionProbability};
use quorate_simulator::Histogram;
use quorate_simulator::semantics::SynchronousRunCost;
use quorate_threshold::theorem::Lemma;
use quorate_trace::Outcome;
use quorate_trace::text::TICKS_PER_MS;
use serde_json::{Value as Json, json};

use crate::phrase::assumed;
use crate::question::Keyword;
use crate::run::{Fault, ProcessSummary};
use crate::script::Moment;
use crate::verdict::{
    AllSizes, Assumed, Bound, Condition, Extent, Gap, Judgment, Note, Report, Statistics,
    SweepStatistics,
};

impl Report {
    /// Returns the object that `--format json` prints.
    pub fn json(&self) -> Json {
        let subject = self.subject();
        let statistics = &self.statistics;
        let run = self.run.as_deref();
        let SynchronousRunCost { rounds, messages, items, bits } =
            statistics.usual_cost.or(run.map(|run| run.cost)).unwrap_or_default();

        let summaries = run.iter().flat_map(|run| &run.processes);
        let processes = summaries.zip(0..).map(|(summary, id)| process(summary, id));

        let mut rules = Vec::new();
        for (at, rule) in subject.descriptor.rules.iter().enumerate() {
            let has_fired = statistics.fired_rules >> at & 1 == 1;
            rules.push(json!({"id": rule.id, "fired": has_fired}));
        }

        let mut slowest = Vec::new();
        for note in &self.notes {
            if let Note::Slowest { failures, round, promised } = note {
                slowest.push(json!({"failures": failures, "round": round, "promised": promised}));
            }
        }

        let mut verdict = json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": self.asked.question.method.word(),
            "protocol": subject.descriptor.name,
            "mutant": subject.question.subject.mutant,
            "n": subject.group.n,
            "f": subject.group.f,
            "model": {
                "timing": self.timing().name(),
                "faults": self.faults(),
                "signed": subject.descriptor.signed,
            },
            "premises": self.model(),
            "verdict": self.outcome.word(),
            "cut_short": self.cut_short.map(|stop| stop.to_string()),
            "requirements": judgments(self),
            "work": self.work(),
            "cost": {"rounds": rounds, "messages": messages, "items": items, "bits": bits},
            "processes": Json::from_iter(processes),
            "rules": rules,
            "slowest": slowest,
            "notes": Json::from_iter(self.notes.iter().map(Note::with_advice)),
            "seed": self.asked.seed(),
            "reproduce": self.reproduce(),
            "run": self.found_run().map(|question| question.command()),
        });

        // These keys are absent, and not null, if the verdict has no such part.
        if let Some(sweep) = &statistics.sweep {
            verdict["sweep"] = self.sweep(sweep);
        }
        if let Some(summary) = &statistics.all_sizes {
            verdict["all_sizes"] = all_sizes(summary);
        }
        if let Some(probabilities) = &statistics.probabilities {
            verdict["probabilities"] = probabilities_json(probabilities);
        }

        for (key, part) in self.extent_json() {
            verdict[key] = part;
        }
        verdict
    }

    /// Returns the counts of the work. Its time is that of the exhaustive search, or else that of
    /// the sweep, or else that of the whole question.
    fn work(&self) -> Json {
        let Statistics { runs, search, sweep, seconds, .. } = &self.statistics;
        let seconds = match (search, sweep) {
            (Some(search), _) => search.seconds,
            (None, Some(sweep)) => sweep.seconds,
            (None, None) => *seconds,
        };

        let search = search.clone().unwrap_or_default();
        json!({
            "runs": runs_json(search.runs.unwrap_or(0).max((*runs).into())),
            "states": search.states,
            "transitions": sweep.as_ref().map_or(search.transitions, |sweep| sweep.tally.events),
            "depth": search.depth,
            "seconds": seconds,
        })
    }

    /// Returns the fields that say how far the verdict goes.
    fn extent_json(&self) -> [(&'static str, Json); 13] {
        let Extent {
            sizes,
            unbounded,
            bounds,
            restrictions,
            is_within_bounds,
            is_probabilistic,
            only_if,
            assumes,
            lemmas,
            idle_rules,
            never_ran,
            unchanged,
            rules: _,
            undeclared_rules: _,
        } = &self.extent;

        // The rules that a proof is known to need come first.
        let needed = only_if.iter().map(|condition| (Assumed::Rule(condition.assumption), true));
        let others = assumes.iter().map(|assumed| (assumed.clone(), assumed.is_usually_false()));
        let untestable = assumes.iter().filter(|assumed| assumed.is_usually_false());
        let untestable = untestable.map(
            |assumed| json!({"assumes": assumed.to_string(), "violated": null, "reproduce": null}),
        );
        let assumptions = Vec::from_iter(needed.chain(others));
        let gaps = Vec::from_iter(bounds.iter().chain(restrictions));

        let rules = idle_rules.iter().map(|id| format!("rule {id}"));
        let is_proved = self.leading_outcome() == Outcome::Proved;
        [
            ("sizes", json!(sizes.map(|sizes| sizes.to_string()))),
            ("within_bounds", json!(*is_within_bounds && is_proved)),
            ("probabilistic", json!(is_probabilistic)),
            ("unbounded", unbounded.iter().map(ToString::to_string).collect()),
            ("bounds", gaps.iter().map(ToString::to_string).collect()),
            ("gaps", gaps.into_iter().map(gap).collect()),
            ("assumes", assumptions.iter().map(|(assumed, _)| assumed.to_string()).collect()),
            ("assumptions", assumptions.iter().map(assumption).collect()),
            ("only_if", only_if.iter().map(condition).chain(untestable).collect()),
            ("lemmas", json!(lemmas)),
            ("sampled", json!(self.names(Outcome::NoViolation))),
            ("never_ran", rules.chain(never_ran.clone()).collect()),
            ("unchanged", unchanged.iter().cloned().collect()),
        ]
    }

    /// Returns the counts and distributions of a batch of random runs.
    fn sweep(&self, sweep: &SweepStatistics) -> Json {
        let tally = &sweep.tally;
        let violations = tally
            .violations
            .iter()
            .map(|(name, (runs, seed))| json!({"name": name, "runs": runs, "seed": seed}));
        json!({
            "seeds": {"from": sweep.seeds.start, "to": sweep.seeds.end},
            "threads": self.asked.resources.threads,
            "seconds": sweep.seconds,
            "events": tally.events,
            "crashes": tally.crashes,
            "restarts": tally.restarts,
            "lost": tally.lost,
            "lies": tally.lies,
            "broken": tally.broken,
            "undone": tally.undone,
            "unsettled": tally.unsettled,
            "violations": Json::from_iter(violations),
            "first_failure": sweep.first_failure,
            "rounds": histogram(&tally.rounds, 1.0),
            "messages": histogram(&tally.messages, 1.0),
            "ms": histogram(&tally.ticks, TICKS_PER_MS as f64),
            "expected": sweep.expected,
            "expected_exact": sweep.is_exact,
        })
    }
}

/// Describes a gap. Its `limit` is null unless the gap is a limit on a number.
fn gap(bound: &Bound) -> Json {
    let limit = match bound.gap {
        Gap::Limit(_, most) => Some(most),
        _ => None,
    };
    json!({
        "dimension": bound.gap.dimension().key(),
        "limit": limit,
        "chosen": bound.is_chosen,
        "requirements": bound.requirements,
        "text": bound.to_string(),
    })
}

/// Describes an assumption. It is `needed` if a requirement is known to fail without it.
fn assumption((assumed, is_needed): &(Assumed, bool)) -> Json {
    json!({"name": assumed.name(), "needed": is_needed, "text": assumed.to_string()})
}

/// Describes an assumption without which a requirement fails, with the command that shows this.
fn condition(condition: &Condition) -> Json {
    json!({
        "assumes": assumed(condition.assumption),
        "violated": condition.requirement,
        "reproduce": condition.question.command(),
    })
}

/// Describes a distribution. Each of its numbers is divided by `scale`.
fn histogram(histogram: &Histogram, scale: f64) -> Json {
    let scaled = |number: u64| number as f64 / scale;
    let counts = histogram.counts().map(|(number, count)| json!([scaled(number), count]));
    json!({
        "runs": histogram.runs(),
        "mean": histogram.mean() / scale,
        "p50": scaled(histogram.percentile(50)),
        "p95": scaled(histogram.percentile(95)),
        "p99": scaled(histogram.percentile(99)),
        "max": scaled(histogram.max()),
        "counts": Json::from_iter(counts),
    })
}

/// Describes the outcome of one requirement. Only a violation has a witness.
fn judgment(report: &Report, judgment: &Judgment) -> Json {
    let Judgment { required, status, outcome, witness, remark, sizes } = judgment;
    let witness = match witness {
        Some(witness) if *outcome == Outcome::Violated => {
            let processes = Json::from_iter(witness.processes.iter().map(|id| format!("p{id}")));
            json!({"processes": processes, "because": witness.because, "found": remark})
        }
        _ => Json::Null,
    };

    // In this format, a requirement that is proved "holds". Only a whole verdict is "proved".
    let outcome = if *outcome == Outcome::Proved { Outcome::Holds } else { *outcome };
    json!({
        "name": required.name,
        "promised": report.is_promised(required),
        "verdict": outcome.word(),
        "status": status.name(),
        "words": report.words(judgment),
        "sizes": sizes.map(|sizes| sizes.to_string()),
        "witness": witness,
    })
}

fn judgments(report: &Report) -> Json {
    report.requirements.iter().map(|judged| judgment(report, judged)).collect()
}

/// Describes what a process did in the run that is shown. A flipped bit does not make it faulty.
fn process(summary: &ProcessSummary, id: u16) -> Json {
    let at = summary.output.as_ref().map(|(_, at)| match *at {
        Moment::Round(round) => json!({"round": round}),
        Moment::Time(ticks) => json!({"ms": ticks as f64 / TICKS_PER_MS as f64}),
    });
    let mut process = json!({
        "id": format!("p{id}"),
        "faulty": summary.fault.is_some_and(|fault| fault != Fault::Flip),
        "fault": summary.fault.map(|fault| fault.to_string()),
        "input": summary.input,
        "output": summary.output.as_ref().map(|(output, _)| output),
        "at": at,
    });
    if let Some(leads) = &summary.leads {
        process["leads"] = json!(leads);
    }
    process
}

/// Describes an attempt at a proof for every n and f.
fn all_sizes(summary: &AllSizes) -> Json {
    let lemma = |lemma: &Lemma| {
        let Lemma { statement, supposition, steps, .. } = lemma;
        json!({"statement": statement, "case": supposition, "steps": steps})
    };
    json!({
        "proved_for": summary.proved.map(|sizes| sizes.to_string()),
        "except": summary.uncovered,
        "thresholds": summary.threshold.clone().unwrap_or_default().1,
        "lemmas": Json::from_iter(summary.lemmas.iter().map(lemma)),
        "queries": summary.queries,
    })
}

/// Renders the decision probabilities as JSON. Fractions are strings, since JSON numbers are
/// inexact.
fn probabilities_json(probabilities: &DecisionProbabilities) -> Json {
    let of_round = |probability: &RoundDecisionProbability| {
        json!({
            "round": probability.round,
            "least": probability.min.to_string(),
            "greatest": probability.max.to_string(),
            "about": [probability.min.to_f64(), probability.max.to_f64()],
        })
    };
    json!({
        "by_round": probabilities.by_round.iter().map(of_round).collect::<Vec<Json>>(),
        "exact": probabilities.is_exact(),
        "states": probabilities.states,
        "transitions": probabilities.transitions,
        // This bounds the probability that a collision of fingerprints has hidden a state.
        "omission": probabilities.collision_probability,
    })
}

/// Encodes a run count as an integer if it is below 2^53, and otherwise as a float.
pub fn runs_json(runs: u128) -> Json {
    match u64::try_from(runs) {
        Ok(runs) if runs < 1 << 53 => json!(runs),
        _ => json!(runs as f64),
    }
}
