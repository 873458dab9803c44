//go:build integration

package sync

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	gosync "sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

var (
	sideBySide = flag.Int("side-by-side", 4, "the number of pipelines that run at once for each source")
	copyWithin = flag.Duration("copy-within", 2*patience, "the time after which a difference or a hang is final")
)

// clock is a table whose newest row shows that a pipeline has caught up.
const clock = "fixed_clock"

// TestPipelinesAreExactOrStop gives generated tables, values, migrations and concurrent writers to
// ordinary connectors. A copy must end equal to its source, unless a task has an allowed stop.
func TestPipelinesAreExactOrStop(t *testing.T) {
	p := startPlant(t)
	for _, product := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(product, func(t *testing.T) {
			t.Parallel()
			sources, tally := startSmallHost(t, product), map[string]int{}
			var mu gosync.Mutex
			var seeds gosync.WaitGroup
			places := make(chan struct{}, *sideBySide)
			for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
				places <- struct{}{}
				seeds.Go(func() {
					defer func() { <-places }()
					t.Run(fmt.Sprint(seed), func(t *testing.T) {
						r, outcome := drawRoute(product, seed), "failed: the test has broken off"
						defer func() {
							mu.Lock()
							defer mu.Unlock()
							tally[outcome+when(r.isHard, " (hard)", " (ordinary)")]++
						}()
						if p.targets[r.target] == nil && r.target != "file" {
							outcome = "skipped"
							t.Skipf("-targets lacks %s", r.target)
						}
						outcome = p.run(t, r, sources, seed)
					})
				})
			}
			seeds.Wait()
			for _, outcome := range slices.Sorted(maps.Keys(tally)) {
				t.Logf("%4d %s", tally[outcome], outcome)
			}
		})
	}
}

// plant is what all pipelines share.
type plant struct {
	registry, dir string
	rest          *client.Client
	admin         *kadm.Client
	targets       map[string]*host
}

func startPlant(t *testing.T) *plant {
	brokers, registry := broker.ServeKafkaAndRegistry(t, nil)
	p := &plant{registry: registry, dir: t.TempDir(), targets: map[string]*host{
		"postgres": startSmallHost(t, "postgres"), "mysql": startSmallHost(t, "mysql", "--skip-log-bin")}}
	if strings.Contains(*targetSet, "iceberg") {
		p.targets["iceberg"] = startHost(t, "iceberg")
	}
	addresses, err := freeport.Find(1)
	must(t, err)
	newCommand(t, "connect", "worker", "-b", brokers, "--listen", addresses[0], "--allow-dir", p.dir).start()
	p.rest, err = client.New(client.Options{URLs: addresses})
	must(t, err)
	t.Cleanup(p.rest.Close)
	wait.For(t, patience, "the worker", func() error {
		_, err := p.rest.Names(t.Context())
		return err
	})
	p.admin, err = kadm.NewOptClient(kgo.SeedBrokers(brokers))
	must(t, err)
	t.Cleanup(p.admin.Close)
	return p
}

// startSmallHost starts a server for many small databases. flags are for MySQL.
func startSmallHost(t *testing.T, product string, flags ...string) *host {
	flags = append(flags, "--max-connections=1000", "--innodb-flush-method=nosync", "--innodb-stats-persistent=OFF")
	switch product {
	case "postgres":
		return &host{postgres: servers.StartPostgres(t, "max_connections=500", "max_replication_slots=200",
			"max_wal_senders=200", "deadlock_timeout=100ms", "autovacuum=off", "full_page_writes=off", "jit=off")}
	case "mysql":
		return &host{mysql: servers.StartMySQL(t, flags...)}
	}
	return &host{mysql: servers.StartMariaDB(t, flags...)}
}

func (p *plant) newTarget(t *testing.T, product, name string) *database {
	if product == "file" {
		return newFile(filepath.Join(p.dir, name))
	}
	d := p.targets[product].create(t, "STRATEGY FILE_COPY")
	if product == "iceberg" {
		d.url = filepath.Join(p.dir, name)
		must(t, os.Mkdir(d.url, 0o700))
		d.sink = append(d.sink, "iceberg.catalog.warehouse="+d.url)
	}
	return d
}

// trial is one story with its pipeline.
type trial struct {
	*plant
	t              *testing.T
	story          *story
	source, target *database
	// connectors has the names of the source and the sink.
	connectors []string
	ticks      int
}

