package content

import (
	"bytes"
	"net/url"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/persistence/record"
)

// The headers that name a schema are binary, and those of NATS are text. So NATS clients get them
// escaped, and may send them so. A topic that validates schemas stores the binary form, which is
// the only one that Kafka's clients read.

func isSchemaHeader(name []byte) bool {
	return string(name) == wire.ValueHeader || string(name) == wire.KeyHeader
}

// isBinarySchemaHeader reports whether a header has an id or a GUID as Kafka's clients write it.
func isBinarySchemaHeader(name, value []byte) bool {
	return isSchemaHeader(name) && len(value) > 0 && value[0] <= 1
}

// WithBinarySchemaHeaders returns headers in which those that name a schema are not escaped. The
// argument is not changed.
func WithBinarySchemaHeaders(headers []record.Header) []record.Header {
	escaped := func(h record.Header) bool { return isSchemaHeader(h.Key) && bytes.HasPrefix(h.Value, []byte("%0")) }
	if !slices.ContainsFunc(headers, escaped) {
		return headers
	}
	headers = slices.Clone(headers)
	for i, h := range headers {
		if !escaped(h) {
			continue
		}
		if value, err := url.PathUnescape(string(h.Value)); err == nil {
			headers[i].Value = []byte(value)
		}
	}
	return headers
}

// escapeSchemaHeader escapes a binary value. A blank is unsafe too, since readers trim a value.
func escapeSchemaHeader(value []byte) []byte {
	return escape(value, func(b byte) bool { return b <= ' ' || b > '~' })
}
