package bubble

import (
	"fmt"
	"os"
	"time"

	"quorate/node"
)

// A packet is what travels between two nodes.
type packet[M any] struct {
	kind     kind
	exchange exchange
	message  M
	segment  segment
}

type kind int

const (
	plain kind = iota
	request
	answer
	// A part of a stream, from the node that has dialled or from the one that has accepted.
	fromDialler
	fromAcceptor
)

// An exchange names a request or a stream among all that one node has begun towards another.
type exchange struct{ to, restarts, serial int }

func (e exchange) String() string {
	if e.restarts == 0 {
		return fmt.Sprint("#", e.serial)
	}
	return fmt.Sprintf("#%d.%d", e.restarts, e.serial)
}

func (h *Host[M, D]) newExchange(to int) exchange {
	h.serials[to]++
	return exchange{to, h.restarts, h.serials[to]}
}

// Send sends a message that needs no answer.
func (h *Host[M, D]) Send(to int, message M) { h.send(to, packet[M]{kind: plain, message: message}) }

// Request sends a message, and blocks until the result of the other node's Receive comes back. If
// the timeout passes first on this node's clock, it returns os.ErrDeadlineExceeded, and the other
// node may or may not get the message.
func (h *Host[M, D]) Request(to int, message M, timeout time.Duration) (M, error) {
	exchange, answers := h.newExchange(to), make(chan M, 1)
	h.requests[exchange] = answers
	defer delete(h.requests, exchange)
	h.send(to, packet[M]{kind: request, exchange: exchange, message: message})

	// This timer is never polled, so it is no sign that the library watches the clock.
	var expired <-chan time.Time
	h.scheduler.Aside(func() { expired = time.After(timeout) })

	select {
	case answer := <-answers:
		return answer, nil
	case <-expired:
		var none M
		return none, os.ErrDeadlineExceeded
	}
}

func (h *Host[M, D]) send(to int, packet packet[M]) {
	h.sent++
	h.unlessReplay(func() { h.out.Send(to, h.label(packet), packet) })
}

func (h *Host[M, D]) label(packet packet[M]) (label string) {
	switch packet.kind {
	case plain:
		label = h.library.Label(packet.message)
	case request:
		label = h.library.Label(packet.message) + " " + packet.exchange.String()
	case answer:
		label = h.library.Label(packet.message) + " re " + packet.exchange.String()
	case fromDialler:
		label = packet.segment.label(h.labelBytes) + " stream " + packet.exchange.String()
	case fromAcceptor:
		label = packet.segment.label(h.labelBytes) + " re stream " + packet.exchange.String()
	}
	return label
}

func (h *Host[M, D]) labelBytes(data []byte) string {
	if h.library.LabelBytes != nil {
		return h.library.LabelBytes(data)
	}
	if h.scheduler.HasNumberedType() {
		panic(node.Error("encoding/gob numbers its types as it meets them, so the bytes of a stream depend on earlier runs: " +
			"in a func init, encode one value of each type that is sent (for net/rpc, also rpc.Request, rpc.Response and struct{})"))
	}
	return "Bytes " + node.Text(data)
}

// receive runs in a goroutine of its own.
func (h *Host[M, D]) receive(from int, got packet[M]) {
	switch got.kind {
	case plain:
		h.node.Receive(from, got.message)
	case request:
		h.send(from, packet[M]{kind: answer, exchange: got.exchange, message: h.node.Receive(from, got.message)})
	case answer:
		// An answer is dropped if it comes late, twice, or after a restart.
		if answers := h.requests[got.exchange]; answers != nil {
			delete(h.requests, got.exchange)
			answers <- got.message
		}
	case fromDialler, fromAcceptor:
		h.receiveSegment(from, got)
	}
}
