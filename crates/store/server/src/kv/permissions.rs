//! What each key may ask for in a group with traitors. Agreement alone would let a traitor delete
//! everything, since the correct members apply whatever is in the log.

use quorate_mvcc::{AuthChange, Caller, Command, ROOT};

use crate::signing_keys::PublicKey;

/// Returns true if a gateway may submit `command`. The store then checks the rights of its user.
pub(super) fn gateway_may(gateway: &PublicKey, command: &Command) -> bool {
    let acts_for =
        |user: &str| gateway.users.as_ref().is_none_or(|all| all.iter().any(|it| it == user));
    if let Command::AsUser(Caller::User { name, .. }, _) = command
        && !acts_for(name)
    {
        return false;
    }
    match command.inner() {
        Command::Put(_) | Command::Delete(_) | Command::Txn(_) => true,
        Command::Grant { .. } | Command::Revoke(_) => true,
        Command::Users(AuthChange::Login { user, .. }) => acts_for(user),
        Command::Users(_) | Command::Compact(_) => acts_for(ROOT),
        Command::Alarm { .. } | Command::Quota(_) => acts_for(ROOT),
        // Only the votes of f+1 members end a lease, and the members are fixed.
        Command::Expire(_) => false,
        Command::Members(_) | Command::AsUser(..) => false,
    }
}
