package access

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/claim"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Logins describes who can log in to a cluster. Its methods refuse new rules that would match
// nobody, with the remedy. They are not for stored rules, which must stay readable and removable.
type Logins struct {
	// HaveGroups is set if a login can have groups.
	HaveGroups bool
	// HasUser reports whether a name has a password. Such a name is no slip, however it looks.
	HasUser func(name string) bool
	// Policy has the super users. It may be nil.
	Policy *Policy
}

// AnyLogins is for a client that does not know the cluster. It refuses what none could match.
var AnyLogins = Logins{HaveGroups: true, HasUser: func(string) bool { return true }}

const userPrefix = "User:"

// CheckACL refuses a rule that applies to no request of any client.
func (l Logins) CheckACL(a *message.ACL) error {
	if a.Permission == kmsg.ACLPermissionTypeDeny && l.Policy.IsSuperUser(a.Principal) {
		return fmt.Errorf("%s is in super.users, and no deny applies to it: remove it from that setting", a.Principal)
	}
	return cmp.Or(l.checkPrincipal(a.Principal), CheckResource(a), checkOperation(a), checkHost(a.Host))
}

func (l Logins) checkPrincipal(principal string) error {
	switch kind, name, _ := strings.Cut(principal, ":"); {
	case kind != "User" && kind != "Group":
		return fmt.Errorf("no login matches %q: write User:NAME or Group:NAME", principal)
	case name == "":
		return fmt.Errorf("the principal %s has no name: add one, or write User:* for everybody", principal)
	case kind == "Group":
		return l.checkGroup(name)
	case name == "*" || protocol.LooksLikeGroup(name): // User:Group:ops is how rules name such a user
		return nil
	default:
		return l.checkUser(name)
	}
}

func (l Logins) checkGroup(name string) error {
	switch {
	case strings.Contains(name, "*"):
		return errors.New("the name of a group has no wildcards: write User:* for everybody")
	case len(name) > claim.GroupBytesMax:
		return fmt.Errorf("the name of a group has at most %d bytes", claim.GroupBytesMax)
	case name != strings.TrimSpace(name):
		return fmt.Errorf("the group %q begins or ends with a blank: leave it out", name)
	case isList(name):
		return fmt.Errorf("%q would be the name of one group: add a rule for each group", name)
	case strings.HasPrefix(name, message.GroupPrefix):
		return fmt.Errorf("%q would be the name of a group: write Group: only once", name)
	case !l.HaveGroups:
		return fmt.Errorf("no login has groups, so Group:%s matches nobody: set %s on every node, or name the users",
			name, setting.GroupsClaim)
	}
	return nil
}

// checkUser refuses the name of a user in a rule if it is a pattern, a list or a principal.
func (l Logins) checkUser(name string) error {
	switch {
	case l.HasUser(name):
	case strings.HasPrefix(name, userPrefix):
		return fmt.Errorf("no user has the name %q: leave out User: before the name", name)
	case name != strings.TrimSpace(name):
		return fmt.Errorf("the user %q begins or ends with a blank: leave it out", name)
	case strings.Count(name, "*") > strings.Count(name, "*."): // but CN=*.example.com is a name
		return fmt.Errorf("the name of a user has no wildcards, and no user is called %q: name each user", name)
	case isList(name):
		return fmt.Errorf("no user has the name %q: add a rule for each user", name)
	}
	return nil
}

