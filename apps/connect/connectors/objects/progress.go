package objects

import (
	"errors"
	"net/url"
	"strconv"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// progress is the offset of one object.
type progress struct {
	version string
	born    int64
	// records counts those that were read, and digest is the hash of their values.
	records int64
	digest  string
	// rows also counts bad ones.
	rows   int64
	isDone bool
	// fault is why the rest of the object was skipped, and faultSettings the settingsHash then.
	fault, faultSettings string
	// listing is the number of the last one that had the object. It is not stored.
	listing int
}

func partitionOf(key string) connect.Fields {
	if !utf8.ValidString(key) { // JSON would change it
		return connect.Fields{"escaped_key": url.PathEscape(key)}
	}
	return connect.Fields{"key": key}
}

func keyOf(partition connect.Fields) string {
	key, _ := url.PathUnescape(partition.Text("escaped_key")) // a wrong one is no object's
	return key + partition.Text("key")
}

func (p progress) offset(key string) connect.Offset {
	position := connect.Fields{"version": p.version, "records": p.records, "rows": p.rows, "digest": p.digest, "done": p.isDone}
	if p.born != 0 {
		position["born"] = strconv.FormatInt(p.born, 10)
	}
	if p.fault != "" {
		position["error"] = p.fault
		position["settings"] = p.faultSettings
	}
	return connect.Offset{Partition: partitionOf(key), Position: position}
}

func progressOf(f connect.Fields) progress {
	born, _ := strconv.ParseInt(f.Text("born"), 10, 64) // it is 0 if there is none
	return progress{version: f.Text("version"), born: born, records: f.Int("records"), rows: f.Int("rows"), digest: f.Text("digest"),
		isDone: f["done"] == true, fault: f.Text("error"), faultSettings: f.Text("settings")}
}

func checkOffset(o connect.Offset) error {
	if keyOf(o.Partition) == "" || len(o.Partition) != 1 {
		return errors.New(`the partition must be {"key": KEY}`)
	}
	if p := progressOf(o.Position); o.Position != nil && (p.version == "" || p.digest == "" || p.records < 0) {
		return errors.New("the offset must be one that the connector has written, or null to read the object again")
	}
	return nil
}
