//go:build integration

package queues

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// guideQueue creates the queue "jobs" as the guide does.
func (s *nodes) guideQueue(t *testing.T, flags ...string) *queue {
	q := &queue{T: t, nodes: s, topic: "jobs", group: "jobs"}
	q.client = q.newProducer(kgo.ProducerBatchCompression(kgo.NoCompression()))
	q.admin = kadm.NewClient(q.client)
	q.outputOf(broker.Command(t, append([]string{"queue", "create", "jobs", "-b", s.Node(1).Addr}, flags...)...))
	return q
}

// fleetPlan is the size of TestGuideWorkers.
type fleetPlan struct {
	// jobs includes the poison ones, and a slow one for each deploy and restart.
	jobs, deploys, copies int
	poison                []string
	// step is the time between two deploys or restarts.
	step, slow, outage, limit time.Duration
	// settings are changes to those of a new queue.
	settings []string
}

var (
	fullFleet = fleetPlan{jobs: 10_000, deploys: 10, copies: 2,
		poison: []string{"kills-1", "raises-1", "kills-2", "raises-2", "kills-3"},
		step:   20 * time.Second, slow: 2 * time.Minute, outage: time.Minute, limit: 20 * time.Minute}
	smallFleet = fleetPlan{jobs: 300, deploys: 1, copies: 1, poison: []string{"kills-1", "raises-1"},
		step: time.Second, slow: 2 * time.Second, outage: time.Second, limit: 3 * patience,
		settings: []string{"share.delivery.count.limit=4", "share.retry.backoff.ms=500"}}
)

// TestGuideWorkers runs the guide's workers through deploys, an outage of their handler and a
// rolling restart. Exactly the poison jobs die. With TROUPE_QUEUES=long it has 10,000 jobs and the
// default settings, and needs -timeout 30m. The flag -v shows the repeats.
func TestGuideWorkers(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	plan, settings := smallFleet, []string{"offsets.topic.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1",
		// The jobs of a crashed worker wait for its session timeout.
		"group.share.session.timeout.ms=10000", "group.share.min.session.timeout.ms=10000",
		"group.share.heartbeat.interval.ms=500", "group.share.min.heartbeat.interval.ms=500"}
	if os.Getenv("TROUPE_QUEUES") == "long" {
		plan, settings = fullFleet, nil
	}
	places := []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}}
	q := checkLogsAtEnd(t, broker.NewCluster(t, places, settings...)).guideQueue(t, "--partitions", "3")
	q.set(plan.settings...)
	f := newFleet(q, "Python", "Java", "Go")
	f.deploy(plan.copies)
	names := f.warmUp()
	t.Logf("the workers of %v are running after %d jobs", q.Addrs(), len(names))
	names = append(names, f.play(plan)...)
	err := wait.Poll(plan.limit, func() error {
		time.Sleep(plan.step / 10)
		return f.checkEmpty()
	})
	if err != nil {
		t.Error(err)
	}
	f.stopAll()

	done, byLanguage := f.history.done()
	t.Logf("%d jobs; successful runs: %v", len(names), byLanguage)
	if concurrent := f.history.report(t); len(concurrent) > 0 {
		t.Errorf("jobs ran in two workers at once:\n%s", strings.Join(concurrent, "\n"))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return done[name] > 0 || isPoison(name) })
	if len(names) > 0 {
		t.Errorf("%d jobs are not done, such as %s", len(names), names[0])
	}
	var dead []string
	for line := range strings.Lines(f.command("consume", "dlq.jobs", "--from", "start", "--until-end")) {
		dead = append(dead, strings.Fields(line)[0])
	}
	slices.Sort(dead)
	dead = slices.Compact(dead) // a new leader can repeat a letter
	if !slices.Equal(dead, slices.Sorted(slices.Values(plan.poison))) {
		t.Errorf("the dead jobs are %v, want %v", dead, plan.poison)
	}
}

func (f *fleet) command(args ...string) string {
	return f.outputOf(broker.Command(f.T, append(args, "-b", f.Node(1).Addr)...))
}

