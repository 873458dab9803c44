package mesh

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

func TestAStreamWithoutTheTokenIsClosed(t *testing.T) {
	a, b := pair(t)
	right := b.bulk.endpoint.encode()[:len(bulkEndpoint{}.token)]
	for _, first := range []string{handshakeMagic + string(make([]byte, len(right))), "TRPB\x02" + string(right), "GET / HTTP/1.1\r\nHost: a\r\n\r\n"} {
		before := b.Counts().Refused
		conn := dialBulkWith(t, b, first)
		if n, err := io.Copy(io.Discard, conn); n != 0 || err != nil && !strings.Contains(err.Error(), "reset by peer") {
			t.Errorf("%q is answered with %d bytes, %v", first, n, err)
		}
		wait.Until(t, patience, "it is counted", func() bool { return b.Counts().Refused == before+1 })
	}
	a.Send(fetched(a, b, 1, 100))
	wait.Until(t, patience, "the link is still up", func() bool { return len(b.received()) == 1 })
	if b.Counts().Resets != 0 {
		t.Error("the link was reset")
	}
}

func TestAnInvalidFrameClosesItsStream(t *testing.T) {
	a, b := pair(t)
	hello := link.Frame{Kind: link.Hello, Lane: message.Bulk, Cluster: "pair", Node: 5, From: link.SessionID{Incarnation: message.TopicID{5}, Session: 1}}
	other, self, lane, large := hello, hello, hello, hello
	other.Cluster = "another"
	self.Node = 2
	lane.Lane = message.Control
	large.Payload = make([]byte, b.o.Limits.FrameBytes[message.Bulk]+defaultLimits.FrameBytes[message.Bulk]+link.HeaderMax)
	damaged := link.AppendFrame(nil, &hello)
	damaged[70]++
	for i, frame := range [][]byte{make([]byte, link.HeaderMin), damaged, link.AppendFrame(nil, &other), link.AppendFrame(nil, &self),
		link.AppendFrame(nil, &lane), link.AppendFrame(nil, &large)} {
		before := b.Counts().Refused
		conn := dialBulkWith(t, b, handshakeMagic+string(b.bulk.endpoint.token[:])+string(frame))
		_, _ = io.Copy(io.Discard, conn) // it is closed, or reset because not all was read
		if b.Counts().Refused != before+1 {
			t.Errorf("frame %d is accepted", i)
		}
	}
	if a.downs()+b.downs() != 0 {
		t.Error("the link of others was reset")
	}
}

func dialBulkWith(t *testing.T, b *testNode, with string) net.Conn {
	conn, err := net.Dial("tcp", b.BulkAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(15 * time.Second))
	go conn.Write([]byte(with)) // which fails where the other end closes before it has read all
	return conn
}

func TestAnUnreachableBulkListenerIsLogged(t *testing.T) {
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody.Close()
	oa, log := listening("walled", 1)
	a := open(t, oa)
	ob := options("walled", 2, a.Addr())
	ob.Bulk.Advertise = nobody.Addr().String()
	open(t, ob)
	wait.Until(t, patience, "it is logged", func() bool {
		return strings.Contains(log.String(), "open it to this node (cluster.bulk.listen)") && strings.Contains(log.String(), "address="+ob.Bulk.Advertise)
	})
	if got := a.Peers(); len(got) != 0 {
		t.Errorf("connected to %v without a bulk lane", got)
	}
}

func TestTheEndOfAStreamResetsTheLink(t *testing.T) {
	a, b := pair(t)
	a.Send(fetched(a, b, 1, 100))
	wait.Until(t, patience, "the message has arrived", func() bool { return len(b.received()) == 1 })
	b.bulk.mu.Lock()
	for conn := range b.bulk.conns {
		conn.Close()
	}
	b.bulk.mu.Unlock()
	wait.Until(t, patience, "both get PeerDown", func() bool { return a.downs() > 0 && b.downs() > 0 })
	linked(t, a, b)
	a.Send(fetched(a, b, 2, 100))
	wait.Until(t, patience, "the next session's message arrives", func() bool { return len(b.received()) == 2 })
}

func TestBulkEndpointsRoundTrip(t *testing.T) {
	d := bulkEndpoint{token: [16]byte{1, 2}, address: "[::1]:7000"}
	if got, ok := decodeBulkEndpoint(d.encode()); !ok || got != d {
		t.Errorf("%+v, %v", got, ok)
	}
	for _, b := range [][]byte{nil, d.token[:], append(d.token[:], "host"...)} {
		if got, ok := decodeBulkEndpoint(b); ok {
			t.Errorf("%q is read as %+v", b, got)
		}
	}
}

func TestBulkListenerAddresses(t *testing.T) {
	for _, c := range []struct {
		listen, advertise string
		bulk              BulkOptions
		address, refused  string
	}{
		{"127.0.0.1:1", "", BulkOptions{}, "127.0.0.1:", ""},
		{"127.0.0.1:1", "example:6222", BulkOptions{}, "example:", ""},
		{"0.0.0.0:1", "example:6222", BulkOptions{Advertise: "other:7000"}, "other:7000", ""},
		{"127.0.0.1:1", "", BulkOptions{Listen: "127.0.0.2:0"}, "127.0.0.2:", ""},
		{"0.0.0.0:1", "", BulkOptions{}, "", "is every address of this machine: set Advertise"},
		{"127.0.0.1:1", "", BulkOptions{Listen: "nowhere"}, "", "bulk listener nowhere: "},
	} {
		l, d, err := listenBulk(&Options{Listen: c.listen, Advertise: c.advertise, Bulk: c.bulk})
		if l != nil {
			l.Close()
		}
		if c.refused == "" && (err != nil || !strings.HasPrefix(d.address, c.address)) || c.refused != "" && (err == nil || !strings.Contains(err.Error(), c.refused)) {
			t.Errorf("%+v: %+v, %v", c, d, err)
		}
	}
}

// FuzzStream checks that any stream is read to its end, in one piece or in many, without side
// effects.
func FuzzStream(f *testing.F) {
	o := options("fuzz", 2)
	o.Incarnation[0] = 2
	o.Receive = func(stage.Envelope) {}
	o.PeerDown = func(message.NodeID) {}
	m, err := Open(o)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { m.Close() })
	hello := link.Frame{Kind: link.Hello, Lane: message.Bulk, Cluster: "fuzz", Node: 5, From: link.SessionID{Incarnation: message.TopicID{5}, Session: 1}}
	data := hello
	data.Kind = link.Data
	data.Sequence = 1
	data.Payload = []byte{0, 0, 0, 1, 0}
	f.Add(slices.Concat(link.AppendFrame(nil, &hello), link.AppendFrame(nil, &data)))
	f.Add([]byte("TRP1"))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, r := range []io.Reader{bytes.NewReader(b), iotest.OneByteReader(bytes.NewReader(b))} {
			in := &bulkReceiver{mesh: m, reader: bufio.NewReaderSize(r, receiveBufferBytes)}
			if in.readFrames() == nil {
				t.Fatal("it does not end")
			}
		}
	})
}
