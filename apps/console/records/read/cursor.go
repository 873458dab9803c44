package read

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"
)

// Cursor is a place between records: an offset for each partition. Unlike a time it divides the
// records in two whatever their timestamps are, and records that arrive do not move it.
type Cursor struct {
	// topic is a checksum of the topic's ID.
	topic uint32
	// offsets has unknown for a partition that was not selected or could not be read.
	offsets []int64
}

const unknown = -1

// ErrCursor is the error for a text that is no cursor.
var ErrCursor = errors.New("the place in the address is damaged or cut off")

func (t *Topic) newCursor() Cursor {
	return Cursor{crc32.ChecksumIEEE(t.id[:]), slices.Repeat([]int64{unknown}, t.Count)}
}

// offset returns the place in a partition. One that is newer than the cursor lies after it.
func (c Cursor) offset(partition int32) int64 {
	if int(partition) >= len(c.offsets) {
		return 0
	}
	return c.offsets[partition]
}

// Or returns the cursor with the places of another one for the partitions that it does not know.
func (c Cursor) Or(other Cursor) Cursor {
	c.offsets = slices.Clone(c.offsets)
	for i, offset := range c.offsets {
		if offset == unknown {
			c.offsets[i] = other.offset(int32(i))
		}
	}
	return c
}

// Between returns the number of offsets from one cursor to a later one that still exist.
func (t *Topic) Between(low, high Cursor) (count int64) {
	for _, p := range t.Partitions {
		if from := low.offset(p.ID); from != unknown && p.Err == nil {
			count += max(min(high.offset(p.ID), t.end(p))-max(from, p.Start), 0)
		}
	}
	return count
}

// Deleted returns the number of offsets after a cursor that no longer exist.
func (t *Topic) Deleted(c Cursor) (count int64) {
	for _, p := range t.Partitions {
		if from := c.offset(p.ID); from != unknown && p.Err == nil {
			count += max(p.Start-from, 0)
		}
	}
	return count
}

// The first letter of a cursor's text names its form.
const (
	plainForm    = "p"
	deflatedForm = "z"
	deflateFrom  = 200
)

// String returns the cursor for an address: the differences between its numbers, as varints.
func (c Cursor) String() string {
	data := binary.AppendVarint(binary.AppendVarint(nil, int64(c.topic)), int64(len(c.offsets)))
	var previous int64
	for _, offset := range c.offsets {
		data = binary.AppendVarint(data, offset-previous)
		previous = offset
	}
	if len(data) < deflateFrom {
		return plainForm + base64.RawURLEncoding.EncodeToString(data)
	}
	var deflated bytes.Buffer
	w, _ := flate.NewWriter(&deflated, flate.DefaultCompression) // memory does not fail
	_, _ = w.Write(data)
	_ = w.Close()
	return deflatedForm + base64.RawURLEncoding.EncodeToString(deflated.Bytes())
}

// ParseCursor reads the text of a cursor. It fails with ErrRecreated for one of another topic.
func (t *Topic) ParseCursor(s string) (Cursor, error) {
	var source io.Reader = base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(s[min(1, len(s)):]))
	if strings.HasPrefix(s, deflatedForm) {
		source = flate.NewReader(source)
	}
	r := bufio.NewReader(source)
	topic, topicErr := binary.ReadVarint(r)
	count, countErr := binary.ReadVarint(r)
	c := t.newCursor()
	switch {
	case topicErr != nil || countErr != nil || count < 0:
		return c, ErrCursor
	case topic != int64(c.topic) || count > int64(t.Count):
		return c, ErrRecreated
	}
	c.offsets = c.offsets[:count]
	var offset int64
	for i := range c.offsets {
		difference, err := binary.ReadVarint(r)
		offset += difference
		if err != nil || offset < unknown {
			return c, ErrCursor
		}
		c.offsets[i] = offset
	}
	return c, nil
}
