//! From words to one checked experiment.

pub(crate) mod args;
pub(crate) mod built_in;
pub(crate) mod certificate;
pub(crate) mod experiment;
pub(crate) mod files;
pub(crate) mod included;
pub(crate) mod known;
pub(crate) mod letters;
pub(crate) mod question;
pub(crate) mod reading;
pub(crate) mod scenario;
pub(crate) mod table;
pub(crate) mod timed;
pub(crate) mod written;
