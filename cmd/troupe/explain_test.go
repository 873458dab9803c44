//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
)

// patient is a cluster in which something is stuck.
type patient struct {
	*embed.Cluster
	t *testing.T
}

func (p patient) run(args ...string) (code int, output string) {
	end := slices.Index(append(slices.Clip(args), "--"), "--")
	code, out, problems := command(slices.Concat(args[:end], []string{"-b", strings.Join(p.Addrs(), ",")}, args[end:])...)
	return code, out + problems
}

// await repeats an explanation until its exit code and its summary are as expected.
func (p patient) await(code int, kind, name string, summary ...string) (e admin.Explanation) {
	p.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got, out := p.run("explain", kind, name, "--json", "--patience", "1s", "--watch", "1ms")
		e = admin.Explanation{}
		lacks := func(part string) bool { return !strings.Contains(e.Summary, part) }
		if got == code && json.Unmarshal([]byte(out), &e) == nil && !slices.ContainsFunc(summary, lacks) {
			p.t.Log(e.Summary)
			return e
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("want the exit code %d and %q, got %d: %s", code, summary, got, out)
		}
	}
}

// mend runs the printed remedy that has a command.
func (p patient) mend(e admin.Explanation, name string) string {
	p.t.Helper()
	for _, r := range e.Causes[0].Remedies {
		if strings.HasPrefix(r.Command, "troupe "+name) {
			if !strings.Contains(r.Command, p.Addrs()[0]) {
				p.t.Fatalf("%s does not name the cluster", r.Command)
			}
			code, out, problems := command(strings.Fields(r.Command)[1:]...)
			if code != exitOK {
				p.t.Fatalf("%s: %s%s", r.Command, out, problems)
			}
			return out
		}
	}
	p.t.Fatalf("no remedy with %s: %+v", name, e)
	return ""
}

func (p patient) refuses(reason string, args ...string) {
	p.t.Helper()
	if code, out := p.run(args...); code != exitFailed || !strings.Contains(out, reason) {
		p.t.Errorf("%s: want a refusal with %q, got %d: %s", args, reason, code, out)
	}
}

func (p patient) write(client *kgo.Client, topic string, partition int32, values ...string) {
	p.t.Helper()
	for _, v := range values {
		if err := client.ProduceSync(p.t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte(v)}).FirstErr(); err != nil {
			p.t.Fatal(err)
		}
	}
}