// isList reports whether a name has commas, and is no distinguished name.
func isList(name string) bool { return strings.Contains(name, ",") && !strings.ContainsAny(name, `=\`) }

// patternSigns are in lists, globs and regular expressions, and in no topic's name. Other signs
// pass, since a rule for a topic can also name a subject of NATS or of the schema registry.
const patternSigns = ",;?|^[](){}\\\"'"

// CheckResource refuses a name that no resource has. Groups and transactional IDs can have any.
func CheckResource(a *message.ACL) error {
	isPrefix, wildcard := a.Pattern == kmsg.ACLResourcePatternTypePrefixed, strings.IndexAny(a.Name, "*>")
	isForeign := func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(patternSigns, r)
	}
	switch isTopic := a.ResourceType == kmsg.ACLResourceTypeTopic; {
	case a.Name == "*" && !isPrefix:
	case a.Name == "*", isTopic && wildcard == 0:
		return fmt.Errorf("a rule has no wildcards, and %q would match nothing: "+
			"write '*' without --prefix for all names", a.Name)
	case isTopic && (strings.ContainsFunc(a.Name, isForeign) || (!isPrefix && (a.Name == "." || a.Name == ".."))):
		return fmt.Errorf("no topic can have the name %q: a rule takes one name or one prefix, so add one for each",
			a.Name)
	case isTopic && wildcard > 0:
		return fmt.Errorf("a rule has no wildcards, and %q would match nothing: write '%s' --prefix",
			a.Name, a.Name[:wildcard])
	case a.ResourceType == kmsg.ACLResourceTypeUser && !a.AppliesTo(userPrefix+strings.TrimPrefix(a.Name, userPrefix)):
		return fmt.Errorf("tokens belong to principals, and %q is none: write User:%[1]s", a.Name)
	}
	return nil
}

// checkedOperations returns the operations that requests need on a type of resource. Kafka does not
// list DELETE for the cluster, but accepts it in place of DELETE on each topic.
func checkedOperations(kind kmsg.ACLResourceType) int32 {
	if kind == kmsg.ACLResourceTypeCluster {
		return Operations(kind) | deleteBit
	}
	return Operations(kind)
}

// checkOperation accepts an allow whose only effect is the operation that it implies.
func checkOperation(a *message.ACL) error {
	var words []string
	for op := range kmsg.ACLOperation(31) {
		switch {
		case checkedOperations(a.ResourceType)&(1<<op) == 0:
		case covers(a, op):
			return nil
		default:
			words = append(words, Word(op))
		}
	}
	return fmt.Errorf("%s is no operation on a %s: write %s or all",
		Word(a.Operation), Word(a.ResourceType), strings.Join(words, ", "))
}

func checkHost(host string) error {
	switch hosts := ParseHost(host); {
	case host == "*":
	case !hosts.IsValid():
		return fmt.Errorf("the host %q is no IP address and no subnet, and no client would match it: "+
			"write 192.0.2.7, 192.0.2.0/24, or * for all", host)
	case hosts.Addr().IsMulticast(), hosts.IsSingleIP() && hosts.Addr().IsUnspecified():
		return fmt.Errorf("no client has the address %s: write * for all", host)
	}
	return nil
}

// CheckQuota refuses an entity that no client is.
func (l Logins) CheckQuota(e message.QuotaEntity) (err error) {
	for _, part := range e {
		switch {
		case part.Name == nil:
		case part.Type == "ip":
			err = cmp.Or(err, checkQuotaAddress(*part.Name))
		case part.Type != "user", l.HasUser(*part.Name):
		case protocol.LooksLikeGroup(*part.Name):
			return fmt.Errorf("a quota is for one user, and none is called %q: "+
				"set one for each member, or the default for all users", *part.Name)
		case *part.Name == "*":
			return errors.New(`no user is called "*": set the default, with --entity-default in Kafka's tools`)
		default:
			err = cmp.Or(err, l.checkUser(*part.Name))
		}
	}
	return err
}

// checkQuotaAddress requires the normal form, since a connection looks its quota up by that text.
func checkQuotaAddress(text string) error {
	a, err := netip.ParseAddr(text)
	switch normal := NormalAddress(a); {
	case err != nil: // the controller refuses it, with Kafka's message
		return nil
	case normal.IsUnspecified() || normal.IsMulticast():
		return fmt.Errorf("no client has the address %s: set the default for all addresses", text)
	case normal.String() != text && (a.Zone() == "" || a.String() != text):
		return fmt.Errorf("clients with the address %s are known as %s: write that", text, normal)
	}
	return nil
}
