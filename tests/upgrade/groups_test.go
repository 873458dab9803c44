//go:build integration

package upgrade

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/issuer"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestNoOlderNodeIsLeftToApplyAGroupsDeny(t *testing.T) {
	tokens := issuer.New(t)
	c := &cluster{t: t, secured: true, Cluster: broker.NewCluster(t,
		[]broker.Place{place(t, sixth, ""), place(t, sixth, ""), place(t, sixth, "")},
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+tokens.Keys, "authorizer.class.name=acl", "super.users=User:admin",
		"offsets.topic.num.partitions=3", `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule `+
			`required username="admin" password="`+password+`";`)}
	c.succeeds(1, "topic create pay --partitions 3 --replication-factor 3")
	for partition := range int32(3) {
		must(t, c.client("admin", kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(),
			&kgo.Record{Topic: "pay", Partition: partition, Value: []byte("confidential")}).FirstErr())
	}
	c.succeeds(1, "acl allow * all topic *")
	c.succeeds(1, "acl allow * all group *")
	if out := c.troupe(1, "acl deny Group:guests read topic pay --principal"); !strings.Contains(out, "match nobody") {
		t.Errorf("no warning before the upgrade: %s", out)
	}
	shows := func(groups ...string) bool {
		q, err := http.NewRequest(http.MethodGet, "http://"+c.Node(1).HTTP+"/records?topic=pay", nil)
		must(t, err)
		q.Header.Set("Authorization", "Bearer "+tokens.Token("ann", groups...))
		r, err := http.DefaultClient.Do(q)
		must(t, err)
		defer r.Body.Close()
		page, err := io.ReadAll(r.Body)
		must(t, err)
		return strings.Contains(string(page), "confidential")
	}
	setLetters := func() int16 {
		member := c.NewClient(t, kgo.SASL(oauth.Auth{Token: tokens.Token("ann", "guests")}.AsMechanism()))
		defer member.Close()
		q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "jobs",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
				{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.jobs")}}}}}
		response, err := q.RequestWith(t.Context(), member.Broker(1))
		must(t, err)
		return response.Resources[0].ErrorCode
	}
	for node := int32(1); node <= 3; node++ {
		c.Node(node).Args = append(c.Node(node).Args, "--set=sasl.oauthbearer.groups.claim.name=groups")
		c.replace(node, current, "")
		wait.Until(t, patience, "a login without groups sees the records", func() bool { return shows() })
		if shows("guests") {
			t.Errorf("with %d upgraded nodes, a denied member sees the records", node)
		}
		if node < 3 {
			if code := setLetters(); code != 44 {
				t.Errorf("a member's dead-letter topic gets the error %d, want POLICY_VIOLATION", code)
			}
			if out := c.troupe(1, "acl list"); !strings.Contains(out, "an older release") {
				t.Errorf("no warning during the upgrade: %s", out)
			}
			response, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay", Principal: "Group:interns", Host: "*",
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationRead,
				PermissionType: kmsg.ACLPermissionTypeDeny}}}).RequestWith(t.Context(), c.client("admin").Broker(1))
			if must(t, err); response.Results[0].ErrorCode != 44 {
				t.Errorf("a new deny gets %+v, want POLICY_VIOLATION", response.Results[0])
			}
		}
	}
	c.awaitLevels(1, newest, newest, newest, newest)
	c.succeeds(1, "acl deny Group:interns read topic pay --principal")
	if code := setLetters(); code != 0 || !shows("staff") || shows("interns") {
		t.Errorf("after the upgrade, groups do not work (error %d)", code)
	}
}
