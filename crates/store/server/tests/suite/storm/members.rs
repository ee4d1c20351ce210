//! Members that come and go while everything fails that may.

use quorate_kernel::Process;
use quorate_mvcc::{Command, Member, MemberChange, Members};
use quorate_server::{Ask, Founders};
use tokio::sync::oneshot::channel;

use super::Stormy;
use super::seat::Mail;
use super::world::{Event, MS, World};

/// The number of processes that are members in the beginning.
pub(crate) const FOUNDERS: u16 = 3;
/// How few members the list may have.
const LEAST: usize = 2;

fn member(name: String) -> Member {
    Member { peers: vec![format!("http://{name}:1")], name, ..Member::default() }
}

/// The first members of a group with room for `seats`.
pub(crate) fn founders(me: Process, seats: u16) -> Founders {
    let members = (0..FOUNDERS).map(|at| member(format!("p{at}"))).collect();
    Founders { members, seats, own: (format!("{me}"), Vec::new()) }
}

impl<L: Stormy> World<L> {
    /// Somebody asks any process for another member, or to let one go or vote.
    pub(crate) fn change_members(&mut self) {
        if self.calm {
            return;
        }
        let pause = 50 * MS + self.below(400 * MS);
        self.soon(pause, Event::Members);
        let p = Process(self.below(self.group.n.into()) as u16);
        let list = self.seats[p.index()].shared.store().members().clone();
        let all: Vec<u16> = list.iter().map(|(number, _)| number).collect();
        if all.is_empty() {
            return;
        }
        let any = all[self.below(all.len() as u64) as usize];
        let change = match self.below(4) {
            0 if all.len() > LEAST => MemberChange::Remove(any),
            1 => MemberChange::Promote(any),
            _ => {
                let learner = self.below(3) == 0;
                let name = format!("new{}", self.now);
                MemberChange::Add(Member { learner, ..member(name) })
            }
        };
        self.tally.changes += 1;
        let command = Command::Members(change).encode();
        self.post(p, Mail::Ask(Ask::Propose(command, channel().0)));
    }

    /// A process that was removed has been told so, and ends for good.
    pub(crate) fn leave(&mut self, p: Process) {
        let seat = &mut self.seats[p.index()];
        if seat.node.is_some() && seat.shared.known().removed {
            seat.end(false);
            seat.refused = true;
            self.tally.left += 1;
            self.hang_up(p);
        }
    }

    /// True if a process is no member by what the leader knows: then nothing is owed to it.
    pub(crate) fn is_out(&self, p: Process) -> bool {
        let leads = |seat: &&super::seat::Seat<L>| {
            seat.node.is_some() && seat.shared.known().leader == Some(seat.me.0)
        };
        let leader = self.seats.iter().filter(leads).max_by_key(|seat| seat.shared.known().term);
        let has = |list: &Members| list.is_empty() || list.get(p.0).is_some();
        self.open && leader.is_some_and(|leader| !has(leader.shared.store().members()))
    }

    /// The processes that take part to the end.
    pub(crate) fn lasting(&self) -> Vec<Process> {
        let all = self.seats.iter().filter(|seat| !seat.refused).map(|seat| seat.me);
        all.filter(|p| !self.is_out(*p)).collect()
    }
}
