package access

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// typed returns a text as people write it, often with a slip.
func typed(r *rand.Rand, usual ...string) string {
	text := pick(r, usual...)
	switch slip := pick(r, "*", ", b", ",b", " ", ".", ">", "/33", "|b", "\t", ":", "User:", "Group:"); r.IntN(8) {
	case 0:
		return text + slip
	case 1:
		return slip + text
	}
	return text
}

func typedRule(r *rand.Rand) message.ACL {
	a := message.ACL{
		ResourceType: kmsg.ACLResourceType(2 + r.IntN(6)),
		Pattern:      pick(r, literal, prefixed),
		Name:         typed(r, "*", "orders", "pay.", ".", "$KV.cfg.key", "User:ann", "Us"),
		Principal: pick(r, "User:", "User:", "Group:", "Group:", "user:", "Role:") +
			typed(r, "*", "ann", "root", "CN=a,O=b", "/ops", "Domain Users", ""),
		Host: typed(r, "*", "*", "*", "192.0.2.1", "192.0.2.9/24", "0.0.0.0/0", "0:0:0:0:0:0:0:1", "2001:db8::/32",
			"::ffff:192.0.2.0/120", "0.0.0.0", "224.0.0.1", "localhost", ""),
		Operation:  kmsg.ACLOperation(2 + r.IntN(14)),
		Permission: pick(r, allow, deny),
	}
	if a.ResourceType == kmsg.ACLResourceTypeCluster { // the controller refuses any other
		a.Name = message.ClusterResource
	}
	return a
}

// The model of what is possible uses nothing of effect.go.
var (
	possibleTopic = regexp.MustCompile(`^[\w$/:.-]+$`) // or a subject
	possibleLogin = regexp.MustCompile(`^[^\s*]([^*]*[^\s*])?$|^\*\.`)
)

func possibleClients(a *message.ACL, haveGroups bool) (all []Client) {
	addresses := []net.IP{net.ParseIP("192.0.2.1"), net.ParseIP("::1"), net.ParseIP("2001:db8::7"), net.ParseIP(a.Host)}
	if _, subnet, err := net.ParseCIDR(a.Host); err == nil {
		addresses = append(addresses, subnet.IP)
	}
	_, name, _ := strings.Cut(a.Principal, ":")
	for _, ip := range addresses {
		if ip == nil || ip.IsUnspecified() || ip.IsMulticast() {
			continue
		}
		c := Client{Principal: "User:somebody", Address: netip.MustParseAddr(ip.String())}
		all = append(all, c)
		if !possibleLogin.MatchString(name) && !strings.HasPrefix(name, "Group:") {
			continue
		}
		all = append(all, Client{Principal: "User:" + name, Address: c.Address})
		if haveGroups {
			c.Groups = NewGroups([]string{name})
			all = append(all, c)
		}
	}
	return all
}

func possibleActions(a *message.ACL) (all []Action) {
	for _, name := range []string{a.Name, a.Name + "x", "User:x"} {
		switch {
		case a.ResourceType == topic && (!possibleTopic.MatchString(name) || name == "." || name == ".."),
			a.ResourceType == kmsg.ACLResourceTypeUser && !strings.HasPrefix(name, "User:"):
			continue
		}
		for op := range kmsg.ACLOperation(16) {
			deletesTopics := a.ResourceType == kmsg.ACLResourceTypeCluster && op == kmsg.ACLOperationDelete
			if Operations(a.ResourceType)&(1<<op) != 0 || deletesTopics {
				all = append(all, Action{op, a.ResourceType, name})
			}
		}
	}
	return all
}

// changesADecision adds an allow to a closed cluster, or a deny to an open one.
func changesADecision(a *message.ACL, l Logins) bool {
	var before []message.ACL
	policy := &Policy{} // an allow for a super user takes effect when it leaves super.users
	if a.Permission == deny {
		policy = l.Policy
		before = []message.ACL{{ResourceType: a.ResourceType, Pattern: literal, Name: "*", Principal: "User:*",
			Host: "*", Operation: kmsg.ACLOperationAll, Permission: allow}}
	}
	without, with := imageOf(before...), imageOf(append(before, *a)...)
	for _, c := range possibleClients(a, l.HaveGroups) {
		for _, action := range possibleActions(a) {
			if policy.Decide(without, c, action).Allowed != policy.Decide(with, c, action).Allowed {
				return true
			}
		}
	}
	return false
}

