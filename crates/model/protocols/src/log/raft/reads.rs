//! Linearizable reads without log entries: ReadIndex and leader leases (thesis, 6.4).

use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Process, Term};
use quorate_problems::{LogOutput, Payload};

use super::{
    ANSWER, CONFIRM, Cx, HeartbeatMode, LEASE, Message, OLD_ROUND, READ, READS_AT_ONCE,
    READS_BEFORE_TERM, Raft, Record, RequestId, Role,
};

/// The state of this process's own reads. One ReadIndex request covers all reads outstanding when
/// it is sent, and replies to earlier requests are ignored.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct ClientReadState {
    /// The number of reads requested since the last restart.
    requested: u64,
    /// The numbers of the reads that wait for an answer. As a range they would become billions
    /// by one flipped bit.
    waiting: Vec<u64>,
    /// The id of the latest ReadIndex request. `covered` is the number of reads requested when it
    /// was sent.
    request_id: RequestId,
    covered: u64,
    /// The log index that must be applied before the reads of the latest ReadIndex request are
    /// served, once the leader has replied.
    read_index: Option<u64>,
}

impl Notation for ClientReadState {
    fn notation(&self) -> Term {
        if self.requested == 0 {
            return Term::None;
        }
        let answered = self.waiting.first().map_or(self.requested, |read| read.saturating_sub(1));
        Term::phrase("{} of {} answered", &[&answered, &self.requested])
    }
}

impl ClientReadState {
    /// Returns the state after `count` reads that are answered.
    pub(super) fn after(count: u64) -> Self {
        let request_id = RequestId { incarnation: 0, number: count };
        Self { requested: count, request_id, ..Self::default() }
    }

    /// Returns the id of the latest ReadIndex request.
    pub(super) fn request_id(&self) -> RequestId {
        self.request_id
    }

    pub(super) fn has_outstanding(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns the incarnation number used in request ids, or 0 before the first request.
    pub(super) fn incarnation(&self) -> u64 {
        self.request_id.incarnation
    }
}

/// A read that waits at the leader until a quorum confirms its leadership.
#[derive(Clone, Data)]
pub(super) struct PendingRead {
    client: Process,
    request_id: RequestId,
    /// The index that must be applied before the read is served.
    read_index: u64,
    /// The heartbeat round that a quorum must answer before this read is served, which proves that
    /// the leader still leads.
    round: u64,
}

impl<C: Payload> Raft<C> {
    pub(super) fn read(&mut self, cx: &mut Cx<'_, C>) {
        self.begin_request(cx);
        self.ensure_incarnation(cx);
        let in_flight = self.reads.has_outstanding();
        self.reads.requested += 1;
        self.reads.waiting.push(self.reads.requested);
        // Keep one request in flight. Otherwise a client that reads continually would never be
        // answered.
        if !in_flight {
            self.request_read_index(cx);
        }
    }

    /// Persists a new incarnation number on first use after a start, so that request ids are
    /// unique.
    pub(super) fn ensure_incarnation(&mut self, cx: &mut Cx<'_, C>) {
        if self.reads.request_id.incarnation == 0 {
            cx.persist(Record::NewIncarnation);
            self.reads.request_id.incarnation = cx.stable().incarnations;
        }
    }

    /// Sends the leader a ReadIndex request with a new id, if any reads are outstanding. If no
    /// leader is known, only the id is renewed.
    pub(super) fn request_read_index(&mut self, cx: &mut Cx<'_, C>) {
        if !self.reads.has_outstanding() {
            return;
        }
        self.reads.request_id.number += 1;
        (self.reads.covered, self.reads.read_index) = (self.reads.requested, None);
        let request_id = self.reads.request_id;
        match self.leader {
            Some(leader) if leader == cx.me => self.on_read_index(leader, request_id, cx),
            Some(leader) => cx.send(leader, Message::ReadIndex(request_id)),
            None => {}
        }
    }

