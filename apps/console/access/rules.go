package access

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// rulesProblem explains why the rules cannot be read.
func rulesProblem(err error) web.Notice {
	if errors.Is(err, kerr.SecurityDisabled) {
		return web.Notice{Tone: web.Warning, Title: "Access control is off",
			Text: "Every client may do everything, and ACLs are not enforced. To enable them, give every node an authenticated listener and " +
				"these settings, with your administrator's name. The second command tries it out on this machine.",
			Commands: []string{"authorizer.class.name=acl\nsuper.users=User:admin", "troupe cluster up 1 --secure"}}
	}
	return web.Problem("The ACLs cannot be read", err)
}

// loadPolicy returns the brokers' policy. If the user may not read it, it is one without super
// users, which is true of this user.
func loadPolicy(r *web.Request) security.Policy {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second) // one node has to answer
	defer cancel()
	policy, err := security.LoadPolicy(ctx, r.User.Kafka)
	if err != nil {
		return security.NewPolicy(map[string]string{"authorizer.class.name": "acl"})
	}
	return policy
}

// userArgument returns the shortest text that commands and forms take for a principal.
func userArgument(principal string) string {
	if name := strings.TrimPrefix(principal, "User:"); name != "" && security.Principal(name) == principal &&
		!protocol.LooksLikeGroup(name) {
		return name
	}
	return principal
}

func ruleButtons(user string) []web.Link {
	return []web.Link{{Text: "Add ACL", URL: web.URL("add-rule", "user", user)},
		{Text: "Grant a role", URL: web.URL("grant-role", "user", user), Tone: web.Info}}
}

func rulesPage(r *web.Request) (*web.Page, error) {
	page := tabbedPage("")
	rules, err := security.ListRules(r.Context(), r.User.Kafka, security.AnyRule())
	if err != nil {
		return withProblem(page, err)
	}
	page.Lead = "A deny ACL overrides any allow ACL. Super users bypass ACLs."
	mayChange := mayAlter(r)
	if mayChange {
		page.Actions = ruleButtons("")
	}
	if loadPolicy(r).AllowsByDefault {
		page.Add(openByDefault())
	}
	page.Add(rulesTable(r, rules, mayChange))
	return page, nil
}

// withProblem keeps a page's tabs if its rules are switched off or forbidden.
func withProblem(page *web.Page, err error) (*web.Page, error) {
	if !web.IsForbidden(err) && !errors.Is(err, kerr.SecurityDisabled) {
		return nil, err
	}
	page.Blocks = []web.Block{rulesProblem(err)}
	return page, nil
}

func openByDefault() web.Notice {
	return web.Notice{Title: "A resource without ACLs is open to everybody",
		Text: "allow.everyone.if.no.acl.found is set. Adding the first ACL to a resource locks out everyone else; removing the last reopens it."}
}

// resourceText names the resource of a rule.
func resourceText(rule security.Rule) string {
	w := security.WordsOf(rule)
	switch {
	case rule.ResourceType == kmsg.ACLResourceTypeCluster:
		return "the cluster"
	case rule.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		return w.Resource + "s that begin with " + w.Name
	case w.Name == "*":
		return "every " + w.Resource
	}
	return w.Resource + " " + w.Name
}

func resourcesOf(rules []security.Rule) web.Cell {
	names := make([]string, len(rules))
	for i, rule := range rules {
		names[i] = text.Clip(resourceText(rule), 80)
	}
	slices.Sort(names)
	return web.Muted(text.List(slices.Compact(names)))
}

func rulesTable(r *web.Request, rules []security.Rule, mayRemove bool) *web.Table {
	rules = slices.SortedFunc(slices.Values(rules), func(a, b security.Rule) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Operation, b.Operation),
			cmp.Compare(a.Host, b.Host))
	})
	type column = web.Column[security.Rule]
	columns := []column{
		{Name: "User", Cell: func(a security.Rule) web.Cell {
			name, isUser := strings.CutPrefix(a.Principal, "User:")
			if !isUser || r.HTTP.Method == http.MethodPost { // a new rule's user may have no page yet
				return web.Name(security.ShortPrincipal(a.Principal), "")
			}
			return web.Name(security.ShortPrincipal(a.Principal), userURL(name))
		}},
		{Name: "Access", Searched: true, Cell: func(a security.Rule) web.Cell {
			w, tone := security.WordsOf(a), web.Good
			if a.Permission == kmsg.ACLPermissionTypeDeny {
				tone = web.Bad
			}
			return web.Badge(w.Permission+" "+w.Operation, tone)
		}},
		{Name: "On", Searched: true, Cell: func(a security.Rule) web.Cell {
			if a.Host == "*" {
				return web.Text(resourceText(a))
			}
			return web.Text(resourceText(a) + ", from " + a.Host)
		}},
	}
	if mayRemove {
		columns = append(columns, column{Cell: func(a security.Rule) web.Cell {
			return web.Buttons(web.Link{Text: "Remove", URL: removalURL(a), Tone: web.Bad})
		}})
	}
	return web.NewTable(r, "rules", rules, columns...)
}

