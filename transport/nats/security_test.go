package nats

import (
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// secured opens a listener with access control. publish changes the metadata.
func secured(t *testing.T, rules ...*message.ACLRecord) (l *Listener, publish func(...message.MetadataRecord)) {
	t.Helper()
	return securedWith(t, Options{}, rules...)
}

func securedWith(t *testing.T, o Options, rules ...*message.ACLRecord) (l *Listener, publish func(...message.MetadataRecord)) {
	t.Helper()
	st := stage.NewReal(stage.Options{Node: 1})
	var img atomic.Pointer[image.Image]
	img.Store(image.Empty())
	type changed struct{}
	st.Spawn(message.BrokerAt(1), func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) { c.Publish(img.Load()) })
	})
	publish = func(records ...message.MetadataRecord) {
		next, _, err := img.Load().Apply(img.Load().Index+1, records...)
		if err != nil {
			t.Fatal(err)
		}
		img.Store(next)
		st.Send(message.BrokerAt(1), &changed{})
		for st.Published(message.BrokerAt(1)) != any(next) {
			time.Sleep(time.Millisecond)
		}
	}
	subjects := "orders.>"
	id := message.TopicID{1}
	publish(&message.TopicRecord{Name: "orders", ID: id}, &message.PartitionRecord{Partition: message.PartitionID{Topic: id}},
		&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "orders"}, Key: "nats.subjects", Value: &subjects})
	for _, r := range rules {
		publish(r)
	}
	policy := access.NewPolicy(setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl", "super.users": "User:root"})})
	o.Node = 1
	o.Listen = "127.0.0.1:0"
	o.Security.Login = func(_, password string, from netip.Addr) bool { return password == "secret" && from.IsLoopback() }
	o.Security.Policy = policy
	l, err := New(o, st)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		st.Close()
	})
	return l, publish
}

// topicRule allows alice an operation on the topic orders.
func topicRule(op kmsg.ACLOperation) *message.ACLRecord {
	return &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "orders", Principal: "User:alice", Host: "*",
		Operation: op, Permission: kmsg.ACLPermissionTypeAllow}}
}

// client is a connection that collects the server's errors.
func client(t *testing.T, l *Listener, user string, options ...nats.Option) (*nats.Conn, chan error) {
	t.Helper()
	problems := make(chan error, 100)
	options = append(options, nats.UserInfo(user, "secret"), nats.ReconnectWait(10*time.Millisecond),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { problems <- err }))
	conn, err := nats.Connect("nats://"+l.Addr(), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn, problems
}

func TestClientsMustLogIn(t *testing.T) {
	l, _ := secured(t)
	for _, options := range [][]nats.Option{nil, {nats.UserInfo("alice", "wrong")}, {nats.Token("secret")}} {
		if conn, err := nats.Connect("nats://"+l.Addr(), options...); err == nil {
			conn.Close()
			t.Errorf("a client without the right password was let in")
		}
	}
	client(t, l, "alice")
}

func TestClientsHaveTheRightsOfTheirUser(t *testing.T) {
	l, publish := secured(t, topicRule(kmsg.ACLOperationRead))
	root, _ := client(t, l, "root")
	again := make(chan struct{}, 10)
	alice, problems := client(t, l, "alice", nats.ReconnectHandler(func(*nats.Conn) { again <- struct{}{} }))
	got := make(chan *nats.Msg, 10)
	if _, err := alice.ChanSubscribe("orders.*", got); err != nil {
		t.Fatal(err)
	}
	if err := alice.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := root.Publish("orders.1", nil); err != nil {
		t.Fatal(err)
	}
	await(t, got)
	if err := alice.Publish("orders.2", nil); err != nil {
		t.Fatal(err)
	}
	await(t, problems)

	publish(topicRule(kmsg.ACLOperationWrite))
	for granted := false; !granted; { // without a new connection
		if err := alice.Publish("orders.3", nil); err != nil {
			t.Fatal(err)
		}
		select {
		case m := <-got:
			granted = m.Subject == "orders.3"
		case <-problems:
		}
	}
	if len(again) > 0 {
		t.Error("a new right has ended the connection")
	}

	revoked := topicRule(kmsg.ACLOperationRead)
	revoked.Gone = true
	publish(revoked)
	await(t, again)
	await(t, problems) // the subscription is refused now
}

func await[T any](t *testing.T, from chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(20 * time.Second):
		t.Fatal("nothing has arrived")
	}
	return v
}

// TestResponsesDoNotReachStreams checks that a client cannot write to a stream by having a response
// sent there.
func TestResponsesDoNotReachStreams(t *testing.T) {
	l, _ := secured(t)
	root, _ := client(t, l, "root")
	got := make(chan *nats.Msg, 10)
	if _, err := root.ChanSubscribe(">", got); err != nil {
		t.Fatal(err)
	}
	if err := root.Flush(); err != nil {
		t.Fatal(err)
	}
	l.bridge.publish([]message.NATSMessage{{Subject: "orders.forged"}, {Subject: "$JS.API.STREAM.PURGE.orders"}, {Subject: "inbox.1"}}, nil, false)
	l.bridge.publish([]message.NATSMessage{{Subject: "orders.republished"}}, nil, true)
	if first, second := await(t, got), await(t, got); first.Subject != "inbox.1" || second.Subject != "orders.republished" {
		t.Errorf("%s and %s have arrived", first.Subject, second.Subject)
	}
}

// TestResponsesGrantNoRights checks that a client cannot write to a stream because somebody
// has asked for a response there, and cannot ask for one there itself.
func TestResponsesGrantNoRights(t *testing.T) {
	l, _ := secured(t, topicRule(kmsg.ACLOperationRead), topicRule(kmsg.ACLOperationWrite))
	root, rootProblems := client(t, l, "root")
	alice, problems := client(t, l, "alice")
	got := make(chan *nats.Msg, 10)
	if _, err := alice.ChanSubscribe("orders.*", got); err != nil {
		t.Fatal(err)
	}
	if err := alice.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, reply := range []string{"secret.1", "$JS.API.STREAM.PURGE.secret"} {
		if err := alice.PublishRequest("orders.refused", reply, nil); err != nil {
			t.Fatal(err)
		}
		if err := await(t, problems); !errors.Is(err, nats.ErrPermissionViolation) {
			t.Errorf("a request with the reply %s: %v", reply, err)
		}
		if err := root.PublishRequest("orders.1", reply, nil); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(reply, jetStreamPrefix) { // nobody may ask for a response there
			if err := await(t, rootProblems); !errors.Is(err, nats.ErrPermissionViolation) {
				t.Errorf("a super user's request with the reply %s: %v", reply, err)
			}
			continue
		}
		if err := await(t, got).Respond(nil); err != nil {
			t.Fatal(err)
		}
		await(t, problems)
	}

	answer := make(chan *nats.Msg, 1)
	go func() {
		m, err := root.Request("orders.2", nil, 20*time.Second)
		if err != nil {
			t.Error(err)
		}
		answer <- m
	}()
	if err := await(t, got).Respond([]byte("yes")); err != nil {
		t.Fatal(err)
	}
	if m := await(t, answer); m == nil || string(m.Data) != "yes" {
		t.Errorf("the answer is %v", m)
	}
}
