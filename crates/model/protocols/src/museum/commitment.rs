//! The halls of atomic commitment.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Figure, Hall, Room};

/// The halls, in the order of the catalogue.
pub(super) const HALLS: &[Hall] = &[TWO_PHASE, THREE_PHASE];

const SAFE: Room = Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("1,1,1")
    .timers(1)
    .crashes(1, 1);
const AGAINST: Room = Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("1,1,0")
    .timers(1)
    .crashes(1, 1);
const IN_TIME: Room =
    Room::sweep((3, 0), Faults::Crash, Timing::Synchronous, Links::Reliable, 200).given("1,1,1");
const COMES_BACK: Room =
    Room::sweep((3, 0), Faults::Crash, Timing::Partial, Links::Lossy, 500).given("1,1,1");
const ABORTS: Room =
    Room::sweep((3, 0), Faults::Crash, Timing::Partial, Links::Lossy, 500).given("1,1,0");
const CRASHES: Room =
    Room::sweep((3, 2), Faults::Crash, Timing::Synchronous, Links::Reliable, 2_000).given("1,1,1");
const ONE_AGAINST: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Synchronous, Links::Reliable, 200).given("1,1,0");

const TWO_PHASE: Hall = Hall {
    protocol: "two-phase-commit",
    rooms: &[SAFE, AGAINST, IN_TIME, COMES_BACK, ABORTS],
    exhibits: &[
        Exhibit::new("yes-not-stored", SAFE, "uniform-agreement", 9),
        Exhibit::new("decision-not-stored", SAFE, "uniform-agreement", 9),
        Exhibit::new("aborts-unsure", SAFE, "uniform-agreement", 8),
        Exhibit::new("says-yes", AGAINST, "commit-validity", 7),
        Exhibit::new("majority-commits", AGAINST, "commit-validity", 5),
        Exhibit::new("without-1", IN_TIME, "abort-validity", 1),
        Exhibit::new("without-2a", IN_TIME, "abort-validity", 2),
        Exhibit::costs("without-2b", ABORTS, Figure::Ticks, 81_914, 88_522),
        Exhibit::new("without-3a", IN_TIME, "abort-validity", 2),
        Exhibit::new("without-3b", COMES_BACK, "termination", 2),
        Exhibit::new("without-4", COMES_BACK, "termination", 1),
        Exhibit::new("without-5", COMES_BACK, "termination", 11),
        Exhibit::new("without-6a", COMES_BACK, "termination", 2),
        Exhibit::new("without-6b", COMES_BACK, "termination", 2),
        Exhibit::new("without-7", COMES_BACK, "termination", 5),
    ],
};

const THREE_PHASE: Hall = Hall {
    protocol: "three-phase-commit",
    rooms: &[CRASHES, ONE_AGAINST, IN_TIME],
    exhibits: &[
        Exhibit::new("counts-no", ONE_AGAINST, "commit-validity", 1),
        Exhibit::new("no-precommit", CRASHES, "uniform-agreement", 49),
        Exhibit::new("commits-unconfirmed", CRASHES, "uniform-agreement", 463),
        Exhibit::new("aborts-ready", CRASHES, "uniform-agreement", 308),
        Exhibit::new("unsure-commits", CRASHES, "uniform-agreement", 714),
        Exhibit::new("without-1", IN_TIME, "abort-validity", 1),
        Exhibit::new("without-2", IN_TIME, "abort-validity", 1),
        Exhibit::costs("without-3a", ONE_AGAINST, Figure::Ticks, 14_555, 81_145),
        Exhibit::new("without-3b", IN_TIME, "abort-validity", 1),
        Exhibit::new("without-4", CRASHES, "uniform-agreement", 212),
        Exhibit::new("without-5", IN_TIME, "termination", 1),
        Exhibit::costs("without-6", ONE_AGAINST, Figure::Ticks, 14_555, 105_355),
        Exhibit::new("without-7", ONE_AGAINST, "termination", 34),
        Exhibit::new("without-8a", CRASHES, "termination", 11),
        Exhibit::new("without-8b", CRASHES, "termination", 7),
    ],
};
