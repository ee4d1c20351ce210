//! Tests the server through the real etcdctl.

use std::io::Write;
use std::process::{Command, Stdio};

use quorate_etcd_api::Unavailable;
use serde_json::{Value as Json, json};

use crate::etcd::EtcdProcess;
use crate::local::{CLUSTER, InjectedReplicaFaults, MEMBER, TestServer};

/// The standard output and standard error of an etcdctl run.
#[derive(PartialEq, Debug)]
pub(crate) struct EtcdctlOutput {
    pub(crate) out: String,
    pub(crate) stderr: String,
}

/// Returns the host and port of a URL, without the scheme.
pub(crate) fn host_port(url: &str) -> &str {
    url.strip_prefix("http://").expect("it is a URL")
}

/// Runs etcdctl, which must be installed.
pub(crate) fn etcdctl(url: &str, args: &str, input: &str) -> EtcdctlOutput {
    let mut running = Command::new("etcdctl")
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| name == "PATH"))
        .envs([("ETCDCTL_API", "3"), ("ETCDCTL_ENDPOINTS", url)])
        .args(args.split(' ').map(|arg| if arg == "''" { "" } else { arg }))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("etcdctl is installed");
    let mut stdin = running.stdin.take().expect("it is piped");
    stdin.write_all(input.as_bytes()).expect("it reads");
    drop(stdin);
    let done = running.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("it is text");
    // Its JSON log lines contain a timestamp and a random name.
    let stderr = text(done.stderr);
    let stderr_lines = stderr.lines().filter(|line| !line.starts_with('{'));
    EtcdctlOutput { out: text(done.stdout), stderr: stderr_lines.collect::<Vec<_>>().join("\n") }
}

/// The arguments, standard input, expected output and expected error of each etcdctl run.
const SESSION: &[(&str, &str, &str, &str)] = &[
    ("put a 1", "", "OK\n", ""),
    ("put b", "2", "OK\n", ""),
    ("put ab 3 --prev-kv", "", "OK\n", ""),
    ("put a 4 --prev-kv", "", "OK\na\n1\n", ""),
    ("get a", "", "a\n4\n", ""),
    ("get a --rev=2", "", "a\n1\n", ""),
    ("get a --rev=9", "", "", "Error: etcdserver: mvcc: required revision is a future revision"),
    ("get --prefix a", "", "a\n4\nab\n3\n", ""),
    ("get --prefix '' --limit=1 --sort-by=VALUE --order=DESCEND", "", "a\n4\n", ""),
    ("get --prefix '' --sort-by=MODIFY --order=ASCEND", "", "b\n2\nab\n3\na\n4\n", ""),
    ("get --from-key ab --keys-only", "", "ab\n\nb\n\n", ""),
    ("get a b --print-value-only --consistency=s", "", "4\n3\n", ""),
    ("txn -i", "val(\"b\") = \"2\"\n\nput c 9\nget b\n\nget c\n\n", TXN, ""),
    ("del a --prev-kv", "", "1\na\n4\n", ""),
    ("del nothing", "", "0\n", ""),
    ("compaction 4", "", "compacted revision 4\n", ""),
    ("compaction 4", "", "", COMPACTED),
    ("get a --rev=3", "", "", COMPACTED),
    ("get a --rev=4", "", "a\n1\n", ""),
    ("put x 1 --lease=5", "", "", "Error: etcdserver: requested lease not found"),
    ("put x 1 --ignore-lease", "", "", "Error: etcdserver: key not found"),
    ("del --prefix ''", "", "3\n", ""),
    ("alarm list", "", "", ""),
];

/// etcdctl commands on leases, watches and locks. `ID` stands for the most recently granted lease.
const LEASES: &[(&str, &str)] = &[
    ("lease grant 100", ""),
    ("lease list", ""),
    ("put x 1 --lease=ID", ""),
    ("put x 2 --ignore-lease", ""),
    ("lease timetolive ID", ""),
    ("lease timetolive ID --keys", ""),
    ("lease keep-alive ID --once", ""),
    ("get x -w fields", ""),
    ("lease revoke ID", ""),
    ("lease revoke ID", ""),
    ("lease timetolive ID", ""),
    ("lease keep-alive ID", ""),
    ("lease keep-alive ID --once", ""),
    ("get x", ""),
    ("put y 1", ""),
    ("put y 2", ""),
    ("compaction 5", ""),
    ("watch y --rev=3", ""),
    ("lock l echo hi", ""),
    ("lock l false", ""),
    ("get l --prefix", ""),
];

