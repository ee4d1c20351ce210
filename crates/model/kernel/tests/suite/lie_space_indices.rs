//! Tests of `LieSpace` and its mixed-radix indices.

use proptest::prelude::*;
use quorate_kernel::LieSpace;

fn index_space(digits: Vec<u32>) -> LieSpace<'static, Vec<u32>> {
    LieSpace::mixed_radix(digits, <[u32]>::to_vec)
}

#[test]
fn lies_are_enumerated_in_lexicographic_order() {
    let lies: Vec<Vec<u32>> = index_space(vec![2, 3]).lies().collect();
    assert_eq!(lies, [[0, 0], [0, 1], [0, 2], [1, 0], [1, 1], [1, 2]]);
}

#[test]
fn an_index_without_digits_gives_one_lie() {
    let only = index_space(Vec::new());
    assert_eq!(only.size(), Some(1));
    assert_eq!(only.lies().count(), 1);
}

#[test]
fn an_empty_lie_space_has_no_lies() {
    for nothing in [LieSpace::none(), LieSpace::one_of(Vec::new()), index_space(vec![2, 0])] {
        assert_eq!(nothing.size(), Some(0));
        assert_eq!(nothing.lies().count(), 0);
        assert_eq!(nothing.lie(&[]), None);
    }
}

#[test]
fn a_list_of_lies_has_a_one_digit_index() {
    let list = LieSpace::one_of(vec!["attack", "retreat"]);
    assert_eq!(list.radices(), [2]);
    assert_eq!(list.lies().collect::<Vec<_>>(), ["attack", "retreat"]);
    assert_eq!(list.lie(&[1]), Some("retreat"));
}

#[test]
fn an_out_of_range_index_gives_no_lie() {
    let lies = index_space(vec![2, 3]);
    assert_eq!(lies.lie(&[1, 2]), Some(vec![1, 2]));
    assert_eq!(lies.lie(&[1, 3]), None);
    assert_eq!(lies.lie(&[1]), None);
    assert_eq!(lies.lie(&[1, 2, 0]), None);
}

#[test]
fn with_silence_sets_a_flag_and_adds_no_lie() {
    let lies = index_space(vec![2]);
    assert!(!lies.includes_silence());
    let marked = lies.with_silence();
    assert!(marked.includes_silence());
    assert_eq!(marked.size(), Some(2));
}

#[test]
fn size_is_none_on_overflow() {
    assert_eq!(index_space(vec![1 << 16; 4]).size(), None);
    assert_eq!(index_space(vec![1 << 16; 3]).size(), Some(1 << 48));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn lies_are_distinct_sorted_and_match_the_size(
        digits in prop::collection::vec(1u32..4, 0..6),
    ) {
        let space = index_space(digits);
        let lies: Vec<Vec<u32>> = space.lies().collect();
        prop_assert_eq!(Some(lies.len() as u64), space.size());
        prop_assert!(lies.windows(2).all(|pair| pair[0] < pair[1]));
        for index in &lies {
            prop_assert_eq!(space.lie(index), Some(index.clone()));
        }
    }
}
