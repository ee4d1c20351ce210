// An adapter for hashicorp/raft, with reads, snapshots and changes of members. The library runs
// unchanged, with its goroutines, its timers and its own stores in memory.
package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"quorate/bubble"
	"quorate/node"
)

var library = bubble.Library[message, disk]{
	Name: "hashicorp/raft 1.5.0", Links: "lossy no-duplicates", Restarts: true, Joins: true,
	Calls: []string{"put", "read", "remove:member", "add:member", "transfer:member", "compact"},
	Tick:  200 * time.Millisecond, Label: label, Boot: boot,
}

func main() { library.Serve() }

// A message is a request or an answer of the library. An answer without a body is an error.
type message struct {
	body     any
	snapshot string
}

type disk struct {
	term, voteTerm uint64
	vote, state    []byte
	log            []*raft.Log
	snapshot       raft.SnapshotMeta
}

// A member is the transport, the stores and the state machine of one node.
type member struct {
	*raft.InmemStore
	host      *bubble.Host[message, disk]
	raft      *raft.Raft
	snapshots *raft.InmemSnapshotStore
	requests  chan raft.RPC
	heartbeat func(raft.RPC)
	// The state machine is the list of its commands.
	applied  uint64
	commands string
}

func server(p int) raft.Server {
	return raft.Server{ID: raft.ServerID(fmt.Sprint(p)), Address: raft.ServerAddress(fmt.Sprint("p", p))}
}

func boot(host *bubble.Host[message, disk], stored *disk) bubble.Node[message, disk] {
	m := &member{InmemStore: raft.NewInmemStore(), host: host, snapshots: raft.NewInmemSnapshotStore(), requests: make(chan raft.RPC)}
	config := raft.DefaultConfig()
	config.LocalID, config.Logger, config.ShutdownOnRemove = server(host.Me).ID, hclog.NewNullLogger(), false
	config.LeaderLeaseTimeout, config.CommitTimeout, config.TrailingLogs = time.Second, 100*time.Millisecond, 1

	if stored != nil {
		m.SetUint64([]byte("CurrentTerm"), stored.term)
		m.SetUint64([]byte("LastVoteTerm"), stored.voteTerm)
		m.Set([]byte("LastVoteCand"), stored.vote)
		m.StoreLogs(stored.log)
		if meta := stored.snapshot; meta.Index > 0 {
			sink, _ := m.snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, m)
			sink.Write(stored.state)
		}
	} else if host.Me < host.N {
		var first raft.Configuration
		for p := 0; p < host.N; p++ {
			first.Servers = append(first.Servers, server(p))
		}
		raft.BootstrapCluster(config, m, m, m.snapshots, m, first)
	}

	var err error
	if m.raft, err = raft.NewRaft(config, m, m, m, m.snapshots, m); err != nil {
		panic(err)
	}
	return m
}

func (m *member) Receive(_ int, got message) message {
	answers := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: got.body, Reader: strings.NewReader(got.snapshot), RespChan: answers}
	// As in the library's TCP transport, a heartbeat does not wait for the main goroutine.
	if r, is := got.body.(*raft.AppendEntriesRequest); is && r.PrevLogEntry == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0 {
		m.heartbeat(rpc)
	} else {
		m.requests <- rpc
	}
	if answer := <-answers; answer.Error == nil {
		return message{body: answer.Response}
	}
	return message{}
}

// Call passes each call on even at a follower, because the library's own refusal may have a bug.
func (m *member) Call(name string, about, id int) {
	switch other := server(about); name {
	case "put":
		m.raft.Apply([]byte(fmt.Sprint(id)), 0)
	case "read":
		// A leader may read once it has applied an entry of its own term, and has been verified.
		var last raft.Log
		if term, _ := m.GetUint64([]byte("CurrentTerm")); m.GetLog(m.raft.AppliedIndex(), &last) == nil && last.Term == term {
			if m.host.Say("begin %d", id); m.raft.VerifyLeader().Error() == nil {
				m.host.Say("end %d %d", id, m.applied)
			}
		}
	case "remove":
		m.raft.RemoveServer(other.ID, 0, 0)
	case "add":
		m.raft.AddVoter(other.ID, other.Address, 0, 0)
	case "transfer":
		m.raft.LeadershipTransferToServer(other.ID, other.Address)
	case "compact":
		m.raft.Snapshot()
	}
}

