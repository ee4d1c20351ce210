//! Searches `anysystem_commit.py` with N processes, and prints the number of states.

use std::cell::Cell;
use std::rc::Rc;

use anysystem::mc::predicates::goals;
use anysystem::mc::strategies::Bfs;
use anysystem::mc::{ModelChecker, StrategyConfig};
use anysystem::python::PyProcessFactory;
use anysystem::{Message, System};

fn main() {
    let n: usize = std::env::args().nth(1).and_then(|n| n.parse().ok()).expect("usage: N");
    let (mut system, factory) =
        (System::new(1), PyProcessFactory::new("anysystem_commit.py", "Commit"));
    for me in (0..n).map(|me| me.to_string()) {
        system.add_node(&me);
        system.add_process(&me, Box::new(factory.build((&me, n), 1)), &me);
    }
    // The invariant is called once for each distinct state.
    let states = Rc::new(Cell::new(0u64));
    let counter = Rc::clone(&states);
    let config =
        StrategyConfig::default().goal(goals::no_events()).invariant(Box::new(move |_| {
            counter.set(counter.get() + 1);
            Ok(())
        }));
    let result = ModelChecker::new(&system).run_with_change::<Bfs>(config, |system| {
        system.send_local_message("0", "0", Message::new("begin", "{}"));
    });
    assert!(result.is_ok());
    println!("{}", states.get());
}
