package state

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A long field of a source's position is stored apart, as pieces of its JSON. So a position can
// exceed the limit of a record, and a commit writes only the long fields that have changed.
const (
	// inlineBytesMax is the longest field that stays in the position's own record.
	inlineBytesMax = 4 << 10
	pieceBytes     = 256 << 10
	// longFields is the field of that record which has a longField for each of the others.
	longFields = "__troupe.long"
	// Keys begin with these, and the connector's name.
	positionPrefix, piecePrefix = "[", `{"source":`
)

type longField struct {
	Pieces int    `json:"pieces"`
	CRC    uint32 `json:"crc"`
	// text is nil unless this writer has stored it.
	text []byte
}

// pieceKey returns the key of a piece. position is the key of the position's own record.
func pieceKey(position, field string, piece int) string {
	var parts [2]json.RawMessage
	_ = json.Unmarshal([]byte(position), &parts) // it has been encoded or decoded before
	name, _ := json.Marshal(field)               // a string cannot fail
	return fmt.Sprintf(`%s%s,"partition":%s,"field":%s,"piece":%d}`, piecePrefix, parts[0], parts[1], name, piece)
}

// respelling turns the key that Go 1.26 encoded for text that is not UTF-8 into the key of
// Go 1.27. The first pair skips an escaped backslash.
var respelling = strings.NewReplacer(`\\`, `\\`, `\ufffd`, "\ufffd")

// currentKey returns the key under which a stored position is written now.
func currentKey(key string) string {
	if !strings.Contains(key, `\ufffd`) {
		return key
	}
	return respelling.Replace(key)
}

// longFieldsOf returns those that the record of a position names.
func longFieldsOf(value []byte) map[string]longField {
	var position struct {
		Long map[string]longField `json:"__troupe.long"`
	}
	if bytes.Contains(value, []byte(longFields)) {
		_ = json.Unmarshal(value, &position) // an unreadable position fails when it is decoded
	}
	return position.Long
}

var errTorn = errors.New("its pieces do not fit together")

// Source returns the offsets of a source, in the order of their keys.
func (o *Offsets) Source(ctx context.Context, connector string) ([]connect.Offset, error) {
	const attempts = 5
	all, err := o.readSource(connector)
	// The table can be in the middle of a running task's transaction.
	for i := 1; i < attempts && errors.Is(err, errTorn) && o.Sync(ctx) == nil; i++ {
		all, err = o.readSource(connector)
	}
	return all, err
}

func (o *Offsets) readSource(connector string) ([]connect.Offset, error) {
	rows, all := o.rows(connector, positionPrefix, piecePrefix), []connect.Offset{}
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		isReplaced := currentKey(key) != key && rows[currentKey(key)] != nil
		if !strings.HasPrefix(key, positionPrefix) || isReplaced {
			continue
		}
		var offset connect.Offset
		parts := [2]any{new(string), &offset.Partition}
		if err := cmp.Or(o.decode(key, []byte(key), &parts), o.decode(key, rows[key], &offset.Position)); err != nil {
			return nil, err
		}
		if err := o.joinPieces(rows, key, offset.Position); err != nil {
			return nil, err
		}
		all = append(all, offset)
	}
	return all, nil
}

// FindPositions is that of a [connect.Task]. An unreadable position fails only its own connector.
func (o *Offsets) FindPositions(field, text string) map[string][]connect.Fields {
	encoded, _ := json.Marshal(text) // a string cannot fail
	found := map[string][]connect.Fields{}
	for key, value := range o.table.All() {
		if !strings.HasPrefix(key, positionPrefix) || !bytes.Contains(value, encoded) {
			continue
		}
		var name string
		var position connect.Fields
		if o.decode(key, []byte(key), &[1]any{&name}) == nil && o.decode(key, value, &position) == nil && position.Text(field) == text {
			delete(position, longFields)
			found[name] = append(found[name], position)
		}
	}
	return found
}

