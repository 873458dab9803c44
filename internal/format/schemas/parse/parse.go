// Package parse parses schemas of all types within the limits of package format, and caches them.
// Broker and client share it; it is no stable API.
package parse

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/format/schemas/avro"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/jsonschema"
	"github.com/troupe-broker/troupe/internal/format/schemas/protobuf"
)

// Schema parses a schema. Its text may begin with a byte order mark.
func Schema(source format.Source) (schema format.Schema, err error) {
	source.Text = strings.TrimPrefix(source.Text, "\ufeff")
	if err := checkSize(source); err != nil {
		return nil, err
	}
	defer func() { // the libraries were not written for strangers' input
		if cause := recover(); cause != nil {
			schema, err = nil, fmt.Errorf("the parser has failed: %v", cause)
		}
	}()
	switch source.Type {
	case format.Avro:
		return avro.Parse(source)
	case format.JSON:
		return jsonschema.Parse(source)
	case format.Protobuf:
		return protobuf.Parse(source)
	}
	return nil, fmt.Errorf("%.40q is no schema type: the types are AVRO, JSON and PROTOBUF", source.Type)
}

func checkSize(source format.Source) error {
	switch size := source.Bytes(); {
	case len(source.Text) > format.TextBytesMax && !source.Stored:
		return fmt.Errorf("the schema has %d bytes, and the limit is %d: split it with references", len(source.Text), format.TextBytesMax)
	case size > format.SourceBytesMax:
		return fmt.Errorf("the schema and its references have %d bytes, and the limit is %d", size, format.SourceBytesMax)
	case len(source.Imports) > format.ImportsMax:
		return fmt.Errorf("the schema has more than %d direct and indirect references", format.ImportsMax)
	case strings.TrimSpace(source.Text) == "":
		return errors.New("the schema is empty")
	case !utf8.ValidString(source.Text):
		return errors.New("the schema is not UTF-8")
	}
	return nil
}
