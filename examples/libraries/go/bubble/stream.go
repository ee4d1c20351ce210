package bubble

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"quorate/node"
)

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

// Dial opens a stream to a node, and returns at once. All that one step writes to the stream
// travels as one message, and the bytes arrive in order. If a message is lost, or the other node
// crashes, the stream stays silent until a deadline passes, as a broken connection does.
//
// The library's Links must reorder messages, because one connection may overtake another.
func (h *Host[M, D]) Dial(to int) net.Conn {
	if links := h.library.Links; links == "tcp" || strings.Contains(links, "fifo") {
		panic(node.Error(fmt.Sprintf(`with Links %q no connection could overtake another, as real ones do: `+
			`Dial needs "lossy no-duplicates" or "reliable", and each stream still keeps its bytes in order`, links)))
	}
	return h.openStream(streamKey{to, h.newExchange(to), fromDialler})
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
}

func (s segment) label(labelBytes func([]byte) string) string {
	label := "Open"
	if s.data != "" {
		label = labelBytes([]byte(s.data))
	} else if s.isLast {
		label = "Close"
	}

	if s.data != "" && s.isLast {
		label += " and close"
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
	sent        int
	isUnflushed bool
	isClosed    bool

	// The segments that have overtaken an earlier one, and the number of those that came in order.
	early    map[int]segment
	received int
	unread   []byte
	hasEnded bool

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
		s.unread, s.hasEnded = append(s.unread, next.data...), next.isLast
	}
	s.notify()

	if key.kind == fromAcceptor && isNew && s.received > 0 {
		h.accepted() <- s
	}
}

func (h *Host[M, D]) flushStreams() {
	for _, s := range h.streams.unflushed {
		h.send(s.key.peer, packet[M]{kind: s.key.kind, exchange: s.key.exchange, segment: segment{s.sent, string(s.written), s.isClosed}})
		s.written, s.isUnflushed = nil, false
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
			count := copy(into, s.unread)
			s.unread = s.unread[count:]
			return count, nil
		case s.hasEnded:
			return 0, io.EOF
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

// Write never blocks, as if the buffers of the connection had no limit.
func (s *stream[M, D]) Write(data []byte) (int, error) {
	if s.isClosed {
		return 0, net.ErrClosed
	} else if hasPassed(s.writeDeadline) {
		return 0, os.ErrDeadlineExceeded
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
	s.notify()

	// If the other end has closed, nobody is left to read the news.
	if !s.hasEnded {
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
