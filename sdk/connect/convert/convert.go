// Package convert has the converters of Kafka Connect. It is no stable API.
package convert

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Classes returns all converters. The first is the default.
func Classes() []*connect.Class[connect.Converter] {
	return []*connect.Class[connect.Converter]{{Name: "org.apache.kafka.connect.storage.StringConverter",
		New: func(connect.Use) (connect.Converter, error) { return stringConverter{}, nil }}}
}

type stringConverter struct{}

func (stringConverter) Encode(_ context.Context, _ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	return fmt.Append([]byte{}, d.Value), nil
}

func (stringConverter) Decode(_ context.Context, _ string, data []byte, _ []connect.Header) (connect.Data, error) {
	if data == nil {
		return connect.Data{}, nil
	}
	return connect.String(string(data)), nil
}
