package schema

import (
	"bytes"
	"compress/flate"
	"context"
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
	as avro.Reader
	// header begins the rows of own.
	header []byte
	// others maps the deflated schemas of other versions to their conversions.
	others cache.Cache[string, *avro.Conversion]
}

func (r *avroRows) limitCache() {
	r.others.Limit = rowVersionsMax
	r.others.ErrorAge = func(error) time.Duration { return time.Minute }
}

func (r *avroRows) init(own *library.Schema, as avro.Reader) error {
	r.as = as
	r.as.AnyName = true // the type may have been renamed
	r.limitCache()
	var tree any
	if err := unmarshalExactly([]byte(own.String()), &tree); err != nil {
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
	r.header = appendSized([]byte{rowFormat}, deflated.Bytes())
	return err
}

// cutOther returns the conversion for a row of another version, and the row's payload.
func (r *avroRows) cutOther(row []byte) (resolved *avro.Conversion, payload []byte, err error) {
	rest, ok := bytes.CutPrefix(row, []byte{rowFormat})
	schema, payload, sized := cutSized(rest)
	if !ok || !sized {
		return nil, nil, errors.New("schema.Avro has not written it")
	}
	deflated := string(schema)
	resolved, ok = r.others.Peek(deflated)
	if !ok {
		resolved, err = r.others.Get(context.Background(), deflated, func() (*avro.Conversion, error) { return r.resolveDeflated(deflated) })
	}
	return resolved, payload, err
}

func (r *avroRows) resolveDeflated(deflated string) (*avro.Conversion, error) {
	text, err := io.ReadAll(io.LimitReader(flate.NewReaderDict(bytes.NewBufferString(deflated), []byte(rowDictionary)), format.SourceBytesMax))
	if err != nil {
		return nil, err
	}
	parsed, err := parse.Schema(format.Source{Type: format.Avro, Text: string(text), Stored: true})
	if err != nil {
		return nil, err
	}
	return r.as.Convert(parsed)
}
