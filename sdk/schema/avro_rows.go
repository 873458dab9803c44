package schema

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"time"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/registry/cache"
)

// The rows of stores and the records of internal topics carry their schema, so that they need no
// subject, and no registry to be restored:
//
//	rowFormat │ length, a uvarint │ the schema, deflated with rowDictionary │ payload
const (
	rowFormat = 0xA1
	// rowDictionary is a part of the format, and must not change.
	rowDictionary = `"symbols":["size":"fixed""enum""precision":"scale":"decimal""namespace":"type":"map","values":"bytes"},"float"},` +
		`"boolean"},"double"},"int"},{"items":"type":"array"}},{"logicalType":"timestamp-millis","type":"long"}},"type":["null",` +
		`"type":"record"}{"fields":[{"name":"id","type":"string"},{"name":"`
	rowVersionsMax = 100
)

// avroRows has the schemas of stored rows.
type avroRows struct {
	avroType
	// header begins the rows of own.
	header []byte
	// others maps the deflated schemas of other versions to their resolutions.
	others cache.Cache[string, *library.Schema]
}

func (r *avroRows) init(t avroType) error {
	r.avroType = t
	r.others.Limit = rowVersionsMax
	r.others.ErrorAge = func(error) time.Duration { return time.Minute }
	var tree any
	if err := unmarshalExactly([]byte(r.own.String()), &tree); err != nil {
		return err
	}
	// Aliases stay, for an earlier version of the program.
	walkAvro(tree, func(o object) {
		for _, readersOnly := range []string{"default", "doc", "order"} {
			delete(o, readersOnly)
		}
	})
	var deflated bytes.Buffer
	// The level is valid.
	w, _ := flate.NewWriterDict(&deflated, flate.BestCompression, []byte(rowDictionary))
	err := errors.Join(json.NewEncoder(w).Encode(tree), w.Close())
	r.header = append(binary.AppendUvarint([]byte{rowFormat}, uint64(deflated.Len())), deflated.Bytes()...)
	return err
}

// cutOther returns the schema that reads a row of another version, and the row's payload.
func (r *avroRows) cutOther(row []byte) (resolved *library.Schema, payload []byte, err error) {
	rest, ok := bytes.CutPrefix(row, []byte{rowFormat})
	length, size := binary.Uvarint(rest)
	if !ok || size <= 0 || length > uint64(len(rest)-size) {
		return nil, nil, errors.New("schema.Avro has not written it")
	}
	deflated := string(rest[size:][:length])
	resolved, ok = r.others.Peek(deflated)
	if !ok {
		resolved, err = r.others.Get(context.Background(), deflated, func() (*library.Schema, error) { return r.resolveDeflated(deflated) })
	}
	return resolved, rest[size:][length:], err
}

func (r *avroRows) resolveDeflated(deflated string) (*library.Schema, error) {
	text, err := io.ReadAll(io.LimitReader(flate.NewReaderDict(bytes.NewBufferString(deflated), []byte(rowDictionary)), format.SourceBytesMax))
	if err != nil {
		return nil, err
	}
	parsed, err := parse.Schema(format.Source{Type: format.Avro, Text: string(text), Stored: true})
	if err != nil {
		return nil, err
	}
	written, err := avro.Library(parsed)
	if err != nil {
		return nil, err
	}
	return r.resolve(written)
}
