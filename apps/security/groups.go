package security

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// ShortPrincipal leaves out "User:", unless the rest would read as a group.
func ShortPrincipal(principal string) string {
	if name := strings.TrimPrefix(principal, "User:"); !protocol.LooksLikeGroup(name) {
		return name
	}
	return principal
}

// ParsePrincipal reads USER.
func (t *Target) ParsePrincipal(who string) error {
	t.Principal = Principal(who)
	switch {
	case !t.HasType && protocol.LooksLikeGroup(who):
		return fmt.Errorf("%s would be the name of a user: add --principal for the group, or write User:%[1]s", who)
	case t.HasType && !strings.Contains(who, ":"):
		return fmt.Errorf("--principal: %s has no type: write Group:%[1]s, or leave out the flag for a user", who)
	case t.HasType:
		t.Principal = who
	}
	return nil
}

// RulesOf keeps the rules that name a user or a group. Without either, it keeps all.
func RulesOf(rules []Rule, user, group string) []Rule {
	groupPrincipal := message.GroupPrefix + strings.TrimPrefix(group, message.GroupPrefix)
	return slices.DeleteFunc(rules, func(a Rule) bool {
		isNamed := (user != "" && a.Principal == Principal(user)) || (group != "" && a.Principal == groupPrincipal)
		return !isNamed && user+group != ""
	})
}

// GroupWarning returns a sentence if some of the rules are for groups, and some logins with
// tokens get no groups. Otherwise it is empty.
func GroupWarning(ctx context.Context, client *kgo.Client, rules []Rule) string {
	at := slices.IndexFunc(rules, func(a Rule) bool { return a.IsForGroup() })
	if at < 0 {
		return ""
	}
	return groupWarning(rules[at].Principal, admin.NewClient(client).GroupMatching(ctx))
}

func groupWarning(principal string, m admin.GroupMatching) string {
	switch {
	case m.IsOff:
		return fmt.Sprintf("ACLs for groups such as %s allow nobody, and deny every login with a token: %s.",
			principal, m.Gap)
	case m.Gap != "":
		return fmt.Sprintf("ACLs for groups such as %s can lock out logins with a token: %s.", principal, m.Gap)
	}
	return ""
}

// memberships returns the groups that the target's user has in the cluster, and a sentence about
// them, which may be empty. The rules apply to the resource.
func (t *Target) memberships(ctx context.Context, client *kgo.Client, rules []Rule) (groups []string, note string) {
	for _, list := range t.MemberOf {
		names := []string{list}
		if !strings.Contains(list, "=") { // a distinguished name has commas of its own
			names = strings.Split(list, ",")
		}
		for _, name := range names {
			groups = append(groups, strings.TrimPrefix(strings.TrimSpace(name), message.GroupPrefix))
		}
	}
	if name, isGroup := strings.CutPrefix(t.Principal, message.GroupPrefix); isGroup {
		groups = append(groups, name)
	}
	at := slices.IndexFunc(rules, func(a Rule) bool { return a.IsForGroup() })
	if at < 0 {
		return groups, ""
	}
	m := admin.NewClient(client).GroupMatching(ctx)
	switch note = groupWarning(rules[at].Principal, m); {
	case m.IsOff && len(groups) > 0: // only a token has groups
		return access.UnknownGroups().Encode(), note
	case note == "" && len(groups) == 0:
		note = fmt.Sprintf("The resource has ACLs for groups such as %s, and the answer is for a user in no group: "+
			"see --member-of.", rules[at].Principal)
	}
	return groups, note
}
