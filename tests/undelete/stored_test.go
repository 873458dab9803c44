//go:build integration

package undelete

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

// fill writes about 4 MB in many batches, evenly to the partitions.
func (c cluster) fill(topic string) {
	client := c.NewClient(c.t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(50_000),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	var records []*kgo.Record
	for range 400 {
		records = append(records, &kgo.Record{Topic: topic, Value: make([]byte, 10_000)})
	}
	c.must(client.ProduceSync(c.ctx(), records...).FirstErr())
}

func (c cluster) awaitOutput(line, wanted string) {
	c.t.Helper()
	wait.Until(c.t, patience, line+" prints "+wanted, func() bool {
		out, _ := c.try(line)
		return strings.Contains(out, wanted)
	})
}

func TestAReplacedNodeIsNotReadyWithoutADeletedTopic(t *testing.T) {
	c := start(t, 3)
	c.run("config set broker default follower.replication.throttled.rate=20000")
	c.run("topic create orders -p 1 -r 3 -c min.insync.replicas=2")
	c.fill("orders")
	c.run("config set topic orders follower.replication.throttled.replicas=*")
	c.run("topic delete orders")
	c.Node(3).Kill()
	c.must(os.RemoveAll(c.Node(3).Data))
	c.Node(3).Start()
	isReady := func() bool {
		response, err := http.Get("http://" + c.Node(3).HTTP + "/readyz")
		c.must(err)
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	}
	c.awaitOutput("doctor", "1 replicas here have not caught up")
	commands := []string{"doctor", "cluster status", "partition list --troubled", "cluster what-if --node 1 --node 2"}
	for _, command := range commands {
		c.awaitOutput(command, "orders~")
	}
	if isReady() {
		t.Fatal("the node is ready before it has copied the topic")
	}
	c.run("config set broker default follower.replication.throttled.rate=1000000000")
	wait.Until(t, patience, "the node is ready", isReady)
	c.awaitOutput("cluster status", "under-replicated 0")
}

func TestABalanceKeepsItsThrottleThroughADeletion(t *testing.T) {
	c := start(t, 2)
	c.run("topic create orders -p 2 -r 1")
	a := admin.NewClient(c.NewClient(t))
	moves := []admin.Move{{Topic: "orders", Replicas: []int32{1}},
		{Topic: "orders", Partition: 1, Replicas: []int32{1}}}
	_, err := a.StartMoves(c.ctx(), moves, admin.MoveOptions{})
	c.must(errors.Join(err, a.AwaitMoves(c.ctx(), moves, nil)))
	c.fill("orders")
	ended := make(chan error, 1)
	go func() {
		_, err := a.Balance(t.Context(), admin.BalanceOptions{Throttle: 2000}, nil)
		ended <- err
	}()
	c.awaitOutput("partition list --moving", "orders")
	for _, step := range [][2]string{{"topic delete orders", "orders~"}, {"topic undelete orders --as old", "old/"}} {
		c.run(step[0])
		c.awaitOutput("config describe broker 2", step[1])
		select {
		case err := <-ended:
			t.Fatalf("the balance has ended after '%s': %v", step[0], err)
		case <-time.After(time.Second): // ample for the copy without a throttle
		}
		c.run("partition list --moving", strings.TrimSuffix(step[1], "/"))
	}
}

func TestTinyTopicsArePurgedBeforeAValuableOne(t *testing.T) {
	c := start(t, 3, "deleted.topic.max.partitions=6")
	c.run("topic create orders -p 3")
	c.fill("orders")
	c.run("topic delete orders")
	c.restart()
	for i := range 6 {
		name := fmt.Sprint("test-", i)
		c.run("topic create -p 1 " + name)
		c.write(name, "a")
		c.run("topic delete " + name)
	}
	wait.Until(t, patience, "the cap holds", func() bool { return len(c.deleted()) == 4 })
	if all := c.deleted(); !slices.ContainsFunc(all, func(t admin.DeletedTopic) bool { return t.Name == "orders" }) {
		t.Errorf("%+v", all)
	}
}

func TestATopicOnALostNodeHoldsNoTransactionOnceItIsDeleted(t *testing.T) {
	c := start(t, 3, "transaction.state.log.num.partitions=1")
	c.run("topic create orders -p 1 -r 1")
	a, moves := admin.NewClient(c.NewClient(t)), []admin.Move{{Topic: "orders", Replicas: []int32{3}}}
	_, err := a.StartMoves(c.ctx(), moves, admin.MoveOptions{})
	c.must(errors.Join(err, a.AwaitMoves(c.ctx(), moves, nil)))
	c.run("topic create other -p 1 -r 3")
	producer := c.NewClient(t, kgo.TransactionalID("pay"), kgo.TransactionTimeout(5*time.Minute))
	write := func(topic, value string) {
		c.must(producer.BeginTransaction())
		c.must(producer.ProduceSync(c.ctx(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
	write("orders", "committed")
	c.Node(3).Kill()
	c.awaitOutput("cluster status", "without a leader 1")
	c.run("topic delete orders")
	c.must(producer.EndTransaction(c.ctx(), kgo.TryCommit))
	write("other", "aborted")
	c.must(producer.EndTransaction(c.ctx(), kgo.TryAbort))

	c.restart()
	c.run("topic undelete orders")
	wait.Until(t, patience, "the marker arrives", func() bool {
		stable, _ := c.kadm().ListCommittedOffsets(c.ctx(), "orders")
		return stable["orders"][0].Offset >= 2
	})
	c.wantValues("orders", "committed")
}

func TestTheOffsetsOfADeletedTopicFitIntoSmallSegments(t *testing.T) {
	c := start(t, 1, "offsets.topic.segment.bytes=4096", "offsets.topic.num.partitions=1")
	c.run("topic create orders -p 10")
	var offsets kadm.Offsets
	for i := range int32(10) {
		offsets.AddOffset("orders", i, 0, -1)
	}
	for i := range 20 {
		c.must(c.kadm().CommitAllOffsets(c.ctx(), fmt.Sprint("group-", i), offsets))
	}
	c.run("topic delete orders")
	c.run("topic undelete orders")
	got, err := c.kadm().FetchOffsets(c.ctx(), "group-19")
	if err != nil || len(got["orders"]) != 10 || strings.Contains(c.Node(1).Log(), "could not be written") {
		t.Errorf("the offsets are %v: %v", got, err)
	}
}
