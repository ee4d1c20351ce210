//! The steps of whole processes with real ballots, as a graph for the saturated search.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::any::AnyProblem;
use quorate_kernel::engine::ballots_in;
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Process, Renamed, Renaming};

use crate::StopReason;
use crate::network::model::transition::InternedKind;
use crate::network::saturation::items::{Item, ItemSet, Items, Label};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::{Inbox, LocalGraph, Node};
use crate::network::saturation::local_steps::{Edge, LocalSteps};

/// The steps of whole processes that keep to the bounds on ballots and on logs.
pub(super) struct RealSteps<'q> {
    pub(super) graph: LocalGraph<'q>,
    /// The keys of the ballots in all nodes and items, also in those beyond the bound.
    met: BTreeSet<u64>,
    /// The key of the largest ballot that a step may have.
    pub(super) largest: u64,
    /// The least value of `largest` that would allow a further step.
    pub(super) least_cut_off: Option<u64>,
    entries_max: usize,
    /// For each node and each item, the key of its largest ballot, or 0.
    highest_of_nodes: Vec<u64>,
    highest_of_items: Vec<u64>,
}

impl<'q> RealSteps<'q> {
    pub(super) fn new(graph: LocalGraph<'q>, entries_max: u16) -> Self {
        Self {
            graph,
            met: BTreeSet::new(),
            largest: 0,
            least_cut_off: None,
            entries_max: entries_max.into(),
            highest_of_nodes: Vec::new(),
            highest_of_items: Vec::new(),
        }
    }

    /// Returns the nodes after the first boot of a process, with any of its queues of requests.
    /// They are grouped by the items that the boot adds.
    pub(super) fn boots(&mut self, process: Process) -> Vec<(Label, Vec<u32>)> {
        let mut groups = BTreeMap::<Label, BTreeSet<u32>>::new();
        for config in 0..self.graph.interner.question.initial_configs.len() as u16 {
            if self.graph.interner.config_classes.representative(process, config) != config {
                continue;
            }
            let boots = self.graph.interner.first_boot(process, config);
            let range = self.graph.interner.table.append(None, boots);
            for boot in self.graph.interner.table.get(range).to_vec() {
                let (node, items) = self.graph.outcome(Node { state: boot.next, summary: 0 }, boot);
                let (node, label) = (self.graph.intern(node), self.graph.items.label(items));
                if self.allows_ballots(node, label) {
                    groups.entry(label).or_default().insert(node);
                }
            }
        }
        groups.into_iter().map(|(label, nodes)| (label, Vec::from_iter(nodes))).collect()
    }

    /// Returns true if a step that ends in a node and adds a label keeps to the bound on ballots.
    fn allows_ballots(&mut self, node: u32, label: Label) -> bool {
        self.find_ballots();
        let of_items =
            self.graph.items.of(label).iter().map(|id| self.highest_of_items[*id as usize]);
        let highest = of_items.fold(self.highest_of_nodes[node as usize], u64::max);
        if highest > self.largest {
            self.least_cut_off =
                Some(self.least_cut_off.map_or(highest, |least| least.min(highest)));
            return false;
        }

        true
    }

    /// Finds the largest ballot of each new node and item.
    fn find_ballots(&mut self) {
        while self.highest_of_nodes.len() < self.graph.nodes.len() {
            let ballots = self.ballots_of_node(self.highest_of_nodes.len() as u32);
            self.highest_of_nodes.push(ballots.last().copied().unwrap_or(0));
            self.met.extend(ballots);
        }
        while let Some(item) = self.graph.items.all.get_index(self.highest_of_items.len()) {
            let ballots = ballots_in(|by| match item {
                Item::Message { event, .. } => {
                    self.graph.interner.map_rounds(InternedKind::Event, *event, by);
                }
                Item::Fact { history, .. } => visit_outputs(history, by),
                _ => {}
            });
            self.highest_of_items.push(ballots.last().copied().unwrap_or(0));
            self.met.extend(ballots);
        }
    }

    /// Returns the sorted keys of the ballots within the bound.
    pub(super) fn ballots(&self) -> Vec<u64> {
        self.met.range(..=self.largest).copied().collect()
    }

    /// Returns the sorted keys of the ballots in a node.
    fn ballots_of_node(&mut self, node: u32) -> Vec<u64> {
        let Node { state, summary } = self.graph.nodes[node as usize];
        self.graph.work.done += Work::CALL;
        ballots_in(|by| {
            self.graph.interner.map_rounds(InternedKind::LocalState, state, by);
            for history in &self.graph.facts.summaries[summary as usize] {
                visit_outputs(history, by);
            }
        })
    }

    /// Returns true if an item has no ballot, so that a cut must have it.
    pub(super) fn is_lasting(&self, item: u32) -> bool {
        let is_kept =
            matches!(self.graph.items.all[item as usize], Item::Message { .. } | Item::Fact { .. });
        is_kept && self.highest_of_items[item as usize] == 0
    }

    fn entries_of(&self, node: u32) -> usize {
        self.graph.local_state(self.graph.nodes[node as usize]).state.log_length()
    }
}

fn visit_outputs(history: &History<AnyProblem>, by: &Renaming) {
    for event in history {
        if let LocalEvent::Output(output) = event {
            output.clone().rename(by);
        }
    }
}

impl<'q> LocalSteps<'q> for RealSteps<'q> {
    type Inbox = Inbox;
    type Error = StopReason;

    fn items(&self) -> &Items {
        &self.graph.items
    }

    fn items_mut(&mut self) -> &mut Items {
        &mut self.graph.items
    }

    fn work(&mut self) -> &mut Work<'q> {
        &mut self.graph.work
    }

    fn inbox(&mut self, node: u32, items: &ItemSet) -> Inbox {
        self.graph.inbox(node, items)
    }

    fn successors(
        &mut self,
        node: u32,
        inbox: &Inbox,
        edges: &mut Vec<u32>,
    ) -> Result<(), StopReason> {
        self.graph.successors(node, inbox, edges)?;
        self.graph.work.done += 2 * edges.len() as u64;

        // A log that begins with more entries than the bound may keep them.
        let entries_max = self.entries_max.max(self.entries_of(node));
        edges.retain(|index| {
            let Edge { label, next, .. } = self.graph.edge(*index);
            self.entries_of(next) <= entries_max && self.allows_ballots(next, label)
        });
        Ok(())
    }

    fn edge(&self, index: u32) -> Edge {
        self.graph.edge(index)
    }

    fn storage(&self, _: u32) -> Option<u32> {
        None
    }
}
