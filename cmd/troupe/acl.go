package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func newACL() *cobra.Command {
	return commandGroup("acl", "Manage ACLs, which allow or deny operations to users", `  troupe acl allow anna read,write topic orders
  troupe acl allow anna read group billing
  troupe acl list topic orders
  troupe acl test anna write topic orders`,
		newACLRule("allow", kmsg.ACLPermissionTypeAllow), newACLRule("deny", kmsg.ACLPermissionTypeDeny), newACLList(), newACLRemove(), newACLTest())
}

// aclArguments explains the arguments that the commands have in common.
const aclArguments = `
USER is a name, or * for everybody. With --principal, Group:NAME stands for the members of a group in OAuth tokens.
OPERATIONS are separated by commas. RESOURCE is topic, group, txn (a transactional id), user or
cluster, and all except cluster take a name, or * for all names.

  topic    read, write, create, delete, alter, describe, alter-configs, describe-configs
  group    read, delete, describe, alter-configs, describe-configs
  txn      write, describe
  user     create-tokens, describe-tokens
  cluster  create, alter, describe, alter-configs, describe-configs, idempotent-write, cluster-action

all stands for every operation. Allowing read, write, delete or alter also allows describe. A consumer needs read on its topics and
on its group. A producer needs write on its topics and, with transactions, on its transactional id.`

const principalUsage = "USER is a principal of another type, such as Group:ops"

func targetFlags(c *cobra.Command, t *security.Target) {
	c.Flags().BoolVar(&t.HasType, "principal", false, principalUsage)
	c.Flags().BoolVar(&t.Prefix, "prefix", false, "match all names that start with NAME (a prefixed ACL)")
	c.Flags().StringVar(&t.Host, "host", "", "apply the ACL only to this IP `address` or subnet (192.0.2.0/24)")
}

// asUsage returns an error as one in the command line, and nil for nil.
func asUsage(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}

func (p *printer) printACLs(c *cobra.Command, rules []security.Rule) error {
	rows := []security.Words{}
	for _, rule := range rules {
		rows = append(rows, security.WordsOf(rule))
	}
	return p.print(c.OutOrStdout(), rows, "PERMISSION USER OPERATION RESOURCE NAME PATTERN HOST", func(row func(...any)) {
		for _, r := range rows {
			row(r.Permission, r.User, r.Operation, r.Resource, r.Name, r.Pattern, r.Host)
		}
	})
}

// printRules is printACLs for rules that are meant to apply.
func (p *printer) printRules(c *cobra.Command, client *kgo.Client, rules []security.Rule) error {
	if warning := security.GroupWarning(c.Context(), client, rules); warning != "" {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
	}
	return p.printACLs(c, rules)
}

func warnOfName(c *cobra.Command, client *kgo.Client, principal string) {
	if warning := security.NameWarning(c.Context(), client, principal); warning != "" {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
	}
}

func newACLRule(verb string, permission kmsg.ACLPermissionType) *cobra.Command {
	var b clientFlags
	var t security.Target
	var open openResources
	short := map[string]string{
		"allow": "Add ACLs that allow operations on a resource",
		"deny":  "Add ACLs that deny operations on a resource; deny overrides allow",
	}[verb]
	c := b.attach(&cobra.Command{
		Use: verb + " USER OPERATIONS RESOURCE [NAME]", Short: short, Args: cobra.RangeArgs(3, 4),
		Long: short + ".\n" + aclArguments,
		Example: fmt.Sprintf(`  troupe acl %[1]s anna read,write topic orders
  troupe acl %[1]s anna read group billing- --prefix
  troupe acl %[1]s Group:payments all topic payments. --prefix --principal
  troupe acl %[1]s '*' describe topic '*' --host 192.0.2.7`, verb),
		RunE: func(c *cobra.Command, args []string) error {
			if err := t.Parse(args...); err != nil {
				return usageError{err}
			}
			if err := t.CheckNew(); err != nil {
				return usageError{err}
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				rules, err := open.check(c, client, t.Rules(permission))
				if len(rules) > 0 && !open.dry {
					err = security.CreateRules(c.Context(), client, rules)
				}
				if err != nil {
					return err
				}
				warnOfName(c, client, t.Principal)
				return b.printRules(c, client, rules)
			})
		},
	})
	targetFlags(c, &t)
	open.add(c)
	return c
}

