package sdk

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// pollRecordsMax limits one poll.
	pollRecordsMax = 5_000
	// The next poll waits while more than queuedBytesMax have no worker, but only for pollDelayMax.
	// So one partition that stands still holds up no other.
	queuedBytesMax = 6 << 20
	pollDelayMax   = 100 * time.Millisecond
	// While more than waitingBytesMax are not handled, a partition with more than its share of that is
	// not fetched. So twice as much can wait, and a poll. A small memory limit lowers it.
	waitingBytesMax = 32 << 20
)

// buffer bounds the records that are fetched and not handled. The scheduler's lock guards it.
type buffer struct {
	kafka    *kgo.Client
	consumer *bounded.Consumer
	// waitingMax is waitingBytesMax or less, as of the last poll.
	waitingMax int
	// room has a value when the queues have become shorter.
	room chan struct{}
}

func (b *buffer) changed() { delay.Wake(b.room) }

// freed fetches a partition again when it is within its share.
func (b *buffer) freed(p *partition, partitions int) {
	if p.bytes <= b.waitingMax/partitions {
		b.resume(p)
	}
}

func (b *buffer) resume(p *partition) {
	if p.full {
		p.full = false
		b.kafka.ResumeFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
	}
}

// limit stops the fetches of partitions that have more than their share.
func (b *buffer) limit(partitions map[TopicPartition]*partition) {
	total := 0
	for _, p := range partitions {
		total += p.bytes
	}
	b.consumer.Keep(int64(total))
	b.waitingMax = int(min(waitingBytesMax, b.consumer.Part()/3))
	if total <= b.waitingMax {
		return
	}
	for _, p := range partitions {
		if !p.full && p.bytes > b.waitingMax/len(partitions) {
			p.full = true
			b.kafka.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
		}
	}
}

// awaitRoom returns when it is time for the next poll.
func (s *scheduler) awaitRoom(ctx context.Context) {
	if s.crowded() {
		ctx, cancel := context.WithTimeout(ctx, pollDelayMax)
		defer cancel()
		for ctx.Err() == nil && s.crowded() {
			select {
			case <-s.buffer.room:
			case <-ctx.Done():
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffer.limit(s.partitions)
}

// crowded reports whether workers have enough records.
func (s *scheduler) crowded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	queued := 0
	for _, p := range s.partitions {
		if !p.full {
			queued += p.queued
		}
	}
	return queued > min(queuedBytesMax, int(s.buffer.consumer.Part()/4))
}
