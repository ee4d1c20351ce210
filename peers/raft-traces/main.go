// Records runs of etcd-io/raft on a network that loses, repeats and reorders, with crashes and
// membership changes: one file for each run, with the library's own tracing.
//
//	mkdir traces
//	GOFLAGS=-mod=mod go run -tags with_tla . -runs 100 -out traces
//	quorate trace traces/0.ndjson
//
// With this tag the library sleeps for 1 ms at each message, so 100 runs take three minutes.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"path/filepath"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A node with its disk.
type node struct {
	id      uint64
	raw     *raft.RawNode
	disk    *raft.MemoryStorage
	members pb.ConfState
	applied uint64
}

// A run: the nodes, the messages on their way, and the links that are cut.
type run struct {
	*rand.Rand
	out     *json.Encoder
	at      int
	nodes   map[uint64]*node
	flying  []pb.Message
	cut     map[[2]uint64]bool
	loss    float64
	crashes float64
	config  raft.Config
}

// TraceEvent writes an event as etcd's own logger does.
func (r *run) TraceEvent(event *raft.TracingEvent) {
	line := map[string]any{"tag": "trace", "ts": r.at, "event": event}
	if err := r.out.Encode(line); err != nil {
		log.Fatal(err)
	}
	r.at++
}

// Starts a node from its disk.
func (r *run) start(n *node) {
	config := r.config
	config.ID, config.Storage, config.TraceLogger = n.id, n.disk, r
	snapshot, _ := n.disk.Snapshot()
	n.members, n.applied = snapshot.Metadata.ConfState, snapshot.Metadata.Index
	config.Applied = n.applied
	raw, err := raft.NewRawNode(&config)
	if err != nil {
		log.Fatal(err)
	}
	n.raw = raw
}

// Stores and sends what a node has ready. It may crash before and after it has stored that.
func (r *run) ready(n *node) {
	if !n.raw.HasReady() {
		return
	}
	ready := n.raw.Ready()
	if r.Float64() < r.crashes {
		r.start(n)
		return
	}
	if !raft.IsEmptySnap(ready.Snapshot) {
		if err := n.disk.ApplySnapshot(ready.Snapshot); err != nil {
			log.Fatal(err)
		}
		n.members, n.applied = ready.Snapshot.Metadata.ConfState, ready.Snapshot.Metadata.Index
	}
	if err := n.disk.Append(ready.Entries); err != nil {
		log.Fatal(err)
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		if err := n.disk.SetHardState(ready.HardState); err != nil {
			log.Fatal(err)
		}
	}
	if r.Float64() < r.crashes {
		r.start(n)
		return
	}
	r.flying = append(r.flying, ready.Messages...)
	for _, entry := range ready.CommittedEntries {
		r.apply(n, entry)
	}
	n.raw.Advance(ready)
	if r.Float64() < 0.02 && n.applied > 10 {
		r.compact(n)
	}
}

func (r *run) apply(n *node, entry pb.Entry) {
	n.applied = entry.Index
	var change pb.ConfChangeI
	switch entry.Type {
	case pb.EntryConfChange:
		var one pb.ConfChange
		if err := one.Unmarshal(entry.Data); err != nil {
			log.Fatal(err)
		}
		change = one
	case pb.EntryConfChangeV2:
		var many pb.ConfChangeV2
		if err := many.Unmarshal(entry.Data); err != nil {
			log.Fatal(err)
		}
		change = many
	default:
		return
	}
	n.members = *n.raw.ApplyConfChange(change)
}

// Replaces the beginning of a log by a snapshot.
func (r *run) compact(n *node) {
	if first, _ := n.disk.FirstIndex(); n.applied < first+5 {
		return
	}
	if _, err := n.disk.CreateSnapshot(n.applied, &n.members, nil); err == nil {
		_ = n.disk.Compact(n.applied - 3)
	}
}

// Delivers one message, loses it, or delivers it and keeps a copy.
func (r *run) deliver() {
	if len(r.flying) == 0 {
		return
	}
	at := r.Intn(min(len(r.flying), 1+r.Intn(8)))
	message := r.flying[at]
	if r.Float64() >= r.loss/2 {
		r.flying = append(r.flying[:at], r.flying[at+1:]...)
	}
	to := r.nodes[message.To]
	lost := r.cut[[2]uint64{message.From, message.To}] || r.Float64() < r.loss
	if from := r.nodes[message.From]; message.Type == pb.MsgSnap && from != nil {
		status := raft.SnapshotFinish
		if lost || to == nil {
			status = raft.SnapshotFailure
		}
		from.raw.ReportSnapshot(message.To, status)
	}
	if !lost && to != nil {
		_ = to.raw.Step(message)
	}
}

