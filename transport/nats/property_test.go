package nats

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// layouts are the subjects that each topic can have. Those of different topics do not overlap. No
// rule's name is one of these subjects, which would deny more than the topic's rules.
var layouts = map[string][]string{
	"orders":   {"shop.*", "shop.1"},
	"order":    {"shop.*.card", "shop.*.>"},
	"salaries": {"hr.salaries", "hr.salaries,hr.*.old"},
	"a.b":      {"hr.news", "$KV.b.>"},
}

var (
	probes  = []string{"shop.1", "shop.2", "shop.1.card", "shop.1.a.b", "hr.salaries", "hr.news", "hr.x.old", "$KV.b.key"}
	filters = []string{">", "*.*", "*.>", "*.*.*", "shop.>", "shop.*", "shop.1", "shop.*.card", "hr.>", "hr.*", "hr.salaries", "$KV.>",
		"_INBOX.>", "_INBOX.*", "_INBOX.known"}
)

// rightsWorld is a listener whose rules and streams change while alice is connected.
type rightsWorld struct {
	listener    *Listener
	publish     func(...message.MetadataRecord)
	root, alice *nats.Conn
	// stored is what root receives, and received what alice does.
	stored, received chan *nats.Msg
	// filters are those of alice's subscriptions that were accepted and have no queue group.
	filters []string
}

// TestClientsGetWhatAccessAllows checks with a real server that a client reads and writes a topic
// exactly if package access allows it, with any subscriptions and after any changes.
func TestClientsGetWhatAccessAllows(t *testing.T) {
	w := &rightsWorld{stored: make(chan *nats.Msg, 1000)}
	w.listener, w.publish = secured(t)
	for i, topic := range []string{"order", "salaries", "a.b"} {
		w.publish(&message.TopicRecord{Name: topic, ID: message.TopicID{2, byte(i)}})
	}
	w.root, _ = client(t, w.listener, "root", nats.NoEcho())
	must(w.root.ChanSubscribe(">", w.stored))
	rapid.Check(t, func(t *rapid.T) {
		for rule := range w.listener.metadata.image().ACLs() {
			w.publish(&message.ACLRecord{ACL: *rule, Gone: true})
		}
		for topic := range layouts {
			w.setSubjects(topic, layouts[topic][0])
		}
		w.connect()
		defer func() { w.alice.Close() }()
		for range rapid.IntRange(1, 8).Draw(t, "rounds") {
			for range rapid.IntRange(1, 4).Draw(t, "changes") {
				w.change(t)
			}
			w.compare(t)
		}
	})
}

func (w *rightsWorld) connect() {
	w.alice = must(nats.Connect("nats://"+w.listener.Addr(), nats.UserInfo("alice", "secret"), nats.NoReconnect(), nats.NoEcho(),
		nats.Timeout(20*time.Second), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	w.received = make(chan *nats.Msg, 1000)
	w.filters = nil
}

func (w *rightsWorld) setSubjects(topic, subjects string) {
	r := &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: topic}, Key: "nats.subjects"}
	if subjects != "" {
		r.Value = &subjects
	}
	w.publish(r)
}

func (w *rightsWorld) change(t *rapid.T) {
	switch rapid.SampledFrom([]string{"rule", "rule", "subscribe", "subscribe", "revoke", "stream"}).Draw(t, "change") {
	case "rule":
		r := topicRule(rapid.SampledFrom([]kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationAll, kmsg.ACLOperationWrite}).Draw(t, "op"))
		r.Name = rapid.SampledFrom([]string{"*", "orders", "order", "salaries", "a.b", "a.", "s"}).Draw(t, "name")
		r.Principal = rapid.SampledFrom([]string{"User:alice", "User:*", "User:bert"}).Draw(t, "principal")
		r.Host = rapid.SampledFrom([]string{"*", "127.0.0.1", "192.0.2.1"}).Draw(t, "host")
		if r.Name != "*" && rapid.Bool().Draw(t, "prefixed") {
			r.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		if rapid.IntRange(0, 2).Draw(t, "deny") == 2 {
			r.Permission = kmsg.ACLPermissionTypeDeny
		}
		if !w.listener.metadata.image().HasACL(&r.ACL) {
			w.publish(r)
		}
	case "revoke":
		if all := slices.Collect(w.listener.metadata.image().ACLs()); len(all) > 0 {
			w.publish(&message.ACLRecord{ACL: *rapid.SampledFrom(all).Draw(t, "rule"), Gone: true})
		}
	case "stream":
		topic := rapid.SampledFrom([]string{"orders", "order", "salaries", "a.b"}).Draw(t, "topic")
		w.setSubjects(topic, rapid.SampledFrom(append([]string{""}, layouts[topic]...)).Draw(t, "subjects"))
	case "subscribe":
		filter, queue := rapid.SampledFrom(filters).Draw(t, "filter"), rapid.SampledFrom([]string{"", "", "group"}).Draw(t, "queue")
		before := w.alice.LastError()
		_, err := w.alice.ChanQueueSubscribe(filter, queue, w.received)
		if err == nil && w.alice.Flush() == nil && w.alice.LastError() == before && queue == "" {
			w.filters = append(w.filters, filter)
		}
	}
}

