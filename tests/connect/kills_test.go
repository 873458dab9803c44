//go:build integration

package connect

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

var (
	rounds = flag.Int("connect.rounds", 1, "how often each kind of process is killed")
	seed   = flag.Uint64("connect.seed", 1, "the order of the kills")
)

const (
	kindsTopic = "shop.public.kinds"
	firstRows  = 3000
	patience   = 3 * time.Minute
)

// pipeline copies a table from one database to another and to a bucket.
type pipeline struct {
	t              *testing.T
	brokers        *broker.Cluster
	workers        [2]workerProcess
	source, target *servers.Postgres
	bucket         *servers.S3
}

func TestATableIsCopiedExactlyOnceWhileEverythingIsKilled(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	python := servers.Python(t)
	p := startPipeline(t)
	stopLoad := p.load()
	put(t, p.workers[0].rest, "capture", captureSettings(p.source, "shop", "kinds"), []string{"topic.creation.default.partitions=3",
		"exact.value.headers=true"})
	put(t, p.workers[1].rest, "copy", databaseSinkSettings(p.target, kindsTopic, "kinds"), []string{"tasks.max=2"})
	put(t, p.workers[0].rest, "archive", p.bucket.Settings(), []string{"connector.class=S3Sink",
		"topics=" + kindsTopic, "format.class=io.confluent.connect.s3.format.parquet.ParquetFormat", "flush.size=500",
		"rotate.schedule.interval.ms=500", "tasks.max=2", "accept.loss=" + kindsTopic})
	p.killEach(rand.New(rand.NewPCG(*seed, 0)))
	stopLoad()

	const content = "SELECT count(*), md5(string_agg(k::text, '' ORDER BY id)) FROM kinds k"
	want := sql(t, p.source, content)
	wait.Equal(t, patience, "", func() string {
		if have := sql(t, p.target, content); have != want {
			return fmt.Sprintf("the copy has %s, and the table %s; the connectors are %s", have, want, p.statuses())
		}
		return ""
	})
	events := p.events()
	if have, want := replay(t, events), sql(t, p.source, "SELECT id, rev FROM kinds ORDER BY id"); have != want {
		t.Errorf("the topic's changes do not lead to the table")
	}
	wait.Equal(t, patience, "", func() string {
		if status, err := p.workers[0].rest.Status(t.Context(), "archive"); err != nil || status.Lag == nil || *status.Lag > 0 {
			return "the bucket lags: " + p.statuses()
		}
		return ""
	})
	slices.Sort(events)
	if archived := p.archived(python); !slices.Equal(archived, events) {
		t.Errorf("pyarrow reads %d events, %d of them different; the topic has %d", len(archived), len(slices.Compact(archived)), len(events))
	}
	t.Logf("%d events, and the rows %s", len(events), want)
}

func TestAFrozenBrokerDoesNotHoldUpChanges(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	brokers, dir := newBrokers(t), t.TempDir()
	w := startWorker(t, strings.Join(brokers.Addrs(), ","), dir)
	put(t, w.rest, "out", []string{"connector.class=FileStreamSink", "topics=lines", "file=" + filepath.Join(dir, "lines")})
	brokers.Node(3).Signal(syscall.SIGSTOP)
	// A request to the frozen broker takes ten seconds, so quick changes show that none is sent.
	quick := 0
	wait.Equal(t, patience, "", func() string {
		began := time.Now()
		quick++
		if w.rest.Restart(t.Context(), "out", false) != nil || time.Since(began) > 8*time.Second {
			quick = 0
		}
		return map[bool]string{false: "changes are still slow"}[quick >= 15]
	})
}

func newBrokers(t *testing.T) *broker.Cluster {
	places := []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}}
	return broker.NewCluster(t, places, "group.initial.rebalance.delay.ms=0")
}

func startPipeline(t *testing.T) *pipeline {
	p := &pipeline{t: t, source: servers.StartPostgres(t), target: servers.StartPostgres(t), bucket: servers.StartS3(t)}
	p.brokers = newBrokers(t)
	schema, err := os.ReadFile("testdata/kinds.sql")
	must(t, err)
	sql(t, p.target, string(schema))
	sql(t, p.source, fmt.Sprintf("%s; INSERT INTO kinds SELECT k.* FROM generate_series(1, %d) n, kind(n, 0, n) k; SELECT setval('ids', %[2]d)",
		schema, firstRows))
	for i := range p.workers {
		p.workers[i] = startWorker(t, strings.Join(p.brokers.Addrs(), ","), t.TempDir())
	}
	return p
}

