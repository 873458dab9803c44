//go:build integration

package rights

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/issuer"
)

var (
	target = flag.String("broker", "", "HOST:PORT of a running broker; empty: start one of this checkout")
	save   = flag.Bool("record", false, "write the responses to testdata/kafka.txt instead of comparing them")
)

const (
	adminHost  = "127.0.0.1"
	clientHost = "127.0.0.2"
	recorded   = "testdata/kafka.txt"
)

// TestEveryRequestNeedsItsRights compares the responses to every request with those of Kafka.
func TestEveryRequestNeedsItsRights(t *testing.T) {
	address := *target
	if address == "" {
		address = broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true", "offsets.topic.num.partitions": "3",
			"transaction.state.log.num.partitions": "3", "log.level": "error"})
	}
	(&run{t: t, admin: dial(t, address, adminHost), address: address}).compare()
}

// TestAGroupsRuleAppliesToItsMember gives the same rights to a group. The tokens name the user of
// the recording.
func TestAGroupsRuleAppliesToItsMember(t *testing.T) {
	if *target != "" {
		t.Skip("only Troupe reads groups")
	}
	t.Parallel()
	tokens := issuer.New(t)
	address := broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "log.level": "error",
		"allow.everyone.if.no.acl.found": "true", "offsets.topic.num.partitions": "3",
		"transaction.state.log.num.partitions": "3", "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": tokens.Keys,
		"sasl.oauthbearer.groups.claim.name": "groups"})
	r := &run{t: t, admin: dial(t, address, adminHost), address: address, token: tokens.Token("ANONYMOUS", "a", "team")}
	r.admin.logIn(tokens.Token("ANONYMOUS"))
	r.compare()
}

func (r *run) compare() {
	t := r.t
	r.prepare()
	r.checkComplete()
	var lines []string
	for i := range cases {
		lines = append(lines, r.runCase(i)...)
	}
	if *save {
		if err := os.WriteFile(recorded, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	file, err := os.ReadFile(recorded)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(file)), "\n")
	if len(lines) != len(want) {
		t.Errorf("there are %d responses, and %d in %s: record it again on Apache Kafka", len(lines), len(want), recorded)
	}
	for i := range min(len(lines), len(want)) {
		if lines[i] != want[i] {
			t.Errorf("\n got %s\nwant %s", lines[i], want[i])
		}
	}
}

// retriable matches the errors for a topic that is being created, and for a coordinator that reads
// its log.
var retriable = regexp.MustCompile(`ErrorCode=(3|5|14)\b`)

// run is a run of all cases against one broker.
type run struct {
	t       *testing.T
	admin   *connection
	address string
	// token is the client's, whose rights are then those of Group:team; empty: it does not log in.
	token string
}

// prepare gives all rights to the administrator, and creates the topics of the coordinators.
func (r *run) prepare() {
	r.t.Helper()
	var rules []kmsg.CreateACLsRequestCreation
	for _, on := range []right{{cluster, kmsg.ACLOperationAll, "kafka-cluster"}, {topic, kmsg.ACLOperationAll, "*"}, {group, kmsg.ACLOperationAll, "*"}, {txn, kmsg.ACLOperationAll, "*"}} {
		rules = append(rules, on.rule(adminHost))
	}
	r.createACLs(rules)
	for kind := range int8(2) {
		for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
			q := kmsg.NewPtrFindCoordinatorRequest()
			q.CoordinatorType = kind
			q.CoordinatorKeys = []string{"a"}
			resp := r.admin.request(q, 4).(*kmsg.FindCoordinatorResponse)
			if resp.Coordinators[0].ErrorCode == 0 {
				break
			}
			if time.Now().After(end) {
				r.t.Fatalf("there is no coordinator: error %d", resp.Coordinators[0].ErrorCode)
			}
		}
	}
}

// checkComplete fails if the broker serves a request that no case has.
func (r *run) checkComplete() {
	served := r.admin.request(kmsg.NewPtrApiVersionsRequest(), 0).(*kmsg.ApiVersionsResponse)
	for _, api := range served.ApiKeys {
		tested := slices.ContainsFunc(cases, func(c testCase) bool { return c.request(names{}).Key() == api.ApiKey })
		if !tested && !slices.Contains(withoutRights, kmsg.Key(api.ApiKey)) && *target == "" {
			r.t.Errorf("%s is served, but no case has it", kmsg.NameForKey(api.ApiKey))
		}
	}
}

