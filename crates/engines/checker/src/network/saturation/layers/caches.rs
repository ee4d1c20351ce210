//! What a system remembers so that it need not compute it again: the *views* that `invariants.rs`
//! has judged, and the *variants* that `variants.rs` has found to matter.

use std::rc::Rc;

use quorate_kernel::any::{AnyProtocol, AnyStable};
use rustc_hash::{FxHashMap, FxHashSet};

use super::parts::Variables;
use super::process::Event;
use crate::network::protocol::InternTable;
use crate::network::saturation::items::ItemId;
use crate::network::saturation::local_steps::NodeId;

/// The volatile state of a process unless it is down, and its stable storage. Both have only what
/// the invariants read, as far as their types can do without the rest.
type View = (Option<AnyProtocol>, AnyStable);

/// An index into [`Views::table`].
pub(super) type ViewId = u32;

/// What has been computed about the views of a system.
#[derive(Default)]
pub(super) struct Views {
    /// For each process, the variables that some invariant reads.
    pub(super) observed: Vec<Variables>,
    /// The names of those variables, or `None` if an invariant may read any.
    pub(super) names: Option<Vec<String>>,
    /// Whether some invariant sees more than the stable storage.
    pub(super) has_volatile_state: bool,
    pub(super) table: InternTable<View>,
    /// The view of each local state, by the id of that.
    pub(super) of_locals: FxHashMap<u32, ViewId>,
    /// The views of each agent and the assignments, whose combinations have been judged.
    pub(super) judged_sets: FxHashSet<(Vec<Vec<ViewId>>, Vec<ItemId>)>,
    /// The views of all processes that have been judged.
    pub(super) judged: FxHashSet<Vec<ViewId>>,
}

/// A copy of a process in which some unknown variables have been given values.
#[derive(Clone)]
pub(super) struct Variant {
    pub(super) node: NodeId,
    /// The sorted ballots that the handler can see, whether they are guessed or not, and the
    /// current one.
    pub(super) ballots: Vec<u64>,
    /// The variables that hold a decision, each set with the index of the assignment that gave it.
    pub(super) decisions: Vec<(Variables, usize)>,
    /// The items that the event adds in some variant without a decision.
    pub(super) usual_items: Rc<[ItemId]>,
}

/// The variables on which the outcomes of an event depend.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(super) struct Dependence {
    pub(super) owned: Variables,
    pub(super) guessed: Variables,
}

/// The variants that have been found to matter.
#[derive(Default)]
pub(super) struct KnownVariants {
    /// For an agent and an event, the dependences that it has had.
    pub(super) dependences: FxHashMap<(u16, Event), Vec<Dependence>>,
    /// For a node and some variables, the node that has only those.
    pub(super) reduced: FxHashMap<(NodeId, Variables), NodeId>,
    /// For an agent, an event, and such a reduced node: some variants that together have all
    /// results.
    pub(super) variants: FxHashMap<(u16, Event, Dependence, NodeId), Rc<[Variant]>>,
}
