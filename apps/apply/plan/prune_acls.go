package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// pruneACLs takes the rules that it deletes out of after.
func (p *planner) pruneACLs(declared, after map[security.Rule]bool) {
	callers, kept := p.callers(), map[string]bool{}
	var pruned []security.Rule
	var foreign, guests []string
	groups := map[string]bool{}
	for r := range declared {
		groups[r.Principal] = r.IsForGroup()
	}
	for _, r := range p.state.Rules {
		switch {
		case declared[r], p.Prune.excludesOfUser(ACL, userOf(r), r.Name):
		case !p.Prune.coversRule(r):
			p.leave(ACL, ruleName(r), userOf(r), p.typed.coversRule(r))
		case !p.owns(r, groups) && allows(r) && p.Prune.coversResource(r):
			guests = append(guests, ruleName(r))
		case !p.owns(r, groups):
			foreign = append(foreign, ruleName(r))
		case callers[r.Principal] && allows(r):
			kept[userOf(r)] = true
		default:
			delete(after, r)
			pruned = append(pruned, r)
		}
	}
	for _, user := range keys(kept) {
		p.Warn(manifest.Place{}, "the ACLs of %s are not pruned: that user may be the one who runs this command", user)
	}
	if len(foreign) > 0 {
		p.Warn(manifest.Place{}, "ACLs that may be another team's are pruned only by a scope that begins with acl: (%s)",
			firstFew(foreign))
	}
	if len(guests) > 0 {
		p.differ(manifest.Place{}, "the files lack ACLs that give access to the scope, and may be another team's "+
			"(%s): declare or --exclude them, or prune them with a scope that begins with acl:", firstFew(guests))
	}
	pruned = p.keepWidening(pruned, after, func(r security.Rule, rest []security.Rule) bool {
		return p.state.Policy.AllowsByDefault && security.IsFirst(r, rest)
	})
	pruned = p.keepWidening(pruned, after, overridesAllow)
	p.reportKept(declared, after)
	rest := slices.Collect(maps.Keys(after))
	for _, r := range pruned {
		c := Change{Action: Delete, Kind: ACL, Name: ruleName(r), Phase: DeleteDenyACLs, Step: r}
		if allows(r) {
			c.Phase = DeleteAllowACLs
		}
		c.Loss = p.opening(r, rest)
		p.add(c)
	}
}

// reportKept counts the ACLs of a KafkaUser as drift if they stay although the scope covers them.
func (p *planner) reportKept(declared, after map[security.Rule]bool) {
	kept := map[string]int{}
	for r := range after {
		if !declared[r] && p.Prune.coversRule(r) {
			kept[userOf(r)]++
		}
	}
	for _, u := range p.files.Users {
		if u.Strimzi && kept[u.Name] > 0 {
			p.differ(u.Place, "user %s keeps %s that its KafkaUser lacks", u.Name, text.Plural(kept[u.Name], "ACL"))
		}
	}
}

// owns gives a rule whose user or resource is in the scope to one team: a grant to the team of its
// user or group, and a denial or a rule for everyone to the team of its resource. groups has the
// principals of the groups that the files name.
func (p *planner) owns(r security.Rule, groups map[string]bool) bool {
	switch user := userOf(r); {
	case p.Prune.explicit().coversRule(r):
		return true
	case allows(r) && r.IsForGroup():
		return groups[r.Principal] || p.Prune.coversOfUser(ACL, user, strings.TrimPrefix(user, message.GroupPrefix))
	case allows(r) && user != "*":
		return p.users[user] || p.Prune.coversOfUser(ACL, user)
	}
	return p.Prune.coversResource(r)
}

// coversResource reports whether all that a rule applies to is in the scope.
func (s Scope) coversResource(r security.Rule) bool {
	kind := map[kmsg.ACLResourceType]Kind{kmsg.ACLResourceTypeTopic: Topic, kmsg.ACLResourceTypeGroup: Group}
	return slices.ContainsFunc(s.included, func(p pattern) bool {
		switch {
		case !p.isImplied && p.kind != ACL && p.kind != kind[r.ResourceType]:
			return false
		case p.isPrefix:
			return p.name == "" || (r.ResourceType != kmsg.ACLResourceTypeCluster && strings.HasPrefix(r.Name, p.name))
		}
		return r.Name == p.name && r.Pattern == kmsg.ACLResourcePatternTypeLiteral
	}) && !matches(s.excluded, kind[r.ResourceType], r.Name)
}

// keepWidening moves the rules that guard something outside the scope from pruned back to after.
func (p *planner) keepWidening(pruned []security.Rule, after map[security.Rule]bool,
	guards func(r security.Rule, rest []security.Rule) bool) []security.Rule {
	rest := slices.Collect(maps.Keys(after))
	return slices.DeleteFunc(pruned, func(r security.Rule) bool {
		if p.Prune.coversResource(r) || !guards(r, rest) {
			return false
		}
		p.keep(ACL, ruleName(r), "that would widen access outside the scope; 'troupe acl remove' deletes it")
		after[r] = true
		return true
	})
}

// overridesAllow reports whether a rule may deny something that another one allows.
func overridesAllow(r security.Rule, rest []security.Rule) bool {
	return !allows(r) && slices.ContainsFunc(rest, func(a security.Rule) bool {
		isOneUser := func(r security.Rule) bool { return strings.HasPrefix(r.Principal, "User:") && userOf(r) != "*" }
		return allows(a) && a.ResourceType == r.ResourceType && (a.AppliesTo(r.Name) || r.AppliesTo(a.Name)) &&
			(a.Principal == r.Principal || !isOneUser(a) || !isOneUser(r))
	})
}

// opening returns a sentence if a resource can be open to everyone without a rule.
func (p *planner) opening(r security.Rule, rest []security.Rule) string {
	const opens = "The resource is left without an ACL, which opens it to everyone"
	switch policy := p.state.Policy; {
	case !policy.AllowsByDefault && !policy.HidesDefault, !security.IsFirst(r, rest):
		return ""
	case policy.HidesDefault:
		return opens + " if allow.everyone.if.no.acl.found is true, whose value the cluster hides."
	}
	return opens + " (allow.everyone.if.no.acl.found=true)."
}
