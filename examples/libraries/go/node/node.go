// Package node holds the loop of an adapter for `quorate check --node`. It suits a library without
// goroutines, and package bubble builds on it for the others. The lines are described in
// docs/reference/line-protocol.md.
package node

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// Nobody is the member of a call that is about none.
const Nobody = -1

// A Node is one member of a group, with messages of type M and a disk of type D. It must be
// deterministic, share nothing with other nodes, and change no message or disk that it gets or gives.
type Node[M, D any] interface {
	// Receive gives the library a message.
	Receive(from int, message M)
	// Timer fires one of the timers that Describe has named.
	Timer(name string)
	// Task does one of the tasks that Describe has named.
	Task(name string)
	// Call makes one of the calls. No other call of a run has this id.
	Call(name string, member, id int)
	// Describe follows each event, except in a replay. It says the timers, the round and facts,
	// changes nothing, and returns the disk with a text that no other disk of this node has.
	Describe() (string, D)
}

// A Library is what an adapter says about its library.
type Library[M, D any] struct {
	// Name has the version too.
	Name string
	// Links is one of "lossy", "lossy no-duplicates", "tcp", "reliable" and "reliable fifo".
	Links string
	// Calls are single words, and the first is a command. One that is about a member is written
	// as "remove:member".
	Calls []string
	// Restarts says whether a member may restart from its disk, Joins whether a node can boot outside
	// the first group, and ExactDurations whether each timer runs for just its duration.
	Restarts, Joins, ExactDurations bool
	// Clock says whether the library reads a clock. It must then get its time from Out.Now, since
	// time.Now cannot be set.
	Clock bool
	// Schedules is the number of orders in which a node can do its concurrent work, up to 64. If it
	// is above 1, the search chooses one for each boot, which Out.Schedule returns.
	Schedules int
	// Boot starts a node. The first n nodes are the members at first. The disk is nil at its first start.
	Boot func(out *Out[M, D], me, n int, disk *D) Node[M, D]
}

type route struct {
	from, to int
	label    string
}

// Out is the answer to the present event.
type Out[M, D any] struct {
	me       int
	isReplay bool
	clock    time.Duration
	schedule int
	writer   io.Writer
	messages map[route]M
	disks    map[diskName]kept[D]
}

type diskName struct {
	owner int
	text  string
}

// A kept disk has the fingerprint that it had when it was stored.
type kept[D any] struct {
	disk        D
	fingerprint uint64
}

// IsReplay returns true if the answer is dropped, so that its texts need not be made.
func (out *Out[M, D]) IsReplay() bool { return out.isReplay }

// Now returns what the clock of the node shows during the present event.
func (out *Out[M, D]) Now() time.Time { return time.Unix(0, 0).Add(out.clock) }

// Schedule returns the number of the schedule that was chosen for the present boot, from 0.
func (out *Out[M, D]) Schedule() int { return out.schedule }

// Holds says that the node holds a key, for as long as Describe says so.
func (out *Out[M, D]) Holds(key string) { out.Say("holds %s", key) }

// HoldsUntil says the same, but the hold also ends when Now reaches a time.
func (out *Out[M, D]) HoldsUntil(key string, until time.Time) {
	out.Say("holds %s %s", key, milliseconds(until))
}

// Stop stops the node on purpose when the present event ends, as an exit of its process would. What
// it has sent and stored counts, and it gets no event before its next boot.
func (out *Out[M, D]) Stop() { out.Say("stop") }

// TimerAt names a timer that fires when Now reaches a time. Call it in Describe.
func (out *Out[M, D]) TimerAt(name string, due time.Time) {
	out.Say("timer %s at %s", name, milliseconds(due.Add(time.Microsecond-1)))
}

func milliseconds(at time.Time) string {
	return fmt.Sprintf("%.3f", math.Max(0, float64(at.UnixMicro())/1e3))
}

// Say adds a line, as in out.Say("agree log/%d %s", index, command).
func (out *Out[M, D]) Say(format string, parts ...any) {
	if !out.isReplay {
		fmt.Fprintf(out.writer, format, parts...)
		io.WriteString(out.writer, "\n")
	}
}

// Send sends a message. It is remembered under its label, so it is never parsed. The first word of
// the label is the kind of the message.
func (out *Out[M, D]) Send(to int, label string, message M) {
	if out.isReplay {
		return
	}
	if first, isKnown := out.messages[route{out.me, to, label}]; !isKnown {
		out.messages[route{out.me, to, label}] = message
	} else if !reflect.DeepEqual(first, message) {
		out.Say("error the label must tell these apart: %s and %s", Text(first), Text(message))
	}
	out.Say("send %d %s", to, label)
}

// Unsynced says what else the disk may hold after a crash, since it was written and not yet synced.
func (out *Out[M, D]) Unsynced(text string, disk D) { out.store("unsynced", text, disk) }

