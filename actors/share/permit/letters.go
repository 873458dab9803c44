package permit

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// The dead letters that the safeguards imply have no author whose rights could be checked. So they
// must give nobody access to records, or to a topic, that the ACLs do not give.

// IsTaken reports whether a group's implied dead-letter topic is one that another group has named.
// The group's members need no right to write to it.
func IsTaken(img *image.Image, l setting.Layers, letters string) bool {
	if access.NewPolicy(l) == nil {
		return false
	}
	for _, own := range img.Configured(message.ResourceGroup) {
		if strings.TrimSpace(own[setting.DeadLetterTopic]) == letters {
			return true
		}
	}
	return false
}

// MayCopy reports whether everybody who may read the dead letters may also read their topic. It is
// false in doubt, since the members of an ACL's group are unknown.
func MayCopy(img *image.Image, l setting.Layers, topic, letters string) bool {
	policy := access.NewPolicy(l)
	if policy == nil {
		return true
	}
	from, to := readersOf(img, policy, topic), readersOf(img, policy, letters)
	for _, reader := range to.allowed {
		if policy.IsSuperUser(reader.principal) || reader.isAmong(to.denied) {
			continue
		}
		gainsAccess := func(denied clients) bool { return denied.mayOverlap(reader) && !denied.isAmong(to.denied) }
		if !reader.isAmong(from.allowed) || slices.ContainsFunc(from.denied, gainsAccess) {
			return false
		}
	}
	return true
}

// clients describes whom an ACL is about.
type clients struct{ principal, host string }

var everybody = clients{"User:*", "*"}

func (c clients) isAmong(all []clients) bool {
	return slices.ContainsFunc(all, func(wider clients) bool {
		hasPrincipal := wider.principal == c.principal || wider.principal == everybody.principal
		return hasPrincipal && (wider.host == c.host || wider.host == everybody.host)
	})
}

func (c clients) mayOverlap(other clients) bool {
	return c.principal == other.principal || !c.isOneUser() || !other.isOneUser()
}

func (c clients) isOneUser() bool {
	return c.principal != everybody.principal && !strings.HasPrefix(c.principal, message.GroupPrefix)
}

// readers are the rules for reading a topic.
type readers struct{ allowed, denied []clients }

func readersOf(img *image.Image, policy *access.Policy, topic string) (r readers) {
	reads := access.Action{Operation: kmsg.ACLOperationRead, Type: kmsg.ACLResourceTypeTopic, Name: topic}
	if d := policy.Decide(img, access.Client{}, reads); d.Allowed && d.Reason == access.ByDefault {
		return readers{allowed: []clients{everybody}}
	}
	for rule := range img.ACLsFor(reads.Type, topic) {
		switch who := (clients{rule.Principal, rule.Host}); {
		case rule.Operation != reads.Operation && rule.Operation != kmsg.ACLOperationAll:
		case rule.Permission == kmsg.ACLPermissionTypeAllow:
			r.allowed = append(r.allowed, who)
		default:
			r.denied = append(r.denied, who)
		}
	}
	return r
}
