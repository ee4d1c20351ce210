//! Tests of the store on Simplex, with members that lie.

use quorate_etcd_api::Unavailable;
use quorate_kernel::{Process, encoded};
use quorate_mvcc::{
    AuthChange, AuthError, Caller, Command, Expirable, KeyRange, Put, Range, Store,
};
use quorate_protocols::log::simplex::{
    Batch, Block, BlockId, Certificate, Checkpoint, Cryptography, Keyring, Message, Statement,
    Vote, VoteKind,
};
use quorate_runtime::Envelope;
use quorate_seeds::{seeds, size};
use quorate_server::replication::{Evidence, LogCommand};
use quorate_server::{KvRequest, TraitorStrategy};
use quorate_wal::memory::MemoryDisk;
use tokio::sync::oneshot::error::TryRecvError;

use crate::cluster_simulation::traitors::{GATEWAYS, World, keys};
use crate::cluster_simulation::{FAULT_PHASE_MAX, MS, MemberInput, Tally};

fn put(key: &str, value: i64) -> Command {
    let value = value.to_string().into_bytes().into();
    Command::Put(Put { key: key.into(), value, ..Put::default() })
}

/// Returns the value of a key at a revision, or now if that is 0.
fn value(store: &Store, key: &str, revision: i64) -> Option<i64> {
    let range = Range { key_range: KeyRange::one(key.as_bytes()), revision, ..Range::default() };
    str::from_utf8(&store.range(&range).ok()?.found.first()?.value).ok()?.parse().ok()
}

fn write(world: &mut World, at: usize, key: &str, value: i64) {
    let outcome = world.execute(at, &put(key, value));
    assert!(outcome.as_ref().is_ok_and(|it| it.result.is_ok()), "{outcome:?}");
}

fn inject(world: &mut World, from: u16, to: usize, message: &Message<LogCommand>) {
    let bytes =
        Envelope { header: Default::default(), is_protocol: true, payload: &encoded(message) }
            .bytes();
    world.post(Process(to as u16), MemberInput::Message(Process(from), bytes));
}

#[test]
fn an_idle_group_writes_nothing() {
    let mut world = World::with_traitors(1, &[]);
    write(&mut world, GATEWAYS[0], "a", 1);
    world.run_for(500);
    let written = |world: &World| world.members.iter().map(|it| it.disk.operations()).sum::<u64>();
    let before = written(&world);
    world.run_for(10_000);
    assert_eq!(written(&world), before);
}

/// Each side of a partition has a correct member, a gateway and a copy of both traitors.
#[test]
fn two_traitors_of_four_fork_the_log_and_both_are_convicted() {
    let twins = [(2, TraitorStrategy::Twins), (3, TraitorStrategy::Twins)];
    let mut world = World::with_traitors(1, &twins);
    world.cut_off(&[1, 5, 6, 7]);
    write(&mut world, GATEWAYS[0], "a", 1);
    (2..5).for_each(|value| write(&mut world, GATEWAYS[1], "a", value));
    let at_revision_2 = GATEWAYS.map(|at| value(&world.members[at].shared.store(), "a", 2));
    assert_eq!(at_revision_2, [Some(1), Some(2)], "the gateways have acknowledged a fork");
    world.heal();
    world.run_until("evidence against both", |world| {
        world.correct().all(|machine| machine.shared.status().convicted == 0b1100)
    });
    assert_eq!(world.execute(GATEWAYS[0], &put("a", 9)), Err(Unavailable::Corrupt));
    let (to, mut renewed) = tokio::sync::oneshot::channel();
    world.run_for(2_000);

    world.request(GATEWAYS[0], KvRequest::Lease(Expirable::Lease(1), true, to));
    world.run_for(200);
    assert_eq!(renewed.try_recv(), Err(TryRecvError::Closed), "it submits no renewal");
    let public = &keys(7, 0).public;
    for evidence in world.members[GATEWAYS[0]].shared.evidence() {
        assert_eq!(Evidence::from_json(&evidence.to_json(public), public), Ok(Ok(evidence)));
    }
}

/// p5 misses so much that the blocks are dropped, and the store takes several parts. The traitor
/// gives it a false manifest; to p4, which loses its disk, it gives false parts.
#[test]
fn a_gateway_catches_up_although_a_member_gives_false_snapshots() {
    let mut world = World::with_traitors(1, &[(2, TraitorStrategy::FalseSnapshots)]);
    world.cut_off(&[GATEWAYS[1]]);
    for number in 0..30 {
        let value = vec![number; 40_000].into();
        let large = Command::Put(Put { key: vec![1, number], value, ..Put::default() });
        assert!(world.execute(GATEWAYS[0], &large).is_ok());
    }
    world.heal();
    world.converge();
    assert!(world.tally.parts > 4, "{} parts", world.tally.parts);
    world.members[GATEWAYS[0]].end(true);
    world.members[GATEWAYS[0]].disk = MemoryDisk::new(9);
    world.start_all();
    // Its first batch has a number that is used up, so this write gets no answer.
    let mut lost = world.propose(GATEWAYS[0], &put("a", 1));
    world.converge();
    write(&mut world, GATEWAYS[0], "a", 2);
    assert_eq!(lost.try_recv(), Ok(Err(Unavailable::TimedOut)));
    world.members[GATEWAYS[0]].end(true);
    world.start_all();
    world.converge();
}

