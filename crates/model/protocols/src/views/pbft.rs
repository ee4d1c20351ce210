//! Practical Byzantine Fault Tolerance (PBFT), for a single request.
//!
//! Problem: consensus. Source: Castro, Liskov 1999, sections 4.2 and 4.4. Resilience: n > 3f
//! traitors, signed messages; safe under any message behaviour, and terminates after GST.
//!
//! Two quorums share a correct process, and a correct process votes once per view. So only one
//! value can get a quorum of PREPAREs in a view. Before any process decides, a quorum has stored
//! such a certificate. The next leader hears from a quorum, so it learns of the certificate and
//! must propose the same value again.
//!
//! What differs: there is one request, so sequence numbers, checkpoints and clients are omitted. A
//! process that decides sends the proof to all and halts. Messages carry no signatures: a traitor
//! reports only certificates that it has, and as leader it proposes only what some quorum of
//! reports allows. The leader's proposal counts as its PREPARE.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use core::marker::PhantomData;

use quorate_kernel::{
    ByzantineContext, Context, Cost, Data, Description, Domain, Group, LieSpace, Mutation, Process,
    ProcessSet, Protocol, Setup, Value, mutants, rules,
};
use quorate_problems::Consensus;
use quorate_threshold::QuorumSize;

use super::signed_message_bit_flips::sealed;
use super::{count, leader, quorum};
use crate::multicast::common::send_others;

mod byzantine_messages;
mod description;
mod safe_values;

pub(crate) use self::description::{CLASSIC_MUTANTS, claims};

use self::safe_values::ViewChangeEvidenceRule;

rules! {
    PRE_PREPARE = "pre-prepare": "If you lead a view, then propose a value: your own in the first \
        view, and later a value that the reports allow.";
    PREPARE = "prepare": "If a proposal is the first from the view's leader, then accept it, and \
        send PREPARE for it to all.";
    COMMIT = "commit": "If a quorum has sent PREPARE for the accepted value, then the value is \
        prepared. Send COMMIT for it to all.";
    DECIDE = "committed": "If a quorum has sent COMMIT for a value, then decide that value.";
    ANNOUNCE = "reply": "If you have decided, then show the proof to all, and halt.";
    LEARN_DECISION = "told": "If another process proves a decision, then decide the same.";
    VIEW_CHANGE = "view-change": "If there is no decision in time, then leave the view, and report \
        your last prepared value to all.";
    JOIN = "join": "If f+1 processes are in later views, then enter the first of these views.";
    NEW_VIEW = "new-view": "If the next leader has reports from a quorum, then it must propose the \
        value that was prepared last. If none was prepared, then any value will do.";
}

mutants! {
    KEEPS_TO_ITSELF = "keeps-to-itself" breaks ANNOUNCE: "does not help those that the leader left \
        out", "Castro, Liskov 1999, with read-only requests; found by Berger, Reiser, Bessani 2021";
    ONE_EXCHANGE = "one-exchange" breaks COMMIT, DECIDE: "decides as soon as a value is prepared, \
        without the second exchange", "NEO's dBFT 1.0, 2016; found by Wang et al. 2020";
    COMMITTED_STAYS = "committed-stays" breaks VIEW_CHANGE: "never leaves a view in which it has \
        sent COMMIT", "NEO's dBFT 2.0, 2019; found by its developers 2023";
    TWO_F_PLUS_ONE = "two-f-plus-one" breaks COMMIT, DECIDE: "takes 2f+1 for a quorum, whatever n \
        is", "IBFT, 2017; found by Saltini, Hyland-Wood 2019";
    UNREPORTED_LOCK = "unreported-lock" breaks VIEW_CHANGE, NEW_VIEW: "does not report what is \
        prepared, and accepts nothing else from then on",
        "IBFT, 2017; found by Saltini, Hyland-Wood 2019";
    OLD_EVIDENCE = "old-evidence" breaks NEW_VIEW: "prefers a certificate of any view to what f+1 \
        processes accepted later", "Zyzzyva, 2007; found by Abraham et al. 2017";
    BOTH_CONDITIONS = "both-conditions" breaks NEW_VIEW: "refuses a value if most answers name \
        another, and also if there is a certificate for another",
        "FaB Paxos, 2005; found by Abraham et al. 2017";
}

