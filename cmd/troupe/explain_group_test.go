//go:build integration

package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// join returns a member of the group that has the name of its topic. No timeout ends it within the
// test.
func (p patient) join(topic string, opts ...kgo.Opt) *kgo.Client {
	return p.NewClient(append([]kgo.Opt{kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(200 * time.Millisecond), kgo.SessionTimeout(5 * time.Minute),
		kgo.RebalanceTimeout(5 * time.Minute), kgo.FetchMaxWait(100 * time.Millisecond)}, opts...)...)
}

// consume runs a member that commits each record, and stops working at one value.
func (p patient) consume(topic, poison string, opts ...kgo.Opt) *kgo.Client {
	client, ctx := p.join(topic, opts...), p.t.Context()
	go func() {
		for fetches := client.PollRecords(ctx, 1); ctx.Err() == nil && !fetches.IsClientClosed(); fetches = client.PollRecords(ctx, 1) {
			for _, r := range fetches.Records() {
				if string(r.Value) == poison {
					return
				}
				for client.CommitRecords(ctx, r) != nil && ctx.Err() == nil && client.Context().Err() == nil {
					time.Sleep(50 * time.Millisecond)
				}
			}
		}
	}()
	return client
}

// inBothProtocols runs a test for classic groups and for those of KIP-848.
func inBothProtocols(t *testing.T, test func(t *testing.T, p patient, protocol kgo.Opt)) {
	t.Parallel()
	for name, protocol := range map[string]kgo.Opt{"classic": kgo.Balancers(kgo.RangeBalancer()), "consumer": kgo.ServerSideBalancer()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := patient{startPatient(t), t}
			p.CreateTopic("orders", 2)
			test(t, p, protocol)
		})
	}
}

func TestExplainStuckConsumer(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, p patient, protocol kgo.Opt) {
		p.write(p.producer(), "orders", 1, "a", "b", "poison", "c")
		stuck := p.consume("orders", "poison", protocol, kgo.ClientID("worker"))
		e := p.await(exitWarning, "group", "orders", "client worker on 127.0.0.1", "is alive", "offset 2 of orders/1", "2 records")
		if out := p.mend(e, "consume"); out != "poison\n" {
			t.Errorf("the record is %q", out)
		}
		// A member's id can begin with a dash.
		p.refuses("is alive", "group", "remove-member", "--", "orders", e.Causes[0].Member)
		p.awaitFinding(admin.FindingStuckConsumer)

		stuck.Close()
		p.await(exitWarning, "group", "orders", "no members", "2 records in orders/1")
		p.mend(e, "group seek")
		p.consume("orders", "poison", protocol)
		p.await(exitOK, "group", "orders", "1 member", "no records wait")
	})
}

func TestExplainBlockedRebalance(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, p patient, protocol kgo.Opt) {
		block := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			if len(lost) > 0 {
				<-t.Context().Done()
			}
		}
		p.join("orders", protocol, kgo.ClientID("blocker"), kgo.OnPartitionsRevoked(block))
		p.await(exitOK, "group", "orders", "1 member", "no records wait")
		p.write(p.producer(), "orders", 0, "a")
		p.write(p.producer(), "orders", 1, "b")
		p.consume("orders", "", protocol)
		e := p.await(exitWarning, "group", "orders", "A rebalance has waited", "client blocker", "gives up on it in 4 min")
		p.awaitFinding(admin.FindingBlockedRebalance)
		p.mend(e, "group remove-member")
		p.await(exitOK, "group", "orders", "1 member", "no records wait")
	})
}

func TestExplainDeadStaticMember(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, p patient, protocol kgo.Opt) {
		p.consume("orders", "", protocol, kgo.InstanceID("one"))
		two := p.consume("orders", "", protocol, kgo.InstanceID("two"))
		p.await(exitOK, "group", "orders", "2 members and no rebalance")
		p.write(p.producer(), "orders", 0, "a")
		p.write(p.producer(), "orders", 1, "b")
		p.await(exitOK, "group", "orders", "2 members and no rebalance", "no records wait")
		p.refuses("is alive", "group", "remove-member", "orders", "two")
		p.refuses("no member three", "group", "remove-member", "orders", "three")

		two.Close()
		p.write(p.producer(), "orders", 0, "c")
		p.write(p.producer(), "orders", 1, "d")
		p.mend(p.await(exitWarning, "group", "orders", "static member two", "which nobody reads"), "group remove-member")
		p.await(exitOK, "group", "orders", "1 member", "no records wait")
	})
}

// A group without offsets is stuck if it has fetched records, and not if it has begun at the end.
func TestExplainGroupWithoutCommits(t *testing.T) {
	t.Parallel()
	p := patient{startPatient(t), t}
	for _, topic := range []string{"orders", "quiet"} {
		p.CreateTopic(topic, 1)
		p.write(p.producer(), topic, 0, "poison")
	}
	p.consume("orders", "poison", kgo.ClientID("worker"))
	p.join("quiet", kgo.ClientID("worker"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	p.await(exitWarning, "group", "orders", "has committed nothing in orders/0")
	p.await(exitOK, "group", "quiet", "has never committed")
	p.write(p.producer(), "quiet", 0, "new")
	p.await(exitWarning, "group", "quiet", "has committed nothing in quiet/0", "1 record waited")
}

func TestExplainMemberThatOnlyFetches(t *testing.T) {
	t.Parallel()
	p := patient{startPatient(t), t}
	p.CreateTopic("orders", 1)
	producer, member := p.producer(), p.join("orders")
	working, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for ctx := t.Context(); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			producer.Produce(ctx, &kgo.Record{Topic: "orders"}, nil)
		}
	}()
	go func() {
		for working.Err() == nil {
			member.PollFetches(working)
		}
	}()
	p.await(exitOK, "group", "orders", "keeps fetching records")
	stop()
	if e := p.await(exitWarning, "group", "orders", "has committed nothing"); e.Causes[0].Remedies[0].Command != "" {
		t.Errorf("weak evidence has the remedies %+v", e.Causes[0].Remedies)
	}
}

func TestExplainOffsetsAndOwners(t *testing.T) {
	t.Parallel()
	p := patient{startPatient(t), t}
	p.CreateTopic("orders", 1)
	cluster := kadm.NewClient(p.NewClient())
	p.write(p.producer(), "orders", 0, "a")
	member := p.consume("orders", "", kgo.MetadataMaxAge(time.Hour), kgo.MetadataMinAge(time.Minute))
	p.AwaitGroup("orders")
	if _, err := cluster.CreatePartitions(t.Context(), 1, "orders"); err != nil {
		t.Fatal(err)
	}
	p.await(exitOK, "topic", "orders", "is not stuck")
	p.write(p.producer(), "orders", 1, "b")
	p.await(exitWarning, "group", "orders", "No member owns orders/1")

	member.Close()
	p.write(p.producer(), "orders", 0, "c", "d")
	if _, err := cluster.DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 3}}}); err != nil {
		t.Fatal(err)
	}
	p.await(exitOK, "group", "orders", "outside of the log in orders/0")
	if _, out := p.run("explain", "group", "orders"); !strings.Contains(out, "up to 2 records were deleted unread") {
		t.Error(out)
	}
}
