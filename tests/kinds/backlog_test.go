//go:build integration

package kinds

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// The kinds write too little for a copier to open further connections. Its partitions must return
// from those when the backlog is gone.
func TestADistantBacklogArrivesWhole(t *testing.T) {
	const partitions, backlog = 27, 540
	current := version{program: thisProgram(t)}
	east, west := startCluster(t, current), startCluster(t, current)
	east.link.roundTrip.Store(int64(distance))
	east.troupe("topic", "create", "deep", "--partitions", fmt.Sprint(partitions), "--replicas", "1",
		"--config", "min.insync.replicas=1")
	producer, err := east.client(kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer producer.Close()
	written := int64(0)
	for _, count := range []int32{backlog, partitions} {
		var records []*kgo.Record
		for i := range count {
			written++
			records = append(records, &kgo.Record{Topic: "deep", Partition: i % partitions,
				Key: fmt.Append(nil, written), Value: make([]byte, 128<<10)})
		}
		must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
		if count == backlog {
			west.troupe("mirror", "create", "east", "--from", east.farProperties, "--replicas", "1")
		}
		must(t, poll(t.Context(), *patience, func(context.Context) error {
			if copied := west.sumOfEnds(); copied != written {
				return fmt.Errorf("%d of %d records are copied", copied, written)
			}
			return nil
		}))
	}
	var found protocol.MirrorVerification
	must(t, json.Unmarshal([]byte(west.troupe("mirror", "verify", "east", "--json")), &found))
	if found.Records != written {
		t.Errorf("%d of %d records are equal", found.Records, written)
	}
}
