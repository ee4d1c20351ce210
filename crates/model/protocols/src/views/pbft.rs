//! Practical Byzantine fault tolerance, for a single request.
//!
//! Problem: consensus. Source: Castro, Liskov 1999, sections 4.2 and 4.4.
//! Resilience: n > 3f traitors, signed messages; never two decisions, whatever messages do; decides
//! once delays are bounded.
//!
//! Two quorums share a correct process, and a correct process votes once in a view: so in one view
//! only one value gets a quorum of PREPAREs. Before anybody decides, a quorum has stored such a
//! certificate. The next leader asks a quorum: it hears of the certificate, and must propose the
//! same value again.
//!
//! What differs: there is one request, so sequence numbers, checkpoints and clients are left out,
//! and a process that has decided shows the proof to all and halts. Signatures are not part of a
//! message: a traitor reports only certificates that it has, and as a leader it proposes only what
//! some quorum of reports allows. The leader's proposal counts as its PREPARE.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use core::marker::PhantomData;

use quorate_kernel::{
    Context, Cost, Data, Description, Domain, Group, Process, ProcessSet, Protocol, Setup,
    Turncoat, Value, Vocabulary, mutants, rules,
};
use quorate_problems::Consensus;

use super::sealed::sealed;
use super::{count, leader, quorum};
use crate::multicast::letter::send_others;

mod choice;
mod lies;
mod listed;

pub(crate) use self::listed::{OWN_MUTANTS, claims};

use self::choice::Scale;

rules! {
    PRE_PREPARE = "pre-prepare": "the leader of a view proposes: its own value in the first view, \
        later one that the reports allow";
    PREPARE = "prepare": "accept the first proposal of a view's leader, and send PREPARE for it to \
        all";
    COMMIT = "commit": "a quorum sent PREPARE for the accepted value: it is prepared; send COMMIT \
        to all";
    DECIDE = "committed": "a quorum sent COMMIT for a value: decide it";
    TELL = "reply": "show the proof of a decision to all, and halt";
    TOLD = "told": "another process proves a decision: decide the same";
    VIEW_CHANGE = "view-change": "no decision in time: leave the view, and report to all the last \
        prepared value";
    JOIN = "join": "f+1 processes are in later views: enter the first of these";
    NEW_VIEW = "new-view": "the next leader has reports of a quorum: it must propose the value \
        that was prepared last, or any if none was";
}

mutants! {
    KEEPS_TO_ITSELF = "keeps-to-itself" breaks TELL: "does not help those that the leader left out",
        "Castro, Liskov 1999, with read-only requests; found by Berger, Reiser, Bessani 2021";
    ONE_EXCHANGE = "one-exchange" breaks COMMIT, DECIDE: "decides as soon as a value is prepared, \
        without the second exchange", "NEO's dBFT 1.0, 2016; found by Wang et al. 2020";
    STAYS = "committed-stays" breaks VIEW_CHANGE: "whoever sent COMMIT never leaves the view",
        "NEO's dBFT 2.0, 2019; found by its developers 2023";
    TWO_F = "two-f-plus-one" breaks COMMIT, DECIDE: "takes 2f+1 for a quorum, whatever n is",
        "IBFT, 2017; found by Saltini, Hyland-Wood 2019";
    LOCKED = "unreported-lock" breaks VIEW_CHANGE, NEW_VIEW: "does not report what is prepared, \
        and accepts nothing else from then on", "IBFT, 2017; found by Saltini, Hyland-Wood 2019";
    OLD_EVIDENCE = "old-evidence" breaks NEW_VIEW: "takes a certificate of whatever view before \
        what f+1 accepted later", "Zyzzyva, 2007; found by Abraham et al. 2017";
    BOTH = "both-conditions" breaks NEW_VIEW: "refuses a value if most answers name another, and \
        also if there is a certificate for another", "FaB Paxos, 2005; found by Abraham et al. \
        2017";
}

/// A value, and the view in which something happened to it.
pub type Evidence = (u32, Value);

/// How many views ahead of its own a process keeps messages for.
const AHEAD: u32 = 8;

