//go:build integration

package queues

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestGuideWorkersRunJobsOnceThroughRestarts restarts all nodes while a worker is in the middle of
// a poll. Another one is idle, and would take any job that comes free.
func TestGuideWorkersRunJobsOnceThroughRestarts(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	for _, language := range []string{"Python", "Java"}[:long.Sample(t, 2, 1)] {
		t.Run(language+" on one node", func(t *testing.T) { restartUnderWorkers(t, startNode(t), language) })
		t.Run(language+" on three nodes", func(t *testing.T) { restartUnderWorkers(t, startCluster(t), language) })
	}
}

func restartUnderWorkers(t *testing.T, s *nodes, language string) {
	f := newFleet(s.guideQueue(t, "--partitions", "3"), language)
	f.deploy(2)
	wait.Until(t, 2*patience, "both workers have joined", func() bool {
		request := kmsg.ShareGroupDescribeRequest{GroupIDs: []string{f.group}}
		r, err := request.RequestWith(f.limited(), f.client)
		return err == nil && len(r.Groups) == 1 && len(r.Groups[0].Members) == 2
	})
	var names []string
	for i, node := range f.Nodes {
		slow, second, third := fmt.Sprint("slow-", i), fmt.Sprint("second-", i), fmt.Sprint("third-", i)
		names = append(names, slow, second, third)
		leaders, _, err := broker.Topic(f.limited(), f.client, f.topic)
		f.must(err)
		p := max(slices.Index(leaders, int32(i+1)), 0)
		f.produce(timedJob(p, slow, 5*time.Second), timedJob(p, second, 0), timedJob(p, third, 0))
		wait.Until(t, patience, slow+" has begun", func() bool { return f.history.count(slow) > 0 })
		if len(f.Nodes) > 1 {
			f.restartInOrder(node)
		} else {
			node.Signal(syscall.SIGTERM)
			node.Wait()
			node.Start()
		}
		wait.For(t, 2*patience, "all jobs are finished", f.checkEmpty)
	}
	f.stopAll()
	for _, name := range names {
		if n := f.history.count(name); n != 1 {
			t.Errorf("%s ran %d times", name, n)
		}
	}
}
