//go:build integration

package sync

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func startWorker(t *testing.T) *connecttest.Cluster {
	return connecttest.StartWith(t, worker.Options{Connectors: builtin.Connectors(), Log: slog.New(slog.DiscardHandler),
		Directories: []string{filepath.Dir(t.TempDir())}})
}

// TestSeedsWithoutTheSyncAreReported runs the same scripts with the best settings for ordinary
// connectors. It logs for each target whether it is equal, reported or stopped.
func TestSeedsWithoutTheSyncAreReported(t *testing.T) {
	eachSeed(t, func(t *testing.T, create stage, script []string) {
		source, targets := create(t)
		c, start := startWorker(t), slices.Index(script, stepStart)
		source.run(t, "CREATE TABLE zz_clock (id int PRIMARY KEY)")
		for i, step := range script {
			if i == start {
				putPlain(c, source, targets)
			}
			if i == start || step == stepCompare {
				awaitClock(t, c, source, targets, i)
			} else if !strings.HasPrefix(step, "--") {
				_, _ = source.query(step) // PostgreSQL refuses updates of a published table without a key
			}
		}
		for _, target := range targets {
			var outcome string
			err := wait.Poll(patience/3, func() (err error) {
				outcome, err = classify(t, c, source, target)
				return err
			})
			t.Logf("outcome: %s to %s: %s", source.product, target.product, outcome)
			if err != nil {
				t.Errorf("%v\n%q\n%q\nscript:\n%s", err, c.Status("source").Tasks[0].Details,
					c.Status(target.product).Tasks[0].Details, describe(script))
			}
		}
	})
}

func putPlain(c *connecttest.Cluster, source *database, targets []*database) {
	own, schema := "bigint.unsigned.handling.mode=precise", source.name
	if source.isPostgres() {
		own, schema = "publish.via.partition.root=true", "public"
	}
	c.Put("source", sourceSettings(source, own, "table.sync=false", "topic.creation.default.partitions=1",
		"skipped.operations=none", "snapshot.added.defaults=true", "exact.value.headers=true")...)
	for _, d := range targets {
		settings := append(slices.Clone(d.sink), `topics.regex=shop\..*`)
		if from := d.from; d.product == "iceberg" {
			d.from = func(table string) string { return from("shop_" + schema + "_" + table) }
		} else {
			settings = append(settings, "auto.create=true", "auto.evolve=true", "table.name.format=${source.table}")
		}
		c.Put(d.product, settings...)
	}
}

func isStopped(c *connecttest.Cluster, target *database) bool {
	return slices.ContainsFunc(slices.Concat(c.Status("source").Tasks, c.Status(target.product).Tasks),
		func(task worker.TaskStatus) bool { return task.State == worker.Failed })
}

func awaitClock(t *testing.T, c *connecttest.Cluster, source *database, targets []*database, tick int) {
	time.Sleep(1500 * time.Millisecond) // PostgreSQL's catalog is polled
	source.run(t, fmt.Sprintf("INSERT INTO zz_clock VALUES (%d)", tick))
	clock := table{"zz_clock", []column{{name: "id"}}}
	for _, target := range targets {
		wait.Until(t, patience, "the clock in "+target.product, func() bool {
			return isStopped(c, target) || compareTable(t, source, target, clock, false) == nil
		})
	}
}

// classify returns an error for a difference about which no status warns.
func classify(t *testing.T, c *connecttest.Cluster, source, target *database) (outcome string, err error) {
	if isStopped(c, target) {
		t.Logf("%.300s", c.Status("source").Tasks[0].Error+c.Status(target.product).Tasks[0].Error)
		return "stopped", nil
	}
	var warnings string
	for _, task := range slices.Concat(c.Status("source").Tasks, c.Status(target.product).Tasks) {
		for name, detail := range task.Details {
			if _, isProgress := tablestatus.Parse(name, detail); !isProgress && name != capture.AlteredColumns {
				warnings += name + " " + detail + "\n"
			}
		}
	}
	outcome = "equal"
	for _, of := range listTables(t, source) {
		if err := compareTable(t, source, target, of, false); err != nil {
			outcome = "reported"
			if !regexp.MustCompile(`(?m)[._]` + of.name + `\b|^(rounded|coerced) `).MatchString(warnings) {
				return "silently different", err
			}
		}
	}
	return outcome, nil
}
