//! Chained HotStuff, up to the first decision: one kind of vote, and three views in a row decide.
//!
//! Problem: consensus. Source: Yin, Malkhi, Reiter, Gueta, Abraham 2019, algorithm 5.
//! Resilience: n > 3f traitors; never two decisions, whatever messages do; decides once delays are
//! bounded.
//!
//! Each leader adds a block to a chain and shows a quorum of votes for the block before it. So one
//! vote serves three blocks at once. If three blocks of one chain come from three views in a row,
//! the first of them is decided: no other chain can have got a certificate in between, and enough
//! processes have locked this one.
//!
//! What differs: a chain decides the value that its first leader proposed, and later blocks add
//! nothing to it. Views without a block are left out of a chain, and not filled with dummy blocks,
//! so that their numbers have to be compared. Signatures are not part of a message: a traitor shows
//! only certificates that it has. Who decides shows the proof to all and halts.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Process, ProcessSet,
    Protocol, Search, Setup, Timing, Turncoat, Value, Vocabulary, mutants, rules,
};
use quorate_problems::Consensus;

use super::sealed::sealed;
use super::{leader, quorum};
use crate::multicast::letter::send_others;

rules! {
    PROPOSE = "1": "the leader of a view adds a block to the certified chain that ends latest, and \
        sends the chain to all";
    VOTE = "2": "vote once in a view: for a chain that goes on from the locked one, or whose \
        certificate is of a later view than the lock; send the vote to the next leader";
    LOCK = "3": "a block has a certified child: lock the chain up to it";
    CERTIFY = "4": "a quorum voted for a chain: it is certified";
    DECIDE = "5": "a block and its two certified successors are of three views in a row: decide \
        the chain's value, and show the proof to all";
    TOLD = "told": "another process proves a decision: decide the same";
    NEXT = "6": "no proposal in time: enter the next view, and tell all which certified chain that \
        you know ends latest";
    JOIN = "7": "f+1 processes are in later views: enter the first of these";
}

mutants! {
    GAPS = "gaps" breaks DECIDE: "decides a block with two certified successors, of whatever views",
        "several programs; found by tests of relab/hotstuff";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The leader of the first view.
    pub first: Process,
    /// The number of views that a leader has in a row.
    pub turn: u32,
    /// How long to wait for a proposal.
    pub patience_ticks: u64,
}

impl Config {
    fn leader(&self, view: u32, group: Group) -> Process {
        leader(view.saturating_sub(1) / self.turn.max(1) + 1, self.first, group)
    }
}

/// A chain of blocks: the value of the first, and the views of all.
#[derive(Clone, Default, Data)]
pub struct Chain {
    views: Vec<u32>,
    value: Value,
}

impl Chain {
    /// The view of the last block; 0 before the first.
    fn last(&self) -> u32 {
        self.views.last().copied().unwrap_or(0)
    }

    /// The chain without its last blocks.
    fn without(&self, blocks: usize) -> Self {
        let length = self.views.len().saturating_sub(blocks);
        let value = if length == 0 { Value::DEFAULT } else { self.value };
        Self { views: self.views[..length].to_vec(), value }
    }

    /// True if it begins with all of another chain.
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

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message {
    /// A chain with a new block, and the certificate of all before it.
    Propose(Chain),
    /// A vote for a chain.
    Vote(Chain),
    /// The sender enters this view, and knows this certified chain.
    NewView(u32, Chain),
    /// What was decided, with its proof.
    Decided(Value),
    /// Something with a broken signature.
    Garbled,
}

sealed!(
    enum Message {
        Propose(chain),
        Vote(chain),
        NewView(view, chain),
        Decided(value),
        Garbled,
    }
);

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Propose(chain) => format!("propose {}", chain.show(name)),
            Self::Vote(chain) => format!("vote {}", chain.show(name)),
            Self::NewView(view, chain) => format!("view {view}, knows {}", chain.show(name)),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Garbled => "garbled".into(),
        }
    }
}

/// The one timer: enter the next view.
#[derive(Clone, Copy, Data)]
pub struct Impatience;

/// One process.
#[derive(Clone, Default, Data)]
pub struct HotStuff {
    view: u32,
    own: Option<Value>,
    /// The last view in which it voted, and in which it proposed.
    voted: u32,
    proposed: u32,
    /// The certified chains that it knows, by the view in which they end. Only the last counts; a
    /// traitor may show any.
    certified: BTreeMap<u32, Chain>,
    locked: Chain,
    /// Votes for chains that end in this view or the last one.
    votes: BTreeMap<Chain, ProcessSet>,
    /// The processes that entered this view, and later ones.
    entered: BTreeMap<u32, ProcessSet>,
    /// True if the leader's time in this view has begun.
    timed: bool,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, HotStuff>;

/// The number of processes that entered a view or a later one.
fn reached(entered: &BTreeMap<u32, ProcessSet>, view: u32) -> usize {
    let mut all = ProcessSet::new();
    for p in entered.range(view..).flat_map(|(_, who)| who.iter()) {
        all.insert(p);
    }
    all.len()
}

impl HotStuff {
    /// Enters a view; what came for earlier ones is of no use any more.
    fn enter(&mut self, view: u32, cx: &mut Cx<'_>) {
        self.view = view;
        self.timed = false;
        self.entered = self.entered.split_off(&view);
        self.votes.retain(|chain, _| chain.last() + 1 >= view);
        cx.cancel_timer(Impatience);
    }

