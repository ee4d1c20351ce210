//! Tests the SVG drawing of transaction dependency cycles.

use quorate_diagram::{CycleTransaction, DependencyArrow, cycle_svg};

fn cycle(count: usize) -> (Vec<CycleTransaction>, Vec<DependencyArrow>) {
    let transaction = |at: usize| CycleTransaction {
        name: format!("T{}", at + 1),
        origin: format!("process {at}, line {at}"),
        steps: vec![format!("read x: {at}"), format!("write y: {at}")],
    };
    let arrow = |at: usize| DependencyArrow {
        label: format!("rw x: {at}"),
        explanation: format!("T{} read {at} from key x, and the next one replaced it", at + 1),
    };
    ((0..count).map(transaction).collect(), (0..count).map(arrow).collect())
}

#[test]
fn each_transaction_has_an_arrow_to_the_next_and_the_last_one_back() {
    let (all, arrows) = cycle(3);
    let svg = cycle_svg("G2-item", "no order has each before the next", &all, &arrows);
    assert_eq!(svg.matches("class=\"party\"").count(), 3);
    assert_eq!(svg.matches("class=\"arrow\"").count(), 2);
    assert_eq!(svg.matches("class=\"back\"").count(), 1);
    assert!(arrows.iter().all(|arrow| svg.contains(&arrow.label)), "{svg}");
    assert_eq!(svg, cycle_svg("G2-item", "no order has each before the next", &all, &arrows));
}

#[test]
fn long_cycle_is_abridged_with_a_note() {
    let (mut all, arrows) = cycle(100);
    all[0].steps = vec!["read x: 1".into(); 50];
    let svg = cycle_svg("Long", "", &all, &arrows);
    assert_eq!(svg.matches("class=\"party\"").count(), 12);
    assert!(svg.contains("89 more transactions") && svg.contains("and 40 more"), "{svg}");
    assert!(svg.contains(">T100<") && svg.contains("rw x: 99"), "the last one leads back: {svg}");
}

/// Tests that transaction names and operations, which come from untrusted files, cannot become SVG
/// markup.
#[test]
fn transaction_text_is_escaped() {
    let hostile = String::from("</text><script>alert(1)</script>&\"'");
    let (name, about, steps) = (hostile.clone(), hostile.clone(), vec![hostile.clone()]);
    let arrow = DependencyArrow { label: hostile.clone(), explanation: hostile.clone() };
    let svg =
        cycle_svg(&hostile, &hostile, &[CycleTransaction { name, origin: about, steps }], &[arrow]);
    assert!(!svg.contains("<script>"), "{svg}");
    let (all, arrows) = cycle(2);
    for (all, arrows) in [(&all[..0], &arrows[..0]), (&all[..], &arrows[..0]), (&all[..1], &arrows)]
    {
        assert!(cycle_svg("", "", all, arrows).ends_with("</svg>\n"), "it is a picture too");
    }
}
