//! Scripted runs in which a write times out. It must not take effect afterwards, wherever it has
//! waited.

use quorate_mvcc::{Command, Put};
use quorate_server::KvRequest;
use tokio::sync::oneshot::{Receiver, channel};

use crate::cluster_simulation::traitors::{GATEWAYS, World};
use crate::cluster_simulation::{Answer, ClusterSimulation, RaftWorld, Simulated};

fn put(key: &str) -> Command {
    Command::Put(Put { key: key.into(), ..Put::default() })
}

/// Submits a write whose client waits for half a second, and lets the member handle it.
fn write_with_deadline<L: Simulated>(
    world: &mut ClusterSimulation<L>,
    at: usize,
) -> Receiver<Answer> {
    let (to, answer) = channel();
    world.request(at, KvRequest::Propose(put("late").encode(), world.after(500), to));
    world.run_for(50);
    answer
}

/// Writes once before and once after `outage`, and checks that the store has just these two keys.
fn assert_not_applied<L: Simulated>(
    mut world: ClusterSimulation<L>,
    at: usize,
    outage: impl FnOnce(&mut ClusterSimulation<L>),
) {
    world.start_all();
    world.execute(at, &put("before")).expect("all are up");
    world.run_for(200);
    outage(&mut world);
    world.heal();
    world.start_all();
    world.run_for(3_000);
    world.execute(at, &put("after")).expect("all are up");
    world.converge();
    assert_eq!(world.members[at].shared.store().len(), 2);
}

/// Runs an outage of a follower on Raft, and of a gateway on Simplex.
macro_rules! on_both_protocols {
    (|$world:ident, $at:ident| $outage:block) => {
        let $at = 1;
        assert_not_applied(RaftWorld::quiet(), $at, |$world| $outage);
        let $at = GATEWAYS[0];
        assert_not_applied(World::with_traitors(1, &[]), $at, |$world| $outage);
    };
}

#[test]
fn a_member_that_was_cut_off_does_not_send_it_again() {
    on_both_protocols!(|world, at| {
        world.cut_off(&[at]);
        let mut answer = write_with_deadline(world, at);
        world.run_for(2_000);
        assert!(matches!(answer.try_recv(), Ok(Err(why)) if why.is_indeterminate()));
    });
}

#[test]
fn a_member_that_restarts_does_not_send_it_again() {
    on_both_protocols!(|world, at| {
        world.cut_off(&[at]);
        let _answer = write_with_deadline(world, at);
        world.members[at].end(false);
    });
}

#[test]
fn a_member_forgets_it_when_its_client_has_gone() {
    on_both_protocols!(|world, at| {
        world.cut_off(&[at]);
        let answer = world.propose(at, &put("late"));
        world.run_for(50);
        drop(answer);
        world.run_for(1_000);
    });
}

/// The write waits in the inboxes of the others, as it would in their sockets.
#[test]
fn members_that_were_paused_do_not_take_it() {
    on_both_protocols!(|world, at| {
        let until = world.after(1_500);
        let others = world.members.iter_mut().filter(|member| member.me.index() != at);
        others.for_each(|member| member.paused_until = until);
        let _answer = write_with_deadline(world, at);
        world.members[at].end(false);
        world.run_for(3_000);
    });
}

/// Two members of four are down. The other two hold the batch, and get an empty one in its place.
#[test]
fn a_gateway_withdraws_it_from_members_without_a_quorum() {
    assert_not_applied(World::with_traitors(1, &[]), GATEWAYS[0], |world| {
        world.members[..2].iter_mut().for_each(|member| member.end(false));
        let _answer = write_with_deadline(world, GATEWAYS[0]);
        world.run_for(2_000);
    });
}

/// One of two writes expires on its way to the leader. The other must not wait for a retry.
#[test]
fn a_write_that_expires_holds_up_no_other() {
    let mut world = RaftWorld::quiet();
    world.start_all();
    world.execute(1, &put("before")).expect("all are up");
    let (to, _answer) = channel();
    world.request(1, KvRequest::Propose(put("late").encode(), world.now + 1, to));
    let retry = world.now + 50_000;
    world.execute(1, &put("after")).expect("all are up");
    assert!(world.now < retry);
    assert_eq!(world.members[1].shared.store().len(), 2);
}