// run returns the outcome of a seed.
func (p *plant) run(t *testing.T, r route, sources *host, seed uint64) string {
	source := sources.create(t, "STRATEGY FILE_COPY")
	x := &trial{plant: p, t: t, source: source, target: p.newTarget(t, r.target, source.name),
		story: newStory(t, r, source, seed), connectors: []string{source.name + "-source", source.name + "-sink"}}
	r.locate(source, x.target)
	defer x.remove()
	outcome, err := x.play()
	if x.story.refusal != nil {
		outcome, err = "failed: a write of the application is refused", x.story.refusal
	}
	if strings.HasPrefix(outcome, "failed") {
		t.Errorf("%v: %s: %.2000v\n%s\nstory:\n%s", r, outcome, err, x.describeTasks(), x.story.describe())
	} else if err != nil {
		t.Logf("%v: %s: %.500v", r, outcome, err)
	}
	return outcome
}

func (x *trial) play() (outcome string, err error) {
	s, r := x.story, x.story.route
	s.act(func() {
		err = errors.Join(x.put(0, r.sourceSettings(x.source)), x.put(1, r.sinkSettings(x.source, x.target)))
	})
	if client.HasStatus(err, http.StatusBadRequest) {
		return x.story.judge(err.Error()), err
	}
	must(x.t, err)
	for round := 0; ; round++ {
		outcome, err = x.await()
		if err != nil || round == 2 {
			return outcome, err
		}
		// A connector that is paused meets the migrations after they have ended.
		name, isPaused := pick(s.generator, x.connectors), s.random.IntN(4) == 0
		if isPaused {
			must(x.t, x.rest.Pause(x.t.Context(), name))
		}
		s.act(s.change)
		if isPaused {
			must(x.t, x.rest.Resume(x.t.Context(), name))
		}
	}
}

func (x *trial) put(connector int, settings []string) error {
	_, err := x.rest.Put(x.t.Context(), x.connectors[connector],
		connecttest.Settings(append(settings, x.story.route.converters(x.registry)...)...))
	return err
}

// await writes a last row to each table and to the clock, and waits until the copy is equal or a
// task has an allowed stop. Equality is the sentinel, since a source can read a table again later.
func (x *trial) await() (outcome string, err error) {
	tables, ticks := x.story.tables(), table{clock, []column{{name: "id"}}}
	for _, of := range tables {
		x.story.insert(of)
	}
	x.ticks++
	x.source.run(x.t, fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", clock, x.ticks))
	for began := time.Now(); ; {
		waited := time.Since(began)
		time.Sleep(min(500*time.Millisecond+waited/8, 3*time.Second)) // each check takes several queries
		outcome, err = "failed: a hang", compareTable(x.t, x.source, x.target, ticks, false)
		for i := 0; err == nil && i < len(tables); i++ {
			outcome, err = "failed: a silent difference", compareTable(x.t, x.source, x.target, tables[i], false)
		}
		if err == nil {
			return "equal", nil
		}
		for _, task := range x.tasks() {
			if task.State == "FAILED" {
				outcome, err = x.story.judge(task.Trace), errors.New(task.Trace)
			}
			if strings.HasPrefix(outcome, "stopped") {
				return outcome, err
			}
		}
		if waited > *copyWithin {
			return outcome, err
		}
	}
}

func (x *trial) tasks() (all []client.TaskStatus) {
	for _, name := range x.connectors {
		status, err := x.rest.Status(x.t.Context(), name)
		if !client.HasStatus(err, http.StatusNotFound) {
			must(x.t, err)
		}
		all = append(all, status.Tasks...)
	}
	return all
}

func (x *trial) describeTasks() string {
	var lines []string
	for _, task := range x.tasks() {
		lines = append(lines, fmt.Sprintf("task: %s %.300s %.300q", task.State, task.LastError, task.Details))
	}
	return strings.Join(lines, "\n")
}

// remove frees the worker, the broker and the source for later seeds.
func (x *trial) remove() {
	ctx, cancel := context.WithTimeout(x.t.Context(), patience)
	defer cancel()
	_ = x.rest.Purge(ctx, x.connectors[0]) // it may have been refused
	_ = x.rest.Delete(ctx, x.connectors[1])
	topics, _ := x.admin.ListTopics(ctx)
	_, _ = x.admin.DeleteTopics(ctx, slices.DeleteFunc(topics.Names(), func(name string) bool {
		return !strings.HasPrefix(name, x.source.name)
	})...)
}
