//! The probability that upsets break an execution, by their number in it.
//!
//! The number of hits in one execution has the distribution of Poisson. The probability of a
//! failure is the sum, over all numbers k, of the probability of k hits times that of a failure
//! after k. The second factor is exact for one hit, and for two where that is possible; for more it
//! is estimated from samples. So even a probability of 1e-9 needs few runs. This is stratified
//! sampling (Cochran, "Sampling Techniques", 1977, chapter 5).

use std::cell::RefCell;
use std::collections::BTreeMap;

use quorate_semantics::{Effect, Protection};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::execution::{Hit, Outcome};
use super::interval::Interval;
use super::outcomes::{Damage, Outcomes};
use super::targets::{Radiation, Share, Shares, Target, What, one_after_another, targets, toggle};
use quorate_cli::failure::Failure;

/// The most hits, and pairs of hits, that are looked at one by one.
const PAIRS_MAX: usize = 40_000;
/// The longest codeword of which every pair of bits is tried.
const LENGTH_MAX: u32 = 300;
/// The largest number of hits for which samples are drawn.
const HITS_MAX: u32 = 40;

/// The probabilities of failures after a number of hits.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Stratum {
    /// The number of hits; in the last stratum, the least.
    pub(crate) hits: u32,
    /// The probability of so many in one execution.
    pub(crate) probability: f64,
    /// The probability that somebody never decides then.
    pub(crate) missing: Interval,
    /// The probability that somebody decides wrongly then.
    pub(crate) wrong: Interval,
    /// The number of samples from which this was estimated; 0 if every case was looked at.
    pub(crate) samples: u64,
}

/// A failure that was found, and how much of its stratum it is.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Found {
    pub(crate) outcome: Outcome,
    pub(crate) part: f64,
    pub(crate) hits: Vec<Hit>,
}

/// An execution with a protection, under radiation.
pub(crate) struct Estimator<'e> {
    outcomes: &'e Outcomes<'e>,
    targets: Vec<Target>,
    burst: u32,
    /// The expected number of hits in one execution.
    pub(crate) rate: f64,
    shares: RefCell<Shares>,
    samples: u64,
    seed: u64,
}

impl<'e> Estimator<'e> {
    pub(crate) fn new(
        outcomes: &'e Outcomes<'e>,
        protection: Protection,
        radiation: &Radiation,
        (samples, seed): (u64, u64),
    ) -> Self {
        let targets = targets(outcomes.execution, protection, radiation);
        let rate = targets.iter().map(|target| target.rate).sum();
        let (burst, shares) = (radiation.burst, RefCell::default());
        Self { outcomes, targets, burst, rate, shares, samples, seed }
    }

    /// The strata up to where the probability of more hits is below `negligible`, and the failure
    /// that is most likely.
    pub(crate) fn strata(&self, negligible: f64) -> Result<(Vec<Stratum>, Option<Found>), Failure> {
        let (mut strata, mut worst) = (Vec::new(), None::<(f64, Found)>);
        // Where it costs little, two hits are looked at even if they cannot reach the target.
        let always = if self.targets.len() <= 80 && self.harmful() <= 80 { 2 } else { 1 };
        for hits in 1.. {
            let left = self.at_least(hits);
            if hits > always && (left < negligible || hits > HITS_MAX) {
                let anything = Interval::up_to(1.0);
                let (missing, wrong, samples) = (anything, anything, 0);
                strata.push(Stratum { hits, probability: left, missing, wrong, samples });
                break;
            }
            let probability = poisson(self.rate, hits);
            let (stratum, found) = match hits {
                1 if self.harmful() <= PAIRS_MAX => self.single()?,
                2 if self.can_list_pairs() => self.pairs()?,
                _ => self.sampled(hits)?,
            };
            strata.push(Stratum { probability, ..stratum });
            if let Some(found) = found {
                let weight = probability * found.part;
                if worst.as_ref().is_none_or(|(most, _)| weight > *most) {
                    worst = Some((weight, found));
                }
            }
        }
        Ok((strata, worst.map(|(_, found)| found)))
    }

    /// The probability of so many hits or more.
    fn at_least(&self, hits: u32) -> f64 {
        // Each of the two sums is precise where its terms fall.
        if self.rate > f64::from(hits) {
            return 1.0 - (0..hits).map(|k| poisson(self.rate, k)).sum::<f64>();
        }
        let more = (hits..hits + 200).map(|k| poisson(self.rate, k));
        more.sum::<f64>().min(1.0)
    }

