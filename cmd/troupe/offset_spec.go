package main

import (
	"context"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
)

// parseOffsetSpec parses the values of --from and --to.
func parseOffsetSpec(flag, text string) (offsets.Spec, error) {
	if text == "" {
		return offsets.Spec{}, nil
	}
	spec, ok := position.Parse(text, time.UTC, time.Now())
	if !ok {
		return spec, usagef("%s %s: write start, end, an offset, -N, %s", flag, text, position.TimeForms)
	}
	return spec, nil
}

// parseMoment parses a time, or how long ago it was. An empty text is the zero time.
func parseMoment(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, ok := position.ParseTime(text, time.UTC, time.Now())
	if !ok {
		return at, usagef("%s %s: write %s", flag, text, position.TimeForms)
	}
	return at, nil
}

// highestEnd returns the highest end offset of a topic. It is the highest number if one is unknown.
func highestEnd(b *offsets.Bounds) (highest int64) {
	for _, o := range b.End[b.Topic] {
		if o.Err != nil {
			return math.MaxInt64
		}
		highest = max(highest, o.Offset)
	}
	return highest
}

// resolveRanges sets the start and end of every range. A partition whose offsets cannot be listed,
// such as one without a leader, is read once that is possible. If an end is wanted, it is an error.
func resolveRanges(ctx context.Context, a *kadm.Client, committed bool, topic string, from, to offsets.Spec,
	spans map[int32]*offsetRange) error {
	b, err := offsets.ListBounds(ctx, a, committed, topic, from, to)
	if err != nil {
		return err
	}
	if f, t := position.Reconsider(from, highestEnd(b)), position.Reconsider(to, highestEnd(b)); f != from || t != to {
		return resolveRanges(ctx, a, committed, topic, f, t, spans)
	}
	for p, s := range spans {
		if err := b.Problem(p); err != nil {
			if to.Kind != offsets.Nowhere {
				return err
			}
			s.begin = clientOffset(from)
			s.next = -1
			continue
		}
		s.next = b.Offset(p, from)
		s.begin = kgo.NewOffset().At(s.next)
		if from.Kind == offsets.AtOffset {
			s.deleted = s.next - from.N
		}
		if to.Kind != offsets.Nowhere {
			s.end = b.Offset(p, to)
			s.written = b.In(b.End, p)
		}
	}
	return nil
}

// clientOffset returns the place as an offset for the client to resolve.
func clientOffset(p offsets.Spec) kgo.Offset {
	switch p.Kind {
	case offsets.AtStart:
		return kgo.NewOffset().AtStart()
	case offsets.AtOffset:
		return kgo.NewOffset().At(p.N)
	case offsets.BeforeEnd:
		return kgo.NewOffset().AtEnd().Relative(-p.N)
	case offsets.AtTime:
		return kgo.NewOffset().AfterMilli(p.N)
	}
	return kgo.NewOffset().AtEnd()
}
