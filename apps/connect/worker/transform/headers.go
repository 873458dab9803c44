package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func insertHeader() *class {
	return &class{Name: javaPackage + "InsertHeader", Settings: []connect.Setting{
		{Name: "header", IsRequired: true, Doc: "The name of the header."},
		{Name: "value.literal", Doc: "Its value."},
	}, New: func(u connect.Use) (connect.Transform, error) {
		if !u.Config.Has("value.literal") {
			return nil, connect.Invalid("value.literal", "it is required")
		}
		header := connect.Header{Key: trimmed(u.Config, "header"), Value: []byte(trimmed(u.Config, "value.literal"))}
		return func(r *connect.Record) (bool, error) {
			r.Headers = append(slices.Clip(r.Headers), header)
			return true, nil
		}, nil
	}}
}

func dropHeaders() *class {
	return &class{Name: javaPackage + "DropHeaders",
		Settings: []connect.Setting{{Name: "headers", Kind: connect.List, IsRequired: true, Doc: "The names of the headers."}},
		New: func(u connect.Use) (connect.Transform, error) {
			names := u.Config.List("headers")
			return func(r *connect.Record) (bool, error) {
				r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h connect.Header) bool { return slices.Contains(names, h.Key) })
				return true, nil
			}, nil
		}}
}

func headerFrom() []*class {
	return keyAndValue("HeaderFrom", []connect.Setting{
		{Name: "fields", Kind: connect.List, IsRequired: true, Doc: "The fields that become headers."},
		{Name: "headers", Kind: connect.List, IsRequired: true, Doc: "The name of each header."},
		{Name: "operation", IsRequired: true, Choices: []string{"move", "copy"}, Doc: "Whether the fields are removed."},
	}, func(u connect.Use) (edit, error) {
		fields, names, isMove := u.Config.List("fields"), u.Config.List("headers"), u.Config.Text("operation") == "move"
		if len(fields) != len(names) {
			return nil, connect.Invalid("headers", "it has %d names, and fields has %d: give each field a header", len(names), len(fields))
		}
		remove := selectFields(func(name string) bool { return !slices.Contains(fields, name) }, nil)
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			if d.Value == nil {
				return d, nil
			}
			headers := extended(r.Headers, len(fields))
			for i, name := range fields {
				field, err := fieldOf(d, name)
				if err == nil {
					headers, err = appendHeader(headers, names[i], field)
				}
				if err != nil {
					return d, err
				}
			}
			r.Headers = headers
			if isMove {
				return remove(r, d)
			}
			return d, nil
		}, nil
	})
}

// appendHeader appends a value as text, as Java's SimpleHeaderConverter writes it.
func appendHeader(headers []connect.Header, key string, d connect.Data) ([]connect.Header, error) {
	if d.Value == nil {
		return append(headers, connect.Header{Key: key}), nil
	}
	value, err := textOf(d)
	return append(headers, connect.Header{Key: key, Value: []byte(value)}), err
}
