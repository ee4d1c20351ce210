//! Chained HotStuff, up to the first decision: one kind of vote, and three consecutive views
//! decide.
//!
//! Problem: consensus. Source: Yin, Malkhi, Reiter, Gueta, Abraham 2019, algorithm 5.
//! Resilience: n > 3f traitors; safe under any message behaviour, and terminates after GST.
//!
//! Each leader appends a block to a chain, with a quorum certificate for the previous block. So one
//! vote serves three blocks at once. If three blocks of a chain come from three consecutive views,
//! the first of them is decided: no other chain can have been certified in between, and enough
//! processes have locked this one.
//!
//! What differs: a chain decides the value that its first leader proposed, and later blocks carry
//! no value. Views without a block are omitted from a chain instead of being filled with dummy
//! blocks, so view numbers must be compared. Messages carry no signatures: a traitor can present
//! only certificates that it has. A process that decides sends the proof to all and halts.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineContext, Claim, Context, Cost, Data, DefaultSearch, Description, Domain,
    Faults, Group, LieSpace, Process, ProcessSet, ProofBounds, Protocol, Setup, Timing, Value,
    mutants, rules,
};
use quorate_problems::Consensus;

use super::signed_message_bit_flips::sealed;
use super::{leader, quorum};
use crate::multicast::common::send_others;

rules! {
    PROPOSE = "1": "If you lead a view, then add a block to the certified chain that ends latest, \
        and send the chain to all.";
    VOTE = "2": "If a chain extends the locked chain, or its certificate is of a later view than \
        the lock, then send the next leader your vote for it. Vote once in a view.";
    LOCK = "3": "If a block has a certified child, then lock the chain up to that block.";
    CERTIFY = "4": "If a quorum has voted for a chain, then the chain is certified.";
    DECIDE = "5": "If a block and its two certified successors are of three views in a row, then \
        decide the chain's value, and show the proof to all.";
    LEARN_DECISION = "told": "If another process proves a decision, then decide the same.";
    NEXT = "6": "If no proposal arrives in time, then enter the next view, and send the highest \
        certified chain that you know to all.";
    JOIN = "7": "If f+1 processes are in later views, then enter the first of these views.";
}

mutants! {
    IGNORES_VIEW_GAPS = "gaps" breaks DECIDE: "decides a block with two certified successors, of \
        whatever views", "several programs; found by tests of relab/hotstuff";
}

/// The immutable configuration of HotStuff.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The leader of the first view.
    pub first_leader: Process,
    /// The number of consecutive views with the same leader. A decision needs four consecutive
    /// views with correct leaders.
    pub views_per_leader: u32,
    /// The time for which a process waits for a proposal before it changes view.
    pub view_timeout_ticks: u64,
}

impl Config {
    fn leader(&self, view: u32, group: Group) -> Process {
        leader(view.saturating_sub(1) / self.views_per_leader.max(1) + 1, self.first_leader, group)
    }
}

/// A chain of blocks, represented by the value of the first block and the view of each block.
#[derive(Clone, Default, Data)]
pub struct ChainOfBlocks {
    views: Vec<u32>,
    value: Value,
}

impl ChainOfBlocks {
    /// Returns the view of the last block, or 0 for the empty chain.
    fn last(&self) -> u32 {
        self.views.last().copied().unwrap_or(0)
    }

    /// Returns the chain with its last `blocks` blocks removed.
    fn without_last(&self, blocks: usize) -> Self {
        let length = self.views.len().saturating_sub(blocks);
        let value = if length == 0 { Value::DEFAULT } else { self.value };
        Self { views: self.views[..length].to_vec(), value }
    }

    /// Returns true if `other` is a prefix of this chain.
    fn extends(&self, other: &Self) -> bool {
        other.views.is_empty() || self.value == other.value && self.views.starts_with(&other.views)
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        let views: Vec<String> = self.views.iter().map(|view| format!("{view}")).collect();
        if views.is_empty() {
            "nothing".into()
        } else {
            format!("{}:{}", name(self.value), views.join("-"))
        }
    }
}

