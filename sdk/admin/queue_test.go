//go:build integration

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestConcurrentCallsCreateOneQueue(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3), embed.Set("offsets.topic.num.partitions", "2"),
		embed.Set("share.coordinator.state.topic.num.partitions", "2"),
		embed.Set("errors.deadletterqueue.topic.name.prefix", "dead-"))
	ctx, client, o := t.Context(), connect(t, cluster.Addrs()...), admin.CreateQueueOptions{Partitions: 3}
	var calls sync.WaitGroup
	for range 4 {
		calls.Go(func() {
			if made, err := client.CreateQueue(ctx, "jobs", o); err != nil || made.DeadLetterTopic != "dead-jobs" {
				t.Errorf("got %+v and %v", made, err)
			}
		})
	}
	calls.Wait()
	producer := cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(6) {
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Partition: i % 3}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if q, err := client.DescribeQueue(ctx, "jobs"); err != nil || *q.Backlog != 6 {
		t.Fatalf("got %+v and %v", q, err)
	}
	worker := cluster.NewClient(kgo.ShareGroup("jobs"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1))
	if err := worker.PollRecords(ctx, 1).Err(); err != nil {
		t.Fatal(err)
	}
	if made, err := client.CreateQueue(ctx, "jobs", o); err != nil || len(made.Changes)+len(made.Warnings) > 0 {
		t.Errorf("with a worker: got %+v and %v", made, err)
	}
	if n, err := client.PurgeQueue(ctx, "jobs", admin.JobOptions{}); err != nil || n.Jobs+n.InFlight != 6 {
		t.Errorf("the purge: got %+v and %v", n, err)
	}
	worker.Close()
	seeds := cluster.Addrs()
	cluster.Kill(2)
	for range 12 {
		if made, err := connect(t, seeds...).CreateQueue(ctx, "jobs", o); err != nil || len(made.Changes) > 0 {
			t.Fatalf("with a bootstrap node down: got %+v and %v", made, err)
		}
	}
}

