package binlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
)

// logWriter makes the packets of a log with checksums.
type logWriter struct {
	bytes.Buffer
	pos int64
}

func newLogWriter(pos int64) *logWriter {
	w := &logWriter{pos: pos}
	w.addPacket(withHeader(replication.ROTATE_EVENT, command(pos, []byte("binlog.000001"))[4:]))
	w.addPacket(withHeader(replication.FORMAT_DESCRIPTION_EVENT, []byte{1, 0, 0, 0, 0}))
	return w
}

func (w *logWriter) addPacket(event []byte) {
	w.Write(command(uint32(len(event)+1), byte(0), event)[4:])
}

func (w *logWriter) addEvent(kind replication.EventType, body string, hasPos bool) {
	event := withHeader(kind, []byte(body+"sum."))
	w.pos += int64(len(event))
	if hasPos {
		binary.LittleEndian.PutUint32(event[13:], uint32(w.pos))
	}
	event = event[:len(event)-checksumBytes]
	w.addPacket(binary.LittleEndian.AppendUint32(event, crc32.ChecksumIEEE(event)))
}

// addTransaction returns the position of its rows.
func (w *logWriter) addTransaction(hasPositions bool) (rowsAt int64) {
	w.addEvent(replication.ANONYMOUS_GTID_EVENT, "", true)
	w.addEvent(replication.QUERY_EVENT, string(make([]byte, 14))+"BEGIN", hasPositions)
	rowsAt = w.pos
	w.addEvent(replication.WRITE_ROWS_EVENTv1, "table1\x00\x00\x02\xff\x00four\x03abc", hasPositions)
	w.addEvent(replication.XID_EVENT, "12345678", true)
	return rowsAt
}

type recordedConn struct {
	net.Conn
	data io.Reader
}

func (c recordedConn) Read(into []byte) (int, error) { return c.data.Read(into) }
func (recordedConn) SetReadDeadline(time.Time) error { return nil }
func (recordedConn) Close() error                    { return nil }

func readGroups(t *testing.T, data []byte) (groups []*Group, err error) {
	conn := recordedConn{data: bytes.NewReader(data)}
	r := Reader{events: &events{packets: newPackets(t.Context(), conn, time.Second)}}
	defer r.Close()
	for {
		g, err := r.Next(time.Second)
		if err != nil {
			return groups, err
		}
		if g != nil {
			groups = append(groups, g.Clone(true))
		}
	}
}

// Headers wrap at 4 GiB (gh-ost#1367), and MariaDB 11.4 leaves some at zero (dbtrail#1117).
func TestPositionsAreCounted(t *testing.T) {
	for start := int64(1<<32 - 300); start < 1<<32+10; start++ {
		for _, hasPositions := range []bool{true, false} {
			w := newLogWriter(start)
			w.addTransaction(hasPositions)
			rowsAt := w.addTransaction(hasPositions)
			groups, _ := readGroups(t, w.Bytes())
			if len(groups) != 2 || groups[0].Start.Pos != start || groups[0].End != groups[1].Start ||
				groups[1].events[2].Pos != rowsAt || groups[1].End.Pos != w.pos {
				t.Fatalf("wrong places from %d on, with positions: %v", start, hasPositions)
			}
		}
	}
}

func TestFilesAreOrderedByNumber(t *testing.T) {
	a, b := Place{File: "binlog.999999", Pos: 900}, Place{File: "binlog.1000000", Pos: 4}
	if !a.Before(b) || b.Before(a) || a.Before(a) {
		t.Error("wrong order")
	}
}

func TestDamagedTransactionIsNotReturned(t *testing.T) {
	w := newLogWriter(100)
	w.addTransaction(true)
	groups, err := readGroups(t, bytes.Replace(w.Bytes(), []byte("abc"), []byte("abd"), 1))
	if groups != nil || !errors.Is(err, errChecksum) {
		t.Errorf("%d groups and %v after a changed byte", len(groups), err)
	}
	for size := range w.Len() {
		if groups, err := readGroups(t, w.Bytes()[:size]); groups != nil || errors.Is(err, io.EOF) {
			t.Fatalf("%d groups and %v after %d bytes", len(groups), err, size)
		}
	}
}

func FuzzReader(f *testing.F) {
	w := newLogWriter(100)
	w.Reset() // without a format description there are no checksums
	w.addTransaction(true)
	w.addEvent(replication.TRANSACTION_PAYLOAD_EVENT, "\x02\x03\xfc\xff\x00\x00"+string(withHeader(16, nil)), true)
	f.Add(w.Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		groups, _ := readGroups(t, data)
		for _, g := range groups {
			for _, e := range g.events {
				_, _ = e.TableMap(false) // only a panic is a fault
				layout := Layout{4, -1}
				images, _ := layout.Images(&e)
				if rest, err := layout.Split(string(images), nil); err == nil && len(rest) >= len(images) {
					t.Fatal("a row has no bytes")
				}
			}
		}
	})
}

// A reader that resumes beyond 4 GiB skips to its place from the start of the file.
func TestSkippingPassesAWholeCompressedTransaction(t *testing.T) {
	w := newLogWriter(1 << 32)
	w.addEvent(replication.ANONYMOUS_GTID_EVENT, "", true)
	packed := string(withHeader(replication.XID_EVENT, nil))
	w.addEvent(replication.TRANSACTION_PAYLOAD_EVENT, "\x02\x03\xfc\xff\x00\x00"+packed+packed, true)
	place := Place{File: "binlog.000001", Pos: w.pos}
	w.addTransaction(true)
	w.WriteString("\x01\x00\x00\x00\xfe")
	r := Reader{events: &events{packets: newPackets(t.Context(), recordedConn{data: w}, time.Second)}}
	defer r.Close()
	if err := r.events.skipTo(place); err != nil {
		t.Fatal(err)
	}
	if g, err := r.Next(time.Second); err != nil || g.Start != place || g.End.Pos != w.pos {
		t.Errorf("the next group is %+v, with %v", g, err)
	}
	if err := r.events.skipTo(Place{File: place.File, Pos: w.pos + 1}); !errors.Is(err, ErrInterrupted) {
		t.Errorf("an early end gives %v", err)
	}
}

func TestOnlyLostEventsAreAGap(t *testing.T) {
	for message, want := range map[string]bool{
		"Could not find first log file name in binary log index file":     true,
		"Cannot replicate because the source purged required binary logs": true,
		"bogus data in log event": true,
		"Could not open log file": false,
		"I/O error reading log event; the first event 'gtid.000001' at 4": false,
		"memory allocation failed reading log event":                      false,
		"a cause that a later version adds":                               false,
	} {
		if _, isGap := errors.AsType[*Refusal](serverError([]byte("\xd4\x04#HY000" + message))); isGap != want {
			t.Errorf("%q is a gap: %v", message, isGap)
		}
	}
}