func newACLList() *cobra.Command {
	var b clientFlags
	var user, group string
	c := b.attach(&cobra.Command{
		Use: "list [RESOURCE [NAME]]", Short: "List all ACLs, or those that apply to a resource", Args: cobra.MaximumNArgs(2),
		Long: `List all ACLs, or the ones that apply to a resource.

Without the right to describe the cluster, you get the ACLs that apply to your own login and its groups.`,
		Example: `  troupe acl list
  troupe acl list topic orders
  troupe acl list --for-user anna --for-group payments`,
		RunE: func(c *cobra.Command, args []string) error {
			filter := security.AnyRule()
			if len(args) > 0 {
				var t security.Target
				if err := t.ParseResource(args...); err != nil {
					return usageError{err}
				}
				filter = t.Applicable()
			}
			if protocol.LooksLikeGroup(user) {
				return usagef("--for-user %s would be the name of a user: write --for-group, or User:%[1]s", user)
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				rules, note, err := security.VisibleRules(c.Context(), client, filter)
				if err != nil {
					return err
				}
				rules = security.RulesOf(rules, user, group)
				if note != "" {
					printEscaped(c.ErrOrStderr(), "%s\n", note)
					return b.printACLs(c, rules)
				}
				return b.printRules(c, client, rules)
			})
		},
	})
	c.Flags().StringVar(&user, "for-user", "", "list only the ACLs that have this user's `name`")
	c.Flags().StringVar(&group, "for-group", "", "list only the ACLs of the principal Group:`name`")
	return c
}

// aclRemoval has the flags of the command.
type aclRemoval struct {
	security.Target
	permission string
}

func newACLRemove() *cobra.Command {
	var b clientFlags
	var r aclRemoval
	c := b.attach(&cobra.Command{
		Use: "remove USER [OPERATIONS RESOURCE [NAME]]", Short: "Remove a user's ACLs", Args: cobra.RangeArgs(1, 4),
		Long: `Remove a user's ACLs: all of them, or those that 'troupe acl allow' or 'troupe acl deny' created with the same arguments.
` + aclArguments,
		Example: `  troupe acl remove anna write topic orders
  troupe acl remove anna`,
		RunE: func(c *cobra.Command, args []string) error {
			filters, err := r.filters(args)
			if err != nil {
				return usageError{err}
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				removed, err := security.RemoveRules(c.Context(), client, filters...)
				// Deleting a user has removed its rules already.
				if err == nil && len(removed) == 0 && !security.WasDeleted(c.Context(), client, r.Principal) {
					err = errors.New("there is no such rule: 'troupe acl list' shows those there are")
				}
				if err != nil {
					return err
				}
				return b.printACLs(c, removed)
			})
		},
	})
	targetFlags(c, &r.Target)
	c.Flags().StringVar(&r.permission, "permission", "any", "remove only ACLs of this type: allow or deny")
	return c
}

// filters returns those for the rules that the arguments name.
func (r *aclRemoval) filters(args []string) (filters []security.Filter, err error) {
	permission, err := kmsg.ParseACLPermissionType(r.permission)
	if err != nil {
		return nil, fmt.Errorf("--permission %s: write allow or deny", r.permission)
	}
	if err := r.ParsePrincipal(args[0]); err != nil {
		return nil, err
	}
	switch len(args) {
	case 1:
		f := security.AnyRule()
		f.Principal = &r.Principal
		f.Permission = permission
		if r.Host != "" {
			f.Host = &r.Host
		}
		return []security.Filter{f}, nil
	case 2:
		return nil, errors.New("the resource is missing: write troupe acl remove USER OPERATIONS RESOURCE NAME")
	}
	r.Stored = true
	if err := r.Parse(args...); err != nil {
		return nil, err
	}
	for _, rule := range r.Rules(permission) {
		filters = append(filters, security.Exactly(rule))
	}
	return filters, nil
}
