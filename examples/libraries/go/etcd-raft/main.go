// An adapter for the RawNode of etcd's raft, with reads, snapshots and changes of members.
//
// The library numbers its members from 1, so p0 is its 1.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/raft/v3"
	pb "go.etcd.io/etcd/raft/v3/raftpb"

	"quorate/node"
)

var (
	version      = "3.5"
	preVote      = flag.Bool("pre-vote", false, "ask for votes before raising the term")
	slowWrite    = flag.Bool("slow-write", false, "write to the disk in a task")
	slowApply    = flag.Bool("slow-apply", false, "apply entries in a task")
	earlyAdvance = flag.Bool("early-advance", false, "call Advance before the entries are applied")
	lazyCommit   = flag.Bool("lazy-commit", false, "sync the commit index only if MustSync asks for it")
	silence      = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
)

type disk struct {
	hard     pb.HardState
	snapshot pb.Snapshot
	entries  []pb.Entry
}

type member struct {
	out     *node.Out[pb.Message, disk]
	id      uint64
	raft    *raft.RawNode
	storage *raft.MemoryStorage
	// The term, vote and commit index that are certainly on the disk.
	synced pb.HardState
	// The state machine: its members, its index, and the text of all its commands.
	conf     pb.ConfState
	applied  uint64
	commands string
	// What waits for the disk, and for the state machine.
	unwritten *raft.Ready
	unapplied []raft.Ready
	// The members whose snapshot has left, which the library is still to be told.
	unreported []uint64
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func boot(out *node.Out[pb.Message, disk], me, n int, stored *disk) node.Node[pb.Message, disk] {
	if stored == nil {
		stored = &disk{}
		for id := 1; id <= n && me < n; id++ {
			first := &stored.snapshot.Metadata
			first.Index, first.ConfState.Voters = 1, append(first.ConfState.Voters, uint64(id))
			first.Term, stored.hard = 1, pb.HardState{Term: 1, Commit: 1}
		}
	}
	m := &member{out: out, id: uint64(me + 1), storage: raft.NewMemoryStorage(), synced: stored.hard}
	if !raft.IsEmptySnap(stored.snapshot) {
		must(m.storage.ApplySnapshot(stored.snapshot))
		m.restore(stored.snapshot)
	}
	must(m.storage.SetHardState(stored.hard))
	must(m.storage.Append(stored.entries))
	var err error
	m.raft, err = raft.NewRawNode(&raft.Config{
		ID: m.id, ElectionTick: 2, HeartbeatTick: 1, PreVote: *preVote, Logger: silence,
		Storage: m.storage, Applied: m.applied, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 8,
	})
	must(err)
	m.work()
	return m
}

func (m *member) restore(snapshot pb.Snapshot) {
	m.conf, m.applied = snapshot.Metadata.ConfState, snapshot.Metadata.Index
	m.commands = string(snapshot.Data)
}

func (m *member) Receive(_ int, message pb.Message) {
	// A node that is no member takes no part in an election.
	isVote := message.Type == pb.MsgVoteResp || message.Type == pb.MsgPreVoteResp
	if isVote && !slices.Contains(m.conf.Voters, m.id) {
		return
	}
	// A leader writes into the entries of a proposal. An error only says that it was dropped.
	message.Entries = slices.Clone(message.Entries)
	_ = m.raft.Step(message)
	m.work()
}

func (m *member) Timer(name string) {
	if name == "heartbeat" {
		m.raft.Tick()
	} else {
		// The ticks of a follower would draw on a generator that cannot be seeded.
		_ = m.raft.Campaign()
	}
	m.work()
}

func (m *member) Task(name string) {
	switch name {
	case "write":
		m.write()
	case "apply":
		m.apply()
	case "report":
		for _, id := range m.unreported {
			m.raft.ReportSnapshot(id, raft.SnapshotFinish)
		}
		m.unreported = nil
	}
	m.work()
}

func (m *member) Call(name string, about, id int) {
	other, text := uint64(about+1), []byte(strconv.Itoa(id))
	switch isVoter := slices.Contains(m.conf.Voters, other); {
	case name == "put":
		_ = m.raft.Propose(text)
	case name == "read":
		m.out.Say("begin %d", id)
		m.raft.ReadIndex(text)
	case name == "remove" && isVoter:
		_ = m.raft.ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeRemoveNode, NodeID: other})
	case name == "add" && !isVoter:
		_ = m.raft.ProposeConfChange(pb.ConfChange{Type: pb.ConfChangeAddNode, NodeID: other})
	case name == "transfer" && isVoter:
		m.raft.TransferLeader(other)
	case name == "compact" && m.applied > 1:
		// It fails only if nothing is left to compact.
		m.takeSnapshot()
		_ = m.storage.Compact(m.applied)
	}
	m.work()
}

