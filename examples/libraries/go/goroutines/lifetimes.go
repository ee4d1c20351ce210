//go:build go1.25

// The nodes of this file test what happens when a node ends, or when another one has.

package main

import (
	"fmt"
	"log"
	"reflect"
	"runtime"
	"sync"
	"time"
	"weak"
)

// instances lists what each node has ever waited on, as a registry of metrics would.
var instances struct {
	sync.Mutex
	channels   []chan string
	conditions []*sync.Cond
	// A value that stays alive for as long as a waiter of a channel does. A stale waiter corrupts the
	// heap only now and then, but shows here each time.
	parcel weak.Pointer[string]
}

// registry is right. But a global variable keeps its channel alive after a crash, and with it the
// goroutines that were waiting there. The garbage collector once followed them into freed stacks.
func registry(h *host, m *member) {
	// The garbage collector looks into a channel only if that has a buffer with pointers.
	inbox, outbox, changed := make(chan string, 1), make(chan string, 1), sync.NewCond(new(sync.Mutex))
	instances.Lock()
	instances.channels = append(instances.channels, inbox, outbox)
	instances.conditions = append(instances.conditions, changed)
	instances.Unlock()

	for worker := 0; worker < 8; worker++ {
		go func() {
			for sender := range inbox {
				h.Say("agree sender/%s p%s", sender, sender)
			}
		}()
	}
	go func() {
		changed.L.Lock()
		changed.Wait()
		h.Say("now signalled p%d", h.Me)
	}()
	go func() {
		for range time.Tick(time.Second) {
			h.Send((h.Me+1)%h.N, fmt.Sprint(h.Me))
		}
	}()

	m.receive = func(_ int, sender string) string { inbox <- sender; return "" }
	m.call = func(name string, _ int) {
		switch name {
		case "offer":
			// With reflection the waiter points at the parcel itself, and not at a copy on the stack.
			parcel := new(string)
			instances.parcel = weak.Make(parcel)
			outbox <- "filler"
			reflect.ValueOf(outbox).Send(reflect.ValueOf(parcel).Elem())
		case "collect":
			runtime.GC()
			h.Say("now waiter %t", instances.parcel.Value() != nil)
		case "broadcast":
			for _, condition := range instances.conditions {
				condition.Broadcast()
			}
		}
	}
}

// controller lets p0 grant a lease of 30 s. A client that has lost it exits, as those of Kubernetes do.
func controller(h *host, m *member, usesStop bool) {
	const length = 30 * time.Second
	var owner int
	var expiry, until time.Time
	m.receive = func(from int, _ string) string {
		if owner != from && time.Now().Before(expiry) {
			return "no"
		}
		owner, expiry = from, time.Now().Add(length)
		return "yes"
	}
	m.describe = func() {
		if !until.IsZero() {
			h.HoldsUntil("job", until)
		}
	}

	go func() {
		for ; h.Me > 0; time.Sleep(length / 3) {
			start := time.Now()
			if answer, _ := h.Request(0, "take", length); answer == "yes" {
				until = start.Add(length)
			} else if !until.IsZero() && usesStop {
				h.Stop()
			} else if !until.IsZero() {
				log.Fatal("the lease is lost")
			}
		}
	}()
}

// prober takes a node for alive if it accepts a connection, as a health check over TCP does.
func prober(h *host, m *member) {
	isAlive := make([]bool, h.N)
	go func() {
		for connection := range h.Accepted() {
			connection.Close()
		}
	}()

	for other := range isAlive {
		isAlive[other] = other == h.Me
		go func(other int) {
			for ; other != h.Me; time.Sleep(time.Second) {
				connection, err := h.DialTimeout(other, time.Second)
				if isAlive[other] = err == nil; err == nil {
					connection.Close()
				}
			}
		}(other)
	}

	m.describe = func() {
		names := ""
		for node := range isAlive {
			if isAlive[node] {
				names += fmt.Sprint(" p", node)
			}
		}
		h.Say("now alive%s", names)
	}
}
