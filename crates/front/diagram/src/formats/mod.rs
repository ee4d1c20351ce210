//! Exports traces to the formats of other tools: ITF, Mermaid and ShiViz.

pub(crate) mod itf;
pub(crate) mod mermaid;
pub(crate) mod shiviz;
