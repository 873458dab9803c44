package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// freshFor is for how long the check at a batch's append also holds for the index.
	freshFor = 4 * time.Second
	// headerReadBytes is how many bytes of a large read cost as much as one more small read.
	headerReadBytes = 8 << 10
)

// freshBatches know which batches this leader has appended a moment ago, from the log's end at two
// recent times.
type freshBatches struct{ older, newer logEnd }

type logEnd struct {
	offset int64
	at     time.Time
}

// include notes the log's end, and reports whether the batches from an offset on are fresh.
func (f *freshBatches) include(now time.Time, end, offset int64) bool {
	if now.Sub(f.newer.at).Abs() >= freshFor/2 {
		*f = freshBatches{older: f.newer, newer: logEnd{end, now}}
	}
	return offset >= f.newer.offset || (offset >= f.older.offset && now.Sub(f.older.at).Abs() < freshFor)
}

// readHeaders returns only the headers of a slice's batches. ok is false if that is no cheaper than
// reading the slice, or unless they show a record at each of its offsets.
func readHeaders(s logview.Slice) (part delivery.Batches, ok bool) {
	part.Next = s.First
	at := 0
	for at < s.Bytes {
		if s.Bytes < headerReadBytes || len(part.List) > 2+at/headerReadBytes {
			return part, false
		}
		b := make(record.Batch, record.HeaderSize)
		if n, _ := s.File.ReadAt(b, s.Position+int64(at)); n < len(b) {
			return part, false
		}
		// Only a header that was checked may have the index skip a batch.
		mayBeSkipped := b.Attributes().Has(record.Control|record.Transactional) || b.Count() <= 0
		if mayBeSkipped || b.BaseOffset() != part.Next || b.Count() != b.LastOffsetDelta()+1 || b.Size() < len(b) {
			return part, false
		}
		part.List = append(part.List, b)
		part.Next = b.NextOffset()
		at += b.Size()
	}
	return part, at == s.Bytes && part.Next == s.Next
}
