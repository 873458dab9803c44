package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/keyindex"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errOtherKeys = errors.New("the topic's keys differ from the IDs of its rows, so this key names no row to delete: " +
	"write a new table with " + upsertSetting + "=true and without " + keysEnding +
	", or delete with " + operationSetting)

// admit fails unless a record can be written without doubling a row or overtaking its key.
func (t *target) admit(ctx context.Context, r *connect.Record) (err error) {
	if t.shape.keys == nil {
		return t.checkOverlap(r)
	}
	if task := t.session.task; t.askedTopic != r.From.Topic && task.OrderKeys != nil &&
		task.Partitions[r.From.Topic] > 1 {
		t.askedTopic = r.From.Topic
		t.isOrdered, err = task.OrderKeys(ctx, r.From.Topic)
	}
	return err
}

// readDeletedKey takes the record's key for an ID only if earlier records do not contradict that.
func (t *target) readDeletedKey(c *change) error {
	if !t.otherKeys[c.record.From.Topic] || !t.shape.takesWholeKey(c) {
		return t.shape.readOldKey(c, t.writer, c.row, c.record.Key)
	}
	if t.shape.readOldKey(c, t.writer, c.row, connect.Data{}) != nil {
		return errOtherKeys
	}
	return nil
}

// takesWholeKey reports whether a record's key would stand for a column that it does not name.
func (s *shape) takesWholeKey(c *change) bool {
	return len(s.keys) == 1 && s.keys[0] != keyColumn && c.record.Key.Value != nil && !convert.IsObject(c.record.Key)
}

// isKeyedByID reports whether a tombstone with the record's key would delete the latest row.
func (s *shape) isKeyedByID(c *change, w *delta.Writer) bool {
	key := c.record.Key.Value
	id := spec.ValueAt(s.row, w.KeyPaths()[0])
	text, isText := key.(string)
	n, isNumber := convert.Int64(id)
	given, isGivenNumber := convert.Int64(key)
	var digits [20]byte
	switch { // the usual keys need no conversion
	case isText && id == key, isNumber && isGivenNumber && n == given,
		isNumber && text == string(strconv.AppendInt(digits[:0], n, 10)):
		return true
	}
	return s.readOldKey(c, w, connect.Data{}, c.record.Key) == nil && bytes.Equal(s.key, s.oldKey)
}

// noteKey completes the mark of an applied change in a table with a key.
func (t *target) noteKey(c *change, m *mark) {
	m.HasOtherKeys = t.otherKeys[m.Topic]
	if !m.HasOtherKeys && c.writesRow() && t.shape.takesWholeKey(c) && !t.shape.isKeyedByID(c, t.writer) {
		m.HasOtherKeys = true
		t.otherKeys[m.Topic] = true
	}
	m.Partitions = t.session.task.Partitions[m.Topic]
	if before := t.next[m.from()].Partitions; before > 0 && before < m.Partitions && !t.isOrdered {
		t.session.task.Report(tablestatus.MovedKeys, fmt.Sprintf("%s has grown from %d to %d partitions: rows can be outdated "+
			"if several tasks or runs share the backlog from before that", m.Topic, before, m.Partitions))
	}
}

// isOutdated reports whether the key of a prepared change has had a newer record in another
// partition. That happens with key.order=false, or if the timestamps within a partition go back.
func (t *target) isOutdated(c *change) (bool, error) {
	s, r := t.session, c.record
	if t.shape.keys == nil || c.op == opTruncate || s.task.Partitions[r.From.Topic] < 2 || len(s.places) < 2 {
		return false, nil
	}
	if t.order.index == nil {
		t.order.index = keyindex.New(keyindex.Options{Directories: s.task.Directories,
			MemoryBytes: max(s.buffer.Bytes()/4/max(len(s.names), len(s.task.Partitions)), 1<<20)})
	}
	key := t.shape.key
	if !c.writesRow() {
		key = t.shape.oldKey
		t.order.deletes++
	}
	isOutdated, err := t.order.add(key, r)
	if isOutdated {
		s.status.skipped++
	}
	if err == nil && t.order.deletes > deletesMax {
		err = t.order.reset()
	}
	return isOutdated, err
}

// deletesMax bounds the keys in an [order] that the table no longer has.
const deletesMax = 10_000_000

// order has the time and partition of each key's latest record since the task was opened.
type order struct {
	// index has both in the 64 bits of a place.
	index   *keyindex.Index
	deletes int
	// key and found are reused.
	key   []byte
	found []keyindex.Place
}

func (o *order) add(key []byte, r *connect.Record) (isOutdated bool, err error) {
	const partitionBits, millisMax = 20, 1 << 43
	millis := r.Time.UnixMilli()
	if millis <= 0 || millis >= millisMax {
		return false, nil
	}
	own := millis<<partitionBits | int64(r.From.Number)
	o.key = append(append(append(o.key[:0], r.From.Topic...), 0), key...)
	o.found, err = o.index.Swap(o.key, keyindex.Place{File: uint32(own >> 32), Row: uint32(own)}, o.found[:0])
	if err != nil || len(o.found) == 0 {
		return false, err
	}
	last := int64(o.found[0].File)<<32 | int64(o.found[0].Row)
	if last%(1<<partitionBits) == int64(r.From.Number) || last>>partitionBits <= millis {
		return false, nil
	}
	_, err = o.index.Swap(o.key, o.found[0], o.found[:0])
	return true, err
}

func (o *order) reset() (err error) {
	if o.index != nil {
		err = o.index.Close()
	}
	*o = order{}
	return err
}
