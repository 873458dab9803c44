package main

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
)

func newACL() *cobra.Command {
	return commandGroup("acl", "Allow and deny users what they may do", `  troupe acl allow anna read,write topic orders
  troupe acl allow anna read group billing
  troupe acl list topic orders
  troupe acl test anna write topic orders`,
		newACLRule("allow", kmsg.ACLPermissionTypeAllow), newACLRule("deny", kmsg.ACLPermissionTypeDeny), newACLList(), newACLRemove(), newACLTest())
}

// aclArguments explains the arguments that the commands have in common.
const aclArguments = `
USER is a name, or * for everybody. OPERATIONS are separated by commas. RESOURCE is topic, group, txn (a transactional id), user or
cluster, and all but cluster have a name, or * for all names.

  topic    read, write, create, delete, alter, describe, alter-configs, describe-configs
  group    read, delete, describe, alter-configs, describe-configs
  txn      write, describe
  user     create-tokens, describe-tokens
  cluster  create, alter, describe, alter-configs, describe-configs, idempotent-write, cluster-action

all stands for every operation. Who may read, write, delete or alter may also describe. A consumer needs read on its topics and
on its group, a producer write on its topics and, with transactions, on its transactional id.`

// aclTarget is what the arguments and flags of a command name: a user, operations and a resource.
type aclTarget struct {
	principal  string
	operations []kmsg.ACLOperation
	kind       kmsg.ACLResourceType
	name       string
	prefix     bool
	host       string
}

func (t *aclTarget) flags(c *cobra.Command) {
	c.Flags().BoolVar(&t.prefix, "prefix", false, "the rule is for all names that begin with NAME")
	c.Flags().StringVar(&t.host, "host", "", "the rule is only for clients with this IP `address`")
}

// parse reads USER OPERATIONS RESOURCE [NAME].
func (t *aclTarget) parse(args []string) error {
	t.principal = principalOf(args[0])
	if err := t.parseResource(args[2:]); err != nil {
		return err
	}
	for name := range strings.SplitSeq(args[1], ",") {
		op, err := kmsg.ParseACLOperation(name)
		if err != nil || op != kmsg.ACLOperationAll && access.Operations(t.kind)&(1<<op) == 0 {
			return usagef("%q is no operation on a %s: see --help", strings.TrimSpace(name), args[2])
		}
		t.operations = append(t.operations, op)
	}
	return nil
}

// principalOf returns Kafka's form of a user's name.
func principalOf(user string) string {
	if strings.HasPrefix(user, "User:") {
		return user
	}
	return "User:" + user
}

var aclResources = map[string]kmsg.ACLResourceType{"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup, "txn": kmsg.ACLResourceTypeTransactionalId,
	"user": kmsg.ACLResourceTypeUser, "cluster": kmsg.ACLResourceTypeCluster}

// parseResource reads RESOURCE [NAME].
func (t *aclTarget) parseResource(args []string) error {
	kind, ok := aclResources[args[0]]
	t.kind = kind
	switch {
	case !ok:
		return usagef("%q is no resource: write topic, group, txn, user or cluster", args[0])
	case kind == kmsg.ACLResourceTypeCluster && len(args) > 1:
		return usagef("a cluster has no name: leave out %q", args[1])
	case kind == kmsg.ACLResourceTypeCluster:
		t.name = message.ClusterResource
	case len(args) < 2 || args[1] == "":
		return usagef("the name of the %s is missing; * stands for all", args[0])
	default:
		t.name = args[1]
	}
	if kind == kmsg.ACLResourceTypeUser && t.name != "*" {
		t.name = principalOf(t.name)
	}
	return nil
}

// checkWildcards refuses a new rule with wildcards, which would stand for themselves. No topic has
// them in its name, but a group or a transactional id may.
func (t *aclTarget) checkWildcards() error {
	at := strings.IndexAny(t.name, "*>")
	switch {
	case t.name == "*" && t.prefix, at == 0 && t.kind == kmsg.ACLResourceTypeTopic && t.name != "*":
		return usagef("a rule has no wildcards, and %q would match nothing: write '*' without --prefix for all names", t.name)
	case at > 0 && t.kind == kmsg.ACLResourceTypeTopic:
		return usagef("a rule has no wildcards, and %q would match nothing: write '%s' --prefix", t.name, t.name[:at])
	}
	return nil
}