    /// From now on the leader has its time.
    fn wait(&mut self, cx: &mut Cx<'_>) {
        self.timed = true;
        cx.set_timer(Impatience, cx.config.patience_ticks);
    }

    /// Notes that somebody has entered a view. Once a quorum is in one's own view or beyond it, all
    /// others are or soon will be.
    fn note(&mut self, who: Process, view: u32, cx: &mut Cx<'_>) {
        self.entered.entry(view).or_default().insert(who);
        if !self.timed && reached(&self.entered, self.view) >= quorum(cx.group) {
            self.wait(cx);
        }
    }

    /// The certified chain that ends latest.
    fn latest(&self) -> Chain {
        self.certified.last_key_value().map(|(_, chain)| chain.clone()).unwrap_or_default()
    }

    /// Learns of a certified chain.
    fn learn(&mut self, chain: Chain) {
        if !chain.views.is_empty() {
            self.certified.insert(chain.last(), chain);
        }
    }

    /// Proposes, if it leads the view and knows what a quorum knows.
    fn lead(&mut self, cx: &mut Cx<'_>) {
        let here = self.entered.get(&self.view).map_or(0, ProcessSet::len);
        let asked = here >= quorum(cx.group) || self.latest().last() + 1 == self.view;
        let leads = cx.config.leader(self.view, cx.group) == cx.me;
        if !leads || !asked || self.proposed >= self.view {
            return;
        }
        let mut chain = self.latest();
        if chain.views.is_empty() {
            let Some(own) = self.own else { return };
            chain.value = own;
        }
        cx.cite(PROPOSE);
        chain.views.push(self.view);
        self.proposed = self.view;
        send_others(&Message::Propose(chain.clone()), cx);
        self.on_propose(chain, cx);
    }

    fn on_propose(&mut self, chain: Chain, cx: &mut Cx<'_>) {
        let view = chain.last();
        self.learn(chain.without(1));
        if chain.views.len() > 2 && chain.without(2).last() > self.locked.last() {
            cx.cite(LOCK);
            self.locked = chain.without(2);
        }
        if let [.., a, b, c, _] = chain.views[..]
            && (c == a + 2 && b == a + 1 || cx.is_flawed(GAPS))
        {
            cx.cite(DECIDE);
            return self.halt(chain.value, cx);
        }
        let free = chain.extends(&self.locked) || chain.without(1).last() > self.locked.last();
        if view < self.view || self.voted >= view || !free {
            return;
        }
        cx.cite(VOTE);
        self.voted = view;
        if view > self.view {
            self.enter(view, cx);
            self.wait(cx);
        }
        cx.send(cx.config.leader(view + 1, cx.group), Message::Vote(chain));
    }

    fn on_vote(&mut self, from: Process, chain: Chain, cx: &mut Cx<'_>) {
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
            self.enter(next, cx);
            self.wait(cx);
        }
        self.lead(cx);
    }

    /// Leaves the view for a later one.
    fn change_view(&mut self, to: u32, cx: &mut Cx<'_>) {
        self.enter(to, cx);
        self.note(cx.me, to, cx);
        send_others(&Message::NewView(to, self.latest()), cx);
        self.lead(cx);
    }

    fn on_new_view(&mut self, from: Process, view: u32, chain: Chain, cx: &mut Cx<'_>) {
        self.learn(chain);
        if view < self.view {
            return;
        }
        self.note(from, view, cx);
        let next = self.view.saturating_add(1);
        let ahead = reached(&self.entered, next) > usize::from(cx.group.f);
        let first = self.entered.range(next..).next().map(|(view, _)| *view);
        if let Some(view) = first.filter(|_| ahead) {
            cx.cite(JOIN);
            return self.change_view(view, cx);
        }
        self.lead(cx);
    }

    /// Hands out the decision, and forgets all but the certificates: a traitor may still show them.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        cx.cancel_timer(Impatience);
        send_others(&Message::Decided(value), cx);
        let certified = core::mem::take(&mut self.certified);
        *self = Self { view: self.view, certified, decided: Some(value), ..Self::default() };
    }
}

