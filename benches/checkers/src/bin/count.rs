//! Searches a model that `benches/promela` also has, and prints its counts: `count MODEL SIZE`.

use quorate_checker::SearchProgress;
use quorate_checker::network::explore;

#[expect(dead_code, reason = "not every model is compared")]
#[path = "../../../../crates/engines/checker/tests/suite/models/mod.rs"]
mod models;

const USAGE: &str = "usage: count two_phase|paxos SIZE";

fn main() -> Result<(), &'static str> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [model, size] = &args[..] else { return Err(USAGE) };
    let (size, progress) = (size.parse().or(Err(USAGE))?, SearchProgress::default());
    let found = match model.as_str() {
        "two_phase" => explore(&models::two_phase::question(size), 1, &progress).explored,
        "paxos" => explore(&models::paxos::question(&size), 1, &progress).explored,
        _ => return Err(USAGE),
    };
    let bytes = found.bytes as f64 / found.states as f64;
    println!("{} states, {} transitions, {bytes:.1} bytes/state", found.states, found.transitions);
    Ok(())
}
