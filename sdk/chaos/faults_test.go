//go:build integration

package chaos_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// TestFaults causes every fault by a call, at the leader of a topic, and writes to the topic
// meanwhile.
func TestFaults(t *testing.T) {
	for _, fault := range []struct {
		name       string
		begin, end func(c *chaos.Cluster, leader int)
	}{
		{"kill", (*chaos.Cluster).Kill, (*chaos.Cluster).Start},
		{"power cut", (*chaos.Cluster).PowerCut, (*chaos.Cluster).Start},
		{"pause", (*chaos.Cluster).Pause, (*chaos.Cluster).Resume},
		{"partition", func(c *chaos.Cluster, leader int) { c.Partition(leader) }, nil},
		{"slow disk", func(c *chaos.Cluster, leader int) { c.SlowDisk(leader, 1000) }, nil},
		{"skewed clock", func(c *chaos.Cluster, leader int) { c.SkewClock(leader, -time.Hour) }, nil},
		{"reset clients", (*chaos.Cluster).ResetClients, nil},
	} {
		t.Run(fault.name, func(t *testing.T) {
			chaos.Run(t, chaos.Plan{}, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("orders", 1)
				c.Write("orders", kgo.StringRecord("before"))
				leader := c.Leader("orders", 0)
				fault.begin(c, leader)
				c.Write("orders", kgo.StringRecord("meanwhile"))
				if fault.end != nil {
					fault.end(c, leader)
				}
				c.Heal()
				c.Write("orders", kgo.StringRecord("after"))
				want, got := []string{"before", "meanwhile", "after"}, embed.Values(c.ReadAll("orders"))
				chaos.NothingLost(t, want, got)
				chaos.NothingTwice(t, got)
				chaos.OrderByKey(t, want, got, func(string) int { return 0 })
			})
		})
	}
}

// TestSeedsRepeat runs the order service twice with each seed, and compares what has happened when.
func TestSeedsRepeat(t *testing.T) {
	var runs [2][][]string
	for i := range runs {
		chaos.Run(t, chaos.Plan{Seeds: 3, Faults: 3, During: 5 * time.Second}, func(t *testing.T, c *chaos.Cluster) {
			c.CreateTopic("orders", 3)
			c.CreateTopic("bills", 3)
			stop := start(t, c, billing{})
			writeOrders(t, c, 50, 100*time.Millisecond)
			c.Heal()
			c.AwaitGroup("billing")
			stop()
			runs[i] = append(runs[i], c.Events())
		})
	}
	same := 0
	for seed, first := range runs[0] {
		if again := runs[1][seed]; len(first) == len(again) && firstDifference(first, again) == len(first) {
			same++
		} else {
			at := firstDifference(first, again)
			t.Logf("seed %d is the same for %d of %d events", seed+1, at, len(first))
		}
	}
	t.Logf("%d of %d seeds were repeated exactly", same, len(runs[0]))
	if 2*same < len(runs[0]) {
		t.Error("most runs were not repeated")
	}
}

// firstDifference returns how many elements at the beginning are the same.
func firstDifference(a, b []string) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

// recorder records why a check fails.
type recorder struct {
	testing.TB
	failure string
}

func (*recorder) Helper() {}

// TestChecks checks that the ready checks find what they are for.
func TestChecks(t *testing.T) {
	first := func(s string) byte { return s[0] }
	want := []string{"a1", "b1", "a2", "b2", "a3"}
	for _, c := range []struct {
		got                 []string
		lost, twice, orders string
	}{
		{got: want},
		{got: []string{"b1", "b2", "a1", "a2", "a3"}},
		{got: []string{"a1", "b1", "a2", "b2"}, lost: "1 of 5 are lost: a3"},
		{got: []string{"a1", "b1", "a2", "a1", "b2", "a3", "a1"}, twice: "1 of 5 are there more than once: a1"},
		{got: []string{"a2", "b1", "a1", "b2", "a3"}, orders: "1 of 5 are after later ones of their keys: a1"},
	} {
		var lost, twice, orders recorder
		chaos.NothingLost(&lost, want, c.got)
		chaos.NothingTwice(&twice, c.got)
		chaos.OrderByKey(&orders, want, c.got, first)
		if lost.failure != c.lost || twice.failure != c.twice || orders.failure != c.orders {
			t.Errorf("%q: %q, %q, %q", c.got, lost.failure, twice.failure, orders.failure)
		}
	}
}

// Errorf records a failure in place of testing.T.
func (r *recorder) Errorf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }
