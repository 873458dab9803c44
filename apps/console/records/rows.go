package records

import (
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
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
	// Reason and group are set for a dead letter, and isOfQueue if a broker has written it.
	Reason, group string
	isOfQueue     bool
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
		Size: text.Bytes(r.Size()), State: r.State}
	made.describeLetter(r)
	for i, cell := range v.cells(r, key, value) {
		made.Fields = append(made.Fields, field{v.columns[i].Title, newPreview(cell)})
	}
	return made
}

// describeLetter sets the fields of a dead letter. A record can have failed in a group and in a
// queue, so its last header with a group decides.
func (made *row) describeLetter(r *read.Record) {
	var group []byte
	for h := range r.EachHeader {
		if string(h.Key) == groupHeader || string(h.Key) == protocol.DeadGroupHeader {
			group = h.Value
			made.isOfQueue = string(h.Key) == protocol.DeadGroupHeader
		}
	}
	if len(group) <= previewBytes {
		made.group = string(group)
	}
	if !made.isOfQueue {
		made.Reason = clip(r.LastHeader(reasonHeader), previewBytes)
		return
	}
	made.Reason = text.Clip(fullReason(clip(r.LastHeader(protocol.DeadMessageHeader), previewBytes),
		clip(r.LastHeader(protocol.DeadErrorHeader), previewBytes)), previewBytes)
}

// fullReason adds the last error of a handler, which may be empty, to the reason for a dead letter.
func fullReason(reason, handlerError string) string {
	if handlerError == "" {
		return reason
	}
	return reason + " Error: " + handlerError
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
