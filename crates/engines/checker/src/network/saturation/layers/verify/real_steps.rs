//! The steps of whole processes with real ballots, as a graph for the saturated search.
//!
//! A *node* is a local state of a process, and an edge is a step. Its *label* lists the *items*
//! that it adds, such as messages and facts. Real ballots have no end, so this graph hides each
//! edge that has a ballot above a bound. A ballot is given by its *key*, a number with the same
//! order, in which 0 stands for no ballot.
//!
//! Hiding edges loses runs. That is harmless, because this search only looks for a state that
//! contradicts a certificate, and the verifier reports how many ballots it has covered.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::any::AnyProblem;
use quorate_kernel::engine::ballots_in;
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Process, Renamed, Renaming};

use crate::StopReason;
use crate::network::model::transition::InternedKind;
use crate::network::saturation::items::{Item, ItemId, ItemSet, Items, Label};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::{Inbox, LocalGraph, Node};
use crate::network::saturation::local_steps::{Edge, EdgeId, LocalSteps, NodeId};

/// The steps of whole processes that keep to the bounds on ballots and on logs.
pub(super) struct RealSteps<'q> {
    /// The graph without those bounds. It is kept when the bound on ballots is raised.
    pub(super) unbounded: LocalGraph<'q>,
    /// The keys of the ballots in all nodes and items, also in those beyond the bound.
    met: BTreeSet<u64>,
    /// The key of the largest ballot that a step may have.
    largest_allowed: u64,
    /// The least value of `largest_allowed` that would allow a step which has been hidden.
    least_hidden: Option<u64>,
    entries_max: usize,
    /// For each node and each item, the key of its largest ballot, or 0. Both lists are extended on
    /// demand.
    highest_of_nodes: Vec<u64>,
    highest_of_items: Vec<u64>,
}

impl<'q> RealSteps<'q> {
    /// Creates a graph that allows no ballot at all, and logs of `entries_max` entries.
    pub(super) fn new(unbounded: LocalGraph<'q>, entries_max: u16) -> Self {
        Self {
            unbounded,
            met: BTreeSet::new(),
            largest_allowed: 0,
            least_hidden: None,
            entries_max: entries_max.into(),
            highest_of_nodes: Vec::new(),
            highest_of_items: Vec::new(),
        }
    }

    /// Raises the bound on ballots just so far that it allows a further step. Returns false if it
    /// has hidden none. Any search of this graph must then begin again.
    pub(super) fn allow_next_ballot(&mut self) -> bool {
        let Some(next) = self.least_hidden.take() else { return false };
        assert!(next > self.largest_allowed, "only a step beyond the bound is hidden");
        self.largest_allowed = next;
        true
    }

    /// Returns the nodes after the first boot of a process, with any of its queues of requests.
    /// They are grouped by the items that the boot adds, and each group is sorted.
    pub(super) fn boots(&mut self, process: Process) -> Vec<(Label, Vec<NodeId>)> {
        let mut groups = BTreeMap::<Label, BTreeSet<NodeId>>::new();
        for config in 0..self.unbounded.interner.question.initial_configs.len() as u16 {
            // Of the configurations that the process cannot tell apart, the first stands for all.
            let interner = &mut self.unbounded.interner;
            if interner.config_classes.representative(process, config) != config {
                continue;
            }

            let boots = interner.first_boot(process, config);
            let range = interner.table.append(None, boots);
            for boot in interner.table.get(range).to_vec() {
                // A first boot has no node before it, so the one after it names the process.
                let (node, items) =
                    self.unbounded.outcome(Node { state: boot.next, summary: 0 }, boot);
                let node = self.unbounded.intern(node);
                let label = self.unbounded.items.intern_label(items);
                if self.allows_ballots(node, label) {
                    groups.entry(label).or_default().insert(node);
                }
            }
        }
        groups.into_iter().map(|(label, nodes)| (label, Vec::from_iter(nodes))).collect()
    }

    /// Returns true if a step that ends in a node and adds a label keeps to the bound on ballots.
    /// Otherwise it notes which bound would allow the step.
    fn allows_ballots(&mut self, node: NodeId, label: Label) -> bool {
        self.find_ballots();
        let items = self.unbounded.items.of(label).iter();
        let of_items = items.map(|item| self.highest_of_items[*item as usize]);
        let highest = of_items.fold(self.highest_of_nodes[node as usize], u64::max);
        if highest <= self.largest_allowed {
            return true;
        }

        if self.least_hidden.is_none_or(|least| highest < least) {
            self.least_hidden = Some(highest);
        }
        false
    }

