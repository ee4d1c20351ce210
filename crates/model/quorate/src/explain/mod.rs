//! `list`, `explain` and `advise`.

pub(crate) mod advise;
pub(crate) mod catalog;
mod glossary;
pub(crate) mod mixture;
pub(crate) mod museum;