/// A view, and the value that was accepted or prepared in it.
pub type ValueInView = (u32, Value);

/// The number of views beyond the current one for which messages are buffered.
const MAX_VIEWS_AHEAD: u32 = 8;

/// A variant of PBFT: with or without a fast path.
pub trait PbftVariant: Data {
    /// True if a value is decided after the prepare phase when all n processes have accepted it.
    const FAST: bool;

    /// Returns the catalogue description of this PBFT variant: its name, source, rules and
    /// correctness claims.
    fn describe() -> Description;
}

/// Selects classic PBFT, which always runs both the prepare and the commit phase.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ClassicPbftVariant;

impl PbftVariant for ClassicPbftVariant {
    const FAST: bool = false;

    fn describe() -> Description {
        description::describe()
    }
}

/// The immutable configuration of PBFT.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The leader of the first view.
    pub first_leader: Process,
    /// The time for which a process waits for a decision before it changes view.
    pub view_timeout_ticks: u64,
}

/// The evidence from earlier views that a process sends in VIEW-CHANGE.
#[derive(Clone, Copy, Default, Data)]
pub struct ViewChangeReport {
    /// The view and value of the last proposal that the process accepted. Only the variant with a
    /// fast path (FaB) reports it.
    pub accepted: Option<ValueInView>,
    /// The latest view and value for which the process holds a prepared certificate (a quorum of
    /// PREPAREs).
    pub prepared: Option<ValueInView>,
}

/// A PBFT message. Where the first field is a `u32`, it is the view.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// PRE-PREPARE: the leader's proposal of a value in a view.
    PrePrepare(u32, Value),
    /// A vote in the prepare phase.
    Prepare(u32, Value),
    /// A vote in the commit phase.
    Commit(u32, Value),
    /// Announces that the sender enters the view, with its evidence from earlier views.
    ViewChange(u32, ViewChangeReport),
    /// Message that announces the decided value. The quorum of votes that proves the decision is
    /// implied.
    Decided(Value),
    /// A message whose signature is invalid after a bit flip.
    Corrupted,
}

sealed!(
    enum Message {
        PrePrepare(view, value),
        Prepare(view, value),
        Commit(view, value),
        ViewChange(view, report),
        Decided(value),
        Corrupted,
    }
);

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::PrePrepare(view, value) => format!("pre-prepare {view}: {}", name(*value)),
            Self::Prepare(view, value) => format!("prepare {view}: {}", name(*value)),
            Self::Commit(view, value) => format!("commit {view}: {}", name(*value)),
            Self::ViewChange(view, report) => {
                let mut text = format!("view-change {view}");
                if let Some((at, value)) = report.accepted {
                    text.push_str(&format!(", accepted {} in {at}", name(value)));
                }
                if let Some((at, value)) = report.prepared {
                    text.push_str(&format!(", prepared {} in {at}", name(value)));
                }
                text
            }
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Corrupted => "corrupted".into(),
        }
    }
}

/// The timer that triggers a view change.
#[derive(Clone, Copy, Data)]
pub struct ViewTimeout;

/// The messages received for one view, by sender. The leader's proposal counts as its PREPARE.
#[derive(Clone, Default, Data)]
pub struct ViewVotes {
    prepares: BTreeMap<Process, Value>,
    commits: BTreeMap<Process, Value>,
    /// The first quorum of VIEW-CHANGE reports. Only the view's leader stores their contents.
    reports: BTreeMap<Process, ViewChangeReport>,
}

