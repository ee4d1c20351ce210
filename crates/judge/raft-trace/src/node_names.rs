//! Interns the names of nodes.

use crate::event::{NodeBitSet, NodeId};

/// The maximum number of nodes in one trace.
pub const NODES_MAX: usize = 128;

/// The names of all nodes in a trace, in order of first appearance.
#[derive(Clone, Debug, Default)]
pub struct NodeNames {
    all: Vec<Box<str>>,
}

impl NodeNames {
    /// Returns the node called `name`, adding it if it is new. Returns `None` if there are already
    /// [`NODES_MAX`] others.
    pub fn node(&mut self, name: &str) -> Option<NodeId> {
        if let Some(at) = self.all.iter().position(|known| **known == *name) {
            return Some(NodeId(at as u8));
        }
        if self.all.len() == NODES_MAX {
            return None;
        }
        self.all.push(name.into());
        Some(NodeId((self.all.len() - 1) as u8))
    }

    /// Returns the name of a node.
    pub fn name(&self, node: NodeId) -> &str {
        self.all.get(node.index()).map_or("?", |name| name)
    }

    /// All names, in the order of the nodes' numbers.
    pub fn all(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(|name| &**name)
    }

    /// Formats a set of nodes as in `1, 2 and 3`.
    pub fn list(&self, nodes: NodeBitSet) -> String {
        let names: Vec<&str> = (0..self.all.len() as u8)
            .map(NodeId)
            .filter(|node| nodes & node.singleton() != 0)
            .map(|node| self.name(node))
            .collect();
        match names.split_last() {
            None => "nobody".into(),
            Some((last, [])) => (*last).into(),
            Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
        }
    }
}

/// Returns the node called `name`, adding it if it is new. Fails for an invalid name or too many
/// nodes.
pub(crate) fn intern_node(names: &mut NodeNames, name: &[u8]) -> Result<NodeId, String> {
    if let Some(at) = names.all.iter().position(|known| known.as_bytes() == name) {
        return Ok(NodeId(at as u8));
    }
    if name.is_empty() {
        return Err("a node has no name".into());
    }
    let text = std::str::from_utf8(name).map_err(|_| "the name of a node is not text")?;
    names.node(text).ok_or_else(|| format!("more than {NODES_MAX} nodes are named"))
}
