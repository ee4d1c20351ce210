//! Changes of the view, and recoveries.

use alloc::collections::BTreeMap;

use quorate_kernel::{Process, ProcessSet};
use quorate_problems::Applied;

use super::{
    ANSWER, Answer, CHANGE, Cx, Entry, FOLLOW, LEAD, Message, RECOVER, RECOVERED, REPORT, Report,
    Status, Timer, Viewstamped, leader, majority,
};

impl Viewstamped {
    /// Gives up all views before this one.
    pub(super) fn change(&mut self, view: u32, cx: &mut Cx<'_>) {
        cx.cite(CHANGE);
        self.enter(view, Status::Changing(ProcessSet::new(), BTreeMap::new()), cx);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::StartViewChange(view));
        }
    }

    /// Counts a process that changes to a view; false if the view has begun or is an earlier one.
    pub(super) fn on_start_view_change(
        &mut self,
        from: Process,
        view: u32,
        cx: &mut Cx<'_>,
    ) -> bool {
        if matches!(self.status, Status::Recovering(..)) || view < self.view {
            return false;
        }
        if view > self.view {
            self.change(view, cx);
        }
        let Status::Changing(others, _) = &mut self.status else { return false };
        if others.insert(from) && others.len() + 1 == majority(cx.group) {
            self.report(cx);
        }
        true
    }

    /// Tells the primary of the new view what it has.
    fn report(&mut self, cx: &mut Cx<'_>) {
        cx.cite(REPORT);
        let report = Report { normal: self.normal, log: self.log.clone(), commit: self.commit };
        let primary = leader(self.view, cx.config.first, cx.group);
        if primary != cx.me {
            return cx.send(primary, Message::DoViewChange(self.view, report));
        }
        if let Status::Changing(_, reports) = &mut self.status {
            reports.insert(cx.me, report);
        }
    }

    /// Whoever reports has said before that it changes to the view.
    pub(super) fn on_do_view_change(
        &mut self,
        from: Process,
        view: u32,
        report: Report,
        cx: &mut Cx<'_>,
    ) {
        if !self.on_start_view_change(from, view, cx) {
            return;
        }
        let Status::Changing(_, reports) = &mut self.status else { return };
        reports.insert(from, report);
        if reports.len() < majority(cx.group) || !reports.contains_key(&cx.me) {
            return;
        }
        let rank = |report: &&Report| (report.normal, report.log.len());
        let Some(best) = reports.values().max_by_key(rank) else { return };
        let (log, commit) = (best.log.clone(), reports.values().map(|one| one.commit).max());
        self.lead(&log, commit.unwrap_or_default(), cx);
    }

    /// Begins the view with a log.
    fn lead(&mut self, log: &[Entry], commit: u64, cx: &mut Cx<'_>) {
        cx.cite(LEAD);
        self.put(0, log, cx);
        self.status = Status::Normal(BTreeMap::new());
        self.normal = self.view;
        cx.output(Applied::Leads { term: self.view });
        cx.cancel_timer(Timer::Patience);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::StartView(self.view, log.to_vec(), commit));
        }
        self.commit_through(commit, cx);
        for (number, value) in self.missing(cx) {
            self.append(cx.me, number, value, cx);
        }
    }

    pub(super) fn on_start_view(
        &mut self,
        from: Process,
        (view, commit): (u32, u64),
        log: &[Entry],
        cx: &mut Cx<'_>,
    ) {
        let begun = view == self.view && self.is_normal();
        if view < self.view || begun || matches!(self.status, Status::Recovering(..)) {
            return;
        }
        cx.cite(FOLLOW);
        self.put(0, log, cx);
        self.follow(from, (view, commit), cx);
    }

    /// Asks all for their state.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_>) {
        cx.cite(RECOVER);
        self.wait(cx);
        let boots = cx.stable().boots;
        cx.group.others(cx.me).for_each(|other| cx.send(other, Message::Recovery(boots)));
    }

    pub(super) fn on_recovery(&self, from: Process, boots: u32, cx: &mut Cx<'_>) {
        if self.is_normal() {
            cx.cite(ANSWER);
            let state = self.leads(cx).then(|| (self.log.clone(), self.commit));
            cx.send(from, Message::RecoveryResponse(boots, self.view, state));
        }
    }

    pub(super) fn on_recovery_response(
        &mut self,
        from: Process,
        boots: u32,
        answer: Answer,
        cx: &mut Cx<'_>,
    ) {
        let Status::Recovering(now, answers) = &mut self.status else { return };
        if boots != *now {
            return;
        }
        answers.insert(from, answer);
        let latest = answers.values().map(|(view, _)| *view).max().unwrap_or_default();
        let primary = leader(latest, cx.config.first, cx.group);
        let state = answers.get(&primary).filter(|(view, _)| *view == latest);
        let Some((log, commit)) = state.and_then(|(_, state)| state.clone()) else { return };
        if answers.len() < majority(cx.group) {
            return;
        }
        cx.cite(RECOVERED);
        self.put(0, &log, cx);
        let stored = self.view;
        if stored <= latest {
            return self.follow(primary, (latest, commit), cx);
        }
        self.normal = latest;
        self.commit_through(commit, cx);
        self.change(stored, cx);
    }
}
