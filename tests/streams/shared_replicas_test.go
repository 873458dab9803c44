//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestUpdateKeepsOtherReplicas checks that an update takes replicas from a Kafka client's topic
// only if it has a number, and only from the partition that it names.
func TestUpdateKeepsOtherReplicas(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := startCluster(t)
	js := c.jetStream(t, 1)
	admin := kadm.NewClient(c.NewClient(t))
	subjects := []string{topic + ".>"}
	must(admin.CreateTopic(t.Context(), 2, 3, map[string]*string{"nats.subjects": &subjects[0]}, topic))
	for _, update := range []jetstream.StreamConfig{{Name: topic}, {Name: topic + ":1", Replicas: 2}} {
		update.Subjects = subjects
		update.AllowDirect = true
		eventually(t, func(ctx context.Context) error {
			_, err := js.UpdateStream(ctx, update)
			return err
		})
	}
	eventually(t, func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, topic)
		if p := topics[topic].Partitions; err != nil || len(p[0].Replicas) != 3 || len(p[1].Replicas) != 2 {
			return fmt.Errorf("the partitions are %v: %v", p, err)
		}
		return nil
	})
}
