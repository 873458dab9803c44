package objects

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/gzip"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/avrofile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/columnar"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/apps/connect/shared/filetime"
	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// rowReader returns a record's value, io.EOF, a *tabular.RowError, or an error that ends the
// reading.
type rowReader interface {
	Next() (connect.Data, error)
}

// reading reads one version of an object. If it begins with the records that were read earlier,
// of this or another version, it continues after them. Otherwise it starts at the first.
type reading struct {
	progress
	options *sourceOptions
	losses  *connect.Losses
	in      store.Reader
	earlier progress
	// record has all of the present row but its value.
	record connect.Record
	// companions read its keys and headers, row by row. part is set in those.
	companions []*reading
	part       string
	// reader is nil before the first batch.
	reader rowReader
	hash   xxhash.Digest
	// encoding replaces file.encoding, unless it is empty.
	encoding string
	// encoded has the last value as JSON.
	encoded []byte
	// isReread is set when records were read earlier, and the reading starts at the first anyway.
	isReread bool
	// isContinued is set when the records of another version were passed.
	isContinued bool
}

// closingReader holds memory until it is closed.
type closingReader interface{ Close() }

var _, _ closingReader = (*avrofile.Reader)(nil), (*columnar.Reader)(nil)

func (r *reading) close() {
	for _, c := range r.companions {
		c.close()
	}
	if file, ok := r.reader.(closingReader); ok {
		file.Close()
	}
	r.reader = nil
}

func (r *reading) name() string { return text.Escape(r.in.Object.Key) }

func (r *reading) formatName() string {
	o, key := r.options, r.in.Object.Key
	byName := formatName(path.Ext(strings.TrimSuffix(strings.ToLower(key), ".gz")))
	switch {
	case o.format != "" && r.part == "":
		return o.format
	case o.isRestore && (byName == "" || o.rawExtension != "") && strings.HasSuffix(strings.TrimSuffix(key, ".gz"), o.rawExtension):
		return rawFormat
	}
	return byName
}

// open goes to the start of the object.
func (r *reading) open() error {
	const blockBytes = 4 << 20
	r.close()
	r.hash.Reset()
	o := r.in.Object
	r.progress = progress{version: o.Version, born: o.Born}
	for _, c := range r.companions {
		if err := c.open(); err != nil {
			return err
		}
	}
	name := r.formatName()
	switch name {
	case "":
		return fmt.Errorf("%s: its name shows no format: set format.class, or choose objects with topic.regex.list", r.name())
	case format.Parquet:
		file, err := columnar.NewReader(&r.in, o.Size)
		if err == nil {
			r.reader = file
		}
		return r.named(err)
	}
	blocks := bufio.NewReaderSize(io.NewSectionReader(&r.in, 0, o.Size), int(min(o.Size, blockBytes)))
	var in io.Reader = blocks
	if magic, _ := blocks.Peek(2); string(magic) == "\x1f\x8b" && !r.keepsGzip(name) {
		unzipped, err := r.unzip(blocks)
		if err != nil {
			return r.named(err)
		}
		in = unzipped
	}
	return r.openStream(name, in)
}

// keepsGzip reports whether the values themselves can be gzip, so that the content shows nothing.
func (r *reading) keepsGzip(name string) bool {
	return r.options.keepsGzip || name == rawFormat && r.options.isRestore && !strings.HasSuffix(r.in.Object.Key, ".gz")
}

func (r *reading) openStream(name string, in io.Reader) error {
	switch name {
	case format.Avro:
		file, err := avrofile.NewReader(in, r.options.recordBytesMax)
		if err != nil {
			return r.named(err)
		}
		r.reader = file
	case rawFormat:
		r.reader = newRawReader(in, r.options)
	default:
		options := r.options.text[name].WithEncoding(r.encoding)
		options.KeepsArrays = r.options.names != nil || sinkName().MatchString(r.name())
		r.reader = tabular.NewReader(in, r.name(), options, tabular.Position{})
	}
	return nil
}

// unzip unpacks the whole object once before it returns a reader. The checksum is at the end, and
// damaged rows would be committed by then.
func (r *reading) unzip(blocks *bufio.Reader) (io.Reader, error) {
	var whole io.Reader = bufio.NewReaderSize(io.NewSectionReader(&r.in, 0, r.in.Object.Size), blocks.Size())
	if first, _ := blocks.Peek(blocks.Buffered()); int64(len(first)) == r.in.Object.Size {
		whole = bytes.NewReader(first)
	}
	unzipped, err := gzip.NewReader(whole)
	for err == nil {
		_, err = io.CopyN(io.Discard, unzipped, 1<<20)
		err = cmp.Or(err, r.in.Context.Err())
	}
	if err != io.EOF {
		return nil, err
	}
	return gzip.NewReader(blocks)
}

func (r *reading) named(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return fmt.Errorf("%s: %w", r.name(), err)
}

