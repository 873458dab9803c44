//go:build integration

package doctor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// awaitPage waits until a page of a node's HTTP port matches all patterns.
func awaitPage(t *testing.T, node *broker.Broker, path string, patterns ...string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		response, err := http.Get("http://" + node.HTTP + path)
		must(t, err)
		page, err := io.ReadAll(response.Body)
		must(t, errors.Join(err, response.Body.Close()))
		missing := slices.IndexFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).Match(page) })
		if missing < 0 {
			return
		}
		if time.Since(began) > patience {
			t.Fatalf("%s lacks %s:\n%s", path, patterns[missing], regexp.MustCompile(`(?m)^(#|go_|process_).*\n`).ReplaceAll(page, nil))
		}
	}
}

// commitEach commits offsets of orders/0 one after the other, without being a member.
func commitEach(t *testing.T, cluster *kadm.Client, group string, offsets ...int64) {
	t.Helper()
	for _, at := range offsets {
		must(t, cluster.CommitAllOffsets(t.Context(), group, kadm.Offsets{"orders": {0: {Topic: "orders", At: at, LeaderEpoch: -1}}}))
	}
}

// hangAfter lets a member commit each of some records, and then no more.
func hangAfter(t *testing.T, c *broker.Cluster, group string, records int) {
	t.Helper()
	member := c.NewClient(t, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.Balancers(kgo.RangeBalancer()))
	for range records {
		must(t, member.CommitRecords(t.Context(), member.PollRecords(t.Context(), 1).Records()...))
	}
}

func TestConsoleCommandsAndMetricsAgree(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}}, "group.initial.rebalance.delay.ms=0", "min.insync.replicas=1",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	o, kafka := operator{t, []string{"-b", c.Addrs()[0]}}, c.NewClient(t)
	o.run("topic", "create", "orders", "--partitions", "1")
	o.run("topic", "create", "totals", "--partitions", "1")
	sink := c.NewClient(t, kgo.TransactionalID("sink"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("totals"))
	must(t, errors.Join(sink.BeginTransaction(), sink.ProduceSync(t.Context(), &kgo.Record{}).FirstErr(), sink.EndTransaction(t.Context(), kgo.TryCommit),
		sink.BeginTransaction(), sink.ProduceSync(t.Context(), &kgo.Record{}).FirstErr()))
	for range 20 {
		must(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	cluster := kadm.NewClient(kafka)
	hangAfter(t, c, "loser", 1)
	hangAfter(t, c, "hung", 12)
	commitEach(t, cluster, "done", 18, 19, 20)
	commitEach(t, cluster, "reset", 10)
	o.run("topic", "delete-records", "orders/0=5")

	d := o.await(admin.FindingUnreadRecords, admin.FindingHangingTransaction, admin.FindingStuckConsumer)
	o.wantText(d.Findings[0], "critical", "Group loser", "up to 4 records", "skips the remaining 15 records")
	o.wantText(d.Findings[1], "warning", "Transaction sink hangs")
	o.wantText(d.Findings[2], "warning", "Group hung")
	for _, g := range []struct {
		name, progress, shown string
		exit                  int
	}{
		{"hung", "stuck", "stalled", 4}, {"loser", "losing-records", "out of range", 4},
		{"done", "caught-up", "caught up", 0}, {"reset", "paused", "paused", 0},
	} {
		var described admin.Group
		if out := o.run("group", "describe", g.name, "--json"); json.Unmarshal([]byte(strings.Trim(out, "[]\n")), &described) != nil ||
			string(described.Progress) != g.progress {
			t.Errorf("want %s: %s", g.progress, out)
		}
		if out, code := o.try("explain", "group", g.name, "--watch", "0s"); code != g.exit {
			t.Errorf("explain ended with %d: %s", code, out)
		}
		awaitPage(t, c.Node(1), "/metrics", fmt.Sprintf(`troupe_group_progress{group=%q,progress=%q,topic="orders"} 1`, g.name, g.progress))
		awaitPage(t, c.Node(1), "/groups", `(?s)>`+g.name+`<(?:[^/]|/[^t]|/t[^r])*`+g.shown)
	}
	awaitPage(t, c.Node(1), "/transactions", `(?s)>sink<.*Hanging`)
	awaitPage(t, c.Node(1), "/", "Group loser loses records", "Transaction sink hangs", "Group hung has a stuck consumer")
}

func TestDeletedRecordsAreNoLagAtANodeWithoutAReplica(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}}, "min.insync.replicas=1", "offsets.topic.num.partitions=1")
	o, kafka := operator{t, []string{"-b", c.Addrs()[0]}}, c.NewClient(t)
	o.run("topic", "create", "orders", "--partitions", "1", "--replicas", "1")
	for range 10 {
		must(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	commitEach(t, kadm.NewClient(kafka), "billing", 1)
	g, err := admin.NewClient(kafka).DescribeGroup(t.Context(), "billing")
	must(t, err)
	o.run("partition", "move", "orders/0", "--to", fmt.Sprint(3-g.Coordinator), "--wait")
	o.run("topic", "delete-records", "orders/0=7")
	awaitPage(t, c.Node(g.Coordinator), "/metrics", `(?m)troupe_group_lag{group="billing",topic="orders"} 3$`)
}

func TestAPartitionWithoutACommitIsNotCaughtUp(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}}, "group.initial.rebalance.delay.ms=0",
		"min.insync.replicas=1", "offsets.topic.num.partitions=1")
	o := operator{t, []string{"-b", c.Addrs()[0]}}
	kafka := c.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce := func(partition int32, count int) {
		for range count {
			must(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition}).FirstErr())
		}
	}
	describe := func(group, pattern string, flags ...string) {
		t.Helper()
		out := o.run(append([]string{"group", "describe", group}, flags...)...)
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("want %s: %s", pattern, out)
		}
	}
	metrics := func(patterns ...string) {
		t.Helper()
		awaitPage(t, c.Node(1), "/metrics", patterns...)
	}
	o.run("topic", "create", "orders", "--partitions", "3")
	produce(0, 12)
	hangAfter(t, c, "hung", 12)
	commitEach(t, kadm.NewClient(kafka), "stopped", 12)

	t.Log("empty partitions need no commit")
	describe("hung", `lag 0 records.*caught-up`)
	describe("stopped", `lag 0 records.*caught-up`)
	metrics(`group="hung",progress="caught-up"`, `troupe_group_lag{group="stopped",topic="orders"} 0\n`)

	produce(1, 5)
	describe("hung", `lag - records, - s  progress (unknown|advancing|overdue|stuck)`)
	describe("stopped", `(?s)lag - records, - s  progress unknown.*orders +1 +- +5 +- [^\n]*\n$`)
	describe("stopped", `"lag": 0,\s*"lag_seconds": 0,\s*"lag_is_partial": true`, "--json")
	describe("stopped", `"uncommitted_partitions": \[\s*{\s*"topic": "orders",\s*"partition": 1,`, "--json")
	partial := regexp.MustCompile(`"lag": 0,\s*"lag_is_partial": true`)
	if out := o.run("group", "list", "--json"); !partial.MatchString(out) {
		t.Errorf("no partial lag of 0: %s", out)
	}
	metrics(`troupe_group_lag{group="hung",topic="orders"} 5\n`, `group="hung",progress="stuck"`,
		`troupe_group_lag{group="stopped",topic="orders"} 0\n`,
		`group="stopped",progress="unknown"`, `unknown_lag_partitions{group="stopped",topic="orders"} 1\n`)
	describe("hung", `progress stuck`)
	awaitPage(t, c.Node(1), "/group?name=stopped", "up to 5 more without a commit")

	produce(0, 2)
	describe("stopped", `lag at least 2 records`)
	metrics(`troupe_group_lag{group="stopped",topic="orders"} 2\n`)
}