/// The state of one process of PBFT.
#[derive(Clone, Data)]
pub struct Pbft<F: PbftVariant> {
    view: u32,
    input: Option<Value>,
    /// The view and value of the last proposal that this process accepted.
    accepted: Option<ValueInView>,
    /// The value prepared in each view. A correct process reports only the last, but a traitor may
    /// report any.
    prepared: BTreeMap<u32, Value>,
    /// The PREPARE, COMMIT and VIEW-CHANGE messages received for the current view and later ones,
    /// by view.
    votes: BTreeMap<u32, ViewVotes>,
    /// True once the view timer has been started in the current view.
    timer_started: bool,
    decided: Option<Value>,
    variant: PhantomData<F>,
}

type Cx<'a, F> = Context<'a, Pbft<F>>;

/// Returns the quorum size, for which any two quorums share a correct process.
fn quorum_size<F: PbftVariant>(cx: &Cx<'_, F>) -> usize {
    let (mutation, size) = MUTANT_QUORUM;
    if cx.has_mutation(mutation) {
        quorate_threshold::quorum_size(size, cx.group)
    } else {
        quorum(cx.group)
    }
}

/// The mutant that changes the size of a quorum, with that size.
pub(crate) const MUTANT_QUORUM: (Mutation, QuorumSize) = (TWO_F_PLUS_ONE, |_, f| 2 * f + 1);

impl<F: PbftVariant> Pbft<F> {
    /// Returns true if this process has accepted a proposal in the current view.
    fn has_accepted(&self) -> bool {
        self.accepted.is_some_and(|(at, _)| at == self.view)
    }

    fn last_prepared(&self) -> Option<ValueInView> {
        self.prepared.last_key_value().map(|(view, value)| (*view, *value))
    }

    /// Sends PRE-PREPARE if this process leads the view and has a value that it may propose.
    fn propose_if_leader(&mut self, cx: &mut Cx<'_, F>) {
        if leader(self.view, cx.config.first_leader, cx.group) != cx.me || self.has_accepted() {
            return;
        }
        let value = if self.view == 1 {
            self.input
        } else {
            let reports = self.votes.get(&self.view).map(|votes| &votes.reports);
            let Some(reports) = reports.filter(|all| all.len() >= quorum_size(cx)) else { return };
            cx.cite(NEW_VIEW);
            let own = self.last_prepared().map(|(_, value)| value).or(self.input);
            safe_values::from_reports(
                reports.values(),
                ViewChangeEvidenceRule::current(cx),
                cx.group,
                cx.config.domain,
            )
            .pick(own)
        };
        let Some(value) = value else { return };
        cx.cite(PRE_PREPARE);
        send_others(&Message::PrePrepare(self.view, value), cx);
        self.accept(value, cx);
    }

    /// Accepts the leader's proposal, and sends PREPARE unless this process is the leader.
    fn accept(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        let locked = self.last_prepared().is_some_and(|(_, prepared)| prepared != value);
        if locked && cx.has_mutation(UNREPORTED_LOCK) {
            return;
        }
        self.accepted = Some((self.view, value));
        let leader = leader(self.view, cx.config.first_leader, cx.group);
        let prepares = &mut self.votes.entry(self.view).or_default().prepares;
        prepares.insert(leader, value);
        if leader != cx.me {
            cx.cite(PREPARE);
            prepares.insert(cx.me, value);
            send_others(&Message::Prepare(self.view, value), cx);
        }
        self.count_votes(cx);
    }

    /// Sends COMMIT or decides if the current view has the necessary votes.
    fn count_votes(&mut self, cx: &mut Cx<'_, F>) {
        let view = self.view;
        let votes = self.votes.entry(view).or_default();
        let accepted = self.accepted.filter(|(at, _)| *at == view).map(|(_, value)| value);
        if let Some(value) = accepted {
            let all = count(&votes.prepares, value);
            if all >= quorum_size(cx) && !self.prepared.contains_key(&view) {
                cx.cite(COMMIT);
                self.prepared.insert(view, value);
                votes.commits.insert(cx.me, value);
                send_others(&Message::Commit(view, value), cx);
            }
            let fast = F::FAST && all == cx.group.size();
            let at_once = cx.has_mutation(ONE_EXCHANGE) && all >= quorum_size(cx);
            if fast || at_once {
                return self.decide(value, cx);
            }
        }
        let decided =
            cx.config.domain.values().find(|v| count(&votes.commits, *v) >= quorum_size(cx));
        if let Some(value) = decided {
            self.decide(value, cx);
        }
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        cx.cite(DECIDE);
        self.halt(value, cx);
    }

