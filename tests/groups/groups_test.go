//go:build integration

package groups

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const patience = 2 * time.Minute

// send returns the response to a request. It repeats one that gets none.
func send[R kmsg.Response](t *testing.T, to kmsg.Requestor, q kmsg.Request) (resp R) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	wait.Until(t, patience, "a response to "+kmsg.NameForKey(q.Key()), func() bool {
		got, err := to.Request(ctx, q)
		resp, _ = got.(R)
		return err == nil
	})
	return resp
}

func expect(t *testing.T, what string, code int16, want error) {
	t.Helper()
	if got := kerr.ErrorForCode(code); !errors.Is(got, want) {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// startOffsets returns the start offsets of the share group g in all its topics.
func startOffsets(t *testing.T, client *kgo.Client) (all []int64) {
	t.Helper()
	wait.Until(t, patience, "the start offsets", func() bool {
		q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}
		g := send[*kmsg.DescribeShareGroupOffsetsResponse](t, client, q).Groups[0]
		all = nil
		failed := g.ErrorCode != 0
		for _, topic := range g.Topics {
			for _, p := range topic.Partitions {
				all = append(all, p.StartOffset)
				failed = failed || p.ErrorCode != 0
			}
		}
		return !failed
	})
	return all
}

// setStartOffsets sets those of the first partitions of jobs, and returns the first error.
func setStartOffsets(t *testing.T, client *kgo.Client, offsets ...int64) int16 {
	t.Helper()
	topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: "jobs"}
	for i, offset := range offsets {
		topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: int32(i), StartOffset: offset})
	}
	resp := send[*kmsg.AlterShareGroupOffsetsResponse](t, client,
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{topic}})
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != 0 {
				return p.ErrorCode
			}
		}
	}
	return resp.ErrorCode
}

// TestShareOffsetsOnThreeNodes administers a share group whose partitions have three leaders.
func TestShareOffsetsOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}},
		"offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=3")
	client := c.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	context.AfterFunc(ctx, client.Close) // an idempotent producer ignores its context
	wait.Until(t, patience, "the topic", func() bool {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 3, 3, nil, "jobs")
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	for i := range int32(15) {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Partition: i % 3}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	wait.Until(t, patience, "a reset", func() bool { return setStartOffsets(t, client, 1, 2, 3) == 0 })
	if got := startOffsets(t, client); !slices.Equal(got, []int64{1, 2, 3}) {
		t.Fatalf("the start offsets are %v", got)
	}
	checkQueueState(t, client)

	deleteGroup := func() int16 {
		return send[*kmsg.DeleteGroupsResponse](t, client, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).Groups[0].ErrorCode
	}
	beat := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"jobs"}}
	expect(t, "joining", send[*kmsg.ShareGroupHeartbeatResponse](t, client, beat).ErrorCode, nil)
	expect(t, "a reset with a member", setStartOffsets(t, client, 0), kerr.NonEmptyGroup)
	expect(t, "a deletion with a member", deleteGroup(), kerr.NonEmptyGroup)
	beat.MemberEpoch = -1
	send[*kmsg.ShareGroupHeartbeatResponse](t, client, beat)

	wait.Until(t, patience, "the deletion", func() bool {
		code := deleteGroup()
		return code == 0 || code == kerr.GroupIDNotFound.Code
	})
	if got := startOffsets(t, client); len(got) > 0 {
		t.Fatalf("the deleted group has the start offsets %v", got)
	}
	wait.Until(t, patience, "a reset", func() bool { return setStartOffsets(t, client, 4) == 0 })
	if got := startOffsets(t, client); !slices.Equal(got, []int64{4, -1, -1}) {
		t.Fatalf("a new group of the same name has the start offsets %v", got)
	}
}

// checkQueueState checks Troupe's tagged field for partition 0, which has the offsets 1 to 4 left.
func checkQueueState(t *testing.T, client *kgo.Client) {
	q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}
	ask := func(query []byte) kmsg.DescribeShareGroupOffsetsResponseGroup {
		q.UnknownTags.Set(protocol.QueueTag, query)
		at := kadm.NewClient(client).FindGroupCoordinators(t.Context(), "g")["g"]
		resp, err := q.RequestWith(t.Context(), client.Broker(int(at.NodeID)))
		if err != nil {
			t.Fatal(err)
		}
		return resp.Groups[0]
	}
	var state protocol.QueueState
	wait.Until(t, patience, "two listed records", func() bool {
		g := ask(protocol.QueueQuery{MaxRecords: 2, From: 2, State: protocol.RecordReady}.Encode())
		if len(g.Topics) == 0 {
			return false
		}
		field, _ := protocol.Field(&g.Topics[0].Partitions[0].UnknownTags, protocol.QueueTag)
		return json.Unmarshal(field, &state) == nil && len(state.Records) == 2
	})
	if state.Lag != 4 || state.Ready != 4 || state.Records[0].Offset != 2 || state.Records[0].State != protocol.RecordReady {
		t.Errorf("the state is %+v", state)
	}
	expect(t, "an unknown state", ask([]byte(`{"state":"other"}`)).ErrorCode, kerr.InvalidRequest)
}