    /// The effects of one hit.
    fn shares(&self, target: &Target) -> Vec<Share> {
        match target.what {
            What::Process { .. } => {
                vec![Share { effect: Effect::Detected, part: 1.0, bits: Vec::new() }]
            }
            What::Codeword { code, width, .. } => {
                self.shares.borrow_mut().of(code, width, self.burst, 1).to_vec()
            }
        }
    }

    /// The effects of two hits of the same target.
    fn double_shares(&self, target: &Target) -> Vec<Share> {
        let What::Codeword { code, width, scrubs, .. } = target.what else {
            return self.shares(target);
        };
        let together = self.shares.borrow_mut().of(code, width, self.burst, 2);
        let same = 1.0 / f64::from(scrubs);
        let mut all: Vec<Share> =
            together.iter().map(|one| Share { part: one.part * same, ..one.clone() }).collect();
        if scrubs > 1 {
            let single = self.shares(target);
            for (one, other) in single.iter().flat_map(|a| single.iter().map(move |b| (a, b))) {
                let effect = one_after_another(one.effect.clone(), other.effect.clone());
                // The pattern that does the same at once.
                let bits = match &effect {
                    Effect::Unnoticed(wrong) => code.change(width, wrong),
                    _ => one.bits.clone(),
                };
                all.push(Share { effect, part: one.part * other.part * (1.0 - same), bits });
            }
        }
        all
    }

    fn number(&self, target: &Target) -> usize {
        match target.what {
            What::Codeword { datum, .. } => datum,
            What::Process { process, moment } => self.outcomes.number_of(process, moment),
        }
    }

    fn hit(&self, target: &Target, bits: &[u32]) -> Hit {
        match target.what {
            What::Codeword { datum, .. } => Hit::Flips { datum, bits: bits.to_vec() },
            What::Process { process, moment } => Hit::LatchUp { process, moment },
        }
    }

    /// One hit: every bit of everything.
    pub(crate) fn single(&self) -> Result<(Stratum, Option<Found>), Failure> {
        let mut sum = Sum::default();
        for target in &self.targets {
            for share in self.shares(target) {
                let damage = Damage::from([(self.number(target), share.effect.clone())]);
                let part = target.rate / self.rate * share.part;
                let outcome = self.outcomes.of(damage)?;
                sum.add(outcome, part, || vec![self.hit(target, &share.bits)]);
            }
        }
        Ok(sum.stratum(1))
    }

    /// The number of different effects that one hit can have.
    fn harmful(&self) -> usize {
        let harmful = |target: &Target| {
            self.shares(target).iter().filter(|share| share.effect != Effect::None).count()
        };
        self.targets.iter().map(harmful).sum()
    }

    /// True if pairs of hits are few enough to be looked at one by one.
    pub(crate) fn can_list_pairs(&self) -> bool {
        let all = self.harmful();
        let short = |target: &Target| match target.what {
            What::Codeword { code, width, .. } => code.length(width) <= LENGTH_MAX,
            What::Process { .. } => true,
        };
        all * all / 2 <= PAIRS_MAX && self.targets.iter().all(short)
    }

    /// Two hits: every pair.
    pub(crate) fn pairs(&self) -> Result<(Stratum, Option<Found>), Failure> {
        let mut sum = Sum::default();
        for (at, one) in self.targets.iter().enumerate() {
            let part = one.rate / self.rate;
            for share in self.double_shares(one) {
                let damage = Damage::from([(self.number(one), share.effect.clone())]);
                let outcome = self.outcomes.of(damage)?;
                sum.add(outcome, part * part * share.part, || vec![self.hit(one, &share.bits)]);
            }
            let shares = self.shares(one);
            for other in &self.targets[at + 1..] {
                let both = 2.0 * part * other.rate / self.rate;
                for (a, b) in pairs_of(&shares, &self.shares(other)) {
                    let damage = Damage::from([
                        (self.number(one), a.effect.clone()),
                        (self.number(other), b.effect.clone()),
                    ]);
                    let outcome = self.outcomes.of(damage)?;
                    sum.add(outcome, both * a.part * b.part, || {
                        vec![self.hit(one, &a.bits), self.hit(other, &b.bits)]
                    });
                }
            }
        }
        Ok(sum.stratum(2))
    }