// timedJob returns the nth job, which takes a time.
func timedJob(n int, name string, takes time.Duration) *kgo.Record {
	return &kgo.Record{Partition: int32(n % 3), Value: fmt.Append(nil, name, " ", takes.Milliseconds())}
}

// warmUp sends jobs until each language has done one, and returns their names.
func (f *fleet) warmUp() (names []string) {
	wait.Until(f, 2*patience, "each language has done a job", func() bool {
		name := fmt.Sprint("first-", len(names))
		f.produce(timedJob(len(names), name, 0))
		names = append(names, name)
		_, byLanguage := f.history.done()
		return len(byLanguage) == len(f.commands)
	})
	return names
}

// play sends a part of the jobs just before each deploy and restart, and returns their names.
func (f *fleet) play(plan fleetPlan) (names []string) {
	steps := plan.deploys + len(f.Nodes)
	firstRestart := (plan.deploys + 1) / 2
	for step := range steps {
		var records []*kgo.Record
		for n := len(names); n < plan.jobs*(step+1)/steps; n++ {
			name, takes := fmt.Sprint("quick-", n), 50*time.Millisecond
			switch {
			case n%10 == 5 && n/10 < len(plan.poison):
				name = plan.poison[n/10]
			case len(records) == 0:
				name, takes = fmt.Sprint("slow-", n), plan.slow
			}
			names = append(names, name)
			records = append(records, timedJob(n, name, takes))
		}
		f.produce(records...)
		time.Sleep(plan.step / 40)
		if node := step - firstRestart; node >= 0 && node < len(f.Nodes) {
			f.Logf("%s: node %d restarts", time.Now().Format(time.StampMilli), node+1)
			f.restartInOrder(f.Nodes[node])
		} else {
			f.deploy(plan.copies)
		}
		if step == 0 {
			f.beginOutage(plan.outage)
		}
		time.Sleep(plan.step)
	}
	return names
}

func (f *fleet) restartInOrder(node *broker.Broker) {
	node.Signal(syscall.SIGTERM)
	if code := node.Wait(); code != 0 {
		f.Errorf("a node has stopped with the exit code %d", code)
	}
	node.Start()
	for _, topic := range []string{f.topic, "dlq.jobs", stateTopic, offsetsTopic} {
		wait.Until(f, patience, topic+" is in sync", func() bool {
			_, inSync, err := broker.Topic(f.limited(), f.client, topic)
			return err == nil && !slices.ContainsFunc(inSync, func(nodes []int32) bool { return len(nodes) < 3 })
		})
	}
}

// checkEmpty returns an error unless the group has finished all records, and written their letters.
func (f *fleet) checkEmpty() error {
	ctx := f.limited()
	ends, err := f.admin.ListEndOffsets(ctx, f.topic)
	if err != nil {
		return err
	}
	request := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: f.group,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: f.topic, Partitions: []int32{0, 1, 2}}}}}}
	r, err := request.RequestWith(ctx, f.client)
	if err != nil || len(r.Groups) == 0 || len(r.Groups[0].Topics) == 0 {
		return fmt.Errorf("the group is not described: %+v, %v", r, err)
	}
	for _, p := range r.Groups[0].Topics[0].Partitions {
		if p.ErrorCode != 0 || p.StartOffset != ends[f.topic][p.Partition].Offset {
			return fmt.Errorf("a partition has unfinished jobs: %+v", p)
		}
	}
	return nil
}

// TestGuideScalesOnBacklog reads the series of the guide's query from a queue without workers.
func TestGuideScalesOnBacklog(t *testing.T) {
	q := startNode(t).guideQueue(t)
	series := regexp.MustCompile(`query: max\((.*)\)`).FindStringSubmatch(guideBlock(t, "yaml"))[1]
	q.produce(append(jobs(3), job("", "troupe-delay-ms="+hour))...)
	wait.Until(t, patience, series+" counts the jobs that are due", func() bool {
		response, err := http.Get("http://" + q.Node(1).HTTP + "/metrics")
		q.must(err)
		defer response.Body.Close()
		metrics, err := io.ReadAll(response.Body)
		q.must(err)
		return strings.Contains(string(metrics), "\n"+series+" 3\n")
	})
}
