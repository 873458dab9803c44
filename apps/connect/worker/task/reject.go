package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// rejection is a record for which a sink has failed. A failed sink cannot be flushed, so the next
// run ends in order before that record. The zero value is none.
type rejection struct {
	from   connect.Partition
	offset int64
	err    error
}

// takeAt returns the error once, if this is its record and earlier ones are not committed.
func (r *rejection) takeAt(p connect.Partition, offset int64, at *place) error {
	if r.offset != offset || r.from != p {
		return nil
	}
	err := r.err
	*r = rejection{}
	if at.read <= at.progress.Next {
		return nil
	}
	return err
}

// reject is the function Reject of the sink's task.
func (s *sinkRun) reject(ctx context.Context, r *connect.Record, reason error) error {
	original := &kgo.Record{Topic: r.From.Topic, Partition: r.From.Number, Offset: r.Offset}
	kept := s.originals[r.From]
	i, found := slices.BinarySearchFunc(kept, r.Offset, func(k *kgo.Record, offset int64) int { return cmp.Compare(k.Offset, offset) })
	if found {
		original = kept[i]
	} else if s.plan.Config.Has("errors.deadletterqueue.topic.name") {
		return fmt.Errorf("offset %d of %s is rejected too late for a dead letter: %w", r.Offset, r.From, reason)
	}
	if err := s.skip(ctx, original, &plan.Failure{Stage: plan.StagePut, Class: s.plan.Connector.Class, Err: reason}); err != nil {
		s.rejected = rejection{r.From, r.Offset, err}
		return err
	}
	s.unflushed--
	if len(s.letters) == 0 {
		return nil
	}
	return s.commit(ctx, nil)
}
