//! The members change (6; thesis, 4): who asks, what the leader does, and who begins anew.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::Process;
use quorate_problems::{Aim, Applied, Change, Payload, Refusal};

use super::data::members::{ActiveConfig, Members};
use super::data::pending::{PendingChange, RefusedChange};
use super::forms::{BEFORE_TERM, RESTS_OUT, STALE_FORCE, UNREVERTED};
use super::{
    ANEW, APPLIED, CATCH, COUNTS_FIRST, Cx, Done, EARLY, Entry, FORCE, GATELESS, HEEDS_OUT, JOINT,
    LOOK, LeaderState, LogId, Message, NEW, ONE, OUTSIDE, Pace, Progress, Raft, Record, RequestId,
    Role, SHUN, STEP, Sessions, Snapshot, Timer, UNDOES_MORE, WISH,
};

/// The number of times that the least time of an election a leader waits for who is to vote to
/// catch up.
const ROUNDS: u32 = 10;

impl<C: Payload> LeaderState<C> {
    /// Sends to all members and to who is to be one, and to nobody else. Who is new begins a
    /// membership of its own.
    fn link(&mut self, members: &Members, newcomers: &[Process], next: u64) {
        for (at, progress) in self.progress.iter_mut().enumerate() {
            let p = Process(at as u16);
            let linked = members.has(p) || newcomers.contains(&p);
            if linked && !progress.linked {
                self.sessions += 1;
                *progress = Progress::anew(self.sessions, next);
            }
            progress.linked = linked;
        }
    }

    /// True if who is to vote has caught up: a round, which is all of the log that there was when
    /// it began, took less than the least time of an election. The first does not count: who begins
    /// anew while it lasts may lack what has been committed since, and would vote for nobody.
    fn has_caught_up(
        &mut self,
        newcomers: &[Process],
        (last, patience): (u64, u32),
        any_round: bool,
    ) -> bool {
        let Some(pending) = &mut self.pending else { return false };
        let reached =
            |target| newcomers.iter().all(|p| self.progress[p.index()].match_index >= target);
        while reached(pending.target) {
            if pending.counts && pending.beats < patience {
                return true;
            }
            (pending.counts, pending.target, pending.beats) =
                (pending.target > 0 || any_round, last, 0);
        }
        false
    }
}

impl<C: Payload> Raft<C> {
    /// Asks for other members.
    pub(super) fn propose_change(&mut self, change: Change, cx: &mut Cx<'_, C>) {
        self.begin_call(cx);
        self.begin_life(cx);
        self.changes.open.push(change);
        if self.changes.open.len() == 1 {
            self.repeat_change(cx);
        }
    }

    /// Any change: of one process, or of two where that is allowed.
    pub(super) fn propose_any_change(&mut self, cx: &mut Cx<'_, C>) {
        let count = 1 + cx.choose(if cx.config.joint { 2 } else { 1 });
        let mut aims = Vec::new();
        for _ in 0..count {
            let process = Process(cx.choose(cx.group.n.into()) as u16);
            let learns = cx.choose(4) == 3;
            let aim = match self.active.members.votes(process) {
                _ if learns => Aim::Learner,
                true => Aim::Out,
                false => Aim::Voter,
            };
            aims.push((process, aim));
        }
        self.propose_change(Change::of(aims), cx);
    }

    fn attempt(&self) -> RequestId {
        RequestId { life: self.reads.life(), number: self.changes.settled.saturating_add(1) }
    }

    /// Asks the leader, if one was heard, for what comes first.
    pub(super) fn repeat_change(&mut self, cx: &mut Cx<'_, C>) {
        let Some(change) = self.changes.open.first().cloned() else { return };
        let Some(leader) = self.leader else { return };
        cx.cite(WISH);
        let (term, attempt) = (self.term, self.attempt());
        if leader == cx.me {
            self.on_change_members(leader, (term, attempt), change, cx);
        } else {
            cx.send(leader, Message::ChangeMembers(term, attempt, change));
        }
    }

