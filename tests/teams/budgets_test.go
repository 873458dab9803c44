//go:build integration

package teams

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

var uncompressed = kgo.ProducerBatchCompression(kgo.NoCompression())

// store writes a record of 10 KB, in a batch of its own.
func store(t *testing.T, client *kgo.Client, topic, key string) error {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(key), Value: make([]byte, 10_000)}).FirstErr()
}

// fill writes records with the keys from 0 on, and then sets a budget that they exceed.
func (n *node) fill(client *kgo.Client, topic string, records int, limit string) {
	n.t.Helper()
	for i := range records {
		must(n.t, store(n.t, client, topic, fmt.Sprint(i)))
	}
	n.troupe("budget set pay. --bytes " + limit)
	awaitFull(n.t, n.root, true)
}

// awaitFull waits for a state of the only budget, and for its size to be known.
func awaitFull(t *testing.T, from kmsg.Requestor, isFull bool) (use protocol.BudgetUse) {
	t.Helper()
	wait.NoError(t, patience, func() error {
		all, err := budget.List(t.Context(), from)
		if err != nil || len(all) != 1 || all[0].UsedBytes < 0 || all[0].IsFull != isFull {
			return fmt.Errorf("the budgets are %+v, want one with full=%t: %v", all, isFull, err)
		}
		use = all[0]
		return nil
	})
	return use
}

// awaitRefusal waits until the leader has learned that the budget is full.
func awaitRefusal(t *testing.T, write func() error) {
	t.Helper()
	wait.NoError(t, patience, func() error {
		if err := write(); !errors.Is(err, kerr.PolicyViolation) {
			return fmt.Errorf("the write ends with %v", err)
		}
		return nil
	})
}

// member runs a command as somebody in the group payments.
func (n *node) member(input, line string, want ...string) {
	n.t.Helper()
	token := file(n.t, n.Token("ann", "payments"))
	expect(n.t, n.run(input, append(strings.Fields(line), "--token-file", token)...), want...)
}

func TestATeamAtItsLimitOfBytesCanDoAllButWrite(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn, "transaction.state.log.num.partitions=1")
	for _, kind := range []string{"topic", "group", "txn"} {
		n.troupe("acl allow Group:payments all " + kind + " pay. --prefix --principal")
	}
	n.troupe("topic create pay.in pay.txn other -p 1")
	ctx, login := t.Context(), byToken(n.Token("ann", "payments"))
	team, open := n.NewClient(t, login, uncompressed), n.NewClient(t, login, kgo.TransactionalID("pay.t"))
	must(t, open.BeginTransaction())
	must(t, store(t, open, "pay.txn", "open"))
	n.fill(team, "pay.in", 20, "150KB")

	awaitRefusal(t, func() error { return store(t, team, "pay.in", "refused") })
	n.member("x\n", "produce pay.in", "the budget of the prefix 'pay.' has no bytes left", "failed")
	n.member("", "budget set pay. --bytes 1GiB", "ask an operator", "failed")
	n.member("", "budget unset pay.", "ask an operator", "failed")
	n.member("", "budget list", "pay.", "full")
	expect(t, n.run("", "budget", "list", "--token-file", file(t, n.Token("bob", "search"))), "!pay.")
	n.troupe("doctor --json", `"budget-full"`, "failed")
	if got := metric(t, `budget_full{prefix="pay."`, n.Broker); got != 1 {
		t.Errorf("troupe_budget_full is %d", got)
	}
	n.produce("other")

	must(t, open.EndTransaction(ctx, kgo.TryCommit))
	reader := n.NewClient(t, login, kgo.ConsumerGroup("pay.g"), kgo.ConsumeTopics("pay.in", "pay.txn"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	read(t, reader, 21)
	must(t, reader.CommitUncommittedOffsets(ctx))

	// The records are a part of the only segment, which stays on the disk.
	n.member("", "topic delete-records pay.in=-13")
	awaitFull(t, n.root, false)
	n.troupe("doctor --json", `"budget-filling"`, `!"budget-full"`, "failed")
	wait.NoError(t, patience, func() error { return store(t, team, "pay.in", "again") })
}

func TestTombstonesFreeAFullBudget(t *testing.T) {
	t.Parallel()
	n := start(t, "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0", "log.cleaner.backoff.ms=100")
	n.troupe("topic create pay.state -p 1 --config cleanup.policy=compact")
	client := n.NewClient(t, byPassword("root", password), uncompressed)
	n.fill(client, "pay.state", 20, "150KB")
	awaitRefusal(t, func() error { return store(t, client, "pay.state", "0") })
	for i := range 10 {
		must(t, n.root.ProduceSync(t.Context(), &kgo.Record{Topic: "pay.state", Key: fmt.Append(nil, i)}).FirstErr())
	}
	if use := awaitFull(t, n.root, false); use.UsedBytes < 100_000 {
		t.Errorf("only %d bytes are left of the keys that were not deleted", use.UsedBytes)
	}
}

func TestTombstonesCannotFillTheDisk(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.troupe("topic create pay.state -p 1 --config cleanup.policy=compact")
	client := n.NewClient(t, byPassword("root", password), uncompressed)
	n.fill(client, "pay.state", 20, "150KB")
	remove := func() error {
		tombstone := &kgo.Record{Topic: "pay.state", Key: make([]byte, 500_000)}
		return client.ProduceSync(t.Context(), tombstone).FirstErr()
	}
	for range 2 { // the reserve is 1 MiB more than the partition has
		awaitRefusal(t, func() error { return store(t, client, "pay.state", "0") })
		must(t, errors.Join(remove(), remove(), remove()))
		for i := 0; !errors.Is(remove(), kerr.PolicyViolation); i++ {
			if i == 20 {
				t.Fatal("a full budget takes 10 MB of tombstones")
			}
		}
		n.troupe("budget set pay. --bytes 1GB")
		wait.NoError(t, patience, func() error { return store(t, client, "pay.state", "0") })
		n.troupe("budget set pay. --bytes 150KB")
		awaitFull(t, n.root, true)
	}
}

func TestBudgetsHoldForNATSClients(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(1)
	must(t, err)
	n := start(t, "nats.listener="+ports[0], "nats.security.protocol=SASL_PLAINTEXT")
	conn, err := nats.Connect(ports[0], nats.UserInfo("root", password))
	must(t, err)
	defer conn.Close()
	js, _ := conn.JetStream()
	n.troupe("budget set KV_pay --partitions 1 --retention 30d")
	_, err = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "pay"})
	expect(t, fmt.Sprint(err), "would keep records for ever", "the bucket a TTL")
	bucket, err := js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "pay", TTL: 10 * patience})
	must(t, err)
	_, err = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "pay2", TTL: patience})
	expect(t, fmt.Sprint(err), "allows 1 and has 1 in use")
	put := func(key string) error {
		_, err := bucket.Put(key, make([]byte, 10_000))
		return err
	}
	must(t, errors.Join(put("a"), put("b")))
	n.troupe("budget set KV_pay --bytes 15KB")
	wait.Until(t, patience, "a refused value", func() bool {
		return strings.Contains(fmt.Sprint(put("c")), "the budget of the prefix 'KV_pay' has no bytes left")
	})
	_, err = bucket.Get("a")
	must(t, errors.Join(err, bucket.Delete("a"), bucket.Purge("b"), js.PurgeStream("KV_pay")))
	wait.NoError(t, patience, func() error { return put("d") })
}