    /// Finds the ballots of each node and item that is new since the last call.
    fn find_ballots(&mut self) {
        while self.highest_of_nodes.len() < self.unbounded.nodes.len() {
            let ballots = self.ballots_of_node(self.highest_of_nodes.len() as NodeId);
            self.highest_of_nodes.push(ballots.last().copied().unwrap_or(0));
            self.met.extend(ballots);
        }

        while self.highest_of_items.len() < self.unbounded.items.table.len() {
            let ballots = self.ballots_of_item(self.highest_of_items.len() as ItemId);
            self.highest_of_items.push(ballots.last().copied().unwrap_or(0));
            self.met.extend(ballots);
        }
    }

    /// Returns the sorted keys of the ballots that have been met, and are within the bound.
    pub(super) fn ballots(&self) -> Vec<u64> {
        self.met.range(..=self.largest_allowed).copied().collect()
    }

    /// Returns the sorted keys of the ballots in a node: those in its state, and those in what the
    /// monitors keep of its outputs.
    fn ballots_of_node(&mut self, node: NodeId) -> Vec<u64> {
        let graph = &mut self.unbounded;
        let Node { state, summary } = graph.nodes[node as usize];
        graph.work.done += Work::CALL;

        // `ballots_in` passes a renaming that changes nothing, and notes each ballot it meets.
        ballots_in(|recorder| {
            graph.interner.map_rounds(InternedKind::LocalState, state, recorder);
            for history in &graph.facts.summaries[summary as usize] {
                visit_outputs(history, recorder);
            }
        })
    }

    /// Returns the sorted keys of the ballots in an item. Only messages and facts can hold some.
    fn ballots_of_item(&mut self, item: ItemId) -> Vec<u64> {
        let graph = &mut self.unbounded;
        ballots_in(|recorder| match &graph.items.table[item as usize] {
            Item::Message { event, .. } => {
                graph.interner.map_rounds(InternedKind::Event, *event, recorder);
            }
            Item::Fact { history, .. } => visit_outputs(history, recorder),
            _ => {}
        })
    }

    /// Returns true for a message or a fact without a ballot. A proof never forgets such an item,
    /// so the states of its certificate must have it.
    pub(super) fn is_lasting(&self, item: ItemId) -> bool {
        let kind = &self.unbounded.items.table[item as usize];
        matches!(kind, Item::Message { .. } | Item::Fact { .. })
            && self.highest_of_items[item as usize] == 0
    }

    /// Returns the number of entries in the log of a node.
    fn entries_of(&self, node: NodeId) -> usize {
        self.unbounded.local_state(self.unbounded.nodes[node as usize]).state.log_length()
    }
}

/// Shows the ballots in the outputs of a history to a renaming, and leaves the history as it is.
fn visit_outputs(history: &History<AnyProblem>, recorder: &Renaming) {
    for event in history {
        if let LocalEvent::Output(output) = event {
            output.clone().rename(recorder);
        }
    }
}

impl<'q> LocalSteps<'q> for RealSteps<'q> {
    type Inbox = Inbox;
    type Error = StopReason;

    fn items(&self) -> &Items {
        &self.unbounded.items
    }

    fn items_mut(&mut self) -> &mut Items {
        &mut self.unbounded.items
    }

    fn work(&mut self) -> &mut Work<'q> {
        &mut self.unbounded.work
    }

    fn inbox(&mut self, node: NodeId, items: &ItemSet) -> Inbox {
        self.unbounded.inbox(node, items)
    }

    /// Lists the edges of the unbounded graph that keep to the bounds on logs and on ballots.
    fn successors(
        &mut self,
        node: NodeId,
        inbox: &Inbox,
        edges: &mut Vec<EdgeId>,
    ) -> Result<(), StopReason> {
        self.unbounded.successors(node, inbox, edges)?;
        self.unbounded.work.done += 2 * edges.len() as u64;

        // The certificate claims nothing beyond its bound on logs, so those states need not be in
        // it. A log that begins with more entries than the bound may keep them.
        let entries_max = self.entries_max.max(self.entries_of(node));
        edges.retain(|id| {
            let Edge { label, next, .. } = self.unbounded.edge(*id);
            self.entries_of(next) <= entries_max && self.allows_ballots(next, label)
        });
        Ok(())
    }

    fn edge(&self, id: EdgeId) -> Edge {
        self.unbounded.edge(id)
    }

    /// No step is taken back. That would add runs, whose states need not be in the certificate.
    fn storage(&self, _: NodeId) -> Option<u32> {
        None
    }
}
