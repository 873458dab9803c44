package recordfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/registry/rest"
)

const expectedForm = `--json reads objects like {"key":"a","value":"b"}; without it, each line is a value`

// millisMax is the last timestamp that franz-go can write, in the year 2262.
const millisMax = math.MaxInt64 / int64(time.Millisecond)

// recordFields are the fields of a Record, followed by foreignFields.
var recordFields = append(strings.Fields(`cluster topic partition offset timestamp key value headers delivery_count
	key_base64 key_schema_id key_stored_base64 key_error value_base64 value_schema_id value_stored_base64 value_error
	key_schema_hash value_schema_hash key_inexact value_inexact`), foreignFields...)

// Parser turns JSON objects into records.
type Parser struct {
	// Topic is the start of the subjects in which schema IDs are looked up.
	Topic string
	// Partitions is the size of the topic if records keep their partitions, and otherwise 0.
	Partitions int32
	// Registry is called only for a record with a schema ID.
	Registry func() (*rest.Client, error)
	// Key and Value replace the schemas that records name. They can be nil.
	Key, Value *rest.Encoder

	// Cluster is the target's ID. Records that name another one must not have undecoded schema IDs.
	// If it is empty, they may.
	Cluster string
	// NeedsOrigin applies that rule also to records that name no cluster.
	NeedsOrigin bool

	fingerprints Fingerprints
}

// Parse returns the record for an object of a Scanner. They share no memory. Its partition and
// offset are -1 if the object names none.
func (p *Parser) Parse(ctx context.Context, object []byte) (*kgo.Record, error) {
	object, err := compact(object)
	if err != nil {
		return nil, err
	}
	f, err := fieldsOf(object, recordFields...)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %s", err, expectedForm)
	case f["payload"] == nil && !utf8.Valid(object):
		return nil, errors.New("the text is not UTF-8: convert it (iconv -f WINDOWS-1252 -t UTF-8)")
	}
	if err := p.translate(f, object); err != nil {
		return nil, err
	}
	if f["value"] == nil && !f.has("value_base64") {
		return nil, errors.New(`the record has no value: for a tombstone, write "value":null`)
	}
	r := &kgo.Record{Partition: -1, Offset: -1}
	if f.isString("topic") {
		r.Topic = strings.Trim(string(f["topic"]), `"`)
	}
	if offset, err := f.integer("offset", 0, math.MaxInt64); err == nil {
		r.Offset = offset
	}
	if f.has("timestamp") {
		r.Timestamp, err = f.time("timestamp")
		if err != nil {
			return nil, err
		}
	}
	if p.Partitions > 0 {
		partition, err := f.integer("partition", 0, int64(p.Partitions-1))
		if err != nil {
			return nil, fmt.Errorf("%w for --keep-partitions in this topic", err)
		}
		r.Partition = int32(partition)
	} else if partition, err := f.integer("partition", 0, math.MaxInt32); err == nil {
		r.Partition = int32(partition)
	}
	if f.has("headers") {
		r.Headers, err = parseHeaders(f["headers"])
		if err != nil {
			return nil, fmt.Errorf("the headers: %w", err)
		}
	}
	r.Key, err = p.parsePart(ctx, f, "key", p.Key, r)
	if err != nil {
		return nil, fmt.Errorf("the key: %w", err)
	}
	r.Value, err = p.parsePart(ctx, f, "value", p.Value, r)
	if err != nil {
		return nil, fmt.Errorf("the value: %w", err)
	}
	return r, nil
}

var errHeaderForm = errors.New(`write [{"name":"a","value":"b"}], ["a","b"] or {"a":"b"}`)

// headerFields also reads the console's base64, the key of rpk and AKHQ, and kaf's Key and Value.
func headerFields(object []byte) (fields, error) {
	f, err := fieldsOf(object, "name", "name_base64", "value", "value_base64", "base64", "key", "Key", "Value")
	if err != nil {
		return nil, err
	}
	return f, f.rename("base64", "value_base64", "key", "name", "Key", "name_base64", "Value", "value_base64")
}

// parseHeaders reads a list of objects, kcat's list of alternating names and values, or an object.
func parseHeaders(text []byte) (headers []kgo.RecordHeader, err error) {
	if text[0] != '[' && text[0] != '{' {
		return nil, errHeaderForm
	}
	for list := elements(text); len(list) > 0; list = list[1:] {
		var f fields
		switch {
		case list[0][0] == '{':
			f, err = headerFields(list[0])
		case list[0][0] == '"' && len(list) > 1 && !slices.Contains([]byte("[{"), list[1][0]):
			f = fields{"name": list[0], "value": list[1]}
			list = list[1:]
		}
		if f.has("name_base64") {
			delete(f, "name") // it has U+FFFD in place of the binary bytes
		}
		name, nameErr := f.content("name")
		value, valueErr := f.content("value")
		if err := cmp.Or(err, nameErr, valueErr); err != nil || name == nil {
			return nil, cmp.Or(err, errHeaderForm)
		}
		headers = append(headers, kgo.RecordHeader{Key: string(name), Value: value})
	}
	return headers, nil
}
