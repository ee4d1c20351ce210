//! The simulation's nemesis: chooses and injects network, process and disk faults.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_server::KvRequest;
use quorate_wal::memory::DiskFault;
use tokio::sync::oneshot::channel;

use super::Simulated;
use super::event_loop::{ClusterSimulation, MS, SimEvent};
use super::sim_member::{DiskDamage, MemberInput};

/// The fault rates and current partitions of the simulated network.
pub(crate) struct NetworkFaultModel {
    /// The number of messages per thousand that are lost; the next two fields are the same rates
    /// for duplicated and delayed messages.
    loss: u64,
    duplicate: u64,
    slow: u64,
    /// The maximum time between two injected faults, in ticks.
    fault_interval: u64,
    /// `cut[from][to]` is true if messages in that direction are dropped.
    pub(crate) cut: Vec<Vec<bool>>,
    /// The time of the latest arrival on each link that keeps the order of its messages.
    arrivals: BTreeMap<(Process, Process), u64>,
}

impl NetworkFaultModel {
    pub(crate) fn reliable(n: usize) -> Self {
        let (cut, arrivals) = (vec![vec![false; n]; n], BTreeMap::new());
        Self { loss: 0, duplicate: 0, slow: 0, fault_interval: 1, cut, arrivals }
    }
}

impl<L: Simulated> ClusterSimulation<L> {
    /// Draws this run's fault rates, and chooses up to f disks that may be destroyed.
    pub(crate) fn start_faults(&mut self) {
        self.link_model.loss = [0, 20, 100, 250][self.random_below(4) as usize];
        self.link_model.duplicate = [0, 50, 200][self.random_below(3) as usize];
        self.link_model.slow = [0, 50, 200][self.random_below(3) as usize];
        self.link_model.fault_interval = [20, 60, 150][self.random_below(3) as usize] * MS;
        // Beside a traitor any fault stops the group, so it needs time to work between them.
        if L::IS_BYZANTINE {
            (self.link_model.fault_interval, self.link_model.loss) =
                (200 * MS, self.link_model.loss / 3);
            self.link_model.slow /= 20;
        }
        // With membership changes, f is not known in advance. A traitor has used it up.
        let lost = if self.dynamic_membership || L::IS_BYZANTINE { 0 } else { self.group.f };
        for _ in 0..self.random_below(u64::from(lost) + 1) {
            let p = self.random_process();
            let fault = match self.random_below(7) {
                0 | 1 => DiskDamage::BitFlip,
                5 | 6 => DiskDamage::Replaced,
                2 => DiskDamage::Silent(DiskFault::LostWrite),
                3 => DiskDamage::Silent(DiskFault::Misdirected(1 + self.random_below(4))),
                _ => DiskDamage::Silent(DiskFault::IgnoredSync),
            };
            self.members[p.index()].damage = Some(fault);
        }
        let first = self.random_below(self.link_model.fault_interval);
        self.schedule(first, SimEvent::InjectFault);
    }

    fn random_process(&mut self) -> Process {
        Process(self.random_below(self.members.len() as u64) as u16)
    }

    /// Sends a message, which may be lost, duplicated or delayed.
    pub(crate) fn send(&mut self, from: Process, to: Process, bytes: &Bytes) {
        let Some(to) = self.route(from, to) else { return };
        // These are the tags of a group with traitors, a transfer and a part.
        let message = quorate_runtime::Envelope::read(bytes).filter(|message| !message.is_protocol);
        self.tally.parts +=
            u64::from(message.is_some_and(|one| one.payload.starts_with(&[4, 2, 3])));
        let NetworkFaultModel { loss, duplicate, slow, .. } = self.link_model;
        if self.link_model.cut[from.index()][to.index()] || self.random_below(1_000) < loss {
            self.tally.lost += 1;
            return;
        }
        let twice = self.random_below(1_000) < duplicate;
        self.tally.doubled += u64::from(twice);
        for _ in 0..=u64::from(twice) {
            let late = if self.random_below(1_000) < slow { self.random_below(80 * MS) } else { 0 };
            let mut delay = MS / 2 + self.random_below(2 * MS) + late;
            // For Simplex and for scripts the links keep the order, as the real ones do.
            if L::IS_BYZANTINE || self.clients.is_empty() {
                let last = self.link_model.arrivals.entry((from, to)).or_default();
                *last = (self.now + delay).max(*last);
                delay = *last - self.now;
            }
            let from = self.members[from.index()].me;
            self.schedule(delay, SimEvent::Deliver { to, from, bytes: bytes.clone() });
        }
    }

