#!/usr/bin/env bash
# One would expect: three of four members elect a leader, whatever change one of them had begun.
# Ongaro's dissertation (4.2.2) lets a member campaign until its own removal is committed.
# What happens: a leader of raft-io 1.0.0 that has appended its own removal never campaigns again.
# If that entry has reached nobody, it also refuses its vote to the others, whose logs are shorter.
# With one of the four down, no leader is ever elected.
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
name = "raft-io-stalls-after-a-leader-begins-to-remove-itself"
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

    // The leader is cut off as it removes itself. Member 1 wins the next term, and then crashes.
    group.step(0, Event::RemoveServer(0), &[]);
    group.wait(2, &[]);
    group.wait(3, &[]);
    group.wait(1, &[1, 2, 3]);

    let up = &[0, 2, 3];
    for _ in 0..100 {
        for &me in up {
            group.wait(me, up);
        }
    }
    let leaders = up.iter().filter(|&&me| group.nodes[me as usize].is_leader()).count();
    println!("after 6000 ticks, the three members that are up have {leaders} leaders");
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='after 6000 ticks, the three members that are up have 0 leaders'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
