package workload

import (
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// The library of a careless producer writes a wrong largest timestamp into the batch header, as
// some do. Sometimes the producer sends unreadable records with a correct checksum.

// setWrongMaxTimestamp sets the largest timestamp to -1, to 0, or to a time before any retention
// limit.
func setWrongMaxTimestamp(b record.Batch, chance *rand.Rand) {
	b.SetMaxTimestamp([]int64{-1, 0, b.MaxTimestamp() - (1000 * time.Hour).Milliseconds()}[chance.IntN(3)])
}

// unreadableBatch returns a batch whose records cannot be read. Either the
// first one is longer than the batch, or the last one is cut off.
func unreadableBatch(chance *rand.Rand, millis int64) record.Batch {
	var b record.Builder
	b.Reset(0)
	for range 2 {
		b.Add(millis, []byte("key"), []byte("value"))
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	if chance.IntN(2) == 0 {
		batch.Records()[0] = 0x7e // length of the first record
	} else {
		batch = batch[:len(batch)-3]
		batch[11] -= 3 // length of the batch
	}
	batch.UpdateChecksum()
	return batch
}

// batchProduce returns a Produce request with one batch.
func batchProduce(t *check.Topic, partition int32, batch record.Batch, patienceMillis int) kmsg.Request {
	req := kmsg.NewPtrProduceRequest()
	req.Version = 9
	req.Acks = -1
	req.TimeoutMillis = int32(patienceMillis)
	topic, part := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	topic.Topic = t.Name
	part.Partition = partition
	part.Records = batch
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	return req
}

// sendUnreadable sends unreadable records, which the broker must refuse.
func (p *producer) sendUnreadable(l *partitionWriter) {
	req := batchProduce(p.topic, l.partition.Index, unreadableBatch(p.chance, p.world.Millis()), p.spec.PatienceMillis)
	p.leader(l.partition).call(req, p.requestTimeout(), func(r kmsg.Response, err error) {
		if err != nil {
			return
		}
		if code, base := produceResult(r.(*kmsg.ProduceResponse), l.partition.Index); code == message.OK {
			p.history.Fail(check.UnreadableIsRefused, "%s: unreadable records were acknowledged at offset %d.", l.partition, base)
		}
	})
}