    /// So many hits, drawn at random.
    pub(crate) fn sampled(&self, hits: u32) -> Result<(Stratum, Option<Found>), Failure> {
        let mut random = Pcg64Mcg::seed_from_u64(self.seed ^ u64::from(hits) << 32);
        let mut unit = move || (random.next_u64() >> 11) as f64 / (1u64 << 53) as f64;
        let mut until = Vec::with_capacity(self.targets.len());
        self.targets.iter().fold(0.0, |sum, target| {
            until.push(sum + target.rate);
            sum + target.rate
        });
        let (mut missing, mut wrong, mut found) = (0, 0, None);
        for _ in 0..self.samples {
            // The flipped bits by target and by the time between two scrubs.
            let mut drawn: BTreeMap<(usize, u32), Vec<u32>> = BTreeMap::new();
            for _ in 0..hits {
                let place = unit() * self.rate;
                let at = until.partition_point(|end| *end <= place).min(until.len() - 1);
                let mut below = |bound: u32| ((unit() * f64::from(bound)) as u32).min(bound - 1);
                match self.targets[at].what {
                    What::Process { .. } => _ = drawn.entry((at, 0)).or_default(),
                    What::Codeword { code, width, scrubs, .. } => {
                        let (first, scrub) = (below(code.length(width)), below(scrubs));
                        let flipped = code.neighbours(width, first, self.burst);
                        toggle(drawn.entry((at, scrub)).or_default(), flipped);
                    }
                }
            }
            let outcome = self.outcomes.of(self.damage(&drawn))?;
            missing += u64::from(outcome == Outcome::Missing);
            wrong += u64::from(outcome == Outcome::Wrong);
            if outcome != Outcome::Right && found.is_none() {
                let hits = drawn.iter().map(|((at, _), bits)| self.hit(&self.targets[*at], bits));
                found = Some(Found { outcome, part: 0.0, hits: hits.collect() });
            }
        }
        let part = (missing + wrong) as f64 / self.samples as f64;
        let stratum = Stratum {
            hits,
            probability: 1.0,
            missing: Interval::sampled(missing, self.samples),
            wrong: Interval::sampled(wrong, self.samples),
            samples: self.samples,
        };
        Ok((stratum, found.map(|found| Found { part, ..found })))
    }

    fn damage(&self, drawn: &BTreeMap<(usize, u32), Vec<u32>>) -> Damage {
        let mut damage = Damage::new();
        for ((at, _), bits) in drawn {
            let target = &self.targets[*at];
            let effect = match target.what {
                What::Process { .. } => Effect::Detected,
                What::Codeword { code, width, .. } => code.effect(width, bits),
            };
            let known = damage.entry(self.number(target)).or_insert(Effect::None);
            *known = one_after_another(known.clone(), effect);
        }
        damage
    }
}

/// Every pair of effects of which one at least does anything.
fn pairs_of<'s>(
    ones: &'s [Share],
    others: &'s [Share],
) -> impl Iterator<Item = (&'s Share, &'s Share)> {
    let all = ones.iter().flat_map(move |a| others.iter().map(move |b| (a, b)));
    all.filter(|(a, b)| a.effect != Effect::None || b.effect != Effect::None)
}

/// The probability of k events where this many are expected (Poisson).
fn poisson(expected: f64, k: u32) -> f64 {
    (1..=k).fold((-expected).exp(), |product, at| product * expected / f64::from(at))
}

/// The parts of a stratum that fail.
#[derive(Default)]
struct Sum {
    missing: f64,
    wrong: f64,
    found: Option<Found>,
}

impl Sum {
    fn add(&mut self, outcome: Outcome, part: f64, hits: impl FnOnce() -> Vec<Hit>) {
        match outcome {
            Outcome::Right => return,
            Outcome::Missing => self.missing += part,
            Outcome::Wrong => self.wrong += part,
        }
        let most = self.found.as_ref().map_or((Outcome::Right, 0.0), |f| (f.outcome, f.part));
        if (outcome, part) > most {
            self.found = Some(Found { outcome, part, hits: hits() });
        }
    }

    fn stratum(self, hits: u32) -> (Stratum, Option<Found>) {
        let (missing, wrong) = (Interval::exact(self.missing), Interval::exact(self.wrong));
        (Stratum { hits, probability: 1.0, missing, wrong, samples: 0 }, self.found)
    }
}
