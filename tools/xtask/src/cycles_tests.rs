//! Tests that import cycles are found in every form, without false positives.

use super::*;

fn found(files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().map(|(name, text)| (format!("crates/a/src/{name}"), (*text).into()));
    let files: Vec<(String, String)> = files.collect();
    import_cycles(&files).into_iter().map(|finding| finding.message).collect()
}

#[test]
fn mutual_imports_are_a_cycle() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\n"),
        ("king.rs", "use crate::vote::Vote;\npub struct King;\n"),
        ("vote.rs", "pub struct Vote;\nuse super::king::{self, King};\n"),
    ];
    let cycle = "imports in a cycle: crates/a/src/king.rs:1 -> crates/a/src/vote.rs, \
                  crates/a/src/vote.rs:2 -> crates/a/src/king.rs";
    assert_eq!(found(&files), [cycle]);
}

#[test]
fn cycle_between_directories_is_found() {
    let files = [
        ("lib.rs", "mod search;\nmod state;\n"),
        ("search/mod.rs", "mod queue;\nmod order;\n"),
        ("search/queue.rs", "use crate::state::Print;\n"),
        ("search/order.rs", "pub struct Order;\n"),
        ("state.rs", "pub struct Print;\nfn f(order: crate::search::order::Order) {}\n"),
    ];
    assert_eq!(found(&files).len(), 1, "{:?}", found(&files));
}

#[test]
fn re_exports_resolve_to_their_definition() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\npub use king::King;\npub use vote::Vote;\n"),
        ("king.rs", "use crate::Vote;\npub struct King;\n"),
        ("vote.rs", "use crate::King;\npub struct Vote;\n"),
    ];
    assert_eq!(found(&files).len(), 1);
}

#[test]
fn parent_child_and_test_imports_are_allowed() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\nuse king::King;\npub struct Size;\n"),
        ("king.rs", "use crate::{Size, vote::Vote};\npub struct King;\n"),
        ("vote.rs", "pub struct Vote;\n#[cfg(test)]\nmod tests {\n    use crate::king::King;\n}\n"),
        ("vote_tests.rs", "use crate::king::King;\n"),
    ];
    assert_eq!(found(&files), Vec::<String>::new());
}
