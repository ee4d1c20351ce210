#!/usr/bin/env bash
# One would expect: `ReadReady` comes only after a majority has confirmed the leader since the read
# began. The library promises linearizable reads, and allows restarts and reordered messages.
# What happens: raft-io 1.0.0 numbers its probes from 1 again after a restart, and a follower
# answers a probe of an old term with its present term. So one late probe confirms a future read.
# The leader serves that read without hearing from anyone, after another leader has committed a
# write.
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
name = "raft-io-confirms-a-read-by-a-probe-from-before-a-restart"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = "=$version"
EOF
cat >src/main.rs <<'EOF'
use raft_io::{Action, Event, Message, RaftConfig, RaftNode};

#[derive(Default)]
struct Group {
    nodes: Vec<RaftNode>,
    held: Vec<(u64, Message)>,
    read: Option<u64>,
}

impl Group {
    /// Handles an event and all that follows. Messages to others than `connected` are held back.
    fn step(&mut self, me: u64, event: Event, connected: &[u64]) {
        let mut queue = std::collections::VecDeque::from([(me, event)]);
        while let Some((me, event)) = queue.pop_front() {
            for action in self.nodes[me as usize].step(event).unwrap() {
                match action {
                    Action::Send { to, message } if connected.contains(&to) => {
                        queue.push_back((to, Event::Message(message)));
                    }
                    Action::Send { to, message } => self.held.push((to, message)),
                    Action::ReadReady { id: 2, index } => self.read = Some(index),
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
    let config = |me| RaftConfig::new(me, 0..3);
    let mut group = Group::default();
    group.nodes.extend((0..3).map(config).map(RaftNode::new));
    group.wait(0, &[0, 1, 2]);
    group.step(0, Event::Read { id: 1 }, &[0, 1]);
    let (to, probe) = group.held.remove(0);

    // The leader restarts with its log, and is elected again. Then its slow probe arrives.
    group.nodes[0] = RaftNode::with_log(config(0), group.nodes[0].log().clone());
    group.wait(1, &[]);
    group.wait(0, &[0, 1, 2]);
    group.step(to, Event::Message(probe), &[0, 1, 2]);

    // It is cut off. The others elect a leader and commit a write.
    group.wait(2, &[]);
    group.wait(1, &[1, 2]);
    group.step(1, Event::Propose("write".into()), &[1, 2]);
    let index = group.nodes[1].last_applied();

    group.step(0, Event::Read { id: 2 }, &[]);
    println!("a write is applied at index {index}; a later read is ready at {:?}", group.read);
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='a write is applied at index 1; a later read is ready at Some(0)'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
