//go:build integration

package teams

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/tests/long"
)

var (
	modelTopics = []string{"pay.in", "pay.out", "shop.in"}
	modelGroups = []string{"pay", "ops", "ann"}
	modelUsers  = []string{"ann", "bob", "Group:pay"}
)

// model knows no groups: it has a copy of a group's rule for each member.
type model map[string][]security.Rule

func expand(rules []security.Rule, groupsOf map[string][]string) model {
	m := model{}
	for _, user := range modelUsers {
		for _, r := range rules {
			kind, name, _ := strings.Cut(r.Principal, ":")
			if (kind == "User" && (name == user || name == "*")) ||
				(kind == "Group" && slices.Contains(groupsOf[user], name)) {
				m[user] = append(m[user], r)
			}
		}
	}
	return m
}

func (m model) allows(user string, op kmsg.ACLOperation, topic string) (isAllowed bool) {
	for _, r := range m[user] {
		isPrefix := r.Pattern == kmsg.ACLResourcePatternTypePrefixed
		isNamed := r.Operation == op || r.Operation == kmsg.ACLOperationAll
		switch {
		case r.Name != topic && r.Name != "*" && !(isPrefix && strings.HasPrefix(topic, r.Name)):
		case r.Permission == kmsg.ACLPermissionTypeAllow:
			isAllowed = isAllowed || isNamed || op == kmsg.ACLOperationDescribe
		case isNamed:
			return false
		}
	}
	return isAllowed
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func randomRule(r *rand.Rand) security.Rule {
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	rule := security.Rule{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Host: "*", Name: pick(r, append(modelTopics, "*", "pay.", "s")...),
		Permission: pick(r, allow, allow, allow, deny),
		Operation: pick(r, kmsg.ACLOperationAll, kmsg.ACLOperationRead, kmsg.ACLOperationWrite,
			kmsg.ACLOperationDescribe),
		Principal: pick(r, "User:*", "User:"+pick(r, modelUsers...), "Group:"+pick(r, modelGroups...),
			"Group:"+pick(r, modelGroups...))}
	if rule.Name == "pay." || rule.Name == "s" {
		rule.Pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	return rule
}

// TestEveryProtocolDecidesAsIfEachMemberHadTheRule is T1 and T6.
func TestEveryProtocolDecidesAsIfEachMemberHadTheRule(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics(modelTopics...)
	for _, topic := range modelTopics {
		if !n.registers(n.Token("root"), topic, "key") {
			t.Fatal("root cannot register a schema")
		}
	}
	proxy := launch(t, "proxy", "-b", n.Addr, "--listen", "127.0.0.1:0")
	outcomes := map[bool]int{}
	for seed := range long.Rounds[uint64](t, 40, 8) {
		r := rand.New(rand.NewPCG(seed, 0))
		var rules []security.Rule
		for range 3 + r.IntN(8) {
			rules = append(rules, randomRule(r))
		}
		groupsOf := map[string][]string{}
		for _, user := range modelUsers {
			groupsOf[user] = slices.DeleteFunc(slices.Clone(modelGroups), func(string) bool { return r.IntN(2) == 0 })
		}
		_, err := security.RemoveRules(t.Context(), n.root, security.AnyRule())
		must(t, errors.Join(err, security.CreateRules(t.Context(), n.root, rules)))
		m := expand(rules, groupsOf)
		for _, user := range modelUsers {
			for _, topic := range modelTopics {
				for _, d := range n.decisions(proxy, user, groupsOf[user], topic) {
					lacks := func(op kmsg.ACLOperation) bool { return !m.allows(user, op, topic) }
					want := !slices.ContainsFunc(d.needs, lacks)
					outcomes[want]++
					if d.isAllowed != want {
						t.Fatalf("seed %d: %s of %s by %s in %v is allowed: %v; rules: %v", seed, d.what, topic, user,
							groupsOf[user], d.isAllowed, rules)
					}
				}
			}
		}
	}
	t.Log(outcomes)
	if min(outcomes[true], outcomes[false]) < 100 {
		t.Errorf("the decisions are too alike: %v", outcomes)
	}
}

type decision struct {
	what      string
	needs     []kmsg.ACLOperation
	isAllowed bool
}

// isAllowed fails the test unless a response is a success or a denial.
func (n *node) isAllowed(status int, body string) bool {
	if status != http.StatusOK && status != http.StatusForbidden {
		n.t.Fatalf("status %d: %s", status, body)
	}
	return status == http.StatusOK
}

// registers adds a subject of the topic. A schema that exists would need no right to write.
func (n *node) registers(token, topic, record string) bool {
	return n.isAllowed(send(n.t, token, n.registry+"/subjects/"+topic+"-"+record+"/versions", "application/json",
		`{"schema":"\"string\""}`))
}

// decisions tries each protocol. Clients look a topic up before they use it, so they need DESCRIBE.
func (n *node) decisions(proxy, user string, groups []string, topic string) []decision {
	t, token := n.t, n.Token(user, groups...)
	ops := func(all ...kmsg.ACLOperation) []kmsg.ACLOperation { return all }
	const see, read, write = kmsg.ACLOperationDescribe, kmsg.ACLOperationRead, kmsg.ACLOperationWrite
	client := n.NewClient(t, byToken(token), kgo.DisableIdempotentWrite())
	defer client.Close()
	err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(`"content"`)}).FirstErr()
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatal(err)
	}
	target := security.Target{Principal: "User:" + user, MemberOf: groups, Kind: kmsg.ACLResourceTypeTopic, Name: topic,
		Operations: ops(write)}
	answers, _, testErr := security.Test(t.Context(), n.root, target)
	must(t, testErr)
	get := func(address string) (int, string) { return send(t, token, address, "", "") }
	_, list := get("http://" + n.HTTP + "/topics")
	_, records := get("http://" + n.HTTP + "/records?topic=" + topic)
	return []decision{
		{"Produce", ops(see, write), err == nil},
		{"Fetch", ops(read), n.mayRead(token, topic)},
		{"acl test", ops(write), answers[0].Allowed},
		{"a subject", ops(see), n.isAllowed(get(n.registry + "/subjects/" + topic + "-key/versions"))},
		{"a new schema", ops(write), n.registers(token, topic, fmt.Sprint("r", rand.Uint64()))},
		{"the proxy's produce", ops(see, write), n.isAllowed(send(t, token, proxy+"/topics/"+topic,
			"application/vnd.kafka.json.v2+json", `{"records":[{"value":"content"}]}`))},
		{"the proxy's fetch", ops(see, read),
			n.isAllowed(get(fmt.Sprintf("%s/topics/%s/partitions/0/records?offset=0", proxy, topic)))},
		{"the console's list", ops(see), strings.Contains(list, topic)},
		{"the console's records", ops(see, read), strings.Contains(records, "content&")},
	}
}