/// The form of the protocol.
pub trait Form: Data {
    /// True if a value is decided after the first exchange where all n accepted it.
    const FAST: bool;

    /// The description of this form.
    fn describe() -> Description;
}

/// The form with two exchanges.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TwoExchanges;

impl Form for TwoExchanges {
    const FAST: bool = false;

    fn describe() -> Description {
        listed::describe()
    }
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The leader of the first view.
    pub first: Process,
    /// How long to wait for a decision before leaving a view.
    pub patience_ticks: u64,
}

/// What a process reports of earlier views.
#[derive(Clone, Copy, Default, Data)]
pub struct Report {
    /// What it accepted last; said only where a first exchange can decide.
    pub accepted: Option<Evidence>,
    /// What was prepared last, as far as it knows: it has the votes to prove it.
    pub prepared: Option<Evidence>,
}

/// What is sent, with the view that it is about.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// The leader's proposal.
    PrePrepare(u32, Value),
    /// A vote of the first exchange.
    Prepare(u32, Value),
    /// A vote of the second exchange.
    Commit(u32, Value),
    /// A process enters a view, with its report.
    ViewChange(u32, Report),
    /// What was decided, with its proof.
    Decided(Value),
    /// Something with a broken signature.
    Garbled,
}

sealed!(
    enum Message {
        PrePrepare(view, value),
        Prepare(view, value),
        Commit(view, value),
        ViewChange(view, report),
        Decided(value),
        Garbled,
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
            Self::Garbled => "garbled".into(),
        }
    }
}

/// The one timer: leave the view.
#[derive(Clone, Copy, Data)]
pub struct Impatience;

/// What came in a view, by sender. The leader's proposal is among the PREPAREs.
#[derive(Clone, Default, Data)]
pub struct Votes {
    prepares: BTreeMap<Process, Value>,
    commits: BTreeMap<Process, Value>,
    /// The first quorum of reports; their contents are the leader's to know.
    reports: BTreeMap<Process, Report>,
}

/// One process.
#[derive(Clone, Data)]
pub struct Pbft<F: Form> {
    view: u32,
    own: Option<Value>,
    /// The last proposal that it accepted.
    accepted: Option<Evidence>,
    /// What was prepared in each view. Only the last counts; a traitor may report any.
    prepared: BTreeMap<u32, Value>,
    /// The votes of this view and of later ones.
    votes: BTreeMap<u32, Votes>,
    /// True if the leader's time in this view has begun.
    timed: bool,
    decided: Option<Value>,
    form: PhantomData<F>,
}

type Cx<'a, F> = Context<'a, Pbft<F>>;

/// Two sets of so many share a correct process.
fn enough<F: Form>(cx: &Cx<'_, F>) -> usize {
    if cx.is_flawed(TWO_F) { 2 * usize::from(cx.group.f) + 1 } else { quorum(cx.group) }
}

impl<F: Form> Pbft<F> {
    /// True if it has accepted a proposal in its view.
    fn has_accepted(&self) -> bool {
        self.accepted.is_some_and(|(at, _)| at == self.view)
    }

    fn last_prepared(&self) -> Option<Evidence> {
        self.prepared.last_key_value().map(|(view, value)| (*view, *value))
    }

    /// Proposes, if it leads the view and may.
    fn lead(&mut self, cx: &mut Cx<'_, F>) {
        if leader(self.view, cx.config.first, cx.group) != cx.me || self.has_accepted() {
            return;
        }
        let value = if self.view == 1 {
            self.own
        } else {
            let reports = self.votes.get(&self.view).map(|votes| &votes.reports);
            let Some(reports) = reports.filter(|all| all.len() >= enough(cx)) else { return };
            cx.cite(NEW_VIEW);
            let own = self.last_prepared().map(|(_, value)| value).or(self.own);
            choice::of(reports.values(), Scale::of(cx), cx.group, cx.config.domain).pick(own)
        };
        let Some(value) = value else { return };
        cx.cite(PRE_PREPARE);
        send_others(&Message::PrePrepare(self.view, value), cx);
        self.accept(value, cx);
    }