func (w *rightsWorld) may(op kmsg.ACLOperation, topic string) bool {
	who := access.Client{Principal: "User:alice", Address: addressOf(w.listener.door.Addr())}
	a := access.Action{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: topic}
	return w.listener.opts.Security.Policy.Decide(w.listener.metadata.image(), who, a).Allowed
}

// compare sends records in every way, and compares what arrives with the decisions of access.
func (w *rightsWorld) compare(t *rapid.T) {
	// A message's text is its way and its topic. want has those that have to arrive, if they may.
	want := map[string]bool{}
	subscribed := func(s string) bool { return len(w.filters) > 0 && subject.MatchesAny(s, w.filters) }
	var deliveries []message.NATSMessage
	for topic := range layouts {
		own := setting.Subjects(w.listener.metadata.image().Config(message.ResourceTopic, topic)["nats.subjects"])
		// Alice may be disconnected.
		send := func(from *nats.Conn, to, way string) { _ = from.Publish(to, []byte(way+" "+topic)) }
		for _, s := range probes {
			if len(own) > 0 && subject.MatchesAny(s, own) {
				send(w.root, s, "read:"+s)
				send(w.alice, s, "write:"+s)
				want["read:"+s+" "+topic] = subscribed(s)
				want["write:"+s+" "+topic] = true
			}
		}
		if !strings.Contains(topic, ".") { // no stream has this subject, which names the topic
			send(w.root, topic+".free", "read:free")
			send(w.alice, topic+".free", "write:free")
			want["read:free "+topic] = false
			want["write:free "+topic] = false
		}
		stream := strings.ReplaceAll(topic, ".", "%2E") + ":0"
		send(w.alice, "$JS.API.DIRECT.GET."+stream, "get")
		deliveries = append(deliveries, message.NATSMessage{Subject: "_INBOX.known", Data: []byte("pull " + topic),
			Reply: fmt.Sprintf("$JS.ACK.%s.c.1.1.1.1.0@shop.1", stream)})
		want["get "+topic] = true
		want["pull "+topic] = subscribed("_INBOX.known")
	}
	w.listener.bridge.publish(append(deliveries, message.NATSMessage{Subject: "_INBOX.end"}), nil, false)
	var got []string
	for m := range w.stored {
		if m.Subject == "_INBOX.end" {
			break
		}
		if m.Reply == "" {
			got = append(got, string(m.Data))
		}
	}
	_ = w.root.Flush()
	connected := w.alice.Flush() == nil
	_ = w.root.Flush()
	for _, from := range []chan *nats.Msg{w.stored, w.received} {
		for len(from) > 0 {
			got = append(got, string((<-from).Data))
		}
	}
	for _, text := range got {
		if _, known := want[text]; !known && connected {
			t.Fatalf("%q has arrived", text)
		}
	}
	for text, needed := range want {
		way, topic, _ := strings.Cut(text, " ")
		op := kmsg.ACLOperationRead
		if strings.HasPrefix(way, "write") {
			op = kmsg.ACLOperationWrite
		}
		if arrived, may := slices.Contains(got, text), w.may(op, topic); arrived && !may || !arrived && may && needed && connected {
			t.Fatalf("%q: allowed %v, arrived %v, with the subscriptions %q", text, may, arrived, w.filters)
		}
	}
	if !connected { // she has lost the right to a subscription
		w.alice.Close()
		w.connect()
	}
}
