#!/usr/bin/env bash
# One would expect: a leader applies a command once a majority has stored it.
# What happens: a follower of raft-consensus 0.4.0 answers a heartbeat with the length of its whole
# log, even if that ends in entries of an earlier leader. The new leader takes this for an
# acknowledgement of its own entries. It applies a command that nobody else has, and the next leader
# applies another one in its place. No message is repeated or reordered.
set -uo pipefail
package=raft-consensus version=0.4.0

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "raft-consensus-commits-an-entry-that-only-the-leader-has"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
EOF
cat >src/main.rs <<'EOF'
use raft_consensus::message::{ClientRequest, ConsensusTimeout};
use raft_consensus::{consensus::HandledConsensus, handler::CollectHandler, ClientId, ServerId};
use raft_consensus::{persistent_log::MemLog, state_machine::ChannelStateMachine};

type Node = HandledConsensus<MemLog, ChannelStateMachine, CollectHandler>;

/// Delivers all that waits on each link of the path.
fn deliver(nodes: &mut [Node], path: &[usize]) {
    for link in path.windows(2) {
        let mail = nodes[link[0]].handler.peer_messages.remove(&ServerId(link[1] as u64));
        for message in mail.unwrap_or_default() {
            nodes[link[1]].apply_peer_message(ServerId(link[0] as u64), message).unwrap();
        }
    }
}

/// Member 2 gives its vote, and answers the first heartbeat.
fn elect(nodes: &mut [Node], member: usize) {
    nodes[member].apply_timeout(ConsensusTimeout::Election).unwrap();
    deliver(nodes, &[member, 2, member, 2, member]);
}

/// The leader takes a command, and all that it has yet to send is lost.
fn propose_alone(node: &mut Node, command: u8) {
    node.apply_client_message(ClientId::new(), ClientRequest::Proposal(vec![command])).unwrap();
    node.handler.peer_messages.clear();
}

fn main() {
    let (mut nodes, mut applied) = (Vec::new(), Vec::new());
    for me in 0..3 {
        let peers = (0..3).filter(|&it| it != me).map(ServerId).collect();
        let (machine, commands) = ChannelStateMachine::new();
        let node = Node::new(ServerId(me), peers, MemLog::new(), machine, CollectHandler::new());
        nodes.push(node.unwrap());
        applied.push(commands);
    }
    nodes.iter_mut().for_each(Node::init);
    elect(&mut nodes, 0);
    deliver(&mut nodes, &[0, 1, 0]);
    propose_alone(&mut nodes[0], 7);

    // The next leader takes a command while the answer to its first heartbeat is on its way.
    elect(&mut nodes, 1);
    deliver(&mut nodes, &[1, 0]);
    propose_alone(&mut nodes[1], 8);
    deliver(&mut nodes, &[0, 1]);
    let first = Vec::from_iter(applied[1].try_iter().flatten());

    elect(&mut nodes, 0);
    deliver(&mut nodes, &[0, 2, 0]);
    let second = Vec::from_iter(applied[0].try_iter().flatten());
    println!("member 1 applies {first:?}, which only it has; member 0 applies {second:?}");
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='member 1 applies [8], which only it has; member 0 applies [7]'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