    /// Votes for what the leader of the view proposes.
    fn accept(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        let locked = self.last_prepared().is_some_and(|(_, prepared)| prepared != value);
        if locked && cx.is_flawed(LOCKED) {
            return;
        }
        self.accepted = Some((self.view, value));
        let leader = leader(self.view, cx.config.first, cx.group);
        let prepares = &mut self.votes.entry(self.view).or_default().prepares;
        prepares.insert(leader, value);
        if leader != cx.me {
            cx.cite(PREPARE);
            prepares.insert(cx.me, value);
            send_others(&Message::Prepare(self.view, value), cx);
        }
        self.tally(cx);
    }

    /// Counts the votes of the view.
    fn tally(&mut self, cx: &mut Cx<'_, F>) {
        let view = self.view;
        let votes = self.votes.entry(view).or_default();
        let accepted = self.accepted.filter(|(at, _)| *at == view).map(|(_, value)| value);
        if let Some(value) = accepted {
            let all = count(&votes.prepares, value);
            if all >= enough(cx) && !self.prepared.contains_key(&view) {
                cx.cite(COMMIT);
                self.prepared.insert(view, value);
                votes.commits.insert(cx.me, value);
                send_others(&Message::Commit(view, value), cx);
            }
            let fast = F::FAST && all == cx.group.size();
            let at_once = cx.is_flawed(ONE_EXCHANGE) && all >= enough(cx);
            if fast || at_once {
                return self.decide(value, cx);
            }
        }
        let decided = cx.config.domain.values().find(|v| count(&votes.commits, *v) >= enough(cx));
        if let Some(value) = decided {
            self.decide(value, cx);
        }
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        cx.cite(DECIDE);
        self.halt(value, cx);
    }

    /// Hands out the decision, and forgets all that led to it.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_, F>) {
        cx.output(value);
        cx.cancel_timer(Impatience);
        if !cx.is_flawed(KEEPS_TO_ITSELF) {
            cx.cite(TELL);
            send_others(&Message::Decided(value), cx);
        }
        let view = self.view;
        *self = Self { view, decided: Some(value), ..Self::new() };
    }

    fn new() -> Self {
        Self {
            view: 1,
            own: None,
            accepted: None,
            prepared: BTreeMap::new(),
            votes: BTreeMap::new(),
            timed: false,
            decided: None,
            form: PhantomData,
        }
    }

    /// Begins a view; what came for earlier ones is of no use any more.
    fn enter(&mut self, view: u32, cx: &mut Cx<'_, F>) {
        self.view = view;
        self.votes = self.votes.split_off(&view);
        self.timed = false;
        cx.cancel_timer(Impatience);
    }

    /// From now on the leader has its time.
    fn wait(&mut self, cx: &mut Cx<'_, F>) {
        self.timed = true;
        cx.set_timer(Impatience, cx.config.patience_ticks);
    }

    /// The number of processes that have reported to enter a view or a later one.
    fn reached(&self, view: u32) -> usize {
        let later = self.votes.range(view..);
        let who = later.flat_map(|(_, votes)| votes.reports.keys().copied());
        who.collect::<ProcessSet>().len()
    }

    /// Leaves the view for a later one.
    fn change_view(&mut self, to: u32, cx: &mut Cx<'_, F>) {
        if cx.is_flawed(STAYS) && self.prepared.contains_key(&self.view) {
            return;
        }
        cx.cite(VIEW_CHANGE);
        self.enter(to, cx);
        let accepted = self.accepted.filter(|_| F::FAST);
        let prepared = self.last_prepared().filter(|_| !cx.is_flawed(LOCKED));
        let report = Report { accepted, prepared };
        send_others(&Message::ViewChange(to, report), cx);
        self.on_report(cx.me, to, report, cx);
    }

    fn on_report(&mut self, from: Process, view: u32, report: Report, cx: &mut Cx<'_, F>) {
        let reports = &mut self.votes.entry(view).or_default().reports;
        if reports.len() < enough(cx) {
            let leads = leader(view, cx.config.first, cx.group) == cx.me;
            reports.insert(from, if leads { report } else { Report::default() });
        }
        // Follow f+1 others into later views.
        let next = self.view.saturating_add(1);
        let later = self.votes.range(next..).find(|(_, votes)| !votes.reports.is_empty());
        let first = later.map(|(view, _)| *view);
        if let Some(first) = first.filter(|_| self.reached(next) > usize::from(cx.group.f)) {
            cx.cite(JOIN);
            return self.change_view(first, cx);
        }
        if !self.timed && self.reached(self.view) >= enough(cx) {
            // All others are here or beyond, or soon will be.
            self.wait(cx);
        }
        self.lead(cx);
    }

    fn on_pre_prepare(&mut self, view: u32, value: Value, cx: &mut Cx<'_, F>) {
        let stays = cx.is_flawed(STAYS) && self.prepared.contains_key(&self.view);
        if view > self.view && !stays {
            self.enter(view, cx);
            self.wait(cx);
        }
        if view == self.view && !self.has_accepted() {
            self.accept(value, cx);
        }
    }
}

