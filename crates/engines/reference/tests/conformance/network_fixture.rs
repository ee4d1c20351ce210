//! Configures a message-passing protocol for the simulator, and checks its requirements in many
//! seeded runs.

use std::collections::BTreeMap;
use std::ops::Deref;

use std::ops::Range;

use quorate_catalogue::{CatalogueEntry, ProposalSource, ProposalWorkload};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{
    Claim, Domain, Faults, Group, Links, Mutation, Process, Protocol, ProtocolDescriptor, Setup,
    Timing, WeakerAssumption,
};
use quorate_seeds::size;
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{
    EVENTS_MAX, FaultPlanGenerator, ProtocolInstance, ScriptedFaults, SeedSweep, SimulationRunner,
    SweepProgress, SweepResult,
};

/// A protocol configured for a group and a system model.
pub(crate) struct Fixture {
    pub(crate) entry: &'static CatalogueEntry,
    pub(crate) instance: ProtocolInstance<AnyProtocol, ProposalWorkload>,
}

impl Deref for Fixture {
    type Target = ProtocolInstance<AnyProtocol, ProposalWorkload>;

    fn deref(&self) -> &Self::Target {
        &self.instance
    }
}

/// Configures a protocol with random binary inputs, to be checked against the named requirements.
/// Fails if the protocol rejects the group or the settings.
pub(crate) fn instance(
    descriptor: &ProtocolDescriptor,
    group: Group,
    model: SystemModel,
    settings: &[(String, String)],
    names: &[&str],
) -> Result<Fixture, String> {
    let entry =
        quorate_built_in::catalogue().find(descriptor.name).expect("it is in the catalogue");
    let (settings, delay_ticks) = (settings.to_vec(), model.delay_ticks);
    let setup = Setup { settings, delay_ticks, ..Setup::of(group, Domain::BINARY) };
    let protocol = (entry.code.configure)(&setup)?;
    let known = AnyProtocol::requirements(protocol.config()).into_iter();
    let instance = ProtocolInstance {
        group,
        config: protocol.config().clone(),
        requirements: known.filter(|one| names.contains(&one.name)).collect(),
        deadline_ticks: protocol.deadline_ticks(group),
        plan_generator: FaultPlanGenerator {
            group,
            model,
            traitors: None,
            late_requests: !protocol.needs_simultaneous_start(),
            recovery_ticks: protocol.recovery_ticks(group),
            scripted: ScriptedFaults::default(),
        },
        workload: ProposalWorkload {
            protocol: protocol.into(),
            setup,
            inputs: ProposalSource::Random(descriptor.inputs_of(group, Process(0))),
            scripted_requests: Vec::new(),
        },
        mutation: Mutation::None,
        until: None,
    };
    Ok(Fixture { entry, instance })
}

/// Returns the runner that `quorate sweep` uses for this protocol.
pub(crate) fn runner(fixture: &Fixture) -> Box<dyn SimulationRunner + '_> {
    (fixture.entry.code.runner)(fixture.as_dyn())
}

/// Simulates a run for each seed. Stops at the first violation or determinism error, or after
/// the batch in which the runs reach a total of `events_max` events.
pub(crate) fn sweep(
    instance: &Fixture,
    seeds: Range<u64>,
    events_max: u64,
    check_determinism: bool,
) -> SweepResult {
    let runner = runner(instance);
    let names: Vec<&'static str> = instance.requirements.iter().map(|one| one.name).collect();
    let progress = SweepProgress::default();
    let part = |from: u64| SeedSweep {
        runner: &*runner,
        requirements: &names,
        unpromised: &[],
        seeds: (from, (from + size(2, 20)).min(seeds.end)),
        threads: 1,
        keep_going: false,
        check_determinism,
        events_max: EVENTS_MAX,
        until: None,
        progress: &progress,
    };
    let mut result = part(seeds.start).run();
    while result.failure.is_none()
        && result.determinism_error.is_none()
        && result.next_seed < seeds.end
        && result.stats.events < events_max
    {
        let next = part(result.next_seed).run();
        result.stats.merge(&next.stats);
        result = SweepResult { stats: result.stats, ..next };
    }
    result
}

/// Returns the weakest system model in which a protocol's claimed guarantee must hold, with all the
/// faults that it tolerates.
pub(crate) fn weakest_model(claim: &Claim, group: Group) -> SystemModel {
    let mut conditions = SystemModel::of(group, claim.timing, claim.links, claim.faults);
    conditions.restarts = claim.restarts;
    conditions
}

/// Returns the system model of a protocol's claimed guarantee with one assumption weakened.
pub(crate) fn model_beyond(claim: &Claim, group: Group, weaker: WeakerAssumption) -> SystemModel {
    let mut conditions = weakest_model(claim, group);
    match weaker {
        WeakerAssumption::Timing(timing) => conditions.timing = timing.max(Timing::Synchronous),
        WeakerAssumption::Links(links) => conditions.links = links.max(Links::Strong),
        WeakerAssumption::Faults(faults) => {
            let kind = if faults == Faults::None { 0 } else { group.f };
            (conditions.faults, conditions.faulty_max) = (faults, kind);
        }
        WeakerAssumption::Restarts => conditions.restarts = true,
        WeakerAssumption::LossyDisks => {
            (conditions.lossy_disks, conditions.restarts) = (true, true)
        }
    }
    conditions
}

/// Returns the small (n, f) pairs within a claimed guarantee's resilience bound: for each n from 2
/// to 5, the largest f. If all have f = 0, adds the smallest pair up to n = 8 with f = 1.
pub(crate) fn groups_within(claim: &Claim) -> Vec<Group> {
    let admits = |group: &Group| group.f < group.n && (claim.within.admits)(*group);
    let all = (1..=5).flat_map(|n| (0..n).map(move |f| Group { n, f })).filter(admits);
    let mut most: BTreeMap<u16, Group> = BTreeMap::new();
    for group in all {
        most.insert(group.n, group);
    }
    let first = (6..=8).map(|n| Group { n, f: 1 }).find(admits);
    let faulty = most.values().any(|group| group.f > 0);
    let mut groups: Vec<Group> = most.into_values().filter(|group| group.n >= 2).collect();
    groups.extend(first.filter(|_| !faulty));
    groups
}