/// A message of HotStuff.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// The leader's proposal: a chain with a new last block. The quorum certificate for the rest of
    /// the chain is implied.
    Propose(ChainOfBlocks),
    /// A vote for a proposed chain of blocks, sent to the next view's leader.
    Vote(ChainOfBlocks),
    /// Announces that the sender enters this view, with its highest certified chain.
    NewView(u32, ChainOfBlocks),
    /// Message that announces the decided value. The certificates that prove the decision are
    /// implied.
    Decided(Value),
    /// A message whose signature is invalid after a bit flip.
    Corrupted,
}

sealed!(
    enum Message {
        Propose(chain),
        Vote(chain),
        NewView(view, chain),
        Decided(value),
        Corrupted,
    }
);

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Propose(chain) => format!("propose {}", chain.show(name)),
            Self::Vote(chain) => format!("vote {}", chain.show(name)),
            Self::NewView(view, chain) => {
                format!("new-view {view}, certified {}", chain.show(name))
            }
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Corrupted => "corrupted".into(),
        }
    }
}

/// The timer that triggers a view change.
#[derive(Clone, Copy, Data)]
pub struct ViewTimeout;

/// The state of one process of HotStuff.
#[derive(Clone, Default, Data)]
pub struct HotStuff {
    view: u32,
    input: Option<Value>,
    /// The last view in which this process voted. `proposed` is the last one in which it proposed.
    voted: u32,
    proposed: u32,
    /// The known certified chains, by the view of their last block. A correct process uses only the
    /// highest, but a traitor may present any.
    certified: BTreeMap<u32, ChainOfBlocks>,
    locked: ChainOfBlocks,
    /// The votes for chains that end in the current view, the previous one or a later one.
    votes: BTreeMap<ChainOfBlocks, ProcessSet>,
    /// For the current and each later view, the processes that have entered it.
    entered: BTreeMap<u32, ProcessSet>,
    /// True once the view timer has been started in the current view.
    timer_started: bool,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, HotStuff>;

/// Returns the number of processes that have entered `view` or a later one.
fn reached(entered: &BTreeMap<u32, ProcessSet>, view: u32) -> usize {
    let mut all = ProcessSet::new();
    for p in entered.range(view..).flat_map(|(_, sender)| sender.iter()) {
        all.insert(p);
    }
    all.len()
}

impl HotStuff {
    /// Enters `view`. Discards the new-view messages of earlier views, and the votes from before
    /// the previous view.
    fn enter_view(&mut self, view: u32, cx: &mut Cx<'_>) {
        self.view = view;
        self.timer_started = false;
        self.entered = self.entered.split_off(&view);
        self.votes.retain(|chain, _| chain.last() + 1 >= view);
        cx.cancel_timer(ViewTimeout);
    }

    fn start_view_timer(&mut self, cx: &mut Cx<'_>) {
        self.timer_started = true;
        cx.set_timer(ViewTimeout, cx.config.view_timeout_ticks);
    }

    /// Records that `sender` has entered `view`. The view timer starts once a quorum has reached
    /// the current view, because all other correct processes will then soon reach it too.
    fn record_view_entry(&mut self, sender: Process, view: u32, cx: &mut Cx<'_>) {
        self.entered.entry(view).or_default().insert(sender);
        if !self.timer_started && reached(&self.entered, self.view) >= quorum(cx.group) {
            self.start_view_timer(cx);
        }
    }

    /// Returns the certified chain whose last block has the highest view, or the empty chain if
    /// none is known.
    fn highest_certified(&self) -> ChainOfBlocks {
        self.certified.last_key_value().map(|(_, chain)| chain.clone()).unwrap_or_default()
    }

    /// Records a certified chain.
    fn learn(&mut self, chain: ChainOfBlocks) {
        if !chain.views.is_empty() {
            self.certified.insert(chain.last(), chain);
        }
    }

    /// Proposes a block, once per view, if this process leads the view and has either a quorum of
    /// new-view messages or a quorum certificate from the previous view. Starting a new chain also
    /// needs an input.
    fn propose_if_leader(&mut self, cx: &mut Cx<'_>) {
        let here = self.entered.get(&self.view).map_or(0, ProcessSet::len);
        let justified =
            here >= quorum(cx.group) || self.highest_certified().last() + 1 == self.view;
        let is_leader = cx.config.leader(self.view, cx.group) == cx.me;
        if !is_leader || !justified || self.proposed >= self.view {
            return;
        }
        let mut chain = self.highest_certified();
        if chain.views.is_empty() {
            let Some(own) = self.input else { return };
            chain.value = own;
        }
        cx.cite(PROPOSE);
        chain.views.push(self.view);
        self.proposed = self.view;
        send_others(&Message::Propose(chain.clone()), cx);
        self.on_propose(chain, cx);
    }

