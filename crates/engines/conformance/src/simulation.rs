//! Configures a message-passing protocol for the simulator, and checks its requirements in many
//! seeded runs.

use std::collections::BTreeMap;

use quorate_catalogue::{ConfiguredProtocol, ProtocolFactories, entry};
use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{
    Claim, Domain, Faults, Group, Links, Mutation, Process, Protocol, Request, Setup, Timing,
    Value, WeakerAssumption,
};
use quorate_protocols::ProtocolDescriptor;
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{
    EVENTS_MAX, FaultPlanGenerator, ScriptedFaults, SeedSweep, SimulationRunner, SweepProgress,
    SweepResult, Workload,
};

/// The number of simulated runs between two checks of the limit on the total number of events.
const BATCH_RUNS: u64 = 20;

/// A protocol configured for a group and a system model.
pub type ProtocolTestInstance =
    quorate_simulator::ProtocolInstance<AnyProtocol, BinaryProposalWorkload>;

/// A workload with fixed inputs or, by default, pseudo-random binary ones. About one run in four
/// forces the latter to be unanimous.
pub struct BinaryProposalWorkload {
    /// The protocol's metadata from the catalogue: its name, system model, rules and claims.
    pub descriptor: ProtocolDescriptor,
    /// The configured protocol, which turns proposed values into client requests.
    pub protocol: Box<dyn ConfiguredProtocol>,
    settings: Vec<(String, String)>,
    group: Group,
    domain: Domain,
    delay_ticks: u64,
    /// Additional requests as `(time in ticks, process, value)`.
    pub extra_requests: Vec<(u64, Process, Value)>,
    /// The inputs of every run, or `None` to derive them from the seed.
    pub fixed_inputs: Option<Vec<Option<Value>>>,
}

fn setup(group: Group, domain: Domain, settings: &[(String, String)], delay_ticks: u64) -> Setup {
    Setup { settings: settings.to_vec(), delay_ticks, ..Setup::of(group, domain) }
}

impl Workload<AnyProtocol> for BinaryProposalWorkload {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        if let Some(fixed_inputs) = &self.fixed_inputs {
            return fixed_inputs.clone();
        }
        let mixed = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(23);
        let proposes = |p: Process| !self.descriptor.one_input || p == Process(0);
        let same = mixed.is_multiple_of(4);
        let value = |p: Process| Value((mixed >> (8 + if same { 0 } else { p.0 % 40 })) as u16 & 1);
        self.group.processes().map(|p| proposes(p).then(|| value(p))).collect()
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyData)> {
        let setup = setup(self.group, self.domain, &self.settings, self.delay_ticks);
        let made = |inputs: &[Option<Value>]| self.protocol.requests(&setup, inputs);
        let mut all = made(inputs);
        // Do not repeat the requests that are made regardless of the inputs.
        let unconditional = made(&vec![None; self.group.size()]);
        for (at, process, value) in &self.extra_requests {
            let input_of = |p: Process| (p == *process).then_some(*value);
            let alone: Vec<Option<Value>> = self.group.processes().map(input_of).collect();
            let later = made(&alone).into_iter().filter(|one| !unconditional.contains(one));
            all.extend(later.map(|one| Request { at_ticks: at + one.at_ticks, ..one }));
        }
        all.into_iter().map(|one| (one.at_ticks, one.process, one.input)).collect()
    }
}

/// Returns the functions that configure and simulate a protocol in the catalogue.
fn factories_of(descriptor: &ProtocolDescriptor) -> Result<ProtocolFactories, String> {
    let known = entry(descriptor.name).map(|entry| entry.code.clone());
    known.ok_or_else(|| format!("the catalogue has no code for {}", descriptor.name))
}

/// Configures a protocol to be checked against the named requirements.
///
/// # Errors
/// Fails if the protocol rejects the group or the settings.
pub fn instance(
    descriptor: &ProtocolDescriptor,
    group: Group,
    conditions: SystemModel,
    settings: &[(String, String)],
    names: &[&str],
) -> Result<ProtocolTestInstance, String> {
    instance_over(Domain::BINARY, descriptor, group, conditions, settings, names)
}

/// Configures a protocol as [`instance`] does, for any value domain. Generated inputs are still
/// binary.
pub(crate) fn instance_over(
    domain: Domain,
    descriptor: &ProtocolDescriptor,
    group: Group,
    conditions: SystemModel,
    settings: &[(String, String)],
    names: &[&str],
) -> Result<ProtocolTestInstance, String> {
    let delay_ticks = conditions.delay_ticks;
    let protocol =
        (factories_of(descriptor)?.configure)(&setup(group, domain, settings, delay_ticks))?;
    let config = protocol.config().clone();
    let known = AnyProtocol::requirements(&config).into_iter();
    let requirements = known.filter(|one| names.contains(&one.name)).collect();
    let swarm = FaultPlanGenerator {
        group,
        model: conditions,
        traitors: None,
        late_requests: !protocol.needs_simultaneous_start(),
        recovery_ticks: protocol.recovery_ticks(group),
        scripted: ScriptedFaults::default(),
    };
    let deadline_ticks = protocol.deadline_ticks(group);
    let (descriptor, settings) = (descriptor.clone(), settings.to_vec());
    let (extra_requests, fixed_inputs) = (Vec::new(), None);
    let workload = BinaryProposalWorkload {
        descriptor,
        protocol,
        settings,
        group,
        domain,
        delay_ticks,
        extra_requests,
        fixed_inputs,
    };
    Ok(ProtocolTestInstance {
        group,
        config,
        requirements,
        deadline_ticks,
        plan_generator: swarm,
        workload,
        mutation: Mutation::None,
    })
}

/// Returns a runner that simulates many seeded runs of a configured protocol.
pub fn runner(instance: &ProtocolTestInstance) -> Result<Box<dyn SimulationRunner + '_>, String> {
    Ok((factories_of(&instance.workload.descriptor)?.runner)(instance.as_dyn()))
}

/// Simulates up to `runs` seeded runs. Stops at the first violation or determinism error, or after
/// the batch in which the runs reach a total of `events_max` events.
pub fn sweep(
    instance: &ProtocolTestInstance,
    runs: u64,
    events_max: u64,
    check_determinism: bool,
) -> SweepResult {
    let runner = runner(instance).expect("the protocol was set up from the catalogue");
    let names: Vec<&'static str> = instance.requirements.iter().map(|one| one.name).collect();
    let progress = SweepProgress::default();
    let part = |from: u64| SeedSweep {
        runner: &*runner,
        requirements: &names,
        unpromised: &[],
        seeds: (from, (from + BATCH_RUNS).min(1 + runs)),
        threads: 1,
        keep_going: false,
        check_determinism,
        events_max: EVENTS_MAX,
        until: None,
        progress: &progress,
    };
    let mut result = part(1).run();
    while result.failure.is_none()
        && result.determinism_error.is_none()
        && result.next_seed <= runs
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
pub fn weakest_model(claim: &Claim, group: Group) -> SystemModel {
    let mut conditions = SystemModel::of(group, claim.timing, claim.links, claim.faults);
    conditions.restarts = claim.restarts;
    conditions
}

/// Returns the system model of a protocol's claimed guarantee with one assumption weakened.
pub fn model_beyond(claim: &Claim, group: Group, weaker: WeakerAssumption) -> SystemModel {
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
pub fn groups_within(claim: &Claim) -> Vec<Group> {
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
