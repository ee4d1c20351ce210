//! Exported runs, replayed against a multicast that is written here.

use std::collections::BTreeSet;

use quorate_testkit::{Draws, Effects, Event, Process, replay};

use crate::program::{folder, quorate, refused};

/// Reliable multicast among three, of one message of p0.
struct Relay {
    me: u16,
    seen: BTreeSet<String>,
    forgets: bool,
}

impl Process for Relay {
    fn handle(&mut self, event: &Event, _: &mut Draws) -> Effects {
        let to_all = |text: &str| (0..3).map(|to| (to, text.to_owned())).collect();
        match event {
            Event::Request { input } => {
                Effects { sends: to_all(&format!("p0#1 = {input}")), outputs: Vec::new() }
            }
            Event::Receive { from, message }
                if self.seen.insert(message.clone()) || self.forgets && *from != self.me =>
            {
                let sends = if self.me == 0 { Vec::new() } else { to_all(message) };
                Effects { sends, outputs: vec![message.clone()] }
            }
            _ => Effects::default(),
        }
    }
}

#[test]
fn a_right_implementation_passes_and_a_wrong_one_is_named() {
    let mut counts = Vec::new();
    for cover in ["transitions", "edges"] {
        let at = folder(&format!("exports-{cover}"));
        let relay = |forgets| move |me| Relay { me, seen: BTreeSet::new(), forgets };
        assert!(replay(&at, relay(false)).is_err(), "an empty folder tests nothing");
        let line = format!(
            "check reliable -n 3 --inputs 1,-,- --cover {cover} --export-runs {}",
            at.display()
        );
        let said = quorate(&line);
        assert!(said.out.contains("They cover all"), "{}{}", said.out, said.err);
        counts.push(replay(&at, relay(false)).expect("it is the same protocol"));
        let failure = replay(&at, relay(true)).expect_err("it delivers twice");
        assert!(failure.reason.contains("the protocol does nothing"), "{failure}");
        refused(&quorate(&line), 3, "the folder is not empty");
    }
    assert!(counts[0] < counts[1], "{counts:?}");
    refused(&quorate("check om --export-runs runs"), 2, "a search in rounds");
}
