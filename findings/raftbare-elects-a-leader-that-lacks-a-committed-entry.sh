#!/usr/bin/env bash
# One would expect: a member refuses its vote to a candidate whose log ends in an older term than
# its own. That is how Raft keeps committed entries.
# What happens: raftbare 0.2.2 compares only the lengths of the logs. A former leader with enough
# uncommitted entries is elected again, and a second command is committed at an index that had one.
# Its successor noraft 0.7.1 compares the terms too.
set -uo pipefail
package=raftbare version=0.2.2

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "raftbare-elects-a-leader-that-lacks-a-committed-entry"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
EOF
cat >src/main.rs <<'EOF'
use raftbare::{Action, Node, NodeId};

/// Delivers messages among the connected members until all is quiet. Others are lost.
fn run(nodes: &mut [Node; 3], connected: &[usize]) {
    while let Some((from, action)) =
        (0..3).find_map(|it| Some((it, nodes[it].actions_mut().next()?)))
    {
        let (receivers, message) = match action {
            Action::BroadcastMessage(message) => (nodes[from].peers().collect(), message),
            Action::SendMessage(to, message) => (vec![to], message),
            _ => continue,
        };
        for to in receivers.iter().map(|it| it.get() as usize) {
            if connected.contains(&from) && connected.contains(&to) {
                nodes[to].handle_message(message.clone());
            }
        }
    }
}

/// Both time out, and then only the candidate does, until it leads.
fn elect(nodes: &mut [Node; 3], candidate: usize, voter: usize) {
    nodes[voter].handle_election_timeout();
    run(nodes, &[]);
    for _ in 0..3 {
        nodes[candidate].handle_election_timeout();
        run(nodes, &[candidate, voter]);
    }
}

fn main() {
    let ids = [0, 1, 2].map(NodeId::new);
    let mut nodes = ids.map(Node::start);
    nodes[0].create_cluster(&ids);
    run(&mut nodes, &[0, 1, 2]);

    // The leader is cut off, and takes two commands. The others commit another one.
    nodes[0].propose_command();
    let old = nodes[0].propose_command();
    elect(&mut nodes, 1, 2);
    let new = nodes[1].propose_command();
    run(&mut nodes, &[1, 2]);

    elect(&mut nodes, 0, 2);
    let seen = [(1, new), (0, old)].map(|(member, it)| {
        let status = nodes[member].get_commit_status(it);
        format!(
            "index {} of term {} is {status:?} at member {member}",
            it.index.get(),
            it.term.get()
        )
    });
    println!("{}", seen.join("; "));
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='index 4 of term 3 is Committed at member 1; index 4 of term 1 is Committed at member 0'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
