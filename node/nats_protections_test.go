package node

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// administer sends a request over Kafka's protocol, and waits until the node's image shows it.
func administer(t *testing.T, n *Node, q kmsg.Request, done func(*image.Image) bool) {
	t.Helper()
	admin := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka())))
	defer admin.Close()
	r := must[kmsg.Response](t)(admin.Request(t.Context(), q))
	for end := time.Now().Add(20 * time.Second); !done(imageOf(t, n, 1)); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no effect: %+v", r)
		}
	}
}

func TestMonitoringShowsWhatTheUserMaySee(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir(), "http.security.protocol=SASL_PLAINTEXT", "listener.name.http.sasl.enabled.mechanisms=PLAIN",
		"listener.name.http.plain.sasl.jaas.config="+plainUsers, "authorizer.class.name=acl", "super.users=User:ANONYMOUS")
	defer stopNATS(t, n, conn)
	for _, name := range []string{"read", "described", "hidden"} {
		s := must[jetstream.Stream](t)(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}}))
		must[jetstream.Consumer](t)(s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "of-" + name, FilterSubject: name + ".key"}))
	}
	metrics := "http://alice:secret@" + n.http.Address() + "/metrics"
	if status, page := get(t, metrics); status != http.StatusUnauthorized {
		t.Errorf("without the right to describe the cluster, /metrics answers %d: %.100s", status, page)
	}
	q := kmsg.NewPtrCreateACLsRequest()
	allow := func(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
		q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kind, ResourceName: name, Operation: op, Host: "*",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, message.ClusterResource)
	allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "described")
	allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "read")
	before := imageOf(t, n, 1).ACLVersion()
	administer(t, n, q, func(img *image.Image) bool { return img.ACLVersion() != before })
	if status, _ := get(t, metrics); status != http.StatusOK {
		t.Errorf("with the right to describe the cluster, /metrics answers %d", status)
	}
	_, jsz := get(t, "http://alice:secret@"+n.http.Address()+"/jsz?consumers=true&config=true")
	for text, want := range map[string]bool{"read.key": true, "of-described": true, "described.key": false, "hidden": false, `"streams":2`: true} {
		if strings.Contains(jsz, text) != want {
			t.Errorf("%s should be shown: %v. /jsz has %s", text, want, jsz)
		}
	}
}

func TestMetricsWithoutRightsAreWarnedOf(t *testing.T) {
	for _, c := range []struct {
		address, protocol, authorizer string
		warned                        bool
	}{{":9644", "PLAINTEXT", "acl", true}, {":9644", "SASL_PLAINTEXT", "acl", false}, {"localhost:9644", "PLAINTEXT", "acl", false},
		{":9644", "PLAINTEXT", "", false}} {
		config := must[*Config](t)(NewConfig(map[string]string{"http.listener": c.address, "http.security.protocol": c.protocol,
			"authorizer.class.name": c.authorizer, "sasl.enabled.mechanisms": "SCRAM-SHA-256", "log.dirs": t.TempDir()}))
		if strings.Contains(strings.Join(config.Notes, "\n"), "/metrics") != c.warned {
			t.Errorf("%+v: %q", c, config.Notes)
		}
	}
}

func TestWaitingPullEndsWithItsRight(t *testing.T) {
	n, err := Start(configured(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0", "nats.listener=127.0.0.1:0", "authorizer.class.name=acl",
		"nats.security.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "listener.name.nats.plain.sasl.jaas.config="+plainUsers,
		"allow.everyone.if.no.acl.found=true"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	conn := must[*nats.Conn](t)(nats.Connect("nats://"+n.NATS(), nats.UserInfo("alice", "secret"), nats.Timeout(20*time.Second)))
	defer stopNATS(t, n, conn)
	js := must[jetstream.JetStream](t)(jetstream.New(conn, jetstream.WithDefaultTimeout(20*time.Second)))
	s := must[jetstream.Stream](t)(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "pay"}))
	c := must[jetstream.Consumer](t)(s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "c"}))
	inbox := must[*nats.Subscription](t)(conn.SubscribeSync(nats.NewInbox()))
	if err := conn.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.pay.c", inbox.Subject, nil); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Second); must[*jetstream.ConsumerInfo](t)(c.Info(t.Context())).NumWaiting == 0; {
		if time.Now().After(end) {
			t.Fatal("the pull does not wait")
		}
	}
	q := kmsg.NewPtrCreateACLsRequest()
	q.Creations = []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay", Principal: "User:alice",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationRead, Host: "*",
		PermissionType: kmsg.ACLPermissionTypeDeny}}
	before := imageOf(t, n, 1).ACLVersion()
	administer(t, n, q, func(img *image.Image) bool { return img.ACLVersion() != before })
	if h := must[*nats.Msg](t)(inbox.NextMsg(20 * time.Second)).Header; h.Get("Status") != "409" {
		t.Errorf("the pull ends with %v", h)
	}
}

// The quota allows one second's bytes at once, so three seconds' bytes take at least two.
func TestByteRatesHoldForNATSClients(t *testing.T) {
	for _, key := range []string{"producer_byte_rate", "consumer_byte_rate"} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			n, first, _ := startNATS(t, t.TempDir(), "quota.window.num=2")
			defer stopNATS(t, n, first)
			q := kmsg.NewPtrAlterClientQuotasRequest()
			q.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
				Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: 1e6}}}}
			administer(t, n, q, func(img *image.Image) bool { return img.QuotaCount() > 0 })
			conn := must[*nats.Conn](t)(nats.Connect("nats://"+n.NATS(), nats.NoReconnect(), nats.Timeout(20*time.Second)))
			defer conn.Close()
			sub := must[*nats.Subscription](t)(conn.SubscribeSync("a"))
			start := time.Now()
			for range 300 {
				if err := conn.Publish("a", make([]byte, 10_000)); err != nil {
					t.Fatal(err)
				}
			}
			for range 300 {
				must[*nats.Msg](t)(sub.NextMsg(30 * time.Second))
			}
			if took := time.Since(start); took < 1500*time.Millisecond {
				t.Errorf("3 MB have passed in %v", took)
			}
		})
	}
}

func TestStreamMadeAgainInheritsNothing(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	for range 2 {
		s := must[jetstream.Stream](t)(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "pay"}))
		must[*jetstream.PubAck](t)(js.Publish(t.Context(), "pay", nil))
		if state := must[*jetstream.StreamInfo](t)(s.Info(t.Context())).State; state.Consumers != 0 || state.Msgs != 1 || state.LastSeq != 1 {
			t.Errorf("a new stream has %+v", state)
		}
		must[jetstream.Consumer](t)(s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "c"}))
		if err := errors.Join(s.Purge(t.Context()), js.DeleteStream(t.Context(), "pay")); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRestoredStreamHasTheSubjectsOfItsMessagesInItsHistory(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	must[jetstream.Stream](t)(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "pay", Subjects: []string{"pay.>"}}))
	must[*jetstream.PubAck](t)(js.Publish(t.Context(), "pay.vip.1", nil))
	must[jetstream.Stream](t)(js.UpdateStream(t.Context(), jetstream.StreamConfig{Name: "pay", Subjects: []string{"pay.eu.>"}}))
	restoreStream(t, js, "pay")
	administer(t, n, kmsg.NewPtrMetadataRequest(), func(img *image.Image) bool {
		return img.Config(message.ResourceTopic, "pay")["nats.history"] == "pay.vip.>"
	})
}
