// Package offsets finds the offsets of places in a topic, such as its start or a time. It serves
// the SDK's packages and the commands, and is no public API.
package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Spec is where to begin or end in every partition.
type Spec struct {
	Kind Kind
	N    int64 // offset, distance from the end, or milliseconds since 1970
}

// Kind is how a Spec names its place.
type Kind uint8

// The kinds of a Spec.
const (
	Nowhere Kind = iota
	AtStart
	AtEnd
	AtOffset
	BeforeEnd
	AtTime
)

// Bounds are the start and end offsets of partitions, and their offsets at given times.
type Bounds struct {
	Topic      string
	Start, End kadm.ListedOffsets
	AtTime     map[int64]kadm.ListedOffsets
}

// ListBounds lists the offsets of a topic. An error of a single partition is returned by
// Problem. With committed, a partition ends before its first open transaction.
func ListBounds(ctx context.Context, a *kadm.Client, committed bool, topic string, places ...Spec) (*Bounds, error) {
	b := &Bounds{Topic: topic, AtTime: map[int64]kadm.ListedOffsets{}}
	var err error
	b.Start, err = EachListed(a.ListStartOffsets(ctx, topic))
	listEnds := a.ListEndOffsets
	if committed {
		listEnds = a.ListCommittedOffsets
	}
	if err == nil {
		b.End, err = EachListed(listEnds(ctx, topic))
	}
	for _, p := range places {
		if p.Kind == AtTime && err == nil {
			b.AtTime[p.N], err = EachListed(a.ListOffsetsAfterMilli(ctx, p.N, topic))
		}
	}
	return b, err
}

// EachListed stores the error of a request to one broker at each of its partitions, such as those
// without a leader, so that the other partitions count.
func EachListed(listed kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	var shards *kadm.ShardErrors
	if !errors.As(err, &shards) {
		return listed, err
	}
	for _, shard := range shards.Errs {
		request, ok := shard.Req.(*kmsg.ListOffsetsRequest)
		if !ok {
			return nil, err
		}
		for _, t := range request.Topics {
			if listed[t.Topic] == nil {
				listed[t.Topic] = map[int32]kadm.ListedOffset{}
			}
			for _, p := range t.Partitions {
				listed[t.Topic][p.Partition] = kadm.ListedOffset{Topic: t.Topic, Partition: p.Partition, Offset: -1, Err: shard.Err}
			}
		}
	}
	return listed, nil
}

// Problem returns why a partition's offsets are not known.
func (b *Bounds) Problem(partition int32) error {
	all := []kadm.ListedOffsets{b.Start, b.End}
	for _, listed := range b.AtTime {
		all = append(all, listed)
	}
	for _, listed := range all {
		if o, ok := listed.Lookup(b.Topic, partition); !ok || o.Err != nil {
			return fmt.Errorf("%s/%d: %w", b.Topic, partition, cmp.Or(o.Err, ErrNotListed))
		}
	}
	return nil
}

// ErrNotListed is the error for a partition that a response lacks.
var ErrNotListed = errors.New("the broker has not returned its offsets")

// Problems returns the first problem of the partitions.
func (b *Bounds) Problems(partitions []int32) error {
	for _, p := range partitions {
		if err := b.Problem(p); err != nil {
			return err
		}
	}
	return nil
}

// Offset resolves a place in a partition, within the start and end offsets.
func (b *Bounds) Offset(partition int32, p Spec) int64 {
	first, last := b.In(b.Start, partition), b.In(b.End, partition)
	switch p.Kind {
	case AtStart:
		return first
	case AtOffset:
		return max(first, p.N)
	case BeforeEnd:
		return max(first, last-p.N)
	case AtTime:
		if o := b.In(b.AtTime[p.N], partition); o >= 0 {
			return o
		}
	}
	return last
}

// In returns the listed offset of a partition, -1 if there is none.
func (b *Bounds) In(listed kadm.ListedOffsets, partition int32) int64 {
	o, ok := listed.Lookup(b.Topic, partition)
	if !ok {
		return -1
	}
	return o.Offset
}
