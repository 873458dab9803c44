package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/logscan"
)

const (
	// mergeBytes is shared by the fetches of all partitions that are merged.
	mergeBytes    = 1 << 20
	fetchBytesMin = 32 << 10
	// A sample has up to sampleRecords from each partition, until it has sampleTotal.
	sampleRecords = 32
	sampleTotal   = 128
)

// readSample returns some records from the start of the range, without their values.
func readSample(ctx context.Context, o *Options, source *topic) (sample []*kgo.Record, err error) {
	whole := checkpoint{Partition: o.Partition, From: o.From, To: o.To}
	b, err := listRange(ctx, source, &whole.From.Spec, &whole.To.Spec)
	if err != nil {
		return nil, err
	}
	spans, err := whole.remaining(b, source.partitions)
	q := logscan.Request{Topic: source.name, SkipDeleted: true, Bound: o.bound, FetchBytes: fetchBytesMin}
	fetcher := logscan.NewFetcher(source.kafka, q, source.id)
	defer fetcher.Close()
	for ; err == nil && len(spans) > 0 && len(sample) < sampleTotal; spans = spans[1:] {
		var records []*kgo.Record
		records, _, err = fetcher.Fetch(ctx, spans[0])
		for _, r := range records[:min(len(records), sampleRecords)] {
			sample = append(sample, &kgo.Record{Key: slices.Clone(r.Key), Partition: r.Partition, Attrs: r.Attrs})
		}
	}
	return sample, fault.Explain(source.name, err)
}

// chunk has records in the order in which they are written. After them, one partition is copied up
// to next, which also passes markers and gaps.
type chunk struct {
	records   []*kgo.Record
	partition int32
	next      int64
	// skipped counts the deleted offsets before next.
	skipped int64
	// mayLackTombstones is set for a gap that compaction can have left by removing a tombstone.
	mayLackTombstones bool
	// err is set in the last chunk, which has nothing else.
	err error
}

// errComplete ends a run that has copied its range.
var errComplete = errors.New("the copy is complete")

// reader fetches the source's committed records ahead of the writer.
type reader struct {
	source      *topic
	fetcher     *logscan.Fetcher
	skipDeleted bool
	// since is checkpoint.Since.
	since  time.Time
	chunks chan chunk
}

// startReader reads a plan's spans until ctx ends.
func startReader(ctx context.Context, o *Options, source *topic, p *plan) <-chan chunk {
	r := &reader{source: source, skipDeleted: o.SkipDeleted, since: p.state.Since, chunks: make(chan chunk)}
	q := logscan.Request{Topic: source.name, Committed: true, Bound: o.bound}
	read := r.rotate
	if p.state.Routing.ByKey && len(p.spans) > 1 {
		read = r.merge
		q.FetchBytes = int32(max(fetchBytesMin, mergeBytes/len(p.spans)))
	}
	r.fetcher = logscan.NewFetcher(source.kafka, q, source.id)
	go func() {
		defer r.fetcher.Close()
		r.send(ctx, chunk{err: cmp.Or(read(ctx, slices.Clone(p.spans)), errComplete)})
	}()
	return r.chunks
}

// send drops the chunk once ctx has ended, and then all later chunks too.
func (r *reader) send(ctx context.Context, c chunk) {
	if ctx.Err() == nil {
		select {
		case r.chunks <- c:
		case <-ctx.Done():
		}
	}
}

// rotate reads the partitions in turns, so that none waits while retention deletes its start.
func (r *reader) rotate(ctx context.Context, spans []logscan.Span) error {
	for ; len(spans) > 0; spans = spans[1:] {
		c, err := r.fetch(ctx, &spans[0])
		if err != nil {
			return err
		}
		r.send(ctx, c)
		if spans[0].Start < spans[0].End {
			spans = append(spans, spans[0])
		}
	}
	return nil
}

// cursor is a partition's fetched records that are not merged yet, and the span after them.
type cursor struct {
	chunk
	rest logscan.Span
}

func newestFirst(a, b *cursor) int {
	return cmp.Or(b.records[0].Timestamp.Compare(a.records[0].Timestamp), cmp.Compare(b.partition, a.partition))
}

// merge interleaves the partitions by timestamp, and keeps the order within each.
func (r *reader) merge(ctx context.Context, unfetched []logscan.Span) error {
	var ready []*cursor // sorted by newestFirst
	var merged []*kgo.Record
	for len(unfetched)+len(ready) > 0 {
		var c *cursor
		if len(unfetched) > 0 {
			fetched, err := r.fetch(ctx, &unfetched[0])
			if err != nil {
				return err
			}
			c, unfetched = &cursor{fetched, unfetched[0]}, unfetched[1:]
		} else {
			c, ready = ready[len(ready)-1], ready[:len(ready)-1]
			merged = append(merged, c.records[0])
			c.records = c.records[1:]
		}
		if len(c.records) > 0 {
			at, _ := slices.BinarySearchFunc(ready, c, newestFirst)
			ready = slices.Insert(ready, at, c)
			continue
		}
		c.records, merged = merged, nil
		r.send(ctx, c.chunk)
		if c.rest.Start < c.rest.End {
			unfetched = append(unfetched, c.rest)
		}
	}
	return nil
}

// fetch takes a chunk from the start of a span.
func (r *reader) fetch(ctx context.Context, span *logscan.Span) (c chunk, err error) {
	c.partition = span.Partition
	c.records, c.next, err = r.fetcher.Fetch(ctx, *span)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		c.next, err = r.passDeleted(ctx, *span)
		c.skipped = c.next - span.Start
	}
	hasGaps := err == nil && int64(len(c.records)) < c.next-span.Start && r.fetcher.HasSeenGap()
	c.mayLackTombstones = hasGaps && r.source.hasPolicy("compact") &&
		time.Since(r.since).Milliseconds() > r.source.limit("delete.retention.ms")
	if c.mayLackTombstones && !r.skipDeleted {
		err = errors.New(lateForTombstones + ": raise it and copy to a new topic, or accept that with --skip-deleted")
	}
	if err != nil {
		return c, fault.Explain(fmt.Sprintf("%s/%d at offset %d", r.source.name, span.Partition, span.Start), err)
	}
	span.Start = c.next
	return c, nil
}

const lateForTombstones = "deleted keys may remain in the target, because the copy has been behind " +
	"for longer than the source's delete.retention.ms"

// passDeleted returns the offset after the deleted start of a span.
func (r *reader) passDeleted(ctx context.Context, span logscan.Span) (int64, error) {
	b, err := r.source.bounds(ctx)
	if err != nil {
		return 0, err
	}
	start := min(b.In(b.Start, span.Partition), span.End)
	switch {
	case start <= span.Start:
		return 0, errors.New("the partition was truncated")
	case !r.skipDeleted:
		return 0, fmt.Errorf("offsets %d to %d were deleted before they were copied: --skip-deleted continues without them",
			span.Start, start-1)
	}
	return start, nil
}
