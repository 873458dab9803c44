package config

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// NamesSubjects reports whether a rule that denies topics also denies subjects. A prefix without a
// dot is meant for topics.
func NamesSubjects(a *message.ACL) bool {
	if a.Pattern == kmsg.ACLResourcePatternTypeLiteral {
		return subject.Literal(a.Name)
	}
	begin, _, hasDot := strings.CutLast(a.Name, ".")
	return hasDot && subject.Literal(begin)
}

// ContentsOf describes the messages that a topic can have, copies included. settings returns the
// overrides of a topic.
func ContentsOf(topic string, settings func(topic string) map[string]string) Contents {
	return NewHolder(settings(topic)).WithCopies(func(origin string) *Holder {
		if own := settings(origin); IsStream(own) {
			return NewHolder(own)
		}
		return nil
	})
}
