//! Independent verifiers that confirm each verdict before it is reported.
//!
//! The checker searches, and a verifier only replays its findings against the definitions in
//! docs/reference/consistency-models.md (McConnell, Mehlhorn, Näher and Schweitzer, "Certifying
//! algorithms", 2011). The two share the parsed history but no logic. The verifiers for
//! transactions are in `transactions/verify`.

mod operation_orders;
mod sequential_specs;

pub(crate) use operation_orders::{
    has_no_legal_order, verify_linearization, verify_precedence, verify_sequential_order,
};