func TestAQueueWithAMemberOnThreeNodes(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3), embed.Set("offsets.topic.num.partitions", "2"),
		embed.Set("share.coordinator.state.topic.num.partitions", "2"), embed.Set("group.share.record.lock.duration.ms", "60000"))
	cluster.CreateTopic("jobs", 3)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, producer := connect(t, cluster.Addrs()...), cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(6) {
		r := &kgo.Record{Topic: "jobs", Partition: i % 3, Value: fmt.Append(nil, "job ", i), Timestamp: time.Now().Add(-time.Hour)}
		if err := producer.ProduceSync(ctx, r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	toStart := admin.ResetTarget{Topic: "jobs", To: admin.AtStart()}
	wait.NoError(t, time.Minute, func() error {
		resets, err := client.PlanQueueReset(ctx, "workers", toStart)
		if err != nil {
			return err
		}
		return client.CommitQueueResets(ctx, "workers", resets)
	})
	worker := cluster.NewClient(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	held := worker.PollRecords(ctx, 1).Records()
	wait.NoError(t, time.Minute, func() error {
		q, err := client.DescribeQueue(ctx, "workers")
		if err != nil || q.Missing() != nil {
			return fmt.Errorf("the queue is %+v, %v", q, err)
		}
		if n := q.Records; len(q.Members) != 1 || *q.Lag != 6 || n.InFlight < 1 || n.Ready != 6-n.InFlight || n.OldestSeconds < 3600 {
			return fmt.Errorf("the queue has %d members and %+v", len(q.Members), n)
		}
		flying, err := client.PeekQueue(ctx, "workers",
			admin.PeekOptions{State: admin.RecordInFlight, Topic: "jobs", Partitions: []int32{held[0].Partition}})
		if err != nil || len(flying) != 1 || flying[0].Member != q.Members[0].ID || flying[0].Deliveries != 1 || flying[0].Until.IsZero() {
			return fmt.Errorf("in flight are %+v, %v", flying, err)
		}
		return nil
	})
	wait.NoError(t, time.Minute, func() error {
		first, err := client.PeekQueue(ctx, "workers", admin.PeekOptions{Count: 3, ClipBytes: 3})
		if err != nil || len(first) != 3 || first[2].Partition != 2 || first[2].Record == nil || string(first[2].Record.Value) != "job" {
			return fmt.Errorf("the first records are %+v, %v", first, err)
		}
		groups, err := client.ListGroups(ctx)
		if err != nil || len(groups) != 1 || groups[0].Lag != 6 || len(groups[0].Members) != 1 || groups[0].LagSeconds < 3600 {
			return fmt.Errorf("the groups are %+v, %v", groups, err)
		}
		e, err := client.ExplainGroup(ctx, "workers", admin.ExplainOptions{})
		if err != nil || !e.Stuck || e.Causes[0].Reason != admin.ReasonQueue {
			return fmt.Errorf("the explanation is %+v, %v", e, err)
		}
		d := client.Diagnose(ctx, admin.DiagnoseOptions{})
		if !slices.ContainsFunc(d.Findings, func(f admin.Finding) bool { return f.Kind == admin.FindingQueueBacklog }) {
			return fmt.Errorf("the diagnosis is %+v", d)
		}
		_, resetErr := client.PlanQueueReset(ctx, "workers", toStart)
		if err := client.DeleteQueue(ctx, "workers"); !errors.Is(err, admin.ErrGroupHasMembers) || !errors.Is(resetErr, admin.ErrGroupHasMembers) {
			return fmt.Errorf("with a member, a deletion gives %v and a reset %v", err, resetErr)
		}
		return nil
	})
}

func TestAStreamsGroupIsDescribedAndReset(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t, embed.Set("offsets.topic.num.partitions", "1"), embed.Set("group.streams.initial.rebalance.delay.ms", "0"))
	cluster.CreateTopic("words", 1)
	client, kafka, none := connect(t, cluster.Addrs()...), cluster.NewClient(), []kmsg.TaskIDs{}
	if err := kafka.ProduceSync(ctx, &kgo.Record{Topic: "words"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	reset := func(to admin.Position) error {
		_, err := client.ResetGroup(ctx, "counts", admin.ResetTarget{Topic: "words", To: to})
		return err
	}
	wait.NoError(t, time.Minute, func() error { return reset(admin.AtStart()) })
	q := &kmsg.StreamsGroupHeartbeatRequest{Group: "counts", MemberID: "m", ProcessID: new("p"), RebalanceTimeoutMillis: 60_000,
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none, Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"words"}}}}}
	wait.NoError(t, time.Minute, func() error {
		if r, err := q.RequestWith(ctx, kafka.SeedBrokers()[0]); err != nil || r.ErrorCode != 0 {
			return fmt.Errorf("the heartbeat gives %+v, %v", r, err)
		}
		g, err := client.DescribeGroup(ctx, "counts")
		if err != nil || g.Type != "streams" || g.Lag != 1 || g.Partitions[0].Member != "m" {
			return fmt.Errorf("the group is %+v, %v", g, err)
		}
		listed, err := client.ListGroups(ctx)
		if err != nil || len(listed) != 1 || listed[0].Err != nil || listed[0].Lag != 1 || len(listed[0].Members) != 1 {
			return fmt.Errorf("the groups are %+v, %v", listed, err)
		}
		if err := reset(admin.AtEnd()); !errors.Is(err, admin.ErrGroupHasMembers) {
			return fmt.Errorf("with a member, a reset gives %v", err)
		}
		_, err = client.ExplainGroup(ctx, "counts", admin.ExplainOptions{})
		return errors.Join(err, client.MeasureAges(ctx, g), client.MeasureProgress(ctx, g))
	})
	q = &kmsg.StreamsGroupHeartbeatRequest{Group: "counts", MemberID: "m", MemberEpoch: -1, RebalanceTimeoutMillis: -1}
	wait.NoError(t, time.Minute, func() error {
		_, err := q.RequestWith(ctx, kafka.SeedBrokers()[0])
		return errors.Join(err, reset(admin.AtEnd()))
	})
}
