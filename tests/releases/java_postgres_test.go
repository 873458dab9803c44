//go:build integration

package releases

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// jdbcSinks has the class that writes each table.
var jdbcSinks = map[string]string{
	"sink_confluent": "io.confluent.connect.jdbc.JdbcSinkConnector",
	"sink_aiven":     "io.aiven.connect.jdbc.JdbcSinkConnector",
	"sink_debezium":  "io.debezium.connector.jdbc.JdbcSinkConnector",
}

// priceRow has more decimal places than the tables of the sinks. Up to 0.7.0, Java's
// classes have rounded it unasked.
const priceRow = `{"schema":{"type":"struct","fields":[{"field":"price","type":"double"}]},"payload":{"price":%s.26}}`

// jdbcSources read the table "polled". Java's classes cannot read a type unknown to JDBC.
var jdbcSources = map[string]struct{ class, output string }{
	"confluent": {"io.confluent.connect.jdbc.JdbcSourceConnector", `{"n":%s}`},
	"aiven":     {"io.aiven.connect.jdbc.JdbcSourceConnector", `{"n":%s}`},
	"troupe":    {"JdbcSource", `{"n":%s,"place":"(1,2)"}`},
}

// TestJavaPostgresOffsets is TestPostgresOffsets under Java's class names, with the JDBC sources.
func TestJavaPostgresOffsets(t *testing.T) {
	write := func(t *testing.T, r release, dir string) {
		db := startDatabase(t)
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		db.captureShop(t, b, w, "io.debezium.connector.postgresql.PostgresConnector")

		const url = " connection.url=${env:CONNECT_URL}"
		clients(b.NewClient).createTopic(t, "prices", 1)
		for table, class := range jdbcSinks {
			db.run(t, "CREATE TABLE "+table+" (price numeric(4,1))")
			w.create(t, table, "connector.class="+class+url+" topics=prices table.name.format="+table)
		}
		db.run(t, "CREATE TABLE polled (n int PRIMARY KEY, place point DEFAULT '(1,2)')")
		for name, source := range jdbcSources {
			w.create(t, name, "connector.class="+source.class+url+" topic.prefix="+name+"- table.whitelist=polled "+
				"mode=incrementing incrementing.column.name=n poll.interval.ms=100 "+
				"value.converter.schemas.enable=false"+javaJSON)
		}
		if r.level > 7 {
			acceptJDBCLosses(t, w)
		}
		db.copyWithJDBC(t, b, w, 0, 10)
		w.stop(t)
		stop(t, b)
		db.saveTables(t, dir, "sink_*|polled")
	}
	withFixture(t, "java-postgres", 4, write, func(t *testing.T, _ release, dir string) {
		db := startDatabase(t)
		db.loadTables(t, dir)
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		acceptJDBCLosses(t, w)
		db.copyWithJDBC(t, b, w, 10, 20)

		db.adoptOffset(t, w)
		db.run(t, "INSERT INTO orders VALUES (4, 'e'); ALTER TABLE items RENAME note TO remark;")
		succeed(t, "PUT", w.url+"/connectors/capture/resume", nil)
		awaitChanges(t, b, "orders", "r1", "r2", "c3", "u1", "c4")
		awaitChanges(t, b, "items", "r1", "r1") // the altered table is read again
		// Only Debezium's class captures logical messages.
		db.run(t, "SELECT pg_logical_emit_message(true, 'note', 'a'); INSERT INTO items VALUES (2, 'b');")
		awaitChanges(t, b, "items", "r1", "r1", "c2")
		await(t, "the logical message", func() string {
			if messages := clients(b.NewClient).values(t, "shop.message"); len(messages) != 1 {
				return fmt.Sprint("the topic has ", messages)
			}
			return ""
		})
		w.checkRunning(t, "capture")
	})
}

// acceptJDBCLosses adds the settings without which Java's classes stop at the fixture's data.
func acceptJDBCLosses(t *testing.T, w *worker) {
	for table := range jdbcSinks {
		succeed(t, "PATCH", w.url+"/connectors/"+table+"/config", map[string]string{"round.values": "true"})
	}
	for _, name := range []string{"confluent", "aiven"} {
		succeed(t, "PATCH", w.url+"/connectors/"+name+"/config", map[string]string{"other.columns": "skip"})
	}
}

// copyWithJDBC gives numbers to the sinks and sources, and waits until each has all so far once.
func (db database) copyWithJDBC(t *testing.T, b *broker.Broker, w *worker, from, to int) {
	producer := b.NewClient(t, kgo.DefaultProduceTopic("prices"))
	for _, row := range formatted(priceRow, from, to) {
		produce(t, producer, kgo.StringRecord(row))
	}
	db.run(t, "INSERT INTO polled VALUES "+strings.Join(formatted("(%s)", from, to), ","))
	for table := range jdbcSinks {
		await(t, table, func() string {
			prices := db.run(t, "SELECT price FROM "+table+" ORDER BY price")
			return difference(strings.Fields(prices), formatted("%s.3", 0, to))
		})
		w.checkRunning(t, table)
	}
	for name, source := range jdbcSources {
		await(t, name, func() string {
			return difference(clients(b.NewClient).values(t, name+"-polled"), formatted(source.output, 0, to))
		})
		w.checkRunning(t, name)
	}
}