/// etcdctl commands that cover the whole auth API.
const USERS: &[(&str, &str)] = &[
    ("user add root:pw", ""),
    ("user add ann:pw", ""),
    ("user add ann:pw", ""),
    ("user add bob --no-password", ""),
    ("user add cyd --interactive=false", "pw\n"),
    ("user list", ""),
    ("user get ann", ""),
    ("user get nobody", ""),
    ("role add r", ""),
    ("role add r", ""),
    ("role list", ""),
    ("role grant-permission r readwrite a b", ""),
    ("role grant-permission r read k", ""),
    ("role grant-permission r write p/ --prefix=true", ""),
    ("role grant-permission r read z --from-key=true", ""),
    ("role get r", ""),
    ("role get x", ""),
    ("user grant-role ann r", ""),
    ("user grant-role ann x", ""),
    ("user get ann --detail", ""),
    ("auth enable", ""),
    ("auth enable", ""),
    ("user list", ""),
    ("get a", ""),
    ("--user root:pw user list", ""),
    ("--user root:pw role get root", ""),
    ("--user ann:pw put a 1", ""),
    ("--user ann:pw put b 1", ""),
    ("--user ann:pw get a b", ""),
    ("--user ann:pw get a c", ""),
    ("--user ann:pw get --prefix ''", ""),
    ("--user ann:pw user get ann", ""),
    ("--user ann:pw user get root", ""),
    ("--user ann:pw role get r", ""),
    ("--user ann:pw user add eve:pw", ""),
    ("--user ann:no get a", ""),
    ("--user nobody:x get a", ""),
    ("--user bob:x get a", ""),
    ("--user ann:pw lock a/l echo hi", ""),
    ("--user root:pw user passwd ann --interactive=false", "new\n"),
    ("--user ann:pw get a", ""),
    ("--user ann:new get a", ""),
    ("--user root:pw role revoke-permission r a b", ""),
    ("--user root:pw role revoke-permission r a b", ""),
    ("--user ann:new get a", ""),
    ("--user root:pw user revoke-role ann r", ""),
    ("--user root:pw user revoke-role ann r", ""),
    ("--user root:pw role delete r", ""),
    ("--user root:pw user delete ann", ""),
    ("--user root:pw user delete root", ""),
    ("--user root:pw auth disable", ""),
    ("--user root:pw get a", ""),
    ("user delete root", ""),
    ("user list", ""),
];

const TXN: &str = "\
compares:\nsuccess requests (get, put, del):\nfailure requests (get, put, del):\n\
SUCCESS\n\nOK\n\nb\n2\n";
const COMPACTED: &str = "Error: etcdserver: mvcc: required revision has been compacted";

