package rights

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// republish decides on a stream that publishes to the subjects of a filter. None of them may be a
// request: an acknowledgement, for one, acts on any stream.
func (c *client) republish(filter string) verdict {
	isClass := func(class string) bool { return subject.Overlap(filter, "$JS."+class+".>") }
	if slices.ContainsFunc(requestClasses, isClass) || subject.Overlap(filter, domainRequests) || subject.Overlap(filter, privatePrefix+">") {
		return forbidden(write, filter)
	}
	v, covered := c.avoids(write, c.rules.denials, filter), false
	for _, s := range c.rules.taking(filter) {
		for _, taken := range s.subjects {
			if subject.Overlap(filter, taken) {
				v = firstRefusal(v, c.topic(write, s.topic))
				covered = covered || subject.Matches(filter, taken)
			}
		}
	}
	if covered {
		return v
	}
	return firstRefusal(v, c.avoidsDeniedTopics(write, filter))
}

// takeRepublished decides on a plan that gives a topic further subjects to which a stream
// republishes. Nothing records who has set a republish, so no administrator may be denied the
// topic. Otherwise the republish has to be set after the subjects, which checks its own creator.
func (c *client) takeRepublished(topic string, p *plan) verdict {
	from := c.rules.newRepublisher(topic, p)
	if from == nil {
		return allowed
	}
	if v := c.topic(write, topic); !v.Allowed {
		return v
	}
	rule := c.rules.deniedAdministrator(topic)
	if rule == nil {
		return allowed
	}
	return verdict{Action: onTopic(write, topic), Decision: access.Decision{Reason: access.ByACL, ACL: rule},
		advice: fmt.Sprintf("%s republishes to its subjects, and an administrator is denied to write the topic: "+
			"remove that republish, and set it again afterwards", from.topic)}
}

// newRepublisher returns a stream that republishes to subjects which a plan adds to a topic; nil if
// there is none.
func (r *Rules) newRepublisher(topic string, p *plan) *stream {
	now := cmp.Or(r.stream(topic), &stream{})
	for _, filter := range p.Subjects {
		if len(now.subjects) > 0 && subject.MatchesAny(filter, now.subjects) {
			continue
		}
		for s := range inOrder(r.republishers) {
			if overlapsClaim(filter, s.republished) {
				return s
			}
		}
	}
	return nil
}

// deniedAdministrator returns a rule that denies writing a topic to somebody who may alter the
// cluster; nil if there is none.
func (r *Rules) deniedAdministrator(topic string) *message.ACL {
	readsGroups := r.policy.ReadsGroups()
	for rule := range r.image.ACLsFor(kmsg.ACLResourceTypeTopic, topic) {
		if rule.Permission != kmsg.ACLPermissionTypeDeny {
			continue
		}
		isAffected := func(who access.Client) bool {
			c := newClient(r, who)
			return !c.super && who.Concerns(rule, write) && c.administer().Allowed
		}
		if isAffected(clientOfRules(rule, rule, readsGroups)) {
			return rule
		}
		for other := range r.image.ACLsFor(kmsg.ACLResourceTypeCluster, message.ClusterResource) {
			if isAffected(clientOfRules(rule, other, readsGroups)) {
				return rule
			}
		}
	}
	return nil
}

// clientOfRules returns a client that the first rule is about. The second one gives the principal
// and the address where the first is wider. Only the identity provider knows who is in a group, so
// with readsGroups the client is a member of each group that the rules name.
func clientOfRules(first, second *message.ACL, readsGroups bool) access.Client {
	principal := first.Principal
	if principal == "User:*" || (readsGroups && first.IsForGroup()) {
		principal = second.Principal
	}
	var groups []string
	for _, rule := range []*message.ACL{first, second} {
		if name, isGroup := strings.CutPrefix(rule.Principal, message.GroupPrefix); isGroup && readsGroups {
			groups = append(groups, name)
		}
	}
	hosts := access.ParseHost(first.Host) // without any, only rules for all hosts apply
	other := access.ParseHost(second.Host)
	if first.Host == "*" || (hosts.Overlaps(other) && other.Bits() > hosts.Bits()) {
		hosts = other
	}
	return access.Client{Principal: principal, Address: hosts.Addr(), Groups: access.NewGroups(groups)}
}
