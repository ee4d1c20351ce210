//! What the rules of the saturated search need to know of the steps of single processes.

use super::items::{ItemSet, Items, Label};
use super::limits::{Cost, Work};
use crate::StopReason;

/// A step, or a step with a crash and the restart after it. A crash alone adds nothing to a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edge {
    pub(super) label: Label,
    pub(super) cost: Cost,
    pub(super) next: u32,
}

/// A graph of local states that is built on demand. It has either all steps within the bounds of a
/// question, or the steps of one ballot.
pub(super) trait LocalSteps<'q> {
    /// What can be delivered to a process.
    type Inbox;
    /// Why the graph cannot be built any further.
    type Error: From<StopReason>;

    fn items(&self) -> &Items;

    fn items_mut(&mut self) -> &mut Items;

    fn work(&mut self) -> &mut Work<'q>;

    /// Returns what these items let the process of a node receive.
    fn inbox(&mut self, node: u32, items: &ItemSet) -> Self::Inbox;

    /// Replaces `edges` by the indices of those that leave a node.
    fn successors(
        &mut self,
        node: u32,
        inbox: &Self::Inbox,
        edges: &mut Vec<u32>,
    ) -> Result<(), Self::Error>;

    fn edge(&self, index: u32) -> Edge;

    /// Returns the id of a node's stable storage, if the search is widened.
    fn storage(&self, node: u32) -> Option<u32>;

    /// Returns true if a process may take back this step and all before it, while the items stay.
    fn can_take_back(&self, _edge: u32) -> bool {
        false
    }

    /// Notes that these kinds of event are left in a state with these nodes. Returns the kinds
    /// that one of the nodes could take and that the graph may have left out.
    fn note_affordable(&mut self, _nodes: &[u32], _affordable: Cost) -> Cost {
        Cost::FREE
    }
}
