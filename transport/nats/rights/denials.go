package rights

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// denial is a rule that denies subjects by name.
type denial = config.Denial

func deniedBy(d *denial, op kmsg.ACLOperation, s string) verdict {
	return verdict{Action: onTopic(op, s), Decision: access.Decision{Reason: access.ByACL, ACL: d.Rule}}
}

// denials decides by the rules that deny a subject, or all subjects of a filter.
func (c *client) denials(op kmsg.ACLOperation, s string, isFilter bool) verdict {
	v := allowed
	c.rules.denied.Visit(s, func(d *denial) {
		if c.who.Concerns(d.Rule, op) && strings.HasPrefix(s, d.Rule.Name) &&
			(!isFilter || subject.Matches(s, d.Filter)) {
			v = deniedBy(d, op, s)
		}
	})
	return v
}

// avoids refuses a filter that matches any subject which one of the denials keeps from the client.
func (c *client) avoids(op kmsg.ACLOperation, all []*denial, filter string) verdict {
	for _, d := range all {
		if c.who.Concerns(d.Rule, op) && (!subject.Valid(filter) || d.Overlaps(filter)) {
			return deniedBy(d, op, d.Rule.Name)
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
		if c.who.Concerns(d.Rule, op) && slices.ContainsFunc(contents.Subjects, d.Overlaps) {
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
			applies := all[i].Overlaps(m.From)
			if applies {
				all = append(all, &denial{Filter: m.To, Rule: all[i].Rule})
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

// DeniedSubjectOf is config.DeniedSubjectOf, for the listeners of other protocols.
func DeniedSubjectOf(img *image.Image, who access.Client, topic string) *message.ACL {
	return config.DeniedSubjectOf(img, &who, topic)
}
