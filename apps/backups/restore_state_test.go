//go:build integration

package backups

import (
	"context"
	"errors"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestUsersRulesQuotasAndSchemasAreRestored(t *testing.T) {
	secured := []embed.Option{embed.Registry(), embed.Set("authorizer.class.name", "acl"), embed.Set("super.users", "User:ANONYMOUS")}
	old := start(t, secured...)
	ctx, a := t.Context(), kadm.NewClient(old.client)
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		_, err := a.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: mechanism, Iterations: 4096, Password: "secret"}})
		old.check(err)
	}
	bob := []kadm.UpsertSCRAM{{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}}
	_, err := a.AlterUserSCRAMs(ctx, nil, slices.Clone(bob))
	old.check(err)
	entity := kadm.ClientQuotaEntity{{Type: "user"}, {Type: "client-id", Name: new("c")}}
	_, err = a.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: entity,
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}}}})
	old.check(err)
	_, err = a.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("87654321")}})
	old.check(err)
	_, err = a.CreateACLs(ctx, kadm.NewACLs().Topics("x").Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").
		Operations(kadm.OpDescribe))
	old.check(err)
	old.register("first", `"\"string\""`)
	_, c := old.create(CreateOptions{})

	open := startAnother(t)
	open.refuses(old.store, RestoreOptions{}, "--skip rules")
	if done := open.restore(old.store, RestoreOptions{Skip: []Part{Rules, Users}}); done.Counts[Users] != 0 || done.Counts[Quotas] != 1 {
		t.Errorf("the restore gives %+v", done)
	}

	old.refuses(old.store, RestoreOptions{}, "has _schemas already")

	h := startAnother(t, secured...)
	wait.Until(h.t, time.Minute, "the registry has made its topic", func() bool {
		return slices.Contains(h.topics(), "_schemas")
	})
	_, err = kadm.NewClient(h.client).AlterUserSCRAMs(ctx, nil, slices.Clone(bob))
	h.check(err)
	if done := h.restore(old.store, RestoreOptions{}); len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0], "bob") {
		t.Errorf("the restore gives %+v", done)
	}
	_, again := h.create(CreateOptions{})
	same := func(c *backup.Catalog) []any { return []any{c.Credentials[:2], c.ACLs, c.Quotas, c.Configs} }
	if !reflect.DeepEqual(same(c), same(again)) || reflect.DeepEqual(c.Credentials[2], again.Credentials[2]) {
		t.Errorf("%+v is restored from %+v", again.Metadata, c.Metadata)
	}
	if next, same := h.register("second", `"\"long\""`), h.register("first", `"\"string\""`); !isAfterGap(next) ||
		!strings.Contains(same, `"id":1,`) {
		t.Errorf("the registry answers %s and %s", next, same)
	}
}

func (h *harness) register(subject, schema string) string {
	h.t.Helper()
	var body []byte
	wait.Until(h.t, time.Minute, "the schema is registered", func() bool {
		r, err := http.Post(h.RegistryURL()+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(`{"schema":`+schema+`}`))
		h.check(err)
		defer r.Body.Close()
		body, err = io.ReadAll(r.Body)
		return err == nil && r.StatusCode == http.StatusOK
	})
	return string(body)
}

