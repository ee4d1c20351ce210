//! Every protocol of the catalogue, by its claims, its costs, its words and its counts.

mod advice;
mod claims;
mod counts;
mod explored;
mod hosted;
mod runs;
mod words;

use quorate_kernel::Parameter;
use quorate_protocols::{Card, cards};

/// Does something with every protocol of the catalogue.
fn every(look: impl Fn(&Card)) {
    cards().iter().filter(|card| card.in_rounds).for_each(look);
}

/// Every setting of one parameter at a time; the first has them all at their defaults.
fn settings(card: &Card) -> Vec<Vec<(String, String)>> {
    let one =
        |parameter: &Parameter, word: &&str| vec![(parameter.key.to_string(), (*word).to_string())];
    let all = card
        .parameters
        .iter()
        .flat_map(|parameter| parameter.words[1..].iter().map(move |word| one(parameter, word)));
    std::iter::once(Vec::new()).chain(all).collect()
}

/// Says something in the output of the tests.
#[allow(clippy::print_stdout)]
fn say(text: &str) {
    println!("{text}");
}
