//go:build integration

package sync

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

var speedRows = flag.Int("rows", 0, "the rows of the measurements; without it they are skipped")

const (
	createOrders = "CREATE TABLE orders (id bigint PRIMARY KEY, customer int, total numeric(12,2), note text, " +
		"placed timestamptz)"
	fillOrders = "INSERT INTO orders SELECT i, i %% 977, i / 7.0, md5(i::text), now() - i * interval '1 s' " +
		"FROM generate_series(%d, %d) i"
)

func startMeasuring(t *testing.T) (sources, targets server) {
	if *speedRows == 0 {
		t.Skip("a measurement: run it with -rows 1000000")
	}
	return startServer(t, "postgres"), startServer(t, "postgres")
}

func usage(c *exec.Cmd, took time.Duration) string {
	s := c.ProcessState
	return fmt.Sprintf("%.1f s, CPU %.1f s, %d MiB", took.Seconds(), (s.UserTime() + s.SystemTime()).Seconds(),
		s.SysUsage().(*syscall.Rusage).Maxrss>>10)
}

func measure(t *testing.T, c *exec.Cmd) string {
	began := time.Now()
	if output, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return usage(c, time.Since(began))
}

func awaitOrder(t *testing.T, d *database, id int) {
	wait.Until(t, 10*patience, "the last row", func() bool {
		r, _ := d.query(fmt.Sprint("SELECT FROM orders WHERE id = ", id)) // the table is missing at first
		return len(r.rows) > 0
	})
}

// TestSpeedOfDiff measures the command diff beside psql, which only reads both sides.
func TestSpeedOfDiff(t *testing.T) {
	sources, targets := startMeasuring(t)
	for _, rows := range []int{*speedRows / 10, *speedRows} {
		source, target := sources(t), targets(t)
		source.run(t, createOrders+";"+fmt.Sprintf(fillOrders, 1, rows)+"; VACUUM ANALYZE orders")
		measure(t, dumpCommand(source, target))
		const read = `for u in "$0" "$1"; do psql -XAt -c 'TABLE orders' "$u" >/dev/null; done`
		t.Log(rows, "rows, psql:", measure(t, exec.Command("sh", "-c", read, source.url, target.url)))
		t.Log("diff:", measure(t, broker.Command(t, "table", "diff", source.url, target.url)))
	}
}

// TestSpeedOfFollowing measures both connectors in one process, with and without table.sync.
func TestSpeedOfFollowing(t *testing.T) {
	sources, targets := startMeasuring(t)
	for _, setting := range strings.Fields(strings.Repeat("table.sync=false table.sync=true ", 2)) {
		source, target, rows := sources(t), targets(t), *speedRows/10
		source.run(t, createOrders+";"+fmt.Sprintf(fillOrders, 0, 0))
		r := newRunner(t, embed.Start(t).Addrs()[0], sourceSettings(source, setting),
			sinkSettings(target, setting, "auto.create=true"))
		r.start()
		awaitOrder(t, target, 0)
		began, process := time.Now(), r.running
		for first := 1; first <= rows; first += 100 {
			source.run(t, fmt.Sprintf(fillOrders+"; UPDATE orders SET total = 0 WHERE id BETWEEN %[1]d AND %[2]d",
				first, first+99))
		}
		source.run(t, fmt.Sprintf(fillOrders, -1, -1))
		awaitOrder(t, target, -1)
		must(t, r.signal(os.Interrupt))
		t.Log(setting, usage(process, time.Since(began)))
		must(t, compareAll(t, source, target))
	}
}

// TestSpeedOfUpdates measures the command while small updates change rows that have a small or a
// large unchanged value. TROUPE_TEST_BINARY selects another release.
func TestSpeedOfUpdates(t *testing.T) {
	sources, targets := startMeasuring(t)
	const rows = 100
	for _, c := range []struct{ noteHashes, updates int }{{1, *speedRows / 10}, {3000, *speedRows / 200}} {
		source, target := sources(t), targets(t)
		source.run(t, createOrders+";"+fmt.Sprintf(fillOrders, 1, rows)+fmt.Sprintf("; UPDATE orders SET note = "+
			"(SELECT string_agg(md5(id || '.' || i), '') FROM generate_series(1, %d) i)", c.noteHashes))
		r := newCommand(t, "table", "sync", source.url, target.url, "--dir", t.TempDir(), "--name", source.name)
		r.start()
		awaitOrder(t, target, rows)
		began, process := time.Now(), r.running
		for i := range c.updates {
			source.run(t, fmt.Sprintf("UPDATE orders SET customer = %d WHERE id = %d", i, 1+i%rows))
			time.Sleep(time.Duration(c.noteHashes) * time.Microsecond) // so that few share a batch
		}
		source.run(t, fmt.Sprintf(fillOrders, -1, -1))
		awaitOrder(t, target, -1)
		must(t, r.signal(os.Interrupt))
		t.Logf("%d updates of %d bytes: %s", c.updates, 32*c.noteHashes, usage(process, time.Since(began)))
		must(t, compareAll(t, source, target))
	}
}
