package main

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
)

// parseFormat parses the value of --format. It also returns "value", "json" or the template.
func parseFormat(text string) (_ format, name string, err error) {
	switch name = strings.ToLower(text); name {
	case "value":
		return writeValue, name, nil
	case "json":
		return writeJSON, name, nil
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

func writeJSON(w io.Writer, r *kgo.Record) error {
	return writeDecodedJSON(w, r, recordfile.Decoded{}, recordfile.Decoded{})
}

func writeDecodedJSON(w io.Writer, r *kgo.Record, key, value recordfile.Decoded) error {
	j := recordfile.RecordOf(r, key, value)
	j.DeliveryCount = deliveryCount(r)
	return json.NewEncoder(jsonWriter{w}).Encode(j)
}
