package node

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// leafDomain is the JetStream domain of the broker's streams for clients of leaf nodes.
const leafDomain = "troupe"

// startLeafNode starts a NATS server that connects to the first address that answers as a leaf
// node, and connects a client to it.
func startLeafNode(t *testing.T, o server.Options, addresses ...string) (*nats.Conn, jetstream.JetStream) {
	t.Helper()
	o.Host = "127.0.0.1"
	o.Port = server.RANDOM_PORT
	o.NoSigs = true
	remote := &server.RemoteLeafOpts{NoRandomize: true}
	for _, a := range addresses {
		remote.URLs = append(remote.URLs, &url.URL{Scheme: "nats-leaf", Host: a})
	}
	o.LeafNode = server.LeafNodeOpts{ReconnectInterval: 50 * time.Millisecond, Remotes: []*server.RemoteLeafOpts{remote}}
	s := must[*server.Server](t)(server.NewServer(&o))
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	for end := time.Now().Add(10 * time.Second); !s.GlobalAccount().SubscriptionInterest("$JS." + leafDomain + ".API.INFO"); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the leaf node is not connected to %s", addresses)
		}
	}
	conn := must[*nats.Conn](t)(nats.Connect(s.ClientURL()))
	t.Cleanup(conn.Close)
	return conn, must[jetstream.JetStream](t)(jetstream.NewWithDomain(conn, leafDomain))
}

// Clients of a leaf node use streams and buckets like the broker's own clients, and both exchange
// messages. The leaf node can have JetStream, too.
func TestLeafNode(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	data := t.TempDir()
	setting := "nats.leaf.listener=" + must[[]string](t)(freeport.Find(1))[0]
	_, address, _ := strings.Cut(setting, "=")
	n, near, nearJS := startNATS(t, data, setting)
	far, farJS := startLeafNode(t, server.Options{JetStream: true, StoreDir: t.TempDir()}, address)

	s := must[jetstream.Stream](t)(farJS.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}}))
	for i, js := range []jetstream.JetStream{farJS, nearJS} {
		if ack := must[*jetstream.PubAck](t)(js.Publish(ctx, "orders.a", nil)); ack.Sequence != uint64(i+1) {
			t.Errorf("message %d has sequence %d", i+1, ack.Sequence)
		}
	}
	consumer := must[jetstream.Consumer](t)(s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy}))
	next := func(want uint64) {
		t.Helper()
		m := must[jetstream.Msg](t)(consumer.Next(jetstream.FetchMaxWait(10 * time.Second)))
		if place := must[*jetstream.MsgMetadata](t)(m.Metadata()); place.Sequence.Stream != want || m.Subject() != "orders.a" {
			t.Errorf("the consumer gets message %d of %s, want %d", place.Sequence.Stream, m.Subject(), want)
		}
		if err := m.DoubleAck(ctx); err != nil {
			t.Error(err)
		}
	}
	next(1)

	farBucket := must[jetstream.KeyValue](t)(farJS.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "users"}))
	nearBucket := must[jetstream.KeyValue](t)(nearJS.KeyValue(ctx, "users"))
	watcher := must[jetstream.KeyWatcher](t)(farBucket.Watch(ctx, "*"))
	if e := <-watcher.Updates(); e != nil {
		t.Errorf("an empty bucket has %v", e)
	}
	must[uint64](t)(nearBucket.PutString(ctx, "anna", "1"))
	if e := <-watcher.Updates(); e.Key() != "anna" || string(e.Value()) != "1" {
		t.Errorf("the watcher gets %v", e)
	}
	must[uint64](t)(farBucket.PutString(ctx, "anna", "2"))
	if e := must[jetstream.KeyValueEntry](t)(nearBucket.Get(ctx, "anna")); string(e.Value()) != "2" {
		t.Errorf("the bucket has %v", e)
	}

	for _, way := range [][2]*nats.Conn{{near, far}, {far, near}} {
		sub := must[*nats.Subscription](t)(way[0].Subscribe("greet", func(m *nats.Msg) { _ = m.Respond(m.Data) }))
		for {
			m, err := way[1].Request("greet", []byte("hello"), time.Second)
			if err == nil && string(m.Data) == "hello" {
				break
			}
			if err != nats.ErrNoResponders { // the subscription arrives a moment later
				t.Fatalf("the answer is %v: %v", m, err)
			}
		}
		if err := sub.Unsubscribe(); err != nil {
			t.Error(err)
		}
	}

	near.Close()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n, near, _ = startNATS(t, data, setting)
	defer n.Close()
	defer near.Close()
	ack, err := farJS.Publish(ctx, "orders.a", nil, jetstream.WithRetryAttempts(1000), jetstream.WithRetryWait(10*time.Millisecond))
	if err != nil || ack.Sequence != 3 {
		t.Fatalf("after a restart of the broker, the acknowledgement is %+v: %v", ack, err)
	}
	next(2)
	next(3)
}

