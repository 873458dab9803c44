package image

import (
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// aclIndex has the rules in further orders, so that a request need not visit all of them.
type aclIndex struct {
	// byPrincipal has all rules, by their principal, a zero byte and aclKey.
	byPrincipal sorted.Map[*message.ACL]
	// topicDenies has the rules that deny something on topics, by aclKey.
	topicDenies sorted.Map[*message.ACL]
}

func (d *Draft) indexACL(r *message.ACLRecord) {
	set := func(rules *sorted.Map[*message.ACL], copied *bool, key string) {
		unshare(rules, copied)
		if r.Gone {
			rules.Delete(key)
		} else {
			rules.Set(key, &r.ACL)
		}
	}
	x := &d.image.aclIndex
	set(&x.byPrincipal, &d.copied.aclsByPrincipal, r.Principal+"\x00"+aclKey(&r.ACL))
	if r.ResourceType == kmsg.ACLResourceTypeTopic && r.Permission == kmsg.ACLPermissionTypeDeny {
		set(&x.topicDenies, &d.copied.topicDenies, aclKey(&r.ACL))
	}
}

// rulesWithPrefix returns the rules whose keys begin with any of the prefixes.
func rulesWithPrefix(rules sorted.Map[*message.ACL], prefixes ...string) iter.Seq[*message.ACL] {
	return func(yield func(*message.ACL) bool) {
		goOn := true
		for _, prefix := range prefixes {
			rules.Ascend(prefix, func(key string, a *message.ACL) bool {
				if !goOn || !strings.HasPrefix(key, prefix) {
					return false
				}
				goOn = yield(a)
				return goOn
			})
		}
	}
}

// TopicDenies returns the rules that deny something on topics, in the order of ACLs.
func (i *Image) TopicDenies() iter.Seq[*message.ACL] {
	return rulesWithPrefix(i.aclIndex.topicDenies, "")
}

// ACLsAbout returns the rules that can be about a principal: its own, and the rules for all users
// and for any group.
func (i *Image) ACLsAbout(principal string) iter.Seq[*message.ACL] {
	return rulesWithPrefix(i.aclIndex.byPrincipal, principal+"\x00", "User:*\x00", message.GroupPrefix)
}

// MatchingACLs returns the rules that a filter selects, in the order of ACLs. It visits all rules
// only if the filter names neither a resource nor a principal.
func (i *Image) MatchingACLs(f *message.ACLFilter) (found []*message.ACL) {
	candidates := i.ACLs()
	isOfResource := f.Name != nil && f.ResourceType != kmsg.ACLResourceTypeAny
	if isOfResource {
		candidates = i.ACLsFor(f.ResourceType, *f.Name)
	} else if f.Principal != nil {
		candidates = rulesWithPrefix(i.aclIndex.byPrincipal, *f.Principal+"\x00")
	}
	for a := range candidates {
		if f.Matches(a) {
			found = append(found, a)
		}
	}
	if isOfResource {
		slices.SortFunc(found, func(a, b *message.ACL) int { return strings.Compare(aclKey(a), aclKey(b)) })
	}
	return found
}
