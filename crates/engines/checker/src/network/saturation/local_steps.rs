//! What the rules of the saturated search need to know of the steps of single processes.
//!
//! Those steps form a graph. A *node* is a local state of one process, and an *edge* is a step. The
//! *items* of a global state are what steps add to it and never take away, such as sent messages.
//! An edge has a *label*, which lists the items that it adds, and a *cost*, which names the kinds
//! of bounded event (such as a timeout) that it uses up.

use super::items::{ItemSet, Items, Label};
use super::limits::{Cost, Work};
use crate::StopReason;

/// The number of a node in its graph.
pub(super) type NodeId = u32;

/// The number of an edge in its graph.
pub(super) type EdgeId = u32;

/// A step, or a step with a crash and the restart after it. A crash alone adds nothing to a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    pub(super) label: Label,
    pub(super) cost: Cost,
    /// The node after the step. In the moves of a closure, it is the id of a set of nodes.
    pub(super) next: u32,
}

/// A graph of local states that is built on demand. It has either all steps within the bounds of a
/// question, or the steps of one ballot.
///
/// The search is sound only if the graph is monotone: with more items, a node must have at least
/// the same edges.
pub(super) trait LocalSteps<'q> {
    /// What can be delivered to a process.
    type Inbox;
    /// Why the graph cannot be built any further.
    type Error: From<StopReason>;

    /// Returns the table of all items and labels that the edges have.
    fn items(&self) -> &Items;

    fn items_mut(&mut self) -> &mut Items;

    /// Returns the counter to which the search charges its work.
    fn work(&mut self) -> &mut Work<'q>;

    /// Returns what these items let the process of a node receive.
    fn inbox(&mut self, node: NodeId, items: &ItemSet) -> Self::Inbox;

    /// Replaces the content of `edges` by the edges that leave a node, given this inbox.
    fn successors(
        &mut self,
        node: NodeId,
        inbox: &Self::Inbox,
        edges: &mut Vec<EdgeId>,
    ) -> Result<(), Self::Error>;

    fn edge(&self, id: EdgeId) -> Edge;

    /// Returns the id of a node's stable storage, if the search is *widened*. A process may then
    /// take back a step that leaves this id as it is, while the step's items stay. That only adds
    /// runs.
    fn storage(&self, node: NodeId) -> Option<u32>;

    /// Returns true if a process may take back this step and all before it, while the items stay.
    /// That too only adds runs.
    fn can_take_back(&self, _edge: EdgeId) -> bool {
        false
    }

    /// Notes that these kinds of event are left in a state with these nodes. Returns the kinds
    /// that one of the nodes could take, and for which the graph may have no edge.
    fn note_affordable(&mut self, _nodes: &[NodeId], _affordable: Cost) -> Cost {
        Cost::FREE
    }
}
