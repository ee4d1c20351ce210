//! What clients ask that puts nothing into the log: whether everything is here, and how long leases
//! live.

use std::time::Duration;

use quorate_etcd_api::{LeaseTime, Unavailable};
use quorate_mvcc::{Command, Member, MemberChange, Quota};
use quorate_problems::Call;
use quorate_replication::{Item, Log};
use quorate_runtime::Backlog;
use tokio::sync::oneshot::Sender;

use super::sealed::PARTS;
use super::waiting::{Held, Reader, Waiting};
use super::{Founders, Kv};

/// The number of reads that may wait until it is known where to read.
const READS: usize = 1 << 15;

impl<L: Log> Kv<L> {
    pub(super) fn barrier(&mut self, to: Reader) -> Option<Call<Item>> {
        if !L::READS {
            return self.write(&[], Waiting::Barrier(to));
        }
        if self.reads.len() >= READS {
            // Those who do not wait any more make room.
            self.reads.retain(|(_, to)| !to.is_closed());
            if self.reads.len() >= READS {
                to.refuse(Unavailable::TooManyRequests);
                return None;
            }
        }
        // Where to read is found out only by messages that leave after the next commit.
        let asks = !self.fresh;
        if asks {
            (self.asked, self.fresh) = (self.asked + 1, true);
        }
        self.reads.push_back((self.asked, to));
        asks.then_some(Call::Read)
    }

    /// A client of this process asks for a lease: the leader counts its time.
    pub(super) fn ask_lease(
        &mut self,
        asked: (i64, bool),
        to: Sender<Option<LeaseTime>>,
    ) -> Option<Call<Item>> {
        // Nobody is asked where no leader is known: whoever waits asks again.
        let leader = self.leader?;
        let question = self.leases.asks(self.me, asked, to);
        if leader == self.me {
            return self.barrier(Reader::Lease(question));
        }
        self.leases.forward(&question);
        None
    }

    /// Everything is here that a reader waits for, or nobody knows. A process that is asked for a
    /// lease led when the question came: it can answer, if it counts the time.
    pub(super) fn reached(&mut self, reader: Reader, done: Result<(), Unavailable>) {
        match reader {
            Reader::Client(to) => self.held.push(Held::Barrier(to, done)),
            Reader::Lease(question) if done.is_ok() => {
                let granted = self.shared.store().granted(question.lease);
                self.leases.answer(self.me, &question, granted);
            }
            // Whoever has a question asks again.
            Reader::Lease(_) => {}
        }
    }

    /// What is to be said about the members: the leader makes the list, and whoever is in it with
    /// another name or address for clients than it has says so.
    fn tell_member(&self) -> Option<MemberChange> {
        let (founders, leader) = (self.founders.as_ref()?, self.leader?);
        let Founders { members, seats, own: (name, clients) } = founders;
        let store = self.shared.store();
        let list = store.members();
        if list.is_empty() {
            let found = MemberChange::Found { members: members.clone(), seats: *seats };
            return (leader == self.me).then_some(found);
        }
        let other = |member: &&Member| (&member.name, &member.clients) != (name, clients);
        list.get(self.me.0).filter(other)?;
        Some(MemberChange::Publish(self.me.0, name.clone(), clients.clone()))
    }

    /// The leader counts the time of leases, and says so to everybody before; then it ends those
    /// whose time is over. It also sees to it that its quota is that of the store.
    pub(super) fn tick(&mut self, now: Duration) -> Option<Call<Item>> {
        self.shared.has_ticked();
        // Renewals may wait behind a long command.
        if self.queue.backlog() == Backlog::Blocked || self.queue.is_congested() {
            return None;
        }
        let leads = (self.leader == Some(self.me)).then_some(self.led);
        let command = self.leases.tick(now, leads).or_else(|| {
            // Programs of older versions take a larger quota as the default one.
            let store = self.shared.store();
            let most = if store.version() < PARTS { Quota::BYTES_DEFAULT } else { u64::MAX };
            let quota = Quota { bytes: self.quota.bytes.min(most), ..self.quota };
            (leads.is_some() && store.quota().bytes != quota.bytes).then_some(Command::Quota(quota))
        });
        let command = command.or_else(|| self.tell_member().map(Command::Members));
        let Some(command) = command else {
            let change = leads.and_then(|_| self.roster.next_change(self.shared.store().members()));
            self.roster.asks |= change.is_some();
            return change.map(Call::Change);
        };
        // Nobody waits for it.
        self.write(&command.encode(), Waiting::Outcome(tokio::sync::oneshot::channel().0))
    }
}
