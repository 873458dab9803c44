//go:build integration

package streams

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestPublishersWithoutReplyArePaused checks that a stream which stores nothing for a while loses
// none of their messages, although those exceed the memory. An open transaction stops the stream.
func TestPublishersWithoutReplyArePaused(t *testing.T) {
	c := startCluster(t, fmt.Sprint("memory.limit.bytes=", 256<<20))
	js := c.jetStream(t, 1)
	must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "other", Subjects: []string{"other"}}))
	for name, load := range map[string]struct{ clients, messages, size int }{
		"tiny": {3, 150_000, 10}, "many": {60, 1500, 1000}, "large": {60, 2, 1 << 20},
	} {
		config := jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}, AllowDirect: true}
		stream := must(js.CreateStream(t.Context(), config))
		for _, node := range []int32{1, 2, 3} {
			there := c.jetStream(t, node)
			eventually(t, func(ctx context.Context) error { return answersGets(ctx, there, name) })
		}
		kafka := c.NewClient(t, kgo.TransactionalID(name), kgo.TransactionTimeout(5*time.Minute))
		must(0, kafka.BeginTransaction())
		must(kafka.ProduceSync(t.Context(), &kgo.Record{Topic: name, Key: []byte("a")}).First())

		var published atomic.Int64
		ended, payload := make(chan error, load.clients), make([]byte, load.size)
		for i := range load.clients {
			conn := connectTo(t, c.Node(int32(1+i%3)).NATS)
			go func() {
				var err error
				for n := 0; n < load.messages && err == nil; n++ {
					err = conn.Publish(name+".b", payload)
					published.Add(1)
				}
				ended <- err
			}()
		}
		for before := int64(-1); published.Load() > before; time.Sleep(2 * time.Second) {
			before = published.Load()
		}
		eventually(t, func(ctx context.Context) error {
			_, err := js.Publish(ctx, "other", make([]byte, 1<<20))
			return err
		})

		must(0, kafka.EndTransaction(t.Context(), kgo.TryCommit))
		for range load.clients {
			must(0, <-ended)
		}
		eventually(t, func(ctx context.Context) error {
			info, err := stream.Info(ctx)
			if want := uint64(1 + load.clients*load.messages); err == nil && info.State.Msgs != want {
				err = fmt.Errorf("the stream %s has %d of %d messages", name, info.State.Msgs, want)
			}
			return err
		})
	}
}