    /// Outputs and announces the decision, and discards all other state except the view number.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        cx.output(value);
        cx.cancel_timer(ViewTimeout);
        if !cx.has_mutation(KEEPS_TO_ITSELF) {
            cx.cite(ANNOUNCE);
            send_others(&Message::Decided(value), cx);
        }
        let view = self.view;
        *self = Self { view, decided: Some(value), ..Self::new() };
    }

    fn new() -> Self {
        Self {
            view: 1,
            input: None,
            accepted: None,
            prepared: BTreeMap::new(),
            votes: BTreeMap::new(),
            timer_started: false,
            decided: None,
            variant: PhantomData,
        }
    }

    /// Enters `view`, and discards the messages of earlier views.
    fn enter_view(&mut self, view: u32, cx: &mut Cx<'_, F>) {
        self.view = view;
        self.votes = self.votes.split_off(&view);
        self.timer_started = false;
        cx.cancel_timer(ViewTimeout);
    }

    fn start_view_timer(&mut self, cx: &mut Cx<'_, F>) {
        self.timer_started = true;
        cx.set_timer(ViewTimeout, cx.config.view_timeout_ticks);
    }

    /// Returns the number of processes that have sent VIEW-CHANGE for `view` or a later one.
    fn reached(&self, view: u32) -> usize {
        let later = self.votes.range(view..);
        let senders = later.flat_map(|(_, votes)| votes.reports.keys().copied());
        senders.collect::<ProcessSet>().len()
    }

    /// Enters the later view `to`, and sends VIEW-CHANGE to the others.
    fn change_view(&mut self, to: u32, cx: &mut Cx<'_, F>) {
        if cx.has_mutation(COMMITTED_STAYS) && self.prepared.contains_key(&self.view) {
            return;
        }
        cx.cite(VIEW_CHANGE);
        self.enter_view(to, cx);
        let accepted = self.accepted.filter(|_| F::FAST);
        let prepared = self.last_prepared().filter(|_| !cx.has_mutation(UNREPORTED_LOCK));
        let report = ViewChangeReport { accepted, prepared };
        send_others(&Message::ViewChange(to, report), cx);
        self.on_view_change(cx.me, to, report, cx);
    }

    fn on_view_change(
        &mut self,
        from: Process,
        view: u32,
        report: ViewChangeReport,
        cx: &mut Cx<'_, F>,
    ) {
        let reports = &mut self.votes.entry(view).or_default().reports;
        if reports.len() < quorum_size(cx) {
            let is_leader = leader(view, cx.config.first_leader, cx.group) == cx.me;
            reports.insert(from, if is_leader { report } else { ViewChangeReport::default() });
        }
        // Follow f+1 others into later views.
        let next = self.view.saturating_add(1);
        let later = self.votes.range(next..).find(|(_, votes)| !votes.reports.is_empty());
        let first = later.map(|(view, _)| *view);
        if let Some(first) = first.filter(|_| self.reached(next) > usize::from(cx.group.f)) {
            cx.cite(JOIN);
            return self.change_view(first, cx);
        }
        if !self.timer_started && self.reached(self.view) >= quorum_size(cx) {
            // A quorum has reached this view, so all correct processes have or soon will.
            self.start_view_timer(cx);
        }
        self.propose_if_leader(cx);
    }

    fn on_pre_prepare(&mut self, view: u32, value: Value, cx: &mut Cx<'_, F>) {
        let stays = cx.has_mutation(COMMITTED_STAYS) && self.prepared.contains_key(&self.view);
        if view > self.view && !stays {
            self.enter_view(view, cx);
            self.start_view_timer(cx);
        }
        if view == self.view && !self.has_accepted() {
            self.accept(value, cx);
        }
    }
}

