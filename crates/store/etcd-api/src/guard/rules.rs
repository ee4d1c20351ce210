//! The rule of each call, once users are switched on.

/// The rule of a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rule {
    /// Anybody: it tells nothing of what is stored, and a client needs it before it logs in.
    Anybody,
    /// Any user.
    User,
    /// Whoever may do that with the keys, the user or the role that the request names.
    Named,
    /// A user with the role root.
    Root,
    /// The same; etcd refuses others there in other words, without a code.
    RootWithoutCode,
}

/// The rule of a call, by its path. One that is not here needs the role root; a test looks that
/// every call is.
pub(crate) fn rule(path: &str) -> Rule {
    known(path).unwrap_or(Rule::Root)
}

fn known(path: &str) -> Option<Rule> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    Some(match (service, method) {
        ("etcdserverpb.KV", "Range" | "RangeStream" | "Put" | "DeleteRange" | "Txn") => Rule::Named,
        ("etcdserverpb.KV", "Compact") => Rule::Root,
        ("etcdserverpb.Watch", "Watch") => Rule::Named,
        ("etcdserverpb.Lease", "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive") => Rule::Named,
        ("etcdserverpb.Lease", "LeaseGrant" | "LeaseLeases") => Rule::User,
        ("v3lockpb.Lock", "Lock" | "Unlock") => Rule::Named,
        ("v3electionpb.Election", "Campaign" | "Proclaim" | "Leader" | "Observe" | "Resign") => {
            Rule::Named
        }
        ("etcdserverpb.Cluster", "MemberList") => Rule::Anybody,
        (
            "etcdserverpb.Cluster",
            "MemberAdd" | "MemberRemove" | "MemberUpdate" | "MemberPromote",
        ) => Rule::Root,
        ("etcdserverpb.Maintenance", "Status") => Rule::Anybody,
        ("etcdserverpb.Maintenance", "Defragment" | "Hash" | "HashKV" | "Snapshot") => {
            Rule::RootWithoutCode
        }
        // Any user may list alarms, as `etcdctl endpoint health` does. Only root changes them.
        ("etcdserverpb.Maintenance", "Alarm") => Rule::User,
        ("etcdserverpb.Maintenance", "MoveLeader" | "Downgrade") => Rule::Root,
        ("etcdserverpb.Auth", "Authenticate") => Rule::Anybody,
        ("etcdserverpb.Auth", "UserGet" | "RoleGet") => Rule::Named,
        (
            "etcdserverpb.Auth",
            "AuthEnable"
            | "AuthDisable"
            | "AuthStatus"
            | "UserAdd"
            | "UserList"
            | "UserDelete"
            | "UserChangePassword"
            | "UserGrantRole"
            | "UserRevokeRole"
            | "RoleAdd"
            | "RoleList"
            | "RoleDelete"
            | "RoleGrantPermission"
            | "RoleRevokePermission",
        ) => Rule::Root,
        ("grpc.health.v1.Health", "Check") => Rule::Anybody,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use prost_reflect::DescriptorPool;

    use super::*;

    #[test]
    fn every_call_has_a_rule() {
        let texts = include_bytes!("../generated/interface.bin");
        let pool = DescriptorPool::decode(&texts[..]).expect("they are whole");
        let calls: Vec<String> = pool
            .services()
            .flat_map(|service| service.methods().collect::<Vec<_>>())
            .map(|call| format!("/{}/{}", call.parent_service().full_name(), call.name()))
            .collect();
        assert!(calls.len() > 45, "{calls:?}");
        let without: Vec<_> = calls.iter().filter(|path| known(path).is_none()).collect();
        assert!(without.is_empty(), "say in rules.rs who may ask for {without:?}");
    }
}
