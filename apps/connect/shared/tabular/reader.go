package tabular

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Position is a place between two records. Its zero value is the start of a file.
type Position struct {
	// Byte counts the bytes before it. It is the only field that is needed.
	Byte int64
	// Line is the number of its line, from 1. It is 0 if that is unknown.
	Line int64
	// Separator and HeaderLine keep what was found in a CSV file, which may grow and look different.
	Separator  byte
	HeaderLine int64
}

// PositionOf reads what [Position.Fields] has returned.
func PositionOf(f connect.Fields) Position {
	p := Position{Byte: max(f.Int("position"), 0), Line: max(f.Int("line"), 0), HeaderLine: f.Int("header_line")}
	if separator := f.Text("separator"); len(separator) == 1 {
		p.Separator = separator[0]
	}
	return p
}

// Fields returns the position for an offset, to which the caller can add.
func (p Position) Fields() connect.Fields {
	f := connect.Fields{"position": p.Byte, "line": p.Line}
	if p.Separator != 0 {
		f["separator"] = string(rune(p.Separator))
		f["header_line"] = p.HeaderLine
	}
	return f
}

// RowError is a bad row, which belongs in Batch.Skipped. The reader continues after it.
type RowError struct{ error }

func (e *RowError) Unwrap() error { return e.error }

// LayoutError is a doubt about the separator or the header, which a setting resolves. It is no
// fault of the file, so no tolerance skips it.
type LayoutError struct{ error }

// errMore means that the text ends before the record does.
var errMore = errors.New("the record is unfinished")

// Reader reads the records of one file.
type Reader struct {
	// IsGrowing holds an unfinished last record back. Next can then be called again after io.EOF,
	// also with IsGrowing cleared once the file is finished.
	IsGrowing bool

	Options
	input
	name string
	// position is the place after the last record. The input's own can be within a long bad one.
	position Position
	// parse reads one record from the text. It is nil until the start of the file has been read.
	parse func() (connect.Data, error)
	// tooLong is the error of the line whose rest is being discarded.
	tooLong error
	// postponed is the error for the next batch, and afterPostponed the position after it.
	postponed      error
	afterPostponed Position
	// isUncounted is set if the number of the line is unknown.
	isUncounted bool
	table       table
	array       arrayState
}

// NewReader returns a reader of the records after a position. in must be at the start of the file,
// where the encoding and the header are. The reader then seeks if in is an io.Seeker, and otherwise
// discards. name is for messages.
func NewReader(in io.Reader, name string, o Options, from Position) *Reader {
	return &Reader{Options: o, input: input{in: in}, name: name, position: from}
}

// Position returns the place after the last record or bad row.
func (r *Reader) Position() Position { return r.position }

// IsHolding reports, after io.EOF, whether an unfinished record is held back.
func (r *Reader) IsHolding() bool { return r.tooLong != nil || strings.TrimSpace(r.text) != "" }

// Next returns a record's value, or io.EOF, or a *RowError. Any other error ends the reading.
func (r *Reader) Next() (connect.Data, error) {
	r.isFinal = false
	for {
		d, err := r.step()
		if err != errMore {
			return d, err
		}
		if r.isFinal {
			return d, io.EOF
		}
		n, err := r.fill()
		switch {
		case err != nil:
			return d, fmt.Errorf("%s: %w", r.name, err)
		case n > 0:
		case r.IsGrowing:
			return d, io.EOF
		default:
			r.finish()
		}
	}
}

