//! Several hosts find what one finds. Here they are threads, with channels as links.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;

use quorate_checker::network::{
    Findings, Hosts, Inquiry, Keep, Kept, explore, explore_on, read_saved,
};
use quorate_checker::{Progress, Stop};
use quorate_kernel::Protocol;

use crate::models::single_copy::SingleCopy;
use crate::models::{paxos, register, two_phase};

const HOSTS: usize = 3;

/// Lets all hosts search. The network fails after so many messages. Returns what each found, and
/// the number of messages.
fn together(messages: usize, search: impl Fn(&Hosts) -> Findings + Sync) -> (Vec<Findings>, usize) {
    let (sender, network) = channel();
    let host = |index| {
        let sender = sender.clone();
        Hosts::new(index, HOSTS, move |to, bytes| drop(sender.send(Some((index, to, bytes)))))
    };
    let (hosts, carried) = ((0..HOSTS).map(host).collect::<Vec<_>>(), AtomicUsize::new(0));
    let found = std::thread::scope(|scope| {
        scope.spawn(|| {
            for (from, to, bytes) in network.into_iter().map_while(|one| one).take(messages) {
                carried.fetch_add(1, Ordering::Relaxed);
                hosts[to].receive(from, bytes);
            }
            hosts.iter().for_each(Hosts::lose);
        });
        let all: Vec<_> = hosts.iter().map(|host| scope.spawn(|| search(host))).collect();
        let all: Vec<_> = all.into_iter().map(|one| one.join()).collect();
        let _ = sender.send(None);
        all.into_iter().map(|one| one.expect("no host panics")).collect()
    });
    (found, carried.into_inner())
}

fn summary(found: &Findings) -> String {
    let e = found.explored;
    let lengths: Vec<_> =
        found.broken.iter().map(|one| (one.requirement, one.run.moves.len())).collect();
    let counts = (e.states, e.transitions, e.ends, e.depth);
    format!("{:?}", (found.stopped, counts, lengths, found.cited, found.tested, &found.symmetry))
}

fn same<P: Protocol>(inquiry: &Inquiry<'_, P>) {
    let alone = explore(inquiry, 1, &Progress::default());
    for threads in [1, 2] {
        let search =
            |hosts: &Hosts| explore_on(inquiry, (hosts, threads), &Progress::default(), None, None);
        for found in together(usize::MAX, search).0 {
            assert_eq!(summary(&found), summary(&alone));
        }
    }
}

#[test]
fn hosts_find_the_same_states_and_violations() {
    same(&two_phase::inquiry(5));
    same(&Inquiry { wide: true, ..paxos::inquiry(&2) });
    same(&register::inquiry::<SingleCopy>(&2, 3, false));
    let mut reduced = paxos::inquiry(&2);
    (reduced.scope.symmetry, reduced.scope.collapse) = (true, true);
    same(&reduced);
}

fn keep(name: &str, host: usize) -> Keep {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.{host}"));
    Keep { path, question: name.into() }
}

/// Searches two-phase commit up to so many states, with checkpoints.
fn kept(name: &str, resumes: bool, states: Option<u64>, hosts: &Hosts) -> Findings {
    let (keep, mut inquiry) = (keep(name, hosts.number()), two_phase::inquiry(5));
    inquiry.budget.steps_max = states;
    let saved = resumes.then(|| read_saved(&keep).expect("it was written"));
    explore_on(&inquiry, (hosts, 1), &Progress::default(), Some(&keep), saved)
}

#[test]
fn a_loss_proves_nothing_and_leaves_a_checkpoint() {
    let (whole, messages) = together(usize::MAX, |hosts| kept("lost", false, None, hosts));
    for tenths in 0..6 {
        for found in together(messages * tenths / 10, |hosts| kept("lost", false, None, hosts)).0 {
            assert_eq!(found.stopped, Some(Stop::Lost));
        }
    }
    let (resumed, _) = together(usize::MAX, |hosts| kept("lost", true, None, hosts));
    assert_eq!(summary(&resumed[1]), summary(&whole[0]));
}

#[test]
fn hosts_resume_only_from_checkpoints_that_belong_together() {
    let search =
        |resumes, states| together(usize::MAX, |hosts| kept("parts", resumes, states, hosts)).0;
    assert_eq!(search(false, Some(1_000))[0].kept, Some(Kept::Written));
    let file = keep("parts", 2).path;
    let older = std::fs::read(&file).expect("it was written");
    assert_eq!(search(true, Some(4_000))[2].stopped, Some(Stop::Time));
    let newer = std::fs::read(&file).expect("it was written");

    std::fs::write(&file, older).expect("it can be written");
    assert!(search(true, None).iter().all(|found| found.refused));
    // The second host ended just before it renamed its file.
    std::fs::write(file.with_extension("2.next"), newer).expect("it can be written");
    let alone = explore(&two_phase::inquiry(5), 1, &Progress::default());
    assert_eq!(summary(&search(true, None)[0]), summary(&alone));
}
