//! Estimates the probability that an execution fails under radiation, stratified by the number of
//! hits.
//!
//! The number of hits in one execution is Poisson distributed. The failure probability is the sum
//! over k of P(k hits) times P(failure | k hits). The second factor is computed exactly for one
//! hit, and for two if feasible; for more it is sampled. So even a probability of 1e-9 needs few
//! runs. This is stratified sampling (Cochran, "Sampling Techniques", 1977, chapter 5).

use std::cell::RefCell;
use std::collections::BTreeMap;

use quorate_simulator::semantics::{BitFlipProtection, CorruptionOutcome};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::outcome_cache::{Damage, OutcomeCache};
use super::probability_interval::Interval;
use super::radiation_exposure::{DecisionOutcome, Hit};
use super::radiation_targets::{
    Rates, Share, ShareCache, Target, TargetKind, compose_effects, targets, toggle,
};
use crate::failure::Failure;

/// The maximum number of distinct effects of one radiation hit, or of pairs of such effects, that
/// are enumerated exhaustively.
const PAIRS_MAX: usize = 40_000;
/// The maximum codeword length, in bits, for which all pairs of bits are enumerated.
const LENGTH_MAX: u32 = 300;
/// The largest number of radiation hits in one execution for which the failure probability is
/// sampled.
const HITS_MAX: u32 = 40;

/// The conditional failure probabilities of an execution, given its number of radiation hits.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Stratum {
    /// The number of radiation hits in one execution that defines this stratum. The last stratum
    /// covers this many or more.
    pub(crate) hits: u32,
    /// The probability that one execution suffers this stratum's number of radiation hits or, for
    /// the last stratum, at least that number.
    pub(crate) probability: f64,
    /// The probability that some process never decides, given this number of radiation hits.
    pub(crate) missing: Interval,
    /// The probability that some process decides wrongly, given this number of radiation hits.
    pub(crate) wrong: Interval,
    /// The number of Monte Carlo samples behind the estimated failure probabilities; 0 if they were
    /// not sampled.
    pub(crate) samples: u64,
}

/// A set of radiation hits that causes a failure, and the probability of its effect among all sets
/// of as many hits. For a sampled set, that probability is the share of all samples that failed.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Example {
    pub(crate) outcome: DecisionOutcome,
    pub(crate) fraction: f64,
    pub(crate) hits: Vec<Hit>,
}

/// Estimates the failure probability of one execution for a protection scheme and radiation rates.
pub(crate) struct Estimator<'e> {
    outcomes: &'e OutcomeCache<'e>,
    targets: Vec<Target>,
    burst: u32,
    /// The expected number of radiation hits (upsets and latch-ups) in one execution.
    pub(crate) rate: f64,
    shares: RefCell<ShareCache>,
    samples: u64,
    seed: u64,
}

impl<'e> Estimator<'e> {
    pub(crate) fn new(
        outcomes: &'e OutcomeCache<'e>,
        protection: BitFlipProtection,
        radiation: &Rates,
        (samples, seed): (u64, u64),
    ) -> Self {
        let targets = targets(outcomes.execution, protection, radiation);
        let rate = targets.iter().map(|target| target.rate).sum();
        let (burst, shares) = (radiation.burst, RefCell::default());
        Self { outcomes, targets, burst, rate, shares, samples, seed }
    }

    /// Returns the failure probabilities for 1, 2, ... radiation hits, and a likely failure if one
    /// is found. The last stratum covers all larger numbers of hits, once they are less probable
    /// than `negligible` or exceed `HITS_MAX`.
    pub(crate) fn strata(
        &self,
        negligible: f64,
    ) -> Result<(Vec<Stratum>, Option<Example>), Failure> {
        let (mut strata, mut worst) = (Vec::new(), None::<(f64, Example)>);
        // If it is cheap, evaluate double hits even when they are too rare to affect the target.
        let always =
            if self.targets.len() <= 80 && self.harmful_effect_count() <= 80 { 2 } else { 1 };
        for hits in 1.. {
            let tail_probability = self.probability_at_least(hits);
            if hits > always && (tail_probability < negligible || hits > HITS_MAX) {
                let anything = Interval::up_to(1.0);
                let (missing, wrong, samples) = (anything, anything, 0);
                strata.push(Stratum {
                    hits,
                    probability: tail_probability,
                    missing,
                    wrong,
                    samples,
                });
                break;
            }
            let probability = poisson(self.rate, hits);
            let (stratum, found) = match hits {
                1 if self.harmful_effect_count() <= PAIRS_MAX => self.single_hit_stratum()?,
                2 if self.can_list_pairs() => self.double_hit_stratum()?,
                _ => self.sampled_stratum(hits)?,
            };
            strata.push(Stratum { probability, ..stratum });
            if let Some(found) = found {
                let weight = probability * found.fraction;
                if worst.as_ref().is_none_or(|(most, _)| weight > *most) {
                    worst = Some((weight, found));
                }
            }
        }
        Ok((strata, worst.map(|(_, found)| found)))
    }

