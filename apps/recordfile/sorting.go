package recordfile

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// spooled is the place of an object in a temporary file.
type spooled struct {
	from            Origin
	at              int64
	size, partition int32
	offset, millis  int64
}

// sortedEntries reads objects from a temporary file in the order of their timestamps. They stay
// the bytes that they were: jq would round long numbers, and replace kcat's binary bytes.
type sortedEntries struct {
	file  *os.File
	index []spooled
}

// sortByTime reads all entries. failed has the first error, if there is one.
func sortByTime(next func() entry) (s *sortedEntries, failed entry) {
	file, err := os.CreateTemp("", "troupe-import-")
	s = &sortedEntries{file: file}
	if err != nil {
		return s, entry{err: fmt.Errorf("--order-by-time needs a temporary file, so check $TMPDIR: %w", err)}
	}
	_ = os.Remove(file.Name()) // Windows removes no open file
	out, at := bufio.NewWriterSize(file, 1<<16), int64(0)
	for e := next(); !errors.Is(e.err, io.EOF); e = next() {
		if e.err == nil && e.record.Timestamp.IsZero() {
			e.err = errors.New("the record has no timestamp for --order-by-time")
		}
		if e.err == nil {
			_, e.err = out.Write(e.object)
		}
		if e.err != nil {
			return s, e
		}
		r := e.record
		s.index = append(s.index,
			spooled{e.from, at, int32(len(e.object)), r.Partition, r.Offset, r.Timestamp.UnixMilli()})
		at += int64(len(e.object))
	}
	mergeByTime(s.index)
	return s, entry{err: out.Flush()}
}

// mergeByTime sorts by timestamp, but keeps the order of each partition's offsets, as a copy does.
// A producer's clock can go back, and a key's newer record must still come last.
func mergeByTime(index []spooled) {
	slices.SortStableFunc(index, func(a, b spooled) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
	for i := 1; i < len(index); i++ {
		if before := index[i-1]; before.offset >= 0 && before.partition == index[i].partition {
			index[i].millis = max(index[i].millis, before.millis)
		}
	}
	slices.SortStableFunc(index, func(a, b spooled) int { return cmp.Compare(a.millis, b.millis) })
}

func (s *sortedEntries) next(ctx context.Context, parser *Parser) entry {
	if len(s.index) == 0 {
		return entry{err: io.EOF}
	}
	place := s.index[0]
	s.index = s.index[1:]
	e := entry{from: place.from, object: make([]byte, place.size)}
	if _, err := s.file.ReadAt(e.object, place.at); err != nil {
		e.err = fmt.Errorf("its temporary file cannot be read: %v", err) // io.EOF would end the import
		return e
	}
	e.record, e.err = parser.Parse(ctx, e.object)
	return e
}

func (s *sortedEntries) close() {
	if s.file != nil {
		s.file.Close()
		_ = os.Remove(s.file.Name()) // it is gone already, except on Windows
	}
}
