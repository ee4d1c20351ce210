//! Pipelined Fast-HotStuff as first published, up to the first decision.
//!
//! Problem: consensus. Source: Jalalzai, Niu, Feng 2020, first version on arXiv. Claimed
//! resilience: n > 3f traitors, partial synchrony.
//!
//! HotStuff decides a block with two certified successors, and Fast-HotStuff one with a certified
//! child. It has no locks. Instead a leader proves that it extends the right block: with a quorum
//! certificate (QC) of the previous view, or with the highest QCs of a quorum (an aggregated QC).
//!
//! What differs: a chain decides the value that its first leader proposed, and later blocks carry
//! no value. Certificates are implied: a traitor presents only those that it has, and as leader
//! proposes only what it can justify. A process that decides sends the proof to all and halts.
//! Timeouts do not grow and views are not synchronised, so termination is not promised.
//!
//! The known attack is from Bano et al., "Twins: BFT Systems Made Robust". A block and its child
//! need not be of consecutive views, so a conflicting block can be certified between them. No
//! process has to lie. Partitions cut off each leader that has just formed a QC, so that two chains
//! grow in turns and both are decided. `--set repaired=yes` requires consecutive views, as later
//! versions of the paper do.

use std::collections::BTreeMap;

use quorate::prelude::*;

use crate::{leader, quorum};

rules! {
    PROPOSE = "propose": "If the leader has a QC of the previous view, or NEW-VIEW from a quorum, \
        then it adds a block to the chain with the highest QC.";
    VOTE = "vote": "If a proposal is of this view or a later one, then send a vote to the next \
        leader, and enter its view.";
    CERTIFY = "certify": "If a quorum has voted for a chain, then those votes are a QC.";
    DECIDE = "commit": "If a block has a certified child, then decide the chain's value, and show \
        the proof to all.";
    LEARN_DECISION = "told": "If another process proves a decision, then decide the same.";
    NEW_VIEW = "new-view": "If no proposal arrives in time, then enter the next view, and send the \
        highest QC to its leader.";
}

const REPAIRED: Parameter = Parameter {
    key: "repaired",
    values: &["no", "yes"],
    text: "whether a block is decided only if its certified child is of the next view",
};

/// The time for which a process waits for a proposal, in message delays.
const VIEW_TIMEOUT_DELAYS: u64 = 6;

/// A chain of blocks, represented by the view of each block and the value of the first.
#[derive(Clone, Default, Data)]
pub(crate) struct Chain {
    views: Vec<u32>,
    value: Value,
}

impl Chain {
    /// Returns the view of the last block, or 0 for the empty chain.
    fn view(&self) -> u32 {
        self.views.last().copied().unwrap_or(0)
    }

    /// Returns the chain without its last block, unless that leaves no block.
    fn parent(&self) -> Option<Self> {
        let (_, views) = self.views.split_last()?;
        (!views.is_empty()).then(|| Self { views: views.to_vec(), value: self.value })
    }

    /// Returns the chain with a new block of `view`.
    fn child(&self, view: u32) -> Self {
        Self { views: [&self.views[..], &[view]].concat(), value: self.value }
    }

    fn first_block(view: u32, value: Value) -> Self {
        Self { views: vec![view], value }
    }
}

