//go:build integration

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/wait"
)

// groupRequests returns a request for each API of share groups and streams groups.
func groupRequests() []kmsg.Request {
	const share, streams, member = "other-workers", "application", "member"
	return []kmsg.Request{
		&kmsg.ShareGroupHeartbeatRequest{GroupID: share, MemberID: member, SubscribedTopicNames: []string{"jobs"}},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{share}},
		&kmsg.ShareFetchRequest{GroupID: new(share), MemberID: new(member)},
		&kmsg.ShareAcknowledgeRequest{GroupID: new(share), MemberID: new(member), ShareSessionEpoch: 1},
		&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: share}}},
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: share},
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: share},
		&kmsg.StreamsGroupHeartbeatRequest{Group: streams, MemberID: member, RebalanceTimeoutMillis: 60000, ProcessID: new("process"),
			ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"jobs"}}}}},
		&kmsg.StreamsGroupDescribeRequest{Groups: []string{streams}},
	}
}

var unsupported = regexp.MustCompile(fmt.Sprintf(`"ErrorCode":%d\b`, kerr.UnsupportedVersion.Code))

// checkGroupRequests checks that a node refuses each request with a reason, or refuses none.
func (c *cluster) checkGroupRequests(node int32, refused bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	client := c.client("")
	for _, request := range groupRequests() {
		response, err := client.Broker(int(node)).RetriableRequest(ctx, request)
		must(c.t, err)
		text, err := json.Marshal(response)
		must(c.t, err)
		if unsupported.Match(text) != refused || strings.Contains(string(text), "needs feature level 4") != refused {
			c.t.Errorf("node %d answers %s with %s", node, kmsg.NameForKey(request.Key()), text)
		}
	}
}

// queueSettings are commands that set what the third release does not know.
var queueSettings = []string{
	"config set group workers share.priority.enable=true",
	"config set group workers share.delay.max.ms=3600000",
	"config set group workers share.record.ttl.ms=3600000",
	"config set group workers share.retry.backoff.ms=100",
	"config set group workers share.retry.backoff.max.ms=1000",
	"config set group workers share.key.order.enable=true",
	"config set group workers errors.deadletterqueue.topic.name=dlq.jobs",
	"config set group workers errors.deadletterqueue.copy.record.enable=true",
	"topic create dlq.jobs --partitions 1 --config errors.deadletterqueue.group.enable=true",
}

// TestQueuesWaitForAllNodes asks for share groups and streams groups during a rolling upgrade from
// the third release. Afterwards the records that it has written are a queue.
func TestQueuesWaitForAllNodes(t *testing.T) {
	c := newCluster(t, false, third, third, third)
	c.succeeds(1, "topic create jobs --partitions 1")
	urgent := &kgo.Record{Topic: "jobs", Headers: []kgo.RecordHeader{{Key: "troupe-priority", Value: []byte("9")}}}
	must(t, c.client("").ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}, urgent).FirstErr())

	a, b, leader := c.controllerLast()
	for _, node := range []int32{a, leader} {
		c.replace(node, current, "")
		c.checkGroupRequests(node, true)
		for _, line := range queueSettings {
			// The request may reach an old node, which does not know the setting.
			c.refuses(node, line, "(needs feature level 4|Unknown (group|topic) config name)")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	topics, err := kadm.NewClient(c.client("")).ListTopicsWithInternal(ctx)
	must(t, err)
	if topics.Has("__share_group_state") {
		t.Error("the topic for the state of share groups exists before the level")
	}

	c.replace(b, current, "")
	for node := range int32(3) {
		c.awaitLevels(node+1, newest, newest, newest, newest)
		c.checkGroupRequests(node+1, false)
	}
	for _, line := range append(queueSettings, "config set group workers share.auto.offset.reset=earliest") {
		c.succeeds(1, line)
	}
	worker := c.client("", kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	for _, want := range []int64{1, 0} {
		fetches := worker.PollFetches(ctx)
		must(t, fetches.Err())
		if all := fetches.Records(); len(all) != 1 || all[0].Offset != want {
			t.Fatalf("%d records have arrived, want only offset %d", len(all), want)
		}
		worker.MarkAcks(kgo.AckReject)
	}
	wait.Until(t, patience, "both dead letters are written", func() bool {
		return len(c.ReadAll(t, "dlq.jobs", 1)) == 2
	})
	c.checkLogs()
}

// startQueue adds a share group that rests with a released and an accepted job. tests/kinds has a
// queue under load.
func (l *load) startQueue() {
	c := l.c
	c.succeeds(1, "topic create tasks --partitions 1")
	c.produce("tasks", "released", "accepted", "ready")
	c.succeeds(1, "config set group resting share.retry.backoff.ms=3600000")
	c.succeeds(1, "queue reset resting --topic tasks --to start")
	c.succeeds(1, "consume tasks --queue resting --count 1 --ack release")
	c.succeeds(1, "consume tasks --queue resting --count 1")
	l.lastChecks = append(l.lastChecks, func() {
		c.awaitOutput("queue peek resting", `tasks +0 +0 +delayed +\S+ +1 .*\ntasks +0 +2 +ready `)
	})
}
