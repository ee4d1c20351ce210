//! Changes of the members, for clients that ask for them.

use std::time::Duration;

use quorate_etcd_api::{ChangeRefused, ClusterChange, Outcome, Replica, Unavailable};
use quorate_kernel::Process;
use quorate_mvcc::{Command, Done, Error, Member, MemberChange};
use tokio::time::{sleep, timeout};

use crate::kv::roster::{bit, has_quorum};
use crate::replica::Handle;
use crate::settings::member_id;

/// The time between two looks whether the protocol has followed.
const LOOK: Duration = Duration::from_millis(10);

/// The state that a change brings a member to.
#[derive(Clone, Copy)]
enum Due {
    Member,
    Voter,
    Nothing,
    Gone,
}

impl Handle {
    /// The number of the member that clients know by an identifier.
    fn seat(&self, id: u64) -> Result<u16, ChangeRefused> {
        let store = self.shared.store();
        let mut all = store.members().iter().map(|(number, _)| number);
        let found = all.find(|number| member_id(self.cluster, *number) == id);
        found.ok_or(ChangeRefused::Store(Error::NoMember))
    }

    /// Waits until there is a list of members: the first leader of a group makes it.
    async fn listed(&self) -> Result<(), ChangeRefused> {
        if !self.can_change {
            return Err(ChangeRefused::Fixed);
        }
        let listed = async {
            while self.shared.store().members().is_empty() {
                sleep(LOOK).await;
            }
        };
        let late = |_| ChangeRefused::Unavailable(Unavailable::TimedOut);
        timeout(self.patience, listed).await.map_err(late)
    }

    /// Changes the list of members, and waits until the protocol has followed.
    async fn change(&self, change: MemberChange, due: Due) -> Result<u64, ChangeRefused> {
        let proposed = self.propose(Command::Members(change).encode()).await;
        let Outcome { answer, .. } = proposed.map_err(ChangeRefused::Unavailable)?;
        let Done::Member(number) = answer.map_err(ChangeRefused::Store)? else {
            return Err(ChangeRefused::Unavailable(Unavailable::Corrupt));
        };
        let followed = async {
            while !self.has_followed(number, due) {
                sleep(LOOK).await;
            }
        };
        let late = |_| ChangeRefused::Unavailable(Unavailable::TimedOut);
        timeout(self.patience, followed).await.map_err(late)?;
        Ok(member_id(self.cluster, number))
    }

    fn has_followed(&self, number: u16, due: Due) -> bool {
        let (known, bit) = (self.shared.known(), bit(Process(number)));
        match due {
            Due::Member => (known.voters | known.learners) & bit != 0,
            Due::Voter => known.voters & bit != 0,
            Due::Nothing => true,
            // Who is removed itself is told by others.
            Due::Gone => (known.voters | known.learners) & bit == 0 || known.removed,
        }
    }

    /// Makes a change that a client asks for: the identifier of the member that is concerned.
    ///
    /// # Errors
    /// If it does not fit the members that there are, or would leave too few that run; or if it was
    /// not made in time. Then it may be made later.
    pub(crate) async fn make(&self, change: ClusterChange) -> Result<u64, ChangeRefused> {
        self.listed().await?;
        let known = self.shared.known();
        match change {
            ClusterChange::Add { peers, learner } => {
                let member = Member { peers, learner, ..Member::default() };
                self.change(MemberChange::Add(member), Due::Member).await
            }
            ClusterChange::Remove(id) => {
                let number = self.seat(id)?;
                if !has_quorum(known.voters & !bit(Process(number)), known.alive) {
                    return Err(ChangeRefused::Unhealthy);
                }
                self.change(MemberChange::Remove(number), Due::Gone).await
            }
            ClusterChange::Promote(id) => {
                let number = self.seat(id)?;
                let learns = |member: &Member| member.learner;
                let learns = self.shared.store().members().get(number).is_some_and(learns);
                if learns && known.alive & bit(Process(number)) == 0 {
                    return Err(ChangeRefused::NotInSync);
                }
                self.change(MemberChange::Promote(number), Due::Voter).await
            }
            ClusterChange::Move(id, peers) => {
                let number = self.seat(id)?;
                self.change(MemberChange::Move(number, peers), Due::Nothing).await
            }
        }
    }
}
