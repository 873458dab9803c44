package access

import (
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func hostField() web.Field {
	return web.Field{Name: "host", Label: "Only from this IP address", Example: "anywhere", Short: true}
}

func roleForm(r *web.Request) (*web.Page, error) {
	return formPage("Grant a role", "End a name with * to match a prefix, or use * alone to match everything.", "rules", userField(r),
		web.Field{Name: "role", Label: "Role", Kind: web.Choice, Short: true, Options: []web.Option{
			{Value: "reader", Label: "reader: consumes a topic"}, {Value: "writer", Label: "writer: produces to a topic"},
			{Value: "administrator", Label: "administrator: may do everything"}}},
		web.Field{Name: "topic", Label: "Topic", Example: "orders", Hint: "For a reader or a writer."},
		web.Field{Name: "group", Label: "Group", Short: true, Hint: "For a reader that commits offsets."},
		web.Field{Name: "txn", Label: "Transactional ID", Short: true, Hint: "For a writer with transactions."}, hostField()), nil
}

func planRole(r *web.Request) (*web.Change, error) {
	topic, group, txn := r.Typed("topic"), r.Typed("group"), r.Typed("txn")
	var grants [][]string
	switch role := r.Value("role"); {
	case role == "administrator" && topic+group+txn == "":
		grants = [][]string{{"all", "cluster"}, {"all", "topic", "*"}, {"all", "group", "*"}, {"all", "txn", "*"}}
	case role == "reader" && topic != "" && txn == "":
		grants = [][]string{{"read", "topic", topic}, {"read", "group", group}}
	case role == "writer" && topic != "" && group == "":
		grants = [][]string{{"write", "topic", topic}, {"write", "txn", txn}}
	default:
		return nil, web.Invalid("A reader needs a topic and may have a group. A writer needs a topic and may have a transactional ID. " +
			"An administrator has all permissions, so leave all three empty.")
	}
	a := addition{permission: "allow"}
	for _, grant := range grants {
		name, isPrefix := &grant[len(grant)-1], false
		if *name == "" {
			continue
		}
		if *name != "*" {
			*name, isPrefix = strings.CutSuffix(*name, "*")
		}
		if err := a.add(r, append([]string{r.Typed("user")}, grant...), isPrefix); err != nil {
			return nil, err
		}
	}
	return a.change(r)
}

func ruleForm(r *web.Request) (*web.Page, error) {
	return formPage("Add an ACL", "Use * to match every user or every resource name, and Group:NAME for a group.",
		"rules", userField(r),
		web.Field{Name: "permission", Label: "Permission", Kind: web.Choice, Options: web.Options("allow", "deny"), Short: true},
		web.Field{Name: "operations", Label: "Operations", Required: true, Example: "read, write",
			Hint: "Those on a topic are " + strings.Join(security.OperationsOn(kmsg.ACLResourceTypeTopic), ", ") + " and all."},
		resourceField(""), web.Field{Name: "name", Label: "Name", Example: "orders", Short: true},
		web.Field{Name: "prefix", Label: "Match the name as a prefix (--prefix)", Kind: web.Checkbox}, hostField()), nil
}

func planRule(r *web.Request) (*web.Change, error) {
	a := addition{permission: r.Value("permission")}
	if a.permission != "allow" && a.permission != "deny" {
		return nil, web.Invalid("The permission must be allow or deny.")
	}
	operations := strings.Join(strings.Fields(strings.ReplaceAll(r.Value("operations"), ",", " ")), ",")
	if err := a.add(r, typedArguments(r, operations), r.Value("prefix") != "" && r.Value("resource") != "cluster"); err != nil {
		return nil, err
	}
	return a.change(r)
}

// addition collects new rules of one user, and the commands for them.
type addition struct {
	permission string
	rules      []security.Rule
	commands   []text.Command
}

// add takes USER OPERATIONS RESOURCE [NAME].
func (a *addition) add(r *web.Request, args []string, isPrefix bool) error {
	if args[0] == "" {
		return web.Invalid("The user is missing. * stands for everybody.")
	}
	t := security.Target{Prefix: isPrefix, Host: r.Typed("host"), HasType: protocol.LooksLikeGroup(args[0])}
	if err := t.Parse(args...); err != nil {
		return invalid(err)
	}
	if err := t.CheckNew(); err != nil {
		return invalid(err)
	}
	permission, _ := kmsg.ParseACLPermissionType(a.permission) // it is allow or deny
	for _, rule := range t.Rules(permission) {
		if !slices.Contains(a.rules, rule) {
			a.rules = append(a.rules, rule)
		}
	}
	a.commands = append(a.commands, ruleCommand(r, a.permission, args, t))
	return nil
}

func (a *addition) change(r *web.Request) (*web.Change, error) {
	preview, err := previewRules(r, a.rules, true)
	name, count := security.WordsOf(a.rules[0]).User, text.Plural(len(a.rules), "ACL")
	return &web.Change{Question: "Add " + count + " for " + whom(name) + "?", Button: "Add " + count, Back: web.URL("rules"),
		Lead: "ACLs take effect immediately, including for connected clients.", Preview: preview, Commands: a.commands,
		Basis: warningsIn(preview),
		Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: "Added " + count + " for " + whom(name) + ".", URL: web.URL("rules", "rules.filter", name)},
				security.CreateRules(r.Context(), r.User.Kafka, a.rules)
		}}, err
}

