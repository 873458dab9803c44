package topiccopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/client/position"
)

const separateCopy = "choose another target, or start a separate copy into this one with --append and a new --name"

// plan is the work of one run.
type plan struct {
	state checkpoint
	// spans are not empty.
	spans []logscan.Span
	// began is a time before the ends of the spans were listed.
	began time.Time
}

// makePlan continues the stored checkpoint, or begins a copy.
func makePlan(ctx context.Context, o *Options, source, target *topic, sample []*kgo.Record) (*plan, error) {
	saved, err := loadCheckpoint(ctx, target.kafka, o.CheckpointTopic, checkpointKey(o, source, target))
	if err != nil {
		return nil, fmt.Errorf("the checkpoints (--checkpoint-topic): %w", err)
	}
	p := &plan{began: time.Now()}
	p.state = checkpoint{Version: checkpointVersion, SourceID: source.id[:], Partition: o.Partition,
		From: o.From, To: o.To, Since: p.began, Routing: newRouting(o, source, target, sample)}
	if saved != nil {
		err = p.state.resume(*saved, o)
	} else if !o.Append {
		err = requireEmpty(ctx, target)
	}
	if err == nil && p.state.Records == 0 && o.Partitioner == "" && target.partitions > 1 {
		err = followTarget(ctx, o, &p.state.Routing, target, sample)
	}
	if err != nil {
		return nil, err
	}
	b, err := listRange(ctx, source, &p.state.From.Spec, &p.state.To.Spec)
	if err == nil {
		p.spans, err = p.state.remaining(b, source.partitions)
	}
	return p, err
}

// followTarget makes a copy put keys where the target's records have them.
func followTarget(ctx context.Context, o *Options, r *routing, target *topic, sample []*kgo.Record) error {
	keys, err := logscan.NewestKeys(ctx, target.kafka, target.name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		o.warnf("without READ on %s it is unknown where its keys are: --partitioner places them", target.name)
	} else if err != nil {
		return fmt.Errorf("the keys of %s cannot be read, so choose a --partitioner: %w", target.name, err)
	}
	before := *r
	switch isKnown := r.follow(keys, sample); {
	case !isKnown && target.hasPolicy("compact"):
		return fmt.Errorf(unknownKeys+": choose --partitioner with %s", target.name, partitioner.Names)
	case !isKnown:
		o.warnf(unknownKeys, target.name)
	case r.Partitioner != before.Partitioner:
		o.warnf("keys are placed with %s, as in %s", r.Partitioner, target.name)
	}
	return nil
}

const unknownKeys = "the keys in %s follow no single known partitioner, so a key may get a second partition"

func requireEmpty(ctx context.Context, target *topic) error {
	b, err := target.bounds(ctx)
	for p := int32(0); p < target.partitions && err == nil; p++ {
		if b.In(b.End, p) > b.In(b.Start, p) {
			return fmt.Errorf("%s has records, and no checkpoint of this copy: --append adds the whole range to them",
				target.name)
		}
	}
	return err
}

// listRange lists the offsets for a range. It corrects positions that can only be Unix times.
func listRange(ctx context.Context, source *topic, from, to *offsets.Spec) (*offsets.Bounds, error) {
	b, err := source.bounds(ctx, *from, *to)
	if err != nil {
		return nil, err
	}
	var highest int64
	for p := range source.partitions {
		highest = max(highest, b.In(b.End, p))
	}
	if f, t := position.Reconsider(*from, highest), position.Reconsider(*to, highest); f != *from || t != *to {
		*from, *to = f, t
		return listRange(ctx, source, from, to)
	}
	if from.Kind == to.Kind && from.Kind != offsets.BeforeEnd && from.N > to.N {
		return nil, fmt.Errorf("the range of %s is empty: --from is after --to", source.name)
	}
	return b, nil
}

// resume adds the progress of earlier runs to a new checkpoint. Until a record is copied, a run may
// choose another range or routing.
func (c *checkpoint) resume(saved checkpoint, o *Options) error {
	c.Aborted = saved.Aborted || saved.Running
	sameSource := bytes.Equal(saved.SourceID, c.SourceID)
	sameStart := saved.Partition == c.Partition && (saved.From.Text == c.From.Text || saved.From.Spec == c.From.Spec)
	switch {
	case saved.Records == 0 && !(sameSource && sameStart):
		return nil
	case !sameSource:
		return fmt.Errorf("%s was deleted and created again since this copy began: %s", o.Source.Topic, separateCopy)
	case saved.Partition != c.Partition:
		return fmt.Errorf("this copy began with other partitions of %s: %s", o.Source.Topic, separateCopy)
	case !sameStart:
		return fmt.Errorf("this copy began with --from %s: repeat that, %s", saved.From.Text, separateCopy)
	}
	c.From = saved.From
	if saved.To.Text == c.To.Text {
		c.To = saved.To
	}
	c.Next = saved.Next
	c.Records = saved.Records
	c.Skipped = saved.Skipped
	if saved.Records == 0 {
		return nil
	}
	c.Since = saved.Since
	return c.Routing.resume(saved.Routing, o.Partitioner)
}

// remaining fills Next for new partitions, and returns the offsets to copy. A span can begin below
// the log start, so that the reader reports the deleted records.
func (c *checkpoint) remaining(b *offsets.Bounds, partitions int32) (spans []logscan.Span, err error) {
	resolve := func(p int32, at offsets.Spec) int64 {
		if at.Kind == offsets.AtOffset {
			return at.N
		}
		return b.Offset(p, at)
	}
	isNew, from := len(c.Next) == 0, c.From.Spec
	for p := range partitions {
		switch {
		case int(p) < len(c.Next):
		case isNew, from.Kind == offsets.AtOffset:
			c.Next = append(c.Next, resolve(p, from))
		default: // the partition was added after the first run
			c.Next = append(c.Next, 0)
		}
		if c.Partition >= 0 && p != c.Partition {
			continue
		}
		next, last := c.Next[p], b.In(b.End, p)
		if !isNew && next > last && from != (offsets.Spec{Kind: offsets.AtOffset, N: next}) {
			return nil, fmt.Errorf("%s/%d was truncated to offset %d after it was copied up to %d: %s",
				b.Topic, p, last, next, separateCopy)
		}
		if end := min(resolve(p, c.To.Spec), last); next < end {
			spans = append(spans, logscan.Span{Partition: p, Start: next, End: end})
		}
	}
	return spans, nil
}

// progress counts the offsets of the spans that are copied, and all of them.
func (p *plan) progress() (done, total int64) {
	for _, span := range p.spans {
		done += p.state.Next[span.Partition] - span.Start
		total += span.End - span.Start
	}
	return done, total
}
