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

// mysqlCaptures has the class of each capture. Its name is also the prefix of its topics.
var mysqlCaptures = map[string]string{
	"troupe":   "MySqlConnector database.server.id=2",
	"debezium": "io.debezium.connector.mysql.MySqlConnector database.server.id=3",
}

// TestMySQLOffsets continues a release's change captures and its sink. The fixture has the server's
// binlog and identity, so the stored positions hold unchanged.
func TestMySQLOffsets(t *testing.T) {
	released := []string{"r map[card:*** id:1 note:a]", "c map[id:2 note:b pan:***]"}
	write := func(t *testing.T, r release, dir string) {
		scope := ""
		if r.level == 6 || r.level == 7 { // its default would read the table again after the rename
			scope = " snapshot.altered.scope=values"
		}
		db := startMySQL(t)
		db.session.Run("CREATE TABLE orders (id int PRIMARY KEY, note text, card text)", "CREATE TABLE copies (n int)",
			"INSERT INTO orders VALUES (1, 'a', 'secret')")
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		for name, class := range mysqlCaptures {
			w.create(t, name, "connector.class="+class+" topic.prefix="+name+" database.hostname=127.0.0.1 "+
				"database.port=${env:CONNECT_PORT} database.user=root table.include.list=shop.orders "+
				"column.mask.with.3.chars=shop.orders.card value.converter.schemas.enable=false"+javaJSON+scope)
		}
		awaitOrders(t, b, released[0])
		db.session.Run("ALTER TABLE orders RENAME COLUMN card TO pan", "INSERT INTO orders VALUES (2, 'b', 'secret')")
		awaitOrders(t, b, released...)

		clients(b.NewClient).createTopic(t, "rows", 1)
		w.create(t, "sink", "connector.class=MySqlSink topics=rows table.name.format=copies "+
			"connection.url=${env:CONNECT_URL} connection.user=root")
		produceRows(t, b, 0, 5)
		db.awaitRows(t, 5)
		w.stop(t)
		produceRows(t, b, 5, 10)
		continueOnCopy(t, b)
		w = db.startWorker(t, b)
		db.awaitRows(t, 10)
		w.stop(t)
		db.save(t, dir)
	}
	withFixture(t, "mysql", 5, write, func(t *testing.T, _ release, dir string) {
		db := startMySQL(t)
		db.load(t, dir)
		// Only the stored definition has the columns of row 3, and the stored mask covers "pan".
		db.session.Run("INSERT INTO orders VALUES (3, 'c', 'secret')", "ALTER TABLE orders DROP COLUMN note",
			"INSERT INTO orders VALUES (4, 'secret')")
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		w := db.startWorker(t, b)
		produceRows(t, b, 10, 20)
		db.awaitRows(t, 20)
		awaitOrders(t, b, append(released, "c map[id:3 note:c pan:***]", "c map[id:4 pan:***]")...)
		w.checkRunning(t, "troupe", "debezium", "sink")
		w.stop(t)
	})
}

// awaitOrders waits until each capture has written just these events, as operation and new row.
func awaitOrders(t *testing.T, b *broker.Broker, want ...string) {
	t.Helper()
	for name := range mysqlCaptures {
		await(t, "the changes of "+name, func() string {
			var got []string
			for _, value := range clients(b.NewClient).values(t, name+".shop.orders") {
				var event map[string]any
				must(t, json.Unmarshal([]byte(value), &event))
				got = append(got, fmt.Sprint(event["op"], " ", event["after"]))
			}
			return difference(got, want)
		})
	}
}

// mysqlShop is a MySQL server with a session in its database "shop".
type mysqlShop struct {
	server  *servers.MySQL
	session *servers.MySQLConn
}

func startMySQL(t *testing.T) *mysqlShop {
	server := servers.StartMySQL(t, "--server-id=1", "--performance-schema=OFF")
	return &mysqlShop{server, server.CreateDatabase(t, "shop")}
}

func (db *mysqlShop) startWorker(t *testing.T, b *broker.Broker) *worker {
	return startWorker(t, b, t.TempDir(), "CONNECT_PORT="+db.server.Port, "CONNECT_URL="+db.server.JDBCURL("shop"))
}

func produceRows(t *testing.T, b *broker.Broker, from, to int) {
	producer := b.NewClient(t, kgo.DefaultProduceTopic("rows"))
	for _, row := range formatted(`{"n":%s}`, from, to) {
		produce(t, producer, kgo.StringRecord(row))
	}
}

// awaitRows waits until the sink's table, which has no key, has each number once.
func (db *mysqlShop) awaitRows(t *testing.T, to int) {
	await(t, "the sink's table", func() string {
		return difference(db.session.Rows("SELECT n FROM copies ORDER BY n"), numbers(0, to))
	})
}

// save adds the binlog and all tables to a fixture, including the table of the sink's offsets.
func (db *mysqlShop) save(t *testing.T, dir string) {
	var dump []string
	for _, table := range db.session.Rows("SHOW TABLES") {
		dump = append(dump, strings.TrimPrefix(db.session.Rows("SHOW CREATE TABLE " + table)[0], table+"|"))
		var quoted []string
		for _, column := range db.session.Rows("SHOW COLUMNS FROM " + table) {
			name, _, _ := strings.Cut(column, "|")
			quoted = append(quoted, "QUOTE(`"+name+"`)")
		}
		for _, row := range db.session.Rows("SELECT CONCAT_WS(',', " + strings.Join(quoted, ",") + ") FROM " + table) {
			dump = append(dump, "INSERT INTO "+table+" VALUES ("+row+")")
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, "shop.sql"), []byte(strings.Join(dump, ";\n")), 0o644))
	db.session.Run("FLUSH BINARY LOGS")
	db.server.Kill()
	copyBinlog(t, db.server.Dir, dir)
}

// load turns a new server into the server of a fixture.
func (db *mysqlShop) load(t *testing.T, dir string) {
	dump, err := os.ReadFile(filepath.Join(dir, "shop.sql"))
	must(t, err)
	db.session.Run("RESET BINARY LOGS AND GTIDS", "SET sql_log_bin=0")
	db.session.Run(strings.Split(string(dump), ";\n")...)
	db.session.Run("FLUSH ENGINE LOGS")
	db.server.Kill()
	copyBinlog(t, dir, db.server.Dir)
	db.server.Start()
	db.session = db.server.Connect(t, "shop")
}

// copyBinlog also copies the server's UUID. The copies have new times, so they do not expire.
func copyBinlog(t *testing.T, from, to string) {
	paths, err := filepath.Glob(filepath.Join(from, "binlog.*"))
	must(t, err)
	for _, path := range append(paths, filepath.Join(from, "auto.cnf")) {
		content, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(to, filepath.Base(path)), content, 0o644))
	}
}