// runCase runs a case with all rights, without each one of them, and with none. It returns a line
// for each response.
func (r *run) runCase(i int) (lines []string) {
	c := &cases[i]
	each := func(label string, rights []right) {
		n := names{topic: fmt.Sprintf("t%d.%d", i, len(lines)), missing: fmt.Sprintf("m%d.%d", i, len(lines)), group: fmt.Sprintf("g%d.%d", i, len(lines)), txn: fmt.Sprintf("x%d.%d", i, len(lines))}
		n.id = r.createTopic(n.topic)
		q := c.request(n)
		client := dial(r.t, r.address, clientHost)
		defer client.conn.Close()
		var rules []kmsg.CreateACLsRequestCreation
		for _, on := range rights {
			on.name = n.resolve(on.name)
			rule := on.rule(clientHost)
			if r.token != "" {
				rule.Principal = "Group:team"
			}
			rules = append(rules, rule)
		}
		if r.token != "" {
			client.logIn(r.token)
		}
		r.createACLs(rules)
		text := n.hide(describe(client.request(q, c.version)))
		for end := time.Now().Add(patience); slices.Contains(retried, c.about) && retriable.MatchString(text) && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			text = n.hide(describe(client.request(q, c.version)))
		}
		r.deleteACLs()
		lines = append(lines, fmt.Sprintf("%s v%d%s, %s: %s", kmsg.NameForKey(q.Key()), c.version, c.about, label, text))
	}
	each("no rights", nil)
	for j := range c.rights {
		if len(c.rights) > 1 {
			each("all but "+c.rights[j].String(), slices.Delete(slices.Clone(c.rights), j, j+1))
		}
	}
	if len(c.rights) > 0 {
		var all []string
		for _, on := range c.rights {
			all = append(all, on.String())
		}
		each(strings.Join(all, ", "), c.rights)
	}
	return lines
}

func (r *run) createTopic(name string) [16]byte {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis = 10_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	t.NumPartitions = 1
	t.ReplicationFactor = 1
	q.Topics = append(q.Topics, t)
	resp := r.admin.request(q, 7).(*kmsg.CreateTopicsResponse)
	if resp.Topics[0].ErrorCode != 0 {
		r.t.Fatalf("create %s: error %d", name, resp.Topics[0].ErrorCode)
	}
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Millisecond) {
		about := kmsg.NewPtrMetadataRequest()
		about.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
		got := r.admin.request(about, 12).(*kmsg.MetadataResponse).Topics[0]
		if got.ErrorCode == 0 && len(got.Partitions) == 1 && got.Partitions[0].Leader >= 0 {
			return resp.Topics[0].TopicID
		}
	}
	r.t.Fatalf("%s has no leader", name)
	return [16]byte{}
}

// createACLs creates rules and waits until the broker applies them.
func (r *run) createACLs(rules []kmsg.CreateACLsRequestCreation) {
	if len(rules) == 0 {
		return
	}
	before := r.countACLs()
	q := kmsg.NewPtrCreateACLsRequest()
	q.Creations = rules
	for i, result := range r.admin.request(q, 3).(*kmsg.CreateACLsResponse).Results {
		if result.ErrorCode != 0 {
			r.t.Fatalf("create ACL %+v: error %d", rules[i], result.ErrorCode)
		}
	}
	r.awaitACLs(before + len(rules))
}

// deleteACLs deletes the client's rules.
func (r *run) deleteACLs() {
	q, f := kmsg.NewPtrDeleteACLsRequest(), kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType = kmsg.ACLResourceTypeAny
	f.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	f.Host = kmsg.StringPtr(clientHost)
	f.Operation = kmsg.ACLOperationAny
	f.PermissionType = kmsg.ACLPermissionTypeAny
	q.Filters = append(q.Filters, f)
	if got := r.admin.request(q, 3).(*kmsg.DeleteACLsResponse).Results[0]; got.ErrorCode != 0 {
		r.t.Fatalf("delete ACLs: error %d", got.ErrorCode)
	}
	r.awaitACLs(adminRules)
}

// adminRules is the number of rules of the administrator.
const adminRules = 4

func (r *run) awaitACLs(count int) {
	for end := time.Now().Add(patience); r.countACLs() != count; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatalf("there are %d ACLs, want %d", r.countACLs(), count)
		}
	}
}

func (r *run) countACLs() (n int) {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType = kmsg.ACLResourceTypeAny
	q.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	q.Operation = kmsg.ACLOperationAny
	q.PermissionType = kmsg.ACLPermissionTypeAny
	for _, resource := range r.admin.request(q, 3).(*kmsg.DescribeACLsResponse).Resources {
		n += len(resource.ACLs)
	}
	return n
}
