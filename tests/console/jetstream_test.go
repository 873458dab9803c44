//go:build integration

package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// jetStreamWith creates a stream with five messages and a consumer that has got two of them.
func jetStreamWith(t *testing.T, js jetstream.JetStream, name, consumer string) jetstream.Stream {
	t.Helper()
	s, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}, Description: browser.Hostile})
	must(t, err)
	for _, region := range []string{"eu", "us", "eu", "us", "eu"} {
		_, err := js.Publish(t.Context(), name+"."+region, []byte("two apples"))
		must(t, err)
	}
	c, err := s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: consumer})
	must(t, err)
	for range 2 {
		_, err := c.Next()
		must(t, err)
	}
	return s
}

// jetStreamBuckets fills the bucket "settings" and the object store "files".
func jetStreamBuckets(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	keys, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "settings", History: 5})
	must(t, err)
	for _, pair := range [][]string{{"colour", "red"}, {"colour", browser.Hostile}, {"icon", "\x89PNG\x00"}, {"gone", "soon"},
		{"large", strings.Repeat("long ", 100_000)}} {
		_, err := keys.PutString(t.Context(), pair[0], pair[1])
		must(t, err)
	}
	must(t, keys.Delete(t.Context(), "gone"))
	for i := range 50 {
		_, err := js.PublishAsync(fmt.Sprint("$KV.settings.shop.", i), []byte(`{"open": true}`))
		must(t, err)
	}
	<-js.PublishAsyncComplete()
	files, err := js.CreateObjectStore(t.Context(), jetstream.ObjectStoreConfig{Bucket: "files"})
	must(t, err)
	_, err = files.PutBytes(t.Context(), browser.Hostile, make([]byte, 2048))
	must(t, err)
}

func TestJetStreamPages(t *testing.T) {
	t.Parallel()
	n := startSecured(t)
	conn, err := nats.Connect(n.NATS, nats.UserInfo(administrator, passwordOf(administrator)))
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	jetStreamWith(t, js, "orders", "billing")
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "archive", Mirror: &jetstream.StreamSource{Name: "orders"}})
	must(t, err)
	jetStreamBuckets(t, js)
	created, err := conn.SubscribeSync("$JS.EVENT.ADVISORY.CONSUMER.CREATED.*.*")
	must(t, err)
	must(t, conn.Flush())

	tab := n.openAs(t, administrator)
	viewJetStream(t, tab)
	must(t, conn.Flush())
	if count, _, _ := created.Pending(); count > 0 {
		t.Errorf("viewing has created %d consumers", count)
	}
	inBothWays(t, tab, "nats", func(w changeWay, suffix string) {
		changeStream(w, js, "events"+suffix)
		changeBucket(w, js, "cache"+suffix)
	})

	n.addUser(t, "ann", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead),
		kadm.NewACLs().Topics("KV_settings").Operations(kadm.OpDescribe))
	tab = n.openAs(t, "ann")
	tab.Visit("jetstream")
	tab.ExpectNot("archive")
	tab.Follow("orders")
	tab.Expect("billing")
	tab.ExpectNot("Purge", "Delete stream")
	tab.Visit("bucket?name=settings")
	tab.Expect("You do not have permission")
	tab.ExpectNot("colour", "Put key")
	for _, address := range []string{"stream?name=archive", "delete-stream?name=orders", "bucket-value?bucket=settings&key=colour"} {
		if status := tab.Visit(address); status != http.StatusForbidden {
			t.Errorf("%s has the status %d", address, status)
		}
	}
}