/// p2 shows a gateway a block of its own, and certificates that are each wrong in one way. The last
/// one is true, and shows that nothing else was wrong.
#[test]
fn a_gateway_believes_only_the_signatures_of_a_quorum() {
    let mut world = World::with_traitors(1, &[]);
    world.cut_off(&[GATEWAYS[0]]);
    let block = Block::<LogCommand> {
        view: 3,
        parent: BlockId::default(),
        batches: [].into_iter().collect(),
    };
    let hash = Cryptography(Some(keys(7, 2))).hash(&block);
    let vote = Vote { view: 3, kind: VoteKind::Finalize, hash };
    let signed = |cluster, by: u16, vote| keys(cluster, by).sign(Statement::Vote(vote));
    let of =
        |voters: &[u16]| voters.iter().map(|by| (*by, signed(7, *by, vote))).collect::<Vec<_>>();
    let with = |third| [of(&[0, 1]), vec![(2, third)]].concat();
    let cases = [
        (of(&[0, 2]), 0),
        (of(&[0, 2, 2]), 0),
        (of(&[0, 2, 4]), 0),
        (with(signed(7, 3, vote)), 0),
        (with(signed(8, 2, vote)), 0),
        (with(signed(7, 2, Vote { kind: VoteKind::Notarize, ..vote })), 0),
        (with(signed(7, 2, Vote { view: 7, ..vote })), 0),
        (of(&[0, 1, 2]), 3),
    ];
    inject(&mut world, 2, GATEWAYS[0], &Message::Proposal(block, hash, None));
    let offer = Message::Snapshot(Checkpoint { block: vote.block(), ..Checkpoint::default() });
    [1, 2].into_iter().for_each(|from| inject(&mut world, from, GATEWAYS[0], &offer));
    for (at, (signatures, applied)) in cases.into_iter().enumerate() {
        let signatures = signatures.into_iter().map(|(by, it)| (Process(by), it)).collect();
        inject(&mut world, 2, GATEWAYS[0], &Message::Certificate(Certificate { vote, signatures }));
        world.run_for(200);
        assert_eq!(world.members[GATEWAYS[0]].shared.status().commit, applied, "case {at}");
    }
}

/// A leader withholds its proposals from a gateway with a slow link. Each block that the gateway
/// fetches comes only when it already lacks a later one.
#[test]
fn a_gateway_applies_a_fetched_block_although_it_lacks_a_later_one() {
    let mut world = World::with_traitors(1, &[]);
    world.cut_off(&[GATEWAYS[0]]);
    let (mut parent, mut blocks) = (BlockId::default(), Vec::new());
    for view in [3, 7] {
        let block = Block::<LogCommand> { view, parent, batches: [].into_iter().collect() };
        parent = BlockId { view, hash: Cryptography(Some(keys(7, 2))).hash(&block) };
        let vote = Vote::new(VoteKind::Finalize, parent);
        let signed = |by| (Process(by), keys(7, by).sign(Statement::Vote(vote)));
        let signatures = (0..3).map(signed).collect();
        inject(&mut world, 0, GATEWAYS[0], &Message::Certificate(Certificate { vote, signatures }));
        blocks.push(block);
    }
    for block in blocks {
        let view = block.view;
        inject(&mut world, 0, GATEWAYS[0], &Message::Block(block));
        world.run_for(200);
        assert_eq!(world.members[GATEWAYS[0]].shared.status().commit, view);
    }
}

/// Each command costs every process work, so a member may have only a few in a block.
#[test]
fn a_large_batch_of_a_member_gets_into_no_block() {
    for (count, is_taken) in [(5, false), (4, true)] {
        let mut world = World::with_traitors(1, &[]);
        world.run_for(1_000);
        let before = world.members[0].shared.status().commit;
        let commands = (0..count).map(|_| LogCommand::default()).collect();
        let batch = Batch { origin: Process(2), first: 1, commands, signature: None };
        let batch = Message::Batch(Cryptography(Some(keys(7, 2))).sign_batch(batch));
        [0, 1, 3].into_iter().for_each(|to| inject(&mut world, 2, to, &batch));
        world.run_for(1_000);
        assert_eq!(world.members[0].shared.status().commit > before, is_taken);
    }
}

