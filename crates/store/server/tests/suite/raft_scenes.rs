//! Scripted runs of a group on Raft: leases, followers that lag, and the last survivor.

use quorate_etcd_api::LeaseTtl;
use quorate_mvcc::{Command, Expirable, Put};
use quorate_server::KvRequest;
use quorate_wal::Disk;
use tokio::sync::oneshot::{Receiver, channel};

use crate::cluster_simulation::{MemberInput, RaftWorld};

const LEASE: i64 = -7;

fn put(bytes: usize) -> Command {
    Command::Put(Put { key: b"a".into(), value: vec![1; bytes].into(), ..Put::default() })
}

/// Returns a group that p0 leads, with a lease of `ttl` seconds.
fn with_lease(ttl: i64) -> RaftWorld {
    let mut world = RaftWorld::quiet();
    world.start_all();
    world.execute(0, &Command::Grant { id: LEASE, ttl }).expect("all are up");
    world.run_for(100);
    assert_eq!(world.members[0].shared.status().leader, Some(0));
    world
}

fn renew(world: &mut RaftWorld, at: usize) -> Receiver<Option<LeaseTtl>> {
    let (to, answer) = channel();
    world.request(at, KvRequest::Lease(Expirable::Lease(LEASE), true, to));
    answer
}

fn lives(world: &RaftWorld) -> bool {
    world.correct().all(|member| member.shared.store().lease(LEASE).is_some())
}

/// The leader sleeps, and another is elected. The first thing that it sees when it wakes is a
/// renewal, whose barrier completes through the new leader. That knows nothing of the renewal.
#[test]
fn a_deposed_leader_answers_no_renewal() {
    let mut world = with_lease(10);
    world.members[0].paused_until = world.after(6_000);
    let mut answer = renew(&mut world, 0);
    world.run_for(7_000);
    assert_ne!(world.members[0].shared.status().leader, Some(0));
    assert!(answer.try_recv().is_err());
}

/// The old leader wakes up, finds its timer expired, and its vote is forwarded to the new leader.
#[test]
fn the_vote_of_a_deposed_leader_ends_no_lease() {
    let mut world = with_lease(1);
    world.members[0].paused_until = world.after(3_000);
    world.request(0, KvRequest::Tick);
    for _ in 0..20 {
        let _answer = renew(&mut world, 1);
        world.run_for(250);
        assert!(lives(&world));
    }
    world.run_for(1_500);
    assert!(!lives(&world), "nobody renews it any more");
}

/// The vote for the end of a lease is in the log after its revocation and a new grant of its ID.
#[test]
fn a_late_vote_spares_a_new_lease_with_the_same_id() {
    let mut world = with_lease(1);
    let until = world.after(2_000);
    world.members.iter_mut().for_each(|member| member.paused_until = until);
    let _revoked = world.propose(0, &Command::Revoke(LEASE));
    let _granted = world.propose(0, &Command::Grant { id: LEASE, ttl: 60 });
    world.request(0, KvRequest::Tick);
    world.run_for(3_000);
    assert!(lives(&world));
}

/// A follower sleeps while a hundred full messages are written. It is sent four of them.
#[test]
fn the_bytes_in_flight_to_a_follower_are_bounded() {
    let mut world = RaftWorld::quiet_with(&[("chunk".into(), "4".into())]);
    world.start_all();
    world.execute(0, &put(0)).expect("all are up");
    world.members[2].paused_until = world.after(2_000);
    (0..100).for_each(|_| drop(world.execute(0, &put(12 << 10))));
    world.run_for(500);
    let size =
        |input: &MemberInput| if let MemberInput::Message(_, it) = input { it.len() } else { 0 };
    let in_flight: usize = world.members[2].inbox.iter().map(size).sum();
    assert!(in_flight < 100 << 10, "{in_flight}");
    world.converge();
}

/// A follower needs a snapshot whose copies on the other members' disks are corrupted. It is served
/// from the store in memory, so all members converge.
#[test]
fn a_snapshot_that_is_corrupted_on_disk_is_not_sent_to_peers() {
    let often = [("snapshot".into(), "5".into()), ("trim".into(), "0".into())];
    let mut world = RaftWorld::quiet_with(&often);
    world.start_all();
    world.execute(0, &put(0)).expect("all are up");
    world.cut_off(&[2]);
    (0..50).for_each(|_| drop(world.execute(0, &put(1 << 10)).expect("two are up")));
    world.run_for(500);
    assert!(world.oracle.borrow().tally.checkpoints >= 2, "no snapshot is on disk");
    for disk in world.members[..2].iter_mut().map(|member| &mut member.disk) {
        for name in disk.names().expect("the disk works") {
            let size = disk.size(&name).expect("the file exists") as usize;
            (0..size).step_by(64).for_each(|byte| disk.flip(&name, byte, 0));
        }
    }
    assert_eq!(world.oracle.borrow().tally.installed, 0);
    world.heal();
    world.converge();
    assert!(world.oracle.borrow().tally.installed > 0, "the follower got no snapshot");
}

/// More commands wait at a follower than one message holds, and their first messages are lost.
#[test]
fn a_follower_forwards_all_that_waits() {
    let mut world = with_lease(60);
    world.cut_off(&[1]);
    let answers: Vec<_> = (0..5_000).map(|_| world.propose(1, &put(0))).collect();
    world.run_until("their storing", |world| world.members[1].inbox.is_empty());
    world.heal();
    world.run_for(200);
    let log = &world.members[0].node.as_ref().expect("it runs").stable().log;
    let own = log.iter().flat_map(|entry| &entry.batch).filter(|batch| batch.client.0 == 0);
    assert_eq!(own.count(), 1, "the leader takes none of them for its own");
    assert_eq!(world.members[0].shared.store().revision(), 1 + answers.len() as i64);
}

#[test]
fn each_member_has_its_data_after_a_restart_without_peers() {
    let mut world = with_lease(60);
    world.execute(1, &put(1)).expect("all are up");
    world.run_for(100);
    world.members.iter_mut().for_each(|member| member.end(true));
    world.start_all();
    assert!(lives(&world) && world.correct().all(|member| member.shared.store().len() == 1));
}