    pub(super) fn on_read_index(
        &mut self,
        client: Process,
        request_id: RequestId,
        cx: &mut Cx<'_, C>,
    ) {
        if !matches!(self.role, Role::Leader(_)) {
            return;
        }
        if self.has_lease(cx) {
            cx.cite(LEASE);
            return self.send_read_index((client, request_id), self.commit, cx);
        }
        let Role::Leader(leader_state) = &mut self.role else { return };
        cx.cite(READ);
        let least = if cx.has_mutation(READS_BEFORE_TERM) { 0 } else { leader_state.first_index };
        if leader_state.round == 0 || !cx.has_mutation(OLD_ROUND) {
            leader_state.round += 1;
        }
        let (index, round) = (self.commit.max(least), leader_state.round);
        leader_state.reads.retain(|one| one.client != client);
        leader_state.reads.push(PendingRead { client, request_id, read_index: index, round });
        self.wake(cx);
        self.send_heartbeats(HeartbeatMode::Busy, cx);
        self.confirm_reads(cx);
    }

    /// Sends the read index for every pending read whose heartbeat round a quorum has answered and
    /// whose read index is committed.
    #[inline]
    pub(super) fn confirm_reads(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(&self.role, Role::Leader(leader_state) if !leader_state.reads.is_empty()) {
            self.confirm_reads_slow(cx);
        }
    }

    #[inline(never)]
    fn confirm_reads_slow(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let (members, reads) =
            (&self.active_config.members, core::mem::take(&mut leader_state.reads));
        let answered = |round: u64| {
            let has =
                |p: Process| p == cx.me || leader_state.progress_of(p).reply_to.round >= round;
            members.is_quorum(&|voters| cx.config.commit_quorum(voters), false, has)
        };
        let at_once = cx.has_mutation(READS_AT_ONCE);
        let commit = self.commit;
        let is_ready =
            |one: &PendingRead| one.read_index <= commit && (at_once || answered(one.round));
        let (ready, waiting) = reads.into_iter().partition(is_ready);
        leader_state.reads = waiting;
        let ready: Vec<PendingRead> = ready;
        for one in ready {
            cx.cite(CONFIRM);
            self.send_read_index((one.client, one.request_id), one.read_index, cx);
        }
    }

    fn send_read_index(
        &mut self,
        (client, request_id): (Process, RequestId),
        index: u64,
        cx: &mut Cx<'_, C>,
    ) {
        if client == cx.me {
            self.on_read_index_reply(request_id, index, cx);
        } else {
            cx.send(client, Message::ReadIndexReply(request_id, index));
        }
    }

    /// Returns true if the leader holds a lease, so that it may assume that no other leader exists.
    ///
    /// A voter that answers a heartbeat refuses to vote for `election_timeout` intervals of its own
    /// clock, even across a crash. The lease holds if a quorum has answered the latest round or the
    /// one before, which is safe if clock rates differ by less than a factor of `election_timeout /
    /// 2`. Quiescence and backoff invalidate earlier rounds. A leader that was paused, or whose
    /// clock was set back, cannot detect that more than one interval has passed.
    fn has_lease(&self, cx: &Cx<'_, C>) -> bool {
        let Role::Leader(leader_state) = &self.role else { return false };
        let usable = cx.config.lease && cx.config.check_quorum && !leader_state.lease_revoked;
        let heartbeating =
            usable && !leader_state.is_quiesced() && leader_state.has_normal_interval();
        let recent = |p: Process| {
            let round = leader_state.progress_of(p).reply_to.round;
            p == cx.me || (round > 0 && round.saturating_add(1) >= leader_state.round)
        };
        let quorum_size = |voters: usize| cx.config.commit_quorum(voters);
        let members = &self.active_config.members;
        heartbeating
            && self.commit >= leader_state.first_index
            && members.is_quorum(&quorum_size, false, recent)
    }