func (m *member) takeSnapshot() {
	_, _ = m.storage.CreateSnapshot(m.applied, &m.conf, []byte(m.commands))
}

// work does all that the library asks for, up to something that is a task.
func (m *member) work() {
	for {
		if ready := m.unwritten; ready != nil && !(*slowWrite && mustSync(ready)) {
			m.write()
		} else if len(m.unapplied) > 0 && !*slowApply {
			m.apply()
		} else if ready == nil && (*earlyAdvance || len(m.unapplied) == 0) && m.raft.HasReady() {
			next := m.raft.Ready()
			m.unwritten = &next
		} else {
			return
		}
	}
}

func mustSync(ready *raft.Ready) bool { return ready.MustSync || !raft.IsEmptySnap(ready.Snapshot) }

func (m *member) write() {
	ready, hasSnapshot := *m.unwritten, !raft.IsEmptySnap(m.unwritten.Snapshot)
	if m.unwritten = nil; hasSnapshot {
		must(m.storage.ApplySnapshot(ready.Snapshot))
	}
	must(m.storage.Append(ready.Entries))
	if !raft.IsEmptyHardState(ready.HardState) {
		must(m.storage.SetHardState(ready.HardState))
	}
	if mustSync(&ready) || !*lazyCommit {
		m.synced, _, _ = m.storage.InitialState()
	}
	for _, message := range ready.Messages {
		if message.Type == pb.MsgSnap {
			m.unreported = append(m.unreported, message.To)
		}
		if !m.out.IsReplay() {
			message.Entries = append([]pb.Entry(nil), message.Entries...)
			m.out.Send(int(message.To-1), label(message), message)
		}
	}
	for _, read := range ready.ReadStates {
		m.out.Say("end %s %d", read.RequestCtx, read.Index)
	}
	hasCommands := hasSnapshot || len(ready.CommittedEntries) > 0
	if hasCommands {
		m.unapplied = append(m.unapplied, ready)
	}
	if *earlyAdvance || !hasCommands {
		m.raft.Advance(ready)
	}
}

func (m *member) apply() {
	ready := m.unapplied[0]
	if m.unapplied = m.unapplied[1:]; !raft.IsEmptySnap(ready.Snapshot) {
		m.restore(ready.Snapshot)
	}
	for _, entry := range ready.CommittedEntries {
		m.applied, m.commands = entry.Index, m.commands+entryText(entry)
		m.out.Say("agree log/%d%s", entry.Index, entryText(entry))
		if entry.Type == pb.EntryConfChange {
			m.changeMembers(entry)
		} else if len(entry.Data) > 0 {
			m.out.Say("done %s", entry.Data)
		}
	}
	// This also compares what a snapshot has brought.
	m.out.Say("agree state/%d%s\nreach %d", m.applied, m.commands, m.applied)
	if !*earlyAdvance {
		m.raft.Advance(ready)
	}
}

func (m *member) changeMembers(entry pb.Entry) {
	var change pb.ConfChange
	must(change.Unmarshal(entry.Data))
	// An application must refuse to remove the last voter.
	if change.Type == pb.ConfChangeAddNode || len(m.conf.Voters) > 1 {
		m.conf = *m.raft.ApplyConfChange(change)
	}
	// A new member accepts only a snapshot that names it.
	if change.Type == pb.ConfChangeAddNode {
		m.takeSnapshot()
	}
}