func startJetStream(t *testing.T, directory string, with ...embed.Option) (tiered, jetstream.JetStream) {
	address, err := node.FreeAddress()
	if err != nil {
		t.Fatal(err)
	}
	h := startTiered(t, directory, append(with, embed.Set("nats.listener", address))...)
	conn, err := nats.Connect(address, nats.Timeout(time.Minute))
	h.check(err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	h.check(err)
	return h, js
}

func TestJetStreamIsRestored(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	directory := t.TempDir()
	old, js := startJetStream(t, directory)
	orders, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}})
	old.check(err)
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "COPY", Sources: []*jetstream.StreamSource{{Name: "ORDERS"}}})
	old.check(err)
	awaitCopies := func(h tiered, want uint64) {
		wait.Until(h.t, time.Minute, "the source is copied", func() bool {
			s, err := js.Stream(ctx, "COPY")
			if err == nil && s.CachedInfo().State.Msgs > want {
				t.Fatalf("the copy has %+v", s.CachedInfo().State)
			}
			return err == nil && s.CachedInfo().State.Msgs == want
		})
	}
	for _, value := range []string{"1", "2", "3"} {
		_, err := js.Publish(ctx, "orders.new", []byte(value))
		old.check(err)
	}
	awaitCopies(old, 3)
	old.check(orders.DeleteMsg(ctx, 2))
	consumer, err := orders.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "billing"})
	old.check(err)
	m, err := consumer.Next()
	old.check(err)
	old.check(m.DoubleAck(ctx))
	bucket, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "prices"})
	old.check(err)
	for _, key := range []string{"tea", "gone", "tea"} {
		_, err := bucket.PutString(ctx, key, "price")
		old.check(err)
	}
	old.check(bucket.Delete(ctx, "gone"))
	tiering := []kadm.AlterConfig{{Name: "remote.storage.enable", Value: new("true")}}
	_, err = kadm.NewClient(old.client).AlterTopicConfigs(ctx, tiering, "ORDERS")
	old.check(err)
	old.awaitUpload("ORDERS")
	_, c := old.share(CreateOptions{})
	old.Kill(1)

	var h tiered
	h, js = startJetStream(t, directory, embed.Set("remote.storage.take.over.from", c.Cluster))
	if done := h.restore(h.own, RestoreOptions{}); done.Topics[0].Method != Copied || done.Topics[2].Method != Attached {
		t.Errorf("the restore gives %+v", done)
	}
	wait.Until(h.t, time.Minute, "the consumer is back", func() bool {
		consumer, err = js.Consumer(ctx, "ORDERS", "billing")
		return err == nil
	})
	m, err = consumer.Next()
	if err != nil || string(m.Data()) != "3" {
		t.Fatalf("the consumer continues with %v, %v", m, err)
	}
	if ack, err := js.Publish(ctx, "orders.new", []byte("4")); err != nil || ack.Sequence != 4 {
		t.Errorf("a new message gives %+v, %v", ack, err)
	}
	awaitCopies(h, 4)
	wait.Until(h.t, time.Minute, "the bucket is back", func() bool {
		bucket, err = js.KeyValue(ctx, "prices")
		return err == nil
	})
	tea, err := bucket.Get(ctx, "tea")
	if _, gone := bucket.Get(ctx, "gone"); err != nil || tea.Revision() != 3 || !errors.Is(gone, jetstream.ErrKeyNotFound) {
		t.Errorf("the bucket has %v, %v, %v", tea, err, gone)
	}
	done := h.restore(h.own, RestoreOptions{Topics: map[string]string{"old": "ORDERS"}})
	if len(done.Warnings) != 1 || len(h.ReadAll("old")) != 3 {
		t.Errorf("a stream under another name gives %+v", done)
	}
}

// A group of package sdk has handled a record beyond its committed offset. The topic keeps its id
// in a new cluster, and gets another one in its own.
func TestAGroupRepeatsNothingAfterARestore(t *testing.T) {
	old := start(t, noAutoCreation)
	old.CreateTopic("t", 1)
	old.write("t", "a=done", "b=stuck", "c=done")
	consume := func(h *harness, handle func(sdk.Record[string]) error) (stop func()) {
		client, err := sdk.Connect(t.Context(), h.Addrs()[0])
		h.check(err)
		g := sdk.NewTopic(client, "t", sdk.String()).Group("g")
		g.Retries = sdk.Forever
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			ended <- g.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error { return handle(r) })
		}()
		return func() {
			cancel()
			h.check(errors.Join(<-ended, client.Close()))
		}
	}
	var handled atomic.Int32
	stop := consume(old, func(r sdk.Record[string]) error {
		if r.Key == "b" {
			return errors.New("not now")
		}
		handled.Add(1)
		return nil
	})
	wait.Until(old.t, time.Minute, "two records are handled", func() bool { return handled.Load() == 2 })
	stop()
	old.create(CreateOptions{})
	old.deleteTopic("t")
	for _, h := range []*harness{startAnother(t), old} {
		h.restore(old.store, RestoreOptions{})
		handled.Store(0)
		stop := consume(h, func(sdk.Record[string]) error {
			handled.Add(1)
			return nil
		})
		h.AwaitGroup("g")
		stop()
		if handled.Load() != 1 {
			t.Errorf("%d records are handled", handled.Load())
		}
	}
}

// isAfterGap reports whether the response to a registration has an ID of at least five digits.
func isAfterGap(response string) bool { return regexp.MustCompile(`"id":\d{5}`).MatchString(response) }
