package main

import (
	"encoding/gob"
	"fmt"
	"hash/maphash"
	"io"
	"log"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"time"

	"quorate/node"
)

// These belong to the process, and so to all nodes.
var (
	globalLock    sync.Mutex
	globalReaders sync.RWMutex
	globalSlots   = make(chan bool, 1)
	logger        = log.New(os.Stdout, "", 0)
	cacheOnce     sync.Once
)

type ask int
type grant int

// habits has one call for each thing that libraries commonly do with the runtime and the process.
func habits(h *host, m *member) map[string]func() {
	var lock sync.RWMutex
	var poller *time.Timer
	buffers := sync.Pool{New: func() any { return new(int) }}

	return map[string]func(){
		"hold":   func() { globalLock.Lock() },
		"try":    func() { globalLock.TryLock() },
		"read":   func() { globalReaders.RLock() },
		"write":  func() { globalReaders.Lock() },
		"slot":   func() { globalSlots <- true },
		"queue":  func() { lock.RLock(); go lock.Lock(); runtime.Gosched(); go lock.RLock(); go lock.Lock() },
		"unlock": func() { new(sync.Mutex).Unlock() },
		"exit":   func() { log.New(io.Discard, "", 0).Fatal("broken") },
		"log":    func() { logger.Print("done with it") },
		"thread": func() { runtime.LockOSThread(); go runtime.LockOSThread() },
		"signal": func() { signal.Notify(make(chan os.Signal, 1), os.Interrupt); signal.Reset() },
		"finalize": func() {
			done := make(chan bool)
			runtime.SetFinalizer(new([64]byte), func(*[64]byte) { close(done) })
			runtime.GC()
			runtime.GC()
		},
		"reuse": func() {
			uses := buffers.Get().(*int)
			*uses++
			h.Say("now uses %d", *uses)
			buffers.Put(uses)
			runtime.GC()
			runtime.GC()
		},
		"maps": func() {
			set, firsts, order := map[int]bool{0: true, 1: true, 2: true}, map[int]bool{}, ""
			// A replay skips the formatting of a line, and the cache is filled only once.
			h.Say("now set %v", set)
			cacheOnce.Do(func() { node.Text(set) })
			for len(order) < 100 {
				for key := range set {
					firsts[key], order = true, order+fmt.Sprint(key)
					break
				}
			}
			m.disk = order
			h.Say("now firsts %d\nnow seeds differ %t", len(firsts), maphash.MakeSeed() != maphash.MakeSeed())
		},
		"order": func() { h.Say("now order %s", m.disk) },
		"time":  func() { h.Say("now time %s", time.Now().UTC().Format("15:04:05.000000000")) },
		"nap":   func() { time.Sleep(150 * time.Minute) },
		"late": func() {
			for i := 0; i < 2; i++ {
				deadline := time.Now().Add(time.Millisecond)
				time.Sleep(time.Millisecond)
				h.Say("now late %t", time.Now().After(deadline))
			}
		},
		"poll": func() {
			if poller == nil {
				poller = time.NewTimer(3 * time.Second)
			}
			select {
			case <-poller.C:
				h.Say("now expired yes")
			default:
			}
		},
		"types": func() { h.Say("now %s, %s, %s", node.Text(ask(1)), node.Text(1), node.Text([]any{ask(1), grant(1)})) },
		"gob":   func() { gob.NewEncoder(h.Dial(1)).Encode(struct{ Number int }{1}) },
	}
}

// sections lets two goroutines each take a number, by a get and a set that are locked one by one.
func sections(h *host, id int) {
	var lock sync.Mutex
	last := 0
	get := func() int { lock.Lock(); defer lock.Unlock(); return last }
	set := func(number int) { lock.Lock(); defer lock.Unlock(); last = number }
	for _, worker := range []string{"a", "b"} {
		go func(worker string) {
			number := get() + 1
			set(number)
			h.Say("agree number/%d/%d %s", id, number, worker)
		}(worker)
	}
}

// A keeper has a disk whose text leaves out its owner. Each call spoils the text or the disk.
type keeper struct {
	out  *node.Out[int, map[string]int]
	text string
	disk map[string]int
}

func (k *keeper) Receive(int, int)                   {}
func (k *keeper) Timer(string)                       {}
func (k *keeper) Task(string)                        {}
func (k *keeper) Describe() (string, map[string]int) { return k.text, k.disk }
func (k *keeper) Call(name string, _, id int) {
	switch name {
	case "alias":
		k.text, k.disk["id"] = "changed", id
	case "omit":
		k.disk = map[string]int{"id": id}
	case "empty":
		k.text = ""
	}
}

var keepers = node.Library[int, map[string]int]{
	Restarts: true,
	Boot: func(out *node.Out[int, map[string]int], me, _ int, disk *map[string]int) node.Node[int, map[string]int] {
		if disk != nil {
			out.Say("now owner %d", (*disk)["owner"])
		}
		return &keeper{out, "first", map[string]int{"owner": me}}
	},
}
