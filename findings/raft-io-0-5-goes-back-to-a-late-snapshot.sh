#!/usr/bin/env bash
# One would expect: a follower ignores a snapshot that is older than what it has applied.
# What happens: raft-io 0.5.0 tells the application to restore it, and never applies the commands
# after it again. The follower goes on with a gap in its state. The changelog of 0.6.0 lists the
# repair.
set -uo pipefail
package=raft-io version=0.5.0

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "raft-io-0-5-goes-back-to-a-late-snapshot"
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
    applied: [Vec<u8>; 3],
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
                    Action::Apply { command, .. } => self.applied[me as usize].extend(command),
                    Action::RestoreSnapshot { data, .. } => self.applied[me as usize] = data,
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
    let (mut group, all) = (Group::default(), &[0, 1, 2]);
    let config = |me| RaftConfig::new(me, 0..3).with_snapshot_threshold(1);
    group.nodes.extend((0..3).map(config).map(RaftNode::new));

    // The link to member 2 is slow. The leader sends it an entry, and later a snapshot.
    group.wait(0, &[0, 1]);
    group.step(0, Event::Propose(vec![1]), &[0, 1]);
    group.wait(0, &[0, 1]);
    let (_, entry) = group.held.pop().unwrap();
    group.step(0, Event::Snapshot { index: 1, data: group.applied[0].clone() }, &[0, 1]);
    group.wait(0, &[0, 1]);
    let (_, snapshot) = group.held.pop().unwrap();

    for (message, command) in [(entry, 2), (snapshot, 3)] {
        group.step(2, Event::Message(message), all);
        group.step(0, Event::Propose(vec![command]), all);
        group.wait(0, all);
    }
    println!("the three members have the states {:?}", group.applied);
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='the three members have the states [[1, 2, 3], [1, 2, 3], [1, 3]]'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
