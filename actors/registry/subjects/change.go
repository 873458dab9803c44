// Package subjects has the rules of the schema registry. It decides on a catalog which records a
// change needs, and looks schemas up and compares them. It keeps no state.
//
// Its functions parse schemas, so they run off the actor.
//
// Registering an existing version returns its ID and changes nothing, even in READONLY mode.
// Posting metadata without a schema creates a new version of the latest schema.
//
// New IDs are higher than all imported ones, so importing 2147483647 leaves none.
//
// A Protobuf schema that is rewritten for protoc gets a different GUID if its returned text is
// registered in another registry.
package subjects

import (
	"crypto/sha256"
	"encoding/json"
	"unicode"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Parser parses schemas. A *parse.Cache is one.
type Parser interface {
	Schema(format.Source) (format.Schema, error)
	LookupKey(format.Source) ([sha256.Size]byte, error)
}

// Rules decides on the catalog that it has.
type Rules struct {
	Catalog *catalog.Catalog
	Parser  Parser
	// BytesMax is the size of the catalog from which on it only shrinks; 0: no limit.
	BytesMax int64
	// LostMillis is the last time at which the newest schemas may have been lost; 0: never.
	LostMillis int64
	// NowMillis is the time of the decision. It only sets the size of a gap in the ids.
	NowMillis int64
}

// Action is the kind of a change.
type Action string

// The actions.
const (
	Register      Action = "register"
	DeleteVersion Action = "delete-version"
	DeleteSubject Action = "delete-subject"
	SetConfig     Action = "set-config"
	DeleteConfig  Action = "delete-config"
	SetMode       Action = "set-mode"
	DeleteMode    Action = "delete-mode"
)

// Change is a request to change the registry, whose rights have been checked. It crosses between
// nodes as JSON, so its fields can only grow.
type Change struct {
	Action Action `json:"action"`
	// Subject is qualified, and no alias. For settings it may be a context.
	Subject string `json:"subject"`
	// Schema is what Register registers.
	Schema *Proposal `json:"schema,omitempty"`
	// Version is the number of the version that DeleteVersion deletes.
	Version int32 `json:"version,omitempty"`
	// Permanent makes a deletion a hard one.
	Permanent bool `json:"permanent,omitempty"`
	// Config has the fields that SetConfig sets, by the names of the REST API. A null removes one.
	Config map[string]json.RawMessage `json:"config,omitempty"`
	// Mode is what SetMode sets. Force allows IMPORT beside existing versions.
	Mode  catalog.Mode `json:"mode,omitempty"`
	Force bool         `json:"force,omitempty"`
}

// IsRepeatable reports whether the change may be sent again after an unknown outcome. A deletion
// would then fail, or hit what was registered meanwhile.
func (c *Change) IsRepeatable() bool {
	return c.Action == Register || c.Action == SetConfig || c.Action == SetMode
}

// DeletesVersions reports whether the change can alter the answer to a lookup by id.
func (c *Change) DeletesVersions() bool {
	return c.Action == DeleteVersion || c.Action == DeleteSubject
}

// Decision is the outcome of a change.
type Decision struct {
	// Records must be committed, in this order, before Response counts. Every prefix of them is a
	// valid state. There are none if the change changes nothing.
	Records []catalog.Record
	// Response is the body of the REST API's response, for encoding/json.
	Response any
}

// Decide returns what a change needs. Its error is an *Error.
func (r Rules) Decide(c *Change) (Decision, error) {
	switch {
	case c.Action == Register && c.Schema != nil:
		return r.register(c.Subject, *c.Schema)
	case c.Action == DeleteVersion:
		return r.deleteVersion(c.Subject, c.Version, c.Permanent)
	case c.Action == DeleteSubject:
		return r.deleteSubject(c.Subject, c.Permanent)
	case c.Action == SetConfig:
		return r.setConfig(c.Subject, c.Config)
	case c.Action == DeleteConfig:
		return r.deleteConfig(c.Subject)
	case c.Action == SetMode:
		return r.setMode(c.Subject, c.Mode, c.Force)
	case c.Action == DeleteMode:
		return r.deleteMode(c.Subject)
	}
	return Decision{}, Errorf(BadRequest, "this node does not know the change %.40q", c.Action)
}

// SubjectBytesMax limits the name of a subject with its context.
const SubjectBytesMax = 1024

// checkName refuses a name for a new subject, or for settings, that could not be shown or asked
// for.
func checkName(subject string) error {
	if len(subject) > SubjectBytesMax {
		return Errorf(InvalidSubject, "The subject has %d bytes, and the limit is %d", len(subject), SubjectBytesMax)
	}
	for _, r := range subject {
		if unicode.IsControl(r) || r == utf8.RuneError {
			return Errorf(InvalidSubject, "The subject %q has a control character or is not UTF-8", subject)
		}
	}
	return nil
}

// checkRoom refuses to let the catalog grow beyond its limit.
func (r Rules) checkRoom(bytes int) error {
	if r.BytesMax > 0 && r.Catalog.Bytes()+int64(bytes) > r.BytesMax {
		return Errorf(NotPermitted, "The registry is full: delete versions permanently, or raise registry.max.bytes from %d", r.BytesMax)
	}
	return nil
}

// checkWritable refuses changes in a mode that takes none.
func (r Rules) checkWritable(subject string) error {
	if mode := r.Catalog.Mode(subject); mode != catalog.ReadWrite && mode != catalog.Import {
		return Errorf(NotPermitted, "%s is in read-only mode (%s): set its mode to READWRITE first", describe(subject), mode)
	}
	return nil
}

// describe names a subject or a context at the start of a message.
func describe(scope string) string {
	switch {
	case scope == "":
		return "The registry"
	case catalog.Unqualified(scope) == "":
		return "Context '" + catalog.ContextName(scope) + "'"
	}
	return "Subject '" + scope + "'"
}
