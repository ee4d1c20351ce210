//! Converts the store's results to etcd's protobuf responses.

use quorate_mvcc::{
    CommandResult, DeleteResult, Event, KeyValue, PutResult, RangeResult, TxnResult,
};

use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::response_op::Response;
use crate::proto::mvccpb;
use crate::proto::mvccpb::event::EventType;
use crate::replica::ReplicaStatus;

/// Builds a response header with this member's identity and term, and `revision`.
pub(crate) fn header(status: &ReplicaStatus, revision: i64) -> Option<pb::ResponseHeader> {
    Some(pb::ResponseHeader {
        cluster_id: status.cluster,
        member_id: status.member,
        revision,
        raft_term: status.term,
    })
}

/// Builds the header of a response nested in a transaction, which has only the revision.
fn nested_header(revision: i64) -> Option<pb::ResponseHeader> {
    Some(pb::ResponseHeader { revision, ..pb::ResponseHeader::default() })
}

pub(crate) fn key_value(one: KeyValue) -> mvccpb::KeyValue {
    mvccpb::KeyValue {
        key: one.key.to_vec(),
        create_revision: one.created,
        mod_revision: one.modified,
        version: one.version,
        value: one.value.to_vec(),
        lease: one.lease,
    }
}

fn key_values(all: Vec<KeyValue>) -> Vec<mvccpb::KeyValue> {
    all.into_iter().map(key_value).collect()
}

pub(crate) fn range(header: Option<pb::ResponseHeader>, result: RangeResult) -> pb::RangeResponse {
    pb::RangeResponse {
        header,
        kvs: key_values(result.found),
        more: result.more,
        count: result.count,
    }
}

pub(crate) fn put(header: Option<pb::ResponseHeader>, result: PutResult) -> pb::PutResponse {
    pb::PutResponse { header, prev_kv: result.previous.map(key_value) }
}

pub(crate) fn delete(
    header: Option<pb::ResponseHeader>,
    result: DeleteResult,
) -> pb::DeleteRangeResponse {
    pb::DeleteRangeResponse {
        header,
        deleted: result.deleted,
        prev_kvs: key_values(result.previous),
    }
}

pub(crate) fn txn(header: Option<pb::ResponseHeader>, result: TxnResult) -> pb::TxnResponse {
    let responses = result.results.into_iter().map(operation).collect();
    pb::TxnResponse { header, succeeded: result.succeeded, responses }
}

fn operation(result: CommandResult) -> pb::ResponseOp {
    let response = match result {
        CommandResult::Range(result) => {
            Some(Response::ResponseRange(range(nested_header(result.revision), result)))
        }
        CommandResult::Put(result) => {
            Some(Response::ResponsePut(put(nested_header(result.revision), result)))
        }
        CommandResult::Delete(result) => {
            Some(Response::ResponseDeleteRange(delete(nested_header(result.revision), result)))
        }
        CommandResult::Txn(result) => {
            Some(Response::ResponseTxn(txn(nested_header(result.revision), result)))
        }
        // These results never come from an operation of a transaction.
        CommandResult::Compact(_)
        | CommandResult::Lease(_)
        | CommandResult::Alarm(_)
        | CommandResult::Member(_)
        | CommandResult::Users(_)
        | CommandResult::Login(_) => None,
    };
    pb::ResponseOp { response }
}

/// Converts a watch event of the store to protobuf. A delete event carries only the key and the
/// revision of the deletion.
pub(crate) fn event(event: Event) -> mvccpb::Event {
    let kind = if event.value.is_some() { EventType::Put } else { EventType::Delete };
    let deleted = || mvccpb::KeyValue {
        key: event.key.to_vec(),
        mod_revision: event.revision,
        ..mvccpb::KeyValue::default()
    };
    let kv = event.value.map_or_else(deleted, key_value);
    let prev_kv = event.previous.map(key_value);
    mvccpb::Event { r#type: kind.into(), kv: Some(kv), prev_kv }
}
