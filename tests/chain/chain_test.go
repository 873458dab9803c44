//go:build integration

package chain

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

const (
	partitions   = 6
	applications = 2
	pace         = 20 * time.Millisecond // time between two records to a partition
	killEvery    = 3 * time.Second       // average time between two kills
	// endPatience is how long the application may take to reach the end after the last kill.
	endPatience = 2 * time.Minute
)

// chain is one run of the test.
type chain struct {
	t       *testing.T
	cluster *broker.Cluster
	client  *kgo.Client

	// written counts the records sent to each partition. All are acknowledged once produceInput has
	// stopped.
	written   [partitions]int64
	producing sync.WaitGroup

	ending             atomic.Bool
	running            sync.WaitGroup
	mu                 sync.Mutex
	processes          [applications]*os.Process
	committed, aborted atomic.Int64
	starts             atomic.Int64
	kills, brokerKills int
}

// TestExactlyOnce runs the chain for the duration in TROUPE_CHAIN, by default 10 s.
func TestExactlyOnce(t *testing.T) {
	duration := 10 * time.Second
	if text := os.Getenv("TROUPE_CHAIN"); text != "" {
		var err error
		duration, err = time.ParseDuration(text)
		if err != nil {
			t.Fatalf("TROUPE_CHAIN=%s is not a duration such as 5m", text)
		}
	} else {
		long.Skip(t)
		t.Log("running for 10 s; set TROUPE_CHAIN=5m or run tests/chain/run for longer")
	}
	c := newChain(t)
	stop := c.produceInput()
	for name := range applications {
		c.running.Go(func() { c.run(name) })
	}
	c.killFor(duration)
	stop()
	c.awaitEnd()
	c.end()
	c.verify()
	t.Logf("%v: %d records, %d transactions committed, %d aborted; brokers killed %d times, applications %d times (and started %d times)",
		duration, c.total(), c.committed.Load(), c.aborted.Load(), c.brokerKills, c.kills, c.starts.Load())
}

