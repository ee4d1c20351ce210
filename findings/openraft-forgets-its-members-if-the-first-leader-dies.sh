#!/usr/bin/env bash
# One would expect: once `initialize` has succeeded with the same three members at all three nodes,
# which the documentation allows, the group survives the loss of any one of them.
# What happens: in openraft 0.10.2, with the default types, each node gives its first entry another
# id. So the first leader's first request makes the others delete theirs, which names the members.
# If that leader dies before its next request, they are learners without members. They never elect a
# leader, and they refuse a second `initialize`.
set -uo pipefail
package=openraft version=0.10.2

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "openraft-forgets-its-members-if-the-first-leader-dies"
version = "0.0.0"
edition = "2021"

[dependencies]
futures-util = { version = "0.3", default-features = false }
$package = { version = "=$version", default-features = false, features = ["tokio-rt"] }
tokio = { version = "1", features = ["macros", "test-util"] }
EOF
cat >src/main.rs <<'EOF'
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::{Arc, Mutex};
use std::{io, ops::RangeBounds, time::Duration};

use futures_util::{Stream, StreamExt};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::raft::{AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::type_config::alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf};
use openraft::{network::RPCOption, AnyError, Config, LogState, Raft, RaftLogReader};
use openraft::{RaftNetworkFactory, RaftNetworkV2, RaftSnapshotBuilder};

openraft::declare_raft_types!(T: D = u64, R = (), Node = ());

/// A vote and a log in memory. No node restarts, and the log stays too short for a snapshot.
#[derive(Clone, Default)]
struct Store(Arc<Mutex<Option<VoteOf<T>>>>, Arc<Mutex<Vec<EntryOf<T>>>>);

impl RaftLogReader<T> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<EntryOf<T>>> {
        Ok(self.1.lock().unwrap().iter().filter(|it| range.contains(&it.log_id.index)).cloned().collect())
    }
    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<T>>> { Ok(*self.0.lock().unwrap()) }
}

impl RaftLogStorage<T> for Store {
    type LogReader = Self;
    async fn get_log_state(&mut self) -> io::Result<LogState<T>> {
        Ok(LogState { last_purged_log_id: None, last_log_id: self.1.lock().unwrap().last().map(|it| it.log_id) })
    }
    async fn get_log_reader(&mut self) -> Self { self.clone() }
    async fn save_vote(&mut self, vote: &VoteOf<T>) -> io::Result<()> { Ok(*self.0.lock().unwrap() = Some(*vote)) }
    async fn append<I: IntoIterator<Item = EntryOf<T>>>(&mut self, new: I, flushed: IOFlushed<T>) -> io::Result<()> {
        self.1.lock().unwrap().extend(new);
        Ok(flushed.io_completed(Ok(())))
    }
    async fn truncate_after(&mut self, last: Option<LogIdOf<T>>) -> io::Result<()> {
        Ok(self.1.lock().unwrap().truncate(last.map_or(0, |it| it.index as usize + 1)))
    }
    async fn purge(&mut self, _: LogIdOf<T>) -> io::Result<()> { unreachable!() }
}

impl RaftStateMachine<T> for Store {
    type SnapshotData = ();
    type SnapshotBuilder = Self;
    async fn applied_state(&mut self) -> io::Result<(Option<LogIdOf<T>>, StoredMembershipOf<T>)> { Ok(Default::default()) }
    async fn apply<S: Stream<Item = io::Result<EntryResponder<T>>> + Unpin>(&mut self, mut all: S) -> io::Result<()> {
        while let Some((_, client)) = all.next().await.transpose()? {
            client.into_iter().for_each(|client| client.send(()));
        }
        Ok(())
    }
    async fn get_snapshot_builder(&mut self) -> Self { self.clone() }
    async fn install_snapshot(&mut self, _: &SnapshotMetaOf<T>, _: ()) -> io::Result<()> { unreachable!() }
    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<T, ()>>> { Ok(None) }
}

impl RaftSnapshotBuilder<T> for Store {
    type SnapshotData = ();
    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<T, ()>> { unreachable!() }
}

async fn wait(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}

/// A message takes 10 ms, and is lost only if one of its two nodes is down.
#[derive(Clone)]
struct Link { up: Arc<Mutex<BTreeMap<u64, Raft<T, Store>>>>, from: u64, to: u64 }

impl Link {
    async fn travel(&self) -> Result<Raft<T, Store>, RPCError<T>> {
        wait(10).await;
        let up = self.up.lock().unwrap();
        let receiver = up.get(&self.from).and(up.get(&self.to)).cloned();
        receiver.ok_or_else(|| Unreachable::new(&AnyError::error("down")).into())
    }
}

impl RaftNetworkFactory<T> for Link {
    type Network = Self;
    async fn new_client(&mut self, to: u64, _: &()) -> Self { Self { to, ..self.clone() } }
}

impl RaftNetworkV2<T> for Link {
    type SnapshotData = ();
    async fn append_entries(&mut self, it: AppendEntriesRequest<T>, _: RPCOption) -> Result<AppendResult<T>, RPCError<T>> {
        let answer = self.travel().await?.append_entries(it).await.unwrap();
        self.travel().await.map(|_| answer)
    }
    async fn vote(&mut self, it: VoteRequest<T>, _: RPCOption) -> Result<VoteResponse<T>, RPCError<T>> {
        let answer = self.travel().await?.vote(it).await.unwrap();
        self.travel().await.map(|_| answer)
    }
    async fn full_snapshot(
        &mut self, _: VoteOf<T>, _: SnapshotOf<T, ()>, _: impl Future<Output = ReplicationClosed>, _: RPCOption,
    ) -> Result<SnapshotResponse<T>, StreamingError<T>> { unreachable!() }
}

/// Initializes three nodes, stops node 2 after that time, and describes the others a minute later.
async fn lose_a_node(milliseconds: u64) -> String {
    let (up, members) = (Arc::new(Mutex::new(BTreeMap::new())), BTreeSet::from([0, 1, 2]));
    let mut group = Vec::new();
    for me in 0..3 {
        let (link, store) = (Link { up: up.clone(), from: me, to: me }, Store::default());
        let raft = Raft::new(me, Config::default().into(), link, store.clone(), store).await.unwrap();
        raft.initialize(members.clone()).await.unwrap();
        up.lock().unwrap().insert(me, raft.clone());
        group.push(raft);
    }
    wait(milliseconds).await;
    up.lock().unwrap().remove(&2);
    group.pop().unwrap().shutdown().await.unwrap();
    wait(60_000).await;
    let mut seen = Vec::new();
    for raft in &group {
        let state = raft.metrics().borrow_watched().state;
        seen.push(format!("{state:?} of {:?}", Vec::from_iter(raft.voter_ids())));
        assert!(raft.initialize(members.clone()).await.is_err());
    }
    seen.sort();
    seen.join(" and ")
}

// The clock is paused, so that waiting takes no real time.
#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() {
    let (early, late) = (lose_a_node(35).await, lose_a_node(100).await);
    println!("a crash at 35 ms leaves {early}; one at 100 ms leaves {late}");
}
EOF
cargo build -q 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q) || changed "the program fails"
told='a crash at 35 ms leaves Learner of [] and Learner of []; one at 100 ms leaves'
told+=' Follower of [0, 1, 2] and Leader of [0, 1, 2]'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
