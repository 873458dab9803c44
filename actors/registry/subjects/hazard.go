package subjects

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
)

// The levels accept some versions that harm the records which a topic has already. The catalog
// knows no topics, so the caller refuses such a version if it finds records.

// Topics describes the topics that a subject can belong to.
type Topics interface {
	// Find returns nil if there is no such topic. A deleted one does not count: its producers
	// register their next schema before they create it again.
	Find(name string) *Topic
	// WithRecordNames returns the topics whose validation uses RecordNameStrategy.
	WithRecordNames() []string
}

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

const keysMove = "a key begins with the ID of its schema: each key would move to another partition, and no longer " +
	"replace or delete its old value"

// FindHazards returns a hazard for each topic that a proposal would harm, although its level
// accepts it.
func (r Rules) FindHazards(subject string, p Proposal, topics Topics) ([]Hazard, error) {
	if !r.isGuarded(subject) {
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
	current := r.currentVersion(c)
	if current == nil || (current.Deleted && r.revives(c)) {
		return nil, nil
	}
	names, usesKeys := c.findTopics(topics)
	if len(names) == 0 {
		return nil, nil
	}
	harm := keysMove
	if !usesKeys {
		harm = r.findMisreading(c, current)
	}
	if harm == "" {
		return nil, nil
	}
	hazards := make([]Hazard, len(names))
	for i, name := range names {
		hazards[i] = Hazard{subject, name, harm}
	}
	return hazards, nil
}

// isGuarded reports whether a subject's new versions are checked for hazards. A level that was set
// decides alone, unless it is stricter than the default: that must not accept more.
func (r Rules) isGuarded(subject string) bool {
	if catalog.Context(subject) != "" || r.Catalog.Mode(subject) == catalog.Import {
		return false
	}
	switch r.Catalog.Config(subject).Level {
	case "BACKWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE":
		return true
	}
	return !r.Catalog.HasLevel(subject)
}

// currentVersion returns the newest version in a candidate's compatibility group, and a
// soft-deleted one only if none is live; nil if there is none.
func (r Rules) currentVersion(c *candidate) *catalog.Version {
	if live := catalog.First(r.Catalog.Newest(c.subject), c.follows); live != nil {
		return live
	}
	return catalog.First(r.Catalog.Newest(c.subject), c.sharesGroup)
}

// revives reports whether a parsed candidate gets the ID of a soft-deleted version.
func (r Rules) revives(c *candidate) bool {
	schema := c.version(0).Schema
	isSame := func(v *catalog.Version) bool { return v.Equal(schema) }
	return catalog.First(r.Catalog.WithText(c.subject, c.Text), isSame) != nil
}

// findTopics returns the topics that may have records of a parsed candidate's subject. usesKeys is
// set if those are keys whose bytes matter. A record's name does not reveal whether it is a key.
func (c *candidate) findTopics(topics Topics) (names []string, usesKeys bool) {
	name, isKey := strings.CutSuffix(c.subject, "-key")
	if !isKey {
		name = c.valueTopic()
	}
	if topic := topics.Find(name); topic != nil {
		return []string{name}, isKey && topic.UsesKeys
	}
	if c.declares(c.subject) {
		return topics.WithRecordNames(), false
	}
	return nil, false
}

// valueTopic returns the topic by TopicNameStrategy or TopicRecordNameStrategy; empty if neither
// gives the subject of the parsed candidate.
func (c *candidate) valueTopic() string {
	if name, found := strings.CutSuffix(c.subject, "-value"); found {
		return name
	}
	if m, err := c.parsed.Message(nil); err == nil { // the title of a JSON Schema may have dashes
		if name, found := strings.CutSuffix(c.subject, "-"+m.Name()); found {
			return name
		}
	}
	if name, record, found := strings.CutLast(c.subject, "-"); found && c.declares(record) {
		return name
	}
	return ""
}

// declares reports whether records of a parsed candidate can have a full name.
func (c *candidate) declares(name string) bool {
	indexes, err := c.parsed.FindMessage(name)
	if err != nil {
		return false
	}
	m, err := c.parsed.Message(indexes)
	return err == nil && m.Name() == name
}