impl Protocol for HotStuff {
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

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self::default();
        new.enter(1, cx);
        new.wait(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if self.decided.is_none() && self.own.is_none() {
            self.own = Some(input);
            self.lead(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_past(from, &message) {
            return;
        }
        let known = |value: Value| cx.config.domain.contains(value);
        match message {
            Message::Propose(chain) => {
                let leads = cx.config.leader(chain.last(), cx.group) == from;
                if leads && known(chain.value) && chain.views.is_sorted_by(|a, b| a < b) {
                    self.on_propose(chain, cx);
                }
            }
            Message::Vote(chain) if known(chain.value) => self.on_vote(from, chain, cx),
            Message::NewView(view, chain) => self.on_new_view(from, view, chain, cx),
            Message::Decided(value) if known(value) => {
                cx.cite(TOLD);
                self.halt(value, cx);
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, Impatience: Impatience, cx: &mut Cx<'_>) {
        if self.decided.is_none() {
            cx.cite(NEXT);
            self.change_view(self.view.saturating_add(1), cx);
        }
    }

    fn is_past(&self, from: Process, message: &Message) -> bool {
        self.decided.is_some()
            || match message {
                Message::Propose(_) | Message::Decided(_) => false,
                Message::Garbled => true,
                Message::Vote(chain) => {
                    chain.last() + 1 < self.view
                        || self.votes.get(chain).is_some_and(|votes| votes.contains(from))
                }
                Message::NewView(view, chain) => {
                    *view < self.view && self.certified.contains_key(&chain.last())
                }
            }
    }

    /// A leader may go on from any certified chain that it knows, and begin a chain with any value;
    /// a report may keep certificates back. Out of turn, any vote that the receiver counts.
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        let Turncoat { me, state, .. } = liar;
        let domain = liar.config.domain;
        let words: Vec<Message> = match honest {
            Some(Message::Propose(chain)) => {
                let view = chain.last();
                let next = |chain: Chain, value| {
                    let views = chain.views.into_iter().chain([view]).collect();
                    Message::Propose(Chain { views, value })
                };
                let old = state.known().filter(|chain| !chain.views.is_empty());
                let new = domain.values().map(|value| next(Chain::default(), value));
                let old = old.filter(|chain| chain.last() < view);
                old.map(|chain| next(chain.clone(), chain.value)).chain(new).collect()
            }
            Some(Message::NewView(view, _)) => {
                state.known().map(|chain| Message::NewView(*view, chain)).collect()
            }
            Some(message) => [message.clone()].into(),
            None => {
                let votes = state.votes.keys().cloned().map(Message::Vote);
                votes.filter(|word| !state.is_past(me, word)).collect()
            }
        };
        Vocabulary::one_of(words)
    }

    fn describe() -> Description {
        Description {
            aliases: &["chained-hotstuff"],
            title: "a chain of blocks, each with a quorum's votes for the last one",
            source: "Yin, Malkhi, Reiter, Gueta, Abraham 2019",
            notes: "All votes go to the next leader, so that a view costs 2(n-1) messages and not \
                n(n-1). A block is decided three views later. In the paper views without a block \
                are filled with dummy blocks, and \"parent\" means \"of the view before\". \
                Programs leave the dummy blocks out; if they do not compare views then, two chains \
                that take turns are both decided. A decision takes four views in a row whose \
                leaders are correct, so each leader has four; with --set turn=1 they change in \
                every view, and with n = 4 one crash stops everything.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            default_search: Some(Search {
                inputs: "0,1",
                last_lies: true,
                lies: Some(1),
                ..Search::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "7 delays",
            messages: "(n+7)(n-1)",
            special: Some("leader"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("hotstuff")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], &["patience", "turn"])?;
        let patience_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        let turn = setup.number("turn", 4, 1, 1 << 16)? as u32;
        Ok(Config { domain: setup.domain, first: setup.special, turn, patience_ticks })
    }

    /// The turns of f+1 leaders, the one that was under way, and what it takes to meet in a view.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        let views = u64::from(config.turn).saturating_mul(u64::from(group.f) + 3);
        2 * views.saturating_mul(config.patience_ticks)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = if n == 1 { 0 } else { 7 };
        leads.then_some(Cost { rounds, messages: (n - 1) * (n + 7) })
    }
}

impl HotStuff {
    /// The certified chains that a process in this state can show, the empty one included.
    fn known(&self) -> impl Iterator<Item = Chain> + '_ {
        self.certified.values().cloned().chain([Chain::default()])
    }
}

fn claims() -> Vec<Claim> {
    let mut claims = crate::views::pbft::claims();
    for claim in claims.iter_mut().filter(|claim| claim.requirement == "termination") {
        claim.unless = &[("turn", "")];
    }
    claims
}
