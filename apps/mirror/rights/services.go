package rights

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// services are the applications that have moved. No cluster records the user of a group or a
// producer, so the ACLs identify them.
type services struct {
	principals map[string]bool
	// uses are the moved resources, and the topics that the moved groups read.
	uses  Resources
	moved Resources
	// grants are the principals' ACLs that are not for all topics or all groups.
	grants []message.ACL
}

// MovedPrincipals returns those that may read a moved group or write a promoted topic.
func (f ACLs) MovedPrincipals() map[string]bool { return f.services().principals }

func (f ACLs) services() services {
	topics := slices.Clone(f.Moved[topic])
	for _, inputs := range f.Inputs {
		topics = append(topics, inputs...)
	}
	slices.Sort(topics)
	s := services{principals: map[string]bool{}, moved: f.Moved,
		uses: Resources{topic: slices.Compact(topics), group: f.Moved[group]}}
	maps.Copy(s.principals, f.usersOf(topic, kmsg.ACLOperationWrite, f.Moved[topic]))
	maps.Copy(s.principals, f.usersOf(group, kmsg.ACLOperationRead, f.Moved[group]))
	for _, name := range f.Moved[group] {
		// A group that is open to everybody belongs to one of the readers of its topics.
		if len(f.Inputs[name]) > 0 && len(f.usersOf(group, kmsg.ACLOperationRead, []string{name})) == 0 {
			maps.Copy(s.principals, f.usersOf(topic, kmsg.ACLOperationRead, f.Inputs[name]))
		}
	}
	for _, a := range f.Stored {
		if s.principals[a.Principal] && (!isWildcard(a) || a.ResourceType == kmsg.ACLResourceTypeTransactionalId) {
			s.grants = append(s.grants, a)
		}
	}
	return s
}

// usersOf returns the principals that are allowed an operation on resources. An ACL for all names
// counts only if one of the resources has no other user.
func (f ACLs) usersOf(kind kmsg.ACLResourceType, op kmsg.ACLOperation, names []string) map[string]bool {
	resources := Resources{kind: slices.Compact(slices.Sorted(slices.Values(names)))}
	users, ofAll, hasUser := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, a := range f.Stored {
		switch {
		case a.ResourceType != kind || !allows(a, op) || a.Principal == everybody:
		case isWildcard(a):
			ofAll[a.Principal] = true
		default:
			for _, name := range resources.under(a) {
				users[a.Principal] = true
				hasUser[name] = true
			}
		}
	}
	if len(hasUser) < len(resources[kind]) {
		maps.Copy(users, ofAll)
	}
	return users
}

// mayRelyOn reports whether an ACL is for transactional IDs that a moved producer may have.
func (s services) mayRelyOn(a message.ACL) bool {
	return a.ResourceType == kmsg.ACLResourceTypeTransactionalId && len(s.moved[topic]) > 0
}

// areShutOutBy reports whether a new ACL of the source would stop one of the services here.
func (s services) areShutOutBy(a message.ACL) bool {
	switch {
	case !denies(a) || (a.Principal != everybody && !s.principals[a.Principal]):
		return false
	case a.ResourceType == topic && a.Operation == kmsg.ACLOperationWrite:
		return s.moved.anyUnder(a) || overridesAny(a, s.grants)
	case a.Operation == kmsg.ACLOperationAll, a.Operation == kmsg.ACLOperationRead,
		a.Operation == kmsg.ACLOperationDescribe:
		return s.uses.anyUnder(a) || overridesAny(a, s.grants)
	}
	return overridesAny(a, s.grants)
}
