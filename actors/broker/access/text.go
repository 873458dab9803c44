package access

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// String names the reason, as in "User:alice is in super.users" without the principal.
func (d Decision) String() string {
	switch d.Reason {
	case BySuperUser:
		return "super.users"
	case ByDefault:
		if !d.Allowed {
			return "no rule applies to the resource"
		}
		return "allow.everyone.if.no.acl.found, since no rule applies to the resource"
	case NotAllowed:
		return "no rule allows it"
	case OnlySuperUsers:
		return "only super.users may act for a super user"
	case Blocked:
		return "the user is blocked"
	case NotConfigured:
		return "authorizer.class.name is not set"
	}
	if d.IsPresumed {
		return Text(d.ACL) + ", since the login may be a member: the node reads no list of groups from its token"
	}
	return Text(d.ACL)
}

// Text describes a rule: "deny User:alice read topic orders from 192.0.2.1".
func Text(a *message.ACL) string {
	name := a.Name
	if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		name = "prefix " + name
	}
	text := strings.Join([]string{Word(a.Permission), a.Principal, Word(a.Operation), Word(a.ResourceType), name}, " ")
	if a.Host != "*" {
		text += " from " + a.Host
	}
	return text
}

// Word returns Kafka's name of a number as Troupe's commands write it: "describe-configs".
func Word(v fmt.Stringer) string { return strings.ToLower(strings.ReplaceAll(v.String(), "_", "-")) }
