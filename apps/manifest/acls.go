package manifest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const clusterName = "kafka-cluster"

var (
	// resourceKeys name the resource of an ACL, in the order of Kafka's types from "topic" on.
	resourceKeys = []string{"topic", "group", "cluster", "transactionalId", "delegationToken", "userResource"}
	aclKeys      = append([]string{"user", "principal", "allow", "deny", "prefix", "host"}, resourceKeys...)
)

func resourceType(key string) kmsg.ACLResourceType {
	return kmsg.ACLResourceTypeTopic + kmsg.ACLResourceType(slices.Index(resourceKeys, key))
}

func operationsOf(v value) (all []kmsg.ACLOperation) {
	for _, word := range v.words(append(security.OperationWords(-1), "all")...) {
		operation, _ := kmsg.ParseACLOperation(word)
		all = append(all, operation)
	}
	if len(all) == 0 && strings.HasPrefix(v.raw(), ",") {
		v.fail("%s is empty", v.label())
	}
	return all
}

func (r *reader) acl(v value) {
	o := v.object(aclKeys...)
	who, permission, names := o.oneOf("user", "principal"), o.oneOf("allow", "deny"), o.oneOf(resourceKeys...)
	t := security.Target{Principal: who.name(), Operations: operationsOf(permission), Kind: resourceType(names.key),
		Prefix: o.get("prefix").isTrue(), Host: o.get("host").name()}
	if who.key == "user" {
		t.Principal = "User:" + userName(who)
		if protocol.LooksLikeGroup(who.name()) && !who.isExact() {
			who.fail("%s would be the name of a user: write principal instead of user for a group, or User:%[1]s",
				who.name())
		}
	} else if t.Principal != "" && !strings.Contains(t.Principal, ":") {
		who.fail("a principal has a type, as in Group:ops: for a user, write user instead of principal")
	}
	for _, name := range names.filled() {
		t.Name = name.name()
		switch {
		case name.isExact():
		case names.key == "cluster":
			if t.Name != clusterName && !booleans[strings.ToLower(t.Name)] {
				name.fail("a cluster has no name: write 'cluster: true'")
			}
			t.Name = clusterName
		case names.key == "userResource" && t.Name != "*":
			t.Name = security.Principal(t.Name)
		}
		r.addACLs(o.place(), t, permission.key)
	}
}

// addACLs adds the rules that are new. A rule that can have no effect gets only a note, since
// the cluster may have it already. Otherwise a node of Troupe refuses it before the first change.
func (r *reader) addACLs(at Place, t security.Target, permission string) {
	kind, _ := kmsg.ParseACLPermissionType(cmp.Or(permission, "allow"))
	for _, rule := range t.Rules(kind) {
		if r.rules[rule] {
			continue
		}
		r.rules[rule] = true
		r.result.ACLs = append(r.result.ACLs, ACL{at, rule})
		if err := security.CheckEffect(rule); err != nil {
			r.notes.add(at, "this ACL has no effect: %v", err)
		}
	}
}
