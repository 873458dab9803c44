package recordfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Other tools have their own names and forms for the fields of a record. Each function here changes
// the fields of one tool into ours, and leaves those of any other as they are.

// foreignFields are the further fields that the functions below know.
var foreignFields = strings.Fields(`ts tstype broker payload payload_error
	Topic Partition Offset Timestamp Key Value Headers
	keySchemaId valueSchemaId keySubject valueSubject timestampType exceptions truncated
	time note masked incomplete key_format value_format key_spacing value_spacing key_checksum value_checksum
	id state priority deliveries until member problem`)

// translate changes the fields of an object into those of a Record.
func (p *Parser) translate(f fields, object []byte) error {
	for _, change := range []func(fields) error{fromKcatOrKaf, fromCapitals, fromConsole, fromPeek, p.fromAKHQ} {
		if err := change(f); err != nil {
			return err
		}
	}
	if f["value"] == nil && omitsNullValues(object) {
		f["value"] = []byte("null")
	}
	return nil
}

// rename gives fields other names, which alternate with theirs.
func (f fields) rename(names ...string) error {
	for pair := range slices.Chunk(names, 2) {
		switch theirs, ours := pair[0], pair[1]; {
		case f[theirs] == nil:
		case f[ours] != nil:
			return fmt.Errorf("both %s and %s are set: remove one", theirs, ours)
		default:
			f[ours] = f[theirs]
		}
	}
	return nil
}

func fromKcatOrKaf(f fields) error {
	const empty = `""`
	switch isOfKaf := f["payload"] != nil && f.isString("timestamp"); {
	case f["payload"] != nil && (f.has("payload_error") || f.has("key_error")):
		return errors.New("kcat could not decode this record, and left its content out: save it without -s")
	case isOfKaf && string(f["payload"]) == empty:
		return errors.New(`kaf prints a tombstone like an empty value: write "value":null or "value":"" for its payload`)
	case isOfKaf && string(f["key"]) == empty: // kaf prints a missing key so
		delete(f, "key")
	}
	return f.rename("payload", "value", "ts", "timestamp")
}

// fromCapitals reads kafkactl's and kafbat's fields.
func fromCapitals(f fields) error {
	return f.rename("Topic", "topic", "Partition", "partition", "Offset", "offset", "Timestamp", "timestamp",
		"Key", "key", "Value", "value", "Headers", "headers")
}

// omitsNullValues recognizes rpk and kafbat by the order of their fields. In any other file, a
// missing value is more likely a mistake than a tombstone.
func omitsNullValues(object []byte) bool {
	var names []byte
	for member := range slices.Chunk(elements(object), 2) {
		names = append(names, member[0]...)
	}
	return bytes.HasSuffix(names, []byte(`"timestamp""partition""offset"`)) ||
		bytes.HasPrefix(names, []byte(`"Offset"`))
}

// fromAKHQ refuses AKHQ's schema IDs, since nothing shows what they mean in this registry.
func (p *Parser) fromAKHQ(f fields) error {
	switch {
	case string(f["truncated"]) == "true":
		return errors.New("AKHQ has cut this record short: download it again")
	case f.has("exceptions") && string(f["exceptions"]) != "[]":
		return errors.New("AKHQ could not decode this record, so its content may be damaged")
	case f.has("keySchemaId") && p.Key == nil:
		return errors.New("AKHQ has decoded its key: name the schema with --key-schema")
	case f.has("valueSchemaId") && p.Value == nil:
		return errors.New("AKHQ has decoded its value: name the schema with --schema")
	}
	return nil
}

// fromPeek reads the output of "troupe queue peek --json".
func fromPeek(f fields) error {
	if f.has("problem") {
		return fmt.Errorf("the job could not be read: %s", f["problem"])
	}
	for _, name := range []string{"id", "state", "priority", "until", "member"} {
		if f[name] != nil && f["deliveries"] == nil {
			return fmt.Errorf("the field %q is unknown: %s", name, expectedForm)
		}
	}
	return nil
}
