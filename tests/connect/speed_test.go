//go:build integration

package connect

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/peers/warm"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

var (
	measures = flag.Bool("connect.speed", false, "measure beside Java's Connect")
	rows     = flag.Int("connect.rows", 200_000, "the rows of a measurement")
)

const accountsTable = `CREATE TABLE %s (id integer PRIMARY KEY, owner text, balance numeric(12, 2), opened timestamptz, is_active boolean);`

// TestSpeed compares our worker with Java's. Both use one broker, one after the other, and both
// repeat each piece of work until their CPU time for it has levelled off.
func TestSpeed(t *testing.T) {
	b := startMeasuring(t)
	m := measurement{admin: kadm.NewClient(b.NewClient(t)), database: servers.StartPostgres(t, "max_wal_size=8GB"), dir: t.TempDir()}
	for _, name := range []string{"troupe", "java"} {
		t.Run(name, func(t *testing.T) {
			m.t = t
			began := time.Now()
			if name == "java" {
				m.worker = startJava(t, b.Addr, servers.DebeziumPlugins(t))
			} else {
				m.worker = startWorker(t, b.Addr, m.dir)
			}
			started := time.Since(began)
			time.Sleep(3 * time.Second)
			t.Logf("idle: %v to start, %s", started.Round(time.Millisecond), m.memory())
			m.part(t, "outbox", func() { m.warmAndMeasure(name+"_outbox", m.outbox) })
			m.part(t, "table", func() { m.warmAndMeasure(name+"_table", m.capture) })
			m.part(t, "file", func() { m.warmAndMeasure(name+"_file", m.files) })
			if name == "troupe" {
				m.part(t, "sink", m.sink)
			}
		})
	}
}

// startMeasuring skips the test unless measurements were asked for, and starts its broker.
func startMeasuring(t *testing.T) *broker.Broker {
	if !*measures {
		t.Skip("a measurement: run it with -connect.speed")
	}
	return startBroker(t, 1)
}

func startJava(t *testing.T, brokers, plugins string, settings ...string) workerProcess {
	address, dir := freeAddress(t), t.TempDir()
	properties := filepath.Join(dir, "worker.properties")
	settings = append(settings, "bootstrap.servers="+brokers, "listeners=http://"+address, "plugin.path="+plugins,
		"plugin.discovery=service_load", "offset.storage.file.filename="+dir+"/offsets",
		"key.converter=org.apache.kafka.connect.json.JsonConverter",
		"value.converter=org.apache.kafka.connect.json.JsonConverter")
	must(t, os.WriteFile(properties, []byte(strings.Join(settings, "\n")), 0o600))
	p := startProcess(t, func() *exec.Cmd {
		// Maven Central has no file connectors of a later release.
		return exec.Command("env", "KAFKA_VERSION=4.3.1", "../peers/kafka", "connect-standalone", properties)
	})
	return workerProcess{p, awaitREST(t, address)}
}

type measurement struct {
	t        *testing.T
	admin    *kadm.Client
	database *servers.Postgres
	worker   workerProcess
	dir      string
}

func (m *measurement) part(t *testing.T, name string, measure func()) {
	t.Run(name, func(t *testing.T) {
		m.t = t
		measure()
	})
}

// warmAndMeasure repeats work under new names until the worker is warm, and logs the figures of one
// further run.
func (m *measurement) warmAndMeasure(name string, work func(name string) (figures string)) {
	limit, err := warm.Limit()
	must(m.t, err)
	round := 0
	result, err := warm.Up(limit, func() (warm.Sample, error) {
		round++
		meter := m.startMeter()
		m.t.Logf("warming up:\n%s", work(fmt.Sprint(name, round)))
		return meter.Sample(1), nil
	})
	must(m.t, err)
	m.t.Logf("%s: %v\n%s", name, result, work(name))
}

func (m *measurement) proc(file string) string {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", m.worker.running.Process.Pid, file))
	must(m.t, err)
	return string(content)
}

func (m *measurement) memory() string {
	_, rest, _ := strings.Cut(m.proc("status"), "VmRSS:")
	_, own, _ := strings.Cut(rest, "RssAnon:")
	return strings.Fields(rest)[0] + " KiB resident, " + strings.Fields(own)[0] + " of them not of files"
}

// peak returns the most resident KiB that the worker has had.
func (m *measurement) peak() int {
	_, rest, _ := strings.Cut(m.proc("status"), "VmHWM:")
	peak, err := strconv.Atoi(strings.Fields(rest)[0])
	must(m.t, err)
	return peak
}

