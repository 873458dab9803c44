package validation

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// Place is where a check runs.
type Place bool

// The places. On the actor a check parses no schema, and reads only small payloads.
const (
	OnActor  Place = false
	OffActor Place = true
)

// The limits of a check on the actor. JSON costs most, also for each record.
const (
	quickBytes       = 64 << 10
	quickJSONBytes   = 4 << 10
	quickJSONRecords = 8
	quickLookups     = 64
)

// Check validates records against one catalog. One goroutine uses it at a time.
type Check struct {
	validator *Validator
	rules     *Rules
	catalog   *catalog.Catalog
	// unknown is the outcome for a record that a newer catalog might accept.
	unknown    Outcome
	key, value side
	// mayDescribeTopic is that of the Attempt.
	mayDescribeTopic func(topic string) bool

	place Place
	// mayRead and mayReadJSON are set if such payloads may be read at that place.
	mayRead, mayReadJSON bool
	lookups              int
	deadline             deadline
}

// side has the schemas that the keys or the values of a check have named.
type side struct {
	*rule
	// recent has the last ones, so that a run of records with one id needs one lookup.
	recent []*target
	// latest is for plain JSON; nil until there is some.
	latest *target
}

var (
	emptyCatalog = catalog.Empty()
	tooHeavy     = &Fault{Outcome: TooHeavy}
)

// NewCheck returns a check for an attempt. view may be nil.
func (v *Validator) NewCheck(rules *Rules, view *catalogview.View, a *Attempt) *Check {
	c := &Check{validator: v, rules: rules, catalog: emptyCatalog, unknown: NeedsSync, mayDescribeTopic: a.MayDescribe}
	c.deadline = deadline{isOverdue: v.IsOverdue, began: a.Began}
	c.key.rule = &rules.key
	c.value.rule = &rules.value
	if view != nil {
		c.catalog = view.Catalog
	}
	if a.isCurrent(view) {
		c.unknown = Invalid
	} else if a.ended {
		c.unknown = Unavailable
	}
	return c
}

// setPlace prepares the check of records, and reports whether it can begin at that place.
func (c *Check) setPlace(where Place, bytes, records int) bool {
	c.place = where
	c.mayRead = where == OffActor || bytes <= quickBytes
	c.mayReadJSON = where == OffActor || bytes <= quickJSONBytes && records <= quickJSONRecords
	return c.mayRead || !c.rules.readsPayloads()
}

// record returns why a record is not accepted; nil if it is.
func (c *Check) record(r *Record) *Fault {
	if f := c.part(&c.key, &r.key); f != nil {
		return f
	}
	return c.part(&c.value, &r.value)
}

func (c *Check) part(s *side, p *part) *Fault {
	switch {
	case s.Depth == setting.ValidateNone, p.data == nil:
		return nil
	case p.conflict:
		return invalid("the record has different headers %s, and readers differ in which one they take", s.header)
	case p.hasHeader:
		return c.bare(s, p)
	}
	return c.prefixed(s, p.data)
}

// prefixed checks a key or value without a header.
func (c *Check) prefixed(s *side, data []byte) *Fault {
	deep := s.Depth == setting.ValidatePayload
	t, f := c.targetOf(s, data, deep)
	switch {
	case f != nil:
		return f
	case t != nil:
		return c.payload(s, t, data[len(t.prefix):], deep)
	case deep:
		return c.plain(s, data)
	}
	return invalid("the %s names no schema: it must begin with the byte 0 and a schema id, or have the header %s", s.name, s.header)
}