// next reads a row, and counts it. isBad marks an error after which the reading goes on.
func (r *reading) next() (d connect.Data, isBad bool, err error) {
	d, err = r.reader.Next()
	if _, isText := r.reader.(*tabular.Reader); !isText {
		err = r.named(err)
	}
	if err == io.EOF {
		return d, false, cmp.Or(r.readCompanions(true), err)
	}
	if _, isRow := errors.AsType[*tabular.RowError](err); err != nil && !isRow {
		return d, false, err
	}
	if err := r.readCompanions(false); err != nil {
		return d, false, err
	}
	r.rows++
	if err == nil {
		r.encoded, err = convert.AppendJSON(r.encoded[:0], d)
		if err == nil && r.options.envelopes != nil && d.Schema == nil && r.part == "" {
			d, err = r.options.envelopes.Decode(r.in.Context, "", bytes.Clone(r.encoded), nil)
		}
		err = r.named(err)
	}
	if err != nil {
		return d, true, err
	}
	r.encoded = append(r.encoded, '\n')
	_, _ = r.hash.Write(r.encoded) // it cannot fail
	r.records++
	return d, false, nil
}

func (r *reading) sum() string { return strconv.FormatUint(r.hash.Sum64(), 16) }

// resume passes the records that were read earlier, or goes to the start if they differ.
func (r *reading) resume() error {
	isUnread := r.earlier.records == 0 && r.earlier.rows == 0
	if isUnread || filetime.Differ(r.earlier.born, r.in.Object.Born) && !r.options.text[format.CSV].ContinuesReplaced {
		r.isReread = r.earlier.records > 0
		return r.open()
	}
	undecoded, err := r.passEarlier("")
	if err != nil {
		return err
	}
	// Further bad rows among the same records must be reported, so they count as a difference.
	if r.sum() == r.earlier.digest && r.rows <= r.earlier.rows {
		r.isContinued = r.records > 0 && (r.version != r.earlier.version || r.born != r.earlier.born)
		return nil
	}
	// The records may differ only because they were read in another encoding, and must not repeat.
	if undecoded != nil && (r.version == r.earlier.version || !r.options.skipsBad) {
		return undecoded
	}
	if undecoded != nil { // Windows-1252 was the guess of releases up to 0.7.0
		if _, err := r.passEarlier("windows-1252"); err != nil || r.sum() == r.earlier.digest {
			return cmp.Or(err, undecoded)
		}
	}
	r.isReread = r.earlier.records > 0
	return r.open()
}

// passEarlier reads as many records from the start as were read earlier. undecoded is the error of
// the first row that is no text in the encoding.
func (r *reading) passEarlier(encoding string) (undecoded, err error) {
	r.encoding = encoding
	err = r.open()
	r.encoding = ""
	if err != nil {
		return nil, err
	}
	for r.records < r.earlier.records || (r.earlier.version == r.version && r.rows < r.earlier.rows) {
		_, isBad, err := r.next()
		if err == io.EOF {
			break
		}
		if err != nil && !isBad {
			return nil, err
		}
		if undecoded == nil && errors.Is(err, tabular.ErrEncoding) {
			undecoded = err
		}
	}
	return undecoded, nil
}

// checkCut is for a new row. A field of nanoseconds would change the unit in all records of the
// column, and could not hold the years 1 and 9999.
func (r *reading) checkCut(column string) error {
	return r.losses.Check(connect.Loss{Table: r.record.Topic, Column: column,
		Cause:  "an INT96 timestamp would lose its nanoseconds",
		Remedy: "write the file with TIMESTAMP(NANOS) instead"})
}

// readBatch is nextBatch with a context. The store's error for any companion is in r.in.Err too.
func (r *reading) readBatch(ctx context.Context) (connect.Batch, error) {
	r.in.Context = ctx
	for _, c := range r.companions {
		c.in.Context = ctx
	}
	b, err := r.nextBatch()
	for _, c := range r.companions {
		r.in.Err = cmp.Or(r.in.Err, c.in.Err)
	}
	return b, err
}

// nextBatch returns records and bad rows. They are valid with an error too, unless the store has
// failed.
func (r *reading) nextBatch() (b connect.Batch, err error) {
	const rowsMax, bytesMax = 4096, 1 << 20
	if r.reader == nil {
		if err := r.resume(); err != nil {
			r.progress = r.earlier
			r.version = r.in.Object.Version
			r.born = r.in.Object.Born
			r.digest = cmp.Or(r.digest, "0")
			return b, err
		}
		if file, isParquet := r.reader.(*columnar.Reader); isParquet {
			file.CheckCut = r.checkCut
		}
	}
	for size := 0; err == nil && size < bytesMax && len(b.Records)+len(b.Skipped) < rowsMax; {
		d, isBad, readErr := r.next()
		switch {
		case isBad:
			b.Skipped = append(b.Skipped, readErr)
		case readErr != nil:
			err = readErr
		default:
			r.record.Value = d
			b.Records = append(b.Records, r.record)
			size += len(r.encoded)
			for _, c := range r.companions {
				size += len(c.encoded)
			}
		}
	}
	r.digest = r.sum()
	return b, err
}