    fn on_propose(&mut self, chain: ChainOfBlocks, cx: &mut Cx<'_>) {
        let view = chain.last();
        self.learn(chain.without_last(1));
        if chain.views.len() > 2 && chain.without_last(2).last() > self.locked.last() {
            cx.cite(LOCK);
            self.locked = chain.without_last(2);
        }
        if let [.., a, b, c, _] = chain.views[..]
            && (c == a + 2 && b == a + 1 || cx.has_mutation(IGNORES_VIEW_GAPS))
        {
            cx.cite(DECIDE);
            return self.halt(chain.value, cx);
        }
        let is_safe =
            chain.extends(&self.locked) || chain.without_last(1).last() > self.locked.last();
        if view < self.view || self.voted >= view || !is_safe {
            return;
        }
        cx.cite(VOTE);
        self.voted = view;
        if view > self.view {
            self.enter_view(view, cx);
            self.start_view_timer(cx);
        }
        cx.send(cx.config.leader(view + 1, cx.group), Message::Vote(chain));
    }

    fn on_vote(&mut self, from: Process, chain: ChainOfBlocks, cx: &mut Cx<'_>) {
        let votes = self.votes.entry(chain.clone()).or_default();
        votes.insert(from);
        if votes.len() < quorum(cx.group) {
            return;
        }
        cx.cite(CERTIFY);
        self.votes.remove(&chain);
        let next = chain.last() + 1;
        self.learn(chain);
        if next > self.view {
            self.enter_view(next, cx);
            self.start_view_timer(cx);
        }
        self.propose_if_leader(cx);
    }

    /// Enters the later view `to`, and sends new-view to the others.
    fn change_view(&mut self, to: u32, cx: &mut Cx<'_>) {
        self.enter_view(to, cx);
        self.record_view_entry(cx.me, to, cx);
        send_others(&Message::NewView(to, self.highest_certified()), cx);
        self.propose_if_leader(cx);
    }

    fn on_new_view(&mut self, from: Process, view: u32, chain: ChainOfBlocks, cx: &mut Cx<'_>) {
        self.learn(chain);
        if view < self.view {
            return;
        }
        self.record_view_entry(from, view, cx);
        let next = self.view.saturating_add(1);
        let ahead = reached(&self.entered, next) > usize::from(cx.group.f);
        let first = self.entered.range(next..).next().map(|(view, _)| *view);
        if let Some(view) = first.filter(|_| ahead) {
            cx.cite(JOIN);
            return self.change_view(view, cx);
        }
        self.propose_if_leader(cx);
    }

    /// Outputs and announces the decision, and discards all state except the view number and the
    /// certified chains, which a traitor may still present.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        cx.cancel_timer(ViewTimeout);
        send_others(&Message::Decided(value), cx);
        let certified = core::mem::take(&mut self.certified);
        *self = Self { view: self.view, certified, decided: Some(value), ..Self::default() };
    }
}

