// Package bubble is the kit for a library with goroutines and real timers. Each node runs in a
// bubble, as in testing/synctest: its goroutines have a clock of their own, and a step ends when all
// of them are blocked. Their order, the choices of select and all random numbers follow from the
// node's events, so that a run can be repeated.
//
// A program that uses it must be built by the command overlay:
//
//	go run quorate/overlay build -o my-node ./my-node
package bubble

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"quorate/node"
)

const (
	// schedules is the number of orders of goroutines from which the search takes one for each boot.
	schedules = 8
	// switchesMax bounds the switches between goroutines before all of them must be blocked.
	switchesMax = 100_000
	// ticksMax bounds the ticks for which one timer lets a silent node wait.
	ticksMax = 20
	// stagger is the time between the first boots of two nodes. It changes each unit of a time, so
	// that a seed or an id from the clock differs between nodes.
	stagger = time.Second + time.Millisecond + time.Microsecond
	// idleMin and idleMax bound the time that passes at once at a node that watches the clock.
	idleMin, idleMax = time.Second, 10 * time.Minute
	// dispatch is the task that begins the work on a message, if no other event does so first.
	dispatch = "dispatch"
)

// A schedule is the number that the search has chosen for a boot. It seeds each event, and says
// which rare things happen. Those that cost steps or lengthen a counterexample have few schedules.
type schedule int

// interrupts returns true if goroutines switch before locks, and reads from streams may be short.
func (s schedule) interrupts() bool { return s%2 == 1 }

// overlaps returns true if the work on a message may run together with that on the next event.
func (s schedule) overlaps() bool { return s == 1 || s == 3 }

// restartsAtOnce returns true if next to no time passes between a crash and the restart.
func (s schedule) restartsAtOnce() bool { return s == 2 || s == 4 }

// origin is the time at which the clock of p0 starts.
var origin = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// A Node is one member of a group, with messages of type M and a disk of type D. Each method runs
// in a new goroutine of the node's bubble. A node must share nothing with other nodes, and change no
// message or disk that it gets or gives.
type Node[M, D any] interface {
	// Receive gives the library a message, and may block. If the message comes from Host.Request,
	// the result is sent back as its answer.
	Receive(from int, message M) M
	// Call makes one of the calls, and may block. No other call of a run has this id.
	Call(name string, member, id int)
	// Describe follows each event, except in a replay. It says the round and facts, changes nothing,
	// does not block, and returns the disk with a text that no other disk of this node has.
	Describe() (string, D)
}

// A Library is what an adapter says about its library.
type Library[M, D any] struct {
	// Name, Links, Calls, Restarts and Joins are as in node.Library.
	Name, Links     string
	Calls           []string
	Restarts, Joins bool

	// Clock and Tick say how time passes. With neither, the kit names each timer of the library, and
	// a node's clock moves when one fires, or in growing steps while the next one is far away.
	//
	// With Clock, each event sets the clock of its node, as a lock or a lease needs.
	Clock bool
	// With a Tick, a node has one timer, which Describe may name: host.Say("timer election 1000"). It
	// lets the node's time pass, a tick at a time, until the node sends something. This suits a library
	// that must be safe at any speed, such as Raft, because the search spends no steps on idle timers.
	Tick time.Duration

	// NoSwitchAtLocks lets each goroutine run until it blocks. Otherwise half of the schedules also
	// switch before a lock, which a run cannot repeat if the lock guards a cache of the whole process.
	NoSwitchAtLocks bool
	// NoOverlap lets the work on each message begin in the step that delivers it. Otherwise it may
	// begin later, together with the next event, which adds to the delay that --timing synchronous
	// is meant to bound.
	NoOverlap bool
	// MayExit says that the library calls os.Exit or log.Fatal on purpose, as a controller does that
	// has lost its lease. Each such call then acts as Host.Stop, and not as a panic.
	MayExit bool

	// Label returns the text of a message. Its first word is its kind, and no other message has that
	// text. The default is node.Text.
	Label func(message M) string
	// LabelBytes does the same for the bytes that one step writes to a stream.
	LabelBytes func(data []byte) string

	// Boot starts a node in its bubble, and must return before any time has passed. The disk is nil
	// at its first start. Nothing needs to stop a node: a crash ends its goroutines where they are.
	Boot func(host *Host[M, D], disk *D) Node[M, D]
}

