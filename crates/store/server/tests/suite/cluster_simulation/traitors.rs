//! What the simulation adds for Simplex: real signatures, gateways, and members that lie.

use std::sync::Arc;
use std::time::Duration;

use quorate_kernel::{Group, Process};
use quorate_protocols::log::simplex::Simplex;
use quorate_runtime::RuntimeRandomness;
use quorate_server::replication::{
    ElectionTiming, LogCommand, LogProtocol, PublicKeys, SigningKeys,
};
use quorate_server::{Traitor, TraitorStrategy};

use super::Simulated;
use super::event_loop::ClusterSimulation;
use super::sim_member::SimMember;

pub(crate) type World = ClusterSimulation<Simplex<LogCommand>>;

/// Four members and two gateways.
const GROUP: Group = Group { n: 6, f: 1 };
pub(crate) const GATEWAYS: [usize; 2] = [4, 5];

/// Returns the keys of process `me` in the group with this cluster id. p5 may act only for ann.
pub(crate) fn keys(cluster: u64, me: u16) -> Arc<SigningKeys> {
    let secrets: Vec<[u8; 32]> = (0..GROUP.n).map(|at| [at as u8; 32]).collect();
    let mut public = PublicKeys::of(cluster, &secrets, 4);
    public.gateways[1].users = Some(vec!["ann".into()]);
    SigningKeys::new(Process(me), &secrets[usize::from(me)], public).expect("they fit").into()
}

impl World {
    /// Starts a group without clients and faults. A traitor with twins gets a second machine.
    pub(crate) fn with_traitors(seed: u64, traitors: &[(u16, TraitorStrategy)]) -> Self {
        let twins = traitors.iter().filter(|(_, strategy)| *strategy == TraitorStrategy::Twins);
        let all = (0..).zip((0..GROUP.n).chain(twins.map(|(me, _)| *me)));
        let members = all.map(|(machine, me)| {
            let mut member = SimMember::new(Process(me), seed);
            let strategy = traitors.iter().find(|(who, _)| *who == me).map(|(_, it)| *it);
            let random = RuntimeRandomness::seeded(8 * seed + machine, 0);
            member.traitor = strategy.map(|strategy| Traitor::new(strategy, keys(7, me), random));
            member.keys = Some(keys(7, me));
            member
        });
        let (heartbeat, election) = (Duration::from_millis(20), Duration::from_millis(200));
        let (timing, set) =
            (ElectionTiming { heartbeat, election }, [("snapshot".into(), "8".into())]);
        let config = Simplex::configure_store("simplex", GROUP, timing, &set).expect("it fits");
        let rng = RuntimeRandomness::seeded(seed, 7);
        let mut world = Self::idle(seed, rng, GROUP, config, members.collect());
        world.start_all();
        world
    }
}

impl<L: Simulated> ClusterSimulation<L> {
    /// Returns the members that do not lie.
    pub(crate) fn correct(&self) -> impl Iterator<Item = &SimMember<L>> {
        self.members.iter().filter(|member| member.traitor.is_none())
    }

    /// Returns whether agreement is promised to this machine: it is correct, and at most f lie.
    pub(crate) fn must_agree(&self, p: Process) -> bool {
        self.members[p.index()].traitor.is_none()
            && self.correct().count() >= usize::from(self.group.n - self.group.f)
    }

    /// Returns the machine that gets what machine `from` sends to process `to`, if they are linked.
    /// p1 and p5 talk to the second copies of twins, and the others to the first.
    pub(crate) fn route(&self, from: Process, to: Process) -> Option<Process> {
        let second_copy = |p| {
            self.machines().skip(self.group.n.into()).find(|it| self.members[it.index()].me == p)
        };
        let is_second = |p: Process| [1, 5].contains(&p.0) || p.0 >= self.group.n;
        let to = second_copy(to).filter(|_| is_second(from)).unwrap_or(to);
        let is_twin = second_copy(self.members[from.index()].me).is_some();
        (!is_twin || is_second(from) == is_second(to)).then_some(to)
    }

    /// Checks that the correct members accuse none of their own.
    pub(crate) fn check_accusations(&mut self) -> Result<(), String> {
        self.tally.convicted += u64::from(self.members[0].shared.status().convicted != 0);
        let correct: u64 = self.correct().map(|member| 1 << member.me.0).sum();
        for status in self.correct().map(|member| member.shared.status()) {
            let is_expelled = status.removed && !self.dynamic_membership;
            if status.convicted & correct != 0 || status.alarmed != 0 || is_expelled {
                return Err(format!("a correct process is accused: {status:?}"));
            }
        }
        Ok(())
    }
}
