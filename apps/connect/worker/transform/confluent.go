package transform

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const confluentPackage = "io.confluent.connect.transforms."

// confluentClasses follow Confluent's documentation. Their source is closed, so none is complete.
func confluentClasses() []*class {
	return []*class{tombstoneHandler(),
		gzipDecompress("$Key", func(r *connect.Record) *connect.Data { return &r.Key }),
		gzipDecompress("$Value", func(r *connect.Record) *connect.Data { return &r.Value }),
		extractTopic("$Key", func(r *connect.Record, field string) (connect.Data, error) { return wholeOrField(r.Key, field) }),
		extractTopic("$Value", func(r *connect.Record, field string) (connect.Data, error) { return wholeOrField(r.Value, field) }),
		extractTopic("$Header", lastHeader)}
}

func tombstoneHandler() *class {
	return &class{Name: confluentPackage + "TombstoneHandler", Settings: []connect.Setting{
		{Name: "behavior", Default: "warn", Choices: []string{"ignore", "warn", "fail"},
			Doc: "Whether a tombstone is dropped, dropped with a warning, or a bad record."},
	}, New: func(u connect.Use) (connect.Transform, error) {
		behavior := u.Config.Text("behavior")
		var dropped occurrences
		return func(r *connect.Record) (bool, error) {
			switch {
			case r.Value.Value != nil:
				return true, nil
			case behavior == "fail":
				return false, errors.New("the record is a tombstone, and behavior is fail")
			case behavior == "warn" && dropped.add():
				u.Log.Warn("a transform has dropped a tombstone", "topic", r.Topic, "count", dropped)
			}
			return false, nil
		}, nil
	}}
}

// decompressedMax bounds the memory that one small record can take.
const decompressedMax = 64 << 20

func gzipDecompress(suffix string, part func(*connect.Record) *connect.Data) *class {
	apply := func(r *connect.Record) (bool, error) {
		d := part(r)
		packed, isBytes := d.Value.([]byte)
		switch {
		case d.Value == nil:
			return true, nil
		case !isBytes:
			return false, fmt.Errorf("it needs bytes, and has got %s: use ByteArrayConverter", kindOf(d.Value))
		}
		var whole []byte
		reader, err := gzip.NewReader(bytes.NewReader(packed))
		if err == nil {
			whole, err = io.ReadAll(io.LimitReader(reader, decompressedMax+1))
		}
		switch {
		case err != nil:
			return false, fmt.Errorf("the bytes are no whole gzip stream: %w", err)
		case len(whole) > decompressedMax:
			return false, fmt.Errorf("it decompresses to more than %d MiB", decompressedMax>>20)
		}
		d.Value = whole
		return true, nil
	}
	return &class{Name: confluentPackage + "GzipDecompress" + suffix,
		New: func(connect.Use) (connect.Transform, error) { return apply, nil }}
}

func extractTopic(suffix string, read func(r *connect.Record, field string) (connect.Data, error)) *class {
	return &class{Name: confluentPackage + "ExtractTopic" + suffix, Settings: []connect.Setting{
		{Name: "field", IsRequired: suffix == "$Header", Doc: "The field or header with the topic. Without it, the whole key or value is the topic."},
		{Name: "field.format", Default: "PLAIN", Choices: []string{"PLAIN"}, Doc: "The field is a name, not a JSON path."},
		{Name: "skip.missing.or.null", Kind: connect.Boolean, Default: "false", Doc: "Whether a record without it keeps its topic."},
	}, New: func(u connect.Use) (connect.Transform, error) {
		field, skips := trimmed(u.Config, "field"), u.Config.Bool("skip.missing.or.null")
		return func(r *connect.Record) (bool, error) {
			d, err := read(r, field)
			topic, isText := d.Value.(string)
			switch {
			case err != nil:
				return false, err
			case isText:
				r.Topic = topic
			case d.Value != nil || !skips:
				return false, fmt.Errorf("the new topic must be a string, and is %s", kindOf(d.Value))
			}
			return true, nil
		}, nil
	}}
}

// wholeOrField returns null for a field that an object lacks.
func wholeOrField(d connect.Data, name string) (connect.Data, error) {
	if name == "" {
		return d, nil
	}
	if s, isStruct := d.Value.(*connect.Struct); isStruct && s.Schema.Index(name) < 0 {
		return connect.Data{}, nil
	}
	return fieldOf(d, name)
}

func lastHeader(r *connect.Record, name string) (d connect.Data, _ error) {
	for _, h := range r.Headers {
		if h.Key == name && h.Value != nil {
			d = connect.String(string(h.Value))
		}
	}
	return d, nil
}
