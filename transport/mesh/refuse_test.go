package mesh

import (
	"net"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/mesh/link"
	"github.com/troupe-broker/troupe/transport/testcert"
)

func TestInvalidFramesAreCountedAndDropped(t *testing.T) {
	a, b := pair(t)
	hello := link.Frame{Kind: link.Hello, Cluster: "pair", Node: 5, From: link.SessionID{Incarnation: message.TopicID{5}, Session: 1}}
	other, self, lane := hello, hello, hello
	other.Cluster = "another"
	self.Node = 2
	lane.Lane = message.Bulk
	damaged := link.AppendFrame(nil, &hello)
	damaged[70]++
	frames := [][]byte{
		[]byte("no frame"), damaged, link.AppendFrame(nil, &other), link.AppendFrame(nil, &self), link.AppendFrame(nil, &lane),
	}
	for _, frame := range frames {
		a.control.conn.Publish(subject("pair", 2), frame)
	}
	wait.Until(t, patience, "all are counted", func() bool { return b.Counts().Refused == uint64(len(frames)) })
	a.Send(repairFetch(a, b, 1))
	wait.Until(t, patience, "the link is still up", func() bool { return len(b.received()) == 1 })
	if b.Counts().Resets != 0 {
		t.Error("the link was reset")
	}
}

func TestAnUnknownMessageIsAnsweredWithDown(t *testing.T) {
	a, b := pair(t)
	unknown, err := encodeEnvelope(&stage.Envelope{From: message.BrokerAt(1), To: message.BrokerAt(2), Kind: stage.EnvelopeMessage, Request: 77})
	if err != nil {
		t.Fatal(err)
	}
	unknown.Body = []byte{0xff, 1, 2}
	a.peer(2).updateLink(func(k *link.Link) { k.Push(message.Control, unknown) })
	wait.Until(t, patience, "the sender gets an answer", func() bool { return len(a.received()) == 1 })
	want := stage.Envelope{From: message.BrokerAt(2), To: message.BrokerAt(1), Kind: stage.EnvelopeDown, Request: 77}
	if got := a.received()[0]; got != want || b.Counts().Resets != 0 || b.Counts().Refused != 1 {
		t.Fatalf("%+v, %+v", got, b.Counts())
	}
}

func TestEnvelopesRoundTrip(t *testing.T) {
	at := message.PartitionAt(3, message.PartitionID{Topic: message.TopicID{9}, Index: 4})
	for _, env := range []stage.Envelope{
		{From: at, To: message.ConnectionAt(1, 1<<40), Kind: stage.EnvelopeMessage, Request: 1 << 60, Message: &message.ReplicaFetch{LogEnd: 5}},
		{From: message.CoordinatorAt(1, at.Partition), To: message.CoordinatorAt(3, at.Partition), Kind: stage.EnvelopeMessage, Request: 1, Message: &message.WriteTxnMarker{ProducerID: 8}},
		{From: message.BrokerAt(1), To: at, Kind: stage.EnvelopeAnswer, Message: &message.ReplicaFetched{Batches: []byte{1, 2}}},
		{From: at, To: at, Kind: stage.EnvelopeDown, Request: 6},
		{From: at, To: at, Kind: stage.EnvelopeWatch}, {From: at, To: at, Kind: stage.EnvelopeTerminated},
	} {
		b, err := encodeEnvelope(&env)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := decodeEnvelope(append(b.Head[link.SizePrefix:], b.Body...)); err != nil || !reflect.DeepEqual(got, env) {
			t.Errorf("%+v came back as %+v, %v", env, got, err)
		}
	}
}

func FuzzEnvelope(f *testing.F) {
	b, _ := encodeEnvelope(&stage.Envelope{From: message.BrokerAt(1), To: message.BrokerAt(2), Kind: stage.EnvelopeMessage, Message: &message.ReplicaFetch{}})
	f.Add(b.Head[link.SizePrefix:])
	f.Fuzz(func(t *testing.T, b []byte) {
		if env, known, err := decodeEnvelope(b); err == nil && (!known || (env.Message == nil) != (env.Kind > stage.EnvelopeAnswer)) {
			t.Fatalf("%x is read as %+v", b, env)
		}
	})
}

func TestOpenRefusesInvalidOptions(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for sentence, spoil := range map[string]func(*Options){
		"needs a secret":          func(o *Options) { o.Secret = "" },
		"letters, digits":         func(o *Options) { o.Cluster = "a.b" },
		"write HOST:PORT":         func(o *Options) { o.Listen = "nowhere" },
		"another process listens": func(o *Options) { o.Listen = taken.Addr().String() },
		"bulk listener":           func(o *Options) { o.Bulk.Listen = taken.Addr().String() },
		"of another node's":       func(o *Options) { o.Join = []string{"host"} },
		"is negative":             func(o *Options) { o.Node = -1 },
	} {
		o := options("c", 1)
		o.Incarnation[0] = 1
		o.Receive = func(stage.Envelope) {}
		o.PeerDown = func(message.NodeID) {}
		spoil(&o)
		if m, err := Open(o); err == nil || !strings.Contains(err.Error(), sentence) {
			t.Errorf("%q is not in: %v", sentence, err)
			if m != nil {
				m.Close()
			}
		}
	}
}

func TestTLSAuthenticatesBothEnds(t *testing.T) {
	config := testcert.New(t)
	oa := options("tls", 1)
	oa.TLS = config
	a := open(t, oa)
	ob := options("tls", 2, a.Addr())
	ob.TLS = config
	b := open(t, ob)
	plain := open(t, options("tls", 3, a.Addr()))
	linked(t, a, b)
	a.Send(fetched(a, b, 1, 3<<20))
	wait.Until(t, patience, "records arrive", func() bool { return len(b.received()) == 1 })
	if got := plain.Peers(); len(got) != 0 {
		t.Errorf("a node without TLS is connected to %v", got)
	}
}

// Nodes whose certificates, keys and authorities are renewed keep their links, and admit nodes with
// the new ones.
func TestReloadTLSAppliesToNewConnections(t *testing.T) {
	before, after := testcert.New(t), testcert.New(t)
	oa, log := listening("renewed", 1)
	oa.TLS = before
	a := open(t, oa)
	ob := options("renewed", 2, a.Addr())
	ob.TLS = before
	b := open(t, ob)
	linked(t, a, b)
	for _, w := range []*testNode{a, b} {
		if err := w.ReloadTLS(after); err != nil {
			t.Fatal(err)
		}
	}
	oc := options("renewed", 3, a.Addr(), b.Addr())
	oc.TLS = after
	c := open(t, oc)
	linked(t, a, b, c)
	a.Send(fetched(a, c, 1, 1<<20))
	c.Send(fetched(c, b, 1, 1<<20))
	wait.Until(t, patience, "records go over new streams", func() bool {
		return len(c.received()) == 1 && len(b.received()) == 1
	})
	if n := a.Counts().Resets + b.Counts().Resets; n != 0 || strings.Contains(log.String(), "WARN") {
		t.Errorf("%d resets: %s", n, log)
	}
	od := options("renewed", 4, a.Addr())
	od.TLS = before
	d := open(t, od)
	wait.Until(t, patience, "a node with the old ones is refused", func() bool {
		return strings.Contains(log.String(), "TLS route handshake error")
	})
	if len(d.Peers()) != 0 {
		t.Error("it is connected")
	}
}
