//! Which path is which call, and its messages as JSON.

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use prost_reflect::{DeserializeOptions, DynamicMessage, MethodDescriptor, SerializeOptions};
use tonic::Status;

use crate::proto::pool;

/// Where each call is asked for, after the version; some have an older place too.
const PATHS: &[(&str, &str, &str)] = &[
    ("kv/range", "etcdserverpb.KV", "Range"),
    ("kv/put", "etcdserverpb.KV", "Put"),
    ("kv/deleterange", "etcdserverpb.KV", "DeleteRange"),
    ("kv/txn", "etcdserverpb.KV", "Txn"),
    ("kv/compaction", "etcdserverpb.KV", "Compact"),
    ("watch", "etcdserverpb.Watch", "Watch"),
    ("lease/grant", "etcdserverpb.Lease", "LeaseGrant"),
    ("lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("lease/keepalive", "etcdserverpb.Lease", "LeaseKeepAlive"),
    ("lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("kv/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("kv/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("kv/lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("cluster/member/add", "etcdserverpb.Cluster", "MemberAdd"),
    ("cluster/member/remove", "etcdserverpb.Cluster", "MemberRemove"),
    ("cluster/member/update", "etcdserverpb.Cluster", "MemberUpdate"),
    ("cluster/member/list", "etcdserverpb.Cluster", "MemberList"),
    ("cluster/member/promote", "etcdserverpb.Cluster", "MemberPromote"),
    ("maintenance/alarm", "etcdserverpb.Maintenance", "Alarm"),
    ("maintenance/status", "etcdserverpb.Maintenance", "Status"),
    ("maintenance/defragment", "etcdserverpb.Maintenance", "Defragment"),
    ("maintenance/hash", "etcdserverpb.Maintenance", "Hash"),
    ("maintenance/hashkv", "etcdserverpb.Maintenance", "HashKV"),
    ("maintenance/snapshot", "etcdserverpb.Maintenance", "Snapshot"),
    ("maintenance/transfer-leadership", "etcdserverpb.Maintenance", "MoveLeader"),
    ("maintenance/downgrade", "etcdserverpb.Maintenance", "Downgrade"),
    ("auth/enable", "etcdserverpb.Auth", "AuthEnable"),
    ("auth/disable", "etcdserverpb.Auth", "AuthDisable"),
    ("auth/status", "etcdserverpb.Auth", "AuthStatus"),
    ("auth/authenticate", "etcdserverpb.Auth", "Authenticate"),
    ("auth/user/add", "etcdserverpb.Auth", "UserAdd"),
    ("auth/user/get", "etcdserverpb.Auth", "UserGet"),
    ("auth/user/list", "etcdserverpb.Auth", "UserList"),
    ("auth/user/delete", "etcdserverpb.Auth", "UserDelete"),
    ("auth/user/changepw", "etcdserverpb.Auth", "UserChangePassword"),
    ("auth/user/grant", "etcdserverpb.Auth", "UserGrantRole"),
    ("auth/user/revoke", "etcdserverpb.Auth", "UserRevokeRole"),
    ("auth/role/add", "etcdserverpb.Auth", "RoleAdd"),
    ("auth/role/get", "etcdserverpb.Auth", "RoleGet"),
    ("auth/role/list", "etcdserverpb.Auth", "RoleList"),
    ("auth/role/delete", "etcdserverpb.Auth", "RoleDelete"),
    ("auth/role/grant", "etcdserverpb.Auth", "RoleGrantPermission"),
    ("auth/role/revoke", "etcdserverpb.Auth", "RoleRevokePermission"),
    ("lock/lock", "v3lockpb.Lock", "Lock"),
    ("lock/unlock", "v3lockpb.Lock", "Unlock"),
    ("election/campaign", "v3electionpb.Election", "Campaign"),
    ("election/proclaim", "v3electionpb.Election", "Proclaim"),
    ("election/leader", "v3electionpb.Election", "Leader"),
    ("election/observe", "v3electionpb.Election", "Observe"),
    ("election/resign", "v3electionpb.Election", "Resign"),
];

/// The bytes before a message: whether it is compressed, and its length.
pub(super) const HEAD_BYTES: usize = 5;

/// A call of a service.
#[derive(Clone, Debug)]
pub(super) struct Call {
    method: MethodDescriptor,
    /// True if a client sends many messages, and if it gets many.
    pub(super) asks_many: bool,
    pub(super) answers_many: bool,
}

/// The call that is asked for at a path.
pub(super) fn call(path: &str) -> Option<Call> {
    let pool = pool()?;
    let (_, service, name) = PATHS.iter().find(|(place, ..)| *place == path)?;
    let method = pool.get_service_by_name(service)?.methods().find(|one| one.name() == *name)?;
    let (asks_many, answers_many) = (method.is_client_streaming(), method.is_server_streaming());
    Some(Call { method, asks_many, answers_many })
}

impl Call {
    /// Where the services are asked for it.
    pub(super) fn path(&self) -> String {
        format!("/{}/{}", self.method.parent_service().full_name(), self.method.name())
    }

    /// The message that an object stands for, as it is sent.
    ///
    /// # Errors
    /// If it stands for none.
    pub(super) fn read(&self, object: &[u8]) -> Result<Bytes, Status> {
        let mut json = serde_json::Deserializer::from_slice(object);
        let options = DeserializeOptions::new().deny_unknown_fields(false);
        let message =
            DynamicMessage::deserialize_with_options(self.method.input(), &mut json, &options);
        let message = message.map_err(|error| Status::invalid_argument(error.to_string()))?;
        let length = message.encoded_len();
        let mut sent = BytesMut::with_capacity(HEAD_BYTES + length);
        sent.put_u8(0);
        sent.put_u32(length.try_into().map_err(|_| crate::refused::too_large())?);
        message.encode(&mut sent).map_err(super::broken)?;
        Ok(sent.freeze())
    }

    /// An answer as JSON: numbers of 64 bits are strings, and what is 0 or empty is left out.
    ///
    /// # Errors
    /// If it is none of this call.
    pub(super) fn write(&self, message: &[u8]) -> Result<String, Status> {
        let answer = DynamicMessage::decode(self.method.output(), message);
        let options = SerializeOptions::new().use_proto_field_name(true);
        let mut json = serde_json::Serializer::new(Vec::new());
        let answer = answer.map_err(super::broken)?;
        answer.serialize_with_options(&mut json, &options).map_err(super::broken)?;
        String::from_utf8(json.into_inner()).map_err(super::broken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_has_its_call() {
        for (path, service, method) in PATHS {
            let call = call(path).unwrap_or_else(|| panic!("{path} has no call"));
            assert_eq!(call.path(), format!("/{service}/{method}"));
        }
        assert!(call("kv/nothing").is_none());
    }
}
