//! hBFT as published, for a single request: speculative agreement in two message delays.
//!
//! Problem: consensus. Source: Duan, Peisert, Levitt 2015. Claimed resilience: n > 3f traitors,
//! partial synchrony.
//!
//! A replica executes the primary's request speculatively, and sends COMMIT to all. A quorum of
//! matching COMMITs decides. So at least f+1 correct replicas have executed a decided request, and
//! the next primary keeps a request that f+1 replicas report.
//!
//! What differs: there is one request, so sequence numbers, clients and checkpoints are omitted.
//! The paper confirms a new view with its checkpoint subprotocol; here NEW-VIEW is the PREPARE of
//! that view. Where the paper selects the null request, the primary proposes its own value. A
//! replica with a commit certificate sends it to all and halts, instead of reporting it in a view
//! change. Certificates are implied: a Byzantine primary proposes only what some quorum of reports
//! allows. Termination is not promised.
//!
//! The known attack is from Shrestha, Kumar, Duan 2019, "Revisiting hBFT". A quorum of reports may
//! include only one of those f+1 correct replicas. With n = 4, the primary sends a to two replicas
//! and b to the third, and one replica decides a. The next primary hears a once and b twice, once
//! from the traitor, and b is decided too. There is no simple repair: a decision in two delays
//! needs n >= 5f-1 (Kuznetsov, Tonkikh, Zhang 2021), and a view change that detects equivocation.

use std::collections::BTreeMap;

use quorate::prelude::*;

use crate::{leader, quorum};

rules! {
    PREPARE = "prepare": "In the first view, the primary proposes its own value. Later, if f+1 of \
        a quorum of reports name a value, then it proposes that value, and otherwise its own.";
    COMMIT = "commit": "If a proposal is the first of its view, then execute it speculatively, and \
        send COMMIT for it to all.";
    ADOPT = "adopt": "If f+1 replicas have sent COMMIT for a value before any proposal came, then \
        treat that value as the proposal.";
    DECIDE = "committed": "If a quorum has sent COMMIT for a value, then decide it, and show the \
        proof to all.";
    LEARN_DECISION = "told": "If another replica proves a decision, then decide the same.";
    SUSPECT = "suspect": "If f+1 replicas have sent COMMIT for a value other than the executed \
        one, then change the view.";
    VIEW_CHANGE = "view-change": "If you change the view or time out, then leave the view, and \
        report to all the value that you executed last.";
    JOIN = "join": "If f+1 replicas have reported for a later view, then enter it.";
}

/// The time for which a replica waits for a decision in a view, in message delays.
const VIEW_TIMEOUT_DELAYS: u64 = 8;

/// The view and value of the last speculative execution of a replica, if any.
type Report = Option<(u32, Value)>;

/// An hBFT message. Where the first field is a `u32`, it is the view.
#[derive(Clone, Data)]
#[data(except(Bits))]
pub(crate) enum Message {
    /// The primary's proposal. After the first view, the reports that allow it are implied.
    Prepare(u32, Value),
    /// Announces that the sender has executed the value speculatively.
    Commit(u32, Value),
    /// Announces that the sender enters the view.
    ViewChange(u32, Report),
    /// The decided value. The commit certificate is implied.
    Decided(Value),
    /// A message whose signature is invalid after a bit flip.
    Corrupted,
}

/// A traitor cannot forge an implied certificate by flipping a bit.
impl quorate::kernel::Bits for Message {
    fn bits(&self, _: Domain) -> u32 {
        1
    }

    fn flip(&mut self, _: u32, _: Domain) {
        *self = Self::Corrupted;
    }
}

/// The messages received for one view, by sender.
#[derive(Clone, Default, Data)]
struct ViewVotes {
    commits: BTreeMap<Process, Value>,
    /// The first quorum of reports. Only the view's primary stores their contents.
    reports: BTreeMap<Process, Report>,
}

/// The state of one replica of hBFT.
#[derive(Clone, Default, Data)]
pub(crate) struct Hbft {
    view: u32,
    input: Option<Value>,
    /// The last view in which this replica proposed.
    proposed: u32,
    executed: Report,
    /// The messages of the current view and later ones, by view.
    votes: BTreeMap<u32, ViewVotes>,
    decided: bool,
}

