package connecttest

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

const (
	// An item is itemPrefix with itemDigits digits, so it can be found in any format.
	itemPrefix = "item-"
	itemDigits = 6
	// itemsInStep is how many items each step of a trial adds.
	itemsInStep = 50
	// takeoverTime is how long a successor gets beside a frozen task, which may hold what it needs.
	takeoverTime = 2 * time.Second
)

var errCrash = errors.New("the conformance test lets the task crash")

// trial runs a connector through restarts, crashes and a takeover.
type trial struct {
	*Cluster
	settings      map[string]string
	isAtLeastOnce bool
	// wrap returns the connector with faults.
	wrap func(*faults) *connect.Connector
	// add puts items where the connector reads, and read returns all that it has written.
	add  func(items []string)
	read func() []string

	added int
}

// faults are those of one process.
type faults struct {
	// crashes counts the crashes that are still to come.
	crashes atomic.Int32
	// freezes makes the task close frozen and wait for thawed, when it next has records.
	freezes        atomic.Bool
	frozen, thawed chan struct{}
}

func (f *faults) crashesNow() bool { return f.crashes.Load() > 0 && f.crashes.Add(-1) >= 0 }

func (f *faults) mayFreeze() {
	if f.freezes.CompareAndSwap(true, false) {
		close(f.frozen)
		<-f.thawed
	}
}

// process is a run of the connector.
type process struct {
	*worker.Foreground
	*faults
	thaw func()
}

func (t *trial) start() process {
	client, err := sdk.Connect(t.t.Context(), strings.Join(t.Broker.Addrs(), ","))
	t.must(err)
	t.t.Cleanup(func() { client.Close() })
	p := process{faults: &faults{frozen: make(chan struct{}), thawed: make(chan struct{})}}
	p.thaw = sync.OnceFunc(func() { close(p.thawed) })
	o := t.options
	o.Client = client
	o.Connectors = []*connect.Connector{t.wrap(p.faults)}
	p.Foreground, err = worker.Run(t.t.Context(), o, t.settings)
	t.must(err)
	t.t.Cleanup(func() {
		p.thaw()
		p.Close()
	})
	return p
}

func (t *trial) addItems() {
	items := make([]string, itemsInStep)
	for i := range items {
		items[i] = fmt.Sprintf("%s%0*d", itemPrefix, itemDigits, t.added+i)
	}
	t.added += len(items)
	t.add(items)
}

// fault returns what is wrong with the items that have arrived. It is final if waiting cannot help.
func (t *trial) fault() (problem string, isFinal bool) {
	counts := make([]int, t.added)
	for _, text := range t.read() {
		for _, rest := range strings.Split(text, itemPrefix)[1:] {
			if n, err := strconv.Atoi(rest[:min(len(rest), itemDigits)]); err == nil && n >= 0 && n < t.added {
				counts[n]++
			}
		}
	}
	for n, count := range counts {
		if count > 1 && !t.isAtLeastOnce {
			return fmt.Sprintf("item %d has arrived %d times", n, count), true
		}
		if count == 0 && problem == "" {
			problem = fmt.Sprintf("item %d is missing", n)
		}
	}
	return problem, false
}

// await returns the fault that is left after a time, or "".
func (t *trial) await(limit time.Duration) string {
	for end := time.Now().Add(limit); ; time.Sleep(50 * time.Millisecond) {
		if problem, isFinal := t.fault(); problem == "" || isFinal || time.Now().After(end) {
			return problem
		}
	}
}

// run returns the first fault with its step.
func (t *trial) run(patience time.Duration) error {
	var first, second process
	steps := []struct {
		name string
		do   func()
	}{
		{"the first start", func() {
			t.addItems()
			first = t.start()
		}},
		{"a restart at the committed offsets", func() {
			first.Close()
			t.addItems()
			first = t.start()
		}},
		{"crashes before a commit", func() {
			first.crashes.Store(2)
			t.addItems()
		}},
		{"a takeover from a frozen task that then goes on", func() {
			first.crashes.Store(0)
			first.freezes.Store(true)
			t.addItems()
			select {
			case <-first.frozen:
			case <-time.After(patience):
			}
			second = t.start()
			t.await(takeoverTime)
			first.thaw()
			first.Close()
			t.addItems()
		}},
		{"the last stop", func() { second.Close() }},
	}
	for _, step := range steps {
		step.do()
		if problem := t.await(patience); problem != "" {
			return fmt.Errorf("after %s, %s", step.name, problem)
		}
	}
	return nil
}

func newTrial(t *testing.T, c *connect.Connector, settings func(dir string) []string) *trial {
	cluster := newCluster(t, worker.Options{})
	all := Settings(settings(cluster.Dir)...)
	all["name"] = "conformance"
	all["connector.class"] = c.Class
	return &trial{Cluster: cluster, settings: all, isAtLeastOnce: c.IsAtLeastOnce}
}
