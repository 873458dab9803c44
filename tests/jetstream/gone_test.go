//go:build integration

package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// The error for a message that is not there depends on the storage.
func TestMissingMessagesAreNotDeleted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, storage := range []jetstream.StorageType{jetstream.FileStorage, jetstream.MemoryStorage} {
		compare(t, storage.String(), servers, func(c *client) (result string) {
			stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S" + storage.String(), Subjects: []string{storage.String()}, Storage: storage})
			if err != nil {
				t.Fatal(err)
			}
			for range 5 {
				if _, err := c.js.Publish(ctx, storage.String(), nil); err != nil {
					t.Fatal(err)
				}
			}
			for _, sequence := range []uint64{3, 3, 9, 1, 1} {
				result += outcome(stream.DeleteMsg(ctx, sequence), "fine") + " "
			}
			return result
		})
	}
}

// A consumer ends when nobody has used it for the time that the client has chosen, even if that is
// short.
func TestUnusedConsumersEndSoon(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	c := connect(t, startTroupe(t))
	stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}})
	if err != nil {
		t.Fatal(err)
	}
	k, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{InactiveThreshold: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	for err == nil {
		time.Sleep(5 * time.Millisecond)
		_, err = k.Info(ctx)
	}
	if took := time.Since(began); !errors.Is(err, jetstream.ErrConsumerNotFound) || took > 300*time.Millisecond {
		t.Errorf("after %v: %v", took, err)
	}
}

// A client may repeat its request to create a consumer, also if that has the default time.
func TestConsumersCanBeCreatedAgain(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for name, asked := range map[string]jetstream.ConsumerConfig{
		"named":       {Name: "k"},
		"with a time": {Name: "l", InactiveThreshold: 5 * time.Second},
		"durable":     {Durable: "m"},
	} {
		compare(t, name, servers, func(c *client) (result string) {
			stream, err := c.js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}})
			if err != nil {
				t.Fatal(err)
			}
			for range 2 {
				_, err := stream.CreateConsumer(ctx, asked)
				result += outcome(err, "fine") + " "
			}
			_, err = stream.UpdateConsumer(ctx, asked)
			return result + outcome(err, "fine")
		})
	}
}

// A work queue keeps a message that was delivered as often as allowed, until it is acknowledged.
func TestLateAckRemovesFromQueue(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	compare(t, "messages", servers, func(c *client) string {
		stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Retention: jetstream.WorkQueuePolicy})
		if err != nil {
			t.Fatal(err)
		}
		k, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", MaxDeliver: 1, AckWait: 50 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.js.Publish(ctx, "S", nil); err != nil {
			t.Fatal(err)
		}
		m, err := k.Next()
		if err != nil {
			t.Fatal(err)
		}
		_, again := k.Next(jetstream.FetchMaxWait(300 * time.Millisecond))
		_, before := stream.GetMsg(ctx, 1)
		acked := m.DoubleAck(ctx)
		_, after := stream.GetMsg(ctx, 1)
		return fmt.Sprint(again, before == nil, acked, after == nil)
	})
}

// nats-server 2.15.4 gives the consumer five seconds here, after which its position is lost.
func TestUpdateWithoutDurableNameSetsNoInactiveThreshold(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	c.configure(t, "STREAM.CREATE.A", `{"name":"A","subjects":["a.>"]}`)
	c.configure(t, "CONSUMER.CREATE.A.k", `{"stream_name":"A","config":{"durable_name":"k"}}`)
	got := c.configure(t, "CONSUMER.CREATE.A.k", `{"stream_name":"A","config":{"name":"k"}}`)
	if !strings.HasPrefix(got, "map") || strings.Contains(got, "inactive_threshold") {
		t.Error(got)
	}
}
