package recordfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// The console exports a key or value as it shows it, and names that format in another field. JSON
// stays JSON there, whereas "troupe consume" prints it as a string. The functions named Append add
// the fields with which a Parser gets the stored bytes back.

// spacedSuffix names a field that no file has: the stored bytes of a part in the format json.
const spacedSuffix = " with its spacing"

// AppendSpacing adds the spacing of stored JSON, unless that is compact. The field has the blanks
// with the numbers of bytes between them, and so nothing that someone might want to redact.
func AppendSpacing(dst []byte, name string, stored, compact []byte) []byte {
	if string(compact) == "null" {
		dst = appendField(dst, name+"_checksum", crc32.ChecksumIEEE(compact))
	}
	if len(stored) == len(compact) {
		return dst
	}
	var spacing []byte
	run, inString := 0, false
	for i := 0; i < len(stored); i++ {
		switch c := stored[i]; {
		case c == '\\':
			i++
			run += 2
		case c > ' ' || inString:
			inString = inString != (c == '"')
			run++
		case run > 0:
			spacing = append(strconv.AppendInt(spacing, int64(run), 10), c)
			run = 0
		default:
			spacing = append(spacing, c)
		}
	}
	return appendField(dst, name+"_spacing", string(spacing))
}

// withSpacing returns JSON with its stored spacing, or compact if it was edited so that this no
// longer fits.
func withSpacing(text, spacing []byte) []byte {
	var spaced []byte
	rest, run := text, 0
	for _, c := range spacing {
		if '0' <= c && c <= '9' {
			run = min(10*run+int(c-'0'), len(rest))
			continue
		}
		spaced = append(append(spaced, rest[:run]...), c)
		rest, run = rest[run:], 0
	}
	spaced = append(spaced, rest...)
	if again, err := compact(spaced); err != nil || !bytes.Equal(again, text) {
		return text
	}
	return spaced
}

// AppendStored adds the bytes of a part that a Parser cannot encode from its JSON, such as msgpack.
func AppendStored(dst []byte, name string, stored, printed []byte) []byte {
	return appendField(appendField(dst, name+"_stored_base64", stored), name+"_checksum", crc32.ChecksumIEEE(printed))
}

// AppendSchema adds the fields that a Record has for a decoded part.
func AppendSchema(dst []byte, name string, d Decoded) []byte {
	dst = appendField(appendField(dst, name+"_schema_id", idField(d.ID)), name+"_schema_hash", d.SchemaHash)
	if len(d.Stored) > 0 {
		dst = appendField(dst, name+"_stored_base64", d.Stored)
	}
	if d.IsInexact {
		dst = appendField(dst, name+"_inexact", true)
	}
	return dst
}

// idField returns a number, or a GUID.
func idField(id wire.SchemaID) any {
	if id.IsGUID {
		return id.GUID.String()
	}
	return id.ID
}

func appendField(dst []byte, name string, value any) []byte {
	text, _ := json.Marshal(value) // its types cannot fail
	return fmt.Appendf(dst, ",%q:%s", name, text)
}

func fromConsole(f fields) error {
	switch {
	case f.has("incomplete"):
		return fmt.Errorf("the export is incomplete: %.500s", f["incomplete"])
	case f.has("note"):
		return fmt.Errorf("the record's transaction is %.20s: remove the record, or its note to import it", f["note"])
	case f.has("masked"):
		return errors.New("the console has masked this record: remove the field masked to import it anyway")
	}
	if err := f.rename("time", "timestamp"); err != nil {
		return err
	}
	for _, name := range []string{"key", "value"} {
		if err := f.fromFormat(name); err != nil {
			return fmt.Errorf("the %s: %w", name, err)
		}
	}
	return nil
}

// fromFormat changes a key or a value according to its field NAME_format.
func (f fields) fromFormat(name string) error {
	format, _ := bytesOf(f[name+"_format"]) // an invalid one is unknown
	isUnedited := string(f[name+"_checksum"]) == fmt.Sprint(crc32.ChecksumIEEE(f[name]))
	switch string(format) {
	case "", "null", "text":
	case "base64":
		f[name+"_base64"], f[name] = f[name], []byte("null")
	case "json":
		// JSON that was edited to null is a tombstone. The stored text null has a checksum.
		if f.has(name) || isUnedited {
			spacing, _ := bytesOf(f[name+"_spacing"])
			f[name+spacedSuffix] = withSpacing(f[name], spacing)
		}
	case "omitted":
		return errors.New("it was too large for the console: export it with 'troupe consume --json'")
	case "avro", "protobuf", "json schema":
		if !f.has(name + "_schema_id") {
			f[name+"_inexact"] = []byte("true")
		}
	default:
		if !isUnedited {
			return fmt.Errorf("its JSON cannot be encoded as %.20s: write %s_base64, and remove %[2]s_format", format, name)
		}
		f[name+"_base64"], f[name] = f[name+"_stored_base64"], []byte("null")
	}
	return nil
}