// load runs pgbench, and again whenever its database has been killed.
func (p *pipeline) load() (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			_ = p.source.Command(ctx, "pgbench", "-n", "-f", "testdata/change.sql", "-D", fmt.Sprint("rows=", firstRows), "-c", "2", "-R", "60",
				"-T", "3600").Run() // it ends with an error when it or the database is killed
		}
	}()
	return func() {
		cancel()
		<-ended
		wait.Equal(p.t, patience, "", func() string {
			return sql(p.t, p.source, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgbench'")
		})
	}
}

// killEach kills each kind of process in each round, when the copy has moved since the last kill.
func (p *pipeline) killEach(random *rand.Rand) {
	type killable interface {
		Kill()
		Start()
	}
	newest := ""
	for range *rounds {
		all := []killable{p.workers[0], p.workers[1], node{p.brokers.Node(1 + random.Int32N(3))}, p.source, p.target, p.bucket}
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for _, victim := range all {
			began := time.Now()
			wait.Equal(p.t, patience, "", func() string {
				if now := sql(p.t, p.target, "SELECT max(id) FROM kinds"); now != newest {
					newest = now
					return ""
				}
				return "the copy does not move: " + p.statuses()
			})
			time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond)
			p.t.Logf("the copy moves after %v; killing %T", time.Since(began).Round(100*time.Millisecond), victim)
			victim.Kill()
			time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond)
			victim.Start()
			newest = sql(p.t, p.target, "SELECT max(id) FROM kinds")
		}
	}
}

// node is a broker whose Start has no result.
type node struct{ *broker.Broker }

func (n node) Start() { n.Broker.Start() }

func (p *pipeline) statuses() string {
	all, err := p.workers[0].rest.List(p.t.Context())
	text := fmt.Sprint(err)
	for _, c := range all {
		status, _ := json.Marshal(c.Status)
		text += "\n" + string(status)
	}
	return text
}

// events returns "OP ID REV" for each committed event of the topic, those of a row in their order.
func (p *pipeline) events() (all []string) {
	type row struct{ ID, Rev int }
	for _, r := range embed.Connect(p.t, p.brokers.Addrs()).ReadAll(kindsTopic) {
		if r.Value == nil {
			continue
		}
		var event struct {
			Payload struct {
				Op            string
				Before, After *row
			}
		}
		must(p.t, json.Unmarshal(r.Value, &event))
		changed := event.Payload.After
		if changed == nil {
			changed = &row{ID: event.Payload.Before.ID}
		}
		all = append(all, fmt.Sprint(event.Payload.Op, " ", changed.ID, " ", changed.Rev))
	}
	return all
}

// replay checks that each row's events follow each other without a gap or a repetition, and returns
// "ID|REV" of the rows that remain.
func replay(t *testing.T, events []string) string {
	const deleted = -1
	revs := map[int]int{}
	highest := 0
	for _, event := range events {
		var op string
		var id, rev int
		_, err := fmt.Sscan(event, &op, &id, &rev)
		must(t, err)
		last, isKnown := revs[id]
		follows := map[string]bool{"r": !isKnown, "c": !isKnown && rev == 0, "u": isKnown && last != deleted && rev == last+1,
			"d": isKnown && last != deleted}
		if !follows[op] {
			t.Fatalf("the event %q follows the revision %d of its row (known: %t)", event, last, isKnown)
		}
		revs[id] = rev
		if op == "d" {
			revs[id] = deleted
		}
		highest = max(highest, id)
	}
	var rows []string
	for id := range highest + 1 {
		if rev, isKnown := revs[id]; isKnown && rev != deleted {
			rows = append(rows, fmt.Sprint(id, "|", rev))
		}
	}
	return strings.Join(rows, "\n")
}

// archived returns the events that pyarrow reads from the bucket, in order.
func (p *pipeline) archived(python string) []string {
	dir, count, s3 := p.t.TempDir(), 0, p.bucket
	for object := range s3.Client.ListObjects(p.t.Context(), s3.Bucket, minio.ListObjectsOptions{Recursive: true}) {
		must(p.t, object.Err)
		count++
		must(p.t, s3.Client.FGetObject(p.t.Context(), s3.Bucket, object.Key, filepath.Join(dir, fmt.Sprint(count)), minio.GetObjectOptions{}))
	}
	out, err := exec.Command(python, "testdata/parquet_events.py", dir).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%v: %s", err, out)
	}
	return slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(out)), "\n"))
}
