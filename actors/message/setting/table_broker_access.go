package setting

import (
	"slices"
	"strings"
)

// brokerAccess has the settings for authorization.
var brokerAccess = []Setting{
	{Name: "authorizer.class.name", Type: String, Default: "",
		Doc: "Set it to acl, or to the class name of Kafka's authorizer, to enforce ACLs. If it is empty, every " +
			"client has full access."},
	{Name: "super.users", Type: String, Default: "", Validator: validateSuperUsers,
		Doc: "Principals that may do everything: User:NAME, separated by semicolons. Groups are not accepted."},
	{Name: "allow.everyone.if.no.acl.found", Type: Boolean, Default: "false",
		Doc: "Whether everybody can access resources that no ACL applies to."},
}

// authorizers are the values of authorizer.class.name that turn access control on: Troupe's, and
// Kafka's classes with the same rules.
var authorizers = []string{"acl", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "kafka.security.authorizer.AclAuthorizer"}

func isOtherAuthorizer(value string) bool { return value != "" && !slices.Contains(authorizers, value) }

// SuperUsers splits the value of super.users. The name of a principal may contain commas.
func SuperUsers(value string) (principals []string) {
	for p := range strings.SplitSeq(value, ";") {
		p = strings.TrimSpace(p)
		if p != "" {
			principals = append(principals, p)
		}
	}
	return principals
}

func validateSuperUsers(_ string, elements []string) string {
	for _, p := range SuperUsers(elements[0]) {
		if kind, name, _ := strings.Cut(p, ":"); kind == "" || name == "" {
			return "expected User:NAME, separated by semicolons, but found " + p
		}
	}
	return ""
}