    /// A refusal is final: once an entry of the own term is committed, what an earlier leader had
    /// in its log for this attempt is in the own one or never will be; and the leader of a term
    /// remembers what it refused in it.
    pub(super) fn on_change_members(
        &mut self,
        from: Process,
        (term, attempt): (u32, RequestId),
        change: Change,
        cx: &mut Cx<'_, C>,
    ) {
        let made = self.active.members.made(from);
        let over = self.commit >= self.active.index && !self.active.members.is_joint();
        let Role::Leader(lead) = &mut self.role else { return };
        if term != self.term || attempt < made {
            return;
        }
        if attempt == made {
            return if over {
                self.send_change_result(from, attempt, None, cx)
            };
        }
        if let Some(refused) = lead.refused.iter().find(|one| one.client == from)
            && attempt <= refused.attempt
        {
            let (known, why) = (refused.attempt, refused.why);
            return if attempt == known {
                self.send_change_result(from, attempt, Some(why), cx)
            };
        }
        let sure = self.commit >= lead.first;
        match &lead.pending {
            None if over || !sure => {
                lead.pending = Some(PendingChange {
                    client: from,
                    attempt,
                    change,
                    ..PendingChange::default()
                });
                self.wake(cx);
                self.work(cx);
            }
            Some(pending) if pending.client == from && pending.attempt == attempt => {}
            _ if sure => self.refuse_change(from, attempt, Refusal::Busy, cx),
            _ => {}
        }
    }

    fn refuse_change(
        &mut self,
        client: Process,
        attempt: RequestId,
        why: Refusal,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        lead.refused.retain(|one| one.client != client);
        lead.refused.push(RefusedChange { client, attempt, why });
        self.send_change_result(client, attempt, Some(why), cx);
    }

    fn send_change_result(
        &mut self,
        client: Process,
        attempt: RequestId,
        refused: Option<Refusal>,
        cx: &mut Cx<'_, C>,
    ) {
        let term = self.term;
        if client == cx.me {
            self.on_change_result((term, attempt), refused, cx);
        } else {
            cx.send(client, Message::ChangeResult(term, attempt, refused));
        }
    }

    /// True if a result is of no wish that is open, or a refusal of an earlier term.
    pub(super) fn is_over(
        &self,
        (term, attempt): (u32, RequestId),
        refused: Option<Refusal>,
    ) -> bool {
        let open = self.changes.are_open() && attempt == self.attempt();
        !open || (refused.is_some() && term < self.term)
    }

    /// A refusal of an earlier term is not heeded: a later leader may have been asked since.
    pub(super) fn on_change_result(
        &mut self,
        (term, attempt): (u32, RequestId),
        refused: Option<Refusal>,
        cx: &mut Cx<'_, C>,
    ) {
        if self.is_over((term, attempt), refused) || (refused.is_some() && term != self.term) {
            return;
        }
        self.changes.open.remove(0);
        self.changes.settled = attempt.number;
        let (life, number) = (attempt.life, attempt.number);
        cx.output(Applied::Changed { life, number, refused });
        self.settle(true, cx);
        self.repeat_change(cx);
    }

    /// Members have been applied: an own wish may have come true.
    pub(super) fn check_own_change(&mut self, members: &Members, cx: &mut Cx<'_, C>) {
        if self.changes.are_open() && !members.is_joint() && members.made(cx.me) == self.attempt() {
            self.on_change_result((self.term, self.attempt()), None, cx);
        }
    }

    /// What the leader can do next about the members. Those of the last entry that names some
    /// are committed before others are.
    #[inline]
    pub(super) fn work(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let members = &self.active.members;
        // Mostly they stay as they are.
        if lead.pending.is_some() || members.is_joint() || !members.votes(cx.me) {
            self.work_on(cx);
        }
    }

    #[inline(never)]
    fn work_on(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let joint = self.active.members.is_joint();
        let committed = self.active.index <= self.commit;
        if !(committed || joint && cx.is_flawed(EARLY)) {
            return;
        }
        if !joint && !self.active.members.votes(cx.me) {
            cx.cite(STEP);
            return self.step_down(cx);
        }
        if lead.transfer.is_some() {
            return;
        }
        if joint {
            cx.cite(NEW);
            return self.append_members(self.active.members.settled(), cx);
        }
        if self.commit >= lead.first || cx.is_flawed(BEFORE_TERM) {
            self.pursue(cx);
        }
    }

