package nats

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestStrangersAreNoClientsOfAStream(t *testing.T) {
	for name, d := range map[string]message.NATSDelivery{"push": {Exact: true}, "group": {Exact: true, Queue: "q"}, "pull": {},
		"backup": {Exact: true, Backup: true}} {
		t.Run(name, func(t *testing.T) {
			d.Stream = "orders"
			d.Subject = "_INBOX.known"
			right := topicRule(kmsg.ACLOperationRead)
			l, publish := secured(t, right)
			withheld, delivered := func() bool { return l.Withholds(d) }, func() bool { return !l.Withholds(d) }
			guest, _ := client(t, l, "guest")
			alice, _ := client(t, l, "alice")
			must(guest.QueueSubscribeSync(d.Subject, d.Queue))
			wait.Until(t, 20*time.Second, "the guest alone gets nothing", withheld)
			own := must(alice.QueueSubscribeSync(d.Subject, d.Queue))
			wait.Until(t, 20*time.Second, "alice counts", delivered)
			if err := own.Unsubscribe(); err != nil {
				t.Fatal(err)
			}
			wait.Until(t, 20*time.Second, "alice has left", withheld)
			must(alice.QueueSubscribeSync(d.Subject, d.Queue))
			wait.Until(t, 20*time.Second, "alice is back", delivered)
			denial := *right
			denial.Permission = kmsg.ACLPermissionTypeDeny
			publish(&denial)
			wait.Until(t, 20*time.Second, "alice has lost her right", withheld)
		})
	}
}

func TestStrangersTakeNothingFromAQueueGroup(t *testing.T) {
	checkQueueGroupAvoidsGuest(t)
}

func TestMembersWithDeniedSubjectsTakeNothingFromAQueueGroup(t *testing.T) {
	right := topicRule(kmsg.ACLOperationRead)
	right.Principal = "User:guest"
	denial := *right
	denial.Name = "orders.1"
	denial.Permission = kmsg.ACLPermissionTypeDeny
	checkQueueGroupAvoidsGuest(t, right, &denial)
}

func checkQueueGroupAvoidsGuest(t *testing.T, rules ...*message.ACLRecord) {
	t.Helper()
	l, _ := secured(t, append(rules, topicRule(kmsg.ACLOperationRead))...)
	guest, _ := client(t, l, "guest")
	alice, _ := client(t, l, "alice")
	must(guest.QueueSubscribeSync("_INBOX.known.*", "q"))
	own := must(alice.QueueSubscribeSync("_INBOX.known.1", "q"))
	wait.Until(t, 20*time.Second, "both are known", func() bool {
		return len(l.bridge.subscribers.signaturesOf(own.Subject)) == 2 && l.HasSubscriber(own.Subject, "q")
	})
	var all []message.NATSMessage
	for i := range 50 {
		all = append(all, message.NATSMessage{Subject: own.Subject, Reply: "$JS.ACK.orders.c.1.1.1.1.0@orders.1", Data: []byte{byte(i)}})
	}
	l.bridge.publish(all, nil, false)
	for i := range all {
		if m := must(own.NextMsg(20 * time.Second)); m.Subject != "orders.1" || m.Data[0] != byte(i) {
			t.Fatalf("delivery %d is %+v", i, m)
		}
	}
}

// hourlyQuota has clients wait for an hour until it is closed.
type hourlyQuota chan struct{}

func (q hourlyQuota) Published(string, int) time.Duration {
	select {
	case _, open := <-q:
		if !open {
			return 0
		}
	default:
	}
	return time.Hour
}

func (hourlyQuota) Received(string, int) time.Duration { return 0 }
func (hourlyQuota) LimitsReceiving(string) bool        { return false }

func TestPausesEndWithTheirQuota(t *testing.T) {
	quota := make(hourlyQuota)
	l := openAlone(t, Options{Security: Security{Quotas: quota}}, nil)
	conn := must(nats.Connect("nats://" + l.Addr()))
	defer conn.Close()
	if err := conn.Publish("a", []byte("b")); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, 20*time.Second, "the client is paused", func() bool {
		return conn.FlushTimeout(50*time.Millisecond) != nil
	})
	close(quota)
	flush(t, conn)
}

func TestBatchesHaveTheirUserAsOwner(t *testing.T) {
	l, _ := secured(t, topicRule(kmsg.ACLOperationWrite))
	root, _ := client(t, l, "root")
	alice, _ := client(t, l, "alice")
	got := must(root.SubscribeSync("orders.*"))
	flush(t, root)
	ownerOf := func(from *nats.Conn, reply string, h nats.Header) string {
		if err := from.PublishMsg(&nats.Msg{Subject: "orders.1", Reply: reply, Header: h, Data: []byte("data")}); err != nil {
			t.Fatal(err)
		}
		m := must(got.NextMsg(20 * time.Second))
		if string(m.Data) != "data" || m.Reply != reply {
			t.Errorf("the message has become %+v", m)
		}
		return m.Header.Get("Troupe-Batch-Owner")
	}
	const fast = "_INBOX.a.id.10.fail.1.0.$FI"
	roots, hers := ownerOf(root, "", nats.Header{"Nats-Batch-Id": {"a"}}), ownerOf(alice, fast, nil)
	if roots == "" || hers == "" || roots == hers {
		t.Errorf("the owners are %q and %q", roots, hers)
	}
	if claimed := ownerOf(alice, "", nats.Header{"Nats-Batch-Id": {"a"}, "Troupe-Batch-Owner": {roots}}); claimed != hers {
		t.Errorf("alice passes for %q", claimed)
	}
	if plain := ownerOf(alice, "", nats.Header{"Color": {"red"}}); plain != "" {
		t.Errorf("a message outside of a batch has the owner %q", plain)
	}
}
