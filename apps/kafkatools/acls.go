package kafkatools

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
)

var aclsTool = tool{
	name: "kafka-acls",
	help: `Add or list ACLs.

  kafka-acls --bootstrap-server localhost:9092 --add --allow-principal User:anna --operation Read --topic orders

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
  --topic NAME, --group NAME, --transactional-id ID, --cluster
  --resource-pattern-type TYPE   literal or prefixed; with --list also any or match
  --list   [--principal User:NAME]
  --add    --allow-principal User:NAME [--allow-host IP], --deny-principal User:NAME [--deny-host IP]
           --operation NAME... | --producer [--idempotent] | --consumer
`,
	syntax: syntax{
		switches: "add list cluster producer consumer idempotent force",
		values: `bootstrap-server command-config topic group transactional-id resource-pattern-type operation principal
			allow-principal allow-host deny-principal deny-host`,
		refused: "remove bootstrap-controller delegation-token user-principal authorizer authorizer-properties",
		recent:  "bootstrap-controller user-principal",
	},
	run: runACLs,
}

// resource is a pattern of resources, or a filter of such patterns.
type resource struct {
	kind    kmsg.ACLResourceType
	name    string
	pattern kmsg.ACLResourcePatternType
}

func resourceOf(r security.Rule) resource { return resource{r.ResourceType, r.Name, r.Pattern} }

func (r resource) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", r.kind, r.name, r.pattern)
}

func formatEntry(r security.Rule) string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)", r.Principal, r.Host, r.Operation, r.Permission)
}

func formatEntries(rules []security.Rule) (lines string) {
	for _, r := range rules {
		lines += "\t" + formatEntry(r) + "\n"
	}
	return lines
}

func runACLs(v *invocation) error {
	v.require("bootstrap-server")
	action := v.action("list add")
	v.exclude("list", "producer consumer allow-host allow-principal deny-host deny-principal")
	v.exclude("producer consumer", "operation deny-principal deny-host")
	v.exclude("principal", "add")
	v.check(!v.has("producer") || v.has("topic"), "With --producer you must specify a --topic")
	v.check(!v.has("idempotent") || v.has("producer"), "The --idempotent option is only available if --producer is set")
	fitsConsumer := v.has("producer") || len(v.present("cluster transactional-id")) == 0
	v.check(!v.has("consumer") || (v.has("topic") && v.has("group") && fitsConsumer),
		"With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.")
	resources := parseResources(v.options)
	var rules []security.Rule
	if action == "add" {
		rules = parseRules(v.options, resources)
	}
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	if action == "add" {
		err = addRules(v, c, rules)
	} else {
		err = listRules(v, c, resources)
	}
	if err != nil && v.ctx.Err() == nil {
		v.printf("Error while executing ACL command: %s\n", withClass(err))
		return errReported
	}
	return err
}

// parseResources notes a mistake in o.err.
func parseResources(o *options) (all []resource) {
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if o.has("resource-pattern-type") {
		var err error
		pattern, err = kmsg.ParseACLResourcePatternType(o.value("resource-pattern-type"))
		o.check(err == nil, "Unknown resource-pattern-type: %s", o.value("resource-pattern-type"))
	}
	for _, option := range o.present("topic group transactional-id") {
		kind, _ := kmsg.ParseACLResourceType(option)
		for _, name := range o.all(option) {
			all = append(all, resource{kind, strings.TrimSpace(name), pattern})
		}
	}
	// Kafka ignores --cluster beside other types of patterns.
	if o.has("idempotent") || (o.has("cluster") && pattern == kmsg.ACLResourcePatternTypeLiteral) {
		all = append(all, resource{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral})
	}
	return unique(all)
}

