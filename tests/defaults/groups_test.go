//go:build integration

package defaults

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/tests/wait"
)

// protocols are the ways in which a member speaks to its group. The old one has no leader epochs.
var protocols = map[string][]kgo.Opt{
	"classic":  {kgo.MaxVersions(kversion.V3_6_0())},
	"old":      {kgo.MaxVersions(kversion.V2_0_0()), kgo.Balancers(kgo.RangeBalancer())},
	"consumer": {kgo.ServerSideBalancer()},
}

// member returns a member of the group billing with the defaults of Java and librdkafka.
func (c cluster) member(protocol []kgo.Opt) *kgo.Client {
	return c.NewClient(c.t, append([]kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(2 * time.Second)}, protocol...)...)
}

// catchUp writes to the first partition until a new member reads there, and commits that.
func (c cluster) catchUp(member *kgo.Client) {
	wait.Until(c.t, patience, "the member reads", func() bool {
		c.write("orders", 0, "mark")
		ctx, cancel := context.WithTimeout(c.ctx, time.Second)
		defer cancel()
		return member.PollFetches(ctx).NumRecords() > 0
	})
	c.write("orders", 0, "last")
	for isLast := false; !isLast; c.must(c.ctx.Err()) {
		member.PollFetches(c.ctx).EachRecord(func(r *kgo.Record) { isLast = string(r.Value) == "last" })
	}
	c.must(member.CommitUncommittedOffsets(c.ctx))
}

func eachProtocol(t *testing.T, test func(c cluster, protocol []kgo.Opt)) {
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(start(t, 3, "offsets.topic.num.partitions=1"), protocol)
		})
	}
}

func TestARestartSkipsNothingInAQuietPartition(t *testing.T) {
	eachProtocol(t, func(c cluster, protocol []kgo.Opt) {
		c.run("topic create orders -p 3")
		c.write("orders", 1, "before the group")
		before := c.member(protocol)
		c.catchUp(before)
		time.Sleep(time.Second) // nothing shows that it has fetched the other partitions too
		before.Close()
		c.write("orders", 1, "quiet")
		c.write("orders", 2, "empty")
		c.wantNext(c.member(protocol), "quiet", "empty")
		offsets, err := c.admin.FetchOffsets(c.ctx, "billing")
		c.must(err)
		if len(offsets["orders"]) != 1 {
			c.t.Errorf("a tool sees %v", offsets.Sorted())
		}
	})
}

func TestAnAddedPartitionIsReadFromItsStart(t *testing.T) {
	eachProtocol(t, func(c cluster, protocol []kgo.Opt) {
		c.run("topic create orders -p 1")
		before := c.member(protocol)
		c.catchUp(before)
		before.Close()
		c.run("topic alter orders -p 2")
		c.write("orders", 1, "first")
		c.wantNext(c.member(protocol), "first")
	})
}

func TestARecreatedTopicIsReadFromItsStart(t *testing.T) {
	eachProtocol(t, func(c cluster, protocol []kgo.Opt) {
		c.run("topic create orders -p 1")
		before := c.member(protocol)
		c.catchUp(before)
		c.write("orders", 0, "old")
		old := before.PollFetches(c.ctx).Records()
		c.run("topic delete orders")
		c.run("topic create orders -p 1")
		values := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
		c.write("orders", 0, values...)
		c.t.Log("the commit of the old position:", before.CommitRecords(c.ctx, old...))
		before.Close()
		c.wantNext(c.member(protocol), values...)
	})
}

// Java's consumer and librdkafka ask this when the leader epoch has risen, and then seek there.
func TestThePositionsOfAFormerTopicEndAtTheLogStart(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	c.write("orders", 0, "old")
	c.run("topic delete orders")
	c.run("topic create orders -p 1")
	c.write("orders", 0, "a", "b")
	var request kadm.OffsetForLeaderEpochRequest
	request.Add("orders", 0, 0)
	ends, err := c.admin.OffsetForLeaderEpoch(c.ctx, request)
	c.must(err)
	if end := ends["orders"][0]; end.Err != nil || end.LeaderEpoch != 0 || end.EndOffset != 0 {
		t.Errorf("the former epoch ends with %+v", end)
	}
}
