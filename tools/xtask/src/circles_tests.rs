//! Circles are found, however they are imported, and nothing near them is.

use super::*;

fn found(files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().map(|(name, text)| (format!("crates/a/src/{name}"), (*text).into()));
    let files: Vec<(String, String)> = files.collect();
    circles(&files).into_iter().map(|finding| finding.what).collect()
}

#[test]
fn two_files_that_import_each_other_are_a_circle() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\n"),
        ("king.rs", "use crate::vote::Vote;\npub struct King;\n"),
        ("vote.rs", "pub struct Vote;\nuse super::king::{self, King};\n"),
    ];
    let circle = "imports in a circle: crates/a/src/king.rs:1 -> crates/a/src/vote.rs, \
                  crates/a/src/vote.rs:2 -> crates/a/src/king.rs";
    assert_eq!(found(&files), [circle]);
}

#[test]
fn a_circle_of_folders_is_found_although_no_file_is_in_one() {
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
fn what_the_parent_exports_again_counts_where_it_is_defined() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\npub use king::King;\npub use vote::Vote;\n"),
        ("king.rs", "use crate::Vote;\npub struct King;\n"),
        ("vote.rs", "use crate::King;\npub struct Vote;\n"),
    ];
    assert_eq!(found(&files).len(), 1);
}

#[test]
fn parent_and_child_may_name_each_other_and_tests_may_name_all() {
    let files = [
        ("lib.rs", "mod king;\nmod vote;\nuse king::King;\npub struct Size;\n"),
        ("king.rs", "use crate::{Size, vote::Vote};\npub struct King;\n"),
        ("vote.rs", "pub struct Vote;\n#[cfg(test)]\nmod tests {\n    use crate::king::King;\n}\n"),
        ("vote_tests.rs", "use crate::king::King;\n"),
    ];
    assert_eq!(found(&files), Vec::<String>::new());
}
