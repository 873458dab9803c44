package records

import (
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// The headers that the Go client adds to a dead letter.
const (
	reasonHeader = "dead-letter-reason"
	groupHeader  = "dead-letter-group"
)

// previewBytes is how much of a key or a value a row has.
const previewBytes = 240

// row is a record in a list. Its size does not depend on that of the record.
type row struct {
	Partition  int32
	Offset     string
	URL        string
	Time       string
	Key, Value preview
	Size       string
	State      read.State
	// Reason and group are set for a dead letter.
	Reason, group string
	// Fields has the chosen columns, which replace Value.
	Fields []field
}

type field struct {
	Title   string
	Content preview
}

// preview is the start of a key or a value. Mark is a word for what its text does not show.
type preview struct{ Text, Mark string }

func (v *selection) newRow(r *read.Record) row {
	key, value := v.decoder.Decode(r, decode.Key), v.decoder.Decode(r, decode.Value)
	made := row{Partition: r.Partition, Offset: text.Count(r.Offset), URL: v.recordAddress("record", r), Time: web.Time(r.Time()).Text,
		Key: newPreview(key), Value: newPreview(value),
		Size: text.Bytes(r.Size()), State: r.State, Reason: clip(r.LastHeader(reasonHeader), previewBytes)}
	if group := r.LastHeader(groupHeader); len(group) <= previewBytes {
		made.group = string(group)
	}
	for i, cell := range v.cells(r, key, value) {
		made.Fields = append(made.Fields, field{v.columns[i].Title, newPreview(cell)})
	}
	return made
}

// recordAddress returns the address of a path for one record, with the chosen decoders.
func (v *selection) recordAddress(path string, r *read.Record, pairs ...string) string {
	return web.URL(path, append(pairs, "topic", v.Topic.Topic, "partition", strconv.Itoa(int(r.Partition)),
		"offset", strconv.FormatInt(r.Offset, 10), "keys", v.r.Value("keys"), "values", v.r.Value("values"))...)
}

// clip is text.Clip for bytes. It copies only what it returns.
func clip(data []byte, size int) string {
	return text.Clip(string(data[:min(len(data), size+1)]), size)
}

func newPreview(d decode.Decoded) preview {
	switch {
	case d.Format == "":
		return preview{Mark: "–"}
	case d.Format == decode.Null:
		return preview{Mark: "null"}
	case len(d.Data) == 0:
		return preview{Mark: "empty"}
	case d.Format == decode.Hex:
		return preview{Text: text.Clip("0x"+hex.EncodeToString(d.Data[:min(len(d.Data), previewBytes)]), previewBytes)}
	case d.Format == decode.Text:
		return preview{Text: clip(d.Data, previewBytes)}
	}
	var line strings.Builder
	for token := range tokens(decode.Cut(d.Data, 16*previewBytes)) {
		line.WriteString(token)
		if token == "," || token == ":" {
			line.WriteByte(' ')
		}
		if line.Len() > previewBytes {
			break
		}
	}
	return preview{Text: strings.Clone(text.Clip(line.String(), previewBytes))}
}
