package objects

import "github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"

const (
	// intentBytesMax keeps an intent well within one record of the offsets topic.
	intentBytesMax = 128 << 10
	// objectBytes and runBytes are their memory beside that of the records.
	objectBytes = 1024
	runBytes    = 24
)

// batch has objects for a range of offsets of one partition.
type batch struct {
	// formats has that of the values, and then those of the other parts that have objects.
	formats []*format.Format
	// writer is the random name of the sink that began the batch. It marks the objects.
	writer  string
	objects []*object
	// runs are in the order of their offsets. A record outside them is in no object.
	runs    []run
	records int
	// bytes is its memory, and intentBytes about the size of its intent.
	bytes, intentBytes int
}

// object is one that is about to be written.
type object struct {
	key string
	// taken is the key that it would have, if an older object had not.
	taken string
	// buffer is nil if there is nothing to write, or nothing more.
	buffer *format.Writer
	format *format.Format
	// group has the objects with the parts of the same records, among them this one. They follow each
	// other in their batch, and runs refer to the first.
	group group
	// first and last are the offsets of its records.
	first, last int64
	// isWritten is set if a repeated batch has found it in the store.
	isWritten bool
}

// run is a range of offsets whose records all are in one object.
type run struct {
	first, end int64
	object     int
}

func (b *batch) first() int64 { return b.runs[0].first }
func (b *batch) end() int64   { return b.runs[len(b.runs)-1].end }

// addGroup returns the number of the first of some new objects.
func (b *batch) addGroup(g group) int {
	for _, o := range g {
		o.group = g
		b.bytes += objectBytes + len(o.key)
		b.intentBytes += len(o.key)
	}
	b.objects = append(b.objects, g...)
	return len(b.objects) - len(g)
}

// addOffset notes the object of a record.
func (b *batch) addOffset(offset int64, object int) {
	const encodedRunBytes = 5
	b.records++
	if last := len(b.runs) - 1; last >= 0 && b.runs[last].end == offset && b.runs[last].object == object {
		b.runs[last].end++
		return
	}
	b.runs = append(b.runs, run{offset, offset + 1, object})
	b.bytes += runBytes
	b.intentBytes += encodedRunBytes
}

// join appends a batch with later offsets.
func (b *batch) join(later *batch) {
	for _, r := range later.runs {
		r.object += len(b.objects)
		b.runs = append(b.runs, r)
	}
	b.objects = append(b.objects, later.objects...)
	b.records += later.records
	b.bytes += later.bytes
	b.intentBytes += later.intentBytes
}
