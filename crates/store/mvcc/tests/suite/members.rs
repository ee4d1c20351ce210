//! Tests changes of the member list.

use quorate_mvcc::{Command, CommandResult, Error, Member, MemberChange, Store};

fn member(at: &str, learner: bool) -> Member {
    Member { peers: vec![format!("http://{at}")], learner, ..Member::default() }
}

/// A cluster of three has five member slots. p1 is replaced by p3, which starts as a learner, and
/// p4 takes the last slot.
#[test]
fn member_numbers_are_never_reused() {
    let mut store = Store::default();
    let bootstrap = |slots| {
        let members = ["a", "b", "c"].map(|at| member(at, false)).into();
        MemberChange::Bootstrap { members, slots }
    };
    for (change, expected) in [
        (MemberChange::Remove(0), Err(Error::MemberNotFound)),
        (bootstrap(5), Ok(0)),
        // A later leader may repeat the bootstrap command.
        (bootstrap(9), Ok(0)),
        (MemberChange::Add(member("b", false)), Err(Error::PeerExists)),
        (MemberChange::Remove(1), Ok(1)),
        (MemberChange::Remove(1), Err(Error::MemberNotFound)),
        (MemberChange::Add(member("b", true)), Ok(3)),
        (MemberChange::Add(member("d", true)), Err(Error::TooManyLearners)),
        (MemberChange::Promote(3), Ok(3)),
        (MemberChange::Promote(3), Err(Error::NotLearner)),
        (MemberChange::UpdatePeerUrls(3, vec!["http://c".into()]), Err(Error::PeerExists)),
        (MemberChange::UpdatePeerUrls(3, vec!["http://b".into()]), Ok(3)),
        (MemberChange::Publish(3, "p3".into(), vec!["http://x".into()]), Ok(3)),
        (MemberChange::Add(member("d", false)), Ok(4)),
        (MemberChange::Remove(4), Ok(4)),
        (MemberChange::Add(member("d", false)), Err(Error::MemberSlotsExhausted)),
    ] {
        let command = Command::Members(change);
        assert_eq!(Command::decode(&command.encode()), Ok(command.clone()));
        assert_eq!(store.apply(&command), expected.map(CommandResult::Member), "{command:?}");
    }
    let numbers: Vec<u16> = store.members().iter().map(|(number, _)| number).collect();
    assert_eq!(numbers, [0, 2, 3]);
    let removed = (0..6).filter(|number| store.members().has_removed(*number));
    assert!(removed.eq([1, 4]), "p5 never was one");
    assert_eq!(store.revision(), 1, "no change of the members is one of a key");
    assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store));
}

/// Each of three members is asked to remove another, before any of the removals is applied.
#[test]
fn concurrent_removals_leave_a_voter() {
    let mut store = Store::default();
    let found = MemberChange::Bootstrap { members: vec![Member::default(); 3], slots: 3 };
    store.apply(&Command::Members(found)).expect("there are none yet");
    let errors = [0, 1, 2].map(|at| store.apply(&Command::Members(MemberChange::Remove(at))).err());
    assert_eq!(errors, [None, None, Some(Error::LastVoter)]);
}