impl<F: PbftVariant> Protocol for Pbft<F> {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = ViewTimeout;
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.view
    }

    fn start(cx: &mut Cx<'_, F>) -> Self {
        let mut new = Self::new();
        new.start_view_timer(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, F>) {
        if self.decided.is_none() && self.input.is_none() {
            self.input = Some(input);
            self.propose_if_leader(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_, F>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        let domain = cx.config.domain;
        let is_leader = |view| leader(view, cx.config.first_leader, cx.group) == from;
        match message {
            Message::PrePrepare(_, value)
            | Message::Prepare(_, value)
            | Message::Commit(_, value)
            | Message::Decided(value)
                if !domain.contains(value) => {}
            Message::PrePrepare(view, value) if is_leader(view) => {
                self.on_pre_prepare(view, value, cx)
            }
            Message::PrePrepare(..) => {}
            Message::Prepare(view, value) => {
                let votes = self.votes.entry(view).or_default();
                votes.prepares.entry(from).or_insert(value);
                self.count_votes(cx);
            }
            Message::Commit(view, value) => {
                let votes = self.votes.entry(view).or_default();
                votes.commits.entry(from).or_insert(value);
                self.count_votes(cx);
            }
            Message::ViewChange(view, report) => self.on_view_change(from, view, report, cx),
            Message::Decided(value) => {
                cx.cite(LEARN_DECISION);
                self.halt(value, cx);
            }
            Message::Corrupted => {}
        }
    }

    fn on_timer(&mut self, ViewTimeout: ViewTimeout, cx: &mut Cx<'_, F>) {
        if self.decided.is_none() {
            self.change_view(self.view.saturating_add(1), cx);
        }
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        let open = self.view..=self.view.saturating_add(MAX_VIEWS_AHEAD);
        let votes = |view: &u32| self.votes.get(view);
        self.decided.is_some()
            || match message {
                Message::PrePrepare(view, _) => {
                    *view < self.view || *view == self.view && self.has_accepted()
                }
                Message::Prepare(view, _) => {
                    let counted = |votes: &ViewVotes| votes.prepares.contains_key(&from);
                    let prepared = !F::FAST && self.prepared.contains_key(view);
                    !open.contains(view) || prepared || votes(view).is_some_and(counted)
                }
                Message::Commit(view, _) => {
                    let counted = |votes: &ViewVotes| votes.commits.contains_key(&from);
                    !open.contains(view) || votes(view).is_some_and(counted)
                }
                Message::ViewChange(view, _) => {
                    let counted = |votes: &ViewVotes| votes.reports.contains_key(&from);
                    !open.contains(view) || votes(view).is_some_and(counted)
                }
                Message::Decided(_) => false,
                Message::Corrupted => true,
            }
    }

    fn describe() -> Description {
        F::describe()
    }

    /// Builds the configuration. The default timeout exceeds the five delays that a view with a
    /// correct leader takes.
    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["patience"])?;
        let view_timeout_ticks = setup.number("patience", 8 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, first_leader: setup.special, view_timeout_ticks })
    }

    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        byzantine_messages::lies(traitor, to, honest)
    }

    /// Returns the time allowed for termination after GST: 2(f+3) view timeouts. That covers f+2
    /// successive leaders, one of which is correct and has a whole view, with a margin.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        2 * (u64::from(group.f) + 3) * config.view_timeout_ticks
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let is_leader = inputs.get(config.first_leader.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = super::decision_delays(group, if F::FAST { 2 } else { 3 });
        is_leader.then_some(Cost { rounds, messages: 3 * n * (n - 1) })
    }
}
