// Package access has the console's pages for users, access rules and quotas.
package access

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

const icon = "M12 3 5 6v5c0 4.5 3 8 7 10 4-2 7-5.5 7-10V6zM9.5 12l2 2 3.5-4"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Access", Path: "users", Icon: icon,
		Pages: map[string]web.PageFunc{"users": usersPage, "user": userPage, "rules": rulesPage, "rights": rightsPage, "quotas": quotasPage},
		Actions: map[string]web.Action{
			"add-user":        {Form: addUserForm, Plan: planAddUser},
			"change-password": {Form: passwordForm, Plan: planPassword},
			"delete-user":     {Plan: planDeleteUser},
			"grant-role":      {Form: roleForm, Plan: planRole},
			"add-rule":        {Form: ruleForm, Plan: planRule},
			"remove-rule":     {Plan: planRemoveRule},
			"set-quota":       {Form: quotaForm, Plan: planQuota},
			"remove-quota":    {Plan: planRemoveQuota},
		}}
}

func tabbedPage(lead string) *web.Page {
	return &web.Page{Title: "Access", Lead: lead, Tabs: []web.Link{
		{Text: "Users", URL: web.URL("users")},
		{Text: "ACLs", URL: web.URL("rules")},
		{Text: "Check permissions", URL: web.URL("rights")},
		{Text: "Quotas", URL: web.URL("quotas")},
	}}
}

// formPage returns a page with a form, which belongs to the list at a path.
func formPage(title, lead, path string, fields ...web.Field) *web.Page {
	return &web.Page{Title: title, Lead: lead, Parents: []web.Link{{Text: "Access", URL: web.URL(path)}},
		Blocks: []web.Block{&web.Form{Fields: fields, Cancel: web.URL(path)}}}
}

// invalid returns an error of package security as one of the input.
func invalid(err error) error {
	message := err.Error()
	return web.Invalid("%s.", strings.ToUpper(message[:1])+message[1:])
}

// clusterRights returns the bit field of what the user may do with the cluster. It has all bits if
// the broker does not report them.
func clusterRights(r *web.Request) int32 {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	answer, err := q.RequestWith(r.Context(), anynode.Of(r.User.Kafka))
	if err != nil || answer.ErrorCode != 0 || answer.ClusterAuthorizedOperations < 0 {
		return -1
	}
	return answer.ClusterAuthorizedOperations
}

// mayAlter reports whether the user may change users and rules.
func mayAlter(r *web.Request) bool { return clusterRights(r)&(1<<kmsg.ACLOperationAlter) != 0 }