impl Protocol for HotStuff {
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

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self::default();
        new.enter_view(1, cx);
        new.start_view_timer(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.decided.is_none() && self.input.is_none() {
            self.input = Some(input);
            self.propose_if_leader(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        let in_domain = |value: Value| cx.config.domain.contains(value);
        match message {
            Message::Propose(chain) => {
                let is_leader = cx.config.leader(chain.last(), cx.group) == from;
                if is_leader && in_domain(chain.value) && chain.views.is_sorted_by(|a, b| a < b) {
                    self.on_propose(chain, cx);
                }
            }
            Message::Vote(chain) if in_domain(chain.value) => self.on_vote(from, chain, cx),
            Message::NewView(view, chain) => self.on_new_view(from, view, chain, cx),
            Message::Decided(value) if in_domain(value) => {
                cx.cite(LEARN_DECISION);
                self.halt(value, cx);
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, ViewTimeout: ViewTimeout, cx: &mut Cx<'_>) {
        if self.decided.is_none() {
            cx.cite(NEXT);
            self.change_view(self.view.saturating_add(1), cx);
        }
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        self.decided.is_some()
            || match message {
                Message::Propose(_) | Message::Decided(_) => false,
                Message::Corrupted => true,
                Message::Vote(chain) => {
                    chain.last() + 1 < self.view
                        || self.votes.get(chain).is_some_and(|votes| votes.contains(from))
                }
                Message::NewView(view, chain) => {
                    *view < self.view && self.certified.contains_key(&chain.last())
                }
            }
    }

    /// Returns the messages that a Byzantine process may send without forging a signature. A leader
    /// may extend any certified chain that it knows, or start a chain with any value. A new-view
    /// message may withhold certificates. Unsolicited messages are the votes that the receiver
    /// would count.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let ByzantineContext { me, state, .. } = traitor;
        let domain = traitor.config.domain;
        let messages: Vec<Message> = match honest {
            Some(Message::Propose(chain)) => {
                let view = chain.last();
                let next = |chain: ChainOfBlocks, value| {
                    let views = chain.views.into_iter().chain([view]).collect();
                    Message::Propose(ChainOfBlocks { views, value })
                };
                let old = state.provable_chains().filter(|chain| !chain.views.is_empty());
                let new = domain.values().map(|value| next(ChainOfBlocks::default(), value));
                let old = old.filter(|chain| chain.last() < view);
                old.map(|chain| next(chain.clone(), chain.value)).chain(new).collect()
            }
            Some(Message::NewView(view, _)) => {
                state.provable_chains().map(|chain| Message::NewView(*view, chain)).collect()
            }
            Some(message) => [message.clone()].into(),
            None => {
                let votes = state.votes.keys().cloned().map(Message::Vote);
                votes.filter(|lie| !state.is_obsolete(me, lie)).collect()
            }
        };
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        Description {
            aliases: &["chained-hotstuff"],
            title: "a chain of blocks, each with a quorum's votes for the last one",
            source: "Yin, Malkhi, Reiter, Gueta, Abraham 2019",
            notes: "All votes go to the next leader, so a view costs 2(n-1) messages instead of \
                n(n-1). A block is decided three views later.\n\n\
                In the paper, views without a block are filled with dummy blocks, and \"parent\" \
                means \"of the view before\". Implementations omit the dummy blocks. If they then \
                do not compare view numbers, two alternating chains can both be decided.\n\n\
                A decision takes four consecutive views with correct leaders, so each leader has \
                four views. With --set turn=1 the leader changes in every view, and with n = 4 one \
                crash prevents all decisions.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            proof: ProofBounds { rounds: 6, timeouts: Some(1), ..ProofBounds::VOTING },
            default_search: Some(DefaultSearch {
                inputs: "0,1",
                only_last_is_byzantine: true,
                lies: Some(1),
                ..DefaultSearch::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "7 delays",
            messages: "(n+7)(n-1)",
            special: Some("leader"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("turn", &["1"])],
            ..Description::new("hotstuff")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["patience", "turn"])?;
        let view_timeout_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        let views_per_leader = setup.number("turn", 4, 1, 1 << 16)? as u32;
        Ok(Config {
            domain: setup.domain,
            first_leader: setup.special,
            views_per_leader,
            view_timeout_ticks,
        })
    }

    /// Returns the time allowed for termination: the views of f+1 leaders and of the leader at GST,
    /// and the time to synchronise views.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        let views = u64::from(config.views_per_leader).saturating_mul(u64::from(group.f) + 3);
        2 * views.saturating_mul(config.view_timeout_ticks)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let is_leader = inputs.get(config.first_leader.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = if n == 1 { 0 } else { 7 };
        is_leader.then_some(Cost { rounds, messages: (n - 1) * (n + 7) })
    }
}

impl HotStuff {
    /// Returns the certified chains that a process in this state can present, including the empty
    /// one.
    fn provable_chains(&self) -> impl Iterator<Item = ChainOfBlocks> + '_ {
        self.certified.values().cloned().chain([ChainOfBlocks::default()])
    }
}

fn claims() -> Vec<Claim> {
    let mut claims = crate::views::pbft::claims();
    for claim in claims.iter_mut().filter(|claim| claim.requirement == "termination") {
        claim.unless = &[("turn", "")];
    }
    claims
}
