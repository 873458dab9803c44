//go:build integration

package sync

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// These measurements count the CPU time of the database servers too, which needs Linux.

// cpuOf returns the CPU seconds of a process with its running children, and of its ended children.
func cpuOf(pid int) (running, ended float64) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file) // the process may have ended
		var fields []float64
		for field := range strings.FieldsSeq(string(stat[strings.LastIndexByte(string(stat), ')')+1:])) {
			n, _ := strconv.ParseFloat(field, 64)
			fields = append(fields, n)
		}
		isOwn := file == fmt.Sprintf("/proc/%d/stat", pid)
		if len(fields) > 14 && (isOwn || int(fields[1]) == pid) {
			running += (fields[11] + fields[12]) / 100
			ended += (fields[13] + fields[14]) / 100
		}
	}
	return running, ended
}

// bench has a source and a target on servers of their own.
type bench struct {
	t        *testing.T
	from, to *host
}

func newBench(t *testing.T, source string) bench {
	if *speedRows == 0 {
		t.Skip("a measurement: run it with -rows 1000000")
	}
	return bench{t, startHost(t, source), &host{postgres: servers.StartPostgres(t)}}
}

// serverCPU returns the CPU seconds of the source's and the target's server so far.
func (b bench) serverCPU(countsEnded bool) (seconds [2]float64) {
	for i, h := range []*host{b.from, b.to} {
		var running, ended float64
		if h.postgres != nil {
			running, ended = cpuOf(h.postgres.PID())
		} else {
			running, ended = cpuOf(h.mysql.PID())
		}
		seconds[i] = running
		if countsEnded {
			seconds[i] += ended
		}
	}
	return seconds
}

// measure logs the cost of some work, which returns its own CPU seconds, and returns the sum.
func (b bench) measure(name string, countsEnded bool, work func() float64) float64 {
	before, began := b.serverCPU(countsEnded), time.Now()
	own := work()
	after := b.serverCPU(countsEnded)
	source, target := after[0]-before[0], after[1]-before[1]
	b.t.Logf("%s: %.1f s; CPU %.2f s = %.2f + source %.2f + target %.2f", name, time.Since(began).Seconds(),
		own+source+target, own, source, target)
	return own + source + target
}

func (b bench) measureCommand(name string, c *exec.Cmd) float64 {
	return b.measure(name, true, func() float64 {
		measure(b.t, c)
		return (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds()
	})
}

// measureSync starts a sync, and measures it until all its tables are following.
func (b bench) measureSync(source, target *database, tables int) (r *runner, seconds float64) {
	r = newCommand(b.t, "table", "sync", source.url, target.url, "--dir", b.t.TempDir())
	seconds = b.measure("sync", true, func() float64 {
		r.start()
		wait.Until(b.t, 15*patience, "all tables are following", func() bool {
			time.Sleep(100 * time.Millisecond)
			return strings.Contains(r.output(), "All tables are following ("+text.Count(tables)+")")
		})
		return r.cpu()
	})
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.running.Process.Pid))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	b.t.Log("peak memory:", strings.Fields(peak)[0], "KiB")
	return r, seconds
}

func (r *runner) cpu() float64 {
	running, _ := cpuOf(r.running.Process.Pid)
	return running
}

func dumpCommand(source, target *database) *exec.Cmd {
	return exec.Command("sh", "-c", `pg_dump "$0" | psql -Xq "$1"`, source.url, target.url)
}

func checkEqual(t *testing.T, source, target *database) {
	measure(t, broker.Command(t, "table", "diff", source.url, target.url))
}

func TestSpeedOfTheFirstCopy(t *testing.T) {
	b := newBench(t, "postgres 15")
	source, target := b.from.create(t, ""), b.to.create(t, "")
	source.run(t, createOrders+";"+fmt.Sprintf(fillOrders, 1, *speedRows)+"; VACUUM ANALYZE orders; CHECKPOINT")
	baseline := b.measureCommand("pg_dump", dumpCommand(source, b.to.create(t, "")))
	_, seconds := b.measureSync(source, target, 1)
	t.Logf("ratio %.2f", seconds/baseline)
	checkEqual(t, source, target)
}

