package broker

import (
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// NoVerification is the setting without which no transaction can hang.
const NoVerification = "transaction.partition.verification.enable"

// HangTransaction writes a record of a transaction that no coordinator knows to the first partition
// of a topic, as a late request of an old client does. It returns the producer ID. The cluster has
// one node, and NoVerification is false there.
func HangTransaction(t *testing.T, like *kgo.Client, id, topic string) int64 {
	t.Helper()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 11) // later ones add the partition themselves
	client, err := kgo.NewClient(append(like.Opts(), kgo.MaxVersions(versions), kgo.TransactionalID(id))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	producer, epoch, err := client.ProducerID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	record := kmsg.Record{Value: []byte("late")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	const transactional, afterLength, afterCRC = 1 << 4, 12, 21
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, Attributes: transactional, FirstTimestamp: now, MaxTimestamp: now, ProducerID: producer,
		ProducerEpoch: epoch, NumRecords: 1, Records: record.AppendTo(nil)}
	batch.Length = int32(len(batch.AppendTo(nil)) - afterLength)
	batch.CRC = int32(crc32.Checksum(batch.AppendTo(nil)[afterCRC:], crc32.MakeTable(crc32.Castagnoli)))
	q := kmsg.NewPtrProduceRequest()
	q.TransactionID = &id
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}}}
	r, err := q.RequestWith(t.Context(), client.SeedBrokers()[0])
	if err == nil {
		err = kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	return producer
}
