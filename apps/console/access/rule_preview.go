package access

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
)

// previewRules shows rules that are to be added or removed, after the warnings for that.
func previewRules(r *web.Request, changed []security.Rule, adds bool) (blocks []web.Block, err error) {
	policy := loadPolicy(r)
	var lost []string
	var locksOut bool
	shareResource := func(a, b security.Rule) bool { return resourceText(a) == resourceText(b) }
	for _, rule := range slices.CompactFunc(slices.Clone(changed), shareResource) {
		t := security.Target{Principal: r.User.KafkaPrincipal, Kind: rule.ResourceType, Name: rule.Name, Host: rule.Host}
		before, err := security.ListRules(r.Context(), r.User.Kafka, t.Applicable())
		if errors.Is(err, kerr.SecurityDisabled) {
			return nil, web.Errorf(http.StatusNotImplemented, "Access control is off, so the cluster neither enforces nor accepts ACLs. "+
				"Start the nodes with authorizer.class.name=acl and super.users.")
		}
		if err != nil {
			return nil, err
		}
		after := slices.DeleteFunc(slices.Clone(before), func(a security.Rule) bool { return slices.Contains(changed, a) })
		if warning := policy.ClosingWarning([]security.Rule{rule}, before); adds && warning != "" {
			blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "This closes an open resource", Text: warning})
		}
		if adds {
			after = append(after, changed...)
		}
		if operations := lostOperations(policy, t, before, after); len(operations) > 0 {
			lost = append(lost, strings.Join(operations, ", ")+" on "+resourceText(rule))
			locksOut = locksOut || t.Kind == kmsg.ACLResourceTypeCluster && slices.Contains(operations, "alter")
		}
	}
	if sentence := "You lose " + strings.Join(lost, "; ") + "."; locksOut {
		blocks = append(blocks, web.Notice{Tone: web.Bad, Title: "This locks you out",
			Text: sentence + " Only another administrator can undo it."})
	} else if len(lost) > 0 {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "This removes some of your own permissions", Text: sentence})
	}
	if adds && changed[0].Principal == "User:*" {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "This is for everybody",
			Text: "The user * matches all users, including future users and anonymous clients."})
	}
	if warning := security.GroupWarning(r.Context(), r.User.Kafka, changed); adds && warning != "" {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "The group can be missed", Text: warning})
	}
	if policy.AllowsByDefault {
		blocks = append(blocks, openByDefault())
	}
	return append(blocks, rulesTable(r, changed, false)), nil
}

// lostOperations returns what the target's user may do with its resource only before a change.
func lostOperations(policy security.Policy, t security.Target, before, after []security.Rule) (lost []string) {
	for _, word := range security.OperationsOn(t.Kind) {
		op, _ := kmsg.ParseACLOperation(word) // it is one
		t.Operations = append(t.Operations, op)
	}
	old, oldErr := policy.Decide(before, t)
	next, nextErr := policy.Decide(after, t)
	if oldErr != nil || nextErr != nil {
		return nil
	}
	for i, a := range old {
		if a.Allowed && !next[i].Allowed {
			lost = append(lost, a.Operation)
		}
	}
	return lost
}
