// Package gossip is what the adapters for memberlist and for serf share: a transport for
// memberlist, and labels for its messages.
package gossip

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-msgpack/codec"
	"github.com/hashicorp/memberlist"

	"quorate/bubble"
	"quorate/node"
)

// A Transport sends datagrams as messages, and opens streams. The disk is the node's own data.
type Transport struct {
	host    *bubble.Host[string, string]
	packets chan *memberlist.Packet
}

// Configure returns a transport, and a configuration with short intervals that uses it.
func Configure(host *bubble.Host[string, string]) (*Transport, *memberlist.Config) {
	transport := &Transport{host, make(chan *memberlist.Packet)}
	config := memberlist.DefaultLocalConfig()
	config.Name, config.Transport, config.Logger = fmt.Sprint("p", host.Me), transport, log.New(io.Discard, "", 0)
	config.EnableCompression, config.DisableTcpPings, config.GossipInterval = false, true, 500*time.Millisecond
	config.PushPullInterval, config.GossipToTheDeadTime = 5*time.Second, 5*time.Second
	return transport, config
}

// KeepJoining joins the nodes that are not alive every five seconds, as the users of both libraries
// must: neither retries a first join, and memberlist forgets a node that is dead.
func (t *Transport) KeepJoining(alive func() []string, join func(address string)) {
	for ; ; time.Sleep(5 * time.Second) {
		for other := 0; other < t.host.N; other++ {
			if !slices.Contains(alive(), fmt.Sprint("p", other)) {
				go join(bubble.Address(other).String())
			}
		}
	}
}

func (t *Transport) Receive(from int, datagram string) string {
	t.packets <- &memberlist.Packet{Buf: []byte(datagram), From: net.UDPAddrFromAddrPort(bubble.Address(from)), Timestamp: time.Now()}
	return ""
}

func (t *Transport) WriteTo(datagram []byte, address string) (time.Time, error) {
	to, err := bubble.NodeAt(address)
	if err == nil {
		t.host.Send(to, string(datagram))
	}
	return time.Now(), err
}

func (t *Transport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	to, err := bubble.NodeAt(address)
	if err != nil {
		return nil, err
	}
	return t.host.DialTimeout(to, timeout)
}

func (t *Transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	address := bubble.Address(t.host.Me)
	return address.Addr().AsSlice(), int(address.Port()), nil
}

func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *Transport) StreamCh() <-chan net.Conn           { return t.host.Accepted() }
func (t *Transport) Shutdown() error                     { return nil }

// The kinds of memberlist's messages, by their first byte.
var kinds = strings.Fields("Ping IndirectPing Ack Suspect Alive Dead PushPull Compound User Compressed Encrypted Nack Checked Error")

// labels has those that were made before, because decoding is slow.
var labels = map[string]string{}

// Label spells out a message of memberlist.
func Label(message string) string {
	if _, isKnown := labels[message]; !isKnown {
		labels[message] = decode(message)
	}
	return labels[message]
}

// LabelBytes does so for a stream, into which memberlist writes a whole message at a time.
func LabelBytes(data []byte) string { return Label(string(data)) }

func decode(message string) string {
	switch kind := kinds[message[0]]; kind {
	case "Checked":
		return Label(message[5:]) + " crc"
	case "Compound":
		// The number of parts is followed by their sizes, of two bytes each.
		var parts []string
		count := int(message[1])
		sizes, rest := message[2:], message[2+2*count:]
		for i := 0; i < count; i++ {
			size := int(sizes[2*i])<<8 | int(sizes[2*i+1])
			parts, rest = append(parts, Label(rest[:size])), rest[size:]
		}
		return strings.Join(parts, " + ") + ";"
	case "PushPull":
		// Serf encodes maps in any order, so equal values may differ in their bytes.
		return fmt.Sprintf("%s%s %08x", kind, values([]byte(message[1:])), crc32.ChecksumIEEE([]byte(message)))
	default:
		return kind + values([]byte(message[1:]))
	}
}

// values spells out a sequence in MessagePack. It omits the fields that follow from a node's name.
func values(data []byte) (text string) {
	for decoder := codec.NewDecoder(bytes.NewReader(data), new(codec.MsgpackHandle)); ; {
		var value any
		if decoder.Decode(&value) != nil {
			return text
		}

		if fields, isMap := value.(map[any]any); isMap {
			for _, name := range strings.Fields("Addr Port SourceAddr SourcePort Target Vsn") {
				delete(fields, name)
			}
			// Serf's metadata is a byte 255, and then its tags.
			if meta, _ := fields["Meta"].([]byte); len(meta) > 0 && meta[0] == 255 {
				fields["Meta"] = strings.TrimSpace(values(meta[1:]))
			}
		}
		text += " " + strings.ReplaceAll(node.Text(value), `"`, "")
	}
}
