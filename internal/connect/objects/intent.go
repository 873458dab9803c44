package objects

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/troupe-broker/troupe/internal/connect/objects/format"
)

// intent is the stored form of a batch, the State of a checkpoint. It is committed before any of
// the objects is written. It assigns offsets to keys, so neither the clock nor later settings
// change which object has a record.
type intent struct {
	Version int           `json:"version"`
	Format  format.Format `json:"format"`
	Writer  string        `json:"writer,omitempty"`
	Keys    []string      `json:"keys"`
	// Runs has three uvarints for each: the offsets since the last, its length, and its key's number.
	Runs []byte `json:"runs"`
}

const intentVersion = 1

func (b *batch) intent() string {
	in := intent{Version: intentVersion, Format: b.format, Writer: b.writer}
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
	b := &batch{format: in.Format, writer: in.Writer}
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