func (p patient) producer(opts ...kgo.Opt) *kgo.Client {
	return p.NewClient(append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// begin returns a producer with a transaction that no timeout ends within the test.
func (p patient) begin(id string) *kgo.Client {
	client := p.producer(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	if err := client.BeginTransaction(); err != nil {
		p.t.Fatal(err)
	}
	return client
}

func startPatient(t *testing.T) *embed.Cluster {
	return embed.Start(t, embed.Set(broker.NoVerification, "false"), embed.Set("group.consumer.heartbeat.interval.ms", "200"),
		embed.Set("group.consumer.min.heartbeat.interval.ms", "200"), embed.Set("group.consumer.max.session.timeout.ms", "300000"),
		embed.Set("group.consumer.session.timeout.ms", "300000"))
}

func TestExplainOpenTransaction(t *testing.T) {
	t.Parallel()
	p := patient{startPatient(t), t}
	p.CreateTopic("orders", 1)
	p.write(p.producer(), "orders", 0, "first")
	p.consume("orders", "", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	producer := p.begin("billing")
	p.write(producer, "orders", 0, "open")

	p.await(exitWarning, "group", "orders", "last stable offset", "Transaction billing")
	p.await(exitWarning, "topic", "orders", "Transaction billing", "orders/0")
	e := p.await(exitWarning, "transaction", "billing", "timeout of 10 min")
	if !strings.Contains(strings.Join(e.Evidence, ""), "read_committed: orders") {
		t.Errorf("the group is not named: %q", e.Evidence)
	}
	id, _, _ := producer.ProducerID(t.Context())
	p.refuses("does not hang", "txn", "end", "--producer", fmt.Sprint(id))
	p.mend(e, "txn end")
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the producer is not fenced")
	}
	p.await(exitOK, "transaction", "billing", "No transaction is open")
	p.await(exitOK, "topic", "orders", "is not stuck")
	p.await(exitOK, "group", "orders", "lag of 2 is only transaction markers or aborted records")
	p.refuses("no open transaction", "txn", "end", "billing")
	p.refuses("TRANSACTIONAL_ID_NOT_FOUND", "txn", "end", "nobody")
	p.refuses("TRANSACTIONAL_ID_NOT_FOUND", "explain", "transaction", "nobody")
	p.refuses("no such group", "explain", "group", "nobody")
	p.refuses("nothing", "explain", "topic", "nothing")
}

func TestExplainHangingTransaction(t *testing.T) {
	t.Parallel()
	p := patient{startPatient(t), t}
	p.CreateTopic("orders", 1)
	producer := broker.HangTransaction(t, p.NewClient(), "late", "orders")
	p.write(p.producer(), "orders", 0, "after")

	e := p.await(exitWarning, "topic", "orders", fmt.Sprintf("producer %d hangs in orders/0", producer))
	p.await(exitWarning, "transaction", "late", "hangs in orders/0")
	p.await(exitWarning, "transaction", fmt.Sprint("--producer=", producer), "hangs in orders/0")
	if _, out := p.run("txn", "hanging", "--older", "0s"); !strings.Contains(out, "orders") {
		t.Errorf("it is not listed: %s", out)
	}
	p.awaitFinding(admin.FindingHangingTransaction)
	p.mend(e, "txn end --producer")
	broker.HangTransaction(t, p.NewClient(), "later", "orders")
	if code, out := p.run("txn", "end", "later"); code != exitOK || !strings.Contains(out, "offset 3 of orders:0") {
		t.Errorf("by its transactional id: %s", out)
	}
	p.await(exitOK, "topic", "orders", "is not stuck")
	if got := embed.Values(p.ReadAll("orders")); !slices.Equal(got, []string{"after"}) {
		t.Errorf("the topic has %q", got)
	}
}

func (p patient) awaitFinding(kind admin.FindingKind) {
	p.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(250 * time.Millisecond) {
		_, out := p.run("doctor", "--json")
		if strings.Contains(out, `"`+string(kind)+`"`) {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("doctor does not find %s: %s", kind, out)
		}
	}
}

func TestExplainReplicas(t *testing.T) {
	t.Parallel()
	p := patient{embed.Start(t, embed.Nodes(3)), t}
	p.CreateTopic("orders", 1, "min.insync.replicas=2")
	p.CreateTopic("strict", 1, "min.insync.replicas=3")
	p.write(p.producer(), "orders", 0, "first")
	p.await(exitOK, "topic", "orders", "all replicas are in sync")

	full := p.Leader("orders", 0)%3 + 1
	p.FillDisk(full)
	p.write(p.producer(), "orders", 0, "second")
	e := p.await(exitWarning, "topic", "orders", fmt.Sprintf("disk of node %d is full", full))
	if last := e.Causes[len(e.Causes)-1]; last.Reason != admin.ReasonLaggingReplica || !strings.Contains(last.Text, "B behind") {
		t.Errorf("the lagging replica is not named: %+v", e.Causes)
	}
	p.FreeDisk(full)
	p.await(exitOK, "topic", "orders", "is not stuck")
	p.await(exitOK, "topic", "strict", "is not stuck")

	// A commit that is decided stays so, however long its marker takes.
	producer := p.begin("billing")
	p.write(producer, "strict", 0, "decided")
	down := p.Leader("strict", 0)%3 + 1
	p.Kill(down)
	p.await(exitWarning, "topic", "orders", fmt.Sprintf("Node %d is out of sync in orders/0", down), "is down")
	p.await(exitWarning, "topic", "strict", "min.insync.replicas=3")
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	e = p.await(exitWarning, "transaction", "billing", "decided to commit", "min.insync.replicas=3")
	p.refuses("decided to commit", "txn", "end", "billing")
	p.refuses("decided to commit", "txn", "abort", "strict:0", "--start-offset", "0", "--force")
	p.mend(e, "config set")
	p.await(exitOK, "transaction", "billing", "No transaction is open")
	p.Restart(down)
	p.await(exitOK, "topic", "orders", "is not stuck")
	if got := embed.Values(p.ReadAll("strict")); !slices.Equal(got, []string{"decided"}) {
		t.Errorf("the topic has %q", got)
	}
}

func TestExplainMoveAndLeader(t *testing.T) {
	t.Parallel()
	p := patient{embed.Start(t, embed.Nodes(3)), t}
	p.CreateTopic("orders", 1)
	p.write(p.producer(), "orders", 0, "first")
	move := func(args ...string) {
		if code, out := p.run(append([]string{"partition", "move", "orders/0", "--to"}, args...)...); code != exitOK {
			t.Fatal(out)
		}
	}
	move("1", "--wait")
	p.FillDisk(2)
	move("1,2")
	p.Kill(2)
	p.mend(p.await(exitWarning, "topic", "orders", "A move of orders/0 waits for node 2"), "partition move")
	p.await(exitOK, "topic", "orders", "is not stuck")
	p.FreeDisk(2)
	p.Restart(2)
	p.Kill(1)
	p.await(exitWarning, "topic", "orders", "No leader answers for orders/0", "node 1")
}
