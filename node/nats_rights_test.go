package node

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestJetStreamWithRights checks that rights on topics are enough for what JetStream's clients do
// with streams and buckets, and that they do not open other streams.
func TestJetStreamWithRights(t *testing.T) {
	long.Skip(t)
	t.Run("unmodified client", func(t *testing.T) { useJetStreamWithRights(t, false) })
	t.Run("an inbox for each request", func(t *testing.T) { useJetStreamWithRights(t, false, nats.UseOldRequestStyle()) })
	t.Run("private inboxes", func(t *testing.T) { useJetStreamWithRights(t, true, nats.CustomInboxPrefix("_INBOX.alice")) })
}

func useJetStreamWithRights(t *testing.T, privateInboxes bool, options ...nats.Option) {
	n, err := Start(configured(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0", "nats.listener=127.0.0.1:0", "nats.security.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.nats.plain.sasl.jaas.config="+plainUsers, fmt.Sprint("nats.private.inboxes=", privateInboxes), "authorizer.class.name=acl", "super.users=User:ANONYMOUS;User:root"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	admin := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka())))
	defer admin.Close()
	q := kmsg.NewPtrCreateACLsRequest()
	for _, topic := range []string{"orders", "KV_prices"} {
		for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite} {
			q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, ResourceName: topic,
				Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow})
		}
	}
	q.Creations = append(q.Creations,
		kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeCluster, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, ResourceName: "kafka-cluster",
			Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationAlter, PermissionType: kmsg.ACLPermissionTypeAllow},
		kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed, ResourceName: "KV_own",
			Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow})
	for topic, subjects := range map[string]string{"orders": "orders.>", "secret": "secret.>", "KV_prices": "$KV.prices.>"} {
		create := kmsg.NewPtrCreateTopicsRequest()
		create.TimeoutMillis = 10_000
		one := kmsg.NewCreateTopicsRequestTopic()
		one.Topic = topic
		one.NumPartitions = 1
		one.ReplicationFactor = 1
		one.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "nats.subjects", Value: &subjects}}
		if topic == "KV_prices" {
			compact := "compact"
			one.Configs = append(one.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "cleanup.policy", Value: &compact})
		}
		create.Topics = append(create.Topics, one)
		if r := must[*kmsg.CreateTopicsResponse](t)(create.RequestWith(ctx, admin)); r.Topics[0].ErrorCode != 0 {
			t.Fatal(*r.Topics[0].ErrorMessage)
		}
	}
	must[*kmsg.CreateACLsResponse](t)(q.RequestWith(ctx, admin))
	conn := must[*nats.Conn](t)(nats.Connect("nats://"+n.NATS(), append(options, nats.UserInfo("alice", "secret"))...))
	defer conn.Close()
	js := must[jetstream.JetStream](t)(jetstream.New(conn))
	must[*jetstream.PubAck](t)(js.Publish(ctx, "orders.1", []byte("one")))
	s := must[jetstream.Stream](t)(js.Stream(ctx, "orders"))
	c := must[jetstream.Consumer](t)(s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "c", AckPolicy: jetstream.AckExplicitPolicy}))
	m := must[jetstream.Msg](t)(c.Next(jetstream.FetchMaxWait(10 * time.Second)))
	if err := m.DoubleAck(ctx); err != nil {
		t.Errorf("acknowledging: %v", err)
	}
	ordered := must[jetstream.Consumer](t)(s.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{}))
	must[jetstream.Msg](t)(ordered.Next(jetstream.FetchMaxWait(10 * time.Second)))
	bucket := must[jetstream.KeyValue](t)(js.KeyValue(ctx, "prices"))
	must[uint64](t)(bucket.Put(ctx, "apple", []byte("3")))
	if e := must[jetstream.KeyValueEntry](t)(bucket.Get(ctx, "apple")); string(e.Value()) != "3" {
		t.Errorf("the apple costs %s", e.Value())
	}
	if e := <-must[jetstream.KeyWatcher](t)(bucket.WatchAll(ctx)).Updates(); e == nil || e.Key() != "apple" {
		t.Errorf("the watcher gets %v", e)
	}
	if m := must[*jetstream.RawStreamMsg](t)(s.GetMsg(ctx, 1)); string(m.Data) != "one" {
		t.Errorf("the first message is %q", m.Data)
	}
	for i := range 3 { // she may use what she creates at once
		own := must[jetstream.KeyValue](t)(js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: fmt.Sprint("own", i)}))
		must[uint64](t)(own.Put(ctx, "pear", []byte("4")))
	}
	soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if _, err := js.Stream(soon, "secret"); err == nil {
		t.Error("alice sees the stream secret")
	}
}
