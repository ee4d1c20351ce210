//! Checks that the Byzantine messages that each protocol declares (its lie space) cover all
//! messages that a receiver can distinguish.

use quorate_conformance::{RoundsFixture, gaps, test_groups};
use quorate_kernel::Domain;
use quorate_protocols::ProtocolDescriptor;

use crate::for_each_round_protocol;

fn has_no_gaps(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor).into_iter().filter(|g| g.f > 0 && g.n > 2) {
        for domain in [Domain::BINARY, Domain { size: 3 }] {
            let Ok(fixture) = RoundsFixture::new(descriptor, group, domain, &[]) else { continue };
            let found = gaps(&fixture, 12).expect("a run with one traitor");
            assert!(
                found.is_empty(),
                "{} at {group:?}: {:#?}",
                descriptor.name,
                &found[..found.len().min(3)]
            );
        }
    }
}

#[test]
fn lie_space_covers_every_distinguishable_message() {
    for_each_round_protocol(has_no_gaps);
}
