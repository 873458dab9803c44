package workload

import (
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// fetchFrom reads the stream's topic from an offset on, as a Kafka client. It tries nodes until one
// leads. Each record must be the message whose sequence is its offset plus one.
func (s *streamClient) fetchFrom(offset int64) {
	s.done = offset == int64(len(s.published))
	if s.done {
		s.kafka.Stop()
		return
	}
	req, t, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset = offset
	p.PartitionMaxBytes = 1 << 20
	t.Topic = s.stream()
	t.Partitions = append(t.Partitions, p)
	req.Version = 11
	req.SessionEpoch = -1
	req.Topics = append(req.Topics, t)
	s.kafka.call(req, time.Second, func(r kmsg.Response, _ error) {
		next := offset
		if f, ok := r.(*kmsg.FetchResponse); ok && len(f.Topics) == 1 && len(f.Topics[0].Partitions) == 1 {
			next = s.compareRecords(f.Topics[0].Partitions[0].RecordBatches, offset)
		}
		if next > offset {
			s.fetchFrom(next)
			return
		}
		s.world.After(20*time.Millisecond, func() {
			s.kafka.disconnect(errShut)
			s.fetchFrom(offset)
		})
	})
}

// compareRecords checks the records of whole batches, and returns the offset after them.
func (s *streamClient) compareRecords(batches []byte, next int64) int64 {
	for b := range check.Batches(batches) {
		for r, err := range record.All(b, 1<<20) {
			offset := b.BaseOffset() + int64(r.OffsetDelta)
			i, wrong := strconv.Atoi(string(r.Value))
			if err != nil || wrong != nil || offset != next || i >= len(s.published) || s.published[i] != uint64(offset)+1 {
				s.history.Fail(check.ProtocolsAgree, "A Kafka client that expects offset %d of %s gets %q at %d.", next, s.stream(), r.Value, offset)
				return next
			}
			next++
		}
	}
	return next
}

// Stop is part of Client.
func (s *streamClient) Stop() {
	s.natsClient.Stop()
	s.kafka.Stop()
}
