//go:build integration

package chaos_test

import (
	"context"
	"errors"
	"flag"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

var misuse = flag.String("misuse", "", "run this `mistake` in the use of the package")

// misuses are wrong uses of the package, and the sentences that explain them. Each has to name its
// own line.
var misuses = []struct {
	name, want string
	run        func(t *testing.T)
}{
	{"a real socket", "give the client the cluster's dialer, as in kgo.Dialer(c.DialContext): misuse_test.go:", func(t *testing.T) {
		listener, err := net.Listen("tcp", "127.0.0.1:0") // it accepts clients and never answers
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		chaos.Run(t, chaos.Plan{}, func(t *testing.T, _ *chaos.Cluster) {
			conn, err := net.Dial("tcp", listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			conn.Read(make([]byte, 1))
		})
	}},
	{"a real clock", "a goroutine waits for a channel, timer or context from outside of the function; make it inside: misuse_test.go:", func(t *testing.T) {
		late := time.After(time.Hour)
		chaos.Run(t, chaos.Plan{}, func(*testing.T, *chaos.Cluster) { <-late })
	}},
	{"a context from outside", "a goroutine waits for a channel, timer or context from outside", func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		ctx.Done() // a context makes its channel when it is first asked
		chaos.Run(t, chaos.Plan{}, func(_ *testing.T, c *chaos.Cluster) {
			c.NewClient(kgo.ConsumeTopics("orders")).PollFetches(ctx)
		})
	}},
	{"a world within a world", "there is only one world at a time, so call them one after the other", func(t *testing.T) {
		chaos.Run(t, chaos.Plan{}, func(t *testing.T, _ *chaos.Cluster) {
			chaos.Run(t, chaos.Plan{}, func(*testing.T, *chaos.Cluster) {})
		})
	}},
	{"a handler that never returns", "the function has not returned within 1m0s: it is at misuse_test.go:", func(t *testing.T) {
		chaos.Run(t, chaos.Plan{Limit: time.Minute}, func(*testing.T, *chaos.Cluster) {
			for {
				time.Sleep(time.Second)
			}
		})
	}},
	{"a loop without a pause", "a goroutine works without a pause: misuse_test.go:", func(t *testing.T) {
		var over atomic.Bool
		defer over.Store(true) // the next test needs the processor
		chaos.Run(t, chaos.Plan{}, func(*testing.T, *chaos.Cluster) {
			for !over.Load() {
				continue
			}
		})
	}},
	{"a goroutine that is left behind", "the function has returned and left goroutines behind, so close its clients and wait for what it has started: misuse_test.go:", func(t *testing.T) {
		chaos.Run(t, chaos.Plan{}, func(*testing.T, *chaos.Cluster) {
			go func() { <-make(chan int) }()
		})
	}},
	{"an unknown node", "there is no node 4: the cluster has the nodes 1 to 3", func(t *testing.T) {
		chaos.Run(t, chaos.Plan{}, func(_ *testing.T, c *chaos.Cluster) { c.Kill(4) })
	}},
}

// TestMisuse checks that each wrong use fails soon, with a sentence, and that the next world of the
// process is not affected. The wrong uses run in a process of their own.
func TestMisuse(t *testing.T) {
	if *misuse != "" {
		usual := chaos.SetStuckAfter(300 * time.Millisecond)
		for _, m := range misuses {
			if m.name == *misuse {
				t.Run("wrong", m.run)
			}
		}
		chaos.SetStuckAfter(usual)
		t.Run("right", func(t *testing.T) {
			chaos.Run(t, chaos.Plan{}, func(_ *testing.T, c *chaos.Cluster) { c.Write("orders", kgo.StringRecord("one")) })
		})
		return
	}
	for _, m := range misuses {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			out, _, err := runSelf(t, "-test.run=^TestMisuse$", "-test.v", "-misuse="+m.name)
			var failed *exec.ExitError
			if !errors.As(err, &failed) || !strings.Contains(string(out), m.want) || !strings.Contains(string(out), "misuse_test.go:") {
				t.Errorf("want %q, got %v\n%s", m.want, err, out)
			}
			if !strings.Contains(string(out), "--- PASS: TestMisuse/right") {
				t.Errorf("the next test does not pass:\n%s", out)
			}
		})
	}
}

// TestPlans checks that a plan that cannot be carried out is refused.
func TestPlans(t *testing.T) {
	for _, c := range []struct {
		plan chaos.Plan
		want string
	}{
		{chaos.Plan{Nodes: 10}, "a cluster of 10 nodes: choose 1 to 9"},
		{chaos.Plan{Nodes: 3, Faults: 5}, "5 faults do not fit into 0s"},
		{chaos.Plan{Nodes: 3, Kinds: []chaos.Fault{"flood"}}, `there is no fault "flood": choose from ["kill"`},
		{chaos.Plan{Nodes: 3, Settings: map[string]string{"num.partition": "1"}}, "there is no setting num.partition: is num.partitions meant?"},
	} {
		if err := c.plan.Check(); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", c.plan, err, c.want)
		}
	}
}

// TestNodes runs the smallest and the largest cluster, with every kind of fault.
func TestNodes(t *testing.T) {
	for _, nodes := range []int{1, 2, 9} {
		chaos.Run(t, chaos.Plan{Nodes: nodes, Seeds: 2, Faults: 7, During: 7 * time.Second}, func(t *testing.T, c *chaos.Cluster) {
			c.CreateTopic("orders", 3)
			orders := writeOrders(t, c, 60, 100*time.Millisecond)
			c.Heal()
			chaos.NothingLost(t, orders, embed.Values(c.ReadAll("orders")))
		})
	}
}