type Cx<'a> = Context<'a, Hbft>;

/// Returns the value that f+1 reports name, if any. A quorum has room for two such values only if
/// n > 3f+1; then the one that f+1 replicas executed later wins.
fn selected(reports: &[Report], setup: &Setup) -> Option<Value> {
    let vouched = |value: Value| {
        let mut named: Vec<_> = reports.iter().flatten().filter(|(_, v)| *v == value).collect();
        named.sort_unstable();
        named.into_iter().nth_back(usize::from(setup.group.f))
    };
    setup.domain.values().filter_map(vouched).max().map(|(_, value)| *value)
}

/// Returns the reports that a traitor can send on entering `view`. An execution needs no proof.
fn possible_reports(view: u32, domain: Domain) -> impl Iterator<Item = Report> {
    let claims = (1..view).flat_map(move |at| domain.values().map(move |value| Some((at, value))));
    [None].into_iter().chain(claims)
}

impl Hbft {
    /// Returns the value that this replica has executed in the current view.
    fn executed_in_view(&self) -> Option<Value> {
        self.executed.filter(|(at, _)| *at == self.view).map(|(_, value)| value)
    }

    /// Returns a value for which at least `senders` replicas sent COMMIT in the current view, other
    /// than `except`.
    fn committed_by(&self, senders: usize, except: Option<Value>) -> Option<Value> {
        let commits = &self.votes.get(&self.view)?.commits;
        let count = |value: &Value| commits.values().filter(|other| *other == value).count();
        commits.values().copied().find(|value| Some(*value) != except && count(value) >= senders)
    }

    fn enter_view(&mut self, view: u32, cx: &mut Cx<'_>) {
        self.view = view;
        self.votes = self.votes.split_off(&view);
        cx.set_timer((), VIEW_TIMEOUT_DELAYS * cx.config.delay_ticks);
    }

    fn change_view(&mut self, view: u32, cx: &mut Cx<'_>) {
        cx.cite(VIEW_CHANGE);
        self.enter_view(view, cx);
        cx.broadcast(Message::ViewChange(view, self.executed));
    }

    /// Proposes once per view, if this replica is the primary and has a value that it may propose.
    fn propose(&mut self, cx: &mut Cx<'_>) {
        if leader(self.view, cx.config) != cx.me || self.proposed == self.view {
            return;
        }
        let votes = self.votes.get(&self.view).into_iter();
        let reports: Vec<Report> = votes.flat_map(|all| all.reports.values().copied()).collect();
        if self.view > 1 && reports.len() < quorum(cx.group) {
            return;
        }
        let Some(value) = selected(&reports, cx.config).or(self.input) else { return };
        cx.cite(PREPARE);
        self.proposed = self.view;
        cx.broadcast(Message::Prepare(self.view, value));
    }

    fn execute(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.cite(COMMIT);
        self.executed = Some((self.view, value));
        cx.broadcast(Message::Commit(self.view, value));
    }

    fn count_commits(&mut self, cx: &mut Cx<'_>) {
        let executed = self.executed_in_view();
        if let Some(value) = self.committed_by(quorum(cx.group), None) {
            cx.cite(DECIDE);
            self.halt(value, cx);
        } else if let Some(value) = self.committed_by(usize::from(cx.group.f) + 1, executed) {
            if executed.is_none() {
                cx.cite(ADOPT);
                self.execute(value, cx);
            } else {
                cx.cite(SUSPECT);
                self.change_view(self.view.saturating_add(1), cx);
            }
        }
    }

    fn on_view_change(&mut self, from: Process, view: u32, report: Report, cx: &mut Cx<'_>) {
        let reports = &mut self.votes.entry(view).or_default().reports;
        if reports.len() < quorum(cx.group) {
            reports.entry(from).or_insert(report.filter(|_| leader(view, cx.config) == cx.me));
        }
        if view > self.view && reports.len() > usize::from(cx.group.f) {
            cx.cite(JOIN);
            self.change_view(view, cx);
        }
        self.propose(cx);
    }

