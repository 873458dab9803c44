package recordfile

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// After quietTime without records, an export asks whether any are left, for up to probeTimeout.
	quietTime    = time.Second
	probeTimeout = 5 * time.Second
)

// Export notices where the output of "troupe consume" differs from its topic.
//
// franz-go shows its progress only by records. If retention overtakes it, it continues at the log
// start offset without an error, and it waits forever if no record follows.
type Export struct {
	Topic string
	// IsCommitted is set for read_committed, HasEnd if the command ends at given offsets, and IsJSON
	// if the output can be imported.
	IsCommitted, HasEnd, IsJSON bool
	Warn                        func(string)

	deleted int64
	// undecided has the first printed offset of each transaction whose marker is not read yet.
	undecided  map[transaction]int64
	hasAborted bool
	// quietSince is the time of the first poll without records in a row.
	quietSince time.Time
}

type transaction struct {
	partition int32
	producer  int64
}

// WarnOfDeleted reports offsets that were gone before the command began.
func (e *Export) WarnOfDeleted(s logscan.Span) {
	if s.Start < s.End {
		e.Warn(fmt.Sprintf("%s/%d: offsets %d to %d were deleted before they were read",
			e.Topic, s.Partition, s.Start, s.End-1))
	}
}

func (e *Export) addDeleted(s logscan.Span) {
	e.WarnOfDeleted(s)
	e.deleted += max(s.End-s.Start, 0)
}

// Fetched takes a partition of a fetch before its records are printed. next is the offset after the
// last record, and end that of the range. Each is -1 if there is none.
func (e *Export) Fetched(p kgo.FetchPartition, next, end int64) {
	if len(p.Records) == 0 {
		return
	}
	e.quietSince = time.Time{}
	gap := logscan.Span{Partition: p.Partition, Start: next, End: min(p.LogStartOffset, p.Records[0].Offset)}
	if end >= 0 {
		gap.End = min(gap.End, end)
	}
	if next >= 0 {
		e.addDeleted(gap)
	}
}

// Exhausted takes the unread spans after a poll without records. It returns the partitions of those
// that have no record left, because retention or compaction has removed them.
func (e *Export) Exhausted(ctx context.Context, kafka *kgo.Client, unread []logscan.Span) (partitions []int32) {
	if e.quietSince.IsZero() {
		e.quietSince = time.Now()
	}
	if time.Since(e.quietSince) < quietTime {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for _, span := range unread {
		if span.Start >= 0 && span.Start < span.End && ctx.Err() == nil && e.isExhausted(ctx, kafka, span) {
			partitions = append(partitions, span.Partition)
		}
	}
	e.quietSince = time.Time{}
	return partitions
}

var errHasRecord = errors.New("the span has a record")

// isExhausted returns false after an error, which the consumer meets too.
func (e *Export) isExhausted(ctx context.Context, kafka *kgo.Client, span logscan.Span) bool {
	read := func(start int64) error {
		rest := logscan.Span{Partition: span.Partition, Start: start, End: span.End}
		q := logscan.Request{Topic: e.Topic, Spans: []logscan.Span{rest}, Committed: e.IsCommitted, FetchBytes: 1}
		return logscan.Read(ctx, kafka, q, func(*kgo.Record) error { return errHasRecord })
	}
	if err := read(span.Start); !errors.Is(err, kerr.OffsetOutOfRange) {
		return err == nil
	}
	starts, _ := kadm.NewClient(kafka).ListStartOffsets(ctx, e.Topic) // each partition has its error
	start, isListed := starts.Lookup(e.Topic, span.Partition)
	if !isListed || start.Err != nil || read(start.Offset) != nil {
		return false
	}
	e.addDeleted(logscan.Span{Partition: span.Partition, Start: span.Start, End: min(start.Offset, span.End)})
	return true
}

// Printed takes each printed record, and each marker.
func (e *Export) Printed(r *kgo.Record) {
	if !e.IsJSON || e.IsCommitted || e.hasAborted || !r.Attrs.IsTransactional() {
		return
	}
	of := transaction{r.Partition, r.ProducerID}
	first, isUndecided := e.undecided[of]
	switch {
	case r.Attrs.IsControl():
		delete(e.undecided, of)
		isAbort := len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == uint16(kmsg.ControlRecordKeyTypeAbort)
		if isUndecided && isAbort {
			e.hasAborted = true
			e.Warn(fmt.Sprintf("the output has aborted records, such as offset %d of %s/%d, %s",
				first, e.Topic, r.Partition, abortedRemedy))
		}
	case e.undecided == nil:
		e.undecided = map[transaction]int64{of: r.Offset}
	case !isUndecided:
		e.undecided[of] = r.Offset
	}
}

const abortedRemedy = "which an import would commit: leave out --read-committed=false"

// Finish returns an error if a range is incomplete.
func (e *Export) Finish() error {
	if len(e.undecided) > 0 && !e.hasAborted {
		e.Warn("the output ends within a transaction, so it may have aborted records, " + abortedRemedy)
	}
	if e.deleted > 0 && e.HasEnd {
		return fmt.Errorf("the output is incomplete: %s lost %s while it was read", e.Topic,
			text.Plural(e.deleted, "unread offset"))
	}
	return nil
}
