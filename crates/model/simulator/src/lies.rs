//! The generic adversary: lies for a protocol that declares none.
//!
//! A traitor can send any message that some process sends in a sample of runs, with any value in
//! it, to anybody and at any time. That has equivocation, replay and silence, but it is not every
//! lie: a search against it proves nothing.

use std::collections::BTreeSet;

use quorate_kernel::any::{Additions, AnyMessage, AnyProtocol};
use quorate_kernel::{Domain, Process, Protocol, Renamed, Turncoat, Value, engine};

use crate::arena::Arena;
use crate::instance::{AnyInstance, Instance};
use crate::run::Runner;
use crate::simulation::Simulation;

/// The number of runs in each of the two samples.
const RUNS: u64 = 32;

/// The numbers of events after which a run is looked at. Messages that come early are simple.
const EVENTS: [u64; 4] = [0, 8, 64, 512];

/// The number of messages that are kept. Each one more multiplies the states of a search.
const LIES_MAX: usize = 48;

/// Adds to `lies` those of `sent` that it lacks, each with every value, as long as there is room.
pub fn add_lies(
    lies: &mut Vec<AnyMessage>,
    sent: impl Iterator<Item = AnyMessage>,
    domain: Domain,
) {
    let values = || domain.values().take(4);
    let rotated = |by: Value| domain.values().map(|v| Value((v.0 + by.0) % domain.size)).collect();
    let constant = |value: Value| vec![value; domain.size.into()];
    let renamings = values().map(rotated).chain(values().map(constant));
    let renamings: Vec<_> = renamings.map(|values| engine::renaming(Vec::new(), values)).collect();
    for message in sent {
        for by in &renamings {
            let mut lie = message.clone();
            lie.rename(by);
            if lies.len() < LIES_MAX && !lies.contains(&lie) {
                lies.push(lie);
            }
        }
    }
}

impl AnyInstance<'_> {
    /// The generic lies, or `None` if the protocol declares a lie for some state of the sample.
    ///
    /// The second sample has traitors that tell the lies of the first. It adds what honest
    /// processes send only because of lies.
    pub fn generic_lies(&self) -> Option<Vec<AnyMessage>> {
        let mut lies = Vec::new();
        self.sample(&mut lies, true)?;
        let additions = Additions { lies: Some(lies.clone()), ..self.config.additions().clone() };
        let lying = Instance { config: self.config.with(additions), ..self.cast() };
        lying.sample(&mut lies, false);
        Some(lies)
    }

    /// Adds what is sent in some runs; `None` if they are `honest` and have a declared lie.
    fn sample(&self, lies: &mut Vec<AnyMessage>, honest: bool) -> Option<()> {
        for (events_max, seed) in EVENTS.into_iter().flat_map(|e| (1..=RUNS).map(move |s| (e, s))) {
            let mut plan = self.plan(seed);
            if honest {
                plan.traitors.clear();
                plan.fault_events.retain(|(_, event)| event.culprit().is_none());
            }
            let sent = self.with_arena(&plan, |arena| {
                let mut run = Simulation::new(Arena { events_max, ..arena }, &plan, None, false);
                (run.plain, run.sent) = (false, Some(BTreeSet::new()));
                run.run();
                let sent: Vec<AnyMessage> = run.sent.take().into_iter().flatten().collect();
                (!(honest && declares_lies(&run, &sent))).then_some(sent)
            })?;
            add_lies(lies, sent.into_iter(), AnyProtocol::domain(&self.config));
        }
        Some(())
    }
}

/// True if some process has a declared lie for another at the end of a run.
fn declares_lies(run: &Simulation<'_, AnyProtocol>, seen: &[AnyMessage]) -> bool {
    let (group, config) = (run.arena.group, run.arena.config);
    let has_lie = |me: Process, to: Process| {
        run.nodes[to.index()].host.state().is_some_and(|state| {
            let pens = &[engine::pen(me)];
            let liar = Turncoat { me, group, config, state, last: u32::MAX, pens, seen };
            AnyProtocol::lies(liar, to, None).size() != Some(0)
        })
    };
    group.processes().any(|me| group.others(me).any(|to| has_lie(me, to)))
}
