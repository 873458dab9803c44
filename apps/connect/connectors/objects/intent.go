package objects

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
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
	// Parts has the formats for keys and headers. Groups then has the numbers of the formats in each
	// group of objects, in the order of Keys. Number 0 is Format.
	Parts  []*format.Format `json:"parts,omitempty"`
	Groups [][]int          `json:"groups,omitempty"`
}

// intentVersion is the latest. An intent has version 1 if a worker of 0.3.0 can repeat it.
const intentVersion = 2

func (b *batch) version() int {
	f := *b.formats[0]
	known := format.Format{Name: f.Name, Compression: f.Compression, Separator: f.Separator, KeepsFormulas: f.KeepsFormulas}
	if len(b.formats) == 1 && f == known && f.Compression != "brotli" {
		return 1
	}
	return intentVersion
}

func (b *batch) intent() string {
	in := intent{Version: b.version(), Format: *b.formats[0], Parts: b.formats[1:], Writer: b.writer}
	for _, o := range b.objects {
		in.Keys = append(in.Keys, o.key)
		if len(in.Parts) > 0 && o == o.group[0] {
			var numbers []int
			for _, member := range o.group {
				numbers = append(numbers, slices.Index(b.formats, member.format))
			}
			in.Groups = append(in.Groups, numbers)
		}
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
	if json.Unmarshal([]byte(state), &in) != nil || in.Version < 1 || in.Version > intentVersion || len(in.Runs) == 0 {
		return nil, unreadable
	}
	b := &batch{formats: append([]*format.Format{&in.Format}, in.Parts...), writer: in.Writer}
	if !in.addObjects(b) {
		return nil, unreadable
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

// addObjects adds those of the intent to a batch. It reports whether keys and groups agree.
func (in intent) addObjects(b *batch) bool {
	if in.Groups == nil {
		in.Groups = slices.Repeat([][]int{{0}}, len(in.Keys))
	}
	for _, numbers := range in.Groups {
		var g group
		for _, n := range numbers {
			if len(in.Keys) == 0 || n < 0 || n >= len(b.formats) || b.formats[n] == nil {
				return false
			}
			g = append(g, newObject(in.Keys[0], b.formats[n]))
			in.Keys = in.Keys[1:]
		}
		b.addGroup(g)
	}
	return len(in.Keys) == 0
}