// guarded returns a client of a broker that denies one operation on topics that begin with a
// prefix.
func guarded(t *testing.T, op kmsg.ACLOperation, prefix string) *kgo.Client {
	b := broker.New(t, t.TempDir(), "--set", "authorizer.class.name=acl", "--set", "allow.everyone.if.no.acl.found=true",
		"--set", "group.streams.initial.rebalance.delay.ms=0")
	b.Start()
	b.CreateTopic(t, "jobs", 2, nil)
	client := b.NewClient(t)
	rule := func(kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation, p kmsg.ACLPermissionType) kmsg.CreateACLsRequestCreation {
		pattern := kmsg.ACLResourcePatternTypePrefixed
		if kind == kmsg.ACLResourceTypeCluster {
			pattern = kmsg.ACLResourcePatternTypeLiteral
		}
		return kmsg.CreateACLsRequestCreation{ResourceType: kind, ResourceName: name, ResourcePatternType: pattern, Principal: "User:*", Host: "*",
			Operation: op, PermissionType: p}
	}
	q := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{
		rule(kmsg.ACLResourceTypeTopic, prefix, kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow),
		rule(kmsg.ACLResourceTypeTopic, prefix, op, kmsg.ACLPermissionTypeDeny),
		rule(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe, kmsg.ACLPermissionTypeAllow)}}
	for _, result := range send[*kmsg.CreateACLsResponse](t, client, q).Results {
		expect(t, "creating a rule", result.ErrorCode, nil)
	}
	return client
}

func TestNamingADeadLetterTopic(t *testing.T) {
	t.Parallel()
	client := guarded(t, kmsg.ACLOperationWrite, "dlq.secret")
	const name = "errors.deadletterqueue.topic.name"
	for _, c := range []struct {
		value string
		want  error
		cause string
	}{
		{"dlq.jobs", nil, ""},
		{"", nil, ""},
		{"dlq.secret", kerr.TopicAuthorizationFailed, "write"},
		{" dlq.secret ", kerr.TopicAuthorizationFailed, "write"},
		{"jobs", kerr.InvalidConfig, "must begin with 'dlq.'"},
		{"__consumer_offsets", kerr.InvalidConfig, "internal"},
		{"dlq.a b", kerr.InvalidConfig, "characters"},
	} {
		one := send[*kmsg.IncrementalAlterConfigsResponse](t, client, &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &c.value}}}}}).Resources[0]
		expect(t, "setting "+c.value, one.ErrorCode, c.want)
		if c.want != nil && !strings.Contains(*one.ErrorMessage, c.cause) {
			t.Errorf("%q is refused with %q", c.value, *one.ErrorMessage)
		}
		all := send[*kmsg.AlterConfigsResponse](t, client, &kmsg.AlterConfigsRequest{
			Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
				Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: name, Value: &c.value}}}}}).Resources[0]
		expect(t, "replacing by "+c.value, all.ErrorCode, c.want)
	}
}

// TestInternalTopicsAreCreatedWithTheClientsRights also checks that the status has each cause.
func TestInternalTopicsAreCreatedWithTheClientsRights(t *testing.T) {
	t.Parallel()
	client, none := guarded(t, kmsg.ACLOperationCreate, "secret"), []kmsg.TaskIDs{}
	one := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "0", SourceTopics: []string{"jobs"}, StateChangelogTopics: []kmsg.TopicInfo{
		{Topic: "allowed", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}, {Topic: "secret"}, {Topic: "wide", ReplicationFactor: 3}}}
	q := &kmsg.StreamsGroupHeartbeatRequest{Group: "g", MemberID: "m", ProcessID: new("p"), ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{one}}}
	kadm.NewClient(client).FindGroupCoordinators(t.Context(), "g") // it creates their topic
	// franz-go does not route this request.
	wait.Until(t, patience, "both causes", func() bool {
		resp := send[*kmsg.StreamsGroupHeartbeatResponse](t, client.SeedBrokers()[0], q)
		return len(resp.Status) == 1 &&
			strings.Contains(resp.Status[0].StatusDetail, "missing: secret, wide; Creation failed: secret (Topic authorization failed), wide (")
	})
	topics, err := kadm.NewClient(client).ListTopics(t.Context())
	if err != nil || !slices.Equal(topics.Names(), []string{"allowed", "jobs"}) || len(topics["allowed"].Partitions) != 2 {
		t.Errorf("the topics are %+v: %v", topics, err)
	}
}
