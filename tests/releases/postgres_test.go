//go:build integration

package releases

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
)

// shopSchema makes the captured tables. An offset has their OIDs, and hashes of the transactions
// that have made them. Both are the same on every new server, once the schema has used up the
// transaction IDs below 2000.
const shopSchema = `
	DO $$ BEGIN WHILE txid_current() < 2000 LOOP COMMIT; END LOOP; END $$;
	CREATE TABLE orders (id int PRIMARY KEY, note text);
	CREATE TABLE items (id int PRIMARY KEY, note text);
	CREATE PUBLICATION shop FOR TABLE orders, items;
	INSERT INTO orders VALUES (1, 'a'), (2, 'b');
	INSERT INTO items VALUES (1, 'a');`

// shopChanges are captured by the release.
const shopChanges = `INSERT INTO orders VALUES (3, 'c'); UPDATE orders SET note = 'd' WHERE id = 1;`

// TestPostgresOffsets continues a release's change capture and its sink. The fixture has no files
// of PostgreSQL, which are large and need one version of it, so the test makes the tables again.
func TestPostgresOffsets(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		db := startDatabase(t)
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		db.captureShop(t, b, w, "PostgresConnector")

		clients(b.NewClient).createTopic(t, "rows", 1)
		db.run(t, "CREATE TABLE copies (n int)")
		w.create(t, "sink", "connector.class=PostgresSink topics=rows table.name.format=copies connection.url=${env:CONNECT_URL}")
		db.copyRows(t, b, 0, 10)
		w.stop(t)
		stop(t, b)
		db.saveTables(t, dir, "copies")
	}
	withFixture(t, "postgres", 3, write, func(t *testing.T, _ release, dir string) {
		db := startDatabase(t)
		db.loadTables(t, dir)
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		db.copyRows(t, b, 10, 20)

		db.adoptOffset(t, w)
		db.run(t, "INSERT INTO orders VALUES (4, 'e'); ALTER TABLE items RENAME note TO remark;")
		succeed(t, "PUT", w.url+"/connectors/capture/resume", nil)
		// Only the stored columns show that one table needs another reading, and the other none.
		awaitChanges(t, b, "items", "r1", "r1")
		db.run(t, "INSERT INTO orders VALUES (5, 'f')")
		awaitChanges(t, b, "orders", "r1", "r2", "c3", "u1", "c4", "c5")
		w.checkRunning(t, "capture", "sink")
	})
}

// captureShop creates the connector "capture", and waits for its snapshot and for shopChanges.
func (db database) captureShop(t *testing.T, b *broker.Broker, w *worker, class string) {
	w.create(t, "capture", "connector.class="+class+" database.hostname=127.0.0.1 database.port=${env:CONNECT_PORT} "+
		"database.user=postgres database.dbname=postgres topic.prefix=shop slot.name=shop publication.name=shop "+
		"publication.autocreate.mode=disabled")
	awaitChanges(t, b, "orders", "r1", "r2")
	awaitChanges(t, b, "items", "r1")
	db.run(t, shopChanges)
	awaitChanges(t, b, "orders", "r1", "r2", "c3", "u1")
}

// saveTables adds the tables that match a pattern to a fixture, and the offsets of the sinks.
func (db database) saveTables(t *testing.T, dir, pattern string) {
	command := db.Command(t.Context(), "pg_dump", "--no-owner", "--table="+pattern, "--table=troupe_connect_offsets")
	dump, err := command.Output()
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "sink.sql"), []byte(portable(string(dump))), 0o644))
}

// loadTables gives a new database the rows that the release has left in its own.
func (db database) loadTables(t *testing.T, dir string) {
	dump, err := os.ReadFile(filepath.Join(dir, "sink.sql"))
	must(t, err)
	db.run(t, shopChanges+string(dump))
}

// adoptOffset moves the capture's offset to this server, and leaves the connector stopped. The
// offset names the release's server and a place in its log, so the connector must first refuse it.
// Those two fields are then replaced, which also voids the stored proof of the log's history.
func (db database) adoptOffset(t *testing.T, w *worker) {
	await(t, "the refusal of another server", func() string {
		if status := w.status(t, "capture"); !strings.Contains(status.Trace, "is another database than the one of the offsets") {
			return fmt.Sprint(status)
		}
		return ""
	})
	url := w.url + "/connectors/capture"
	succeed(t, "PUT", url+"/stop", nil)
	var stored struct {
		Offsets []map[string]map[string]any `json:"offsets"`
	}
	decoder := json.NewDecoder(strings.NewReader(succeed(t, "GET", url+"/offsets", nil)))
	decoder.UseNumber()
	must(t, decoder.Decode(&stored))
	offset := stored.Offsets[0]["offset"]
	offset["database"] = db.run(t, "SELECT system_identifier || '/' || oid FROM pg_control_system(), pg_database WHERE datname = 'postgres'")
	db.run(t, "SELECT pg_switch_wal()") // so that the new place is after the stored one
	offset["lsn"] = json.Number(db.run(t, "SELECT lsn - '0/0' FROM pg_create_logical_replication_slot('shop', 'pgoutput')"))
	succeed(t, "PATCH", url+"/offsets", stored)
}

// database is a PostgreSQL server with the tables of shopSchema.
type database struct{ *servers.Postgres }

func startDatabase(t *testing.T) database {
	db := database{servers.StartPostgres(t, "autovacuum=off")}
	db.run(t, shopSchema)
	return db
}

func (db database) startWorker(t *testing.T, b *broker.Broker) *worker {
	return startWorker(t, b, t.TempDir(), "CONNECT_PORT="+db.Port, "CONNECT_URL="+db.URL("postgres"))
}

// run runs statements, and returns their output without headings.
func (db database) run(t *testing.T, statements string) string {
	t.Helper()
	psql := db.Command(t.Context(), "psql", "-XAtq", "-v", "ON_ERROR_STOP=1")
	psql.Stdin = strings.NewReader(statements)
	out, err := psql.CombinedOutput()
	if err != nil {
		t.Fatalf("%.200s: %v\n%s", statements, err, out)
	}
	return strings.TrimSpace(string(out))
}

// portable returns a dump without the lines that depend on the version of PostgreSQL.
func portable(dump string) (rest string) {
	for line := range strings.Lines(dump) {
		if !strings.HasPrefix(line, "SET ") && !strings.HasPrefix(line, "--") && !strings.Contains(line, "restrict ") {
			rest += line
		}
	}
	return rest
}

// copyRows gives numbers to the sink, and waits until its table has each so far once. The table has
// no key, so a repeat would show.
func (db database) copyRows(t *testing.T, b *broker.Broker, from, to int) {
	producer := b.NewClient(t, kgo.DefaultProduceTopic("rows"))
	for _, n := range numbers(from, to) {
		produce(t, producer, kgo.StringRecord(`{"n":`+n+`}`))
	}
	await(t, "the sink's table", func() string {
		return difference(strings.Fields(db.run(t, "SELECT n FROM copies ORDER BY n")), numbers(0, to))
	})
}

// awaitChanges waits until a table's topic has just these events, each as operation and row id.
func awaitChanges(t *testing.T, b *broker.Broker, table string, want ...string) {
	t.Helper()
	await(t, "the changes of "+table, func() string {
		var got []string
		for _, value := range clients(b.NewClient).values(t, "shop.public."+table) {
			var event struct {
				Payload struct {
					Op    string
					After struct{ ID int }
				}
			}
			must(t, json.Unmarshal([]byte(value), &event))
			got = append(got, fmt.Sprint(event.Payload.Op, event.Payload.After.ID))
		}
		return difference(got, want)
	})
}
