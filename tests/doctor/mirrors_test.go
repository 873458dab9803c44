//go:build integration

package doctor

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

// awaitText repeats a call until its text matches all patterns, and returns that text.
func awaitText(t *testing.T, call func() string, patterns ...string) string {
	t.Helper()
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		text, missing := call(), ""
		for _, pattern := range patterns {
			if !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
				missing = pattern
			}
		}
		if missing == "" {
			return text
		}
		if time.Since(began) > patience {
			t.Fatalf("%s is not in:\n%s", missing, text)
		}
	}
}

// awaitMetrics waits for lines among a node's metrics of mirrors and groups, and returns them all.
func awaitMetrics(t *testing.T, node *broker.Broker, patterns ...string) string {
	t.Helper()
	return awaitText(t, func() string {
		response, err := (&http.Client{Timeout: patience}).Get("http://" + node.HTTP + "/metrics")
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // the patterns are missing then
		return strings.Join(regexp.MustCompile(`(?m)^troupe_(mirror|group)_.*`).FindAllString(string(text), -1), "\n")
	}, patterns...)
}

func startSingle(t *testing.T) (*broker.Cluster, operator) {
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}}, "journal.file.bytes=1048576", "journal.files=2",
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	return c, operator{t, []string{"-b", c.Addrs()[0]}}
}

// TestMirror follows a mirror from its creation to its deletion, in the findings and the metrics.
func TestMirror(t *testing.T) {
	t.Parallel()
	source, there := startSingle(t)
	target, here := startSingle(t)
	node, producer := target.Node(1), source.NewClient(t)
	write := func(client *kgo.Client, topic string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic}, &kgo.Record{Topic: topic}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	there.run("topic", "create", "orders", "payments", "--partitions", "1")
	write(producer, "orders")
	there.run("consume", "orders", "--group", "billing", "--from", "start", "--count", "1")
	there.run("queue", "reset", "workers", "--topic", "orders", "--to", "start")
	open := source.NewClient(t, kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	write(open, "payments")

	// The source's open transaction, its group and its queue are no findings here.
	here.run("mirror", "create", "old", "--from", source.Addrs()[0])
	awaitMetrics(t, node, `mirror_state\{mirror="old",state="copying"\} 1$`, `mirror_source_up\S+ 1$`, `mirror_lag_records\S+ 0$`,
		`mirror_topic_lag_records\{mirror="old",topic="payments"\} 0$`, `group_progress\{group="billing",progress="mirrored",topic="orders"\} 1$`)
	if d := here.await(); len(d.NotChecked) > 0 {
		t.Errorf("not checked: %v", d.NotChecked)
	}
	if out := here.run("explain", "topic", "payments"); !strings.Contains(out, "copy of the mirror old") || strings.Contains(out, "txn end") {
		t.Error(out)
	}

	here.run("mirror", "pause", "old")
	awaitText(t, func() string { // the copier may take a moment to stop
		write(producer, "orders")
		return here.run("mirror", "status", "old")
	}, `^orders +paused +1 +[1-9]`)
	awaitMetrics(t, node, `mirror_state\{mirror="old",state="paused"\} 1$`, `mirror_lag_records\S+ [1-9]`, `mirror_lag_seconds\S+ [0.]*[1-9]`)
	here.paste(here.await(admin.FindingMirrorPaused).Findings[0])
	here.await()

	here.run("mirror", "promote", "old", "--topic", "orders", "--quiet-for", "100ms", "--timeout", "1m", "--yes",
		"--keep-source-writable")
	write(producer, "orders")
	awaitMetrics(t, node, `mirror_late_records\S+ 2$`)
	here.wantText(here.await(admin.FindingMirrorLateRecords).Findings[0], "orders: 2 records")
	here.run("topic", "delete", "orders")
	there.run("topic", "delete", "orders", "payments")
	there.run("topic", "create", "payments", "--partitions", "1")
	awaitMetrics(t, node, `mirror_stopped_topics\S+ 1$`)
	here.wantText(here.await(admin.FindingMirrorStopped).Findings[0], "troupe topic delete payments")

	source.Node(1).Kill()
	awaitMetrics(t, node, `mirror_source_up\S+ 0$`)
	awaitMetrics(t, node, `mirror_gaps\S+ 1$`)
	preview := here.await(admin.FindingMirrorSourceDown, admin.FindingMirrorStopped).Findings[0].Commands[0]
	out, code := here.try(strings.Fields(preview)[1:5]...)
	if code != 1 || !strings.Contains(out, "payments is stopped") {
		t.Errorf("%s ends with %d: %s", preview, code, out)
	}
	here.run("mirror", "failover", "old", "--yes")
	if metrics := awaitMetrics(t, node, `state="failed over"\} 1$`); strings.Contains(metrics, "source_up") {
		t.Errorf("a mirror that has ended reports its source:\n%s", metrics)
	}
	here.paste(here.await(admin.FindingMirrorEnded).Findings[0])
	here.await()
}
