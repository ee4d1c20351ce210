//! The informational commands `list`, `explain` and `advise`.

pub(crate) mod advise;
pub(crate) mod describe_catalogue;
pub(crate) mod glossary;
pub(crate) mod hybrid_faults;
pub(crate) mod museum;
