//! Opens what earlier releases have stored. `tests/stored/write.sh` has written it, and shows what
//! it holds.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::authpb::Permission;
use quorate_etcd_api::proto::authpb::permission::Type;
use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use tempfile::TempDir;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

use crate::cluster_end_to_end::{TEST_TIMEOUT, TestCluster};
use crate::program::run_args;

/// The folders in `tests/stored`, each named after the commit of a release.
const RELEASES: [&str; 1] = ["2bf086be"];

/// The last revision that was written, and the one at which the history was compacted.
const LAST: i64 = 24;
const COMPACTED: i64 = 16;

/// Every key at the last revision: its value, its revisions of creation and of change, its version
/// and its lease. `early`, `early-leased` and `large` are in the file of values.
const KEYS: [&str; 7] = [
    "early = gold, 2 2 1 0",
    "early-leased = silver, 3 3 1 7",
    "history = third, 15 19 3 0",
    "large = 100000 zeros, 4 4 1 0",
    "late-leased = copper, 20 20 1 8",
    "orders/1 = sent, 23 24 2 0",
    "orders/2 = paid, 23 23 1 0",
];

/// Every key at a revision between the compaction and the last one.
const KEYS_AT_17: [&str; 5] = [
    "deleted = soon, 17 17 1 0",
    "early = gold, 2 2 1 0",
    "early-leased = silver, 3 3 1 7",
    "history = second, 15 16 2 0",
    "large = 100000 zeros, 4 4 1 0",
];

