#!/usr/bin/env bash
# One would expect: a leader that has applied its own removal steps down, as in Ongaro's
# dissertation, and the others elect a new one.
# What happens: in etcd's raft 3.4.23 it stays the leader. Its heartbeats keep the others from an
# election, and it drops every proposal. Nothing is committed until the application stops that node.
set -uo pipefail
package=golang-etcd-server-dev version=3.4.23-4

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
apt-get -qq download "$package=$version" golang-github-gogo-protobuf-dev \
  golang-github-golang-protobuf-1-3-dev 2>apt.log || cannot "apt-get has no $package $version"
for deb in ./*.deb; do dpkg -x "$deb" debian; done
micromamba create -q -y -p "$dir/go" -c conda-forge go-nocgo=1.26.3 >/dev/null || cannot "no Go"

cat >main.go <<'EOF'
package main

import (
	"fmt"
	"io"
	"log"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

var nodes, stores, applied = map[uint64]*raft.RawNode{}, map[uint64]*raft.MemoryStorage{}, 0

// settle stores, applies and delivers everything, until no running node has anything left to do.
func settle() {
	for busy := true; busy; {
		busy = false
		for id, node := range nodes {
			ready := node.Ready()
			busy = busy || node.HasReady() || len(ready.Messages) > 0
			stores[id].Append(ready.Entries)
			for _, entry := range ready.CommittedEntries {
				if change := new(pb.ConfChange); entry.Type == pb.EntryConfChange {
					change.Unmarshal(entry.Data)
					node.ApplyConfChange(change)
				} else if len(entry.Data) > 0 {
					applied++
				}
			}
			node.Advance(ready)
			for _, message := range ready.Messages {
				if to, runs := nodes[message.To]; runs {
					to.Step(message)
				}
			}
		}
	}
}

// wait lets a hundred election timeouts pass, with a proposal at member 2 after each tick.
func wait() bool {
	for tick := 0; tick < 1000; tick++ {
		for _, node := range nodes {
			node.Tick()
		}
		nodes[2].Propose([]byte("put"))
		settle()
	}
	return applied > 0
}

func main() {
	for id := uint64(1); id <= 3; id++ {
		stores[id] = raft.NewMemoryStorage()
		first := pb.SnapshotMetadata{Index: 1, Term: 1, ConfState: pb.ConfState{Voters: []uint64{1, 2, 3}}}
		stores[id].ApplySnapshot(pb.Snapshot{Metadata: first})
		nodes[id], _ = raft.NewRawNode(&raft.Config{
			ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: stores[id], MaxInflightMsgs: 8,
			Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
	}
	nodes[1].Campaign()
	settle()
	nodes[1].ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeRemoveNode, NodeID: 1})
	settle()
	commits := wait()
	fmt.Printf("the removed member is %v, and the group commits: %v; ", nodes[1].Status().RaftState, commits)
	delete(nodes, 1)
	fmt.Println("once it is stopped:", wait())
}
EOF
GO111MODULE=off GOPATH="$dir/debian/usr/share/gocode" GOCACHE="$dir/cache" go/bin/go build -o main main.go 2>build.txt ||
  cannot "it does not build: $(head -1 build.txt)"
found=$(./main) || changed "the program fails"
told='the removed member is StateLeader, and the group commits: false; once it is stopped: true'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
