// An adapter for hashicorp/memberlist. Each node has some metadata, which a call changes. All nodes
// must come to know which are alive, and their metadata.
package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"quorate/bubble"
	"quorate/gossip"
)

type member struct {
	*gossip.Transport
	host *bubble.Host[string, string]
	list *memberlist.Memberlist
	// The metadata is also the disk.
	meta string
}

func boot(host *bubble.Host[string, string], stored *string) bubble.Node[string, string] {
	transport, config := gossip.Configure(host)
	m := &member{Transport: transport, host: host, meta: "none"}
	if stored != nil {
		m.meta = *stored
	}
	config.Delegate = m

	var err error
	if m.list, err = memberlist.Create(config); err != nil {
		panic(err)
	}
	go m.KeepJoining(m.alive, func(address string) { m.list.Join([]string{address}) })
	return m
}

func (m *member) alive() (names []string) {
	for _, other := range m.list.Members() {
		names = append(names, other.Name)
	}
	slices.Sort(names)
	return names
}

func (m *member) Call(_ string, _, id int) {
	m.meta = fmt.Sprint(id)
	m.list.UpdateNode(time.Second)
}

func (m *member) Describe() (string, string) {
	var metas []string
	for _, other := range m.list.Members() {
		metas = append(metas, other.Name+"="+string(other.Meta))
	}
	slices.Sort(metas)
	m.host.Say("now alive %s\nnow meta %s", strings.Join(m.alive(), " "), strings.Join(metas, " "))
	return "meta " + m.meta, m.meta
}

func (m *member) NodeMeta(int) []byte             { return []byte(m.meta) }
func (m *member) NotifyMsg([]byte)                {}
func (m *member) GetBroadcasts(int, int) [][]byte { return nil }
func (m *member) LocalState(bool) []byte          { return nil }
func (m *member) MergeRemoteState([]byte, bool)   {}

func main() {
	bubble.Library[string, string]{
		Name: "hashicorp/memberlist 0.5.0", Links: "lossy no-duplicates", Restarts: true, Calls: []string{"meta"},
		Label: gossip.Label, LabelBytes: gossip.LabelBytes, Boot: boot,
	}.Serve()
}