fn unpack(release: &str, name: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("there is room");
    let archive = format!("{}/tests/stored/{release}/{name}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let unpacked = Command::new("tar").args(["-xzf", &archive]).current_dir(&folder).status();
    assert!(unpacked.expect("there is tar").success());
    folder
}

/// Waits until no other test run has the ports of a stored cluster, which are part of its data.
fn reserve_ports(first: u16) -> TcpListener {
    let until = Instant::now() + 3 * TEST_TIMEOUT;
    loop {
        match TcpListener::bind(("127.0.0.1", first + 9)) {
            Ok(mark) => return mark,
            Err(error) => assert!(Instant::now() < until, "{error}"),
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// A client that has logged in.
struct Session {
    channel: Channel,
    token: String,
}

impl Session {
    async fn new(address: &str, name: &str, password: &str) -> Self {
        let channel = quorate_etcd_api::connect(address, None, TEST_TIMEOUT).await;
        let channel = channel.expect("it listens");
        let login = pb::AuthenticateRequest { name: name.into(), password: password.into() };
        let answer = AuthClient::new(channel.clone()).authenticate(login).await;
        Self { channel, token: answer.expect("the password is kept").into_inner().token }
    }

    fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("token", self.token.parse().expect("it is text"));
        request
    }

    /// Returns all keys at a revision, in the form of [`KEYS`].
    async fn keys(&self, revision: i64) -> Result<Vec<String>, Status> {
        let (key, range_end) = (vec![0], vec![0]);
        let all = pb::RangeRequest { key, range_end, revision, ..Default::default() };
        let found = KvClient::new(self.channel.clone()).range(self.request(all)).await?;
        let lines = found.into_inner().kvs.into_iter().map(|pair| {
            let [key, value] = [&pair.key, &pair.value].map(|bytes| String::from_utf8_lossy(bytes));
            let is_zeros = pair.value.iter().all(|byte| *byte == 0);
            let value = if is_zeros { format!("{} zeros", value.len()).into() } else { value };
            let numbers = [pair.create_revision, pair.mod_revision, pair.version, pair.lease];
            format!("{key} = {value}, {}", numbers.map(|number| number.to_string()).join(" "))
        });
        Ok(lines.collect())
    }
}

/// Asserts that the store at `address` has the keys, leases and users, and takes a write.
async fn assert_whole(address: &str, has_history: bool) {
    let root = Session::new(address, "root", "secret").await;
    assert_eq!(root.keys(0).await.expect("root may read"), KEYS);
    if has_history {
        assert_eq!(root.keys(LAST).await.expect("it has come"), KEYS);
        assert_eq!(root.keys(17).await.expect("it is kept"), KEYS_AT_17);
        assert_eq!(root.keys(COMPACTED).await.expect("it is kept"), KEYS_AT_17[1..]);
        for revision in [COMPACTED - 1, LAST + 1] {
            assert_eq!(
                root.keys(revision).await.expect_err("it is absent").code(),
                Code::OutOfRange
            );
        }
    }

    let mut leases = LeaseClient::new(root.channel.clone());
    let listed = leases.lease_leases(root.request(pb::LeaseLeasesRequest {})).await;
    let listed = listed.expect("root may list them").into_inner().leases;
    assert_eq!(Vec::from_iter(listed.iter().map(|lease| lease.id)), [7, 8]);
    for (id, ttl, key) in [(7, 1_000_000, "early-leased"), (8, 2_000_000, "late-leased")] {
        let question = root.request(pb::LeaseTimeToLiveRequest { id, keys: true });
        let lease = leases.lease_time_to_live(question).await.expect("it lives").into_inner();
        assert_eq!((lease.granted_ttl, lease.keys), (ttl, vec![key.into()]));
    }

    let question = root.request(pb::AuthRoleGetRequest { role: "orders".into() });
    let role = AuthClient::new(root.channel.clone()).role_get(question).await.expect("it is kept");
    let (key, range_end) = (b"orders/".into(), b"orders0".into());
    assert_eq!(
        role.get_ref().perm,
        [Permission { perm_type: Type::Readwrite.into(), key, range_end }]
    );

    let ann = Session::new(address, "ann", "hers").await;
    assert_eq!(ann.keys(0).await.expect_err("she may not").code(), Code::PermissionDenied);
    let put = ann.request(pb::PutRequest { key: b"orders/3".into(), ..Default::default() });
    KvClient::new(ann.channel.clone()).put(put).await.expect("she may");
}

/// Starts the cluster in `folder`, and checks its store. Then all its processes must have one hash.
fn start_and_check(protocol: &str, folder: &Path, has_history: bool) {
    let cluster = TestCluster::start(&format!("up {protocol}"), folder);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("it can be made").block_on(assert_whole(&cluster.processes[0].2, has_history));

    // Only with a user does `status` compare the hashes. It fails if they differ.
    let status = run_args(&["status", &folder.display().to_string(), "--user", "root:secret"]);
    assert_eq!(status.code, 0, "{status:?}");
}

#[test]
fn a_killed_cluster_on_raft_goes_on() {
    let _ports = reserve_ports(23_900);
    for release in RELEASES {
        start_and_check("raft", &unpack(release, "raft").path().join("raft"), true);
    }
}

#[test]
fn a_killed_cluster_on_simplex_goes_on() {
    let _ports = reserve_ports(23_930);
    for release in RELEASES {
        start_and_check("simplex", &unpack(release, "simplex").path().join("simplex"), true);
    }
}

/// Restores the file or folder `source` of an archive as a cluster of one member, and checks that.
fn restore_and_check(archive: &str, source: &str) {
    for release in RELEASES {
        let folder = unpack(release, archive);
        let [source, new] =
            [source, "new"].map(|name| folder.path().join(name).display().to_string());
        let restored =
            run_args(&["restore", &source, "--data", &new, "-n", "1", "--protocol", "raft"]);
        assert!(restored.out.contains(&format!("7 keys at revision {LAST}")), "{restored:?}");
        start_and_check("raft", Path::new(&new), false);
    }
}

#[test]
fn a_backup_is_restored() {
    restore_and_check("backup", "backup.db");
}

#[test]
fn the_folder_of_a_member_on_raft_is_restored() {
    restore_and_check("raft", "raft/p0");
}

#[test]
fn the_folder_of_a_gateway_is_restored() {
    restore_and_check("simplex", "simplex/p4");
}
