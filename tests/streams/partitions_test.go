//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestKeysHaveOnePartition checks that a published message is stored once, in the partition that
// Kafka's clients choose for its key, also after the topic has got more partitions.
func TestKeysHaveOnePartition(t *testing.T) {
	const keys = 60
	c := startCluster(t)
	js := c.jetStream(t, 1)
	admin := kadm.NewClient(c.NewClient(t))
	subjects := topic + ".>"
	settings := map[string]*string{"nats.subjects": &subjects, "partitions.fixed": new("false")}
	must(admin.CreateTopic(t.Context(), 1, 3, settings, topic))
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
	for round, partitions := range []int{1, 5, 7} {
		must(admin.UpdatePartitions(t.Context(), partitions, topic))
		stream := func(partition int) string {
			if partitions == 1 {
				return topic
			}
			return fmt.Sprint(topic, ":", partition)
		}
		for i := range partitions {
			eventually(t, func(ctx context.Context) error { return answersGets(ctx, js, stream(i)) })
		}
		for i := range keys {
			key := fmt.Sprint("eu.", i*i*i*i)
			want := stream(partitioner.Partition(&kgo.Record{Key: []byte(key)}, partitions))
			if ack := must(js.Publish(t.Context(), topic+"."+key, nil)); ack.Stream != want {
				t.Fatalf("with %d partitions, %s is in %s instead of %s", partitions, key, ack.Stream, want)
			}
		}
		if all := c.ReadAll(t, topic, int32(partitions)); len(all) != keys*(round+1) {
			t.Fatalf("%d messages are stored as %d records", keys*(round+1), len(all))
		}
	}
}

// answersGets returns nil once the subscriptions of a stream's leader have reached the client's
// node.
func answersGets(ctx context.Context, js jetstream.JetStream, stream string) error {
	if _, err := js.Stream(ctx, stream); err != nil {
		return err
	}
	_, err := js.Conn().Request("$JS.API.DIRECT.GET."+stream, []byte(`{"seq":1}`), time.Second)
	return err
}