// Append adds records for a topic and bad rows to a batch, until it has a good size. It returns
// io.EOF at the end of the file. The first error waits for the next call, with the next batch, so
// that the records before it are written in any case. Append and Next are not used together.
func (r *Reader) Append(b *connect.Batch, topic string) error {
	const recordsMax, skippedMax, bytesMax = 4096, 256, 1 << 20
	for start := r.position.Byte; len(b.Records) < recordsMax && len(b.Skipped) < skippedMax && r.position.Byte-start < bytesMax; {
		d, err := r.nextInBatch(len(b.Records) > 0 && len(b.Skipped) == 0)
		if r.postponed != nil {
			break
		}
		if err != nil {
			if _, isRow := errors.AsType[*RowError](err); !isRow {
				return err
			}
			b.Skipped = append(b.Skipped, err)
			continue
		}
		if b.Records == nil {
			b.Records = make([]connect.Record, 0, min(recordsMax, 1+strings.Count(r.text[:min(len(r.text), bytesMax)], "\n")))
		}
		b.Records = append(b.Records, connect.Record{Topic: topic, Value: d})
		if len(b.Records) == cap(b.Records) && len(b.Records) >= recordsMax/4 {
			break
		}
	}
	return nil
}

func (r *Reader) nextInBatch(postpones bool) (connect.Data, error) {
	if err := r.postponed; err != nil {
		r.postponed = nil
		r.position = r.afterPostponed
		return connect.Data{}, err
	}
	before := r.position
	d, err := r.Next()
	if err != nil && err != io.EOF && postpones {
		r.postponed = err
		r.afterPostponed = r.position
		r.position = before
	}
	return d, err
}

func (r *Reader) step() (connect.Data, error) {
	if r.parse == nil {
		if err := r.begin(); err != nil {
			return connect.Data{}, err
		}
	}
	if r.tooLong != nil {
		return connect.Data{}, r.discardLine()
	}
	return r.parse()
}

// begin reads the start of the file, and goes to the position.
func (r *Reader) begin() error {
	if !r.isStarted {
		if err := r.startText(); err != nil {
			return err
		}
	}
	parse := r.parseLine
	switch r.format {
	case CSV:
		if err := r.readHeader(); err != nil {
			return err
		}
		parse = r.parseRow
	case JSON:
		if err := r.detectArray(); err != nil {
			return err
		}
		parse = r.parseValue
	}
	if r.position.Byte > r.byte {
		if err := r.seek(r.position.Byte); err != nil {
			return fmt.Errorf("%s: going to position %d: %w", r.name, r.position.Byte, err)
		}
		r.line = r.position.Line - 1
		r.isUncounted = r.position.Line == 0
	}
	r.parse = parse
	return nil
}

// startText refuses a file that is no text in its encoding as a whole.
func (r *Reader) startText() error {
	const startBytes = 4
	r.skipHole()
	if r.text == "" || (len(r.text) < startBytes && !r.isFinal && !strings.ContainsAny(r.text, "\r\n")) {
		return errMore
	}
	if kind := binaryKind(r.text); kind != "" && r.byte == 0 {
		return fmt.Errorf("%s is %s, and not text: unpack or export it", r.name, kind)
	}
	r.start(r.encoding)
	// UTF-32, and UTF-16 without its mark, can pass for valid text that is full of NULs.
	if r.encoding != "utf-8" && strings.Contains(r.text[:min(len(r.text), 2)], "\x00") {
		return r.errorf("%w", ErrEncoding)
	}
	return nil
}

// pass consumes text, and sets the position after it.
func (r *Reader) pass(bytes, lines int) {
	r.consume(bytes, lines)
	r.position.Byte = r.byte
	if !r.isUncounted {
		r.position.Line = r.line + 1
	}
}

// errorf returns an error at the start of the text.
func (r *Reader) errorf(format string, args ...any) error {
	if r.isUncounted {
		return fmt.Errorf("%s, byte %d: %w", r.name, r.byte, fmt.Errorf(format, args...))
	}
	return fmt.Errorf("%s, line %d: %w", r.name, r.line+1, fmt.Errorf(format, args...))
}

// refuse passes a bad row, and returns its error.
func (r *Reader) refuse(bytes, lines int, cause error) (connect.Data, error) {
	err := &RowError{r.errorf("%w", cause)}
	r.pass(bytes, lines)
	return connect.Data{}, err
}
