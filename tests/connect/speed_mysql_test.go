//go:build integration

package connect

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
)

// TestSpeedOfMySQL compares our capture with Debezium's, and measures the memory of new workers for
// one transaction of 5 and of 50 times -connect.rows.
func TestSpeedOfMySQL(t *testing.T) {
	b := startMeasuring(t)
	m := binlogMeasurement{measurement: measurement{admin: kadm.NewClient(b.NewClient(t))}, broker: b,
		server: servers.StartMySQL(t, "--innodb-redo-log-capacity=1G", "--innodb-buffer-pool-size=1G")}
	m.server.CreateDatabase(t, "shop").Run("CREATE TABLE thousand (n int PRIMARY KEY)", `INSERT INTO thousand
		WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 999) SELECT n FROM s`)
	m.part(t, "troupe", func() {
		m.worker = startWorker(m.t, b.Addr, m.t.TempDir())
		m.warmAndMeasure("troupe", m.snapshotAndStream)
	})
	m.part(t, "java", func() {
		m.worker = startJava(m.t, b.Addr, servers.DebeziumPlugins(m.t))
		m.warmAndMeasure("java", m.snapshotAndStream)
	})
	for _, count := range []int{5 * *rows, 50 * *rows} {
		name := fmt.Sprint("transaction", count)
		m.part(t, name, func() { m.transaction(name, count) })
	}
}

type binlogMeasurement struct {
	measurement
	broker *broker.Broker
	server *servers.MySQL
}

func (m *binlogMeasurement) snapshotAndStream(table string) (figures string) {
	db := m.server.Connect(m.t, "shop")
	db.Run("CREATE TABLE " + table +
		" (id int PRIMARY KEY, owner varchar(40), balance decimal(12, 2), opened timestamp(6), is_active boolean)")
	insertSeries(db, table, "id, hex(random_bytes(16)), id / 100, now(6), true", *rows)
	events := m.consume(table)
	defer events.Close()
	figures = "snapshot: " + m.cost(*rows, func() {
		m.create(table)
		m.expect(events, "r", *rows)
	})
	figures += "\nchanges: " + m.cost(*rows, func() {
		for id := 0; id < *rows; id += 100 {
			db.Run(fmt.Sprintf("UPDATE %s SET balance = balance + 1 WHERE id BETWEEN %d AND %d", table, id, id+99))
		}
		m.expect(events, "u", *rows)
	})
	m.remove(table+".shop."+table, table)
	db.Run("DROP TABLE " + table)
	return figures
}

func (m *binlogMeasurement) transaction(table string, count int) {
	m.worker = startWorker(m.t, m.broker.Addr, m.t.TempDir())
	db, events := m.server.Connect(m.t, "shop"), m.consume(table)
	db.Run("CREATE TABLE "+table+" (id int PRIMARY KEY, amount int)", "INSERT INTO "+table+" VALUES (0, 0)")
	m.create(table, strings.Fields(plainJSON+" tombstones.on.delete=false")...)
	m.expect(events, "r", 1)
	db.Run("DELETE FROM " + table)
	m.expect(events, "d", 1)
	insertSeries(db, table, "id, id % 977", count)
	m.t.Log(m.cost(count, func() { m.expect(events, "c", count) }))
	m.remove(table+".shop."+table, table)
}

// insertSeries inserts rows with the IDs from 0, in that order and in one transaction.
func insertSeries(db *servers.MySQLConn, table, values string, count int) {
	db.Run("BEGIN")
	for first := 0; first < count; first += 1000 {
		db.Run(fmt.Sprintf("INSERT INTO %s SELECT %s FROM (SELECT n, n + %d id FROM thousand) s "+
			"WHERE id < %d ORDER BY n", table, values, first, count))
	}
	db.Run("COMMIT")
}

func (m *binlogMeasurement) create(table string, more ...string) {
	put(m.t, m.worker.rest, table, []string{"connector.class=io.debezium.connector.mysql.MySqlConnector",
		"database.hostname=127.0.0.1", "database.port=" + m.server.Port, "database.user=root", "database.server.id=1",
		"topic.prefix=" + table, "table.include.list=shop." + table,
		"schema.history.internal.kafka.topic=history." + table,
		"schema.history.internal.kafka.bootstrap.servers=" + m.broker.Addr}, more)
}

func (m *binlogMeasurement) consume(table string) *kgo.Client {
	topic := table + ".shop." + table
	_, err := m.admin.CreateTopic(m.t.Context(), 1, 1, nil, topic)
	must(m.t, err)
	return m.broker.NewClient(m.t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

// expect reads exactly one event of an operation for each ID from 0, in that order.
func (m *binlogMeasurement) expect(events *kgo.Client, op string, count int) {
	ctx, cancel := context.WithTimeout(m.t.Context(), 20*time.Minute)
	defer cancel()
	var key []byte
	operation := []byte(`"op":"` + op + `"`)
	for id := 0; id < count; {
		fetches := events.PollFetches(ctx)
		must(m.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			key = fmt.Appendf(key[:0], `{"id":%d}`, id)
			if !bytes.Contains(r.Key, key) || !bytes.Contains(r.Value, operation) {
				m.t.Fatalf("want %s with %s, got %s with %s", key, operation, r.Key, r.Value)
			}
			id++
		})
	}
}
