//! The interned transition system: local states, events and transitions as integer ids, with
//! fingerprints and the visited set.

pub(crate) mod fingerprint;
pub(crate) mod id_map;
pub(crate) mod interner_calls;
pub(crate) mod learned_links;
pub(crate) mod local_state_info;
pub(crate) mod partial_order_moves;
pub(crate) mod reductions;
pub(crate) mod search_cluster;
pub(crate) mod step;

pub(crate) mod transition;
pub(crate) mod transition_system;
pub(crate) mod transition_table;
pub(crate) mod visited_set;
pub(crate) mod worker_tables;
pub(crate) mod zone;