func resourceField(value string) web.Field {
	return web.Field{Name: "resource", Label: "Resource", Kind: web.Choice, Value: value, Short: true, Options: []web.Option{{Value: "topic"},
		{Value: "group"}, {Value: "txn", Label: "transactional ID"}, {Value: "cluster"}, {Value: "user", Label: "tokens of a user"}}}
}

// userField suggests the users whom the cluster knows.
func userField(r *web.Request) web.Field {
	const suggestionsMax = 500
	field := web.Field{Name: "user", Label: "User", Value: r.Value("user"), Required: true, Short: true, Example: "anna"}
	users, _ := security.ListUsers(r.Context(), r.User.Kafka) // suggestions can be missing
	for _, u := range users[:min(len(users), suggestionsMax)] {
		field.Options = append(field.Options, web.Option{Value: u.Name})
	}
	return field
}

// typedArguments returns USER OPERATIONS RESOURCE [NAME] from a form.
func typedArguments(r *web.Request, operations string) []string {
	args := []string{r.Typed("user"), operations, cmp.Or(r.Value("resource"), "topic")}
	if args[2] != "cluster" {
		args = append(args, r.Typed("name"))
	}
	return args
}

// rightsPage answers what a user may do with a resource.
func rightsPage(r *web.Request) (*web.Page, error) {
	page := tabbedPage("Check what a user may do with a resource, and which ACL decides it.")
	page.Add(&web.Form{IsQuery: true, Submit: "Check", Fields: []web.Field{userField(r), resourceField(r.Value("resource")),
		{Name: "name", Label: "Name", Value: r.Value("name"), Example: "orders"},
		{Name: "member-of", Label: "Member of", Value: r.Value("member-of"), Example: "groups in the token"},
		{Name: "host", Label: "From", Value: r.Value("host"), Example: "any IP address"}}})
	t := security.Target{Host: r.Typed("host"), HasType: protocol.LooksLikeGroup(r.Typed("user"))}
	var flags []string
	if groups := r.Typed("member-of"); groups != "" {
		t.MemberOf = []string{groups}
		flags = []string{"--member-of", groups}
	}
	if r.Typed("user") == "" || r.Value("resource") == "" {
		// Without a question, this only finds out whether rules can be read.
		_ = t.ParseResource("cluster") // it is valid
		if _, err := security.ListRules(r.Context(), r.User.Kafka, t.Applicable()); err != nil {
			return withProblem(page, err)
		}
		return page, nil
	}
	args := typedArguments(r, "")
	err := t.ParseResource(args[2:]...)
	if err == nil {
		args[1] = strings.Join(security.OperationsOn(t.Kind), ",")
		err = t.Parse(args...)
	}
	if _, notAddress := netip.ParseAddr(t.Host); t.Host != "" && notAddress != nil {
		err = errors.New("the field From takes an IP address")
	}
	if err != nil {
		page.Add(web.Problem("", invalid(err)))
		return page, nil
	}
	answers, note, err := security.Test(r.Context(), r.User.Kafka, t)
	if err != nil {
		return withProblem(page, err)
	}
	if note != "" {
		page.Add(web.Notice{Tone: web.Warning, Text: note})
	}
	page.Add(answersTable(r, answers), web.Commands("Equivalent command", ruleCommand(r, "test", args, t, flags...)))
	return page, nil
}

func answersTable(r *web.Request, answers []security.Answer) *web.Table {
	type column = web.Column[security.Answer]
	return web.NewTable(r, "operations", answers,
		column{Name: "Operation", Cell: func(a security.Answer) web.Cell { return web.Name(a.Operation, "") }},
		column{Name: "Answer", Searched: true, Cell: func(a security.Answer) web.Cell {
			if a.Allowed {
				return web.Badge("allowed", web.Good)
			}
			return web.Badge("refused", web.Neutral)
		}},
		column{Name: "Reason", Cell: func(a security.Answer) web.Cell { return web.Text(a.Reason) }})
}

// ruleCommand returns a command of "troupe acl" with the flags for a target.
func ruleCommand(r *web.Request, verb string, args []string, t security.Target, flags ...string) text.Command {
	if t.HasType {
		flags = append(flags, "--principal")
	}
	if t.Prefix {
		flags = append(flags, "--prefix")
	}
	if t.Host != "" && t.Host != "*" {
		flags = append(flags, "--host", t.Host)
	}
	return r.Command("acl "+verb, args, flags...)
}
