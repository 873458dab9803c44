package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
)

func allows(r security.Rule) bool { return r.Permission == kmsg.ACLPermissionTypeAllow }

func userOf(r security.Rule) string { return strings.TrimPrefix(r.Principal, "User:") }

func ruleName(r security.Rule) string {
	w := security.WordsOf(r)
	name := fmt.Sprintf("%s %s %s %s", w.Permission, w.User, w.Operation, w.Resource)
	if r.ResourceType != kmsg.ACLResourceTypeCluster {
		name += " " + w.Name
	}
	if r.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		name += " (prefix)"
	}
	if r.Host != "*" {
		name += " from " + r.Host
	}
	return name
}

// administrators returns the principals that rules allow to change ACLs and users.
func administrators(rules []security.Rule) map[string]bool {
	all := map[string]bool{}
	for _, r := range rules {
		alters := r.Operation == kmsg.ACLOperationAlter || r.Operation == kmsg.ACLOperationAll
		if r.ResourceType == kmsg.ACLResourceTypeCluster && allows(r) && alters {
			all[r.Principal] = true
		}
	}
	return all
}

// callers returns the caller, or all who can be the caller without being a super user.
func (p *planner) callers() map[string]bool {
	if p.state.Caller != "" {
		return map[string]bool{p.state.Caller: true}
	}
	return administrators(p.state.Rules)
}

func (p *planner) planACLs() {
	after, declared := map[security.Rule]bool{}, map[security.Rule]bool{}
	for _, r := range p.state.Rules {
		after[r] = true
	}
	for _, a := range p.files.ACLs {
		declared[a.Rule] = true
	}
	first, before := administrators(slices.Collect(maps.Keys(declared))), len(p.Changes)
	for _, a := range p.files.ACLs {
		c := Change{Action: Create, Kind: ACL, Phase: AddAllowACLs, Place: a.Place, Step: a.Rule}
		switch {
		case after[a.Rule]:
			continue
		case !allows(a.Rule):
			c.Phase = AddDenyACLs
		case first[a.Rule.Principal] && a.Rule.ResourceType == kmsg.ACLResourceTypeCluster:
			c.Phase = AddOwnACLs
		}
		after[a.Rule] = true
		c.Name = ruleName(a.Rule)
		p.add(c)
	}
	p.warnOfClosing(p.Changes[before:])
	p.pruneACLs(declared, after)
	if len(p.Changes) > before {
		p.checkLockout(slices.Collect(maps.Keys(after)))
	}
}

// warnOfClosing names the first ACL that closes an open resource.
func (p *planner) warnOfClosing(added []*Change) {
	for i := 0; i < len(added) && p.state.Policy.AllowsByDefault; i++ {
		rules := []security.Rule{added[i].Step.(security.Rule)}
		if warning := p.state.Policy.ClosingWarning(rules, p.state.Rules); warning != "" {
			p.Warn(added[i].Place, "%s", warning)
			return
		}
	}
}

// checkLockout refuses rules with which the caller could not finish or repeat the run.
func (p *planner) checkLockout(rules []security.Rule) {
	could, errBefore := p.state.Policy.Decider(p.state.Rules)
	can, errAfter := p.state.Policy.Decider(rules)
	if err := cmp.Or(errBefore, errAfter); err != nil {
		p.Refuse(manifest.Place{}, "the ACLs cannot be checked: %v", err)
		return
	}
	const cluster, topic = kmsg.ACLResourceTypeCluster, kmsg.ACLResourceTypeTopic
	needs := []security.Action{{Operation: kmsg.ACLOperationAlter, Type: cluster, Name: message.ClusterResource},
		{Operation: kmsg.ACLOperationDescribe, Type: cluster, Name: message.ClusterResource}}
	isUnadministered := len(administrators(rules)) == 0 && len(p.state.Policy.SuperUsers) == 0
	if could("", needs[0]) && !can("", needs[0]) && isUnadministered && !p.state.Policy.HidesSuperUsers {
		p.Refuse(p.placeOfRule(needs[0]), "these ACLs would lock out everybody: allow somebody to alter the cluster")
		return
	}
	for _, name := range keys(p.topics, p.deleted) {
		operation := kmsg.ACLOperationDescribeConfigs
		if p.deleted[name] {
			operation = kmsg.ACLOperationDelete
		}
		if p.state.Caller != "" { // another administrator may be meant to lose a topic
			needs = append(needs, security.Action{Operation: operation, Type: topic, Name: name},
				security.Action{Operation: kmsg.ACLOperationDescribe, Type: topic, Name: name})
		}
	}
	for _, caller := range keys(p.callers()) {
		i := slices.IndexFunc(needs, func(a security.Action) bool { return could(caller, a) && !can(caller, a) })
		if i >= 0 {
			p.Refuse(p.placeOfRule(needs[i]), "these ACLs would lock out %s, who needs %s on %s to repeat this "+
				"command: allow that in the files, or run it as a super user", caller, needs[i].Operation, needs[i].Name)
		}
	}
}

// placeOfRule returns that of a rule on the resource of an action, by preference one that denies.
func (p *planner) placeOfRule(a security.Action) (at manifest.Place) {
	for _, acl := range p.files.ACLs {
		if acl.Rule.ResourceType == a.Type && acl.Rule.AppliesTo(a.Name) && (at.File == "" || !allows(acl.Rule)) {
			at = acl.Place
		}
	}
	return at
}
