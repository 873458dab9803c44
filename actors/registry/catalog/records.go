package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Record is a record of the topic. A nil Value is a tombstone.
type Record struct {
	Key, Value []byte
}

// The types of keys.
const (
	keySchema        = "SCHEMA"
	keyDeleteSubject = "DELETE_SUBJECT"
	keyClearSubject  = "CLEAR_SUBJECT"
	keyConfig        = "CONFIG"
	keyMode          = "MODE"
	keyContext       = "CONTEXT"
	keyNoop          = "NOOP"
)

// lastIDSubject follows the context in the key of a NOOP record that keeps the highest id. Other
// registries ignore that record.
const lastIDSubject = "__troupe_last_id"

type key struct {
	Type    string `json:"keytype"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	Context string `json:"context"`
	// Seq is the offset at which Redpanda meant to write the record.
	Seq *int64 `json:"seq"`
}

// bytes returns the key as Confluent's registry spells it. Compaction compares these bytes.
func (k key) bytes() []byte {
	b := append(make([]byte, 0, 64+len(k.Subject)), `{"keytype":"`+k.Type+`"`...)
	switch {
	case k.Type == keyContext:
		b = appendQuoted(append(b, `,"tenant":"default","context":`...), k.Context)
	case k.Subject != "":
		b = appendQuoted(append(b, `,"subject":`...), k.Subject)
	}
	if k.Type == keySchema {
		return append(strconv.AppendInt(append(b, `,"version":`...), int64(k.Version), 10), `,"magic":1}`...)
	}
	return append(b, `,"magic":0}`...)
}

// appendQuoted escapes what Jackson escapes.
func appendQuoted(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < ' ' || r > 0xffff:
			for _, unit := range utf16.AppendRune(nil, r) {
				b = fmt.Appendf(b, `\u%04X`, unit)
			}
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}

type schemaValue struct {
	Subject    string      `json:"subject"`
	Version    int32       `json:"version"`
	ID         *int32      `json:"id"`
	Type       format.Type `json:"schemaType"`
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitempty"`
	RuleSet    RuleSet     `json:"ruleSet,omitzero"`
	Text       string      `json:"schema"`
	Deleted    bool        `json:"deleted"`
}

type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
}

// smallValue is the value of all other records.
type smallValue struct {
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
	Mode    Mode   `json:"mode,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
	LastID  int32  `json:"lastId,omitempty"`
	LostAt  int64  `json:"lostAt,omitempty"`
}

// marshal returns the JSON of a value of this package, which cannot fail.
func marshal(value any) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		panic(err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// Record returns the record that stores the version.
func (v *Version) Record() Record {
	return Record{v.Tombstone().Key, marshal(schemaValue{v.Subject, v.Number, &v.ID, v.Type, v.References, v.Metadata, v.RuleSet, v.Text, v.Deleted})}
}

// Tombstone returns the record that deletes the version for good.
func (v *Version) Tombstone() Record {
	return Record{Key: key{Type: keySchema, Subject: v.Subject, Version: v.Number}.bytes()}
}

// Tombstone returns the tombstone for the record's key.
func (r Record) Tombstone() Record { return Record{Key: r.Key} }

// DeleteSubjectRecord returns the record that soft-deletes the versions of a subject up to one.
func DeleteSubjectRecord(subject string, last int32) Record {
	return Record{key{Type: keyDeleteSubject, Subject: subject}.bytes(), marshal(smallValue{Subject: subject, Version: last})}
}

// ConfigRecord returns the record that sets the config of a subject or context.
func ConfigRecord(subject string, config Config) Record {
	return Record{key{Type: keyConfig, Subject: subject}.bytes(), marshal(configValue{subject, config})}
}

// ModeRecord returns the record that sets the mode of a subject or context.
func ModeRecord(subject string, mode Mode) Record {
	return Record{key{Type: keyMode, Subject: subject}.bytes(), marshal(smallValue{Subject: subject, Mode: mode})}
}

// ContextRecord returns the record that announces a context.
func ContextRecord(context string) Record {
	name := ContextName(context)
	return Record{key{Type: keyContext, Context: name}.bytes(), marshal(smallValue{Tenant: "default", Context: name})}
}

// lastIDRecord returns the record that keeps the highest id of a context when its versions are
// gone.
func lastIDRecord(context string, id int32) Record {
	return Record{key{Type: keyNoop, Subject: context + lastIDSubject}.bytes(), marshal(smallValue{LastID: id})}
}
