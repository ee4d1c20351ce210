//! The simulated faults, in groups whose counters are about to need another bit or to run out.

use quorate_kernel::Process;
use quorate_mvcc::{Command, Error, Put, REVISION_MAX, Store};
use quorate_seeds::{seeds, size};
use quorate_server::TraitorStrategy;

use crate::cluster_simulation::traitors::{GATEWAYS, World};
use crate::cluster_simulation::{MS, RaftWorld};

/// Even terms and restarts cross the first three. 2^62 is the limit of revisions and of the log.
const AGES: [u64; 4] = [(1 << 16) - 3, (1 << 31) - 3, (1 << 32) - 3, (1 << 62) - 100_000];

#[test]
fn raft_survives_faults_at_each_age() {
    for (seed, age) in seeds(8, 400).zip(AGES.into_iter().cycle()) {
        let tally = RaftWorld::new(seed, seed % 3 == 0).and_then(|world| world.aged(age).run());
        let tally = tally.unwrap_or_else(|why| panic!("seed {seed}, age {age}, {why}"));
        assert!(tally.reads > 0 && tally.undecided == 0, "{tally}");
    }
}

#[test]
fn simplex_survives_faults_and_a_traitor_at_each_age() {
    for (seed, age) in seeds(4, 40).zip(AGES.into_iter().cycle()) {
        let world = World::with_traitors(seed, &[(2, TraitorStrategy::Equivocate)]).aged(age);
        let homes = GATEWAYS.into_iter().map(|at| Process(at as u16));
        let tally = world.with_clients_and_faults(homes, size(400, 3_000) * MS).run();
        tally.unwrap_or_else(|why| panic!("seed {seed}, age {age}, {why}"));
    }
}

#[test]
fn at_the_last_revision_writes_are_refused_and_nothing_is_lost() {
    let mut store = Store::default();
    store.begin_new_group(REVISION_MAX - 2);
    let mut world = RaftWorld::quiet().founded_on(&store, 0);
    world.start_all();
    let put = Command::Put(Put { key: b"a".into(), ..Put::default() });
    let errors = [0, 1, 2].map(|at| world.execute(at, &put).map(|it| it.result.err()));
    assert_eq!(errors, [Ok(None), Ok(None), Ok(Some(Error::NoSpace))]);
    world.members.iter_mut().for_each(|member| member.end(true));
    world.start_all();
    world.run_for(1_000);
    assert!(world.correct().all(|it| it.shared.store().revision() as u64 == REVISION_MAX));
}
