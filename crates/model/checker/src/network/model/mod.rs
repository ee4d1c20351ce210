//! Local states, events and transitions by number, and the steps that are made of them.

pub(crate) mod calls;
pub(crate) mod compound;
pub(crate) mod hosts;
pub(crate) mod print;
pub(crate) mod seats;
pub(crate) mod source;
pub(crate) mod step;
pub(crate) mod tables;
pub(crate) mod taken;
pub(crate) mod transition;
pub(crate) mod visited;
