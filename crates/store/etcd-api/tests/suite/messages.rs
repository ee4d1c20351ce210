//! Converts the store's requests to protobuf requests, the inverse of the server's conversion.

use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::compare::TargetUnion;
use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
use quorate_mvcc::{Compare, CompareOp, Delete, KeyRange, Put, Range, Txn, TxnOperation};

pub(crate) fn range(range: Range) -> pb::RangeRequest {
    pb::RangeRequest {
        key: range.key_range.key,
        range_end: range.key_range.end,
        limit: range.limit,
        revision: range.revision,
        sort_order: range.order as i32,
        sort_target: range.target as i32,
        serializable: false,
        keys_only: range.keys_only,
        count_only: range.count_only,
        min_mod_revision: range.modified_min,
        max_mod_revision: range.modified_max,
        min_create_revision: range.created_min,
        max_create_revision: range.created_max,
    }
}

pub(crate) fn put(put: Put) -> pb::PutRequest {
    pb::PutRequest {
        key: put.key,
        value: put.value.to_vec(),
        lease: put.lease,
        prev_kv: put.previous,
        ignore_value: put.ignore_value,
        ignore_lease: put.ignore_lease,
    }
}

pub(crate) fn delete(delete: Delete) -> pb::DeleteRangeRequest {
    let KeyRange { key, end: range_end } = delete.key_range;
    pb::DeleteRangeRequest { key, range_end, prev_kv: delete.previous }
}

fn operation(operation: TxnOperation) -> pb::RequestOp {
    let request = Some(match operation {
        TxnOperation::Range(one) => Request::RequestRange(range(one)),
        TxnOperation::Put(one) => Request::RequestPut(put(one)),
        TxnOperation::Delete(one) => Request::RequestDeleteRange(delete(one)),
        TxnOperation::Txn(one) => Request::RequestTxn(txn(one)),
    });
    pb::RequestOp { request }
}

fn compare(compare: Compare) -> pb::Compare {
    let (target, (key_range, relation, operand)) = match compare {
        Compare::Version(key_range, relation, operand) => {
            (0, (key_range, relation, TargetUnion::Version(operand)))
        }
        Compare::Created(key_range, relation, operand) => {
            (1, (key_range, relation, TargetUnion::CreateRevision(operand)))
        }
        Compare::Modified(key_range, relation, operand) => {
            (2, (key_range, relation, TargetUnion::ModRevision(operand)))
        }
        Compare::Value(key_range, relation, operand) => {
            (3, (key_range, relation, TargetUnion::Value(operand)))
        }
        Compare::Lease(key_range, relation, operand) => {
            (4, (key_range, relation, TargetUnion::Lease(operand)))
        }
    };
    let result = match relation {
        CompareOp::Equal => 0,
        CompareOp::Greater => 1,
        CompareOp::Less => 2,
        CompareOp::NotEqual => 3,
    };
    let KeyRange { key, end: range_end } = key_range;
    pb::Compare { result, target, key, range_end, target_union: Some(operand) }
}

pub(crate) fn txn(txn: Txn) -> pb::TxnRequest {
    let operations = |all: Vec<TxnOperation>| all.into_iter().map(operation).collect();
    pb::TxnRequest {
        compare: txn.compare.into_iter().map(compare).collect(),
        success: operations(txn.success),
        failure: operations(txn.failure),
    }
}