    /// Returns the probability of at least `hits` radiation hits in one execution.
    fn probability_at_least(&self, hits: u32) -> f64 {
        // Sum the side of the distribution whose terms decrease, to keep precision.
        if self.rate > f64::from(hits) {
            return 1.0 - (0..hits).map(|k| poisson(self.rate, k)).sum::<f64>();
        }
        let more = (hits..hits + 200).map(|k| poisson(self.rate, k));
        more.sum::<f64>().min(1.0)
    }

    /// Returns the distribution of the effects (none, detected error or undetected change) of one
    /// radiation hit on `target`.
    fn shares(&self, target: &Target) -> Vec<Share> {
        match target.kind {
            TargetKind::Process { .. } => {
                vec![Share { effect: CorruptionOutcome::Detected, fraction: 1.0, bits: Vec::new() }]
            }
            TargetKind::Codeword { code, width, .. } => {
                self.shares.borrow_mut().of(code, width, self.burst, 1).to_vec()
            }
        }
    }

    /// Returns the distribution of the effects (none, detected error or undetected change) of two
    /// radiation hits on the same target.
    fn double_shares(&self, target: &Target) -> Vec<Share> {
        let TargetKind::Codeword { code, width, scrubs, .. } = target.kind else {
            return self.shares(target);
        };
        let together = self.shares.borrow_mut().of(code, width, self.burst, 2);
        let same = 1.0 / f64::from(scrubs);
        let mut all: Vec<Share> = together
            .iter()
            .map(|one| Share { fraction: one.fraction * same, ..one.clone() })
            .collect();
        if scrubs > 1 {
            let single = self.shares(target);
            for (one, other) in single.iter().flat_map(|a| single.iter().map(move |b| (a, b))) {
                let effect = compose_effects(one.effect.clone(), other.effect.clone());
                // A single flip pattern with the same combined effect.
                let bits = match &effect {
                    CorruptionOutcome::Unnoticed(wrong) => code.codeword_difference(width, wrong),
                    _ => one.bits.clone(),
                };
                all.push(Share {
                    effect,
                    fraction: one.fraction * other.fraction * (1.0 - same),
                    bits,
                });
            }
        }
        all
    }

    fn damage_index(&self, target: &Target) -> usize {
        match target.kind {
            TargetKind::Codeword { datum, .. } => datum,
            TargetKind::Process { process, moment } => {
                self.outcomes.latch_up_index(process, moment)
            }
        }
    }

    fn hit(&self, target: &Target, bits: &[u32]) -> Hit {
        match target.kind {
            TargetKind::Codeword { datum, .. } => Hit::Flips { datum, bits: bits.to_vec() },
            TargetKind::Process { process, moment } => Hit::LatchUp { process, moment },
        }
    }

    /// Computes the exact failure probabilities given one radiation hit, by enumerating every bit
    /// and process that it can strike.
    pub(crate) fn single_hit_stratum(&self) -> Result<(Stratum, Option<Example>), Failure> {
        let mut sum = Tally::default();
        for target in &self.targets {
            for share in self.shares(target) {
                let damage = Damage::from([(self.damage_index(target), share.effect.clone())]);
                let fraction = target.rate / self.rate * share.fraction;
                let outcome = self.outcomes.outcome(damage)?;
                sum.add(outcome, fraction, || vec![self.hit(target, &share.bits)]);
            }
        }
        Ok(sum.stratum(1))
    }

    /// Returns the number of (target, effect) pairs in which a single radiation hit has any effect.
    fn harmful_effect_count(&self) -> usize {
        let harmful_effect_count = |target: &Target| {
            self.shares(target)
                .iter()
                .filter(|share| share.effect != CorruptionOutcome::None)
                .count()
        };
        self.targets.iter().map(harmful_effect_count).sum()
    }

    /// Returns true if there are few enough pairs of radiation hits to enumerate.
    pub(crate) fn can_list_pairs(&self) -> bool {
        let all = self.harmful_effect_count();
        let short = |target: &Target| match target.kind {
            TargetKind::Codeword { code, width, .. } => code.length(width) <= LENGTH_MAX,
            TargetKind::Process { .. } => true,
        };
        all * all / 2 <= PAIRS_MAX && self.targets.iter().all(short)
    }

    /// Computes the exact failure probabilities given two radiation hits, by enumerating all pairs.
    pub(crate) fn double_hit_stratum(&self) -> Result<(Stratum, Option<Example>), Failure> {
        let mut sum = Tally::default();
        for (at, one) in self.targets.iter().enumerate() {
            let fraction = one.rate / self.rate;
            for share in self.double_shares(one) {
                let damage = Damage::from([(self.damage_index(one), share.effect.clone())]);
                let outcome = self.outcomes.outcome(damage)?;
                sum.add(outcome, fraction * fraction * share.fraction, || {
                    vec![self.hit(one, &share.bits)]
                });
            }
            let shares = self.shares(one);
            for other in &self.targets[at + 1..] {
                let both = 2.0 * fraction * other.rate / self.rate;
                for (a, b) in pairs_of(&shares, &self.shares(other)) {
                    let damage = Damage::from([
                        (self.damage_index(one), a.effect.clone()),
                        (self.damage_index(other), b.effect.clone()),
                    ]);
                    let outcome = self.outcomes.outcome(damage)?;
                    sum.add(outcome, both * a.fraction * b.fraction, || {
                        vec![self.hit(one, &a.bits), self.hit(other, &b.bits)]
                    });
                }
            }
        }
        Ok(sum.stratum(2))
    }

