package rights

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// bucketTopics has the beginning of the topics' names for the first token of a bucket's subjects.
var bucketTopics = map[string]string{"$KV": "KV_", "$O": "OBJ_"}

// namedTopic returns the topic that a subject names: by its first token, or as a bucket by its
// second. For a filter with a wildcard there, exact is false and name is only the beginning.
//
// A rule that denies the topic also denies such a subject while no stream has it, because
// publishers go on when a stream ends, and may begin before it exists.
func namedTopic(s string) (name string, exact bool) {
	token, rest, _ := strings.Cut(s, ".")
	if prefix, ok := bucketTopics[token]; ok && rest != "" {
		name = prefix
		token = firstToken(rest)
	}
	if !subject.Literal(token) {
		return name, false
	}
	return name + token, true
}

// deniesNamed decides by the rules that deny the one topic which a subject or a filter names.
func (c *client) deniesNamed(op kmsg.ACLOperation, s string) verdict {
	if name, exact := namedTopic(s); exact {
		return onlyDenial(c.topic(op, name))
	}
	return allowed
}

// avoidsDeniedTopics refuses a filter if any of its subjects names a denied topic.
// That also applies the rules for all names and for prefixes without a dot.
func (c *client) avoidsDeniedTopics(op kmsg.ACLOperation, filter string) verdict {
	begin, exact := namedTopic(filter)
	if exact {
		return c.deniesNamed(op, filter)
	}
	for rule := range c.rules.image.TopicDenies() {
		if c.who.Concerns(rule, op) && coversToken(rule, begin) {
			return verdict{Action: onTopic(op, rule.Name), Decision: access.Decision{Reason: access.ByACL, ACL: rule}}
		}
	}
	return allowed
}

// coversToken reports whether a rule is about some name that has this beginning and no dot.
func coversToken(rule *message.ACL, begin string) bool {
	if rule.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(begin, rule.Name) {
		return true
	}
	return rule.Name == "*" || strings.HasPrefix(rule.Name, begin) && !strings.Contains(rule.Name, ".")
}
