//! The attributes of a Python object, as the state and the stable storage of a process.
//!
//! Both are a *tree*, which is a frozen dictionary from names to values. The state has the volatile
//! attributes, and the *disk* the durable ones. A *reserved* name is one that the package adds for
//! handlers that wait. It is part of the state, but is not shown.

use std::marker::PhantomData;

use quorate::kernel::{Data, Field, Fields, Stable};

use crate::statics::leak;
use crate::tree::{Kind, Tree};

/// A dictionary of attributes of a process that solves the problem `Q`, and the round that
/// the process reports to the engines.
#[derive(Clone, Data)]
#[data(except(Fields))]
pub(crate) struct Attributes<Q>(pub(crate) Tree, pub(crate) u32, PhantomData<Q>);

impl<Q> Attributes<Q> {
    pub(crate) fn new(tree: Tree) -> Self {
        Self(tree, 0, PhantomData)
    }
}

impl<Q> Default for Attributes<Q> {
    fn default() -> Self {
        Self::new(Tree::None)
    }
}

impl<Q> Fields for Attributes<Q> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        for [name, value] in self.0.entries() {
            if !name.is_reserved() {
                each(leak(name.text()), value);
            }
        }
    }

    fn retain(&mut self, is_read: &dyn Fn(&str) -> bool) {
        let kept = self.0.entries().iter().filter(|[name, _]| is_read(name.text()));
        *self = Self::new(Tree::dict(kept.cloned()));
    }
}

/// The durable attributes.
pub(crate) type Disk = Attributes<()>;

impl Stable for Disk {
    /// The attributes that one step has changed.
    type Record = Tree;

    fn apply(&mut self, record: &Tree) {
        let kept =
            self.0.entries().iter().filter(|[name, _]| record.attribute(name.text()).is_none());
        self.0 = Tree::dict(kept.chain(record.entries()).cloned());
    }

    /// Returns the length of the attribute `log`, or 0 if there is none.
    fn log_length(&self) -> usize {
        let Some(log) = self.0.attribute("log") else { return 0 };
        match log.kind() {
            Some(Kind::Dict | Kind::OrderedDict) => log.entries().len(),
            _ => log.children().len(),
        }
    }
}
