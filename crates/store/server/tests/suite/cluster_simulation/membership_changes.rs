//! Random membership changes during the simulation.

use quorate_kernel::Process;
use quorate_mvcc::{Command, Member, MemberChange, Members};
use quorate_server::{InitialMembers, KvRequest};
use tokio::sync::oneshot::channel;

use super::Simulated;
use super::event_loop::{ClusterSimulation, MS, SimEvent};
use super::sim_member::MemberInput;

/// The number of members with which a cluster starts in runs with membership changes.
pub(crate) const INITIAL_MEMBERS: u16 = 3;
/// The cluster size at or below which the simulation requests no more removals.
const MEMBERS_MIN: usize = 2;

fn member(name: String) -> Member {
    Member { peers: vec![format!("http://{name}:1")], name, ..Member::default() }
}

/// Returns the initial members of a group with `slots` member slots.
pub(crate) fn initial_members(me: Process, slots: u16) -> InitialMembers {
    let members = (0..INITIAL_MEMBERS).map(|at| member(format!("p{at}"))).collect();
    InitialMembers { members, slots, own: (format!("{me}"), Vec::new()) }
}

impl<L: Simulated> ClusterSimulation<L> {
    /// Asks a random process to add, remove or promote a member.
    pub(crate) fn change_members(&mut self) {
        if self.after_gst {
            return;
        }
        let pause = 50 * MS + self.random_below(400 * MS);
        self.schedule(pause, SimEvent::Members);
        let p = Process(self.random_below(self.group.n.into()) as u16);
        let list = self.members[p.index()].shared.store().members().clone();
        let all: Vec<u16> = list.iter().map(|(number, _)| number).collect();
        if all.is_empty() {
            return;
        }
        let any = all[self.random_below(all.len() as u64) as usize];
        let change = match self.random_below(4) {
            0 if all.len() > MEMBERS_MIN => MemberChange::Remove(any),
            1 => MemberChange::Promote(any),
            _ => {
                let learner = self.random_below(3) == 0;
                let name = format!("new{}", self.now);
                MemberChange::Add(Member { learner, ..member(name) })
            }
        };
        self.tally.changes += 1;
        let command = Command::Members(change).encode();
        let (to, answer) = channel();
        self.post(p, MemberInput::Request(KvRequest::Propose(command, u64::MAX, to)));
        self.unread_answers.push(answer);
    }

    /// Stops `p` permanently if it has learnt of its removal.
    pub(crate) fn leave(&mut self, p: Process) {
        let node = &mut self.members[p.index()];
        if node.node.is_some() && node.shared.status().removed {
            node.end(false);
            node.refused = true;
            self.tally.left += 1;
            self.disconnect_clients(p);
        }
    }

    /// Returns whether `p` is missing from the leader's member list, and so is exempt from the
    /// final checks. Returns false if there is no leader or the run has no membership changes.
    pub(crate) fn is_removed(&self, p: Process) -> bool {
        let leads = |node: &&super::sim_member::SimMember<L>| {
            node.node.is_some() && node.shared.status().leader == Some(node.me.0)
        };
        let leader = self.members.iter().filter(leads).max_by_key(|node| node.shared.status().term);
        let has = |list: &Members| list.is_empty() || list.get(p.0).is_some();
        self.dynamic_membership
            && leader.is_some_and(|leader| !has(leader.shared.store().members()))
    }

    /// Returns the correct members that are neither removed nor permanently down.
    pub(crate) fn remaining(&self) -> Vec<Process> {
        let all = self.correct().filter(|node| !node.refused).map(|node| node.me);
        all.filter(|p| !self.is_removed(*p)).collect()
    }
}