    /// Estimates the failure probabilities given `hits` radiation hits, by Monte Carlo sampling.
    pub(crate) fn sampled_stratum(&self, hits: u32) -> Result<(Stratum, Option<Example>), Failure> {
        let mut random = Pcg64Mcg::seed_from_u64(self.seed ^ u64::from(hits) << 32);
        let mut unit = move || (random.next_u64() >> 11) as f64 / (1u64 << 53) as f64;
        let mut cumulative = Vec::with_capacity(self.targets.len());
        self.targets.iter().fold(0.0, |sum, target| {
            cumulative.push(sum + target.rate);
            sum + target.rate
        });
        let (mut missing, mut wrong, mut found) = (0, 0, None);
        for _ in 0..self.samples {
            // The flipped bits, keyed by target and scrub interval.
            let mut drawn: BTreeMap<(usize, u32), Vec<u32>> = BTreeMap::new();
            for _ in 0..hits {
                let point = unit() * self.rate;
                let at = cumulative.partition_point(|end| *end <= point).min(cumulative.len() - 1);
                let mut below = |bound: u32| ((unit() * f64::from(bound)) as u32).min(bound - 1);
                match self.targets[at].kind {
                    TargetKind::Process { .. } => _ = drawn.entry((at, 0)).or_default(),
                    TargetKind::Codeword { code, width, scrubs, .. } => {
                        let (first, scrub) = (below(code.length(width)), below(scrubs));
                        let flipped = code.neighbours(width, first, self.burst);
                        toggle(drawn.entry((at, scrub)).or_default(), flipped);
                    }
                }
            }
            let outcome = self.outcomes.outcome(self.damage(&drawn))?;
            missing += u64::from(outcome == DecisionOutcome::Missing);
            wrong += u64::from(outcome == DecisionOutcome::Wrong);
            if outcome != DecisionOutcome::Correct && found.is_none() {
                let hits = drawn.iter().map(|((at, _), bits)| self.hit(&self.targets[*at], bits));
                found = Some(Example { outcome, fraction: 0.0, hits: hits.collect() });
            }
        }
        let fraction = (missing + wrong) as f64 / self.samples as f64;
        let stratum = Stratum {
            hits,
            probability: 1.0,
            missing: Interval::sampled(missing, self.samples),
            wrong: Interval::sampled(wrong, self.samples),
            samples: self.samples,
        };
        Ok((stratum, found.map(|found| Example { fraction, ..found })))
    }

    fn damage(&self, drawn: &BTreeMap<(usize, u32), Vec<u32>>) -> Damage {
        let mut damage = Damage::new();
        for ((at, _), bits) in drawn {
            let target = &self.targets[*at];
            let effect = match target.kind {
                TargetKind::Process { .. } => CorruptionOutcome::Detected,
                TargetKind::Codeword { code, width, .. } => code.effect(width, bits),
            };
            let known = damage.entry(self.damage_index(target)).or_insert(CorruptionOutcome::None);
            *known = compose_effects(known.clone(), effect);
        }
        damage
    }
}

/// Returns all pairs of effects of two radiation hits in which at least one is not
/// `CorruptionOutcome::None`.
fn pairs_of<'s>(
    ones: &'s [Share],
    others: &'s [Share],
) -> impl Iterator<Item = (&'s Share, &'s Share)> {
    let all = ones.iter().flat_map(move |a| others.iter().map(move |b| (a, b)));
    all.filter(|(a, b)| a.effect != CorruptionOutcome::None || b.effect != CorruptionOutcome::None)
}

/// Returns the Poisson probability of `k` events for the mean `expected`.
fn poisson(expected: f64, k: u32) -> f64 {
    (1..=k).fold((-expected).exp(), |product, at| product * expected / f64::from(at))
}

/// Accumulates the probabilities of a missing and of a wrong decision, for one number of radiation
/// hits.
#[derive(Default)]
struct Tally {
    missing: f64,
    wrong: f64,
    found: Option<Example>,
}

impl Tally {
    fn add(&mut self, outcome: DecisionOutcome, fraction: f64, hits: impl FnOnce() -> Vec<Hit>) {
        match outcome {
            DecisionOutcome::Correct => return,
            DecisionOutcome::Missing => self.missing += fraction,
            DecisionOutcome::Wrong => self.wrong += fraction,
        }
        let most = self
            .found
            .as_ref()
            .map_or((DecisionOutcome::Correct, 0.0), |f| (f.outcome, f.fraction));
        if (outcome, fraction) > most {
            self.found = Some(Example { outcome, fraction, hits: hits() });
        }
    }

    fn stratum(self, hits: u32) -> (Stratum, Option<Example>) {
        let (missing, wrong) = (Interval::exact(self.missing), Interval::exact(self.wrong));
        (Stratum { hits, probability: 1.0, missing, wrong, samples: 0 }, self.found)
    }
}