#[test]
fn each_key_may_ask_only_for_what_is_its_own() {
    let mut world = World::with_traitors(1, &[]);
    assert_eq!(world.execute(0, &put("a", 1)), Err(Unavailable::NotGateway));
    let by = |name: &str, command: Command| {
        Command::AsUser(Caller::User { name: name.into(), password_revision: None }, command.into())
    };
    let denied = Err(AuthError::PermissionDenied.into());
    let add_role = Command::Users(AuthChange::AddRole("r".into()));
    for (at, command, is_permitted) in [
        (GATEWAYS[1], by("ann", put("a", 1)), true),
        (GATEWAYS[1], by("root", put("a", 2)), false),
        (GATEWAYS[1], add_role.clone(), false),
        (GATEWAYS[0], add_role, true),
        (GATEWAYS[0], Command::Expire(vec![Expirable::Lease(1)]), false),
    ] {
        let result = world.execute(at, &command).expect("it is answered").result;
        assert!(
            if is_permitted { result.is_ok() } else { result == denied },
            "{command:?}: {result:?}"
        );
    }
}

/// The outage is longer than the lease, and its holder cannot renew it meanwhile.
fn assert_lease_outlives(outage: impl FnOnce(&mut World)) {
    let mut world = World::with_traitors(1, &[]);
    assert!(world.execute(GATEWAYS[0], &Command::Grant { id: 1, ttl: 5 }).is_ok());
    world.run_for(500);
    outage(&mut world);
    world.run_for(3_000);
    let has_lease = |world: &World| world.members[GATEWAYS[0]].shared.store().lease(1).is_some();
    assert!(has_lease(&world));
    world.run_until("the end of the lease", |world| !has_lease(world));
}

#[test]
fn a_lease_outlives_the_crash_of_two_members() {
    assert_lease_outlives(|world| {
        [2, 3].into_iter().for_each(|at| world.members[at].end(true));
        world.run_for(8_000);
        world.start_all();
    });
}

#[test]
fn a_lease_outlives_a_pause_of_all_members() {
    assert_lease_outlives(|world| {
        let until = world.after(8_000);
        world.members.iter_mut().for_each(|member| member.paused_until = until);
        world.run_for(8_000);
    });
}

/// p1 changes its own store. Three members differ from it, and only p1 differs from them.
#[test]
fn a_member_stops_serving_only_if_more_than_f_differ() {
    let mut world = World::with_traitors(1, &[(1, TraitorStrategy::FalseAnswers)]);
    write(&mut world, GATEWAYS[0], "a", 1);
    world.run_until("an alarm at p1", |world| world.members[1].shared.status().corrupt);
    world.members[3].end(true);
    world.run_for(2_000);
    assert!(world.correct().all(|machine| machine.shared.status().alarmed == 0));
}

/// Runs a traitor at p2 beside random faults, while two clients at each gateway read and write.
fn under_faults(strategy: TraitorStrategy) {
    use TraitorStrategy::{ConflictingVotes, Equivocate, FalseSnapshots, Twins, Worst};
    let (seeds, ticks) = (seeds(1, 10), size(1_200 * MS, FAULT_PHASE_MAX));
    let mut tally = Tally::default();
    for seed in seeds.clone().map(|seed| 100 * seed + strategy as u64) {
        let homes = GATEWAYS.repeat(2).into_iter().map(|at| Process(at as u16));
        let mut world = World::with_traitors(seed, &[(2, strategy)]);
        if strategy == FalseSnapshots {
            // A gateway begins so far behind that it needs one.
            world.cut_off(&[GATEWAYS[1]]);
            (0..20).for_each(|value| write(&mut world, GATEWAYS[0], "a", value));
            world.heal();
        }
        let world = world.with_clients_and_faults(homes, ticks);
        tally.add(&world.run().unwrap_or_else(|why| panic!("seed {seed}, {why}")));
    }
    match strategy {
        Worst | Equivocate | ConflictingVotes => {
            assert_eq!(tally.convicted, seeds.end - seeds.start)
        }
        Twins => {}
        _ => assert_eq!(tally.convicted, 0, "it signs no conflicting votes"),
    }
    assert!(tally.ended > 0 && tally.undecided == 0, "{tally}");
    assert!(strategy != FalseSnapshots || tally.parts > 0, "nobody has needed a snapshot");
}

macro_rules! for_each_traitor {
    ($($name:ident: $strategy:ident,)*) => {
        mod loses_no_write_ends_no_lease_and_stops_nobody {
            use super::{TraitorStrategy, under_faults};

            const _: [TraitorStrategy; TraitorStrategy::ALL.len()] =
                [$(TraitorStrategy::$strategy),*];
            $(#[test]
            fn $name() {
                under_faults(TraitorStrategy::$strategy);
            })*
        }
    };
}

for_each_traitor! {
    worst: Worst,
    silent: Silent,
    equivocate: Equivocate,
    conflicting_votes: ConflictingVotes,
    censor: Censor,
    replay: Replay,
    forge: Forge,
    false_snapshots: FalseSnapshots,
    false_answers: FalseAnswers,
    random: Random, flip: Flip,
    flood: Flood,
    twins: Twins,
}