func TestAFullBudgetOutlastsItsController(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}})
	ctx, client := t.Context(), c.NewClient(t, uncompressed, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	_, err := kadm.NewClient(client).CreateTopic(ctx, 3, 3, nil, "pay.in")
	must(t, err)
	for range 30 {
		must(t, store(t, client, "pay.in", ""))
	}
	limit := func(bytes int64) {
		wait.NoError(t, patience, func() error {
			return budget.Alter(ctx, client, budget.Change{Budget: protocol.Budget{Prefix: "pay.", Bytes: bytes},
				Limits: budget.Limits})
		})
	}
	limit(310_000)
	used := awaitFull(t, client, false).UsedBytes
	if used < 300_000 {
		t.Fatalf("30 records of 10 KB have %d bytes", used)
	}
	limit(used)
	for node := range 3 {
		awaitFull(t, client.Broker(node+1), true)
	}
	controller, _, err := c.Quorum(ctx, client)
	must(t, err)
	c.Node(controller).Kill()
	survivor := client.Broker(int(controller%3 + 1))
	for range 6 {
		if err := store(t, client, "pay.in", ""); !errors.Is(err, kerr.PolicyViolation) {
			t.Fatalf("a write after the failure ends with %v", err)
		}
	}
	if after := awaitFull(t, survivor, true).UsedBytes; after != used {
		t.Errorf("the new leaders have %d bytes, and the old ones had %d", after, used)
	}
	wait.NoError(t, patience, func() error {
		_, err := kadm.NewClient(client).DeleteTopic(ctx, "pay.in")
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return err
	})
	awaitFull(t, survivor, false)
}

func TestABackupKeepsBudgetsAndTheTopicsBeyondThem(t *testing.T) {
	t.Parallel()
	n, target, store := start(t), start(t), t.TempDir()
	n.troupe("topic create pay.in -p 3")
	n.fill(n.NewClient(t, byPassword("root", password), uncompressed), "pay.in", 2, "1KiB")
	n.troupe("budget set pay. --partitions 2 --retention 1h")
	n.troupe("backup create " + store)
	target.troupe("restore " + store)
	want := awaitFull(t, n.root, true)
	wait.Equal(t, patience, want, func() protocol.BudgetUse { return awaitFull(t, target.root, true) })
}