// joinPieces gives the position with a key its long fields.
func (o *Offsets) joinPieces(rows map[string][]byte, key string, position connect.Fields) error {
	for name, field := range longFieldsOf(rows[key]) {
		var text []byte
		for piece := range min(field.Pieces, len(rows)) {
			text = append(text, rows[pieceKey(key, name, piece)]...)
		}
		if crc32.ChecksumIEEE(text) != field.CRC {
			return fmt.Errorf("the offset %.200s cannot be read: %w", key, errTorn)
		}
		var value any
		if err := o.decode(key, text, &value); err != nil {
			return err
		}
		position[name] = value
		delete(position, longFields)
	}
	return nil
}

// SourceWriter makes the records for the offsets of one source. All of them must be committed in
// their order, since it leaves out the long fields that earlier ones have.
type SourceWriter struct {
	offsets   *Offsets
	connector string
	// long has the stored long fields, by the key of their position.
	long map[string]map[string]longField
	// oldKeys lists the stored keys with the escaped spelling, by their currentKey.
	oldKeys map[string][]string
}

// SourceWriter returns one that continues the offsets as they are now.
func (o *Offsets) SourceWriter(connector string) *SourceWriter {
	w := &SourceWriter{offsets: o, connector: connector, long: map[string]map[string]longField{},
		oldKeys: map[string][]string{}}
	rows := o.rows(connector, positionPrefix, piecePrefix)
	for key, value := range rows {
		fields := longFieldsOf(value)
		maps.DeleteFunc(fields, func(_ string, f longField) bool { return f.Pieces > len(rows) })
		if len(fields) > 0 {
			w.long[key] = fields
		}
		if current := currentKey(key); current != key && strings.HasPrefix(key, positionPrefix) {
			w.oldKeys[current] = append(w.oldKeys[current], key)
		}
	}
	return w
}

// Append appends the records that store an offset. They belong into one transaction.
func (w *SourceWriter) Append(records []*kgo.Record, offset connect.Offset) ([]*kgo.Record, error) {
	encoded, err := json.Marshal([]any{w.connector, offset.Partition})
	if err != nil {
		return nil, err
	}
	key := currentKey(string(encoded))
	inline, texts, err := splitFields(offset.Position)
	if err != nil {
		return nil, err
	}
	records = w.deleteOldKeys(records, key)
	old, long := w.long[key], map[string]longField{}
	for name, text := range texts {
		long[name] = old[name]
		if bytes.Equal(text, old[name].text) {
			continue
		}
		pieces := slices.Collect(slices.Chunk(text, pieceBytes))
		long[name] = longField{len(pieces), crc32.ChecksumIEEE(text), text}
		for i, piece := range pieces {
			records = append(records, w.offsets.rawRecord(pieceKey(key, name, i), piece))
		}
	}
	for name, field := range old {
		for i := long[name].Pieces; i < field.Pieces; i++ {
			records = append(records, w.offsets.rawRecord(pieceKey(key, name, i), nil))
		}
	}
	delete(w.long, key)
	if len(long) > 0 {
		w.long[key] = long
		inline[longFields] = long
	}
	own, err := w.offsets.record(json.RawMessage(key), inline, offset.Position == nil)
	return append(records, own), err
}

// deleteOldKeys appends the tombstones for a position in the escaped spelling. Otherwise it would
// return once the current one is deleted.
func (w *SourceWriter) deleteOldKeys(records []*kgo.Record, key string) []*kgo.Record {
	for _, old := range w.oldKeys[key] {
		records = append(records, w.offsets.rawRecord(old, nil))
		for name, field := range w.long[old] {
			for i := range field.Pieces {
				records = append(records, w.offsets.rawRecord(pieceKey(old, name, i), nil))
			}
		}
		delete(w.long, old)
	}
	delete(w.oldKeys, key)
	return records
}

// splitFields returns the short fields of a position, and the JSON of the long ones.
func splitFields(position connect.Fields) (inline connect.Fields, long map[string][]byte, err error) {
	if _, has := position[longFields]; has {
		return nil, nil, fmt.Errorf("the field %s is reserved", longFields)
	}
	inline, long = connect.Fields{}, map[string][]byte{}
	for name, value := range position {
		text, isEncoded := value.(json.RawMessage)
		if !isEncoded {
			text, err = json.Marshal(value)
		}
		switch {
		case err != nil:
			return nil, nil, err
		case len(text) > inlineBytesMax:
			long[name] = text
		default:
			inline[name] = text
		}
	}
	return inline, long, nil
}