fn session(url: &str) {
    for (args, input, out, stderr) in SESSION {
        let expected = EtcdctlOutput { out: (*out).into(), stderr: (*stderr).into() };
        assert_eq!(etcdctl(url, args, input), expected, "etcdctl {args}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_reads_and_writes() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    session(host_port(&running.url));
    running.stop().await;
}

/// Runs the scripted etcdctl commands of `SESSION` against a real etcd, to confirm that their
/// expected outputs are etcd's behaviour.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn expected_session_matches_real_etcd() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    session(host_port(&etcd.url));
}

/// Runs the etcdctl commands of `LEASES` and returns their outputs, with random IDs and remaining
/// TTLs normalised.
fn lease_transcript(url: &str) -> Vec<EtcdctlOutput> {
    let (mut id, mut all) = (String::new(), Vec::new());
    for (args, input) in LEASES {
        let mut output = etcdctl(url, &args.replace("ID", &id), input);
        if args.starts_with("lease grant") {
            id = output.out.split(' ').nth(1).expect("it names the lease").into();
        }
        let decimal = i64::from_str_radix(&id, 16).expect("it is a number").to_string();
        for (found, name) in [(&id, "ID"), (&decimal, "ID"), (&"(99s)".into(), "(100s)")] {
            output.out = output.out.replace(&**found, name);
            output.stderr = output.stderr.replace(&**found, name);
        }
        let who = ["ClusterID", "MemberID", "RaftTerm"].map(|who| format!("\"{who}\""));
        let lines = output.out.lines().filter(|line| !who.iter().any(|who| line.starts_with(who)));
        output.out = lines.collect::<Vec<_>>().join("\n");
        all.push(output);
    }
    all
}

/// Runs a sequence of etcdctl commands against etcd and against this server, and asserts equal
/// outputs.
async fn assert_same_as_etcd(args: &[(&str, &str)], session: impl Fn(&str) -> Vec<EtcdctlOutput>) {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let (ours, theirs) = (session(host_port(&running.url)), session(host_port(&etcd.url)));
    for (((args, _), ours), theirs) in args.iter().zip(ours).zip(theirs) {
        assert_eq!(ours, theirs, "etcdctl {args}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn lease_watch_and_lock_output_matches_etcd() {
    assert_same_as_etcd(LEASES, lease_transcript).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn auth_output_matches_etcd() {
    let session = |url: &str| {
        let each = USERS.iter().map(|(args, input)| etcdctl(url, args, input));
        each.collect()
    };
    assert_same_as_etcd(USERS, session).await;
}

fn json_of(output: &EtcdctlOutput) -> Json {
    serde_json::from_str(&output.out).unwrap_or_else(|_| panic!("it is JSON: {output:?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_reports_status_health_and_members() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let url = host_port(&running.url);
    let output = etcdctl(url, "endpoint status -w json", "");
    let ask = |args| etcdctl(url, args, "");
    let header =
        json!({ "cluster_id": CLUSTER, "member_id": MEMBER, "revision": 1, "raft_term": 2 });
    let status = json!({
        "header": header, "version": "3.5.30", "dbSize": 4096, "leader": MEMBER, "raftTerm": 2,
        "dbSizeInUse": 512,
    });
    assert_eq!(json_of(&output), json!([{ "Endpoint": url, "Status": status }]));
    let table = ask("endpoint status -w table").out.replace('│', "|");
    assert!(table.contains(" 3.5.30 |  4.1 kB |      true |      false |"), "{table}");
    let hash = json!({ "header": header, "hash": 1_084_519_789, "compact_revision": -1 });
    let output = json_of(&ask("endpoint hashkv -w json"));
    assert_eq!(output, json!([{ "Endpoint": url, "HashKV": hash }]));
    // etcdctl 3.4 writes this message to standard error.
    let health = ask("endpoint health --cluster");
    let health = health.out + &health.stderr;
    assert!(health.contains("is healthy: successfully committed proposal"), "{health}");
    let members = ask("member list").out;
    assert_eq!(
        members,
        format!("17, started, local, http://127.0.0.1:1, {}, false\n", running.url)
    );
    running.stop().await;
}

/// etcdctl can reach a member given as a full URL, although it then sends the whole URL as the
/// HTTP/2 `:authority`. It prints that URL as the member's name.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_can_address_members_by_url() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    for args in ["endpoint status", "endpoint hashkv", "endpoint status --cluster"] {
        let output = etcdctl(&running.url, args, "");
        assert!(output.out.starts_with(&running.url), "etcdctl {args}: {output:?}");
        assert_eq!(output.stderr, "", "etcdctl {args}");
    }
    session(&running.url);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_does_not_retry_an_indeterminate_write() {
    for reason in [Unavailable::TimedOut, Unavailable::LeaderFailed, Unavailable::Stopped] {
        let refuses = Some(reason);
        let trouble = InjectedReplicaFaults {
            propose_error: refuses,
            leaderless: true,
            ..InjectedReplicaFaults::default()
        };
        let running = TestServer::start(trouble).await;
        let status = etcdctl(host_port(&running.url), "endpoint status", "");
        assert!(status.out.ends_with(", etcdserver: no leader\n"), "{status:?}");
        let output = etcdctl(host_port(&running.url), "put a 1", "");
        assert_eq!(output.stderr, format!("Error: {reason}"));
        assert_eq!(running.proposals(), 1);
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_reports_unimplemented_calls() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    for (args, missing) in [
        ("member remove 1", "removing a member is not offered by this server"),
        ("member promote 1", "promoting a learner is not offered by this server"),
    ] {
        let output = etcdctl(host_port(&running.url), args, "");
        assert!(output.stderr.contains(missing), "etcdctl {args}: {output:?}");
    }
    running.stop().await;
}
