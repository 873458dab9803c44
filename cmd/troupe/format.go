package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
)

// parseFormat parses the value of --format. It also returns "value", "json" or the template.
func parseFormat(text string, asJSON jsonFormat) (_ format, name string, err error) {
	switch name = strings.ToLower(text); name {
	case "value":
		return writeValue, name, nil
	case "json":
		return asJSON.undecoded, name, nil
	case "key-value":
		text = `%k\t%v\n`
	}
	write, err := recordfile.ParseTemplate(text, deliveryCount)
	if err != nil {
		return nil, "", usagef("--format: %v", err)
	}
	return write, text, nil
}

func writeValue(w io.Writer, r *kgo.Record) error {
	_, err := w.Write(r.Value)
	if err == nil {
		_, err = io.WriteString(w, "\n")
	}
	return err
}

// jsonFormat prints records as JSON. It returns the ID of their cluster.
type jsonFormat func() (string, error)

func (f jsonFormat) undecoded(w io.Writer, r *kgo.Record) error {
	return f.write(w, r, recordfile.Decoded{}, recordfile.Decoded{})
}

func (f jsonFormat) write(w io.Writer, r *kgo.Record, key, value recordfile.Decoded) (err error) {
	j := recordfile.RecordOf(r, key, value)
	j.DeliveryCount = deliveryCount(r)
	if recordfile.NeedsCluster(r, key.JSON != nil, value.JSON != nil) {
		j.Cluster, err = f()
		if err != nil {
			return err
		}
	}
	return json.NewEncoder(jsonWriter{w}).Encode(j)
}

// decoding returns a format that decodes the parts which it prints. name comes from parseFormat.
func (f format) decoding(ctx context.Context, d *recordfile.Decoder, name string, asJSON jsonFormat) format {
	if name == "json" {
		d.Print = func(text json.RawMessage) ([]byte, error) {
			var printed bytes.Buffer
			err := json.NewEncoder(jsonWriter{&printed}).Encode(text)
			return bytes.TrimSpace(printed.Bytes()), err
		}
	}
	return func(w io.Writer, r *kgo.Record) error {
		var key, value recordfile.Decoded
		shown := *r
		if name == "json" || strings.Contains(name, "%k") {
			key = d.Key(ctx, r)
			if key.JSON != nil {
				shown.Key = key.JSON
			}
		}
		if name == "json" || name == "value" || strings.Contains(name, "%v") {
			value = d.Value(ctx, r)
			if value.JSON != nil {
				shown.Value = value.JSON
			}
		}
		switch {
		case ctx.Err() != nil && (key.Err != nil || value.Err != nil):
			return ctx.Err() // so a group does not commit the record
		case name == "json":
			return asJSON.write(w, r, key, value)
		}
		return f(w, &shown)
	}
}
