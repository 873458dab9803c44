package salvage

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/safeguards"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Check returns an error if writing would lose something: Troupe's own state, a newer value of a
// key, or the salvaged records themselves, whose files the user deletes next. It writes nothing.
func (w *Writer) Check(ctx context.Context, source *segment.Salvage) error {
	if err := w.refuseState(ctx); err != nil {
		return err
	}
	keys := keyTimes{seed: maphash.MakeSeed(), last: map[uint64]int64{}}
	var expired int64
	// WriteAll reports an unreadable batch, after the records before it.
	_ = source.Each(func(r *record.Record, _ segment.Position) error {
		if w.target.Expires(r.Timestamp) {
			expired++
		}
		if w.target.IsCompacted && r.Key != nil {
			keys.last[maphash.Bytes(keys.seed, r.Key)] = r.Timestamp
		}
		return nil
	})
	if expired > 0 && !safeguards.AreOn(ctx, w.client) {
		return fmt.Errorf("the retention of %s would delete %s at once: write to a topic with retention.ms=-1",
			w.target.Topic, text.Plural(expired, "old record"))
	}
	if len(keys.last) == 0 {
		return nil
	}
	newer, err := w.findNewer(ctx, keys)
	if err != nil {
		return fmt.Errorf("it is unknown whether the compacted topic %s has newer values: %w", w.target.Topic, err)
	}
	if newer != nil {
		return fmt.Errorf("%s is compacted, and the records would replace newer values, such as that of the key %q "+
			"from %s: write them to another topic", w.target.Topic, text.Clip(string(newer.Key), 60),
			newer.Timestamp.UTC().Format(time.RFC3339))
	}
	return nil
}

// keyTimes has the timestamp of each key's last salvaged record, by the key's hash.
type keyTimes struct {
	seed maphash.Seed
	last map[uint64]int64
}

var errFound = errors.New("found")

// findNewer returns a record of the target that is younger than the salvaged value of its key, or
// nil. A record that an interrupted run has written is not younger, so a run can be continued.
func (w *Writer) findNewer(ctx context.Context, keys keyTimes) (newer *kgo.Record, err error) {
	bounds, err := offsets.ListBounds(ctx, kadm.NewClient(w.client), true, w.target.Topic)
	if err != nil {
		return nil, err
	}
	q := logscan.Request{Topic: w.target.Topic, Committed: true, SkipDeleted: true,
		Bound: func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, w.target.Patience)
		}}
	for p := range bounds.End[q.Topic] {
		if w.target.Partition >= 0 && w.target.Partition != p {
			continue
		}
		if err := bounds.Problem(p); err != nil {
			return nil, err
		}
		q.Spans = append(q.Spans,
			logscan.Span{Partition: p, Start: bounds.In(bounds.Start, p), End: bounds.In(bounds.End, p)})
	}
	err = logscan.Read(ctx, w.client, q, func(r *kgo.Record) error {
		millis, isSalvaged := keys.last[maphash.Bytes(keys.seed, r.Key)]
		if !isSalvaged || r.Timestamp.UnixMilli() <= millis {
			return nil
		}
		newer = r
		return errFound
	})
	if newer != nil {
		return newer, nil
	}
	return nil, err
}