// newChain starts a cluster of three nodes and creates the input and the output.
func newChain(t *testing.T) *chain {
	var at []broker.Place
	dir := t.TempDir()
	for i := range 3 {
		at = append(at, broker.Place{Data: filepath.Join(dir, fmt.Sprint(i+1))})
	}
	c := &chain{t: t, cluster: broker.NewCluster(t, at, "group.initial.rebalance.delay.ms=0")}
	c.client = c.cluster.NewClient(t)
	for _, topic := range []string{input, output} {
		if _, err := kadm.NewClient(c.client).CreateTopic(context.Background(), partitions, 3, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// produceInput writes increasing numbers to every partition of the input. The returned function
// stops it and waits until all records are acknowledged.
func (c *chain) produceInput() (stop func()) {
	client := c.cluster.NewClient(c.t, kgo.DefaultProduceTopic(input), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(100_000),
		kgo.RecordRetries(1<<30))
	ctx, cancel := context.WithCancel(context.Background())
	c.t.Cleanup(cancel)
	c.producing.Go(func() {
		for tick := time.NewTicker(pace); ctx.Err() == nil; <-tick.C {
			for p := range c.written {
				value := binary.BigEndian.AppendUint64(nil, uint64(c.written[p]))
				client.Produce(context.Background(), &kgo.Record{Partition: int32(p), Value: value}, func(_ *kgo.Record, err error) {
					if err != nil {
						c.t.Errorf("a record of the input failed: %v", err)
					}
				})
				c.written[p]++
			}
		}
	})
	return func() {
		cancel()
		c.producing.Wait()
		if err := client.Flush(context.Background()); err != nil {
			c.t.Error(err)
		}
	}
}

// total returns the number of records in the input.
func (c *chain) total() (n int64) {
	for _, of := range c.written {
		n += of
	}
	return n
}

// run keeps one instance of the application running. It is a process of this test binary; see
// roleVariable.
func (c *chain) run(name int) {
	for !c.ending.Load() {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", roleVariable, name), "CHAIN_BOOTSTRAP="+strings.Join(c.cluster.Addrs(), ","))
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			c.t.Error(err)
			return
		}
		c.starts.Add(1)
		c.setProcess(name, cmd.Process)
		c.countTransactions(bufio.NewScanner(out))
		c.setProcess(name, nil)
		cmd.Wait()
	}
}

// setProcess records the process of an instance, so that kill and end can find it.
func (c *chain) setProcess(name int, p *os.Process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.processes[name] = p
	if p != nil && c.ending.Load() {
		p.Kill()
	}
}

// countTransactions counts the transactions that an application reports, one per line.
func (c *chain) countTransactions(lines *bufio.Scanner) {
	for lines.Scan() {
		switch lines.Text() {
		case "true":
			c.committed.Add(1)
		case "false":
			c.aborted.Add(1)
		}
	}
}

// kill kills an instance of the application, if it runs.
func (c *chain) kill(name int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.processes[name]; p != nil {
		p.Kill()
		c.kills++
	}
}

// killFor kills random brokers and instances of the application for a while. Only one broker is
// down at a time, so that two of three remain.
func (c *chain) killFor(duration time.Duration) {
	for end := time.Now().Add(duration); ; {
		time.Sleep(killEvery/2 + rand.N(killEvery))
		if !time.Now().Before(end) {
			return
		}
		if rand.IntN(2) == 0 {
			c.kill(rand.IntN(applications))
			continue
		}
		b := c.cluster.Nodes[rand.IntN(3)]
		b.Kill()
		c.brokerKills++
		time.Sleep(rand.N(2 * time.Second))
		b.Start()
	}
}

// awaitEnd waits until the group has committed the end of the input.
func (c *chain) awaitEnd() {
	for end := time.Now().Add(endPatience); ; time.Sleep(100 * time.Millisecond) {
		uncommitted, err := c.uncommitted()
		if err == nil && uncommitted == [partitions]int64{} {
			return
		}
		if time.Now().After(end) {
			c.explain()
			c.t.Fatalf("%v after the last fault, of the partitions' %d records %d are not committed: %v", endPatience, c.written, uncommitted, err)
		}
	}
}

// uncommitted returns how many records of each partition the group has not committed yet.
func (c *chain) uncommitted() (uncommitted [partitions]int64, err error) {
	ctx, done := context.WithTimeout(context.Background(), 10*time.Second)
	defer done()
	offsets, err := kadm.NewClient(c.client).FetchOffsets(ctx, group)
	uncommitted = c.written
	offsets.Each(func(o kadm.OffsetResponse) { uncommitted[o.Partition] -= o.At })
	return uncommitted, err
}

// explain logs the state of the group, its transactions and the output.
func (c *chain) explain() {
	for _, args := range [][]string{{"group", "describe", group}, {"partition", "list", output}} {
		out, err := broker.Command(c.t, append(args, "--bootstrap", strings.Join(c.cluster.Addrs(), ","))...).CombinedOutput()
		c.t.Logf("troupe %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	admin := kadm.NewClient(c.client)
	transactions, err := admin.DescribeTransactions(context.Background(), "chain-0", "chain-1")
	c.t.Logf("transactions: %+v %v", transactions, err)
	stable, err := admin.ListCommittedOffsets(context.Background(), output)
	c.t.Logf("last stable offsets of the output: %+v %v", stable, err)
	ends, err := admin.ListEndOffsets(context.Background(), output)
	c.t.Logf("end offsets of the output: %+v %v", ends, err)
}

// end kills the application and waits for its end.
func (c *chain) end() {
	c.ending.Store(true)
	for name := range applications {
		c.mu.Lock()
		if p := c.processes[name]; p != nil {
			p.Kill()
		}
		c.mu.Unlock()
	}
	c.running.Wait()
}

// verify compares the committed output with the input. Each number must be there once. The numbers
// are in order, because each partition of the input is copied to one partition of the output.
func (c *chain) verify() {
	client := c.cluster.NewClient(c.t, broker.FromStart(output, partitions), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var next [partitions]int64
	lost, duplicated := 0, 0
	for read := int64(0); read < c.total(); {
		ctx, done := context.WithTimeout(context.Background(), 20*time.Second)
		fetches := client.PollFetches(ctx)
		done()
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("after %d of %d records of the output: %v", read, c.total(), err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			read++
			n, want := int64(binary.BigEndian.Uint64(r.Value)), &next[r.Partition]
			if n < *want {
				duplicated++
				return
			}
			lost += int(n - *want)
			*want = n + 1
		})
	}
	for p, n := range next {
		lost += int(c.written[p] - n)
	}
	if lost+duplicated > 0 {
		c.t.Errorf("of %d records %d are lost and %d are duplicated", c.total(), lost, duplicated)
	}
	c.checkEnd(client)
}

// checkEnd checks that no records follow in the output.
func (c *chain) checkEnd(client *kgo.Client) {
	ctx, done := context.WithTimeout(context.Background(), 2*time.Second)
	defer done()
	if n := client.PollFetches(ctx).NumRecords(); n > 0 {
		c.t.Errorf("the output has %d records too many", n)
	}
}
