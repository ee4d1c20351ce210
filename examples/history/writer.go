// Tests a small store with five clients, and prints the history. --stale breaks the store.
package main

import (
	"encoding/json"
	"errors"
	"log"
	"math/rand"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const clients = 5

var leader, copied atomic.Value
var stale = len(os.Args) > 1 && os.Args[1] == "--stale"

// The system under test. Replace this with a request to your own system.
func ask(f string, value any) (any, error) {
	time.Sleep(time.Duration(rand.Intn(1000)) * time.Microsecond)
	if f == "write" {
		leader.Store(value)
		if value.(int)%10 == 2 { // The copy is behind.
			copied.Store(value)
		}
	} else if stale {
		value = copied.Load()
	} else {
		value = leader.Load()
	}
	if rand.Intn(50) == 0 {
		return nil, os.ErrDeadlineExceeded // The answer is lost.
	}
	return value, nil
}

// A logger serialises lines from concurrent goroutines.
var lines = log.New(os.Stdout, "", 0)

func event(process int, kind, f string, value any) {
	line, _ := json.Marshal(map[string]any{
		"process": process, "type": kind, "f": f, "key": "x", "value": value})
	lines.Print(string(line))
}

func client(process int) {
	for number := 0; number < 100; number++ {
		f, value := "read", any(nil)
		if rand.Intn(2) == 0 {
			f, value = "write", 1000*process+number
		}
		event(process, "invoke", f, value)
		answer, err := ask(f, value)
		if err == nil {
			event(process, "ok", f, answer)
		} else if errors.Is(err, syscall.ECONNREFUSED) { // It certainly did not happen.
			event(process, "fail", f, value)
		} else { // A timeout, for example: it may have happened, or may still happen.
			event(process, "info", f, value)
			process += clients // The client goes on under a new number.
		}
	}
}

func main() {
	var all sync.WaitGroup
	for process := 0; process < clients; process++ {
		all.Add(1)
		go func(process int) {
			defer all.Done()
			client(process)
		}(process)
	}
	all.Wait()
}