impl<F: Form> Protocol for Pbft<F> {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = Impatience;
    type Stable = ();

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.view
    }

    fn start(cx: &mut Cx<'_, F>) -> Self {
        let mut new = Self::new();
        new.wait(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, F>) {
        if self.decided.is_none() && self.own.is_none() {
            self.own = Some(input);
            self.lead(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_, F>) {
        if self.is_past(from, &message) {
            return;
        }
        let domain = cx.config.domain;
        let leads = |view| leader(view, cx.config.first, cx.group) == from;
        match message {
            Message::PrePrepare(_, value)
            | Message::Prepare(_, value)
            | Message::Commit(_, value)
            | Message::Decided(value)
                if !domain.contains(value) => {}
            Message::PrePrepare(view, value) if leads(view) => self.on_pre_prepare(view, value, cx),
            Message::PrePrepare(..) => {}
            Message::Prepare(view, value) => {
                let votes = self.votes.entry(view).or_default();
                votes.prepares.entry(from).or_insert(value);
                self.tally(cx);
            }
            Message::Commit(view, value) => {
                let votes = self.votes.entry(view).or_default();
                votes.commits.entry(from).or_insert(value);
                self.tally(cx);
            }
            Message::ViewChange(view, report) => self.on_report(from, view, report, cx),
            Message::Decided(value) => {
                cx.cite(TOLD);
                self.halt(value, cx);
            }
            Message::Garbled => {}
        }
    }

    fn on_timer(&mut self, Impatience: Impatience, cx: &mut Cx<'_, F>) {
        if self.decided.is_none() {
            self.change_view(self.view.saturating_add(1), cx);
        }
    }

    fn is_past(&self, from: Process, message: &Message) -> bool {
        let open = self.view..=self.view.saturating_add(AHEAD);
        let votes = |view: &u32| self.votes.get(view);
        self.decided.is_some()
            || match message {
                Message::PrePrepare(view, _) => {
                    *view < self.view || *view == self.view && self.has_accepted()
                }
                Message::Prepare(view, _) => {
                    let counted = |votes: &Votes| votes.prepares.contains_key(&from);
                    let prepared = !F::FAST && self.prepared.contains_key(view);
                    !open.contains(view) || prepared || votes(view).is_some_and(counted)
                }
                Message::Commit(view, _) => {
                    let counted = |votes: &Votes| votes.commits.contains_key(&from);
                    !open.contains(view) || votes(view).is_some_and(counted)
                }
                Message::ViewChange(view, _) => {
                    let counted = |votes: &Votes| votes.reports.contains_key(&from);
                    !open.contains(view) || votes(view).is_some_and(counted)
                }
                Message::Decided(_) => false,
                Message::Garbled => true,
            }
    }

    fn describe() -> Description {
        F::describe()
    }

    /// A view takes five delays if its leader is correct.
    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], &["patience"])?;
        let patience_ticks = setup.number("patience", 8 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, first: setup.special, patience_ticks })
    }

    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        to: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        lies::lies(liar, to, honest)
    }

    /// Of f+2 leaders in a row one is correct and has all its time.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        2 * (u64::from(group.f) + 3) * config.patience_ticks
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = super::delays(group, if F::FAST { 2 } else { 3 });
        leads.then_some(Cost { rounds, messages: 3 * n * (n - 1) })
    }
}