// Serve answers the lines of standard input until it ends.
func (library Library[M, D]) Serve() {
	// The nodes of a search are short-lived, and collecting them often would take most of the time.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}

	if err := library.with(func(plain node.Library[packet[M], storage[D]]) { plain.Serve() }); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

// Play is node.Library.Play. Run its test with `go run quorate/overlay test`.
func (library Library[M, D]) Play(path string) (played int, err error) {
	unusable := library.with(func(plain node.Library[packet[M], storage[D]]) { played, err = plain.Play(path) })
	return played, errors.Join(unusable, err)
}

// inUse keeps parallel tests apart, because the settings of the runtime belong to the process.
var inUse sync.Mutex

// with prepares the runtime, and calls use with the library as package node sees it.
func (library Library[M, D]) with(use func(node.Library[packet[M], storage[D]])) error {
	if _, err := newScheduler(); err != nil {
		return err
	}
	if library.Clock && library.Tick != 0 {
		return errors.New("a library has either a Clock or a Tick: leave out one")
	}
	if library.Label == nil {
		library.Label = func(message M) string { return node.Text(message) }
	}

	// Bubbles need one thread, and the timers of Go 1.23 and later, whatever go.mod says.
	inUse.Lock()
	defer inUse.Unlock()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	settings := os.Getenv("GODEBUG")
	defer os.Setenv("GODEBUG", settings)
	os.Setenv("GODEBUG", settings+",asynctimerchan=0")

	running := map[int]*Host[M, D]{}
	defer func() {
		for _, host := range running {
			host.scheduler.Destroy()
		}
	}()

	use(node.Library[packet[M], storage[D]]{
		Name: library.Name, Links: library.Links, Calls: library.Calls, Restarts: library.Restarts,
		Joins: library.Joins, Clock: library.Clock, ExactDurations: library.Tick == 0, Schedules: schedules,
		Boot: func(out *node.Out[packet[M], storage[D]], me, n int, stored *storage[D]) node.Node[packet[M], storage[D]] {
			if old := running[me]; old != nil {
				old.scheduler.Destroy()
			}
			running[me] = newHost(&library, out, me, n)
			return running[me].boot(stored)
		},
	})
	return nil
}

// A scheduler runs the goroutines of one bubble. The overlay's file for the runtime describes it.
type scheduler interface {
	Seed(order, random uint64, switchesAtLocks bool)
	Aside(f func())
	SetLead(lead int64)
	WatchesClock() bool
	HasNumberedType() bool
	SetNow(now int64)
	Deadlines(deadlines []int64) []int64
	Start(f func())
	Run(f func(), switchesMax int) (failure string, panicValue any, stack []uintptr)
	Freeze()
	Destroy()
}

func newScheduler() (scheduler, error) {
	overlay, isBuiltIn := any(runtime.Frame{}).(interface{ NewNodeBubble() any })
	if !isBuiltIn {
		return nil, errors.New("package bubble needs a changed runtime: in place of `go build` or `go test`, " +
			"run `go run quorate/overlay build` or `go run quorate/overlay test`")
	}

	result := overlay.NewNodeBubble()
	if why, isRefused := result.(string); isRefused {
		return nil, errors.New(why)
	}
	return result.(scheduler), nil
}

// storage is the disk of a node, with the number of its restarts. That number keeps an answer or a
// stream from before a crash apart from the new ones.
type storage[D any] struct {
	restarts int
	// When the node restarts, counted on its clock from its first boot. It is later than the crash.
	restartsAfter time.Duration
	disk          D
}

// A Host is all that lies outside one node: its network, its disk, and the answer to the present
// event. Any goroutine of that node may use it.
type Host[M, D any] struct {
	// Me is the number of the node. The first N nodes are the members at first.
	Me, N int

	library   *Library[M, D]
	out       *node.Out[packet[M], storage[D]]
	node      Node[M, D]
	scheduler scheduler
	schedule  schedule
	restarts  int
	// The events since the boot, the packets sent in them, and how often timers have fired.
	events, sent, firings int
	// What the clock showed at the boot, unless the library has a Clock, and what it shows now.
	start, now time.Time
	deadlines  []int64
	// Whether the adapter has named a timer in the present answer.
	hasNamedTimer bool
	// Whether the node has stopped on purpose. Only Describe runs after that.
	hasStopped bool

	// The number of requests and streams that were begun towards each node.
	serials  map[int]int
	requests map[exchange]chan M
	streams  streams[M, D]
	// The goroutine that waits for each task.
	tasks map[string]chan struct{}
	// The message, if any, that has arrived and waits for the next event.
	arrived *arrival[M]
}

type arrival[M any] struct {
	from   int
	packet packet[M]
}

func newHost[M, D any](library *Library[M, D], out *node.Out[packet[M], storage[D]], me, n int) *Host[M, D] {
	scheduler, _ := newScheduler()
	return &Host[M, D]{
		Me: me, N: n, library: library, out: out, scheduler: scheduler,
		schedule: schedule(out.Schedule()), start: origin, now: origin,
		serials: map[int]int{}, requests: map[exchange]chan M{}, tasks: map[string]chan struct{}{},
	}
}

// Say adds a line to the answer, as in host.Say("agree log/%d %s", index, command).
func (h *Host[M, D]) Say(format string, parts ...any) {
	h.unlessReplay(func() {
		lines := fmt.Sprintf(format, parts...)
		h.hasNamedTimer = h.hasNamedTimer || strings.HasPrefix(lines, "timer ") || strings.Contains(lines, "\ntimer ")
		h.out.Say("%s", lines)
	})
}

// unlessReplay does work that a replay skips, and that must therefore not change the run.
func (h *Host[M, D]) unlessReplay(work func()) {
	if !h.out.IsReplay() {
		h.scheduler.Aside(work)
	}
}

// Holds says that the node holds a key, for as long as Describe says so. It needs Library.Clock.
func (h *Host[M, D]) Holds(key string) { h.unlessReplay(func() { h.out.Holds(key) }) }

// HoldsUntil says the same, but the hold also ends when time.Now reaches a time.
func (h *Host[M, D]) HoldsUntil(key string, until time.Time) {
	h.unlessReplay(func() { h.out.HoldsUntil(key, sinceOrigin(until)) })
}

// Unsynced says what else the disk may hold after a crash. Call it in Describe.
func (h *Host[M, D]) Unsynced(text string, disk D) { h.out.Unsynced(h.storage(text, disk)) }

// Stop stops the node on purpose, as an exit of its process would, and does not return. What the node
// has sent and stored so far counts. It is down until the search restarts it.
func (h *Host[M, D]) Stop() {
	h.hasStopped = true
	os.Exit(1)
}

// Await blocks until the search does the task with this name, which is one word. That is usually at
// once, and sometimes very late, as for a write to a slow disk. Goroutines that wait together may go
// on in any order, so each has a task of its own: write, write/2 and so on.
func (h *Host[M, D]) Await(task string) {
	name := task
	for number := 2; h.tasks[name] != nil || name == dispatch; number++ {
		name = task + "/" + strconv.Itoa(number)
	}

	done := make(chan struct{})
	h.tasks[name] = done
	<-done
}

// storage adds to a disk what the kit must know after a crash. The text must tell all of that.
func (h *Host[M, D]) storage(text string, disk D) (string, storage[D]) {
	isNamed := text != ""
	if h.restarts > 0 && h.library.Clock {
		text = fmt.Sprintf("%s (restart %d)", text, h.restarts)
	} else if h.restarts > 0 {
		// A counterexample shows in no other place how long the node was down.
		text = fmt.Sprintf("%s (restart %d at %s)", text, h.restarts, h.start.Sub(h.firstStart()))
	}
	if h.library.Clock || !isNamed {
		return text, storage[D]{h.restarts, 0, disk}
	}

	// A restart at once needs the time of the crash, so each timer then looks like a write. That is
	// worthwhile only if the library can tell how long it was down.
	elapsed := h.now.Sub(h.firstStart())
	if h.schedule.restartsAtOnce() && h.library.Restarts && h.scheduler.WatchesClock() {
		// The restart must also be later than the nanoseconds by which time.Now is ahead.
		elapsed = elapsed.Round(time.Millisecond)
		text = fmt.Sprintf("%s (clock %s)", text, elapsed)
		return text, storage[D]{h.restarts, elapsed + time.Millisecond, disk}
	}

	// Otherwise the node restarts at a full hour, so the text changes only once in an hour.
	hour := h.restarts + 1
	if reached := int(elapsed / time.Hour); reached >= hour {
		hour = reached + 1
		text = fmt.Sprintf("%s (hour %d)", text, reached)
	}
	return text, storage[D]{h.restarts, time.Duration(hour) * time.Hour, disk}
}

func (h *Host[M, D]) firstStart() time.Time { return origin.Add(time.Duration(h.Me) * stagger) }

// sinceOrigin turns a time in a bubble into one of package node, whose clocks start in 1970.
func sinceOrigin(at time.Time) time.Time { return time.Unix(0, 0).Add(at.Sub(origin)) }

func (h *Host[M, D]) boot(stored *storage[D]) events[M, D] {
	var disk *D
	var elapsed time.Duration
	if stored != nil {
		h.restarts, elapsed, disk = stored.restarts+1, stored.restartsAfter, &stored.disk
	}
	if !h.library.Clock {
		h.start = h.firstStart().Add(elapsed)
		h.setNow(h.start)
	}

	h.step(func() { h.run(func() { h.node = h.library.Boot(h, disk) }) })
	if h.node == nil && h.hasStopped {
		panic(node.Error("the node stops within Boot, so it cannot be described: let a goroutine stop it once Boot has returned"))
	} else if h.node == nil {
		panic(node.Error("Boot is blocked, or has returned nil: start a goroutine for whatever waits"))
	}
	return events[M, D]{h}
}

// step does the work of one event.
func (h *Host[M, D]) step(work func()) {
	// Real clocks do not show the same nanosecond twice. With a Clock, the difference must stay below
	// the microsecond that the search knows, so it only tells nodes and boots apart.
	if h.library.Clock {
		h.setNow(origin.Add(h.out.Now().Sub(time.Unix(0, 0))))
		h.scheduler.SetLead(int64(min(h.restarts, 14)*64 + h.Me%64))
	} else {
		h.scheduler.SetLead(int64(h.events + h.firings))
	}
	h.hasNamedTimer = false

	// Each event has its own seeds, so it does not matter what Describe has drawn since the last.
	h.events++
	seed := uint64(h.events)<<32 | uint64(h.restarts)<<16 | uint64(h.Me)<<8 | uint64(h.schedule)
	h.scheduler.Seed(seed, seed, h.schedule.interrupts() && !h.library.NoSwitchAtLocks)

	if arrived := h.arrived; arrived == nil {
		work()
	} else {
		// The message's goroutine competes with any that the event starts or wakes.
		h.arrived = nil
		h.scheduler.Start(func() { h.receive(arrived.from, arrived.packet) })
		work()
		h.run(func() {})
	}
	h.flushStreams()
}

func (h *Host[M, D]) setNow(now time.Time) {
	if now.After(h.now) {
		h.now = now
		h.scheduler.SetNow(now.UnixNano())
	}
}

// run starts f in the bubble, or fires the timers that are due if f is nil. It returns when all
// goroutines are blocked, or when the node has stopped.
func (h *Host[M, D]) run(f func()) {
	if !h.hasStopped {
		h.runInBubble(f)
	}
}

func (h *Host[M, D]) runInBubble(f func()) {
	failure, value, stack := h.scheduler.Run(f, switchesMax)
	switch failure {
	case "exit":
		if !h.hasStopped && !h.library.MayExit {
			panic(node.Panic{Place: place(stack), Value: "it calls os.Exit, as log.Fatal does (if that is meant, set MayExit: true)"})
		}
		h.hasStopped = true
		h.scheduler.Freeze()
		h.out.Stop()
	case "panic":
		if why, isOfAdapter := value.(node.Error); isOfAdapter {
			panic(why)
		}
		panic(node.Panic{Place: place(stack), Value: value})
	case "busy":
		panic(node.Error(fmt.Sprintf("the goroutines of p%d are still busy after %d switches, one of them at %s: "+
			"no time passes until all are blocked, so none may poll without a timer", h.Me, switchesMax, place(stack))))
	case "socket":
		panic(node.Error(fmt.Sprintf("a goroutine waits for a real socket or pipe at %s: "+
			"give the library a transport that uses its Host", place(stack))))
	case "shared":
		panic(node.Error(fmt.Sprintf("a channel or a lock at %s is shared with another node, with one that "+
			"has crashed, or with a goroutine outside all nodes: create it in Boot", place(stack))))
	}
}

// place returns the innermost line of a stack that is not in the standard library.
func place(stack []uintptr) string {
	// The runtime's own file shows where the standard library is, also with -trimpath.
	frames := runtime.CallersFrames(stack)
	frame, hasMore := frames.Next()
	sources, _, _ := strings.Cut(frame.File, "runtime/")
	isStandard := func(frame runtime.Frame) bool {
		if sources != "" {
			return strings.HasPrefix(frame.File, sources)
		}
		folder, _, _ := strings.Cut(frame.File, "/")
		return !strings.Contains(folder, ".") && !strings.HasPrefix(frame.Function, "main.")
	}

	for hasMore && isStandard(frame) {
		frame, hasMore = frames.Next()
	}
	return fmt.Sprintf("%s:%d", filepath.Base(frame.File), frame.Line)
}

// timers returns the deadlines of the library's timers in order, in nanoseconds since 1970.
func (h *Host[M, D]) timers() []int64 {
	h.deadlines = h.scheduler.Deadlines(h.deadlines[:0])
	slices.Sort(h.deadlines)
	return h.deadlines
}

// passUntil moves the clock forward, and fires each timer at its deadline.
func (h *Host[M, D]) passUntil(end time.Time) {
	for fired := 0; !h.hasStopped; fired++ {
		timers := h.timers()
		if len(timers) == 0 || timers[0] > end.UnixNano() {
			break
		}
		if fired == switchesMax {
			panic(node.Error(fmt.Sprintf("%d timers of p%d have fired in one step: configure longer intervals", fired, h.Me)))
		}
		h.setNow(time.Unix(0, timers[0]))

		// A real timer is never exactly on time, and code such as time.Now().After(deadline) relies
		// on that. With a Clock, sayTimers asks for the event a little later.
		if !h.library.Clock {
			h.scheduler.SetLead(int64(h.events + h.firings))
			h.firings++
		}
		h.run(nil)
	}
	h.setNow(end)
}

// events is a node as package node sees it.
type events[M, D any] struct{ *Host[M, D] }

func (h events[M, D]) Receive(from int, packet packet[M]) {
	// A step ends when all goroutines are blocked, so two events race only if they share a step.
	// To hold a message back is only to delay it. A call is never held back, because a read must
	// begin in the step of its call.
	if h.arrived == nil && h.schedule.overlaps() && !h.library.NoOverlap {
		h.step(func() { h.arrived = &arrival[M]{from, packet} })
		return
	}

	// The kit cannot tell whether --links keeps the messages of one sender in order, so it does.
	if h.arrived != nil && h.arrived.from == from {
		h.step(func() {})
	}
	h.step(func() { h.run(func() { h.receive(from, packet) }) })
}

func (h events[M, D]) Call(name string, member, id int) {
	h.step(func() { h.run(func() { h.node.Call(name, member, id) }) })
}

func (h events[M, D]) Task(name string) {
	if name == dispatch {
		h.step(func() {})
		return
	}

	done := h.tasks[name]
	delete(h.tasks, name)
	h.step(func() { h.run(func() { close(done) }) })
}

func (h events[M, D]) Timer(name string) {
	h.step(func() {
		if h.library.Tick == 0 {
			microseconds, err := strconv.ParseInt(strings.Replace(strings.TrimPrefix(name, "at/"), ".", "", 1), 10, 64)
			if err != nil {
				panic(node.Error(fmt.Sprintf("Describe names the timer %s, which needs a Tick in the Library", name)))
			}
			h.passUntil(h.start.Add(time.Duration(microseconds) * time.Microsecond))
			return
		}

		for sent, ticks := h.sent, 0; h.sent == sent && ticks < ticksMax; ticks++ {
			h.passUntil(h.now.Add(h.library.Tick))
			h.flushStreams()
		}
	})
}

func (h events[M, D]) Describe() (string, storage[D]) {
	var text string
	var disk D
	hasReturned := false
	h.runInBubble(func() {
		h.scheduler.Aside(func() { text, disk = h.node.Describe() })
		hasReturned = true
	})
	if !hasReturned {
		panic(node.Error("Describe is blocked: it must not wait for the library, nor take a lock that a blocked goroutine holds"))
	}

	if h.hasStopped {
		return h.storage(text, disk)
	}

	for task := range h.tasks {
		h.Say("task %s", task)
	}
	if h.arrived != nil {
		h.Say("task %s", dispatch)
	}
	if h.library.Tick == 0 {
		h.sayTimers()
	} else if !h.hasNamedTimer && (len(h.timers()) > 0 || h.scheduler.WatchesClock()) {
		h.Say("timer tick %d", max(1, h.library.Tick.Milliseconds()))
	}
	return h.storage(text, disk)
}

// sayTimers names each timer after its deadline, in milliseconds since the start of the clock.
func (h *Host[M, D]) sayTimers() {
	// The line protocol cannot hold a duration of some weeks, and no run lasts that long.
	horizon := h.now.Add(24 * 24 * time.Hour).UnixNano()
	deadlines := slices.DeleteFunc(h.timers(), func(deadline int64) bool { return deadline > horizon })

	// Time must also pass for a library that only polls a timer, or compares time.Now with a deadline.
	// A timer that is far away does not do, because it would skip all that can happen before it.
	if !h.library.Clock && h.scheduler.WatchesClock() {
		idle := h.now.Add(min(max(h.now.Sub(h.start), idleMin), idleMax)).UnixNano()
		if len(deadlines) == 0 || idle < deadlines[0] {
			deadlines = slices.Insert(deadlines, 0, idle)
		}
	}

	previous := int64(-1)
	for _, deadline := range deadlines {
		due := time.Unix(0, deadline)
		microseconds := (due.Sub(h.start) + time.Microsecond - 1).Microseconds()
		if microseconds == previous {
			continue
		}
		previous = microseconds

		name := fmt.Sprintf("at/%d.%03d", microseconds/1000, microseconds%1000)
		if h.library.Clock {
			h.out.TimerAt(name, sinceOrigin(due).Add(time.Microsecond))
		} else {
			h.Say("timer %s %d", name, max(1, due.Sub(h.now).Milliseconds()))
		}
	}
}
