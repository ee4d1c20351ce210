#!/usr/bin/env bash
# One would expect: `read_index` in the safe mode gives an index that covers every write that was
# committed before the read began, even if the network delays and repeats messages.
# What happens: TiKV's raft 0.7.0 matches answers to heartbeats with reads by the read's context
# alone. If a forwarded read arrives again, a late answer from its first round confirms it, and with
# it every read before it in the queue. So a deposed leader gives an old index to a new read with a
# context of its own. Issue 20418 of etcd is about the same flaw in the Go library.
set -uo pipefail
package=raft version=0.7.0

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
command -v cargo >/dev/null || cannot "there is no cargo"
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "raft-gives-a-stale-read-index-after-a-repeated-request"
version = "0.0.0"
edition = "2021"

[dependencies]
$package = { version = "=$version", default-features = false, features = ["protobuf-codec"] }
slog = "2"
EOF
cat >src/main.rs <<'EOF'
use raft::{prelude::*, storage::MemStorage};

struct Group {
    nodes: [RawNode<MemStorage>; 3],
    sent: Vec<Message>,
    reads: Vec<ReadState>,
}

impl Group {
    /// Delivers messages until all is quiet, except those that `passes` holds back.
    fn run(&mut self, passes: fn(&Message) -> bool) {
        while let Some(node) = self.nodes.iter_mut().find(|it| it.has_ready()) {
            let mut ready = node.ready();
            node.store().wl().append(ready.entries()).unwrap();
            if let Some(state) = ready.hs() {
                node.store().wl().set_hardstate(state.clone());
            }
            self.reads.extend(ready.take_read_states());
            let mut mail = [ready.take_messages(), ready.take_persisted_messages()].concat();
            mail.extend(node.advance(ready).take_messages());
            node.advance_apply();
            self.sent.extend(mail.clone());
            for message in mail.into_iter().filter(passes) {
                self.nodes[message.to as usize - 1].step(message).unwrap();
            }
        }
    }
}

fn main() {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let nodes = [1, 2, 3].map(|id| {
        let storage = MemStorage::new_with_conf_state((1..=3, []));
        RawNode::new(&Config::new(id), storage, &logger).unwrap()
    });
    let mut group = Group { nodes, sent: Vec::new(), reads: Vec::new() };
    group.nodes[0].campaign().unwrap();
    group.run(|_| true);

    // Member 2 forwards a read, which is answered. The heartbeat's answer from 3 is slow.
    group.sent.clear();
    group.nodes[1].read_index("first".into());
    group.run(|it| it.from != 3);
    let [forwarded, slow] =
        [2, 3].map(|from| group.sent.iter().find(|it| it.from == from).unwrap().clone());

    // Member 1 is cut off. The others elect 2 and commit a write.
    group.nodes[1].campaign().unwrap();
    group.run(|it| it.to != 1);
    group.nodes[1].propose(Vec::new(), "write".into()).unwrap();
    group.run(|it| it.to != 1);
    let committed = group.nodes[1].raft.raft_log.committed;

    group.nodes[0].read_index("second".into());
    for message in [forwarded, slow] {
        group.nodes[0].step(message).unwrap();
        group.run(|_| false);
    }
    let index = group.reads.iter().find(|it| it.request_ctx == b"second").map(|it| it.index);
    println!("a write is committed at index {committed}; a later read gets the index {index:?}");
}
EOF
cargo build -q --release 2>build.txt || cannot "it does not build: $(grep -m1 ^error build.txt)"
found=$(cargo run -q --release) || changed "the program fails"
told='a write is committed at index 3; a later read gets the index Some(1)'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
