//go:build integration

package restore

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// newPair returns a cluster whose topic pair has replicas on nodes 2 and 1, and needs only one.
func newPair(t *testing.T, settings ...string) *cluster {
	c := newCluster(t, append(settings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=2")...)
	c.awaitInSync()
	c.troupe("topic", "create", "pair", "--partitions", "1", "--replicas", "2", "-b", c.Node(3).Addr)
	c.placePair()
	return c
}

func (c *cluster) placePair() {
	c.troupe("topic", "alter", "pair", "--config", "min.insync.replicas=1", "-b", c.Node(3).Addr)
	c.troupe("partition", "move", "pair/0", "--to", "2,1", "--wait", "-b", c.Node(3).Addr)
}

// leavePair stops node 1, and has node 2 lead pair alone. A busy machine can put node 2 out of sync
// for a moment, and the partition would then be left without a leader.
func (c *cluster) leavePair() {
	c.t.Helper()
	client := c.NewClient(c.t)
	defer client.Close()
	await := func(what string, holds func(leader int32, inSync []int32) bool) {
		wait.Until(c.t, patience, what, func() bool {
			leaders, inSync, err := broker.Topic(c.t.Context(), client.Broker(3), "pair")
			return err == nil && holds(leaders[0], inSync[0])
		})
	}
	await("both replicas of pair in sync", func(_ int32, inSync []int32) bool { return len(inSync) == 2 })
	c.stop(1)
	await("node 2 the leader of pair", func(leader int32, _ []int32) bool { return leader == 2 })
}

func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	c.t.Cleanup(cancel)
	return ctx
}

// write writes n records to pair.
func (c *cluster) write(client *kgo.Client, value string, n int) {
	c.t.Helper()
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Topic: "pair", Value: []byte(value)})
	}
	if err := client.ProduceSync(c.context(), records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
}

// electStale crashes node 2, and elects node 1, which was stopped.
func (c *cluster) electStale() {
	c.t.Helper()
	c.Node(2).Kill()
	c.electFirst()
}

// electFirst starts node 1 and elects it, while node 2 does not answer.
func (c *cluster) electFirst() {
	c.t.Helper()
	c.Node(1).Begin()
	client := c.NewClient(c.t)
	wait.Until(c.t, patience, "node 1 elected", func() bool {
		// It is refused until node 2 is fenced.
		_ = broker.Command(c.t, "partition", "elect", "pair/0", "--unclean", "-b", c.Node(3).Addr).Run()
		leaders, _, _ := broker.Topic(c.t.Context(), client, "pair")
		return slices.Equal(leaders, []int32{1})
	})
}

// recoverStale has node 1 continue too, by a recovery without node 2. Node 3 has the coordinators'
// newest state.
func (c *cluster) recoverStale() {
	c.t.Helper()
	c.Node(2).Signal(syscall.SIGSTOP)
	c.Node(3).Kill()
	c.Node(2).Kill()
	c.troupe("cluster", "recover", "--data", c.Node(1).Data, "--data", c.Node(3).Data, "--execute")
	c.Node(3).Begin()
	c.Node(1).Start()
}

// afterEachLoss runs a test with both ways in which node 1 continues without node 2's records.
func afterEachLoss(t *testing.T, test func(t *testing.T, lose func(*cluster))) {
	long.Skip(t)
	t.Parallel()
	t.Run("election", func(t *testing.T) { test(t, (*cluster).electStale) })
	t.Run("recovery", func(t *testing.T) { test(t, (*cluster).recoverStale) })
}

func (c *cluster) wantAside(n int32, first, next int64) {
	c.t.Helper()
	c.Node(n).AwaitLog("committed records set aside")
	if files := c.aside(n); len(files) != 1 || files[0].First != first || files[0].Next != next {
		c.t.Errorf("set aside: %+v, want %d to %d", files, first, next)
	}
}

func (c *cluster) awaitLogOfAny(text string) {
	c.t.Helper()
	wait.Until(c.t, patience, text, func() bool {
		return slices.ContainsFunc(c.Nodes, func(b *broker.Broker) bool { return strings.Contains(b.Log(), text) })
	})
}

func TestLostTailIsSetAsideAndGroupsMoveBack(t *testing.T) { afterEachLoss(t, testLostTail) }

