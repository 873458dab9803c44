package rights

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

var alice = access.Client{Principal: "User:alice"}

func clientOf(img *image.Image, byDefault string) *client {
	return newClient(NewRules(policy(byDefault), false).For(img), alice)
}

func policy(byDefault string) *access.Policy {
	return access.NewPolicy(setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl", "super.users": "User:root", "allow.everyone.if.no.acl.found": byDefault})})
}

// streams returns an image with streams for the subjects NAME.>.
func streams(names ...string) *image.Image {
	records := []message.MetadataRecord{}
	for i, name := range names {
		id := message.TopicID{byte(i + 1)}
		subjects := name + ".>"
		records = append(records, &message.TopicRecord{Name: name, ID: id}, &message.PartitionRecord{Partition: message.PartitionID{Topic: id}},
			&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: name}, Key: "nats.subjects", Value: &subjects})
	}
	return with(image.Empty(), records...)
}

func with(img *image.Image, records ...message.MetadataRecord) *image.Image {
	next, _, err := img.Apply(img.Index+1, records...)
	if err != nil {
		panic(err)
	}
	return next
}

func rule(allow bool, op kmsg.ACLOperation, name string) *message.ACLRecord {
	a := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name, Principal: "User:alice", Host: "*",
		Operation: op, Permission: kmsg.ACLPermissionTypeDeny}
	if allow {
		a.Permission = kmsg.ACLPermissionTypeAllow
	}
	return &message.ACLRecord{ACL: a}
}

func prefixed(r *message.ACLRecord) *message.ACLRecord {
	r.Pattern = kmsg.ACLResourcePatternTypePrefixed
	return r
}

// check compares decisions on subjects. Those with a minus before them have to be refused.
func check(t *testing.T, what string, decide func(string) verdict, subjects string) {
	t.Helper()
	for text := range strings.FieldsSeq(subjects) {
		s, refused := strings.CutPrefix(text, "-")
		if decide(s).Allowed == refused {
			t.Errorf("%s %s: allowed is %v", what, s, refused)
		}
	}
}

func subscribing(c *client, queue string) func(string) verdict {
	return func(filter string) verdict { return c.subscribe(filter, queue) }
}

// receiving decides for a subscription that names no inbox.
func receiving(c *client) func(string) verdict {
	return func(s string) verdict { return c.receive(s, "", false) }
}

func TestRightsOnAStream(t *testing.T) {
	c := clientOf(with(streams("orders", "secret"), rule(true, read, "orders"), rule(true, write, "log"),
		prefixed(rule(true, read, "chat.")), prefixed(rule(true, read, "app")), rule(false, read, "orders.hidden")), "false")
	check(t, "publish", c.publish, `$JS.API.INFO $JS.API.STREAM.INFO.orders $JS.API.CONSUMER.CREATE.orders.c.orders.> log _INBOX.x
		$JS.API.CONSUMER.INFO.orders:1.c $JS.ACK.orders.c.1.2.3.4.5 $JS.API.STREAM.INFO.app%2Enew
		-orders.1 -secret.1 -log.1 -chat.1 -$JS.API.STREAM.NAMES -$JS.API.STREAM.CREATE.orders -$JS.API.STREAM.PURGE.orders
		-$JS.API.STREAM.INFO.secret -$JS.API.CONSUMER.MSG.NEXT.secret.c -$JS.ACK.secret.c.1.2.3.4.5 -$JS.SNAPSHOT.ACK.secret.x.1.2
		-$JS.API.STREAM.INFO.* -$JS.API.STREAM.SNAPSHOT.orders -_TROUPE.a.b.c`)
	check(t, "subscribe", subscribing(c, ""), `orders.1 orders.> chat.room chat.> _INBOX.a.* _INBOX.a
		-secret.1 -log -apple -> -*.1 -_INBOX.> -_INBOX.*.* -$JS.API.STREAM.INFO.orders -$JS.EVENT.> -orders.hidden -_TROUPE.>`)
	check(t, "receive", receiving(c), "orders.1 chat.room -orders.hidden -secret.1 -_INBOX.a.b")
}

