#!/usr/bin/env bash
# One would expect: a follower that was disconnected for a moment catches up, and then has the same
# decided entries as the others.
# What happens: with snapshots in use, a follower of omnipaxos 0.2.4 loses the entries that it had
# decided before. It gets a snapshot of what it has missed, and merges that into a snapshot of its
# own log. But it reads its log up to the new decided index, which lies beyond the end, and for such
# a range the library's MemoryStorage returns nothing.
set -uo pipefail
package=omnipaxos version=0.2.4

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "omnipaxos-loses-decided-entries-when-it-catches-up"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
omnipaxos_storage = "=$version"
serde = { version = "1", features = ["derive"] }
EOF
cat >src/main.rs <<'EOF'
use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::{util::LogEntry, ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;

#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
struct Put(u8);

impl Entry for Put {
    type Snapshot = Puts;
}

#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
struct Puts(Vec<u8>);

impl Snapshot<Put> for Puts {
    fn create(entries: &[Put]) -> Self {
        Self(entries.iter().map(|it| it.0).collect())
    }
    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0)
    }
    fn use_snapshots() -> bool {
        true
    }
}

type Node = OmniPaxos<Put, MemoryStorage<Put>>;

/// Lets time pass. Messages among these nodes arrive in order, and others are lost.
fn run(nodes: &mut [Node], ticks: u32) {
    let mut mail = Vec::new();
    for _ in 0..ticks {
        for node in nodes.iter_mut() {
            node.tick();
            node.take_outgoing_messages(&mut mail);
        }
        for message in mail.drain(..) {
            if let Some(node) = nodes.get_mut(3 - message.get_receiver() as usize) {
                node.handle_incoming(message);
            }
        }
    }
}

fn decided(node: &Node) -> Vec<u8> {
    let values = |entry| match entry {
        LogEntry::Decided(Put(value)) => vec![value],
        LogEntry::Snapshotted(entry) => entry.snapshot.0,
        _ => Vec::new(),
    };
    node.read_decided_suffix(0).into_iter().flatten().flat_map(values).collect()
}

fn main() {
    // The highest id wins the election.
    let mut nodes = [3, 2, 1].map(|pid| {
        let cluster =
            ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], ..Default::default() };
        let server = ServerConfig { pid, election_tick_timeout: 10, ..Default::default() };
        cluster.build_for_server(server, MemoryStorage::default()).unwrap()
    });
    run(&mut nodes, 100);
    for (value, connected) in [(1, 3), (2, 3), (3, 2), (4, 2)] {
        nodes[0].append(Put(value)).unwrap();
        run(&mut nodes[..connected], 5);
    }
    let before = decided(&nodes[2]);
    nodes[2].reconnected(3);
    run(&mut nodes, 100);
    let [leader, _, after] = nodes.each_ref().map(decided);
    println!("the leader has {leader:?}; a follower had {before:?}, and caught up to {after:?}");
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='the leader has [1, 2, 3, 4]; a follower had [1, 2], and caught up to [3, 4]'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
