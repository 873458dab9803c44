package access

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// account is a name with a stored password, with rules, or in super.users.
type account struct {
	security.User
	rules           []security.Rule
	isSuper, isSelf bool
}

// directory has all accounts by name.
type directory struct {
	accounts map[string]*account
	// rulesErr is the reason why no account has rules.
	rulesErr error
}

func loadDirectory(r *web.Request) (directory, error) {
	d := directory{accounts: map[string]*account{}}
	users, err := security.ListUsers(r.Context(), r.User.Kafka)
	if err != nil {
		return d, err
	}
	of := func(principal string) *account {
		name, isUser := strings.CutPrefix(principal, "User:")
		if !isUser {
			return &account{}
		}
		if d.accounts[name] == nil {
			d.accounts[name] = &account{User: security.User{Name: name}, isSelf: principal == r.User.KafkaPrincipal}
		}
		return d.accounts[name]
	}
	for _, u := range users {
		of("User:" + u.Name).User = u
	}
	var rules []security.Rule
	rules, d.rulesErr = security.ListRules(r.Context(), r.User.Kafka, security.AnyRule())
	for _, rule := range rules {
		a := of(rule.Principal)
		a.rules = append(a.rules, rule)
	}
	for _, principal := range loadPolicy(r).SuperUsers {
		of(principal).isSuper = true
	}
	return d, nil
}

func userURL(name string) string { return web.URL("user", "name", name) }

func (a *account) badges() (all []web.Cell) {
	if a.isSuper {
		all = append(all, web.Badge("super user", web.Warning))
	}
	if a.isSelf {
		all = append(all, web.Badge("you", web.Info))
	}
	return all
}

func (a *account) login() web.Cell {
	switch {
	case len(a.Mechanisms) > 0:
		return web.Text(strings.Join(a.Mechanisms, ", "))
	case a.Name == "*":
		return web.Muted("stands for everybody")
	}
	return web.Muted("no password in the cluster")
}

func usersPage(r *web.Request) (*web.Page, error) {
	page := tabbedPage("Users with a password in the cluster, with ACLs, or in super.users.")
	d, err := loadDirectory(r)
	if web.IsForbidden(err) {
		page.Lead = ""
		page.Add(web.Notice{Title: "You can see only your own permissions",
			Text: "To see users and ACLs, you need DESCRIBE on the cluster."}, ownRights(r))
		return page, nil
	}
	if err != nil {
		return nil, err
	}
	if mayAlter(r) {
		page.Actions = []web.Link{{Text: "Add user", URL: web.URL("add-user"), Tone: web.Info}}
	}
	if d.rulesErr != nil {
		page.Add(rulesProblem(d.rulesErr))
	}
	rows := slices.SortedFunc(maps.Values(d.accounts), func(a, b *account) int { return cmp.Compare(a.Name, b.Name) })
	type column = web.Column[*account]
	table := web.NewTable(r, "users", rows,
		column{Name: "User", Cell: func(a *account) web.Cell {
			return web.Cells(append([]web.Cell{web.Name(a.Name, userURL(a.Name))}, a.badges()...)...)
		}},
		column{Name: "Login", Minor: true, Cell: (*account).login},
		column{Name: "ACLs", Numeric: true, Cell: func(a *account) web.Cell { return web.Count(len(a.rules)) }},
		column{Name: "About", Minor: true, Searched: true, Cell: func(a *account) web.Cell {
			return resourcesOf(a.rules)
		}})
	table.Empty = "No user has a password in the cluster yet."
	page.Add(table)
	return page, nil
}

func userPage(r *web.Request) (*web.Page, error) {
	d, err := loadDirectory(r)
	if err != nil {
		return nil, err
	}
	a := d.accounts[r.Value("name")]
	if a == nil {
		return nil, web.Errorf(http.StatusNotFound, "The user %s has no password in the cluster, and no ACL.", r.Value("name"))
	}
	page := &web.Page{Title: a.Name, Parents: []web.Link{{Text: "Access", URL: web.URL("users")}}, Badges: a.badges()}
	page.Add(web.Facts{Items: []web.Fact{{Label: "Principal", Value: web.Text("User:" + a.Name)}, {Label: "Login", Value: a.login()}}})
	mayChange, user := mayAlter(r), userArgument("User:"+a.Name)
	if mayChange && len(a.Mechanisms) > 0 {
		page.Actions = []web.Link{{Text: "Change password", URL: web.URL("change-password", "name", a.Name)},
			{Text: "Delete user", URL: web.URL("delete-user", "name", a.Name), Tone: web.Bad}}
	}
	if d.rulesErr != nil {
		page.Add(rulesProblem(d.rulesErr))
	} else {
		rules := a.rules
		if everybody := d.accounts["*"]; everybody != nil && everybody != a {
			rules = slices.Concat(rules, everybody.rules)
		}
		table := rulesTable(r, rules, mayChange).Titled("ACLs")
		table.Empty = "No ACL applies to this user."
		if a.isSuper {
			table.Empty = "A super user may do everything, and needs no ACL."
		}
		table.Actions = []web.Link{{Text: "Check permissions", URL: web.URL("rights", "user", user)}}
		if mayChange {
			table.Actions = append(table.Actions, ruleButtons(user)...)
		}
		page.Add(table)
	}
	quotas, _ := security.ListQuotas(r.Context(), r.User.Kafka) // they need another right
	quotas = slices.DeleteFunc(quotas, func(q security.Quota) bool { return q.User != a.Name && q.User != security.Default })
	if len(quotas) > 0 {
		page.Add(quotasTable(r, quotas, mayChangeQuotas(r)).Titled("Quotas"))
	}
	return page, nil
}

// ownRights returns the topics that the user can see, with the operations that the broker reports.
func ownRights(r *web.Request) web.Block {
	q := kmsg.NewPtrMetadataRequest()
	q.IncludeTopicAuthorizedOperations = true
	answer, err := q.RequestWith(r.Context(), anynode.Of(r.User.Kafka))
	if err != nil {
		return web.Problem("Your topics", err)
	}
	type topic = kmsg.MetadataResponseTopic
	topics := slices.DeleteFunc(slices.Clone(answer.Topics), func(t topic) bool { return t.Topic == nil })
	slices.SortFunc(topics, func(a, b topic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	table := web.NewTable(r, "topics", topics,
		web.Column[topic]{Name: "Topic", Cell: func(t topic) web.Cell {
			return web.Name(*t.Topic, web.TopicURL(*t.Topic))
		}},
		web.Column[topic]{Name: "You may", Searched: true, Cell: func(t topic) web.Cell {
			return web.Text(strings.Join(security.OperationWords(t.AuthorizedOperations), ", "))
		}})
	table.Empty = "You have no permission on any topic."
	return table.Titled("Your topics")
}
