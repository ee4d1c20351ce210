//! The formats of other programs.

pub(crate) mod itf;
pub(crate) mod mermaid;
pub(crate) mod shiviz;
