//! The access rule of each gRPC method, which applies while auth is enabled.

/// The credentials that a gRPC method requires.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AccessRule {
    /// No credentials: the method reveals no stored data, and clients need it before logging in.
    Public,
    /// Any authenticated user may call the gRPC method.
    User,
    /// The gRPC method requires a user with permission for the keys, user or role that the request
    /// names.
    PerResource,
    /// The gRPC method requires a user with the role root.
    Root,
    /// The gRPC method requires a user with the role root. As in etcd, other callers get a
    /// different error text, with the code `Unknown`.
    RootWithoutCode,
}

/// Returns the access rule of the method at `path`. An unlisted method requires the role root; a
/// test checks that all are listed.
pub(crate) fn rule(path: &str) -> AccessRule {
    listed_rule(path).unwrap_or(AccessRule::Root)
}

fn listed_rule(path: &str) -> Option<AccessRule> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    Some(match (service, method) {
        ("etcdserverpb.KV", "Range" | "RangeStream" | "Put" | "DeleteRange" | "Txn") => {
            AccessRule::PerResource
        }
        ("etcdserverpb.KV", "Compact") => AccessRule::Root,
        ("etcdserverpb.Watch", "Watch") => AccessRule::PerResource,
        ("etcdserverpb.Lease", "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive") => {
            AccessRule::PerResource
        }
        ("etcdserverpb.Lease", "LeaseGrant" | "LeaseLeases") => AccessRule::User,
        ("v3lockpb.Lock", "Lock" | "Unlock") => AccessRule::PerResource,
        ("v3electionpb.Election", "Campaign" | "Proclaim" | "Leader" | "Observe" | "Resign") => {
            AccessRule::PerResource
        }
        ("etcdserverpb.Cluster", "MemberList") => AccessRule::Public,
        (
            "etcdserverpb.Cluster",
            "MemberAdd" | "MemberRemove" | "MemberUpdate" | "MemberPromote",
        ) => AccessRule::Root,
        ("etcdserverpb.Maintenance", "Status") => AccessRule::Public,
        ("etcdserverpb.Maintenance", "Defragment" | "Hash" | "HashKV" | "Snapshot") => {
            AccessRule::RootWithoutCode
        }
        // Any user may list alarms, as `etcdctl endpoint health` does. Only root changes them.
        ("etcdserverpb.Maintenance", "Alarm") => AccessRule::User,
        ("etcdserverpb.Maintenance", "MoveLeader" | "Downgrade") => AccessRule::Root,
        ("etcdserverpb.Auth", "Authenticate") => AccessRule::Public,
        ("etcdserverpb.Auth", "UserGet" | "RoleGet") => AccessRule::PerResource,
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
        ) => AccessRule::Root,
        ("grpc.health.v1.Health", "Check") => AccessRule::Public,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use prost_reflect::DescriptorPool;

    use super::*;

    #[test]
    fn every_call_has_a_rule() {
        let pool = DescriptorPool::decode(crate::proto::DESCRIPTORS).expect("they are whole");
        let calls: Vec<String> = pool
            .services()
            .flat_map(|service| service.methods().collect::<Vec<_>>())
            .map(|call| format!("/{}/{}", call.parent_service().full_name(), call.name()))
            .collect();
        assert!(calls.len() > 45, "{calls:?}");
        let without: Vec<_> = calls.iter().filter(|path| listed_rule(path).is_none()).collect();
        assert!(without.is_empty(), "say in rules.rs who may ask for {without:?}");
    }
}