// bare checks a key or value whose schema is in a header.
func (c *Check) bare(s *side, p *part) *Fault {
	// Older readers ignore the header and take a prefix. A bare payload can look like one by chance,
	// so it passes if it fits the header's schema.
	deep := s.Depth == setting.ValidatePayload
	ambiguous := !deep && c.seemsPrefixed(p.data) && !c.hasValidPrefix(s, p.data)
	t, f := c.targetOf(s, p.header, deep || ambiguous)
	switch {
	case f != nil:
		return f
	case t == nil, len(p.header) > len(t.prefix) && (t.message != nil || t.version.Type != format.Protobuf):
		return invalid("the header %s must have the byte 1 and a GUID of 16 bytes, or the byte 0 and an id of 4, "+
			"and then only Protobuf's message indexes (NATS clients write bytes as in URLs: %%01)", s.header)
	}
	f = c.payload(s, t, p.data, deep || ambiguous)
	if f != nil && f.Outcome == Invalid && ambiguous {
		return c.unsure("the %s has the header %s, but begins with the id of another schema, which some readers would take", s.name, s.header)
	}
	if f != nil && f.Outcome == Invalid && c.seemsPrefixed(p.data) {
		f.Reason += "; with the header " + s.header + " it must have no prefix"
	}
	return f
}

// seemsPrefixed reports whether a reader could find a schema by the first bytes. An unknown GUID
// does not count, because encrypted payloads begin with the same byte.
func (c *Check) seemsPrefixed(data []byte) bool {
	id, _, ok := wire.Cut(data)
	return ok && (!id.IsGUID || catalog.First(c.catalog.WithGUID(id.GUID), nil) != nil)
}

// hasValidPrefix reports whether the data would pass at the depth of ids without its header. It
// leaves the strategies that need a name to the header's schema.
func (c *Check) hasValidPrefix(s *side, data []byte) bool {
	id, _, _ := wire.Cut(data)
	return s.Strategies == setting.TopicName && c.catalog.InSubject(c.catalog.Resolve(s.subject), id) != nil
}

// plain checks a key or value that names no schema. Its readers can only assume the latest version.
func (c *Check) plain(s *side, data []byte) *Fault {
	if s.Strategies != setting.TopicName {
		return invalid("the %s names no schema, which the topic's subject name strategy needs", s.name)
	}
	if s.latest == nil {
		t, f := c.latestOf(s)
		if f != nil {
			return f
		}
		s.latest = t
	}
	f := c.payload(s, s.latest, data, true)
	if f != nil && f.Outcome == Invalid {
		return c.unsure("%s", f.Reason)
	}
	return f
}

// payload checks what follows the name of a schema. Without deep, only the choice of a union
// counts.
func (c *Check) payload(s *side, t *target, payload []byte, deep bool) *Fault {
	if t.union != nil {
		if f := c.chooseBranch(s, t, payload); f != nil {
			return f
		}
	}
	switch {
	case !deep:
		return nil
	case !c.mayRead, !c.mayReadJSON && t.version.Type == format.JSON:
		return tooHeavy
	case c.place == OffActor && !c.deadline.allows(len(payload)):
		return overdue
	}
	err := validate(t.message, payload)
	switch {
	case err == nil:
		return nil
	case !c.mayDescribe(t):
		return invalid("the %s does not fit its schema, which is not described here: it belongs to another topic", s.name)
	}
	return invalid("the %s does not fit version %d of the subject %q: %v", s.name, t.version.Number, t.version.Subject, err)
}

// validate turns a panic over a stranger's bytes into a refusal.
func validate(m format.Message, payload []byte) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the validator has failed: %v", cause)
		}
	}()
	return m.Validate(payload)
}

// reasonRunesMax limits a reason, parts of which come from schemas and records.
const reasonRunesMax = 1000

func invalid(text string, args ...any) *Fault {
	reason := fmt.Sprintf("%.*s", reasonRunesMax, fmt.Sprintf(text, args...))
	return &Fault{Outcome: Invalid, Reason: strings.ToValidUTF8(reason, "\ufffd")}
}

// unsure returns the fault of a record that a newer catalog might accept.
func (c *Check) unsure(text string, args ...any) *Fault {
	if c.unknown == Invalid {
		return invalid(text, args...)
	}
	return &Fault{Outcome: c.unknown,
		Reason: "the record's schema cannot be checked now, because the topic " + message.SchemasTopic + " cannot be read: send it again"}
}