    /// Outputs and announces the decision, and discards all other state except the view number.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        cx.cancel_timer(());
        cx.broadcast(Message::Decided(value));
        *self = Self { view: self.view, decided: true, ..Self::default() };
    }

    /// Returns true if the others' reports for `view`, with some report of the primary `me`, allow
    /// it to propose `value`.
    fn can_justify(&self, me: Process, view: u32, value: Value, setup: &Setup) -> bool {
        let reports = self.votes.get(&view).into_iter().flat_map(|votes| &votes.reports);
        let others: Vec<Report> = reports.filter(|(p, _)| **p != me).map(|(_, r)| *r).collect();
        let allows = |own: Report| {
            let all = [&others[..], &[own]].concat();
            all.len() >= quorum(setup.group) && selected(&all, setup).is_none_or(|v| v == value)
        };
        view == 1 || possible_reports(view, setup.domain).any(allows)
    }
}

impl Protocol for Hbft {
    type Problem = Consensus;
    type Config = Setup;
    type Message = Message;
    type Timer = ();
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn round(&self) -> u32 {
        self.view
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self::default();
        new.enter_view(1, cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if !self.decided && self.input.is_none() {
            self.input = Some(input);
            self.propose(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        match message {
            Message::Prepare(view, value) if from == leader(view, cx.config) => {
                if view > self.view {
                    self.enter_view(view, cx);
                }
                self.execute(value, cx);
            }
            Message::Prepare(..) | Message::Corrupted => {}
            Message::Commit(view, value) => {
                self.votes.entry(view).or_default().commits.insert(from, value);
                self.count_commits(cx);
            }
            Message::ViewChange(view, report) => self.on_view_change(from, view, report, cx),
            Message::Decided(value) => {
                cx.cite(LEARN_DECISION);
                self.halt(value, cx);
            }
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        if !self.decided {
            self.change_view(self.view.saturating_add(1), cx);
        }
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        let is_closed = |view: &u32, counted: &dyn Fn(&ViewVotes) -> bool| {
            *view < self.view || self.votes.get(view).is_some_and(counted)
        };
        self.decided
            || match message {
                Message::Prepare(view, _) => {
                    *view < self.view || (*view == self.view && self.executed_in_view().is_some())
                }
                Message::Commit(view, _) => is_closed(view, &|all| all.commits.contains_key(&from)),
                Message::ViewChange(view, _) => {
                    is_closed(view, &|all| all.reports.contains_key(&from))
                }
                Message::Decided(_) => false,
                Message::Corrupted => true,
            }
    }

    /// Returns the messages that a traitor can send without forging a signature: one of the same
    /// kind in place of an honest one or, unsolicited, the COMMITs and reports that the receiver
    /// would count and, from the first primary, any proposal.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let ByzantineContext { me, config, state, last, .. } = traitor;
        let prepares = |view: u32| {
            let values = config.domain.values();
            let allowed = values.filter(move |value| state.can_justify(me, view, *value, config));
            allowed.map(move |value| Message::Prepare(view, value))
        };
        let commits = |view| config.domain.values().map(move |value| Message::Commit(view, value));
        let reports = |view| {
            possible_reports(view, config.domain).map(move |own| Message::ViewChange(view, own))
        };
        let messages = match honest {
            Some(Message::Prepare(view, _)) => prepares(*view).collect(),
            Some(Message::Commit(view, _)) => commits(*view).collect(),
            Some(Message::ViewChange(view, _)) => reports(*view).collect(),
            Some(message @ (Message::Decided(_) | Message::Corrupted)) => vec![message.clone()],
            None => {
                let proposals = prepares(1).filter(|_| leader(1, config) == me);
                let views = [state.view, state.view.saturating_add(1)].into_iter();
                let changes = views.filter(|view| (2..=last).contains(view)).flat_map(reports);
                let all = proposals.chain(commits(state.view)).chain(changes);
                all.filter(|message| !state.is_obsolete(me, message)).collect()
            }
        };
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        Description {
            title: "speculative execution, and a decision in two delays with n > 3f",
            source: "Duan, Peisert, Levitt 2015; broken by Shrestha, Kumar, Duan 2019",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            promises: &["agreement"],
            special: Some("leader"),
            rules: RULES.to_vec(),
            ..Description::new("hbft")
        }
    }
}