// A stream of a leaf node that has one of the broker's as its source notices that this was created
// again, and copies the new one from its start.
func TestALeafNodeCopiesARecreatedStream(t *testing.T) {
	long.Skip(t)
	ctx, address := t.Context(), must[[]string](t)(freeport.Find(1))[0]
	n, near, nearJS := startNATS(t, t.TempDir(), "nats.leaf.listener="+address)
	defer n.Close()
	defer near.Close()
	far, _ := startLeafNode(t, server.Options{JetStream: true, StoreDir: t.TempDir()}, address)
	create := func(messages int) {
		must[jetstream.Stream](t)(nearJS.CreateStream(ctx, jetstream.StreamConfig{Name: "orders"}))
		for range messages {
			must[*jetstream.PubAck](t)(nearJS.Publish(ctx, "orders", nil))
		}
	}
	create(3)
	copied := must[jetstream.Stream](t)(must[jetstream.JetStream](t)(jetstream.New(far)).CreateStream(ctx,
		jetstream.StreamConfig{Name: "copy", Sources: []*jetstream.StreamSource{{Name: "orders", Domain: leafDomain}}}))
	has := func(messages uint64) func() bool {
		return func() bool { return must[*jetstream.StreamInfo](t)(copied.Info(ctx)).State.Msgs == messages }
	}
	wait.Until(t, time.Minute, "the first stream is copied", has(3))
	if err := nearJS.DeleteStream(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	create(2)
	wait.Until(t, time.Minute, "the second stream is copied", has(5))
}

// A leaf node goes on at another node of the cluster if its own one stops. Its clients receive
// nothing of what the nodes send to each other.
func TestLeafNodeOfCluster(t *testing.T) {
	long.Skip(t)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	r := newTrio(t)
	addresses := must[[]string](t)(freeport.Find(3))
	settings := founding(r)
	for i, a := range addresses {
		settings[i+1] = append([]string{"nats.listener=127.0.0.1:0", "nats.leaf.listener=" + a}, settings[i+1]...)
	}
	nodes, failed := r.start(settings)
	defer r.stop(nodes)
	for i, err := range failed {
		if err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
	}
	conn, js := startLeafNode(t, server.Options{}, addresses...)
	all := must[*nats.Subscription](t)(conn.SubscribeSync(">"))
	must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders"}, Replicas: 3}))
	must[*jetstream.PubAck](t)(js.Publish(ctx, "orders", nil))
	for seen := 0; ; seen++ {
		m, err := all.NextMsg(500 * time.Millisecond) // several heartbeats between the nodes
		if err != nil {
			if seen == 0 {
				t.Error("the client does not even see its own requests")
			}
			break
		}
		if m.Subject != "orders" && !strings.HasPrefix(m.Subject, "$JS.") && !strings.HasPrefix(m.Subject, "_INBOX.") {
			t.Errorf("a client of a leaf node receives %d bytes of %q", len(m.Data), m.Subject)
		}
	}

	if err := errors.Join(all.Unsubscribe(), nodes[1].Close()); err != nil {
		t.Fatal(err)
	}
	delete(nodes, 1)
	ack, err := js.Publish(ctx, "orders", nil, jetstream.WithRetryAttempts(1000), jetstream.WithRetryWait(10*time.Millisecond))
	if err != nil || ack.Sequence != 2 {
		t.Errorf("at the other node, the acknowledgement is %+v: %v", ack, err)
	}
}
