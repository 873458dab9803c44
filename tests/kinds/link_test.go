//go:build integration

package kinds

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// link is the way from other regions to a cluster. It has a relay for each node.
type link struct {
	// roundTrip is a time.Duration.
	roundTrip atomic.Int64
	// A stalled link delivers later, and a broken one ends its connections.
	isStalled, isBroken atomic.Bool
}

// relay returns an address that leads to target until the test ends.
func (l *link) relay(t *testing.T, target string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			go l.forward(client, server)
			go l.forward(server, client)
		}
	}()
	return listener.Addr().String()
}

// forward copies one direction of a connection, with a delay of half the round trip.
func (l *link) forward(from, to net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 256)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 16<<10); ; {
			n, err := from.Read(buffer)
			if err != nil || l.isBroken.Load() {
				return
			}
			packets <- packet{bytes.Clone(buffer[:n]), time.Now().Add(time.Duration(l.roundTrip.Load() / 2))}
		}
	}()
	defer to.Close()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		for l.isStalled.Load() {
			time.Sleep(pace)
		}
		if _, err := to.Write(p.data); err != nil {
			from.Close()
		}
	}
}
