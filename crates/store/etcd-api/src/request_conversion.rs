//! Converts etcd's protobuf requests to the store's request types.

use quorate_mvcc::{
    Compare, CompareOp, Delete, Error, KeyRange, Put, Range, SortDirection, SortField, Txn,
    TxnOperation,
};

use crate::proto::etcdserverpb::compare::TargetUnion;
use crate::proto::etcdserverpb::request_op::Request;
use crate::proto::etcdserverpb::{self as pb, compare, range_request};

/// Converts a protobuf range request to the store's type. Rejects an unknown sort order or target,
/// as later etcd versions do.
pub(crate) fn range(request: pb::RangeRequest) -> Result<Range, Error> {
    use range_request::{SortOrder, SortTarget};
    let order = SortOrder::try_from(request.sort_order).map_err(|_| Error::InvalidSortOption)?;
    let target = SortTarget::try_from(request.sort_target).map_err(|_| Error::InvalidSortOption)?;
    Ok(Range {
        key_range: KeyRange { key: request.key, end: request.range_end },
        limit: request.limit,
        revision: request.revision,
        order: match order {
            SortOrder::None => SortDirection::None,
            SortOrder::Ascend => SortDirection::Ascending,
            SortOrder::Descend => SortDirection::Descending,
        },
        target: match target {
            SortTarget::Key => SortField::Key,
            SortTarget::Version => SortField::Version,
            SortTarget::Create => SortField::Created,
            SortTarget::Mod => SortField::Modified,
            SortTarget::Value => SortField::Value,
        },
        keys_only: request.keys_only,
        count_only: request.count_only,
        modified_min: request.min_mod_revision,
        modified_max: request.max_mod_revision,
        created_min: request.min_create_revision,
        created_max: request.max_create_revision,
    })
}

pub(crate) fn put(request: pb::PutRequest) -> Put {
    Put {
        key: request.key,
        value: request.value.into(),
        lease: request.lease,
        previous: request.prev_kv,
        ignore_value: request.ignore_value,
        ignore_lease: request.ignore_lease,
    }
}

pub(crate) fn delete(request: pb::DeleteRangeRequest) -> Delete {
    Delete {
        key_range: KeyRange { key: request.key, end: request.range_end },
        previous: request.prev_kv,
    }
}

pub(crate) fn txn(request: pb::TxnRequest) -> Result<Txn, Error> {
    let operations =
        |all: Vec<pb::RequestOp>| all.into_iter().map(operation).collect::<Result<_, _>>();
    Ok(Txn {
        compare: request.compare.into_iter().map(compare).collect(),
        success: operations(request.success)?,
        failure: operations(request.failure)?,
    })
}

/// Converts a protobuf operation of a transaction to the store's type. As in etcd, an empty one
/// fails with "key not found".
fn operation(request: pb::RequestOp) -> Result<TxnOperation, Error> {
    Ok(match request.request.ok_or(Error::KeyNotFound)? {
        Request::RequestRange(request) => TxnOperation::Range(range(request)?),
        Request::RequestPut(request) => TxnOperation::Put(put(request)),
        Request::RequestDeleteRange(request) => TxnOperation::Delete(delete(request)),
        Request::RequestTxn(request) => TxnOperation::Txn(txn(request)?),
    })
}

fn compare(request: pb::Compare) -> Compare {
    use compare::{CompareResult, CompareTarget};
    let target = CompareTarget::try_from(request.target).ok();
    let result = CompareResult::try_from(request.result).ok();
    let key_range = KeyRange { key: request.key, end: request.range_end };
    let operand = request.target_union;
    // As in etcd, an unknown operator yields true (for a value, only if the key exists), and an
    // unknown target compares as equal. Both are expressed as version comparisons: a version is
    // never negative, and is positive if the key exists.
    let (target, relation) = match (target, result) {
        (Some(CompareTarget::Value), None) => {
            return Compare::Version(key_range, CompareOp::Greater, 0);
        }
        (_, None) | (None, Some(CompareResult::Equal)) => {
            return Compare::Version(key_range, CompareOp::NotEqual, -1);
        }
        (None, Some(_)) => return Compare::Version(key_range, CompareOp::Less, 0),
        (Some(target), Some(CompareResult::Equal)) => (target, CompareOp::Equal),
        (Some(target), Some(CompareResult::Greater)) => (target, CompareOp::Greater),
        (Some(target), Some(CompareResult::Less)) => (target, CompareOp::Less),
        (Some(target), Some(CompareResult::NotEqual)) => (target, CompareOp::NotEqual),
    };
    // An operand of the wrong type for the target counts as zero or empty.
    match (target, operand) {
        (CompareTarget::Version, Some(TargetUnion::Version(operand))) => {
            Compare::Version(key_range, relation, operand)
        }
        (CompareTarget::Version, _) => Compare::Version(key_range, relation, 0),
        (CompareTarget::Create, Some(TargetUnion::CreateRevision(operand))) => {
            Compare::Created(key_range, relation, operand)
        }
        (CompareTarget::Create, _) => Compare::Created(key_range, relation, 0),
        (CompareTarget::Mod, Some(TargetUnion::ModRevision(operand))) => {
            Compare::Modified(key_range, relation, operand)
        }
        (CompareTarget::Mod, _) => Compare::Modified(key_range, relation, 0),
        (CompareTarget::Value, Some(TargetUnion::Value(operand))) => {
            Compare::Value(key_range, relation, operand)
        }
        (CompareTarget::Value, _) => Compare::Value(key_range, relation, Vec::new()),
        (CompareTarget::Lease, Some(TargetUnion::Lease(operand))) => {
            Compare::Lease(key_range, relation, operand)
        }
        (CompareTarget::Lease, _) => Compare::Lease(key_range, relation, 0),
    }
}
