// An adapter for hashicorp/serf, which adds tags, events and Lamport clocks to memberlist. All nodes
// must come to know which are alive, and their tags. No node may get an event twice.
package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/serf/serf"

	"quorate/bubble"
	"quorate/gossip"
)

type member struct {
	*gossip.Transport
	host *bubble.Host[string, string]
	serf *serf.Serf
	// The tag is also the disk.
	tag string
}

func boot(host *bubble.Host[string, string], stored *string) bubble.Node[string, string] {
	transport, gossiping := gossip.Configure(host)
	m := &member{Transport: transport, host: host, tag: "none"}
	if stored != nil {
		m.tag = *stored
	}

	events := make(chan serf.Event)
	config := serf.DefaultConfig()
	config.NodeName, config.MemberlistConfig, config.Logger = gossiping.Name, gossiping, gossiping.Logger
	config.Tags, config.EventCh, config.DisableCoordinates = map[string]string{"tag": m.tag}, events, true
	config.ReapInterval, config.ReconnectInterval, config.QueueCheckInterval = 5*time.Second, 5*time.Second, 5*time.Second
	// With a short buffer, runs also have events that are too old for it.
	config.EventBuffer = 4
	go m.count(events)

	var err error
	if m.serf, err = serf.Create(config); err != nil {
		panic(err)
	}
	go m.KeepJoining(m.alive, func(address string) { m.serf.Join([]string{address}, false) })
	return m
}

// count says how often the node has got each event since its boot, which must always be once.
func (m *member) count(events <-chan serf.Event) {
	deliveries := map[string]int{}
	for event := range events {
		if user, isOfUser := event.(serf.UserEvent); isOfUser {
			deliveries[user.Name]++
			m.host.Say("agree deliveries/%s %d", user.Name, deliveries[user.Name])
		}
	}
}

func (m *member) alive() (names []string) {
	for _, other := range m.serf.Members() {
		if other.Status == serf.StatusAlive {
			names = append(names, other.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (m *member) Call(name string, _, id int) {
	if name == "event" {
		m.serf.UserEvent(fmt.Sprint(id), nil, false)
	} else {
		m.tag = fmt.Sprint(id)
		m.serf.SetTags(map[string]string{"tag": m.tag})
	}
}

func (m *member) Describe() (string, string) {
	var tags []string
	for _, other := range m.serf.Members() {
		if other.Status == serf.StatusAlive {
			tags = append(tags, other.Name+"="+other.Tags["tag"])
		}
	}
	slices.Sort(tags)
	m.host.Say("now alive %s\nnow tags %s", strings.Join(m.alive(), " "), strings.Join(tags, " "))
	return "tag " + m.tag, m.tag
}

func main() {
	bubble.Library[string, string]{
		Name: "hashicorp/serf 0.10.1", Links: "lossy no-duplicates", Restarts: true, Calls: []string{"tag", "event"},
		Label: gossip.Label, LabelBytes: gossip.LabelBytes, Boot: boot,
	}.Serve()
}
