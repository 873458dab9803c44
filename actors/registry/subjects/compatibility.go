package subjects

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Verdict reports whether a schema may follow the versions of a subject.
type Verdict struct {
	Compatible bool `json:"is_compatible"`
	// Messages has the reasons, and warnings.
	Messages []string `json:"messages,omitzero"`
}

// reservedProperty is the property of the metadata that lists reserved fields, with commas.
const reservedProperty = "confluent:reserved"

// Check compares a schema with one version. If that is nil, it compares it with those that a
// registration would, and so accepts a schema that is registered already.
func (r Rules) Check(subject string, p Proposal, with *catalog.Version) (Verdict, error) {
	c, err := r.newCandidate(subject, p)
	if err != nil {
		return Verdict{}, err
	}
	if with == nil {
		if known, err := r.findOrParse(c); known != nil || err != nil {
			return Verdict{Compatible: true, Messages: []string{}}, err
		}
	} else if err := r.parseNew(c); err != nil {
		return Verdict{}, err
	}
	if err := r.checkReferences(c); err != nil {
		return Verdict{}, err
	}
	r.inherit(c)
	return r.compare(c, with)
}

// compare checks a parsed candidate against one version, or against those that its level names.
func (r Rules) compare(c *candidate, only *catalog.Version) (Verdict, error) {
	earlier := r.Catalog.Newest(c.subject)
	if only != nil {
		earlier = slices.Values([]*catalog.Version{only})
	}
	verdict := r.checkReservedFields(c)
	if c.config.Level == "NONE" {
		return verdict, nil
	}
	how := format.Comparison{Lenient: c.config.Policy == "LENIENT", Budget: format.NewBudget(format.CheckSteps)}
	for v := range earlier {
		if !c.follows(v) {
			continue
		}
		findings, err := r.compareWith(c, v, how)
		if err != nil {
			return Verdict{}, err
		}
		verdict.add(findings)
		if !verdict.Compatible || !c.config.Level.IsTransitive() {
			break
		}
	}
	return verdict, nil
}

// follows reports whether a version is live, and in the candidate's compatibility group.
func (c *candidate) follows(v *catalog.Version) bool { return !v.Deleted && c.sharesGroup(v) }

func (c *candidate) sharesGroup(v *catalog.Version) bool {
	group := c.config.Group
	return group == "" || v.Metadata.Property(group) == c.Metadata.Property(group)
}

func (r Rules) compareWith(c *candidate, v *catalog.Version, how format.Comparison) (findings []format.Finding, err error) {
	earlier, err := r.parseWithin(v, how.Budget)
	if err == nil {
		findings, err = format.Check(c.parsed, earlier, fmt.Sprint("version ", v.Number), c.config.Level, how)
	}
	switch {
	case errors.Is(err, format.ErrTooComplex):
		return nil, Errorf(InvalidSchema, "The check ended at version %d: %v. Simplify the schema, delete old versions, or lower the level from %s",
			v.Number, err, c.config.Level)
	case err != nil:
		return nil, Errorf(InvalidSchema, "Version %d cannot be parsed for the check: %.2000v. Delete it, or set the level NONE", v.Number, err)
	}
	return findings, nil
}

// add puts reasons before warnings, and keeps no more than format.ProblemsMax messages.
func (v *Verdict) add(findings []format.Finding) {
	var reasons []string
	for _, f := range findings {
		if f.Warning {
			v.Messages = append(v.Messages, fmt.Sprintf("%.1000s", f))
		} else {
			reasons = append(reasons, fmt.Sprintf("%.1000s", f))
		}
	}
	v.Compatible = v.Compatible && len(reasons) == 0
	v.Messages = slices.Insert(v.Messages, 0, reasons...)
	v.Messages = v.Messages[:min(len(v.Messages), format.ProblemsMax)]
}

// checkReservedFields applies the setting validateFields: a reserved name stays reserved, and no
// field has it.
func (r Rules) checkReservedFields(c *candidate) Verdict {
	messages := []string{}
	if c.config.ValidateFields != nil && *c.config.ValidateFields {
		reserved := map[string]bool{}
		for _, name := range reservedFields(c.Metadata) {
			reserved[name] = true
		}
		for _, f := range c.parsed.Fields() {
			if reserved[f.Path[strings.LastIndexAny(f.Path, "./")+1:]] {
				messages = append(messages, f.Path+" has a name that "+reservedProperty+" reserves: choose another")
			}
		}
		if latest := r.Catalog.Latest(c.subject); latest != nil {
			for _, name := range reservedFields(latest.Metadata) {
				if !reserved[name] {
					messages = append(messages, name+" is no longer in "+reservedProperty+": keep it there")
				}
			}
		}
	}
	return Verdict{Compatible: len(messages) == 0, Messages: messages[:min(len(messages), format.ProblemsMax)]}
}

func reservedFields(m *catalog.Metadata) []string {
	return strings.FieldsFunc(m.Property(reservedProperty), func(r rune) bool { return r == ',' || r == ' ' })
}