func TestCommitsOutsideOfTheLogAreNamed(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}}, "group.initial.rebalance.delay.ms=0",
		"min.insync.replicas=1", "offsets.topic.num.partitions=1")
	o, kafka := operator{t, []string{"-b", c.Addrs()[0]}}, c.NewClient(t)
	expect := func(line, pattern string) {
		t.Helper()
		if out := o.run(strings.Fields(line)...); !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("%s: want %s: %s", line, pattern, out)
		}
	}
	o.run("topic", "create", "orders", "--partitions", "1")
	for range 20 {
		must(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	}
	cluster := kadm.NewClient(kafka)
	commitEach(t, cluster, "ahead", 50)
	commitEach(t, cluster, "done", 20)
	commitEach(t, cluster, "passed", 2)
	started := c.NewClient(t, kgo.ConsumerGroup("started"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must(t, started.PollRecords(t.Context(), 1).Err())
	started.Close()

	expect("group describe ahead", `(?s)lag - records, - s  progress unknown.*offset is beyond the end`)
	expect("group describe done", `lag 0 records.*caught-up`)
	expect("group describe started", `lag - records, - s`)
	expect("explain group started --watch 0s", `its lag is unknown`)
	for _, flags := range [][]string{{"--dry-run"}, nil} {
		line := slices.Concat([]string{"topic", "delete-records", "orders/0=5"}, flags, o.flags)
		out, err := broker.Command(t, line...).CombinedOutput()
		must(t, err)
		want := regexp.MustCompile(`group passed in orders/0.*latest, it also skips the remaining 15 records`)
		if !want.Match(out) || strings.Count(string(out), "warning") != 1 {
			t.Errorf("%v: %s", line, out)
		}
	}
	d := o.await(admin.FindingUnreadRecords, admin.FindingUnreadRecords)
	o.wantText(d.Findings[0], "warning", "Group ahead can skip records", "committed offset 50 and ends at 20")
	o.wantText(d.Findings[1], "notice", "Group passed can skip records", "latest also skips the remaining 15 records")
	awaitPage(t, c.Node(1), "/metrics", `group="ahead",progress="unknown"`, `group="done",progress="caught-up"`)

	o.run("group", "seek", "passed", "orders:0=start")
	o.run("group", "seek", "ahead", "orders:0=start")
	o.await()
}
