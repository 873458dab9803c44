package objects

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/troupe-broker/troupe/sdk/connect/objects/format"
)

const (
	// intentBytesMax keeps an intent well within one record of the offsets topic.
	intentBytesMax = 128 << 10
	// objectBytes and runBytes are their memory beside that of the records.
	objectBytes = 1024
	runBytes    = 24
)

// batch has objects for a range of offsets of one partition.
type batch struct {
	format  format.Format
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
	buffer format.Buffer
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

// addObject returns the number of a new object.
func (b *batch) addObject(o *object) int {
	b.objects = append(b.objects, o)
	b.bytes += objectBytes + len(o.key)
	b.intentBytes += len(o.key)
	return len(b.objects) - 1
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

// intent is the stored form of a batch, the State of a checkpoint. It is committed before any of
// the objects is written. It assigns offsets to keys, so neither the clock nor later settings
// change which object has a record.
type intent struct {
	Version int           `json:"version"`
	Format  format.Format `json:"format"`
	Keys    []string      `json:"keys"`
	// Runs has three uvarints for each: the offsets since the last, its length, and its key's number.
	Runs []byte `json:"runs"`
}

const intentVersion = 1

func (b *batch) intent() string {
	in := intent{Version: intentVersion, Format: b.format}
	for _, o := range b.objects {
		in.Keys = append(in.Keys, o.key)
	}
	end := int64(0)
	for _, r := range b.runs {
		for _, n := range [...]int64{r.first - end, r.end - r.first, int64(r.object)} {
			in.Runs = binary.AppendUvarint(in.Runs, uint64(n))
		}
		end = r.end
	}
	data, _ := json.Marshal(in) // strings and numbers cannot fail
	return string(data)
}

// parseIntent returns a batch whose objects have no records yet.
func parseIntent(state string) (*batch, error) {
	unreadable := errors.New("its checkpoint is not one of this sink in this version: stop the connector and set its offsets")
	var in intent
	if json.Unmarshal([]byte(state), &in) != nil || in.Version != intentVersion || len(in.Runs) == 0 {
		return nil, unreadable
	}
	b := &batch{format: in.Format}
	for _, key := range in.Keys {
		b.addObject(&object{key: key})
	}
	for end := int64(0); len(in.Runs) > 0; end = b.end() {
		var parts [3]int64
		for i := range parts {
			n, size := binary.Uvarint(in.Runs)
			if size <= 0 || int64(n) < 0 {
				return nil, unreadable
			}
			parts[i] = int64(n)
			in.Runs = in.Runs[size:]
		}
		if parts[2] >= int64(len(in.Keys)) {
			return nil, unreadable
		}
		b.runs = append(b.runs, run{end + parts[0], end + parts[0] + parts[1], int(parts[2])})
	}
	return b, nil
}
