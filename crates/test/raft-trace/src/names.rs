//! The names of nodes.

use crate::event::{Node, Nodes};

/// The number of nodes that one log can name.
pub const MOST_NODES: usize = 128;

/// The names of all nodes that a log has named, in the order in which they came.
#[derive(Clone, Debug, Default)]
pub struct Names {
    all: Vec<Box<str>>,
}

impl Names {
    /// The node of this name; `None` if there are [`MOST_NODES`] others.
    pub fn node(&mut self, name: &str) -> Option<Node> {
        if let Some(at) = self.all.iter().position(|known| **known == *name) {
            return Some(Node(at as u8));
        }
        if self.all.len() == MOST_NODES {
            return None;
        }
        self.all.push(name.into());
        Some(Node((self.all.len() - 1) as u8))
    }

    /// The name of a node.
    pub fn name(&self, node: Node) -> &str {
        self.all.get(node.at()).map_or("?", |name| name)
    }

    /// All names, in the order of the nodes' numbers.
    pub fn all(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(|name| &**name)
    }

    /// The names of a set of nodes: `1, 2 and 3`.
    pub fn list(&self, nodes: Nodes) -> String {
        let names: Vec<&str> = (0..self.all.len() as u8)
            .map(Node)
            .filter(|node| nodes & node.alone() != 0)
            .map(|node| self.name(node))
            .collect();
        match names.split_last() {
            None => "nobody".into(),
            Some((last, [])) => (*last).into(),
            Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
        }
    }
}

/// The node of a name, or the reason why there is none.
pub(crate) fn named(names: &mut Names, name: &[u8]) -> Result<Node, String> {
    if let Some(at) = names.all.iter().position(|known| known.as_bytes() == name) {
        return Ok(Node(at as u8));
    }
    if name.is_empty() {
        return Err("a node has no name".into());
    }
    let text = std::str::from_utf8(name).map_err(|_| "the name of a node is not text")?;
    names.node(text).ok_or_else(|| format!("more than {MOST_NODES} nodes are named"))
}