// manualFile returns the team's file in the manual.
func manualFile(t *testing.T) string {
	page, err := os.ReadFile("../../docs/operate/teams.md")
	must(t, err)
	_, rest, found := strings.Cut(string(page), "```yaml\n# payments.yaml\n")
	if !found {
		t.Fatal("the manual has no payments.yaml")
	}
	content, _, _ := strings.Cut(rest, "```")
	return content
}

func TestTheManualsFileSetsUpATeam(t *testing.T) {
	t.Parallel()
	n, content, secrets := start(t, claimOn), manualFile(t), t.TempDir()
	apply := func(content, flags string, want ...string) {
		t.Helper()
		n.troupe("apply -f "+file(t, content)+" --secrets-dir "+secrets+" "+flags, want...)
	}
	const drift = "--exit-code --prune --scope payments* --scope dlq.payments*"
	expect(t, n.run("", "apply", "--check", "-f", file(t, content)))
	apply(content, "", "+ budget payments.", "+ topic payments.in", "+ queue payments.refunds")
	apply(content, drift, "Nothing to change")
	exported := n.troupe("export", "prefix: payments.", `bytes: "500GiB"`, `retention: "30d"`)
	_, exported, _ = strings.Cut(exported, "topics:") // the notes precede it
	apply("topics:"+exported, "--exit-code", "Nothing to change")

	n.member("x\n", "produce payments.in")
	n.member("", "topic create payments.more -p 4")
	n.member("", "topic create payments.wide -p 200", "the budget of the prefix 'payments.' allows 200", "failed")
	n.member("", "topic alter payments.more --partitions 200", "allows 200", "failed")
	n.member("", "config set topic payments.in retention.ms=-1", "allows 30 days", "failed")
	n.member("", "topic create payments.state.totals -p 1 --config cleanup.policy=compact")
	n.member("", "topic create search.in", "failed")
	n.troupe("budget set payments.short. --retention 1h")
	n.member("x\n", "produce payments.short.new", "POLICY_VIOLATION", "allows 1 hour", "failed")
	n.troupe("budget unset payments.short.")
	n.member("", "topic delete payments.more payments.state.totals")

	// A run that raises a budget can use the room, and one that exceeds it changes nothing.
	wider := strings.Replace(content, "topics:\n", "topics:\n  - {name: payments.a, partitions: 100}\n"+
		"  - {name: payments.b, partitions: 100, config: {retention.ms: 40d}}\n", 1)
	apply(wider, "--dry-run", "but the budget of the prefix 'payments.' allows 200", "failed")
	wider = strings.Replace(wider, "partitions: 200", "partitions: 300", 1)
	apply(wider, "--dry-run", "longer than the 30d", "failed")
	apply(strings.Replace(wider, "retention: 30d", "retention: 40d", 1), "--dry-run", "partitions: 200 -> 300")

	n.troupe("budget unset payments. --bytes")
	n.troupe("budget set payments.extra. --partitions 1")
	apply(content, drift, "~ budget payments.", "bytes: 500GiB", "- budget payments.extra.", "failed")
	apply(content, "--prune --scope payments*")
	apply(content, drift, "Nothing to change")
}

// produceRequests counts a client's Produce requests.
type produceRequests struct{ atomic.Int64 }

func (p *produceRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == 0 {
		p.Add(1)
	}
}

func TestAPipelineWaitsForAFullBudget(t *testing.T) {
	t.Parallel()
	n := start(t, "transaction.state.log.num.partitions=1")
	n.createTopics("in", "pay.out")
	n.fill(n.root, "pay.out", 1, "1")
	awaitRefusal(t, func() error { return store(t, n.root, "pay.out", "") })
	ctx, stop := context.WithCancel(t.Context())
	var attempts produceRequests
	client, err := sdk.Connect(ctx, n.Addr, byPassword("root", password), kgo.WithHooks(&attempts))
	must(t, err)
	defer client.Close()
	in, out := sdk.NewTopic(client, "in", sdk.String()), sdk.NewTopic(client, "pay.out", sdk.String())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		err := in.Group("copy").Transact(ctx, func(tx context.Context, r sdk.Record[string]) error {
			return out.Produce(tx, "copy", r.Value)
		})
		if ctx.Err() == nil {
			t.Errorf("the pipeline has ended: %v", err)
		}
	})
	wait.Until(t, patience, "the end of the first attempt", func() bool { return attempts.Load() > 1 })
	n.troupe("budget unset pay.")
	reader := n.NewClient(t, byPassword("root", password), kgo.ConsumeTopics("pay.out"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for isCopied := false; !isCopied; {
		fetches := reader.PollFetches(soon)
		must(t, fetches.Err())
		isCopied = slices.ContainsFunc(fetches.Records(), func(r *kgo.Record) bool { return string(r.Key) == "copy" })
	}
}
