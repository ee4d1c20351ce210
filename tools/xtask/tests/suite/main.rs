//! Checks of the project as a whole: its documentation and its dependency graph.

mod dependencies;
mod docs;
#[cfg(unix)]
mod guides;
mod soak;
