// Package smoke has the quick tier's test of a real cluster.
package smoke

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// A leader is killed while records are on their way. The survivors must have each record once, in
// its order.
func TestThreeNodesKeepEveryRecordThroughAKill(t *testing.T) {
	const topic, partitions, count = "orders", 3, 3000
	cluster := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}})
	client := cluster.NewClient(t, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(1024))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 3, nil, topic); err != nil {
		t.Fatal(err)
	}
	acks := kgo.AbortingFirstErrPromise(client)
	produce := func(from, to int) {
		for n := from; n < to; n++ {
			record := &kgo.Record{Partition: int32(n % partitions), Value: []byte(strconv.Itoa(n))}
			client.Produce(ctx, record, acks.Promise())
		}
	}
	flush := func() {
		t.Helper()
		if err := client.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		if err := acks.Err(); err != nil {
			t.Fatal(err)
		}
	}

	produce(0, count/3)
	flush()
	leaders, _, err := broker.Topic(ctx, client, topic)
	if err != nil {
		t.Fatal(err)
	}
	produce(count/3, 2*count/3)
	cluster.Node(leaders[0]).Kill()
	produce(2*count/3, count)
	flush()

	records := cluster.ReadAll(t, topic, partitions)
	if len(records) != count {
		t.Errorf("read %d records, want %d", len(records), count)
	}
	for _, r := range records {
		if want := strconv.Itoa(int(r.Offset)*partitions + int(r.Partition)); string(r.Value) != want {
			t.Fatalf("partition %d has %q at offset %d, want %s", r.Partition, r.Value, r.Offset, want)
		}
	}
}