func viewJetStream(t *testing.T, tab *browser.Tab) {
	tab.Visit("jetstream")
	tab.Expect("orders\torders.>\t5", "mirror of orders")
	tab.Audit("jetstream")
	tab.Follow("orders")
	tab.Expect("all subjects\t3\t2\t0", "Records", browser.Hostile)
	tab.Audit("stream")
	tab.Follow("billing")
	tab.Audit("consumer")
	tab.Visit("stream?name=archive")
	tab.Expect("Mirror of")
	tab.Visit("buckets")
	tab.Audit("buckets")
	tab.Follow("settings")
	tab.Expect("1–50 of 54", "gone\tdeleted", "binary: 89504e4700")
	tab.Audit("bucket")
	tab.Follow("colour")
	tab.Expect(browser.Hostile, "1\tred")
	tab.Audit("bucket-key")
	tab.Follow("1")
	if value := tab.Download("Download"); value != "red" {
		t.Errorf("the first revision is %q", value)
	}
	tab.Visit("bucket-key?bucket=settings&key=large")
	tab.Expect("the first 64 KiB of 488 KiB")
	tab.Visit("bucket?name=settings&match=*.7")
	tab.Expect("shop.7")
	tab.ExpectNot("colour")
	tab.Visit("object-store?name=files")
	tab.Expect(browser.Hostile, "2 KiB")
	tab.Audit("object-store")
	for _, address := range []string{web.URL("stream", "name", "orders 3\r\nx"), "consumer?stream=orders&name=*", "stream?name=none",
		"bucket-key?bucket=settings&key=>"} {
		if status := tab.Visit(address); status != http.StatusNotFound {
			t.Errorf("%s has the status %d", address, status)
		}
	}
}

func changeStream(w changeWay, js jetstream.JetStream, name string) {
	const consumer = `@<img"'$(x)class=injected`
	t, ctx := w.t, w.t.Context()
	s := jetStreamWith(t, js, name, consumer)
	address := web.URL("consumer", "stream", name, "name", consumer)
	w.Visit(address)
	w.Follow("Pause")
	w.Follow("Continue")
	w.carryOut()
	w.Visit(address)
	w.Expect("Paused until")
	w.Follow("Resume")
	w.carryOut()
	w.Visit(address)
	w.ExpectNot("Paused until")
	w.Follow("Delete consumer")
	w.carryOut()

	w.Visit("purge-stream?name=" + name)
	w.Fill("subject", name+".eu")
	w.Follow("Continue")
	w.audit("purge-question")
	_, err := js.Publish(ctx, name+".eu", []byte("after the question"))
	must(t, err)
	w.carryOut()
	if info, err := s.Info(ctx); err != nil || info.State.Msgs != 3 || info.State.Consumers != 0 {
		t.Fatalf("the stream is %+v (%v)", info, err)
	}
	w.Visit("stream?name=" + name)
	w.Follow("Delete stream")
	w.carryOut()
	if _, err := s.Info(ctx); !errors.Is(err, jetstream.ErrStreamNotFound) {
		t.Errorf("the deleted stream has the error %v", err)
	}
}

func changeBucket(w changeWay, js jetstream.JetStream, name string) {
	t, ctx, value := w.t, w.t.Context(), "\n"+browser.Hostile+"\n"
	keys, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: name})
	must(t, err)
	w.Visit("put-key?bucket=" + name)
	w.Fill("key", "a.*", "value", value)
	w.Follow("Continue")
	w.Expect("is not a valid key")
	w.Fill("key", "-a/b")
	w.Follow("Continue")
	w.carryOut()
	if entry, err := keys.Get(ctx, "-a/b"); err != nil || string(entry.Value()) != value {
		t.Fatalf("the key has %v (%v)", entry, err)
	}
	w.Visit(web.URL("bucket-key", "bucket", name, "key", "-a/b"))
	w.Follow("Delete key")
	w.carryOut()
	if _, err := keys.Get(ctx, "-a/b"); !errors.Is(err, jetstream.ErrKeyNotFound) {
		t.Errorf("the deleted key has the error %v", err)
	}
	w.Visit("bucket?name=" + name)
	w.Follow("Delete bucket")
	w.carryOut()
	if _, err := js.KeyValue(ctx, name); !errors.Is(err, jetstream.ErrBucketNotFound) {
		t.Errorf("the deleted bucket has the error %v", err)
	}
}