// cost describes what the worker spends on work with a number of rows.
func (m *measurement) cost(count int, work func()) string {
	began, meter := time.Now(), m.startMeter()
	work()
	s := meter.Sample(float64(count) / 1e6)
	return fmt.Sprintf("%d rows in %.1f s; CPU time for a million: %.1f s, and %.1f s in the compilers; peak: %d MiB",
		count, time.Since(began).Seconds(), (s.CPU-s.Compiling)/s.Work, s.Compiling/s.Work, m.peak()>>10)
}

func (m *measurement) startMeter() warm.Meter { return warm.StartMeter(m.worker.running.Process.Pid) }

// timed starts work, and returns the seconds and the worker's CPU seconds until it is done.
func (m *measurement) timed(start func(), isDone func() bool) (seconds, cpu float64) {
	began, meter := time.Now(), m.startMeter()
	start()
	wait.Equal(m.t, 20*time.Minute, "", func() string {
		return map[bool]string{false: "the work is not done"}[isDone()]
	})
	return time.Since(began).Seconds(), meter.Sample(1).CPU
}

// reaches reports whether a topic has a number of offsets. Markers add less than one in 1,000.
func (m *measurement) reaches(topic string, count int) func() bool {
	return func() bool {
		ends, _ := m.admin.ListCommittedOffsets(m.t.Context(), topic)
		return ends[topic][0].Offset >= int64(count)
	}
}

func (m *measurement) capture(table string) (figures string) {
	topic := table + ".public." + table
	sql(m.t, m.database, fmt.Sprintf(accountsTable+`INSERT INTO %[1]s SELECT n, md5(n::text), n / 100.0, now(), true FROM generate_series(1, %d) n`,
		table, *rows))
	_, err := m.admin.CreateTopic(m.t.Context(), 1, 1, nil, topic)
	must(m.t, err)
	seconds, cpu := m.timed(func() { put(m.t, m.worker.rest, table, captureSettings(m.database, table, table)) }, m.reaches(topic, *rows))
	figures = fmt.Sprintf("snapshot: %.0f rows a second, %.1f s of CPU time for a million\n", float64(*rows)/seconds, cpu*1e6/float64(*rows))
	var updates strings.Builder
	for first := 1; first <= *rows; first += 100 {
		fmt.Fprintf(&updates, "UPDATE %s SET balance = balance + 1 WHERE id BETWEEN %d AND %d;\n", table, first, first+99)
	}
	_, cpu = m.timed(func() { sql(m.t, m.database, updates.String()) }, m.reaches(topic, 2**rows))
	figures += fmt.Sprintf("changes: %.1f s of CPU time for a million; %s", cpu*1e6/float64(*rows), m.memory())
	m.removeCapture(topic, table)
	return figures
}

// outbox routes events that are inserted and deleted in one transaction, ten at a time.
func (m *measurement) outbox(table string) (figures string) {
	topic := "outbox.event." + table
	sql(m.t, m.database, "CREATE TABLE "+table+" (id uuid PRIMARY KEY, aggregatetype text NOT NULL, aggregateid text NOT NULL, "+
		"type text NOT NULL, payload jsonb)")
	_, err := m.admin.CreateTopic(m.t.Context(), 1, 1, nil, topic)
	must(m.t, err)
	put(m.t, m.worker.rest, table, captureSettings(m.database, table, table),
		strings.Fields(outboxRoute+plainJSON+" transforms.out.table.expand.json.payload=true key.converter="+stringConverter))
	awaitSQL(m.t, m.database, m.worker.rest, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "1")
	events := fmt.Sprintf(`SET synchronous_commit = off; SET enable_seqscan = off; DO $$ DECLARE ids uuid[]; BEGIN FOR i IN 1..%d BY 10 LOOP
		WITH added AS (INSERT INTO %s SELECT gen_random_uuid(), '%[2]s', n, 'Placed', jsonb_build_object('id', n, 'customer', md5(n::text),
			'total', n / 100.0::float, 'lines', '[{"item": "tea", "count": 2}, {"item": "jam", "count": 1}]'::jsonb)
			FROM generate_series(i, i + 9) n RETURNING id) SELECT array_agg(id) INTO ids FROM added;
		DELETE FROM %[2]s WHERE id = ANY (ids); COMMIT; END LOOP; END $$`, *rows, table)
	seconds, cpu := m.timed(func() { sql(m.t, m.database, events) }, m.reaches(topic, *rows))
	figures = fmt.Sprintf("outbox: %.0f events a second, %.1f s of CPU time for a million; %s", float64(*rows)/seconds, cpu*1e6/float64(*rows), m.memory())
	m.removeCapture(topic, table)
	return figures
}