    pub(super) fn on_read_index_reply(
        &mut self,
        request_id: RequestId,
        index: u64,
        cx: &mut Cx<'_, C>,
    ) {
        if request_id == self.reads.request_id {
            self.reads.read_index = Some(index);
            self.answer_reads(cx);
        }
    }

    /// Answers the reads that the latest ReadIndex request covers, once the log is applied up to
    /// their read index.
    pub(super) fn answer_reads(&mut self, cx: &mut Cx<'_, C>) {
        if self.reads.read_index.is_none_or(|index| index > self.commit) {
            return;
        }
        cx.cite(ANSWER);
        let open = self.reads.has_outstanding();
        self.reads.read_index = None;
        for number in self.reads.waiting.extract_if(.., |number| *number <= self.reads.covered) {
            let (slot, value) = (self.applied_count, self.last_command.clone());
            cx.output(LogOutput::Answer { number, slot, value });
        }
        self.cancel_retry_if_done(open, cx);
        self.request_read_index(cx);
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use quorate_kernel::{
        Annotations, Domain, Effects, FirstChoice, Group, Protocol, Setup, Value, engine,
    };
    use quorate_problems::LogRequest;

    use super::super::{AppliedCommands, LogId, PersistentState, Snapshot};
    use super::*;

    /// A busy store makes 2^32 requests within days. With counters of 32 bits, the leader then
    /// appended nothing, and its answers to reads had numbers that nobody waited for.
    #[test]
    fn writes_and_reads_go_on_after_2_to_the_32() {
        let (group, before) = (Group { n: 1, f: 0 }, (1 << 32) - 2);
        let config = Raft::<Value>::configure(&Setup::of(group, Domain::BINARY)).unwrap();
        let snapshot = Snapshot {
            last: LogId { term: 0, index: before },
            applied_count: before,
            applied_commands: AppliedCommands { through: vec![before] },
            ..Snapshot::default()
        };
        let mut stable = PersistentState {
            snapshot: snapshot.into(),
            last_sequence_number: before,
            ..PersistentState::default()
        };
        let (mut effects, annotations) = (Effects::default(), Annotations::default());
        let (who, mut random) = ((Process(0), group, &config), FirstChoice);
        let mut cx = engine::context(who, &mut stable, &mut effects, &mut random, &annotations);
        let mut leader = Raft::start(&mut cx);
        leader.reads.requested = before;
        for _ in 0..10 {
            leader.on_input(LogRequest::Write(Value(1)), &mut cx);
            leader.on_input(LogRequest::Read, &mut cx);
        }

        let (mut writes, mut reads) = (Vec::new(), Vec::new());
        for output in effects.store(|_| Ok::<_, ()>(())).unwrap().outputs() {
            match output {
                LogOutput::Command { number, .. } => writes.push(number),
                LogOutput::Answer { number, .. } => reads.push(number),
                _ => {}
            }
        }
        assert_eq!(writes, Vec::from_iter(before + 1..=before + 10));
        assert_eq!(reads, writes);
    }

    /// A process that has voted for another in the last term must not vote for itself in it.
    #[test]
    fn no_election_begins_after_the_last_term() {
        let group = Group { n: 1, f: 0 };
        let config = Raft::<Value>::configure(&Setup::of(group, Domain::BINARY)).unwrap();
        for (term, leader) in [(u32::MAX - 1, Some(Process(0))), (u32::MAX, None)] {
            let mut stable = PersistentState { term, ..PersistentState::default() };
            let (mut effects, annotations) = (Effects::default(), Annotations::default());
            let (who, mut random) = ((Process(0), group, &config), FirstChoice);
            let mut cx = engine::context(who, &mut stable, &mut effects, &mut random, &annotations);
            let mut raft = Raft::<Value>::start(&mut cx);
            raft.on_timer(super::super::Timer::Election, &mut cx);
            assert_eq!((raft.leader(), stable.voted_for, stable.term), (leader, leader, u32::MAX));
        }
    }
}