// testLostTail has node 2 return without high watermarks, as after a crash right after the write. A
// group had read that tail.
func testLostTail(t *testing.T, lose func(*cluster)) {
	c := newPair(t)
	client := c.NewClient(t)
	commit := func(group string, at int64) {
		offsets := kadm.Offsets{}
		offsets.AddOffset("pair", 0, at, -1)
		if err := kadm.NewClient(client).CommitAllOffsets(c.context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
	c.write(client, "kept", 10)
	commit("slow", 5)
	c.leavePair()
	c.write(client, "lost", 10)
	commit("fast", 20)
	lose(c)
	c.write(c.NewClient(t), "new", 15)
	if err := os.RemoveAll(filepath.Join(c.Node(2).Data, "metadata", "watermarks")); err != nil {
		t.Fatal(err)
	}
	c.Node(2).Start()
	c.wantAside(2, 10, 20)

	wantOffset := func(group string, want int64) {
		t.Helper()
		var got kadm.OffsetResponses
		wait.Until(c.t, patience, "offsets fetched", func() bool {
			var err error
			fresh := c.NewClient(t) // it has cached no coordinator that is down
			defer fresh.Close()
			got, err = kadm.NewClient(fresh).FetchOffsets(c.context(), group)
			return err == nil
		})
		if at, _ := got.Lookup("pair", 0); at.At != want {
			t.Errorf("group %s is at %d, want %d", group, at.At, want)
		}
	}
	wantOffset("fast", 10)
	wantOffset("slow", 5)
	c.awaitLogOfAny("committed offset moved back")
	commit("fast", 25)
	wantOffset("fast", 25)
}

// TestAReplicaThatMovedAfterAnUncleanElectionIsSetAside moves the partition off node 2, which has
// missed the election. Node 1 has won it, and sets nothing aside when it is left too.
func TestAReplicaThatMovedAfterAnUncleanElectionIsSetAside(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	for name, signal := range map[string]syscall.Signal{"crashed": syscall.SIGKILL, "frozen": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			c := newPair(t)
			client := c.NewClient(t)
			c.write(client, "kept", 10)
			c.leavePair()
			c.write(client, "lost", 10)
			c.Node(2).Signal(signal)
			c.electFirst()
			c.troupe("partition", "move", "pair/0", "--to", "3", "--wait", "-b", c.Node(3).Addr)
			if signal == syscall.SIGSTOP {
				c.Node(2).Signal(syscall.SIGCONT)
			} else {
				c.Node(2).Kill()
				c.Node(2).Start()
			}
			c.Node(2).AwaitLog("committed records set aside")
			wait.Until(c.t, patience, "the lost records set aside", func() bool {
				return slices.ContainsFunc(c.aside(2), func(f asideFile) bool { return f.First <= 10 && f.Next == 20 })
			})
			if files := c.aside(1); len(files) > 0 {
				t.Errorf("node 1 has set aside %+v", files)
			}
		})
	}
}

func TestTransactionsWithLostMarkersEnd(t *testing.T) { afterEachLoss(t, testLostMarkers) }