func (m *member) Describe() (string, disk) {
	var d disk
	d.term, _ = m.GetUint64([]byte("CurrentTerm"))
	d.voteTerm, _ = m.GetUint64([]byte("LastVoteTerm"))
	d.vote, _ = m.Get([]byte("LastVoteCand"))
	text := fmt.Sprintf("term %d vote %s@%d", d.term, d.vote, d.voteTerm)
	if metas, _ := m.snapshots.List(); len(metas) > 0 {
		meta, contents, _ := m.snapshots.Open(metas[0].ID)
		d.snapshot, d.snapshot.ID = *meta, ""
		d.state, _ = io.ReadAll(contents)
		text += fmt.Sprintf(" snapshot %d@%d of%s@%d [%s]", meta.Index, meta.Term, voters(meta.Configuration), meta.ConfigurationIndex, d.state)
	}
	for index, _ := m.LastIndex(); index > 0; index-- {
		if entry := new(raft.Log); m.GetLog(index, entry) == nil {
			d.log = append([]*raft.Log{entry}, d.log...)
		}
	}

	if m.raft.State() == raft.Leader {
		m.host.Say("timer heartbeat 200\nagree leader/%d p%d", d.term, m.host.Me)
	} else {
		m.host.Say("timer election 1000")
	}
	if voters := voters(m.raft.GetConfiguration().Configuration()); voters != "" {
		m.host.Say("members%s", voters)
	}
	m.host.Say("round %d", max(d.term, 1)-1)
	return text + entriesText(d.log), d
}

// GetLog drops the time of an entry, which is only for metrics, and would tell equal messages apart.
func (m *member) GetLog(index uint64, into *raft.Log) error {
	err := m.InmemStore.GetLog(index, into)
	into.AppendedAt = time.Time{}
	return err
}

// ask sends a copy of a request, because the library uses its own again.
func ask[Request, Answer any](m *member, to raft.ServerAddress, request Request, snapshot string, answer *Answer) error {
	got, err := m.host.Request(int(to[1]-'0'), message{&request, snapshot}, 300*time.Millisecond)
	if err != nil || got.body == nil {
		return fmt.Errorf("%s has failed, or has not answered", to)
	}
	*answer = *got.body.(*Answer)
	return nil
}

func (m *member) AppendEntries(_ raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	return ask(m, to, *r, "", a)
}
func (m *member) RequestVote(_ raft.ServerID, to raft.ServerAddress, r *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return ask(m, to, *r, "", a)
}
func (m *member) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, r *raft.TimeoutNowRequest, a *raft.TimeoutNowResponse) error {
	return ask(m, to, *r, "", a)
}
func (m *member) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, r *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, _ := io.ReadAll(data)
	return ask(m, to, *r, string(snapshot), a)
}
func (m *member) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}
func (m *member) Consumer() <-chan raft.RPC                                { return m.requests }
func (m *member) LocalAddr() raft.ServerAddress                            { return server(m.host.Me).Address }
func (m *member) EncodePeer(_ raft.ServerID, at raft.ServerAddress) []byte { return []byte(at) }
func (m *member) DecodePeer(at []byte) raft.ServerAddress                  { return raft.ServerAddress(at) }
func (m *member) SetHeartbeatHandler(handler func(raft.RPC))               { m.heartbeat = handler }

func (m *member) Apply(entry *raft.Log) any {
	m.applied, m.commands = entry.Index, m.commands+" "+string(entry.Data)
	m.host.Say("agree commands/%d%s\nreach %d\ndone %s", m.applied, m.commands, m.applied, entry.Data)
	return nil
}

func (m *member) Restore(from io.ReadCloser) error {
	_, err := fmt.Fscanf(from, "%d %q", &m.applied, &m.commands)
	m.host.Say("reach %d", m.applied)
	return err
}

func (m *member) Snapshot() (raft.FSMSnapshot, error) {
	return frozen(fmt.Sprintf("%d %q", m.applied, m.commands)), nil
}

type frozen string

func (frozen) Release()                                 {}
func (state frozen) Persist(to raft.SnapshotSink) error { to.Write([]byte(state)); return to.Close() }

func label(m message) string {
	// The omitted fields name the sender, follow from the others, or are added below.
	text := node.Text(m.body, "RPCHeader", "Leader", "Candidate", "Peers", "Size", "Entries")
	if request, is := m.body.(*raft.AppendEntriesRequest); is {
		text += entriesText(request.Entries)
	}
	return strings.TrimSpace(text + " " + m.snapshot)
}

func voters(configuration raft.Configuration) (text string) {
	for _, server := range configuration.Servers {
		text += " " + string(server.ID)
	}
	return text
}

// configurations has the text of each configuration so far, because decoding one is slow.
var configurations = map[string]string{}

// entriesText writes each entry as INDEX:COMMAND@TERM.
func entriesText(entries []*raft.Log) (text string) {
	for _, entry := range entries {
		command := string(entry.Data)
		if entry.Type == raft.LogConfiguration {
			if configurations[command] == "" {
				configurations[command] = "voters" + strings.ReplaceAll(voters(raft.DecodeConfiguration(entry.Data)), " ", "-")
			}
			command = configurations[command]
		} else if entry.Type == raft.LogNoop {
			command = "noop"
		}
		text += fmt.Sprintf(" %d:%s@%d", entry.Index, command, entry.Term)
	}
	return text
}
