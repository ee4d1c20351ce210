// The nodes of the test of package bubble: see ../../kits/goroutines.sh. The first argument names
// one of them. If a second one names a file, the node plays that.
package main

import (
	secure "crypto/rand"
	"fmt"
	"io"
	"maps"
	"math/rand"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate/bubble"
)

type host = bubble.Host[string, string]

// A member does nothing but what its fields say.
type member struct {
	receive  func(from int, message string) string
	call     func(name string, id int)
	describe func()
	disk     string
}

func (m *member) Receive(from int, message string) string { return m.receive(from, message) }
func (m *member) Call(name string, _, id int)             { m.call(name, id) }
func (m *member) Describe() (string, string) {
	if m.describe != nil {
		m.describe()
	}
	return "value " + m.disk, m.disk
}

// race lets p0 choose between two things that are ready at its boot. p1 claims that one of them
// always wins.
func race(h *host, kind, claim string) {
	first, second := make(chan string, 1), make(chan string, 1)
	winner := claim
	if h.Me == 0 && kind == "select" {
		first <- "first"
		second <- "second"
		select {
		case winner = <-first:
		case winner = <-second:
		}
	} else if h.Me == 0 {
		go func() { first <- "first" }()
		go func() { first <- "second" }()
		winner = <-first
	}
	h.Say("agree winner %s", winner)
}

// counter lets p0 hand out numbers to blocking requests. No number may go to two calls. Unless p0
// holds its lock during its slow write, two requests read the same number.
func counter(h *host, m *member, isLocked bool) {
	var lock sync.Mutex
	m.receive = func(_ int, request string) string {
		if isLocked {
			lock.Lock()
			defer lock.Unlock()
		}
		number := len(m.disk) + 1
		h.Await("write")
		m.disk = strings.Repeat("I", number)
		return fmt.Sprint(request, " ", number)
	}
	m.call = func(_ string, id int) {
		if answer, err := h.Request(0, fmt.Sprint(id), time.Second); err == nil {
			request, number, _ := strings.Cut(answer, " ")
			h.Say("agree number/%s %d\nagree call/%s %d", number, id, request, id)
		}
	}
}

// echo writes three parts to a stream in three steps, and must get them back in order.
func echo(h *host, m *member) {
	go func() {
		for stream := range h.Accepted() {
			go func(stream io.ReadWriteCloser) { io.Copy(stream, stream); stream.Close() }(stream)
		}
	}()
	m.call = func(_ string, id int) {
		stream := h.Dial((h.Me + 1) % h.N)
		defer stream.Close()
		stream.SetDeadline(time.Now().Add(time.Second))
		for _, part := range []string{"a", "b", fmt.Sprint(id)} {
			io.WriteString(stream, part)
			time.Sleep(time.Millisecond)
		}

		got := make([]byte, 2+len(fmt.Sprint(id)))
		if _, err := io.ReadFull(stream, got); err == nil {
			h.Say("agree echo/%d %s\nagree echo/%d ab%d", id, got, id, id)
		}
	}
}

// lease lets p0 grant a lock for a second. A client must count that second from its request.
func lease(h *host, m *member, countsFromGrant bool) {
	var until time.Time
	m.receive = func(int, string) string {
		if time.Now().Before(until) {
			return "no"
		}
		until = time.Now().Add(time.Second)
		return "yes"
	}
	m.call = func(string, int) {
		start := time.Now()
		if h.Me == 0 {
			return
		} else if answer, _ := h.Request(0, "lock", 2*time.Second); answer != "yes" {
			return
		} else if countsFromGrant {
			start = time.Now()
		}
		until = start.Add(time.Second)
	}
	m.describe = func() {
		if h.Me > 0 && !until.IsZero() {
			h.HoldsUntil("job", until)
		}
	}
}

// shared is made outside all bubbles.
var shared = make(chan bool)

var timers = sync.Pool{New: func() any { return time.NewTimer(time.Hour) }}

