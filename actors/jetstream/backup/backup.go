// Package backup reads and writes streams in the format of nats-server's snapshots, so that a
// backup can move between a NATS server and Troupe.
//
// A backup is an archive that is compressed with S2. Its first entry is state.json with the
// stream's state. The consumers follow, then the messages in order, and an empty entry as the end.
//
// Snapshot and Restore are the state machines that send a backup to a client and take one from it.
//
// A restored stream counts as created by a NATS client. For Kafka clients it differs from the
// original:
//
//   - Headers stay in their ASCII form: Köln returns as K%C3%B6ln. Blanks around a value are lost,
//     and a null one is empty.
//   - Timestamps are the messages' times. Keys follow the stream's present subjects, not
//     nats.prefix. The topic's own settings are not saved.
//   - A null value stays null. It gets the header KV-Operation: DEL if NATS clients saw that.
//     Otherwise it has Troupe-Null-Value in the backup, which only a NATS server keeps.
package backup

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats-server/v2/server/archive"
)

// Names of entries that are no messages. A consumer's name follows ConsumerPrefix.
const (
	StateName      = "state.json"
	ConsumerPrefix = "consumers/"
)

// State is the first entry of a backup. A NATS server ignores History.
type State struct {
	server.StreamState
	// History is a value of nats.history: the subjects of the messages before they were renamed.
	History string `json:"troupe_history,omitempty"`
}

// Entry is an entry of a backup: a message with its sequence, or something in JSON.
type Entry struct {
	// Name is a message's subject, or the name of something else.
	Name     string
	Sequence uint64 // 0: it is no message
	Time     int64  // nanoseconds
	Header   []byte
	Data     []byte
}

// IsEnd reports whether the entry is the last one.
func (e *Entry) IsEnd() bool { return e.Name == "" && e.Sequence == 0 }

// Writer writes a backup into memory, from where Take takes it.
type Writer struct {
	out        bytes.Buffer
	compressed *s2.Writer
	entries    *archive.Writer
}

// NewWriter returns a writer.
func NewWriter() *Writer {
	w := &Writer{}
	w.compressed = s2.NewWriter(&w.out, s2.WriterConcurrency(1))
	w.entries = archive.NewWriter(w.compressed)
	return w
}

// Add writes an entry.
func (w *Writer) Add(e *Entry) error {
	err := w.entries.WriteHeader(&archive.Header{Name: e.Name, Sequence: e.Sequence, Timestamp: e.Time, HeaderSize: int64(len(e.Header)), PayloadSize: int64(len(e.Data))})
	for _, part := range [...][]byte{e.Header, e.Data} {
		if err == nil {
			_, err = w.entries.Write(part)
		}
	}
	return err
}

// AddJSON writes an entry that is no message.
func (w *Writer) AddJSON(name string, time int64, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.Add(&Entry{Name: name, Time: time, Data: data})
}

// Close writes the end.
func (w *Writer) Close() error {
	if err := w.Add(&Entry{}); err != nil {
		return err
	}
	return w.compressed.Close()
}

// Take returns what was written since the last call, as far as it is compressed.
func (w *Writer) Take() []byte {
	all := bytes.Clone(w.out.Bytes())
	w.out.Reset()
	return all
}

// Reader reads a backup that arrives in pieces.
type Reader struct {
	// compressed is what has arrived, and plain what is decompressed. Blocks are decompressed one by
	// one, when they are needed.
	compressed []byte
	plain      []byte
	blocks     *s2.Reader
	// begun is set after the bytes with which an archive begins.
	begun bool
}

// entryMax limits an entry, and blockMax a compressed block. All that NATS servers write are
// smaller.
const (
	entryMax = 64 << 20
	blockMax = 5 << 20
)

var (
	errFormat = errors.New("this is no backup, or one by a NATS server before 2.15")
	errDamage = errors.New("the backup is damaged")
)

// NewReader returns a reader.
func NewReader() *Reader {
	return &Reader{blocks: s2.NewReader(nil, s2.ReaderIgnoreStreamIdentifier(), s2.ReaderAllocBlock(64<<10))}
}

// Write takes the next piece.
func (r *Reader) Write(piece []byte) { r.compressed = append(r.compressed, piece...) }

// Next returns the next entry; nil if more of the backup is needed for that.
func (r *Reader) Next() (*Entry, error) {
	for {
		e, err := r.parse()
		if e != nil || err != nil {
			return e, err
		}
		more, err := r.decompress()
		if !more || err != nil {
			return nil, err
		}
	}
}

// decompress decompresses the next block, and reports whether there was a whole one. A block has
// its kind in the first byte, and its length in the next three.
func (r *Reader) decompress() (bool, error) {
	if len(r.compressed) < 4 {
		return false, nil
	}
	size := 4 + (int(r.compressed[1]) | int(r.compressed[2])<<8 | int(r.compressed[3])<<16)
	if size > blockMax {
		return false, errDamage
	}
	if len(r.compressed) < size {
		return false, nil
	}
	r.blocks.Reset(bytes.NewReader(r.compressed[:size]))
	plain, err := io.ReadAll(r.blocks)
	if err != nil {
		return false, fmt.Errorf("%w: %w", errDamage, err)
	}
	r.compressed = r.compressed[size:]
	r.plain = append(r.plain, plain...)
	return true, nil
}

// parse returns the first entry of what is decompressed; nil if it is not complete.
func (r *Reader) parse() (*Entry, error) {
	if !r.begun {
		if len(r.plain) < len(archive.MagicBytes) {
			return nil, nil
		}
		if !bytes.HasPrefix(r.plain, []byte(archive.MagicBytes)) {
			return nil, errFormat
		}
		r.plain = r.plain[len(archive.MagicBytes):]
		r.begun = true
	}
	rest := r.plain
	var fields [5]uint64 // name length, time, sequence, header length, data length
	for i := range fields {
		v, n := binary.Uvarint(rest)
		if n < 0 {
			return nil, errDamage
		}
		if n == 0 {
			return nil, nil
		}
		fields[i] = v
		rest = rest[n:]
	}
	name, header, data := fields[0], fields[3], fields[4]
	if name > entryMax || header > entryMax || data > entryMax {
		return nil, errDamage
	}
	if uint64(len(rest)) < name+header+data {
		return nil, nil
	}
	time := int64(fields[1]>>1) ^ -int64(fields[1]&1) // it is signed, in zigzag encoding
	e := &Entry{Name: string(rest[:name]), Sequence: fields[2], Time: time, Header: rest[name : name+header], Data: rest[name+header : name+header+data]}
	r.plain = rest[name+header+data:]
	return e, nil
}