// Asks the leader to change the members. At least two voters stay.
func (r *run) change(leader *node, all int) {
	kinds := []pb.ConfChangeType{
		pb.ConfChangeAddNode, pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode,
	}
	if len(leader.members.Voters) < 3 {
		kinds = kinds[:1]
	}
	var change pb.ConfChangeV2
	for range 1 + r.Intn(2) {
		one := pb.ConfChangeSingle{Type: kinds[r.Intn(len(kinds))], NodeID: uint64(1 + r.Intn(all))}
		change.Changes = append(change.Changes, one)
		// Only one may leave.
		kinds = kinds[:1]
	}
	_ = leader.raw.ProposeConfChange(change)
}

func (r *run) leader() *node {
	for id := uint64(1); id <= uint64(len(r.nodes)); id++ {
		if r.nodes[id].raw.Status().RaftState == raft.StateLeader {
			return r.nodes[id]
		}
	}
	return nil
}

func (r *run) step(all int, changes float64) {
	n := r.nodes[uint64(1+r.Intn(all))]
	switch draw := r.Float64(); {
	case draw < 0.12:
		n.raw.Tick()
	case draw < 0.55:
		r.deliver()
	case draw < 0.60:
		if leader := r.leader(); leader != nil {
			_ = leader.raw.Propose([]byte("x"))
		}
	case draw < 0.60+changes:
		if leader := r.leader(); leader != nil {
			r.change(leader, all)
		}
	case draw < 0.605+changes:
		// Another part of the network is cut off, or none.
		r.cut = map[[2]uint64]bool{}
		if r.Float64() < 10*r.loss {
			for from := range r.nodes {
				for to := range r.nodes {
					r.cut[[2]uint64{from, to}] = r.Float64() < 0.3
				}
			}
		}
	default:
		r.ready(n)
	}
}

func record(seed int64, steps int, quiet bool, out io.Writer) {
	r := &run{Rand: rand.New(rand.NewSource(seed)), out: json.NewEncoder(out)}
	r.nodes, r.cut = map[uint64]*node{}, map[[2]uint64]bool{}
	r.loss, r.crashes = 0.15*r.Float64(), 0.01*r.Float64()
	r.config = raft.Config{
		ElectionTick: 10, HeartbeatTick: 1 + r.Intn(3), MaxSizePerMsg: 64, MaxInflightMsgs: 4,
		PreVote: r.Intn(2) == 0, CheckQuorum: r.Intn(2) == 0,
	}
	voters, all, changes := 3+2*r.Intn(2), 5+r.Intn(2), 0.01*float64(r.Intn(2))
	if quiet {
		r.loss, r.crashes, changes = 0, 0, 0
	}
	var first []raft.Peer
	for id := 1; id <= voters; id++ {
		first = append(first, raft.Peer{ID: uint64(id)})
	}
	for id := uint64(1); id <= uint64(all); id++ {
		n := &node{id: id, disk: raft.NewMemoryStorage()}
		r.nodes[id] = n
		r.start(n)
		if int(id) <= voters {
			if err := n.raw.Bootstrap(first); err != nil {
				log.Fatal(err)
			}
		}
	}
	for range steps {
		r.step(all, changes)
	}
}

func main() {
	runs := flag.Int("runs", 1, "number of runs")
	seed := flag.Int64("seed", 1, "seed of the first run; each next run has the next one")
	steps := flag.Int("steps", 10000, "number of steps of a run")
	quiet := flag.Bool("quiet", false, "no loss, no crash, no change of members")
	out := flag.String("out", ".", "folder for the files")
	flag.Parse()
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	for number := range *runs {
		file, err := os.Create(filepath.Join(*out, fmt.Sprintf("%d.ndjson", number)))
		if err != nil {
			log.Fatal(err)
		}
		buffer := bufio.NewWriterSize(file, 1<<20)
		record(*seed+int64(number), *steps, *quiet, buffer)
		if err := buffer.Flush(); err != nil {
			log.Fatal(err)
		}
		_ = file.Close()
	}
}