// TestSpeedFromMySQL uses MariaDB, since Debian's pgloader cannot log in to MySQL 9.
func TestSpeedFromMySQL(t *testing.T) {
	b := newBench(t, "mariadb")
	if _, err := exec.LookPath("pgloader"); err != nil {
		t.Skip("a measurement: install Debian's package pgloader")
	}
	source, target := b.from.create(t, ""), b.to.create(t, "")
	source.run(t, strings.Replace(createOrders, "timestamptz", "datetime(6)", 1)+fmt.Sprintf("; INSERT INTO orders "+
		"SELECT seq, seq %% 977, seq / 7.0, md5(seq), now(6) - INTERVAL seq SECOND FROM seq_1_to_%d", *speedRows))
	loaded := b.to.create(t, "")
	pgloader := exec.Command("pgloader", "--root-dir", t.TempDir(), source.url, loaded.url)
	baseline := b.measureCommand("pgloader", pgloader)
	if rows := loaded.run(t, "SELECT count(*) FROM "+source.name+".orders"); rows != fmt.Sprint(*speedRows) {
		t.Fatalf("pgloader has copied %s rows", rows)
	}
	_, seconds := b.measureSync(source, target, 1)
	t.Logf("ratio %.2f", seconds/baseline)
	checkEqual(t, source, target)
}

// TestSpeedOfManyTables measures the copy, an idle minute, and the delay of five changes a second.
func TestSpeedOfManyTables(t *testing.T) {
	b := newBench(t, "postgres 15")
	tables, source, target := max(*speedRows/1000, 1), b.from.create(t, ""), b.to.create(t, "")
	for i := range tables {
		source.run(t, strings.ReplaceAll(createOrders+";"+fmt.Sprintf(fillOrders, 1, 10), "orders", fmt.Sprint("t", i)))
	}
	source.run(t, "VACUUM ANALYZE; CHECKPOINT")
	baseline := b.measureCommand("pg_dump", dumpCommand(source, b.to.create(t, "")))
	r, seconds := b.measureSync(source, target, tables)
	t.Logf("ratio %.2f", seconds/baseline)

	time.Sleep(10 * time.Second)
	idle := b.measure("idle", false, func() float64 {
		before := r.cpu()
		time.Sleep(time.Minute)
		return r.cpu() - before
	})
	t.Logf("idle: %.1f %% of a core", idle/60*100)

	delays := measureDelays(t, source, target, tables)
	t.Logf("delay: p50 %v, p99 %v", delays[len(delays)/2], delays[len(delays)*99/100])
	checkEqual(t, source, target)
}

// measureDelays returns the sorted times after which the target has each of 200 inserts.
func measureDelays(t *testing.T, source, target *database, tables int) (delays []time.Duration) {
	const count, interval = 200, 200 * time.Millisecond
	random, pending := rand.New(rand.NewPCG(1, 1)), map[string]time.Time{}
	for sent, began := 0, time.Now(); len(delays) < count; time.Sleep(20 * time.Millisecond) {
		if sent < count && time.Since(began) > time.Duration(sent)*interval {
			table := fmt.Sprint("t", random.IntN(tables))
			source.run(t, fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, 100+sent))
			pending[fmt.Sprintf("SELECT id FROM %s WHERE id = %d", table, 100+sent)] = time.Now()
			sent++
		}
		for query, at := range pending {
			if target.run(t, query) != "" || time.Since(at) > patience {
				delays = append(delays, time.Since(at))
				delete(pending, query)
			}
		}
	}
	slices.Sort(delays)
	return delays
}

// TestSpeedOfPgbench follows 500 transactions a second. It leaves out the sessions of pgbench.
func TestSpeedOfPgbench(t *testing.T) {
	b := newBench(t, "postgres 15")
	source, native, target := b.from.create(t, ""), b.to.create(t, ""), b.to.create(t, "")
	pgbench := func(args string) {
		measure(t, b.from.postgres.Command(t.Context(), "pgbench", append(strings.Fields(args), source.name)...))
	}
	awaitHistory := func(copied *database) {
		const count = "SELECT count(*) FROM pgbench_history"
		rows := source.run(t, count)
		wait.Until(t, patience, "the last transaction", func() bool { return copied.run(t, count) == rows })
	}
	const load = "-n -c 2 -R 500 -t 5000"
	pgbench("-i -s 2")
	measure(t, dumpCommand(source, native))
	source.run(t, "CREATE PUBLICATION native FOR ALL TABLES")
	native.run(t, "CREATE SUBSCRIPTION native CONNECTION '"+source.url+"' PUBLICATION native WITH (copy_data = false)")
	baseline := b.measure("subscription", false, func() float64 {
		pgbench(load)
		awaitHistory(native)
		return 0
	})
	native.run(t, "DROP SUBSCRIPTION native")
	source.run(t, "DROP PUBLICATION native")

	r, _ := b.measureSync(source, target, 4)
	seconds := b.measure("following", false, func() float64 {
		before := r.cpu()
		pgbench(load)
		awaitHistory(target)
		return r.cpu() - before
	})
	t.Logf("ratio %.2f", seconds/baseline)
	checkEqual(t, source, target)
}
