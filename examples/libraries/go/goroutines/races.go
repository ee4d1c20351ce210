package main

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"
)

// handlers lets p0 give a number to each message, by a get and a set that are locked one by one.
// It starts no goroutine, so only two messages can race.
func handlers(h *host, m *member) {
	var lock sync.Mutex
	last := 0
	get := func() int { lock.Lock(); defer lock.Unlock(); return last }
	set := func(number int) { lock.Lock(); defer lock.Unlock(); last = number }

	m.receive = func(_ int, call string) string {
		number := get() + 1
		set(number)
		h.Say("agree number/%d %s", number, call)
		return ""
	}
	m.call = func(_ string, id int) { h.Send(0, fmt.Sprint(id)) }
}

// renewal stops a timer when a message arrives. The timer may have fired, and not yet have run.
func renewal(h *host, m *member) {
	isRenewed := false
	expiry := time.AfterFunc(time.Second, func() { h.Say("now expired renewed=%t", isRenewed) })

	m.receive = func(int, string) string {
		expiry.Stop()
		isRenewed = true
		return ""
	}
	m.call = func(string, int) { h.Send(0, "renew") }
}

// epoch makes ids from a counter and the second of the boot. They repeat after a quick restart,
// unless the node stores its epoch.
func epoch(h *host, m *member, isStored bool) {
	second, count := int(time.Now().Unix()), 0
	if isStored {
		previous, _ := strconv.Atoi(m.disk)
		second = max(second, previous+1)
		m.disk = fmt.Sprint(second)
	}

	m.call = func(_ string, id int) {
		count++
		h.Say("agree id/%d/%d/%d %d", h.Me, second, count, id)
	}
}

// frames takes what one Read returns for a whole message.
func frames(h *host, m *member) {
	go func() {
		for stream := range h.Accepted() {
			buffer := make([]byte, 100)
			if count, err := stream.Read(buffer); err == nil {
				h.Say("agree frame %s\nagree frame whole", buffer[:count])
			}
		}
	}()
	m.call = func(string, int) { io.WriteString(h.Dial(0), "whole") }
}

// subscriber lets the other nodes follow the value of p0. They set no deadline, but forget the
// value and dial again when their connection fails.
func subscriber(h *host, m *member) {
	value := "none"
	m.describe = func() { h.Say("now value %s", value) }
	m.call = func(string, int) {}

	if h.Me == 0 {
		value = "published"
		go func() {
			for stream := range h.Accepted() {
				fmt.Fprintln(stream, value)
			}
		}()
		return
	}

	go func() {
		for {
			stream := h.Dial(0)
			for lines := bufio.NewScanner(stream); lines.Scan(); {
				value = lines.Text()
			}
			value = "none"
			stream.Close()
		}
	}()
}
