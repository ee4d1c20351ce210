#!/usr/bin/env bash
# One would expect: a member that has missed a deletion, and whose peers have dropped the tombstone,
# is reset and ends with the owner's keys, as the documentation of the grace period says.
# What happens: in chitchat 0.13.0 a reset leaves the member at the version of the newest key that
# is left. If it next hears from another member that has missed the deletion, it takes the deleted
# key back. Both then keep that key, with the same versions as the owner, so gossip never repairs
# it. Issue 110 of the library describes this for a reset that exceeds a datagram, unlike this one.
set -uo pipefail
package=chitchat version=0.13.0

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "chitchat-brings-a-deleted-key-back-for-good"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
tokio = { version = "1", features = ["test-util"] }
EOF
cat >src/main.rs <<'EOF'
use std::net::SocketAddr;
use std::time::Duration;

use chitchat::transport::ChannelTransport;
use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion};

fn address(member: u16) -> SocketAddr {
    ([127, 0, 0, 1], 7000 + member).into()
}

async fn start(me: u16, network: &ChannelTransport) -> ChitchatHandle {
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(format!("p{me}"), 0, address(me)),
        cluster_id: "group".into(),
        gossip_interval: Duration::from_secs(1),
        listen_addr: address(me),
        seed_nodes: (0..3).map(|seed| address(seed).to_string()).collect(),
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(15 * 60),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V0,
    };
    chitchat::spawn_chitchat(config, Vec::new(), network).await.unwrap()
}

async fn wait(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}

// The clock is paused, so that waiting takes no real time.
#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn main() {
    let network = ChannelTransport::default();
    let group = [start(0, &network).await, start(1, &network).await, start(2, &network).await];
    let owner = group[0].chitchat_id();
    for key in ["kept", "deleted"] {
        group[0].with_chitchat(|it| it.self_node_state().set(key, "1")).await;
    }
    wait(10_500).await;

    // The owner is cut off for longer than the grace period, and deletes a key.
    network.remove_link(address(0), address(1)).await;
    network.remove_link(address(0), address(2)).await;
    group[0].with_chitchat(|it| it.self_node_state().delete("deleted")).await;
    wait(16 * 60_000).await;

    // The network heals. Member 2 gossips with the owner, and then with member 1.
    network.add_link(address(0), address(1)).await;
    network.add_link(address(0), address(2)).await;
    for partner in [0, 1] {
        group[2].gossip(address(partner)).unwrap();
        wait(10).await;
    }
    wait(60 * 60_000).await;

    let mut views = Vec::new();
    for member in &group {
        let view = member.with_chitchat(|it| {
            let state = it.node_state(owner).unwrap();
            let keys = Vec::from_iter(state.key_values().map(|(key, _)| key));
            format!("{keys:?} at version {}", state.max_version())
        });
        views.push(view.await);
    }
    println!("an hour after the partition, the members see {}", views.join(", "));
}
EOF
cargo build -q 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q) || changed "the program fails"
stale='["deleted", "kept"] at version 3'
told="an hour after the partition, the members see [\"kept\"] at version 3, $stale, $stale"
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