    /// Makes the change that was asked for, once it can be.
    fn pursue(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let Some(pending) = &lead.pending else { return };
        let (client, attempt) = (pending.client, pending.attempt);
        let now = &self.active.members;
        let next = now.becoming(&pending.change);
        let strange = pending.change.aims().iter().any(|(process, _)| process.0 >= cx.group.n);
        let why = match () {
            () if strange => Some(Refusal::Unknown),
            () if next == **now => Some(Refusal::Same),
            () if next.voters() < usize::from(cx.config.least) => Some(Refusal::Few),
            () if next.distance() > 1 && !cx.config.joint => Some(Refusal::Many),
            () if pending.total >= ROUNDS * cx.config.patience => Some(Refusal::Slow),
            () => None,
        };
        let last = cx.stable().last().index;
        if let Some(why) = why {
            lead.pending = None;
            lead.link(now, &[], last.saturating_add(1));
            return self.refuse_change(client, attempt, why, cx);
        }
        let newcomers: Vec<Process> = next.incoming().collect();
        let strangers: Vec<Process> =
            newcomers.iter().copied().filter(|p| !lead.progress[p.index()].linked).collect();
        lead.link(now, &newcomers, last.saturating_add(1));
        let any_round = cx.is_flawed(COUNTS_FIRST);
        let caught_up = lead.has_caught_up(&newcomers, (last, cx.config.patience), any_round);
        if !caught_up && !cx.is_flawed(GATELESS) {
            cx.cite(CATCH);
            return strangers.into_iter().for_each(|p| self.send_entries(p, cx));
        }
        lead.pending = None;
        let next = next.with(client, attempt);
        if cx.config.joint && next.is_joint() {
            cx.cite(JOINT);
            self.append_members(next, cx);
        } else {
            cx.cite(ONE);
            self.append_members(next.settled(), cx);
        }
    }

    fn append_members(&mut self, members: Members, cx: &mut Cx<'_, C>) {
        let members = Some(Arc::new(members));
        self.append([Entry { term: self.term, batch: None, members }].into(), cx);
    }

    /// A beat later: whether who is to vote still has time.
    pub(super) fn count_catch_up_time(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if let Some(pending) = lead.pending.as_mut().filter(|pending| pending.target > 0) {
            pending.beats = pending.beats.saturating_add(1);
            pending.total = pending.total.saturating_add(1);
        }
        self.work(cx);
    }

    /// Entries were put in from an index on: the last members that the log names count from now
    /// on, committed or not.
    pub(super) fn update_config(&mut self, first: u64, cx: &mut Cx<'_, C>) {
        let stable = cx.stable();
        let names = stable.from(first).iter().any(|entry| entry.members.is_some());
        let reverts = self.active.index >= first && !cx.is_flawed(UNREVERTED);
        if !(names || reverts) || cx.is_flawed(APPLIED) {
            return;
        }
        cx.cite(FORCE);
        let undoes_more = !names && cx.is_flawed(UNDOES_MORE);
        let through = if undoes_more { self.commit } else { stable.last().index };
        self.active = self.config_through(through, cx);
        let next = stable.last().index.saturating_add(1);
        if let Role::Leader(lead) = &mut self.role {
            lead.link(&self.active.members, &[], next);
        }
    }

    /// The members through an index of the own log.
    pub(super) fn config_through(&self, index: u64, cx: &Cx<'_, C>) -> ActiveConfig {
        let first = || ActiveConfig { index: 0, members: cx.config.members.clone() };
        cx.stable().active(index).unwrap_or_else(first)
    }

    /// A state has been taken over, perhaps with all of the log dropped.
    pub(super) fn adopt_snapshot_config(&mut self, state: &Snapshot<C>, cx: &mut Cx<'_, C>) {
        let named = state.active.as_ref().map_or(0, |active| active.index);
        if !(cx.is_flawed(STALE_FORCE) && self.active.index > named) {
            self.active = self.config_through(cx.stable().last().index, cx);
        }
        if let Some(active) = &state.active {
            self.check_own_change(&active.members, cx);
        }
    }

