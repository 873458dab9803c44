package avro

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

var reasonTooDeep = "nests deeper than " + strconv.Itoa(format.RecordDepthMax) + " levels"

// fault is the reason for a refusal, with the path to the value.
type fault struct {
	reason string
	// path has the innermost part first, since it grows while the calls return.
	path []string
}

func (f *fault) inField(name string) { f.path = append(f.path, "."+name) }

func (f *fault) inItem(index int) { f.path = append(f.path, "["+strconv.Itoa(index)+"]") }

func (f *fault) inEntry(key string) { f.path = append(f.path, fmt.Sprintf("[%.40q]", key)) }

func (f *fault) invalidRecord() error {
	const partsMax = 24
	path := slices.Clone(f.path)
	slices.Reverse(path)
	if len(path) > partsMax {
		path = slices.Replace(path, partsMax/2, len(path)-partsMax/2, ".…")
	}
	if len(path) == 0 {
		return &format.InvalidRecord{Reason: "the value " + f.reason}
	}
	return &format.InvalidRecord{Field: strings.TrimPrefix(strings.Join(path, ""), "."), Reason: f.reason}
}
