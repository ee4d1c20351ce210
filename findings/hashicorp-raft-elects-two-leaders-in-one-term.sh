#!/usr/bin/env bash
# One would expect: a term of Raft has at most one leader.
# What happens: in hashicorp/raft 1.7.3 the TCP transport handles heartbeats beside the main
# goroutine. One of term 3 turns a candidate of term 2 into a follower, but the main goroutine still
# waits for the votes of term 2. When a late one arrives, the node makes itself leader of term 3.
# Messages are only delayed or lost here.
set -uo pipefail
module=github.com/hashicorp/raft version=v1.7.3

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
micromamba create -q -y -p "$dir/go" -c conda-forge go-nocgo=1.26.3 >/dev/null || cannot "no Go"

mkdir program && cd program || exit 2
cat >main.go <<'EOF'
package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

var lost, voteMayArrive = errors.New("lost"), make(chan bool)

// A link is the library's TCP transport on a bad network between a and the others.
type link struct {
	raft.Transport
	me raft.ServerID
}

func (l link) RequestVote(to raft.ServerID, at raft.ServerAddress, r *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	if to == "a" || l.me == "a" && to == "c" {
		return lost
	}
	err := l.Transport.RequestVote(to, at, r, answer)
	if l.me == "a" {
		<-voteMayArrive
	}
	return err
}

// One heartbeat reaches a, and nothing else of this kind reaches or leaves it.
func (l link) AppendEntries(to raft.ServerID, at raft.ServerAddress, r *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if l.me != "a" && to != "a" {
		return l.Transport.AppendEntries(to, at, r, answer)
	}
	select {
	case <-voteMayArrive:
	default:
		if to == "a" && r.PrevLogEntry == 0 && len(r.Entries) == 0 {
			defer close(voteMayArrive)
			return l.Transport.AppendEntries(to, at, r, answer)
		}
	}
	return lost
}

func main() {
	var group raft.Configuration
	var links []link
	for _, id := range []raft.ServerID{"a", "b", "c"} {
		transport, _ := raft.NewTCPTransport("127.0.0.1:0", nil, 2, time.Minute, io.Discard)
		group.Servers = append(group.Servers, raft.Server{ID: id, Address: transport.LocalAddr()})
		links = append(links, link{transport, id})
	}

	// a stands for election first, then b, and c never does.
	var nodes []*raft.Raft
	for i, patience := range []time.Duration{time.Second, 4 * time.Second, time.Hour} {
		config, store, snapshots := raft.DefaultConfig(), raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		config.LocalID, config.LogOutput, config.PreVoteDisabled = links[i].me, io.Discard, true
		config.HeartbeatTimeout, config.LeaderLeaseTimeout, config.ElectionTimeout = patience, time.Second, time.Hour
		raft.BootstrapCluster(config, store, store, snapshots, links[i], group)
		node, _ := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, links[i])
		nodes = append(nodes, node)
	}

	for start := time.Now(); nodes[0].State() != raft.Leader && time.Since(start) < 30*time.Second; {
		time.Sleep(time.Millisecond)
	}
	fmt.Printf("a is %v in term %d, and b is %v in term %d\n", nodes[0].State(), nodes[0].CurrentTerm(), nodes[1].State(), nodes[1].CurrentTerm())
}
EOF
export GOPATH="$dir/modules" GOCACHE="$dir/cache" GOFLAGS=-modcacherw PATH="$dir/go/bin:$PATH"
{ go mod init program && go get "$module@$version" && go mod tidy && go build -o main; } 2>build.txt ||
  cannot "it does not build: $(tail -1 build.txt)"
found=$(./main) || changed "the program fails"
[ "$found" = 'a is Leader in term 3, and b is Leader in term 3' ] || changed "$found"
echo "$module $version: $found"
