//! Sets of the members of a group.

use std::fmt;

use quorate_kernel::{Data, Process};

/// A set of members: bit k stands for process k.
#[derive(Clone, Copy, Default, Data)]
pub struct Members(u16);

impl Members {
    pub(crate) fn contains(self, who: Process) -> bool {
        self.0 >> who.0 & 1 == 1
    }

    pub(crate) fn with(self, who: Process) -> Self {
        Self(self.0 | 1 << who.0)
    }

    pub(crate) fn without(self, who: Process) -> Self {
        Self(self.0 & !(1 << who.0))
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Process> {
        (0..u16::BITS as u16).map(Process).filter(move |who| self.contains(*who))
    }
}

impl fmt::Display for Members {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&Vec::from_iter(self.iter().map(|who| who.to_string())).join(" "))
    }
}
