package convert

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const delegateSetting = "delegate.converter.type"

// binaryClass returns Debezium's converter for outbox payloads that are already serialized.
func binaryClass(delegates []*class) *class {
	const debezium = "io.debezium.converters."
	return &class{Name: debezium + "BinaryDataConverter", Aliases: []string{debezium + "ByteArrayConverter", debezium + "ByteBufferConverter"},
		IsComplete: true, Settings: []connect.Setting{
			{Name: delegateSetting, Doc: "The converter for records that are not bytes, such as heartbeats."},
			{Name: delegateSetting + ".*", Doc: "The settings of that converter."}},
		New: func(use connect.Use) (connect.Converter, error) {
			delegate, err := newDelegate(use, delegates)
			if err != nil {
				return nil, connect.Invalid(delegateSetting, "%v", err)
			}
			plain, err := bytesClass().New(use)
			return binaryConverter{plain, delegate}, err
		}}
}

// newDelegate returns nil if none is named.
func newDelegate(use connect.Use, classes []*class) (_ connect.Converter, err error) {
	name := strings.TrimSpace(use.Config.Text(delegateSetting))
	if name == "" {
		return nil, nil
	}
	i := slices.IndexFunc(classes, func(c *class) bool { return c.Name == name || simpleName(c.Name) == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no converter %q: choose JsonConverter, or %s", text.Clip(name, 200), connect.AdviceJavaWorker)
	}
	use.Config, err = connect.NewConfig(classes[i].Settings, use.Config.Below(delegateSetting+"."))
	if err != nil {
		return nil, err
	}
	return classes[i].New(use)
}

// binaryConverter passes bytes through, and gives all other types to its delegate.
type binaryConverter struct {
	connect.Converter
	delegate connect.Converter
}

func (c binaryConverter) Encode(ctx context.Context, topic string, d connect.Data) ([]byte, error) {
	switch t := typeOf(d.Value); {
	case d.Value == nil || t == connect.TypeBytes:
		return c.Converter.Encode(ctx, topic, d)
	case c.delegate == nil:
		return nil, fmt.Errorf("it has the type %v instead of bytes: name a converter for such records in %s", t, delegateSetting)
	}
	return c.delegate.Encode(ctx, topic, d)
}
