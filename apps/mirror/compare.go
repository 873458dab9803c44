package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// compareBytes is the size of a fetch for a comparison.
const compareBytes = 1 << 20

// digests returns the next record of a log with each call, and nil at its end.
type digests func() (*mirroring.Digest, error)

// comparison is the result of comparing a range of a log here with the source's.
type comparison struct {
	equal, onlyHere, onlyAtSource int64
	// firstUnmatched is the offset of the first record that only one side has; -1 if there is none.
	firstUnmatched int64
	// different is the offset of the record at which the comparison has ended early; else -1.
	different int64
	// commonEnd is the end of the last batch that is equal, before different; -1 if there is none.
	commonEnd int64
	// lastHere is the offset of the last record that was read here; -1 if there is none.
	lastHere int64
}

// compare reads two logs side by side, up to the first record that differs.
func compare(here, source digests) (c comparison, err error) {
	c = comparison{firstUnmatched: -1, different: -1, commonEnd: -1, lastHere: -1}
	var a, b *mirroring.Digest
	wholeEnd := int64(-1) // commonEnd before the present batch
	for nextA, nextB := true, true; ; {
		if nextA {
			a, err = here()
		}
		if nextB && err == nil {
			b, err = source()
		}
		if err != nil || a == nil && b == nil {
			return c, err
		}
		nextA, nextB = b == nil || a != nil && a.Offset <= b.Offset, a == nil || b != nil && b.Offset <= a.Offset
		if nextA {
			c.lastHere = a.Offset
		}
		switch {
		case nextA && nextB && *a != *b:
			c.different = a.Offset
			if c.commonEnd > a.Offset {
				c.commonEnd = wholeEnd
			}
			return c, nil
		case nextA && nextB:
			c.equal++
			if a.BatchEnd != c.commonEnd {
				wholeEnd, c.commonEnd = c.commonEnd, a.BatchEnd
			}
		case nextA:
			c.noteUnmatched(&c.onlyHere, a.Offset)
		default:
			c.noteUnmatched(&c.onlyAtSource, b.Offset)
		}
	}
}

func (c *comparison) noteUnmatched(count *int64, offset int64) {
	*count++
	if c.firstUnmatched < 0 {
		c.firstUnmatched = offset
	}
}

// side is a partition in one cluster, with its bounds.
type side struct {
	cluster    *cluster
	topic      *topic
	index      int32
	start, end int64
}

// sides returns the partitions of a topic.
func (c *cluster) sides(ctx context.Context, name string) ([]side, error) {
	listed, err := c.describe(ctx, false, name)
	if err != nil {
		return nil, err
	}
	t := listed.topics[name]
	if t == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	starts, startErr := c.offsets(ctx, logStart, partitionsOf(t))
	ends, endErr := c.offsets(ctx, highWatermark, partitionsOf(t))
	var all []side
	for _, p := range partitionsOf(t) {
		all = append(all, side{c, t, p.index, starts[p], ends[p]})
	}
	return all, errors.Join(t.err, startErr, endErr)
}

// read returns the records from one offset up to another. advanced may be nil; it gets the number
// of offsets of each fetch.
func (s side) read(ctx context.Context, from, to int64, advanced func(int64)) digests {
	var held []mirroring.Digest
	at, to := max(from, s.start), min(to, s.end)
	return func() (*mirroring.Digest, error) {
		for {
			for len(held) > 0 {
				d := &held[0]
				held = held[1:]
				if d.Offset >= max(from, s.start) && d.Offset < to {
					return d, nil
				}
			}
			if at >= to {
				return nil, nil
			}
			before := at
			var err error
			_ = insist(ctx, func() error { // err has the result
				held, at, err = s.fetch(ctx, before)
				if errors.Is(err, kerr.OffsetOutOfRange) { // deleted records do not return
					return nil
				}
				return err
			})
			if err != nil {
				return nil, fmt.Errorf("partition %d at offset %d: %w", s.index, before, err)
			}
			if advanced != nil {
				advanced(min(at, to) - before)
			}
		}
	}
}

// fetch returns the records of at least one batch, and the offset after them. After an error, the
// next fetch goes to the present leader.
func (s *side) fetch(ctx context.Context, offset int64) (all []mirroring.Digest, next int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	q := fetch.Request{Wait: fetchWait, Partitions: []fetch.Partition{
		{Topic: s.topic.name, TopicID: s.topic.id, Number: s.index, Offset: offset, MaxBytes: compareBytes}}}
	r, err := q.Send(ctx, s.cluster.kafka.Broker(int(s.topic.leaders[s.index])))
	next = offset
	if err == nil && len(r.Parts) == 1 {
		err = kerr.ErrorForCode(r.Parts[0].ErrorCode)
		for raw := r.Parts[0].RecordBatches; err == nil && len(raw) > 0; {
			var b record.Batch
			b, err = record.Check(raw)
			if err == nil {
				all, err = mirroring.AppendDigests(all, b)
				next = b.NextOffset()
				raw = raw[len(b):]
			}
		}
	}
	if next > offset && (err == nil || errors.Is(err, record.ErrShort)) {
		return all, next, nil
	}
	if listed, _ := s.cluster.describe(ctx, false, s.topic.name); listed != nil {
		if t := listed.topics[s.topic.name]; t != nil && t.id == s.topic.id && int(s.index) < len(t.leaders) {
			s.topic = t
		}
	}
	if err == nil {
		err = errors.New("the leader sends no records")
	}
	return nil, offset, err
}
