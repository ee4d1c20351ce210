package bubble

import (
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"

	"quorate/node"
)

// keepAlive is the time between two probes of a stream, as for a connection from package net.
const keepAlive = 15 * time.Second

// Address returns the address of a node, for a library that wants one: 10.0.0.1:7000 for p0.
func Address(node int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(node + 1)}), 7000)
}

// NodeAt returns the node that has an address, such as 0 for "10.0.0.1:7000".
func NodeAt(address string) (int, error) {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return 0, err
	}
	node := int(parsed.Addr().As16()[15]) - 1
	if node < 0 || parsed.Addr().Unmap() != Address(node).Addr() {
		return 0, fmt.Errorf("no node has the address %s", address)
	}
	return node, nil
}

// Dial opens a stream to a node, and returns at once, as a client does that connects lazily. All that
// one step writes to the stream travels as one message, and the bytes arrive in order. If a message is
// lost, or the other node crashes, the stream is silent, and fails with ECONNRESET once a probe has
// gone unanswered.
//
// The library's Links must reorder messages, because one connection may overtake another.
func (h *Host[M, D]) Dial(to int) net.Conn {
	if links := h.library.Links; links == "tcp" || strings.Contains(links, "fifo") {
		panic(node.Error(fmt.Sprintf(`with Links %q no connection could overtake another, as real ones do: `+
			`Dial needs "lossy no-duplicates" or "reliable", and each stream still keeps its bytes in order`, links)))
	}
	if h.library.Links == "lossy" && h.library.Restarts {
		panic(node.Error(`with Links "lossy" a node that restarts could accept a connection ` +
			`twice, which TCP prevents: Dial needs "lossy no-duplicates" or "reliable"`))
	}
	return h.openStream(streamKey{to, h.newExchange(to), fromDialler})
}

// DialTimeout opens a stream as Dial does, but returns only when the other node has answered, as
// net.DialTimeout does. It fails if that node is down or a message is lost: when the timeout has passed,
// or, if that is zero or longer, when the stream breaks.
func (h *Host[M, D]) DialTimeout(to int, timeout time.Duration) (net.Conn, error) {
	s := h.Dial(to).(*stream[M, D])
	s.signals.isConnect = true

	// This timer is never polled, so it is no sign that the library watches the clock.
	var expired <-chan time.Time
	if timeout != 0 {
		h.scheduler.Aside(func() { expired = time.After(timeout) })
	}

	for hasExpired := false; s.received == 0 && !s.isBroken && !hasExpired; {
		select {
		case <-s.changed:
		case <-expired:
			hasExpired = true
		}
	}
	if s.received == 0 {
		s.Close()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: s.RemoteAddr(), Err: os.ErrDeadlineExceeded}
	}
	return s, nil
}

// Accepted returns the channel of the streams that other nodes have dialled. A stream arrives with
// its first message.
func (h *Host[M, D]) Accepted() <-chan net.Conn { return h.accepted() }

// streams holds the ends of streams at one node.
type streams[M, D any] struct {
	// A closed stream stays, so that a duplicate of its first message opens no other.
	known    map[streamKey]*stream[M, D]
	accepted chan net.Conn
	// The streams that have something to send at the end of the present step.
	unflushed []*stream[M, D]
}

type streamKey struct {
	peer     int
	exchange exchange
	// The kind of the packets that this end sends.
	kind kind
}

// A segment is what one step has written to a stream.
type segment struct {
	number int
	data   string
	isLast bool
	signals
}

// The signals of a segment test the stream. They keep their place among the bytes, so a probe gets
// its echo only if nothing was lost in either direction. The first segment of DialTimeout gets one too.
type signals struct{ isConnect, isProbe, isEcho bool }

func (s segment) label(labelBytes func([]byte) string) string {
	label := "Open"
	if s.data != "" {
		label = labelBytes([]byte(s.data))
	} else if s.isLast {
		label = "Close"
	} else if s.isConnect {
		label = "Connect"
	} else if s.signals != (signals{}) {
		label = "KeepAlive"
	}

	if s.data != "" && s.isLast {
		label += " and close"
	}
	if s.isProbe {
		label += " probe"
	}
	if s.isEcho {
		label += " echo"
	}
	if s.number > 0 {
		label += fmt.Sprint(" part ", s.number+1)
	}
	return label
}

// A stream is one end of a connection.
type stream[M, D any] struct {
	host *Host[M, D]
	key  streamKey

	// What the present step has written, and the number of segments that were sent before.
	written     []byte
	signals     signals
	sent        int
	isUnflushed bool
	isClosed    bool

	// The segments that have overtaken an earlier one, and the number of those that came in order.
	early    map[int]segment
	received int
	unread   []byte
	hasEnded bool

	// The timer for the next probe, and whether the last one still lacks its echo.
	prober     *time.Timer
	awaitsEcho bool
	isBroken   bool

	readDeadline, writeDeadline time.Time
	// It is closed and replaced whenever a blocked Read must look again.
	changed chan struct{}
}

func (h *Host[M, D]) accepted() chan net.Conn {
	if h.streams.accepted == nil {
		h.streams.accepted = make(chan net.Conn)
	}
	return h.streams.accepted
}

