//! The view change and recovery protocols of Viewstamped Replication (4.2 and 4.3).

use alloc::collections::BTreeMap;

use quorate_kernel::{Process, ProcessSet};
use quorate_problems::LogOutput;

use super::{
    ANSWER, CommandEntry, Cx, DO_VIEW_CHANGE, FOLLOW, Message, RECOVER, RECOVERED, RecoveryReply,
    ReplicaStatus, START_VIEW, START_VIEW_CHANGE, Timer, ViewChangeReport, ViewstampedReplica,
    leader, majority,
};

impl ViewstampedReplica {
    /// Abandons all views before `view`, and sends `StartViewChange` to the others.
    pub(super) fn start_view_change(&mut self, view: u32, cx: &mut Cx<'_>) {
        cx.cite(START_VIEW_CHANGE);
        self.enter_view(view, ReplicaStatus::ViewChange(ProcessSet::new(), BTreeMap::new()), cx);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::StartViewChange(view));
        }
    }

    /// Counts `from` as changing to `view`. Returns false if the view is stale or has started, or
    /// if this replica is recovering.
    pub(super) fn on_start_view_change(
        &mut self,
        from: Process,
        view: u32,
        cx: &mut Cx<'_>,
    ) -> bool {
        if matches!(self.status, ReplicaStatus::Recovering(..)) || view < self.view {
            return false;
        }
        if view > self.view {
            self.start_view_change(view, cx);
        }
        let ReplicaStatus::ViewChange(others, _) = &mut self.status else { return false };
        if others.insert(from) && others.len() + 1 == majority(cx.group) {
            self.send_do_view_change(cx);
        }
        true
    }

    /// Sends this replica's log and last normal view to the new primary.
    fn send_do_view_change(&mut self, cx: &mut Cx<'_>) {
        cx.cite(DO_VIEW_CHANGE);
        let report = ViewChangeReport {
            last_normal_view: self.last_normal_view,
            log: self.log.clone(),
            commit: self.commit,
        };
        let primary = leader(self.view, cx.config.first_leader, cx.group);
        if primary != cx.me {
            return cx.send(primary, Message::DoViewChange(self.view, report));
        }
        if let ReplicaStatus::ViewChange(_, reports) = &mut self.status {
            reports.insert(cx.me, report);
        }
    }

    /// Handles `DoViewChange`, which also counts as the sender's `StartViewChange`.
    pub(super) fn on_do_view_change(
        &mut self,
        from: Process,
        view: u32,
        report: ViewChangeReport,
        cx: &mut Cx<'_>,
    ) {
        if !self.on_start_view_change(from, view, cx) {
            return;
        }
        let ReplicaStatus::ViewChange(_, reports) = &mut self.status else { return };
        reports.insert(from, report);
        if reports.len() < majority(cx.group) || !reports.contains_key(&cx.me) {
            return;
        }
        let rank = |report: &&ViewChangeReport| (report.last_normal_view, report.log.len());
        let Some(best) = reports.values().max_by_key(rank) else { return };
        let (log, commit) = (best.log.clone(), reports.values().map(|one| one.commit).max());
        self.start_view(&log, commit.unwrap_or_default(), cx);
    }

    /// Starts the new view as its primary, with the given log and commit number.
    fn start_view(&mut self, log: &[CommandEntry], commit: u64, cx: &mut Cx<'_>) {
        cx.cite(START_VIEW);
        self.replace_entries(0, log, cx);
        self.status = ReplicaStatus::Normal(BTreeMap::new());
        self.last_normal_view = self.view;
        cx.output(LogOutput::Leads { term: self.view });
        cx.cancel_timer(Timer::ViewTimeout);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::StartView(self.view, log.to_vec(), commit));
        }
        self.commit_through(commit, cx);
        for (number, value) in self.unlogged_commands(cx) {
            self.append(cx.me, number, value, cx);
        }
    }

    pub(super) fn on_start_view(
        &mut self,
        from: Process,
        (view, commit): (u32, u64),
        log: &[CommandEntry],
        cx: &mut Cx<'_>,
    ) {
        let begun = view == self.view && self.is_normal();
        if view < self.view || begun || matches!(self.status, ReplicaStatus::Recovering(..)) {
            return;
        }
        cx.cite(FOLLOW);
        self.replace_entries(0, log, cx);
        self.follow(from, (view, commit), cx);
    }

    /// Sends `Recovery` to all other replicas.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_>) {
        cx.cite(RECOVER);
        self.reset_view_timer(cx);
        let boots = cx.stable().boots;
        cx.group.others(cx.me).for_each(|other| cx.send(other, Message::Recovery(boots)));
    }

    pub(super) fn on_recovery(&self, from: Process, boots: u32, cx: &mut Cx<'_>) {
        if self.is_normal() {
            cx.cite(ANSWER);
            let state = self.is_primary(cx).then(|| (self.log.clone(), self.commit));
            cx.send(from, Message::RecoveryResponse(boots, self.view, state));
        }
    }

    pub(super) fn on_recovery_response(
        &mut self,
        from: Process,
        boots: u32,
        answer: RecoveryReply,
        cx: &mut Cx<'_>,
    ) {
        let ReplicaStatus::Recovering(nonce, answers) = &mut self.status else { return };
        if boots != *nonce {
            return;
        }
        answers.insert(from, answer);
        let latest = answers.values().map(|(view, _)| *view).max().unwrap_or_default();
        let primary = leader(latest, cx.config.first_leader, cx.group);
        let state = answers.get(&primary).filter(|(view, _)| *view == latest);
        let Some((log, commit)) = state.and_then(|(_, state)| state.clone()) else { return };
        if answers.len() < majority(cx.group) {
            return;
        }
        cx.cite(RECOVERED);
        self.replace_entries(0, &log, cx);
        let stored = self.view;
        if stored <= latest {
            return self.follow(primary, (latest, commit), cx);
        }
        self.last_normal_view = latest;
        self.commit_through(commit, cx);
        self.start_view_change(stored, cx);
    }
}
