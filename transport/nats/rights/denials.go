package rights

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// denial is a rule that denies subjects by name, wherever their messages are.
type denial struct {
	// filter matches all of its subjects.
	filter string
	// partial is the end of a prefix that ends within a token, for which the filter has >.
	partial string
	rule    *message.ACL
}

// newDenial returns nil for a rule that names no subjects.
func newDenial(a *message.ACL) *denial {
	switch {
	case !config.NamesSubjects(a):
		return nil
	case a.Pattern == kmsg.ACLResourcePatternTypeLiteral:
		return &denial{filter: a.Name, rule: a}
	}
	dot := strings.LastIndexByte(a.Name, '.')
	return &denial{filter: a.Name[:dot] + ".>", partial: a.Name[dot+1:], rule: a}
}

// overlaps reports whether a filter matches one of the denied subjects.
func (d *denial) overlaps(filter string) bool {
	if !subject.Overlap(filter, d.filter) {
		return false
	}
	if d.partial == "" {
		return true
	}
	tokens := strings.Split(filter, ".")
	last := tokens[min(strings.Count(d.filter, "."), len(tokens)-1)]
	return last == "*" || last == ">" || strings.HasPrefix(last, d.partial)
}

func (d *denial) verdict(op kmsg.ACLOperation, s string) verdict {
	return verdict{Action: onTopic(op, s), Decision: access.Decision{Reason: access.ByACL, ACL: d.rule}}
}

// denials decides by the rules that deny a subject, or all subjects of a filter.
func (c *client) denials(op kmsg.ACLOperation, s string, isFilter bool) verdict {
	v := allowed
	c.rules.denied.Visit(s, func(d *denial) {
		if c.who.Concerns(d.rule, op) && strings.HasPrefix(s, d.rule.Name) && (!isFilter || subject.Matches(s, d.filter)) {
			v = d.verdict(op, s)
		}
	})
	return v
}

// avoids refuses a filter that matches any subject which one of the denials keeps from the client.
func (c *client) avoids(op kmsg.ACLOperation, all []*denial, filter string) verdict {
	for _, d := range all {
		if c.who.Concerns(d.rule, op) && (!subject.Valid(filter) || d.overlaps(filter)) {
			return d.verdict(op, d.rule.Name)
		}
	}
	return allowed
}

// denialsIn returns the client's denials of subjects that a stream can have.
func (c *client) denialsIn(op kmsg.ACLOperation, name string) (all []*denial) {
	topic, _ := config.TopicOf(name)
	if len(c.rules.denials) == 0 || c.super || len(topic) > nameMax {
		return nil
	}
	if found, known := c.within[onTopic(op, topic)]; known {
		return found
	}
	contents := c.rules.contentsOf(topic)
	for _, d := range c.rules.denials {
		if c.who.Concerns(d.rule, op) && slices.ContainsFunc(contents.Subjects, d.overlaps) {
			all = append(all, d)
		}
	}
	if op == read {
		all = withRenamed(all, contents.Renames)
	}
	if c.within == nil || len(c.within) >= decidedMax {
		c.within = map[access.Action][]*denial{}
	}
	c.within[onTopic(op, strings.Clone(topic))] = all
	return all
}

// withRenamed adds denials for all that a transform gives, if it can apply to a denied subject.
func withRenamed(all []*denial, renames []config.Rename) []*denial {
	for i := 0; i < len(all); i++ {
		renames = slices.DeleteFunc(renames, func(m config.Rename) bool {
			applies := all[i].overlaps(m.From)
			if applies {
				all = append(all, &denial{filter: m.To, rule: all[i].rule})
			}
			return applies
		})
	}
	return all
}

// messages decides on an operation on those messages of a stream that match filters; without
// filters, on all. One denied subject among them refuses the whole operation.
func (c *client) messages(op kmsg.ACLOperation, name string, filters ...string) verdict {
	v := c.stream(op, name)
	if len(filters) == 0 {
		filters = []string{">"}
	}
	for _, filter := range filters {
		if v.Allowed {
			v = c.avoids(op, c.denialsIn(op, name), filter)
		}
		if v.Allowed {
			v = c.denials(op, filter, true)
		}
	}
	return v
}

// DeniedSubjectOf returns a rule that denies a client reading a subject which a topic can have, or
// nil. It does not know super users.
func DeniedSubjectOf(img *image.Image, who access.Client, topic string) *message.ACL {
	own := img.Config(message.ResourceTopic, topic)
	if !config.IsStream(own) && own[setting.NATSHistory] == "" {
		return nil
	}
	var subjects []string // nil until a rule needs them
	for rule := range img.ACLs() {
		isDeny := rule.ResourceType == kmsg.ACLResourceTypeTopic && rule.Permission == kmsg.ACLPermissionTypeDeny
		if !isDeny || !who.Concerns(rule, read) || !config.NamesSubjects(rule) {
			continue
		}
		if subjects == nil {
			subjects = config.ContentsOf(topic, func(topic string) map[string]string {
				return img.Config(message.ResourceTopic, topic)
			}).Subjects
		}
		if slices.ContainsFunc(subjects, newDenial(rule).overlaps) {
			return rule
		}
	}
	return nil
}
