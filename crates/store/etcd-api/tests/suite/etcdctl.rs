//! The server as etcdctl sees it.

use std::io::Write;
use std::process::{Command, Stdio};

use quorate_etcd_api::Unavailable;
use serde_json::{Value as Json, json};

use crate::etcd::Etcd;
use crate::local::{CLUSTER, MEMBER, Running, Trouble};

/// What etcdctl prints, and what it complains of.
#[derive(PartialEq, Debug)]
pub(crate) struct Said {
    pub(crate) out: String,
    pub(crate) complaint: String,
}

/// Where a server listens, without the scheme.
pub(crate) fn place(url: &str) -> &str {
    url.strip_prefix("http://").expect("it is a URL")
}

/// Runs etcdctl, which must be installed.
pub(crate) fn etcdctl(url: &str, words: &str, input: &str) -> Said {
    let mut running = Command::new("etcdctl")
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| name == "PATH"))
        .envs([("ETCDCTL_API", "3"), ("ETCDCTL_ENDPOINTS", url)])
        .args(words.split(' ').map(|word| if word == "''" { "" } else { word }))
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
    // What it logs has a time and a name drawn at random.
    let complaint = text(done.stderr);
    let complaints = complaint.lines().filter(|line| !line.starts_with('{'));
    Said { out: text(done.stdout), complaint: complaints.collect::<Vec<_>>().join("\n") }
}

/// The words, what is typed, what is printed, and what is complained of.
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

/// Words about leases, watches and locks. `ID` is the lease that was granted last.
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

/// Every command about users.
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
    for (words, input, out, complaint) in SESSION {
        let expected = Said { out: (*out).into(), complaint: (*complaint).into() };
        assert_eq!(etcdctl(url, words, input), expected, "etcdctl {words}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_reads_and_writes() {
    let running = Running::start(Trouble::default()).await;
    session(place(&running.url));
    running.stop().await;
}

/// So what is expected above is what etcd does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn etcd_itself_is_read_and_written_so() {
    let etcd = Etcd::start().await.expect("etcd is installed");
    session(place(&etcd.url));
}

/// What each says, without what is drawn at random or counted by a clock.
fn leases(url: &str) -> Vec<Said> {
    let (mut id, mut all) = (String::new(), Vec::new());
    for (words, input) in LEASES {
        let mut said = etcdctl(url, &words.replace("ID", &id), input);
        if words.starts_with("lease grant") {
            id = said.out.split(' ').nth(1).expect("it names the lease").into();
        }
        let decimal = i64::from_str_radix(&id, 16).expect("it is a number").to_string();
        for (found, name) in [(&id, "ID"), (&decimal, "ID"), (&"(99s)".into(), "(100s)")] {
            said.out = said.out.replace(&**found, name);
            said.complaint = said.complaint.replace(&**found, name);
        }
        let who = ["ClusterID", "MemberID", "RaftTerm"].map(|who| format!("\"{who}\""));
        let told = said.out.lines().filter(|line| !who.iter().any(|who| line.starts_with(who)));
        said.out = told.collect::<Vec<_>>().join("\n");
        all.push(said);
    }
    all
}

/// Has a session with etcd and with a server here, and compares what is said.
async fn look_alike(words: &[(&str, &str)], session: impl Fn(&str) -> Vec<Said>) {
    let etcd = Etcd::start().await.expect("etcd is installed");
    let running = Running::start(Trouble::default()).await;
    let (ours, theirs) = (session(place(&running.url)), session(place(&etcd.url)));
    for (((words, _), ours), theirs) in words.iter().zip(ours).zip(theirs) {
        assert_eq!(ours, theirs, "etcdctl {words}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn leases_watches_and_locks_look_as_those_of_etcd() {
    look_alike(LEASES, leases).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn users_look_as_those_of_etcd() {
    let session = |url: &str| {
        let each = USERS.iter().map(|(words, input)| etcdctl(url, words, input));
        each.collect()
    };
    look_alike(USERS, session).await;
}

fn json_of(said: &Said) -> Json {
    serde_json::from_str(&said.out).unwrap_or_else(|_| panic!("it is JSON: {said:?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_sees_the_members_and_that_they_are_well() {
    let running = Running::start(Trouble::default()).await;
    let url = place(&running.url);
    let said = etcdctl(url, "endpoint status -w json", "");
    let ask = |words| etcdctl(url, words, "");
    let header =
        json!({ "cluster_id": CLUSTER, "member_id": MEMBER, "revision": 1, "raft_term": 2 });
    let status = json!({
        "header": header, "version": "3.5.30", "dbSize": 4096, "leader": MEMBER, "raftTerm": 2,
        "dbSizeInUse": 512,
    });
    assert_eq!(json_of(&said), json!([{ "Endpoint": url, "Status": status }]));
    let table = ask("endpoint status -w table").out.replace('│', "|");
    assert!(table.contains(" 3.5.30 |  4.1 kB |      true |      false |"), "{table}");
    let hash = json!({ "header": header, "hash": 1_084_519_789, "compact_revision": -1 });
    let said = json_of(&ask("endpoint hashkv -w json"));
    assert_eq!(said, json!([{ "Endpoint": url, "HashKV": hash }]));
    // etcdctl 3.4 writes the sentence to standard error.
    let health = ask("endpoint health --cluster");
    let health = health.out + &health.complaint;
    assert!(health.contains("is healthy: successfully committed proposal"), "{health}");
    let members = ask("member list").out;
    assert_eq!(
        members,
        format!("17, started, local, http://127.0.0.1:1, {}, false\n", running.url)
    );
    running.stop().await;
}

/// It asks single members by their URLs, and names them by these.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_asks_members_by_their_urls() {
    let running = Running::start(Trouble::default()).await;
    for words in ["endpoint status", "endpoint hashkv", "endpoint status --cluster"] {
        let said = etcdctl(&running.url, words, "");
        assert!(said.out.starts_with(&running.url), "etcdctl {words}: {said:?}");
        assert_eq!(said.complaint, "", "etcdctl {words}");
    }
    session(&running.url);
    running.stop().await;
}

/// It does not try again a write that may be done.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_hears_that_a_write_may_be_done() {
    for why in [Unavailable::TimedOut, Unavailable::LeaderFailed, Unavailable::Stopped] {
        let refuses = Some(why);
        let trouble = Trouble { refuses, leaderless: true, ..Trouble::default() };
        let running = Running::start(trouble).await;
        let status = etcdctl(place(&running.url), "endpoint status", "");
        assert!(status.out.ends_with(", etcdserver: no leader\n"), "{status:?}");
        let said = etcdctl(place(&running.url), "put a 1", "");
        assert_eq!(said.complaint, format!("Error: {why}"));
        assert_eq!(running.asked(), 1);
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl"]
async fn etcdctl_hears_at_once_of_what_is_missing() {
    let running = Running::start(Trouble::default()).await;
    for (words, missing) in [
        ("member remove 1", "removing a member is not offered by this server"),
        ("member promote 1", "promoting a learner is not offered by this server"),
    ] {
        let said = etcdctl(place(&running.url), words, "");
        assert!(said.complaint.contains(missing), "etcdctl {words}: {said:?}");
    }
    running.stop().await;
}
