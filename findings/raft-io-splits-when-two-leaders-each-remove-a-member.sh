#!/usr/bin/env bash
# One would expect: if members are removed one at a time, any two majorities overlap, as the
# library's specification says.
# What happens: a new leader of raft-io 1.0.0 may change the members before it has committed an
# entry of its term. If its predecessor had begun another change, a group of four splits into two
# pairs that each commit their own commands. Raft's author reported this flaw of his dissertation in
# 2015.
set -uo pipefail
package=raft-io version=1.0.0

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "raft-io-splits-when-two-leaders-each-remove-a-member"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
EOF
cat >src/main.rs <<'EOF'
use raft_io::{Action, Event, RaftConfig, RaftNode};

#[derive(Default)]
struct Group {
    nodes: Vec<RaftNode>,
    applied: [Vec<u8>; 4],
}

impl Group {
    /// Handles an event and all that follows. Messages to others than `connected` are lost.
    fn step(&mut self, me: u64, event: Event, connected: &[u64]) {
        let mut queue = std::collections::VecDeque::from([(me, event)]);
        while let Some((me, event)) = queue.pop_front() {
            for action in self.nodes[me as usize].step(event).unwrap() {
                match action {
                    Action::Send { to, message } if connected.contains(&to) => {
                        queue.push_back((to, Event::Message(message)));
                    }
                    Action::Apply { command, .. } => self.applied[me as usize].extend(command),
                    _ => {}
                }
            }
        }
    }

    fn wait(&mut self, me: u64, connected: &[u64]) {
        (0..60).for_each(|_| self.step(me, Event::Tick, connected));
    }
}

fn main() {
    let mut group = Group::default();
    group.nodes.extend((0..4).map(|me| RaftNode::new(RaftConfig::new(me, 0..4))));
    group.wait(0, &[0, 1, 2, 3]);

    // The leader is cut off as it removes 1. The others elect 1, which removes 2.
    group.step(0, Event::RemoveServer(1), &[]);
    group.wait(2, &[]);
    group.wait(3, &[]);
    group.wait(1, &[1, 2, 3]);
    group.step(1, Event::RemoveServer(2), &[1, 3]);
    group.step(1, Event::Propose(vec![7]), &[1, 3]);
    group.wait(1, &[1, 3]);

    // Now 0 reaches 2, and is elected again.
    group.wait(2, &[]);
    group.wait(0, &[0, 2]);
    group.step(0, Event::Propose(vec![8]), &[0, 2]);
    group.wait(0, &[0, 2]);
    println!("the four members have applied {:?}", group.applied);
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='the four members have applied [[8], [7], [8], [7]]'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
