//! The generic Byzantine adversary, for protocols that do not declare which messages a Byzantine
//! process may send.
//!
//! A traitor may send messages from a limited sample of runs, with their values substituted, to any
//! process at any time. This covers equivocation, replay and silence, but not every possible lie,
//! so even an exhaustive search against it does not give the verdict "proved".

use std::collections::BTreeSet;

use quorate_kernel::any::{AnyMessage, AnyProtocol, Instrumentation};
use quorate_kernel::{ByzantineContext, Domain, Process, Protocol, Renamed, Value, engine};

use crate::protocol_instance::{ProtocolInstance, TypeErasedInstance};
use crate::run::SimulationRunner;
use crate::run_setup::RunSetup;
use crate::simulation::Simulation;

/// The number of seeds simulated for each sample of messages, from which generic Byzantine messages
/// are derived.
const RUNS: u64 = 32;

/// The run lengths, in events, at which sent messages are collected as material for Byzantine lies.
/// Short runs come first because early messages are simple.
const EVENTS: [u64; 4] = [0, 8, 64, 512];

/// The maximum number of Byzantine messages derived from sampled runs. Each additional one
/// multiplies the state space.
const LIES_MAX: usize = 48;

/// Adds variants of the honest messages `sent`, with their values rotated or replaced, to the
/// Byzantine messages `lies`. Skips duplicates and stops at `LIES_MAX`.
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

impl TypeErasedInstance<'_> {
    /// Derives messages for Byzantine processes to send from those of sampled runs. Returns `None`
    /// if the protocol declares its own lies for some sampled state.
    ///
    /// A second sample, whose traitors send the lies of the first, adds the messages that honest
    /// processes send only in response to lies.
    pub fn generic_lies(&self) -> Option<Vec<AnyMessage>> {
        let mut lies = Vec::new();
        self.sample(&mut lies, true)?;
        let instrumentation =
            Instrumentation { lies: Some(lies.clone()), ..self.config.additions().clone() };
        let lying = ProtocolInstance { config: self.config.with(instrumentation), ..self.as_dyn() };
        lying.sample(&mut lies, false);
        Some(lies)
    }

    /// Simulates a sample of runs and adds variants of their messages to `lies`. If `honest` is
    /// set, the runs have no Byzantine process, and the result is `None` if the protocol declares
    /// its own lies.
    fn sample(&self, lies: &mut Vec<AnyMessage>, honest: bool) -> Option<()> {
        for (events_max, seed) in EVENTS.into_iter().flat_map(|e| (1..=RUNS).map(move |s| (e, s))) {
            let mut plan = self.plan(seed);
            if honest {
                plan.traitors.clear();
                plan.fault_events.retain(|(_, event)| event.culprit().is_none());
            }
            let sent = self.with_setup(&plan, |setup| {
                let mut run = Simulation::new(RunSetup { events_max, ..setup }, &plan, None, false);
                (run.fast_path, run.sent) = (false, Some(BTreeSet::new()));
                run.run();
                let sent: Vec<AnyMessage> = run.sent.take().into_iter().flatten().collect();
                (!(honest && declares_lies(&run, &sent))).then_some(sent)
            })?;
            add_lies(lies, sent.into_iter(), AnyProtocol::domain(&self.config));
        }
        Some(())
    }
}

/// Returns true if, in the final state of a run, the protocol declares a message that one process
/// could send to another as a Byzantine lie.
fn declares_lies(run: &Simulation<'_, AnyProtocol>, received: &[AnyMessage]) -> bool {
    let (group, config) = (run.setup.group, run.setup.config);
    let has_lie = |me: Process, to: Process| {
        run.nodes[to.index()].host.state().is_some_and(|state| {
            let keys = &[engine::signing_key(me)];
            let liar =
                ByzantineContext { me, group, config, state, last: u32::MAX, keys, received };
            AnyProtocol::lies(liar, to, None).size() != Some(0)
        })
    };
    group.processes().any(|me| group.others(me).any(|to| has_lie(me, to)))
}