// warningsIn returns the warnings of a preview as the basis of a change.
func warningsIn(preview []web.Block) string {
	basis := "warnings:"
	for _, b := range preview {
		if n, ok := b.(web.Notice); ok {
			basis += n.Title + n.Text
		}
	}
	return basis
}

// whom returns the user of a rule for a sentence.
func whom(user string) string {
	if user == "*" {
		return "everybody (*)"
	}
	return user
}

func removalURL(rule security.Rule) string {
	w := security.WordsOf(rule)
	return web.URL("remove-rule", "principal", rule.Principal, "permission", w.Permission, "operation", w.Operation,
		"resource", w.Resource, "name", w.Name, "pattern", w.Pattern, "host", w.Host)
}

func planRemoveRule(r *web.Request) (*web.Change, error) {
	filter := security.AnyRule()
	filter.Principal = new(r.Value("principal"))
	rules, err := security.ListRules(r.Context(), r.User.Kafka, filter)
	if err != nil {
		return nil, err
	}
	w := security.Words{Permission: r.Value("permission"), User: security.ShortPrincipal(*filter.Principal),
		Operation: r.Value("operation"), Resource: r.Value("resource"), Name: r.Value("name"), Pattern: r.Value("pattern"), Host: r.Value("host")}
	i := slices.IndexFunc(rules, func(rule security.Rule) bool { return security.WordsOf(rule) == w })
	if i < 0 {
		return nil, web.Errorf(http.StatusNotFound, "There is no such ACL. It may have been removed.")
	}
	rule := rules[i]
	args, flags := []string{userArgument(rule.Principal), w.Operation, w.Resource}, []string{"--permission", w.Permission}
	if rule.ResourceType != kmsg.ACLResourceTypeCluster {
		args = append(args, w.Name)
	}
	if !strings.HasPrefix(rule.Principal, "User:") {
		flags = append(flags, "--principal")
	}
	target := security.Target{Prefix: rule.Pattern == kmsg.ACLResourcePatternTypePrefixed, Host: rule.Host}
	preview, err := previewRules(r, []security.Rule{rule}, false)
	return &web.Change{Question: "Remove this ACL of " + whom(w.User) + "?", Button: "Remove ACL", Destroys: true, Back: web.URL("rules"),
		Lead: "This takes effect immediately, including for connected clients.", Preview: preview, Basis: warningsIn(preview),
		Commands: []text.Command{ruleCommand(r, "remove", args, target, flags...)},
		Do: func(r *web.Request) (web.Done, error) {
			_, err := security.RemoveRules(r.Context(), r.User.Kafka, security.Exactly(rule))
			return web.Done{Message: "The rule is removed.", URL: web.URL("rules")}, err
		}}, err
}
