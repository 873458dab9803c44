package mask

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
)

// Placeholder is shown in place of masked content, whatever its type and length.
const Placeholder = "[masked]"

const topicCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// IsTopicName reports whether a text has only the characters of a topic's name.
func IsTopicName(name string) bool { return name != "" && strings.Trim(name, topicCharacters) == "" }

// Rule masks parts of the records in some topics.
type Rule struct {
	// Topics are names, in which * stands for any text.
	Topics []string `yaml:"topics"`
	// Fields are names such as "email", or paths such as "card.number".
	Fields []string `yaml:"fields"`
	// Key and Value mask that part as a whole.
	Key   bool `yaml:"key"`
	Value bool `yaml:"value"`
}

// Check refuses a rule that would mask less than its author expects, such as one with a regular
// expression or JSONPath from another tool.
func (r Rule) Check() error {
	const patternCharacters = topicCharacters + "*"
	if len(r.Topics) == 0 {
		return errors.New(`topics is missing: list names or patterns, or "*" for all topics`)
	}
	if len(r.Fields) == 0 && !r.Key && !r.Value {
		return errors.New("the rule masks nothing: add fields, key: true or value: true")
	}
	for _, topic := range r.Topics {
		if topic == "" || strings.Trim(topic, patternCharacters) != "" {
			return fmt.Errorf("topics: %q is not a topic name: * is the only wildcard, and regular expressions are not supported", topic)
		}
	}
	for _, field := range r.Fields {
		if strings.ContainsAny(field, `*[]\|^,/`) || strings.HasPrefix(field, "$.") || slices.Contains(segments(field), "") {
			return fmt.Errorf("fields: %q is not a field: write a name such as email, or a path such as card.number", field)
		}
	}
	return nil
}

// covers ignores case and reads ".*" as "*", so that a slip or a pattern meant as a regular
// expression does not mask less.
func (r Rule) covers(topic string) bool {
	return slices.ContainsFunc(r.Topics, func(pattern string) bool {
		pattern = strings.ToLower(strings.ReplaceAll(pattern, ".*", "*"))
		matches, _ := path.Match(pattern, strings.ToLower(topic)) // Check has accepted it
		return matches
	})
}

// Rules are the rules that apply to one person.
type Rules []Rule

// Mask is the sum of the rules for a record.
type Mask struct {
	Key, Value bool
	// IsCopy also masks the fields that describe an error, since they can quote any value.
	IsCopy bool
	// IsEnvelope also masks the strings that can hold a message or the encoded record.
	IsEnvelope bool

	// fields has the segments of each path.
	fields [][]string
}

// For returns the sum of the rules that cover any of the topics, or nil if none does.
func (rules Rules) For(topics ...string) *Mask {
	return rules.sum(func(r Rule) bool { return slices.ContainsFunc(topics, r.covers) })
}

// All returns the sum of all rules, for a record whose origin cannot be determined.
func (rules Rules) All() *Mask { return rules.sum(func(Rule) bool { return true }) }

func (rules Rules) sum(applies func(Rule) bool) (m *Mask) {
	for _, r := range rules {
		if !applies(r) {
			continue
		}
		if m == nil {
			m = &Mask{}
		}
		m.Key = m.Key || r.Key
		m.Value = m.Value || r.Value
		for _, field := range r.Fields {
			m.fields = append(m.fields, parseField(field))
		}
	}
	return m
}

// HasFields reports whether single fields are masked.
func (m *Mask) HasFields() bool { return len(m.fields) > 0 }

// Mentions reports whether an unstructured text contains the name of a masked field.
func (m *Mask) Mentions(text string) bool {
	text = normalize(text)
	return slices.ContainsFunc(m.fields, func(field []string) bool {
		_, _, found := cutName(text, field[len(field)-1])
		return found
	})
}

// normalize makes card_number, card-number and cardNumber the same name. Protobuf's JSON and many
// serializers change the spelling.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

func segments(name string) []string { return strings.Split(normalize(name), ".") }

// covers reports whether a path contains the segments of a masked field in order. Others may lie
// between them, as the branches of Avro's unions and the envelopes of change events do.
func (m *Mask) covers(path []segment) bool {
	if m.IsCopy && slices.ContainsFunc(path, func(s segment) bool { return containsAny(s.normal, errorWords) }) {
		return true
	}
	return slices.ContainsFunc(m.fields, func(field []string) bool {
		for _, s := range path {
			field = field[max(matched(field, s.normal), s.matchWords(field), s.matchFolded(field)):]
		}
		return len(field) == 0
	})
}

// matched returns for how many leading segments of a field a name stands. A flattened name such as
// after_card_number stands for several.
func matched(field []string, name string) int {
	for n := len(field); n > 1; n-- {
		if strings.HasSuffix(name, field[n-1]) && strings.HasSuffix(name, strings.Join(field[:n], "")) {
			return n
		}
	}
	if len(field) > 0 && field[0] == name {
		return 1
	}
	return 0
}

// parseField returns the segments of a field without array indexes and without a filter's prefix,
// as in value.items.0.phone. Fewer segments can only mask more.
func parseField(field string) []string {
	all := segments(field)
	for len(all) > 1 && slices.Contains([]string{"record", "key", "value", "header", "headers"}, all[0]) {
		all = all[1:]
	}
	if names := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return strings.Trim(s, "0123456789") == "" }); len(names) > 0 {
		return names
	}
	return all
}