// A right on all topics opens nothing that belongs to a denied one.
func TestOneDeniedTopic(t *testing.T) {
	republishing := `{"config":{"republish":{"src":"secret.*","dest":"feed.{{wildcard(1)}}"}}}`
	img := with(streams("orders", "secret"), rule(false, kmsg.ACLOperationAll, "secret"),
		&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "secret"}, Key: "nats.stream", Value: &republishing})
	for _, c := range []*client{clientOf(img, "true"), clientOf(with(img, rule(true, kmsg.ACLOperationAll, "*")), "false")} {
		check(t, "subscribe", subscribing(c, ""), "> *.1 feed.> -secret.> -feed.* -_INBOX.> -$JS.API.>")
		check(t, "join", subscribing(c, "group"), "orders.> other.* -> -*.1 -*.* -feed.>")
		check(t, "join the nodes at", subscribing(c, apiQueue), "-*.API.STREAM.>")
		check(t, "receive", receiving(c), "orders.1 other feed.a.b -secret.1 -secret.> -feed.a -_INBOX.a.b -$JS.API.INFO -$JS.ACK.orders.c")
		check(t, "publish", c.publish, `orders.1 $JS.API.DIRECT.GET.orders -secret.> -secret.* -$JS.API.STREAM.LIST
			-$JS.API.STREAM.MSG.GET.secret -$JS.API.STREAM.MSG.GET.secret.x -$JS.API.STREAM.MSG.GET.secret:0 -$JS.API.STREAM.SNAPSHOT.secret`)
	}
}

func TestAdministratorsCopyOnlyWhatTheyMayRead(t *testing.T) {
	c := clientOf(with(streams("orders", "secret"), rule(false, read, "secret")), "true")
	check(t, "configure", func(body string) verdict { return c.configure("secret", false, []byte(body)) }, `{"subjects":["a"]} {"mirror":{"name":"orders"}}
		-{"mirror":{"name":"secret"}} -{"sources":[{"name":"orders"},{"NAME":"secret:1"}]}
		-{"subjects":["a"],"republish":{"dest":"orders.x"}} -{"subjects":["a"],"config":{"mirror":{"name":"secret"}}}`)
}

func TestDestinations(t *testing.T) {
	for pattern, want := range map[string]string{"a.>": "a.>", "a.$2.$1": "a.*.*", "$KV.{{Partition(3,1)}}.b": "$KV.*.b",
		"a.{{split(1,-)}}.b": "a.>"} {
		if got := config.Destinations(pattern); got != want {
			t.Errorf("%s: %s, want %s", pattern, got, want)
		}
	}
}

// TestPrivateInboxes checks that no client reads the responses of another, whatever their names.
func TestPrivateInboxes(t *testing.T) {
	names := map[string]string{"alice": "alice", "alice.b": "alice%2Eb", "alice%2Eb": "alice%252Eb", "*": "%2A", ">": "%3E", "a b": "a%20b"}
	rules := NewRules(policy("false"), true).For(streams("orders"))
	for name := range names {
		c := newClient(rules, access.Client{Principal: "User:" + name})
		for other, token := range names {
			if inbox := "_INBOX." + token + ".1"; c.subscribe(inbox, "").Allowed != (name == other) || !c.publish(inbox).Allowed {
				t.Errorf("%q at the inbox of %q", name, other)
			}
		}
	}
}

// TestStreamOfInboxes checks that the right to respond is none to write to a stream.
func TestStreamOfInboxes(t *testing.T) {
	check(t, "publish", clientOf(streams("_INBOX"), "false").publish, "-_INBOX.x")
}

// Connections share the rules, and check their subscriptions only if those have changed.
func TestRulesStayWhileNothingOfThemChanges(t *testing.T) {
	img := streams("orders")
	rules := NewRules(policy("false"), false).For(img)
	if rules.For(with(img, &message.TopicRecord{Name: "plain", ID: message.TopicID{9}})) != rules {
		t.Error("a topic without a stream has changed the rules")
	}
}
