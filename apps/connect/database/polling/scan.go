package polling

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// batchBytesMax ends a batch, whatever batch.max.rows allows.
	batchBytesMax = 1 << 20
	// recordBytes and valueBytes estimate the memory of a row beside its texts.
	recordBytes, valueBytes = 256, 128
)

// scan is one poll of a relation. It reads one row ahead, to know whether a tie has ended.
type scan struct {
	db     Database
	stream *stream
	layout *layout

	// sent is the position of the last row in a batch. While isTied is set, more rows may have that
	// position, and tie describes those before them.
	sent   position
	tie    tie
	isTied bool

	rows Rows
	// mayBeCut is set if query.suffix can end the rows in the middle of a tie.
	mayBeCut bool
	// row is the next one, and at its position. It is nil when isDone is set.
	row    [][]byte
	at     position
	isDone bool
}

// idleScan returns a scan without rows, which only stores a new offset.
func idleScan(st *stream) *scan { return &scan{stream: st, layout: st.layout, isDone: true} }

// resumeTie continues among the rows of one position. If the rows that were sent cannot be found
// again, it returns false, and the scan sends all rows of that position.
func (s *scan) resumeTie(ctx context.Context, stored tie) (isExact bool, err error) {
	s.isTied = true
	if !slices.Equal(stored.Columns, s.layout.order.columns()) || len(stored.Key) != len(s.layout.key) {
		return false, nil
	}
	var found tie
	if stored.Rows > 0 {
		rows := s.db.Select(ctx, Selection{From: s.stream.Relation, Order: s.layout.order, Equal: s.sent.terms(), Limit: stored.Rows})
		for row, err := rows.Next(); err != io.EOF; row, err = rows.Next() {
			if err != nil {
				return false, err
			}
			found.add(s.db, s.layout, row)
		}
	}
	if found.Rows != stored.Rows || found.Checksum != stored.Checksum {
		return false, nil
	}
	s.tie = stored
	return true, nil
}

// unsent selects the rows after the last one that was sent.
func (s *scan) unsent() Selection {
	selection := Selection{From: s.stream.Relation, Order: s.layout.order}
	switch {
	case !s.isTied:
		selection.Above = s.sent.terms()
	case len(s.tie.Key) > 0:
		selection.Above = s.sent.terms()
		for _, value := range s.tie.Key {
			selection.Above = append(selection.Above, value)
		}
	default:
		selection.AtLeast = s.sent.terms()
		selection.Skip = s.tie.Rows
	}
	return selection
}

// advance reads the next row. After a LIMIT it reads on to the end of the tie.
func (s *scan) advance(ctx context.Context) (err error) {
	s.row, err = s.rows.Next()
	if err == io.EOF && s.mayBeCut && s.isTied {
		s.mayBeCut = false
		rest := s.unsent()
		rest.Equal = s.sent.terms()
		s.rows = s.db.Select(ctx, rest)
		s.row, err = s.rows.Next()
	}
	switch err {
	case nil:
		s.at, err = s.layout.position(s.db, s.row)
	case io.EOF:
		s.isDone = true
		err = s.db.End(ctx)
	}
	if s.isDone || s.at != s.sent {
		s.isTied = false
		s.tie = tie{Key: s.tie.Key[:0]}
	}
	return err
}

// fill returns the next batch. Only its size in bytes ends it within a tie.
func (s *scan) fill(ctx context.Context, rowsMax int) (b connect.Batch, err error) {
	count := 0
	for size := 0; !s.isDone && size < batchBytesMax && (count < rowsMax || s.isTied); count++ {
		size += recordBytes
		for _, value := range s.row {
			size += valueBytes + len(value)
		}
		if err := s.addRow(&b); err != nil && count == 0 {
			return b, err
		} else if err != nil { // the next batch fails, after the earlier rows are committed
			break
		}
		if err := s.advance(ctx); err != nil {
			return connect.Batch{}, err
		}
	}
	if s.rows != nil && !s.layout.isBulk() && (count > 0 || s.stream.offset.Tie != nil) {
		s.stream.offset = s.layout.offsetOf(s.sent)
		s.stream.isStored = false
		if s.isTied {
			s.stream.offset.Tie = &tie{s.layout.order.columns(), slices.Clone(s.tie.Key), s.tie.Rows, s.tie.Checksum}
		}
	}
	b.Offsets, err = s.stream.newOffsets()
	return b, err
}

// addRow returns the error of a loss. Any other error makes the row a bad one.
func (s *scan) addRow(b *connect.Batch) error {
	value, err := s.layout.value(s.db, s.row)
	switch loss, isLoss := errors.AsType[*connect.LossError](err); {
	case err == nil:
		b.Records = append(b.Records, connect.Record{Topic: s.stream.topic, Value: value})
	case isLoss:
		return loss
	case s.layout.isBulk():
		b.Skipped = append(b.Skipped, fmt.Errorf("a row of %s, %w", s.stream.Relation, err))
	default:
		b.Skipped = append(b.Skipped, fmt.Errorf("the row %v of %s, %w", s.at.terms(), s.stream.Relation, err))
	}
	s.sent = s.at
	s.isTied = s.layout.order.ByContent || len(s.layout.key) > 0
	s.tie.add(s.db, s.layout, s.row)
	return nil
}