#[derive(Clone, Data)]
#[data(except(Bits))]
pub(crate) enum Message {
    /// A chain with a new last block. The QC or aggregated QC that justifies it is implied.
    Propose(Chain),
    /// A vote, sent to the leader of the next view.
    Vote(Chain),
    /// The view that the sender enters and its highest certified chain, sent to the view's leader.
    NewView(u32, Option<Chain>),
    /// The decided value. The QCs that prove the decision are implied.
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

/// The state of one process of Fast-HotStuff.
#[derive(Clone, Default, Data)]
pub(crate) struct FastHotStuff {
    /// The lowest view in which this process may still vote.
    view: u32,
    input: Option<Value>,
    /// The last view in which this process proposed.
    proposed: u32,
    /// The known certified chains, by view. A correct process uses only the highest, but a traitor
    /// may present any.
    certified: BTreeMap<u32, Chain>,
    votes: BTreeMap<Chain, ProcessSet>,
    /// For each view that this process leads, the view of the QC in each sender's NEW-VIEW.
    reports: BTreeMap<u32, BTreeMap<Process, u32>>,
    decided: bool,
}

type Cx<'a> = Context<'a, FastHotStuff>;

impl FastHotStuff {
    fn highest_certified(&self) -> Option<&Chain> {
        self.certified.values().next_back()
    }

    /// Enters `view` unless it has been reached, and discards what only earlier views need.
    fn advance_to(&mut self, view: u32, cx: &mut Cx<'_>) {
        if view > self.view {
            self.view = view;
            self.votes.retain(|chain, _| chain.view().saturating_add(1) >= view);
            // The reports of the last proposal stay, since they show what else it could have been.
            self.reports.retain(|at, _| at.saturating_add(1) >= view);
            cx.set_timer((), VIEW_TIMEOUT_DELAYS * cx.config.delay_ticks);
        }
    }

    /// Records a certified chain, and applies the commit rule to it.
    fn learn(&mut self, chain: Chain, cx: &mut Cx<'_>) {
        let repaired = cx.config.text(REPAIRED.key) == Some("yes");
        if let [.., block, child] = chain.views[..]
            && (!repaired || child == block.saturating_add(1))
        {
            cx.cite(DECIDE);
            return self.halt(chain.value, cx);
        }
        self.certified.insert(chain.view(), chain);
    }

    /// Proposes once in `view`, if this process leads it and can justify a block.
    fn propose(&mut self, view: u32, cx: &mut Cx<'_>) {
        let is_open = !self.decided && view >= self.view && view > self.proposed;
        let highest = self.highest_certified().map_or(0, Chain::view);
        let reports = self.reports.get(&view).map_or(0, BTreeMap::len);
        let justified =
            highest.saturating_add(1) == view || (highest < view && reports >= quorum(cx.group));
        if !is_open || !justified || leader(view, cx.config) != cx.me {
            return;
        }
        let extended = self.highest_certified().map(|chain| chain.child(view));
        let new = self.input.map(|value| Chain::first_block(view, value));
        let Some(chain) = extended.or(new) else { return };
        cx.cite(PROPOSE);
        self.proposed = view;
        cx.broadcast(Message::Propose(chain));
    }

    fn on_propose(&mut self, chain: Chain, cx: &mut Cx<'_>) {
        if let Some(parent) = chain.parent() {
            self.learn(parent, cx);
        }
        if !self.decided && chain.view() >= self.view {
            cx.cite(VOTE);
            self.advance_to(chain.view().saturating_add(1), cx);
            cx.send(leader(self.view, cx.config), Message::Vote(chain));
        }
    }

    fn on_vote(&mut self, from: Process, chain: Chain, cx: &mut Cx<'_>) {
        let voters = self.votes.entry(chain.clone()).or_default();
        if voters.insert(from) && voters.len() == quorum(cx.group) {
            cx.cite(CERTIFY);
            let next = chain.view().saturating_add(1);
            self.learn(chain, cx);
            self.propose(next, cx);
        }
    }

    fn on_new_view(&mut self, from: Process, view: u32, high: Option<Chain>, cx: &mut Cx<'_>) {
        let reports = self.reports.entry(view).or_default();
        reports.entry(from).or_insert(high.as_ref().map_or(0, Chain::view));
        if let Some(chain) = high {
            self.learn(chain, cx);
        }
        self.propose(view, cx);
    }

    /// Outputs and announces the decision, and discards all other state except the view number.
    fn halt(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.output(value);
        cx.cancel_timer(());
        cx.broadcast(Message::Decided(value));
        *self = Self { view: self.view, decided: true, ..Self::default() };
    }