func (m *member) Describe() (string, disk) {
	status := m.raft.BasicStatus()
	if status.RaftState != raft.StateLeader {
		m.out.Say("timer election 100")
	} else if m.out.Say("timer heartbeat 50"); m.synced.Term == status.Term {
		m.out.Say("agree leader/%d p%d", status.Term, m.id-1)
	}
	for task, waits := range map[string]bool{
		"write": m.unwritten != nil, "apply": len(m.unapplied) > 0, "report": len(m.unreported) > 0,
	} {
		if waits {
			m.out.Say("task %s", task)
		}
	}
	if len(m.conf.Voters) > 0 {
		m.out.Say("members%s", numbers(m.conf.Voters))
	}
	m.out.Say("round %d", max(status.Term, 1)-1)
	if written, _, _ := m.storage.InitialState(); written != m.synced {
		m.out.Unsynced(m.diskWith(written))
	}
	return m.diskWith(m.synced)
}

func (m *member) diskWith(hard pb.HardState) (string, disk) {
	it := disk{hard: hard}
	it.snapshot, _ = m.storage.Snapshot()
	it.hard.Commit = max(hard.Commit, it.snapshot.Metadata.Index)
	if last, _ := m.storage.LastIndex(); last > it.snapshot.Metadata.Index {
		entries, _ := m.storage.Entries(it.snapshot.Metadata.Index+1, last+1, 1<<30)
		it.entries = slices.Clone(entries)
	}
	text := fmt.Sprintf("term %d vote %d commit %d", hard.Term, hard.Vote, it.hard.Commit)
	return text + snapshotText(it.snapshot) + entriesText(it.entries), it
}

func numbers(ids []uint64) (text string) {
	for _, id := range ids {
		text += " " + strconv.FormatUint(id-1, 10)
	}
	return text
}

func entryText(entry pb.Entry) string {
	command := string(entry.Data)
	if change := new(pb.ConfChange); entry.Type == pb.EntryConfChange && change.Unmarshal(entry.Data) == nil {
		verb := map[bool]string{true: "add", false: "remove"}[change.Type == pb.ConfChangeAddNode]
		command = fmt.Sprintf("%s-p%d", verb, change.NodeID-1)
	} else if command == "" {
		command = "noop"
	}
	return " " + command + "@" + strconv.FormatUint(entry.Term, 10)
}

func entriesText(entries []pb.Entry) string {
	var text strings.Builder
	for _, entry := range entries {
		text.WriteString(entryText(entry))
	}
	return text.String()
}

func snapshotText(it pb.Snapshot) string {
	if raft.IsEmptySnap(it) {
		return ""
	}
	at := it.Metadata
	return fmt.Sprintf(" snapshot %d@%d of%s [%s ]", at.Index, at.Term, numbers(at.ConfState.Voters), it.Data)
}

// label names the fields that are set. A proposal or a read may be forwarded, and keeps its sender.
func label(it pb.Message) string {
	text := it.Type.String()
	field := func(name string, value uint64) {
		if value > 0 {
			text += " " + name + " " + strconv.FormatUint(value, 10)
		}
	}
	field("term", it.Term)
	field("index", it.Index)
	field("of term", it.LogTerm)
	field("commit", it.Commit)
	field("hint", it.RejectHint)
	if it.Type == pb.MsgProp || it.Type == pb.MsgReadIndex || it.Type == pb.MsgTransferLeader {
		text += " for p" + strconv.FormatUint(it.From-1, 10)
	}
	if it.Reject {
		text += " rejected"
	}
	if len(it.Context) > 0 {
		text += " context " + string(it.Context)
	}
	return text + snapshotText(it.Snapshot) + entriesText(it.Entries)
}

func main() {
	flag.Parse()
	node.Library[pb.Message, disk]{
		Name: "etcd raft " + version, Links: "tcp", Restarts: true, Joins: true, Boot: boot,
		Calls: []string{"put", "read", "remove:member", "add:member", "transfer:member", "compact"},
	}.Serve()
}
