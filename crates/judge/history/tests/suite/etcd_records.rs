//! Tests of parsing the operation records of etcd's robustness tests.

use quorate_history::etcd_operations;

use crate::formats::{events, format_event, parse_error, parse_ok};

/// Sample operation records of client 3, in the JSON format of etcd's robustness tests. The client
/// puts a key, and then its delete of that key times out. `READER` holds the records of client 4 in
/// the same run.
pub(crate) const WRITER: &str = r#"{
  "ClientId": 3,
  "Input": {
    "Type": "txn", "LeaseGrant": null, "LeaseRevoke": null, "Range": null,
    "Txn": {
      "Conditions": [{"Key": "a", "ExpectedRevision": 0, "ExpectedVersion": 0}],
      "OperationsOnSuccess": [{
        "Type": "put-operation",
        "Range": {"Start": "", "End": "", "Limit": 0},
        "Put": {"Key": "a", "Value": {"Value": "a value of twenty by"}, "LeaseID": 7},
        "Delete": {"Key": ""}
      }],
      "OperationsOnFailure": null
    },
    "Defragment": null, "Compact": null
  },
  "Call": 100,
  "Output": {
    "Txn": {"Failure": false, "Results": [{"KVs": null, "Count": 0, "Deleted": 0}]},
    "Range": null, "ClientError": "", "Revision": 2, "member-id": "ff",
    "Persisted": false, "PersistedRevision": 0, "Error": ""
  },
  "Return": 200,
  "Metadata": {"Revision": 2}
}
{"ClientId":3,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[
  {"Type":"delete-operation","Delete":{"Key":"a"}}]}},"Call":300,
  "Output":{"Error":"context deadline exceeded"},"Return":-1}
"#;

const READER: &str = r#"{"ClientId":4,"Input":{"Type":"range",
  "Range":{"Start":"a","End":"b","Limit":5,"Revision":0}},"Call":150,"Output":{"Range":{
  "KVs":[{"Key":"a","Value":{"Hash":226327544},"ModRevision":2,"Version":1}],"Count":1},
  "Revision":2},"Return":250}
{"ClientId":4,"Input":{"Type":"compact","Compact":{"Revision":1}},"Call":260,
  "Output":{"ClientError":"mvcc: required revision has been compacted"},"Return":270}
"#;

#[test]
fn etcd_records_parse_into_request_and_response_maps() {
    let files = [("client-3/operations.json", WRITER), ("client-4/operations.json", READER)];
    let read = etcd_operations(&files).expect("they are operations");
    let found: Vec<String> = read.events.iter().map(format_event).collect();
    assert_eq!(
        found,
        [
            "3 :invoke :etcd {:conditions [{:key \"a\", :mod-revision 0}], :failure [], :success \
         [{:key \"a\", :lease 7, :type :put, :value {:hash 226327544}}], :type :txn}",
            "4 :invoke :etcd {:end \"b\", :limit 5, :start \"a\", :type :range}",
            "3 :ok :etcd {:member \"ff\", :revision 2, :txn {:results [{}], :succeeded true}}",
            "4 :ok :etcd {:range {:count 1, :kvs [{:key \"a\", :mod-revision 2, :value {:hash \
             226327544}, \
         :version 1}]}, :revision 2}",
            "4 :invoke :etcd {:revision 1, :type :compact}",
            "4 :ok :etcd {:client-error \"mvcc: required revision has been compacted\"}",
            "3 :invoke :etcd {:conditions [], :failure [], :success [{:key \"a\", :type :delete}], :type :txn}",
            "3 :info :etcd nil ! \"context deadline exceeded\"",
        ]
    );
    assert_eq!(parse_ok(READER).events.len(), 4, "one file is recognised");
    let watch = r#"{"Request":{"Key":"a"},"Responses":[]}"#;
    assert!(parse_error(watch).contains("operations.json"), "{}", parse_error(watch));
    let broken = [("client-5", "{\"ClientId\":1}")];
    assert!(
        etcd_operations(&broken).expect_err("it has no input").message.starts_with("client-5: ")
    );
}

#[test]
fn older_etcd_record_formats_are_parsed() {
    let text = r#"{"ClientId":1,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[
        {"Type":"range","Key":"a","WithPrefix":true,"Limit":3}]}},"Call":1,
        "Output":{"Txn":{"Results":[{"KVs":[],"Count":0}]},"Revision":1,"Err":null,
        "ResultUnknown":false},"Return":2}
        {"ClientId":1,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[
        {"Type":"put","Key":"a","Value":{"Value":"5","Hash":0}}]}},"Call":3,
        "Output":{"Revision":0,"Err":{},"ResultUnknown":false},"Return":0}
        {"ClientId":2,"Input":{"Type":"leaseGrant","LeaseGrant":{"LeaseID":7}},"Call":4,
        "Output":{"PartialResponse":true,"Revision":9},"Return":5}"#;
    let found = events(text);
    assert!(found[0].contains("{:end \"b\", :limit 3, :start \"a\", :type :range}"), "{found:?}");
    assert!(found[2].contains("{:key \"a\", :type :put, :value \"5\"}"), "{found:?}");
    assert_eq!(found[3], "1 :info :etcd nil ! \"unknown\"");
    assert_eq!(found[5], "2 :ok :etcd {:persisted true, :revision 9}");
}
