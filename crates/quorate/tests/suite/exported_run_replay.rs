//! Tests model-based testing: replays exported runs against an independent implementation of
//! reliable multicast.

use std::collections::BTreeSet;

use quorate_testkit::{Draws, Effects, Event, Process, replay};

use crate::program::{assert_rejected, quorate, temp_folder};

/// A process of reliable multicast among three, for one message from p0.
struct ReliableMulticastProcess {
    me: u16,
    seen: BTreeSet<String>,
    forgets: bool,
}

impl Process for ReliableMulticastProcess {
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
fn exported_runs_accept_a_correct_implementation_and_reject_a_faulty_one() {
    let mut counts = Vec::new();
    for cover in ["transitions", "edges"] {
        let at = temp_folder(&format!("exports-{cover}"));
        let relay =
            |forgets| move |me| ReliableMulticastProcess { me, seen: BTreeSet::new(), forgets };
        assert!(replay(&at, relay(false)).is_err(), "an empty folder tests nothing");
        let line = format!(
            "check reliable -n 3 --inputs 1,-,- --cover {cover} --export-runs {}",
            at.display()
        );
        let result = quorate(&line);
        assert!(result.out.contains("They cover all"), "{}{}", result.out, result.err);
        counts.push(replay(&at, relay(false)).expect("it is the same protocol"));
        let failure = replay(&at, relay(true)).expect_err("it delivers twice");
        assert!(failure.reason.contains("the protocol does nothing"), "{failure}");
        assert_rejected(&quorate(&line), 3, "the folder is not empty");
    }
    assert!(counts[0] < counts[1], "{counts:?}");
    assert_rejected(&quorate("check om --export-runs runs"), 2, "a search in rounds");
}