func (out *Out[M, D]) store(keyword, text string, disk D) {
	name, now := diskName{out.me, strings.TrimSpace(text)}, kept[D]{disk, fingerprint(disk)}
	if name.text == "" || name.text == "-" {
		panic(Error(fmt.Sprintf(`the text of a disk cannot be %q: return one such as "empty"`, text)))
	}

	if first, isKnown := out.disks[name]; !isKnown {
		out.disks[name] = now
	} else if first.fingerprint != now.fingerprint {
		panic(Error(fmt.Sprintf("the text %q must tell these disks apart: %s and %s", text, Text(out.load(text)), Text(disk))))
	}
	out.Say("%s %s", keyword, name.text)
}

// load returns the disk that the present node has stored under a text.
func (out *Out[M, D]) load(text string) *D {
	stored, isKnown := out.disks[diskName{out.me, strings.TrimSpace(text)}]
	if !isKnown {
		panic(Error(fmt.Sprintf("p%d has never stored the disk %q", out.me, text)))
	}
	if fingerprint(stored.disk) != stored.fingerprint {
		panic(Error(fmt.Sprintf("the disk %q has changed since Describe returned it: "+
			"copy its maps, slices and pointers, both in Describe and in Boot", text)))
	}
	return &stored.disk
}

// A Panic is a panic of the library with its place. A node may raise one for another goroutine.
type Panic struct {
	Place string
	Value any
}

// An Error says why the adapter cannot go on. If a node panics with one, the check ends without a
// verdict.
type Error string

// Serve answers the lines of standard input until it ends.
func (library Library[M, D]) Serve() {
	// A logger may have kept the pointer os.Stdout, so the file behind that pointer is replaced.
	answers := *os.Stdout
	*os.Stdout = *os.Stderr
	writer := bufio.NewWriter(&answers)
	answer, lines := library.server(writer), bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		if answer(lines.Text()); !strings.HasPrefix(lines.Text(), "!") {
			writer.Flush()
		}
	}
}

// server returns a function that gives a line to a new group of nodes, and writes the answer.
func (library Library[M, D]) server(writer io.Writer) func(line string) {
	out := &Out[M, D]{writer: writer, messages: map[route]M{}, disks: map[diskName]kept[D]{}}
	nodes := map[int]Node[M, D]{}
	return func(line string) {
		line, out.isReplay = strings.CutPrefix(line, "!")
		library.handle(out, nodes, line)
		out.Say(".")
	}
}

// report writes the line for a panic. It does so in a replay too, and the next answer then has it.
func (out *Out[M, D]) report(why any) {
	keyword, text := "panic", fmt.Sprint(why)
	if located, is := why.(Panic); is {
		text = fmt.Sprintf("at %s: %v", located.Place, located.Value)
	}
	if _, is := why.(Error); is {
		keyword = "error"
	} else if out.isReplay {
		keyword = "error only in a replay, it panics:"
	}
	fmt.Fprintln(out.writer, keyword, strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " "))
}

func (library Library[M, D]) handle(out *Out[M, D], nodes map[int]Node[M, D], line string) {
	defer func() {
		if why := recover(); why != nil {
			out.report(why)
		}
	}()
	verb, rest, _ := strings.Cut(line, " ")
	first, rest, _ := strings.Cut(rest, " ")
	switch verb {
	case "hello":
		library.greet(out)
		return
	case "use":
		out.me = number(first)
		return
	case "clock":
		shown, _ := strconv.ParseFloat(first, 64)
		out.clock = time.Duration(math.Round(shown*1e3)) * time.Microsecond
		return
	case "schedule":
		out.schedule = number(first)
		return
	case "boot":
		var disk *D
		n, text, _ := strings.Cut(rest, " ")
		if text != "-" {
			disk = out.load(text)
		}
		nodes[out.me] = library.Boot(out, out.me, number(n), disk)
	case "recv":
		nodes[out.me].Receive(number(first), out.messages[route{number(first), out.me, rest}])
	case "timer":
		nodes[out.me].Timer(first)
	case "task":
		nodes[out.me].Task(first)
	case "call":
		name, member, _ := strings.Cut(first, ":")
		nodes[out.me].Call(name, number(member), number(rest))
	default:
		out.Say("error the kit does not know the line: %s", line)
		return
	}
	if !out.isReplay {
		if text, disk := nodes[out.me].Describe(); text != "" || library.Restarts {
			out.store("disk", text, disk)
		}
	}
}

func (library Library[M, D]) greet(out *Out[M, D]) {
	out.Say("name %s\nlinks %s\ncalls %s", library.Name, library.Links, strings.Join(library.Calls, " "))
	out.Say("restarts %s", map[bool]string{true: "yes", false: "no"}[library.Restarts])
	if library.Joins {
		out.Say("joins yes")
	}
	if library.ExactDurations {
		out.Say("durations exact")
	}
	if library.Clock {
		out.Say("clock yes")
	}
	if library.Schedules > 1 {
		out.Say("schedules %d", library.Schedules)
	}
}

func number(text string) int {
	if value, err := strconv.Atoi(text); err == nil {
		return value
	}
	return Nobody
}
