//go:build integration

package upgrade

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

// The tests in this file compare how this program and the third release treat silent nodes. They
// take minutes, and what they measure depends on the machine.

const pulseTopic, pulsePartitions = "pulse", 6

func skipUnlessComparing(t *testing.T) {
	if os.Getenv("TROUPE_COMPARE") == "" {
		t.Skip("a comparison of minutes: run it with TROUPE_COMPARE=1")
	}
}

// newPulseCluster starts three nodes of a release, with a topic on all of them.
func newPulseCluster(t *testing.T, release string) *cluster {
	c := newCluster(t, false, release, release, release)
	if _, err := kadm.NewClient(c.NewClient(t)).CreateTopic(t.Context(), pulsePartitions, 3, nil, pulseTopic); err != nil {
		t.Fatal(err)
	}
	c.awaitReplicas(c.Node(1), func(isr []int32) bool { return len(isr) == 3 })
	return c
}

// awaitReplicas waits until a node reports in-sync replicas of every partition that are wanted.
func (c *cluster) awaitReplicas(at *broker.Broker, wanted func(isr []int32) bool) {
	client := c.NewClient(c.t, kgo.SeedBrokers(at.Addr))
	defer client.Close()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		_, all, err := broker.Topic(c.t.Context(), client.SeedBrokers()[0], pulseTopic)
		if err == nil && !slices.ContainsFunc(all, func(isr []int32) bool { return !wanted(isr) }) {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("after a minute the in-sync replicas are %v: %v", all, err)
		}
	}
}

// pulse writes a record to each partition, with acks=all.
func pulse(ctx context.Context, client *kgo.Client) error {
	var records []*kgo.Record
	for p := range int32(pulsePartitions) {
		records = append(records, &kgo.Record{Topic: pulseTopic, Partition: p})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

var pulseOptions = []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.RecordDeliveryTimeout(time.Minute)}

// countElections returns the term of the metadata quorum plus the leader epochs of all partitions,
// and how often a node was fenced.
func (c *cluster) countElections() (elections, fenced int) {
	client := c.NewClient(c.t)
	m, err := kadm.NewClient(client).Metadata(c.t.Context(), pulseTopic)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, p := range m.Topics[pulseTopic].Partitions {
		elections += int(p.LeaderEpoch)
	}
	for _, b := range c.Nodes {
		fenced += strings.Count(b.Log(), "broker fenced: no heartbeat")
	}
	return elections + c.term(client), fenced
}

func (c *cluster) term(client *kgo.Client) int {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	r, err := q.RequestWith(c.t.Context(), client)
	if err != nil || len(r.Topics) == 0 {
		c.t.Fatalf("%+v, %v", r, err)
	}
	return int(r.Topics[0].Partitions[0].LeaderEpoch)
}

// TestABusyMachineCausesNoMoreElections runs a cluster of each release side by side for ten
// minutes, with a light load. Overload the machine meanwhile, for example by compiling.
func TestABusyMachineCausesNoMoreElections(t *testing.T) {
	skipUnlessComparing(t)
	clusters := []*cluster{newPulseCluster(t, third), newPulseCluster(t, current)}
	var elections, fenced [2]int
	var writers sync.WaitGroup
	for i, c := range clusters {
		elections[i], fenced[i] = c.countElections()
		client := c.NewClient(t, pulseOptions...)
		writers.Go(func() {
			for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
				if err := pulse(t.Context(), client); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	for i, c := range clusters {
		e, f := c.countElections()
		elections[i], fenced[i] = e-elections[i], f-fenced[i]
	}
	t.Logf("%s: %d elections, %d nodes fenced; this program: %d elections, %d nodes fenced", third, elections[0], fenced[0], elections[1], fenced[1])
	if elections[1] > elections[0] || fenced[1] > fenced[0] {
		t.Error("this program is less steady")
	}
}

// TestWritesResumeWithoutAFrozenNode logs the time from SIGSTOP until every partition has
// acknowledged a record. The producer sends nothing to the frozen node, so its own timeouts do not
// count. Each run has a new cluster, because links are more patient after a pause.
func TestWritesResumeWithoutAFrozenNode(t *testing.T) {
	skipUnlessComparing(t)
	for _, release := range []string{third, current} {
		for after, role := range []string{"controller", "follower"} {
			t.Run(cmp.Or(release, "current")+"/"+role, func(t *testing.T) {
				c := newPulseCluster(t, release)
				// The links measure their delays, and the freeze may come at any time between heartbeats.
				time.Sleep(10*time.Second + rand.N(2*time.Second))
				leader, _, err := c.Quorum(t.Context(), c.NewClient(t))
				if err != nil {
					t.Fatal(err)
				}
				victim := 1 + (leader-1+int32(after))%3
				witness, began := c.Node(1+victim%3), time.Now()
				c.Node(victim).Signal(syscall.SIGSTOP)
				c.awaitReplicas(witness, func(isr []int32) bool { return !slices.Contains(isr, victim) })
				if err := pulse(t.Context(), c.NewClient(t, append(slices.Clip(pulseOptions), kgo.SeedBrokers(witness.Addr))...)); err != nil {
					t.Fatal(err)
				}
				t.Logf("gap: %v", time.Since(began).Round(10*time.Millisecond))
			})
		}
	}
}
