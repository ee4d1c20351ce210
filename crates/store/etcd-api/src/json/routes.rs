//! Maps the JSON gateway's paths to gRPC methods, and converts their messages between JSON and
//! protobuf.

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use prost_reflect::{DeserializeOptions, DynamicMessage, Kind, MethodDescriptor, SerializeOptions};
use serde_json::Value;
use tonic::Status;

use crate::message_limit::GRPC_PREFIX_BYTES;
use crate::proto::pool;

/// The JSON gateway's routes, as (URL path after `/v3/`, gRPC service, method). Some methods also
/// have a legacy path.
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

/// A gRPC method that the JSON gateway exposes.
#[derive(Clone, Debug)]
pub(super) struct JsonGatewayMethod {
    method: MethodDescriptor,
    /// Whether the gRPC method's requests and responses, respectively, are streams.
    pub(super) client_streaming: bool,
    pub(super) server_streaming: bool,
}

/// Returns the gRPC method that the JSON gateway serves at the URL path `path`, such as `kv/range`.
pub(super) fn call(path: &str) -> Option<JsonGatewayMethod> {
    let pool = pool()?;
    let (_, service, name) = PATHS.iter().find(|(route, ..)| *route == path)?;
    let method = pool.get_service_by_name(service)?.methods().find(|one| one.name() == *name)?;
    let (client_streaming, server_streaming) =
        (method.is_client_streaming(), method.is_server_streaming());
    Some(JsonGatewayMethod { method, client_streaming, server_streaming })
}

/// Returns true if `json` has a number of more than 14 digits that is written with an exponent or a
/// fraction. Lua's cjson writes such numbers after it has rounded them, and etcd takes them.
fn has_rounded_number(json: &Value) -> bool {
    match json {
        Value::Number(number) if number.is_f64() => number.as_f64().map(f64::abs) >= Some(1e14),
        Value::Array(items) => items.iter().any(has_rounded_number),
        Value::Object(fields) => fields.values().any(has_rounded_number),
        _ => false,
    }
}

/// Removes the line breaks from all base64 in `json`, which is a value of the type `kind`. The
/// program `base64` writes them, and etcd skips them. Returns true if there were any.
fn remove_line_breaks(json: &mut Value, kind: &Kind) -> bool {
    let mut has_removed = false;
    match (json, kind) {
        (Value::String(text), Kind::Bytes) if text.contains('\n') || text.contains('\r') => {
            text.retain(|letter| !matches!(letter, '\n' | '\r'));
            has_removed = true;
        }
        (Value::Array(items), _) => {
            for item in items {
                has_removed |= remove_line_breaks(item, kind);
            }
        }
        (Value::Object(fields), Kind::Message(message)) => {
            for (name, value) in fields {
                let field = message.get_field_by_json_name(name);
                if let Some(field) = field.or_else(|| message.get_field_by_name(name)) {
                    has_removed |= remove_line_breaks(value, &field.kind());
                }
            }
        }
        _ => {}
    }
    has_removed
}

impl JsonGatewayMethod {
    /// Returns the method's gRPC path.
    pub(super) fn path(&self) -> String {
        format!("/{}/{}", self.method.parent_service().full_name(), self.method.name())
    }

    /// Converts a JSON object to a length-prefixed gRPC request message.
    ///
    /// # Errors
    /// Fails if the object is not a valid request of this method.
    pub(super) fn encode_request(&self, object: &[u8]) -> Result<Bytes, Status> {
        // This fails for an object that is nested too deeply, which may still be a valid request if
        // all of that is in an unknown field.
        let mut tree = serde_json::from_slice::<Value>(object).ok();
        let is_rounded = tree.as_ref().is_some_and(has_rounded_number);
        let input = self.method.input();
        let unwrapped =
            tree.take_if(|tree| remove_line_breaks(tree, &Kind::Message(input.clone())));

        let options = DeserializeOptions::new().deny_unknown_fields(false);
        let message = match unwrapped {
            Some(tree) => DynamicMessage::deserialize_with_options(input, tree, &options),
            None => {
                let mut json = serde_json::Deserializer::from_slice(object);
                DynamicMessage::deserialize_with_options(input, &mut json, &options)
            }
        };
        let message = message.map_err(|error| Status::invalid_argument(error.to_string()))?;
        if is_rounded {
            return Err(Status::invalid_argument(
                "a number of more than 14 digits with an exponent or a fraction may have been \
                 rounded: send all its digits, in a string",
            ));
        }
        let length = message.encoded_len();
        let mut sent = BytesMut::with_capacity(GRPC_PREFIX_BYTES + length);
        sent.put_u8(0);
        sent.put_u32(length.try_into().map_err(|_| crate::grpc_errors::too_large())?);
        message.encode(&mut sent).map_err(super::internal_error)?;
        Ok(sent.freeze())
    }

    /// Converts a protobuf response to JSON. 64-bit integers become strings, and default values are
    /// omitted.
    ///
    /// # Errors
    /// Fails if `message` is not a response of this method.
    pub(super) fn decode_response(&self, message: &[u8]) -> Result<String, Status> {
        let response = DynamicMessage::decode(self.method.output(), message);
        let options = SerializeOptions::new().use_proto_field_name(true);
        let mut json = serde_json::Serializer::new(Vec::new());
        let response = response.map_err(super::internal_error)?;
        response.serialize_with_options(&mut json, &options).map_err(super::internal_error)?;
        String::from_utf8(json.into_inner()).map_err(super::internal_error)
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
