package config

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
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

// Denial is a rule that denies subjects by name, wherever their messages are.
type Denial struct {
	// Filter matches all of its subjects.
	Filter string
	// partial is the end of a prefix that ends within a token, for which the filter has >.
	partial string
	Rule    *message.ACL
}

// NewDenial returns nil for a rule that names no subjects.
func NewDenial(a *message.ACL) *Denial {
	switch {
	case !NamesSubjects(a):
		return nil
	case a.Pattern == kmsg.ACLResourcePatternTypeLiteral:
		return &Denial{Filter: a.Name, Rule: a}
	}
	begin, partial, _ := strings.CutLast(a.Name, ".")
	return &Denial{Filter: begin + ".>", partial: partial, Rule: a}
}

// Overlaps reports whether a filter matches one of the denied subjects.
func (d *Denial) Overlaps(filter string) bool {
	if !subject.Overlap(filter, d.Filter) {
		return false
	}
	if d.partial == "" {
		return true
	}
	tokens := strings.Split(filter, ".")
	last := tokens[min(strings.Count(d.Filter, "."), len(tokens)-1)]
	return last == "*" || last == ">" || strings.HasPrefix(last, d.partial)
}

// Reader is a client, as access.Client is.
type Reader interface {
	// Concerns reports whether a rule is about the client and covers an operation.
	Concerns(*message.ACL, kmsg.ACLOperation) bool
}

// DeniedSubjectOf returns a rule that denies a client reading a subject which a topic can have, or
// nil. It does not know super users.
func DeniedSubjectOf(img *image.Image, who Reader, topic string) *message.ACL {
	own := img.Config(message.ResourceTopic, topic)
	if !IsStream(own) && own[setting.NATSHistory] == "" {
		return nil
	}
	var subjects []string // nil until a rule needs them
	for rule := range img.TopicDenies() {
		if !who.Concerns(rule, kmsg.ACLOperationRead) || !NamesSubjects(rule) {
			continue
		}
		if subjects == nil {
			subjects = ContentsOf(img, topic, own).Subjects
		}
		if slices.ContainsFunc(subjects, NewDenial(rule).Overlaps) {
			return rule
		}
	}
	return nil
}

// ContentsOf describes the messages that a topic with these overrides can have, copies included.
func ContentsOf(img *image.Image, topic string, own image.Overrides) Contents {
	return NewHolder(own).WithCopies(func(origin string) *Holder {
		if other := img.Config(message.ResourceTopic, origin); origin != topic && IsStream(other) {
			return NewHolder(other)
		}
		return nil
	})
}
