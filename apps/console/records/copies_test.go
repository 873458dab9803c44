//go:build integration

package records

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/origin"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func (s *site) expectHidden(topics string, want bool) {
	s.Helper()
	for topic := range strings.FieldsSeq(topics) {
		got := s.get(web.URL("records-export", "topic", topic))
		if !strings.Contains(got, `"offset"`) || strings.Contains(got, "private") == want {
			s.Errorf("%s: want hidden %t, got %.300s", topic, want, got)
		}
	}
}

func (s *site) expectReserved(topics string, want bool) {
	s.Helper()
	for topic := range strings.FieldsSeq(topics) {
		got := s.get(web.URL("produce", "topic", topic))
		if strings.Contains(got, "Only administrators") != want || strings.Contains(got, "new-value") == want {
			s.Errorf("%s: want reserved %t: %s", topic, want, find(`(?s)class="notice(.{0,300})`, got))
		}
	}
}

// fill creates topics with one record each.
func (s *site) fill(topics, key, value string, settings ...string) {
	for topic := range strings.FieldsSeq(topics) {
		s.cluster.CreateTopic(topic, 1, settings...)
		s.produce(s.kafka, topic, kgo.KeyStringRecord(key, value))
	}
}

func TestAMaskFollowsIntoTopicsThatAreCopies(t *testing.T) {
	t.Parallel()
	const value = `{"email":"private"}`
	s := newSite(t, embed.Set("offsets.topic.num.partitions", "1"))
	s.user.Masks = mask.Rules{{Topics: []string{"customers"}, Fields: []string{"email"}}}
	s.fill("customers salvaged crm-eu-rows-changelog old-rows-changelog old-topology our-api-changelog", "k", value)
	s.fill("restored", "k", value, "origin.topics=customers,again")
	s.fill("again", "k", value, "origin.topics=restored")
	s.must(origin.AddFiles(t.Context(), s.kafka, "salvaged", []string{"aside/customers/0-1-2.log"}))
	offsets := kadm.Offsets{}
	offsets.AddOffset("again", 0, 1, -1)
	s.must(s.admin.CommitAllOffsets(t.Context(), "crm-eu", offsets))
	_, err := s.admin.AlterTopicConfigsState(t.Context(), nil, "restored") // as Terraform replaces all
	s.must(err)
	s.create("parked", 1)
	s.produce(s.kafka, "parked", &kgo.Record{Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: "x-original-topic", Value: []byte("again")}}})
	s.expectHidden("restored again salvaged parked crm-eu-rows-changelog old-rows-changelog", true)
	s.expectHidden("our-api-changelog", false)
	if s.user.CheckTopicSetting("origin.topics") == nil {
		t.Error("a person with masks may remove origin.topics")
	}
}

func TestDeadLettersOfADeletedCopyStayMasked(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.user.Masks = mask.Rules{{Topics: []string{"customers"}, Fields: []string{"email"}}}
	s.create("public", 1)
	for from, want := range map[string]bool{"public": false, "deleted": true} {
		s.create("dlq."+from, 1)
		s.produce(s.kafka, "dlq."+from, &kgo.Record{Value: []byte(`{"email":"private"}`),
			Headers: []kgo.RecordHeader{{Key: "__dlq.errors.topic", Value: []byte(from)}}})
		s.expectHidden("dlq."+from, want)
	}
}

// No worker runs, so only what workers leave in the cluster can protect their topics.
func TestTopicsOfConnectAreReserved(t *testing.T) {
	t.Parallel()
	const (
		named    = "troupe-connect-status troupe-connect-offsets my_connect_statuses _connect.offset connect-cluster-status"
		ordinary = "order-status connection-status disconnect-status carbon-offsets connect-events"
		workers  = "etl-configs etl-offsets etl-status kc1 kc2 kc3"
		compact  = "cleanup.policy=compact"
	)
	s := newSite(t)
	s.fill(named+" feature-configs listed", "k", "private")
	s.fill(ordinary+" etl-configs etl-offsets etl-status app-configs", "task-1-2", "private", compact)
	s.fill("kc1", "connector-pg", `{"properties":{"password":"private"}}`, compact)
	s.fill("kc2", `["pg",{"server":"a"}]`, `{"key":"private"}`, compact)
	s.fill("kc3", "status-task-pg-0", `{"state":"FAILED","trace":"private","worker_id":"a:8083"}`, compact)
	s.expectHidden(named+" "+workers, false)

	s.user.Masks = mask.Rules{{Topics: []string{"payroll"}, Value: true}}
	s.expectHidden(named+" etl-offsets etl-status kc2 kc3", true)
	s.expectHidden(ordinary+" etl-configs kc1", false)
	s.expectReserved(named+" "+workers, false)

	s.user.Masks = nil
	s.user.IsRestricted = true
	s.expectHidden(named+" feature-configs app-configs "+workers, true)
	s.expectHidden(ordinary, false)
	s.expectReserved(named+" "+workers, true)
	s.expectReserved(ordinary+" feature-configs app-configs", false)

	s.user.ConnectTopics = []string{"listed"}
	for topics, want := range map[string]bool{workers + " listed": true, named + " feature-configs": false} {
		s.expectHidden(topics, want)
		s.expectReserved(topics, want)
	}
}