    /// Injects one random fault and schedules the next.
    pub(crate) fn inject_fault(&mut self) {
        if self.after_gst {
            return;
        }
        let next = self.random_below(self.link_model.fault_interval) + 1;
        self.schedule(next, SimEvent::InjectFault);
        let p = self.random_process();
        let time = self.random_below(150 * MS);
        match self.random_below(16) {
            0 | 1 => self.crash(p),
            2..5 => self.arm(p, DiskFault::Crash),
            5 | 6 => self.arm(p, DiskFault::Fails),
            7 | 8 => {
                self.members[p.index()].disk.set_capacity(0);
                self.schedule(time, SimEvent::FreeDisk(p));
            }
            9 | 10 => {
                let until = self.now + time;
                let member = &mut self.members[p.index()];
                member.paused_until = member.paused_until.max(until);
                self.tally.pauses += 1;
            }
            11..13 => self.partition(2 * time),
            13 if L::IS_BYZANTINE => self.machines().for_each(|p| self.crash(p)),
            13 => self.step_down_and_stop(p),
            _ => self.inject_silent_fault(p),
        }
    }

    /// Crashes the machine of member `p` between two disk operations, if it is up and may crash.
    fn crash(&mut self, p: Process) {
        let member = &self.members[p.index()];
        if member.node.is_some() && member.may_crash() {
            self.tally.crashes += 1;
            self.end(p, true);
        }
    }

    fn arm(&mut self, p: Process, fault: DiskFault) {
        let operation = 1 + self.random_below(10);
        let member = &mut self.members[p.index()];
        if member.node.is_some() && member.is_healthy() {
            member.arm(operation, fault);
        }
    }

    fn inject_silent_fault(&mut self, p: Process) {
        let operation = 1 + self.random_below(10);
        let member = &mut self.members[p.index()];
        if let Some(DiskDamage::Silent(fault)) = member.damage
            && member.node.is_some()
            && member.is_healthy()
        {
            member.damage = None;
            member.arm(operation, fault);
            self.tally.silent += 1;
        }
    }

    /// If `p` is up, has no pending disk fault and believes that it leads, makes it transfer
    /// leadership and shut down.
    fn step_down_and_stop(&mut self, p: Process) {
        let member = &self.members[p.index()];
        let leads = member.shared.status().leader == Some(p.0);
        if member.node.is_some() && leads && member.is_healthy() {
            self.tally.handed_over += 1;
            self.post(p, MemberInput::Request(KvRequest::TransferLeadership(None, channel().0)));
            self.post(p, MemberInput::Stop);
        }
    }

    /// Partitions the group at random for `time` ticks, in one direction or both.
    fn partition(&mut self, time: u64) {
        self.tally.cuts += 1;
        let side = self.random_below(1 << self.members.len());
        let direction = self.random_below(4);
        for from in self.machines() {
            for to in self.machines() {
                let parts = [from, to].map(|p| side >> p.0 & 1);
                let stops = match direction {
                    0 => parts == [0, 1],
                    _ => parts[0] != parts[1],
                };
                self.link_model.cut[from.index()][to.index()] |= stops;
            }
        }
        self.schedule(time, SimEvent::Heal);
    }

    pub(crate) fn heal(&mut self) {
        self.link_model.cut.iter_mut().for_each(|row| row.fill(false));
    }

    /// Marks the global stabilisation time (GST): stops all faults, wakes every process and starts
    /// the final reads.
    pub(crate) fn reach_gst(&mut self) {
        self.after_gst = true;
        self.gst = self.now;
        // A traitor goes on lying, and must not keep writes from being acknowledged.
        self.writes_min = if L::IS_BYZANTINE { self.history.changes.len() + 20 } else { 0 };
        self.link_model = NetworkFaultModel::reliable(self.members.len());
        for p in self.machines() {
            let member = &mut self.members[p.index()];
            member.disk.set_capacity(u64::MAX);
            member.paused_until = self.now;
            if member.armed.take().is_some() {
                member.disk.restart();
            }
            self.wake_at(p, self.now);
        }
        self.start_final_reads();
        self.schedule(self.check_interval, SimEvent::Check);
    }
}
