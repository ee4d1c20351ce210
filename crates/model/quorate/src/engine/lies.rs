//! How traitors lie in a run that is shown: the worst that they can do, or else plainly.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use quorate_semantics::Manner;
use quorate_simulator::Plan;
use quorate_trace::{Event, What};

use super::network::NetworkRunner;
use crate::input::written::Behaviour;

/// The number of runs that are made in search of the worst that traitors can do, and of how many
/// events.
const WORST_RUNS: u64 = 20_000;
const WORST_EVENTS: u64 = 5_000_000;

/// How plain the lies of a run are, from none to the plainest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Lies {
    /// Nobody says anything but the truth.
    None,
    /// Somebody keeps silent who should speak.
    Silence,
    /// Somebody says what is not true.
    Said,
    /// Somebody tells different things to processes that should hear the same.
    Divided,
}

/// The plainest lie of some traitors in a run.
pub(crate) fn plainest(events: &[Event], traitors: &[Process]) -> Lies {
    let mut found = Lies::None;
    // What was said, by who should have said what when.
    let mut said: BTreeMap<(u16, u16, Option<u64>, &str), &str> = BTreeMap::new();
    for event in events.iter().filter(|event| traitors.contains(&Process(event.process))) {
        let (honest, message) = match &event.what {
            What::Unsent { cause, .. } if cause == "silence" => {
                found = found.max(Lies::Silence);
                continue;
            }
            What::Send { message, should, .. } => (should.as_ref().unwrap_or(message), message),
            _ => continue,
        };
        if honest != message {
            found = found.max(Lies::Said);
        }
        let place = (event.process, event.round, event.at, honest.as_str());
        if said.insert(place, message).is_some_and(|other| other != message) {
            found = Lies::Divided;
        }
    }
    found
}

/// How a traitor that is to be shown may lie, the plainest first: its manner, and the seed of what
/// it draws.
pub(crate) fn manners(seed: u64) -> impl Iterator<Item = (Manner, u64)> {
    let drawn = (seed..seed.saturating_add(DRAWN)).map(|seed| (Manner::Random, seed));
    let others = [(Manner::Flip, seed), (Manner::Silent, seed)];
    [(Manner::Equivocate, seed)].into_iter().chain(drawn).chain(others)
}

/// The number of runs that are made in which traitors draw their words, in search of a plain lie.
const DRAWN: u64 = 32;

/// What is said of traitors that lie in some manner, since nothing that they can say does harm.
pub(crate) fn manner_text(manner: Manner, who: &str, lies: Lies) -> String {
    match (lies, manner) {
        (Lies::None, _) => format!("{who} has nothing to say but the truth."),
        (_, Manner::Equivocate) => "The run shown is an example.".into(),
        (_, Manner::Random) => "The run shown is an example with random lies.".into(),
        (_, Manner::Flip) => "The run shown is an example with flipped bits.".into(),
        (_, Manner::Silent) => "The run shown is an example with silence.".into(),
    }
}

impl NetworkRunner<'_> {
    /// The worst that traitors can do, where that was asked for: the simplest of the runs found
    /// that break something, or else one in which they lie plainly; and what is to be said of it.
    pub(crate) fn worst(&self, plan: Plan) -> (Plan, Vec<String>) {
        let left = |behaviour: &Behaviour| *behaviour == Behaviour::Worst;
        let worst = self.experiment.traitors.iter().filter(|(_, how)| left(how));
        let worst: Vec<Process> = worst.map(|(who, _)| *who).collect();
        if worst.is_empty() {
            return (plan, Vec::new());
        }
        let names: Vec<String> = worst.iter().map(|who| who.to_string()).collect();
        let who = names.join(" and ");
        let Some((seed, drawn, broken)) = self.harmful() else {
            let (plan, how) = self.lie_plainly(plan, &worst, &who);
            let why = format!(
                "The worst that {who} can do was searched for, and no run broke a requirement."
            );
            return (plan, vec![format!("{why} {how}")]);
        };
        let name = self.demands[broken].name;
        let (simplest, _) = self.minimised(&drawn, broken);
        let note = format!(
            "The worst that {who} can do was searched for: the run of seed {seed} \
             breaks {name}."
        );
        (simplest, vec![note])
    }

    /// The first run found in which something breaks: its seed, its plan, and what. What is
    /// promised counts before what is not.
    fn harmful(&self) -> Option<(u64, Plan, usize)> {
        let runner = self.place.runner();
        let (mut left, mut harmless) = (WORST_EVENTS, None);
        for seed in 1..=WORST_RUNS {
            if left == 0 {
                break;
            }
            let drawn = runner.plan(seed);
            let judged = runner.run(&drawn, left);
            left = left.saturating_sub(judged.outcome.events + 1);
            let mut broken = judged.breaches.iter().map(|(place, _)| *place);
            if let Some(place) = broken.clone().find(|place| self.demands[*place].promised) {
                return Some((seed, drawn, place));
            }
            harmless = harmless.or_else(|| broken.next().map(|place| (seed, drawn, place)));
        }
        harmless
    }

    /// Lets traitors lie where no lie does harm: as plainly as in any of the runs tried.
    fn lie_plainly(&self, plan: Plan, worst: &[Process], who: &str) -> (Plan, String) {
        let mut best: Option<(Lies, Manner, Plan)> = None;
        for (manner, seed) in manners(plan.seed) {
            let mut lying = Plan { seed, ..plan.clone() };
            for (process, how) in &mut lying.traitors {
                if worst.contains(process) {
                    *how = manner;
                }
            }
            let events = self.recorded(&lying).events;
            let found = events.map_or(Lies::Divided, |events| plainest(&events, worst));
            if best.as_ref().is_none_or(|(known, ..)| found > *known) {
                best = Some((found, manner, lying));
            }
            if found == Lies::Divided {
                break;
            }
        }
        let text = |(found, manner, _): &(Lies, Manner, Plan)| manner_text(*manner, who, *found);
        let how = best.as_ref().map(text).unwrap_or_default();
        (best.map_or(plan, |(_, _, lying)| lying), how)
    }
}
