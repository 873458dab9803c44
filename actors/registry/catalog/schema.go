package catalog

import (
	"crypto/md5"
	"encoding/binary"
	"io"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// Schema is what an id stands for. NewSchema makes one.
type Schema struct {
	Type       format.Type
	Text       string
	References []Reference
	Metadata   *Metadata
	// RuleSet has the rules that serializers run. The registry only stores them.
	RuleSet  RuleSet
	GUID     wire.GUID
	textHash uint64
}

// Reference makes a version of another subject available to a schema under a name.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// NewSchema returns a schema with the GUID that Confluent's registry gives it. Records name their
// schema by that, so they stay readable after a migration.
func NewSchema(typ format.Type, text string, references []Reference, metadata *Metadata, rules RuleSet) *Schema {
	s := &Schema{Type: typ, Text: text, References: references, Metadata: metadata.sorted(), RuleSet: rules.compact(), textHash: hashText(text)}
	if metadata != nil && s.Metadata == nil { // an empty one counts in the GUID
		s.Metadata = &Metadata{}
	}
	if rules != nil && s.RuleSet == nil {
		s.RuleSet = RuleSet{}
	}
	h := md5.New()
	io.WriteString(h, text)
	for _, r := range references {
		io.WriteString(h, r.Name+r.Subject)
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(r.Version)))
	}
	s.Metadata.hash(h)
	s.RuleSet.hash(h)
	h.Sum(s.GUID[:0])
	return s
}

func hashText(text string) uint64 { return xxhash.Sum64String(text) }

// Equal reports whether two schemas may share an id. An equal GUID does not prove that, because MD5
// has known collisions.
func (s *Schema) Equal(o *Schema) bool {
	return s.GUID == o.GUID && s.Type == o.Type && s.Text == o.Text && slices.Equal(s.References, o.References) &&
		s.Metadata.Equal(o.Metadata) && s.RuleSet.Equal(o.RuleSet)
}

// Size estimates the bytes of memory that the schema holds.
func (s *Schema) Size() int {
	size := 112 + len(s.Text)
	for _, r := range s.References {
		size += 96 + len(r.Name) + len(r.Subject)
	}
	if s.Metadata != nil || s.RuleSet != nil {
		size += 256 + 4*len(marshal([]any{s.Metadata, s.RuleSet}))
	}
	return size
}