    /// Returns the proposals that the leader `me` can justify in `view`. A QC must be of the
    /// previous view, or the highest in some quorum of reports that includes the leader's own.
    fn provable_proposals(&self, me: Process, view: u32, setup: &Setup) -> Vec<Message> {
        let justifies = |high: u32| {
            let reports = self.reports.get(&view).into_iter().flatten();
            let others = reports.filter(|(sender, at)| **sender != me && **at <= high).count();
            high.saturating_add(1) == view || others + 1 >= quorum(setup.group)
        };
        let parents = self.certified.range(..view).filter(|(at, _)| justifies(**at));
        let extended = parents.map(|(_, chain)| chain.child(view));
        let values = setup.domain.values().filter(|_| justifies(0));
        let new = values.map(|value| Chain::first_block(view, value));
        extended.chain(new).map(Message::Propose).collect()
    }
}

impl Protocol for FastHotStuff {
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
        new.advance_to(1, cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if !self.decided && self.input.is_none() {
            self.input = Some(input);
            self.propose(self.view, cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.is_obsolete(from, &message) {
            return;
        }
        match message {
            Message::Propose(chain) if from == leader(chain.view(), cx.config) => {
                self.on_propose(chain, cx);
            }
            Message::Propose(_) | Message::Corrupted => {}
            Message::Vote(chain) => self.on_vote(from, chain, cx),
            Message::NewView(view, high) => self.on_new_view(from, view, high, cx),
            Message::Decided(value) => {
                cx.cite(LEARN_DECISION);
                self.halt(value, cx);
            }
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        if !self.decided {
            cx.cite(NEW_VIEW);
            self.advance_to(self.view.saturating_add(1), cx);
            let high = self.highest_certified().cloned();
            cx.send(leader(self.view, cx.config), Message::NewView(self.view, high));
        }
    }

    fn is_obsolete(&self, _: Process, message: &Message) -> bool {
        self.decided
            || match message {
                Message::Vote(chain) => chain.view().saturating_add(1) < self.view,
                Message::NewView(view, _) => *view < self.view,
                Message::Propose(_) | Message::Decided(_) => false,
                Message::Corrupted => true,
            }
    }

    /// Returns the messages that a traitor can send without forging a signature. In place of an
    /// honest message, that is any justified proposal, or a NEW-VIEW with any QC that it has.
    /// Unsolicited, it is a vote that the receiver would count, a NEW-VIEW without a QC and, from
    /// the first leader, any first block.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        let ByzantineContext { me, config, state, .. } = traitor;
        let messages = match honest {
            Some(Message::Propose(chain)) => state.provable_proposals(me, chain.view(), config),
            Some(Message::NewView(view, _)) => {
                let known = state.certified.range(..view).map(|(_, chain)| Some(chain.clone()));
                known.chain([None]).map(|high| Message::NewView(*view, high)).collect()
            }
            Some(message) => vec![message.clone()],
            None if state.decided => Vec::new(),
            None => {
                let open = state.votes.iter().filter(|(_, voters)| !voters.contains(me));
                let mut all: Vec<_> = open.map(|(chain, _)| Message::Vote(chain.clone())).collect();
                if state.view > 1 && leader(state.view, config) == to {
                    all.push(Message::NewView(state.view, None));
                }
                if state.view == 1 && leader(1, config) == me {
                    all.extend(state.provable_proposals(me, 1, config));
                }
                all
            }
        };
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        Description {
            title: "HotStuff without locks, which decides a block with one certified child",
            source: "Jalalzai, Niu, Feng 2020, first version; broken by Bano et al. 2021",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            promises: &["agreement"],
            special: Some("leader"),
            parameters: &[REPAIRED],
            rules: RULES.to_vec(),
            ..Description::new("fast-hotstuff")
        }
    }
}
