package security

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// probedTopicsMax limits the topics on which a client looks for a right that it lacks.
const probedTopicsMax = 20

// FindPolicy returns as much of the policy as the client can find out. rules are all of a cluster
// that has an authorizer.
func FindPolicy(ctx context.Context, client *kgo.Client, rules []Rule) Policy {
	p, err := LoadPolicy(ctx, client)
	if err != nil {
		p = Policy{HidesDefault: true, HidesSuperUsers: true}
	}
	if p.HidesDefault {
		hasNoSuperUser := !p.HidesSuperUsers && len(p.SuperUsers) == 0
		p = p.probe(ctx, client, rules, hasNoSuperUser || errors.Is(err, kerr.ClusterAuthorizationFailed))
	}
	return p.enforced()
}

// enforced returns the policy of a cluster that is known to have an authorizer.
func (p Policy) enforced() Policy {
	p.decider = NewPolicy(map[string]string{"authorizer.class.name": "acl",
		"super.users":                    strings.Join(p.SuperUsers, ";"),
		"allow.everyone.if.no.acl.found": strconv.FormatBool(p.AllowsByDefault)}).decider
	return p
}

// probe asks for a topic that has no rule and does not exist. A refusal proves that such resources
// are closed. Another answer proves them open only if the client is no super user, which any
// refusal shows.
func (p Policy) probe(ctx context.Context, client *kgo.Client, rules []Rule, isOrdinary bool) Policy {
	names := []string{"troupe-probe-" + rand.Text()}
	for _, a := range rules {
		switch {
		case a.ResourceType != kmsg.ACLResourceTypeTopic:
		case a.AppliesTo(names[0]):
			return p
		case len(names) <= probedTopicsMax && !slices.Contains(names, a.Name):
			names = append(names, a.Name)
		}
	}
	q := &kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	r, err := q.RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return p
	}
	var code int16
	for _, t := range r.Topics {
		if t.Topic != nil && *t.Topic == names[0] {
			code = t.ErrorCode
		}
		lacksRight := t.AuthorizedOperations > 0 && t.AuthorizedOperations&(1<<kmsg.ACLOperationDelete) == 0
		isOrdinary = isOrdinary || lacksRight || t.ErrorCode == kerr.TopicAuthorizationFailed.Code
	}
	p.AllowsByDefault = isOrdinary && code == kerr.UnknownTopicOrPartition.Code
	p.HidesDefault = !p.AllowsByDefault && code != kerr.TopicAuthorizationFailed.Code
	return p
}

// IsFirst reports whether a new rule matches a resource that none of the existing rules does.
func IsFirst(rule Rule, existing []Rule) bool {
	isWildcard := func(a Rule) bool { return a.Pattern == kmsg.ACLResourcePatternTypeLiteral && a.Name == "*" }
	return !slices.ContainsFunc(existing, func(a Rule) bool {
		switch {
		case a.ResourceType != rule.ResourceType:
			return false
		case isWildcard(a) || isWildcard(rule):
			return isWildcard(a)
		}
		return a.AppliesTo(rule.Name) &&
			(a.Pattern == rule.Pattern || a.Pattern == kmsg.ACLResourcePatternTypePrefixed)
	})
}

// ClosingWarning returns a sentence if new rules for one pattern close resources that are open to
// everybody, or may be. Otherwise it is empty.
func (p Policy) ClosingWarning(added, existing []Rule) string {
	staysOpen := slices.ContainsFunc(added, func(a Rule) bool {
		return a.Principal == "User:*" && a.Host == "*" && a.Operation == kmsg.ACLOperationAll &&
			a.Permission == kmsg.ACLPermissionTypeAllow
	})
	if staysOpen || (!p.AllowsByDefault && !p.HidesDefault) || !IsFirst(added[0], existing) {
		return ""
	}
	w := WordsOf(added[0])
	what := fmt.Sprintf("The %s %s has no ACL, so it", w.Resource, w.Name)
	switch {
	case added[0].ResourceType == kmsg.ACLResourceTypeCluster:
		what = "The cluster has no ACL, so it"
	case added[0].Pattern == kmsg.ACLResourcePatternTypePrefixed:
		what = fmt.Sprintf("Every %s that begins with %s and has no ACL", w.Resource, w.Name)
	case w.Name == "*":
		what = fmt.Sprintf("Every %s that has no ACL", w.Resource)
	}
	why := " (allow.everyone.if.no.acl.found=true)"
	if p.HidesDefault {
		why = " if allow.everyone.if.no.acl.found is true, whose value the cluster hides"
	}
	return what + " is open to everyone" + why + ". This ACL closes it, and locks out every client that no ACL allows."
}

// WhereClosed returns rules for one pattern, narrowed to the patterns of the existing rules. So
// they close nothing that is open. A stored pattern that matches nothing is skipped.
func WhereClosed(added, existing []Rule) (narrowed []Rule) {
	if !IsFirst(added[0], existing) {
		return added
	}
	has := map[Rule]bool{}
	for _, old := range existing {
		for _, a := range added {
			a.Pattern = old.Pattern
			a.Name = old.Name
			if !has[a] && !IsFirst(old, added) && access.CheckResource(&a) == nil {
				has[a] = true
				narrowed = append(narrowed, a)
			}
		}
	}
	return narrowed
}
