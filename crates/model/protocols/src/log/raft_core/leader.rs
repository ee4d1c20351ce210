//! What a leader does.

use quorate_kernel::Process;
use quorate_problems::{Aim, Applied};

use super::{
    ANSWER, ANY_TERM, APPEND, AT_ONCE, BACK, BEAT, BEFORE_TERM, CHANGE, COMMIT, Cx, Entry, Item,
    Leadership, Message, READ, RaftCore, Role, TAKES_END, TOO_SOON, Timer, Value, WHEN_APPLIED,
    active, is_quorum,
};

impl RaftCore {
    /// Leads in the current term: sends the last entry again, or adds what the log lacks.
    pub(super) fn lead(&mut self, cx: &mut Cx<'_>) {
        self.role = Role::Leader(Leadership::default());
        cx.output(Applied::Leads { term: self.term });
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        let missing = cx.stable().missing(cx.me, u64::MAX);
        if missing.is_empty() {
            let before = cx.stable().last().index.saturating_sub(1);
            cx.group.others(cx.me).for_each(|other| self.send_after(before, other, cx));
        }
        for (number, value) in missing {
            self.append(Item::Command(cx.me, number, value), cx);
        }
    }

    /// Sends a process all entries after an index, if it is to have the log.
    fn send_after(&self, index: u64, to: Process, cx: &mut Cx<'_>) {
        if !active(self, cx).iter().any(|(_, members)| members.contains(to)) {
            return;
        }
        let stable = cx.stable();
        let Some(before) = stable.place(index) else { return };
        let entries = stable.log[index as usize..].to_vec();
        cx.send(to, Message::Append(self.term, before, entries, self.commit));
    }

    /// Adds an entry to the log if it leads and the log does not have it.
    pub(super) fn append(&mut self, item: Item, cx: &mut Cx<'_>) {
        let Role::Leader(_) = &self.role else { return };
        if let Item::Command(client, number, _) = &item
            && cx.stable().has(*client, *number, u64::MAX)
        {
            return;
        }
        cx.cite(APPEND);
        let last = cx.stable().last().index;
        self.put(last, [Entry { term: self.term, item }].into(), cx);
        cx.group.others(cx.me).for_each(|other| self.send_after(last, other, cx));
        self.advance(cx);
    }

    pub(super) fn on_accepted(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let confirmed = lead.confirmed.entry(from).or_default();
        if *confirmed < through {
            *confirmed = through;
            self.advance(cx);
        }
    }

    pub(super) fn on_rejected(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        if cx.is_flawed(TAKES_END) {
            return self.on_accepted(from, through, cx);
        }
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(BACK);
        let confirmed = lead.confirmed.get(&from).copied().unwrap_or_default();
        self.send_after(through.max(confirmed), from, cx);
    }

    /// Commits what a quorum has stored, if its last entry is of the own term.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let stored = |index: u64| {
            let others = lead.confirmed.iter().filter(|(_, through)| **through >= index);
            others.map(|(p, _)| *p).chain([cx.me]).collect()
        };
        let last = cx.stable().last().index;
        let own = |index: &u64| {
            let place = cx.stable().place(*index);
            cx.is_flawed(ANY_TERM) || place.is_some_and(|place| place.term == self.term)
        };
        let mut new = (self.commit + 1..=last).rev().filter(own);
        let Some(through) = new.find(|index| is_quorum(self, &stored(*index), cx)) else { return };
        cx.cite(COMMIT);
        self.commit_through(through, cx);
        self.change(cx);
        self.answer(cx);
        let latest = active(self, cx).last().map(|(at, members)| (*at, members.contains(cx.me)));
        if latest.is_some_and(|(at, member)| at <= self.commit && !member) {
            self.follow(cx);
        }
    }

    /// The heartbeat.
    pub(super) fn beat(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(BEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        let last = cx.stable().last();
        let waits = lead.wish.is_some() || self.commit < last.index;
        if waits && last.term < self.term {
            return self.append(Item::Noop, cx);
        }
        let confirmed = lead.confirmed.clone();
        for other in cx.group.others(cx.me) {
            self.send_after(confirmed.get(&other).copied().unwrap_or_default(), other, cx);
        }
        let Role::Leader(lead) = &self.role else { return };
        let reads = lead.reads.keys().copied().collect::<alloc::vec::Vec<_>>();
        reads.into_iter().for_each(|read| self.ask(read, cx));
    }

    /// Asks all whether it still leads.
    fn ask(&self, read: u16, cx: &mut Cx<'_>) {
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Confirm(self.term, read));
        }
    }

    pub(super) fn read(&mut self, cx: &mut Cx<'_>) {
        self.reads = self.reads.saturating_add(1);
        let read = self.reads;
        let Role::Leader(lead) = &mut self.role else { return };
        cx.cite(READ);
        lead.reads.insert(read, [cx.me].into_iter().collect());
        if !cx.is_flawed(AT_ONCE) {
            self.ask(read, cx);
        }
        self.answer(cx);
    }

    pub(super) fn on_confirmed(&mut self, from: Process, read: u16, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if let Some(heard) = lead.reads.get_mut(&read) {
            heard.insert(from);
            self.answer(cx);
        }
    }

    /// Answers the reads for which a quorum has confirmed the leader.
    fn answer(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let log = &cx.stable().log;
        let earlier = log.iter().take_while(|entry| entry.term < self.term).count() as u64;
        if self.commit < earlier && !cx.is_flawed(TOO_SOON) {
            return;
        }
        let heard = |(_, heard): &(&u16, &quorate_kernel::ProcessSet)| {
            cx.is_flawed(AT_ONCE) || is_quorum(self, heard, cx)
        };
        let ready: alloc::vec::Vec<u16> =
            lead.reads.iter().filter(heard).map(|(read, _)| *read).collect();
        let applied = log.iter().take(self.applied as usize).rev();
        let value: Option<Value> = applied.clone().find_map(|entry| match entry.item {
            Item::Command(_, _, value) => Some(value),
            _ => None,
        });
        let Role::Leader(lead) = &mut self.role else { return };
        for read in ready {
            cx.cite(ANSWER);
            lead.reads.remove(&read);
            cx.output(Applied::Answer { number: read.into(), slot: self.applied, value });
        }
    }

    /// Makes the change of the members that waits, if it may.
    pub(super) fn change(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let Some(change) = &lead.wish else { return };
        let (at, latest) = cx.stable().members(u64::MAX).unwrap_or((0, &cx.config.members));
        let own = cx.stable().place(self.commit).is_some_and(|place| place.term == self.term);
        let own = own || cx.is_flawed(BEFORE_TERM) || cx.is_flawed(WHEN_APPLIED);
        if !cx.config.each && (at > self.commit || !own) {
            return;
        }
        let mut members = latest.clone();
        for (process, aim) in change.aims() {
            match aim {
                Aim::Voter => members.insert(*process),
                _ => members.remove(*process),
            };
        }
        let differ = cx.group.processes().filter(|p| members.contains(*p) != latest.contains(*p));
        let may = cx.config.each || differ.count() <= 1;
        if let Role::Leader(lead) = &mut self.role {
            lead.wish = None;
        }
        if may && !members.is_empty() {
            cx.cite(CHANGE);
            self.append(Item::Members(members), cx);
        }
    }
}
