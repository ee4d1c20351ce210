// An adapter for package tickets. p0 runs the server, and each node is a client.
package main

import (
	"fmt"
	"time"

	"quorate/bubble"
	"quorate/tickets"
)

// A message is a Take or a Ticket. The disk is a number.
type Take struct{}
type Ticket struct{ Number int }

type member struct {
	host   *bubble.Host[any, int]
	server *tickets.Server
	saved  int
}

func boot(host *bubble.Host[any, int], disk *int) bubble.Node[any, int] {
	m := &member{host: host}
	if disk != nil {
		m.saved = *disk
	}
	if host.Me == 0 {
		m.server = tickets.NewServer(m.saved, func(last int) { m.saved = last })
	}
	return m
}

func (m *member) Receive(from int, message any) any { return Ticket{m.server.Take()} }

func (m *member) Call(name string, about, id int) {
	if answer, err := m.host.Request(0, Take{}, time.Second); err == nil {
		// This is the requirement: a number goes to only one call.
		m.host.Say("agree ticket/%d call %d", answer.(Ticket).Number, id)
	}
}

func (m *member) Describe() (string, int) { return fmt.Sprint("saved ", m.saved), m.saved }

var library = bubble.Library[any, int]{
	Name: "tickets 1.0", Links: "tcp", Restarts: true, Calls: []string{"take"}, Boot: boot,
}

func main() { library.Serve() }
