//! Benchmarks the simulator with a protocol's concrete types against the type-erased version.
#![allow(clippy::print_stdout)]

use std::time::Instant;

use quorate_catalogue::{ConfiguredProtocol, entry};
use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{Domain, Faults, Group, Links, Mutation, Process, Setup, Timing, Value};
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{
    EVENTS_MAX, FaultPlanGenerator, ProtocolInstance, ScriptedFaults, SimulationRunner, Workload,
};

struct BinaryProposalWorkload(Box<dyn ConfiguredProtocol>, Group);

impl Workload<AnyProtocol> for BinaryProposalWorkload {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        self.1.processes().map(|p| Some(Value((seed >> (p.0 % 40)) as u16 & 1))).collect()
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyData)> {
        let setup = Setup::of(self.1, Domain::BINARY);
        let all = self.0.requests(&setup, inputs).into_iter();
        all.map(|one| (one.at_ticks, one.process, one.input)).collect()
    }
}

fn main() {
    for (name, n, f, faults, timing) in [
        ("paxos", 3, 1, Faults::Crash, Timing::Partial),
        ("raft", 3, 1, Faults::Crash, Timing::Partial),
        ("mmr", 4, 1, Faults::Byzantine, Timing::Asynchronous),
        ("ben-or", 3, 1, Faults::Crash, Timing::Asynchronous),
        ("flood-set", 4, 1, Faults::Crash, Timing::Synchronous),
        ("phase-king", 5, 1, Faults::Byzantine, Timing::Synchronous),
    ] {
        let group = Group { n, f };
        let one = entry(name).expect("it is listed").code.clone();
        let protocol = (one.configure)(&Setup::of(group, Domain::BINARY)).expect("it fits");
        let conditions = SystemModel::of(group, timing, Links::Reliable, faults);
        let swarm = FaultPlanGenerator {
            group,
            model: conditions,
            traitors: None,
            late_requests: !protocol.needs_simultaneous_start(),
            recovery_ticks: protocol.recovery_ticks(group),
            scripted: ScriptedFaults::default(),
        };
        let instance = ProtocolInstance::<AnyProtocol, BinaryProposalWorkload> {
            group,
            config: protocol.config().clone(),
            requirements: Vec::new(),
            deadline_ticks: protocol.deadline_ticks(group),
            plan_generator: swarm,
            workload: BinaryProposalWorkload(protocol, group),
            mutation: Mutation::None,
        };
        let typed = (one.runner)(instance.as_dyn());
        let measure = |runner: &dyn SimulationRunner| {
            let started = Instant::now();
            let mut events = 0;
            for seed in 1..=5_000 {
                events += runner.run(&runner.plan(seed), EVENTS_MAX).outcome.events;
            }
            (started.elapsed().as_secs_f64(), events)
        };
        for _ in 0..2 {
            let ((with, events), (without, same)) = (measure(&*typed), measure(&instance));
            assert_eq!(events, same, "{name}");
            let ns = |s: f64| s * 1e9 / events as f64;
            println!(
                "{name}: {events} events, {:.0} ns each with types, {:.0} without: {:.2}",
                ns(with),
                ns(without),
                without / with
            );
        }
    }
}
