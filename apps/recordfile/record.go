package recordfile

import (
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Record is a record as JSON. Bytes that are not UTF-8 are base64 under another name. A key or
// a value is a string, null, or any JSON if it was decoded with a schema.
type Record struct {
	Topic       string   `json:"topic"`
	Partition   int32    `json:"partition"`
	Offset      int64    `json:"offset"`
	Timestamp   int64    `json:"timestamp"` // milliseconds since 1970
	KeyHash     string   `json:"key_schema_hash,omitempty"`
	ValueHash   string   `json:"value_schema_hash,omitempty"`
	Key         any      `json:"key"`
	KeyB64      string   `json:"key_base64,omitempty"`
	KeySchema   any      `json:"key_schema_id,omitempty"` // a number, or a GUID
	KeyStored   []byte   `json:"key_stored_base64,omitempty"`
	KeyError    string   `json:"key_error,omitempty"`
	Value       any      `json:"value"`
	ValueB64    string   `json:"value_base64,omitempty"`
	ValueSchema any      `json:"value_schema_id,omitempty"`
	ValueStored []byte   `json:"value_stored_base64,omitempty"`
	ValueError  string   `json:"value_error,omitempty"`
	Headers     []Header `json:"headers,omitempty"`
	// DeliveryCount is that of a record from a share group.
	DeliveryCount int32 `json:"delivery_count,omitempty"`
	KeyInexact    bool  `json:"key_inexact,omitempty"`
	ValueInexact  bool  `json:"value_inexact,omitempty"`
	// Cluster is the ID of the record's cluster, if NeedsCluster is true.
	Cluster string `json:"cluster,omitempty"`
}

// Header is a header of a Record.
type Header struct {
	Name     string  `json:"name"`
	NameB64  string  `json:"name_base64,omitempty"`
	Value    *string `json:"value"`
	ValueB64 string  `json:"value_base64,omitempty"`
}

// Decoded is a key or a value that names a schema. The zero value stands for any other.
type Decoded struct {
	// JSON is nil if there is an Err.
	JSON []byte
	ID   wire.SchemaID
	Err  error
	Remainder
	// SchemaHash lets a Parser notice that ID means another schema in its registry.
	SchemaHash string
}

// RecordOf returns the JSON form of a record.
func RecordOf(r *kgo.Record, key, value Decoded) Record {
	j := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		KeyStored: key.Stored, ValueStored: value.Stored, KeyHash: key.SchemaHash, ValueHash: value.SchemaHash,
		KeyInexact: key.IsInexact, ValueInexact: value.IsInexact}
	j.Key, j.KeyB64, j.KeySchema, j.KeyError = key.fields(r.Key)
	j.Value, j.ValueB64, j.ValueSchema, j.ValueError = value.fields(r.Value)
	for _, h := range r.Headers {
		value, b64 := TextOrBase64(h.Value)
		_, nameB64 := TextOrBase64([]byte(h.Key))
		j.Headers = append(j.Headers, Header{h.Key, nameB64, value, b64})
	}
	return j
}

// NeedsCluster reports whether a record keeps a schema ID in bytes that are not decoded. Only its
// own cluster is sure to have the same schema for it.
func NeedsCluster(r *kgo.Record, isKeyDecoded, isValueDecoded bool) bool {
	_, inKey := rest.Part{IsKey: true, Data: r.Key, Headers: r.Headers}.LikelySchemaID()
	_, inValue := rest.Part{Data: r.Value, Headers: r.Headers}.LikelySchemaID()
	return (inKey && !isKeyDecoded) || (inValue && !isValueDecoded)
}

// fields returns the fields of a Record for a key or a value.
func (d Decoded) fields(stored []byte) (value any, b64 string, schema any, problem string) {
	switch {
	case d.JSON != nil:
		return json.RawMessage(d.JSON), "", idField(d.ID), ""
	case d.Err != nil:
		problem = d.Err.Error()
	}
	value, b64 = TextOrBase64(stored)
	return value, b64, nil, problem
}

// TextOrBase64 returns bytes as a string, or as base64 if they are not UTF-8. nil is null.
func TextOrBase64(b []byte) (plain *string, b64 string) {
	switch {
	case b == nil:
		return nil, ""
	case !utf8.Valid(b):
		return nil, base64.StdEncoding.EncodeToString(b)
	}
	return new(string(b)), ""
}
