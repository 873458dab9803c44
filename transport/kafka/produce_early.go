package kafka

import (
	"hash/fnv"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	earlyBatchesMax = 1024
	// earlyBatchExpiry is how long after a refusal the batches behind it may still arrive.
	earlyBatchExpiry = 10 * time.Second
)

// earlyBatches has a connection's batches that were refused before their replica existed, as with
// a new topic. The replica would take the next batch for its producer's first, and then refuse
// the repeated one for good. So it gets the refusal before that batch.
type earlyBatches struct {
	headers map[earlyKey][record.HeaderSize]byte
	until   time.Time
}

// earlyKey is a producer at a partition, as requests name it.
type earlyKey struct {
	nameHash  uint64
	topic     message.TopicID
	partition int32
	producer  int64
	epoch     int16
}

// earlyKeyOf returns false for a batch without a sequence.
func earlyKeyOf(part *producedPartition) (earlyKey, bool) {
	b := record.Batch(part.header[:])
	if !part.hasHeader || b.ProducerID() < 0 {
		return earlyKey{}, false
	}
	name := fnv.New64a()
	name.Write(part.topic.name)
	return earlyKey{name.Sum64(), part.topic.id, part.index, b.ProducerID(), b.ProducerEpoch()}, true
}

// note keeps a producer's first batch that no replica has received.
func (e *earlyBatches) note(part *producedPartition, now time.Time) {
	key, ok := earlyKeyOf(part)
	if !ok {
		return
	}
	if now.After(e.until) {
		e.headers = map[earlyKey][record.HeaderSize]byte{}
	}
	e.until = now.Add(earlyBatchExpiry)
	if _, known := e.headers[key]; !known && len(e.headers) < earlyBatchesMax {
		e.headers[key] = part.header
	}
}

// report sends a replica the refusal that has preceded a batch, if there was one.
func (e *earlyBatches) report(c stage.Context, to message.Address, part *producedPartition) {
	if len(e.headers) == 0 {
		return
	}
	if c.Now().After(e.until) {
		*e = earlyBatches{}
		return
	}
	key, _ := earlyKeyOf(part)
	if header, known := e.headers[key]; known {
		c.Send(to, &message.AppendRefused{Header: header[:], Code: message.NotLeaderOrFollower})
	}
}

// forget drops a refusal that its replica has received.
func (e *earlyBatches) forget(part *producedPartition) {
	if len(e.headers) > 0 {
		key, _ := earlyKeyOf(part)
		delete(e.headers, key)
	}
}