// chores has one call for each thing that the runtime must get right.
func chores(h *host, m *member) {
	var lock sync.Mutex
	calls := map[string]func(){
		"sleep": func() {
			time.AfterFunc(250*time.Millisecond, func() { h.Say("now after %s", time.Now().UTC().Format("05.000")) })
			time.AfterFunc(time.Second/10, func() { panic("it was stopped") }).Stop()
			time.Sleep(time.Hour)
			h.Say("now slept %s", time.Now().UTC().Format(time.DateTime))
		},
		"ask": func() {
			answer, err := h.Request(1, "ping", time.Second)
			h.Say("now answer %q %v", answer, err)
		},
		"pool": func() {
			timer := timers.Get().(*time.Timer)
			timer.Reset(0)
			h.Say("now pooled %d", (<-timer.C).Year())
			timers.Put(timer)
		},
		"chaos": func() { h.Say("now chaos %s", chaos()) },
		"wait": func() {
			defer fmt.Fprintln(os.Stderr, "a crash has run a deferred call")
			var group sync.WaitGroup
			group.Add(1)
			lock.Lock()
			go func() { lock.Lock() }()
			go func() { group.Wait() }()
			go func() { select {} }()
			<-shared
		},
		"count":  func() { h.Say("now goroutines %d", runtime.NumGoroutine()) },
		"wake":   func() { shared <- true },
		"block":  func() { m.describe = func() { select {} } },
		"panic":  func() { go func() { panic("in another goroutine") }() },
		"socket": func() { pipe, _, _ := os.Pipe(); pipe.Read(make([]byte, 1)) },
		"spin": func() {
			for {
				runtime.Gosched()
			}
		},
	}
	maps.Copy(calls, habits(h, m))
	m.call = func(name string, _ int) { calls[name]() }
	m.receive = func(int, string) string { return "pong" }
}

// chaos returns a text that depends on everything that Go leaves to chance.
func chaos() string {
	var text strings.Builder
	var lock sync.Mutex
	var group sync.WaitGroup
	for worker := 0; worker < 300; worker++ {
		group.Add(1)
		go func(worker int) {
			defer group.Done()
			lock.Lock()
			defer lock.Unlock()
			runtime.Gosched()
			if worker%100 == 0 {
				runtime.GC()
				os.ReadFile(os.DevNull)
			}
			fmt.Fprint(&text, worker, " ")
		}(worker)
	}
	group.Wait()

	numbers := map[string]int{}
	for key := 0; key < 100; key++ {
		numbers[fmt.Sprint(key)] = rand.Intn(10)
	}
	for key, number := range numbers {
		fmt.Fprint(&text, key, "=", number, " ")
	}
	secret := make([]byte, 4)
	secure.Read(secret)
	return fmt.Sprintf("%s%x", &text, secret)
}

func main() {
	rand.Seed(time.Now().UnixNano())
	name, variant, _ := strings.Cut(os.Args[1], "-")
	if name == "keeper" {
		keepers.Serve()
		return
	}

	library := bubble.Library[string, string]{
		Name: name, Links: "lossy", Clock: name == "lease" || name == "controller" || variant == "clock",
		Restarts:        name == "counter" || name == "epoch" || name == "registry" || variant == "restarts",
		MayExit:         variant == "exits",
		NoSwitchAtLocks: variant == "unswitched", NoOverlap: variant == "apart",
		Boot: func(h *host, disk *string) bubble.Node[string, string] {
			m := new(member)
			if disk != nil {
				m.disk = *disk
			}
			switch name {
			case "select", "goroutine":
				race(h, name, variant)
			case "sections":
				m.call = func(_ string, id int) { sections(h, id) }
			case "counter":
				counter(h, m, variant == "locked")
			case "handlers":
				handlers(h, m)
			case "epoch":
				epoch(h, m, variant == "stored")
			case "subscriber":
				subscriber(h, m)
			case "echo":
				echo(h, m)
			case "renewal":
				renewal(h, m)
			case "writes":
				m.call = func(_ string, id int) { h.Await("write"); h.Say("now written %d", id) }
			case "frames":
				frames(h, m)
			case "lease":
				lease(h, m, variant == "late")
			case "registry":
				registry(h, m)
			case "controller":
				controller(h, m, variant == "stops")
			case "prober":
				prober(h, m)
			default:
				chores(h, m)
			}
			return m
		},
	}
	if !slices.Contains([]string{"select", "goroutine", "registry", "controller", "prober"}, name) {
		library.Calls = []string{"go"}
	}
	if name == "counter" || name == "controller" || name == "prober" {
		library.Links = "lossy no-duplicates"
	} else if variant == "tcp" {
		library.Links = "tcp"
	} else if variant == "tick" {
		library.Tick = time.Second
	}

	if len(os.Args) == 2 {
		library.Serve()
	} else if played, err := library.Play(os.Args[2]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	} else {
		fmt.Println("played", played)
	}
}
