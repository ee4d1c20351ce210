// The node of the test of the kits: see ../../kits/test.sh.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"quorate/node"
)

type member struct {
	out          *node.Out[int, int]
	me, n, count int
}

func (m *member) Receive(from, count int) { m.count += count + from }
func (m *member) Timer(string)            { m.out.Send(1-m.me, fmt.Sprint("Count ", m.count), m.count) }
func (m *member) Task(name string) {
	if name == "lease" {
		m.out.HoldsUntil("job", m.out.Now().Add(10*time.Millisecond))
		m.out.Holds("seat")
		m.out.TimerAt("renew", m.out.Now().Add(5*time.Millisecond))
	} else if name == "quit" {
		m.out.Stop()
	} else if m.count += 10; name == "fail" {
		panic("two\nlines")
	}
}

func (m *member) Call(name string, about, id int) {
	if lines, isSaid := strings.CutPrefix(name, "say_"); isSaid {
		m.out.Say("%s", strings.NewReplacer("_", " ", "+", "\n").Replace(lines))
	} else if about == node.Nobody {
		m.out.Say("now %s %d", name, id)
	} else {
		m.out.Say("now %s %d p%d", name, id, about)
	}
}

func (m *member) Describe() (string, int) {
	m.out.Say("state %d of %d", m.me, m.n)
	m.out.Unsynced(fmt.Sprint(m.count+1), m.count+1)
	return fmt.Sprint(m.count), m.count
}

func main() {
	library := node.Library[int, int]{
		Name: "story 1.0", Links: "tcp", Calls: []string{"put", "remove:member"},
		Restarts: true, Joins: true, ExactDurations: true, Clock: true,
		Boot: func(out *node.Out[int, int], me, n int, disk *int) node.Node[int, int] {
			if disk == nil {
				disk = new(int)
			}
			return &member{out, me, n, *disk}
		},
	}

	if len(os.Args) == 1 {
		library.Serve()
	} else if played, err := library.Play(os.Args[1]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	} else {
		fmt.Println("played", played)
	}
}
