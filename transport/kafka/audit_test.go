package kafka

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// audited gives a connection an audit log that writes to the harness's log.
func audited(h *harness) *audit.Log {
	log := audit.New(slog.New(slog.NewTextHandler(&h.logged, nil)))
	h.actor.(*connection).opts.Audit = log
	h.t.Cleanup(log.Flush)
	return log
}

// administrator returns the connection of a super user.
func administrator(t *testing.T) *harness {
	h := newHarness(t, cluster(map[string]int{"t": 1, groupTopic: 1}), guarded, func(o *Options) { o.principal = "User:root" })
	audited(h)
	return h
}

func expectLogged(t *testing.T, h *harness, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(h.logged.String(), want) {
			t.Errorf("%s is not in the log:\n%s", want, h.logged.String())
		}
	}
}

// TestChangesAreLoggedWithoutTheirClient checks every API that administers, with a client that
// disconnects before the change is confirmed.
func TestChangesAreLoggedWithoutTheirClient(t *testing.T) {
	administers := regexp.MustCompile(`Create|Delete|Alter|Elect|Update|Unregister|WriteTxnMarkers`)
	// A replica has no other directory to move to, and tokens need a secret. The offsets of share
	// groups have TestShareOffsetsAreChangedInSteps. A topology's description is a member's report.
	skipped := []kmsg.Key{kmsg.AlterReplicaLogDirs, kmsg.CreateDelegationToken, kmsg.AlterShareGroupOffsets,
		kmsg.DeleteShareGroupOffsets, kmsg.StreamsGroupTopologyDescriptionUpdate}
	partitions := []kmsg.OffsetDeleteRequestTopicPartition{{}}
	requests := []kmsg.Request{
		&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}},
		&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: idOf("t")}}},
		&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}},
		&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}}}},
		&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{}}},
		&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{}}},
		&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{}}},
		&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{}}},
		&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t"}}},
		&kmsg.DeleteGroupsRequest{Groups: []string{"g"}},
		&kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: partitions}}},
		&kmsg.ElectLeadersRequest{TimeoutMillis: 1000},
		&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{}}}}},
		&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{}}},
		&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{}}},
		&kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{}}},
		&kmsg.UnregisterBrokerRequest{},
	}
	for row := range servedVersions().all {
		name := kmsg.NameForKey(row.key)
		if !administers.MatchString(name) || slices.Contains(skipped, kmsg.Key(row.key)) {
			continue
		}
		i := slices.IndexFunc(requests, func(q kmsg.Request) bool { return q.Key() == row.key })
		if i < 0 {
			t.Fatalf("%s has no request in this test", name)
		}
		h := administrator(t)
		h.ask(requests[i], row.max, 1)
		h.tell(&Closed{})
		expectLogged(t, h, "msg=administration principal=User:root", "request="+name, "rule=super.users result=unknown")
	}
}

// TestChangesAreNamed checks that a line has what was changed, and no secret. A change that was
// refused or only validated has none.
func TestChangesAreNamed(t *testing.T) {
	h := administrator(t)
	h.reply = func(_ message.Address, ask any) any {
		if _, ok := ask.(*message.DeleteACLs); ok {
			return &message.ACLsDeleted{Results: []message.DeletedACLs{{ACLs: []message.ACL{rule(kmsg.ACLOperationRead, "pay").ACL}}}}
		}
		return &message.Results{Problems: []message.Problem{{}, {}, {Code: message.InvalidConfig}}}
	}
	set := func(kind kmsg.ConfigResourceType, of, name, value string) kmsg.IncrementalAlterConfigsRequestResource {
		configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}}
		return kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: of, Configs: configs}
	}
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		set(kmsg.ConfigResourceTypeTopic, "t", "retention.ms", "5"),
		set(kmsg.ConfigResourceTypeBroker, "1", "listener.name.a.ssl.key.password", "hunter22"),
		set(kmsg.ConfigResourceTypeTopic, "refused", "retention.ms", "x"),
	}}
	call(h, q, kmsg.NewPtrIncrementalAlterConfigsResponse(), 1)
	q.ValidateOnly = true
	call(h, q, kmsg.NewPtrIncrementalAlterConfigsResponse(), 1)
	call(h, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{}}}, kmsg.NewPtrDeleteACLsResponse(), 3)
	expectLogged(t, h, `resource=TOPIC:t change="set retention.ms=5" rule=super.users result=done`,
		`change="broker 1: set listener.name.a.ssl.key.password=[hidden]"`, `change="remove the rule allow User:* read topic prefix pay"`)
	if got := countLines(h, "administration"); got != 3 {
		t.Errorf("there are %d lines:\n%s", got, h.logged.String())
	}
}

// TestRefusedTokensAreLogged checks a client that disconnects at the first answer to its token, as
// most do.
func TestRefusedTokensAreLogged(t *testing.T) {
	h := newHarness(t, cluster(nil), func(o *Options) {
		o.SASL = &auth.Settings{Mechanisms: []auth.Mechanism{auth.OAuthBearer(auth.OAuth{SubClaim: "sub"})}}
	})
	audited(h)
	handshake(h, "OAUTHBEARER", 1)
	const expired = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbm5hIiwiZXhwIjoxfQ." // {"sub":"anna","exp":1}
	authenticate(h, "n,,\x01auth=Bearer "+expired+"\x01\x01")
	h.tell(&Closed{})
	expectLogged(t, h, `user=anna err="OAUTHBEARER: the token has expired`)
}