func (h *Host[M, D]) openStream(key streamKey) *stream[M, D] {
	if h.streams.known == nil {
		h.streams.known = map[streamKey]*stream[M, D]{}
	}
	s := &stream[M, D]{host: h, key: key, early: map[int]segment{}, changed: make(chan struct{})}
	h.streams.known[key] = s
	s.prober = time.AfterFunc(keepAlive, s.probe)

	// The other node must learn of the stream, even if that node is the one to speak first.
	if key.kind == fromDialler {
		s.flushLater()
	}
	return s
}

func (h *Host[M, D]) receiveSegment(from int, got packet[M]) {
	key := streamKey{from, got.exchange, fromDialler}
	if got.kind == fromDialler {
		key.kind = fromAcceptor
	}
	s := h.streams.known[key]
	if s == nil && key.kind == fromDialler {
		// The stream was dialled before a restart.
		return
	} else if s == nil {
		s = h.openStream(key)
	}

	isNew := s.received == 0
	s.early[got.segment.number] = got.segment
	for next, isThere := s.early[s.received]; isThere; next, isThere = s.early[s.received] {
		delete(s.early, s.received)
		s.received++
		s.take(next)
	}
	s.notify()

	if key.kind == fromAcceptor && isNew && s.received > 0 {
		h.accepted() <- s
	}
}

// take handles the segment that is next in order.
func (s *stream[M, D]) take(next segment) {
	if s.isClosed || s.isBroken {
		return
	}

	s.unread, s.hasEnded = append(s.unread, next.data...), next.isLast
	if next.isEcho {
		s.awaitsEcho = false
	}
	if (next.isProbe || next.isConnect) && !s.hasEnded {
		s.signals.isEcho = true
		s.flushLater()
	}
}

// probe tests the stream, or breaks it if the last test has failed. Real connections deliver or
// fail, so a library that waits without a deadline must not be left waiting for ever.
func (s *stream[M, D]) probe() {
	// The timer may have fired just before Close stopped it.
	if s.isClosed {
		return
	}
	if s.awaitsEcho {
		s.isBroken = true
		s.notify()
		return
	}

	s.awaitsEcho, s.signals.isProbe = true, true
	s.flushLater()
	s.prober.Reset(keepAlive)
}

func (h *Host[M, D]) flushStreams() {
	for _, s := range h.streams.unflushed {
		next := segment{s.sent, string(s.written), s.isClosed, s.signals}
		h.send(s.key.peer, packet[M]{kind: s.key.kind, exchange: s.key.exchange, segment: next})
		s.written, s.signals, s.isUnflushed = nil, signals{}, false
		s.sent++
	}
	h.streams.unflushed = nil
}

func (s *stream[M, D]) flushLater() {
	if !s.isUnflushed {
		s.isUnflushed = true
		s.host.streams.unflushed = append(s.host.streams.unflushed, s)
	}
}

func (s *stream[M, D]) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

func (s *stream[M, D]) Read(into []byte) (int, error) {
	for {
		switch {
		case s.isClosed:
			return 0, net.ErrClosed
		case hasPassed(s.readDeadline):
			return 0, os.ErrDeadlineExceeded
		case len(s.unread) > 0 || len(into) == 0:
			count := copy(into, s.unread[:s.readable(len(into))])
			s.unread = s.unread[count:]
			return count, nil
		case s.hasEnded:
			return 0, io.EOF
		case s.isBroken:
			return 0, s.reset("read")
		}

		var timeout <-chan time.Time
		if !s.readDeadline.IsZero() {
			timeout = time.After(time.Until(s.readDeadline))
		}
		select {
		case <-s.changed:
		case <-timeout:
		}
	}
}

// readable returns how many bytes a Read gets. A connection keeps no borders between writes, so in
// some schedules that may be only a part of what has arrived.
func (s *stream[M, D]) readable(room int) int {
	count := min(room, len(s.unread))
	if count > 1 && s.host.schedule.interrupts() && rand.Intn(2) == 0 {
		return 1 + rand.Intn(count-1)
	}
	return count
}

func (s *stream[M, D]) reset(operation string) error {
	return &net.OpError{Op: operation, Net: "tcp", Addr: s.RemoteAddr(), Err: syscall.ECONNRESET}
}

// Write never blocks, as if the buffers of the connection had no limit.
func (s *stream[M, D]) Write(data []byte) (int, error) {
	if s.isClosed {
		return 0, net.ErrClosed
	} else if hasPassed(s.writeDeadline) {
		return 0, os.ErrDeadlineExceeded
	} else if s.isBroken {
		return 0, s.reset("write")
	}

	if len(data) > 0 {
		s.written = append(s.written, data...)
		s.flushLater()
	}
	return len(data), nil
}

func (s *stream[M, D]) Close() error {
	if s.isClosed {
		return net.ErrClosed
	}
	s.isClosed = true
	s.prober.Stop()
	s.notify()

	// If the other end has closed, nobody is left to read the news. The end of a broken stream is
	// no orderly one, so the other node must not see it as such.
	if !s.hasEnded && !s.isBroken {
		s.flushLater()
	}
	return nil
}

func (s *stream[M, D]) SetDeadline(deadline time.Time) error {
	s.writeDeadline = deadline
	return s.SetReadDeadline(deadline)
}

func (s *stream[M, D]) SetReadDeadline(deadline time.Time) error {
	s.readDeadline = deadline
	s.notify()
	return nil
}

func (s *stream[M, D]) SetWriteDeadline(deadline time.Time) error {
	s.writeDeadline = deadline
	return nil
}

func (s *stream[M, D]) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(Address(s.host.Me)) }
func (s *stream[M, D]) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(Address(s.key.peer)) }
