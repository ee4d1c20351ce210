//! The attributes of a Python object, as the state and the stable storage of a process.

use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::sync::Mutex;

use quorate::kernel::{Data, Fields, Stable};

use crate::session::lock;
use crate::tree::Tree;

/// Returns a text that lives as long as the process. Each distinct text is leaked once.
pub(crate) fn leak(text: &str) -> &'static str {
    static LEAKED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut all = lock(&LEAKED);
    let leaked = all.get(text).copied().unwrap_or_else(|| String::leak(text.into()));
    all.insert(leaked);
    leaked
}

/// A dictionary of attributes of a process that solves the problem `Q`, and the round that
/// the process reports to the engines.
#[derive(Clone, Data)]
#[data(except(Debug, Fields))]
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

impl<Q> Debug for Attributes<Q> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<Q> Fields for Attributes<Q> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Debug)) {
        self.0.entries().iter().for_each(|[name, value]| each(leak(name.text()), value));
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
}
