package validation

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// target is a schema that records of the topic may have.
type target struct {
	// prefix is how they name it. It has Protobuf's indexes if message is set.
	prefix  string
	id      wire.SchemaID
	version *catalog.Version
	// message is nil unless the check needs payloads or names.
	message format.Message
	// union is set if each payload chooses the name, and with it the subject.
	union format.Union
	// name is the last one whose subjects have the schema.
	name string
}

// recentMax is how many targets a side keeps.
const recentMax = 16

// targetOf returns the schema that the start of a key, value or header names, with its message if
// deep is set. Both results are nil if it names none.
func (c *Check) targetOf(s *side, b []byte, deep bool) (*target, *Fault) {
	for _, t := range s.recent {
		if len(b) >= len(t.prefix) && string(b[:len(t.prefix)]) == t.prefix && (t.message != nil || !deep) {
			return t, nil
		}
	}
	id, rest, ok := wire.Cut(b)
	if !ok {
		return nil, nil
	}
	t := &target{id: id}
	f := c.findVersion(s, t)
	if f == nil && (deep || s.Strategies != setting.TopicName) {
		rest, f = c.findMessage(s, t, rest)
	}
	if f == nil && s.Strategies != setting.TopicName {
		f = c.findName(s, t)
	}
	if f != nil {
		return nil, f
	}
	t.prefix = string(b[:len(b)-len(rest)])
	if len(s.recent) < recentMax {
		s.recent = append(s.recent, t)
	} else {
		s.recent[c.lookups%recentMax] = t
	}
	return t, nil
}

// spendLookup reports whether the check may look up one more schema at its place.
func (c *Check) spendLookup() bool {
	c.lookups++
	return c.place == OffActor || c.lookups <= quickLookups
}

// findVersion sets a version with the target's id: in the topic's subject if that is a strategy.
func (c *Check) findVersion(s *side, t *target) *Fault {
	switch {
	case !c.spendLookup():
		return tooHeavy
	case s.Strategies&setting.TopicName != 0:
		t.version = c.catalog.InSubject(c.catalog.Resolve(s.subject), t.id)
		if t.version == nil {
			return c.notInSubject(s, t, s.subject)
		}
		return nil
	case t.id.IsGUID:
		t.version = catalog.First(c.catalog.InContext(c.rules.context, t.id.GUID), nil)
	default:
		t.version = catalog.First(c.catalog.WithID(c.rules.context, t.id.ID), nil)
	}
	if t.version == nil {
		return c.notUnderName(s, t)
	}
	return nil
}

// findMessage parses the target's schema. It cuts Protobuf's indexes from b, and returns the rest.
func (c *Check) findMessage(s *side, t *target, b []byte) (rest []byte, f *Fault) {
	schema := c.validator.Schemas.Kept(c.catalog, t.version)
	if schema == nil && c.place == OnActor {
		return nil, tooHeavy
	}
	if schema == nil && !c.deadline.allows(deadlineStepBytes) {
		return nil, overdue
	}
	var indexes []int
	var err error
	if schema == nil {
		schema, err = c.validator.Schemas.Parse(c.catalog, t.version)
	}
	if err == nil && t.version.Type == format.Protobuf {
		indexes, b, err = wire.CutIndexes(b)
	}
	if err == nil {
		t.message, err = schema.Message(indexes)
	}
	switch {
	case err == nil:
		return b, nil
	case c.mayDescribe(t):
		return nil, c.unsure("the %s cannot be read with version %d of the subject %q: %v", s.name, t.version.Number, t.version.Subject, err)
	case s.Strategies == setting.TopicName:
		return nil, c.unsure("the %s cannot be read with the schema %s", s.name, describe(t.id))
	}
	return nil, c.notUnderName(s, t)
}

// findName checks the subjects for the name of the target's message, unless payloads choose it.
func (c *Check) findName(s *side, t *target) *Fault {
	name := t.message.Name()
	if union, ok := t.message.(format.Union); ok && name == "" {
		t.union = union
		return nil
	}
	return c.setName(s, t, name)
}

// chooseBranch checks the subjects for the type that a payload chooses.
func (c *Check) chooseBranch(s *side, t *target, payload []byte) *Fault {
	name := t.union.BranchName(payload)
	switch {
	case name == t.name && name != "":
		return nil
	case !c.spendLookup():
		return tooHeavy
	}
	return c.setName(s, t, name)
}

// setName checks that the target's schema is in the subjects for a name.
func (c *Check) setName(s *side, t *target, name string) *Fault {
	if name == "" {
		return c.notUnderName(s, t)
	}
	for _, strategy := range [...]setting.SubjectStrategies{setting.RecordName, setting.TopicRecordName} {
		if s.Strategies&strategy == 0 {
			continue
		}
		subject := c.rules.context + name
		if strategy == setting.TopicRecordName {
			subject = c.rules.context + c.rules.topic + "-" + name
		}
		// An alias can lead to another context, in which the id is that of another schema.
		v := c.catalog.InSubject(c.catalog.Resolve(subject), t.id)
		switch {
		case v != nil && v.GUID == t.version.GUID:
			t.version = v
		case !c.mayDescribe(t):
			return c.notUnderName(s, t)
		default:
			return c.notInSubject(s, t, subject)
		}
	}
	t.name = name
	return nil
}

// latestOf returns the schema for plain JSON.
func (c *Check) latestOf(s *side) (*target, *Fault) {
	t := &target{version: c.catalog.Latest(c.catalog.Resolve(s.subject))}
	switch {
	case t.version == nil:
		return nil, c.unsure("the %s names no schema, and the subject %q has none for plain JSON: register one", s.name, s.subject)
	case t.version.Type != format.JSON:
		return nil, c.unsure("the %s names no schema, and plain JSON does not fit the subject %q, whose schema is %s: "+
			"encode it with a serializer for the schema registry", s.name, s.subject, t.version.Type)
	}
	t.id.ID = t.version.ID
	_, f := c.findMessage(s, t, nil)
	return t, f
}

// mayDescribe reports whether a refusal may reveal the target's schema.
func (c *Check) mayDescribe(t *target) bool {
	if !c.validator.Restricted {
		return true
	}
	topic := access.TopicOfSubject(catalog.Unqualified(t.version.Subject))
	return topic == c.rules.topic || c.mayDescribeTopic != nil && c.mayDescribeTopic(topic)
}

// The next two are the same whether or not another subject has the id.

func (c *Check) notInSubject(s *side, t *target, subject string) *Fault {
	return c.unsure("the %s has the schema %s, which is no version of the subject %q: register the schema there",
		s.name, describe(t.id), subject)
}

func (c *Check) notUnderName(s *side, t *target) *Fault {
	return c.unsure("the %s has the schema %s, which is not registered under the name of the record's type, "+
		"as the topic's subject name strategy requires", s.name, describe(t.id))
}

func describe(id wire.SchemaID) string {
	if id.IsGUID {
		return "GUID " + id.GUID.String()
	}
	return fmt.Sprint("id ", id.ID)
}
