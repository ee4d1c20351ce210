//! The list of members.

use quorate_mvcc::{Command, Done, Error, Member, MemberChange, Store};

fn member(at: &str, learner: bool) -> Member {
    Member { peers: vec![format!("http://{at}")], learner, ..Member::default() }
}

/// Three members with room for two more: p1 is replaced by p3, which learns at first, and p4 is the
/// last that there can be.
#[test]
fn numbers_are_given_once() {
    let mut store = Store::default();
    let found = |seats| {
        let members = ["a", "b", "c"].map(|at| member(at, false)).into();
        MemberChange::Found { members, seats }
    };
    for (change, due) in [
        (MemberChange::Remove(0), Err(Error::NoMember)),
        (found(5), Ok(0)),
        // Another leader may say it again.
        (found(9), Ok(0)),
        (MemberChange::Add(member("b", false)), Err(Error::PeerExists)),
        (MemberChange::Remove(1), Ok(1)),
        (MemberChange::Remove(1), Err(Error::NoMember)),
        (MemberChange::Add(member("b", true)), Ok(3)),
        (MemberChange::Add(member("d", true)), Err(Error::TooManyLearners)),
        (MemberChange::Promote(3), Ok(3)),
        (MemberChange::Promote(3), Err(Error::NotLearner)),
        (MemberChange::Move(3, vec!["http://c".into()]), Err(Error::PeerExists)),
        (MemberChange::Move(3, vec!["http://b".into()]), Ok(3)),
        (MemberChange::Publish(3, "p3".into(), vec!["http://x".into()]), Ok(3)),
        (MemberChange::Add(member("d", false)), Ok(4)),
        (MemberChange::Remove(4), Ok(4)),
        (MemberChange::Add(member("d", false)), Err(Error::NoSeat)),
    ] {
        let command = Command::Members(change);
        assert_eq!(Command::decode(&command.encode()), Ok(command.clone()));
        assert_eq!(store.apply(&command), due.map(Done::Member), "{command:?}");
    }
    let numbers: Vec<u16> = store.members().iter().map(|(number, _)| number).collect();
    assert_eq!(numbers, [0, 2, 3]);
    let removed = (0..6).filter(|number| store.members().has_removed(*number));
    assert!(removed.eq([1, 4]), "p5 never was one");
    assert_eq!(store.revision(), 1, "no change of the members is one of a key");
    assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store));
}
