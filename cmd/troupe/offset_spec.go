package main

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// parseOffsetSpec parses the values of --from and --to.
func parseOffsetSpec(flag, text string) (offsets.Spec, error) {
	switch text {
	case "":
		return offsets.Spec{}, nil
	case "start":
		return offsets.Spec{Kind: offsets.AtStart}, nil
	case "end":
		return offsets.Spec{Kind: offsets.AtEnd}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if n < 0 {
			return offsets.Spec{Kind: offsets.BeforeEnd, N: -n}, nil
		}
		return offsets.Spec{Kind: offsets.AtOffset, N: n}, nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return offsets.Spec{Kind: offsets.AtTime, N: t.UnixMilli()}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil {
		return offsets.Spec{Kind: offsets.AtTime, N: time.Now().Add(-ago).UnixMilli()}, nil
	}
	return offsets.Spec{}, usagef("%s %s: write start, end, an offset, -N, a time like 2026-11-20T12:00:00Z, or how long ago, like 1h30m",
		flag, text)
}

// resolveRanges sets the start and end of every range. A partition whose offsets cannot be listed,
// such as one without a leader, is read once that is possible. If an end is wanted, it is an error.
func resolveRanges(ctx context.Context, a *kadm.Client, committed bool, topic string, from, to offsets.Spec,
	spans map[int32]*offsetRange) error {
	b, err := offsets.ListBounds(ctx, a, committed, topic, from, to)
	if err != nil {
		return err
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
		if to.Kind != offsets.Nowhere {
			s.end = b.Offset(p, to)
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
