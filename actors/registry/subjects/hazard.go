package subjects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// The default level accepts some versions that harm the records which a topic has already. The
// catalog knows no topics, so the caller refuses such a version if it finds records. A level that
// was set decides alone.

// Topic describes a topic, as far as its schemas depend on that.
type Topic struct {
	// UsesKeys is set if the bytes of a key choose a partition, or the record that is replaced.
	UsesKeys bool
}

// Hazard is what a new version would do to the records of a topic.
type Hazard struct {
	Subject, Topic, Harm string
}

// Reason explains the harm, and names the setting that allows it.
func (h *Hazard) Reason() string {
	return fmt.Sprintf("the topic %s has records, and %s. To allow that, set the subject's level: "+
		"troupe schema config %s --compatibility BACKWARD", h.Topic, h.Harm, h.Subject)
}

// Refusal returns the error for the registration.
func (h *Hazard) Refusal() error {
	return Errorf(Incompatible, "Schema being registered is incompatible with an earlier schema for subject %q: %s",
		h.Subject, h.Reason())
}

// misreadings are the kinds of warnings by which a stored value is read as another one.
var misreadings = []string{"DECIMAL_SCALE_CHANGED", "TIME_UNIT_CHANGED", "LOGICAL_TYPE_CHANGED", "FIELD_NUMBER_CHANGED",
	"RESERVED_NUMBER_USED", "ENUM_CONST_CHANGED", "FIELD_VALUES_NARROWED", "FIELD_LABEL_CHANGED"}

// FindHazard returns the hazard of a proposal that its level accepts; nil if it has none. topics
// returns nil for a name that no topic has.
func (r Rules) FindHazard(subject string, p Proposal, topics func(name string) *Topic) (*Hazard, error) {
	isChecked := catalog.Context(subject) == "" && r.Catalog.Mode(subject) != catalog.Import
	if !isChecked || r.Catalog.HasLevel(subject) || r.Catalog.Latest(subject) == nil {
		return nil, nil
	}
	c, err := r.newCandidate(subject, p)
	if err != nil {
		return nil, err
	}
	if known, err := r.findOrParse(c); known != nil || err != nil {
		return nil, err
	}
	r.inherit(c)
	name, isKey := c.topicName()
	topic := topics(name)
	if topic == nil {
		return nil, nil
	}
	harm := r.findMisreading(c)
	if isKey && topic.UsesKeys && catalog.First(r.Catalog.Newest(subject), c.follows) != nil {
		harm = "a key begins with the ID of its schema: each key would move to another partition, and no longer " +
			"replace or delete its old value"
	}
	if harm == "" {
		return nil, nil
	}
	return &Hazard{subject, name, harm}, nil
}

// topicName returns the topic by TopicNameStrategy or TopicRecordNameStrategy; empty if neither
// gives the subject of the parsed candidate.
func (c *candidate) topicName() (name string, isKey bool) {
	if name, found := strings.CutSuffix(c.subject, "-key"); found {
		return name, true
	}
	if name, found := strings.CutSuffix(c.subject, "-value"); found {
		return name, false
	}
	if m, err := c.parsed.Message(nil); err == nil {
		if name, found := strings.CutSuffix(c.subject, "-"+m.Name()); found {
			return name, false
		}
	}
	return "", false
}

// findMisreading returns how a candidate fails to read the records of an earlier version; empty if
// it reads all that the latest version reads. A history that is too long for the budget is cut off.
func (r Rules) findMisreading(c *candidate) string {
	how := format.Comparison{Lenient: c.config.Policy == "LENIENT", Budget: format.NewBudget(format.CheckSteps)}
	var latest format.Schema
	for v := range r.Catalog.Newest(c.subject) {
		if !c.follows(v) {
			continue
		}
		earlier, err := r.parseWithin(v, how.Budget)
		if err != nil {
			break
		}
		harm := misreading(c.parsed, earlier, v.Number, how)
		switch {
		case harm != "" && latest != nil && misreading(latest, earlier, v.Number, how) != "":
			return "" // an earlier change has given up these records
		case harm != "":
			return harm
		case latest == nil:
			latest = earlier
		}
	}
	return ""
}

// misreading returns the first reason why a reader fails on a writer's records, or finds other
// values in them; empty if there is none, or if the budget is spent.
func misreading(reader, writer format.Schema, number int32, how format.Comparison) string {
	findings, _ := format.Check(reader, writer, fmt.Sprint("version ", number), "BACKWARD", how)
	for _, f := range findings {
		if !f.Warning || slices.Contains(misreadings, f.Kind) {
			return fmt.Sprintf("%.1000s", strings.TrimPrefix(f.String(), "warning: "))
		}
	}
	return ""
}
