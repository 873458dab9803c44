package config

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Contents describes the messages that a stream can have. It may describe more than it has.
type Contents struct {
	// Subjects are filters for their subjects, and for those that they had before they were renamed.
	Subjects []string
	// Renames are the transforms that they can have passed after they were first stored.
	Renames []Rename
}

// Rename gives messages whose subjects match the filter From others that match To.
type Rename struct{ From, To string }

// Holder is what the settings of one topic show of its messages.
type Holder struct {
	// Contents includes nats.history, but nothing of Origins.
	Contents
	// Origins are the topics that it copies.
	Origins []string
}

// NewHolder reads the settings of a topic.
func NewHolder(settings map[string]string) *Holder {
	h := &Holder{Contents: ParseHistory(settings[setting.NATSHistory])}
	if !IsStream(settings) {
		return h
	}
	subjects, definition := settings["nats.subjects"], settings["nats.stream"]
	h.Subjects = append(h.Subjects, setting.Subjects(subjects)...)
	prefix := setting.KeyPrefix(settings["nats.prefix"], subjects, definition)
	if setting.ParseStream(definition).Shared && prefix != "" { // Kafka's clients write any key
		h.Subjects = append(h.Subjects, string(prefix)+">")
	}
	var d Definition
	_ = json.Unmarshal([]byte(definition), &d) // a topic may have none
	for _, from := range Origins(&d.Stream) {
		topic, _ := TopicOf(from.Name)
		h.Origins = append(h.Origins, topic)
		for _, t := range from.SubjectTransforms {
			if t.Destination != "" {
				h.addRename(cmp.Or(t.Source, ">"), Destinations(t.Destination))
			}
		}
	}
	switch t := d.Stream.SubjectTransform; {
	case t == nil || t.Destination == "":
	case len(h.Origins) > 0:
		h.addRename(cmp.Or(t.Source, ">"), Destinations(t.Destination))
	default:
		h.Subjects = append(h.Subjects, Destinations(t.Destination))
	}
	return h
}

// addRename adds a rename and the subjects that it gives.
func (c *Contents) addRename(from, to string) {
	c.Renames = append(c.Renames, Rename{from, to})
	c.Subjects = append(c.Subjects, to)
}

// Add adds other contents.
func (c *Contents) Add(other Contents) {
	c.Subjects = append(c.Subjects, other.Subjects...)
	c.Renames = append(c.Renames, other.Renames...)
}

// WithCopies returns the contents of a topic and of all that it copies, also through others. find
// returns nil for a topic that is no stream.
func (h *Holder) WithCopies(find func(topic string) *Holder) (all Contents) {
	seen := map[string]bool{}
	for open := []*Holder{h}; len(open) > 0; open = open[1:] {
		all.Add(open[0].Contents)
		for _, topic := range open[0].Origins {
			if seen[topic] {
				continue
			}
			seen[topic] = true
			if next := find(topic); next != nil {
				open = append(open, next)
			}
		}
	}
	return all
}

// Without returns the part of the contents that other does not describe.
func (c Contents) Without(other Contents) (rest Contents) {
	var known subject.Routes[string]
	for _, filter := range other.Subjects {
		known.Add(filter, filter)
	}
	for _, s := range c.Subjects {
		covered := false
		known.Visit(s, func(filter string) { covered = covered || subject.Matches(s, filter) })
		if !covered {
			rest.Subjects = append(rest.Subjects, s)
		}
	}
	renames := map[Rename]bool{}
	for _, r := range other.Renames {
		renames[r] = true
	}
	rest.Renames = slices.DeleteFunc(slices.Clone(c.Renames), func(r Rename) bool { return renames[r] })
	return rest
}

// ParseHistory reads a value of nats.history.
func ParseHistory(value string) (c Contents) {
	for _, e := range setting.Subjects(value) {
		if from, to, renames := strings.Cut(e, " "); renames {
			c.Renames = append(c.Renames, Rename{from, to})
		} else {
			c.Subjects = append(c.Subjects, e)
		}
	}
	return c
}

// historyBytesMax limits the subjects in nats.history, and its renames.
const historyBytesMax = 8 << 10

// History returns a value of nats.history that describes at least the contents. Too many subjects
// are replaced by one filter for all of them, and so are too many renames.
func (c Contents) History() string {
	var renames, from, to []string
	for _, r := range c.Renames {
		renames = append(renames, r.From+" "+r.To)
		from = append(from, r.From)
		to = append(to, r.To)
	}
	return setting.JoinSubjects(slices.Concat(bounded(c.Subjects, Covering(c.Subjects...)), bounded(renames, Covering(from...)+" "+Covering(to...))))
}

// bounded returns the different elements in order, or only instead if they are too long.
func bounded(elements []string, instead string) []string {
	elements = slices.Compact(slices.Sorted(slices.Values(elements)))
	if len(strings.Join(elements, ",")) > historyBytesMax {
		return []string{instead}
	}
	return elements
}

// Covering returns one filter that matches all subjects of these.
func Covering(filters ...string) string { return string(subject.PrefixOf(filters)) + ">" }

// Destinations returns a filter for all subjects that a subject transform can produce.
func Destinations(pattern string) string {
	tokens := strings.Split(pattern, ".")
	for i, token := range tokens {
		name := strings.ToLower(token)
		switch {
		case strings.HasPrefix(name, "{{") && (strings.Contains(name, "split") || strings.Contains(name, "slice")):
			return strings.Join(append(tokens[:i], ">"), ".") // any number of tokens
		case strings.HasPrefix(name, "{{"), len(name) > 1 && name[0] == '$' && strings.Trim(name[1:], "+-0123456789") == "":
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}