    /// True if one may stand for election. Who has a vote may. Where votes bring no logs, so may
    /// who has none by members that may not be committed: nobody else can win if its log is the
    /// most up to date one (thesis, 4.2.2). Its own vote does not count.
    pub(super) fn may_campaign(&self, cx: &Cx<'_, C>) -> bool {
        let whole = cx.stable().is_whole() && !cx.config.is_witness(cx.me);
        let open = self.active.index > self.commit && !cx.is_flawed(RESTS_OUT);
        let may = self.active.members.votes(cx.me) || (open && !cx.config.pull);
        (may && whole) || cx.is_flawed(OUTSIDE)
    }

    /// True if one is no member, and nobody waits for what one has. A leader that takes itself out
    /// may have stored that alone: until it is committed, it may be a member still, and its vote
    /// or its log be needed. Where members are joint, others have stored before that they change,
    /// and wait for more.
    pub(super) fn is_removed(&self, cx: &Cx<'_, C>) -> bool {
        let settled = cx.config.joint || self.active.index <= self.commit;
        settled && !self.active.members.has(cx.me)
    }

    /// No leader is heard: a member that may not stand asks who leads.
    pub(super) fn find_leader(&mut self, cx: &mut Cx<'_, C>) {
        let (me, last) = (cx.me, cx.stable().last());
        for other in self.active.members.all().filter(|other| *other != me) {
            cx.cite(LOOK);
            cx.send(other, Message::FindLeader(last));
        }
        self.reset_election_timer(cx);
    }

    pub(super) fn on_find_leader(&mut self, from: Process, last: LogId, cx: &mut Cx<'_, C>) {
        cx.cite(LOOK);
        self.on_leader_missing(cx);
        if !cx.config.joint
            && !self.active.members.has(from)
            && self.refuses_removed(from, last, cx)
        {
            return;
        }
        if matches!(self.role, Role::Leader(_)) {
            self.send_heartbeat(from, Pace::Idle(1), cx);
        }
    }

    /// Expects no leader, and does not stand.
    pub(super) fn stop_campaigning(&mut self, cx: &mut Cx<'_, C>) {
        (self.contact, self.beats) = (false, 0);
        cx.cancel_timer(Timer::Election);
    }

    /// True if a candidate has no vote any more, and does not know it: by members that are
    /// committed, and that its log would name if it were up to date.
    pub(super) fn refuses_removed(&self, from: Process, last: LogId, cx: &mut Cx<'_, C>) -> bool {
        let committed = self.active.index <= self.commit;
        let out = committed && last < cx.stable().last() && !self.active.members.votes(from);
        if !(cx.config.refuses_removed && out) || cx.is_flawed(HEEDS_OUT) {
            return false;
        }
        cx.cite(SHUN);
        cx.send(from, Message::Removed(cx.stable().last()));
        true
    }

    /// Somebody says that one has no vote: nothing is expected until a leader is heard. Who only
    /// looks for one heeds it if that log is ahead of what its own has become since.
    pub(super) fn on_removed(&mut self, last: LogId, cx: &mut Cx<'_, C>) {
        let looks = matches!(self.role, Role::Follower) && !self.active.members.has(cx.me);
        let heeds = !cx.config.joint && looks && last > cx.stable().last();
        if heeds || matches!(self.role, Role::Candidate(_)) {
            cx.cite(SHUN);
            self.role = Role::Follower;
            self.stop_campaigning(cx);
        }
    }

    /// Begins a membership if it is a new one; false if it is over. Its log was that of a
    /// membership before it, and what a leader knows of that counts no more: it begins with none.
    #[inline]
    pub(super) fn join(&mut self, session: u64, through: u64, cx: &mut Cx<'_, C>) -> bool {
        let known = cx.stable().session;
        if session > known {
            self.start_membership(session, through, cx);
        }
        session >= known
    }

    #[inline(never)]
    fn start_membership(&mut self, session: u64, through: u64, cx: &mut Cx<'_, C>) {
        cx.cite(ANEW);
        cx.persist(Record::Join(self.term, session, through));
        cx.output(Applied::Anew { time: cx.stable().joins });
        (self.commit, self.length, self.value) = (0, 0, None);
        (self.done, self.sessions) = (Done::default(), Sessions::default());
        self.active = self.config_through(0, cx);
        // Own commands that were applied may have to be again.
        if self.waits(cx) {
            cx.set_timer(Timer::Retry, Self::retry_ticks(cx));
        }
    }
}
