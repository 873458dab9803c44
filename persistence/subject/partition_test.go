package subject

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"
)

func TestPartitionIsThatOfKafkaClients(t *testing.T) {
	client := kgo.StickyKeyPartitioner(nil).ForTopic("")
	rapid.Check(t, func(t *rapid.T) {
		key := append([]byte{}, rapid.SliceOf(rapid.Byte()).Draw(t, "key")...)
		partitions := rapid.IntRange(1, 1000).Draw(t, "partitions")
		if got, want := Partition(key, partitions), client.Partition(&kgo.Record{Key: key}, partitions); int(got) != want {
			t.Fatalf("partition %d, want %d", got, want)
		}
	})
}