func testLostMarkers(t *testing.T, lose func(*cluster)) {
	c := newPair(t)
	producers := map[string]*kgo.Client{}
	begin := func(id, value string) {
		if producers[id] == nil {
			producers[id] = c.NewClient(t, kgo.TransactionalID(id), kgo.TransactionTimeout(5*patience))
		}
		if err := producers[id].BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		c.write(producers[id], value, 1)
	}
	end := func(id string, how kgo.TransactionEndTry) {
		if err := producers[id].EndTransaction(c.context(), how); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range []string{"committed", "aborted", "forgotten", "ongoing"} {
		begin(id, id)
	}
	c.leavePair()
	end("committed", kgo.TryCommit)
	end("aborted", kgo.TryAbort)
	end("forgotten", kgo.TryAbort)
	begin("forgotten", "lost")
	end("forgotten", kgo.TryCommit)
	wait.Until(c.t, patience, "all markers written", func() bool {
		// It fails while node 3 still names node 1 as a coordinator.
		out, err := broker.Command(t, "txn", "describe", "committed", "aborted", "forgotten", "-b", c.Node(3).Addr).Output()
		return err == nil && !strings.Contains(string(out), "Prepare")
	})
	lose(c)
	c.Node(2).Start()
	c.Node(1).AwaitLog("transaction aborted: its outcome was lost")
	delete(producers, "forgotten") // a recovery fences it
	begin("forgotten", "next")
	end("forgotten", kgo.TryCommit)
	c.awaitLogOfAny("transaction aborted and its producer fenced")
	if err := producers["ongoing"].EndTransaction(c.context(), kgo.TryCommit); err == nil {
		t.Error("a transaction that may have lost records has committed")
	}

	var got string
	wait.Until(c.t, patience, "no transaction open", func() bool {
		got = c.troupe("consume", "pair", "--from", "start", "--until-end", "--read-committed", "-b", c.Node(3).Addr)
		return strings.Contains(got, "next")
	})
	if got != "committed\nnext\n" {
		t.Errorf("read_committed gets %q", got)
	}
}

func TestUncleanElectionMovesJetStreamConsumersBack(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	c.awaitInSync()
	conn, err := nats.Connect(c.Node(3).NATS, nats.IgnoreDiscoveredServers())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(c.context(), jetstream.StreamConfig{Name: "pair", Replicas: 2}); err != nil {
		t.Fatal(err)
	}
	c.placePair()
	var reader jetstream.Consumer
	wait.Until(c.t, patience, "a consumer", func() bool {
		reader, err = js.CreateOrUpdateConsumer(t.Context(), "pair", jetstream.ConsumerConfig{Durable: "reader", AckWait: time.Second})
		return err == nil
	})
	pass := func(text string) {
		wait.Until(c.t, patience, text+" published", func() bool {
			_, err := js.Publish(t.Context(), "pair", []byte(text), jetstream.WithMsgID(text))
			return err == nil
		})
		wait.Until(c.t, patience, text+" delivered", func() bool {
			m, err := reader.Next(jetstream.FetchMaxWait(time.Second))
			return err == nil && m.DoubleAck(t.Context()) == nil && string(m.Data()) == text
		})
	}
	pass("kept")
	c.leavePair()
	pass("lost")
	c.electStale()
	pass("new")
	c.Node(1).AwaitLog("consumer moved back")
}

func TestSourcesMoveBackAndMirrorsReportIt(t *testing.T) { afterEachLoss(t, testCopiesAfterLoss) }

func testCopiesAfterLoss(t *testing.T, lose func(*cluster)) {
	c := newCluster(t)
	c.awaitInSync()
	conn, err := nats.Connect(c.Node(3).NATS, nats.IgnoreDiscoveredServers(), nats.ReconnectWait(100*time.Millisecond), nats.MaxReconnects(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	origin := &jetstream.StreamSource{Name: "pair"}
	for _, config := range []jetstream.StreamConfig{{Name: "pair", Replicas: 2},
		{Name: "mirror", Replicas: 3, Mirror: origin}, {Name: "sourced", Replicas: 3, Sources: []*jetstream.StreamSource{origin}}} {
		if _, err := js.CreateStream(c.context(), config); err != nil {
			t.Fatal(err)
		}
	}
	c.placePair()
	await := func(name string, holds func(*jetstream.StreamInfo) bool) {
		wait.Until(c.t, patience, "the state of "+name, func() bool {
			s, err := js.Stream(t.Context(), name)
			return err == nil && holds(s.CachedInfo())
		})
	}
	pass := func(text string, copies uint64) {
		wait.Until(c.t, patience, text+" published", func() bool {
			_, err := js.Publish(t.Context(), "pair", []byte(text), jetstream.WithMsgID(text))
			return err == nil
		})
		await("sourced", func(i *jetstream.StreamInfo) bool { return i.State.Msgs == copies })
	}
	pass("kept", 1)
	c.leavePair()
	pass("lost", 2)
	await("mirror", func(i *jetstream.StreamInfo) bool { return i.State.Msgs == 2 })
	lose(c)
	pass("new", 3)
	c.awaitLogOfAny("source moved back")
	c.awaitLogOfAny("mirror differs from its origin")
	wait.Until(c.t, patience, "an error in the mirror's info", func() bool {
		m, err := conn.Request("$JS.API.STREAM.INFO.mirror", nil, time.Second)
		return err == nil && strings.Contains(string(m.Data), "lost its messages from sequence 2 on")
	})
}

func TestThePlanNamesALogThatWasMovedAway(t *testing.T) {
	long.Skip(t)
	c := newPair(t)
	c.write(c.NewClient(t), "kept", 10)
	c.leavePair()
	c.troupe("partition", "move", "pair/0", "--to", "2", "--wait", "-b", c.Node(3).Addr)
	c.stop(3)
	plan := c.troupe("cluster", "recover", "--data", c.Node(1).Data, "--data", c.Node(3).Data)
	if !strings.Contains(plan, "its log from before a move is on node 1:") {
		t.Errorf("the plan is:\n%s", plan)
	}
}
