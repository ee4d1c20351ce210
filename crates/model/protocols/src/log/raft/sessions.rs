//! Client sessions (thesis, 6.3): the state that detects duplicate commands is kept only as long as
//! the client's session lasts.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::Process;
use quorate_problems::{LogOutput, Payload};

use super::data::session::{CachedReply, ClientSession, ClientSessions};
use super::{
    CommandBatch, Cx, Message, REGISTER, REPLIES_ANEW, REPLY, REQUEST_SESSION, Raft, Role,
    UNKNOWN_SESSION,
};

impl<C: Payload> Raft<C> {
    /// Returns this process's live session id, or `None` if it has none. Returns `Some(0)` if
    /// sessions are disabled.
    pub(super) fn session(&self, cx: &Cx<'_, C>) -> Option<u64> {
        match cx.config.sessions {
            false => Some(0),
            true => self.has_session(cx.me, cx).then(|| self.sessions.get(cx.me).id),
        }
    }

    /// Asks the leader to register a new client session that succeeds this process's last one.
    pub(super) fn request_session(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(REQUEST_SESSION);
        let (client, session) = (cx.me, self.sessions.get(cx.me).id);
        if let Role::Leader(leader_state) = &mut self.role {
            let payloads = Arc::from([]);
            leader_state.queue.push(CommandBatch { client, first: 0, session, payloads });
            self.flush(cx);
        } else if let Some(leader) = self.leader {
            let payloads = Arc::from([]);
            cx.send(leader, Message::Forward { first: 0, session, payloads });
        }
    }

    /// Marks, in the leader's proposal queue, the applied commands of the client of the entry at
    /// `index`, so that they are not proposed again.
    pub(super) fn sync_queue_with_applied(&mut self, index: u64, cx: &Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        if !cx.config.sessions {
            return;
        }
        let batch = cx.stable().entry(index).and_then(|entry| entry.batch.as_ref());
        if let Some(batch) = batch {
            leader_state.queue.advance_client(batch.client, &self.applied_commands);
        }
    }

    /// Returns true if the client has a live session.
    pub(super) fn has_session(&self, client: Process, cx: &Cx<'_, C>) -> bool {
        self.sessions.get(client).is_live(self.commit.saturating_add(1), cx.config.session_expiry)
    }

    /// Returns true if the entry at `index` is valid for its client's session, and updates the
    /// session. Commands need a live session. An empty batch registers a new session if the one
    /// that it names is the client's latest and has expired, or if it names 0 and the client has
    /// never had one. Every entry is valid if sessions are disabled.
    pub(super) fn check_session(&mut self, index: u64, cx: &mut Cx<'_, C>) -> bool {
        if !cx.config.sessions {
            return true;
        }
        let batch = cx.stable().entry(index).and_then(|entry| entry.batch.as_ref());
        let Some(batch) = batch else { return true };
        let (client, session, registers) = (batch.client, batch.session, batch.payloads.is_empty());
        let known = self.sessions.get(client);
        let is_live = known.is_live(index, cx.config.session_expiry);
        let valid = known.id == session && is_live != registers;
        if valid {
            let id = if registers { index } else { session };
            let reply = if registers { CachedReply::default() } else { known.reply };
            self.sessions.set(client, ClientSession { id, last_used: index, reply });
        }
        if registers {
            cx.cite(REGISTER);
        } else if !valid {
            cx.cite(UNKNOWN_SESSION);
        }
        if registers == valid
            && let Role::Leader(leader_state) = &mut self.role
        {
            // Commands proposed in an earlier session must be proposed again.
            leader_state.queue.reset_client(client, &self.applied_commands);
        }
        valid
    }

    /// Caches the result of the client's commands after sequence number `before`. The first of them
    /// was applied in `slot`.
    pub(super) fn cache_reply(&mut self, client: Process, before: u64, slot: u64) {
        let last = self.applied_commands.last_applied(client);
        let session = self.sessions.get(client);
        if session.id > 0 && last > before {
            let reply = CachedReply { first: before.saturating_add(1), last, slot };
            self.sessions.set(client, ClientSession { reply, ..session });
        }
    }

    /// Sends the cached reply and returns true if `session` is the client's latest session and its
    /// cached reply shows that all the resent commands, up to sequence number `last`, were
    /// executed.
    pub(super) fn reply_if_duplicate(
        &mut self,
        client: Process,
        (last, session): (u64, u64),
        cx: &mut Cx<'_, C>,
    ) -> bool {
        let known = self.sessions.get(client);
        if known.id != session || known.reply.last < last {
            return false;
        }
        cx.cite(REPLY);
        let slot =
            if cx.has_mutation(REPLIES_ANEW) { self.applied_count + 1 } else { known.reply.slot };
        cx.send(client, Message::Reply(CachedReply { slot, ..known.reply }));
        true
    }

    /// Returns an acknowledgement output for each of this process's unanswered commands that the
    /// cached `reply` reports as executed.
    pub(super) fn outputs_for_reply(
        &self,
        reply: CachedReply,
        cx: &Cx<'_, C>,
    ) -> Vec<LogOutput<C>> {
        let after = self.last_applied_own(cx).max(self.last_replied).saturating_add(1);
        let (first, own) = cx.stable().own_commands_from(after.max(reply.first));
        let outputs =
            (first..=reply.last).zip(own).map(|(number, payload)| LogOutput::Acknowledged {
                slot: reply.slot.saturating_add(number.saturating_sub(reply.first)),
                number,
                payload: payload.clone(),
            });
        outputs.collect()
    }

    /// Returns the cached reply to this process's latest executed commands, from the client
    /// sessions `sessions`.
    pub(super) fn own_reply(sessions: &ClientSessions, cx: &Cx<'_, C>) -> CachedReply {
        sessions.get(cx.me).reply
    }

    pub(super) fn on_client_reply(&mut self, reply: CachedReply, cx: &mut Cx<'_, C>) {
        let outputs = self.outputs_for_reply(reply, cx);
        self.record_reply(reply, outputs, cx);
    }

    /// Outputs the results of a reply and marks the commands as answered, even if they are not yet
    /// applied locally.
    pub(super) fn record_reply(
        &mut self,
        reply: CachedReply,
        outputs: Vec<LogOutput<C>>,
        cx: &mut Cx<'_, C>,
    ) {
        let pending = self.has_pending(cx);
        self.last_replied = self.last_replied.max(reply.last.min(cx.stable().last_sequence_number));
        outputs.into_iter().for_each(|output| cx.output(output));
        self.cancel_retry_if_done(pending, cx);
    }
}
