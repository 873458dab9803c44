//go:build integration

package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/tests/long"
)

func (c *cluster) connect(options ...kgo.Opt) apply.Cluster {
	kafka, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.addr), kgo.DisableClientMetrics())...)
	must(c.t, err)
	c.t.Cleanup(kafka.Close)
	registry, err := rest.Open(rest.Config{URL: c.registry, NoFile: true})
	must(c.t, err)
	return apply.Cluster{Kafka: kafka, Registry: registry}
}

func prepare(t *testing.T, to apply.Cluster, content string, o apply.Options) *apply.Run {
	t.Helper()
	files, err := manifest.Read([]string{"-"}, manifest.Options{Stdin: strings.NewReader(content)})
	must(t, err)
	run, err := apply.Prepare(t.Context(), to, files, o)
	must(t, err)
	return run
}

// TestInterruptedRunsAddUp ends each run after its first change.
func TestInterruptedRunsAddUp(t *testing.T) {
	t.Parallel()
	content, _, _ := strings.Cut(strings.ReplaceAll(everyKind(t), ", password: {env: SECRET}", ""), "connectors:")
	settings := map[string]string{"authorizer.class.name": "acl", "super.users": "User:ANONYMOUS"}
	whole, pieces := newCluster(t, settings), newCluster(t, settings)
	whole.apply(0, "--secrets-dir s", content)
	to, o := pieces.connect(), apply.Options{SecretsDir: t.TempDir()}
	for range len(prepare(t, to, content, o).Changes) {
		run := prepare(t, to, content, o)
		run.Changes = run.Changes[:1]
		ctx, cancel := context.WithCancel(t.Context())
		err := run.Execute(ctx, func(int) { cancel() })
		cancel()
		if !run.Changes[0].Done {
			t.Fatal(err)
		}
	}
	if pieces.run(0, "export", "") != whole.run(0, "export", "") {
		t.Error("the exports differ")
	}
}

func manyTopics(count, retention int) string {
	var all strings.Builder
	all.WriteString("topics:\n")
	for i := range count {
		fmt.Fprintf(&all, "- {name: t%d, partitions: 1, replicas: 1, config: {retention.ms: %d}}\n", i, retention)
	}
	return all.String()
}

type requestCounter struct{ atomic.Int64 }

func (r *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key != kmsg.ApiVersions.Int16() {
		r.Add(1)
	}
}

func TestRequestsDoNotGrowWithTopics(t *testing.T) {
	t.Parallel()
	const topics = 200
	var requests requestCounter
	to := open(t).connect(kgo.WithHooks(&requests))
	for _, c := range []struct{ retention, changes, requests int }{{9e6, topics, 40}, {9e6, 0, 8}, {8e6, topics, 60}} {
		requests.Store(0)
		run := prepare(t, to, manyTopics(topics, c.retention), apply.Options{})
		must(t, run.Execute(t.Context(), func(int) {}))
		t.Logf("%d changes with %d requests", len(run.Changes), requests.Load())
		if len(run.Changes) != c.changes || requests.Load() > int64(c.requests) {
			t.Errorf("want %d changes with at most %d requests", c.changes, c.requests)
		}
	}
}

// TestUnchangedTopicsInTime includes the reading of the YAML. TROUPE_FULL=all has 5,000 topics.
func TestUnchangedTopicsInTime(t *testing.T) {
	long.Skip(t)
	count := long.Sample(t, 5000, 500)
	to, content := open(t).connect(), manyTopics(count, 9e6)
	must(t, prepare(t, to, content, apply.Options{}).Execute(t.Context(), func(int) {}))
	var described, applied []time.Duration
	for range 5 {
		began := time.Now()
		topics, err := kadm.NewClient(to.Kafka).ListTopics(t.Context())
		must(t, err)
		_, err = kadm.NewClient(to.Kafka).DescribeTopicConfigs(t.Context(), topics.Names()...)
		must(t, err)
		described, began = append(described, time.Since(began)), time.Now()
		if run := prepare(t, to, content, apply.Options{}); len(run.Changes) > 0 || len(topics) < count {
			t.Fatalf("%d changes of %d topics", len(run.Changes), len(topics))
		}
		applied = append(applied, time.Since(began))
	}
	t.Logf("%d topics are described in %v, and applied in %v", count, described, applied)
	long.Within(t, "applying unchanged topics", slices.Min(applied), 3*slices.Min(described))
}
