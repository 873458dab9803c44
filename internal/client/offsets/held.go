package offsets

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Held is the part of a partition that begins with its oldest open transaction. Deleting or
// skipping a piece of it can leave consumers with a part of a transaction that is committed later.
type Held struct {
	// Stable is the last stable offset, and End the high watermark.
	Stable, End int64
	// Err is why the offsets are unknown.
	Err error
}

// Count returns the number of held offsets.
func (h Held) Count() int64 { return max(h.End-h.Stable, 0) }

// ListHeld returns the held part of each partition of a topic.
func ListHeld(ctx context.Context, a *kadm.Client, topic string) (map[int32]Held, error) {
	// In this order, records without a transaction that arrive meanwhile do not count as held.
	ends, err := EachListed(a.ListEndOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	stables, err := EachListed(a.ListCommittedOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	all := map[int32]Held{}
	for partition, end := range ends[topic] {
		stable, isListed := stables.Lookup(topic, partition)
		if err := cmp.Or(end.Err, stable.Err); err != nil || !isListed {
			all[partition] = Held{Err: fmt.Errorf("%s/%d: %w", topic, partition, cmp.Or(err, ErrNotListed))}
			continue
		}
		all[partition] = Held{Stable: stable.Offset, End: end.Offset}
	}
	return all, nil
}
