package capture

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sender hands batches to the worker, and tracks which of them are durable.
type sender struct {
	options *options
	events  *core.Events
	feed    *core.Feed
	at      *position
	// tables, generated and early are nil with table.sync.
	generated *generatedValues
	tables    *tableState
	early     *comparison

	// confirmed is the LSN of the last offset that is durable. The slot never gets a later one.
	confirmed atomic.Uint64
	// isFinal is set when the last offset of snapshot.mode=initial_only is durable.
	isFinal atomic.Bool
}

// flush hands the records so far to Poll, with the position after them.
func (s *sender) flush(ctx context.Context) error {
	var read map[uint32]membership
	if s.tables != nil {
		s.tables.remember()
		if s.tables.failure != nil {
			return s.tables.failure
		}
		if err := s.generated.complete(ctx); err != nil {
			return err
		}
		if err := s.early.correctEarlyInserts(ctx); err != nil {
			return err
		}
		read = s.tables.read
	}
	lsn, isFinal := uint64(s.at.LSN), s.at.IsFinal
	offsets := []connect.Offset{{Partition: s.options.partition(), Position: s.at.fields(read)}}
	return s.feed.Send(ctx, s.events, offsets, func() {
		s.confirmed.Store(lsn)
		s.isFinal.Store(isFinal)
	})
}

// lastBatch has the position and the time of a stream's last batch.
type lastBatch struct {
	lsn pglogrepl.LSN
	at  time.Time
}

// isBehind reports whether a position should be stored, even without records.
func (b lastBatch) isBehind(p *position) bool {
	return p.LSN != b.lsn && time.Since(b.at) >= statusInterval
}
