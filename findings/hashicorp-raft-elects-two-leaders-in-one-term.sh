#!/usr/bin/env bash
# One would expect: a term of Raft has at most one leader.
# What happens: in hashicorp/raft 1.5.0 the TCP transport handles heartbeats beside the main
# goroutine. One of term 3 turns a candidate of term 2 into a follower, but the main goroutine still
# waits for the votes of term 2. When a late one arrives, the node makes itself leader of term 3.
# Messages are only delayed or lost here.
set -uo pipefail
package=golang-github-hashicorp-raft-dev version=1.5.0-1

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

# The package is that of Debian 13, so apt gets a list of sources of its own.
# shellcheck disable=SC2016
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | sed -n '/security/!{p;q}')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >list
mkdir -p lists/partial
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$dir/list" -o Dir::Etc::sourceparts=-
  -o "Dir::State::lists=$dir/lists" -o "Dir::Cache=$dir" -o Acquire::Languages=none)
{ "${apt[@]}" update && "${apt[@]}" download "$package=$version" golang-golang-x-sys-dev \
  golang-github-hashicorp-{go-hclog,go-msgpack,go-immutable-radix,golang-lru}-dev \
  golang-github-{armon-go-metrics,fatih-color,mattn-go-colorable,mattn-go-isatty}-dev; } 2>apt.log ||
  cannot "apt-get has no $package $version"
for deb in ./*.deb; do dpkg -x "$deb" debian; done
micromamba create -q -y -p "$dir/go" -c conda-forge go-nocgo=1.26.3 >/dev/null || cannot "no Go"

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
		config.LocalID, config.LogOutput = links[i].me, io.Discard
		config.HeartbeatTimeout, config.LeaderLeaseTimeout, config.ElectionTimeout = patience, time.Second, time.Hour
		raft.BootstrapCluster(config, store, store, snapshots, links[i], group)
		node, _ := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, links[i])
		nodes = append(nodes, node)
	}

	for start := time.Now(); nodes[0].State() != raft.Leader && time.Since(start) < 30*time.Second; {
		time.Sleep(time.Millisecond)
	}
	a, b := nodes[0].Stats(), nodes[1].Stats()
	fmt.Printf("a is %s in term %s, and b is %s in term %s\n", a["state"], a["term"], b["state"], b["term"])
}
EOF
GO111MODULE=off GOPATH="$dir/debian/usr/share/gocode" GOCACHE="$dir/cache" go/bin/go build -o main main.go 2>build.txt ||
  cannot "it does not build: $(head -1 build.txt)"
found=$(./main) || changed "the program fails"
[ "$found" = 'a is Leader in term 3, and b is Leader in term 3' ] || changed "$found"
echo "$package $version: $found"