func loginsOf(haveGroups bool) Logins {
	return Logins{HaveGroups: haveGroups, Policy: &Policy{superUsers: map[string]bool{"User:root": true}},
		HasUser: func(name string) bool { return name == "Doe, Jo" || name == "User:old" }}
}

func TestEachAcceptedRuleChangesADecisionForSomeClient(t *testing.T) {
	const seeds = 50_000
	accepted := 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		a, l := typedRule(r), loginsOf(r.IntN(4) > 0)
		if l.CheckACL(&a) != nil {
			continue
		}
		accepted++
		if !changesADecision(&a, l) {
			t.Fatalf("seed %d: %q is accepted, and changes no decision", seed, Text(&a))
		}
	}
	t.Logf("%d of %d rules are accepted", accepted, seeds)
	if accepted < seeds/50 {
		t.Errorf("only %d rules are accepted", accepted)
	}
}

// expectRefusal wants no error if remedy is empty.
func expectRefusal(t *testing.T, what string, err error, remedy string) {
	t.Helper()
	if (err == nil) != (remedy == "") || !strings.Contains(fmt.Sprint(err), remedy) {
		t.Errorf("%q gives %v, want %q", what, err, remedy)
	}
}

func TestARefusedACLGetsItsRemedy(t *testing.T) {
	check := func(remedies map[string]string, set func(a *message.ACL, text string)) {
		t.Helper()
		for text, remedy := range remedies {
			a := message.ACL{ResourceType: topic, Pattern: literal, Name: "a", Principal: "User:ann", Host: "*",
				Operation: kmsg.ACLOperationRead, Permission: deny}
			set(&a, text)
			expectRefusal(t, text, loginsOf(text != "Group:none").CheckACL(&a), remedy)
		}
	}
	check(map[string]string{"User:*": "", "User:CN=a,O=b": "", "User:CN=*.example.com": "", "User:Doe, Jo": "",
		"User:User:old": "", "User:Group:ops": "", "Group:Domain Users": "", "Group:cn=ops,dc=x": "",
		"user:ann": "User:NAME", "User:": "no name", "User:User:ann": "leave out User:", "User:a, b": "for each user",
		"User: ann": "blank", "User:pay*": "no wildcards", "User:root": "super.users", "Group:*": "no wildcards",
		"Group:a,b": "for each group", "Group:Group:a": "only once", "Group:none": "groups.claim.name",
	}, func(a *message.ACL, text string) { a.Principal = text })
	check(map[string]string{"*": "", "$KV.cfg.a=b": "", "google/type/date.proto": "",
		"a, b": "one for each", "a,b": "one for each", "a ": "one for each", "^a[0-9]$": "one for each",
		"pay.*": "'pay.' --prefix", "*.in": "all names", "..": "no topic",
	}, func(a *message.ACL, text string) { a.Name = text })
	check(map[string]string{"::1": "", "10.0.0.0/8": "", "0.0.0.0/0": "", "2001:db8::/32": "",
		"": "no IP address", "pc7": "no IP address", "10.0.0.*": "no IP address", "10.0.0.0/33": "no IP address",
		"10.0.0.1:9092": "no IP address", "0.0.0.0": "* for all",
	}, func(a *message.ACL, text string) { a.Host = text })
	check(map[string]string{"read": "", "all": "", "write": "no operation on a group"},
		func(a *message.ACL, text string) {
			a.ResourceType = kmsg.ACLResourceTypeGroup
			a.Name = "any name, *"
			a.Operation, _ = kmsg.ParseACLOperation(text)
		})
}

func TestARefusedQuotaOrUserGetsItsRemedy(t *testing.T) {
	l := loginsOf(true)
	for entity, remedy := range map[string]string{"user ann": "", "user User:old": "", "client-id Group:a, *": "",
		"ip 192.0.2.7": "", "ip 2001:db8::7": "", "user User:ann": "leave out User:", "user Group:ops": "each member",
		"user group:ops": "each member", "user *": "--entity-default", "user a,b": "for each user",
		"user pay*": "no wildcards", "ip 0.0.0.0": "the default", "ip 0:0:0:0:0:0:0:1": "known as ::1",
	} {
		kind, name, _ := strings.Cut(entity, " ")
		expectRefusal(t, entity, l.CheckQuota(message.QuotaEntity{{Type: kind, Name: &name}}), remedy)
	}
	for name, remedy := range map[string]string{"ann": "", "a, b": "", "User:bob": "leave out User:",
		"Group:ops": "identity provider", "*": "everybody"} {
		expectRefusal(t, name, protocol.CheckNewUser(name), remedy)
	}
}
