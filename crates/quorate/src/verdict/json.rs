//! A verdict as JSON.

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
        let (subject, statistics, run) = (self.subject(), &self.statistics, self.run.as_deref());
        let SynchronousRunCost { rounds, messages, items, bits } =
            statistics.usual_cost.or(run.map(|run| run.cost)).unwrap_or_default();
        let rules = subject.descriptor.rules.iter().enumerate();
        let rules = rules.map(
            |(at, rule)| json!({"id": rule.id, "fired": statistics.fired_rules >> at & 1 == 1}),
        );
        let slowest = self.notes.iter().filter_map(|note| match note {
            Note::Slowest { failures, round, promised } => {
                Some(json!({"failures": failures, "round": round, "promised": promised}))
            }
            _ => None,
        });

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
            "processes": Json::from_iter(run.iter().flat_map(|run|
                &run.processes).zip(0..).map(process)),
            "rules": Json::from_iter(rules),
            "slowest": Json::from_iter(slowest),

            "notes": Json::from_iter(self.notes.iter().map(Note::with_advice)),
            "seed": self.asked.seed(),
            "reproduce": self.reproduce(),
            "run": self.found_run().map(|question| question.command()),
        });
        let parts = [
            ("sweep", statistics.sweep.as_ref().map(|sweep| self.sweep(sweep))),
            ("all_sizes", statistics.all_sizes.as_ref().map(all_sizes)),
            ("probabilities", statistics.probabilities.as_ref().map(probabilities_json)),
        ];
        for (key, part) in parts {
            if let Some(part) = part {
                verdict[key] = part;
            }
        }
        for (key, part) in self.extent_json() {
            verdict[key] = part;
        }
        verdict
    }

    fn work(&self) -> Json {
        let Statistics { runs, search, sweep, seconds, .. } = &self.statistics;
        let seconds = search
            .as_ref()
            .map(|search| search.seconds)
            .or(sweep.as_ref().map(|sweep| sweep.seconds))
            .unwrap_or(*seconds);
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
    fn extent_json(&self) -> [(&'static str, Json); 12] {
        let Extent {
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
        } = &self.extent;

        // The rules that a proof is known to need come first.
        let needed = only_if.iter().map(|condition| (Assumed::Rule(condition.assumption), true));
        let others = assumes.iter().map(|assumption| (assumption.clone(), false));
        let assumptions = Vec::from_iter(needed.chain(others));
        let gaps = Vec::from_iter(bounds.iter().chain(restrictions));

        let rules = idle_rules.iter().map(|id| format!("rule {id}"));
        let is_proved = self.leading_outcome() == Outcome::Proved;
        [
            ("within_bounds", json!(*is_within_bounds && is_proved)),
            ("probabilistic", json!(is_probabilistic)),
            ("unbounded", unbounded.iter().map(ToString::to_string).collect()),
            ("bounds", gaps.iter().map(ToString::to_string).collect()),
            ("gaps", gaps.into_iter().map(gap).collect()),
            ("assumes", assumptions.iter().map(|(assumed, _)| assumed.to_string()).collect()),
            ("assumptions", assumptions.iter().map(assumption).collect()),
            ("only_if", only_if.iter().map(condition).collect()),
            ("lemmas", json!(lemmas)),
            ("sampled", json!(self.names(Outcome::NoViolation))),
            ("never_ran", rules.chain(never_ran.clone()).collect()),
            ("unchanged", unchanged.iter().cloned().collect()),
        ]
    }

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

fn assumption((assumed, is_needed): &(Assumed, bool)) -> Json {
    json!({"name": assumed.name(), "needed": is_needed, "text": assumed.to_string()})
}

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

fn judgment(report: &Report, Judgment { required, outcome, witness, remark }: &Judgment) -> Json {
    let witness = witness.as_ref().filter(|_| *outcome == Outcome::Violated).map(|witness| {
        let processes = Json::from_iter(witness.processes.iter().map(|id| format!("p{id}")));
        json!({"processes": processes, "because": witness.because, "found": remark})
    });
    let verdict = if *outcome == Outcome::Proved { Outcome::Holds } else { *outcome }.word();
    let (name, promised) = (required.name, report.is_promised(required));
    json!({"name": name, "promised": promised, "verdict": verdict, "witness": witness})
}

fn judgments(report: &Report) -> Json {
    report.requirements.iter().map(|judged| judgment(report, judged)).collect()
}

fn process((summary, id): (&ProcessSummary, u16)) -> Json {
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

fn all_sizes(all: &AllSizes) -> Json {
    let lemma = |lemma: &Lemma| {
        let Lemma { statement, supposition, steps, .. } = lemma;
        json!({"statement": statement, "case": supposition, "steps": steps})
    };
    json!({
        "proved_for": all.proved.map(|sizes| sizes.to_string()),
        "except": all.uncovered,
        "thresholds": all.threshold.clone().unwrap_or_default().1,
        "lemmas": Json::from_iter(all.lemmas.iter().map(lemma)),
        "queries": all.queries,
    })
}

/// Renders the decision probabilities as JSON. Fractions are strings, since JSON numbers are
/// inexact.
fn probabilities_json(probabilities: &DecisionProbabilities) -> Json {
    let by = |by: &RoundDecisionProbability| {
        json!({
            "round": by.round,
            "least": by.min.to_string(),
            "greatest": by.max.to_string(),
            "about": [by.min.to_f64(), by.max.to_f64()],
        })
    };
    json!({
        "by_round": probabilities.by_round.iter().map(by).collect::<Vec<Json>>(),
        "exact": probabilities.is_exact(),
        "states": probabilities.states,
        "transitions": probabilities.transitions,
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
