//! Tests that right descriptions are accepted, and that each kind of mistake is named.

use quorate_catalogue::CatalogueEntry;
use quorate_kernel::{Bound, Mutation, Parameter, Requirement, Value};

#[test]
fn every_built_in_description_is_right() {
    let all = quorate_built_in::catalogue().entries().iter();
    assert_eq!(Vec::from_iter(all.filter_map(|entry| entry.validate().err())), [""; 0]);
}

#[test]
fn a_wrong_description_is_refused_with_its_mistake() {
    const EMPTY: Parameter = Parameter { key: "k", values: &[], text: "" };
    let refuses = |why: &str, change: fn(&mut CatalogueEntry)| {
        let mut paxos =
            quorate_built_in::catalogue().find("paxos").expect("it is built in").clone();
        change(&mut paxos);
        let refusal = paxos.validate().expect_err(why);
        assert!(refusal.contains(why), "{why}: {refusal}");
    };
    refuses("no option could name", |it| it.descriptor.name = "");
    refuses("twice", |it| it.descriptor.aliases = &["paxos"]);
    refuses("twice", |it| it.require(Requirement::no_panic()));
    refuses("at most 64", |it| it.invariants = vec![Requirement::no_panic(); 64]);
    refuses("65 rules", |it| it.descriptor.rules = vec![it.descriptor.rules[0]; 65]);
    refuses("needs an id", |it| it.descriptor.rules[0].id = "");
    refuses("needs an id", |it| it.descriptor.rules.extend_from_within(..1));
    refuses("twice", |it| it.descriptor.mutants.extend_from_within(..1));
    refuses("add that to `rules`", |it| it.descriptor.rules.clear());
    refuses("changes nothing", |it| it.descriptor.mutants[0].mutation = Mutation::OmitRule(63));
    refuses("has no values", |it| it.descriptor.parameters = &[EMPTY]);
    refuses("twice", |it| it.descriptor.parameters = &[EMPTY; 2]);
    refuses("the =", |it| it.descriptor.parameters = &[Parameter { key: "a=", ..EMPTY }]);
    refuses("`ranges` sets \"k\"", |it| it.descriptor.ranges = &[("k", &["1"])]);
    refuses("it can be", |it| it.descriptor.ranges = &[("start", &["never"])]);
    refuses("`default_search` sets", |it| it.descriptor.search.settings = &[("k", "1")]);
    refuses("the claim of", |it| it.descriptor.claims[0].unless = &[("k", "1")]);
    refuses("admits no group", |it| it.descriptor.bound = Bound::new("never", |_| false));
    refuses("panics for n = 2, f = 0", |it| it.descriptor.bound.admits = &|g| g.n / g.f > 2);
    refuses("take 0 or 1", |it| it.descriptor.default_input = Some(Value(2)));
    refuses("write numbers", |it| it.descriptor.search.inputs = "0,,1");
}