func (t *aclTarget) pattern() kmsg.ACLResourcePatternType {
	if t.prefix {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

// rules returns a rule for each operation.
func (t *aclTarget) rules(permission kmsg.ACLPermissionType) (all []message.ACL) {
	host := t.host
	if host == "" {
		host = "*"
	}
	for _, op := range t.operations {
		all = append(all, message.ACL{ResourceType: t.kind, Pattern: t.pattern(), Name: t.name, Principal: t.principal, Host: host, Operation: op, Permission: permission})
	}
	return all
}

// aclRow is a rule in a list.
type aclRow struct {
	Permission string `json:"permission"`
	User       string `json:"user"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	// Pattern is "literal", or "prefixed" if the rule is for all names that begin with Name.
	Pattern string `json:"pattern"`
	Host    string `json:"host"`
}

func newACLRow(a *message.ACL) aclRow {
	resource := access.Word(a.ResourceType)
	for name, kind := range aclResources {
		if kind == a.ResourceType {
			resource = name
		}
	}
	return aclRow{access.Word(a.Permission), strings.TrimPrefix(a.Principal, "User:"), access.Word(a.Operation), resource, a.Name, access.Word(a.Pattern), a.Host}
}

func (p *printer) printACLs(c *cobra.Command, rules []message.ACL) error {
	rows := []aclRow{}
	for i := range rules {
		rows = append(rows, newACLRow(&rules[i]))
	}
	return p.print(c.OutOrStdout(), rows, "PERMISSION USER OPERATION RESOURCE NAME PATTERN HOST", func(row func(...any)) {
		for _, r := range rows {
			row(r.Permission, r.User, r.Operation, r.Resource, r.Name, r.Pattern, r.Host)
		}
	})
}

func newACLRule(verb string, permission kmsg.ACLPermissionType) *cobra.Command {
	var b clusterAddress
	var p printer
	var t aclTarget
	short := map[string]string{"allow": "Allow a user operations on a resource", "deny": "Deny a user operations on a resource, whatever else is allowed"}[verb]
	c := &cobra.Command{
		Use: verb + " USER OPERATIONS RESOURCE [NAME]", Short: short, Args: cobra.RangeArgs(3, 4),
		Long: short + ".\n" + aclArguments,
		Example: fmt.Sprintf(`  troupe acl %[1]s anna read,write topic orders
  troupe acl %[1]s anna read group billing- --prefix
  troupe acl %[1]s '*' describe topic '*' --host 192.0.2.7`, verb),
		RunE: func(c *cobra.Command, args []string) error {
			if err := t.parse(args); err != nil {
				return err
			}
			if err := t.checkWildcards(); err != nil {
				return err
			}
			if _, err := netip.ParseAddr(t.host); err != nil && t.host != "" && t.host != "*" {
				return usagef("--host %s is no IP address, and no client would match it", t.host)
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				rules := t.rules(permission)
				if err := createACLs(c.Context(), client, rules); err != nil {
					return err
				}
				return p.printACLs(c, rules)
			})
		},
	}
	b.flag(c)
	p.flag(c)
	t.flags(c)
	return c
}

func createACLs(ctx context.Context, client *kgo.Client, rules []message.ACL) error {
	q := kmsg.NewPtrCreateACLsRequest()
	for _, a := range rules {
		q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: a.ResourceType, ResourcePatternType: a.Pattern, ResourceName: a.Name, Principal: a.Principal,
			Host: a.Host, Operation: a.Operation, PermissionType: a.Permission})
	}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, r := range answer.Results {
		if r.ErrorCode != 0 {
			return aclError(r.ErrorCode, r.ErrorMessage)
		}
	}
	return nil
}

// aclError returns a broker's error with the remedy.
func aclError(code int16, text *string) error {
	err := withBrokerMessage(kerr.ErrorForCode(code), stringOrEmpty(text))
	switch kerr.ErrorForCode(code) {
	case kerr.SecurityDisabled:
		return fmt.Errorf("%w: start the brokers with authorizer.class.name=acl", err)
	case kerr.ClusterAuthorizationFailed:
		return fmt.Errorf("%w: log in as a user in super.users, or as one who may alter the cluster", err)
	}
	return err
}

func newACLList() *cobra.Command {
	var b clusterAddress
	var p printer
	c := &cobra.Command{
		Use: "list [RESOURCE [NAME]]", Short: "List all rules, or those that apply to a resource", Args: cobra.MaximumNArgs(2),
		Example: `  troupe acl list
  troupe acl list topic orders`,
		RunE: func(c *cobra.Command, args []string) error {
			filter := anyACL()
			if len(args) > 0 {
				var t aclTarget
				if err := t.parseResource(args); err != nil {
					return err
				}
				filter = t.applicable()
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				rules, err := describeACLs(c.Context(), client, filter)
				if err != nil {
					return err
				}
				return p.printACLs(c, rules)
			})
		},
	}
	b.flag(c)
	p.flag(c)
	return c
}

// anyACL returns a filter that selects all rules.
func anyACL() message.ACLFilter {
	return message.ACLFilter{ResourceType: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny}
}

// applicable returns a filter that selects the rules that apply to the resource.
func (t *aclTarget) applicable() message.ACLFilter {
	f := anyACL()
	f.ResourceType = t.kind
	f.Pattern = kmsg.ACLResourcePatternTypeMatch
	f.Name = &t.name
	return f
}

func describeACLs(ctx context.Context, client *kgo.Client, f message.ACLFilter) (rules []message.ACL, err error) {
	q := &kmsg.DescribeACLsRequest{ResourceType: f.ResourceType, ResourcePatternType: f.Pattern, ResourceName: f.Name, Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.Permission}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if answer.ErrorCode != 0 {
		return nil, aclError(answer.ErrorCode, answer.ErrorMessage)
	}
	for _, r := range answer.Resources {
		for _, a := range r.ACLs {
			rules = append(rules, message.ACL{ResourceType: r.ResourceType, Pattern: r.ResourcePatternType, Name: r.ResourceName, Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	return rules, nil
}

func newACLRemove() *cobra.Command {
	var b clusterAddress
	var p printer
	var t aclTarget
	c := &cobra.Command{
		Use: "remove USER [OPERATIONS RESOURCE [NAME]]", Short: "Remove rules of a user", Args: cobra.RangeArgs(1, 4),
		Long: `Remove rules of a user: all of them, or those that 'troupe acl allow' or 'troupe acl deny' has created with the same arguments.
` + aclArguments,
		Example: `  troupe acl remove anna write topic orders
  troupe acl remove anna`,
		RunE: func(c *cobra.Command, args []string) error {
			filters, err := t.removals(args)
			if err != nil {
				return err
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				removed, err := deleteACLs(c.Context(), client, filters)
				if err == nil && len(removed) == 0 {
					err = fmt.Errorf("there is no such rule: 'troupe acl list' shows those there are")
				}
				if err != nil {
					return err
				}
				return p.printACLs(c, removed)
			})
		},
	}
	b.flag(c)
	p.flag(c)
	t.flags(c)
	return c
}

// removals returns the filters for the rules that the arguments of remove name.
func (t *aclTarget) removals(args []string) (filters []message.ACLFilter, err error) {
	f := anyACL()
	if len(args) == 1 {
		principal := principalOf(args[0])
		f.Principal = &principal
		if t.host != "" {
			f.Host = &t.host
		}
		return []message.ACLFilter{f}, nil
	}
	if len(args) == 2 {
		return nil, usagef("the resource is missing: write troupe acl remove USER OPERATIONS RESOURCE NAME")
	}
	err = t.parse(args)
	if err != nil {
		return nil, err
	}
	for _, a := range t.rules(kmsg.ACLPermissionTypeAny) {
		filters = append(filters, message.ACLFilter{ResourceType: a.ResourceType, Pattern: a.Pattern, Name: &a.Name, Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, Permission: a.Permission})
	}
	return filters, nil
}

func deleteACLs(ctx context.Context, client *kgo.Client, filters []message.ACLFilter) (removed []message.ACL, err error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		q.Filters = append(q.Filters, kmsg.DeleteACLsRequestFilter{ResourceType: f.ResourceType, ResourcePatternType: f.Pattern, ResourceName: f.Name, Principal: f.Principal, Host: f.Host,
			Operation: f.Operation, PermissionType: f.Permission})
	}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Results {
		if r.ErrorCode != 0 {
			return nil, aclError(r.ErrorCode, r.ErrorMessage)
		}
		for _, a := range r.MatchingACLs {
			removed = append(removed, message.ACL{ResourceType: a.ResourceType, Pattern: a.ResourcePatternType, Name: a.ResourceName, Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	return slices.Clip(removed), nil
}