func (m *measurement) removeCapture(topic, table string) {
	m.remove(topic, table)
	wait.Equal(m.t, time.Minute, "", func() string {
		return sql(m.t, m.database, "SELECT slot_name FROM pg_replication_slots WHERE active")
	})
	sql(m.t, m.database, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots; DROP TABLE "+table)
}

// remove deletes connectors and their topic.
func (m *measurement) remove(topic string, connectors ...string) {
	for _, name := range connectors {
		must(m.t, m.worker.rest.Delete(m.t.Context(), name))
	}
	_, err := m.admin.DeleteTopic(m.t.Context(), topic)
	must(m.t, err)
}

func (m *measurement) files(name string) (figures string) {
	in, out, topic := filepath.Join(m.dir, name+".in"), filepath.Join(m.dir, name+".out"), name+"_lines"
	var lines bytes.Buffer
	for n := range 5 * *rows {
		fmt.Fprintf(&lines, "%012d GET /shop/items/%020d 200 %048x\n", n, uint64(n)*2654435761, uint64(n)*11400714819323198485)
	}
	must(m.t, os.WriteFile(in, lines.Bytes(), 0o600))
	common := []string{"value.converter=org.apache.kafka.connect.storage.StringConverter",
		"key.converter=org.apache.kafka.connect.storage.StringConverter"}
	seconds, cpu := m.timed(func() {
		put(m.t, m.worker.rest, name+"-in", common, []string{"connector.class=FileStreamSource", "file=" + in, "topic=" + topic})
		put(m.t, m.worker.rest, name+"-out", common, []string{"connector.class=FileStreamSink", "file=" + out, "topics=" + topic})
	}, func() bool {
		info, err := os.Stat(out)
		return err == nil && info.Size() >= int64(lines.Len())
	})
	m.remove(topic, name+"-in", name+"-out")
	must(m.t, errors.Join(os.Remove(in), os.Remove(out)))
	return fmt.Sprintf("file to topic to file: %.1f s of CPU time for each GB; %d MB in %.1f s", cpu*1e9/float64(lines.Len()), lines.Len()/1e6, seconds)
}

// sink inserts rows of plain JSON, beside COPY of the same rows from a file.
func (m *measurement) sink() {
	const topic = "accounts"
	var lines, table bytes.Buffer
	for n := range *rows {
		owner, balance := fmt.Sprintf("%032x", n), fmt.Sprintf("%d.%02d", n/100, n%100)
		line, _ := json.Marshal(map[string]any{"id": n, "owner": owner, "balance": json.Number(balance), "opened": "2026-01-02T03:04:05Z",
			"is_active": true})
		lines.Write(append(line, '\n'))
		fmt.Fprintf(&table, "%d\t%s\t%s\t2026-01-02T03:04:05Z\tt\n", n, owner, balance)
	}
	in, copied := filepath.Join(m.dir, "accounts.jsonl"), filepath.Join(m.dir, "accounts.tsv")
	must(m.t, os.WriteFile(in, lines.Bytes(), 0o600))
	must(m.t, os.WriteFile(copied, table.Bytes(), 0o600))
	put(m.t, m.worker.rest, "fill", []string{"connector.class=FileStreamSource", "file=" + in, "topic=" + topic,
		"value.converter=StringConverter"})
	m.timed(func() { sql(m.t, m.database, fmt.Sprintf(accountsTable+accountsTable, "by_copy", "by_sink")) }, m.reaches(topic, *rows))
	byCopy, _ := m.timed(func() { sql(m.t, m.database, `\copy by_copy FROM '`+copied+`'`) }, func() bool { return true })
	conn := m.database.Connect(m.t, "postgres")
	bySink, cpu := m.timed(func() { put(m.t, m.worker.rest, "insert", databaseSinkSettings(m.database, topic, "by_sink")) },
		func() (has bool) {
			must(m.t, conn.QueryRow(m.t.Context(), "SELECT count(*) > 0 FROM by_sink WHERE id = $1", *rows-1).Scan(&has))
			return has
		})
	m.t.Logf("PostgreSQL sink: %.0f rows a second, %.1f s of CPU time; COPY: %.0f rows a second", float64(*rows)/bySink, cpu,
		float64(*rows)/byCopy)
}