// parseRules returns the rules of --add. A mistake is noted in o.err.
func parseRules(o *options, resources []resource) (rules []security.Rule) {
	o.check(len(resources) > 0, "You must provide at least one resource: --topic <topic> or --cluster or --group <group>")
	o.check(o.has("allow-principal") || o.has("deny-principal"), "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
	for _, r := range resources {
		isSpecific := r.pattern == kmsg.ACLResourcePatternTypeLiteral ||
			r.pattern == kmsg.ACLResourcePatternTypePrefixed
		o.check(isSpecific, "A '--resource-pattern-type' value of '%s' is not valid when adding acls.", r.pattern)
		for _, operation := range operationsOn(o, r.kind) {
			rule := security.Rule{ResourceType: r.kind, Name: r.name, Pattern: r.pattern, Operation: operation}
			rules = appendRules(rules, o, rule, kmsg.ACLPermissionTypeAllow)
			rules = appendRules(rules, o, rule, kmsg.ACLPermissionTypeDeny)
		}
	}
	return unique(rules)
}

// appendRules appends a rule for each principal and host that has a permission.
func appendRules(rules []security.Rule, o *options, rule security.Rule,
	permission kmsg.ACLPermissionType) []security.Rule {
	prefix := strings.ToLower(permission.String())
	hosts := o.all(prefix + "-host")
	if hosts == nil {
		hosts = []string{"*"}
	}
	rule.Permission = permission
	for _, principal := range o.all(prefix + "-principal") {
		o.check(strings.Contains(principal, ":"), "expected a string in format principalType:principalName but got %s", principal)
		for _, host := range hosts {
			rule.Principal = strings.TrimSpace(principal)
			rule.Host = strings.TrimSpace(host)
			rules = append(rules, rule)
		}
	}
	return rules
}

// roles has the operations that --producer, --consumer and --idempotent stand for.
var roles = map[string]map[kmsg.ACLResourceType]string{
	"producer": {kmsg.ACLResourceTypeTopic: "write describe create",
		kmsg.ACLResourceTypeTransactionalId: "write describe"},
	"consumer":   {kmsg.ACLResourceTypeTopic: "read describe", kmsg.ACLResourceTypeGroup: "read"},
	"idempotent": {kmsg.ACLResourceTypeCluster: "IdempotentWrite"},
}

// operationsOn returns the operations that --add allows or denies on a kind of resource.
func operationsOn(o *options, kind kmsg.ACLResourceType) (all []kmsg.ACLOperation) {
	names := o.all("operation")
	chosen := o.present("producer consumer idempotent")
	for _, role := range chosen {
		names = append(names, strings.Fields(roles[role][kind])...)
	}
	if names == nil && len(chosen) == 0 {
		names = []string{"all"}
	}
	possible := security.OperationsOn(kind)
	for _, name := range names {
		operation, err := kmsg.ParseACLOperation(name)
		isPossible := operation == kmsg.ACLOperationAll || slices.ContainsFunc(possible, func(word string) bool {
			other, _ := kmsg.ParseACLOperation(word)
			return other == operation
		})
		o.check(err == nil && isPossible, "ResourceType %s only supports operations %s", kind, strings.Join(possible, ", "))
		all = append(all, operation)
	}
	return all
}

// rules returns the ACLs that some filters select, or all if there is no filter.
func (c *cluster) rules(filters ...resource) (all []security.Rule, err error) {
	list := func(f security.Filter) error {
		return c.retry("describeAcls", func(ctx context.Context) error {
			found, err := security.ListRules(ctx, c.client, f)
			all = append(all, found...)
			return err
		})
	}
	if len(filters) == 0 {
		err = list(security.AnyRule())
	}
	for i := 0; i < len(filters) && err == nil; i++ {
		f := security.AnyRule()
		f.ResourceType = filters[i].kind
		f.Name = &filters[i].name
		f.Pattern = filters[i].pattern
		err = list(f)
	}
	return unique(all), err
}

// byResource groups rules. Kafka's order of ACLs differs from run to run, so this one is free.
func byResource(rules []security.Rule) (groups [][]security.Rule) {
	index := map[resource]int{}
	for _, r := range rules {
		i, ok := index[resourceOf(r)]
		if !ok {
			i = len(groups)
			index[resourceOf(r)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], r)
	}
	return groups
}

func addRules(v *invocation, c *cluster, rules []security.Rule) error {
	for _, wanted := range byResource(rules) {
		on := resourceOf(wanted[0])
		existing, err := c.rules(on)
		if err != nil {
			return err
		}
		var added []security.Rule
		for _, r := range wanted {
			if slices.Contains(existing, r) {
				v.printf("Acl (pattern=%s, entry=%s) already exists.\n", on, formatEntry(r))
			} else {
				added = append(added, r)
			}
		}
		if added == nil {
			continue
		}
		v.printf("Adding ACLs for resource `%s`: \n %s\n", on, formatEntries(added))
		if err := c.retry("createAcls", func(ctx context.Context) error {
			return security.CreateRules(ctx, c.client,
				added)
		}); err != nil {
			return err
		}
	}
	return nil
}

func listRules(v *invocation, c *cluster, filters []resource) error {
	rules, err := c.rules(filters...)
	if err != nil {
		return err
	}
	printRules := func(rules []security.Rule) {
		for _, group := range byResource(rules) {
			v.printf("Current ACLs for resource `%s`:\n%s\n", resourceOf(group[0]), formatEntries(group))
		}
	}
	if !v.has("principal") {
		printRules(rules)
	}
	for _, principal := range unique(v.all("principal")) {
		if !strings.Contains(principal, ":") {
			return errors.New("expected a string in format principalType:principalName but got " + principal)
		}
		v.printf("ACLs for principal `%s`\n", principal)
		printRules(slices.DeleteFunc(slices.Clone(rules),
			func(r security.Rule) bool { return r.Principal != principal }))
	}
	return nil
}
