//! The commands of this process's clients, from their proposal to their answer.

use std::collections::VecDeque;

use quorate_etcd_api::{Outcome, Unavailable};
use quorate_problems::Call;
use quorate_replication::{Item, Log};
use tokio::sync::oneshot::Sender;

use super::Kv;
use super::waiting::{Held, Waiting, Write};

/// The number of bytes of commands of this process may wait until they are applied.
const WAITING_BYTES: usize = 64 << 20;
/// What a command takes besides its bytes, about.
const WRITE_BYTES: usize = 128;

impl<L: Log> Kv<L> {
    /// A command goes into the log: by way of the leader, who proposes it as its own. So nothing
    /// of it is stored here before it is there. Who knows of no other leader proposes it; so does
    /// one that would not miss a leader that is gone if it had nothing of its own to propose.
    pub(super) fn write(&mut self, command: &[u8], waiting: Waiting) -> Option<Call<Item>> {
        let token = self.token;
        self.token = token.wrapping_add(1);
        let item = Item::titled(self.me, token, command);
        let bytes = item.0.len() + WRITE_BYTES;
        self.waiting_bytes += bytes;
        let forwarded =
            self.leader.filter(|leader| L::READS && *leader != self.me).map(|_| self.led);
        self.writes.push_back(Write { token, bytes, forwarded, waiting });
        if forwarded.is_none() {
            return Some(Call::Write(item));
        }
        self.forwarding.push(&item);
        None
    }

    pub(super) fn propose(
        &mut self,
        command: &[u8],
        to: Sender<Result<Outcome, Unavailable>>,
    ) -> Option<Call<Item>> {
        if self.shared.known().corrupt {
            let _ = to.send(Err(Unavailable::Corrupt));
            return None;
        }
        if self.waiting_bytes > WAITING_BYTES {
            let _ = to.send(Err(Unavailable::TooManyRequests));
            return None;
        }
        self.write(command, Waiting::Outcome(to))
    }

    /// What came of a command. One that was given before, and was not applied before, was lost on
    /// its way, or is after it in the log: what comes of it is not known.
    pub(super) fn answer(&mut self, token: u64, mut outcome: Option<Outcome>) {
        let first = self.writes.front().map_or(token, |write| write.token);
        // One of an earlier life is before all of this one, or far after them.
        let many = token.wrapping_sub(first);
        if many >= self.token.wrapping_sub(first) {
            return;
        }
        while self.writes.front().is_some_and(|one| one.token.wrapping_sub(first) <= many) {
            let Some(write) = self.writes.pop_front() else { return };
            let known = if write.token == token { outcome.take() } else { None };
            // Whoever gave a later command had everything before: so a read does.
            self.let_go(write, known, true);
        }
    }

    fn let_go(&mut self, write: Write, outcome: Option<Outcome>, passed: bool) {
        self.waiting_bytes -= write.bytes;
        let unknown = Unavailable::TimedOut;
        match write.waiting {
            Waiting::Outcome(to) => self.held.push(Held::Outcome(to, outcome.ok_or(unknown))),
            Waiting::Barrier(reader) => self.reached(reader, passed.then_some(()).ok_or(unknown)),
        }
    }

    /// What was given before something happened may never come, or was passed over: nobody waits
    /// for it any more.
    pub(super) fn give_up(&mut self, which: impl Fn(&Write) -> bool) {
        let (gone, kept) = std::mem::take(&mut self.writes).into_iter().partition(which);
        self.writes = kept;
        let gone: VecDeque<Write> = gone;
        gone.into_iter().for_each(|write| self.let_go(write, None, false));
    }
}
