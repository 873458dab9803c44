package security

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
)

// Target is a user, operations and a resource, as people write them. The errors of its methods are
// errors of that input.
type Target struct {
	Principal string
	// HasType is set if USER is a principal with its type, such as Group:ops.
	HasType bool
	// MemberOf has the user's groups, for a decision. An element may be a list with commas.
	MemberOf   []string
	Operations []kmsg.ACLOperation
	Kind       kmsg.ACLResourceType
	Name       string
	// Prefix is set if all names are meant that begin with Name.
	Prefix bool
	// Host is an IP address or a subnet. Empty and "*" stand for any.
	Host string
	// Stored is set if the target names rules that exist. Other tools create some that can have no
	// effect, so Parse then accepts them.
	Stored bool
}

// Parse reads USER OPERATIONS RESOURCE [NAME].
func (t *Target) Parse(args ...string) error {
	if err := cmp.Or(t.ParsePrincipal(args[0]), t.ParseResource(args[2:]...)); err != nil {
		return err
	}
	for name := range strings.SplitSeq(args[1], ",") {
		op, err := kmsg.ParseACLOperation(name)
		applies := op == kmsg.ACLOperationAll || access.Operations(t.Kind)&(1<<op) != 0
		if err != nil || !applies && (!t.Stored || op == kmsg.ACLOperationAny) {
			return fmt.Errorf("%q is no operation on a %s: write %s or all", strings.TrimSpace(name), args[2],
				strings.Join(OperationsOn(t.Kind), ", "))
		}
		t.Operations = append(t.Operations, op)
	}
	return nil
}

// OperationsOn returns the operations on a kind of resource.
func OperationsOn(kind kmsg.ACLResourceType) []string { return OperationWords(access.Operations(kind)) }

// OperationWords returns the operations in one of Kafka's bit fields.
func OperationWords(bits int32) (words []string) {
	for op := kmsg.ACLOperationRead; op <= kmsg.ACLOperationDescribeTokens; op++ {
		if bits&(1<<op) != 0 {
			words = append(words, access.Word(op))
		}
	}
	return words
}

// ParseResource reads RESOURCE [NAME].
func (t *Target) ParseResource(args ...string) error {
	kind, ok := map[string]kmsg.ACLResourceType{"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup,
		"txn": kmsg.ACLResourceTypeTransactionalId, "user": kmsg.ACLResourceTypeUser, "cluster": kmsg.ACLResourceTypeCluster,
		"delegation-token": kmsg.ACLResourceTypeDelegationToken}[args[0]]
	t.Kind = kind
	switch {
	case !ok:
		return fmt.Errorf("%q is no resource: write topic, group, txn, user or cluster", args[0])
	case kind == kmsg.ACLResourceTypeCluster && len(args) > 1:
		return fmt.Errorf("a cluster has no name: leave out %q", args[1])
	case kind == kmsg.ACLResourceTypeCluster:
		t.Name = message.ClusterResource
	case len(args) < 2 || args[1] == "":
		return fmt.Errorf("the name of the %s is missing; * stands for all", args[0])
	default:
		t.Name = args[1]
	}
	if kind == kmsg.ACLResourceTypeUser && t.Name != "*" {
		t.Name = Principal(t.Name)
	}
	return nil
}

// CheckNew refuses a new rule that would match nothing in any cluster. A broker checks it again,
// and knows who can log in.
func (t *Target) CheckNew() (err error) {
	if t.Host != "" && t.Host != "*" && !access.ParseHost(t.Host).IsValid() {
		return fmt.Errorf("--host %s is no IP address, and no client would match it: "+
			"write an address, or a subnet such as 192.0.2.0/24", t.Host)
	}
	for _, rule := range t.Rules(kmsg.ACLPermissionTypeDeny) {
		err = cmp.Or(err, access.AnyLogins.CheckACL(&rule))
	}
	return err
}

// Rules returns a rule for each operation.
func (t *Target) Rules(permission kmsg.ACLPermissionType) (all []Rule) {
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if t.Prefix {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	for _, op := range t.Operations {
		all = append(all, Rule{ResourceType: t.Kind, Pattern: pattern, Name: t.Name, Principal: t.Principal, Host: cmp.Or(t.Host, "*"),
			Operation: op, Permission: permission})
	}
	return all
}

// Applicable returns the filter that selects the rules that apply to the resource.
func (t *Target) Applicable() Filter {
	f := AnyRule()
	f.ResourceType = t.Kind
	f.Pattern = kmsg.ACLResourcePatternTypeMatch
	f.Name = &t.Name
	return f
}
